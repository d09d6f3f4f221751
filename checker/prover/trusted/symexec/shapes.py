"""Encodes stored Python values as SMT functions, because Z3 cannot hold a collection of unknown size in a variable.

A *shape* is the inferred type of a value, and decides the encoding. Each function is named by its *path*:

    state.M, a matrix:             state.M(p, q): an integer
    state.log, {((k, t), Dests)}:  state.log(k, t): there is an entry with this *key*; one more function has its Dests
    state.Q, a queue:              as a set, plus state.Q.ahead(key, other key); its entries must all differ

`arbitrary_value` builds the value before a step from such functions, and `to_cells` defines them after the step. A
*group* is a set of processes as a single term.

The key of an entry consists of the numbers and Booleans in it, outside nested collections; for a dict, those of its
key. The parameters of a function are its *axes*, and a `Cell` is the definition of one function in terms of them. After
`M[me][k] = 0`, the cell of state.M is "0 if (axis0, axis1) == (me, k), else state.M(axis0, axis1)".

`infer_shape` gives the shape of one value, and `join` a shape that covers two. In the functions below, `at` has the
arguments that the enclosing vectors and entries contribute.
"""

from __future__ import annotations

from collections import Counter, deque
from collections.abc import Callable, Iterator
from contextlib import suppress
from dataclasses import dataclass, replace
from functools import reduce
from itertools import combinations
from typing import Any

from ..smt import terms as smt
from ..smt.terms import BOOL, INT, PROCESS, Symbol, Term
from . import magnitudes
from . import values as sym
from .classes import field_names as field_names
from .item_order import begins_with_variables
from .rewrite_advice import BUFFER_LOOP
from .values import Branch, SymCollection, SymString, SymTuple, Unsupported, Value, Words, is_word, possible_words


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
        if self.sort == smt.GROUP:
            return sym.group_members(term)
        return smt.plus(smt.RANK(term), self.offset) if self.sort == PROCESS else term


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


class Padded:
    """The `kind` of the Fields that encode a sequence of n + 1 items: its first item, and a vector."""

    _fields = ("first", "rest")


@dataclass(frozen=True)
class Entries:
    """The shape of a set, a dict, a queue (`kind` is tuple), a sorted tuple (sorted) or another tuple (AnyOrder).

    `item` is None while the collection has only been seen empty. `variant` is list or deque for such a sequence, and
    the `Default` of a Counter or a defaultdict.
    """

    kind: Any
    item: Shape | None
    variant: Any = None
    is_ordered: bool = False
    """For a dict, whether the order of insertion is tracked, as that of a queue is (see `batches`)."""
    is_heap: bool = False
    """For AnyOrder, whether `heapq` has arranged the list."""

    def __post_init__(self) -> None:
        if has_optional(self.item):
            raise Unsupported("a part of an entry is None at times, or a text that varies", "write numbers, 0 for none")

    def keys(self) -> dict[tuple[int, ...], Scalar]:
        """Return the scalars that identify an entry, by their index paths in it."""
        return {at: part for at, part in _key_scalars(self.item, ()) if self.kind is not dict or at[0] == 0}


class AnyOrder(tuple[Any, ...]):
    """A tuple whose order the formulas do not track. It equals each tuple with the same items."""

    __slots__ = ()

    def __eq__(self, other: object) -> bool:
        return isinstance(other, tuple) and Counter(self) == Counter(other)

    def __hash__(self) -> int:
        return hash(frozenset(self))


Shape = Fixed | Scalar | Fields | Vector | Entries


def has_optional(shape: Shape | None) -> bool:
    """Return whether a value of this shape, or a part of it, is optional or a varying string."""
    if isinstance(shape, Vector):
        return has_optional(shape.item)
    return isinstance(shape, Fields) and (
        shape.kind is sym.Maybe or isinstance(shape.kind, Words) or any(map(has_optional, shape.parts))
    )


def _key_scalars(shape: Shape | None, indexes: tuple[int, ...]) -> Iterator[tuple[tuple[int, ...], Scalar]]:
    if isinstance(shape, Scalar) and shape.is_key:
        yield indexes, shape
    elif isinstance(shape, Fields) and shape.kind is not Padded:
        for i, part in enumerate(shape.parts):
            yield from _key_scalars(part, (*indexes, i))


