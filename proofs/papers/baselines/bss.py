"""Proofs for the Birman-Schiper-Stephenson (BSS) algorithm with one group (ACM TOCS 9(3), 1991).

In BSS every broadcast carries its sender's vector clock. Example: a message of P2 with the timestamp (1, 1, 0) is the
first of P2, and waits until its receiver has delivered one broadcast of P1.

For any number of processes, Z3 proves that deliveries are in causal order (safety), that a message can be delivered
once its predecessors are (liveness), and that the clocks count exactly the causal past. The last is the inductive
invariant (`facts`), from which the others follow. Two short runs show that causal order needs both halves of the
delivery test.

The sender's own copy is delivered within the send. The proofs follow the defaults of models/bss.py.
"""

from collections.abc import Iterable
from dataclasses import dataclass, replace

import z3
from z3 import And, BoolVal, ForAll, If, Implies, IntVal, Or

from ...framework.concrete_runs import P1, P2, P3, A, B, Step, interpretation_of, order_refutation
from ...framework.conditions import Condition
from ...framework.counting import NUMBER_AXIOMS, Int, Number, SenderCounts, a, number
from ...framework.pasts import MESSAGE_AXIOMS, Pasts, dest, hb, is_due, sender, undelivered
from ...framework.safety import RELIABLE, delivered_in_order, send_or_deliver, unsafe_reading, waiting_copy, with_pasts
from ...framework.small_models import WitnessedInduction, select_facts
from ...framework.steps import ALL_STEPS, Action, Steps, omitting
from ...framework.symbols import M1, M, Message, Process, arbitrary, d, i, j, m, p, symbol, x
from ...framework.theorem import Theorem

LABELS = ("s1", "s2", "d1 sender", "d1 others", "d3")
"""The steps of models/pseudocode.md: s1 increments the sender's clock, s2 attaches it, d1 is the delivery test, and d3
advances the receiver's clock."""


@dataclass(frozen=True)
class BSS:
    """The state of all processes and messages, as Z3 functions."""

    pasts: Pasts  # ghost: the sends and deliveries that each process causally knows
    senders: SenderCounts  # ghost: count(a) is the number of messages sent by a, and nth(a, v) the v-th of them
    V: Number = symbol(Process, Process, Int)  # (p, a): component a of the vector clock of p
    T: Number = symbol(Message, Process, Int)  # (x, a): component a of the timestamp that message x carries


def initial(s: BSS) -> z3.BoolRef:
    """Return the initial condition: no event has happened, and all variables are zero or empty."""
    return And(s.pasts.initially(), s.senders.initially(), ForAll([p, a], s.V(p, a) == 0))


def is_broadcast(M: z3.ExprRef) -> z3.BoolRef:
    """Return the formula: M goes to every process except its sender."""
    return ForAll([d], dest(M, d) == (d != sender(M)))


def snd(s: BSS, i: z3.ExprRef, M: z3.ExprRef, steps: Steps = ALL_STEPS) -> Action:
    """Return the action in which i broadcasts M."""

    def V(a: z3.ExprRef) -> z3.ArithRef:
        return steps("s1", If(a == i, s.V(i, a) + 1, s.V(i, a)), s.V(i, a))

    after = replace(
        s,
        pasts=s.pasts.after_send(i, M),
        senders=s.senders.after_send(i, M),
        V=lambda p, a: If(p == i, V(a), s.V(p, a)),
        T=lambda x, a: If(x == M, steps("s2", V(a), IntVal(0)), s.T(x, a)),
    )
    return Action("send", And(s.pasts.may_send(i, M), s.senders.takes(i, M), is_broadcast(M)), after)


def ready(s: BSS, j: z3.ExprRef, M: z3.ExprRef, steps: Steps = ALL_STEPS) -> z3.BoolRef:
    """Return d1: M is its sender's next message, and j has delivered all that the sender had."""
    i = sender(M)
    return And(
        steps("d1 sender", s.T(M, i) == s.V(j, i) + 1, BoolVal(True)),
        steps("d1 others", ForAll([a], Implies(a != i, s.T(M, a) <= s.V(j, a))), BoolVal(True)),
    )


