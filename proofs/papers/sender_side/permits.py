"""Proof that hybrid buffering (Almeida) and Cykas (Tong, Liittschwager and Kuper) deliver unicasts in causal order.

Both hold messages back at the sender. A message is *flagged* if earlier messages of its sender are unacknowledged. A
*permit* is a control message that says that they now are; until it arrives, the receiver holds back its own messages.
Example: P1 sends a to P3 and then b to P2, flagged because a is not yet acknowledged. P2 delivers b and holds back its
next message. When P3 acknowledges a, P1 sends the permit for b, and P2 may transmit. The two algorithms differ here
only in the permits that a transmission waits for.

The module `permission` proves that two rules imply causal order. (1) Each channel delivers in order. (2) A message
leaves only when the earlier messages of the processes that its sender has heard from are delivered. Here Z3 proves an
inductive invariant, and from it that both algorithms obey the rules.

The number of processes is arbitrary. A packet may be received at any later time, any number of times, or never. This
covers reordering, loss, duplication, retransmission and forgotten permits.
"""

from collections.abc import Callable
from dataclasses import dataclass, replace
from functools import partial
from typing import Any

import z3
from z3 import And, BoolVal, ForAll, If, Implies, Not, Or

from ...framework.counting import Int, Number, number
from ...framework.pasts import before, delivered_before, sender
from ...framework.small_models import SmallInduction
from ...framework.steps import Action, Steps
from ...framework.symbols import Bool, M, Message, Process, Relation, arbitrary, k, m, n, p, q, symbol
from ...framework.theorem import NamedFormulas, Theorem
from . import permission
from .permission import UNICAST, SenderState, obeys_both_rules, receiver

NUMBERING_AXIOMS = (
    *permission.UNICAST_AXIOMS,
    ("numbers start at 1", ForAll([m], number(m) >= 1)),
    ("numbers grow", ForAll([m, n], Implies(before(m, n), number(m) < number(n)))),
)


@dataclass(frozen=True)
class Permits(SenderState):
    """The state of all processes. The short names are those of models/pseudocode.md."""

    ls: Number = symbol(Process, Process, Int)  # (p, d): "last sent", the number of the last message that p sent to d
    # (p, q): "last delivered", the number of the last message of q that p has delivered
    ld: Number = symbol(Process, Process, Int)
    # (m): the number of the message before m from the same sender to the same receiver, or 0
    predecessor: Number = symbol(Message, Int)
    needs: Relation = symbol(Message, Bool)  # (m): m is flagged as needing a permit
    acked: Relation = symbol(Message, Bool)  # (m): m is acknowledged
    granted: Relation = symbol(Message, Bool)  # (m): the permit for m is sent
    permitted: Relation = symbol(Message, Bool)  # (m): that permit has arrived


S = arbitrary(Permits)


def with_changes(action: Action, **changes: Any) -> Action:
    """Return the action with further changes to its next state."""
    return replace(action, after=replace(action.after, **changes))


def with_member(relation: Relation, M: z3.ExprRef) -> Relation:
    """Return the set `relation` with M added."""
    return lambda m: Or(m == M, relation(m))


def with_entry(table: Number, owner: z3.ExprRef, other: z3.ExprRef, value: z3.ExprRef) -> Number:
    """Return the table with the entry (owner, other) set to `value`."""
    return lambda p, q: If(And(p == owner, q == other), value, table(p, q))


def initial(s: Permits) -> z3.BoolRef:
    """Return the initial condition: no event has happened, and all variables are zero or empty."""
    no_control_messages = ForAll([m], Not(Or(s.acked(m), s.granted(m), s.permitted(m))))
    return And(permission.initial(s), no_control_messages, ForAll([p, q], And(s.ls(p, q) == 0, s.ld(p, q) == 0)))


def earlier_are_acked(s: Permits, M: z3.ExprRef) -> z3.BoolRef:
    """Return the formula: all earlier messages of M's sender are acknowledged."""
    return ForAll([k], Implies(before(k, M), s.acked(k)))


