"""Packs state vectors for Spark's shuffle, and finds the distinct ones among those that arrive.

Spark moves the state vectors as opaque blocks of bytes. A block is a sequence of *packed entries* of 32-bit numbers: a
length, then a vector without its padding. A negative length marks a state of an earlier level, which is not written
again. For example, the entries `2, 7, 9, 2, 7, 8, 2, 7, 9, -2, 7, 8` give one new state, (7, 9), reached in two *ways*;
(7, 8) was visited before. The padding is the zeros after a vector's packets, which begin at index `head`.
"""

# mypy: disable-error-code="no-any-return"

from itertools import pairwise

import numpy as np

from precede.checker.search.explicit.storage.hashing import mix
from precede.checker.search.explicit.storage.settings import SystemConfig
from precede.checker.search.explicit.storage.tables import Array
from precede.checker.support.native.arrays import Int32s, Int64s, Word
from precede.checker.support.native.kernels import inlined, kernel, prefetch

LOCALS_PER_CACHE_LINE = 16
"""This many consecutive local states map to the same partition, because they share a cache line."""

NEW, EARLIER = 1, -1
"""The sign of an entry's length."""

START, COUNT = range(2)
"""The columns that `merge_entries` writes for each distinct entry. They are adjacent to share a cache line."""

PREFETCH_DISTANCE = 64
"""How many numbers ahead `merge_entries` starts to load hash slots, which are rarely in the cache."""


def pack_by_partition(rows: Array, sign: int, system: SystemConfig, partitions: int, by_newest: bool) -> list[Array]:
    """Return the state vectors as entries, in one block for each partition (see `choose_partition`)."""
    entries, ends = np.empty(rows.size + len(rows), np.int32), np.zeros(partitions, np.int64)
    parts, lengths = np.empty((2, len(rows)), np.int32)
    pack_entries(rows, system.head, system.processes, by_newest, sign, parts, lengths, ends, entries)
    return [entries[begin:end] for begin, end in pairwise([0, *ends.tolist()])]


def find_distinct_states(entries: Array) -> tuple[Array, Array]:
    """Return the offset of the first occurrence of each new state in `entries`, and how often it occurs."""
    count = count_entries(entries)
    # A power of two, so that a mask selects the slot, and at most 80 % full.
    table = np.zeros(1 << (count * 5 // 4).bit_length(), np.int32)
    distinct = np.empty((count, 2), np.int64)
    distinct = distinct[: merge_entries(entries, table, distinct)]
    is_new = distinct[:, COUNT] > 0
    return distinct[is_new, START], distinct[is_new, COUNT]


@inlined
def hash_numbers(numbers: Int32s, begin: int, end: int) -> Word:
    """Hash `numbers[begin:end]`. The upper half selects the partition, and the lower half a hash table slot."""
    hash = np.uint64(0)
    for index in range(begin, end):
        hash = (hash + np.uint64(numbers[index]) + np.uint64(1)) * np.uint64(0x9E3779B97F4A7C15)
    return mix(hash, hash >> np.uint64(32))


@inlined
def choose_partition(row: Int32s, length: int, processes: int, by_newest: bool, partitions: int) -> int:
    """Return the partition of `row[:length]`: by its newest (highest-numbered) local state, or else by all of it."""
    if by_newest:
        newest = 0
        for process in range(processes):
            newest = max(newest, row[process])
        hash = mix(np.uint64(1), newest // LOCALS_PER_CACHE_LINE)
    else:
        hash = hash_numbers(row, 0, length)
    upper_half = hash >> np.uint64(32)
    return int(np.int64((upper_half * np.uint64(partitions)) >> np.uint64(32)))  # scaling avoids a division


@kernel
def pack_entries(
    rows: Int32s, head: int, processes: int, by_newest: bool, sign: int, parts: Int32s, lengths: Int32s, ends: Int64s,
    entries: Int32s,
) -> None:  # fmt: skip
    """Write state vectors as entries, by partition. `ends` (initially zeros) receives the end of each partition.

    This is a counting sort. Between its passes, `parts` and `lengths` keep the partition and the length of each vector.
    """
    for index in range(len(rows)):
        length = head
        while length < rows.shape[1] and rows[index, length] != 0:
            length += 1
        parts[index], lengths[index] = choose_partition(rows[index], length, processes, by_newest, len(ends)), length
        ends[parts[index]] += length + 1
    begin = 0
    for part in range(len(ends)):
        ends[part], begin = begin, begin + ends[part]
    for index in range(len(rows)):
        begin, length = ends[parts[index]], lengths[index]
        entries[begin] = sign * length
        for item in range(length):
            entries[begin + 1 + item] = rows[index, item]
        ends[parts[index]] = begin + length + 1


@kernel
def count_entries(entries: Int32s) -> int:
    """Count the entries in a block."""
    count = start = 0
    while start < len(entries):
        start += abs(entries[start]) + 1
        count += 1
    return count


@inlined
def find_home_slot(entries: Int32s, start: int, table: Int32s) -> int:
    """Return the slot of `table` at which the search for the entry at `start` begins."""
    hash = hash_numbers(entries, start + 1, start + 1 + abs(entries[start]))
    return int(np.int64(hash & np.uint64(len(table) - 1)))


@inlined
def have_same_state(entries: Int32s, start: int, other_start: int) -> bool:
    """Return whether two entries hold the same state vector, whatever their signs."""
    item = abs(entries[start])
    if abs(entries[other_start]) != item:
        return False
    while item > 0 and entries[other_start + item] == entries[start + item]:
        item -= 1
    return item == 0


@kernel
def merge_entries(entries: Int32s, table: Int32s, distinct: Int64s) -> int:
    """Write the start of each distinct entry and its count (0 for an earlier state) into `distinct`; return how many.

    `table` is a zeroed hash table whose length is a power of two greater than the number of entries. A used slot holds
    an index into `distinct`, plus 1.
    """
    size = start = ahead = 0
    while start < len(entries):
        while ahead < min(start + PREFETCH_DISTANCE, len(entries)):
            prefetch(table, find_home_slot(entries, ahead, table))
            ahead += abs(entries[ahead]) + 1
        slot = find_home_slot(entries, start, table)
        while table[slot] != 0 and not have_same_state(entries, start, distinct[table[slot] - 1, START]):
            slot = (slot + 1) & (len(table) - 1)
        is_first = table[slot] == 0
        if is_first:
            distinct[size, START] = start
            size += 1
            table[slot] = size
        totals = distinct[table[slot] - 1]
        if entries[start] < 0:
            totals[COUNT] = 0
        elif is_first:
            totals[COUNT] = 1
        elif totals[COUNT] > 0:  # a state of an earlier level keeps its 0
            totals[COUNT] += 1
        start += abs(entries[start]) + 1
    return size


@kernel
def unpack_entries(entries: Int32s, starts: Int64s, rows: Int32s) -> None:
    """Write the entries that begin at `starts` into zero-initialised state vectors."""
    for index in range(len(starts)):
        for item in range(entries[starts[index]]):
            rows[index, item] = entries[starts[index] + 1 + item]
