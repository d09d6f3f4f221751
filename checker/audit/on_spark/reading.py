"""Have Spark's executors parse logs. A `Parser` says what to make of lines and rows, and this module gets them there.

- Logs at a URL, and a user's DataFrame, go through Spark's own readers, which have the cluster's credentials.
- Other files are cut into splits, each an `extent` of bytes or row groups, which an executor reads with Python.
- Standard input is parsed by the driver, which alone has a copy of it.
"""

from collections import defaultdict
from collections.abc import Callable, Iterable, Iterator, Sequence
from dataclasses import dataclass, replace
from functools import partial, reduce
from itertools import groupby, pairwise
from operator import itemgetter
from pathlib import Path
from typing import Any, NamedTuple, Protocol

import numpy as np
import pyarrow as pa
from pyspark.sql import DataFrame, SparkSession
from pyspark.sql import functions as F

from precede.checker.support.decoding import KEEP_BYTES
from precede.checker.support.errors import EnvironmentProblem
from ..arrays import take_batches
from ..distributed.datasets import Block, Dataset, Mapper, concatenate, drop_empty_columns, set_columns
from ..readers import csv_tables, ndjson, parquet_logs
from ..readers.container_lines import POSSIBLE_PART
from ..readers.detection import CSV, JSON, NDJSON, SHIVIZ, TRACE
from ..readers.encodings import Line, is_container_log, split_block
from ..readers.records import build_events_table
from ..readers.sources import Log, ReadOptions, read_log, skip_if_unreadable
from . import spark_readers, splits
from .clock_splits import connect_clock_splits
from .datasets import BLOCKS, SparkDataset, encode_blocks
from .frames import Caches, compute_each, create_frame, is_empty, map_tables, run_tasks
from .spark_readers import FILE, LINE
from .splits import DOCUMENT, LINES, ROWS, LineCount, Split

BLOCK_ROWS, BLOCK_BYTES = 200_000, 48 * 2**20
"""A task gathers parsed rows until it has so many, or they take so much memory."""
FILE_BLOCKS = BLOCKS.append(pa.field("file", pa.int32()))
"""Blocks with the number of their log, so that all can be dropped if it turns out to be damaged."""
TASK = "precede_task"
"""The column for the number of the task in which Spark has read a row."""
ERRORS = "errors"
"""The stream in which an executor says why it cannot read a file."""
THIS_LOG = "(this log)"
"""Stands for the log in such a message, since the executor's name for it is absolute and need not be valid Unicode."""
COUNTED_SPLITS = 16
"""A task counts the lines of about so many splits. Starting it takes longer than counting those of one."""
Parsed = Iterable[pa.Table | Block]
Encoder = Callable[[Parsed, int, int], Iterator[pa.Table]]
"""Turns the results of a parser into `FILE_BLOCKS`, given the numbers of their log and their task."""


class Context(NamedTuple):
    """What every step of an audit needs. `frame` is the user's DataFrame, of which the only log holds a sample."""

    spark: SparkSession
    caches: Caches
    options: ReadOptions
    progress: Callable[[str], None]
    frame: DataFrame | None = None


class Parser(Protocol):
    """Turns the parts of logs into tables, and any blocks of its own streams. It is sent to the executors."""

    def has_lines(self, log: Log) -> bool:
        """Return whether a log that is no Parquet file can be parsed by `parse_text`."""

    def list_columns(self, log: Log, stored: list[str]) -> list[str]:
        """Return the columns of a Parquet file or DataFrame that `parse_rows` needs."""

    def parse_text(self, log: Log, blocks: Iterable[Line]) -> Parsed:
        """Parse consecutive blocks of whole lines, each with the number of its first line."""

    def parse_rows(self, log: Log, rows: pa.Table, lines: Any) -> Parsed:
        """Parse rows, which the array `lines` numbers."""

    def parse_whole(self, log: Log) -> Parsed:
        """Read and parse a whole log."""


