"""The runs in the proof of Theorem 8 of Kshemkalyani and Singhal, the quadratic lower bound, for any protocol.

Every participant p first sends one message, `first(p)`, to x and any others. When all are sent, x alone delivers them
and sends `link` to y, which delivers it if no first message goes to y. A later message from y to d then ends a chain of
three: first(m) to x, link to y, and y to d. The participants and destinations are unconstrained, so the proofs cover
every choice, and any set of facts "first(m) must reach d" can be required at once.
"""

from __future__ import annotations

from collections.abc import Sequence

import z3
from z3 import And, Const, Consts, ForAll, Function, Implies, Not, Or

from precede.proofs.framework.pasts import (
    MESSAGE_AXIOMS,
    Bool,
    Message,
    Process,
    covered_before,
    d,
    delivered_before,
    dest,
    hb,
    m,
    n,
    p,
    sender,
    some_pasts,
    undelivered,
)
from precede.proofs.framework.safety import with_pasts
from precede.proofs.framework.small_models import SmallInduction
from precede.proofs.framework.steps import ALL_STEPS, Action, Steps
from .ks_constraints import Protocol

X, Y = Consts("X Y", Process)
"""X collects the first messages and then sends `link` to Y."""
i, q = Consts("i q", Process)
link = Const("link", Message)
first = Function("first", Process, Message)
takes_part = Function("takes_part", Process, Bool)

S = Protocol(some_pasts())


def is_first(m: z3.ExprRef) -> z3.BoolRef:
    """Return the formula: m is the first message of a participant."""
    return And(m == first(sender(m)), takes_part(sender(m)))


SENDER_AXIOMS = (
    ("x is not y", X != Y),
    ("first messages have their senders", ForAll([p], Implies(takes_part(p), sender(first(p)) == p))),
    ("link is a message of x", sender(link) == X),
    ("it is not its first", Implies(takes_part(X), link != first(X))),
)  # fmt: skip
"""Axioms about the named processes and the senders of the messages."""
DESTINATION_AXIOMS = (
    ("no first message goes to its sender", ForAll([p], Implies(takes_part(p), Not(dest(first(p), p))))),
    ("those of others go to x", ForAll([p], Implies(And(takes_part(p), p != X), dest(first(p), X)))),
    ("link goes to y alone", ForAll([d], dest(link, d) == (d == Y))),
)  # fmt: skip
"""Axioms about the destinations of the messages."""


def collected(s: Protocol) -> z3.BoolRef:
    """Return the formula: x has delivered all first messages except its own."""
    return ForAll([q], Implies(And(takes_part(q), q != X), s.pasts.delivered(X, first(q), X)))


def all_sent(s: Protocol) -> z3.BoolRef:
    """Return the formula: all first messages are sent."""
    return ForAll([q], Implies(takes_part(q), s.pasts.sent(first(q))))


def none_to_y() -> z3.BoolRef:
    """Return the formula: no first message goes to y, so y waits for nothing."""
    return ForAll([q], Implies(takes_part(q), Not(dest(first(q), Y))))


def actions(s: Protocol, steps: Steps = ALL_STEPS) -> Sequence[Action]:
    """Return the actions of these runs, for an arbitrary process i."""
    one = first(i)
    sends = And(takes_part(i), s.pasts.may_send(i, one))
    collects = And(takes_part(i), all_sent(s), Not(s.pasts.sent(link)), undelivered(s.pasts, X, one))
    links = And(all_sent(s), collected(s), s.pasts.may_send(X, link))
    learns = And(none_to_y(), undelivered(s.pasts, Y, link))
    return (
        Action("a first send", sends, Protocol(s.pasts.after_send(i, one))),
        Action("a delivery at x", collects, Protocol(s.pasts.after_delivery(X, one))),
        Action("the send of link", links, Protocol(s.pasts.after_send(X, link))),
        Action("the delivery of link", learns, Protocol(s.pasts.after_delivery(Y, link))),
    )


def script_facts(s: Protocol) -> list[tuple[str, z3.BoolRef]]:
    """Return the invariant conjuncts that describe each process's knowledge in these runs."""
    sent, past, delivered, covered = s.pasts.sent, s.pasts.past, s.pasts.delivered, s.pasts.covered
    return [
        ("the script's messages are sent", ForAll([m], Implies(sent(m), Or(is_first(m), m == link)))),
        ("x delivers first messages, y the link",
         ForAll([m, d], Implies(delivered(d, m, d), Or(And(d == X, is_first(m)), And(d == Y, m == link))))),
        ("all first messages are sent before the first delivery",
         ForAll([m, d], Implies(delivered(d, m, d), all_sent(s)))),
        ("link is sent when all is collected", Implies(sent(link), And(all_sent(s), collected(s)))),
        ("others know what they sent", ForAll([p, m], Implies(And(past(p, m), p != X, p != Y), sender(m) == p))),
        ("x knows what it sent and delivered",
         ForAll([m], Implies(past(X, m), Or(sender(m) == X, delivered(X, m, X))))),
        ("y knows what it sent, until the link tells it of all",
         ForAll([m], Implies(past(Y, m), Or(sender(m) == Y, delivered(Y, link, Y))))),
        ("y delivers the link when nothing else goes to it", Implies(delivered(Y, link, Y), none_to_y())),
        ("and which of them x has",
         ForAll([m], Implies(And(delivered(Y, link, Y), is_first(m), sender(m) != X), delivered(Y, m, X)))),
        ("first messages are sent with nothing known",
         ForAll([m, n, d], Implies(And(is_first(m), sent(m)),
                                   Not(Or(hb(n, m), delivered_before(m, n, d), covered_before(m, n, d)))))),
        ("only the link covers", ForAll([p, m, d], Implies(covered(p, m, d), And(d == Y, sent(link), past(p, link))))),
        ("nothing is covered before the link",
         ForAll([m, d], Implies(sent(link), Not(covered_before(link, m, d))))),
        ("before the link all first messages are known, and delivered at x",
         ForAll([m], Implies(sent(link), hb(m, link) == is_first(m)))),
        ("and nowhere else",
         ForAll([m, d], Implies(sent(link), delivered_before(link, m, d)
                                == And(is_first(m), sender(m) != X, d == X)))),
    ]  # fmt: skip


INDUCTION = SmallInduction(
    "chains of three",
    S,
    (*MESSAGE_AXIOMS, *SENDER_AXIOMS, *DESTINATION_AXIOMS),
    lambda s: s.pasts.initially(),
    with_pasts(script_facts),
    actions,
    witness_size=4,
)
HYPOTHESES = INDUCTION.hypotheses
