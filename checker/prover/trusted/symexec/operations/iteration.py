"""Going through the items of a collection of unknown size: iterators, conversions, unpacking, and the first item.

The items cannot be listed, so `map_items` runs a function once for each branch, on an item that stands for all of its
items:

    items                 V(p) for p if ready(p)
    x + 1 for each x      V(p) + 1 for p if ready(p)
    (x,) = items          that item, with the proof obligation that exactly one process is ready

Branches do not say in which order the items come. Code that depends on an order that is not known is refused.
"""

from collections import deque
from collections.abc import Callable
from contextlib import suppress
from dataclasses import replace
from typing import Any

from ...smt import terms as smt
from .. import values as sym
from ..encoding.cells import deduplicate
from ..errors import MissingShape, Unsupported
from ..evaluator import Evaluator
from ..values import SETS, SymCollection, SymTuple, Value
from ..values.fixed_size import lift_numbers
from ..values.item_order import flatten, last_item
from ..values.preconditions import require_eager, require_hashable
from ..values.scopes import OneShotIterator, Slice

EMPTY_TUPLE = SymTuple(tuple, ())


ONLY_ONE = "only one item can come first"
"""The description of the obligation that a collection has at most one item, so that its order does not matter."""


def make_iterator(evaluator: Evaluator, items: Value) -> OneShotIterator:
    """Create an iterator whose items are computed already, although Python would compute them on demand.

    The evaluator lists it, and marks it as `spent`, which refuses its use, once something changes that it may read.
    """
    require_eager(items)  # the items must not be lambdas or iterators, which would read variables later still
    iterator = OneShotIterator(items, loop_depth=evaluator.loop_depth, sites_before=evaluator.heap.next_serial)
    evaluator.iterators.append(iterator)
    return iterator


def iterate(evaluator: Evaluator, value: Value, kind: Any = tuple) -> Value:
    """Evaluate `tuple(value)`, or the same for the sequence class `kind`: each item as often as Python yields it."""
    items = lift_numbers(evaluator.members(value), evaluator.translation.size)
    # The kind Mixed means that the class depends on a condition, as for `sets.get(key, ())`. Whether equal items count
    # once or twice is then known only if each case is a set or is empty.
    if items.kind is sym.Mixed:
        if not items.iterates_as_set:
            raise Unsupported("a collection of varying type is iterated")
        items = SymCollection(frozenset, items.branches)
    if items.kind in SETS:  # the branches of `S | T` yield a common item twice, and Python yields it once
        items = deduplicate(items, evaluator.require)
    return replace(items, kind=kind)


def to_set(evaluator: Evaluator, value: Value, kind: Any = frozenset) -> SymCollection:
    """Evaluate `frozenset(value)` or `set(value)`."""
    branches = sym.unordered_branches(evaluator.members(value))
    for branch in branches:
        require_hashable(branch.item)
    return SymCollection(kind, branches)


def map_items(evaluator: Evaluator, items: Value, change: Callable[[Value], Value]) -> Value:
    """Return the tuple of `change(item)` for each item.

    `change` runs once for each branch, while Python would run it once for each item. That gives the same only if it
    changes no existing object, which `read_only` enforces.
    """
    changed = []
    for branch in sym.branches(items):
        # `change` may assume the test. `track` gives the mutable objects that it creates an identity for each item.
        with evaluator.assuming(branch.test, branch.bound), evaluator.read_only("in a comprehension"):
            changed.append(branch._replace(item=evaluator.track(change(branch.item))))
    if isinstance(items, SymTuple):
        return sym.tuple_of(*(branch.item for branch in changed))
    # What is known about positions still holds. What is known about the values, such as being sorted, is dropped.
    flags = {flag: getattr(items, flag) for flag in ("vector", "padded", "ordered", "by_variables")}
    return SymCollection(tuple, tuple(changed), **flags)


def keep_items(evaluator: Evaluator, items: Value, passes: Callable[[Value], smt.Term]) -> Value:
    """Return the tuple of the items for which the formula `passes(item)` holds. Their order stays known."""
    rows = map_items(evaluator, items, lambda item: sym.merge(passes(item), sym.tuple_of(item), EMPTY_TUPLE))
    return flatten(rows)


def take_head(evaluator: Evaluator, items: Value, alone: bool = False) -> Value:
    """Return the first item of a sequence.

    The proof must show that there is one. If `alone` is set or the order is unknown, it must also be the only one.
    """
    branches = list(sym.branches(items))
    if not branches:  # the collection has only been seen empty, so not even the type of an item is known
        raise MissingShape(f"the first item of {sym.describe(items)} is taken")
    evaluator.require(sym.to_bool(items), "there is a first item")
    if alone or not sym.is_ordered(items):
        evaluator.require(smt.not_(sym.has_several(branches)), ONLY_ONE)

    # `head_choices` names the first item by fresh variables. It refuses a queue that varies within an enclosing loop.
    if evaluator.head_choices:
        with suppress(Unsupported):
            return evaluator.head_choices.head(branches)
    if any(branch.ahead for branch in branches):
        raise Unsupported("a loop takes the first item of a queue that varies")

    # Each branch has at most one item here, so its last item is its first. Take the first branch that is not empty.
    return sym.merge_cases([(smt.exists(branch.bound, branch.test), last_item(branch)) for branch in branches])


def unpack(evaluator: Evaluator, value: Value, count: int, star: int | None = None) -> tuple[Value, ...]:
    """Return the values that `a, b = value` assigns to its `count` targets; `star` is the position of a `*rest`."""
    row = evaluator.members(value)
    if star is not None and isinstance(row, SymTuple) and len(row.items) >= count - 1:
        targets_after_star = count - 1 - star
        end = len(row.items) - targets_after_star
        return (*row.items[:star], SymTuple(list, row.items[star:end]), *row.items[end:])
    if count == 1 and star is None and isinstance(row, SymCollection):  # `(x,) = items`
        return (evaluator.head(iterate(evaluator, row), alone=True),)
    if not isinstance(row, SymTuple) or len(row.items) != count:
        raise Unsupported(f"{sym.describe(row)} is unpacked into {count} values")
    return row.items


def empty_collection(kind: Any) -> Value:
    """Return a new empty collection. `kind` is its class, or the `Default` of a Counter or a defaultdict."""
    if isinstance(kind, sym.Default):
        return sym.with_default(SymCollection(dict, ()), kind)
    return SymTuple(kind, ()) if kind in (tuple, list) else SymCollection(kind, (), ordered=kind is deque)


def builtin_members(evaluator: Evaluator, value: Value) -> Value:
    """Return the items of a built-in collection or an iterator. An item of a set may occur twice in the result."""
    if isinstance(value, Slice):  # `V[a:b]` of a sequence with one item for each process
        return value.items()
    if isinstance(value, OneShotIterator):
        # In a deeper loop than the one that has created it, Python would use the iterator once in each iteration.
        if value.spent or value.loop_depth != evaluator.loop_depth:
            raise Unsupported("an iterator is used twice, or after a variable changed")
        value.spent = True
        # Python runs the iterator's code only now, and that may read a defaultdict.
        evaluator.note_added_keys(value.reads & evaluator.defaultdicts.looked_up)
        return value.items
    if sym.is_a(value, dict):  # its keys
        return SymCollection(sym.ITERABLE_ONLY, tuple(b._replace(item=sym.key_of(b.item)) for b in sym.branches(value)))
    if not (sym.is_sequence(value) or isinstance(value, SymCollection)):
        raise Unsupported(f"{sym.describe(value)} is iterated")
    return value
