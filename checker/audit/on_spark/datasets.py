"""`distributed.datasets.Dataset` on Spark: a DataFrame with one row for each block, which holds its table as bytes.

Spark never looks inside a block, so it spends no time on converting the rows of a log between Arrow's form and its own.

Most of its time goes to moving these bytes. Ranks, line numbers, times and the offsets of strings all rise in small
steps, in which LZ4 finds few repetitions. So each 64-bit word of Arrow's IPC format is first replaced by its difference
from the one before. That halves the result.
"""

import struct
from collections.abc import Callable, Iterable, Iterator
from contextlib import contextmanager
from dataclasses import dataclass, replace
from functools import partial, reduce
from itertools import groupby
from operator import itemgetter

import numpy as np
import pyarrow as pa
from pyspark.sql import DataFrame

from precede.checker.spark.connect import is_connect
from precede.checker.spark.internals import checkpoint_over_connect, persist_as_rdd
from precede.checker.spark.job_tags import JobTag
from precede.checker.spark.session import collect_as_arrow
from ..distributed.datasets import Block, Dataset, Mapper, Reducer, merge_blocks, restore_columns
from .frames import Caches, count_tasks, create_frame, map_tables

BLOCKS = pa.schema([("stream", pa.string()), ("partition", pa.int32()), ("source", pa.int32()), ("data", pa.binary())])
"""`source` is the partition that has produced the block."""
BATCH_BYTES = 4 * 2**20
CODEC = "lz4_raw"
WORD = np.dtype("<u8")
"""The IPC format pads every message and buffer to a multiple of 8 bytes. Differences and sums wrap around."""
HEADER = struct.Struct("<QQ")
"""The sizes of a part before and after compression."""
MAX_JOINT_BYTES = 4 * 2**20
"""Each column of a larger table is a part of its own. Smaller buffers are reused better, and freed sooner."""


def encode_blocks(blocks: Iterable[Block], source: int) -> Iterator[pa.Table]:
    """Yield tables of `BLOCKS`."""
    rows, size = [], 0
    for stream, partition, table in blocks:
        data = compress_table(table)
        rows.append({"stream": stream, "partition": partition, "source": source, "data": data})
        if (size := size + len(data)) >= BATCH_BYTES:
            yield pa.Table.from_pylist(rows, BLOCKS)
            rows, size = [], 0
    yield pa.Table.from_pylist(rows, BLOCKS)


def _list_rows(batches: Iterable[pa.RecordBatch]) -> Iterator[tuple[str, int, bytes]]:
    for batch in batches:
        yield from zip(*(batch[name].to_pylist() for name in ("stream", "partition", "data")), strict=True)


def _decode(row: tuple[str, int, bytes]) -> Block:
    stream, partition, data = row
    return Block(stream, partition, decompress_table(data))


def _compose(first: Mapper, second: Mapper, block: Block) -> Iterator[Block]:
    return (result for between in first(block) for result in second(between))


