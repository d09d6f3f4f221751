"""The main proofs for Kshemkalyani-Singhal (KS): safety, liveness, optimality (Theorems 4, 5, 7) and Lemmas 1, 2, 4, 7.

A process keeps in its LOG, and a copy carries in O_M, a KS entry for some messages m with the destinations d that m
must still reach (see `ks`).

All theorems follow from one inductive invariant, `ks.invariant`. It says that LOG and O_M hold exactly the `required`
facts (the paper's Propagation Constraints), and that the newest known message of every sender has an entry.
"""

from collections.abc import Iterable

import z3
from z3 import And, Exists, ForAll, Not, Or

from ...framework.conditions import Condition
from ...framework.pasts import MESSAGE_AXIOMS, before, dest, is_due, sender, undelivered
from ...framework.safety import RELIABLE, delivered_in_order, predecessors_delivered, waiting_copy
from ...framework.small_models import SmallInduction
from ...framework.steps import Steps
from ...framework.symbols import M, Process, arbitrary, d, j, m, n, p, x
from ...framework.theorem import NamedFormulas, Paper
from . import ks

S = arbitrary(ks.KS)
k = z3.Const("k", Process)


def delivery_lemmas(s: ks.KS) -> NamedFormulas:
    """Return the lemmas that a copy passes the delivery condition only after its predecessors."""
    return predecessors_delivered(s.pasts, j)


INDUCTION = SmallInduction(
    "KS",
    S,
    MESSAGE_AXIOMS,
    ks.initial,
    ks.invariant,
    lambda s, steps: (ks.snd(s, j, M, steps), ks.rcv(s, j, M, steps)),
    lemmas={"RCV": delivery_lemmas},
)
HYPOTHESES = INDUCTION.hypotheses
NO_SELF = "no process sends to itself (KS-7a)"


def safety(steps: Steps) -> Iterable[Condition]:
    """Yield Theorem 4: the invariant's causal order, as the paper states it, and at-most-once delivery."""
    delivery = ks.rcv(S, j, M, steps)
    yield Condition("T4: a copy is delivered once", (delivery.guard,), undelivered(S.pasts, j, M))
    yield delivered_in_order("T4: M' is delivered at d, M goes to d and was sent before M'", INDUCTION)


def liveness(steps: Steps) -> Iterable[Condition]:
    """Yield Theorem 5: a copy passes RCV(1) once its predecessors are delivered, and no send waits."""
    yield Condition("T5: what is due is ready", (*HYPOTHESES, is_due(S.pasts, j, M)), ks.rcv(S, j, M, steps).guard)
    yield Condition("T5: no send waits", (S.pasts.may_send(j, M), Not(dest(M, j))), ks.snd(S, j, M, steps).guard)


def optimality(steps: Steps) -> Iterable[Condition]:
    """Yield Theorem 7: the stored and carried facts are exactly those of the Propagation Constraints."""
    yield Condition("T7: LOG", HYPOTHESES, ForAll([p, m, d], S.stores(p, m, d) == S.pasts.required(p, m, d)))
    is_exact = ForAll([m, d], S.carries(x, j, m, d) == ks.required_on_copy(x, j, m, d))
    yield Condition("T7: O_M", (*HYPOTHESES, S.pasts.sent(x), dest(x, j)), is_exact)


def lemma_1(steps: Steps) -> Iterable[Condition]:
    """Yield Lemma 1: at most one entry of each sender lists d."""
    both_list_d = And(sender(m) == sender(n), S.entry(p, m), S.D(p, m, d), S.entry(p, n), S.D(p, n, d))
    yield Condition("L1: LOG", (*HYPOTHESES, both_list_d), m == n)
    both_list_d = And(sender(m) == sender(n), S.O(x, k, m), S.OD(x, k, m, d), S.O(x, k, n), S.OD(x, k, n, d))
    yield Condition("L1: O_M", (*HYPOTHESES, S.pasts.sent(x), dest(x, k), both_list_d), m == n)


def lemma_2(steps: Steps) -> Iterable[Condition]:
    """Yield Lemma 2: the timestamp TS of a sender's newest entry in LOG never decreases."""
    for action in INDUCTION.actions(S, steps):
        entry_before = And(S.entry(p, m), action.guard)
        entry_after = Exists([n], And(action.after.entry(p, n), Or(n == m, before(m, n))))
        yield Condition(f"L2: {action.name}", (*HYPOTHESES, entry_before), entry_after)


def lemma_4(steps: Steps) -> Iterable[Condition]:
    """Yield Lemma 4: a step never adds a destination to the entry of a known message."""
    for action in INDUCTION.actions(S, steps):
        hypotheses = (*HYPOTHESES, action.guard, S.pasts.past(p, m), action.after.stores(p, m, d))
        yield Condition(f"L4: {action.name}", hypotheses, S.stores(p, m, d))


def lemma_7(steps: Steps) -> Iterable[Condition]:
    """Yield Lemma 7: an empty entry is its sender's newest, so each sender has at most one."""
    empty = And(S.entry(p, m), Not(Exists([d], S.D(p, m, d))), S.entry(p, n), sender(m) == sender(n))
    yield Condition("L7: LOG", (*HYPOTHESES, empty), Or(n == m, before(n, m)))
    empty = And(S.O(x, k, m), Not(Exists([d], S.OD(x, k, m, d))), S.O(x, k, n), sender(m) == sender(n))
    yield Condition("L7: O_M", (*HYPOTHESES, S.pasts.sent(x), dest(x, k), empty), Or(n == m, before(n, m)))


def sent_is_not_stored(steps: Steps) -> Iterable[Condition]:
    """Yield Section 3.5: after sending the entry of m to d, the sender's LOG never lists d for m again."""
    entry_sent = And(S.pasts.sent(x), dest(x, d), S.O(x, d, m))
    yield Condition("3.5: LOG", (*HYPOTHESES, entry_sent), Not(S.stores(sender(x), m, d)))


theorem = Paper("Kshemkalyani, Singhal 1998", (INDUCTION,), (RELIABLE, NO_SELF)).claim
# In the paper's notation, l(i,a) is the entry of message a of process i.
THEOREMS = (
    theorem("C-KS-T4", "Theorem 4",
            "if M' is delivered at d and M with destination d was sent causally before it, M is already delivered at d",
            safety, steps=ks.LABELS),
    theorem("C-KS-T5", "Theorem 5", "every message is delivered at all its destinations", liveness,
            witness=waiting_copy("T5", INDUCTION, ks.rcv),
            formula="a copy in transit whose predecessors at its destination are delivered passes RCV(1)",
            on_paper=("minimal", "fairness"), steps=ks.LABELS),
    theorem("C-KS-T7", "Theorem 7", "stored and carried facts are those of the propagation constraints, nothing else",
            optimality, steps=ks.LABELS),
    theorem("C-KS-L1", "Lemma 1", "d occurs in the D-field of at most one entry of each sender, in LOG and in O_M",
            lemma_1),
    theorem("C-KS-L2", "Lemma 2", "TS(i, LOG_j), the newest clock of i in LOG_j, never decreases", lemma_2),
    theorem("C-KS-L4", "Lemma 4", "l(i,a).D only shrinks once it is in LOG_j; a deleted entry is not inserted again",
            lemma_4),
    theorem("C-KS-L7", "Lemma 7", "an empty entry of i in LOG_j is the newest entry of i there", lemma_7),
    theorem("C-KS-V4-storage", "Section 3.5", "a fact that was sent on every outgoing channel need not be stored",
            sent_is_not_stored, formula="once j has sent an entry of m to d, LOG_j does not say that d must get m"),
)  # fmt: skip