def walk_shapes(*shapes: Shape | None) -> Iterator[Shape]:
    """Yield the shapes and all shapes nested in them."""
    for shape in filter(None, shapes):
        yield shape
        yield from walk_shapes(*shape.parts) if isinstance(shape, Fields) else walk_shapes(getattr(shape, "item", None))


def has_groups(*shapes: Shape | None) -> bool:
    """Return whether a set of processes is the key of an entry in one of the shapes."""
    return Scalar(smt.GROUP) in walk_shapes(*shapes)


Require = Callable[[Term, str], None]
"""A callback that records a proof obligation, with its description."""


def _make_optional(shape: Shape) -> Fields:
    if has_queue(shape):
        raise Unsupported("a stored value is a queue or None", "write () for none")
    return shape if isinstance(shape, Fields) and shape.kind is sym.Maybe else Fields(sym.Maybe, (Scalar(BOOL), shape))


def infer_state_shape(value: Value, fixed: tuple[Term, ...] = ()) -> Shape:
    """Like `infer_shape`, for the state of a model with buffers: a field may also be a list of unknown order."""
    if isinstance(value, SymTuple):
        return Fields(value.kind, tuple(infer_state_shape(item, fixed) for item in value.items))
    if not isinstance(value, SymCollection) or value.kind not in (list, deque):
        return infer_shape(value, fixed)
    if value.vector or value.padded or value.ordered or value.ascending:
        return infer_shape(value, fixed)
    items = [infer_shape(branch.item) for branch in value.branches]
    return Entries(AnyOrder, reduce(join, items) if items else None, value.kind, is_heap=value.is_heap)


def infer_shape(value: Value, fixed: tuple[Term, ...] = ()) -> Shape:
    """Infer a value's shape; the terms `fixed` are expected never to change. Raises Unsupported if it has none."""
    if isinstance(value, sym.Untracked) and value.fields:
        return Fixed(value)
    if value is None or isinstance(value, str) or value is sym.LOGGER or value in fixed:
        return Fixed(value)
    if isinstance(value, Term):
        number = smt.as_process(value)
        return Scalar(PROCESS, number.offset) if number else Scalar(value.sort)
    if isinstance(value, sym.Maybe):
        return _make_optional(infer_shape(value.value))
    if isinstance(value, SymString):
        return Fields(Words(value.words), (Scalar(BOOL),) * len(value.tests))
    if isinstance(value, SymTuple):
        return Fields(value.kind, tuple(infer_shape(item, fixed) for item in value.items))
    if sym.is_vector(value) and value.kind in sym.VECTOR_KINDS:
        return Vector(value.kind, infer_shape(value.branches[0].item))
    if sym.is_padded(value) and value.kind in sym.VECTOR_KINDS:
        return Fields(Padded, tuple(map(infer_shape, sym.unpad(value))))
    if sym.is_a(value, dict, *sym.SETS) or (sym.is_a(value, *sym.SEQUENCES) and (value.ordered or value.ascending)):
        item = None
        for branch in value.branches:
            item = join(item, infer_shape(branch.item) if value.ordered else _entry_shape(branch.item))
        if value.kind in sym.SEQUENCES:
            return Entries(sorted if value.ascending else tuple, item, _variant(value.kind))
        is_ordered = value.kind is dict and value.ordered and not value.default
        return Entries(value.kind, item, value.default, is_ordered)
    may_be_buffer = sym.is_a(value, list, deque)
    advice = f"for a buffer, {BUFFER_LOOP}; otherwise {STORABLE_ADVICE}" if may_be_buffer else STORABLE_ADVICE
    raise Unsupported(f"{sym.describe(value)} is stored", advice)


def _variant(kind: type) -> type | None:
    return None if kind is tuple else kind


def sequence_class(shape: Shape | None) -> type | None:
    """Return tuple, list or deque if the shape is such a sequence and no vector; else None."""
    if isinstance(shape, Entries) and shape.kind in (tuple, sorted, AnyOrder):
        return shape.variant or tuple
    return shape.kind if isinstance(shape, Fields) and shape.kind in (tuple, list) else None


def _entry_shape(item: Value) -> Shape:
    """Infer the shape of an entry. In g, (g, x) and ((g, k), x), a set of processes g belongs to the key."""
    shape, processes, group = infer_shape(item), Entries(frozenset, Scalar(PROCESS)), Scalar(smt.GROUP)
    if not isinstance(shape, Fields) or len(shape.parts) != 2 or isinstance(shape.parts[1], Fields):
        return group if shape == processes else shape
    key, rest = shape.parts
    if isinstance(key, Fields) and Scalar(INT) not in key.parts:
        key = Fields(key.kind, tuple(group if part == processes else part for part in key.parts))
    return Fields(shape.kind, (group if key == processes else key, rest))


