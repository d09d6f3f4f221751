"""The Sanchez-Alvarez (SA) algorithm (DISC 2000, Section 3) as a Z3 transition system for any number of processes.

Each message carries a matrix M, where M[a][b] is the number of messages from a that b must deliver first. To keep M
sparse, a process sends b an *extra message*, a control message that waits for all of column b. The column then shrinks
to one entry, "wait for my extra message". The application's messages are called *user messages*.

Example: column P3 of P1's matrix says "wait for one message of P2 and two of P4". P1 sends P3 an extra message that
carries this column, and keeps only "wait for one message of P1".

This module has the four actions and the invariant; `sa_theorems` proves it. A process may send an extra message to any
other at any time, so the proofs hold whenever the real algorithm chooses to send one. An extra message is in its
sender's causal past, but its delivery adds nothing to the receiver's. Where the paper is unclear, we follow the
defaults of models/sa.py.
"""

from dataclasses import dataclass, replace

import z3
from z3 import And, BoolVal, ForAll, Function, If, Implies, Not, Or

from ...framework.counting import Int, Number, a, index, larger, v
from ...framework.pasts import dest, hb, sender
from ...framework.steps import ALL_STEPS, Action, Steps
from ...framework.symbols import Bool, Message, Process, Relation, Table, d, m, n, p, symbol, x

LABELS = (
    "u1", "u2 reset", "u2 count", "d1", "d2 reset", "d2 copies", "d2 merge", "d2 zero", "d2 count",
    "x2", "x2 reset", "x2 count", "x3", "x3 count",
)  # fmt: skip
"""The steps of models/pseudocode.md, or parts of them: u1 attaches the matrix, u2 updates it, d1 is the delivery test,
d2 the delivery, x2 sends an extra message, and x3 receives it."""

b = z3.Const("b", Process)
user = Function("user", Message, Bool)
"""user(m): m is an application message. Otherwise it is an extra message, with one destination."""
holder_before = Function("holder_before", Message, Message, Process, Message)
"""holder_before(x, m, d): the value of `holder` at the sender of x just before it sends x."""


@dataclass(frozen=True)
class SA:
    """The state. Only the last three fields belong to the algorithm; the others exist for the proof."""

    sent: Relation = symbol(Message, Bool)  # (m): m has been sent
    past: Relation = symbol(Process, Message, Bool)  # (p, m): the send of m is in the past of p
    delivered: Relation = symbol(Process, Message, Bool)  # (d, m): d has delivered m
    count: Number = symbol(Process, Process, Int)  # (a, d): the number of messages from a to d
    nth: Table = symbol(Process, Process, Int, Message)  # (a, d, v): the v-th of them
    # (p, m, d): m or a later message that column d counts, so that m is waited for
    holder: Table = symbol(Process, Message, Process, Message)
    M: Number = symbol(Process, Process, Process, Int)  # (p, a, b): the matrix of p
    DELIV: Number = symbol(Process, Process, Int)  # (p, a): the number of messages of a that p has delivered
    Mm: Number = symbol(Message, Process, Process, Int)  # (x, a, b): the matrix that x carries


def initial(s: SA) -> z3.BoolRef:
    """Return the initial condition: no event has happened, and all variables are zero or empty."""
    return And(
        ForAll([m], Not(s.sent(m))),
        ForAll([p, m], Not(Or(s.past(p, m), s.delivered(p, m)))),
        ForAll([a, b], And(s.count(a, b) == 0, s.DELIV(a, b) == 0)),
        ForAll([p, a, b], s.M(p, a, b) == 0),
    )


def satisfied(s: SA, M: Number, b: z3.ExprRef) -> z3.BoolRef:
    """Return the formula: b has delivered the first M[a][b] messages of each process a."""
    return ForAll([a], s.DELIV(b, a) >= M(a, b))


