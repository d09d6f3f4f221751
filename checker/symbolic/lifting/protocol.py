"""Translates a model with buffers, relays or signals into formulas.

Any step of such a model may transmit copies (a message to one destination) and signals (control messages), and deliver
a message. Each method becomes a `Handler`, and each step that it can return becomes a `Move`.
"""

from __future__ import annotations

import ast
from collections.abc import Iterator
from contextlib import suppress
from dataclasses import dataclass, field
from typing import Any, NamedTuple

from precede.models import Message, Model, Packet, Signal, Step

from . import shapes
from . import terms as t
from . import values as v
from .algorithm import (
    CONTROL,
    DEST,
    FIXED,
    ME,
    NUMBER,
    SENDER,
    STATE,
    defines,
    located,
    message,
    packet,
    place_of,
    require_causal_steps,
)  # fmt: skip
from .loops import Interpreter
from .operators import Obligation
from .preconditions import confusable
from .queues import Choice, Choices
from .shapes import Cell, Fields, Fixed, Shape
from .statements import Flow
from .terms import PROCESS, RANK, Term
from .values import Branch, Many, Outside, Row, Value

SIGNAL, TURN = "signal", "a turn of the loop"
FROM = t.variable("from", PROCESS)
"""The process that transmitted the signal, or the relayed copy, that ME takes."""
OWN_COPIES = "a step transmits its own messages to their destinations, or passes on the message that it receives"
ONE_DELIVERY = "a step delivers at most one message"
MOST_KINDS = 12


class Transmission(NamedTuple):
    """One packet for each assignment to the variables of `branch` that satisfies its test; `cells` are its metadata.

    It is a copy of message `number` of `origin`, or else a signal; `kind` then indexes `SymbolicProtocol.signals`.
    """

    branch: Branch
    to: Term
    cells: list[Cell]
    number: Term = t.ZERO
    origin: Term = ME
    kind: int | None = None


@dataclass
class Move:
    """One Step that a method returns, for each assignment to the `bound` variables that satisfies the `guard`.

    `cells` are the new `state` as functions. The items of `deliveries` are pairs (sender, number).
    """

    bound: tuple[Term, ...]
    guard: Term
    state: Value
    packets: Value = v.pair()  # noqa: RUF009 (immutable)
    delivered: Value = v.pair()  # noqa: RUF009
    cells: list[Cell] = field(default_factory=list)
    transmissions: list[Transmission] = field(default_factory=list)
    deliveries: list[Branch] = field(default_factory=list)
    then: Handler | None = None
    """The loop with which the same call of the method continues (see `buffer_loops`)."""


@dataclass(eq=False)
class Handler:
    """One translated method; `signal` has one for each `kind`. It is exact provided that the `obligations` hold."""

    name: str
    kind: int | None
    place: tuple[str, int]
    moves: list[Move] = field(default_factory=list)
    choices: list[Choice] = field(default_factory=list)
    obligations: list[Obligation] = field(default_factory=list)

    @property
    def enabled(self) -> Term:
        """The formula "the method returns a step"."""
        return t.or_(*(t.exists(move.bound, move.guard) for move in self.moves))


@dataclass
class Protocol:
    """A translated model, with the shapes of its state, of the control information, and of each kind of signal.

    Signals are of one kind if they have the same strings and the same layout, as ("ack", 1) and ("ack", 2) do.
    """

    state: Any = None
    control: Any = None
    signals: list[Shape] = field(default_factory=list)
    handlers: list[Handler] = field(default_factory=list)
    relays: bool = False
    """Whether `receive` passes messages on. A copy may then go to a process that is no destination."""
    is_stepwise: bool = False
    """Whether loop iterations are separate steps, as `translate_with_loops` makes them."""

    def handler(self, name: str, kind: int | None = None) -> Handler:
        """Return the handler of a method."""
        return next(one for one in self.handlers if (one.name, one.kind) == (name, kind))

    @property
    def loops(self) -> list[Handler]:
        """The handlers whose moves are single iterations of a loop."""
        return [one for one in self.handlers if one.name == TURN]

    def kind_of(self, control: Value) -> int:
        """Return the kind of a signal. Add a new kind, or widen the shape of a known one, as needed."""
        shape = shapes.shape_of(control)
        for kind, known in enumerate(self.signals):
            with suppress(Outside):
                if not shapes.has_queue(both := shapes.join(known, shape)) and not shapes.has_optional(both):
                    self.signals[kind] = both
                    return kind
        if shapes.has_queue(shape) or shapes.has_optional(shape) or len(self.signals) == MOST_KINDS:
            raise Outside("signals have a varying length or type, or too many forms", shapes.STORABLE)
        self.signals.append(shape)
        return len(self.signals) - 1


