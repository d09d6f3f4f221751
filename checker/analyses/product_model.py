"""The product of two algorithms: one run drives both, and every packet carries the control information of both.

A schedule is *joint* if both algorithms allow it: both send, and both accept each packet. If only one accepts a packet,
the process takes a last step into a `Diverged` state, which records which one. That step transmits nothing, and the
process then stops, so no other process is affected by it. All other states, and all packets, occur in joint schedules.
"""

from dataclasses import dataclass
from typing import Any, ClassVar, NamedTuple

from precede.checker.core.model_calls import ModelCalls
from precede.models import Message, Model, Packet, State, Step

SIDES = ("a", "b")


class Pair(NamedTuple):
    """The states of one process, or the control information of one copy, in the two algorithms."""

    a: Any
    b: Any


class Diverged(NamedTuple):
    """The state of a process at which only the algorithm `taken_by` accepted `packet`; the other made it wait."""

    taken_by: str
    before: Pair
    packet: Packet


@dataclass(frozen=True)
class ProductModel(Model):
    """Two direct algorithms (without buffers, relays or signals) that run in lockstep."""

    title = "two algorithms side by side"
    claims: ClassVar[tuple[str, ...]] = ("CausalOrder",)

    a: ModelCalls
    b: ModelCalls

    def start(self, me: int, processes: int) -> State:
        """Return the pair of initial states."""
        return Pair(self.a.start(me), self.b.start(me))

    def send(self, state: Pair | Diverged, message: Message) -> list[Step]:
        """Let both send, in every combination of their alternatives; each packet carries both control values."""
        if isinstance(state, Diverged):
            return []
        steps = []
        for a in self.a.send(state.a, message):
            for b in self.b.send(state.b, message):
                of_b = {packet.to: packet.control for packet in b.packets}
                packets = tuple(p._replace(control=Pair(p.control, of_b[p.to])) for p in a.packets)
                steps.append(Step(Pair(a.state, b.state), packets))
        return steps

    def receive(self, state: Pair | Diverged, packet: Packet) -> list[Step]:
        """Let both receive the packet. If only one accepts it, the process diverges and stops."""
        if isinstance(state, Diverged):
            return []
        a = self.a.receive(state.a, project_packet(packet, "a"))
        b = self.b.receive(state.b, project_packet(packet, "b"))
        delivered = (packet.message,)
        if a and b:
            return [Step(Pair(x.state, y.state), (), delivered) for x in a for y in b]
        if not a and not b:
            return []
        return [Step(Diverged("a" if a else "b", state, packet), (), delivered)]


def project_packet(packet: Packet, side: str) -> Packet:
    """Return the packet as algorithm `side` sees it."""
    return packet._replace(control=getattr(packet.control, side))
