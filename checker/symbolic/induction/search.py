"""Searches for an inductive invariant, working back from the goals to the conjuncts that their proofs use.

A candidate that some step does not preserve is dropped, and weaker candidates replace it. This is the Houdini algorithm
of Flanagan and Leino, restricted to the conjuncts that are needed.
"""

from __future__ import annotations

from collections.abc import Callable, Sequence
from dataclasses import dataclass, field
from functools import cache

from ..lifting.solver import Reply, decide
from ..lifting.terms import Term
from .conditions import Condition, Theory
from .guesses import Fact, Guesses

ATTEMPTS = (100_000, 300_000, 1_000_000, 2_000_000)
"""Z3's resource limit for each successive attempt at a condition. Each attempt uses another seed."""
MOST_MISSED = 10
"""How many seeds may hit the resource limit for each seed that must confirm a condition."""
MOST_LOST = 10
"""The search gives up after dropping this many candidates."""


@dataclass
class Argument:
    """`conjuncts` form an inductive invariant that implies the goals, unless a condition has `failed`.

    `uses` maps each condition to the conjuncts that its proof uses.
    """

    facts: list[Fact] = field(default_factory=list)
    uses: dict[Condition, tuple[Fact, ...]] = field(default_factory=dict)
    failed: Condition | None = None


class Search:
    """Proves goals about one algorithm. `dropped` maps each abandoned candidate to the condition that failed.

    `effort` multiplies all limits. Every method raises TimeoutError after the `deadline`, a `time.monotonic()`.
    """

    def __init__(
        self, conditions: Theory, guesses: Sequence[Guesses], hints: Sequence[Fact], tick: Callable[[str], None],
        effort: int = 1, deadline: float | None = None,
    ) -> None:  # fmt: skip
        self.conditions, self.guesses, self.hints, self.tick = conditions, guesses, hints, tick
        self.effort, self.deadline = effort, deadline
        self.lost: dict[Fact, Condition] = {}
        self.hard: set[Condition] = set()
        self.confirmed: dict[Condition, tuple[Fact, ...]] = {}
        """The conditions that `recheck` has proved again, each with the conjuncts that Z3 was given."""
        self._keeping = cache(conditions.keeping)
        self._proofs: dict[Condition, tuple[Fact, ...]] = {}
        self._replies: dict[tuple[Condition, tuple[Fact, ...], int, int], Reply] = {}

    def candidates(self) -> list[Fact]:
        """Return the strongest candidates that hold in the samples and have not been dropped."""
        lost: set[Term] = {fact.template or fact.formula for fact in self.lost}
        guessed = [fact for one in self.guesses for fact in one.strongest(lost)]
        return [*guessed, *(hint for hint in self.hints if hint not in self.lost)]

    def gives_up(self) -> bool:
        """Return whether so many candidates have been dropped that the search should end."""
        return len(self.lost) >= MOST_LOST * self.effort

    def argue(self, goals: Sequence[Condition], wanted: Sequence[Fact] = ()) -> Argument:
        """Look for an inductive invariant that contains the `wanted` conjuncts and implies the goals."""
        while True:
            found, candidates = Argument(list(wanted)), list(dict.fromkeys([*self.candidates(), *wanted]))
            todo: list[tuple[Fact | None, Condition]] = [(None, goal) for goal in goals]
            todo += [(None, condition) for fact in wanted for condition in self._keeping(fact)]
            serves: dict[Fact | None, Condition] = {}
            for fact, condition in todo:
                used = self._proof(condition, candidates)
                if used is None:
                    if fact is None or self.gives_up():
                        return Argument(failed=serves.get(fact, condition))
                    self.lost[fact] = condition
                    break
                found.uses[condition] = used
                for new in (one for one in used if one not in found.facts):
                    found.facts.append(new)
                    serves[new] = serves.get(fact, condition)
                    todo += [(new, kept) for kept in self._keeping(new)]
            else:
                return found

    def _proof(self, condition: Condition, candidates: list[Fact]) -> tuple[Fact, ...] | None:
        if condition in self._proofs and set(self._proofs[condition]) <= set(candidates):
            return self._proofs[condition]
        return self._from(condition, candidates, ATTEMPTS)

    def _from(self, condition: Condition, candidates: list[Fact], works: Sequence[int]) -> tuple[Fact, ...] | None:
        usable = tuple(fact for fact in candidates if fact.holder in condition.holders)
        for facts, attempts in ((tuple(x for x in usable if not x.doubtful), works[:3]), (usable, works)):
            for seed, work in enumerate(attempts):
                follows, used = self._ask(condition, facts, seed, work)
                if follows is False:
                    break
                if follows:
                    self._proofs[condition] = self._fewer(condition, tuple(facts[i] for i in used))
                    return self._proofs[condition]
        return None

    def _fewer(self, condition: Condition, used: tuple[Fact, ...]) -> tuple[Fact, ...]:
        """Remove the conjuncts that Z3 used without need: each would have to be proved, and read by the user."""
        settled = {fact for facts in self._proofs.values() for fact in facts}
        for fact in reversed(used):
            if fact in used and fact not in settled:
                others = tuple(one for one in used if one is not fact)
                follows, places = self._ask(condition, others, 0, ATTEMPTS[0] // 2)
                used = tuple(others[i] for i in places) if follows else used
        return used

    def is_vacuous(self, facts: Sequence[Fact]) -> bool:
        """Return whether Z3 derives from the axioms and these conjuncts that nothing is ever sent, or delivered."""

        def follows(one: Condition) -> bool | None:
            return self._ask(one, tuple(dict.fromkeys(x for x in facts if x.holder in one.holders)), 0, ATTEMPTS[0])[0]

        return any(all(map(follows, group)) for group in self.conditions.absurd)

    def _ask(self, condition: Condition, facts: tuple[Fact, ...], seed: int, work: int) -> Reply:
        key = condition, facts, seed, work
        if key not in self._replies:
            self.tick(f"question {len(self._replies) + 1}, about {condition.step}: {condition.text}")
            question = self.conditions.question(condition, facts)
            self._replies[key] = decide(*question, work=work * self.effort, seed=seed, deadline=self.deadline)
        return self._replies[key]

    def unconfirmed(self, argument: Argument, goals: Sequence[Condition], seeds: int) -> Condition | None:
        """Prove everything again from the final conjuncts with new seeds; return the first failing condition, or None.

        So a bug in `find_invariant` cannot yield a false proof. Each condition must be proved with `seeds` different
        seeds. A seed with which Z3 hits its resource limit is replaced, and the condition is added to `hard`.
        """
        for condition in (*goals, *(one for fact in argument.facts for one in self._keeping(fact))):
            usable = tuple(fact for fact in argument.facts if fact.holder in condition.holders)
            used = tuple(fact for fact in argument.uses.get(condition, ()) if fact in usable)
            answers: list[bool | None] = []
            while answers.count(True) < seeds:
                missed = answers.count(None)
                if False in answers or missed >= MOST_MISSED * (1 + answers.count(True)):
                    return condition
                work = ATTEMPTS[-1] * (1 + missed // 4) // 2
                facts = usable if missed % 2 else used
                answers.append(self._ask(condition, facts, 100 + len(answers), work).follows)
                if answers[-1] and answers.count(True) == 1:
                    self.confirmed[condition] = facts
            if None in answers:
                self.hard.add(condition)
        return None
