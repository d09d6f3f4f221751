"""Finds a small counterexample to induction: a state that satisfies the candidate conjuncts and falsifies a condition.

Z3 seldom finds a model of quantifiers over all integers, so the query is grounded for a few processes and numbers. The
state explains why a proof fails. It refutes nothing: no run need reach it, and the axioms hold only for those numbers.

All candidates are assumed, also those that the search has dropped. Dropping one makes others fail in turn, and only the
condition at the root of that is still false under all of them. A `SmallScope` does the grounding: it encodes a term as
`Cases`, a literal for each possible value, and a free variable or a function at fixed arguments as an unknown.
"""

from collections.abc import Sequence
from contextlib import suppress
from dataclasses import dataclass
from itertools import islice
from typing import NamedTuple

from precede.proofs.framework.solver import Undecided
from ...trusted.smt import terms as smt
from ...trusted.smt.evaluation import Interpretation, Tables
from ...trusted.smt.terms import BOOL, GROUP, INT, PROCESS, Symbol, Term
from ...trusted.theories.base.axioms import COUNT_IN, COUNTERS, LATEST_IN
from ...trusted.theories.ghost_counters.axioms import AMONG_ADDRESSED, AMONG_ALL
from ...trusted.theories.theory import SYSTEM, Condition, Conjunct
from ..base.vectorised import InterpretationBatch
from ..induction import Induction
from ..network.circuit import FALSE_LITERAL, TRUE_LITERAL
from ..network.houdini import CLAUSES_PER_FAMILY, MAX_COUNTEREXAMPLES, TRIVIAL_CONJUNCT, NetworkSearch
from ..network.small_scope import Cases, SmallScope

MAX_SHRINKING_STEPS = 400
MAX_VECTORISED = 2**62
"""Clauses are evaluated in 64-bit integers."""
POSITIONS = {AMONG_ALL.position, AMONG_ADDRESSED.position}  # the place of a message in the order of all sends
UNBOUNDED = {AMONG_ALL.number, AMONG_ADDRESSED.number, COUNT_IN, LATEST_IN, *COUNTERS}
"""The functions whose values must range as far as quantifiers do, or their axioms could not be satisfied."""


class Size(NamedTuple):
    """The ids of the processes in a state, such as (1, 2, 65), and the values that its integers may have."""

    processes: tuple[int, ...]
    numbers: tuple[int, ...] = (0, 1, 2, 3)


@dataclass
class SmallState:
    """A state in which the `condition` is false. `values` has tables for the `symbols` that its query mentions."""

    condition: Condition
    size: Size
    values: Interpretation
    symbols: frozenset[Symbol]


class StateFinder:
    """Searches the conditions of one failed induction for counterexamples. Its methods raise TimeoutError."""

    def __init__(self, induction: Induction) -> None:
        self._search = search = induction.search
        tried = (conjunct for attempt in search.solver.results for conjunct in attempt.conjuncts)
        self.candidates = list(dict.fromkeys([*search.candidates(), *search.dropped, *tried]))
        """Every conjunct that the search has guessed."""
        self._clauses = search.clauses if isinstance(search, NetworkSearch) else []
        self._scopes: dict[Size, StateScope] = {}

    def is_false(self, condition: Condition, size: Size) -> bool:
        """Return whether a counterexample of this size is found."""
        return self._find_query(condition, size) is not None

    def find_state(self, condition: Condition, size: Size) -> SmallState | None:
        """Return a counterexample of this size with few entries and low numbers; None if none is found."""
        if (query := self._find_query(condition, size)) is None:
            return None
        scope = self._scopes[size]
        # Only functions can be read from a model, so each free variable is equated with one.
        probes = {x: Symbol(f"value of {x.data}", (), x.sort) for formula in query for x in formula.free}
        try:
            tables = self._shrink(scope, [*query, *(smt.eq(x, probe()) for x, probe in probes.items())])
        except Undecided:
            return None
        variables = {x: tables.get(probe, {}).get((), False) for x, probe in probes.items()}
        values = Interpretation(len(size.processes), scope.domains[INT], tables, variables)
        values.tables |= tables  # an Interpretation would number the processes from 1 without gaps
        return SmallState(condition, size, values, frozenset().union(*(formula.symbols for formula in query)))

    def _find_query(self, condition: Condition, size: Size) -> list[Term] | None:
        """Return satisfiable formulas for the step, the candidates and the negated goal; None if there are none."""
        if size not in self._scopes:
            self._scopes[size] = StateScope(size, self._search.budget.deadline)
        scope = self._scopes[size]
        scope.clear_assertions()
        with suppress(Undecided):
            for _ in range(MAX_COUNTEREXAMPLES):
                self._search.budget.on_progress(f"looking for a small state at {condition.step}: {condition.text}")
                usable = condition.select_usable([*self.candidates, *([TRIVIAL_CONJUNCT] if self._clauses else [])])
                given, goal, invariant = self._search.conditions.build_query(condition, usable)
                query = [*given, *invariant, smt.not_(goal)]
                if scope.find_unsat_core(query) is not None:
                    return None
                if SYSTEM not in condition.holders or not (clauses := self._find_false_clauses(scope)):
                    return query
                self.candidates += clauses
        return None

    def _find_false_clauses(self, scope: StateScope) -> list[Conjunct]:
        """Return some candidates about the whole system that exclude the last model. All of them would be too many."""
        if not self._clauses or max(*scope.size.numbers, *scope.size.processes) > MAX_VECTORISED:
            return []
        model, assumed = scope.extract_model(), set(self.candidates)
        found = (islice(family.find_excluding(model, assumed), CLAUSES_PER_FAMILY) for family in self._clauses)
        return [conjunct for clauses in found for _, conjunct in clauses]

    def _shrink(self, scope: StateScope, query: Sequence[Term]) -> Tables:
        """Return a model of the query in which, greedily, entries are absent and numbers low."""
        formulas = list(query)
        scope.find_unsat_core(formulas)
        (tables,) = scope.extract_model().tables
        # First the counts of known messages, which bound most other values.
        symbols = {symbol for formula in query for symbol in formula.symbols if symbol.sort in (INT, BOOL)}
        steps = 0
        for symbol in sorted(symbols - UNBOUNDED - POSITIONS, key=lambda one: (not one.name.startswith("known"), one)):
            self._search.budget.on_progress(f"shrinking the state: {symbol.name}")
            for wishes in scope.list_low_values(symbol):
                while wishes and steps < MAX_SHRINKING_STEPS:
                    steps += 1
                    core = scope.find_unsat_core([*formulas, *wishes])
                    if core is None:
                        formulas.append(smt.and_(*wishes))
                        (tables,) = scope.extract_model().tables
                        break
                    # They cannot all be met: give up one that takes part in the conflict.
                    wishes.remove(next((wish for wish in wishes if wish in core), wishes[0]))
        return tables


