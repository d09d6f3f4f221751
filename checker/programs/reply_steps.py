"""Converts the reply of a program into a `Step` of a model.

A program names a message only by its id, such as 2.1 (in Maelstrom 2001), but a `Step` needs the whole `Message`, with
its destinations. These are known for a message that the process has sent or received. A program may also deliver one
that was *piggybacked*: carried inside the body of another packet, which precede cannot read. So each node keeps the
`multicasts` that it may have heard of, and its packets pass them on (`Body`). Any other piggybacked message is taken
for a broadcast. `batches` is one of `core.external.BATCH_RULES`.
"""

import re
from collections.abc import Iterator
from functools import cache

from precede.checker.core.causal_past import MessageId, id_of
from precede.checker.core.external import Body
from precede.checker.core.incarnations import NAME_ONLY, tag_message
from precede.checker.core.protocols import atomic
from precede.models import Message, Packet, Signal, Step
from .nodes import MergingNode, Node, describe_jumps, format_id
from .protocol import MAELSTROM, MAELSTROM_BASE, OutgoingPacket, ProtocolViolation

TIMER_STEP_NAME = "its timer fires"
NAME_MESSAGE_ADVICE = 'use the name from its send; in a simulation, a packet that passes it on needs "message": "{}"'
_NUMBER = re.compile(r"\d+(?:\.\d+)?")


class UnknownMessage(ProtocolViolation):
    """The program delivered or passed on a message that no packet has brought it."""


def build_step(node: Node, batches: str, is_atomic: bool) -> Step:
    """Build the step that leads to the new `node`, and update its timer count. Raises `ProtocolViolation`.

    With `is_atomic`, or if the program says so, the deliveries are a set.
    """
    reply, event = node.reply, node.event
    if node.fired or event is None:
        node.fired = _count_timer_firings(node)
    delivered = list(_list_deliveries(node, batches)) if reply.delivered else []
    name_parts = [TIMER_STEP_NAME] if event is None else []
    if node.jump:
        name_parts.append(f"{describe_jumps(node.jump)} later")
    packets = tuple([_build_packet(node, packet, batches) for packet in reply.packets])
    is_set = len(delivered) > 1 and (is_atomic or reply.atomic or node.root.reply.atomic)
    return Step(node, packets, atomic(delivered) if is_set else tuple(delivered), None, ", ".join(name_parts))


def _list_deliveries(node: Node, batches: str) -> Iterator[Message]:
    """Yield the messages that a reply delivers. Raises `ProtocolViolation`.

    Many programs deliver their own broadcasts. Such a delivery is dropped if the sender is not a destination.
    """
    for id in node.reply.delivered:
        message = _resolve_message(node, id, "delivered", batches)
        if node.me not in message.dests:  # after a restart, another message may have the same name
            message = next((other for other in _messages_with_id(node, id) if node.me in other.dests), message)
        if node.me in message.dests:
            yield tag_message(message, NAME_ONLY)  # it then matches any message with this id
        elif message.sender != node.me:
            advice = 'deliver a message only at the processes in the "to" of its send, or check with --dests broadcast'
            raise ProtocolViolation(f"delivered {format_id(id)} at a process that is no destination of it", advice)


def note_multicasts(node: Node, batches: str) -> None:
    """Add to the new `node` the multicasts that its input reveals (see `Body`); with batches, all messages."""
    event = node.event
    if isinstance(event, Packet | Signal) and event.control.multicasts:
        node.multicasts |= event.control.multicasts
    if isinstance(event, Packet) and batches != "none":
        node.multicasts |= {event.message}
    if isinstance(event, Message) and (batches != "none" or not _is_broadcast(event, node.processes)):
        node.multicasts |= {event}


def _is_broadcast(message: Message, processes: int) -> bool:
    return message.dests == _other_processes(message.sender, processes)


def unknown_message_violation(verb: str, id: MessageId) -> ProtocolViolation:
    """Return the violation of a process that uses a message it cannot know; `verb` is, for example, "delivered"."""
    name = format_id(id)
    return UnknownMessage(f"{verb} {name} without having sent or received it", NAME_MESSAGE_ADVICE.format(name))


def _count_timer_firings(node: Node) -> int:
    """Return the value of `fired` for a new node: a send or a first delivery resets it, and a timer input adds one."""
    before, reply = node.parent, node.reply
    assert before is not None
    are_first_deliveries = (
        all(id not in earlier.reply.delivered for earlier in before.ancestors()) for id in reply.delivered
    )
    if isinstance(node.event, Message) or any(are_first_deliveries):
        return 0
    is_idle = isinstance(node, MergingNode) and reply.state == before.reply.state and not reply.packets
    # An idle timer adds no states, so it needs no bound.
    return before.fired + 1 if node.event is None and not is_idle else before.fired


def _build_packet(node: Node, packet: OutgoingPacket, batches: str) -> Packet | Signal:
    """Convert a packet of a reply. One that names no message carries the one just sent, or else is a signal."""
    if not 1 <= packet.to <= node.processes:
        raise ProtocolViolation(f"sent a packet to process {packet.to}", f"the processes are 1 to {node.processes}")
    carried = node.multicasts
    if batches == "mentioned":
        carried = _find_mentioned(node, packet.body)
    elif batches == "none" and node.root.reply.workload == MAELSTROM:
        carried = frozenset()  # they are not needed here, and would make equal packets differ
    if packet.message is not None:
        message = _resolve_message(node, packet.message, "passed on", batches)
    elif isinstance(node.event, Message) and not packet.ack:
        message = node.event
    else:
        return Signal(node.me, packet.to, Body(packet.body, frozenset() if batches == "none" else carried))
    return Packet(node.me, packet.to, message, Body(packet.body, carried))


def _find_mentioned(node: Node, body: str) -> frozenset[Message]:
    """Return the messages known to `node` whose names, or numbers in Maelstrom, occur in `body`."""
    words = set(_NUMBER.findall(body))
    if node.root.reply.workload == MAELSTROM:
        return frozenset(m for m in node.multicasts if str(m.sender * MAELSTROM_BASE + m.number) in words)
    return frozenset(m for m in node.multicasts if format_id(m) in words)


def _resolve_message(node: Node, id: MessageId, verb: str, batches: str) -> Message:
    """Return the message with this id: one that the process sent or received, or one piggybacked on another packet.

    The search checks whether a piggybacked message really lies in the causal past of its carrier.
    """
    sender, number = id
    if message := next(_messages_with_id(node, id), None):
        return message
    carried = [message for message in node.multicasts if id_of(message) == id]
    if carried:
        return min(carried, key=lambda message: (node.me not in message.dests, sorted(message.dests)))
    is_piggybacked = any(isinstance(n.event, Packet) and id in n.reply.delivered for n in node.ancestors())
    are_all_listed = batches != "none" or node.root.reply.workload == MAELSTROM  # broadcasts too, in `multicasts`
    if not is_piggybacked or sender > node.processes or are_all_listed:
        raise unknown_message_violation(verb, id)
    return Message(sender, number, _other_processes(sender, node.processes))


def _messages_with_id(node: Node, id: MessageId) -> Iterator[Message]:
    """Yield the messages with this id that the process has sent or received, the latest first."""
    for earlier in node.ancestors():
        message = earlier.event.message if isinstance(earlier.event, Packet) else earlier.event
        if isinstance(message, Message) and id_of(message) == id:
            yield message


@cache
def _other_processes(me: int, processes: int) -> frozenset[int]:
    return frozenset(range(1, processes + 1)) - {me}
