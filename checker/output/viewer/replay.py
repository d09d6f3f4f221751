"""Replay a trace with the current model to collect what the viewer needs and the trace file lacks.

This includes the statements that ran, the reasons for waits, the value of each property, and the enabled steps.

That takes a call of the model for each packet in transit after each step. So a run with very many has *crowded* states,
for which the page shows only the waits that the trace holds.
"""

from collections.abc import Iterable, Sequence
from dataclasses import dataclass, field, replace
from itertools import accumulate

from precede.checker.core.causal_past import MessageId, Sent
from precede.checker.core.loading import LoadedModel
from precede.checker.core.properties import UserProperty, select_properties
from precede.checker.core.property_records import CAUSAL_ORDER, DELIVERY, INTEGRITY, MINIMALITY, RECORDS
from precede.checker.core.result import Counterexample
from precede.checker.core.semantics import Run, StepTaken, Transit
from precede.checker.core.semantics.explanations import explain_violation
from precede.checker.core.semantics.local_steps import LocalState
from precede.checker.core.semantics.violations import DELIVERY_STEP_PROPERTIES, is_violated_in_state
from precede.checker.core.trace.data import Trace, TracePacket
from precede.checker.core.trace.lifetimes import update_in_transit
from precede.checker.core.trace.recorder import record_step
from precede.checker.core.trace.replay import load_trace_model, start_run
from precede.checker.core.trace.step_differences import describe_step_difference
from precede.checker.core.trace.values import encode, is_same_value, printable
from precede.checker.papers.properties import CLAIMS
from precede.checker.programs import Program
from precede.checker.programs.recording import RecordedProgram
from precede.checker.prover.refutations import holds_at_end
from precede.checker.support.errors import ModelError, PrecedeError
from precede.models import Packet
from .descriptions import find_built_in
from .enabled import enabled_except_sends
from .entries import Pool, Recorder, add_recorded_pending
from .required_facts import ExplainedFact, FactExplainer
from .statements import TracedCalls

ModelSource = str | Program | LoadedModel | None
"""The model or program that the user names for a trace. None selects a built-in model or the recording."""
MAX_OFFERS = 5000
"""The most packets in transit, summed over all states that are not crowded."""
OFFERS_PER_STEP = 2
"""So many more are allowed for each step of the run."""


@dataclass
class Replay:
    """The details that replaying the model adds to a trace.

    `states`, `truths` and `enabled` have an entry for the initial state, and one after each step.
    """

    recorder: Recorder  # writes the pool entries into the `Pool`, the page's table of JSON values
    properties: tuple[str, ...]  # those that the page shows
    claim: UserProperty | None  # the violated property, if it is a paper's claim
    crowded: set[int]  # the numbers of the steps after which the state is crowded
    moves: list[int] = field(default_factory=list)  # for each step: the index of its entry in the pool
    pending: list[int] = field(default_factory=list)  # the same for the messages that wait after it
    states: list[Run] = field(default_factory=list)  # a copy of the whole system
    truths: list[dict[str, bool | None]] = field(default_factory=list)  # whether each property holds; None: unknown
    enabled: list[list[str]] = field(default_factory=list)  # the enabled steps except sends, as text
    state_facts: dict[tuple[int, int], tuple[ExplainedFact, ...]] = field(default_factory=dict)
    """By (step, process): the facts of the state, each with the reason why it is required or redundant."""
    packet_facts: dict[int, tuple[ExplainedFact, ...]] = field(default_factory=dict)  # the same by packet number
    counterexample: Counterexample | None = None  # who violates the property, if the trace does not say
    explainer: FactExplainer | None = None  # None under semantic order, to which facts do not apply


@dataclass(frozen=True)
class ReplayFailure:
    """The one-line reason why a trace could not be replayed."""

    reason: str


