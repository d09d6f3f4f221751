"""Proofs for Sanchez-Alvarez (see `sa`): Propositions 1 and 5, Lemmas 2 and 3, Theorems 4 (safety) and 6 (liveness).

An entry M[a][b] is the *constraint* that b first delivers that many messages of a; DELIV counts these deliveries. A
message carries its sender's matrix as Mm. Besides the application's *user* messages, extra messages carry one column.

The paper argues that no step loses a constraint. Example: a process resets column b when it sends to b. That looks
weaker, but the new message carries the old column, so whenever b has delivered it, the old constraints hold too. We
read the paper's "whenever" as "in every later state", and `LATER` stands for such a state: it satisfies the invariant,
and keeps all sends and deliveries. `steps_are_later` shows that every step leads to one.

Notation:

- `S` is an arbitrary state, and `HYPOTHESES` the inductive invariant in it. Ids such as SA-6a are our readings of
  unclear passages (see models/papers/).
- i sends and j receives the message x; an extra message goes to e. y, m and n are messages, and k, b, p and d
  processes.
- index(m, d): the position of m among its sender's messages to d. S.nth(k, j, v): the v-th message from k to j.
- satisfied(s, M, b): in state s, b has made the deliveries that column b of M demands.
"""

from collections.abc import Iterable

import z3
from z3 import And, Consts, ForAll, Function, Implies, Not, Or

from ...framework.conditions import Condition
from ...framework.counting import Int, Number, index, v
from ...framework.grounding import distinct, ground, range_axioms, state_symbols
from ...framework.pasts import dest, hb, sender
from ...framework.small_models import WitnessedInduction
from ...framework.steps import ALL_STEPS, Action, Steps
from ...framework.symbols import Message, Process, arbitrary, d, m, n, p
from ...framework.theorem import Induction, Paper, Theorem, Witness, formulas_of
from ..baselines import rst
from . import sa
from .sa import SA, satisfied, user

RST = rst.S
"""An arbitrary state of the algorithm of Raynal, Schiper and Toueg, with which `own_column` compares."""
S, LATER = arbitrary(SA), arbitrary(SA, "_later")
i, j, k, e, b = Consts("i j k e b", Process)
x, y = Consts("X Y", Message)


def actions(s: SA, steps: Steps = ALL_STEPS) -> tuple[Action, ...]:
    """Return the four actions: sending and receiving a user message or an extra message."""
    return (
        sa.snd(s, i, x, steps),
        sa.send_extra(s, i, x, e, steps),
        sa.rcv(s, j, x, steps),
        sa.receive_extra(s, j, x, steps),
    )


# A proof from contradictory hypotheses would be vacuous, so Z3 must find a model of them, among these few elements.
UNIVERSE = {Process: [i, j], Message: [x, y], Int: [z3.IntVal(1), z3.IntVal(2)]}


def ground_small(formulas: tuple[z3.BoolRef, ...]) -> tuple[z3.BoolRef, ...]:
    """Ground the formulas over the processes i, j and the messages x, y, with at most two per channel."""
    functions = [*state_symbols(S), sender, sa.holder_before]
    in_range = [formula for function in functions for formula in range_axioms(function, UNIVERSE)]
    size_limit = And(Or(e == i, e == j), ForAll([p, d], S.count(p, d) <= 2))
    return (*distinct(UNIVERSE), *in_range, *(ground(formula, UNIVERSE) for formula in (*formulas, size_limit)))


INDUCTION: Induction[SA] = WitnessedInduction(
    "SA", S, (), sa.initial, sa.invariant, actions, small=lambda s: z3.BoolVal(True), grounding=ground_small
)
HYPOTHESES = INDUCTION.hypotheses
RELIABLE = "no message, user or extra, is lost or duplicated; channels need not be FIFO"
NO_SELF = "no process sends to itself (SA-8a)"
COUNTED = "extra messages count in M and DELIV (SA-6a)"


def is_later(before: SA, after: SA) -> z3.BoolRef:
    """Return the formula: `after` keeps all sends, deliveries and copies of `before`."""
    return And(
        ForAll([m], Implies(before.sent(m), after.sent(m))),
        ForAll([d, m], Implies(before.delivered(d, m), after.delivered(d, m))),
        ForAll([p, d], before.DELIV(p, d) <= after.DELIV(p, d)),
        ForAll([m, p, d], Implies(before.sent(m), before.Mm(m, p, d) == after.Mm(m, p, d))),
    )


def later_than(after: SA) -> tuple[z3.BoolRef, ...]:
    """Return the hypotheses that LATER satisfies the invariant and equals or follows `after`."""
    return (*formulas_of(sa.invariant(LATER)), is_later(after, LATER))


def stored(s: SA, p: z3.ExprRef) -> Number:
    """Return the matrix M of process p."""
    return lambda a, b: s.M(p, a, b)


def carried(s: SA, x: z3.ExprRef) -> Number:
    """Return the matrix that x carries."""
    return lambda a, b: s.Mm(x, a, b)


