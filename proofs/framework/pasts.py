"""What each process causally knows, in first-order logic: the vocabulary in which the proofs state causal order.

Example: P1 sends a to P3, and then b to P2. Then hb(a, b) holds, and once P2 delivers b, so does past(P2, a). If P2 now
sends c to P3, then a is *covered* for P3: c waits for a, so whoever waits for c need not remember a.

`Pasts` changes with each step. `hb` and the `_before` symbols describe the past of a send and never change: they are
unconstrained for unsent messages, so a send picks a message for which they fit. In formulas, p, q and d are processes,
and m, n, k and x messages. In a step, i sends the message M, or j delivers it.
"""

from dataclasses import dataclass

import z3
from z3 import And, ForAll, Function, If, Implies, Not, Or

from .symbols import Bool, Message, Process, Relation, Table, d, k, m, n, p, q, symbol, x

sender = Function("sender", Message, Process)
dest = Function("dest", Message, Process, Bool)
"""dest(m, d): d is a destination of m."""
before = Function("before", Message, Message, Bool)
"""before(m, n): m and n have the same sender, and m the smaller timestamp."""

hb = Function("hb", Message, Message, Bool)
"""hb(m, x): Send(m) happened before Send(x)."""
delivered_before = Function("delivered_before", Message, Message, Process, Bool)
"""delivered_before(x, m, d): the delivery of m at d happened before Send(x)."""
covered_before = Function("covered_before", Message, Message, Process, Bool)
"""covered_before(x, m, d): a send to d that follows Send(m) happened before Send(x)."""
newest_before = Function("newest_before", Message, Process, Message)
latest_before = Function("latest_before", Message, Message, Process, Message)
"""The values of `newest` and `latest` at the sender of the first argument, just before it sends that message."""

MESSAGE_AXIOMS = (
    ("timestamps are those of one sender", ForAll([m, n], Implies(before(m, n), sender(m) == sender(n)))),
    ("no message is before itself", ForAll([m], Not(before(m, m)))),
    ("before is transitive", ForAll([m, n, k], Implies(And(before(m, n), before(n, k)), before(m, k)))),
    ("a sender's messages are ordered",
     ForAll([m, n], Implies(sender(m) == sender(n), Or(m == n, before(m, n), before(n, m))))),
)  # fmt: skip
"""The axioms about messages: `before` totally orders the messages of each sender."""


