"""Compiled GK, which orders messages by semantic dependence rather than causality; it implements `kernel_interface`.

A send may depend on the latest event of its process. Labels such as E1 and R1 name the paper's steps. `a` is the state,
`i` the sender, `j` the receiver, `m` a message, `c` its copy for one destination, and `slot` indexes the matrices that
m carries.
"""

from __future__ import annotations

from typing import Any, NamedTuple

import numpy as np
from numpy.typing import NDArray

from precede.checker.support.native.kernels import flat
from .kernel_interface import READY, register
from .numba_helpers import copy_array
from .random_streams import hash_triple
from .workload import Schedule


class GK(NamedTuple):
    """GK's state, in the paper's names.

    - event[p]: the number of p's latest event.
    - MCV[p]: the number of p's send that last moved CONC into PREV (interpretation GK-5a of the GK model).
    - PREV[p, l, k]: the sends from k to l that p's next message must follow; CONC[p, l, k]: the other known ones.
    - SP[slot], SC[slot]: the PREV and CONC that a message carries. DELIV[p, k]: p's deliveries from k.
    """

    PREV: NDArray[np.int32]
    CONC: NDArray[np.int32]
    SP: NDArray[np.int32]
    SC: NDArray[np.int32]
    DELIV: NDArray[np.int32]
    event: NDArray[np.int64]
    MCV: NDArray[np.int64]


def init_gk(schedule: Schedule, slots: int) -> GK:
    """Return GK's initial state, before any event."""
    n = schedule.processes
    return GK(
        np.zeros((n, n, n), np.int32),
        np.zeros((n, n, n), np.int32),
        np.zeros((slots, n, n), np.int32),
        np.zeros((slots, n, n), np.int32),
        np.zeros((n, n), np.int32),
        np.zeros(n, np.int64),
        np.zeros(n, np.int64),
    )


def gk_send(a: Any, schedule: Any, out: Any, i: int, m: int, slot: int) -> None:
    """Move CONC into PREV if the send depends on a new event, then attach both matrices to m (steps E1 to E7)."""
    n = schedule.processes
    depends_on = a.event[i] if len(schedule.dependent) > 0 and schedule.dependent[m] else 0
    a.event[i] += 1
    if depends_on > a.MCV[i]:
        PREV, CONC = flat(a.PREV[i]), flat(a.CONC[i])
        for x in range(len(PREV)):
            PREV[x] += CONC[x]
            CONC[x] = 0
        a.MCV[i] = a.event[i]
    copy_array(a.SP[slot], a.PREV[i])
    copy_array(a.SC[slot], a.CONC[i])
    for c in range(schedule.first[m], schedule.first[m + 1]):
        out.units[c] = 2 * n * n
        out.bytes[c] = 8 * n * n
        a.CONC[i, schedule.dest[c], i] += 1


def gk_blocker(a: Any, schedule: Any, j: int, i: int, m: int, slot: int) -> int:
    """Return a sender whose semantically earlier message j still lacks, or READY (step R1)."""
    for k in range(schedule.processes):
        if a.SP[slot, j, k] > a.DELIV[j, k]:
            return k
    return READY


def gk_deliver(a: Any, schedule: Any, j: int, i: int, m: int, slot: int) -> None:
    """Merge m's matrices into j's (steps R3 to R8). SC counts m only temporarily, as other copies share the slot."""
    a.event[j] += 1
    for c in range(schedule.first[m], schedule.first[m + 1]):
        a.SC[slot, schedule.dest[c], i] += 1
    PREV, CONC, SP, SC = flat(a.PREV[j]), flat(a.CONC[j]), flat(a.SP[slot]), flat(a.SC[slot])
    for x in range(len(PREV)):
        latest = max(PREV[x], SP[x])
        CONC[x] = max(CONC[x] + PREV[x], SP[x] + SC[x]) - latest
        PREV[x] = latest
    for c in range(schedule.first[m], schedule.first[m + 1]):
        a.SC[slot, schedule.dest[c], i] -= 1
    a.DELIV[j, i] += 1


def gk_digest(a: Any, schedule: Any, i: int, j: int, m: int, slot: int) -> Any:
    """Hash the non-zero counters: (k, l, count) for SP, and (n + k, l, count) for SC."""
    n = schedule.processes
    total = np.uint64(0)
    for d in range(n):
        for k in range(n):
            if a.SP[slot, d, k]:
                total += hash_triple(k, d, a.SP[slot, d, k])
            if a.SC[slot, d, k]:
                total += hash_triple(n + k, d, a.SC[slot, d, k])
    return total


register(GK, send=gk_send, blocker=gk_blocker, deliver=gk_deliver, digest=gk_digest)
