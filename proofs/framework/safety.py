"""Verification conditions and lemmas that the proofs of causal order and of delivery share.

Most proofs have the same parts: an invariant on top of the facts about causal pasts, a send and a delivery action, a
condition that restates causal order, and a check that a message can really have to wait. This module builds those
parts. Every state has a field `pasts`, which says what each process causally knows. Lemmas and conjuncts are pairs
(name, formula).
"""

from collections.abc import Callable, Sequence
from functools import wraps
from typing import Any

import z3
from z3 import And, ForAll, Implies, Or

from .conditions import Condition
from .pasts import Pasts, before, dest, hb, latest_before, sender, waiting_formulas
from .steps import ALL_STEPS, Action, Steps
from .symbols import M1, M2, M, State, i, j, m, p
from .theorem import Induction, NamedFormulas, Refutation, Theorem, Witness

RELIABLE = "no copy is lost or duplicated; channels need not be FIFO"

SMALL_BOUND = ("--processes", "3", "--sends", "3")
"""The options of `precede check` within which most refutations have a counterexample."""

Transition = Callable[[State, z3.ExprRef, z3.ExprRef, Steps], Action]
"""A function from (state, process, message, enabled steps) to the action that sends or delivers the message."""


def with_pasts(facts: Callable[[Any], NamedFormulas]) -> Callable[[Any], NamedFormulas]:
    """Return the invariant that consists of `Pasts.facts` and an algorithm's own conjuncts, `facts`."""
    return wraps(facts)(lambda s: [*s.pasts.facts(), *facts(s)])


def send_or_deliver(send: Transition[State], deliver: Transition[State]) -> Callable[[State, Steps], Sequence[Action]]:
    """Return the actions of an algorithm that has no others: i sends M, or j delivers M."""
    return lambda s, steps: (send(s, i, M, steps), deliver(s, j, M, steps))


def one_message_among(*processes: z3.ExprRef) -> z3.BoolRef:
    """Return the formula that M is the only message, and that there are only these processes."""
    return And(ForAll([m], m == M), ForAll([p], Or(*(p == one for one in processes))))


def delivered_in_order(name: str, induction: Induction[Any]) -> Condition:
    """Return causal order as a condition: if j has delivered M2, it has delivered each M1 to j sent before M2."""
    delivered = induction.state.pasts.delivered
    return Condition(name, (*induction.hypotheses, delivered(j, M2, j), hb(M1, M2), dest(M1, j)), delivered(j, M1, j))


def predecessors_delivered(pasts: Pasts, j: z3.ExprRef) -> NamedFormulas:
    """Return two lemmas about a copy of M that j may deliver: its latest predecessors are delivered, and so are all."""
    must, latest = And(hb(m, M), dest(m, j)), latest_before(M, m, j)
    return (
        ("the latest of what must come first is delivered", ForAll([m], Implies(must, pasts.delivered(j, latest, j)))),
        ("what must come first is delivered", ForAll([m], Implies(must, pasts.delivered(j, m, j)))),
    )


SENDER_ORDER = (
    "earlier messages of its sender are earlier",
    ForAll([m], Implies(And(hb(m, M), sender(m) == sender(M)), before(m, M))),
)
"""A lemma about a sent message M: among the messages of its sender, happened-before implies the order of timestamps."""


def waiting_copy(name: str, induction: Induction[Any], deliver: Transition[Any]) -> Callable[[], list[Witness]]:
    """Return the non-vacuity check that the guard of `deliver` holds back a copy in some state of the invariant."""
    s = induction.state

    def witness() -> list[Witness]:
        waits = waiting_formulas(s.pasts, j, M, deliver(s, j, M, ALL_STEPS).guard)
        return [(f"{name}: a copy waits", (*induction.hypotheses, *waits))]

    return witness


def unsafe_reading(
    algorithm: str,
    assumptions: tuple[str, ...],
    reading: str,
    *,
    steps: int,
    conditions: Callable[[], Sequence[Condition]],
    options: tuple[str, ...] = (),
) -> Theorem:
    """Return the refuted claim that an algorithm keeps causal order under a reading, such as RST-1b: one
    interpretation of an ambiguous step of its paper.

    `conditions` builds what Z3 must refute. `precede check` with 3 processes, 3 sends and `options` finds a
    counterexample of `steps` steps.
    """
    check = (algorithm.lower(), "--reading", reading, *SMALL_BOUND, *options)
    statement = f"{algorithm} with the reading {reading} preserves causal order"
    refutation = Refutation(conditions, check=check, steps=steps)
    return Theorem(f"C-B-1-{reading}", "pseudocode.md", statement, assumptions=assumptions, refutation=refutation)
