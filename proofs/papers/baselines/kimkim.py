"""Proofs for the causal broadcast of Kim and Kim (ICOIN 1996), for any number of processes.

A broadcast names only its *direct predecessors*: the messages of its causal past that no other message of that past
follows. Example: P1 broadcasts a; P2 delivers it and broadcasts b; P3 delivers both and broadcasts c. Then c names only
b, since b itself waits for a. A process keeps the direct predecessors of its next message in the set DP.

Z3 proves that deliveries are in causal order (safety), that a message can be delivered once its predecessors are
(liveness), that DP is exactly as described, and that one half of the delivery test is redundant. The idea: every
message of the past is in DP or precedes a member of DP, its `top`. A receiver that has delivered the direct
predecessors has therefore delivered the whole past.

The sender's own copy is delivered within the send.
"""

from collections.abc import Iterable
from dataclasses import dataclass, replace

import z3
from z3 import And, BoolVal, ForAll, Function, If, Implies, Not, Or

from ...framework.conditions import Condition
from ...framework.counting import NUMBER_AXIOMS, Int, Number, SenderCounts, a, number
from ...framework.pasts import MESSAGE_AXIOMS, Pasts, dest, hb, is_due, sender, undelivered
from ...framework.safety import RELIABLE, delivered_in_order, send_or_deliver, waiting_copy
from ...framework.small_models import WitnessedInduction, select_facts
from ...framework.steps import ALL_STEPS, Action, Steps
from ...framework.symbols import M1, Bool, M, Message, Process, Relation, Table, arbitrary, d, i, j, m, n, p, symbol, x
from ...framework.theorem import Theorem

LABELS = ("s1 attach", "s2", "s2 DP", "d1 sender", "d1 others", "d2 count", "d3 remove", "d3 add")
"""The steps of models/pseudocode.md: s1 attaches DP, s2 updates the sender's V and DP, d1 is the delivery test, d2
counts the delivery, and d3 updates the receiver's DP."""


top_before = Function("top_before", Message, Message, Message)
"""top_before(x, m): the value of `top` at the sender of x just before it sends x."""


@dataclass(frozen=True)
class KimKim:
    """The state of all processes and messages, as Z3 functions."""

    pasts: Pasts  # ghost: the sends and deliveries that each process causally knows
    senders: SenderCounts  # ghost: count(a) is the number of messages sent by a, and nth(a, v) the v-th of them
    top: Table = symbol(Process, Message, Message)  # ghost, (p, m): a message in DP of p that is m or follows m
    # (p, a): the vector clock, which counts the broadcasts of a that p has sent or delivered
    V: Number = symbol(Process, Process, Int)
    DP: Relation = symbol(Process, Message, Bool)  # (p, m): m is a direct predecessor of p's next message
    DPM: Relation = symbol(Message, Message, Bool)  # (x, m): message x carries m as a direct predecessor


def initial(s: KimKim) -> z3.BoolRef:
    """Return the initial condition: no event has happened, and all variables are zero or empty."""
    nothing = And(ForAll([p, a], s.V(p, a) == 0), ForAll([p, m], Not(s.DP(p, m))))
    return And(s.pasts.initially(), s.senders.initially(), nothing)


def snd(s: KimKim, i: z3.ExprRef, M: z3.ExprRef, steps: Steps = ALL_STEPS) -> Action:
    """Return the action in which i broadcasts M. Step s1 gives M its number."""
    counted = lambda p, a: If(And(p == i, a == i), s.V(i, i) + 1, s.V(p, a))  # noqa: E731
    only_M = lambda p, m: If(p == i, m == M, s.DP(p, m))  # noqa: E731
    after = replace(
        s,
        pasts=s.pasts.after_send(i, M),
        senders=s.senders.after_send(i, M),
        top=lambda p, m: If(p == i, M, s.top(p, m)),
        V=steps("s2", counted, s.V),
        DP=steps("s2 DP", only_M, s.DP),
        DPM=lambda x, m: If(x == M, steps("s1 attach", s.DP(i, m), BoolVal(False)), s.DPM(x, m)),
    )
    to_all = ForAll([d], dest(M, d) == (d != i))
    tops = ForAll([m], top_before(M, m) == s.top(i, m))
    return Action("send", And(s.pasts.may_send(i, M), s.senders.takes(i, M), to_all, tops), after)


def ready(s: KimKim, j: z3.ExprRef, M: z3.ExprRef, steps: Steps = ALL_STEPS) -> z3.BoolRef:
    """Return d1: M is its sender's next message, and j has counted its direct predecessors."""
    return And(
        steps("d1 sender", s.V(j, sender(M)) == number(M) - 1, BoolVal(True)),
        steps("d1 others", ForAll([m], Implies(s.DPM(M, m), s.V(j, sender(m)) >= number(m))), BoolVal(True)),
    )


