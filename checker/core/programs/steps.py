"""Converts a program's reply into a model `Step`, resolving the message ids that it transmits and delivers."""

from __future__ import annotations

from collections.abc import Iterator
from functools import cache

from precede.models import Message, Packet, Signal, Step
from ..causal_past import MessageId
from ..incarnations import NAME_ONLY, tag_message
from .nodes import Body, MergingNode, Node
from .protocol import OutgoingPacket, ProtocolViolation

TIMER_STEP_NAME = "its timer fires"
NAME_MESSAGE_ADVICE = 'a packet that passes a message on, or sends it again or later, must name it: "message": "{}"'


def build_step(node: Node) -> Step:
    """Build the step that leads to the new `node`, and update its timer count. Raises `ProtocolViolation`.

    Many programs deliver their own broadcasts. Such a delivery is dropped if the sender is not a destination.
    """
    reply, event = node.reply, node.event
    if node.fired or event is None:
        node.fired = _count_timer_firings(node)
    packets = tuple([_build_packet(node, packet) for packet in reply.packets])
    delivered = []
    for id in reply.delivered:
        message = _resolve_message(node, id, "delivered")
        if node.me not in message.dests:  # after a restart, another message may have the same name
            message = next((other for other in _messages_with_id(node, id) if node.me in other.dests), message)
        if node.me in message.dests:
            delivered.append(tag_message(message, NAME_ONLY))
        elif message.sender != node.me:
            advice = 'deliver a message only at the processes in the "to" of its send, or check with --dests broadcast'
            raise ProtocolViolation(f"delivered {id[0]}.{id[1]} at a process that is no destination of it", advice)
    return Step(node, packets, tuple(delivered), None, TIMER_STEP_NAME if event is None else "")


def note_multicasts(node: Node) -> None:
    """Add to the new `node` the multicasts that its input reveals (see `Body`)."""
    message = node.event
    if isinstance(message, Packet):
        if message.control.multicasts:
            node.multicasts |= message.control.multicasts
    elif isinstance(message, Message) and message.dests != _other_processes(node.me, node.processes):
        node.multicasts |= {message}


def unknown_message_violation(verb: str, id: MessageId) -> ProtocolViolation:
    """Return the violation of a process that uses a message it cannot know; `verb` is, for example, "delivered"."""
    name = f"{id[0]}.{id[1]}"
    return ProtocolViolation(f"{verb} {name} without having sent or received it", NAME_MESSAGE_ADVICE.format(name))


def _count_timer_firings(node: Node) -> int:
    before, reply = node.parent, node.reply
    assert before is not None
    if isinstance(node.event, Message) or any(
        all(id not in earlier.reply.delivered for earlier in before.ancestors()) for id in reply.delivered
    ):
        return 0
    is_idle = isinstance(node, MergingNode) and reply.state == before.reply.state and not reply.packets
    return before.fired + (node.event is None and not is_idle)  # an idle timer adds no states, so it needs no bound


def _build_packet(node: Node, packet: OutgoingPacket) -> Packet | Signal:
    if not 1 <= packet.to <= node.processes:
        raise ProtocolViolation(f"sent a packet to process {packet.to}", f"the processes are 1 to {node.processes}")
    if packet.message is not None:
        message = _resolve_message(node, packet.message, "passed on")
    elif isinstance(node.event, Message) and not packet.ack:
        message = node.event
    else:
        return Signal(node.me, packet.to, Body(packet.body))
    return Packet(node.me, packet.to, message, Body(packet.body, node.multicasts))


def _resolve_message(node: Node, id: MessageId, verb: str) -> Message:
    """Return the message with this id: one that the process sent or received, or one piggybacked on another packet.

    The search checks whether a piggybacked message really lies in the causal past of its carrier.
    """
    sender, number = id
    if message := next(_messages_with_id(node, id), None):
        return message
    is_piggybacked = any(isinstance(n.event, Packet) and id in n.reply.delivered for n in node.ancestors())
    if not is_piggybacked or sender > node.processes:
        raise unknown_message_violation(verb, id)
    broadcast = Message(sender, number, _other_processes(sender, node.processes))
    return next((message for message in node.multicasts if message[:2] == id), broadcast)


def _messages_with_id(node: Node, id: MessageId) -> Iterator[Message]:
    """Yield the messages with this id that the process has sent or received, the latest first."""
    for earlier in node.ancestors():
        message = earlier.event.message if isinstance(earlier.event, Packet) else earlier.event
        if isinstance(message, Message) and message[:2] == id:
            yield message


@cache
def _other_processes(me: int, processes: int) -> frozenset[int]:
    return frozenset(range(1, processes + 1)) - {me}
