"""Export the run of a TLA+ specification: its states as ITF, or its messages as any of the diagrams.

The diagrams are made from a `Trace`, with numbered processes and one event in each step. So the messages that
`find_messages` has recognised in the TLA+ states are converted to such a trace. Each `Copy`, a message on its way to
one process, is a packet there; a duplicate has an `original`. One to ANYONE that nobody takes gets no arrow.
"""

import json
from collections import Counter
from collections.abc import Collection
from dataclasses import replace
from typing import Any

from precede.checker.core.bounds import Bounds
from precede.checker.core.causal_past import MessageId
from precede.checker.core.result import FaultEvent, InternalEvent, JointEvent, ReceiveEvent, SendEvent
from precede.checker.core.semantics.event_text import DisplayNames
from precede.checker.core.trace.data import TLA_SOURCE, Trace, TracePacket, TraceState, TraceStep, Violation
from precede.checker.support.errors import UsageError
from precede.checker.support.version import TOOL
from precede.checker.tlc.common.values import Function, Value, format_value, is_record, list_pairs, natural_order
from precede.checker.tlc.traces.message_transit import ANYONE, Copy
from precede.checker.tlc.traces.messages import Messages, explain_no_diagram, find_messages
from precede.checker.tlc.traces.tla_trace import TlaTrace
from precede.checker.tlc.traces.trace_text import summarize
from precede.models import Message
from .itf import format_itf
from .itf_names import ORIGINAL_NAMES, choose_names, rename_fields
from .itf_types import infer_type


def states_to_itf(trace: TlaTrace) -> str:
    """Return the run as an ITF file. A model value becomes a string.

    TLA+ has no types, so a variable gets one only if all its values fit it as they are.
    """
    originals: dict[str, str] = {}

    def choose_and_record(fields: Collection[str]) -> list[str]:
        names = choose_names(fields)
        for name, field in zip(names, fields, strict=True):
            if name == field or name not in originals:  # a name that the specification uses itself stays its own
                originals[name] = field
        return names

    actions = ["", *(action.name for action in trace.actions)]
    states = []
    for index, state in enumerate(trace.states):
        values = {name: rename_fields(_to_itf(value), choose_and_record) for name, value in state.items()}
        states.append({"#meta": {"index": index, "action": actions[index]}} | values)
    types = {}
    for variable in trace.states[0]:
        column = [state[variable] for state in states if variable in state]
        type, adapted = infer_type(column)
        if adapted == column:
            types[variable] = type
    renamed = {name: field for name, field in originals.items() if name != field}
    meta = dict(source=f"{trace.module}.tla", description=trace.explanation, format="ITF", varTypes=types)
    return format_itf(meta | {ORIGINAL_NAMES: json.dumps(renamed)}, states, trace.loop)


def _to_itf(value: Value) -> Any:
    if isinstance(value, bool | str):
        return value
    if isinstance(value, int):
        return {"#bigint": str(value)}
    if isinstance(value, tuple):
        parts = [_to_itf(part) for part in value]
        is_sequence = len(set(map(type, value))) <= 1
        return parts if is_sequence else {"#tup": parts}
    if isinstance(value, frozenset):
        return {"#set": [_to_itf(part) for part in sorted(value, key=lambda part: natural_order(format_value(part)))]}
    if is_record(value):
        return {name: _to_itf(part) for name, part in list_pairs(value)}
    if isinstance(value, Function):
        return {"#map": [[_to_itf(key), _to_itf(part)] for key, part in list_pairs(value)]}
    return format_value(value)


def to_message_trace(trace: TlaTrace, global_steps: bool = True) -> Trace:
    """Return the messages of a run as a `Trace` without states, from which the diagrams are made.

    A step with several events becomes several steps. With `global_steps`, one that belongs to no process becomes a step
    of all. Raises UsageError if no messages are recognised.
    """
    messages = find_messages(trace)
    if messages is None:
        raise UsageError(f"this run of {trace.module} has no diagram: {explain_no_diagram(trace)}")
    # Convert the steps. Step 0 stands for the initial state, which may have messages too.
    builder, loop, is_renumbered = _StepBuilder(messages), None, False
    for step in range(len(trace.states)):
        builder.add_events(step, trace.actions[step - 1].name if step else "", global_steps)
        if step == trace.loop:
            loop = len(builder.steps)
        is_renumbered |= len(builder.steps) != step
    violation = None
    if trace.failure is not None:
        if loop == len(builder.steps):  # the cycle has no step that the diagram shows
            loop = None
        violation = Violation(trace.failure.title, summarize(trace, messages), loop=loop)
        if messages.overtaking:
            overtaker, overtaken = (builder.ids[copy.message] for copy in messages.overtaking)
            violation = replace(violation, message=overtaker, before=overtaken)
    count = len(messages.processes)
    labels = {builder.ids[copy.message]: copy.label for copy in messages.copies + messages.unread}
    names = DisplayNames(tuple(messages.processes), labels)
    return Trace(
        tool=TOOL, source=TLA_SOURCE, model="numbered by events, not by steps" if is_renumbered else "TLA+",
        title=trace.module, readings={}, bounds=Bounds(count, len(builder.ids), dests="multicast"), scenario=None,
        violation=violation, initial=(None,) * count, steps=tuple(builder.steps), names=names,
    )  # fmt: skip


