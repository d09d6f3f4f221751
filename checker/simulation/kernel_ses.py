"""Compiled SES (Schiper, Eggli, Sandoz), implementing `kernel_interface`. Labels such as s1 name the model's steps.

Each process keeps a vector clock, and for each destination the vector time of the latest known send to it. `a` is the
state, `i` the sender, `j` the receiver, `m` a message, `c` its copy for one destination, and `slot` indexes the vectors
that m carries.
"""

from __future__ import annotations

from typing import Any, NamedTuple

import numpy as np
from numpy.typing import NDArray

from .kernel_interface import ANY, READY, register
from .numba_helpers import copy_array, kernel_helper
from .random_streams import hash_triple
from .workload import Schedule


class SES(NamedTuple):
    """SES's state. T[p]: p's vector clock. V[p, d]: p's vector for destination d, valid if has[p, d]. tm, VM and
    hasM[slot]: the same three as carried by a message."""

    T: NDArray[np.int32]
    V: NDArray[np.int32]
    has: NDArray[np.bool_]
    tm: NDArray[np.int32]
    VM: NDArray[np.int32]
    hasM: NDArray[np.bool_]


def init_ses(schedule: Schedule, slots: int) -> SES:
    """Return SES's initial state: all clocks are 0, and no destination has a vector."""
    n = schedule.processes
    return SES(
        np.zeros((n, n), np.int32),
        np.zeros((n, n, n), np.int32),
        np.zeros((n, n), np.bool_),
        np.zeros((slots, n), np.int32),
        np.zeros((slots, n, n), np.int32),
        np.zeros((slots, n), np.bool_),
    )


def ses_send(a: Any, schedule: Any, out: Any, i: int, m: int, slot: int) -> None:
    """Tick the clock, attach it and the vectors to m, and store it as each destination's vector (steps s1 to s3)."""
    n = schedule.processes
    a.T[i, i] += 1
    copy_array(a.tm[slot], a.T[i])
    copy_array(a.hasM[slot], a.has[i])
    pairs = 0
    for d in range(n):
        if a.has[i, d]:
            pairs += 1
            copy_array(a.VM[slot, d], a.V[i, d])
    for c in range(schedule.first[m], schedule.first[m + 1]):
        d = schedule.dest[c]
        out.units[c] = n * (1 + pairs)
        out.bytes[c] = 4 * n * (1 + pairs) + 2 * pairs
        copy_array(a.V[i, d], a.T[i])
        a.has[i, d] = True


def ses_blocker(a: Any, schedule: Any, j: int, i: int, m: int, slot: int) -> int:
    """Return READY if j's clock covers m's vector for j; otherwise ANY, as any delivery may advance it (step d1)."""
    if a.hasM[slot, j]:
        for k in range(schedule.processes):
            if a.VM[slot, j, k] > a.T[j, k]:
                return ANY
    return READY


def ses_deliver(a: Any, schedule: Any, j: int, i: int, m: int, slot: int) -> None:
    """Merge the message's vectors and timestamp into j's (steps d3 to d5)."""
    n = schedule.processes
    for d in range(n):
        if a.hasM[slot, d] and d != j:
            merge_vector(a, j, d, a.VM[slot, d])
    for c in range(schedule.first[m], schedule.first[m + 1]):
        if schedule.dest[c] != j:
            merge_vector(a, j, schedule.dest[c], a.tm[slot])
    for k in range(n):
        a.T[j, k] = max(a.T[j, k], a.tm[slot, k])


@kernel_helper
def merge_vector(a: Any, j: int, d: int, v: Any) -> None:
    """Set j's vector for destination d to its element-wise maximum with v."""
    if not a.has[j, d]:
        a.has[j, d] = True
        copy_array(a.V[j, d], v)
    else:
        row = a.V[j, d]
        for k in range(len(v)):
            row[k] = max(row[k], v[k])


def ses_digest(a: Any, schedule: Any, i: int, j: int, m: int, slot: int) -> Any:
    """Hash the non-zero counters: (0, k, count) for the timestamp, and (1 + d, k, count) for the vector of d."""
    total = np.uint64(0)
    for k in range(schedule.processes):
        if a.tm[slot, k]:
            total += hash_triple(0, k, a.tm[slot, k])
    for d in range(schedule.processes):
        for k in range(schedule.processes):
            if a.hasM[slot, d] and a.VM[slot, d, k]:
                total += hash_triple(1 + d, k, a.VM[slot, d, k])
    return total


register(SES, send=ses_send, blocker=ses_blocker, deliver=ses_deliver, digest=ses_digest)
