"""A compiled hash set that recognises visited states by their 64-bit fingerprints (the field `names`).

If two states share a fingerprint, the search misses one of them. `omission_probability` bounds that risk.
"""

# mypy: disable-error-code="no-untyped-def"

from __future__ import annotations

from typing import NamedTuple

import numpy as np

from .arrays import FULL, Array, new_table
from .compiled import kernel


class Seen(NamedTuple):
    """A set of fingerprints (never 0), by open addressing."""

    names: Array
    size: Array


class Fresh(NamedTuple):
    """Newly discovered state vectors, each preceded by the size of its orbit under process symmetry.

    `origin` holds the parent and the action. `returns[0]` is set if a step led to the current or an earlier level.
    """

    row: Array
    origin: Array
    size: Array
    returns: Array


def new_seen(capacity: int) -> Seen:
    """Return an empty set for `capacity` fingerprints."""
    return Seen(new_table(capacity, np.uint64), np.zeros(1, np.int64))


def new_fresh(rows: int, width: int) -> Fresh:
    """Return an empty buffer for `rows` state vectors of length `width`."""
    size, returns = np.zeros(1, np.int64), np.zeros(1, np.bool_)
    return Fresh(np.zeros((rows, width + 1), np.int32), np.zeros((rows, 2), np.int32), size, returns)


def joined(seen: Seen, more: Seen) -> Seen:
    """Return the union of two disjoint sets, reusing the first."""
    seen = enlarged(seen, int(more.size[0]))
    refill_names(seen.names, more.names)
    seen.size[0] += more.size[0]
    return seen


def enlarged(seen: Seen, extra: int) -> Seen:
    """Return the set with capacity for `extra` more fingerprints."""
    needed = int(seen.size[0]) + extra
    if needed <= len(seen.names) * FULL:
        return seen
    names = new_table(needed, np.uint64)
    refill_names(names, seen.names)
    return Seen(names, seen.size)


def omission_probability(pairs: int) -> float:
    """Return an upper bound on the probability that one of `pairs` pairs of objects shares a fingerprint.

    This is the union bound, with fingerprints treated as uniformly random.
    """
    return min(1.0, pairs / 2**64)


def pairs_of(count: int) -> int:
    """Return the number of unordered pairs among `count` objects."""
    return count * (count - 1) // 2


@kernel
def place_of_name(names, name):
    """Return the slot that holds a fingerprint, or the free slot where it belongs."""
    mask = np.uint64(len(names) - 1)
    place = name & mask
    while names[place] != np.uint64(0) and names[place] != name:
        place = (place + np.uint64(1)) & mask
    return place


@kernel
def refill_names(names, old):
    """Insert all fingerprints of the array `old`."""
    for index in range(len(old)):
        if old[index] != np.uint64(0):
            names[place_of_name(names, old[index])] = old[index]


@kernel
def enter_names(earlier, seen, half, successors, orbits, offsets, fresh):
    """Add to `fresh` the successors whose fingerprints have the top bit `half` and are neither in `earlier` nor in
    `seen`, the set of the level being filled. Their parents are numbered within a block: entry i of half h is entry
    `offsets[h]` + i of that half of the level."""
    for index in range(successors.size[0]):
        name = successors.hash[index]
        if name >> np.uint64(63) != np.uint64(half):
            continue
        place = place_of_name(seen.names, name)
        if seen.names[place] != np.uint64(0):
            continue
        if earlier.size[0] > 0 and earlier.names[place_of_name(earlier.names, name)] != np.uint64(0):
            fresh.returns[0] = True
            continue
        seen.names[place] = name
        seen.size[0] += 1
        new = fresh.size[0]
        fresh.row[new, 0] = orbits[index]
        for item in range(successors.row.shape[1]):
            fresh.row[new, item + 1] = successors.row[index, item]
        parent = successors.parent[index]
        fresh.origin[new, 0] = parent + 2 * offsets[parent & 1]
        fresh.origin[new, 1] = successors.action[index]
        fresh.size[0] = new + 1
