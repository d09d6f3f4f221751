"""The top layer of the symbolic interpreter, which adds `for` loops.

A loop of known length is unrolled. Any other is executed once, for an arbitrary item, and `LoopSummary` derives the
effect of all iterations from that one.
"""

from __future__ import annotations

import ast
from dataclasses import replace
from itertools import count

from . import scopes, shapes
from . import terms as t
from . import values as v
from .library import CHANGES
from .preconditions import components
from .scopes import YIELDED, Exit
from .sequences import flattened
from .statements import Flow, Statements, only_if
from .summaries import ORDER_MATTERS, Summary
from .values import Branch, Many, Outside, Row, Value

_serial = count()


class Interpreter(Statements):
    """The complete interpreter: `call` executes a function on symbolic values."""

    def statement(self, node: ast.stmt) -> Flow:
        """Execute one statement."""
        if not isinstance(node, ast.For) or node.orelse:
            return super().statement(node)
        changed, read = changed_by(node), scopes.mentioned(node.iter)
        inherited = self.iterators[: self.scope.iterators_before]
        sources = (x for name in read for x in components(self.scope.variables.get(name)))
        lazy = [x for x in sources if isinstance(x, v.Transient) and x not in inherited]
        if lazy and any(name in self.scope.variables for name in changed):
            raise Outside("the loop may change what its iterator still reads", "make a tuple of the items before")
        items = self.items(self.value(node.iter))
        if scopes.mutable_depth(items):
            self.disown(node.iter)
        if isinstance(items, Many) and len(items.branches) > 1 and self._only_collects(node):
            for branch in items.branches:
                self._summed_up(node, replace(items, branches=(branch,)))
            return t.TRUE, []
        if isinstance(items, Many):
            return self._summed_up(node, items)
        if set(read) & set(changed):
            raise Outside("the loop changes what it iterates over", "iterate over a copy with another name")
        reached, exits = t.TRUE, []
        for item in items.items:
            if reached is not t.FALSE:
                with self.assuming(reached):
                    goes_on, more = self._turn(node, item)
                exits += only_if(reached, more)
                reached = t.and_(reached, goes_on)
        return self._resumed((reached, exits), ast.Break)

    def _collected(self, node: ast.For) -> list[str]:
        """Return the collections to which the loop adds, and which it never reads."""
        own = self.scope.variables
        return [
            n for n in changed_by(node) if v.is_a(own.get(n), tuple, list, *v.SETS) and _only_grows(n, node, self.scope)
        ]

    def _only_collects(self, node: ast.For) -> bool:
        """Return whether no iteration affects another, so that the loop may be split into several."""
        changed = set(changed_by(node))
        kept = {n for n, value in self.scope.variables.items() if n in changed and not isinstance(value, Outside)}
        leaves = any(isinstance(n, ast.Break | ast.Return) for n in scopes.own_nodes(node.body))
        own = {*self._collected(node), *scopes.assigned([node.target])}
        return not leaves and kept <= own and changed.isdisjoint(scopes.mentioned(node.iter))

    def _turn(self, node: ast.For, item: Value) -> Flow:
        self.assign(node.target, item)
        return self._resumed(self.block(node.body), ast.Continue)

    def _resumed(self, flow: Flow, kind: type[ast.stmt]) -> Flow:
        """Merge the paths that reach the end of a block with those that leave it by `continue`, or by `break`."""
        ends = [(one.test, one.value) for one in flow[1] if one.kind is kind]
        if flow[0] is not t.FALSE:
            ends.append((flow[0], (self.scope.variables, self.scope.owned)))
        self.rejoin(ends)
        return t.or_(*(test for test, _ in ends)), [one for one in flow[1] if one.kind is not kind]

    def _summed_up(self, node: ast.For, items: Many) -> Flow:
        """Execute a loop of unknown length for an arbitrary item, and apply its summary to the variables."""
        scope, prefix, noted = self.scope, f"loop{next(_serial)} ", len(self.obligations)
        before, owned, changed = dict(scope.variables), dict(scope.owned), changed_by(node)
        if not items.branches:
            return t.TRUE, []
        collected = self._collected(node)
        targets = scopes.assigned([node.target])
        carried = _shapes({n: None for n in changed if n in before and n not in (*collected, *targets)}, before)
        unknown = {n: Outside(f"{n} depends on the order of this loop", ORDER_MATTERS).at(self.place) for n in changed}
        for _ in range(8):  # until the shapes, and what may be changed in place, reach a fixed point
            del self.obligations[noted:]
            scope.variables, scope.owned = before | unknown, dict(owned)
            scope.variables |= {n: shapes.generic(shape, prefix + n) for n, shape in carried.items()}
            scope.variables |= {n: (Many if v.is_a(before[n], *v.SETS) else Row)(before[n].kind, ()) for n in collected}
            if set(scopes.mentioned(node.iter)) & set(changed):  # Python may read the items while the loop runs
                items = self.items(self.value(node.iter))
                is_stable = v.is_vector(items) or _is_snapshot(node.iter, scope) or not changed_in_place(node)
                if not is_stable or not isinstance(items, Many):
                    raise Outside("the loop changes what it iterates over", "iterate over a copy with another name")
            turn = _one_branch(items)
            with self.assuming(turn.test, loops=1):
                flow = self._turn(node, turn.item)
                stops = t.or_(*(one.test for one in flow[1] if one.kind is ast.Break))
                goes_on, returns = self._resumed(flow, ast.Break)
            wider = _shapes(dict(carried), scope.variables)
            still = {n: min(depth, scope.owned.get(n, 0)) for n, depth in owned.items()}
            if (wider, still) == (carried, owned):
                break
            carried, owned = wider, still
        else:
            raise Outside("a value grows deeper in each turn of the loop", shapes.STORABLE)
        if (stops is not t.FALSE and collected) or (returns and (stops is not t.FALSE or YIELDED in collected)):
            raise Outside("the result depends on where the loop stops", ORDER_MATTERS)
        after = {n: self.variable(n) for n in (*carried, *collected)}
        with self.assuming(t.and_(turn.test, goes_on)):
            last = {n: list(shapes.cells(s, after[n], prefix + n, self.need)) for n, s in carried.items()}
        first = [c for n, s in carried.items() for c in shapes.cells(s, before[n], prefix + n, self.need)]
        summary = Summary(turn, first, last, stops)
        self.obligations[noted:] = [o._replace(formula=summary.in_turn(o.formula)) for o in self.obligations[noted:]]
        test, _ = v.mapped(v.pair(turn.test, turn.item), summary.in_turn).items  # items are independent
        scope.variables, scope.owned = before | unknown, owned
        for name, shape in carried.items():
            if name in summary.understood:
                self.bind(name, v.mapped(shapes.generic(shape, prefix + name), summary.at_end))
        for name in collected:
            if not v.is_a(after[name], before[name].kind):
                raise Outside(f"the loop changes the type of {name}", "keep it as it is at first")
            each = Branch(turn.bound, test, v.mapped(after[name], summary.in_turn), turn.ahead)
            more, old = flattened(replace(items, branches=(each,))), before[name]
            if old.kind in v.SETS:
                self.bind(name, self.binary(ast.BitOr, old, self.set_of(more)))
            else:
                self.bind(name, self.concatenated(old.kind, (old, more)))
        if not returns:
            return t.TRUE, []
        result = v.mapped(v.first_of([(one.test, one.value) for one in returns]), summary.in_turn)
        if any(x in term.free for term in v.terms_of(result) for x in turn.bound):
            raise Outside("what is returned depends on the order of the loop", "return None, True or False there")
        leaves = t.exists(turn.bound, t.and_(test, summary.in_turn(t.or_(*(one.test for one in returns)))))
        return t.not_(leaves), [Exit(ast.Return, leaves, result)]


