"""Proof of serialised broadcast (Kshemkalyani and Singhal 1998, Section 7.1), for any number of processes.

The idea: a token puts all broadcasts in one sequence, which extends happened-before. If each waits for the one before
it, every process delivers them in that sequence. Example: P1 broadcasts a and passes the token, and P2 broadcasts b,
which names a. P2 may not have a yet, so even its own copy of b waits. Otherwise a third broadcast, which names only b,
could overtake a at P2.

Only the holder of the token broadcasts, and a copy names just the previous broadcast. The sender's own copy *counts* as
delivered once the broadcast that it names does. The Python model handles all such own copies in one step; here each
takes its own. Z3 proves causal order as part of an inductive invariant, and that the next broadcast is never stuck.

time(m) is the position of m among all broadcasts. token.at(p): the token is at p, or on its way there. token.turn(p):
the number of broadcasts that the token has counted. token.nth(v): the broadcast with time v.
"""

from collections.abc import Iterable
from dataclasses import dataclass, replace

import z3
from z3 import And, BoolVal, ForAll, If, Implies, Not, Or

from ...framework.conditions import Condition
from ...framework.counting import Int, Number, a, larger
from ...framework.pasts import MESSAGE_AXIOMS, Pasts, dest, hb, sender, undelivered
from ...framework.safety import RELIABLE, delivered_in_order, with_pasts
from ...framework.small_models import WitnessedInduction
from ...framework.steps import ALL_STEPS, Action, Steps
from ...framework.symbols import Bool, M, Message, Process, Relation, arbitrary, d, i, j, m, n, p, q, symbol, x
from ...framework.theorem import Theorem
from ..baselines.bss import is_broadcast
from .mutual_exclusion import TIME_AXIOMS, Token, take_token, time

LABELS = ("s1", "s2", "s4", "d1", "d2", "m1")
"""The steps of models/pseudocode.md: s1 waits for the token, s2 names the last broadcast, s4 records the new one, d1 is
the delivery test, d2 records the delivery, and m1 passes the token."""


@dataclass(frozen=True)
class Serialised:
    """The state. The time of a broadcast is its position among all broadcasts."""

    pasts: Pasts  # ghost: the sends and deliveries that each process causally knows
    token: Token
    last: Relation = symbol(Process, Message, Bool)  # (p, m): the token at p records m as the last broadcast
    # (p, a): the time of the latest broadcast of a that counts as delivered at p
    SR: Number = symbol(Process, Process, Int)
    own: Relation = symbol(Process, Message, Bool)  # (p, m): p's own copy of m is waiting
    names: Relation = symbol(Message, Message, Bool)  # (x, m): x carries the id of m, and so waits for it

    def counts(self, p: z3.ExprRef, m: z3.ExprRef) -> z3.BoolRef:
        """Return the formula: m is delivered at p, or p is its sender and counts it as delivered."""
        own_done = And(self.pasts.sent(m), Not(self.own(p, m)))
        return If(sender(m) == p, own_done, self.pasts.delivered(p, m, p))


def initial(s: Serialised) -> z3.BoolRef:
    """Return the initial condition: no event has happened, and all variables are zero or empty."""
    nothing = ForAll([p, m], Not(Or(s.last(p, m), s.own(p, m))))
    return And(s.pasts.initially(), s.token.initially(), nothing, ForAll([p, a], s.SR(p, a) == 0))


def send(s: Serialised, i: z3.ExprRef, M: z3.ExprRef, steps: Steps = ALL_STEPS) -> Action:
    """Return the action in which the token holder broadcasts M. Its own copy waits."""
    after = replace(
        s,
        pasts=s.pasts.after_send(i, M),
        token=s.token.after_send(i, M),
        last=lambda p, m: If(p == i, steps("s4", m == M, s.last(i, m)), s.last(p, m)),
        own=lambda p, m: Or(s.own(p, m), And(p == i, m == M)),
        names=lambda x, m: If(x == M, steps("s2", s.last(i, m), BoolVal(False)), s.names(x, m)),
    )
    has_token = steps("s1", s.token.allows_send(i, M), time(M) == s.token.turn(i) + 1)
    return Action("send", And(s.pasts.may_send(i, M), is_broadcast(M), has_token), after)


def ready(s: Serialised, j: z3.ExprRef, M: z3.ExprRef) -> z3.BoolRef:
    """Return the delivery condition d1: the broadcast that M names counts as delivered."""
    return ForAll([m], Implies(s.names(M, m), time(m) <= s.SR(j, sender(m))))


def updated_SR(s: Serialised, j: z3.ExprRef, M: z3.ExprRef, steps: Steps) -> Number:
    """Return SR after M counts as delivered at j."""
    latest = lambda p, a: If(And(p == j, a == sender(M)), larger(s.SR(p, a), time(M)), s.SR(p, a))  # noqa: E731
    return steps("d2", latest, s.SR)


def receive(s: Serialised, j: z3.ExprRef, M: z3.ExprRef, steps: Steps = ALL_STEPS) -> Action:
    """Return the action in which j receives and delivers M."""
    after = replace(s, pasts=s.pasts.after_delivery(j, M), SR=updated_SR(s, j, M, steps))
    return Action("delivery", And(undelivered(s.pasts, j, M), steps("d1", ready(s, j, M), BoolVal(True))), after)


def take_own(s: Serialised, i: z3.ExprRef, M: z3.ExprRef, steps: Steps = ALL_STEPS) -> Action:
    """Return the action in which the sender's own copy of M comes to count as delivered."""
    after = replace(s, SR=updated_SR(s, i, M, steps), own=lambda p, m: And(s.own(p, m), Not(And(p == i, m == M))))
    return Action("own copy", And(s.own(i, M), steps("d1", ready(s, i, M), BoolVal(True))), after)


