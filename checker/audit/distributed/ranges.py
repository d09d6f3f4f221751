"""Sort the events of an execution into *ranges*, partitions of consecutive events, and survey them on the way.

The order is that of the table in one process: by lines, by the times of spans, or with --order by times. An event's
*rank* is its index in that order. An *identity* is a combination of the columns that name a process.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator
from dataclasses import dataclass
from functools import cached_property, partial, reduce
from itertools import pairwise
from typing import Any

import numpy as np
import pyarrow as pa
import pyarrow.compute as pc

from ..execution import Array, dictionary_encode
from ..handlers.ordered_pairs import combine
from ..matching.span_readings import count_uncertain_spans
from ..order.analysis import MAX_LISTED
from ..order.execution_analysis import EARLIEST_TIME, list_mentions, remove_broken_lines, unclear_to_other
from ..readers.vocabulary import Vocabulary
from ..tables import EVENTS, SEND, UNCLEAR
from . import partitioning
from .datasets import (
    Block,
    Dataset,
    Streams,
    build_report,
    drop_empty_columns,
    merge_blocks,
    restore_columns,
    set_columns,
)
from .partitioning import choose_sample, encode_sort_keys, hash_numbers, hash_strings, scatter
from .problems import PartitionAnalysis

IDENTITY = ("process", "namespace", "instance", "service")
MAX_IDENTITIES = 20_000
MAX_EXCESS = 1.4
"""Blocks that are in order may be larger or more than planned by this factor. A sample gives such errors too."""
Survey = dict[str, Any]
"""The result of `_survey` for one range."""


@dataclass(frozen=True)
class Ranges:
    """The cached ranges of an execution, of about `size` events each.

    The stream "rows" has one block for each, with the `EVENTS` and `identity`, an index into the survey's identities.
    The stream "mentions" has the results of `list_mentions`, and "batches" is scattered by id over `partitions`.
    """

    blocks: Dataset
    surveys: dict[int, Survey]  # of the ranges that have events
    size: int
    partitions: int
    problems: list[dict[str, Any]]  # the broken lines of each range
    files: set[int]
    has_mentions: bool

    @cached_property
    def count(self) -> int:
        """The number of events."""
        return sum(survey["count"] for survey in self.surveys.values())

    def count_values(self, column: str) -> int:
        """Return how many events have a value in a column."""
        return sum(survey["filled"].get(column, 0) for survey in self.surveys.values())

    @cached_property
    def read(self) -> Callable[[Block], pa.Table]:
        """A function for tasks that returns the `EVENTS` of a block of "rows", with the column `rank`."""
        starts = np.cumsum([0, *(survey["count"] for survey in self.surveys.values())]).tolist()
        return partial(_add_ranks, dict(zip(self.surveys, starts, strict=False)))

    @property
    def is_newest_first(self) -> bool:
        """Whether the times fall from the first event to the last."""
        times = [survey["times"] for survey in self.surveys.values() if survey["times"]]
        if not (next(iter(self.surveys.values()))["starts_with_time"] and all(one["falls"] for one in times)):
            return False
        return times[0]["first"] > times[-1]["last"] and all(a["last"] >= b["first"] for a, b in pairwise(times))

    def rewrite(self, change: Callable[[pa.Table], pa.Table | None], keys: tuple[str, ...]) -> Ranges:
        """Return the events after a change (None: nothing changes), sorted by some columns."""
        prepare = partial(_change, self.read, change)
        return sort_events(self.blocks, self.count, self.size, keys, prepare)

    def sort_by_time(self, reverses_ties: bool) -> Ranges:
        """Return the events in the order of their times. One without a time stays behind the event before it."""
        before, last = {}, EARLIEST_TIME
        for number, survey in self.surveys.items():
            before[number], last = last, survey["times"]["last"] if survey["times"] else last
        prepare = partial(_add_time_keys, self.read, before, -1 if reverses_ties else 1)
        return sort_events(self.blocks, self.count, self.size, ("filled_time", "tie"), prepare)


def _add_ranks(starts: dict[int, int], block: Block) -> pa.Table:
    rank = starts[block.partition] + np.arange(block.table.num_rows)
    return set_columns(restore_columns(block.table, EVENTS), rank=rank)


def _change(read: Callable[[Block], pa.Table], change: Callable[[pa.Table], pa.Table | None], block: Block) -> pa.Table:
    table = read(block)
    return change(table) or table


def _add_time_keys(read: Callable[[Block], pa.Table], before: dict[int, float], sign: int, block: Block) -> pa.Table:
    table = read(block)
    filled = pc.fill_null(pc.fill_null_forward(table["time"]), before[block.partition])
    return set_columns(table, filled_time=filled, tie=sign * table["rank"].to_numpy())


def sort_events(
    events: Dataset,
    count: int,
    size: int,
    keys: tuple[str, ...],
    prepare: Callable[[Block], pa.Table] = lambda block: block.table,
    words: Vocabulary | None = None,
) -> Ranges:
    """Sort the `count` events of the stream "rows" by some columns, which `prepare` may add. Nulls come last.

    With `words`, the lines without a kind are listed with the ids that they mention.
    """
    rows, partitions = events.select("rows"), partitioning.count_partitions(count, size)

    def take_sample(block: Block) -> Iterator[Block]:
        columns = _select_keys(prepare(block), keys)
        mixed = reduce(lambda first, second: hash_numbers(first) + second, columns)
        table, encoded = pa.table(columns, list(keys)), encode_sort_keys(columns)
        yield Block("sample", 0, table.take(choose_sample(mixed, size)))
        if table.num_rows:
            ends = table.take([encoded.argmin(), encoded.argmax()])
            yield Block("ends", 0, set_columns(ends, source=[block.partition] * 2, rows=[table.num_rows] * 2))

    def divide(bounds: Array, block: Block) -> Iterator[Block]:
        table = prepare(block)
        numbers = partitioning.find_ranges(bounds, encode_sort_keys(_select_keys(table, keys)))
        return scatter("rows", drop_empty_columns(table), numbers)

    found = merge_blocks(rows.map(take_sample).collect())
    if "ends" in found and _are_ranges(found["ends"], keys, size, partitions):
        firsts = encode_sort_keys(_select_keys(found["ends"], keys))[::2]
        partitions = len(firsts)
        sort = partial(_sort_range, keys, size, partitions, words)
        blocks = rows.map(partial(divide, np.sort(firsts)[1:]))
        blocks = blocks.map(lambda block: sort(block.partition, merge_blocks([block]))).cache()
    else:
        sample = encode_sort_keys(_select_keys(found.get("sample", pa.table({})), keys))
        blocks = rows.map(partial(divide, partitioning.choose_bounds(sample, partitions)))
        blocks = blocks.reduce(partial(_sort_range, keys, size, partitions, words), partitions).cache()
    reports = dict(listed := blocks.collect_reports())
    assert len(reports) == len(listed)
    surveys = {number: report["survey"] for number, report in reports.items() if report["survey"]}
    files = {file for report in reports.values() for file in report["files"]}
    problems, has_mentions = ([report[name] for report in reports.values()] for name in ("problems", "has_mentions"))
    return Ranges(blocks, surveys, size, partitions, problems, files, any(has_mentions))


def _are_ranges(ends: pa.Table, keys: tuple[str, ...], size: int, partitions: int) -> bool:
    """Return whether some blocks can serve as the ranges without a shuffle, as those of spans usually can.

    `ends` has the least and then the greatest keys of each block, with its `source` partition and its number of `rows`.
    """
    first, last = encode_sort_keys(_select_keys(ends, keys)).reshape(-1, 2).T
    order = np.argsort(first)
    return bool(
        (last[order[:-1]] < first[order[1:]]).all()
        and len(ends["source"].unique()) == len(first)  # else one task might keep all
        and len(first) <= MAX_EXCESS * partitions
        and ends["rows"].to_numpy().max() <= MAX_EXCESS * size
    )


def _select_keys(table: pa.Table, keys: tuple[str, ...]) -> list[Array]:
    def select(name: str) -> Array:
        if name not in table.column_names:
            return np.full(table.num_rows, np.iinfo(np.int64).max)
        values = partitioning.to_sortable_integers(pc.fill_null(table[name], 0).to_numpy())
        return np.where(np.asarray(table[name].is_valid(), bool), values, np.iinfo(np.int64).max)

    return list(map(select, keys))


def _sort_range(
    keys: tuple[str, ...], size: int, partitions: int, words: Vocabulary | None, number: int, streams: Streams
) -> Iterator[Block]:
    table, analysis = streams.pop("rows"), PartitionAnalysis()
    order = np.argsort(encode_sort_keys(_select_keys(table, keys)), kind="stable")
    table = restore_columns(table.take(order) if (np.diff(order) < 0).any() else table, EVENTS).select(EVENTS.names)
    files, table, survey = table["file"].unique().to_pylist(), remove_broken_lines(analysis, table), None
    rows, ids = list_mentions(table, words) if words else ((), None)
    if len(rows):
        yield Block("mentions", number, set_columns(table.select(["file", "line"]).take(rows), message=ids, row=rows))
    if table.num_rows:
        if (table["kind"].to_numpy() == UNCLEAR).any():
            table = unclear_to_other(table)
        batches = pc.unique(identify_batches(table)).drop_null().to_numpy()
        listed = pa.table({"id": batches, "place": np.full(len(batches), number)})
        yield from scatter("batches", listed, hash_numbers(batches) % partitions)
        identity = reduce(combine, (dictionary_encode(table[name])[1] for name in IDENTITY))
        survey = _survey(table, identity, choose_sample((number << 32) + np.arange(table.num_rows), size))
        yield Block("rows", number, set_columns(drop_empty_columns(table), identity=identity.astype(np.int32)))
    yield build_report(
        number, {"survey": survey, "files": files, "has_mentions": len(rows) > 0, "problems": analysis.as_json()}
    )


def identify_batches(table: pa.Table) -> pa.ChunkedArray:
    """Return a number for the sends, or the deliveries, of each batch; null outside a batch."""
    return pc.add(pc.multiply(table["batch"], UNCLEAR), table["kind"])


def _survey(table: pa.Table, identity: Array, sample: Array) -> Survey:
    filled = drop_empty_columns(table)
    untimed = table.select(["file", "line"]).filter(pc.and_(table["time"].is_null(), table["message"].is_valid()))
    return {
        "count": table.num_rows,
        "filled": {name: table.num_rows - filled[name].null_count for name in filled.column_names},
        "examples": {
            name: filled[name][pc.index(filled[name].is_valid(), True).as_py()].as_py() for name in filled.column_names
        },
        "identities": _list_identities(table, identity),
        "destinations": pc.unique(pc.list_flatten(table["destinations"]))[: MAX_IDENTITIES + 1].to_pylist(),
        "files": list(pc.min_max(table["file"]).as_py().values()),
        "starts_with_time": table["time"][0].is_valid,
        "times": _survey_times(table["time"].drop_null().to_numpy()),
        "untimed": {"count": untimed.num_rows, "first": untimed[:MAX_LISTED].to_pylist()},
        "uncertain_spans": count_uncertain_spans(table),
        "sampled_times": table["time"].take(sample).drop_null().to_pylist(),
        "sampled_ids": hash_strings(table["message"].take(sample).drop_null()).tolist(),
    }


def _list_identities(table: pa.Table, identity: Array) -> list[dict[str, Any]]:
    """Describe each identity: its names, its first line, its `first` and `last` row, and its `events` and `sends`."""
    events, row = np.bincount(identity), np.arange(len(identity))
    first, last = np.zeros_like(events), np.zeros_like(events)
    first[identity[::-1]], last[identity] = row[::-1], row
    sends = np.bincount(identity[table["kind"].to_numpy() == SEND], minlength=len(events))
    names = table.select([*IDENTITY, "file", "line"]).take(first)
    return list(
        set_columns(names, first=first, last=last, events=events, sends=sends)[: MAX_IDENTITIES + 1].to_pylist()
    )


def _survey_times(times: Array) -> dict[str, Any] | None:
    if not len(times):
        return None
    values = {"first": times[0], "last": times[-1], "median": np.median(times), "latest": np.fmax.reduce(times)}
    return values | {"falls": bool((np.diff(times) <= 0).all())}
