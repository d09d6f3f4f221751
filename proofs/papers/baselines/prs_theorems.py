"""Theorems about Prakash-Raynal-Singhal (see `prs`): it is safe and live, and direct dependencies suffice.

Its causal barrier CB is not optimal for broadcasts. `S` is an arbitrary state, and `HYPOTHESES` is the invariant in
that state.
"""

from __future__ import annotations

from collections.abc import Iterable

from z3 import And, ForAll, Implies, Not, Or

from precede.proofs.framework.concrete_runs import P1, P2, A, B, Step, interpretation_of, start_run
from precede.proofs.framework.conditions import Condition
from precede.proofs.framework.counting import NUMBER_AXIOMS, a, number
from precede.proofs.framework.pasts import (
    MESSAGE_AXIOMS,
    d,
    dest,
    hb,
    is_due,
    latest_before,
    m,
    p,
    required_before,
    sender,
    undelivered,
    x,
)
from precede.proofs.framework.safety import (
    M1,
    RELIABLE,
    M,
    delivered_in_order,
    i,
    j,
    send_or_deliver,
    waiting_copy,
    with_pasts,
)
from precede.proofs.framework.small_models import WitnessedInduction
from precede.proofs.framework.steps import Steps
from precede.proofs.framework.theorem import Refutation, Theorem
from . import prs

S = prs.some_state()

INDUCTION = WitnessedInduction(
    "PRS",
    S,
    (*MESSAGE_AXIOMS, *NUMBER_AXIOMS),
    prs.initial,
    with_pasts(prs.facts),
    send_or_deliver(prs.snd, prs.rcv),
    lemmas=lambda s, action: [
        ("of what went to j before the send of a copy that passes d1, the latest is delivered",
         ForAll([m], Implies(And(hb(m, M), dest(m, j)), s.pasts.delivered(j, latest_before(M, m, j), j)))),
        ("so is all of it",
         ForAll([m], Implies(And(hb(m, M), dest(m, j)), s.pasts.delivered(j, m, j)))),
    ] if action.name == "delivery" else [],
)  # fmt: skip
HYPOTHESES = INDUCTION.hypotheses
ASSUMPTIONS = (RELIABLE, "no process sends to itself (PRS-1a)")


def safety_and_liveness(steps: Steps) -> Iterable[Condition]:
    """Yield the conditions for causal order, and that a copy passes d1 once its predecessors are delivered."""
    yield delivered_in_order("PRS: M2 is delivered at j, M1 goes to j and was sent before M2", INDUCTION)
    due = is_due(S.pasts, j, M)
    here = (*HYPOTHESES, due)
    count = S.CBM(M, j, a)
    named = And(hb(M1, M), dest(M1, j), sender(M1) == a, number(M1) == count)
    last = (S.senders.nth(a, count) == M1, count >= 1)
    yield Condition("PRS: the pair that d1 waits for is that of a message to j", (*here, *last), named)
    yield Condition("PRS: which is counted", (*here, named), number(M1) <= S.DELIV(j, a, j))
    sums = (fact for name, fact in prs.facts(S) if name == "DELIV counts messages sent")
    hypotheses = (*sums, Implies(count >= 1, count <= S.DELIV(j, a, j)))
    yield Condition("PRS: so it is reached", hypotheses, count <= S.DELIV(j, a, j))
    reached = ForAll([a], S.CBM(M, j, a) <= S.DELIV(j, a, j))
    guard = prs.rcv(S, j, M, steps).guard
    yield Condition("PRS: a copy is delivered once", (guard,), undelivered(S.pasts, j, M))
    yield Condition("PRS: what is due is ready", (due, reached), guard)
    sends = (S.pasts.may_send(i, M), S.senders.takes(i, M), Not(dest(M, i)))
    yield Condition("PRS: no send waits", sends, prs.snd(S, i, M, steps).guard)


