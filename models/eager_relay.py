"""ER: reliable causal broadcast: waiting causal broadcast on top of eager reliable broadcast (Cachin, Guerraoui,
Rodrigues, "Introduction to Reliable and Secure Distributed Programming", 2nd edition, 2011, Sections 3.3 and 3.9).

The step labels s1 to d2 are those of models/pseudocode.md. *Reconstructed*: the book was not read.
"""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import dataclass
from typing import NamedTuple

from precede.models.bss import Vector, with_component
from precede.models.interface import Message, Model, Packet, Step, Steps, reading


class Stamped(NamedTuple):
    """A message with its vector. W[k-1]: how many broadcasts of k precede it."""

    message: Message
    W: Vector


class EagerRelayState(NamedTuple):
    """Process `j`. V[k-1]: the broadcasts of k delivered here; pending: those received and not yet delivered."""

    j: int
    V: Vector
    pending: frozenset[Stamped]


@dataclass(frozen=True)
class EagerRelayAlgorithm(Model):
    """A process relays the first copy of each message, and delivers it in a later step, when its vector allows."""

    title = "Reliable causal broadcast: eager relay and vector clocks"
    source = "C. Cachin, R. Guerraoui, L. Rodrigues, Reliable and Secure Distributed Programming, Springer, 2011"
    status = "reconstructed"
    assumes = "reliable, asynchronous channels, FIFO or not; every message goes to all others; processes may crash"
    load = "broadcast"
    size = "n counters, and (n - 1)^2 packets for each message"
    claims = ("CausalOrder", "Delivery", "Integrity", "Agreement")
    direct = False

    def start(self, me: int, processes: int) -> EagerRelayState:
        """V is 0, and nothing is pending."""
        return EagerRelayState(me, (0,) * processes, frozenset())

    def send(self, state: EagerRelayState, message: Message) -> Steps:
        """Attach V, with the number of the sender's earlier broadcasts as its own component."""
        i, V, pending = state
        W = with_component(V, i, message.number - 1)  # s1
        packets = tuple(Packet(i, d, message, W) for d in sorted(message.dests))  # s2
        if i not in message.dests:
            V = with_component(V, i, message.number)  # s3
        return Step(EagerRelayState(i, V, pending), packets)

    def receive(self, state: EagerRelayState, packet: Packet) -> Steps:
        """Relay and keep the first copy of a message, and drop the others."""
        j, V, pending = state
        m, W = packet.message, packet.control
        if m.number <= V[m.sender - 1] or Stamped(m, W) in pending:  # r1
            return Step(state)
        packets = self.relay(j, packet)  # r2
        pending = pending | {Stamped(m, W)}  # r3
        return Step(EagerRelayState(j, V, pending), packets)

    def relay(self, j: int, packet: Packet) -> tuple[Packet, ...]:
        """The copies that j passes on to the other destinations; none of its own message."""
        m = packet.message
        return tuple(Packet(j, d, m, packet.control) for d in sorted(m.dests) if j not in (d, m.sender))

    def internal(self, state: EagerRelayState) -> Iterator[Step]:
        """Deliver a pending message whose predecessors are all delivered."""
        j, V, pending = state
        for entry in sorted(pending):
            m, W = entry
            if all(W[k] <= V[k] for k in range(len(V))):  # d1
                after = EagerRelayState(j, with_component(V, m.sender, m.number), pending - {entry})  # d2
                yield Step(after, (), (m,), name="deliver")

    def control_units(self, packet: Packet) -> int:
        """Counters: n."""
        return len(packet.control)

    def control_bytes(self, packet: Packet) -> int:
        """4 bytes a counter."""
        return 4 * len(packet.control)


@dataclass(frozen=True)
class EagerRelay(EagerRelayAlgorithm):
    """The algorithm with its classic mistake."""

    relays: str = reading(
        "ER-1",
        "does a process relay the first copy of a message?",
        default="a",
        a="yes",
        b="no: it trusts the sender to reach everybody",
    )

    def relay(self, j: int, packet: Packet) -> tuple[Packet, ...]:
        """Under ER-1b, nothing is relayed."""
        return EagerRelayAlgorithm.relay(self, j, packet) if self.relays == "a" else ()
