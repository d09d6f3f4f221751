"""Proof that synchronous unicast gives causal order without control information.

The idea: whenever a message is sent, all its causal predecessors are already delivered, so there is nothing that it
could overtake.

In Kshemkalyani and Singhal (1998, Section 7.1), "a send waits for the delivery" has two readings: both are one atomic
step (KS-27a), or the sender's next send waits for an acknowledgement while it goes on receiving (KS-27b, the names
ending in b). For each, Z3 proves causal order as part of an inductive invariant, and that no sender is stuck, for any
number of processes.
"""

from collections.abc import Iterable
from dataclasses import dataclass, replace

import z3
from z3 import And, BoolVal, Exists, ForAll, Implies, Not, Or

from ...framework.conditions import Condition
from ...framework.pasts import MESSAGE_AXIOMS, Pasts, dest, hb, sender, undelivered
from ...framework.safety import delivered_in_order, with_pasts
from ...framework.small_models import WitnessedInduction
from ...framework.steps import ALL_STEPS, Action, Steps
from ...framework.symbols import Bool, M, Process, Relation, arbitrary, d, e, i, j, m, p, symbol, x
from ...framework.theorem import Theorem

LABELS = ("d1",)
LABELS_B = ("s1", "s3", "d2", "a1")
"""The steps of models/pseudocode.md: d1 delivers at once. Under KS-27b, s1 waits for the acknowledgement, s3 notes that
one is awaited, d2 sends it, and a1 receives it."""


@dataclass(frozen=True)
class Synchronous:
    """The state of all processes, as Z3 relations. Only KS-27b uses acknowledgements."""

    pasts: Pasts  # ghost: the sends and deliveries that each process causally knows
    awaited: Relation = symbol(Process, Process, Bool)  # (p, d): p waits for an acknowledgement from d
    told: Relation = symbol(Process, Process, Bool)  # (p, d): that acknowledgement is in transit


def initial(s: Synchronous) -> z3.BoolRef:
    """Return the initial condition: no event has happened, and all variables are zero or empty."""
    return And(s.pasts.initially(), ForAll([p, d], Not(Or(s.awaited(p, d), s.told(p, d)))))


def is_unicast(M: z3.ExprRef) -> z3.BoolRef:
    """Return the formula: M goes to exactly one process other than its sender."""
    return And(Exists([d], dest(M, d)), ForAll([d, e], Implies(And(dest(M, d), dest(M, e)), d == e)),
               Not(dest(M, sender(M))))  # fmt: skip


def rendezvous(s: Synchronous, i: z3.ExprRef, j: z3.ExprRef, M: z3.ExprRef, steps: Steps = ALL_STEPS) -> Action:
    """Return the action of KS-27a: i sends M to j, which delivers it in the same step."""
    sent = s.pasts.after_send(i, M)
    after = replace(s, pasts=steps("d1", sent.after_delivery(j, M), sent))
    return Action("rendezvous", And(s.pasts.may_send(i, M), is_unicast(M), dest(M, j)), after)


def send(s: Synchronous, i: z3.ExprRef, M: z3.ExprRef, steps: Steps = ALL_STEPS) -> Action:
    """Return the action of KS-27b in which i sends M, provided it awaits no acknowledgement."""
    after = replace(
        s,
        pasts=s.pasts.after_send(i, M),
        awaited=lambda p, d: Or(s.awaited(p, d), steps("s3", And(p == i, dest(M, d)), BoolVal(False))),
    )
    awaits_none = steps("s1", ForAll([d], Not(s.awaited(i, d))), BoolVal(True))
    return Action("send", And(s.pasts.may_send(i, M), is_unicast(M), awaits_none), after)


def receive(s: Synchronous, j: z3.ExprRef, M: z3.ExprRef, steps: Steps = ALL_STEPS) -> Action:
    """Return the action of KS-27b in which j delivers M at once and acknowledges it."""
    after = replace(
        s,
        pasts=s.pasts.after_delivery(j, M),
        told=lambda p, d: Or(s.told(p, d), steps("d2", And(p == sender(M), d == j), BoolVal(False))),
    )
    return Action("delivery", undelivered(s.pasts, j, M), after)


def receive_ack(s: Synchronous, i: z3.ExprRef, j: z3.ExprRef, steps: Steps = ALL_STEPS) -> Action:
    """Return the action of KS-27b in which i receives the acknowledgement from j."""
    this_pair = lambda p, d: And(p == i, d == j)  # noqa: E731
    awaited = lambda p, d: And(s.awaited(p, d), Not(this_pair(p, d)))  # noqa: E731
    told = lambda p, d: And(s.told(p, d), Not(this_pair(p, d)))  # noqa: E731
    return Action("acknowledgement", s.told(i, j), replace(s, awaited=steps("a1", awaited, s.awaited), told=told))


