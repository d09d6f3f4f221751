"""Proofs for the algorithm of Jang et al.: causal order, liveness, minimal information, and its single steps.

`jang` defines a tuple.

All theorems follow from one inductive invariant: CI, CI_m and DC hold exactly the `required` facts, as the Propagation
Constraints of Kshemkalyani and Singhal define them.

The paper's steps: a send moves facts into DC (S2) and drops empty tuples (S3). A receipt waits (R1), adds the message's
tuple (R4), drops outdated tuples (R5), intersects (R6) and unites (R7) both sides, removes repeated destinations (R8),
and drops empty tuples (R9).
"""

from collections.abc import Iterable, Sequence
from dataclasses import replace

import z3
from z3 import And, Const, Consts, ForAll, Implies, Not, Or

from ...framework.conditions import Condition
from ...framework.pasts import MESSAGE_AXIOMS, before, dest, hb, is_due, required_before, sender, undelivered
from ...framework.safety import RELIABLE, predecessors_delivered, waiting_copy, with_pasts
from ...framework.small_models import SmallInduction, select_facts
from ...framework.steps import Steps
from ...framework.symbols import M, Message, Process, arbitrary, d, i, j, m, n, p, x
from ...framework.theorem import Paper, formulas_of
from . import jang

S = arbitrary(jang.Jang)


def delivery_lemmas(s: jang.Jang) -> Sequence[tuple[str, z3.BoolRef]]:
    """Return the lemmas that a copy passes R1 only after its causal predecessors are delivered."""
    return (
        ("what DC names is delivered", ForAll([m], Implies(s.DC(M, i, m), s.pasts.delivered(i, m, i)))),
        *predecessors_delivered(s.pasts, i),
    )


INDUCTION = SmallInduction(
    "Jang",
    S,
    MESSAGE_AXIOMS,
    jang.initial,
    jang.invariant,
    lambda s, steps: (jang.send(s, i, M, steps), jang.receive(s, i, M, steps)),
    lemmas={"RECEIVE": delivery_lemmas},
)
HYPOTHESES = INDUCTION.hypotheses
# The algorithm without S3 and R9, which drop empty tuples, and without R8. It still holds exactly the same facts.
WITHOUT_PRUNING = SmallInduction(
    "Jang with S2, R4, R5 and R6 alone",
    S,
    MESSAGE_AXIOMS,
    jang.initial,
    with_pasts(jang.exactness),
    lambda s, steps: INDUCTION.actions(s, replace(steps, without=steps.without | {"S3", "R8", "R9"})),
    lemmas={"RECEIVE": delivery_lemmas},
)
NO_SELF = "no process sends to itself"


def safety(steps: Steps) -> Iterable[Condition]:
    """Yield Theorem 1: the invariant's causal order, as the paper defines it, and at-most-once delivery."""
    m1, m2 = Consts("m1 m2", Message)
    delivered = S.pasts.delivered
    hypotheses = (*HYPOTHESES, delivered(j, m2, j), hb(m1, m2), dest(m1, j))
    receipt = jang.receive(S, j, M, steps)
    yield Condition("J-T1: a copy is delivered once", (receipt.guard,), undelivered(S.pasts, j, M))
    yield Condition("J-T1: m2 is delivered at j, m1 goes to j and was sent before m2", hypotheses, delivered(j, m1, j))


def liveness(steps: Steps) -> Iterable[Condition]:
    """Yield Theorem 2: a copy passes R1 once its predecessors are delivered, and no send waits."""
    due = (*HYPOTHESES, is_due(S.pasts, j, M))
    yield Condition("J-T2: what is due is ready", due, jang.receive(S, j, M, steps).guard)
    sends = (S.pasts.may_send(j, M), Not(dest(M, j)))
    yield Condition("J-T2: no send waits", sends, jang.send(S, j, M, steps).guard)


def minimality(steps: Steps) -> Iterable[Condition]:
    """Yield the conditions that the stored and carried facts are exactly those of the Propagation Constraints, and that
    no fact of a copy is in both CI_m and DC."""
    yield Condition("J-R3: CI", HYPOTHESES, ForAll([p, m, d], S.stores(p, m, d) == S.pasts.required(p, m, d)))
    in_CI_m, in_DC = And(S.CI_m(x, m), S.D_m(x, m, d)), And(S.DC(x, j, m), d == j)
    required = And(required_before(x, m, d), Or(d == j, Not(dest(x, d))))
    sent = (*HYPOTHESES, S.pasts.sent(x), dest(x, j))
    yield Condition("J-R3: a copy", sent, ForAll([m, d], Or(in_CI_m, in_DC) == required))
    yield Condition("J-R3: nothing twice", sent, Not(And(in_CI_m, in_DC)))


