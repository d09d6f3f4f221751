"""The top layer of the symbolic interpreter, which adds `for` loops.

A loop of known length is unrolled. Any other is executed once, for an arbitrary item, and `LoopSummary` derives the
effect of all iterations from that one. Z3 confirms that their order is irrelevant.

    for k, t in entries:
        out.append(k)          # `out` is an *accumulator*: the loop only adds to it, and never reads it
        V[k] = max(V[k], t)    # V is *loop-carried*: an iteration may read what an earlier one has left

In that one execution an accumulator starts empty, and a loop-carried variable with an unknown value. Which variables
these are, and their *shapes* (inferred types), shows only when the body runs. So `_summarise_loop` repeats it in
*rounds* until nothing new appears, and `_apply_summary` then sets the values after the loop.

A *slot* is a hidden variable with the contents of a mutable object, and a *site* is where objects are created (`heap`).
A *cell* is one SMT function of a variable's value (see `shapes`); a `Branch` is a comprehension over loop variables.
"""

from __future__ import annotations

import ast
from collections import deque
from collections.abc import Callable
from dataclasses import dataclass, field, replace
from itertools import count
from typing import NamedTuple, cast

from ..smt import terms as smt
from ..smt.solver import is_valid
from ..smt.terms import Term
from . import scopes, shapes
from . import values as sym
from .buffer_idioms import find_queue_of_removal
from .collection_methods import APPENDING_METHODS, MUTATING_METHODS
from .heap import CONSTANT, COPY_ADVICE, LOST, Sharing, Variables, Write, as_constant, find_sites
from .intrinsics import Intrinsics
from .item_order import flatten
from .loop_summary import ORDER_ADVICE, LoopSummary
from .mutation import RENEWED, SET_ITEM
from .operators import empty
from .preconditions import components
from .rewrite_advice import BUFFER_LOOP
from .scopes import YIELDED, Exit
from .shapes import Cell
from .statements import FALLS_THROUGH, Flow, guard_exits
from .values import Branch, SymCollection, Unsupported, Value

CHANGES_SOURCE, SOURCE_ADVICE = "the loop changes what it iterates over", "iterate over list(...) of it"
SEVERAL_COLLECTIONS = "the loop goes through several collections in a row", "write one loop for each, or make a set"
MAX_ROUNDS = 12
"""How often a loop body is executed to find all that it changes. Each round finds one more level of nesting."""
_serial = count()


@dataclass
class _Source:
    """What a `for` loop iterates over. Python reads it while the loop runs, so changes of `watched` slots matter."""

    node: ast.expr
    iterable: Value
    watched: set[str]
    is_lazy: bool
    """Whether the items are computed while the loop runs: by an iterator, or by the `__iter__` of an object."""
    select: Callable[[Value], Value] = lambda items: items
    """Returns the part of the items that is being summarised."""


@dataclass
class _LoopEffects:
    """What the iterations are known to change. It grows with each execution of the body, up to a fixed point."""

    written: dict[str, set[str]] = field(default_factory=dict)
    """The slots that they change, each with the methods that do so."""
    shapes: dict[str, shapes.Shape | None] = field(default_factory=dict)
    """The shape of each loop-carried variable or slot; None if it has none, and so cannot be read."""
    sharing: Sharing = field(default_factory=Sharing)

    def copy(self) -> _LoopEffects:
        """Return what is known now, to compare with it after another execution of the body."""
        return _LoopEffects({slot: set(how) for slot, how in self.written.items()}, dict(self.shapes), self.sharing)


@dataclass
class _Loop:
    """A loop of unknown length that is being summarised, with the interpreter's state before it."""

    node: ast.For
    items: SymCollection
    source: _Source
    only_appends: bool  # whether it is one of several branches of a loop, which may only add to accumulators
    prefix: str  # begins the names of the functions that stand for its variables
    variables: Variables
    write_only: set[str]
    first_obligation: int
    first_site: int  # objects with this serial number or a higher one are created in the loop
    first_write: int
    effects: _LoopEffects = field(default_factory=_LoopEffects)


