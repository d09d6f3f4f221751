"""Evaluates terms with NumPy, in many finite interpretations and for many variable assignments at once."""

from __future__ import annotations

from collections.abc import Sequence
from typing import Any, NamedTuple

import numpy as np

from . import terms as t
from .evaluation import OPERATORS, Tables
from .terms import BOOL, INT, PROCESS, Symbol, Term

FUNCTIONS: dict[str, Any] = OPERATORS | {
    "max": np.maximum, "min": np.minimum, "not": np.logical_not, "ite": np.where,
    "and": lambda *parts: np.logical_and.reduce(parts), "or": lambda *parts: np.logical_or.reduce(parts),
}  # fmt: skip


class Places(NamedTuple):
    """Parallel arrays. Each row has the index of an interpretation and a value for each variable."""

    situation: Any
    variables: dict[Term, Any]

    def taken(self, which: Any) -> Places:
        """Return the rows with these indexes, or those that a mask selects."""
        return Places(self.situation[which], {x: column[which] for x, column in self.variables.items()})


def _fingerprints(columns: Sequence[Any]) -> Any:
    found = np.zeros(len(columns[0]), np.int64)
    for column in columns:
        found = found * 0x5851F42D4C957F2D + column
    return found


class Situations:
    """Finite interpretations with the same number of processes. Integer quantifiers range over `numbers`."""

    def __init__(self, processes: int, numbers: Sequence[int], tables: Sequence[Tables]) -> None:
        self.domains = {PROCESS: np.arange(1, processes + 1), INT: np.array(numbers), BOOL: np.array([False, True])}
        self.tables, self._sorted = tables, dict[Any, tuple[Any, Any]]()

    def where(self, bound: Sequence[Term], test: Term, places: Places | None = None) -> Places:
        """Extend each of the `assignments`, or each interpretation, by all values of `bound` that satisfy `test`."""
        places, parts = places or Places(np.arange(len(self.tables)), {}), list(t.conjuncts(test))
        for x in (None, *bound):
            if x is not None:
                count, domain = len(places.situation), self.domains[x.sort]
                places = places.taken(np.repeat(np.arange(count), len(domain)))
                places.variables[x] = np.tile(domain, count)
            for part in [part for part in parts if part.free.keys() <= places.variables.keys()]:
                parts.remove(part)
                places = places.taken(self.values([part], places)[0])
            for part in (part for part in parts if part.op == "apply" and x in part.free):  # an early, partial test
                known = {i: a for i, a in enumerate(part.args) if a.free.keys() <= places.variables.keys()}
                args = self.values(list(known.values()), places)
                places = places.taken(self._read(part.data, places.situation, args, tuple(known)))
        assert not parts
        return places

    def holds(self, formula: Term) -> bool:
        """Return whether a formula without free variables is true in every interpretation."""
        return not len(self.where((), t.not_(formula)).situation)

    def values(self, terms: Sequence[Term], places: Places) -> list[Any]:
        """Return an array for each term, with its value under each assignment. Maxima and sums are not supported."""
        done = dict(places.variables)

        def visit(term: Term) -> Any:
            if term not in done:
                args = [visit(a) for a in term.args]
                if term.op == "const":
                    done[term] = np.full(len(places.situation), term.data)
                elif term.data in (t.RANK, t.NUMBERED):
                    done[term] = np.where(np.isin(args[0], self.domains[PROCESS]), args[0], 1)
                elif term is t.COUNT:
                    done[term] = np.full(len(places.situation), len(self.domains[PROCESS]))
                elif term.op in ("apply", "exists"):
                    done[term] = (self._read if term.op == "apply" else self._exists)(term.data, places.situation, args)
                else:
                    done[term] = FUNCTIONS[term.op](*args)
            return done[term]

        return [visit(term) for term in terms]

    def _read(self, symbol: Symbol, situation: Any, args: list[Any], axes: tuple[int, ...] | None = None) -> Any:
        """Look up a function's values; with `axes`, whether a set has an entry with these values on those axes."""
        if (symbol, axes) not in self._sorted:
            rows = [(i, *at, x) for i, one in enumerate(self.tables) for at, x in one.get(symbol, {}).items() if x]
            table = np.array(rows or [(0,) * (len(symbol.takes) + 2)], float).clip(-(2**53), 2**53)
            index, *columns, values = table.astype(np.int64).T
            columns = columns if axes is None else [columns[i] for i in axes]
            keys, first = np.unique(_fingerprints([index, *columns]), return_index=True)
            self._sorted[symbol, axes] = keys, values[first].astype(bool if symbol.sort == BOOL else np.int64)
        (keys, values), wanted = self._sorted[symbol, axes], _fingerprints([situation, *args])
        at = np.searchsorted(keys[:-1], wanted)
        if symbol.sort == PROCESS and args:  # in the place of None, `shapes.cells` stores the process itself
            return np.where((keys[at] == wanted) & (values[at] > 0), values[at], args[0])
        return values[at] * (keys[at] == wanted)

    def _exists(self, binder: t.Binder, situation: Any, args: list[Any]) -> Any:
        _, first, back = np.unique(_fingerprints([situation, *args]), return_index=True, return_inverse=True)
        distinct, row = Places(situation, dict(zip(binder.params, args, strict=True))).taken(first), t.fresh(INT)
        distinct.variables[row], found = np.arange(len(first)), np.zeros(len(first), bool)
        found[self.where(binder.bound, binder.body, distinct).variables[row]] = True
        return found[back]
