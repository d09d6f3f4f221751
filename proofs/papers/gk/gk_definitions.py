"""Proofs about the vector clocks of Gambhire and Kshemkalyani (GK, HiPC 2000), for any channel and delivery order.

In GK a message waits only for the messages on which its send depends, as the application declares (written ->s). To
track that, an event has two vector clocks. ECV is the usual one, and counts its causal past. MCV counts a prefix of
that past, called MC. Example: P1 sends a and then b, so its component of ECV is 2 at b. If b depends on a, MCV advances
to 2 as well, and b must wait for a. If b depends on nothing, MCV stays 0.

- Definition 3 demands that MCV <= ECV, and that MC has all events on which the event depends.
- Definition 5 computes MCV. It advances to ECV at an event that depends on an event of its own process beyond MCV (rule
  5.2), and takes the maximum with the message's MCV at a delivery (rule 5.3).
- Definition 4 is the same, but looks at dependencies on the events of all processes.

Two claims of the paper about them are refuted as printed, and proved in a repaired form. proc(e) is the process of the
event e, and num(e) its position there. sem(e, f): f depends on e. S.MCV(p, q) is the clock of a process, and mcv(f, q)
that of an event; likewise for ECV.
"""

from collections.abc import Iterable, Sequence

import z3
from z3 import And, Consts, ForAll, Function, If, Implies, Not

from ...framework.conditions import Condition
from ...framework.counting import Int, larger
from ...framework.steps import Action, Steps
from ...framework.symbols import Process, arbitrary, d, i, j, p, q
from ...framework.theorem import Induction, Paper, Refutation, Theorem, Witness
from . import gk
from .gk_runs import EVERY_STEP, Script, check_args, delivery, event, send
from .semantic_pasts import (
    Event,
    SemanticPasts,
    after_delivery,
    after_local_event,
    depends_after,
    ecv,
    happens_before,
    has_kind,
    initially,
    is_delivery,
    latest,
    latest_number,
    may_happen,
    mcv,
    num,
    of,
    pasts_invariant,
    proc,
    sem,
    to,
    x,
)

S = arbitrary(SemanticPasts)
# F is the event that happens next, X the send whose message F may deliver, and E any other event.
E, F, X = Consts("E F X", Event)


class PastsInduction(Induction[SemanticPasts]):
    """An induction whose non-vacuity check is a run of Figure 3 with every kind of event."""

    def witnesses(self) -> list[Witness]:
        """Return the formulas that are satisfiable if that run is possible."""
        return [(f"{self.name}: {EVERY_STEP.name} is possible", EVERY_STEP.run(gk.FIGURE_3).formulas)]


def actions(s: SemanticPasts, steps: Steps) -> Sequence[Action]:
    """Return the actions: a send or internal event of i, and a first delivery of a message at j."""

    def local(name: str) -> Action:
        after = after_local_event(s, i, F, name == "send", steps)
        return Action(name, And(may_happen(s, i, F, after), has_kind(F, name)), after)

    after = after_delivery(s, j, F, X, steps)
    new = And(s.happened(X), to(X, j), Not(s.delivered(j, X)))
    guard = And(may_happen(s, j, F, after), has_kind(F, "delivery"), of(F) == X, new)
    return local("send"), local("internal event"), Action("delivery", guard, after)


PASTS = PastsInduction("GK events", S, (), initially, pasts_invariant, actions)
HYPOTHESES = PASTS.hypotheses
"""The inductive invariant about events and clocks, in the state `S`. Every proof about GK assumes it."""


def local_events(steps: Steps) -> Iterable[tuple[Action, tuple[z3.BoolRef, ...]]]:
    """Return the send and the internal event F, each with the hypotheses under which it happens."""
    sends, internal, _ = actions(S, steps)
    return [(action, (*HYPOTHESES, action.guard)) for action in (sends, internal)]


