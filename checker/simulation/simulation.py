"""Discrete-event simulation of any model in Python. It is slow, but the reference for the compiled algorithms.

A `Schedule` says when each message is sent, and how long each of its copies travels. `Simulation` calls the model at
those times, `Network` carries the packets, and `RunRecorder` measures the run.

An arriving packet is offered to the model at once; if it must wait, it is offered again after every step of its
process, oldest first. Among several steps the first is taken (internal steps take turns). Internal steps happen as soon
as they are enabled; joint steps of all processes (view changes) never do.

`p` is a process (from 1). `m` is a message and `c` a copy, both as indices into the schedule.
"""

import heapq
import time
from collections import Counter
from collections.abc import Iterator, Set
from dataclasses import dataclass, field
from typing import Any, NamedTuple

import numpy as np

from precede.checker.core.causal_past import MessageId, id_of
from precede.checker.core.external import ExternalProgram
from precede.checker.core.model_calls.snapshots import PureModel
from precede.checker.core.model_hooks import find_hooks
from precede.checker.core.packet_sizes import measure_packet
from precede.checker.core.protocols import AtomicDelivery
from precede.checker.support.errors import ModelError, UsageError
from precede.models import Message, Model, Packet, Signal, Step
from .digests import packet_digest
from .outcome import NEVER, Outcome
from .random_streams import draw_extra_delay
from .recorder import UNKNOWN_SIZE, PacketSize, RunRecorder, Violations
from .workload import Schedule

MAX_PACKETS_PER_COPY = 200
"""A run is cut off beyond this many packets per copy of the workload, and its undelivered copies count as lost."""
MAX_CONSECUTIVE_STEPS = 1000
"""More steps than this by one process at one instant are treated as an endless loop."""
TIMER_DELAYS = 4
"""A program's timer fires after this many mean delays, which is two round trips."""
TIMER = object()
"""A timer travels through the network as a signal with this control information."""


class InTransit(NamedTuple):
    """A packet in transit: a copy of the schedule, or else a signal. A relayed or repeated message counts as that."""

    packet: Packet | Signal
    copy: int | None = None
    signal: int | None = None  # its index in `RunRecorder.signals`


@dataclass
class Process:
    """One simulated process."""

    state: Any  # the model's
    queued_sends: list[int] = field(default_factory=list)  # messages that are due, but that the model has not sent yet
    buffer: list[InTransit] = field(default_factory=list)  # packets that have arrived, but that it has not accepted
    steps: int = 0
    internal_steps: int = 0
    timer: InTransit | None = None  # the running timer of an external program


