"""The structure of a header as a tree of shapes: which values are fields, which are indexed by processes, and so on.

For example, a header `(hops, clock)` is a `Struct` of a `Scalar` and a `Vector`, whose item is another `Scalar`.

An *index* is a process that locates a value in the header, such as k and d in `control[k][d]`, or in an entry (k, t, d)
of a set. Its *index role* is its relation to the packet: the sender, the receiver, or some other process. If the model
relays messages, two roles take the place of the sender: the *author* of the message, and the *relay* that passes it on.
"""

from collections import Counter, deque
from collections.abc import Container, Hashable, Iterator, Sequence
from dataclasses import dataclass, field
from math import isqrt
from typing import Any, NamedTuple

import numpy as np

from precede.models import Packet, Signal
from precede.models.introspection import FROZEN_DICT

SENDER, RECEIVER, AUTHOR, RELAY = "sender", "receiver", "author", "relay"
Roles = tuple[str, ...]
"""The role of each index, the outermost first. Other processes are k, l, m, ... in the order of their occurrence."""
PLAIN_ROLES, RELAYED_ROLES = (SENDER, RECEIVER), (AUTHOR, RELAY, RECEIVER)
"""The roles that a packet defines. A process that has several of them counts as the first."""
Indices = tuple[int, ...]
DICTS: tuple[Any, ...] = tuple(filter(None, (dict, FROZEN_DICT)))
SEQUENCES = (tuple, list, deque, np.ndarray)


class Sample(NamedTuple):
    """A value inside the header of `packet`, in a run of so many `processes`, with the indices that lead to it."""

    value: Any
    packet: Any  # a Packet, or a Signal, which has no `message`
    processes: int
    role_holders: tuple[tuple[int, str], ...]
    indices: Indices = ()

    def descend(self, value: Any, *indices: int) -> Sample:
        """Return the sample of a value inside this one."""
        return Sample(value, self.packet, self.processes, self.role_holders, (*self.indices, *indices))


def find_role_holders(packet: Packet | Signal, roles: Roles) -> tuple[tuple[int, str], ...]:
    """Return (process, role) for each of these roles."""
    author = packet.message.sender if isinstance(packet, Packet) else packet.sender
    processes = {SENDER: packet.sender, RELAY: packet.sender, RECEIVER: packet.to, AUTHOR: author}
    return tuple((processes[role], role) for role in roles)


def assign_roles(indices: Indices, holders: Sequence[tuple[int, str]]) -> Roles:
    """Return the roles of these processes in a packet with these role holders."""
    names = dict(reversed(holders))
    others = dict.fromkeys(index for index in indices if index not in names)
    names |= {process: chr(ord("k") + position) for position, process in enumerate(others)}
    return tuple(names[index] for index in indices)


class Selector(NamedTuple):
    """Selects one field of a struct: an attribute, or the item with a key."""

    key: str | int
    is_attribute: bool = False

    def read(self, struct: Any) -> Any:
        """Return the field of this struct."""
        return getattr(struct, str(self.key)) if self.is_attribute else struct[self.key]

    def __str__(self) -> str:
        """Return the Python source that follows the struct, such as `.hops` or `[0]`."""
        return f".{self.key}" if self.is_attribute else f"[{self.key!r}]"


class Index(NamedTuple):
    """Where an entry or a key names a process. `offset` is 1 if it counts the processes from 0, and else 0."""

    path: tuple[Selector, ...]
    offset: int

    def read(self, value: Any) -> int:
        """Return the process, from 1."""
        for selector in self.path:
            value = selector.read(value)
        return int(value) + self.offset


class Key(NamedTuple):
    """Marks a field that only repeats one of its indices, as k does in a table of pairs (k, count) for all processes.

    `position` says which index, from the outermost. `offset` is as in `Index`.
    """

    position: int
    offset: int


