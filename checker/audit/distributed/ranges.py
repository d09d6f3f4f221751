"""Sort the events of an execution into *ranges*, partitions of consecutive events, and survey them on the way.

The order is that of the table in one process: by lines, by the times of spans, or with --order by times.
"""

from collections.abc import Callable, Iterator
from dataclasses import dataclass
from functools import cached_property, partial, reduce
from itertools import pairwise
from typing import Any, NamedTuple

import numpy as np
import pyarrow as pa
import pyarrow.compute as pc

from ..arrays import pair_keys
from ..execution import Array, dictionary_encode
from ..handlers.ordered_pairs import combine
from ..order.execution_analysis import EARLIEST_TIME, list_mentions, remove_broken_lines, unclear_to_other
from ..readers.vocabulary import Vocabulary
from ..tables import EVENTS, KIND_NAMES, UNCLEAR
from . import datasets, partitioning
from .datasets import Block, Dataset, Streams, drop_empty_columns, merge_blocks, restore_columns, set_columns
from .partitioning import choose_sample, encode_sort_keys, hash_numbers, scatter
from .problems import PartitionAnalysis
from .range_survey import IDENTITY, RangeSurvey, survey_range

MAX_EXCESS = 1.4
"""Blocks that are in order may be larger or more than planned by this factor. A sample gives such errors too."""
Reader = Callable[[Block], pa.Table]


class _RangeReport(NamedTuple):
    """What the task that has sorted a range tells the driver."""

    survey: Any  # a `RangeSurvey`, or None without events
    files: list[int]
    has_mentions: bool
    problems: dict[str, Any]


@dataclass(frozen=True)
class Ranges:
    """The cached ranges of an execution, of about `size` events each.

    - "rows" has one block for each range: its `EVENTS`, and `identity`, an index into the identities of its survey.
    - "mentions" has the lines without a kind that mention a message id (`list_mentions`).
    - "batches" has the `id` of each batch, and the range (`place`) that has some of it. It is scattered by `id`.
    """

    blocks: Dataset
    surveys: dict[int, RangeSurvey]  # of the ranges that have events
    size: int
    partitions: int
    problems: list[dict[str, Any]]  # the broken lines of each range
    files: set[int]
    has_mentions: bool

    @cached_property
    def count(self) -> int:
        """The number of events."""
        return sum(survey.events for survey in self.surveys.values())

    def count_values(self, column: str) -> int:
        """Return how many events have a value in a column."""
        return sum(survey.filled.get(column, 0) for survey in self.surveys.values())

    @cached_property
    def read(self) -> Reader:
        """A function for tasks that returns the `EVENTS` of a block of "rows", with the column `rank`."""
        starts = np.cumsum([0, *(survey.events for survey in self.surveys.values())]).tolist()
        start_of = dict(zip(self.surveys, starts, strict=False))
        return lambda block: set_columns(
            restore_columns(block.table, EVENTS), rank=start_of[block.partition] + np.arange(block.table.num_rows)
        )

    @property
    def is_newest_first(self) -> bool:
        """Whether the times fall from the first event to the last."""
        surveys = list(self.surveys.values())
        times = [survey.times for survey in surveys if survey.times]
        if not (surveys[0].starts_with_time and all(one.never_rise for one in times)):
            return False
        return times[0].first > times[-1].last and all(a.last >= b.first for a, b in pairwise(times))

    def rewrite(self, change: Callable[[pa.Table], pa.Table | None], keys: tuple[str, ...]) -> Ranges:
        """Return the events after a change (None: nothing changes), sorted by some columns."""
        read = self.read  # tasks cannot get `self`
        return sort_events(self.blocks, self.count, self.size, keys, lambda block: change(read(block)) or read(block))

    def sort_by_time(self, reverses_ties: bool) -> Ranges:
        """Return the events in the order of their times. One without a time stays behind the event before it."""
        read, time_before, last = self.read, {}, EARLIEST_TIME
        for number, survey in self.surveys.items():
            time_before[number] = last
            last = survey.times.last if survey.times else last

        def add_keys(block: Block) -> pa.Table:
            table = read(block)
            filled = pc.fill_null(pc.fill_null_forward(table["time"]), time_before[block.partition])
            rank = table["rank"].to_numpy()
            return set_columns(table, filled_time=filled, tie=-rank if reverses_ties else rank)

        return sort_events(self.blocks, self.count, self.size, ("filled_time", "tie"), add_keys)


