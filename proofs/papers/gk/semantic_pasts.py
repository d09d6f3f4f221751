"""Events and their semantic dependencies in first-order logic, for the proofs on Gambhire and Kshemkalyani (HiPC 2000).

An event is a send, a delivery or an internal event. The application says on which earlier events of its process each
one *depends*; a delivery also depends on its send. Example: P1 sends a and then b. Then a happened before b, but b must
wait for a only if it depends on a.

ECV is the usual vector clock, which counts the causal past. The vector clock MCV (the paper's Definition 5) counts a
prefix of that past, called MC, which has all that a send depends on.

This module has the vocabulary of those proofs: the state `SemanticPasts`, its change at each kind of event, and an
invariant that holds whatever the algorithm. Functions of events, such as `dep`, never change and are unconstrained for
future events, so a step picks an event for which they fit. In formulas, e, f, g and x are events, p, q, a and d
processes, and v is a position in a channel.
"""

from dataclasses import dataclass

import z3
from z3 import And, Consts, ForAll, Function, If, Implies, Not, Or

from ...framework.counting import Int, Number, a, larger, v
from ...framework.steps import Steps
from ...framework.symbols import Bool, Process, Relation, Table, d, p, q, symbol

Event = z3.DeclareSort("Event")

e, f, g, x = Consts("e f g x", Event)

proc = Function("proc", Event, Process)
"""proc(e): the process at which event e happens."""
num = Function("num", Event, Int)
"""num(e): the position of e among the events of its process, from 1."""
to = Function("to", Event, Process, Bool)
"""to(x, d): event x sends a message to d."""
is_send = Function("is_send", Event, Bool)
is_delivery = Function("is_delivery", Event, Bool)
of = Function("of", Event, Event)
"""of(f): the send event of the message that f delivers."""
happens_before = Function("happens_before", Event, Event, Bool)
dep = Function("dep", Event, Event, Bool)  # dep(f, g): f depends directly on the event g of its own process
sem = Function("sem", Event, Event, Bool)  # sem(e, f): f depends on e, directly or through a chain (e ->s f)
via = Function("via", Event, Event, Event)  # via(e, f): the last event before f on such a chain from e
latest = Function("latest", Event, Event)
latest_number = Function("latest_number", Event, Int)
"""The latest local event on which f depends, and its number (0 if there is none)."""
ecv = Function("ecv", Event, Process, Int)
mcv = Function("mcv", Event, Process, Int)
source_of = Function("source_of", Event, Process, Event)
"""The values of ECV, MCV and `source` at the process of f, just after f."""
index = Function("index", Event, Process, Int)
"""index(x, d): the position of x's message among its sender's messages to d."""


@dataclass(frozen=True)
class SemanticPasts:
    """The pasts of all processes."""

    happened: Relation = symbol(Event, Bool)  # (e): event e has occurred
    past: Relation = symbol(Process, Event, Bool, name="past_events")  # (p, e): e is in the past of p
    ECV: Number = symbol(Process, Process, Int)  # (p, q): the number of events of q in the past of p
    MCV: Number = symbol(Process, Process, Int)  # (p, q): the number of those that lie in MC
    # (p, q): an event in MC whose ECV attains MCV(p, q); only for the proof
    source: Table = symbol(Process, Process, Event)
    # (d, x): d has delivered the message of send event x
    delivered: Relation = symbol(Process, Event, Bool, name="delivered_event")
    count: Number = symbol(Process, Process, Int, name="count_events")  # (a, d): the number of messages from a to d
    nth: Table = symbol(Process, Process, Int, Event, name="nth_event")  # (a, d, v): the send of the v-th of them


def initially(s: SemanticPasts) -> z3.BoolRef:
    """Return the initial condition: no event has happened."""
    return And(
        ForAll([e], Not(s.happened(e))),
        ForAll([p, e], Not(Or(s.past(p, e), s.delivered(p, e)))),
        ForAll([p, q], And(s.ECV(p, q) == 0, s.MCV(p, q) == 0, s.count(p, q) == 0)),
    )


def depends_after(s: SemanticPasts, i: z3.ExprRef, f: z3.ExprRef) -> z3.BoolRef:
    """Return the test of Definition 5.2: f's latest local dependency is after MCV[i] (by Property 1)."""
    return latest_number(f) > s.MCV(i, i)