class _Round(NamedTuple):
    """One execution of a loop body, for an arbitrary item and arbitrary values of the loop-carried variables."""

    iteration: Branch
    appended: Variables  # the accumulators, with their values before the loop
    carried: Variables  # the same for the loop-carried variables and slots
    start: Variables  # the arbitrary values with which the latter begin the iteration
    after: Variables  # the values of both at its end; an accumulator has just the added items
    unreadable: Variables  # an error for each changed variable or slot, for the case that it cannot be summarised
    own_sites: range  # the serial numbers of the objects in `start`
    sharing: Sharing
    changes_source: bool
    falls_through: Term
    breaks: Term
    returns: list[Exit]


class Interpreter(Intrinsics):
    """The complete interpreter: `call` executes a function on symbolic values."""

    def execute(self, node: ast.stmt) -> Flow:
        """Execute one statement."""
        if not isinstance(node, ast.For) or node.orelse:
            return super().execute(node)
        items, source = self._evaluate_source(node)
        with self.iterating(source.iterable):
            return self._execute_for(node, items, source)

    def _execute_for(self, node: ast.For, items: Value, source: _Source) -> Flow:
        """Choose how to execute a loop: as a search in a queue, by a summary, or unrolled if its length is known."""
        if sym.is_padded(items) and not any(isinstance(n, ast.Break) for n in scopes.walk_scope(node.body)):
            return self._execute_padded(node, items, source)
        is_queue = isinstance(items, SymCollection) and items.ordered and self.choices and not self.depth
        if is_queue and not source.is_lazy and (search := _split_search(node)):
            return self._execute_search(node, items, *search)
        if isinstance(items, SymCollection) and len(items.branches) > 1 and not _has_exit(node):
            for branch in items.branches:
                self._summarise_loop(node, replace(items, branches=(branch,)), source, only_appends=True)
            return FALLS_THROUGH
        if isinstance(items, SymCollection):
            return self._summarise_loop(node, items, source)
        reached, exits, start = smt.TRUE, [], len(self.heap.writes)
        for item in items.items:
            if reached is not smt.FALSE:
                with self.assuming(reached):
                    falls_through, more = self._execute_iteration(node, item)
                exits += guard_exits(reached, more)
                reached = smt.and_(reached, falls_through)
        if self._disturbs(node, source, {one.slot for one in self.heap.writes[start:]}):
            raise Unsupported(CHANGES_SOURCE, SOURCE_ADVICE)
        return self._join_jumps(Flow(reached, exits), ast.Break)

    def _execute_search(self, node: ast.For, queue: SymCollection, test: ast.expr, body: list[ast.stmt]) -> Flow:
        """Execute a loop that runs `body`, which returns, for the first item of a queue that passes the test."""

        def passing(item: Value) -> Value:
            self.assign(node.target, item)
            return sym.merge(self.evaluate_test(test), sym.tuple_of(item), sym.tuple_of())

        found, flow = flatten(self.map_items(queue, passing)), FALLS_THROUGH
        if (has := sym.to_bool(found)) is not smt.FALSE:
            with self.assuming(has):
                self.assign(node.target, self.head(found))
            flow = self._if(has, body, [])
        self.scope.variables |= {name: self.order_error(name) for name in scopes.assigned_names([node.target])}
        return flow

    def _evaluate_source(self, node: ast.For) -> tuple[Value, _Source]:
        """Return the items of a loop, and what they depend on while it runs."""
        inherited, first_site = self.iterators[: self.scope.iterators_before], self.heap.count
        values = [self.scope.find(name) for name in scopes.mentioned_names(node.iter)]
        # Iterators and local functions read variables that the head of the loop does not name.
        hidden = [x for value in values for x in components(value) if isinstance(x, sym.Transient)]
        if any(x not in inherited for x in hidden) and any(n in self.scope.variables for n in self.rebound_names(node)):
            raise Unsupported("the loop may change what its iterator still reads", "make a tuple of the items before")
        iterable = self.unwrap(self.evaluate(node.iter))
        # A plain collection depends on its own slots only. Lazy items may depend on each object that the head reaches
        # or creates; with a hidden reader, also on all that existed when that was made.
        if not (is_lazy := isinstance(iterable, scopes.OneShotIterator) or _is_object(iterable)):
            watched = [slot for one in sym.origins_of(iterable) for slot in one.site.initial]
        elif hidden:
            limit = max(getattr(x, "sites_before", self.heap.count) for x in hidden)
            watched = [slot for slot, site in self.heap.sites.items() if not limit <= site.serial < first_site]
            watched += self.heap.reachable_slots(values, self.memory)
        else:
            watched = self.heap.reachable_slots(values, self.memory)
            watched += [slot for slot, site in self.heap.sites.items() if site.serial >= first_site]
        return self.iterate(iterable), _Source(node.iter, iterable, set(watched), is_lazy)

    def _disturbs(self, node: ast.For, source: _Source, written: set[str]) -> bool:
        """Return whether the loop, which changes these slots, may change its own items."""
        rebinds = source.is_lazy and not set(self.rebound_names(node)).isdisjoint(scopes.mentioned_names(source.node))
        return rebinds or not source.watched.isdisjoint(written)

    def _evaluate_again(self, source: _Source) -> Value:
        """Return the items as Python would read them now. Objects that this creates cannot be changed."""
        first_site = self.heap.count
        with self.read_only("in the head of a loop"):
            items = self.iterate(self.evaluate(source.node))
        for site in find_sites(items):
            site.is_shared |= site.serial >= first_site
        return source.select(items)

    def _execute_padded(self, node: ast.For, items: SymCollection, source: _Source) -> Flow:
        """Execute a loop over n + 1 items: one iteration for the first, then a summary of the others."""

        def rest(all_items: Value) -> SymCollection:
            if not sym.is_padded(all_items):
                raise Unsupported(CHANGES_SOURCE, SOURCE_ADVICE)
            return sym.unpad(all_items).rest

        source.select, start = rest, len(self.heap.writes)
        reached, exits = self._execute_iteration(node, sym.unpad(items).first)
        if reached is smt.FALSE:
            return Flow(reached, exits)
        with self.assuming(reached), self.in_statement():
            is_stale = self._disturbs(node, source, {one.slot for one in self.heap.writes[start:]})
            others = self.resolve(rest(items))
            if is_stale and not is_valid(smt.implies(self.path, sym.equal(others, self._evaluate_again(source)))):
                raise Unsupported(CHANGES_SOURCE, SOURCE_ADVICE)
            ends, more = self._summarise_loop(node, others, source)
        return Flow(smt.and_(reached, ends), exits + guard_exits(reached, more))

    def order_error(self, name: str, advice: str = ORDER_ADVICE) -> Unsupported:
        """Return the error for reading a variable whose value depends on the order of the current loop."""
        return Unsupported(f"{name} depends on the order of this loop", advice).at(self.location)

    def rebound_names(self, *code: ast.AST) -> list[str]:
        """Return the variables that the code may give another value. `L += [x]` changes the list, and not L."""
        names, nodes = scopes.assigned_names(code), list(scopes.walk_scope(code))
        augmented = [n.target.id for n in nodes if isinstance(n, ast.AugAssign) and isinstance(n.target, ast.Name)]
        names += [YIELDED for node in nodes if isinstance(node, ast.Yield | ast.YieldFrom)]
        in_place = {n for n in augmented if sym.is_a(self.scope.variables.get(n), *sym.MUTABLE_COLLECTIONS)}
        return [n for n in dict.fromkeys(names) if n not in in_place or names.count(n) > augmented.count(n)]

    def _is_accumulator(self, name: str, value: Value, node: ast.For, methods: set[str]) -> bool:
        """Return whether the loop only adds to this variable or slot, so that it need not be read."""
        if (site := self.heap.sites.get(name)) is None:
            return sym.is_a(value, tuple, list, *sym.SETS) and _only_grows(name, node, self.scope)
        if site.record or self._own_indexes(name) or not methods <= set(APPENDING_METHODS):
            return False
        holders = (n for n, x in self.scope.variables.items() if [one.site for one in sym.origins_of(x)] == [site])
        is_unread = name in self.heap.write_only or any(_only_grows(n, node, self.scope) for n in holders)
        return sym.is_a(value, list, deque) or (sym.is_a(value, set) and is_unread)

    def _own_indexes(self, name: str) -> tuple[Term, ...]:
        """Return the variables that tell the objects of a slot apart, such as the process of a row."""
        site = self.heap.sites.get(name)
        return tuple(x for x in site.indexes if x not in self.loop_variables) if site else ()

    def _execute_iteration(self, node: ast.For, item: Value) -> Flow:
        self.assign(node.target, item)
        return self._join_jumps(self.execute_block(node.body), ast.Continue)

    def _join_jumps(self, flow: Flow, kind: type[ast.stmt]) -> Flow:
        """Merge the paths that reach the end of a block with those that leave it by `continue`, or by `break`."""
        ends = [(one.test, one.variables) for one in flow.exits if one.kind is kind]
        if flow.falls_through is not smt.FALSE:
            ends.append((flow.falls_through, self.scope.variables))
        self.merge_branches(ends)
        return Flow(smt.or_(*(test for test, _ in ends)), [one for one in flow.exits if one.kind is not kind])

    def _classify(self, node: ast.For, effects: _LoopEffects) -> tuple[Variables, Variables]:
        """Return the accumulators and the loop-carried variables and slots, with their values before the loop. A slot
        is left out if its object is part of another value that is carried."""
        variables, targets = self.scope.variables, scopes.assigned_names([node.target])
        names = [*self.rebound_names(node), *(slot for slot, how in effects.written.items() if LOST not in how)]
        first = {n: self.read(n) for n in names if not isinstance(variables.get(n, Unsupported("")), Unsupported)}
        appended = {n: x for n, x in first.items() if self._is_accumulator(n, x, node, effects.written.get(n, set()))}
        carried = {n: x for n, x in first.items() if n not in (*appended, *targets)}
        effects.shapes |= {n: _widen_shape(None, x) for n, x in carried.items() if n not in effects.shapes}
        carried = {n: x for n, x in carried.items() if effects.shapes[n]}
        # The loop gives these values new objects. The slots of the objects that are now inside them are left out.
        renewed = carried | {n: x for n, x in appended.items() if n not in self.heap.sites}
        known = Sharing(effects.sharing.ancestors).widen(renewed, smt.FALSE)
        inside = {n for n in first if n in self.heap.sites and known.covers(self.heap.sites[n])}
        effects.sharing = effects.sharing.widen({n: x for n, x in renewed.items() if n not in inside}, self.path)
        appended = {n: x for n, x in appended.items() if n not in inside}
        carried = {n: x for n, x in carried.items() if n not in inside}
        return appended, carried

    def _summarise_loop(self, node: ast.For, items: SymCollection, source: _Source, only_appends: bool = False) -> Flow:
        """Execute a loop of unknown length for an arbitrary item, and apply its summary to the variables. Accumulators
        are only added to; the other changed variables and slots are loop-carried, and start with arbitrary values."""
        if not items.branches:
            return FALLS_THROUGH
        heap = self.heap
        loop = _Loop(
            node, items, source, only_appends, prefix=f"loop{next(_serial)} ", variables=dict(self.scope.variables),
            write_only=set(heap.write_only), first_obligation=len(self.obligations), first_site=heap.count,
            first_write=len(heap.writes),
        )  # fmt: skip
        for _ in range(MAX_ROUNDS):
            last_round, is_stable = self._execute_round(loop)
            if is_stable:
                heap.write_only = loop.write_only
                return self._apply_summary(loop, last_round)
        raise Unsupported("a value grows deeper in each iteration of the loop", shapes.STORABLE_ADVICE)

    def _execute_round(self, loop: _Loop) -> tuple[_Round, bool]:
        """Execute the body afresh, with the effects known so far. Also return whether it has shown no new effect."""
        scope, heap, effects = self.scope, self.heap, loop.effects
        del self.obligations[loop.first_obligation :]
        scope.variables, heap.write_only = dict(loop.variables), set(loop.write_only)
        appended, carried = self._classify(loop.node, effects)
        known = effects.copy()
        start, unreadable = self._enter_iteration(loop, appended, carried)
        own_sites = range(loop.first_site, heap.count)
        if changes_source := self._disturbs(loop.node, loop.source, set(effects.written)):
            loop.items = self._evaluate_again(loop.source)
        if not isinstance(loop.items, SymCollection) or (loop.only_appends and (carried or changes_source)):
            raise Unsupported(*((CHANGES_SOURCE, SOURCE_ADVICE) if changes_source else SEVERAL_COLLECTIONS))

        iteration, first_write = _one_branch(loop.items), len(heap.writes)
        with self.assuming(iteration.test, iteration.bound):
            flow = self._execute_iteration(loop.node, iteration.item)
            breaks = smt.or_(*(one.test for one in flow.exits if one.kind is ast.Break))
            falls_through, returns = self._join_jumps(flow, ast.Break)

        for write in heap.written_since(first_write, loop.first_site):
            effects.written.setdefault(write.slot, set()).update({write.how} - {RENEWED})
        after = {n: self.resolve(scope.variables.get(n, unreadable[n])) for n in (*carried, *appended)}
        effects.shapes |= {n: _widen_shape(effects.shapes[n], after[n]) for n in carried}
        sharing = effects.sharing.widen({n: after[n] for n in carried}, smt.and_(self.path, iteration.test))
        effects.sharing = sharing.before(loop.first_site)
        found = _Round(
            iteration, appended, carried, start, after, unreadable, own_sites, sharing, changes_source, falls_through,
            breaks, returns,
        )  # fmt: skip
        return found, effects == known

    def _enter_iteration(self, loop: _Loop, appended: Variables, carried: Variables) -> tuple[Variables, Variables]:
        """Give the variables their values at the start of an arbitrary iteration; return `start` and `unreadable`."""
        scope, heap, effects = self.scope, self.heap, loop.effects
        start = {
            n: shapes.arbitrary_value(cast(shapes.Shape, effects.shapes[n]), loop.prefix + n, self._own_indexes(n))
            for n in carried
        }
        unreadable = {n: self.order_error(n) for n in (*self.rebound_names(loop.node), *effects.written)}
        scope.variables |= unreadable
        for name, value in start.items():
            self.renew(name, value, effects.sharing)
        for name, value in appended.items():
            scope.variables[name] = empty(value.kind) if name in heap.sites else as_constant(empty(value.kind))
        heap.write_only |= appended.keys() & heap.sites.keys()
        return start, unreadable

    def _apply_summary(self, loop: _Loop, body: _Round) -> Flow:
        """Give the variables their values after all iterations, given the last execution of the body."""
        scope, at_end = self.scope, self.scope.variables
        has_break = body.breaks is not smt.FALSE
        if (has_break and body.appended) or (body.returns and (has_break or YIELDED in body.appended)):
            advice = (
                f"choose the item with a comprehension, and handle it outside the loop; for a buffer, {BUFFER_LOOP}"
            )
            raise Unsupported("the result depends on where the loop stops", advice)
        added = {name: self.read(name) for name in body.appended}
        for site in find_sites(*added.values()):
            if site.serial in body.own_sites or (site.serial >= loop.first_site and body.sharing.covers(site)):
                raise Unsupported("the loop both keeps and collects one object", COPY_ADVICE)
        summary = self._build_summary(loop, body)
        # This also checks that no iteration changes the item of another.
        test, _ = sym.map_terms(sym.tuple_of(body.iteration.test, body.iteration.item), summary.in_iteration).items

        scope.variables = loop.variables | body.unreadable
        exits = [self._summarise_returns(body.returns, test, summary, loop.first_site)] if body.returns else []
        for name in body.carried:
            if name in summary.summarised:
                self.renew(name, sym.map_terms(body.start[name], summary.at_end), body.sharing)
        for name, old in body.appended.items():
            if not sym.is_a(added[name], old.kind):
                raise Unsupported(f"the loop changes the type of {name}", "keep it as it is at first")
            for slot in (slot for site in find_sites(added[name]) for slot in site.initial):
                if slot not in loop.variables:  # an object that an iteration has created and collected
                    scope.variables[slot] = sym.map_terms(at_end[slot], summary.in_iteration)
            each = body.iteration._replace(test=test, item=sym.map_terms(added[name], summary.in_iteration))
            self.renew(name, self._add_items(old, flatten(replace(loop.items, branches=(each,)))), body.sharing)
        writes = (Write(slot, self.path, how) for slot, ways in loop.effects.written.items() for how in ways or [""])
        self.heap.writes[loop.first_write :] = writes
        return Flow(smt.not_(smt.or_(*(one.test for one in exits))), exits)

    def _build_summary(self, loop: _Loop, body: _Round) -> LoopSummary:
        """Summarise the loop-carried variables, and restate the obligations of the body for every iteration."""
        effects, prefix = loop.effects, loop.prefix
        with self.assuming(smt.and_(body.iteration.test, body.falls_through)):
            last = {n: self._to_cells(n, body.after[n], effects, prefix) for n in body.carried}
        first = [cell for n, value in body.carried.items() for cell in self._to_cells(n, value, effects, prefix)]
        summary = LoopSummary(body.iteration, first, last, body.breaks)
        changing_methods = [effects.written.get(slot, set()) for slot in loop.source.watched]
        if body.changes_source and not _keeps_items(loop.items, summary, changing_methods):
            raise Unsupported(CHANGES_SOURCE, SOURCE_ADVICE)
        of_body = slice(loop.first_obligation, None)
        self.obligations[of_body] = [
            o._replace(formula=summary.in_iteration(o.formula)) for o in self.obligations[of_body]
        ]
        return summary

    def _add_items(self, accumulator: Value, items: Value) -> Value:
        """Return a set, a tuple, a list or a deque with more items."""
        if accumulator.kind in sym.SETS:
            return self.binary(ast.BitOr, accumulator, self.to_set(items))
        longer = self.concatenate(accumulator.kind, (accumulator, items))
        return self._deque(longer) if accumulator.kind is deque else longer

    def _to_cells(self, name: str, value: Value, effects: _LoopEffects, prefix: str) -> list[Cell]:
        """Define the functions of a loop-carried variable or slot. The indexes of a slot are their first arguments."""
        shape = effects.shapes[name]
        axes = {x: smt.variable(f"axis{i}", x.sort) for i, x in enumerate(self._own_indexes(name))}
        assert shape is not None
        value = sym.substitute(value, axes) if axes else value
        return list(shapes.to_cells(shape, value, prefix + name, self.require, tuple(axes.values())))

    def _summarise_returns(self, returns: list[Exit], test: Term, summary: LoopSummary, first_site: int) -> Exit:
        """Return the exit for "some iteration returns". What the loop changes cannot be read there."""
        bound = summary.iteration.bound
        result = sym.map_terms(sym.merge_cases([(one.test, one.value) for one in returns]), summary.in_iteration)
        is_new = {site.serial >= first_site for site in find_sites(result) if site is not CONSTANT}
        if len(is_new) > 1 or any(x in term.free for term in sym.terms_of(result) for x in bound):
            advice = f"return None, True or False there; if the loop searches a buffer, {BUFFER_LOOP}"
            raise Unsupported("what is returned depends on the order of the loop", advice)
        does_return = summary.in_iteration(smt.or_(*(one.test for one in returns)))
        result = as_constant(result) if any(is_new) else sym.forget_indexes(result, bound)
        return Exit(ast.Return, smt.exists(bound, smt.and_(test, does_return)), dict(self.scope.variables), result)


