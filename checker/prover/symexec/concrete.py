"""Converts between a model's concrete Python values and tables of the SMT functions that encode them.

A shape (see `shapes`) is the inferred type of a stored value: `Scalar`, `Fields` (a tuple or record), `Vector` (one
item per process) or `Entries` (a set, dict or queue, whose entries are identified by their numbers, the *key*). A path
such as `state.clock` names the function of one part. `Words` lists the possible values of a varying string.
"""

from __future__ import annotations

from itertools import combinations
from typing import Any

from ..smt.evaluation import Interpretation, Tables, compile_enumerator, compile_term
from ..smt.terms import BOOL, GROUP, PROCESS, Definitions, Symbol, Term, from_bitmask, to_bitmask
from .shapes import AnyOrder, Entries, Fields, Fixed, Scalar, Shape, Vector, field_names, non_key_shape, order_symbol
from .values import Maybe, Words

Arguments = tuple[tuple[int, str], ...]
"""The arguments of a function that are fixed so far, each with its sort."""


def field_values(value: Any) -> tuple[Any, ...]:
    """Return the fields of a tuple or a dataclass."""
    return value if isinstance(value, tuple) else tuple(getattr(value, name) for name in field_names(type(value)))


def tabulate(shape: Shape, value: Any, path: str, tables: Tables, at: Arguments = ()) -> None:
    """Enter a Python value of this shape into the tables of its functions."""
    if isinstance(shape, Scalar):
        symbol = Symbol(path, tuple(sort for _, sort in at), shape.sort)
        tables.setdefault(symbol, {})[tuple(x for x, _ in at)] = value - shape.offset
    elif isinstance(shape, Fields) and shape.kind is Maybe:
        for (name, part), item in zip(shape.with_paths(path), () if value is None else (True, value), strict=False):
            tabulate(part, item, name, tables, at)
    elif isinstance(shape, Fields):
        value = tuple(value == word for word in shape.kind[:-1]) if isinstance(shape.kind, Words) else value
        for (name, part), item in zip(shape.with_paths(path), field_values(value), strict=True):
            tabulate(part, item, name, tables, at)
    elif isinstance(shape, Vector):
        for p, item in enumerate(value, 1):
            tabulate(shape.item, item, path, tables, (*at, (p, PROCESS)))
    elif isinstance(shape, Entries) and value:
        non_key = non_key_shape(shape)
        for item in value:
            key = (*at, *entry_key(shape, item))
            tabulate(Scalar(BOOL), True, path, tables, key)
            tabulate(non_key, item, f"{path}.entry", tables, key)
        for a, b in combinations(value, 2) if shape.kind is tuple else ():
            key_pair = at + entry_key(shape, a) + entry_key(shape, b)
            tabulate(Scalar(BOOL), True, order_symbol(shape, path).name, tables, key_pair)


def has_shape(shape: Shape | None, value: Any, processes: int) -> bool:
    """Return whether a Python value has this shape."""
    if shape is None or isinstance(shape, Fixed):
        return shape is not None and bool(value == shape.value)
    if isinstance(shape, Scalar):
        return type(value) is (bool if shape.sort == BOOL else int)
    if type(value) is not (tuple if shape.kind is sorted else shape.kind):
        return False
    if isinstance(shape, Fields):
        parts = field_values(value)
        return len(parts) == len(shape.parts) and all(map(has_shape, shape.parts, parts, [processes] * len(parts)))
    has_length = isinstance(shape, Entries) or len(value) == processes
    return (has_length) and all(has_shape(shape.item, x, processes) for x in value)


def integers_in(value: Any) -> set[int]:
    """Return all integers in a Python value."""
    if isinstance(value, int):
        return {int(value)}
    return set().union(*map(integers_in, value if isinstance(value, frozenset) else field_values(value)))


def entry_key(shape: Entries, item: Any) -> Arguments:
    """Return the numbers that identify an entry of a collection."""
    found = ((_part(item, indexes), scalar) for indexes, scalar in shape.keys().items())
    return tuple((to_bitmask(x) if scalar.sort == GROUP else x - scalar.offset, scalar.sort) for x, scalar in found)


def _part(value: Any, indexes: tuple[int, ...]) -> Any:
    return _part(field_values(value)[indexes[0]], indexes[1:]) if indexes else value


class ValueReader:
    """Reconstructs a Python value by evaluating function definitions. `count` is the number of evaluations."""

    def __init__(self, definitions: Definitions, interpretation: Interpretation) -> None:
        self.interpretation, self.count = interpretation, 0
        self._by_name = {symbol.name: (symbol.axes, term) for symbol, term in definitions.items()}

    def _evaluate(self, path: str, at: tuple[int, ...]) -> Any:
        axes, term = self._by_name[path]
        self.count += 1
        return self.interpretation.evaluate(term, dict(zip(axes, at, strict=True)))

    def read(self, shape: Shape, path: str, at: tuple[int, ...] = (), key: Any = None) -> Any:
        """Build the value of this shape from the functions under `path`; `key` yields the numbers of an entry's key."""
        if isinstance(shape, Fixed):
            return self.interpretation.evaluate(shape.value) if isinstance(shape.value, Term) else shape.value
        if shape == Scalar(GROUP):
            return from_bitmask(next(key))
        if isinstance(shape, Scalar):
            return (next(key) if key and shape.is_key else self._evaluate(path, at)) + shape.offset
        if isinstance(shape, Fields) and shape.kind is Maybe:
            return self.read(shape.parts[1], f"{path}.value", at) if self._evaluate(f"{path}.test", at) else None
        if isinstance(shape, Fields):
            parts = [self.read(part, name, at, key) for name, part in shape.with_paths(path)]
            if isinstance(shape.kind, Words):
                return shape.kind.select(parts)
            names = field_names(shape.kind)
            return shape.kind(**dict(zip(names, parts, strict=True))) if names else shape.kind(parts)
        if isinstance(shape, Vector):
            return shape.kind(self.read(shape.item, path, (*at, p)) for p in self.interpretation.domains[PROCESS])
        if shape.item is None:
            return () if shape.kind in (tuple, sorted, AnyOrder) else frozenset()
        axes, has_key = self._by_name[path]
        known = self.interpretation.variables | dict(zip(axes, at, strict=False))
        keys = compile_enumerator(axes[len(at) :], has_key, compile_term)(self.interpretation, known)
        present = (x for x in keys if self._evaluate(path, at + x))
        found = {x: self.read(shape.item, f"{path}.entry", at + x, iter(x)) for x in present}
        if shape.kind is AnyOrder:
            return AnyOrder(found.values())
        if shape.kind is not tuple:
            return tuple(sorted(found.values())) if shape.kind is sorted else frozenset(found.values())
        by_rank = {sum(bool(self._evaluate(order_symbol(shape, path).name, x + y)) for x in found): y for y in found}
        return tuple(found[by_rank[i]] for i in range(len(found)) if i in by_rank)
