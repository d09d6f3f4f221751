"""Translates a model with buffers, relays or signals into formulas.

Any step of such a model may transmit copies (a message to one destination) and signals (control messages), and deliver
a message. Each method becomes a `Handler`, and each step that it can return becomes a `Move`. A shape is the inferred
type of a stored value, and a cell defines one SMT function of it. A `Branch` is a comprehension `item for bound if
test`. ME takes the step; the copy that it receives is message NUMBER of SENDER.

`translate_protocol` executes each method on an arbitrary state and an arbitrary message, copy or signal. These need
shapes, which depend on what the methods store and transmit. So it repeats that, and *widens* the shapes to cover the
results, until nothing changes. Then it encodes the state, the packets and the deliveries of each move as cells. An
*obligation* is a side condition, such as "the dict has the key", that the proof must establish.
"""

from __future__ import annotations

import ast
from collections.abc import Iterator
from contextlib import suppress
from dataclasses import dataclass, field
from functools import partial
from typing import Any, NamedTuple

from precede.models import Message, Model, Packet, Signal, Step
from ..smt import terms as smt
from ..smt.terms import PROCESS, RANK, Term
from . import shapes
from . import values as sym
from .algorithm import (
    CONTROL,
    DEST,
    MAX_WIDENINGS,
    ME,
    NUMBER,
    PROCESS_CONSTANTS,
    SENDER,
    STATE,
    locate_errors,
    overrides,
    require_supported_model,
    source_location,
    step_sequences,
    symbolic_message,
    symbolic_packet,
    track_inputs,
    widen_sharing,
)  # fmt: skip
from .bookkeeping import require_tracked, tracking_used_fields, untrack_initial, untrack_stored
from .heap import Sharing, map_parts
from .interpreter import Interpreter
from .item_order import HeadChoice, HeadChoices
from .operators import UNKNOWN_KEYS, Obligation
from .preconditions import are_confusable
from .shapes import Cell, Fields, Fixed, Shape
from .statements import Flow
from .values import Branch, SymCollection, SymTuple, Unsupported, Value

SIGNAL, ITERATION = "signal", "a turn of the loop"
FROM = smt.variable("from", PROCESS)
"""The process that transmitted the signal, or the relayed copy, that ME takes."""
OWN_COPIES = "a step transmits its own messages to their destinations, or passes on the message that it receives"
ONE_DELIVERY = "a step delivers at most one message"
KEY_IS_NUMBER = "the key of a buffered message is its sender and its number"
MAX_SIGNAL_KINDS = 12
"""Each kind gets a handler of its own, and a signal that wraps the one received would make ever new kinds."""


class Transmission(NamedTuple):
    """One packet for each assignment to the variables of `branch` that satisfies its test; `cells` are its metadata.

    It is a copy of message `number` of `origin`, or else a signal; `kind` then indexes `SymbolicProtocol.signals`.
    """

    branch: Branch
    to: Term
    cells: list[Cell]
    number: Term = smt.ZERO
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
    packets: Value = sym.tuple_of()  # noqa: RUF009 (immutable)
    delivered: Value = sym.tuple_of()  # noqa: RUF009
    cells: list[Cell] = field(default_factory=list)
    transmissions: list[Transmission] = field(default_factory=list)
    deliveries: list[Branch] = field(default_factory=list)
    next_loop: Handler | None = None
    """The loop with which the same call of the method continues (see `buffer_loops`)."""


@dataclass(eq=False)
class Handler:
    """One translated method; `signal` has one for each `kind`. It is exact provided that the `obligations` hold."""

    name: str
    kind: int | None
    location: tuple[str, int]
    moves: list[Move] = field(default_factory=list)
    choices: list[HeadChoice] = field(default_factory=list)
    obligations: list[Obligation] = field(default_factory=list)

    @property
    def line(self) -> int:
        """The line at which the method or the loop begins."""
        _, line = self.location
        return line

    @property
    def enabled(self) -> Term:
        """The formula "the method returns a step"."""
        return smt.or_(*(smt.exists(move.bound, move.guard) for move in self.moves))


