"""Proof that transport acknowledgements give causal order without control information, for any number of processes.

The idea: a message leaves its sender only when all its causal predecessors have arrived at their destinations. So every
input buffer is filled in causal order. Example: P1 sends a to P3 and then b to P2. As b leaves only after a has
arrived, whatever P2 sends to P3 in response queues up behind a.

The algorithm is that of Mattern and Fuenfrocken (LNCS 938, 1995), for unicasts. A process queues its messages in the
buffer OUT. Its transport transmits the next one when the previous one is acknowledged. The receiver's transport appends
each arrival to the buffer IN and acknowledges it; the application takes messages from IN in order. A short run shows
that it must: our reading MF-1b, in which it may take any message, violates causal order. The proof follows the defaults
of models/mattern_fuenfrocken.py.
"""

from collections.abc import Iterable
from dataclasses import dataclass, replace

import z3
from z3 import And, BoolVal, ForAll, Implies, Not, Or

from ...framework.concrete_runs import P2, P3, interpretation_of, start_run
from ...framework.conditions import Condition
from ...framework.pasts import MESSAGE_AXIOMS, Pasts, before, dest, hb, sender
from ...framework.safety import RELIABLE, SENDER_ORDER, SMALL_BOUND, delivered_in_order, with_pasts
from ...framework.small_models import WitnessedInduction
from ...framework.steps import ALL_STEPS, Action, Steps, omitting
from ...framework.symbols import M1, M2, Bool, M, Message, Relation, arbitrary, d, e, i, j, m, n, p, symbol, x
from ...framework.theorem import Refutation, Theorem
from .synchronous import is_unicast

LABELS = ("s2", "a2", "d1")
"""The steps of models/pseudocode.md that the proof needs: s2 waits for the acknowledgement, a2 acknowledges only what
has arrived, and d1 takes only the head of IN."""


@dataclass(frozen=True)
class Buffers:
    """The state of all buffers, as Z3 relations."""

    pasts: Pasts  # ghost (proof-only) state: the sends and deliveries that each application causally knows
    transmitted: Relation = symbol(Message, Bool)  # (m): m has left OUT
    arrived: Relation = symbol(Message, Bool)  # (m): m has entered IN
    acknowledged: Relation = symbol(Message, Bool)  # (m): its sender knows of that arrival
    ahead: Relation = symbol(Message, Message, Bool)  # (m, n): m entered the same IN before n


def initial(s: Buffers) -> z3.BoolRef:
    """Return the initial condition: no event has happened, and all variables are zero or empty."""
    nothing = Not(Or(s.transmitted(m), s.arrived(m), s.acknowledged(m)))
    return And(s.pasts.initially(), ForAll([m], nothing), ForAll([m, n], Not(s.ahead(m, n))))


def send(s: Buffers, i: z3.ExprRef, M: z3.ExprRef, steps: Steps = ALL_STEPS) -> Action:
    """Return the action s1: the application of i appends M to OUT."""
    return Action("send", And(s.pasts.may_send(i, M), is_unicast(M)), replace(s, pasts=s.pasts.after_send(i, M)))


def transmit(s: Buffers, i: z3.ExprRef, M: z3.ExprRef, steps: Steps = ALL_STEPS) -> Action:
    """Return the action s2: the transport of i transmits M once all earlier messages are acknowledged."""
    earlier_acked = steps("s2", ForAll([m], Implies(before(m, M), s.acknowledged(m))), BoolVal(True))
    guard = And(s.pasts.sent(M), sender(M) == i, Not(s.transmitted(M)), earlier_acked)
    return Action("transmission", guard, replace(s, transmitted=lambda m: Or(m == M, s.transmitted(m))))


def arrive(s: Buffers, j: z3.ExprRef, M: z3.ExprRef, steps: Steps = ALL_STEPS) -> Action:
    """Return the action a1: M is appended to IN of j."""
    after = replace(
        s,
        arrived=lambda m: Or(m == M, s.arrived(m)),
        ahead=lambda m, n: Or(s.ahead(m, n), And(n == M, s.arrived(m), dest(m, j))),
    )
    return Action("arrival", And(s.transmitted(M), dest(M, j), Not(s.arrived(M))), after)


