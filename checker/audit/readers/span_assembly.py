"""The last step of reading OpenTelemetry's traces: sort their drafts, and apply the rules that need them all.

On Spark, many tasks write drafts at once, and none sees the whole log. But some questions need it, such as whether a
process has handlers anywhere, so that its receive spans only fetch messages. `assemble_events` settles these, on
columns and without an object for each span. `distributed.spans.assembly` applies the same steps to ranges of the
drafts.

A *draft* is a provisional event. Its exact times (`TICKS`) become ranks among all times of the log.
A *subscription* is a service or process together with a topic.
"""

from enum import IntEnum
from typing import NamedTuple

import numpy as np
import pyarrow as pa
import pyarrow.compute as pc

from ..arrays import is_valid, read_numbers
from ..distributed.datasets import drop_empty_columns, restore_columns
from ..execution import Array
from ..matching.message_ids import replace_column
from ..tables import BROKEN, DELIVER, EVENTS, IGNORED, OTHER, RECEIVE, SEND, UNHANDLED
from .handler_ends import bound_handler_ends
from .span_tables import find_first_rows, number_rows

MAX_OUTSIDE_SUBSCRIPTIONS = 50
"""This limit keeps the time linear in the size of a file that has very many topics."""


class Rank(IntEnum):
    """The order of events with equal times. A process takes in before it sends, so that no causality is lost."""

    ARRIVAL = 0
    DELIVERY = 1
    SEND_OR_OTHER = 2
    CALL = 3
    DELIVERY_WITH_ITS_SEND = 4  # a delivery at the very time of its own send must still follow that


class Role(IntEnum):
    """What the assembly must do with a draft."""

    HANDLER = 1
    """It comes from a process span. So the receive spans of its process and topic are no deliveries."""
    RECEIPT = 2
    """It comes from a receive span, and is a delivery unless its process has handlers. Then it was never handled."""
    RECEIPT_FOR_OTHER = 3
    """The same, but another replica has a handler for its message."""
    OUTSIDE = 4
    """It comes from a handler without any trace of a producer. `name` says so, should that be a problem."""
    CLOCK_ERROR = 5
    """It is no event: its tick is the time by which a span of its process starts before its own parent."""


DRAFTS = pa.schema([*EVENTS, ("rank", pa.int8()), ("span", pa.int64()), ("role", pa.int8()), ("extent", pa.int8())])
"""`rank` is a `Rank` and `role` a `Role`. `span` numbers the span, and `sequence` orders its drafts. `extent` says what
a consumer's span covers (`instrumentations.Extent`). Unlike in `EVENTS`, `channel` (the topic) is set for consumers."""
TICKS = ("tick", "request_start", "settled", "earliest_tick")
ORDER = ("tick", "rank", "span", "sequence", "file", "line")
"""The columns by which drafts are sorted."""
_SUBSCRIPTION = ("namespace", "process", "channel")
Subscription = tuple[str | None, ...]
"""The namespace and name of a service, and a topic."""


def assemble_events(drafts: pa.Table, default: str, has_executions: bool = False) -> pa.Table:
    """Return the `EVENTS` in order of time, followed by the problems. The drafts may be in any order.

    `default` names the execution. With `has_executions`, an attribute names it, which only messages have.
    """
    order = pc.sort_indices(drafts, [(name, "ascending") for name in ORDER])
    table = restore_columns(drop_empty_columns(drafts).take(order), DRAFTS) if len(order) else drafts
    role, (service, process) = read_numbers(table, "role", 0), number_processes(table)
    problems = EVENTS.empty_table()
    if (role == Role.OUTSIDE).any():
        subscriptions = list_subscriptions(list_first_outside(table.filter(role == Role.OUTSIDE)))
        problems = report_outside_messages(table, find_untaken_sends(table, subscriptions), default)
    if is_receipt(role).any():
        subscription = number_rows(process, table["channel"])
        table = demote_receipts(table, np.isin(subscription, subscription[role == Role.HANDLER]))
    is_error = role == Role.CLOCK_ERROR  # these are sorted too, so the last of each process is its greatest
    errors = dict(zip(process[is_error].tolist(), table["tick"].filter(is_error).to_pylist(), strict=True))
    table = bound_handler_ends(group_imprecise_times(table, process, errors, leaders={}), service, process)
    table = pa.concat_tables([_rank_ticks(finish_drafts(table, default, has_executions)), problems])
    return replace_column(table, "sequence", pa.array(np.arange(table.num_rows)))


def finish_drafts(table: pa.Table, default: str, has_executions: bool) -> pa.Table:
    """Return the `EVENTS`, without the values and rows that only the assembly needed. See `assemble_events`."""
    kind = table["kind"].to_numpy()
    is_dropped = (kind == IGNORED) | ((kind == OTHER) & has_executions & ~is_valid(table["execution"]))
    table = replace_column(table, "channel", pc.if_else(kind == SEND, table["channel"], None))
    is_outside = read_numbers(table, "role", 0) == Role.OUTSIDE
    table = replace_column(table, "name", pc.if_else(is_outside, None, table["name"]))
    table = replace_column(table, "execution", pc.fill_null(table["execution"], default))
    return (table.filter(~is_dropped) if is_dropped.any() else table).select(EVENTS.names).cast(EVENTS)


def number_processes(table: pa.Table) -> tuple[Array, Array]:
    """Return numbers for the service and for the process of each draft."""
    service = number_rows(table["namespace"], table["process"])
    return service, number_rows(service, table["instance"])


