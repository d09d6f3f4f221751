"""Checks that states and control information are immutable values that compare and hash by content."""

from __future__ import annotations

from dataclasses import fields, is_dataclass
from enum import Enum
from gc import get_referents
from types import NoneType
from typing import Any

from ..identity import is_library_value, slots_of
from ..loading.user_code import raise_if_stop

MAX_DEPTH = 50
"""The deepest nesting of values that a trace can store."""

SCALAR_TYPES = frozenset({int, str, bool, float, complex, bytes, NoneType, range, type})
IMMUTABLE_ALTERNATIVES = {
    list: "a list: use a tuple",
    bytearray: "a bytearray: use bytes",
    set: "a set: use a frozenset",
    dict: "a dict: use a tuple of pairs, or frozenset(d.items())",
}


def is_plain(value: Any) -> bool:
    """Return whether `value` is nested tuples and frozensets of scalars, and so is a valid, immutable state.

    This is many times as fast as `find_defect`, because it takes a whole level of the value at a time, in C.
    """
    level = [value]
    for _ in range(MAX_DEPTH):
        types = set(map(type, level))
        if not types <= _plain_types:
            if not all(map(_holds_only_items, types - _plain_types)):
                return False
            _plain_types.update(types)
        if type in types:  # a named tuple refers to its class, besides its items
            level = [part for part in level if type(part) is not type]
        if not (level := get_referents(*level)):
            return True
    return False


_plain_types = set(SCALAR_TYPES)


def _holds_only_items(cls: type) -> bool:
    """Return whether a class is a tuple or frozenset whose instances cannot have attributes of their own."""
    return issubclass(cls, tuple | frozenset) and not cls.__dictoffset__ and not slots_of(cls)


def find_defect(value: Any, level: int = 0) -> str | None:
    """Return why `value` cannot be a state, as a phrase to follow "holds"; None if it is immutable and hashable."""
    if level > MAX_DEPTH:
        return f"values nested deeper than {MAX_DEPTH} levels: keep them flat"
    value_type = type(value)
    if value_type in SCALAR_TYPES or isinstance(value, Enum):
        return None
    if isinstance(value, tuple | frozenset):
        if SCALAR_TYPES.issuperset(map(type, value)):
            return None
        return next((found for part in value if (found := find_defect(part, level + 1))), None)
    for mutable_type, advice in IMMUTABLE_ALTERNATIVES.items():
        if isinstance(value, mutable_type):
            return advice
    if getattr(value_type, "__eq__", None) is object.__eq__:
        return f"{type_with_article(value)}, which is equal only to itself: use a NamedTuple or a frozen dataclass"
    try:
        hash(value)
    except BaseException as error:
        raise_if_stop(error)
        return f"{type_with_article(value)}, which cannot be hashed: use a NamedTuple or a frozen dataclass"
    return next((found for part in _attribute_values(value) if (found := find_defect(part, level + 1))), None)


def type_with_article(value: Any) -> str:
    """Return the type name of `value` with its article, such as "an int"."""
    name = type(value).__name__
    return f"an {name}" if name[0] in "aeiouAEIOU" else f"a {name}"


def _attribute_values(value: Any) -> list[Any]:
    """Return the values of an object's fields, attributes and slots."""
    if is_library_value(type(value)):
        return []
    if is_dataclass(value) and not isinstance(value, type):
        return [getattr(value, f.name) for f in fields(value)]
    slots = [name for cls in type(value).__mro__ for name in _slot_names(cls)]
    attributes = getattr(value, "__dict__", {})
    return [*attributes.values(), *(getattr(value, name) for name in slots if hasattr(value, name))]


def _slot_names(cls: type) -> tuple[str, ...]:
    slots = cls.__dict__.get("__slots__", ())
    names = (slots,) if isinstance(slots, str) else tuple(slots)
    return tuple(name for name in names if name not in ("__dict__", "__weakref__"))
