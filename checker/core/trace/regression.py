"""Judges a repair on the schedule of a counterexample, for `trace replay --expect-fixed` and for exported tests.

A repaired model may need other or more steps. So steps that have become impossible are skipped, and the run then goes
on without faults, and with no other sends than the skipped ones.
"""

from collections.abc import Callable, Iterator, Sequence
from itertools import islice
from pathlib import Path
from random import Random

from precede.models.references import split_file_reference
from ..claims import find_claim
from ..external import NO_FAILURE, ExternalProgram
from ..loading.model_frames import limit_model_calls
from ..model_calls import ModelCalls
from ..properties import LIVENESS, UserProperty, add_integrity, select_properties
from ..property_records import DELIVERY, RECORDS
from ..result import Event, SendEvent
from ..semantics import ImpossibleStep, Run, StepTaken
from ..semantics.event_text import describe
from ..semantics.explanations import explain_violation
from ..semantics.monitor import Monitor
from ..semantics.violations import DELIVERY_STEP_PROPERTIES, LoopMonitor
from .data import Trace

MAX_FURTHER_STEPS = 2_000
"""A repaired model gets this many steps after those of the trace to deliver its messages."""
DELIVERY_PROPERTIES = (*DELIVERY_STEP_PROPERTIES, DELIVERY.name)


class NotRepaired(AssertionError):
    """The run does not end well. `property` is the violated one; None if the run cannot tell."""

    def __init__(self, text: str, property: str | None = None) -> None:
        super().__init__(text)
        self.property = property


def name_tested_property(trace: Trace, model: str | ExternalProgram | None) -> str | None:
    """Return the violated property of a counterexample as `assert_holds` takes it; None if only the user can name it.

    The trace's word on a user's property counts only for the file that the user has named as `model`.
    """
    assert trace.violation is not None
    name = trace.violation.property
    if trace.failing_step or (trace.program and name == NO_FAILURE):
        return NO_FAILURE
    if name in RECORDS or find_claim(name):
        return name
    violated, named, recorded = map(split_file_reference, (name, model if isinstance(model, str) else "", trace.model))
    if violated and named and Path(violated[0]) in (Path(named[0]), recorded and Path(recorded[0])):
        return f"{named[0]}:{violated[1]}"
    return None


def list_tested_events(trace: Trace) -> tuple[Event, ...]:
    """Return the recorded events, and the one in which the model fails if that is recorded."""
    failing = trace.failing_step.event if trace.failing_step else None
    return trace.schedule if failing is None else (*trace.schedule, failing)


def _choose_further_events(run: Run) -> Iterator[Event]:
    """Yield an enabled event other than a send or a fault, fairly and reproducibly, until there is none."""
    random = Random(0)
    while events := list[Event]([*run.enabled_receives(), *run.forced_internals(), *run.enabled_joints()]):
        yield random.choice(events)


def locate(reference: str, test_file: str) -> str:
    """Return "file.py:Name" with the first such file in the working folder, or in a folder around `test_file`."""
    file, name = split_file_reference(reference) or (reference, "")
    paths = (folder / file for folder in (Path(), *Path(test_file).resolve().parents))
    found = next(filter(Path.is_file, paths), file)
    return f"{found}:{name}" if name else str(found)


def assert_holds(
    run: Run, schedule: Sequence[Event], property: str | None, loop: int | None = None, *, log: Callable[[str], None]
) -> None:
    """Apply the events to `run`, let it come to its end, and `log` each step. Raises AssertionError for a violation.

    `property` is a built-in name, a claim, "file.py:function", or "NoFailure" for a model that has raised. A repair may
    not violate the properties of deliveries that the model is checked for by default, nor refuse a send for good. With
    None, the model must only not raise ModelError.
    `loop` is the number of events before the part that repeats for ever, if there is one.
    """
    monitor = Monitor(select_tested(run.calls, property))
    _require_none(monitor.wrong_at_start(run), "at the start")
    with limit_model_calls():
        repetition, postponed = LoopMonitor(property or DELIVERY.name), []
        for index, event in enumerate(schedule):
            if index == loop:
                repetition.observe(run, None)
            try:
                taken = _apply(run, event, monitor, log)
            except ImpossibleStep as error:
                log(f"skipped: {error}")
                if isinstance(event, SendEvent):
                    postponed.append(event)
                loop = None
                continue
            if loop is not None and index >= loop:
                repetition.observe(run, taken)
        if loop is not None and repetition.is_fair_violation(run):
            raise NotRepaired(f"{property} is violated: the steps from {loop + 1} on repeat for ever", property)
        _finish(run, monitor, log)
        _send_postponed(run, postponed if property else [], monitor, log)
    if property and split_file_reference(property) and not monitor.evaluated:
        raise NotRepaired(f"{property} was never evaluated in this run")


def select_tested(calls: ModelCalls, property: str | None) -> tuple[str | UserProperty, ...]:
    """Return the properties that a repair of `property` must have."""
    if property is None:
        return ()
    model = calls.model
    is_raised = property == NO_FAILURE and not calls.program  # a model's failure is an exception
    tested = () if is_raised else select_properties([property], model, calls.loaded.name)
    defaults = add_integrity(select_properties((), model, faulty=any(calls.bounds.faults)), model)
    return (*tested, *(name for name in DELIVERY_PROPERTIES if name in defaults))


def _send_postponed(run: Run, sends: list[SendEvent], monitor: Monitor, log: Callable[[str], None]) -> None:
    """Take the sends that the model has refused. Without them, a model that sends nothing would pass."""
    for event in sends:
        if run.locals[event.process].down:
            continue
        try:
            _apply(run, event._replace(alternative=0), monitor, log)
        except ImpossibleStep as error:
            raise NotRepaired(f"this run cannot test the model, since {error}") from None
        _finish(run, monitor, log)


def _apply(run: Run, event: Event, monitor: Monitor, log: Callable[[str], None]) -> StepTaken:
    before = dict(run.locals)
    taken = run.apply(event)
    step = describe(event, taken.message, taken.called)
    log(f"{step} | delivers {[message[:2] for message in taken.delivered]}")
    _require_none(monitor.wrong_after(run, before, taken), f"by the step `{step}`")
    if monitor.is_stuck(run):
        stuck = explain_violation(run, DELIVERY.name, ()).explanation
        raise NotRepaired(f"{DELIVERY.name} is violated: after `{step}`, {stuck}", DELIVERY.name)
    return taken


def _finish(run: Run, monitor: Monitor, log: Callable[[str], None]) -> None:
    """Take further steps. If they do not end, they must at least have met each liveness property."""
    watchers = {name: LoopMonitor(name) for name in LIVENESS if name in monitor.names}
    for watcher in watchers.values():
        watcher.observe(run, None)
    events = _choose_further_events(run)
    for event in islice(events, MAX_FURTHER_STEPS):
        taken = _apply(run, event, monitor, log)
        for watcher in watchers.values():
            watcher.observe(run, taken)
    if next(events, None) is not None:
        for name in sorted(watchers):
            if watchers[name].is_violated_throughout(run):
                raise NotRepaired(f"{name} is violated even after {MAX_FURTHER_STEPS} further steps")


def _require_none(violated: frozenset[str], when: str) -> None:
    if violated:
        raise NotRepaired(f"{min(violated)} is violated {when}", min(violated))
