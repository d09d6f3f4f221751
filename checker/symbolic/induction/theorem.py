"""Drives the proof of a model for any number of processes. The verdict is proved, violated, open or unsupported.

It model-checks a small bound, then tries each strategy: sample runs, infer an invariant, recheck it without Z3, and
test the result in long runs. If no proof is found, it searches larger runs for a counterexample.
"""

from __future__ import annotations

import time
from collections.abc import Callable, Sequence
from copy import copy
from dataclasses import replace
from itertools import tee
from typing import Any

from precede.proofs.answering import signals_between_questions

from ...answer import Answer, answer
from ...engine import Limits
from ...errors import STUCK, VIOLATED, UsageError
from ...progress import progress_text
from ...properties import UserProperty, name_of, select_properties
from ...question import Question
from ...report import why_incomplete
from ...seeking.blocked_senders import find_blocked_sender
from ...seeking.found import seek
from ...seeking.shrinking import Shrinking
from ...seeking.smallest import recorded
from ...stop_reason import INTERRUPTED, Stopped, StopReason
from ..lifting.algorithm import CONTROL, STATE
from ..lifting.values import Outside
from ..long_runs import run_long
from ..smtlib import Query, render_terms
from . import stated
from .approach import Approach
from .approaches import approaches
from .conditions import Condition, Theory
from .guesses import Fact
from .outcome import OUR_FAULT, Outcome
from .samples import Samples
from .weak_search import needs_order

PROVABLE = ("CausalOrder", "Delivery", "Integrity", "NoNeedlessDelay", "Minimality")
SOUGHT = ((3, 12), (4, 8), (6, 8))
"""The numbers of processes and sends at which a counterexample is searched for when no proof is found."""
SOUGHT_RUNS = 60
FIRST_STATES = 100_000
"""Signals can blow up the state space. More states are explored only if the model can be translated."""


def hints_of(question: Question, given: Sequence[Any]) -> list[UserProperty]:
    """Load hints given as functions or as names such as file.py:function. Raises UsageError for other names."""
    found = []
    calls = question.calls
    for hint in select_properties(given, calls.model, calls.loaded.name, beside=question.properties) if given else ():
        if isinstance(hint, str):
            raise UsageError(f"--hint {hint}: give path/to/file.py:function, or write --property {hint}")
        found.append(hint)
    return found


def prove_model(
    question: Question, hints: Sequence[UserProperty] = (), *, seeds: int = 3, effort: int = 1,
    seconds: float | None = None, on_text: Callable[[str], None] = lambda text: None,
) -> Outcome:  # fmt: skip
    """Prove CausalOrder and the problem's properties for any number of processes and messages.

    CausalOrder is left out if the model does not claim it and the problem names other properties. The problem's bound
    applies to the explorations before and after the proof. `hints` are further candidates for the invariant. `effort`
    multiplies Z3's resource limits. After `seconds`, or at Ctrl-C, the outcome is open. Raises UsageError for
    assumptions or properties that no proof covers, and the errors of a model or a property.
    """
    bounds = question.bounds
    if any(bounds.faults) or bounds.self_addressed != "forbidden" or bounds.groups or question.scenario:
        raise UsageError("a proof covers no faults, groups, scenarios or messages to oneself: use `precede check`")
    for name in question.properties:
        if isinstance(name, str) and name not in PROVABLE:
            raise UsageError(f"{name} cannot be proved: choose among {', '.join(PROVABLE)} with --property")
    if question.calls.model.semantic and "Minimality" in question.properties:
        raise UsageError("Minimality cannot be proved under semantic order: name other properties with --property")
    if needs_order(question):
        question = replace(question, properties=tuple(dict.fromkeys(("CausalOrder", *question.properties))))
    outcome, started = Outcome(question, seeds), time.monotonic()
    try:
        _Attempt(outcome, hints, effort, None if seconds is None else started + seconds, on_text).run()
    except (TimeoutError, KeyboardInterrupt) as stop:
        outcome.stopped = (
            Stopped("the time limit was reached", StopReason.TIME_LIMIT)
            if isinstance(stop, TimeoutError)
            else INTERRUPTED
        )
        outcome.outside = None  # one theory may have refused the model, but another was still being tried
    except Outside as error:
        outcome.outside = error
    outcome.seconds = time.monotonic() - started
    return outcome


def _query(theory: Theory, condition: Condition, facts: Sequence[Fact], verdict: str) -> Query:
    usable = [fact for fact in facts if fact.holder in condition.holders]
    name = f"{condition.step}: {condition.text}"
    return Query(name, verdict, lambda: render_terms(*theory.question(condition, usable)))


