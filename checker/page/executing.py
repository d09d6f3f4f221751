"""Replay a trace with the current model to collect what the viewer needs and the trace file lacks.

This includes the statements that ran, the reasons for waits, the value of each property, and the enabled steps.
"""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from dataclasses import dataclass, field

from precede.models import Packet
from precede.models.catalog import CATALOG

from ..errors import PrecedeError
from ..history import MessageId, Sent
from ..loading import LoadedModel
from ..programs import Program
from ..programs.recording import RecordedProgram
from ..properties import ACROSS, UserProperty, select_properties
from ..result import Witness
from ..run import Run, StepTaken, Transit
from ..run.explanations import explained
from ..run.local import Local
from ..run.violations import AT_DELIVERIES, broken_at_end
from ..scenario import parse_scenario
from ..symbolic.refutations import holds_at_end
from ..trace.comparing import difference
from ..trace.data import Trace
from ..trace.recording import record_step
from ..trace.replay import reload
from ..trace.values import encode, printable, same
from .histories import Histories, Item
from .others import enabled_but_sends
from .records import Pool, Recorder
from .watching import WatchedCalls

GivenModel = str | Program | LoadedModel | None
"""The model or program that the user names for a trace. None selects a built-in model or the recording."""


@dataclass
class Execution:
    """The details that replaying the model adds to a trace.

    `moves` and `pending` hold a record per step. `states`, `truths` and `others` start at the initial state and hold
    the system, each property's value (None if unknown), and the enabled steps except sends. `state_items` is keyed by
    (step, process) and `packet_items` by packet number. `claim` is the violated property if it is a paper's claim.
    `witness` locates the violation if the trace does not.
    """

    recorder: Recorder
    properties: tuple[str, ...]
    claim: UserProperty | None
    moves: list[int] = field(default_factory=list)
    pending: list[int] = field(default_factory=list)
    states: list[Run] = field(default_factory=list)
    truths: list[dict[str, bool | None]] = field(default_factory=list)
    others: list[list[str]] = field(default_factory=list)
    state_items: dict[tuple[int, int], tuple[Item, ...]] = field(default_factory=dict)
    packet_items: dict[int, tuple[Item, ...]] = field(default_factory=dict)
    witness: Witness | None = None


@dataclass(frozen=True)
class NotExecuted:
    """The one-line reason why a trace could not be replayed."""

    reason: str


def execute(trace: Trace, model: GivenModel = None, pool: Pool | None = None) -> Execution | NotExecuted:
    """Replay the trace and add the records of its steps to `pool`.

    A trace file never causes code to be loaded: the user must name their own model in `model`.
    """
    if model is None and trace.program is not None:
        model = RecordedProgram.of(trace.program)
    if model is None and trace.model.partition("@")[0] not in CATALOG:
        return NotExecuted("the run comes from none of precede's own models (name a Python model with --model)")
    try:
        loaded = model if isinstance(model, LoadedModel) else reload(trace, model)
        scenario = None if trace.scenario is None else parse_scenario(trace.scenario[1], printable(trace.scenario[0]))
        run = Run(WatchedCalls(loaded, trace.bounds), trace.bounds, scenario)
        return _Executing(trace, run, pool or Pool()).done()
    except PrecedeError as error:
        return NotExecuted(f"the model could not take this run again: {printable(str(error))}")