def widen(known: Shape | None, value: Value, fixed: tuple[Term, ...] = ()) -> Shape:
    """Widen a shape to cover this value, for a model without queues: tuples of varying length lose their order."""
    # Go into records and vectors part by part, since a sequence of varying length may lie within.
    if isinstance(value, SymTuple) and (known is None or (isinstance(known, Fields) and known.kind is value.kind)):
        before = known.parts if known else (None,) * len(value.items)
        if len(before) == len(value.items):
            return Fields(value.kind, tuple(widen(a, b, fixed) for a, b in zip(before, value.items, strict=True)))
    kind: Any = value.kind if sym.is_a(value, *sym.SEQUENCES) else None
    if (
        sym.is_vector(value)
        and kind in (tuple, list)
        and (not known or (isinstance(known, Vector) and known.kind is kind))
    ):
        return Vector(kind, widen(getattr(known, "item", None), value.branches[0].item))
    if sym.is_padded(value) and kind and (not known or getattr(known, "kind", None) is Padded):
        return widen(known, SymTuple(Padded, sym.unpad(value)))
    if not kind or (known and sequence_class(known) is not kind):
        return join(known, infer_shape(value, fixed))
    with suppress(Unsupported):
        if not has_queue(joined := join(known, infer_shape(value))):
            return joined
    # The join would be a queue, or does not exist: keep the items of both, without their order.
    items = (*sym.branches(arbitrary_value(known, "") if known else sym.tuple_of()), *sym.branches(value))
    is_heap = _is_heap_or_empty(value) and (not known or _is_heap_or_empty(arbitrary_value(known, "")))
    item = reduce(join, (_entry_shape(b.item) for b in items)) if items else None
    return Entries(AnyOrder, item, _variant(kind), is_heap=is_heap and kind is list and item is not None)


def _is_heap_or_empty(value: Value) -> bool:
    return getattr(value, "is_heap", False) or not any(sym.branches(value))


STORABLE_ADVICE = "store numbers, lists with one item for each process, dicts, sets, and objects that hold these"


def join(a: Shape | None, b: Shape) -> Shape:
    """Return a shape that covers the values of both. Raises Unsupported if there is none."""
    if a is None or a == b or (isinstance(b, Scalar) and a == Scalar(b.sort, is_key=False)):
        return a or b
    a, b = (infer_shape(s.value) if isinstance(s, Fixed) else s for s in (a, b))  # a number that is not fixed after all
    if Fixed(None) in (a, b):
        return _make_optional(b if a == Fixed(None) else a)
    if _is_maybe(a) or _is_maybe(b):
        return _make_optional(join(_without_none(a), _without_none(b)))
    return _join_strings(a, b) or _join_part_by_part(a, b) or _join_collections(a, b)


def _is_maybe(shape: Shape) -> bool:
    return isinstance(shape, Fields) and shape.kind is sym.Maybe


def _without_none(shape: Shape) -> Shape:
    """Return the shape of an optional value in the case that it is there."""
    _, present = _make_optional(shape).parts
    return present


def _join_strings(a: Shape, b: Shape) -> Shape | None:
    """Return the shape of a string that may be any word of either; None unless both are strings."""
    texts: list[Any] = [s.value if isinstance(s, Fixed) else getattr(s, "kind", None) for s in (a, b)]
    if not all(isinstance(text, str | Words) for text in texts):
        return None
    words = possible_words(*texts)
    return Fields(Words(words), (Scalar(BOOL),) * (len(words) - 1))  # the last word needs no test


def _join_part_by_part(a: Shape, b: Shape) -> Shape | None:
    """Join two numbers, two vectors, or two records of one class and length; return None for other shapes."""
    if isinstance(a, Scalar) and isinstance(b, Scalar) and {a.sort, b.sort} <= {INT, PROCESS}:
        return a if a == b else Scalar(INT)
    if isinstance(a, Fields) and isinstance(b, Fields) and a.kind is b.kind and len(a.parts) == len(b.parts):
        return Fields(a.kind, tuple(map(join, a.parts, b.parts)))
    if isinstance(a, Vector) and isinstance(b, Vector) and a.kind is b.kind:
        return Vector(a.kind, join(a.item, b.item))
    return None


