"""Proofs that `gk_ks` implements semantic order, and of what a copy must wait for under that order in any protocol.

The theorems are ours. They answer the suggestion in Section 3.2 of Gambhire and Kshemkalyani. `S` is an arbitrary
state, and `HYPOTHESES` is the invariant in that state.
"""

from __future__ import annotations

from collections.abc import Iterable

import z3
from z3 import And, Const, ForAll, Function, Implies, Not, Or

from precede.proofs.framework.conditions import Condition
from precede.proofs.framework.pasts import (
    MESSAGE_AXIOMS,
    Bool,
    Message,
    Relation,
    before,
    delivered_before,
    dest,
    hb,
    is_due,
    m,
    n,
    sender,
    x,
)
from precede.proofs.framework.safety import M1, M2, M, i, j
from precede.proofs.framework.small_models import SmallInduction, size_limit
from precede.proofs.framework.steps import Action, Steps
from precede.proofs.framework.theorem import NamedFormulas, Theorem
from . import gk_ks

S = gk_ks.some_state()


def delivery_lemmas(s: gk_ks.GKKS, action: Action) -> NamedFormulas:
    """Return the lemmas that a copy passes the delivery condition only after its predecessors."""
    if action.name != "a delivery":
        return ()
    return (
        ("all that SP knows is delivered", ForAll([m], Implies(And(s.SP(M, m), dest(m, j)), s.has(j, m)))),
        ("older copies are delivered", ForAll([m], Implies(And(before(m, M), dest(m, j)), s.has(j, m)))),
    )


INDUCTION = SmallInduction(
    "GK on KS",
    S,
    MESSAGE_AXIOMS,
    gk_ks.initial,
    gk_ks.invariant,
    lambda s, steps: (gk_ks.send(s, j, M, steps), gk_ks.receive(s, j, M, steps)),
    delivery_lemmas,
)
HYPOTHESES = INDUCTION.hypotheses


def correctness(steps: Steps) -> Iterable[Condition]:
    """Yield safety, liveness and size. M2 is the send at MCV; by g1, M depends only on M2 and its past."""
    at_MCV = And(gk_ks.moves(M2), Or(M2 == M, before(M2, M)))
    depends = And(Or(M1 == M2, hb(M1, M2)), dest(M1, j))
    yield Condition("semantic order", (*HYPOTHESES, S.has(j, M), at_MCV, depends), S.has(j, M1))
    yield Condition(
        "a copy that is due is received", (*HYPOTHESES, is_due(S.pasts, j, M)), gk_ks.receive(S, j, M, steps).guard
    )
    for name, owner in (("PREV", i), ("LOG", i), ("SP", M), ("SL", M)):
        D = S.log(name, owner).D
        two = (S.pasts.sent(M), sender(M1) == sender(M2), D(M1, j), D(M2, j))
        yield Condition(f"{name} names a destination once for each sender", (*HYPOTHESES, *two), M1 == M2)


sem = Function("semantically_before", Message, Message, Bool)
"""sem(m, x): the send of x depends on the send of m."""
waits_for = Function("waits_for", Message, Bool)
"""waits_for(m): j holds back the copy of M until m is delivered."""


def in_order(delivered: Relation) -> z3.BoolRef:
    """Return the formula: this set of deliveries at j is closed under semantic dependency."""
    return ForAll([m, n], Implies(And(delivered(n), sem(m, n), dest(m, j)), delivered(m)))


def precedes(first: z3.ExprRef) -> z3.BoolRef:
    """Return the formula: semantic order requires j to deliver `first` before M."""
    return And(sem(first, M), dest(first, j))


def required(first: z3.ExprRef) -> z3.BoolRef:
    """Return the formula: `first` is a latest message that must precede M, not known delivered at M's send."""
    return And(precedes(first), Not(delivered_before(M, first, j)), ForAll([n], Not(And(precedes(n), sem(first, n)))))


def passes(delivered: Relation) -> z3.BoolRef:
    """Return the formula: after these deliveries, j may deliver M."""
    return ForAll([m], Implies(waits_for(m), delivered(m)))


SEMANTIC_AXIOMS = (
    ForAll([m, n], Implies(sem(m, n), hb(m, n))),
    ForAll([m, n, x], Implies(And(sem(m, n), sem(n, x)), sem(m, x))),
)
ENOUGH = (
    *SEMANTIC_AXIOMS,
    in_order(lambda m: S.has(j, m)),
    ForAll([m], Implies(delivered_before(M, m, j), S.has(j, m))),
    ForAll([m], Implies(required(m), waits_for(m))),
    passes(lambda m: S.has(j, m)),
    gk_ks.is_maximal(lambda m: And(precedes(m), Not(S.has(j, m))), Const("last", Message)),
    precedes(M1),
)
"""Hypotheses: the run has kept semantic order, M waited for all required messages, and M1 must precede M."""
LACKING = (
    *SEMANTIC_AXIOMS,
    in_order(lambda m: delivered_before(M, m, j)),
    required(M1),
    ForAll([m], Implies(waits_for(m), And(precedes(m), m != M1))),
)
"""Hypotheses: M waits only for messages that must precede it, but not for the required message M1."""


def necessary_and_sufficient(steps: Steps) -> Iterable[Condition]:
    """Yield both directions. For necessity, j delivers all of M's predecessors except M1, and then M."""

    def others(m: z3.ExprRef) -> z3.BoolRef:
        return Or(delivered_before(M, m, j), And(precedes(m), m != M1))

    yield Condition("the required messages are enough", ENOUGH, S.has(j, M1))
    yield Condition("the others can be delivered without a required one", LACKING, in_order(others))
    yield Condition("then M overtakes it", LACKING, And(passes(others), precedes(M1), Not(others(M1))))


SOURCE = "ours, after Gambhire, Kshemkalyani 2000, Section 3.2"
THEOREMS = (
    Theorem(
        "C-GK-KS",
        SOURCE,
        "two logs of KS suffice for semantic order and delivery, and each names at most n^2 destinations",
        (INDUCTION,),
        correctness,
        assumptions=("reliable FIFO channels: the oldest ready copy is delivered first", "no process sends to itself"),
        on_paper=("maximal", "minimal", "fairness", "injection"),
        steps=gk_ks.LABELS,
        formula="a message is delivered after the send at its sender's event MCV and all that happened before it",
    ),
    Theorem(
        "C-GK-KS-exact",
        SOURCE,
        "under semantic order it is necessary and sufficient that a copy waits for the latest messages to its "
        "destination on which it depends, unless their delivery happened before its send",
        (),
        necessary_and_sufficient,
        lambda: [
            ("a copy can wait for enough", (*ENOUGH, *size_limit())),
            ("or for too little", (*LACKING, *size_limit())),
        ],
        assumptions=("reliable, unordered channels", "a copy waits only for messages on which it depends"),
        on_paper=("maximal", "minimal", "cut", "script"),
        formula="about one delivery, and what the copy says about its own destination",
    ),
)
