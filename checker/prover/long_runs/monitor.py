"""Checks the properties along one long run. The simulator reports each event to the `Monitor`.

Sets of messages are bit masks, so that a step stays cheap after thousands of sends: bit i stands for the i-th message
of the run. For example, a delivery at p violates causal order if the message's `predecessors` and p's `undelivered`
have a bit in common. Minimality and some of the user's properties need whole causal pasts, which are large, and so are
sampled: checked at only some steps.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable, Iterable, Sequence
from dataclasses import dataclass, field
from functools import reduce
from operator import or_
from typing import Any

from precede.checker.core.causal_past import LocalEvent, MessageId, Past, Sent, format_message_id, required_on_copy
from precede.checker.core.properties import UserProperty, property_name
from precede.checker.core.property_records import (
    AGREEMENT,
    CAUSAL_ORDER,
    DELIVERY,
    FIFO_ORDER,
    INTEGRITY,
    MINIMALITY,
    NO_NEEDLESS_DELAY,
    violation_exit_code,
)
from precede.checker.core.property_records.meanings import QUIESCENT
from precede.checker.core.protocols import AtomicDelivery
from precede.checker.support.errors import ModelError
from precede.models import Message, Packet, Signal, Step
from .coverage import trace_with
from .work import WorkMeter

MAX_PAST = 1200
"""Explicit causal pasts take quadratic memory. Properties that read them are checked up to this many messages."""
PAST_MEASURING_INTERVAL = 5
"""The cost of checking those properties grows fast, and so is measured more often than that of the model's calls."""

Mask = int
"""A set of messages."""


class Violation(Exception):
    """A run violates the property `item`, at this `process` and about this `message`; `str(error)` says how.

    If the violation is an endless cycle, `loop` is the number of steps before the cycle begins.
    """

    def __init__(
        self,
        item: str | UserProperty,
        explanation: str,
        process: int | None = None,
        message: Message | None = None,
        loop: int | None = None,
    ) -> None:
        super().__init__(explanation)
        self.item = item
        self.process = process
        self.loop = loop
        self.cause: str | None = None  # the line that has dropped a message, if that is known
        self.message: MessageId | None = (message.sender, message.number) if message else None

    @property
    def exit_code(self) -> int:
        """11, 12 or 13, as for `precede check`."""
        return violation_exit_code(property_name(self.item), is_lasso=self.loop is not None)


class _Sent(Sent):
    """A Sent with a constant-time hash. Under semantic order, the structural hash takes exponential time."""

    def __hash__(self) -> int:
        return hash(self.message)


@dataclass(slots=True)
class _ProcessStatus:
    """What the monitor knows about one process."""

    sent: Mask = 0
    addressed: Mask = 0  # the messages that were sent to it
    undelivered: Mask = 0  # those of them that it still awaits
    known: Mask = 0  # its causal past
    known_at_event: list[Mask] = field(default_factory=lambda: [0])  # under semantic order, the past of each event
    held: set[Message] = field(default_factory=set)  # arrived, but not yet delivered
    past: Past = field(default_factory=Past)  # its explicit causal past, only for the sampled properties


@dataclass(slots=True)
class _MessageStatus:
    """What the monitor knows about one message."""

    index: int  # the position of its bit in a mask
    predecessors: Mask  # the messages that must precede it
    lacking: set[int]  # the destinations that have not delivered it
    sent: Sent | None  # the message with its past, if a property needs that


def reads_past(item: str | UserProperty) -> bool:
    """Return whether a property needs explicit causal pasts. Such a property is checked at a sample of the steps."""
    return item == MINIMALITY.name if isinstance(item, str) else "past" in item.needs


