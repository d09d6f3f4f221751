"""Executes one iteration of a buffer loop symbolically, along one path through its body.

The prover makes each such path a step of its transition system. A *buffer loop* handles the *waiting entries* (objects
or tuples, such as packets) of a collection in the process's state:

    while ready := [p for p in buffer if is_deliverable(p)]:
        buffer.remove(ready[0])

Here `ready[0]` is an arbitrary ready entry: a fresh variable p, of which the path's `guard` says that it is in the
buffer and deliverable. A proof then covers every order in which Python might take the entries. Only for a queue, whose
order is tracked, is the true first entry taken.

The base class `ExecutionPath` (see `paths`) finds the paths and their guards.
"""

import ast
from collections.abc import Collection, Mapping, Sequence
from contextlib import suppress

from ...smt import terms as smt
from ...smt.terms import Term
from .. import values as sym
from ..errors import Unsupported
from ..evaluator import Proceed, Raised
from ..operations.sorting import sort_keys
from ..state import Obligation, temporarily
from ..values import Value
from .inner_loops import InnerLoops
from .loop_variables import Parts, split_like
from .paths import ExecutionPath


class BufferIteration(ExecutionPath):
    """Executes one path through the `body` of a buffer loop. `outer` is the path of the method that has reached it.

    The variables `lasting` outlive an iteration: they go into the state or the step's results. After `execute_body` and
    `read_end_values`, the step is built from `guard`, `continues` and `end_values`.
    """

    def __init__(
        self, outer: ExecutionPath, body: Sequence[ast.stmt], lasting: Collection[str], decisions: list[bool]
    ) -> None:
        self.inner_loops = InnerLoops(self, outer, body, lasting)
        super().__init__(outer.protocol, outer.evaluator.location, decisions, extend=lambda _: [self.inner_loops])
        # The iteration goes on with the variables and the objects of the method in which its loop stands.
        self.evaluator.scope, self.evaluator.heap = outer.evaluator.scope, outer.evaluator.heap
        self.evaluator.iterators, self.evaluator.is_nested = list(outer.evaluator.iterators), True
        self.body = body
        self.continues = False
        """After `execute_body`: whether the loop goes on with another iteration."""
        self.end_values: Parts = {}
        """After `read_end_values`: the value of each part of a variable at the end of the iteration."""
        self._chosen_first_items: dict[int, tuple[Value, Value]] = {}
        """By the `id` of a collection: that collection, and the entry that was chosen as its first."""
        self._is_trial = False
        """Whether a statement in a `try` is being executed only to find its errors."""
        self._choices_exist: list[Obligation] = []
        """The obligations that each chosen item exists. They are kept here too, in case an undo drops them from the
        evaluator: the guard relies on them."""

    def forks_here(self) -> bool:
        """Return whether an `if` forks here: only functions with a loop over the buffer are followed path by path."""
        return self.is_certain and any(self.evaluator.scope is scope for scope in self.inner_loops.scopes)

    def execute_body(self) -> None:
        """Execute the body, and set `continues` to whether the loop goes on after it."""
        reached, exits = self.evaluator.execute_block(self.body)
        self.evaluator.obligations += [one for one in self._choices_exist if one not in self.evaluator.obligations]
        # `reached` is the condition of getting to the end of the body, and each exit has the `test` of a jump.
        # On one path, the body must end in one definite way: at its end, by `continue` or by `break`.
        if reached.op != "const" or any(one.kind is ast.Return or one.test is not smt.TRUE for one in exits):
            raise Unsupported("the loop returns in several ways")
        self.continues = all(one.kind is ast.Continue for one in exits)
        self.inner_loops.require_no_change_around()

    def read_end_values(self, before: Mapping[str, Value]) -> None:
        """Set `end_values` for the variables of `before`. Each is split into the same parts as its value there."""
        for name, old in before.items():
            self.end_values |= split_like(self.evaluator.read(name), old, (name,))

    def on_find_raised(
        self, proceed: Proceed[list[Raised]], statement: ast.stmt, handlers: list[ast.ExceptHandler]
    ) -> list[Raised]:
        """Find the errors that a statement in a `try` may raise, by a trial run in which `_choose_any` refuses."""
        with temporarily(self, _is_trial=True):
            return proceed(statement, handlers)

    def _choose_any(self, items: Value) -> Value:
        """Return an arbitrary item of the collection, and add to the guard that the collection has it.

        For `[p for p in buffer if ready(p)]`, the result is the variable p, and the guard gains "p is in the buffer and
        ready(p)". That the collection is not empty becomes an obligation, since Python would raise an error. If the
        collection has several branches, each gives a path of its own.
        """
        if self._is_trial:  # the guard would exclude the runs in which an error comes first, and so their handler
            raise Unsupported("an entry is chosen in a `try`")
        first_obligation = len(self.evaluator.obligations)
        self.evaluator.require(has_item := sym.to_bool(items), "there is a first item")
        self._choices_exist += self.evaluator.obligations[first_obligation:]
        *others, last = sym.branches(items)
        branch = next((b for b in others if self.next_decision()), last)
        # The variables of the branch stay free, and name the item. Where the choice is certain, "this item is there"
        # implies "there is an item", so the latter is dropped from the guard.
        is_there = smt.implies(self.evaluator.path, branch.test)
        other_conditions = smt.without_conjunct(self.guard, has_item) if self.is_certain else self.guard
        self.guard = smt.and_(other_conditions, is_there)
        return branch.item

    def on_head(self, proceed: Proceed[Value], items: Value, alone: bool = False) -> Value:
        """Evaluate `items[0]`: the first entry of a queue, or else any entry. `alone` is set for `(x,) = items`."""
        if alone or self.evaluator.is_in_loop or not self.inner_loops.are_entries(items):
            return proceed(items, alone)
        if items.ordered:
            with suppress(Unsupported):
                return proceed(items)
        # Two reads of `items[0]` must give the same entry, so the choice is remembered.
        if id(items) not in self._chosen_first_items or not self.is_certain:
            entry = self._choose_any(items)
            if self.is_certain:
                self._chosen_first_items[id(items)] = items, entry  # keeping `items` alive keeps its id unique
            return entry
        _, chosen = self._chosen_first_items[id(items)]
        return chosen

    def on_best_item(self, proceed: Proceed[Value], op: str, items: Value, key: Value) -> Value:
        """Evaluate `min` or `max`. Any entry may be the best one; the key only has to raise no error."""
        if self.evaluator.is_in_loop or not self.inner_loops.are_entries(items):
            return proceed(op, items, key)
        sort_keys(self.evaluator, items, key)
        return self._choose_any(items)

    def on_get_slice(self, proceed: Proceed[Value], value: Value, start: Term | None, stop: Term | None) -> Value:
        """Evaluate `value[start:stop]`. The copy of a tuple is the same symbolic value."""
        is_copy = start is stop is None and sym.is_a(value, tuple)
        return value if is_copy else proceed(value, start, stop)

    def on_call_method(
        self, proceed: Proceed[Value], value: Value, name: str, args: list[Value], keywords: dict[str, Value]
    ) -> Value:
        """Evaluate `value.name(*args, **keywords)`. `entries.pop()` takes an arbitrary entry."""
        is_pop = name == "pop" and args in ([], [smt.ZERO]) and not keywords
        pops_entry = (
            is_pop and not self.evaluator.is_in_loop and sym.is_a(value, list) and self.inner_loops.are_entries(value)
        )
        # `pop(0)` of a queue is left to the evaluator, which takes the true first entry.
        if pops_entry and not (args and value.ordered):
            proceed(value, "remove", [entry := self._choose_any(value)], {})
            return entry
        return proceed(value, name, args, keywords)
