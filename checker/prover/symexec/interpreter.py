"""The top layer of the symbolic interpreter, which adds `for` loops.

A loop of known length is unrolled. Any other is executed once, for an arbitrary item, and `LoopSummary` derives the
effect of all iterations from that one. Z3 confirms that their order is irrelevant.

These kinds of loops are supported:
- Each iteration has its own indexes, as in `V[k] = max(V[k], T[k])`: no other iteration reads or writes them.
- Iterations share indexes, and the one with the greatest number wins: `top[k] = max(top.get(k, 0), t)`.
- Iterations only switch a Boolean in one direction, as in `if late: ready = False`.
- Iterations add to a number, as in `if late: count += 1`.
- Iterations add items to the sets in a dict, as in `by_sender.setdefault(k, set()).add(t)`.
A *cell* is one SMT function of a variable's value (see `shapes`); a `Branch` is a comprehension over loop variables.
"""

from __future__ import annotations

import ast
from collections import deque
from collections.abc import Callable
from dataclasses import dataclass, field, replace
from itertools import count
from typing import cast

from ..smt import terms as smt
from ..smt.solver import is_valid
from ..smt.terms import Symbol, Term
from . import scopes, shapes
from . import values as sym
from .heap import CONSTANT, COPY_ADVICE, LOST, Sharing, Variables, Write, as_constant, find_sites
from .item_order import flatten
from .library import APPENDING_METHODS, MUTATING_METHODS
from .mutation import RENEWED, SET_ITEM
from .operators import empty
from .preconditions import components
from .scopes import YIELDED, Exit
from .shapes import Cell
from .statements import FALLS_THROUGH, Flow, Statements, guard_exits
from .values import Branch, SymCollection, Unsupported, Value

ORDER_ADVICE = "let each iteration read and change only its own items, or use a comprehension with max, any or all"
CHANGES_SOURCE, SOURCE_ADVICE = "the loop changes what it iterates over", "iterate over list(...) of it"
SEVERAL_COLLECTIONS = "the loop goes through several collections in a row", "write one loop for each, or make a set"
MAX_ROUNDS = 12
_serial = count()


@dataclass
class _Source:
    """What a `for` loop iterates over. Python reads it while the loop runs, so changes of `watched` slots matter."""

    node: ast.expr
    iterable: Value
    watched: set[str]
    is_lazy: bool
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


