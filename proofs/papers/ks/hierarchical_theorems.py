"""Proof that clusters with representatives (see `hierarchical`) preserve causal order and never block a message.

`S` is an arbitrary state, and `HYPOTHESES` is the invariant in that state.
"""

from __future__ import annotations

from collections.abc import Iterable

import z3
from z3 import And, Const, ForAll, Implies, Not

from precede.proofs.framework.conditions import Condition
from precede.proofs.framework.pasts import MESSAGE_AXIOMS, Process, before, dest, hb, m, sender
from precede.proofs.framework.safety import SENDER_ORDER, M, delivered_in_order, i, j, one_message_among, with_pasts
from precede.proofs.framework.small_models import WitnessedInduction
from precede.proofs.framework.steps import Action, Steps
from precede.proofs.framework.theorem import Theorem
from . import hierarchical
from .hierarchical import (
    CLUSTER_AXIOMS,
    Hierarchical,
    pass_across,
    pass_up,
    reaches,
    receive,
    rep,
    representative_send,
    send,
    zone_hb,
)

S = hierarchical.some_state()
r = Const("r", Process)


def forwarding_lemmas(s: Hierarchical, action: Action) -> list[tuple[str, z3.BoolRef]]:
    """Return the lemmas that the representative that forwards M knows all messages in M's past."""
    if action.name != "passing up":
        return []
    return [SENDER_ORDER, ("what happened before it is known", ForAll([m], Implies(hb(m, M), s.zone_past(r, m))))]


INDUCTION = WitnessedInduction(
    "hierarchical",
    S,
    (*MESSAGE_AXIOMS, *CLUSTER_AXIOMS),
    hierarchical.initial,
    with_pasts(hierarchical.facts),
    lambda s, steps: (
        send(s, i, M, steps),
        representative_send(s, i, M, steps),
        pass_up(s, r, M, steps),
        pass_across(s, r, M, steps),
        receive(s, j, M, steps),
    ),
    forwarding_lemmas,
    small=lambda s: one_message_among(i, j, r),
)
HYPOTHESES = INDUCTION.hypotheses


def safety_and_liveness(steps: Steps) -> Iterable[Condition]:
    """Yield the conditions for causal order, and that the next message on each channel can advance."""
    delivered = S.pasts.delivered
    yield delivered_in_order("hierarchical: M is delivered before M'", INDUCTION)
    first = ForAll([m], Implies(before(m, M), S.passed(m)))
    waiting = (S.pasts.sent(M), Not(S.passed(M)), rep(sender(M)) == r, first)
    noted = hierarchical.records_past(S, r, M)
    yield Condition("hierarchical: the next message goes up", (*HYPOTHESES, *waiting, noted), pass_up(S, r, M).guard)
    due = ForAll([m], Implies(And(zone_hb(m, M), reaches(m, r), rep(sender(m)) != r), S.taken(r, m)))
    waits = (S.passed(M), reaches(M, r), rep(sender(M)) != r, Not(S.taken(r, M)), due)
    yield Condition(
        "hierarchical: what is due among representatives is taken", (*HYPOTHESES, *waits), pass_across(S, r, M).guard
    )
    due = ForAll([m], Implies(And(S.ahead(rep(j), m, M), dest(m, j)), delivered(j, m, j)))
    copy = (S.down(rep(j), M), dest(M, j), Not(delivered(j, M, j)), due)
    yield Condition("hierarchical: the next copy is delivered", (*HYPOTHESES, *copy), receive(S, j, M).guard)


THEOREMS = (
    Theorem("C-KS-SC-HIERARCHICAL", "Kshemkalyani, Singhal 1998, Section 7.1, hierarchical",
            "hierarchical: representatives that keep causal order among them keep it for all; nothing is carried to "
            "and from them", (INDUCTION,), safety_and_liveness,
            assumptions=("no copy is lost or duplicated",
                         "channels between a process and its representative are FIFO",
                         "no process sends to itself; every message goes up, and on when it is delivered (KS-30a)",
                         "the representatives keep causal order among them, as KS does (C-KS-T4, C-KS-T5)"),
            on_paper=("minimal", "fairness"), steps=hierarchical.LABELS,
            formula="one level of clusters, of any sizes; by using it again among representatives, any number of "
                    "levels"),
)  # fmt: skip