class Traffic(NamedTuple):
    """How messages travel, beyond one packet for each destination. The prover finds that out from random runs."""

    second_copies: bool = False
    """Whether a message may go to one process in several packets, and be passed on by any step."""
    batches: bool = False
    """Whether `receive` also delivers messages from the control information. This implies `second_copies`."""


SINGLE_COPIES = Traffic()


@dataclass
class SymbolicProtocol:
    """A translated model, with the shapes of its state, of the control information, and of each kind of signal.

    Signals are of one kind if they have the same strings and the same layout, as ("ack", 1) and ("ack", 2) do.
    """

    state: Any = None
    control: Any = None
    signals: list[Shape] = field(default_factory=list)
    handlers: list[Handler] = field(default_factory=list)
    relays: bool = False
    """Whether `receive` passes messages on. A copy may then go to a process that is no destination."""
    traffic: Traffic = SINGLE_COPIES
    is_stepwise: bool = False
    """Whether loop iterations are separate steps, as `translate_with_loops` makes them."""
    sharing: Sharing = field(default_factory=Sharing)
    written_slots: dict[tuple[str, int], set[str]] = field(default_factory=dict)
    """For the loop at each location, the slots (see `heap`) that it is known to change."""

    def summary(self) -> object:
        """Return all that the translation of a method depends on."""
        return self.state, self.control, list(self.signals), self.relays, self.sharing

    def handler(self, name: str, kind: int | None = None) -> Handler:
        """Return the handler of a method."""
        return next(one for one in self.handlers if (one.name, one.kind) == (name, kind))

    @property
    def loops(self) -> list[Handler]:
        """The handlers whose moves are single iterations of a loop."""
        return [one for one in self.handlers if one.name == ITERATION]

    def register_signal(self, control: Value) -> int:
        """Return the kind of a signal. Add a new kind, or widen the shape of a known one, as needed."""
        shape = shapes.infer_shape(control)
        for kind, known in enumerate(self.signals):
            with suppress(Unsupported):
                if not shapes.has_queue(joined := shapes.join(known, shape)) and not shapes.has_optional(joined):
                    self.signals[kind] = joined
                    return kind
        if shapes.has_queue(shape):
            raise Unsupported("a signal carries a list of varying length", "send a set, or one signal for each item")
        if shapes.has_optional(shape):
            raise Unsupported("a string in a signal varies", "create each kind of signal in its own branch of an `if`")
        if len(self.signals) == MAX_SIGNAL_KINDS:
            raise Unsupported(f"signals have more than {MAX_SIGNAL_KINDS} layouts", "do not put a signal into another")
        self.signals.append(shape)
        return len(self.signals) - 1


class MethodInterpreter(Interpreter):
    """The interpreter for one method of a model under a load (unicast, multicast or broadcast)."""

    def __init__(self, load: str, location: tuple[str, int]) -> None:
        super().__init__()
        self.load, self.location, self.choices = load, location, HeadChoices((ME, SENDER, NUMBER, FROM))

    def _len(self, value: Value, /) -> Value:
        """Evaluate `len`. Under unicast, the new message has exactly one destination."""
        if self.load == "unicast" and isinstance(value, SymCollection) and len(value.branches) == 1:
            bound, test, item, _ = value.branches[0]
            # This is the set of destinations as `symbolic_message` builds it.
            if test.data == DEST and test.args[1:] == (NUMBER, *bound) and item is RANK(*bound):
                return smt.ONE
        return super()._len(value)

    def set_item(self, owner: Value, key: Value, value: Value) -> None:
        """Execute `owner[key] = value`.

        Under broadcast, a buffer whose key is (sender, sequence number) almost always has the message's own number
        there. The formulas then use that number, which lets the invariant name the entry, and the proof confirms it.
        """
        if self.load == "broadcast" and sym.is_a(owner, dict) and _is_sequence_key(key, value):
            sender, number = key.items
            self.require(smt.eq(number, NUMBER), KEY_IS_NUMBER)
            key = SymTuple(key.kind, (sender, NUMBER))
        super().set_item(owner, key, value)

    def execute(self, node: ast.stmt) -> Flow:
        """Execute one statement. An assignment may contain `:=` in the parts that always run."""
        self.scope.test_path = self.path if isinstance(node, ast.Assign) else None
        return super().execute(node)

    def handlers(
        self, model: Model, handler: Handler, protocol: SymbolicProtocol
    ) -> list[tuple[Handler, MethodInterpreter]]:
        """Compute the handler's moves from its method, and `split` it."""
        handler.moves = list(execute_method(self, model, handler, protocol))
        return self.split(handler, protocol)

    def split(self, handler: Handler, protocol: SymbolicProtocol) -> list[tuple[Handler, MethodInterpreter]]:
        """Return the handler with this interpreter. A subclass may move parts of its steps into further handlers."""
        return [(handler, self)]


