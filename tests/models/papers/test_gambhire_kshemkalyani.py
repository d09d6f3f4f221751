"""Counterexamples to lemmas of Gambhire and Kshemkalyani (HiPC 2000) as stated, and a condition for their Section 3.4.

This file implements Definition 5 and Figure 3 independently of precede. Their Theorem 1 is not affected.

Their algorithm orders only messages that semantically depend on each other. ECV is the vector time of an event, and MCV
that of MC, a prefix of the run that contains all its dependencies. PREV[j][l] counts the messages from j to l within
MC, and CONC[j][l] the later ones; DELIV counts deliveries. E1 to E7 are the steps of a send, and R1 to R8 those of a
receipt. Test names start with the id of the claim in checker/papers/registry/.
"""

from typing import NamedTuple

N = 3


class Copy(NamedTuple):
    """A packet: the matrices that Figure 3 sends, and the vectors that the receiver needs for Definition 5."""

    i: int
    PREV: list[list[int]]
    CONC: list[list[int]]
    MCV: list[int]
    ECV: list[int]


class Process:
    """Process i; index 0 is left free, so that PREV[j][l] is the paper's. Without `vectors` copies have the matrices
    alone, and a process knows its own component of MCV and ECV only."""

    def __init__(self, i: int, vectors: bool = True):
        self.i, self.vectors = i, vectors
        self.MCV, self.ECV, self.DELIV = ([0] * (N + 1) for _ in range(3))
        self.PREV, self.CONC = ([[0] * (N + 1) for _ in range(N + 1)] for _ in range(2))

    def send(self, j: int, depends_on: int = 0) -> Copy:
        """Return a packet for j. `depends_on` is the latest local event on which the send depends, or 0 for none."""
        i = self.i
        self.ECV[i] += 1
        if depends_on > self.MCV[i]:  # Definition 5.2, and E1
            self.MCV = list(self.ECV)
            for k in range(1, N + 1):  # E2, E3
                for l in range(1, N + 1):
                    self.PREV[k][l] += self.CONC[k][l]  # E4
                    self.CONC[k][l] = 0  # E5
        copy = Copy(i, copy_matrix(self.PREV), copy_matrix(self.CONC), list(self.MCV), list(self.ECV))  # E6
        self.CONC[i][j] += 1  # E7
        return copy

    def may_deliver(self, m: Copy) -> bool:
        return all(m.PREV[k][self.i] <= self.DELIV[k] for k in range(1, N + 1))  # R1

    def deliver(self, m: Copy) -> None:
        assert self.may_deliver(m)  # R2
        j = self.i
        self.ECV[j] += 1
        if self.vectors:
            self.ECV = list(map(max, self.ECV, m.ECV))
            self.MCV = list(map(max, self.MCV, m.MCV))  # Definition 5.3
        SC = copy_matrix(m.CONC)
        SC[m.i][j] += 1  # R3
        self.DELIV[m.i] += 1  # R4
        for k in range(1, N + 1):  # R5, R6
            for l in range(1, N + 1):
                own, theirs = self.PREV[k][l], m.PREV[k][l]
                self.CONC[k][l] = max(self.CONC[k][l] + own, theirs + SC[k][l]) - max(own, theirs)  # R7
                self.PREV[k][l] = max(own, theirs)  # R8


def copy_matrix(matrix: list[list[int]]) -> list[list[int]]:
    return [list(row) for row in matrix]


def test_C_GK_L1_MCV_of_a_delivery_need_not_include_the_send():
    """Lemma 1: "e_j^l ->s e_i^k implies l <= MCV(e_i^k)[j]", for any events. Section 2: "a message delivery event is
    always semantically dependent on the corresponding message send event"."""
    p1, p2 = Process(1), Process(2)
    p2.deliver(p1.send(2))  # event 1 of process 2 depends on event 1 of process 1
    assert p2.MCV[1] == 0 < 1


def test_C_GK_L3_and_L4_the_message_of_a_send_whose_E1_is_true_is_counted_in_the_wrong_matrix():
    """Lemma 3: SENT_PREV[j] represents the messages that j sends until event MCV[j]. Lemma 4: SENT_CONC[j] represents
    those that it sends in the "left-open right-closed duration" from MCV[j] to ECV[j]."""
    p1 = Process(1)
    p1.send(2)  # event 1
    p1.send(2, depends_on=1)  # event 2
    assert (p1.MCV[1], p1.ECV[1]) == (2, 2)
    assert p1.PREV[1][2] == 1  # until event 2 there are two messages to 2
    assert p1.CONC[1][2] == 1  # after event 2 there is none
    third = p1.send(3)  # event 3: the same holds of what is sent, before this message itself is counted
    assert (third.MCV[1], third.PREV[1][2], third.CONC[1][2]) == (2, 1, 1)


def test_C_GK_L3_does_not_mean_before_the_event_either():
    """If "until event MCV[j]" left out that event itself, Lemma 3 would fail for the messages of other processes."""
    p1, p2 = Process(1), Process(2)
    p2.deliver(p1.send(2))
    p2.send(1, depends_on=1)
    assert p2.MCV[1] == 1  # before event 1 process 1 has sent nothing
    assert p2.PREV[1][2] == 1


def test_C_GK_FC_a_copy_waits_for_nothing_outside_MC_if_ECV_and_MCV_are_known():
    """Section 3.4. With the matrices alone, as Figure 3 prints them, the last of five messages waits for the third."""

    def last_waits(vectors: bool) -> bool:
        p1, p2, p3 = (Process(i, vectors) for i in (1, 2, 3))
        p2.deliver(p1.send(2))
        p1.deliver(p2.send(1, depends_on=1))  # puts event 1 of process 1 into MCV, which 1 learns from the vectors only
        p2.send(3)  # depends on nothing, and is still on its way
        p1.deliver(p2.send(1))
        return not p3.may_deliver(p1.send(3, depends_on=1))

    assert not last_waits(vectors=True)
    assert last_waits(vectors=False)