def rcv(s: KimKim, j: z3.ExprRef, M: z3.ExprRef, steps: Steps = ALL_STEPS) -> Action:
    """Return the action in which j receives and delivers M."""

    def DP(m: z3.ExprRef) -> z3.BoolRef:
        left = steps("d3 remove", And(s.DP(j, m), Not(s.DPM(M, m))), s.DP(j, m))
        return steps("d3 add", Or(left, m == M), left)

    counted = lambda p, a: If(And(p == j, a == sender(M)), number(M), s.V(p, a))  # noqa: E731
    after = replace(
        s,
        pasts=s.pasts.after_delivery(j, M),
        # M takes the place of its direct predecessors in DP, so it becomes the top of all that they were the top of.
        top=lambda p, m: If(And(p == j, Or(m == M, s.DPM(M, s.top(j, m)))), M, s.top(p, m)),
        V=steps("d2 count", counted, s.V),
        DP=lambda p, m: If(p == j, DP(m), s.DP(p, m)),
    )
    return Action("delivery", And(undelivered(s.pasts, j, M), ready(s, j, M, steps)), after)


def facts(s: KimKim) -> list[tuple[str, z3.BoolRef]]:
    """Return the invariant conjuncts that V counts the causal past and DP holds its maximal messages."""
    sent, past, delivered, count = s.pasts.sent, s.pasts.past, s.pasts.delivered, s.senders.count
    top, top_x = s.top(p, m), top_before(x, m)
    return [
        *s.senders.facts(sent),
        ("every message goes to all others", ForAll([x, d], Implies(sent(x), dest(x, d) == (d != sender(x))))),
        ("V counts messages sent", ForAll([p, a], And(s.V(p, a) >= 0, s.V(p, a) <= count(a)))),
        ("V counts all own messages", ForAll([p], s.V(p, p) == count(p))),
        ("V is the past", ForAll([p, m], Implies(sent(m), past(p, m) == (number(m) <= s.V(p, sender(m)))))),
        ("DP has known messages", ForAll([p, m], Implies(s.DP(p, m), past(p, m)))),
        ("DPM has messages known before", ForAll([x, m], Implies(And(sent(x), s.DPM(x, m)), hb(m, x)))),
        ("no known message follows one of DP",
         ForAll([p, m, n], Implies(And(s.DP(p, m), past(p, n)), Not(hb(m, n))))),
        ("no message known before follows one of DPM",
         ForAll([x, m, n], Implies(And(sent(x), s.DPM(x, m), hb(n, x)), Not(hb(m, n))))),
        ("DP has the same or a later message",
         ForAll([p, m], Implies(past(p, m), And(s.DP(p, top), Or(m == top, hb(m, top)))))),
        ("DPM has the same or a later message",
         ForAll([x, m], Implies(And(sent(x), hb(m, x)), And(s.DPM(x, top_x), Or(m == top_x, hb(m, top_x)))))),
        ("what a process knows to be sent to it is delivered",
         ForAll([p, m], Implies(And(past(p, m), dest(m, p)), delivered(p, m, p)))),
        ("causal order", s.pasts.causal_order()),
    ]  # fmt: skip


def invariant(s: KimKim) -> list[tuple[str, z3.BoolRef]]:
    """Return the inductive invariant: the conjuncts about causal pasts and those of `facts`."""
    return [*s.pasts.basic_facts(), *facts(s)]


S = arbitrary(KimKim)

INDUCTION = WitnessedInduction(
    "Kim-Kim",
    S,
    (*MESSAGE_AXIOMS, *NUMBER_AXIOMS),
    initial,
    invariant,
    send_or_deliver(snd, rcv),
    lemmas={"delivery": lambda s: [
        ("the messages of DPM above what happened before the send are known",
         ForAll([m], Implies(hb(m, M), s.pasts.past(j, top_before(M, m))))),
        ("what happened before the send of a copy that passes d1 is known",
         ForAll([m], Implies(hb(m, M), s.pasts.past(j, m)))),
        ("what of it is in DP is its own top, and so in DPM",
         ForAll([m], Implies(And(s.DP(j, m), hb(m, M)), m == top_before(M, m)))),
        ("the copy itself is not known", Not(s.pasts.past(j, M))),
    ]},
)  # fmt: skip
HYPOTHESES = INDUCTION.hypotheses
ASSUMPTIONS = (RELIABLE, "one group: every message goes to all other processes; the own copy is delivered at the send")


