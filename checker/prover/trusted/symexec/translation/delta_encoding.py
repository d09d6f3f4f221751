"""Supports models with delta encoding: a packet carries only what has changed since the last one on its channel.

The receiver stores a value for each sender, and updates it from each copy. If copies arrive in FIFO order, that value
depends only on what the sender has transmitted, so the sender can compute it too. `DecodingModel` adds that computation
to the model: each copy also carries the full value, so the prover's invariant can describe single copies.

For example, a copy may carry only the changed entries of a vector clock, and `receive` compute:

    clock = merge(state.last_from[sender], packet.control)  # which it stores as the new last_from[sender]

1. The module `decoders` finds that expression, the `Decoder`, among those that `receive` evaluates.
2. `DecodingModel` lets the sender evaluate it too, and attach the result to the copy as *ghost data*: data for the
   proof, on which no step of the model depends.
3. The wrapped model is translated with `_ReadDecoded`, which reads that result where `receive` has the expression.

One field, which only `receive` changes, must hold the rebuilt values. The channel must be `fifo-delivery`, or `fifo` if
no packet waits. That the receiver rebuilds the sender's value is tested, and not proved.
"""

import ast
from collections.abc import Iterator
from dataclasses import dataclass
from typing import Any, NamedTuple

from precede.models import Message, Model, Packet, Signal, Step, Steps
from ...smt.solver import is_valid
from .. import values as sym
from ..encoding import shapes
from ..errors import Unsupported, source_location
from ..evaluator import Extension, Proceed
from ..values import Value
from ..values.preconditions import mutable_depth
from .decoders import Decoder, decode_concretely, find_decoders, per_sender_fields
from .handlers import Handler, SymbolicProtocol
from .methods import translate_method
from .model_interface import NUMBER, SENDER, STATE
from .protocol import translate_protocol

clear_decoded_values = decode_concretely.cache_clear


def add_decoded_values(
    model: Model, protocol: SymbolicProtocol, load: str, channel: str
) -> tuple[DecodingModel, SymbolicProtocol] | None:
    """Return the wrapped model with its formulas; None unless the model decodes copies that arrive in order.

    `protocol` has the formulas of the model itself. `load` is "unicast", "multicast" or "broadcast". `channel` is the
    network's guarantee: with "fifo" copies arrive in order, and with "fifo-delivery" they are also delivered in order.
    """
    # Over FIFO channels, `receive` gets the copies in order only if it never leaves one waiting.
    in_order = channel == "fifo-delivery" or (channel == "fifo" and is_valid(protocol.handler("receive").enabled))
    sends_at_once = all(map(_sends_at_once, protocol.handlers))
    values = sym.tuple_of(*(shapes.arbitrary_value(x, STATE) for x in (protocol.state, protocol.control)))
    # The state and the control information must be immutable, since the wrapper keeps references to their parts.
    if mutable_depth(values) or not (in_order and sends_at_once and any(per_sender_fields(protocol))):
        return None
    size = protocol.translation.size
    try:
        for decoder in find_decoders(model, load, size):
            extended = DecodingModel(model, decoder, decoder.index)
            formulas = translate_protocol(
                extended, load, lambda *method: translate_method(*method, _ReadDecoded()), size=size
            )
            for handler in formulas.handlers:
                handler.location = source_location(getattr(model, handler.name))
            return extended, formulas
    except Unsupported:
        return None
    return None


def _sends_at_once(handler: Handler) -> bool:
    """Return whether `send` transmits only copies of the new message, or another method only signals."""
    transmissions = [transmission for move in handler.moves for transmission in move.transmissions]
    if handler.name == "send":
        return all(transmission.number is NUMBER for transmission in transmissions)
    return all(transmission.kind is not None for transmission in transmissions)  # only a signal has a kind


class ExtendedState(NamedTuple):
    """The model's state and, for each receiver, the value that it will decode from the last copy to it."""

    state: Any
    rebuilt_by: tuple[Any, ...]


class ExtendedControl(NamedTuple):
    """The control information as it is sent, and the value that the receiver decodes from it."""

    sent: Any
    rebuilt: Any


def _alternatives(steps: Any) -> Iterator[Step]:
    """Yield the steps in the result of a method: None, one Step, or several."""
    if steps is not None:
        yield from _as_steps(steps)


def _as_steps(steps: Any) -> Any:
    """Wrap a single Step in a tuple. It is a function of its own so that `_ReadDecoded` can replace it."""
    return (steps,) if isinstance(steps, Step) else steps