class MethodRun(Interpreter):
    """The interpreter for one method of a model under a load (unicast, multicast or broadcast)."""

    def __init__(self, load: str, place: tuple[str, int]) -> None:
        super().__init__()
        self.load, self.place, self.choices = load, place, Choices((ME, SENDER, NUMBER, FROM))

    def _len(self, value: Value, /) -> Value:
        if self.load == "unicast" and isinstance(value, Many) and len(value.branches) == 1:
            bound, test, item, _ = value.branches[0]
            if test.data == DEST and test.args[1:] == (NUMBER, *bound) and item is RANK(*bound):
                return t.ONE
        return super()._len(value)

    def statement(self, node: ast.stmt) -> Flow:
        """Execute one statement. An assignment may contain `:=` in the parts that always run."""
        self.scope.testing = self.path if isinstance(node, ast.Assign) else None
        return super().statement(node)

    def handlers(self, model: Model, handler: Handler, found: Protocol) -> list[tuple[Handler, MethodRun]]:
        """Compute the handler's moves from its method, and `split` it."""
        handler.moves = list(moves_of(self, model, handler, found))
        return self.split(handler, found)

    def split(self, handler: Handler, found: Protocol) -> list[tuple[Handler, MethodRun]]:
        """Return the handler with this interpreter. A subclass may move parts of its steps into further handlers."""
        return [(handler, self)]


def lift_protocol(model: Model, load: str, interpreter: type[MethodRun] = MethodRun) -> Protocol:
    """Translate a model under a load. Raises Unsupported, with the file and line of the offending code."""
    require_causal_steps(model)
    found = Protocol()
    for _ in range(10):  # an empty queue shows its shape only after some steps, and cannot be read until then
        before, runs, errors = (found.state, found.control, list(found.signals), found.relays), [], []
        for name, kind in _methods(found):
            handler = Handler(name, kind, place_of(getattr(model, name)))
            try:
                with located(handler.place):
                    for part in interpreter(load, handler.place).handlers(model, handler, found):
                        runs.append(part)
                        widen(found, part[0].moves)
            except Outside as error:
                if name == "start":
                    raise
                errors.append(error)
        if before == (found.state, found.control, found.signals, found.relays):
            break
    else:
        raise Outside("the state grows deeper with each step", shapes.STORABLE).at(handler.place)
    if errors or found.control is None:
        raise errors[0] if errors else Outside("no step transmits a Packet", "send one").at(place_of(model.send))
    for handler, run in runs:
        for move in handler.moves:
            with located(handler.place), run.assuming(move.guard):
                move.cells = list(shapes.cells(found.state, move.state, STATE, run.need))
                move.transmissions = [_transmission(run, found, one) for one in v.branches(move.packets)]
                move.deliveries = [_delivery(run, one) for one in v.branches(move.delivered)]
                run.need(t.not_(v.several(move.deliveries)), ONE_DELIVERY)
        handler.obligations, handler.choices = run.obligations, list(run.choices.made.values() if run.choices else ())
        found.handlers.append(handler)
    return found


def _methods(found: Protocol) -> Iterator[tuple[str, int | None]]:
    yield from (("start", None), ("send", None))
    if found.control is not None:
        yield "receive", None
    yield from ((SIGNAL, kind) for kind in range(len(found.signals)))
    yield "internal", None


def moves_of(run: Interpreter, model: Model, handler: Handler, found: Protocol, path: str = STATE) -> Iterator[Move]:
    """Execute a method on an arbitrary state, whose functions are named by `path`, and yield its moves."""
    method = run.attribute(model, handler.name)
    if handler.name == "start":
        run.choices = None
        yield Move((), t.TRUE, run.call(method, [RANK(ME), t.COUNT], {}))
        return
    given = [shapes.generic(found.state, path)]
    if handler.kind is not None:
        if not defines(model, SIGNAL):
            raise Outside("the model transmits signals and takes none", "define `signal`").at(place_of(model.receive))
        control = _with_true_messages(shapes.generic(found.signals[handler.kind], SIGNAL))
        given.append(Row(Signal, (RANK(FROM), RANK(ME), control)))
    elif handler.name == "receive" and found.relays:
        given.append(Row(Packet, (RANK(FROM), *packet(found.control, ME).items[1:])))
    elif handler.name != "internal":
        given.append(message(ME, NUMBER) if handler.name == "send" else packet(found.control, ME))
    answers, answer = v.optional(run.call(method, given, {}))
    with run.assuming(answers):
        steps = v.pair() if answer is None else v.pair(answer) if v.is_a(answer, Step) else run.items(answer)
    for bound, test, step, _ in v.branches(steps):
        with run.assuming(t.and_(answers, test)):
            if not v.is_a(step := run.present(step), Step):
                raise Outside(f"the method gives {v.noun(step)}", "return a Step, or None while it has to wait")
            state, (packets, delivered, depends_on, _) = step.items[0], map(run.present, step.items[1:])
        if depends_on is not None or not v.is_a(packets, tuple) or not v.is_a(delivered, tuple):
            raise Outside("the step is not Step(state, tuple of packets, tuple of messages)", "write it so")
        yield Move(bound, t.and_(answers, test), state, packets, delivered)


