"""Compiled SES (Schiper, Eggli, Sandoz), an algorithm for causal order, for simulations too large for `models/ses.py`.

Each process keeps a vector clock, and for each destination the vector time of the latest known send to it. A message
carries them all, and waits until its receiver's clock has reached the vector for that receiver.

`kernel_interface` describes the functions that are registered here, and their parameters `i`, `j`, `m` and `cell`.
"""

from typing import NamedTuple

import numpy as np

from precede.checker.support.native.arrays import Bools, Int32s, Word
from precede.checker.support.native.kernels import kernel
from ..random_streams import hash_triple
from ..workload import Schedule
from .event_loop import RunOutput
from .kernel_arrays import copy_array
from .kernel_interface import ANY, ID_BYTES, NUMBER_BYTES, READY, register


class SES(NamedTuple):
    """SES's state, for all processes p."""

    T: Int32s  # [p, k]: p's vector clock
    V: Int32s  # [p, d, k]: p's vector for destination d
    has: Bools  # [p, d]: whether p has such a vector
    tm: Int32s  # [cell, k]: a message's T
    VM: Int32s  # [cell, d, k]: its V
    hasM: Bools  # [cell, d]: its `has`


def init_ses(schedule: Schedule, cells: int) -> SES:
    """Return SES's initial state: all clocks are 0, and no destination has a vector."""
    n = schedule.processes
    return SES(
        T=np.zeros((n, n), np.int32),
        V=np.zeros((n, n, n), np.int32),
        has=np.zeros((n, n), np.bool_),
        tm=np.zeros((cells, n), np.int32),
        VM=np.zeros((cells, n, n), np.int32),
        hasM=np.zeros((cells, n), np.bool_),
    )


def ses_send(state: SES, schedule: Schedule, out: RunOutput, i: int, m: int, cell: int) -> None:
    """Tick the clock, attach it and the vectors to m, and store it as each destination's vector (steps s1 to s3)."""
    n = schedule.processes
    state.T[i, i] += 1
    copy_array(state.tm[cell], state.T[i])
    copy_array(state.hasM[cell], state.has[i])
    pairs = 0
    for d in range(n):
        if state.has[i, d]:
            pairs += 1
            copy_array(state.VM[cell, d], state.V[i, d])
    for c in range(schedule.first[m], schedule.first[m + 1]):
        d = schedule.dest[c]
        out.units[c] = n * (1 + pairs)
        out.bytes[c] = NUMBER_BYTES * n * (1 + pairs) + ID_BYTES * pairs
        copy_array(state.V[i, d], state.T[i])
        state.has[i, d] = True


def ses_blocker(state: SES, schedule: Schedule, j: int, i: int, m: int, cell: int) -> int:
    """Return READY if j's clock covers m's vector for j; otherwise ANY, as any delivery may advance it (step d1)."""
    if state.hasM[cell, j]:
        for k in range(schedule.processes):
            if state.VM[cell, j, k] > state.T[j, k]:
                return ANY
    return READY


def ses_deliver(state: SES, schedule: Schedule, j: int, i: int, m: int, cell: int) -> None:
    """Merge the message's vectors and timestamp into j's (steps d3 to d5)."""
    n = schedule.processes
    for d in range(n):
        if state.hasM[cell, d] and d != j:
            merge_vector(state, j, d, state.VM[cell, d])
    for c in range(schedule.first[m], schedule.first[m + 1]):
        if schedule.dest[c] != j:
            merge_vector(state, j, schedule.dest[c], state.tm[cell])
    for k in range(n):
        state.T[j, k] = max(state.T[j, k], state.tm[cell, k])


@kernel
def merge_vector(state: SES, j: int, d: int, v: Int32s) -> None:
    """Set j's vector for destination d to its element-wise maximum with v. A vector that j lacks is all 0."""
    state.has[j, d] = True
    row = state.V[j, d]
    for k in range(len(v)):
        row[k] = max(row[k], v[k])


def ses_digest(state: SES, schedule: Schedule, i: int, j: int, m: int, cell: int) -> Word:
    """Hash the non-zero counters: (0, k, count) for the timestamp, and (1 + d, k, count) for the vector of d."""
    total = np.uint64(0)
    for k in range(schedule.processes):
        if state.tm[cell, k]:
            total += hash_triple(0, k, state.tm[cell, k])
    for d in range(schedule.processes):
        for k in range(schedule.processes):
            if state.hasM[cell, d] and state.VM[cell, d, k]:
                total += hash_triple(1 + d, k, state.VM[cell, d, k])
    return total


register(SES, send=ses_send, blocker=ses_blocker, deliver=ses_deliver, digest=ses_digest)