def is_receipt(role: Array) -> Array:
    """Return which roles are those of receive spans."""
    return np.asarray((role == Role.RECEIPT) | (role == Role.RECEIPT_FOR_OTHER))


def _rank_ticks(table: pa.Table) -> pa.Table:
    """Replace nanoseconds by their ranks, which a float can hold exactly."""
    times = np.concatenate([table[name].drop_null().to_numpy() for name in TICKS])
    times.sort()  # `np.unique` would hash them, which takes ten times as long
    times = np.delete(times, np.flatnonzero(times[1:] == times[:-1]))
    for name in TICKS:
        ranks = np.searchsorted(times, pc.fill_null(table[name], 0).to_numpy())
        table = replace_column(table, name, pa.array(ranks, mask=~is_valid(table[name])))
    return table


def demote_receipts(table: pa.Table, has_handlers: Array) -> pa.Table:
    """Turn receive spans into local events where their process `has_handlers` for the topic."""
    role = read_numbers(table, "role", 0)
    is_demoted = is_receipt(role) & has_handlers
    if not is_demoted.any():
        return table
    is_unhandled = is_demoted & (role == Role.RECEIPT)
    table = replace_column(table, "kind", pc.if_else(is_demoted, pa.scalar(OTHER, pa.int8()), table["kind"]))
    table = replace_column(table, "word", pc.if_else(is_unhandled, UNHANDLED, table["word"]))
    table = replace_column(table, "message", pc.if_else(is_demoted & ~is_unhandled, None, table["message"]))
    for name in ("end", "failed", "batch", "earliest_tick", "earliest_time", "latest_end", "is_presumed"):
        table = replace_column(table, name, pc.if_else(is_demoted, None, table[name]))
    return table


class Leader(NamedTuple):
    """The first handler in a group of `group_imprecise_times`."""

    tick: int
    batch: int


def group_imprecise_times(
    table: pa.Table, process: Array, errors: dict[int, int], leaders: dict[int, Leader]
) -> pa.Table:
    """Give a common batch number to the handlers that start too closely to be ordered.

    Some tracers anchor their clock anew for each trace. That shows in spans that start before their local parents, and
    `errors` has the greatest such lead in each process. `leaders` has each process's latest one, and is updated.
    """
    if not errors:
        return table
    tick, batch = read_numbers(table, "tick", 0), read_numbers(table, "batch")
    rows = np.flatnonzero((read_numbers(table, "role", 0) == Role.HANDLER) & np.isin(process, list(errors)))
    for row, own in zip(rows.tolist(), process[rows].tolist(), strict=True):
        if own not in leaders or tick[row] - leaders[own].tick > errors[own]:
            leaders[own] = Leader(tick[row], batch[row])
        batch[row] = leaders[own].batch
    return replace_column(table, "batch", pa.array(batch, mask=batch < 0))


def list_first_outside(outside: pa.Table) -> pa.Table:
    """Of some drafts with the role `OUTSIDE`, return the first of each subscription, up to the limit."""
    outside = outside.select([*_SUBSCRIPTION, *ORDER]).sort_by([(name, "ascending") for name in ORDER])
    first = find_first_rows(number_rows(*outside.select(_SUBSCRIPTION).columns))
    return outside.take(np.sort(first)[:MAX_OUTSIDE_SUBSCRIPTIONS])


def list_subscriptions(table: pa.Table) -> list[Subscription]:
    """Return the subscription of each draft."""
    return list(zip(*(table[name].to_pylist() for name in _SUBSCRIPTION), strict=True))


def find_untaken_sends(table: pa.Table, subscriptions: list[Subscription]) -> dict[Subscription, float]:
    """Return the tick of the first send on each subscription's topic that its service never takes, or infinity."""

    def has(name: str, value: str | None) -> Array:
        return ~is_valid(table[name]) if value is None else np.array(pc.equal(table[name], value).fill_null(False))

    kind, message, tick = table["kind"].to_numpy(), number_rows(table["message"]), read_numbers(table, "tick", 0)
    is_send, is_taken = (kind == SEND) & ~is_valid(table["call"]), (kind == DELIVER) | (kind == RECEIVE)
    earliest: dict[Subscription, float] = {}
    for namespace, service, topic in subscriptions:
        is_on_topic = has("channel", topic) | has("channel", None) | (topic is None)
        taken = message[is_taken & has("namespace", namespace) & has("process", service)]
        ticks = tick[is_send & is_on_topic & ~np.isin(message, taken)]
        earliest[namespace, service, topic] = int(ticks.min()) if len(ticks) else np.inf
    return earliest


def report_outside_messages(table: pa.Table, earliest: dict[Subscription, float], execution: str) -> pa.Table:
    """Return a problem in `EVENTS` for each handler without a producer, if its message may be one of the log's.

    That is so if a message was sent on its topic before it, and its service never takes that message. Otherwise its
    message comes from outside the log, which is harmless. `earliest` is the result of `find_untaken_sends`; for a
    subscription that it lacks, assume the worst.
    """
    is_outside = read_numbers(table, "role", 0) == Role.OUTSIDE
    outside = table.select([*_SUBSCRIPTION, "tick", "file", "line", "name"]).filter(is_outside)
    problem = {"execution": execution, "kind": BROKEN, "word": "unmatched-span"}
    rows = [
        problem | {"file": row["file"], "line": row["line"], "text": row["name"]}
        for row, subscription in zip(outside.to_pylist(), list_subscriptions(outside), strict=True)
        if earliest.get(subscription, 0) <= row["tick"]
    ]
    return pa.Table.from_pylist(rows, EVENTS)
