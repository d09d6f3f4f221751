"""Kernels for the exact set of visited states, which stores each state vector (`row`) once.

A slot of the open-addressing hash index holds the high half of the state's hash and its number + 1. If the halves are
equal, the vectors are compared in full, so two different states are never confused.
"""

# mypy: disable-error-code="no-untyped-def"

from __future__ import annotations

import numpy as np

from precede.checker.support.native.kernels import flat, kernel, prefetch
from .state_vectors import hash_state
from .successors import expand_state
from .tables import mix

PREFETCH_GROUP = 64
"""The number of successors whose hash slots are prefetched together before the first is inserted."""


@kernel
def insert_state(rows, row, hash, parent, action):
    """Add a state vector unless it is stored already; return whether it is new. `rows` must have capacity."""
    mask = np.uint64(len(rows.table) - 1)
    tag = hash & np.uint64(0xFFFFFFFF00000000)
    slot = hash & mask
    while rows.table[slot] != np.uint64(0):
        entry = rows.table[slot]
        if entry & np.uint64(0xFFFFFFFF00000000) == tag:
            old = rows.row[np.int64(entry & np.uint64(0xFFFFFFFF)) - 1]
            same = True
            for index in range(len(row)):
                if old[index] != row[index]:
                    same = False
                    break
            if same:
                return False
        slot = (slot + np.uint64(1)) & mask
    new = rows.size[0]
    rows.table[slot] = tag | np.uint64(new + 1)
    for index in range(len(row)):
        rows.row[new, index] = row[index]
    rows.parent[new] = parent
    rows.action[new] = action
    rows.size[0] = new + 1
    return True


@kernel
def find_state(rows, row, hash):
    """Return the number of a state vector in the store; -1 if it is absent."""
    mask = np.uint64(len(rows.table) - 1)
    tag = hash & np.uint64(0xFFFFFFFF00000000)
    slot = hash & mask
    while rows.table[slot] != np.uint64(0):
        entry = rows.table[slot]
        if entry & np.uint64(0xFFFFFFFF00000000) == tag:
            number = np.int64(entry & np.uint64(0xFFFFFFFF)) - 1
            same = True
            for index in range(len(row)):
                same = same and rows.row[number, index] == row[index]
            if same:
                return number
        slot = (slot + np.uint64(1)) & mask
    return -1


@kernel
def rehash_states(table, rows, head):
    """Insert all stored states into an empty hash index."""
    mask = np.uint64(len(table) - 1)
    for number in range(rows.size[0]):
        hash = mix(np.uint64(0), hash_state(rows.row[number], head))
        slot = hash & mask
        while table[slot] != np.uint64(0):
            slot = (slot + np.uint64(1)) & mask
        table[slot] = (hash & np.uint64(0xFFFFFFFF00000000)) | np.uint64(number + 1)


@kernel
def half_of(row, head):
    """Return the half of a level that stores this state: the top bit of its hash."""
    return mix(np.uint64(0), hash_state(row, head)) >> np.uint64(63)


@kernel
def insert_half(rows, half, successors):
    """Insert the successors whose hash has the top bit `half`; each of two threads fills one half of a level."""
    mask = np.uint64(len(rows.table) - 1)
    cells, width = flat(rows.row), rows.row.shape[1]
    size = successors.size[0]
    for begin in range(0, size, PREFETCH_GROUP):
        end = min(begin + PREFETCH_GROUP, size)
        for index in range(end, min(end + PREFETCH_GROUP, size)):
            hash = successors.hash[index]
            prefetch(rows.table, (hash & mask) * np.uint64(hash >> np.uint64(63) == np.uint64(half)))
        for index in range(begin, end):  # multiplying by a Boolean avoids branches that cannot be predicted
            hash = successors.hash[index]
            entry = rows.table[(hash & mask) * np.uint64(hash >> np.uint64(63) == np.uint64(half))]
            twin = np.int64(entry & np.uint64(0xFFFFFFFF)) * np.int64((entry ^ hash) >> np.uint64(32) == np.uint64(0))
            prefetch(cells, max(twin - 1, 0) * width)
            prefetch(cells, max(twin, 1) * width - 1)
            prefetch(successors.row, index * np.int64(hash >> np.uint64(63) == np.uint64(half)))
        for index in range(begin, end):
            hash = successors.hash[index]
            if hash >> np.uint64(63) == np.uint64(half):
                insert_state(rows, successors.row[index], hash, successors.parent[index], successors.action[index])


@kernel
def expand_depth_first(
    stack, stack_size, depths, pasts, sends, held, locals, packets, steps, known_steps, send_steps, local_packets,
    joints, joint_steps, system, script, missing, found, scratch, successors, rows, budget, done,
):  # fmt: skip
    """Expand the state on top of the stack, up to `budget` times. If a local step is missing, stop and leave the state
    on the stack. `done` counts expanded states and transitions, and holds the largest depth. All arrays must have
    enough capacity."""
    while stack_size[0] > 0 and done[0] < budget:
        number = stack[stack_size[0] - 1]
        successors.size[0] = 0
        if not expand_state(
            rows.row[number], number, pasts, sends, held, locals, packets, steps, known_steps, send_steps,
            local_packets, joints, joint_steps, system, script, missing, found, scratch, successors,
        ):  # fmt: skip
            missing.row_count[0] = 1
            return
        stack_size[0] -= 1
        for index in range(successors.size[0]):
            new = rows.size[0]
            if insert_state(rows, successors.row[index], successors.hash[index], number, successors.action[index]):
                depths[new] = depths[number] + 1
                done[2] = max(done[2], depths[new])
                stack[stack_size[0]] = new
                stack_size[0] += 1
        done[0] += 1
        done[1] += successors.size[0]
