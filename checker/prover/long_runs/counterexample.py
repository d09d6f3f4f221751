"""Turns a long run that violates a property, or ends in an exception, into a trace that the user can replay.

The fast simulator records only a schedule. The shrinker of `precede check` executes that again on the reference
semantics, which confirms the violation, and shortens it. A run that is too long for a trace is reported without one.
"""

from __future__ import annotations

from collections.abc import Callable, Sequence
from dataclasses import replace

from precede.checker.core.bounds import Bounds
from precede.checker.core.causal_past import MessageId, format_message_id
from precede.checker.core.explanation.dropped_messages import StateChange, find_drop, list_messages
from precede.checker.core.model_calls import ModelCalls
from precede.checker.core.properties import UserProperty, property_name
from precede.checker.core.property_records import AGREEMENT, find_culprit
from precede.checker.core.property_records.record import Culprit
from precede.checker.core.result import FaultEvent, Schedule, SendEvent
from precede.checker.core.trace import Trace
from precede.checker.core.trace.data import MAX_STEPS
from precede.checker.core.trace.values import printable
from precede.checker.search.directed.call_cache import CachedCalls
from precede.checker.search.failures import FailingRun, Failure, replay_failure
from precede.checker.support.errors import ConfigurationError, PropertyError
from .monitor import Violation
from .simulator import Simulator

MAX_SEMANTIC_STEPS = 20
"""The longest trace under semantic order, where hashing an explicit causal past takes exponential time."""
SHRINKING_STEPS, SHRINKING_REPLAYS = 20_000, 20
"""Shrinking may replay so many steps, and so many times the run's own. To try all reductions takes cubic time."""


def record_violation(
    calls: ModelCalls, processes: int, schedule: Schedule, violation: Violation, on_text: Callable[[str], None]
) -> Trace | None:
    """Shrink a run with so many processes, and return its trace. `on_text` gets the progress, and may raise.

    Returns None if the run exceeds the limits of traces, or does not replay. The simulator numbers the alternatives of
    a step as the model returns them, and the reference semantics only the distinct ones, so it may be another run here.
    """
    from precede.checker.search.directed.minimization import record_found_run
    from precede.checker.search.directed.reductions import REDUCTIONS, remove_process
    from precede.checker.search.directed.shrinking import Shrinker

    budget = SHRINKING_STEPS + SHRINKING_REPLAYS * len(schedule)
    # A long run has idle processes, which make every candidate longer. So they go first.
    shrinker = Shrinker(calls.loaded, violation.item, on_text=on_text, reductions=(remove_process, *REDUCTIONS))
    shrinker.should_stop = lambda: shrinker.steps > budget
    try:
        whole = shrinker.replay(_widen_bounds(calls, processes, schedule), schedule, violation.loop)
        return record_found_run(calls.loaded, shrinker.shrink(whole), violation.item, "precede prove")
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


def record_failure(
    calls: ModelCalls, processes: int, schedule: Schedule, properties: Sequence[str | UserProperty], error: Failure
) -> FailingRun | None:
    """Return the run to an exception in the last step or the next; None if it exceeds the limits of traces."""
    evaluated = properties if isinstance(error, PropertyError) else ()  # explicit pasts make them slow
    try:
        # A trace lists the waiting packets after every step, so a backlog repeats the same calls many times.
        cached_calls = CachedCalls(calls.loaded, _widen_bounds(calls, processes, schedule, further_sends=1))
        failure = replay_failure(cached_calls, cached_calls.bounds, None, evaluated, schedule, error)
    except ConfigurationError:
        return None
    return failure.report if isinstance(failure.report, FailingRun) else None


def _widen_bounds(calls: ModelCalls, processes: int, schedule: Schedule, further_sends: int = 0) -> Bounds:
    """Return bounds that allow the run. Raises ConfigurationError if no trace can hold it."""
    if len(schedule) > (MAX_SEMANTIC_STEPS if calls.model.semantic else MAX_STEPS):
        raise ConfigurationError(f"a run of {len(schedule):,} steps is too long for a trace")
    sends = sum(isinstance(event, SendEvent) for event in schedule) + further_sends
    bounds = replace(calls.bounds, processes=processes, sends=max(sends, 1), sends_per_process=None)
    return replace(bounds, crashes=max(bounds.crashes, sum(isinstance(event, FaultEvent) for event in schedule)))