@tracking_used_fields
def translate_protocol(
    model: Model, load: str, interpreter: type[MethodInterpreter] = MethodInterpreter, traffic: Traffic = SINGLE_COPIES
) -> SymbolicProtocol:
    """Translate a model under a load. Raises Unsupported, with the file and line of the offending code."""
    require_supported_model(model)
    protocol = SymbolicProtocol(relays=traffic.second_copies, traffic=traffic)
    # An empty queue shows its shape only after some steps, and cannot be read until then. So only the errors of the
    # last round count.
    for _ in range(MAX_WIDENINGS):
        before, translated, errors = protocol.summary(), [], []
        for name, kind in _methods_to_translate(protocol):
            handler = Handler(name, kind, source_location(getattr(model, name)))
            try:
                with locate_errors(handler.location):
                    for part, run in interpreter(load, handler.location).handlers(model, handler, protocol):
                        translated.append((part, run))
                        widen_shapes(protocol, part.moves)
            except Unsupported as error:
                if name == "start":
                    raise
                errors.append(error)
        if before == protocol.summary():
            break
    else:
        raise Unsupported("the state grows deeper with each step", shapes.STORABLE_ADVICE).at(handler.location)
    if errors:
        raise sym.first_with_others(errors)
    if protocol.control is None:
        raise Unsupported("no step transmits a Packet", "send one").at(source_location(model.send))
    for handler, run in translated:
        for move in handler.moves:
            with locate_errors(handler.location), run.assuming(move.guard):
                if any(symbol.name.startswith(UNKNOWN_KEYS) for symbol in move.guard.symbols):
                    what = "a test goes through the keys of a defaultdict, to which reading adds"
                    raise Unsupported(what, "use a Counter, or send dict(...) of it")
                move.cells = list(shapes.to_cells(protocol.state, move.state, STATE, run.require))
                move.transmissions = [_build_transmission(run, protocol, one) for one in sym.branches(move.packets)]
                move.deliveries = [_build_delivery(run, one) for one in sym.branches(move.delivered)]
                if not (traffic.batches and handler.name == "receive"):
                    run.require(smt.not_(sym.has_several(move.deliveries)), ONE_DELIVERY)
        handler.obligations, handler.choices = run.obligations, list(run.choices.made.values() if run.choices else ())
        protocol.handlers.append(handler)
    return protocol


def _methods_to_translate(protocol: SymbolicProtocol) -> Iterator[tuple[str, int | None]]:
    """Yield (method, kind of signal) for each method whose arguments have a known shape by now."""
    yield from (("start", None), ("send", None))
    if protocol.control is not None:
        yield "receive", None
    yield from ((SIGNAL, kind) for kind in range(len(protocol.signals)))
    yield "internal", None


