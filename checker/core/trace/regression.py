"""Tests a model on the schedule of a counterexample. This is the body of a test that `precede trace export` writes.

A repaired model may need other or more steps. So steps that have become impossible are skipped, and the run then goes
on without further sends or faults.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator, Sequence
from itertools import islice
from pathlib import Path
from random import Random

from precede.models.references import split_file_reference
from ..loading.model_frames import limit_model_calls
from ..properties import LIVENESS, UserProperty, add_integrity, select_properties
from ..property_records import DELIVERY
from ..result import Event
from ..semantics import ImpossibleStep, Run, StepTaken
from ..semantics.event_text import describe
from ..semantics.monitor import Monitor
from ..semantics.violations import DELIVERY_STEP_PROPERTIES, LoopMonitor

MAX_FURTHER_STEPS = 2_000
"""A repaired model gets this many steps after those of the trace to deliver its messages."""
DELIVERY_PROPERTIES = (*DELIVERY_STEP_PROPERTIES, DELIVERY.name)


def choose_further_events(run: Run) -> Iterator[Event]:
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

    `property` is a built-in name, a claim, or "file.py:function". With None, the model must only not raise ModelError.
    A repair of one property of deliveries may not violate the others that the model is checked for by default.
    `loop` is the number of events before the part that repeats for ever, if there is one.
    """
    monitor = Monitor(_select_tested(run, property))
    _require_none(monitor.wrong_at_start(run), "at the start")
    with limit_model_calls():
        repetition = LoopMonitor(property or DELIVERY.name)
        for index, event in enumerate(schedule):
            if index == loop:
                repetition.observe(run, None)
            try:
                taken = _apply(run, event, monitor, log)
            except ImpossibleStep as error:
                log(f"skipped: {error}")
                loop = None
                continue
            if loop is not None and index >= loop:
                repetition.observe(run, taken)
        if loop is not None and repetition.is_fair_violation(run):
            raise AssertionError(f"{property} is violated: the steps from {loop + 1} on repeat for ever")
        _finish(run, monitor, log)
    if property and split_file_reference(property) and not monitor.evaluated:
        raise AssertionError(f"{property} was never evaluated in this run")


def _select_tested(run: Run, property: str | None) -> tuple[str | UserProperty, ...]:
    if property is None:
        return ()
    model = run.calls.model
    tested = select_properties([property], model, run.calls.loaded.name)
    if property not in DELIVERY_PROPERTIES:
        return tested
    defaults = add_integrity(select_properties((), model, faulty=any(run.bounds.faults)), model)
    return (*tested, *(name for name in DELIVERY_PROPERTIES if name in defaults))


def _apply(run: Run, event: Event, monitor: Monitor, log: Callable[[str], None]) -> StepTaken:
    before = dict(run.locals)
    taken = run.apply(event)
    step = describe(event, taken.message, taken.called)
    log(f"{step} | delivers {[message[:2] for message in taken.delivered]}")
    _require_none(monitor.wrong_after(run, before, taken), f"by the step `{step}`")
    if monitor.is_stuck(run):
        raise AssertionError(f"{DELIVERY.name} is violated: after `{step}`, a message can never be delivered")
    return taken


def _finish(run: Run, monitor: Monitor, log: Callable[[str], None]) -> None:
    """Take further steps. If they do not end, they must at least have met each liveness property."""
    watchers = {name: LoopMonitor(name) for name in LIVENESS if name in monitor.names}
    for watcher in watchers.values():
        watcher.observe(run, None)
    events = choose_further_events(run)
    for event in islice(events, MAX_FURTHER_STEPS):
        taken = _apply(run, event, monitor, log)
        for watcher in watchers.values():
            watcher.observe(run, taken)
    if next(events, None) is not None:
        unmet = frozenset(name for name, watcher in watchers.items() if watcher.is_violated_throughout(run))
        _require_none(unmet, f"even after {MAX_FURTHER_STEPS} further steps")


def _require_none(violated: frozenset[str], when: str) -> None:
    if violated:
        raise AssertionError(f"{min(violated)} is violated {when}")
