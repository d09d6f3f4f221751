"""The global states and transitions of a model, in plain Python, for the measurement of sender starvation.

Unlike the engines, it tracks no causality and has no faults, and lets its caller decide who may send. A state is a
small tuple of indices, so that a search can hash it:

    system = TransitionSystem(calls)
    successors = [move.after for move in system.iter_transitions(system.initial_state(), senders=[1])]
"""

from collections.abc import Iterable, Iterator
from functools import cache
from typing import NamedTuple

from precede.checker.core.identity import freeze, is_identical
from precede.checker.core.model_calls import ModelCalls
from precede.checker.core.result import Event, InternalEvent, JointEvent, ReceiveEvent, Schedule, SendEvent
from precede.checker.core.semantics import Run
from precede.checker.core.semantics.system import combine_receipts
from precede.checker.support.errors import UsageError
from precede.models import Message, Packet, Signal, State, Step


class InTransit(NamedTuple):
    """A packet from `sender` to `to`, by its index in `TransitionSystem.packets`.

    `is_old` says that it was in transit when the asynchronous round began.
    """

    sender: int
    to: int
    packet: int
    is_old: bool = False

    @property
    def channel(self) -> tuple[int, int]:
        """The sender and the receiver."""
        return self.sender, self.to


class SystemState(NamedTuple):
    """A global state: for each process the index of its state and its number of sends, and the packets in transit."""

    states: tuple[int, ...]
    sent: tuple[int, ...]
    network: tuple[InTransit, ...] = ()


class Receipt(NamedTuple):
    """The event in which a packet is received. `alternative` is the index of the model's step that receives it."""

    transit: InTransit
    alternative: int


SystemEvent = SendEvent | InternalEvent | JointEvent | Receipt
ALL_TOGETHER = 0
"""In a set of processes that can take an internal step, this stands for a joint step."""


class Effect(NamedTuple):
    """A step of one process: the index of its new state, its packets, and the messages it transmits or delivers."""

    state: int
    packets: tuple[InTransit, ...]
    messages: frozenset[Message]


class Transition(NamedTuple):
    """An event, the state after it, and the messages that it transmits or delivers."""

    event: SystemEvent
    after: SystemState
    messages: frozenset[Message] = frozenset()


