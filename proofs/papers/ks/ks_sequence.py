"""Sequence numbers on non-FIFO channels (Kshemkalyani and Singhal 1998, Section 7.1; readings KS-31b and KS-31c).

Example: P1 numbers its messages to P2 as 1, 2, 3. If number 3 comes while P2 has seen only number 1, it is held back
until number 2 has arrived. KS needs no such test: message 2 happened before message 3, so 3 waits for it anyway.

Z3 proves both statements for any number of processes. First, the numbers make channels FIFO, if a copy counts as
arrived only when it is the next in sequence (our reading KS-31b). Second, a copy that passes RCV(1), the delivery
condition of the Kshemkalyani-Singhal algorithm (KS), is the next in sequence anyway (KS-31c).

`KS` is an arbitrary state of that algorithm, and `KS_KNOWN` its invariant.
"""

from collections.abc import Iterable
from dataclasses import dataclass, replace

import z3
from z3 import And, BoolVal, ForAll, If, Implies, Not, Or

from ...framework.conditions import Condition
from ...framework.counting import INDEX_AXIOMS, ChannelCounts, Int, Number, a, index
from ...framework.pasts import MESSAGE_AXIOMS, Pasts, before, dest, hb, sender
from ...framework.safety import RELIABLE, with_pasts
from ...framework.small_models import WitnessedInduction
from ...framework.steps import ALL_STEPS, Action, Steps
from ...framework.symbols import M1, Bool, M, Message, Process, Relation, arbitrary, d, i, j, m, n, symbol
from ...framework.theorem import Theorem
from . import ks, ks_safety
from .ks_safety import HYPOTHESES as KS_KNOWN
from .ks_safety import INDUCTION as KS_INDUCTION
from .ks_safety import NO_SELF
from .ks_safety import S as KS

LABELS = ("KS-31b",)
"""The test of the sequence number."""


@dataclass(frozen=True)
class Numbered:
    """The state of all channels, as Z3 functions."""

    pasts: Pasts  # ghost: the sends and deliveries that each process causally knows
    channels: ChannelCounts  # ghost: count(a, d) is the number of messages from a to d, and nth(a, d, v) the v-th
    # (d, a): the number of the last copy from a that has arrived at d in sequence
    last: Number = symbol(Process, Process, Int)
    arrived: Relation = symbol(Process, Message, Bool)  # (d, m): m has arrived at d


def initial(s: Numbered) -> z3.BoolRef:
    """Return the initial condition: no event has happened, and all variables are zero or empty."""
    nothing = And(ForAll([d, a], s.last(d, a) == 0), ForAll([d, m], Not(s.arrived(d, m))))
    return And(s.pasts.initially(), s.channels.initially(), nothing)


def send(s: Numbered, i: z3.ExprRef, M: z3.ExprRef, steps: Steps = ALL_STEPS) -> Action:
    """Return the action in which i sends M. The copy to d has the number index(M, d)."""
    after = replace(s, pasts=s.pasts.after_send(i, M), channels=s.channels.after_send(i, M))
    return Action("send", And(s.pasts.may_send(i, M), s.channels.takes(i, M)), after)


def arrive(s: Numbered, j: z3.ExprRef, M: z3.ExprRef, steps: Steps = ALL_STEPS) -> Action:
    """Return the action in which M arrives at j, as the next in sequence."""
    i = sender(M)
    in_sequence = steps("KS-31b", index(M, j) == s.last(j, i) + 1, BoolVal(True))
    after = replace(
        s,
        last=lambda d, a: If(And(d == j, a == i), index(M, j), s.last(d, a)),
        arrived=lambda d, m: Or(s.arrived(d, m), And(d == j, m == M)),
    )
    return Action("arrival", And(s.pasts.sent(M), dest(M, j), Not(s.arrived(j, M)), in_sequence), after)


def receive(s: Numbered, j: z3.ExprRef, M: z3.ExprRef, steps: Steps = ALL_STEPS) -> Action:
    """Return the action in which j delivers the arrived M, whenever an algorithm on top of the channels likes."""
    guard = And(s.arrived(j, M), dest(M, j), Not(s.pasts.delivered(j, M, j)))
    return Action("delivery", guard, replace(s, pasts=s.pasts.after_delivery(j, M)))


