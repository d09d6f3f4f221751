"""Theorems about Raynal-Schiper-Toueg (see `rst`): it is safe and live, and its counters are exact.

Three other readings of its steps violate causal order. `S` is an arbitrary state, and `HYPOTHESES` is the invariant in
that state.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable

import z3
from z3 import And, ForAll, Implies, Not

from precede.proofs.framework.concrete_runs import P1, P2, P3, A, B, C, Step, interpretation_of, order_refutation
from precede.proofs.framework.conditions import Condition
from precede.proofs.framework.counting import INDEX_AXIOMS, a, index
from precede.proofs.framework.pasts import MESSAGE_AXIOMS, d, dest, hb, is_due, m, p, sender, undelivered, x
from precede.proofs.framework.safety import (
    M1,
    M2,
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
from precede.proofs.framework.steps import ALL_STEPS, Steps
from precede.proofs.framework.theorem import Theorem
from . import rst

S = rst.some_state()

INDUCTION = WitnessedInduction(
    "RST", S, (*MESSAGE_AXIOMS, *INDEX_AXIOMS), rst.initial, with_pasts(rst.facts), send_or_deliver(rst.snd, rst.rcv)
)
HYPOTHESES = INDUCTION.hypotheses
ASSUMPTIONS = (RELIABLE, "no process sends to itself (RST-3a)")
COUNTER_FACTS = (
    "ST counts the messages known before",
    "DELIV counts messages sent",
    "the first DELIV[a] messages of a are delivered",
)
"""The conjuncts needed to prove that a copy is ready once its predecessors are delivered."""


def safety_and_liveness(steps: Steps) -> Iterable[Condition]:
    """Yield the conditions for causal order, and that a copy passes d1 once its predecessors are delivered."""
    delivered = S.pasts.delivered
    yield delivered_in_order("RST: M2 is delivered at j, M1 goes to j and was sent before M2", INDUCTION)
    due = is_due(S.pasts, j, M)
    count = S.ST(M, a, j)
    last = And(S.pasts.sent(M1), dest(M1, j), sender(M1) == a, index(M1, j) == count)
    named = (*HYPOTHESES, due, S.channels.nth(a, j, count) == M1, count >= 1)
    yield Condition("RST: the last message that d1 waits for is a message", named, last)
    counters = (fact for name, fact in rst.facts(S) if name in COUNTER_FACTS)
    hypotheses = (*counters, due, Implies(count >= 1, last))
    yield Condition("RST: it is delivered when a copy is due", hypotheses, S.DELIV(j, a) >= count)
    reached = ForAll([a], S.DELIV(j, a) >= S.ST(M, a, j))
    guard = rst.rcv(S, j, M, steps).guard
    yield Condition("RST: a copy is delivered once", (guard,), undelivered(S.pasts, j, M))
    yield Condition("RST: what is due is ready", (due, reached), guard)
    sends = (S.pasts.may_send(i, M), S.channels.takes(i, M), Not(dest(M, i)))
    yield Condition("RST: no send waits", sends, rst.snd(S, i, M, steps).guard)
    first = And(S.pasts.sent(M1), S.pasts.sent(M2), sender(M1) == sender(M2), index(M1, j) < index(M2, j))
    fifo = (*HYPOTHESES, first, dest(M1, j), delivered(j, M2, j))
    yield Condition("RST: a channel's messages are delivered in their order", fifo, delivered(j, M1, j))


def counters_exact(steps: Steps) -> Iterable[Condition]:
    """Yield the conditions that the counters count exactly the known messages of each channel."""
    copy = And(S.pasts.sent(m), dest(m, d))
    known = S.pasts.past(p, m) == (index(m, d) <= S.SENT(p, sender(m), d))
    yield Condition("RST: SENT", (*HYPOTHESES, copy), known)
    known = hb(m, x) == (index(m, d) <= S.ST(x, sender(m), d))
    yield Condition("RST: ST", (*HYPOTHESES, copy, S.pasts.sent(x)), known)


def update_orders_agree(steps: Steps) -> Iterable[Condition]:
    """Yield the condition that the maximum and the increments commute: an undelivered message is uncounted."""
    one, other = rst.rcv(S, j, M, steps), rst.rcv(S, j, M, steps, order="c")
    yield Condition("RST-2: a and c", (*HYPOTHESES, one.guard), one.after.SENT(p, a, d) == other.after.SENT(p, a, d))


def send_step(process: z3.ExprRef, message: z3.ExprRef) -> Step[rst.RST]:
    """Return the step in which `process` sends `message`."""
    return lambda s: rst.snd(s, process, message)


def deliver_step(process: z3.ExprRef, message: z3.ExprRef, steps: Steps = ALL_STEPS, **readings: str) -> Step[rst.RST]:
    """Return the step in which `process` delivers `message`."""
    return lambda s: rst.rcv(s, process, message, steps, **readings)


def theorem(id: str, statement: str, conditions: Callable[[Steps], Iterable[Condition]], **more: object) -> Theorem:
    """Return a theorem about this paper that depends on the main invariant."""
    source = "Raynal, Schiper, Toueg 1991, in the form of models/README.md"
    return Theorem(id, source, statement, (INDUCTION,), conditions, assumptions=ASSUMPTIONS, **more)  # type: ignore[arg-type]


TO_ALL = interpretation_of(A=(3, {1, 2}), B=(1, {2}))
"""P3 broadcasts A. P1 delivers it and sends B, which overtakes A at P2."""
TWO = interpretation_of(A=(3, {1}), B=(3, {1, 2}), C=(2, {1}))
"""P2 delivers B without knowing of A, which B's matrix counts, so P2's own count is one too small."""

THEOREMS = (
    theorem("C-B-1-RST", "RST: safety and liveness; each channel is FIFO", safety_and_liveness,
            witness=waiting_copy("RST", INDUCTION, rst.rcv),
            formula="causal order; a copy in transit whose predecessors at its destination are delivered passes d1",
            on_paper=("minimal", "fairness"), steps=rst.LABELS),
    theorem("C-RST-1",
            "SENT[k][l] and ST[k][l] count the messages from k to l in the past, all of them and nothing else",
            counters_exact),
    theorem("C-RST-2",
            "RST-2a and RST-2c leave the same matrix: increments on ST, then maximum; or the other way round",
            update_orders_agree),
    unsafe_reading("RST", ASSUMPTIONS, "RST-1b", 4, order_refutation(
        INDUCTION, TO_ALL,
        [send_step(P3, A), deliver_step(P1, A, recorded="b"), send_step(P1, B), deliver_step(P2, B, recorded="b")],
        "RST-1b: P2 does not deliver B before A")),
    unsafe_reading("RST", ASSUMPTIONS, "RST-1c", 4, order_refutation(
        INDUCTION, TO_ALL,
        [send_step(P3, A), deliver_step(P1, A, Steps(frozenset({"d4"}))), send_step(P1, B),
         deliver_step(P2, B, Steps(frozenset({"d4"})))],
        "RST-1c: P2 does not deliver B before A")),
    unsafe_reading("RST", ASSUMPTIONS, "RST-2b", 6, order_refutation(
        INDUCTION, TWO,
        [send_step(P3, A), send_step(P3, B), deliver_step(P2, B, order="b"), send_step(P2, C),
         deliver_step(P1, A, order="b"), deliver_step(P1, C, order="b")],
        "RST-2b: P1 does not deliver C before B")),
)  # fmt: skip
