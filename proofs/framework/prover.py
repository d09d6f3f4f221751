"""Prove theorems with Z3: each condition with every seed, and each non-vacuity check once. Results are cached.

A condition (see `theorem`) counts only if all random seeds agree, so that no proof rests on a lucky search. A
*non-vacuity check* asks Z3 to satisfy the hypotheses, since contradictory ones would prove anything.
Many theorems rest on the same inductive invariant; the cache lets them share its conditions.
"""

import math
import time
from collections.abc import Callable, Iterable, Iterator, Sequence
from dataclasses import dataclass, field
from typing import Any

import z3

from .conditions import SEEDS, TIMEOUT_SECONDS, Condition, ConditionResult, decide, find_model
from .solver import DeadlineExceeded, defer_signals
from .steps import ALL_STEPS
from .theorem import Induction, Theorem, Witness


@dataclass(frozen=True)
class Proof:
    """The result for a theorem: proved, open, or refuted (false as the paper prints it; any repair is proved).

    `conditions` counts the conditions decided. `unproved` names those that lack the expected verdict with some seed,
    and the failed non-vacuity checks. `seconds` is the time taken, without conditions already decided in this session.
    """

    theorem: Theorem
    verdict: str
    conditions: int
    unproved: tuple[str, ...]
    seconds: float
    evaluated: int = 0
    """The conditions that bear on the verdict: those to refute if the theorem has a refutation, else all."""


@dataclass
class Prover:
    """Proves theorems with these seeds. It calls `on_condition` with each condition's name before deciding it.

    By default only Z3's resource limits apply. A condition is also open after `seconds` with one seed, and `prove`
    raises DeadlineExceeded after the `deadline`, a `time.monotonic()` value.
    """

    seeds: Sequence[int] = SEEDS
    seconds: float = TIMEOUT_SECONDS
    on_condition: Callable[[str], None] = lambda name: None
    deadline: float = math.inf
    decided: list[tuple[Condition, str]] = field(default_factory=list, init=False)
    """Each condition decided so far, with its verdict, which is open unless all seeds agree."""
    # Caches, by the name of an induction.
    _inductions: dict[str, list[Condition]] = field(default_factory=dict)
    _witnesses: dict[str, list[Witness]] = field(default_factory=dict)
    # Caches, by the name of a condition or a non-vacuity check.
    _results: dict[str, tuple[ConditionResult, ...]] = field(default_factory=dict)  # one for each seed
    _is_satisfiable: dict[str, bool] = field(default_factory=dict)

    def prove(self, claim: Theorem) -> Proof:
        """Prove or refute a theorem. Ctrl-C raises KeyboardInterrupt; finished conditions stay cached."""
        with defer_signals():
            return self._prove(claim)

    def _prove(self, claim: Theorem) -> Proof:
        started = time.perf_counter()
        # `rests_on` are the inductive invariants that the theorem assumes, so they must be proved with it.
        of_inductions = [c for induction in claim.rests_on for c in self._conditions(induction)]
        conditions = [*of_inductions, *claim.conditions(ALL_STEPS)]
        to_refute = [] if claim.refutation is None else list(claim.refutation.conditions())
        # A refuted claim has both kinds: `conditions` prove its repair, and `to_refute` state it as printed.
        unproved = [c.name for c in conditions if not self._all_seeds_give(c, "proved")]
        unproved += [c.name for c in to_refute if not self._all_seeds_give(c, "refuted")]
        unproved += [name for name, formulas in self._vacuity_checks(claim) if not self._has_model(name, formulas)]
        expected = "refuted" if claim.refutation else "proved"
        to_decide = to_refute if claim.refutation else conditions
        verdict = "open" if unproved or not to_decide else expected
        count = len(conditions) + len(to_refute)
        return Proof(claim, verdict, count, tuple(unproved), time.perf_counter() - started, len(to_decide))

    def _conditions(self, induction: Induction[Any]) -> list[Condition]:
        """Return the conditions of an induction, building them only once."""
        if induction.name not in self._inductions:
            self._inductions[induction.name] = induction.conditions()
        return self._inductions[induction.name]

    def _vacuity_checks(self, claim: Theorem) -> Iterator[Witness]:
        """Yield the theorem's non-vacuity checks, building those of each induction only once."""
        for induction in claim.rests_on:
            if induction.name not in self._witnesses:
                self._witnesses[induction.name] = induction.witnesses()
            yield from self._witnesses[induction.name]
        yield from claim.witness()

    def _all_seeds_give(self, condition: Condition, verdict: str) -> bool:
        """Return whether every seed gives this verdict. False if there are no seeds."""
        return {answer.verdict for answer in self._decide(condition)} == {verdict}

    def _decide(self, condition: Condition) -> tuple[ConditionResult, ...]:
        """Return the condition's result for each seed. The cache identifies conditions by name."""
        if condition.name not in self._results:
            self.on_condition(condition.name)
            results = tuple(decide(condition, seed, self._seconds_left()) for seed in self.seeds)
            verdicts = {answer.verdict for answer in results}
            if "open" in verdicts:
                self._check_deadline()
            self._results[condition.name] = results
            self.decided.append((condition, verdicts.pop() if len(verdicts) == 1 else "open"))
        return self._results[condition.name]

    def _has_model(self, name: str, formulas: Iterable[z3.BoolRef]) -> bool:
        """Return whether a non-vacuity check passes: its formulas are satisfiable, so the hypotheses can hold."""
        if name not in self._is_satisfiable:
            self.on_condition(name)
            found = find_model(formulas, self.seeds[0], self._seconds_left())
            if found is None:
                self._check_deadline()
            self._is_satisfiable[name] = found is not None
        return self._is_satisfiable[name]

    def _seconds_left(self) -> float:
        """Return the time limit for the next query."""
        self._check_deadline()
        return min(self.seconds, self.deadline - time.monotonic())

    def _check_deadline(self) -> None:
        """Raise DeadlineExceeded if less time is left than Z3's timer can resolve."""
        if self.deadline - time.monotonic() < 0.002:
            raise DeadlineExceeded("timeout")