def barrier_suffices(steps: Steps) -> Iterable[Condition]:
    """Yield the conditions that CB and CBM have a pair for each required fact, and only pairs of known messages."""
    yield Condition(
        "PRS: CB misses nothing", (*HYPOTHESES, S.pasts.required(p, m, d)), S.CB(p, d, sender(m)) == number(m)
    )
    required = (S.pasts.sent(x), required_before(x, m, d))
    yield Condition("PRS: CBM misses nothing", (*HYPOTHESES, *required), S.CBM(x, d, sender(m)) == number(m))
    pair = (S.pasts.sent(m), S.CB(p, d, sender(m)) == number(m))
    yield Condition("PRS: CB has known messages", (*HYPOTHESES, *pair), And(S.pasts.past(p, m), dest(m, d)))
    carried = (S.pasts.sent(x), S.pasts.sent(m), S.CBM(x, d, sender(m)) == number(m))
    yield Condition("PRS: CBM has known messages", (*HYPOTHESES, *carried), And(hb(m, x), dest(m, d)))


def delivered_pruned(steps: Steps) -> Iterable[Condition]:
    """Yield the conditions that a delivery prunes from CB the messages that the copy shows to be delivered."""
    delivery = prs.rcv(S, j, M, steps)
    shown, left = S.CBM(M, sender(M), a), delivery.after.CB(j, sender(M), a)
    yield Condition(
        "PRS: what is learned is pruned", (*HYPOTHESES, delivery.guard, shown >= 1), Or(left == 0, left > shown)
    )
    grows = delivery.after.DELIV(p, a, d) >= S.DELIV(p, a, d)
    yield Condition("PRS: DELIV never decreases", (*HYPOTHESES, delivery.guard), grows)
    known = (d != p, S.CB(p, d, a) >= 1)
    yield Condition(
        "PRS: what is known to be delivered is pruned", (*HYPOTHESES, *known), S.DELIV(p, a, d) < S.CB(p, d, a)
    )


def refute_optimality() -> list[Condition]:
    """Refute optimality: P2 broadcasts A, P1 replies with B, and P2 keeps A for P3 although B covers it."""
    steps: list[Step[prs.PRS]] = [
        lambda s: prs.snd(s, P2, A), lambda s: prs.rcv(s, P1, A), lambda s: prs.snd(s, P1, B),
        lambda s: prs.rcv(s, P2, B),
    ]  # fmt: skip
    world = interpretation_of(A=(2, {1, 3}), B=(1, {2, 3}))
    run = start_run(world, S, prs.initial, INDUCTION.given).extend(steps)
    end = run.state
    has = And(end.pasts.sent(m), d != p, end.CB(p, d, sender(m)) == number(m))
    optimal = ForAll([p, m, d], Implies(has, end.pasts.required(p, m, d)))
    return [run.condition("PRS: in this run of broadcasts, CB has required pairs only", optimal)]


SOURCE = "Prakash, Raynal, Singhal 1996, in the form of models/README.md"
BROADCAST_ARGS = ("prs", "--reading", "PRS-4b", "--processes", "3", "--sends", "3", "--dests", "broadcast",
             "--property", "Minimality")  # fmt: skip
THEOREMS = (
    Theorem("C-B-1-PRS", SOURCE, "PRS: safety and liveness", (INDUCTION,), safety_and_liveness, assumptions=ASSUMPTIONS,
            on_paper=("minimal", "fairness"), steps=tuple(label for label in prs.LABELS if label not in ("d3", "d6")),
            witness=waiting_copy("PRS", INDUCTION, prs.rcv),
            formula="causal order; a copy in transit whose predecessors at its destination are delivered passes d1"),
    Theorem("C-B-3", SOURCE, "PRS: direct dependencies per destination suffice", (INDUCTION,), barrier_suffices,
            assumptions=ASSUMPTIONS,
            formula="CB and CBM have the pair of every required fact, and pairs of known messages to their destination "
                    "only; that the information is optimal for broadcast is not proved"),
    Theorem("PRS-5", SOURCE, "in broadcast, CB of PRS as it is reconstructed here is exactly the required set",
            refutation=Refutation(refute_optimality, BROADCAST_ARGS, 4),
            repaired="CB has the required set, and covered pairs beside it: C-B-3"),
    Theorem("C-PRS-1", SOURCE, "what DELIV shows to be delivered, the learned included, is not in CB", (INDUCTION,),
            delivered_pruned, assumptions=ASSUMPTIONS, steps=("d3", "d6")),
)  # fmt: skip
