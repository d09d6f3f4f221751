"""Lemmas 3, 5 and 6, Theorems 3 and 6, and Section 4.2 of Kshemkalyani-Singhal (KS): facts travel just far enough.

A fact says "m must still reach d". A process `stores` facts in its LOG, and a copy `carries` them in O_M.
Example: P1 sends a to P3 and then b to P2, so b tells P2 the fact about a. When P2 sends c to P3, c carries the fact
and waits for a. P2 can now forget it: c *covers* a. A fact thus stops at its fixed points: the delivery of m at d,
and the first covering sends (FP2 in the paper).

The paper states this for paths in the graph of events, where an edge between consecutive events of a process carries
LOG, and an edge from a send to a delivery carries O_M and the message's own entry. We prove each statement for the
edges into and out of one event, in which process j sends (SND) or delivers (RCV) the message M. The paper writes (i,a)
for event a of process i, and TS for the timestamp of a sender's newest entry.
"""

from collections.abc import Callable, Iterable
from dataclasses import dataclass

import z3
from z3 import And, Const, Exists, ForAll, Function, If, Implies, Not, Or

from ...framework.conditions import Condition
from ...framework.pasts import MESSAGE_AXIOMS, before, covered_before, delivered_before, dest, hb
from ...framework.small_models import select_facts
from ...framework.steps import ALL_STEPS, Action, Steps
from ...framework.symbols import M, Message, Process, d, e, j, m, n, p, x
from ...framework.theorem import Induction, Theorem, formulas_of
from . import ks
from .ks_safety import HYPOTHESES, INDUCTION, S, theorem

y = Const("y", Message)
INVARIANT = tuple((f"KS: {name}", formula) for name, formula in ks.invariant(S))


@dataclass(frozen=True)
class CoverState:
    """A state of KS, with one more function that exists only in the proof (a ghost)."""

    state: ks.KS
    first: z3.FuncDeclRef  # (p, m, d): the first send to d after m that p knows of, if there is one


first_before = Function("first_before", Message, Message, Process, Message)
"""first_before(x, m, d): the value of the ghost `first` at the sender of x just before it sends x."""
COVERS = CoverState(S, Function("first", Process, Message, Process, Message))


def cover_facts(s: CoverState) -> list[tuple[str, z3.BoolRef]]:
    """Return the invariant about `first`, which exists because pasts are finite; each event updates it."""
    cover, prior = s.first(p, m, d), first_before(x, m, d)
    is_first = And(hb(m, cover), dest(cover, d), Not(covered_before(cover, m, d)))
    was_first = And(hb(prior, x), hb(m, prior), dest(prior, d), Not(covered_before(prior, m, d)))
    return [
        ("deliveries in a past stay in it",
         ForAll([p, x, m, d], Implies(And(s.state.pasts.past(p, x), delivered_before(x, m, d)),
                                      s.state.pasts.delivered(p, m, d)))),
        ("deliveries before a send stay before what follows",
         ForAll([x, y, m, d], Implies(And(s.state.pasts.sent(x), hb(y, x), delivered_before(y, m, d)),
                                      delivered_before(x, m, d)))),
        ("the first cover",
         ForAll([p, m, d], Implies(s.state.pasts.covered(p, m, d), And(s.state.pasts.past(p, cover), is_first)))),
        ("the first cover before a send",
         ForAll([x, m, d], Implies(And(s.state.pasts.sent(x), covered_before(x, m, d)), was_first))),
    ]  # fmt: skip


def cover_actions(s: CoverState, steps: Steps = ALL_STEPS) -> tuple[Action, ...]:
    """Return the actions of KS, extended to update `first`."""
    snd, rcv = INDUCTION.actions(s.state, steps)
    covered = s.state.pasts.covered
    records_first = ForAll([m, d], first_before(M, m, d) == s.first(j, m, d))
    # While m is not covered, the ghost holds a candidate, which matters only if this event covers m. At a send that is
    # M. At a delivery it is the first cover that M's sender knew, or else M.
    sent = CoverState(snd.after, lambda p, m, d: If(And(p == j, Not(covered(p, m, d))), M, s.first(p, m, d)))
    incoming = lambda m, d: If(covered_before(M, m, d), first_before(M, m, d), M)  # noqa: E731
    received = CoverState(
        rcv.after, lambda p, m, d: If(And(p == j, Not(covered(p, m, d))), incoming(m, d), s.first(p, m, d))
    )
    return Action("SND", And(snd.guard, records_first), sent), Action("RCV", rcv.guard, received)


FIRST_COVERS = Induction(
    "KS, first covers", COVERS, (*MESSAGE_AXIOMS, *INVARIANT), lambda s: ks.initial(s.state), cover_facts, cover_actions
)
"""The proof that `cover_facts` is inductive, given the invariant of KS. Theorem 3 needs it."""


