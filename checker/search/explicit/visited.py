"""The exact set of visited states, which stores each state vector (`row`) once.

A slot of the open-addressing hash index holds the high half of the state's hash and its number + 1. If the halves are
equal, the vectors are compared in full, so two different states are never confused. The high half also gives the first
slot to try, so the index grows without reading a state.

Several threads insert a block of successors without locks. In `claim_slots` each owns a range of the index, its
*shard*, and marks the first occurrence of each new state. `store_claimed` then numbers the marked successors in their
order, as a single thread would.
"""

# mypy: disable-error-code="no-untyped-def, assignment"

from __future__ import annotations

from typing import Any

import numpy as np

from precede.checker.support.native.kernels import flat, kernel, prefetch
from .state_vectors import hash_state
from .successors import expand_state
from .tables import MAX_LOAD, Array, StateStore, mix

NEGATIVE_INDICES = False

PREFETCH_DISTANCE = 12
"""How many successors ahead a kernel starts to load what it will need."""
DEFERRED = -1
"""In `claims`: the search for this successor has left its shard. Other entries are 0, or a claimed slot + 1."""
QUADRUPLE_BELOW = 1 << 28
"""Stores with fewer bytes than this grow fourfold, and others twofold. The spare part takes no memory."""


def count_slots(capacity: int) -> int:
    """Return the length of a hash index for `capacity` states."""
    return 64 + int(capacity / MAX_LOAD)


def new_index(capacity: int) -> Array:
    """Return an empty hash index for `capacity` states."""
    return np.zeros(count_slots(capacity), np.uint64)