def proposition_1(steps: Steps) -> Iterable[Condition]:
    """Yield Proposition 1: for any vector that meets Definition 3 at a send F, if the messages up to the vector are
    delivered before that of F, then so are all messages on which F depends."""
    vector = Function("any_MCV", Process, Int)
    covers_dependencies = ForAll([x], Implies(sem(x, F), num(x) <= vector(proc(x))))
    sent = And(happens_before(x, F), to(x, d), num(x) <= vector(proc(x)))
    in_order = ForAll([x, d], Implies(And(S.delivered(d, F), sent), S.delivered(d, x)))
    hypotheses = (*HYPOTHESES, S.happened(F), covers_dependencies, in_order, S.delivered(j, F), sem(X, F), to(X, j))
    yield Condition("GK P1", hypotheses, S.delivered(j, X))


def lemma_1(steps: Steps) -> Iterable[Condition]:
    """Yield Lemma 1: MCV <= ECV at all events, and MCV of a send or internal event covers every event on which it
    semantically depends."""
    yield Condition("GK L1: containment", HYPOTHESES, ForAll([p, q], S.MCV(p, q) <= S.ECV(p, q)))
    for action, given in local_events(steps):
        yield Condition(f"GK L1: {action.name}", (*given, sem(E, F)), num(E) <= action.after.MCV(i, proc(E)))


def refute_lemma_1() -> list[Condition]:
    """Refute Lemma 1 at a delivery: process 2 delivers a message of process 1 whose send depends on nothing."""
    script = Script(2, {"x": send(1, 2), "r": delivery(2, "x")})
    run, r = script.run(gk.FIGURE_3), event("r")
    within = ForAll([x], Implies(sem(x, r), num(x) <= mcv(r, proc(x))))
    return [run.condition("GK L1: refuted", within)]


def definitions_agree(steps: Steps) -> Iterable[Condition]:
    """Yield the conditions that Definition 4 (events of all processes) equals Definition 5 (own events)."""
    for action, given in local_events(steps):
        # MCV advances if F depends on an event beyond it: of any process in Definition 4, of i in Definition 5.
        beyond_MCV = And(sem(E, F), num(E) > S.MCV(i, proc(E)))
        advances = depends_after(S, i, F)
        yield Condition(f"GK D45: {action.name}: 4 implies 5", (*given, beyond_MCV), advances)
        last = latest(F)
        last_is_beyond = And(sem(last, F), num(last) > S.MCV(i, proc(last)))
        yield Condition(f"GK D45: {action.name}: 5 implies 4", (*given, advances), last_is_beyond)


def property_1(steps: Steps) -> Iterable[Condition]:
    """Yield Property 1: testing the latest local dependency is equivalent to Definition 5.2, and a process can compute
    the new vectors from its own two and those on the copy."""
    for action, given in local_events(steps):
        beyond_MCV = And(sem(E, F), proc(E) == i, num(E) > S.MCV(i, i))
        advances, last = depends_after(S, i, F), latest(F)
        yield Condition(f"GK PR1: {action.name}: some event implies the latest", (*given, beyond_MCV), advances)
        latest_is_beyond = And(sem(last, F), proc(last) == i, num(last) > S.MCV(i, i))
        yield Condition(f"GK PR1: {action.name}: the latest is some event", (*given, advances), latest_is_beyond)
        ECV = S.ECV(i, q) + If(q == i, 1, 0)
        yield Condition(f"GK PR1: {action.name}: MCV", given, mcv(F, q) == If(advances, ECV, S.MCV(i, q)))
    *_, delivered = actions(S, steps)
    largest = larger(S.MCV(j, q), mcv(X, q))
    yield Condition("GK PR1: delivery: MCV", (*HYPOTHESES, delivered.guard), mcv(F, q) == largest)
    largest = larger(S.ECV(j, q) + If(q == j, 1, 0), ecv(X, q))
    yield Condition("GK PR1: delivery: ECV", (*HYPOTHESES, delivered.guard), ecv(F, q) == largest)


