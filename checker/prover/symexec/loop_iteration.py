"""Symbolic execution of one iteration of a loop over a buffer, along one path.

Where the code takes one of several entries (`ready[0]`, `min(ready)`, an inner `for`), the iteration takes an arbitrary
one, unless they are in a queue. So the formulas over-approximate Python, and a proof covers every order.
"""

from __future__ import annotations

import ast
from collections.abc import Collection, Sequence
from contextlib import suppress
from dataclasses import replace
from typing import Any

from ..smt import terms as t
from ..smt.solver import is_valid
from ..smt.terms import Term
from . import scopes
from . import values as v
from .algorithm import STATE
from .interpreter import modified_names, mutated_names
from .paths import PathInterpreter
from .scopes import Scope
from .statements import FALLS_THROUGH, Flow
from .values import Branch, SymCollection, SymTuple, Unsupported, Value

ONE_ENTRY_ADVICE = "handle one entry in each turn, and leave the inner loop with `break`"


class Iteration(PathInterpreter):
    """Executes the `body` of a loop in its scope. The `persistent` variables hold parts of the state, or results.

    An inner `for` may handle several entries. Each then counts as an iteration of the outer loop, which is sound
    provided that handling one of the entries `offered` leaves the others available.
    """

    def __init__(
        self, outer: PathInterpreter, body: Sequence[ast.stmt], persistent: Collection[str], decisions: list[bool]
    ) -> None:
        super().__init__(outer.load, outer.location, decisions)
        self.scope, self.body, self.persistent, self._forking = outer.scope, body, persistent, [outer.scope]
        self.iterators = list(outer.iterators)
        self.offered: Branch | None = None
        self.continues = False
        self.results: dict[Any, Value] = {}
        """The parts of the variables after the iteration, by their paths."""
        self._heads: dict[int, tuple[Value, Value]] = {}
        self._watched: tuple[Scope, int, set[str], list[Term]] | None = None

    def forks_here(self) -> bool:
        """Return whether an `if` forks here: only functions with a loop over the buffer are followed path by path."""
        return self.is_certain and any(self.scope is scope for scope in self._forking)

    def run(self) -> None:
        """Execute the iteration."""
        reached, exits = self.execute_block(self.body)
        if reached.op != "const" or any(one.kind is ast.Return or one.test is not t.TRUE for one in exits):
            raise Unsupported("the loop returns in several ways", "leave it with `break`, and return after it")
        self.continues = all(one.kind is ast.Continue for one in exits)

    def _choose_any(self, items: Value) -> Value:
        self.require(has := v.to_bool(items), "there is a first item")
        *others, last = v.branches(items)
        branch = next((b for b in others if self.next_decision()), last)
        is_there = t.implies(self.path, branch.test)
        self.guard = t.and_(*(x for x in t.conjuncts(self.guard) if x is not has or not self.is_certain), is_there)
        return branch.item

    def head(self, items: Value, alone: bool = False) -> Value:
        """Return the head of a queue, or an arbitrary item of another sequence."""
        if alone or self.depth or not _are_entries(items):
            return super().head(items, alone)
        if items.ordered:
            with suppress(Unsupported):
                return super().head(items)
        if id(items) not in self._heads or not self.is_certain:
            found = self._choose_any(items)
            self._heads |= {id(items): (items, found)} if self.is_certain else {}
            return found
        return self._heads[id(items)][1]

    def _best_item(self, op: str, items: Value, key: Value) -> Value:
        if self.depth or not _are_entries(items):
            return super()._best_item(op, items, key)
        self.sort_keys(items, key)
        return self._choose_any(items)

    def sliced(self, value: Value, start: Term | None, stop: Term | None) -> Value:
        """Evaluate `value[start:stop]`."""
        is_copy = start is stop is None and v.is_a(value, list, tuple)
        return value if is_copy else super().sliced(value, start, stop)

    def mutate(self, value: Value, name: str, args: list[Value]) -> Value:
        """Return the collection after the statement `value.name(*args)`."""
        if name != "remove" or len(args) != 1 or not isinstance(value, SymCollection) or value.kind is not list:
            return super().mutate(value, name, args)
        twice = v.has_several(v.filter_branches(value, lambda item: v.equal(item, args[0])))
        self.require(t.and_(v.contains(value, args[0]), t.not_(twice)), "the list has the item exactly once")
        return replace(
            value, branches=v.filter_branches(value, lambda item: t.not_(v.equal(item, args[0]))), vector=False
        )

    def execute(self, node: ast.stmt) -> Flow:
        """Execute one statement."""
        if self._watched:
            scope, depth, names, paths = self._watched
            own = node.test if isinstance(node, ast.If) else node
            if self.scope is scope and self.depth == depth and names.intersection(modified_names(own)):
                paths.append(self.path)
        match node:
            case ast.Assign(
                [target], ast.Call(ast.Attribute(ast.Name() as owner, "pop"), [] | [ast.Constant(0)] as at, [])
            ):
                items, _ = self.evaluate(owner), self.evaluate_arguments(at)  # the pattern also matches 0.0
                if not self.depth and v.is_a(items, list) and _are_entries(items) and not (at and items.ordered):
                    self._store_mutation(owner, self.mutate(items, "remove", [entry := self._choose_any(items)]), None)
                    self.assign(target, entry)
                    return FALLS_THROUGH
        if isinstance(node, ast.For) and self.is_certain:
            leaves = any(isinstance(n, ast.Break | ast.Return) for n in scopes.walk_scope(node.body))
            acts = self.scope is self._forking[0] and sum(name in self.persistent for name in modified_names(node)) > 1
            if (leaves or acts) and _are_entries(items := self.evaluate(node.iter)) and len(items.branches) == 1:
                return self._execute_inner_loop(node, items)
        return super().execute(node)

    def _execute_inner_loop(self, node: ast.For, items: SymCollection) -> Flow:
        """Execute an inner loop for one arbitrary entry that has an effect, or for none if no entry has one."""
        (entry,), scope, targets = v.branches(self.iterate(items)), self.scope, scopes.assigned_names([node.target])
        live = {name for name, value in scope.variables.items() if not isinstance(value, Unsupported)}
        watched = live.intersection(modified_names(node)).difference(targets)
        temporary = self._mark_unreadable([name for name in modified_names(node) if name not in watched])
        scope.variables |= temporary
        acts, goes_on = self._find_effect(node, entry, watched)
        any_acts = t.exists(entry.bound, t.and_(entry.test, acts))
        if not self.fork(any_acts):
            return self.execute_block(node.orelse)
        self.guard = t.and_(*(x for x in t.conjuncts(self.guard) if x is not any_acts))
        if repeats := not is_valid(t.not_(t.and_(acts, goes_on))):
            self._require_independence(node, items)
            self.offered = entry._replace(test=t.and_(self.guard, entry.test))
            scope.variables |= self._mark_unreadable(
                [name for name in modified_names(*self.body) if name not in self.persistent]
            )
            self._find_effect(node, entry, watched)
        self.guard = t.and_(self.guard, entry.test, acts)
        self._forking.append(scope)
        flow = self._execute_iteration(node, entry.item)
        if flow[0] is t.FALSE:
            return self._join_jumps(flow, ast.Break)
        if flow[1] or not repeats:
            raise Unsupported("the inner loop ends in several ways", ONE_ENTRY_ADVICE)
        scope.variables |= temporary
        return self.execute_block(node.orelse)

    def _mark_unreadable(self, names: list[str]) -> dict[str, Unsupported]:
        return {
            name: Unsupported(f"{name} depends on the order of this loop", ONE_ENTRY_ADVICE).at(self.location)
            for name in names
        }

    def _find_effect(self, node: ast.For, entry: Branch, watched: set[str]) -> tuple[Term, Term]:
        """Return the conditions that the body changes a watched variable or exits, and that the loop continues."""
        scope, paths = self.scope, list[Term]()
        before, self._watched = (dict(scope.variables), dict(scope.owned)), (scope, 1, watched, paths)
        with self.assuming(entry.test, loops=1):
            goes_on, exits = self._execute_iteration(node, entry.item)
        (scope.variables, scope.owned), self._watched = before, None
        return t.or_(*paths, *(t.and_(entry.test, one.test) for one in exits)), goes_on

    def _require_independence(self, node: ast.For, items: SymCollection) -> None:
        """Raise Unsupported unless the rest of the outer loop could run between any two iterations of the inner one."""
        everywhere, here = ([*scopes.assigned_names(nodes), *mutated_names(*nodes)] for nodes in (self.body, node.body))
        if self.offered or len(self._forking) > 1 or self.scope is not self._forking[0]:
            raise Unsupported("a turn has several loops over entries", ONE_ENTRY_ADVICE)
        for name in self.persistent:
            if everywhere.count(name) != here.count(name):
                raise Unsupported(f"{name} changes both in this loop and around it", ONE_ENTRY_ADVICE)
        is_shared = items.kind not in (tuple, frozenset) and not self._fresh_depth(node.iter)
        if is_shared and set(scopes.mentioned_names(node.iter)) & set(mutated_names(node)):
            raise Unsupported("the loop changes what it iterates over", "iterate over list(...) or sorted(...) of it")


def _are_entries(items: Value) -> bool:
    """Return whether these are records from a set or a queue of the state."""
    return isinstance(items, SymCollection) and any(
        isinstance(b.item, SymTuple)
        and any(s.name.startswith(STATE) and ".entry" not in s.name for s in b.test.symbols)
        for b in items.branches
        if b.bound
    )