@dataclass(eq=False, kw_only=True)
class Shape:
    """What all sampled values at one path of the header have in common."""

    path: str = ""
    """The path for people, with `<0>`, `<1>`, ... in place of the indices."""
    roles: Counter[Roles] = field(default_factory=Counter)
    """The number of sampled values for each combination of roles."""
    named_roles: Roles = PLAIN_ROLES
    """`RELAYED_ROLES` in the packets of a model that relays messages."""
    is_removable: bool = True
    """False if its removal would save nothing, or would leave its information in the surrounding structure."""
    repeats: str | None = None
    """An expression that the receiver could evaluate, and that had the same value in all samples."""
    source: tuple[Shape, Roles] | None = None
    """The field that `repeats` reads, and where: for `control.clock[sender]`, the shape of `clock` and ("sender",)."""

    @property
    def children(self) -> tuple[Shape, ...]:
        """The shapes directly inside this one."""
        return ()

    def walk(self) -> Iterator[Shape]:
        """Yield this shape and all inside it, in preorder."""
        yield self
        for child in self.children:
            yield from child.walk()

    def walk_value(self, value: Any, indices: Indices = ()) -> Iterator[tuple[Shape, Any, Indices]]:
        """Yield a value of this shape and all values inside it, each with its shape and its indices."""
        yield self, value, indices
        for shape, inner, own_indices in self._split(value):
            yield from shape.walk_value(inner, (*indices, *own_indices))

    def _split(self, value: Any) -> Iterator[tuple[Shape, Any, Indices]]:
        """Yield the values directly inside a value, each with its shape and the indices that it adds."""
        return iter(())

    def is_blank(self, value: Any) -> bool:
        """Return whether the value is the constant that replaces a removed one. An `Entry` has no such constant."""
        return False

    def count_entries(self, value: Any, removed: Container[Shape] = ()) -> int:
        """Count the entries of collections, the non-zero counters and the single fields, except in `removed` shapes."""
        try:
            return 0 if self in removed or value is None else self._count(value, removed)
        except AttributeError, LookupError, TypeError:  # no sample had this form
            return 1

    def _count(self, value: Any, removed: Container[Shape]) -> int:
        return 1


@dataclass(eq=False)
class Scalar(Shape):
    """A value that is not taken apart. Once it is removed, the receiver reads `default`: for numbers, the smallest."""

    default: Any
    is_indexed: bool = False
    """Whether it stands in a vector or a collection, where a sparse encoding would omit the default."""
    key: Key | None = None
    """Set for the k of a pair (k, count) that is there for every k."""
    opaque: str | None = None
    """What it is, such as "text", if it may have parts that precede cannot see."""

    def is_blank(self, value: Any) -> bool:
        """Return whether the value is the default."""
        return value is None if self.default is None else bool(value == self.default)

    def _count(self, value: Any, removed: Container[Shape]) -> int:
        is_omitted = self.key or (self.is_indexed and self.default is not None and value == self.default)
        return 0 if is_omitted else 1


@dataclass(eq=False)
class Struct(Shape):
    """A fixed set of fields: an object, a named tuple, a sequence of constant length, or a dict with fixed strings."""

    cls: type
    fields: dict[Selector, Shape]
    is_indexed: bool = False
    """Whether it stands in a vector or a collection, and so is one entry, like a pair (sender, number)."""

    @property
    def children(self) -> tuple[Shape, ...]:
        """The fields."""
        return tuple(self.fields.values())

    def _split(self, value: Any) -> Iterator[tuple[Shape, Any, Indices]]:
        return ((shape, selector.read(value), ()) for selector, shape in self.fields.items())

    def _count(self, value: Any, removed: Container[Shape]) -> int:
        counts = [shape.count_entries(selector.read(value), removed) for selector, shape in self.fields.items()]
        return max(counts, default=0) if self.is_indexed else sum(counts)


