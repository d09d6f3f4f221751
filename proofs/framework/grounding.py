"""Grounding: expanding the quantifiers of a formula over a finite universe, a few named elements of each sort.

Z3 rarely finds a model of formulas with many quantifiers, but it decides their expansion at once. Example: over the
processes P1 and P2, `ForAll([p], ready(p))` becomes `And(ready(P1), ready(P2))`. The scripted runs of the proofs use
this.

The result is equivalent if there are no other elements and all function values are named elements. Integer quantifiers
range over the listed integers only, which suffices for formulas that concern no larger ones.
"""

from collections.abc import Iterable, Mapping, Sequence
from dataclasses import fields, is_dataclass, replace
from itertools import product
from typing import Any

import z3
from z3 import And, Distinct, Or

Universe = Mapping[z3.SortRef, Sequence[z3.ExprRef]]  # the named elements of each sort

has_quantifiers = z3.Probe("has-quantifiers")


def range_axioms(function: z3.FuncDeclRef, universe: Universe) -> list[z3.BoolRef]:
    """Return the axioms that the function's values are named elements, unless they are Booleans or integers."""
    if function.range() not in universe or function.range() == z3.IntSort():
        return []
    values = universe[function.range()]
    return [Or(*(function(*args) == value for value in values)) for args in argument_tuples(function, universe)]


def argument_tuples(function: z3.FuncDeclRef, universe: Universe) -> Iterable[tuple[z3.ExprRef, ...]]:
    """Return all argument tuples of a function over the universe."""
    return product(*(universe[function.domain(place)] for place in range(function.arity())))


def state_symbols(template: Any) -> list[z3.FuncDeclRef]:
    """Return the relation and function symbols of a state, including those of nested dataclasses."""
    symbols: list[z3.FuncDeclRef] = []
    for field in fields(template):
        value = getattr(template, field.name)
        if is_dataclass(value):
            symbols += state_symbols(value)
        else:
            symbols.append(value)
    return symbols


def distinct(universe: Universe) -> list[z3.BoolRef]:
    """Return the axioms that different names denote different elements."""
    return [Distinct(*elements) for elements in universe.values() if len(elements) > 1]


def ground(formula: z3.ExprRef, universe: Universe) -> z3.ExprRef:
    """Return the formula with all quantifiers expanded over the universe."""
    if z3.is_bool(formula) and not has_quantifiers(formula):
        return formula
    return expand_quantifiers(formula, universe, {})


def expand_quantifiers(
    formula: z3.ExprRef, universe: Universe, seen: dict[int, tuple[z3.ExprRef, z3.ExprRef]]
) -> z3.ExprRef:
    """Expand quantifiers recursively. `seen` caches results by formula id and keeps the formulas alive."""
    if formula.get_id() in seen:
        _, expanded = seen[formula.get_id()]
        return expanded
    if z3.is_quantifier(formula):
        values = [universe[formula.var_sort(place)] for place in range(formula.num_vars())]
        # Z3 numbers the bound variables from the last to the first.
        instances = [z3.substitute_vars(formula.body(), *reversed(case)) for case in product(*values)]
        parts = [expand_quantifiers(case, universe, seen) for case in instances]
        expanded = And(*parts) if formula.is_forall() else Or(*parts)
    elif not formula.children():
        expanded = formula
    else:
        parts = [expand_quantifiers(child, universe, seen) for child in formula.children()]
        rebuild = {z3.Z3_OP_AND: And, z3.Z3_OP_OR: Or}.get(formula.decl().kind(), formula.decl())
        expanded = rebuild(*parts)
    seen[formula.get_id()] = formula, expanded
    return expanded


def name_state(universe: Universe, template: Any, after: Any, step: int) -> tuple[Any, list[z3.BoolRef]]:
    """Return the state `after` with fresh functions such as `sent@3`, and the ground formulas that define them.

    `template` is a state of plain function symbols, which gives their names and sorts. `step` is the number after @.
    """
    fresh, definitions = {}, []
    for part in fields(template):
        old, new = getattr(template, part.name), getattr(after, part.name)
        if is_dataclass(old):
            fresh[part.name], nested = name_state(universe, old, new, step)
            definitions += nested
            continue
        domain = [old.domain(place) for place in range(old.arity())]
        symbol = fresh[part.name] = z3.Function(f"{old.name()}@{step}", *domain, old.range())
        definitions += [ground(symbol(*args) == new(*args), universe) for args in argument_tuples(old, universe)]
    return replace(template, **fresh), definitions
