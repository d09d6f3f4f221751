"""Proofs for the Prakash-Raynal-Singhal (PRS) algorithm (ICDCS 1996), for any number of processes.

A process remembers, per destination d, the messages that its next message to d must wait for: the *causal barrier*.
Example: P1 delivers a multicast a of P2 that also goes to P3, so its barrier for P3 has a. P1 then sends b to P3, which
waits for a, and from now on b alone is the barrier.

Z3 proves that deliveries are in causal order (safety) and that a message can be delivered once its predecessors are
(liveness). The idea is the inductive invariant (`facts`): the barrier has every known message to d whose delivery is
not known and that no later known message to d follows. A short run shows that it can also keep others, so it is not
optimal even for broadcasts.

The barrier CB[d] is a set of (sender, number) pairs with at most one per sender, so it is modelled as a vector, with
0 for no pair. The algorithm is our reconstruction, and the proofs follow the defaults of models/prs.py.
"""

from collections.abc import Iterable
from dataclasses import dataclass, replace

import z3
from z3 import And, BoolVal, ForAll, If, Implies, IntVal, Not, Or

from ...framework.concrete_runs import P1, P2, A, B, Step, interpretation_of, start_run
from ...framework.conditions import Condition
from ...framework.counting import NUMBER_AXIOMS, Int, Number, SenderCounts, a, larger, number
from ...framework.pasts import (
    MESSAGE_AXIOMS,
    Pasts,
    delivered_before,
    dest,
    hb,
    is_due,
    latest_before,
    required_before,
    sender,
    undelivered,
)
from ...framework.safety import RELIABLE, SMALL_BOUND, delivered_in_order, send_or_deliver, waiting_copy, with_pasts
from ...framework.small_models import WitnessedInduction, select_facts
from ...framework.steps import ALL_STEPS, Action, Steps
from ...framework.symbols import M1, M, Message, Process, arbitrary, d, i, j, m, n, p, q, symbol, x
from ...framework.theorem import Refutation, Theorem

LABELS = ("s1", "s2", "s3", "d1", "d2 count", "d3", "d4", "d5", "d6")
"""The steps of models/pseudocode.md: s1 numbers the message, s2 attaches the barrier, s3 updates it, and d1 is the
delivery test; `rcv` explains d2 to d6."""


@dataclass(frozen=True)
class PRS:
    """The state. A message is identified by its number at its sender."""

    pasts: Pasts  # ghost: the sends and deliveries that each process causally knows
    senders: SenderCounts  # ghost: count(a) is the number of messages sent by a, and nth(a, v) the v-th of them
    # (p, k, l): the last message of k that p knows to be delivered at l
    DELIV: Number = symbol(Process, Process, Process, Int)
    # (p, d, k): the causal barrier: the message of k that p's next message to d must wait for
    CB: Number = symbol(Process, Process, Process, Int)
    CBM: Number = symbol(Message, Process, Process, Int)  # (x, d, k): the barrier that message x carries


def initial(s: PRS) -> z3.BoolRef:
    """Return the initial condition: no event has happened, and all variables are zero or empty."""
    zero = ForAll([p, q, d], And(s.DELIV(p, q, d) == 0, s.CB(p, q, d) == 0))
    return And(s.pasts.initially(), s.senders.initially(), zero)


def barrier_after(CB: Number, M: z3.ExprRef) -> Number:
    """Return CB after M: for each destination of M, the pair of M replaces all others."""
    return lambda d, a: If(dest(M, d), If(a == sender(M), number(M), 0), CB(d, a))


def snd(s: PRS, i: z3.ExprRef, M: z3.ExprRef, steps: Steps = ALL_STEPS) -> Action:
    """Return the action in which i sends M. Step s1 gives M its number."""
    before: Number = lambda d, a: s.CB(i, d, a)  # noqa: E731
    CB = steps("s3", barrier_after(before, M), before)
    after = replace(
        s,
        pasts=s.pasts.after_send(i, M),
        senders=s.senders.after_send(i, M),
        CB=lambda p, d, a: If(p == i, CB(d, a), s.CB(p, d, a)),
        CBM=lambda x, d, a: If(x == M, steps("s2", before(d, a), IntVal(0)), s.CBM(x, d, a)),
    )
    numbered = steps("s1", s.senders.takes(i, M), number(M) == s.senders.count(i))
    return Action("send", And(s.pasts.may_send(i, M), numbered, Not(dest(M, i))), after)


