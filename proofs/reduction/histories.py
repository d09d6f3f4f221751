"""Proof that the histories engine misses no violation, for any number of processes and steps.

The engine (checker/search/histories/README.md) never builds global states. It collects a closure: single process states
and copies (packets to one process), each with its causal past. A state may receive any copy that is compatible with it,
that is, whose past agrees with its own. For example, P1 before its first send is not compatible with a reply to that
send. The proof is an induction over real runs: each state and copy that occurs is in the closure, and a copy in transit
is compatible with its receiver's state, so the closure also has the result of the receipt.

Here the sort `Message` stands for a *transmitting event*: any step that transmits packets. m, n and x are events,
sender(m) is the process of m, hb(m, n) says that m happened before n, and before(m, n) that both also belong to one
process. The algorithm is arbitrary (`starts` to `answers`), and so is the network (`blocks`, `lost`, `repeated`). A
crash or restart is an internal step. The engine first tries light pasts, which record less and so only enlarge the
closure.
"""

from collections.abc import Iterable, Sequence
from dataclasses import dataclass, replace

import z3
from z3 import And, Const, Consts, ForAll, Function, If, Implies, Not, Or

from ..framework.conditions import Condition
from ..framework.pasts import MESSAGE_AXIOMS, before, hb, sender
from ..framework.small_models import WitnessedInduction
from ..framework.steps import ALL_STEPS, Action, Steps
from ..framework.symbols import Bool, Message, Process, Relation, m, n, p, x
from ..framework.theorem import NamedFormulas, Theorem, formulas_of

LABELS = ("start", "move", "send", "copies", "meet", "answer", "answered copies", "duplicates", "losses")
"""The rules of the closure, and its allowances for faults. `steps(label, x, y)` is x, or y if a mutation test has left
that one out to show that the proof needs it."""

Messages = z3.DeclareSort("Messages")
"""Sets of events."""
Copy = z3.DeclareSort("Copy")
"""Packets from one event to one process. An event may transmit several to the same process."""
Copies = z3.DeclareSort("Copies")
"""Sets of copies."""
Local = z3.DeclareSort("Local")
"""Local states of a process in the model."""
Content = z3.DeclareSort("Content")
"""The control information that a copy carries."""
StepResult = z3.DeclareSort("Answer")
"""The result of a model's step: the next state and the content of each copy."""

# S and T are any sets of events, and c and e any copies. In a step, process i performs the event M, or the copy C is
# received.
S, T, K, Q = Consts("S T K Q", Messages)
R = Const("R", Copies)
L, a, A = Const("L", Local), Const("a", Content), Const("A", StepResult)
c, e, C = Consts("c e C", Copy)
i, M = Const("i", Process), Const("M", Message)
"""Throughout, K is the set of events that a process knows, R the set of copies that it has received, and L its local
state. Q is the past of a copy's event, `a` the copy's content, and A the result of a step."""

of = Function("of", Copy, Message)
to = Function("to", Copy, Process)
"""of(c): the event that transmitted the copy c. to(c): its receiver."""
nothing, no_copies = Const("nothing", Messages), Const("no_copies", Copies)
has = Function("has", Messages, Message, Bool)
with_event = Function("with_one", Messages, Message, Messages)
joined = Function("joined", Messages, Messages, Messages)
has_copy = Function("holds", Copies, Copy, Bool)
with_copy = Function("with_copy", Copies, Copy, Copies)
"""Set operations. On events: `has` is membership, `with_event` insertion and `joined` union. On copies: `has_copy` is
membership and `with_copy` insertion."""
within_bound = Function("within", Messages, Bool)
"""within_bound(S): the sends among the events S do not exceed the bound."""

