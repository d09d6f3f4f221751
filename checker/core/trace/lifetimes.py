"""Computes from a trace when each packet is sent, waits and is received, and how long arrived messages are held.

A trace lists steps, but a space-time diagram needs intervals: an arrow for each packet, and a bar for each wait.
"""

from collections.abc import Sequence
from dataclasses import dataclass

from ..causal_past import MessageId
from ..property_records import AGREEMENT, NO_NEEDLESS_DELAY, find_culprit
from ..property_records.record import Culprit
from .data import Delivery, Trace, TracePacket, TraceStep
from .values import holds_message


@dataclass(frozen=True)
class PacketLifetime:
    """The steps in which one packet is sent, first waits, and ends. Steps count from 0; None means never.

    `waits_after` is the step after which it first had to wait, and `ended` the step that received or lost it. For a
    duplicate, `copied_from` is the number of the original packet. `released` is the step that ended its last wait, if
    the packet stayed in transit after it.
    """

    packet: TracePacket
    sent: int
    waits_after: int | None
    ended: int | None
    is_lost: bool
    copied_from: int | None
    released: int | None = None


@dataclass(frozen=True)
class HoldInterval:
    """The steps during which a process holds an arrived message undelivered. `until` is None if that never ends."""

    message: MessageId
    process: int
    since: int
    until: int | None


def packet_lifetimes(trace: Trace) -> tuple[PacketLifetime, ...]:
    """Return the lifetime of every packet, in the order of transmission.

    On a FIFO channel a packet does not arrive, and so does not begin to wait, before the older ones have arrived.
    """
    ends = _find_ends(trace)
    waits, released = _find_waits(trace, ends)
    lifetimes = []
    for index, step in enumerate(trace.steps):
        copied_from = step.taken if step.kind == "duplicate" else None
        for packet in step.packets:
            ended = ends.get(packet.number)
            # A crash ends the packets that it cuts off.
            is_lost = ended is not None and trace.steps[ended].kind in ("lose", "crash")
            lifetime = PacketLifetime(
                packet,
                sent=index,
                waits_after=waits.get(packet.number),
                ended=ended,
                is_lost=is_lost,
                copied_from=copied_from,
                released=released.get(packet.number),
            )
            lifetimes.append(lifetime)
    return tuple(lifetimes)


def _find_ends(trace: Trace) -> dict[int, int]:
    """Return, by the number of a packet, the step that receives it, loses it or cuts it off."""
    ends = {}
    for index, step in enumerate(trace.steps):
        if step.taken is not None and step.kind != "duplicate":
            ends[step.taken] = index
        ends |= dict.fromkeys([*step.cut, *(packet.number for packet in step.packets if packet.met)], index)
    return ends


def _find_waits(trace: Trace, ends: dict[int, int]) -> tuple[dict[int, int], dict[int, int]]:
    """Return, by the number of a packet, the step after which it first had to wait, and that which ended its wait."""
    waits: dict[int, int] = {}
    released: dict[int, int] = {}
    in_transit: list[TracePacket] = []  # the oldest first
    refused: set[int] = set()
    for index, step in enumerate(trace.steps):
        in_transit = [p for p in (*in_transit, *step.packets) if p.number not in ends or ends[p.number] > index]
        refused_before, refused = refused, {waiting.packet for waiting in step.waiting}
        blocked_channels = set()  # FIFO channels on which an older packet has not arrived yet
        for packet in in_transit:
            number, channel = packet.number, (packet.sender, packet.to)
            if number in waits:
                if number in refused:
                    released.pop(number, None)
                elif number in refused_before:
                    released[number] = index
            elif number in refused and channel not in blocked_channels:
                waits[number] = index
            elif trace.bounds.channel.startswith("fifo"):
                blocked_channels.add(channel)
    return waits, released


def hold_intervals(trace: Trace) -> tuple[HoldInterval, ...]:
    """Return all intervals in which a message is held, by process and time."""
    intervals: list[HoldInterval] = []
    since: dict[Delivery, int] = {}
    for i, step in enumerate(trace.steps):
        for message, process in [held for held in since if held not in step.held]:
            intervals.append(HoldInterval(message, process, since.pop((message, process)), i))
        for held in step.held:
            since.setdefault(held, i)
    intervals += [HoldInterval(message, process, i, None) for (message, process), i in since.items()]
    return tuple(sorted(intervals, key=lambda hold: (hold.process, hold.since, hold.message)))


