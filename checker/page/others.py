"""The steps that are possible in a state of a run."""

from __future__ import annotations

from typing import NamedTuple

from precede.models import Message

from ..event_text import describe
from ..result import Event, FaultEvent, InternalEvent, JointEvent, ReceiveEvent, SendEvent
from ..run import Run
from ..trace.data import Trace

LONGEST_WITH_SENDS = 60
MOST_MULTICASTING = 5


class Other(NamedTuple):
    """An enabled step, and its description."""

    event: Event
    label: str


def offers_all_sends(trace: Trace) -> bool:
    """Whether the page offers sends that the run does not have: in a long run or a large system they are too many."""
    bounds = trace.bounds
    most = MOST_MULTICASTING if bounds.dests == "multicast" else 2 * MOST_MULTICASTING
    return trace.scenario is not None or (len(trace.steps) <= LONGEST_WITH_SENDS and bounds.processes <= most)


def enabled_steps(run: Run) -> tuple[Other, ...]:
    """The enabled steps, receives first, as they are described in traces."""
    sends = (Other(event, label_of(run, event)) for event in run.enabled_sends())
    return (*enabled_but_sends(run), *sends)


def enabled_but_sends(run: Run) -> tuple[Other, ...]:
    """The same without the sends, of which there are many and which are costly to find out."""
    events = (*run.enabled_receives(), *run.enabled_internals(), *run.enabled_joints(), *run.enabled_faults())
    return tuple(Other(event, label_of(run, event)) for event in events)


def label_of(run: Run, event: Event) -> str:
    """An enabled event in words, alternatives of the model told apart."""
    alternative = getattr(event, "alternative", 0)
    more = f" (alternative {alternative})" if alternative else ""
    if isinstance(event, SendEvent):
        return describe(event, Message(event.process, run.locals[event.process].sent + 1, event.dests)) + more
    if isinstance(event, ReceiveEvent):
        return describe(event) + more
    if isinstance(event, InternalEvent):
        steps = run.calls.internal(event.process, run.locals[event.process].state)
        return describe(event, called=steps[alternative].name)
    if isinstance(event, JointEvent):
        return describe(event, called=run.calls.joint(tuple(run.states.values()))[alternative].name)
    return describe(event, _message_of(run, event))


def _message_of(run: Run, event: FaultEvent) -> Message | None:
    """The message of the packet that a fault is about."""
    if event.sender is None:
        return None
    sent = run.on_channel(event.sender, event.process)[event.place].sent
    return sent.message if sent else None
