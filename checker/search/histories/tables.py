"""The tables (structs of arrays) of the histories engine: an index of local states and packets by frontier.

That engine builds no global states. It pairs each *local state*, one process's state with its causal past, with the
packets that it could receive in some run, and this index finds them fast.

A *frontier* is a process (the owner) with the newest send that it knows of each process. Frontiers alone decide whether
two local states can *coexist*, that is, occur together in one global state. For example, if Q knows that the first
message of P went to Q, and R knows that it went only to R, they cannot. A local state that knows as many sends as the
bound allows can receive only messages that it knows of, so its frontier is not indexed.

The index grows in *rounds*, each of which adds the local states and packets that the last one has found. To save
states, *light* pasts record only the sender, destinations and previous send of a send event. All events that agree in
these have one *representative*. A packet is *late* if the representative of its event is from an earlier round, so that
local states that are already indexed may know of it. `index` fills the tables, and `pairing` reads them to find which
local state can receive which packet.

Each field is a column, with one row for each entry; "(n)" marks one with a value for each process. `size[0]` is the
number of entries, and `hash` and `table` are a hash index of them.

Lists are linked: each item points to the next (`rest`). 0 ends a list, so lists store a local state as its number + 1.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator
from typing import NamedTuple, Protocol

import numpy as np

from precede.checker.support.native.arrays import Int32s, Int64s, Words
from ..explicit.storage.tables import Array, new_hash_index

SendScript = tuple[tuple[frozenset[int], ...], ...]
"""For each process, the destinations of its messages in the order of their sends."""

DROPPED = 0
"""Stored instead of the frontier for a local state that symmetry reduction drops, or that is not indexed yet."""

SATURATED = -1
"""Stored instead of the frontier for a local state that knows as many sends as the bound allows."""

CHECK_ONLY = -2
"""Like `SATURATED`, for a local state that is retained only for the symmetry test (see `symmetry`)."""


class Span(NamedTuple):
    """The entries `begin` to `end - 1` of a table."""

    begin: int
    end: int

    @property
    def is_empty(self) -> bool:
        """Whether there is no such entry."""
        return self.begin == self.end


class Frontiers(NamedTuple):
    """Frontiers that allow another send. Entry 0 means none; entries 1 to n are those of the initial states."""

    owner: Int32s  # process index 0..n-1
    newest: Int32s  # (n): the newest send event that it knows of each process; 0 for none
    total: Int32s  # number of messages that it knows
    locals: Int32s  # linked list of its local states
    sent: Int32s  # (n): the packets to each process that were sent by local states with this frontier
    coexisting: Int32s  # linked list of the frontiers of other processes that can coexist
    length: Int32s  # length of that list
    hash: Words
    table: Int32s
    size: Int64s


class Cells(NamedTuple):
    """The cells of linked lists, for items that belong to several lists."""

    item: Int32s
    rest: Int32s  # the next cell
    size: Int64s


class LocalEntries(NamedTuple):
    """The index entry of each local state. `origin` and `received` narrow the search for coexisting frontiers."""

    frontier: Int32s  # its frontier, SATURATED, CHECK_ONLY or DROPPED
    origin: Int32s  # the frontier before the step that first led to it
    received: Int32s  # the send event received in that step, 0 for none
    rest: Int32s  # the next local state of the same frontier
    size: Int64s


class PacketEntries(NamedTuple):
    """Each packet's successor in three linked lists."""

    rest_sent: Int32s  # in `Frontiers.sent`: the same frontier of the sender, and the same destination
    rest_event: Int32s  # in `EventEntries.packets`: the same send event
    rest_late: Int32s  # in `EventEntries.late`: the same representative and destination
    size: Int64s


class EventEntries(NamedTuple):
    """The index entry of each send event."""

    previous: Int32s  # the sender's previous send
    packets: Int32s  # list of its packets
    alike: Int32s  # of a representative: list of the events that it stands for
    rest_alike: Int32s  # the next event in that list
    told: Int32s  # of a representative: list of the frontiers that know it
    length: Int32s  # length of that list
    late: Int32s  # (n): of a representative: list of its late packets to each process
    size: Int64s


class PairBuffer(NamedTuple):
    """(Local state, packet) pairs whose receipts are still to be computed."""

    pairs: Int32s  # (2)
    size: Int64s  # may exceed the capacity, which tells the caller that the last pairs did not fit


def new_pair_buffer(capacity: int) -> PairBuffer:
    """Return an empty buffer for `capacity` pairs."""
    return PairBuffer(np.zeros((capacity, 2), np.int32), np.zeros(1, np.int64))


class HasBuffer(Protocol):
    """The search that owns the buffer (see `closure`). `iter_pair_batches` may replace it by a larger one."""

    buffer: PairBuffer


def iter_pair_batches(closure: HasBuffer, add_pairs: Callable[[int], int], begin: int, end: int) -> Iterator[Array]:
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

    n = processes
    frontiers = Frontiers(
        owner=ints(), newest=ints(n), total=ints(), locals=ints(), sent=ints(n), coexisting=ints(), length=ints(),
        hash=np.zeros(capacity, np.uint64), table=new_hash_index(capacity), size=size(1),
    )  # fmt: skip
    events = EventEntries(
        previous=ints(), packets=ints(), alike=ints(), rest_alike=ints(), told=ints(), length=ints(), late=ints(n),
        size=size(0),
    )  # fmt: skip
    return Index(
        frontiers,
        Cells(item=ints(), rest=ints(), size=size(1)),
        LocalEntries(frontier=ints(), origin=ints(), received=ints(), rest=ints(), size=size(0)),
        PacketEntries(rest_sent=ints(), rest_event=ints(), rest_late=ints(), size=size(0)),
        events,
    )
