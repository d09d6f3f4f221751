"""Proof that every message is delivered in the algorithm of Gambhire and Kshemkalyani (GK), which their paper omits.

A process counts the messages of its causal past, per channel, in two matrices: receivers must wait for those in PREV,
but not for those in CONC. A message carries them as SP and SC, and waits until DELIV has reached SP (the test R1).

SP never counts more than the messages of the causal past. So a message waits only for predecessors: those that SP
counts, and those of its own sender. It is due once these are delivered, and Z3 proves that it can then be delivered.
A second theorem says when a send moves CONC into PREV (the paper's test E1).

`GK` is an arbitrary state, and GK.known(i) the position of the last event of i that moved CONC into PREV.
"""

from collections.abc import Iterable

from z3 import And, Consts, ForAll, If, Implies, Not, Or

from ...framework.conditions import Condition
from ...framework.steps import Steps
from ...framework.symbols import Process, d
from ...framework.theorem import Theorem
from .gk_definitions import NO_SELF, PASTS
from .gk_theorems import ANY_CHANNEL, DELIVERED_FIFO, FIFO, MULTICAST, SENDER_TESTED
from .gk_theorems import S as GK
from .semantic_pasts import Event, dep, happens_before, has_kind, index, may_happen, num, of, proc, to, x

i, j, k = Consts("i j k", Process)
# A message is named by its send event. X is the message to deliver at j, F that delivery, and Y another event.
F, X, Y = Consts("F X Y", Event)

counted = Or(index(x, j) <= GK.SP(X, proc(x), j), proc(x) == proc(X))
"""The formula that the message of send event X waits at j for the message of send event x."""
DUE = And(
    GK.pasts.happened(X),
    to(X, j),
    Not(GK.pasts.delivered(j, X)),
    ForAll([x], Implies(And(happens_before(x, X), to(x, j), counted), GK.pasts.delivered(j, x))),
)
"""The message of X is undelivered at j, and its predecessors that SP counts or that have the same sender are delivered
there. It does not wait for the others, which SC counts."""


def liveness(steps: Steps) -> Iterable[Condition]:
    """Yield the conditions that a due message can be delivered as the next event F. It passes R1, since the last
    counted message of each sender is delivered, and the channel releases it, since its sender's older ones are."""
    delivered = GK.pasts.delivered
    # How many messages of k the message X may wait for: all earlier ones of its own sender, else those of SP. `last`
    # says that Y is the last of them, and `older` that Y is ahead of X in its channel.
    awaited = If(k == proc(X), GK.SP(X, k, j) + GK.SC(X, k, j), GK.SP(X, k, j))
    last = And(GK.pasts.happened(Y), to(Y, j), proc(Y) == k, index(Y, j) == awaited)
    older = And(GK.pasts.happened(Y), to(Y, j), proc(Y) == proc(X), num(Y) < num(X))
    # The first four conditions below establish these two formulas, from which the fifth derives the guard.
    reached = ForAll([k], And(GK.SC(X, k, j) >= 0, awaited <= GK.DELIV(j, k)))
    in_order = ForAll([Y], Implies(older, delivered(j, Y)))
    # The inductions for the two kinds of FIFO channel, and for unordered channels with the stronger R1 of GK-2b.
    for induction in (FIFO, DELIVERED_FIFO, SENDER_TESTED):
        given = (*induction.hypotheses, DUE)
        Y_is_last = (GK.pasts.nth(k, j, awaited) == Y, awaited >= 1)
        yield Condition(f"{induction.name}: the last message that a copy counts is one", (*given, *Y_is_last), last)
        is_counted = awaited <= GK.DELIV(j, k)
        yield Condition(f"{induction.name}: if the copy is due, that is delivered", (*given, last), is_counted)
        naturals = And(GK.SC(X, k, j) >= 0, GK.DELIV(j, k) >= 0)
        yield Condition(f"{induction.name}: counts are natural", given, naturals)
        yield Condition(f"{induction.name}: older messages are delivered", (*given, older), delivered(j, Y))
        *_, delivery = induction.actions(GK, steps)
        event = And(may_happen(GK.pasts, j, F, delivery.after.pasts), has_kind(F, "delivery"), of(F) == X)
        yield Condition(f"{induction.name}: what is due is ready", (DUE, reached, in_order, event), delivery.guard)
        undelivered = And(GK.pasts.happened(X), to(X, j), Not(delivered(j, X)))
        yield Condition(f"{induction.name}: a message is delivered once", (delivery.guard,), undelivered)


def effect_of_E1(steps: Steps) -> Iterable[Condition]:
    """Yield the conditions that a send moves CONC into PREV, where receivers wait for it, exactly if it depends on an
    event of its process after the last event that did so."""
    send, *_ = FIFO.actions(GK, steps)
    carried = And(send.after.SP(F, k, d) == GK.PREV(i, k, d), send.after.SC(F, k, d) == GK.CONC(i, k, d))
    known = (*FIFO.hypotheses, send.guard)
    no_later_dependency = ForAll([Y], Implies(dep(F, Y), num(Y) <= GK.known(i)))
    kept = And(carried, send.after.known(i) == GK.known(i))
    yield Condition("GK E1: without a later dependency", (*known, no_later_dependency), kept)
    carried = And(send.after.SP(F, k, d) == GK.PREV(i, k, d) + GK.CONC(i, k, d), send.after.SC(F, k, d) == 0)
    moved = And(carried, send.after.known(i) == num(F))
    yield Condition("GK E1: with a later dependency", (*known, dep(F, Y), num(Y) > GK.known(i)), moved)


# Of the inductive invariants that a theorem rests on, PASTS is about events and clocks, and the others are
# about the algorithm on one kind of channel. X-4c and X-4d are the two kinds of FIFO channel.
THEOREMS = (
    Theorem(
        "C-GK-LIVE",
        "Gambhire, Kshemkalyani 2000, Figure 3 (the paper states no liveness)",
        "every message is delivered at all its destinations",
        rests_on=(PASTS, FIFO, DELIVERED_FIFO, SENDER_TESTED),
        conditions=liveness,
        assumptions=(ANY_CHANNEL + " (or, without GK-2b, X-4c or X-4d)", NO_SELF, MULTICAST),
        on_paper=("minimal", "fairness"),
        formula="a message in transit passes R1 and is the oldest of its channel if those messages to its destination "
        "are delivered there that happened before it and that SP counts or that are of its sender",
    ),
    Theorem(
        "C-GK-E1",
        "Gambhire, Kshemkalyani 2000, Figure 3, E1 and Property 1",
        "E1 is true just when the event depends on an event of its process after the own component of MCV",
        rests_on=(PASTS, FIFO),
        conditions=effect_of_E1,
        assumptions=(ANY_CHANNEL, NO_SELF, MULTICAST, "the own component of MCV is what a process knows of it (GK-5a)"),
        steps=("E1", "E4", "E5", "E6"),
    ),
)
