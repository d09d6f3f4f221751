"""The algorithm of Jang, Park, Cho and Yoon (IEEE FTDCS 1997, Section 4.2) as a Z3 transition system.

A process keeps its control information CI: a *tuple* per known message, whose set D lists the destinations that the
message must still reach. A copy carries the sender's tuples as CI_m, and in DC, its delivery constraints, the messages
to wait for. Example: P1 sends a to P3, and stores the tuple (a, {P3}). Its next message to P3 is told to wait for a,
and P3 is struck from the tuple, because waiting for the new message implies waiting for a.

This module has the two actions and the invariant, for any number of processes; `jang_theorems` proves it. Timestamps
are the order `before` of a sender's messages, so they need no counter. Where the paper is unclear, we follow the
defaults of models/jang.py.
"""

from dataclasses import dataclass, replace

import z3
from z3 import And, BoolVal, Const, Consts, Exists, ForAll, If, Implies, Not, Or

from ...framework.pasts import Pasts, before, dest, hb, newest_before, required_before, sender, undelivered
from ...framework.steps import ALL_STEPS, Action, Steps
from ...framework.symbols import Bool, Message, Process, Relation, Table, d, e, k, m, n, p, q, symbol, x

LABELS = (
    "S2 insert", "S2 strike", "S3", "S4", "S5",
    "R1", "R3", "R4 insert", "R4 strike", "R5 CI", "R5 CI_m", "R6 CI", "R6 CI_m", "R7", "R8", "R9",
)  # fmt: skip
"""The paper's steps, or parts of them: S for a send, and R for a receipt."""


listed = Const("left", Process)
later, newer, other, named = Consts("later newer other named", Message)
"""The steps' bound variables. They have separate names because steps are nested in other formulas."""


@dataclass(frozen=True)
class Jang:
    """The state of all processes and messages."""

    pasts: Pasts  # ghost: the sends and deliveries that each process causally knows
    tuple: Relation = symbol(Process, Message, Bool)  # (p, m): CI of p has a tuple for m
    D: Relation = symbol(Process, Message, Process, Bool, name="CI.D")  # (p, m, d): that tuple lists d
    CI_m: Relation = symbol(Message, Message, Bool)  # (x, m): the CI that all copies of x carry has a tuple for m
    D_m: Relation = symbol(Message, Message, Process, Bool, name="CI_m.D")  # (x, m, d): that tuple lists d
    DC: Relation = symbol(Message, Process, Message, Bool)  # (x, e, m): the copy of x to e waits for m
    has_DLV: Relation = symbol(Process, Process, Bool, name="heard")  # (p, q): p has delivered some message of q
    DLV: Table = symbol(Process, Process, Message)  # (p, q): the last of them, as a message

    def stores(self, p: z3.ExprRef, m: z3.ExprRef, d: z3.ExprRef) -> z3.BoolRef:
        """Return the formula: CI of p says that m must still reach d."""
        return And(self.tuple(p, m), self.D(p, m, d))


def initial(s: Jang) -> z3.BoolRef:
    """Return the initial condition: no event has happened, and all variables are zero or empty."""
    return And(s.pasts.initially(), ForAll([p, m], Not(s.tuple(p, m))), ForAll([p, q], Not(s.has_DLV(p, q))))


def prune(tuples: Relation, D: Relation) -> Relation:
    """Return the tuples of one CI without the empty ones, except each sender's latest (S3 and R9)."""
    return lambda m: And(
        tuples(m), Or(Exists([listed], D(m, listed)), Not(Exists([later], And(tuples(later), before(m, later)))))
    )


