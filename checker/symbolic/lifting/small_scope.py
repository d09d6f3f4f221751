"""Checks formulas for a few processes and small integers, by grounding them to propositional logic.

A result here proves nothing. But it comes quickly and with a counterexample, so it shows which conjuncts a proof needs.
"""

from __future__ import annotations

import re
from collections import defaultdict
from collections.abc import Iterable, Mapping, Sequence
from functools import lru_cache, reduce
from itertools import combinations, product
from typing import Any

import z3

from precede.proofs.answering import TimeIsUp, Undecided, has_model

from . import terms as t
from .arrays import Situations
from .evaluation import OPERATORS, Tables
from .terms import BOOL, INT, PROCESS, Symbol, Term

YES, NO = 1, -1
"""A literal is the number of a variable or a gate, negated by its sign. Number 1 is the constant true."""
Cases = dict[int, int]
"""The possible values of a term, each with the literal that is true when the term has that value."""
MOST_GATES = 400_000
CONFLICTS = 10_000
_opened = lru_cache(maxsize=4096)(t.opened)


class SmallScope:
    """An incremental SAT solver for one scope. The variables in `fixed` have these values; all others are free."""

    def __init__(self, processes: int, numbers: range, fixed: Mapping[Term, int], deadline: float | None) -> None:
        self.domains: dict[str, Sequence[int]] = {PROCESS: range(1, processes + 1), INT: numbers, BOOL: (False, True)}
        self.fixed, self.deadline = fixed, deadline
        self._reset()

    def _reset(self) -> None:
        self._solver = z3.SolverFor("QF_FD", ctx=z3.Context())
        self._solver.set(max_conflicts=CONFLICTS)
        self._parser = z3.ParserContext(self._solver.ctx)
        self._ranges: dict[Any, list[int]] = defaultdict(list)
        self._asserted: set[int] = set()
        self._lines, self._count = ["(define-fun g1 () Bool true)"], 1
        self._gates: dict[frozenset[int], int] = {}
        self._unknowns: dict[Any, Cases] = {}
        self._cells: dict[int, tuple[Symbol, tuple[int, ...], int]] = {}
        self._done: dict[Any, Cases] = {}
        self._switches: dict[Term, z3.BoolRef] = {}

    def begin(self) -> None:
        """Make the solver forget the formulas of earlier queries, which would slow it down."""
        if self._count > MOST_GATES // 2:
            self._reset()
        self._solver.reset()
        self._switches, self._asserted = {}, set()

    def conflict(self, formulas: Sequence[Term]) -> set[Term] | None:
        """Return an unsatisfiable subset of the formulas, or None if satisfiable. Raises Undecided and TimeoutError."""
        switches = {self._switch(formula).get_id(): formula for formula in formulas}
        names = {name for formula in formulas for name in (*formula.symbols, *formula.free)}
        ranges = sorted({one for name in names for one in self._ranges[name]} - self._asserted)
        self._asserted.update(ranges)
        self._lines += [f"(assert (and true {' '.join(f'r{one}' for one in ranges)}))"] * bool(ranges)
        self._solver.add(self._parser.from_string("\n".join(self._lines)))
        self._lines = []
        try:
            if has_model(self._solver, self.deadline, [self._switches[formula] for formula in formulas]):
                return None
        except TimeIsUp:
            raise TimeoutError from None
        return {switches[switch.get_id()] for switch in self._solver.unsat_core()}

    def example(self) -> Situations:
        """Return the interpretation that satisfies the formulas of the last query."""
        tables: Tables = defaultdict(dict)
        for number in map(int, re.findall(r"g(\d+) \(\) Bool\s+true", self._solver.model().sexpr())):
            if number in self._cells:
                symbol, at, value = self._cells[number]
                tables[symbol][at] = value
        return Situations(len(self.domains[PROCESS]), self.domains[INT], [tables])

    def _switch(self, formula: Term) -> z3.BoolRef:
        if formula not in self._switches:
            literal, switch = self._cases(formula, {}).get(True, NO), self._variable()
            self._lines.append(f"(assert (or {_text((-switch, literal))}))")
            self._switches[formula] = z3.Bool(f"g{switch}", self._solver.ctx)
        return self._switches[formula]

    def _variable(self) -> int:
        self._count += 1
        self._lines.append(f"(declare-const g{self._count} Bool)")
        return self._count

    def _all(self, literals: Iterable[int]) -> int:
        parts = set()
        for literal in literals:
            if literal == NO or -literal in parts:
                return NO
            parts.add(literal)
        if len(key := frozenset(parts - {YES})) < 2:
            return next(iter(key), YES)
        if key not in self._gates:
            if self._count > MOST_GATES:
                raise Undecided("the question is too large")
            self._count = self._gates[key] = self._count + 1
            self._lines.append(f"(define-fun g{self._count} () Bool (and {_text(key)}))")
        return self._gates[key]

    def _any(self, literals: Iterable[int]) -> int:
        return -self._all(-literal for literal in literals)

    def _unknown(self, name: Symbol | Term, at: tuple[int, ...]) -> Cases:
        if (name, at) not in self._unknowns:
            found = {x: self._variable() for x in ((True,) if name.sort == BOOL else self.domains[name.sort])}
            if isinstance(name, Symbol):
                self._cells |= {literal: (name, at, value) for value, literal in found.items()}
            if name.sort != BOOL:
                clauses = [tuple(found.values()), *((-a, -b) for a, b in combinations(found.values(), 2))]
                one_value = " ".join(f"(or {_text(clause)})" for clause in clauses)
                self._lines.append(f"(define-fun r{self._count} () Bool (and {one_value}))")
                self._ranges[name].append(self._count)
            self._unknowns[name, at] = _truth(found[True]) if name.sort == BOOL else found
        return self._unknowns[name, at]

    def _either(self, sort: str, options: Iterable[tuple[Iterable[int], Cases]]) -> Cases:
        """Return the cases of a term, from options that are mutually exclusive and exhaustive."""
        ways = defaultdict(list)
        for when, cases in options:
            for value, literal in cases.items():
                if value or sort != BOOL:
                    ways[value].append(self._all((*when, literal)))
        found = {value: literal for value, some in ways.items() if (literal := self._any(some)) != NO}
        return _truth(found.get(True, NO)) if sort == BOOL else found

    def _cases(self, term: Term, values: dict[Term, int]) -> Cases:
        key = term, *map(values.get, term.free)
        if key not in self._done:
            self._done[key] = self._computed(term, values)
        return self._done[key]

    def _computed(self, term: Term, values: dict[Term, int]) -> Cases:
        if term.sort == t.GROUP or (isinstance(term.data, t.Binder) and t.GROUP in (x.sort for x in term.data.bound)):
            raise Undecided("the question is about groups")
        if term.op in ("and", "or", "not"):
            parts = (self._cases(a, values).get(term.op != "not", NO) for a in term.args)
            return _truth(self._any(parts) if term.op == "or" else self._all(parts))
        if term.op == "const" or term is t.COUNT:
            return {len(self.domains[PROCESS]) if term is t.COUNT else term.data: YES}
        if term.op == "var":
            value = values.get(term, self.fixed.get(term))
            return self._unknown(term, ()) if value is None else {value: YES}
        if term.op == "ite":
            tests = self._cases(term.args[0], values).items()
            return self._either(term.sort, (((when,), self._cases(term.args[2 - x], values)) for x, when in tests))
        args = [self._cases(a, values) for a in term.args]
        if term.op == "exists" and any(len(a) > 1 for a in args):  # or else the body is built for each value of them
            bound, body = _opened(term)
            choices = (dict(zip(bound, x, strict=True)) for x in product(*(self.domains[x.sort] for x in bound)))
            return _truth(self._any(self._cases(body, values | choice).get(True, NO) for choice in choices))
        options = [([a[x] for a, x in zip(args, at, strict=True)], self._applied(term, at)) for at in product(*args)]
        return options[0][1] if len(options) == 1 else self._either(term.sort, options)

    def _applied(self, term: Term, at: tuple[int, ...]) -> Cases:
        if term.data == t.NUMBERED:
            ranks = {p: self._unknown(t.RANK, (p,)).get(at[0], NO) for p in self.domains[PROCESS]}
            return self._last(PROCESS, ranks)
        if term.op == "apply":
            return self._unknown(term.data, at)
        if term.data is None:
            function: Any = OPERATORS[term.op]
            return {function(*at): YES}
        if (key := (term.op, term.data, at)) not in self._done:
            params, bound, body = term.data
            choices = product(*(self.domains[x.sort] for x in bound))
            items = [self._cases(body, dict(zip(params + bound, at + x, strict=True))) for x in choices]
            hits = [item.get(True, NO) for item in items]
            if term.op == "exists":
                self._done[key] = _truth(self._any(hits))
            elif term.op == "sum":
                self._done[key] = reduce(self._plus, items)
            else:
                self._done[key] = self._last(INT, dict(zip(self.domains[INT], hits, strict=True)))
        return self._done[key]

    def _plus(self, a: Cases, b: Cases) -> Cases:
        return self._either(INT, (((a[x], b[y]), {x + y: YES}) for x, y in product(a, b)))

    def _last(self, sort: str, candidates: Cases) -> Cases:
        """Encode the last of the values whose literal is true, or else the first."""
        hits = list(candidates.values())
        tops = ([hits[i] if i else YES, *(-hit for hit in hits[i + 1 :])] for i in range(len(hits)))
        return self._either(sort, zip(tops, ({x: YES} for x in candidates), strict=True))


def _truth(literal: int) -> Cases:
    return {literal == YES: YES} if abs(literal) == 1 else {True: literal, False: -literal}


def _text(literals: Iterable[int]) -> str:
    return " ".join(f"g{x}" if x > 0 else f"(not g{-x})" for x in literals)