class Interpreter(Statements):
    """The complete interpreter: `call` executes a function on symbolic values."""

    def execute(self, node: ast.stmt) -> Flow:
        """Execute one statement."""
        if not isinstance(node, ast.For) or node.orelse:
            return super().execute(node)
        items, source = self._evaluate_source(node)
        with self.iterating(source.iterable):
            return self._execute_for(node, items, source)

    def _execute_for(self, node: ast.For, items: Value, source: _Source) -> Flow:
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
        return self._join_jumps((reached, exits), ast.Break)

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
        hidden = [x for value in values for x in components(value) if isinstance(x, sym.Transient)]
        if any(x not in inherited for x in hidden) and any(n in self.scope.variables for n in self.rebound_names(node)):
            raise Unsupported("the loop may change what its iterator still reads", "make a tuple of the items before")
        iterable = self.unwrap(self.evaluate(node.iter))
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
            return sym.unpad(all_items)[1]

        source.select, start = rest, len(self.heap.writes)
        reached, exits = self._execute_iteration(node, items.branches[0].item)
        if reached is smt.FALSE:
            return reached, exits
        with self.assuming(reached), self.in_statement():
            is_stale = self._disturbs(node, source, {one.slot for one in self.heap.writes[start:]})
            others = self.resolve(rest(items))
            if is_stale and not is_valid(smt.implies(self.path, sym.equal(others, self._evaluate_again(source)))):
                raise Unsupported(CHANGES_SOURCE, SOURCE_ADVICE)
            ends, more = self._summarise_loop(node, others, source)
        return smt.and_(reached, ends), exits + guard_exits(reached, more)

    def order_error(self, name: str, advice: str = ORDER_ADVICE) -> Unsupported:
        """Return the error for reading a variable whose value depends on the order of the current loop."""
        return Unsupported(f"{name} depends on the order of this loop", advice).at(self.location)

    def rebound_names(self, *code: ast.AST) -> list[str]:
        """Return the variables that the code may give another value. `L += [x]` changes the list, and not L."""
        names, nodes = scopes.assigned_names(code), list(scopes.walk_scope(code))
        augmented = [n.target.id for n in nodes if isinstance(n, ast.AugAssign) and isinstance(n.target, ast.Name)]
        names += [YIELDED for node in nodes if isinstance(node, ast.Yield | ast.YieldFrom)]
        in_place = {n for n in augmented if sym.is_a(self.scope.variables.get(n), list, set, dict, deque)}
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
        ends = [(one.test, one.variables) for one in flow[1] if one.kind is kind]
        if flow[0] is not smt.FALSE:
            ends.append((flow[0], self.scope.variables))
        self.merge_branches(ends)
        return smt.or_(*(test for test, _ in ends)), [one for one in flow[1] if one.kind is not kind]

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
        renewed = carried | {n: x for n, x in appended.items() if n not in self.heap.sites}
        known = Sharing(effects.sharing.ancestors).widen(renewed, smt.FALSE)
        inside = {n for n in first if n in self.heap.sites and known.covers(self.heap.sites[n])}
        effects.sharing = effects.sharing.widen({n: x for n, x in renewed.items() if n not in inside}, self.path)
        return {n: x for n, x in appended.items() if n not in inside}, {
            n: x for n, x in carried.items() if n not in inside
        }

    def _summarise_loop(self, node: ast.For, items: SymCollection, source: _Source, only_appends: bool = False) -> Flow:
        """Execute a loop of unknown length for an arbitrary item, and apply its summary to the variables. Accumulators
        are only added to; the other changed variables and slots are loop-carried, and start with arbitrary values."""
        if not items.branches:
            return FALLS_THROUGH
        scope, heap, prefix, effects = self.scope, self.heap, f"loop{next(_serial)} ", _LoopEffects()
        before, checkpoint, write_only = dict(scope.variables), len(self.obligations), set(heap.write_only)
        first_site, first_write = heap.count, len(heap.writes)
        for _ in range(MAX_ROUNDS):
            del self.obligations[checkpoint:]
            scope.variables, heap.write_only = dict(before), set(write_only)
            appended, carried = self._classify(node, effects)
            known = _LoopEffects({n: set(x) for n, x in effects.written.items()}, dict(effects.shapes), effects.sharing)
            start = {
                n: shapes.arbitrary_value(cast(shapes.Shape, known.shapes[n]), prefix + n, self._own_indexes(n))
                for n in carried
            }
            unreadable = {n: self.order_error(n) for n in (*self.rebound_names(node), *effects.written)}
            scope.variables |= unreadable
            for name, value in start.items():
                self.renew(name, value, effects.sharing)
            for name, value in appended.items():
                scope.variables[name] = empty(value.kind) if name in heap.sites else as_constant(empty(value.kind))
            heap.write_only |= appended.keys() & heap.sites.keys()
            own_sites = range(first_site, heap.count)
            if is_live := self._disturbs(node, source, set(effects.written)):
                items = self._evaluate_again(source)
            if not isinstance(items, SymCollection) or (only_appends and (carried or is_live)):
                raise Unsupported(*((CHANGES_SOURCE, SOURCE_ADVICE) if is_live else SEVERAL_COLLECTIONS))
            iteration, body_writes = _one_branch(items), len(heap.writes)
            with self.assuming(iteration.test, iteration.bound):
                flow = self._execute_iteration(node, iteration.item)
                breaks = smt.or_(*(one.test for one in flow[1] if one.kind is ast.Break))
                falls_through, returns = self._join_jumps(flow, ast.Break)
            for write in heap.written_since(body_writes, first_site):
                effects.written.setdefault(write.slot, set()).update({write.how} - {RENEWED})
            after = {n: self.resolve(scope.variables.get(n, unreadable[n])) for n in (*carried, *appended)}
            effects.shapes |= {n: _widen_shape(effects.shapes[n], after[n]) for n in carried}
            sharing = effects.sharing.widen({n: after[n] for n in carried}, smt.and_(self.path, iteration.test))
            effects.sharing = sharing.before(first_site)
            if effects == known:
                break
        else:
            raise Unsupported("a value grows deeper in each iteration of the loop", shapes.STORABLE_ADVICE)
        heap.write_only, at_end = write_only, scope.variables
        if (breaks is not smt.FALSE and appended) or (returns and (breaks is not smt.FALSE or YIELDED in appended)):
            raise Unsupported("the result depends on where the loop stops", ORDER_ADVICE)
        after |= {n: self.read(n) for n in appended}
        for site in find_sites(*(after[n] for n in appended)):
            if site.serial in own_sites or (site.serial >= first_site and sharing.covers(site)):
                raise Unsupported("the loop both keeps and collects one object", COPY_ADVICE)
        with self.assuming(smt.and_(iteration.test, falls_through)):
            last = {n: self._to_cells(n, after[n], effects, prefix) for n in carried}
        first = [cell for n, value in carried.items() for cell in self._to_cells(n, value, effects, prefix)]
        summary = LoopSummary(iteration, first, last, breaks)
        if is_live and not _keeps_items(items, summary, [effects.written.get(n, set()) for n in source.watched]):
            raise Unsupported(CHANGES_SOURCE, SOURCE_ADVICE)
        body_obligations = self.obligations[checkpoint:]
        self.obligations[checkpoint:] = [o._replace(formula=summary.in_iteration(o.formula)) for o in body_obligations]
        # This also checks that no iteration changes the item of another.
        test, _ = sym.map_terms(sym.tuple_of(iteration.test, iteration.item), summary.in_iteration).items
        scope.variables = before | unreadable
        exits = [self._summarise_returns(returns, test, summary, first_site)] if returns else []
        for name in filter(summary.summarised.__contains__, carried):
            self.renew(name, sym.map_terms(start[name], summary.at_end), sharing)
        for name, old in appended.items():
            if not sym.is_a(after[name], old.kind):
                raise Unsupported(f"the loop changes the type of {name}", "keep it as it is at first")
            for slot in (slot for site in find_sites(after[name]) for slot in site.initial if slot not in before):
                scope.variables[slot] = sym.map_terms(at_end[slot], summary.in_iteration)
            added = Branch(iteration.bound, test, sym.map_terms(after[name], summary.in_iteration), iteration.ahead)
            more = flatten(replace(items, branches=(added,)))
            is_set = old.kind in sym.SETS
            value = (
                self.binary(ast.BitOr, old, self.to_set(more)) if is_set else self.concatenate(old.kind, (old, more))
            )
            self.renew(name, self._deque(value) if old.kind is deque else value, sharing)
        heap.writes[first_write:] = [Write(n, self.path, how) for n, x in effects.written.items() for how in x or [""]]
        return smt.not_(smt.or_(*(one.test for one in exits))), exits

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
            raise Unsupported("what is returned depends on the order of the loop", "return None, True or False there")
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
    return [name for name in map(scopes.root_name, targets) if name]


