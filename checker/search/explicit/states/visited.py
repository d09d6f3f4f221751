"""The exact set of visited states: a compiled hash set that stores each state vector once.

A slot of the hash index holds the high half of the state's hash and its number + 1. If those bits are equal, the
vectors are compared in full, so two different states are never confused. They also give the first slot to try, so the
index grows without reading a state.

For the breadth-first search, several threads insert the parts of a block (`searches.blocks`) without locks, into one of
the level's two stores (`half`). In `claim_slots` each thread owns a range of the index, its *shard*, and marks the
first occurrence of each new state. `store_claimed` then numbers the marked successors in their order, as a single
thread would. The depth-first search, at the end of this file, inserts its states one by one.
"""

# mypy: disable-error-code="no-any-return"

from typing import Any, NamedTuple

import numpy as np

from precede.checker.support.native.arrays import Int32s, Int64s, Word, Words
from precede.checker.support.native.kernels import flat, inlined, kernel, prefetch
from ..storage.hashing import MAX_LOAD, mix
from ..storage.tables import Array, SpaceTables, StateStore
from .state_vectors import Successors, ThreadBuffers, hash_state
from .successors import expand_state

NEGATIVE_INDICES = False

PREFETCH_DISTANCE = 12
"""How many successors ahead a kernel starts to load what it will need."""
DEFERRED = -1
"""In `claims`: probing for this successor ran past the end of its shard, so it must be inserted later."""
QUADRUPLE_BELOW = 1 << 28
"""Stores with fewer bytes than this grow fourfold, and others twofold. The spare part takes no memory."""


class SuccessorParts(NamedTuple):
    """The successors of a block, which are to be inserted into one half of a level."""

    successors: Successors
    starts: Int64s  # for each part: the index of its first successor
    sizes: Int64s  # for each part: its number of successors
    claims: Int32s  # for each successor: its claimed slot + 1, DEFERRED, or 0
    selected: Int32s  # scratch space of one task: the indices of the successors of a part that concern it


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
        # A small array gets room for the next levels, which are larger. Pages that are never written cost nothing.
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
    row, parent, action = (_move(old, size, (capacity, *old.shape[1:])) for old in (rows.row, rows.parent, rows.action))
    return rows._replace(row=row, parent=parent, action=action)


def widen_rows(rows: StateStore, length: int) -> StateStore:
    """Return the store with its state vectors padded to `length`."""
    return rows._replace(row=_move(rows.row, int(rows.size[0]), (len(rows.row), length)))


def _move(array: Array, size: int, shape: tuple[int, ...]) -> Array:
    """Return a new array of this shape that begins with the first `size` entries of `array`."""
    moved = np.zeros(shape, array.dtype)
    moved[(slice(size), *map(slice, array.shape[1:]))] = array[:size]
    return moved


@kernel
def first_slot(table: Words, hash: Word) -> int:
    """Return the first slot to try for a hash, or for an entry of an index. The top bit plays no part."""
    fraction = (hash >> np.uint64(32)) & np.uint64(0x7FFFFFFF)  # of 2^31: scaling it is cheaper than a division
    return int(np.int64((fraction * np.uint64(len(table))) >> np.uint64(31)))


@kernel
def number_at(entry: Word, hash: Word) -> int:
    """Return the number of the state in an entry of the index if the high half of its hash matches; else -1."""
    is_match = (entry ^ hash) >> np.uint64(32) == np.uint64(0)
    return int(np.int64(entry & np.uint64(0xFFFFFFFF))) - 1 if is_match else -1


@kernel
def make_entry(hash: Word, number: int) -> Word:
    """Return the entry of the index for the state with this hash and number."""
    return (hash & np.uint64(0xFFFFFFFF00000000)) | np.uint64(number + 1)


@kernel
def are_equal(one: Int32s, other: Int32s) -> bool:
    """Return whether two state vectors are equal."""
    for index in range(len(one)):  # noqa: SIM110 - kernels have no generators
        if one[index] != other[index]:
            return False
    return True


