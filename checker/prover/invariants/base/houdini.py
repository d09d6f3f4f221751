"""Searches for an inductive invariant, working back from the goals to the conjuncts that their proofs use.

A candidate that some step does not preserve is dropped, and weaker candidates replace it. This is the Houdini algorithm
of Flanagan and Leino, restricted to the conjuncts that are needed.
"""

from __future__ import annotations

from collections.abc import Callable, Sequence
from dataclasses import dataclass, field
from functools import cache

from ...trusted.smt.solver import SolverResult, check_implication
from ...trusted.smt.terms import Term
from .candidates import CandidateGenerator, Conjunct
from .conditions import Condition, Theory

RESOURCE_LIMITS = (100_000, 300_000, 1_000_000, 2_000_000)
"""Z3's resource limit for each successive attempt at a condition. Each attempt uses another seed."""
MAX_UNDECIDED = 10
"""How many seeds may hit the resource limit for each seed that must confirm a condition."""
FIRST_RECHECK_SEED = 100
"""The seeds of `recheck` start above all that the search uses."""
MAX_DROPPED = 10
"""The search gives up after dropping this many candidates."""


@dataclass
class InductiveProof:
    """`conjuncts` form an inductive invariant that implies the goals, unless a condition has `failed`.

    `uses` maps each condition to the conjuncts that its proof uses.
    """

    conjuncts: list[Conjunct] = field(default_factory=list)
    uses: dict[Condition, tuple[Conjunct, ...]] = field(default_factory=dict)
    failed: Condition | None = None


