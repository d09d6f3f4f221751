"""Ghost state that numbers messages, per channel or per sender, for proofs about algorithms with counters.

A *ghost* is state that exists only in the proof. `index(m, d)` and `number(m)` are fixed attributes of a message. Each
send updates the ghosts `count` (the number of messages) and `nth` (the message with a number), so that "the first v
messages" needs no reasoning about finite sets.

Example: P1 sends one message to P2, and then a second, m, to P2 and P3. Then number(m) is 2, index(m, P2) is 2, and
index(m, P3) is 1. A proof compares an algorithm's counter with these: "d has delivered m" becomes "index(m, d) is at
most the counter".

In formulas, m and n are messages and d is a process. dest(m, d) says that m goes to d, and before(m, n) that the same
process sends m and later n. Axioms and conjuncts of invariants are pairs (name, formula).
"""

from collections.abc import Callable
from dataclasses import dataclass

import z3
from z3 import And, ForAll, Function, If, Implies, IntSort

from .pasts import before, dest, sender
from .symbols import Message, Process, Relation, Table, d, m, n, symbol

Int = IntSort()
a = z3.Const("a", Process)
v = z3.Const("v", Int)
"""Variables of quantifiers: a is a sender, and v the position of a message."""
Number = Callable[..., z3.ArithRef]  # a function from Z3 terms to an integer term: a counter, a vector or a matrix

index = Function("index", Message, Process, Int)
"""index(m, d): the position of m among its sender's messages to d, from 1."""
number = Function("number", Message, Int)
"""number(m): the position of m among all messages of its sender, from 1."""

INDEX_AXIOMS = (
    ("a channel's messages are ordered as their sender's",
     ForAll([m, n, d], Implies(And(before(m, n), dest(m, d), dest(n, d)), index(m, d) < index(n, d)))),
)  # fmt: skip
NUMBER_AXIOMS = (
    ("a sender's messages are numbered in their order",
     ForAll([m, n], before(m, n) == And(sender(m) == sender(n), number(m) < number(n)))),
)  # fmt: skip


def larger(left: z3.ArithRef, right: z3.ArithRef) -> z3.ArithRef:
    """Return the maximum of two integer terms."""
    return If(left >= right, left, right)


@dataclass(frozen=True)
class ChannelCounts:
    """Ghost counters per channel. count(a, d): the messages sent from a to d. nth(a, d, v): the v-th of them."""

    count: Number = symbol(Process, Process, Int)
    nth: Table = symbol(Process, Process, Int, Message)

    def initially(self) -> z3.BoolRef:
        """Return the initial condition: all counts are 0."""
        return ForAll([a, d], self.count(a, d) == 0)

    def takes(self, i: z3.ExprRef, M: z3.ExprRef) -> z3.BoolRef:
        """Return the formula: M has the next index on each channel from i to a destination of M."""
        return ForAll([d], Implies(dest(M, d), index(M, d) == self.count(i, d) + 1))

    def after_send(self, i: z3.ExprRef, M: z3.ExprRef) -> ChannelCounts:
        """Return the counters after i sends M."""
        return ChannelCounts(
            lambda a, d: If(And(a == i, dest(M, d)), self.count(a, d) + 1, self.count(a, d)),
            lambda a, d, v: If(And(a == i, dest(M, d), v == self.count(a, d) + 1), M, self.nth(a, d, v)),
        )

    def facts(self, sent: Relation) -> list[tuple[str, z3.BoolRef]]:
        """Return the invariant conjuncts: a channel's messages have exactly the indices 1 to count."""
        vth = self.nth(a, d, v)
        return [
            ("messages of a channel have a place",
             ForAll([m, d], Implies(And(sent(m), dest(m, d)),
                                    And(index(m, d) >= 1, index(m, d) <= self.count(sender(m), d))))),
            ("no place is empty",
             ForAll([a, d, v], Implies(And(v >= 1, v <= self.count(a, d)),
                                       And(sent(vth), dest(vth, d), sender(vth) == a, index(vth, d) == v)))),
        ]  # fmt: skip


@dataclass(frozen=True)
class SenderCounts:
    """Ghost counters per sender. count(a): the messages sent by a. nth(a, v): the v-th of them."""

    count: Number = symbol(Process, Int, name="sends")
    nth: Table = symbol(Process, Int, Message, name="nth_of")

    def initially(self) -> z3.BoolRef:
        """Return the initial condition: all counts are 0."""
        return ForAll([a], self.count(a) == 0)

    def takes(self, i: z3.ExprRef, M: z3.ExprRef) -> z3.BoolRef:
        """Return the formula: M has the next number of sender i."""
        return number(M) == self.count(i) + 1

    def after_send(self, i: z3.ExprRef, M: z3.ExprRef) -> SenderCounts:
        """Return the counters after i sends M."""
        return SenderCounts(
            lambda a: If(a == i, self.count(a) + 1, self.count(a)),
            lambda a, v: If(And(a == i, v == self.count(a) + 1), M, self.nth(a, v)),
        )

    def facts(self, sent: Relation) -> list[tuple[str, z3.BoolRef]]:
        """Return the invariant conjuncts: a sender's messages have exactly the numbers 1 to count."""
        vth = self.nth(a, v)
        return [
            ("messages have a number",
             ForAll([m], Implies(sent(m), And(number(m) >= 1, number(m) <= self.count(sender(m)))))),
            ("no number is left out",
             ForAll([a, v], Implies(And(v >= 1, v <= self.count(a)),
                                    And(sent(vth), sender(vth) == a, number(vth) == v)))),
        ]  # fmt: skip
