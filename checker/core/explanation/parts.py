"""Takes a model's values apart: a *part* is a field of a struct, or an item of a dict or sequence, under its key."""

from collections import Counter, deque
from collections.abc import AsyncIterator, Coroutine, Iterator, Mapping
from enum import Enum
from types import ModuleType
from typing import Any

from precede.models import Message, Model, Packet
from ..trace.values import encode, format_key, is_struct_dict
from .buffer_entries import COLLECTIONS, SCALARS, read_fields
from .value_text import format_object

Path = tuple[Any, ...]
"""The keys that lead from a value to one of its parts, at any depth."""
WHOLE = slice(None)
"""Stands for the key of several or unknown parts."""
SEQUENCES = (tuple, list, deque)
ATOMS = (*SCALARS, bytes, Message, Enum, ModuleType, Model, Iterator, AsyncIterator, Coroutine)


def is_atom(value: Any) -> bool:
    """Return whether a value has no history of its own: Python may share it between unrelated places."""
    if type(value) in (*COLLECTIONS, Packet):  # the tests of abstract classes are slow, so they come last
        return type(value) in (tuple, frozenset) and not value
    return callable(value) or isinstance(value, ATOMS)


def parts_of(value: Any) -> Mapping[Any, Any]:
    """Return the parts of a value by key. A set has none."""
    if is_atom(value):
        return {}
    if isinstance(value, dict):
        return dict(dict.items(value))
    return read_fields(value) or (dict[Any, Any](enumerate(value)) if isinstance(value, SEQUENCES) else {})


def has_fields(value: Any) -> bool:
    """Return whether a value is a struct, or a dict that is used as one."""
    return is_struct_dict(value) if isinstance(value, dict) else bool(read_fields(value))


def normalise_key(container: Any, key: Any) -> Any:
    """Return the key of `container[key]` as `parts_of` has it; `WHOLE` if that may be several parts."""
    if isinstance(container, dict):
        return key
    if not isinstance(container, SEQUENCES) or not isinstance(key, int) or not -len(container) <= key < len(container):
        return WHOLE
    return getattr(container, "_fields", range(len(container)))[key]


def name_part(value: Any, path: Path, first_index: int) -> str:
    """Name a part of a state or header as `diff_values` does, such as "seen[2]". The whole value is ""."""
    name = ""
    for depth, key in enumerate(path):
        if isinstance(key, str) and has_fields(value) and not (depth and isinstance(value, dict)):
            name += f".{key}" if depth else key
        else:
            shown = (
                key + first_index if isinstance(value, SEQUENCES) and type(key) is int else format_key(encode(key, 1))
            )
            name += f"{'' if depth else 'state'}[{shown}]"
        value = parts_of(value).get(key)
    return name


def find_places(value: Any, wanted: object) -> list[Path]:
    """Return the paths of the parts of a value that are the object `wanted`, the shortest first."""
    places: list[Path] = []
    pending: deque[tuple[Path, Any]] = deque([((), value)])
    visits: Counter[int] = Counter()
    while pending:
        path, part = pending.popleft()
        visits[id(part)] += 1
        if part is wanted:
            places.append(path)
        elif visits[id(part)] <= 2:  # that shows whether it is shared, and all paths may be exponentially many
            pending += (((*path, key), inner) for key, inner in parts_of(part).items() if not is_atom(inner))
    return places


def format_part(value: Any, path: Path) -> str:
    """Format a part of a value; "absent" if it has no such part."""
    for key in path:
        if key not in (parts := parts_of(value)):
            return "absent"
        value = parts[key]
    return format_object(value)
