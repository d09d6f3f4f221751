"""Infers the shape (the type, see `shapes`) of a symbolic value, and finds a shape that covers several values.

A model declares no types, so the shape of its state is the join of the shapes of all values that its methods store:

    infer_shape of set()       Entries(set, None)                 nothing is known of the items yet
    infer_shape of {(me, t)}   Entries(set, Fields(tuple, ...))   an item is a process and an integer
    join_shapes of the two     the second one

A number that is the number of a process gets the sort PROCESS. Joined with another integer, it becomes a plain integer.
A value without a shape, or two shapes without a join, raise Unsupported.
"""

from collections import deque
from collections.abc import Callable, Sequence
from contextlib import suppress
from dataclasses import replace
from functools import reduce
from typing import Any

from ...smt import terms as smt
from ...smt.terms import BOOL, INT, PROCESS, Term
from .. import values as sym
from ..errors import Unsupported
from ..values import SymCollection, SymString, SymTuple, Value, Words, possible_words
from ..values.formulas import is_heap_or_empty
from . import shapes
from .shapes import (
    QUEUE,
    SORTED,
    AnyOrder,
    Entries,
    Fields,
    Fixed,
    Padded,
    Scalar,
    Shape,
    Vector,
    arbitrary_value,
    has_queue,
    sequence_class,
)


def infer_shape(value: Value, fixed: tuple[Term, ...] = ()) -> Shape:
    """Infer a value's shape; the terms `fixed` are expected never to change. Raises Unsupported if it has none."""
    is_untracked_field = isinstance(value, sym.Untracked) and value.fields
    if is_untracked_field or value is None or isinstance(value, str) or value is sym.LOGGER or value in fixed:
        return Fixed(value)
    if isinstance(value, Term):
        number = smt.as_process(value)  # None unless the term is the number of a process plus a constant `offset`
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
        return _infer_entries(value)
    raise Unsupported(f"{sym.describe(value)} is stored")


def _infer_entries(value: SymCollection) -> Entries:
    """Infer the shape of a set, a dict, a queue or a sorted sequence. Its item covers those of all branches."""
    item = None
    for branch in value.branches:
        item = join_shapes(item, infer_shape(branch.item) if value.ordered else _infer_entry_shape(branch.item))
    if value.kind in sym.SEQUENCES:
        return Entries(SORTED if value.ascending else QUEUE, item, _variant_of(value.kind))
    is_ordered = value.kind is dict and value.ordered and not value.default
    return Entries(value.kind, item, variant=value.default, is_ordered=is_ordered)  # a default: as of a Counter


def infer_state_shape(value: Value, fixed: tuple[Term, ...] = ()) -> Shape:
    """Like `infer_shape`, for the state of a model with buffers: a field may also be a list of unknown order."""
    if isinstance(value, SymTuple):
        return Fields(value.kind, tuple(infer_state_shape(item, fixed) for item in value.items))
    if sym.holds_queues(value):
        return _infer_queues(value)
    if not isinstance(value, SymCollection) or value.kind not in (list, deque):
        return infer_shape(value, fixed)
    if value.vector or value.padded or value.ordered or value.ascending:
        return infer_shape(value, fixed)
    items = [infer_shape(branch.item) for branch in value.branches]
    return Entries(AnyOrder, reduce(join_shapes, items) if items else None, value.kind, is_heap=value.is_heap)


def _infer_queues(value: SymCollection) -> Shape:
    """Infer the shape of a dict, or a sequence by process, of collections of messages, whose order may be unknown."""
    if value.padded:
        return Fields(Padded, tuple(map(infer_state_shape, sym.unpad(value))))
    if value.vector:
        return Vector(value.kind, infer_state_shape(value.branches[0].item))
    items = (_infer_entry_shape(branch.item, infer_state_shape) for branch in value.branches)
    return Entries(dict, reduce(join_shapes, items), value.default, is_ordered=value.ordered and not value.default)


def _make_optional(shape: Shape) -> Fields:
    """Return the shape of "a value of this shape, or None": a Boolean flag and the value."""
    if shapes.has_queue(shape):
        raise Unsupported("a stored value is a queue or None")
    return shape if isinstance(shape, Fields) and _is_maybe(shape) else Fields(sym.Maybe, (Scalar(BOOL), shape))


