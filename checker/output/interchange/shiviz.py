"""Export a trace as a ShiViz log, with two lines per event: its description and its vector clock.

The file starts with the parser expression and an empty execution delimiter, as ShiViz's file chooser expects. Every
packet, including control messages, carries its sender's clock, which the receiver merges on receipt, even without a
delivery. This is Lamport's happened-before, which for buffered messages is more than causal order needs.
"""

import json
from collections import Counter

from precede.checker.core.trace.data import Trace, TraceStep
from precede.checker.core.trace.values import printable

EXPRESSION = r"(?<event>.*)\n(?<host>\S*) (?<clock>{.*})"
Clock = Counter[str]


def to_shiviz(trace: Trace) -> str:
    """Return the trace as a ShiViz log, with one event per step and participating process."""
    clocks: dict[int, Clock] = {p: Clock() for p in range(1, trace.bounds.processes + 1)}
    hosts = {p: "_".join(name.split()) for p, name in enumerate(trace.names.processes, 1)}
    if len(set(hosts.values()) - {""}) < len(clocks):  # some names are missing or alike
        hosts = {p: host_name(p) for p in clocks}
    on_packets: dict[int, Clock] = {}  # the clock that each packet carries, by its number
    lines = [EXPRESSION, ""]
    for step in trace.steps:
        before = {p: clock.copy() for p, clock in clocks.items()}
        for process in _participants(step):
            clock = clocks[process]
            clock[hosts[process]] += 1
            for other in _clocks_to_merge(step, process, before, clocks, on_packets):
                clock |= other  # the maximum of each entry
            for packet in step.packets:
                if packet.sender == process:
                    on_packets[packet.number] = clock.copy()
            lines += [printable(trace.label(step)), f"{hosts[process]} {json.dumps(dict(sorted(clock.items())))}"]
        for packet in step.packets:  # a duplicate carries the clock of its original, `step.taken`
            on_packets.setdefault(packet.number, on_packets.get(step.taken or 0, Clock()))
    return "\n".join(lines) + "\n"


def host_name(process: int) -> str:
    """Return the default ShiViz host name of a process."""
    return f"process{process}"


def _participants(step: TraceStep) -> list[int]:
    """Return the processes in a step, the acting one first. A loss or duplication has none."""
    if step.kind in ("duplicate", "lose"):
        return []
    return sorted((state.process for state in step.states), key=lambda p: (p != step.process, p))


def _clocks_to_merge(
    step: TraceStep, process: int, before: dict[int, Clock], clocks: dict[int, Clock], on_packets: dict[int, Clock]
) -> list[Clock]:
    """Return the clocks that a process merges into its own in this step: all clocks in a joint step of several
    processes, the sender's in a synchronous receipt, and otherwise that of the received packet, `step.taken`."""
    if step.kind == "joint":
        return list(before.values())
    if process != step.process:
        return [clocks[step.process]] if step.process else []
    return [on_packets[step.taken]] if step.taken in on_packets else []