def rcv(s: BSS, j: z3.ExprRef, M: z3.ExprRef, steps: Steps = ALL_STEPS) -> Action:
    """Return the action in which j receives and delivers M."""
    V = lambda p, a: If(And(p == j, a == sender(M)), s.T(M, a), s.V(p, a))  # noqa: E731
    after = replace(s, pasts=s.pasts.after_delivery(j, M), V=steps("d3", V, s.V))
    return Action("delivery", And(undelivered(s.pasts, j, M), ready(s, j, M, steps)), after)


def facts(s: BSS) -> list[tuple[str, z3.BoolRef]]:
    """Return the invariant conjuncts: V(p, a) is the number of broadcasts of a in the causal past of p, and T(x, a) the
    number in the past of x, including x. A process has delivered every message to it in its past."""
    sent, past, delivered, count = s.pasts.sent, s.pasts.past, s.pasts.delivered, s.senders.count
    return [
        *s.senders.facts(sent),
        ("every message goes to all others", ForAll([x, d], Implies(sent(x), dest(x, d) == (d != sender(x))))),
        ("V counts messages sent", ForAll([p, a], And(s.V(p, a) >= 0, s.V(p, a) <= count(a)))),
        ("T counts messages sent",
         ForAll([x, a], Implies(sent(x), And(s.T(x, a) >= 0, s.T(x, a) <= count(a))))),
        ("V counts all own messages", ForAll([p], s.V(p, p) == count(p))),
        ("T has the number of its message", ForAll([x], Implies(sent(x), s.T(x, sender(x)) == number(x)))),
        ("V is the past", ForAll([p, m], Implies(sent(m), past(p, m) == (number(m) <= s.V(p, sender(m)))))),
        ("T is the past of the message, and the message",
         ForAll([x, m], Implies(And(sent(x), sent(m)),
                                Or(m == x, hb(m, x)) == (number(m) <= s.T(x, sender(m)))))),
        ("what a process knows to be sent to it is delivered",
         ForAll([p, m], Implies(And(past(p, m), dest(m, p)), delivered(p, m, p)))),
        ("causal order", s.pasts.causal_order()),
    ]  # fmt: skip


S = arbitrary(BSS)

INDUCTION = WitnessedInduction(
    "BSS", S, (*MESSAGE_AXIOMS, *NUMBER_AXIOMS), initial, with_pasts(facts), send_or_deliver(snd, rcv)
)
HYPOTHESES = INDUCTION.hypotheses
ASSUMPTIONS = (
    RELIABLE,
    "one group: every message goes to all other processes; the own copy is delivered at the send (BSS-1a)",
)


def safety_and_liveness(steps: Steps) -> Iterable[Condition]:
    """Yield the conditions for causal order, which is part of the invariant, and for liveness.

    Liveness: let M be due at j. For any process a, let `awaited` be the number of its broadcasts that precede M.
    - The last of them, M1, has been sent. It precedes M, so it is in the past of j.
    - V counts that past, so j's clock has reached `awaited`.
    - M itself is undelivered, so j's clock for the sender is below M's timestamp, and hence exactly one below.
    - These bounds are the delivery condition d1, so j can deliver M.

    Two more conditions say that no copy is delivered twice and that a send is never blocked.
    """
    yield delivered_in_order("BSS: M2 is delivered at j, M1 goes to j and was sent before M2", INDUCTION)
    due = is_due(S.pasts, j, M)
    given = (*HYPOTHESES, due)
    awaited = z3.If(a == sender(M), S.T(M, a) - 1, S.T(M, a))
    is_last = And(S.pasts.sent(M1), sender(M1) == a, number(M1) == awaited)
    pick_last = (S.senders.nth(a, awaited) == M1, awaited >= 1)
    yield Condition("BSS: the last message that d1 waits for is a message", (*given, *pick_last), is_last)
    yield Condition("BSS: it is known at j", (*given, is_last), S.pasts.past(j, M1))
    clock = select_facts(facts(S), "V counts messages sent", "V is the past")
    hypotheses = (*clock, Implies(awaited >= 1, And(is_last, S.pasts.past(j, M1))))
    yield Condition("BSS: what is due is delivered by the count", hypotheses, awaited <= S.V(j, a))
    M_not_counted = S.V(j, sender(M)) < S.T(M, sender(M))
    yield Condition("BSS: the copy itself is not", given, M_not_counted)
    others = ForAll([a], Implies(a != sender(M), S.T(M, a) <= S.V(j, a)))
    next_one = S.V(j, sender(M)) == S.T(M, sender(M)) - 1
    guard = rcv(S, j, M, steps).guard
    yield Condition("BSS: a copy is delivered once", (guard,), undelivered(S.pasts, j, M))
    yield Condition("BSS: what is due is ready", (due, others, next_one), guard)
    to_others = ForAll([d], dest(M, d) == (d != i))
    sends = (S.pasts.may_send(i, M), S.senders.takes(i, M), to_others)
    yield Condition("BSS: no send waits", sends, snd(S, i, M, steps).guard)