def ready(s: PRS, j: z3.ExprRef, M: z3.ExprRef) -> z3.BoolRef:
    """Return the delivery condition d1: j has delivered every message in CBM[j]."""
    return ForAll([a], s.DELIV(j, a, j) >= s.CBM(M, j, a))


def rcv(s: PRS, j: z3.ExprRef, M: z3.ExprRef, steps: Steps = ALL_STEPS) -> Action:
    """Return the action in which j delivers M. It counts M (d2), learns what the sender had delivered (d3), adds M to
    the carried barrier (d4), merges that into CB (d5), and drops what it knows to be delivered elsewhere (d6)."""
    i = sender(M)

    def counted(k: z3.ExprRef, l: z3.ExprRef) -> z3.ArithRef:
        return steps("d2 count", If(And(k == i, l == j), number(M), s.DELIV(j, k, l)), s.DELIV(j, k, l))

    def DELIV(k: z3.ExprRef, l: z3.ExprRef) -> z3.ArithRef:
        # The sender's barrier for itself lists what it had delivered.
        learned = If(l == i, larger(counted(k, l), s.CBM(M, i, k)), counted(k, l))
        return steps("d3", learned, counted(k, l))

    def carried(d: z3.ExprRef, a: z3.ExprRef) -> z3.ArithRef:
        return s.CBM(M, d, a)

    CBM: Number = steps("d4", barrier_after(carried, M), carried)

    def merged(d: z3.ExprRef, a: z3.ExprRef) -> z3.ArithRef:
        return steps("d5", larger(s.CB(j, d, a), CBM(d, a)), s.CB(j, d, a))

    def CB(d: z3.ExprRef, a: z3.ExprRef) -> z3.ArithRef:
        pruned = If(And(d != j, DELIV(a, d) >= merged(d, a)), 0, merged(d, a))
        return steps("d6", pruned, merged(d, a))

    after = replace(
        s,
        pasts=s.pasts.after_delivery(j, M),
        DELIV=lambda p, k, l: If(p == j, DELIV(k, l), s.DELIV(p, k, l)),
        CB=lambda p, d, a: If(p == j, CB(d, a), s.CB(p, d, a)),
    )
    return Action("delivery", And(undelivered(s.pasts, j, M), steps("d1", ready(s, j, M), BoolVal(True))), after)


def facts(s: PRS) -> list[tuple[str, z3.BoolRef]]:
    """Return the invariant conjuncts that relate CB and DELIV to the causal pasts."""
    sent, past, delivered, count = s.pasts.sent, s.pasts.past, s.pasts.delivered, s.senders.count
    # The messages of sender a that the stored and the carried barrier name for d.
    in_CB, in_CBM = s.senders.nth(a, s.CB(p, d, a)), s.senders.nth(a, s.CBM(x, d, a))
    copy = And(sent(m), dest(m, d))
    return [
        *s.senders.facts(sent),
        ("DELIV counts messages sent",
         ForAll([p, a, d], And(s.DELIV(p, a, d) >= 0, s.DELIV(p, a, d) <= count(a)))),
        ("CB has messages sent", ForAll([p, d, a], And(s.CB(p, d, a) >= 0, s.CB(p, d, a) <= count(a)))),
        ("CBM has messages sent",
         ForAll([x, d, a], Implies(sent(x), And(s.CBM(x, d, a) >= 0, s.CBM(x, d, a) <= count(a))))),
        ("CB[d] has known messages to d",
         ForAll([p, d, a], Implies(s.CB(p, d, a) >= 1, And(past(p, in_CB), dest(in_CB, d))))),
        ("CBM[d] has messages to d that were known before",
         ForAll([x, d, a], Implies(And(sent(x), s.CBM(x, d, a) >= 1), And(hb(in_CBM, x), dest(in_CBM, d))))),
        ("CB misses nothing that is required",
         ForAll([p, m, d], Implies(s.pasts.required(p, m, d), s.CB(p, d, sender(m)) == number(m)))),
        ("CBM misses nothing that was required",
         ForAll([x, m, d], Implies(And(sent(x), required_before(x, m, d)), s.CBM(x, d, sender(m)) == number(m)))),
        ("what DELIV counts is delivered in the past",
         ForAll([p, m, d], Implies(And(copy, number(m) <= s.DELIV(p, sender(m), d)), delivered(p, m, d)))),
        ("DELIV counts what is delivered here",
         ForAll([m, d], Implies(And(sent(m), delivered(d, m, d)), number(m) <= s.DELIV(d, sender(m), d)))),
        ("what a process knows to be sent to it is delivered",
         ForAll([p, m], Implies(And(past(p, m), dest(m, p)), delivered(p, m, p)))),
        ("what a sender knew to be sent to it was delivered",
         ForAll([x, m], Implies(And(sent(x), hb(m, x), dest(m, sender(x))), delivered_before(x, m, sender(x))))),
        ("causal order is known of what is known to be delivered",
         ForAll([p, m, n, d], Implies(And(delivered(p, n, d), hb(m, n), dest(m, d)), delivered(p, m, d)))),
        ("causal order was known of what was known to be delivered",
         ForAll([x, m, n, d], Implies(And(sent(x), delivered_before(x, n, d), hb(m, n), dest(m, d)),
                                      delivered_before(x, m, d)))),
        ("what DELIV shows to be delivered is not in CB",
         ForAll([p, d, a], Implies(And(d != p, s.CB(p, d, a) >= 1), s.DELIV(p, a, d) < s.CB(p, d, a)))),
        ("the own row of CB counts what is delivered here, as DELIV does",
         ForAll([p, a], s.CB(p, p, a) == s.DELIV(p, a, p))),
        ("no process sends to itself", ForAll([x], Implies(sent(x), Not(dest(x, sender(x)))))),
        ("causal order", s.pasts.causal_order()),
    ]  # fmt: skip


