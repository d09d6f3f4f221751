"""Symbolic execution of a `for` loop that scans a queue once, where an iteration depends on the earlier entries.

An iteration may append to a list, remove entries from another, set a flag, add to a set, and `break`. The value of a
flag or a set at the start of an iteration is then a formula about the entries ahead of the current one.
"""

from __future__ import annotations

import ast
from contextlib import suppress
from dataclasses import replace
from functools import partial, reduce
from itertools import count

from . import scopes, shapes, variables
from . import terms as t
from . import values as v
from .loops import changed_by, changed_in_place
from .protocol import MethodRun
from .solver import valid
from .statements import GOES_ON, Flow
from .summaries import ORDER_MATTERS
from .terms import Symbol, Term
from .values import Branch, Many, Outside, Value
from .variables import Place, parts, symbols_in

_serial = count()


class Passes(MethodRun):
    """The interpreter that supports scans of a queue."""

    def carried(self, node: ast.stmt) -> dict[Place, Value]:
        """Return the parts of the variables that have a value and that the loop may change."""
        known = self.scope.variables
        return {at: x for name in changed_by(node) if name in known for at, x in parts(known[name], (name,))}

    def put(self, new: dict[Place, Value]) -> None:
        """Replace parts of variables."""
        for name in dict.fromkeys(str(at[0]) for at in new):
            self.bind(name, variables.with_parts(self.scope.variables.get(name), new, (name,)))

    def statement(self, node: ast.stmt) -> Flow:
        """Execute one statement."""
        if isinstance(node, ast.For) and not node.orelse and isinstance(node.iter, ast.Name | ast.Attribute):
            scope, queue, noted = self.scope, self.value(node.iter), len(self.obligations)
            is_fixed = v.is_a(queue, tuple) or set(scopes.mentioned(node.iter)).isdisjoint(changed_in_place(node))
            if isinstance(queue, Many) and queue.ordered and is_fixed and scopes.mutable_depth(queue) < 2:
                before, goes_on = (dict(scope.variables), dict(scope.owned)), t.TRUE
                with suppress(Outside):
                    for entry in v.branches(queue):
                        stops = _Pass(self, node, entry._replace(test=t.and_(entry.test, goes_on))).run()
                        goes_on = t.and_(goes_on, t.not_(stops))
                    return GOES_ON
                (scope.variables, scope.owned), self.obligations[noted:] = before, []
        return super().statement(node)

    def one_turn(self, node: ast.For, entry: Branch, start: dict[Place, Value]) -> tuple[dict[Place, Value], Term]:
        """Return the parts in `start` after one iteration, and its `break` condition. The variables are restored."""
        scope, found = self.scope, dict[Place, Value]()
        before, owned = dict(scope.variables), dict(scope.owned)
        self.put(start)
        with self.assuming(entry.test, loops=1):
            flow = self._turn(node, entry.item)
            _require(not self._resumed(flow, ast.Break)[1])
        for name in dict.fromkeys(str(at[0]) for at in start):
            found |= variables.parts_like(self.variable(name), before[name], (name,))
        for name in (name for name in owned if not isinstance(before.get(name), Outside)):
            depth = scopes.mutable_depth(scope.variables.get(name))
            _require(scope.owned.get(name, 0) >= min(owned[name], depth))
        scope.variables, scope.owned = before, {n: min(depth, scope.owned.get(n, 0)) for n, depth in owned.items()}
        return found, t.or_(*(one.test for one in flow[1]))


def _require(holds: bool) -> None:
    if not holds:
        raise Outside("a turn of this loop reads what another turn changes", ORDER_MATTERS)


