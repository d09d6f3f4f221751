"""KS with lookahead: Kshemkalyani, Singhal, Distributed Computing 11(2), 1998, Section 4.5, second note.

In KS, a process j keeps a set LOG of entries ((s, t), Dests): the processes in Dests may still have to deliver message
t of sender s. A *copy* of a message (the packet for one destination) carries such a set too, O_M. The paper receives a
copy in five steps:

- RCV(1) waits until j has delivered every message whose entry in O_M names j. The tuple SR has, for each sender, the
  number of its last message that j has delivered.
- RCV(2) delivers the message, and RCV(3) adds its entry to O_M and removes j from all entries.
- RCV(4) merges O_M into LOG: it deletes outdated entries, intersects the Dests of common ones, and adds the rest.
- RCV(5) deletes empty entries, except the newest of each sender.

The note suggests a *lookahead*: if a copy has to wait, RCV(4) and RCV(5) already run when it arrives, and again when it
is delivered. The fields `ahead` and `wait` choose among *readings*, interpretations of what the note leaves open. The
default, KS-3e, makes no lookahead.

A state has two parts: `ks`, the state of KS, and `buffer`, the copies that wait. Each of those is a `Copy` of the
packet and the entries that RCV(1) still has to test. The base class calls `begin` when a wait begins, and `complete` to
deliver.
"""

from __future__ import annotations

from dataclasses import dataclass
from itertools import dropwhile
from typing import Any

from precede.models.deletion import in_place, marked
from precede.models.interface import Packet, Step, reading
from precede.models.ks import FrozenEntries, Id
from precede.models.ks_arrival import Copy, KSArrival


@dataclass(frozen=True)
class KSLookahead(KSArrival):
    """KS; a copy that has to wait changes LOG already when it arrives."""

    title = "Kshemkalyani-Singhal with lookahead on arrival"
    source = "A. Kshemkalyani, M. Singhal, Distributed Computing 11(2):91-111, 1998, Section 4.5"

    ahead: str = reading(
        "KS-3",
        "when an arriving copy has to wait, which O_M do RCV(4) and RCV(5) use?",
        default="e",
        a="the received one as it is",
        b="the same, but they only delete and intersect: LOG gets no new entry",
        c="after RCV(3): with the message's entry, without j",
        d="with the message's entry, and with j",
        e="with none: there is no lookahead",
    )
    wait: str = reading(
        "KS-13",
        "how does RCV(1) test the entries?",
        default="a",
        a="one test of all entries",
        b="it waits for one entry after the other, and tests none again",
        c="as a, but on the O_M that the lookahead has changed, which RCV(3) and the rest also take",
    )

    def begin(self, state: Any, packet: Packet) -> list[Step]:
        """Put a copy into the buffer, after the lookahead.

        The inherited reading `deletion` may let RCV(4) delete in any order. Then there is one step for each outcome.
        """
        if self.ahead == "e":
            return [Step(self.waiting(state, packet, packet.control))]
        LOG, O_M = dict(state.ks.LOG), dict(packet.control)
        if self.ahead in ("c", "d"):
            O_M = {**O_M, packet.message[:2]: packet.message.dests}
        if self.ahead == "c":
            O_M = {mt: D - {packet.to} for mt, D in O_M.items()}
        merged_in = {mt: D for mt, D in O_M.items() if mt in LOG} if self.ahead == "b" else O_M
        delete = marked if self.deletion == "a" else in_place
        steps = []
        for deleted in delete(self.redundant(LOG, O_M)):
            log = self.merged(packet.to, LOG, merged_in, deleted)
            ks = state.ks._replace(LOG=frozenset(log.items()))
            left = frozenset((mt, D) for mt, D in O_M.items() if mt not in deleted and mt not in LOG)
            steps.append(Step(self.waiting(state._replace(ks=ks), packet, left)))
        return steps

    def waiting(self, state: Any, packet: Packet, changed: FrozenEntries) -> Any:
        """The state in which the copy waits; `changed` is what the lookahead has left of O_M."""
        if self.wait == "c":
            packet = packet._replace(control=changed)
        return self.progressed(state._replace(buffer=state.buffer | {Copy(packet, packet.control)}))

    def complete(self, state: Any, packet: Packet) -> list[Step]:
        """RCV(2) to RCV(5); then the waits go on."""
        return [step._replace(state=self.progressed(step.state)) for step in super().complete(state, packet)]

    def progressed(self, state: Any) -> Any:
        """Under reading KS-13b, let each waiting copy advance to its first entry for j that is not yet delivered."""
        if self.wait != "b":
            return state
        j, _, SR, _ = state.ks

        def satisfied(entry: tuple[Id, frozenset[int]]) -> bool:
            (m, t), _ = entry
            return bool(t <= SR[m - 1])

        def progressed(copy: Copy) -> Copy:
            naming_j = sorted((entry for entry in copy.tested if j in entry[1]), key=lambda entry: entry[0])
            return copy._replace(tested=frozenset(dropwhile(satisfied, naming_j)))

        return state._replace(buffer=frozenset(map(progressed, state.buffer)))
