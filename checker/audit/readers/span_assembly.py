"""The last step of reading OpenTelemetry's traces: sort their provisional events, and apply the rules that need them
all.

A *span* is a timed operation in a trace. `spans.SpanEvents` turns each group of connected traces into *drafts*,
provisional rows of the audit's table `tables.EVENTS`. On Spark, many tasks do so at once, and none sees the whole log.
But some questions need it, such as whether a process has *handlers* (spans for the application's work on a message)
anywhere, so that its receive spans only fetch messages. `assemble_events` settles these, on columns and without an
object for each span.

A draft has four more columns than an event, and its exact times (`TICKS`) are still in nanoseconds. In an event they
are *ticks*, ranks among all times of the log. A *subscription* is a service or process together with a topic.
"""

from __future__ import annotations

from enum import IntEnum

import numpy as np
import pyarrow as pa
import pyarrow.compute as pc

from ..execution import Array, dictionary_encode
from ..handlers.ordered_pairs import combine
from ..matching.message_ids import replace_column
from ..tables import BROKEN, DELIVER, EVENTS, IGNORED, OTHER, RECEIVE, SEND, UNHANDLED
from .fields import Record
from .handler_ends import bound_handler_ends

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
"""`rank` is a `Rank` and `role` a `Role`. `span` numbers the span, and `sequence` counts its drafts. `extent` says what
a consumer's span covers (`instrumentations.Extent`). Unlike in `EVENTS`, `channel` (the topic) is set for consumers."""
TICKS = ("tick", "request_start", "settled", "earliest_tick")


def assemble_events(drafts: pa.Table, default: str, has_executions: bool = False) -> pa.Table:
    """Return the `EVENTS` in order of time, followed by the problems. The drafts may be in any order.

    `default` names the execution. With `has_executions`, an attribute names it, which only messages have.
    Ids, keys, names and texts may be numbers in place of strings, and then stay numbers.
    """
    schema = pa.schema(field.with_type(drafts[field.name].type) for field in EVENTS)
    table = drafts.sort_by([(name, "ascending") for name in ("tick", "rank", "span", "sequence", "file", "line")])
    role = np.array(pc.fill_null(table["role"], 0))
    service = combine(_number(table["namespace"]), _number(table["process"]))
    process = combine(service, _number(table["instance"]))
    # Apply the rules that need the whole log.
    problems = pa.Table.from_pylist(_report_outside_messages(table, role, service), schema)
    table = _demote_receipts(table, role, process)
    table = bound_handler_ends(_group_imprecise_times(table, role, process), service, process)
    # Remove the values and rows that only those rules needed.
    kind = table["kind"].to_numpy()
    table = replace_column(table, "channel", pc.if_else(kind == SEND, table["channel"], None))
    is_dropped = (kind == IGNORED) | ((kind == OTHER) & has_executions & _is_null(table["execution"]))
    table = replace_column(table, "name", pc.if_else(role == Role.OUTSIDE, None, table["name"]))
    table = _rank_ticks(table.filter(~is_dropped) if is_dropped.any() else table).select(EVENTS.names)
    table = pa.concat_tables([table.cast(schema), problems])
    table = replace_column(table, "sequence", pa.array(np.arange(table.num_rows)))
    return replace_column(table, "execution", pc.fill_null(table["execution"], default)).cast(schema)


def _number(column: pa.ChunkedArray) -> Array:
    """Return a number for each row, equal for equal values; -1 for null."""
    return dictionary_encode(column)[1]


def _is_null(column: pa.ChunkedArray) -> Array:
    return np.array(pc.is_null(column))


def _rank_ticks(table: pa.Table) -> pa.Table:
    """Replace nanoseconds by their ranks, which a float can hold exactly."""
    times = np.concatenate([table[name].drop_null().to_numpy() for name in TICKS])
    times.sort()  # `np.unique` would hash them, which takes ten times as long
    times = np.delete(times, np.flatnonzero(times[1:] == times[:-1]))
    for name in TICKS:
        ranks = np.searchsorted(times, pc.fill_null(table[name], 0).to_numpy())
        table = replace_column(table, name, pa.array(ranks, mask=_is_null(table[name])))
    return table


