"""Proof that the histories engine reports no false violation if it records full pasts.

The engine collects a closure: process states and copies (packets to one process), each with its causal past. A full
past also records the past of each event in it. The engine lets a state receive any copy whose past agrees with its own
(is compatible), although it may have found the two in different runs. So we must build one run that has both.

Take such a state `HERE` and copy `C`. First, the closure keeps all pasts `well_formed`. Second, the events of both
pasts, their `union`, can be replayed one by one, each with exactly its own past. Then the receiver has the past of
`HERE`, and `C` is in transit. For example, if `HERE` knows only event a and `C` stems from b, the run performs a and b.

The sort `Message` stands for a transmitting event, a step that transmits packets. In formulas, m, n and x are events, c
and e copies, and p is a process. sender(m) is the process of m, and hb(m, n) says that m happened before n. of(c) is
the event that transmitted copy c, to(c) its receiver, and ahead(e, c) says that e entered the same channel before c.
Two events may be the same send in different runs, so only a single past orders them.
"""

from collections.abc import Callable, Iterable
from dataclasses import dataclass

import z3
from z3 import And, BoolVal, Const, ForAll, Function, If, Implies, Not, Or

from ..framework.conditions import Condition
from ..framework.pasts import hb, sender
from ..framework.small_models import WitnessedInduction
from ..framework.steps import ALL_STEPS, Action, Steps
from ..framework.symbols import Bool, Message, Process, Relation, m, n, p, x
from ..framework.theorem import NamedFormulas, Theorem, formulas_of
from .histories import CHANNEL_AXIOMS, Copy, ahead, c, e, of, to

LABELS = ("1", "2", "4", "front")
"""The conditions of `compatible`, and that a copy is at the front of its channel. `steps(label, x, y)` is x, or y if a
mutation test has left that one out to show that the proof needs it."""

STRICT = z3.Bool("strict")
"""Whether only the oldest copy of a channel can be received (fifo-delivery). The proof holds for both values."""

own_before = Function("own_before", Message, Copy, Bool)
"""own_before(x, c): the process of event x had received c before x."""
via = Function("via", Message, Message, Copy)
"""via(x, m): the copy through which the process of x learned of m."""


@dataclass(frozen=True)
class Knowledge:
    """What a process knows at some point."""

    owner: z3.ExprRef  # the process
    past: Relation  # (m): it knows of event m
    received: Relation  # (c): it has received copy c
    source: Callable[[z3.ExprRef], z3.ExprRef]  # (m): the copy through which it learned of m


def is_closed(past: Relation) -> z3.BoolRef:
    """Return the formula: the set of events is closed under happened-before."""
    return ForAll([m, n], Implies(And(past(n), hb(m, n)), past(m)))


def comes_with(c: z3.ExprRef, m: z3.ExprRef) -> z3.BoolRef:
    """Return the formula: the receiver of copy c learns of event m."""
    return Or(m == of(c), hb(m, of(c)))


def well_formed(known: Knowledge) -> NamedFormulas:
    """Return the conjuncts that all knowledge in the closure satisfies."""
    same_process = And(known.past(m), known.past(n), sender(m) == sender(n))
    from_a_copy = And(known.received(known.source(m)), comes_with(known.source(m), m))
    return (
        ("the past is closed", is_closed(known.past)),
        ("of two events of one process one happened before the other",
         ForAll([m, n], Implies(same_process, Or(m == n, hb(m, n), hb(n, m))))),
        ("the events of what is received are known",
         ForAll([c], Implies(known.received(c), And(known.past(of(c)), to(c) == known.owner)))),
        ("what was received before an own event is received",
         ForAll([x, c], Implies(And(known.past(x), sender(x) == known.owner, own_before(x, c)), known.received(c)))),
        ("strict channels were received in order",
         ForAll([e, c], Implies(And(STRICT, known.received(c), ahead(e, c)), known.received(e)))),
        ("what is known was made here or came with a copy",
         ForAll([m], Implies(known.past(m), Or(sender(m) == known.owner, from_a_copy)))),
    )  # fmt: skip


def before_event(x: z3.ExprRef) -> Knowledge:
    """Return the knowledge just before event x, including a copy received in the same step."""
    return Knowledge(sender(x), lambda m: hb(m, x), lambda c: own_before(x, c), lambda m: via(x, m))


