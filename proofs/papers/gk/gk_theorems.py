"""Proofs and refutations for Gambhire-Kshemkalyani (GK): Theorem 1, Lemmas 2 to 4, Property 2, reduction to RST.

Theorem 1 says that the algorithm (`gk`) delivers a message only after those on which it semantically depends.

A process counts the messages of its causal past in two matrices: receivers must wait for those in PREV, but not for
those in CONC. A message carries them as SP and SC. The vector clock ECV counts that past, and MCV is meant to mark how
far PREV reaches. A message is named by its send event x, which is event number num(x) of the process proc(x).

`gk.LABELS` explains the steps of Figure 3, labelled E for a send and R for a receipt.

As printed, the theorem holds only if each channel delivers in order, for two reasons:

- Step E7 counts the new message in CONC even when MCV has advanced past it. A later send that depends on it then does
  not wait for it (the run `OWN`). This also makes Lemmas 3 and 4 false, which say what PREV and CONC count.
- The delivery condition R1 compares only counts, so one message can be counted in place of another (`OVERTAKEN`).

If E1 is true at every send, the algorithm is that of Raynal, Schiper and Toueg (RST).

`gk.Variant` explains the readings and the channels. Under those of REPAIRED, Lemmas 3 and 4 are true.
"""

from collections.abc import Callable, Iterable, Sequence

import z3
from z3 import And, Consts, ForAll, If, Implies, Not

from ...framework.conditions import Condition
from ...framework.counting import larger
from ...framework.steps import Action, Steps
from ...framework.symbols import Process, arbitrary, d, p
from ...framework.theorem import NamedFormulas, Paper, Refutation
from . import gk
from .gk import FIGURE_3, GK, REPAIRED, Variant
from .gk_definitions import NO_SELF, PAPER, PASTS
from .gk_definitions import actions as event_actions
from .gk_runs import LayeredInduction, Script, check_args, delivery, send
from .semantic_pasts import Event, ecv, index, mcv, num, pasts_invariant, proc, sem, semantic_order, to, x

S = arbitrary(GK)
i, j, k = Consts("i j k", Process)
# F is the event that happens next, or a send under consideration. X is the send of another message.
F, X = Consts("F X", Event)

FIFO_DELIVERY = Variant(channel="fifo-delivery")
UNORDERED = Variant(channel="unordered")
IN_ORDER = Variant(channel="unordered", tested="b")
REPAIRED_COUNTS = Variant(channel="unordered", own_message="d", vectors="c")
ALWAYS = Variant(channel="unordered", precedence="b")
"""Variants for unordered channels. In IN_ORDER, R1 also waits for all earlier messages of the sender. In ALWAYS, the
test E1 is true at every send."""


ConditionSource = Callable[[Steps], Iterable[Condition]]
RefutationSource = Callable[[], Sequence[Condition]]


def make_induction(
    name: str, variant: Variant, facts: Callable[[GK], NamedFormulas], in_order: bool = False
) -> LayeredInduction[GK]:
    """Return the proof that `facts` is an inductive invariant of a variant, on top of the invariant about events and
    clocks (`PASTS`). `in_order` adds the lemmas that a sender's messages are delivered in their order."""

    def actions(s: GK, steps: Steps) -> Sequence[Action]:
        local = (gk.local_event(s, i, F, sends, variant, steps) for sends in (True, False))
        return (*local, gk.receive(s, j, F, X, variant, steps))

    return LayeredInduction(
        name,
        S,
        (),
        gk.initial,
        facts,
        actions,
        lemmas={"delivery": lambda s: gk.lemmas(s, j, X)} if in_order else {},
        variant=variant,
        base_invariant=lambda s: pasts_invariant(s.pasts),
        base_actions=lambda s, steps: event_actions(s.pasts, steps),
    )


def order_invariant(s: GK) -> NamedFormulas:
    """Return the invariant that implies semantic causal order."""
    return [*gk.counter_facts(s), *gk.facts_of_figure_3(s), *gk.delivery_facts(s)]


def no_CONC(s: GK) -> NamedFormulas:
    """Return the invariant under GK-12b, where E1 is always true: copies carry an empty SC."""
    sent = gk.has_sent(s, x)
    return [
        ("copies carry no SC", ForAll([x, k, d], Implies(sent, And(s.SP(x, k, d) >= 0, s.SC(x, k, d) == 0)))),
        ("counts are natural", ForAll([p, k, d], And(s.PREV(p, k, d) >= 0, s.CONC(p, k, d) >= 0))),
    ]


