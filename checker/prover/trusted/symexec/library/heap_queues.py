"""The functions of `heapq`, as SMT formulas for the prover. (`values.heap` is about the identity of objects instead.)

A heap is a list with the flag `is_heap`, which any other change of the list clears. Of its order, only the first item
is known. The *priority* of an item consists of the numbers with which it begins.

    heappush(Q, (t, packet))    the items of Q, and one more
    Q[0]                        the item with the least priority; proof obligation: no two priorities are equal
    heappop(Q)                  that item, and Q keeps the items with another priority
"""

import ast
import heapq
from typing import Any

from ...smt import terms as smt
from .. import values as sym
from ..errors import Unsupported
from ..evaluator import Evaluator
from ..operations.collection_methods import contents_after
from ..operations.iteration import map_items
from ..operations.objects import set_contents
from ..operations.sorting import find_best_item, sort_keys
from ..rewrite_advice import unsupported_call
from ..values import SymCollection, Value
from ..values.formulas import is_heap_or_empty
from ..values.item_order import leading_numbers
from ..values.preconditions import order_key

NO_TIES = "the entries of a heap differ in the numbers with which they begin"
"""The description of the obligation that no two priorities are equal."""


def call_heapq(evaluator: Evaluator, function: Any, args: list[Value], keywords: dict[str, Value]) -> Value:
    """Execute a call of `heapify`, `heappush` or `heappop`."""
    if keywords:
        raise unsupported_call(function)
    match args:
        case [items] if function is heapq.heapify:
            if not sym.is_a(items, list):
                raise Unsupported(f"heapify is applied to {sym.describe(items)}")
            return _store_heap(evaluator, items, items)
        case [items, item] if function is heapq.heappush:
            return _store_heap(evaluator, items, contents_after(evaluator, _require_heap(items), "append", [item]))
        case [items] if function is heapq.heappop:
            least = evaluator.item(_require_heap(items), smt.ZERO)
            rest = sym.drop_branches(items, lambda item: sym.equal(_priority(item), _priority(least)))
            set_contents(evaluator, items, SymCollection(list, rest, is_heap=True))
            return least
    raise unsupported_call(function)


def _store_heap(evaluator: Evaluator, target: Value, items: Value) -> None:
    """Make the items the contents of `target`, as a heap. The proof must show that `<` can compare them."""
    heap = SymCollection(list, sym.unordered_branches(items), is_heap=True)
    sort_keys(evaluator, heap, None)
    set_contents(evaluator, target, heap)


def least_item(evaluator: Evaluator, value: SymCollection) -> Value:
    """Evaluate `value[0]` for a heap.

    The proof must show that no two priorities are equal. The least item is then unique, so it does not matter how
    `heapq` has arranged the list.
    """
    evaluator.raise_unless(sym.to_bool(value), IndexError)
    evaluator.require(sym.to_bool(value), "there is a first item")

    def is_tied(item: Value) -> smt.Term:
        return sym.has_several(sym.filter_branches(value, lambda other: sym.equal(_priority(other), _priority(item))))

    def comes_before(a: Value, b: Value) -> smt.Term:
        return evaluator.compare(ast.Lt, _priority(a), _priority(b))

    ties = map_items(evaluator, value, is_tied)
    evaluator.require(smt.not_(sym.any_item(ties, sym.to_bool)), NO_TIES)
    # `head_choices` lets fresh variables stand for the least item, which is easier for Z3. It exists only in a model
    # that stores queues, and does not work within a loop. Otherwise, use a term for the minimum.
    if evaluator.head_choices is None or evaluator.is_in_loop:
        keyed = map_items(evaluator, value, lambda item: sym.tuple_of(_priority(item), item))
        with evaluator.assuming(sym.to_bool(value)):
            return sym.value_of(find_best_item(evaluator, "min", keyed, _first))
    # Each branch gives the formula "it has an item" and its least item. Keep the least of those that exist.
    (has_least, least), *others = (evaluator.head_choices.least(branch, comes_before) for branch in sym.branches(value))
    for has_other, other in others:
        is_less = smt.and_(has_other, smt.implies(has_least, comes_before(other, least)))
        least, has_least = sym.merge(is_less, other, least), smt.or_(has_least, has_other)
    return least


def _first(pair: Value) -> Value:
    """Return the first item of a pair, as code that the evaluator can execute."""
    return pair[0]


def _priority(item: Value) -> Value:
    """Return the numbers that Python compares first."""
    if not (numbers := leading_numbers(order_key(item))):
        raise Unsupported(f"a heap holds {sym.describe(item)}, which begins with no number")
    return sym.tuple_of(*numbers)


def _require_heap(items: Value) -> Value:
    """Return a copy of the list. Raises Unsupported unless it is a heap or empty."""
    if not sym.is_a(items, list) or not is_heap_or_empty(items):
        raise Unsupported(f"heapq is applied to {sym.describe(items)} that may not be a heap")
    return sym.plain_copy(items)
