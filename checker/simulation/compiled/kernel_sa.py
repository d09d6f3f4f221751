"""Compiled SA (Sanchez, Alvarez), an algorithm for causal order, for simulations too large for `models/sa.py`.

Each process keeps a sparse matrix of how many messages of k each process b must deliver first, and attaches it to its
messages. Sending to b replaces all of column b by one entry, since b then enforces the rest. So if the matrix has more
than K entries, the process sends a signal to the process with the fullest column.

`kernel_interface` describes the functions that are registered here, and their parameters `i`, `j`, `m` and `cell`.
"""

# mypy: disable-error-code="no-any-return"

from typing import NamedTuple

import numpy as np

from precede.checker.support.errors import ConfigurationError
from precede.checker.support.native.arrays import Bools, Int32s, Int64s, Word
from precede.checker.support.native.kernels import kernel
from ..workload import Schedule
from .event_loop import RunOutput
from .kernel_arrays import clear_array, copy_array, count_positive, find_missing_sender, has_bit, hash_matrix
from .kernel_interface import ID_BYTES, NUMBER_BYTES, register


class SA(NamedTuple):
    """SA's state, for all processes p. Column b of a matrix has the constraints on deliveries at b."""

    M: Int32s  # [p, b, k]: p knows that b must first deliver this many messages of k
    filled: Int64s  # [p, b]: the non-zero entries in column b
    total: Int64s  # [p]: the non-zero entries in all of M[p]
    K: Int64s  # [p]: the limit on that total
    DELIV: Int32s  # [p, k]: p's deliveries from k
    Mm: Int32s  # [cell, b, k]: the matrix that a message carries
    column: Int32s  # [cell, k]: the column that a signal carries
    free_cells: Int32s  # a stack of the unused cells for signals
    free_count: Int64s  # one element: the height of that stack
    emitted_to: Int64s  # [e]: the destination of the e-th signal that the last step sent
    emitted_cell: Int64s  # [e]: its pool cell
    emitted_count: Int64s  # one element
    has_overflowed: Bools  # one element: a signal found no free cell


def init_sa(schedule: Schedule, cells: int, capacity: int, thresholds: tuple[int, ...]) -> SA:
    """Return SA's initial state. `thresholds`: K per process, or one for all. `capacity`: the most signals in transit.

    Raises ConfigurationError.
    """
    n = schedule.processes
    if len(thresholds) not in (1, n):
        raise ConfigurationError(f"{len(thresholds)} thresholds for {n} processes: give one, or one for each")
    return SA(
        M=np.zeros((n, n, n), np.int32),
        filled=np.zeros((n, n), np.int64),
        total=np.zeros(n, np.int64),
        K=np.full(n, thresholds, np.int64),
        DELIV=np.zeros((n, n), np.int32),
        Mm=np.zeros((cells, n, n), np.int32),
        column=np.zeros((capacity, n), np.int32),
        free_cells=np.arange(capacity, dtype=np.int32),
        free_count=np.array([capacity], np.int64),
        emitted_to=np.zeros(n * n + 1, np.int64),
        emitted_cell=np.zeros(n * n + 1, np.int64),
        emitted_count=np.zeros(1, np.int64),
        has_overflowed=np.zeros(1, np.bool_),
    )


def sa_send(state: SA, schedule: Schedule, out: RunOutput, i: int, m: int, cell: int) -> None:
    """Attach the matrix to m and reset its destinations' columns (steps u1, u2), then send any signals (x1, x2)."""
    total = state.total[i]
    state.emitted_count[0] = 0
    copy_array(state.Mm[cell], state.M[i])
    for c in range(schedule.first[m], schedule.first[m + 1]):
        out.units[c] = total
        out.bytes[c] = (2 * ID_BYTES + NUMBER_BYTES) * total
        reset_column(state, i, schedule.dest[c])
    shrink_matrix(state, i)


