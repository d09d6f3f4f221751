"""Theorems 1 and 2 of Kshemkalyani and Singhal (KS): two rules are sufficient and necessary for causal order (CO).

1. Propagation Constraints: a copy to e carries the fact "m must still reach e" if its sender knows of m, but neither of
   its delivery at e nor of a later send to e. The fact is then called *required*.
2. Delivery Condition: e delivers the copy only after all messages that these facts name.

Example: P1 sends a to P3 and then b to P2. If P2 delivers b and sends c to P3, then c must tell P3 to wait for a.

The theorems hold for any protocol, so a protocol is modelled only by `carries`. Sufficiency is an inductive invariant.
Necessity constructs a run in which a copy that lacks one required fact overtakes the message that it is about.
"""

from collections.abc import Iterable, Sequence
from dataclasses import dataclass

import z3
from z3 import And, BoolVal, ForAll, Function, Implies, Not

from ...framework.conditions import Condition
from ...framework.pasts import MESSAGE_AXIOMS, Pasts, dest, hb, required_before, undelivered
from ...framework.safety import RELIABLE, predecessors_delivered
from ...framework.small_models import SmallInduction, size_limit
from ...framework.steps import ALL_STEPS, Action, Steps
from ...framework.symbols import M1, Bool, M, Message, Process, arbitrary, d, e, i, j, m, x
from ...framework.theorem import NamedFormulas, Theorem, Witness, formulas_of
from . import ks
from .ks_safety import HYPOTHESES as KS_HYPOTHESES
from .ks_safety import S as KS_STATE

LABELS = ("Propagation Constraints", "Delivery Condition")

carries = Function("carries", Message, Process, Message, Bool)
"""carries(x, e, m): the copy of x to e carries the fact that m must still reach e."""


@dataclass(frozen=True)
class Protocol:
    """The state of an arbitrary protocol: only the causal pasts, since sent copies never change."""

    pasts: Pasts


S = arbitrary(Protocol)


def ready(s: Protocol, j: z3.ExprRef, M: z3.ExprRef) -> z3.BoolRef:
    """Return the Delivery Condition: j has delivered every message that the copy lists for j."""
    return ForAll([m], Implies(carries(M, j, m), s.pasts.delivered(j, m, j)))


def carries_required(x: z3.ExprRef) -> z3.BoolRef:
    """Return the formula: each copy of x carries all required facts about its own destination."""
    return ForAll([e, m], Implies(And(dest(x, e), required_before(x, m, e)), carries(x, e, m)))


def actions(s: Protocol, steps: Steps = ALL_STEPS) -> Sequence[Action]:
    """Return the actions: any send that carries the required facts, and any delivery that is ready."""
    propagates = steps("Propagation Constraints", carries_required(M), BoolVal(True))
    waits = steps("Delivery Condition", ready(s, j, M), BoolVal(True))
    send = Action("a send", And(s.pasts.may_send(i, M), propagates), Protocol(s.pasts.after_send(i, M)))
    delivery = Action("a delivery", And(undelivered(s.pasts, j, M), waits), Protocol(s.pasts.after_delivery(j, M)))
    return send, delivery


def delivery_lemmas(s: Protocol) -> NamedFormulas:
    """Return the lemmas that a copy passes the delivery condition only after its predecessors."""
    return predecessors_delivered(s.pasts, j)


INDUCTION = SmallInduction(
    "any protocol",
    S,
    MESSAGE_AXIOMS,
    lambda s: s.pasts.initially(),
    lambda s: [
        *s.pasts.facts(),
        ("copies carry what is required", ForAll([x], Implies(s.pasts.sent(x), carries_required(x)))),
        ("causal order", s.pasts.causal_order()),
    ],
    actions,
    lemmas={"a delivery": delivery_lemmas},
)
HYPOTHESES = INDUCTION.hypotheses


def theorem_1(steps: Steps) -> Iterable[Condition]:
    """Yield Theorem 1 (sufficiency): the invariant's causal order, as the paper defines it."""
    hypotheses = (*HYPOTHESES, S.pasts.delivered(d, M, d), hb(M1, M), dest(M1, d))
    name = "T1: M' is delivered at d, M goes to d and was sent before M'"
    yield Condition(name, hypotheses, S.pasts.delivered(d, M1, d))


