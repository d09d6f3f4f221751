"""Proof that Kshemkalyani-Singhal (KS) for broadcasts is safe, live and equivalent to Birman-Schiper-Stephenson (BSS).

The idea: if every message goes to everyone, only the newest known message of each sender needs a KS entry. The log thus
shrinks to a vector clock: LOG(p, a) = 2 says that p knows the first two broadcasts of a.

This is the special case of Section 7.1 of the paper, for any number of processes. A copy carries the sender's LOG under
the name O_M. Z3 proves the inductive invariant that LOG and O_M count exactly the causal past. Causal order (safety)
and that a copy can be delivered once its predecessors are (liveness) follow, and so does the equivalence, since the
vector clocks of BSS count the same.
"""

from collections.abc import Iterable
from dataclasses import dataclass, replace

import z3
from z3 import And, BoolVal, ForAll, If, Implies, IntVal

from ...framework.conditions import Condition
from ...framework.counting import NUMBER_AXIOMS, Int, Number, SenderCounts, a, larger, number
from ...framework.pasts import MESSAGE_AXIOMS, Pasts, dest, hb, sender, undelivered
from ...framework.safety import RELIABLE, delivered_in_order, send_or_deliver, with_pasts
from ...framework.small_models import WitnessedInduction, select_facts
from ...framework.steps import ALL_STEPS, Action, Steps
from ...framework.symbols import M1, M, Message, Process, arbitrary, d, j, m, p, symbol, x
from ...framework.theorem import Theorem
from ..baselines import bss

LABELS = ("SND(2)", "SND(4)", "RCV(1)", "RCV(2)", "RCV(3)", "RCV(4)")
"""The paper's steps. A send attaches LOG (2) and counts itself (4). A receipt waits (1), records the delivery in SR
(2), counts the message in O_M (3) and merges that into LOG (4)."""


@dataclass(frozen=True)
class KSBroadcast:
    """The state of all processes and messages, as Z3 functions."""

    pasts: Pasts  # ghost: the sends and deliveries that each process causally knows
    senders: SenderCounts  # ghost: count(a) is the number of messages sent by a, and nth(a, v) the v-th of them
    LOG: Number = symbol(Process, Process, Int)  # (p, a): the number of the newest message of a that p knows
    SR: Number = symbol(Process, Process, Int)  # (p, a): the number of the last message of a that p has delivered
    O: Number = symbol(Message, Process, Int)  # (x, a): O_M, the LOG that message x carries


def initial(s: KSBroadcast) -> z3.BoolRef:
    """Return the initial condition: no event has happened, and all variables are zero or empty."""
    clocks = ForAll([p, a], And(s.LOG(p, a) == 0, s.SR(p, a) == 0))
    return And(s.pasts.initially(), s.senders.initially(), clocks)


def snd(s: KSBroadcast, j: z3.ExprRef, M: z3.ExprRef, steps: Steps = ALL_STEPS) -> Action:
    """Return the action SND: j broadcasts M with its LOG, and then advances its own clock in LOG."""
    LOG = lambda p, a: If(And(p == j, a == j), number(M), s.LOG(p, a))  # noqa: E731
    after = replace(
        s,
        pasts=s.pasts.after_send(j, M),
        senders=s.senders.after_send(j, M),
        LOG=steps("SND(4)", LOG, s.LOG),
        O=lambda x, a: If(x == M, steps("SND(2)", s.LOG(j, a), IntVal(0)), s.O(x, a)),
    )
    return Action("SND", And(s.pasts.may_send(j, M), s.senders.takes(j, M), bss.is_broadcast(M)), after)


def ready(s: KSBroadcast, j: z3.ExprRef, M: z3.ExprRef) -> z3.BoolRef:
    """Return the delivery condition RCV(1): j has delivered the broadcasts of others that the copy counts."""
    return ForAll([a], Implies(a != j, s.O(M, a) <= s.SR(j, a)))


def rcv(s: KSBroadcast, j: z3.ExprRef, M: z3.ExprRef, steps: Steps = ALL_STEPS) -> Action:
    """Return the action RCV: j receives and delivers M."""
    SR = lambda p, a: If(And(p == j, a == sender(M)), number(M), s.SR(p, a))  # noqa: E731

    def O(a: z3.ExprRef) -> z3.ArithRef:
        return steps("RCV(3)", If(a == sender(M), number(M), s.O(M, a)), s.O(M, a))

    LOG = lambda p, a: If(p == j, larger(s.LOG(j, a), O(a)), s.LOG(p, a))  # noqa: E731
    after = replace(
        s,
        pasts=s.pasts.after_delivery(j, M),
        LOG=steps("RCV(4)", LOG, s.LOG),
        SR=steps("RCV(2)", SR, s.SR),
    )
    return Action("RCV", And(undelivered(s.pasts, j, M), steps("RCV(1)", ready(s, j, M), BoolVal(True))), after)


