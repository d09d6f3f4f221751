"""Proofs for the Schiper-Eggli-Sandoz (SES) algorithm (LNCS 392, 1989), for any number of processes.

In SES a process remembers, per destination, the vector time of the latest known sends there. A message carries these
vectors, and waits until its receiver's clock has reached the one for that receiver. Example: P1 sends a to P3 at time
(1, 0, 0) and then b to P2. P2 learns the pair (P3, (1, 0, 0)), so its messages to P3 wait for a.

Z3 proves that deliveries are in causal order (safety) and that a message can be delivered once its predecessors are
(liveness). The idea is the inductive invariant (`facts`): a clock counts the sends of the causal past, and the vector
for d counts every known message that d has not delivered. A short run shows that multicasts violate causal order
without step d4, in which a receiver notes the message's other destinations (our reading SES-1b of the sources).

The set V of (destination, vector time) pairs is modelled as a relation `has` and a function `V`. The proofs follow
the default readings of models/ses.py.
"""

from collections.abc import Callable, Iterable
from dataclasses import dataclass, replace

import z3
from z3 import And, BoolVal, Exists, ForAll, If, Implies, IntVal, Not, Or

from ...framework.concrete_runs import P1, P2, P3, A, B, Step, interpretation_of, order_refutation
from ...framework.conditions import Condition
from ...framework.counting import NUMBER_AXIOMS, Int, Number, SenderCounts, a, larger, number
from ...framework.pasts import MESSAGE_AXIOMS, Pasts, covered_before, dest, hb, is_due, sender, undelivered
from ...framework.safety import RELIABLE, delivered_in_order, send_or_deliver, unsafe_reading, waiting_copy, with_pasts
from ...framework.small_models import WitnessedInduction, select_facts
from ...framework.steps import ALL_STEPS, Action, Steps, omitting
from ...framework.symbols import M1, Bool, M, Message, Process, Relation, arbitrary, d, i, j, m, n, p, symbol, x
from ...framework.theorem import Theorem

LABELS = ("s1", "s2", "s3", "d1", "d3", "d4", "d5")
"""The steps of models/pseudocode.md: s1 increments the clock, s2 attaches it and the pairs, s3 records the send, d1 is
the delivery test, d3 and d4 merge pairs, and d5 clocks."""


@dataclass(frozen=True)
class SES:
    """The state. A process keeps, per destination d, the vector time that d must reach before its next message."""

    pasts: Pasts  # ghost: the sends and deliveries that each process causally knows
    senders: SenderCounts  # ghost: count(a) is the number of messages sent by a, and nth(a, v) the v-th of them
    T: Number = symbol(Process, Process, Int)  # (p, a): the vector clock of p
    has: Relation = symbol(Process, Process, Bool)  # (p, d): p has such a vector for d
    V: Number = symbol(Process, Process, Process, Int)  # (p, d, a): that vector
    tm: Number = symbol(Message, Process, Int)  # (x, a): the clock that message x carries
    has_M: Relation = symbol(Message, Process, Bool)  # (x, d): x carries a vector for d
    VM: Number = symbol(Message, Process, Process, Int)  # (x, d, a): that vector


def initial(s: SES) -> z3.BoolRef:
    """Return the initial condition: no event has happened, and all variables are zero or empty."""
    nothing = And(ForAll([p, a], s.T(p, a) == 0), ForAll([p, d], Not(s.has(p, d))))
    return And(s.pasts.initially(), s.senders.initially(), nothing)


def snd(s: SES, i: z3.ExprRef, M: z3.ExprRef, steps: Steps = ALL_STEPS) -> Action:
    """Return the action in which i sends M to its destinations."""

    def T(a: z3.ExprRef) -> z3.ArithRef:
        return steps("s1", If(a == i, s.T(i, a) + 1, s.T(i, a)), s.T(i, a))

    def has(d: z3.ExprRef) -> z3.BoolRef:
        return steps("s3", Or(dest(M, d), s.has(i, d)), s.has(i, d))

    def V(d: z3.ExprRef, a: z3.ExprRef) -> z3.ArithRef:
        return steps("s3", If(dest(M, d), T(a), s.V(i, d, a)), s.V(i, d, a))

    after = replace(
        s,
        pasts=s.pasts.after_send(i, M),
        senders=s.senders.after_send(i, M),
        T=lambda p, a: If(p == i, T(a), s.T(p, a)),
        has=lambda p, d: If(p == i, has(d), s.has(p, d)),
        V=lambda p, d, a: If(p == i, V(d, a), s.V(p, d, a)),
        tm=lambda x, a: If(x == M, steps("s2", T(a), IntVal(0)), s.tm(x, a)),
        has_M=lambda x, d: If(x == M, steps("s2", s.has(i, d), BoolVal(False)), s.has_M(x, d)),
        VM=lambda x, d, a: If(x == M, s.V(i, d, a), s.VM(x, d, a)),
    )
    return Action("send", And(s.pasts.may_send(i, M), s.senders.takes(i, M), Not(dest(M, i))), after)