def send(s: Jang, i: z3.ExprRef, M: z3.ExprRef, steps: Steps = ALL_STEPS) -> Action:
    """Return the action SEND: i sends M to its destinations."""

    def CI(m: z3.ExprRef) -> z3.BoolRef:
        return s.tuple(i, m)

    # S2 moves each destination e of M out of the tuples and into DC of the copy to e.
    def constraints(e: z3.ExprRef, m: z3.ExprRef) -> z3.BoolRef:
        return steps("S2 insert", And(CI(m), s.D(i, m, e)), BoolVal(False))

    def D(m: z3.ExprRef, d: z3.ExprRef) -> z3.BoolRef:
        return steps("S2 strike", And(s.D(i, m, d), Not(dest(M, d))), s.D(i, m, d))

    # S3 drops empty tuples, S4 attaches the others, and S5 then stores the tuple of M.
    remaining = steps("S3", prune(CI, D), CI)

    def carried(m: z3.ExprRef) -> z3.BoolRef:
        return steps("S4", remaining(m), BoolVal(False))

    def tuples(m: z3.ExprRef) -> z3.BoolRef:
        return steps("S5", Or(m == M, remaining(m)), remaining(m))

    after = replace(
        s,
        pasts=s.pasts.after_send(i, M),
        tuple=lambda p, m: If(p == i, tuples(m), s.tuple(p, m)),
        D=lambda p, m, d: If(p == i, If(m == M, dest(M, d), D(m, d)), s.D(p, m, d)),
        CI_m=lambda x, m: If(x == M, carried(m), s.CI_m(x, m)),
        D_m=lambda x, m, d: If(x == M, D(m, d), s.D_m(x, m, d)),
        DC=lambda x, e, m: If(x == M, constraints(e, m), s.DC(x, e, m)),
    )
    return Action("SEND", And(s.pasts.may_send(i, M), Not(dest(M, i))), after)


def has_reached(s: Jang, i: z3.ExprRef, m: z3.ExprRef) -> z3.BoolRef:
    """Return the formula: the timestamp of m is at most DLV of its sender at i."""
    last = s.DLV(i, sender(m))
    return And(s.has_DLV(i, sender(m)), Or(m == last, before(m, last)))


def ready(s: Jang, i: z3.ExprRef, M: z3.ExprRef) -> z3.BoolRef:
    """Return the delivery condition R1: DLV has reached every message in the copy's DC."""
    return ForAll([named], Implies(s.DC(M, i, named), has_reached(s, i, named)))


def merge_tuples(s: Jang, i: z3.ExprRef, M: z3.ExprRef, steps: Steps = ALL_STEPS) -> tuple[Relation, Relation]:
    """Return the tuples of CI and their sets D after steps R4 to R7.

    R4 adds M's own tuple to CI_m. R5 drops a tuple if the other side lacks it but has a newer one of its sender
    (`CI_left` and `CI_m_left` remain). R6 intersects the sets D of common tuples, and R7 unites the two sides.
    """

    def CI(m: z3.ExprRef) -> z3.BoolRef:
        return s.tuple(i, m)

    def CI_m(m: z3.ExprRef) -> z3.BoolRef:
        return steps("R4 insert", Or(m == M, s.CI_m(M, m)), s.CI_m(M, m))

    def D_m(m: z3.ExprRef, d: z3.ExprRef) -> z3.BoolRef:
        return If(m == M, steps("R4 strike", And(dest(M, d), d != i), dest(M, d)), s.D_m(M, m, d))

    def CI_left(m: z3.ExprRef) -> z3.BoolRef:
        redundant = And(Not(CI_m(m)), Exists([newer], And(CI_m(newer), before(m, newer))))
        return steps("R5 CI", And(CI(m), Not(redundant)), CI(m))

    def CI_m_left(m: z3.ExprRef) -> z3.BoolRef:
        redundant = And(Not(CI(m)), Exists([newer], And(CI(newer), before(m, newer))))
        return steps("R5 CI_m", And(CI_m(m), Not(redundant)), CI_m(m))

    def tuples(m: z3.ExprRef) -> z3.BoolRef:
        return steps("R7", Or(CI_left(m), CI_m_left(m)), CI_left(m))

    def D(m: z3.ExprRef, d: z3.ExprRef) -> z3.BoolRef:
        common = steps("R6 CI", And(s.D(i, m, d), D_m(m, d)), s.D(i, m, d))
        both = steps("R6 CI_m", common, Or(common, D_m(m, d)))
        return If(And(CI_left(m), CI_m_left(m)), both, If(CI_left(m), s.D(i, m, d), D_m(m, d)))

    return tuples, D


