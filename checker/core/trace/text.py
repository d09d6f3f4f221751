"""Formats a trace as plain text: numbered steps, with the states in the variable names of the paper.

A trace may come from an untrusted file, so all its strings pass through `printable`. One of a log has no model or
initial states, and one of replicas has no packets or deliveries to show.
"""

import re
from collections.abc import Iterable

from precede.checker.support.errors import UsageError
from precede.checker.support.progress import counted
from precede.models.catalog import CATALOG
from ..bounds import ReplicaBounds, describe_send_atomicity
from ..causal_past import MessageId, format_message_id
from ..departures import credit_title, qualify_title, readings_suffix
from ..semantics.event_text import NO_NAMES, DisplayNames, describe
from .data import Trace, TracePacket, TraceStep, Waiting
from .lifetimes import in_transit_at_end
from .signals import name_packet
from .values import Value, format_fields, format_record, format_value, is_message, is_struct, printable

MIN_RANGE = 4
"""Fewer consecutive messages are named one by one."""
PAPER_NUMBERING = "Vectors and matrices are indexed from 1, as in the paper."
_INDEXED_CHANGE = re.compile(r" +[\w.]+(\[\d+\])+: ")
"""Matches a printed change of one element, such as " SENT[1][2]: 0 -> 1", which needs `PAPER_NUMBERING` below it."""


def run_lines(
    trace: Trace, differences: bool = False, process: int | None = None, initial: bool = True, skipped: int = 0
) -> list[str]:
    """Return the lines of the `initial` states, of the steps after the first `skipped`, and of the violation.

    With `differences`, a step shows only its changes. `process` selects the steps of one process, numbered as in the
    whole run. Raises UsageError for a process that the trace does not have.
    """
    processes = range(1, trace.bounds.processes + 1)
    if process is not None and process not in processes:
        raise UsageError(f"--process {process}: the processes of this trace are 1 to {trace.bounds.processes}")
    trace = trace.without_waits_of_failure()
    lines = []
    if initial and not trace.is_of_log:
        lines.append("Initial states")
        for p in processes if process is None else [process]:
            lines += _state_lines(f"  {trace.names.process(p)}", trace.initial[p - 1])
        lines.append("")
    packets = {packet.number: packet for step in trace.steps for packet in step.packets}
    for number, step in enumerate(trace.steps[skipped:], skipped + 1):
        if number - 1 == trace.loop:
            lines.append(f"{describe_loop(trace)}, for ever:")
        if process is None or process in step.processes:
            lines += _step_lines(trace, number, step, packets.get(step.taken or 0), differences)
        if process is None and trace.violation and number == trace.violated_after < len(trace.steps):
            lines.append(_format_violation(trace))
    if process is None and trace.violation:
        lines += _final_lines(trace)
    if trace.first_index and any(map(_INDEXED_CHANGE.match, lines)):
        lines.append(PAPER_NUMBERING)
    return lines


def heading_lines(trace: Trace, default_readings: bool = True, violation: bool = True) -> list[str]:
    """Format the heading of a trace: model, readings (interpretations of the paper), bounds, violated property.

    The two flags say whether to include the readings that are the model's defaults, and the violation.
    """
    model = None if default_readings else CATALOG.get(trace.model.partition("@")[0])
    lines = [f"{printable(display_title(trace)) or 'model'} ({printable(trace.model)})"]
    if readings := readings_suffix(trace.readings, model):
        lines.append(printable(readings.removeprefix(", ")))
    if trace.settings:
        settings = ", ".join(f"{name} = {format_value(value)}" for name, value in trace.settings.items())
        lines.append(f"settings {printable(settings)}")
    if not trace.is_of_log:
        lines.append(format_trace_bounds(trace))
    if trace.scenario is not None:
        lines.append(f"scenario {printable(trace.scenario[0])}")
    if trace.violation and violation:
        lines.append(violation_heading(trace))
    steps = ("an excerpt of " if trace.is_excerpt else "") + counted(trace.count_steps(), "step")
    lines.append(f"{steps}, found by {printable(trace.source)}, {printable(trace.tool)}")
    return lines


def mark_readings(trace: Trace) -> str:
    """Return the line with which a picture names the readings that are not the defaults; "" if there is none.

    The defaults of a user's model are not in the trace, so all its readings are named.
    """
    model = CATALOG.get(trace.model.partition("@")[0])
    chosen = printable(readings_suffix(trace.readings, model).removeprefix(", "))
    return chosen.replace("readings", "not the default reading:", 1) if model else chosen


def violation_heading(trace: Trace) -> str:
    """Format the line of a heading that says what a counterexample violates."""
    violation = trace.violation
    assert violation is not None
    return f"violates {printable(trace.property_label)}: {printable(violation.explanation)}"


