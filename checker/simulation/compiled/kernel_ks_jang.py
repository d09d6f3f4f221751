"""Compiled KS (Kshemkalyani, Singhal) and Jang, for simulations too large for `models/ks.py` and `models/jang.py`.

`kernel_entry_lists` has the lists of entries (s, t, D) that both algorithms keep. This module has the functions that
the event loop calls, and measures each copy.

A message stores its sender's list once, and a copy would carry less, so the sizes are counted without building the
copies. An entry says that message t of sender s may still be undelivered at the processes in the bit set D. An *id* is
a member of some D, and an entry is *filled* if D is not empty. A copy leaves out `Dests`, its message's destinations.

`kernel_interface` describes the functions that are registered here, and their parameters `i`, `j`, `m` and `cell`.
"""

# mypy: disable-error-code="no-any-return"

from typing import NamedTuple

import numpy as np

from precede.checker.support.native.arrays import Int64s, Word, Words
from precede.checker.support.native.kernels import kernel
from ..random_streams import hash_triple
from ..workload import Schedule
from .event_loop import CONSTRAINTS, FILLED_ENTRIES, IDS, SENDERS, RunOutput
from .kernel_arrays import clear_array, has_bit, increment_members, popcount
from .kernel_entry_lists import (
    EntryLists,
    allocate_entry_lists,
    attach_list,
    entries_of_message,
    find_blocker,
    is_carried,
    is_newest,
    merge_on_delivery,
    number_of,
    sender_of,
    update_after_send,
)
from .kernel_interface import ID_BYTES, NUMBER_BYTES, register

NEGATIVE_INDICES = False

AS_KS, AS_JANG = True, False
"""The values of the argument `is_ks`."""


class KS(NamedTuple):
    """KS's state: the log of each process (LOG) and the entries on each message (O_M).

    The other arrays serve during one send. They count what only the copy to d has, because d itself is in some D.
    """

    lists: EntryLists
    extra_ids: Int64s  # [d]: occurrences of d
    extra_entries: Int64s  # [d]: entries that the other copies drop
    extra_filled: Int64s  # [d]: entries that are empty on the other copies
    extra_units: Int64s  # [d]: senders with an entry that has d


class Jang(NamedTuple):
    """Jang's state: the causal information of each process (CI) and on each message (CI_m)."""

    lists: EntryLists
    constraints: Int64s  # [d]: during a send, the number of delivery constraints (DC) on the copy to d


def init_ks(schedule: Schedule, cells: int, capacity: int) -> KS:
    """Return KS's initial state, an empty entry (s, 0) for every sender. Each list holds `capacity` entries."""
    lists = allocate_entry_lists(schedule, cells, capacity)
    n = schedule.processes
    lists.key[:, :, :n] = np.arange(n) << 32  # the keys of (s, 0)
    lists.size[:] = n
    ids, entries, filled, units = np.zeros((4, n), np.int64)
    return KS(lists, extra_ids=ids, extra_entries=entries, extra_filled=filled, extra_units=units)


def init_jang(schedule: Schedule, cells: int, capacity: int) -> Jang:
    """Return Jang's initial state, with empty lists. Each list holds `capacity` entries."""
    return Jang(allocate_entry_lists(schedule, cells, capacity), np.zeros(schedule.processes, np.int64))


@kernel
def count_common_ids(D: Words, Dests: Words) -> int:
    """Count the ids that an entry has on all copies of a message."""
    count = 0
    for w in range(len(Dests)):
        count += popcount(D[w] & ~Dests[w])
    return count


@kernel
def hash_entries(lists: EntryLists, schedule: Schedule, j: int, m: int, cell: int, is_ks: bool) -> Word:
    """Hash the entries on the copy of m to j: (s, t, 0) for each, and (s, t, 1 + d) for each destination d in it."""
    keys, sets = entries_of_message(lists, cell)
    Dests, total = schedule.mask[m], np.uint64(0)
    for x in range(len(keys)):
        s, t = sender_of(keys[x]), number_of(keys[x])
        if is_newest(keys, x) or is_carried(sets[x], Dests, j, is_ks):
            total += hash_triple(s, t, 0)
            for d in range(schedule.processes):
                if has_bit(sets[x], d) and (not has_bit(Dests, d) or (is_ks and d == j)):
                    total += hash_triple(s, t, 1 + d)
    return total


def list_blocker(state: KS | Jang, schedule: Schedule, j: int, i: int, m: int, cell: int) -> int:
    """Return a sender whose earlier message j still lacks, or READY (step RCV(1) of KS, R1 of Jang)."""
    return find_blocker(state.lists, j, cell)


def list_failed(state: KS | Jang) -> bool:
    """Return whether a list exceeded its capacity."""
    return state.lists.has_overflowed[0]


def ks_send(state: KS, schedule: Schedule, out: RunOutput, i: int, m: int, cell: int) -> None:
    """Attach the sender's log to message m, record the sizes of its copies, and update the log (procedure SND)."""
    if attach_list(state.lists, i, cell):
        record_ks_sizes(state, schedule, out, m, cell)
        update_after_send(state.lists, schedule, i, m, AS_KS)