FIFO = make_induction("GK, fifo", FIGURE_3, order_invariant, in_order=True)
DELIVERED_FIFO = make_induction("GK, fifo-delivery", FIFO_DELIVERY, order_invariant, in_order=True)
SENDER_TESTED = make_induction("GK-2b, unordered", IN_ORDER, order_invariant, in_order=True)
COUNTS = make_induction("GK, unordered", UNORDERED, gk.counter_facts)
LEMMAS = make_induction("GK-1d, GK-5c", REPAIRED, lambda s: [*gk.counter_facts(s), *gk.facts_of_lemmas(s)])
IS_RST = make_induction("GK-12b", ALWAYS, no_CONC)
"""One induction per variant. The first three prove semantic causal order, COUNTS only that PREV + CONC counts the
causal past, LEMMAS the repaired Lemmas 3 and 4, and IS_RST that copies carry an empty SC."""


def safety(*inductions: LayeredInduction[GK]) -> Callable[[Steps], Iterable[Condition]]:
    """Return the conditions that restate the invariants' semantic causal order as the paper defines it."""

    def conditions(steps: Steps) -> Iterable[Condition]:
        depends = (S.pasts.delivered(j, F), sem(X, F), to(X, j))
        for induction in inductions:
            yield Condition(f"GK T1: {induction.name}", (*induction.hypotheses, *depends), S.pasts.delivered(j, X))

    return conditions


def sent_within(s: GK, vector: Callable[..., z3.ArithRef], represented: Callable[..., z3.BoolRef]) -> z3.BoolRef:
    """Return the formula: for each process p, `represented` holds for exactly the messages that each process k sent in
    its first vector(p, k) events."""
    sent = And(s.pasts.happened(x), to(x, d))
    return ForAll([p, x, d], Implies(sent, represented(p, x, d) == (num(x) <= vector(p, proc(x)))))


def in_PREV(s: GK) -> Callable[..., z3.BoolRef]:
    """Return the relation: PREV of p counts the message of x to d."""
    return lambda p, x, d: index(x, d) <= s.PREV(p, proc(x), d)


def in_both(s: GK) -> Callable[..., z3.BoolRef]:
    """Return the relation: PREV + CONC of p counts the message of x to d."""
    return lambda p, x, d: index(x, d) <= s.PREV(p, proc(x), d) + s.CONC(p, proc(x), d)


def lemma_2(steps: Steps) -> Iterable[Condition]:
    """Yield Lemma 2: PREV + CONC counts the messages up to ECV. It is proved for states after a step (GK-14a), and for
    copies without their own message (GK-14b)."""
    yield Condition("GK L2", COUNTS.hypotheses, sent_within(S, S.pasts.ECV, in_both(S)))
    total = S.SP(F, proc(X), d) + S.SC(F, proc(X), d)
    given = (gk.has_sent(S, F), S.pasts.happened(X), to(X, d), X != F)
    within = index(X, d) <= total
    yield Condition("GK L2: copies", (*COUNTS.hypotheses, *given), within == (num(X) <= ecv(F, proc(X))))


def lemma_3(s: GK) -> z3.BoolRef:
    """Return Lemma 3: PREV counts the messages up to MCV."""
    return sent_within(s, s.pasts.MCV, in_PREV(s))


def lemma_4(s: GK) -> z3.BoolRef:
    """Return Lemma 4: CONC counts the messages after MCV, up to ECV."""
    in_CONC = And(index(x, d) > s.PREV(p, proc(x), d), in_both(s)(p, x, d))
    in_interval = And(num(x) > s.pasts.MCV(p, proc(x)), num(x) <= s.pasts.ECV(p, proc(x)))
    return ForAll([p, x, d], Implies(And(s.pasts.happened(x), to(x, d)), in_CONC == in_interval))