def facts(s: KSBroadcast) -> list[tuple[str, z3.BoolRef]]:
    """Return the invariant conjuncts that relate the clocks to the causal pasts."""
    sent, past, delivered, count = s.pasts.sent, s.pasts.past, s.pasts.delivered, s.senders.count
    return [
        *s.senders.facts(sent),
        ("every message goes to all others", ForAll([x, d], Implies(sent(x), dest(x, d) == (d != sender(x))))),
        ("LOG has clocks of messages sent", ForAll([p, a], And(s.LOG(p, a) >= 0, s.LOG(p, a) <= count(a)))),
        ("SR has clocks of messages sent", ForAll([p, a], And(s.SR(p, a) >= 0, s.SR(p, a) <= count(a)))),
        ("O_M has clocks of messages sent",
         ForAll([x, a], Implies(sent(x), And(s.O(x, a) >= 0, s.O(x, a) <= count(a))))),
        ("LOG has the own clock", ForAll([p], s.LOG(p, p) == count(p))),
        ("O_M has the clock before its own", ForAll([x], Implies(sent(x), s.O(x, sender(x)) == number(x) - 1))),
        ("LOG is the past", ForAll([p, m], Implies(sent(m), past(p, m) == (number(m) <= s.LOG(p, sender(m)))))),
        ("O_M is the past of the message",
         ForAll([x, m], Implies(And(sent(x), sent(m)), hb(m, x) == (number(m) <= s.O(x, sender(m)))))),
        ("the first SR[a] messages of a are delivered",
         ForAll([p, m], Implies(And(sent(m), sender(m) != p),
                                delivered(p, m, p) == (number(m) <= s.SR(p, sender(m)))))),
        ("what a process knows to be sent to it is delivered",
         ForAll([p, m], Implies(And(past(p, m), dest(m, p)), delivered(p, m, p)))),
        ("causal order", s.pasts.causal_order()),
    ]  # fmt: skip


S = arbitrary(KSBroadcast)
INDUCTION = WitnessedInduction(
    "KS, broadcast", S, (*MESSAGE_AXIOMS, *NUMBER_AXIOMS), initial, with_pasts(facts), send_or_deliver(snd, rcv)
)
HYPOTHESES = INDUCTION.hypotheses


def safety_and_liveness(steps: Steps) -> Iterable[Condition]:
    """Yield the conditions for causal order, and that RCV(1) holds once a copy's predecessors are delivered.

    Liveness: each clock in O_M numbers a predecessor M1 of M. Once M is due, that is, j has delivered all its
    predecessors, SR has reached that clock.
    """
    delivered = S.pasts.delivered
    yield delivered_in_order("KS, broadcast: M is delivered before M'", INDUCTION)
    due = ForAll([m], Implies(And(hb(m, M), dest(m, j)), delivered(j, m, j)))
    given = (*HYPOTHESES, undelivered(S.pasts, j, M), due, a != j, S.O(M, a) >= 1, S.senders.nth(a, S.O(M, a)) == M1)
    is_predecessor = And(S.pasts.sent(M1), sender(M1) == a, number(M1) == S.O(M, a), hb(M1, M))
    yield Condition("KS, broadcast: the clock in O_M is that of a message", given, is_predecessor)
    yield Condition("KS, broadcast: what is due is ready", (*given, is_predecessor), S.O(M, a) <= S.SR(j, a))


KS_CLOCK_FACTS = select_facts(
    facts(S), "LOG has clocks of messages sent", "LOG is the past",
    "O_M has clocks of messages sent", "O_M is the past of the message", "O_M has the clock before its own",
)  # fmt: skip
BSS_CLOCK_FACTS = select_facts(
    bss.facts(bss.S), "V counts messages sent", "V is the past", "T counts messages sent",
    "T is the past of the message, and the message", "T has the number of its message",
)  # fmt: skip
"""The conjuncts of each algorithm's invariant that say what its clocks count."""


def same_as_bss(steps: Steps) -> Iterable[Condition]:
    """Yield the conditions that LOG is the vector clock of BSS, and O_M its timestamp without the send itself. Both
    count the same causal past, so each counts the last message that the other counts, and neither exceeds the other."""
    # In BSS, V is the vector clock of a process. The timestamp T of a message also counts that message.
    vector = If(a == sender(M), bss.S.T(M, a) - 1, bss.S.T(M, a))
    clocks = {"O_M": S.O(M, a), "T": vector, "LOG": S.LOG(p, a), "V": bss.S.V(p, a)}
    for left, right in (("O_M", "T"), ("LOG", "V"), ("T", "O_M"), ("V", "LOG")):  # each equality as two inequalities
        clock, other_clock = clocks[left], clocks[right]
        given = (*KS_CLOCK_FACTS, *BSS_CLOCK_FACTS, S.pasts.sent(M), clock >= 1)
        last_is_M1 = And(S.pasts.sent(M1), sender(M1) == a, number(M1) == clock)
        numbered = select_facts(facts(S), "no number is left out")
        nth = (*given, *numbered, S.senders.nth(a, clock) == M1)
        yield Condition(f"KS-24: the last that {left} counts is a message", nth, last_is_M1)
        yield Condition(f"KS-24: {left} is not more than {right}", (*given, last_is_M1), clock <= other_clock)


SOURCE = "Kshemkalyani, Singhal 1998, Section 7.1, broadcast"
ASSUMPTIONS = (RELIABLE, "every message goes to all others (KS-24a)")
THEOREMS = (
    Theorem("C-KS-SC-BROADCAST", SOURCE, "broadcast: causal order with one clock value per sender, O(n)",
            rests_on=(INDUCTION,), conditions=safety_and_liveness, assumptions=ASSUMPTIONS,
            on_paper=("minimal", "fairness"), steps=LABELS,
            formula="causal order; a copy whose predecessors are delivered passes RCV(1); O_M is one number a process"),
    Theorem("C-KS-SC-VECTORS", SOURCE, "the broadcast case is equivalent to vector timestamps",
            rests_on=(INDUCTION, bss.INDUCTION), conditions=same_as_bss, assumptions=ASSUMPTIONS,
            formula="in the same run, LOG is the vector V of BSS, and O_M its timestamp without the message itself"),
)  # fmt: skip