@kernel
def find_state_slot(rows: StateStore, row: Int32s, hash: Word) -> int:
    """Return the slot of the index that holds a state vector, or the free slot where it belongs."""
    slot = first_slot(rows.table, hash)
    while rows.table[slot] != np.uint64(0):
        number = number_at(rows.table[slot], hash)
        if number >= 0 and are_equal(rows.row[number], row):
            break
        slot = slot + 1 if slot + 1 < len(rows.table) else 0
    return slot


@kernel
def insert_state(rows: StateStore, row: Int32s, hash: Word, parent: int, action: int) -> bool:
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
def find_state(rows: StateStore, row: Int32s, hash: Word) -> int:
    """Return the number of a state vector in the store; -1 if it is absent."""
    return number_at(rows.table[find_state_slot(rows, row, hash)], hash)


@kernel
def add_entry(table: Words, entry: Word) -> None:
    """Put an entry into the first free slot for its hash."""
    slot = first_slot(table, entry)
    while table[slot] != np.uint64(0):
        slot = slot + 1 if slot + 1 < len(table) else 0
    table[slot] = entry


@kernel
def copy_index(table: Words, old: Words) -> None:
    """Insert all entries of the index `old` into an empty one."""
    for slot in range(len(old)):
        if old[slot] != np.uint64(0):
            add_entry(table, old[slot])


@kernel
def rehash_states(table: Words, rows: StateStore, head: int) -> None:
    """Insert all stored states into an empty hash index."""
    for number in range(rows.size[0]):
        add_entry(table, make_entry(mix(np.uint64(0), hash_state(rows.row[number], head)), number))


@kernel
def half_of(row: Int32s, head: int) -> Word:
    """Return the half of a level that stores this state: the top bit of its hash."""
    return mix(np.uint64(0), hash_state(row, head)) >> np.uint64(63)


@inlined
def select_successors(table: Words, parts: SuccessorParts, part: int, half: int, low: int, high: int) -> int:
    """Select the successors of a part that belong to `half`, with a first slot from `low` to `high - 1`; count them.

    The outcome is random, so a branch would often be mispredicted. Instead every index is written, and kept or not.
    """
    hashes, count = parts.successors.hash, 0
    for index in range(parts.starts[part], parts.starts[part] + parts.sizes[part]):
        # One comparison tests both ends: as an unsigned number, a negative difference is huge.
        is_inside = np.uint64(first_slot(table, hashes[index]) - low) < np.uint64(high - low)
        is_in_half = hashes[index] >> np.uint64(63) == np.uint64(half)
        parts.selected[count] = index
        count += 1 if is_inside & is_in_half else 0
    return count


@inlined
def select_claims(parts: SuccessorParts, part: int, least: int, most: int) -> int:
    """Like `select_successors`, for those whose entry in `claims` is from `least` to `most`."""
    count = 0
    for index in range(parts.starts[part], parts.starts[part] + parts.sizes[part]):
        parts.selected[count] = index
        count += 1 if (least <= parts.claims[index]) & (parts.claims[index] <= most) else 0
    return count


@inlined
def prefetch_comparison(rows: StateStore, parts: SuccessorParts, position: int, count: int) -> None:
    """Start loading what `claim_slots` needs for the selected successors that come soon after `position`.

    Their slots are loaded twice as early as the state vectors, since a slot tells which stored vector is compared.
    """
    table, hashes, width = rows.table, parts.successors.hash, rows.row.shape[1]
    later = parts.selected[min(position + 2 * PREFETCH_DISTANCE, count - 1)]
    prefetch(table, first_slot(table, hashes[later]))
    soon = parts.selected[min(position + PREFETCH_DISTANCE, count - 1)]
    likely_equal = min(max(number_at(table[first_slot(table, hashes[soon])], hashes[soon]), 0), rows.size[0])
    stored, fresh = flat(rows.row), flat(parts.successors.row)
    prefetch(stored, likely_equal * width)
    prefetch(stored, likely_equal * width + width - 1)  # a vector may span two cache lines
    prefetch(fresh, soon * width)
    prefetch(fresh, soon * width + width - 1)