def _only_grows(name: str, loop: ast.For, scope: scopes.Scope) -> bool:
    """Return whether the loop adds to this collection and never reads it."""
    additions = 0
    for node in scopes.walk_scope(loop.body):
        match node:
            case ast.AugAssign(ast.Name(target), ast.Add() | ast.BitOr()):
                additions += target == name
            case ast.Expr(ast.Call(ast.Attribute(ast.Name(target), "append" | "extend" | "add" | "update"))):
                additions += target == name
            case ast.Assign([ast.Name(target)], ast.BinOp(ast.Name(left), ast.Add() | ast.BitOr())):
                additions += 2 * (target == left == name)
    return additions == scopes.mentioned_names(loop).count(name) and name not in scope.captured


class LoopSummary:
    """Derives the effect of all iterations from one. `first` has the cells before the loop, `last` each variable's
    cells after one iteration, and `stops` is the condition of `break`. The `_summarise_*` methods try the kinds of
    loops that the module lists; `summarised` names the variables for which one of them fits."""

    def __init__(self, iteration: Branch, first: list[Cell], last: dict[str, list[Cell]], stops: Term) -> None:
        self.iteration, self.stops = iteration, stops
        self.first = {cell.symbol: cell.value for cell in first}
        cells = [cell for own in last.values() for cell in own]
        self.changing = {cell.symbol: cell for cell in cells if not self._is_unchanged(cell, smt.TRUE)}
        self.keys = {symbol: self._find_write_key(cell) for symbol, cell in self.changing.items()}
        self.final = dict(self.first)
        self.summarised = set()
        for name, own in last.items():
            written = [cell for cell in own if cell.symbol in self.changing]
            results = {
                cell.symbol: self._summarise_keyed_write(cell, written)
                or self._summarise_flag(cell)
                or self._summarise_sum(cell)
                or self._summarise_grouping(cell, own)
                for cell in written
            }
            if all(results.values()):
                self.summarised.add(name)
                self.final |= {symbol: smt.expand(term, self.first) for symbol, term in results.items() if term}

    def at_end(self, term: Term) -> Term:
        """Return the value of a term over the cells after the loop."""
        return smt.expand(term, self.final)

    def in_iteration(self, term: Term) -> Term:
        """Return a term's value at the start of any iteration. Raises Unsupported if earlier ones may affect it."""
        if not self._reads_own_indexes(term, self.iteration.bound):
            raise Unsupported("an iteration of this loop reads what another one changes", ORDER_ADVICE)
        return smt.expand(term, self.first)

    def _is_unchanged(self, cell: Cell, case: Term) -> bool:
        same = smt.eq(cell.value, cell.symbol(*cell.symbol.axes))
        return is_valid(smt.implies(smt.and_(self.iteration.test, cell.present, case), same))

    def _find_write_key(self, cell: Cell) -> dict[Term, int]:
        """Return the loop variables that say where an iteration writes, with their axes: {k: 1} for `M[me][k] = x`."""
        key: dict[Term, int] = {}
        for x in self.iteration.bound:
            for i, axis in enumerate(cell.symbol.axes):
                is_unused = x not in key and i not in key.values() and axis.sort == x.sort
                if is_unused and self._is_unchanged(cell, smt.not_(smt.eq(axis, x))):
                    key[x] = i
        return key

    def _reads_own_indexes(self, term: Term, key: tuple[Term, ...]) -> bool:
        """Return whether the term reads only indexes that no iteration with another key writes."""
        reads = smt.find_applications(term, self.changing)
        return all(x in (axes := self.keys[read.data]) and read.args[axes[x]] is x for read in reads for x in key)

    def _summarise_keyed_write(self, cell: Cell, group: list[Cell]) -> Term | None:
        """Return the cell's final value if iterations write their own indexes, or the greatest wins; else None."""
        axes, key, test = cell.symbol.axes, self.keys[cell.symbol], self.iteration.test
        value = smt.substitute(cell.value, {axes[i]: x for x, i in key.items()})
        if self.stops is not smt.FALSE or not self._reads_own_indexes(value, tuple(key)):
            return None
        if extra := [x for x in self.iteration.bound if x not in key]:
            if len(extra) > 1 or extra[0].sort != smt.INT or not self._greatest_wins(extra[0], cell.symbol, group):
                return None
            value, test = smt.substitute(value, {extra[0]: smt.greatest(extra[0], test)}), smt.exists(extra, test)
        return smt.substitute(smt.ite(test, value, cell.symbol(*axes)), {x: axes[i] for x, i in key.items()})

    def _greatest_wins(self, number: Term, symbol: Symbol, group: list[Cell]) -> bool:
        """Return whether two iterations with one key, in either order, equal the one with the greater number alone."""
        smaller = {number: smt.fresh(smt.INT)}
        by_greater = {cell.symbol: cell.value for cell in group}
        by_smaller = {s: smt.substitute(value, smaller) for s, value in by_greater.items()}
        others = self.changing.keys() - by_greater.keys()
        if any(self.keys[s].keys() != self.keys[symbol].keys() or by_greater[s].symbols & others for s in by_greater):
            return False
        test = self.iteration.test
        both = smt.and_(test, smt.substitute(test, smaller), smt.lt(smaller[number], number))
        same = (
            smt.implies(cell.present, smt.eq(smt.expand(second[cell.symbol], earlier), cell.value))
            for cell in group
            for earlier, second in ((by_smaller, by_greater), (by_greater, by_smaller))
        )
        return is_valid(smt.implies(both, smt.and_(*same)))

    def _summarise_flag(self, cell: Cell) -> Term | None:
        """Return the final value of a Boolean that iterations switch in one direction only; else None."""
        symbol, (bound, test, *_) = cell.symbol, self.iteration
        old = symbol(*symbol.axes)
        reads_others = set(smt.find_applications(cell.value, self.changing)) - {old}
        if symbol.sort != smt.BOOL or cell.present is not smt.TRUE or reads_others:
            return None
        for target in (smt.TRUE, smt.FALSE):
            value = smt.expand(cell.value, {symbol: smt.not_(target)})
            switches = value if target is smt.TRUE else smt.not_(value)
            exact = smt.and_(smt.eq(cell.value, smt.ite(switches, target, old)), smt.implies(self.stops, switches))
            if is_valid(smt.implies(test, exact)):
                return smt.ite(smt.exists(bound, smt.and_(test, switches)), target, old)
        return None

    def _summarise_sum(self, cell: Cell) -> Term | None:
        """Return the final value of a number to which each iteration adds an independent amount; else None."""
        symbol, (bound, test, *_) = cell.symbol, self.iteration
        if symbol.sort != smt.INT or cell.present is not smt.TRUE or self.stops is not smt.FALSE:
            return None
        old, increment = symbol(*symbol.axes), smt.expand(cell.value, {symbol: smt.ZERO})
        adds = smt.implies(test, smt.eq(cell.value, smt.arithmetic("+", old, increment)))
        if not increment.symbols.isdisjoint(self.changing) or not is_valid(adds):
            return None
        return smt.arithmetic("+", old, smt.sum_(bound, smt.ite(test, increment, smt.ZERO)))

    def _summarise_grouping(self, cell: Cell, variable_cells: list[Cell]) -> Term | None:
        """Return the final membership predicate of a set or dict that iterations only add to; else None."""
        symbol, (bound, test, *_) = cell.symbol, self.iteration
        if symbol.sort != smt.BOOL or self.stops is not smt.FALSE:
            return None
        levels = [c.symbol for c in variable_cells if c is cell or symbol.name.startswith(f"{c.symbol.name}.entry")]
        old, new = smt.and_(*(level(*level.axes) for level in levels)), smt.and_(cell.present, cell.value)
        adds = smt.expand(new, dict.fromkeys(levels, smt.FALSE))
        only_adds = smt.implies(test, smt.eq(new, smt.or_(old, adds)))
        if not adds.symbols.isdisjoint(self.changing) or not is_valid(only_adds):
            return None
        return smt.or_(old, smt.exists(bound, smt.and_(test, adds)))