def _is_object(value: Value) -> bool:
    return isinstance(value, sym.SymTuple) and not sym.is_sequence(value)


def _split_search(node: ast.For) -> tuple[ast.expr, list[ast.stmt]] | None:
    """If the loop handles the first item that passes a test and then returns a value, return the test and that code."""
    match node.body:
        case [ast.If(test, [*_, ast.Return(result)] as body, [])]:
            pass
        case [ast.If(skip, [ast.Continue()], []), *_, ast.Return(result)]:
            test, body = ast.copy_location(ast.UnaryOp(ast.Not(), skip), skip), node.body[1:]
        case _:
            return None
    is_plain = not scopes.has_jump(body) and not scopes.assigned_names([test])
    return (test, body) if is_plain and result and not isinstance(result, ast.Constant) else None


def _has_exit(node: ast.For) -> bool:
    return any(isinstance(n, ast.Break | ast.Return) for n in scopes.walk_scope(node.body))


def _keeps_items(items: SymCollection, summary: LoopSummary, methods: list[set[str]]) -> bool:
    """Return whether a loop that changes its source by these methods still goes through the same positions or keys."""
    symbols = {symbol for term in sym.terms_of(items) for symbol in term.symbols}
    if items.vector or not any(methods) or symbols.isdisjoint(summary.first):
        return True
    return set().union(*methods) <= {SET_ITEM} and summary.iteration.test.symbols.isdisjoint(summary.changing)


