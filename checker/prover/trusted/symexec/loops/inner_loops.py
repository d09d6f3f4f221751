"""Executes a `for` loop over entries within one iteration of a buffer loop (see `buffer_iteration`).

    while ready := [p for p in buffer if is_deliverable(p)]:    # the buffer loop, whose iterations are steps
        for p in ready:                                         # the inner loop, over waiting entries of the state
            deliver(p)

Handling one arbitrary `p` counts as a whole iteration of the buffer loop. That is sound if it leaves the other entries
of `ready` as they are, and if the code around the inner loop could as well run once for each entry.

A loop over the senders, each of which has a queue, is executed in the same way. Its body may have one more loop, over
that queue (see `nested_loops`).
"""

import ast
from collections.abc import Collection, Sequence
from contextlib import suppress
from copy import copy
from typing import NamedTuple

from ...smt import terms as smt
from ...smt.solver import is_valid
from ...smt.terms import Term
from .. import values as sym
from ..checkpoints import Checkpoint
from ..encoding.sender_queues import find_flat_buffers
from ..encoding.shapes import ENTRY
from ..errors import Unsupported
from ..evaluator import Extension, Flow, Proceed
from ..introspection.names import assigned_names, mentioned_names, walk_scope
from ..operations.dicts import assume_keys_read
from ..operations.iteration import iterate
from ..rewriting.while_rewriting import normalise_loops
from ..state import temporarily
from ..syntax.control_flow import execute_iteration, join_jumps
from ..translation.model_interface import STATE
from ..values import Branch, SymCollection, SymTuple, Value
from ..values.heap import LOST, Write
from ..values.scopes import OneShotIterator, Scope
from ..values.sites import Site, find_sites, heap_vars_of, map_parts
from .changed_variables import has_exit, order_errors, rebound_names
from .loop_sources import CHANGES_SOURCE
from .nested_loops import NestedLoop
from .paths import ExecutionPath, Loop


class _Watch(NamedTuple):
    """Collects the `conditions` under which the body of an inner loop assigns the variables `names` of `scope`."""

    scope: Scope
    names: set[str]
    conditions: list[Term]
    start: Checkpoint

    def find_effect(self) -> Term:
        """Return the condition that the body has so far assigned one of them, or changed an older object."""
        return smt.or_(*self.conditions, *(write.path for write in self.start.writes_to_older_objects()))


class _Effect(NamedTuple):
    """What the body of an inner loop does for an arbitrary entry."""

    happens: Term
    """The condition under which it assigns a watched variable, changes an older object, or exits."""
    goes_on: Term
    """The condition under which the loop goes on to the next entry."""
    writes: list[Write]  # of older objects


