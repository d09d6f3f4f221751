"""From a question about a model to one of four answers: proved, violated, open, or outside the subset."""

from __future__ import annotations

import time
from collections.abc import Callable, Sequence
from contextlib import suppress
from copy import copy
from dataclasses import replace
from functools import cache
from typing import Any

from precede.proofs.answering import signals_between_questions

from ...answer import Answer, answer
from ...engine import Limits
from ...engine.limits import too_many_states
from ...errors import UsageError
from ...progress import progress_text
from ...properties import UserProperty, select_properties
from ...question import Question
from ...report import why_incomplete
from ...seeking.found import seek
from ...seeking.shrinking import Shrinking
from ...seeking.smallest import recorded
from ..lifting.algorithm import CONTROL, STATE, Algorithm, lift
from ..lifting.differences import Rebuilding
from ..lifting.looping import lift_with_loops
from ..lifting.protocol import Protocol, lift_protocol
from ..lifting.shape_types import has_groups
from ..lifting.values import Outside
from . import difference_facts, news, stated
from .buffers import collections, message_axis
from .conditions import SYSTEM, Conditions
from .guesses import Fact, Guesses
from .loop_samples import ObservedInTurns
from .meanings import slots
from .moment_proof import MomentProof, moment_proof
from .network import basics
from .network_conditions import NetworkConditions
from .network_samples import every_state, sample_protocol
from .network_search import NetworkSearch
from .outcome import Outcome
from .samples import Samples, sample, world_of
from .search import Search
from .weak_samples import WeakSamples, sample_weak
from .weak_search import WeakSearch, needs_order
from .weak_stated import WithWeakPasts

PROVABLE = ("CausalOrder", "Delivery", "Integrity", "NoNeedlessDelay", "Minimality")
SOUGHT = ((3, 12), (4, 8), (6, 8))
"""The processes and sends among which a violation is sought when no proof is found."""
SOUGHT_RUNS = 60
FIRST_STATES = 100_000
"""Signals can make the states very many. More than these are explored only of a model that is within the subset."""
OUR_FAULT = "this is a fault of precede: please report it"


def hints_of(question: Question, given: Sequence[Any]) -> list[UserProperty]:
    """The hints that functions, or names such as file.py:function, stand for. Raises UsageError for other names."""
    found = []
    for hint in select_properties(given, question.calls.model, question.calls.loaded.name) if given else ():
        if isinstance(hint, str):
            raise UsageError(f"--hint {hint}: give path/to/file.py:function, or write --property {hint}")
        found.append(hint)
    return found


