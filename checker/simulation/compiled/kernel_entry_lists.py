"""The lists of entries that the compiled KS and Jang both keep, and their updates at a send and at a delivery.

Instead of a matrix of counters, each process keeps a list of the messages that may still be undelivered, and attaches
it to what it sends. The two algorithms differ in small points, which `is_ks` selects.

A KS entry (s, t, D) says that message t of sender s may still be undelivered at the processes in the bit set D. So a
copy that carries (1, 4, {2}) waits at 2 for message 4 of process 1. A list is sorted by sort key, which packs s and t.
Empty entries are dropped, except each sender's newest.

To save memory, a message stores its sender's list only once, in its `cell`. What a copy would carry is derived when
needed, by removing the message's destinations, Dests, from each D. KS leaves the copy's own destination in D; Jang
lists those entries apart, as delivery constraints (DC).

The labels SND and RCV are steps of KS, and S and R of Jang.
"""

# mypy: disable-error-code="no-any-return"

from typing import NamedTuple

import numpy as np

from precede.checker.support.native.arrays import Bools, Int8s, Int32s, Int64s, Words
from precede.checker.support.native.kernels import kernel
from ..workload import Schedule
from .kernel_arrays import clear_bit, copy_array, has_bit, is_empty_set
from .kernel_interface import READY

NEGATIVE_INDICES = False

NO_KEY = -1
"""Sorts before every key."""

type Entries = tuple[Int64s, Words]
"""A list, or a part of one: the keys, and for each its bit set D."""


class EntryLists(NamedTuple):
    """The lists of all processes p and messages. A process has two buffers: an update reads one, writes the other."""

    key: Int64s  # [buffer, p, entry]
    D: Words  # [buffer, p, entry, w]
    size: Int32s  # [buffer, p]: the number of entries
    current: Int8s  # [p]: the buffer that has the current list
    carried_key: Int64s  # [cell, entry]: the list on a message
    carried_D: Words  # [cell, entry, w]
    carried_size: Int32s  # [cell]
    last_delivered: Int32s  # [p, s]: the last message of s that p has delivered (SR or DLV in the papers)
    has_overflowed: Bools  # one element: a list had no space for an entry


def allocate_entry_lists(schedule: Schedule, cells: int, capacity: int) -> EntryLists:
    """Allocate empty lists that hold up to `capacity` entries each."""
    n, words = schedule.processes, schedule.mask.shape[1]
    return EntryLists(
        key=np.zeros((2, n, capacity), np.int64),
        D=np.zeros((2, n, capacity, words), np.uint64),
        size=np.zeros((2, n), np.int32),
        current=np.zeros(n, np.int8),
        carried_key=np.zeros((cells, capacity), np.int64),
        carried_D=np.zeros((cells, capacity, words), np.uint64),
        carried_size=np.zeros(cells, np.int32),
        last_delivered=np.zeros((n, n), np.int32),
        has_overflowed=np.zeros(1, np.bool_),
    )


@kernel
def make_key(s: int, t: int) -> int:
    """Return the key of message t of sender s."""
    return (s << 32) + t


@kernel
def sender_of(key: int) -> int:
    """Return the s of a key."""
    return key >> 32


@kernel
def number_of(key: int) -> int:
    """Return the t of a key."""
    return key & 0xFFFFFFFF


@kernel
def is_newest(keys: Int64s, x: int) -> bool:
    """Return whether entry x is the last of its sender."""
    return x + 1 == len(keys) or sender_of(keys[x + 1]) != sender_of(keys[x])


@kernel
def entries_of_process(lists: EntryLists, p: int) -> Entries:
    """Return the current list of process p."""
    buffer = lists.current[p]
    size = lists.size[buffer, p]
    return lists.key[buffer, p, :size], lists.D[buffer, p, :size]


@kernel
def entries_of_message(lists: EntryLists, cell: int) -> Entries:
    """Return the list that a message stores."""
    size = lists.carried_size[cell]
    return lists.carried_key[cell, :size], lists.carried_D[cell, :size]


@kernel
def spare_buffer(lists: EntryLists, p: int) -> Entries:
    """Return the space in which the next list of process p is written."""
    buffer = 1 - lists.current[p]
    return lists.key[buffer, p], lists.D[buffer, p]