def acknowledge(s: Buffers, i: z3.ExprRef, M: z3.ExprRef, steps: Steps = ALL_STEPS) -> Action:
    """Return the action a2, a3: i receives the acknowledgement of M."""
    ack_sent = steps("a2", s.arrived(M), s.transmitted(M))
    after = replace(s, acknowledged=lambda m: Or(m == M, s.acknowledged(m)))
    return Action("acknowledgement", And(ack_sent, sender(M) == i, Not(s.acknowledged(M))), after)


def take(s: Buffers, j: z3.ExprRef, M: z3.ExprRef, steps: Steps = ALL_STEPS) -> Action:
    """Return the action d1: the application of j takes M from the head of IN."""
    head = ForAll([m], Implies(s.ahead(m, M), s.pasts.delivered(j, m, j)))
    guard = And(s.arrived(M), dest(M, j), Not(s.pasts.delivered(j, M, j)), steps("d1", head, BoolVal(True)))
    return Action("delivery", guard, replace(s, pasts=s.pasts.after_delivery(j, M)))


def facts(s: Buffers) -> list[tuple[str, z3.BoolRef]]:
    """Return the invariant conjuncts about OUT and IN."""
    sent, past, delivered = s.pasts.sent, s.pasts.past, s.pasts.delivered
    return [
        ("a message has one destination",
         ForAll([x, d, e], Implies(And(sent(x), dest(x, d), dest(x, e)), d == e))),
        ("what is transmitted is sent", ForAll([m], Implies(s.transmitted(m), sent(m)))),
        ("what arrives is transmitted", ForAll([m], Implies(s.arrived(m), s.transmitted(m)))),
        ("what is acknowledged has arrived", ForAll([m], Implies(s.acknowledged(m), s.arrived(m)))),
        ("what is delivered has arrived", ForAll([m, d], Implies(delivered(d, m, d), s.arrived(m)))),
        ("OUT is emptied in order, and after an acknowledgement",
         ForAll([m, n], Implies(And(before(m, n), s.transmitted(n)), s.acknowledged(m)))),
        ("what others know has arrived", ForAll([p, m], Implies(And(past(p, m), p != sender(m)), s.arrived(m)))),
        ("what others knew has arrived",
         ForAll([x, m], Implies(And(sent(x), hb(m, x), sender(m) != sender(x)), s.arrived(m)))),
        ("what is ahead has arrived at the same process",
         ForAll([m, n, d], Implies(s.ahead(m, n), And(s.arrived(m), s.arrived(n), dest(m, d) == dest(n, d))))),
        ("IN is in causal order",
         ForAll([m, n, d], Implies(And(s.arrived(n), hb(m, n), dest(m, d), dest(n, d)), s.ahead(m, n)))),
        ("what comes into IN one after the other is in order",
         ForAll([m, n, d], Implies(And(s.arrived(m), s.arrived(n), dest(m, d), dest(n, d)),
                                   Or(m == n, s.ahead(m, n), s.ahead(n, m))))),
        ("nothing is ahead of itself", ForAll([m], Not(s.ahead(m, m)))),
        ("what is ahead is so in one order",
         ForAll([m, n, x], Implies(And(s.ahead(m, n), s.ahead(n, x)), s.ahead(m, x)))),
        ("IN is emptied in order",
         ForAll([m, n, d], Implies(And(s.ahead(m, n), delivered(d, n, d)), delivered(d, m, d)))),
        ("causal order", s.pasts.causal_order()),
    ]  # fmt: skip


S = arbitrary(Buffers)


def arrival_lemmas(s: Buffers) -> list[tuple[str, z3.BoolRef]]:
    """Return the lemmas that all messages in the past of M have arrived when M arrives."""
    return [SENDER_ORDER, ("what happened before it has arrived", ForAll([m], Implies(hb(m, M), s.arrived(m))))]


INDUCTION = WitnessedInduction(
    "acknowledged",
    S,
    MESSAGE_AXIOMS,
    initial,
    with_pasts(facts),
    lambda s, steps: (
        send(s, i, M, steps),
        transmit(s, i, M, steps),
        arrive(s, j, M, steps),
        acknowledge(s, i, M, steps),
        take(s, j, M, steps),
    ),
    lemmas={"arrival": arrival_lemmas},
)
HYPOTHESES = INDUCTION.hypotheses