class _StepBuilder:
    """Turns the events of TLA+ steps into the steps of a `Trace`."""

    def __init__(self, messages: Messages) -> None:
        self.messages = messages
        self.steps: list[TraceStep] = []
        self.numbers = {name: number for number, name in enumerate(messages.processes, 1)}
        self.packets: dict[Copy, TracePacket] = {}
        # By `Copy.message`, the number that the copies of a multicast share:
        self.ids: dict[int, MessageId] = {}  # (sender, position among that sender's messages)
        self.dests: dict[int, set[int]] = {}
        counts = Counter[str]()
        for copy in sorted(messages.copies + messages.unread, key=lambda copy: copy.sent):
            if copy.message not in self.ids:
                counts[copy.sender] += 1
                self.ids[copy.message] = self.numbers[copy.sender], counts[copy.sender]
            dests = self.dests.setdefault(copy.message, set())
            if copy.receiver != ANYONE:
                dests.add(self.numbers[copy.receiver])

    def add_events(self, step: int, action: str, global_steps: bool) -> None:
        """Add the receipts of a step, then its sends. A receipt and the receiver's replies stay one step."""
        first = len(self.steps)
        for copy in self.messages.ended_in[step]:
            if copy.receiver != ANYONE:
                self._add_receipt_or_loss(copy)
        for copy in self.messages.sent_in[step]:
            if copy.receiver != ANYONE:
                self._add_send(copy, last=self.steps[-1] if len(self.steps) > first else None)
            elif not copy.original:
                self._add_new_send(self._message(copy))
        if step and len(self.steps) == first:
            self._add_step_without_messages(step, action, global_steps)

    def _add_receipt_or_loss(self, copy: Copy) -> None:
        packet, message = self.packets[copy], self._message(copy)
        if copy.lost:
            self.steps.append(TraceStep(FaultEvent("lose", packet.to, packet.sender), message, packet.number))
        else:
            id, states = self.ids[copy.message], _taking_part(packet.to)
            event = ReceiveEvent(packet.to, id)
            self.steps.append(
                TraceStep(event, message, taken=packet.number, delivered=((id, packet.to),), states=states)
            )

    def _add_send(self, copy: Copy, last: TraceStep | None) -> None:
        """Add a copy as a duplication, as one more packet of the event `last`, or as a new send.

        `last` is the previous event of the same TLA+ step. A reply joins its receipt, and a copy its multicast.
        """
        sender, to, message = self.numbers[copy.sender], self.numbers[copy.receiver], self._message(copy)
        packet = self.packets[copy] = TracePacket(
            len(self.packets) + 1, sender, to, self.ids[copy.message], control=None, inferred=copy.inferred
        )
        if copy.original:
            taken = self.packets[copy.original].number
            self.steps.append(TraceStep(FaultEvent("duplicate", to, sender), message, taken, packets=(packet,)))
        elif last and last.process == sender and (last.kind == "receive" or last.message == message):
            self.steps[-1] = replace(last, packets=(*last.packets, packet))
        else:
            self._add_new_send(message, packet)

    def _add_new_send(self, message: Message, *packets: TracePacket) -> None:
        event = SendEvent(message.sender, message.dests)
        self.steps.append(TraceStep(event, message, packets=packets, states=_taking_part(message.sender)))

    def _add_step_without_messages(self, step: int, action: str, global_steps: bool) -> None:
        """Add an internal step of the process that acts. If none is known, add a step of all, or nothing."""
        actors = [self.numbers[name] for name in self.messages.actors[step - 1]]
        if actors:
            self.steps.append(TraceStep(InternalEvent(actors[0]), called=action, states=_taking_part(*actors)))
        elif global_steps:
            self.steps.append(TraceStep(JointEvent(), called=action, states=_taking_part(*self.numbers.values())))

    def _message(self, copy: Copy) -> Message:
        return Message(*self.ids[copy.message], frozenset(self.dests[copy.message]))


def _taking_part(*processes: int) -> tuple[TraceState, ...]:
    """Return the `states` of a step of these processes. They have no values here."""
    return tuple(TraceState(process, None) for process in processes)
