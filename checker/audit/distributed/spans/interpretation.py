"""Turn the parsed spans of some logs into events: the counterpart of `readers.sources.read_spans`.

A *file unit* is a set of files that form one execution. All files are one unit, unless they repeat each other's ids. A
unit that fits into a span range is interpreted in one task, as in one process. A larger one takes the steps of this
package.
"""

from collections.abc import Callable, Iterator, Sequence
from contextlib import suppress
from dataclasses import replace
from functools import partial, reduce
from typing import NamedTuple

import numpy as np
import pyarrow as pa

from precede.checker.support.garbage_collection import collect_garbage_rarely
from ...arrays import is_valid
from ...execution import Array
from ...readers.detection import SPANS, LogFormat
from ...readers.sources import Log, ReadOptions, count_logs, name_span_execution, skip_if_unreadable
from ...readers.span_files import BrokenLine, explain_missing_spans
from ...readers.span_interpretation import ResolvedGraph, build_drafts, build_events, build_position_events
from ...readers.span_outlines import apply_fragments, hash_rows, read_columns
from ...readers.span_survey import SpanFacts, SpanSurvey
from ...readers.span_tables import has_repeated_ids, number_spans
from ...readers.spans import FIRST_CALL, ROWS_PER_CALL
from ...tables import BROKEN, EVENTS
from .. import partitioning
from ..datasets import (
    Block,
    CannotPartition,
    Dataset,
    Streams,
    concatenate,
    drop_empty_columns,
    drop_repeats,
    raise_flag,
    set_columns,
)
from ..partitioning import choose_bounds, count_partitions, encode_sort_keys, scatter
from .assembly import assemble_in_ranges, summarise_drafts
from .copies import add_copies
from .parsing import ORDER, FileSummary, summarise_files
from .ranges import TaskOverflow, choose_range_size, range_of
from .references import rank_spans, resolve_in_ranges

RETRY_DIVISOR = 8
"""If a range needs too many copies, as when many consumers lag far behind, ranges so much smaller are tried."""


class _Unit(NamedTuple):
    """The name of an execution, its files, and what is known about their spans."""

    execution: str
    files: list[int]
    facts: SpanFacts
    rows: int  # spans and unreadable lines
    has_fragments: bool
    has_broken_lines: bool


def interpret_parsed(
    parsed: Dataset, logs: Sequence[Log], options: ReadOptions, progress: Callable[[str], None]
) -> tuple[Dataset, list[Log]]:
    """Return the cached "rows" of `EVENTS`, and all logs, those of spans with the fields that were found.

    `parsed` has the cached blocks of `SpanParser`. The events are those of one process, but `sequence` may have gaps,
    and ticks may be nanoseconds. A unit that exceeds a limit has no events, and a problem "too-large" instead.

    Raises EnvironmentProblem or UsageError.
    """
    size = choose_range_size()
    summaries = summarise_files(parsed, options.fields)
    files = {file: summary for file, summary in summaries.items() if summary.spans}
    for log in logs:
        if log.format == SPANS and log.number not in files and log.path not in options.left_out:
            broken = summaries[log.number].first_broken if log.number in summaries else []
            with skip_if_unreadable(log.path, log.inside, options):
                raise explain_missing_spans(log.path, broken)
    if not files:
        return parsed.create([]), list(logs)
    progress(f"Spark matches the sends and deliveries of {sum(file.spans for file in files.values()):,} spans")
    units = _form_units(parsed, files, logs, options)
    parts: list[Dataset] = []  # the events
    # A unit that fits into one range is interpreted whole, by one task.
    small = [unit for unit in units if unit.rows <= size]
    if small:
        numbers = {file: number for number, unit in enumerate(small) for file in unit.files}
        blocks = parsed.select("spans", "broken").map(partial(_address_files, numbers))
        parts.append(blocks.reduce(partial(_interpret_whole, small), len(small)))
    for unit in (unit for unit in units if unit.rows > size):
        numbers = {file: file for file in unit.files}
        blocks = parsed if len(numbers) == len(summaries) else parsed.map(partial(_address_files, numbers)).cache()
        parts.append(_interpret_large(blocks, unit, size))
    forms = {file: LogFormat(SPANS, unit.facts.build_layout()) for unit in units for file in unit.files}
    return parts[0].union(*parts[1:]).cache(), [replace(log, form=forms.get(log.number, log.form)) for log in logs]


def _form_units(
    parsed: Dataset, files: dict[int, FileSummary], logs: Sequence[Log], options: ReadOptions
) -> list[_Unit]:
    """Return one unit for all files, or one for each if they repeat each other's ids and --together is not given."""

    def merge_surveys(numbers: list[int]) -> SpanSurvey:
        return reduce(SpanSurvey.merge, (files[file].survey for file in numbers), SpanSurvey(options.fields))

    attributes = merge_surveys(list(files)).choose_attributes()
    partitions = count_partitions(sum(file.spans for file in files.values()))
    is_one_log = options.together or count_logs(logs[file] for file in files) == 1
    is_one_execution = is_one_log or not (options.separate or _has_repeated_ids(parsed.select("spans"), partitions))

    def build_unit(numbers: list[int]) -> _Unit:
        summaries = [files[file] for file in numbers]
        return _Unit(
            execution=name_span_execution(logs, numbers, options),
            files=numbers,
            facts=merge_surveys(numbers).conclude(attributes),
            rows=sum(one.spans + one.broken for one in summaries),
            has_fragments=any(one.has_fragments for one in summaries),
            has_broken_lines=any(one.broken for one in summaries),
        )

    if is_one_execution:
        return [build_unit(list(files))]
    return [build_unit([file]) for file in files]