class Simulation:
    """One run of a model on a schedule. `truth` is the order to check: causal, semantic, or none."""

    def __init__(self, model: Model, schedule: Schedule, truth: str = "none", channel: str = "unordered") -> None:
        _require_simulable(model, channel)
        self.model, self.schedule = model, schedule
        self.pure = PureModel(model)  # calls the model so that it cannot change a stored state
        self.estimated: set[str] = set()  # the measures that the model has left to an estimate
        # A call of the inherited `internal` would copy the state for nothing.
        defines_internal = getattr(model.internal, "__func__", None) is not Model.internal
        self.has_internal_steps = defines_internal and not (model.semantic or isinstance(model, ExternalProgram))
        n = schedule.processes
        self.processes = {p: Process(self.pure.call("start", p, n)) for p in range(1, n + 1)}
        self.network = Network(schedule, is_fifo=channel == "fifo")
        self.recorder = RunRecorder(schedule, truth)
        self.copies: dict[MessageId, dict[int, int]] = {}  # of each sent message, by destination
        self.send_order: dict[MessageId, int] = {}

    @property
    def is_cut_off(self) -> bool:
        """Whether the run has exceeded `MAX_PACKETS_PER_COPY`."""
        return self.network.enqueued > MAX_PACKETS_PER_COPY * (len(self.schedule.dest) + 10)

    def run(self) -> Outcome:
        """Run the whole schedule. Raises ModelError if a copy is never delivered."""
        outcome, violations = self.run_with_violations()
        if violations.never_delivered:
            schedule, c = self.schedule, int(np.argmax(outcome.delivered == NEVER))
            m = schedule.message[c]
            copy_name = f"{schedule.sender[m] + 1}.{schedule.number[m]} at {schedule.dest[c] + 1}"
            raise ModelError(f"{self.model.title}: {copy_name} was never delivered")
        return outcome

    def run_with_violations(self) -> tuple[Outcome, Violations]:
        """Run the schedule to its end, or until it is cut off."""
        started, schedule, network = time.thread_time(), self.schedule, self.network
        for p in self.processes:
            self.set_timer(0.0, p)
        m = 0  # the next message to send
        while not self.is_cut_off:
            has_sends_left = m < len(schedule.sent)
            # After the last send, signals and timers alone do not prolong the run, since they might never end.
            needs_arrivals = has_sends_left or self.recorder.undelivered or network.messages_in_transit
            if has_sends_left and (not network.arrivals or schedule.sent[m] <= network.arrivals[0].time):
                sender = int(schedule.sender[m]) + 1
                self.processes[sender].queued_sends.append(m)
                self.advance(float(schedule.sent[m]), sender)
                m += 1
            elif network.arrivals and needs_arrivals:
                arrival = network.pop_arrival()
                self.arrive(arrival.time, arrival.transit)
            else:
                break
        return self.recorder.build_outcome(time.thread_time() - started), self.recorder.violations

    def arrive(self, now: float, transit: InTransit) -> None:
        """Handle the arrival of a packet or timer: the destination accepts it or buffers it."""
        p = transit.packet.to
        process = self.processes[p]
        if isinstance(self.model, ExternalProgram) and transit.packet.control is TIMER:
            if process.timer is transit:  # else it was cancelled
                process.timer = None
                self.apply_step(now, p, self.model.fire_timer(process.state))
            return
        if step := self.offer_packet(p, transit):
            self.accept_packet(now, p, transit, step)
            self.advance(now, p)
        else:
            process.buffer.append(transit)
        if transit.copy is not None:
            self.recorder.record_arrival(p, transit.copy)
        self.record_false_waits(now, p)

    def record_false_waits(self, now: float, p: int) -> None:
        """Record the needless waits at p. A subclass that does not report them can save this time."""
        self.recorder.record_false_waits(now, p)

    def advance(self, now: float, p: int) -> None:
        """Take every step that process p can take now: queued sends, internal steps and buffered packets."""
        for _ in range(MAX_CONSECUTIVE_STEPS):
            if not (self.try_send(now, p) or self.try_internal_step(now, p) or self.try_buffered_packet(now, p)):
                return
        raise ModelError(f"{self.model.title}: a process takes steps for ever at one moment")

    def try_send(self, now: float, p: int) -> bool:
        """Perform the first queued send of p if the model allows it; return whether it did."""
        process = self.processes[p]
        if not process.queued_sends:
            return False
        m = process.queued_sends[0]
        copies = self.schedule.copies_by_destination(m)
        message = Message(p, int(self.schedule.number[m]), frozenset(copies.keys()))
        step = self.choose_send_step(self.pure.call("send", process.state, message), p, m)
        if step is None:
            return False
        process.queued_sends.pop(0)
        self.copies[id_of(message)] = copies
        self.send_order[id_of(message)] = len(self.send_order)
        self.recorder.record_send(p, m)
        self.apply_step(now, p, step, sent_message=m)
        return True

    def choose_send_step(self, steps: Any, p: int, m: int) -> Step | None:
        """Return the first send step, or for a semantic model the one with the workload's dependence."""
        if not self.model.semantic:
            return first_step(steps)
        depends_on_latest_event = len(self.schedule.dependent) > 0 and self.schedule.dependent[m]
        event_number = self.processes[p].steps if depends_on_latest_event else 0
        matching: Iterator[Step] = (step for step in steps if step.depends_on == event_number)
        return next(matching)

    def try_internal_step(self, now: float, p: int) -> bool:
        """Take an internal step of p, if any; return whether it did. Alternatives take turns, so that a token reaches
        every process. A semantic model's internal events are not part of a workload."""
        if not self.has_internal_steps:
            return False
        process = self.processes[p]
        steps: Any = self.pure.call("internal", process.state)
        offered = [steps] if isinstance(steps, Step) else list(steps or ())
        if not offered:
            return False
        process.internal_steps += 1
        self.apply_step(now, p, offered[process.internal_steps % len(offered)])
        return True

    def try_buffered_packet(self, now: float, p: int) -> bool:
        """Receive the oldest buffered packet that p no longer has to hold back; return whether there was one."""
        buffer = self.processes[p].buffer
        for index, transit in enumerate(buffer):
            if step := self.offer_packet(p, transit):
                del buffer[index]
                self.accept_packet(now, p, transit, step)
                return True
        return False

    def offer_packet(self, p: int, transit: InTransit) -> Step | None:
        """Return the step in which p accepts a packet, or None if the packet must wait."""
        method = "receive" if isinstance(transit.packet, Packet) else "signal"
        return first_step(self.pure.call(method, self.processes[p].state, transit.packet))

    def accept_packet(self, now: float, p: int, transit: InTransit, step: Step) -> None:
        """Apply the step in which p accepts a packet."""
        if transit.signal is not None:
            self.recorder.record_accepted_signal(now, transit.signal)
        self.apply_step(now, p, step)

    def apply_step(self, now: float, p: int, step: Step, sent_message: int | None = None) -> None:
        """Apply a step of p: set its new state, deliver its messages and transmit its packets."""
        self.processes[p].state = step.state
        self.processes[p].steps += 1
        delivered = step.delivered
        if isinstance(delivered, Set | AtomicDelivery):  # the order of sending is a causal order
            delivered = sorted(delivered, key=lambda message: self.send_order.get(id_of(message), -1))
        for message in delivered:
            c = self.find_copy(message, p)
            if c is None:
                name = f"{message.sender}.{message.number}"
                raise ModelError(f"{self.model.title}: process {p} delivers {name}, which was not sent to it")
            self.recorder.record_delivery(now, p, c)
        self.set_timer(now, p)
        for packet in step.packets:
            self.network.transmit(now, self.record_packet(now, packet), sent_message)

    def find_copy(self, message: Message, to: int) -> int | None:
        """Return the copy of a message for the process `to`; None if no such copy has been sent."""
        return self.copies.get(id_of(message), {}).get(to)

    def record_packet(self, now: float, packet: Packet | Signal) -> InTransit:
        """Record a packet that leaves: as a copy if that leaves for the first time, else as a signal."""
        size = self.measure_packet(packet)
        if isinstance(packet, Packet):
            c = self.find_copy(packet.message, packet.to)
            if c is not None and self.recorder.transmitted[c] == NEVER:
                self.recorder.record_copy(now, c, size, packet_digest(self.model, packet, self.schedule.processes))
                return InTransit(packet, copy=c)
        return InTransit(packet, signal=self.recorder.record_signal(now, packet, size))

    def measure_packet(self, packet: Packet | Signal) -> PacketSize:
        """Return the size of a packet's header."""
        sizes = {name: measure_packet(self.model, name, packet, self.pure.is_mutable) for name in ("units", "bytes")}
        self.estimated.update(name for name, size in sizes.items() if size and size.is_estimated)
        return PacketSize(*(size.value if size else UNKNOWN_SIZE for size in sizes.values()))

    def set_timer(self, now: float, p: int) -> None:
        """Start or cancel the timer of a program's process p, as its last reply requests. A running timer continues."""
        process = self.processes[p]
        if not isinstance(self.model, ExternalProgram) or not process.state.timer:
            process.timer = None
        elif process.timer is None:
            process.timer = InTransit(Signal(p, p, TIMER))
            self.network.enqueue(now + TIMER_DELAYS * self.schedule.mean, process.timer)


