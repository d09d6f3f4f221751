"""Apply `readers.span_assembly` to ranges of the sorted drafts, with small summaries in place of the other ranges.

`readers.span_assembly` defines drafts. Most logs need one pass over the drafts. These rules take more, and only
if some draft calls for them:

- A handler's end may depend on the delivery before or after it in its process. Each range gets those as *neighbours*.
- Handlers with imprecise times form groups one after another, each begun by a *leader*. A range does not know which
  group is open at its start, so it reports its last leader for each possibility, and the driver chains these.
- Two questions need a shuffle: whether a key has several application buffers (replicas or topics at which its messages
  may wait for the application), and which messages a service never takes.

The driver holds a few rows for each range and subscription (a process with a topic).
"""

from collections.abc import Iterator
from functools import partial
from typing import NamedTuple

import numpy as np
import pyarrow as pa
import pyarrow.compute as pc

from ...arrays import find_firsts, is_valid, read_numbers
from ...execution import Array
from ...readers import span_assembly as rules
from ...readers.handler_ends import OtherDeliveries, bound_handler_ends, find_deliveries, has_several_buffers
from ...readers.instrumentations import Extent
from ...readers.span_assembly import DRAFTS, Role
from ...readers.span_outlines import hash_rows, locate, read_columns
from ...readers.span_tables import find_first_rows, number_rows
from .. import datasets
from ..datasets import (
    Block,
    Dataset,
    Streams,
    drop_empty_columns,
    drop_repeats,
    merge_blocks,
    raise_flag,
    restore_columns,
    set_columns,
)
from ..partitioning import choose_bounds, choose_sample, count_partitions, encode_sort_keys, find_ranges, scatter
from .ranges import list_addresses, range_of, read_integers, send_distinct

_ORDER = (*rules.ORDER, "index")
"""`index` orders the problems of one span or line."""
_OVERSAMPLING = 4
"""These ranges take the most memory of all, so a denser sample makes their sizes more even."""
_SECOND = 10**9
"""In ticks."""
_SUMMARIES = ("count", "sample", "receipts", "errors", "outside", "hidden ends", "whole seconds", "exact handlers")
"""What the driver first fetches about the drafts: their number and a sample, the subscriptions with receive spans, the
errors of clocks, the handlers without a producer, and three flags that say whether the ends of handlers need care."""
_DELIVERY = ("namespace", "process", "instance", "kind", "extent", "time", "tick", "span", "end", "latest_end", "place")


class _Plan(NamedTuple):
    """What each range must know. Processes and subscriptions are hashes."""

    execution: str
    has_executions: bool
    ranges: int  # their number
    handled: Array  # the subscriptions that have both handlers and receipts
    errors: dict[int, int]  # of the clock of each process, in nanoseconds
    earliest: dict[rules.Subscription, float]  # the tick of the first send on the topic that the service never takes


def _hash_service_with(table: pa.Table, *names: str) -> Array:
    """Return a hash of each row's service and some other columns."""
    return hash_rows(*(table[name] for name in ("namespace", "process", *names)))


def _list_sort_columns(drafts: pa.Table) -> list[Array]:
    last = np.iinfo(np.int64).max  # for nulls
    return [drafts[name].cast(pa.int64()).fill_null(last).to_numpy() for name in _ORDER]


