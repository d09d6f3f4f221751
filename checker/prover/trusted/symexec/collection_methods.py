"""Symbolic execution of the methods of tuples, lists, deques, sets and dicts.

`call_method` evaluates the methods that change nothing. `mutate` computes the contents after one that changes its
collection; `mutation` stores them. `self.require` records a proof obligation where Python could raise an error.
"""

from __future__ import annotations

import ast
import itertools
from collections import deque
from dataclasses import replace
from functools import partial, reduce
from typing import NamedTuple

from ..smt import terms as smt
from ..smt.terms import Term
from . import magnitudes
from . import values as sym
from .aggregates import Aggregates
from .classes import user_method
from .declared_fields import declared_fields, has_generated_equality
from .item_order import flatten_branch
from .operators import default_value, empty, is_counter, is_defaultdict
from .preconditions import components, require_data, require_hashable, require_one_type
from .rewrite_advice import ADVICE_BY_METHOD
from .scopes import StarArgument
from .values import SETS, SymCollection, SymTuple, Unsupported, Value

SET_METHODS = {"union": ast.BitOr, "intersection": ast.BitAnd, "difference": ast.Sub}
APPENDING_METHODS = ("append", "extend", "add", "update")
MUTATING_METHODS = (
    *APPENDING_METHODS, "setdefault", "discard", "remove", "pop", "popleft", "clear", "difference_update",
    "intersection_update", "subtract",
)  # fmt: skip
"""The methods that change a collection in place."""
METHOD_ADVICE = "use append, pop(0), popleft, remove, add, discard, get, items or update, or a comprehension"
EMPTY_TUPLE = SymTuple(tuple, ())