class Arrival(NamedTuple):
    """A future arrival. `serial` breaks ties between equal times."""

    time: float
    serial: int
    transit: InTransit


class Network:
    """The packets and timers in transit. A channel is numbered by its sender and destination."""

    def __init__(self, schedule: Schedule, is_fifo: bool) -> None:
        self.schedule, self.is_fifo = schedule, is_fifo
        self.arrivals: list[Arrival] = []  # a heap
        self.enqueued = 0  # in the whole run
        self.messages_in_transit = 0  # the packets that are neither signals nor timers
        self._drawn_delays: Counter[int] = Counter()  # by channel
        self._last_arrival: dict[int, float] = {}  # by channel

    def transmit(self, now: float, transit: InTransit, sent_message: int | None) -> None:
        """Put a packet in transit. The schedule has its delay only if it leaves in the step that sends its message."""
        schedule, packet = self.schedule, transit.packet
        channel = (packet.sender - 1) * schedule.processes + packet.to - 1
        if transit.copy is not None and schedule.message[transit.copy] == sent_message:
            delay = float(schedule.delay[transit.copy])
        else:
            delay = draw_extra_delay(schedule.seed, channel, self._drawn_delays[channel], schedule.shape, schedule.mean)
            self._drawn_delays[channel] += 1
        arrival = now + delay
        if self.is_fifo:
            arrival = self._last_arrival[channel] = max(arrival, self._last_arrival.get(channel, 0.0))
        self.enqueue(arrival, transit)

    def enqueue(self, arrival: float, transit: InTransit) -> None:
        """Schedule the arrival of a packet or timer."""
        self.enqueued += 1
        self.messages_in_transit += isinstance(transit.packet, Packet)
        heapq.heappush(self.arrivals, Arrival(arrival, self.enqueued, transit))

    def pop_arrival(self) -> Arrival:
        """Remove and return the earliest arrival."""
        arrival = heapq.heappop(self.arrivals)
        self.messages_in_transit -= isinstance(arrival.transit.packet, Packet)
        return arrival


def _require_simulable(model: Model, channel: str) -> None:
    title = model.title or type(model).__name__
    if model.channel == "rendezvous":
        raise UsageError(f"{title}: made for rendezvous, and messages with delays cannot be simulated so")
    if model.channel.startswith("fifo") and channel != "fifo":
        raise UsageError(f"{title}: made for fifo channels; give --channel fifo")
    hooks = find_hooks(model)
    if "optional" in hooks:
        raise UsageError(f"{type(model).__name__} has optional steps, and a workload does not say when they happen")


def first_step(steps: Any) -> Step | None:
    """Return the first of the steps that a model offers, or None."""
    return steps if steps is None or isinstance(steps, Step) else next(iter(steps), None)
