"""Verification conditions, and deciding them with Z3.

A condition says that its hypotheses imply its goal. It is proved if Z3 finds the negation unsatisfiable within the time
limit, refuted if Z3 finds a model of the negation, and open otherwise: `unknown` never counts as proved.
"""

from __future__ import annotations

import re
import time
from collections.abc import Iterable
from dataclasses import dataclass, field
from functools import lru_cache

import z3

from .solver import Undecided, has_model

TIMEOUT_SECONDS = 30.0
"""The time limit for one condition."""

SEEDS = (0, 1, 2)
"""The solver seeds with which every condition must be proved."""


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
    solver = _fresh_solver((*condition.hypotheses, z3.Not(condition.goal)), seed, seconds)
    model = None
    try:
        verdict = "refuted" if has_model(solver) else "proved"
        model = solver.model() if verdict == "refuted" else None
    except Undecided:
        verdict = "open"
    return ConditionResult(condition.name, verdict, seed, time.perf_counter() - started, model)


def find_model(formulas: Iterable[z3.BoolRef], seed: int = 0, seconds: float = TIMEOUT_SECONDS) -> z3.ModelRef | None:
    """Return a model of the formulas, which shows that they are consistent, or None if Z3 finds none."""
    solver = _fresh_solver(formulas, seed, seconds)
    try:
        return solver.model() if has_model(solver) else None
    except Undecided:
        return None


def render_smtlib(*formulas: z3.BoolRef) -> str:
    """Return the SMT-LIB 2 commands that declare the symbols of the formulas and assert the formulas."""
    solver = z3.Solver()
    solver.add(*formulas)
    lines = solver.to_smt2().splitlines()
    text = "\n".join(line for line in lines if not line.startswith((";", "(set-info", "(check-sat")))
    # Z3 prints a name such as M' without the quotes that the standard requires.
    return re.sub(r"\|[^|]*\||([^\s()|']+'[^\s()|]*)", lambda found: f"|{found[1]}|" if found[1] else found[0], text)


def _fresh_solver(formulas: Iterable[z3.BoolRef], seed: int, seconds: float) -> z3.Solver:
    """Return a solver for the formulas in a new Z3 context. Z3 numbers terms in order of creation, so in a shared
    context the time of a proof would depend on earlier queries."""
    context = z3.Context()
    solver = z3.Solver(ctx=context)
    solver.set("timeout", int(seconds * 1000))
    solver.set("random_seed", seed)
    for formula in formulas:
        solver.add(_copy_through_text(formula).translate(context))
    return solver


_PARSING_CONTEXT = z3.Context()


@lru_cache(maxsize=1024)
def _copy_through_text(formula: z3.BoolRef) -> z3.AstVector:
    """Return the formula, printed and parsed again in a context in which no solver ever runs.

    `translate` takes along the counter from which a context names fresh constants, and each query in the default
    context, such as one of bounded model checking, advances it. Other names lead Z3 into another search, which can
    turn a proof of milliseconds into one of minutes.
    """
    return z3.parse_smt2_string(render_smtlib(formula), ctx=_PARSING_CONTEXT)