def pass_token(s: Serialised, i: z3.ExprRef, j: z3.ExprRef, steps: Steps = ALL_STEPS) -> Action:
    """Return the action m1: the holder sends the token to j, with its record of the last broadcast."""
    after = replace(
        s,
        token=s.token.after_pass(i, j),
        last=lambda p, m: If(p == j, steps("m1", s.last(i, m), BoolVal(False)), s.last(p, m)),
    )
    return Action("passing the token", And(s.token.holds(i), i != j), after)


def facts(s: Serialised) -> list[tuple[str, z3.BoolRef]]:
    """Return the invariant conjuncts that all processes deliver in the order of the broadcasts."""
    sent = s.pasts.sent
    return [
        *s.token.facts(sent),
        ("every message goes to all others", ForAll([x, d], Implies(sent(x), dest(x, d) == (d != sender(x))))),
        ("with the token goes the last broadcast",
         ForAll([p, m], Implies(s.token.at(p), s.last(p, m) == And(sent(m), time(m) == s.token.turn(p))))),
        ("a copy names the broadcast before it",
         ForAll([x, m], Implies(sent(x), s.names(x, m) == And(sent(m), time(m) == time(x) - 1)))),
        ("an own copy is of an own broadcast", ForAll([p, m], Implies(s.own(p, m), And(sent(m), sender(m) == p)))),
        ("SR has times of the past",
         ForAll([p, q, a], And(s.SR(p, a) >= 0, Implies(s.token.at(q), s.SR(p, a) <= s.token.turn(q))))),
        ("SR says what counts",
         ForAll([p, m], Implies(sent(m), s.counts(p, m) == (time(m) <= s.SR(p, sender(m)))))),
        ("what counts is what was broadcast first",
         ForAll([p, m, x], Implies(And(s.counts(p, x), sent(m), time(m) < time(x)), s.counts(p, m)))),
        ("what happened before was broadcast before", ForAll([m, x], Implies(And(sent(x), hb(m, x)),
                                                                             time(m) < time(x)))),
        ("causal order", s.pasts.causal_order()),
    ]  # fmt: skip


S = arbitrary(Serialised)


def delivery_lemmas(s: Serialised, receiver: z3.ExprRef) -> list[tuple[str, z3.BoolRef]]:
    """Return the lemmas that a copy passes d1 only after all earlier broadcasts count as delivered."""
    prior = s.token.nth(time(M) - 1)
    prior_counts = And(s.pasts.sent(prior), time(prior) == time(M) - 1, s.counts(receiver, prior))
    earlier = And(s.pasts.sent(m), time(m) < time(M))
    return [
        ("the broadcast before it counts", Implies(time(M) > 1, prior_counts)),
        ("others were before that", ForAll([m], Implies(earlier, And(time(M) > 1, Or(m == prior,
                                                                                   time(m) < time(prior)))))),
        ("all broadcasts before it count", ForAll([m], Implies(earlier, s.counts(receiver, m)))),
    ]  # fmt: skip


INDUCTION = WitnessedInduction(
    "serialised broadcast",
    S,
    (*MESSAGE_AXIOMS, *TIME_AXIOMS),
    initial,
    with_pasts(facts),
    lambda s, steps: (
        send(s, i, M, steps),
        receive(s, j, M, steps),
        take_own(s, i, M, steps),
        pass_token(s, i, j, steps),
        take_token(s, j, steps),
    ),
    lemmas={"delivery": lambda s: delivery_lemmas(s, j), "own copy": lambda s: delivery_lemmas(s, i)},
)
HYPOTHESES = INDUCTION.hypotheses


def safety_and_liveness(steps: Steps) -> Iterable[Condition]:
    """Yield the conditions for causal order, that the next broadcast is ready, and that a copy names only one."""
    yield delivered_in_order("serialised broadcast: M is delivered before M'", INDUCTION)
    earlier = ForAll([m], Implies(And(S.pasts.sent(m), time(m) < time(M)), S.counts(j, m)))
    is_next = (*HYPOTHESES, S.pasts.sent(M), earlier)
    yield Condition("serialised broadcast: the next broadcast is ready", is_next, ready(S, j, M))
    yield Condition("serialised broadcast: the next one is in transit, waits as an own copy or counts", is_next,
                    Or(undelivered(S.pasts, j, M), S.own(j, M), S.counts(j, M)))  # fmt: skip
    names_both = (*HYPOTHESES, S.pasts.sent(x), S.names(x, m), S.names(x, n))
    yield Condition("serialised broadcast: a copy names one broadcast", names_both, m == n)


THEOREMS = (
    Theorem("C-KS-SC-SERIAL-BROADCAST", "Kshemkalyani, Singhal 1998, Section 7.1, serialised broadcast",
            "serialised broadcast: one pair (sender, timestamp), of the most recent broadcast in the system, suffices",
            rests_on=(INDUCTION,), conditions=safety_and_liveness,
            assumptions=(RELIABLE,
                         "every message goes to all others; sends under mutual exclusion, which numbers them and hands "
                         "the pair over (KS-25c)",
                         "an own copy counts when the broadcast that it names does (KS-25own y)"),
            on_paper=("minimal", "fairness"), steps=LABELS,
            formula="causal order, even the order of the broadcasts; a copy of which all earlier broadcasts count at "
                    "its destination passes d1; it names one broadcast at most"),
)  # fmt: skip