class InnerLoops(Extension):
    """Executes the inner loops in the `body` of a buffer loop, on the path `iteration`.

    `outer` has executed the method up to the buffer loop. The variables `lasting` outlive an iteration.
    """

    def __init__(
        self, iteration: ExecutionPath, outer: ExecutionPath, body: Sequence[ast.stmt], lasting: Collection[str]
    ) -> None:
        self.iteration, self.body, self.lasting = iteration, body, lasting
        self._outer_scope = outer.evaluator.scope
        self.scopes = [outer.evaluator.scope]
        """The scope of the function with the buffer loop, and that of each inner loop over entries."""
        self.repeated_entries: list[Branch] = []
        """The entries of an inner loop that may handle more than one of them, and then those of its nested loop."""
        self._repeated_writes = range(0)
        """The positions in `heap.writes` of the changes that this loop makes."""
        self._first_site, self._first_write = outer.evaluator.heap.next_serial, len(outer.evaluator.heap.writes)
        """The numbers of sites and of logged changes when the iteration begins."""
        self._watch: _Watch | None = None
        """Set while `_find_effect` runs."""
        self._queue_paths = [path for path, _ in find_flat_buffers(outer.protocol.state, STATE)]
        """The names of the predicates "the queue of this sender has an entry with this number"."""
        self._senders: tuple[ast.For, Scope, set[str]] | None = None
        """Set in the body of a loop over the senders: that loop, its scope, and the variables that outlive it."""
        self._nested: NestedLoop | None = None
        """The loop over a queue in that body, once it has been met."""
        self.repeats_senders = False
        """Whether this iteration is in a loop over the senders that goes on. The buffer loop must then go on too."""

    def are_entries(self, items: Value) -> bool:
        """Return whether these are objects or tuples from a collection of the state, or come from a sender's queue."""
        for branch in items.branches if isinstance(items, SymCollection) else ():
            # The test then mentions a membership predicate of the state, such as "state.buffer".
            names = {symbol.name for symbol in branch.test.symbols} if branch.bound else set()
            is_stored = any(name.startswith(STATE) and ENTRY not in name for name in names)
            if (is_stored and isinstance(branch.item, SymTuple)) or not names.isdisjoint(self._queue_paths):
                return True
        return False

    def require_no_change_around(self) -> None:
        """Raise Unsupported if the code around a repeated inner loop has changed an object from before the iteration.

        Each entry counts as an iteration, so that code is repeated for each too, whereas Python runs it once.
        """
        if not self.repeated_entries:
            return
        for position, write in enumerate(self.evaluator.heap.writes[self._first_write :], self._first_write):
            if position not in self._repeated_writes and not self._is_new(write.heap_var):
                raise Unsupported(f"{write.heap_var} changes outside the inner loop")

    def on_execute(self, proceed: Proceed[Flow], node: ast.stmt) -> Flow:
        """Execute one statement. An inner loop over entries takes an arbitrary entry."""
        if isinstance(node, Loop) and (flow := self._execute_nested_loop(node)):
            return flow
        if self._watch:
            self._note_assignment(self._watch, node)
        if not isinstance(node, ast.For):
            return proceed(node)
        if self.iteration.is_certain:  # this code runs exactly once on the path, which may therefore fork here
            with self.evaluator.read_only("in the head of a loop"):
                items: Value = None if self._reads_iterator(node) else self.evaluator.evaluate(node.iter)
            if self._goes_through_queues(node, items):
                return self._execute_sender_loop(node)
            # A loop without an exit that changes only one thing is left to the evaluator, which summarises it.
            is_over_entries = self.are_entries(items) and len(items.branches) == 1
            if is_over_entries and (has_exit(node) or self._has_several_effects(node, items)):
                return self._execute_inner_loop(node, items, iterate(self.evaluator, items))
        if _is_rewritten_search(node) and any(sym.branches(self.evaluator.evaluate(node.iter))):
            raise Unsupported("the loop searches a queue that the state does not hold")
        return proceed(node)

    def _goes_through_queues(self, node: ast.For, items: Value) -> bool:
        """Return whether this loop over the senders changes their queues, or reads them and has no summary."""
        items = items.items if isinstance(items, OneShotIterator) else items  # as from `enumerate`
        if self._senders or not self._queue_paths or not isinstance(items, SymCollection):
            return False
        if [[x.sort for x in b.bound] for b in items.branches] != [[smt.PROCESS]]:
            return False
        heap, before = self.evaluator.heap, Checkpoint(self.evaluator)
        first_read, (entry,) = len(heap.reads), sym.branches(iterate(self.evaluator, items))
        # A refused trial would leave the restrictions of its loops in force.
        unrestricted = temporarily(heap, write_only=set(heap.write_only), hidden=heap.hidden, freeze=heap.freeze)
        is_refused = True
        with unrestricted, suppress(Unsupported), self.evaluator.assuming(entry.test, entry.bound):
            execute_iteration(self.evaluator, node, entry.item)
            is_refused = False
        used = [heap.sites[write.heap_var] for write in before.later_writes()]
        if is_refused or has_exit(node):
            used += [*find_sites(items), *heap.reads[first_read:]]
        before.undo()
        # A `while` is refused in this trial, before it reads anything.
        return any(map(self._is_queue, used)) or any(isinstance(part, ast.While) for part in walk_scope(node.body))

    def _is_queue(self, site: Site) -> bool:
        """Return whether the objects of this site are the queues of the senders, from before this iteration."""
        is_stored = [x.sort for x in site.indexes] == [smt.PROCESS] and site.serial < self._first_site
        return is_stored and not site.struct and any(map(sym.is_message_queue, site.initial.values()))

    def _execute_sender_loop(self, node: ast.For) -> Flow:
        """Execute a loop over the senders as an inner loop, whose body may have a `NestedLoop`."""
        scope, node = self.evaluator.scope, copy(node)
        node.body = normalise_loops(node.body, scope)
        items = self.evaluator.evaluate(node.iter)  # anew, since the trial has spent an iterator
        senders = iterate(self.evaluator, items)
        in_body = temporarily(self, _senders=(node, scope, self._find_watched(node)), _nested=None)
        with in_body, self.evaluator.iterating(items):
            return self._execute_inner_loop(node, items, senders)

    def _execute_nested_loop(self, node: Loop) -> Flow | None:
        """Execute a loop over one queue, directly in the body of a loop over the senders. Return None for any other."""
        if not self._senders or node.orelse or self.evaluator.loop_depth != (1 if self._watch else 0):
            return None
        outer, scope, watched = self._senders
        if self.evaluator.scope is not scope or (self._nested and self._nested.node is not node):
            return None
        items = None
        if isinstance(node, ast.For):
            with self.evaluator.read_only("in the head of a loop"):
                items = None if self._reads_iterator(node) else self.evaluator.evaluate(node.iter)
            if not isinstance(items, SymCollection) or len(items.branches) != 1 or _is_rewritten_search(node):
                return None
            if [x.sort for x in items.branches[0].bound] != [smt.INT] or not self.are_entries(items):
                return None
            items = sym.with_origins(iterate(self.evaluator, items), items.origins)
        if not self._watch:
            return self._nested.execute(items)[0] if self._nested else None
        self._nested = self._nested or NestedLoop(self.evaluator, outer, node, watched)
        return self._nested.try_out(items, self._watch.find_effect, self._watch.start.first_site)

    def _note_assignment(self, watch: _Watch, node: ast.stmt) -> None:
        """If this statement of the inner loop assigns a watched variable, record under which condition it runs."""
        # The statements within an `if`, a `try` or a `with` come here one by one. A deeper loop counts as a whole.
        own_part = node.test if isinstance(node, ast.If) else node
        is_in_inner_loop = self.evaluator.scope is watch.scope and self.evaluator.loop_depth == 1
        if not is_in_inner_loop or isinstance(node, ast.Try | ast.With):
            return
        if watch.names.intersection(rebound_names(self.evaluator, own_part)):
            watch.conditions.append(self.evaluator.path)

    def _reads_iterator(self, node: ast.For) -> bool:
        """Return whether the loop takes its items from a variable with an iterator, which a trial would use up."""
        return any(isinstance(self.evaluator.scope.find(n), OneShotIterator) for n in mentioned_names(node.iter))

    def _has_several_effects(self, node: ast.For, items: SymCollection) -> bool:
        """Return whether an inner loop changes more than one variable that outlives the iteration.

        An example is a loop that both advances the clock and appends to the results. The body is executed on trial, and
        its changes and obligations are then undone.
        """
        if self.evaluator.scope is not self._outer_scope:
            return False
        before = Checkpoint(self.evaluator)
        (entry,) = sym.branches(iterate(self.evaluator, items))
        with suppress(Unsupported), self.evaluator.assuming(entry.test, entry.bound):
            execute_iteration(self.evaluator, node, entry.item)
        writes = self.evaluator.heap.written_since(before.first_write, self._first_site)
        before.undo()
        assigned = [name for name in rebound_names(self.evaluator, node) if name in self.lasting]
        return len({write.heap_var for write in writes}) + len(assigned) > 1

    def _find_watched(self, node: ast.For) -> set[str]:
        """Return the variables that had a value before the loop, and that its body assigns. That is an effect."""
        live = {name for name, value in self.evaluator.scope.variables.items() if not isinstance(value, Unsupported)}
        return live.intersection(rebound_names(self.evaluator, node)).difference(assigned_names([node.target]))

    def _execute_inner_loop(self, node: ast.For, source: SymCollection, items: SymCollection) -> Flow:
        """Execute an inner loop for one arbitrary entry that has an effect, or for none if no entry has one.

            for p in buffer:        path 1: no entry is ready, and the loop does nothing
                if ready(p):        path 2: p is any ready entry, and the body runs once, for p
                    deliver(p)
                    break

        An iteration has an *outer effect* if it changes an object or a variable from before the loop, or leaves the
        loop. The other iterations can be left out. Without the `break`, the loop may handle several entries. Each then
        becomes a step of its own, subject to `_require_independence`. `items` are what iterating the `source` yields.
        """
        (entry,) = sym.branches(items)
        scope, watched = self.evaluator.scope, self._find_watched(node)
        first_write = len(self.evaluator.heap.writes)
        unwatched = [name for name in rebound_names(self.evaluator, node) if name not in watched]
        temporary = order_errors(self.evaluator, unwatched)
        scope.variables |= temporary

        # Find out on trial which entries have an effect, and fork on whether there is one.
        effect = self._find_effect(node, entry, watched)
        nested = self._nested if self._senders and self._senders[0] is node else None
        any_effect = smt.exists(entry.bound + (nested.bound if nested else ()), smt.and_(entry.test, effect.happens))
        if not self.iteration.fork(any_effect):
            return self.evaluator.execute_block(node.orelse)
        # "Some entry has an effect" is replaced below by "this entry has one".
        self.iteration.guard = smt.without_conjunct(self.iteration.guard, any_effect)
        # If the inner loop may go on after an effect, each further entry is handled by another iteration.
        if repeats := not is_valid(smt.not_(smt.and_(effect.happens, effect.goes_on))):
            self._prepare_repetition(node, source, entry, watched, effect)

        # Now really execute the body, for an entry that has an effect. An `if` in it forks the path.
        self.iteration.guard = smt.and_(self.iteration.guard, entry.test, effect.happens)
        self.scopes.append(scope)
        flow = execute_iteration(self.evaluator, node, entry.item)
        if repeats:
            self._repeated_writes = range(first_write, len(self.evaluator.heap.writes))

        # The body must either always leave the inner loop, or always go on. In the latter case the loop ends here all
        # the same, since later steps handle the other entries.
        if flow.falls_through is smt.FALSE:
            return join_jumps(self.evaluator, flow, ast.Break)
        if flow.exits or not repeats:
            raise Unsupported("the inner loop ends in several ways")
        scope.variables |= temporary
        return self.evaluator.execute_block(node.orelse)

    def _prepare_repetition(
        self, node: ast.For, items: SymCollection, entry: Branch, watched: set[str], effect: _Effect
    ) -> None:
        """Check that each entry of an inner loop can be a step of its own, and set `repeated_entries`.

        `entry`, `watched` and `effect` are those of the trial by `_find_effect`. Raises Unsupported.
        """
        if _is_rewritten_search(node):
            raise Unsupported("skipping an entry changes something, and the search does not start again")
        written = {write.heap_var for write in effect.writes if not self._is_lost_view(write)}
        self._require_independence(node, items, written)
        if self._senders:
            self.repeated_entries = self._list_repeated_senders(entry, effect)
        else:
            self.repeated_entries = [entry._replace(test=smt.and_(self.iteration.guard, entry.test))]
        # Python computes the outer loop's local variables once for all entries, but each step computes them anew. So
        # the inner body must not read them: they become unreadable, and a second trial raises if it does.
        local = [name for name in rebound_names(self.evaluator, *self.body) if name not in self.lasting]
        self.evaluator.scope.variables |= order_errors(self.evaluator, local)
        self._find_effect(node, entry, watched)

    def _list_repeated_senders(self, sender: Branch, effect: _Effect) -> list[Branch]:
        """Return the iterations of a loop over the senders and of its nested loop, with the values that each reads.

        Python and the steps both see the present contents of a queue. So it only has to stay the same object, which it
        does if the loop changes nothing that holds the queues.
        """
        memory, guard = self.evaluator.memory, self.iteration.guard
        if any(self._is_queue(site) for write in effect.writes for site in find_sites(memory.get(write.heap_var))):
            raise Unsupported("the loop over the senders replaces or deletes a queue")
        self.repeats_senders = True
        # Python goes on to each other sender, also to one that only this step gives something to do. A step for it
        # needs the guard, which must therefore stay true, unless having something to do implies it.
        is_implied = is_valid(smt.implies(smt.and_(sender.test, effect.happens), guard))
        levels = [sender if is_implied else sender._replace(test=smt.and_(guard, sender.test))]
        if self._nested and (inner := self._nested.entries):
            item = sym.tuple_of(sender.item, inner.item)
            levels.append(Branch(sender.bound + inner.bound, smt.and_(guard, inner.test), item))

        def by_identity(value: Value, *_: object) -> Value:
            match sym.origins_of(value):
                case [sym.Origin(smt.TRUE, site, tuple(indexes))] if site and self._is_queue(site):
                    return sym.tuple_of(*indexes)
            return map_parts(value, by_identity)

        return [Branch(one.bound, assume_keys_read(one.test), by_identity(one.item)) for one in levels]

    def _is_lost_view(self, write: Write) -> bool:
        """Return whether a change has only made a view unreadable, such as `d.items()`, that this iteration made."""
        return write.how == LOST and self.evaluator.heap.sites[write.heap_var].is_view and self._is_new(write.heap_var)

    def _is_new(self, heap_var: str) -> bool:
        """Return whether this iteration of the buffer loop has created the object."""
        return self.evaluator.heap.sites[heap_var].serial >= self._first_site

    def _find_effect(self, node: ast.For, entry: Branch, watched: set[str]) -> _Effect:
        """Execute the body of an inner loop on trial, for an arbitrary entry, and restore the variables."""
        before = Checkpoint(self.evaluator)
        self._watch = watch = _Watch(self.evaluator.scope, watched, conditions=[], start=before)
        with self.evaluator.assuming(entry.test, entry.bound):
            flow = execute_iteration(self.evaluator, node, entry.item)
        self._watch = None
        before.restore_variables()
        leaves_loop = [smt.and_(entry.test, one.test) for one in flow.exits]
        happens = smt.or_(watch.find_effect(), *leaves_loop)
        return _Effect(happens, goes_on=flow.falls_through, writes=before.writes_to_older_objects())

    def _require_independence(self, node: ast.For, items: SymCollection, written: set[str]) -> None:
        """Raise Unsupported unless the rest of the outer loop could run between any two iterations of the inner one.

        Python runs the code around the inner loop once for all entries, but the steps run it once for each. So that
        code must not assign a lasting variable. The inner loop, which changes the heap variables `written`, must change
        neither an object that the surrounding code creates, nor the collection over which it iterates.
        """
        in_outer, in_inner = (assigned_names(x) for x in (self.body, node.body))
        if self.repeated_entries or len(self.scopes) > 1 or self.evaluator.scope is not self._outer_scope:
            raise Unsupported("an iteration has several loops over entries")
        # `in_outer` includes the inner loop, so the counts differ if a name is also assigned around it.
        changed = [name for name in self.lasting if in_outer.count(name) != in_inner.count(name)]
        changed += sorted(name for name in written if self._is_new(name))
        if changed:
            raise Unsupported(f"{changed[0]} changes both in this loop and around it")
        if not written.isdisjoint(heap_vars_of(items)):
            raise Unsupported(CHANGES_SOURCE)


def _is_rewritten_search(loop: ast.For) -> bool:
    """Return whether `rewriting.buffer_idioms` has made this loop out of a `while` loop that searches a queue.

    That rewriting is exact only if passing over an entry has no effect, which `_execute_inner_loop` must check.
    """
    return getattr(loop, "is_search", False)
