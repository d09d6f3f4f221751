"""Shapes: the types of stored values, which decide how a value is encoded as SMT functions.

    state.M, a matrix              Vector(Vector(Scalar))   state.M(p, q): an integer
    state.seen, a set of (k, t)    Entries(set, Fields)     state.seen(k, t): whether the set has this entry
    state.Q, a queue               Entries(QUEUE, ...)      as for a set, and state.Q.ahead(key, other key)

An *entry key* consists of the numbers and Booleans in the entry, outside nested collections; for a dict, those of
its key. `arbitrary_value` builds the most general value of a shape from such functions, and a method is executed on
that.
"""

from collections import Counter, defaultdict
from collections.abc import Iterator
from dataclasses import dataclass
from functools import lru_cache
from typing import Any

from precede.checker.support.job_caches import per_job
from precede.models import Message
from ...smt import terms as smt
from ...smt.terms import BOOL, INT, PROCESS, Symbol, Term
from .. import values as sym
from ..errors import Unsupported
from ..introspection.classes import field_names
from ..values import Branch, SymCollection, SymString, SymTuple, Value, Words
from ..values.item_order import begins_with_variables

ENTRY = ".entry"
"""Leads from the path of a collection to the parts of its entries, as in "state.buffer.entry.dests"."""
QUEUE, SORTED = tuple, sorted
"""The `kind` of the Entries of a sequence whose order is tracked by the predicate `ahead`, and of a sorted one."""
IndexPath = tuple[int, ...]
"""Leads through nested tuples: in the entry `((k, t), x)`, t is at (0, 1)."""


@dataclass(frozen=True)
class Fixed:
    """The shape of a constant: None, a string, the process's own number, or the number of processes."""

    value: Value


@dataclass(frozen=True)
class Scalar:
    """The shape of a Boolean, an integer, a group, or the number of a process plus `offset`.

    `sort` is the SMT sort. A number such as `sender - 1` is stored as a term of the sort PROCESS with the offset -1, so
    that the formulas still know which process it denotes. An integer has an offset only as the key of a sender's queue.
    """

    sort: str
    offset: int = 0
    is_key: bool = True
    """Whether it is part of the key of the entry that contains it."""

    def value(self, term: Term) -> Value:
        """Return the symbolic Python value that a term of this sort stands for."""
        if self.sort == smt.GROUP:
            return sym.group_members(term)
        return smt.plus(smt.RANK(term) if self.sort == PROCESS else term, self.offset) if self.sort != BOOL else term


@dataclass(frozen=True)
class Fields:
    """The shape of a tuple or an object with fixed fields: its class, `kind`, and the shapes of its `parts`.

    Three other kinds use this form. For `Maybe`, the parts are a presence flag and the value. For `Words`, a string
    with a few possible values, they are the Booleans that choose among these. For `Padded`, see there.
    """

    kind: Any
    parts: tuple[Shape, ...]

    def with_paths(self, path: str) -> list[tuple[str, Shape]]:
        """Return each part with its path. A dot in the key of a dict is escaped: no two parts may share a path."""
        names = field_names(self.kind) or range(len(self.parts))
        escaped = (str(name).replace("%", "%25").replace(".", "%2E") for name in names)
        return [(f"{path}.{name}", part) for name, part in zip(escaped, self.parts, strict=True)]


@dataclass(frozen=True)
class Vector:
    """The shape of a sequence of the class `kind` that has one `item` for each process."""

    kind: Any
    item: Shape


class Padded:
    """The `kind` of the Fields that encode a sequence of n + 1 items: its first item, and a vector."""

    _fields = ("first", "rest")