def sort_events(
    events: Dataset,
    count: int,
    size: int,
    keys: tuple[str, ...],
    prepare: Reader = lambda block: block.table,
    words: Vocabulary | None = None,
) -> Ranges:
    """Sort the `count` events of the stream "rows" by some columns, which `prepare` may add. Nulls come last.

    With `words`, the lines without a kind are listed with the ids that they mention.
    """
    rows = events.select("rows")
    partitions = partitioning.count_partitions(count, size)
    divide = partial(_divide, prepare, keys)
    fetched = merge_blocks(rows.map(partial(_sample_keys, prepare, keys, size)).collect())
    if "ends" in fetched and _are_ranges(fetched["ends"], keys, size, partitions):
        # Each block becomes a range where it is. Only its number changes.
        firsts = encode_sort_keys(_select_keys(fetched["ends"], keys))[::2]  # the least keys of each block
        partitions = len(firsts)
        sort = partial(_sort_range, keys, size, partitions, words)
        blocks = rows.map(partial(divide, np.sort(firsts)[1:]))
        blocks = blocks.map(lambda block: sort(block.partition, merge_blocks([block]))).cache()
    else:
        sample = encode_sort_keys(_select_keys(fetched.get("sample", pa.table({})), keys))
        blocks = rows.map(partial(divide, partitioning.choose_bounds(sample, partitions)))
        blocks = blocks.reduce(partial(_sort_range, keys, size, partitions, words), partitions).cache()
    listed = blocks.collect_reports()
    reports = {number: _RangeReport(*report) for number, report in listed}
    assert len(reports) == len(listed)  # no range reports twice
    surveys = {number: RangeSurvey.from_json(report.survey) for number, report in reports.items() if report.survey}
    files = {file for report in reports.values() for file in report.files}
    return Ranges(
        blocks=blocks,
        surveys=surveys,
        size=size,
        partitions=partitions,
        problems=[report.problems for report in reports.values()],
        files=files,
        has_mentions=any(report.has_mentions for report in reports.values()),
    )


def _sample_keys(prepare: Reader, keys: tuple[str, ...], size: int, block: Block) -> Iterator[Block]:
    """Yield a "sample" of a block's sort keys, and as "ends" the least and the greatest."""
    columns = _select_keys(prepare(block), keys)
    mixed = reduce(lambda first, second: hash_numbers(first) + second, columns)
    table, encoded = pa.table(columns, list(keys)), encode_sort_keys(columns)
    yield Block("sample", 0, table.take(choose_sample(mixed, size)))
    if table.num_rows:
        ends = table.take([encoded.argmin(), encoded.argmax()])
        yield Block("ends", 0, set_columns(ends, source=[block.partition] * 2, rows=[table.num_rows] * 2))


def _divide(prepare: Reader, keys: tuple[str, ...], bounds: Array, block: Block) -> Iterator[Block]:
    table = prepare(block)
    numbers = partitioning.find_ranges(bounds, encode_sort_keys(_select_keys(table, keys)))
    return scatter("rows", drop_empty_columns(table), numbers)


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
    """Return some columns as integers in the same order, with the greatest integer for null."""

    def select(name: str) -> Array:
        if name not in table.column_names:
            return np.full(table.num_rows, np.iinfo(np.int64).max)
        values = partitioning.to_sortable_integers(pc.fill_null(table[name], 0).to_numpy())
        return np.where(np.asarray(table[name].is_valid(), bool), values, np.iinfo(np.int64).max)

    return list(map(select, keys))


def _sort_range(
    keys: tuple[str, ...], size: int, partitions: int, words: Vocabulary | None, number: int, streams: Streams
) -> Iterator[Block]:
    """Sort and survey one range, and yield the streams of `Ranges`."""
    table, analysis = streams.pop("rows"), PartitionAnalysis()
    order = np.argsort(encode_sort_keys(_select_keys(table, keys)), kind="stable")
    table = restore_columns(table.take(order) if (np.diff(order) < 0).any() else table, EVENTS).select(EVENTS.names)
    files, survey = table["file"].unique().to_pylist(), None
    table = remove_broken_lines(analysis, table)
    mentioning, ids = list_mentions(table, words) if words else ((), None)
    if len(mentioning):
        places = table.select(["file", "line"]).take(mentioning)
        yield Block("mentions", number, set_columns(places, message=ids, row=mentioning))
    if table.num_rows:
        table = unclear_to_other(table) if (table["kind"].to_numpy() == UNCLEAR).any() else table
        batches = pc.unique(identify_batches(table)).drop_null().to_numpy()
        listed = pa.table({"id": batches, "place": np.full(len(batches), number)})
        yield from scatter("batches", listed, hash_numbers(batches) % partitions)
        identity = reduce(combine, (dictionary_encode(table[name])[1] for name in IDENTITY))
        row_ids = pair_keys(np.array(number), np.arange(table.num_rows))  # unique across ranges
        survey = survey_range(table, identity, choose_sample(row_ids, size))
        yield Block("rows", number, set_columns(drop_empty_columns(table), identity=identity.astype(np.int32)))
    report = _RangeReport(survey, files, has_mentions=len(mentioning) > 0, problems=analysis.as_json())
    yield datasets.build_report(number, report)


def identify_batches(table: pa.Table) -> pa.ChunkedArray:
    """Return a number for the sends, or the deliveries, of each batch; null outside a batch."""
    return pc.add(pc.multiply(table["batch"], len(KIND_NAMES)), table["kind"])
