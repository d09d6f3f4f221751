"""Finds the calls of one step of a trace, for `precede trace show --step`: in the trace, or by running it again."""

from precede.checker.support.errors import UsageError
from ..model_calls import ModelCalls
from ..result import FaultEvent
from ..semantics import ImpossibleStep, Run, StepTaken
from ..trace.data import Trace
from ..trace.explanation_data import MAX_REASONS, Listing
from ..trace.recorder import record_step
from ..trace.replay import load_trace_model, start_run
from ..trace.step_differences import describe_step_difference
from ..trace.values import encode, is_same_value, printable
from .failing_call import list_failing_call
from .listing import build_listing_of
from .run_log import RunLog


def list_step(trace: Trace, number: int, model: str | None = None, process: int | None = None) -> Listing:
    """Return the calls of step `number`, where 0 is `start`. After the last step come those that refuse a packet.

    A step in which the model is not called has none. `model` is loaded only if the trace lacks the calls. `process`
    selects its own calls. Raises UsageError if there is no such step, if the trace is not of a model, or if the model
    does not repeat its steps.
    """
    _require_step(trace, number)
    listing = _find_calls(trace, number, model)
    calls = tuple(call for call in listing.calls if process in (None, call.process) or call.method == "joint")
    if process is not None and not calls:
        raise UsageError(f"--process {process}: the model is not called there in step {number}")
    return Listing(listing.files, calls)


def _find_calls(trace: Trace, number: int, model: str | None) -> Listing:
    listing = trace.listing or Listing((), ())
    calls = tuple(call for call in listing.calls if call.step == number)
    if calls and all(call.moments for call in calls):
        return Listing(listing.files, calls)
    has_refusals = number == len(trace.steps) > 0 and bool(trace.steps[-1].waiting)
    if not _calls_model(trace, number) and not (has_refusals and (model or trace.is_of_built_in)):
        return Listing((), ())
    if model is None and not trace.is_of_built_in:
        raise UsageError(f"this trace does not have the lines of step {number}: give --model path/to/file.py:Class")
    found = _repeat_step(trace, number, start_run(trace, ModelCalls(load_trace_model(trace, model), trace.bounds)))
    if found is None or (not found.calls and _calls_model(trace, number)):
        raise UsageError(f"the lines of step {number} cannot be listed: precede cannot follow the source of its call")
    return found


def _calls_model(trace: Trace, number: int) -> bool:
    """Return False for a step in which a packet is lost or duplicated, or a process crashes."""
    if not 1 <= number <= len(trace.steps):
        return True
    event = trace.steps[number - 1].event
    return not isinstance(event, FaultEvent) or event.kind == "restart"


def _require_step(trace: Trace, number: int) -> None:
    if trace.is_of_log:
        raise UsageError("--step lists the lines of a model, but this trace is of a log")
    if trace.program is not None or trace.is_of_replicas:
        subject = "replicas" if trace.is_of_replicas else "a program"
        raise UsageError(f"--step lists the lines of a model, but this trace is of {subject}")
    last = len(trace.steps) + (trace.failing_step is not None)
    if not 0 <= number <= last:
        raise UsageError(f"--step {number}: the steps of this trace are 0 (start) to {last}")


def _repeat_step(trace: Trace, number: int, run: Run) -> Listing | None:
    start, steps = run.branch(), _replay(trace, number, run)
    if number > len(trace.steps):
        return list_failing_call(trace, start)
    log = RunLog(start, steps, first_step=number)
    if steps and number == len(trace.steps):
        for transit in steps[-1].waiting[:MAX_REASONS]:
            log.offer(transit.packet.to, transit)
    return build_listing_of([*log.listed_calls, *log.calls])


def _replay(trace: Trace, number: int, run: Run) -> list[StepTaken]:
    """Take the steps up to `number`. Raises UsageError if one differs from the trace, whose listing it then is not."""
    classes, steps = trace.stored_classes(), []
    if not is_same_value([encode(state, classes=classes) for state in run.states.values()], list(trace.initial)):
        raise UsageError("the model no longer repeats this trace: its initial states differ")
    for position, recorded in enumerate(trace.steps[:number], 1):
        try:
            steps.append(run.apply(recorded.event))
            repeated = record_step(run.calls.model, steps[-1], classes)
            difference = describe_step_difference(recorded, repeated, trace.first_index)
        except ImpossibleStep as error:
            difference = str(error)
        if difference:
            raise UsageError(f"the model no longer repeats this trace: in step {position}, {printable(difference)}")
    return steps
