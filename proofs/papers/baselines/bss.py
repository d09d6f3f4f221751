"""The Birman-Schiper-Stephenson (BSS) algorithm for one group (ACM TOCS 9(3), 1991) as a Z3 transition system.

It covers any number of processes, with the model's default readings (interpretations of ambiguous steps) BSS-1a, BSS-2a
and BSS-5a. Step d2 is the delivery itself, and the sender's own copy takes no separate step. Labels such as d1 are
steps of the pseudo-code in models/README.md. `pasts` defines the shared symbols (`hb`, `dest`).
"""

from __future__ import annotations

from dataclasses import dataclass, replace

import z3
from z3 import And, BoolVal, ForAll, Function, If, Implies, IntVal, Not, Or

from precede.proofs.framework.counting import Int, Number, SenderCounts, a, number, some_senders
from precede.proofs.framework.pasts import Message, Pasts, Process, d, dest, hb, m, p, sender, some_pasts, x
from precede.proofs.framework.steps import ALL_STEPS, Action, Steps

LABELS = ("s1", "s2", "d1 sender", "d1 others", "d3")


@dataclass(frozen=True)
class BSS:
    """The state: ghost `pasts` and `senders`, the vector clock V(p, a) of p, and the timestamp T(x, a) of x."""

    pasts: Pasts
    senders: SenderCounts
    V: Number
    T: Number


def some_state() -> BSS:
    """Return an arbitrary state, made of uninterpreted functions."""
    return BSS(some_pasts(), some_senders(), Function("V", Process, Process, Int), Function("T", Message, Process, Int))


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


def in_transit(s: BSS, j: z3.ExprRef, M: z3.ExprRef) -> z3.BoolRef:
    """Return the formula: the copy of M to j is sent and not yet delivered."""
    return And(s.pasts.sent(M), dest(M, j), Not(s.pasts.delivered(j, M, j)))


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
    return Action("delivery", And(in_transit(s, j, M), ready(s, j, M, steps)), after)


def facts(s: BSS) -> list[tuple[str, z3.BoolRef]]:
    """Return the invariant conjuncts that relate the clocks to the causal pasts."""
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
