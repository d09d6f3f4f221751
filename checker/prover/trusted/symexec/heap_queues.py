"""Symbolic execution of `heapq`. A heap is a list of unknown order with the flag `is_heap`, which any other change of
the list clears. Only its first item is known: the least one. (The module `heap` is about the identity of objects.)"""

from __future__ import annotations

import ast
import heapq
from dataclasses import replace

from ..smt import terms as smt
from . import values as sym
from .aggregates import Aggregates
from .item_order import leading_numbers
from .mutation import Mutation
from .preconditions import order_key
from .rewrite_advice import BUFFER_LOOP
from .values import SymCollection, Unsupported, Value

NO_TIES = "the entries of a heap differ in the numbers with which they begin"


class HeapQueues(Mutation):
    """The layer of the interpreter that has `heappush`, `heappop`, `heapify` and `heap[0]`."""

    def call(self, function: Value, args: list[Value], keywords: dict[str, Value]) -> Value:
        """Evaluate `function(*args, **keywords)`, if the function is one of `heapq`."""
        match args if not keywords else None:
            case [items] if function is heapq.heapify:
                if not sym.is_a(items, list):
                    raise Unsupported(f"heapify is applied to {sym.describe(items)}", "apply it to a list")
                return self._store_heap(items, items)
            case [items, item] if function is heapq.heappush:
                return self._store_heap(items, self.mutate(_require_heap(items), "append", [item]))
            case [items] if function is heapq.heappop:
                least = self.item(_require_heap(items), smt.ZERO)
                rest = sym.drop_branches(items, lambda item: sym.equal(_priority(item), _priority(least)))
                self.set_contents(items, SymCollection(list, rest, is_heap=True))
                return least
        return super().call(function, args, keywords)

    def translates(self, function: Value) -> bool:
        """Return whether some calls of this library function are translated."""
        return function in (heapq.heapify, heapq.heappush, heapq.heappop) or super().translates(function)

    def _store_heap(self, target: Value, items: Value) -> None:
        heap = SymCollection(list, sym.unordered_branches(items), is_heap=True)
        self.sort_keys(heap, None)
        self.set_contents(target, heap)

    def item(self, value: Value, index: Value) -> Value:
        """Evaluate `value[index]`."""
        if not (isinstance(value, SymCollection) and value.is_heap and index is smt.ZERO and value.branches):
            return super().item(value, index)
        self.raise_unless(sym.to_bool(value), IndexError)
        self.require(sym.to_bool(value), "there is a first item")
        ties = self.map_items(value, lambda item: sym.has_several(self._same_priority(value, item)))
        self.require(smt.not_(sym.any_item(ties, sym.to_bool)), NO_TIES)
        if self.choices is None or self.depth:
            keyed = self.map_items(value, lambda item: sym.tuple_of(_priority(item), item))
            with self.assuming(sym.to_bool(value)):
                return sym.value_of(Aggregates._best_item(self, "min", keyed, _first))
        # The least item of each branch is chosen by the solver, and these are compared.
        (has, least), *others = (self.choices.least(b, self._comes_before) for b in sym.branches(value))
        for is_there, other in others:
            least = sym.merge(smt.and_(is_there, smt.implies(has, self._comes_before(other, least))), other, least)
            has = smt.or_(has, is_there)
        return least

    def _same_priority(self, heap: SymCollection, item: Value) -> tuple[sym.Branch, ...]:
        return sym.filter_branches(heap, lambda other: sym.equal(_priority(other), _priority(item)))

    def _comes_before(self, a: Value, b: Value) -> smt.Term:
        return self.compare(ast.Lt, _priority(a), _priority(b))


def _first(pair: Value) -> Value:
    """Return the first item of a pair, as code that the interpreter can execute."""
    return pair[0]


def _priority(item: Value) -> Value:
    """Return the numbers that Python compares first."""
    if not (numbers := leading_numbers(order_key(item))):
        raise Unsupported(f"a heap holds {sym.describe(item)}, which begins with no number", "push (number, ..., item)")
    return sym.tuple_of(*numbers)


def _require_heap(items: Value) -> Value:
    if not sym.is_a(items, list) or (any(sym.branches(items)) and not getattr(items, "is_heap", False)):
        what = f"heapq is applied to {sym.describe(items)} that may not be a heap"
        raise Unsupported(what, f"change it only with heappush and heappop; or, if it is a buffer, {BUFFER_LOOP}")
    return replace(items)
