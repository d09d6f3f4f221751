"""Drives the proof of a model for any number of processes: `prove_model` is the entry point of `precede prove MODEL`.

`_ProofAttempt.run` goes through these stages:

1. Model-check a small bound, and take the small samples beyond it, to find simple bugs first.
2. Try each strategy (strategies.py): let it propose an invariant, check that, and test it without Z3 (trial.py).
3. If a property stays open, or the model is refused, search larger runs for a counterexample.

searches.py has the stages that only run the Python model. Most theories assume causal order. If the user has not asked
for it, it is an *auxiliary lemma*: it is proved first, but it gets no verdict, and its failure only leaves the other
properties open. The first attempt leaves bookkeeping out of the formulas: the fields on which no step depends.
"""

import time
from collections.abc import Callable, Iterator, Sequence
from contextlib import closing, nullcontext, suppress
from copy import copy
from dataclasses import replace
from itertools import tee
from typing import Any

from precede.checker.core.limits import poll_stuck_calls
from precede.checker.core.problem import Problem
from precede.checker.core.properties import UserProperty, property_name, select_properties
from precede.checker.core.property_records import CAUSAL_ORDER, MINIMALITY, Incidental
from precede.checker.search.outcome import CheckOutcome
from precede.checker.support.errors import ModelError, UsageError
from precede.checker.support.stop_reason import INTERRUPTED, Stopped, StopReason
from precede.checker.support.verdicts import Verdict
from ..trusted.assumptions import AT_SEND_LEMMA
from ..trusted.requirements import PROVABLE, require_provable
from ..trusted.symexec.context import Bookkeeping, ignoring_bookkeeping
from ..trusted.symexec.errors import FieldIsUsed, Unsupported
from ..trusted.symexec.translation.handlers import SymbolicProtocol
from ..trusted.theories import user_properties
from ..trusted.theories.user_properties import find_unprovable
from .base.strategy import Strategy
from .explanation.hold_back import explain_refusal
from .findings import NEEDS_CAUSAL_ORDER
from .induction import find_determined
from .outcome import Outcome
from .searches import INITIAL_STATE_LIMIT, Searches, with_bounds
from .strategies import choose_strategies
from .trial import StrategyTrial

LEMMA_IS_FALSE = f"{NEEDS_CAUSAL_ORDER}, which the model does not keep"
NEEDS_LATE_OWN_COPIES = "only a model that is also right with --self network has a proof, and this one is not"
NEEDS_DIRECT = "only a direct model has proofs of built-in properties without causal order"
REFUTED_EARLY = "a run violates it, so no proof was tried"
TIMED_OUT = Stopped("the time limit was reached", StopReason.TIME_LIMIT)
RELAY_STATE_LIMIT = 1_000_000
"""If relays or crashes give more states than this with two sends, the default bound is a single send."""


def load_hints(problem: Problem, hints: Sequence[Any]) -> list[UserProperty]:
    """Load hints given as functions or as names such as file.py:function. Raises UsageError for other names."""
    found = []
    calls = problem.calls
    if hints:
        for hint in select_properties(hints, calls.model, calls.loaded.name, beside=problem.properties):
            if isinstance(hint, str):
                raise UsageError(f"--hint {hint}: give path/to/file.py:function, or write --property {hint}")
            found.append(hint)
    return found