def proposition_1(steps: Steps) -> Iterable[Condition]:
    """Yield Proposition 1: in any state, a larger matrix's constraints imply a smaller one's."""
    M1, M2 = (Function(name, Process, Process, Int) for name in ("M1", "M2"))
    larger = ForAll([p, d], M1(p, d) >= M2(p, d))
    yield Condition("SA P1", (larger, satisfied(S, M1, b)), satisfied(S, M2, b))


def steps_are_later(steps: Steps) -> Iterable[Condition]:
    """Yield the conditions that one step, and so any number of steps, leads to a later state."""
    for action in actions(S, steps):
        yield Condition(f"SA later: {action.name}", (*HYPOTHESES, action.guard), is_later(S, action.after))


def lemma_2(steps: Steps) -> Iterable[Condition]:
    """Yield Lemma 2: a process's constraints after each step imply those before it."""
    yield from steps_are_later(steps)
    for action in actions(S, steps):
        later = (*later_than(action.after), satisfied(LATER, stored(action.after, p), b))
        hypotheses = (action.guard, *HYPOTHESES, *later)
        yield Condition(f"SA L2: {action.name}", hypotheses, satisfied(LATER, stored(S, p), b))


def lemma_3(steps: Steps) -> Iterable[Condition]:
    """Yield both halves of Lemma 3, and that an extra message's constraints hold once delivered (SA-15)."""
    yield from steps_are_later(steps)
    sent, _, delivered, extra = actions(S, steps)
    yield Condition(
        "SA L3: carried implies stored before the send",
        (*HYPOTHESES, sent.guard, satisfied(LATER, carried(sent.after, x), b)),
        satisfied(LATER, stored(S, i), b),
    )
    hypotheses = (*HYPOTHESES, delivered.guard, *later_than(delivered.after))
    after = satisfied(LATER, stored(delivered.after, j), b)
    yield Condition("SA L3: stored implies carried", (*hypotheses, after), satisfied(LATER, carried(S, x), b))
    hypotheses = (*HYPOTHESES, extra.guard, *later_than(extra.after))
    yield Condition("SA L3: carried by an extra message", hypotheses, satisfied(LATER, carried(S, x), b))


def safety(steps: Steps) -> Iterable[Condition]:
    """Yield Theorem 4: the invariant's causal order in the paper's strict form, in which x is delivered in an earlier
    step than y."""
    x_precedes_y = (user(x), user(y), hb(x, y), dest(x, j), dest(y, j))
    yield Condition("SA T4", (*HYPOTHESES, *x_precedes_y, S.delivered(j, y)), S.delivered(j, x))
    sent, sent_extra, delivered, extra = actions(S, steps)
    for action in (delivered, extra):
        yield Condition(f"SA T4: {action.name}: once", (action.guard,), sa.in_transit(S, j, x))
    delivers_y = (*HYPOTHESES, *x_precedes_y, sa.rcv(S, j, y, steps).guard)
    yield Condition("SA T4: x is delivered before y is", delivers_y, S.delivered(j, x))
    for action in (sent, sent_extra, extra):
        same = Implies(user(y), action.after.delivered(k, y) == S.delivered(k, y))
        yield Condition(f"SA T4: {action.name}: delivers no user message", (action.guard,), same)


def proposition_5(steps: Steps) -> Iterable[Condition]:
    """Yield Proposition 5 for user and extra messages (SA-16a): those beyond DELIV are undelivered."""
    x_is_vth = And(S.sent(x), sender(x) == i, dest(x, j), index(x, j) == v)
    yield Condition("SA P5", (*HYPOTHESES, x_is_vth, S.DELIV(j, i) < v), Not(S.delivered(j, x)))


def is_nth_predecessor(v: z3.ArithRef) -> z3.BoolRef:
    """Return the formula: y is the v-th message from k to j, and happened before x."""
    return And(S.sent(y), sender(y) == k, dest(y, j), index(y, j) == v, hb(y, x))


def counted_are_sent(steps: Steps) -> Iterable[Condition]:
    """Yield the condition that every message counted by x's matrix was sent before x."""
    y_is_counted = And(S.sent(x), v >= 1, v <= S.Mm(x, k, j), y == S.nth(k, j, v))
    yield Condition("SA ACC", (*HYPOTHESES, y_is_counted), is_nth_predecessor(v))


