"""Compiled RST (Raynal, Schiper, Toueg) and PRS (Prakash, Raynal, Singhal), for large simulations.

Both deliver in causal order. RST attaches a matrix that counts the known sends from each process to each other. PRS
attaches only a causal barrier for each destination d: the latest messages that d must deliver before the next one.
Its description is ambiguous, and a reading such as PRS-2b selects one interpretation (`models/prs.py`).

Matrices are indexed by destination first, so that compared values are adjacent in memory.

`kernel_interface` describes the functions that are registered here, and their parameters `i`, `j`, `m` and `cell`.
"""

from typing import NamedTuple

import numpy as np

from precede.checker.support.native.arrays import Int32s, Word
from precede.checker.support.native.kernels import flat
from ..random_streams import hash_triple
from ..workload import Schedule
from .event_loop import RunOutput
from .kernel_arrays import clear_array, copy_array, count_positive, find_missing_sender, has_bit, hash_matrix
from .kernel_interface import ID_BYTES, NUMBER_BYTES, register


class RST(NamedTuple):
    """RST's state, for all processes p, in the paper's names."""

    SENT: Int32s  # [p, d, k]: the sends from k to d that p knows of
    ST: Int32s  # [cell, d, k]: the same on a message
    DELIV: Int32s  # [p, k]: p's deliveries from k


def init_rst(schedule: Schedule, cells: int) -> RST:
    """Return RST's initial state, in which all counters are 0."""
    n = schedule.processes
    return RST(
        SENT=np.zeros((n, n, n), np.int32), ST=np.zeros((cells, n, n), np.int32), DELIV=np.zeros((n, n), np.int32)
    )


def rst_send(state: RST, schedule: Schedule, out: RunOutput, i: int, m: int, cell: int) -> None:
    """Attach the sender's matrix to message m, and count its copies as sent (steps s1, s2)."""
    n = schedule.processes
    copy_array(state.ST[cell], state.SENT[i])
    for c in range(schedule.first[m], schedule.first[m + 1]):
        state.SENT[i, schedule.dest[c], i] += 1
        out.units[c] = n * n
        out.bytes[c] = NUMBER_BYTES * n * n


def rst_blocker(state: RST, schedule: Schedule, j: int, i: int, m: int, cell: int) -> int:
    """Return a sender whose earlier message j still lacks, or READY (step d1)."""
    return find_missing_sender(state.ST[cell, j], state.DELIV[j])


def rst_deliver(state: RST, schedule: Schedule, j: int, i: int, m: int, cell: int) -> None:
    """Merge the message's matrix into j's, and count the delivery (steps d3 to d5)."""
    SENT, ST = flat(state.SENT[j]), flat(state.ST[cell])
    for x in range(len(SENT)):
        SENT[x] = max(SENT[x], ST[x])
    for c in range(schedule.first[m], schedule.first[m + 1]):
        d = schedule.dest[c]
        state.SENT[j, d, i] = max(state.SENT[j, d, i], state.ST[cell, d, i] + 1)
    state.DELIV[j, i] += 1


def rst_digest(state: RST, schedule: Schedule, i: int, j: int, m: int, cell: int) -> Word:
    """Hash the message's non-zero counters as triples (sender, destination, count)."""
    return hash_matrix(state.ST[cell], 0)


register(RST, send=rst_send, blocker=rst_blocker, deliver=rst_deliver, digest=rst_digest)


class PRS(NamedTuple):
    """PRS's state. A barrier has at most one pair (sender, message number) per sender, so it is stored as a vector."""

    CB: Int32s  # [p, d, k]: the message of k in p's barrier for d, or 0
    CBM: Int32s  # [cell, d, k]: the same on a message
    DELIV: Int32s  # [p, l, k]: k's last message that p knows l delivered
    unites: bool  # PRS-2b: a new message is added to its destination's barrier, instead of replacing it
    subtracts: bool  # PRS-2c: a receiver subtracts the message's barriers for its sender and destinations from its own
    learns: bool  # PRS-3a, c: a receiver learns from a message what its sender has delivered
    prunes: bool  # PRS-3a, b: a receiver drops the messages that it knows are delivered from its barriers
    omits: bool  # PRS-4b, d: a copy omits the barriers of the message's other destinations