def refute_without_ECV() -> list[Condition]:
    """Refute that MCV can be computed without ECV. Two events can agree on MCV and the latest dependency and differ in
    ECV: a process's second event, which depends on its first, may be a send or a delivery."""
    MCV, ECV1, ECV2 = (Function(name, Process, Int) for name in ("MCV_before", "ECV_1", "ECV_2"))
    # Two pasts with the same MCV and the same number of own events, but each with its own ECV. The claim to refute is
    # that both give the same new MCV.
    contained = And(MCV(p) <= ECV1(p), MCV(p) <= ECV2(p), MCV(p) >= 0, ECV1(i) == ECV2(i))
    advances = latest_number(F) > MCV(i)
    first, second = If(advances, ECV1(p), MCV(p)), If(advances, ECV2(p), MCV(p))
    return [Condition("GK PR1: refuted", (contained, latest_number(F) < ECV1(i)), first == second)]


def closed_prefix(steps: Steps) -> Iterable[Condition]:
    """Yield the conditions that the prefix MC has the sends of its deliveries, and MCV is a maximum of ECVs."""
    given = (*HYPOTHESES, S.happened(F), is_delivery(F), num(F) <= S.MCV(p, proc(F)))
    yield Condition("GK DS: sends of deliveries", given, num(of(F)) <= S.MCV(p, proc(of(F))))
    # An event of p's past whose ECV has the same component q as the MCV of p, and is nowhere larger.
    source = S.source(p, q)
    r = z3.Const("r", Process)
    is_maximum = And(S.past(p, source), ecv(source, q) == S.MCV(p, q), ForAll([r], ecv(source, r) <= S.MCV(p, r)))
    yield Condition("GK DS: a maximum", (*HYPOTHESES, S.MCV(p, q) > 0), is_maximum)


PAPER = "Gambhire, Kshemkalyani 2000"
NO_SELF = "no process sends to itself (GK-13a)"
theorem = Paper(PAPER, (PASTS,), (NO_SELF,)).claim
THEOREMS = (
    theorem("C-GK-P1", "Proposition 1",
            "if the messages of the first MCV(e)[j] events of each j are delivered in happens-before order with "
            "respect to messages sent at e, then all messages of the past of e are delivered in semantic order with "
            "respect to them", proposition_1),
    theorem("C-GK-L1", "Lemma 1",
            "Definition 5 meets Definition 3: containment, and e_j^l ->s e_i^k implies l <= MCV(e_i^k)[j]", lemma_1,
            steps=("Definition 5.2",),
            refutation=Refutation(refute_lemma_1, check=check_args(sends=1, property="C-GK-L1"), steps=2),
            repaired="at sends and internal events (GK-6b); containment at all events"),
    theorem("C-GK-D45", "Definitions 4 and 5", "Definitions 4 and 5 define the same MCV", definitions_agree),
    theorem("C-GK-DS", "between Definitions 4 and 5",
            "if Deliver(M) is in the MC of an event, so is Send(M); MCV is a maximum of ECVs of past events",
            closed_prefix, steps=("Definition 5.3",)),
    theorem("C-GK-PR1", "Property 1",
            "MCV at a send requires MCV of the previous local event and the latest local dependency; at a delivery "
            "also MCV of the send, which can be piggybacked", property_1, steps=("Definition 5.2", "Definition 5.3"),
            formula="a process that knows the ECV of its events, which takes that of the send at a delivery, needs no "
                    "more (GK-5c)"),
    Theorem("GK-5b", PAPER + ", Property 1, in one reading",
            "what Property 1 names is enough to compute MCV, without ECV on messages",
            refutation=Refutation(refute_without_ECV, check=check_args("GK-5b", property="C-GK-PR1"), steps=3),
            repaired="with ECV as well: C-GK-PR1"),
)  # fmt: skip