def meaning_of_DLV(steps: Steps) -> Iterable[Condition]:
    """Yield the condition that a message to i is delivered once DLV at i has reached it."""
    hypotheses = (*HYPOTHESES, jang.has_reached(S, i, m), dest(m, i))
    yield Condition("J-I1: DLV", hypotheses, S.pasts.delivered(i, m, i))


def meaning_of_tuples(steps: Steps) -> Iterable[Condition]:
    """Yield the conditions that, if i's tuple of m lists k, then k delivers m before i's later messages."""
    k = Const("k", Process)
    known = And(S.pasts.past(i, m), dest(m, k))
    yield Condition("J-I2: what CI names is known", (*HYPOTHESES, S.tuple(i, m), S.D(i, m, k)), known)
    send, receipt = INDUCTION.actions(S, steps)
    for action in (send, receipt):
        still_known = action.after.pasts.past(i, m)
        yield Condition(f"J-I2: after {action.name} it is known", (*HYPOTHESES, action.guard, known), still_known)
    yield Condition("J-I2: it is before what i sends", (*HYPOTHESES, send.guard, known), hb(m, M))
    later = (*HYPOTHESES, hb(m, x), dest(m, k), S.pasts.delivered(k, x, k))
    yield Condition("J-I2: it is delivered first", later, S.pasts.delivered(k, m, k))


def latest_kept(steps: Steps) -> Iterable[Condition]:
    """Yield the conditions that the latest known message of each sender has a tuple, in CI and in CI_m."""
    latest = ForAll([n], Implies(And(S.pasts.past(p, n), sender(n) == sender(m)), Or(n == m, before(n, m))))
    yield Condition("J-I3: CI", (*HYPOTHESES, S.pasts.past(p, m), latest), S.tuple(p, m))
    latest = ForAll([n], Implies(And(hb(n, x), sender(n) == sender(m)), Or(n == m, before(n, m))))
    yield Condition("J-I3: CI_m", (*HYPOTHESES, S.pasts.sent(x), hb(m, x), latest), S.CI_m(x, m))


def disjoint_tuples(steps: Steps) -> Iterable[Condition]:
    """Yield the conditions that no two tuples of a sender share a destination: in CI, CI_m, and before R8."""
    # Of two messages of one sender to d, the later covers the earlier, so only one fact is required. Each condition
    # gets just the conjuncts that it needs, which keeps Z3 fast.
    axioms = formulas_of(MESSAGE_AXIOMS)
    order = "a sender's messages happen in their order"
    exact = select_facts(jang.invariant(S), "CI is exact", "a later send to the same destination covers", order)
    known = select_facts(jang.invariant(S), "CI has tuples of known messages", "what is known is sent")
    both_list_d = And(sender(m) == sender(n), S.tuple(p, m), S.D(p, m, d), S.tuple(p, n), S.D(p, n, d))
    yield Condition("J-I5: CI", (*axioms, *exact, *known, both_list_d), m == n)
    exact = select_facts(jang.invariant(S), "CI_m is exact", "it covered before a send", order)
    known = select_facts(jang.invariant(S), "what happened before a send is sent")
    both_list_d = And(sender(m) == sender(n), S.CI_m(x, m), S.D_m(x, m, d), S.CI_m(x, n), S.D_m(x, n, d))
    yield Condition("J-I5: CI_m", (*axioms, *exact, *known, S.pasts.sent(x), both_list_d), m == n)
    tuples, D = jang.merge_tuples(S, i, M, steps)
    # The same holds in the middle of a delivery, once the tuples are merged. So R8 has nothing to remove.
    _, receipt = INDUCTION.actions(S, steps)
    all_required = ForAll([m, d], Implies(And(tuples(m), D(m, d)), receipt.after.pasts.required(i, m, d)))
    lemmas = formulas_of(delivery_lemmas(S))
    yield Condition("J-I5: what R7 leaves is required", (*HYPOTHESES, receipt.guard, *lemmas), all_required)
    both_list_d = And(before(m, n), tuples(m), D(m, d), tuples(n), D(n, d))
    pasts = receipt.after.pasts
    covered = Implies(And(pasts.past(i, n), before(m, n), dest(n, d)), pasts.covered(i, m, d))
    yield Condition("J-I5: a later message to d covers", (*HYPOTHESES, receipt.guard), covered)
    yield Condition("J-I5: R8 finds nothing", (*HYPOTHESES, receipt.guard, all_required, covered), Not(both_list_d))


