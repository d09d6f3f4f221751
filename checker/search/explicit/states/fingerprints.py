"""A compiled hash set that recognises visited states by their 64-bit fingerprints, for `hash_compaction`.

If two states share a fingerprint, the search misses one of them. `omission_probability` bounds that risk.
"""

# mypy: disable-error-code="no-any-return"

from typing import NamedTuple

import numpy as np

from precede.checker.support.native.arrays import Bools, Int32s, Int64s, Word, Words
from precede.checker.support.native.kernels import kernel
from ..storage.hashing import MAX_LOAD, new_hash_index
from .state_vectors import Successors


class FingerprintSet(NamedTuple):
    """A set of fingerprints (never 0), by open addressing."""

    names: Words  # the slots; 0 marks a free one
    size: Int64s  # the count, in an array of one element, which compiled code can change


class NewStates(NamedTuple):
    """Newly discovered state vectors, each preceded by the size of its orbit under process symmetry."""

    row: Int32s  # [state]: the size of its orbit, then its vector
    origin: Int32s  # [state]: its parent, and the number of the transition (action) from there
    size: Int64s  # [0]: how many states there are
    returns: Bools  # [0]: set if a step led to the current or an earlier level


def new_fingerprint_set(capacity: int) -> FingerprintSet:
    """Return an empty set for `capacity` fingerprints."""
    return FingerprintSet(new_hash_index(capacity, np.uint64), np.zeros(1, np.int64))


def new_state_buffer(rows: int, width: int) -> NewStates:
    """Return an empty buffer for `rows` state vectors of length `width`."""
    size, returns = np.zeros(1, np.int64), np.zeros(1, np.bool_)
    return NewStates(np.zeros((rows, width + 1), np.int32), np.zeros((rows, 2), np.int32), size, returns)


def merge_sets(seen: FingerprintSet, more: FingerprintSet) -> FingerprintSet:
    """Return the union of two disjoint sets, reusing the first."""
    seen = reserve_set(seen, int(more.size[0]))
    rehash_fingerprints(seen.names, more.names)
    seen.size[0] += more.size[0]
    return seen


def reserve_set(seen: FingerprintSet, extra: int) -> FingerprintSet:
    """Return the set with capacity for `extra` more fingerprints."""
    needed = int(seen.size[0]) + extra
    if needed <= len(seen.names) * MAX_LOAD:
        return seen
    slots = new_hash_index(needed, np.uint64)
    rehash_fingerprints(slots, seen.names)
    return FingerprintSet(slots, seen.size)


def omission_probability(pairs: int) -> float:
    """Return an upper bound on the probability that one of `pairs` pairs of objects shares a fingerprint.

    This is the union bound, with fingerprints treated as uniformly random.
    """
    return min(1.0, pairs / 2**64)


def count_pairs(count: int) -> int:
    """Return the number of unordered pairs among `count` objects."""
    return count * (count - 1) // 2


@kernel
def probe_fingerprint(slots: Words, fingerprint: Word) -> Word:
    """Return the slot that holds a fingerprint, or the free slot where it belongs."""
    mask = np.uint64(len(slots) - 1)
    slot = fingerprint & mask
    while slots[slot] != np.uint64(0) and slots[slot] != fingerprint:
        slot = (slot + np.uint64(1)) & mask
    return slot


@kernel
def rehash_fingerprints(slots: Words, old: Words) -> None:
    """Insert all fingerprints of the array `old`."""
    for index in range(len(old)):
        if old[index] != np.uint64(0):
            slots[probe_fingerprint(slots, old[index])] = old[index]


@kernel
def insert_new_states(
    earlier: FingerprintSet,
    seen: FingerprintSet,
    half: int,
    successors: Successors,
    orbits: Int64s,
    offsets: Int64s,
    fresh: NewStates,
) -> None:
    """Add to `fresh` the successors that belong to `half` and were not visited before, and add them to `seen`.

    `seen` has the fingerprints of the level being filled, and `earlier` those of previous levels. `orbits` has the size
    of each successor's orbit. State i of half h has the number 2 i + h. The successors count their parents from the
    start of the block, which is at `offsets[h]` in half h; `fresh` counts them from the start of the level.
    """
    for index in range(successors.size[0]):
        fingerprint = successors.hash[index]
        if fingerprint >> np.uint64(63) != np.uint64(half):
            continue
        slot = probe_fingerprint(seen.names, fingerprint)
        if seen.names[slot] != np.uint64(0):
            continue
        if earlier.size[0] > 0 and earlier.names[probe_fingerprint(earlier.names, fingerprint)] != np.uint64(0):
            fresh.returns[0] = True
            continue
        seen.names[slot] = fingerprint
        seen.size[0] += 1
        new = fresh.size[0]
        fresh.row[new, 0] = orbits[index]
        for item in range(successors.row.shape[1]):
            fresh.row[new, item + 1] = successors.row[index, item]
        parent = successors.parent[index]
        fresh.origin[new, 0] = parent + 2 * offsets[parent & 1]
        fresh.origin[new, 1] = successors.action[index]
        fresh.size[0] = new + 1
