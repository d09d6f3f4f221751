"""Request handlers of the interactive stepper: replay the user's choices, and return the run as JSON or as a file.

The server keeps no state. Each request carries a *choice path*, the list of all choices so far, and a choice is the
zero-based index of an enabled step.
"""

from collections.abc import Sequence
from dataclasses import dataclass
from typing import Any, NamedTuple

from precede.checker.core.bounds import Bounds
from precede.checker.core.model_calls import ModelCalls
from precede.checker.core.properties import LIVENESS
from precede.checker.core.property_records import AGREEMENT, RECORDS
from precede.checker.core.property_records.record import Culprit
from precede.checker.core.result import Counterexample, Event, Schedule
from precede.checker.core.scenario import Scenario
from precede.checker.core.semantics import Run, StepTaken
from precede.checker.core.semantics.explanations import explain_violation
from precede.checker.core.semantics.violations import DELIVERY_STEP_PROPERTIES, is_violated_in_state
from precede.checker.core.trace.data import Trace
from precede.checker.core.trace.file import serialize_trace
from precede.checker.core.trace.recorder import record_trace
from precede.checker.search.directed.scenario_export import format_scenario
from precede.checker.support.errors import UsageError
from ..viewer.document import build_document
from ..viewer.enabled import enabled_steps
from ..viewer.html_builder import render_page

MAX_PATH_LENGTH = 300
"""The maximum number of steps that a user can take."""
MAIN = "stepping.js"
"""The module of the viewer with which the page starts."""
MONITORED = sorted(
    RECORDS,  # safety first, then the more specific: what violates Agreement violates Delivery too
    key=lambda name: (name in LIVENESS, name != AGREEMENT.name, list(Culprit).index(RECORDS[name].culprit)),
)
"""The monitored properties, in order of priority. A run keeps the first violation that occurs."""


@dataclass(frozen=True)
class ReplayedPath:
    """A trace, with the descriptions of the steps enabled in the initial state and after each step."""

    trace: Trace
    choices: tuple[tuple[str, ...], ...]


class _Violation(NamedTuple):
    property: str
    witness: Counterexample


def replay_path(calls: ModelCalls, bounds: Bounds, scenario: Scenario | None, path: Sequence[int]) -> ReplayedPath:
    """Return the run that `path` selects. Raises UsageError for a choice that is not enabled, and ModelError."""
    if len(path) > MAX_PATH_LENGTH:
        raise UsageError(f"at most {MAX_PATH_LENGTH} steps can be taken by hand")
    run = Run(calls, bounds, scenario)
    schedule: list[Event] = []
    choices: list[tuple[str, ...]] = []
    first: _Violation | None = None
    for choice in path:
        enabled = enabled_steps(run)
        if not 0 <= choice < len(enabled):
            raise UsageError(f"step {len(schedule) + 1}: there is no choice {choice}, {len(enabled)} steps are enabled")
        choices.append(tuple(other.label for other in enabled))
        schedule.append(enabled[choice].event)
        taken = run.apply(enabled[choice].event)
        first = first or _find_violation(run, tuple(schedule), taken)
    choices.append(tuple(other.label for other in enabled_steps(run)))
    property, witness = first or (None, None)
    events, source = tuple(schedule), "precede step"
    trace = record_trace(calls, bounds, events, property=property, witness=witness, scenario=scenario, source=source)
    return ReplayedPath(trace, tuple(tuple(map(trace.names.reworded, labels)) for labels in choices))


def _find_violation(run: Run, schedule: Schedule, last: StepTaken) -> _Violation | None:
    """Return the first monitored property of the model that fails after the step `last`, or None."""
    claims = {*run.calls.model.claims, *DELIVERY_STEP_PROPERTIES}
    for property in (name for name in MONITORED if name in claims):
        is_per_step = property in DELIVERY_STEP_PROPERTIES
        is_violated = property in last.wrong if is_per_step else is_violated_in_state(run, property)
        if is_violated:
            return _Violation(property, explain_violation(run, property, schedule, last))
    return None


@dataclass(eq=False)
class Stepper:
    """The request handlers for one model, its bounds, and optionally a scenario that all runs follow. Stateless."""

    calls: ModelCalls
    bounds: Bounds
    scenario: Scenario | None = None

    def page(self) -> str:
        """Return the HTML page that shows the initial state."""
        # 'self' is the content security policy that lets the page send requests to this server.
        return render_page([self.state([])], f"step: {self.calls.loaded.name}", MAIN, "'self'")

    def state(self, path: list[int]) -> dict[str, Any]:
        """Return the run of a path as a JSON object, with the steps enabled in each state."""
        replayed, loaded = self._replay(path), self.calls.loaded
        # The page asks for each further state, so none is computed `ahead`. Listing lines would delay each click.
        run = build_document(replayed.trace, f"{loaded.name}, by hand", loaded, ahead=0, with_source=False)
        return {"path": path, "choices": replayed.choices, "run": run | {"byHand": True}}

    def trace(self, path: list[int]) -> str:
        """Return the run of a path as the contents of a trace file."""
        return serialize_trace(self._replay(path).trace)

    def scenario_text(self, path: list[int]) -> str:
        """Return the run of a path as a scenario. Raises ConfigurationError if that is impossible."""
        return format_scenario(self._replay(path).trace)

    def _replay(self, path: list[int]) -> ReplayedPath:
        return replay_path(self.calls, self.bounds, self.scenario, path)


def parse_path(body: object) -> list[int]:
    """Return the path in a request's JSON body. Raises UsageError if it has no valid path."""
    path = body.get("path") if isinstance(body, dict) else None
    if not isinstance(path, list) or len(path) > MAX_PATH_LENGTH or not all(type(index) is int for index in path):
        raise UsageError(f"a request needs a path: a list of at most {MAX_PATH_LENGTH} integers")
    return path
