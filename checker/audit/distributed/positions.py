"""Give each event its position within its process, and the slice in which causality is followed through it.

A slice has some consecutive events of each process. Any such division gives the same result, but `vector_clocks` is
quickest if few messages lead from one slice into another. So if the ranges of the log are not periods of time, as with
one file for each process, the slices are chosen by the timestamps. These are never trusted for more than that.
"""

from collections.abc import Callable, Iterator
from dataclasses import dataclass, field, replace
from itertools import pairwise

import numpy as np
import pyarrow as pa
import pyarrow.compute as pc

from ..arrays import find_firsts, pair_keys
from ..execution import Array, dictionary_encode
from ..matching.message_pairs import group_by_process
from ..tables import SEND
from .datasets import Block, CannotPartition, set_columns
from .directory import Directory, identify
from .partitioning import choose_bounds, find_indices, find_ranges, find_shared
from .ranges import Ranges, identify_batches

MAX_POSITION = 2**31 - 2
MAX_PERIODS = 20_000
"""The most combinations of a process and a period of time in one range. With more, times say little about its order."""


@dataclass(frozen=True)
class Positions:
    """What a task needs in order to number the events of a range r. p is a process."""

    read: Callable[[Block], pa.Table]  # `Ranges.read`
    process_of: dict[int, Array]  # [r][i]: the process of the i-th identity in the survey of r
    events_before: Array  # [r, p]: in earlier ranges
    sends_before: Array  # [r, p]: in earlier ranges, and of all lower processes
    cuts: Array | None = None
    """[p, s]: the position after the last event of p in slice s. None if the slices are the ranges."""
    shared_batches: dict[int, int] = field(default_factory=dict)
    """The first position of each batch that has events in several ranges."""

    def find_processes(self, block: Block) -> Array:
        """Return the process of each event of a range."""
        return np.asarray(self.process_of[block.partition][block.table["identity"].to_numpy()])

    def number(self, block: Block) -> pa.Table:
        """Return the `EVENTS` of a range, with `rank`, `position`, `send_rank` (see `Scope`) and `slice`.

        In a batch, `tied_position` is the position of its first member, and `is_tied` says whether it has several.
        """
        table, process = self.read(block).drop_columns("identity"), self.find_processes(block)
        position = _count_up(process, self.events_before[block.partition]).astype(np.int32)
        is_send, send_rank = table["kind"].to_numpy() == SEND, np.zeros(table.num_rows, np.int64)
        send_rank[is_send] = _count_up(process[is_send], self.sends_before[block.partition])
        if self.cuts is None:
            slices = np.full(table.num_rows, block.partition)
        else:
            slices = _find_slices(self.cuts, process, position)
        tied, is_tied = self._tie_batches(table, position)
        table = set_columns(table, position=position, send_rank=send_rank, slice=slices.astype(np.int32))
        return set_columns(table, tied_position=tied, is_tied=is_tied)

    def _tie_batches(self, table: pa.Table, position: Array) -> tuple[Array, Array]:
        """Return the columns `tied_position` and `is_tied`."""
        ids, batch_of_event = dictionary_encode(identify_batches(table))
        members = np.flatnonzero(batch_of_event >= 0)
        batch = batch_of_event[members]
        first_position = position[members[find_firsts(batch)]]
        shared = find_indices(ids, np.array(list(self.shared_batches)))
        is_shared = shared >= 0
        first_position[is_shared] = np.array(list(self.shared_batches.values()))[shared[is_shared]]
        has_several = (np.bincount(batch) > 1) | is_shared
        tied, is_tied = position.copy(), np.zeros(len(position), bool)
        tied[members], is_tied[members] = first_position[batch], has_several[batch]
        return tied, is_tied


def _find_slices(cuts: Array, process: Array, position: Array) -> Array:
    """Return the slice of each event, by one binary search in the cuts of all processes."""
    processes, slices = cuts.shape
    ends = pair_keys(np.arange(processes)[:, None], cuts).reshape(-1)
    return np.asarray(find_ranges(ends, pair_keys(process, position)) - process * slices)