def prove_model(
    problem: Problem,
    hints: Sequence[UserProperty] = (),
    *,
    seeds: int = 3,
    effort: int = 1,
    seconds: float | None = None,
    on_text: Callable[[str], None] = lambda text: None,
    may_lower_sends: bool = False,
    keep_induction: bool = False,
    tests_refused: bool = False,
    tests_open: bool = True,
    has_default_bound: bool = False,
    takes_samples: bool = False,
) -> Outcome:
    """Prove the problem's properties, and CausalOrder if the model claims it, for any number of processes and messages.

    SendProgress is among them if the problem `checks_senders`. No other property gets a verdict, except a hint that is
    violated. The problem's bound applies only to the searches before and after the proof. If it allows a crash, the
    proof covers any number of them.

    - `hints` are further candidates for the invariant.
    - Z3 must confirm the proof under so many random `seeds`, and `effort` multiplies its resource limits.
    - After `seconds`, or at Ctrl-C, the outcome is open.
    - `may_lower_sends` gives the searches fewer sends if relays or crashes make them large.
    - `keep_induction` keeps the samples and the search, which are large, in the outcome, for `explain_outcome`.
    - `tests_refused` searches for a counterexample even if the model cannot be translated.
    - `tests_open` searches for one if a property stays open.
    - `has_default_bound` lets that search cover all that a plain `precede check` does.
    - With `takes_samples`, the small sizes of the samples beyond the bound come before the proof.

    Raises UsageError for assumptions or properties that no proof covers, and the errors of a model or a property.
    """
    require_provable(problem)
    if CAUSAL_ORDER.name in (*problem.calls.model.claims, *problem.properties):  # it comes first, as others rely on it
        problem = replace(problem, properties=tuple(dict.fromkeys((CAUSAL_ORDER.name, *problem.properties))))
    outcome, started = Outcome(problem, seeds), time.monotonic()
    searches = Searches(outcome, effort, None if seconds is None else started + seconds, on_text)
    searches.has_default_bound = has_default_bound
    attempt = _ProofAttempt(searches, hints)
    # The time limit must also end a call of the model that never returns.
    time_limit = nullcontext() if seconds is None else poll_stuck_calls(lambda _: searches.seconds_left())
    is_refusal_final = False
    try:
        with time_limit, closing(searches.long_runs):
            try:
                with ignoring_bookkeeping() as attempt.bookkeeping:
                    attempt.run(may_lower_sends, tests_open, takes_samples)
            except Unsupported as error:
                outcome.outside = error
            if outcome.outside and not outcome.outside.is_in_property:
                outcome.outside = explain_refusal(outcome.outside, problem)
            is_refusal_final = True
            if tests_refused and outcome.verdict == Verdict.UNSUPPORTED and not outcome.stopped:
                searches.test_refused_model()
    except (TimeoutError, KeyboardInterrupt) as stop:
        outcome.stopped = TIMED_OUT if isinstance(stop, TimeoutError) else INTERRUPTED
    searches.record_long_runs()
    if outcome.violated or not is_refusal_final:  # one theory may have refused while another was still being tried
        outcome.outside = None
    if not keep_induction:
        outcome.induction = None
    outcome.seconds = time.monotonic() - started
    return outcome


def _without_faults(problem: Problem) -> Problem:
    """Return the problem in which nothing fails. Its invariant also holds with crashes; see `Theory.goals_of`."""
    return with_bounds(problem, problem.bounds.without_faults()) if problem.bounds.crashes else problem


def _explains_more(new: Outcome, old: Outcome) -> bool:
    """Return whether, of two attempts that prove nothing, only the new one has found what some variable means."""
    if new.proved or old.proved or old.rewrite or new.stopped:
        return False
    return _has_meanings(new) and not _has_meanings(old)


def _has_meanings(outcome: Outcome) -> bool:
    return any(symbol for conjunct in outcome.guessed for symbol in find_determined(conjunct))


def _has_hit_state_limit(bounded: CheckOutcome) -> bool:
    return bounded.result.verdict == Verdict.INCOMPLETE and bounded.result.stop_reason is StopReason.STATE_LIMIT


