"""Executes one method of a model symbolically, on an arbitrary state and an arbitrary input, for the prover.

    def receive(self, state, packet):       one Move, with
        if packet.control > state.last:         the guard    not control > state.last
            return None                         the state    state.last + 1
        return Step(State(state.last + 1), (), (packet.message,))

Each Step that a method can return becomes a `Move` of its `Handler`. Meanwhile the `protocol` collects the shapes of
the state, of the control information, and of each kind of signal.
"""

import ast
from collections.abc import Callable, Iterator
from functools import partial
from typing import Any

from precede.models import Message, Model, Packet, Signal, Step
from ...smt import terms as smt
from ...smt.terms import DEST, RANK, Term
from .. import values as sym
from ..encoding import shapes
from ..encoding.shape_inference import infer_shape, infer_state_shape, join_shapes
from ..errors import Location, Unsupported, source_location
from ..evaluator import Evaluator, Extension, Flow, Proceed
from ..interpreter import Interpreter
from ..operations.iteration import iterate
from ..values import Branch, SymCollection, SymTuple, Value
from ..values.preconditions import are_confusable
from ..values.queue_heads import HeadChoices
from ..values.sites import map_parts
from . import model_interface
from .bookkeeping import require_tracked, untrack_initial, untrack_stored
from .handlers import Handler, Move, SymbolicProtocol
from .model_interface import CONTROL, FROM, ME, NUMBER, PROCESS_CONSTANTS, SENDER, SIGNAL, STATE, widen_sharing

KEY_IS_NUMBER = "the key of a buffered message is its sender and its number"
Translated = list[tuple[Handler, Evaluator]]
"""The handlers that a method has become, each with the evaluator that has its proof obligations."""
MethodTranslator = Callable[[Model, Handler, SymbolicProtocol], Translated]
"""Computes the moves of a handler from the model's method. It may put parts of them into further handlers."""


def translate_method(model: Model, handler: Handler, protocol: SymbolicProtocol, *extensions: Extension) -> Translated:
    """Compute the handler's moves, with each call of its method as a single step. This is a `MethodTranslator`."""
    evaluator = create_evaluator(protocol, handler.location, *extensions)
    handler.moves = list(execute_method(evaluator, model, handler, protocol))
    return [(handler, evaluator)]


def create_evaluator(protocol: SymbolicProtocol, location: Location, *extensions: Extension) -> Evaluator:
    """Return an evaluator for one method of the protocol. Earlier extensions get each operation first."""
    evaluator = Interpreter(protocol.translation, [*extensions, ModelMethod(protocol)], location)
    evaluator.head_choices = HeadChoices((ME, SENDER, NUMBER, FROM))
    return evaluator


def execute_method(
    evaluator: Evaluator, model: Model, handler: Handler, protocol: SymbolicProtocol, path: str = STATE
) -> Iterator[Move]:
    """Execute a method on an arbitrary state, whose SMT functions have names that begin with `path`; yield its moves.

    The `untrack_` functions leave out the fields that affect no step, such as statistics.
    """
    method = evaluator.attribute(model, handler.name)
    if handler.name == "start":
        evaluator.head_choices = None  # there is no stored queue yet whose first item could be chosen
        state = untrack_initial(evaluator.translation, evaluator.call(method, [RANK(ME), smt.PROCESS_COUNT], {}), STATE)
        yield Move((), smt.TRUE, state)
        protocol.sharing = widen_sharing(protocol.sharing, smt.TRUE, {STATE: state})
        return
    arguments = [shapes.arbitrary_value(protocol.state, path), *_arbitrary_input(model, handler, protocol)]
    result = evaluator.call(method, model_interface.track_inputs(evaluator, arguments, protocol.sharing), {})

    # A method returns None, one Step, or several. Each branch, `step for bound if test`, becomes one move.
    has_result, result = sym.split_optional(result)
    steps = sym.tuple_of()
    if result is not None:
        with evaluator.assuming(has_result):
            steps = sym.tuple_of(result) if sym.is_a(result, Step) else iterate(evaluator, result)
    for bound, test, step, _ in sym.branches(steps):
        guard = smt.and_(has_result, test)
        with evaluator.assuming(guard):
            state, packets, delivered = _split_step(evaluator, protocol, step)
        yield Move(bound, guard, state, packets, delivered)
        # Record where the new state or a packet may hold one mutable object twice; later steps must allow for that.
        protocol.sharing = widen_sharing(protocol.sharing, guard, {STATE: state})
        for packet in (branch.item for branch in sym.branches(packets) if sym.is_a(branch.item, Packet, Signal)):
            control = {model_interface.control_prefix(packet): sym.field_of(packet, "control")}
            protocol.sharing = widen_sharing(protocol.sharing, smt.TRUE, control)


