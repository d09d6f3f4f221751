"""Two ways to make the packets of KS smaller: Kshemkalyani, Singhal, Distributed Computing 11(2), 1998, Section 6.2.

In the algorithm KS, each *copy* of a message (the packet for one destination) carries a set called O_M. An entry
((s, t), Dests) of it says that the processes in Dests may still have to deliver message number t of sender s. The
models here behave like KS, and differ only in how they write O_M down, and so in its size. For example, the entries
((1, 4), {2, 3}) and ((1, 5), {}) become:

- in `KSSenderOnce`, (1, {(4, {2, 3}), (5, {})});
- in `KSSparse`, (1, 2, 4), (1, 3, 4) and (1, 0, 5).

The paper calls t a clock, and its procedures for sending and receiving SND and RCV. A process id counts as 2 bytes and
a clock as 4; as for KS itself, the lengths of lists are left out. The paper's third encoding is in `ks_complement`.
"""

from __future__ import annotations

from dataclasses import dataclass
from typing import Any

from precede.models.interface import Fact, Message, Packet, Step, Steps
from precede.models.ks import KS, Entries, FrozenEntries, KSState


@dataclass(frozen=True)
class KSEncoded(KS):
    """KS, whose copies carry O_M in another form."""

    source = "A. Kshemkalyani, M. Singhal, Distributed Computing 11(2):91-111, 1998, Section 6.2"

    def encoded(self, O_M: FrozenEntries) -> Any:
        """O_M as it is transmitted."""
        raise NotImplementedError

    def decoded(self, control: Any) -> FrozenEntries:
        """O_M as the receiver reads it."""
        raise NotImplementedError

    def plain(self, packet: Packet) -> Packet:
        """The copy that KS would have sent."""
        return packet._replace(control=self.decoded(packet.control))

    def send(self, state: KSState, message: Message) -> Steps:
        """Send as KS does, and encode the O_M of each copy."""
        after, copies = self.sent(state, message)
        return Step(after, tuple(copy._replace(control=self.encoded(copy.control)) for copy in copies))

    def receive(self, state: KSState, packet: Packet) -> Steps:
        """Decode the copy, and receive it as KS does."""
        return super().receive(state, self.plain(packet))

    def packet_facts(self, packet: Packet) -> frozenset[Fact]:
        """What the decoded O_M says: pairs (message, destination that must still get it)."""
        return super().packet_facts(self.plain(packet))

    def control_units(self, packet: Packet) -> int:
        """The paper's measure of size, which no encoding here changes: the pairs (sender, destination) in O_M."""
        return super().control_units(self.plain(packet))


@dataclass(frozen=True)
class KSSenderOnce(KSEncoded):
    """KS; a copy names each sender once, followed by the clocks and Dests of its entries."""

    title = "Kshemkalyani-Singhal with each sender named once"

    def encoded(self, O_M: FrozenEntries) -> Any:
        """Pairs of a sender and the set of its (t, Dests)."""
        groups: dict[int, set[tuple[int, frozenset[int]]]] = {}
        for (s, t), D in O_M:
            groups.setdefault(s, set()).add((t, D))
        return frozenset((s, frozenset(entries)) for s, entries in groups.items())

    def decoded(self, control: Any) -> FrozenEntries:
        """Each entry gets its sender back."""
        return frozenset(((s, t), D) for s, entries in control for t, D in entries)

    def control_bytes(self, packet: Packet) -> int:
        """An id for each sender; a clock and the ids in Dests for each entry."""
        return sum(2 + sum(4 + 2 * len(D) for _, D in entries) for _, entries in packet.control)


@dataclass(frozen=True)
class KSSparse(KSEncoded):
    """KS; a copy carries the filled cells of an array of clocks: cell (s, d) is t if d must get message t of s.

    An entry with empty Dests would fill no cell, but the receiver needs it to drop older entries of s, in step RCV(4).
    So the array has one more column, 0, for these.
    """

    title = "Kshemkalyani-Singhal with a sparse array of clocks"

    def encoded(self, O_M: FrozenEntries) -> Any:
        """Triples (s, d, t). No two have the same cell: O_M names d for at most one message of s (Lemmas 1 and 7)."""
        return frozenset((s, d, t) for (s, t), D in O_M for d in D or {0})

    def decoded(self, control: Any) -> FrozenEntries:
        """The cells of a row that have the same clock form one entry."""
        O_M: Entries = {}
        for s, d, t in control:
            O_M[s, t] = O_M.get((s, t), frozenset()) | ({d} - {0})
        return frozenset(O_M.items())

    def control_bytes(self, packet: Packet) -> int:
        """Row by row: an id for each row, and an id and a clock for each filled cell."""
        return 2 * len({s for s, _, _ in packet.control}) + 6 * len(packet.control)
