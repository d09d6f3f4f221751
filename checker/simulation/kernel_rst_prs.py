"""Compiled RST (Raynal, Schiper, Toueg) and PRS (Prakash, Raynal, Singhal), implementing `kernel_interface`.

Their counter matrices are indexed by destination first, so that compared values are adjacent in memory. Labels such as
s1 and d1 name the steps of the algorithms in `models/`. `a` is the state, `i` the sender, `j` the receiver, `m` a
message, `c` its copy for one destination, and `slot` indexes what m carries. A *reading*, such as PRS-2b, is one
interpretation of an ambiguous step; `models/prs.py` lists them. A *causal barrier* for d names the messages that must
be delivered at d before the next one.
"""

from __future__ import annotations

from typing import Any, NamedTuple

import numpy as np
from numpy.typing import NDArray

from precede.checker.support.native.kernels import flat
from .kernel_interface import READY, register
from .numba_helpers import clear_array, copy_array, kernel_helper
from .random_streams import hash_triple
from .workload import Schedule

Counts = NDArray[np.int32]


class RST(NamedTuple):
    """SENT[p, l, k]: sends from k to l known at p. ST[slot]: a message's SENT. DELIV[p, k]: p's deliveries from k."""

    SENT: Counts
    ST: Counts
    DELIV: Counts


def init_rst(schedule: Schedule, slots: int) -> RST:
    """Return RST's initial state, in which all counters are 0."""
    n = schedule.processes
    return RST(np.zeros((n, n, n), np.int32), np.zeros((slots, n, n), np.int32), np.zeros((n, n), np.int32))


def rst_send(a: Any, schedule: Any, out: Any, i: int, m: int, slot: int) -> None:
    """Attach the sender's matrix to message m, and count its copies as sent (steps s1, s2)."""
    n = schedule.processes
    copy_array(a.ST[slot], a.SENT[i])
    for c in range(schedule.first[m], schedule.first[m + 1]):
        a.SENT[i, schedule.dest[c], i] += 1
        out.units[c] = n * n
        out.bytes[c] = 4 * n * n


def rst_blocker(a: Any, schedule: Any, j: int, i: int, m: int, slot: int) -> int:
    """Return a sender whose earlier message j still lacks, or READY (step d1)."""
    for k in range(schedule.processes):
        if a.ST[slot, j, k] > a.DELIV[j, k]:
            return k
    return READY


def rst_deliver(a: Any, schedule: Any, j: int, i: int, m: int, slot: int) -> None:
    """Merge the message's matrix into j's, and count the delivery (steps d3 to d5)."""
    SENT, ST = flat(a.SENT[j]), flat(a.ST[slot])
    for x in range(len(SENT)):
        SENT[x] = max(SENT[x], ST[x])
    for c in range(schedule.first[m], schedule.first[m + 1]):
        d = schedule.dest[c]
        a.SENT[j, d, i] = max(a.SENT[j, d, i], a.ST[slot, d, i] + 1)
    a.DELIV[j, i] += 1


def rst_digest(a: Any, schedule: Any, i: int, j: int, m: int, slot: int) -> Any:
    """Hash the message's non-zero counters as triples (sender, destination, count)."""
    total = np.uint64(0)
    for d in range(schedule.processes):
        for k in range(schedule.processes):
            if a.ST[slot, d, k]:
                total += hash_triple(k, d, a.ST[slot, d, k])
    return total


register(RST, send=rst_send, blocker=rst_blocker, deliver=rst_deliver, digest=rst_digest)


UNITES, LEARNS, PRUNES, LESS = range(4)
"""Indices into `PRS.form`, the flags that select a variant of PRS.

- UNITES (reading PRS-2b): a new message is added to its destination's barrier, instead of replacing it.
- LEARNS (PRS-3a, c): a receiver learns from a message what its sender has delivered.
- PRUNES (PRS-3a, b): a receiver drops the messages that it knows are delivered from its barriers.
- LESS (PRS-4b, d): a copy omits the barriers of the message's other destinations.
"""


class PRS(NamedTuple):
    """PRS's state. A barrier has at most one pair (sender, message number) per sender, so it is stored as a vector."""

    CB: Counts  # [p, d, k]: the message of k in p's barrier for d, or 0
    CBM: Counts  # [slot, d, k]: the same on a message
    DELIV: Counts  # [p, l, k]: k's last message that p knows l delivered
    form: NDArray[np.bool_]  # see `UNITES`


