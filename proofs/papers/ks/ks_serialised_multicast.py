"""Proof of serialised multicast (Kshemkalyani and Singhal 1998, Section 7.1), for any number of processes.

The idea: a token puts all sends in one sequence, which extends happened-before. Each copy waits for the previous
message to its destination. Example: P1 sends a to P3 and passes the token, which records "latest to P3: a". The next
message to P3 then waits for a, whoever sends it.

Only the holder of the token sends. A vector of the latest message to each process travels with the token and on each
copy (our reading KS-26b of the paper). Z3 proves causal order as part of an inductive invariant, and that the next
message to a process is never stuck. A short run refutes the reading KS-26a, in which the vector does not travel with
the token.

time(m) is the position of m among all sends of the system. token.at(p): the token is at p, or on its way there.
token.turn(p): the number of sends that the token has counted.
"""

from collections.abc import Iterable
from dataclasses import dataclass, replace

import z3
from z3 import And, BoolVal, ForAll, Function, If, Implies, Not, Or

from ...framework.concrete_runs import P1, P2, P3, interpretation_of, start_run
from ...framework.conditions import Condition
from ...framework.counting import NUMBER_AXIOMS, Int, Number, SenderCounts, a, larger, number
from ...framework.pasts import MESSAGE_AXIOMS, Pasts, dest, hb, sender, undelivered
from ...framework.safety import RELIABLE, SMALL_BOUND, delivered_in_order, with_pasts
from ...framework.small_models import WitnessedInduction
from ...framework.steps import ALL_STEPS, Action, Steps, omitting
from ...framework.symbols import Bool, M, Message, Process, Relation, Table, arbitrary, d, i, j, m, n, p, symbol, x
from ...framework.theorem import Refutation, Theorem
from .mutual_exclusion import TIME_AXIOMS, Token, take_token, time

LABELS = ("s1", "s2", "s4", "d1", "d2", "m1")
"""The steps of models/pseudocode.md: s1 waits for the token, s2 attaches the vector, s4 updates it, d1 is the delivery
test, d2 records the delivery, and m1 passes the vector on."""

latest_to_before = Function("latest_to_before", Message, Process, Message)
"""latest_to_before(x, d): the value of `latest_to(d)` just before the send of x."""


@dataclass(frozen=True)
class Serialised:
    """The state of all processes and messages, as Z3 functions; each comment starts with the function's arguments."""

    pasts: Pasts  # ghost: the sends and deliveries that each process causally knows
    senders: SenderCounts  # ghost: count(a) is the number of messages sent by a, and nth(a, v) the v-th of them
    token: Token
    # (p, d, m): the token at p records m as the latest message to d
    last: Relation = symbol(Process, Process, Message, Bool)
    SR: Number = symbol(Process, Process, Int)  # (p, a): the number of the latest message of a delivered at p
    # (x, d, m): x carries m as the message that d must deliver first
    names: Relation = symbol(Message, Process, Message, Bool)
    latest_to: Table = symbol(Process, Message)  # (d): the latest message to d, if any; only for the proof


def initial(s: Serialised) -> z3.BoolRef:
    """Return the initial condition: no event has happened, and all variables are zero or empty."""
    nothing = And(ForAll([p, d, m], Not(s.last(p, d, m))), ForAll([p, a], s.SR(p, a) == 0))
    return And(s.pasts.initially(), s.senders.initially(), s.token.initially(), nothing)


def send(s: Serialised, i: z3.ExprRef, M: z3.ExprRef, steps: Steps = ALL_STEPS) -> Action:
    """Return the action in which the token holder sends M with the vector and then updates the vector."""

    def last(d: z3.ExprRef, m: z3.ExprRef) -> z3.BoolRef:
        return steps("s4", If(dest(M, d), m == M, s.last(i, d, m)), s.last(i, d, m))

    after = replace(
        s,
        pasts=s.pasts.after_send(i, M),
        senders=s.senders.after_send(i, M),
        token=s.token.after_send(i, M),
        last=lambda p, d, m: If(p == i, last(d, m), s.last(p, d, m)),
        names=lambda x, d, m: If(x == M, steps("s2", s.last(i, d, m), BoolVal(False)), s.names(x, d, m)),
        latest_to=lambda d: If(dest(M, d), M, s.latest_to(d)),
    )
    has_token = steps("s1", s.token.allows_send(i, M), time(M) == s.token.turn(i) + 1)
    records_latest = ForAll([d], latest_to_before(M, d) == s.latest_to(d))
    guard = And(s.pasts.may_send(i, M), s.senders.takes(i, M), Not(dest(M, i)), has_token, records_latest)
    return Action("send", guard, after)