@kernel
def switch_buffers(lists: EntryLists, p: int, size: int) -> None:
    """Make the first `size` entries of the spare buffer the list of process p."""
    lists.current[p] = 1 - lists.current[p]
    lists.size[lists.current[p], p] = size


@kernel
def append_entry(entries: Entries, size: int, key: int, D: Words) -> int:
    """Write an entry after the first `size` ones, and return the new size."""
    keys, sets = entries
    keys[size] = key
    for w in range(len(D)):
        sets[size, w] = D[w]
    return size + 1


@kernel
def find_blocker(lists: EntryLists, j: int, cell: int) -> int:
    """Return the sender of an entry that names j and is still undelivered there, or READY (RCV(1), R1)."""
    keys, sets = entries_of_message(lists, cell)
    for x in range(len(keys)):
        if has_bit(sets[x], j) and number_of(keys[x]) > lists.last_delivered[j, sender_of(keys[x])]:
            return sender_of(keys[x])
    return READY


@kernel
def attach_list(lists: EntryLists, i: int, cell: int) -> bool:
    """Copy i's list to the message in `cell`. Return False if the list has no space for that message's own entry."""
    keys, sets = entries_of_process(lists, i)
    size = len(keys)
    if size + 1 >= lists.key.shape[2]:
        lists.has_overflowed[0] = True
        return False
    lists.carried_size[cell] = size
    copy_array(lists.carried_key[cell, :size], keys)
    copy_array(lists.carried_D[cell, :size], sets)
    return True


@kernel
def update_after_send(lists: EntryLists, schedule: Schedule, i: int, m: int, is_ks: bool) -> None:
    """Remove Dests from the sender's entries, purge empty ones, and add m's entry (SND(3) to SND(5); S2, S3, S5)."""
    keys, sets = entries_of_process(lists, i)
    updated = spare_buffer(lists, i)
    new_keys, new_sets = updated
    own_key, Dests = make_key(i, schedule.number[m]), schedule.mask[m]
    size, has_own_entry = 0, False
    for x in range(len(keys)):
        if not has_own_entry and keys[x] > own_key:
            size, has_own_entry = append_entry(updated, size, own_key, Dests), True
        for w in range(len(Dests)):
            new_sets[size, w] = sets[x, w] & ~Dests[w]
        # KS purges after adding the entry of m, which is then the newest of i. Jang purges before.
        stays_newest = is_newest(keys, x) and not (is_ks and sender_of(keys[x]) == i)
        if stays_newest or not is_empty_set(new_sets[size]):
            new_keys[size] = keys[x]
            size += 1
    if not has_own_entry:
        size = append_entry(updated, size, own_key, Dests)
    switch_buffers(lists, i, size)


@kernel
def merge_on_delivery(lists: EntryLists, schedule: Schedule, j: int, i: int, m: int, cell: int, is_ks: bool) -> None:
    """Merge the entries on the copy of m into j's list, sender by sender (RCV(2) to RCV(5); R3 to R9)."""
    lists.last_delivered[j, i] = schedule.number[m]
    local_keys, local_sets = entries_of_process(lists, j)
    carried_keys, carried_sets = entries_of_message(lists, cell)
    merged = spare_buffer(lists, j)
    own_key, Dests = make_key(i, schedule.number[m]), schedule.mask[m]
    local_start = carried_start = size = 0
    for s in range(schedule.processes):
        local_end = skip_sender(local_keys, local_start, s)
        carried_end = skip_sender(carried_keys, carried_start, s)
        if size + (local_end - local_start) + (carried_end - carried_start) + 2 >= lists.key.shape[2]:
            lists.has_overflowed[0] = True
            return
        local = local_keys[local_start:local_end], local_sets[local_start:local_end]
        carried = carried_keys[carried_start:carried_end], carried_sets[carried_start:carried_end]
        begin = size
        size = merge_sender_entries(local, carried, own_key if s == i else NO_KEY, Dests, j, is_ks, merged, size)
        if s == i:
            newest_local = local_keys[local_end - 1] if local_end > local_start else NO_KEY
            size = add_own_entry(merged, begin, size, own_key, newest_local, Dests, j)
        if size > begin + 1:
            size = prune_entries(merged, begin, size, is_ks)
        local_start, carried_start = local_end, carried_end
    switch_buffers(lists, j, size)