@dataclass(frozen=True)
class EventParser:
    """Parses all formats but spans into `EVENTS`."""

    options: ReadOptions

    def has_lines(self, log: Log) -> bool:
        return log.format not in (JSON, SHIVIZ, TRACE)

    def list_columns(self, log: Log, stored: list[str]) -> list[str]:
        return parquet_logs.list_used_columns(stored, log.form.layout)

    def parse_text(self, log: Log, blocks: Iterable[Line]) -> Iterator[pa.Table]:
        form, origin = log.form, (log.number, log.default)
        if log.format == NDJSON:
            yield from (ndjson.parse_block(block, first, form.layout, *origin) for first, block in blocks)
        elif form.header:
            yield from csv_tables.parse_blocks(form.header, blocks, form.layout, *origin)
        else:
            entries = form.read_entries((line for block in blocks for line in split_block(*block)), log.default)
            for batch in take_batches(entries, splits.BATCH_ITEMS):
                yield build_events_table(batch, form.layout, *origin)

    def parse_rows(self, log: Log, rows: pa.Table, lines: Any) -> list[pa.Table]:
        return [parquet_logs.normalise_rows(rows, lines, log.form.layout, log.number, log.default)]

    def parse_whole(self, log: Log) -> list[pa.Table]:
        return [read_log(log, self.options)]


def parse_blocks(context: Context, logs: Sequence[Log], parser: Parser, finish: Mapper | None = None) -> Dataset:
    """Return the parsed logs, which the executors keep. An unreadable file in a folder is left out, with a note.

    The parser's tables form the stream "rows", without their empty columns, and with a column `serial` that orders the
    rows of one line. Each such block has rows of one log, and the number of its task as its partition. A task may have
    any number of blocks, since a compressed file cannot be split. The parser's own blocks are passed on as they are.
    `finish` replaces each block of rows in the task that has parsed it, which saves the pass of a `map`.

    Raises EnvironmentProblem for any other unreadable file.
    """
    context.progress("Spark reads the logs")
    parts = list(_plan_reading(context, logs, parser, partial(_encode, finish)))
    parts = parts or [create_frame(context.spark, FILE_BLOCKS.empty_table())]
    parsed = SparkDataset(reduce(lambda first, second: first.unionByName(second), parts), context.caches).cache()
    failures = (row for block in reversed(parsed.select(ERRORS).collect()) for row in block.table.to_pylist())
    errors = {row["file"]: row["text"] for row in failures}  # the first of each file
    for log in (log for log in logs if log.number in errors):
        with skip_if_unreadable(log.path, log.inside, context.options):
            raise EnvironmentProblem(errors[log.number].replace(THIS_LOG, str(log.path)))
    return replace(parsed, frame=parsed.frame.where(~parsed.frame["file"].isin(list(errors))).drop("file"))


def _plan_reading(context: Context, logs: Sequence[Log], parser: Parser, encode: Encoder) -> Iterator[DataFrame]:
    """Yield DataFrames that together have the parsed logs, as `FILE_BLOCKS`."""
    if context.frame is not None:
        [log] = logs
        rows = spark_readers.number_rows(context.frame, parser.list_columns(log, context.frame.columns), context.caches)
        yield _parse_rows(rows, logs, parser, encode)
        return
    for log in (log for log in logs if log.path in context.options.piped):  # only the driver has their copies
        tables = encode(parser.parse_whole(log), log.number, 0)
        yield create_frame(context.spark, pa.concat_tables(tables))
    rest = {log.number: log for log in logs if log.path not in context.options.piped}
    remote = spark_readers.choose_readable(context.spark, [log for log in rest.values() if is_at_url(log)])
    for group, frame in _use_spark_readers(context.spark, remote, parser, encode):
        yield frame
        for log in group:
            del rest[log.number]
    if parts := _split_logs(context, list(rest.values()), parser):
        yield _parse_splits(context.spark, parts, parser, encode)


def is_at_url(log: Log) -> bool:
    """Return whether a log is for Spark's readers, which have the credentials and settings of the cluster."""
    return not isinstance(log.path, Path)


