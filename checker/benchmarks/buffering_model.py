"""A model as a user would write it, with a mutable buffer of its own, for the benchmark of the runtime.

Its calls take a constant time for each message, so any further growth of the cost is the runtime's.
"""

from collections import deque
from typing import Any

from precede.models import Message, Model, Packet, Step


class BufferedBroadcast(Model):
    """Causal broadcast with vector clocks. A state is (me, clock, queues), with a queue for each sender."""

    direct = False
    load = "broadcast"
    channel = "fifo-arrival"

    def start(self, me: int, processes: int) -> Any:
        """Return the state without any message."""
        return me, [0] * (processes + 1), [deque() for _ in range(processes + 1)]

    def send(self, state: Any, message: Message) -> Step:
        """Transmit a message to all others."""
        return Step(state, self.broadcast(state, message))

    def broadcast(self, state: Any, message: Message) -> tuple[Packet, ...]:
        """Count a message, and return its packets, which are stamped with the clock before it."""
        me, clock, _ = state
        stamp = tuple(clock)
        clock[me] += 1
        return tuple(Packet(me, to, message, stamp) for to in sorted(message.dests))

    def receive(self, state: Any, packet: Packet) -> Step:
        """Queue a message, and deliver all that are ready."""
        _, clock, queues = state
        queues[packet.sender].append((packet.message, packet.control))
        delivered = []
        while ready := [queue for queue in queues if queue and all(map(int.__le__, queue[0][1], clock))]:
            message, _ = ready[0].popleft()
            clock[message.sender] += 1
            delivered.append(message)
        return Step(state, delivered=tuple(delivered))