@dataclass(frozen=True)
class Pasts:
    """The causal pasts of all processes.

    `newest` and `latest` are ghosts (state that exists only in the proof). First-order logic cannot say that a finite
    set has a last element, so each step computes that element.
    """

    sent: Relation = symbol(Message, Bool)  # (m): m has been sent
    past: Relation = symbol(Process, Message, Bool)  # (p, m): the send of m is in the past of p
    # (p, m, d): so is the delivery of m at d; delivered(d, m, d) means that d has delivered m
    delivered: Relation = symbol(Process, Message, Process, Bool)
    # (p, m, d): so is a send to d that follows the send of m
    covered: Relation = symbol(Process, Message, Process, Bool)
    newest: Table = symbol(Process, Process, Message)  # (p, q): the newest message of q in the past of p
    # (p, m, d): an uncovered message to d in that past, equal to or after m
    latest: Table = symbol(Process, Message, Process, Message)

    def required(self, p: z3.ExprRef, m: z3.ExprRef, d: z3.ExprRef) -> z3.BoolRef:
        """Return the formula that p must remember that m has yet to reach d (the Propagation Constraints of
        Kshemkalyani and Singhal): m goes to d and is in the past of p, where it is neither delivered at d nor
        covered."""
        return And(self.past(p, m), dest(m, d), Not(self.delivered(p, m, d)), Not(self.covered(p, m, d)))

    def initially(self) -> z3.BoolRef:
        """Return the initial condition: no event has happened."""
        return And(
            ForAll([m], Not(self.sent(m))),
            ForAll([p, m], Not(self.past(p, m))),
            ForAll([p, m, d], Not(Or(self.delivered(p, m, d), self.covered(p, m, d)))),
        )

    def may_send(self, i: z3.ExprRef, M: z3.ExprRef) -> z3.BoolRef:
        """Return the guard of a send: M is the next message of i, and its past is the current past of i."""
        return And(
            Not(self.sent(M)),
            sender(M) == i,
            ForAll([m], Implies(sender(m) == i, self.sent(m) == before(m, M))),
            ForAll([m], hb(m, M) == self.past(i, m)),
            ForAll([m, d], delivered_before(M, m, d) == self.delivered(i, m, d)),
            ForAll([m, d], covered_before(M, m, d) == self.covered(i, m, d)),
            ForAll([q], newest_before(M, q) == self.newest(i, q)),
            ForAll([m, d], latest_before(M, m, d) == self.latest(i, m, d)),
        )

    def after_send(self, i: z3.ExprRef, M: z3.ExprRef) -> Pasts:
        """Return the pasts just after i has sent M."""
        return Pasts(
            sent=lambda m: Or(m == M, self.sent(m)),
            past=lambda p, m: Or(self.past(p, m), And(p == i, m == M)),
            delivered=self.delivered,
            covered=lambda p, m, d: Or(self.covered(p, m, d), And(p == i, self.past(i, m), dest(M, d))),
            newest=lambda p, q: If(And(p == i, q == i), M, self.newest(p, q)),
            # M follows all that i knows, so it is now the latest message to each of its destinations.
            latest=lambda p, m, d: If(And(p == i, Or(m == M, dest(M, d))), M, self.latest(p, m, d)),
        )

    def after_delivery(self, j: z3.ExprRef, M: z3.ExprRef) -> Pasts:
        """Return the pasts just after j has delivered M."""

        def newest(q: z3.ExprRef) -> z3.ExprRef:
            """Return the newer of two messages of q: the newest that j knew (ours) and that M brings (theirs)."""
            ours, theirs = self.newest(j, q), If(q == sender(M), M, newest_before(M, q))
            has_ours = And(self.past(j, ours), sender(ours) == q)
            has_theirs = And(Or(theirs == M, hb(theirs, M)), sender(theirs) == q)
            return If(And(has_ours, Not(And(has_theirs, before(ours, theirs)))), ours, theirs)

        def latest(m: z3.ExprRef, d: z3.ExprRef) -> z3.ExprRef:
            """Follow the sends to d after m through the pasts of j (ours) and M (theirs), to an uncovered one."""
            ours = self.latest(j, m, d)
            theirs = If(Or(m == M, dest(M, d)), M, latest_before(M, m, d))
            # If M brings m, start from its sender's answer. If j knows that message too, j may know a later one.
            from_theirs = If(self.past(j, theirs), self.latest(j, theirs, d), theirs)
            # Otherwise start from j's answer. If M's sender knew that message too, ask the sender, and then j again.
            ours_at_sender = If(dest(M, d), M, latest_before(M, ours, d))
            then_at_j = If(self.past(j, ours_at_sender), self.latest(j, ours_at_sender, d), ours_at_sender)
            from_ours = If(hb(ours, M), then_at_j, ours)
            return If(Or(m == M, hb(m, M)), from_theirs, from_ours)

        return Pasts(
            sent=self.sent,
            past=lambda p, m: Or(self.past(p, m), And(p == j, Or(m == M, hb(m, M)))),
            delivered=lambda p, m, d: Or(
                self.delivered(p, m, d), And(p == j, Or(delivered_before(M, m, d), And(m == M, d == j)))
            ),
            covered=lambda p, m, d: Or(
                self.covered(p, m, d), And(p == j, Or(covered_before(M, m, d), And(hb(m, M), dest(M, d))))
            ),
            newest=lambda p, q: If(p == j, newest(q), self.newest(p, q)),
            latest=lambda p, m, d: If(p == j, latest(m, d), self.latest(p, m, d)),
        )

    def facts(self) -> list[tuple[str, z3.BoolRef]]:
        """Return the named conjuncts of an invariant that holds whatever the algorithm. "Known" means in a past."""
        return [*self.basic_facts(), *self._last_message_facts()]

    def basic_facts(self) -> list[tuple[str, z3.BoolRef]]:
        """Return the conjuncts about sends and deliveries."""
        sent, past, delivered = self.sent, self.past, self.delivered
        # Most conjuncts come in pairs: one about the past of a process p, and one about the past of a sent message x.
        # The second is needed to preserve the first when p delivers x.
        return [
            ("what is known is sent", ForAll([p, m], Implies(past(p, m), sent(m)))),
            ("a sender knows what it has sent", ForAll([m], Implies(sent(m), past(sender(m), m)))),
            ("what happened before a send is sent", ForAll([m, x], Implies(And(sent(x), hb(m, x)), sent(m)))),
            ("pasts are closed", ForAll([p, m, n], Implies(And(past(p, n), hb(m, n)), past(p, m)))),
            ("happened-before is transitive",
             ForAll([m, n, x], Implies(And(sent(x), hb(n, x), hb(m, n)), hb(m, x)))),
            ("happened-before has no cycle", ForAll([x], Implies(sent(x), Not(hb(x, x))))),
            ("a sender's messages happen in their order",
             ForAll([m, x], Implies(And(sent(x), before(m, x)), And(sent(m), hb(m, x))))),
            ("what is delivered is known",
             ForAll([p, m, d], Implies(delivered(p, m, d), And(past(p, m), dest(m, d), delivered(d, m, d))))),
            ("what was delivered was known",
             ForAll([x, m, d], Implies(And(sent(x), delivered_before(x, m, d)),
                                       And(hb(m, x), dest(m, d), delivered(d, m, d))))),
        ]  # fmt: skip

    def _last_message_facts(self) -> list[tuple[str, z3.BoolRef]]:
        """Return the conjuncts about `covered`, `newest` and `latest`."""
        sent, past, covered = self.sent, self.past, self.covered
        newest, latest = self.newest(p, sender(m)), self.latest(p, m, d)
        newest_x, latest_x = newest_before(x, sender(m)), latest_before(x, m, d)
        return [
            ("what is covered is known", ForAll([p, m, d], Implies(covered(p, m, d), past(p, m)))),
            ("what was covered was known",
             ForAll([x, m, d], Implies(And(sent(x), covered_before(x, m, d)), hb(m, x)))),
            ("a later send to the same destination covers",
             ForAll([p, m, n, d], Implies(And(past(p, n), hb(m, n), dest(n, d)), covered(p, m, d)))),
            ("it covered before a send",
             ForAll([x, m, n, d], Implies(And(sent(x), hb(n, x), hb(m, n), dest(n, d)), covered_before(x, m, d)))),
            ("the newest message of a sender",
             ForAll([p, m], Implies(past(p, m), And(past(p, newest), sender(newest) == sender(m),
                                                    Or(m == newest, before(m, newest)))))),
            ("the newest message of a sender before a send",
             ForAll([x, m], Implies(And(sent(x), hb(m, x)), And(hb(newest_x, x), sender(newest_x) == sender(m),
                                                                Or(m == newest_x, before(m, newest_x)))))),
            ("the latest send to a destination",
             ForAll([p, m, d], Implies(And(past(p, m), dest(m, d)),
                                       And(past(p, latest), dest(latest, d), Not(covered(p, latest, d)),
                                           Or(m == latest, hb(m, latest)))))),
            ("the latest send to a destination before a send",
             ForAll([x, m, d], Implies(And(sent(x), hb(m, x), dest(m, d)),
                                       And(hb(latest_x, x), dest(latest_x, d), Not(covered_before(x, latest_x, d)),
                                           Or(m == latest_x, hb(m, latest_x)))))),
        ]  # fmt: skip

    def causal_order(self) -> z3.BoolRef:
        """Return causal order: a message delivered at d has no undelivered message to d in its past."""
        return ForAll([m, n, d], Implies(And(self.delivered(d, n, d), hb(m, n), dest(m, d)), self.delivered(d, m, d)))


