"""List and describe the steps enabled in a state of a run, so that the viewer and the stepper can offer them."""

from typing import NamedTuple

from precede.checker.core.causal_past import format_message_id
from precede.checker.core.result import Event, FaultEvent, InternalEvent, JointEvent, ReceiveEvent, SendEvent
from precede.checker.core.semantics import Run
from precede.checker.core.semantics.event_text import describe, format_message_or_signal
from precede.checker.core.trace.data import Trace
from precede.checker.support.progress import join_with_and
from precede.models import Message

MAX_STEPS_WITH_SENDS = 60
MAX_MULTICAST_PROCESSES = 5


class EnabledStep(NamedTuple):
    """An enabled event and its description."""

    event: Event
    label: str


def offers_all_sends(trace: Trace) -> bool:
    """Return whether the viewer offers sends that the run lacks. Long runs and large systems have too many."""
    bounds = trace.bounds
    most = MAX_MULTICAST_PROCESSES if bounds.dests == "multicast" else 2 * MAX_MULTICAST_PROCESSES
    return trace.scenario is not None or (len(trace.steps) <= MAX_STEPS_WITH_SENDS and bounds.processes <= most)


def enabled_steps(run: Run) -> tuple[EnabledStep, ...]:
    """Return all enabled steps, receives first, labelled as in traces."""
    sends = (EnabledStep(event, describe_enabled(run, event)) for event in run.enabled_sends())
    return (*enabled_except_sends(run), *sends)


def enabled_except_sends(run: Run) -> tuple[EnabledStep, ...]:
    """Return the enabled steps except sends, which are numerous and expensive to enumerate."""
    events = (*run.enabled_receives(), *run.enabled_internals(), *run.enabled_joints(), *run.enabled_faults())
    return tuple(EnabledStep(event, describe_enabled(run, event)) for event in events)


def describe_enabled(run: Run, event: Event) -> str:
    """Describe an enabled event, with the meaning of the model's choice if it has one."""
    alternative = getattr(event, "alternative", 0)
    more = _describe_choice(run, event) if isinstance(event, SendEvent | ReceiveEvent) else ""
    if isinstance(event, SendEvent):
        return describe(event, Message(event.process, run.locals[event.process].sent + 1, event.dests)) + more
    if isinstance(event, ReceiveEvent):
        return describe(event) + more
    if isinstance(event, InternalEvent):
        steps = run.calls.internal(event.process, run.locals[event.process].state)
        return describe(event, called=steps[alternative].name)
    if isinstance(event, JointEvent):
        return describe(event, called=run.calls.joint(tuple(run.states.values()))[alternative].name)
    return describe(event, _fault_message(run, event))


def _describe_choice(run: Run, event: SendEvent | ReceiveEvent) -> str:
    """Say what a send depends on under semantic order. Of another alternative, say its name or else what it does."""
    is_semantic_send = run.calls.model.semantic and isinstance(event, SendEvent)
    if not (event.alternative or is_semantic_send):
        return ""
    step = run.branch().take(event)
    sent = next((transit.sent for transit in step.transmitted if transit.sent), None)
    if is_semantic_send and sent:
        earlier = [format_message_id(message) for message in sorted(sent.must_precede())]
        if earlier or not event.alternative:
            return f" (depends on {join_with_and(earlier)})" if earlier else ""
    effects = [f"delivers {format_message_id(message[:2])}" for message in step.delivered]
    effects += [f"{format_message_or_signal(one.message)} to {one.packet.to}" for one in step.transmitted]
    return f" ({step.called or ', '.join([f'alternative {event.alternative}', *effects])})"


def _fault_message(run: Run, event: FaultEvent) -> Message | None:
    if event.sender is None:
        return None
    sent = run.on_channel(event.sender, event.process)[event.place].sent
    return sent.message if sent else None