class CollectionMethods(Aggregates):
    """The layer of the interpreter that calls the methods of built-in collections."""

    def _copy(self, value: Value, /) -> Value:
        value = self.unwrap(value)
        require_data(value, "copied")
        if sym.is_a(value, object, sym.Keys):
            raise Unsupported("the keys, values or items of a dict are copied", "copy the dict")
        if is_defaultdict(value) and sym.is_mutable(default_value(value.default)):  # reading may have added to it
            raise Unsupported("a shallow copy of a defaultdict shares its values", "use copy.deepcopy")
        return sym.with_origins(value, ())

    def deep_copy(self, value: Value, /) -> Value:
        """Evaluate `copy.deepcopy(value)`."""
        raise NotImplementedError

    def require_within(self, number: Value, limit: magnitudes.Limit) -> None:
        """Raise Unsupported if the number may be too large for an operation."""
        raise NotImplementedError

    def _deque(self, iterable: Value = EMPTY_TUPLE, /, maxlen: Value = None) -> Value:
        items = self.iterate(iterable)
        if maxlen is not None:  # such a deque can only be bookkeeping
            self.require(smt.le(smt.ZERO, sym.to_int(maxlen)), "the length is not negative")
            self.require_within(maxlen, magnitudes.LENGTH)
            if any(sym.branches(items)):
                raise Unsupported("a deque with a maxlen starts with items", "leave out maxlen")
            return sym.Untracked(deque, frozenset())
        return SymCollection(deque, tuple(sym.branches(items)), ordered=sym.is_ordered(items))

    def call_method(self, value: Value, name: str, args: list[Value], keywords: dict[str, Value]) -> Value:
        """Evaluate `value.name(*args, **keywords)` for a method that mutates nothing."""
        if keywords or (name not in SET_METHODS and any(isinstance(arg, StarArgument) for arg in args)):
            what = f"the method {name} gets keywords, or an unknown number of arguments"
            raise Unsupported(what, "pass them one by one")
        match name, args:
            case "count", [wanted] if value.kind in (range, *sym.SEQUENCES):
                matches = sym.filter_branches(value, lambda item: sym.equal(item, wanted))
                return self._len(SymCollection(tuple, matches))
            case "copy", []:
                return self._copy(value)
            case "total", [] if is_counter(value):
                return self._sum(self.call_method(value, "values", [], {}))
            case "get", [key, default] if is_defaultdict(value) and default == value.default.value:
                return self._get(value, key, default)  # the keys that were only read make no difference then
        contents = self.with_all_keys(value)
        if contents.kind in SETS:
            return self._call_set_method(contents, name, args)
        if contents.kind is dict:
            return self._call_dict_method(value, contents, name, args)
        raise _unsupported_method(contents, name)

    def _get(self, mapping: SymCollection, key: Value, default: Value) -> Value:
        return sym.merge_cases([*self.lookup(mapping, key), (smt.TRUE, default)])

    def _call_set_method(self, value: SymCollection, name: str, args: list[Value]) -> Value:
        if name in SET_METHODS:
            return reduce(partial(self._set_operation, SET_METHODS[name]), args, replace(value))
        match name, args:
            case "isdisjoint", [other]:
                return smt.not_(sym.any_item(value, partial(sym.contains, self.to_set(other))))
            case "issubset", [other]:
                return sym.subset(value, self.to_set(other))
            case "issuperset", [other]:
                return sym.subset(self.to_set(other), value)
        raise _unsupported_method(value, name)

    def _call_dict_method(self, owner: Value, entries: SymCollection, name: str, args: list[Value]) -> Value:
        """Evaluate `owner.name(*args)`, where `entries` is the dict `with_all_keys`."""
        match name, args:
            case "get", [key]:
                return self._get(entries, key, None)
            case "get", [key, default]:
                return self._get(entries, key, default)
            case "items", []:
                return self.view_of(owner, SymCollection(object, entries.branches))
            case "keys", []:
                return self.view_of(owner, SymCollection(sym.Keys, self.map_items(entries, sym.key_of).branches))
            case "values", []:
                return self.view_of(owner, SymCollection(object, self.map_items(entries, sym.value_of).branches))
        raise _unsupported_method(entries, name)

    def view_of(self, owner: Value, value: Value) -> Value:
        """Return the value as an object that becomes unreadable when `owner` changes."""
        raise NotImplementedError

    def _set_operation(self, op: type[ast.operator], value: SymCollection, other: Value) -> Value:
        """Evaluate a union, intersection or difference with one operand, or with `*sets` of unknown number."""
        if not isinstance(other, StarArgument):
            return self.binary(op, value, self.to_set(other))
        sets = self.map_items(other.items, self.to_set)
        if op is ast.BitAnd:
            for branch in sets.branches:
                require_one_type(value, branch.item)
            common = sym.drop_branches(value, lambda x: sym.any_item(sets, lambda s: smt.not_(sym.contains(s, x))))
            return SymCollection(value.kind, common)
        union = SymCollection(set, tuple(b for outer in sym.branches(sets) for b in flatten_branch(outer)))
        return self.binary(op, value, union)

    def mutate(self, value: Value, name: str, args: list[Value]) -> Value:
        """Return the collection after the statement `value.name(*args)`."""
        if name == "clear" and not args and sym.is_a(value, list, set, dict, deque):
            return empty(value.kind)
        if sym.is_a(value, deque):
            return self._mutate_deque(value, name, args)
        if sym.is_a(value, list):
            return self._mutate_list(value, name, args)
        if sym.is_a(value, set):
            return self._mutate_set(value, name, args)
        if sym.is_a(value, dict):
            return self._mutate_dict(value, name, args)
        raise _unsupported_method(value, name)

    def _mutate_deque(self, value: SymCollection, name: str, args: list[Value]) -> Value:
        """Change a deque as the list of its items would be changed."""
        if name == "popleft" and not args:
            return self._deque(self.mutate(replace(value, kind=list), "pop", [smt.ZERO]))
        if name in ("append", "extend", "remove") and args:
            return self._deque(self.mutate(replace(value, kind=list), name, args))
        raise _unsupported_method(value, name)

    def _mutate_list(self, value: Value, name: str, args: list[Value]) -> Value:
        match name, args:
            case "pop", [smt.ZERO] if sym.is_ordered(value):
                self.raise_unless(sym.to_bool(value), IndexError)
                self.require(sym.to_bool(value), "there is a first item")
                return self.get_slice(value, smt.ONE, None)
            case "remove", [item] if isinstance(value, SymCollection):
                return self._remove_from_list(value, item)
            case "remove", [item]:
                return self._remove_from_list(SymCollection(list, tuple(sym.branches(value)), ordered=True), item)
            case "append", [item] if not isinstance(item, StarArgument):
                return self.concatenate(list, (value, self.iterate(sym.tuple_of(item))))
            case "extend", [items] if not isinstance(items, StarArgument):
                return self.concatenate(list, (value, self.iterate(items)))
        raise _unsupported_method(value, name)

    def _remove_from_list(self, value: SymCollection, wanted: Value) -> SymCollection:
        """Python removes the first equal item. The order may be unknown, so the proof must show that there is one."""
        wanted = self.unwrap(wanted)
        has_item = sym.any_item(value, lambda item: bound_equality(item, wanted).surely)
        twice = sym.has_several(sym.filter_branches(value, lambda item: bound_equality(item, wanted).possibly))
        self.require(smt.and_(has_item, smt.not_(twice)), "the list has the item exactly once")
        rest = sym.drop_branches(value, lambda item: bound_equality(item, wanted).possibly)
        return replace(value, branches=rest, vector=False, padded=False, is_heap=False)

    def _mutate_set(self, value: SymCollection, name: str, args: list[Value]) -> Value:
        if name.endswith("_update"):  # such as difference_update
            return self.call_method(value, name.removesuffix("_update"), args, {})
        match name, args:
            case _, [StarArgument()]:
                pass
            case "add", [item]:
                return self.binary(ast.BitOr, value, self.to_set(sym.tuple_of(item)))
            case "update", [items]:
                return self.binary(ast.BitOr, value, self.to_set(items))
            case "discard" | "remove", [item]:
                if name == "remove":
                    self.raise_unless(sym.contains(value, item), KeyError, item)
                    self.require(sym.contains(value, item), "the set has the item")
                return self.binary(ast.Sub, value, self.to_set(sym.tuple_of(item)))
        raise _unsupported_method(value, name)

    def _mutate_dict(self, value: SymCollection, name: str, args: list[Value]) -> Value:
        match name, args:
            case "setdefault", [key, default]:
                return self.merge_dicts(self.to_dict(sym.tuple_of(sym.tuple_of(key, default))), value)
            case "update", [other] if not isinstance(other, StarArgument):
                return self.merge_dicts(value, self.to_dict(other))
            case "pop", [key] | [key, _]:
                require_hashable(key)
                if len(args) == 1:
                    self.raise_unless(sym.contains(value, key), KeyError, key)
                    self.require(sym.contains(value, key), "the dict has the key")
                return SymCollection(dict, sym.drop_branches(value, lambda item: sym.equal(sym.key_of(item), key)))
        raise _unsupported_method(value, name)


