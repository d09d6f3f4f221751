"""Theorems about the algorithm of Kim and Kim (see `kimkim`): it is safe and live, and its set DP is exact.

DP holds the direct predecessors of the next message. `S` is an arbitrary state, and `HYPOTHESES` is the invariant in
that state.
"""

from __future__ import annotations

from collections.abc import Iterable

from z3 import And, ForAll, Implies, Not, Or

from precede.proofs.framework.conditions import Condition
from precede.proofs.framework.counting import NUMBER_AXIOMS, number
from precede.proofs.framework.pasts import MESSAGE_AXIOMS, d, dest, hb, is_due, m, n, p, sender, undelivered
from precede.proofs.framework.safety import M1, RELIABLE, M, delivered_in_order, i, j, send_or_deliver, waiting_copy
from precede.proofs.framework.small_models import WitnessedInduction
from precede.proofs.framework.steps import Steps
from precede.proofs.framework.theorem import Theorem
from . import kimkim

S = kimkim.some_state()

INDUCTION = WitnessedInduction(
    "Kim-Kim",
    S,
    (*MESSAGE_AXIOMS, *NUMBER_AXIOMS),
    kimkim.initial,
    kimkim.invariant,
    send_or_deliver(kimkim.snd, kimkim.rcv),
    lemmas=lambda s, action: [
        ("the messages of DPM above what happened before the send are known",
         ForAll([m], Implies(hb(m, M), s.pasts.past(j, kimkim.top_before(M, m))))),
        ("what happened before the send of a copy that passes d1 is known",
         ForAll([m], Implies(hb(m, M), s.pasts.past(j, m)))),
        ("what of it is in DP is its own top, and so in DPM",
         ForAll([m], Implies(And(s.DP(j, m), hb(m, M)), m == kimkim.top_before(M, m)))),
        ("the copy itself is not known", Not(s.pasts.past(j, M))),
    ] if action.name == "delivery" else [],
)  # fmt: skip
HYPOTHESES = INDUCTION.hypotheses
ASSUMPTIONS = (
    RELIABLE,
    "one group: every message goes to all other processes; the own copy is delivered at the send",
)


def safety_and_liveness(steps: Steps) -> Iterable[Condition]:
    """Yield the conditions for causal order, and that a copy passes d1 once its predecessors are delivered."""
    past = S.pasts.past
    yield delivered_in_order("Kim-Kim: M2 is delivered at j, M1 goes to j and was sent before M2", INDUCTION)
    due = is_due(S.pasts, j, M)
    here = (*HYPOTHESES, due)
    yield Condition("Kim-Kim: what is due is known", (*here, hb(M1, M)), past(j, M1))
    counted = S.V(j, sender(M1)) >= number(M1)
    yield Condition("Kim-Kim: and counted", (*HYPOTHESES, S.pasts.sent(M1), past(j, M1)), counted)
    yield Condition("Kim-Kim: so are the messages of DPM", (*here, S.DPM(M, M1)), hb(M1, M))
    last = (S.senders.nth(sender(M), number(M) - 1) == M1, number(M) >= 2)
    previous = And(hb(M1, M), sender(M1) == sender(M), number(M1) == number(M) - 1)
    yield Condition("Kim-Kim: the sender's message before M happened before it", (*here, *last), previous)
    yield Condition("Kim-Kim: and M is not counted", here, S.V(j, sender(M)) < number(M))
    others = ForAll([m], Implies(S.DPM(M, m), S.V(j, sender(m)) >= number(m)))
    next_one = S.V(j, sender(M)) == number(M) - 1
    guard = kimkim.rcv(S, j, M, steps).guard
    yield Condition("Kim-Kim: a copy is delivered once", (guard,), undelivered(S.pasts, j, M))
    yield Condition("Kim-Kim: what is due is ready", (due, others, next_one), guard)
    to_others = ForAll([d], dest(M, d) == (d != i))
    tops = ForAll([m], kimkim.top_before(M, m) == S.top(i, m))
    sends = (S.pasts.may_send(i, M), S.senders.takes(i, M), to_others, tops)
    yield Condition("Kim-Kim: no send waits", sends, kimkim.snd(S, i, M, steps).guard)


def sender_test_redundant(steps: Steps) -> Iterable[Condition]:
    """Yield the conditions that a copy whose direct predecessors are counted is its sender's next message."""
    direct = ForAll([m], Implies(S.DPM(M, m), S.V(j, sender(m)) >= number(m)))
    here = (*HYPOTHESES, kimkim.in_transit(S, j, M), direct)
    above = kimkim.top_before(M, M1)
    named = And(S.DPM(M, above), S.pasts.sent(above), Or(above == M1, hb(M1, above)))
    yield Condition("Kim-Kim: DPM has the same or a later message", (*HYPOTHESES, S.pasts.sent(M), hb(M1, M)), named)
    yield Condition("Kim-Kim: which is known", (*here, named), S.pasts.past(j, above))
    closed = (fact for name, fact in kimkim.invariant(S) if name == "pasts are closed")
    suffices = (*closed, named, S.pasts.past(j, above))
    yield Condition("Kim-Kim: DPM suffices", suffices, S.pasts.past(j, M1))


def predecessors_exact(steps: Steps) -> Iterable[Condition]:
    """Yield the condition that DP holds exactly the maximal messages of the causal past."""
    last = And(S.pasts.past(p, m), ForAll([n], Not(And(S.pasts.past(p, n), hb(m, n)))))
    yield Condition("Kim-Kim: DP", HYPOTHESES, S.DP(p, m) == last)


SOURCE = "Kim, Kim 1996, in the form of models/README.md"
THEOREMS = (
    Theorem("C-B-1-KimKim", SOURCE, "Kim-Kim: safety and liveness", (INDUCTION,), safety_and_liveness,
            assumptions=ASSUMPTIONS, on_paper=("minimal", "fairness"),
            steps=tuple(label for label in kimkim.LABELS if label != "d1 sender"),
            witness=waiting_copy("Kim-Kim", INDUCTION, kimkim.rcv),
            formula="causal order; a copy in transit whose predecessors at its destination are delivered passes d1"),
    Theorem("C-KK-1", SOURCE, "DP has the messages of the past that no other message of the past follows", (INDUCTION,),
            predecessors_exact, assumptions=ASSUMPTIONS),
    Theorem("C-KK-2", SOURCE, "the test of DP suffices: a copy that passes it is the next of its sender", (INDUCTION,),
            sender_test_redundant, assumptions=ASSUMPTIONS,
            formula="all that was sent before a copy whose direct predecessors are counted is known at its "
                    "destination"),
)  # fmt: skip
