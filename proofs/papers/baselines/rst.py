"""Proofs for the Raynal-Schiper-Toueg (RST) matrix algorithm (IPL 39, 1991), for any number of processes.

In RST each process counts the messages that it knows of on every channel, and attaches this matrix to each message.
Example: if a message to P3 carries 2 in the cell (P1, P3), it waits until P3 has delivered two messages of P1.

Z3 proves that deliveries are in causal order (safety), that a message can be delivered once its predecessors are
(liveness), and that the matrices count exactly the causal past. The last is the inductive invariant (`facts`), from
which the others follow.

The sources leave open how a receiver counts the message itself. Ids such as RST-1b name the possible readings, which
`rcv` takes as arguments; short runs show that three of them violate causal order. The proofs follow the defaults of
models/rst.py.
"""

from collections.abc import Iterable
from dataclasses import dataclass, replace

import z3
from z3 import And, BoolVal, ForAll, If, Implies, IntVal, Not

from ...framework.concrete_runs import P1, P2, P3, A, B, C, Step, interpretation_of, order_refutation
from ...framework.conditions import Condition
from ...framework.counting import INDEX_AXIOMS, ChannelCounts, Int, Number, a, index, larger
from ...framework.pasts import MESSAGE_AXIOMS, Pasts, dest, hb, is_due, sender, undelivered
from ...framework.safety import RELIABLE, delivered_in_order, send_or_deliver, unsafe_reading, waiting_copy, with_pasts
from ...framework.small_models import WitnessedInduction, select_facts
from ...framework.steps import ALL_STEPS, Action, Steps, omitting
from ...framework.symbols import M1, M2, M, Message, Process, arbitrary, d, i, j, m, p, symbol, x
from ...framework.theorem import Theorem

LABELS = ("s1", "s2", "d1", "d3", "d4", "d5")
"""The steps of models/pseudocode.md: s1 attaches the matrix, s2 counts the send, d1 is the delivery test, d3 counts the
delivery, d4 counts the message in the carried matrix, and d5 merges that."""


@dataclass(frozen=True)
class RST:
    """The state of all processes and messages, as Z3 functions."""

    pasts: Pasts  # ghost: the sends and deliveries that each process causally knows
    channels: ChannelCounts  # ghost: count(a, d) is the number of messages from a to d, and nth(a, d, v) the v-th
    # (p, a, d): the number of messages from a to d that p knows of
    SENT: Number = symbol(Process, Process, Process, Int)
    DELIV: Number = symbol(Process, Process, Int)  # (p, a): the number of messages of a that p has delivered
    ST: Number = symbol(Message, Process, Process, Int)  # (x, a, d): the matrix SENT as message x carries it


def initial(s: RST) -> z3.BoolRef:
    """Return the initial condition: no event has happened, and all variables are zero or empty."""
    return And(
        s.pasts.initially(),
        s.channels.initially(),
        ForAll([p, a, d], And(s.SENT(p, a, d) == 0, s.DELIV(p, a) == 0)),
    )


def plus_one(counter: z3.ArithRef, condition: z3.BoolRef) -> z3.ArithRef:
    """Return the counter, incremented if the condition holds."""
    return If(condition, counter + 1, counter)


def snd(s: RST, i: z3.ExprRef, M: z3.ExprRef, steps: Steps = ALL_STEPS) -> Action:
    """Return the action in which i sends M to its destinations."""

    def SENT(a: z3.ExprRef, d: z3.ExprRef) -> z3.ArithRef:
        return steps("s2", plus_one(s.SENT(i, a, d), And(a == i, dest(M, d))), s.SENT(i, a, d))

    after = replace(
        s,
        pasts=s.pasts.after_send(i, M),
        channels=s.channels.after_send(i, M),
        SENT=lambda p, a, d: If(p == i, SENT(a, d), s.SENT(p, a, d)),
        ST=lambda x, a, d: If(x == M, steps("s1", s.SENT(i, a, d), IntVal(0)), s.ST(x, a, d)),
    )
    return Action("send", And(s.pasts.may_send(i, M), s.channels.takes(i, M), Not(dest(M, i))), after)