S = arbitrary(PRS)

INDUCTION = WitnessedInduction(
    "PRS",
    S,
    (*MESSAGE_AXIOMS, *NUMBER_AXIOMS),
    initial,
    with_pasts(facts),
    send_or_deliver(snd, rcv),
    lemmas={"delivery": lambda s: [
        ("of what went to j before the send of a copy that passes d1, the latest is delivered",
         ForAll([m], Implies(And(hb(m, M), dest(m, j)), s.pasts.delivered(j, latest_before(M, m, j), j)))),
        ("so is all of it",
         ForAll([m], Implies(And(hb(m, M), dest(m, j)), s.pasts.delivered(j, m, j)))),
    ]},
)  # fmt: skip
HYPOTHESES = INDUCTION.hypotheses
ASSUMPTIONS = (RELIABLE, "no process sends to itself (PRS-1a)")


def safety_and_liveness(steps: Steps) -> Iterable[Condition]:
    """Yield the conditions for causal order, and that a copy passes d1 once its predecessors are delivered.

    Liveness: each pair that M carries for j names a predecessor M1 to j. If M is due, j has delivered M1, so DELIV has
    reached the pair, which is d1. Also, no copy is delivered twice, and a send is never blocked.
    """
    yield delivered_in_order("PRS: M2 is delivered at j, M1 goes to j and was sent before M2", INDUCTION)
    due = is_due(S.pasts, j, M)
    given = (*HYPOTHESES, due)
    awaited = S.CBM(M, j, a)
    is_last = And(hb(M1, M), dest(M1, j), sender(M1) == a, number(M1) == awaited)
    pick_last = (S.senders.nth(a, awaited) == M1, awaited >= 1)
    yield Condition("PRS: the pair that d1 waits for is that of a message to j", (*given, *pick_last), is_last)
    yield Condition("PRS: which is counted", (*given, is_last), number(M1) <= S.DELIV(j, a, j))
    bounds = select_facts(facts(S), "DELIV counts messages sent")
    hypotheses = (*bounds, Implies(awaited >= 1, awaited <= S.DELIV(j, a, j)))
    yield Condition("PRS: so it is reached", hypotheses, awaited <= S.DELIV(j, a, j))
    reached = ForAll([a], S.CBM(M, j, a) <= S.DELIV(j, a, j))
    guard = rcv(S, j, M, steps).guard
    yield Condition("PRS: a copy is delivered once", (guard,), undelivered(S.pasts, j, M))
    yield Condition("PRS: what is due is ready", (due, reached), guard)
    sends = (S.pasts.may_send(i, M), S.senders.takes(i, M), Not(dest(M, i)))
    yield Condition("PRS: no send waits", sends, snd(S, i, M, steps).guard)


