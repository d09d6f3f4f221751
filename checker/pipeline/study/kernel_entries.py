"""Compiled KS (Kshemkalyani, Singhal) and Jang, implementing `kernel_interface`. Step labels are those of the papers.

Both keep a list of entries (s, t, D): message t of sender s may still be undelivered at the processes in the bit set D.
Lists are sorted by (s, t). A message stores the sender's list from before the send; the part on each copy follows from
its destinations, Dests. KS reduces D separately for each copy, and purges after adding its own entry. Jang removes the
destinations from all copies alike and lists what each must wait for in DC; its step R8 also removes ids from older
entries.
"""

from __future__ import annotations

from typing import Any, NamedTuple

import numpy as np

from .compiled import clear_array, kernel_helper
from .drawing import hash_triple
from .kernel_lists import (
    ONE,
    EntryLists,
    allocate_entry_lists,
    attach_list,
    find_blocker,
    has_bit,
    is_carried,
    merge_on_delivery,
    popcount,
    update_after_send,
)
from .kernel_parts import register
from .workload import Schedule


class KS(NamedTuple):
    """KS's state: the log of each process (LOG) and the entries on each message (O_M)."""

    entries: EntryLists


class Jang(NamedTuple):
    """Jang's state: the causal information of each process (CI) and on each message (CI_m)."""

    tuples: EntryLists


def init_ks(schedule: Schedule, slots: int, room: int) -> KS:
    """Return KS's initial state, an empty entry (s, 0) for every sender. `room` is the capacity of each list."""
    entries = allocate_entry_lists(schedule, slots, room)
    n = schedule.processes
    entries.key[:, :, :n] = np.arange(n) << 32
    entries.size[:] = n
    return KS(entries)


def init_jang(schedule: Schedule, slots: int, room: int) -> Jang:
    """Return Jang's initial state, with empty lists. `room` is the capacity of each list."""
    return Jang(allocate_entry_lists(schedule, slots, room))


def ks_send(a: Any, schedule: Any, out: Any, i: int, m: int, slot: int) -> None:
    """Attach the sender's log to message m, record the sizes of its copies, and update the log (procedure SND)."""
    e = a.entries
    size = attach_list(e, i, slot)
    if size >= 0:
        record_ks_sizes(e, schedule, out, m, slot, size)
        update_after_send(e, schedule, i, m, size, True)


@kernel_helper
def record_ks_sizes(e: Any, schedule: Any, out: Any, m: int, slot: int, size: int) -> None:
    """Record each copy's size: the part common to all copies, plus the part that d gets because d is in some D."""
    words, Dests = e.D.shape[3], schedule.mask[m]
    units = ids = entries = filled = senders = 0
    for d in range(schedule.processes):
        e.scratch[0, d] = e.scratch[1, d] = e.scratch[2, d] = e.scratch[3, d] = 0
    begin = 0
    for x in range(size):
        blank = True
        for w in range(words):
            common = e.held_D[slot, x, w] & ~Dests[w]
            ids += popcount(common)
            blank = blank and common == np.uint64(0)
        newest = x + 1 == size or (e.held_key[slot, x + 1] >> 32) != (e.held_key[slot, x] >> 32)
        senders += newest
        entries += newest or not blank
        filled += not blank
        for w in range(words):
            own = e.held_D[slot, x, w] & Dests[w]
            while own != np.uint64(0):
                d = (w << 6) + popcount((own & (~own + ONE)) - ONE)
                own &= own - ONE
                e.scratch[0, d] += 1
                e.scratch[1, d] += blank and not newest
                e.scratch[2, d] += blank
        if newest:
            units += count_ks_units(e, Dests, slot, begin, x + 1)
            begin = x + 1
    for c in range(schedule.first[m], schedule.first[m + 1]):
        d = schedule.dest[c]
        out.units[c] = units + e.scratch[3, d]
        out.bytes[c] = 6 * (entries + e.scratch[1, d]) + 2 * (ids + e.scratch[0, d])
        if schedule.measured[c]:
            out.parts[0] += filled + e.scratch[2, d]
            out.parts[1] += ids + e.scratch[0, d]
            out.parts[3] += senders


@kernel_helper
def count_ks_units(e: Any, Dests: Any, slot: int, begin: int, end: int) -> int:
    """Return one sender's units (nd, distinct destinations) common to all copies; add each copy's own to `scratch`."""
    common = 0
    for w in range(len(Dests)):
        union = np.uint64(0)
        for x in range(begin, end):
            union |= e.held_D[slot, x, w]
        common += popcount(union & ~Dests[w])
        own = union & Dests[w]
        while own != np.uint64(0):
            e.scratch[3, (w << 6) + popcount((own & (~own + ONE)) - ONE)] += 1
            own &= own - ONE
    return common


def ks_blocker(a: Any, schedule: Any, j: int, i: int, m: int, slot: int) -> int:
    """Return a sender whose earlier message j still lacks, or READY (step RCV(1))."""
    return find_blocker(a.entries, j, slot)


