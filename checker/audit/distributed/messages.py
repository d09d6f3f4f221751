"""Bring all events with one message id into one task, and match them there with the rules of one process.

That settles ambiguous ids, retries, which attempt of a message counts, and who its consumer is. From here on, processes
are numbers, and a message is the log rank of its first event. The results are:

- "rows": the events of each message that has a send, for `checks`. `key_hash` is that of the message's key in lower
  case, or -1, and `position` the event's index in its process. A batch `is_tied`, and shares one `tied_position`.
- "steps": all but the local events, in a short form and addressed to their slices. `role` is SEND, DELIVER or neither.
  A step `is_paired` if it is a delivery that counts, or the send of one. `sender` and `sent` locate the send of its
  message.
"""

from collections import Counter
from collections.abc import Iterator
from dataclasses import dataclass
from functools import partial

import numpy as np
import pyarrow as pa
import pyarrow.compute as pc

from ..arrays import find_firsts, read_numbers, take_or
from ..execution import Array, Execution
from ..handlers.handler_order import Handlers, OrderRules
from ..handlers.key_order import find_last_consumers, find_subscriptions, may_hide_replicas
from ..handlers.process_order import find_processes_in_groups
from ..matching.message_ids import build_execution
from ..matching.message_pairs import pair_messages
from ..order.analysis import Analysis, report_rows
from ..order.execution_analysis import NO_KIND, note_retries
from ..order.handler_analysis import keep_only
from ..output.documents import DocumentBuilder
from ..tables import DELIVER, OTHER, SEND
from . import datasets, partitioning
from .consensus import PartitionScope, Totals, run_until_agreed
from .datasets import (
    Block,
    CannotPartition,
    Dataset,
    PartitionsTooLarge,
    Streams,
    add_up,
    drop_empty_columns,
    set_columns,
)
from .directory import Directory
from .partitioning import choose_sample, hash_numbers, hash_strings, scatter, sort_by_rank
from .positions import Positions, plan_positions
from .problems import PartitionAnalysis, merge_problems
from .ranges import Ranges
from .vector_clocks import CausalCycle

UNUSED_COLUMNS = ["execution", "clock", "unusable", "has_zone", "batch", "earliest_tick", "earliest_time", "latest_end"]
COMMON_COLUMNS = ["rank", "position", "tied_position", "time", "tick", "call", "file", "line"]
ROW_COLUMNS = [*COMMON_COLUMNS, "is_tied", "end", "key", "channel", "word", "trace", "text"]
STEP_COLUMNS = [*COMMON_COLUMNS, "request", "request_start", "settled", "shows_start"]


@dataclass(frozen=True)
class MessageFacts:
    """What later tasks need to know about all messages."""

    directory: Directory
    rules: OrderRules
    totals: Totals
    consumers: list[str]
    unpaired: dict[str, int]  # see `Handlers.count_unpaired`


@dataclass(frozen=True)
class Messages:
    """The cached streams "rows" and "steps", and what the driver knows about them."""

    blocks: Dataset
    partitions: int
    size: int
    facts: MessageFacts
    sizes: Counter[str]  # the messages, copies and undelivered copies, and the attempts that count
    first_attempt: tuple[int, int] | None  # its file and line
    frequent_keys: Array  # the hashes of the keys that would fill more than a quarter of a partition


