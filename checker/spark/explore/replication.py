"""Keep each Spark worker's copy of the driver's tables current, so that workers compute successors without the model.

The tables grow with every level, so the driver sends only the changes: `UpdateBuilder` makes an `Update`, and a
worker's `Replica` applies all updates in order. For small levels the driver does the work itself, through
`DriverContext` and `DriverView`.

A table is a named tuple of parallel arrays, of which the first `size[0]` entries are in use.
"""

from typing import Any, NamedTuple

import numpy as np

from precede.checker.search.explicit.state_space import StateSpace
from precede.checker.search.explicit.storage.hashing import (
    MAX_LOAD,
    IntMap,
    find_slot,
    new_hash_index,
    pair_key,
    rehash,
    reserve_map,
)
from precede.checker.search.explicit.storage.settings import ScenarioMasks, StepRules, SystemConfig
from precede.checker.search.explicit.storage.tables import Array, SpaceTables, Storage
from precede.checker.support.native.arrays import Int32s, Integers, Words
from precede.checker.support.native.kernels import kernel
from .fingerprints import Fingerprints, LocalFingerprints
from .journal import JournalBatch

REPLICATED_FIELDS = {
    "pasts": ("owner", "own", "known"),
    "sends": ("sender", "number"),
    "held": ("event", "rest"),
    "locals": ("model", "past", "held", "sent", "sends", "internal", "fault", "flags"),
    "packets": ("event", "to", "bit", "channel"),
    "steps": ("next", "flags", "alternative", "first", "length"),
    "send_steps": ("items",),
    "local_packets": ("items",),
    "joints": ("locals", "first", "hash"),
    "joint_steps": ("next", "more", "flags"),
}
"""The arrays that the expansion kernels read, by struct of arrays. All other arrays stay empty in workers."""

MUTABLE_FIELDS = ("sends", "internal", "fault", "flags")
"""The arrays of `locals` whose entries change when their steps are computed."""


class Reached(NamedTuple):
    """Which local states and packets occur in a global state that the search has reached."""

    locals: Array
    packets: Array


class Update(NamedTuple):
    """The changes to the driver's tables since the previous update."""

    columns: dict[str, dict[str, Array]]  # the new entries of the `REPLICATED_FIELDS`
    pairs: Array  # (k, 2): the (local state, packet) pairs whose receipt was computed
    first_steps: Array  # the first step of each of these receipts
    changed: Array  # local states of earlier updates whose steps were computed since
    changes: dict[str, Array]  # their new `MUTABLE_FIELDS`
    local_fingerprints: Array  # the hashes of the new local states
    packet_fingerprints: Array  # the hashes of the new packets
    newly_reached: Reached  # as numbers


class Setting(NamedTuple):
    """A worker's fixed configuration."""

    processes: int
    words: int  # of a bit set of messages
    system: SystemConfig
    script: ScenarioMasks  # the scenario that restricts the runs
    rules: StepRules


class UpdateBuilder:
    """Builds the successive updates of one state space."""

    def __init__(self, space: StateSpace, fingerprints: LocalFingerprints) -> None:
        self.space = space
        self.fingerprints = fingerprints
        self._sizes = dict.fromkeys(REPLICATED_FIELDS, 0)  # how many entries of each table have been sent
        self._locals_sent = self._packets_sent = 0  # the same for their fingerprints

    def next_update(self, news: JournalBatch) -> Update:
        """Return the next update. `news` is what the driver has computed and reached since the previous one."""
        space, pairs = self.space, news.pairs
        with_new_steps = np.concatenate([news.senders, news.others])
        changed = np.unique(with_new_steps[with_new_steps < self._sizes["locals"]]).astype(np.int32)
        columns: dict[str, dict[str, Array]] = {}
        for name, fields in REPLICATED_FIELDS.items():
            arrays: Any = getattr(space, name)
            begin, end = self._sizes[name], int(arrays.size[0])
            columns[name] = {field: getattr(arrays, field)[begin:end].copy() for field in fields}
            self._sizes[name] = end
        first_steps = np.zeros(len(pairs), np.int32)
        look_up_steps(space.known_steps.keys, space.known_steps.values, pairs, first_steps)
        self.fingerprints.update()
        locals_, packets = self.fingerprints.locals, self.fingerprints.packets
        update = Update(
            columns=columns,
            pairs=pairs,
            first_steps=first_steps,
            changed=changed,
            changes={field: getattr(space.locals, field)[changed] for field in MUTABLE_FIELDS},
            local_fingerprints=locals_.lanes[self._locals_sent : locals_.size[0]].copy(),
            packet_fingerprints=packets.lanes[self._packets_sent : packets.size[0]].copy(),
            newly_reached=Reached(news.reached_locals, news.reached_packets),
        )
        self._locals_sent, self._packets_sent = int(locals_.size[0]), int(packets.size[0])
        return update


