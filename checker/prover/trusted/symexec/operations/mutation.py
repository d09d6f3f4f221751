"""Changes of lists, deques, sets and dicts in place: by a method, by an assignment to an item, or by an operator.

    seen.add(x)     the contents of `seen` become seen | {x}
    clock[k] = t    the contents of `clock` become "t at index k, and the old item elsewhere"
    out += more     as `out.extend(more)`

Symbolic values are immutable. So each function here computes the new contents, and `set_contents` stores them where
every name of the object sees them. Its last argument names the change, such as "extend", by which the analysis of loops
recognises a collection that only grows.
"""

import ast
from collections import deque
from typing import Any

from ...smt import terms as smt
from ...smt.solver import is_valid
from .. import values as sym
from ..errors import Unsupported
from ..evaluator import Evaluator
from ..introspection.classes import field_names, has_fixed_keys, is_dict_struct
from ..state import temporarily
from ..values import SymCollection, Unreadable, Value
from ..values.heap import OTHER_CHANGE, SET_ITEM
from ..values.scopes import find_lazy_reads
from ..values.sites import find_ancestors, heap_vars_of
from .collection_methods import APPENDING_METHODS, MUTATING_METHODS, call_reading_method, contents_after
from .dicts import default_value, get_or_default, is_counter, is_defaultdict, with_all_keys
from .iteration import iterate, map_items
from .objects import set_contents


class ReadsTarget(Unsupported):
    """A method such as `extend` gets an iterator that reads the same collection. The caller may retry with a loop."""


def call_collection_method(
    evaluator: Evaluator, value: Value, name: str, args: list[Value], keywords: dict[str, Value]
) -> Value:
    """Evaluate `value.name(*args, **keywords)` for a built-in collection, and store any change of it."""
    if isinstance(value, Unreadable) and name in APPENDING_METHODS:
        value = _write_only_contents(evaluator, value)
    if isinstance(value, Unreadable):
        raise value.error
    takes_one_item = name in ("append", "add", "setdefault", "remove", "discard")  # and does not iterate it
    if name in MUTATING_METHODS and not takes_one_item:
        require_independent(value, *args)
    if name == "sort" and sym.is_a(value, list) and not args and keywords.keys() <= {"key", "reverse"}:
        set_contents(evaluator, value, _sort_while_hidden(evaluator, value, keywords))
        return None
    if name in ("update", "subtract") and is_counter(value) and len(args) == 1 and not keywords:
        return _update_counter(evaluator, value, args[0], adds=name == "update")
    if name in MUTATING_METHODS and not keywords:
        return _call_mutating_method(evaluator, value, name, args)
    return call_reading_method(evaluator, value, name, args, keywords)


def _sort_while_hidden(evaluator: Evaluator, items: Value, options: dict[str, Value]) -> Value:
    """Return the contents of a list after `sort`. CPython empties the list meanwhile, so no code may read it."""
    heap, own = evaluator.heap, find_ancestors(items)
    aliases = {heap_var for heap_var, site in heap.sites.items() if not own.isdisjoint(site.ancestors)}
    with temporarily(heap, hidden=heap.hidden | aliases, hidden_error="a list is read while it is sorted"):
        return evaluator.call(sorted, [items], options)


def _call_mutating_method(evaluator: Evaluator, value: Value, name: str, args: list[Value]) -> Value:
    """Change a collection in place, and return the result of the method."""
    match name, args:
        case "update", [other] if is_dict_struct(value.kind) and has_fixed_keys(other):
            for key, item in zip(field_names(other.kind), other.items, strict=True):
                evaluator.set_item(value, key, item)
            return None
    # The result of `pop` and `setdefault` depends on whether the key exists. In a defaultdict, that includes the keys
    # which mere reading has added.
    is_keyed = name in ("pop", "setdefault") and sym.is_a(value, dict)
    before = with_all_keys(evaluator, value, is_kept=True) if is_keyed else value
    after = contents_after(evaluator, before, name, args)
    set_contents(evaluator, value, after, name)
    # The look-ups are in plain copies, so that they do not use a Counter's or defaultdict's default.
    if name == "setdefault":
        return evaluator.item(sym.plain_copy(after), args[0])
    if is_keyed and len(args) == 2:
        key, default = args
        try:
            return get_or_default(before, key, default)
        except Unsupported as error:  # as for `pop(key, None)`, whose result is seldom used
            return Unreadable(error)
    # `pop(key)`, `pop(0)` and `popleft()` return the item that they have removed.
    return evaluator.item(sym.plain_copy(before), args[0] if args else smt.ZERO) if name.startswith("pop") else None