@kernel
def record_ks_sizes(state: KS, schedule: Schedule, out: RunOutput, m: int, cell: int) -> None:
    """Record each copy's size: the part common to all copies, plus the part that d gets because d is in some D."""
    keys, sets = entries_of_message(state.lists, cell)
    Dests = schedule.mask[m]
    for d in range(schedule.processes):
        state.extra_ids[d] = state.extra_entries[d] = state.extra_filled[d] = state.extra_units[d] = 0
    # Count what all copies have in these variables, and what only the copy to d has in the arrays `extra_*`.
    units = ids = entries = filled = senders = 0
    first_of_sender = 0
    for x in range(len(keys)):
        common_ids, newest = count_common_ids(sets[x], Dests), is_newest(keys, x)
        ids += common_ids
        if common_ids > 0:
            filled += 1
        if common_ids > 0 or newest:
            entries += 1
        for w in range(len(Dests)):
            addressed = sets[x, w] & Dests[w]
            increment_members(state.extra_ids, w, addressed)
            if common_ids == 0:
                increment_members(state.extra_filled, w, addressed)
                if not newest:
                    increment_members(state.extra_entries, w, addressed)
        if newest:
            senders += 1
            units += count_ks_units(sets[first_of_sender : x + 1], Dests, state.extra_units)
            first_of_sender = x + 1
    for c in range(schedule.first[m], schedule.first[m + 1]):
        d = schedule.dest[c]
        copy_entries, copy_ids = entries + state.extra_entries[d], ids + state.extra_ids[d]
        out.units[c] = units + state.extra_units[d]
        out.bytes[c] = (ID_BYTES + NUMBER_BYTES) * copy_entries + ID_BYTES * copy_ids
        out.numbers[c] = 2 * copy_entries + copy_ids
        if schedule.measured[c]:
            out.parts[FILLED_ENTRIES] += filled + state.extra_filled[d]
            out.parts[IDS] += copy_ids
            out.parts[SENDERS] += senders


@kernel
def count_ks_units(sets: Words, Dests: Words, extra_units: Int64s) -> int:
    """Count the distinct destinations in one sender's entries (nd in the paper). Return those that all copies have, and
    add those that only the copy to d has to `extra_units[d]`."""
    common = 0
    for w in range(len(Dests)):
        union = np.uint64(0)
        for D in sets:
            union |= D[w]
        common += popcount(union & ~Dests[w])
        increment_members(extra_units, w, union & Dests[w])
    return common


def ks_deliver(state: KS, schedule: Schedule, j: int, i: int, m: int, cell: int) -> None:
    """Merge the copy's entries into j's log (steps RCV(2) to RCV(5))."""
    merge_on_delivery(state.lists, schedule, j, i, m, cell, AS_KS)


def ks_digest(state: KS, schedule: Schedule, i: int, j: int, m: int, cell: int) -> Word:
    """Hash O_M on the copy to j."""
    return hash_entries(state.lists, schedule, j, m, cell, AS_KS)


register(KS, send=ks_send, blocker=list_blocker, deliver=ks_deliver, digest=ks_digest, failed=list_failed)


def jang_send(state: Jang, schedule: Schedule, out: RunOutput, i: int, m: int, cell: int) -> None:
    """Attach the sender's list to message m, record the sizes of its copies, and update the list (procedure SEND)."""
    if attach_list(state.lists, i, cell):
        record_jang_sizes(state, schedule, out, m, cell)
        update_after_send(state.lists, schedule, i, m, AS_JANG)


@kernel
def record_jang_sizes(state: Jang, schedule: Schedule, out: RunOutput, m: int, cell: int) -> None:
    """Record each copy's size. All copies carry the same CI_m; the delivery constraints (DC) differ by destination."""
    keys, sets = entries_of_message(state.lists, cell)
    Dests = schedule.mask[m]
    clear_array(state.constraints)
    entries = ids = filled = senders = 0
    for x in range(len(keys)):
        common_ids, newest = count_common_ids(sets[x], Dests), is_newest(keys, x)
        ids += common_ids
        if common_ids > 0:
            filled += 1
        if common_ids > 0 or newest:
            entries += 1
        if newest:
            senders += 1
        for w in range(len(Dests)):
            increment_members(state.constraints, w, sets[x, w] & Dests[w])
    for c in range(schedule.first[m], schedule.first[m + 1]):
        constraints = state.constraints[schedule.dest[c]]
        out.units[c] = entries
        out.bytes[c] = NUMBER_BYTES * entries + ID_BYTES * ids + (ID_BYTES + NUMBER_BYTES) * constraints
        out.numbers[c] = 2 * entries + ids + 2 * constraints
        if schedule.measured[c]:
            out.parts[FILLED_ENTRIES] += filled
            out.parts[IDS] += ids
            out.parts[CONSTRAINTS] += constraints
            out.parts[SENDERS] += senders


def jang_deliver(state: Jang, schedule: Schedule, j: int, i: int, m: int, cell: int) -> None:
    """Merge the copy's entries into j's list (steps R3 to R9)."""
    merge_on_delivery(state.lists, schedule, j, i, m, cell, AS_JANG)


def jang_digest(state: Jang, schedule: Schedule, i: int, j: int, m: int, cell: int) -> Word:
    """Hash CI_m, and add (n + s, t, 0) for each delivery constraint (s, t) in DC_m."""
    total = hash_entries(state.lists, schedule, j, m, cell, AS_JANG)
    keys, sets = entries_of_message(state.lists, cell)
    for x in range(len(keys)):
        if has_bit(sets[x], j):
            total += hash_triple(schedule.processes + sender_of(keys[x]), number_of(keys[x]), 0)
    return total


register(Jang, send=jang_send, blocker=list_blocker, deliver=jang_deliver, digest=jang_digest, failed=list_failed)