def ks_deliver(a: Any, schedule: Any, j: int, i: int, m: int, slot: int) -> None:
    """Merge the copy's entries into j's log (steps RCV(2) to RCV(5))."""
    merge_on_delivery(a.entries, schedule, j, i, m, slot, True)


def ks_failed(a: Any) -> bool:
    """Return whether a list exceeded its capacity."""
    return a.entries.flag[0] != 0


def ks_digest(a: Any, schedule: Any, i: int, j: int, m: int, slot: int) -> Any:
    """Hash O_M on the copy to j: (s, t, 0) for each entry, and (s, t, 1 + d) for each destination d in it."""
    return hash_entries(a.entries, schedule, j, m, slot, True)


@kernel_helper
def hash_entries(e: Any, schedule: Any, j: int, m: int, slot: int, is_ks: bool) -> Any:
    """Return the digest of the entries on the copy of m to j."""
    total = np.uint64(0)
    for x in range(e.held[slot]):
        k, t = e.held_key[slot, x] >> 32, e.held_key[slot, x] & 0xFFFFFFFF
        newest = x + 1 == e.held[slot] or (e.held_key[slot, x + 1] >> 32) != k
        if newest or is_carried(e.held_D[slot, x], schedule.mask[m], j, is_ks):
            total += hash_triple(k, t, 0)
            for d in range(schedule.processes):
                if has_bit(e.held_D[slot, x], d) and (not has_bit(schedule.mask[m], d) or (is_ks and d == j)):
                    total += hash_triple(k, t, 1 + d)
    return total


register(KS, send=ks_send, blocker=ks_blocker, deliver=ks_deliver, digest=ks_digest, failed=ks_failed)


def jang_send(a: Any, schedule: Any, out: Any, i: int, m: int, slot: int) -> None:
    """Attach the sender's list to message m, record the sizes of its copies, and update the list (procedure SEND)."""
    e = a.tuples
    size = attach_list(e, i, slot)
    if size >= 0:
        record_jang_sizes(e, schedule, out, m, slot, size)
        update_after_send(e, schedule, i, m, size, False)


@kernel_helper
def record_jang_sizes(e: Any, schedule: Any, out: Any, m: int, slot: int, size: int) -> None:
    """Record each copy's size. All copies carry the same CI_m; the delivery constraints (DC) differ by destination."""
    words, Dests = e.D.shape[3], schedule.mask[m]
    tuples = ids = filled = senders = 0
    clear_array(e.scratch[0])
    for x in range(size):
        blank = True
        for w in range(words):
            left = e.held_D[slot, x, w] & ~Dests[w]
            ids += popcount(left)
            blank = blank and left == np.uint64(0)
            struck = e.held_D[slot, x, w] & Dests[w]
            while struck != np.uint64(0):
                e.scratch[0, (w << 6) + popcount((struck & (~struck + ONE)) - ONE)] += 1
                struck &= struck - ONE
        newest = x + 1 == size or (e.held_key[slot, x + 1] >> 32) != (e.held_key[slot, x] >> 32)
        senders += newest
        tuples += newest or not blank
        filled += not blank
    for c in range(schedule.first[m], schedule.first[m + 1]):
        DC = e.scratch[0, schedule.dest[c]]
        out.units[c] = tuples
        out.bytes[c] = 4 * tuples + 2 * ids + 6 * DC
        if schedule.measured[c]:
            out.parts[0] += filled
            out.parts[1] += ids
            out.parts[2] += DC
            out.parts[3] += senders


def jang_blocker(a: Any, schedule: Any, j: int, i: int, m: int, slot: int) -> int:
    """Return a sender whose earlier message j still lacks, or READY (step R1)."""
    return find_blocker(a.tuples, j, slot)


def jang_deliver(a: Any, schedule: Any, j: int, i: int, m: int, slot: int) -> None:
    """Merge the copy's entries into j's list (steps R3 to R9)."""
    merge_on_delivery(a.tuples, schedule, j, i, m, slot, False)


def jang_failed(a: Any) -> bool:
    """Return whether a list exceeded its capacity."""
    return a.tuples.flag[0] != 0


def jang_digest(a: Any, schedule: Any, i: int, j: int, m: int, slot: int) -> Any:
    """Hash CI_m as `ks_digest` does, and add (n + k, t, 0) for each delivery constraint (k, t) in DC_m."""
    e = a.tuples
    total = hash_entries(e, schedule, j, m, slot, False)
    for x in range(e.held[slot]):
        if has_bit(e.held_D[slot, x], j):
            total += hash_triple(schedule.processes + (e.held_key[slot, x] >> 32), e.held_key[slot, x] & 0xFFFFFFFF, 0)
    return total


register(Jang, send=jang_send, blocker=jang_blocker, deliver=jang_deliver, digest=jang_digest, failed=jang_failed)
