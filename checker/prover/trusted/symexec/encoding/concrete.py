"""Gives a model's concrete Python values an immutable form, in which they can be compared with those of the formulas.

    [0, [1, 2]]              (0, (1, 2))
    {1: {2}}                 FrozenDict({(1, frozenset({2}))})
    a mutable dataclass      the tuple of its fields

`to_immutable` makes that form of a model's value, and `ValueReader` builds the same form from the formulas.
"""

from collections import deque
from enum import Enum
from logging import Logger
from types import SimpleNamespace
from typing import Any

import numpy as np

from precede.models.introspection import FROZEN_DICT, MAPPINGS
from ...smt.terms import BOOL
from ..introspection.classes import build_struct, field_names
from ..values import FROZEN, LOGGER, EnumWord, KeyedStruct, Maybe, Opaque, SymTuple, Untracked, is_mutable
from .shapes import AnyOrder, Entries, Fields, Fixed, Padded, Scalar, Shape, Vector, sequence_class

_COMMON_TYPES = frozenset({int, bool, tuple, list, dict, set, frozenset})


def to_immutable(value: Any, shape: Shape | None = None) -> Any:
    """Return a hashable form of a model's value, as `ValueReader` builds it. `tabulate` accepts both forms.

    With the `shape` of a state, the result leaves out what the formulas do: untracked fields, and unknown orders.
    """
    if isinstance(shape, Fixed) and isinstance(shape.value, Untracked):
        return shape.value
    if isinstance(shape, Entries) and shape.kind is AnyOrder and isinstance(value, tuple | list | deque):
        return AnyOrder(map(to_immutable, value))
    if isinstance(shape, Entries) and shape.sender_queue and isinstance(value, MAPPINGS):
        return FrozenDict((to_plain(key), to_immutable(queue, shape.sender_queue)) for key, queue in value.items())
    if isinstance(shape, Vector) and isinstance(shape.item, Entries) and isinstance(value, tuple | list):
        return tuple(to_immutable(item, shape.item) for item in value)
    if isinstance(shape, Fields) and shape.kind is Padded and isinstance(value, tuple | list) and value:
        return to_immutable(value[0], shape.parts[0]), *to_immutable(value[1:], shape.parts[1])
    if isinstance(shape, Fields) and _is_struct_of(shape, value):
        parts = list(map(to_immutable, field_values(value), shape.parts))
        is_keyed = isinstance(value, (*MAPPINGS, SimpleNamespace))
        return tuple(parts) if is_keyed else make_immutable_struct(type(value), parts)
    return _freeze(value)


def _is_struct_of(shape: Fields, value: Any) -> bool:
    """Return whether the value, or the one that it is the immutable form of, is a struct of the shape's class."""
    if shape.kind in (Maybe, Padded) or not isinstance(shape.kind, type) or not field_names(shape.kind):
        return False
    return type(value) in (_real_class(shape), tuple) and len(field_values(value)) == len(shape.parts)


def _freeze(value: Any) -> Any:
    """Return a hashable copy of the value: sets become frozensets, lists tuples, and dicts FrozenDicts or tuples."""
    if isinstance(value, np.ndarray | np.generic | Enum):
        return to_plain(value)
    if value is None or isinstance(value, int | str | FrozenDict | AnyOrder | Opaque):
        return value
    if isinstance(value, Logger):
        return LOGGER
    if isinstance(value, set | frozenset):
        return frozenset(map(to_immutable, value))
    # A nonempty dict whose keys are all strings is a struct, and becomes the tuple of its values below.
    if isinstance(value, MAPPINGS) and not (value and all(type(key) is str for key in value)):
        return FrozenDict(map(to_immutable, value.items()))
    if isinstance(value, (deque, *MAPPINGS, SimpleNamespace)):
        return tuple(map(to_immutable, value if isinstance(value, deque) else field_values(value)))
    return make_immutable_struct(type(value), list(map(to_immutable, field_values(value))))


class FrozenDict(frozenset[tuple[Any, Any]]):
    """The items of a dict. Comparisons skip those that are 0 or empty, which merely reading a defaultdict adds."""

    def significant(self) -> frozenset[tuple[Any, Any]]:
        """Return the items that count in a comparison."""
        return frozenset((key, value) for key, value in self if not _is_blank(value))

    def __eq__(self, other: object) -> bool:
        return isinstance(other, FrozenDict) and self.significant() == other.significant()

    def __ne__(self, other: object) -> bool:
        return not self == other

    def __hash__(self) -> int:
        return hash(self.significant())


