"""Proofs for Psync (Peterson, Buchholz and Schlichting, ACM TOCS 7(3), 1989), for any number of participants.

Every message is a broadcast that names the latest messages known to its sender, and waits for them. Example: a and b
are concurrent, and P1 has both. Its next message c names a and b, and the one after that names only c.

A process's view, in the paper's word, is its graph of known messages, in which each has an edge to those that it names.
A *leaf* is a message of the view that no other names.

On reliable channels, Z3 proves that deliveries are in causal order (safety), that a copy can be delivered once its
predecessors are (liveness), and that a copy names at most one message per participant. The idea: the view is the causal
past, and each of its messages is a leaf or precedes one. So a receiver that has the sender's leaves has the whole past
of the message.
"""

from collections.abc import Iterable
from dataclasses import dataclass, replace

import z3
from z3 import And, BoolVal, Const, Exists, ForAll, Function, If, Implies, Not, Or

from ...framework.concrete_runs import P1, P2, interpretation_of, start_run
from ...framework.conditions import Condition
from ...framework.pasts import MESSAGE_AXIOMS, Pasts, dest, hb, sender, undelivered
from ...framework.safety import RELIABLE, delivered_in_order, send_or_deliver, with_pasts
from ...framework.small_models import WitnessedInduction
from ...framework.steps import ALL_STEPS, Action, Steps
from ...framework.symbols import Bool, M, Message, Process, Relation, Table, arbitrary, d, j, m, n, p, symbol, x
from ...framework.theorem import Theorem, Witness
from .bss import is_broadcast

LABELS = ("s1", "s2", "d1", "d2")
"""The steps of models/pseudocode.md: s1 attaches the leaves, d1 is the delivery test, and s2 and d2 add the message to
the view."""

above_before = Function("above_before", Message, Message, Message)
"""above_before(x, m): the value of `above` at the sender of x just before it sends x."""


@dataclass(frozen=True)
class Psync:
    """The state of all processes and messages, as Z3 functions; each comment starts with the function's arguments."""

    pasts: Pasts  # ghost: the sends and deliveries that each process causally knows
    G: Relation = symbol(Process, Message, Bool)  # (p, m): m is in the view of p
    edge: Relation = symbol(Process, Message, Message, Bool)  # (p, n, m): in that view, n names m as a predecessor
    names: Relation = symbol(Message, Message, Bool)  # (x, m): x carries the id of m
    above: Table = symbol(Process, Message, Message)  # ghost, (p, m): a leaf of p's view that equals or follows m


def initial(s: Psync) -> z3.BoolRef:
    """Return the initial condition: no event has happened, and all variables are zero or empty."""
    return And(s.pasts.initially(), ForAll([p, m], Not(s.G(p, m))))


def leaf(s: Psync, p: z3.ExprRef, m: z3.ExprRef) -> z3.BoolRef:
    """Return the formula: m is in the view of p, and no message of the view names it."""
    later = Const("ln_", Message)  # named apart from the variables of the formulas around this one
    return And(s.G(p, m), Not(Exists([later], And(s.G(p, later), s.edge(p, later, m)))))


def send(s: Psync, i: z3.ExprRef, M: z3.ExprRef, steps: Steps = ALL_STEPS) -> Action:
    """Return the action in which i broadcasts M with the leaves of its view. M becomes the only leaf."""
    is_leaf = lambda m: steps("s1", leaf(s, i, m), BoolVal(False))  # noqa: E731
    after = replace(
        s,
        pasts=s.pasts.after_send(i, M),
        G=lambda p, m: Or(s.G(p, m), steps("s2", And(p == i, m == M), BoolVal(False))),
        edge=lambda p, n, m: If(And(p == i, n == M), is_leaf(m), s.edge(p, n, m)),
        names=lambda x, m: If(x == M, is_leaf(m), s.names(x, m)),
        above=lambda p, m: If(p == i, M, s.above(p, m)),
    )
    remembered = ForAll([m], above_before(M, m) == s.above(i, m))
    return Action("send", And(s.pasts.may_send(i, M), is_broadcast(M), remembered), after)


def ready(s: Psync, j: z3.ExprRef, M: z3.ExprRef) -> z3.BoolRef:
    """Return the delivery condition d1: all messages that M names are in the view of j."""
    return ForAll([m], Implies(s.names(M, m), s.G(j, m)))


def receive(s: Psync, j: z3.ExprRef, M: z3.ExprRef, steps: Steps = ALL_STEPS) -> Action:
    """Return the action in which j delivers M. The messages that M names cease to be leaves."""

    def above(m: z3.ExprRef) -> z3.ExprRef:
        return If(Or(m == M, s.names(M, s.above(j, m))), M, s.above(j, m))

    after = replace(
        s,
        pasts=s.pasts.after_delivery(j, M),
        G=lambda p, m: Or(s.G(p, m), steps("d2", And(p == j, m == M), BoolVal(False))),
        edge=lambda p, n, m: If(And(p == j, n == M), s.names(M, m), s.edge(p, n, m)),
        above=lambda p, m: If(p == j, above(m), s.above(p, m)),
    )
    return Action("delivery", And(undelivered(s.pasts, j, M), steps("d1", ready(s, j, M), BoolVal(True))), after)


