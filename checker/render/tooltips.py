"""The tooltips of a space-time diagram: what happens to a packet, during a wait, and in a step."""

from precede.checker.core.trace.data import Trace
from precede.checker.core.trace.signals import name_packet
from precede.checker.core.trace.values import format_record
from .elements import Arrow, Bar


def arrow_tooltip(trace: Trace, arrow: Arrow) -> str:
    """Describe a packet: its send, its wait, its end and its control information."""
    packet = next(p for p in trace.steps[arrow.sent].packets if p.number == arrow.number)
    verb = "sent" if arrow.copied_from is None else "duplicated"
    name, process_name = name_packet(trace, packet), trace.names.place
    lines = [f"{name} from {process_name(arrow.sender)} to {process_name(arrow.to)}: {verb} in step {arrow.sent + 1}"]
    if arrow.waits_after is not None:
        lines.append(f"has to wait after step {arrow.waits_after + 1}")
    lines.append(_describe_packet_end(trace, arrow))
    if not trace.is_of_log:
        lines.append(f"control information: {format_record(packet.control)}")
    return "\n".join(lines)


def _describe_packet_end(trace: Trace, arrow: Arrow) -> str:
    if arrow.lost is not None:
        return f"{'gone' if arrow.inferred else 'lost'} in step {arrow.lost + 1}"
    if arrow.received is None:
        return "not received" if arrow.message is None else "not delivered"
    is_delivered = (arrow.message, arrow.to) in trace.steps[arrow.received].delivered
    return f"{'delivered' if is_delivered else 'received'} in step {arrow.received + 1}"


def held_tooltip(trace: Trace, bar: Bar) -> str:
    """Describe a message that waits at its sender, or that its receiver has taken and not delivered."""
    until = "to the end" if bar.until is None else f"to step {bar.until + 1}"
    name, where = trace.names.message(bar.message), trace.names.place(bar.process)
    if not bar.is_held:
        return f"{name} waits at its sender {where}: from step {int(bar.since) + 1} {until}"
    return f"{name} has arrived at {where}: undelivered from step {int(bar.since) + 1} {until}"


def step_tooltip(trace: Trace, i: int) -> str:
    """Describe step `i` (from 0), with its changes to the states."""
    step = trace.steps[i]
    lines = [f"step {i + 1}: {trace.label(step)}"]
    for new in step.states:
        own = f"{trace.names.process(new.process)}, " if len(step.states) > 1 else ""
        is_reset = new.down or step.kind == "restart"
        changes = [] if is_reset else trace.list_changes(i, new)
        lines += [f"{own}{field}: {change}" for field, change in changes]
    return "\n".join(lines)
