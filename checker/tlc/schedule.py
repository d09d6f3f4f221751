"""Replays a TLC counterexample on the Python model: finds, step by step, the events that lead through TLC's states."""

from __future__ import annotations

from collections.abc import Sequence

from ..bounds import Bounds
from ..calls import ModelCalls
from ..engine.decoding import Transit, WholeState
from ..errors import SpecificationError
from ..result import Event, Schedule
from ..run import Run
from .mapping import Image, image_of
from .symmetry import namings


def schedule_of(calls: ModelCalls, bounds: Bounds, trace: Sequence[Image], loop: int | None = None) -> Schedule:
    """Return the schedule that passes through the states of TLC's `trace`, which starts with the initial state.

    With `loop`, one more step returns to `trace[loop]`. Under symmetry reduction the states match up to a permutation
    of processes. Raises SpecificationError if the Python model cannot take one of TLC's steps.
    """
    run = Run(calls, bounds)
    if image_of_run(run) not in namings(trace[0]):
        raise SpecificationError(f"TLC's initial state is not that {_of_the_model(calls)}")
    events: list[Event] = []
    for wanted in [*trace[1:], *([] if loop is None else [trace[loop]])]:
        event, run = _step_to(run, wanted, len(events) + 1)
        events.append(event)
    return tuple(events)


def followed(calls: ModelCalls, bounds: Bounds, trace: Sequence[Image]) -> Schedule:
    """Return the schedule for the longest prefix of `trace` that the Python model can follow."""
    run = Run(calls, bounds)
    events: list[Event] = []
    try:
        for wanted in trace[1:]:
            event, run = _step_to(run, wanted, len(events) + 1)
            events.append(event)
    except SpecificationError:
        pass
    return tuple(events)


def _step_to(run: Run, wanted: Image, number: int) -> tuple[Event, Run]:
    """Return the first event that leads to `target`, and the run after it. Any such event will do."""
    images = list(namings(wanted))
    for event in run.enabled():
        after = run.branch()
        after.apply(event)
        if image_of_run(after) in images:
            return event, after
    raise SpecificationError(f"step {number} of TLC's counterexample is no step {_of_the_model(run.calls)}")


def _of_the_model(calls: ModelCalls) -> str:
    return f"of the Python model {calls.loaded.name}: compare them with --states"


def image_of_run(run: Run) -> Image:
    """Return the state that a run has reached, as the variables of the model's specification."""
    return image_of(run.calls.loaded.name, whole_state(run), run.bounds.channel)


def whole_state(run: Run) -> WholeState:
    """Return the global state that a run has reached."""
    locals_ = tuple((local.state, local.past, local.held, local.earlier) for local in run.locals.values())
    transit = tuple(Transit(t.packet, t.sent) for t in run.in_transit.values())
    return WholeState(locals_, transit, tuple(run.faults.values()))
