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
from dataclasses import replace
from itertools import count

from ..smt import terms as smt
from ..smt.solver import is_valid
from ..smt.terms import Symbol, Term
from . import scopes, shapes
from . import values as sym
from .item_order import flatten
from .library import MUTATING_METHODS
from .preconditions import components
from .scopes import YIELDED, Exit
from .shapes import Cell
from .statements import Flow, Statements, guard_exits
from .values import Branch, SymCollection, SymTuple, Unsupported, Value

ORDER_ADVICE = "let each iteration read and change only its own items, or use a comprehension with max, any or all"
_serial = count()


class Interpreter(Statements):
    """The complete interpreter: `call` executes a function on symbolic values."""

    def execute(self, node: ast.stmt) -> Flow:
        """Execute one statement."""
        if not isinstance(node, ast.For) or node.orelse:
            return super().execute(node)
        changed, read = modified_names(node), scopes.mentioned_names(node.iter)
        inherited = self.iterators[: self.scope.iterators_before]
        sources = (x for name in read for x in components(self.scope.variables.get(name)))
        iterators = [x for x in sources if isinstance(x, sym.Transient) and x not in inherited]
        if iterators and any(name in self.scope.variables for name in changed):
            raise Unsupported("the loop may change what its iterator still reads", "make a tuple of the items before")
        items = self.iterate(self.evaluate(node.iter))
        if scopes.mutable_depth(items):
            self.mark_aliased(node.iter)
        if isinstance(items, SymCollection) and len(items.branches) > 1 and self._only_accumulates(node):
            for branch in items.branches:
                self._summarise_loop(node, replace(items, branches=(branch,)))
            return smt.TRUE, []
        if isinstance(items, SymCollection):
            return self._summarise_loop(node, items)
        if set(read) & set(changed):
            raise Unsupported("the loop changes what it iterates over", "iterate over a copy with another name")
        reached, exits = smt.TRUE, []
        for item in items.items:
            if reached is not smt.FALSE:
                with self.assuming(reached):
                    falls_through, more = self._execute_iteration(node, item)
                exits += guard_exits(reached, more)
                reached = smt.and_(reached, falls_through)
        return self._join_jumps((reached, exits), ast.Break)

    def order_error(self, name: str, advice: str = ORDER_ADVICE) -> Unsupported:
        """Return the error for reading a variable whose value depends on the order of the current loop."""
        return Unsupported(f"{name} depends on the order of this loop", advice).at(self.location)

    def _accumulators(self, node: ast.For) -> list[str]:
        """Return the collections to which the loop adds, and which it never reads."""
        variables = self.scope.variables
        collections = (n for n in modified_names(node) if sym.is_a(variables.get(n), tuple, list, *sym.SETS))
        return [n for n in collections if _only_grows(n, node, self.scope)]

    def _only_accumulates(self, node: ast.For) -> bool:
        """Return whether no iteration affects another, so that the loop may be split into several."""
        changed = set(modified_names(node))
        live = {n for n, value in self.scope.variables.items() if n in changed and not isinstance(value, Unsupported)}
        has_exit = any(isinstance(n, ast.Break | ast.Return) for n in scopes.walk_scope(node.body))
        harmless = {*self._accumulators(node), *scopes.assigned_names([node.target])}
        return not has_exit and live <= harmless and changed.isdisjoint(scopes.mentioned_names(node.iter))

    def _execute_iteration(self, node: ast.For, item: Value) -> Flow:
        self.assign(node.target, item)
        return self._join_jumps(self.execute_block(node.body), ast.Continue)

    def _join_jumps(self, flow: Flow, kind: type[ast.stmt]) -> Flow:
        """Merge the paths that reach the end of a block with those that leave it by `continue`, or by `break`."""
        ends = [(one.test, one.value) for one in flow[1] if one.kind is kind]
        if flow[0] is not smt.FALSE:
            ends.append((flow[0], (self.scope.variables, self.scope.owned)))
        self.merge_branches(ends)
        return smt.or_(*(test for test, _ in ends)), [one for one in flow[1] if one.kind is not kind]

    def _summarise_loop(self, node: ast.For, items: SymCollection) -> Flow:
        """Execute a loop of unknown length for an arbitrary item, and apply its summary to the variables. Accumulators
        are only added to; the other changed variables are loop-carried, and start with arbitrary values of their
        shapes."""
        scope, prefix, checkpoint = self.scope, f"loop{next(_serial)} ", len(self.obligations)
        before, owned, changed = dict(scope.variables), dict(scope.owned), modified_names(node)
        if not items.branches:
            return smt.TRUE, []
        appended = self._accumulators(node)
        targets = scopes.assigned_names([node.target])
        carried = _widen_shapes({n: None for n in changed if n in before and n not in (*appended, *targets)}, before)
        unreadable = {n: self.order_error(n) for n in changed}
        for _ in range(8):  # until the shapes, and what may be changed in place, reach a fixed point
            del self.obligations[checkpoint:]
            scope.variables, scope.owned = before | unreadable, dict(owned)
            scope.variables |= {n: shapes.arbitrary_value(shape, prefix + n) for n, shape in carried.items()}
            for n in appended:
                scope.variables[n] = (SymCollection if before[n].kind in sym.SETS else SymTuple)(before[n].kind, ())
            if set(scopes.mentioned_names(node.iter)) & set(changed):  # Python may read the items while the loop runs
                items = self.iterate(self.evaluate(node.iter))
                is_stable = sym.is_vector(items) or _is_snapshot(node.iter, scope) or not mutated_names(node)
                if not is_stable or not isinstance(items, SymCollection):
                    raise Unsupported("the loop changes what it iterates over", "iterate over a copy with another name")
            iteration = _one_branch(items)
            with self.assuming(iteration.test, loops=1):
                flow = self._execute_iteration(node, iteration.item)
                breaks = smt.or_(*(one.test for one in flow[1] if one.kind is ast.Break))
                falls_through, returns = self._join_jumps(flow, ast.Break)
            wider = _widen_shapes(dict(carried), scope.variables)
            new_owned = {n: min(depth, scope.owned.get(n, 0)) for n, depth in owned.items()}
            if (wider, new_owned) == (carried, owned):
                break
            carried, owned = wider, new_owned
        else:
            raise Unsupported("a value grows deeper in each iteration of the loop", shapes.STORABLE_ADVICE)
        if (breaks is not smt.FALSE and appended) or (returns and (breaks is not smt.FALSE or YIELDED in appended)):
            raise Unsupported("the result depends on where the loop stops", ORDER_ADVICE)
        after = {n: self.look_up_name(n) for n in (*carried, *appended)}
        with self.assuming(smt.and_(iteration.test, falls_through)):
            last = {n: list(shapes.to_cells(s, after[n], prefix + n, self.require)) for n, s in carried.items()}
        first = [c for n, s in carried.items() for c in shapes.to_cells(s, before[n], prefix + n, self.require)]
        summary = LoopSummary(iteration, first, last, breaks)
        body_obligations = self.obligations[checkpoint:]
        self.obligations[checkpoint:] = [o._replace(formula=summary.in_iteration(o.formula)) for o in body_obligations]
        # This also checks that no iteration changes the item of another.
        test, _ = sym.map_terms(sym.tuple_of(iteration.test, iteration.item), summary.in_iteration).items
        scope.variables, scope.owned = before | unreadable, owned
        for name, shape in carried.items():
            if name in summary.summarised:
                self.bind(name, sym.map_terms(shapes.arbitrary_value(shape, prefix + name), summary.at_end))
        for name in appended:
            if not sym.is_a(after[name], before[name].kind):
                raise Unsupported(f"the loop changes the type of {name}", "keep it as it is at first")
            added = Branch(iteration.bound, test, sym.map_terms(after[name], summary.in_iteration), iteration.ahead)
            more, old = flatten(replace(items, branches=(added,))), before[name]
            if old.kind in sym.SETS:
                self.bind(name, self.binary(ast.BitOr, old, self.to_set(more)))
            else:
                self.bind(name, self.concatenate(old.kind, (old, more)))
        if not returns:
            return smt.TRUE, []
        result = sym.map_terms(sym.merge_cases([(one.test, one.value) for one in returns]), summary.in_iteration)
        if any(x in term.free for term in sym.terms_of(result) for x in iteration.bound):
            raise Unsupported("what is returned depends on the order of the loop", "return None, True or False there")
        does_return = summary.in_iteration(smt.or_(*(one.test for one in returns)))
        any_returns = smt.exists(iteration.bound, smt.and_(test, does_return))
        return smt.not_(any_returns), [Exit(ast.Return, any_returns, result)]