starts = Function("starts", Process, Local, Bool)
moves = Function("moves", Local, StepResult, Bool)
sends = Function("sends", Local, Message, StepResult, Bool)
receives = Function("receives", Local, Content, Copy, StepResult, Bool)
answers = Function("answers", Local, Content, Copy, Message, StepResult, Bool)
"""starts(p, L): L is an initial state of p. The other four relate a state to a step's result: `moves` is an internal
step, `sends` only transmits, `receives` only receives a copy, and `answers` receives a copy and transmits."""
state_of = Function("state_of", StepResult, Local)
carried = Function("carried", StepResult, Copy, Content)
"""state_of(A): the next local state in the result A. carried(A, c): the content that A gives the copy c."""

ahead = Function("ahead", Copy, Copy, Bool)
"""ahead(e, c): the copy e entered the channel of c before c."""
blocks = Function("blocks", Local, Copy, Bool)
"""blocks(L, e): no copy may overtake e when the receiver is in state L. This holds never on unordered channels, always
under fifo-delivery, and under fifo if L accepts e."""
lost = Function("lost", Copy, Bool)  # the network loses the copy
repeated = Function("repeated", Copy, Bool)  # the network duplicates the copy

CHANNEL_AXIOMS = (
    ("a copy ahead has the same receiver, and its event is the same or lies in the past",
     ForAll([e, c], Implies(ahead(e, c), And(to(e) == to(c), Or(of(e) == of(c), hb(of(e), of(c))))))),
)  # fmt: skip

in_states = Function("in_states", Process, Messages, Copies, Local, Bool)
"""in_states(p, K, R, L): the closure contains state L of p, with known events K and received copies R."""
in_copies = Function("in_copies", Copy, Messages, Content, Bool)
"""in_copies(c, Q, a): the closure contains copy c with content a, whose event has the past Q."""

SET_AXIOMS = (
    ("no events", ForAll([m], Not(has(nothing, m)))),
    ("one event more", ForAll([S, n, m], has(with_event(S, n), m) == Or(has(S, m), m == n))),
    ("a union", ForAll([S, T, m], has(joined(S, T), m) == Or(has(S, m), has(T, m)))),
    ("no copies", ForAll([c], Not(has_copy(no_copies, c)))),
    ("one copy more", ForAll([R, c, e], has_copy(with_copy(R, e), c) == Or(has_copy(R, c), c == e))),
    ("a part of what is within the bound is", ForAll([S, T], Implies(
        And(within_bound(T), ForAll([m], Implies(has(S, m), has(T, m)))), within_bound(S)))),
)  # fmt: skip


def brought(K: z3.ExprRef, c: z3.ExprRef, Q: z3.ExprRef) -> z3.ExprRef:
    """Return the events that a process knows after receiving c, if it knew K and c's event has the past Q."""
    return joined(K, with_event(Q, of(c)))


def compatible(K: z3.ExprRef, R: z3.ExprRef, c: z3.ExprRef, Q: z3.ExprRef, steps: Steps = ALL_STEPS) -> NamedFormulas:
    """Return the conditions under which a state (known events K, received copies R) can coexist with a copy c to it
    whose event has the past Q.

    1. For each process, one side knows a prefix of the events that the other knows.
    2. The copy knows no event of the receiver that is not in K.
    3. If K has the copy's event, it has all of Q.
    4. The copy is not yet received, or is duplicated.
    5. The union of both pasts is within the bound on sends.
    """
    copy_past = with_event(Q, of(c))
    # For events m (known to the state) and n (known to the copy) of one process, one side knows both.
    comparable = Or(has(K, n), has(copy_past, m))
    prefixes = And(Implies(has(K, n), has(K, m)), Implies(has(copy_past, n), has(copy_past, m)))
    return (
        ("1: of each process one knows what the other knows",
         ForAll([m, n], Implies(And(has(K, m), has(copy_past, n), sender(m) == sender(n)), comparable))),
        ("1: of each process the first events are known", ForAll([m, n], Implies(before(m, n), prefixes))),
        ("2: of the receiver nothing is known that it has not made",
         ForAll([m], Implies(And(has(copy_past, m), sender(m) == to(c)), has(K, m)))),
        ("3: whoever knows of an event knows its past",
         Implies(has(K, of(c)), ForAll([m], Implies(has(Q, m), has(K, m))))),
        ("4: the copy is not received, or it is duplicated",
         Or(Not(has_copy(R, c)), steps("duplicates", repeated(c), z3.BoolVal(False)))),
        ("5: together they are within the bound", within_bound(brought(K, c, Q))),
    )  # fmt: skip