def find_drops(trace: Trace) -> dict[Delivery, int]:
    """Return the step, from 1, in which a process drops an undelivered message, as far as the explanation says."""
    return {(reason.message, reason.process): reason.drop[0].step for reason in trace.reasons if reason.drop}


def sender_waits(trace: Trace) -> tuple[HoldInterval, ...]:
    """Return the intervals in which a message waits at its sender: it is sent, but no packet has carried it yet.

    A wait also ends when the message is delivered elsewhere without a packet, or its sender crashes.
    """
    intervals: list[HoldInterval] = []
    since: dict[MessageId, int] = {}
    dests = {step.id: step.message.dests for step in trace.steps if step.message}
    for i, step in enumerate(trace.steps):
        # A send begins a wait, unless the message is already held at all its destinations.
        if step.is_send and step.message and step.id and any((step.id, d) not in step.held for d in step.message.dests):
            since[step.id] = i
        departed = {message for packet in step.packets for message in (packet.message, *packet.carries)}
        for (sender, number), at in step.delivered:
            if at != sender or len(dests.get((sender, number), ())) == 1:  # else other destinations still lack it
                departed.add((sender, number))
        crashed = step.process if step.kind == "crash" else None
        for message in list(since):
            sender, _ = message
            if (message in departed or sender == crashed) and (start := since.pop(message)) < i:
                intervals.append(HoldInterval(message, sender, start, i))
    return (*intervals, *(HoldInterval(message, message[0], i, None) for message, i in since.items()))


def in_transit_at_end(trace: Trace) -> list[TracePacket]:
    """Return the packets that are still in transit at the end, in the order of transmission."""
    return [lifetime.packet for lifetime in packet_lifetimes(trace) if lifetime.ended is None]


def find_stuck_messages(trace: Trace) -> list[Delivery]:
    """Return the messages that are refused or buffered where a run violates liveness, the offending one first.

    Each comes with the process that holds it back, which may be its sender.
    """
    violation, end = trace.violation, trace.violated_after
    if violation is None or not end:
        return []
    if find_culprit(violation.property) is not Culprit.WAIT and violation.property != AGREEMENT.name:
        return []
    last = trace.steps[end - 1]
    delivered = {copy for step in trace.steps[:end] for copy in step.delivered}
    refused = [(one.message, one.at) for one in last.waiting if one.message is not None]
    unsent = [(hold.message, hold.process) for hold in sender_waits(trace) if hold.until is None]
    stuck = [*(copy for copy in dict.fromkeys([*refused, *last.held]) if copy not in delivered), *unsent]
    if violation.property == NO_NEEDLESS_DELAY.name:
        return [copy for copy in stuck if copy == (violation.message, violation.process)]
    return sorted(stuck, key=lambda copy: (copy[0] != violation.message, copy[1] != violation.process))


def is_in_no_field(trace: Trace, message: MessageId, process: int) -> bool:
    """Return whether a stuck message is neither refused by the process, nor found in its final state."""
    # After a restart, the model may know the message by another number.
    has_restart = any(step.kind == "restart" for step in trace.steps)
    if trace.program or trace.is_of_log or trace.is_of_replicas or trace.is_excerpt or has_restart:
        return False
    is_refused = any(
        (one.message, one.at) == (message, process) for one in trace.steps[trace.violated_after - 1].waiting
    )
    return not is_refused and not holds_message(trace.state_before(trace.violated_after, process), message)


def index_in_channel(number: int, in_transit: Sequence[TracePacket]) -> int:
    """Return the index, from 0, of packet `number` among those of its channel in `in_transit`, the oldest first."""
    packet = next(packet for packet in in_transit if packet.number == number)
    channel = [p.number for p in in_transit if (p.sender, p.to) == (packet.sender, packet.to)]
    return channel.index(number)


def update_in_transit(in_transit: dict[int, TracePacket], step: TraceStep) -> None:
    """Apply `step` to `in_transit`, which maps numbers to packets."""
    if step.taken is not None and step.kind != "duplicate":
        del in_transit[step.taken]
    for number in step.cut:
        del in_transit[number]
    in_transit.update({packet.number: packet for packet in step.packets if not packet.met})