def display_title(trace: Trace) -> str:
    """Return the title of a trace. That of a built-in model says what is reconstructed, or switched off."""
    model = CATALOG.get(trace.model.partition("@")[0])
    if model is None or not trace.title.startswith(model.title):
        return trace.title
    return qualify_title(credit_title(trace.title, model.status), trace.readings)


def format_trace_bounds(trace: Trace) -> str:
    """Format the bounds of a trace in one line."""
    bounds = trace.bounds
    if isinstance(bounds, ReplicaBounds):
        return bounds.describe()
    own = f" ({bounds.sends_per_process} a process)" if bounds.sends_per_process else ""
    groups = " ".join(format_value({"set": sorted(group)}) for group in bounds.groups)
    dests = f"groups {groups}" if groups else bounds.dests
    nouns = {"duplicate": "duplicates", "loss": "losses", "crash": "crashes", "restart": "restarts"}
    counts = [counted(count, *noun) for noun, count in zip(nouns.items(), bounds.faults, strict=True) if count]
    faults = f", at most {', '.join(counts)}{describe_send_atomicity(bounds)}" if counts else ""
    return (
        f"{bounds.processes} processes, at most {counted(bounds.sends, 'send')}{own}, {dests}, "
        f"channels {bounds.channel}, self-addressed messages {bounds.self_addressed}{faults}"
    )


def name_messages(names: DisplayNames, messages: Iterable[MessageId]) -> list[str]:
    """Name messages in their order. Many consecutive names become a range, such as "1.2 to 1.9" or "m1 to m8"."""
    runs: list[list[str]] = []
    for name in map(names.message, messages):
        if runs and name == _increment_name(runs[-1][-1]):
            runs[-1].append(name)
        else:
            runs.append([name])
    texts: list[str] = []
    for run in runs:
        texts += [f"{run[0]} to {run[-1]}"] if len(run) >= MIN_RANGE else run
    return texts


def _increment_name(name: str) -> str | None:
    found = re.search(r"[0-9]{1,9}$", name)
    return found and f"{name[: found.start()]}{int(found[0]) + 1}"


def describe_packet(packet: TracePacket, names: DisplayNames = NO_NAMES) -> str:
    """Describe a packet: "packet to 3" or "signal to 1"."""
    return f"{'signal' if packet.message is None else 'packet'} to {names.place(packet.to)}"


def label_step(trace: Trace, step: TraceStep, taken: TracePacket | None) -> str:
    """Describe a step. If the packet that it has `taken` is a signal, name its kind and show its contents."""
    if taken is None or taken.message is not None:
        return trace.label(step)
    name, contents = name_packet(trace, taken), describe_signal(trace, taken)
    if _carries_only_message(taken):
        name, contents = f"a signal{contents}", ""
    return describe(step.event, step.message, step.called, trace.names, signal=name) + contents


def _carries_only_message(packet: TracePacket) -> bool:
    return packet.message is None and is_struct(packet.control) and is_message(packet.control)


def describe_signal(trace: Trace, packet: TracePacket) -> str:
    """Return the contents of a signal, to follow its name; "" for a packet with a message, or if its name tells all."""
    contents = format_record(packet.control)
    if _carries_only_message(packet):
        return f" that carries {contents}"
    is_told = packet.control in (None, []) or contents in (
        name_packet(trace, packet),
        f"({name_packet(trace, packet)})",
    )
    return "" if packet.message is not None or is_told else f": {contents}"


def format_waiting(waiting: Iterable[Waiting], names: DisplayNames = NO_NAMES) -> str:
    """Format waiting packets: "2.1 at 3, signal at 1" (the first message of process 2, and a control message)."""
    return ", ".join(f"{names.message(message)} at {names.place(at)}" for _, message, at in waiting) or "none"


