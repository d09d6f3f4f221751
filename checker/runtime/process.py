"""Calls a model for one process, with the checker's meaning.

A call gets its own copy of the state, a packet is a snapshot, and nothing changes until a step is taken.

The model's methods `send`, `receive`, `signal` and `internal` return the possible `Step`s. Each is validated and frozen
as an `Outcome`, which the caller may then `take`. A user's model may change its state in place, so such a state is kept
as bytes, and decoded for each call.

With a long buffer in the state, those copies would take quadratic time. So a state with many messages is changed *in
place*, and only the calls since its last snapshot are noted. If a call has got that state and no step of it is taken,
the noted calls are repeated on the snapshot.
"""

import copy
from collections.abc import Iterable, Iterator
from dataclasses import dataclass, field
from itertools import islice
from traceback import extract_tb
from typing import Any, NamedTuple

from precede.models import Message, Model, Packet, Signal, Step
from precede.models.gk import GKAlgorithm
from .algorithms import is_built_in
from .codec import Codec, UnsupportedValue
from .errors import AlgorithmError

MAX_INTERNAL_ALTERNATIVES = 200
"""As many as the checker accepts."""
MIN_MESSAGES_IN_PLACE = 16
"""Copying a state with fewer messages costs little, and blames an unsupported value on the call that has made it."""


class Call(NamedTuple):
    """A call of the model that can be repeated. Its alternative `choice` has `delivered` these messages.

    `control` has the bytes of the control information of a packet or signal, since the model may change that.
    """

    method: str
    argument: Any = None
    control: bytes | None = None
    depends_on: int | None = None
    choice: int = 0
    delivered: tuple[Message, ...] = ()


@dataclass(slots=True)
class Transmission:
    """A packet of a step. `message` is None for a signal, `control` is flattened, and `carried` the messages in it."""

    to: int
    message: Message | None
    control: Any
    carried: list[Message]


@dataclass(slots=True)
class Outcome:
    """A snapshot of a step. A state that is not immutable is kept only in `packed_state`.

    `is_atomic` says that the model delivers the messages as a set, without an order. `choice` is the index of an
    internal step among those that were possible. `message_count` counts the messages in the state. With a `call`, the
    step was made in place, and `state` is no snapshot.
    """

    state: Any
    packed_state: bytes | None
    transmissions: list[Transmission]
    delivered: tuple[Message, ...]
    is_atomic: bool
    choice: int = 0
    message_count: int = field(default=0, compare=False)
    call: Call | None = None