def _variant_of(kind: type) -> type | None:
    """Return the `variant` of Entries for a sequence class: None for a tuple, else the class itself."""
    return None if kind is tuple else kind


def _infer_entry_shape(item: Value, infer: Callable[[Value], Shape] = infer_shape) -> Shape:
    """Infer the shape of an entry of a set, a dict or a sorted sequence.

    A frozenset g of processes becomes a group, and so a part of the key, in an entry of one of these forms, where x is
    no tuple or object:

        g             {frozenset({1, 2})}
        (g, x)        {frozenset({1, 2}): 7}
        ((g, k), x)   {(frozenset({1, 2}), sender): 7}, unless k is a plain integer
    """
    shape = infer(item)
    match shape:
        case Fields(parts=(key, Fixed() | Scalar() | Vector() | Entries() as rest)):
            if isinstance(key, Fields) and Scalar(INT) not in key.parts:
                key = Fields(key.kind, tuple(map(_as_group, key.parts)))
            return Fields(shape.kind, (_as_group(key), rest))
    return _as_group(shape)


def _as_group(shape: Shape) -> Shape:
    """Return the shape of a group for that of a frozenset of processes; any other shape as it is."""
    return Scalar(smt.GROUP) if shape == Entries(frozenset, Scalar(PROCESS)) else shape


def join_shapes(a: Shape | None, b: Shape) -> Shape:
    """Return a shape that covers the values of both. Raises Unsupported if there is none.

    None for `a` means that no value has been seen yet. For example, None and an integer join to an optional integer,
    and tuples of lengths 0 and 1 join to a queue.
    """
    # `is_key=False` marks a number that is to stay out of the key by which an entry is identified. Keep that mark.
    if a is None or a == b or (isinstance(b, Scalar) and a == Scalar(b.sort, is_key=False)):
        return a or b
    if isinstance(a, Scalar) and a.sort == INT and a.offset and b == Scalar(INT):  # so is the offset of a key
        return a
    a, b = (infer_shape(s.value) if isinstance(s, Fixed) else s for s in (a, b))  # a number that is not fixed after all
    if Fixed(None) in (a, b):
        return _make_optional(b if a == Fixed(None) else a)
    if _is_maybe(a) or _is_maybe(b):
        return _make_optional(join_shapes(_without_none(a), _without_none(b)))
    return _join_strings(a, b) or _join_part_by_part(a, b) or _join_collections(a, b)


def _is_maybe(shape: Shape) -> bool:
    return isinstance(shape, Fields) and shape.kind is sym.Maybe


def _without_none(shape: Shape) -> Shape:
    """Return the shape of an optional value in the case that it is there."""
    _, present = _make_optional(shape).parts
    return present


def _join_strings(a: Shape, b: Shape) -> Shape | None:
    """Return the shape of a string that may be any word of either; None unless both are strings.

    "idle" and "busy" join to `Words` with these two, and one Boolean that says whether the string is the first.
    """
    texts: list[Any] = [s.value if isinstance(s, Fixed) else getattr(s, "kind", None) for s in (a, b)]
    if not all(isinstance(text, str | Words) for text in texts):
        return None
    words = possible_words(*texts)
    return Fields(Words(words), (Scalar(BOOL),) * (len(words) - 1))  # the last word needs no test


def _join_part_by_part(a: Shape, b: Shape) -> Shape | None:
    """Join two numbers, two vectors, or two structs of one class and length; return None for other shapes."""
    if isinstance(a, Scalar) and isinstance(b, Scalar) and {a.sort, b.sort} <= {INT, PROCESS}:
        return a if a == b else Scalar(INT)
    if isinstance(a, Fields) and isinstance(b, Fields) and a.kind is b.kind and len(a.parts) == len(b.parts):
        return Fields(a.kind, tuple(map(join_shapes, a.parts, b.parts)))
    if isinstance(a, Vector) and isinstance(b, Vector) and a.kind is b.kind:
        return Vector(a.kind, join_shapes(a.item, b.item))
    return None