def init_prs(schedule: Schedule, cells: int, readings: tuple[str, ...] = ()) -> PRS:
    """Return PRS's empty initial state. `readings` lists the non-default readings, such as PRS-2b."""
    n, changed = schedule.processes, set(readings)
    return PRS(
        CB=np.zeros((n, n, n), np.int32),
        CBM=np.zeros((cells, n, n), np.int32),
        DELIV=np.zeros((n, n, n), np.int32),
        unites="PRS-2b" in changed,
        subtracts="PRS-2c" in changed,
        learns=not changed & {"PRS-3b", "PRS-3d"},
        prunes=not changed & {"PRS-3c", "PRS-3d"},
        omits=bool(changed & {"PRS-4b", "PRS-4d"}),
    )


def prs_send(state: PRS, schedule: Schedule, out: RunOutput, i: int, m: int, cell: int) -> None:
    """Attach the sender's barriers to message m, and enter m into those of its destinations (steps s1 to s3)."""
    copy_array(state.CBM[cell], state.CB[i])
    pairs = count_positive(flat(state.CB[i]))
    first, end = schedule.first[m], schedule.first[m + 1]
    if state.omits:
        for c in range(first, end):
            pairs -= count_positive(state.CB[i, schedule.dest[c]])
    for c in range(first, end):
        d = schedule.dest[c]
        own = count_positive(state.CB[i, d]) if state.omits else 0
        out.units[c] = pairs + own
        out.bytes[c] = (ID_BYTES + NUMBER_BYTES) * (pairs + own)
        if not state.unites:
            clear_array(state.CB[i, d])
        state.CB[i, d, i] = schedule.number[m]


def prs_blocker(state: PRS, schedule: Schedule, j: int, i: int, m: int, cell: int) -> int:
    """Return a sender whose message in the barrier for j is still undelivered, or READY (step d1)."""
    return find_missing_sender(state.CBM[cell, j], state.DELIV[j, j])


def prs_deliver(state: PRS, schedule: Schedule, j: int, i: int, m: int, cell: int) -> None:
    """Record the delivery, merge the message's barriers into j's, and prune them (steps d2 to d6)."""
    number, n = schedule.number[m], schedule.processes
    state.DELIV[j, j, i] = number
    if state.learns:
        for k in range(n):
            state.DELIV[j, i, k] = max(state.DELIV[j, i, k], state.CBM[cell, i, k])
    CB, CBM, DELIV = state.CB[j], state.CBM[cell], state.DELIV[j]
    for d in range(n):
        addressed = has_bit(schedule.mask[m], d)
        is_on_copy = d == j or not addressed or not state.omits
        if state.subtracts and is_on_copy and (addressed or d == i):
            for k in range(n):
                CB[d, k] = CB[d, k] if CB[d, k] > CBM[d, k] else 0
        elif not addressed or (state.unites and is_on_copy):  # else the message has replaced the barrier on it
            for k in range(n):
                CB[d, k] = max(CB[d, k], CBM[d, k])
        if addressed:
            CB[d, i] = max(CB[d, i], number)
        if d != j and state.prunes:
            for k in range(n):
                CB[d, k] = CB[d, k] if CB[d, k] > DELIV[d, k] else 0


def prs_digest(state: PRS, schedule: Schedule, i: int, j: int, m: int, cell: int) -> Word:
    """Hash the pairs that the copy carries as triples (destination, sender, count)."""
    total = np.uint64(0)
    for d in range(schedule.processes):
        addressed = has_bit(schedule.mask[m], d)
        if state.omits and addressed and d != j:
            continue
        for k in range(schedule.processes):
            if state.CBM[cell, d, k]:
                total += hash_triple(d, k, state.CBM[cell, d, k])
    return total


register(PRS, send=prs_send, blocker=prs_blocker, deliver=prs_deliver, digest=prs_digest)
