"""Checks formulas for a few processes and small integers (a *scope*), by grounding them to propositional logic.

The search for an invariant (houdini.py) uses this to choose among its guesses. "No counterexample in the scope" proves
nothing. But the answer comes quickly, with a counterexample or with the few formulas that exclude one.

A quantifier becomes a conjunction or disjunction over the scope. Each term becomes a part of a `Circuit`, with one
literal per possible value (`Cases`): for the integers 0 and 1, `x + 1` is {1: "x is 0", 2: "x is 1"}. An *unknown* is a
free variable, or a function at fixed arguments such as V(2). It gets one Boolean variable for each value.

Terms about groups, which are sets of processes as values, are not supported.
"""

import re
from collections import defaultdict
from collections.abc import Collection, Iterable, Mapping, Sequence
from functools import lru_cache, reduce
from itertools import product
from typing import Any

import z3

from precede.proofs.framework.solver import DeadlineExceeded, Undecided, has_model
from ...trusted.smt import terms as smt
from ...trusted.smt.evaluation import OPERATORS, Tables
from ...trusted.smt.terms import BOOL, INT, PROCESS, Symbol, Term
from ..base.vectorised import InterpretationBatch
from .circuit import FALSE_LITERAL, MAX_GATES, TRUE_LITERAL, Circuit

Cases = dict[int, int]
"""The possible values of a term, each with the literal that is true when the term has that value."""
MAX_CONFLICTS = 10_000
"""Beyond this, a query is undecided. A scope only guides the search, so it is not worth a long wait."""
_open_binder = lru_cache(maxsize=4096)(smt.open_binder)


