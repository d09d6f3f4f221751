"""The tables that hold the objects of a search as numbers, and the functions that create and grow them.

The search runs in compiled functions (*kernels*). For them each object is *interned*: stored once, and then named by
its index. A global state is a vector of local states and packets. A *local state* is the state of the user's model at
one process with its *causal past*, the sends that the process can know of. A *local step* is one process's reaction to
an event, of which the model may offer several *alternatives*. A *copy* is the model's packet for one destination, and a
*signal* a control message. Under *semantic* order a message need only follow those that the model says it depends on.

A table is a struct of arrays: a named tuple of parallel arrays with one entry for each object. Kernels read and fill
the arrays; only Python enlarges them. `size[0]` is the number of entries in use. A table that is searched by content
also has `hash` (64 bits for each entry) and a hash index `table` (open addressing: entry number + 1, or 0 if free).
Comments give the shape of one entry: n is the number of processes, and w the number of 64-bit words in a mask with one
bit for each possible message.
"""

# mypy: disable-error-code="no-any-return"

from __future__ import annotations

from collections.abc import Callable
from typing import Any, NamedTuple

import numpy as np
from numpy.typing import NDArray

from precede.checker.support.native.arrays import Bytes, Int32s, Int64s, Integer, Word, Words
from precede.checker.support.native.kernels import kernel, prefetch
from .settings import ScenarioMasks, StepRules, SystemConfig

NEGATIVE_INDICES = False

Array = NDArray[Any]
MAX_LOAD = 0.6
"""The fullest that a hash index gets. With linear probing, a search for a new key then tries about four slots."""

REHASH_LOOKAHEAD = 16
"""How many entries ahead `rehash` starts to load a slot, so that it does not wait for memory."""

NON_COLUMN_FIELDS = ("table", "kinds", "level", "size")
"""The fields of a table that do not have one element for each entry."""

SPARE_FACTOR, MAX_SPARE_LENGTH = 8, 11_000_000
"""A table of medium size moves to arrays that are this much too long. Unused pages cost nothing, and save copies."""

REALLOCATE_ABOVE = 1 << 17
"""Larger tables grow by moving to new arrays. Those get huge pages, and take no memory until they are written."""

PAGE_BYTES = 4096
MAX_TOUCHED = 50_000
"""The most entries of a table whose memory is prepared before they are needed."""

CRASHED_ID = 0
"""The number of the model state that stands for a crashed process."""

UNKNOWN = -1
REQUESTED = -2
NONE = -3
"""Values of `LocalStates.sends`, `internal` and `fault` that are not step numbers.

The steps are not computed yet, are being computed, or do not exist.
"""


class Pasts(NamedTuple):
    """Causal pasts, each stored as the newest known send of every process and the deliveries at its owner.

    That is enough: older sends, and deliveries at other processes, lie in the pasts of those sends.
    """

    owner: Int32s  # process index 0..n-1
    newest: Int32s  # (n): newest send event of each process, 0 for none
    own: Words  # (w): messages delivered at the owner
    known: Words  # (n, w): messages of this past addressed to each destination
    cover: Words  # (n, w): known messages that causally precede another known message to the same destination
    timeline: Int32s  # the owner's own events in their order, where the order is semantic; else 0
    hash: Words
    table: Int32s
    size: Int64s


class Timelines(NamedTuple):
    """For semantic order: the events of one process as a linked list, newest first. Entry 0 is the empty list."""

    earlier: Int32s  # the list without its newest event, which the other fields describe
    event: Int32s  # the send event sent or delivered, 0 for an internal event
    delivery: Int32s  # 1 if the event is a delivery, else 0
    depends: Int32s  # number of the event it depends on
    length: Int32s  # number of events in the list
    behind: Words  # (w): the messages whose send it depends on, its own included
    hash: Words
    table: Int32s
    size: Int64s


