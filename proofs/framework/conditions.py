"""Verification conditions, and deciding them with Z3.

A condition says that its hypotheses imply its goal. It is proved if Z3 finds the negation unsatisfiable within the time
limit, refuted if Z3 finds a model of the negation, and open otherwise: `unknown` never counts as proved.
"""

from __future__ import annotations

import time
from collections.abc import Iterable, Sequence
from dataclasses import dataclass, field

import z3

from .solver import Undecided, has_model

TIMEOUT_SECONDS = 30.0
"""The time limit for one condition."""

SEEDS = (0, 1, 2)
"""The solver seeds with which every condition must be proved."""

ATTEMPTS = ((0, 1 / 8), (1000, 1 / 8), (2000, 3 / 4))
"""For each attempt at a query, what is added to the seed, and its share of the time limit.

A query that usually takes milliseconds can take minutes if Z3 begins with the wrong instances of a quantifier. A fixed
seed does not rule that out: the search also depends on the names of fresh constants, whose counter a new context
inherits from the queries that the process has made before. Starting again cures it.
"""


@dataclass(frozen=True)
class Condition:
    """A verification condition: `hypotheses` imply `goal`, for all values of the free symbols."""

    name: str
    hypotheses: tuple[z3.BoolRef, ...]
    goal: z3.BoolRef


@dataclass(frozen=True)
class ConditionResult:
    """Z3's verdict on a condition with one seed: proved, refuted (with a model) or open."""

    condition: str
    verdict: str
    seed: int
    seconds: float
    model: z3.ModelRef | None = field(default=None, repr=False, compare=False)


def decide(condition: Condition, seed: int = 0, seconds: float = TIMEOUT_SECONDS) -> ConditionResult:
    """Decide a condition with one seed. A goal that is literally a hypothesis needs no solver call.

    Ctrl-C raises KeyboardInterrupt.
    """
    started = time.perf_counter()
    if any(condition.goal.eq(known) for known in condition.hypotheses):
        return ConditionResult(condition.name, "proved", seed, time.perf_counter() - started)
    model = None
    try:
        model = _solve((*condition.hypotheses, z3.Not(condition.goal)), seed, seconds)
        verdict = "proved" if model is None else "refuted"
    except Undecided:
        verdict = "open"
    return ConditionResult(condition.name, verdict, seed, time.perf_counter() - started, model)


def find_model(formulas: Iterable[z3.BoolRef], seed: int = 0, seconds: float = TIMEOUT_SECONDS) -> z3.ModelRef | None:
    """Return a model of the formulas, which shows that they are consistent, or None if Z3 finds none."""
    try:
        return _solve(tuple(formulas), seed, seconds)
    except Undecided:
        return None


def _solve(formulas: Sequence[z3.BoolRef], seed: int, seconds: float) -> z3.ModelRef | None:
    """Return a model of the formulas, or None if they are unsatisfiable. Raises Undecided if every attempt fails."""
    for offset, share in ATTEMPTS:
        solver = _fresh_solver(formulas, seed + offset, seconds * share)
        try:
            return solver.model() if has_model(solver) else None
        except Undecided as error:
            reason = str(error)
    raise Undecided(reason)


def _fresh_solver(formulas: Iterable[z3.BoolRef], seed: int, seconds: float) -> z3.Solver:
    """Return a solver for the formulas in a new Z3 context. Z3 numbers terms in order of creation, so in a shared
    context the time of a proof would depend much more on earlier queries."""
    context = z3.Context()
    solver = z3.Solver(ctx=context)
    solver.set("timeout", max(1, int(seconds * 1000)))
    solver.set("random_seed", seed)
    solver.add(*(formula.translate(context) for formula in formulas))
    return solver
