"""Theorems about Birman-Schiper-Stephenson (BSS) with one group, whose transition system is `bss`.

It is safe and live, its clocks are exact, and weaker delivery tests violate causal order. `S` is an arbitrary state,
and `HYPOTHESES` is the invariant in that state.
"""

from __future__ import annotations

from collections.abc import Iterable

import z3
from z3 import And, ForAll, Implies, Or

from precede.proofs.framework.concrete_runs import P1, P2, P3, A, B, Step, interpretation_of, order_refutation
from precede.proofs.framework.conditions import Condition
from precede.proofs.framework.counting import NUMBER_AXIOMS, a, number
from precede.proofs.framework.pasts import MESSAGE_AXIOMS, d, dest, hb, is_due, m, p, sender, undelivered, x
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
from . import bss

S = bss.some_state()

INDUCTION = WitnessedInduction(
    "BSS", S, (*MESSAGE_AXIOMS, *NUMBER_AXIOMS), bss.initial, with_pasts(bss.facts), send_or_deliver(bss.snd, bss.rcv)
)
HYPOTHESES = INDUCTION.hypotheses
ASSUMPTIONS = (
    RELIABLE,
    "one group: every message goes to all other processes; the own copy is delivered at the send (BSS-1a)",
)


def safety_and_liveness(steps: Steps) -> Iterable[Condition]:
    """Yield the conditions for causal order, and that a copy passes d1 once its predecessors are delivered."""
    yield delivered_in_order("BSS: M2 is delivered at j, M1 goes to j and was sent before M2", INDUCTION)
    due = is_due(S.pasts, j, M)
    here = (*HYPOTHESES, due)
    count = z3.If(a == sender(M), S.T(M, a) - 1, S.T(M, a))
    named = And(S.pasts.sent(M1), sender(M1) == a, number(M1) == count)
    last = (S.senders.nth(a, count) == M1, count >= 1)
    yield Condition("BSS: the last message that d1 waits for is a message", (*here, *last), named)
    yield Condition("BSS: it is known at j", (*here, named), S.pasts.past(j, M1))
    clock = (fact for name, fact in bss.facts(S) if name in ("V counts messages sent", "V is the past"))
    hypotheses = (*clock, Implies(count >= 1, And(named, S.pasts.past(j, M1))))
    yield Condition("BSS: what is due is delivered by the count", hypotheses, count <= S.V(j, a))
    own = S.V(j, sender(M)) < S.T(M, sender(M))
    yield Condition("BSS: the copy itself is not", here, own)
    others = ForAll([a], Implies(a != sender(M), S.T(M, a) <= S.V(j, a)))
    next_one = S.V(j, sender(M)) == S.T(M, sender(M)) - 1
    guard = bss.rcv(S, j, M, steps).guard
    yield Condition("BSS: a copy is delivered once", (guard,), undelivered(S.pasts, j, M))
    yield Condition("BSS: what is due is ready", (due, others, next_one), guard)
    to_others = ForAll([d], dest(M, d) == (d != i))
    sends = (S.pasts.may_send(i, M), S.senders.takes(i, M), to_others)
    yield Condition("BSS: no send waits", sends, bss.snd(S, i, M, steps).guard)


def clocks_exact(steps: Steps) -> Iterable[Condition]:
    """Yield the conditions that the clocks count exactly the messages in the causal past."""
    known = S.pasts.past(p, m) == (number(m) <= S.V(p, sender(m)))
    yield Condition("BSS: V", (*HYPOTHESES, S.pasts.sent(m)), known)
    known = Or(m == x, hb(m, x)) == (number(m) <= S.T(x, sender(m)))
    yield Condition("BSS: T", (*HYPOTHESES, S.pasts.sent(m), S.pasts.sent(x)), known)


def send_step(process: z3.ExprRef, message: z3.ExprRef) -> Step[bss.BSS]:
    """Return the step in which `process` sends `message`."""
    return lambda s: bss.snd(s, process, message)


def deliver_step(process: z3.ExprRef, message: z3.ExprRef, without: str) -> Step[bss.BSS]:
    """Return the step that delivers `message` while skipping the test labelled `without`."""
    return lambda s: bss.rcv(s, process, message, Steps(frozenset({without})))


SOURCE = "Birman, Schiper, Stephenson 1991, in the form of models/README.md"
THEOREMS = (
    Theorem("C-B-1-BSS", SOURCE, "BSS, one group: safety and liveness", (INDUCTION,), safety_and_liveness,
            assumptions=ASSUMPTIONS, on_paper=("minimal", "fairness"), steps=bss.LABELS,
            witness=waiting_copy("BSS", INDUCTION, bss.rcv),
            formula="causal order; a copy in transit whose predecessors at its destination are delivered passes d1"),
    Theorem("C-BSS-ONE", SOURCE, "V[k] counts the broadcasts of k in the past, and T those and the message itself",
            (INDUCTION,), clocks_exact, assumptions=ASSUMPTIONS),
    unsafe_reading("BSS", ASSUMPTIONS, "BSS-5b", 4, order_refutation(
        INDUCTION, interpretation_of(A=(3, {1, 2}), B=(1, {2, 3})),
        [send_step(P3, A), deliver_step(P1, A, "d1 others"), send_step(P1, B), deliver_step(P2, B, "d1 others")],
        "BSS-5b: P2 does not deliver B before A"), ("--dests", "broadcast")),
    unsafe_reading("BSS", ASSUMPTIONS, "BSS-5c", 3, order_refutation(
        INDUCTION, interpretation_of(A=(1, {2, 3}), B=(1, {2, 3})),
        [send_step(P1, A), send_step(P1, B), deliver_step(P2, B, "d1 sender")],
        "BSS-5c: P2 does not deliver B before A"), ("--dests", "broadcast")),
)  # fmt: skip