def may_send(s: SA, i: z3.ExprRef, x: z3.ExprRef) -> z3.BoolRef:
    """Return the guard of a send: x is i's next message, goes to others, and has i's current past."""
    return And(
        Not(s.sent(x)),
        sender(x) == i,
        Not(dest(x, i)),
        ForAll([m], hb(m, x) == s.past(i, m)),
        ForAll([d], Implies(dest(x, d), index(x, d) == s.count(i, d) + 1)),
        ForAll([m, d], holder_before(x, m, d) == s.holder(i, m, d)),
    )


def after_send(
    s: SA, i: z3.ExprRef, x: z3.ExprRef, reset_label: str, count_label: str, carried: Number, steps: Steps
) -> SA:
    """Return the state after i sends x with the matrix `carried`.

    In the columns of x's destinations, the step `reset_label` clears the rows of other senders, and the step
    `count_label` counts x in the row of i.
    """

    def M(a: z3.ExprRef, d: z3.ExprRef) -> z3.ArithRef:
        old = steps(reset_label, If(And(dest(x, d), a != i), 0, s.M(i, a, d)), s.M(i, a, d))
        return steps(count_label, If(And(dest(x, d), a == i), old + 1, old), old)

    return replace(
        s,
        sent=lambda m: Or(m == x, s.sent(m)),
        past=lambda p, m: Or(s.past(p, m), And(p == i, m == x)),
        count=lambda a, d: If(And(a == i, dest(x, d)), s.count(a, d) + 1, s.count(a, d)),
        nth=lambda a, d, v: If(And(a == i, dest(x, d), v == s.count(a, d) + 1), x, s.nth(a, d, v)),
        holder=lambda p, m, d: If(And(p == i, dest(x, d)), x, s.holder(p, m, d)),
        M=lambda p, a, d: If(p == i, M(a, d), s.M(p, a, d)),
        Mm=lambda y, a, d: If(y == x, carried(a, d), s.Mm(y, a, d)),
    )


def snd(s: SA, i: z3.ExprRef, x: z3.ExprRef, steps: Steps = ALL_STEPS) -> Action:
    """Return the action User Send: i sends x."""
    after = after_send(s, i, x, "u2 reset", "u2 count", lambda a, d: steps("u1", s.M(i, a, d), z3.IntVal(0)), steps)
    return Action("user send", And(may_send(s, i, x), user(x)), after)


def send_extra(s: SA, i: z3.ExprRef, x: z3.ExprRef, e: z3.ExprRef, steps: Steps = ALL_STEPS) -> Action:
    """Return the action Extra Send: i sends x to e, carrying only column e."""
    after = after_send(
        s, i, x, "x2 reset", "x2 count",
        lambda a, d: steps("x2", If(d == e, s.M(i, a, d), 0), z3.IntVal(0)), steps,
    )  # fmt: skip
    to_e = ForAll([d], dest(x, d) == (d == e))
    return Action("extra send", And(may_send(s, i, x), Not(user(x)), to_e), after)


def in_transit(s: SA, j: z3.ExprRef, x: z3.ExprRef) -> z3.BoolRef:
    """Return the formula: the copy of x to j is sent and not yet delivered."""
    return And(s.sent(x), dest(x, j), Not(s.delivered(j, x)))


def ready(s: SA, j: z3.ExprRef, x: z3.ExprRef) -> z3.BoolRef:
    """Return the delivery condition of d1 and x3: column j of the copy's matrix is satisfied."""
    return satisfied(s, lambda a, b: s.Mm(x, a, b), j)


def after_delivery(s: SA, j: z3.ExprRef, x: z3.ExprRef, count_label: str, steps: Steps) -> SA:
    """Return the state after j delivers and counts x, without merging its past or matrix."""
    return replace(
        s,
        delivered=lambda d, m: Or(s.delivered(d, m), And(d == j, m == x)),
        DELIV=lambda p, a: steps(
            count_label, If(And(p == j, a == sender(x)), s.DELIV(p, a) + 1, s.DELIV(p, a)), s.DELIV(p, a)
        ),
    )