def _join_collections(a: Shape, b: Shape) -> Shape:
    """Join two collections of one class. Sequences of different lengths make a queue. Raises Unsupported for others."""
    if (kind := sequence_class(a)) and kind is sequence_class(b):
        if Fields(kind, ()) in (a, b) and any(isinstance(s, Entries) and s.kind is sorted for s in (a, b)):
            return a if isinstance(a, Entries) else b  # an empty sequence is sorted too
        a, b = _as_queue(a), _as_queue(b)
        if isinstance(a, Entries) and isinstance(b, Entries) and AnyOrder in (a.kind, b.kind):
            is_heap = all(one.is_heap or one.item is None for one in (a, b)) and (a.is_heap or b.is_heap)
            return Entries(AnyOrder, join(a.item, b.item) if b.item else a.item, a.variant, is_heap=is_heap)
    if isinstance(a, Entries) and isinstance(b, Entries) and (a.kind, a.variant) == (b.kind, b.variant):
        is_ordered = b.is_ordered and (a.is_ordered or a.item is None)
        return a if b.item is None else replace(a, item=join(a.item, b.item), is_ordered=is_ordered)
    first, second = (sym.describe(arbitrary_value(s, "")) for s in (a, b))
    raise Unsupported(f"a stored value is {first} at one time and {second} at another", STORABLE_ADVICE)


def _as_queue(sequence: Shape) -> Shape:
    """Let the shape of a sequence forget its length."""
    if not isinstance(sequence, Fields):
        return sequence
    return Entries(tuple, reduce(join, sequence.parts) if sequence.parts else None, _variant(sequence.kind))


def has_queue(shape: Shape | None) -> bool:
    """Return whether a value of this shape is or contains a queue."""
    if isinstance(shape, Fields):
        return any(map(has_queue, shape.parts))
    is_queue = isinstance(shape, Entries) and has_order(shape)
    return is_queue or (isinstance(shape, Vector | Entries) and has_queue(shape.item))


def has_order(shape: Entries) -> bool:
    """Return whether the formulas track the order of the entries."""
    return shape.kind is tuple or shape.is_ordered


def order_symbol(shape: Entries, path: str) -> Symbol:
    """Return the predicate on two keys of a queue that says whether the first entry is ahead of the second."""
    return Symbol(f"{path}.ahead", tuple(key.sort for key in shape.keys().values()) * 2, BOOL)


def get_part(value: Value, indexes: tuple[int, ...]) -> Value:
    """Return the part of nested tuples at a path of indexes."""
    return get_part(value.items[indexes[0]], indexes[1:]) if indexes else value


def _with_parts(value: Value, parts: dict[tuple[int, ...], Term], indexes: tuple[int, ...] = ()) -> Value:
    if isinstance(value, SymTuple):
        items = tuple(_with_parts(x, parts, (*indexes, i)) for i, x in enumerate(value.items))
        return sym.with_origins(SymTuple(value.kind, items), value.origins)
    return parts.get(indexes, value)


def _apply_symbol(path: str, at: tuple[Term, ...], sort: str) -> Term:
    return Symbol(path, tuple(a.sort for a in at), sort)(*at)


