"""Proof that `models/gk_ks.py` implements semantic order with the logs of Kshemkalyani and Singhal (KS).

Semantic order delivers a message only after those on which its send depends, not after its whole causal past. A log
lists, for each known message, the destinations that it must still reach. Each process has two: LOG for its causal past,
and PREV for the part that receivers must wait for. Example: P1 sends a to P2, which enters LOG. If its next send b
depends on a (the test g1), PREV becomes LOG, and b tells its receiver that a must come first at P2. A message carries
both logs of its sender, as SP (PREV) and SL (LOG).

The theorem is ours; it answers a suggestion in Section 3.2 of Gambhire and Kshemkalyani.

The number of processes and the outcome of g1 are arbitrary. The paper's vector MCV, which bounds what a send may depend
on, appears here as the last send of a process at which g1 was true. Each channel delivers in order, so a comparison
with the model's delivery counter becomes a test whether a message is delivered.
"""

from collections.abc import Iterable
from dataclasses import dataclass, replace
from functools import partial
from typing import NamedTuple

import z3
from z3 import And, BoolVal, Exists, ForAll, Function, If, Implies, Not, Or

from ...framework.conditions import Condition
from ...framework.pasts import (
    MESSAGE_AXIOMS,
    Pasts,
    before,
    dest,
    hb,
    is_due,
    sender,
    undelivered,
)
from ...framework.small_models import SmallInduction
from ...framework.steps import ALL_STEPS, Action, Steps
from ...framework.symbols import M1, M2, Bool, M, Message, Process, Relation, arbitrary, d, i, j, m, n, p, symbol, x
from ...framework.theorem import NamedFormulas, Theorem

LABELS = ("g2", "g3", "g4", "g6", "g8 LOG")
"""The steps of models/pseudocode.md: g2 sets PREV to LOG, g3 and g4 enter a send in LOG, g6 is the delivery test, and
g8 merges the logs."""

moves = Function("moves", Message, Bool)
"""moves(x): the test g1 is true at the send of x."""
last_missing = Function("last_missing", Message, Process, Message)
"""last_missing(x, d): a causally maximal message that SP of x knows and that is in transit to d, if any."""


class Log(NamedTuple):
    """A log. knows(m): it knows message m. D(m, d): it says that m must still reach d."""

    knows: Relation
    D: Relation


@dataclass(frozen=True)
class GKKS:
    """The state. Each log is a pair of relations, such as PREV and PREV_D, for the two fields of `Log`."""

    pasts: Pasts  # ghost: the sends and deliveries that each process causally knows
    PREV: Relation = symbol(Process, Message, Bool, name="PREV_knows")  # what receivers must wait for
    PREV_D: Relation = symbol(Process, Message, Process, Bool)
    LOG: Relation = symbol(Process, Message, Bool, name="LOG_knows")  # of a process: its causal past
    LOG_D: Relation = symbol(Process, Message, Process, Bool)
    SP: Relation = symbol(Message, Message, Bool, name="SP_knows")  # of a message: PREV of its sender
    SP_D: Relation = symbol(Message, Message, Process, Bool)
    SL: Relation = symbol(Message, Message, Bool, name="SL_knows")  # of a message: LOG of its sender
    SL_D: Relation = symbol(Message, Message, Process, Bool)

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

    def has_delivered(self, j: z3.ExprRef, M: z3.ExprRef) -> z3.BoolRef:
        """Return the formula: M is delivered at j."""
        return self.pasts.delivered(j, M, j)

    def enforced(self, first: z3.ExprRef, M: z3.ExprRef) -> z3.BoolRef:
        """Return the order that the algorithm enforces: M's sender sent `first` earlier, or SP knows it."""
        return Or(before(first, M), self.SP(M, first))


def initial(s: GKKS) -> z3.BoolRef:
    """Return the initial condition: no event has happened, and all variables are zero or empty."""
    anything = Or(s.PREV(p, m), s.LOG(p, m), s.PREV_D(p, m, d), s.LOG_D(p, m, d))
    return And(s.pasts.initially(), ForAll([p, m, d], Not(anything)))


def send(s: GKKS, i: z3.ExprRef, M: z3.ExprRef, steps: Steps = ALL_STEPS) -> Action:
    """Return the action g1 to g5: i sends M."""
    g1_is_true = steps("g2", moves(M), BoolVal(False))
    PREV = Log(
        lambda m: If(g1_is_true, s.LOG(i, m), s.PREV(i, m)),
        lambda m, d: If(g1_is_true, s.LOG_D(i, m, d), s.PREV_D(i, m, d)),
    )

    def D(m: z3.ExprRef, d: z3.ExprRef) -> z3.BoolRef:
        # Unlike in KS, M replaces only the messages that it will wait for: those of PREV, and its sender's own.
        covered_by_M = steps("g3", And(dest(M, d), Or(PREV.knows(m), sender(m) == i)), BoolVal(False))
        return If(m == M, steps("g4", dest(M, d), BoolVal(False)), And(s.LOG_D(i, m, d), Not(covered_by_M)))

    LOG = Log(lambda m: Or(m == M, s.LOG(i, m)), D)
    after = s.with_log("PREV", i, PREV).with_log("LOG", i, LOG).with_log("SP", M, PREV).with_log("SL", M, LOG)
    guard = And(s.pasts.may_send(i, M), Not(dest(M, i)))
    return Action("a send", guard, replace(after, pasts=s.pasts.after_send(i, M)))


