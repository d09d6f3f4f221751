"""Compiled SA (Sanchez, Alvarez), implementing `kernel_interface`. Labels such as u1 and x1 name the model's steps.

SA keeps a sparse matrix of delivery constraints, and sends extra messages (signals) to keep it within K entries. `a` is
the state, `i` the sender, `j` the receiver, `m` a message, and `c` its copy for one destination. A *slot* indexes the
control information of a message or signal in transit.
"""

from __future__ import annotations

from typing import Any, NamedTuple

import numpy as np
from numpy.typing import NDArray

from precede.checker.support.errors import ConfigurationError
from .kernel_interface import READY, register
from .numba_helpers import clear_array, copy_array, kernel_helper
from .random_streams import hash_triple
from .workload import Schedule


class SA(NamedTuple):
    """SA's state.

    - M[p, b, a]: p knows that b must first deliver this many messages of a. DELIV[p, k]: p's deliveries from k.
    - filled[p, b], total[p]: the non-zero entries in column b, and in all of M[p]. K[p]: p's limit on that total.
    - Mm[slot], total_m[slot]: the matrix that a message carries, and its total. column[slot]: a signal's contents.
    - free: a stack of unused signal slots. to[e], at[e]: the destination and slot of the last step's e-th signal.
    - number: [free slots, signals of the last step, overflow flag].
    """

    M: NDArray[np.int32]
    filled: NDArray[np.int64]
    total: NDArray[np.int64]
    Mm: NDArray[np.int32]
    total_m: NDArray[np.int64]
    DELIV: NDArray[np.int32]
    K: NDArray[np.int64]
    column: NDArray[np.int32]
    free: NDArray[np.int32]
    to: NDArray[np.int64]
    at: NDArray[np.int64]
    number: NDArray[np.int64]


def init_sa(schedule: Schedule, slots: int, capacity: int, thresholds: tuple[int, ...]) -> SA:
    """Return SA's initial state. `thresholds`: K per process, or one for all. `capacity`: the most signals in transit.

    Raises ConfigurationError.
    """
    n = schedule.processes
    if len(thresholds) not in (1, n):
        raise ConfigurationError(f"{len(thresholds)} thresholds for {n} processes: give one, or one for each")
    K = np.array(thresholds if len(thresholds) == n else thresholds * n, np.int64)
    return SA(
        np.zeros((n, n, n), np.int32),
        np.zeros((n, n), np.int64),
        np.zeros(n, np.int64),
        np.zeros((slots, n, n), np.int32),
        np.zeros(slots, np.int64),
        np.zeros((n, n), np.int32),
        K,
        np.zeros((capacity, n), np.int32),
        np.arange(capacity, dtype=np.int32),
        np.zeros(n * n + 1, np.int64),
        np.zeros(n * n + 1, np.int64),
        np.array([capacity, 0, 0], np.int64),
    )


def sa_send(a: Any, schedule: Any, out: Any, i: int, m: int, slot: int) -> None:
    """Attach the matrix to m and reset its destinations' columns (steps u1, u2), then send any signals (x1, x2)."""
    total = a.total[i]
    a.number[1] = 0
    copy_array(a.Mm[slot], a.M[i])
    a.total_m[slot] = total
    for c in range(schedule.first[m], schedule.first[m + 1]):
        out.units[c] = total
        out.bytes[c] = 8 * total
        reset_column(a, i, schedule.dest[c])
    shrink_matrix(a, i)


@kernel_helper
def reset_column(a: Any, i: int, j: int) -> None:
    """Replace column j of i's matrix by i's own entry, incremented for this message (step u2)."""
    own = a.M[i, j, i]
    clear_array(a.M[i, j])
    a.M[i, j, i] = own + 1
    a.total[i] += 1 - a.filled[i, j]
    a.filled[i, j] = 1


