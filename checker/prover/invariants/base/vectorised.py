"""Evaluates SMT terms with NumPy, in many sampled states and for many values of their variables at once.

The search tries thousands of guessed clauses on thousands of states, for which trusted/smt/evaluation.py is too slow.

The work is done on *valuation rows*, as in a database query: a row is one interpretation with a value for each
variable, and a term evaluates to an array with one value per row. To find all k and t with LOG(k, t),
`find_assignments` starts with one row per interpretation, and repeats each for every k, and then for every t. After
each variable it drops the rows that already fail a part of the test, so that their number stays small.

A process is its number, from 1, so the conversions RANK and PROCESS_OF do nothing.
"""

from collections.abc import Sequence
from typing import Any, NamedTuple

import numpy as np

from ...trusted.smt import terms as smt
from ...trusted.smt.evaluation import OPERATORS, Tables
from ...trusted.smt.terms import BOOL, INT, PROCESS, Symbol, Term

FUNCTIONS: dict[str, Any] = OPERATORS | {
    "max": np.maximum, "min": np.minimum, "not": np.logical_not, "ite": np.where,
    "and": lambda *parts: np.logical_and.reduce(parts), "or": lambda *parts: np.logical_or.reduce(parts),
}  # fmt: skip


HASH_MULTIPLIER = 0x5851F42D4C957F2D
MAX_EXACT = 2**53
"""Values are clipped to the integers that a float holds exactly."""
Column = Any
"""A NumPy array with one value for each row."""


class Assignments(NamedTuple):
    """Parallel arrays. Each row has the index of an interpretation and a value for each variable."""

    interpretation: Column
    variables: dict[Term, Column]

    def select(self, which: Any) -> Assignments:
        """Return the rows with these indexes, or those that a mask selects."""
        return Assignments(self.interpretation[which], {x: column[which] for x, column in self.variables.items()})


def _hash_rows(columns: Sequence[Column]) -> Column:
    """Combine the columns into one 64-bit hash per row. Rows with equal hashes are treated as equal."""
    hashes = np.zeros(len(columns[0]), np.int64)
    for column in columns:
        hashes = hashes * HASH_MULTIPLIER + column
    return hashes


