"""The biases of a random run. Each run draws its own, so that different runs favour different violations.

Each constant lists the values from which one field of `Biases` is drawn.
"""

from __future__ import annotations

from random import Random
from typing import NamedTuple

from precede.checker.core.bounds import Bounds

LATE_CHOICES = (0.0, 0.0, 0.03, 0.06, 0.12, 0.3)
SLOW_CHOICES = (0.0, 0.5, 1.0)
AGAIN_CHOICES = (0.0, 0.5, 0.8)
CHAINED_CHOICES = (0.0, 0.5, 0.8, 0.95)
SINGLE_CHOICES = (0.1, 0.5, 0.9)
SENDING_CHOICES = (0.05, 0.2, 0.5, 0.8)


class Biases(NamedTuple):
    """The biases of one run with at most `sends` sends. All floats are probabilities.

    - `members`: the processes that send and, unless broadcasts or groups fix the destinations, are addressed.
    - `late`: a packet is late, that is, stays in transit as long as anything else can happen.
    - `slow`: a packet to the process `target` is late.
    - `aimed`: `target` is among the destinations of a message.
    - `again`: the last sender sends again.
    - `chained`: otherwise, the process that delivered last sends next, which builds causal chains.
    - `single`: a multicast has only one destination.
    - `sending`: a send comes before the receipts that are possible.
    - `released`: a late packet is received before the next send.
    """

    sends: int
    members: tuple[int, ...]
    late: float
    slow: float
    chained: float
    again: float
    single: float
    target: int
    aimed: float
    sending: float
    released: float


def draw_biases(bounds: Bounds, rng: Random) -> Biases:
    """Draw the biases of one run."""
    n = bounds.processes
    few = rng.randint(min(2, bounds.sends), bounds.sends)
    members = tuple(sorted(rng.sample(range(1, n + 1), rng.randint(2, n))))
    return Biases(
        sends=bounds.sends if rng.random() < 0.5 else few,
        members=members,
        late=rng.choice(LATE_CHOICES),
        slow=rng.choice(SLOW_CHOICES),
        chained=rng.choice(CHAINED_CHOICES),
        again=rng.choice(AGAIN_CHOICES),
        single=rng.choice(SINGLE_CHOICES),
        target=rng.choice(members),
        aimed=rng.choice((0.0, 0.5, 0.9)),
        sending=rng.choice(SENDING_CHOICES),
        released=rng.choice((0.0, 0.1, 0.4)),
    )


def draw_destinations(bounds: Bounds, sender: int, biases: Biases, rng: Random) -> frozenset[int]:
    """Draw the destinations for a message of `sender`; empty if it may address nobody."""
    if bounds.dests in ("broadcast", "groups"):
        sets = bounds.destination_sets(sender)
        return rng.choice(sets) if sets else frozenset()
    others = [p for p in biases.members if p != sender or bounds.self_addressed != "forbidden"]
    if not others:
        return frozenset()
    aimed = biases.target in others and rng.random() < biases.aimed
    if bounds.dests == "unicast" or rng.random() < biases.single:
        return frozenset({biases.target if aimed else rng.choice(others)})
    dests = frozenset(rng.sample(others, rng.randint(2, len(others)) if len(others) > 1 else 1))
    return dests | {biases.target} if aimed else dests