def liveness(steps: Steps) -> Iterable[Condition]:
    """Yield Theorem 6: a message is ready once its predecessors are delivered, since these include the last one that it
    counts of each sender. Happened-before is a strict order, so some undelivered message is minimal."""
    yield from counted_are_sent(steps)
    last = S.Mm(x, k, j)
    undelivered = sa.in_transit(S, j, x)
    due = ForAll([m], Implies(And(hb(m, x), dest(m, j)), S.delivered(j, m)))
    hypotheses = (*HYPOTHESES, undelivered, due, Implies(last >= 1, is_nth_predecessor(last)))
    yield Condition("SA T6: what is due is reached", hypotheses, S.DELIV(j, k) >= last)
    _, _, delivered, extra = actions(S, steps)
    reached = (undelivered, ForAll([k], S.DELIV(j, k) >= last))
    yield Condition("SA T6: what is due is ready", (*reached, user(x)), delivered.guard)
    yield Condition("SA T6: what is due is ready, extra", (*reached, Not(user(x))), extra.guard)
    yield Condition("SA T6: an order", (*HYPOTHESES, S.sent(y), hb(x, y)), And(Not(hb(y, x)), x != y))
    yield Condition("SA T6: transitive", (*HYPOTHESES, S.sent(y), hb(n, x), hb(x, y)), hb(n, y))


def own_column(steps: Steps) -> Iterable[Condition]:
    """Yield the conditions that the own column is zero in SA, and equals DELIV in Raynal-Schiper-Toueg (RST)."""
    yield Condition("SA COL", HYPOTHESES, ForAll([p, d], S.M(p, d, p) == 0))
    # The invariant of RST lacks this equation, so it is proved here by an induction of its own.
    equal = ForAll([p, d], RST.SENT(p, d, p) == RST.DELIV(p, d))
    sent, delivered = rst.snd(RST, i, x), rst.rcv(RST, j, x)
    invariant = rst.HYPOTHESES
    yield Condition("SA COL: RST, initially", (rst.initial(RST),), equal)
    for action in (sent, delivered):
        after = action.after.SENT(p, d, p) == action.after.DELIV(p, d)
        yield Condition(f"SA COL: RST, after {action.name}", (*invariant, equal, action.guard), after)


def waits_for_extra(steps: Steps) -> Iterable[Condition]:
    """Yield the condition that a user message whose user predecessors are delivered waits only for earlier extra
    messages: if x counts more messages of k than are delivered, the last is an extra message."""
    last = And(S.DELIV(j, k) < S.Mm(x, k, j), y == S.nth(k, j, S.Mm(x, k, j)))
    yield Condition("SA DLY", (*delay_hypotheses(), last), And(Not(user(y)), hb(y, x), sa.in_transit(S, j, y)))


def delay_hypotheses() -> tuple[z3.BoolRef, ...]:
    """Return the hypotheses: x is in transit to j, and its user predecessors are delivered there."""
    due = ForAll([m], Implies(And(hb(m, x), dest(m, j), user(m)), S.delivered(j, m)))
    return (*HYPOTHESES, user(x), sa.in_transit(S, j, x), due)


def delay_witness() -> Iterable[Witness]:
    """Yield the non-vacuity check that such a user message can have to wait."""
    yield "SA DLY: a message waits", ground_small((*delay_hypotheses(), Not(sa.ready(S, j, x))))


theorem = Paper("Sanchez, Alvarez 2000", (INDUCTION,), (RELIABLE, NO_SELF, COUNTED)).claim
NEEDED_STEPS = tuple(label for label in sa.LABELS if not label.endswith("reset"))
"""All steps except the resets, which only reduce the size: the constraints that they drop are implied."""

THEOREMS = (
    Theorem("C-SA-P1", "Sanchez, Alvarez 2000, Proposition 1",
            "M1 >= M2 entrywise implies: the constraints of M1 imply those of M2", conditions=proposition_1),
    theorem("C-SA-L2", "Lemma 2", "for every event of a process, the constraints after it imply those before it",
            lemma_2, steps=NEEDED_STEPS),
    theorem("C-SA-L3", "Lemma 3",
            "constraints after delivery of m imply those carried by m (in the future of the delivery), which imply "
            "those before Send(m)", lemma_3, steps=NEEDED_STEPS),
    theorem("C-SA-T4", "Theorem 4", "safety (CO of user messages)", safety, steps=NEEDED_STEPS),
    theorem("C-SA-P5", "Proposition 5", "if DELIV_j[i] < x, the x-th message i -> j has not been delivered at j",
            proposition_5),
    theorem("C-SA-ACC", "Theorem 6, proof",
            'a constraint "first x of k to i" carried by m means that the x-th message k -> i was sent before m',
            counted_are_sent),
    theorem("C-SA-T6", "Theorem 6", "liveness, user and extra messages", liveness,
            formula="a message in transit whose predecessors at its destination are delivered is ready; "
                    "happened-before, extra messages included, is a strict order",
            on_paper=("minimal", "fairness"), steps=NEEDED_STEPS),
    Theorem("C-SA-COL", "Sanchez, Alvarez 2000, Section 3", "the own column is always zero; in RST it equals DELIV",
            rests_on=(INDUCTION, rst.INDUCTION), conditions=own_column, assumptions=(RELIABLE, NO_SELF, COUNTED),
            steps=("d2 zero",)),
    theorem("C-SA-DLY", "Section 1",
            "price: a message may wait for an extra although its causal predecessors have been delivered",
            waits_for_extra, formula="whenever it waits then, it waits for an extra message sent before it",
            witness=delay_witness),
)  # fmt: skip