def ready(s: RST, j: z3.ExprRef, M: z3.ExprRef) -> z3.BoolRef:
    """Return d1: j has delivered as many messages of each process as ST says were sent to j."""
    return ForAll([a], s.DELIV(j, a) >= s.ST(M, a, j))


def rcv(
    s: RST, j: z3.ExprRef, M: z3.ExprRef, steps: Steps = ALL_STEPS, recorded: str = "a", order: str = "a"
) -> Action:
    """Return the action in which j delivers M. `recorded` (RST-1) says which copies of M it counts: (a) all, or (b) its
    own. `order` (RST-2) increments (a) ST or (b) SENT before taking their maximum, or (c) the maximum afterwards."""
    i = sender(M)

    def counted(matrix: Number, a: z3.ExprRef, d: z3.ExprRef) -> z3.ArithRef:
        copies = dest(M, d) if recorded == "a" else d == j
        return steps("d4", plus_one(matrix(a, d), And(a == i, copies)), matrix(a, d))

    def ours(a: z3.ExprRef, d: z3.ExprRef) -> z3.ArithRef:
        return s.SENT(j, a, d)

    def theirs(a: z3.ExprRef, d: z3.ExprRef) -> z3.ArithRef:
        return s.ST(M, a, d)

    def merged(a: z3.ExprRef, d: z3.ExprRef) -> z3.ArithRef:
        return larger(ours(a, d), theirs(a, d))

    def SENT(a: z3.ExprRef, d: z3.ExprRef) -> z3.ArithRef:
        if order == "a":
            return steps("d5", larger(ours(a, d), counted(theirs, a, d)), ours(a, d))
        if order == "b":
            return steps("d5", larger(counted(ours, a, d), theirs(a, d)), counted(ours, a, d))
        return counted(steps("d5", merged, ours), a, d)

    DELIV = lambda p, a: plus_one(s.DELIV(p, a), And(p == j, a == i))  # noqa: E731
    after = replace(
        s,
        pasts=s.pasts.after_delivery(j, M),
        SENT=lambda p, a, d: If(p == j, SENT(a, d), s.SENT(p, a, d)),
        DELIV=steps("d3", DELIV, s.DELIV),
    )
    return Action("delivery", And(undelivered(s.pasts, j, M), steps("d1", ready(s, j, M), BoolVal(True))), after)


def facts(s: RST) -> list[tuple[str, z3.BoolRef]]:
    """Return the invariant conjuncts that relate the counters to the causal pasts."""
    sent, past, delivered = s.pasts.sent, s.pasts.past, s.pasts.delivered
    copy = And(sent(m), dest(m, d))
    return [
        *s.channels.facts(sent),
        ("SENT counts messages sent",
         ForAll([p, a, d], And(s.SENT(p, a, d) >= 0, s.SENT(p, a, d) <= s.channels.count(a, d)))),
        ("ST counts messages sent",
         ForAll([x, a, d], Implies(sent(x), And(s.ST(x, a, d) >= 0, s.ST(x, a, d) <= s.channels.count(a, d))))),
        ("SENT counts the known messages",
         ForAll([p, m, d], Implies(copy, past(p, m) == (index(m, d) <= s.SENT(p, sender(m), d))))),
        ("ST counts the messages known before",
         ForAll([x, m, d], Implies(And(sent(x), copy), hb(m, x) == (index(m, d) <= s.ST(x, sender(m), d))))),
        ("SENT counts all own messages", ForAll([p, d], s.SENT(p, p, d) == s.channels.count(p, d))),
        ("ST counts the own messages before",
         ForAll([x, d], Implies(And(sent(x), dest(x, d)), s.ST(x, sender(x), d) == index(x, d) - 1))),
        ("DELIV counts messages sent",
         ForAll([d, a], And(s.DELIV(d, a) >= 0, s.DELIV(d, a) <= s.channels.count(a, d)))),
        ("the first DELIV[a] messages of a are delivered",
         ForAll([m, d], Implies(copy, delivered(d, m, d) == (index(m, d) <= s.DELIV(d, sender(m)))))),
        ("what a process knows to be sent to it is delivered",
         ForAll([p, m], Implies(And(past(p, m), dest(m, p)), delivered(p, m, p)))),
        ("no process sends to itself", ForAll([x], Implies(sent(x), Not(dest(x, sender(x)))))),
        ("causal order", s.pasts.causal_order()),
    ]  # fmt: skip


