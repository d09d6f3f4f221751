"""Proof that Kshemkalyani-Singhal (KS) works with hardware multicast (Section 4.5, first note; reading KS-9a).

Example: P1's log says that message a must still reach P2 and P3, and P1 multicasts b to both. Plain KS tells P2 only "a
must reach P2". A hardware multicast cannot tailor its copies, so P2 gets both facts and drops the other itself.

The send step SND(2) reduces the LOG to a set O_M for each copy. Here all destinations get the whole LOG instead, and
each reduces it itself before it merges it (RCV). Z3 proves that logs and deliveries are then the same as in plain KS.
"""

from collections.abc import Iterable, Sequence
from dataclasses import replace

import z3
from z3 import And, BoolVal, ForAll, Implies, Not, Or

from ...framework.conditions import Condition
from ...framework.pasts import (
    MESSAGE_AXIOMS,
    delivered_before,
    dest,
    hb,
    is_due,
    latest_before,
    required_before,
    undelivered,
)
from ...framework.safety import predecessors_delivered, with_pasts
from ...framework.small_models import SmallInduction
from ...framework.steps import ALL_STEPS, Action, Steps
from ...framework.symbols import M, arbitrary, d, e, j, m, p, x
from ...framework.theorem import Theorem, formulas_of
from . import ks
from .ks_safety import theorem

S = arbitrary(ks.KS)


def snd(s: ks.KS, j: z3.ExprRef, M: z3.ExprRef, steps: Steps = ALL_STEPS) -> Action:
    """Return the action SND, in which SND(2) attaches the whole LOG."""
    action = ks.snd(s, j, M, steps)
    sent = replace(
        action.after,
        O=lambda x, e, m: z3.If(x == M, s.entry(j, m), s.O(x, e, m)),
        OD=lambda x, e, m, d: z3.If(x == M, s.D(j, m, d), s.OD(x, e, m, d)),
    )
    return replace(action, after=sent)


def reduce_packet(s: ks.KS, j: z3.ExprRef, M: z3.ExprRef, steps: Steps) -> ks.KS:
    """Return the state in which the copy of M to j is reduced as SND(2) would have done."""

    def OD(m: z3.ExprRef, d: z3.ExprRef) -> z3.BoolRef:
        kept = steps("SND(2) delete", And(s.OD(M, j, m, d), Not(dest(M, d))), s.OD(M, j, m, d))
        return Or(kept, steps("SND(2) keep", And(d == j, s.OD(M, j, m, j)), BoolVal(False)))

    entries = lambda m: s.O(M, j, m)  # noqa: E731
    O = steps("SND(2) purge", ks.purged(entries, OD), entries)
    is_this_copy = lambda x, e: And(x == M, e == j)  # noqa: E731
    return replace(
        s,
        O=lambda x, e, m: z3.If(is_this_copy(x, e), O(m), s.O(x, e, m)),
        OD=lambda x, e, m, d: z3.If(is_this_copy(x, e), OD(m, d), s.OD(x, e, m, d)),
    )


def rcv(s: ks.KS, j: z3.ExprRef, M: z3.ExprRef, steps: Steps = ALL_STEPS) -> Action:
    """Return the action RCV: RCV(1) tests the packet as it arrived, and RCV(2) to RCV(5) use the reduced one. The state
    keeps the original packet, which no later step reads."""
    after = replace(ks.rcv(reduce_packet(s, j, M, steps), j, M, steps).after, O=s.O, OD=s.OD)
    return Action("RCV", And(undelivered(s.pasts, j, M), steps("RCV(1)", ks.ready(s, j, M), BoolVal(True))), after)


def facts(s: ks.KS) -> list[tuple[str, z3.BoolRef]]:
    """Return the conjuncts of KS, except that a packet carries all facts required at its sender."""
    is_copy = And(s.pasts.sent(x), dest(x, e))
    exact = ForAll([x, e, m, d], Implies(is_copy, s.carries(x, e, m, d) == required_before(x, m, d)))
    return [(name, exact if name == "O_M is exact" else formula) for name, formula in ks.facts(s)]


def delivery_lemmas(s: ks.KS) -> Sequence[tuple[str, z3.BoolRef]]:
    """Return the lemmas that a copy passes the delivery condition only after its predecessors."""
    predecessor, latest = And(hb(m, M), dest(m, j)), latest_before(M, m, j)
    accounted = Implies(predecessor, Or(delivered_before(M, latest, j), required_before(M, latest, j)))
    first = "the latest of what must come first was delivered or required", ForAll([m], accounted)
    return first, *predecessors_delivered(s.pasts, j)


INDUCTION = SmallInduction(
    "KS on hardware multicast",
    S,
    MESSAGE_AXIOMS,
    ks.initial,
    with_pasts(facts),
    lambda s, steps: (snd(s, j, M, steps), rcv(s, j, M, steps)),
    lemmas={"RCV": delivery_lemmas},
)
HYPOTHESES = INDUCTION.hypotheses


def same_behaviour(steps: Steps) -> Iterable[Condition]:
    """Yield the conditions that LOG and the receivable copies are as in plain KS, and that a packet carries extra facts
    only about its own destinations."""
    yield Condition("V1: LOG", HYPOTHESES, ForAll([p, m, d], S.stores(p, m, d) == S.pasts.required(p, m, d)))
    sent = (*HYPOTHESES, S.pasts.sent(x), dest(x, j))
    carried, plain_ks = S.carries(x, j, m, d), ks.required_on_copy(x, j, m, d)
    yield Condition("V1: what is more is about Dests", (*sent, carried, Not(plain_ks)), And(dest(x, d), d != j))
    yield Condition("V1: nothing is less", (*sent, plain_ks), carried)
    send, delivery = INDUCTION.actions(S, steps)
    yield Condition("V1: no send waits", (S.pasts.may_send(j, M), Not(dest(M, j))), send.guard)
    yield Condition("V1: a copy is delivered once", (delivery.guard,), undelivered(S.pasts, j, M))
    yield Condition("V1: what is due is ready", (*HYPOTHESES, is_due(S.pasts, j, M)), delivery.guard)
    predecessor = (*HYPOTHESES, delivery.guard, hb(m, M), dest(m, j))
    *_, all_delivered = formulas_of(delivery_lemmas(S))
    yield Condition("V1: what is ready is due", (*predecessor, all_delivered), S.pasts.delivered(j, m, j))


THEOREMS: tuple[Theorem, ...] = (
    theorem(
        "C-KS-V1",
        "Section 4.5",
        "hardware multicast: same behaviour, larger control part only on the multicast itself, no further growth",
        same_behaviour,
        rests_on=(INDUCTION,),
        formula="LOG is exact as ever, causal order holds, a copy is ready just when what must precede it is delivered,"
        " and a packet carries more only about its own other destinations",
        steps=tuple(label for label in ks.LABELS if label not in ("SND(2) keep", "SND(2) purge")),
    ),
)