def prove_model(
    question: Question, hints: Sequence[UserProperty] = (), *, seeds: int = 3, effort: int = 1,
    seconds: float | None = None, on_text: Callable[[str], None] = lambda text: None,
) -> Outcome:  # fmt: skip
    """Prove CausalOrder and the question's properties for any number of processes and messages.

    CausalOrder is left out where the model does not claim it and the question names other properties.
    The question's bound is that of the explorations before and after the proof. `hints` are further candidates for the
    invariant. `effort` multiplies the work that Z3 may do. After `seconds`, or at Ctrl-C, the outcome is open.
    Raises UsageError for assumptions or properties that no proof covers, and the errors of a model or a property.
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
    except Outside as error:
        outcome.outside = error
    except TimeoutError:
        outcome.stopped = "the time limit was reached"
    except KeyboardInterrupt:
        outcome.stopped = "interrupted"
    outcome.seconds = time.monotonic() - started
    return outcome


class _Attempt:
    """Fills in an outcome. Nothing counts as proved before the last check has passed."""

    def __init__(
        self, outcome: Outcome, hints: Sequence[UserProperty], effort: int, deadline: float | None,
        on_text: Callable[[str], None],
    ) -> None:  # fmt: skip
        self.outcome, self.question, self.hints = outcome, outcome.question, hints
        self.effort, self.deadline, self.on_text = effort, deadline, on_text
        self.loaded, self.bounds = self.question.calls.loaded, self.question.bounds
        self.is_weak = self.loaded.model.semantic or "CausalOrder" not in outcome.names
        """Whether the proof must do without causal order."""
        self.moments: MomentProof | None = None
        """Given while the proof is tried in the theory of moments."""

    def _tick(self, text: str) -> None:
        self.on_text(text)
        self._left()

    def _left(self) -> float | None:
        left = None if self.deadline is None else self.deadline - time.monotonic()
        if left is not None and left <= 0:
            raise TimeoutError
        return left

    def _explored(self, properties: Sequence[str | UserProperty], most_states: int | None = None) -> Answer:
        asked = replace(self.question, properties=tuple(properties), limits=Limits(most_states, self._left()))
        return answer(asked, lambda progress: self.on_text(progress_text(progress)))

    def _lifted(self) -> Algorithm | Protocol:
        model = self.loaded.model
        with signals_between_questions():
            if model.direct:
                return lift(model)
            with suppress(Outside):
                return lift_protocol(model, self.bounds.dests)
            return lift_with_loops(model, self.bounds.dests)

    def _sampled(self, protocol: Protocol) -> tuple[Protocol, Samples]:
        """Where runs show that a loop takes a second turn, the protocol gives way to one whose turns are steps."""
        if has_groups(protocol.state, protocol.control, *protocol.signals):
            what = "a set of processes is the key of an entry, and the model is not direct"
            raise Outside(what, "use a process, or (sender, number), as the key").at(protocol.handlers[1].place)
        try:
            return protocol, sample_protocol(self.loaded, protocol, self.bounds, self._tick, observe=ObservedInTurns)
        except Outside:
            with signals_between_questions():
                if protocol.loops or not (protocol := lift_with_loops(self.loaded.model, self.bounds.dests)).loops:
                    raise
        return self._sampled(protocol)

    def run(self) -> None:
        outcome = self.outcome
        judged = [*self.question.properties, *(h for h in self.hints if h.name not in outcome.names)]
        moments = cache(lambda: None if self.is_weak else moment_proof(self.loaded, self.bounds, self._tick))
        first = self._explored(judged, None if self.loaded.model.direct else FIRST_STATES)
        if first.result.verdict == "incomplete" and first.result.stopped == too_many_states(FIRST_STATES):
            if not isinstance(moments(), MomentProof):
                self._lifted()
            first = self._explored(judged)
        if first.result.verdict == "violated":
            outcome.violated = [p.name for p in first.result.properties if p.verdict == "violated"]
            outcome.trace, outcome.violation_code = first.trace, first.result.exit_code
            return
        if first.result.verdict != "holds":
            outcome.stopped = why_incomplete(first.result)
            return
        outcome.holds_within_bound = True
        if found := moments():
            self._by_both_theories(found)
        else:
            self._by_pasts()
        if outcome.verdict == "open" and not outcome.stopped:
            self._seek()

    def _by_both_theories(self, moments: MomentProof | Outside) -> None:
        """Try the theory of moments. If something stays open, try the usual way too, and keep the better outcome."""
        outcome, usual = self.outcome, copy(self)
        usual.outcome = other = replace(outcome, reasons={}, uses={})
        try:
            if isinstance(moments, Outside):
                raise moments
            self.moments, outcome.notes, outcome.lemmas = moments, moments.notes, moments.lemmas
            if self._are_correct(samples := moments.samples()):
                self._prove(moments.protocol, samples)
        except Outside as error:
            outcome.outside = error
        if outcome.verdict not in ("proved", "violated") and not outcome.stopped:
            with suppress(Outside):
                usual._by_pasts()
                if outcome.outside or other.violated or len(other.proved) > len(outcome.proved):
                    vars(outcome).update(vars(other))

    def _by_pasts(self) -> None:
        algorithm = self._lifted()
        if isinstance(algorithm, Protocol):
            algorithm, samples = self._sampled(algorithm)
        elif self.bounds.channel == "rendezvous":
            raise UsageError("a proof covers --channel rendezvous only for a model that says direct = False")
        else:
            samples = (sample_weak if self.is_weak else sample)(self.loaded, algorithm, self.bounds, self._tick)
        if self._are_correct(samples) and not self._by_differences(algorithm):
            self._prove(algorithm, samples)

    def _are_correct(self, samples: Samples) -> bool:
        """Note what the random runs have shown; False if one of them violates a property."""
        outcome = self.outcome
        outcome.calls, outcome.values = samples.calls, samples.values
        for name, (bounds, schedule) in samples.violations.items():
            if name in outcome.names:
                shrinking = Shrinking(self.loaded, name, lambda: False, self.on_text)
                small = shrinking.shrink(shrinking.start(bounds, schedule))
                outcome.violated, outcome.trace = [name], recorded(self.loaded, small, name, "precede prove")
                return False
        return True

    def _prove(self, algorithm: Algorithm | Protocol, samples: Samples) -> None:
        proved, facts = self._induction(algorithm, samples)
        if proved and self._holds_when_explored(algorithm, facts):
            self.outcome.proved, self.outcome.invariant = proved, facts

    def _by_differences(self, algorithm: Algorithm | Protocol) -> bool:
        """Try the proof for a model that rebuilds values from differences; whether that has settled the outcome."""
        found = None if self.hints or self.is_weak else difference_facts.extended(self.question, algorithm, self._tick)
        if found is None:
            return False
        other, outcome = copy(self), self.outcome
        other.question, other.loaded, other.bounds = found[0], found[0].calls.loaded, found[0].bounds
        other._prove(*found[1:])
        if self.loaded.model.direct and not outcome.proved:
            outcome.reasons.clear()
            return False
        outcome.notes, outcome.lemmas = {"rebuilt": difference_facts.NOTE}, [difference_facts.LEMMA]
        return True

    def _search(self, algorithm: Algorithm | Protocol, samples: Samples, hints: list[Fact]) -> Search:
        def guesses(skipped: tuple[str, ...] = ()) -> list[Guesses]:
            return [
                Guesses(slot, samples.worlds[holder], self.bounds.dests, self._tick)
                for holder, shape in ((STATE, algorithm.state), (CONTROL, algorithm.control))
                for slot in slots(shape, holder, holder)
                if not f"{slot.symbol.name}.".startswith(skipped)
            ]

        if self.moments:
            return self.moments.search(samples, hints, self.effort, self.deadline)
        rest = hints, self._tick, self.effort, self.deadline
        if isinstance(algorithm, Algorithm) and isinstance(samples, WeakSamples):
            self.weak = WeakSearch(self.question, algorithm, samples, *rest)
            self.outcome.notes, self.outcome.lemmas = self.weak.notes(), self.weak.lemmas()
            return self.weak
        if isinstance(algorithm, Algorithm):
            hints += news.facts(algorithm.state, algorithm.control, samples.worlds)
            return Search(Conditions(algorithm, self.bounds), guesses(), *rest)
        buffers = tuple(f"{path}." for path, shape in collections(algorithm.state) if message_axis(shape) is not None)
        if isinstance(self.loaded.model, Rebuilding):
            more, fields = difference_facts.facts_and_fields(self.loaded.model, algorithm, samples.worlds[STATE])
            hints += more
            buffers += tuple(f"{path}." for path in fields)
        with signals_between_questions():
            conditions = NetworkConditions(algorithm, self.bounds)
        return NetworkSearch(conditions, samples.systems, lambda: guesses(buffers), *rest)

    def _induction(self, algorithm: Algorithm | Protocol, samples: Samples) -> tuple[list[str], list[Fact]]:
        """The properties that Z3 proves, and the invariant of all of them."""
        outcome, model = self.outcome, self.loaded.model
        own = [p for p in (*self.question.properties, *self.hints) if not isinstance(p, str)]
        wanted = {
            p.name: [stated.fact_of(p, model, algorithm, WithWeakPasts(model) if self.is_weak else None)] for p in own
        }
        hints = [fact for (fact,) in wanted.values()]
        if "Minimality" in outcome.names and self.question.calls.has_facts():
            wanted["Minimality"] = stated.minimality(model, algorithm)
        search = self._search(algorithm, samples, hints)
        outcome.lost, outcome.guessed, goals = search.lost, search.candidates(), search.conditions.goals
        proved, facts, decided = [], list[Fact](), outcome.uses
        with signals_between_questions():
            for name in outcome.names:
                if name not in goals and name not in wanted:
                    outcome.reasons[name] = "the model does not say what it asserts (state_facts, packet_facts)"
                    continue
                argument = search.argue(goals.get(name, ()), wanted.get(name, ()))
                if failed := argument.failed or search.unconfirmed(argument, goals.get(name, ()), outcome.seeds):
                    outcome.reasons[name] = f"not shown at {failed.where}: {failed.text}"
                    if name == "CausalOrder":
                        break
                else:
                    proved.append(name)
                    facts += argument.facts
                    decided |= argument.uses
            if proved and search.is_vacuous(facts):
                outcome.stopped, proved = f"the hypotheses of the proof contradict each other; {OUR_FAULT}", []
        outcome.conditions, outcome.hard = len(decided), len(decided.keys() & search.hard)
        order = [*search.candidates(), *facts]
        return proved, sorted(set(facts), key=order.index)

    def _holds_when_explored(self, algorithm: Algorithm | Protocol, facts: list[Fact]) -> bool:
        """Judge the invariant on the Python model, in every run within the bound, without Z3 and the lifted steps."""

        def holds(holder: str, **about: Any) -> bool:
            worlds = (
                self.weak.worlds(**about) if self.is_weak else [world_of(algorithm, self.bounds.processes, **about)]
            )
            self.outcome.explored += 1
            return all(world.value(fact.formula) for world in worlds for fact in facts if fact.holder == holder)

        wrong = f"the invariant that Z3 proved is false in a run; {OUR_FAULT}"
        if self.moments:
            answers = list(self.moments.judged(facts, self.outcome.global_sends))
            self.outcome.global_states, self.outcome.stopped = len(answers), None if all(answers) else wrong
            return all(answers)
        if isinstance(algorithm, Protocol):
            formulas = [*basics(algorithm).values(), *(fact.formula for fact in facts if fact.holder == SYSTEM)]
            bounds = replace(self.bounds, sends=self.outcome.global_sends, sends_per_process=None)
            for level in every_state(ObservedInTurns(self.loaded, algorithm, bounds), self._tick):
                self.outcome.global_states += len(level.tables)
                if not all(map(level.holds, formulas)):
                    self.outcome.stopped = wrong
                    return False
            if all(fact.holder == SYSTEM for fact in facts):
                return True
        result = self._explored([
            UserProperty("the invariant of states", "state", frozenset({"process", "state", "past"}),
                         lambda process, state, past: holds(STATE, state=(process, state, past))),
            UserProperty("the invariant of copies", "packet", frozenset({"packet", "past"}),
                         lambda packet, past: holds(CONTROL, copy=(packet, past))),
        ]).result  # fmt: skip
        if result.verdict != "holds":
            self.outcome.stopped = wrong if result.verdict == "violated" else why_incomplete(result)
        return result.verdict == "holds"

    def _seek(self) -> None:
        """Look for a violation of what is open, in larger runs."""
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
