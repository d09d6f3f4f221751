"""The abstract values of the symmetry analysis, called *sorts*.

Think of two executions of one call, the second with all processes renamed. A sort says how a value of the first relates
to the same value of the second: a number is equal, a process is renamed, and a collection has related items, in
an order that its traits describe. An operation is allowed only if related operands give related results.
"""

from dataclasses import dataclass, field
from enum import Flag, auto
from types import BuiltinFunctionType, FunctionType, ModuleType, NoneType
from typing import Any

from precede.models import Model

MAX_SIZE = 500
"""The largest `size` of a sort. Each `t = (t, t)` doubles it, and with it the time to compare or traverse the sort."""


class NotEstablished(Exception):
    """The model does something that may tell processes apart. The text says what."""


class Unreachable(Exception):
    """With the sorts found so far, no execution gets past this point."""


class Sort:
    """The base of all sorts."""

    size = 1
    """Of how many sorts it consists. A mutable object counts as one."""


NOTHING, NUMBER, STRING = Sort(), Sort(), Sort()
"""No value, as for the items of an empty set; an integer or Boolean, and a string, that no renaming changes."""


@dataclass(frozen=True)
class Constant(Sort):
    """A known value. Branches on constants are decided, so a reading that is not selected is never analysed."""

    value: Any


@dataclass(frozen=True)
class Process(Sort):
    """The number of a process, plus `offset`."""

    offset: int = 0


@dataclass(frozen=True)
class ProcessCount(Sort):
    """The number of processes, plus `offset`."""

    offset: int = 0


@dataclass(frozen=True)
class Nullable(Sort):
    """None in both executions, or a value of the sort `inner` in both."""

    inner: Sort

    def __post_init__(self) -> None:
        _set_size(self, self.inner)


@dataclass(frozen=True)
class Struct(Sort):
    """A fixed number of `parts`: a tuple or, inside a `Cell`, an object or a dict with fixed strings as keys."""

    kind: type
    parts: tuple[Sort, ...]
    names: tuple[str, ...] = ()

    def __post_init__(self) -> None:
        _set_size(self, *self.parts)


def _set_size(sort: Sort, *parts: Sort) -> None:
    object.__setattr__(sort, "size", 1 + sum(part.size for part in parts))
    if sort.size > MAX_SIZE:
        raise NotEstablished("a value is too large to analyse")


class Trait(Flag):
    """What is known about the items of a collection."""

    NONE = 0
    BY_PROCESS = auto()
    """There is one for each process, in their order."""
    ORDERED = auto()
    """They are in the same order in both executions, like packets in the order of their arrival. Without this trait
    or BY_PROCESS, their order must not be used."""
    DISTINCT = auto()
    COMPLETE = auto()
    """They include every process."""
    DISTINCT_KEYS = auto()
    """They are pairs with distinct first parts."""
    COMPLETE_KEYS = auto()
    """They are pairs whose first parts include every process."""
    ASCENDING = auto()
    """They are exactly all processes, or all tuples of processes of one shape, in ascending order."""
    ASCENDING_KEYS = auto()
    """They are pairs whose first parts are ASCENDING."""


KNOWN_ORDER = Trait.BY_PROCESS | Trait.ORDERED
"""With either trait, a renaming maps equal sequences to equal ones."""


@dataclass(frozen=True)
class Collection(Sort):
    """Any number of items of one sort. The items of a dict are its keys, and `value` is the sort of its values."""

    kind: type
    item: Sort
    traits: Trait = Trait.NONE
    value: Sort = NOTHING

    def __post_init__(self) -> None:
        _set_size(self, self.item, self.value)
        require_storable(self.item, self.value)
        traits = self.traits  # adjust them to what the class and the items imply
        if self.kind in (set, frozenset):
            traits &= ~(Trait.ASCENDING | Trait.ASCENDING_KEYS | Trait.ORDERED)
        elif Trait.ASCENDING in traits and not _has_only_processes(self.item):
            traits &= ~Trait.ASCENDING
        if self.kind in (set, frozenset, dict):
            require_equality(self.item)
            traits = (traits & ~Trait.BY_PROCESS) | Trait.DISTINCT
        if self.item is NOTHING:
            traits |= Trait.DISTINCT | Trait.DISTINCT_KEYS | Trait.ORDERED
        object.__setattr__(self, "traits", traits)


def _has_only_processes(sort: Sort) -> bool:
    if isinstance(sort, Struct):
        return all(map(_has_only_processes, sort.parts))
    return isinstance(sort, Process) or sort is NOTHING


class Cell:
    """Stands for mutable objects that may be one and the same. `content` covers all that they ever hold."""

    def __init__(self, content: Struct | Collection) -> None:
        self.content = content
        self.merged_into: Cell | None = None


@dataclass(frozen=True)
class Reference(Sort):
    """A mutable object. `birth` counts the loops entered before its creation, which tells those that it is local to."""

    first_cell: Cell
    birth: int = field(compare=False)

    @property
    def cell(self) -> Cell:
        """The cell that stands for the object, after all merges."""
        cell = self.first_cell
        while cell.merged_into is not None:
            cell = cell.merged_into
        return cell


