"""Converts a trace to a `Chart`, from which its text diagram is drawn.

Each process becomes a column, each step a row with a short description, and each packet an arrow. A message that is
held back, at its receiver or at its sender, becomes a bar (`Wait`). Processes count from 1, and columns from 0.
"""

from collections.abc import Mapping
from dataclasses import replace
from itertools import groupby
from operator import itemgetter

from precede.checker.core.property_records import find_culprit
from precede.checker.core.property_records.record import Culprit
from precede.checker.core.trace.data import Trace, TracePacket
from precede.checker.core.trace.lifetimes import (
    find_stuck_messages,
    hold_intervals,
    is_in_no_field,
    packet_lifetimes,
    sender_waits,
)
from precede.checker.core.trace.signals import name_packet
from precede.checker.core.trace.text import name_messages
from precede.checker.core.trace.values import holds_message, printable
from .chart import Arrow, Chart, Mark, Row, Wait


def chart_of(trace: Trace) -> Chart:
    """Return the chart of a trace: a row for each step, an arrow for each packet, and the violation marked."""
    trace = trace.without_waits_of_failure()
    names, violation = trace.names, trace.violation
    involved = {violation.message, violation.before} - {None} if violation else set()
    violated_at = violation.process if violation else None
    lifetimes = packet_lifetimes(trace)
    index = {life.packet.number: i for i, life in enumerate(lifetimes)}
    arrows = [
        Arrow(
            source=life.packet.sender - 1,
            target=life.packet.to - 1,
            sent=life.sent,
            ended=life.ended,
            label=name_packet(trace, life.packet),
            control=life.packet.message is None,
            highlighted=life.packet.message in involved and violated_at in (None, life.packet.to),
            waits_from=life.waits_after,
            lost=life.is_lost,
            copy_of=None if life.copied_from is None else index[life.copied_from],
            released=life.released,
        )
        for life in lifetimes
    ]
    at_senders = sender_waits(trace)
    if trace.ends_in_program_failure:  # a send that fails transmits nothing, but does not hold its message back
        at_senders = tuple(hold for hold in at_senders if hold.since < len(trace.steps) - 1)
    gone = {copy for copy in find_stuck_messages(trace) if is_in_no_field(trace, *copy)}
    waits = [
        Wait(
            hold.process - 1,
            hold.since,
            hold.until,
            names.message(hold.message),
            hold.message in involved,
            is_gone=(hold.message, hold.process) in gone,
        )
        for hold in (*hold_intervals(trace), *at_senders)
    ]
    packets = {life.packet.number: life.packet for life in lifetimes}
    withheld = {hold.since for hold in at_senders}
    rows = [_row(trace, i, packets, is_withheld=i in withheld) for i in range(len(trace.steps))]
    if trace.ends_in_program_failure:
        rows[-1] = replace(rows[-1], mark="wrong", note="the program fails")
    elif trace.failing_next_step and rows:
        rows[-1] = replace(rows[-1], note=f"next, the model fails in {printable(trace.failing_next_step)}")
    elif violation and trace.violated_after and trace.loop is None:
        rows[trace.violated_after - 1] = _mark_violation(trace, rows[trace.violated_after - 1])
    columns = [names.process(p) for p in range(1, trace.bounds.processes + 1)]
    return Chart(columns, rows, arrows, waits, trace.loop)


def _row(trace: Trace, index: int, packets: Mapping[int, TracePacket], is_withheld: bool) -> Row:
    """Return the row of step `index`, such as "receive 1.2; deliver 1.1". `packets` are all of the run, by number.

    `is_withheld` says that the step sends a message without transmitting it. The sender may keep it, or drop it.
    """
    names, step = trace.names, trace.steps[index]
    taken = "" if step.taken is None else name_packet(trace, packets[step.taken])
    if step.kind in ("lose", "duplicate"):
        return Row((), f"{taken} is {'lost' if step.kind == 'lose' else 'duplicated'}")
    columns = tuple(p - 1 for p in step.processes)
    if step.kind == "send":
        label = names.message(step.id) if trace.is_of_replicas else trace.label(step)
        parts = [label + (": not transmitted" if is_withheld else "")]
    elif step.kind in ("crash", "restart"):
        parts = [step.called or step.kind]
    elif step.kind != "receive":
        parts = [step.called or f"{step.kind} step"]
    elif (step.id, step.process) in step.held:
        parts = [f"receive {taken}: {'it waits' if _is_kept(trace, index) else 'not delivered'}"]
    else:
        is_delivered_at_once = step.delivered[:1] == ((step.id, step.process),)  # then "deliver" says enough
        parts = [] if is_delivered_at_once else [f"receive {taken}"]
    if step.delivered:
        copies = []
        for at, group in groupby(step.delivered, itemgetter(1)):
            place = "" if at == step.process else f" at {names.place(at)}"
            copies += [text + place for text in name_messages(names, (message for message, _ in group))]
        parts.append(f"deliver {', '.join(copies)}")
    other_packets = [name_packet(trace, p) for p in step.packets if not step.is_send or p.message != step.id]
    if other_packets:
        parts.append(f"send {', '.join(dict.fromkeys(other_packets))}")
    mark: Mark = "event" if step.is_send or step.delivered or trace.is_of_replicas else "minor"
    if step.kind in ("crash", "restart"):
        mark = "crash" if step.kind == "crash" else "restart"
    return Row(columns, "; ".join(parts), mark)


def _is_kept(trace: Trace, index: int) -> bool:
    """Return whether the run shows that the receiver keeps the message of step `index`, and has not dropped it."""
    step = trace.steps[index]
    assert step.id is not None
    if any(holds_message(new.state, step.id) for new in step.states):
        return True
    for later in trace.steps[index + 1 :]:
        if later.kind == "receive" and (later.id, later.process) == (step.id, step.process):
            return False  # a delivery from here on may be that of the other copy
        if (step.id, step.process) in later.delivered:
            return True
    return False


def _mark_violation(trace: Trace, row: Row) -> Row:
    """Mark the violating step. A wrong delivery gets a cross; the end of a run that is stuck gets only the note."""
    violation, step = trace.violation, trace.steps[trace.violated_after - 1]
    assert violation is not None
    if violation.process is None or (violation.message, violation.process) not in step.delivered:
        return replace(row, note=f"{trace.property_label} is violated")
    note = f"violates {violation.property}"
    if violation.before is not None and find_culprit(violation.property) is Culprit.EARLY_DELIVERY:
        note = f"too early: before {trace.names.message(violation.before)}"
    return replace(row, columns=(violation.process - 1,), mark="wrong", note=note)