@kernel
def skip_sender(keys: Int64s, x: int, s: int) -> int:
    """Return the index of the first entry from x on whose sender comes after s."""
    while x < len(keys) and sender_of(keys[x]) <= s:
        x += 1
    return x


@kernel
def merge_sender_entries(
    local: Entries, carried: Entries, own_key: int, Dests: Words, j: int, is_ks: bool, merged: Entries, size: int
) -> int:
    """Merge one sender's entries at j and on a message, and append them to the first `size` entries of `merged`. Return
    the new size (RCV(4); R5 to R7).

    An entry on both sides keeps their common ids. An entry on only one side is dropped if the other side has a later
    one. If this sender sent the message, `own_key` is the message's own key, which counts for its side; else NO_KEY.
    """
    local_keys, local_sets = local
    carried_keys, carried_sets = carried
    keys, sets = merged
    newest_local = local_keys[-1] if len(local_keys) > 0 else NO_KEY
    newest_carried = max(own_key, carried_keys[-1] if len(carried_keys) > 0 else NO_KEY)
    x = y = 0  # the positions in `local` and in `carried`
    while x < len(local_keys) or y < len(carried_keys):
        is_local_first = y == len(carried_keys) or (x < len(local_keys) and local_keys[x] < carried_keys[y])
        if is_local_first:
            if local_keys[x] > newest_carried or local_keys[x] == own_key:
                size = append_entry(merged, size, local_keys[x], local_sets[x])
            x += 1
            continue
        key = carried_keys[y]
        # Skip the stored entries that the copy to j would not carry. The newest of a sender is always carried.
        if y == len(carried_keys) - 1 or is_carried(carried_sets[y], Dests, j, is_ks):
            if x < len(local_keys) and local_keys[x] == key:
                for w in range(len(Dests)):
                    sets[size, w] = local_sets[x, w] & carried_sets[y, w] & ~Dests[w]
                keys[size] = key
                size += 1
                x += 1
            elif key > newest_local:
                for w in range(len(Dests)):
                    sets[size, w] = carried_sets[y, w] & ~Dests[w]
                keys[size] = key
                size += 1
        y += 1
    return size


@kernel
def add_own_entry(merged: Entries, begin: int, size: int, own_key: int, newest_local: int, Dests: Words, j: int) -> int:
    """Add a message's own entry, without j, to its sender's entries from `begin`; return the new size (RCV(3); R4).

    If j already has this entry, keep their common ids. If it has only later ones of that sender, add nothing.
    """
    keys, sets = merged
    index = size - 1
    while index >= begin and keys[index] > own_key:
        index -= 1
    if index >= begin and keys[index] == own_key:
        for w in range(len(Dests)):
            sets[index, w] &= Dests[w]
    elif own_key < newest_local:
        return size
    else:
        index = size
        size = append_entry(merged, size, own_key, Dests)
    clear_bit(sets[index], j)
    return size


@kernel
def is_carried(D: Words, Dests: Words, j: int, is_ks: bool) -> bool:
    """Return whether the copy to j carries an entry that is not its sender's newest. Empty ones are purged.

    For KS, j itself also keeps the entry non-empty if j is in D.
    """
    for w in range(len(D)):
        if D[w] & ~Dests[w] != 0:
            return True
    return is_ks and has_bit(D, j)


@kernel
def prune_entries(merged: Entries, begin: int, end: int, is_ks: bool) -> int:
    """Drop one sender's empty entries in begin..end, except the newest; return the new end (RCV(5); R8, R9).

    Jang first removes from each entry the destinations of the sender's later entries.
    """
    keys, sets = merged
    if not is_ks:
        for w in range(sets.shape[1]):
            later = np.uint64(0)
            for x in range(end - 1, begin - 1, -1):
                word = sets[x, w]
                sets[x, w] = word & ~later
                later |= word
    size = begin
    for x in range(begin, end):
        if x == end - 1 or not is_empty_set(sets[x]):
            size = append_entry(merged, size, keys[x], sets[x])
    return size