@kernel
def reset_column(state: SA, i: int, j: int) -> None:
    """Replace column j of i's matrix by i's own entry, incremented for this message (step u2)."""
    own = state.M[i, j, i]
    clear_array(state.M[i, j])
    state.M[i, j, i] = own + 1
    state.total[i] += 1 - state.filled[i, j]
    state.filled[i, j] = 1


@kernel
def shrink_matrix(state: SA, i: int) -> None:
    """Send signals until i's matrix has at most K entries, or no signal would shrink it (steps x1, x2)."""
    while state.total[i] > state.K[i]:
        fullest, most = -1, 1  # a signal leaves one entry in its column, so it helps only where there are more
        for j in range(len(state.K)):
            if j != i and state.filled[i, j] > most:
                fullest, most = j, state.filled[i, j]
        if fullest < 0:
            return
        if state.free_count[0] == 0:
            state.has_overflowed[0] = True
            return
        state.free_count[0] -= 1
        cell = state.free_cells[state.free_count[0]]
        copy_array(state.column[cell], state.M[i, fullest])
        state.emitted_to[state.emitted_count[0]] = fullest
        state.emitted_cell[state.emitted_count[0]] = cell
        state.emitted_count[0] += 1
        before = state.total[i]
        reset_column(state, i, fullest)
        if state.total[i] >= before:
            return


def sa_blocker(state: SA, schedule: Schedule, j: int, i: int, m: int, cell: int) -> int:
    """Return a sender whose earlier message j still lacks, or READY (step d1)."""
    return find_missing_sender(state.Mm[cell, j], state.DELIV[j])


def sa_deliver(state: SA, schedule: Schedule, j: int, i: int, m: int, cell: int) -> None:
    """Merge the message's matrix into j's (step d2), then send any signals (x1, x2)."""
    n = schedule.processes
    state.emitted_count[0] = 0
    M, Mm = state.M[j], state.Mm[cell]
    for d in range(n):
        if d == j:
            clear_array(M[d])
        elif has_bit(schedule.mask[m], d):
            M[d, i] = max(M[d, i], Mm[d, i] + 1)
        else:
            for k in range(n):
                M[d, k] = max(M[d, k], Mm[d, k])
        filled = count_positive(M[d])
        state.total[j] += filled - state.filled[j, d]
        state.filled[j, d] = filled
    state.DELIV[j, i] += 1
    shrink_matrix(state, j)


def sa_digest(state: SA, schedule: Schedule, i: int, j: int, m: int, cell: int) -> Word:
    """Hash the message's non-zero entries as triples (sender, destination, count)."""
    return hash_matrix(state.Mm[cell], 0)


def sa_emitted(state: SA) -> int:
    """Return the number of signals that the last step sent."""
    return state.emitted_count[0]


def sa_emission(state: SA, e: int) -> tuple[int, int]:
    """Return the destination of the last step's e-th signal, and the pool cell of its column."""
    return state.emitted_to[e], state.emitted_cell[e]


def sa_signal_size(state: SA, cell: int) -> tuple[int, int]:
    """Return a signal's number of entries and its bytes."""
    entries = count_positive(state.column[cell])
    return entries, (ID_BYTES + NUMBER_BYTES) * entries


def sa_signal_blocker(state: SA, j: int, cell: int) -> int:
    """Return a sender whose message the signal must wait for at j, or READY (step x3)."""
    return find_missing_sender(state.column[cell], state.DELIV[j])


def sa_signal_receive(state: SA, j: int, i: int, cell: int) -> None:
    """Count the signal as a delivery from i, and free its pool cell (step x3)."""
    state.emitted_count[0] = 0
    state.DELIV[j, i] += 1
    state.free_cells[state.free_count[0]] = cell
    state.free_count[0] += 1


def sa_failed(state: SA) -> bool:
    """Return whether too many signals were in transit at once."""
    return state.has_overflowed[0]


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
