"""Converts a model's concrete Python values to tables of the SMT functions that encode them, and back.

`tabulate` turns the vector (4, 0) at `state.clock` into {(1,): 4, (2,): 0}, and the set {(2, 5)} into the predicate
{(2, 5): True}. If a step defines `state.clock(axis0)` as `state.clock(axis0) + 1`, a `ValueReader` then gives (5, 1).
The prover compares that with what Python has computed.
"""

from collections.abc import Callable
from functools import lru_cache
from itertools import combinations
from typing import Any

from precede.checker.support.job_caches import per_job
from precede.models.introspection import MAPPINGS
from ...smt.evaluation import Interpretation, Tables, compile_enumerator
from ...smt.terms import BOOL, GROUP, PROCESS, Definitions, Symbol, Term, from_bitmask, to_bitmask
from ..values import Maybe, Words
from . import shapes
from .concrete import FrozenDict, field_values, make_immutable_struct, to_plain
from .shapes import (
    ENTRY,
    QUEUE,
    SORTED,
    AnyOrder,
    Entries,
    Fields,
    Fixed,
    IndexPath,
    Padded,
    Scalar,
    Shape,
    Vector,
    non_key_shape,
    order_symbol,
)

Arguments = tuple[tuple[int, str], ...]
"""The arguments of a function that are fixed so far, each with its sort."""
_Writer = Callable[[Any, Tables, tuple[int, ...]], None]
"""Enters a value of one shape into the tables, at the arguments that are fixed so far."""


def tabulate(shape: Shape, value: Any, path: str, tables: Tables, at: Arguments = ()) -> None:
    """Enter a Python value of this shape into the tables of its functions."""
    write = _compile_writer(shape, path, tuple(sort for _, sort in at))
    write(value, tables, tuple(x for x, _ in at))


@per_job
@lru_cache(maxsize=4096)
def _compile_writer(shape: Shape, path: str, sorts: tuple[str, ...]) -> _Writer:
    """Build the writer for a shape, whose enclosing vectors and entries contribute arguments of these `sorts`.

    A proof tabulates thousands of values of each shape, so all that depends only on the shape is done here, once.
    """
    match shape:
        case Scalar():
            symbol = Symbol(path, sorts, shape.sort)

            def write_scalar(value: Any, tables: Tables, at: tuple[int, ...]) -> None:
                tables.setdefault(symbol, {})[at] = to_plain(value) - shape.offset

            return write_scalar
        case Fields():
            return _compile_fields(shape, path, sorts)
        case Vector():
            write_item = _compile_writer(shape.item, path, (*sorts, PROCESS))

            def write_vector(value: Any, tables: Tables, at: tuple[int, ...]) -> None:
                for p, item in enumerate(to_plain(value), 1):
                    write_item(item, tables, (*at, p))

            return write_vector
        case Entries():
            return _compile_entries(shape, path, sorts)
    return lambda value, tables, at: None  # a constant has no function


def _compile_fields(shape: Fields, path: str, sorts: tuple[str, ...]) -> _Writer:
    kind = shape.kind
    writers = [_compile_writer(part, name, sorts) for name, part in shape.with_paths(path)]

    def write(value: Any, tables: Tables, at: tuple[int, ...]) -> None:
        value = to_plain(value)
        if kind is Maybe:  # the parts are the flag "it is not None" and the value; None enters nothing into either
            if value is None:
                return
            value = True, value
        elif kind is Padded:
            value = value[0], value[1:]
        elif type(kind) is Words:  # one test for each word but the last
            value = tuple(value == word for word in kind[:-1])
        for write_part, item in zip(writers, field_values(value), strict=True):
            write_part(item, tables, at)

    return write


def _compile_entries(shape: Entries, path: str, sorts: tuple[str, ...]) -> _Writer:
    """The writer makes the predicate `path` true at each key, and enters the other parts into functions of that key.

    For a queue, the order predicate is true for each pair of an earlier and a later entry.
    """
    scalars = shape.keys()
    key_sorts = tuple(scalar.sort for scalar in scalars.values())
    present = Symbol(path, sorts + key_sorts, BOOL)
    ahead = Symbol(order_symbol(shape, path).name, sorts + key_sorts * 2, BOOL) if shapes.has_order(shape) else None
    write_rest = _compile_writer(non_key_shape(shape), path + ENTRY, present.takes)

    def write(value: Any, tables: Tables, at: tuple[int, ...]) -> None:
        if not (value := to_plain(value)):
            return
        entries = value.items() if isinstance(value, MAPPINGS) else value
        table = tables.setdefault(present, {})
        for item in entries:
            key = at + _read_key(scalars, item)
            table[key] = 1
            write_rest(item, tables, key)
        if ahead:
            for earlier, later in combinations([_read_key(scalars, item) for item in entries], 2):
                tables.setdefault(ahead, {})[at + earlier + later] = 1

    return write


def entry_key(shape: Entries, item: Any) -> Arguments:
    """Return the numbers that identify an entry of a collection."""
    scalars = shape.keys()
    return tuple((x, scalar.sort) for x, scalar in zip(_read_key(scalars, item), scalars.values(), strict=True))