def ready(s: SES, j: z3.ExprRef, M: z3.ExprRef) -> z3.BoolRef:
    """Return the delivery condition d1: VM has no pair for j, or j's clock has reached its vector."""
    return Or(Not(s.has_M(M, j)), ForAll([a], s.VM(M, j, a) <= s.T(j, a)))


Pairs = tuple[Callable[[z3.ExprRef], z3.BoolRef], Callable[[z3.ExprRef, z3.ExprRef], z3.ArithRef]]
"""A set of (destination, vector) pairs: whether it has one for d, and component a of the vector for d."""


def merge_pairs(ours: Pairs, theirs: Pairs) -> Pairs:
    """Return the union of two sets of pairs, with the maximum vector where both have a destination."""
    (we_have, our_vector), (they_have, their_vector) = ours, theirs

    def has(d: z3.ExprRef) -> z3.BoolRef:
        return Or(we_have(d), they_have(d))

    def V(d: z3.ExprRef, a: z3.ExprRef) -> z3.ArithRef:
        one, other = our_vector(d, a), their_vector(d, a)
        return If(And(we_have(d), they_have(d)), larger(one, other), If(we_have(d), one, other))

    return has, V


def rcv(s: SES, j: z3.ExprRef, M: z3.ExprRef, steps: Steps = ALL_STEPS) -> Action:
    """Return the action in which j receives and delivers M."""
    # Step d3 merges in the pairs that M carries. Step d4 adds M's own time for each of its other destinations.
    ours: Pairs = (lambda d: s.has(j, d), lambda d, a: s.V(j, d, a))
    carried: Pairs = (lambda d: And(s.has_M(M, d), d != j), lambda d, a: s.VM(M, d, a))
    copies: Pairs = (lambda d: And(dest(M, d), d != j), lambda d, a: s.tm(M, a))
    pairs = steps("d3", merge_pairs(ours, carried), ours)
    has, V = steps("d4", merge_pairs(pairs, copies), pairs)

    def T(a: z3.ExprRef) -> z3.ArithRef:
        return steps("d5", larger(s.T(j, a), s.tm(M, a)), s.T(j, a))

    after = replace(
        s,
        pasts=s.pasts.after_delivery(j, M),
        T=lambda p, a: If(p == j, T(a), s.T(p, a)),
        has=lambda p, d: If(p == j, has(d), s.has(p, d)),
        V=lambda p, d, a: If(p == j, V(d, a), s.V(p, d, a)),
    )
    return Action("delivery", And(undelivered(s.pasts, j, M), steps("d1", ready(s, j, M), BoolVal(True))), after)


def facts(s: SES) -> list[tuple[str, z3.BoolRef]]:
    """Return the invariant conjuncts that relate the clocks and pairs to the causal pasts. A message m is "covered"
    for d if a known send to d follows it."""
    sent, past, delivered, covered = s.pasts.sent, s.pasts.past, s.pasts.delivered, s.pasts.covered
    count = s.senders.count
    in_V = And(s.has(p, d), number(m) <= s.V(p, d, sender(m)))
    pending = And(past(p, m), dest(m, d), Not(delivered(d, m, d)))
    pending_x = And(sent(x), hb(m, x), dest(m, d), Not(delivered(d, m, d)))
    in_VM = And(s.has_M(x, d), number(m) <= s.VM(x, d, sender(m)))
    return [
        *s.senders.facts(sent),
        ("T counts messages sent", ForAll([p, a], And(s.T(p, a) >= 0, s.T(p, a) <= count(a)))),
        ("tm counts messages sent",
         ForAll([x, a], Implies(sent(x), And(s.tm(x, a) >= 0, s.tm(x, a) <= count(a))))),
        ("V counts messages sent",
         ForAll([p, d, a], Implies(s.has(p, d), And(s.V(p, d, a) >= 0, s.V(p, d, a) <= count(a))))),
        ("VM counts messages sent",
         ForAll([x, d, a], Implies(And(sent(x), s.has_M(x, d)),
                                   And(s.VM(x, d, a) >= 0, s.VM(x, d, a) <= count(a))))),
        ("T is the past", ForAll([p, m], Implies(sent(m), past(p, m) == (number(m) <= s.T(p, sender(m)))))),
        ("T counts all own messages", ForAll([p], s.T(p, p) == count(p))),
        ("tm is the past of the message, and the message",
         ForAll([x, m], Implies(And(sent(x), sent(m)),
                                Or(m == x, hb(m, x)) == (number(m) <= s.tm(x, sender(m)))))),
        ("V counts what is sent to d or was before a send to d",
         ForAll([p, m, d], Implies(And(sent(m), in_V), Or(And(past(p, m), dest(m, d)), covered(p, m, d))))),
        ("VM counts what was sent to d or was before a send to d",
         ForAll([x, m, d], Implies(And(sent(x), sent(m), in_VM),
                                   Or(And(hb(m, x), dest(m, d)), covered_before(x, m, d))))),
        ("V has a pair for what may be undelivered", ForAll([p, m, d], Implies(pending, s.has(p, d)))),
        ("V counts what may be undelivered", ForAll([p, m, d], Implies(pending, number(m) <= s.V(p, d, sender(m))))),
        ("VM has a pair for what may be undelivered", ForAll([x, m, d], Implies(pending_x, s.has_M(x, d)))),
        ("VM counts what may be undelivered",
         ForAll([x, m, d], Implies(pending_x, number(m) <= s.VM(x, d, sender(m))))),
        ("no process has a pair for itself", ForAll([p], Not(s.has(p, p)))),
        ("what is covered is followed by a send",
         ForAll([p, m, d], Implies(covered(p, m, d), Exists([n], And(past(p, n), hb(m, n), dest(n, d)))))),
        ("what was covered was followed by a send",
         ForAll([x, m, d], Implies(And(sent(x), covered_before(x, m, d)),
                                   Exists([n], And(hb(n, x), hb(m, n), dest(n, d)))))),
        ("what a process knows to be sent to it is delivered",
         ForAll([p, m], Implies(And(past(p, m), dest(m, p)), delivered(p, m, p)))),
        ("no process sends to itself", ForAll([x], Implies(sent(x), Not(dest(x, sender(x)))))),
        ("causal order", s.pasts.causal_order()),
    ]  # fmt: skip


