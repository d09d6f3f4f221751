"""Divide rows among partitions: by a hash, so that equal values meet, or by ranges, so that they end up sorted."""

from collections.abc import Iterator, Sequence
from functools import partial
from itertools import pairwise

import numpy as np
import pyarrow as pa
import pyarrow.compute as pc

from precede.checker.support.native.arrays import Bytes, Int64s, Words
from precede.checker.support.native.kernels import kernel
from ..execution import Array, dictionary_encode
from ..handlers.ordered_pairs import has_several_values
from .datasets import Block, CannotPartition, Dataset, Streams, build_report

PARTITION_EVENTS = 250_000
"""About how many events a task holds. It then needs some hundred megabytes."""
MAX_TASK_ROWS = 1_000_000
"""The most rows that a task or the driver takes where they cannot be divided evenly."""
SAMPLES_PER_PARTITION = 100
"""With so many, the sizes of ranges differ by about a tenth."""
FNV_OFFSET, FNV_PRIME = np.uint64(0xCBF29CE484222325), np.uint64(0x100000001B3)


def count_partitions(rows: int, size: int | None = None) -> int:
    """Return how many partitions of `size` rows, by default `PARTITION_EVENTS`, are needed; at least one."""
    return max(1, -(-rows // (size or PARTITION_EVENTS)))


def scatter(stream: str, table: pa.Table, partition: Array) -> Iterator[Block]:
    """Yield a block for each value of `partition`, which has one for each row. The rows keep their order."""
    if (np.diff(partition) < 0).any():
        narrow = partition.astype(np.min_scalar_type(int(partition.max())))  # up to 16 bits, NumPy uses a radix sort
        order = np.argsort(narrow, kind="stable")
        table, partition = table.take(order), partition[order]
    for start, end in pairwise([*np.flatnonzero(np.diff(partition, prepend=-1)).tolist(), table.num_rows]):
        yield Block(stream, int(partition[start]), table[start:end])


def hash_numbers(numbers: Array) -> Array:
    """Return a non-negative hash of 63 bits for each integer (the finaliser of SplitMix64)."""
    mixed = numbers.astype(np.uint64)
    for shift, factor in ((30, 0xBF58476D1CE4E5B9), (27, 0x94D049BB133111EB)):
        mixed = (mixed ^ (mixed >> np.uint64(shift))) * np.uint64(factor)
    return ((mixed ^ (mixed >> np.uint64(31))) >> np.uint64(1)).astype(np.int64)


def hash_strings(column: pa.Array | pa.ChunkedArray) -> Array:
    """Return a non-negative hash of 63 bits for each string, the same in every process; -1 for null."""
    if column.null_count == len(column):
        return np.full(len(column), -1)
    strings = column.cast(pa.large_string())
    strings = strings.combine_chunks() if isinstance(strings, pa.ChunkedArray) else strings
    offsets = np.frombuffer(strings.buffers()[1], np.int64)[strings.offset : strings.offset + len(strings) + 1]
    data = np.frombuffer(strings.buffers()[2] or b"", np.uint8)[offsets[0] : offsets[-1]]
    hashes = np.full(len(strings), FNV_OFFSET)
    _hash_bytes(data.copy(), offsets - offsets[0], hashes)  # kernels need writable arrays
    return np.where(np.asarray(strings.is_valid()), hash_numbers(hashes), -1)


@kernel
def _hash_bytes(data: Bytes, offsets: Int64s, hashes: Words) -> None:
    for row in range(len(hashes)):
        value = hashes[row]
        for index in range(offsets[row], offsets[row + 1]):
            value = (value ^ np.uint64(data[index])) * FNV_PRIME
        hashes[row] = value


def choose_sample(identity: Array, size: int | None = None) -> Array:
    """Return the indices of about `SAMPLES_PER_PARTITION` in `size` rows, by a hash of a number that each row has."""
    return np.flatnonzero(hash_numbers(identity) % max(1, (size or PARTITION_EVENTS) // SAMPLES_PER_PARTITION) == 0)


def encode_sort_keys(columns: Sequence[Array]) -> Array:
    """Return byte strings that sort as the rows of some columns of integers or floats (no NaN) do."""
    words = np.empty((len(columns[0]), len(columns)), ">u8")
    for index, column in enumerate(columns):
        words[:, index] = to_sortable_integers(column).view(np.uint64) ^ np.uint64(1 << 63)
    return words.view(f"S{8 * len(columns)}").reshape(-1)


def to_sortable_integers(column: Array) -> Array:
    """Return 64-bit integers in the order of some integers or floats (no NaN)."""
    if column.dtype.kind != "f":
        return column.astype(np.int64)
    bits = (column.astype(np.float64) + 0.0).view(np.int64)  # the sum turns -0.0 into 0.0
    return np.asarray(bits ^ ((bits >> 63) & np.iinfo(np.int64).max))


def choose_bounds(sample: Array, partitions: int) -> Array:
    """Return at most `partitions` - 1 values that cut a sample into equal ranges. Use them with `find_ranges`."""
    if not len(sample):
        return sample
    return np.unique(np.sort(sample)[np.arange(1, partitions) * len(sample) // partitions])


def find_ranges(bounds: Array, values: Array) -> Array:
    """Return the range of each value, from 0 to `len(bounds)`. A bound is the first value of its range."""
    return np.searchsorted(bounds, values, "right")


def find_shared(rows: Dataset, stream: str, partitions: int) -> pa.Table | None:
    """Fetch the rows of each `id` that has several values in the column `place`; None if there are none.

    The rows must be scattered by a hash of `id`. Raises CannotPartition if they are too many.
    """
    shared = rows.select(stream).reduce(partial(_keep_shared, stream), partitions).cache()
    count = sum(count for _, count in shared.collect_reports())
    if count > MAX_TASK_ROWS:
        raise CannotPartition(f"too many {stream} last from one partition into another")
    return shared.collect_table(stream) if count else None


def _keep_shared(stream: str, partition: int, streams: Streams) -> Iterator[Block]:
    table = streams[stream]
    shared = table.filter(has_several_values(dictionary_encode(table["id"])[1], table["place"].to_numpy()))
    yield from (Block(stream, partition, shared), build_report(partition, shared.num_rows))


def sort_by_rank(table: pa.Table) -> pa.Table:
    """Sort rows by the column `rank`. They often arrive in that order."""
    rank = table["rank"].to_numpy()
    return table.take(np.argsort(rank, kind="stable")) if (np.diff(rank) < 0).any() else table


def find_indices(values: Array | pa.ChunkedArray, among: Array | pa.ChunkedArray) -> Array:
    """Return the index of each integer `among` others, or -1."""
    wanted, known = (pa.array(np.asarray(column, np.int64)) for column in (values, among))
    return np.array(pc.fill_null(pc.index_in(wanted, known), -1))
