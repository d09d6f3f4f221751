"""Executes code path by path, so that `buffer_loops` can make each iteration of a buffer loop a step of its own.

A *buffer loop* handles the *entries* (records, such as waiting packets) of a set or queue in the process's state:

    while ready := [p for p in buffer if is_deliverable(p)]:
        buffer.remove(ready[0])

The default interpreter merges both sides of an `if`. Here each side is a *path* with its own condition, so a path
either reaches the loop or does not, and an iteration either leaves the loop or does not. `ready[0]` is an arbitrary
ready entry, unless the buffer is a queue: a proof then covers every order in which Python might take the entries.

A path is found by running the code again from its beginning, with a list of *decisions*: the outcomes of its tests so
far (`explore_paths`). A *slot* is a hidden variable with the contents of a mutable object (see `heap`).
"""

from __future__ import annotations

import ast
from collections.abc import Callable, Collection, Iterator, Sequence
from contextlib import suppress
from typing import Any, TypeVar

from ..smt import terms as smt
from ..smt.solver import is_valid
from ..smt.terms import Term
from . import scopes
from . import values as sym
from .algorithm import STATE
from .exceptions import Raised
from .heap import LOST, Write
from .interpreter import CHANGES_SOURCE
from .operators import Obligation
from .queue_scans import ScanInterpreter
from .rewrite_advice import BUFFER_LOOP
from .scopes import Scope
from .statements import Flow
from .values import Branch, SymCollection, SymTuple, Unsupported, Value

MAX_PATHS = 40
"""Paths multiply with each `if`, and each is executed from the beginning and becomes a move of its own."""


class PathInterpreter(ScanInterpreter):
    """Executes one path. `decisions` has the outcome of each test that may go either way; `guard` conjoins them."""

    def __init__(self, load: str, location: tuple[str, int], decisions: Sequence[bool]) -> None:
        super().__init__(load, location)
        self.decisions, self.guard, self._decisions_used = list(decisions), smt.TRUE, 0

    @property
    def is_certain(self) -> bool:
        """Whether the current code runs exactly once on this path."""
        return self.path is smt.TRUE and not self.depth

    def forks_here(self) -> bool:
        """Return whether an `if` in the current function forks instead of merging."""
        return self.is_certain

    def next_decision(self) -> bool:
        """Return the outcome of the next undetermined test; True once the given decisions are used up."""
        if self._decisions_used == len(self.decisions):
            self.decisions.append(True)
        self._decisions_used += 1
        return self.decisions[self._decisions_used - 1]

    def fork(self, test: Term) -> bool:
        """Return the value of the test on this path. Take a decision unless the guard determines it."""
        cases = {True: test, False: smt.not_(test)}
        for answer, case in cases.items():
            if case is not smt.FALSE and is_valid(smt.implies(self.guard, case)):
                return answer
        self.guard = smt.and_(self.guard, cases[answer := self.next_decision()])
        return answer

    def require(self, condition: Term, text: str) -> None:
        """Record the condition as a proof obligation under this path's guard."""
        super().require(smt.implies(self.guard, condition), text)

    def _if(self, test: Term, yes: Sequence[ast.stmt], no: Sequence[ast.stmt]) -> Flow:
        return super()._if(smt.constant(self.fork(test)) if self.forks_here() else test, yes, no)


AnyPath = TypeVar("AnyPath", bound=PathInterpreter)


def explore_paths(follow: Callable[[list[bool]], AnyPath]) -> Iterator[AnyPath]:
    """Yield all paths; `follow` executes the first one that begins with the given decisions. Raises Unsupported."""
    prefixes: list[list[bool]] = [[]]
    for prefix in prefixes:
        yield (path := follow(prefix))
        # The path has answered each new test with True. Each of these answers gives another path, with False.
        prefixes += [[*path.decisions[:i], False] for i in range(len(prefix), len(path.decisions))]
        if len(prefixes) > MAX_PATHS:
            raise Unsupported(f"more than {MAX_PATHS} paths lead to a loop or through it", "use fewer `if` statements")


ONE_ENTRY_ADVICE = f"handle one entry in each iteration: {BUFFER_LOOP}"