class Sends(NamedTuple):
    """Send events: the sender's past, the destinations and the semantic dependency. Event 0 means none."""

    past: Int32s  # the sender's past just before the send
    dests: Int32s  # number of the destination set
    depends: Int32s  # the event of the sender on which it depends; -1 where the order is causal
    earlier: Int32s  # messages that the sender sent before its last restart: models count from there
    sender: Int32s
    number: Int32s  # its position among the sends of its sender, from 1
    before: Words  # (w): the messages that must precede it, whatever their destinations; all bits for causal order
    known_as: Int32s  # its representative in causal pasts: itself, unless pasts are abstracted
    kind_hash: Words  # hash of the details that pasts keep about it
    level: Int32s  # (1): how much detail pasts keep: FULL or LIGHT of `abstraction_levels`
    hash: Words
    table: Int32s
    kinds: Int32s  # like `table`, for representatives only
    size: Int64s


class HeldLists(NamedTuple):
    """Messages received and not delivered, as lists with the youngest event first. Entry 0 is the empty list."""

    event: Int32s  # the first item
    rest: Int32s  # the list without it
    hash: Words
    table: Int32s
    size: Int64s


class LocalStates(NamedTuple):
    """Local states: a model state with a past, the messages held, and how many were sent before the last restart."""

    model: Int32s  # number of the model's own state
    past: Int32s
    held: Int32s  # messages received and not delivered, in `HeldLists`
    earlier: Int32s  # how many messages it had sent at its last restart
    sent: Int32s  # how many messages this process has sent
    sends: Int32s  # first of its send steps, one for each destination set; negative while not computed
    internal: Int32s  # its first internal step, NONE, or UNKNOWN
    fault: Int32s  # the step in which it crashes or restarts; NONE, or UNKNOWN
    flags: Int32s  # properties that this local state violates
    reached: Bytes  # whether the search entered it, rather than only computed a step to it
    hash: Words
    table: Int32s
    size: Int64s


class Packets(NamedTuple):
    """Packets: a send event (0 for a signal) and the number of the model's own packet (`copy`). Packet 0 means none."""

    event: Int32s
    copy: Int32s
    to: Int32s  # the receiver
    slot: Int32s  # its message's bit in a mask; -1 for a signal
    channel: Int32s  # sender * n + receiver
    flags: Int32s  # properties that this packet violates
    reached: Bytes  # whether the search put it in transit
    hash: Words
    table: Int32s
    size: Int64s


class LocalSteps(NamedTuple):
    """Local steps: the resulting local state, and the transmitted packets as a slice of the pool `local_packets`."""

    next: Int32s  # the local state after the step
    flags: Int32s  # properties that this step, its new local state or its new packets violate
    alternative: Int32s  # the next alternative of the same action, -1 at the last
    first: Int32s  # where its packets begin in `local_packets`
    length: Int32s  # how many they are
    size: Int64s


class Pool(NamedTuple):
    """A growing list of integers. Other tables refer to slices of it."""

    items: Int32s
    size: Int64s


class IntMap(NamedTuple):
    """An exact map from 64-bit keys (never 0) to 32-bit values."""

    keys: Words  # open addressing; 0 marks a free slot
    values: Int32s  # in the slot of its key
    size: Int64s


class JointStates(NamedTuple):
    """Combinations of the local states of all processes, each with its first joint step or NONE."""

    locals: Int32s  # (n)
    first: Int32s
    hash: Words
    table: Int32s
    size: Int64s


class JointSteps(NamedTuple):
    """Steps of all processes together: their new local states, and whether another alternative follows."""

    next: Int32s  # (n)
    more: Int32s
    flags: Int32s  # properties that the new local states violate
    size: Int64s


class CallResults(NamedTuple):
    """The steps that model calls returned, one row for each alternative: a row is read as a whole, at random.

    Its columns: the new model state; whether another alternative follows; the number of the event that it depends on
    (-1 where the order is causal); and its slices of the pools of transmitted copies and of delivered messages.
    """

    rows: Int32s  # (RESULT_COLUMNS)
    size: Int64s


RESULT_COLUMNS = 7
STATE, MORE, DEPENDS, FIRST_COPY, COPY_COUNT, FIRST_DELIVERY, DELIVERY_COUNT = range(RESULT_COLUMNS)