def at_front(R: z3.ExprRef, L: z3.ExprRef, c: z3.ExprRef, steps: Steps = ALL_STEPS) -> z3.BoolRef:
    """Return the formula: the channel lets state L, which has received R, take c. It uses local data only."""
    left_channel = Or(has_copy(R, e), steps("losses", lost(e), z3.BoolVal(False)))
    return ForAll([e], Implies(And(ahead(e, c), blocks(L, e)), left_channel))


def is_next(K: z3.ExprRef, i: z3.ExprRef, M: z3.ExprRef) -> z3.BoolRef:
    """Return the formula: M is the next event of i, has the past K, and stays within the bound."""
    own = Implies(sender(m) == i, has(K, m) == before(m, M))
    return And(sender(M) == i, ForAll([m], And(has(K, m) == hb(m, M), own)), within_bound(with_event(K, M)))


def _coexist(steps: Steps = ALL_STEPS) -> tuple[z3.BoolRef, ...]:
    """Return the conjuncts: the closure has the state (p, K, R, L) and a copy (C, Q, a) to p that is compatible."""
    return in_states(p, K, R, L), in_copies(C, Q, a), to(C) == p, *formulas_of(compatible(K, R, C, Q, steps))


def closure_rules(steps: Steps) -> NamedFormulas:
    """Return the rules that generate the closure, without those that `steps` disables.

    The closure has the initial states, and the next state and the copies of every step from one of its states. A step
    may receive any copy in the closure that is compatible with the state and that no copy ahead of it blocks.
    """
    in_closure = in_states(p, K, R, L)
    sent = And(in_closure, is_next(K, p, M), sends(L, M, A))
    K_after = brought(K, C, Q)
    may_receive = And(*_coexist(steps), at_front(R, L, C, steps))
    answered = And(may_receive, is_next(K_after, p, M), answers(L, a, C, M, A))
    next_state, next_received = state_of(A), with_copy(R, C)

    def rule(condition: z3.BoolRef, conclusion: z3.BoolRef) -> z3.BoolRef:
        return ForAll([p, K, R, L, C, Q, a, M, A, c], Implies(condition, conclusion))

    # Each rule: the label that disables it, its name in reports, and its formula.
    rules: Sequence[tuple[str, str, z3.BoolRef]] = (
        ("start", "initial states", ForAll([p, L], Implies(starts(p, L), in_states(p, nothing, no_copies, L)))),
        ("move", "a step of a process by itself", rule(And(in_closure, moves(L, A)), in_states(p, K, R, next_state))),
        ("send", "an event: the state after it", rule(sent, in_states(p, with_event(K, M), R, next_state))),
        ("copies", "an event: its copies", rule(And(sent, of(c) == M), in_copies(c, K, carried(A, c)))),
        ("meet", "a state and a copy that are compatible meet",
         rule(And(may_receive, receives(L, a, C, A)), in_states(p, K_after, next_received, next_state))),
        ("answer", "a receipt that is an event: the state after it",
         rule(answered, in_states(p, with_event(K_after, M), next_received, next_state))),
        ("answered copies", "a receipt that is an event: its copies",
         rule(And(answered, of(c) == M), in_copies(c, K_after, carried(A, c)))),
    )  # fmt: skip
    return tuple((name, formula) for label, name, formula in rules if steps(label, True, False))


@dataclass(frozen=True)
class GlobalState:
    """The state of a real run, which the closure must cover."""

    made: Relation  # (m): event m has occurred
    past: Relation  # (p, m): p knows of event m
    local: Relation  # (p): the local state of p
    known: Relation  # (p): the events that p knows of, as a set
    received: Relation  # (p): the set of copies that p has received
    known_before: Relation  # (m): the set of events in the past of m
    content: Relation  # (c): the control information on copy c
    happened: z3.ExprRef  # the set of all events so far


