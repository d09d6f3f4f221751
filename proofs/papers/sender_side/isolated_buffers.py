"""Proof that the isolated-buffers algorithm (Patel and Kshemkalyani) delivers unicasts in causal order.

Messages carry no clocks; senders hold them back instead, in one output buffer per destination. A message is flagged
if its sender's earlier messages to other processes are not all acknowledged. Once they are, the sender sends a
permit, a control message that lifts the flag. Example: P1 sends a to P3 and then b to P2, flagged because a is not
yet acknowledged. P2 delivers b, but its later messages to P3 stay in its buffer. Once P3 acknowledges a, P1 sends P2
the permit for b, and they may leave.

The module `permission` proves that two rules imply causal order. (1) Each channel delivers in order. (2) A message
leaves its sender only when the earlier messages of the processes that the sender has heard from are delivered. Here Z3
proves an inductive invariant from which rule 2 follows: a message that is unflagged or has its permit vouches that its
sender's earlier messages to others are acknowledged, and so delivered.

The number of processes is arbitrary, channels are FIFO, and buffers are never full. Order is guaranteed at the
processes in an arbitrary set `honest`. Any other process may acknowledge a message before delivering it, and any
process may withhold control messages. Forged permits and flags are not modelled.

s.delivered(m) says that the receiver has delivered m, and s.pending(m) that it has not, and is honest.
"""

from dataclasses import dataclass, replace
from functools import partial

import z3
from z3 import And, BoolVal, ForAll, If, Implies, Not, Or

from ...framework.counting import Int, Number, number
from ...framework.pasts import before, delivered_before, sender
from ...framework.small_models import SmallInduction
from ...framework.steps import Action, Steps
from ...framework.symbols import Bool, M, Message, Process, Relation, arbitrary, k, m, n, p, q, symbol, x
from ...framework.theorem import NamedFormulas, Theorem
from . import permission
from .permission import UNICAST, SenderState, honest, obeys_both_rules, receiver
from .permits import NUMBERING_AXIOMS, with_changes, with_entry, with_member

LABELS = ("i2", "i5", "i8")
"""The steps of the pseudo-code (models/pseudocode.md) that the proof needs: i2 flags a message, i5 holds it back, and
i8 holds back its permit."""


@dataclass(frozen=True)
class Isolated(SenderState):
    """The state of all processes. The short names are those of models/pseudocode.md."""

    # (p, q): "last delivered", the number of the last message of q that p has delivered
    ld: Number = symbol(Process, Process, Int)
    # (p, q): "last permitted", the last message of q for which p has a permit, or needs none
    lp: Number = symbol(Process, Process, Int)
    # (m, q): "delivery vector", ld(sender of m, q) at the send; m leaves once lp has caught up with it
    dv: Number = symbol(Message, Process, Int)
    needs: Relation = symbol(Message, Bool)  # (m): m is flagged as needing a permit
    acked: Relation = symbol(Message, Bool)  # (m): m is acknowledged
    granted: Relation = symbol(Message, Bool)  # (m): the permit for m is sent


S = arbitrary(Isolated)


def initial(s: Isolated) -> z3.BoolRef:
    """Return the initial condition: no event has happened, and all variables are zero or empty."""
    no_control_messages = ForAll([m], Not(Or(s.acked(m), s.granted(m))))
    return And(permission.initial(s), no_control_messages, ForAll([p, q], And(s.ld(p, q) == 0, s.lp(p, q) == 0)))


