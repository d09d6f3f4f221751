"""Gives a collection a known length where one path decides which items it has.

buffer.remove(x)          leaves the branch `p if not p == x`; once that test is decided, the list is [] or [p]
buffer.insert(0, p)       Python's own method rearranges the symbolic items
range(len(buffer))        its numbers are listed
"""

from collections import deque
from contextlib import suppress
from dataclasses import replace
from typing import Any

from ...smt import terms as smt
from .. import values as sym
from ..evaluator import Extension, Proceed
from ..operations.dicts import is_defaultdict
from ..operations.iteration import iterate, map_items
from ..operations.mutation import insert_default
from ..operations.objects import set_contents
from ..operations.sorting import apply_key
from ..values import Branch, SymCollection, SymTuple, Value
from .decisions import Decisions

POSITIONAL_METHODS = {"insert": 1, "pop": 1, "rotate": 1, "popleft": 0, "appendleft": 0, "reverse": 0}
"""The methods that move items without looking at them, each with the number of its first arguments that are indexes."""
MAX_LISTED = 4
"""The length of the longest range whose numbers are listed."""


def list_items(value: Value) -> tuple[Value, ...] | None:
    """Return the items of a collection in their order; None unless both are known."""
    if sym.is_sequence(value):
        return tuple(value.items)
    if not isinstance(value, SymCollection) or any(b.bound or b.test is not smt.TRUE for b in value.branches):
        return None
    return tuple(b.item for b in value.branches) if value.ordered or len(value.branches) < 2 else None


def _to_integers(values: list[Value]) -> list[int] | None:
    """Return the values as Python's integers; None unless all are integer constants."""
    if all(sym.is_integer(value) and value.op == "const" for value in values):
        return [value.data for value in values]
    return None


def _build_queue(kind: Any, items: Any) -> SymCollection:
    return SymCollection(kind, tuple(map(Branch.single, items)), ordered=True)


class KnownLengths(Extension):
    """Decides the tests of the items of a collection whenever code reads it."""

    def __init__(self, decisions: Decisions) -> None:
        self._decisions = decisions

    def _decide_items(self, value: Value) -> Value:
        """Return a collection with just the items that it has on this path, if no branch has several."""
        # The branches of a defaultdict also tell which keys reading may have added, so they must stay.
        if not isinstance(value, SymCollection) or is_defaultdict(value) or not self._decisions.is_active:
            return value
        branches = [b.eliminate_determined() if b.bound else b for b in value.branches]
        if any(b.bound and b.test is not smt.FALSE for b in branches):
            return value
        decided = (b._replace(test=self._decisions.decide(b.test)) for b in branches)
        known: Value = replace(value, branches=tuple(b for b in decided if b.test is not smt.FALSE), by_variables=False)
        if value.kind in (list, tuple) and not value.is_heap and (items := list_items(known)) is not None:
            known = SymTuple(value.kind, items)
        return sym.with_origins(known, value.origins, value.default)

    def on_resolve(self, proceed: Proceed[Value], value: Value) -> Value:
        """Return the value with its current contents. If it may be one of several objects, decide which."""
        if len(origins := sym.origins_of(value)) > 1:
            decided = (origin._replace(test=self._decisions.decide(origin.test)) for origin in origins)
            value = sym.with_origins(value, tuple(x for x in decided if x.test is not smt.FALSE) or origins)
        return self._decide_items(proceed(value))

    def on_item(self, proceed: Proceed[Value], value: Value, index: Value) -> Value:
        """Evaluate `value[index]`. An empty defaultdict gets the key, since nothing else tells the type of its keys."""
        can_change = self._decisions.is_active and not self.evaluator.heap.freeze.below
        if is_defaultdict(value) and not value.branches and can_change:
            insert_default(self.evaluator, value, index)
            value = self.evaluator.resolve(value)
        return proceed(value, index)

    def on_members(self, proceed: Proceed[Value], value: Value) -> Value:
        """Return the items that iterating over the value yields."""
        members = self._decide_items(proceed(value))
        is_open = isinstance(members, SymCollection) and self._decisions.is_active
        return sym.tuple_of(*items) if is_open and (items := list_items(members)) is not None else members

    def on_call(self, proceed: Proceed[Value], function: Value, args: list[Value], keywords: dict[str, Value]) -> Value:
        """Evaluate a call. A short range between constants gets a branch for each number."""
        if function is range and self._decisions.is_active and not keywords and (limits := _to_integers(args)):
            with suppress(TypeError, ValueError):
                if not (numbers := range(*limits))[MAX_LISTED:]:
                    return _build_queue(range, map(smt.constant, numbers))
        return proceed(function, args, keywords)

    def on_sort(self, proceed: Proceed[Value], iterable: Value, /, **options: Value) -> Value:
        """Evaluate `sorted`. Python computes the key of a single item, but compares it with nothing."""
        items = iterate(self.evaluator, iterable)
        if isinstance(items, SymTuple) and len(items.items) < 2 and "reverse" not in options:
            map_items(self.evaluator, items, lambda item: apply_key(self.evaluator, item, options.get("key")))
            return SymTuple(list, items.items)
        return proceed(items, **options)

    def on_call_method(
        self, proceed: Proceed[Value], value: Value, name: str, args: list[Value], keywords: dict[str, Value]
    ) -> Value:
        """Evaluate a method. If Python's own raises an error, the usual translation accounts for that."""
        is_positional = name in POSITIONAL_METHODS and sym.is_a(value, list, deque) and hasattr(value.kind, name)
        if is_positional and self._decisions.is_active and not keywords and (items := list_items(value)) is not None:
            count, real = POSITIONAL_METHODS[name], value.kind(items)
            indexes, added = _to_integers(args[:count]), args[count:]
            is_heap = getattr(value, "is_heap", False)
            if indexes is not None and not is_heap and not any(isinstance(x, sym.Transient) for x in added):
                with suppress(IndexError, TypeError, OverflowError):
                    result = getattr(real, name)(*indexes, *added)
                    contents = SymTuple(list, tuple(real)) if value.kind is list else _build_queue(deque, real)
                    self.evaluator.note_read(value, *args)
                    set_contents(self.evaluator, value, contents)
                    return result
        return proceed(value, name, args, keywords)
