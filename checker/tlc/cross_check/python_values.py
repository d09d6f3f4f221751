"""Converts any Python value to a TLA+ value, by rules that hold for all models.

`map_value` follows the hand-written specifications, and `map_model_value` those that are generated from a model's code.
"""

from collections import defaultdict, deque
from dataclasses import fields, is_dataclass
from enum import Enum
from functools import cached_property, lru_cache, partial
from logging import Logger
from typing import Any

import numpy as np

from precede.checker.core.code.classes import slots_of
from precede.checker.imports.records import find_home
from precede.checker.support.job_caches import per_job
from precede.models.introspection import MAPPINGS
from ..common.values import Symbol, Value, function, record


class DictItems(frozenset[Value]):
    """The set of the pairs of a dict. A user's module may have a function in its place; see `dict_forms`."""


def get_fields(value: Any) -> dict[str, Any]:
    """Return the fields of a named tuple, an object or a dict with strings as keys; else an empty dict."""
    if isinstance(value, MAPPINGS):
        return dict(value) if all(type(key) is str for key in value) else {}
    if isinstance(value, tuple):
        return dict(zip(getattr(value, "_fields", ()), value, strict=False))
    if isinstance(value, int | str | Enum):
        return {}
    names = [f.name for f in fields(value)] if is_dataclass(value) else []
    names += [*getattr(value, "__dict__", ()), *slots_of(type(value))]
    return {
        name: getattr(value, name)
        for name in names
        if not isinstance(getattr(type(value), name, None), cached_property)
    }


def map_value(value: Any) -> Value:
    """Convert a Python value to a TLA+ value. Whatever has fields is a record, any other dict a set of pairs, and None
    is "none". A defaultdict loses the entries that have the default value, because merely reading it adds them."""
    if value is None:
        return "none"
    if isinstance(value, np.ndarray | np.generic):
        return map_value(value.tolist())
    if isinstance(value, Logger):
        return "logger"
    if isinstance(value, Enum) and not isinstance(value, int | str):
        return value.name
    if isinstance(value, defaultdict) and value.default_factory:
        default = map_value(value.default_factory())
        return DictItems(map_value((key, part)) for key, part in value.items() if map_value(part) != default)
    if parts := get_fields(value):
        return record(**{name: map_value(part) for name, part in parts.items()})
    if isinstance(value, MAPPINGS):
        return DictItems(map(map_value, value.items()))
    if isinstance(value, set | frozenset):
        return frozenset(map(map_value, value))
    return tuple(map(map_value, value)) if isinstance(value, tuple | list | deque) else value


@per_job
@lru_cache(maxsize=256)
def has_twin(cls: type) -> bool:
    """Return whether another dataclass or named tuple in the module of this class has the same fields."""
    names = {*getattr(cls, "__match_args__", ())}
    neighbours = getattr(find_home(cls), "__dict__", {}).values()
    others = (other for other in neighbours if isinstance(other, type) and other.__name__ != cls.__name__)
    return bool(names) and any({*getattr(other, "__match_args__", ())} == names for other in others)


def map_model_value(value: Any, *, keeps_dict_order: bool) -> Value:
    """Convert a Python value as tla/ModelValues.tla represents it. None is a model value, and a dict is a function or,
    to keep its order, the sequence of its pairs. If the fields of an object do not tell its class, `class` does."""
    if value is None:
        return Symbol("None")
    if isinstance(value, int | str | Enum | Logger):
        return map_value(value)
    if isinstance(value, float | bytes):
        return repr(value)
    convert = partial(map_model_value, keeps_dict_order=keeps_dict_order)
    if isinstance(value, MAPPINGS):
        pairs = tuple(map(convert, value.items()))
        return pairs if keeps_dict_order and not all(isinstance(key, str) for key, _ in pairs) else function(pairs)
    if parts := get_fields(value):
        cls: type = type(value)
        return convert({**parts, "class": cls.__name__} if has_twin(cls) else parts)
    if isinstance(value, set | frozenset):
        return frozenset(map(convert, value))
    if isinstance(value, tuple | list | deque | range) and not hasattr(value, "_fields"):
        return tuple(map(convert, value))
    return function([("class", type(value).__name__)])
