"""Counterexamples to two remarks of Jang, Park, Cho and Yoon (FTDCS 1997).

This file implements their Section 4.2 step by step, independently of precede. S2 removes the destination j, as Section
4.1 says.

CI is the log of messages with the destinations D that may still lack them, tau a message's number, DC the messages that
a packet waits for, and DLV the last number delivered from each sender. S1 to S5 are the steps of a send, and R1 to R9
those of a receipt. Test names start with the id of the claim in checker/papers/registry/.
"""

from typing import NamedTuple


class Sent(NamedTuple):
    """What is sent to one destination: (p_i, tau_i, m.D, CI_i, DC_i[j]) without m."""

    i: int
    tau: int
    D: set[int]
    CI: dict[int, dict[int, set[int]]]
    DC: set[tuple[int, int]]


class Process:
    """Process i of n. CI[k] is the set of tuples (tau, D) of sender k, here tau -> D, since tau tells them apart."""

    def __init__(self, i: int, n: int):
        self.i, self.tau = i, 0
        self.CI: dict[int, dict[int, set[int]]] = {k: {} for k in range(1, n + 1)}
        self.DLV = dict.fromkeys(range(1, n + 1), 0)

    def send(self, *D: int) -> dict[int, Sent]:
        self.tau += 1  # S1
        DC: dict[int, set[tuple[int, int]]] = {j: set() for j in D}
        for j in D:  # S2
            for k, tuples in self.CI.items():
                for tau, dests in tuples.items():
                    if j in dests:
                        DC[j].add((k, tau))
                        dests.remove(j)
        self.delete_empty()  # S3
        CI = {k: {tau: set(dests) for tau, dests in tuples.items()} for k, tuples in self.CI.items()}
        copies = {j: Sent(self.i, self.tau, set(D), CI, DC[j]) for j in D}  # S4
        self.CI[self.i][self.tau] = set(D)  # S5
        return copies

    def receive(self, m: Sent, with_R6: bool = True) -> None:
        assert all(tau <= self.DLV[k] for k, tau in m.DC)  # R1, R2
        self.DLV[m.i] = m.tau  # R3
        theirs = {k: {tau: set(dests) for tau, dests in tuples.items()} for k, tuples in m.CI.items()}
        theirs[m.i][m.tau] = m.D - {self.i}  # R4
        for k, own in self.CI.items():
            other = theirs[k]
            late_here, late_there = max(own, default=0), max(other, default=0)
            kept = {tau: dests for tau, dests in own.items() if tau in other or tau > late_there}  # R5
            new = {tau: dests for tau, dests in other.items() if tau in own or tau > late_here}
            for tau in kept.keys() & new.keys():
                kept[tau] = kept[tau] & new[tau] if with_R6 else kept[tau] | new[tau]  # R6, or only the union of R7
            self.CI[k] = {**new, **kept}  # R7
            for tau, dests in self.CI[k].items():  # R8
                dests -= {l for later, others in self.CI[k].items() if tau < later for l in others}
        self.delete_empty()  # R9

    def delete_empty(self) -> None:
        for k, tuples in self.CI.items():
            self.CI[k] = {tau: dests for tau, dests in tuples.items() if dests or tau == max(tuples)}


def test_C_J_I4_R6_is_needed_with_unicasts_too():
    """Section 4.3: "Step R6 applies only for multicast communication"."""

    def known_to_1_after_an_answer(with_R6: bool) -> set[int]:
        """P1 sends to P3, which answers. Return the destinations at which P1 still thinks its message undelivered."""
        p1, p3 = Process(1, 3), Process(3, 3)
        p3.receive(p1.send(3)[3])
        p1.receive(p3.send(1)[1], with_R6)
        return p1.CI[1][1]

    assert known_to_1_after_an_answer(with_R6=True) == set()
    assert known_to_1_after_an_answer(with_R6=False) == {3}


def test_C_J_B1_a_component_of_CI_can_have_n_tuples():
    """Section 6.1: "each component can have maximum of n - 1 tuples, one for each process"."""
    n = 3
    p1 = Process(1, n)
    for j in (3, 2, 2):
        last = p1.send(j)[j]
    assert p1.CI[1] == {1: {3}, 2: set(), 3: {2}}
    assert len(p1.CI[1]) == n
    assert sum(bool(dests) for dests in p1.CI[1].values()) == n - 1  # what is true: tuples that name a process
    assert len(last.CI[1]) <= n - 1  # and what a copy carries
