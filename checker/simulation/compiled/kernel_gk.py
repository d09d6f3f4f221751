"""Compiled GK (Gambhire, Kshemkalyani), for simulations too large for `models/gk.py`.

GK keeps semantic order: a message waits only for those on which it depends, not for its whole causal past. In a
simulation, a send depends on the latest event of its process or on nothing. Each process counts the sends that it knows
of in two matrices. Its next message must follow those in PREV; those in CONC are merely concurrent with it, until a
dependent send moves them into PREV.

`kernel_interface` describes the functions that are registered here, and their parameters `i`, `j`, `m` and `cell`.
"""

from typing import NamedTuple

import numpy as np

from precede.checker.support.native.arrays import Int32s, Int64s, Word
from precede.checker.support.native.kernels import flat
from ..workload import Schedule
from .event_loop import RunOutput
from .kernel_arrays import copy_array, find_missing_sender, hash_matrix
from .kernel_interface import NUMBER_BYTES, register


class GK(NamedTuple):
    """GK's state, in the paper's names.

    - event[p]: the number of p's latest event.
    - MCV[p]: the number of p's send that last moved CONC into PREV (interpretation GK-5a of the GK model).
    - PREV[p, l, k]: the sends from k to l that p's next message must follow; CONC[p, l, k]: the other known ones.
    - SP[cell], SC[cell]: the PREV and CONC that a message carries. DELIV[p, k]: p's deliveries from k.
    """

    PREV: Int32s
    CONC: Int32s
    SP: Int32s
    SC: Int32s
    DELIV: Int32s
    event: Int64s
    MCV: Int64s


def init_gk(schedule: Schedule, cells: int) -> GK:
    """Return GK's initial state, before any event."""
    n = schedule.processes
    return GK(
        PREV=np.zeros((n, n, n), np.int32),
        CONC=np.zeros((n, n, n), np.int32),
        SP=np.zeros((cells, n, n), np.int32),
        SC=np.zeros((cells, n, n), np.int32),
        DELIV=np.zeros((n, n), np.int32),
        event=np.zeros(n, np.int64),
        MCV=np.zeros(n, np.int64),
    )


def gk_send(state: GK, schedule: Schedule, out: RunOutput, i: int, m: int, cell: int) -> None:
    """Move CONC into PREV if the send depends on a new event, then attach both matrices to m (steps E1 to E7)."""
    n = schedule.processes
    depends_on = state.event[i] if len(schedule.dependent) > 0 and schedule.dependent[m] else 0
    state.event[i] += 1
    if depends_on > state.MCV[i]:
        PREV, CONC = flat(state.PREV[i]), flat(state.CONC[i])
        for x in range(len(PREV)):
            PREV[x] += CONC[x]
            CONC[x] = 0
        state.MCV[i] = state.event[i]
    copy_array(state.SP[cell], state.PREV[i])
    copy_array(state.SC[cell], state.CONC[i])
    for c in range(schedule.first[m], schedule.first[m + 1]):
        out.units[c] = 2 * n * n
        out.bytes[c] = NUMBER_BYTES * 2 * n * n
        state.CONC[i, schedule.dest[c], i] += 1


def gk_blocker(state: GK, schedule: Schedule, j: int, i: int, m: int, cell: int) -> int:
    """Return a sender whose semantically earlier message j still lacks, or READY (step R1)."""
    return find_missing_sender(state.SP[cell, j], state.DELIV[j])


def gk_deliver(state: GK, schedule: Schedule, j: int, i: int, m: int, cell: int) -> None:
    """Merge m's matrices into j's (steps R3 to R8). SC counts m only temporarily, as other copies share the cell."""
    state.event[j] += 1
    for c in range(schedule.first[m], schedule.first[m + 1]):
        state.SC[cell, schedule.dest[c], i] += 1
    PREV, CONC, SP, SC = flat(state.PREV[j]), flat(state.CONC[j]), flat(state.SP[cell]), flat(state.SC[cell])
    for x in range(len(PREV)):
        latest = max(PREV[x], SP[x])
        CONC[x] = max(CONC[x] + PREV[x], SP[x] + SC[x]) - latest
        PREV[x] = latest
    for c in range(schedule.first[m], schedule.first[m + 1]):
        state.SC[cell, schedule.dest[c], i] -= 1
    state.DELIV[j, i] += 1


def gk_digest(state: GK, schedule: Schedule, i: int, j: int, m: int, cell: int) -> Word:
    """Hash the non-zero counters: (k, l, count) for SP, and (n + k, l, count) for SC."""
    return hash_matrix(state.SP[cell], 0) + hash_matrix(state.SC[cell], schedule.processes)


register(GK, send=gk_send, blocker=gk_blocker, deliver=gk_deliver, digest=gk_digest)
