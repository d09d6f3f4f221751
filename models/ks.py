"""KS: Kshemkalyani, Singhal, "Necessary and sufficient conditions on information for causal message ordering and
their optimal implementation", Distributed Computing 11(2):91-111, 1998; the algorithm of Section 4.3.

`KSAlgorithm` is the algorithm, with the paper's labels. `KS`, below it, adds the other readings of its ambiguous steps.
"""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import dataclass
from typing import ClassVar, NamedTuple

from precede.models.deletion import in_place, marked
from precede.models.interface import Fact, Message, Model, Packet, Step, Steps, reading

Id = tuple[int, int]
"""(s, t): message number t of sender s."""
Entries = dict[Id, frozenset[int]]
"""LOG or O_M while a step works on it: (s, t) -> Dests."""
FrozenEntries = frozenset[tuple[Id, frozenset[int]]]
"""The same as a value: a set of ((s, t), Dests)."""


class KSState(NamedTuple):
    """Process `j`. SR[k-1]: number of the last message of k delivered here; LOG: a set of entries ((s, t), Dests)."""

    j: int
    clock: int
    SR: tuple[int, ...]
    LOG: FrozenEntries


@dataclass(frozen=True)
class KSAlgorithm(Model):
    """A copy carries, for each earlier message, the destinations that are not known to have delivered it, and at which
    no later message guarantees its order."""

    title = "Kshemkalyani-Singhal: necessary and sufficient information"
    source = "A. Kshemkalyani, M. Singhal, Distributed Computing 11(2):91-111, 1998, Section 4.3"
    status = "read in full"
    assumes = "reliable, asynchronous channels; Section 2.1 says FIFO, but Section 1 allows any order (KS-1)"
    size = '0 to n^2 facts "d must still get message m", at most one for each sender and destination'
    claims: ClassVar[tuple[str, ...]] = ("CausalOrder", "Delivery", "NoNeedlessDelay", "Minimality")

    def start(self, me: int, processes: int) -> KSState:
        """LOG holds an empty entry (i, 0) of every process i."""
        LOG = {(s, 0): frozenset[int]() for s in range(1, processes + 1)}
        return KSState(me, 0, (0,) * processes, frozenset(LOG.items()))

    def send(self, state: KSState, message: Message) -> Steps:
        """Procedure SND at j."""
        return Step(*self.sent(state, message))

    def sent(self, state: KSState, message: Message) -> tuple[KSState, tuple[Packet, ...]]:
        """SND(1) to SND(5): the state after them, and the copies."""
        j, clock, SR, log = state
        LOG: Entries = dict(log)
        Dests = message.dests
        packets: tuple[Packet, ...] = ()
        clock = clock + 1  # SND(1)
        for d in sorted(Dests):
            O_M = self.piggybacked_for(LOG, Dests, d)
            packets += (Packet(j, d, message, frozenset(O_M.items())),)  # SND(2) send
        LOG = {st: D - Dests for st, D in LOG.items()}  # SND(3)
        LOG = {**LOG, (j, clock): Dests}  # SND(4)
        LOG = self.purged(LOG)  # SND(5)
        return KSState(j, clock, SR, frozenset(LOG.items())), packets

    def piggybacked_for(self, LOG: Entries, Dests: frozenset[int], d: int) -> Entries:
        """SND(2): the O_M of each destination d starts from LOG."""
        return self.carried(LOG, Dests, d)

    def carried(self, O_M: Entries, Dests: frozenset[int], d: int) -> Entries:
        """O_M as SND(2) reduces it for the copy to d."""
        O_M = {st: self.reduced(D, Dests, d) for st, D in O_M.items()}  # SND(2) modify
        O_M = self.purged(O_M)  # SND(2) purge
        return O_M

    def reduced(self, D: frozenset[int], Dests: frozenset[int], d: int) -> frozenset[int]:
        """The two ifs of SND(2), for one entry: Dests is removed, but d stays if it was there."""
        return (D - Dests) | {d} if d in D else D - Dests

    def receive(self, state: KSState, packet: Packet) -> Steps:
        """Procedure RCV at j."""
        if self.waits(state, packet.control):  # RCV(1)
            return None
        return [Step(after, (), (packet.message,)) for after in self.delivered(state, packet)]

    def waits(self, state: KSState, O_M: FrozenEntries) -> bool:
        """Whether O_M names a message to j that is not delivered here: the Delivery Condition does not hold."""
        return any(state.j in D and t > state.SR[m - 1] for (m, t), D in O_M)

    def delivered(self, state: KSState, packet: Packet) -> list[KSState]:
        """RCV(2) to RCV(5): the state after them, for each of the `deleted_sets`."""
        j, clock, SR, log = state
        k, tk, Dests = packet.message
        LOG: Entries = dict(log)
        O_M: Entries = dict(packet.control)
        SR = self.with_delivery(SR, k, tk)  # RCV(2)
        O_M = {**O_M, (k, tk): Dests}  # RCV(3) insert
        O_M = self.without_receiver(O_M, j)  # RCV(3) delete
        logs = [self.merged(j, LOG, O_M, deleted) for deleted in self.deleted_sets(LOG, O_M)]
        return [KSState(j, clock, SR, frozenset(log.items())) for log in logs]

    def with_delivery(self, SR: tuple[int, ...], k: int, tk: int) -> tuple[int, ...]:
        """RCV(2): SR[k] becomes t_k."""
        return (*SR[: k - 1], tk, *SR[k:])

    def without_receiver(self, O_M: Entries, j: int) -> Entries:
        """RCV(3): j has delivered all messages to it that O_M names."""
        return {mt: D - {j} for mt, D in O_M.items()}

    def deleted_sets(self, LOG: Entries, O_M: Entries) -> list[frozenset[Id]]:
        """RCV(4), loop 1 marks the redundant entries and deletes them afterwards, so it has one outcome."""
        return marked(self.redundant(LOG, O_M))

    def redundant(self, LOG: Entries, O_M: Entries) -> Iterator[tuple[Id, Id]]:
        """The tests of RCV(4), loop 1: pairs of an entry to delete and the later entry that shows it.

        The first test follows the paper's comment on it; the printed index is reading KS-2a.
        """
        for m, t in O_M:
            for s, u in LOG:
                if s == m:
                    if t < u and (s, t) not in LOG:
                        yield (m, t), (s, u)  # RCV(4) first test
                    if u < t and (m, u) not in O_M:
                        yield (s, u), (m, t)  # RCV(4) second test

    def merged(self, j: int, LOG: Entries, O_M: Entries, deleted: frozenset[Id]) -> Entries:
        """The LOG that RCV(4) and RCV(5) leave at j."""
        O_M = {mt: D for mt, D in O_M.items() if mt not in deleted}  # RCV(4) loop 1 O_M
        LOG = {st: D for st, D in LOG.items() if st not in deleted}  # RCV(4) loop 1 LOG
        LOG = {st: D & O_M.get(st, D) for st, D in LOG.items()}  # RCV(4) loop 2
        LOG = {**O_M, **LOG}  # RCV(4) union
        LOG = self.purged(LOG)  # RCV(5)
        return LOG

    def purged(self, L: Entries) -> Entries:
        """PURGE_NULL_ENTRIES: L without the older entries whose Dests is empty."""
        newest: dict[int, int] = {}
        for s, t in L:
            newest[s] = max(t, newest.get(s, 0))
        return {(s, t): D for (s, t), D in L.items() if D or newest.get(s) == t}

    def state_facts(self, state: KSState) -> frozenset[Fact]:
        """The facts in the entries of LOG. Implicit entries (Section 4.2) are empty, so they add none."""
        return frozenset((st, d) for st, D in state.LOG for d in D)

    def packet_facts(self, packet: Packet) -> frozenset[Fact]:
        """The explicit entries of O_M."""
        own = packet.message[:2]
        return frozenset((mt, d) for mt, D in packet.control for d in D if mt != own)

    def control_units(self, packet: Packet) -> int:
        """Section 6.2: the sum of nd_i, the size of the union of the Dests of all entries of sender i."""
        return len({(m, d) for (m, _), D in packet.control for d in D})

    def control_bytes(self, packet: Packet) -> int:
        """A process id, a clock and the ids in Dests for each entry."""
        return sum(2 + 4 + 2 * len(D) for _, D in packet.control)


