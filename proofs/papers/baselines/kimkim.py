"""The algorithm of Kim and Kim (ICOIN 1996) as a Z3 transition system for any number of processes, with reading KK-1a.

DP is the set of direct predecessors of a process's next message. The ghost `top` maps each message of the past to a
message of DP that equals or follows it. Step d2 is the delivery with its count, and the sender's own copy takes no
separate step. Labels such as d1 are steps of the pseudo-code in models/README.md. `pasts` defines the shared symbols
(`hb`, `dest`).
"""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass, replace

import z3
from z3 import And, BoolVal, ForAll, Function, If, Implies, Not, Or

from precede.proofs.framework.counting import Int, Number, SenderCounts, a, number, some_senders
from precede.proofs.framework.pasts import (
    Bool,
    Message,
    Pasts,
    Process,
    Relation,
    d,
    dest,
    hb,
    m,
    n,
    p,
    sender,
    some_pasts,
    x,
)
from precede.proofs.framework.steps import ALL_STEPS, Action, Steps

LABELS = ("s1 attach", "s2", "s2 DP", "d1 sender", "d1 others", "d2 count", "d3 remove", "d3 add")


top_before = Function("top_before", Message, Message, Message)
"""top_before(x, m): the value of `top` at the sender of x just before it sends x."""


@dataclass(frozen=True)
class KimKim:
    """The state: the ghosts `pasts`, `senders` and `top`; the vector clock V(p, a) and direct predecessors DP(p, m) of
    p; and the direct predecessors DPM(x, m) that x carries."""

    pasts: Pasts
    senders: SenderCounts
    top: Callable[..., z3.ExprRef]
    V: Number
    DP: Relation
    DPM: Relation


def some_state() -> KimKim:
    """Return an arbitrary state, made of uninterpreted functions."""
    return KimKim(
        some_pasts(),
        some_senders(),
        Function("top", Process, Message, Message),
        Function("V", Process, Process, Int),
        Function("DP", Process, Message, Bool),
        Function("DPM", Message, Message, Bool),
    )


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


def in_transit(s: KimKim, j: z3.ExprRef, M: z3.ExprRef) -> z3.BoolRef:
    """Return the formula: the copy of M to j is sent and not yet delivered."""
    return And(s.pasts.sent(M), dest(M, j), Not(s.pasts.delivered(j, M, j)))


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
        top=lambda p, m: If(And(p == j, Or(m == M, s.DPM(M, s.top(j, m)))), M, s.top(p, m)),
        V=steps("d2 count", counted, s.V),
        DP=lambda p, m: If(p == j, DP(m), s.DP(p, m)),
    )
    return Action("delivery", And(in_transit(s, j, M), ready(s, j, M, steps)), after)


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