class Process:
    """The state of the model at process `me`. All methods raise AlgorithmError if the model fails."""

    _state: Any
    _packed_state: bytes | None
    _message_count: int
    """These three are the last snapshot, as in `Outcome`."""

    def __init__(self, model: Model, codec: Codec, me: int, processes: int) -> None:
        self.model, self._codec, self._me = model, codec, me
        self._members = range(1, processes + 1)
        self._is_built_in = is_built_in(model)
        """The values of a built-in model are immutable, and tests show that it keeps the contract."""
        self._is_checked_as_direct = model.direct and not self._is_built_in
        """Whether each step is checked against the model's claim to have no buffers, relays or signals."""
        self._is_built_in_direct = self._is_built_in and model.direct and not model.semantic
        self.has_internal_steps = not model.direct and type(model).internal is not Model.internal
        self._dependency: int | None = None
        """During a send of a semantic model: the event on which the message must depend."""
        self._may_call_in_place = not model.direct and not self._is_built_in
        self._calls_since_snapshot: list[Call] = []
        """The calls in place since the last snapshot."""
        self._working_state: Any = None
        """The state after those calls; None if there are none, or if it may have been changed since."""
        if self._is_built_in and isinstance(model, GKAlgorithm):
            # gk builds one alternative of a send for each earlier event, which takes ever longer. Only one is wanted.
            self.model = copy.copy(model)
            vars(self.model)["dependencies"] = lambda state: (self._dependency,)
        try:
            state = model.start(me, processes)
            if state is None or isinstance(state, Step):
                raise self._error("start", "must return the initial state")
            self._keep_snapshot(state)
        except Exception as error:
            raise self._explain("start", error) from error

    def send(self, message: Message, depends_on: int | None) -> Outcome | None:
        """Return a step that sends `message`; None if the model does not let it be sent now.

        For a semantic model, `depends_on` is the number of the latest event on which the message depends, or 0.
        """
        self._dependency = depends_on
        try:
            outcome = self._find_first("send", message)
        finally:
            self._dependency = None
        if outcome and self._is_checked_as_direct:
            receivers = [sent.to for sent in outcome.transmissions if sent.message == message]
            is_one_each = len(outcome.transmissions) == len(message.dests) and message.dests == set(receivers)
            if outcome.delivered or not is_one_each:
                raise self._error(
                    "send", "must transmit one packet to each destination, or the model say direct = False"
                )
        return outcome

    def receive(self, packet: Packet | Signal) -> Outcome | None:
        """Return a step that takes `packet`, which the model may change; None while it has to wait."""
        if isinstance(packet, Signal):
            return self._find_first("signal", packet)
        outcome = self._find_first("receive", packet)
        if outcome and self._is_checked_as_direct and (outcome.transmissions or outcome.delivered != (packet.message,)):
            raise self._error("receive", "must only deliver the packet's message, or the model say direct = False")
        return outcome

    def list_internal_steps(self) -> Iterator[Outcome]:
        """Yield the steps that the process may take by itself now."""
        return self.list_steps("internal")

    def list_internal_steps_in_place(self) -> Iterator[Outcome]:
        """Like `list_internal_steps`, but the steps may share one state: take only the latest, and compare none."""
        return self._call_in_place(Call("internal")) if self._is_in_place else self.list_internal_steps()

    def list_steps(self, method: str, *arguments: Any, depends_on: int | None = None) -> Iterator[Outcome]:
        """Yield the alternatives of a method of the model; with `depends_on`, only those that depend on that event."""
        self._dependency = depends_on
        try:
            result = getattr(self.model, method)(self._copy_state(), *arguments)
            steps = () if result is None else self._as_steps(method, result)
            if depends_on is not None:
                steps = (step for step in steps if not isinstance(step, Step) or step.depends_on == depends_on)
            for choice, step in enumerate(islice(steps, MAX_INTERNAL_ALTERNATIVES)):
                outcome = self._snapshot_step(method, step)
                outcome.choice = choice
                yield outcome
        except Exception as error:
            raise self._explain(method, error) from error
        finally:
            self._dependency = None

    def take(self, outcome: Outcome) -> None:
        """Go to the state of a step that was found in the current state."""
        if outcome.call:
            self._calls_since_snapshot.append(outcome.call)
            self._working_state = outcome.state
        else:
            self._state, self._packed_state = outcome.state, outcome.packed_state
            self._message_count = outcome.message_count

    def changes_state(self, outcome: Outcome) -> bool:
        """Return whether a step that was found in the current state leads to another."""
        return (outcome.packed_state, outcome.state) != (self._packed_state, self._state)

    def pack_state(self) -> bytes:
        """Return the state as bytes, for `restore_state`."""
        self._update_snapshot()
        return self._packed_state or self._codec.pack_state(self._state, self._codec.flatten(self._state))

    def restore_state(self, data: bytes) -> None:
        """Go to a state that `pack_state` has returned."""
        self._keep_snapshot(self._codec.decode(data))

    def list_kept_messages(self) -> list[Message]:
        """Return the messages that the state holds."""
        if self._calls_since_snapshot:
            self._update_snapshot()
        else:
            self._codec.flatten(self._copy_state())
        return self._codec.messages  # both ways have flattened the state, which lists them

    # Snapshots, and calls in place

    def _copy_state(self) -> Any:
        if self._calls_since_snapshot:
            self._update_snapshot()
        return self._state if self._packed_state is None else self._codec.decode(self._packed_state)

    @property
    def _is_in_place(self) -> bool:
        return self._may_call_in_place and self._message_count >= MIN_MESSAGES_IN_PLACE

    def _call_in_place(self, call: Call) -> Iterator[Outcome]:
        """Yield the steps of a call. A snapshot is due when it costs no more than a constant for each noted call."""
        try:
            is_snapshot_due = self._working_state is None or len(self._calls_since_snapshot) >= self._message_count
            state = self._copy_state() if is_snapshot_due else self._working_state
            self._working_state = None  # the call may change it; only `take` makes it valid again
            for choice, step in enumerate(islice(self._make_call(call, state), MAX_INTERNAL_ALTERNATIVES)):
                outcome = self._snapshot_step(call.method, step, copies_state=False)
                outcome.choice, outcome.call = choice, call._replace(choice=choice, delivered=outcome.delivered)
                yield outcome
        except Exception as error:
            raise self._explain(call.method, error) from error

    def _make_call(self, call: Call, state: Any) -> Iterable[Any]:
        argument = call.argument
        if call.control is not None:
            argument = argument._replace(control=self._codec.decode(call.control))
        method = getattr(self.model, call.method)
        result = method(state) if argument is None else method(state, argument)
        steps = () if result is None else self._as_steps(call.method, result)
        return steps if call.depends_on is None else self._select_dependent(steps, call.depends_on)

    def _update_snapshot(self) -> None:
        """Let the snapshot include the calls in place. The next call starts from a copy, as a repeated one does."""
        if self._calls_since_snapshot:
            try:
                self._keep_snapshot(self._repeat_calls() if self._working_state is None else self._working_state)
            except Exception as error:
                raise self._explain(self._calls_since_snapshot[-1].method, error) from error

    def _repeat_calls(self) -> Any:
        state = self._state if self._packed_state is None else self._codec.decode(self._packed_state)
        for call in self._calls_since_snapshot:
            step = next(islice(self._make_call(call, state), call.choice, None), None)
            if step is None or set(step.delivered) != set(call.delivered):
                raise self._error(call.method, "returns another step for the same state, so it is not deterministic")
            state = step.state
        return state

    def _keep_snapshot(self, state: Any) -> None:
        self._state, self._packed_state, self._message_count = self._snapshot_state(state)
        self._calls_since_snapshot, self._working_state = [], None

    # Calling the model, and validating its steps

    def _find_first(self, method: str, argument: Any) -> Outcome | None:
        """Return the first alternative. The checker covers all of them, so any will do."""
        try:
            if self._may_call_in_place and self._is_in_place:
                control = None if method == "send" else self._codec.pack(self._codec.flatten(argument.control))
                return next(self._call_in_place(Call(method, argument, control, self._dependency)), None)
            result = getattr(self.model, method)(self._state if self._is_built_in else self._copy_state(), argument)
            if result is None:
                return None
            if self._is_built_in_direct and type(result) is list and result:
                result = result[0]
            # A short cut for most steps, in which there is nothing to copy or to check.
            if self._is_built_in_direct and type(result) is Step:
                state, packets, delivered, _, _ = result
                transmissions = self._snapshot_packets(method, packets) if packets else []
                return Outcome(state, None, transmissions, tuple(delivered), False)
            steps = self._as_steps(method, result)
            for step in steps if self._dependency is None else self._select_dependent(steps, self._dependency):
                return self._snapshot_step(method, step)
            return None
        except Exception as error:
            raise self._explain(method, error) from error

    def _select_dependent(self, steps: Iterable[Any], depends_on: int) -> Iterator[Any]:
        """Yield the alternatives of a send that have the wanted dependency."""
        is_enabled = False
        for step in steps:
            is_enabled = True
            if not isinstance(step, Step) or step.depends_on == depends_on:
                yield step
        if is_enabled:
            raise self._error("send", f"offers no step that depends on event {depends_on}")

    def _as_steps(self, method: str, result: Any) -> Iterable[Any]:
        if type(result) is list:
            return result
        if isinstance(result, Step):
            return (result,)
        if not isinstance(result, Iterable):
            raise self._error(method, "must return a Step, several of them, or None")
        return result

    def _snapshot_step(self, method: str, step: Any, copies_state: bool = True) -> Outcome:
        if not isinstance(step, Step):
            raise self._error(method, "must return a Step, several of them, or None")
        state, packets, delivered, _, _ = step
        is_atomic = type(delivered) is not tuple and isinstance(delivered, set | frozenset)
        delivered = tuple(delivered)
        for message in delivered:
            if not isinstance(message, Message) or self._me not in message.dests:
                raise self._error(method, f"delivers {message!r:.60}, which is no message to {self._me}")
        transmissions = self._snapshot_packets(method, packets) if packets else []
        if self._is_built_in or not copies_state:
            return Outcome(state, None, transmissions, delivered, is_atomic)
        state, packed_state, message_count = self._snapshot_state(state)
        return Outcome(state, packed_state, transmissions, delivered, is_atomic, message_count=message_count)

    def _snapshot_packets(self, method: str, packets: Iterable[Any]) -> list[Transmission]:
        transmissions: list[Transmission] = []
        tree = None
        for packet in packets:
            if isinstance(packet, Packet) and isinstance(packet.message, Message):
                sender, to, message, control = packet
            elif isinstance(packet, Signal):
                message, (sender, to, control) = None, packet
            else:
                raise self._error(method, f"transmits {packet!r:.60}: give Signals, and Packets with one Message each")
            if sender != self._me or to not in self._members:
                raise self._error(method, f"transmits from {sender!r} to {to!r}, at process {self._me}")
            if not transmissions or control is not tree:  # an immutable value is its own tree, and is often repeated
                tree = self._codec.flatten(control)
            transmissions.append(Transmission(int(to), message, tree, self._codec.messages))
        return transmissions

    def _snapshot_state(self, state: Any) -> tuple[Any, bytes | None, int]:
        """Return `state`, `packed_state` and `message_count` as in `Outcome`: one of the first two is None."""
        tree = self._codec.flatten(state)
        if self._codec.mutables and not self._is_built_in:
            return None, self._codec.pack_state(state, tree), len(self._codec.messages)
        return state, None, len(self._codec.messages)

    def _error(self, method: str, what: str) -> AlgorithmError:
        return AlgorithmError(f"{type(self.model).__name__}.{method} {what}")

    def _explain(self, method: str, error: Exception) -> AlgorithmError:
        if isinstance(error, AlgorithmError):
            return AlgorithmError(str(error))
        if isinstance(error, UnsupportedValue):
            return self._error(method, f"returns a state or packet that holds {error}")
        place = extract_tb(error.__traceback__)[-1]
        where = f"line {place.lineno} of {place.filename}"
        return self._error(method, f"raised {type(error).__name__}: {error!s:.200} ({where})")
