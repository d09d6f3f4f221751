"""Proof that a central coordinator gives causal order without control information, for any number of processes.

The idea: a process hears of another's message only after the coordinator has *served* (multicast) it, and the requests
of one process are served in order. So the coordinator's order extends happened-before, and FIFO channels keep it.

Every message goes to the coordinator as a request. The coordinator multicasts one at a time, as a copy to
each destination (Kshemkalyani and Singhal 1998, Section 7.1). Z3 proves causal order as part of an inductive invariant,
and that no request or copy is stuck. A short run shows that the channels must be FIFO. Ids such as KS-29a name our
readings of the paper, which has just one sentence on this.
"""

from collections.abc import Iterable
from dataclasses import dataclass, replace

import z3
from z3 import And, BoolVal, Const, ForAll, Implies, Not, Or

from ...framework.concrete_runs import P1, P3, interpretation_of, start_run
from ...framework.conditions import Condition
from ...framework.pasts import MESSAGE_AXIOMS, Pasts, before, dest, hb, ite_pasts, sender
from ...framework.safety import SENDER_ORDER, SMALL_BOUND, delivered_in_order, one_message_among, with_pasts
from ...framework.small_models import WitnessedInduction
from ...framework.steps import ALL_STEPS, Action, Steps, omitting
from ...framework.symbols import Bool, M, Message, Process, Relation, arbitrary, d, i, j, m, n, p, symbol, x
from ...framework.theorem import Refutation, Theorem

LABELS = ("c1", "d1")
"""The steps of models/pseudocode.md that make the channels FIFO: c1 to the coordinator, and d1 from it."""

coordinator = Const("coordinator", Process)


@dataclass(frozen=True)
class Centralised:
    """The state of the system, as Z3 relations."""

    pasts: Pasts  # ghost: the sends and deliveries that each process causally knows
    served: Relation = symbol(Message, Bool)  # (m): the coordinator has multicast m
    ahead: Relation = symbol(Message, Message, Bool)  # (m, n): it multicast m before n


def initial(s: Centralised) -> z3.BoolRef:
    """Return the initial condition: no event has happened, and all variables are zero or empty."""
    return And(s.pasts.initially(), ForAll([m], Not(s.served(m))), ForAll([m, n], Not(s.ahead(m, n))))


def multicast(s: Centralised, M: z3.ExprRef) -> Centralised:
    """Return the state after the coordinator sends a copy of M to each destination."""
    return replace(
        s,
        served=lambda m: Or(m == M, s.served(m)),
        ahead=lambda m, n: Or(s.ahead(m, n), And(n == M, s.served(m))),
    )


def send(s: Centralised, i: z3.ExprRef, M: z3.ExprRef, steps: Steps = ALL_STEPS) -> Action:
    """Return the action s2: i asks the coordinator to multicast M."""
    guard = And(s.pasts.may_send(i, M), Not(dest(M, i)), i != coordinator)
    return Action("request", guard, replace(s, pasts=s.pasts.after_send(i, M)))


def coordinator_send(s: Centralised, i: z3.ExprRef, M: z3.ExprRef, steps: Steps = ALL_STEPS) -> Action:
    """Return the action in which the coordinator multicasts a message of its own."""
    guard = And(s.pasts.may_send(i, M), Not(dest(M, i)), i == coordinator)
    return Action("own multicast", guard, multicast(replace(s, pasts=s.pasts.after_send(i, M)), M))


def serve(s: Centralised, M: z3.ExprRef, steps: Steps = ALL_STEPS) -> Action:
    """Return the action c1, c3: the coordinator multicasts a process's next request and delivers its own copy."""
    fifo = steps("c1", ForAll([m], Implies(before(m, M), s.served(m))), BoolVal(True))
    guard = And(s.pasts.sent(M), Not(s.served(M)), fifo)
    pasts_after = ite_pasts(dest(M, coordinator), s.pasts.after_delivery(coordinator, M), s.pasts)
    return Action("multicast", guard, multicast(replace(s, pasts=pasts_after), M))


def receive(s: Centralised, j: z3.ExprRef, M: z3.ExprRef, steps: Steps = ALL_STEPS) -> Action:
    """Return the action d1, d2: j delivers the next copy from the coordinator."""
    is_next = ForAll([m], Implies(And(s.ahead(m, M), dest(m, j)), s.pasts.delivered(j, m, j)))
    in_transit = And(s.served(M), dest(M, j), j != coordinator, Not(s.pasts.delivered(j, M, j)))
    after = replace(s, pasts=s.pasts.after_delivery(j, M))
    return Action("delivery", And(in_transit, steps("d1", is_next, BoolVal(True))), after)