def barrier_suffices(steps: Steps) -> Iterable[Condition]:
    """Yield the conditions that CB and CBM have a pair for each required fact, and only pairs of known messages."""
    is_in_CB = S.CB(p, d, sender(m)) == number(m)
    yield Condition("PRS: CB misses nothing", (*HYPOTHESES, S.pasts.required(p, m, d)), is_in_CB)
    required = (S.pasts.sent(x), required_before(x, m, d))
    yield Condition("PRS: CBM misses nothing", (*HYPOTHESES, *required), S.CBM(x, d, sender(m)) == number(m))
    pair = (S.pasts.sent(m), is_in_CB)
    yield Condition("PRS: CB has known messages", (*HYPOTHESES, *pair), And(S.pasts.past(p, m), dest(m, d)))
    carried = (S.pasts.sent(x), S.pasts.sent(m), S.CBM(x, d, sender(m)) == number(m))
    yield Condition("PRS: CBM has known messages", (*HYPOTHESES, *carried), And(hb(m, x), dest(m, d)))


def delivered_pruned(steps: Steps) -> Iterable[Condition]:
    """Yield the conditions that a delivery prunes from CB the messages that the copy shows to be delivered."""
    delivery = rcv(S, j, M, steps)
    carried, remaining = S.CBM(M, sender(M), a), delivery.after.CB(j, sender(M), a)
    is_pruned = Or(remaining == 0, remaining > carried)
    yield Condition("PRS: what is learned is pruned", (*HYPOTHESES, delivery.guard, carried >= 1), is_pruned)
    grows = delivery.after.DELIV(p, a, d) >= S.DELIV(p, a, d)
    yield Condition("PRS: DELIV never decreases", (*HYPOTHESES, delivery.guard), grows)
    has_pair = (*HYPOTHESES, d != p, S.CB(p, d, a) >= 1)
    yield Condition("PRS: what is known to be delivered is pruned", has_pair, S.DELIV(p, a, d) < S.CB(p, d, a))


def refute_optimality() -> list[Condition]:
    """Refute optimality: P2 broadcasts A, P1 replies with B, and P2 keeps A for P3 although B covers it."""
    steps: list[Step[PRS]] = [
        lambda s: snd(s, P2, A), lambda s: rcv(s, P1, A), lambda s: snd(s, P1, B),
        lambda s: rcv(s, P2, B),
    ]  # fmt: skip
    domain = interpretation_of(A=(2, {1, 3}), B=(1, {2, 3}))
    run = start_run(domain, S, initial, INDUCTION.given).extend(steps)
    end = run.state
    in_CB = And(end.pasts.sent(m), d != p, end.CB(p, d, sender(m)) == number(m))
    optimal = ForAll([p, m, d], Implies(in_CB, end.pasts.required(p, m, d)))
    return [run.condition("PRS: in this run of broadcasts, CB has required pairs only", optimal)]


SOURCE = "Prakash, Raynal, Singhal 1996, in the form of models/pseudocode.md"
BROADCAST_ARGS = ("prs", "--reading", "PRS-4b", *SMALL_BOUND, "--dests", "broadcast", "--property", "Minimality")
THEOREMS = (
    Theorem("C-B-1-PRS", SOURCE, "PRS: safety and liveness", rests_on=(INDUCTION,), conditions=safety_and_liveness,
            assumptions=ASSUMPTIONS, on_paper=("minimal", "fairness"),
            steps=tuple(label for label in LABELS if label not in ("d3", "d6")),
            witness=waiting_copy("PRS", INDUCTION, rcv),
            formula="causal order; a copy in transit whose predecessors at its destination are delivered passes d1"),
    Theorem("C-B-3", SOURCE, "PRS: direct dependencies per destination suffice", rests_on=(INDUCTION,),
            conditions=barrier_suffices, assumptions=ASSUMPTIONS,
            formula="CB and CBM have the pair of every required fact, and pairs of known messages to their destination "
                    "only; that the information is optimal for broadcast is not proved"),
    Theorem("PRS-5", SOURCE, "in broadcast, CB of PRS as it is reconstructed here is exactly the required set",
            refutation=Refutation(refute_optimality, check=BROADCAST_ARGS, steps=4),
            repaired="CB has the required set, and covered pairs beside it: C-B-3"),
    Theorem("C-PRS-1", SOURCE, "what DELIV shows to be delivered, the learned included, is not in CB",
            rests_on=(INDUCTION,), conditions=delivered_pruned, assumptions=ASSUMPTIONS, steps=("d3", "d6")),
)  # fmt: skip
