"""ME: uniform reliable causal broadcast: waiting causal broadcast on top of majority-ack uniform reliable broadcast
(Cachin, Guerraoui, Rodrigues, "Introduction to Reliable and Secure Distributed Programming", 2nd edition, 2011,
Sections 3.4 and 3.9).

The step labels s1 to d2 are those of models/pseudocode.md. *Reconstructed*: the book was not read.
"""

from __future__ import annotations

from dataclasses import dataclass
from typing import NamedTuple

from precede.models.bss import Vector, with_component
from precede.models.eager_relay import Stamped
from precede.models.interface import Message, Model, Packet, Step, Steps, reading

Acks = frozenset[tuple[int, int, int]]
"""(k, t, p): process p is known to have message t of process k."""


class MajorityEchoState(NamedTuple):
    """Process `j`. V[k-1]: the broadcasts of k delivered here; pending: those received and not yet delivered; ack: who
    is known to have the pending messages."""

    j: int
    V: Vector
    pending: frozenset[Stamped]
    ack: Acks


@dataclass(frozen=True)
class MajorityEchoAlgorithm(Model):
    """A process echoes the first copy of each message. It delivers the message when a majority has it, one of whom does
    not crash, and when its vector allows."""

    title = "Uniform reliable causal broadcast: majority echo and vector clocks"
    source = "C. Cachin, R. Guerraoui, L. Rodrigues, Reliable and Secure Distributed Programming, Springer, 2011"
    status = "reconstructed"
    assumes = "reliable, asynchronous channels, FIFO or not; every message goes to all others; a minority may crash"
    load = "broadcast"
    size = "n counters, and (n - 1)^2 packets for each message"
    claims = ("CausalOrder", "Delivery", "Integrity", "Agreement")
    direct = False

    def start(self, me: int, processes: int) -> MajorityEchoState:
        """V is 0, and nothing is pending."""
        return MajorityEchoState(me, (0,) * processes, frozenset(), frozenset())

    def send(self, state: MajorityEchoState, message: Message) -> Steps:
        """Attach V, with the number of the sender's earlier broadcasts as its own component."""
        i, V, pending, ack = state
        W = with_component(V, i, message.number - 1)  # s1
        packets = tuple(Packet(i, d, message, W) for d in sorted(message.dests))  # s2
        if i not in message.dests:
            V = with_component(V, i, message.number)  # s3
        return Step(MajorityEchoState(i, V, pending, ack), packets)

    def receive(self, state: MajorityEchoState, packet: Packet) -> Steps:
        """Echo the first copy of a message, note who has it, and deliver all that is ready."""
        j, V, pending, ack = state
        m, W = packet.message, packet.control
        if m.number <= V[m.sender - 1]:  # r1
            return Step(state)
        packets: tuple[Packet, ...] = ()
        if Stamped(m, W) not in pending and j != m.sender:
            packets = tuple(Packet(j, d, m, W) for d in sorted(m.dests) if d != j)  # r2
        pending = pending | {Stamped(m, W)}  # r3
        ack = ack | {(m.sender, m.number, j), (m.sender, m.number, packet.sender)}  # r4
        delivered = []
        while ready := [entry for entry in pending if self.is_ready(entry, V, ack)]:  # d1
            entry = min(ready)
            k, t = entry.message.sender, entry.message.number
            delivered.append(entry.message)  # d2
            V, pending = with_component(V, k, t), pending - {entry}
            ack = frozenset(each for each in ack if each[:2] != (k, t))
        return Step(MajorityEchoState(j, V, pending, ack), packets, tuple(delivered))

    def is_ready(self, entry: Stamped, V: Vector, ack: Acks) -> bool:
        """The test of d1."""
        (m, W), n = entry, len(V)
        holders = sum(1 for p in range(1, n + 1) if (m.sender, m.number, p) in ack)
        return self.is_quorum(holders, n) and all(W[k] <= V[k] for k in range(n))

    def is_quorum(self, holders: int, n: int) -> bool:
        """Whether so many processes are a majority."""
        return 2 * holders > n

    def control_units(self, packet: Packet) -> int:
        """Counters: n."""
        return len(packet.control)

    def control_bytes(self, packet: Packet) -> int:
        """4 bytes a counter."""
        return 4 * len(packet.control)


@dataclass(frozen=True)
class MajorityEcho(MajorityEchoAlgorithm):
    """The algorithm with its classic mistakes."""

    quorum: str = reading(
        "ME-1",
        "how many processes must have a message before it is delivered?",
        default="a",
        a="more than half",
        b="one: the process itself",
        c="all, although no failure detector says who has crashed",
    )

    def is_quorum(self, holders: int, n: int) -> bool:
        """Under ME-1b any number will do, and under ME-1c only n."""
        if self.quorum == "a":
            return MajorityEchoAlgorithm.is_quorum(self, holders, n)
        return self.quorum == "b" or holders == n
