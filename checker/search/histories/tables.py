"""The tables of the index by frontier, which `index` fills and `pairing` reads; laid out as in `explicit.storage`.

A local state that knows as many sends as the bound allows can receive only messages that it knows of, so its frontier
is not indexed.

Lists are linked: each item points to the next (`rest`), and 0 ends a list.
"""

# mypy: disable-error-code="no-any-return"

from collections.abc import Callable, Iterator
from typing import NamedTuple, Protocol

import numpy as np

from precede.checker.support.native.arrays import Int32s, Int64s, Words
from precede.checker.support.native.kernels import inlined
from ..explicit.storage.allocation import new_table
from ..explicit.storage.tables import Array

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


END = -1
"""Follows the last member of a frontier: a local state, or a node. 0 is a member too, so lists store numbers + 1."""


@inlined
def add_member(frontiers: Frontiers, rest: Int32s, frontier: int, member: int) -> None:
    """Prepend a member to the list of a frontier, whose links are in `rest`."""
    rest[member] = frontiers.locals[frontier]
    frontiers.locals[frontier] = member + 1


@inlined
def first_member(frontiers: Frontiers, frontier: int) -> int:
    """Return the newest member of a frontier, or END."""
    return frontiers.locals[frontier] - 1


@inlined
def next_member(rest: Int32s, member: int) -> int:
    """Return the member before this one in the same frontier, or END."""
    return rest[member] - 1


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


def new_frontiers(processes: int) -> Frontiers:
    """Return a table without frontiers."""
    return new_table(Frontiers, has_null=True, newest=(processes,), sent=(processes,))


def new_index(processes: int) -> Index:
    """Return an empty index."""
    return Index(
        frontiers=new_frontiers(processes),
        cells=new_table(Cells, has_null=True),
        locals=new_table(LocalEntries),
        packets=new_table(PacketEntries),
        events=new_table(EventEntries, late=(processes,)),
    )