class Messages(NamedTuple):
    """Messages as models identify them: sender index, number, and the number of the destination set (-1 if it is not
    among the sets that a process may choose)."""

    sender: Int32s
    number: Int32s
    dests: Int32s
    tag: Int32s  # its sender's sends before the last restart; negative if the message does not tell
    size: Int64s


class FactMasks(NamedTuple):
    """The assertions "d must still get M" of each model state or copy, as one mask of messages for each destination d.

    `strange` is set if an assertion mentions a message or a process outside the bounds.
    """

    asserted: Words  # (n, w)
    strange: Bytes
    size: Int64s


class StateStore(NamedTuple):
    """Visited state vectors (see `state_vectors`), each with the parent and the action that first reached it."""

    row: Int32s
    parent: Int32s
    action: Int32s
    table: Words  # high half of the state's hash, and its number + 1
    size: Int64s


class SpaceTables(NamedTuple):
    """The tables and settings of a state space, as one argument for kernels. It is outdated once a table has grown."""

    pasts: Pasts
    timelines: Timelines
    sends: Sends
    held: HeldLists
    locals: LocalStates
    packets: Packets
    steps: LocalSteps
    known_steps: IntMap  # for each computed (local state, packet) pair: its first step, WAITS or WAITS_NEEDLESSLY
    send_steps: Pool  # the first step of each send; `LocalStates.sends` points here
    local_packets: Pool  # the packets that steps transmit; `LocalSteps.first` points here
    joints: JointStates
    joint_steps: JointSteps
    system: SystemConfig
    script: ScenarioMasks
    rules: StepRules


def new_hash_index(capacity: int, dtype: Any = np.int32) -> Array:
    """Return an empty open-addressing hash index for `capacity` entries."""
    length = 64
    while length * MAX_LOAD < capacity:
        length *= 2
    return np.full(length, 0, dtype)  # memory that is read before it is written may lose its huge pages