@kernel_helper
def shrink_matrix(a: Any, i: int) -> None:
    """Send signals until i's matrix has at most K entries, or no signal would shrink it (steps x1, x2)."""
    while a.total[i] > a.K[i]:
        victim, most = -1, 1
        for j in range(len(a.K)):
            if j != i and a.filled[i, j] > most:
                victim, most = j, a.filled[i, j]
        if victim < 0:
            return
        if a.number[0] == 0:
            a.number[2] = 1
            return
        a.number[0] -= 1
        slot = a.free[a.number[0]]
        copy_array(a.column[slot], a.M[i, victim])
        a.to[a.number[1]] = victim
        a.at[a.number[1]] = slot
        a.number[1] += 1
        before = a.total[i]
        reset_column(a, i, victim)
        if a.total[i] >= before:
            return


def sa_blocker(a: Any, schedule: Any, j: int, i: int, m: int, slot: int) -> int:
    """Return a sender whose earlier message j still lacks, or READY (step d1)."""
    for k in range(schedule.processes):
        if a.Mm[slot, j, k] > a.DELIV[j, k]:
            return k
    return READY


def sa_deliver(a: Any, schedule: Any, j: int, i: int, m: int, slot: int) -> None:
    """Merge the message's matrix into j's (step d2), then send any signals (x1, x2)."""
    n = schedule.processes
    a.number[1] = 0
    M, Mm = a.M[j], a.Mm[slot]
    for d in range(n):
        filled = 0
        if d == j:
            clear_array(M[d])
        elif (schedule.mask[m, d >> 6] >> np.uint64(d & 63)) & np.uint64(1) != np.uint64(0):
            M[d, i] = max(M[d, i], Mm[d, i] + 1)
            for k in range(n):
                filled += M[d, k] > 0
        else:
            for k in range(n):
                M[d, k] = max(M[d, k], Mm[d, k])
                filled += M[d, k] > 0
        a.total[j] += filled - a.filled[j, d]
        a.filled[j, d] = filled
    a.DELIV[j, i] += 1
    shrink_matrix(a, j)


def sa_digest(a: Any, schedule: Any, i: int, j: int, m: int, slot: int) -> Any:
    """Hash the message's non-zero entries as triples (sender, destination, count)."""
    total = np.uint64(0)
    for b in range(schedule.processes):
        for k in range(schedule.processes):
            if a.Mm[slot, b, k]:
                total += hash_triple(k, b, a.Mm[slot, b, k])
    return total


def sa_emitted(a: Any) -> int:
    """Return the number of signals that the last step sent."""
    return a.number[1]


def sa_emission(a: Any, e: int) -> tuple[int, int]:
    """Return the destination of the last step's e-th signal, and the slot of its column."""
    return a.to[e], a.at[e]


def sa_signal_size(a: Any, slot: int) -> tuple[int, int]:
    """Return a signal's number of entries and its bytes, at 6 bytes per entry."""
    entries = 0
    for k in range(len(a.K)):
        entries += a.column[slot, k] > 0
    return entries, 6 * entries


def sa_signal_blocker(a: Any, j: int, slot: int) -> int:
    """Return a sender whose message the signal must wait for at j, or READY (step x3)."""
    for k in range(len(a.K)):
        if a.column[slot, k] > a.DELIV[j, k]:
            return k
    return READY


def sa_signal_receive(a: Any, j: int, i: int, slot: int) -> None:
    """Count the signal as a delivery from i, and free its slot (step x3)."""
    a.number[1] = 0
    a.DELIV[j, i] += 1
    a.free[a.number[0]] = slot
    a.number[0] += 1


def sa_failed(a: Any) -> bool:
    """Return whether too many signals were in transit at once."""
    return a.number[2] != 0


register(
    SA,
    send=sa_send,
    blocker=sa_blocker,
    deliver=sa_deliver,
    digest=sa_digest,
    emitted=sa_emitted,
    emission=sa_emission,
    signal_size=sa_signal_size,
    signal_blocker=sa_signal_blocker,
    signal_receive=sa_signal_receive,
    failed=sa_failed,
)