def _count_up(process: Array, before: Array) -> Array:
    """Number the entries of each process p from `before[p]`."""
    start, entries = group_by_process(process, len(before))
    numbers = np.empty(len(process), np.int64)
    numbers[entries] = np.arange(len(process))
    return np.asarray(numbers + (before - start[:-1])[process])


def plan_positions(ranges: Ranges, directory: Directory) -> Positions:
    """Return the positions of an execution. Raises CannotPartition."""
    events, sends = np.zeros((2, ranges.partitions, len(directory.execution.processes)), np.int64)
    process_of = {}
    for number, survey in ranges.surveys.items():
        process_of[number] = np.array([directory.process_of[identify(row)] for row in survey.identities])
        for counts, name in ((events, "events"), (sends, "sends")):
            np.add.at(counts[number], process_of[number], [row[name] for row in survey.identities])
    if events.sum(axis=0).max() > MAX_POSITION:
        raise CannotPartition(f"a process has more than {MAX_POSITION:,} events")
    of_lower_processes = sends.sum(axis=0).cumsum() - sends.sum(axis=0)
    sends_before = of_lower_processes + sends.cumsum(axis=0) - sends
    positions = Positions(ranges.read, process_of, events.cumsum(axis=0) - events, sends_before)
    return replace(positions, cuts=_cut_by_time(ranges, positions), shared_batches=_find_batches(ranges, positions))


def _cut_by_time(ranges: Ranges, positions: Positions) -> Array | None:
    """Return `Positions.cuts`, or None if the times give no better slices than the ranges.

    Time is divided into periods with equally many events. If a process has n events in period s, slice s gets its next
    n events, whatever their own times. So no wrong time can unbalance the slices.
    """
    surveys, slices = ranges.surveys.values(), ranges.partitions
    medians = [survey.times.median for survey in surveys if survey.times]
    if ranges.count_values("sequence") or len(medians) < len(surveys):
        return None
    if all(earlier <= later for earlier, later in pairwise(medians)):  # the ranges are periods of time already
        return None
    bounds = choose_bounds(np.array([time for survey in surveys for time in survey.sampled_times]), slices)

    def count(block: Block) -> Iterator[Block]:
        time = pc.fill_null_backward(pc.fill_null_forward(block.table["time"])).to_numpy()
        cell = positions.find_processes(block) * slices + find_ranges(bounds, time)  # a flat index into `events`
        yield Block("cells", 0, pa.table(list(np.unique(cell, return_counts=True)), ["cell", "events"])[:MAX_PERIODS])

    cells = ranges.blocks.select("rows").map(count).collect_table("cells")
    assert cells is not None
    events = np.zeros((positions.events_before.shape[1], slices), np.int64)
    np.add.at(events.reshape(-1), cells["cell"].to_numpy(), cells["events"].to_numpy())
    is_balanced = events.sum() == ranges.count and events.sum(axis=0).max() <= 2 * ranges.size
    return events.cumsum(axis=1) if is_balanced else None


def _find_batches(ranges: Ranges, positions: Positions) -> dict[int, int]:
    shared = find_shared(ranges.blocks, "batches", ranges.partitions) if ranges.count_values("batch") else None
    if shared is None:
        return {}
    ids = shared["id"].unique()

    def list_firsts(block: Block) -> Iterator[Block]:
        table = positions.number(block)
        members = pa.table({"id": identify_batches(table), "position": table["position"]})
        members = members.filter(pc.is_in(members["id"], ids))
        yield Block("firsts", block.partition, members.take(find_firsts(members["id"])))

    firsts = ranges.blocks.select("rows").map(list_firsts).collect_table("firsts")
    assert firsts is not None
    return {row["id"]: row["position"] for row in reversed(firsts.to_pylist())}