MISSING = And(S.pasts.required(j, M1, d), Not(S.pasts.delivered(d, M1, d)))
"""The fact that M1 must reach d is required at j, and d has not delivered M1 (delays are unbounded)."""
OTHERS_DELIVERED = ForAll([m], Implies(And(S.pasts.past(j, m), dest(m, d), m != M1), S.pasts.delivered(d, m, d)))
"""Process d has delivered all other messages to d that j knows of."""
IN_ORDER = (*formulas_of((*MESSAGE_AXIOMS, *S.pasts.facts())), S.pasts.causal_order())
"""Hypotheses: the run has kept causal order so far."""
SENDING = (*IN_ORDER, S.pasts.may_send(j, M))
"""The same, and j now sends M."""
OMITS_FACT = And(dest(M, d), ForAll([m], Implies(carries(M, d, m), And(hb(m, M), dest(m, d), m != M1))))
"""M goes to d, and its copy carries any true facts except the one about M1."""
AFTER = Protocol(S.pasts.after_send(j, M))
"""The state after j has sent M."""


def theorem_2(steps: Steps) -> Iterable[Condition]:
    """Yield Theorem 2 (necessity) by constructing a violation when the required fact about M1 is omitted.

    No other message to d that j knows of follows M1, so d can deliver them all while M1 is delayed. Then j sends M to
    d. If the copy lacks the fact, or d does not wait for it, d delivers M before its predecessor M1.
    """
    before_send = (*IN_ORDER, MISSING)
    # First, d can deliver each other message m that j knows of without M1, and the fact stays required.
    other = And(S.pasts.past(j, m), dest(m, d), m != M1)
    yield Condition("T2: none of the others needs M1 first", (*before_send, other), Not(hb(M1, m)))
    due = ForAll([x], Implies(And(hb(x, m), dest(x, d)), S.pasts.delivered(d, x, d)))
    deliverable = And(other, Not(S.pasts.delivered(d, m, d)), due)
    x_must_precede = (*before_send, deliverable, hb(x, m), dest(x, d))
    yield Condition("T2: of what must precede another, M1 is nothing", x_must_precede, x != M1)
    delivered = Protocol(S.pasts.after_delivery(d, m))
    still_missing = And(delivered.pasts.required(j, M1, d), Not(delivered.pasts.delivered(d, M1, d)))
    yield Condition("T2: its delivery leaves the fact required", (*before_send, deliverable, d != j), still_missing)
    due = ForAll([x], Implies(And(hb(x, M), dest(x, d)), S.pasts.delivered(d, x, d)))
    # The KS algorithm itself is a protocol that makes these deliveries.
    ks_hypotheses = (*KS_HYPOTHESES, undelivered(KS_STATE.pasts, d, M), due)
    yield Condition("T2: KS delivers what is due", ks_hypotheses, ks.ready(KS_STATE, d, M))
    # Then j sends M, which overtakes M1: either its copy lacks the fact, or d ignores it.
    fact_omitted = (*SENDING, MISSING, OTHERS_DELIVERED, OMITS_FACT)
    yield Condition("T2: without the fact, M passes the Delivery Condition", fact_omitted, ready(AFTER, d, M))
    overtaken = AFTER.pasts.after_delivery(d, M)
    violation = And(overtaken.delivered(d, M, d), hb(M1, M), dest(M1, d), Not(overtaken.delivered(d, M1, d)))
    yield Condition("T2: with M, causal order is lost", (*fact_omitted, d != j), violation)
    fact_ignored = (*SENDING, MISSING, dest(M, d), carries(M, d, M1), d != j)
    yield Condition("T2: so it is with the fact, if nobody waits", fact_ignored, violation)


def necessity_witnesses() -> Iterable[Witness]:
    """Yield the non-vacuity checks: the fact can be missing from the copy, or carried and ignored."""
    yield "T2: the fact can be missing", (*SENDING, MISSING, OTHERS_DELIVERED, OMITS_FACT, d != j, *size_limit())
    yield "T2: it can be ignored", (*SENDING, MISSING, dest(M, d), carries(M, d, M1), d != j, *size_limit())


# In the texts, as in the paper, M' is the later message.
THEOREMS: tuple[Theorem, ...] = (
    Theorem(
        "C-KS-T1",
        "Kshemkalyani, Singhal 1998, Theorem 1",
        "propagation constraints + Delivery Condition imply CO",
        rests_on=(INDUCTION,),
        conditions=theorem_1,
        assumptions=(RELIABLE,),
        steps=LABELS,
        formula="it suffices that every copy carries what is required of its own destination",
    ),
    Theorem(
        "C-KS-T2",
        "Kshemkalyani, Singhal 1998, Theorem 2",
        "both are necessary: if a required fact is missing, or the Delivery Condition is ignored, CO is violated",
        conditions=theorem_2,
        witness=necessity_witnesses,
        assumptions=(RELIABLE, "no process sends to itself", "what copies carry is true"),
        on_paper=("minimal", "cut", "one path"),
        formula="of what a copy says about its own destination: without it, some continuation violates CO:"
        " d delivers all that j knows to be sent to d but M, which is still on its "
        "way; then j sends M' to d, whose copy may carry any other facts, and d delivers it (KS-33)",
    ),
)
