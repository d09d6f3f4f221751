"""Proof that permission to send and FIFO delivery imply causal order, for unicasts among any number of processes.

Causal order is enforced by the sender, which holds a message back, and not by the receiver. Example: P1 sends a to P3
and then b to P2. P2 delivers b, and its application sends c to P3. P2 has *permission* to transmit c only once a is
delivered, so c cannot overtake a.

The principle is Almeida's (arXiv 2601.11487), as public summaries state it. This abstract system has no control
messages or buffers: its guards are the two rules, `has_permission` and `is_next`. `permits` and `isolated_buffers`
prove that real algorithms obey them.

The idea of the proof: by these rules, knowledge of an undelivered message travels at most one hop from its sender, so
no third process can transmit a message that depends on it.
"""

from collections.abc import Iterable
from dataclasses import dataclass, replace

import z3
from z3 import And, BoolVal, Exists, ForAll, Function, Implies, Not, Or

from ...framework.conditions import Condition
from ...framework.pasts import MESSAGE_AXIOMS, Pasts, before, delivered_before, dest, hb, sender
from ...framework.small_models import SmallInduction
from ...framework.steps import ALL_STEPS, Action, Steps
from ...framework.symbols import Bool, M, Message, Process, Relation, arbitrary, d, m, n, p, symbol, x
from ...framework.theorem import NamedFormulas, Theorem

receiver = Function("receiver", Message, Process)
honest = Function("honest", Process, Bool)
"""The processes at which order is guaranteed. The set is arbitrary and may contain all processes."""
UNICAST_AXIOMS = (
    *MESSAGE_AXIOMS,
    ("a message has one destination", ForAll([m, d], dest(m, d) == (d == receiver(m)))),
    ("no process sends to itself", ForAll([m], receiver(m) != sender(m))),
)


@dataclass(frozen=True)
class SenderState:
    """The state of all processes, as Z3 relations."""

    pasts: Pasts  # ghost: the sends and deliveries that each process causally knows
    transmitted: Relation = symbol(Message, Bool)  # (m): m has left its sender, which held it back since its send

    def delivered(self, message: z3.ExprRef) -> z3.BoolRef:
        """Return the formula: the message is delivered at its receiver."""
        return self.pasts.delivered(receiver(message), message, receiver(message))

    def pending(self, message: z3.ExprRef) -> z3.BoolRef:
        """Return the formula: the message goes to an honest process and is not yet delivered."""
        return And(honest(receiver(message)), Not(self.delivered(message)))


S = arbitrary(SenderState)


def initial(s: SenderState) -> z3.BoolRef:
    """Return the initial condition: no event has happened, and all variables are zero or empty."""
    return And(s.pasts.initially(), ForAll([m], Not(s.transmitted(m))))


def has_permission(s: SenderState, M: z3.ExprRef) -> z3.BoolRef:
    """Return the permission rule: for each n that M's sender delivered before M, all earlier messages of n's sender are
    delivered. Messages from M's receiver and messages to M's sender are exempt."""
    # M cannot overtake an exempt message. No process sends to itself, so those from M's receiver go elsewhere; and
    # by FIFO, those to M's sender were delivered before n.
    not_exempt = And(before(m, n), sender(m) != receiver(M), receiver(m) != sender(M))
    return ForAll([m, n], Implies(And(delivered_before(M, n, sender(M)), not_exempt), Not(s.pending(m))))


def is_next(s: SenderState, M: z3.ExprRef) -> z3.BoolRef:
    """Return the FIFO rule: M is the oldest undelivered message from its sender to its receiver."""
    earlier = ForAll([m], Implies(And(before(m, M), receiver(m) == receiver(M)), s.delivered(m)))
    return And(Not(s.delivered(M)), earlier)


def send(s: SenderState, M: z3.ExprRef) -> Action:
    """Return the action in which the application sends M."""
    return Action("send", s.pasts.may_send(sender(M), M), replace(s, pasts=s.pasts.after_send(sender(M), M)))