def replay_trace(trace: Trace, model: ModelSource = None, pool: Pool | None = None) -> Replay | ReplayFailure:
    """Replay the trace and add the pool entries of its steps to `pool`.

    A trace file never causes code to be loaded: the user must name their own model in `model`.
    """
    if trace.is_of_replicas:
        return ReplayFailure("it is a run of replicas, whose updates are opaque")
    if trace.failure is not None and trace.failure.stopped_after is not None:
        return ReplayFailure("a call of the model did not return, so the model is not called again")
    if model is None and trace.program is not None:
        model = RecordedProgram.of(trace.program)
    if model is None and find_built_in(trace.model) is None:
        return ReplayFailure("the run is not of a built-in model (name a Python model with --model)")
    try:
        loaded = model if isinstance(model, LoadedModel) else load_trace_model(trace, model)
        run = start_run(trace, TracedCalls(loaded, trace.bounds))
        return _Replayer(trace, run, pool or Pool()).replay()
    except PrecedeError as error:
        return ReplayFailure(f"the model could not replay this run: {printable(str(error))}")


class _Replayer:
    """The state of one replay in progress."""

    def __init__(self, trace: Trace, run: Run, pool: Pool) -> None:
        assert isinstance(run.calls, TracedCalls)
        self.trace, self.run, self.calls = trace, run, run.calls
        self.claim = self._violated_claim()
        names = [*self.calls.model.claims, CAUSAL_ORDER.name, DELIVERY.name, INTEGRITY.name]
        if trace.violation is not None:
            names.append(trace.violation.property)
        self.classes = trace.stored_classes()  # those whose values the trace stores with the class name
        recorder = Recorder(self.calls, pool, self.classes, trace.violation.message if trace.violation else None)
        self.result = Replay(recorder, tuple(dict.fromkeys(names)), self.claim, _find_crowded_states(trace))
        self.violated: frozenset[str] = frozenset()  # the properties that some delivery has violated so far
        self.changed_locals: dict[tuple[int, int], LocalState] = {}  # by (step, process); step 0 has all processes
        self.sent: dict[int, Transit] = {}  # every packet so far, by its number

    def _violated_claim(self) -> UserProperty | None:
        if self.trace.violation is None or self.trace.violation.property not in CLAIMS:
            return None
        (claim,) = select_properties([self.trace.violation.property], self.calls.model, self.trace.model)
        return claim if isinstance(claim, UserProperty) else None

    def replay(self) -> Replay | ReplayFailure:
        """Take all steps, then compute the details that depend on the whole run."""
        for p, recorded in enumerate(self.trace.initial, 1):
            if not is_same_value(encode(self.run.locals[p].state, classes=self.classes), recorded):
                return ReplayFailure(f"the current model has another initial state at process {p}")
            self.changed_locals[0, p] = self.run.locals[p]
        self._record_state(None, dict(self.run.locals))
        last: StepTaken | None = None
        recorder = self.result.recorder
        crowded = add_recorded_pending(recorder.pool, self.trace, sorted(self.result.crowded))
        for number, step in enumerate(self.trace.steps, 1):
            before = dict(self.run.locals)
            if number in crowded:
                executed = self.run.take(step.event)._replace(held=self.run.held(), down=self.run.down)
                recorded = replace(record_step(self.calls.model, executed, self.classes), waiting=step.waiting)
            else:
                executed = self.run.apply(step.event)
                recorded = record_step(self.calls.model, executed, self.classes)
            if difference := describe_step_difference(step, recorded, self.trace.first_index):
                return ReplayFailure(f"the current model behaves differently in step {number}: {printable(difference)}")
            self.result.moves.append(recorder.record_move(executed, before))
            self.result.pending.append(crowded[number] if number in crowded else recorder.record_pending(self.run))
            self.changed_locals.update({(number, p): self.run.locals[p] for p, _ in executed.states})
            self.sent.update({t.number: t for t in executed.transmitted})
            self.violated |= executed.wrong
            self._record_state(executed, before, number in crowded)
            last = executed
        self.result.counterexample = self._locate_violation(last)
        self._explain_facts()
        return self.result

    def _locate_violation(self, last: StepTaken | None) -> Counterexample | None:
        """Locate the violation of a built-in property in the final state, if the trace does not."""
        violation = self.trace.violation
        if last is None or violation is None:
            return None
        if any(place is not None for place in (violation.message, violation.loop, violation.step)):
            return None
        property = violation.property
        is_per_step = property in DELIVERY_STEP_PROPERTIES
        is_violated = property in last.wrong if is_per_step else is_violated_in_state(self.run, property)
        return explain_violation(self.run, property, self.trace.schedule, last) if is_violated else None

    def _record_state(self, step: StepTaken | None, before: dict[int, LocalState], is_crowded: bool = False) -> None:
        """Record the current state and its property values. Minimality is computed later from the facts."""
        truths: dict[str, bool | None] = {}
        for property in self.result.properties:
            if property in DELIVERY_STEP_PROPERTIES:
                truths[property] = property not in self.violated
            elif self.claim is not None and property == self.claim.name:
                truths[property] = holds_at_end(self.claim, self.run, before, step)
            elif property in RECORDS and property != MINIMALITY.name and not is_crowded:
                truths[property] = self._evaluate_in_state(property)
            else:
                truths[property] = None
        self.result.truths.append(truths)
        self.result.enabled.append([] if is_crowded else self._list_enabled())
        self.result.states.append(self.run.branch())

    def _list_enabled(self) -> list[str]:
        """Return the labels of the enabled steps. They are not known if the model fails in one of them."""
        try:
            return [other.label for other in enabled_except_sends(self.run)]
        except ModelError as error:
            return [f"not known, since the model fails in one of them: {printable(str(error))}"]

    def _evaluate_in_state(self, property: str) -> bool | None:
        """Return whether a built-in property holds now; None if that depends on a step in which the model fails."""
        try:
            return not is_violated_in_state(self.run, property)
        except ModelError:
            return None

    def _explain_facts(self) -> None:
        """Explain the facts of each state and packet."""
        if self.calls.model.semantic:  # it orders only declared dependencies, to which facts do not apply
            return
        explainer = self.result.explainer = FactExplainer(self.trace, _all_sent(self.changed_locals.values()))
        has_facts = self.calls.has_facts()
        for key, local in self.changed_locals.items():
            if not local.down:
                asserted = self.calls.facts_of_state(local.state) if has_facts else None
                self.result.state_facts[key] = explainer.explain(asserted, local.past)
        for number, transit in self.sent.items():
            if isinstance(transit.packet, Packet) and transit.sent is not None:
                asserted = self.calls.facts_of_packet(transit.packet) if has_facts else None
                sent = transit.sent
                self.result.packet_facts[number] = explainer.explain(asserted, sent.past, sent, transit.packet.to)
        if has_facts and MINIMALITY.name in self.result.properties:
            self._evaluate_minimality()

    def _evaluate_minimality(self) -> None:
        """Evaluate Minimality after each step, over all process states and all copies in transit."""
        inexact_packets = {number for number, facts in self.result.packet_facts.items() if not _is_exact(facts)}
        is_state_exact: dict[int, bool] = {}  # by process
        in_transit: dict[int, TracePacket] = {}
        for number, truths in enumerate(self.result.truths):
            for p in range(1, self.trace.bounds.processes + 1):
                if (number, p) in self.changed_locals:
                    is_state_exact[p] = _is_exact(self.result.state_facts.get((number, p), ()))
            if number:
                update_in_transit(in_transit, self.trace.steps[number - 1])
            truths[MINIMALITY.name] = all(is_state_exact.values()) and inexact_packets.isdisjoint(in_transit)


def _find_crowded_states(trace: Trace) -> set[int]:
    """Return the steps with the most packets in transit after them, but neither the last nor the violating one."""
    in_transit: dict[int, TracePacket] = {}
    counts = {}
    for number, step in enumerate(trace.steps, 1):
        update_in_transit(in_transit, step)
        counts[number] = len(in_transit)
    numbers = sorted(counts.keys() - {len(trace.steps), trace.violated_after}, key=lambda n: (counts[n], -n))
    limit = MAX_OFFERS + OFFERS_PER_STEP * len(trace.steps)
    return {
        n for n, offers in zip(numbers, accumulate(map(counts.__getitem__, numbers)), strict=True) if offers > limit
    }


def _is_exact(facts: Sequence[ExplainedFact]) -> bool:
    return all(fact.status == "required" for fact in facts)


def _all_sent(locals_: Iterable[LocalState]) -> list[Sent]:
    found: dict[MessageId, Sent] = {}
    for local in locals_:
        for sent in local.past.sent:
            found.setdefault(sent.id, sent)
    return list(found.values())
