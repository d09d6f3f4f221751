"""Proof that clusters with representatives preserve causal order and never block a message.

Example: a message from p to q in another cluster takes three hops: *up* from p to rep(p), *across* to rep(q), and
*down* to q. The proof shows that happened-before between messages implies happened-before among the representatives
(`zone_hb`). So these send messages down in causal order, and the FIFO channels keep that order.

This is the hierarchical organisation of Kshemkalyani and Singhal (KS; 1998, Section 7.1), with any number of processes
and clusters. Channels up and down are FIFO and carry no control information. The only assumption about the algorithm
among representatives is that each delivers a message once it has delivered its causal predecessors among them. The KS
algorithm satisfies this, by its Theorems 4 and 5.
"""

from collections.abc import Iterable
from dataclasses import dataclass, replace

import z3
from z3 import And, BoolVal, Const, Exists, ForAll, Function, Implies, Not, Or

from ...framework.conditions import Condition
from ...framework.pasts import MESSAGE_AXIOMS, Pasts, before, dest, hb, ite_pasts, sender
from ...framework.safety import SENDER_ORDER, delivered_in_order, one_message_among, with_pasts
from ...framework.small_models import WitnessedInduction
from ...framework.steps import ALL_STEPS, Action, Steps
from ...framework.symbols import Bool, M, Message, Process, Relation, arbitrary, d, i, j, m, n, p, symbol, x
from ...framework.theorem import Theorem

LABELS = ("FIFO up", "r1", "FIFO down")
"""The guarantees that the proof needs: FIFO channels up and down, and causal order across (step r1 of
models/pseudocode.md)."""

rep = Function("rep", Process, Process)
"""rep(p): the representative of the cluster of p."""
reaches = Function("reaches", Message, Process, Bool)
"""reaches(m, r): m goes to a process that r represents."""
zone_hb = Function("zone_hb", Message, Message, Bool)
"""zone_hb(m, x): m happened before x in the run among the representatives."""

CLUSTER_AXIOMS = (
    ("a representative represents itself", ForAll([p], rep(rep(p)) == rep(p))),
    ("a message reaches the representatives of its destinations",
     ForAll([m, p], reaches(m, p) == Exists([d], And(dest(m, d), rep(d) == p)))),
)  # fmt: skip


@dataclass(frozen=True)
class Hierarchical:
    """The state. The *zone* is the run among the representatives alone."""

    pasts: Pasts  # ghost: the sends and deliveries that each process causally knows
    passed: Relation = symbol(Message, Bool)  # (m): the representative of m's sender has forwarded m
    # (r, m): representative r has delivered m from another representative
    taken: Relation = symbol(Process, Message, Bool)
    zone_past: Relation = symbol(Process, Message, Bool)  # (r, m): m is in the past of r in the zone
    ahead: Relation = symbol(Process, Message, Message, Bool)  # (r, m, n): r sent m down to its cluster before n

    def down(self, r: z3.ExprRef, m: z3.ExprRef) -> z3.BoolRef:
        """Return the formula: r has sent m down to its destinations in r's cluster."""
        return Or(self.taken(r, m), And(self.passed(m), rep(sender(m)) == r))


def initial(s: Hierarchical) -> z3.BoolRef:
    """Return the initial condition: no event has happened, and all variables are zero or empty."""
    nothing = Not(Or(s.passed(m), s.taken(p, m), s.zone_past(p, m)))
    return And(s.pasts.initially(), ForAll([p, m], nothing), ForAll([p, m, n], Not(s.ahead(p, m, n))))


def after_send_down(s: Hierarchical, r: z3.ExprRef, M: z3.ExprRef) -> Hierarchical:
    """Return the state after r delivers M, if r is a destination, and sends it down to its cluster."""
    return replace(
        s,
        pasts=ite_pasts(dest(M, r), s.pasts.after_delivery(r, M), s.pasts),
        ahead=lambda p, m, n: Or(s.ahead(p, m, n), And(p == r, n == M, s.down(r, m))),
    )


def after_forward(s: Hierarchical, r: z3.ExprRef, M: z3.ExprRef) -> Hierarchical:
    """Return the state after r, the representative of M's sender, sends M across and down."""
    return replace(
        after_send_down(s, r, M),
        passed=lambda m: Or(m == M, s.passed(m)),
        zone_past=lambda p, m: Or(s.zone_past(p, m), And(p == r, m == M)),
    )


def records_past(s: Hierarchical, r: z3.ExprRef, M: z3.ExprRef) -> z3.BoolRef:
    """Return the formula: M's past among the representatives is the current past of r."""
    return ForAll([m], zone_hb(m, M) == s.zone_past(r, m))


def send(s: Hierarchical, i: z3.ExprRef, M: z3.ExprRef, steps: Steps = ALL_STEPS) -> Action:
    """Return the action in which i sends M to its representative."""
    guard = And(s.pasts.may_send(i, M), Not(dest(M, i)), rep(i) != i)
    return Action("send", guard, replace(s, pasts=s.pasts.after_send(i, M)))