S = arbitrary(RST)

INDUCTION = WitnessedInduction(
    "RST", S, (*MESSAGE_AXIOMS, *INDEX_AXIOMS), initial, with_pasts(facts), send_or_deliver(snd, rcv)
)
HYPOTHESES = INDUCTION.hypotheses
ASSUMPTIONS = (RELIABLE, "no process sends to itself (RST-3a)")
COUNTER_FACTS = (
    "ST counts the messages known before",
    "DELIV counts messages sent",
    "the first DELIV[a] messages of a are delivered",
)
"""The conjuncts needed to prove that a copy is ready once its predecessors are delivered."""


def safety_and_liveness(steps: Steps) -> Iterable[Condition]:
    """Yield the conditions for causal order, and that a copy passes d1 once its predecessors are delivered.

    Liveness: the last message M1 from a to j that M's matrix counts precedes M. If M is due, j has delivered M1, so
    DELIV has reached that count, which is d1. Also, no copy is delivered twice, no send blocks, and channels are FIFO.
    """
    delivered = S.pasts.delivered
    yield delivered_in_order("RST: M2 is delivered at j, M1 goes to j and was sent before M2", INDUCTION)
    due = is_due(S.pasts, j, M)
    awaited = S.ST(M, a, j)
    is_last = And(S.pasts.sent(M1), dest(M1, j), sender(M1) == a, index(M1, j) == awaited)
    pick_last = (*HYPOTHESES, due, S.channels.nth(a, j, awaited) == M1, awaited >= 1)
    yield Condition("RST: the last message that d1 waits for is a message", pick_last, is_last)
    counters = select_facts(facts(S), *COUNTER_FACTS)
    hypotheses = (*counters, due, Implies(awaited >= 1, is_last))
    yield Condition("RST: it is delivered when a copy is due", hypotheses, S.DELIV(j, a) >= awaited)
    reached = ForAll([a], S.DELIV(j, a) >= S.ST(M, a, j))
    guard = rcv(S, j, M, steps).guard
    yield Condition("RST: a copy is delivered once", (guard,), undelivered(S.pasts, j, M))
    yield Condition("RST: what is due is ready", (due, reached), guard)
    sends = (S.pasts.may_send(i, M), S.channels.takes(i, M), Not(dest(M, i)))
    yield Condition("RST: no send waits", sends, snd(S, i, M, steps).guard)
    M1_is_older = And(S.pasts.sent(M1), S.pasts.sent(M2), sender(M1) == sender(M2), index(M1, j) < index(M2, j))
    fifo = (*HYPOTHESES, M1_is_older, dest(M1, j), delivered(j, M2, j))
    yield Condition("RST: a channel's messages are delivered in their order", fifo, delivered(j, M1, j))


def counters_exact(steps: Steps) -> Iterable[Condition]:
    """Yield the conditions that the counters count exactly the known messages of each channel."""
    copy = And(S.pasts.sent(m), dest(m, d))
    exact = S.pasts.past(p, m) == (index(m, d) <= S.SENT(p, sender(m), d))
    yield Condition("RST: SENT", (*HYPOTHESES, copy), exact)
    exact = hb(m, x) == (index(m, d) <= S.ST(x, sender(m), d))
    yield Condition("RST: ST", (*HYPOTHESES, copy, S.pasts.sent(x)), exact)


