"""Attaches to an exception of a model or of a property the run that leads to it.

A search calls the model out of context, once for many runs, so its traceback does not show how the state came about.
The search therefore supplies the events (`schedule`) that lead there. They are executed again one by one in the
reference semantics, until the exception recurs, and the user gets that run with the error.
"""

from collections.abc import Sequence
from contextlib import suppress
from dataclasses import dataclass, replace
from functools import cached_property
from typing import TYPE_CHECKING, Any

from precede.checker.core.bounds import Bounds
from precede.checker.core.limits import Aborted
from precede.checker.core.loading.model_frames import limit_model_calls
from precede.checker.core.model_calls import ModelCalls
from precede.checker.core.properties import NO_FAILURE_PROPERTY, UserProperty
from precede.checker.core.property_records import MINIMALITY
from precede.checker.core.result import (
    Counterexample,
    Event,
    ReceiveEvent,
    Schedule,
    SendEvent,
)
from precede.checker.core.scenario import Scenario
from precede.checker.core.semantics import ImpossibleStep, Run
from precede.checker.core.semantics.event_text import describe, event_kind
from precede.checker.core.semantics.monitor import Monitor
from precede.checker.support.answer_limit import CallStopped, get_answer_limit
from precede.checker.support.errors import ModelError, PrecedeError, PropertyError

if TYPE_CHECKING:
    from rich.text import Text

    from precede.checker.core.trace import Trace

Failure = ModelError | PropertyError


@dataclass(frozen=True)
class FailingRun:
    """The `report` of a ModelError or PropertyError: the run to it, and the error's exit code.

    The `trace` ends before the step in which the model fails, or with the step after which a property does.

    A check may meet the same failure in several searches, and reports one of them. So `bare_trace` has only the steps
    and the frames. The listing and the prints, which cost far more, are made when they are first needed.
    """

    bare_trace: Trace
    exit_code: int
    start: Run | None
    """The state in which the run begins; None for an excerpt, whose steps cannot be taken again one by one."""
    answer_limit: float | None
    """That of the search, in seconds. The report may be made outside its `limit_model_calls`."""
    is_brief: bool = False
    """Whether the text only says where the run fails."""

    @cached_property
    def trace(self) -> Trace:
        """The run with the listing of its calls, the failing one included."""
        from precede.checker.core.trace.recorder import explain_trace

        if self.start is None:
            return self.bare_trace
        with limit_model_calls(self.answer_limit), self.start.calls.marks_apart():
            run = self.start.branch()
            steps = [run.apply(event) for event in self.bare_trace.schedule]
            return explain_trace(self.bare_trace, self.start, steps)

    @cached_property
    def prints(self) -> Sequence[Text]:
        """What the model prints in the run, and in its failing step."""
        from precede.checker.core.explanation.model_prints import format_prints

        if self.start is None:
            return ()
        schedule = self.bare_trace.schedule
        failing = self.bare_trace.failing_step
        if failing is not None and failing.event is not None:
            schedule = (*schedule, failing.event)
        with limit_model_calls(self.answer_limit):
            return format_prints(self.start.calls, self.start.bounds, schedule, self.start.scenario)

    def __getstate__(self) -> dict[str, Any]:
        """Return the finished report. An error may be sent to another process, and the model cannot go with it."""
        return {name: getattr(self, name) for name in ("bare_trace", "exit_code", "is_brief", "trace", "prints")}

    def lines(self) -> list[Text]:
        """Return the exception with its frames, where the run fails, its diagram and its steps."""
        from precede.checker.core.trace.values import printable
        from precede.checker.render.report import fit_lines
        from precede.checker.render.run_report import counterexample_lines

        if self.is_brief and (violation := self.bare_trace.violation):
            return fit_lines([f"beyond the bound, {printable(violation.explanation)}; --verbose shows the run"])
        # There is no verdict from which an empty line sets the run apart.
        return [*counterexample_lines(self.trace)[1:], *self.prints]


