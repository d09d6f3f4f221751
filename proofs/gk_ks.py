"""Semantic order on the logs of KS (`models/gk_ks.py`) as a transition system for any number of processes.

A log is given by what it says: which messages it knows (those up to the newest entry of their sender), and which
destinations it names for them. A comparison with SR is a test whether a message is delivered, because the invariant
shows that each channel delivers in order. The outcome of g1 is arbitrary here.
"""

from __future__ import annotations

from dataclasses import dataclass, replace
from functools import partial
from typing import NamedTuple

import z3
from z3 import And, BoolVal, Exists, ForAll, Function, If, Implies, Not, Or

from .pasts import Bool, Message, Pasts, Process, Relation, before, d, dest, hb, m, n, p, sender, some_pasts, x
from .steps import ALL_STEPS, Action, Steps

LABELS = ("g2", "g3", "g4", "g6", "g8 LOG")

moves = Function("moves", Message, Bool)
"""moves(x): g1 is true at the send of x."""
last_missing = Function("last_missing", Message, Process, Message)


class Log(NamedTuple):
    """knows(m): the log knows m. D(m, d): it says that d must still get m."""

    knows: Relation
    D: Relation


@dataclass(frozen=True)
class GKKS:
    """PREV and LOG of each process, and SP and SL, the same two on each message: each as the relations of `Log`."""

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
        """The log of this name, of a process or a message."""
        return Log(partial(getattr(self, name), owner), partial(getattr(self, f"{name}_D"), owner))

    def with_log(self, name: str, owner: z3.ExprRef, new: Log) -> GKKS:
        """The state in which that log is replaced."""
        knows, D = getattr(self, name), getattr(self, f"{name}_D")
        changed: dict[str, Relation] = {
            name: lambda o, m: If(o == owner, new.knows(m), knows(o, m)),
            f"{name}_D": lambda o, m, d: If(o == owner, new.D(m, d), D(o, m, d)),
        }
        return replace(self, pasts=self.pasts, **changed)

    def has(self, j: z3.ExprRef, M: z3.ExprRef) -> z3.BoolRef:
        """M is delivered at j."""
        return self.pasts.delivered(j, M, j)

    def enforced(self, first: z3.ExprRef, M: z3.ExprRef) -> z3.BoolRef:
        """The order that the algorithm keeps: `first` is an earlier message of M's sender, or PREV on M knows it."""
        return Or(before(first, M), self.SP(M, first))


def some_state() -> GKKS:
    """Any state."""
    relations = []
    for name, owner in (("PREV", Process), ("LOG", Process), ("SP", Message), ("SL", Message)):
        relations += [
            Function(f"{name}_knows", owner, Message, Bool),
            Function(f"{name}_D", owner, Message, Process, Bool),
        ]
    return GKKS(some_pasts(), *relations)


def initial(s: GKKS) -> z3.BoolRef:
    """Nothing has happened, and the logs are empty."""
    anything = Or(s.PREV(p, m), s.LOG(p, m), s.PREV_D(p, m, d), s.LOG_D(p, m, d))
    return And(s.pasts.initially(), ForAll([p, m, d], Not(anything)))


def send(s: GKKS, i: z3.ExprRef, M: z3.ExprRef, steps: Steps = ALL_STEPS) -> Action:
    """g1 to g5: i sends M."""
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
    """g6."""
    return ForAll([m], Implies(s.SP_D(M, m, j), s.has(j, m)))


def in_transit(s: GKKS, j: z3.ExprRef, M: z3.ExprRef) -> z3.BoolRef:
    """The copy of M to j is in transit."""
    return And(s.pasts.sent(M), dest(M, j), Not(s.has(j, M)))


def has_last(among: Relation, last: z3.ExprRef) -> z3.BoolRef:
    """If the set `among` has any message, `last` is one of them that happened before none of the others.

    Every finite set has such a message, so this restricts no run.
    """
    return ForAll([m], Implies(among(m), And(among(last), Not(hb(last, m)))))


def merged(A: Log, B: Log) -> Log:
    """g8."""
    return Log(
        lambda m: Or(A.knows(m), B.knows(m)),
        lambda m, d: If(And(A.knows(m), B.knows(m)), And(A.D(m, d), B.D(m, d)), Or(A.D(m, d), B.D(m, d))),
    )


def receive(s: GKKS, j: z3.ExprRef, M: z3.ExprRef, steps: Steps = ALL_STEPS) -> Action:
    """g6 to g9: j delivers M, the oldest copy of its channel that is ready."""

    def without_delivered(L: Log) -> Log:
        return Log(L.knows, lambda m, d: And(L.D(m, d), Not(And(d == j, Or(m == M, s.has(j, m))))))

    PREV = merged(s.log("PREV", j), s.log("SP", M))
    LOG = steps("g8 LOG", merged(s.log("LOG", j), s.log("SL", M)), s.log("LOG", j))
    after = s.with_log("PREV", j, without_delivered(PREV)).with_log("LOG", j, without_delivered(LOG))
    guard = And(
        in_transit(s, j, M),
        steps("g6", ready(s, j, M), BoolVal(True)),
        ForAll([n], Implies(And(before(n, M), in_transit(s, j, n)), Not(ready(s, j, n)))),
        has_last(lambda m: And(s.SP(M, m), in_transit(s, j, m)), last_missing(M, j)),
    )
    return Action("a delivery", guard, replace(after, pasts=s.pasts.after_delivery(j, M)))


def facts_of_log(s: GKKS, name: str, owner: z3.ExprRef, exists: z3.BoolRef) -> list[tuple[str, z3.BoolRef]]:
    """The Propagation Constraints of KS, with the enforced order in place of happened-before."""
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
    """The facts of pasts about sends and deliveries, and what the logs are."""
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
