"""Values of variables that may make a formula true in a world, found from its tables and not by trying all."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator
from functools import lru_cache
from itertools import product
from typing import Any

from . import terms as t
from .groups import MEMBER
from .terms import Term

Assignment = dict[Term, int]
Finder = Callable[[Any, Assignment], Iterable[Assignment]]
"""A function from an interpretation and a partial assignment to the extensions of that assignment."""


def compile_enumerator(
    bound: tuple[Term, ...], test: Term, compiler: Callable[[Term], Any]
) -> Callable[[Any, Assignment], Any]:
    """Return a function that lists, ascending and without repeats, a superset of the solutions of `test`."""
    if len(bound) < 3:
        return lambda interpretation, values: product(*(interpretation.domains[x.sort] for x in bound))
    find = _plan_search(frozenset(bound), bound, test, compiler)

    def candidates(interpretation: Any, values: Assignment) -> list[tuple[int, ...]]:
        found = {tuple([one[x] for x in bound]) for one in find(interpretation, values)}
        return sorted(
            at for at in found if all(y in interpretation.domains[x.sort] for x, y in zip(bound, at, strict=True))
        )

    return candidates


@lru_cache(maxsize=10_000)
def _plan_search(
    unknown: frozenset[Term], wanted: tuple[Term, ...], test: Term, compiler: Callable[[Term], Any]
) -> Finder:
    """Build a finder for the `wanted` variables. The other `unknown` ones come from quantifiers within the test."""
    left = [x for x in wanted if x in unknown]
    parts = [part for part in t.conjuncts(test) if not unknown.isdisjoint(part.free)] if left else []

    def rest(known: Iterable[Term]) -> Finder:
        return _plan_search(unknown.difference(known), wanted, test, compiler)

    def instead(part: Term, other: Term, more: Iterable[Term] = ()) -> Finder:
        return _plan_search(unknown.union(more), wanted, t.and_(other, *(x for x in parts if x is not part)), compiler)

    for x, value in (sides for part in parts if part.op == "=" for sides in (part.args, part.args[::-1])):
        if x in unknown and unknown.isdisjoint(value.free):
            return _by_equation(x, compiler(value), rest([x]))
    for part in parts:
        if part.op == "apply" and part.data != MEMBER and not unknown.isdisjoint(part.args):  # MEMBER has no table
            return _by_table(part, unknown, rest(part.args))
    for part in parts:
        if part.op == "exists":
            more, body = t.open_binder(part)
            return instead(part, body, more)
    for part in [part for part in parts if part.op == "or"][:1]:
        parts = [x for x in parts if x.op != "or"]
        return _by_cases([instead(part, case) for case in part.args])
    return lambda w, v: (v | dict(zip(left, at, strict=True)) for at in product(*(w.domains[x.sort] for x in left)))


def _by_equation(x: Term, value: Any, rest: Finder) -> Finder:
    return lambda interpretation, values: rest(interpretation, {**values, x: value(interpretation, values)})


def _by_cases(cases: list[Finder]) -> Finder:
    return lambda interpretation, values: (found for case in cases for found in case(interpretation, values))


def _by_table(read: Term, unknown: frozenset[Term], rest: Finder) -> Finder:
    new = [(i, x) for i, x in enumerate(read.args) if x in unknown]
    known = [(i, x) for i, x in enumerate(read.args) if x.op == "var" and x not in unknown]

    def find(interpretation: Any, values: Assignment) -> Iterator[Assignment]:
        for at, holds in interpretation.tables.get(read.data, {}).items():
            if holds and all(at[i] == values[x] for i, x in known):
                yield from rest(interpretation, values | {x: at[i] for i, x in new})

    return find