class InvariantSearch:
    """Proves goals about one algorithm. `dropped` maps each abandoned candidate to the condition that failed.

    `effort` multiplies all limits. Every method raises TimeoutError after the `deadline`, a `time.monotonic()`.
    """

    def __init__(
        self, conditions: Theory, generators: Sequence[CandidateGenerator], hints: Sequence[Conjunct],
        on_progress: Callable[[str], None], effort: int = 1, deadline: float | None = None,
    ) -> None:  # fmt: skip
        self.conditions, self.generators, self.hints, self.on_progress = conditions, generators, hints, on_progress
        self.effort, self.deadline = effort, deadline
        self.dropped: dict[Conjunct, Condition] = {}
        self.hard: set[Condition] = set()  # the conditions at which Z3 hit its resource limit in `recheck`
        self.confirmed: dict[Condition, tuple[Conjunct, ...]] = {}
        """The conditions that `recheck` has proved again, each with the conjuncts that Z3 was given."""
        self._preservation_conditions = cache(conditions.preservation_conditions)
        self._proofs: dict[Condition, tuple[Conjunct, ...]] = {}
        self._solver_results: dict[tuple[Condition, tuple[Conjunct, ...], int, int], SolverResult] = {}

    def candidates(self) -> list[Conjunct]:
        """Return the strongest candidates that hold in the samples and have not been dropped."""
        dropped: set[Term] = {conjunct.template or conjunct.formula for conjunct in self.dropped}
        generated = [conjunct for one in self.generators for conjunct in one.select_strongest(dropped)]
        return [*generated, *(hint for hint in self.hints if hint not in self.dropped)]

    def should_give_up(self) -> bool:
        """Return whether so many candidates have been dropped that the search should end."""
        return len(self.dropped) >= MAX_DROPPED * self.effort

    def has_hit_limit(self, failed: Condition) -> bool:
        """Return whether more effort may help: the search gave up, or Z3 never decided a condition that has failed."""
        last_answers = {key[0]: result.follows for key, result in self._solver_results.items()}
        return self.should_give_up() or any(
            last_answers.get(x, False) is None for x in (failed, *self.dropped.values())
        )

    def find_invariant(self, goals: Sequence[Condition], wanted: Sequence[Conjunct] = ()) -> InductiveProof:
        """Look for an inductive invariant that contains the `wanted` conjuncts and implies the goals.

        Each conjunct that a proof uses adds its own preservation conditions to the worklist. If one of these fails,
        the conjunct is dropped and the search starts again, reusing the proofs that did not need it.
        """
        while True:
            proof, candidates = InductiveProof(list(wanted)), list(dict.fromkeys([*self.candidates(), *wanted]))
            # Each condition comes with the conjunct to drop if it fails; None if its failure ends the search.
            worklist: list[tuple[Conjunct | None, Condition]] = [(None, goal) for goal in goals]
            worklist += [(None, check) for conjunct in wanted for check in self._preservation_conditions(conjunct)]
            needed_for_goal: dict[Conjunct | None, Condition] = {}  # the goal to report if a conjunct fails
            for conjunct, condition in worklist:
                used = self._prove(condition, candidates)
                if used is None:
                    if conjunct is None or self.should_give_up():
                        return InductiveProof(failed=needed_for_goal.get(conjunct, condition))
                    self.dropped[conjunct] = condition
                    break
                proof.uses[condition] = used
                for new in (one for one in used if one not in proof.conjuncts):
                    proof.conjuncts.append(new)
                    needed_for_goal[new] = needed_for_goal.get(conjunct, condition)
                    worklist += [(new, check) for check in self._preservation_conditions(new)]
            else:
                return proof

    def _prove(self, condition: Condition, candidates: list[Conjunct]) -> tuple[Conjunct, ...] | None:
        """Return the conjuncts that prove the condition, or None. Reuse a proof if its conjuncts are candidates."""
        if condition in self._proofs and set(self._proofs[condition]) <= set(candidates):
            return self._proofs[condition]
        return self._prove_from(condition, candidates, RESOURCE_LIMITS)

    def _prove_from(
        self, condition: Condition, candidates: list[Conjunct], limits: Sequence[int]
    ) -> tuple[Conjunct, ...] | None:
        """Return the conjuncts that prove the condition, or None. Try without `doubtful` bounds first."""
        usable = tuple(conjunct for conjunct in candidates if conjunct.holder in condition.holders)
        for conjuncts, attempts in ((tuple(x for x in usable if not x.doubtful), limits[:3]), (usable, limits)):
            for seed, limit in enumerate(attempts):
                follows, used = self._solve(condition, conjuncts, seed, limit)
                if follows is False:
                    break
                if follows:
                    self._proofs[condition] = self._minimise_core(condition, tuple(conjuncts[i] for i in used))
                    return self._proofs[condition]
        return None

    def _minimise_core(self, condition: Condition, used: tuple[Conjunct, ...]) -> tuple[Conjunct, ...]:
        """Remove the conjuncts that Z3 used without need: each would have to be proved, and read by the user."""
        needed_elsewhere = {conjunct for conjuncts in self._proofs.values() for conjunct in conjuncts}
        for conjunct in reversed(used):
            if conjunct in used and conjunct not in needed_elsewhere:
                others = tuple(one for one in used if one is not conjunct)
                follows, indexes = self._solve(condition, others, 0, RESOURCE_LIMITS[0] // 2)
                used = tuple(others[i] for i in indexes) if follows else used
        return used

    def is_vacuous(self, conjuncts: Sequence[Conjunct]) -> bool:
        """Return whether Z3 derives from the axioms and these conjuncts that nothing is ever sent, or delivered."""

        def follows(one: Condition) -> bool | None:
            usable = tuple(dict.fromkeys(x for x in conjuncts if x.holder in one.holders))
            return self._solve(one, usable, 0, RESOURCE_LIMITS[0]).follows

        return any(all(map(follows, group)) for group in self.conditions.vacuity_checks)

    def _solve(self, condition: Condition, conjuncts: tuple[Conjunct, ...], seed: int, limit: int) -> SolverResult:
        key = condition, conjuncts, seed, limit
        if key not in self._solver_results:
            self.on_progress(f"query {len(self._solver_results) + 1}, about {condition.step}: {condition.text}")
            query = self.conditions.build_query(condition, conjuncts)
            result = check_implication(*query, resource_limit=limit * self.effort, seed=seed, deadline=self.deadline)
            self._solver_results[key] = result
        return self._solver_results[key]

    def recheck(self, proof: InductiveProof, goals: Sequence[Condition], seeds: int) -> Condition | None:
        """Prove everything again from the final conjuncts with new seeds; return the first failing condition, or None.

        So a bug in `find_invariant` cannot yield a false proof. Each condition must be proved with `seeds` different
        seeds. A seed with which Z3 hits its resource limit is replaced, and the condition is added to `hard`.
        """
        preserving = (one for conjunct in proof.conjuncts for one in self._preservation_conditions(conjunct))
        for condition in (*goals, *preserving):
            usable = tuple(conjunct for conjunct in proof.conjuncts if conjunct.holder in condition.holders)
            used = tuple(conjunct for conjunct in proof.uses.get(condition, ()) if conjunct in usable)
            answers: list[bool | None] = []  # one for each seed: proved, refuted, or None at the resource limit
            while answers.count(True) < seeds:
                undecided = answers.count(None)
                if False in answers or undecided >= MAX_UNDECIDED * (1 + answers.count(True)):
                    return condition
                # Z3's time varies widely between seeds, so many short tries beat a long one: the limit grows only
                # after every four failures. Tries alternate between the few conjuncts used before and all of them.
                limit = RESOURCE_LIMITS[-1] * (1 + undecided // 4) // 2
                conjuncts = usable if undecided % 2 else used
                answers.append(self._solve(condition, conjuncts, FIRST_RECHECK_SEED + len(answers), limit).follows)
                if answers[-1] and answers.count(True) == 1:
                    self.confirmed[condition] = conjuncts
            if None in answers:
                self.hard.add(condition)
        return None