def representative_send(s: Hierarchical, i: z3.ExprRef, M: z3.ExprRef, steps: Steps = ALL_STEPS) -> Action:
    """Return the action in which the representative i sends M and forwards it at once."""
    guard = And(s.pasts.may_send(i, M), Not(dest(M, i)), rep(i) == i, records_past(s, i, M))
    sent = after_forward(s, i, M)
    return Action("send of a representative", guard, replace(sent, pasts=s.pasts.after_send(i, M)))


def pass_up(s: Hierarchical, r: z3.ExprRef, M: z3.ExprRef, steps: Steps = ALL_STEPS) -> Action:
    """Return the action in which r takes the next message of a cluster member and forwards it."""
    fifo = steps("FIFO up", ForAll([m], Implies(before(m, M), s.passed(m))), BoolVal(True))
    guard = And(s.pasts.sent(M), rep(sender(M)) == r, Not(s.passed(M)), fifo, records_past(s, r, M))
    return Action("passing up", guard, after_forward(s, r, M))


def pass_across(s: Hierarchical, r: z3.ExprRef, M: z3.ExprRef, steps: Steps = ALL_STEPS) -> Action:
    """Return the action r1: r delivers M from another representative, in causal order among them."""
    causally_ready = ForAll([m], Implies(And(zone_hb(m, M), reaches(m, r), rep(sender(m)) != r), s.taken(r, m)))
    in_transit = And(s.passed(M), reaches(M, r), rep(r) == r, rep(sender(M)) != r, Not(s.taken(r, M)))
    after = replace(
        after_send_down(s, r, M),
        taken=lambda p, m: Or(s.taken(p, m), And(p == r, m == M)),
        zone_past=lambda p, m: Or(s.zone_past(p, m), And(p == r, Or(m == M, zone_hb(m, M)))),
    )
    return Action("passing across", And(in_transit, steps("r1", causally_ready, BoolVal(True))), after)


def receive(s: Hierarchical, j: z3.ExprRef, M: z3.ExprRef, steps: Steps = ALL_STEPS) -> Action:
    """Return the action in which j delivers the next copy from its representative."""
    is_next = ForAll([m], Implies(And(s.ahead(rep(j), m, M), dest(m, j)), s.pasts.delivered(j, m, j)))
    in_transit = And(s.down(rep(j), M), dest(M, j), rep(j) != j, Not(s.pasts.delivered(j, M, j)))
    after = replace(s, pasts=s.pasts.after_delivery(j, M))
    return Action("delivery", And(in_transit, steps("FIFO down", is_next, BoolVal(True))), after)


def facts(s: Hierarchical) -> list[tuple[str, z3.BoolRef]]:
    """Return the invariant conjuncts about messages that pass up, across and down."""
    sent, past, delivered = s.pasts.sent, s.pasts.past, s.pasts.delivered
    return [
        ("no process sends to itself", ForAll([x], Implies(sent(x), Not(dest(x, sender(x)))))),
        ("what is passed on is sent", ForAll([m], Implies(s.passed(m), sent(m)))),
        ("a representative passes its own on at once",
         ForAll([m], Implies(And(sent(m), rep(sender(m)) == sender(m)), s.passed(m)))),
        ("what comes across is passed on",
         ForAll([p, m], Implies(s.taken(p, m), And(s.passed(m), reaches(m, p), rep(sender(m)) != p, rep(p) == p)))),
        ("what goes up goes up in order", ForAll([m, n], Implies(And(before(m, n), s.passed(n)), s.passed(m)))),
        ("a representative delivers what it sends down",
         ForAll([p, m], Implies(And(s.down(p, m), dest(m, p)), delivered(p, m, p)))),
        ("what is delivered was sent down", ForAll([m, d], Implies(delivered(d, m, d), s.down(rep(d), m)))),
        ("what representatives know is passed on", ForAll([p, m], Implies(s.zone_past(p, m), s.passed(m)))),
        ("what they knew is passed on", ForAll([x, m], Implies(And(s.passed(x), zone_hb(m, x)), s.passed(m)))),
        ("what a representative sends down it knows", ForAll([p, m], Implies(s.down(p, m), s.zone_past(p, m)))),
        ("pasts of representatives are closed",
         ForAll([p, m, n], Implies(And(s.zone_past(p, n), zone_hb(m, n)), s.zone_past(p, m)))),
        ("their happened-before is transitive",
         ForAll([m, n, x], Implies(And(s.passed(x), zone_hb(n, x), zone_hb(m, n)), zone_hb(m, x)))),
        ("a representative has what it knows to be sent to it",
         ForAll([p, m], Implies(And(s.zone_past(p, m), reaches(m, p)), s.down(p, m)))),
        ("a representative knows what others in its cluster know",
         ForAll([p, m], Implies(And(past(p, m), p != sender(m)), s.zone_past(rep(p), m)))),
        ("it knows what others in its cluster knew",
         ForAll([x, m], Implies(And(sent(x), hb(m, x), sender(m) != sender(x)), s.zone_past(rep(sender(x)), m)))),
        ("what happened before happened before among representatives",
         ForAll([m, x], Implies(And(s.passed(x), hb(m, x)), zone_hb(m, x)))),
        ("what is ahead is sent down", ForAll([p, m, n], Implies(s.ahead(p, m, n), And(s.down(p, m), s.down(p, n))))),
        ("a representative sends down one after the other",
         ForAll([p, m, n], Implies(And(s.down(p, m), s.down(p, n)), Or(m == n, s.ahead(p, m, n), s.ahead(p, n, m))))),
        ("nothing is ahead of itself", ForAll([p, m], Not(s.ahead(p, m, m)))),
        ("what is ahead is so in one order",
         ForAll([p, m, n, x], Implies(And(s.ahead(p, m, n), s.ahead(p, n, x)), s.ahead(p, m, x)))),
        ("a representative sends down in causal order",
         ForAll([p, m, n], Implies(And(s.down(p, n), hb(m, n), reaches(m, p)), s.ahead(p, m, n)))),
        ("copies are delivered in the order of the representative",
         ForAll([m, n, d], Implies(And(s.ahead(rep(d), m, n), dest(m, d), delivered(d, n, d)), delivered(d, m, d)))),
        ("causal order", s.pasts.causal_order()),
    ]  # fmt: skip