@dataclass(eq=False)
class Vector(Shape):
    """A sequence with an item for each process, which is its position plus `offset`; or a matrix stored row by row."""

    cls: type
    item: Shape
    offset: int
    is_flat_matrix: bool = False

    @property
    def children(self) -> tuple[Shape, ...]:
        """The item."""
        return (self.item,)

    def _split(self, value: Any) -> Iterator[tuple[Shape, Any, Indices]]:
        for position, item in enumerate(value):
            places = divmod(position, isqrt(len(value))) if self.is_flat_matrix else (position,)
            yield self.item, item, tuple(place + self.offset for place in places)

    def _count(self, value: Any, removed: Container[Shape]) -> int:
        return sum(self.item.count_entries(item, removed) for item in value)


@dataclass(eq=False)
class Entry(Shape):
    """A member of a collection of varying size. To remove it is to leave it out."""

    content: Shape
    is_counter: bool = False
    """Whether it is the value for a process in a dict, where the default says as little as a missing key."""

    @property
    def children(self) -> tuple[Shape, ...]:
        """The member itself, or its value in a dict."""
        return (self.content,)

    def _split(self, value: Any) -> Iterator[tuple[Shape, Any, Indices]]:
        yield self.content, value, ()

    def _count(self, value: Any, removed: Container[Shape]) -> int:
        count = self.content.count_entries(value, removed)
        return count if self.is_counter and not value else max(1, count)


@dataclass(eq=False)
class Collection(Shape):
    """A set, a sequence or a dict, whose members or keys name processes at `indices`.

    `item` is an `Entry`, unless the collection always has the same keys.
    """

    cls: type
    item: Shape
    indices: tuple[Index, ...]

    @property
    def is_dict(self) -> bool:
        """Whether `indices` refer to its keys, and `item` to its values."""
        return issubclass(self.cls, DICTS)

    @property
    def children(self) -> tuple[Shape, ...]:
        """The item."""
        return (self.item,)

    def _split(self, value: Any) -> Iterator[tuple[Shape, Any, Indices]]:
        for member in value:
            item = value[member] if isinstance(value, DICTS) else member
            yield self.item, item, tuple(index.read(member) for index in self.indices)

    def is_blank(self, value: Any) -> bool:
        """Return whether the collection is empty."""
        return len(value) == 0

    def _count(self, value: Any, removed: Container[Shape]) -> int:
        return sum(self.item.count_entries(x, removed) for x in (value.values() if isinstance(value, DICTS) else value))


class Form(NamedTuple):
    """What sets a variant apart: its class, and perhaps the first item of a tuple or the keys of a dict."""

    cls: type
    tag: Hashable = None

    def matches(self, value: Any) -> bool:
        """Return whether a value has this form."""
        if self.tag is None:
            return type(value) is self.cls
        return bool(self.tag == (frozenset(value) if isinstance(value, DICTS) else value[0]))


@dataclass(eq=False)
class Variants(Shape):
    """Values of several forms, such as None or a vector. Once it is removed, the receiver reads None."""

    cases: dict[Form, Shape]

    @property
    def children(self) -> tuple[Shape, ...]:
        """The shape of each form."""
        return tuple(self.cases.values())

    def _split(self, value: Any) -> Iterator[tuple[Shape, Any, Indices]]:
        if value is not None:
            yield from ((shape, value, ()) for form, shape in self.cases.items() if form.matches(value))

    def is_blank(self, value: Any) -> bool:
        """Return whether the value is None."""
        return value is None

    def _count(self, value: Any, removed: Container[Shape]) -> int:
        return next(
            (shape.count_entries(value, removed) for form, shape in self.cases.items() if form.matches(value)), 1
        )


class Headers(NamedTuple):
    """The shapes of the headers of packets and of signals."""

    packet: Shape
    signal: Shape

    def walk(self) -> Iterator[Shape]:
        """Yield all shapes in both headers, in preorder."""
        yield from self.packet.walk()
        yield from self.signal.walk()