def gather_blocks(parsed: Parsed, task: int) -> Iterator[Block]:
    """Yield the blocks of `parse_blocks`, given the results of a parser for some part of one log."""
    tables: list[pa.Table] = []  # for the next block, with so many `rows` and a `size` in bytes
    serial = rows = size = 0
    for result in parsed:
        if isinstance(result, Block):
            yield result
            continue
        for start in range(0, result.num_rows, BLOCK_ROWS):
            part = result.slice(start, BLOCK_ROWS)
            part = drop_empty_columns(set_columns(part, serial=np.arange(serial, serial + part.num_rows)))
            tables.append(part)
            serial, rows, size = serial + part.num_rows, rows + part.num_rows, size + part.nbytes
            if rows >= BLOCK_ROWS or size >= BLOCK_BYTES:
                yield _take_block(tables, task)
                rows = size = 0
    if tables:
        yield _take_block(tables, task)


def _take_block(tables: list[pa.Table], task: int) -> Block:
    """Move some tables into one block. The list is emptied, which frees their memory."""
    table = concatenate(tables).combine_chunks()
    tables.clear()
    return Block("rows", task, table)


def _encode(finish: Mapper | None, parsed: Parsed, file: int, task: int) -> Iterator[pa.Table]:
    """Yield tables of `FILE_BLOCKS`."""
    blocks = gather_blocks(parsed, task)
    if finish:
        blocks = _finish_rows(blocks, finish)
    for table in encode_blocks(blocks, task):
        yield set_columns(table, file=np.full(table.num_rows, file, np.int32))


def _finish_rows(blocks: Iterable[Block], finish: Mapper) -> Iterator[Block]:
    """Apply `finish` to the blocks of the stream "rows", and pass the others on."""
    for block in blocks:
        if block.stream == "rows":
            yield from finish(block)
        else:
            yield block


# Through Spark's own readers


def _use_spark_readers(
    spark: SparkSession, logs: list[Log], parser: Parser, encode: Encoder
) -> Iterator[tuple[list[Log], DataFrame]]:
    """Yield groups of logs with their parsed rows. Leave out those that turn out to need precede's readers."""
    # Spark reads a group of files at once: Parquet files with one schema, CSV files, or all other texts.
    tables: dict[tuple[pa.Schema, tuple[str, ...]], list[Log]] = defaultdict(list)
    texts: dict[bool, list[Log]] = defaultdict(list)  # by whether they are CSV
    for log in logs:
        if parquet_logs.is_parquet(log.path):
            schema = parquet_logs.read_schema(log.path).remove_metadata()
            tables[schema, tuple(parser.list_columns(log, schema.names))].append(log)
        elif parser.has_lines(log):
            texts[log.format == CSV].append(log)
    for (schema, columns), group in tables.items():
        if (rows := spark_readers.read_rows(spark, group, pa.schema(map(schema.field, columns)))) is not None:
            yield group, _parse_rows(rows, group, parser, encode)
    for is_csv, group in texts.items():
        lines = spark_readers.read_lines(spark, group)
        # Spark reads line by line, so it cannot take a quoted cell of CSV or a container's line that goes on.
        may_go_on = is_csv or any(is_container_log(log.path, log.encoding) for log in group)
        if not may_go_on or is_empty(lines.where(F.col("value").rlike(splits.OPEN_CELL if is_csv else POSSIBLE_PART))):
            yield group, _parse_lines(lines.withColumn("value", F.col("value").cast("binary")), group, parser, encode)


def _parse_rows(rows: DataFrame, logs: Sequence[Log], parser: Parser, encode: Encoder) -> DataFrame:
    def parse(log: Log, run: pa.Table) -> Parsed:
        return parser.parse_rows(log, run.drop_columns([FILE, LINE, TASK]), run[LINE].to_numpy())

    return _parse_runs(rows, logs, parse, encode)


def _parse_lines(lines: DataFrame, logs: Sequence[Log], parser: Parser, encode: Encoder) -> DataFrame:
    def parse(log: Log, run: pa.Table) -> Parsed:
        block = b"\n".join([*run["value"].to_pylist(), b""]).decode(log.encoding, KEEP_BYTES)
        return parser.parse_text(log, [(run[LINE][0].as_py(), block)])

    return _parse_runs(lines, logs, parse, encode)