ANY = Const("any event", Message)
EVENT_AXIOMS = (
    *((f"before an event {name}", ForAll([ANY], formula)) for name, formula in well_formed(before_event(ANY))),
    ("no event is before itself", ForAll([m], Not(hb(m, m)))),
)
"""Axioms about every event. They hold because the knowledge before it is in the closure (see `rule_conditions`)."""

M, C = Const("M", Message), Const("C", Copy)
HERE = Knowledge(
    to(C), Function("here", Message, Bool), Function("own", Copy, Bool), Function("brought", Message, Copy)
)
"""An arbitrary process state in the closure, at the destination of the copy C."""


def union(m: z3.ExprRef) -> z3.BoolRef:
    """Return the formula: the state or the copy knows event m."""
    return Or(HERE.past(m), comes_with(C, m))


def compatible(steps: Steps) -> NamedFormulas:
    """Return the conditions under which the state `HERE` and the copy C are compatible.

    (1) For each process, one side knows a prefix of the events that the other knows. (2) The state knows every event of
    its own process that the copy knows. (4) The copy is not yet received.

    The engine has two more. (3) A state that knows the copy's event knows its whole past; that follows since pasts are
    closed. (5) The union is within the bound on sends; the replay performs no other events.
    """
    comparable = Or(HERE.past(n), comes_with(C, m))
    conditions = (
        ("1", ForAll([m, n], Implies(And(HERE.past(m), comes_with(C, n), sender(m) == sender(n)), comparable))),
        ("2", ForAll([m], Implies(And(comes_with(C, m), sender(m) == to(C)), HERE.past(m)))),
        ("4", Not(HERE.received(C))),
    )
    return tuple((label, formula) for label, formula in conditions if steps(label, True, False))


def axioms(steps: Steps) -> NamedFormulas:
    """Return the assumptions: the state and the copy are in the closure and are compatible."""
    return (*EVENT_AXIOMS, *CHANNEL_AXIOMS, *well_formed(HERE), *compatible(steps))


def rule_conditions(steps: Steps) -> Iterable[Condition]:
    """Yield the conditions that the closure rules preserve `well_formed`."""
    # One case per rule. An initial state knows nothing.
    nothing = Knowledge(to(C), lambda m: BoolVal(False), lambda c: BoolVal(False), lambda m: C)
    for name, formula in well_formed(nothing):
        yield Condition(f"at first {name}", (), formula)
    # The state HERE performs a new event M. What M records as its past is well formed, and so is the next state.
    state = formulas_of(well_formed(HERE))
    is_new_event = (
        sender(M) == to(C),
        ForAll([m], hb(m, M) == HERE.past(m)),
        ForAll([c], own_before(M, c) == HERE.received(c)),
    )
    before_M = before_event(M)
    for name, formula in well_formed(Knowledge(before_M.owner, before_M.past, before_M.received, HERE.source)):
        yield Condition(f"before the event {name}", (*state, *is_new_event), formula)
    not_yet_known = Not(HERE.past(M))  # an event is told apart by its past, so that it cannot lie in it
    yield Condition("no event is before itself", (*is_new_event, not_yet_known), Not(hb(M, M)))
    events = formulas_of(EVENT_AXIOMS)
    after = Knowledge(to(C), lambda m: Or(m == M, HERE.past(m)), HERE.received, HERE.source)
    for name, formula in well_formed(after):
        yield Condition(f"after an event {name}", (*events, *state, *is_new_event, not_yet_known), formula)
    # The state HERE receives the compatible copy C.
    after_receipt = Knowledge(
        to(C), union, lambda c: Or(c == C, HERE.received(c)), lambda m: If(HERE.past(m), HERE.source(m), C)
    )
    front = steps("front", ForAll([e], Implies(And(STRICT, ahead(e, C)), HERE.received(e))), BoolVal(True))
    for name, formula in well_formed(after_receipt):
        yield Condition(f"after a receipt {name}", (*formulas_of(axioms(steps)), front), formula)


