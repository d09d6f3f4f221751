"""KS with arrival events: a copy that has to wait is taken out of the channel and kept at its process.

The algorithm is that of Kshemkalyani and Singhal, Section 4.3. Its variants that do something when a copy arrives
build on this one. In the paper's terms, which `ks` implements:

- A *copy* is a message on its way to one destination, and j is the process that takes a step.
- LOG is j's set of entries ((s, t), Dests): the processes in Dests may still have to deliver message t of sender s.
  O_M is the set of such entries that a copy carries.
- Procedure SND sends a message: it derives the O_M of each copy from LOG, and enters the message in LOG.
- Procedure RCV receives a copy. RCV(1) waits until j has delivered every message whose entry in O_M names j. RCV(2)
  delivers, RCV(3) adds the message to O_M and removes j from the entries, RCV(4) merges O_M into LOG, and RCV(5)
  deletes the entries with empty Dests, except the newest of each sender.

The model sets `direct = False`, which tells the checker that a receipt need not deliver its message at once.
"""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import dataclass
from typing import Any, NamedTuple

from precede.models.interface import Fact, Message, Packet, Step, Steps
from precede.models.ks import KS, FrozenEntries, KSState


class Copy(NamedTuple):
    """A copy that has arrived and waits.

    `tested` has the entries that RCV(1) looks at: at first the whole O_M, which is `packet.control`. It is a field of
    its own because `ks_lookahead` can drop entries from it during the wait, while the delivery still merges all of O_M.
    """

    packet: Packet
    tested: FrozenEntries


class ArrivalState(NamedTuple):
    """The state of KS, and the copies that have arrived and wait."""

    ks: KSState
    buffer: frozenset[Copy] = frozenset()


@dataclass(frozen=True)
class KSArrival(KS):
    """KS that delivers a copy on arrival if it can, and otherwise buffers it for a later step."""

    title = "Kshemkalyani-Singhal with arrival events"
    direct = False

    def start(self, me: int, processes: int) -> Any:
        """Nothing has arrived."""
        return ArrivalState(super().start(me, processes))

    def send(self, state: Any, message: Message) -> Steps:
        """Procedure SND: send a copy to each destination, as KS does."""
        ks, packets = self.sent(state.ks, message)
        return Step(state._replace(ks=ks), packets)

    def receive(self, state: Any, packet: Packet) -> Steps:
        """The arrival of a copy: procedure RCV, or the wait begins."""
        if self.waits(state.ks, packet.control):
            return self.begin(state, packet)
        return self.complete(state, packet)

    def begin(self, state: Any, packet: Packet) -> list[Step]:
        """The steps in which the wait of a copy begins."""
        return [Step(state._replace(buffer=state.buffer | {Copy(packet, packet.control)}))]

    def complete(self, state: Any, packet: Packet) -> list[Step]:
        """RCV(2) to RCV(5): deliver the copy, and merge its O_M into LOG."""
        return [Step(state._replace(ks=ks), (), (packet.message,)) for ks in self.delivered(state.ks, packet)]

    def internal(self, state: Any) -> Iterator[Step]:
        """The end of a wait: a copy for which RCV(1) holds is delivered."""
        for copy in sorted(state.buffer, key=lambda copy: copy.packet.message[:2]):
            if not self.waits(state.ks, copy.tested):
                rest = state._replace(buffer=state.buffer - {copy})
                name = "deliver {}.{}".format(*copy.packet.message[:2])
                yield from (step._replace(name=name) for step in self.complete(rest, copy.packet))

    def state_facts(self, state: Any) -> frozenset[Fact]:
        """A fact "d must still get message (s, t)" for each d in the Dests of an entry of LOG."""
        return super().state_facts(state.ks)
