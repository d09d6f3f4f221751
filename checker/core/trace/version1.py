"""Reads the steps of trace format 1, which has only sends and receipts and identifies packets by message and
receiver."""

from __future__ import annotations

from precede.models import Message
from ..bounds import Bounds
from ..causal_past import MessageId
from ..result import Event, ReceiveEvent, SendEvent
from .data import TracePacket, TraceState, TraceStep, Waiting
from .fields import JsonFields, TraceFormatError

MAX_COPIES = 100_000


def read_steps(steps: list[JsonFields], bounds: Bounds) -> tuple[TraceStep, ...]:
    """Convert the steps to the current form, numbering the packets in the order of transmission."""
    numbers: dict[tuple[MessageId, int], int] = {}
    return tuple(_convert_step(step, bounds, numbers) for step in steps)


def _convert_step(fields: JsonFields, bounds: Bounds, numbers: dict[tuple[MessageId, int], int]) -> TraceStep:
    n = bounds.processes
    process, (sender, number) = fields.integer("process", 1, n), fields.message("message", n)
    message = Message(sender, number, frozenset(fields.integers("dests", 1, n)))
    alternative = fields.integer("alternative", 0, 10**6)
    kind = fields.string("kind")
    if kind not in ("send", "receive"):
        raise TraceFormatError(f"{fields.where}.kind: must be 'send' or 'receive'")
    event: Event = SendEvent(process, message.dests, alternative)
    if kind == "receive":
        event = ReceiveEvent(process, (sender, number), alternative)
    packets = []
    for packet in fields.objects("packets", n):
        to = packet.integer("to", 1, n)
        numbers[message[:2], to] = len(numbers) + 1
        packets.append(
            TracePacket(
                number=numbers[message[:2], to],
                sender=process,
                to=to,
                message=message[:2],
                control=packet.value("control"),
                units=packet.optional_integer("units", 0, 2**53),
                bytes=packet.optional_integer("bytes", 0, 2**53),
            )
        )
    waiting = [(w.message("message", n), w.integer("at", 1, n)) for w in fields.objects("waiting", MAX_COPIES)]
    return TraceStep(
        event=event,
        message=message,
        taken=numbers.get((message[:2], process), 0) if kind == "receive" else None,
        packets=tuple(packets),
        delivered=tuple((m, process) for m in fields.messages("delivered", n)),
        waiting=tuple(Waiting(numbers.get(copy, 0), *copy) for copy in waiting),
        states=(TraceState(process, fields.value("state")),),
    )
