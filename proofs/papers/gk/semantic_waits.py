"""Proof of which messages a copy must wait for under semantic order, in any algorithm.

Semantic order delivers a message only after those on which its send depends. The theorem is about the copy of one
message M to a process j. It is necessary and sufficient that this copy waits for the `required` messages: the latest
ones to j on which M depends, unless their delivery happened before M's send. Example: P1 sends a, b and M to j, and
each depends on the one before. Then b is required, and a is not, since b waits for it.

m, n and x range over messages; hb(m, n) says that m happened before n, and dest(m, j) that m is addressed to j. S is an
arbitrary state, of which only the deliveries matter.
"""

from collections.abc import Iterable

import z3
from z3 import And, Const, ForAll, Function, Implies, Not, Or

from ...framework.conditions import Condition
from ...framework.pasts import (
    delivered_before,
    dest,
    hb,
)
from ...framework.small_models import size_limit
from ...framework.steps import Steps
from ...framework.symbols import M1, Bool, M, Message, Relation, j, m, n, x
from ...framework.theorem import Theorem
from .gk_ks import SOURCE, S, is_maximal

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
    in_order(lambda m: S.has_delivered(j, m)),
    ForAll([m], Implies(delivered_before(M, m, j), S.has_delivered(j, m))),
    ForAll([m], Implies(required(m), waits_for(m))),
    passes(lambda m: S.has_delivered(j, m)),
    is_maximal(lambda m: And(precedes(m), Not(S.has_delivered(j, m))), Const("last", Message)),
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
    """Yield the conditions that waiting for the `required` messages is sufficient and necessary for semantic order. For
    necessity, j delivers all of M's predecessors except M1, and then M."""

    def all_but_M1(m: z3.ExprRef) -> z3.BoolRef:
        return Or(delivered_before(M, m, j), And(precedes(m), m != M1))

    yield Condition("the required messages are enough", ENOUGH, S.has_delivered(j, M1))
    yield Condition("the others can be delivered without a required one", LACKING, in_order(all_but_M1))
    yield Condition("then M overtakes it", LACKING, And(passes(all_but_M1), precedes(M1), Not(all_but_M1(M1))))


THEOREMS = (
    Theorem(
        "C-GK-KS-exact",
        SOURCE,
        "under semantic order it is necessary and sufficient that a copy waits for the latest messages to its "
        "destination on which it depends, unless their delivery happened before its send",
        conditions=necessary_and_sufficient,
        witness=lambda: [
            ("a copy can wait for enough", (*ENOUGH, *size_limit())),
            ("or for too little", (*LACKING, *size_limit())),
        ],
        assumptions=("reliable, unordered channels", "a copy waits only for messages on which it depends"),
        on_paper=("maximal", "minimal", "cut", "script"),
        formula="about one delivery, and what the copy says about its own destination",
    ),
)