def _demote_receipts(table: pa.Table, role: Array, process: Array) -> pa.Table:
    """Turn receive spans into local events where their process has handlers for the topic."""
    is_receipt = (role == Role.RECEIPT) | (role == Role.RECEIPT_FOR_OTHER)
    if not is_receipt.any():
        return table
    subscription = combine(process, _number(table["channel"]))
    is_demoted = is_receipt & np.isin(subscription, subscription[role == Role.HANDLER])
    if not is_demoted.any():
        return table
    is_unhandled = is_demoted & (role == Role.RECEIPT)
    table = replace_column(table, "kind", pc.if_else(is_demoted, pa.scalar(OTHER, pa.int8()), table["kind"]))
    table = replace_column(table, "word", pc.if_else(is_unhandled, UNHANDLED, table["word"]))
    table = replace_column(table, "message", pc.if_else(is_demoted & ~is_unhandled, None, table["message"]))
    for name in ("end", "failed", "batch", "earliest_tick", "earliest_time", "latest_end", "is_presumed"):
        table = replace_column(table, name, pc.if_else(is_demoted, None, table[name]))
    return table


def _group_imprecise_times(table: pa.Table, role: Array, process: Array) -> pa.Table:
    """Give a common batch number to the handlers that start too closely to be ordered.

    Some tracers anchor their clock anew for each trace. That shows in spans that start before their local parents.
    """
    is_error = role == Role.CLOCK_ERROR
    if not is_error.any():
        return table
    tick, batch = pc.fill_null(table["tick"], 0).to_numpy(), pc.fill_null(table["batch"], -1).to_numpy().copy()
    error = np.zeros(process.max() + 1, np.int64)
    np.maximum.at(error, process[is_error], tick[is_error])
    leaders: dict[int, int] = {}  # the first handler of each process's latest group
    for row in np.flatnonzero((role == Role.HANDLER) & (error[process] > 0)).tolist():
        leader = leaders.get(process[row])
        if leader is None or tick[row] - tick[leader] > error[process[row]]:
            leader = leaders[process[row]] = row
        batch[row] = batch[leader]
    return replace_column(table, "batch", pa.array(batch, mask=batch < 0))


def _report_outside_messages(table: pa.Table, role: Array, service: Array) -> list[Record]:
    """Return a problem for each handler without a producer, if its message may be one of the log's.

    That is so if a message was sent on its topic before it, and its service never takes that message. Otherwise its
    message comes from outside the log, which is harmless.
    """
    outside = np.flatnonzero(role == Role.OUTSIDE)
    if not len(outside):
        return []
    kind, message, topic = table["kind"].to_numpy(), _number(table["message"]), _number(table["channel"])
    tick = pc.fill_null(table["tick"], 0).to_numpy()
    sends = np.flatnonzero((kind == SEND) & _is_null(table["call"]))
    is_taken = (kind == DELIVER) | (kind == RECEIVE)
    earliest: dict[tuple[int, int], float] = {}  # by subscription: when the first such message was sent
    reported = []
    for row in outside.tolist():
        subscription = service[row], topic[row]
        if subscription not in earliest and len(earliest) < MAX_OUTSIDE_SUBSCRIPTIONS:  # beyond it, assume the worst
            is_on_topic = (topic[sends] == topic[row]) | (topic[sends] < 0) | (topic[row] < 0)
            is_unhandled = ~np.isin(message[sends], message[is_taken & (service == service[row])])
            earliest[subscription] = min(tick[sends[is_on_topic & is_unhandled]][:1].tolist(), default=np.inf)
        if earliest.get(subscription, 0) <= int(tick[row]):
            reported.append(row)
    rows = table.take(pa.array(reported, pa.int64())).select(["file", "line", "name"]).to_pylist()
    problem = {"kind": BROKEN, "word": "unmatched-span"}
    return [row | problem | {"text": row["name"], "name": None} for row in rows]
