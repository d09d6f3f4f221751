"""PA: the causal labels of Partisan 5.0.3, a distribution layer for Erlang.

The model is ours. It follows the library's module `partisan_causality_backend`, for one label; the step labels s1 to d4
are those of models/pseudocode.md. The module's buffer of early messages is modelled by packets that wait.
"""

from __future__ import annotations

from dataclasses import dataclass
from typing import NamedTuple

from precede.models.bss import Vector, with_component
from precede.models.interface import Message, Model, Packet, Step, Steps, reading

OrderBuffer = tuple[Vector, ...]
"""For each process, the clock of the last message to it; all zero if there is none."""


class PartisanState(NamedTuple):
    """Node `j`, with its vector clock and its order buffer."""

    j: int
    clock: Vector
    order: OrderBuffer


class Header(NamedTuple):
    """What a message carries: a part of its sender's order buffer, and its own clock."""

    order: OrderBuffer
    clock: Vector


@dataclass(frozen=True)
class PartisanAlgorithm(Model):
    """A message waits until the receiver's clock is above that of the sender's previous message to the same receiver.

    The library calls this causal delivery, but its documentation does not define the term. So `claims` omits
    CausalOrder, which is violated.
    """

    title = "Partisan's causal labels, as modelled by us (lacks CausalOrder)"
    source = "Partisan 5.0.3, src/partisan_causality_backend.erl, github.com/lasp-lang/partisan"
    status = "found"
    assumes = "reliable, asynchronous channels, FIFO or not; every message goes to one node, under one label"
    load = "unicast"
    size = "two vector clocks"
    claims = ("Delivery", "NoNeedlessDelay")

    def start(self, me: int, processes: int) -> PartisanState:
        """The clock is 0, and the order buffer is empty."""
        zero = (0,) * processes
        return PartisanState(me, zero, (zero,) * processes)

    def send(self, state: PartisanState, message: Message) -> Steps:
        """The module's `emit`."""
        i, clock, order = state
        clock = with_component(clock, i, clock[i - 1] + 1)  # s1
        dests = sorted(message.dests)
        packets = tuple(Packet(i, d, message, Header(self.part_for(d, order), clock)) for d in dests)  # s2
        order = tuple(clock if d in message.dests else last for d, last in enumerate(order, 1))  # s3
        return Step(PartisanState(i, clock, order), packets)

    def receive(self, state: PartisanState, packet: Packet) -> Steps:
        """The module's `internal_receive_message` and `deliver`."""
        j, clock, order = state
        needed = packet.control.order[j - 1]
        if any(needed) and not dominates(clock, needed):  # d1
            return None
        order = self.merge_orders(order, packet.control.order)  # d2
        clock = maximum(clock, packet.control.clock)  # d3
        clock = with_component(clock, j, clock[j - 1] + 1)  # d3 tick
        return Step(PartisanState(j, clock, order), delivered=(packet.message,))  # d4

    def part_for(self, d: int, order: OrderBuffer) -> OrderBuffer:
        """The order buffer with only the entry of the destination."""
        return tuple(last if k == d else (0,) * len(last) for k, last in enumerate(order, 1))

    def merge_orders(self, own: OrderBuffer, incoming: OrderBuffer) -> OrderBuffer:
        """The order buffer after a delivery. The module merges the two, but does not store the result."""
        return own

    def control_units(self, packet: Packet) -> int:
        """Counters: n for the clock, and n for each entry of the order buffer."""
        return sum(len(clock) for clock in (packet.control.clock, *packet.control.order) if any(clock))

    def control_bytes(self, packet: Packet) -> int:
        """4 bytes a counter."""
        return 4 * self.control_units(packet)


def dominates(a: Vector, b: Vector) -> bool:
    """Whether a >= b in every component, and a differs from b."""
    return a != b and all(x >= y for x, y in zip(a, b, strict=True))


def maximum(a: Vector, b: Vector) -> Vector:
    """The maximum in each component."""
    return tuple(max(x, y) for x, y in zip(a, b, strict=True))


@dataclass(frozen=True)
class Partisan(PartisanAlgorithm):
    """The module as it is, and with our two changes, which together give the algorithm of Schiper, Eggli and Sandoz."""

    passes_on: str = reading(
        "PA-1",
        "how much of the order buffer travels, and does the receiver keep it?",
        default="a",
        a="as in 5.0.3: the destination's entry travels, and the merged buffer is discarded",
        b="the destination's entry travels, and the merged buffer is kept",
        c="the whole buffer travels, and the merged buffer is discarded",
        d="the whole buffer travels, and the merged buffer is kept",
    )

    def part_for(self, d: int, order: OrderBuffer) -> OrderBuffer:
        """Under PA-1c and PA-1d, the whole order buffer."""
        return order if self.passes_on in ("c", "d") else PartisanAlgorithm.part_for(self, d, order)

    def merge_orders(self, own: OrderBuffer, incoming: OrderBuffer) -> OrderBuffer:
        """Under PA-1b and PA-1d, the maximum of each pair of entries."""
        if self.passes_on in ("b", "d"):
            return tuple(maximum(a, b) for a, b in zip(own, incoming, strict=True))
        return PartisanAlgorithm.merge_orders(self, own, incoming)
