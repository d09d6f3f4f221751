"""Compiled KS (Kshemkalyani, Singhal) and Jang, for simulations too large for `models/ks.py` and `models/jang.py`.

Read those models first. Labels name the papers' steps: SND and RCV in KS, S and R in Jang. Both algorithms keep a
sorted list of *entries* (s, t, D): message t of sender s may still be undelivered at the processes in the bit set D. So
a *copy* (a message on its way to one destination) that carries (1, 4, {2}) waits at 2 for message 4 of process 1.

To save memory, a message stores its sender's list only once, in its `slot`. What a copy would carry is derived when
needed, by removing the message's destinations, Dests, from each D. KS leaves the copy's own destination in D; Jang
lists those entries apart, as delivery constraints (DC). Empty entries are dropped, except each sender's newest.

`a` is the state, `e` its `EntryLists`, `i` the sender, `j` the receiver, `m` a message (see `kernel_interface`). Lists
are pairs of arrays (keys, sets): A, AD is the process's old list, B, BD the message's, and C, CD the new one.
"""

from __future__ import annotations

from typing import Any, NamedTuple

import numpy as np
from numpy.typing import NDArray

from .kernel_interface import READY, register
from .numba_helpers import clear_array, copy_array, kernel_helper
from .random_streams import hash_triple
from .workload import Schedule

ONE = np.uint64(1)


class EntryLists(NamedTuple):
    """The lists of all processes p and messages. A process has two buffers: an update reads one, writes the other."""

    key: NDArray[np.int64]  # [buffer, p, entry]: s * 2^32 + t
    D: NDArray[np.uint64]  # [buffer, p, entry, word]
    size: NDArray[np.int32]  # [buffer, p]: the number of entries
    turn: NDArray[np.int8]  # [p]: the buffer that has the current list
    held_key: NDArray[np.int64]  # [slot, entry]: `key` of the list on a message
    held_D: NDArray[np.uint64]  # [slot, entry, word]: its `D`
    held: NDArray[np.int32]  # [slot]: its number of entries
    last: NDArray[np.int32]  # [p, k]: k's last message delivered at p (SR or DLV in the papers)
    scratch: NDArray[np.int64]  # [4, d]: what only the copy to d has: ids, entries, non-empty entries, units
    flag: NDArray[np.int8]  # one element: 1 after a list overflowed


def allocate_entry_lists(schedule: Schedule, slots: int, capacity: int) -> EntryLists:
    """Allocate empty lists that hold up to `capacity` entries each."""
    n, words = schedule.processes, schedule.mask.shape[1]
    return EntryLists(
        np.zeros((2, n, capacity), np.int64),
        np.zeros((2, n, capacity, words), np.uint64),
        np.zeros((2, n), np.int32),
        np.zeros(n, np.int8),
        np.zeros((slots, capacity), np.int64),
        np.zeros((slots, capacity, words), np.uint64),
        np.zeros(slots, np.int32),
        np.zeros((n, n), np.int32),
        np.zeros((4, n), np.int64),
        np.zeros(1, np.int8),
    )


@kernel_helper
def popcount(x: Any) -> Any:
    """Count the set bits of a word."""
    x = x - ((x >> np.uint64(1)) & np.uint64(0x5555555555555555))
    x = (x & np.uint64(0x3333333333333333)) + ((x >> np.uint64(2)) & np.uint64(0x3333333333333333))
    x = (x + (x >> np.uint64(4))) & np.uint64(0x0F0F0F0F0F0F0F0F)
    return np.int64((x * np.uint64(0x0101010101010101)) >> np.uint64(56))


@kernel_helper
def has_bit(D: Any, d: int) -> bool:
    """Return whether process d is in the bit set D."""
    return (D[d >> 6] >> np.uint64(d & 63)) & ONE != np.uint64(0)


@kernel_helper
def is_empty_set(D: Any) -> bool:
    """Return whether the bit set D is empty."""
    for w in range(len(D)):
        if D[w] != np.uint64(0):
            return False
    return True