def clocks_exact(steps: Steps) -> Iterable[Condition]:
    """Yield the conditions that the clocks count exactly the messages in the causal past."""
    exact = S.pasts.past(p, m) == (number(m) <= S.V(p, sender(m)))
    yield Condition("BSS: V", (*HYPOTHESES, S.pasts.sent(m)), exact)
    exact = Or(m == x, hb(m, x)) == (number(m) <= S.T(x, sender(m)))
    yield Condition("BSS: T", (*HYPOTHESES, S.pasts.sent(m), S.pasts.sent(x)), exact)


def send_step(process: z3.ExprRef, message: z3.ExprRef) -> Step[BSS]:
    """Return the step in which `process` sends `message`."""
    return lambda s: snd(s, process, message)


def deliver_step(process: z3.ExprRef, message: z3.ExprRef, without: str) -> Step[BSS]:
    """Return the step that delivers `message` while skipping the test labelled `without`."""
    return lambda s: rcv(s, process, message, omitting(without))


# In the refuting runs, messages are given as name=(sender, destinations).
refute_sender_only = order_refutation(
    INDUCTION,
    interpretation_of(A=(3, {1, 2}), B=(1, {2, 3})),
    [send_step(P3, A), deliver_step(P1, A, "d1 others"), send_step(P1, B), deliver_step(P2, B, "d1 others")],
    "BSS-5b: P2 does not deliver B before A",
)
refute_others_only = order_refutation(
    INDUCTION,
    interpretation_of(A=(1, {2, 3}), B=(1, {2, 3})),
    [send_step(P1, A), send_step(P1, B), deliver_step(P2, B, "d1 sender")],
    "BSS-5c: P2 does not deliver B before A",
)
BROADCAST = ("--dests", "broadcast")
SOURCE = "Birman, Schiper, Stephenson 1991, in the form of models/pseudocode.md"
# Of the two weaker delivery tests, BSS-5b tests only the sender's component, and BSS-5c only the others.
THEOREMS = (
    Theorem("C-B-1-BSS", SOURCE, "BSS, one group: safety and liveness", rests_on=(INDUCTION,),
            conditions=safety_and_liveness, assumptions=ASSUMPTIONS, on_paper=("minimal", "fairness"), steps=LABELS,
            witness=waiting_copy("BSS", INDUCTION, rcv),
            formula="causal order; a copy in transit whose predecessors at its destination are delivered passes d1"),
    Theorem("C-BSS-ONE", SOURCE, "V[k] counts the broadcasts of k in the past, and T those and the message itself",
            rests_on=(INDUCTION,), conditions=clocks_exact, assumptions=ASSUMPTIONS),
    unsafe_reading("BSS", ASSUMPTIONS, "BSS-5b", steps=4, conditions=refute_sender_only, options=BROADCAST),
    unsafe_reading("BSS", ASSUMPTIONS, "BSS-5c", steps=3, conditions=refute_others_only, options=BROADCAST),
)  # fmt: skip
