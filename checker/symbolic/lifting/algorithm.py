"""Translates a direct model into formulas: the initial state, the effect of a send, and when a copy is delivered.

A direct model has no buffers, relays or signals. A copy is a message to one destination, with its control information.
"""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import dataclass, field
from typing import Any

from precede.models import Message, Model, Packet, Signal, Step

from . import shapes
from . import terms as t
from . import values as v
from .caches import forget_checked_caches
from .classes import is_record
from .groups import DEST as DEST
from .loops import Interpreter
from .operators import Obligation
from .preconditions import confusable
from .shapes import Cell, Shape
from .solver import valid
from .terms import INT, PROCESS, RANK, Term
from .values import Branch, Many, Outside, Row, Value

ME, SENDER, TO = (t.variable(name, PROCESS) for name in ("me", "sender", "to"))
NUMBER = t.variable("number", INT)
"""ME takes the step. A copy is that of message NUMBER of SENDER to TO. ME is the sender, or else the destination."""
DEPENDS_ON = t.variable("depends_on", INT)
"""Under semantic order a step has one alternative for each value of this variable that passes its guard."""
FIXED = (RANK(ME), t.shifted(RANK(ME), -1), t.COUNT)
"""The numbers that a state may store without ever changing them."""
STATE, CONTROL = "state", "control"
METHODS = ("start", "send", "receive")


@dataclass
class Action:
    """One translated method: its `guard`, the `state` after it, and the `control` information on the copy to TO.

    `cells` has both values as functions. The translation is exact provided that the `obligations` hold.
    """

    name: str
    place: tuple[str, int]
    guard: Term = t.TRUE
    state: Value = None
    control: Value = None
    cells: list[Cell] = field(default_factory=list)
    obligations: list[Obligation] = field(default_factory=list)


@dataclass(frozen=True)
class Algorithm:
    """A translated direct model, with the shapes of its state and of its control information."""

    state: Shape
    control: Shape
    start: Action
    send: Action
    receive: Action
    internal: Action | None = None
    """The internal events of a `semantic` order, if the model has any."""
    semantic: bool = False

    @property
    def actions(self) -> list[Action]:
        """All translated methods."""
        return [one for one in (self.start, self.send, self.receive, self.internal) if one]


def message(sender: Term, number: Term) -> Row:
    """Return the symbolic Message with this sender and number."""
    d = t.fresh(PROCESS)
    dests = Many(frozenset, (Branch((d,), DEST(sender, number, d), RANK(d)),), distinct=True)
    return Row(Message, (RANK(sender), number, dests))


def packet(control: Shape, to: Term) -> Row:
    """Return an arbitrary symbolic copy to this process."""
    return Row(Packet, (RANK(SENDER), RANK(to), message(SENDER, NUMBER), shapes.generic(control, CONTROL)))


def place_of(function: Any) -> tuple[str, int]:
    """Return the file and the first line of a function."""
    code = getattr(function, "__code__", None)
    return (code.co_filename, code.co_firstlineno) if code else ("the model", 1)


@contextmanager
def located(place: tuple[str, int]) -> Iterator[None]:
    """Attach this source location to any Unsupported error that the block raises without one."""
    try:
        yield
    except Outside as error:
        raise error.at(place) from None
    except RecursionError:
        raise Outside("the step is nested too deeply", "split or shorten it").at(place) from None


def lift(model: Model) -> Algorithm:
    """Translate a direct model into formulas. Raises Unsupported, with the file and line of the offending code."""
    assert model.direct
    require_causal_steps(model)
    state: Any = None
    control: Any = None
    for _ in range(8):  # a set that is empty at first shows its shape only after some steps
        before, actions = (state, control), []
        for name in (*METHODS, *["internal"] * defines(model, "internal")):
            action, run = Action(name, place_of(getattr(model, name))), Interpreter()
            run.place = action.place
            with located(action.place):
                _interpret(run, model, action, state, control)
                state = shapes.widened(state, action.state, FIXED)
                control = shapes.widened(control, action.control) if name == "send" else control
                if shapes.has_queue(state) or shapes.has_queue(control):
                    raise Outside("a tuple of varying length is stored", shapes.STORABLE)
            actions.append((action, run))
        if before == (state, control):
            break
    else:
        raise Outside("the state grows deeper with each step", shapes.STORABLE).at(action.place)
    for action, run in actions:
        with located(action.place), run.assuming(action.guard):
            action.cells = list(shapes.cells(state, action.state, STATE, run.need))
            if action.name == "send":
                with run.assuming(DEST(ME, NUMBER, TO)):
                    action.cells += shapes.cells(control, action.control, CONTROL, run.need)
        action.obligations = run.obligations
    start, send, receive, *more = (action for action, _ in actions)
    internal = next((one for one in more if one.guard is not t.FALSE), None)
    return Algorithm(state, control, start, send, receive, internal, model.semantic)


def defines(model: Model, name: str) -> bool:
    """Return whether the model overrides the default method of this name."""
    return getattr(getattr(model, name), "__func__", None) is not getattr(Model, name)