@kernel_helper
def find_blocker(e: Any, j: int, slot: int) -> int:
    """Return the sender of an entry that names j and is still undelivered there, or READY (RCV(1), R1)."""
    word, bit, last = j >> 6, ONE << np.uint64(j & 63), e.last[j]
    keys, D = e.held_key[slot], e.held_D[slot]
    for x in range(e.held[slot]):
        if D[x, word] & bit != np.uint64(0) and (keys[x] & 0xFFFFFFFF) > last[keys[x] >> 32]:
            return keys[x] >> 32
    return READY


@kernel_helper
def attach_list(e: Any, i: int, slot: int) -> int:
    """Copy i's list to the message in `slot`. Return its length, or -1 if the list has no space for another entry."""
    turn = e.turn[i]
    size = e.size[turn, i]
    if size + 1 >= e.key.shape[2]:
        e.flag[0] = 1
        return -1
    e.held[slot] = size
    copy_array(e.held_key[slot, :size], e.key[turn, i, :size])
    copy_array(e.held_D[slot, :size], e.D[turn, i, :size])
    return size


@kernel_helper
def update_after_send(e: Any, schedule: Any, i: int, m: int, size: int, own_purged: bool) -> None:
    """Remove Dests from the sender's entries, purge old empty ones, and add m's entry (SND(3) to SND(5); S2, S3, S5).

    KS purges after adding the entry of m (`own_purged`), and Jang before.
    """
    old, new = e.turn[i], 1 - e.turn[i]
    A, AD, C, CD, Dests = e.key[old, i], e.D[old, i], e.key[new, i], e.D[new, i], schedule.mask[m]
    own = (np.int64(i) << 32) + schedule.number[m]
    at, placed, words = 0, False, len(Dests)
    for x in range(size):
        key = A[x]
        if not placed and key > own:
            at, placed = append_entry(C, CD, at, own, Dests), True
        newest = x + 1 == size or (A[x + 1] >> 32) != (key >> 32)
        blank = True
        for w in range(words):
            CD[at, w] = AD[x, w] & ~Dests[w]
            blank = blank and CD[at, w] == np.uint64(0)
        if not blank or (newest and not (own_purged and (key >> 32) == i)):
            C[at] = key
            at += 1
    if not placed:
        at = append_entry(C, CD, at, own, Dests)
    e.size[new, i] = at
    e.turn[i] = new


@kernel_helper
def append_entry(C: Any, CD: Any, at: int, key: int, D: Any) -> int:
    """Write an entry at index `at` of the keys C and sets CD, and return the next index."""
    C[at] = key
    for w in range(len(D)):
        CD[at, w] = D[w]
    return at + 1


@kernel_helper
def merge_on_delivery(e: Any, schedule: Any, j: int, i: int, m: int, slot: int, is_ks: bool) -> None:
    """Merge the entries on the copy of m into j's list, sender by sender (RCV(2) to RCV(5); R3 to R9)."""
    e.last[j, i] = schedule.number[m]
    old, new = e.turn[j], 1 - e.turn[j]
    size, held, capacity, at = e.size[old, j], e.held[slot], e.key.shape[2], 0
    A, AD, B, BD = e.key[old, j], e.D[old, j], e.held_key[slot], e.held_D[slot]
    C, CD, Dests = e.key[new, j], e.D[new, j], schedule.mask[m]
    own = (np.int64(i) << 32) + schedule.number[m]
    x = y = 0
    for k in range(schedule.processes):
        above = (np.int64(k) + 1) << 32
        x_end, y_end = x, y
        while x_end < size and A[x_end] < above:
            x_end += 1
        while y_end < held and B[y_end] < above:
            y_end += 1
        if at + x_end - x + y_end - y + 2 >= capacity:
            e.flag[0] = 1
            return
        begin = at
        last_y = own if k == i else (B[y_end - 1] if y_end > y else -1)
        at = merge_sender_entries(A, AD, x, x_end, B, BD, y, y_end, last_y, own, Dests, C, CD, at, j, is_ks)
        if k == i:
            at = add_own_entry(C, CD, begin, at, own, A[x_end - 1] if x_end > x else -1, Dests, j)
        if at > begin + 1:
            at = prune_entries(C, CD, begin, at, is_ks)
        x, y = x_end, y_end
    e.size[new, j] = at
    e.turn[j] = new