def update_orders_agree(steps: Steps) -> Iterable[Condition]:
    """Yield the condition that the maximum and the increments commute: an undelivered message is not yet counted."""
    one, other = rcv(S, j, M, steps), rcv(S, j, M, steps, order="c")
    yield Condition("RST-2: a and c", (*HYPOTHESES, one.guard), one.after.SENT(p, a, d) == other.after.SENT(p, a, d))


def send_step(process: z3.ExprRef, message: z3.ExprRef) -> Step[RST]:
    """Return the step in which `process` sends `message`."""
    return lambda s: snd(s, process, message)


def deliver_step(process: z3.ExprRef, message: z3.ExprRef, steps: Steps = ALL_STEPS, **readings: str) -> Step[RST]:
    """Return the step in which `process` delivers `message`."""
    return lambda s: rcv(s, process, message, steps, **readings)


# The messages of the refuting runs, as name=(sender, destinations).
TO_ALL = interpretation_of(A=(3, {1, 2}), B=(1, {2}))
"""P3 broadcasts A. P1 delivers it and sends B, which overtakes A at P2."""
TWO = interpretation_of(A=(3, {1}), B=(3, {1, 2}), C=(2, {1}))
"""P3 sends A and B to P1, and B also to P2. Under RST-2b, P2 counts B before it learns of A from B's matrix, and so
knows of one message from P3 to P1 instead of two. Its message C then waits only for A, and overtakes B at P1."""

WITHOUT_D4 = omitting("d4")
refute_1b = order_refutation(
    INDUCTION, TO_ALL,
    [send_step(P3, A), deliver_step(P1, A, recorded="b"), send_step(P1, B), deliver_step(P2, B, recorded="b")],
    "RST-1b: P2 does not deliver B before A",
)  # fmt: skip
refute_1c = order_refutation(
    INDUCTION, TO_ALL,
    [send_step(P3, A), deliver_step(P1, A, WITHOUT_D4), send_step(P1, B), deliver_step(P2, B, WITHOUT_D4)],
    "RST-1c: P2 does not deliver B before A",
)  # fmt: skip
refute_2b = order_refutation(
    INDUCTION, TWO,
    [send_step(P3, A), send_step(P3, B), deliver_step(P2, B, order="b"), send_step(P2, C),
     deliver_step(P1, A, order="b"), deliver_step(P1, C, order="b")],
    "RST-2b: P1 does not deliver C before B",
)  # fmt: skip

SOURCE = "Raynal, Schiper, Toueg 1991, in the form of models/pseudocode.md"
THEOREMS = (
    Theorem("C-B-1-RST", SOURCE, "RST: safety and liveness; each channel is FIFO", rests_on=(INDUCTION,),
            conditions=safety_and_liveness, witness=waiting_copy("RST", INDUCTION, rcv), assumptions=ASSUMPTIONS,
            formula="causal order; a copy in transit whose predecessors at its destination are delivered passes d1",
            on_paper=("minimal", "fairness"), steps=LABELS),
    Theorem("C-RST-1", SOURCE,
            "SENT[k][l] and ST[k][l] count the messages from k to l in the past, all of them and nothing else",
            rests_on=(INDUCTION,), conditions=counters_exact, assumptions=ASSUMPTIONS),
    Theorem("C-RST-2", SOURCE,
            "RST-2a and RST-2c leave the same matrix: increments on ST, then maximum; or the other way round",
            rests_on=(INDUCTION,), conditions=update_orders_agree, assumptions=ASSUMPTIONS),
    unsafe_reading("RST", ASSUMPTIONS, "RST-1b", steps=4, conditions=refute_1b),
    unsafe_reading("RST", ASSUMPTIONS, "RST-1c", steps=4, conditions=refute_1c),
    unsafe_reading("RST", ASSUMPTIONS, "RST-2b", steps=6, conditions=refute_2b),
)  # fmt: skip