def _one_branch(items: Many) -> Branch:
    if len(items.branches) != 1:
        raise Outside("the loop goes through several collections in a row", "write one loop for each, or make a set")
    return items.branches[0].opened()


def _shapes(known: dict[str, shapes.Shape | None], variables: dict[str, Value]) -> dict[str, shapes.Shape]:
    """Widen the shapes by the values of the variables, and omit the variables that have no shape."""
    found = {}
    for name, shape in known.items():
        try:
            found[name] = shapes.join(shape, shapes.shape_of(variables[name]))
        except (Outside, KeyError):
            continue
    return {
        name: shape for name, shape in found.items() if not shapes.has_queue(shape) and not shapes.has_optional(shape)
    }


def _is_snapshot(node: ast.expr, scope: scopes.Scope) -> bool:
    name = ast.unparse(node.func) if isinstance(node, ast.Call) else ""
    return name in ("list", "tuple", "sorted", "frozenset") and scope.is_builtin(name)


def changed_in_place(*code: ast.AST) -> list[str]:
    """Return the variables whose collections the code may mutate, once for each mutation."""
    targets = []
    for node in scopes.own_nodes(code):
        if isinstance(node, ast.Subscript) and not isinstance(node.ctx, ast.Load):
            targets.append(node.value)
        if isinstance(node, ast.Attribute) and node.attr in CHANGES:
            targets.append(node.value)
        if isinstance(node, ast.AugAssign):
            targets.append(node.target)
    return [name for name, _ in map(scopes.root_of, targets) if name]


def changed_by(*code: ast.AST) -> list[str]:
    """Return the variables that the code may assign or mutate."""
    yields = [YIELDED for node in scopes.own_nodes(code) if isinstance(node, ast.Yield | ast.YieldFrom)]
    return list(dict.fromkeys([*scopes.assigned(code), *changed_in_place(*code), *yields]))


def _only_grows(name: str, loop: ast.For, scope: scopes.Scope) -> bool:
    """Return whether the loop adds to this collection and never reads it."""
    additions = 0
    for node in scopes.own_nodes(loop.body):
        match node:
            case ast.AugAssign(ast.Name(target), ast.Add() | ast.BitOr()):
                additions += target == name
            case ast.Expr(ast.Call(ast.Attribute(ast.Name(target), "append" | "extend" | "add" | "update"))):
                additions += target == name
            case ast.Assign([ast.Name(target)], ast.BinOp(ast.Name(left), ast.Add() | ast.BitOr())):
                additions += 2 * (target == left == name)
    return additions == scopes.mentioned(loop).count(name) and name not in scope.captured
