"""Exactness of the histories engine with full pasts: every compatible state and copy occur together in some run.

`histories_exact` defines that run, a replay of their events. See also checker/search/histories/README.md.
"""

from __future__ import annotations

from collections.abc import Iterable

import z3
from z3 import And, ForAll, Implies, Not

from ..framework.conditions import Condition
from ..framework.pasts import hb, m, sender
from ..framework.steps import ALL_STEPS, Steps
from ..framework.theorem import Theorem
from .histories import ahead, c, of, to
from .histories_exact import (
    HERE,
    LABELS,
    STRICT,
    C,
    N,
    S,
    X,
    actions,
    all_made,
    is_next,
    own_before,
    replay_induction,
    rule_conditions,
    union,
)


def replay_succeeds(steps: Steps) -> Iterable[Condition]:
    """Yield the conditions that each replay step is possible and gives its event the right past, that a next event
    exists until all have occurred, and that the state and the copy finally coexist."""
    known = replay_induction(steps).hypotheses
    receipt, event, last = (action.guard for action in actions(S))

    def in_transit(c: z3.ExprRef) -> z3.BoolRef:
        return And(S.made(of(c)), Not(S.got(c)))

    yield Condition("a receipt is possible", (*known, receipt), And(in_transit(N), to(N) == sender(X)))
    yield Condition("an event is made with its own past", (*known, event),
                    ForAll([m], S.past(sender(X), m) == hb(m, X)))  # fmt: skip
    yield Condition("and after its own receipts", (*known, event),
                    ForAll([c], Implies(to(c) == sender(X), S.got(c) == own_before(X, c))))  # fmt: skip
    smallest = And(union(X), Not(S.made(X)), ForAll([m], Implies(And(union(m), Not(S.made(m))), Not(hb(m, X)))))
    yield Condition("an event that no other happened before is next", (*known, smallest), is_next(S, X))
    yield Condition("a last receipt is possible", (*known, last), And(in_transit(N), to(N) == to(C)))
    for name, guard, wanted in (("a receipt", receipt, own_before(X, c)), ("a last receipt", last, HERE.own(c))):
        unreceived = And(to(c) == to(N), Not(S.got(c)))
        yield Condition(f"at {name} the receiver's own receipts tell which copies ahead are in transit",
                        (*known, guard), ForAll([c], Implies(ahead(c, N), in_transit(c) == unreceived)))  # fmt: skip
        oldest = ForAll([c], Implies(And(ahead(c, N), wanted), S.got(c)))
        yield Condition(f"{name} of the oldest copy that is wanted overtakes nothing", (*known, guard, STRICT, oldest),
                        ForAll([c], Implies(ahead(c, N), Not(in_transit(c)))))  # fmt: skip
    end = (*known, all_made(S), ForAll([c], Implies(HERE.own(c), S.got(c))))
    yield Condition("in the end the receiver knows what its state knows", end,
                    ForAll([m], S.past(to(C), m) == HERE.past(m)))  # fmt: skip
    yield Condition("it has received what its state has received", end,
                    ForAll([c], Implies(to(c) == to(C), S.got(c) == HERE.own(c))))  # fmt: skip
    yield Condition("the copy is in transit", end, in_transit(C))
    yield Condition("no other event is made", end, ForAll([m], S.made(m) == union(m)))


def exactness(steps: Steps) -> Iterable[Condition]:
    """Return the conditions of both parts of the proof."""
    return [*rule_conditions(steps), *replay_induction(steps).conditions(), *replay_succeeds(steps)]


THEOREMS = (
    Theorem("H-EXACT", "checker/search/histories/README.md",
            "with full pasts nothing else is met: a state and a copy that are compatible are together in a run, which "
            "makes just the events that they know", conditions=exactness,
            witness=lambda: replay_induction(ALL_STEPS).witnesses(), steps=LABELS,
            assumptions=("an event tells the state of its process and what its copies carry (of direct models: both "
                         "are functions of the past)",
                         "channels are unordered or FIFO, and lose and repeat no copy"),
            on_paper=("minimal", "script", "closure"),
            formula="the events that the two know can be made one after another, each with just its past, after which "
                    "the receiver knows what the state knows, and the copy is in transit"),
)  # fmt: skip
