"""Track the true message order beside a compiled algorithm, to detect *false* (needless) waits.

CAUSAL: j may deliver m once it has delivered every message to j in m's causal past (counter matrices, as in RST).
SEMANTIC: the same for the messages on which m depends. A send depends at most on the latest event of its process, and a
delivery on its send, so these messages form a chain. `t` is the tracker, `c` a copy (a message on its way to one
destination), and `slot` indexes the data of a message in transit.
"""

from __future__ import annotations

from typing import Any, NamedTuple

import numpy as np
from numpy.typing import NDArray

from .numba_helpers import copy_array, kernel_helper
from .workload import Schedule

NONE, CAUSAL, SEMANTIC = range(3)
ORDER_CODES = {"none": NONE, "causal": CAUSAL, "semantic": SEMANTIC}


class GroundTruth(NamedTuple):
    """The tracker. Causal order uses `known`, `carried` and `taken`; semantic order uses the other arrays."""

    kind: int  # NONE, CAUSAL or SEMANTIC
    known: NDArray[np.int32]  # [p, d, k]: the sends from k to d in the past of process p
    carried: NDArray[np.int32]  # [slot, d, k]: the same in the past of a message
    taken: NDArray[np.int32]  # [p, k]: p's deliveries from k
    parent: NDArray[np.int64]  # [m]: the message on which m depends directly, or -1
    latest: NDArray[np.int64]  # [p]: the message of p's latest event
    settled: NDArray[np.bool_]  # [m]: m and its ancestors are delivered everywhere, so searches can stop here
    left: NDArray[np.int64]  # [m]: its undelivered copies


def init_ground_truth(kind: str, schedule: Schedule, slots: int) -> GroundTruth:
    """Return the initial tracker for the order `kind`: none, causal or semantic."""
    n = schedule.processes if kind == "causal" else 0
    messages = len(schedule.sent) if kind == "semantic" else 0
    return GroundTruth(
        ORDER_CODES[kind],
        np.zeros((n, n, n), np.int32),
        np.zeros((slots if n else 0, n, n), np.int32),
        np.zeros((n, n), np.int32),
        np.full(messages, -1, np.int64),
        np.full(schedule.processes, -1, np.int64),
        np.zeros(messages, np.bool_),
        np.diff(schedule.first) if messages else np.zeros(0, np.int64),
    )


@kernel_helper
def track_send(t: Any, schedule: Any, i: int, m: int, slot: int) -> None:
    """Record that process i sends message m."""
    if t.kind == CAUSAL:
        copy_array(t.carried[slot], t.known[i])
        for c in range(schedule.first[m], schedule.first[m + 1]):
            t.known[i, schedule.dest[c], i] += 1
    elif t.kind == SEMANTIC:
        if schedule.dependent[m]:
            t.parent[m] = t.latest[i]
        t.latest[i] = m


@kernel_helper
def track_delivery(t: Any, schedule: Any, j: int, i: int, m: int, slot: int) -> None:
    """Record that process j delivers message m from i."""
    if t.kind == CAUSAL:
        n = schedule.processes
        for d in range(n):
            for k in range(n):
                t.known[j, d, k] = max(t.known[j, d, k], t.carried[slot, d, k])
        for c in range(schedule.first[m], schedule.first[m + 1]):
            d = schedule.dest[c]
            t.known[j, d, i] = max(t.known[j, d, i], t.carried[slot, d, i] + 1)
        t.taken[j, i] += 1
    elif t.kind == SEMANTIC:
        t.latest[j] = m
        t.left[m] -= 1


@kernel_helper
def is_deliverable(t: Any, schedule: Any, delivered: Any, j: int, m: int, slot: int) -> bool:
    """Return whether the tracked order lets j deliver m now. Return False if no order is tracked."""
    if t.kind == CAUSAL:
        for k in range(schedule.processes):
            if t.carried[slot, j, k] > t.taken[j, k]:
                return False
        return True
    if t.kind == SEMANTIC:
        before = t.parent[m]
        while before >= 0 and not t.settled[before]:
            for c in range(schedule.first[before], schedule.first[before + 1]):
                if schedule.dest[c] == j and delivered[c] < 0:
                    return False
            above = t.parent[before]
            if t.left[before] == 0 and (above < 0 or t.settled[above]):
                t.settled[before] = True
            before = above
        return True
    return False
