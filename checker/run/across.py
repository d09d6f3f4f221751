"""The built-in properties that compare processes: TotalOrder and Agreement."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from itertools import combinations
from typing import NamedTuple

from precede.models import Message

Deliveries = Sequence[Sequence[Message]]
"""For each process, process 1 first, the messages that it has delivered, in order."""


class Inversion(NamedTuple):
    """A violation of TotalOrder: process `one` delivers `first` before `second`, and process `other` the reverse."""

    one: int
    other: int
    first: Message
    second: Message


class Disagreement(NamedTuple):
    """Process `has` has delivered `message`, but its destination `lacks` has not."""

    has: int
    lacks: int
    message: Message


def common_messages(deliveries: Deliveries) -> Iterator[tuple[int, int, list[Message], list[Message]]]:
    """Yield each pair of processes with the messages that both deliver, in the delivery order of each.

    If a message is delivered twice, the first delivery counts.
    """
    for (p, here), (q, there) in combinations(enumerate(map(dict.fromkeys, deliveries), 1), 2):
        yield p, q, [m for m in here if m in there], [m for m in there if m in here]


def find_inversion(deliveries: Deliveries) -> Inversion | None:
    """Find two messages that two processes deliver in opposite orders; return None if TotalOrder holds."""
    for p, q, here, there in common_messages(deliveries):
        for first, second in zip(here, there, strict=True):
            if first != second:
                return Inversion(p, q, first, second)
    return None


def find_disagreement(deliveries: Deliveries, down: Sequence[int]) -> Disagreement | None:
    """Find a message that one process has delivered, but a destination that is not `down` has not; else None.

    This violates Agreement if the state is quiescent.
    """
    for p, delivered in enumerate(deliveries, 1):
        for message in delivered:
            for d in sorted(message.dests):
                if d not in down and message not in deliveries[d - 1]:
                    return Disagreement(p, d, message)
    return None