def lemma_conditions(name: str, of_states: Callable[[GK], z3.BoolRef], of_CONC: bool) -> ConditionSource:
    """Return the conditions of a lemma for all states, and for copies without their own message. The lemma is about
    CONC and SC if `of_CONC`, otherwise about PREV and SP."""

    def conditions(steps: Steps) -> Iterable[Condition]:
        yield Condition(f"GK {name}", LEMMAS.hypotheses, of_states(S))
        given = (*LEMMAS.hypotheses, gk.has_sent(S, F), S.pasts.happened(X), to(X, d), X != F)
        in_SP, total = S.SP(F, proc(X), d), S.SP(F, proc(X), d) + S.SC(F, proc(X), d)
        represented = And(index(X, d) > in_SP, index(X, d) <= total) if of_CONC else index(X, d) <= in_SP
        up_to_MCV = num(X) <= mcv(F, proc(X))
        expected = And(Not(up_to_MCV), num(X) <= ecv(F, proc(X))) if of_CONC else up_to_MCV
        yield Condition(f"GK {name}: copies", given, represented == expected)

    return conditions


def property_2(steps: Steps) -> Iterable[Condition]:
    """Yield Property 2: no step of Figure 3 as printed decreases MCV or PREV, on any channel."""
    for action in COUNTS.actions(S, steps):
        given = (*COUNTS.hypotheses, action.guard)
        grows = action.after.pasts.MCV(p, k) >= S.pasts.MCV(p, k)
        yield Condition(f"GK PR2: {action.name}: MCV", given, grows)
        yield Condition(f"GK PR2: {action.name}: PREV", given, action.after.PREV(p, k, d) >= S.PREV(p, k, d))


def reduces_to_rst(steps: Steps) -> Iterable[Condition]:
    """Yield the conditions that each step equals that of Raynal-Schiper-Toueg, with SENT = PREV + CONC, ST = SP."""
    sent, _, delivered = IS_RST.actions(S, steps)

    def SENT(s: GK, p: z3.ExprRef) -> z3.ArithRef:
        return s.PREV(p, k, d) + s.CONC(p, k, d)

    def with_message(e: z3.ExprRef, matrix: z3.ArithRef) -> z3.ArithRef:
        return matrix + If(And(k == proc(e), to(e, d)), 1, 0)

    # The conditions are named after the steps of RST: s1 attaches the matrix, s2 counts the send, d1 is the delivery
    # condition, d3 counts the delivery, and d4 and d5 merge the matrices.
    given = (*IS_RST.hypotheses, sent.guard)
    yield Condition("GK RST: s1", given, And(sent.after.SP(F, k, d) == SENT(S, i), sent.after.SC(F, k, d) == 0))
    yield Condition("GK RST: s2", given, SENT(sent.after, i) == with_message(F, SENT(S, i)))
    d1 = ForAll([k], S.DELIV(j, k) >= S.SP(X, k, j))
    given = (*IS_RST.hypotheses, delivered.guard)
    yield Condition("GK RST: d1", IS_RST.hypotheses, gk.ready(S, j, X, ALWAYS) == d1)
    increment = If(k == proc(X), 1, 0)
    yield Condition("GK RST: d3", given, delivered.after.DELIV(j, k) == S.DELIV(j, k) + increment)
    largest = larger(SENT(S, j), with_message(X, S.SP(X, k, d)))
    yield Condition("GK RST: d4, d5", given, SENT(delivered.after, j) == largest)


def refute_by(name: str, script: Script, variant: Variant, goal: Callable[[GK], z3.BoolRef]) -> RefutationSource:
    """Return a function that builds the condition to refute: `goal` holds at the end of the script."""

    def conditions() -> list[Condition]:
        run = script.run(variant)
        return [run.condition(f"GK {name}: refuted", goal(run.state))]

    return conditions


# In a script, send(1, 3, on="x") is a send from process 1 to process 3 that depends on the event x, and
# delivery(3, "z") the delivery of z's message at process 3.
OWN = Script(3, {"x": send(1, 2), "y": send(1, 3, on="x"), "z": send(1, 3, on="y"), "r": delivery(3, "z")})
"""A run in which z depends on y, whose E1 is true, and overtakes it."""
OVERTAKEN = Script(
    3,
    {
        "x": send(1, 2, 3),
        "y": send(1, 2, 3),
        "r": delivery(3, "y"),
        "q": delivery(2, "x"),
        "z": send(2, 1, 3, on="q"),
        "w": delivery(3, "z"),
    },
)
"""A run in which z depends on x. At process 3, y overtakes x and is counted in its place."""
TWICE = Script(2, {"x": send(1, 2), "y": send(1, 2, on="x")})
"""A run in which y depends on x, so that MCV is 2 while PREV counts only x."""