@dataclass(frozen=True)
class SparkDataset(Dataset):
    """A DataFrame of `BLOCKS`. See `Dataset` for the methods."""

    frame: DataFrame
    caches: Caches
    unpersist: Callable[[], None] | None = None
    mapped: tuple[DataFrame, Mapper] | None = None
    """If this is a result of `map`, its arguments. A second `map` then runs in the same pass."""

    def create(self, blocks: Iterable[Block]) -> Dataset:
        table = pa.concat_tables(encode_blocks(blocks, 0))
        return SparkDataset(create_frame(self.frame.sparkSession, table), self.caches)

    def select(self, *streams: str) -> Dataset:
        return SparkDataset(self.frame.where(self.frame["stream"].isin(*streams)), self.caches)

    def union(self, *others: Dataset) -> Dataset:
        frames = [other.frame for other in others if isinstance(other, SparkDataset)]
        assert len(frames) == len(others)
        return SparkDataset(reduce(lambda first, second: first.unionByName(second), frames, self.frame), self.caches)

    def map(self, function: Mapper) -> Dataset:
        frame = self.frame
        if self.mapped:
            frame, first = self.mapped
            function = partial(_compose, first, function)

        def run(batches: Iterator[pa.RecordBatch]) -> Iterator[pa.Table]:
            for block in map(_decode, _list_rows(batches)):
                yield from encode_blocks(function(block), block.partition)

        return SparkDataset(map_tables(frame, run, BLOCKS), self.caches, mapped=(frame, function))

    def reduce(self, function: Reducer, partitions: int) -> Dataset:
        def run(batches: Iterator[pa.RecordBatch]) -> Iterator[pa.Table]:
            for partition, rows in groupby(_list_rows(batches), itemgetter(1)):
                yield from encode_blocks(function(partition, merge_blocks(map(_decode, rows))), partition)

        tasks = count_tasks(self.frame.sparkSession, partitions)
        # Spark 4.0 can only hash the numbers, which loads the tasks less evenly.
        has_ids = not self.frame.sparkSession.version.startswith("4.0") and hasattr(self.frame, "repartitionById")
        shuffle = self.frame.repartitionById if has_ids else self.frame.repartition
        blocks = shuffle(tasks, "partition").sortWithinPartitions("partition", "source")
        return SparkDataset(map_tables(blocks, run, BLOCKS), self.caches)

    def cache(self) -> SparkDataset:
        """The query plan starts anew here; it would otherwise double wherever a dataset is reused."""
        spark = self.frame.sparkSession
        if is_connect(spark):
            return SparkDataset(checkpoint_over_connect(self.frame), self.caches)
        frame, unpersist = JobTag(spark.sparkContext).run(lambda: persist_as_rdd(self.frame))
        self.caches.callback(unpersist)
        return SparkDataset(frame, self.caches, unpersist)

    def release(self) -> None:
        """Spark Connect frees a checkpoint once nothing refers to it."""
        if self.unpersist:
            self.unpersist()

    @contextmanager
    def release_derived(self) -> Iterator[Dataset]:
        with Caches() as caches:
            yield replace(self, caches=caches)

    def collect(self) -> list[Block]:
        table = collect_as_arrow(self.frame).sort_by([("partition", "ascending"), ("source", "ascending")])
        return list(map(_decode, _list_rows(table.to_batches())))


def to_frame(dataset: Dataset, schema: pa.Schema) -> DataFrame:
    """Return the stream "rows" of a dataset on Spark as Spark's own rows, with the columns of `schema`."""
    rows = dataset.select("rows")
    assert isinstance(rows, SparkDataset)

    def convert(batches: Iterator[pa.RecordBatch]) -> Iterator[pa.Table]:
        return (restore_columns(block.table, schema) for block in map(_decode, _list_rows(batches)))

    return map_tables(rows.frame, convert, schema)


def compress_table(table: pa.Table) -> bytes:
    """Return the names, types and values of a table's columns, without their metadata."""
    parts = [pa.Table.from_arrays(table.columns, table.column_names)]
    if table.nbytes > MAX_JOINT_BYTES:
        parts = [parts[0].select([index]) for index in range(table.num_columns)]
    return b"".join(map(_compress_part, parts))


def _compress_part(table: pa.Table) -> bytes:
    buffer = pa.allocate_buffer(_measure(table))
    _write(table, pa.FixedSizeBufferWriter(buffer))
    words = np.frombuffer(buffer, WORD)
    differences = np.empty_like(words)
    differences[0] = words[0]
    np.subtract(words[1:], words[:-1], out=differences[1:])
    compressed = pa.compress(differences, CODEC)
    return b"".join([HEADER.pack(buffer.size, compressed.size), compressed])


def _measure(table: pa.Table) -> int:
    _write(table, counter := pa.MockOutputStream())
    return int(counter.size())


def _write(table: pa.Table, sink: pa.NativeFile) -> None:
    with pa.ipc.new_stream(sink, table.schema, options=pa.ipc.IpcWriteOptions(use_threads=False)) as writer:
        writer.write_table(table)


def decompress_table(data: bytes) -> pa.Table:
    """Undo `compress_table`."""
    source, parts = pa.BufferReader(data), []
    while header := source.read(HEADER.size):
        size, compressed_size = HEADER.unpack(header)
        buffer = pa.decompress(source.read_buffer(compressed_size), size, CODEC)
        words = np.frombuffer(buffer, WORD)
        np.cumsum(words, out=words)
        parts.append(pa.ipc.open_stream(buffer, options=pa.ipc.IpcReadOptions(use_threads=False)).read_all())
    return parts[0] if len(parts) == 1 else pa.table({part.column_names[0]: part[0] for part in parts})
