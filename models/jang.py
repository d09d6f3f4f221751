"""Jang: Jang, Park, Cho, Yoon, "An efficient causal order algorithm for message delivery in distributed system",
IEEE FTDCS 1997; the procedures SEND and RECEIVE of Section 4.2.

`JangAlgorithm` is the algorithm, with the paper's labels. `Jang`, below it, adds the other readings of its ambiguous
steps.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence, Set
from dataclasses import dataclass
from itertools import permutations
from typing import Any, NamedTuple

from precede.models.deletion import in_place, marked
from precede.models.interface import Fact, Message, Model, Packet, Step, Steps, reading

Id = tuple[int, int]
"""(k, t): message t of process k."""
Tuple = tuple[int, int, frozenset[int]]
"""(k, t, D): the tuple (t, D) of CI[k]."""
Tuples = frozenset[Tuple]


class JangState(NamedTuple):
    """Process `i`. CI: the tuples of all components CI[k]; DLV[k-1]: number of the last message of k delivered here,
    or, under J-5c, the numbers of all of them."""

    i: int
    tau: int
    CI: Tuples
    DLV: tuple[int | frozenset[int], ...]


class JangControl(NamedTuple):
    """What the copy of m to j carries: CI_m, the same on all copies, and DC_m: the pairs (k, t) in the DC[j] of the
    sender, or, under J-8b and c, (d, (k, t)) for the pairs in every DC[d]."""

    CI: Tuples
    DC: frozenset[Id] | frozenset[tuple[int, Id]]


@dataclass(frozen=True)
class JangAlgorithm(Model):
    """A copy names the messages that its destination must wait for (DC), and those that later messages may have to wait
    for (CI)."""

    title = "Jang-Park-Cho-Yoon: four kinds of redundant information removed"
    source = "I. Jang, J. Park, J. W. Cho, H. Yoon, IEEE FTDCS 1997, Section 4.2"
    status = "read in full"
    assumes = "reliable, asynchronous channels, FIFO or not; software multicast"
    size = (
        "a tuple for each tracked message and each sender's latest: at most n - 1 for a sender, about n in all on "
        "average"
    )
    claims = ("CausalOrder", "Delivery", "NoNeedlessDelay", "Minimality")

    def start(self, me: int, processes: int) -> JangState:
        """CI is empty, and nothing is delivered."""
        return JangState(me, 0, frozenset(), (0,) * processes)

    def send(self, state: JangState, message: Message) -> Steps:
        """Procedure SEND at i."""
        return self.sent(state, message, sorted(message.dests))

    def sent(self, state: JangState, message: Message, order: Sequence[int]) -> Step:
        """S1 to S5, where S2 takes the destinations in this order."""
        i, tau, CI, DLV = state
        tau = tau + 1  # S1 tau
        DC: dict[int, frozenset[Id]] = {}  # S1 DC
        for j in order:
            found, strike = self.tuples_naming(CI, j), self.struck_ids(i, j)
            DC[j] = frozenset((k, t) for k, t, _ in found)  # S2 insert
            CI = CI - found | {(k, t, D - strike) for k, t, D in found}  # S2 strike
        CI = self.pruned(CI, state.CI)  # S3
        packets = tuple(Packet(i, j, message, JangControl(CI, self.carried(DC, j))) for j in sorted(DC))  # S4
        CI = CI | {(i, tau, message.dests)}  # S5
        return Step(JangState(i, tau, CI, DLV), packets)

    def tuples_naming(self, CI: Tuples, j: int) -> Set[Tuple]:
        """S2 takes the tuples of the messages that j must still get."""
        return {(k, t, D) for k, t, D in CI if j in D}

    def struck_ids(self, i: int, j: int) -> Set[int]:
        """S2 strikes the destination j from them, since j will wait for these messages."""
        return {j}

    def pruned(self, CI: Tuples, before: Tuples) -> Tuples:
        """S3 and R9: CI without older tuples whose D is empty. Only J-7d needs CI `before` ids were struck."""
        latest: dict[int, int] = {}
        for k, t, _ in CI:
            latest[k] = max(t, latest.get(k, 0))
        return frozenset((k, t, D) for k, t, D in CI if D or latest.get(k) == t)

    def carried(self, DC: dict[int, frozenset[Id]], j: int) -> frozenset[Id] | frozenset[tuple[int, Id]]:
        """S4: the copy to j carries DC[j]."""
        return DC[j]

    def receive(self, state: JangState, packet: Packet) -> Steps:
        """Procedure RECEIVE at i."""
        i, tau, CI, DLV = state
        j, tau_m, _ = packet.message
        if not all(has_reached(DLV[k - 1], t) for k, t in self.tested(packet)):  # R1
            return None
        delivered = (packet.message,)  # R2
        DLV = (*DLV[: j - 1], self.recorded(DLV[j - 1], tau_m), *DLV[j:])  # R3
        CI_m = self.with_own_tuple(packet.control.CI, packet.message, i)
        unions = [self.united(CI, CI_m, deleted) for deleted in self.deleted_sets(CI, CI_m)]
        return [Step(JangState(i, tau, union, DLV), (), delivered) for union in unions]

    def tested(self, packet: Packet) -> frozenset[Id]:
        """R1 tests all pairs of DC_m."""
        DC_m: frozenset[Id] = packet.control.DC
        return DC_m

    def recorded(self, last: int | frozenset[int], tau_m: int) -> int | frozenset[int]:
        """R3: DLV[j] becomes tau_m."""
        return tau_m

    def with_own_tuple(self, CI_m: Tuples, message: Message, i: int) -> Tuples:
        """CI_m with the tuple of the message itself, which i no longer has to get."""
        j, tau_m, Dests = message
        CI_m = CI_m | {(j, tau_m, Dests - {i})}  # R4
        return CI_m

    def deleted_sets(self, CI: Tuples, CI_m: Tuples) -> list[frozenset[Tuple]]:
        """R5 deletes after its loop, so it has one outcome. Deleting during the loop is reading J-3a."""
        return marked(self.redundant(CI, CI_m))

    def redundant(self, CI: Tuples, CI_m: Tuples) -> Iterator[tuple[Tuple, Tuple]]:
        """The tests of R5: pairs of a tuple to delete and the later tuple that shows it."""
        in_CI, in_CI_m = {(k, t) for k, t, _ in CI}, {(s, v) for s, v, _ in CI_m}
        for k, t, D in CI:
            for s, v, E in CI_m:
                if k == s:
                    if t < v and (k, t) not in in_CI_m:
                        yield (k, t, D), (s, v, E)  # R5 first test
                    if t > v and (s, v) not in in_CI:
                        yield (s, v, E), (k, t, D)  # R5 second test

    def united(self, CI: Tuples, CI_m: Tuples, deleted: frozenset[Tuple]) -> Tuples:
        """The CI that R5 to R9 leave."""
        CI = CI - deleted  # R5 CI
        CI_m = CI_m - deleted  # R5 CI_m
        intersections, others = self.intersected_tuples(CI, CI_m)
        return self.reduced_union(intersections, others, CI | others)

    def intersected_tuples(self, CI: Tuples, CI_m: Tuples) -> tuple[Tuples, Tuples]:
        """R6: where both have a tuple of one message, CI keeps the common destinations, and CI_m loses its tuple."""
        in_CI = {(k, t) for k, t, _ in CI}
        CI = frozenset((k, t, D.intersection(*(E for s, v, E in CI_m if s == k and v == t))) for k, t, D in CI)  # R6 CI
        CI_m = frozenset((s, v, E) for s, v, E in CI_m if (s, v) not in in_CI)  # R6 CI_m
        return CI, CI_m

    def reduced_union(self, CI: Tuples, CI_m: Tuples, before: Tuples) -> Tuples:
        """R7 to R9: the union, in which only the latest tuple of a sender that names a destination keeps it."""
        CI = CI | CI_m  # R7
        CI = frozenset((k, t, D.difference(*(E for s, v, E in CI if s == k and v > t))) for k, t, D in CI)  # R8
        CI = self.pruned(CI, before)  # R9
        return CI

    def state_facts(self, state: JangState) -> frozenset[Fact]:
        """The tuples of CI."""
        return frozenset(((k, t), d) for k, t, D in state.CI for d in D)

    def packet_facts(self, packet: Packet) -> frozenset[Fact]:
        """The facts of CI_m and DC_m."""
        own = packet.message[:2]
        in_CI_m = {((k, t), d) for k, t, D in packet.control.CI for d in D if (k, t) != own}
        return frozenset(self.constraint_facts(packet) | in_CI_m)

    def constraint_facts(self, packet: Packet) -> set[Fact]:
        """The pairs of DC_m are about the copy's destination."""
        return {(kt, packet.to) for kt in packet.control.DC}

    def control_units(self, packet: Packet) -> int:
        """The number of tuples in CI_m, which Section 6 calls dependents."""
        return len(packet.control.CI)

    def control_bytes(self, packet: Packet) -> int:
        """A timestamp and the ids in D for each tuple of CI_m (its sender is its position), 6 bytes a pair of DC_m."""
        return sum(4 + 2 * len(D) for _, _, D in packet.control.CI) + 6 * len(packet.control.DC)