def may_happen(s: SemanticPasts, i: z3.ExprRef, f: z3.ExprRef, after: SemanticPasts) -> z3.BoolRef:
    """Return the guard that f is the next event of i and leads to the pasts `after`. It fixes f's number, requires
    its direct dependencies to be earlier events of i, makes `sem` their transitive closure, and records f's clocks."""
    direct = Or(dep(f, g), And(is_delivery(f), g == of(f)))
    last = via(e, f)
    return And(
        Not(s.happened(f)),
        proc(f) == i,
        num(f) == s.ECV(i, i) + 1,
        # Direct dependencies are earlier events of i, and `latest` is the last of them.
        ForAll([g], Implies(dep(f, g), And(s.past(i, g), proc(g) == i, num(g) <= latest_number(f)))),
        Or(latest_number(f) == 0, And(dep(f, latest(f)), num(latest(f)) == latest_number(f))),
        latest_number(f) >= 0,
        # `sem` has every chain of dependencies that ends in f, and nothing else.
        ForAll([e, g], Implies(And(direct, Or(e == g, sem(e, g))), sem(e, f))),
        ForAll([e], Implies(sem(e, f), And(Or(dep(f, last), And(is_delivery(f), last == of(f))),
                                           Or(e == last, sem(e, last))))),
        # The functions of f record the past, the clocks and the channel positions at this moment.
        ForAll([e], Implies(e != f, happens_before(e, f) == after.past(i, e))),
        Not(happens_before(f, f)),
        ForAll([q], And(ecv(f, q) == after.ECV(i, q), mcv(f, q) == after.MCV(i, q))),
        ForAll([q], source_of(f, q) == after.source(i, q)),
        ForAll([d], Implies(to(f, d), index(f, d) == s.count(i, d) + 1)),
    )  # fmt: skip


def after_local_event(s: SemanticPasts, i: z3.ExprRef, f: z3.ExprRef, sends: bool, steps: Steps) -> SemanticPasts:
    """Return the pasts after the send or internal event f of i."""
    # If f depends on an event that MC lacks, MC grows to the whole causal past, including f.
    advances = steps("Definition 5.2", depends_after(s, i, f), z3.BoolVal(False))

    def ECV(q: z3.ExprRef) -> z3.ArithRef:
        return If(q == i, s.ECV(i, q) + 1, s.ECV(i, q))

    def is_new(a: z3.ExprRef, d: z3.ExprRef) -> z3.BoolRef:
        return And(a == i, to(f, d)) if sends else z3.BoolVal(False)

    return SemanticPasts(
        happened=lambda e: Or(e == f, s.happened(e)),
        past=lambda p, e: Or(s.past(p, e), And(p == i, e == f)),
        ECV=lambda p, q: If(p == i, ECV(q), s.ECV(p, q)),
        MCV=lambda p, q: If(And(p == i, advances), ECV(q), s.MCV(p, q)),
        source=lambda p, q: If(And(p == i, advances), f, s.source(p, q)),
        delivered=s.delivered,
        count=lambda a, d: If(is_new(a, d), s.count(a, d) + 1, s.count(a, d)),
        nth=lambda a, d, v: If(And(is_new(a, d), v == s.count(a, d) + 1), f, s.nth(a, d, v)),
    )


def after_delivery(s: SemanticPasts, j: z3.ExprRef, f: z3.ExprRef, x: z3.ExprRef, steps: Steps) -> SemanticPasts:
    """Return the pasts after the event f, in which j delivers the message of x."""

    def ECV(q: z3.ExprRef) -> z3.ArithRef:
        return larger(If(q == j, s.ECV(j, q) + 1, s.ECV(j, q)), ecv(x, q))

    def MCV(q: z3.ExprRef) -> z3.ArithRef:
        return steps("Definition 5.3", larger(s.MCV(j, q), mcv(x, q)), s.MCV(j, q))

    return SemanticPasts(
        happened=lambda e: Or(e == f, s.happened(e)),
        past=lambda p, e: Or(s.past(p, e), And(p == j, Or(e == f, e == x, happens_before(e, x)))),
        ECV=lambda p, q: If(p == j, ECV(q), s.ECV(p, q)),
        MCV=lambda p, q: If(p == j, MCV(q), s.MCV(p, q)),
        source=lambda p, q: If(And(p == j, s.MCV(j, q) < mcv(x, q)), source_of(x, q), s.source(p, q)),
        delivered=lambda d, y: Or(s.delivered(d, y), And(d == j, y == x)),
        count=s.count,
        nth=s.nth,
    )