def safety_and_liveness(steps: Steps) -> Iterable[Condition]:
    """Yield the conditions for causal order, and that a copy passes d1 once its predecessors are delivered.

    Liveness: if M is due at j, its predecessors are in the past of j, so V counts them. They include the messages of
    DPM and the sender's previous message, while M itself is not counted. Together these give d1.
    """
    past = S.pasts.past
    yield delivered_in_order("Kim-Kim: M2 is delivered at j, M1 goes to j and was sent before M2", INDUCTION)
    due = is_due(S.pasts, j, M)
    given = (*HYPOTHESES, due)
    yield Condition("Kim-Kim: what is due is known", (*given, hb(M1, M)), past(j, M1))
    counted = S.V(j, sender(M1)) >= number(M1)
    yield Condition("Kim-Kim: and counted", (*HYPOTHESES, S.pasts.sent(M1), past(j, M1)), counted)
    yield Condition("Kim-Kim: so are the messages of DPM", (*given, S.DPM(M, M1)), hb(M1, M))
    pick_previous = (S.senders.nth(sender(M), number(M) - 1) == M1, number(M) >= 2)
    previous = And(hb(M1, M), sender(M1) == sender(M), number(M1) == number(M) - 1)
    yield Condition("Kim-Kim: the sender's message before M happened before it", (*given, *pick_previous), previous)
    yield Condition("Kim-Kim: and M is not counted", given, S.V(j, sender(M)) < number(M))
    others = ForAll([m], Implies(S.DPM(M, m), S.V(j, sender(m)) >= number(m)))
    next_one = S.V(j, sender(M)) == number(M) - 1
    guard = rcv(S, j, M, steps).guard
    yield Condition("Kim-Kim: a copy is delivered once", (guard,), undelivered(S.pasts, j, M))
    yield Condition("Kim-Kim: what is due is ready", (due, others, next_one), guard)
    to_others = ForAll([d], dest(M, d) == (d != i))
    tops = ForAll([m], top_before(M, m) == S.top(i, m))
    sends = (S.pasts.may_send(i, M), S.senders.takes(i, M), to_others, tops)
    yield Condition("Kim-Kim: no send waits", sends, snd(S, i, M, steps).guard)


def sender_test_redundant(steps: Steps) -> Iterable[Condition]:
    """Yield the conditions that a copy whose direct predecessors are counted is its sender's next message."""
    direct = ForAll([m], Implies(S.DPM(M, m), S.V(j, sender(m)) >= number(m)))
    given = (*HYPOTHESES, undelivered(S.pasts, j, M), direct)
    # Any predecessor M1 of M is, or precedes, a direct one. That one is in j's past, and so M1 is too.
    direct_one = top_before(M, M1)
    follows_M1 = And(S.DPM(M, direct_one), S.pasts.sent(direct_one), Or(direct_one == M1, hb(M1, direct_one)))
    M1_precedes = (*HYPOTHESES, S.pasts.sent(M), hb(M1, M))
    yield Condition("Kim-Kim: DPM has the same or a later message", M1_precedes, follows_M1)
    yield Condition("Kim-Kim: which is known", (*given, follows_M1), S.pasts.past(j, direct_one))
    closed = select_facts(invariant(S), "pasts are closed")
    suffices = (*closed, follows_M1, S.pasts.past(j, direct_one))
    yield Condition("Kim-Kim: DPM suffices", suffices, S.pasts.past(j, M1))


def predecessors_exact(steps: Steps) -> Iterable[Condition]:
    """Yield the condition that DP holds exactly the maximal messages of the causal past."""
    maximal = And(S.pasts.past(p, m), ForAll([n], Not(And(S.pasts.past(p, n), hb(m, n)))))
    yield Condition("Kim-Kim: DP", HYPOTHESES, S.DP(p, m) == maximal)


SOURCE = "Kim, Kim 1996, in the form of models/pseudocode.md"
THEOREMS = (
    Theorem("C-B-1-KimKim", SOURCE, "Kim-Kim: safety and liveness", rests_on=(INDUCTION,),
            conditions=safety_and_liveness, assumptions=ASSUMPTIONS, on_paper=("minimal", "fairness"),
            steps=tuple(label for label in LABELS if label != "d1 sender"),
            witness=waiting_copy("Kim-Kim", INDUCTION, rcv),
            formula="causal order; a copy in transit whose predecessors at its destination are delivered passes d1"),
    Theorem("C-KK-1", SOURCE, "DP has the messages of the past that no other message of the past follows",
            rests_on=(INDUCTION,), conditions=predecessors_exact, assumptions=ASSUMPTIONS),
    Theorem("C-KK-2", SOURCE, "the test of DP suffices: a copy that passes it is the next of its sender",
            rests_on=(INDUCTION,), conditions=sender_test_redundant, assumptions=ASSUMPTIONS,
            formula="all that was sent before a copy whose direct predecessors are counted is known at its "
                    "destination"),
)  # fmt: skip
