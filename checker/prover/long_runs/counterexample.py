"""Turns a long run that violates a property, or ends in an exception, into a trace that the user can replay.

The fast simulator records only a schedule. This module executes that again on the reference semantics
(`core.semantics.Run`), and confirms the violation there. A run that is too long for a trace is reported without one.
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import replace

from precede.checker.core.causal_past import MessageId, format_message_id
from precede.checker.core.explanation.dropped_messages import StateChange, find_drop, list_messages
from precede.checker.core.model_calls import ModelCalls
from precede.checker.core.properties import UserProperty, property_name
from precede.checker.core.property_records import AGREEMENT, find_culprit
from precede.checker.core.property_records.record import Culprit
from precede.checker.core.result import Counterexample, FaultEvent, Schedule, SendEvent
from precede.checker.core.semantics import Run
from precede.checker.core.semantics.violations import LoopMonitor, is_violated_in_state
from precede.checker.core.trace import Trace, record_trace
from precede.checker.core.trace.data import MAX_STEPS
from precede.checker.core.trace.values import printable
from precede.checker.search.directed.call_cache import CachedCalls
from precede.checker.search.failures import FailingRun, Failure, replay_failure
from precede.checker.support.errors import ConfigurationError, PropertyError
from .monitor import Violation
from .simulator import Simulator

MAX_SEMANTIC_STEPS = 20
"""The longest trace under semantic order, where hashing an explicit causal past takes exponential time."""


def record_violation(calls: ModelCalls, processes: int, schedule: Schedule, violation: Violation) -> Trace | None:
    """Return the trace of a run with so many processes; None if it exceeds the limits of traces, or does not replay."""
    name = property_name(violation.item)
    witness = Counterexample(schedule, str(violation), violation.process, violation.message, loop=violation.loop)
    try:
        cached_calls = _prepare_replay(calls, processes, schedule)
        bounds = cached_calls.bounds
        if not _ends_in_violation(Run(cached_calls, bounds), schedule, violation):
            return None
        return record_trace(cached_calls, bounds, schedule, property=name, witness=witness, source="precede prove")
    except ConfigurationError:
        return None


def describe_drop(run: Simulator, violation: Violation) -> str | None:
    """Name the line that has dropped the message which a violation finds undelivered; None if it was not dropped."""
    name, process, message = property_name(violation.item), violation.process, violation.message
    is_missing = find_culprit(name) is Culprit.WAIT or name == AGREEMENT.name
    if not is_missing or process is None or message is None:
        return None
    waiting = run.monitor.list_held(process)
    if message not in waiting:
        return None
    line = find_drop(run.model, _select_calls(run, process, message), message, waiting)
    if line is None:
        return None
    where = f"in step {line.step:,}, {line.file}:{line.line}"
    return printable(f"{format_message_id(message)} is lost {where}: `{line.text}` {line.value}")


def _select_calls(run: Simulator, process: int, message: MessageId) -> list[StateChange]:
    """Return the calls of a process that receive a message or change whether it is stored, the last one first."""
    calls: list[StateChange] = []
    was_stored = False, False
    for call in run.repeat_calls(process):
        if calls or call.receives(message):
            is_stored = message in list_messages(call.after), message in list_messages(call.after, with_sets=False)
            if is_stored != was_stored or call.receives(message):
                calls.append(call)
            was_stored = is_stored
    return calls[::-1]


def fits_trace(calls: ModelCalls, processes: int, schedule: Schedule) -> bool:
    """Return whether a run with so many processes is within the limits of traces."""
    try:
        _prepare_replay(calls, processes, schedule)
    except ConfigurationError:
        return False
    return True


def record_failure(
    calls: ModelCalls, processes: int, schedule: Schedule, properties: Sequence[str | UserProperty], error: Failure
) -> FailingRun | None:
    """Return the run to an exception in the last step or the next; None if it exceeds the limits of traces."""
    evaluated = properties if isinstance(error, PropertyError) else ()  # explicit pasts make them slow
    try:
        cached_calls = _prepare_replay(calls, processes, schedule, further_sends=1)
        failure = replay_failure(cached_calls, cached_calls.bounds, None, evaluated, schedule, error)
    except ConfigurationError:
        return None
    return failure.report if isinstance(failure.report, FailingRun) else None


def _prepare_replay(calls: ModelCalls, processes: int, schedule: Schedule, further_sends: int = 0) -> ModelCalls:
    """Return the model's calls under bounds that allow the run. Raises ConfigurationError if no trace can hold it."""
    if len(schedule) > (MAX_SEMANTIC_STEPS if calls.model.semantic else MAX_STEPS):
        raise ConfigurationError(f"a run of {len(schedule):,} steps is too long for a trace")
    sends = sum(isinstance(event, SendEvent) for event in schedule) + further_sends
    bounds = replace(calls.bounds, processes=processes, sends=max(sends, 1), sends_per_process=None)
    bounds = replace(bounds, crashes=max(bounds.crashes, sum(isinstance(event, FaultEvent) for event in schedule)))
    # A trace lists the waiting packets after every step, so a backlog repeats the same calls many times.
    return CachedCalls(calls.loaded, bounds)


def _ends_in_violation(run: Run, schedule: Schedule, violation: Violation) -> bool:
    """Execute the schedule, and return whether it violates the property as a replay would find.

    The simulator numbers the alternatives of a step as the model returns them, and the reference semantics only the
    distinct ones. So the same schedule can mean another run here.
    """
    stem = schedule[: violation.loop]
    last_step = None
    for event in stem:
        last_step = run.take(event)
    if not isinstance(violation.item, str):
        return True  # a replay does not evaluate the user's own properties
    if violation.loop is not None:
        loop = LoopMonitor(violation.item)
        loop.observe(run, None)
        for event in schedule[violation.loop :]:
            loop.observe(run, run.take(event))
        return loop.is_fair_violation(run)
    is_wrong_delivery = last_step is not None and violation.item in last_step.wrong
    return is_wrong_delivery or bool(is_violated_in_state(run, violation.item))
