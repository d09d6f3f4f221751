"""NW: no-waiting causal broadcast (Cachin, Guerraoui, Rodrigues, "Introduction to Reliable and Secure Distributed
Programming", 2nd edition, 2011, Section 3.9), on top of the book's eager reliable broadcast.

The step labels s1 to d4 are those of models/pseudocode.md. *Reconstructed*: the book was not read.
"""

from __future__ import annotations

from dataclasses import dataclass
from typing import NamedTuple

from precede.models.interface import Message, Model, Packet, Step, Steps, reading

Messages = tuple[Message, ...]


class NoWaitingState(NamedTuple):
    """Process `j`. past: the messages that it has sent or delivered, in that order."""

    j: int
    past: Messages
    delivered: frozenset[Message]


@dataclass(frozen=True)
class NoWaitingAlgorithm(Model):
    """A message carries its whole causal past. The receiver first delivers what it lacks of that, so nothing waits."""

    title = "No-waiting causal broadcast: a message carries its past"
    source = "C. Cachin, R. Guerraoui, L. Rodrigues, Reliable and Secure Distributed Programming, Springer, 2011"
    status = "reconstructed"
    assumes = "reliable, asynchronous channels, FIFO or not; every message goes to all others; processes may crash"
    load = "broadcast"
    size = "all causally earlier messages"
    claims = ("CausalOrder", "Delivery", "NoNeedlessDelay", "Integrity")
    direct = False

    def start(self, me: int, processes: int) -> NoWaitingState:
        """The past is empty, and nothing is delivered."""
        return NoWaitingState(me, (), frozenset())

    def send(self, state: NoWaitingState, message: Message) -> Steps:
        """Attach the past, and then add the message to it."""
        i, past, delivered = state
        packets = tuple(Packet(i, d, message, past) for d in sorted(message.dests))  # s1
        past = (*past, message)  # s2
        return Step(NoWaitingState(i, past, delivered), packets)

    def receive(self, state: NoWaitingState, packet: Packet) -> Steps:
        """Relay a new message; deliver the missing part of its past, and then the message."""
        j, past, delivered = state
        m, mpast = packet.message, packet.control
        if m in delivered:  # d1
            return Step(state)
        packets = tuple(Packet(j, d, m, mpast) for d in sorted(m.dests) if j not in (d, m.sender))  # d2
        new = tuple(n for n in (*mpast, m) if j in n.dests and n not in delivered)  # d3
        past = self.extend(past, new)  # d4
        return Step(NoWaitingState(j, past, delivered | frozenset(new)), packets, new)

    def extend(self, past: Messages, new: Messages) -> Messages:
        """The past after the delivery of `new`. The process's own messages are in it already."""
        return past + tuple(n for n in new if n not in past)

    def control_units(self, packet: Packet) -> int:
        """The number of earlier messages in the packet."""
        return len(packet.control)

    def control_bytes(self, packet: Packet) -> int:
        """6 bytes for each earlier message; their contents count as nothing."""
        return 6 * len(packet.control)


@dataclass(frozen=True)
class NoWaiting(NoWaitingAlgorithm):
    """The algorithm with its classic mistake."""

    remembers: str = reading(
        "NW-1",
        "which messages enter the past?",
        default="a",
        a="those that the process sends or delivers",
        b="only those that it sends",
    )

    def extend(self, past: Messages, new: Messages) -> Messages:
        """Under NW-1b, a delivery leaves the past as it is."""
        return NoWaitingAlgorithm.extend(self, past, new) if self.remembers == "a" else past
