"""Searches for an inductive invariant, working back from the goals to the conjuncts that their proofs use.

This is the Houdini algorithm of Flanagan and Leino, restricted to the candidate conjuncts that are needed:

1. Ask Z3 to prove each goal from all candidates. Its unsat core tells which ones the proof uses.
2. For each used candidate, prove in the same way that every step preserves it. That may use further ones.
3. If a step does not preserve a candidate, drop it, let weaker ones replace it, and start again.

The result is only a proposal, which trusted/proof_checker.py proves again. The candidates come from generators
(candidates.py), and from the user's hints.
"""

from collections.abc import Callable, Sequence
from dataclasses import dataclass, field
from typing import NamedTuple, Protocol

from ...trusted.condition_solver import RESOURCE_LIMITS, ConditionSolver
from ...trusted.smt.terms import Term
from ...trusted.theories.theory import Condition, Conjunct, Theory
from .candidates import Dropped

MAX_DROPPED = 10
"""The search gives up after dropping this many candidates."""


class Budget(NamedTuple):
    """What a search may spend."""

    effort: int  # multiplies all limits, also those of Z3
    deadline: float | None  # a time of `time.monotonic()`, after which the search raises TimeoutError
    on_progress: Callable[[str], None]


class CandidateSource(Protocol):
    """Guesses conjuncts, usually about one variable of the model, and tests them on random runs."""

    def select_strongest(self, dropped: Dropped) -> list[Conjunct]:
        """Return the best guesses that are not `dropped`."""


@dataclass
class InductiveProof:
    """`conjuncts` form an inductive invariant that implies the goals, unless a condition has `failed`.

    `uses` maps each condition to the conjuncts that its proof uses.
    """

    conjuncts: list[Conjunct] = field(default_factory=list)
    uses: dict[Condition, tuple[Conjunct, ...]] = field(default_factory=dict)
    failed: Condition | None = None


class _Task(NamedTuple):
    """A condition that is yet to be proved."""

    condition: Condition
    origin: Condition  # the goal whose proof has led to it, which is reported if the search gives up
    candidate: Conjunct | None = None  # the conjunct to drop if it fails; None if its failure ends the search


class InvariantSearch:
    """Searches for invariants of one model. `dropped` maps each abandoned candidate to the condition that failed."""

    def __init__(
        self, conditions: Theory, generators: Sequence[CandidateSource], hints: Sequence[Conjunct], budget: Budget
    ) -> None:
        self.conditions = conditions
        self.generators = generators
        self.hints = hints
        self.budget = budget
        self.solver = ConditionSolver(conditions, budget.on_progress, budget.effort, budget.deadline)
        self.dropped: dict[Conjunct, Condition] = {}
        self._proofs: dict[Condition, tuple[Conjunct, ...]] = {}
        """For each condition that is proved so far, the conjuncts that its proof uses."""

    def candidates(self) -> list[Conjunct]:
        """Return the strongest candidates that hold in the samples and have not been dropped."""
        # A candidate may restrict a statement, its `template`, to some indices, as in "where k is d". Once it has
        # failed, that statement is not offered again for other indices.
        dropped: set[Term] = {conjunct.template or conjunct.formula for conjunct in self.dropped}
        generated = [conjunct for generator in self.generators for conjunct in generator.select_strongest(dropped)]
        return [*generated, *(hint for hint in self.hints if hint not in self.dropped)]

    def should_give_up(self) -> bool:
        """Return whether so many candidates have been dropped that the search should end."""
        return len(self.dropped) >= MAX_DROPPED * self.budget.effort

    def has_hit_limit(self, failed: Condition) -> bool:
        """Return whether more effort may help: the search gave up, or Z3 never decided a condition that has failed."""
        # `follows` is True if Z3 proved the condition, False if it found a counterexample, and None if it gave up.
        last_answers = {attempt.condition: result.follows for attempt, result in self.solver.results.items()}
        is_undecided = any(last_answers.get(condition, False) is None for condition in (failed, *self.dropped.values()))
        return self.should_give_up() or is_undecided

    def find_invariant(self, goals: Sequence[Condition], wanted: Sequence[Conjunct] = ()) -> InductiveProof:
        """Look for an inductive invariant that contains the `wanted` conjuncts and implies the goals.

        After each dropped candidate the search starts again, and reuses the proofs that did not need that one.
        """
        while (proof := self._try_candidates(goals, wanted)) is None:
            pass
        return proof

    def _try_candidates(self, goals: Sequence[Condition], wanted: Sequence[Conjunct]) -> InductiveProof | None:
        """Prove the goals, and then the preservation of each conjunct that a proof uses; None if one is dropped."""
        proof = InductiveProof(list(wanted))
        candidates = list(dict.fromkeys([*self.candidates(), *wanted]))
        essential = [*goals, *(check for one in wanted for check in self.conditions.preservation_conditions(one))]
        worklist = [_Task(condition, origin=condition) for condition in essential]
        for task in worklist:  # which grows meanwhile
            used = self._prove(task.condition, candidates)
            if used is None:
                if task.candidate is None or self.should_give_up():
                    return InductiveProof(failed=task.origin)
                self.dropped[task.candidate] = task.condition
                return None
            proof.uses[task.condition] = used
            for new in (conjunct for conjunct in used if conjunct not in proof.conjuncts):
                proof.conjuncts.append(new)
                worklist += [_Task(check, task.origin, new) for check in self.conditions.preservation_conditions(new)]
        return proof

    def _prove(self, condition: Condition, candidates: list[Conjunct]) -> tuple[Conjunct, ...] | None:
        """Return the conjuncts that prove the condition, or None. Reuse a proof if its conjuncts are candidates."""
        if condition in self._proofs and set(self._proofs[condition]) <= set(candidates):
            return self._proofs[condition]
        return self._prove_from(condition, candidates, RESOURCE_LIMITS)

    def _prove_from(
        self, condition: Condition, candidates: list[Conjunct], limits: Sequence[int]
    ) -> tuple[Conjunct, ...] | None:
        """Return the conjuncts that prove the condition, or None. Z3 gets one try with each resource limit.

        The first round leaves out the `doubtful` candidates, which are bounds that may fit the samples by chance.
        """
        usable = condition.select_usable(candidates)  # one about a packet helps only if the step has a packet
        likely = tuple(conjunct for conjunct in usable if not conjunct.doubtful)
        for conjuncts, attempts in ((likely, limits[:3]), (usable, limits)):
            for seed, limit in enumerate(attempts):
                follows, core = self.solver.solve(condition, conjuncts, seed, limit)  # `core` has indexes
                if follows is False:  # a counterexample, which no higher limit will change
                    break
                if follows:
                    self._proofs[condition] = self._minimise_core(condition, tuple(conjuncts[i] for i in core))
                    return self._proofs[condition]
        return None

    def _minimise_core(self, condition: Condition, used: tuple[Conjunct, ...]) -> tuple[Conjunct, ...]:
        """Remove the conjuncts that Z3 used without need: each would have to be proved, and read by the user."""
        needed_elsewhere = {conjunct for conjuncts in self._proofs.values() for conjunct in conjuncts}
        for conjunct in reversed(used):
            # `used` shrinks to each new core, which may have lost this conjunct already.
            if conjunct in used and conjunct not in needed_elsewhere:
                others = tuple(other for other in used if other is not conjunct)
                follows, indexes = self.solver.solve(condition, others, 0, RESOURCE_LIMITS[0] // 2)
                used = tuple(others[i] for i in indexes) if follows else used
        return used
