"""Counterexamples to two remarks of Kshemkalyani and Singhal (Distributed Computing 11(2), 1998).

This file implements their Section 4.3 step by step, independently of precede.

LOG maps each logged message to Dests, the destinations that may still lack it; O_M is the part of the log that travels
with message M. SR holds the clock of the last message delivered from each sender, and PROC is the set of all processes.
Test names start with the id of the claim in checker/papers/registry/.
"""

from dataclasses import dataclass

import pytest


@dataclass
class Copy:
    """What is sent to one destination: (k, t_k, M, Dests, O_M) without M."""

    k: int
    t: int
    Dests: set[int]
    O: dict[tuple[int, int], set[int]]


class Node:
    """Process j. With `printed_guard`, the first test of RCV(4) is always false, as the paper prints it. Otherwise a
    received entry is dropped if LOG has already deleted it, as the paper's comment on that test says."""

    def __init__(self, j: int, n: int, printed_guard: bool = False):
        self.j, self.clock, self.printed_guard = j, 0, printed_guard
        self.SR = dict.fromkeys(range(1, n + 1), 0)
        self.LOG = {(i, 0): set() for i in range(1, n + 1)}

    def SND(self, *Dests: int) -> dict[int, Copy]:
        self.clock += 1  # SND(1)
        to = set(Dests)
        copies = {}
        for d in to:  # SND(2)
            O = {o: (D - to) | ({d} & D) for o, D in self.LOG.items()}
            copies[d] = Copy(self.j, self.clock, to, purged(O))
        self.LOG = {entry: D - to for entry, D in self.LOG.items()}  # SND(3)
        self.LOG[self.j, self.clock] = to  # SND(4)
        self.LOG = purged(self.LOG)  # SND(5)
        return copies

    def may_deliver(self, copy: Copy) -> bool:
        return all(t <= self.SR[m] for (m, t), D in copy.O.items() if self.j in D)  # RCV(1)

    def RCV(self, copy: Copy) -> None:
        assert self.may_deliver(copy)
        self.SR[copy.k] = copy.t  # RCV(2)
        O = {**copy.O, (copy.k, copy.t): copy.Dests}  # RCV(3)
        self.merge({o: D - {self.j} for o, D in O.items()})

    def merge(self, O: dict[tuple[int, int], set[int]]) -> None:
        """Merge received entries into LOG and delete the obsolete ones: steps RCV(4) and RCV(5)."""
        LOG = self.LOG
        done_here = {
            (m, t) for m, t in O if (m, t) not in LOG and any(s == m and t < t_ for s, t_ in LOG)
            and not self.printed_guard
        }  # fmt: skip
        done_there = {(s, t_) for s, t_ in LOG if (s, t_) not in O and any(m == s and t_ < t for m, t in O)}
        O = {o: D for o, D in O.items() if o not in done_here}
        LOG = {entry: D for entry, D in LOG.items() if entry not in done_there}
        both = {entry: LOG[entry] & O[entry] for entry in LOG.keys() & O.keys()}
        self.LOG = purged({**LOG, **O, **both})


def purged(entries: dict[tuple[int, int], set[int]]) -> dict[tuple[int, int], set[int]]:
    """Drop the empty entries, except the newest entry of each sender (the paper's PURGE_NULL_ENTRIES)."""
    return {(s, t): D for (s, t), D in entries.items() if D or not any(i == s and t < u for i, u in entries)}


def test_the_worked_example_of_section_4_4():
    node = Node(1, 11)
    node.LOG[9, 1] = {2, 3, 4, 6, 8}
    copies = node.SND(3, 4, 7, 8, 11)
    sent = {d: copy.O[9, 1] for d, copy in copies.items()}
    assert sent == {3: {2, 3, 6}, 4: {2, 4, 6}, 8: {2, 6, 8}, 7: {2, 6}, 11: {2, 6}}
    assert (node.LOG[9, 1], node.LOG[1, 1]) == ({2, 6}, {3, 4, 7, 8, 11})


@pytest.mark.parametrize("printed_guard", [False, True])
def test_C_KS_V2_a_lookahead_lets_a_message_overtake_its_cause(printed_guard):
    """Section 4.5: "process j can perform a lookahead and execute RCV(4) and RCV(5) using O_M". Channels are FIFO."""

    def run(lookahead: bool) -> bool:
        """Whether 1 may deliver m4 while m2, which was sent to 1 causally before it, is still on its way to 1."""
        p1, p2, p3 = (Node(j, 3, printed_guard) for j in (1, 2, 3))
        m1, m2 = p1.SND(2, 3), p3.SND(1, 2)
        p3.RCV(m1[3])
        p2.RCV(m2[2])
        m3 = p3.SND(1, 2)
        assert not p2.may_deliver(m3[2])  # it waits for m1, which 2 has not received
        if lookahead:
            p2.merge(m3[2].O)
        m4 = p2.SND(1, 3)  # 2 has delivered m2, so m2 must precede m4 at 1
        return p1.may_deliver(m4[1])

    assert not run(lookahead=False)
    assert run(lookahead=True)


@pytest.mark.parametrize("n", [3, 4, 10])
def test_C_KS_S4_the_complement_encoding_does_not_halve_nd(n):
    """Section 6.2: where PROC - Dests is smaller than Dests it is sent instead; "this ensures 0 <= nd_i <= n/2"."""
    p1, PROC = Node(1, n), set(range(1, n + 1))
    for d in range(2, n + 1):
        p1.SND(d)
    O = p1.SND(2)[2].O
    encoded = [min(D, PROC - D, key=len) for (i, _), D in O.items() if i == 1]
    assert all(len(D) <= n / 2 for D in encoded)  # what is true: each entry
    nd_1 = len(set().union(*encoded))  # as Section 6.2 defines it: the size of the union over the entries
    assert nd_1 == n - 1 > n / 2