def facts(s: Centralised) -> list[tuple[str, z3.BoolRef]]:
    """Return the invariant conjuncts about the coordinator's order of multicasts."""
    sent, past, delivered = s.pasts.sent, s.pasts.past, s.pasts.delivered
    return [
        ("no process sends to itself", ForAll([x], Implies(sent(x), Not(dest(x, sender(x)))))),
        ("what is served is sent", ForAll([m], Implies(s.served(m), sent(m)))),
        ("the coordinator serves itself at once",
         ForAll([m], Implies(And(sent(m), sender(m) == coordinator), s.served(m)))),
        ("the coordinator delivers what it serves",
         ForAll([m], Implies(And(s.served(m), dest(m, coordinator)), delivered(coordinator, m, coordinator)))),
        ("what is delivered is served", ForAll([m, d], Implies(delivered(d, m, d), s.served(m)))),
        ("requests are served in order", ForAll([m, n], Implies(And(before(m, n), s.served(n)), s.served(m)))),
        ("what others know is served", ForAll([p, m], Implies(And(past(p, m), p != sender(m)), s.served(m)))),
        ("what others knew is served",
         ForAll([x, m], Implies(And(sent(x), hb(m, x), sender(m) != sender(x)), s.served(m)))),
        ("what is ahead is served", ForAll([m, n], Implies(s.ahead(m, n), And(s.served(m), s.served(n))))),
        ("one multicast is before another",
         ForAll([m, n], Implies(And(s.served(m), s.served(n)), Or(m == n, s.ahead(m, n), s.ahead(n, m))))),
        ("nothing is ahead of itself", ForAll([m], Not(s.ahead(m, m)))),
        ("what is ahead is so in one order",
         ForAll([m, n, x], Implies(And(s.ahead(m, n), s.ahead(n, x)), s.ahead(m, x)))),
        ("the coordinator keeps causal order", ForAll([m, n], Implies(And(s.served(n), hb(m, n)), s.ahead(m, n)))),
        ("copies are delivered in the order of the coordinator",
         ForAll([m, n, d], Implies(And(s.ahead(m, n), dest(m, d), delivered(d, n, d)), delivered(d, m, d)))),
        ("causal order", s.pasts.causal_order()),
    ]  # fmt: skip


S = arbitrary(Centralised)


def serve_lemmas(s: Centralised) -> list[tuple[str, z3.BoolRef]]:
    """Return the lemmas that the coordinator serves all messages in the past of M before M."""
    return [SENDER_ORDER, ("what happened before it is served", ForAll([m], Implies(hb(m, M), s.served(m))))]


INDUCTION = WitnessedInduction(
    "centralised",
    S,
    MESSAGE_AXIOMS,
    initial,
    with_pasts(facts),
    lambda s, steps: (
        send(s, i, M, steps),
        coordinator_send(s, i, M, steps),
        serve(s, M, steps),
        receive(s, j, M, steps),
    ),
    lemmas={"multicast": serve_lemmas},
    # The size limit within which Z3 shows that each action is possible, so that the proof is not vacuous.
    small=lambda s: one_message_among(i, j, coordinator),
)
HYPOTHESES = INDUCTION.hypotheses


def safety_and_liveness(steps: Steps) -> Iterable[Condition]:
    """Yield the conditions for causal order, and that the next request and the next copy can advance."""
    delivered = S.pasts.delivered
    yield delivered_in_order("centralised: M is delivered before M'", INDUCTION)
    oldest_request = ForAll([m], Implies(before(m, M), S.served(m)))
    yield Condition("centralised: the next request can be served",
                    (*HYPOTHESES, S.pasts.sent(M), Not(S.served(M)), oldest_request), serve(S, M).guard)  # fmt: skip
    is_next = ForAll([m], Implies(And(S.ahead(m, M), dest(m, j)), delivered(j, m, j)))
    in_transit = (*HYPOTHESES, S.served(M), dest(M, j), Not(delivered(j, M, j)), is_next)
    yield Condition("centralised: the next copy can be delivered", in_transit, receive(S, j, M).guard)


def refute_unordered() -> list[Condition]:
    """Refute causal order without FIFO: the coordinator sends message a to process 3, then b to processes 2 and 3, and
    process 3 delivers b first."""
    domain = interpretation_of(a=(1, {3}), b=(1, {2, 3}))
    a, b = map(domain.message, domain.sends)
    run = start_run(domain, S, lambda s: And(initial(s), coordinator == P1)).extend([
        lambda s: coordinator_send(s, P1, a), lambda s: coordinator_send(s, P1, b),
        lambda s: receive(s, P3, b, omitting("d1")),
    ])  # fmt: skip
    return [run.condition("KS-29 without FIFO channels: causal order", run.state.pasts.causal_order())]


UNORDERED_ARGS = ("centralised", "--channel", "unordered", *SMALL_BOUND, "--property", "CausalOrder")
SOURCE = "Kshemkalyani, Singhal 1998, Section 7.1, centralised"
ASSUMPTIONS = (
    "no copy is lost or duplicated",
    "channels to and from the coordinator are FIFO (or numbered: KS-29seq d)",
    "no process sends to itself; everything goes through the coordinator (KS-29a)",
)
THEOREMS = (
    Theorem("C-KS-SC-CENTRAL", SOURCE, "centralised: causal order with no control information", rests_on=(INDUCTION,),
            conditions=safety_and_liveness, assumptions=ASSUMPTIONS, on_paper=("minimal", "fairness"), steps=LABELS,
            formula="causal order; the next request of a process can be served, the next copy to a process delivered"),
    Theorem("C-KS-SC-KS-29", "models/pseudocode.md", "centralised, over channels that are not FIFO: causal order",
            assumptions=ASSUMPTIONS[:1] + ASSUMPTIONS[2:],
            refutation=Refutation(refute_unordered, check=UNORDERED_ARGS, steps=3)),
)  # fmt: skip
