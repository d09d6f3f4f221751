"""Says in words how a replayed step or state differs from the one in a trace.

`first_index` is the number by which the first item of a sequence is shown: 1 as in the papers, or 0 as in Python.
"""

from collections.abc import Sequence
from operator import attrgetter

from ..causal_past import format_message_id
from .data import Delivery, TracePacket, TraceStep
from .text import describe_packet, format_waiting
from .value_changes import diff_values
from .values import Value, format_value, is_same_value, printable


def describe_step_difference(recorded: TraceStep, replayed: TraceStep, first_index: int = 1) -> str | None:
    """Describe the first difference between a recorded and a replayed step; return None if they agree."""
    if replayed.message != recorded.message:
        return f"the message is {replayed.message}, in the trace {recorded.message}"
    if replayed.called != recorded.called:
        return f"the step is called {printable(replayed.called)!r}, in the trace {printable(recorded.called)!r}"
    route = attrgetter("number", "sender", "to", "message", "met")
    if list(map(route, replayed.packets)) != list(map(route, recorded.packets)):
        new, old = _format_destinations(replayed.packets), _format_destinations(recorded.packets)
        return f"the packets go to {new}, in the trace to {old}"
    for then, now in zip(recorded.packets, replayed.packets, strict=True):
        what = describe_packet(now)
        if not is_same_value(now.control, then.control):
            return f"the {what} carries {format_value(now.control)}, in the trace {format_value(then.control)}"
        if (now.units, now.bytes) != (then.units, then.bytes):
            sizes = f"{now.units} units and {now.bytes} bytes, in the trace {then.units} and {then.bytes}"
            return f"the {what} has {sizes}"
    if replayed.delivered != recorded.delivered:
        new, old = _format_deliveries(replayed.delivered, replayed), _format_deliveries(recorded.delivered, recorded)
        return f"it delivers {new}, in the trace {old}"
    if replayed.cut != recorded.cut:
        return "the crash cuts off other packets than in the trace"
    if [state.process for state in replayed.states] != [state.process for state in recorded.states]:
        return "other processes take part than in the trace"
    for before, after in zip(recorded.states, replayed.states, strict=True):
        if not is_same_value(after.state, before.state):
            difference = describe_state_difference(before.state, after.state, first_index)
            return f"the state of process {after.process}: {difference}"
    if replayed.waiting != recorded.waiting:
        new, old = format_waiting(replayed.waiting), format_waiting(recorded.waiting)
        return f"the waiting packets are {new}, in the trace {old}"
    if replayed.held != recorded.held:
        return f"it leaves held {_format_deliveries(replayed.held)}, in the trace {_format_deliveries(recorded.held)}"
    return None


def describe_state_difference(recorded: Value, now: Value, first_index: int = 1) -> str:
    """Describe the differences between a recorded state and the replayed one."""
    changes = "; ".join(f"{printable(field)}: {change}" for field, change in diff_values(recorded, now, first_index))
    return f"from the trace to now, {changes}"


def _format_destinations(packets: Sequence[TracePacket]) -> str:
    return ", ".join(f"{'signal ' if p.message is None else ''}{p.to}" for p in packets) or "nobody"


def _format_deliveries(copies: Sequence[Delivery], step: TraceStep | None = None) -> str:
    """Format messages with their processes. Omit the process if `step` has only one."""
    local = step is not None and len(step.states) == 1
    return ", ".join(format_message_id(message) + ("" if local else f" at {at}") for message, at in copies) or "nothing"
