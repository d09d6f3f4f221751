"""The top layer of the symbolic interpreter, which adds `for` loops.

A loop of known length is unrolled. Any other is executed once, for an arbitrary item, and `LoopSummary` derives the
effect of all iterations from that one.
"""

from __future__ import annotations

import ast
from dataclasses import replace
from itertools import count

from ..smt import terms as t
from . import scopes, shapes
from . import values as v
from .item_order import flatten
from .library import MUTATING_METHODS
from .loop_summaries import ORDER_ADVICE, LoopSummary
from .preconditions import components
from .scopes import YIELDED, Exit
from .statements import Flow, Statements, guard_exits
from .values import Branch, SymCollection, SymTuple, Unsupported, Value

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
        lazy = [x for x in sources if isinstance(x, v.Transient) and x not in inherited]
        if lazy and any(name in self.scope.variables for name in changed):
            raise Unsupported("the loop may change what its iterator still reads", "make a tuple of the items before")
        items = self.iterate(self.evaluate(node.iter))
        if scopes.mutable_depth(items):
            self.mark_aliased(node.iter)
        if isinstance(items, SymCollection) and len(items.branches) > 1 and self._only_accumulates(node):
            for branch in items.branches:
                self._summarise_loop(node, replace(items, branches=(branch,)))
            return t.TRUE, []
        if isinstance(items, SymCollection):
            return self._summarise_loop(node, items)
        if set(read) & set(changed):
            raise Unsupported("the loop changes what it iterates over", "iterate over a copy with another name")
        reached, exits = t.TRUE, []
        for item in items.items:
            if reached is not t.FALSE:
                with self.assuming(reached):
                    falls_through, more = self._execute_iteration(node, item)
                exits += guard_exits(reached, more)
                reached = t.and_(reached, falls_through)
        return self._join_jumps((reached, exits), ast.Break)

    def _accumulators(self, node: ast.For) -> list[str]:
        """Return the collections to which the loop adds, and which it never reads."""
        own = self.scope.variables
        return [
            n
            for n in modified_names(node)
            if v.is_a(own.get(n), tuple, list, *v.SETS) and _only_grows(n, node, self.scope)
        ]

    def _only_accumulates(self, node: ast.For) -> bool:
        """Return whether no iteration affects another, so that the loop may be split into several."""
        changed = set(modified_names(node))
        kept = {n for n, value in self.scope.variables.items() if n in changed and not isinstance(value, Unsupported)}
        leaves = any(isinstance(n, ast.Break | ast.Return) for n in scopes.walk_scope(node.body))
        own = {*self._accumulators(node), *scopes.assigned_names([node.target])}
        return not leaves and kept <= own and changed.isdisjoint(scopes.mentioned_names(node.iter))

    def _execute_iteration(self, node: ast.For, item: Value) -> Flow:
        self.assign(node.target, item)
        return self._join_jumps(self.execute_block(node.body), ast.Continue)

    def _join_jumps(self, flow: Flow, kind: type[ast.stmt]) -> Flow:
        """Merge the paths that reach the end of a block with those that leave it by `continue`, or by `break`."""
        ends = [(one.test, one.value) for one in flow[1] if one.kind is kind]
        if flow[0] is not t.FALSE:
            ends.append((flow[0], (self.scope.variables, self.scope.owned)))
        self.merge_branches(ends)
        return t.or_(*(test for test, _ in ends)), [one for one in flow[1] if one.kind is not kind]

    def _summarise_loop(self, node: ast.For, items: SymCollection) -> Flow:
        """Execute a loop of unknown length for an arbitrary item, and apply its summary to the variables."""
        scope, prefix, noted = self.scope, f"loop{next(_serial)} ", len(self.obligations)
        before, owned, changed = dict(scope.variables), dict(scope.owned), modified_names(node)
        if not items.branches:
            return t.TRUE, []
        collected = self._accumulators(node)
        targets = scopes.assigned_names([node.target])
        carried = _widen_shapes({n: None for n in changed if n in before and n not in (*collected, *targets)}, before)
        unknown = {
            n: Unsupported(f"{n} depends on the order of this loop", ORDER_ADVICE).at(self.location) for n in changed
        }
        for _ in range(8):  # until the shapes, and what may be changed in place, reach a fixed point
            del self.obligations[noted:]
            scope.variables, scope.owned = before | unknown, dict(owned)
            scope.variables |= {n: shapes.arbitrary_value(shape, prefix + n) for n, shape in carried.items()}
            scope.variables |= {
                n: (SymCollection if v.is_a(before[n], *v.SETS) else SymTuple)(before[n].kind, ()) for n in collected
            }
            if set(scopes.mentioned_names(node.iter)) & set(changed):  # Python may read the items while the loop runs
                items = self.iterate(self.evaluate(node.iter))
                is_stable = v.is_vector(items) or _is_snapshot(node.iter, scope) or not mutated_names(node)
                if not is_stable or not isinstance(items, SymCollection):
                    raise Unsupported("the loop changes what it iterates over", "iterate over a copy with another name")
            iteration = _one_branch(items)
            with self.assuming(iteration.test, loops=1):
                flow = self._execute_iteration(node, iteration.item)
                stops = t.or_(*(one.test for one in flow[1] if one.kind is ast.Break))
                falls_through, returns = self._join_jumps(flow, ast.Break)
            wider = _widen_shapes(dict(carried), scope.variables)
            still = {n: min(depth, scope.owned.get(n, 0)) for n, depth in owned.items()}
            if (wider, still) == (carried, owned):
                break
            carried, owned = wider, still
        else:
            raise Unsupported("a value grows deeper in each turn of the loop", shapes.STORABLE_ADVICE)
        if (stops is not t.FALSE and collected) or (returns and (stops is not t.FALSE or YIELDED in collected)):
            raise Unsupported("the result depends on where the loop stops", ORDER_ADVICE)
        after = {n: self.look_up_name(n) for n in (*carried, *collected)}
        with self.assuming(t.and_(iteration.test, falls_through)):
            last = {n: list(shapes.to_cells(s, after[n], prefix + n, self.require)) for n, s in carried.items()}
        first = [c for n, s in carried.items() for c in shapes.to_cells(s, before[n], prefix + n, self.require)]
        summary = LoopSummary(iteration, first, last, stops)
        self.obligations[noted:] = [
            o._replace(formula=summary.in_iteration(o.formula)) for o in self.obligations[noted:]
        ]
        test, _ = v.map_terms(
            v.tuple_of(iteration.test, iteration.item), summary.in_iteration
        ).items  # items are independent
        scope.variables, scope.owned = before | unknown, owned
        for name, shape in carried.items():
            if name in summary.summarised:
                self.bind(name, v.map_terms(shapes.arbitrary_value(shape, prefix + name), summary.at_end))
        for name in collected:
            if not v.is_a(after[name], before[name].kind):
                raise Unsupported(f"the loop changes the type of {name}", "keep it as it is at first")
            each = Branch(iteration.bound, test, v.map_terms(after[name], summary.in_iteration), iteration.ahead)
            more, old = flatten(replace(items, branches=(each,))), before[name]
            if old.kind in v.SETS:
                self.bind(name, self.binary(ast.BitOr, old, self.to_set(more)))
            else:
                self.bind(name, self.concatenate(old.kind, (old, more)))
        if not returns:
            return t.TRUE, []
        result = v.map_terms(v.merge_cases([(one.test, one.value) for one in returns]), summary.in_iteration)
        if any(x in term.free for term in v.terms_of(result) for x in iteration.bound):
            raise Unsupported("what is returned depends on the order of the loop", "return None, True or False there")
        leaves = t.exists(iteration.bound, t.and_(test, summary.in_iteration(t.or_(*(one.test for one in returns)))))
        return t.not_(leaves), [Exit(ast.Return, leaves, result)]


def _one_branch(items: SymCollection) -> Branch:
    if len(items.branches) != 1:
        raise Unsupported(
            "the loop goes through several collections in a row", "write one loop for each, or make a set"
        )
    return items.branches[0].freshen()


def _widen_shapes(known: dict[str, shapes.Shape | None], variables: dict[str, Value]) -> dict[str, shapes.Shape]:
    """Widen the shapes by the values of the variables, and omit the variables that have no shape."""
    found = {}
    for name, shape in known.items():
        try:
            found[name] = shapes.join(shape, shapes.infer_shape(variables[name]))
        except (Unsupported, KeyError):
            continue
    return {
        name: shape for name, shape in found.items() if not shapes.has_queue(shape) and not shapes.has_optional(shape)
    }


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
