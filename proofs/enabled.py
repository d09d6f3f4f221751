"""Algorithm-independent formulas for when a delivery must be enabled, and when it must not be."""

from __future__ import annotations

import z3
from z3 import And, ForAll, Implies, Not, Or

from .pasts import Message, Pasts, Process, dest, hb, m, p


def undelivered(pasts: Pasts, j: z3.ExprRef, M: z3.ExprRef) -> z3.BoolRef:
    """Return the formula: M is sent to j and not yet delivered there. Every delivery guard must imply it."""
    return And(pasts.sent(M), dest(M, j), Not(pasts.delivered(j, M, j)))


def is_due(pasts: Pasts, j: z3.ExprRef, M: z3.ExprRef) -> z3.BoolRef:
    """Return the formula: M is undelivered at j, and all its causal predecessors to j are delivered."""
    return And(undelivered(pasts, j, M), ForAll([m], Implies(And(hb(m, M), dest(m, j)), pasts.delivered(j, m, j))))


def waiting_formulas(pasts: Pasts, j: z3.ExprRef, M: z3.ExprRef, guard: z3.BoolRef) -> tuple[z3.BoolRef, ...]:
    """Return formulas for a non-vacuity check: M waits at j, with at most two processes and two messages."""
    other, first = z3.Const("other", Process), z3.Const("first", Message)
    few = (ForAll([p], Or(p == j, p == other)), ForAll([m], Or(m == M, m == first)))
    return undelivered(pasts, j, M), Not(guard), *few