def _scatter_by_id(partitions: int, block: Block) -> Iterator[Block]:
    return scatter("spans", block.table, hash_rows(block.table["trace"], block.table["id"]) % partitions)


def _has_repeated_ids(spans: Dataset, partitions: int) -> bool:
    def list_ids(block: Block) -> Iterator[Block]:
        ids = drop_repeats(block.table.select(["trace", "id", "kind", "file"]))
        return _scatter_by_id(partitions, block._replace(table=ids))

    def compare_files(partition: int, streams: Streams) -> list[Block]:
        return [raise_flag("repeated", partition)] if has_repeated_ids(streams["spans"]) else []

    return bool(spans.map(list_ids).reduce(compare_files, partitions).collect())


def _address_files(partitions: dict[int, int], block: Block) -> list[Block]:
    """Keep the parsed blocks of some files, and address each to the partition of its file."""
    return [block._replace(partition=partitions[block.partition])] if block.partition in partitions else []


def _list_rows(partition: int, events: pa.Table) -> list[Block]:
    """Return the block of some events. `serial` orders the rows of one span, where they have no `sequence`."""
    rows = set_columns(drop_empty_columns(events), serial=np.arange(events.num_rows))
    return [Block("rows", partition, rows)] if events.num_rows else []


def _interpret_whole(units: list[_Unit], partition: int, streams: Streams) -> list[Block]:
    unit, broken = units[partition], []
    if "broken" in streams:
        rows = streams["broken"].sort_by([(name, "ascending") for name in ("file", "line", "index")]).to_pylist()
        broken = [BrokenLine(row["file"], row["line"], row["text"]) for row in rows]
    with collect_garbage_rarely():
        return _list_rows(partition, build_events(rank_spans(streams.pop("spans")), broken, unit.facts, unit.execution))


def _interpret_large(parsed: Dataset, unit: _Unit, size: int) -> Dataset:
    try:
        with suppress(TaskOverflow):
            return _interpret_in_ranges(parsed, unit, size)
        return _interpret_in_ranges(parsed, unit, max(1, size // RETRY_DIVISOR))
    except CannotPartition as reason:
        # The events of the other ranges are dropped too: without the missing ones, they might show false violations.
        text = f"the spans cannot be divided among Spark's tasks, because {reason}"
        problem = {"execution": unit.execution, "kind": BROKEN, "word": "too-large", "text": text, "line": 1}
        rows = [problem | {"file": file, "sequence": file} for file in unit.files]
        return parsed.create(_list_rows(0, pa.Table.from_pylist(rows, EVENTS)))


def _interpret_in_ranges(parsed: Dataset, unit: _Unit, size: int) -> Dataset:
    """Run the steps of this package: resolve the references, add copies, draft the events, and assemble them."""
    facts, count, spans = unit.facts, count_partitions(unit.rows, size), parsed.select("spans")
    sample = concatenate(block.table for block in parsed.select("sample").collect())
    if unit.has_fragments:
        spans = spans.map(partial(_scatter_by_id, count)).reduce(_merge_fragments, count)
    ranges = resolve_in_ranges(spans, choose_bounds(encode_sort_keys(read_columns(sample, *ORDER)), count), facts)
    has_positions, broken = bool(facts.names.get("sequence")), parsed.select("broken")
    spans = add_copies(ranges, size, has_positions)
    if has_positions:
        return spans.reduce(partial(_list_positions, facts), count).union(broken.map(_list_broken_positions))
    events = partitioning.PARTITION_EVENTS
    drafts = spans.reduce(partial(_draft_range, facts, events), count)
    drafts = (drafts.union(broken.map(partial(summarise_drafts, events))) if unit.has_broken_lines else drafts).cache()
    rows = assemble_in_ranges(drafts, events, unit.execution, bool(facts.names["execution"]))
    for cache in ranges.caches:
        cache.release()
    return rows


def _merge_fragments(partition: int, streams: Streams) -> Iterator[Block]:
    spans = streams["spans"].sort_by([(name, "ascending") for name in ORDER])
    yield Block("spans", partition, set_columns(apply_fragments(spans), index=spans["index"]))


def _number_own_spans(partition: int, spans: pa.Table) -> Array:
    return np.asarray(number_spans(spans)[range_of(spans["address"].to_numpy()) == partition])


def _draft_range(facts: SpanFacts, size: int, partition: int, streams: Streams) -> Iterator[Block]:
    """Keep the drafts of the range's own spans, and both ends of the calls to them."""
    spans = streams.pop("spans").sort_by("address")
    with collect_garbage_rarely():
        drafts = build_drafts(spans, facts)
    called = (drafts["sequence"].fill_null(0).to_numpy() - FIRST_CALL) // ROWS_PER_CALL  # the called span's address
    is_of_own_span = np.isin(drafts["span"].to_numpy(), _number_own_spans(partition, spans))
    is_own = np.where(is_valid(drafts["call"]), range_of(called) == partition, is_of_own_span)
    drafts = set_columns(drop_empty_columns(drafts), index=np.arange(drafts.num_rows)).filter(is_own)
    return summarise_drafts(size, Block("drafts", partition, drafts))


def _list_positions(facts: SpanFacts, partition: int, streams: Streams) -> list[Block]:
    spans = streams.pop("spans").sort_by("address")
    with collect_garbage_rarely():
        events = build_position_events(ResolvedGraph(spans, facts), ())
    return _list_rows(partition, events.filter(np.isin(number_spans(events), _number_own_spans(partition, spans))))


def _list_broken_positions(block: Block) -> list[Block]:
    lines = block.table.drop_columns("index")
    return _list_rows(block.partition, set_columns(lines, execution=pa.repeat("", lines.num_rows)))
