"""Enumerates the outcomes of a rendezvous: an alternative of the send, and one of each receipt."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from typing import TypeVar

from ..errors import ModelError

Outcome = TypeVar("Outcome")
Item = TypeVar("Item")

MAX_COMBINATIONS = 1024


def combine_receipts(
    sends: Sequence[tuple[Outcome, Sequence[Item]]], receive: Callable[[Outcome, Item], Sequence[Outcome]]
) -> dict[int, Outcome]:
    """Enumerate the outcomes of a rendezvous, in which every packet of a send is received at once, by ascending number.

    `sends` has the outcome and the packets of each alternative of the send. `receive` gives the alternatives of one
    receipt. Alternative s of S, followed by r1 of R1, r2 of R2, ..., has the number s + S * (r1 + R1 * (r2 + ...)).
    Raises ModelError beyond `MAX_COMBINATIONS`.
    """
    found = {}
    stack = [(number, len(sends), outcome, packets) for number, (outcome, packets) in enumerate(sends)]
    while stack:
        number, product, outcome, packets = stack.pop()
        if product > MAX_COMBINATIONS:
            raise ModelError(f"more than {MAX_COMBINATIONS} alternatives in one rendezvous")
        if packets:
            ways = receive(outcome, packets[0])
            stack += [(number + product * r, product * len(ways), way, packets[1:]) for r, way in enumerate(ways)]
        else:
            found[number] = outcome
    return dict(sorted(found.items()))
