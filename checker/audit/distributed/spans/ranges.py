"""Where a span is among the span ranges, and how much a task may hold.

A span's address (see `readers.span_outlines`) has the number of its range in the high bits, and its row there in the
low ones.
"""

from collections import Counter
from collections.abc import Iterator

import numpy as np
import pyarrow as pa

from ...execution import Array
from .. import partitioning
from ..datasets import Block, CannotPartition, Dataset, Reducer, Streams, drop_repeats, merge_blocks

ROW_BITS = 32
MAX_TASK_SPANS = 400_000
"""The most spans in a task, with its copies."""
MAX_TASK_ROWS = 5_000_000
"""About the most rows of two or three integers that a task gets from others."""


class TaskOverflow(CannotPartition):
    """A task would exceed a limit. Smaller ranges may help."""

    def __init__(self) -> None:
        super().__init__("too many spans depend on each other")


def list_addresses(range: int, count: int) -> Array:
    """Return the addresses of the first `count` rows of a range."""
    return np.asarray(range << ROW_BITS | np.arange(count))


def range_of(address: Array) -> Array:
    """Return the range of each address; -1 for the address -1."""
    return address >> ROW_BITS


def choose_range_size() -> int:
    """Return about how many spans a task owns. A span takes more memory than an event, and may need copies."""
    return max(1, partitioning.PARTITION_EVENTS * 2 // 5)


def send_distinct(stream: str, partition: Array, **columns: Array | int) -> Iterator[Block]:
    """Address rows of integers to partitions, each row once."""
    filled = {name: np.broadcast_to(column, len(partition)) for name, column in columns.items()}
    table = drop_repeats(pa.table(filled | {"to": partition}))
    return partitioning.scatter(stream, table.drop_columns("to"), table["to"].to_numpy())


def read_integers(streams: Streams, stream: str, name: str) -> Array:
    """Return a column of a stream that may have no rows."""
    return np.asarray(streams[stream][name].to_numpy()) if stream in streams else np.empty(0, np.int64)


def reduce_within_limits(blocks: Dataset, function: Reducer, ranges: int, *fetched: str) -> tuple[Dataset, Streams]:
    """Reduce and cache some blocks, and fetch some small streams of the result.

    Raises TaskOverflow if the result has too many rows for one partition, before any task has to hold them.
    """
    fair_share = MAX_TASK_ROWS // ranges  # smaller loads go unreported, since all of them together do no harm

    def run(partition: int, streams: Streams) -> Iterator[Block]:
        loads: Counter[int] = Counter()
        for block in function(partition, streams):
            loads[block.partition] += block.table.num_rows
            yield block
        large = {to: rows for to, rows in loads.items() if rows > fair_share and to != partition}
        if large:
            yield Block("loads", partition, pa.table({"to": list(large), "rows": list(large.values())}))

    run.__name__ = getattr(function, "func", function).__name__
    result = blocks.reduce(run, ranges).cache()
    tables = merge_blocks(result.select("loads", *fetched).collect())
    loads = np.bincount(read_integers(tables, "loads", "to"), read_integers(tables, "loads", "rows"))
    if (loads > MAX_TASK_ROWS).any():
        raise TaskOverflow
    return result, tables
