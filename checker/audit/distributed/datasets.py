"""Map and reduce over Arrow tables: all that an audit in partitions needs from a cluster.

A `Dataset` is a collection of *blocks*. Each is a table with the name of its *stream*, which says what the rows mean,
and the number of the *partition* to which they are addressed. `reduce` brings the blocks of each partition into one
task. So the cluster moves few large values, and tasks work on whole columns. `on_spark.datasets` implements this.

A lost task is run again, so a function must give the same blocks each time, and have no other effect.
"""

import json
from abc import ABC, abstractmethod
from collections import Counter, defaultdict
from collections.abc import Callable, Iterable, Iterator
from contextlib import AbstractContextManager
from typing import Any, NamedTuple

import pyarrow as pa

REPORTS = "reports"
"""The stream of the small results that tasks have for the driver."""


class Block(NamedTuple):
    """Some rows of a stream, addressed to a partition."""

    stream: str
    partition: int
    table: pa.Table


Streams = dict[str, pa.Table]
"""All rows of one partition, by stream. A stream without a block for this partition is absent."""
Mapper = Callable[[Block], Iterable[Block]]
Reducer = Callable[[int, Streams], Iterable[Block]]


class CannotPartition(Exception):
    """An execution exceeds a limit of the audit in partitions. The message completes "..., because"."""


class PartitionsTooLarge(Exception):
    """Some task would fit into memory only with partitions of `size` events."""

    def __init__(self, size: int) -> None:
        self.size = size


class Dataset(ABC):
    """Blocks on a cluster. They are computed anew for each use, unless the dataset comes from `cache`."""

    @abstractmethod
    def create(self, blocks: Iterable[Block]) -> Dataset:
        """Send some blocks of the driver to the same cluster."""

    @abstractmethod
    def select(self, *streams: str) -> Dataset:
        """Return the blocks of some streams."""

    @abstractmethod
    def union(self, *others: Dataset) -> Dataset:
        """Return the blocks of all these datasets."""

    @abstractmethod
    def map(self, function: Mapper) -> Dataset:
        """Replace each block by the results of `function`."""

    @abstractmethod
    def reduce(self, function: Reducer, partitions: int) -> Dataset:
        """Call `function` with the number and the rows of each partition that has a block, of about `partitions`.

        The rows are in the order of the partitions that have produced them, and otherwise in no particular one.
        """

    @abstractmethod
    def cache(self) -> Dataset:
        """Return the same blocks, computed only once and kept on disk until `release` or the end of the audit."""

    @abstractmethod
    def release(self) -> None:
        """Free the disk space of a result of `cache`."""

    @abstractmethod
    def release_derived(self) -> AbstractContextManager[Dataset]:
        """Provide the same blocks, and afterwards release every cache that was derived from them."""

    @abstractmethod
    def collect(self) -> list[Block]:
        """Fetch all blocks, in the order of their partitions."""

    def collect_table(self, stream: str) -> pa.Table | None:
        """Fetch the rows of a stream; None if it has no block."""
        return merge_blocks(self.select(stream).collect()).get(stream)

    def collect_reports(self) -> list[tuple[int, Any]]:
        """Fetch the partition and the value of each result of `build_report`."""
        return [(block.partition, json.loads(block.table[0][0].as_py())) for block in self.select(REPORTS).collect()]


def build_report(partition: int, value: Any) -> Block:
    """Return a block with a value that JSON can express."""
    return Block(REPORTS, partition, pa.table({"value": [json.dumps(value)]}))


def raise_flag(stream: str, partition: int) -> Block:
    """Return a block that tells the driver something by its mere presence."""
    return Block(stream, partition, pa.table({"flag": [True]}))


def add_up(parts: Iterable[Any]) -> Counter[Any]:
    """Add up counts from reports: dicts, or lists of (key, count). They may be negative."""
    total: Counter[Any] = Counter()
    for counts in parts:
        total.update(dict(counts))
    return total


def merge_blocks(blocks: Iterable[Block]) -> Streams:
    """Concatenate the tables of each stream. A column that some of them lack is filled with nulls."""
    tables = defaultdict(list)
    for block in blocks:
        tables[block.stream].append(block.table)
    return {stream: concatenate(some).combine_chunks() for stream, some in tables.items()}


def concatenate(tables: Iterable[pa.Table]) -> pa.Table:
    """Concatenate tables, of which some may lack columns."""
    return pa.concat_tables(tables, promote_options="default")


def drop_repeats(table: pa.Table) -> pa.Table:
    """Return each row once."""
    return table.group_by(table.column_names, use_threads=False).aggregate([])


def drop_empty_columns(table: pa.Table) -> pa.Table:
    """Return the columns that have a value. Most logs fill only a few of those of `tables.EVENTS`."""
    return table.select([name for name in table.column_names if table[name].null_count < table.num_rows])


def restore_columns(table: pa.Table, schema: pa.Schema) -> pa.Table:
    """Undo `drop_empty_columns`: return the columns of `schema`, followed by any others."""
    present = dict(zip(table.column_names, table.columns, strict=True))
    # The missing columns of one type share one array of nulls, which saves memory.
    missing_types = {field.type for field in schema if field.name not in present}
    nulls = {kind: pa.nulls(table.num_rows, kind) for kind in missing_types}
    return pa.table({field.name: nulls.get(field.type) for field in schema} | present)


def set_columns(table: pa.Table, **columns: Any) -> pa.Table:
    """Return the table with some columns added or replaced."""
    return pa.table(dict(zip(table.column_names, table.columns, strict=True)) | columns)


def pass_on(partition: int, streams: Streams, *names: str) -> Iterator[Block]:
    """Yield those of some streams that a partition has, addressed to the same partition."""
    return (Block(name, partition, streams[name]) for name in names if name in streams)
