"""Asks Z3 whether a verification condition follows from some conjuncts of an invariant, and caches the results.

Both the search for an invariant and the final check (proof_checker.py) ask their questions here. The theory builds
every query, so a caller chooses only the conjuncts, the random seed and the resource limit. That limit (Z3's `rlimit`)
counts work and not time, so a busy machine gets the same answers.
"""

from collections.abc import Callable
from typing import NamedTuple

from .smt.solver import SolverResult, check_implication
from .theories.theory import Condition, Conjunct, Theory

RESOURCE_LIMITS = (100_000, 300_000, 1_000_000, 2_000_000)
"""Z3's resource limit for each successive attempt at a condition. Each attempt uses another seed."""


class Attempt(NamedTuple):
    """One call of Z3: do the `conjuncts` imply the `condition`?"""

    condition: Condition
    conjuncts: tuple[Conjunct, ...]
    seed: int
    resource_limit: int


class ConditionSolver:
    """Decides the conditions of one theory. `effort` multiplies each resource limit."""

    def __init__(
        self, theory: Theory, on_progress: Callable[[str], None], effort: int = 1, deadline: float | None = None
    ) -> None:
        self.theory = theory
        self.on_progress = on_progress
        self.effort = effort
        self.deadline = deadline
        self.results: dict[Attempt, SolverResult] = {}
        """Every attempt so far, oldest first."""

    def solve(self, condition: Condition, conjuncts: tuple[Conjunct, ...], seed: int, limit: int) -> SolverResult:
        """Return whether the conjuncts imply the condition (None if undecided), and which of them Z3 has used.

        Raises TimeoutError after the deadline, a time of `time.monotonic()`.
        """
        attempt = Attempt(condition, conjuncts, seed, limit)
        if attempt not in self.results:
            self.on_progress(f"query {len(self.results) + 1}, about {condition.step}: {condition.text}")
            query = self.theory.build_query(condition, conjuncts)
            self.results[attempt] = check_implication(
                *query, resource_limit=limit * self.effort, seed=seed, deadline=self.deadline
            )
        return self.results[attempt]
