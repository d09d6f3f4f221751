"""PRS: Prakash, Raynal, Singhal, "An efficient causal ordering algorithm for mobile computing environments", ICDCS
1996.

models/pseudocode.md has the pseudo-code with the step labels s1 to d6. *Reconstructed*: only abstracts of the paper and
of its journal form (JPDC, March 1997) were available. The subtraction of the reading PRS-2c is recalled, not read.
"""

from __future__ import annotations

from collections.abc import Iterable
from dataclasses import dataclass
from typing import NamedTuple

from precede.models.interface import Fact, Message, Model, Packet, Step, Steps, reading

Pairs = frozenset[tuple[int, int]]
"""Pairs (k, y): message number y of process k."""
Barriers = tuple[Pairs, ...]
"""CB[d-1] has the messages that d must deliver before the next message to d."""
Cell = int | frozenset[int]
Matrix = tuple[tuple[Cell, ...], ...]


class PRSState(NamedTuple):
    """Process `j`. DELIV[k-1][l-1]: number of the last message of k known to be delivered at l or, under X-5b, the
    numbers of all of them; CB[j-1]: pairs that are delivered here."""

    j: int
    sent: int
    DELIV: Matrix
    CB: Barriers


@dataclass(frozen=True)
class PRS(Model):
    """A copy carries, for each destination, the direct predecessors of the next message to it, and by default more."""

    title = "Prakash-Raynal-Singhal: direct dependencies per destination"
    source = "R. Prakash, M. Raynal, M. Singhal, ICDCS 1996, 744-751; JPDC, March 1997"
    status = "reconstructed"
    assumes = "reliable, asynchronous channels, FIFO or not; no self-addressed messages (PRS-1)"
    size = "the sum over destinations d of the pairs of CB[d]: 0 to n^2"
    claims = ("CausalOrder", "Delivery", "NoNeedlessDelay")

    own_pairs: str = reading(
        "PRS-1",
        "self-addressed messages: does CB[i] of the sender i prove delivery at i?",
        default="a",
        a="self-addressed messages are forbidden",
        b="allowed; it does (d3)",
        c="allowed; it does not: d3 is not carried out",
        d="as b, and i itself reads its CB[i] as delivered",
    )
    barrier: str = reading(
        "PRS-2",
        "what do s3 and d4 do with the pairs that CB[d] has?",
        default="a",
        a="replace them by the pair of the message",
        b="keep them, and add the pair of the message",
        c="as a, and a receiver first subtracts CBM[d] from its CB[d], for the message's sender and destinations d",
    )
    steps: str = reading(
        "PRS-3",
        "are learning (d3) and pruning (d6) carried out?",
        default="a",
        a="both",
        b="pruning only",
        c="learning only",
        d="neither",
    )
    carried: str = reading(
        "PRS-4",
        "what does a copy to d carry; do the pairs in CB[i] of process i count as facts?",
        default="a",
        a="all of CB; they do not count",
        b="CB[d] and the components for processes outside Dests; they do not count",
        c="as a, but they count",
        d="as b, but they count",
    )

    compared: str = reading(
        "X-5",
        "what do d1 and d6 compare?",
        default="a",
        a="counts: the last message of k that is delivered is no earlier than the pair's",
        b="identities: the pair's message is delivered",
    )

    @property
    def self_addressed(self) -> bool:
        """Reading PRS-1a forbids self-addressed messages."""
        return self.own_pairs != "a"

    def start(self, me: int, processes: int) -> PRSState:
        """All counts are 0 and CB is empty."""
        nothing: Cell = 0 if self.compared == "a" else frozenset()
        return PRSState(me, 0, ((nothing,) * processes,) * processes, (frozenset(),) * processes)

    def send(self, state: PRSState, message: Message) -> Steps:
        """Attach CB as it was before this message, which then precedes all that follows."""
        i, sent, DELIV, CB = state
        Dests = message.dests
        sent = sent + 1  # s1
        packets = tuple(Packet(i, d, message, self.part_for(d, Dests, CB)) for d in sorted(Dests))  # s2
        CB = self.preceded(CB, Dests, (i, sent))  # s3
        return Step(PRSState(i, sent, DELIV, CB), packets)

    def receive(self, state: PRSState, packet: Packet) -> Steps:
        """Wait for the pairs of CBM[j]; then record what is now known."""
        j, sent, DELIV, CB = state
        i, x, Dests = packet.message
        CBM = packet.control
        if self.own_pairs == "d":
            DELIV = learned(DELIV, j, CB[j - 1])
        if not all(reached(DELIV, k, j, y) for k, y in CBM[j - 1]):  # d1
            return None
        delivered = (packet.message,)  # d2
        DELIV = with_count(DELIV, i, j, x)  # d2 count
        if self.steps in ("a", "c") and self.own_pairs != "c":
            DELIV = learned(DELIV, i, CBM[i - 1])  # d3
        if self.barrier == "c":
            CB = subtracted(CB, CBM, Dests | {i})
            CBM = tuple(frozenset() if d == i else pairs for d, pairs in enumerate(CBM, 1))
        CBM = self.preceded(CBM, Dests, (i, x))  # d4
        CB = tuple(map(united, CB, CBM))  # d5
        if self.steps in ("a", "b"):
            CB = pruned(CB, DELIV, j)  # d6
        return Step(PRSState(j, sent, DELIV, CB), delivered=delivered)

    def part_for(self, d: int, Dests: frozenset[int], CB: Barriers) -> Barriers:
        """The part of CB that the copy to d carries."""
        if self.carried in ("a", "c"):
            return CB
        return tuple(frozenset() if other in Dests - {d} else pairs for other, pairs in enumerate(CB, 1))

    def preceded(self, CB: Barriers, Dests: frozenset[int], pair: tuple[int, int]) -> Barriers:
        """s3 and d4: CB after the message `pair` to Dests."""
        new = frozenset({pair})
        kept = CB if self.barrier == "b" else (frozenset[tuple[int, int]](),) * len(CB)
        return tuple(united(kept[d - 1], new) if d in Dests else pairs for d, pairs in enumerate(CB, 1))

    def state_facts(self, state: PRSState) -> frozenset[Fact]:
        """The pairs of CB; those of CB[j] are delivered at j, and count by PRS-4."""
        return self.facts(state.CB, state.j)

    def packet_facts(self, packet: Packet) -> frozenset[Fact]:
        """The pairs of CBM; those of CBM[i] are delivered at the sender i, and count by PRS-4."""
        return self.facts(packet.control, packet.sender)

    def facts(self, CB: Barriers, owner: int) -> frozenset[Fact]:
        """The pairs of the CB of `owner`."""
        counted = self.carried in ("c", "d")
        return frozenset((pair, d) for d, pairs in enumerate(CB, 1) if d != owner or counted for pair in pairs)

    def control_units(self, packet: Packet) -> int:
        """Pairs."""
        return sum(map(len, packet.control))

    def control_bytes(self, packet: Packet) -> int:
        """6 bytes a pair; its destination is its position."""
        return 6 * self.control_units(packet)