def facts(s: Synchronous) -> list[tuple[str, z3.BoolRef]]:
    """Return the invariant conjuncts for KS-27a: no message is ever in transit."""
    arrives = Implies(And(s.pasts.sent(m), dest(m, d)), s.pasts.delivered(d, m, d))
    return [("every message is delivered", ForAll([m, d], arrives)), ("causal order", s.pasts.causal_order())]


def facts_b(s: Synchronous) -> list[tuple[str, z3.BoolRef]]:
    """Return the invariant conjuncts for KS-27b: all messages in the past of a send are delivered."""
    sent, past, delivered = s.pasts.sent, s.pasts.past, s.pasts.delivered
    to_d = And(sent(m), dest(m, d))
    return [
        ("a message has one destination",
         ForAll([x, d, e], Implies(And(sent(x), dest(x, d), dest(x, e)), d == e))),
        ("what is in transit is awaited", ForAll([m, d], Implies(And(to_d, Not(delivered(d, m, d))),
                                                                 s.awaited(sender(m), d)))),
        ("what is acknowledged is delivered",
         ForAll([m, d], Implies(And(to_d, s.told(sender(m), d)), delivered(d, m, d)))),
        ("what is acknowledged is awaited", ForAll([p, d], Implies(s.told(p, d), s.awaited(p, d)))),
        ("what is awaited is in transit or acknowledged",
         ForAll([p, d], Implies(s.awaited(p, d), Or(s.told(p, d), Exists([m], And(sent(m), sender(m) == p, dest(m, d),
                                                                                  Not(delivered(d, m, d)))))))),
        ("what others know is delivered",
         ForAll([p, m, d], Implies(And(past(p, m), p != sender(m), dest(m, d)), delivered(d, m, d)))),
        ("what happened before a send is delivered",
         ForAll([x, m, d], Implies(And(sent(x), hb(m, x), dest(m, d)), delivered(d, m, d)))),
        ("causal order", s.pasts.causal_order()),
    ]  # fmt: skip


S = arbitrary(Synchronous)
INDUCTION = WitnessedInduction(
    "synchronous", S, MESSAGE_AXIOMS, initial, with_pasts(facts), lambda s, steps: (rendezvous(s, i, j, M, steps),)
)
INDUCTION_B = WitnessedInduction(
    "synchronous, with acknowledgements",
    S,
    MESSAGE_AXIOMS,
    initial,
    with_pasts(facts_b),
    lambda s, steps: (send(s, i, M, steps), receive(s, j, M, steps), receive_ack(s, i, j, steps)),
)


def safety_and_liveness(steps: Steps) -> Iterable[Condition]:
    """Yield the conditions for causal order under KS-27a, and that a rendezvous waits for no other message."""
    yield delivered_in_order("KS-27a: M is delivered before M'", INDUCTION)
    meeting = (*INDUCTION.hypotheses, S.pasts.may_send(i, M), is_unicast(M), dest(M, j))
    yield Condition("KS-27a: a send can take place at once", meeting, rendezvous(S, i, j, M).guard)


def safety_and_liveness_b(steps: Steps) -> Iterable[Condition]:
    """Yield the conditions for causal order under KS-27b, and that a waiting sender can always progress."""
    hypotheses = INDUCTION_B.hypotheses
    yield delivered_in_order("KS-27b: M is delivered before M'", INDUCTION_B)
    waits = (*hypotheses, S.awaited(i, j))
    can_progress = Or(receive_ack(S, i, j).guard, Exists([m], And(sender(m) == i, receive(S, j, m).guard)))
    yield Condition("KS-27b: what a sender waits for can take place", waits, can_progress)


SOURCE = "Kshemkalyani, Singhal 1998, Section 7.1, synchronous unicast"
ASSUMPTIONS = ("no copy is lost or duplicated", "every message goes to one other process")
THEOREMS = (
    Theorem("C-KS-SC-SYNC", SOURCE, "synchronous unicast: causal order with no control information",
            rests_on=(INDUCTION,), conditions=safety_and_liveness,
            assumptions=(*ASSUMPTIONS, "a send and its delivery are one step (KS-27a)"), steps=LABELS,
            formula="causal order; nothing is ever in transit, and no send waits for another"),
    Theorem("C-KS-SC-SYNC-B", SOURCE, "synchronous unicast, where only the next send waits: the same",
            rests_on=(INDUCTION_B,), conditions=safety_and_liveness_b,
            assumptions=(*ASSUMPTIONS, "channels need not be FIFO (KS-27b)"), on_paper=("fairness",), steps=LABELS_B,
            formula="causal order; every copy in transit can be delivered, and what a sender waits for is on its way"),
)  # fmt: skip
