"""The methods of tuples, lists, deques, sets and dicts, as functions from symbolic values to symbolic values.

`call_reading_method` evaluates a method that changes nothing. `contents_after` computes the contents that a collection
has after a method that changes it; the module `mutation` stores them.

    S.issubset(T)    the formula "every item of S is in T"
    S.add(x)         the new contents S | {x}
    S.remove(x)      the new contents S - {x}, with the proof obligation `x in S`

Where Python could raise an error, `evaluator.raise_unless` also tells an enclosing `try` of it.
"""

import ast
from collections import deque
from dataclasses import dataclass, replace
from functools import partial, reduce

from ...smt import terms as smt
from .. import magnitudes
from .. import values as sym
from ..errors import Unsupported
from ..evaluator import Evaluator
from ..values import SETS, SymCollection, Value
from ..values.item_order import flatten_branch
from ..values.preconditions import require_hashable, require_one_type
from ..values.scopes import StarArgument
from .copying import shallow_copy
from .dicts import get_or_default, is_counter, is_defaultdict, merge_dicts, to_dict, with_all_keys
from .iteration import EMPTY_TUPLE, empty_collection, iterate, map_items, to_set
from .objects import view_of
from .removal import remove_from_list
from .sequences import concatenate
from .sizes import sum_items
from .special_methods import require_within

SET_METHODS = {"union": ast.BitOr, "intersection": ast.BitAnd, "difference": ast.Sub}
APPENDING_METHODS = ("append", "extend", "add", "update")
"""The methods that only add items, and so need not know the present ones."""
MUTATING_METHODS = (
    *APPENDING_METHODS, "setdefault", "discard", "remove", "pop", "popleft", "clear", "difference_update",
    "intersection_update", "subtract",
)  # fmt: skip


def call_reading_method(
    evaluator: Evaluator, value: Value, name: str, args: list[Value], keywords: dict[str, Value]
) -> Value:
    """Evaluate `value.name(*args, **keywords)` for a method that mutates nothing."""
    if keywords or (name not in SET_METHODS and any(isinstance(arg, StarArgument) for arg in args)):
        raise Unsupported(f"the method {name} gets keywords, or an unknown number of arguments")
    match name, args:
        case "count", [wanted] if value.kind in (range, *sym.SEQUENCES):
            matches = sym.filter_branches(value, lambda item: sym.equal(item, wanted))
            return evaluator.length(SymCollection(tuple, matches))
        case "copy", []:
            return shallow_copy(evaluator, value)
        case "total", [] if is_counter(value):
            return sum_items(evaluator, evaluator.call_method(value, "values", [], {}))
        case "get", [key, default] if is_defaultdict(value) and default == value.default.value:
            return get_or_default(value, key, default)  # the keys that were only read make no difference then
    # Reading a defaultdict adds keys, which is not recorded. The other methods must allow for any such keys.
    contents = with_all_keys(evaluator, value)
    if contents.kind in SETS:
        return _call_set_method(evaluator, contents, name, args)
    if contents.kind is dict:
        return _call_dict_method(evaluator, value, contents, name, args)
    raise _unsupported_method(contents, name)


def _call_set_method(evaluator: Evaluator, value: SymCollection, name: str, args: list[Value]) -> Value:
    if name in SET_METHODS:
        return reduce(partial(_set_operation, evaluator, SET_METHODS[name]), args, sym.plain_copy(value))
    match name, args:
        case "isdisjoint", [other]:
            return smt.not_(sym.any_item(value, partial(sym.contains, to_set(evaluator, other))))
        case "issubset", [other]:
            return sym.subset(value, to_set(evaluator, other))
        case "issuperset", [other]:
            return sym.subset(to_set(evaluator, other), value)
    raise _unsupported_method(value, name)


def _call_dict_method(
    evaluator: Evaluator, owner: Value, entries: SymCollection, name: str, args: list[Value]
) -> Value:
    """Evaluate `owner.name(*args)` for a dict with these `entries`.

    `view_of` gives a snapshot that may not be read once the owner has changed.
    """
    match name, args:
        case "get", [key]:
            return get_or_default(entries, key, None)
        case "get", [key, default]:
            return get_or_default(entries, key, default)
        case "items", []:
            items = SymCollection(sym.ITERABLE_ONLY, entries.branches)
        case "keys", []:
            items = SymCollection(sym.Keys, map_items(evaluator, entries, sym.key_of).branches)
        case "values", []:
            items = SymCollection(sym.ITERABLE_ONLY, map_items(evaluator, entries, sym.value_of).branches)
        case _:
            raise _unsupported_method(entries, name)
    view = view_of(evaluator, owner, items)
    if is_defaultdict(owner):
        evaluator.heap.defaultdict_views.add(*sym.sites_of(view))
    return view


def _set_operation(evaluator: Evaluator, op: type[ast.operator], value: SymCollection, other: Value) -> Value:
    """Evaluate a union, intersection or difference with one operand, or with `*sets` of unknown number."""
    if not isinstance(other, StarArgument):
        return evaluator.binary(op, value, to_set(evaluator, other))
    sets = map_items(evaluator, other.items, partial(to_set, evaluator))
    if op is ast.BitAnd:
        for branch in sets.branches:
            # Python may keep the item of any of the sets, which matters if they are equal like 1 and True.
            require_one_type(value, branch.item)
        # An item is in the intersection unless one of the sets lacks it.
        common = sym.drop_branches(value, lambda x: sym.any_item(sets, lambda s: smt.not_(sym.contains(s, x))))
        return SymCollection(value.kind, common)
    union = SymCollection(set, tuple(b for outer in sym.branches(sets) for b in flatten_branch(outer)))
    return evaluator.binary(op, value, union)


