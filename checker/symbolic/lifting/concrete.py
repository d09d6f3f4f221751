"""Converts between a model's concrete Python values and tables of the functions that represent their shape."""

from __future__ import annotations

from itertools import combinations
from typing import Any

from .evaluation import Tables, World, compiled
from .groups import bits, members
from .shape_types import AnyOrder
from .shapes import Entries, Fields, Fixed, Scalar, Shape, Vector, ahead_in, beside_keys, field_names
from .terms import BOOL, GROUP, PROCESS, Definitions, Symbol, Term
from .texts import Words
from .values import Maybe
from .witnesses import witnesses

At = tuple[tuple[int, str], ...]
"""The arguments of a function that are fixed so far, each with its sort."""


def parts_of(value: Any) -> tuple[Any, ...]:
    """Return the fields of a tuple or a dataclass."""
    return value if isinstance(value, tuple) else tuple(getattr(value, name) for name in field_names(type(value)))


def tabulate(shape: Shape, value: Any, path: str, tables: Tables, at: At = ()) -> None:
    """Enter a Python value of this shape into the tables of its functions."""
    if isinstance(shape, Scalar):
        symbol = Symbol(path, tuple(sort for _, sort in at), shape.sort)
        tables.setdefault(symbol, {})[tuple(x for x, _ in at)] = value - shape.offset
    elif isinstance(shape, Fields) and shape.kind is Maybe:
        for (name, part), item in zip(shape.named(path), () if value is None else (True, value), strict=False):
            tabulate(part, item, name, tables, at)
    elif isinstance(shape, Fields):
        value = tuple(value == word for word in shape.kind[:-1]) if isinstance(shape.kind, Words) else value
        for (name, part), item in zip(shape.named(path), parts_of(value), strict=True):
            tabulate(part, item, name, tables, at)
    elif isinstance(shape, Vector):
        for p, item in enumerate(value, 1):
            tabulate(shape.item, item, path, tables, (*at, (p, PROCESS)))
    elif isinstance(shape, Entries) and value:
        rest = beside_keys(shape)
        for item in value:
            key = (*at, *key_of(shape, item))
            tabulate(Scalar(BOOL), True, path, tables, key)
            tabulate(rest, item, f"{path}.entry", tables, key)
        for a, b in combinations(value, 2) if shape.kind is tuple else ():
            tabulate(Scalar(BOOL), True, ahead_in(shape, path).name, tables, at + key_of(shape, a) + key_of(shape, b))


def fits(shape: Shape | None, value: Any, processes: int) -> bool:
    """Return whether a Python value has this shape."""
    if shape is None or isinstance(shape, Fixed):
        return shape is not None and bool(value == shape.value)
    if isinstance(shape, Scalar):
        return type(value) is (bool if shape.sort == BOOL else int)
    if type(value) is not (tuple if shape.kind is sorted else shape.kind):
        return False
    if isinstance(shape, Fields):
        parts = parts_of(value)
        return len(parts) == len(shape.parts) and all(map(fits, shape.parts, parts, [processes] * len(parts)))
    return (isinstance(shape, Entries) or len(value) == processes) and all(
        fits(shape.item, x, processes) for x in value
    )


def integers_of(value: Any) -> set[int]:
    """Return all integers in a Python value."""
    if isinstance(value, int):
        return {int(value)}
    return set().union(*map(integers_of, value if isinstance(value, frozenset) else parts_of(value)))


def key_of(shape: Entries, item: Any) -> At:
    """Return the numbers that identify an entry of a collection."""
    found = ((_part(item, place), scalar) for place, scalar in shape.keys().items())
    return tuple((bits(x) if scalar.sort == GROUP else x - scalar.offset, scalar.sort) for x, scalar in found)


def _part(value: Any, place: tuple[int, ...]) -> Any:
    return _part(parts_of(value)[place[0]], place[1:]) if place else value


class Reader:
    """Reconstructs a Python value by evaluating function definitions. `count` is the number of evaluations."""

    def __init__(self, definitions: Definitions, world: World) -> None:
        self.world, self.count = world, 0
        self._by_name = {symbol.name: (symbol.axes, term) for symbol, term in definitions.items()}

    def _cell(self, path: str, at: tuple[int, ...]) -> Any:
        axes, term = self._by_name[path]
        self.count += 1
        return self.world.value(term, dict(zip(axes, at, strict=True)))

    def read(self, shape: Shape, path: str, at: tuple[int, ...] = (), key: Any = None) -> Any:
        """Build the value of this shape from the functions under `path`; `key` yields the numbers of an entry's key."""
        if isinstance(shape, Fixed):
            return self.world.value(shape.value) if isinstance(shape.value, Term) else shape.value
        if shape == Scalar(GROUP):
            return members(next(key))
        if isinstance(shape, Scalar):
            return (next(key) if key and shape.is_key else self._cell(path, at)) + shape.offset
        if isinstance(shape, Fields) and shape.kind is Maybe:
            return self.read(shape.parts[1], f"{path}.value", at) if self._cell(f"{path}.test", at) else None
        if isinstance(shape, Fields):
            parts = [self.read(part, name, at, key) for name, part in shape.named(path)]
            if isinstance(shape.kind, Words):
                return shape.kind.chosen(parts)
            names = field_names(shape.kind)
            return shape.kind(**dict(zip(names, parts, strict=True))) if names else shape.kind(parts)
        if isinstance(shape, Vector):
            return shape.kind(self.read(shape.item, path, (*at, p)) for p in self.world.domains[PROCESS])
        if shape.item is None:
            return () if shape.kind in (tuple, sorted, AnyOrder) else frozenset()
        axes, has = self._by_name[path]
        keys = witnesses(axes[len(at) :], has, compiled)(
            self.world, self.world.variables | dict(zip(axes, at, strict=False))
        )
        found = {x: self.read(shape.item, f"{path}.entry", at + x, iter(x)) for x in keys if self._cell(path, at + x)}
        if shape.kind is AnyOrder:
            return AnyOrder(found.values())
        if shape.kind is not tuple:
            return tuple(sorted(found.values())) if shape.kind is sorted else frozenset(found.values())
        places = {sum(bool(self._cell(ahead_in(shape, path).name, x + y)) for x in found): y for y in found}
        return tuple(found[places[i]] for i in range(len(found)) if i in places)
