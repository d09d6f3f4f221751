"""Evaluates terms in one concrete state, without Z3, by compiling them to Python closures.

The prover uses this to compare its formulas with the Python model, and to try guessed invariants on sampled states. An
`Interpretation` has a table of values for each uninterpreted function. With `{V: {(1,): 2, (2,): 0}}` and two
processes, `forall([k], le(ZERO, V(k)))` evaluates to True.

A quantifier with many choices reads candidate values from equations and tables, as a database join does, instead of
trying all combinations. In "exists k, t, d: LOG(k, t) and d = ME", the equation gives d, and the true rows of the table
of LOG give k and t.
"""

import operator
from collections.abc import Callable, Collection, Iterable, Iterator, Mapping
from functools import cache, lru_cache, partial
from itertools import product
from math import prod
from typing import Any, TypeVar

from . import terms as smt
from .terms import BOOL, GROUP, INT, MEMBER, PROCESS, RANK, TRUE, Binder, Symbol, Term, to_bitmask, with_args

Item = TypeVar("Item")
Tables = dict[Symbol, dict[tuple[int, ...], int]]
"""The values of functions by their arguments; a missing value is 0 or False."""

OPERATORS = {
    "+": operator.add, "-": operator.sub, "*": operator.mul, "div": operator.floordiv, "mod": operator.mod,
    "max": max, "min": min, "=": operator.eq, "<=": operator.le,
}  # fmt: skip
_FOLDS: dict[str, Any] = {"exists": any, "sum": sum, "group": to_bitmask, "greatest": partial(max, default=0)}
"""For each kind of binder, the function that combines its items into its value."""
_EMPTY: dict[tuple[int, ...], int] = {}
MAX_COMBINATIONS = 40
"""So many combinations of values for one or two variables are tried faster than a join is made."""


class Interpretation:
    """A finite interpretation: values for functions and variables. Integer quantifiers range over `numbers`."""

    def __init__(self, processes: int, numbers: Collection[int], tables: Tables, variables: Mapping[Term, int]) -> None:
        everyone = range(1, processes + 1)
        self.domains: dict[str, Collection[int]] = {PROCESS: everyone, INT: numbers, BOOL: (False, True)}
        self.domains[GROUP] = range(2**processes)
        """For each sort, the values over which its quantifiers range."""
        # The built-in functions get tables too. RANK turns a process into the integer that Python sees.
        self.tables: Tables = {**tables, RANK: {(p,): p for p in everyone}, smt.PROCESS_COUNT.data: {(): processes}}
        self.tables[smt.FIRST_PROCESS.data] = {(): 1}
        self.variables = dict(variables)
        self.cache: dict[Any, int] = {}  # the values of quantified terms, by operator, binder and arguments

    def evaluate(self, term: Term, more: Mapping[Term, int] | None = None) -> Any:
        """Evaluate a term; `more` has values for further variables."""
        return compile_term(term)(self, {**self.variables, **more} if more else self.variables)

    def holds_universally(self, formula: Term) -> bool:
        """Return whether a formula holds for all values of the variables that have none here."""
        return bool(self.evaluate(smt.forall([x for x in formula.free if x not in self.variables], formula)))

    def meter(self, choices: Iterable[Item]) -> Iterable[Item]:
        """Return the choices that a quantifier is about to try. A subclass may count them, and give up."""
        return choices

    def add_numbers(self, numbers: Iterable[int]) -> None:
        """Let integer quantifiers range over these numbers too."""
        self.domains[INT] = sorted({*self.domains[INT], *numbers})


def holds_in_all(formula: Term, interpretations: Iterable[Interpretation]) -> bool:
    """Return whether the formula is true in every interpretation."""
    return all(sample.evaluate(formula) for sample in interpretations)


Assignment = dict[Term, int]
"""Values of variables."""
Compiled = Callable[[Interpretation, Assignment], Any]
"""A term as a function of an interpretation and of the values of its variables."""
Finder = Callable[[Interpretation, Assignment], Iterable[Assignment]]
"""A function from an interpretation and a partial assignment to the extensions of that assignment."""


@lru_cache(maxsize=50_000)
def compile_term(term: Term) -> Compiled:
    """Compile a term to a function of an interpretation and of the values of its variables."""
    op = term.op
    data = term.data
    parts = [compile_term(a) for a in term.args]
    match op:
        case "const":
            return lambda interp, values: data
        case "var":
            return lambda interp, values: values[term]
        case "apply":
            return _compile_application(term, parts)
        case "exists" | "sum" | "group" | "greatest":
            return _compile_binder(term, parts)
        case "and" | "or":
            return _compile_connective(op, parts)
        case "not":
            (operand,) = parts
            return lambda interp, values: not operand(interp, values)
        case "ite":
            test, yes, no = parts
            return lambda interp, values: yes(interp, values) if test(interp, values) else no(interp, values)
    function: Any = OPERATORS[op]
    left, right = parts
    return lambda interp, values: function(left(interp, values), right(interp, values))


