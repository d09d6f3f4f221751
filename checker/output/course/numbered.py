"""The first algorithm of the course. It keeps the order of one sender's messages, and not causal order."""

from dataclasses import dataclass
from typing import NamedTuple

from precede.models import Message, Model, Packet, Step


class NumberedState(NamedTuple):
    """Process `j` has sent `sent` messages, and has delivered `seen[k-1]` messages of process k."""

    j: int
    sent: int
    seen: tuple[int, ...]


@dataclass(frozen=True)
class Numbered(Model):
    """A message waits until it is the next one of its sender."""

    title = "messages numbered by their sender"
    load = "broadcast"

    def start(self, me: int, processes: int) -> NumberedState:
        """All counters are 0."""
        return NumberedState(me, 0, (0,) * processes)

    def send(self, state: NumberedState, message: Message) -> Step:
        """Every copy carries the number of the message."""
        i, sent, seen = state
        sent = sent + 1  # s1
        return Step(NumberedState(i, sent, seen), tuple(Packet(i, d, message, sent) for d in sorted(message.dests)))

    def receive(self, state: NumberedState, packet: Packet) -> Step | None:
        """Wait for the sender's earlier messages, then deliver and count."""
        j, sent, seen = state
        k = packet.sender - 1
        if packet.control != seen[k] + 1:  # d1
            return None
        seen = (*seen[:k], seen[k] + 1, *seen[k + 1 :])  # d2
        return Step(NumberedState(j, sent, seen), delivered=(packet.message,))