def init_prs(schedule: Schedule, slots: int, readings: tuple[str, ...] = ()) -> PRS:
    """Return PRS's empty initial state. `readings` lists the non-default readings, such as PRS-2b."""
    n, changed = schedule.processes, set(readings)
    return PRS(
        np.zeros((n, n, n), np.int32),
        np.zeros((slots, n, n), np.int32),
        np.zeros((n, n, n), np.int32),
        np.array([
            "PRS-2b" in changed,
            not changed & {"PRS-3b", "PRS-3d"},
            not changed & {"PRS-3c", "PRS-3d"},
            bool(changed & {"PRS-4b", "PRS-4d"}),
        ]),
    )  # fmt: skip


def prs_send(a: Any, schedule: Any, out: Any, i: int, m: int, slot: int) -> None:
    """Attach the sender's barriers to message m, and enter m into those of its destinations (steps s1 to s3)."""
    CB, CBM = flat(a.CB[i]), flat(a.CBM[slot])
    pairs = np.int32(0)
    for x in range(len(CB)):
        CBM[x] = CB[x]
        pairs += np.int32(CB[x] > 0)
    first, end = schedule.first[m], schedule.first[m + 1]
    if a.form[LESS]:
        for c in range(first, end):
            pairs -= count_pairs(a.CB[i, schedule.dest[c]])
    for c in range(first, end):
        d = schedule.dest[c]
        own = count_pairs(a.CB[i, d]) if a.form[LESS] else np.int32(0)
        out.units[c] = pairs + own
        out.bytes[c] = 6 * (pairs + own)
        if not a.form[UNITES]:
            clear_array(a.CB[i, d])
        a.CB[i, d, i] = schedule.number[m]


@kernel_helper
def count_pairs(row: Any) -> Any:
    """Count the pairs in one causal barrier CB[d]."""
    pairs = np.int32(0)
    for k in range(len(row)):
        pairs += np.int32(row[k] > 0)
    return pairs


def prs_blocker(a: Any, schedule: Any, j: int, i: int, m: int, slot: int) -> int:
    """Return a sender whose message in the barrier for j is still undelivered, or READY (step d1)."""
    for k in range(schedule.processes):
        if a.CBM[slot, j, k] > a.DELIV[j, j, k]:
            return k
    return READY


def prs_deliver(a: Any, schedule: Any, j: int, i: int, m: int, slot: int) -> None:
    """Record the delivery, merge the message's barriers into j's, and prune them (steps d2 to d6)."""
    x, n = schedule.number[m], schedule.processes
    a.DELIV[j, j, i] = x
    for k in range(n if a.form[LEARNS] else 0):
        a.DELIV[j, i, k] = max(a.DELIV[j, i, k], a.CBM[slot, i, k])
    CB, CBM, DELIV = a.CB[j], a.CBM[slot], a.DELIV[j]
    for d in range(n):
        addressed = (schedule.mask[m, d >> 6] >> np.uint64(d & 63)) & np.uint64(1) != np.uint64(0)
        if addressed:
            CB[d, i] = max(CB[d, i], x)
        if not addressed or (a.form[UNITES] and (d == j or not a.form[LESS])):
            for k in range(n):
                CB[d, k] = max(CB[d, k], CBM[d, k])
        if d != j and a.form[PRUNES]:
            for k in range(n):
                CB[d, k] = CB[d, k] if CB[d, k] > DELIV[d, k] else 0


def prs_digest(a: Any, schedule: Any, i: int, j: int, m: int, slot: int) -> Any:
    """Hash the pairs that the copy carries as triples (destination, sender, count)."""
    total = np.uint64(0)
    for d in range(schedule.processes):
        addressed = (schedule.mask[m, d >> 6] >> np.uint64(d & 63)) & np.uint64(1) != np.uint64(0)
        for k in range(0 if addressed and d != j and a.form[LESS] else schedule.processes):
            if a.CBM[slot, d, k]:
                total += hash_triple(d, k, a.CBM[slot, d, k])
    return total


register(PRS, send=prs_send, blocker=prs_blocker, deliver=prs_deliver, digest=prs_digest)