def _join_collections(a: Shape, b: Shape) -> Shape:
    """Join two collections of one class. Sequences of different lengths make a queue. Raises Unsupported for others."""
    if (kind := sequence_class(a)) and kind is sequence_class(b):
        for one, other in ((a, b), (b, a)):
            if isinstance(one, Entries) and one.kind is SORTED and other == Fields(kind, ()):
                return one  # an empty sequence is sorted too
        a, b = _as_queue(a), _as_queue(b)
        if isinstance(a, Entries) and isinstance(b, Entries) and AnyOrder in (a.kind, b.kind):
            is_heap = all(one.is_heap or one.item is None for one in (a, b)) and (a.is_heap or b.is_heap)
            return Entries(AnyOrder, join_shapes(a.item, b.item) if b.item else a.item, a.variant, is_heap=is_heap)
    if isinstance(a, Entries) and isinstance(b, Entries) and (a.kind, a.variant) == (b.kind, b.variant):
        # The order of a dict is tracked only if both sides have one, or the earlier side is empty.
        is_ordered = b.is_ordered and (a.is_ordered or a.item is None)
        return a if b.item is None else replace(a, item=join_shapes(a.item, b.item), is_ordered=is_ordered)
    first, second = (sym.describe(shapes.arbitrary_value(s, "")) for s in (a, b))
    raise Unsupported(f"a stored value is {first} at one time and {second} at another")


def _as_queue(sequence: Shape) -> Shape:
    """Turn the shape of a sequence of known length into that of a queue whose item covers all its parts."""
    if not isinstance(sequence, Fields):
        return sequence
    return Entries(QUEUE, reduce(join_shapes, sequence.parts) if sequence.parts else None, _variant_of(sequence.kind))


def widen_without_queues(known: Shape | None, value: Value, fixed: tuple[Term, ...] = ()) -> Shape:
    """Return a shape that covers `known` and the value, for a direct model, whose theory has no queues.

    So `()` and `(x,)` give Entries of the kind AnyOrder here, where `join_shapes` gives a queue. Raises Unsupported.
    """
    if widened := _widen_part_by_part(known, value, fixed):
        return widened
    # The ordinary join serves unless both are sequences of one class, and also then if it gives no queue.
    if not sym.is_a(value, *sym.SEQUENCES) or (known and sequence_class(known) is not value.kind):
        return join_shapes(known, infer_shape(value, fixed))
    with suppress(Unsupported):
        if not has_queue(joined := join_shapes(known, infer_shape(value))):
            return joined
    return _join_without_order(known, value, value.kind)


def _widen_part_by_part(known: Shape | None, value: Value, fixed: tuple[Term, ...]) -> Shape | None:
    """Do `widen_without_queues` within a struct or a vector; return None unless `known` has the same structure."""
    if isinstance(value, SymTuple):
        known_parts: Sequence[Shape | None] = (None,) * len(value.items)
        if isinstance(known, Fields) and known.kind is value.kind and len(known.parts) == len(value.items):
            known_parts = known.parts
        elif known:
            return None
        pairs = zip(known_parts, value.items, strict=True)
        return Fields(value.kind, tuple(widen_without_queues(part, item, fixed) for part, item in pairs))
    if sym.is_vector(value) and value.kind in (tuple, list) and _is_none_or(known, Vector, value.kind):
        known_item = known.item if isinstance(known, Vector) else None
        return Vector(value.kind, widen_without_queues(known_item, value.branches[0].item))
    if sym.is_padded(value) and value.kind in sym.SEQUENCES and _is_none_or(known, Fields, Padded):
        return widen_without_queues(known, SymTuple(Padded, sym.unpad(value)))
    return None


def _is_none_or(known: Shape | None, form: type[Fields | Vector], kind: type) -> bool:
    return known is None or (isinstance(known, form) and known.kind is kind)


def _join_without_order(known: Shape | None, value: Value, kind: type) -> Entries:
    """Return the shape of a sequence of the class `kind`, in unknown order, that covers the items of both arguments.

    `arbitrary_value` turns the known shape into a value, so that the items of both can be read in the same way. The
    result `is_heap`, a list that `heapq` has arranged, only if each of the two is a heap or empty.
    """
    items = (*sym.branches(arbitrary_value(known, "") if known else sym.tuple_of()), *sym.branches(value))
    is_heap = is_heap_or_empty(value) and (not known or is_heap_or_empty(arbitrary_value(known, "")))
    item = reduce(join_shapes, (_infer_entry_shape(b.item) for b in items)) if items else None
    return Entries(AnyOrder, item, _variant_of(kind), is_heap=is_heap and kind is list and item is not None)