def _step_lines(trace: Trace, number: int, step: TraceStep, taken: TracePacket | None, only_changes: bool) -> list[str]:
    """Format step `number`: its label, packets, deliveries and undelivered messages, then the new states.

    `taken` is the packet that the step receives, duplicates or loses, if any.
    """
    names = trace.names
    label = label_step(trace, step, taken)
    alternative = f"  (alternative {step.alternative} of the model's steps)" if step.alternative else ""
    lines = [f"{number:>3}  {printable(label)}{alternative}"]
    if trace.is_of_log:
        return [*lines, *(f"       {format_record(state.state)}" for state in step.states if state.state)]
    if step.is_send and step.id is not None and step.id in names.messages and not trace.is_of_replicas:
        lines[0] += f"  (message {format_message_id(step.id)})"
    lines += _packet_lines(step, names) if step.kind != "duplicate" and not trace.is_of_replicas else []
    if step.cut:
        cut = [p for earlier in trace.steps[:number] for p in earlier.packets if p.number in step.cut]
        listed = ", ".join(f"{name_packet(trace, p)} to {names.place(p.to)}" for p in cut)
        lines.append(f"       never transmitted: {listed}")
    if trace.ends_in_program_failure and number == len(trace.steps):
        lines.append("       the program fails")
    elif not trace.is_of_replicas and (delivers := _format_deliveries(step, names)):
        lines.append(f"       {delivers}")
    if step.held:
        held = ", ".join(f"{names.message(message)} at {names.place(at)}" for message, at in step.held)
        lines.append(f"       arrived and not delivered: {held}")
    if step.waiting:
        lines.append(f"       waiting: {format_waiting(step.waiting, names)}")
    return lines + _new_state_lines(trace, number, step, only_changes)


def _new_state_lines(trace: Trace, number: int, step: TraceStep, only_changes: bool) -> list[str]:
    names, lines = trace.names, list[str]()
    for state in step.states:
        title = f"       {names.process(state.process)}" if len(step.states) > 1 else ""
        if state.down:
            lines.append(f"       its state is lost{', except for what `recover` returns' if step.called else ''}")
        elif only_changes and step.kind != "restart":
            changes = trace.list_changes(number - 1, state)
            lines += [title] if title and changes else []
            lines += [f"       {printable(field)}: {change}" for field, change in changes]
        else:
            lines += _state_lines(title, state.state)
    return lines


def _packet_lines(step: TraceStep, names: DisplayNames) -> list[str]:
    """Format the packets that a step transmits. Those that differ only in their destination share a line."""
    destinations: dict[tuple[str, str], list[str]] = {}
    for packet in step.packets:
        rest = f" from {names.place(packet.sender)}" if packet.sender != step.process else ""
        rest += f" with {names.message(packet.message)}" if packet.message not in (None, step.id) else ""
        rest += ", received at once" if packet.met else ""
        rest += f": {format_record(packet.control)}"
        sizes = [counted(n, unit) for unit, n in (("unit", packet.units), ("byte", packet.bytes)) if n is not None]
        rest += f"  ({', '.join(sizes)})" if sizes else ""
        noun = "signal" if packet.message is None else "packet"
        destinations.setdefault((noun, rest), []).append(names.place(packet.to))
    return [f"       {noun} to {','.join(places)}{rest}" for (noun, rest), places in destinations.items()]


def _format_deliveries(step: TraceStep, names: DisplayNames) -> str:
    """Describe the deliveries of a step; return "" if it delivers exactly the message that it receives."""
    if step.kind == "receive" and step.delivered == ((step.id, step.process),):
        return ""
    if step.is_send and step.delivered == ((step.id, step.process),):
        return f"delivers its own copy of {names.message(step.id)} at once"
    if not step.delivered:
        return "delivers nothing" if step.kind == "receive" and step.message is not None else ""
    is_local = len(step.states) == 1  # only a rendezvous delivers at other processes than the acting one
    deliveries = []
    for message, at in step.delivered:
        where = "" if is_local else f" at {names.place(at)}"
        deliveries.append(names.message(message) + where)
    verb = "delivers atomically" if step.atomic else "delivers"
    return f"{verb} {', '.join(deliveries)}"


def _state_lines(title: str, state: Value) -> list[str]:
    lines = [title] if title else []
    fields = format_fields(state)
    width = max(len(printable(field)) for field, _ in fields)
    return lines + [f"       {printable(field):<{width}} = {value}" for field, value in fields]


def _final_lines(trace: Trace) -> list[str]:
    """Format what follows the last step: the violation or failure, the loop, and the packets still in transit."""
    violation = trace.violation
    assert violation is not None
    lines = [_format_violation(trace)] if trace.violated_after == len(trace.steps) else []
    if trace.failing_next_step:
        lines = [f"Next, the model fails in {printable(trace.failing_next_step)}."]
    if trace.loop is not None:
        lines.append(f"{describe_loop(trace)}, for ever")
    pending = [f"{name_packet(trace, p)} at {trace.names.place(p.to)}" for p in in_transit_at_end(trace)]
    return [*lines, f"Still in transit: {', '.join(sorted(pending))}"] if pending else lines


def _format_violation(trace: Trace) -> str:
    return f"Here {printable(trace.property_label)} is violated."


def describe_loop(trace: Trace) -> str:
    """Say which steps a lasso repeats: "Steps 5 to 9 repeat"."""
    first, last = (trace.loop or 0) + 1, len(trace.steps)
    return f"Steps {first} to {last} repeat" if first < last else f"Step {first} repeats"