class _Attempt:
    """Fills in an outcome. Nothing counts as proved before the last check has passed."""

    def __init__(
        self, outcome: Outcome, hints: Sequence[UserProperty], effort: int, deadline: float | None,
        on_text: Callable[[str], None],
    ) -> None:  # fmt: skip
        self.outcome, self.question, self.hints = outcome, outcome.question, hints
        self.effort, self.deadline, self.on_text = effort, deadline, on_text
        self.loaded, self.bounds = self.question.calls.loaded, self.question.bounds

    def _tick(self, text: str) -> None:
        self.on_text(text)
        self._left()

    def _left(self) -> float | None:
        left = None if self.deadline is None else self.deadline - time.monotonic()
        if left is not None and left <= 0:
            raise TimeoutError
        return left

    def _explored(
        self, question: Question, properties: Sequence[str | UserProperty], most: int | None = None
    ) -> Answer:
        asked = replace(question, properties=tuple(properties), limits=Limits(most, self._left()))
        return answer(asked, lambda progress: self.on_text(progress_text(progress)))

    def run(self) -> None:
        outcome, question = self.outcome, self.question
        judged = [*question.properties, *(h for h in self.hints if h.name not in outcome.names)]
        ways, ahead = tee(approaches(question, self.hints, self._tick))
        first = self._explored(question, judged, None if self.loaded.model.direct else FIRST_STATES)
        if first.result.verdict == "incomplete" and first.result.stop_reason is StopReason.STATE_LIMIT:
            if all(isinstance(way, Outside) for way in ahead):
                self._follow(next(ways))
                return
            first = self._explored(question, judged)
        outcome.sending = first.result.sending
        if first.result.verdict == "violated":
            outcome.violated = [p.name for p in first.result.properties if p.verdict == "violated"]
            outcome.trace, outcome.violation_code = first.trace, first.result.exit_code
            return
        if first.result.verdict != "holds":
            outcome.stopped = why_incomplete(first.result)
            return
        outcome.holds_within_bound = True
        untried = copy(outcome)
        self._follow(next(ways))
        while outcome.verdict not in ("proved", "violated") and not outcome.stopped and (way := next(ways, None)):
            other = replace(untried, reasons={}, uses={})
            _Attempt(other, self.hints, self.effort, self.deadline, self.on_text)._follow(way)
            if not other.outside and (outcome.outside or other.violated or len(other.proved) > len(outcome.proved)):
                vars(outcome).update(vars(other))
            outcome.stopped = other.stopped
        if outcome.verdict == "open" and not outcome.stopped:
            self._seek()
        if outcome.proved and not outcome.violated and not outcome.stopped:
            self._seek_blocked_sender()

    def _seek_blocked_sender(self) -> None:
        """Look beyond the bound for a blocked sender, which would make the theorem true but useless."""
        sending = self.outcome.sending
        if sending and not sending.blocked and (explanation := find_blocked_sender(self.question.calls, self._tick)):
            self.outcome.sending = sending._replace(blocked=True, explanation=explanation)

    def _follow(self, way: Approach[Any] | Outside) -> None:
        """Sample runs, search for an invariant, and check it again."""
        try:
            if isinstance(way, Outside):
                raise way
            if self._are_correct(samples := way.samples()):
                proved, facts = self._induction(way, samples)
                if proved and self._holds_when_explored(way, facts) and self._holds_in_long_runs(proved):
                    self.outcome.proved, self.outcome.invariant = proved, facts
        except Outside as error:
            self.outcome.outside = error

    def _are_correct(self, samples: Samples) -> bool:
        """Record the statistics of the random runs; return False if one of them violates a property."""
        outcome = self.outcome
        outcome.calls, outcome.values = samples.calls, samples.values
        for name, (bounds, schedule) in samples.violations.items():
            if name in outcome.names:
                shrinking = Shrinking(self.loaded, name, lambda: False, self.on_text)
                small = shrinking.shrink(shrinking.start(bounds, schedule))
                outcome.violated, outcome.trace = [name], recorded(self.loaded, small, name, "precede prove")
                return False
        return True

    def _induction(self, way: Approach[Any], samples: Samples) -> tuple[list[str], list[Fact]]:
        """Search for the invariant; return the properties that Z3 proves, and their joint invariant."""
        outcome, model = self.outcome, self.loaded.model
        own = [p for p in (*self.question.properties, *self.hints) if not isinstance(p, str)]
        wanted = {p.name: [way.fact_of(p)] for p in own}
        hints = [fact for (fact,) in wanted.values()]
        if "Minimality" in outcome.names and self.question.calls.has_facts():
            wanted["Minimality"] = stated.minimality(model, way.lifted)
        search = way.search(samples, hints, self.effort, self.deadline)
        outcome.notes, outcome.lemmas = way.notes, way.lemmas
        outcome.lost, outcome.guessed, goals = search.lost, search.candidates(), search.conditions.goals
        proved, facts, decided = [], list[Fact](), outcome.uses
        queries: dict[Condition, Query] = {}
        with signals_between_questions():
            for name in outcome.names:
                if name not in goals and name not in wanted:
                    outcome.reasons[name] = "the model does not say what it asserts (state_facts, packet_facts)"
                    continue
                argument = search.argue(goals.get(name, ()), wanted.get(name, ()))
                if failed := argument.failed or search.unconfirmed(argument, goals.get(name, ()), outcome.seeds):
                    outcome.reasons[name] = f"not shown at {failed.where}: {failed.text}"
                    queries.setdefault(failed, _query(search.conditions, failed, search.candidates(), "open"))
                    if name == "CausalOrder":
                        break
                else:
                    proved.append(name)
                    facts += argument.facts
                    decided |= argument.uses
                    queries |= {c: _query(search.conditions, c, search.confirmed[c], "proved") for c in argument.uses}
            if proved and search.is_vacuous(facts):
                outcome.stopped, proved = f"the hypotheses of the proof contradict each other; {OUR_FAULT}", []
        outcome.conditions, outcome.hard = len(decided), len(decided.keys() & search.hard)
        outcome.queries = list(queries.values())
        order = [*search.candidates(), *facts]
        return proved, sorted(set(facts), key=order.index)

    def _holds_when_explored(self, way: Approach[Any], facts: list[Fact]) -> bool:
        """Evaluate the invariant on the Python model in every run within the bound, without Z3 or the translation."""

        def holds(holder: str, **about: Any) -> bool:
            worlds = way.worlds(**about)
            self.outcome.explored += 1
            return all(world.value(fact.formula) for world in worlds for fact in facts if fact.holder == holder)

        wrong = f"the invariant that Z3 proved is false in a run; {OUR_FAULT}"
        for is_true in way.judged(facts, self.outcome.global_sends):
            self.outcome.global_states += 1
            if not is_true:
                self.outcome.stopped = wrong
                return False
        if not any(map(way.is_local, facts)):
            return True
        result = self._explored(way.question, [
            UserProperty("the invariant of states", "state", frozenset({"process", "state", "past"}),
                         lambda process, state, past: holds(STATE, state=(process, state, past))),
            UserProperty("the invariant of copies", "packet", frozenset({"packet", "past"}),
                         lambda packet, past: holds(CONTROL, copy=(packet, past))),
        ]).result  # fmt: skip
        if result.verdict != "holds":
            self.outcome.stopped = wrong if result.verdict == "violated" else why_incomplete(result)
        return result.verdict == "holds"

    def _holds_in_long_runs(self, proved: Sequence[str]) -> bool:
        """Test the properties that Z3 proved on the Python model, far beyond the bound."""
        outcome, calls = self.outcome, self.question.calls
        properties = [item for item in self.question.properties if name_of(item) in proved]
        outcome.long_runs = runs = run_long(calls, properties, self.effort, self._tick)
        if runs.violation:
            outcome.violated = [name_of(runs.violation.item)]
            outcome.violation_code = STUCK if runs.violation.item == "Delivery" else VIOLATED
            outcome.trace = runs.record_trace(calls)
        return runs.violation is None

    def _seek(self) -> None:
        """Search larger runs for a violation of the properties that are still open."""
        outcome = self.outcome
        settled = [*outcome.proved, *([] if self.question.calls.has_facts() else ["Minimality"])]
        left = tuple(p for p, name in zip(self.question.properties, outcome.names, strict=True) if name not in settled)
        for processes, sends in SOUGHT if left else ():
            bounds = replace(self.bounds, processes=processes, sends=sends, sends_per_process=None)
            runs = SOUGHT_RUNS * self.effort
            found = seek(self.loaded, bounds, left, runs=runs, seconds=self._left(), on_text=self.on_text)
            if found.violations:
                outcome.violated, outcome.trace = list(found.violations), found.shortest
                outcome.violation_code = found.exit_code
                return
            if found.sought.runs < runs:
                outcome.stopped = found.sought.stopped or None
                return