class _Pass:
    """The iterations over the entries of one branch of a queue."""

    def __init__(self, run: Passes, node: ast.For, entry: Branch) -> None:
        self.interpreter, self.node, self.entry, self.prefix = run, node, entry, f"loop pass {next(_serial)} "
        self.found: dict[Symbol, Term] = {}
        """The value of each flag and set at the start of an iteration."""

    def run(self) -> Term:
        """Give the variables their values after the loop; return the formula "some iteration ends with `break`"."""
        run, node, targets = self.interpreter, self.node, scopes.assigned([self.node.target])
        for name in changed_by(node):
            if name in targets or name not in run.scope.variables:
                run.bind(name, Outside(f"{name} depends on the order of this loop", ORDER_MATTERS).at(run.place))
        first, noted = (
            {at: x for at, x in run.carried(node).items() if not isinstance(x, Outside)},
            len(run.obligations),
        )
        tried, _ = run.one_turn(node, self.entry, first)
        del run.obligations[noted:]
        start = {at: self._unknown(f"{self.prefix}{at}", x, tried[at]) for at, x in first.items()}
        after, stops = run.one_turn(node, self.entry, start)
        _require(all(after[at] == x for at, x in first.items() if start[at] is x))
        moving = [at for at, x in first.items() if start[at] is not x]
        switches = {at: self._switch(first[at], start[at], after[at]) for at in moving if not v.is_ordered(start[at])}
        stops = self._in_turn(stops)
        self.entry = entry = self.entry._replace(test=t.and_(self.entry.test, t.not_(self._earlier(stops))))
        run.obligations[noted:] = [
            one._replace(formula=t.implies(entry.test, self._in_turn(one.formula))) for one in run.obligations[noted:]
        ]
        for at in moving:
            if at in switches:
                symbol, when, target, old = switches[at]
                final = {symbol: t.ite(t.exists(entry.bound, t.and_(entry.test, when)), target, old)}
                run.put({at: v.mapped(start[at], partial(t.expand, definitions=final))})
            else:
                run.put({at: self._sequence(first[at], start[at], after[at], f"{self.prefix}{at}")})
        return t.exists(entry.bound, t.and_(entry.test, stops))

    def _unknown(self, name: str, first: Value, tried: Value) -> Value:
        """Return an arbitrary value of a part at the start of an iteration; `tried` is its value after the first."""
        if isinstance(first, Term) and first.sort == t.BOOL:
            return variables.arbitrary(first, name)
        if v.is_a(first, *v.SETS) and tried != first:
            return shapes.generic(shapes.join(shapes.shape_of(first), shapes.shape_of(tried)), name)
        if not v.is_a(first, tuple, list) or v.is_vector(first) or (isinstance(first, Many) and tried == first):
            return first
        found = variables.unknown_items(first.kind, name)
        with suppress(Outside):
            if kinds := [shapes.shape_of(b.item) for x in (first, tried) for b in v.branches(x)]:
                item = shapes.generic(reduce(shapes.join, kinds), f"{name}.item", found.branches[0].bound)
                return replace(found, branches=(found.branches[0]._replace(item=item),))
        return found

    def _earlier(self, test: Term) -> Term:
        """Return the formula "the test holds for some entry ahead of this one"."""
        bound, _, _, ahead = self.entry
        other = self.entry._replace(item=test).opened()
        _require(bool(ahead) or not bound)
        return t.exists(other.bound, t.and_(other.test, ahead(*other.bound, *bound), other.item)) if ahead else t.FALSE

    def _switch(self, first: Value, start: Value, after: Value) -> tuple[Symbol, Term, Term, Term]:
        """Return a flag's or set's symbol, when an iteration switches it, to which value, and its initial value."""
        shape, symbols = shapes.shape_of(start), sorted(symbols_in(start) - {t.RANK})
        _require(len(symbols) == 1 and shapes.join(shape, shapes.shape_of(after)) == shape)
        (symbol,) = symbols
        old, new = (next(shapes.cells(shape, x, symbol.name, self.interpreter.need)).value for x in (first, after))
        for target in (t.TRUE, t.FALSE):
            value = t.expand(new, {symbol: t.not_(target)})
            when = value if target is t.TRUE else t.not_(value)
            if self._is_known(when) and valid(t.eq(new, t.ite(when, target, symbol(*symbol.axes)))):
                self.found[symbol] = t.ite(self._earlier(when), target, old)
                return symbol, when, target, old
        raise Outside("the loop switches a flag on and off", ORDER_MATTERS)

    def _is_known(self, term: Term) -> bool:
        return not any(symbol.name.startswith(self.prefix) for symbol in term.symbols)

    def _in_turn(self, term: Term) -> Term:
        _require(self._is_known(term := t.expand(term, self.found)))
        return term

    def _sequence(self, first: Value, start: Many, after: Value, name: str) -> Value:
        """Return the value of a list after all iterations."""
        (own,), entry, (kept, added) = start.branches, self.entry, variables.kept_and_added(start, after)
        if not added and not any(v.branches(first)):
            return first
        if not valid(t.eq(kept, own.test)):
            _require(
                not added
                and own.item is not variables.UNKNOWN
                and set(t.applications(kept, own.test.symbols)) == {own.test}
            )
            left = tuple(self._filtered(b, kept, own, name) for b in v.branches(first))
            return Many(first.kind, left, ordered=v.is_ordered(first))
        if not added:
            return first
        if own.item is not variables.UNKNOWN:  # later iterations have read the new items as they read the old ones
            shape = shapes.shape_of(own.item)
            _require(all(shapes.join(shape, shapes.shape_of(b.item)) == shape for b in added))
        alike = len({shapes.shape_of(b.item) for b in added}) == 1
        in_order = alike and not any(b.bound for b in added) and valid(t.not_(v.several(added)))
        if in_order:
            test = t.or_(*(b.test for b in added))
            added = [Branch((), t.TRUE if valid(test) else test, v.first_of([b[1:3] for b in added]), entry.ahead)]
        more = (
            Branch(entry.bound + b.bound, t.and_(entry.test, self._in_turn(b.test)), v.mapped(b.item, self._in_turn),
                   b.ahead if in_order else None)
            for b in added
        )  # fmt: skip
        return Many(first.kind, (*v.branches(first), *more), ordered=in_order and v.is_ordered(first))

    def _filtered(self, branch: Branch, kept: Term, own: Branch, name: str) -> Branch:
        """Return the items of a branch that no iteration removes. `kept` says that one iteration keeps `own`'s item."""
        entry = self.entry
        with self.interpreter.assuming(branch.test):
            shape, position = shapes.shape_of(own.item), own.test.data.axes
            item = list(shapes.cells(shape, branch.item, f"{name}.item", self.interpreter.need, position))
        kept = self._in_turn(t.expand(kept, {own.test.data: t.TRUE} | {cell.symbol: cell.value for cell in item}))
        stays = t.forall(entry.bound, t.implies(entry.test, kept))
        if branch.ahead and branch.ahead == entry.ahead:  # usually only the current entry is removed
            short = t.substitute(t.implies(entry.test, kept), dict(zip(entry.bound, branch.bound, strict=True)))
            short = t.expand(short, {symbol: symbol(*symbol.axes) for symbol in short.symbols})  # simplifies it
            stays = short if valid(t.implies(branch.test, t.eq(stays, short))) else stays
        return branch._replace(test=t.and_(branch.test, stays))