class StateScope(SmallScope):
    """A scope with what a readable state needs: chosen numbers for processes and values, and sets as bit masks."""

    def __init__(self, size: Size, deadline: float | None) -> None:
        super().__init__(len(size.processes), range(0), {}, deadline)
        self.size = size
        # Quantifiers reach one further than values. Otherwise nothing would be known about the successor of a counter.
        self.domains[INT] = sorted({*size.numbers, *(number + 1 for number in size.numbers)})
        self.domains[GROUP] = range(2 ** len(size.processes))

    def _encode_unknown(self, name: Symbol | Term, at: tuple[int, ...]) -> Cases:
        if name == smt.RANK:  # a process's number in the model; in the scope, processes are 1, 2, ...
            (process,) = at
            return {self.size.processes[process - 1]: TRUE_LITERAL}
        if name == smt.FIRST_PROCESS.data:
            return {1: TRUE_LITERAL}
        if name == smt.MEMBER:
            group, process = at
            return {process in smt.from_bitmask(group): TRUE_LITERAL}
        # The base class gives an unknown the values in `domains`. So set them to its own range for that call.
        quantified = self.domains[INT]
        if name in POSITIONS:  # each message needs a position of its own
            self.domains[INT] = [*quantified, *range(quantified[-1] + 1, quantified[-1] + 3 * len(quantified))]
        elif name not in UNBOUNDED:
            self.domains[INT] = self.size.numbers
        try:
            return super()._encode_unknown(name, at)
        finally:
            self.domains[INT] = quantified

    def _encode_uncached(self, term: Term, values: dict[Term, int]) -> Cases:
        if term is smt.PROCESS_COUNT:
            return {self.size.processes[-1]: TRUE_LITERAL}
        if term.op == "var" and term.sort == GROUP:
            value = values.get(term, self.fixed.get(term))
            return self._encode_unknown(term, ()) if value is None else {value: TRUE_LITERAL}
        if term.op == "apply" or isinstance(term.data, smt.Binder):
            return self._encode_by_arguments(term, values)
        return super()._encode_uncached(term, values)

    def _expand_binder(self, term: Term, at: tuple[int, ...]) -> Cases:
        if term.op != "group":
            return super()._expand_binder(term, at)
        params, bound, body = term.data  # the set of the processes that satisfy `body`
        tests = {p: self._encode(body, dict(zip(params + bound, (*at, p), strict=True))) for p in self.domains[PROCESS]}
        cases = {}
        for group in self.domains[GROUP]:
            members = smt.from_bitmask(group)
            cases[group] = self._circuit.and_gate(test.get(p in members, FALSE_LITERAL) for p, test in tests.items())
        return cases

    def extract_model(self) -> InterpretationBatch:
        """Return the interpretation that satisfies the last query, with the functions that this scope fixes."""
        model = super().extract_model()
        (tables,) = model.tables
        tables[smt.RANK] = {(p,): number for p, number in enumerate(self.size.processes, 1)}
        tables[smt.PROCESS_COUNT.data] = {(): self.size.processes[-1]}
        tables[smt.FIRST_PROCESS.data] = {(): 1}
        return model

    def list_low_values(self, symbol: Symbol) -> list[list[Term]]:
        """Return rounds of formulas that make each entry of a function small: false; or at most 1, and then 0."""
        entries = [symbol(*map(self._name_value, symbol.takes, at)) for name, at in self._unknowns if name == symbol]
        if symbol.sort == BOOL:
            return [list(map(smt.not_, entries))]
        return [[smt.le(entry, smt.ONE) for entry in entries], [smt.eq(entry, smt.ZERO) for entry in entries]]

    def _name_value(self, sort: str, value: int) -> Term:
        """Return a variable that is fixed to this value, as terms have no constants for processes."""
        variable = smt.variable(f"the value {value}", sort)
        self.fixed = {**self.fixed, variable: value}
        return variable
