"""Named idioms for the arrays of an audit, in NumPy and Arrow. A *run* is a stretch of equal neighbours."""

from collections.abc import Iterable, Iterator
from itertools import islice
from typing import Any

import numpy as np
import pyarrow as pa
import pyarrow.compute as pc

from .execution import Array

Column = Any
"""An array of Arrow, with or without chunks."""


def find_firsts(values: Array | pa.ChunkedArray) -> Array:
    """Return the index at which each distinct value first occurs, in the order of the values."""
    return np.unique(values, return_index=True)[1]


def starts_run(values: Array) -> Array:
    """Return whether each of some non-negative integers differs from the one before it."""
    return np.asarray(np.diff(values, prepend=-1) != 0)


def ends_run(values: Array) -> Array:
    """Return whether each of some non-negative integers differs from the one after it."""
    return np.asarray(np.diff(values, append=-1) != 0)


def index_in_run(ascending: Array) -> Array:
    """Return how many equal values stand before each: 0, 1, 0, 0, 1 for 3, 3, 4, 7, 7."""
    return np.arange(len(ascending)) - np.searchsorted(ascending, ascending)


def index_in_group(group: Array) -> Array:
    """Like `index_in_run`, for values in any order: 0, 0, 1 for 7, 3, 7."""
    order, index = np.argsort(group, kind="stable"), np.empty(len(group), np.int64)
    index[order] = index_in_run(group[order])
    return index


def take_or(values: Array, index: Array, missing: int) -> Array:
    """Return `values[index]`, and `missing` where the index is -1."""
    return np.asarray(np.append(values, [missing])[index])  # NumPy 2.6 warns of a bare scalar


def take_or_null(values: Column, index: Array) -> Column:
    """Return `values[index]`, and null where the index is -1."""
    return values.take(pa.array(index, mask=index < 0))


def read_numbers(table: pa.Table, name: str, missing: int = -1) -> Array:
    """Return a column of integers, with `missing` for null."""
    return np.array(pc.fill_null(table[name], missing).to_numpy())


def is_valid(column: Column) -> Array:
    """Return which values are not null."""
    if column.null_count in (0, len(column)):
        return np.full(len(column), not column.null_count)
    return np.array(column.is_valid(), bool)


def drop_empty_texts(texts: Column) -> Column:
    """Replace empty strings by null."""
    is_empty = pc.equal(texts, "")
    return pc.if_else(is_empty, None, texts) if pc.any(is_empty).as_py() else texts


def join_texts(*parts: Column | str) -> Column:
    """Concatenate strings row by row; null where one of them is null."""
    return pc.binary_join_element_wise(*parts, "")


def take_batches[Item](items: Iterable[Item], size: int) -> Iterator[list[Item]]:
    """Yield the items in lists of `size`, so that any number of them needs little memory."""
    rest = iter(items)
    while batch := list(islice(rest, size)):
        yield batch


def is_true(column: Column) -> Array:
    """Return which Booleans are true, and neither false nor null."""
    return np.array(column.fill_null(False), bool)


def pair_keys(first: Array, second: Array) -> Array:
    """Return integers that sort as the pairs (first[i], second[i]) of non-negative integers of 32 bits do."""
    return np.asarray((first.astype(np.int64) << 32) + second)


def distinct_pairs(first: Array, second: Array) -> tuple[Array, Array]:
    """Return such pairs sorted and without repeats, again as two arrays."""
    return np.divmod(np.sort(pc.unique(pair_keys(first, second)).to_numpy()), 1 << 32)


def accumulate_maxima(values: Array, group: Array, place: Array) -> Array:
    """Return for each value the greatest of its `group` up to its `place`. NaN counts as the least value."""
    order = np.lexsort((place, group))
    # Complex numbers compare by their real part first. With a rising number for each group, one pass serves all.
    pairs = np.cumsum(np.diff(group[order], prepend=0) != 0).astype(complex)
    pairs.imag = np.where(np.isnan(values), -np.inf, values)[order]
    maxima = np.empty(len(values))
    maxima[order] = np.maximum.accumulate(pairs).imag
    return maxima
