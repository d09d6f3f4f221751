"""Verification conditions, and deciding them with Z3.

A condition says that its hypotheses imply its goal. It is proved if Z3 finds the negation unsatisfiable within the
resource limit, refuted if Z3 finds a model of the negation, and open otherwise: `unknown` never counts as proved.

The resource limit (Z3's `rlimit`) counts steps of the solver, not time. So a condition and a seed give the same verdict
on an idle and on a busy machine, and after any other queries.
"""

import math
import time
from collections.abc import Iterable, Sequence
from dataclasses import dataclass, field
from typing import NamedTuple

import z3

from .isolation import isolate
from .solver import DeadlineExceeded, Undecided, has_model

TIMEOUT_SECONDS = math.inf
"""The default time limit for one condition: none."""

SEEDS = (0, 1, 2)
"""The solver seeds with which every condition must be proved."""

ATTEMPTS = ((0, 20_000_000), (1000, 20_000_000), (2000, 200_000_000))
"""For each attempt at a query, what is added to the seed, and its resource limit.

A query that usually takes milliseconds can take minutes if Z3 begins with the wrong instances of a quantifier. Starting
again with another seed cures that sooner than a higher limit.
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
    resources: int = 0
    """The resources that Z3 used in all attempts, in the units of `rlimit`."""


def decide(condition: Condition, seed: int = 0, seconds: float = TIMEOUT_SECONDS) -> ConditionResult:
    """Decide a condition with one seed. A goal that is literally a hypothesis needs no solver call.

    The condition is also open after `seconds` of wall-clock time. Ctrl-C raises KeyboardInterrupt.
    """
    started = time.perf_counter()
    if any(condition.goal.eq(known) for known in condition.hypotheses):
        return ConditionResult(condition.name, "proved", seed, time.perf_counter() - started)
    is_satisfiable, model, resources = _solve((*condition.hypotheses, z3.Not(condition.goal)), seed, seconds)
    verdict = {False: "proved", True: "refuted", None: "open"}[is_satisfiable]
    return ConditionResult(condition.name, verdict, seed, time.perf_counter() - started, model, resources)


def find_model(formulas: Iterable[z3.BoolRef], seed: int = 0, seconds: float = TIMEOUT_SECONDS) -> z3.ModelRef | None:
    """Return a model of the formulas, which shows that they are consistent, or None if Z3 finds none."""
    return _solve(tuple(formulas) or (z3.BoolVal(True),), seed, seconds).model


class _QueryResult(NamedTuple):
    is_satisfiable: bool | None  # None if Z3 gave up
    model: z3.ModelRef | None
    resources: int


def _solve(formulas: Sequence[z3.BoolRef], seed: int, seconds: float) -> _QueryResult:
    """Check whether the formulas are satisfiable. Each of the `ATTEMPTS` starts from scratch."""
    deadline = None if seconds == math.inf else time.monotonic() + seconds
    resources = 0
    for offset, limit in ATTEMPTS:
        solver = _fresh_solver(formulas, seed + offset, limit)
        try:
            is_satisfiable = has_model(solver, deadline)
        except DeadlineExceeded:
            return _QueryResult(None, None, resources + _count_resources(solver))
        except Undecided:
            resources += _count_resources(solver)
        else:
            resources += _count_resources(solver)
            return _QueryResult(is_satisfiable, solver.model() if is_satisfiable else None, resources)
    return _QueryResult(None, None, resources)


def _fresh_solver(formulas: Sequence[z3.BoolRef], seed: int, resource_limit: int) -> z3.Solver:
    """Return a solver for the formulas in a context of its own."""
    copies = isolate(formulas)
    solver = z3.Solver(ctx=copies[0].ctx)
    solver.set(rlimit=resource_limit, random_seed=seed)
    solver.add(*copies)
    return solver


def _count_resources(solver: z3.Solver) -> int:
    statistics = solver.statistics()
    return int(statistics.get_key_value("rlimit count")) if "rlimit count" in statistics.keys() else 0  # noqa: SIM118