def some_global_state() -> GlobalState:
    """Return an arbitrary global state, made of uninterpreted functions."""
    return GlobalState(
        Function("made", Message, Bool),
        Function("past", Process, Message, Bool),
        Function("local", Process, Local),
        Function("known", Process, Messages),
        Function("received", Process, Copies),
        Function("known_before", Message, Messages),
        Function("content", Copy, Content),
        Const("happened", Messages),
    )


def initial(s: GlobalState) -> z3.BoolRef:
    """Return the initial condition: every process is in a start state, and no event has occurred."""
    start = And(starts(p, s.local(p)), s.known(p) == nothing, s.received(p) == no_copies)
    return And(
        ForAll([m], Not(s.made(m))),
        ForAll([p, m], Not(s.past(p, m))),
        ForAll([p], start),
        s.happened == nothing,
        within_bound(nothing),
    )


def after_step(s: GlobalState, i: z3.ExprRef) -> GlobalState:
    """Return the global state in which i has the next state from the step result A."""
    return replace(s, local=lambda p: If(p == i, state_of(A), s.local(p)))


def after_event(s: GlobalState, i: z3.ExprRef, M: z3.ExprRef) -> GlobalState:
    """Return the global state after i performs the event M."""
    return replace(
        s,
        made=lambda m: Or(m == M, s.made(m)),
        past=lambda p, m: Or(And(p == i, m == M), s.past(p, m)),
        known=lambda p: If(p == i, with_event(s.known(i), M), s.known(p)),
        known_before=lambda m: If(m == M, s.known(i), s.known_before(m)),
        content=lambda c: If(of(c) == M, carried(A, c), s.content(c)),
        happened=with_event(s.happened, M),
    )


def after_receipt(s: GlobalState, C: z3.ExprRef) -> GlobalState:
    """Return the global state after the copy C is received."""
    learns = lambda p, m: And(p == to(C), Or(m == of(C), hb(m, of(C))))  # noqa: E731
    return replace(
        s,
        past=lambda p, m: Or(learns(p, m), s.past(p, m)),
        known=lambda p: If(p == to(C), brought(s.known(p), C, s.known_before(of(C))), s.known(p)),
        received=lambda p: If(p == to(C), with_copy(s.received(p), C), s.received(p)),
    )


def may_occur(s: GlobalState, i: z3.ExprRef, M: z3.ExprRef) -> z3.BoolRef:
    """Return the formula: M is the next event of i, has i's current past, and stays within the bound."""
    own = Implies(sender(m) == i, s.made(m) == before(m, M))
    return And(
        sender(M) == i,
        Not(s.made(M)),
        ForAll([m], And(hb(m, M) == s.past(i, m), own)),
        within_bound(with_event(s.happened, M)),
    )


def in_transit(s: GlobalState, c: z3.ExprRef) -> z3.BoolRef:
    """Return the formula: the copy c, or a duplicate of it, may be in transit."""
    return And(s.made(of(c)), Or(Not(has_copy(s.received(to(c)), c)), repeated(c)))


def may_arrive(s: GlobalState, c: z3.ExprRef) -> z3.BoolRef:
    """Return the formula: c is in transit, and no copy ahead of it in its channel blocks it."""
    in_channel = And(s.made(of(e)), Not(has_copy(s.received(to(e)), e)), Not(lost(e)))
    return And(in_transit(s, c), ForAll([e], Not(And(ahead(e, c), in_channel, blocks(s.local(to(c)), e)))))


def actions(s: GlobalState) -> tuple[Action, ...]:
    """Return the four kinds of step: with or without a receipt, and with or without an event."""
    receiver, arrives = s.local(to(C)), may_arrive(s, C)
    after = after_receipt(s, C)
    return (
        Action("a step by itself", moves(s.local(i), A), after_step(s, i)),
        Action("an event", And(may_occur(s, i, M), sends(s.local(i), M, A)), after_step(after_event(s, i, M), i)),
        Action("a receipt", And(arrives, receives(receiver, s.content(C), C, A)), after_step(after, to(C))),
        Action("a receipt that is an event",
               And(arrives, may_occur(after, to(C), M), answers(receiver, s.content(C), C, M, A)),
               after_step(after_event(after, to(C), M), to(C))),
    )  # fmt: skip


