"""Z3 model of a token that serialises sends, shared by the proofs of serialised broadcast and serialised multicast.

Only the holder of the token may send, and the token counts the sends, so all messages of the system get consecutive
numbers (`time`). The token is a set of Z3 functions, and each `after_` method returns their values after a step. Its
data is indexed by process: by its holder or, while the token is in transit, by its next holder.

In formulas, p and q are processes, m and n messages, and v is a time. m1 and m2 are steps in models/pseudocode.md.
"""

from dataclasses import dataclass, replace
from typing import Any

import z3
from z3 import And, ForAll, Function, If, Implies, Not, Or

from ...framework.counting import Int, Number, v
from ...framework.steps import ALL_STEPS, Action, Steps
from ...framework.symbols import Bool, Message, Process, Relation, Table, m, n, p, q, symbol

time = Function("time", Message, Int)
"""time(m): the position of m among all messages, from 1."""

TIME_AXIOMS = (("no two messages have the same time", ForAll([m, n], Implies(time(m) == time(n), m == n))),)


@dataclass(frozen=True)
class Token:
    """The state of the token."""

    holds: Relation = symbol(Process, Bool)  # (p): p has it
    coming: Relation = symbol(Process, Bool)  # (p): it is in transit to p
    turn: Number = symbol(Process, Int)  # (p): the number of messages sent so far, if the token is at p
    nth: Table = symbol(Int, Message, name="nth_sent")  # (v): the message with time v

    def at(self, p: z3.ExprRef) -> z3.BoolRef:
        """Return the formula: the token is at p or in transit to p."""
        return Or(self.holds(p), self.coming(p))

    def initially(self) -> z3.BoolRef:
        """Return the initial condition: at most one process holds the token, and no message is sent."""
        unique = ForAll([p, q], Implies(And(self.holds(p), self.holds(q)), p == q))
        return And(unique, ForAll([p], And(Not(self.coming(p)), self.turn(p) == 0)))

    def allows_send(self, i: z3.ExprRef, M: z3.ExprRef) -> z3.BoolRef:
        """Return the formula: i holds the token, and M is the next message of the system."""
        return And(self.holds(i), time(M) == self.turn(i) + 1)

    def after_send(self, i: z3.ExprRef, M: z3.ExprRef) -> Token:
        """Return the token after its holder sends M."""
        return replace(
            self,
            turn=lambda p: If(p == i, self.turn(i) + 1, self.turn(p)),
            nth=lambda v: If(v == self.turn(i) + 1, M, self.nth(v)),
        )

    def after_pass(self, i: z3.ExprRef, j: z3.ExprRef) -> Token:
        """Return the token after i passes it to j (step m1)."""
        return replace(
            self,
            holds=lambda p: And(self.holds(p), p != i),
            coming=lambda p: Or(self.coming(p), p == j),
            turn=lambda p: If(p == j, self.turn(i), self.turn(p)),
        )

    def after_take(self, j: z3.ExprRef) -> Token:
        """Return the token after j receives it (step m2)."""
        return replace(self, holds=lambda p: Or(self.holds(p), p == j), coming=lambda p: And(self.coming(p), p != j))

    def facts(self, sent: Relation) -> list[tuple[str, z3.BoolRef]]:
        """Return the invariant conjuncts: there is at most one token, and it counts all messages."""
        vth = self.nth(v)
        return [
            ("there is one token",
             ForAll([p, q], Implies(And(self.at(p), self.at(q)), p == q))),
            ("the token does not move to its holder", ForAll([p], Not(And(self.holds(p), self.coming(p))))),
            ("the token counts all messages",
             ForAll([p, m], Implies(And(self.at(p), sent(m)), And(time(m) >= 1, time(m) <= self.turn(p))))),
            ("the token counts nothing else",
             ForAll([p, v], Implies(And(self.at(p), v >= 1, v <= self.turn(p)), And(sent(vth), time(vth) == v)))),
            ("times start at 1", ForAll([m], Implies(sent(m), time(m) >= 1))),
            ("no time is left out",
             ForAll([m, v], Implies(And(sent(m), v >= 1, v <= time(m)), And(sent(vth), time(vth) == v)))),
            ("turns are not negative", ForAll([p], self.turn(p) >= 0)),
        ]  # fmt: skip


def take_token(s: Any, j: z3.ExprRef, steps: Steps = ALL_STEPS) -> Action:
    """Return the action m2: j takes the token. `s` is a state with a field `token`."""
    return Action("taking the token", s.token.coming(j), replace(s, token=s.token.after_take(j)))