def summarise_drafts(size: int, block: Block) -> Iterator[Block]:
    """Yield the blocks that `assemble_in_ranges` needs for some drafts with an `index`, given the size of a range."""
    drafts, partition = restore_columns(block.table, DRAFTS), block.partition
    if not drafts.num_rows:
        return
    role, extent, tick = (read_numbers(drafts, name, 0) for name in ("role", "extent", "tick"))
    names = drafts.select(["namespace", "process", "instance", "channel", "tick"])
    errors = names.filter(role == Role.CLOCK_ERROR)
    errors = pa.table({"process": _hash_service_with(errors, "instance"), "error": errors["tick"]})
    summaries = {
        "drafts": drop_empty_columns(drafts),
        "count": pa.table({"rows": [drafts.num_rows]}),
        "sample": drafts.select(_ORDER).take(
            choose_sample(hash_rows(*_list_sort_columns(drafts)), size // _OVERSAMPLING + 1)
        ),
        "errors": errors.group_by("process", use_threads=False).aggregate([("error", "max")]),
        "outside": rules.list_first_outside(drafts.filter(role == Role.OUTSIDE)),
    }
    for stream, is_chosen in (("handlers", role == Role.HANDLER), ("receipts", rules.is_receipt(role))):
        subscriptions = drop_repeats(names.drop_columns("tick").filter(is_chosen))
        summaries[stream] = pa.table({"subscription": _hash_service_with(subscriptions, "instance", "channel")})
    yield from (Block(stream, partition, table) for stream, table in summaries.items() if table.num_rows)
    flags = {
        "hidden ends": np.isin(extent, [Extent.HANDOVER, Extent.UNTIL_ACK, Extent.HANDLER_OR_BUFFER]),
        "whole seconds": (extent > 0) & (tick % _SECOND == 0),
        "exact handlers": (role == Role.HANDLER) & (tick % _SECOND != 0),
    }
    yield from (raise_flag(stream, partition) for stream, is_set in flags.items() if is_set.any())


def assemble_in_ranges(drafts: Dataset, size: int, execution: str, has_executions: bool) -> Dataset:
    """Return the "rows" of `assemble_events`, given the cached results of `summarise_drafts`.

    Their ticks stay nanoseconds, and their `sequence` has gaps.
    """
    summaries = merge_blocks(drafts.select(*_SUMMARIES).collect())
    sample = encode_sort_keys(_list_sort_columns(summaries["sample"])) if "sample" in summaries else np.empty(0, "S1")
    bounds = choose_bounds(sample, count_partitions(int(read_integers(summaries, "count", "rows").sum()), size))
    ranges = len(bounds) + 1
    if "receipts" in summaries:
        summaries |= merge_blocks(drafts.select("handlers").collect())
    handlers, receipts = (read_integers(summaries, stream, "subscription") for stream in ("handlers", "receipts"))
    handled = np.intersect1d(handlers, receipts)
    errors = zip(*(read_integers(summaries, "errors", name).tolist() for name in ("process", "error_max")), strict=True)
    earliest = _find_untaken_sends(drafts, summaries["outside"], ranges) if "outside" in summaries else {}
    plan = _Plan(execution, has_executions, ranges, handled, dict(sorted(errors)), earliest)
    blocks = drafts.select("drafts").map(partial(_scatter_by_time, bounds))
    may_have_coarse_times = "whole seconds" in summaries and "exact handlers" not in summaries
    if plan.errors or "hidden ends" in summaries or may_have_coarse_times:
        return _assemble_with_neighbours(plan, drafts, blocks)
    return blocks.reduce(partial(_assemble_range, plan), ranges)


def _assemble_with_neighbours(plan: _Plan, drafts: Dataset, blocks: Dataset) -> Dataset:
    """Assemble the `blocks` of the ranges after further passes, which tell each what it needs from the others."""
    ranges = plan.ranges
    ordered = blocks.reduce(partial(_summarise_range, plan), ranges).cache()
    summaries = merge_blocks(ordered.select("outermost", "last groups", "fractions", "has buffers").collect())
    blocks = ordered.select("drafts")
    carried = [*_find_neighbours(summaries.get("outermost")), *_carry_groups(summaries.get("last groups"), plan.errors)]
    if carried:
        blocks = blocks.union(drafts.create(carried))
    has_whole_seconds = "fractions" not in summaries
    others = OtherDeliveries(has_whole_seconds, last_end=np.nan, has_several_buffers=np.empty(0, bool))
    if "has buffers" in summaries:
        ends = merge_blocks(blocks.reduce(partial(_find_last_end, others), ranges).collect())["end"]
        others = others._replace(last_end=pc.max(ends["end"]).as_py() or 0.0)
        buffers = ordered.select("drafts").map(partial(_list_buffers, ranges))
        blocks = blocks.union(buffers.reduce(_compare_buffers, ranges))
    return blocks.reduce(partial(_correct_range, plan, others), ranges)


def _scatter_by_time(bounds: Array, block: Block) -> Iterator[Block]:
    keys = encode_sort_keys(_list_sort_columns(restore_columns(block.table, DRAFTS)))
    return scatter("drafts", block.table, find_ranges(bounds, keys))


def _sort_and_demote(plan: _Plan, partition: int, drafts: pa.Table) -> pa.Table:
    """Return the sorted drafts of a range with their `place` in the whole log."""
    drafts = drafts.sort_by([(name, "ascending") for name in _ORDER if name in drafts.column_names])
    drafts = set_columns(restore_columns(drafts, DRAFTS), place=list_addresses(partition, drafts.num_rows))
    if not len(plan.handled):
        return drafts
    return rules.demote_receipts(drafts, locate(plan.handled, _hash_service_with(drafts, "instance", "channel")) >= 0)


def _finish(plan: _Plan, partition: int, drafts: pa.Table) -> Iterator[Block]:
    events = rules.finish_drafts(set_columns(drafts, sequence=drafts["place"]), plan.execution, plan.has_executions)
    problems = rules.report_outside_messages(drafts, plan.earliest, plan.execution)
    problems = set_columns(problems, sequence=list_addresses(plan.ranges + partition, problems.num_rows))
    return (Block("rows", partition, drop_empty_columns(table)) for table in (events, problems) if table.num_rows)


def _assemble_range(plan: _Plan, partition: int, streams: Streams) -> Iterator[Block]:
    return _finish(plan, partition, _sort_and_demote(plan, partition, streams.pop("drafts")))


def _summarise_range(plan: _Plan, partition: int, streams: Streams) -> Iterator[Block]:
    """Sort the drafts of a range, and tell the driver its "outermost" deliveries: each process's first and last."""
    drafts = _sort_and_demote(plan, partition, streams.pop("drafts"))
    yield Block("drafts", partition, drop_empty_columns(drafts))
    deliveries = drafts.select(_DELIVERY).take(find_deliveries(drafts))
    if deliveries.num_rows:
        series = number_rows(_hash_service_with(deliveries, "instance"), deliveries["extent"])
        outermost = np.union1d(find_first_rows(series), len(series) - 1 - find_first_rows(series[::-1]))
        yield Block("outermost", partition, deliveries.take(outermost))
    if (read_numbers(deliveries, "tick", 0) % _SECOND).any():
        yield raise_flag("fractions", partition)  # not all times are whole seconds
    if (read_numbers(deliveries, "extent", 0) == Extent.HANDLER_OR_BUFFER).any():
        yield raise_flag("has buffers", partition)
    yield from _list_last_groups(drafts, plan.errors, partition)


def _correct_range(plan: _Plan, others: OtherDeliveries, partition: int, streams: Streams) -> Iterator[Block]:
    drafts = _bound_ends(others, partition, streams)
    rows = streams["leaders"].to_pylist() if "leaders" in streams else []
    leaders = {row["process"]: rules.Leader(row["tick"], row["batch"]) for row in rows}
    drafts = rules.group_imprecise_times(drafts, _hash_service_with(drafts, "instance"), plan.errors, leaders)
    return _finish(plan, partition, drafts)


# The ends of handlers


def _find_neighbours(outermost: pa.Table | None) -> Iterator[Block]:
    """Send each range the deliveries next to its own in their process: of any extent, and of the same."""
    if outermost is None:
        return
    process, home = _hash_service_with(outermost, "instance"), range_of(read_numbers(outermost, "place", 0))
    neighbours, receivers = [], []
    for series in (process, hash_rows(process, read_numbers(outermost, "extent", 0))):
        order = np.argsort(series, kind="stable")
        crosses = (np.diff(series[order]) == 0) & (np.diff(home[order]) != 0)
        earlier, later = order[:-1][crosses], order[1:][crosses]
        neighbours += [earlier, later]
        receivers += [home[later], home[earlier]]
    for block in send_distinct("neighbours", np.concatenate(receivers), row=np.concatenate(neighbours)):
        yield block._replace(table=outermost.take(block.table["row"]))


def _bound_ends(others: OtherDeliveries, partition: int, streams: Streams) -> pa.Table:
    drafts = datasets.concatenate(streams.pop(name) for name in ("drafts", "neighbours") if name in streams)
    drafts = restore_columns(drafts.sort_by("place"), DRAFTS)
    is_spread = np.isin(_hash_service_with(drafts, "key"), read_integers(streams, "spread keys", "group"))
    others = others._replace(has_several_buffers=is_spread)
    drafts = bound_handler_ends(drafts, *rules.number_processes(drafts), others)
    return drafts.filter(range_of(read_numbers(drafts, "place", 0)) == partition)


def _find_last_end(others: OtherDeliveries, partition: int, streams: Streams) -> Iterator[Block]:
    last = pc.max(_bound_ends(others, partition, streams)["end"])
    yield Block("end", partition, pa.table({"end": pa.array([last.as_py()], pa.float64())}))


def _list_buffers(ranges: int, block: Block) -> Iterator[Block]:
    drafts = restore_columns(block.table, DRAFTS)
    rows = find_deliveries(drafts)
    group, buffer = _hash_service_with(drafts, "key")[rows], _hash_service_with(drafts, "instance", "channel")[rows]
    return send_distinct("buffers", group % ranges, group=group, buffer=buffer, home=block.partition)


def _compare_buffers(partition: int, streams: Streams) -> Iterator[Block]:
    group, buffer, home = read_columns(streams["buffers"], "group", "buffer", "home")
    is_spread = has_several_buffers(number_rows(group), number_rows(buffer))
    return send_distinct("spread keys", home[is_spread], group=group[is_spread])


# Imprecise times


def _list_last_groups(drafts: pa.Table, errors: dict[int, int], partition: int) -> Iterator[Block]:
    """For each handler that may lead the `first` group of its process here, yield the leader of the last group."""
    handlers = drafts.select(["namespace", "process", "instance", "tick", "batch"])
    handlers = handlers.filter(read_numbers(drafts, "role", 0) == Role.HANDLER)
    processes, rows = np.array(list(errors), np.int64), []
    index = locate(processes, _hash_service_with(handlers, "instance"))
    for _, number, own in scatter("handlers", handlers.filter(index >= 0), index[index >= 0]):
        process, (tick, batch) = int(processes[number]), read_columns(own, "tick", "batch")
        # Each handler points to the one that would lead the next group. Following the pointers ends at the last leader.
        following = np.searchsorted(tick - errors[process], tick, "right")
        last = np.where(following < len(tick), following, np.arange(len(tick)))
        while (last != last[last]).any():
            last = last[last]
        for first in find_firsts(tick[: following[0] + 1]):
            leader = {"tick": tick[last[first]], "batch": batch[last[first]]}
            rows.append({"range": partition, "process": process, "first": tick[first]} | leader)
    if rows:
        yield Block("last groups", partition, pa.Table.from_pylist(rows))


def _carry_groups(last_groups: pa.Table | None, errors: dict[int, int]) -> Iterator[Block]:
    """Send each range the leader of the group that is open at its start, for each of its processes."""
    if last_groups is None:
        return
    leaders: dict[int, dict[str, int]] = {}
    for _, partition, table in scatter("leaders", last_groups, last_groups["range"].to_numpy()):
        rows = table.to_pylist()
        before = {row["process"]: leaders[row["process"]] for row in rows if row["process"] in leaders}
        if before:
            yield Block("leaders", partition, pa.Table.from_pylist(list(before.values())))
        for row in reversed(rows):  # so the earliest handler beyond the open group decides
            process = row["process"]
            if process not in before or row["first"] - before[process]["tick"] > errors[process]:
                leaders[process] = row


# Handlers without a producer


def _find_untaken_sends(drafts: Dataset, outside: pa.Table, ranges: int) -> dict[rules.Subscription, float]:
    subscriptions = rules.list_subscriptions(rules.list_first_outside(outside))

    def scatter_by_message(block: Block) -> Iterator[Block]:
        table = restore_columns(block.table, DRAFTS)
        table = table.select(["namespace", "process", "channel", "kind", "message", "tick", "call"])
        table = table.filter(is_valid(table["message"]) & ~is_valid(table["call"]))
        return scatter("messages", table, hash_rows(table["message"]) % ranges)

    def find_untaken(partition: int, streams: Streams) -> Iterator[Block]:
        ticks = rules.find_untaken_sends(streams["messages"], subscriptions).values()
        rows = [{"index": index, "tick": tick} for index, tick in enumerate(ticks) if tick < np.inf]
        if rows:
            yield Block("untaken", partition, pa.Table.from_pylist(rows))

    earliest = dict.fromkeys(subscriptions, np.inf)
    for block in drafts.select("drafts").map(scatter_by_message).reduce(find_untaken, ranges).collect():
        for row in block.table.to_pylist():
            subscription = subscriptions[row["index"]]
            earliest[subscription] = min(earliest[subscription], row["tick"])
    return earliest
