"""Estimate the bytes that a Python value would take in a packet or in memory, for models that give no sizes.

Only contents count, as in the papers' own figures: no lengths of lists, names of fields, or overhead of Python objects.
"""

import pickle
from array import array
from collections import UserString
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence, Set
from dataclasses import is_dataclass
from datetime import date, time, timedelta
from decimal import Decimal
from enum import Enum
from fractions import Fraction
from itertools import chain
from types import BuiltinFunctionType, FunctionType
from typing import Any, NamedTuple
from uuid import UUID

import numpy as np

from .model_calls.values import attributes_of

NUMBER_BYTES = 4
"""The least size of an integer, and the size of a tag such as a member of an enum. The papers count clocks so."""
FLOAT_BYTES = 8
MAX_TABLE_LEVELS = 3
"""As in a list of messages with sets of destinations. Deeper values may share so much that each needs a visit."""
FIXED_SIZES: tuple[tuple[Any, int], ...] = (
    (Enum | type | FunctionType | BuiltinFunctionType, NUMBER_BYTES),
    (float | date | time | timedelta, FLOAT_BYTES),
    (complex, 2 * FLOAT_BYTES),
    (UUID, 16),
)
"""The types whose values all have one size. Enums come first, because a member may also be an int or a string."""


def estimate_size(value: Any) -> int:
    """Return the size of a state or of control information in bytes, at any depth. None takes no space.

    So does a reference back to an enclosing value, as in a doubly linked list.
    """
    return _add_up(value, _measure, _measure_table)


def count_values(value: Any) -> int:
    """Return how many numbers, strings and other single values a value holds, at any depth.

    The keys of a dict do not count, so that a matrix has n * n values however it is stored. Nor does None.
    """
    return _add_up(value, _count, lambda numbers, texts: len(numbers) + len(texts))


def _add_up(
    value: Any, measure: Callable[[Any], int | Iterable[Any]], measure_table: Callable[[list[int], list[str]], int]
) -> int:
    """Add the sizes of all single values. `measure` returns such a size, or the parts of a composite value.

    `measure_table` returns the size of many integers and strings at once.
    """
    total = 0
    # The enclosing values by id, the innermost last, each with its remaining parts. Recursion would fail on a long
    # chain, such as a history in which each entry holds the previous one.
    root = _Visit(None, iter([value]), total_before=0)
    path: dict[int, _Visit] = {id(root): root}
    # The finished values by id, with their sizes. Entries that share their predecessors have exponentially many paths.
    finished: dict[int, tuple[Any, int]] = {}
    while path:
        innermost = next(reversed(path.values()))
        for part in innermost.parts:
            if id(part) in finished:
                _, size = finished[id(part)]
                total += size
            elif isinstance(measured := measure(part), int):
                total += measured
            elif id(part) not in path:
                parts = [*measured]
                if table := _flatten_table(parts):
                    finished[id(part)] = part, (size := measure_table(*table))
                    total += size
                else:
                    path[id(part)] = _Visit(part, iter(parts), total)
                    break  # descend into this part
        else:  # the innermost value is finished
            key, visit = path.popitem()
            finished[key] = visit.value, total - visit.total_before
    return total


def _flatten_table(parts: list[Any]) -> tuple[list[int], list[str]] | None:
    """Return the integers and the strings in a few levels of collections; None if there is anything else.

    This takes a whole level at a time, and so is some ten times as fast as a visit of each part.
    """
    numbers: list[int] = []
    texts: list[str] = []
    for _ in range(MAX_TABLE_LEVELS):
        kinds = set(map(type, parts))
        collections = kinds - {int, str}
        if not all(
            issubclass(kind, tuple | frozenset | list | set) and not issubclass(kind, Enum) for kind in collections
        ):
            return None
        for kind, found in (int, numbers), (str, texts):
            if kind in kinds:
                found += parts if len(kinds) == 1 else [part for part in parts if type(part) is kind]
        if not collections:
            return numbers, texts
        parts = [*chain.from_iterable([part for part in parts if type(part) in collections])]
    return None


def _measure_table(numbers: list[int], texts: list[str]) -> int:
    are_short = not numbers or _integer_size(max(-min(numbers), max(numbers))) == NUMBER_BYTES
    size = NUMBER_BYTES * len(numbers) if are_short else sum(map(_integer_size, numbers))
    return size + len("".join(texts).encode(errors="surrogatepass"))


class _Visit(NamedTuple):
    """A composite value whose parts are being measured."""

    value: Any  # held, so that no other value gets its id
    parts: Iterator[Any]
    total_before: int


def _count(value: Any) -> int | Iterable[Any]:
    """Return the count for a single value (0 for None, else 1), or the parts of a composite one."""
    if type(value) is int:
        return 1
    if isinstance(value, Mapping):
        return value.values()
    if isinstance(value, np.ndarray | array):
        return (value.tolist(),)
    measured = _measure(value)
    return int(value is not None) if isinstance(measured, int) else measured


def _measure(value: Any) -> int | Iterable[Any]:
    """Return the size of a single value, or the parts of a composite one."""
    if type(value) is int:  # by far the most common value, so it is tested first
        return _integer_size(value)
    if value is None:
        return 0
    if isinstance(value, tuple | frozenset) and not isinstance(value, Enum):
        return value
    for types, size in FIXED_SIZES:
        if isinstance(value, types):
            return size
    if isinstance(value, int):
        return _integer_size(value)
    if isinstance(value, str):
        return len(value.encode(errors="surrogatepass"))
    if isinstance(value, bytes | bytearray | memoryview):
        return memoryview(value).nbytes
    if isinstance(value, np.ndarray | np.generic | array):
        return _array_size(np.asarray(value))
    return _measure_composite(value)


def _integer_size(number: int) -> int:
    """A hash or a bit mask may be an integer of any length."""
    return max(NUMBER_BYTES, (number.bit_length() + 7) // 8)


def _array_size(items: np.ndarray[Any, Any]) -> int:
    """Count an array like a list, so that NumPy's default of 64 bits costs nothing, unless its items are narrower."""
    as_list = estimate_size(items.tolist())
    return as_list if items.dtype.hasobject else min(as_list, items.nbytes)


def _measure_composite(value: Any) -> int | Iterable[Any]:
    if isinstance(value, range):
        return value.start, value.stop, value.step
    if isinstance(value, Fraction):
        return value.numerator, value.denominator
    if isinstance(value, Decimal):
        return max(FLOAT_BYTES, len(value.as_tuple().digits) // 2)  # two decimal digits fit into a byte
    if isinstance(value, UserString):  # its items are such strings again, without end
        return (value.data,)
    if isinstance(value, Mapping):
        return [*value.keys(), *value.values()]
    if isinstance(value, Set | Sequence):
        return value
    if attributes := attributes_of(value):
        return attributes.values()
    if is_dataclass(value) or hasattr(value, "__dict__"):  # an object without fields is only a tag
        return NUMBER_BYTES
    try:
        return len(pickle.dumps(value))  # an object of an extension module shows its contents in no other way
    except pickle.PicklingError, TypeError, AttributeError:
        return NUMBER_BYTES