@dataclass(frozen=True)
class Replay:
    """The state of a real run that replays the events of the union."""

    done: Relation  # (x): event x has occurred
    received: Relation  # (c): copy c is received
    past: Relation  # (p, m): p knows of event m
    source: Relation  # (p, m): the copy through which p learned of m


def some_replay() -> Replay:
    """Return an arbitrary replay state, made of uninterpreted functions."""
    return Replay(
        Function("made", Message, Bool),
        Function("got", Copy, Bool),
        Function("past", Process, Message, Bool),
        Function("brought by", Process, Message, Copy),
    )


def initial(s: Replay) -> z3.BoolRef:
    """Return the initial condition: no event has occurred."""
    return And(ForAll([m], Not(s.done(m))), ForAll([c], Not(s.received(c))), ForAll([p, m], Not(s.past(p, m))))


def receive(s: Replay, name: str, guard: z3.BoolRef) -> Action:
    """Return the action that receives the copy N under `guard`."""
    learns = lambda p, m: And(p == to(N), comes_with(N, m), Not(s.past(p, m)))  # noqa: E731
    after = Replay(
        done=s.done,
        received=lambda c: Or(s.received(c), c == N),
        past=lambda p, m: Or(s.past(p, m), learns(p, m)),
        source=lambda p, m: If(learns(p, m), N, s.source(p, m)),
    )
    return Action(name, And(Not(s.received(N)), guard), after)


def is_next(s: Replay, X: z3.ExprRef) -> z3.BoolRef:
    """Return the formula: X is an event of the union that has not occurred, although its whole past has."""
    return And(union(X), Not(s.done(X)), ForAll([m], Implies(hb(m, X), s.done(m))))


def all_made(s: Replay) -> z3.BoolRef:
    """Return the formula: all events of the union have occurred."""
    return ForAll([m], Implies(union(m), s.done(m)))


def actions(s: Replay) -> tuple[Action, ...]:
    """Return the replay's actions. The process of the next event X receives the copies that preceded X, and then
    performs X. At the end, the receiver of C receives the remaining copies of its state."""
    ready = And(is_next(s, X), ForAll([c], Implies(own_before(X, c), s.received(c))))
    after_event = Replay(
        done=lambda m: Or(s.done(m), m == X),
        received=s.received,
        past=lambda p, m: Or(s.past(p, m), And(p == sender(X), m == X)),
        source=s.source,
    )
    return (
        receive(s, "receipt", And(is_next(s, X), own_before(X, N))),
        Action("event", ready, after_event),
        receive(s, "last receipt", And(all_made(s), HERE.received(N))),
    )


def facts(s: Replay) -> list[tuple[str, z3.BoolRef]]:
    """Return the invariant of the replay."""
    source = s.source(p, m)
    from_a_copy = And(s.received(source), to(source) == p, comes_with(source, m))
    return [
        ("only events of the union are made", ForAll([x], Implies(s.done(x), union(x)))),
        ("what happened before an event is made first", is_closed(s.done)),
        ("what is received was transmitted", ForAll([c], Implies(s.received(c), s.done(of(c))))),
        ("what was received before an event that is made is received",
         ForAll([x, c], Implies(And(s.done(x), own_before(x, c)), s.received(c)))),
        ("nothing is received that was not before an event to come",
         ForAll([x, c], Implies(And(union(x), Not(s.done(x)), s.received(c), to(c) == sender(x)), own_before(x, c)))),
        ("the receiver receives what its state has received",
         ForAll([c], Implies(And(s.received(c), to(c) == to(C)), HERE.received(c)))),
        ("own events are known", ForAll([m], Implies(s.done(m), s.past(sender(m), m)))),
        ("what comes with a copy is known",
         ForAll([c, m], Implies(And(s.received(c), comes_with(c, m)), s.past(to(c), m)))),
        ("nothing else is known",
         ForAll([p, m], Implies(s.past(p, m), Or(And(sender(m) == p, s.done(m)), from_a_copy)))),
    ]  # fmt: skip


X, N = Const("X", Message), Const("N", Copy)
"""The event that the replay performs next, and the copy that it receives next."""
S = some_replay()
SMALL_MODEL = And(
    ForAll([m], Or(m == of(C), m == X, m == of(N))),
    ForAll([c], Or(c == C, c == N)),
    ForAll([p], Or(p == to(C), p == to(N), p == sender(X), p == sender(of(N)))),
)
"""Size limits for non-vacuity checks: a few events and processes, and two copies."""