def facts(s: Psync) -> list[tuple[str, z3.BoolRef]]:
    """Return the invariant conjuncts that a view is the causal past and a copy names its leaves."""
    sent, past, delivered = s.pasts.sent, s.pasts.past, s.pasts.delivered
    leaf_above, leaf_of_x = s.above(p, m), above_before(x, m)
    return [
        ("every message goes to all others", ForAll([x, d], Implies(sent(x), dest(x, d) == (d != sender(x))))),
        ("the view is the past", ForAll([p, m], s.G(p, m) == past(p, m))),
        ("the view has the edges of its messages",
         ForAll([p, n, m], Implies(s.G(p, n), s.edge(p, n, m) == s.names(n, m)))),
        ("a copy names the leaves of the past",
         ForAll([x, m], Implies(sent(x), s.names(x, m) == And(hb(m, x), Not(Exists([n], And(hb(n, x),
                                                                                           s.names(n, m)))))))),
        ("a leaf is above each message of the view",
         ForAll([p, m], Implies(past(p, m), And(past(p, leaf_above), Or(m == leaf_above, hb(m, leaf_above)),
                                                ForAll([n], Implies(past(p, n), Not(s.names(n, leaf_above)))))))),
        ("a named message is above each message of the past",
         ForAll([x, m], Implies(And(sent(x), hb(m, x)), And(s.names(x, leaf_of_x),
                                                            Or(m == leaf_of_x, hb(m, leaf_of_x)))))),
        ("what a process knows to be sent to it is delivered",
         ForAll([p, m], Implies(And(past(p, m), dest(m, p)), delivered(p, m, p)))),
        ("causal order", s.pasts.causal_order()),
    ]  # fmt: skip


S = arbitrary(Psync)


def delivery_lemmas(s: Psync) -> list[tuple[str, z3.BoolRef]]:
    """Return the lemmas that a copy passes d1 only if its whole past is in the view."""
    above, known = above_before(M, m), s.pasts.past
    return [
        ("a named message above is in the view", ForAll([m], Implies(hb(m, M), known(j, above)))),
        ("what happened before it is in the view", ForAll([m], Implies(hb(m, M), known(j, m)))),
    ]


INDUCTION = WitnessedInduction(
    "Psync",
    S,
    MESSAGE_AXIOMS,
    initial,
    with_pasts(facts),
    send_or_deliver(send, receive),
    {"delivery": delivery_lemmas},
)
HYPOTHESES = INDUCTION.hypotheses


def safety_and_liveness(steps: Steps) -> Iterable[Condition]:
    """Yield the conditions for causal order, and that a copy passes d1 once its predecessors are delivered."""
    delivered = S.pasts.delivered
    yield delivered_in_order("Psync: M2 is delivered at j, M1 goes to j and was sent before M2", INDUCTION)
    due = ForAll([m], Implies(And(hb(m, M), dest(m, j)), delivered(j, m, j)))
    yield Condition("Psync: what is due is ready", (*HYPOTHESES, undelivered(S.pasts, j, M), due), ready(S, j, M))


def size_bound(steps: Steps) -> Iterable[Condition]:
    """Yield the conditions that a copy names only concurrent messages, and so at most one per sender."""
    x_names_m = (*HYPOTHESES, S.pasts.sent(x), S.names(x, m))
    yield Condition("Psync: a named message is a latest one", (*x_names_m, hb(n, x)), Not(hb(m, n)))
    yield Condition("Psync: the latest are named", (*HYPOTHESES, S.pasts.sent(x), hb(m, x), Not(S.names(x, m))),
                    Exists([n], And(hb(n, x), hb(m, n))))  # fmt: skip
    same_sender = (*x_names_m, S.names(x, n), sender(m) == sender(n))
    yield Condition("B-5: a copy names one message of each participant at most", same_sender, m == n)


def bound_is_tight() -> Iterable[Witness]:
    """Yield a run that attains the bound: two processes send, and one delivers and then names both."""
    domain = interpretation_of(processes=2, a=(1, {2}), b=(2, {1}), c=(1, {2}))
    a, b, c = (domain.message(name) for name in domain.sends)
    run = start_run(domain, S, initial).step(lambda s: send(s, P1, a)).step(lambda s: send(s, P2, b))
    run = run.step(lambda s: receive(s, P1, b)).step(lambda s: send(s, P1, c))
    both = And(run.state.names(c, a), run.state.names(c, b))
    yield "B-5: a copy can name a message of each of two participants", (*run.formulas, both)


SOURCE = "Peterson, Buchholz, Schlichting 1989, in the form of models/pseudocode.md"
ASSUMPTIONS = (RELIABLE, "every message goes to all participants (PS-1a)")
THEOREMS = (
    Theorem("C-B-1-PSYNC", SOURCE, "Psync: safety and liveness", rests_on=(INDUCTION,), conditions=safety_and_liveness,
            assumptions=ASSUMPTIONS, on_paper=("minimal", "fairness"), steps=LABELS,
            formula="causal order; a copy in transit whose predecessors at its destination are delivered passes d1"),
    Theorem("C-B-5", SOURCE, "the number of attached ids never exceeds the number of participants",
            rests_on=(INDUCTION,), conditions=size_bound, witness=bound_is_tight, assumptions=ASSUMPTIONS,
            on_paper=("injection",), steps=LABELS,
            formula="a copy names the messages of its past that no other of them follows: one of each sender at most"),
)  # fmt: skip