class InterpretationBatch:
    """Finite interpretations with the same number of processes. Integer quantifiers range over `numbers`."""

    def __init__(self, processes: int, numbers: Sequence[int], tables: Sequence[Tables]) -> None:
        self.domains = {PROCESS: np.arange(1, processes + 1), INT: np.array(numbers), BOOL: np.array([False, True])}
        self.tables = tables  # for each interpretation and function, a dict from arguments to values
        self._indexes: dict[object, tuple[Column, Column]] = {}  # the cache of `_build_index`

    def find_assignments(
        self, bound: Sequence[Term], test: Term, assignments: Assignments | None = None
    ) -> Assignments:
        """Extend each of the `assignments`, or each interpretation, by all values of `bound` that satisfy `test`."""
        assignments = assignments or Assignments(np.arange(len(self.tables)), {})
        untested = list(smt.conjuncts(test))
        assignments = self._apply_tests(untested, assignments)
        for x in bound:
            count, domain = len(assignments.interpretation), self.domains[x.sort]
            assignments = assignments.select(np.repeat(np.arange(count), len(domain)))  # each row for every value of x
            assignments.variables[x] = np.tile(domain, count)
            assignments = self._apply_tests(untested, assignments)
            for part in untested:
                if part.op == "apply" and x in part.free:
                    assignments = self._apply_incomplete_test(part, assignments)
        assert not untested
        return assignments

    def _apply_tests(self, untested: list[Term], assignments: Assignments) -> Assignments:
        """Take out of `untested` each test whose variables all have values, and return the rows that pass these."""
        for test in [test for test in untested if test.free.keys() <= assignments.variables.keys()]:
            untested.remove(test)
            (passes,) = self.evaluate([test], assignments)
            assignments = assignments.select(passes)
        return assignments

    def _apply_incomplete_test(self, test: Term, assignments: Assignments) -> Assignments:
        """Use a test such as LOG(k, t) before t has a value: drop the rows whose LOG has nothing for k."""
        known = {i: arg for i, arg in enumerate(test.args) if arg.free.keys() <= assignments.variables.keys()}
        args = self.evaluate(list(known.values()), assignments)
        return assignments.select(self._look_up(test.data, assignments.interpretation, args, tuple(known)))

    def holds(self, formula: Term) -> bool:
        """Return whether a formula without free variables is true in every interpretation."""
        return not len(self.find_assignments((), smt.not_(formula)).interpretation)

    def evaluate(self, terms: Sequence[Term], assignments: Assignments) -> list[Column]:
        """Return an array for each term, with its value under each assignment.

        The only quantifier that it supports is `exists`, and not a maximum or a sum over a bound variable.
        """
        values = dict(assignments.variables)

        def visit(term: Term) -> Column:
            if term not in values:
                args = [visit(a) for a in term.args]
                if term.op == "const":
                    values[term] = np.full(len(assignments.interpretation), term.data)
                elif term.data in (smt.RANK, smt.PROCESS_OF):  # a number that is no process stands for process 1
                    values[term] = np.where(np.isin(args[0], self.domains[PROCESS]), args[0], 1)
                elif term is smt.PROCESS_COUNT:
                    values[term] = np.full(len(assignments.interpretation), len(self.domains[PROCESS]))
                elif term.op == "apply":
                    values[term] = self._look_up(term.data, assignments.interpretation, args)
                elif term.op == "exists":
                    values[term] = self._exists(term.data, assignments.interpretation, args)
                else:
                    values[term] = FUNCTIONS[term.op](*args)
            return values[term]

        return [visit(term) for term in terms]

    def _look_up(
        self, symbol: Symbol, interpretation: Column, args: list[Column], axes: tuple[int, ...] | None = None
    ) -> Column:
        """Look up a function's value in each row, by binary search on the hashes of the arguments.

        With `axes`, the `args` fill only those positions, and the result says whether a predicate is true for some
        choice of the other arguments.
        """
        if (symbol, axes) not in self._indexes:
            self._indexes[symbol, axes] = self._build_index(symbol, axes)
        keys, values = self._indexes[symbol, axes]
        queries = _hash_rows([interpretation, *args])
        # Leaving out the last key keeps each position within the table.
        at = np.searchsorted(keys[:-1], queries)
        if symbol.sort == PROCESS and args:  # a process that no table gives defaults to the first argument, its owner
            return np.where((keys[at] == queries) & (values[at] > 0), values[at], args[0])
        return np.where(keys[at] == queries, values[at], values.dtype.type(0))  # a missing value is 0 or False

    def _build_index(self, symbol: Symbol, axes: tuple[int, ...] | None) -> tuple[Column, Column]:
        """Return the sorted hashes of (interpretation, *arguments) where a function is nonzero, and the values."""
        rows = [(i, *at, x) for i, tables in enumerate(self.tables) for at, x in tables.get(symbol, {}).items() if x]
        zeros = (0,) * (len(symbol.takes) + 2)  # keeps the index from being empty
        table = np.array(rows or [zeros], float).clip(-MAX_EXACT, MAX_EXACT)
        interpretation, *arguments, values = table.astype(np.int64).T
        arguments = arguments if axes is None else [arguments[i] for i in axes]
        keys, first = np.unique(_hash_rows([interpretation, *arguments]), return_index=True)
        return keys, values[first].astype(bool if symbol.sort == BOOL else np.int64)

    def _exists(self, binder: smt.Binder, interpretation: Column, args: list[Column]) -> Column:
        """Evaluate an existential quantifier in each row, searching once for each distinct tuple of arguments."""
        _, first, inverse = np.unique(_hash_rows([interpretation, *args]), return_index=True, return_inverse=True)
        distinct = Assignments(interpretation, dict(zip(binder.params, args, strict=True))).select(first)
        # An extra variable carries each row's index through the search, to tell which rows have a witness.
        row = smt.fresh(INT)
        distinct.variables[row] = np.arange(len(first))
        has_witness = np.zeros(len(first), bool)
        has_witness[self.find_assignments(binder.bound, binder.body, distinct).variables[row]] = True
        return has_witness[inverse]
