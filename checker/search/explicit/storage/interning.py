"""Kernels that intern the parts of a global state, so that the search can store and compare it as a few integers.

Each `intern_*` kernel probes the hash index of a table, and appends an entry if it finds none. The caller has reserved
the room.
"""

# mypy: disable-error-code="no-any-return"

import numpy as np

from precede.checker.support.native.arrays import Int32s, Int64s, Word
from precede.checker.support.native.kernels import inlined, kernel
from ..steps.causal_pasts import bit_of, is_delivered
from .allocation import commit_entry
from .hashing import find_free_slot, fold, mix
from .tables import UNKNOWN, HeldLists, JointStates, SpaceTables

NEGATIVE_INDICES = False


@kernel
def intern_held(held: HeldLists, event: int, rest: int) -> int:
    """Return the number of the linked list with `event` in front of the list `rest`."""
    hash = mix(mix(np.uint64(6), event), rest)
    mask = np.uint64(len(held.table) - 1)
    slot = hash & mask
    while held.table[slot] != 0:
        old = held.table[slot] - 1
        if held.event[old] == event and held.rest[old] == rest:
            return old
        slot = (slot + np.uint64(1)) & mask
    new = held.size[0]
    held.event[new] = event
    held.rest[new] = rest
    return commit_entry(held, slot, hash)


@kernel
def intern_events(held: HeldLists, events: Int64s, count: int) -> int:
    """Return the list of the distinct numbers among the first `count` of `events`, in descending order."""
    # Equal sets must give equal lists. They are too short for a better sort than this one, in which each pass puts the
    # smallest number that is still missing in front.
    result = last = 0
    while True:
        following = 0
        for index in range(count):
            if events[index] > last and (following == 0 or events[index] < following):
                following = events[index]
        if following == 0:
            return result
        result, last = intern_held(held, following, result), following


@kernel
def update_held(space: SpaceTables, items: int, past: int, added: int, events: Int64s) -> int:
    """Return the list `items` plus `added` (0: none), without those delivered in `past`. `events` is scratch space."""
    count, event, item = 0, added, items
    while True:
        if event > 0 and not is_delivered(space.pasts, space.sends, space.rules.per_process, past, event):
            events[count] = event
            count += 1
        if item <= 0:
            return intern_events(space.held, events, count)
        event, item = space.held.event[item], space.held.rest[item]


@inlined
def hash_local(past_hash: Word, model: int, held: int, earlier: int) -> Word:
    """Return the hash of a local state. It does not need the number of the past, and so can be predicted."""
    return mix(fold(fold(past_hash, model), held), earlier)


@inlined
def intern_local(space: SpaceTables, model: int, past: int, held: int, earlier: int) -> int:
    """Return the number of the local state with this model state, past, held list and send count at restart."""
    locals, pasts, sends = space.locals, space.pasts, space.sends
    hash = hash_local(pasts.hash[past], model, held, earlier)
    mask = np.uint64(len(locals.table) - 1)
    slot = hash & mask
    while locals.table[slot] != 0:
        old = locals.table[slot] - 1
        if (
            locals.hash[old] == hash
            and locals.model[old] == model
            and locals.past[old] == past
            and locals.held[old] == held
            and locals.earlier[old] == earlier
        ):
            return old
        slot = (slot + np.uint64(1)) & mask
    new = locals.size[0]
    locals.model[new] = model
    locals.past[new] = past
    locals.held[new] = held
    locals.earlier[new] = earlier
    locals.sent[new] = sends.number[pasts.newest[past, pasts.owner[past]]]
    locals.sends[new] = locals.internal[new] = locals.fault[new] = UNKNOWN
    locals.flags[new] = 0
    locals.reached[new] = 0
    return commit_entry(locals, slot, hash)


@inlined
def hash_packet(event: int, copy: int, batch: int) -> Word:
    """Return the hash of a packet."""
    return mix(fold(fold(np.uint64(4), batch), event), copy)


@kernel
def intern_packet(space: SpaceTables, event: int, copy: int, sender: int, to: int, carried: Int32s, batch: int) -> int:
    """Return the number of the packet that carries `copy` of the message of `event` (0: a signal) to `to`.

    `batch` lists the further messages in it. It is stored in `carried`, unless that array is empty.
    """
    packets = space.packets
    hash = hash_packet(event, copy, batch)
    mask = np.uint64(len(packets.table) - 1)
    slot = hash & mask
    while packets.table[slot] != 0:
        old = packets.table[slot] - 1
        if packets.event[old] == event and packets.copy[old] == copy and (len(carried) == 0 or carried[old] == batch):
            return old
        slot = (slot + np.uint64(1)) & mask
    new = packets.size[0]
    if len(carried) > 0:
        carried[new] = batch
    packets.event[new] = event
    packets.copy[new] = copy
    packets.to[new] = to
    packets.bit[new] = bit_of(space.sends, space.rules.per_process, event) if event > 0 else -1
    packets.channel[new] = sender * space.system.processes + to
    packets.flags[new] = 0
    packets.reached[new] = 0
    return commit_entry(packets, slot, hash)


@kernel
def hash_joint(row: Int32s, processes: int) -> Word:
    """Return the hash of a *joint state*: the local states of all processes, with which a state vector begins."""
    hash = np.uint64(7)
    for process in range(processes):
        hash = mix(hash, row[process])
    return hash


@kernel
def find_joint(joints: JointStates, row: Int32s, processes: int) -> int:
    """Return the number of the joint state at the start of the state vector `row`, or -1 if it is new."""
    hash = hash_joint(row, processes)
    mask = np.uint64(len(joints.table) - 1)
    slot = hash & mask
    while joints.table[slot] != 0:
        old = joints.table[slot] - 1
        same = True
        for process in range(processes):
            same = same and joints.locals[old, process] == row[process]
        if same:
            return old
        slot = (slot + np.uint64(1)) & mask
    return -1


@kernel
def intern_joint(joints: JointStates, row: Int32s, processes: int) -> int:
    """Return the number of the joint state at the start of `row`, adding it if it is new."""
    old = find_joint(joints, row, processes)
    if old >= 0:
        return old
    hash = hash_joint(row, processes)
    new = joints.size[0]
    for process in range(processes):
        joints.locals[new, process] = row[process]
    joints.first[new] = UNKNOWN
    return commit_entry(joints, find_free_slot(joints.table, hash), hash)