@dataclass(frozen=True)
class DecodingModel(Model):
    """A wrapper that takes exactly the steps of `inner`. The data that it adds to states and copies is ghost data."""

    direct = False

    inner: Model
    decoder: Decoder
    index: int
    """The position in the inner state of the field with a value for each sender, as `last_from` above. It repeats
    `decoder.index`, since the methods are executed symbolically, and cannot read a Decoder."""

    def decode(self, before: Any, packet: Packet, processes: int) -> Any:
        """Return the value that the receiver decodes from a copy."""
        return decode_concretely(self.decoder, before, packet, processes)

    def start(self, me: int, processes: int) -> ExtendedState:
        """Return the inner state, with each receiver's initial value for this process."""
        states: Any = [self.inner.start(d, processes) for d in range(1, processes + 1)]
        return ExtendedState(self.inner.start(me, processes), tuple(state[self.index][me - 1] for state in states))

    def send(self, state: ExtendedState, message: Message) -> Steps:
        """Send as `inner` does, and add the decoded value to each copy."""
        steps = _alternatives(self.inner.send(state.state, message))
        return [self._add_decoded_values(step, state.rebuilt_by) for step in steps]

    def _add_decoded_values(self, step: Any, old: tuple[Any, ...]) -> Step:
        """Attach to each packet the value that its receiver will decode, and remember it for the next packet.

        `old[d - 1]` is the value that process d decodes from the previous copy that this process has sent to it.
        """
        new = {p.to: self.decode(old[p.to - 1], p, len(old)) for p in step.packets}
        packets = tuple(p._replace(control=ExtendedControl(p.control, new[p.to])) for p in step.packets)
        rebuilt_by = tuple(new.get(d, x) for d, x in enumerate(old, 1))
        return Step(ExtendedState(step.state, rebuilt_by), packets, step.delivered)

    def _wrap_steps(self, state: ExtendedState, steps: Steps) -> Steps:
        """Return the steps of `inner`, each with the unchanged ghost data added to its state."""
        return [step._replace(state=state._replace(state=step.state)) for step in _alternatives(steps)]

    def receive(self, state: ExtendedState, packet: Packet) -> Steps:
        """Pass the copy to `inner` as it was originally sent."""
        return self._wrap_steps(state, self.inner.receive(state.state, packet._replace(control=packet.control.sent)))

    def signal(self, state: ExtendedState, signal: Signal) -> Steps:
        """Pass the signal to `inner`."""
        return self._wrap_steps(state, self.inner.signal(state.state, signal))

    def internal(self, state: ExtendedState) -> Steps:
        """Take the internal steps of `inner`."""
        return self._wrap_steps(state, self.inner.internal(state.state))


class _Replacement(NamedTuple):
    """If the expression `node` of `receive` has the value `decoded`, the value `rebuilt` on the copy stands for it."""

    node: ast.expr
    decoded: Value
    rebuilt: Value


class _ReadDecoded(Extension):
    """Reads the decoded value from the copy where `receive` would compute it.

    The two are equal because copies arrive in order: the receiver's old value is then the one that the sender has used.
    Python still computes the value, so each comparison of the formulas with Python tests that too.
    """

    _replaced: _Replacement | None = None

    def on_call(self, proceed: Proceed[Value], function: Value, args: list[Value], keywords: dict[str, Value]) -> Value:
        """Evaluate a call. Replace the helpers of `DecodingModel`, and set `_replaced` when `receive` begins."""
        if function is _as_steps:
            args = [self.evaluator.unwrap(args[0])]
            return sym.tuple_of(*args) if sym.is_a(args[0], Step) else args[0]
        if function is DecodingModel.decode:
            model, before, packet, *_ = args
            return model.decoder.decode_symbolically(before, packet)
        if function is DecodingModel.receive:
            model, state, packet = args
            *head, control = packet.items
            inner_state, _ = state.items  # an ExtendedState
            before = inner_state.items[model.index].at(SENDER)
            sent, rebuilt = control.items  # an ExtendedControl
            decoded = model.decoder.decode_symbolically(before, sym.tuple_of(*head, sent))
            self._replaced = _Replacement(model.decoder.node, decoded, rebuilt)
        return proceed(function, args, keywords)

    def on_evaluate(self, proceed: Proceed[Value], node: ast.expr) -> Value:
        """Evaluate an expression. The decoder's expression gives the value on the copy, if Z3 confirms its formula."""
        value = proceed(node)
        if self._replaced and node is self._replaced.node and is_valid(sym.equal(value, self._replaced.decoded)):
            return self._replaced.rebuilt
        return value