def _one_branch(items: SymCollection) -> Branch:
    if len(items.branches) != 1:
        raise Unsupported(*SEVERAL_COLLECTIONS)
    return items.branches[0].freshen()


def _widen_shape(known: shapes.Shape | None, value: Value) -> shapes.Shape | None:
    """Widen a shape to cover the value; return None if no summary can describe such values."""
    try:
        found = shapes.join(known, shapes.infer_shape(value))
    except Unsupported:
        return None
    return None if shapes.has_queue(found) or shapes.has_optional(found) else found


def mutated_names(*code: ast.AST) -> list[str]:
    """Return the variables through which the code evidently changes an object."""
    targets = []
    for node in scopes.walk_scope(code):
        if isinstance(node, ast.Subscript) and not isinstance(node.ctx, ast.Load):
            targets.append(node.value)
        if isinstance(node, ast.Attribute) and node.attr in MUTATING_METHODS:
            targets.append(node.value)
        if isinstance(node, ast.AugAssign):
            targets.append(node.target)
        if queue := find_queue_of_removal(node):
            targets.append(queue)
    return [name for name in map(scopes.root_name, targets) if name]


def _only_grows(name: str, loop: ast.For, scope: scopes.Scope) -> bool:
    """Return whether the loop adds to this collection and never reads it."""
    additions = 0  # the mentions of the name that only add to it
    for node in scopes.walk_scope(loop.body):
        match node:
            case ast.AugAssign(ast.Name(target), ast.Add() | ast.BitOr()) if target == name:
                additions += 1
            case ast.Expr(ast.Call(ast.Attribute(ast.Name(target), method))) if target == name:
                additions += 1 if method in APPENDING_METHODS else 0
            case ast.Assign([ast.Name(target)], ast.BinOp(ast.Name(left), ast.Add() | ast.BitOr())):
                additions += 2 if target == left == name else 0
    return additions == scopes.mentioned_names(loop).count(name) and name not in scope.captured
