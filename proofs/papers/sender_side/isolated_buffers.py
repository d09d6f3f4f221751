"""Proof that the isolated-buffers algorithm without eviction obeys the two rules of `permission`, and so causal order.

Messages carry no clocks; senders hold them back instead. Example: P1 sends a to P3 and then b to P2, flagged because a
is not yet acknowledged. P2 delivers b, but its later messages to P3 stay in its buffer. Once P3 acknowledges a, P1
sends P2 a permit, and they may leave.

The rules are FIFO delivery, and that a message leaves its sender only when the earlier messages of the processes that
it has heard from are delivered. A message is flagged if its sender's earlier messages to other processes are not all
acknowledged. A permit is a control message that confirms that they now are. The algorithm has one output buffer per
destination.

The number of processes is arbitrary, and channels are FIFO. Order is guaranteed at the processes in an arbitrary set
`honest`. Any other process may acknowledge any message sent to it at any time, and any process may withhold control
messages. Forged permits and flags are not modelled. Labels such as i2 are steps of the pseudo-code in pseudocode.md.
`pasts` defines the shared symbols (`hb`, `dest`).
"""

from __future__ import annotations

from dataclasses import dataclass, replace
from functools import partial

import z3
from z3 import And, BoolVal, ForAll, Function, If, Implies, IntSort, Not, Or

from ...framework.counting import Number, number
from ...framework.pasts import before, delivered_before, sender
from ...framework.small_models import SmallInduction
from ...framework.steps import Action, Steps
from ...framework.symbols import Bool, Message, Process, Relation, k, m, n, p, q, x
from ...framework.theorem import NamedFormulas, Theorem
from . import permission
from .permission import UNICAST, M, SenderState, honest, obeys_both_rules, receiver
from .permits import NUMBERING_AXIOMS, with_changes, with_entry, with_member

LABELS = ("i2", "i5", "i8")


@dataclass(frozen=True)
class Isolated(SenderState):
    """The state. A message is identified by its number at its sender."""

    ld: Number  # (p, s): the last message of s that p has delivered
    lp: Number  # (p, s): the last message of s for which p has a permit, or needs none
    dv: Number  # (m, s): ld of m's sender at the send of m; m leaves once lp has caught up with it
    needs: Relation  # (m): m is flagged as needing a permit
    acked: Relation  # (m): m is acknowledged
    granted: Relation  # (m): the permit for m is sent


S = Isolated(
    permission.S.pasts,
    permission.S.transmitted,
    ld=Function("ld", Process, Process, IntSort()),
    lp=Function("lp", Process, Process, IntSort()),
    dv=Function("dv", Message, Process, IntSort()),
    **{name: Function(name, Message, Bool) for name in ("needs", "acked", "granted")},
)


def initial(s: Isolated) -> z3.BoolRef:
    """Return the initial condition: no event has happened, and all variables are zero or empty."""
    no_control_messages = ForAll([m], Not(Or(s.acked(m), s.granted(m))))
    return And(permission.initial(s), no_control_messages, ForAll([p, q], And(s.ld(p, q) == 0, s.lp(p, q) == 0)))


def actions(s: Isolated, steps: Steps, M: z3.ExprRef = M) -> tuple[Action, ...]:
    """Return the six actions on the message M: the application sends it, it leaves its sender, it is delivered, its
    acknowledgement arrives, its permit is sent, and its permit arrives."""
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
THEOREMS = (
    Theorem("C-IB-ORDER", "Patel, Kshemkalyani 2026, in the form of models/pseudocode.md",
            "isolated buffers enforce permission to send, and so causal order at every process that acknowledges only "
            "what it has delivered", (INDUCTION, permission.INDUCTION), partial(obeys_both_rules, INDUCTION),
            assumptions=(UNICAST,
                         "channels are reliable and FIFO",
                         "no queue is ever full (IB-2a)",
                         "faulty processes withhold signals or acknowledge too early, and otherwise follow the steps"),
            steps=LABELS),
)  # fmt: skip
