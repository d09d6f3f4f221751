"""A model's transition system without causal pasts or faults: a small state space for measuring sender starvation.

It consists of the processes and channels alone. States and packets are interned, and model calls are cached.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from functools import cache
from typing import NamedTuple

from precede.checker.core.identity import freeze, is_identical
from precede.checker.core.model_calls import ModelCalls
from precede.checker.core.result import Event, InternalEvent, JointEvent, ReceiveEvent, Schedule, SendEvent
from precede.checker.core.semantics import Run
from precede.checker.core.semantics.system import combine_receipts
from precede.models import Message, Packet, Signal, State, Step


class InTransit(NamedTuple):
    """A packet, by its index in `TransitionSystem.packets`. The caller may set `is_old`; new packets lack it."""

    sender: int
    to: int
    packet: int
    is_old: bool = False


class SystemState(NamedTuple):
    """A global state: for each process the index of its state and its number of sends, and the packets in transit."""

    states: tuple[int, ...]
    sent: tuple[int, ...]
    network: tuple[InTransit, ...] = ()


class Receipt(NamedTuple):
    """The event in which a packet is received."""

    transit: InTransit
    alternative: int


SystemEvent = SendEvent | InternalEvent | JointEvent | Receipt


class Effect(NamedTuple):
    """A step of one process: its new state, its packets, and the messages that it transmits or delivers."""

    state: int
    packets: tuple[InTransit, ...]
    messages: frozenset[Message]


class Transition(NamedTuple):
    """An event, the state after it, and the messages that it transmits or delivers."""

    event: SystemEvent
    after: SystemState
    messages: frozenset[Message] = frozenset()


class TransitionSystem:
    """Enumerates the transitions of a model, making each distinct model call once."""

    def __init__(self, calls: ModelCalls) -> None:
        self.calls = calls
        self.processes = range(1, calls.bounds.processes + 1)
        self.states: list[State] = []
        self.packets: list[Packet | Signal] = []
        self._rule = calls.channel_rule
        self._state_indices: dict[object, int] = {}
        self._packet_indices: dict[object, int] = {}
        self._on_send = cache(lambda state, message: self._intern_steps(calls.send(self.states[state], message)))
        self._on_packet = cache(self._receive_effects)
        self._internal_effects = cache(lambda p, state: self._intern_steps(calls.internal(p, self.states[state])))
        self._joint_steps = cache(lambda states: calls.joint(tuple(self.states[state] for state in states)))

    def initial_state(self) -> SystemState:
        """Return the initial state."""
        return SystemState(
            tuple(self._intern_state(self.calls.start(p)) for p in self.processes), (0,) * len(self.processes)
        )

    def iter_sends(self, current: SystemState, p: int, dests: frozenset[int]) -> Iterator[Transition]:
        """Yield the transitions in which p sends to `dests`, ignoring the bound on sends."""
        number = current.sent[p - 1] + 1
        current = current._replace(sent=(*current.sent[: p - 1], number, *current.sent[p:]))
        sends = [
            (
                Transition(SendEvent(p, dests), self._apply_effect(current, p, effect), effect.messages),
                self._rendezvous_packets(effect),
            )
            for effect in self._on_send(current.states[p - 1], Message(p, number, dests))
        ]
        for alternative, move in combine_receipts(sends, self._receive_in_rendezvous).items():
            yield Transition(SendEvent(p, dests, alternative), move.after, move.messages)

    def _rendezvous_packets(self, send: Effect) -> list[InTransit]:
        """Return the packets that are received within the send; only a rendezvous has any."""
        met = send.packets if self._rule == "rendezvous" else ()
        return sorted((t for t in met if isinstance(self.packets[t.packet], Packet)), key=lambda t: t.to)

    def _receive_in_rendezvous(self, move: Transition, transit: InTransit) -> list[Transition]:
        effects = self._on_packet(move.after.states[transit.to - 1], transit.packet)
        return [move._replace(after=self._apply_effect(move.after, transit.to, effect, transit)) for effect in effects]

    def iter_receivable(self, current: SystemState) -> Iterator[InTransit]:
        """Yield the packets that both the model and the channel allow to be received now."""
        closed = None
        for transit in current.network:
            if transit[:2] != closed:
                is_ready = bool(self._on_packet(current.states[transit.to - 1], transit.packet))
                if is_ready:
                    yield transit
                if self._rule == "fifo-delivery" or (self._rule == "fifo" and is_ready):
                    closed = transit[:2]

    def active_processes(self, current: SystemState) -> frozenset[int]:
        """Return the processes that can take an internal step, and 0 if a joint step is enabled."""
        alone = frozenset(p for p, state in enumerate(current.states, 1) if self._internal_effects(p, state))
        return alone | {0} if self._joint_steps(current.states) else alone

    def iter_transitions(self, current: SystemState, senders: Iterable[int]) -> Iterator[Transition]:
        """Yield all receipts, internal and joint steps, and all sends of the `senders`."""
        for transit in self.iter_receivable(current):
            for alternative, effect in enumerate(self._on_packet(current.states[transit.to - 1], transit.packet)):
                after = self._apply_effect(current, transit.to, effect, transit)
                yield Transition(Receipt(transit, alternative), after, effect.messages)
        for p, state in enumerate(current.states, 1):
            for alternative, effect in enumerate(self._internal_effects(p, state)):
                yield Transition(InternalEvent(p, alternative), self._apply_effect(current, p, effect), effect.messages)
        for alternative, joint in enumerate(self._joint_steps(current.states)):
            yield Transition(
                JointEvent(alternative), current._replace(states=tuple(map(self._intern_state, joint.states)))
            )
        for p in senders:
            for dests in self.calls.bounds.destination_sets(p):
                yield from self.iter_sends(current, p, dests)

    def build_schedule(self, events: Iterable[SystemEvent], run: Run) -> Schedule:
        """Execute the events in a fresh `run`, and return them as a schedule for a trace."""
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

    def _apply_effect(
        self, current: SystemState, p: int, effect: Effect, taken: InTransit | None = None
    ) -> SystemState:
        network = [*current.network, *effect.packets]
        if taken is not None:
            network.remove(taken)
        network.sort(key=(lambda transit: transit[:2]) if self._rule.startswith("fifo") else None)
        return SystemState((*current.states[: p - 1], effect.state, *current.states[p:]), current.sent, tuple(network))

    def _receive_effects(self, state: int, index: int) -> tuple[Effect, ...]:
        packet = self.packets[index]
        if isinstance(packet, Packet):
            return self._intern_steps(self.calls.receive(self.states[state], packet))
        return self._intern_steps(self.calls.signal(self.states[state], packet))

    def _intern_steps(self, steps: Iterable[Step]) -> tuple[Effect, ...]:
        return tuple(
            Effect(
                self._intern_state(step.state),
                tuple(map(self._intern_packet, step.packets)),
                frozenset((*step.delivered, *(p.message for p in step.packets if isinstance(p, Packet)))),
            )
            for step in steps
        )

    def _intern_state(self, state: State) -> int:
        index = self._state_indices.setdefault(freeze(state), len(self.states))
        if index == len(self.states):
            self.states.append(state)
        return index

    def _intern_packet(self, packet: Packet | Signal) -> InTransit:
        index = self._packet_indices.setdefault(freeze(packet), len(self.packets))
        if index == len(self.packets):
            self.packets.append(packet)
        return InTransit(packet.sender, packet.to, index)