class Replica(Storage):
    """A worker's copy of the local objects, with the fingerprints of its local states and packets."""

    def __init__(self, setting: Setting) -> None:
        """Create an empty replica."""
        super().__init__(setting.processes, setting.words)
        self.processes, self.system, self.script = setting.processes, setting.system, setting.script
        self.rules = setting.rules
        self.local_fingerprints = Fingerprints(np.zeros((0, 2), np.uint64), np.zeros(1, np.int64))
        self.packet_fingerprints = Fingerprints(np.zeros((0, 2), np.uint64), np.zeros(1, np.int64))
        # What the driver knows to be reached, as marks. The tables' own `reached` marks are those of the current task.
        self.known_reached = Reached(np.zeros(0, np.uint8), np.zeros(0, np.uint8))
        self.applied = 0  # the number of updates so far
        for name in REPLICATED_FIELDS:
            arrays: Any = getattr(self, name)
            arrays.size[0] = 0

    def apply(self, update: Update) -> None:
        """Apply the next update."""
        self._append_entries(update)
        self._mark_reached(update.newly_reached)
        self._enter_steps(update)
        self.local_fingerprints = _extend(self.local_fingerprints, update.local_fingerprints)
        self.packet_fingerprints = _extend(self.packet_fingerprints, update.packet_fingerprints)
        self.applied += 1

    def _append_entries(self, update: Update) -> None:
        for name, columns in update.columns.items():
            arrays: Any = getattr(self, name)
            begin = int(arrays.size[0])
            grown = {field: write_or_reallocate(getattr(arrays, field), begin, new) for field, new in columns.items()}
            setattr(self, name, arrays._replace(**grown))
            arrays.size[0] = begin + len(next(iter(columns.values())))

    def _mark_reached(self, numbers: Reached) -> None:
        for marks in (self.locals.reached, self.known_reached.locals):
            _grow_in_place(marks, int(self.locals.size[0]))
        for marks in (self.packets.reached, self.known_reached.packets):
            _grow_in_place(marks, int(self.packets.size[0]))
        self.known_reached.locals[numbers.locals] = 1
        self.known_reached.packets[numbers.packets] = 1

    def _enter_steps(self, update: Update) -> None:
        """Enter the new steps: of old local states, of receipts, and of all processes together."""
        for field, column in update.changes.items():
            getattr(self.locals, field)[update.changed] = column
        self.known_steps: IntMap = reserve_map(self.known_steps, len(update.pairs))
        insert_steps(self.known_steps.keys, self.known_steps.values, update.pairs, update.first_steps)
        self.known_steps.size[0] += len(update.pairs)
        if len(update.columns["joints"]["first"]):  # new joint steps: rebuild their hash index
            size = int(self.joints.size[0])
            table = new_hash_index(int(size / MAX_LOAD) + 1)
            rehash(table, self.joints.hash, size)
            self.joints = self.joints._replace(table=table)


class DriverContext:
    """Stands in for `worker.WorkerContext` when the driver processes a level itself. `capacity` has buffer sizes."""

    def __init__(self, space: StateSpace, fingerprints: LocalFingerprints, capacity: Any) -> None:
        self._space, self._fingerprints = space, fingerprints
        self.capacity = capacity

    def open(self) -> DriverView:
        """Return a view of the driver's local objects."""
        return DriverView(self._space, self._fingerprints)


class DriverView:
    """The driver's local objects, with the interface of `Replica` and separate `reached` marks."""

    def __init__(self, space: StateSpace, fingerprints: LocalFingerprints) -> None:
        self.space = space
        self.processes, self.system, self.script = space.processes, space.system, space.script
        self.pasts = space.pasts
        self.known_reached = Reached(space.locals.reached, space.packets.reached)
        self.locals = space.locals._replace(reached=np.zeros_like(space.locals.reached))
        self.packets = space.packets._replace(reached=np.zeros_like(space.packets.reached))
        self.local_fingerprints, self.packet_fingerprints = fingerprints.locals, fingerprints.packets

    @property
    def kernel_tables(self) -> SpaceTables:
        """The tables for the expansion kernels, like `Replica.kernel_tables`."""
        return self.space.kernel_tables._replace(locals=self.locals, packets=self.packets)


def _extend(table: Fingerprints, more: Array) -> Fingerprints:
    return Fingerprints(write_or_reallocate(table.lanes, int(table.size[0]), more), table.size + len(more))


def write_or_reallocate(array: Array, begin: int, column: Array) -> Array:
    """Write `column` at index `begin` and return the array. If too short, move it to a new one (with huge pages)."""
    end = begin + len(column)
    if len(array) < end:
        old, array = array, np.zeros((2 * end, *array.shape[1:]), array.dtype)
        array[:begin] = old[:begin]
    array[begin:end] = column
    return array


def _grow_in_place(array: Array, length: int) -> None:
    if len(array) < length:
        array.resize(max(length, len(array) * 3 // 2), refcheck=False)


@kernel
def look_up_steps(keys: Words, values: Int32s, pairs: Integers, found: Int32s) -> None:
    """Write the first step of each (local state, packet) pair into `found`. Every pair must be in the map."""
    for index in range(len(pairs)):
        found[index] = values[find_slot(keys, pair_key(pairs[index, 0], pairs[index, 1]))]


@kernel
def insert_steps(keys: Words, values: Int32s, pairs: Integers, first_steps: Int32s) -> None:
    """Insert the first step of each (local state, packet) pair into a hash map that has enough capacity."""
    for index in range(len(pairs)):
        key = pair_key(pairs[index, 0], pairs[index, 1])
        slot = find_slot(keys, key)
        keys[slot] = key
        values[slot] = first_steps[index]
