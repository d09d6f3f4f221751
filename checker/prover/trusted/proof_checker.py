"""The final check of a proof: only here does a property become proved.

The search in `prover/invariants` proposes an invariant, which is a list of formulas (conjuncts). Nothing about that
proposal is believed. For each property, `ProofChecker.check` requires:

1. The theory covers this model, its number of processes, its channels and its properties.
2. CausalOrder is proved already, if the theory assumes it of earlier deliveries.
3. Each conjunct speaks only of its own subject: one process, one packet, or the whole system.
4. A property that is itself a formula about states or packets, as a user's is, is among the conjuncts.
5. Z3 proves that the conjuncts imply the property's goals, hold initially, and are preserved by every step.

`conclude` then returns the proved properties, unless the axioms and the invariant contradict each other.
"""

from collections.abc import Mapping, Sequence
from dataclasses import replace
from functools import cache
from typing import NamedTuple

from precede.checker.core.problem import Problem
from precede.checker.core.property_records import CAUSAL_ORDER, SEND_PROGRESS
from .condition_solver import RESOURCE_LIMITS, ConditionSolver
from .requirements import Requirements, find_send_limit, list_goals
from .smt import terms as smt
from .symexec.translation.model_interface import NUMBER
from .theories.theory import Condition, Conjunct

MAX_UNDECIDED = 10
"""How many seeds may hit the resource limit for each seed that must confirm a condition."""
FIRST_RECHECK_SEED = 100
"""The seeds of the final check start above all that the search uses."""


class InvalidProof(Exception):
    """The proposed proof breaks a rule of the checker. That is a bug of precede, and says nothing about the model."""


class Target(NamedTuple):
    """What proves one property: an inductive invariant that implies the `goals` and contains the `conjuncts`."""

    goals: Sequence[Condition]
    conjuncts: Sequence[Conjunct]


class ProofChecker:
    """Checks proposed invariants for the properties of one problem, in the theory of the `solver`.

    Z3 must prove each condition with `seeds` different random seeds.
    """

    def __init__(self, problem: Problem, requirements: Requirements, solver: ConditionSolver, seeds: int) -> None:
        self._problem = problem
        self._requirements = requirements
        self._solver = solver
        self._seeds = seeds
        self._theory = solver.theory
        self._goals_of = cache(self._list_goals)
        self._proved: list[str] = []  # the names of the properties that are accepted so far
        self.invariant: list[Conjunct] = []
        """The conjuncts of all accepted proofs."""
        self.confirmed: dict[Condition, tuple[Conjunct, ...]] = {}
        """Each condition that Z3 has proved here, with the conjuncts that it was given."""
        self.hard: set[Condition] = set()
        """The conditions at which Z3 hit its resource limit with some seed."""

    @property
    def names(self) -> list[str]:
        """The properties to prove, in order. CausalOrder is first if the theory assumes it, even if nobody asked."""
        lemma = [CAUSAL_ORDER.name] if self._theory.assumes_causal_order else []
        return list(dict.fromkeys([*lemma, *list_goals(self._problem)]))

    def _list_goals(self, name: str) -> list[Condition] | None:
        goals = self._theory.goals_of(name, self._problem.bounds)
        limit = find_send_limit(self._problem) if name == SEND_PROGRESS.name else None
        if not (goals and limit and self._theory.has_real_numbers):
            return goals
        is_allowed = smt.le(NUMBER, smt.constant(limit))
        return [replace(goal, assumed=(*goal.assumed, is_allowed)) if goal.step == "send" else goal for goal in goals]

    def target_of(self, name: str) -> Target | None:
        """Return what proves the property; None if this theory cannot prove it."""
        goals = self._goals_of(name)
        conjuncts = self._requirements.conjuncts.get(name)
        return None if goals is None and conjuncts is None else Target(goals or (), conjuncts or ())

    def check(
        self, name: str, invariant: Sequence[Conjunct], uses: Mapping[Condition, Sequence[Conjunct]]
    ) -> Condition | None:
        """Accept the invariant as a proof of the property and return None, or return a condition that Z3 cannot prove.

        `uses` suggests for each condition the few conjuncts that suffice. Raises InvalidProof and TimeoutError.
        """
        target = self.target_of(name)
        if target is None or not self._theory.covers(self._problem) or not self._requirements.fits(self._theory):
            raise InvalidProof(f"the theory of the proof does not cover {name} of this model")
        if self._theory.assumes_causal_order and CAUSAL_ORDER.name not in (name, *self._proved):
            raise InvalidProof(f"the proof of {name} assumes CausalOrder, which is not proved")
        if not set(target.conjuncts) <= set(invariant):
            raise InvalidProof(f"the invariant does not contain {name}")
        for conjunct in invariant:
            if not self._requirements.has(conjunct) and not self._theory.is_well_formed(conjunct):
                raise InvalidProof(f"the conjunct that {conjunct.text} reads something outside its subject")
        induction_steps = (
            condition for conjunct in invariant for condition in self._theory.preservation_conditions(conjunct)
        )
        for condition in (*target.goals, *induction_steps):
            usable = condition.select_usable(invariant)
            suggested = tuple(conjunct for conjunct in uses.get(condition, ()) if conjunct in usable)
            if not self._confirm(condition, suggested, usable):
                return condition
        self._proved.append(name)
        self.invariant += invariant
        return None

    def _confirm(self, condition: Condition, suggested: tuple[Conjunct, ...], usable: tuple[Conjunct, ...]) -> bool:
        """Return whether Z3 proves the condition with enough seeds. A seed that hits the resource limit is replaced.

        `usable` has all conjuncts that the condition may assume, and `suggested` those that the search has needed.
        """
        proved = undecided = 0
        while proved < self._seeds:
            if undecided >= MAX_UNDECIDED * (1 + proved):
                return False
            # Z3's time varies widely between seeds, so many short tries beat a long one: the limit grows only after
            # every four failures. Tries alternate between the suggested conjuncts and all of them.
            limit = RESOURCE_LIMITS[-1] * (1 + undecided // 4) // 2
            conjuncts = usable if undecided % 2 else suggested
            follows = self._solver.solve(condition, conjuncts, FIRST_RECHECK_SEED + proved + undecided, limit).follows
            if follows is None:
                undecided += 1
            elif not follows:
                return False
            else:
                proved += 1
                if proved == 1:
                    self.confirmed[condition] = conjuncts
        if undecided:
            self.hard.add(condition)
        return proved > 0

    def conclude(self) -> list[str]:
        """Return the proved properties. Raises InvalidProof if Z3 also derives that nothing is sent, or delivered."""
        if self._proved and any(all(map(self._follows, group)) for group in self._theory.vacuity_checks):
            raise InvalidProof("the hypotheses of the proof contradict each other")
        return list(self._proved)

    def _follows(self, condition: Condition) -> bool | None:
        usable = condition.select_usable(dict.fromkeys(self.invariant))
        return self._solver.solve(condition, usable, 0, RESOURCE_LIMITS[0]).follows
