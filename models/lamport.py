"""Lamport: L. Lamport, "Time, clocks, and the ordering of events in a distributed system", CACM 21(7):558-565, 1978.

Total order by logical clocks. The step labels are those of models/pseudocode.md. *Reconstructed*: the original was not
read; it orders requests for a resource, and this is the usual way to order messages by the same rule.
"""

from __future__ import annotations

from dataclasses import dataclass
from typing import NamedTuple

from precede.models.bss import Vector, with_component
from precede.models.interface import Message, Model, Packet, Signal, Step, Steps


class LamportState(NamedTuple):
    """Process `j`. C[j-1]: its clock; C[k-1]: the latest time heard from k. Q: (timestamp, message), sorted."""

    j: int
    C: Vector
    Q: tuple[tuple[int, Message], ...] = ()


@dataclass(frozen=True)
class Lamport(Model):
    """Messages are delivered by timestamp and sender, each when no process can still send an earlier one."""

    title = "Lamport: total order by logical clocks"
    source = "L. Lamport, CACM 21(7):558-565, 1978"
    status = "reconstructed"
    assumes = "reliable FIFO channels; every message goes to all; no process fails"
    load = "broadcast"
    channel = "fifo"
    size = "one counter; up to (n - 1)^2 more packets with a counter for each message"
    claims = ("TotalOrder", "Agreement", "CausalOrder", "Delivery")
    direct = False

    @property
    def own_copy_modes(self) -> tuple[str, ...]:
        """The sender's own copy waits for its turn, so it cannot be delivered at the send."""
        return ("network",)

    def start(self, me: int, processes: int) -> LamportState:
        """All clocks are 0."""
        return LamportState(me, (0,) * processes)

    def send(self, state: LamportState, message: Message) -> Steps:
        """Stamp the message with the next time. The sender's own copy goes straight into its queue."""
        i, C, Q = state
        T = C[i - 1] + 1  # s1
        packets = tuple(Packet(i, d, message, T) for d in sorted(message.dests - {i}))  # s2
        own = ((T, message),) if i in message.dests else ()
        return Step(LamportState(i, with_component(C, i, T), Q + own), packets)

    def receive(self, state: LamportState, packet: Packet) -> Steps:
        """Queue the message, and promise its other destinations that all later messages from here are stamped later."""
        j, C, Q = state
        i, T, M = packet.sender, packet.control, packet.message
        Q = tuple(sorted((*Q, (T, M)), key=lambda e: (e[0], e[1].sender)))  # a1
        C = with_component(C, j, max(C[j - 1], T))  # a2
        acknowledgements = tuple(Signal(j, d, T) for d in sorted(M.dests - {j}))  # a3
        return self.heard(LamportState(j, C, Q), i, T)._replace(packets=acknowledgements)

    def signal(self, state: LamportState, signal: Signal) -> Steps:
        """An acknowledgement arrives."""
        return self.heard(state, signal.sender, signal.control)

    def heard(self, state: LamportState, i: int, T: int) -> Step:
        """The clock of i has reached T: deliver the messages whose time all clocks have reached."""
        j, C, Q = state
        C = with_component(C, i, max(C[i - 1], T))  # d1
        delivered = tuple(message for t, message in Q if t <= min(C))  # d2
        return Step(LamportState(j, C, Q[len(delivered) :]), delivered=delivered)

    def control_units(self, packet: Packet) -> int:
        """One counter."""
        return 1

    def control_bytes(self, packet: Packet) -> int:
        """4 bytes a counter."""
        return 4

    def signal_units(self, signal: Signal) -> int:
        """One counter."""
        return 1

    def signal_bytes(self, signal: Signal) -> int:
        """4 bytes a counter."""
        return 4
