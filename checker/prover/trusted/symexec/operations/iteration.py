"""Going through the items of a collection: iterators, conversion to a tuple or a set, unpacking, and the first item.

A collection of unknown size is a union of *branches*, each a comprehension `item for bound if test`. Nothing is
enumerated: `map_items` runs a function once for each branch, on an item that stands for all of its items.

    items                 V(p) for p if ready(p)
    x + 1 for each x      V(p) + 1 for p if ready(p)
    (x,) = items          that item, with the proof obligation that exactly one process is ready
"""

from __future__ import annotations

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
from ..values.item_order import last_item
from ..values.preconditions import require_eager, require_hashable
from ..values.scopes import OneShotIterator, Slice


def make_iterator(evaluator: Evaluator, items: Value) -> OneShotIterator:
    """Create an iterator over these items."""
    require_eager(items)
    evaluator.iterators.append(OneShotIterator(items, evaluator.depth, evaluator.heap.count))
    return evaluator.iterators[-1]


def iterate(evaluator: Evaluator, value: Value, kind: Any = tuple) -> Value:
    """Return the result of iterating as a collection of type `kind`, each item as often as Python yields it."""
    found = evaluator.members(value)
    if found.kind is sym.Mixed and found.iterates_as_set:
        found = SymCollection(frozenset, found.branches)
    if found.kind is sym.Mixed:
        raise Unsupported("a collection of varying type is iterated", "give it the same type in all cases")
    return replace(deduplicate(found, evaluator.require) if found.kind in SETS else found, kind=kind)


def to_set(evaluator: Evaluator, value: Value, kind: Any = frozenset) -> SymCollection:
    """Evaluate `frozenset(value)` or `set(value)`."""
    found = sym.unordered_branches(evaluator.members(value))
    for branch in found:
        require_hashable(branch.item)
    return SymCollection(kind, found)


def map_items(evaluator: Evaluator, items: Value, change: Callable[[Value], Value]) -> Value:
    """Return the collection with `change` applied to each item.

    `change` runs once for each branch, while Python would run it once for each item. It therefore must not change an
    existing object.
    """
    changed = []
    for branch in sym.branches(items):
        with evaluator.assuming(branch.test, branch.bound), evaluator.read_only("in a comprehension"):
            changed.append(branch._replace(item=evaluator.track(change(branch.item))))
    if isinstance(items, SymTuple):
        return sym.tuple_of(*(b.item for b in changed))
    ordered, by_variables = items.ordered, items.by_variables
    return SymCollection(
        tuple, tuple(changed), items.vector, ordered=ordered, by_variables=by_variables, padded=items.padded
    )


ONLY_ONE = "only one item can come first"


def take_head(evaluator: Evaluator, items: Value, alone: bool = False) -> Value:
    """Return the first item of a sequence. It must be the only one if `alone` is set or the order is unknown."""
    found = list(sym.branches(items))
    if not found:
        raise MissingShape(f"the first item of {sym.describe(items)} is taken", "use a loop or a comprehension")
    evaluator.require(sym.to_bool(items), "there is a first item")
    if alone or not sym.is_ordered(items):
        evaluator.require(smt.not_(sym.has_several(found)), ONLY_ONE)
    # In a model with queues, fresh variables stand for the first item (see `values.item_order.HeadChoices`).
    if evaluator.choices:
        with suppress(Unsupported):
            return evaluator.choices.head(found)
    # Without a queue, each branch has at most one item here, so its last item is its first.
    if any(b.ahead for b in found):
        raise Unsupported("a loop takes the first item of a queue that varies", "take it before the loop")
    return sym.merge_cases([(smt.exists(b.bound, b.test), last_item(b)) for b in found])


def unpack(evaluator: Evaluator, value: Value, count: int, star: int | None = None) -> tuple[Value, ...]:
    """Return the values that `a, b = value` assigns; `star` is the index of a target such as `*rest`."""
    row = evaluator.members(value)
    # The starred target takes the items from `star` to `end`: all that the other `count - 1` targets leave.
    if star is not None and isinstance(row, SymTuple) and (end := star + len(row.items) - count + 1) >= star:
        return (*row.items[:star], SymTuple(list, row.items[star:end]), *row.items[end:])
    if count == 1 and star is None and isinstance(row, SymCollection):
        return (evaluator.head(iterate(evaluator, row), alone=True),)
    if not isinstance(row, SymTuple) or len(row.items) != count:
        raise Unsupported(f"{sym.describe(row)} is unpacked into {count} values")
    return row.items


EMPTY_TUPLE = SymTuple(tuple, ())


def empty_collection(kind: Any) -> Value:
    """Return a new empty collection of this class, or a Counter or a defaultdict with this `Default`."""
    if isinstance(kind, sym.Default):
        return sym.with_default(SymCollection(dict, ()), kind)
    return SymTuple(kind, ()) if kind in (tuple, list) else SymCollection(kind, (), ordered=kind is deque)


def builtin_members(evaluator: Evaluator, value: Value) -> Value:
    """Return the items of a built-in collection or an iterator. An item of a set may occur twice in the result."""
    if isinstance(value, Slice):
        return value.items()
    if isinstance(value, OneShotIterator):
        if value.spent or value.depth != evaluator.depth:
            raise Unsupported("an iterator is used twice, or after a variable changed", "put tuple(...) around it")
        value.spent = True
        return value.items
    if sym.is_a(value, dict):
        return SymCollection(object, tuple(b._replace(item=sym.key_of(b.item)) for b in sym.branches(value)))
    if not (sym.is_sequence(value) or isinstance(value, SymCollection)):
        raise Unsupported(f"{sym.describe(value)} is iterated", "iterate over a whole tuple or set, with an `if`")
    return value
