"""Reads and replaces the parts of structs, sequences and dicts. Nothing here changes a variable.

A struct is any object with named fields, and becomes a TLA+ record: `state.clock[k] = t` gives the new value
`[state EXCEPT !.clock[k + 1] = t]`. A key is a string for a field, and a `Value` for an index.
"""

import json
from dataclasses import dataclass, replace
from functools import partial

from precede.models.introspection import MAPPINGS
from . import syntax as tla
from .datatypes import INT, NEVER, STR, Type, join, join_all, sequence_type, widen
from .syntax import Expr, Name
from .values import (
    Stream,
    Unreachable,
    Untranslatable,
    Value,
    build_collection,
    build_record,
    from_python,
    narrow,
    narrow_to,
    require_data,
    to_number,
)

COLLECTIONS = ("sequence", "tuple", "set", "dict", "record")


class DictOrderMatters(Exception):
    """The model may depend on the order in which keys were inserted, so dicts must be sequences of pairs."""


def get_field(owner: Value, name: str) -> Value:
    """Return a field of a struct."""
    types = narrow(owner, lambda type_: name in type_.names, f"the field `{name}`").type.alternatives
    type_ = join_all(type_.parts[type_.names.index(name)] for type_ in types)
    return _build_part(owner, name, tla.select(owner.expr, name), type_)


def get_all_fields(owner: Value) -> dict[str, Value]:
    """Return the fields of a struct, by name."""
    return {name: get_field(owner, name) for name in owner.type.names}


def _build_part(owner: Value, key: str | Value, expr: Expr, type_: Type) -> Value:
    if type_ == NEVER:
        raise Unreachable
    if type_ == STR and isinstance(expr, tla.Node) and expr.tag == "string":
        return from_python(json.loads(expr.form))
    return Value(expr, type_, place=owner.place and owner.place.extend(key), is_borrowed=owner.is_borrowed)


def replace_field(owner: Value, name: str, new: Value) -> Value:
    """Return the struct with a field replaced or added."""
    types = [type_ for type_ in owner.type.alternatives if name in type_.names]
    if owner.type.kind == "union" and types:  # as when only the sequencer's state has this field
        changed = [replace_field(replace(owner, type=type_), name, new).type for type_ in types]
        others = [type_ for type_ in owner.type.parts if type_ not in types]
        return Value(tla.update(owner.expr, name, new.expr), join_all(changed + others))
    owner = narrow_to(owner, ("record",), f"setting `{name}`")
    rebuilt = build_record(owner.type.cls, get_all_fields(owner) | {name: new})
    is_update = name in owner.type.names and not tla.match(owner.expr, "record")
    return Value(tla.update(owner.expr, name, new.expr) if is_update else rebuilt.expr, rebuilt.type)


def to_position(sequence: Value, index: Value) -> Expr:
    """Convert an index of Python, from 0 or from the end, to one of TLA+."""
    expr = to_number(index)
    if (offset := tla.evaluate_number(expr) or 0) < 0:
        return tla.shift(tla.call("Len", sequence.expr), offset + 1)
    return tla.shift(expr, 1)


def forget_names(value: Value) -> Value:
    """View a named tuple as a plain one, and a dict with fixed keys as any dict."""
    if value.type.kind != "record":
        return value
    if issubclass(value.type.cls, tuple):
        return build_collection(tuple, [*get_all_fields(value).values()])
    if value.type.cls not in MAPPINGS:
        raise Untranslatable(f"an object of the class {value.type.describe()} is used as a collection")
    return replace(value, type=widen(value.type))


def stream_set(members: Expr, type_: Type) -> Stream:
    """Go through a set. Python lists small numbers in ascending order, and anything else by its hash."""
    is_numbers = type_.kind in ("int", "never")
    ordered = tla.call("Ascending" if is_numbers else "Listed", members)
    return Stream(members, ordered, lambda x: borrow(x, type_), "" if is_numbers else "set")


def stream_positions(length: Expr) -> Stream:
    """Go through 1..length."""
    return stream_set(tla.interval(tla.number(1), length), INT)


def borrow(expr: Expr, type_: Type) -> Value:
    """Return an item of a collection, whose place in it is not known."""
    if type_ == NEVER:
        raise Unreachable
    return Value(expr, type_, is_borrowed=type_.is_mutable)


def map_sequence(ordered: Expr, name: Name, item: Expr) -> Expr:
    """Return the sequence of `item` for each `name` of a sequence."""
    if item is name:
        return ordered
    if (call := tla.match(ordered, "call")) and call[0] == tla.Node("Ascending"):
        (members,) = tla.match(call[1], "")  # the list of arguments has no tag
        if tla.match(members, "..")[:1] == (tla.number(1),):  # a function on 1..n is a sequence already
            return tla.function(name, members, item)
    return tla.call("Map", ordered, tla.abstract([name], item))


def collect(stream: Stream, cls: type = list) -> Value:
    """Return the sequence of a stream's items."""
    name = Name("k")
    try:
        item = stream.item(name)
    except Unreachable:
        return build_collection(cls, [])
    type_ = sequence_type(item.type, cls, stream.order)
    return Value(map_sequence(stream.ordered, name, item.expr), type_, stream=stream)


