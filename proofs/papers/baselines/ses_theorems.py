"""Theorems about Schiper-Eggli-Sandoz (see `ses`): it is safe and live, but violates causal order without step d4.

`S` is an arbitrary state, and `HYPOTHESES` is the invariant in that state.
"""

from __future__ import annotations

from collections.abc import Iterable

from z3 import And, ForAll, Implies, Not, Or

from precede.proofs.framework.concrete_runs import P1, P2, P3, A, B, Step, interpretation_of, order_refutation
from precede.proofs.framework.conditions import Condition
from precede.proofs.framework.counting import NUMBER_AXIOMS, a, number
from precede.proofs.framework.pasts import MESSAGE_AXIOMS, covered_before, dest, hb, is_due, sender, undelivered
from precede.proofs.framework.safety import (
    M1,
    RELIABLE,
    M,
    delivered_in_order,
    i,
    j,
    send_or_deliver,
    unsafe_reading,
    waiting_copy,
    with_pasts,
)
from precede.proofs.framework.small_models import WitnessedInduction
from precede.proofs.framework.steps import Steps
from precede.proofs.framework.theorem import Theorem
from . import ses

S = ses.some_state()

INDUCTION = WitnessedInduction(
    "SES", S, (*MESSAGE_AXIOMS, *NUMBER_AXIOMS), ses.initial, with_pasts(ses.facts), send_or_deliver(ses.snd, ses.rcv)
)
HYPOTHESES = INDUCTION.hypotheses
ASSUMPTIONS = (RELIABLE, "no process sends to itself")


def safety_and_liveness(steps: Steps) -> Iterable[Condition]:
    """Yield the conditions for causal order, and that a copy passes d1 once its predecessors are delivered."""
    known = S.pasts.past
    yield delivered_in_order("SES: M2 is delivered at j, M1 goes to j and was sent before M2", INDUCTION)
    due = is_due(S.pasts, j, M)
    here = (*HYPOTHESES, due)
    counted = Or(And(hb(M1, M), dest(M1, j)), covered_before(M, M1, j))
    yield Condition("SES: what was sent to j, or before a send to j, is known at j", (*here, counted), known(j, M1))
    count = S.VM(M, j, a)
    named = And(S.pasts.sent(M1), sender(M1) == a, number(M1) == count)
    last = (S.has_M(M, j), S.senders.nth(a, count) == M1, count >= 1)
    yield Condition("SES: the last message that d1 waits for is a message", (*here, *last), named)
    hypotheses = (*here, S.has_M(M, j), count >= 1, named)
    yield Condition("SES: it was sent to j, or before a send to j", hypotheses, counted)
    clock = (fact for name, fact in ses.facts(S) if name in ("T counts messages sent", "T is the past"))
    hypotheses = (*clock, Implies(count >= 1, And(named, known(j, M1))))
    yield Condition("SES: so it is reached", hypotheses, count <= S.T(j, a))
    reached = Implies(S.has_M(M, j), ForAll([a], S.VM(M, j, a) <= S.T(j, a)))
    guard = ses.rcv(S, j, M, steps).guard
    yield Condition("SES: a copy is delivered once", (guard,), undelivered(S.pasts, j, M))
    yield Condition("SES: what is due is ready", (due, reached), guard)
    sends = (S.pasts.may_send(i, M), S.senders.takes(i, M), Not(dest(M, i)))
    yield Condition("SES: no send waits", sends, ses.snd(S, i, M, steps).guard)


WITHOUT_D4 = Steps(frozenset({"d4"}))
SES_1B: list[Step[ses.SES]] = [
    lambda s: ses.snd(s, P3, A), lambda s: ses.rcv(s, P1, A, WITHOUT_D4),
    lambda s: ses.snd(s, P1, B), lambda s: ses.rcv(s, P2, B, WITHOUT_D4),
]  # fmt: skip
"""P3 broadcasts A. P1 delivers it and sends B, which overtakes A at P2."""
refute_without_d4 = order_refutation(
    INDUCTION, interpretation_of(A=(3, {1, 2}), B=(1, {2})), SES_1B, "SES-1b: P2 does not deliver B before A"
)


THEOREMS = (
    Theorem("C-B-1-SES", "Schiper, Eggli, Sandoz 1989, in the form of models/README.md", "SES: safety and liveness",
            (INDUCTION,), safety_and_liveness, assumptions=ASSUMPTIONS, on_paper=("minimal", "fairness"),
            steps=ses.LABELS, witness=waiting_copy("SES", INDUCTION, ses.rcv),
            formula="causal order; a copy in transit whose predecessors at its destination are delivered passes d1"),
    unsafe_reading("SES", ASSUMPTIONS, "SES-1b", 4, refute_without_d4),
)  # fmt: skip