def facts(s: GlobalState) -> list[tuple[str, z3.BoolRef]]:
    """Return the invariant: known events form a closed past, and the closure has every state and copy."""
    return [
        ("what is known is made", ForAll([p, m], Implies(s.past(p, m), s.made(m)))),
        ("a process knows its events", ForAll([m], Implies(s.made(m), s.past(sender(m), m)))),
        ("what happened before an event is made", ForAll([m, n], Implies(And(s.made(n), hb(m, n)), s.made(m)))),
        ("pasts are closed", ForAll([p, m, n], Implies(And(s.past(p, n), hb(m, n)), s.past(p, m)))),
        ("the pasts of events are closed",
         ForAll([m, n, x], Implies(And(s.made(x), hb(n, x), hb(m, n)), hb(m, x)))),
        ("the events of a process happen in their order",
         ForAll([m, n], Implies(And(s.made(n), before(m, n)), hb(m, n)))),
        ("known is what lies in the past", ForAll([p, m], has(s.known(p), m) == s.past(p, m))),
        ("what was known before an event lay in its past",
         ForAll([m, n], Implies(s.made(m), has(s.known_before(m), n) == hb(n, m)))),
        ("received copies are those to the process", ForAll([p, c], Implies(has_copy(s.received(p), c), to(c) == p))),
        ("what has happened is made", ForAll([m], has(s.happened, m) == s.made(m))),
        ("it is within the bound", within_bound(s.happened)),
        ("the closure has each state", ForAll([p], in_states(p, s.known(p), s.received(p), s.local(p)))),
        ("the closure has each copy",
         ForAll([c], Implies(s.made(of(c)), in_copies(c, s.known_before(of(c)), s.content(c))))),
    ]  # fmt: skip


def receipt_lemmas(s: GlobalState) -> NamedFormulas:
    """Return the lemmas that, before a receipt, the receiver's state and the copy are compatible."""
    front = ("the copy is at the front of its channel", at_front(s.received(to(C)), s.local(to(C)), C))
    return (*compatible(s.known(to(C)), s.received(to(C)), C, s.known_before(of(C))), front)


RUN = some_global_state()  # an arbitrary global state of a real run
# The sets of just the event M, and of just the event of C.
ONE, OTHER = with_event(nothing, M), with_event(nothing, of(C))
SMALL_MODEL = And(
    ForAll([m], Or(m == M, m == of(C))),
    ForAll([p], Or(p == i, p == to(C))),
    ForAll([c], c == C),
    ForAll([S], Or(*(some == S for some in (nothing, ONE, OTHER, with_event(ONE, of(C)))))),
    ForAll([R], Or(no_copies == R, with_copy(no_copies, C) == R)),
    ForAll([L], Const("L1", Local) == L),
    ForAll([a], a == Const("a1", Content)),
)
"""Size limits for non-vacuity checks: two events, two processes and one local state."""


def coverage_induction(steps: Steps) -> WitnessedInduction[GlobalState]:
    """Return the induction that a closure under the enabled rules covers every run."""
    return WitnessedInduction(
        "histories",
        RUN,
        (*MESSAGE_AXIOMS, *SET_AXIOMS, *CHANNEL_AXIOMS, *closure_rules(steps)),
        initial,
        facts,
        lambda s, _: actions(s),
        lemmas={"a receipt": receipt_lemmas, "a receipt that is an event": receipt_lemmas},
        small=lambda s: SMALL_MODEL,
    )


