"""Decides implications between terms (terms.py) with Z3. Every answer that a proof relies on comes from here.

`check_implication` asserts the hypotheses and the negated goal: `unsat` means that the goal follows, and `unknown`
proves nothing. `Script` writes the query as SMT-LIB text with names of its own, f0, f1 and so on, and Z3 runs under a
resource limit instead of a timeout. So neither earlier queries nor a busy machine change a result.
"""

from collections.abc import Sequence
from functools import lru_cache
from threading import get_ident
from typing import NamedTuple

import z3

from precede.proofs.framework.solver import DeadlineExceeded, Undecided, has_model
from . import terms
from .script import Script
from .terms import TRUE, Term, not_

RETRY_THRESHOLD = 1_000_000
"""A query that stays undecided at this resource limit gets a third more, with Z3's relevancy filter turned off. That is
slower for most queries, but decides some about nested maxima."""


class SolverResult(NamedTuple):
    """`follows` is None if Z3 cannot decide. `used` has the indexes of the optional hypotheses in the unsat core."""

    follows: bool | None
    used: tuple[int, ...] = ()


def check_implication(
    hypotheses: Sequence[Term],
    goal: Term,
    optional: Sequence[Term] = (),
    *,
    resource_limit: int,
    seed: int = 0,
    deadline: float | None = None,
) -> SolverResult:
    """Check whether the hypotheses imply the goal for all values of the free variables, within a resource limit.

    The `optional` formulas are further hypotheses, of which the result says which were used.
    Raises TimeoutError after the `deadline`, a time of `time.monotonic()`, and KeyboardInterrupt at Ctrl-C.
    """
    if goal is TRUE:
        return SolverResult(True)
    formulas = (*optional, *hypotheses, not_(goal))
    reply = _run_solver(formulas, len(optional), deadline, rlimit=resource_limit, random_seed=seed)
    if reply.follows is None and resource_limit >= RETRY_THRESHOLD:
        return _run_solver(formulas, len(optional), deadline, rlimit=resource_limit // 3, random_seed=seed, relevancy=0)
    return reply


@lru_cache(maxsize=4096)
def is_valid(formula: Term) -> bool:
    """Return whether Z3 proves the formula valid within a small resource limit."""
    return formula is not terms.FALSE and check_implication((), formula, resource_limit=100_000).follows is True


def _run_solver(formulas: tuple[Term, ...], optional: int, deadline: float | None, **settings: int) -> SolverResult:
    """Check that the formulas are unsatisfiable, tracking the first `optional` of them for the unsat core."""
    parsed = _parse(formulas, get_ident())
    solver = z3.SimpleSolver(ctx=parsed.ctx)
    solver.set(**settings)
    axiom_count = len(parsed) - len(formulas)  # the script has the axioms of the operators first
    for position, formula in enumerate(parsed):
        if 0 <= (index := position - axiom_count) < optional:
            solver.assert_and_track(formula, f"h{index}")
        else:
            solver.add(formula)
    try:
        if has_model(solver, deadline):
            return SolverResult(False)
    except DeadlineExceeded:
        raise TimeoutError from None
    except Undecided:
        return SolverResult(None)
    used = (int(label.decl().name().removeprefix("h")) for label in solver.unsat_core())
    return SolverResult(True, tuple(sorted(used)))


@lru_cache(maxsize=1)
def _parse(formulas: tuple[Term, ...], thread: int) -> z3.AstVector:
    """Parse the formulas in a new Z3 context. Only the same query, repeated with another seed, shares it.

    `thread` is only a key of the cache: two threads must not use one context.
    """
    script = Script()
    asserted = [f"(assert {script.render(term)})" for term in formulas]
    return z3.parse_smt2_string("\n".join([*script.lines, *asserted]), ctx=z3.Context())