def redundancy_removed(steps: Steps) -> Iterable[Condition]:
    """Yield the conditions that the steps remove each of the paper's types of redundant information.

    A fact is redundant if its message was just delivered here (type 2), is known to be delivered elsewhere (3), or is
    covered, that is, followed by a send to the same destination, by this process (4) or another (5).
    """
    send, receipt = INDUCTION.actions(S, steps)
    replaced = And(S.tuple(i, m), S.D(i, m, d), dest(M, d))
    stored = send.after.stores(i, m, d)
    yield Condition("J-R2: type 4, in CI", (*HYPOTHESES, send.guard, replaced), Not(stored))
    yield Condition("J-R2: type 4, in CI_m", (*HYPOTHESES, send.guard, replaced), Not(send.after.D_m(M, m, d)))
    tuples, D = jang.merge_tuples(S, i, M, steps)
    lemmas = formulas_of(delivery_lemmas(S))
    given = (*HYPOTHESES, receipt.guard, *lemmas)
    after, listed = receipt.after.pasts, And(tuples(m), D(m, d))
    yield Condition("J-R2: type 2", (*given, after.delivered(i, m, i)), Not(And(tuples(m), D(m, i))))
    yield Condition("J-R2: type 3", (*given, after.delivered(i, m, d), d != i), Not(listed))
    yield Condition("J-R2: types 4 and 5", (*given, after.covered(i, m, d)), Not(listed))


theorem = Paper("Jang, Park, Cho, Yoon 1997", (INDUCTION,), (RELIABLE, NO_SELF)).claim
NEEDED_STEPS = tuple(label for label in jang.LABELS if label != "R8")
"""All steps except R8, which never removes anything."""

THEOREMS = (
    theorem(
        "C-J-R2",
        "Section 4.3",
        "type 2 is removed by R4, type 4 by S2, types 3 and 5 by R5 and R6",
        redundancy_removed,
        rests_on=(INDUCTION, WITHOUT_PRUNING),
        formula="what an event makes redundant is gone after S2, or after R4 to R7; and S2, R4, R5 and R6 keep CI, "
        "CI_m and DC exact without S3, R8 and R9. A fact of type 2 that CI holds already is removed by R6",
    ),
    theorem(
        "C-J-R3",
        "abstract and Section 4.3",
        'the algorithm sends no redundant information ("minimal amount")',
        minimality,
        formula="stored and carried facts are those of the propagation constraints of KS, nothing else and nothing "
        "less; CI_m and DC of a copy share none (J-12)",
        steps=NEEDED_STEPS,
    ),
    theorem("C-J-T1", "Theorem 1", "safety: messages are delivered in causal order", safety, steps=NEEDED_STEPS),
    theorem(
        "C-J-T2",
        "Theorem 2",
        "liveness: every message is delivered in the end",
        liveness,
        witness=waiting_copy("J-T2", INDUCTION, jang.receive),
        formula="a copy in transit whose predecessors at its destination are delivered passes R1",
        on_paper=("minimal", "fairness"),
        steps=NEEDED_STEPS,
    ),
    theorem(
        "C-J-I1",
        "Section 4.1",
        "DLV_i[j] = t means every message of j to i with timestamp <= t has been delivered",
        meaning_of_DLV,
    ),
    theorem(
        "C-J-I2",
        "Section 4.1",
        "(t,D) in CI_i[j] and k in D: every later message of i to k is delivered at k after (j,t)",
        meaning_of_tuples,
    ),
    theorem(
        "C-J-I3",
        "Section 4.3",
        "the latest known tuple of each sender is always kept, even when D is empty",
        latest_kept,
    ),
    theorem(
        "C-J-I5",
        "Section 4.3",
        "if several tuples of one sender name the same destination, R8 leaves it only in the latest",
        disjoint_tuples,
        formula="no two tuples of one sender name the same destination, not even between R7 and R8: R8 never removes "
        "anything (J-4)",
    ),
)
