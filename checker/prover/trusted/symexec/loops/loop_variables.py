"""Splits the variables that a loop changes into their parts, and builds unknown values for them.

`buffer_loops` and `queue_scans` execute one arbitrary iteration, so whatever the loop changes must start with an
unknown value. A `prototype` is an earlier value of the variable, whose structure and types later ones follow.
"""

from collections.abc import Iterator, Mapping
from dataclasses import replace

from precede.models import Message, Packet, Signal
from ...smt import terms as smt
from ...smt.terms import Symbol
from .. import values as sym
from ..encoding import shapes
from ..encoding.sender_queues import key_by_sender
from ..encoding.shape_inference import infer_shape, infer_state_shape
from ..encoding.shapes import has_message
from ..errors import Unsupported
from ..values import SymCollection, SymTuple, Value

PartPath = tuple[str | int, ...]
"""The name of a variable, followed by the indexes that lead to one of its parts: ("s", 1, 0) for `s[1][0]`."""
Parts = dict[PartPath, Value]
"""A value for each of some parts."""


def variable_of(path: PartPath) -> str:
    """Return the name of the variable to which a part belongs."""
    return str(path[0])


def _has_parts(value: Value) -> bool:
    """Return whether `split_parts` splits the value, as it does structs and most tuples of a known length."""
    if sym.is_a(value, tuple) and isinstance(value, SymTuple):
        return bool(value.items) and not sym.is_a(value.items[0], Message, Packet, Signal)
    return isinstance(value, SymTuple) and value.kind is not list


def split_parts(value: Value, path: PartPath = (), in_objects: bool = True) -> Iterator[tuple[PartPath, Value]]:
    """Yield the parts of a value with their paths. A tuple of messages or packets is one part, as its length may vary.

    Without `in_objects`, mutable objects are left out.
    """
    if not in_objects and sym.origins_of(value):
        return
    if _has_parts(value):
        for i, item in enumerate(value.items):
            yield from split_parts(item, (*path, i), in_objects)
    else:
        yield path, value


def split_like(value: Value, prototype: Value, path: PartPath) -> Iterator[tuple[PartPath, Value]]:
    """Split a value into parts as `prototype` is split. Raises Unsupported if its structure differs."""
    if isinstance(value, Unsupported):
        raise value
    if not _has_parts(prototype):
        yield path, value
    elif isinstance(value, SymTuple) and (value.kind, len(value.items)) == (prototype.kind, len(prototype.items)):
        for i, both in enumerate(zip(value.items, prototype.items, strict=True)):
            yield from split_like(*both, (*path, i))
    else:
        raise Unsupported(f"the loop turns {sym.describe(prototype)} into {sym.describe(value)}")


def with_parts(value: Value, new: Mapping[PartPath, Value], path: PartPath = ()) -> Value:
    """Return the value with the parts at some paths replaced."""
    if path in new or not _has_parts(value) or not any(at[: len(path)] == path for at in new):
        return new.get(path, value)
    return SymTuple(value.kind, tuple(with_parts(item, new, (*path, i)) for i, item in enumerate(value.items)))


def symbols_in(value: Value) -> frozenset[Symbol]:
    """Return the uninterpreted SMT functions that a value mentions."""
    return frozenset().union(*(term.symbols for term in sym.terms_of(value)))


def recast(value: Value, prototype: Value) -> Value:
    """Convert the value to the classes of `prototype`, such as a tuple of tuples to a list of lists."""
    if sym.is_vector(value) and sym.is_vector(prototype):
        return sym.vector(prototype.kind, lambda p: recast(value.at(p), prototype.at(p)))
    if sym.is_padded(value) and sym.is_padded(prototype):
        return sym.pad(*map(recast, sym.unpad(value), sym.unpad(prototype)))
    if not isinstance(value, SymCollection) or not isinstance(prototype, SymCollection):
        return value
    # The result has the flags of the prototype, but a known order only if the value has one too.
    ordered = value.ordered and prototype.ordered
    branches = tuple(branch if ordered else branch._replace(ahead=None) for branch in value.branches)
    # A single branch repeats no entry, unless it belongs to a set whose variables may give the same item twice.
    distinct = (value.distinct or value.kind not in sym.SETS) and len(branches) == 1
    converted = SymCollection(prototype.kind, branches, distinct=distinct, ordered=ordered)
    converted = replace(converted, ascending=prototype.ascending, is_heap=prototype.is_heap)
    return sym.with_default(converted, prototype.default)