def _read_key(scalars: dict[IndexPath, Scalar], item: Any) -> tuple[int, ...]:
    """Return the values that the `scalars` of `Entries.keys` have in an entry."""
    key = []
    for indexes, scalar in scalars.items():
        part = item
        for index in indexes:
            part = field_values(part)[index]
        key.append(to_bitmask(part) if scalar.sort == GROUP else to_plain(part) - scalar.offset)
    return tuple(key)


class ValueReader:
    """Rebuilds a value, in the form that `to_immutable` gives, from the definitions of its functions after a step.

    The `interpretation` has the tables of the functions before the step. `count` counts the terms that were evaluated.
    """

    def __init__(self, definitions: Definitions, interpretation: Interpretation) -> None:
        self.interpretation, self.count = interpretation, 0
        self._by_name = {symbol.name: (symbol.axes, term) for symbol, term in definitions.items()}

    def _evaluate(self, path: str, at: tuple[int, ...]) -> Any:
        """Return the value of the function named `path` for the arguments `at`. `axes` are its parameters."""
        axes, term = self._by_name[path]
        self.count += 1
        return self.interpretation.evaluate(term, dict(zip(axes, at, strict=True)))

    def read(self, shape: Shape, path: str, at: tuple[int, ...] = (), key: Any = None) -> Any:
        """Build the value of this shape from the functions whose names begin with `path`.

        Within an entry of a collection, the numbers of the key have no functions. `key` is then an iterator over them,
        and each part of the key takes the next one: with `iter((2, 5))`, a pair of integers is read as (2, 5).
        """
        match shape:
            case Fixed():
                return self.interpretation.evaluate(shape.value) if isinstance(shape.value, Term) else shape.value
            case Scalar() if shape == Scalar(GROUP):
                return from_bitmask(next(key))
            case Scalar():
                return (next(key) if key and shape.is_key else self._evaluate(path, at)) + shape.offset
            case Fields():
                return self._read_fields(shape, path, at, key)
            case Vector():
                return tuple(self.read(shape.item, path, (*at, p)) for p in self.interpretation.domains[PROCESS])
            case Entries():
                return self._read_collection(shape, path, at)

    def _read_fields(self, shape: Fields, path: str, at: tuple[int, ...], key: Any) -> Any:
        """Build an optional value, a padded vector, a string or a struct."""
        if shape.kind is Maybe:
            _, present = shape.parts
            return self.read(present, f"{path}.value", at) if self._evaluate(f"{path}.test", at) else None
        if shape.kind is Padded:  # a padded vector is never part of a key, so `key` is not passed on
            first, rest = (self.read(part, name, at) for name, part in shape.with_paths(path))
            return first, *rest
        parts = [self.read(part, name, at, key) for name, part in shape.with_paths(path)]
        return shape.kind.select(parts) if isinstance(shape.kind, Words) else make_immutable_struct(shape.kind, parts)

    def _read_collection(self, shape: Entries, path: str, at: tuple[int, ...]) -> Any:
        if shape.item is None:
            if shape.is_sequence:
                return ()
            return FrozenDict() if shape.kind is dict else frozenset()
        if shape.has_all_keys:
            return FrozenDict(
                self._read_entry(shape, path + ENTRY, at, (p,)) for p in self.interpretation.domains[PROCESS]
            )
        axes, has_key = self._by_name[path]
        known = self.interpretation.variables | dict(zip(axes, at, strict=False))
        # Enumerate candidates for the keys from the definition of the predicate, and keep those for which it holds.
        keys = compile_enumerator(axes[len(at) :], has_key)(self.interpretation, known)
        present = (key for key in keys if self._evaluate(path, at + key))
        entries = {key: self._read_entry(shape, path + ENTRY, at, key) for key in present}
        if shape.kind is QUEUE and shape.is_sender_queue:
            return tuple(entries[key] for key in sorted(entries))
        if shape.kind is QUEUE:
            return self._in_queue_order(entries, order_symbol(shape, path).name)
        if shape.kind is SORTED:
            return tuple(sorted(entries.values()))
        if shape.kind is AnyOrder:
            return AnyOrder(entries.values())
        return FrozenDict(entries.values()) if shape.kind is dict else frozenset(entries.values())

    def _in_queue_order(self, entries: dict[tuple[int, ...], Any], ahead: str) -> tuple[Any, ...]:
        """Arrange the entries, given by their keys. The position of each is the number of those `ahead` of it.

        If that is no total order, entries get lost here, and the comparison with Python fails as it should.
        """
        key_at = {sum(bool(self._evaluate(ahead, other + key)) for other in entries): key for key in entries}
        return tuple(entries[key_at[i]] for i in range(len(entries)) if i in key_at)

    def _read_entry(self, shape: Any, path: str, at: tuple[int, ...], key: tuple[int, ...]) -> Any:
        """Build the entry of a collection that has this key; for a dict, a pair (key, value)."""
        if shape.kind is not dict:
            return self.read(shape.item, path, at + key, iter(key))
        (key_path, key_shape), (value_path, value_shape) = shape.item.with_paths(path)
        return self.read(key_shape, key_path, at + key, iter(key)), self.read(value_shape, value_path, at + key)
