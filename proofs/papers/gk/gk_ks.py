"""Semantic order on the logs of Kshemkalyani-Singhal (`models/gk_ks.py`) as a Z3 transition system.

A log is modelled by the messages that it knows (those up to their sender's newest entry) and the destinations that it
lists for them. A comparison with the counter SR becomes a test whether a message is delivered, since each channel
delivers in order. The number of processes and the outcome of the test g1 are arbitrary. Labels such as d1 are steps of
the pseudo-code in models/README.md. `pasts` defines the shared symbols (`hb`, `dest`).
"""

from __future__ import annotations

from dataclasses import dataclass, replace
from functools import partial
from typing import NamedTuple

import z3
from z3 import And, BoolVal, Exists, ForAll, Function, If, Implies, Not, Or

from precede.proofs.framework.pasts import (
    Bool,
    Message,
    Pasts,
    Process,
    Relation,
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

LABELS = ("g2", "g3", "g4", "g6", "g8 LOG")

moves = Function("moves", Message, Bool)
"""moves(x): the test g1 is true at the send of x."""
last_missing = Function("last_missing", Message, Process, Message)


class Log(NamedTuple):
    """A log. knows(m): it knows message m. D(m, d): it says that m must still reach d."""

    knows: Relation
    D: Relation


@dataclass(frozen=True)
class GKKS:
    """The state: the logs PREV and LOG of each process, and their copies SP and SL on each message."""

    pasts: Pasts
    PREV: Relation
    PREV_D: Relation
    LOG: Relation
    LOG_D: Relation
    SP: Relation
    SP_D: Relation
    SL: Relation
    SL_D: Relation

    def log(self, name: str, owner: z3.ExprRef) -> Log:
        """Return the named log of a process or message."""
        return Log(partial(getattr(self, name), owner), partial(getattr(self, f"{name}_D"), owner))

    def with_log(self, name: str, owner: z3.ExprRef, new: Log) -> GKKS:
        """Return the state with that log replaced."""
        knows, D = getattr(self, name), getattr(self, f"{name}_D")
        changed: dict[str, Relation] = {
            name: lambda o, m: If(o == owner, new.knows(m), knows(o, m)),
            f"{name}_D": lambda o, m, d: If(o == owner, new.D(m, d), D(o, m, d)),
        }
        return replace(self, pasts=self.pasts, **changed)

    def has(self, j: z3.ExprRef, M: z3.ExprRef) -> z3.BoolRef:
        """Return the formula: M is delivered at j."""
        return self.pasts.delivered(j, M, j)

    def enforced(self, first: z3.ExprRef, M: z3.ExprRef) -> z3.BoolRef:
        """Return the order that the algorithm enforces: M's sender sent `first` earlier, or SP knows it."""
        return Or(before(first, M), self.SP(M, first))


def some_state() -> GKKS:
    """Return an arbitrary state, made of uninterpreted functions."""
    relations = []
    for name, owner in (("PREV", Process), ("LOG", Process), ("SP", Message), ("SL", Message)):
        relations += [
            Function(f"{name}_knows", owner, Message, Bool),
            Function(f"{name}_D", owner, Message, Process, Bool),
        ]
    return GKKS(some_pasts(), *relations)


def initial(s: GKKS) -> z3.BoolRef:
    """Return the initial condition: no event has happened, and all variables are zero or empty."""
    anything = Or(s.PREV(p, m), s.LOG(p, m), s.PREV_D(p, m, d), s.LOG_D(p, m, d))
    return And(s.pasts.initially(), ForAll([p, m, d], Not(anything)))


def send(s: GKKS, i: z3.ExprRef, M: z3.ExprRef, steps: Steps = ALL_STEPS) -> Action:
    """Return the action g1 to g5: i sends M."""
    moved = steps("g2", moves(M), BoolVal(False))
    PREV = Log(
        lambda m: If(moved, s.LOG(i, m), s.PREV(i, m)), lambda m, d: If(moved, s.LOG_D(i, m, d), s.PREV_D(i, m, d))
    )

    def D(m: z3.ExprRef, d: z3.ExprRef) -> z3.BoolRef:
        struck = steps("g3", And(dest(M, d), Or(PREV.knows(m), sender(m) == i)), BoolVal(False))
        return If(m == M, steps("g4", dest(M, d), BoolVal(False)), And(s.LOG_D(i, m, d), Not(struck)))

    LOG = Log(lambda m: Or(m == M, s.LOG(i, m)), D)
    after = s.with_log("PREV", i, PREV).with_log("LOG", i, LOG).with_log("SP", M, PREV).with_log("SL", M, LOG)
    guard = And(s.pasts.may_send(i, M), Not(dest(M, i)))
    return Action("a send", guard, replace(after, pasts=s.pasts.after_send(i, M)))


def ready(s: GKKS, j: z3.ExprRef, M: z3.ExprRef) -> z3.BoolRef:
    """Return the delivery condition g6: all messages that SP lists for j are delivered."""
    return ForAll([m], Implies(s.SP_D(M, m, j), s.has(j, m)))


def in_transit(s: GKKS, j: z3.ExprRef, M: z3.ExprRef) -> z3.BoolRef:
    """Return the formula: the copy of M to j is sent and not yet delivered."""
    return And(s.pasts.sent(M), dest(M, j), Not(s.has(j, M)))


def is_maximal(among: Relation, last: z3.ExprRef) -> z3.BoolRef:
    """Return the formula: if `among` is not empty, `last` is a member that happened before no other.

    Every finite set has such a message, so this excludes no run.
    """
    return ForAll([m], Implies(among(m), And(among(last), Not(hb(last, m)))))


def merge_logs(A: Log, B: Log) -> Log:
    """Merge two logs (g8), intersecting the destinations of messages that both know."""
    return Log(
        lambda m: Or(A.knows(m), B.knows(m)),
        lambda m, d: If(And(A.knows(m), B.knows(m)), And(A.D(m, d), B.D(m, d)), Or(A.D(m, d), B.D(m, d))),
    )


def receive(s: GKKS, j: z3.ExprRef, M: z3.ExprRef, steps: Steps = ALL_STEPS) -> Action:
    """Return the action g6 to g9: j delivers M, the oldest ready copy of its channel."""

    def without_delivered(L: Log) -> Log:
        return Log(L.knows, lambda m, d: And(L.D(m, d), Not(And(d == j, Or(m == M, s.has(j, m))))))

    PREV = merge_logs(s.log("PREV", j), s.log("SP", M))
    LOG = steps("g8 LOG", merge_logs(s.log("LOG", j), s.log("SL", M)), s.log("LOG", j))
    after = s.with_log("PREV", j, without_delivered(PREV)).with_log("LOG", j, without_delivered(LOG))
    guard = And(
        in_transit(s, j, M),
        steps("g6", ready(s, j, M), BoolVal(True)),
        ForAll([n], Implies(And(before(n, M), in_transit(s, j, n)), Not(ready(s, j, n)))),
        is_maximal(lambda m: And(s.SP(M, m), in_transit(s, j, m)), last_missing(M, j)),
    )
    return Action("a delivery", guard, replace(after, pasts=s.pasts.after_delivery(j, M)))


def facts_of_log(s: GKKS, name: str, owner: z3.ExprRef, exists: z3.BoolRef) -> list[tuple[str, z3.BoolRef]]:
    """Return the Propagation Constraints of KS for a log, with the enforced order as happened-before."""
    knows, D = s.log(name, owner)
    covers = And(knows(n), s.enforced(m, n), dest(n, d))
    left_out = And(exists, knows(m), dest(m, d), Not(D(m, d)), Not(s.has(d, m)))
    return [
        (f"{name} knows a prefix", ForAll([owner, m, n], Implies(And(exists, knows(n), hb(m, n)), knows(m)))),
        (f"{name} is true", ForAll([owner, m, d], Implies(And(exists, D(m, d)), And(knows(m), dest(m, d))))),
        (
            f"{name} leaves out only delivered and covered copies",
            ForAll([owner, m, d], Implies(left_out, Exists([n], covers))),
        ),
        (f"{name} has no covered copy", ForAll([owner, m, n, d], Implies(And(exists, covers), Not(D(m, d))))),
    ]


def invariant(s: GKKS) -> list[tuple[str, z3.BoolRef]]:
    """Return the inductive invariant: conjuncts about sends, deliveries and the contents of the logs."""
    sent, past, always = s.pasts.sent, s.pasts.past, BoolVal(True)
    return [
        *s.pasts.basic_facts(),
        ("LOG knows the past", ForAll([p, m], s.LOG(p, m) == past(p, m))),
        ("SL knows the past", ForAll([x, m], Implies(sent(x), s.SL(x, m) == Or(m == x, hb(m, x))))),
        ("PREV is within the past", ForAll([p, m], Implies(s.PREV(p, m), past(p, m)))),
        ("SP is within the past", ForAll([x, m], Implies(And(sent(x), s.SP(x, m)), hb(m, x)))),
        ("after g2, SP knows the past", ForAll([x, m], Implies(And(sent(x), moves(x), hb(m, x)), s.SP(x, m)))),
        ("PREV grows", ForAll([x, m], Implies(And(sent(x), s.SP(x, m)), s.PREV(sender(x), m)))),
        ("SP grows", ForAll([x, n, m], Implies(And(sent(x), before(n, x), s.SP(n, m)), s.SP(x, m)))),
        *facts_of_log(s, "PREV", p, always),
        *facts_of_log(s, "LOG", p, always),
        *facts_of_log(s, "SP", x, sent(x)),
        *facts_of_log(s, "SL", x, sent(x)),
        ("the enforced order", ForAll([x, m, d], Implies(And(s.has(d, x), s.enforced(m, x), dest(m, d)), s.has(d, m)))),
    ]
