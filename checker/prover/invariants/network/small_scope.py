"""Checks formulas for a few processes and small integers (a *scope*), by grounding them to propositional logic.

A result here proves nothing. But it comes quickly and with a counterexample, so it shows houdini.py which conjuncts a
proof needs.

A quantifier becomes a conjunction or disjunction over the scope. Each term becomes a circuit with one literal per
possible value (`Cases`): for the integers 0 and 1, `x + 1` is {1: "x is 0", 2: "x is 1"}. The circuit goes to Z3 as
SMT-LIB text, in which g7 is variable or gate number 7, and r7 is the constraint that a free variable or a table entry
has exactly one value.

A `Term` has an operator `op`, `args`, its `free` variables, and `data`: the value of a constant, the `Symbol` of an
applied function, or a `Binder`. A binder is the scope of `exists`, `sum` or `greatest` (the largest number that passes
a test). Its `body` mentions its `bound` variables, and `params` that stand for the term's arguments. RANK(p) is the
number of a process, and PROCESS_OF its inverse. Terms about *groups*, which are sets of processes as values, are not
supported.
"""

from __future__ import annotations

import re
from collections import defaultdict
from collections.abc import Iterable, Mapping, Sequence
from functools import lru_cache, reduce
from itertools import combinations, product
from typing import Any

import z3

from precede.proofs.framework.solver import DeadlineExceeded, Undecided, has_model
from ...trusted.smt import terms as smt
from ...trusted.smt.evaluation import OPERATORS, Tables
from ...trusted.smt.terms import BOOL, INT, PROCESS, Symbol, Term
from ..base.vectorised import InterpretationBatch

TRUE_LITERAL, FALSE_LITERAL = 1, -1
"""A literal is the number of a variable or a gate, negated by its sign. Number 1 is the constant true."""
Cases = dict[int, int]
"""The possible values of a term, each with the literal that is true when the term has that value."""
MAX_GATES, MAX_CONFLICTS = 400_000, 10_000
"""Beyond these a query is undecided. A scope only guides the search, so it is not worth a long wait."""
_open_binder = lru_cache(maxsize=4096)(smt.open_binder)