@kernel_helper
def merge_sender_entries(
    A: Any, AD: Any, x: int, x_end: int, B: Any, BD: Any, y: int, y_end: int, last_y: int, own: int, Dests: Any, C: Any,
    CD: Any, at: int, j: int, is_ks: bool,
) -> int:  # fmt: skip
    """Merge one sender's entries from the list (keys A, sets AD, from x) and from m (B, BD, from y) into C, CD at `at`.
    Return the next index (RCV(4); R5 to R7).

    An entry on only one side is dropped if the other side has a later one. An entry on both sides keeps their common
    ids. `last_y` is the last key on m's side, which is m's `own` entry if m has this sender.
    """
    words = len(Dests)
    last_x = A[x_end - 1] if x_end > x else np.int64(-1)
    while x < x_end or y < y_end:
        key = A[x] if x < x_end else B[y]
        if y < y_end and B[y] <= key:
            if y == y_end - 1 or is_carried(BD[y], Dests, j, is_ks):
                if x < x_end and A[x] == B[y]:
                    for w in range(words):
                        CD[at, w] = AD[x, w] & BD[y, w] & ~Dests[w]
                    C[at] = key
                    at += 1
                    x += 1
                elif B[y] > last_x:
                    for w in range(words):
                        CD[at, w] = BD[y, w] & ~Dests[w]
                    C[at] = B[y]
                    at += 1
            y += 1
        else:
            if key > last_y or key == own:
                for w in range(words):
                    CD[at, w] = AD[x, w]
                C[at] = key
                at += 1
            x += 1
    return at


@kernel_helper
def add_own_entry(C: Any, CD: Any, begin: int, at: int, own: int, last_x: int, Dests: Any, j: int) -> int:
    """Add m's own entry, without j, as the copy's latest of its sender; return the next index (RCV(3); R4).

    If the list already has this entry, keep their common ids. If it has only later ones of that sender, add nothing.
    """
    index = at - 1
    while index >= begin and C[index] > own:
        index -= 1
    if index >= begin and C[index] == own:
        for w in range(len(Dests)):
            CD[index, w] &= Dests[w]
    elif own < last_x:
        return at
    else:
        index = at
        C[index] = own
        for w in range(len(Dests)):
            CD[index, w] = Dests[w]
        at += 1
    CD[index, j >> 6] &= ~(ONE << np.uint64(j & 63))
    return at


@kernel_helper
def is_carried(D: Any, Dests: Any, j: int, is_ks: bool) -> bool:
    """Return whether the copy to j carries an entry that is not its sender's newest. Empty ones are purged.

    For KS, j itself also keeps the entry non-empty if j is in D.
    """
    for w in range(len(D)):
        if D[w] & ~Dests[w] != np.uint64(0):
            return True
    return is_ks and has_bit(D, j)


@kernel_helper
def prune_entries(C: Any, CD: Any, begin: int, end: int, is_ks: bool) -> int:
    """Drop one sender's empty entries in begin..end, except the newest; return the next index (RCV(5); R8, R9)."""
    words = CD.shape[1]
    if not is_ks:
        for w in range(words):
            later = np.uint64(0)
            for x in range(end - 1, begin - 1, -1):
                D = CD[x, w]
                CD[x, w] = D & ~later
                later |= D
    at = begin
    for x in range(begin, end):
        if x == end - 1 or not is_empty_set(CD[x]):
            if at != x:
                C[at] = C[x]
                for w in range(words):
                    CD[at, w] = CD[x, w]
            at += 1
    return at


class KS(NamedTuple):
    """KS's state: the log of each process (LOG) and the entries on each message (O_M)."""

    entries: EntryLists


class Jang(NamedTuple):
    """Jang's state: the causal information of each process (CI) and on each message (CI_m)."""

    tuples: EntryLists


def init_ks(schedule: Schedule, slots: int, capacity: int) -> KS:
    """Return KS's initial state, an empty entry (s, 0) for every sender. Each list holds `capacity` entries."""
    entries = allocate_entry_lists(schedule, slots, capacity)
    n = schedule.processes
    entries.key[:, :, :n] = np.arange(n) << 32
    entries.size[:] = n
    return KS(entries)


def init_jang(schedule: Schedule, slots: int, capacity: int) -> Jang:
    """Return Jang's initial state, with empty lists. Each list holds `capacity` entries."""
    return Jang(allocate_entry_lists(schedule, slots, capacity))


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