def ready(s: GKKS, j: z3.ExprRef, M: z3.ExprRef) -> z3.BoolRef:
    """Return the delivery condition g6: all messages that SP lists for j are delivered."""
    return ForAll([m], Implies(s.SP_D(M, m, j), s.has_delivered(j, m)))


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
        return Log(L.knows, lambda m, d: And(L.D(m, d), Not(And(d == j, Or(m == M, s.has_delivered(j, m))))))

    PREV = merge_logs(s.log("PREV", j), s.log("SP", M))
    LOG = steps("g8 LOG", merge_logs(s.log("LOG", j), s.log("SL", M)), s.log("LOG", j))
    after = s.with_log("PREV", j, without_delivered(PREV)).with_log("LOG", j, without_delivered(LOG))
    guard = And(
        undelivered(s.pasts, j, M),
        steps("g6", ready(s, j, M), BoolVal(True)),
        # FIFO: no older copy of the channel is ready.
        ForAll([n], Implies(And(before(n, M), undelivered(s.pasts, j, n)), Not(ready(s, j, n)))),
        # No restriction of the algorithm: this only names a message that the proof of `delivery_lemmas` needs.
        is_maximal(lambda m: And(s.SP(M, m), undelivered(s.pasts, j, m)), last_missing(M, j)),
    )
    return Action("a delivery", guard, replace(after, pasts=s.pasts.after_delivery(j, M)))


def facts_of_log(s: GKKS, name: str, owner: z3.ExprRef, has_log: z3.BoolRef) -> list[tuple[str, z3.BoolRef]]:
    """Return what a log must contain (the Propagation Constraints of KS), whenever `has_log` says that it exists.

    It lists d for each known message to d, unless that message is delivered or covered: a known message to d follows
    it in the `enforced` order, and so waits for it.
    """
    knows, D = s.log(name, owner)
    covers = And(knows(n), s.enforced(m, n), dest(n, d))
    left_out = And(has_log, knows(m), dest(m, d), Not(D(m, d)), Not(s.has_delivered(d, m)))
    is_complete = ForAll([owner, m, d], Implies(left_out, Exists([n], covers)))
    return [
        (f"{name} knows a prefix", ForAll([owner, m, n], Implies(And(has_log, knows(n), hb(m, n)), knows(m)))),
        (f"{name} is true", ForAll([owner, m, d], Implies(And(has_log, D(m, d)), And(knows(m), dest(m, d))))),
        (f"{name} leaves out only delivered and covered copies", is_complete),
        (f"{name} has no covered copy", ForAll([owner, m, n, d], Implies(And(has_log, covers), Not(D(m, d))))),
    ]


def invariant(s: GKKS) -> list[tuple[str, z3.BoolRef]]:
    """Return the inductive invariant: conjuncts about sends, deliveries and the contents of the logs."""
    sent, past, always = s.pasts.sent, s.pasts.past, BoolVal(True)
    must_be_delivered = And(s.has_delivered(d, x), s.enforced(m, x), dest(m, d))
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
        ("the enforced order", ForAll([x, m, d], Implies(must_be_delivered, s.has_delivered(d, m)))),
    ]


S = arbitrary(GKKS)


def delivery_lemmas(s: GKKS) -> NamedFormulas:
    """Return the lemmas that a copy passes the delivery condition only after its predecessors."""
    return (
        ("all that SP knows is delivered", ForAll([m], Implies(And(s.SP(M, m), dest(m, j)), s.has_delivered(j, m)))),
        ("older copies are delivered", ForAll([m], Implies(And(before(m, M), dest(m, j)), s.has_delivered(j, m)))),
    )


INDUCTION = SmallInduction(
    "GK on KS",
    S,
    MESSAGE_AXIOMS,
    initial,
    invariant,
    lambda s, steps: (send(s, j, M, steps), receive(s, j, M, steps)),
    lemmas={"a delivery": delivery_lemmas},
)
HYPOTHESES = INDUCTION.hypotheses


def correctness(steps: Steps) -> Iterable[Condition]:
    """Yield the conditions for semantic order, liveness and size.

    Order: let M2 be the last send up to M at which g1 was true. M depends only on M2 and its past, and a process that
    has delivered M has delivered those of them addressed to it. Liveness: a copy can be received once its causal
    predecessors are delivered. Size: a log lists each destination at most once per sender.
    """
    at_MCV = And(moves(M2), Or(M2 == M, before(M2, M)))
    depends = And(Or(M1 == M2, hb(M1, M2)), dest(M1, j))
    yield Condition("semantic order", (*HYPOTHESES, S.has_delivered(j, M), at_MCV, depends), S.has_delivered(j, M1))
    due = (*HYPOTHESES, is_due(S.pasts, j, M))
    yield Condition("a copy that is due is received", due, receive(S, j, M, steps).guard)
    for name, owner in (("PREV", i), ("LOG", i), ("SP", M), ("SL", M)):
        D = S.log(name, owner).D
        both_listed = (S.pasts.sent(M), sender(M1) == sender(M2), D(M1, j), D(M2, j))
        yield Condition(f"{name} names a destination once for each sender", (*HYPOTHESES, *both_listed), M1 == M2)


SOURCE = "ours, after Gambhire, Kshemkalyani 2000, Section 3.2"
THEOREMS = (
    Theorem(
        "C-GK-KS",
        SOURCE,
        "two logs of KS suffice for semantic order and delivery, and each names at most n^2 destinations",
        rests_on=(INDUCTION,),
        conditions=correctness,
        assumptions=("reliable FIFO channels: the oldest ready copy is delivered first", "no process sends to itself"),
        on_paper=("maximal", "minimal", "fairness", "injection"),
        steps=LABELS,
        formula="a message is delivered after the send at its sender's event MCV and all that happened before it",
    ),
)
