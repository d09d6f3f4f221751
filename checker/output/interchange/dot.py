"""Export a trace as a Graphviz graph: one row of events per process, and one edge per packet."""

from precede.checker.core.trace.data import Trace, TraceStep
from precede.checker.core.trace.lifetimes import PacketLifetime, packet_lifetimes
from precede.checker.core.trace.text import mark_readings
from precede.checker.core.trace.values import printable
from precede.checker.render.style import role_of

_COLOURS = {"plain": "#556371", "offender": "#c2410c", "earlier": "#0369a1", "signal": "#6d4fa3"}


def to_dot(trace: Trace) -> str:
    """Return the trace as the contents of a DOT file."""
    title = "; ".join(filter(None, [trace.title or trace.model, mark_readings(trace)]))
    lines = [
        "digraph run {",
        "  rankdir=LR;",
        '  node [shape=box, fontname="Helvetica", fontsize=10];',
        f"  label={quote(title)};",
    ]
    for p in range(1, trace.bounds.processes + 1):
        lines += _process_row(trace, p)
    for lifetime in packet_lifetimes(trace):
        if lifetime.copied_from is None:
            lines += _packet_edge(trace, lifetime)
    return "\n".join([*lines, "}", ""])


def _packet_edge(trace: Trace, lifetime: PacketLifetime) -> list[str]:
    """Return the DOT lines for a packet. One that is never received points at a note."""
    packet = lifetime.packet
    colour = _COLOURS[role_of(trace, packet.message, packet.to).id]
    style = [f'color="{colour}"', f"label={quote(trace.names.message(packet.message))}", "constraint=true"]
    if lifetime.ended is None or lifetime.is_lost:
        end, fate = f"left{packet.number}", "in transit"
        if lifetime.is_lost:
            fate = "gone" if packet.inferred else "lost"
        note = [f'  {end} [shape=plaintext, label="{fate}"];']
    else:
        end, note = _node(lifetime.ended + 1, packet.to), []
    if note or packet.inferred:
        style.append("style=dashed")
    return [*note, f"  {_node(lifetime.sent + 1, packet.sender)} -> {end} [{', '.join(style)}];"]


def _node(step_number: int, process: int) -> str:
    return f"s{step_number}p{process}"


def quote(text: str) -> str:
    """Return the text as a quoted DOT string."""
    return '"' + printable(text).replace("\\", "\\\\").replace('"', '\\"') + '"'


def _process_row(trace: Trace, process: int) -> list[str]:
    nodes, label = [f"start{process}"], quote(trace.names.process(process))
    lines = [f"  subgraph cluster_{process} {{", f"    label={label};", f"    start{process} [shape=point];"]
    for i, step in enumerate(trace.steps, 1):
        if process in step.processes and step.kind not in ("duplicate", "lose"):
            nodes.append(_node(i, process))
            lines.append(f"    {nodes[-1]} [label={quote(_event_label(trace, i, step, process))}];")
    lines.append("  }")
    if len(nodes) > 1:
        lines.append(f"  {' -> '.join(nodes)} [color=gray, weight=10];")
    return lines


def _event_label(trace: Trace, number: int, step: TraceStep, process: int) -> str:
    delivered = [trace.names.message(message) for message, at in step.delivered if at == process]
    return f"{number}: {trace.label(step)}" + (f", delivers {', '.join(delivered)}" if delivered else "")