def pasts_invariant(s: SemanticPasts) -> list[tuple[str, z3.BoolRef]]:
    """Return the named conjuncts that hold of all pasts. Together they are inductive."""
    happened, past, ECV, MCV = s.happened, s.past, s.ECV, s.MCV
    last, kth, source, f_source = via(e, f), s.nth(a, d, v), s.source(p, q), source_of(f, q)
    return [
        # Events, happened-before and ECV.
        ("what is known has happened", ForAll([p, e], Implies(past(p, e), happened(e)))),
        ("a process knows its events",
         ForAll([e], Implies(happened(e), And(past(proc(e), e), num(e) >= 1, num(e) <= ECV(proc(e), proc(e)))))),
        ("events of a process have their numbers",
         ForAll([e, f], Implies(And(happened(e), happened(f), proc(e) == proc(f), num(e) == num(f)), e == f))),
        ("what happened before has happened",
         ForAll([e, f], Implies(And(happened(f), happens_before(e, f)), happened(e)))),
        ("happened-before has no cycle", ForAll([f], Implies(happened(f), Not(happens_before(f, f))))),
        ("ECV counts the past", ForAll([p, e], Implies(happened(e), past(p, e) == (num(e) <= ECV(p, proc(e)))))),
        ("ECV of an event counts its past",
         ForAll([e, f], Implies(And(happened(e), happened(f)),
                                Or(e == f, happens_before(e, f)) == (num(e) <= ecv(f, proc(e)))))),
        ("ECV of an event counts itself", ForAll([f], Implies(happened(f), ecv(f, proc(f)) == num(f)))),
        ("nobody knows more of a process than itself", ForAll([p, q], And(ECV(p, q) >= 0, ECV(p, q) <= ECV(q, q)))),
        ("nobody knew more",
         ForAll([f, q], Implies(happened(f), And(ecv(f, q) >= 0, ecv(f, q) <= ECV(q, q))))),
        ("ECV of a past event", ForAll([p, e, q], Implies(past(p, e), ecv(e, q) <= ECV(p, q)))),
        ("ECV of an earlier event",
         ForAll([e, f, q], Implies(And(happened(f), happens_before(e, f)), ecv(e, q) <= ecv(f, q)))),
        # MCV: it stays within ECV, and MC has the whole past of each of its events.
        ("containment", ForAll([p, q], And(MCV(p, q) >= 0, MCV(p, q) <= ECV(p, q)))),
        ("containment of an event",
         ForAll([f, q], Implies(happened(f), And(mcv(f, q) >= 0, mcv(f, q) <= ecv(f, q))))),
        ("MC is a prefix",
         ForAll([p, e, q], Implies(And(happened(e), num(e) <= MCV(p, proc(e))), ecv(e, q) <= MCV(p, q)))),
        ("MC of an event is a prefix",
         ForAll([f, e, q], Implies(And(happened(f), happened(e), num(e) <= mcv(f, proc(e))), ecv(e, q) <= mcv(f, q)))),
        ("MCV is a maximum of ECVs",
         ForAll([p, q], Implies(MCV(p, q) > 0, And(past(p, source), ecv(source, q) == MCV(p, q),
                                                   num(source) <= MCV(p, proc(source)))))),
        ("MCV of an event is a maximum of ECVs",
         ForAll([f, q], Implies(And(happened(f), mcv(f, q) > 0),
                                And(happened(f_source), ecv(f_source, q) == mcv(f, q),
                                    num(f_source) <= mcv(f, proc(f_source)))))),
        # Dependencies and the kinds of events.
        ("dependencies are local and earlier",
         ForAll([f, g], Implies(And(happened(f), dep(f, g)), And(happens_before(g, f), proc(g) == proc(f))))),
        ("what depends happened later", ForAll([e, f], Implies(And(happened(f), sem(e, f)), happens_before(e, f)))),
        ("dependencies are chains",
         ForAll([e, f], Implies(And(happened(f), sem(e, f)),
                                And(Or(dep(f, last), And(is_delivery(f), last == of(f))),
                                    Or(e == last, sem(e, last)))))),
        ("a delivery follows its send",
         ForAll([f], Implies(And(happened(f), is_delivery(f)), happens_before(of(f), f)))),
        ("messages are sent at sends", ForAll([x, d], Implies(And(happened(x), to(x, d)), is_send(x)))),
        ("a send is no delivery", ForAll([x], Implies(And(happened(x), is_send(x)), Not(is_delivery(x))))),
        ("no process sends to itself", ForAll([x], Implies(happened(x), Not(to(x, proc(x)))))),
        ("what is delivered is sent there", ForAll([d, x], Implies(s.delivered(d, x), And(happened(x), to(x, d))))),
        # The numbering of each channel's messages.
        ("counts are natural numbers", ForAll([a, d], s.count(a, d) >= 0)),
        ("messages of a channel are numbered",
         ForAll([x, d], Implies(And(happened(x), to(x, d)),
                                And(index(x, d) >= 1, index(x, d) <= s.count(proc(x), d),
                                    s.nth(proc(x), d, index(x, d)) == x)))),
        ("without a gap",
         ForAll([a, d, v], Implies(And(v >= 1, v <= s.count(a, d)),
                                   And(happened(kth), to(kth, d), proc(kth) == a, index(kth, d) == v)))),
        ("in the order of events",
         ForAll([e, f, d], Implies(And(happened(e), happened(f), to(e, d), to(f, d), proc(e) == proc(f),
                                       num(e) < num(f)),
                                   index(e, d) < index(f, d)))),
    ]  # fmt: skip


def has_kind(f: z3.ExprRef, name: str) -> z3.BoolRef:
    """Return the formula: f is the named kind of event, and has destinations only if it is a send."""
    kinds = And(is_send(f) if name == "send" else Not(is_send(f)), is_delivery(f) == (name == "delivery"))
    return And(kinds, Not(to(f, proc(f))) if name == "send" else ForAll([d], Not(to(f, d))))


def semantic_order(s: SemanticPasts) -> z3.BoolRef:
    """Return semantic causal order: d delivers a message only after those to d on which it depends."""
    return ForAll([x, f, d], Implies(And(s.delivered(d, f), sem(x, f), to(x, d)), s.delivered(d, x)))
