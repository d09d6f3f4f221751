"""The `arrive at` lines of a scenario, derived from a recorded run.

`arrive at D: X, Y` lets D receive Y only once X has arrived: D has delivered X, holds it, or must leave it waiting in
transit (`checker.scenario`). A lost message never arrives, and a copy of a duplicated message can still be in transit
after its delivery. So a line lists only messages whose order the recorded run obeys.
"""

from __future__ import annotations

from typing import NamedTuple

from ..history import MessageId
from ..trace import Trace, TracePacket, TraceStep
from ..trace.journeys import in_transit_at_end, update_in_transit


class Receipt(NamedTuple):
    """A received message, and the messages that had arrived at the same process before it."""

    message: MessageId
    arrived: frozenset[MessageId]


def derive_arrival_orders(trace: Trace) -> dict[int, tuple[MessageId, ...]]:
    """Return for each process an order of arrival that the run obeys.

    Received messages come first, in the order of receipt, then the others. Processes with fewer than two messages to
    order are left out.
    """
    sends = [step.message for step in trace.steps if step.is_send and step.message is not None]
    left = {(packet.message, packet.to) for packet in in_transit_at_end(trace)}
    found = {}
    for process, receipts in _collect_receipts(trace).items():
        sent = [message[:2] for message in sends if process in message.dests]
        wanted = [receipt.message for receipt in receipts if receipt.message in set(sent)]
        if trace.bounds.channel == "fifo":
            order = _fifo_order(wanted, sent)
            ordered = order if _obeys_order(receipts, order) else []
        else:
            ordered = _consistent_subsequence(receipts, [*wanted, *(id for id in sent if (id, process) in left)])
        if len(ordered) > 1:
            found[process] = tuple(ordered)
    return dict(sorted(found.items()))


def _consistent_subsequence(receipts: list[Receipt], wanted: list[MessageId]) -> list[MessageId]:
    """Return a subsequence of `wanted` in which each message was received after all earlier ones had arrived."""
    had: dict[MessageId, frozenset[MessageId]] = {}
    for message, arrived in receipts:
        had[message] = had.get(message, arrived) & arrived
    ordered: list[MessageId] = []
    for message in dict.fromkeys(wanted):
        if message not in had or had[message].issuperset(ordered):
            ordered.append(message)
    return ordered


def _fifo_order(wanted: list[MessageId], sent: list[MessageId]) -> list[MessageId]:
    """Order all messages by receipt, but each after the older ones of its channel, as FIFO requires."""
    order: dict[MessageId, None] = {}
    for message in [*wanted, *sent] if wanted else []:
        order.update(dict.fromkeys(id for id in sent if id[0] == message[0] and id[1] <= message[1]))
    return list(order)


def _obeys_order(receipts: list[Receipt], order: list[MessageId]) -> bool:
    place = {message: number for number, message in enumerate(order)}
    return all(arrived.issuperset(order[: place.get(message, 0)]) for message, arrived in receipts)


def _collect_receipts(trace: Trace) -> dict[int, list[Receipt]]:
    """Return the receipts of each process, in order."""
    found: dict[int, list[Receipt]] = {}
    delivered: dict[int, set[MessageId]] = {}
    in_transit: dict[int, TracePacket] = {}
    before: TraceStep | None = None
    for step in trace.steps:
        at = step.process
        if step.kind == "receive" and at is not None and step.id is not None:
            held = {id for id, to in before.held if to == at} if before else set()
            there = _waiting_messages(trace, before, in_transit, at) | held | delivered.get(at, set())
            found.setdefault(at, []).append(Receipt(step.id, frozenset(there)))
        for id, to in step.delivered:
            delivered.setdefault(to, set()).add(id)
        update_in_transit(in_transit, step)
        before = step
    return found


def _waiting_messages(
    trace: Trace, before: TraceStep | None, in_transit: dict[int, TracePacket], process: int
) -> set[MessageId]:
    """Return the messages in transit to a process of which no copy can be received now."""
    waits = {waiting.packet for waiting in (before.waiting if before else ())}
    here = [packet for packet in in_transit.values() if packet.to == process]
    free: set[MessageId] = set()
    held_back: set[MessageId] = set()
    queued: set[int] = set()
    for packet in here:
        can = packet.number not in waits and packet.sender not in queued
        if packet.message is not None:
            (free if can else held_back).add(packet.message)
        if trace.bounds.channel == "fifo-delivery" or (trace.bounds.channel == "fifo" and can):
            queued.add(packet.sender)
    return held_back - free