def lemma_3(steps: Steps) -> Iterable[Condition]:
    """Yield Lemma 3: outgoing edges have each incoming entry, or a newer one of the same sender."""

    def newer(entry: Callable[[z3.ExprRef], z3.BoolRef]) -> z3.BoolRef:
        return Exists([n], And(entry(n), Or(n == m, before(m, n))))

    snd, rcv = INDUCTION.actions(S, steps)
    given = (*HYPOTHESES, snd.guard, S.entry(j, m))
    yield Condition("L3: LOG to LOG, SND", given, newer(lambda n: snd.after.entry(j, n)))
    yield Condition("L3: LOG to O_M", (*given, dest(M, e)), newer(lambda n: snd.after.O(M, e, n)))
    given = (*HYPOTHESES, rcv.guard)
    yield Condition("L3: LOG to LOG, RCV", (*given, S.entry(j, m)), newer(lambda n: rcv.after.entry(j, n)))
    brought = Or(m == M, S.O(M, j, m))
    yield Condition("L3: O_M to LOG", (*given, brought), newer(lambda n: rcv.after.entry(j, n)))


def lemma_5(steps: Steps) -> Iterable[Condition]:
    """Yield Lemma 5: a fact about m on an outgoing edge was on every incoming edge whose past has m."""
    snd, rcv = INDUCTION.actions(S, steps)
    given = (*HYPOTHESES, snd.guard, S.pasts.past(j, m))
    yield Condition("L5: LOG to LOG, SND", (*given, snd.after.stores(j, m, d)), S.stores(j, m, d))
    yield Condition("L5: LOG to O_M", (*given, dest(M, e), snd.after.carries(M, e, m, d)), S.stores(j, m, d))
    given = (*HYPOTHESES, rcv.guard, rcv.after.stores(j, m, d))
    yield Condition("L5: LOG to LOG, RCV", (*given, S.pasts.past(j, m)), S.stores(j, m, d))
    yield Condition("L5: O_M to LOG", (*given, hb(m, M)), S.carries(M, j, m, d))
    yield Condition("L5: the own entry to LOG", (*given, m == M), dest(M, d))


def lemma_6(steps: Steps) -> Iterable[Condition]:
    """Yield Lemma 6: if the incoming edges have the fact and an outgoing one drops it, LOG had it."""
    snd, rcv = INDUCTION.actions(S, steps)
    in_log = Implies(S.pasts.past(j, m), S.stores(j, m, d))
    dropped = Or(Not(snd.after.stores(j, m, d)), And(dest(M, e), Not(snd.after.carries(M, e, m, d))))
    # A send has only the edge from LOG coming in, so this case is immediate from the hypothesis `in_log`.
    yield Condition("L6: SND", (*HYPOTHESES, snd.guard, S.pasts.past(j, m), in_log, dropped), S.stores(j, m, d))
    on_copy = Implies(hb(m, M), S.carries(M, j, m, d))
    known = And(Or(S.pasts.past(j, m), m == M, hb(m, M)), dest(m, d), Not(And(m == M, d == j)))
    hypotheses = (*HYPOTHESES, rcv.guard, known, in_log, on_copy)
    yield Condition("L6: RCV passes it on, and is no such event", hypotheses, rcv.after.stores(j, m, d))


def is_guaranteed(s: ks.KS, p: z3.ExprRef) -> z3.BoolRef:
    """Return the formula: p's past has the delivery of m at d, or a later send that carried the fact to d."""
    carrier = And(s.pasts.past(p, y), hb(m, y), dest(y, d), s.carries(y, d, m, d))
    return Or(s.pasts.delivered(p, m, d), Exists([y], carrier))


def theorem_3(steps: Steps) -> Iterable[Condition]:
    """Yield Theorem 3: an event drops a fact only if its past has the delivery, or a send that carried the fact to d.

    LOG is exact, so a dropped fact is delivered or covered. If it is covered, let c be the first covering send. Either
    c's sender knew of the delivery, and then so does j, or the fact was still required and c carried it.
    """
    snd, rcv = cover_actions(COVERS, steps)
    given = (*HYPOTHESES, *formulas_of(cover_facts(COVERS)))
    for action in (snd, rcv):
        after = action.after.state
        cover = action.after.first(j, m, d)
        # The argument goes in small steps, each a hypothesis of the next: `cover` is a first covering send, j knows the
        # deliveries that it knew, it is sent, and so the fact is guaranteed.
        premises = (*given, action.guard, after.pasts.past(j, m), dest(m, d))
        is_covered = after.pasts.covered(j, m, d)
        covers_first = And(after.pasts.past(j, cover), hb(m, cover), dest(cover, d), Not(covered_before(cover, m, d)))
        is_first = Implies(is_covered, covers_first)
        yield Condition(f"T3: the first cover, {action.name}", premises, is_first)
        delivery_known = Implies(delivered_before(cover, m, d), after.pasts.delivered(j, m, d))
        premises = (*premises, *select_facts(cover_facts(action.after), "deliveries in a past stay in it"))
        yield Condition(f"T3: what it knew is known, {action.name}", (*premises, is_first, is_covered), delivery_known)
        exact = select_facts(ks.facts(after), "LOG is exact", "O_M is exact")
        sent = after.pasts.sent(cover)
        yield Condition(f"T3: it is sent, {action.name}", (*premises, is_first, is_covered), sent)
        proved = (*exact, after.pasts.past(j, m), dest(m, d), is_first, Implies(is_covered, And(delivery_known, sent)))
        yield Condition(f"T3: LOG, {action.name}", (*proved, Not(after.stores(j, m, d))), is_guaranteed(after, j))
    # A copy to e drops a stored fact about d only if M also goes to d, and that copy carries the fact.
    after = snd.after.state
    dropped = Not(after.carries(M, e, m, d))
    premises = (*HYPOTHESES, snd.guard, S.pasts.past(j, m), dest(m, d), dest(M, e), dropped, S.stores(j, m, d))
    yield Condition("T3: O_M", premises, And(dest(M, d), after.carries(M, d, m, d)))


