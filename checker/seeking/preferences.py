"""The biases of a random run. Each run draws its own, so that different runs favour different violations.

Each constant lists the values from which one field of `Biases` is drawn.
"""

from __future__ import annotations

from random import Random
from typing import NamedTuple

from ..bounds import Bounds

LATE = (0.0, 0.0, 0.03, 0.06, 0.12, 0.3)
SLOW = (0.0, 0.5, 1.0)
AGAIN = (0.0, 0.5, 0.8)
CHAINED = (0.0, 0.5, 0.8, 0.95)
SINGLE = (0.1, 0.5, 0.9)
SENDING = (0.05, 0.2, 0.5, 0.8)


class Preference(NamedTuple):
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


def preference(bounds: Bounds, choose: Random) -> Preference:
    """Draw the biases of one run."""
    n = bounds.processes
    few = choose.randint(min(2, bounds.sends), bounds.sends)
    members = tuple(sorted(choose.sample(range(1, n + 1), choose.randint(2, n))))
    return Preference(
        sends=bounds.sends if choose.random() < 0.5 else few,
        members=members,
        late=choose.choice(LATE),
        slow=choose.choice(SLOW),
        chained=choose.choice(CHAINED),
        again=choose.choice(AGAIN),
        single=choose.choice(SINGLE),
        target=choose.choice(members),
        aimed=choose.choice((0.0, 0.5, 0.9)),
        sending=choose.choice(SENDING),
        released=choose.choice((0.0, 0.1, 0.4)),
    )


def destinations(bounds: Bounds, sender: int, wanted: Preference, choose: Random) -> frozenset[int]:
    """Draw the destinations for a message of `sender`; empty if it may address nobody."""
    if bounds.dests in ("broadcast", "groups"):
        sets = bounds.destination_sets(sender)
        return choose.choice(sets) if sets else frozenset()
    others = [p for p in wanted.members if p != sender or bounds.self_addressed != "forbidden"]
    if not others:
        return frozenset()
    aimed = wanted.target in others and choose.random() < wanted.aimed
    if bounds.dests == "unicast" or choose.random() < wanted.single:
        return frozenset({wanted.target if aimed else choose.choice(others)})
    dests = frozenset(choose.sample(others, choose.randint(2, len(others)) if len(others) > 1 else 1))
    return dests | {wanted.target} if aimed else dests