def actions(s: Isolated, steps: Steps, M: z3.ExprRef = M) -> tuple[Action, ...]:
    """Return the six actions on the message M: the application sends it, it leaves its sender, it is delivered, its
    acknowledgement arrives, its permit is sent ("grant"), and its permit arrives.

    An action is a guard and the next state. The first three are those of `permission`, whose next state `with_changes`
    extends. `with_entry(table, p, q, value)` is the table with one cell replaced, and `with_member` a set with one more
    message.
    """
    i, j, t, true = sender(M), receiver(M), number(M), BoolVal(True)
    others_acked = ForAll([k], Implies(And(before(k, M), receiver(k) != j), s.acked(k)))
    is_oldest = ForAll([m], Implies(And(before(m, M), receiver(m) == j), s.transmitted(m)))
    has_permits = ForAll([q], Implies(q != j, s.dv(M, q) <= s.lp(i, q)))
    return (
        # Send: flag M if necessary, and record what its sender has delivered so far.
        with_changes(permission.send(s, M),
                     needs=lambda m: If(m == M, steps("i2", Not(others_acked), BoolVal(False)), s.needs(m)),
                     dv=lambda m, q: If(m == M, s.ld(i, q), s.dv(m, q))),
        # Transmission: M is the oldest in the buffer for j, and has the permits of all processes except j.
        permission.transmit(s, M, And(is_oldest, steps("i5", has_permits, true))),
        # Delivery: a message without a flag is its own permit.
        with_changes(permission.deliver(s, M, permission.is_next(s, M)),
                     ld=with_entry(s.ld, j, i, t), lp=with_entry(s.lp, j, i, If(s.needs(M), s.lp(j, i), t))),
        # An acknowledgement also covers the earlier messages of its channel.
        Action("acknowledgement", And(s.pasts.sent(M), Or(s.delivered(M), Not(honest(j)))),
               replace(s, acked=lambda m: Or(s.acked(m), m == M, And(before(m, M), receiver(m) == j)))),
        Action("grant", And(s.acked(M), s.needs(M), Not(s.granted(M)), steps("i8", others_acked, true)),
               replace(s, granted=with_member(s.granted, M))),
        # A permit counts only if it is new and its message is delivered.
        Action("permit", s.granted(M),
               replace(s, lp=with_entry(s.lp, j, i, If(And(s.lp(j, i) < t, t <= s.ld(j, i)), t, s.lp(j, i))))),
    )  # fmt: skip


def invariant(s: Isolated) -> NamedFormulas:
    """Return the inductive invariant about the vectors, acknowledgements and permits."""
    sent = s.pasts.sent
    return [
        *permission.basic_facts(s),
        ("exactly the messages up to ld are delivered",
         ForAll([m], s.delivered(m) == (number(m) <= s.ld(receiver(m), sender(m))))),
        ("dv covers the deliveries before the send",
         ForAll([x, n], Implies(And(sent(x), delivered_before(x, n, sender(x))), number(n) <= s.dv(x, sender(n))))),
        ("an honest process has delivered what it acknowledged", ForAll([m], Implies(s.acked(m), Not(s.pending(m))))),
        ("all to other processes is acknowledged before a message that has a permit or needs none",
         ForAll([m, n], Implies(And(before(m, n), receiver(m) != receiver(n),
                                    Or(s.granted(n), And(sent(n), Not(s.needs(n))))), s.acked(m)))),
        ("all to other processes is acknowledged up to lp",
         ForAll([p, m], Implies(And(number(m) <= s.lp(p, sender(m)), receiver(m) != p), s.acked(m)))),
    ]  # fmt: skip


INDUCTION = SmallInduction("isolated buffers", S, NUMBERING_AXIOMS, initial, invariant, actions)
# The theorem rests on both invariants. Its own conditions, `obeys_both_rules`, say that the guards of a transmission
# and of a delivery imply the two rules. IB-2a is our reading of the paper in which a buffer never evicts a message.
THEOREMS = (
    Theorem("C-IB-ORDER", "Patel, Kshemkalyani 2026, in the form of models/pseudocode.md",
            "isolated buffers enforce permission to send, and so causal order at every process that acknowledges only "
            "what it has delivered",
            rests_on=(INDUCTION, permission.INDUCTION), conditions=partial(obeys_both_rules, INDUCTION),
            assumptions=(UNICAST,
                         "channels are reliable and FIFO",
                         "no queue is ever full (IB-2a)",
                         "faulty processes withhold signals or acknowledge too early, and otherwise follow the steps"),
            steps=LABELS),
)  # fmt: skip