@dataclass(frozen=True)
class Entries:
    """The shape of a collection of varying size. `item` is the shape of an entry, or None if none has been seen yet.

    `kind` is set, frozenset or dict, or for a sequence: QUEUE, SORTED, or else `AnyOrder`. `variant` is list or deque
    if that is the real class of such a sequence. For a Counter or a defaultdict, it is the `Default` of a missing key.
    """

    kind: Any
    item: Shape | None
    variant: Any = None
    is_ordered: bool = False
    """For a dict, whether the order of insertion is tracked, as that of a queue is."""
    is_heap: bool = False
    """For AnyOrder, whether `heapq` has arranged the list."""

    def __post_init__(self) -> None:
        if has_optional(self.item):
            raise Unsupported("a part of an entry is None at times, or a text that varies")

    @property
    def is_sequence(self) -> bool:
        """Whether the collection is a tuple, a list or a deque."""
        return self.kind in (QUEUE, SORTED, AnyOrder)

    @property
    def is_sender_queue(self) -> bool:
        """Whether it is one sender's queue, in which a number identifies an entry (see `sender_queues`)."""
        parts = walk_shapes(self.item) if [key.sort for key in self.keys().values()] == [INT] else ()
        return any(isinstance(x, Fields) and x.kind is Message and x.parts[0] == _STORED_PROCESS for x in parts)

    @property
    def sender_queue(self) -> Entries | None:
        """For a dict with a queue for each sender, the shape of a queue."""
        queue = self.item.parts[1] if self.kind is dict and isinstance(self.item, Fields) else None
        return queue if isinstance(queue, Entries) and queue.is_sender_queue else None

    @property
    def has_all_keys(self) -> bool:
        """Whether it is a defaultdict of such queues. It is encoded with a queue for every process, empty or not."""
        return isinstance(self.variant, sym.Default) and self.variant.kind is defaultdict and bool(self.sender_queue)

    def keys(self) -> dict[IndexPath, Scalar]:
        """Return the scalars that identify an entry, by their index paths in it.

        The entry of a dict is a pair (key, value), so only paths that begin with 0 count there.
        """
        return {at: part for at, part in _key_scalars(self.item, ()) if self.kind is not dict or at[0] == 0}


class AnyOrder(tuple[Any, ...]):
    """A tuple whose order the formulas do not track. It equals each tuple with the same items."""

    __slots__ = ()

    def __eq__(self, other: object) -> bool:
        return isinstance(other, tuple) and Counter(self) == Counter(other)

    def __hash__(self) -> int:
        return hash(frozenset(self))


Shape = Fixed | Scalar | Fields | Vector | Entries
_STORED_PROCESS = Scalar(PROCESS, is_key=False)


def has_message(shape: Shape) -> bool:
    """Return whether the shape is a Message, or a struct that has one outside its collections."""
    return isinstance(shape, Fields) and (shape.kind is Message or any(map(has_message, shape.parts)))


def has_optional(shape: Shape | None) -> bool:
    """Return whether a value of this shape, or a part of it, is optional or a varying string."""
    if isinstance(shape, Vector):
        return has_optional(shape.item)
    if not isinstance(shape, Fields):
        return False
    return shape.kind is sym.Maybe or isinstance(shape.kind, Words) or any(map(has_optional, shape.parts))


def _key_scalars(shape: Shape | None, indexes: IndexPath) -> Iterator[tuple[IndexPath, Scalar]]:
    """Yield the index path and the shape of each scalar that can be part of a key; nested collections have none."""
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


@per_job
@lru_cache(maxsize=64)
def has_groups(*shapes: Shape | None) -> bool:
    """Return whether a set of processes is the key of an entry in one of the shapes."""
    return Scalar(smt.GROUP) in walk_shapes(*shapes)


def sequence_class(shape: Shape | None) -> type | None:
    """Return tuple, list or deque if the shape is such a sequence and no vector; else None."""
    if isinstance(shape, Entries) and shape.is_sequence:
        return shape.variant or tuple
    return shape.kind if isinstance(shape, Fields) and shape.kind in (tuple, list) else None


def has_queue(shape: Shape | None) -> bool:
    """Return whether a value of this shape is or contains a queue."""
    if isinstance(shape, Fields):
        return any(map(has_queue, shape.parts))
    is_queue = isinstance(shape, Entries) and has_order(shape)
    return is_queue or (isinstance(shape, Vector | Entries) and has_queue(shape.item))


def has_order(shape: Entries) -> bool:
    """Return whether the formulas track the order of the entries."""
    return shape.kind is QUEUE or shape.is_ordered


def order_symbol(shape: Entries, path: str) -> Symbol:
    """Return the predicate on two keys of a queue that says whether the first entry is ahead of the second."""
    return Symbol(f"{path}.ahead", tuple(key.sort for key in shape.keys().values()) * 2, BOOL)


def get_part(value: Value, indexes: IndexPath) -> Value:
    """Return the part of nested tuples at a path of indexes."""
    return get_part(value.items[indexes[0]], indexes[1:]) if indexes else value


def with_key_parts(value: Value, parts: dict[IndexPath, Term], indexes: IndexPath = ()) -> Value:
    """Return the entry with the terms `parts` at their index paths: `((k, t), x)` and {(0, 1): u} give `((k, u), x)`.

    `indexes` is the path of `value` itself, for the recursion. A mutable entry keeps its identity, its `origins`.
    """
    if isinstance(value, SymTuple):
        items = tuple(with_key_parts(x, parts, (*indexes, i)) for i, x in enumerate(value.items))
        return sym.with_origins(SymTuple(value.kind, items), value.origins)
    return parts.get(indexes, value)


