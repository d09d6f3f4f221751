"""Derives the effect of a whole loop from that of one iteration. Z3 confirms that their order is irrelevant.

These kinds of loops are supported:
- Each iteration has its own indexes, as in `V[k] = max(V[k], T[k])`: no other iteration reads or writes them.
- Iterations share indexes, and the one with the greatest number wins: `top[k] = max(top.get(k, 0), t)`.
- Iterations only switch a Boolean in one direction, as in `if late: ready = False`.
- Iterations add to a number, as in `if late: count += 1`.
- Iterations add items to the sets in a dict, as in `by_sender.setdefault(k, set()).add(t)`.
"""

from __future__ import annotations

from ..smt import terms as t
from ..smt.solver import is_valid
from ..smt.terms import Symbol, Term
from .shapes import Cell
from .values import Branch, Unsupported

ORDER_ADVICE = "let each turn read and change only its own items, or use a comprehension with max, any or all"


class LoopSummary:
    """A loop's effect. `first` has the cells before the loop, and `last` each variable's cells after one iteration.

    `stops` is the condition of `break`. `summarised` names the variables whose final values could be derived.
    """

    def __init__(self, iteration: Branch, first: list[Cell], last: dict[str, list[Cell]], stops: Term) -> None:
        self.iteration, self.stops = iteration, stops
        self.first = {cell.symbol: cell.value for cell in first}
        cells = [cell for own in last.values() for cell in own]
        self.changing = {cell.symbol: cell for cell in cells if not self._is_unchanged(cell, t.TRUE)}
        self.keys = {symbol: self._find_write_key(cell) for symbol, cell in self.changing.items()}
        self.final = dict(self.first)
        self.summarised = set()
        for name, own in last.items():
            moving = [cell for cell in own if cell.symbol in self.changing]
            results = {
                cell.symbol: self._summarise_keyed_write(cell, moving)
                or self._summarise_flag(cell)
                or self._summarise_sum(cell)
                or self._summarise_grouping(cell, own)
                for cell in moving
            }
            if all(results.values()):
                self.summarised.add(name)
                self.final |= {symbol: t.expand(term, self.first) for symbol, term in results.items() if term}

    def at_end(self, term: Term) -> Term:
        """Return the value of a term over the cells after the loop."""
        return t.expand(term, self.final)

    def in_iteration(self, term: Term) -> Term:
        """Return a term's value at the start of any iteration. Raises Unsupported if earlier ones may affect it."""
        if not self._reads_own(term, self.iteration.bound):
            raise Unsupported("a turn of this loop reads what another turn changes", ORDER_ADVICE)
        return t.expand(term, self.first)

    def _is_unchanged(self, cell: Cell, case: Term) -> bool:
        same = t.eq(cell.value, cell.symbol(*cell.symbol.axes))
        return is_valid(t.implies(t.and_(self.iteration.test, cell.present, case), same))

    def _find_write_key(self, cell: Cell) -> dict[Term, int]:
        """Return the loop variables that determine where an iteration writes, each with its axis."""
        key: dict[Term, int] = {}
        for x in self.iteration.bound:
            for i, axis in enumerate(cell.symbol.axes):
                free = x not in key and i not in key.values() and axis.sort == x.sort
                if free and self._is_unchanged(cell, t.not_(t.eq(axis, x))):
                    key[x] = i
        return key

    def _reads_own(self, term: Term, key: tuple[Term, ...]) -> bool:
        """Return whether the term reads only indexes that no iteration with another key writes."""
        return all(
            x in self.keys[read.data] and read.args[self.keys[read.data][x]] is x
            for read in t.find_applications(term, self.changing)
            for x in key
        )

    def _summarise_keyed_write(self, cell: Cell, group: list[Cell]) -> Term | None:
        axes, key, test = cell.symbol.axes, self.keys[cell.symbol], self.iteration.test
        value = t.substitute(cell.value, {axes[i]: x for x, i in key.items()})
        if self.stops is not t.FALSE or not self._reads_own(value, tuple(key)):
            return None
        if rest := [x for x in self.iteration.bound if x not in key]:
            if len(rest) > 1 or rest[0].sort != t.INT or not self._greatest_wins(rest[0], cell.symbol, group):
                return None
            value, test = t.substitute(value, {rest[0]: t.greatest(rest[0], test)}), t.exists(rest, test)
        return t.substitute(t.ite(test, value, cell.symbol(*axes)), {x: axes[i] for x, i in key.items()})

    def _greatest_wins(self, number: Term, symbol: Symbol, group: list[Cell]) -> bool:
        """Return whether two iterations with one key, in either order, equal the one with the greater number alone."""
        smaller = {number: t.fresh(t.INT)}
        high = {cell.symbol: cell.value for cell in group}
        low = {s: t.substitute(value, smaller) for s, value in high.items()}
        others = self.changing.keys() - high.keys()
        if any(self.keys[s].keys() != self.keys[symbol].keys() or high[s].symbols & others for s in high):
            return False
        both = t.and_(self.iteration.test, t.substitute(self.iteration.test, smaller), t.lt(smaller[number], number))
        same = (
            t.implies(cell.present, t.eq(t.expand(second[cell.symbol], earlier), cell.value))
            for cell in group
            for earlier, second in ((low, high), (high, low))
        )
        return is_valid(t.implies(both, t.and_(*same)))

    def _summarise_flag(self, cell: Cell) -> Term | None:
        symbol, (bound, test, *_) = cell.symbol, self.iteration
        old = symbol(*symbol.axes)
        if (
            symbol.sort != t.BOOL
            or cell.present is not t.TRUE
            or set(t.find_applications(cell.value, self.changing)) - {old}
        ):
            return None
        for target in (t.TRUE, t.FALSE):
            value = t.expand(cell.value, {symbol: t.not_(target)})
            switches = value if target is t.TRUE else t.not_(value)
            exact = t.and_(t.eq(cell.value, t.ite(switches, target, old)), t.implies(self.stops, switches))
            if is_valid(t.implies(test, exact)):
                return t.ite(t.exists(bound, t.and_(test, switches)), target, old)
        return None

    def _summarise_sum(self, cell: Cell) -> Term | None:
        symbol, (bound, test, *_) = cell.symbol, self.iteration
        if symbol.sort != t.INT or cell.present is not t.TRUE or self.stops is not t.FALSE:
            return None
        old, more = symbol(*symbol.axes), t.expand(cell.value, {symbol: t.ZERO})
        adds = t.implies(test, t.eq(cell.value, t.arithmetic("+", old, more)))
        if not more.symbols.isdisjoint(self.changing) or not is_valid(adds):
            return None
        return t.arithmetic("+", old, t.sum_(bound, t.ite(test, more, t.ZERO)))

    def _summarise_grouping(self, cell: Cell, own: list[Cell]) -> Term | None:
        symbol, (bound, test, *_) = cell.symbol, self.iteration
        if symbol.sort != t.BOOL or self.stops is not t.FALSE:
            return None
        levels = [c.symbol for c in own if c is cell or symbol.name.startswith(f"{c.symbol.name}.entry")]
        old, new = t.and_(*(level(*level.axes) for level in levels)), t.and_(cell.present, cell.value)
        adds = t.expand(new, dict.fromkeys(levels, t.FALSE))
        if not adds.symbols.isdisjoint(self.changing) or not is_valid(t.implies(test, t.eq(new, t.or_(old, adds)))):
            return None
        return t.or_(old, t.exists(bound, t.and_(test, adds)))