def require_causal_steps(model: Model) -> None:
    """Raise Outside for the kinds of models that no proof covers. Each translation of a model begins here."""
    forget_checked_caches()
    with located(place_of(model.receive)):
        for kind in (Message, Packet, Signal):  # the methods get these without calling their classes
            is_record(kind)
    has_internal = defines(model, "internal")
    for applies, name, what in (
        (model.semantic and not model.direct, "receive", "the model has a semantic order and is not direct"),
        (defines(model, "joint"), "joint", "all processes take a step together"),
        (has_internal and model.direct and not model.semantic, "internal", "a direct model has internal steps"),
    ):
        if applies:
            raise Outside(what, "use `precede check`").at(place_of(getattr(model, name)))


def _interpret(run: Interpreter, model: Model, action: Action, state: Shape, control: Shape) -> None:
    """Execute one method on an arbitrary state and message, and record the model contract as obligations."""
    method = run.attribute(model, action.name)
    if action.name == "start":
        action.state = run.call(method, [RANK(ME), t.COUNT], {})
        return
    given = message(ME, NUMBER) if action.name == "send" else packet(control, ME)
    answer = run.call(method, [shapes.generic(state, STATE), *[given] * (action.name != "internal")], {})
    if action.name == "internal" and answer in (None, Row(tuple, ()), Row(list, ())):
        action.guard, action.state = t.FALSE, shapes.generic(state, STATE)
        return
    action.guard, step = _only_step(run, answer, model.semantic)
    with run.assuming(action.guard):
        action.state, packets, delivered, depends_on, _ = map(run.present, step.items)
        if (depends_on is not None) != model.semantic or not v.is_a(packets, tuple) or not v.is_a(delivered, tuple):
            raise Outside("the step is not Step(state, tuple of packets, tuple of messages)", "write it so")
        if action.name == "send":
            run.need(t.not_(v.truth(delivered)), "send delivers nothing")
            action.control = _control(run, packets, given)
        elif action.name == "internal":
            run.need(t.not_(t.or_(v.truth(packets), v.truth(delivered))), "internal transmits and delivers nothing")
        else:
            run.need(t.not_(v.truth(packets)), "receive transmits nothing")
            run.need(v.equal(delivered, v.pair(given.items[2])), "receive delivers the message of the packet")


def _only_step(run: Interpreter, answer: Value, semantic: bool) -> tuple[Term, Row]:
    answers, answer = v.optional(answer)
    steps = [] if answer is None else list(v.branches(v.pair(answer) if v.is_a(answer, Step) else run.items(answer)))
    if not steps or not all(v.is_a(b.item, Step) for b in steps):
        raise Outside("the method gives no Step", "return a Step, or None while it has to wait")
    if semantic:
        steps = [_depending(b) for b in steps]
        with run.assuming(answers):
            run.need(t.not_(v.several(steps)), "there is at most one alternative for each value of depends_on")
    elif any(b.bound or not all(valid(t.not_(t.and_(a.test, b.test))) for a in steps[:i]) for i, b in enumerate(steps)):
        raise Outside("the method gives several alternatives", "make each a reading, and prove them one by one")
    return t.and_(answers, t.or_(*(b.test for b in steps))), v.first_of([(b.test, b.item) for b in steps])


def _depending(steps: Branch) -> Branch:
    """Select the alternative that depends on event DEPENDS_ON."""
    solution, test = t.solve(steps.bound, t.and_(t.eq(v.number(steps.item.items[3]), DEPENDS_ON), steps.test))
    if len(solution) < len(steps.bound):
        raise Outside("depends_on does not tell the alternatives apart", "write Step(..., depends_on=p) for p in ...")
    return Branch((), test, v.substitute(steps.item, solution))


def _control(run: Interpreter, packets: Value, sent: Row) -> Value:
    """Return the control information of the copy to TO."""
    text, cases = "send transmits one copy of the message to each destination", list[tuple[Term, Value]]()
    for bound, test, item, _ in v.branches(packets):
        if not v.is_a(item, Packet):
            raise Outside(f"send transmits {v.noun(item)}", "transmit one Packet for each destination")
        sender, to, copy, control = item.items
        if confusable(v.pair(sender, to, copy), v.pair(RANK(ME), RANK(TO), sent)):
            raise Outside("a packet has a process or a message of another type", "pass the Message on as it was given")
        fits = t.and_(v.equal(sender, RANK(ME)), v.contains(sent.items[2], to), v.equal(copy, sent))
        run.need(t.implies(test, fits), text)
        solution, goes = t.solve(bound, t.and_(test, v.equal(to, RANK(TO))))
        if len(solution) < len(bound):
            raise Outside("the copies are not made by one loop over the destinations", "write `for d in message.dests`")
        run.need(t.not_(t.and_(goes, t.or_(*(other for other, _ in cases)))), text)
        cases.append((goes, v.substitute(control, solution)))
    run.need(t.implies(DEST(ME, NUMBER, TO), t.or_(*(goes for goes, _ in cases))), text)
    return v.first_of(cases) if cases else None
