"""Reconstruct the full global state after each step of a trace, for the formats that list states (ITF and TLA+)."""

from collections.abc import Iterator
from dataclasses import dataclass

from precede.checker.core.trace.data import Delivery, Trace, TracePacket, TraceStep, Waiting
from precede.checker.core.trace.lifetimes import update_in_transit
from precede.checker.core.trace.values import Value


@dataclass(frozen=True)
class GlobalState:
    """The global state after `number` steps. `step` is the last of them, or None initially.

    `states` holds the process states, from process 1, with None for a crashed one. `delivered` is cumulative.
    `waiting` has the packets that their receivers refuse for now, and `held` the messages received but not delivered.
    """

    number: int
    step: TraceStep | None
    states: tuple[Value, ...]
    in_transit: tuple[TracePacket, ...]
    delivered: tuple[Delivery, ...]
    waiting: tuple[Waiting, ...]
    held: tuple[Delivery, ...]


def global_states(trace: Trace) -> Iterator[GlobalState]:
    """Yield the initial state and the state after each step."""
    states = list(trace.initial)
    in_transit: dict[int, TracePacket] = {}
    delivered: list[Delivery] = []
    yield GlobalState(0, None, tuple(states), in_transit=(), delivered=(), waiting=(), held=())
    for number, step in enumerate(trace.steps, 1):
        for new in step.states:
            states[new.process - 1] = new.state
        update_in_transit(in_transit, step)
        delivered += step.delivered
        packets, copies = tuple(in_transit.values()), tuple(delivered)
        yield GlobalState(number, step, tuple(states), packets, copies, step.waiting, step.held)
