"""The tables (structs of arrays) of the histories engine: an index of local states and packets by frontier.

A *frontier* is a process (the owner) with the newest send that it knows of each process. Frontiers alone decide whether
two local states can coexist. A local state that knows as many sends as the bound allows can receive only messages that
it knows of, so its frontier is not indexed.

Lists are linked: each item points to the next (`rest`). 0 ends a list, so lists store a local state as its number + 1.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator
from typing import Any, NamedTuple

import numpy as np

from ..explicit.tables import Array, new_hash_index

SendScript = tuple[tuple[frozenset[int], ...], ...]
"""For each process, the destinations of its messages in the order of their sends."""

SATURATED = -1
"""Stored instead of the frontier for a local state that knows as many sends as the bound allows."""

CHECK_ONLY = -2
"""Like `SATURATED`, for a local state that is retained only for the symmetry test (see `symmetry`)."""


class Frontiers(NamedTuple):
    """Frontiers that allow another send. Entry 0 means none; entries 1 to n are those of the initial states."""

    owner: Array
    newest: Array  # (n): as in `Pasts`
    total: Array  # number of messages that it knows
    locals: Array  # its local states
    sent: Array  # (n): the packets to each process that were sent by local states with this frontier
    coexisting: Array  # linked list of the frontiers of other processes that can coexist
    length: Array  # length of that list
    hash: Array
    table: Array
    size: Array


class Cells(NamedTuple):
    """The cells of linked lists, for items that belong to several lists."""

    item: Array
    rest: Array
    size: Array


class LocalEntries(NamedTuple):
    """The index entry of each local state. `origin` and `received` narrow the search for coexisting frontiers."""

    frontier: Array  # its frontier, SATURATED, CHECK_ONLY, or 0 if symmetry drops it
    origin: Array  # the frontier before the step that first led to it
    received: Array  # the send event received in that step, 0 for none
    rest: Array  # the next local state of the same frontier
    size: Array


class PacketEntries(NamedTuple):
    """Each packet's successor in three lists: same frontier and destination, same event, and late packets."""

    rest_sent: Array
    rest_event: Array
    rest_late: Array
    size: Array


class EventEntries(NamedTuple):
    """The index entry of each send event. Abstracted pasts let one *representative* stand for similar events."""

    previous: Array  # the sender's previous send
    packets: Array  # list of its packets
    alike: Array  # of a representative: list of the events that it stands for
    rest_alike: Array  # the next event in that list
    told: Array  # of a representative: list of the frontiers that know it
    length: Array  # length of that list
    late: Array  # (n): of a representative: its packets to each process that were indexed in later rounds
    size: Array


class PairBuffer(NamedTuple):
    """(Local state, packet) pairs whose receipts are still to be computed."""

    pairs: Array
    size: Array


def new_pair_buffer(capacity: int) -> PairBuffer:
    """Return an empty buffer for `capacity` pairs."""
    return PairBuffer(np.zeros((capacity, 2), np.int32), np.zeros(1, np.int64))


def iter_pair_batches(closure: Any, add_pairs: Callable[[int], int], begin: int, end: int) -> Iterator[Array]:
    """Yield the pairs of the objects `begin` to `end - 1`, in batches that fit `closure.buffer`; some may be empty.

    `add_pairs(i)` fills the buffer starting with object i, and returns the first object that it has not finished.
    """
    while begin < end:
        first, begin = begin, add_pairs(begin)
        if closure.buffer.size[0] or begin != first:
            yield closure.buffer.pairs[: closure.buffer.size[0]].copy()
        else:  # the pairs of a single object do not fit
            closure.buffer = new_pair_buffer(2 * len(closure.buffer.pairs))
        closure.buffer.size[0] = 0


class Index(NamedTuple):
    """All tables of the index."""

    frontiers: Frontiers
    cells: Cells
    locals: LocalEntries
    packets: PacketEntries
    events: EventEntries


def new_index(processes: int) -> Index:
    """Return an empty index."""
    capacity = 256

    def ints(*shape: int) -> Array:
        return np.zeros((capacity, *shape), np.int32)

    def size(start: int) -> Array:
        return np.array([start], np.int64)

    n, hashes, table = processes, np.zeros(capacity, np.uint64), new_hash_index(capacity)
    return Index(
        Frontiers(ints(), ints(n), ints(), ints(), ints(n), ints(), ints(), hashes, table, size(1)),
        Cells(ints(), ints(), size(1)),
        LocalEntries(ints(), ints(), ints(), ints(), size(0)),
        PacketEntries(ints(), ints(), ints(), size(0)),
        EventEntries(ints(), ints(), ints(), ints(), ints(), ints(), ints(n), size(0)),
    )