def _compile_application(term: Term, args: list[Compiled]) -> Compiled:
    """Compile the application of a function, which is a look-up in its table unless it is MEMBER or PROCESS_OF."""
    symbol = term.data
    if symbol == MEMBER:  # bit p - 1 of a group says whether process p is a member
        group, process = args
        return lambda interp, values: bool(group(interp, values) >> (process(interp, values) - 1) & 1)
    if symbol == smt.PROCESS_OF:  # a number that is no process's stands for an arbitrary process: here, process 1
        (number,) = args

        def process_of(interp: Interpretation, values: Assignment) -> Any:
            rank = number(interp, values)
            return rank if rank in interp.domains[PROCESS] else 1

        return process_of
    if len(args) > 1 and all(a.op == "var" for a in term.args):  # a shortcut: one call reads the whole key
        key = operator.itemgetter(*term.args)
        return lambda interp, values: interp.tables.get(symbol, _EMPTY).get(key(values), 0)
    return lambda interp, values: interp.tables.get(symbol, _EMPTY).get(tuple([a(interp, values) for a in args]), 0)


def _compile_connective(op: str, parts: list[Compiled]) -> Compiled:
    """Compile `and` or `or` as a chain of binary operators, which stops at the first operand that decides it."""
    if len(parts) == 1:
        return parts[0]
    a, b = parts[0], _compile_connective(op, parts[1:])
    if op == "and":
        return lambda interp, values: a(interp, values) and b(interp, values)
    return lambda interp, values: a(interp, values) or b(interp, values)


def _find_ranges(term: Term) -> Iterable[tuple[tuple[Term, ...], Term, Term]]:
    """Return the items that a binder folds, as comprehensions `item for variables if test`: (variables, test, item)."""
    binder: Binder = term.data
    match term.op, binder.body:
        case "greatest", _:  # one for each case of its body
            return smt.maximum_candidates(with_args(term, binder.params))
        case "sum", Term(op="ite", args=[test, item, smt.ZERO]):
            return [(binder.bound, test, item)]
        case "sum", item:
            return [(binder.bound, TRUE, item)]
        case "group", test:  # it collects the processes that pass the test
            (process,) = binder.bound
            return [(binder.bound, test, process)]
    return [(binder.bound, binder.body, TRUE)]  # `exists` asks only whether there is an item


def _compile_binder(term: Term, parts: list[Compiled]) -> Compiled:
    """Compile a quantifier, sum, set or maximum, whose arguments are compiled in `parts`.

    Each is evaluated like the Python `fold(item for variables if test)`. "The sum of V(k) over all k" has the fold
    `sum`, the item V(k) and the test true.
    """
    op, binder = term.op, term.data
    cases = []  # the ranges, compiled: (parameters and variables, enumerator of their values, test, item)
    for bound, test, item in _find_ranges(term):
        choices = compile_enumerator(bound, test)
        cases.append(((*binder.params, *bound), choices, compile_term(test), compile_term(item)))

    def matching_items(interp: Interpretation, args: tuple[int, ...]) -> Iterator[int]:
        """Yield the items to fold, given the values `args` of the binder's parameters."""
        for names, choices, test, item in cases:
            parameters = dict(zip(names, args, strict=False))  # they come first in `names`
            for choice in choices(interp, parameters):
                assignment = dict(zip(names, args + choice))  # noqa: B905 (the innermost loop)
                if test(interp, assignment):
                    yield item(interp, assignment)

    def value(interp: Interpretation, values: dict[Term, int]) -> int:
        args = tuple([p(interp, values) for p in parts])
        key = op, binder, args
        if key not in interp.cache:
            interp.cache[key] = _FOLDS[op](matching_items(interp, args))
        return interp.cache[key]

    return value