def _one_branch(items: SymCollection) -> Branch:
    if len(items.branches) != 1:
        what = "the loop goes through several collections in a row"
        raise Unsupported(what, "write one loop for each, or make a set")
    return items.branches[0].freshen()


def _widen_shapes(known: dict[str, shapes.Shape | None], variables: dict[str, Value]) -> dict[str, shapes.Shape]:
    """Widen the shapes by the values of the variables, and omit the variables that have no shape."""
    found = {}
    for name, shape in known.items():
        try:
            found[name] = shapes.join(shape, shapes.infer_shape(variables[name]))
        except (Unsupported, KeyError):
            continue
    return {name: x for name, x in found.items() if not shapes.has_queue(x) and not shapes.has_optional(x)}


def _is_snapshot(node: ast.expr, scope: scopes.Scope) -> bool:
    name = ast.unparse(node.func) if isinstance(node, ast.Call) else ""
    return name in ("list", "tuple", "sorted", "frozenset") and scope.is_builtin(name)


def mutated_names(*code: ast.AST) -> list[str]:
    """Return the variables whose collections the code may mutate, once for each mutation."""
    targets = []
    for node in scopes.walk_scope(code):
        if isinstance(node, ast.Subscript) and not isinstance(node.ctx, ast.Load):
            targets.append(node.value)
        if isinstance(node, ast.Attribute) and node.attr in MUTATING_METHODS:
            targets.append(node.value)
        if isinstance(node, ast.AugAssign):
            targets.append(node.target)
    return [name for name, _ in map(scopes.subscript_root, targets) if name]


def modified_names(*code: ast.AST) -> list[str]:
    """Return the variables that the code may assign or mutate."""
    yields = [YIELDED for node in scopes.walk_scope(code) if isinstance(node, ast.Yield | ast.YieldFrom)]
    return list(dict.fromkeys([*scopes.assigned_names(code), *mutated_names(*code), *yields]))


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