@kernel
def claim_slots(rows: StateStore, parts: SuccessorParts, half: int, shard: int, shards: int, counts: Int64s) -> int:
    """Claim a slot for each new state among the successors whose hash has the top bit `half` and falls into `shard`.

    `counts[shard, i]` becomes the number of claims of part i. Until `store_claimed`, successor k stands in the index as
    state `rows.size[0]` + k. Returns how many successors were `DEFERRED`. The extra shard `shards` takes those, when
    all others are done.
    """
    table, size, successors, claims = rows.table, rows.size[0], parts.successors, parts.claims
    is_extra = shard == shards
    is_whole = shards == 1 or is_extra
    low = 0 if is_whole else len(table) * shard // shards
    high = len(table) if is_whole else len(table) * (shard + 1) // shards
    deferred = 0
    for part in range(len(parts.sizes)):
        if is_extra:
            count = select_claims(parts, part, DEFERRED, DEFERRED)
        else:
            count = select_successors(table, parts, part, half, low, high)
        claimed = 0
        for position in range(count):
            prefetch_comparison(rows, parts, position, count)
            index = parts.selected[position]
            hash = successors.hash[index]
            slot = first_slot(table, hash)
            # Probe until an equal state, a free slot, or the end of the shard. Only the whole index wraps around.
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
            elif is_extra:  # a known state, which is no longer deferred
                claims[index] = 0
        counts[shard, part] = claimed
    return deferred


@kernel
def store_claimed(rows: StateStore, parts: SuccessorParts, new: int) -> None:
    """Store the successors of these parts that have claimed a slot, as the states from number `new` on.

    Clears their `claims`, and leaves `rows.size` as it is.
    """
    successors, claims = parts.successors, parts.claims
    for part in range(len(parts.sizes)):
        count = select_claims(parts, part, 1, len(rows.table))
        for position in range(count):
            prefetch(rows.table, claims[parts.selected[min(position + PREFETCH_DISTANCE, count - 1)]] - 1)
            index = parts.selected[position]
            rows.table[claims[index] - 1] = make_entry(successors.hash[index], new)
            claims[index] = 0
            rows.row[new] = successors.row[index]
            rows.parent[new] = successors.parent[index]
            rows.action[new] = successors.action[index]
            new += 1


class DepthFirstStack(NamedTuple):
    """The state of a depth-first search. The counters are arrays of one element, which the kernel updates."""

    numbers: Int64s  # the states that await expansion, the next one last
    size: Int64s  # how many they are
    depths: Int32s  # for each stored state: the length of the run by which it was found
    max_depth: Int64s
    transitions: Int64s


@kernel
def expand_depth_first(
    space: SpaceTables, buffers: ThreadBuffers, rows: StateStore, stack: DepthFirstStack, budget: int
) -> None:
    """Expand the state on top of the stack, up to `budget` times. All arrays must have enough capacity.

    If a local step is missing, stop and leave the state on the stack.
    """
    successors, depths = buffers.successors, stack.depths
    for _ in range(budget):
        if stack.size[0] == 0:
            return
        number = stack.numbers[stack.size[0] - 1]
        successors.size[0] = 0
        if not expand_state(space, buffers, rows.row[number], number):
            buffers.missing.row_count[0] = 1
            return
        stack.size[0] -= 1
        for index in range(successors.size[0]):
            new = rows.size[0]
            if insert_state(rows, successors.row[index], successors.hash[index], number, successors.action[index]):
                depths[new] = depths[number] + 1
                stack.max_depth[0] = max(stack.max_depth[0], depths[new])
                stack.numbers[stack.size[0]] = new
                stack.size[0] += 1
        stack.transitions[0] += successors.size[0]