class _Executing:
    """The state of one replay in progress."""

    def __init__(self, trace: Trace, run: Run, pool: Pool) -> None:
        assert isinstance(run.calls, WatchedCalls)
        self.trace, self.run, self.calls = trace, run, run.calls
        self.claim = self._claim()
        names = [*self.calls.model.claims, "CausalOrder", "Delivery", "Integrity"]
        if trace.violation is not None:
            names.append(trace.violation.property)
        self.classes = trace.stored_classes()
        self.found = Execution(Recorder(self.calls, pool, self.classes), tuple(dict.fromkeys(names)), self.claim)
        self.wrong: frozenset[str] = frozenset()
        self.pasts: dict[tuple[int, int], Local] = {}
        self.sent: dict[int, Transit] = {}

    def _claim(self) -> UserProperty | None:
        """Return the violated property if it is a paper's claim."""
        if self.trace.violation is None:
            return None
        from ..claims import CLAIMS

        if self.trace.violation.property not in CLAIMS:
            return None
        (claim,) = select_properties([self.trace.violation.property], self.calls.model, self.trace.model)
        return claim if isinstance(claim, UserProperty) else None

    def done(self) -> Execution | NotExecuted:
        """Take all steps, then compute the details that depend on the whole run."""
        for p, recorded in enumerate(self.trace.initial, 1):
            if not same(encode(self.run.locals[p].state, classes=self.classes), recorded):
                return NotExecuted(f"the model of today starts otherwise at process {p}")
            self.pasts[0, p] = self.run.locals[p]
        self._see(None, dict(self.run.locals))
        last: StepTaken | None = None
        for i, step in enumerate(self.trace.steps):
            before = dict(self.run.locals)
            taken = self.run.apply(step.event)
            if words := difference(step, record_step(self.calls.model, taken, self.classes)):
                return NotExecuted(f"the model of today does otherwise in step {i + 1}: {printable(words)}")
            self.found.moves.append(self.found.recorder.move(taken, before))
            self.found.pending.append(self.found.recorder.pending(self.run))
            self.pasts.update({(i + 1, p): self.run.locals[p] for p, _ in taken.states})
            self.sent.update({t.number: t for t in taken.transmitted})
            self.wrong |= taken.wrong
            self._see(taken, before)
            last = taken
        self.found.witness = self._witness(last)
        self._items()
        return self.found

    def _witness(self, last: StepTaken | None) -> Witness | None:
        """Locate the violation of a built-in property in the final state, if the trace does not."""
        violation = self.trace.violation
        if last is None or violation is None or violation.message is not None or violation.loop is not None:
            return None
        if violation.step is not None:
            return None
        property = violation.property
        is_built_in = property in AT_DELIVERIES or broken_at_end(self.run, property) is not None
        if not is_built_in or not self._is_broken(self.run, last):
            return None
        return explained(self.run, property, self.trace.schedule, last)

    def _is_broken(self, run: Run, taken: StepTaken) -> bool:
        assert self.trace.violation is not None
        property = self.trace.violation.property
        return property in taken.wrong if property in AT_DELIVERIES else bool(broken_at_end(run, property))

    def _see(self, taken: StepTaken | None, before: dict[int, Local]) -> None:
        """Record the current state and its property values. Minimality is computed later from the facts."""
        truths: dict[str, bool | None] = {}
        for property in self.found.properties:
            if property in AT_DELIVERIES:
                truths[property] = property not in self.wrong
            elif self.claim is not None and property == self.claim.name:
                truths[property] = holds_at_end(self.claim, self.run, before, taken)
            elif property in ("Delivery", "NoNeedlessDelay", *ACROSS):
                truths[property] = not broken_at_end(self.run, property)
            else:
                truths[property] = None
        self.found.truths.append(truths)
        self.found.others.append([other.label for other in enabled_but_sends(self.run)])
        self.found.states.append(self.run.branch())

    def _items(self) -> None:
        """Explain each fact in the control information. Skipped for semantic order, which requires none."""
        if self.calls.model.semantic:
            return
        histories = Histories(self.trace, _all_sent(self.pasts.values()))
        has_facts = self.calls.has_facts()
        for key, local in self.pasts.items():
            if not local.down:
                asserted = self.calls.facts_of_state(local.state) if has_facts else None
                self.found.state_items[key] = histories.items(asserted, local.past)
        for number, transit in self.sent.items():
            if isinstance(transit.packet, Packet) and transit.sent is not None:
                asserted = self.calls.facts_of_packet(transit.packet) if has_facts else None
                sent = transit.sent
                self.found.packet_items[number] = histories.items(asserted, sent.past, sent, transit.packet.to)
        if has_facts and "Minimality" in self.found.properties:
            self._judge_minimality()

    def _judge_minimality(self) -> None:
        """Evaluate Minimality after each step, over all process states and all copies in transit."""
        exact_state: dict[int, bool] = {}
        in_transit: dict[int, bool] = {}
        for i, truths in enumerate(self.found.truths):
            for p in range(1, self.trace.bounds.processes + 1):
                if (i, p) in self.pasts:
                    exact_state[p] = _exact(self.found.state_items.get((i, p), ()))
            if i:
                step = self.trace.steps[i - 1]
                if step.taken is not None and step.kind != "duplicate":
                    in_transit.pop(step.taken, None)
                for packet in step.packets:
                    if not packet.met:
                        in_transit[packet.number] = _exact(self.found.packet_items.get(packet.number, ()))
            truths["Minimality"] = all(exact_state.values()) and all(in_transit.values())


def _exact(items: Sequence[Item]) -> bool:
    return all(item.status == "required" for item in items)


def _all_sent(locals_: Iterable[Local]) -> list[Sent]:
    """Return every message sent in these pasts, without duplicates."""
    found: dict[MessageId, Sent] = {}
    for local in locals_:
        for sent in local.past.sent:
            found.setdefault(sent.id, sent)
    return list(found.values())