def _unsupported_method(value: Value, name: str) -> Unsupported:
    what = f"the method {name} of {sym.describe(value)} is used in this way"
    return Unsupported(what, ADVICE_BY_METHOD.get(name, METHOD_ADVICE))


class Equality(NamedTuple):
    """Two formulas around an equality that is not known exactly: `surely` implies it, and it implies `possibly`."""

    surely: Term
    possibly: Term


def bound_equality(a: Value, b: Value) -> Equality:
    """Return bounds for `a is b or a == b`, by which a list finds an item, also if parts are compared by identity.

    Raises Unsupported if Python might call an `__eq__` of the user.
    """
    try:
        return Equality(exact := sym.equal(a, b), exact)
    except Unsupported:
        require_data(both := sym.tuple_of(a, b), "compared")
        if any(isinstance(x, SymTuple) and user_method(x.kind, "__eq__") for x in components(both)):
            raise
    # They surely are one object if they come from one site (see `heap`) at equal indexes.
    same = smt.or_(*(
        smt.and_(x.test, y.test, smt.all_equal(x.indexes, y.indexes))
        for x, y in itertools.product(sym.origins_of(a), sym.origins_of(b))
        if x.site and x.site is y.site and not (x.site.is_shared or x.site.has_twins)
        and x.indexes is not None and y.indexes is not None
    ))  # fmt: skip
    if not (isinstance(a, SymTuple) and isinstance(b, SymTuple) and (a.kind, len(a.items)) == (b.kind, len(b.items))):
        return Equality(same, smt.TRUE)
    if sym.compares_fields(a):
        compared = [True] * len(a.items)
    elif has_generated_equality(a.kind):
        compared = [one.in_equality for one in declared_fields(a.kind)]
    else:  # `==` compares identities, and one object has one value in each field
        parts = map(bound_equality, a.items, b.items) if a.kind.__eq__ is object.__eq__ else ()
        return Equality(same, smt.and_(*(part.possibly for part in parts)))
    surely, possibly, is_after_array = smt.TRUE, smt.TRUE, False
    for x, y in itertools.compress(zip(a.items, b.items, strict=True), compared):
        part = bound_equality(x, y)
        surely = smt.and_(surely, part.surely)
        # `==` raises at two arrays, so other items must differ in the fields before them.
        possibly = possibly if is_after_array else smt.and_(possibly, part.possibly)
        is_after_array |= any(map(sym.is_array, components(x)))
    # Only a tuple skips the comparison of an array with itself.
    return Equality(same if is_after_array and not sym.is_sequence(a) else smt.or_(same, surely), possibly)
