"""Theorems about Birman-Schiper-Stephenson (BSS) with overlapping groups, whose transition system is `bss_groups`.

It is safe and live, its clocks are exact, and a receiver must merge the vectors of all groups. `S` is an arbitrary
state, and `HYPOTHESES` is the invariant in that state.
"""

from __future__ import annotations

from collections.abc import Iterable
from dataclasses import replace

import z3
from z3 import And, Consts, ForAll, If, Implies, Not, Or

from precede.proofs.framework.concrete_runs import P1, P2, P3, A, B, C, Step, interpretation_of, order_refutation
from precede.proofs.framework.conditions import Condition
from precede.proofs.framework.counting import a
from precede.proofs.framework.pasts import MESSAGE_AXIOMS, hb, is_due, m, p, sender, undelivered, x
from precede.proofs.framework.safety import M1, RELIABLE, M, delivered_in_order, i, j, send_or_deliver, with_pasts
from precede.proofs.framework.small_models import WitnessedInduction
from precede.proofs.framework.steps import ALL_STEPS, Steps
from precede.proofs.framework.theorem import Refutation, Theorem
from . import bss_groups as groups
from .bss_groups import Group, g, group, member, place

S = groups.some_state()

INDUCTION = WitnessedInduction(
    "BSS groups",
    S,
    (*MESSAGE_AXIOMS, *groups.GROUP_AXIOMS),
    groups.initial,
    with_pasts(groups.facts),
    send_or_deliver(groups.snd, groups.rcv),
    small=lambda s: And(ForAll([m], m == M), ForAll([p], Or(p == i, p == j)), ForAll([g], g == group(M))),
)
HYPOTHESES = INDUCTION.hypotheses
ASSUMPTIONS = (
    RELIABLE,
    "every message goes to one group, of which its sender is a member; its own copy is delivered at the send (BSS-1a)",
)


def safety_and_liveness(steps: Steps) -> Iterable[Condition]:
    """Yield the conditions for causal order, and that a copy passes d1 once its predecessors are delivered."""
    past = S.pasts.past
    yield delivered_in_order("BSS groups: M2 is delivered at j, M1 goes to j and was sent before M2", INDUCTION)
    due = is_due(S.pasts, j, M)
    here = (*HYPOTHESES, due, member(g, j))
    own = And(g == group(M), a == sender(M))
    count = If(own, S.T(M, g, a) - 1, S.T(M, g, a))
    named = And(S.pasts.sent(M1), sender(M1) == a, group(M1) == g, place(M1) == count)
    last = (S.nth(a, g, count) == M1, count >= 1)
    yield Condition("BSS groups: the last message that d1 waits for is a message", (*here, *last), named)
    yield Condition("BSS groups: it is known at j", (*here, named), past(j, M1))
    clock = (f for name, f in groups.facts(S) if name in ("V counts messages sent", "V counts the known messages"))
    hypotheses = (*clock, Implies(count >= 1, And(named, past(j, M1))))
    yield Condition("BSS groups: what is due is delivered by the count", hypotheses, count <= S.V(j, g, a))
    itself = S.V(j, group(M), sender(M)) < S.T(M, group(M), sender(M))
    yield Condition("BSS groups: the copy itself is not", here, itself)
    others = ForAll([g, a], Implies(And(member(g, j), Not(own)), S.T(M, g, a) <= S.V(j, g, a)))
    next_one = S.V(j, group(M), sender(M)) == S.T(M, group(M), sender(M)) - 1
    guard = groups.rcv(S, j, M, steps).guard
    yield Condition("BSS groups: a copy is delivered once", (guard,), undelivered(S.pasts, j, M))
    yield Condition("BSS groups: what is due is ready", (*HYPOTHESES, due, others, next_one), guard)
    sends = (S.pasts.may_send(i, M), place(M) == S.count(i, group(M)) + 1)
    yield Condition("BSS groups: no send waits", sends, groups.snd(S, i, M, steps).guard)


def clocks_exact(steps: Steps) -> Iterable[Condition]:
    """Yield the conditions that the clocks count exactly the messages in the causal past, in all groups."""
    known = S.pasts.past(p, m) == (place(m) <= S.V(p, group(m), sender(m)))
    yield Condition("BSS groups: V", (*HYPOTHESES, S.pasts.sent(m)), known)
    known = Or(m == x, hb(m, x)) == (place(m) <= S.T(x, group(m), sender(m)))
    yield Condition("BSS groups: T", (*HYPOTHESES, S.pasts.sent(m), S.pasts.sent(x)), known)


G12, G13, G23 = Consts("G12 G13 G23", Group)


def members(name: z3.ExprRef, ins: list[z3.ExprRef], out: z3.ExprRef) -> z3.BoolRef:
    """Return the formula: the group `name` contains the processes `ins`, and not `out`."""
    return And(*(member(name, one) for one in ins), Not(member(name, out)))


def refute_partial_merge() -> list[Condition]:
    """Refute BSS-3c: P1 sends A to P3 and B to P2. P2 ignores the vector of A's group, and its C overtakes A."""
    three = (members(G12, [P1, P2], P3), members(G13, [P1, P3], P2), members(G23, [P2, P3], P1))
    world = replace(interpretation_of(A=(1, {3}), B=(1, {2}), C=(2, {3})), others={Group: (G12, G13, G23)})
    steps: list[Step[groups.BSSGroups]] = [
        lambda s: groups.snd(s, P1, A), lambda s: groups.snd(s, P1, B),
        lambda s: groups.rcv(s, P2, B, ALL_STEPS, lambda g: member(g, P2)),
        lambda s: groups.snd(s, P2, C),
        lambda s: groups.rcv(s, P3, C, ALL_STEPS, lambda g: member(g, P3)),
    ]  # fmt: skip
    given = [("the members of a group", formula) for formula in three]
    return order_refutation(INDUCTION, world, steps, "BSS-3c: P3 does not deliver C before A", given)()


SOURCE = "Birman, Schiper, Stephenson 1991, in the form of models/README.md"
CHECK_ARGS = ("bss-groups", "--reading", "BSS-3c", "--processes", "3", "--sends", "3", "--dests", "unicast")
THEOREMS = (
    Theorem("C-B-1-BSS-groups", SOURCE, "BSS, overlapping groups: safety and liveness", (INDUCTION,),
            safety_and_liveness, assumptions=ASSUMPTIONS, on_paper=("minimal", "fairness"), steps=groups.LABELS,
            formula="causal order; a copy in transit whose predecessors at its destination are delivered passes d1"),
    Theorem("C-BSS-1", SOURCE, "V_g[x] counts the known messages of x in g", (INDUCTION,), clocks_exact,
            assumptions=ASSUMPTIONS, formula="and T_g[x] those known before the send, and the message itself"),
    Theorem("C-B-1-BSS-3c", "models/README.md",
            "BSS, overlapping groups, with the reading BSS-3c preserves causal order", assumptions=ASSUMPTIONS,
            refutation=Refutation(refute_partial_merge, CHECK_ARGS, 5)),
)  # fmt: skip