@dataclass(frozen=True)
class Algorithm:
    """The parts in which the two algorithms differ. The labels name steps of models/pseudocode.md."""

    wait_label: str  # the step that waits for permits
    flag_label: str  # the step that flags a message
    fifo_label: str  # the step that tests FIFO order at the receiver
    permit_label: str  # the step that sends a permit
    waits_for: Callable[[Permits, z3.ExprRef, z3.ExprRef], z3.BoolRef]  # (s, M, n): in state s, M needs the permit of n

    @property
    def labels(self) -> tuple[str, ...]:
        """The labels of the steps that the proof needs."""
        return self.wait_label, self.flag_label, self.fifo_label, self.permit_label

    def actions(self, s: Permits, steps: Steps, M: z3.ExprRef = M) -> tuple[Action, ...]:
        """Return the six actions on the message M: the application sends it, it leaves its sender, it is delivered, its
        acknowledgement arrives, its permit is sent, and its permit arrives."""
        i, j, true = sender(M), receiver(M), BoolVal(True)
        is_oldest = ForAll([m], Implies(before(m, M), s.transmitted(m)))
        has_permits = ForAll([n], Implies(And(self.waits_for(s, M, n), s.needs(n)), s.permitted(n)))
        needs = steps(self.flag_label, Not(earlier_are_acked(s, M)), BoolVal(False))
        return (
            # Send: M records the previous message of its channel.
            with_changes(permission.send(s, M), ls=with_entry(s.ls, i, j, number(M)),
                         predecessor=lambda m: If(m == M, s.ls(i, j), s.predecessor(m))),
            # Transmission: in the order of the sends, once the permits are there. Only now is M flagged.
            with_changes(permission.transmit(s, M, And(is_oldest, steps(self.wait_label, has_permits, true))),
                         needs=lambda m: If(m == M, needs, s.needs(m))),
            # Delivery: FIFO, because M's predecessor must be the last message delivered from its sender.
            with_changes(permission.deliver(s, M, steps(self.fifo_label, s.predecessor(M) == s.ld(j, i), true)),
                         ld=with_entry(s.ld, j, i, number(M))),
            Action("acknowledgement", s.delivered(M), replace(s, acked=with_member(s.acked, M))),
            Action("grant", And(s.transmitted(M), steps(self.permit_label, earlier_are_acked(s, M), true)),
                   replace(s, granted=with_member(s.granted, M))),
            Action("permit", s.granted(M), replace(s, permitted=with_member(s.permitted, M))),
        )  # fmt: skip


HYBRID = Algorithm("h3", "h4", "r3", "a3", waits_for=lambda s, M, n: delivered_before(M, n, sender(M)))
"""Hybrid buffering: a message waits for the permits of the messages delivered before its send."""
CYKAS = Algorithm("e1", "e2", "e5", "e4", waits_for=lambda s, M, n: s.pasts.delivered(sender(M), n, sender(M)))
"""Cykas: a message waits for the permits of all messages delivered so far."""


def invariant(s: Permits) -> NamedFormulas:
    """Return the inductive invariant about message numbers, acknowledgements and permits."""
    sent = s.pasts.sent
    return [
        *permission.basic_facts(s),
        ("ls is below the numbers to come", ForAll([m, q], Or(sent(m), s.ls(sender(m), q) < number(m)))),
        ("ls is the last number sent", ForAll([m], Implies(sent(m), number(m) <= s.ls(sender(m), receiver(m))))),
        ("a predecessor is older", ForAll([m], Implies(sent(m), s.predecessor(m) < number(m)))),
        ("no message lies between a message and its predecessor",
         ForAll([m, n], Implies(And(sent(n), before(m, n), receiver(m) == receiver(n)),
                                number(m) <= s.predecessor(n)))),
        ("exactly the messages up to ld are delivered",
         ForAll([m], s.delivered(m) == (number(m) <= s.ld(receiver(m), sender(m))))),
        ("an acknowledged message is delivered", ForAll([m], Implies(s.acked(m), s.delivered(m)))),
        ("a permit that has arrived was sent", ForAll([m], Implies(s.permitted(m), s.granted(m)))),
        ("all is acknowledged before a message that has a permit or needs none",
         ForAll([m, n], Implies(And(before(m, n), Or(s.granted(n), And(s.transmitted(n), Not(s.needs(n))))),
                                s.acked(m)))),
    ]  # fmt: skip


def _make_theorem(id: str, source: str, name: str, algorithm: Algorithm, readings: str) -> Theorem:
    """Return the theorem that `algorithm` obeys both rules. `readings` says how we interpret its paper's unclear
    steps."""
    induction = SmallInduction(name, S, NUMBERING_AXIOMS, initial, invariant, algorithm.actions)
    return Theorem(
        id,
        f"{source}, in the form of models/pseudocode.md",
        f"{name} enforces permission to send and FIFO delivery, and so causal order; no message is delivered twice",
        rests_on=(induction, permission.INDUCTION),
        conditions=partial(obeys_both_rules, induction),
        assumptions=(UNICAST, "channels may reorder, lose and duplicate packets", readings),
        steps=algorithm.labels,
    )


THEOREMS = (
    _make_theorem("C-HB-ORDER", "Almeida 2026", "hybrid buffering", HYBRID, "numbers start at 1 (HB-3a)"),
    _make_theorem("C-CY-ORDER", "Tong, Liittschwager, Kuper 2026", "Cykas", CYKAS,
                  "messages are numbered (CY-1b); a permit waits for all earlier messages (CY-2b, c) and names its "
                  "message (CY-3a, b)"),
)  # fmt: skip