class SmallScope:
    """An incremental SAT solver for one scope. The variables in `fixed` have these values; all others are free."""

    def __init__(self, processes: int, numbers: range, fixed: Mapping[Term, int], deadline: float | None) -> None:
        self.domains: dict[str, Sequence[int]] = {PROCESS: range(1, processes + 1), INT: numbers, BOOL: (False, True)}
        self.fixed, self.deadline = fixed, deadline
        self._reset()

    def _reset(self) -> None:
        self._solver = z3.SolverFor("QF_FD", ctx=z3.Context())
        self._solver.set(max_conflicts=MAX_CONFLICTS)
        self._parser = z3.ParserContext(self._solver.ctx)
        self._one_hot: dict[Any, list[int]] = defaultdict(list)  # by symbol, the constraints "exactly one value"
        self._asserted: set[int] = set()  # those constraints that the solver has
        self._lines, self._last_id = ["(define-fun g1 () Bool true)"], 1  # unparsed text; the last number used
        self._gates: dict[frozenset[int], int] = {}  # the number of each AND gate, by its inputs
        self._free_values: dict[Any, Cases] = {}  # by (variable or function, arguments)
        self._table_entries: dict[int, tuple[Symbol, tuple[int, ...], int]] = {}  # the literals "f(arguments) = value"
        self._encoded: dict[Any, Cases] = {}  # by a term and the values of its variables
        self._selectors: dict[Term, z3.BoolRef] = {}  # for each asserted formula, the literal that switches it on

    def clear_assertions(self) -> None:
        """Make the solver forget the formulas of earlier queries, which would slow it down."""
        if self._last_id > MAX_GATES // 2:
            self._reset()
        self._solver.reset()
        self._selectors, self._asserted = {}, set()

    def find_unsat_core(self, formulas: Sequence[Term]) -> set[Term] | None:
        """Return an unsatisfiable subset of the formulas, or None if satisfiable. Raises Undecided and TimeoutError."""
        by_selector = {self._selector(formula).get_id(): formula for formula in formulas}
        # Assert "exactly one value" only for the functions and variables that these formulas mention.
        names = {name for formula in formulas for name in (*formula.symbols, *formula.free)}
        missing = sorted({gate for name in names for gate in self._one_hot[name]} - self._asserted)
        self._asserted.update(missing)
        if missing:
            self._lines.append(f"(assert (and true {' '.join(f'r{gate}' for gate in missing)}))")
        self._solver.add(self._parser.from_string("\n".join(self._lines)))
        self._lines = []
        try:
            if has_model(self._solver, self.deadline, [self._selectors[formula] for formula in formulas]):
                return None
        except DeadlineExceeded:
            raise TimeoutError from None
        return {by_selector[selector.get_id()] for selector in self._solver.unsat_core()}

    def extract_model(self) -> InterpretationBatch:
        """Return the interpretation that satisfies the formulas of the last query."""
        tables: Tables = defaultdict(dict)
        # Reading the true variables from the model's text avoids one call of Z3 for each table entry.
        for number in map(int, re.findall(r"g(\d+) \(\) Bool\s+true", self._solver.model().sexpr())):
            if number in self._table_entries:
                symbol, at, value = self._table_entries[number]
                tables[symbol][at] = value
        return InterpretationBatch(len(self.domains[PROCESS]), self.domains[INT], [tables])

    def _selector(self, formula: Term) -> z3.BoolRef:
        """Return the assumption literal that switches the formula on, by which an unsat core names it."""
        if formula not in self._selectors:
            literal = self._encode(formula, {}).get(True, FALSE_LITERAL)
            selector = self._new_variable()
            self._lines.append(f"(assert (or {_format_literals((-selector, literal))}))")
            self._selectors[formula] = z3.Bool(f"g{selector}", self._solver.ctx)
        return self._selectors[formula]

    def _new_variable(self) -> int:
        self._last_id += 1
        self._lines.append(f"(declare-const g{self._last_id} Bool)")
        return self._last_id

    def _and_gate(self, literals: Iterable[int]) -> int:
        parts = set()
        for literal in literals:
            if literal == FALSE_LITERAL or -literal in parts:
                return FALSE_LITERAL
            parts.add(literal)
        if len(key := frozenset(parts - {TRUE_LITERAL})) < 2:
            return next(iter(key), TRUE_LITERAL)
        if key not in self._gates:
            if self._last_id > MAX_GATES:
                raise Undecided("the question is too large")
            self._last_id = self._gates[key] = self._last_id + 1
            self._lines.append(f"(define-fun g{self._last_id} () Bool (and {_format_literals(key)}))")
        return self._gates[key]

    def _or_gate(self, literals: Iterable[int]) -> int:
        return -self._and_gate(-literal for literal in literals)

    def _encode_free(self, name: Symbol | Term, at: tuple[int, ...]) -> Cases:
        """Encode a free variable, or a function at these arguments, one-hot: exactly one value's literal is true."""
        if (name, at) not in self._free_values:
            found = {x: self._new_variable() for x in ((True,) if name.sort == BOOL else self.domains[name.sort])}
            if isinstance(name, Symbol):
                self._table_entries |= {literal: (name, at, value) for value, literal in found.items()}
            if name.sort != BOOL:
                clauses = [tuple(found.values()), *((-a, -b) for a, b in combinations(found.values(), 2))]
                one_value = " ".join(f"(or {_format_literals(clause)})" for clause in clauses)
                self._lines.append(f"(define-fun r{self._last_id} () Bool (and {one_value}))")
                self._one_hot[name].append(self._last_id)
            self._free_values[name, at] = _boolean_cases(found[True]) if name.sort == BOOL else found
        return self._free_values[name, at]

    def _merge_cases(self, sort: str, options: Iterable[tuple[Iterable[int], Cases]]) -> Cases:
        """Encode a case split. Each option is (literals that select it, its cases); exactly one option applies."""
        gates_by_value = defaultdict(list)
        for guard, cases in options:
            for value, literal in cases.items():
                if value or sort != BOOL:
                    gates_by_value[value].append(self._and_gate((*guard, literal)))
        found = {
            value: literal
            for value, gates in gates_by_value.items()
            if (literal := self._or_gate(gates)) != FALSE_LITERAL
        }
        return _boolean_cases(found.get(True, FALSE_LITERAL)) if sort == BOOL else found

    def _encode(self, term: Term, values: dict[Term, int]) -> Cases:
        """Return the cases of a term, given `values` for the variables of the enclosing quantifiers."""
        key = term, *map(values.get, term.free)
        if key not in self._encoded:
            self._encoded[key] = self._encode_uncached(term, values)
        return self._encoded[key]

    def _encode_uncached(self, term: Term, values: dict[Term, int]) -> Cases:
        variables = term.data.bound if isinstance(term.data, smt.Binder) else ()
        if any(x.sort == smt.GROUP for x in (term, *variables)):
            raise Undecided("the question is about groups")
        if term.op in ("and", "or", "not"):
            wanted = term.op != "not"  # a negation is a conjunction of one literal: "the operand is false"
            parts = (self._encode(a, values).get(wanted, FALSE_LITERAL) for a in term.args)
            return _boolean_cases(self._or_gate(parts) if term.op == "or" else self._and_gate(parts))
        if term.op == "const" or term is smt.PROCESS_COUNT:
            return {len(self.domains[PROCESS]) if term is smt.PROCESS_COUNT else term.data: TRUE_LITERAL}
        if term.op == "var":
            value = values.get(term, self.fixed.get(term))
            return self._encode_free(term, ()) if value is None else {value: TRUE_LITERAL}
        if term.op == "ite":
            test, yes, no = term.args
            outcomes = self._encode(test, values).items()
            branches = (((when,), self._encode(yes if holds else no, values)) for holds, when in outcomes)
            return self._merge_cases(term.sort, branches)
        args = [self._encode(a, values) for a in term.args]
        if term.op == "exists" and any(len(a) > 1 for a in args):  # build the body once, not per argument value
            bound, body = _open_binder(term)
            choices = (dict(zip(bound, x, strict=True)) for x in product(*(self.domains[x.sort] for x in bound)))
            instances = (self._encode(body, values | choice).get(True, FALSE_LITERAL) for choice in choices)
            return _boolean_cases(self._or_gate(instances))
        # Split by the values of the arguments: under the literals that select them, the term has its value there.
        options = [([a[x] for a, x in zip(args, at, strict=True)], self._encode_at(term, at)) for at in product(*args)]
        if len(options) == 1:
            ((_, cases),) = options
            return cases
        return self._merge_cases(term.sort, options)

    def _encode_at(self, term: Term, at: tuple[int, ...]) -> Cases:
        """Encode the term's outermost operator at the concrete arguments `at`, expanding quantifiers over the scope."""
        if term.data == smt.PROCESS_OF:
            # The process whose rank is the argument.
            ranks = {p: self._encode_free(smt.RANK, (p,)).get(at[0], FALSE_LITERAL) for p in self.domains[PROCESS]}
            return self._last_true(PROCESS, ranks)
        if term.op == "apply":
            return self._encode_free(term.data, at)
        # The cases left are arithmetic or a comparison, and then `exists`, `sum` and `greatest`.
        if term.data is None:
            function: Any = OPERATORS[term.op]
            return {function(*at): TRUE_LITERAL}
        if (key := (term.op, term.data, at)) not in self._encoded:
            params, bound, body = term.data
            choices = product(*(self.domains[x.sort] for x in bound))
            items = [self._encode(body, dict(zip(params + bound, at + x, strict=True))) for x in choices]
            truths = [item.get(True, FALSE_LITERAL) for item in items]
            if term.op == "exists":
                self._encoded[key] = _boolean_cases(self._or_gate(truths))
            elif term.op == "sum":
                self._encoded[key] = reduce(self._encode_sum, items)
            else:
                self._encoded[key] = self._last_true(INT, dict(zip(self.domains[INT], truths, strict=True)))
        return self._encoded[key]

    def _encode_sum(self, a: Cases, b: Cases) -> Cases:
        return self._merge_cases(INT, (((a[x], b[y]), {x + y: TRUE_LITERAL}) for x, y in product(a, b)))

    def _last_true(self, sort: str, candidates: Cases) -> Cases:
        """Encode the last of the values whose literal is true, or else the first."""
        tests = list(candidates.values())
        is_last = ([tests[i] if i else TRUE_LITERAL, *(-later for later in tests[i + 1 :])] for i in range(len(tests)))
        return self._merge_cases(sort, zip(is_last, ({x: TRUE_LITERAL} for x in candidates), strict=True))


def _boolean_cases(literal: int) -> Cases:
    """Return the cases of a formula with this literal: one if it is constant, and else two."""
    return {literal == TRUE_LITERAL: TRUE_LITERAL} if abs(literal) == 1 else {True: literal, False: -literal}


def _format_literals(literals: Iterable[int]) -> str:
    return " ".join(f"g{x}" if x > 0 else f"(not g{-x})" for x in literals)
