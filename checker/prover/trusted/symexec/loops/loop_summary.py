"""Derives the effect of a whole `for` loop from one iteration for an arbitrary item, if their order is irrelevant.

The prover has executed the body symbolically, from unknown values of the variables that it changes. Z3 (`is_valid`)
must confirm that a variable follows one of these patterns; reading any other one after the loop is refused.

- Each iteration has its own indexes, as in `V[k] = max(V[k], T[k])`: no other iteration reads or writes them.
- Iterations share indexes, and the one with the greatest number wins: `top[k] = max(top.get(k, 0), t)`.
- Iterations only switch a Boolean in one direction, as in `if late: ready = False`.
- Iterations add to a number, as in `if late: count += 1`.
- Iterations add items to the sets in a dict, as in `by_sender.setdefault(k, set()).add(t)`.

After one iteration of the first example, the symbol cell of V(i) is "max(V(k), T(k)) if i == k, else V(i)". Z3 shows
that it changes only at i == k, so k is the *write key*, and putting i for k gives the value after the loop:
max(V(i), T(i)).
"""

from ...smt import terms as smt
from ...smt.solver import is_valid
from ...smt.terms import Symbol, Term
from ..encoding.cells import Cell, definitions_of
from ..encoding.shapes import ENTRY
from ..errors import READS_CHANGES, Unsupported
from ..values import Branch