def reached(DELIV: Matrix, k: int, d: int, y: int) -> bool:
    """Whether message y of k is known to be delivered at d."""
    cell = DELIV[k - 1][d - 1]
    return y <= cell if isinstance(cell, int) else y in cell


def with_count(DELIV: Matrix, k: int, d: int, y: int) -> Matrix:
    """DELIV with y as the last message of k delivered at d, or as one more."""
    row = DELIV[k - 1]
    cell = row[d - 1]
    return (*DELIV[: k - 1], (*row[: d - 1], y if isinstance(cell, int) else cell | {y}, *row[d:]), *DELIV[k:])


def learned(DELIV: Matrix, d: int, pairs: Iterable[tuple[int, int]]) -> Matrix:
    """DELIV when `pairs` are known to be delivered at d."""
    for k, y in pairs:
        if not reached(DELIV, k, d, y):
            DELIV = with_count(DELIV, k, d, y)
    return DELIV


def united(left: Pairs, right: Pairs) -> Pairs:
    """The union of both sets, with only the larger count for each process."""
    counts: dict[int, int] = {}
    for k, y in left | right:
        counts[k] = max(y, counts.get(k, 0))
    return frozenset(counts.items())


def minus(left: Pairs, right: Pairs) -> Pairs:
    """The pairs of `left` for whose process `right` has no pair that is as late."""
    return frozenset((k, y) for k, y in left if not any(k == other and y <= z for other, z in right))


def subtracted(CB: Barriers, CBM: Barriers, processes: frozenset[int]) -> Barriers:
    """PRS-2c: CB without what a message's CBM has for `processes`. For a destination, the message follows these pairs;
    for its sender, they are delivered."""
    return tuple(minus(pairs, CBM[d - 1]) if d in processes else pairs for d, pairs in enumerate(CB, 1))


def pruned(CB: Barriers, DELIV: Matrix, j: int) -> Barriers:
    """CB without what is known to be delivered; CB[j] is kept, since others learn from it."""
    return tuple(
        frozenset((k, y) for k, y in pairs if d == j or not reached(DELIV, k, d, y)) for d, pairs in enumerate(CB, 1)
    )