class ModelMethod(Extension):
    """Adapts the evaluator to the methods of a protocol, given its `load` and its `traffic`."""

    def __init__(self, protocol: SymbolicProtocol) -> None:
        self.load, self.key_offset = protocol.load, protocol.traffic.key_offset

    def on_length(self, proceed: Proceed[Value], value: Value, /) -> Value:
        """Evaluate `len`. Under unicast, the new message has exactly one destination."""
        if self.load == "unicast" and isinstance(value, SymCollection) and len(value.branches) == 1:
            bound, test, item, _ = value.branches[0]
            # This is the set of destinations as `symbolic_message` builds it.
            if test.applies(DEST) and test.args[1:] == (NUMBER, *bound) and item is RANK(*bound):
                return smt.ONE
        return proceed(value)

    def on_set_item(self, proceed: Proceed[None], owner: Value, key: Value, value: Value) -> None:
        """Execute `owner[key] = value`.

        Under broadcast, a buffer whose key is (sender, sequence number) almost always has the message's own number
        there. The formulas then use that number, which lets the invariant name the entry, and the proof confirms it.
        """
        if self.load == "broadcast" and sym.is_a(owner, dict) and _is_sequence_key(key, value):
            sender, number = key.items
            self.evaluator.require(smt.eq(number, NUMBER), KEY_IS_NUMBER)
            key = SymTuple(key.kind, (sender, NUMBER))
        elif self.load == "broadcast" and _is_row(owner) and _is_sequence_key(sym.tuple_of(RANK(SENDER), key), value):
            self.evaluator.require(smt.eq(key, smt.plus(NUMBER, self.key_offset)), KEY_IS_NUMBER)
            key = smt.plus(NUMBER, self.key_offset)
        proceed(owner, key, value)

    def on_execute(self, proceed: Proceed[Flow], node: ast.stmt) -> Flow:
        """Execute one statement. An assignment may contain `:=` in the parts that always run."""
        # The evaluator accepts `:=` where the condition of the running code, `path`, is still the one noted here.
        self.evaluator.scope.test_path = self.evaluator.path if isinstance(node, ast.Assign) else None
        return proceed(node)


def _arbitrary_input(model: Model, handler: Handler, protocol: SymbolicProtocol) -> list[Value]:
    """Return the arguments that a method gets after the state: a signal, a new message or a packet, or none."""
    if handler.kind is not None:  # the index of a kind of signal
        if not model_interface.overrides(model, SIGNAL):
            error = Unsupported("the model transmits signals and takes none")
            raise error.at(source_location(model.receive))
        control = with_original_messages(shapes.arbitrary_value(protocol.signals[handler.kind], SIGNAL))
        return [SymTuple(Signal, (RANK(FROM), RANK(ME), control))]
    if handler.name == "internal":
        return []
    if handler.name == "send":
        return [model_interface.symbolic_message(ME, NUMBER)]
    packet = model_interface.symbolic_packet(protocol.control, ME)
    if protocol.relays:  # it need not come from the sender of its message
        return [SymTuple(Packet, (RANK(FROM), *packet.items[1:]))]
    return [packet]