def facts(s: Numbered) -> list[tuple[str, z3.BoolRef]]:
    """Return the invariant conjuncts that exactly a prefix of each channel has arrived."""
    sent, delivered = s.pasts.sent, s.pasts.delivered
    return [
        *s.channels.facts(sent),
        ("numbers in sequence are those of messages",
         ForAll([d, a], And(s.last(d, a) >= 0, s.last(d, a) <= s.channels.count(a, d)))),
        ("what arrives was sent", ForAll([d, m], Implies(s.arrived(d, m), And(sent(m), dest(m, d))))),
        ("the first messages of a channel have arrived",
         ForAll([d, m], Implies(And(sent(m), dest(m, d)), s.arrived(d, m) == (index(m, d) <= s.last(d, sender(m)))))),
        ("what is delivered has arrived", ForAll([d, m], Implies(delivered(d, m, d), s.arrived(d, m)))),
    ]  # fmt: skip


S = arbitrary(Numbered)
INDUCTION = WitnessedInduction(
    "sequence numbers",
    S,
    (*MESSAGE_AXIOMS, *INDEX_AXIOMS),
    initial,
    with_pasts(facts),
    lambda s, steps: (send(s, i, M, steps), arrive(s, j, M, steps), receive(s, j, M, steps)),
)
HYPOTHESES = INDUCTION.hypotheses


def channels_are_fifo(steps: Steps) -> Iterable[Condition]:
    """Yield the conditions that channels are FIFO and that the next copy of a channel can always arrive."""
    fifo = (*HYPOTHESES, S.arrived(j, n), before(m, n), dest(m, j))
    yield Condition("KS-31b: copies arrive in the order of their channel", fifo, S.arrived(j, m))
    earlier = ForAll([m], Implies(And(before(m, M), dest(m, j)), S.arrived(j, m)))
    # Name the channel's previous message M1. It has arrived, so the receiver's counter is just below M's number.
    previous_is_M1 = S.channels.nth(sender(M), j, index(M, j) - 1) == M1
    is_next = (*HYPOTHESES, S.pasts.sent(M), dest(M, j), Not(S.arrived(j, M)), earlier, previous_is_M1)
    previous_sent = Implies(index(M, j) > 1, And(S.pasts.sent(M1), dest(M1, j), sender(M1) == sender(M),
                                       index(M1, j) == index(M, j) - 1))  # fmt: skip
    yield Condition("KS-31b: the number before is that of a message", is_next, previous_sent)
    yield Condition("KS-31b: the next copy of a channel can arrive", (*is_next, previous_sent), arrive(S, j, M).guard)


def numbers_not_needed(steps: Steps) -> Iterable[Condition]:
    """Yield the conditions that a copy which passes RCV(1) is already the next of its channel."""
    delivery = ks.rcv(KS, j, M, steps)
    given = (*KS_KNOWN, delivery.guard)
    for name, formula in ks_safety.delivery_lemmas(KS):
        yield Condition(f"KS-31c: {name}", given, formula)
        given = (*given, formula)
    earlier = (*given, before(m, M), dest(m, j))
    yield Condition("KS-31c: an earlier message of the channel happened before", earlier, hb(m, M))
    yield Condition("KS-31c: it is delivered", (*earlier, hb(m, M)), KS.pasts.delivered(j, m, j))


SOURCE = "Kshemkalyani, Singhal 1998, Section 7.1, non-FIFO channels"
THEOREMS = (
    Theorem("C-KS-SC-SEQUENCE", SOURCE, "sequence numbers and a vector of the last in sequence make channels FIFO",
            rests_on=(INDUCTION,), conditions=channels_are_fifo, assumptions=(RELIABLE,), on_paper=("fairness",),
            steps=LABELS,
            formula="copies arrive in the order of their channel, and the next one always can (KS-31b), whatever the "
                    "algorithm that delivers them"),
    Theorem("C-KS-SC-NONFIFO", SOURCE, "KS guarantees CO where channels are not FIFO, with sequence numbers",
            rests_on=(KS_INDUCTION,), conditions=numbers_not_needed, assumptions=(RELIABLE, NO_SELF), steps=("RCV(1)",),
            formula="KS keeps causal order without them, and RCV(1) implies the test of the number: what passes RCV(1) "
                    "is the next of its channel (KS-31c)"),
)  # fmt: skip