def receive(s: Jang, i: z3.ExprRef, M: z3.ExprRef, steps: Steps = ALL_STEPS) -> Action:
    """Return the action RECEIVE: i receives and delivers M."""
    union, D_union = merge_tuples(s, i, M, steps)

    def D(m: z3.ExprRef, d: z3.ExprRef) -> z3.BoolRef:
        # R8 keeps a destination only in the newest of a sender's tuples that list it.
        in_newer_tuple = Exists([other], And(union(other), before(m, other), D_union(other, d)))
        return steps("R8", And(D_union(m, d), Not(in_newer_tuple)), D_union(m, d))

    tuples = steps("R9", prune(union, D), union)
    has_DLV = steps("R3", lambda p, q: Or(s.has_DLV(p, q), And(p == i, q == sender(M))), s.has_DLV)
    DLV = steps("R3", lambda p, q: If(And(p == i, q == sender(M)), M, s.DLV(p, q)), s.DLV)
    after = replace(
        s,
        pasts=s.pasts.after_delivery(i, M),
        tuple=lambda p, m: If(p == i, tuples(m), s.tuple(p, m)),
        D=lambda p, m, d: If(p == i, D(m, d), s.D(p, m, d)),
        has_DLV=has_DLV,
        DLV=DLV,
    )
    return Action("RECEIVE", And(undelivered(s.pasts, i, M), steps("R1", ready(s, i, M), BoolVal(True))), after)


def exactness(s: Jang) -> list[tuple[str, z3.BoolRef]]:
    """Return the invariant conjuncts that CI, CI_m, DC and DLV hold exactly the required information."""
    newest, newest_x = s.pasts.newest(p, sender(m)), newest_before(x, sender(m))
    sent_to = And(s.pasts.sent(x), dest(x, e))
    last = s.DLV(p, q)
    return [
        ("CI has tuples of known messages", ForAll([p, m], Implies(s.tuple(p, m), s.pasts.past(p, m)))),
        ("CI_m has tuples of known messages",
         ForAll([x, m], Implies(And(s.pasts.sent(x), s.CI_m(x, m)), hb(m, x)))),
        ("CI is exact",
         ForAll([p, m, d], And(s.tuple(p, m), s.D(p, m, d)) == s.pasts.required(p, m, d))),
        ("CI_m is exact",
         ForAll([x, m, d], Implies(s.pasts.sent(x), And(s.CI_m(x, m), s.D_m(x, m, d))
                                   == And(required_before(x, m, d), Not(dest(x, d)))))),
        ("DC is exact", ForAll([x, e, m], Implies(sent_to, s.DC(x, e, m) == required_before(x, m, e)))),
        ("CI has the latest message of every known sender",
         ForAll([p, m], Implies(s.pasts.past(p, m), s.tuple(p, newest)))),
        ("CI_m has the latest message of every known sender",
         ForAll([x, m], Implies(And(s.pasts.sent(x), hb(m, x)), s.CI_m(x, newest_x)))),
        ("DLV is a message that is delivered",
         ForAll([p, q], Implies(s.has_DLV(p, q), And(sender(last) == q, s.pasts.delivered(p, last, p))))),
        ("DLV has reached what is delivered",
         ForAll([p, m], Implies(s.pasts.delivered(p, m, p), has_reached(s, p, m)))),
        ("what DLV has reached is delivered",
         ForAll([p, m], Implies(And(has_reached(s, p, m), dest(m, p)), s.pasts.delivered(p, m, p)))),
        ("no process sends to itself", ForAll([x], Implies(s.pasts.sent(x), Not(dest(x, sender(x)))))),
        ("causal order", s.pasts.causal_order()),
    ]  # fmt: skip


def empty_tuples(s: Jang) -> list[tuple[str, z3.BoolRef]]:
    """Return the conjuncts about which tuples may be empty. S5 follows the pruning in S3, so the sender's own
    second-latest message may keep an empty tuple."""
    empty = lambda p, m: And(s.tuple(p, m), Not(Exists([d], s.D(p, m, d))))  # noqa: E731
    return [
        ("an empty tuple of CI is the latest of its sender, or the process's own",
         ForAll([p, m, n], Implies(And(empty(p, m), s.tuple(p, n), before(m, n)), sender(m) == p))),
        ("at most one tuple is later than an empty one",
         ForAll([p, m, n, k], Implies(And(empty(p, m), s.tuple(p, n), before(m, n), s.tuple(p, k), before(m, k)),
                                      n == k))),
        ("an empty tuple of CI_m is the latest of its sender",
         ForAll([x, m, n], Implies(And(s.pasts.sent(x), s.CI_m(x, m), s.CI_m(x, n), before(m, n)),
                                   Exists([d], s.D_m(x, m, d))))),
    ]  # fmt: skip


def invariant(s: Jang) -> list[tuple[str, z3.BoolRef]]:
    """Return the inductive invariant: causal pasts, `exactness` and `empty_tuples`."""
    return [*s.pasts.facts(), *exactness(s), *empty_tuples(s)]