def theorem_6(steps: Steps) -> Iterable[Condition]:
    """Yield Theorem 6: no outgoing edge has a fact whose fixed point is at or before the event."""
    snd, rcv = INDUCTION.actions(S, steps)
    past_fixed_point = Or(S.pasts.delivered(j, m, d), S.pasts.covered(j, m, d))
    given = (*HYPOTHESES, snd.guard)
    yield Condition("T6: LOG, SND", (*given, past_fixed_point), Not(snd.after.stores(j, m, d)))
    yield Condition("T6: O_M", (*given, past_fixed_point, dest(M, e)), Not(snd.after.carries(M, e, m, d)))
    past_fixed_point = Or(rcv.after.pasts.delivered(j, m, d), rcv.after.pasts.covered(j, m, d))
    yield Condition("T6: LOG, RCV", (*HYPOTHESES, rcv.guard, past_fixed_point), Not(rcv.after.stores(j, m, d)))
    to_d = And(S.pasts.past(j, m), dest(M, d))
    yield Condition("T6: LOG, at an FP2", (*given, to_d), Not(snd.after.stores(j, m, d)))
    yield Condition("T6: O_M, at an FP2", (*given, to_d, dest(M, e), snd.after.carries(M, e, m, d)), e == d)


def implicit_entries(steps: Steps) -> Iterable[Condition]:
    """Yield the conditions that no fact about m is required if m has no entry and a newer message has one."""
    given = (*HYPOTHESES, before(m, n), S.entry(p, n), Not(S.entry(p, m)))
    yield Condition("IMPL: LOG", given, And(S.pasts.past(p, m), Not(S.pasts.required(p, m, d))))
    given = (*HYPOTHESES, S.pasts.sent(x), dest(x, e), before(m, n), S.O(x, e, n), Not(S.O(x, e, m)))
    yield Condition("IMPL: O_M", given, And(hb(m, x), Not(ks.required_on_copy(x, e, m, d))))


THEOREMS: tuple[Theorem, ...] = (
    theorem(
        "C-KS-IMPL",
        "Section 4.2",
        "if l(i,a2) is in LOG and a1 < a2 then l(i,a1) is (explicitly or implicitly) in LOG",
        implicit_entries,
        formula="a known message that is older than one with an entry, and has none, is required nowhere",
    ),
    theorem(
        "C-KS-L3",
        "Lemma 3",
        "TS never decreases along any path of the computation graph (LOG on local edges, O_M on message edges)",
        lemma_3,
        on_paper=("paths",),
    ),
    theorem(
        "C-KS-L5",
        "Lemma 5",
        "along any path from (i,a) the D-field of entry (i,a) only shrinks",
        lemma_5,
        on_paper=("paths",),
    ),
    theorem(
        "C-KS-L6",
        "Lemma 6",
        "if (k,c), not Deliver_d(M(i,a)), is a first event after (i,a) that fails to pass the fact "
        "on some outgoing edge, the fact is in LOG_k just before (k,c)",
        lemma_6,
        formula="of the events before (k,c) only those with an edge into it need to have passed the fact",
    ),
    theorem(
        "C-KS-T3",
        "Theorem 3",
        "if (j,b) after (i,a) does not pass the fact on some outgoing edge, then "
        "Deliver_d(M(i,a)) is at or before (j,b), or some send (k,c) to d, after (i,a), at or before (j,b), carried the"
        " fact to d",
        theorem_3,
        rests_on=(INDUCTION, FIRST_COVERS),
    ),
    theorem(
        "C-KS-T6",
        "Theorem 6",
        "the fact is on no outgoing edge of (j,b) if Deliver_d(M) is at or before (j,b), or a "
        "send to d lies strictly between (i,a) and (j,b); if there is none and (j,b) sends to d, the fact goes only on "
        "the copy to d",
        theorem_6,
    ),
)