def _is_blank(value: Any) -> bool:
    """Return whether the value counts as a default: 0, an empty set, a tuple of zeros, or a dict of such values."""
    if isinstance(value, FrozenDict):
        return not value.significant()
    return all(item == 0 for item in value) if type(value) in (tuple, AnyOrder) else value in (0, frozenset())


def field_values(value: Any) -> tuple[Any, ...]:
    """Return the items of a sequence, or the fields of a struct in the order of its shape."""
    if isinstance(value, (tuple, list)):
        return tuple(value)
    if isinstance(value, (*MAPPINGS, SimpleNamespace)):
        return tuple(item for _, item in sorted((value if isinstance(value, MAPPINGS) else vars(value)).items()))
    return tuple(getattr(value, name) for name in field_names(type(value)))


def make_immutable_struct(kind: Any, parts: list[Any]) -> Any:
    """Build an immutable struct without running its constructor; a plain tuple for a mutable class."""
    if issubclass(kind, tuple):  # a shortcut: `is_mutable` is slow
        return tuple.__new__(kind, parts)
    return tuple(parts) if is_mutable(SymTuple(kind, ())) else build_struct(kind, parts)


def to_plain(value: Any) -> Any:
    """Return a NumPy array as nested tuples, a NumPy scalar as Python's, and an Enum member as its stand-in string."""
    if type(value) in _COMMON_TYPES:  # a shortcut: the tests below are slow
        return value
    if isinstance(value, Enum):
        return EnumWord(value)
    return to_immutable(value.tolist()) if isinstance(value, np.ndarray | np.generic) else value


def has_shape(shape: Shape | None, value: Any, processes: int) -> bool:
    """Return whether a Python value, or its immutable form, has this shape. A vector has `processes` items."""
    value = to_plain(value)
    if shape is None:
        return False
    if isinstance(shape, Fixed):
        return bool(value == shape.value)
    if isinstance(shape, Scalar):
        return type(value) is (bool if shape.sort == BOOL else int)
    if isinstance(shape, Fields) and shape.kind is Padded:
        _, vector = shape.parts
        return isinstance(value, tuple | list) and has_shape(vector, value[1:], processes)
    # The value must be of the class, or be its immutable form. A Counter or a defaultdict is a dict.
    kind = _real_class(shape)
    has_other_form = kind is FROZEN_DICT or is_mutable(SymTuple(kind, ()))
    is_immutable_form = type(value) in (tuple, frozenset, FrozenDict) and has_other_form
    if not (type(value) is kind or is_immutable_form or (kind is dict and isinstance(value, dict))):
        return False
    # A dict or a namespace is either a struct, whose keys must be the fields, or a collection of pairs (key, value).
    if isinstance(value, (*MAPPINGS, SimpleNamespace)):
        entries = value if isinstance(value, MAPPINGS) else vars(value)
        if isinstance(shape, Fields) and entries.keys() != set(field_names(shape.kind)):
            return False
        value = value if isinstance(shape, Fields) else entries.items()
    # The contents must fit: each field of a struct, and each item of a vector or a collection.
    if isinstance(shape, Fields):
        parts = field_values(value)
        return len(parts) == len(shape.parts) and all(map(has_shape, shape.parts, parts, [processes] * len(parts)))
    has_length = isinstance(shape, Entries) or len(value) == processes
    return has_length and all(has_shape(shape.item, x, processes) for x in value)


def _real_class(shape: Fields | Vector | Entries) -> Any:
    """Return the Python class of the values of this shape. A `KeyedStruct` stands in for a dict with string keys."""
    if isinstance(shape, Entries) and shape.variant == FROZEN:
        return FROZEN_DICT
    return sequence_class(shape) or (vars(shape.kind)["real"] if issubclass(shape.kind, KeyedStruct) else shape.kind)


def integers_in(value: Any) -> set[int]:
    """Return all integers in an immutable value."""
    if isinstance(value, int):
        return {int(value)}
    if value is None or isinstance(value, str | Enum | Opaque):
        return set()
    return set().union(*map(integers_in, value if isinstance(value, frozenset) else field_values(value)))