def safety_and_liveness(steps: Steps) -> Iterable[Condition]:
    """Yield the conditions for causal order, and that the heads of OUT and IN can always advance."""
    delivered = S.pasts.delivered
    yield delivered_in_order("acknowledged: M is delivered before M'", INDUCTION)
    head_of_OUT = ForAll([m], Implies(before(m, M), S.acknowledged(m)))
    can_progress = Or(transmit(S, i, M).guard, arrive(S, j, M).guard, acknowledge(S, i, M).guard)
    given = (*HYPOTHESES, S.pasts.sent(M), sender(M) == i, dest(M, j), head_of_OUT, Not(S.acknowledged(M)))
    yield Condition("acknowledged: the first message of OUT moves", given, can_progress)
    head_of_IN = ForAll([m], Implies(S.ahead(m, M), delivered(j, m, j)))
    given = (*HYPOTHESES, S.arrived(M), dest(M, j), head_of_IN, Not(delivered(j, M, j)))
    yield Condition("acknowledged: the first message of IN can be taken", given, take(S, j, M).guard)


def one_unacknowledged(steps: Steps) -> Iterable[Condition]:
    """Yield the condition that each sender has at most one transmitted, unacknowledged message."""
    on_its_way = lambda m: And(S.transmitted(m), Not(S.acknowledged(m)))  # noqa: E731
    two = (*HYPOTHESES, on_its_way(M1), on_its_way(M2), sender(M1) == sender(M2))
    yield Condition("acknowledged: one message of a sender is on its way", two, M1 == M2)


def refute_any_order() -> list[Condition]:
    """Refute causal order if the application may take any message from IN (MF-1b). Process 2 sends a to 3, which
    acknowledges it, and then b, which 3 takes first. The transport's steps count as separate steps here."""
    domain = interpretation_of(a=(2, {3}), b=(2, {3}))
    a, b = map(domain.message, domain.sends)
    run = start_run(domain, S, initial).extend([
        lambda s: send(s, P2, a), lambda s: transmit(s, P2, a), lambda s: arrive(s, P3, a),
        lambda s: acknowledge(s, P2, a), lambda s: send(s, P2, b), lambda s: transmit(s, P2, b),
        lambda s: arrive(s, P3, b), lambda s: take(s, P3, b, omitting("d1")),
    ])  # fmt: skip
    return [run.condition("MF-1b: causal order", run.state.pasts.causal_order())]


ANY_ORDER_ARGS = (
    "mattern-fuenfrocken", "--reading", "MF-1b", "--dests", "unicast", *SMALL_BOUND, "--property", "CausalOrder",
)  # fmt: skip
ASSUMPTIONS = (RELIABLE, "every message goes to one other process (MF-2a)")
THEOREMS = (
    Theorem("C-KS-SC-ACKS", "Kshemkalyani, Singhal 1998, Section 7.1, transport acknowledgements",
            "unicast with acknowledgements by the transport: causal order with no control information",
            rests_on=(INDUCTION,), conditions=safety_and_liveness, assumptions=ASSUMPTIONS,
            on_paper=("minimal", "fairness"), steps=LABELS,
            formula="causal order, also where a message is acknowledged before it is delivered (KS-28b); the first of "
                    "OUT can move until it is acknowledged, the first of IN can be taken"),
    Theorem("C-B-2", "Mattern, Fuenfrocken 1995, in the form of models/pseudocode.md",
            "CO without control information for unicast; at most one unacknowledged message per sender",
            rests_on=(INDUCTION,), conditions=one_unacknowledged, assumptions=ASSUMPTIONS, steps=("s2",)),
    Theorem("C-KS-SC-MF-1b", "models/pseudocode.md",
            "with acknowledgements at the arrival, and any order of taking messages from IN, causal order is kept",
            assumptions=ASSUMPTIONS, refutation=Refutation(refute_any_order, check=ANY_ORDER_ARGS, steps=6)),
)  # fmt: skip