def _parse_runs(
    frame: DataFrame, logs: Sequence[Log], parse: Callable[[Log, pa.Table], Parsed], encode: Encoder
) -> DataFrame:
    """Return the `FILE_BLOCKS` of what Spark has read. `parse` gets consecutive lines or rows of one log."""
    by_number = {log.number: log for log in logs}

    def parse_all(batches: Iterator[pa.RecordBatch]) -> Iterator[pa.Table]:
        for (file, task), runs in groupby(_list_runs(batches), itemgetter(0, 1)):
            yield from encode((result for *_, run in runs for result in parse(by_number[file], run)), file, task)

    return map_tables(frame.withColumn(TASK, F.spark_partition_id()), parse_all, FILE_BLOCKS)


def _list_runs(batches: Iterator[pa.RecordBatch]) -> Iterator[tuple[int, int, pa.Table]]:
    """Yield (file, task, rows) for each run of consecutive lines of one file."""
    for batch in batches:
        file, line = batch[FILE].to_numpy(), batch[LINE].to_numpy()
        starts = np.flatnonzero((np.diff(file, prepend=-1) != 0) | (np.diff(line, prepend=0) != 1))
        for start, end in pairwise([*starts.tolist(), batch.num_rows]):
            yield int(file[start]), batch[TASK][start].as_py(), pa.Table.from_batches([batch[start:end]])


# Through precede's readers


def _split_logs(context: Context, logs: Sequence[Log], parser: Parser) -> list[Split]:
    """Return the splits of the logs, with their first lines. If a text has several, a job counts its lines."""
    groups = []
    for log in logs:
        with skip_if_unreadable(log.path, log.inside, context.options):
            if parquet_logs.is_parquet(log.path):
                groups.append(splits.split_table(log))
            else:
                groups.append(splits.split_text(log) if parser.has_lines(log) else [splits.take_whole(log, DOCUMENT)])
    texts = [group for group in groups if len(group) > 1 and group[0].content == LINES]
    parts = [split for group in texts for split in group]
    tasks = min(len(parts), 2 + len(parts) // COUNTED_SPLITS)
    counts = map(LineCount._make, compute_each(context.spark, splits.count_lines, parts, tasks))
    for group in texts:
        group[:] = splits.number_lines(group, [next(counts) for _ in group])
    return connect_clock_splits(context.spark, groups)


def _parse_splits(spark: SparkSession, parts: list[Split], parser: Parser, encode: Encoder) -> DataFrame:
    tasks = list(splits.group_by_size([split.size for split in parts]))

    def read(task: int) -> Iterator[pa.Table]:
        for split in (parts[index] for index in tasks[task]):
            yield from encode(_parse_split(split, parser, task), split.log.number, task)

    # A compressed file or a row group may take many times as long as a split of plain text.
    are_short = all(split.content == LINES and split.extent for split in parts)
    return run_tasks(spark, len(tasks), read, FILE_BLOCKS, are_short=are_short)


def _parse_split(split: Split, parser: Parser, task: int) -> Parsed:
    """Yield the parsed rows of a split, and a block of `ERRORS` if its file is damaged."""
    split.digest.require_same()
    try:
        with skip_if_unreadable(split.source, is_inside=False, options=ReadOptions()):
            yield from read_split(split, parser)
    except EnvironmentProblem as problem:
        message = str(problem).replace(str(split.source), THIS_LOG).encode(errors="replace").decode()
        yield Block(ERRORS, task, pa.table({"file": [split.log.number], "text": [message]}))


def read_split(split: Split, parser: Parser) -> Parsed:
    """Yield the parsed rows of a split. Raises EnvironmentProblem or OSError."""
    log = split.log
    if split.content == ROWS:
        with parquet_logs.explain_errors(split.source):
            for rows, lines in parquet_logs.read_batches(split.source, split.extent, partial(parser.list_columns, log)):
                yield from parser.parse_rows(log, rows, lines)
    elif split.content == LINES:
        yield from parser.parse_text(log, splits.read_blocks(split))
    else:
        yield from parser.parse_whole(replace(log, path=split.source))