class TransitionSystem:
    """Enumerates the transitions of a model, which it calls through the wrapper `calls`.

    Each distinct process state and packet is stored once, in `states` and `packets`, and is then known by its index.
    The model's methods return lists of alternative steps, which are cached as `Effect`s. Processes are numbered from 1.
    """

    def __init__(self, calls: ModelCalls) -> None:
        if "optional" in calls.hooks:
            raise UsageError("--silence does not apply to a model with optional steps: use --property SendProgress")
        self.calls = calls
        self.processes = range(1, calls.bounds.processes + 1)
        self.states: list[State] = []
        self.packets: list[Packet | Signal] = []
        self._rule = calls.channel_rule
        """The kind of channel. With "fifo", a packet that must wait can be overtaken; with "fifo-delivery" it cannot.
        In a "rendezvous", a send and its receipts are one step.
        """
        self._state_indices: dict[object, int] = {}
        self._packet_indices: dict[object, int] = {}
        # The cached calls of the model. `state` is an index in `self.states`, and `p` a process.
        self._on_send = cache(lambda state, message: self._intern_steps(calls.send(self.states[state], message)))
        self._on_packet = cache(self._receive_effects)
        self._internal_effects = cache(lambda p, state: self._intern_steps(calls.internal(p, self.states[state])))
        self._joint_steps = cache(lambda states: calls.joint(tuple(self.states[state] for state in states)))

    def initial_state(self) -> SystemState:
        """Return the initial state."""
        states = tuple(self._intern_state(self.calls.start(p)) for p in self.processes)
        return SystemState(states, (0,) * len(states))

    def iter_sends(self, current: SystemState, p: int, dests: frozenset[int]) -> Iterator[Transition]:
        """Yield the transitions in which p sends to `dests`, ignoring the bound on sends."""
        number = current.sent[p - 1] + 1
        current = current._replace(sent=(*current.sent[: p - 1], number, *current.sent[p:]))
        # Each alternative of the send, with the packets that must be received in the same step. `combine_receipts`
        # numbers all ways to receive them; without a rendezvous there are none, and it only numbers the sends.
        sends = []
        for effect in self._on_send(current.states[p - 1], Message(p, number, dests)):
            send = Transition(SendEvent(p, dests), self._apply(current, p, effect), effect.messages)
            packets = effect.packets if self._rule == "rendezvous" else ()
            met = (transit for transit in packets if isinstance(self.packets[transit.packet], Packet))
            sends.append((send, sorted(met, key=lambda transit: transit.to)))
        for alternative, move in combine_receipts(sends, self._receive_in_rendezvous).items():
            yield Transition(SendEvent(p, dests, alternative), move.after, move.messages)

    def _receive_in_rendezvous(self, move: Transition, transit: InTransit) -> list[Transition]:
        """Extend the send `move` by the receipt of one of its packets, in each way that the model allows."""
        effects = self._on_packet(move.after.states[transit.to - 1], transit.packet)
        return [move._replace(after=self._apply(move.after, transit.to, effect, transit)) for effect in effects]

    def iter_receivable(self, current: SystemState) -> Iterator[InTransit]:
        """Yield the packets that both the model and the channel allow to be received now."""
        # With FIFO, the packets of a channel are adjacent, oldest first, and one may hold back those behind it.
        closed = None  # the channel (sender, to) whose remaining packets are held back
        for transit in current.network:
            if transit.channel != closed:
                is_ready = bool(self._on_packet(current.states[transit.to - 1], transit.packet))
                if is_ready:
                    yield transit
                if self._rule == "fifo-delivery" or (self._rule == "fifo" and is_ready):
                    closed = transit.channel

    def active_processes(self, current: SystemState) -> frozenset[int]:
        """Return the processes that can take an internal step, and ALL_TOGETHER if a joint step is enabled."""
        active = frozenset(p for p, state in enumerate(current.states, 1) if self._internal_effects(p, state))
        return active | {ALL_TOGETHER} if self._joint_steps(current.states) else active

    def iter_transitions(self, current: SystemState, senders: Iterable[int]) -> Iterator[Transition]:
        """Yield all receipts, internal and joint steps, and all sends of the `senders`."""
        for transit in self.iter_receivable(current):
            for alternative, effect in enumerate(self._on_packet(current.states[transit.to - 1], transit.packet)):
                after = self._apply(current, transit.to, effect, transit)
                yield Transition(Receipt(transit, alternative), after, effect.messages)
        for p, state in enumerate(current.states, 1):
            for alternative, effect in enumerate(self._internal_effects(p, state)):
                yield Transition(InternalEvent(p, alternative), self._apply(current, p, effect), effect.messages)
        for alternative, joint in enumerate(self._joint_steps(current.states)):
            states = tuple(map(self._intern_state, joint.states))
            yield Transition(JointEvent(alternative), current._replace(states=states))
        for p in senders:
            for dests in self.calls.bounds.destination_sets(p):
                yield from self.iter_sends(current, p, dests)

    def build_schedule(self, events: Iterable[SystemEvent], run: Run) -> Schedule:
        """Translate the events into those of a trace, which name a packet by its place on its channel.

        To find these places, the events are executed in `run`, which must be in the initial state.
        """
        schedule: list[Event] = []
        for event in events:
            if isinstance(event, Receipt):
                packet = self.packets[event.transit.packet]
                found = next(transit for transit in run.in_transit.values() if is_identical(transit.packet, packet))
                place = run.place_of(found)
                schedule.append(ReceiveEvent(packet.to, found.message, event.alternative, packet.sender, place))
            else:
                schedule.append(event)
            run.take(schedule[-1])
        return tuple(schedule)

    def _apply(self, current: SystemState, p: int, effect: Effect, taken: InTransit | None = None) -> SystemState:
        """Return the state after process p has taken a step with this effect, which may receive the packet `taken`."""
        network = [*current.network, *effect.packets]
        if taken is not None:
            network.remove(taken)
        # Sorting makes equal networks equal tuples. With FIFO it is by channel only, which keeps the order within each.
        network.sort(key=(lambda transit: transit.channel) if self._rule.startswith("fifo") else None)
        return SystemState((*current.states[: p - 1], effect.state, *current.states[p:]), current.sent, tuple(network))

    def _receive_effects(self, state: int, index: int) -> tuple[Effect, ...]:
        packet = self.packets[index]
        if isinstance(packet, Packet):
            return self._intern_steps(self.calls.receive(self.states[state], packet))
        return self._intern_steps(self.calls.signal(self.states[state], packet))

    def _intern_steps(self, steps: Iterable[Step]) -> tuple[Effect, ...]:
        effects = []
        for step in steps:
            state = self._intern_state(step.state)
            packets = tuple(map(self._intern_packet, step.packets))
            transmitted = [packet.message for packet in step.packets if isinstance(packet, Packet)]
            effects.append(Effect(state, packets, frozenset((*step.delivered, *transmitted))))
        return tuple(effects)

    def _intern_state(self, state: State) -> int:
        index = self._state_indices.setdefault(self.calls.freeze_state(state), len(self.states))
        if index == len(self.states):
            self.states.append(state)
        return index

    def _intern_packet(self, packet: Packet | Signal) -> InTransit:
        index = self._packet_indices.setdefault(freeze(packet), len(self.packets))
        if index == len(self.packets):
            self.packets.append(packet)
        return InTransit(packet.sender, packet.to, index)
