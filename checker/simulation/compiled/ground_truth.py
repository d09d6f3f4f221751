"""Track the true message order beside a compiled algorithm, to detect false waits.

Some algorithms hold back a message although all that must precede it is delivered. To measure that, the simulation's
event loop reports each send and delivery here, and asks `is_deliverable` of each waiting message. The order is one of:

- CAUSAL: j may deliver m once it has delivered every message to j in m's causal past. Matrices count these messages.
- SEMANTIC: the same for only the messages on which m depends. A send depends at most on the latest event of its
  process, and a delivery on its send, so these messages form a chain.

Process `i` sends message `m`, and `j` delivers it; `c` is a copy, and `cell` the row that `m` borrows while in transit.
"""

from typing import NamedTuple

import numpy as np

from precede.checker.support.native.arrays import Bools, Floats, Int32s, Int64s
from precede.checker.support.native.kernels import kernel
from ..workload import Schedule
from .kernel_arrays import copy_array

NEGATIVE_INDICES = False

NONE, CAUSAL, SEMANTIC = range(3)
ORDER_CODES = {"none": NONE, "causal": CAUSAL, "semantic": SEMANTIC}
NO_MESSAGE = -1


class GroundTruth(NamedTuple):
    """The tracker. Causal order uses `known`, `carried` and `deliveries`; semantic order uses the other arrays."""

    kind: int  # NONE, CAUSAL or SEMANTIC
    known: Int32s  # [p, d, k]: the sends from k to d in the past of process p
    carried: Int32s  # [cell, d, k]: the same in the past of a message
    deliveries: Int32s  # [p, k]: p's deliveries from k
    parent: Int64s  # [m]: the message on which m depends directly, or `NO_MESSAGE`
    latest: Int64s  # [p]: the message of p's latest event
    settled: Bools  # [m]: m and its ancestors are delivered everywhere, so searches can stop here
    copies_left: Int64s  # [m]: its undelivered copies


def init_ground_truth(kind: str, schedule: Schedule, cells: int) -> GroundTruth:
    """Return the initial tracker for the order `kind`: none, causal or semantic."""
    n = schedule.processes if kind == "causal" else 0
    messages = len(schedule.sent) if kind == "semantic" else 0
    return GroundTruth(
        kind=ORDER_CODES[kind],
        known=np.zeros((n, n, n), np.int32),
        carried=np.zeros((cells if n else 0, n, n), np.int32),
        deliveries=np.zeros((n, n), np.int32),
        parent=np.full(messages, NO_MESSAGE, np.int64),
        latest=np.full(schedule.processes, NO_MESSAGE, np.int64),
        settled=np.zeros(messages, np.bool_),
        copies_left=np.diff(schedule.first) if messages else np.zeros(0, np.int64),
    )


@kernel
def track_send(truth: GroundTruth, schedule: Schedule, i: int, m: int, cell: int) -> None:
    """Record that process i sends message m."""
    if truth.kind == CAUSAL:
        copy_array(truth.carried[cell], truth.known[i])
        for c in range(schedule.first[m], schedule.first[m + 1]):
            truth.known[i, schedule.dest[c], i] += 1
    elif truth.kind == SEMANTIC:
        if schedule.dependent[m]:
            truth.parent[m] = truth.latest[i]
        truth.latest[i] = m


@kernel
def track_delivery(truth: GroundTruth, schedule: Schedule, j: int, i: int, m: int, cell: int) -> None:
    """Record that process j delivers message m from i."""
    if truth.kind == CAUSAL:
        n = schedule.processes
        for d in range(n):
            for k in range(n):
                truth.known[j, d, k] = max(truth.known[j, d, k], truth.carried[cell, d, k])
        for c in range(schedule.first[m], schedule.first[m + 1]):
            d = schedule.dest[c]
            truth.known[j, d, i] = max(truth.known[j, d, i], truth.carried[cell, d, i] + 1)
        truth.deliveries[j, i] += 1
    elif truth.kind == SEMANTIC:
        truth.latest[j] = m
        truth.copies_left[m] -= 1


@kernel
def is_deliverable(truth: GroundTruth, schedule: Schedule, delivered: Floats, j: int, m: int, cell: int) -> bool:
    """Return whether the tracked order lets j deliver m now. Return False if no order is tracked.

    `delivered[c]` is the time at which copy c was delivered, and negative until then.
    """
    if truth.kind == CAUSAL:
        for k in range(schedule.processes):
            if truth.carried[cell, j, k] > truth.deliveries[j, k]:
                return False
        return True
    if truth.kind == SEMANTIC:
        ancestor = truth.parent[m]
        while ancestor != NO_MESSAGE and not truth.settled[ancestor]:
            for c in range(schedule.first[ancestor], schedule.first[ancestor + 1]):
                if schedule.dest[c] == j and delivered[c] < 0:
                    return False
            next_ancestor = truth.parent[ancestor]
            if truth.copies_left[ancestor] == 0 and (next_ancestor == NO_MESSAGE or truth.settled[next_ancestor]):
                truth.settled[ancestor] = True
            ancestor = next_ancestor
        return True
    return False
