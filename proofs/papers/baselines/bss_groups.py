"""The Birman-Schiper-Stephenson (BSS) algorithm for overlapping groups (ACM TOCS 9(3), 1991) as a Z3 transition system.

It covers any number of processes and groups, with the default readings BSS-1a and BSS-3a. A message goes to the other
members of its group; `place(m)` is its index among its sender's messages there. Step d2 is the delivery itself, and the
sender's own copy takes no separate step. Labels such as d1 are steps of the pseudo-code in models/README.md. `pasts`
defines the shared symbols (`hb`, `dest`).
"""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass, replace

import z3
from z3 import And, BoolVal, ForAll, Function, If, Implies, IntVal, Not, Or

from precede.proofs.framework.counting import Int, Number, a, larger, v
from precede.proofs.framework.pasts import (
    Bool,
    Message,
    Pasts,
    Process,
    before,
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

LABELS = ("s1", "s2", "d1 (1)", "d1 (2)", "d1 (3)", "d3")

Group = z3.DeclareSort("Group")
g = z3.Const("g", Group)
member = Function("member", Group, Process, Bool)
group = Function("group", Message, Group)
place = Function("place", Message, Int)

GROUP_AXIOMS = (
    ("a message goes to the other members of its group",
     ForAll([m, d], dest(m, d) == And(member(group(m), d), d != sender(m)))),
    ("senders are members", ForAll([m], member(group(m), sender(m)))),
    ("a sender's messages in a group are in order",
     ForAll([m, n], Implies(And(before(m, n), group(m) == group(n)), place(m) < place(n)))),
)  # fmt: skip
"""The axioms about groups and their messages."""


@dataclass(frozen=True)
class BSSGroups:
    """The state. Ghosts: pasts; count(a, g), the number of messages of a in g; nth(a, g, v), the v-th of them. V(p, g,
    a): the vector clock of p for group g. T(x, g, a): the timestamps that x carries."""

    pasts: Pasts
    count: Number
    nth: Callable[..., z3.ExprRef]
    V: Number
    T: Number


def some_state() -> BSSGroups:
    """Return an arbitrary state, made of uninterpreted functions."""
    return BSSGroups(
        some_pasts(),
        Function("count_in", Process, Group, Int),
        Function("nth_in", Process, Group, Int, Message),
        Function("V_in", Process, Group, Process, Int),
        Function("T_in", Message, Group, Process, Int),
    )


def initial(s: BSSGroups) -> z3.BoolRef:
    """Return the initial condition: no event has happened, and all variables are zero or empty."""
    return And(s.pasts.initially(), ForAll([p, g, a], And(s.count(a, g) == 0, s.V(p, g, a) == 0)))


def snd(s: BSSGroups, i: z3.ExprRef, M: z3.ExprRef, steps: Steps = ALL_STEPS) -> Action:
    """Return the action in which i sends M to its group."""
    k = group(M)

    def V(g: z3.ExprRef, a: z3.ExprRef) -> z3.ArithRef:
        return steps("s1", If(And(a == i, g == k), s.V(i, g, a) + 1, s.V(i, g, a)), s.V(i, g, a))

    after = replace(
        s,
        pasts=s.pasts.after_send(i, M),
        count=lambda a, g: If(And(a == i, g == k), s.count(a, g) + 1, s.count(a, g)),
        nth=lambda a, g, v: If(And(a == i, g == k, v == s.count(a, g) + 1), M, s.nth(a, g, v)),
        V=lambda p, g, a: If(p == i, V(g, a), s.V(p, g, a)),
        T=lambda x, g, a: If(x == M, steps("s2", V(g, a), IntVal(0)), s.T(x, g, a)),
    )
    return Action("send", And(s.pasts.may_send(i, M), place(M) == s.count(i, k) + 1), after)


def in_transit(s: BSSGroups, j: z3.ExprRef, M: z3.ExprRef) -> z3.BoolRef:
    """Return the formula: the copy of M to j is sent and not yet delivered."""
    return And(s.pasts.sent(M), dest(M, j), Not(s.pasts.delivered(j, M, j)))


def ready(s: BSSGroups, j: z3.ExprRef, M: z3.ExprRef, steps: Steps = ALL_STEPS) -> z3.BoolRef:
    """Return d1: M is its sender's next in the group, and j has all that the sender knew in j's groups."""
    i, k = sender(M), group(M)
    reached = s.T(M, g, a) <= s.V(j, g, a)
    return And(
        steps("d1 (1)", s.T(M, k, i) == s.V(j, k, i) + 1, BoolVal(True)),
        steps("d1 (2)", ForAll([g, a], Implies(And(g == k, a != i, member(g, a)), reached)), BoolVal(True)),
        steps("d1 (3)", ForAll([g, a], Implies(And(g != k, member(g, j), member(g, a)), reached)), BoolVal(True)),
    )


def rcv(
    s: BSSGroups,
    j: z3.ExprRef,
    M: z3.ExprRef,
    steps: Steps = ALL_STEPS,
    groups: Callable[[z3.ExprRef], z3.BoolRef] = lambda g: BoolVal(True),
) -> Action:
    """Return the action in which j delivers M. `groups` selects the vectors that d3 merges (BSS-3c)."""
    V = lambda p, g, a: If(And(p == j, groups(g)), larger(s.V(p, g, a), s.T(M, g, a)), s.V(p, g, a))  # noqa: E731
    after = replace(s, pasts=s.pasts.after_delivery(j, M), V=steps("d3", V, s.V))
    return Action("delivery", And(in_transit(s, j, M), ready(s, j, M, steps)), after)


def facts(s: BSSGroups) -> list[tuple[str, z3.BoolRef]]:
    """Return the invariant conjuncts that relate the clocks to the causal pasts."""
    sent, past, delivered = s.pasts.sent, s.pasts.past, s.pasts.delivered
    vth = s.nth(a, g, v)
    return [
        ("messages have a place",
         ForAll([m], Implies(sent(m), And(place(m) >= 1, place(m) <= s.count(sender(m), group(m)))))),
        ("no place is empty",
         ForAll([a, g, v], Implies(And(v >= 1, v <= s.count(a, g)),
                                   And(sent(vth), sender(vth) == a, group(vth) == g, place(vth) == v)))),
        ("V counts messages sent", ForAll([p, g, a], And(s.V(p, g, a) >= 0, s.V(p, g, a) <= s.count(a, g)))),
        ("T counts messages sent",
         ForAll([x, g, a], Implies(sent(x), And(s.T(x, g, a) >= 0, s.T(x, g, a) <= s.count(a, g))))),
        ("V counts all own messages", ForAll([p, g], s.V(p, g, p) == s.count(p, g))),
        ("T has the place of its message", ForAll([x], Implies(sent(x), s.T(x, group(x), sender(x)) == place(x)))),
        ("V counts the known messages",
         ForAll([p, m], Implies(sent(m), past(p, m) == (place(m) <= s.V(p, group(m), sender(m)))))),
        ("T counts the messages known before, and the message",
         ForAll([x, m], Implies(And(sent(x), sent(m)),
                                Or(m == x, hb(m, x)) == (place(m) <= s.T(x, group(m), sender(m)))))),
        ("what a process knows to be sent to it is delivered",
         ForAll([p, m], Implies(And(past(p, m), dest(m, p)), delivered(p, m, p)))),
        ("causal order", s.pasts.causal_order()),
    ]  # fmt: skip
