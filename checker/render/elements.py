"""Finds what a space-time diagram of a trace shows: an arrow for each packet, a bar for each wait, and marks for steps.

These have no coordinates yet; `layout` gives them some. Steps count from 0, and processes from 1.
"""

from dataclasses import dataclass, replace

from precede.checker.core.causal_past import MessageId
from precede.checker.core.semantics.event_text import DisplayNames
from precede.checker.core.trace.data import Trace, TraceStep
from precede.checker.core.trace.lifetimes import find_drops, hold_intervals, packet_lifetimes, sender_waits
from precede.checker.core.trace.signals import name_packet
from .svg import shorten_name, shorten_names

MAX_NAMES = 2


@dataclass(frozen=True)
class Arrow:
    """The arrow of one packet. A step of None means never."""

    number: int  # of the packet, from 1
    message: MessageId | None  # None for a signal
    sender: int
    to: int
    sent: int
    waits_after: int | None = None  # the step after which its receiver first refused it
    received: int | None = None
    lost: int | None = None
    copied_from: int | None = None  # for a duplicate, the number of the original
    end_column: int = 0  # its position among the packets still in transit to its receiver at the end
    inferred: bool = False  # its receipt or loss is only a guess

    @property
    def waits(self) -> bool:
        """Whether the packet ever had to wait."""
        return self.waits_after is not None

    @property
    def is_in_transit(self) -> bool:
        """Whether the packet is still on its way at the end, so that its arrow runs beyond the last step."""
        return not self.waits and self.received is None and self.lost is None


@dataclass(frozen=True)
class Bar:
    """An interval in which a process refuses a packet (it waits) or, if `is_held`, has received a message without
    delivering it. It lasts from step `since`, which may lie halfway between steps, to step `until` (None: for ever)."""

    message: MessageId | None
    process: int
    since: float
    until: int | None
    is_held: bool
    number: int = 0
    """The number of the waiting packet; 0 for a held message, and for one that waits at its sender."""
    is_lost: bool = False
    lane: int = 0
    released: int | None = None
    """The step from which the packet no longer has to wait, if that is before the bar ends."""


@dataclass(frozen=True)
class StepMark:
    """The mark of step `step` (from 0) at one process.

    `shape` is send, delivery, arrival, signal, internal, joint, crash or restart; or none for a lost or duplicated
    packet, which involves no process. `text` names the message beside the mark; `caption` is the model's name for the
    step.
    """

    step: int
    process: int
    shape: str
    delivered: tuple[MessageId, ...] = ()
    text: str = ""
    caption: str = ""


def find_arrows(trace: Trace) -> list[Arrow]:
    """Return the arrows of all packets, in the order of the packets' numbers."""
    return [
        Arrow(
            number=life.packet.number,
            message=life.packet.message,
            sender=life.packet.sender,
            to=life.packet.to,
            sent=life.sent,
            waits_after=life.waits_after,
            received=None if life.is_lost else life.ended,
            lost=life.ended if life.is_lost else None,
            copied_from=life.copied_from,
            inferred=life.packet.inferred,
        )
        for life in packet_lifetimes(trace)
    ]


def find_bars(trace: Trace) -> list[Bar]:
    """Return a bar for each waiting packet and each held message; lanes are assigned later."""
    bars = [
        Bar(
            life.packet.message,
            life.packet.to,
            life.waits_after + 0.5,
            life.ended,
            is_held=False,
            number=life.packet.number,
            is_lost=life.is_lost,
            released=life.released,
        )
        for life in packet_lifetimes(trace)
        if life.waits_after is not None
    ]
    drops = find_drops(trace)
    for hold in hold_intervals(trace):
        dropped = drops.get((hold.message, hold.process), 0) - 1
        until = dropped if hold.until is None and dropped >= hold.since else hold.until
        bars.append(Bar(hold.message, hold.process, hold.since, until, is_held=True))
    bars += [Bar(hold.message, hold.process, hold.since, hold.until, is_held=False) for hold in sender_waits(trace)]
    return bars


def find_marks(trace: Trace) -> tuple[StepMark, ...]:
    """Return the step marks of a trace in the order of its steps; in a rendezvous the sender comes first."""
    packet_names = {packet.number: name_packet(trace, packet) for step in trace.steps for packet in step.packets}
    names, marks = shorten_display_names(trace.names), []
    for i, step in enumerate(trace.steps):
        kind = "signal" if step.taken is None else packet_names[step.taken]  # a signal may have one, such as "ack"
        for mark in _marks_of_step(i, step, names):
            has_own_kind = mark.shape == "signal" and kind != "signal"
            marks.append(replace(mark, text=shorten_name(kind)) if has_own_kind else mark)
    return tuple(marks)


def _marks_of_step(i: int, step: TraceStep, names: DisplayNames) -> list[StepMark]:
    # A step of no particular process is marked on the first line.
    here = step.process or 1
    delivered = _delivered_at(step, here)
    if step.kind in ("duplicate", "lose"):
        return [StepMark(i, here, "none")]
    if step.kind in ("crash", "restart"):
        return [StepMark(i, here, step.kind)]
    if step.kind == "joint":
        return [StepMark(i, p, "joint", caption=step.called if p == 1 else "") for p in step.processes]
    if step.kind == "internal":
        return [StepMark(i, here, "internal", delivered, _format_names(delivered, names), step.called)]
    if step.kind == "receive":
        return [_receipt_mark(i, step, here, step.id, names)]
    assert step.id is not None
    # In a rendezvous, a packet is received (`met`) in the step that sends it.
    rendezvous_packets = [p for p in step.packets if p.met and p.to != here]
    receipts = [_receipt_mark(i, step, p.to, p.message, names) for p in rendezvous_packets]
    return [StepMark(i, here, "send", delivered, names.message(step.id)), *receipts]


def _receipt_mark(i: int, step: TraceStep, process: int, message: MessageId | None, names: DisplayNames) -> StepMark:
    """Return the step mark for the receipt of a packet. A held message is named on its bar, not at this mark."""
    delivered = _delivered_at(step, process)
    shape = "signal" if message is None else "arrival"
    name = "" if message is None or (message, process) in step.held else names.message(message)
    return StepMark(i, process, "delivery" if delivered else shape, delivered, _format_names(delivered, names) or name)


def _delivered_at(step: TraceStep, process: int) -> tuple[MessageId, ...]:
    return tuple(message for message, at in step.delivered if at == process)


def _format_names(messages: tuple[MessageId, ...], names: DisplayNames) -> str:
    short_names = [names.message(message) for message in messages[:MAX_NAMES]]
    return ",".join(short_names) + ("..." if len(messages) > MAX_NAMES else "")


def shorten_display_names(names: DisplayNames) -> DisplayNames:
    """Return the names of processes and messages in forms that fit beside a step mark."""
    processes, messages = shorten_names(names.processes), shorten_names(names.messages.values())
    short_messages = {message: messages[name] for message, name in names.messages.items()}
    return DisplayNames(tuple(processes[name] for name in names.processes), short_messages)