class Monitor:
    """Checks properties along one run; the methods raise Violation. `call` calls a model's method.

    The cost of the user's properties goes to `meter`. The only faults are crashes, which may cut a send short if
    `cuts_sends`.
    """

    def __init__(
        self,
        model: Any,
        call: Callable[..., Any],
        processes: range,
        properties: Sequence[str | UserProperty],
        meter: WorkMeter,
        cuts_sends: bool = False,
    ) -> None:
        self._model = model
        self._call = call
        self._cuts_sends = cuts_sends
        self._meter = meter
        # The run so far.
        self.messages: list[Message] = []  # in the order of their sends
        self.down: set[int] = set()  # the crashed processes
        self._statuses: dict[Message, _MessageStatus] = {}
        self._at = {p: _ProcessStatus() for p in processes}
        self._delivered_somewhere: Mask = 0
        # The properties, in three groups. A built-in one is given by its name.
        self._built_in = {item for item in properties if isinstance(item, str)}
        self._checked_every_step = [item for item in properties if not isinstance(item, str) and not reads_past(item)]
        self._sampled = list(filter(reads_past, properties))
        self.is_checking_pasts = False  # whether the sampled properties are being evaluated right now
        self._next_sample = 0.0  # the meter's total from which on the sampled properties are checked again
        # Statistics, by property.
        self.evaluated = dict.fromkeys(map(property_name, properties), 0)  # the cases that could have violated it
        self._counted_copies = Counter[str]()  # for Delivery and Agreement, the copies that their last check covered

    def list_undelivered(self) -> list[Mask]:
        """Return the messages that each process awaits."""
        return [process.undelivered for process in self._at.values()]

    def list_held(self, p: int) -> set[MessageId]:
        """Return the messages that a process has received and not delivered."""
        return {(message.sender, message.number) for message in self._at[p].held}

    def on_send(self, message: Message, step: Step) -> None:
        """Record a new message."""
        p = message.sender
        index = len(self.messages)
        sent = None
        if index == MAX_PAST:  # explicit pasts have become too large: stop keeping them, and checking what reads them
            self._sampled = []
        if self._sampled:
            past = self._at[p].past
            sent = _Sent(message, past, step.depends_on)
            event = () if step.depends_on is None else (LocalEvent("send", sent, step.depends_on),)
            self._at[p].past = past._replace(sent=past.sent | {sent}, events=past.events + event)
        self.messages.append(message)
        self._statuses[message] = _MessageStatus(index, self._add_event(p, step, 1 << index), set(message.dests), sent)
        self._at[p].sent |= 1 << index
        for d in message.dests - self.down:
            self._at[d].undelivered |= 1 << index
            self._at[d].addressed |= 1 << index

    def on_crash(self, p: int) -> None:
        """Record a crash. Nothing is owed to the process any more."""
        self.down.add(p)
        self._at[p].undelivered = 0
        self._at[p].held.clear()

    def _owed(self, name: str) -> Mask:
        """Return the messages that Delivery or Agreement wants every live destination to deliver."""
        if name == AGREEMENT.name:
            return self._delivered_somewhere
        # Delivery wants all messages; but if a crash can cut a send short, only those that a live process knows.
        if not self._cuts_sends:
            return (1 << len(self.messages)) - 1
        live = (process for p, process in self._at.items() if p not in self.down)
        return reduce(or_, (process.known | process.sent for process in live), 0)

    def awaits_delivery(self) -> bool:
        """Return whether a live process lacks a message that Delivery demands of it."""
        owed = self._owed(DELIVERY.name)
        return any(mask & owed for mask in self.list_undelivered())

    def on_internal(self, p: int, step: Step) -> None:
        """Record an internal event."""
        self._add_event(p, step, 0)
        if self._sampled:
            self._at[p].past = self._at[p].past.after_internal(step.depends_on)

    def _add_event(self, p: int, step: Step, added: Mask) -> Mask:
        """Record an event that adds these messages to the past of p; return the event's past without them."""
        process = self._at[p]
        # Under causal order, the event follows the whole past of p. Under semantic order, it follows only the event of
        # p with the number `depends_on`, where 0 means none.
        if step.depends_on is None:
            before = process.known
            process.known |= added
            return before
        if not 0 <= step.depends_on < len(process.known_at_event):
            raise ModelError(f"process {p} depends on an event that has not happened there yet")
        before = process.known_at_event[step.depends_on]
        process.known_at_event.append(before | added)
        return before

    def on_arrival(self, packet: Packet) -> None:
        """Record that a process accepted a packet."""
        if packet.to in self._get_status(packet.message).lacking:
            self._at[packet.to].held.add(packet.message)

    def _count_if_checked(self, name: str, instances: int = 1) -> bool:
        """Return whether a built-in property is to be checked; if so, count that many instances of it."""
        if name in self._built_in:
            self.evaluated[name] += instances
        return name in self._built_in

    def on_refusal(self, packet: Packet) -> None:
        """Check that causal order justifies the wait of a packet."""
        message, p = packet.message, packet.to
        if self._count_if_checked(NO_NEEDLESS_DELAY.name) and self._is_deliverable(message, p):
            raise Violation(NO_NEEDLESS_DELAY.name, f"{_label(message)} waits needlessly at process {p}", p, message)

    def check_held(self, p: int, internal: Callable[[int], Sequence[Step]]) -> None:
        """Check that an `internal` step can deliver each buffered message that causal order allows to deliver."""
        if not self._count_if_checked(NO_NEEDLESS_DELAY.name, len(self._at[p].held)):
            return
        deliverable = {message for message in self._at[p].held if self._is_deliverable(message, p)}
        if deliverable and (stuck := deliverable.difference(*(step.delivered for step in internal(p)))):
            message = min(stuck)
            raise Violation(NO_NEEDLESS_DELAY.name, f"process {p} holds {_label(message)} back needlessly", p, message)

    def on_step(self, p: int, step: Step) -> None:
        """Check the deliveries, the new state and the packets of a step."""
        for message in self._in_delivery_order(step.delivered):
            self._deliver(p, message, step)
        for item in self._checked_every_step:
            with self._meter.charge(("property", property_name(item)), [step]):
                self._check(item, p, step)
        if self._sampled and self._meter.total >= self._next_sample:
            self.check_pasts(p, step)

    def _in_delivery_order(self, delivered: Iterable[Message]) -> Iterable[Message]:
        """Give an atomic delivery, which is a set, the order of the sends. That order respects causality."""
        if isinstance(delivered, AtomicDelivery | set | frozenset):
            return sorted(delivered, key=lambda message: self._get_status(message).index)
        return delivered

    def check_pasts(self, p: int, step: Step) -> None:
        """Check the properties that read the past, and put off the next check so that they get a third of the work."""
        if not self._sampled:
            return
        before, self.is_checking_pasts = self._meter.total, True
        with trace_with(None), self._meter.charge("pasts", [step], interval=PAST_MEASURING_INTERVAL):
            for item in self._sampled:
                self._check(item, p, step)
        self.is_checking_pasts = False
        self._next_sample = before + 3 * (self._meter.total - before)

    def check_delivery(self, loop: int | None = None) -> None:
        """Check Delivery and Agreement. Call it only if the deliveries can no longer change without a new send.

        That is so at quiescence, or when the steps after the first `loop` steps can be repeated for ever, fairly.
        """
        why = QUIESCENT if loop is None else "the last steps can go on for ever, fairly"
        for name in (DELIVERY.name, AGREEMENT.name):
            owed = self._owed(name)
            # For the statistics, count the owed copies that no earlier check has counted.
            copies = sum((process.addressed & owed).bit_count() for process in self._at.values())
            new_copies = max(0, copies - self._counted_copies[name])
            self._counted_copies[name] = copies
            if not self._count_if_checked(name, new_copies):
                continue
            for p, process in self._at.items():
                if missing := process.undelivered & owed:
                    message = self._oldest(missing)
                    others = ", which another process has delivered" if name == AGREEMENT.name else ""
                    explanation = f"{why}, and process {p} never delivers {_label(message)}{others}"
                    raise Violation(name, explanation, p, message, loop)

    def _deliver(self, p: int, message: Message, step: Step) -> None:
        """Check the delivery of a message at p against the built-in properties, and then record it."""
        status = self._get_status(message)
        if p not in message.dests:
            raise ModelError(f"process {p} delivers {_label(message)}, which is not addressed to it")
        if self._count_if_checked(INTEGRITY.name) and p not in status.lacking:
            raise Violation(INTEGRITY.name, f"process {p} delivers {_label(message)} twice", p, message)
        self._count_if_checked(NO_NEEDLESS_DELAY.name)  # only to count an instance: it could have been held back
        if p in status.lacking:
            self._check_order(CAUSAL_ORDER.name, p, message, status.predecessors)
            sent_earlier = (1 << status.index) - 1
            self._check_order(FIFO_ORDER.name, p, message, self._at[message.sender].sent & sent_earlier)
        self._delivered_somewhere |= 1 << status.index
        self._add_event(p, step, status.predecessors | 1 << status.index)
        self._at[p].undelivered &= ~(1 << status.index)
        self._at[p].held.discard(message)
        status.lacking.discard(p)
        if not status.lacking:
            status.predecessors = 0  # keeps memory linear
        if self._sampled and status.sent:
            self._at[p].past = self._at[p].past.after_delivery(status.sent, p, step.depends_on)

    def _check_order(self, name: str, p: int, message: Message, earlier: Mask) -> None:
        """Check that p, which delivers `message`, has delivered those of the `earlier` messages that are for it."""
        # If there are none, the delivery could not violate the property, and does not count as an instance of it.
        process = self._at[p]
        if earlier & process.addressed and self._count_if_checked(name) and (missing := earlier & process.undelivered):
            overtaken = _label(self._oldest(missing))
            raise Violation(name, f"process {p} delivers {_label(message)} before {overtaken}", p, message)

    def _check(self, item: str | UserProperty, p: int, step: Step) -> None:
        """Check Minimality (the only built-in `item`) or a user's property on the step's new state and packets."""
        copies = [
            (packet, self._get_status(packet.message).sent) for packet in step.packets if isinstance(packet, Packet)
        ]
        if isinstance(item, str):
            self._check_minimality(p, step.state, copies)
        elif item.kind == "state":
            if not self._holds(item, process=p, state=step.state, past=self._at[p].past):
                raise Violation(item, f"{item.name} is false at process {p}", p)
        else:
            for packet, sent in copies:
                if not self._holds(item, packet=packet, past=sent and sent.past):
                    explanation = f"{item.name} is false of {_label(packet.message)} to {packet.to}"
                    raise Violation(item, explanation, p, packet.message)
            for signal in step.packets:
                if item.covers_signals and isinstance(signal, Signal):
                    self._check_signal(item, signal)

    def _check_signal(self, item: UserProperty, signal: Signal) -> None:
        self.evaluated[item.name] += 1
        if item.is_false_of({"model": self._model, "packet": signal, "past": self._at[signal.sender].past}):
            explanation = f"{item.name} is false of a signal from {signal.sender} to {signal.to}"
            raise Violation(item, explanation, signal.sender)

    def _check_minimality(self, p: int, state: Any, copies: Sequence[tuple[Packet, Sent | None]]) -> None:
        self.evaluated[MINIMALITY.name] += 1 + len(copies)
        if frozenset(self._call("state_facts", state)) != self._at[p].past.required():
            raise Violation(MINIMALITY.name, f"the facts of process {p} are not the required ones", p)
        for packet, sent in copies:
            if sent and frozenset(self._call("packet_facts", packet)) != required_on_copy(sent, packet.to):
                explanation = f"the facts on {_label(sent.message)} to {packet.to} are not the required ones"
                raise Violation(MINIMALITY.name, explanation, p, sent.message)

    def _holds(self, item: UserProperty, **values: Any) -> bool:
        self.evaluated[item.name] += 1
        values["model"] = self._model
        return item.judge(**{key: values[key] for key in item.needs})

    def _is_deliverable(self, message: Message, p: int) -> bool:
        status = self._get_status(message)
        return p in status.lacking and not status.predecessors & self._at[p].undelivered

    def _get_status(self, message: Message) -> _MessageStatus:
        if not isinstance(message, Message) or message not in self._statuses:
            raise ModelError(f"the model delivers or transmits {message!r}, which was never sent")
        return self._statuses[message]

    def _oldest(self, mask: Mask) -> Message:
        """Return the message of the mask that was sent first."""
        lowest_bit = mask & -mask
        return self.messages[lowest_bit.bit_length() - 1]


def _label(message: Message) -> str:
    return format_message_id((message.sender, message.number))