def variable_shape(value: Value) -> shapes.Shape:
    """Return the shape of a loop variable. A sequence counts as a queue, or as a set if its order is unknown."""
    if sym.is_a(value, *sym.SEQUENCES) and isinstance(value, SymCollection) and not (value.vector or value.padded):
        value = replace(value, kind=tuple if value.ordered else set, ascending=False)
    return key_by_sender(infer_state_shape(value)) if sym.holds_queues(value) else infer_shape(value)


def arbitrary_like(prototype: Value, name: str, shape: shapes.Shape | None = None) -> Value:
    """Return an unknown value like `prototype`, or of a wider `shape`, without duplicates. Raises Unsupported.

    The names of its SMT functions begin with `name`.
    """
    return recast(shapes.arbitrary_value(shape or variable_shape(prototype), name), prototype)


def has_type_of(value: Value, prototype: Value) -> bool:
    """Return whether code that was executed for `prototype` is correct for the value too.

    It must have the same class, and be `ordered` or `ascending` if the prototype is: the code may rely on that.
    """
    if sym.is_vector(prototype):
        fits = sym.is_vector(value) and value.kind is prototype.kind
        return fits and has_type_of(value.at(smt.FIRST_PROCESS), prototype.at(smt.FIRST_PROCESS))
    if isinstance(prototype, SymCollection):
        if not isinstance(value, SymCollection) or value.kind is not prototype.kind:
            return False
        promised = [flag for flag in ("is_heap", "ordered", "ascending") if getattr(prototype, flag)]
        keeps_order = all(getattr(value, flag) for flag in promised)
        return keeps_order and (value.padded, value.default) == (prototype.padded, prototype.default)
    return not isinstance(prototype, smt.Term) or (isinstance(value, smt.Term) and value.sort == prototype.sort)


def key_by_messages(shape: shapes.Shape, beside_message: bool = False) -> shapes.Shape:
    """Return the shape in which only its Message and its processes identify a stored entry.

    Numbers and Booleans next to a Message become contents of the entry, and no longer part of its key. An iteration
    that changes the `count` of `(message, count)` then updates that entry, instead of making another one.
    `beside_message` says that the shape is part of an entry that has a Message.
    """
    if isinstance(shape, shapes.Entries) and shape.kind is dict and isinstance(shape.item, shapes.Fields):
        key, _ = shape.item.parts
        if not has_message(key):  # the numbers of the key are all that identifies the entry
            return shape
    if isinstance(shape, shapes.Entries) and shape.item and not beside_message and has_message(shape.item):
        return replace(shape, item=key_by_messages(shape.item, beside_message=True))
    if isinstance(shape, shapes.Fields) and shape.kind is not Message:
        return replace(shape, parts=tuple(key_by_messages(part, beside_message) for part in shape.parts))
    if beside_message and isinstance(shape, shapes.Scalar) and shape.sort in (smt.INT, smt.BOOL):
        return replace(shape, is_key=False)
    return shape


def free_variables(value: Value) -> list[smt.Term]:
    """Return the variables of a value that none of its collections binds."""
    if isinstance(value, SymCollection):
        free = [x for b in value.branches for x in free_variables(sym.tuple_of(b.test, b.item)) if x not in b.bound]
    elif isinstance(value, SymTuple | sym.Maybe):
        parts = value.items if isinstance(value, SymTuple) else (value.test, value.value)
        free = [x for part in parts for x in free_variables(part)]
    else:
        free = [x for term in sym.terms_of(value) for x in term.free]
    return list(dict.fromkeys(free))
