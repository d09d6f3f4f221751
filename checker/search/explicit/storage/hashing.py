"""Hash functions, hash indices and an integer map for kernels. All use open addressing with linear probing."""

# mypy: disable-error-code="no-any-return"

from typing import Any, NamedTuple

import numpy as np
from numpy.typing import NDArray

from precede.checker.support.native.arrays import Int32s, Int64s, Integer, Word, Words
from precede.checker.support.native.kernels import inlined, kernel, prefetch

NEGATIVE_INDICES = False

MAX_LOAD = 0.6
"""The fullest that a hash index gets. With linear probing, a search for a new key then tries about four slots."""

REHASH_LOOKAHEAD = 16
"""How many entries ahead `rehash` starts to load a slot, so that it does not wait for memory."""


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
def pair_key(first: int, second: int) -> Word:
    """Pack two 31-bit numbers into one key, which is never 0."""
    return (np.uint64(first + 1) << np.uint64(32)) | np.uint64(second)


def new_hash_index(capacity: int, dtype: Any = np.int32) -> NDArray[Any]:
    """Return an empty open-addressing hash index for `capacity` entries."""
    length = 64
    while length * MAX_LOAD < capacity:
        length *= 2
    return np.full(length, 0, dtype)  # memory that is read before it is written may lose its huge pages


@inlined
def find_free_slot(table: Int32s, hash: Word) -> Word:
    """Return the slot of a hash index for a new entry with this hash."""
    mask = np.uint64(len(table) - 1)
    slot = hash & mask
    while table[slot] != 0:
        slot = (slot + np.uint64(1)) & mask
    return slot


@kernel
def rehash(table: Int32s, hashes: Words, size: int) -> None:
    """Insert all entries into an empty hash index."""
    mask = np.uint64(len(table) - 1)
    for entry in range(size):
        prefetch(table, hashes[min(entry + REHASH_LOOKAHEAD, size - 1)] & mask)
        table[find_free_slot(table, hashes[entry])] = entry + 1


class IntMap(NamedTuple):
    """An exact map from 64-bit keys (never 0) to 32-bit values."""

    keys: Words  # open addressing; 0 marks a free slot
    values: Int32s  # in the slot of its key
    size: Int64s


def new_map(capacity: int) -> IntMap:
    """Return an empty map for `capacity` keys."""
    keys = new_hash_index(capacity, np.uint64)
    return IntMap(keys=keys, values=np.zeros(len(keys), np.int32), size=np.zeros(1, np.int64))


def reserve_map(old: IntMap, extra: int) -> IntMap:
    """Return the map with capacity for `extra` more keys."""
    needed = int(old.size[0]) + extra
    if needed <= len(old.keys) * MAX_LOAD:
        return old
    new = new_map(needed)._replace(size=old.size)
    rehash_map(new.keys, new.values, old.keys, old.values)
    return new


@kernel
def rehash_map(keys: Words, values: Int32s, old_keys: Words, old_values: Int32s) -> None:
    """Insert all keys of an old map into an empty one."""
    for old in range(len(old_keys)):
        if old_keys[old] != np.uint64(0):
            slot = find_slot(keys, old_keys[old])
            keys[slot] = old_keys[old]
            values[slot] = old_values[old]


@kernel
def find_slot(keys: Words, key: Word) -> Word:
    """Return the slot that holds `key`, or the free slot where it belongs."""
    mask = np.uint64(len(keys) - 1)
    slot = mix(np.uint64(0), key) & mask
    while keys[slot] != np.uint64(0) and keys[slot] != key:
        slot = (slot + np.uint64(1)) & mask
    return slot


@inlined
def get_value(map: IntMap, key: Word) -> int:
    """Return the value of a key that is in the map."""
    return map.values[find_slot(map.keys, key)]


@inlined
def set_value(map: IntMap, key: Word, value: int) -> None:
    """Change the value of a key that is in the map."""
    map.values[find_slot(map.keys, key)] = value


@inlined
def add_key(map: IntMap, key: Word, value: int) -> bool:
    """Add a key with this value unless it is there already; return whether it was new. The map must have room."""
    slot = find_slot(map.keys, key)
    if map.keys[slot] != np.uint64(0):
        return False
    map.keys[slot] = key
    map.values[slot] = value
    map.size[0] += 1
    return True


@inlined
def prefetch_key(map: IntMap, key: Word) -> None:
    """Start loading the slot at which the search for a key begins."""
    slot = mix(np.uint64(0), key) & np.uint64(len(map.keys) - 1)
    prefetch(map.keys, slot)
    prefetch(map.values, slot)