def execute_method(
    run: Interpreter, model: Model, handler: Handler, protocol: SymbolicProtocol, path: str = STATE
) -> Iterator[Move]:
    """Execute a method on an arbitrary state, whose functions are named by `path`, and yield its moves."""
    method = run.attribute(model, handler.name)
    if handler.name == "start":
        run.choices = None
        yield Move((), smt.TRUE, state := untrack_initial(run.call(method, [RANK(ME), smt.PROCESS_COUNT], {}), STATE))
        protocol.sharing = widen_sharing(protocol.sharing, smt.TRUE, **{STATE: state})
        return
    arguments = [shapes.arbitrary_value(protocol.state, path)]
    if handler.kind is not None:
        if not overrides(model, SIGNAL):
            error = Unsupported("the model transmits signals and takes none", "define `signal`")
            raise error.at(source_location(model.receive))
        control = _with_original_messages(shapes.arbitrary_value(protocol.signals[handler.kind], SIGNAL))
        arguments.append(SymTuple(Signal, (RANK(FROM), RANK(ME), control)))
    elif handler.name == "receive" and protocol.relays:
        _, to, message, control = symbolic_packet(protocol.control, ME).items
        arguments.append(SymTuple(Packet, (RANK(FROM), to, message, control)))
    elif handler.name != "internal":
        arguments.append(
            symbolic_message(ME, NUMBER) if handler.name == "send" else symbolic_packet(protocol.control, ME)
        )
    has_result, result = sym.split_optional(run.call(method, track_inputs(run, arguments, protocol.sharing), {}))
    with run.assuming(has_result):
        steps = sym.tuple_of()
        if result is not None:
            steps = sym.tuple_of(result) if sym.is_a(result, Step) else run.iterate(result)
    for bound, test, step, _ in sym.branches(steps):
        with run.assuming(smt.and_(has_result, test)):
            if not sym.is_a(step := run.unwrap(step), Step):
                what = f"the method gives {sym.describe(step)}"
                raise Unsupported(what, "return a Step, or None while it has to wait")
            state, *effects = step.items
            state = untrack_stored(state, protocol.state)
            packets, delivered, depends_on, _ = map(run.unwrap, map(require_tracked, effects))
        if depends_on is not None:
            raise Unsupported("the step has depends_on, and the order is not semantic", "leave it out")
        packets, delivered = step_sequences(packets, delivered)
        with run.assuming(smt.and_(has_result, test)):
            packets = map_parts(packets, partial(_unwrap_signal, run))
        yield Move(bound, smt.and_(has_result, test), state, packets, delivered)
        protocol.sharing = widen_sharing(protocol.sharing, smt.and_(has_result, test), **{STATE: state})
        for one in (b.item for b in sym.branches(packets) if sym.is_a(b.item, Packet, Signal)):
            control = {CONTROL if one.kind is Packet else SIGNAL: sym.field_of(one, "control")}
            protocol.sharing = widen_sharing(protocol.sharing, smt.TRUE, **control)


def _unwrap_signal(run: Interpreter, packet: Value, _name: str, branch: Branch | None) -> Value:
    """Require that no part of a signal is None here, if it may be elsewhere: each kind of signal has one layout."""

    def unwrap(part: Value, *_: Any) -> Value:
        return map_parts(part, unwrap) if isinstance(part := run.unwrap(part), SymTuple) else part

    with run.assuming(branch.test if branch else smt.TRUE):
        return unwrap(packet) if sym.is_a(packet, Signal) else packet


def widen_shapes(protocol: SymbolicProtocol, moves: list[Move]) -> None:
    """Widen the protocol's shapes to cover everything that these moves store and transmit."""
    for move in moves:
        protocol.state = shapes.join(protocol.state, shapes.infer_state_shape(move.state, PROCESS_CONSTANTS))
        for one in (branch.item for branch in sym.branches(move.packets)):
            if sym.is_a(one, Signal):
                protocol.register_signal(sym.field_of(one, "control"))
            elif sym.is_a(one, Packet):
                _, _, message, control = one.items
                protocol.relays |= sym.is_a(message, Message) and sym.field_of(message, "sender") is RANK(SENDER)
                protocol.control = shapes.join(protocol.control, shapes.infer_shape(control))
            else:
                raise Unsupported(f"the step transmits {sym.describe(one)}", "transmit Packets and Signals")
    if shapes.has_queue(protocol.control) and not protocol.traffic.second_copies:
        raise Unsupported("a copy carries a tuple of varying length", shapes.STORABLE_ADVICE)


def _is_sequence_key(key: Value, value: Value) -> bool:
    """Return whether the key is the sender and a number from the received copy, whose message the value holds."""
    if not sym.is_sequence(key) or len(key.items) != 2 or not all(isinstance(x, Term) for x in key.items):
        return False
    sender, number = key.items
    is_from_copy = number.sort == smt.INT and any(symbol.name.startswith(CONTROL) for symbol in number.symbols)
    has_message = any(one.items[:2] == (RANK(SENDER), NUMBER) for one in _messages_in(value))
    return is_from_copy and has_message and getattr(smt.as_process(sender), "process", None) is SENDER