def required_before(x: z3.ExprRef, m: z3.ExprRef, d: z3.ExprRef) -> z3.BoolRef:
    """Return `Pasts.required` for the sender of x, just before it sends x."""
    return And(hb(m, x), dest(m, d), Not(delivered_before(x, m, d)), Not(covered_before(x, m, d)))


def ite_pasts(condition: z3.BoolRef, one: Pasts, other: Pasts) -> Pasts:
    """Return `one` if the condition holds, else `other`: the pasts after a relay that may also be a destination."""
    return Pasts(
        sent=lambda m: If(condition, one.sent(m), other.sent(m)),
        past=lambda p, m: If(condition, one.past(p, m), other.past(p, m)),
        delivered=lambda p, m, d: If(condition, one.delivered(p, m, d), other.delivered(p, m, d)),
        covered=lambda p, m, d: If(condition, one.covered(p, m, d), other.covered(p, m, d)),
        newest=lambda p, q: If(condition, one.newest(p, q), other.newest(p, q)),
        latest=lambda p, m, d: If(condition, one.latest(p, m, d), other.latest(p, m, d)),
    )


def undelivered(pasts: Pasts, j: z3.ExprRef, M: z3.ExprRef) -> z3.BoolRef:
    """Return the formula: M is sent to j and not yet delivered there. Every delivery guard must imply it."""
    return And(pasts.sent(M), dest(M, j), Not(pasts.delivered(j, M, j)))


def is_due(pasts: Pasts, j: z3.ExprRef, M: z3.ExprRef) -> z3.BoolRef:
    """Return the formula: M is undelivered at j, and all its causal predecessors to j are delivered."""
    return And(undelivered(pasts, j, M), ForAll([m], Implies(And(hb(m, M), dest(m, j)), pasts.delivered(j, m, j))))


def waiting_formulas(pasts: Pasts, j: z3.ExprRef, M: z3.ExprRef, guard: z3.BoolRef) -> tuple[z3.BoolRef, ...]:
    """Return formulas for a non-vacuity check: M waits at j, with at most two processes and two messages."""
    other, first = z3.Const("other", Process), z3.Const("first", Message)
    size_limit = (ForAll([p], Or(p == j, p == other)), ForAll([m], Or(m == M, m == first)))
    return undelivered(pasts, j, M), Not(guard), *size_limit
