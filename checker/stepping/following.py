"""Replay a path of choices as a run. Each choice is the zero-based index of an enabled step."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass, replace

from ..bounds import Bounds
from ..calls import ModelCalls
from ..errors import UsageError
from ..page.others import enabled_steps
from ..result import Counterexample, Event, Schedule
from ..run import Run, StepTaken
from ..run.explanations import explain_violation
from ..scenario import Scenario
from ..trace import Trace, record_trace

MAX_PATH_LENGTH = 300
"""The maximum number of steps that a user can take."""
MONITORED = (
    "CausalOrder",
    "Integrity",
    "TotalOrder",
    "NoNeedlessDelay",
    "Minimality",
    "Agreement",
    "Delivery",
    "SendProgress",
)
"""The monitored properties, in order of priority. A run keeps the first violation that occurs."""


@dataclass(frozen=True)
class ReplayedPath:
    """A trace, with the descriptions of the steps enabled in the initial state and after each step."""

    trace: Trace
    choices: tuple[tuple[str, ...], ...]


def replay_path(calls: ModelCalls, bounds: Bounds, scenario: Scenario | None, path: Sequence[int]) -> ReplayedPath:
    """Return the run that `path` selects. Raises UsageError if a choice is not enabled, and ModelError if the model
    fails."""
    if len(path) > MAX_PATH_LENGTH:
        raise UsageError(f"at most {MAX_PATH_LENGTH} steps are taken by hand")
    run = Run(calls, bounds, scenario)
    schedule: list[Event] = []
    choices: list[tuple[str, ...]] = []
    found: tuple[str, Counterexample] | None = None
    for choice in path:
        enabled = enabled_steps(run)
        if not 0 <= choice < len(enabled):
            raise UsageError(f"step {len(schedule) + 1}: there is no choice {choice}, {len(enabled)} steps are enabled")
        choices.append(tuple(other.label for other in enabled))
        schedule.append(enabled[choice].event)
        taken = run.apply(enabled[choice].event)
        found = found or _find_violation(run, tuple(schedule), taken)
    choices.append(tuple(other.label for other in enabled_steps(run)))
    property, witness = found or (None, None)
    trace = record_trace(
        calls, bounds, tuple(schedule), property=property, witness=witness, scenario=scenario, source="precede step"
    )
    if trace.violation is not None and witness is not None and len(witness.schedule) < len(schedule):
        trace = replace(trace, violation=replace(trace.violation, step=len(witness.schedule)))
    return ReplayedPath(trace, tuple(choices))


def _find_violation(run: Run, schedule: Schedule, last: StepTaken) -> tuple[str, Counterexample] | None:
    """Return the first monitored property of the model that fails after the step `last`, or None."""
    from ..run.violations import DELIVERY_STEP_PROPERTIES, is_violated_in_state

    claims = {*run.calls.model.claims, *DELIVERY_STEP_PROPERTIES}
    for property in MONITORED:
        if property not in claims:
            continue
        is_broken = (
            property in last.wrong if property in DELIVERY_STEP_PROPERTIES else is_violated_in_state(run, property)
        )
        if is_broken:
            return property, explain_violation(run, property, schedule, last)
    return None