ORDERED = "no message is lost or duplicated; messages of a channel are delivered in their order"
MULTICAST = "E7 and R3 count all destinations of a multicast (GK-3b)"
VECTORS = "MCV is kept as in Definition 5, with MCV and ECV on copies (GK-5c), and E1 to E5 at internal events (GK-7b)"
ANY_CHANNEL = "no message is lost or duplicated; channels need not be FIFO"


def order_at_end(s: GK) -> z3.BoolRef:
    """Return the formula for semantic causal order in this state."""
    return semantic_order(s.pasts)


VECTOR_STEPS = ("E1", "E4", "E5", "E6", "E7", "R3", "R7", "R8", "Definition 5.2", "Definition 5.3")
ORDER = "Figure 3 implements message ordering with respect to ->s"
theorem = Paper(PAPER, (PASTS, COUNTS), (ANY_CHANNEL, NO_SELF, MULTICAST)).claim
THEOREMS = (
    theorem("C-GK-T1", "Theorem 1", ORDER, rests_on=(PASTS, FIFO, DELIVERED_FIFO),
            conditions=safety(FIFO, DELIVERED_FIFO),
            assumptions=(ORDERED + " (X-4c, the oldest that is ready; X-4d, the oldest)", NO_SELF, MULTICAST),
            steps=gk.LABELS),
    theorem("C-GK-T1-unordered", "Theorem 1, without FIFO delivery (X-4a, X-4b)", ORDER,
            rests_on=(PASTS, SENDER_TESTED), conditions=safety(SENDER_TESTED), steps=gk.LABELS,
            refutation=Refutation(refute_by("T1, unordered", OWN, UNORDERED, order_at_end),
                                  check=check_args(channel="unordered", property="CausalOrder"), steps=4),
            repaired="R1 waits for all earlier messages of the sender as well (GK-2b)"),
    theorem("C-GK-T1-counts", "Theorem 1, without FIFO delivery, E7 and R3 repaired (GK-1d, GK-5c)", ORDER,
            rests_on=(PASTS, SENDER_TESTED), conditions=safety(SENDER_TESTED), steps=gk.LABELS,
            refutation=Refutation(refute_by("T1, counts", OVERTAKEN, REPAIRED_COUNTS, order_at_end),
                                  check=check_args("GK-1d", "GK-5c", dests="broadcast", channel="unordered",
                                             property="CausalOrder"),
                                  steps=6),
            repaired="R1 waits for all earlier messages of the sender as well (GK-2b)"),
    theorem("C-GK-L2", "Lemma 2", "PREV + CONC = SENT_ECV (messages sent in the causal past, per pair)",
            lemma_2, steps=("E4", "E5", "E6", "E7", "R3", "R7", "R8")),
    theorem("C-GK-L3", "Lemma 3", "PREV[j][*] counts exactly the messages sent by j up to event MCV[j]",
            rests_on=(PASTS, LEMMAS), conditions=lemma_conditions("L3", lemma_3, of_CONC=False), steps=VECTOR_STEPS,
            assumptions=(ANY_CHANNEL, NO_SELF, MULTICAST, VECTORS),
            refutation=Refutation(refute_by("L3", TWICE, FIGURE_3, lemma_3),
                                  check=check_args(property="C-GK-L3"), steps=2),
            repaired="with GK-1d: at all events, and on copies but for the message itself"),
    theorem("C-GK-L4", "Lemma 4",
            "CONC[j][*] counts exactly the messages sent by j in the interval (MCV[j], ECV[j]]",
            rests_on=(PASTS, LEMMAS), conditions=lemma_conditions("L4", lemma_4, of_CONC=True), steps=VECTOR_STEPS,
            assumptions=(ANY_CHANNEL, NO_SELF, MULTICAST, VECTORS),
            refutation=Refutation(refute_by("L4", TWICE, FIGURE_3, lemma_4),
                                  check=check_args(property="C-GK-L4"), steps=2),
            repaired="with GK-1d: at all events, and on copies but for the message itself"),
    theorem("C-GK-PR2", "Property 2", "MCV[j] never decreases at a process; hence SENT entries do not decrease",
            property_2),
    theorem("C-GK-RST", "Section 2", "with MCV = ECV the algorithm is RST", rests_on=(PASTS, IS_RST),
            conditions=reduces_to_rst,
            formula="with E1 true at every send (GK-12b) each step is that of RST, with SENT = PREV + CONC and ST = SP",
            steps=("E1", "E4", "E5", "E6", "E7", "R3", "R4", "R7", "R8")),
)  # fmt: skip