def compile_enumerator(bound: tuple[Term, ...], test: Term) -> Compiled:
    """Return a function that lists, ascending and without repeats, a superset of the solutions of `test`.

    A solution is a tuple of values for the `bound` variables.
    """
    plan_once = cache(partial(_plan_search, frozenset(bound), bound, test))  # a plan is often not needed

    def candidates(interp: Interpretation, values: Assignment) -> Iterable[tuple[int, ...]]:
        domains = [interp.domains[x.sort] for x in bound]
        if len(bound) < 3 and prod(map(len, domains)) <= MAX_COMBINATIONS:
            return interp.meter(product(*domains))
        rows = {tuple([solution[x] for x in bound]) for solution in plan_once()(interp, values)}
        return interp.meter(sorted(row for row in rows if all(map(operator.contains, domains, row))))

    return candidates


@lru_cache(maxsize=10_000)
def _plan_search(unknown: frozenset[Term], wanted: tuple[Term, ...], test: Term) -> Finder:
    """Build a finder of values for the `wanted` variables that may satisfy the test.

    `unknown` has the variables without a value so far. Each call takes the first of five ways that applies, and plans
    the rest by recursion. The finder may yield too much, since its caller evaluates the test again.
    """
    unset = [x for x in wanted if x in unknown]
    # The conjuncts of the test that can still narrow the search; none once all wanted variables have values.
    parts: list[Term] = []
    if unset:
        parts = [part for part in smt.conjuncts(test) if not unknown.isdisjoint(part.free)]

    def plan_rest(known: Iterable[Term]) -> Finder:
        """Plan the search that remains once these variables have values."""
        return _plan_search(unknown.difference(known), wanted, test)

    def plan_replacing(part: Term, other: Term, more: Iterable[Term] = ()) -> Finder:
        """Plan the search with `other` in place of the conjunct `part`, and with `more` unknown variables."""
        replaced = smt.and_(other, *(x for x in parts if x is not part))
        return _plan_search(unknown.union(more), wanted, replaced)

    # 1. An equation x = value, in either direction, whose other side is known.
    equations = [part.args for part in parts if part.op == "="]
    for left, right in equations:
        for x, value in ((left, right), (right, left)):
            if x in unknown and unknown.isdisjoint(value.free):
                return _by_equation(x, compile_term(value), plan_rest([x]))
    # 2. A predicate with an unknown argument: only the true rows of its table can satisfy it.
    for part in parts:
        if part.op == "apply" and not part.applies(MEMBER) and not unknown.isdisjoint(part.args):  # MEMBER has no table
            return _by_table(part, unknown, plan_rest(part.args))
    # 3. A nested `exists`: search its variables too, to reach the equations and predicates in its body.
    for part in parts:
        if part.op == "exists":
            more, body = smt.open_binder(part)
            return plan_replacing(part, body, more)
    # 4. A disjunction: search each of its cases.
    disjunctions = [part for part in parts if part.op == "or"]
    if disjunctions:
        disjunction = disjunctions[0]
        parts = [x for x in parts if x.op != "or"]  # splitting the others too would multiply the cases
        cases = [plan_replacing(disjunction, case) for case in disjunction.args]
        return _by_cases(cases)
    # 5. All combinations. If no variable is unset, the only one is the assignment itself.
    return _by_combinations(unset)


def _by_equation(x: Term, value: Compiled, rest: Finder) -> Finder:
    return lambda interp, values: rest(interp, {**values, x: value(interp, values)})


def _by_table(atom: Term, unknown: frozenset[Term], rest: Finder) -> Finder:
    """Build a finder that takes values for the unknown arguments of `atom` from the true rows of its table."""
    # By position, the arguments that a row gives values to, and the variables whose values it must agree with.
    to_assign = [(i, x) for i, x in enumerate(atom.args) if x in unknown]
    to_match = [(i, x) for i, x in enumerate(atom.args) if x.op == "var" and x not in unknown]

    def find(interp: Interpretation, values: Assignment) -> Iterator[Assignment]:
        for at, holds in interp.meter(interp.tables.get(atom.data, {}).items()):
            if holds and all(at[i] == values[x] for i, x in to_match):
                yield from rest(interp, values | {x: at[i] for i, x in to_assign})

    return find


def _by_cases(cases: list[Finder]) -> Finder:
    """Build a finder that yields what the finder of each case yields, repeats included."""

    def find(interp: Interpretation, values: Assignment) -> Iterator[Assignment]:
        for case in cases:
            yield from case(interp, values)

    return find


def _by_combinations(unset: list[Term]) -> Finder:
    """Build a finder that extends an assignment by every combination of values for the `unset` variables."""

    def find(interp: Interpretation, values: Assignment) -> Iterator[Assignment]:
        combinations = interp.meter(product(*(interp.domains[x.sort] for x in unset)))
        return (values | dict(zip(unset, at, strict=True)) for at in combinations)

    return find