def apply_symbol(path: str, at: tuple[Term, ...], sort: str) -> Term:
    """Return the function named `path`, applied to the arguments `at`."""
    return Symbol(path, tuple(a.sort for a in at), sort)(*at)


def arbitrary_value(shape: Shape, path: str, at: tuple[Term, ...] = ()) -> Value:
    """Return an arbitrary value of this shape, made of uninterpreted functions whose names begin with `path`.

    For a set of pairs at the path "state.seen", it is the comprehension `(k, t) for k, t if state.seen(k, t)`. Any set
    of pairs is this value for some choice of the predicate, so a proof about it covers them all.
    """
    match shape:
        case Fixed():
            return shape.value
        case Scalar():
            return shape.value(apply_symbol(path, at, shape.sort))
        case Fields():
            parts = tuple(arbitrary_value(part, name, at) for name, part in shape.with_paths(path))
            return _join_fields(shape.kind, parts)
        case Vector():
            return sym.vector(shape.kind, lambda p: arbitrary_value(shape.item, path, (*at, p)))
        case Entries():
            return _arbitrary_entries(shape, path, at)


def _join_fields(kind: Any, parts: tuple[Value, ...]) -> Value:
    """Build the symbolic value that the parts of a `Fields` of this kind encode."""
    if isinstance(kind, Words):
        return SymString(kind, parts)
    if kind is Padded:
        return sym.pad(*parts)
    return sym.Maybe(*parts) if kind is sym.Maybe else SymTuple(kind, parts)


def _arbitrary_entries(shape: Entries, path: str, at: tuple[Term, ...]) -> Value:
    """Return an arbitrary collection of varying size. A sorted or unordered sequence is encoded as a set of items."""
    kind = sequence_class(shape) or shape.kind
    default = shape.variant if kind is dict else None
    if shape.kind is SORTED:
        branches = arbitrary_value(Entries(set, shape.item), path, at).branches
        return SymCollection(kind, branches, ascending=True, by_variables=begins_with_variables(branches))
    if shape.kind is AnyOrder:
        return SymCollection(kind, arbitrary_value(Entries(set, shape.item), path, at).branches, is_heap=shape.is_heap)
    if shape.item is None:
        return sym.with_default(SymCollection(kind, (), ordered=shape.kind is QUEUE), default)
    # One branch ranges over all keys. The predicate `path` says which keys are present, and the functions
    # `path.entry...` give the other parts of the entry with each key.
    bound = tuple(smt.fresh(key.sort) for key in shape.keys().values())
    item = with_key_parts(arbitrary_value(shape.item, path + ENTRY, (*at, *bound)), key_values(shape, bound))
    branch = Branch(bound, apply_symbol(path, (*at, *bound), BOOL), item)
    if shape.sender_queue:  # a queue with an entry is in the dict, which spares the invariant that statement
        has_key = smt.TRUE if shape.has_all_keys else smt.or_(branch.test, sym.to_bool(sym.value_of(item)))
        branch = branch._replace(test=has_key)
    if not has_order(shape):
        return sym.with_default(SymCollection(kind, (branch,), distinct=True), default)
    if shape.is_sender_queue:
        return SymCollection(kind, (branch._replace(ahead=sym.BY_NUMBER),), ordered=True)
    # The predicate `ahead` has no arguments for an enclosing collection, so a queue must not be nested in one.
    if at:
        raise Unsupported(f"a {kind.__name__} of varying length is kept in a collection")
    return SymCollection(kind, (branch._replace(ahead=order_symbol(shape, path)),), ordered=True)


def key_values(shape: Entries, key: tuple[Term, ...]) -> dict[IndexPath, Term]:
    """Return the Python value of each part of a key, by its index path in the entry."""
    return {indexes: scalar.value(k) for (indexes, scalar), k in zip(shape.keys().items(), key, strict=True)}


def non_key_shape(shape: Entries) -> Shape:
    """Return the shape of an entry with the parts of its key blanked out.

    Only the remaining parts need functions of their own; the key is the argument of those functions.
    """
    keys = shape.keys()

    def visit(part: Any, indexes: IndexPath) -> Shape:
        if isinstance(part, Fields):
            return Fields(part.kind, tuple(visit(inner, (*indexes, i)) for i, inner in enumerate(part.parts)))
        return Fixed(None) if indexes in keys else part

    return visit(shape.item, ())