class _ProofAttempt:
    """Fills in an outcome, stage by stage. `run` is the entry point."""

    def __init__(self, searches: Searches, hints: Sequence[UserProperty]) -> None:
        self.searches, self.hints = searches, hints
        self.outcome, self.problem = searches.outcome, searches.outcome.question
        self.loaded = self.problem.calls.loaded
        self.bookkeeping = Bookkeeping(is_enabled=False)
        """Which fields the translation has left out (`untracked`), and which it must keep (`used`)."""
        self.is_lemma_refuted: bool | None = None
        """Whether model checking has found a violation of CausalOrder as a lemma; None until it has been asked."""

    def run(self, may_lower_sends: bool = False, tests_open: bool = True, takes_samples: bool = False) -> None:
        """Model-check the small bound, keep the best outcome of the strategies, then search larger runs."""
        outcome = self.outcome
        self.searches.start_long_runs()
        # Creating a strategy translates the model, so they are made on demand. `lookahead` peeks without using one up.
        strategies, lookahead = tee(self._all_strategies())
        properties = [*self.problem.properties, *(hint for hint in self.hints if hint.name not in outcome.names)]
        max_states = None if self.loaded.model.direct else INITIAL_STATE_LIMIT
        bounded = self.searches.model_check(self.problem, properties, max_states)
        unprovable = find_unprovable([*self.problem.properties, *self.hints])
        if _has_hit_state_limit(bounded):  # a longer check is worth its time only if the model can be translated
            if unprovable:
                raise unprovable
            first = next((strategy for strategy in lookahead if not isinstance(strategy, Unsupported)), None)
            if first is None and (obstacle := next(strategies, None)):  # no proof can follow: report why
                if takes_samples:  # they also show if the model is made for one size, with which it may be translated
                    self.searches.take_short_samples()
                if not self.searches.long_runs.violated:
                    StrategyTrial(self.searches, self.hints).run(obstacle)
                return
            bounded = self._continue_large_check(bounded, properties, first, may_lower_sends)
        self.searches.record_bounded_check(bounded)
        if not outcome.holds_within_bound:
            return
        if takes_samples:
            self.searches.take_short_samples()
        refuted = self.searches.long_runs.violated
        # After another property that the user has claimed or named, CausalOrder is still worth its proof.
        chosen = {property_name(item) for item in self.problem.properties if not isinstance(item, Incidental)}
        if refuted and (CAUSAL_ORDER.name in refuted or not set(refuted) < chosen):
            outcome.reasons = dict.fromkeys(refuted, REFUTED_EARLY)
            return
        if unprovable:
            raise unprovable
        if self.problem.bounds.self_addressed == "at-send":
            self._prove_with_late_own_copies()
        else:
            self._try_strategies(strategies)
        if self.is_lemma_refuted:
            self._explain_refuted_lemma()
        if tests_open and outcome.verdict != Verdict.UNSUPPORTED:
            self._search_counterexample()
            self.searches.finish_long_runs()

    def _prove_with_late_own_copies(self) -> None:
        """Prove the model under `--self network`. Its runs include those in which each own copy is received at once."""
        outcome, searches = self.outcome, self.searches
        with suppress(ModelError, UsageError):  # the model fails in that mode, or forbids it
            problem = with_bounds(self.problem, replace(self.problem.bounds, self_addressed="network"))
            seeds, effort, seconds = outcome.seeds, searches.effort, searches.seconds_left()
            wider = prove_model(
                problem, self.hints, seeds=seeds, effort=effort, seconds=seconds, on_text=searches.on_text
            )
            if not wider.violated:
                vars(outcome).update(vars(wider), question=self.problem)
                outcome.lemmas = [*wider.lemmas, AT_SEND_LEMMA]
                return
        outcome.reasons = dict.fromkeys(outcome.names, NEEDS_LATE_OWN_COPIES)

    def _lower_sends(self) -> None:
        """Allow one send less in all explorations from now on."""
        bounds = self.problem.bounds
        self.problem = self.outcome.question = with_bounds(self.problem, replace(bounds, sends=bounds.sends - 1))

    def _continue_large_check(
        self,
        bounded: CheckOutcome,
        properties: Sequence[str | UserProperty],
        strategy: Strategy[Any] | None,
        may_lower_sends: bool,
    ) -> CheckOutcome:
        """Finish a check that has hit its state limit: with fewer sends if relays or crashes are the cause."""
        encoding = strategy and strategy.encoding
        # With second copies, as in flooding, a message reaches a process in several packets, and states multiply.
        has_second_copies = isinstance(encoding, SymbolicProtocol) and encoding.traffic.second_copies
        if may_lower_sends and (has_second_copies or self.problem.bounds.crashes):
            self._lower_sends()
            bounded = self.searches.model_check(self.problem, properties, RELAY_STATE_LIMIT)
            if _has_hit_state_limit(bounded):
                self._lower_sends()
        return self.searches.model_check(self.problem, properties) if _has_hit_state_limit(bounded) else bounded

    def _all_strategies(self) -> Iterator[Strategy[Any] | Unsupported]:
        """Yield the strategies for the model without its bookkeeping, and then with it: an invariant may need it."""
        bookkeeping = self.bookkeeping
        for strategy in self._choose_strategies():
            if isinstance(strategy, Unsupported) or not self._reads_untracked(strategy):
                yield strategy
            else:  # a property needs a field that was left out: translate again, with it
                yield from self._all_strategies()
                return
        if bookkeeping.untracked:
            bookkeeping.is_enabled = False
            yield from self._choose_strategies()

    def _choose_strategies(self) -> Iterator[Strategy[Any] | Unsupported]:
        return choose_strategies(
            _without_faults(self.problem), self.hints, self.searches.report_progress, self._may_use_lemma
        )

    def _may_use_lemma(self) -> bool:
        """Return whether CausalOrder is worth trying as a lemma: a short search finds no violation of it."""
        if self.is_lemma_refuted is None:
            problem = _without_faults(self.problem)
            result = self.searches.model_check(problem, [CAUSAL_ORDER.name], INITIAL_STATE_LIMIT).result
            if result.stop_reason is INTERRUPTED.reason:
                raise KeyboardInterrupt
            self.is_lemma_refuted = result.verdict == Verdict.VIOLATED
        return not self.is_lemma_refuted

    def _explain_refuted_lemma(self) -> None:
        """Give the reason for each property that has no proof without causal order."""
        outcome = self.outcome
        for name in outcome.names:
            if name not in outcome.proved and outcome.reasons.get(name, NEEDS_CAUSAL_ORDER) == NEEDS_CAUSAL_ORDER:
                outcome.reasons[name] = LEMMA_IS_FALSE
                if name in PROVABLE and name != MINIMALITY.name and not self.loaded.model.direct:
                    outcome.rewrite = NEEDS_DIRECT

    def _reads_untracked(self, strategy: Strategy[Any]) -> bool:
        """Return whether a property or a hint reads a field that was taken for bookkeeping; it is tracked from now."""
        if not self.bookkeeping.untracked:
            return False
        try:
            with suppress(Unsupported):
                for item in (*self.problem.properties, *self.hints):
                    if not isinstance(item, str):
                        strategy.translate_property(item)
                    elif item == MINIMALITY.name and self.problem.calls.has_facts():
                        user_properties.minimality_conjuncts(self.loaded.model, strategy.encoding)
        except FieldIsUsed as error:
            self.bookkeeping.used |= error.fields
            return True
        return False

    def _try_strategies(self, strategies: Iterator[Strategy[Any] | Unsupported]) -> None:
        """Try one strategy after the other until the verdict is certain, and keep the outcome that says the most."""
        outcome, initial = self.outcome, copy(self.outcome)
        if first := next(strategies, None):
            StrategyTrial(self.searches, self.hints).run(first)
        while outcome.verdict not in (Verdict.PROVED, Verdict.VIOLATED) and not outcome.stopped:
            if not (strategy := next(strategies, None)):
                break
            # Each further strategy fills in an outcome of its own, which replaces the present one if it says more.
            other = replace(initial, reasons={}, uses={})
            StrategyTrial(self.searches.redirect(other), self.hints).run(strategy)
            says_more = outcome.outside or other.violated or len(other.proved) > len(outcome.proved)
            if (says_more or _explains_more(other, outcome)) and not other.outside:
                vars(outcome).update(vars(other))
            outcome.stopped = other.stopped

    def _search_counterexample(self) -> None:
        if self.outcome.verdict == Verdict.OPEN and not self.outcome.stopped:
            self.searches.find_counterexample()
