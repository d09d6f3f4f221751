"""Soundness of the histories engine: a property that holds throughout its closure holds in every run.

`histories` defines the closure and the symbols. See also checker/search/histories/README.md.
"""

from __future__ import annotations

from collections.abc import Iterable

import z3
from z3 import And, ForAll, Function, Implies, Not

from ..framework.conditions import Condition
from ..framework.pasts import Bool, Message, Process, p
from ..framework.steps import ALL_STEPS, Steps
from ..framework.theorem import Theorem
from .histories import (
    LABELS,
    A,
    C,
    Content,
    Copies,
    Copy,
    K,
    L,
    Local,
    M,
    Messages,
    Q,
    R,
    StepResult,
    X,
    a,
    actions,
    answers,
    at_front,
    brought,
    compatible,
    coverage_induction,
    formulas_of,
    i,
    in_copies,
    in_states,
    in_transit,
    is_next,
    moves,
    of,
    receives,
    sends,
    to,
)

STATE = (Process, Messages, Copies, Local)
COPY = (Copy, Messages, Content)
bad_state = Function("bad_state", *STATE, Bool)
bad_move = Function("bad_move", *STATE, StepResult, Bool)
bad_event = Function("bad_event", *STATE, Message, StepResult, Bool)
bad_pair = Function("bad_pair", *STATE, *COPY, Bool)
bad_receipt = Function("bad_receipt", *STATE, *COPY, StepResult, Bool)
bad_answer = Function("bad_answer", *STATE, *COPY, Message, StepResult, Bool)
"""Arbitrary violation predicates: on process states, on each kind of step, and on a state together with a copy that the
model may hold back."""


def coverage(steps: Steps) -> Iterable[Condition]:
    """Yield the conditions that a run's states and copies are compatible, and its violations are in the closure."""
    known = coverage_induction(steps).hypotheses
    for name, formula in compatible(X.known(to(C)), X.received(to(C)), C, X.known_before(of(C))):
        yield Condition(f"what is together is compatible, {name}", (*known, in_transit(X, C)), formula)
    state, pair, bound = (p, K, R, L), (C, Q, a), (p, K, R, L, C, Q, a, M, A)
    there = in_states(*state)
    together = And(there, in_copies(*pair), to(C) == p, *formulas_of(compatible(K, R, C, Q)))
    allowed = And(together, at_front(R, L, C))
    after = brought(K, C, Q)
    here = (i, X.known(i), X.received(i), X.local(i))
    receiver = (to(C), X.known(to(C)), X.received(to(C)), X.local(to(C)))
    copy = (C, X.known_before(of(C)), X.content(C))
    move, event, receipt, answer = (action.guard for action in actions(X))
    judged = (
        ("states", there, bad_state(*state), z3.BoolVal(True), bad_state(*here)),
        ("steps by themselves", And(there, moves(L, A)), bad_move(*state, A), move, bad_move(*here, A)),
        ("events", And(there, is_next(K, p, M), sends(L, M, A)), bad_event(*state, M, A), event,
         bad_event(*here, M, A)),
        ("pairs", together, bad_pair(*state, *pair), in_transit(X, C), bad_pair(*receiver, *copy)),
        ("receipts", And(allowed, receives(L, a, C, A)), bad_receipt(*state, *pair, A), receipt,
         bad_receipt(*receiver, *copy, A)),
        ("receipts that are events", And(allowed, is_next(after, p, M), answers(L, a, C, M, A)),
         bad_answer(*state, *pair, M, A), answer, bad_answer(*receiver, *copy, M, A)),
    )  # fmt: skip
    for name, met, bad, happens, is_bad in judged:
        never = ForAll(bound, Implies(met, Not(bad)))
        yield Condition(f"a property of {name}", (*known, never, happens), Not(is_bad))


THEOREMS = (
    Theorem("H-COVER", "checker/search/histories/README.md",
            "every run is covered: what no local step of the closure violates is violated in no run",
            conditions=lambda steps: [*coverage_induction(steps).conditions(), *coverage(steps)],
            witness=lambda: coverage_induction(ALL_STEPS).witnesses(), steps=LABELS,
            assumptions=("a step is taken by one process from its own state and at most one copy",
                         "channels are unordered or FIFO; a copy and its receiver's state decide if it may be "
                         "overtaken",
                         "the closure allows the losses and duplicates of the run; how it counts them is not proved"),
            formula="each process state and copy of a reachable global state is in the closure, and a copy in transit "
                    "is compatible with the state of its receiver; so a property of states, pairs or steps that "
                    "nothing in the closure violates holds in every run"),
)  # fmt: skip
