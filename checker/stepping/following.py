"""Replay a path of choices as a run. Each choice is the zero-based index of an enabled step."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass, replace

from ..bounds import Bounds
from ..calls import ModelCalls
from ..errors import UsageError
from ..page.others import enabled_steps
from ..result import Event, Schedule, Witness
from ..run import Run, StepTaken
from ..run.explanations import explained
from ..scenario import Scenario
from ..trace import Trace, record

LONGEST = 300
"""The maximum number of steps that a user can take."""
JUDGED = (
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
class Followed:
    """A trace, with the descriptions of the steps enabled in the initial state and after each step."""

    trace: Trace
    choices: tuple[tuple[str, ...], ...]


def follow(calls: ModelCalls, bounds: Bounds, scenario: Scenario | None, path: Sequence[int]) -> Followed:
    """Return the run that `path` selects. Raises UsageError if a choice is not enabled, and ModelError if the model
    fails."""
    if len(path) > LONGEST:
        raise UsageError(f"at most {LONGEST} steps are taken by hand")
    run = Run(calls, bounds, scenario)
    schedule: list[Event] = []
    choices: list[tuple[str, ...]] = []
    found: tuple[str, Witness] | None = None
    for place in path:
        enabled = enabled_steps(run)
        if not 0 <= place < len(enabled):
            raise UsageError(f"step {len(schedule) + 1}: there is no choice {place}, {len(enabled)} steps are enabled")
        choices.append(tuple(other.label for other in enabled))
        schedule.append(enabled[place].event)
        taken = run.apply(enabled[place].event)
        found = found or _violation(run, tuple(schedule), taken)
    choices.append(tuple(other.label for other in enabled_steps(run)))
    property, witness = found or (None, None)
    trace = record(
        calls, bounds, tuple(schedule), property=property, witness=witness, scenario=scenario, source="precede step"
    )
    if trace.violation is not None and witness is not None and len(witness.schedule) < len(schedule):
        trace = replace(trace, violation=replace(trace.violation, step=len(witness.schedule)))
    return Followed(trace, tuple(choices))


def _violation(run: Run, schedule: Schedule, last: StepTaken) -> tuple[str, Witness] | None:
    """Return the first monitored property of the model that fails after the step `last`, or None."""
    from ..run.violations import AT_DELIVERIES, broken_at_end

    claims = {*run.calls.model.claims, *AT_DELIVERIES}
    for property in JUDGED:
        if property not in claims:
            continue
        is_broken = property in last.wrong if property in AT_DELIVERIES else broken_at_end(run, property)
        if is_broken:
            return property, explained(run, property, schedule, last)
    return None
