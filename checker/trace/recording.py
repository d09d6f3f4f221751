"""Records a trace by executing a schedule on the reference interpreter."""

from __future__ import annotations

from itertools import chain

from precede.models import Model

from ..bounds import Bounds
from ..calls import ModelCalls
from ..calls.packet_size import size_of
from ..errors import ConfigurationError, ModelError
from ..event_text import Names
from ..loading.digest import digest_of
from ..programs.recording import recording_of
from ..result import Schedule, Witness
from ..run import Run, StepTaken, Transit
from ..scenario import Scenario
from ..version import TOOL
from .data import MOST_STEPS, Trace, TracePacket, TraceState, TraceStep, Violation, Waiting
from .values import encode, find_ambiguous_classes


def record(
    calls: ModelCalls,
    bounds: Bounds,
    schedule: Schedule,
    *,
    property: str | None = None,
    witness: Witness | None = None,
    scenario: Scenario | None = None,
    source: str = "precede check",
    classes: frozenset[str] | None = None,
) -> Trace:
    """Execute `schedule` and record it.

    `property` and `witness` say what the run violates; without `property` the trace has no violation. Raises
    ImpossibleStep where the schedule is not a run, ModelError where the model fails, ConfigurationError for a run of
    more than `MOST_STEPS` steps. `classes` are the class names to store; by default those that would be ambiguous.
    """
    if len(schedule) > MOST_STEPS:
        raise ConfigurationError(
            f"a run of {len(schedule)} steps is too long for a trace; at most {MOST_STEPS} are kept"
        )
    run = Run(calls, bounds, scenario)
    initial = [run.locals[p].state for p in run.processes]
    steps = list(map(run.apply, schedule))
    states = [initial, *([state for _, state in taken.states] for taken in steps)]
    if classes is None:
        controls = (transit.packet.control for taken in steps for transit in taken.transmitted)
        classes = find_ambiguous_classes(() if calls.loaded.built_in or calls.program else chain(*states, controls))
    names = Names(messages={m.id: m.name for m in scenario.messages} if scenario else {})
    return Trace(
        tool=TOOL,
        source=source,
        model=calls.loaded.name,
        title=calls.model.title,
        readings=dict(sorted(calls.loaded.readings.items())),
        bounds=bounds,
        scenario=None if scenario is None else (scenario.name, scenario.text),
        violation=_violation(property, witness, names),
        names=names,
        initial=tuple(encode(state, classes=classes) for state in initial),
        steps=tuple(record_step(calls.model, taken, classes) for taken in steps),
        program=recording_of(calls.program, states) if calls.program else None,
        digest=digest_of(calls.model),
        settings={name: encode(getattr(calls.model, name)) for name in sorted(type(calls.model).parameters())},
    )


def record_step(model: Model, taken: StepTaken, classes: frozenset[str] = frozenset()) -> TraceStep:
    """One executed step as a step of a trace that stores the names of `classes`."""
    if not isinstance(taken.called, str):
        raise ModelError(f"{type(model).__name__} calls a step {taken.called!r}: give a text as its name")
    return TraceStep(
        event=taken.event,
        message=taken.message,
        taken=taken.taken.number if taken.taken else None,
        called=taken.called,
        packets=tuple(_packet(model, transit, transit.number in taken.met, classes) for transit in taken.transmitted),
        delivered=tuple(((m.sender, m.number), process) for m, process in taken.deliveries),
        waiting=tuple(Waiting(t.number, *t.copy) for t in taken.waiting),
        held=taken.held,
        states=tuple(TraceState(p, encode(state, classes=classes), p in taken.down) for p, state in taken.states),
    )


def _packet(model: Model, transit: Transit, met: bool, classes: frozenset[str]) -> TracePacket:
    packet = transit.packet
    return TracePacket(
        number=transit.number,
        sender=packet.sender,
        to=packet.to,
        message=transit.message,
        control=encode(packet.control, classes=classes),
        units=size_of(model, "units", packet),
        bytes=size_of(model, "bytes", packet),
        met=met,
    )


def _violation(property: str | None, witness: Witness | None, names: Names) -> Violation | None:
    if property is None:
        return None
    if witness is None:
        return Violation(property, "")
    explanation = names.reworded(witness.explanation)
    return Violation(property, explanation, witness.process, witness.message, witness.before, witness.loop)