class Iteration(PathInterpreter):
    """Executes one path through the `body` of a buffer loop.

    The body may have an inner loop, as in `for p in ready: deliver(p)`. Handling one such `p` counts as a whole
    iteration of the buffer loop. That is sound if it leaves the other entries of `ready` as they are.
    """

    is_nested = True

    def __init__(
        self, outer: PathInterpreter, body: Sequence[ast.stmt], lasting: Collection[str], decisions: list[bool]
    ) -> None:
        super().__init__(outer.load, outer.location, decisions)
        self.scope, self.body, self.lasting, self._loop_scopes = outer.scope, body, lasting, [outer.scope]
        """`lasting` names the variables that outlive an iteration: they go into the state or the step's results."""
        self.heap, self._first_site, self._first_write = outer.heap, outer.heap.count, len(outer.heap.writes)
        self._inner_writes = range(0)
        """The positions in `heap.writes` of the changes that a repeated inner loop makes."""
        self.inner_entries: Branch | None = None
        """The entries of an inner loop that may handle more than one of them."""
        self.iterators, self.continues = list(outer.iterators), False
        self.results: dict[Any, Value] = {}
        """The value of each variable after the iteration, split into its leaf fields (`loop_variables.PartPath`)."""
        self._chosen_first_items: dict[int, tuple[Value, Value]] = {}
        self._is_trial = False
        self._choices_exist: list[Obligation] = []
        """That each chosen item exists. The guard assumes it, so these obligations outlast a repeated execution."""
        self._change_tracker: tuple[Scope, int, set[str], list[Term]] | None = None
        """For `_find_effect`: a scope, a loop depth, variables, and the conditions under which these were changed."""

    def forks_here(self) -> bool:
        """Return whether an `if` forks here: only functions with a loop over the buffer are followed path by path."""
        return self.is_certain and any(self.scope is scope for scope in self._loop_scopes)

    def run(self) -> None:
        """Execute the body, and set `continues` to whether the loop goes on after it."""
        reached, exits = self.execute_block(self.body)
        self.obligations += [one for one in self._choices_exist if one not in self.obligations]
        if reached.op != "const" or any(one.kind is ast.Return or one.test is not smt.TRUE for one in exits):
            raise Unsupported("the loop returns in several ways", "leave it with `break`, and return after it")
        self.continues = all(one.kind is ast.Continue for one in exits)
        # If each entry of an inner loop counts as an iteration, the code around that loop is repeated for each too.
        # So it must not change an object that outlives the iteration.
        if self.inner_entries:
            for i, write in enumerate(self.heap.writes[self._first_write :], self._first_write):
                if i not in self._inner_writes and self.heap.sites[write.slot].serial < self._first_site:
                    raise Unsupported(f"{write.slot} changes outside the inner loop", ONE_ENTRY_ADVICE)

    def _find_raised(self, statement: ast.stmt, handlers: list[ast.ExceptHandler]) -> list[Raised]:
        """Make the trial execution of a statement in a `try`, up to its first choice of an item."""
        before, self._is_trial = self._is_trial, True
        try:
            return super()._find_raised(statement, handlers)
        finally:
            self._is_trial = before

    def _choose_any(self, items: Value) -> Value:
        """Return an arbitrary item of the collection, and add to the guard that the collection has it."""
        if self._is_trial:  # the guard would exclude the runs in which an error comes first, and so their handler
            raise Unsupported("an entry is chosen in a `try`", "choose it before the `try`")
        first_obligation = len(self.obligations)
        self.require(has_item := sym.to_bool(items), "there is a first item")
        self._choices_exist += self.obligations[first_obligation:]
        *others, last = sym.branches(items)
        branch = next((b for b in others if self.next_decision()), last)
        # The variables of the branch stay free, and name the item. "There is an item" then adds nothing to the guard.
        is_there = smt.implies(self.path, branch.test)
        self.guard = smt.and_(
            *(x for x in smt.conjuncts(self.guard) if x is not has_item or not self.is_certain), is_there
        )
        return branch.item

    def head(self, items: Value, alone: bool = False) -> Value:
        """Evaluate `items[0]`: any entry, unless they are in a queue. `alone` is for `(x,) = items`."""
        if alone or self.depth or not _are_entries(items):
            return super().head(items, alone)
        if items.ordered:
            with suppress(Unsupported):
                return super().head(items)
        # Two reads of `items[0]` must give the same entry, so the choice is remembered.
        if id(items) not in self._chosen_first_items or not self.is_certain:
            found = self._choose_any(items)
            if self.is_certain:
                self._chosen_first_items[id(items)] = items, found  # keeping `items` alive keeps its id unique
            return found
        _, chosen = self._chosen_first_items[id(items)]
        return chosen

    def _best_item(self, op: str, items: Value, key: Value) -> Value:
        """Evaluate `min` or `max`. Any entry may be the best one; the key only has to raise no error."""
        if self.depth or not _are_entries(items):
            return super()._best_item(op, items, key)
        self.sort_keys(items, key)
        return self._choose_any(items)

    def get_slice(self, value: Value, start: Term | None, stop: Term | None) -> Value:
        """Evaluate `value[start:stop]`. The copy of a tuple is the same symbolic value."""
        is_copy = start is stop is None and sym.is_a(value, tuple)
        return value if is_copy else super().get_slice(value, start, stop)

    def call_method(self, value: Value, name: str, args: list[Value], keywords: dict[str, Value]) -> Value:
        """Evaluate `value.name(*args, **keywords)`. `entries.pop()` takes an arbitrary entry."""
        is_pop = name == "pop" and args in ([], [smt.ZERO]) and not keywords and not self.depth
        if is_pop and sym.is_a(value, list) and _are_entries(value) and not (args and value.ordered):
            super().call_method(value, "remove", [entry := self._choose_any(value)], {})
            return entry
        return super().call_method(value, name, args, keywords)

    def execute(self, node: ast.stmt) -> Flow:
        """Execute one statement. An inner loop over entries takes an arbitrary entry."""
        if self._change_tracker:  # `_find_effect` asks under which conditions a watched variable is assigned
            scope, depth, names, paths = self._change_tracker
            header = node.test if isinstance(node, ast.If) else node
            is_split = isinstance(node, ast.Try | ast.With)  # its statements come here one by one
            if (
                self.scope is scope
                and self.depth == depth
                and not is_split
                and names.intersection(self.rebound_names(header))
            ):
                paths.append(self.path)
        if isinstance(node, ast.For) and self.is_certain:
            with self.read_only("in the head of a loop"):
                items: Value = None if self._reads_iterator(node) else self.evaluate(node.iter)
            has_exit = any(isinstance(n, ast.Break | ast.Return) for n in scopes.walk_scope(node.body))
            if (
                _are_entries(items)
                and len(items.branches) == 1
                and (has_exit or self._has_several_effects(node, items))
            ):
                return self._execute_inner_loop(node, items)
        if (
            getattr(node, "is_search", False)
            and isinstance(node, ast.For)
            and any(sym.branches(self.evaluate(node.iter)))
        ):
            raise Unsupported("the loop searches a queue that the state does not hold", BUFFER_LOOP)
        return super().execute(node)

    def _reads_iterator(self, node: ast.For) -> bool:
        return any(isinstance(self.scope.find(n), scopes.OneShotIterator) for n in scopes.mentioned_names(node.iter))

    def _has_several_effects(self, node: ast.For, items: SymCollection) -> bool:
        """Return whether an inner loop changes more than one variable or slot that outlives the iteration."""
        if self.scope is not self._loop_scopes[0]:
            return False
        scope, start, checkpoint = self.scope, len(self.heap.writes), len(self.obligations)
        before, (entry,) = dict(scope.variables), sym.branches(self.iterate(items))
        with suppress(Unsupported), self.assuming(entry.test, entry.bound):
            self._execute_iteration(node, entry.item)
        slots = {one.slot for one in self.heap.written_since(start, self._first_site)}
        scope.variables, self.obligations[checkpoint:], self.heap.writes[start:] = before, [], []
        return len(slots) + sum(name in self.lasting for name in self.rebound_names(node)) > 1

    def _execute_inner_loop(self, node: ast.For, items: SymCollection) -> Flow:
        """Execute an inner loop for one arbitrary entry that has an effect, or for none if no entry has one."""
        (entry,) = sym.branches(self.iterate(items))
        scope, targets = self.scope, scopes.assigned_names([node.target])
        # Assigning a variable that had a value before the loop counts as an effect. The others are temporary.
        live = {name for name, value in scope.variables.items() if not isinstance(value, Unsupported)}
        watched, start = live.intersection(self.rebound_names(node)).difference(targets), len(self.heap.writes)
        temporary = self._mark_unreadable([name for name in self.rebound_names(node) if name not in watched])
        scope.variables |= temporary
        has_effect, continues, writes = self._find_effect(node, entry, watched)
        any_effect = smt.exists(entry.bound, smt.and_(entry.test, has_effect))
        if not self.fork(any_effect):
            return self.execute_block(node.orelse)
        # "Some entry has an effect" is replaced below by "this entry has one".
        self.guard = smt.and_(*(x for x in smt.conjuncts(self.guard) if x is not any_effect))
        # If the inner loop may go on after an effect, each further entry is handled by another iteration.
        if repeats := not is_valid(smt.not_(smt.and_(has_effect, continues))):
            if getattr(node, "is_search", False):
                raise Unsupported(
                    "skipping an entry changes something, and the search does not start again", BUFFER_LOOP
                )
            self._require_independence(node, items, {one.slot for one in writes if not self._is_lost_view(one)})
            self.inner_entries = entry._replace(test=smt.and_(self.guard, entry.test))
            local = [name for name in self.rebound_names(*self.body) if name not in self.lasting]
            scope.variables |= self._mark_unreadable(local)
            self._find_effect(node, entry, watched)  # raises if the body reads one of those variables
        self.guard = smt.and_(self.guard, entry.test, has_effect)
        self._loop_scopes.append(scope)
        flow = self._execute_iteration(node, entry.item)
        self._inner_writes = range(start, len(self.heap.writes)) if repeats else self._inner_writes
        if flow.falls_through is smt.FALSE:
            return self._join_jumps(flow, ast.Break)
        if flow.exits or not repeats:
            raise Unsupported("the inner loop ends in several ways", ONE_ENTRY_ADVICE)
        scope.variables |= temporary
        return self.execute_block(node.orelse)

    def _is_lost_view(self, write: Write) -> bool:
        """Return whether a change has only made a view unreadable, such as `d.items()`, that this iteration made."""
        site = self.heap.sites[write.slot]
        return write.how == LOST and site.is_view and site.serial >= self._first_site

    def _mark_unreadable(self, names: list[str]) -> dict[str, Unsupported]:
        """Return an error for each variable, to be stored as its value and raised if the code reads it."""
        return {name: self.order_error(name, ONE_ENTRY_ADVICE) for name in names}

    def _find_effect(self, node: ast.For, entry: Branch, watched: set[str]) -> tuple[Term, Term, list[Write]]:
        """Return the condition that the body changes a watched variable or an object, or exits; the condition that the
        loop continues; and the changes of objects."""
        scope, paths, start, first_site = self.scope, list[Term](), len(self.heap.writes), self.heap.count
        before, self._change_tracker = dict(scope.variables), (scope, 1, watched, paths)
        with self.assuming(entry.test, entry.bound):
            continues, exits = self._execute_iteration(node, entry.item)
        scope.variables, self._change_tracker, writes = before, None, self.heap.written_since(start, first_site)
        paths += [one.path for one in writes]
        return smt.or_(*paths, *(smt.and_(entry.test, one.test) for one in exits)), continues, writes

    def _require_independence(self, node: ast.For, items: SymCollection, written: set[str]) -> None:
        """Raise Unsupported unless the rest of the outer loop could run between any two iterations of the inner one."""
        in_outer, in_inner = (scopes.assigned_names(x) for x in (self.body, node.body))
        if self.inner_entries or len(self._loop_scopes) > 1 or self.scope is not self._loop_scopes[0]:
            raise Unsupported("an iteration has several loops over entries", ONE_ENTRY_ADVICE)
        changed = [name for name in self.lasting if in_outer.count(name) != in_inner.count(name)]
        if changed := changed + sorted(slot for slot in written if self.heap.sites[slot].serial >= self._first_site):
            raise Unsupported(f"{changed[0]} changes both in this loop and around it", ONE_ENTRY_ADVICE)
        if any(slot in written for one in items.origins for slot in one.site.initial):
            raise Unsupported(CHANGES_SOURCE, "iterate over list(...) or sorted(...) of it")


def _are_entries(items: Value) -> bool:
    """Return whether these are records from a set or a queue of the state."""
    found = items.branches if isinstance(items, SymCollection) else ()
    names = (s.name for b in found if b.bound and isinstance(b.item, SymTuple) for s in b.test.symbols)
    # A name with ".entry" belongs to a collection within an entry (see `shapes`).
    return any(name.startswith(STATE) and ".entry" not in name for name in names)