def contents_after(evaluator: Evaluator, value: Value, name: str, args: list[Value]) -> Value:
    """Return the collection after the statement `value.name(*args)`."""
    if name == "clear" and not args and sym.is_a(value, list, set, dict, deque):
        return empty_collection(value.kind)
    if sym.is_a(value, deque):
        return _mutate_deque(evaluator, value, name, args)
    if sym.is_a(value, list):
        return _mutate_list(evaluator, value, name, args)
    if sym.is_a(value, set):
        return _mutate_set(evaluator, value, name, args)
    if sym.is_a(value, dict):
        return _mutate_dict(evaluator, value, name, args)
    raise _unsupported_method(value, name)


def _mutate_deque(evaluator: Evaluator, value: SymCollection, name: str, args: list[Value]) -> Value:
    """Change a deque as the list of its items would be changed."""
    if name == "popleft" and not args:
        return make_deque(evaluator, contents_after(evaluator, replace(value, kind=list), "pop", [smt.ZERO]))
    if name in ("append", "extend", "remove") and args:
        return make_deque(evaluator, contents_after(evaluator, replace(value, kind=list), name, args))
    raise _unsupported_method(value, name)


@dataclass(frozen=True)
class PlainInt:
    """An argument `maxlen` that is known to be Python's int. A deque accepts none of NumPy's."""

    number: Value


def make_deque(evaluator: Evaluator, iterable: Value = EMPTY_TUPLE, /, maxlen: Value = None) -> Value:
    """Evaluate `deque(iterable, maxlen)`."""
    items = iterate(evaluator, iterable)
    if isinstance(maxlen, PlainInt):
        maxlen = maxlen.number
    elif maxlen is not None and evaluator.translation.uses_arrays:
        raise Unsupported("maxlen is a number that may be NumPy's")
    # The formulas cannot express dropping the oldest item. So the result is an Untracked value: code may add to it, but
    # no step may depend on it.
    if maxlen is not None:
        evaluator.require(smt.le(smt.ZERO, sym.to_int(maxlen)), "the length is not negative")
        require_within(evaluator, maxlen, magnitudes.LENGTH)  # it must fit into a machine word
        if any(sym.branches(items)):
            raise Unsupported("a deque with a maxlen starts with items")
        return sym.Untracked(deque, frozenset())
    return SymCollection(deque, tuple(sym.branches(items)), ordered=sym.is_ordered(items))


def _mutate_list(evaluator: Evaluator, value: Value, name: str, args: list[Value]) -> Value:
    match name, args:
        case "pop", [smt.ZERO] if sym.is_ordered(value):
            evaluator.raise_unless(sym.to_bool(value), IndexError)
            evaluator.require(sym.to_bool(value), "there is a first item")
            return evaluator.get_slice(value, smt.ONE, None)
        case "remove", [item] if isinstance(value, SymCollection):
            return remove_from_list(evaluator, value, item)
        case "remove", [item]:
            return remove_from_list(evaluator, SymCollection(list, tuple(sym.branches(value)), ordered=True), item)
        case "append", [item] if not isinstance(item, StarArgument):
            return concatenate(evaluator, list, (value, iterate(evaluator, sym.tuple_of(item))))
        case "extend", [items] if not isinstance(items, StarArgument):
            return concatenate(evaluator, list, (value, iterate(evaluator, items)))
    raise _unsupported_method(value, name)


def _mutate_set(evaluator: Evaluator, value: SymCollection, name: str, args: list[Value]) -> Value:
    if name.endswith("_update"):  # such as difference_update
        return evaluator.call_method(value, name.removesuffix("_update"), args, {})
    match name, args:
        case _, [StarArgument()]:
            pass
        case "add", [item]:
            return evaluator.binary(ast.BitOr, value, to_set(evaluator, sym.tuple_of(item)))
        case "update", [items]:
            return evaluator.binary(ast.BitOr, value, to_set(evaluator, items))
        case "discard" | "remove", [item]:
            if name == "remove":
                evaluator.raise_unless(sym.contains(value, item), KeyError, item)
                evaluator.require(sym.contains(value, item), "the set has the item")
            return evaluator.binary(ast.Sub, value, to_set(evaluator, sym.tuple_of(item)))
    raise _unsupported_method(value, name)


def _mutate_dict(evaluator: Evaluator, value: SymCollection, name: str, args: list[Value]) -> Value:
    match name, args:
        case "setdefault", [key, default]:
            # This is `{key: default, **value}`, so an existing entry wins.
            return merge_dicts(evaluator, to_dict(evaluator, sym.tuple_of(sym.tuple_of(key, default))), value)
        case "update", [other] if not isinstance(other, StarArgument):
            return merge_dicts(evaluator, value, to_dict(evaluator, other))
        case "pop", [key] | [key, _]:
            require_hashable(key)
            if len(args) == 1:
                evaluator.raise_unless(sym.contains(value, key), KeyError, key)
                evaluator.require(sym.contains(value, key), "the dict has the key")
            return SymCollection(dict, sym.drop_branches(value, lambda item: sym.equal(sym.key_of(item), key)))
    raise _unsupported_method(value, name)


def _unsupported_method(value: Value, name: str) -> Unsupported:
    return Unsupported(f"the method {name} of {sym.describe(value)} is used in this way")