def ready(s: Serialised, j: z3.ExprRef, M: z3.ExprRef) -> z3.BoolRef:
    """Return the delivery condition d1: j has delivered the message that M names for j."""
    return ForAll([m], Implies(s.names(M, j, m), number(m) <= s.SR(j, sender(m))))


def receive(s: Serialised, j: z3.ExprRef, M: z3.ExprRef, steps: Steps = ALL_STEPS) -> Action:
    """Return the action in which j receives and delivers M."""
    SR = lambda p, a: If(And(p == j, a == sender(M)), larger(s.SR(p, a), number(M)), s.SR(p, a))  # noqa: E731
    after = replace(s, pasts=s.pasts.after_delivery(j, M), SR=steps("d2", SR, s.SR))
    return Action("delivery", And(undelivered(s.pasts, j, M), steps("d1", ready(s, j, M), BoolVal(True))), after)


def pass_token(s: Serialised, i: z3.ExprRef, j: z3.ExprRef, steps: Steps = ALL_STEPS) -> Action:
    """Return the action m1: the holder sends the token and the vector to j."""
    last = lambda d, m: steps("m1", s.last(i, d, m), BoolVal(False))  # noqa: E731
    after = replace(s, token=s.token.after_pass(i, j), last=lambda p, d, m: If(p == j, last(d, m), s.last(p, d, m)))
    return Action("passing the token", And(s.token.holds(i), i != j), after)


def facts(s: Serialised) -> list[tuple[str, z3.BoolRef]]:
    """Return the invariant conjuncts that each process delivers its messages in the order of their sends."""
    sent, delivered = s.pasts.sent, s.pasts.delivered
    to_d, latest, before_x = And(sent(m), dest(m, d)), s.latest_to(d), latest_to_before(x, d)
    return [
        *s.senders.facts(sent),
        *s.token.facts(sent),
        ("no process sends to itself", ForAll([x], Implies(sent(x), Not(dest(x, sender(x)))))),
        ("the latest message to a process",
         ForAll([m, d], Implies(to_d, And(sent(latest), dest(latest, d), time(m) <= time(latest))))),
        ("with the token goes the latest message to each process",
         ForAll([p, d, m], Implies(s.token.at(p), s.last(p, d, m) == And(to_d, m == latest)))),
        ("the latest message to a process before a send",
         ForAll([x, m, d], Implies(And(sent(x), to_d, time(m) < time(x)),
                                   And(sent(before_x), dest(before_x, d), time(before_x) < time(x),
                                       time(m) <= time(before_x))))),
        ("a copy names the latest message to each process",
         ForAll([x, d, m], Implies(sent(x), s.names(x, d, m) == And(to_d, time(m) < time(x), m == before_x)))),
        ("SR has numbers of the past",
         ForAll([p, a], And(s.SR(p, a) >= 0, s.SR(p, a) <= s.senders.count(a)))),
        ("SR says what is delivered",
         ForAll([m, d], Implies(to_d, delivered(d, m, d) == (number(m) <= s.SR(d, sender(m)))))),
        ("what is delivered is what was sent first",
         ForAll([d, m, x], Implies(And(delivered(d, x, d), to_d, time(m) < time(x)), delivered(d, m, d)))),
        ("what happened before was sent before",
         ForAll([m, x], Implies(And(sent(x), hb(m, x)), time(m) < time(x)))),
        ("causal order", s.pasts.causal_order()),
    ]  # fmt: skip


S = arbitrary(Serialised)


