"""Export a trace as a Mermaid sequence diagram: an arrow for each receipt, and a note for each send or internal step.

Mermaid's arrows are instantaneous, so a packet's time in transit is the gap between its note and its arrow.
"""

from precede.checker.core.trace.data import Trace, TracePacket, TraceStep
from precede.checker.core.trace.lifetimes import in_transit_at_end
from precede.checker.core.trace.values import printable

_PLAIN = frozenset("abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789 .,()-+/='")


def to_mermaid(trace: Trace) -> str:
    """Return the trace as the source of a Mermaid diagram."""
    processes, names = range(1, trace.bounds.processes + 1), trace.names
    lines = ["sequenceDiagram", *(f"    participant p{p} as {escape(trace.names.process(p))}" for p in processes)]
    packets = {packet.number: packet for step in trace.steps for packet in step.packets}
    for step in trace.steps:
        lines += [f"    {line}" for line in _step_lines(trace, step, packets)]
    if trace.violation is not None:
        where = trace.violation.process or 1
        lines.append(f"    Note over p{where}: {escape(f'{trace.property_label}: {trace.violation.explanation}')}")
    in_transit = [f"{names.message(packet.message)} to {names.place(packet.to)}" for packet in in_transit_at_end(trace)]
    if in_transit:
        note = escape(f"still in transit: {', '.join(in_transit)}")
        lines.append(f"    Note over p1,p{trace.bounds.processes}: {note}")
    return "\n".join(lines) + "\n"


def escape(text: str) -> str:
    """Escape a label, replacing each character that Mermaid might interpret by its numeric code."""
    return "".join(c if c in _PLAIN else f"#{ord(c)};" for c in printable(text))


def _step_lines(trace: Trace, step: TraceStep, packets: dict[int, TracePacket]) -> list[str]:
    """Return the diagram lines of a step. `step.taken` numbers the packet that it receives or loses, a signal is a
    control message, and `packet.met` marks a packet that is received in the step that sends it."""
    label, names = escape(trace.label(step)), trace.names
    if step.kind == "receive" and step.taken is not None:
        return [_receipt_arrow(trace, step, packets[step.taken])]
    if step.kind == "lose" and step.taken is not None:
        packet = packets[step.taken]
        if packet.inferred:
            return [f"p{packet.sender}--xp{packet.to}: {escape(names.message(packet.message))} is gone"]
        return [f"p{packet.sender}-xp{packet.to}: {label}"]
    if step.kind == "joint":
        return [f"Note over p{min(step.processes)},p{max(step.processes)}: {label}"]
    at_once = [packet for packet in step.packets if packet.met]
    met = [f"p{p.sender}->>p{p.to}: {escape(names.message(p.message))}, received at once" for p in at_once]
    unsent = (packets[number] for number in step.cut)
    cut = [f"p{p.sender}-xp{p.to}: {escape(names.message(p.message))}, cut off" for p in unsent]
    return [f"Note over p{step.process or 1}: {label}", *met, *cut]


def _receipt_arrow(trace: Trace, step: TraceStep, packet: TracePacket) -> str:
    name, is_signal = trace.names.message(packet.message), packet.message is None
    if delivered := ", ".join(trace.names.message(message) for message, _ in step.delivered):
        text = f"{name}, delivers {delivered}"
    else:
        text = "signal" if is_signal else f"{name}, not delivered yet"
    shaft = "--)" if is_signal or packet.inferred else "-)"  # dotted or solid
    return f"p{packet.sender}{shaft}p{packet.to}: {escape(f'{text} (inferred)' if packet.inferred else text)}"