@dataclass(frozen=True)
class Containers:
    """The operations that depend on how dicts are represented."""

    keeps_dict_order: bool
    """Whether a dict is the sequence of its pairs, and not a function. One with strings as keys never is."""

    def is_pairs(self, type_: Type) -> bool:
        """Return whether this is a dict that is represented by its pairs."""
        return self.keeps_dict_order and type_.kind == "dict" and type_.parts[0].kind != "str"

    def to_function(self, value: Value) -> Expr:
        """Return a dict as a function."""
        return tla.call("ToFunction", value.expr) if self.is_pairs(value.type) else value.expr

    def build_dict(self, pairs: Value) -> Value:
        """Return `dict(pairs)` for a sequence of pairs."""
        if pairs.type.item == NEVER:
            return Value(tla.EMPTY, Type("dict", (NEVER, NEVER), dict, order="dict"))
        if pairs.type.item.kind != "tuple":
            raise Untranslatable(f"a dict is built from items of type {pairs.type.item.describe()}", "use plain pairs")
        type_ = Type("dict", pairs.type.item.parts, dict, order=pairs.type.order or "dict")
        return Value(tla.call("ToDict" if self.is_pairs(type_) else "ToFunction", pairs.expr), type_)

    def get(self, owner: Value, key: str | Value) -> Value:
        """Return a field or an item."""
        if isinstance(key, str):
            return get_field(owner, key)
        types, index = owner.type.alternatives, key.constant
        if isinstance(index, str) and any(index in type_.names for type_ in types):
            return get_field(owner, index)
        indexable = {type_.kind for type_ in types} - {"none", "str", "int"}
        if isinstance(index, int) and indexable == {"tuple"}:  # each position has its own type
            type_ = join_all(type_.parts[index] for type_ in types if -len(type_.parts) <= index < len(type_.parts))
            return _build_part(owner, key, tla.select(owner.expr, to_position(owner, key)), type_)
        owner = narrow_to(owner, ("sequence", "tuple", "dict", "record"), "indexing")
        if owner.type.kind == "record" and isinstance(index, int) and index < len(owner.type.names):
            return get_field(owner, owner.type.names[index])
        owner = forget_names(owner)
        if owner.type.kind != "dict":
            return _build_part(owner, key, tla.select(owner.expr, to_position(owner, key)), owner.type.item)
        if key.fallback:  # the key stems from `owner.get(key, fallback)`
            expr = tla.call("Get", self.to_function(owner), key.expr, key.fallback.expr)
            return _build_part(owner, key, expr, join(owner.type.dict_value, key.fallback.type))
        look_up = partial(tla.call, "Lookup") if self.is_pairs(owner.type) else tla.select
        expr = look_up(owner.expr, key.expr)
        return _build_part(owner, key, expr, owner.type.dict_value)

    def put(self, owner: Value, key: str | Value, new: Value, *, exists: bool) -> Value:
        """Return the owner with a field or an item replaced. `exists` says that a dict is known to have the key."""
        if isinstance(key, str):
            return replace_field(owner, key, new)
        owner = narrow_to(owner, ("sequence", "tuple", "dict", "record"), "assignment to an item")
        if owner.type.kind == "record" and isinstance(key.constant, str):
            return replace_field(owner, key.constant, new)
        type_ = owner.type
        if type_.kind != "dict":
            index = key.constant % len(type_.parts) if isinstance(key.constant, int) else None
            parts = (join(part, new.type) if index in (None, n) else part for n, part in enumerate(type_.parts))
            position = key.expr if type_.kind == "record" else to_position(owner, key)
            return Value(tla.update(owner.expr, position, require_data(new).expr), replace(type_, parts=tuple(parts)))
        type_ = replace(type_, parts=(join(type_.parts[0], key.type), join(type_.dict_value, require_data(new).type)))
        if self.is_pairs(type_):
            return Value(tla.call("StoreIfPresent" if key.fallback else "Store", owner.expr, key.expr, new.expr), type_)
        if exists or _always_reads(new.expr, tla.select(owner.expr, key.expr)):
            return Value(tla.update(owner.expr, key.expr, new.expr), type_)
        return Value(tla.call("Put", owner.expr, key.expr, new.expr), type_)

    def stream(self, value: Value) -> Stream:
        """Go through the items of a collection, or the keys of a dict."""
        if value.stream:
            return value.stream
        value = forget_names(narrow_to(value, COLLECTIONS, "iteration"))
        type_ = value.type
        if type_.kind == "set":
            return stream_set(value.expr, type_.item)
        if type_.kind != "dict":
            literal = tla.match(value.expr, "sequence")
            members = tla.set_of(literal) if literal else tla.call("Items", value.expr)
            return Stream(members, value.expr, lambda x: borrow(x, type_.item), type_.order)
        if self.is_pairs(type_):
            keys = stream_set(tla.call("Keys", value.expr), type_.item)
            return keys._replace(ordered=tla.call("KeyList", value.expr), order="set" if type_.order == "set" else "")
        keys = stream_set(tla.prefix("DOMAIN", value.expr), type_.item)
        return keys._replace(order=type_.order or (keys.order and "dict"))


def _always_reads(expr: Expr, item: Expr) -> bool:
    """Return whether the expression reads `item` outside any test or quantifier, so that its key must exist."""
    if isinstance(expr, Name) or expr.binds or expr.level <= tla.LOGIC:
        return False
    return expr == item or any(_always_reads(argument, item) for argument in expr.args)