class StoreRecycler:
    """Builds the stores of successive levels from the arrays of earlier ones.

    Having the system clear a new page takes longer than filling it with states.
    """

    def __init__(self) -> None:
        self._unused: dict[str, Array] = {}

    def release(self, **columns: Array) -> None:
        """Take back these arrays of a store, by field name. They will be overwritten."""
        for name, array in columns.items():
            self._unused[name] = (array if array.base is None else array.base).reshape(-1)

    def new_store(self, expected: int, spare: int, width: int) -> StateStore:
        """Return an empty store for `expected` state vectors of this width, with `spare` more entries."""
        capacity, slots = expected + spare, count_slots(expected)
        rows = self._take("row", capacity * width, np.int32)
        parents, actions = self._take("parent", capacity, np.int32), self._take("action", capacity, np.int32)
        capacity = min(len(rows) // width, len(parents), len(actions))
        table = self._take("table", slots, np.uint64)[:slots]
        table[:] = 0
        rows = rows[: capacity * width].reshape(capacity, width)
        return StateStore(rows, parents[:capacity], actions[:capacity], table, np.zeros(1, np.int64))

    def _take(self, name: str, length: int, dtype: Any) -> Array:
        if len(array := self._unused.pop(name, np.zeros(0, dtype))) >= length:
            return array
        return np.empty(length * (4 if length * array.itemsize < QUADRUPLE_BELOW // 4 else 1), dtype)


def reserve_index(rows: StateStore, successors: int) -> StateStore:
    """Return the store with an index that can take this many successors, of which most are usually not new."""
    size, slots = int(rows.size[0]), len(rows.table)
    if size + successors < slots and size + successors // 4 <= slots * MAX_LOAD:
        return rows
    table = new_index(2 * size + successors)
    copy_index(table, rows.table)
    return rows._replace(table=table)


def reserve_rows(rows: StateStore, extra: int) -> StateStore:
    """Return the store with capacity for `extra` more state vectors."""
    size = int(rows.size[0])
    if size + extra <= len(rows.row):
        return rows
    capacity = size * (4 if rows.row.nbytes < QUADRUPLE_BELOW else 2) + extra
    return StateStore._make((*(_move(array, size, (capacity, *array.shape[1:])) for array in rows[:3]), *rows[3:]))


def widen_rows(rows: StateStore, length: int) -> StateStore:
    """Return the store with its state vectors padded to `length`."""
    return rows._replace(row=_move(rows.row, int(rows.size[0]), (len(rows.row), length)))


def _move(array: Array, size: int, shape: tuple[int, ...]) -> Array:
    """Return a new array of this shape that begins with the first `size` entries of `array`."""
    moved = np.zeros(shape, array.dtype)
    moved[(slice(size), *map(slice, array.shape[1:]))] = array[:size]
    return moved


@kernel
def first_slot(table, hash):
    """Return the first slot to try for a hash, or for an entry of an index. The top bit plays no part."""
    return np.int64((((hash >> np.uint64(32)) & np.uint64(0x7FFFFFFF)) * np.uint64(len(table))) >> np.uint64(31))


@kernel
def number_at(entry, hash):
    """Return the number of the state in an entry of the index if the high half of its hash matches; else -1."""
    return np.int64(entry & np.uint64(0xFFFFFFFF)) * np.int64((entry ^ hash) >> np.uint64(32) == np.uint64(0)) - 1


@kernel
def make_entry(hash, number):
    """Return the entry of the index for the state with this hash and number."""
    return (hash & np.uint64(0xFFFFFFFF00000000)) | np.uint64(number + 1)


@kernel
def are_equal(one, other):
    """Return whether two state vectors are equal."""
    for index in range(len(one)):  # noqa: SIM110 - kernels have no generators
        if one[index] != other[index]:
            return False
    return True


@kernel
def find_state_slot(rows, row, hash):
    """Return the slot of the index that holds a state vector, or the free slot where it belongs."""
    slot = first_slot(rows.table, hash)
    while rows.table[slot] != np.uint64(0):
        number = number_at(rows.table[slot], hash)
        if number >= 0 and are_equal(rows.row[number], row):
            break
        slot = slot + 1 if slot + 1 < len(rows.table) else 0
    return slot


@kernel
def insert_state(rows, row, hash, parent, action):
    """Add a state vector unless it is stored already; return whether it is new. `rows` must have capacity."""
    slot = find_state_slot(rows, row, hash)
    if rows.table[slot] != np.uint64(0):
        return False
    new = rows.size[0]
    rows.table[slot] = make_entry(hash, new)
    rows.row[new] = row
    rows.parent[new] = parent
    rows.action[new] = action
    rows.size[0] = new + 1
    return True


@kernel
def find_state(rows, row, hash):
    """Return the number of a state vector in the store; -1 if it is absent."""
    return number_at(rows.table[find_state_slot(rows, row, hash)], hash)


@kernel
def add_entry(table, entry):
    """Put an entry into the first free slot for its hash."""
    slot = first_slot(table, entry)
    while table[slot] != np.uint64(0):
        slot = slot + 1 if slot + 1 < len(table) else 0
    table[slot] = entry


@kernel
def copy_index(table, old):
    """Insert all entries of the index `old` into an empty one."""
    for slot in range(len(old)):
        if old[slot] != np.uint64(0):
            add_entry(table, old[slot])


@kernel
def rehash_states(table, rows, head):
    """Insert all stored states into an empty hash index."""
    for number in range(rows.size[0]):
        add_entry(table, make_entry(mix(np.uint64(0), hash_state(rows.row[number], head)), number))


@kernel
def half_of(row, head):
    """Return the half of a level that stores this state: the top bit of its hash."""
    return mix(np.uint64(0), hash_state(row, head)) >> np.uint64(63)


@kernel
def claim_slots(rows, half, shard, shards, successors, starts, sizes, claims, counts, own):
    """Claim a slot for each new state among the successors whose hash has the top bit `half` and falls into `shard`.

    Part i has `sizes[i]` successors from `starts[i]` on; `counts[shard, i]` becomes its number of claims. Until
    `store_claimed`, successor k stands in the index as state `rows.size[0]` + k. Returns how many successors were
    `DEFERRED`. The extra shard `shards` takes those, when all others are done. `own` is scratch space.
    """
    table, size, hashes, width = rows.table, rows.size[0], successors.hash, rows.row.shape[1]
    stored, fresh = flat(rows.row), flat(successors.row)
    is_whole = shards == 1 or shard == shards
    low = 0 if is_whole else len(table) * shard // shards
    high = len(table) if is_whole else len(table) * (shard + 1) // shards
    deferred = 0
    for part in range(len(sizes)):
        count = 0
        for index in range(starts[part], starts[part] + sizes[part]):  # without branches that cannot be predicted
            own[count] = index
            if shard == shards:
                count += np.int64(claims[index] == DEFERRED)
            else:
                is_inside = np.uint64(first_slot(table, hashes[index]) - low) < np.uint64(high - low)
                count += np.int64(is_inside) & np.int64(hashes[index] >> np.uint64(63) == np.uint64(half))
        claimed = 0
        for place in range(count):
            prefetch(table, first_slot(table, hashes[own[min(place + 2 * PREFETCH_DISTANCE, count - 1)]]))
            soon = np.int64(own[min(place + PREFETCH_DISTANCE, count - 1)])
            twin = max(number_at(table[first_slot(table, hashes[soon])], hashes[soon]), 0)
            prefetch(stored, min(twin, size) * width)
            prefetch(stored, min(twin, size) * width + width - 1)
            prefetch(fresh, soon * width)
            prefetch(fresh, soon * width + width - 1)
            index = np.int64(own[place])
            hash = hashes[index]
            slot = first_slot(table, hash)
            while slot < high and table[slot] != np.uint64(0):
                number = number_at(table[slot], hash)
                if number >= 0 and are_equal(
                    rows.row[number] if number < size else successors.row[number - size], successors.row[index]
                ):
                    break
                slot = 0 if is_whole and slot + 1 == high else slot + 1
            if slot == high:
                claims[index] = DEFERRED
                deferred += 1
            elif table[slot] == np.uint64(0):
                table[slot] = make_entry(hash, size + index)
                claims[index] = slot + 1
                claimed += 1
            elif shard == shards:
                claims[index] = 0
        counts[shard, part] = claimed
    return deferred


@kernel
def store_claimed(rows, new, successors, starts, sizes, claims, own):
    """Store the successors of these parts that have claimed a slot, as the states from number `new` on.

    Clears their `claims`, and leaves `rows.size` as it is.
    """
    for part in range(len(sizes)):
        count = 0
        for index in range(starts[part], starts[part] + sizes[part]):
            own[count] = index
            count += np.int64(claims[index] != 0)
        for place in range(count):
            prefetch(rows.table, claims[own[min(place + PREFETCH_DISTANCE, count - 1)]] - 1)
            index = np.int64(own[place])
            rows.table[claims[index] - 1] = make_entry(successors.hash[index], new)
            claims[index] = 0
            rows.row[new] = successors.row[index]
            rows.parent[new] = successors.parent[index]
            rows.action[new] = successors.action[index]
            new += 1


@kernel
def expand_depth_first(
    stack, stack_size, depths, pasts, sends, held, locals, packets, steps, known_steps, send_steps, local_packets,
    joints, joint_steps, system, script, missing, found, scratch, successors, rows, budget, done,
):  # fmt: skip
    """Expand the state on top of the stack, up to `budget` times. If a local step is missing, stop and leave the state
    on the stack. `done` counts expanded states and transitions, and holds the largest depth. All arrays must have
    enough capacity."""
    while stack_size[0] > 0 and done[0] < budget:
        number = stack[stack_size[0] - 1]
        successors.size[0] = 0
        if not expand_state(
            rows.row[number], number, pasts, sends, held, locals, packets, steps, known_steps, send_steps,
            local_packets, joints, joint_steps, system, script, missing, found, scratch, successors,
        ):  # fmt: skip
            missing.row_count[0] = 1
            return
        stack_size[0] -= 1
        for index in range(successors.size[0]):
            new = rows.size[0]
            if insert_state(rows, successors.row[index], successors.hash[index], number, successors.action[index]):
                depths[new] = depths[number] + 1
                done[2] = max(done[2], depths[new])
                stack[stack_size[0]] = new
                stack_size[0] += 1
        done[0] += 1
        done[1] += successors.size[0]