def arbitrary_value(shape: Shape, path: str, at: tuple[Term, ...] = ()) -> Value:
    """Return an arbitrary value of this shape, made of uninterpreted functions whose names begin with `path`."""
    if isinstance(shape, Fixed):
        return shape.value
    if isinstance(shape, Scalar):
        return shape.value(_apply_symbol(path, at, shape.sort))
    if isinstance(shape, Fields):
        parts = tuple(arbitrary_value(part, name, at) for name, part in shape.with_paths(path))
        if isinstance(shape.kind, Words):
            return SymString(shape.kind, parts)
        if shape.kind is Padded:
            return sym.pad(*parts)
        return sym.Maybe(*parts) if shape.kind is sym.Maybe else SymTuple(shape.kind, parts)
    if isinstance(shape, Vector):
        return sym.vector(shape.kind, lambda p: arbitrary_value(shape.item, path, (*at, p)))
    kind = sequence_class(shape) or shape.kind
    default = shape.variant if kind is dict else None
    if shape.kind is sorted:
        found = arbitrary_value(Entries(set, shape.item), path, at).branches
        return SymCollection(kind, found, ascending=True, by_variables=begins_with_variables(found))
    if shape.kind is AnyOrder:
        return SymCollection(kind, arbitrary_value(Entries(set, shape.item), path, at).branches, is_heap=shape.is_heap)
    if shape.item is None:
        return sym.with_default(SymCollection(kind, (), ordered=shape.kind is tuple), default)
    bound = tuple(smt.fresh(key.sort) for key in shape.keys().values())
    item = _with_parts(arbitrary_value(shape.item, f"{path}.entry", (*at, *bound)), _key_values(shape, bound))
    branch = Branch(bound, _apply_symbol(path, (*at, *bound), BOOL), item)
    if not has_order(shape):
        return sym.with_default(SymCollection(kind, (branch,), distinct=True), default)
    if at:
        what = f"a {kind.__name__} of varying length is kept in a collection"
        raise Unsupported(what, f"make it a field of the state, or a set; for a buffer, {BUFFER_LOOP}")
    return SymCollection(kind, (branch._replace(ahead=order_symbol(shape, path)),), ordered=True)


def _key_values(shape: Entries, key: tuple[Term, ...]) -> dict[tuple[int, ...], Term]:
    """Return the Python value of each part of a key, by its index path in the entry."""
    return {indexes: scalar.value(k) for (indexes, scalar), k in zip(shape.keys().items(), key, strict=True)}


def _find_entry(shape: Entries, value: SymCollection, key: tuple[Term, ...], require: Require) -> tuple[Term, Value]:
    """Return the formula "the collection has this key", and the entry, or None if it never has the key."""
    parts = _key_values(shape, key)
    for branch in value.branches if isinstance(value, SymCollection) else sym.branches(value):
        if branch.test is not smt.FALSE:
            magnitudes.recorded.note_stored(magnitudes.KEYS, *(get_part(branch.item, at) for at in parts))
    # Each branch gives at most one entry for the key. Where two branches give one, these must be equal.
    keyed = (b._replace(item=_with_parts(b.item, parts), ahead=None) for b in _restrict_to_key(shape, value, key))
    unique = SymCollection(object, tuple(_make_unique(branch, require) for branch in keyed))
    cases = sym.find_by_key(unique, lambda _: smt.TRUE)
    for (one, a), (other, b) in combinations(cases, 2):
        are_equal = smt.FALSE
        with suppress(Unsupported):  # objects that `==` does not compare by their contents must exclude each other
            are_equal = sym.equal(a, b)
        require(smt.implies(smt.and_(one, other), are_equal), "two entries with the same key are equal")
    return smt.or_(*(test for test, _ in cases)), sym.merge_cases(cases) if cases else None


def _make_unique(branch: Branch, require: Require) -> Branch:
    """Narrow a branch for one key to one entry. If a number stays open, as in dict(pairs), require it to be unique."""
    solution, test = smt.solve(branch.bound, branch.test)
    item, unsolved = sym.substitute(branch.item, solution), [x for x in branch.bound if x not in solution]
    if [x.sort for x in unsolved] != [INT] or not any(unsolved[0] in term.free for term in sym.terms_of(item)):
        return branch
    greatest = smt.greatest(unsolved[0], test)
    require(smt.implies(test, smt.eq(unsolved[0], greatest)), "two entries with the same key are equal")
    return Branch((), smt.exists(unsolved, test), sym.substitute(item, {unsolved[0]: greatest}))


def deduplicate(value: SymCollection, require: Require) -> SymCollection:
    """Rewrite a set or a dict as one branch that yields each entry once."""
    if value.distinct or [b.bound for b in value.branches] in ([], [()]):
        return value
    shape = infer_shape(value)
    assert isinstance(shape, Entries)
    key = tuple(smt.fresh(scalar.sort) for scalar in shape.keys().values())
    test, item = _find_entry(shape, value, key, require)
    found = SymCollection(value.kind, () if test is smt.FALSE else (Branch(key, test, item),), distinct=True)
    return sym.with_default(found, value.default)


@dataclass(frozen=True)
class Cell:
    """The definition of one function of a stored value: its `value`, and when the enclosing entries are `present`."""

    symbol: Symbol
    value: Term
    present: Term