def replay_induction(steps: Steps) -> WitnessedInduction[Replay]:
    """Return the induction over the replay of the union's events."""
    return WitnessedInduction(
        "the union", S, axioms(steps), initial, facts, lambda s, _: actions(s), small=lambda s: SMALL_MODEL
    )


def replay_succeeds(steps: Steps) -> Iterable[Condition]:
    """Yield the conditions that each replay step is possible and gives its event the right past, that a next event
    exists until all have occurred, and that the state and the copy finally coexist."""
    given = replay_induction(steps).hypotheses
    receipt, event, last = (action.guard for action in actions(S))

    def in_transit(c: z3.ExprRef) -> z3.BoolRef:
        return And(S.done(of(c)), Not(S.received(c)))

    # Each step of the replay is a step of a real run, and the replay is never stuck.
    yield Condition("a receipt is possible", (*given, receipt), And(in_transit(N), to(N) == sender(X)))
    yield Condition("an event is made with its own past", (*given, event),
                    ForAll([m], S.past(sender(X), m) == hb(m, X)))  # fmt: skip
    yield Condition("and after its own receipts", (*given, event),
                    ForAll([c], Implies(to(c) == sender(X), S.received(c) == own_before(X, c))))  # fmt: skip
    minimal = And(union(X), Not(S.done(X)), ForAll([m], Implies(And(union(m), Not(S.done(m))), Not(hb(m, X)))))
    yield Condition("an event that no other happened before is next", (*given, minimal), is_next(S, X))
    yield Condition("a last receipt is possible", (*given, last), And(in_transit(N), to(N) == to(C)))
    # The replay respects FIFO channels if it always takes the oldest of the copies that it still wants.
    for name, guard, wanted in (("a receipt", receipt, own_before(X, c)), ("a last receipt", last, HERE.received(c))):
        unreceived = And(to(c) == to(N), Not(S.received(c)))
        yield Condition(f"at {name} the receiver's own receipts tell which copies ahead are in transit",
                        (*given, guard), ForAll([c], Implies(ahead(c, N), in_transit(c) == unreceived)))  # fmt: skip
        oldest = ForAll([c], Implies(And(ahead(c, N), wanted), S.received(c)))
        yield Condition(f"{name} of the oldest copy that is wanted overtakes nothing", (*given, guard, STRICT, oldest),
                        ForAll([c], Implies(ahead(c, N), Not(in_transit(c)))))  # fmt: skip
    # When nothing is left to replay, the receiver is in the state HERE, and C is in transit to it.
    end = (*given, all_made(S), ForAll([c], Implies(HERE.received(c), S.received(c))))
    yield Condition("in the end the receiver knows what its state knows", end,
                    ForAll([m], S.past(to(C), m) == HERE.past(m)))  # fmt: skip
    yield Condition("it has received what its state has received", end,
                    ForAll([c], Implies(to(c) == to(C), S.received(c) == HERE.received(c))))  # fmt: skip
    yield Condition("the copy is in transit", end, in_transit(C))
    yield Condition("no other event is made", end, ForAll([m], S.done(m) == union(m)))


def exactness(steps: Steps) -> Iterable[Condition]:
    """Return the conditions that the closure's pasts are well formed and that the replay succeeds."""
    return [*rule_conditions(steps), *replay_induction(steps).conditions(), *replay_succeeds(steps)]


THEOREMS = (
    Theorem("H-EXACT", "checker/search/histories/README.md",
            "with full pasts nothing else is met: a state and a copy that are compatible are together in a run, which "
            "makes just the events that they know", conditions=exactness,
            witness=lambda: replay_induction(ALL_STEPS).witnesses(), steps=LABELS,
            assumptions=("an event tells the state of its process and what its copies carry (of direct models: both "
                         "are functions of the past)",
                         "channels are unordered or FIFO, and lose and repeat no copy"),
            on_paper=("minimal", "script", "closure"),
            formula="the events that the two know can be made one after another, each with just its past, after which "
                    "the receiver knows what the state knows, and the copy is in transit"),
)  # fmt: skip