@dataclass(eq=False)
class Stream(Sort):
    """An iterator, made in the loop `origin`. Only while it is consumed does it make its `reads`, and perhaps raise."""

    item: Sort
    traits: Trait
    origin: object
    reads: list[tuple[Reference, str]]
    may_raise: bool = False
    is_consumed: bool = False


@dataclass(frozen=True)
class ModelObject(Sort):
    """The model itself, or one that it wraps. Equal models may have different attributes, so the address counts."""

    address: int
    model: Model = field(compare=False)


NONE, PROCESS = Constant(None), Process()
INDEX = Process(offset=-1)
"""A process as an index from 0."""


def sort_of(value: Any) -> Sort:
    """Return the sort of a literal, a global or an attribute of the model. A number in it is never a process."""
    kind = type(value)
    if kind in (int, bool, str, NoneType, type, FunctionType, BuiltinFunctionType, ModuleType):
        return Constant(value)
    if isinstance(value, Model):
        return ModelObject(id(value), value)
    if kind is tuple:
        return Struct(tuple, tuple(map(sort_of, value)))
    if kind is frozenset and not value:
        return Collection(frozenset, NOTHING)
    raise NotEstablished(f"a {kind.__name__} outside the state is not analysed")


def widen(sort: Sort) -> Sort:
    """Return NUMBER or STRING for a particular number or string, and any other sort as it is."""
    if isinstance(sort, Constant):
        return {int: NUMBER, bool: NUMBER, str: STRING}.get(type(sort.value), sort)
    return NUMBER if isinstance(sort, ProcessCount) else sort


def is_scalar(sort: Sort) -> bool:
    """Return whether all values of this sort are processes, numbers, strings or None."""
    return isinstance(sort, Process) or widen(sort) in (NOTHING, NUMBER, STRING, NONE)


def content_of(sort: Sort) -> Sort:
    """Return what a mutable object holds, and any other sort as it is."""
    return sort.cell.content if isinstance(sort, Reference) else sort


def kind_of(sort: Sort) -> type | None:
    """Return the class of a struct or a collection, mutable or not; None for another sort."""
    content = content_of(sort)
    return content.kind if isinstance(content, Struct | Collection) else None


def describe(sort: Sort) -> str:
    """Name a sort for a message."""
    if isinstance(sort, Process):
        return f"a process number {sort.offset:+}" if sort.offset else "a process number"
    if isinstance(sort, Nullable):
        return f"{describe(sort.inner)} or None"
    if kind := kind_of(sort):
        return f"a {kind.__name__}"
    if isinstance(sort, Stream):
        return "an iterator"
    return {NUMBER: "a plain number", STRING: "a string", NONE: "None"}.get(widen(sort), "an object")


def require_numbers(action: str, *sorts: Sort) -> None:
    """Raise NotEstablished unless no renaming changes these operands of `action`, and they are numbers."""
    for sort in sorts:
        if widen(sort) not in (NUMBER, NOTHING):
            raise NotEstablished(f"{action} uses {describe(sort)}")


def require_storable(*sorts: Sort) -> None:
    """Raise NotEstablished for an iterator: if it were kept, it could see later values of the variables in it."""
    if any(isinstance(sort, Stream) for sort in sorts):
        raise NotEstablished("an iterator is stored")


def require_equality(sort: Sort) -> None:
    """Raise NotEstablished unless values of this sort are equal in both executions or in neither."""
    match sort:
        case Nullable(inner):
            require_equality(inner)
        case Struct(kind, parts) if issubclass(kind, tuple):
            for part in parts:
                require_equality(part)
        case Collection(kind, item, traits, value):
            if kind not in (set, frozenset, dict) and not traits & KNOWN_ORDER:
                raise NotEstablished(f"a {kind.__name__} is compared, whose order may depend on process numbers")
            require_equality(item)
            require_equality(value)
        case _ if not is_scalar(sort):
            raise NotEstablished(f"the equality of {describe(sort)} is not analysed")


def require_fixed_order(holder: str, sort: Sort) -> None:
    """Raise NotEstablished if a value contains a dict or a sequence whose order may depend on process numbers.

    The checker tells values apart by that order, so a renaming could turn one state into two.
    """
    pending, seen = [sort], set[Cell]()
    while pending:
        match pending.pop():
            case Reference(cell=cell) if cell not in seen:
                seen.add(cell)
                pending.append(cell.content)
            case Nullable(inner):
                pending.append(inner)
            case Struct(_, parts):
                pending += parts
            case Collection(kind, item, traits, value) if item is not NOTHING:
                if kind not in (set, frozenset, range) and not traits & (KNOWN_ORDER | Trait.ASCENDING):
                    raise NotEstablished(f"{holder} holds a {kind.__name__} whose order may depend on process numbers")
                pending += item, value
