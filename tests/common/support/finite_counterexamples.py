"""Searches for a counterexample to verification conditions of the manual proofs among a few processes and messages.

On a false condition with quantifiers Z3 usually runs until its resource limit. Here each uninterpreted sort becomes an
enumeration, and its quantifiers are expanded. Integers stay unbounded, so a model is a real counterexample.
"""

import re
from collections.abc import Iterable
from itertools import product
from math import prod
from typing import NamedTuple

import z3

from precede.proofs.framework.conditions import Condition


class Size(NamedTuple):
    """The number of processes, and of the elements of each other sort."""

    processes: int
    others: int


Attempt = tuple[Size, int]

ATTEMPTS = (
    (Size(2, 2), 500_000),
    (Size(3, 3), 3_000_000),
    (Size(4, 2), 3_000_000),
    (Size(3, 3), 15_000_000),
    (Size(3, 3), 50_000_000),
    (Size(2, 2), 50_000_000),
)
"""The sizes to try, each with Z3's resource limit. Most counterexamples need only the first."""
SET_SORTS = ("Messages", "Copies")
"""The sorts whose elements are sets (in the proof module `histories`). They need an element for each subset."""
MAX_INSTANCES = 300
"""A quantifier with more instances is left to Z3."""
_expanded: dict[tuple[int, Size, int], tuple[z3.ExprRef, z3.ExprRef]] = {}
"""By formula id, size and depth: the formula, which keeps its id alive, and its expansion."""


def has_counterexample(conditions: Iterable[Condition], attempts: Iterable[Attempt] = ATTEMPTS) -> bool:
    """Return whether Z3 finds a model in which the hypotheses of some condition are true and its goal is false."""
    groups: dict[tuple[int, ...], list[Condition]] = {}
    for condition in conditions:
        groups.setdefault(tuple(one.get_id() for one in condition.hypotheses), []).append(condition)
    queries = [(*same[0].hypotheses, z3.Not(z3.And([one.goal for one in same]))) for same in groups.values()]
    return any(_has_model(query, size, limit) for size, limit in attempts for query in queries)


def _elements(sort: str, size: Size) -> list[str]:
    count = size.processes if sort == "Process" else size.others
    return [f"{sort}!{k}" for k in range(2**count if sort in SET_SORTS else count)]


def _has_model(formulas: Iterable[z3.BoolRef], size: Size, resource_limit: int) -> bool:
    """Return whether the formulas are satisfiable with each uninterpreted sort replaced by a finite enumeration."""

    def enumeration(sort: re.Match[str]) -> str:
        return f"(declare-datatypes (({sort[1]} 0)) (({' '.join(f'({name})' for name in _elements(sort[1], size))})))"

    printer = z3.SimpleSolver()
    printer.add(*(_expand(formula, size) for formula in formulas))
    text = re.sub(r"\(declare-fun (\w+)!\d+ \(\) \1\)", "", printer.sexpr())
    solver = z3.SimpleSolver(ctx=z3.Context())
    solver.from_string(re.sub(r"\(declare-sort (\w+) 0\)", enumeration, text))
    solver.set(rlimit=resource_limit, ematching=False)
    return solver.check() == z3.sat


def _expand(formula: z3.ExprRef, size: Size, depth: int = 0) -> z3.ExprRef:
    """Return a formula that is equivalent if each uninterpreted sort S has just the elements S!0, S!1, ...

    `depth` counts the enclosing quantifiers. It makes the names of bound variables unique, and the same in every run.
    """
    if (key := (formula.get_id(), size, depth)) not in _expanded:
        found = formula
        if z3.is_quantifier(formula):
            found = _expand_quantifier(formula, size, depth)
        elif changed := [(one, new) for one in formula.children() if not (new := _expand(one, size, depth)).eq(one)]:
            found = z3.substitute(formula, *changed)
        _expanded[key] = formula, found
    return _expanded[key][1]


def _expand_quantifier(formula: z3.QuantifierRef, size: Size, depth: int) -> z3.BoolRef:
    """Replace a quantifier over finite sorts by the conjunction or disjunction of its instances."""
    variables = [z3.Const(f"bound!{depth}!{k}", formula.var_sort(k)) for k in range(formula.num_vars())]
    finite = [(one, _elements(one.sort().name(), size)) for one in variables if not z3.is_int(one)]
    integers = [one for one in variables if z3.is_int(one)]
    if prod(len(names) for _, names in finite) > MAX_INSTANCES:
        return formula
    join, bind = (z3.And, z3.ForAll) if formula.is_forall() else (z3.Or, z3.Exists)
    body = _expand(z3.substitute_vars(formula.body(), *reversed(variables)), size, depth + 1)
    for one, names in finite:
        body = join([z3.substitute(body, (one, z3.Const(name, one.sort()))) for name in names])
    if not integers:
        return body
    # The instances are redundant. They bound the counters of messages, so that Z3 need not find them itself.
    values = product(map(z3.IntVal, range(1, size.others + 2)), repeat=len(integers))
    return join(bind(integers, body), *(z3.substitute(body, *zip(integers, some, strict=True)) for some in values))
