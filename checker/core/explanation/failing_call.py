"""Lists the call in which a model fails. It belongs to the step after the last one of the trace.

The call raises or does not return, or else it returns something that precede refuses.
"""

import sys
from collections.abc import Iterator, Mapping
from dataclasses import replace
from typing import Any

from precede.checker.support.answer_limit import DEFAULT_ANSWER_LIMIT, get_answer_limit
from precede.models import Packet, State
from ..loading.model_frames import limit_model_calls
from ..protocols import is_crash_notice
from ..result import Event, FaultEvent, InternalEvent, ReceiveEvent, SendEvent
from ..semantics import Run
from ..semantics.event_text import describe
from ..trace.data import Trace
from ..trace.explanation_data import Listing
from .assignments import Assignments
from .evaluations import MAX_EVALUATIONS
from .listing import build_listing_of
from .long_calls import MAX_COUNTED_EVALUATIONS, record_lines
from .probed_calls import ProbedModel
from .run_log import Call

MAX_RECURSION_DEPTH = 12
"""Of an endless recursion, so many nested calls are recorded."""
MAX_SECONDS = DEFAULT_ANSWER_LIMIT
"""The processor time after which the listing of a call is cut, also under a higher answer limit."""


def add_failing_call(trace: Trace, start: Run) -> Trace:
    """Return a trace that began in `start` with its failing call. One without a listing gets none."""
    found = list_failing_call(trace, start) if trace.listing else None
    if trace.listing is None or found is None:
        return trace
    files = {*trace.listing.files, *found.files}
    if len({file.name for file in files}) < len(files):
        return trace
    return replace(trace, listing=Listing(tuple(sorted(files)), trace.listing.calls + found.calls))


def list_failing_call(trace: Trace, start: Run) -> Listing | None:
    """Return the listing of the failing step of a trace that began in `start`; None if it has no source."""
    run, states = start.branch(), start.states
    for event in trace.schedule:
        run.take(event)
        states |= {process: local.state for process, local in run.locals.items() if not local.down}
    model, returned = ProbedModel(run.calls.model, Assignments()), []
    # Only the beginning of an endless call is listed, so counting its lines for long would tell nothing.
    is_endless = trace.failure is not None and trace.failure.stopped_after is not None
    max_counted = MAX_EVALUATIONS if is_endless else MAX_COUNTED_EVALUATIONS
    is_recursion = trace.failure is not None and trace.failure.is_recursion
    max_depth = MAX_RECURSION_DEPTH if is_recursion else sys.maxsize
    seconds = min(get_answer_limit() or MAX_SECONDS, MAX_SECONDS)
    step = len(trace.steps) + 1
    for event in _list_failing_events(trace, run):
        for process, method, arguments in _list_calls(run, states, event):
            with limit_model_calls(seconds):
                log, _ = record_lines(
                    model, method, arguments, step, process, max_counted=max_counted, max_depth=max_depth
                )
            if log.calls and (log.lines.is_stopped or log.calls[0].has_raised):
                return build_listing_of([Call(log, method, None, None)])
            returned += [Call(log, method, None, None)] if log.calls else []
    # If no call raises, an older trace may not tell which one is meant.
    return build_listing_of(returned) if len({call.log.process for call in returned}) == 1 else None


def _list_failing_events(trace: Trace, run: Run) -> list[Event]:
    """Return the event of the failing step or, for a trace before 0.11, those that fit its label."""
    if (step := trace.failing_step) is None:
        return []
    if step.event is not None:
        return [step.event]
    return [event for event in run.list_attempts() if trace.names.reworded(describe(event)) == step.label]


def _list_calls(run: Run, states: Mapping[int, State], event: Event) -> Iterator[tuple[int, str, tuple[Any, ...]]]:
    """Yield the process, the method and the arguments of each call that an event makes.

    `states` has the state of each process, or its last one before a crash.
    """
    match event:
        case SendEvent(process, dests):
            local = run.locals[process]
            message = run.calls.build_message(process, local.sent + 1 - local.earlier, dests, local.earlier)
            yield process, "send", (states[process], message)
        case ReceiveEvent(process, message_id, _, sender, place):
            copies = [transit for transit in run.in_transit.values() if transit.copy == (message_id, process)]
            for transit in (copies if sender is None else run.on_channel(sender, process))[place : place + 1]:
                packet = transit.packet
                if is_crash_notice(packet):
                    yield process, "peer_crashed", (states[process], packet.sender)
                else:
                    yield process, "receive" if isinstance(packet, Packet) else "signal", (states[process], packet)
        case InternalEvent(process):
            yield process, "internal", (states[process],)
            yield process, "optional", (states[process],)
        case FaultEvent(_, process) if run.calls.recovers:
            yield process, "recover", (states[process],)
        case FaultEvent(_, process):
            yield process, "start", (process, run.bounds.processes)
        case _:
            yield 1, "joint", (tuple(states.values()),)