def _as_process(value: Value, role: str) -> Term:
    found = smt.as_process(value) if isinstance(value, Term) else None
    if found is None or found.offset:
        raise Unsupported(f"{role} is a computed number", "take it from a message, a packet or a loop over all")
    return found.process


def _message_id(value: Value) -> tuple[Term, Term]:
    """Return the sender and the number of a symbolic Message. Raises Unsupported for any other value."""
    if not sym.is_a(value, Message) or are_confusable(value, symbolic_message(ME, NUMBER)):
        what = f"{sym.describe(value)} stands in the place of a message"
        raise Unsupported(what, "pass the Message on as it was given")
    sender, number, _ = value.items
    return _as_process(sender, "the sender of a message"), sym.to_int(number)


def _with_original_messages(value: Value) -> Value:
    """Return the value in which each Message outside collections has the destinations with which it was sent."""
    if sym.is_a(value, Message):
        return symbolic_message(*_message_id(value))
    return map_parts(value, lambda part, *_: _with_original_messages(part)) if isinstance(value, SymTuple) else value


def _messages_in(value: Value) -> list[Value]:
    """Return the Messages in a value, outside collections."""
    if sym.is_a(value, Message):
        return [value]
    return [one for part in value.items for one in _messages_in(part)] if isinstance(value, SymTuple) else []


def _build_transmission(run: Interpreter, protocol: SymbolicProtocol, branch: Branch) -> Transmission:
    """Convert one branch of a step's packets to a Transmission, and require that its packets are well formed."""
    with run.assuming(branch.test):
        sender, to, *message = map(run.unwrap, branch.item.items[:-1])
        control, to = branch.item.items[-1], run.process(sym.to_int(to), "the receiver of a packet is a process")
        run.require(sym.equal(sender, RANK(ME)), "a packet has this process as its sender")
        if message:  # a Packet; a Signal has no such field
            author, number = _message_id(message[0])
            origin = author if protocol.relays else ME
            is_dest = smt.TRUE if protocol.relays else DEST(ME, number, to)
            run.require(smt.and_(sym.equal(message[0], symbolic_message(origin, number)), is_dest), OWN_COPIES)
            if author in branch.bound:  # the obligation implies the equation, which spares Z3 a quantifier
                branch = branch._replace(test=smt.and_(branch.test, smt.eq(author, origin)))
            cells = list(shapes.to_cells(protocol.control, control, CONTROL, run.require))
            return Transmission(branch, to, cells, number, origin)
        for one in _messages_in(control):
            run.require(sym.equal(one, _with_original_messages(one)), "a message in a signal is unchanged")
        kind = protocol.register_signal(control)
        cells = list(shapes.to_cells(protocol.signals[kind], control, SIGNAL, run.require))
        # The functions without arguments must be exactly the numbers that identify a signal. A set whose entries have
        # no key would add one.
        if sum(not cell.symbol.takes for cell in cells) != len(shapes.Entries(set, protocol.signals[kind]).keys()):
            raise Unsupported("a signal has a set whose entries have no numbers", "use a tuple, or truth values")
        return Transmission(branch, to, cells, kind=kind)


def _build_delivery(run: Interpreter, branch: Branch) -> Branch:
    with run.assuming(branch.test):
        identity = _message_id(item := run.unwrap(branch.item))
        run.require(sym.equal(item, symbolic_message(*identity)), "a delivered message is unchanged")
    return branch._replace(item=sym.tuple_of(*identity))


def format_shape(shape: Shape, numbers: Iterator[str]) -> str:
    """Format a kind of signal, such as ("ack", t), with these names for its numbers."""
    if isinstance(shape, Fields):
        parts = [format_shape(part, numbers) for part in shape.parts]
        while parts[-2:] == ["...", "..."]:
            parts.pop()
        return ".".join(parts[:2]) if shape.kind is Message else f"({', '.join(parts)})"
    if isinstance(shape, shapes.Scalar) and shape.is_key:
        return next(numbers)
    return repr(shape.value) if isinstance(shape, Fixed) else "..."