def rcv(s: SA, j: z3.ExprRef, x: z3.ExprRef, steps: Steps = ALL_STEPS) -> Action:
    """Return the action User Receive: j delivers x."""
    i = sender(x)

    # First update the carried matrix as its sender did after the send: in the columns of x's destinations, x replaces
    # all other constraints. Then merge it into j's matrix, and clear j's own column, which is satisfied.
    def Mm(a: z3.ExprRef, d: z3.ExprRef) -> z3.ArithRef:
        old = steps("d2 reset", If(And(dest(x, d), a != i), 0, s.Mm(x, a, d)), s.Mm(x, a, d))
        return steps("d2 copies", If(And(dest(x, d), a == i), old + 1, old), old)

    def M(a: z3.ExprRef, d: z3.ExprRef) -> z3.ArithRef:
        merged = steps("d2 merge", larger(s.M(j, a, d), Mm(a, d)), s.M(j, a, d))
        return steps("d2 zero", If(d == j, 0, merged), merged)

    # For a message m that x brings, j takes over the sender's holder, which is x itself if x goes to d.
    def holder(m: z3.ExprRef, d: z3.ExprRef) -> z3.ExprRef:
        theirs = If(dest(x, d), x, holder_before(x, m, d))
        return If(Or(m == x, hb(m, x)), theirs, s.holder(j, m, d))

    after = replace(
        after_delivery(s, j, x, "d2 count", steps),
        past=lambda p, m: Or(s.past(p, m), And(p == j, Or(m == x, hb(m, x)))),
        holder=lambda p, m, d: If(p == j, holder(m, d), s.holder(p, m, d)),
        M=lambda p, a, d: If(p == j, M(a, d), s.M(p, a, d)),
    )
    guard = And(in_transit(s, j, x), user(x), steps("d1", ready(s, j, x), BoolVal(True)))
    return Action("user delivery", guard, after)


def receive_extra(s: SA, j: z3.ExprRef, x: z3.ExprRef, steps: Steps = ALL_STEPS) -> Action:
    """Return the action Extra Receive: j delivers x and learns nothing from it."""
    guard = And(in_transit(s, j, x), Not(user(x)), steps("x3", ready(s, j, x), BoolVal(True)))
    return Action("extra delivery", guard, after_delivery(s, j, x, "x3 count", steps))


def facts_of_messages(s: SA) -> list[tuple[str, z3.BoolRef]]:
    """Return the invariant conjuncts about causal pasts and channels."""
    kth = s.nth(a, d, v)
    return [
        ("what is known is sent", ForAll([p, m], Implies(s.past(p, m), s.sent(m)))),
        ("a sender knows what it has sent", ForAll([m], Implies(s.sent(m), s.past(sender(m), m)))),
        ("what happened before a send is sent", ForAll([m, x], Implies(And(s.sent(x), hb(m, x)), s.sent(m)))),
        ("pasts are closed", ForAll([p, m, n], Implies(And(s.past(p, n), hb(m, n)), s.past(p, m)))),
        ("happened-before is transitive",
         ForAll([m, n, x], Implies(And(s.sent(x), hb(n, x), hb(m, n)), hb(m, x)))),
        ("happened-before has no cycle", ForAll([x], Implies(s.sent(x), Not(hb(x, x))))),
        ("no process sends to itself", ForAll([x], Implies(s.sent(x), Not(dest(x, sender(x)))))),
        ("an extra message has one destination",
         ForAll([x, d, a], Implies(And(s.sent(x), Not(user(x)), dest(x, d), dest(x, a)), d == a))),
        ("what is delivered is sent there",
         ForAll([d, m], Implies(s.delivered(d, m), And(s.sent(m), dest(m, d))))),
        ("a user message delivered is known", ForAll([d, m], Implies(And(s.delivered(d, m), user(m)), s.past(d, m)))),
        ("messages of a channel are numbered",
         ForAll([m, d], Implies(And(s.sent(m), dest(m, d)),
                                And(index(m, d) >= 1, index(m, d) <= s.count(sender(m), d),
                                    s.nth(sender(m), d, index(m, d)) == m)))),
        ("without a gap",
         ForAll([a, d, v], Implies(And(v >= 1, v <= s.count(a, d)),
                                   And(s.sent(kth), dest(kth, d), sender(kth) == a, index(kth, d) == v)))),
    ]  # fmt: skip