S = arbitrary(SES)

INDUCTION = WitnessedInduction(
    "SES", S, (*MESSAGE_AXIOMS, *NUMBER_AXIOMS), initial, with_pasts(facts), send_or_deliver(snd, rcv)
)
HYPOTHESES = INDUCTION.hypotheses
ASSUMPTIONS = (RELIABLE, "no process sends to itself")


def safety_and_liveness(steps: Steps) -> Iterable[Condition]:
    """Yield the conditions for causal order, and that a copy passes d1 once its predecessors are delivered.

    Liveness: let M be due at j, and M1 the last message of a that M's vector for j counts. M1 went to j or precedes a
    message to j, so it is in the past of j. Hence j's clock has reached the vector, which is d1.
    """
    past = S.pasts.past
    yield delivered_in_order("SES: M2 is delivered at j, M1 goes to j and was sent before M2", INDUCTION)
    due = is_due(S.pasts, j, M)
    given = (*HYPOTHESES, due)
    counted = Or(And(hb(M1, M), dest(M1, j)), covered_before(M, M1, j))
    yield Condition("SES: what was sent to j, or before a send to j, is known at j", (*given, counted), past(j, M1))
    awaited = S.VM(M, j, a)
    is_last = And(S.pasts.sent(M1), sender(M1) == a, number(M1) == awaited)
    pick_last = (S.has_M(M, j), S.senders.nth(a, awaited) == M1, awaited >= 1)
    yield Condition("SES: the last message that d1 waits for is a message", (*given, *pick_last), is_last)
    hypotheses = (*given, S.has_M(M, j), awaited >= 1, is_last)
    yield Condition("SES: it was sent to j, or before a send to j", hypotheses, counted)
    clock = select_facts(facts(S), "T counts messages sent", "T is the past")
    hypotheses = (*clock, Implies(awaited >= 1, And(is_last, past(j, M1))))
    yield Condition("SES: so it is reached", hypotheses, awaited <= S.T(j, a))
    reached = Implies(S.has_M(M, j), ForAll([a], S.VM(M, j, a) <= S.T(j, a)))
    guard = rcv(S, j, M, steps).guard
    yield Condition("SES: a copy is delivered once", (guard,), undelivered(S.pasts, j, M))
    yield Condition("SES: what is due is ready", (due, reached), guard)
    sends = (S.pasts.may_send(i, M), S.senders.takes(i, M), Not(dest(M, i)))
    yield Condition("SES: no send waits", sends, snd(S, i, M, steps).guard)


WITHOUT_D4 = omitting("d4")
SES_1B: list[Step[SES]] = [
    lambda s: snd(s, P3, A), lambda s: rcv(s, P1, A, WITHOUT_D4),
    lambda s: snd(s, P1, B), lambda s: rcv(s, P2, B, WITHOUT_D4),
]  # fmt: skip
"""P3 broadcasts A. P1 delivers it and sends B, which overtakes A at P2."""
refute_without_d4 = order_refutation(
    INDUCTION, interpretation_of(A=(3, {1, 2}), B=(1, {2})), SES_1B, "SES-1b: P2 does not deliver B before A"
)


THEOREMS = (
    Theorem("C-B-1-SES", "Schiper, Eggli, Sandoz 1989, in the form of models/pseudocode.md", "SES: safety and liveness",
            rests_on=(INDUCTION,), conditions=safety_and_liveness, assumptions=ASSUMPTIONS,
            on_paper=("minimal", "fairness"), steps=LABELS, witness=waiting_copy("SES", INDUCTION, rcv),
            formula="causal order; a copy in transit whose predecessors at its destination are delivered passes d1"),
    unsafe_reading("SES", ASSUMPTIONS, "SES-1b", steps=4, conditions=refute_without_d4),
)  # fmt: skip
