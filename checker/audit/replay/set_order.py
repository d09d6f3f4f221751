"""Find sets whose order differs between Python processes. A loop over one cannot be repeated exactly in a replay."""

from collections.abc import Iterator
from dataclasses import fields, is_dataclass
from gc import get_referents
from types import ModuleType
from typing import Any


def has_unstable_order(value: Any) -> bool:
    """Return whether a value holds a set with an element whose hash is random or an address, such as a string."""
    return any(isinstance(part, set | frozenset) and not all(map(_has_stable_hash, part)) for part in _walk(value))


def _has_stable_hash(value: Any) -> bool:
    if isinstance(value, tuple | frozenset):
        return all(map(_has_stable_hash, value))
    if is_dataclass(value) and type(value).__hash__ is not object.__hash__:
        return all(_has_stable_hash(getattr(value, field.name, None)) for field in fields(value))
    return isinstance(value, int | float)


def _walk(value: Any) -> Iterator[Any]:
    """Yield a value and all its parts, without entering code."""
    seen, pending = set(), [value]
    while pending:
        part = pending.pop()
        if id(part) not in seen and not callable(part) and not isinstance(part, ModuleType):
            seen.add(id(part))
            yield part
            pending += get_referents(part)