def to_cells(
    shape: Shape, value: Value, path: str, require: Require, at: tuple[Term, ...] = (), present: Term = smt.TRUE
) -> Iterator[Cell]:
    """Define the functions of `arbitrary_value(shape, path)` so that it equals `value`. None is an absent entry."""
    if isinstance(shape, Scalar):
        if value is None:
            value = {BOOL: smt.FALSE, INT: smt.ZERO, PROCESS: smt.variable("me", PROCESS)}[shape.sort]
        elif shape.sort == PROCESS:
            number = smt.as_process(value)
            assert number is not None and number.offset == shape.offset
            value = number.process
        magnitudes.recorded.note_stored(path, value)
        yield Cell(_apply_symbol(path, at, shape.sort).data, value, present)
    elif isinstance(shape, Fields) and shape.kind is sym.Maybe:
        has, value = sym.split_optional(value)
        yield Cell(_apply_symbol(f"{path}.test", at, BOOL).data, has, present)
        _, inner = shape.parts
        # While the value is None, its functions have fixed blank values, so that None has a single encoding.
        given, blank = (to_cells(inner, x, f"{path}.value", require, at, present) for x in (value, None))
        for a, b in zip(given, blank, strict=True):
            yield Cell(a.symbol, smt.ite(has, a.value, b.value), a.present)
    elif isinstance(shape, Fields):
        if isinstance(shape.kind, Words) and value is not None:
            value = sym.tuple_of(*(is_word(value, word) for word in shape.kind))
        if shape.kind is Padded and value is not None:
            value = sym.tuple_of(*sym.unpad(value))
        for i, (name, part) in enumerate(shape.with_paths(path)):
            yield from to_cells(part, value and value.items[i], name, require, at, present)
    elif isinstance(shape, Vector):
        axis = smt.variable(f"axis{len(at)}", PROCESS)
        yield from to_cells(shape.item, value and value.at(axis), path, require, (*at, axis), present)
    elif isinstance(shape, Entries) and shape.item is not None:
        key = tuple(smt.variable(f"axis{i}", scalar.sort) for i, scalar in enumerate(shape.keys().values(), len(at)))
        entries = value or SymCollection(set, ())
        test, item = _find_entry(shape, entries, key, lambda c, text: require(smt.implies(present, c), text))
        yield Cell(_apply_symbol(path, (*at, *key), BOOL).data, test, present)
        yield from to_cells(non_key_shape(shape), item, f"{path}.entry", require, (*at, *key), smt.and_(present, test))
        if shape.kind in (tuple, sorted, AnyOrder):
            twice = sym.has_several(_restrict_to_key(shape, value or sym.tuple_of(), key))
            require(smt.not_(smt.and_(present, twice)), "no two entries of a stored tuple have the same numbers")
        if has_order(shape):
            yield _order_cell(shape, value or sym.tuple_of(), order_symbol(shape, path))


def _restrict_to_key(shape: Entries, value: Value, key: tuple[Term, ...]) -> list[Branch]:
    """Return the branches of a collection, restricted to the entries with this key."""
    parts = _key_values(shape, key).items()
    found = ((b, [sym.equal(get_part(b.item, at), x) for at, x in parts]) for b in sym.branches(value))
    return [b._replace(test=smt.and_(b.test, *has_key)) for b, has_key in found]


def _order_cell(shape: Entries, value: Value, ahead: Symbol) -> Cell:
    """Define a queue's `ahead` predicate: an earlier branch comes first, and each branch keeps its own order."""
    # The predicate takes two keys, one after the other.
    half = len(ahead.takes) // 2
    firsts, seconds = (_restrict_to_key(shape, value, key) for key in (ahead.axes[:half], ahead.axes[half:]))
    cases = [
        smt.exists(a.bound + b.bound, smt.and_(a.test, b.test, smt.TRUE if i < j else a.is_ahead_of(b)))
        for i, a in enumerate(firsts)
        for j, b in enumerate(seconds[i:], i)
    ]
    return Cell(ahead, smt.or_(*cases), smt.TRUE)


def non_key_shape(shape: Entries) -> Shape:
    """Return the shape of an entry with the parts of its key blanked out."""
    keys = shape.keys()

    def visit(part: Any, indexes: tuple[int, ...]) -> Shape:
        if isinstance(part, Fields):
            return Fields(part.kind, tuple(visit(inner, (*indexes, i)) for i, inner in enumerate(part.parts)))
        return Fixed(None) if indexes in keys else part

    return visit(shape.item, ())
