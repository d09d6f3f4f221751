"""Joins the abstract values (sorts) of the symmetry analysis, and keeps the cells that stand for mutable objects.

The *join* of two sorts covers both, where branches meet: that of the constants 1 and 2 is NUMBER, and that of a process
and None is a `Nullable` process. A `Reference` is the sort of a mutable object, and points to its cell.

There is one cell for each *allocation site*: an expression that creates an object, with the calls that led to it. Two
cells are merged as soon as one variable may refer to either (Steensgaard's alias analysis). A cell's content only
grows, so a pass over the model that changes no cell has seen all that any object can hold.
"""

from collections.abc import Hashable, Iterable
from dataclasses import replace
from functools import reduce

from .sorts import (
    NONE,
    NOTHING,
    Cell,
    Collection,
    NotEstablished,
    Nullable,
    Reference,
    Sort,
    Struct,
    Trait,
    describe,
    is_scalar,
    kind_of,
    require_storable,
    widen,
)

MAX_WORK = 100_000
"""The most joins and expressions of one analysis: over ten times what `ks` needs, and a fraction of a second."""


class Heap:
    """The cells of one analysis. `has_changed` is set whenever one is added, merged or extended."""

    def __init__(self) -> None:
        self.has_changed = False
        self._cells: dict[Hashable, Cell] = {}
        self._work = 0

    def count_work(self) -> None:
        """Count one step of the analysis. Raises NotEstablished after `MAX_WORK`."""
        self._work += 1
        if self._work > MAX_WORK:
            raise NotEstablished("the code or its values are too large to analyse")

    def allocate(self, site: Hashable, content: Struct | Collection, birth: int) -> Reference:
        """Return a reference to a new object."""
        if site not in self._cells:
            self._cells[site] = Cell(content)
            self.has_changed = True
        reference = Reference(self._cells[site], birth)
        self.extend(reference, content)
        return reference

    def extend(self, reference: Reference, content: Sort) -> None:
        """Record that an object may also hold `content`."""
        old = reference.cell.content
        new = self.join(old, content)
        assert isinstance(new, Struct | Collection)
        if reference.cell.content is not old:
            raise NotEstablished("an object that may contain itself is not analysed")
        if new != old:
            reference.cell.content = new
            self.has_changed = True

    def join(self, one: Sort, other: Sort) -> Sort:
        """Return a sort that covers both. Raises NotEstablished if there is none, as for a process and a number."""
        self.count_work()
        if one is other or other is NOTHING:
            return one
        if one is NOTHING:
            return other
        match one, other:
            case Reference(), Reference():
                kept, merged = one.cell, other.cell
                if kept is not merged:
                    merged.merged_into, self.has_changed = kept, True
                    self.extend(one, merged.content)
                return Reference(one.first_cell, min(one.birth, other.birth))
            case Struct(kind, parts, names), Struct() if _layout(one) == _layout(other):
                return Struct(kind, tuple(map(self.join, parts, other.parts)), names)
            case Collection(kind, item, traits, value), Collection() if kind is other.kind:
                item, value = self.join(item, other.item), self.join(value, other.value)
                return Collection(kind, item, traits & other.traits, value)
            case Struct() | Collection(), Struct() | Collection() if one.kind is other.kind is tuple:
                return self.join(self.forget_positions(one), self.forget_positions(other))
            # A Step's defaults are empty tuples. An empty list allows all that they do, so it can stand in for them.
            case (Struct(parts=()) as empty, Reference() as items) | (Reference() as items, Struct(parts=()) as empty):
                if empty.kind is tuple and kind_of(items) is list:
                    self.extend(items, Collection(list, NOTHING, Trait.ORDERED))
                    return items
        if isinstance(one, Nullable) or isinstance(other, Nullable) or (one == NONE) != (other == NONE):
            inner = self.join(without_none(one), without_none(other))
            require_storable(inner)
            return Nullable(inner)
        if one == other:
            return one
        if widen(one) is widen(other):
            return widen(one)
        raise NotEstablished(f"{describe(one)} is mixed with {describe(other)}")

    def join_all(self, sorts: Iterable[Sort]) -> Sort:
        """Return a sort that covers all of these."""
        return reduce(self.join, sorts, NOTHING)

    def forget_positions(self, sort: Struct | Collection) -> Collection:
        """Return a tuple of fixed length as a collection."""
        return Collection(tuple, self.join_all(sort.parts), Trait.ORDERED) if isinstance(sort, Struct) else sort

    def copy_deeply(self, site: Hashable, sort: Sort, originals: list[Reference]) -> Sort:
        """Return the sort of a deep copy, and add the copied objects to `originals`. Shared parts stay shared."""

        def copy(part: Sort) -> Sort:
            self.count_work()
            match part:
                case Nullable(inner):
                    return Nullable(copy(inner))
                case Struct():
                    return replace(part, parts=tuple(map(copy, part.parts)))
                case Collection():
                    return replace(part, item=copy(part.item), value=copy(part.value))
                case Reference():
                    originals.append(part)
                    content = copy(part.cell.content)
                    assert isinstance(content, Struct | Collection)
                    return self.allocate((site, part.cell), content, birth=0)
            if not is_scalar(part):
                raise NotEstablished(f"a copy of {describe(part)} is not analysed")
            return part

        return copy(sort)


def without_none(sort: Sort) -> Sort:
    """Return the sort of the values other than None."""
    if isinstance(sort, Nullable):
        return sort.inner
    return NOTHING if sort == NONE else sort


def _layout(struct: Struct) -> Hashable:
    return struct.kind, len(struct.parts), struct.names