def has_reached(last: int | frozenset[int], t: int) -> bool:
    """Whether a component of DLV says that message t of its sender is delivered."""
    return t <= last if isinstance(last, int) else t in last


@dataclass(frozen=True)
class Jang(JangAlgorithm):
    """The algorithm with its other readings. Each reading is a field, followed by the steps that it overrides. With
    the default letters, every override passes the call on to `JangAlgorithm`."""

    struck: str = reading(
        "J-1",
        "which id does S2 remove, and in which order does it take the destinations j?",
        default="a",
        a="the destination j; the order does not matter",
        b="the sender i; ascending",
        c="the sender i; every order",
    )

    def struck_ids(self, i: int, j: int) -> Set[int]:
        """J-1b and J-1c: S2 strikes the sender."""
        return {i} if self.struck in ("b", "c") else JangAlgorithm.struck_ids(self, i, j)

    def send(self, state: JangState, message: Message) -> Steps:
        """J-1c: one alternative for each order of the destinations that makes a difference."""
        if self.struck == "c":
            orders = permutations(sorted(message.dests))
            return list(dict.fromkeys(self.sent(state, message, order) for order in orders))
        return JangAlgorithm.send(self, state, message)

    own_tuple: str = reading(
        "J-2",
        "which comes first, S4 or S5, and what does R4 do if a copy carries the tuple of its own message?",
        default="a",
        a="S4, then S5",
        b="S5, then S4; R4 replaces the tuple",
        c="S5, then S4; R4 keeps both tuples",
        d="S5, then S4; R4 intersects the destinations of both, which comes to the same as b",
    )

    def sent(self, state: JangState, message: Message, order: Sequence[int]) -> Step:
        """J-2b to J-2d: the copies carry CI as S5 leaves it. For R4, see `with_own_tuple`."""
        step = JangAlgorithm.sent(self, state, message, order)
        if self.own_tuple == "a":
            return step
        packets = tuple(copy._replace(control=JangControl(step.state.CI, copy.control.DC)) for copy in step.packets)
        return Step(step.state, packets)

    deletion: str = reading(
        "J-3", "when does R5 delete?", default="b", a="during the loop, with the pairs in any order", b="after the loop"
    )

    def deleted_sets(self, CI: Tuples, CI_m: Tuples) -> list[frozenset[Tuple]]:
        """J-3a: one outcome for each order of the pairs that makes a difference."""
        if self.deletion == "a":
            return in_place(self.redundant(CI, CI_m))
        return JangAlgorithm.deleted_sets(self, CI, CI_m)

    strike_older: str = reading("J-4", "is R8 carried out?", default="a", a="yes", b="no")

    def reduced_union(self, CI: Tuples, CI_m: Tuples, before: Tuples) -> Tuples:
        """J-4b: R7 and R9 without R8."""
        if self.strike_older == "a":
            return JangAlgorithm.reduced_union(self, CI, CI_m, before)
        CI = CI | CI_m  # R7
        CI = self.pruned(CI, before)  # R9
        return CI

    last: str = reading(
        "J-5",
        "what does R3 keep in DLV of the messages of j?",
        default="a",
        a="the number of this one",
        b="the largest number so far",
        c="the numbers of all so far",
    )

    def start(self, me: int, processes: int) -> JangState:
        """J-5c: DLV holds sets of numbers."""
        state = JangAlgorithm.start(self, me, processes)
        return state._replace(DLV=(frozenset[int](),) * processes) if self.last == "c" else state

    def recorded(self, last: int | frozenset[int], tau_m: int) -> int | frozenset[int]:
        """J-5b keeps the largest number, and J-5c adds this one to the set."""
        if isinstance(last, frozenset):
            return last | {tau_m}
        return max(last, tau_m) if self.last == "b" else JangAlgorithm.recorded(self, last, tau_m)

    own_messages: str = reading(
        "J-6",
        "for destination j, does S2 skip the tuples in CI[j] (the messages of j to itself)?",
        default="a",
        a="no",
        b='yes, as Section 4.1 says: "where j != k"',
    )

    def tuples_naming(self, CI: Tuples, j: int) -> Set[Tuple]:
        """J-6b: without the messages of j itself."""
        found = JangAlgorithm.tuples_naming(self, CI, j)
        return {(k, t, D) for k, t, D in found if k != j} if self.own_messages == "b" else found

    constraints: str = reading(
        "J-8",
        "which part of DC does a copy to j carry, and which part does R1 test?",
        default="a",
        a="it carries DC[j], and R1 tests that",
        b="it carries all of DC, and R1 tests all",
        c="it carries all of DC, and R1 tests the receiver's component",
    )

    def carried(self, DC: dict[int, frozenset[Id]], j: int) -> frozenset[Id] | frozenset[tuple[int, Id]]:
        """J-8b and J-8c: the pairs of every DC[d], each with its d."""
        if self.constraints == "a":
            return JangAlgorithm.carried(self, DC, j)
        return frozenset((d, kt) for d in DC for kt in DC[d])

    def tested(self, packet: Packet) -> frozenset[Id]:
        """J-8b tests the pairs for all destinations, and J-8c those for the receiver."""
        if self.constraints == "a":
            return JangAlgorithm.tested(self, packet)
        DC_m: frozenset[Any] = packet.control.DC
        return frozenset(kt for d, kt in DC_m if d == packet.to or self.constraints == "b")

    def constraint_facts(self, packet: Packet) -> set[Fact]:
        """J-8b and J-8c: each pair names its destination."""
        if self.constraints == "a":
            return JangAlgorithm.constraint_facts(self, packet)
        return {(kt, d) for d, kt in packet.control.DC}

    empty_tuples: str = reading(
        "J-7",
        "which empty tuples do S3 and R9 delete?",
        default="a",
        a="all but the latest of each sender",
        b="all",
        c="none",
        d="as a, but only those that this procedure has made empty",
    )

    def pruned(self, CI: Tuples, before: Tuples) -> Tuples:
        """J-7b deletes all empty tuples, J-7c none, and J-7d keeps those that were empty before."""
        if self.empty_tuples == "b":
            return frozenset((k, t, D) for k, t, D in CI if D)
        if self.empty_tuples == "c":
            return CI
        kept = JangAlgorithm.pruned(self, CI, before)
        return kept | (CI & before) if self.empty_tuples == "d" else kept

    comparison: str = reading(
        "J-9", "which of R5 and R6 are carried out?", default="a", a="both", b="R5", c="R6", d="none: the union only"
    )

    def redundant(self, CI: Tuples, CI_m: Tuples) -> Iterator[tuple[Tuple, Tuple]]:
        """J-9c and J-9d: R5 finds nothing to delete."""
        if self.comparison in ("a", "b"):
            yield from JangAlgorithm.redundant(self, CI, CI_m)

    def intersected_tuples(self, CI: Tuples, CI_m: Tuples) -> tuple[Tuples, Tuples]:
        """J-9b and J-9d: without R6."""
        if self.comparison in ("b", "d"):
            return CI, CI_m
        return JangAlgorithm.intersected_tuples(self, CI, CI_m)

    inserted: str = reading(
        "J-10",
        "what does R4 insert?",
        default="a",
        a="the tuple of m without i",
        b="the same, unless it is empty",
        c="the tuple of m with i",
    )

    def with_own_tuple(self, CI_m: Tuples, message: Message, i: int) -> Tuples:
        """J-2b and J-2d first remove the tuple that the copy carries. J-10b inserts no empty one, J-10c one with i."""
        j, tau_m, Dests = message
        if self.own_tuple in ("b", "d"):
            CI_m = frozenset((k, t, D) for k, t, D in CI_m if (k, t) != (j, tau_m))  # R4
        if self.inserted == "b" and not Dests - {i}:
            return CI_m
        if self.inserted == "c":
            CI_m = CI_m | {(j, tau_m, Dests)}  # R4
            return CI_m
        return JangAlgorithm.with_own_tuple(self, CI_m, message, i)