def is_holder(count: z3.ArithRef, h: z3.ExprRef, m: z3.ExprRef, d: z3.ExprRef) -> z3.BoolRef:
    """Return the formula: h is one of its sender's first `count` messages to d, and is m or follows m."""
    return And(dest(h, d), Or(h == m, hb(m, h)), index(h, d) <= count)


def facts(s: SA) -> list[tuple[str, z3.BoolRef]]:
    """Return the invariant conjuncts about M, DELIV and Mm. An undelivered message m to d is "held" if column d of
    the matrix counts m or a later message to d, its `holder`: d cannot deliver that one before m."""
    of_p, of_x = s.holder(p, m, d), holder_before(x, m, d)
    # A user message carries all columns, and an extra message only that of its destination.
    has_column = And(s.sent(x), Or(user(x), dest(x, d)))
    return [
        ("DELIV counts messages sent", ForAll([d, a], And(s.DELIV(d, a) >= 0, s.DELIV(d, a) <= s.count(a, d)))),
        ("the first DELIV[a] messages of a are delivered",
         ForAll([d, m], Implies(And(s.sent(m), dest(m, d)),
                                s.delivered(d, m) == (index(m, d) <= s.DELIV(d, sender(m)))))),
        ("M counts messages sent",
         ForAll([p, a, d], And(s.M(p, a, d) >= 0, s.M(p, a, d) <= s.count(a, d)))),
        ("Mm counts messages sent",
         ForAll([x, a, d], Implies(s.sent(x), And(s.Mm(x, a, d) >= 0, s.Mm(x, a, d) <= s.count(a, d))))),
        ("M counts known messages",
         ForAll([p, m, d], Implies(And(s.sent(m), dest(m, d), index(m, d) <= s.M(p, sender(m), d)), s.past(p, m)))),
        ("Mm counts messages sent before",
         ForAll([x, m, d], Implies(And(s.sent(x), s.sent(m), dest(m, d), index(m, d) <= s.Mm(x, sender(m), d)),
                                   hb(m, x)))),
        ("M counts all own messages", ForAll([p, d], Implies(d != p, s.M(p, p, d) == s.count(p, d)))),
        ("Mm counts the own messages before",
         ForAll([x, d], Implies(And(s.sent(x), dest(x, d)), s.Mm(x, sender(x), d) == index(x, d) - 1))),
        ("an extra message carries one column",
         ForAll([x, a, d], Implies(And(s.sent(x), Not(user(x)), Not(dest(x, d))), s.Mm(x, a, d) == 0))),
        ("the own column is zero", ForAll([p, a], s.M(p, a, p) == 0)),
        ("what is known is delivered or held",
         ForAll([p, m, d], Implies(And(s.past(p, m), dest(m, d)),
                                   Or(s.delivered(d, m),
                                      And(s.sent(of_p), is_holder(s.M(p, sender(of_p), d), of_p, m, d)))))),
        ("what happened before a send is delivered or held",
         ForAll([x, m, d], Implies(And(has_column, hb(m, x), dest(m, d)),
                                   Or(s.delivered(d, m),
                                      And(s.sent(of_x), is_holder(s.Mm(x, sender(of_x), d), of_x, m, d)))))),
        ("causal order", causal_order(s)),
        ("what is delivered was ready", ForAll([d, x, a], Implies(s.delivered(d, x), s.DELIV(d, a) >= s.Mm(x, a, d)))),
    ]  # fmt: skip


def causal_order(s: SA) -> z3.BoolRef:
    """Return the formula for causal order over all messages, user and extra."""
    return ForAll([m, n, d], Implies(And(s.delivered(d, n), hb(m, n), dest(m, d)), s.delivered(d, m)))


def invariant(s: SA) -> list[tuple[str, z3.BoolRef]]:
    """Return the inductive invariant: `facts_of_messages` and `facts`."""
    return [*facts_of_messages(s), *facts(s)]