S = arbitrary(Hierarchical)
r = Const("r", Process)
"""The representative that acts."""


def forwarding_lemmas(s: Hierarchical) -> list[tuple[str, z3.BoolRef]]:
    """Return the lemmas that the representative that forwards M knows all messages in M's past."""
    return [SENDER_ORDER, ("what happened before it is known", ForAll([m], Implies(hb(m, M), s.zone_past(r, m))))]


INDUCTION = WitnessedInduction(
    "hierarchical",
    S,
    (*MESSAGE_AXIOMS, *CLUSTER_AXIOMS),
    initial,
    with_pasts(facts),
    lambda s, steps: (
        send(s, i, M, steps),
        representative_send(s, i, M, steps),
        pass_up(s, r, M, steps),
        pass_across(s, r, M, steps),
        receive(s, j, M, steps),
    ),
    lemmas={"passing up": forwarding_lemmas},
    # The size limit within which Z3 shows that each action is possible, so that the proof is not vacuous.
    small=lambda s: one_message_among(i, j, r),
)
HYPOTHESES = INDUCTION.hypotheses


def safety_and_liveness(steps: Steps) -> Iterable[Condition]:
    """Yield the conditions for causal order, and that the next message on each channel can advance."""
    delivered = S.pasts.delivered
    yield delivered_in_order("hierarchical: M is delivered before M'", INDUCTION)
    is_oldest = ForAll([m], Implies(before(m, M), S.passed(m)))
    waiting = (S.pasts.sent(M), Not(S.passed(M)), rep(sender(M)) == r, is_oldest)
    noted = records_past(S, r, M)
    yield Condition("hierarchical: the next message goes up", (*HYPOTHESES, *waiting, noted), pass_up(S, r, M).guard)
    due = ForAll([m], Implies(And(zone_hb(m, M), reaches(m, r), rep(sender(m)) != r), S.taken(r, m)))
    waits = (S.passed(M), reaches(M, r), rep(sender(M)) != r, Not(S.taken(r, M)), due)
    is_taken = pass_across(S, r, M).guard
    yield Condition("hierarchical: what is due among representatives is taken", (*HYPOTHESES, *waits), is_taken)
    due = ForAll([m], Implies(And(S.ahead(rep(j), m, M), dest(m, j)), delivered(j, m, j)))
    in_transit = (S.down(rep(j), M), dest(M, j), Not(delivered(j, M, j)), due)
    yield Condition("hierarchical: the next copy is delivered", (*HYPOTHESES, *in_transit), receive(S, j, M).guard)


THEOREMS = (
    Theorem("C-KS-SC-HIERARCHICAL", "Kshemkalyani, Singhal 1998, Section 7.1, hierarchical",
            "hierarchical: representatives that keep causal order among them keep it for all; nothing is carried to "
            "and from them", rests_on=(INDUCTION,), conditions=safety_and_liveness,
            assumptions=("no copy is lost or duplicated",
                         "channels between a process and its representative are FIFO",
                         "no process sends to itself; every message goes up, and on when it is delivered (KS-30a)",
                         "the representatives keep causal order among them, as KS does (C-KS-T4, C-KS-T5)"),
            on_paper=("minimal", "fairness"), steps=LABELS,
            formula="one level of clusters, of any sizes; by using it again among representatives, any number of "
                    "levels"),
)  # fmt: skip