def _update_counter(evaluator: Evaluator, counter: SymCollection, other: Value, adds: bool) -> Value:
    """Execute `counter.update(other)` or `counter.subtract(other)`, for a dict of counts or for single keys."""
    other = with_all_keys(evaluator, evaluator.unwrap(other))
    if sym.is_a(other, dict):
        pairs = iterate(evaluator, evaluator.call_method(other, "items", [], {}))
    else:
        pairs = map_items(evaluator, iterate(evaluator, other), lambda key: sym.tuple_of(key, smt.ONE))
    return evaluator.call(_add_counts, [counter, pairs, smt.constant(adds)], {})


def _add_counts(counter: Any, pairs: Any, is_update: bool) -> None:
    """Reimplement `Counter.update` and `Counter.subtract`, as code that the evaluator can execute."""
    for key, count in pairs:
        assert not isinstance(count, bool)  # an empty Counter would keep it as it is
        counter[key] += count if is_update else -count


def store_item(evaluator: Evaluator, owner: Value, key: Value, value: Value) -> None:
    """Execute `owner[key] = value`."""
    if not has_fixed_keys(owner):
        set_contents(evaluator, owner, evaluator.with_item(owner, key, value), SET_ITEM)
    elif type(key) is str and key in field_names(owner.kind):
        evaluator.write(owner, field_names(owner.kind).index(key), value, OTHER_CHANGE)
    else:
        raise Unsupported("a dict whose keys are strings gets another key")


def change_collection(evaluator: Evaluator, target: Value, op: type[ast.operator], operand: Value) -> None:
    """Execute `target op= operand` for a list, a deque, a set or a dict."""
    require_independent(target, operand := evaluator.unwrap(operand))
    # A loop collects items in the target. One iteration does not see those of the others, so it may only add.
    if isinstance(target, Unreadable):
        target = _write_only_contents(evaluator, target)
        if (op, target.kind) not in ((ast.Add, list), (ast.Add, deque), (ast.BitOr, set)):
            raise Unsupported("the loop removes what other iterations add")
    if op is ast.Add and target.kind in (list, deque):
        set_contents(evaluator, target, contents_after(evaluator, target, "extend", [operand]), "extend")
    elif is_counter(target) and is_counter(operand):
        set_contents(evaluator, target, evaluator.binary(op, target, operand))
    elif op is ast.BitOr and target.kind is dict:
        if is_counter(target):
            raise Unsupported("|= is applied to a Counter and a dict")
        set_contents(evaluator, target, contents_after(evaluator, target, "update", [operand]))
    elif target.kind is set and sym.is_a(operand, *sym.SETS):
        how = "update" if op is ast.BitOr else OTHER_CHANGE
        set_contents(evaluator, target, evaluator.binary(op, target, operand), how)
    else:
        raise Unsupported(f"{sym.describe(target)} is changed in place by an operator, with {sym.describe(operand)}")


def insert_default(evaluator: Evaluator, mapping: Value, key: Value, even_if_immutable: bool = False) -> None:
    """Add the key to a defaultdict of mutable values, unless it is there: the caller may change its value.

    With `even_if_immutable`, this applies to any defaultdict.
    """
    is_filled_in = evaluator.translation.fills_in_queues and is_defaultdict(mapping) and sym.holds_queues(mapping)
    if is_filled_in and is_valid(sym.contains(mapping, key)):
        return  # it has a queue for this key; `with_all_keys` covers whether Python has stored that yet
    if is_defaultdict(mapping) and (sym.is_mutable(value := default_value(mapping.default)) or even_if_immutable):
        contents = contents_after(evaluator, mapping, "setdefault", [key, evaluator.track(value)])
        set_contents(evaluator, mapping, contents, "setdefault")


def require_independent(target: Value, *operands: Value) -> None:
    """Raise ReadsTarget if iterating an operand runs code that reads the target, or an object that may be it.

    The items of an iterator are computed in advance here, whereas Python changes the target after each item.
    """
    for operand in operands:
        if not find_lazy_reads(operand).isdisjoint(find_ancestors(target)):
            raise ReadsTarget("an iterator reads the collection that it changes", "write a `for` loop, or use a list")


def _write_only_contents(evaluator: Evaluator, target: Unreadable) -> Value:
    """Return what the current iteration has appended to a collection. Raises the error of any other Unreadable.

    While a loop appends to a collection, its heap variable is *write-only*: it has just the current iteration's items.
    """
    heap_vars = heap_vars_of(target)
    if len(target.origins) != 1 or len(heap_vars) != 1 or heap_vars[0] not in evaluator.heap.write_only:
        raise target.error
    if isinstance(contents := evaluator.memory[heap_vars[0]], Unsupported):
        raise contents
    return sym.with_origins(contents, target.origins)