def reserve(struct: Any, extra: int) -> None:
    """Reserve capacity for `extra` more entries. Resizes the arrays in place to save memory."""
    needed = int(struct.size[0]) + extra
    for name, array in zip(struct._fields, struct, strict=True):
        if name in NON_COLUMN_FIELDS or len(array) >= needed:
            continue
        length = max(needed, len(array) + len(array) // 2)
        array.resize((length, *array.shape[1:]), refcheck=False)


def append(struct: Any, *columns: Array) -> None:
    """Append entries, given as one column for each array, to a table without a hash index."""
    size, extra = int(struct.size[0]), len(columns[0])
    reserve(struct, extra)
    for array, column in zip(struct[:-1], columns, strict=True):
        array[size : size + extra] = column
    struct.size[0] += extra


def reserve_hashed(struct: Any, extra: int) -> Any:
    """Like `reserve`, for a table with a hash index. Return the table that replaces it."""
    needed = int(struct.size[0]) + extra
    if needed <= len(struct.table) * MAX_LOAD:
        reserve(struct, extra)
        return struct
    table = new_hash_index(needed)
    if needed > REALLOCATE_ABOVE and len(struct.hash) < (capacity := int(len(table) * MAX_LOAD) + 1):
        struct = _reallocate(struct, capacity)
    reserve(struct, extra)
    rehash(table, struct.hash, int(struct.size[0]))
    if not isinstance(struct, Sends) or struct.level[0] == 0:  # FULL pasts need no representatives
        return struct._replace(table=table)
    kinds = new_hash_index(needed)
    rehash_representatives(kinds, struct.kind_hash, struct.known_as, int(struct.size[0]))
    return struct._replace(table=table, kinds=kinds)


def reserve_large(struct: Any, extra: int) -> Any:
    """Like `reserve`, but faster for a table that may grow large. Return the table that replaces it."""
    needed = int(struct.size[0]) + extra
    if needed > max(REALLOCATE_ABOVE, len(struct[0])):
        return _reallocate(struct, needed + needed // 2)
    reserve(struct, extra)
    return struct


def _reallocate(struct: Any, capacity: int) -> Any:
    """Move the table to new arrays of at least `capacity` entries, freeing each old array as soon as it is copied."""
    length = max(capacity, min(SPARE_FACTOR * capacity, MAX_SPARE_LENGTH))
    size, columns = int(struct.size[0]), {}
    for name, array in zip(struct._fields, struct, strict=True):
        if name not in NON_COLUMN_FIELDS:
            columns[name] = np.zeros((length, *array.shape[1:]), array.dtype)
            columns[name][:size] = array[:size]
            array.resize((0, *array.shape[1:]), refcheck=False)
    return struct._replace(**columns)


@kernel
def touch_pages(data: Bytes) -> None:
    """Make the system provide the memory of an unused array of bytes, by writing to each page."""
    for place in range(0, len(data), PAGE_BYTES):
        data[place] = 0


def reserve_map(struct: IntMap, extra: int) -> IntMap:
    """Return the map with capacity for `extra` more keys."""
    needed = int(struct.size[0]) + extra
    if needed <= len(struct.keys) * MAX_LOAD:
        return struct
    keys = new_hash_index(needed, np.uint64)
    values = np.zeros(len(keys), np.int32)
    rehash_map(keys, values, struct.keys, struct.values)
    return IntMap(keys, values, struct.size)


@kernel
def mix(hash: Word, value: Integer) -> Word:
    """Apply one round of a multiplicative 64-bit hash."""
    h = (hash ^ np.uint64(value)) * np.uint64(0x9E3779B97F4A7C15)
    h ^= h >> np.uint64(29)
    h *= np.uint64(0xBF58476D1CE4E5B9)
    return h ^ (h >> np.uint64(32))


@kernel
def fold(hash: Word, value: Integer) -> Word:
    """Add a 32-bit value to a hash, more cheaply than `mix`. The last round of a hash must be a `mix`."""
    return (hash + np.uint64(value)) * np.uint64(0x9E3779B97F4A7C15)


@kernel
def rehash(table: Int32s, hashes: Words, size: int) -> None:
    """Insert all entries into an empty hash index."""
    mask = np.uint64(len(table) - 1)
    for entry in range(size):
        prefetch(table, hashes[min(entry + REHASH_LOOKAHEAD, size - 1)] & mask)
        slot = hashes[entry] & mask
        while table[slot] != 0:
            slot = (slot + np.uint64(1)) & mask
        table[slot] = entry + 1


@kernel
def find_slot(keys: Words, key: Word) -> Word:
    """Return the slot that holds `key`, or the free slot where it belongs."""
    mask = np.uint64(len(keys) - 1)
    slot = mix(np.uint64(0), key) & mask
    while keys[slot] != np.uint64(0) and keys[slot] != key:
        slot = (slot + np.uint64(1)) & mask
    return slot


@kernel
def rehash_representatives(table: Int32s, hashes: Words, known_as: Int32s, size: int) -> None:
    """Insert the send events that are their own representatives into an empty hash index."""
    mask = np.uint64(len(table) - 1)
    for entry in range(1, size):
        if known_as[entry] == entry:
            slot = hashes[entry] & mask
            while table[slot] != 0:
                slot = (slot + np.uint64(1)) & mask
            table[slot] = entry + 1


@kernel
def rehash_map(keys: Words, values: Int32s, old_keys: Words, old_values: Int32s) -> None:
    """Insert all keys of an old map into an empty one."""
    for old in range(len(old_keys)):
        if old_keys[old] != np.uint64(0):
            slot = find_slot(keys, old_keys[old])
            keys[slot] = old_keys[old]
            values[slot] = old_values[old]


@kernel
def pair_key(first: int, second: int) -> Word:
    """Pack two 31-bit numbers into one key, which is never 0."""
    return (np.uint64(first + 1) << np.uint64(32)) | np.uint64(second)


class Storage:
    """All tables of one exploration. They start small and grow on demand. A subclass provides the settings."""

    system: SystemConfig
    script: ScenarioMasks
    rules: StepRules

    def __init__(self, processes: int, words: int) -> None:
        """Create the tables, empty except for the entries that stand for "none"."""
        n, w, capacity = processes, words, 256

        def ints(*shape: int) -> Array:
            return np.zeros((capacity, *shape), np.int32)

        def hashes() -> Array:
            return np.zeros(capacity, np.uint64)

        def masks(*shape: int) -> Array:
            return np.zeros((capacity, *shape, w), np.uint64)

        def bytes_() -> Array:
            return np.zeros(capacity, np.uint8)

        def size(start: int = 0) -> Array:
            return np.array([start], np.int64)

        def table() -> Array:
            return new_hash_index(capacity)

        def new_map() -> IntMap:
            keys = new_hash_index(capacity, np.uint64)
            return IntMap(keys, np.zeros(len(keys), np.int32), size())

        self.pasts = Pasts(ints(), ints(n), masks(), masks(n), masks(n), ints(), hashes(), table(), size())
        self.timelines = Timelines(ints(), ints(), ints(), ints(), ints(), masks(), hashes(), table(), size(1))
        self.sends = Sends(
            ints(), ints(), ints(), ints(), ints(), ints(), masks(), ints(), hashes(), np.zeros(1, np.int32), hashes(),
            table(), table(), size(1),
        )  # fmt: skip
        self.sends.past[0] = -1
        self.held = HeldLists(ints(), ints(), hashes(), table(), size(1))
        self.locals = LocalStates(
            ints(), ints(), ints(), ints(), ints(), ints(), ints(), ints(), ints(), bytes_(), hashes(), table(), size()
        )
        self.packets = Packets(ints(), ints(), ints(), ints(), ints(), ints(), bytes_(), hashes(), table(), size(1))
        self.packets.copy[0] = -1
        self.packets.channel[0] = -1
        self.steps = LocalSteps(ints(), ints(), ints(), ints(), ints(), size())
        self.send_steps = Pool(ints(), size())
        self.local_packets = Pool(ints(), size())
        self.joints = JointStates(ints(n), ints(), hashes(), table(), size())
        self.joint_steps = JointSteps(ints(n), ints(), ints(), size())
        self.known_steps, self.receive_cache, self.send_cache = new_map(), new_map(), new_map()
        """The first is described in `SpaceTables`. The caches map the arguments of a model call to its row in
        `CallResults`."""
        # For `touch_next_pages`: tables, each with the entries that it will fill next.
        self._next_entries: list[tuple[Any, slice]] = []

    @property
    def kernel_tables(self) -> SpaceTables:
        """The tables as they are now, for one call of a kernel."""
        return SpaceTables._make(getattr(self, name) for name in SpaceTables._fields)

    def reserve_steps(self, steps: int, delivered: int, transmitted: int, held: int) -> None:
        """Reserve capacity for `steps` local steps. The other arguments are upper bounds for a single step."""
        pasts = steps * (delivered + 1) + 1
        self.pasts = reserve_hashed(self.pasts, pasts)
        self.timelines = reserve_hashed(self.timelines, pasts)
        self.held = reserve_hashed(self.held, steps * held + 1)
        self.sends = reserve_hashed(self.sends, steps + 1)
        self.locals = reserve_hashed(self.locals, steps + 1)
        self.packets = reserve_hashed(self.packets, steps * transmitted + 1)
        reserve(self.steps, steps)
        reserve(self.local_packets, steps * transmitted)
        # A batch seldom adds more than three entries for each step, and preparing too many would waste memory.
        self._next_entries = [
            (table, slice(int(table.size[0]) + extra, int(table.size[0]) + extra + min(3 * steps, MAX_TOUCHED)))
            for table, extra in ((self.pasts, pasts), (self.locals, steps + 1))
        ]

    def touch_next_pages(self, must_stop: Callable[[], bool]) -> None:
        """Prepare the memory that follows the entries of the last `reserve_steps`. Another thread may fill those."""
        for table, entries in self._next_entries:
            for name, array in zip(table._fields, table, strict=True):
                if name not in NON_COLUMN_FIELDS and not must_stop():
                    touch_pages(array[entries].reshape(-1).view(np.uint8))