@dataclass(frozen=True)
class KS(KSAlgorithm):
    """The algorithm with its other readings. Each reading is a field, followed by the steps that it overrides. With
    the default letters, every override passes the call on to `KSAlgorithm`."""

    guard: str = reading(
        "KS-2",
        "which entry must be missing in LOG for the first test of RCV(4), loop 1?",
        default="b",
        a="l_{s,t'}, as our text prints it: the entry of LOG that the loop is looking at",
        b="l_{s,t}, as the comment below the test says: the entry about the message of o",
    )

    def redundant(self, LOG: Entries, O_M: Entries) -> Iterator[tuple[Id, Id]]:
        """KS-2a: the printed first test asks that an entry of LOG be missing in LOG, so only the second can hold."""
        if self.guard == "a":
            return self._redundant_by_second_test(LOG, O_M)
        return KSAlgorithm.redundant(self, LOG, O_M)

    def _redundant_by_second_test(self, LOG: Entries, O_M: Entries) -> Iterator[tuple[Id, Id]]:
        for m, t in O_M:
            for s, u in LOG:
                if s == m and u < t and (m, u) not in O_M:
                    yield (s, u), (m, t)  # RCV(4) second test

    null_entries: str = reading(
        "KS-10",
        "which empty entries do PURGE and SND(2) delete, and are the initial entries (i,0,{}) needed?",
        default="a",
        a="all but the newest of each sender",
        b="all",
        c="none",
        d="as a, without initial entries",
    )

    def start(self, me: int, processes: int) -> KSState:
        """KS-10d: LOG starts empty."""
        state = KSAlgorithm.start(self, me, processes)
        return state._replace(LOG=frozenset()) if self.null_entries == "d" else state

    def purged(self, L: Entries) -> Entries:
        """KS-10b deletes all empty entries, and KS-10c none."""
        if self.null_entries == "b":
            return {st: D for st, D in L.items() if D}
        if self.null_entries == "c":
            return L
        return KSAlgorithm.purged(self, L)

    deletion: str = reading(
        "KS-16",
        "when does RCV(4), loop 1 delete?",
        default="a",
        a="after the loop",
        b="during the loop, with the pairs in any order",
    )

    def deleted_sets(self, LOG: Entries, O_M: Entries) -> list[frozenset[Id]]:
        """KS-16b: one outcome for each order of the pairs that makes a difference."""
        if self.deletion == "b":
            return in_place(self.redundant(LOG, O_M))
        return KSAlgorithm.deleted_sets(self, LOG, O_M)

    copies: str = reading(
        "KS-6",
        "SND(2): what does the copy to each destination start from, and how are the two ifs tested?",
        default="a",
        a="from LOG; membership is tested once",
        b="from LOG; the ifs run one after the other, on the changed set",
        c="from the copy to the previous destination, in ascending order: all share one O_M",
        d="from LOG with Dests removed once for all copies (Section 4.5); d is then put back",
    )

    def reduced(self, D: frozenset[int], Dests: frozenset[int], d: int) -> frozenset[int]:
        """KS-6b and KS-6d: two other ways to compute the same set."""
        if self.copies == "b":
            D = D if d in D else D - Dests
            return (D - Dests) | {d} if d in D else D
        if self.copies == "d":
            return (D - Dests) | (D & {d})
        return KSAlgorithm.reduced(self, D, Dests, d)

    def piggybacked_for(self, LOG: Entries, Dests: frozenset[int], d: int) -> Entries:
        """KS-6c: O_M has already been reduced for the destinations before d."""
        O_M = LOG
        if self.copies == "c":
            for earlier in sorted(Dests):
                if earlier < d:
                    O_M = self.carried(O_M, Dests, earlier)
        return KSAlgorithm.piggybacked_for(self, O_M, Dests, d)

    own_copy: str = reading(
        "KS-7",
        "what does a process do with its own copy of a self-addressed message?",
        default="b",
        b="the whole of RCV",
        c="RCV(1) and RCV(2) alone: it delivers and updates SR",
        d="as c, and it removes its own id from the entry of the message",
    )

    def delivered(self, state: KSState, packet: Packet) -> list[KSState]:
        """KS-7c and KS-7d: the own copy is not merged into LOG."""
        if self.own_copy == "b" or packet.message.sender != state.j:
            return KSAlgorithm.delivered(self, state, packet)
        j, clock, SR, log = state
        tk = packet.message.number
        SR = self.with_delivery(SR, j, tk)  # RCV(2)
        known = frozenset({j} if self.own_copy == "d" else ())
        LOG = self.purged({st: D - known if st == (j, tk) else D for st, D in dict(log).items()})
        return [KSState(j, clock, SR, frozenset(LOG.items()))]

    last_delivered: str = reading(
        "KS-14",
        "RCV(2): what becomes of SR[k]?",
        default="a",
        a="t_k",
        b="the maximum of SR[k] and t_k",
    )

    def with_delivery(self, SR: tuple[int, ...], k: int, tk: int) -> tuple[int, ...]:
        """KS-14b: SR[k] never decreases."""
        latest = max(SR[k - 1], tk) if self.last_delivered == "b" else tk
        return KSAlgorithm.with_delivery(self, SR, k, latest)

    own_entry: str = reading(
        "KS-32",
        "is the message's own entry part of O_M when it is sent?",
        default="a",
        a="no: RCV(3) inserts it",
        b="yes",
    )

    def sent(self, state: KSState, message: Message) -> tuple[KSState, tuple[Packet, ...]]:
        """KS-32b: every copy also carries the entry of its own message."""
        after, packets = KSAlgorithm.sent(self, state, message)
        if self.own_entry == "b":
            own = {(after.j, after.clock): message.dests}
            packets = tuple(copy._replace(control=frozenset({**dict(copy.control), **own}.items())) for copy in packets)
        return after, packets

    removal: str = reading(
        "KS-34",
        "where does RCV(3) remove j?",
        default="a",
        a="from O_M, before the merge",
        b="from LOG, after the merge and before RCV(5)",
    )

    def without_receiver(self, O_M: Entries, j: int) -> Entries:
        """KS-34b: j stays in O_M until the merge."""
        return O_M if self.removal == "b" else KSAlgorithm.without_receiver(self, O_M, j)

    def merged(self, j: int, LOG: Entries, O_M: Entries, deleted: frozenset[Id]) -> Entries:
        """KS-34b: j is removed from the merged LOG, and RCV(5) deletes the entries that this makes empty."""
        LOG = KSAlgorithm.merged(self, j, LOG, O_M, deleted)
        if self.removal == "b":
            LOG = KSAlgorithm.without_receiver(self, LOG, j)  # RCV(3) delete
            LOG = self.purged(LOG)  # RCV(5)
        return LOG
