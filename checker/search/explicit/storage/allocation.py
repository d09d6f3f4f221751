"""Creates and enlarges tables. Kernels cannot allocate, so Python reserves room before it calls one.

A small table is resized in place, which saves memory. A large one moves to new arrays: those get huge pages, and take
no memory until they are written. `reserve_large` and `reserve_hashed` therefore return the table to use from then on.
"""

from functools import cache
from typing import Any, Protocol, Self, get_type_hints

import numpy as np
from numpy.typing import NDArray

from precede.checker.support.native.arrays import Bytes, Int32s, Int64s, Word, Words
from precede.checker.support.native.kernels import inlined, kernel
from .hashing import MAX_LOAD, new_hash_index, rehash

NEGATIVE_INDICES = False

INITIAL_CAPACITY = 256

REALLOCATE_ABOVE = 1 << 17
"""A table with more entries counts as large."""

SPARE_FACTOR, MAX_SPARE_LENGTH = 8, 11_000_000
"""A table of medium size moves to arrays that are this much too long. Unused pages cost nothing, and save copies."""

PAGE_BYTES = 4096

HASH_INDEX_FIELDS = ("table", "kinds")
SCALAR_FIELDS = ("level", "size")
NON_COLUMN_FIELDS = HASH_INDEX_FIELDS + SCALAR_FIELDS
"""The fields of a table that do not have one element for each entry."""


class Table(Protocol):
    """A named tuple of *columns*: parallel arrays with one element for each entry."""

    @property
    def size(self) -> Int64s:
        """The number of entries in use, as an array of one element, which a kernel can change."""

    def _asdict(self) -> dict[str, Any]: ...

    def _replace(self, *args: Any, **fields: Any) -> Self: ...


class HashedTable(Table, Protocol):
    """A table whose entries can be found by their contents."""

    @property
    def hash(self) -> Words:
        """The hash of each entry."""

    @property
    def table(self) -> Int32s:
        """The hash index. A slot has the number of an entry + 1, or 0 if it is free."""


def new_table[AnyTable: Table](
    kind: type[AnyTable], *, has_null: bool = False, **entry_shapes: tuple[int, ...]
) -> AnyTable:
    """Return an empty table whose arrays have the annotated types. With `has_null`, entry 0 is there to mean "none".

    `entry_shapes` names the columns in which an entry has more than one number.
    """
    fields = {}
    for name, dtype in _get_element_types(kind).items():
        if name in HASH_INDEX_FIELDS:
            fields[name] = new_hash_index(INITIAL_CAPACITY, dtype)
        elif name in SCALAR_FIELDS:
            fields[name] = np.zeros(1, dtype)
        else:
            fields[name] = np.zeros((INITIAL_CAPACITY, *entry_shapes.get(name, ())), dtype)
    table = kind(**fields)
    table.size[0] = 1 if has_null else 0
    return table


@cache
def _get_element_types(kind: type) -> dict[str, type]:
    types: dict[object, type] = {Bytes: np.uint8, Int32s: np.int32, Int64s: np.int64, Words: np.uint64}
    return {name: types[annotation] for name, annotation in get_type_hints(kind).items()}


def get_columns(table: Table) -> dict[str, NDArray[Any]]:
    """Return the columns of a table by name, in their order."""
    return {name: array for name, array in table._asdict().items() if name not in NON_COLUMN_FIELDS}


def reserve(table: Table, extra: int) -> None:
    """Make room for `extra` more entries, in place."""
    needed = int(table.size[0]) + extra
    for array in get_columns(table).values():
        if len(array) < needed:
            array.resize((max(needed, len(array) * 3 // 2), *array.shape[1:]), refcheck=False)


def append(table: Table, *columns: NDArray[Any]) -> None:
    """Append entries, given column by column, to a table without a hash index."""
    size, extra = int(table.size[0]), len(columns[0])
    reserve(table, extra)
    for array, column in zip(get_columns(table).values(), columns, strict=True):
        array[size : size + extra] = column
    table.size[0] += extra


def reserve_large[AnyTable: Table](table: AnyTable, extra: int) -> AnyTable:
    """Return the table with room for `extra` more entries. Faster than `reserve` if it may grow large."""
    needed = int(table.size[0]) + extra
    if needed > REALLOCATE_ABOVE and any(len(array) < needed for array in get_columns(table).values()):
        return _move(table, needed * 3 // 2)
    reserve(table, extra)
    return table


def reserve_hashed[AnyHashedTable: HashedTable](table: AnyHashedTable, extra: int) -> AnyHashedTable:
    """Return the table with room for `extra` more entries, also in its hash index."""
    size = int(table.size[0])
    if size + extra > len(table.table) * MAX_LOAD:
        index = new_hash_index(size + extra)
        capacity = int(len(index) * MAX_LOAD) + 1  # of the new index, so that the table moves only when that grows
        if size + extra > REALLOCATE_ABOVE and len(table.hash) < capacity:
            table = _move(table, capacity)
        rehash(index, table.hash, size)
        table = table._replace(table=index)
    reserve(table, extra)
    return table


def _move[AnyTable: Table](table: AnyTable, capacity: int) -> AnyTable:
    """Move the table to new arrays of at least `capacity` entries, freeing each old array as soon as it is copied."""
    length = max(capacity, min(SPARE_FACTOR * capacity, MAX_SPARE_LENGTH))
    size, moved = int(table.size[0]), {}
    for name, array in get_columns(table).items():
        moved[name] = np.zeros((length, *array.shape[1:]), array.dtype)
        moved[name][:size] = array[:size]
        array.resize((0, *array.shape[1:]), refcheck=False)
    return table._replace(**moved)


@inlined
def commit_entry(entries: HashedTable, slot: Word, hash: Word) -> int:
    """Keep the entry that was written at index `size`, under a free `slot` of the hash index; return its number."""
    new = int(entries.size[0])
    entries.hash[new] = hash
    entries.table[slot] = new + 1
    entries.size[0] = new + 1
    return new


@kernel
def touch_pages(data: Bytes) -> None:
    """Make the system provide the memory of an unused array of bytes, by writing to each page."""
    for offset in range(0, len(data), PAGE_BYTES):
        data[offset] = 0
