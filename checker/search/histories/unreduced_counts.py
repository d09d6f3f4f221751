"""Computes, from a closure with symmetry reduction, the counts that the closure without it would have.

Each retained local state stands for one state of each frontier in its *orbit* (see `symmetry`), and so counts that many
times. Sends and packets are never reduced.
"""

from __future__ import annotations

import numpy as np

from precede.checker.core.result import EventCounts, PropertyResult
from precede.checker.core.vacuity import Evidence, downgrade_vacuous
from ..explicit.checks.property_monitors import Properties
from ..explicit.event_counts import mark_events
from ..explicit.storage.tables import Array
from .closure import Closure
from .symmetry import hash_delivery_orbits


def weigh_unreduced_evidence(
    results: tuple[PropertyResult, ...], properties: Properties, closure: Closure, weights: Array
) -> tuple[tuple[PropertyResult, ...], EventCounts]:
    """Do what `weigh_evidence` does without symmetry. `weights` says for how many local states each one stands."""
    space, states = closure.space, int(weights.sum())
    sends, deliveries = _count_sends_and_deliveries(closure)
    events = EventCounts(sends=sends, deliveries=deliveries, steps=max(0, states - space.processes))
    packets = int(np.count_nonzero(space.packets.reached[: int(space.packets.size[0])]))
    evidence = {"Minimality": Evidence(states + packets)}
    return tuple(downgrade_vacuous(results, properties, events, space.calls.model, evidence)), events


def _count_sends_and_deliveries(closure: Closure) -> tuple[int, int]:
    """Count the sends, and the pairs of a send and a process that delivers it, with all their renamings."""
    space, count = closure.space, int(closure.space.sends.size[0])
    sent, delivered = np.zeros(count, np.uint8), np.zeros((count, space.processes), np.uint8)
    pasts = space.locals.past[: int(space.locals.size[0])]
    mark_events(pasts, space.pasts, space.sends, space.per_process, sent, delivered)
    pairs = np.flatnonzero(delivered)
    hashes, sizes = np.zeros(len(pairs), np.uint64), np.zeros(len(pairs), np.int64)
    hash_delivery_orbits(closure.symmetry, pairs, hashes, sizes)
    _, one_of_each_orbit = np.unique(hashes, return_index=True)
    return int(np.count_nonzero(sent[1:])), int(sizes[one_of_each_orbit].sum())