def transmit(s: SenderState, M: z3.ExprRef, rule: z3.BoolRef) -> Action:
    """Return the action in which M leaves its sender, guarded by `rule`."""
    guard = And(s.pasts.sent(M), Not(s.transmitted(M)), rule)
    return Action("transmission", guard, replace(s, transmitted=lambda m: Or(m == M, s.transmitted(m))))


def deliver(s: SenderState, M: z3.ExprRef, rule: z3.BoolRef) -> Action:
    """Return the action that delivers M, guarded by `rule`."""
    return Action("delivery", And(s.transmitted(M), rule), replace(s, pasts=s.pasts.after_delivery(receiver(M), M)))


def actions(s: SenderState, steps: Steps = ALL_STEPS) -> tuple[Action, ...]:
    """Return all actions that the two rules allow, each as a guard and the next state."""
    return (
        send(s, M),
        transmit(s, M, steps("permission", has_permission(s, M), BoolVal(True))),
        deliver(s, M, steps("FIFO", is_next(s, M), BoolVal(True))),
    )


def basic_facts(s: SenderState) -> NamedFormulas:
    """Return the conjuncts that hold under any rules: causal pasts are consistent, and a message is sent,
    transmitted and delivered in that order."""
    return [
        *s.pasts.basic_facts(),
        ("a transmitted message is sent", ForAll([m], Implies(s.transmitted(m), s.pasts.sent(m)))),
        ("a delivered message is transmitted", ForAll([m], Implies(s.delivered(m), s.transmitted(m)))),
    ]


def invariant(s: SenderState) -> NamedFormulas:
    """Return the invariant: knowledge of a pending message travels at most one hop from its sender."""
    return [
        *basic_facts(s),
        ("a process knows of a pending message only from its sender",
         ForAll([p, m], Implies(And(s.pasts.past(p, m), s.pending(m), sender(m) != p),
                                And(receiver(m) != p, Exists([n], And(s.pasts.delivered(p, n, p), before(m, n))))))),
        ("the same was true at each send",
         ForAll([x, m], Implies(And(s.pasts.sent(x), hb(m, x), s.pending(m), sender(m) != sender(x)),
                                And(receiver(m) != sender(x),
                                    Exists([n], And(delivered_before(x, n, sender(x)), before(m, n))))))),
        ("a transmitted message depends on no pending message of a third process",
         ForAll([x, m], Implies(And(s.transmitted(x), hb(m, x), s.pending(m)),
                                Or(before(m, x), sender(m) == receiver(x))))),
        ("causal order",
         ForAll([m, n], Implies(And(s.delivered(n), hb(m, n), receiver(m) == receiver(n)), Not(s.pending(m))))),
    ]  # fmt: skip


INDUCTION = SmallInduction("permission", S, UNICAST_AXIOMS, initial, invariant, actions)


def obeys_both_rules[State: SenderState](algorithm: SmallInduction[State], steps: Steps) -> Iterable[Condition]:
    """Yield the conditions that an algorithm transmits only with permission and delivers in FIFO order.

    Its actions must change `pasts` and `transmitted` only through this module's `send`, `transmit` and `deliver`. Each
    of its runs is then a run of this system.
    """
    s = algorithm.state
    guards = {action.name: (*algorithm.hypotheses, action.guard) for action in algorithm.actions(s, steps)}
    yield Condition(f"{algorithm.name}: it transmits with permission", guards["transmission"], has_permission(s, M))
    yield Condition(f"{algorithm.name}: it delivers in FIFO order, and once", guards["delivery"], is_next(s, M))


UNICAST = "every message goes to one other process"
# Causal order is a conjunct of the invariant, so the theorem needs no conditions of its own.
THEOREMS = (
    Theorem("C-HB-SPS", "Almeida 2026, as public summaries state it",
            "permission to send and FIFO delivery together imply causal order", rests_on=(INDUCTION,),
            assumptions=(UNICAST,), steps=("permission", "FIFO")),
)  # fmt: skip