def delivery_lemmas(s: Serialised) -> list[tuple[str, z3.BoolRef]]:
    """Return the lemmas that a copy passes d1 only after all earlier messages to j are delivered."""
    earlier, prior = And(s.pasts.sent(m), dest(m, j), time(m) < time(M)), latest_to_before(M, j)
    return [
        ("the message before it is delivered", ForAll([m], Implies(earlier, s.pasts.delivered(j, prior, j)))),
        ("others were before that", ForAll([m], Implies(earlier, Or(m == prior, time(m) < time(prior))))),
        ("all messages before it are delivered", ForAll([m], Implies(earlier, s.pasts.delivered(j, m, j)))),
    ]


INDUCTION = WitnessedInduction(
    "serialised multicast",
    S,
    (*MESSAGE_AXIOMS, *NUMBER_AXIOMS, *TIME_AXIOMS),
    initial,
    with_pasts(facts),
    lambda s, steps: (
        send(s, i, M, steps),
        receive(s, j, M, steps),
        pass_token(s, i, j, steps),
        take_token(s, j, steps),
    ),
    lemmas={"delivery": delivery_lemmas},
)
HYPOTHESES = INDUCTION.hypotheses


def safety_and_liveness(steps: Steps) -> Iterable[Condition]:
    """Yield the conditions for causal order, that the next message is ready, and that a copy names at most n."""
    delivered = S.pasts.delivered
    yield delivered_in_order("serialised multicast: M is delivered before M'", INDUCTION)
    earlier = ForAll([m], Implies(And(S.pasts.sent(m), dest(m, j), time(m) < time(M)), delivered(j, m, j)))
    is_next = (*HYPOTHESES, undelivered(S.pasts, j, M), earlier)
    yield Condition("serialised multicast: the next message to a process is ready", is_next, ready(S, j, M))
    names_both = (*HYPOTHESES, S.pasts.sent(x), S.names(x, d, m), S.names(x, d, n))
    yield Condition("serialised multicast: a copy names one message for each process", names_both, m == n)


def refute_own_vectors() -> list[Condition]:
    """Refute KS-26a, where each process keeps its own vector. Process 1 sends a to 3 and b to 2, and passes the token.
    Process 2 delivers b, knows of no message to 3, and sends c, which overtakes a."""
    domain = interpretation_of(a=(1, {3}), b=(1, {2}), c=(2, {3}))
    a, b, c = (domain.message(name) for name in domain.sends)
    without_vector = omitting("m1")

    def deliver(s: Serialised) -> Action:
        action = receive(s, P2, b)
        own_vector = lambda p, d, m: If(And(p == P2, dest(b, d)), m == b, s.last(p, d, m))  # noqa: E731
        return replace(action, after=replace(action.after, last=own_vector))

    run = start_run(domain, S, initial, INDUCTION.given).extend([
        lambda s: send(s, P1, a), lambda s: send(s, P1, b), lambda s: pass_token(s, P1, P2, without_vector),
        lambda s: take_token(s, P2), deliver, lambda s: send(s, P2, c), lambda s: receive(s, P3, c),
    ])  # fmt: skip
    return [run.condition("KS-26a: causal order", run.state.pasts.causal_order())]


OWN_VECTORS_ARGS = ("serialised-multicast", "--reading", "KS-26a", *SMALL_BOUND, "--property", "CausalOrder")
THEOREMS = (
    Theorem("C-KS-SC-SERIAL-MULTICAST", "Kshemkalyani, Singhal 1998, Section 7.1, serialised multicast",
            "serialised multicast: n pairs, of the latest message to each destination, suffice", rests_on=(INDUCTION,),
            conditions=safety_and_liveness,
            assumptions=(RELIABLE,
                         "sends under mutual exclusion, which hands the vector over (KS-26b)",
                         "no process sends to itself"),
            on_paper=("minimal", "fairness"), steps=LABELS,
            formula="causal order, even the order of the sends; a copy of which all earlier messages to its "
                    "destination are delivered passes d1; it names one message at most for each process"),
    Theorem("C-KS-SC-KS-26a", "models/pseudocode.md",
            "serialised multicast with the sender's own vector keeps causal order",
            assumptions=("no copy is lost or duplicated", "sends under mutual exclusion"),
            refutation=Refutation(refute_own_vectors, check=OWN_VECTORS_ARGS, steps=7)),
)  # fmt: skip