# The sorts of a state in the closure (p, K, R, L), and of a copy in it (c, Q, a).
STATE_SORTS = (Process, Messages, Copies, Local)
COPY_SORTS = (Copy, Messages, Content)
bad_state = Function("bad_state", *STATE_SORTS, Bool)
bad_move = Function("bad_move", *STATE_SORTS, StepResult, Bool)
bad_event = Function("bad_event", *STATE_SORTS, Message, StepResult, Bool)
bad_pair = Function("bad_pair", *STATE_SORTS, *COPY_SORTS, Bool)
bad_receipt = Function("bad_receipt", *STATE_SORTS, *COPY_SORTS, StepResult, Bool)
bad_answer = Function("bad_answer", *STATE_SORTS, *COPY_SORTS, Message, StepResult, Bool)
"""Arbitrary violation predicates: on process states, on each kind of step, and on a state together with a copy that the
model may hold back."""


def coverage(steps: Steps) -> Iterable[Condition]:
    """Yield the conditions that a run's states and copies are compatible, and its violations are in the closure. For
    each `bad_` predicate: if it is false throughout the closure, it is false in every reachable global state."""
    invariant = coverage_induction(steps).hypotheses
    for name, formula in compatible(RUN.known(to(C)), RUN.received(to(C)), C, RUN.known_before(of(C))):
        yield Condition(f"what is together is compatible, {name}", (*invariant, in_transit(RUN, C)), formula)
    # Arguments of the `bad_` predicates: first any state and copy of the closure, then those of the real run.
    state, pair, variables = (p, K, R, L), (C, Q, a), (p, K, R, L, C, Q, a, M, A)
    in_closure = in_states(*state)
    coexist = And(*_coexist())
    allowed = And(coexist, at_front(R, L, C))
    K_after = brought(K, C, Q)
    state_of_i = (i, RUN.known(i), RUN.received(i), RUN.local(i))
    receiver = (to(C), RUN.known(to(C)), RUN.received(to(C)), RUN.local(to(C)))
    copy = (C, RUN.known_before(of(C)), RUN.content(C))
    move, event, receipt, answer = (action.guard for action in actions(RUN))
    # Each case: its name, when the closure meets it, its violation there, when a run meets it, its violation there.
    cases = (
        ("states", in_closure, bad_state(*state), z3.BoolVal(True), bad_state(*state_of_i)),
        ("steps by themselves", And(in_closure, moves(L, A)), bad_move(*state, A), move, bad_move(*state_of_i, A)),
        ("events", And(in_closure, is_next(K, p, M), sends(L, M, A)), bad_event(*state, M, A), event,
         bad_event(*state_of_i, M, A)),
        ("pairs", coexist, bad_pair(*state, *pair), in_transit(RUN, C), bad_pair(*receiver, *copy)),
        ("receipts", And(allowed, receives(L, a, C, A)), bad_receipt(*state, *pair, A), receipt,
         bad_receipt(*receiver, *copy, A)),
        ("receipts that are events", And(allowed, is_next(K_after, p, M), answers(L, a, C, M, A)),
         bad_answer(*state, *pair, M, A), answer, bad_answer(*receiver, *copy, M, A)),
    )  # fmt: skip
    for name, premise, bad, guard, bad_in_run in cases:
        never = ForAll(variables, Implies(premise, Not(bad)))
        yield Condition(f"a property of {name}", (*invariant, never, guard), Not(bad_in_run))


THEOREMS = (
    Theorem("H-COVER", "checker/search/histories/README.md",
            "every run is covered: what no local step of the closure violates is violated in no run",
            conditions=lambda steps: [*coverage_induction(steps).conditions(), *coverage(steps)],
            witness=lambda: coverage_induction(ALL_STEPS).witnesses(), steps=LABELS,
            assumptions=("a step is taken by one process from its own state and at most one copy",
                         "channels are unordered or FIFO; a copy and its receiver's state decide if it may be "
                         "overtaken",
                         "the closure allows the losses and duplicates of the run; how it counts them is not proved"),
            formula="each process state and copy of a reachable global state is in the closure, and a copy in transit "
                    "is compatible with the state of its receiver; so a property of states, pairs or steps that "
                    "nothing in the closure violates holds in every run"),
)  # fmt: skip
