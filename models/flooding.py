"""FL: causal broadcast by flooding over FIFO links, without any control information.

It is reliable broadcast by message diffusion (Hadzilacos, Toueg, "A modular approach to fault-tolerant broadcasts and
related problems", Cornell TR 94-1425, 1994), which is causal if the links are FIFO. The step labels s1 to d3 are those
of models/pseudocode.md. *Reconstructed*: the report was not read.
"""

from __future__ import annotations

from dataclasses import dataclass
from typing import NamedTuple

from precede.models.interface import Message, Model, Packet, State, Step, Steps, reading


class FloodingState(NamedTuple):
    """Process `j`, and the messages that it has delivered."""

    j: int
    delivered: frozenset[Message]


@dataclass(frozen=True)
class FloodingAlgorithm(Model):
    """A process forwards each message before it delivers it. So on every link a message follows all that precede it."""

    title = "Flooding over FIFO links: forward on first receipt, then deliver"
    source = "V. Hadzilacos, S. Toueg, Cornell TR 94-1425, 1994"
    status = "reconstructed"
    assumes = "reliable FIFO links between all processes; every message goes to all others; processes may crash"
    load = "broadcast"
    size = "none, but (n - 1)^2 packets for each message"
    claims = ("CausalOrder", "Delivery", "Integrity")
    channel = "fifo-delivery"
    direct = False

    def start(self, me: int, processes: int) -> FloodingState:
        """Nothing is delivered."""
        return FloodingState(me, frozenset())

    def send(self, state: FloodingState, message: Message) -> Steps:
        """Transmit the message on every link."""
        packets = tuple(Packet(state.j, d, message, None) for d in sorted(message.dests))  # s1
        return Step(state, packets)

    def receive(self, state: FloodingState, packet: Packet) -> Steps:
        """Forward and deliver the first copy of a message, and drop the others."""
        j, m = state.j, packet.message
        if m in state.delivered:  # d1
            return Step(state)
        packets = self.forward(j, m)  # d2
        return Step(state._replace(delivered=state.delivered | {m}), packets, (m,))  # d3

    def forward(self, j: int, m: Message) -> tuple[Packet, ...]:
        """The copies that j passes on to the other destinations."""
        return tuple(Packet(j, d, m, None) for d in sorted(m.dests) if d != j)

    def control_units(self, packet: Packet) -> int:
        """None."""
        return 0

    def control_bytes(self, packet: Packet) -> int:
        """None."""
        return 0


class QueueingState(NamedTuple):
    """The state under FL-1b. `outbox` has the messages that are delivered but not yet forwarded, the oldest first."""

    j: int
    delivered: frozenset[Message]
    outbox: tuple[Message, ...]


@dataclass(frozen=True)
class Flooding(FloodingAlgorithm):
    """The algorithm with its classic mistakes."""

    forwards: str = reading(
        "FL-1",
        "when does a process forward a message?",
        default="a",
        a="before it delivers it",
        b="in a later step, so that a reply can leave first",
        c="never: it relies on the FIFO links alone",
    )

    def start(self, me: int, processes: int) -> State:
        """Under FL-1b, the outbox is empty too."""
        if self.forwards == "b":
            return QueueingState(me, frozenset(), ())
        return FloodingAlgorithm.start(self, me, processes)

    def receive(self, state: State, packet: Packet) -> Steps:
        """Under FL-1b, a new message also enters the outbox."""
        if self.forwards == "b" and packet.message not in state.delivered:
            state = state._replace(outbox=(*state.outbox, packet.message))  # d2
        return FloodingAlgorithm.receive(self, state, packet)

    def forward(self, j: int, m: Message) -> tuple[Packet, ...]:
        """Under FL-1b and FL-1c, the receipt transmits nothing."""
        return FloodingAlgorithm.forward(self, j, m) if self.forwards == "a" else ()

    def internal(self, state: QueueingState) -> Steps:
        """Under FL-1b, forward the oldest message of the outbox."""
        if self.forwards != "b" or not state.outbox:
            return None
        packets = FloodingAlgorithm.forward(self, state.j, state.outbox[0])
        return Step(state._replace(outbox=state.outbox[1:]), packets, name="forward")
