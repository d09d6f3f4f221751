"""The shapes that a stored value can have. `shapes` finds them, and makes functions of them."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterator
from dataclasses import dataclass, fields, is_dataclass
from typing import Any

from . import terms as t
from . import values as v
from .terms import PROCESS, Term
from .texts import Words
from .values import Unsupported, Value


@dataclass(frozen=True)
class Fixed:
    """The shape of a constant: None, a string, the process's own number, or the number of processes."""

    value: Value


@dataclass(frozen=True)
class Scalar:
    """The shape of a Boolean, an integer, a group, or the number of a process plus `offset`."""

    sort: str
    offset: int = 0
    is_key: bool = True
    """Whether it is part of the key of the entry that contains it."""

    def value(self, term: Term) -> Value:
        """Return the symbolic Python value that a term of this sort stands for."""
        if self.sort == t.GROUP:
            return v.group_members(term)
        return t.plus(t.RANK(term), self.offset) if self.sort == PROCESS else term


@dataclass(frozen=True)
class Fields:
    """The shape of a tuple or record of known length. For `Maybe`, the parts are a presence flag and the value."""

    kind: Any
    parts: tuple[Shape, ...]

    def with_paths(self, path: str) -> list[tuple[str, Shape]]:
        """Return each part with its path."""
        names = field_names(self.kind) or range(len(self.parts))
        return [(f"{path}.{name}", part) for name, part in zip(names, self.parts, strict=True)]


@dataclass(frozen=True)
class Vector:
    """The shape of a sequence with one item for each process."""

    kind: Any
    item: Shape


@dataclass(frozen=True)
class Entries:
    """The shape of a set, a dict, a queue (`kind` is tuple), a sorted tuple (sorted) or another tuple (AnyOrder).

    `item` is None while the collection has only been seen empty.
    """

    kind: Any
    item: Shape | None

    def __post_init__(self) -> None:
        if has_optional(self.item):
            raise Unsupported("a part of an entry is None at times, or a text that varies", "write numbers, 0 for none")

    def keys(self) -> dict[tuple[int, ...], Scalar]:
        """Return the scalars that identify an entry, by their index paths in it."""
        return {
            indexes: part for indexes, part in _key_scalars(self.item, ()) if self.kind is not dict or indexes[0] == 0
        }


class AnyOrder(tuple[Any, ...]):
    """A tuple whose order the formulas do not track. It equals each tuple with the same items."""

    __slots__ = ()

    def __eq__(self, other: object) -> bool:
        return isinstance(other, tuple) and Counter(self) == Counter(other)

    def __hash__(self) -> int:
        return hash(frozenset(self))


Shape = Fixed | Scalar | Fields | Vector | Entries


def field_names(kind: Any) -> tuple[str, ...]:
    """Return the field names of a named tuple or a dataclass; none for a plain tuple."""
    return tuple(f.name for f in fields(kind)) if is_dataclass(kind) else getattr(kind, "_fields", ())


def has_optional(shape: Shape | None) -> bool:
    """Return whether a value of this shape, or a part of it, is optional or a varying string."""
    if isinstance(shape, Vector):
        return has_optional(shape.item)
    return isinstance(shape, Fields) and (
        shape.kind is v.Maybe or isinstance(shape.kind, Words) or any(map(has_optional, shape.parts))
    )


def _key_scalars(shape: Shape | None, indexes: tuple[int, ...]) -> Iterator[tuple[tuple[int, ...], Scalar]]:
    if isinstance(shape, Scalar) and shape.is_key:
        yield indexes, shape
    elif isinstance(shape, Fields):
        for i, part in enumerate(shape.parts):
            yield from _key_scalars(part, (*indexes, i))


def walk_shapes(*shapes: Shape | None) -> Iterator[Shape]:
    """Yield the shapes and all shapes nested in them."""
    for shape in filter(None, shapes):
        yield shape
        yield from walk_shapes(*shape.parts) if isinstance(shape, Fields) else walk_shapes(getattr(shape, "item", None))


def has_groups(*shapes: Shape | None) -> bool:
    """Return whether a set of processes is the key of an entry in one of the shapes."""
    return Scalar(t.GROUP) in walk_shapes(*shapes)