def replay_failure(
    calls: ModelCalls,
    bounds: Bounds,
    scenario: Scenario | None,
    properties: Sequence[str | UserProperty],
    schedule: Schedule,
    stored: Failure | None,
) -> Failure:
    """Execute a run that a search has found to fail, and return its exception with a `FailingRun` as its `report`.

    The run fails in its last step, or in one that its last state enables. `stored` is an exception that the search has
    met. It is returned if the run raises none, as when the failure depends on chance.
    """
    monitor = Monitor(tuple(item for item in properties if isinstance(item, UserProperty) or item == MINIMALITY.name))
    # `failing` is the event being taken, so it is None if a property raises between two events.
    taken = 0
    failing: Event | None = None
    error = stored or ModelError(f"{calls.loaded.name} failed in the search, but not when its run was repeated")
    label = ""
    # The repeated calls must not count in the report of which statements of the model have run.
    with calls.marks_apart():
        try:
            with calls.endless_calls.with_full_limit():
                run = Run(calls, bounds, scenario)
                monitor.wrong_at_start(run)
                for event in schedule:
                    before, failing, label = dict(run.locals), event, _describe_attempt(run, event)
                    step = run.take(event)
                    taken, failing = taken + 1, None
                    monitor.wrong_after(run, before, step)
                for event in run.list_attempts():
                    failing, label = event, _describe_attempt(run, event)
                    with suppress(ImpossibleStep):
                        run.branch().take(event)
            failing = None
            if isinstance(error.__cause__, CallStopped) and calls.endless_calls.error:
                # This run has only a slow call, which the short limit has stopped. The endless one is in another run.
                return ModelError(calls.endless_calls.error)
        except Aborted:
            if stored is None or isinstance(stored.__cause__, CallStopped):
                raise
            return stored  # a limit has left no time for its run, but the exception was raised all the same
        except (ModelError, PropertyError) as raised:
            # A run keeps only the text of an error of `recover`, until the process restarts.
            is_kept_text = raised.__cause__ is None and str(raised) == str(calls.last_error)
            error = calls.last_error if calls.last_error and is_kept_text else raised
        _attach_run(error, calls, bounds, scenario, schedule[:taken], failing, label)
    return error


def _describe_attempt(run: Run, event: Event) -> str:
    return describe_attempt(event, run.locals[event.process].sent + 1 if isinstance(event, SendEvent) else 0)


def describe_attempt(event: Event, number: int) -> str:
    """Describe a step that fails. Nothing is drawn for such a send, so its label has its sender and its `number`."""
    if not isinstance(event, SendEvent):
        return describe(event)
    return f"send {event.process}.{number} from {event.process} to {','.join(map(str, sorted(event.dests)))}"


def _attach_run(
    error: Failure,
    calls: ModelCalls,
    bounds: Bounds,
    scenario: Scenario | None,
    schedule: Schedule,
    failing: Event | None,
    label: str,
) -> None:
    """Set the `report` of an error to the run `schedule`. If the model fails in a next step, that is `failing`,
    and `label` describes it."""
    from precede.checker.core.trace import record_trace
    from precede.checker.core.trace.data import FailingStep
    from precede.checker.core.trace.failure_frames import describe_failure

    culprit = "a property" if isinstance(error, PropertyError) else "the model"
    where = "at the end of this run" if schedule else "in the initial state"
    step = None
    if failing is not None:
        where = f"in step {len(schedule) + 1}: {label}"
        message = failing.message if isinstance(failing, ReceiveEvent) else None
        is_local = event_kind(failing) in ("receive", "internal", "crash", "restart")
        step = FailingStep(label, message, getattr(failing, "process", None) if is_local else None, failing)
    witness = Counterexample(schedule, f"{culprit} fails {where}")
    with suppress(PrecedeError, Aborted):  # the error stands, although its run cannot be recorded
        name = NO_FAILURE_PROPERTY.name
        trace = record_trace(
            calls, bounds, schedule, property=name, witness=witness, failing_step=step, scenario=scenario, explain=False
        )
        trace = replace(trace, failure=describe_failure(error))
        error.report = FailingRun(trace, error.exit_code, Run(calls, bounds, scenario), get_answer_limit())