class SmallScope:
    """An incremental SAT solver for the scope with the processes 1 to `processes` and the integers `numbers`.

    The variables in `fixed` have these values, and all others are free. `deadline` is a time of `time.monotonic()`.
    The predicates named in `buffers` are false outside the scope, where no clause could exclude an entry.
    """

    def __init__(
        self, processes: int, numbers: range, fixed: Mapping[Term, int], deadline: float | None,
        buffers: Collection[str] = (),
    ) -> None:  # fmt: skip
        self.domains: dict[str, Sequence[int]] = {PROCESS: range(1, processes + 1), INT: numbers, BOOL: (False, True)}
        self.fixed, self.deadline, self.buffers = fixed, deadline, buffers
        self._reset()

    def _reset(self) -> None:
        self._solver = z3.SolverFor("QF_FD", ctx=z3.Context())
        self._solver.set(max_conflicts=MAX_CONFLICTS)
        self._parser = z3.ParserContext(self._solver.ctx)
        self._circuit = Circuit()
        # The meaning of the circuit's literals.
        self._encoded: dict[Any, Cases] = {}  # the cache of `_encode` and `_encode_at`
        self._unknowns: dict[tuple[Symbol | Term, tuple[int, ...]], Cases] = {}  # the cache of `_encode_unknown`
        self._table_entries: dict[int, tuple[Symbol, tuple[int, ...], int]] = {}  # (f, arguments, value), by literal
        self._one_hot: dict[Symbol | Term, list[int]] = defaultdict(list)  # constraints, by function or variable
        # The solver's present assertions.
        self._asserted: set[int] = set()  # one-hot constraints
        self._selectors: dict[Term, z3.BoolRef] = {}  # for each formula, the literal that switches it on

    def clear_assertions(self) -> None:
        """Make the solver forget the formulas of earlier queries, which would slow it down."""
        if self._circuit.size > MAX_GATES // 2:
            self._reset()
        self._solver.reset()
        self._selectors, self._asserted = {}, set()

    def find_unsat_core(self, formulas: Sequence[Term]) -> set[Term] | None:
        """Return an unsatisfiable subset of the formulas, or None if satisfiable. Raises Undecided and TimeoutError."""
        by_selector = {self._selector(formula).get_id(): formula for formula in formulas}
        # Assert "exactly one value" only for the functions and variables that these formulas mention.
        names: set[Symbol | Term] = {symbol for formula in formulas for symbol in formula.symbols}
        names.update(variable for formula in formulas for variable in formula.free)
        missing = sorted({gate for name in names for gate in self._one_hot[name]} - self._asserted)
        self._asserted.update(missing)
        if missing:
            self._circuit.assert_one_hot(missing)
        self._solver.add(self._parser.from_string(self._circuit.take_text()))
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
            selector = self._circuit.add_variable()
            self._circuit.assert_any(-selector, literal)
            self._selectors[formula] = z3.Bool(f"g{selector}", self._solver.ctx)
        return self._selectors[formula]

    def _encode_unknown(self, name: Symbol | Term, at: tuple[int, ...]) -> Cases:
        """Encode an unknown: the free variable `name`, or the function `name` at the arguments `at`."""
        if (name, at) not in self._unknowns:
            values = (True,) if name.sort == BOOL else self.domains[name.sort]  # a Boolean needs only one literal
            literals = {value: self._circuit.add_variable() for value in values}
            if isinstance(name, Symbol):
                self._table_entries |= {literal: (name, at, value) for value, literal in literals.items()}
            if name.sort != BOOL:
                self._one_hot[name].append(self._circuit.define_one_hot(list(literals.values())))
            self._unknowns[name, at] = _boolean_cases(literals[True]) if name.sort == BOOL else literals
        return self._unknowns[name, at]

    def _merge_cases(self, sort: str, options: Iterable[tuple[Iterable[int], Cases]]) -> Cases:
        """Encode a case split. Each option is (literals that select it, its cases), and exactly one option applies.

        "If c then 0 else x" has the options ([c], the cases of 0) and ([-c], the cases of x). It has a value if some
        option is selected and has that value.
        """
        gates_by_value = defaultdict(list)
        for guard, cases in options:
            for value, literal in cases.items():
                if value or sort != BOOL:  # the literal for False is the negation of that for True
                    gates_by_value[value].append(self._circuit.and_gate((*guard, literal)))
        literals = {value: self._circuit.or_gate(gates) for value, gates in gates_by_value.items()}
        if sort == BOOL:
            return _boolean_cases(literals.get(True, FALSE_LITERAL))
        return {value: literal for value, literal in literals.items() if literal != FALSE_LITERAL}

    def _encode(self, term: Term, values: dict[Term, int]) -> Cases:
        """Return the cases of a term, given `values` for the variables of the enclosing quantifiers."""
        key = term, *map(values.get, term.free)
        if key not in self._encoded:
            self._encoded[key] = self._encode_uncached(term, values)
        return self._encoded[key]

    def _encode_uncached(self, term: Term, values: dict[Term, int]) -> Cases:
        """Do the work of `_encode`, by the term's outermost operator."""
        variables = term.data.bound if isinstance(term.data, smt.Binder) else ()
        if any(x.sort == smt.GROUP for x in (term, *variables)):
            raise Undecided("the question is about groups")
        if term.op in ("and", "or", "not"):
            wanted = term.op != "not"  # a negation is a conjunction of one literal: "the operand is false"
            parts = (self._encode(a, values).get(wanted, FALSE_LITERAL) for a in term.args)
            return _boolean_cases(self._circuit.or_gate(parts) if term.op == "or" else self._circuit.and_gate(parts))
        if term is smt.PROCESS_COUNT:
            return {len(self.domains[PROCESS]): TRUE_LITERAL}
        if term.op == "const":
            return {term.data: TRUE_LITERAL}
        if term.op == "var":
            value = values.get(term, self.fixed.get(term))
            return self._encode_unknown(term, ()) if value is None else {value: TRUE_LITERAL}
        if term.op == "ite":
            test, yes, no = term.args
            outcomes = self._encode(test, values).items()
            branches = (((when,), self._encode(yes if holds else no, values)) for holds, when in outcomes)
            return self._merge_cases(term.sort, branches)
        if term.op == "-" and term.args[0] is smt.ZERO and term.args[1].op == "greatest":
            # A minimum is the negated maximum of negated numbers, which lie outside the scope.
            (negated,), body = _open_binder(term.args[1])
            tests = {x: self._encode(body, values | {negated: -x}) for x in reversed(self.domains[INT])}
            return self._last_true(INT, {x: cases.get(True, FALSE_LITERAL) for x, cases in tests.items()})
        return self._encode_by_arguments(term, values)

    def _encode_by_arguments(self, term: Term, values: dict[Term, int]) -> Cases:
        """Encode a function, an arithmetic operator or a binder, by a case split on the values of its arguments.

        V(x) is the unknown V(1) if x is 1, the unknown V(2) if x is 2, and so on.
        """
        args = [self._encode(a, values) for a in term.args]
        # A split would repeat the body of an `exists` for each case. So the arguments are put into the body instead.
        if term.op == "exists" and any(len(a) > 1 for a in args):
            bound, body = _open_binder(term)
            choices = (dict(zip(bound, x, strict=True)) for x in product(*(self.domains[x.sort] for x in bound)))
            instances = (self._encode(body, values | choice).get(True, FALSE_LITERAL) for choice in choices)
            return _boolean_cases(self._circuit.or_gate(instances))
        options = []
        for at in product(*args):  # one value for each argument
            selecting = [arg[value] for arg, value in zip(args, at, strict=True)]
            options.append((selecting, self._encode_at(term, at)))
        if len(options) == 1:
            ((_, cases),) = options
            return cases
        return self._merge_cases(term.sort, options)

    def _encode_at(self, term: Term, at: tuple[int, ...]) -> Cases:
        """Encode the term's outermost operator at the concrete arguments `at`, expanding quantifiers over the scope."""
        if term.data == smt.PROCESS_OF:
            # The process whose rank is the argument.
            ranks = {p: self._encode_unknown(smt.RANK, (p,)).get(at[0], FALSE_LITERAL) for p in self.domains[PROCESS]}
            return self._last_true(PROCESS, ranks)
        if term.op == "apply" and term.data.name in self.buffers and at[-1] not in self.domains[INT]:
            return _boolean_cases(FALSE_LITERAL)
        if term.op == "apply":
            return self._encode_unknown(term.data, at)
        if term.data is None:  # arithmetic or a comparison
            function: Any = OPERATORS[term.op]
            return {function(*at): TRUE_LITERAL}
        if (key := (term.op, term.data, at)) not in self._encoded:
            self._encoded[key] = self._expand_binder(term, at)
        return self._encoded[key]

    def _expand_binder(self, term: Term, at: tuple[int, ...]) -> Cases:
        """Encode `exists`, `sum` or `greatest` at the arguments `at`, from its body at each value of its variables."""
        params, bound, body = term.data
        choices = product(*(self.domains[x.sort] for x in bound))
        instances = [self._encode(body, dict(zip(params + bound, at + choice, strict=True))) for choice in choices]
        if term.op == "sum":
            return reduce(self._encode_sum, instances)
        truths = [instance.get(True, FALSE_LITERAL) for instance in instances]
        if term.op == "exists":
            return _boolean_cases(self._circuit.or_gate(truths))
        return self._last_true(INT, dict(zip(self.domains[INT], truths, strict=True)))

    def _encode_sum(self, a: Cases, b: Cases) -> Cases:
        return self._merge_cases(INT, (((a[x], b[y]), {x + y: TRUE_LITERAL}) for x, y in product(a, b)))

    def _last_true(self, sort: str, candidates: Cases) -> Cases:
        """Encode "the last of these values whose literal is true". If no literal is true, it is the first value."""
        tests = list(candidates.values())
        options: list[tuple[list[int], Cases]] = []
        for i, value in enumerate(candidates):
            own_test = tests[i] if i else TRUE_LITERAL
            no_later_one = [-later for later in tests[i + 1 :]]
            options.append(([own_test, *no_later_one], {value: TRUE_LITERAL}))
        return self._merge_cases(sort, options)


def _boolean_cases(literal: int) -> Cases:
    """Return the cases of a formula with this literal: one if it is constant, and else two."""
    if literal in (TRUE_LITERAL, FALSE_LITERAL):
        return {literal == TRUE_LITERAL: TRUE_LITERAL}
    return {True: literal, False: -literal}