class LoopSummary:
    """Derives the effect of all iterations from one. The `_summarise_*` methods try the patterns of the module.

    `before_loop` has the symbol cells of the initial values. `after_one` has, by variable, the cells after one
    iteration, in terms of the functions at its start. `stops` is the condition under which the iteration executes
    `break`.
    """

    def __init__(
        self, iteration: Branch, before_loop: list[Cell], after_one: dict[str, list[Cell]], stops: Term
    ) -> None:
        self.iteration, self.stops = iteration, stops
        self.initial = definitions_of(before_loop)
        """The definition of each function before the loop."""
        cells = [cell for variable_cells in after_one.values() for cell in variable_cells]
        self.changing = {cell.symbol: cell for cell in cells if not self._is_unchanged(cell, smt.TRUE)}
        """The functions that an iteration may change, with their symbol cells."""
        self.keys = {symbol: self._find_write_key(cell) for symbol, cell in self.changing.items()}
        """For each of them, the key of its writes: the position of the axis for each loop variable."""
        self.final = dict(self.initial)
        """The definition of each function after the loop. It is meaningful only for the variables in `summarised`."""
        self.summarised = set()
        """The variables for all of whose functions a pattern fits."""
        for name, variable_cells in after_one.items():
            results = self._summarise_variable(variable_cells)
            if all(results.values()):
                self.summarised.add(name)
                self.final |= {symbol: smt.expand(term, self.initial) for symbol, term in results.items() if term}

    def _summarise_variable(self, variable_cells: list[Cell]) -> dict[Symbol, Term | None]:
        """Return the final value of each changing function of a variable, by the first pattern that fits; else None."""
        written = [cell for cell in variable_cells if cell.symbol in self.changing]
        return {
            cell.symbol: self._summarise_keyed_write(cell, written)
            or self._summarise_flag(cell)
            or self._summarise_sum(cell)
            or self._summarise_grouping(cell, variable_cells)
            for cell in written
        }

    def at_end(self, term: Term) -> Term:
        """Return the value after the loop of a term over the functions."""
        return smt.expand(term, self.final)

    def in_iteration(self, term: Term) -> Term:
        """Return a term's value at the start of any iteration. Raises Unsupported if earlier ones may affect it."""
        if not self._reads_own_indexes(term, self.iteration.bound):
            raise Unsupported(READS_CHANGES)
        return smt.expand(term, self.initial)

    def _is_unchanged(self, cell: Cell, case: Term) -> bool:
        """Return whether an iteration provably leaves the function as it is, wherever `case` holds."""
        same = smt.eq(cell.value, cell.symbol.at_axes())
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
        """Return whether the term reads only indexes that no iteration with another key writes.

        If the iteration for k writes V(k), it may read V(k), but not V(j) or V(k + 1). So each application of a
        changing function (`read.data`) must have each variable of `key` on the axis on which the writes have it.
        """
        for read in smt.find_applications(term, self.changing):
            axis_of = self.keys[read.data]
            if not all(x in axis_of and read.args[axis_of[x]] is x for x in key):
                return False
        return True

    def _summarise_keyed_write(self, cell: Cell, written: list[Cell]) -> Term | None:
        """Return the symbol cell's final value if iterations write their own indexes, or the greatest wins; else None.

        `written` has all changing cells of the same variable. For `for k, t in pairs: top[k] = max(top[k], t)`, the key
        is k and the one `extra` variable is t. With T(i) for the greatest t in a pair (i, t), the result is
        "max(top(i), T(i)) if some pair begins with i, else top(i)".
        """
        axes = cell.symbol.axes
        key = self.keys[cell.symbol]
        test = self.iteration.test
        # What an iteration stores at its own key.
        value = smt.substitute(cell.value, {axes[i]: x for x, i in key.items()})
        if self.stops is not smt.FALSE or not self._reads_own_indexes(value, tuple(key)):
            return None
        # Iterations that differ only in these variables write the same index. Only the greatest one may count.
        extra = [x for x in self.iteration.bound if x not in key]
        if extra:
            if len(extra) > 1 or extra[0].sort != smt.INT or not self._greatest_wins(extra[0], cell.symbol, written):
                return None
            value = smt.substitute(value, {extra[0]: smt.greatest(extra[0], test)})
            test = smt.exists(extra, test)
        # Each index gets the value from the iteration with that key, or keeps its old one if there is none.
        return smt.substitute(smt.ite(test, value, cell.symbol(*axes)), {x: axes[i] for x, i in key.items()})

    def _greatest_wins(self, number: Term, symbol: Symbol, written: list[Cell]) -> bool:
        """Return whether two iterations with one key, in either order, equal the one with the greater number alone.

        That holds for `top[k] = max(top[k], t)` with `number` t, but not for `top[k] = t`, where the last one wins.
        """
        # `by_greater` and `by_smaller` define the functions after an iteration with `number`, and with a smaller one.
        smaller = {number: smt.fresh(smt.INT)}
        by_greater = definitions_of(written)
        by_smaller = {s: smt.substitute(value, smaller) for s, value in by_greater.items()}
        others = self.changing.keys() - by_greater.keys()
        # All functions of the variable must have this key, and may read no other variable that changes.
        if any(self.keys[s].keys() != self.keys[symbol].keys() or by_greater[s].symbols & others for s in by_greater):
            return False
        test = self.iteration.test
        both = smt.and_(test, smt.substitute(test, smaller), smt.lt(smaller[number], number))
        # Putting the definitions of one iteration into those of another gives the effect of both in a row.
        same = (
            smt.implies(cell.present, smt.eq(smt.expand(second[cell.symbol], earlier), cell.value))
            for cell in written
            for earlier, second in ((by_smaller, by_greater), (by_greater, by_smaller))
        )
        return is_valid(smt.implies(both, smt.and_(*same)))

    def _summarise_flag(self, cell: Cell) -> Term | None:
        """Return the final value of a Boolean that iterations switch in one direction only; else None.

        `if late(k): ready = False` gives `ite(exists k. late(k), False, ready)`, where k ranges over the items.
        """
        symbol, bound, test = cell.symbol, self.iteration.bound, self.iteration.test
        old = symbol.at_axes()
        reads_others = set(smt.find_applications(cell.value, self.changing)) - {old}
        if symbol.sort != smt.BOOL or cell.present is not smt.TRUE or reads_others:
            return None
        for target in (smt.TRUE, smt.FALSE):
            # Suppose that the flag is not yet `target`; an iteration switches it if it is `target` afterwards. A
            # `break` is harmless only in an iteration that switches it, since the later ones then change nothing.
            value = smt.expand(cell.value, {symbol: smt.not_(target)})
            switches = value if target is smt.TRUE else smt.not_(value)
            exact = smt.and_(smt.eq(cell.value, smt.ite(switches, target, old)), smt.implies(self.stops, switches))
            if is_valid(smt.implies(test, exact)):
                return smt.ite(smt.exists(bound, smt.and_(test, switches)), target, old)
        return None

    def _summarise_sum(self, cell: Cell) -> Term | None:
        """Return the final value of a number to which each iteration adds an independent amount; else None.

        `if late(k): count += 1` gives `count + sum(ite(late(k), 1, 0))` over the items k. The amount is the result of
        an iteration that starts from 0; Z3 confirms that it adds the same to any other number.
        """
        symbol, bound, test = cell.symbol, self.iteration.bound, self.iteration.test
        if symbol.sort != smt.INT or cell.present is not smt.TRUE or self.stops is not smt.FALSE:
            return None
        old, increment = symbol.at_axes(), smt.expand(cell.value, {symbol: smt.ZERO})
        adds = smt.implies(test, smt.eq(cell.value, smt.arithmetic("+", old, increment)))
        if not increment.symbols.isdisjoint(self.changing) or not is_valid(adds):
            return None
        return smt.arithmetic("+", old, smt.sum_(bound, smt.ite(test, increment, smt.ZERO)))

    def _summarise_grouping(self, cell: Cell, variable_cells: list[Cell]) -> Term | None:
        """Return the final membership predicate of a set or dict that iterations only add to; else None.

        After `for k, t in items: groups.setdefault(k, set()).add(t)`, the set of k has t if it had t before, or if some
        iteration adds it.
        """
        symbol, bound, test = cell.symbol, self.iteration.bound, self.iteration.test
        if symbol.sort != smt.BOOL or self.stops is not smt.FALSE:
            return None
        # In a dict of sets, an item is present if the dict has the key and the set has the item. Each of these levels
        # is a predicate, and the name of the inner one extends that of the outer one by ".entry".
        levels = [c.symbol for c in variable_cells if c is cell or symbol.name.startswith(c.symbol.name + ENTRY)]
        old, new = smt.and_(*(level.at_axes() for level in levels)), smt.and_(cell.present, cell.value)
        # What an iteration adds is what it leaves in a collection that was empty.
        adds = smt.expand(new, dict.fromkeys(levels, smt.FALSE))
        only_adds = smt.implies(test, smt.eq(new, smt.or_(old, adds)))
        if not adds.symbols.isdisjoint(self.changing) or not is_valid(only_adds):
            return None
        return smt.or_(old, smt.exists(bound, smt.and_(test, adds)))
