"""Validates the return values of a model against the contract of precede.models, and converts steps to plain tuples.

A malformed step would otherwise fail deep inside a search, or give a wrong verdict. There is a `_validate_*` method for
each method of the model. It takes the result, mostly followed by the arguments of the call, and returns the result in
normal form, such as a tuple of distinct alternative `Step`s. A *direct* model has no buffers, relays or signals.
"""

from typing import Any

from precede.checker.support.environment import hide_environment
from precede.checker.support.errors import ModelError, ModelTooLarge
from precede.models import Fact, Joint, Message, Model, Packet, Signal, State, Step
from ..bounds import Bounds
from ..identity import deduplicate, freeze
from ..protocols import atomic, is_well_formed
from .object_identity import ObjectIdentity
from .snapshots import MAX_ALTERNATIVES
from .values import type_with_article

SIGNAL_METHOD = "a method signal(self, state, signal) that returns a Step"


class ContractChecker:
    """Validators for the return values of one model under given bounds. Each raises ModelError, with one line.

    This is the base class of `ModelCalls`, which sets the attributes and calls the validators.
    """

    model: Model
    bounds: Bounds
    identity: ObjectIdentity | None
    """None unless the model may tell equal objects apart."""
    _name: str
    """The name of the model's class, with which each error begins."""
    _is_plainly_direct: bool
    """Whether the model is direct and not semantic."""
    _may_buffer: bool
    """Whether it is neither direct nor semantic."""
    _valid_facts: set[Fact]
    """The facts that have passed `_validate_facts`, and need no second test."""

    def _error(self, what: str) -> ModelError:
        return ModelError(f"{self._name}.{what}")

    def _validate_start(self, result: State, process: int, processes: int) -> State:
        if result is None:
            raise self._error("start returns None: return the initial state")
        if isinstance(result, Step):
            raise self._error("start returns a Step: return the initial state alone")
        return result

    def _as_steps(self, method: str, result: Any) -> tuple[Step, ...]:
        """Normalise the result of a model's `method` (None, a `Step`, or several alternatives) to a tuple."""
        if result is None:
            return ()
        if type(result) is tuple and len(result) == 1 and type(result[0]) is Step:
            result = result[0]
        if isinstance(result, Step):
            return (result if type(result.delivered) is tuple else self._with_atomic_delivery(method, result),)
        if not isinstance(result, tuple):
            raise self._error(f"{method} returns {_describe(result)}: return a Step, several of them, or None")
        if len(result) > MAX_ALTERNATIVES:
            what = f"gives more than {MAX_ALTERNATIVES} alternatives: yield each distinct result once"
            raise ModelTooLarge(f"{self._name}.{method} {what}")
        for step in result:
            if not isinstance(step, Step):
                raise self._error(
                    f"{method} gives {_describe(step)} where a Step is expected: write Step(state, packets, delivered)"
                )
        if any(type(step.delivered) is not tuple for step in result):
            return tuple(self._with_atomic_delivery(method, step) for step in result)
        return result

    def _with_atomic_delivery(self, method: str, step: Step) -> Step:
        """Return the step with a set of delivered messages converted to a tuple that is marked as atomic."""
        if not isinstance(step.delivered, set | frozenset):
            return step
        for message in step.delivered:
            if not is_well_formed(message):
                raise self._error(f"{method} delivers {_describe(message)}, which is not a message")
        if self.model.semantic and len(step.delivered) > 1:
            raise self._error(f"{method} delivers a set, but semantic order numbers the deliveries: give a list")
        return step._replace(delivered=atomic(step.delivered))

    def _validate_recover(self, result: State, state: State) -> State:
        if result is None or isinstance(result, Step):
            what = "None" if result is None else "a Step"
            raise self._error(f"recover returns {what}: return the state in which the process restarts")
        return result

    def _validate_send(self, result: Any, state: State, message: Message) -> tuple[Step, ...]:
        steps = self._as_steps("send", result)
        for step in steps:
            self._check_dependency("send", step)
            if self.model.direct:
                self._check_direct_packets(step.packets, message)
            else:
                self._check_transmitted("send", step, message.sender)
            if step.delivered not in ((), (message,)):
                raise self._error("send delivers a message other than the new one: those are delivered by receive")
            if step.delivered and self.model.direct:
                remedy = "a model that does so must set direct = False"
                if message.sender in message.dests:
                    remedy = "the sender's own copy goes through `receive` too, so deliver it only there"
                raise self._error(f"send delivers a message: {remedy}")
        return self._deduplicate_steps(steps)

    def _check_dependency(self, method: str, step: Step) -> None:
        """Check that `step.depends_on` is an event number in a semantic model, and None in any other."""
        number = step.depends_on
        if self.model.semantic:
            if not isinstance(number, int) or not 0 <= number < 2**30:
                raise self._error(
                    f"{method} gives a step whose depends_on is {_show(number)}: give the number of an earlier event, "
                    "or 0"
                )
        elif number is not None:
            raise self._error(f"{method} gives a step with depends_on, but the model does not say semantic = True")

    def _check_transmitted(self, method: str, step: Step, me: int) -> None:
        """Check the packets and deliveries of a model that is not `direct`."""
        if not isinstance(step.packets, tuple) or not isinstance(step.delivered, tuple):
            raise self._error(f"{method} gives a step whose packets or delivered is not a list or tuple")
        for packet in step.packets:
            if not isinstance(packet, (Packet, Signal)):
                raise self._error(f"{method} transmits {_describe(packet)}: give Packets and Signals")
            if packet.sender != me or packet.to not in range(1, self.bounds.processes + 1):
                raise self._error(
                    f"{method} transmits from {_show(packet.sender)} to {_show(packet.to)}: the sender is {me}"
                )
            if isinstance(packet, Packet) and not isinstance(packet.message, Message):
                self._check_has_message(method, packet)
                raise self._error(
                    f"{method} transmits a Packet whose message is {_describe(packet.message)}: give one Message; "
                    "for a batch, write Signal(sender, to, messages)"
                )
        for message in step.delivered:
            if not isinstance(message, Message) or not (me in message.dests or self._may_mistake(message, me)):
                raise self._error(f"{method} delivers {_describe(message)}, which is not a message addressed to {me}")

    def _check_has_message(self, method: str, packet: Any) -> None:
        """Say all that an acknowledgement needs, if it is written as a packet without a message."""
        if isinstance(packet, Packet) and packet.message is None:
            last_step = ", and set direct = False" if self.model.direct else ""
            raise self._error(
                f"{method} transmits a Packet without a message: for an acknowledgement, transmit "
                f"Signal(sender, to, control), receive it in {SIGNAL_METHOD}{last_step}"
            )

    def _may_mistake(self, message: Message, me: int) -> bool:
        """Return whether process `me` may deliver a message that is not addressed to it: after a restart, the sender
        may mistake an old message of its own. The property Integrity reports that."""
        return message.sender == me and self.bounds.restarts > 0

    def _check_direct_packets(self, packets: Any, message: Message) -> None:
        """Check that a direct model sends `message` unchanged, in exactly one packet to each destination."""
        sender, _, destinations = message
        if type(packets) is tuple and len(packets) == len(destinations):  # a shortcut for correct packets
            intact = {p.to for p in packets if type(p) is Packet and p.message is message and p.sender == sender}
            if intact == destinations:
                return
        if not isinstance(packets, tuple) or not all(isinstance(packet, Packet) for packet in packets):
            raise self._error(
                f"send transmits {_describe(packets)}: give a tuple of Packet(sender, to, message, control), or say "
                "direct = False for signals"
            )
        for packet in packets:
            if packet.to not in message.dests:
                processes = self.bounds.processes
                if packet.to not in range(1, processes + 1):
                    raise self._error(
                        f"send transmits to process {_show(packet.to)}: the processes are 1 to {processes}"
                    )
                dests = ", ".join(map(str, sorted(message.dests)))
                raise self._error(
                    f"send transmits to {packet.to}, which is not a destination of the message "
                    f"({dests}): a model that passes messages on must set direct = False"
                )
            if packet.sender != message.sender:
                raise self._error(
                    f"send transmits a packet with sender {_show(packet.sender)}: the sender must be {message.sender}"
                )
            if packet.message != message:
                raise self._error(
                    f"send transmits another message, {_show(packet.message)}: pass on the one it is given"
                )
        receivers = [packet.to for packet in packets]
        for d in sorted(message.dests):
            copies = receivers.count(d)
            if copies == 0 and d == sender:
                raise self._error(
                    f"send transmits no packet to destination {d}, the sender: its own copy goes through `receive` "
                    "too, so transmit one to each of message.dests, and deliver it only there; or set self_messages "
                    '= "forbidden", and deliver nothing in `send`. A model that delivers there must set direct = False'
                )
            if copies != 1:
                many = "no packet" if copies == 0 else f"{copies} packets"
                hint = "" if copies else "; a model that transmits later, or through others, must set direct = False"
                raise self._error(f"send transmits {many} to destination {d}: give one packet per destination{hint}")

    def _validate_receive(self, result: Any, state: State, packet: Packet) -> tuple[Step, ...]:
        if result is None:
            return ()
        step = result[0] if type(result) is tuple and len(result) == 1 else result
        if type(step) is Step:  # a shortcut for the most frequent result
            _, packets, delivered, depends_on, _ = step
            if packets == () and depends_on is None and self._is_plain_delivery(delivered, packet):
                return (step,)
        steps = self._as_steps("receive", result)
        for step in steps:
            self._check_dependency("receive", step)
            if not self.model.direct:
                self._check_transmitted("receive", step, packet.to)
                continue
            if step.delivered != (packet.message,):
                raise self._error(
                    f"receive delivers {_show(step.delivered)}: deliver (packet.message,), or return None while the "
                    "packet has to wait; a model that buffers or piggybacks messages must set direct = False"
                )
            if step.packets != ():
                for transmitted in step.packets if isinstance(step.packets, tuple) else ():
                    self._check_has_message("receive", transmitted)
                raise self._error("receive transmits packets: a model with packets of its own must set direct = False")
        return self._deduplicate_steps(steps)

    def _is_plain_delivery(self, delivered: Any, packet: Packet) -> bool:
        """Return True if a receipt that only delivers these is certain to keep the contract."""
        if self._is_plainly_direct:
            return bool(delivered == (packet.message,))
        if not self._may_buffer or type(delivered) is not tuple:
            return False
        return not delivered or all(type(message) is Message and packet.to in message.dests for message in delivered)

    def _validate_signal(self, result: Any, state: State, signal: Signal) -> tuple[Step, ...]:
        steps = self._as_steps("signal", result)
        for step in steps:
            self._check_transmitted("signal", step, signal.to)
        return self._deduplicate_steps(steps)

    def _validate_own_steps(self, method: str, result: Any, process: int) -> tuple[Step, ...]:
        """Validate the steps that a process takes without an input: by `internal`, `optional` or `peer_crashed`."""
        steps = self._as_steps(method, result)
        for step in steps:
            if self.model.direct and method != "internal":
                raise self._error(f"{method} gives a step, which a direct model cannot take: set direct = False")
            self._check_dependency(method, step)
            self._check_transmitted(method, step, process)
            if self.model.direct and (step.packets or step.delivered or step.depends_on is None):
                raise self._error(
                    "internal gives a step, but a direct model may use internal steps only as events of semantic "
                    "order: set direct = False"
                )
        return self._deduplicate_steps(steps)

    def _validate_joint(self, result: Any, states: tuple[State, ...]) -> tuple[Joint, ...]:
        if not isinstance(result, tuple) or not all(isinstance(joint, Joint) for joint in result):
            raise self._error(f"joint returns {_describe(result)}: give Joint(name, states), several or none")
        for joint in result:
            if not isinstance(joint.states, tuple) or len(joint.states) != len(states):
                raise self._error("joint must give exactly one new state for each process")
        return deduplicate(result)

    def _deduplicate_steps(self, steps: tuple[Step, ...]) -> tuple[Step, ...]:
        if len(steps) <= 1:
            return steps
        if identity := self.identity:
            return deduplicate(steps, lambda step: (freeze(step), identity.freeze_state(step.state)))
        return deduplicate(steps)

    def _validate_facts(self, result: Any, _: Any) -> frozenset[Fact]:
        """Validate a set of facts ((sender, number), d), each of which says "d must still get this message"."""
        processes = range(1, self.bounds.processes + 1)
        try:
            facts = frozenset(result)
            if facts <= self._valid_facts:
                return facts
            wrong = [fact for fact in facts if not _is_fact(fact, processes)]
        except TypeError, IndexError, KeyError, ValueError:
            raise self._error(
                f"facts are {_describe(result)}: give a frozenset of ((sender, number), destination)"
            ) from None
        if wrong:
            raise self._error(f"facts hold {_show(wrong[0])}: give ((sender, number), destination), processes 1 to n")
        self._valid_facts |= facts
        return facts


def _is_fact(fact: Any, processes: range) -> bool:
    message, destination = fact[0], fact[1]  # not unpacked: a longer tuple, such as a whole Message, is accepted
    sender, number = message[0], message[1]
    return sender in processes and isinstance(number, int) and destination in processes


def _describe(value: Any) -> str:
    text = _show(value)
    return f"{type_with_article(value)} ({text if len(text) <= 60 else text[:57] + '...'})"


def _show(value: Any) -> str:
    return hide_environment(repr(value))