def _split_step(evaluator: Evaluator, protocol: SymbolicProtocol, step: Value) -> tuple[Value, Value, Value]:
    """Return the state, the packets and the delivered messages of a Step. Raises Unsupported for a malformed one."""
    if not sym.is_a(step := evaluator.unwrap(step), Step):
        raise Unsupported(f"the method gives {sym.describe(step)}")
    state, *effects = step.items
    state = untrack_stored(evaluator.translation, state, protocol.state)
    packets, delivered, depends_on, _name = map(evaluator.unwrap, map(require_tracked, effects))
    if depends_on is not None:
        raise Unsupported("the step has depends_on, and the order is not semantic")
    packets, delivered = model_interface.step_sequences(packets, delivered)
    return state, map_parts(packets, partial(_unwrap_signal, evaluator)), delivered


def _unwrap_signal(evaluator: Evaluator, packet: Value, _name: str, branch: Branch | None) -> Value:
    """Replace each optional part of a signal by its value, with the obligation that it is not None here.

    Each kind of signal has one fixed layout, so it cannot have optional parts. Other packets stay as they are.
    """

    def unwrap(part: Value, *_: Any) -> Value:
        return map_parts(part, unwrap) if isinstance(part := evaluator.unwrap(part), SymTuple) else part

    with evaluator.assuming(branch.test if branch else smt.TRUE):
        return unwrap(packet) if sym.is_a(packet, Signal) else packet


def widen_shapes(protocol: SymbolicProtocol, moves: list[Move]) -> None:
    """Widen the protocol's shapes to cover everything that these moves store and transmit."""
    for move in moves:
        protocol.state = join_shapes(protocol.state, infer_state_shape(move.state, PROCESS_CONSTANTS))
        for packet in (branch.item for branch in sym.branches(move.packets)):
            if sym.is_a(packet, Signal):
                protocol.register_signal(sym.field_of(packet, "control"))
            elif sym.is_a(packet, Packet):
                _, _, message, control = packet.items
                # A packet with the message that was just received is a relay.
                protocol.relays |= sym.is_a(message, Message) and sym.field_of(message, "sender") is RANK(SENDER)
                protocol.control = join_shapes(protocol.control, infer_shape(control))
            else:
                raise Unsupported(f"the step transmits {sym.describe(packet)}")
    if shapes.has_queue(protocol.control) and not protocol.traffic.second_copies:
        raise Unsupported("a packet carries a tuple of varying length, and the model is not direct")


def _is_row(value: Value) -> bool:
    """Return whether the value may be the dict of the received message's sender, among those of all senders."""
    return sym.is_a(value, dict) and any(origin.indexes == (SENDER,) for origin in sym.origins_of(value))


def _is_sequence_key(key: Value, value: Value) -> bool:
    """Return whether the key is the sender and a number from the received copy, whose message the value holds."""
    if not sym.is_sequence(key) or len(key.items) != 2 or not all(isinstance(x, Term) for x in key.items):
        return False
    sender, number = key.items
    is_from_copy = number.sort == smt.INT and any(symbol.name.startswith(CONTROL) for symbol in number.symbols)
    has_message = any(message.items[:2] == (RANK(SENDER), NUMBER) for message in messages_in(value))
    process_number = smt.as_process(sender)
    return is_from_copy and has_message and process_number is not None and process_number.process is SENDER


def message_id(value: Value) -> tuple[Term, Term]:
    """Return the sender and the number of a symbolic Message. Raises Unsupported for any other value."""
    if not sym.is_a(value, Message) or are_confusable(value, model_interface.symbolic_message(ME, NUMBER)):
        raise Unsupported(f"{sym.describe(value)} stands in the place of a message")
    sender, number, _ = value.items
    if not (isinstance(sender, Term) and sender.applies(RANK)):
        raise Unsupported("the sender of a message is a computed number")
    return smt.process_of(sender), sym.to_int(number)


def with_original_messages(value: Value) -> Value:
    """Return the value in which each Message outside collections has the destinations with which it was sent."""
    if sym.is_a(value, Message):
        return model_interface.symbolic_message(*message_id(value))
    return map_parts(value, lambda part, *_: with_original_messages(part)) if isinstance(value, SymTuple) else value


def messages_in(value: Value) -> list[Value]:
    """Return the Messages in a value, outside collections."""
    if sym.is_a(value, Message):
        return [value]
    if not isinstance(value, SymTuple):
        return []
    return [message for part in value.items for message in messages_in(part)]