def match_messages(
    analysis: Analysis, ranges: Ranges, directory: Directory, rules: OrderRules, mentions: Dataset | None
) -> Messages:
    """Match all messages, and add the problems and notes to `analysis`. Raises CannotPartition or PartitionsTooLarge.

    `mentions` has the lines without a kind that mention an id. They are a problem if a message with that id is sent.
    """
    partitions = ranges.partitions
    sample_weight = max(1, ranges.size // partitioning.SAMPLES_PER_PARTITION)  # for how many rows a sampled one stands
    loads = Counter(id % partitions for survey in ranges.surveys.values() for id in survey.sampled_ids)
    if sample_weight * max(loads.values(), default=0) > partitioning.MAX_TASK_ROWS:
        raise CannotPartition("very many of its messages have the same id")
    positions = plan_positions(ranges, directory)
    rows = ranges.blocks.select("rows").map(partial(_scatter_by_id, positions, partitions))
    rows = rows.union(mentions.select("mentions").map(partial(_ask_if_sent, partitions))) if mentions else rows
    match = partial(_match, directory, rules, ranges.size, partitions)
    blocks, reports, totals = run_until_agreed(lambda totals: rows.reduce(partial(match, totals), partitions))
    if any(report["has_cycle"] for report in reports):
        raise CausalCycle
    if mentions and any(report["has_kindless"] for report in reports):
        listed = mentions.select("mentions").union(blocks.select("kindless"))
        kindless = listed.reduce(_report_kindless, partitions).collect_reports()
        merge_problems(analysis, (report for _, report in kindless))
    merge_problems(analysis, (report["problems"] for report in reports))
    unpaired = add_up(report["unpaired"] for report in reports)
    first = min((report["first_attempt"] for report in reports if report["first_attempt"]), default=None)
    sample = [row for report in reports for row in report["sample"]]
    return Messages(
        blocks=blocks,
        partitions=partitions,
        size=ranges.size,
        facts=MessageFacts(directory, rules, totals, reports[0]["consumers"], unpaired),
        sizes=add_up(report["sizes"] for report in reports),
        first_attempt=first and first[1:],  # without its rank
        frequent_keys=_find_frequent_keys(sample, sample_weight, ranges.size, rules),
    )


def _scatter_by_id(positions: Positions, partitions: int, block: Block) -> Iterator[Block]:
    """Number the events of a range, and address each to the partition of its message id."""
    table = positions.number(block)
    # Inside a send span, `request_start` is only the event's own tick. `batch` is the number of the event's span.
    shows_start = pc.or_kleene(
        pc.less(table["request_start"], table["tick"]), pc.equal(table["request"], table["batch"])
    )
    table = set_columns(table.drop_columns(UNUSED_COLUMNS), shows_start=pc.fill_null(shows_start, False))
    hashes = hash_strings(table["message"])
    hashes = np.where(hashes < 0, hash_numbers(table["rank"].to_numpy()), hashes)  # local events go anywhere
    return scatter("rows", drop_empty_columns(table), hashes % partitions)


def _find_frequent_keys(sample: list[dict[str, int]], sample_weight: int, size: int, rules: OrderRules) -> Array:
    """Return `Messages.frequent_keys`. Each row of the sample stands for `sample_weight` rows.

    Raises PartitionsTooLarge if their rows crowd into one home partition, as when a slice has many sends with many
    deliveries.
    """
    keys = Counter(row["key_hash"] for row in sample)
    frequent = {key for key, count in keys.items() if key >= 0 and 4 * sample_weight * count > size}
    homes = Counter(row["home"] for row in sample if not rules.key or row["key_hash"] in frequent)
    if size > 1 and (most := sample_weight * max(homes.values(), default=0)) > partitioning.MAX_TASK_ROWS:
        raise PartitionsTooLarge(max(1, size * partitioning.MAX_TASK_ROWS // (4 * most)))
    return np.array(sorted(frequent), np.int64)


def _match(
    directory: Directory, rules: OrderRules, size: int, partitions: int, totals: Totals, number: int, streams: Streams
) -> Iterator[Block]:
    """Match the messages of one partition. Yield their "rows" and "steps", and a report."""
    if "rows" not in streams:
        return
    table, _ = directory.surround(sort_by_rank(streams.pop("rows")))  # adds rows that name every process
    scope = PartitionScope(totals, {}, rank=read_numbers(table, "rank"), send_rank=read_numbers(table, "send_rank"))
    analysis = PartitionAnalysis()
    logged = build_execution("", table, analysis.notes, scope)
    execution, failed = note_retries(analysis, logged, table)
    handlers = Handlers(execution, table, pair_messages(execution), failed, rules)
    analysis.execution, analysis.paired, analysis.handlers = execution, handlers.paired, handlers
    chosen = handlers.choose(per_key=bool(rules.key))
    keep_only(analysis, handlers, chosen)
    with scope.contribute_only():
        _ask_for_checks(handlers, chosen)
    rows, steps = _build_results(analysis, logged)
    yield Block("rows", number, drop_empty_columns(rows))
    yield from scatter("steps", drop_empty_columns(steps.drop_columns("slice")), steps["slice"].to_numpy())
    if kindless := streams.get("mentions"):
        sent_ids = table["message"].filter(pc.equal(table["kind"], SEND))
        kindless = kindless.filter(pc.is_in(kindless["message"], sent_ids))
        yield from scatter("kindless", kindless, kindless["range"].to_numpy())
    sizes = DocumentBuilder(analysis, ()).count_sizes()
    report = {
        "scope": scope.as_json(partitions),
        "problems": analysis.as_json(),
        "has_cycle": len(handlers.order.events) < execution.events,
        "has_kindless": bool(kindless),
        "consumers": handlers.consumers,
        "unpaired": handlers.count_unpaired(),
        "sizes": {name: sizes[name] for name in ("messages", "copies", "undelivered")} | {"attempts": len(chosen)},
        "first_attempt": [int(one[e]) for e in chosen[:1] for one in (scope.rank, execution.file, execution.line)],
        "sample": rows.select(["key_hash", "home"]).take(choose_sample(rows["rank"].to_numpy(), size)).to_pylist(),
    }
    yield datasets.build_report(number, report)


def _ask_for_checks(handlers: Handlers, chosen: Array) -> None:
    """Call the rules of the later checks only for the log questions that they put to the scope (see `consensus`).

    Those are best settled here, where each event is in exactly one partition.
    """
    rules = handlers.rules
    _ = handlers.skew  # computing this property asks questions too
    handlers.choose_last_if_different(chosen, bool(rules.key))
    if not rules.key:
        find_processes_in_groups(handlers, handlers.split_failures(chosen)[0])
    if rules.key or len(handlers.key_names):
        chosen = chosen if rules.key else handlers.choose(per_key=True)
        events, _ = handlers.split_failures(chosen[handlers.key_of_message[handlers.execution.message[chosen]] >= 0])
        find_subscriptions(handlers, chosen)
        find_last_consumers(handlers, events)
        may_hide_replicas(handlers, events)


def _build_results(analysis: Analysis, logged: Execution) -> tuple[pa.Table, pa.Table]:
    """Return the "rows" and the "steps". In `logged`, retries are still sends."""
    handlers, counted = analysis.handlers, analysis.paired
    assert handlers is not None and counted is not None
    execution, table, message = handlers.execution, handlers.table, handlers.execution.message

    def of_message(values: Array) -> Array:
        return take_or(values, message, -1)

    first_rank = np.zeros(len(execution.messages) + 1, np.int64)
    first_rank[message[::-1]] = read_numbers(table, "rank")[::-1]  # in reverse, so that the first event is written last
    send, role = of_message(handlers.paired.send), handlers.role
    common = {
        "process": execution.process,
        "message": first_rank[message],
        "home": read_numbers(table, "slice")[send],
        "key_hash": take_or(hash_strings(pc.utf8_lower(handlers.key_names)), of_message(handlers.key_of_message), -1),
    }
    rows = set_columns(
        table.select(ROW_COLUMNS),
        **common,
        kind=execution.kind,
        name=execution.messages.take(pa.array(message, mask=role != SEND)),
        destinations=list_destinations(execution),
        failed=handlers.failed,
        consumer=handlers.consumer.astype(np.int32),
    )
    steps = set_columns(
        table.select([*STEP_COLUMNS, "slice"]),
        **common,
        role=role,
        is_paired=np.isin(counted.role, (SEND, DELIVER)) & (of_message(counted.deliveries) > 0),
        sender=execution.process[send],
        sent=read_numbers(table, "position")[send],
    )
    return rows.filter(send >= 0), steps.filter(logged.kind != OTHER)


def list_destinations(execution: Execution) -> pa.Array:
    """Return the names of the destinations of each event; null where it has none."""
    offsets, names = execution.dest_start.astype(np.int32), execution.processes.take(execution.dest)
    return pa.ListArray.from_arrays(pa.array(offsets), names, mask=pa.array(np.diff(offsets) == 0))


def _ask_if_sent(partitions: int, block: Block) -> Iterator[Block]:
    """Send the ids that a range's lines without a kind mention to the partitions that have those messages."""
    ids = block.table["message"].unique()
    asked = pa.table({"message": ids, "range": np.full(len(ids), block.partition)})
    return scatter("mentions", asked, hash_strings(ids) % partitions)


def _report_kindless(partition: int, streams: Streams) -> Iterator[Block]:
    """Report the lines of a range that mention an id which is sent."""
    if "kindless" not in streams:
        return
    table, analysis = streams["mentions"], PartitionAnalysis()
    table = table.filter(pc.is_in(table["message"], streams["kindless"]["message"]))
    report_rows(analysis, table.take(find_firsts(table["row"])), "no-kind", NO_KIND)
    yield datasets.build_report(partition, analysis.as_json())