def widen(found: Protocol, moves: list[Move]) -> None:
    """Widen the protocol's shapes to cover everything that these moves store and transmit."""
    for move in moves:
        found.state = shapes.join(found.state, shapes.shape_of(move.state, FIXED))
        for one in (branch.item for branch in v.branches(move.packets)):
            if v.is_a(one, Signal):
                found.kind_of(one.items[2])
            elif v.is_a(one, Packet):
                found.relays |= v.is_a(one.items[2], Message) and one.items[2].items[0] is RANK(SENDER)
                found.control = shapes.join(found.control, shapes.shape_of(one.items[3]))
            else:
                raise Outside(f"the step transmits {v.noun(one)}", "transmit Packets and Signals")
    if shapes.has_queue(found.control):
        raise Outside("a copy carries a tuple of varying length", shapes.STORABLE)


def _process(value: Value, role: str) -> Term:
    found = t.as_process(value) if isinstance(value, Term) else None
    if found is None or found[1]:
        raise Outside(f"{role} is a computed number", "take it from a message, a packet or a loop over all")
    return found[0]


def _identity(value: Value) -> tuple[Term, Term]:
    if not v.is_a(value, Message) or confusable(value, message(ME, NUMBER)):
        raise Outside(f"{v.noun(value)} stands in the place of a message", "pass the Message on as it was given")
    return _process(value.items[0], "the sender of a message"), v.number(value.items[1])


def _with_true_messages(value: Value) -> Value:
    """Return the value in which each Message outside collections has the destinations with which it was sent."""
    if v.is_a(value, Message):
        return message(*_identity(value))
    return Row(value.kind, tuple(map(_with_true_messages, value.items))) if isinstance(value, Row) else value


def _transmission(run: Interpreter, found: Protocol, branch: Branch) -> Transmission:
    with run.assuming(branch.test):
        sender, to, *copy = map(run.present, branch.item.items[:-1])
        control, to = branch.item.items[-1], run.process(v.number(to), "the receiver of a packet is a process")
        run.need(v.equal(sender, RANK(ME)), "a packet has this process as its sender")
        if copy:
            named, number = _identity(copy[0])
            origin = named if found.relays else ME
            goes = t.TRUE if found.relays else DEST(ME, number, to)
            run.need(t.and_(v.equal(copy[0], message(origin, number)), goes), OWN_COPIES)
            if named in branch.bound:  # the obligation implies the equation, which spares Z3 a quantifier
                branch = branch._replace(test=t.and_(branch.test, t.eq(named, origin)))
            return Transmission(
                branch, to, list(shapes.cells(found.control, control, CONTROL, run.need)), number, origin
            )
        run.need(v.equal(control, _with_true_messages(control)), "a message in a signal is unchanged")
        kind = found.kind_of(control)
        cells = list(shapes.cells(found.signals[kind], control, SIGNAL, run.need))
        if sum(not cell.symbol.takes for cell in cells) != len(shapes.Entries(set, found.signals[kind]).keys()):
            raise Outside("a signal has a set whose entries have no numbers", "use a tuple, or truth values")
        return Transmission(branch, to, cells, kind=kind)


def _delivery(run: Interpreter, branch: Branch) -> Branch:
    with run.assuming(branch.test):
        identity = _identity(item := run.present(branch.item))
        run.need(v.equal(item, message(*identity)), "a delivered message is unchanged")
    return branch._replace(item=v.pair(*identity))


def layout(shape: Shape, numbers: Iterator[str]) -> str:
    """Format a kind of signal, such as ("ack", t), with these names for its numbers."""
    if isinstance(shape, Fields):
        parts = [layout(part, numbers) for part in shape.parts]
        while parts[-2:] == ["...", "..."]:
            parts.pop()
        return ".".join(parts[:2]) if shape.kind is Message else f"({', '.join(parts)})"
    if isinstance(shape, shapes.Scalar) and shape.is_key:
        return next(numbers)
    return repr(shape.value) if isinstance(shape, Fixed) else "..."
