"""Kernels that edit a state vector (`row`): they insert and remove packets, update its hash and store a successor.

A state vector holds the n local states, the fault counts in one number (only if faults are allowed), the packets in
transit, and then zeros. On unordered channels the packets are sorted by number. Otherwise they are sorted by channel,
and within a channel by the order of transmission.

`head` is the index of the first packet. A *local state* is one process's model state with its causal past, and a *local
step* is that process's reaction to an event. An *action* is the number of a transition.
"""

# mypy: disable-error-code="no-untyped-def"

from __future__ import annotations

from typing import NamedTuple

import numpy as np

from precede.checker.support.native.kernels import inlined, kernel
from .local_checks import ALL_BITS, NEEDLESS_DELAY, PROPERTY_BITS
from .tables import Array, mix

NEGATIVE_INDICES = False

FAULT_BITS = 7
"""The number of bits for each fault counter: duplicates, losses, crashes, restarts."""
DUPLICATES, LOSSES, CRASHES, RESTARTS = range(4)


class FirstViolations(NamedTuple):
    """The first violation of each property bit, in the order of expansion.

    `mask` has the bits found. `row` and `action` give the state and the transition; action -1 means the state itself.
    """

    mask: Array
    row: Array
    action: Array


class Scratch(NamedTuple):
    """Scratch space, one entry per packet in transit: its receive step, and whether it may be received now."""

    status: Array
    allowed: Array


class Successors(NamedTuple):
    """Successor state vectors, duplicates included, each with its hash, parent and action."""

    row: Array
    hash: Array
    parent: Array
    action: Array
    size: Array


@kernel
def hash_item(position, value):
    """Return one item's term in a state's hash. The hash is a sum, so it can be updated incrementally."""
    return mix(np.uint64(position) + np.uint64(0x51ED270B), value)


@kernel
def hash_state(row, head):
    """Return the hash of a whole state vector; it does not depend on the order of the packets."""
    total = np.uint64(0)
    for index in range(len(row)):
        if index >= head and row[index] == 0:
            break
        total += hash_item(min(index, head), row[index])
    return total


@kernel
def record_bits(found, bits, row, action):
    """Record the first violation of each property in `bits`.

    A needless delay counts in states only. Found on a step, it could hide a shorter run to another state of the level.
    """
    new = np.int64(bits) & ALL_BITS & ~found.mask[0] & ~(NEEDLESS_DELAY if action >= 0 else 0)
    if new != 0:
        found.mask[0] |= new
        for bit in range(PROPERTY_BITS):
            if (new >> bit) & 1:
                found.row[bit] = row
                found.action[bit] = action


@kernel
def mark_reached(reached, number):
    """Mark a local state or packet as reached. A needless write would take the cache line from the other threads."""
    if reached[number] == 0:
        reached[number] = 1


@kernel
def add_successor(successors, hash, parent, action):
    """Commit the state vector that was written at index `size` as a successor."""
    new = successors.size[0]
    successors.hash[new] = mix(np.uint64(0), hash)
    successors.parent[new] = parent
    successors.action[new] = action
    successors.size[0] = new + 1


@kernel
def insert_packet(row, head, queued, channels, packet):
    """Insert a packet in sorted position; return False if the state vector is full."""
    end = head
    while end < len(row) and row[end] != 0:
        end += 1
    if end == len(row):
        return False
    place = end
    if not queued:
        while place > head and row[place - 1] > packet:
            row[place] = row[place - 1]
            place -= 1
    else:
        while place > head and channels[row[place - 1]] > channels[packet]:
            row[place] = row[place - 1]
            place -= 1
    row[place] = packet
    return True


@kernel
def remove_packet(row, index):
    """Remove the packet at this index from the state vector."""
    row[index : len(row) - 1] = row[index + 1 :]
    row[len(row) - 1] = 0


@kernel
def cut_packets(row, head, queued, channels, negated, first, count, cut):
    """Remove those of the packets `-negated[first : first + count]` whose bits are set in `cut`, each the youngest of
    its equals. Return False if one is not in transit, or if a later equal packet or one of its queue stays."""
    for bit in range(count):
        if (cut >> bit) & 1 == 0:
            continue
        packet = -negated[first + bit]
        for later in range(bit + 1, count):
            other = -negated[first + later]
            if (cut >> later) & 1 == 0 and (other == packet or (queued and channels[other] == channels[packet])):
                return False
        index = len(row) - 1
        while index >= head and row[index] != packet:
            index -= 1
        if index < head:
            return False
        remove_packet(row, index)
    return True


@kernel
def may_be_cut(packet, crash, steps, local_packets):
    """Return whether the step `crash` of a live process may cut off this packet; see `build_fault_steps`."""
    for item in range(steps.first[crash], steps.first[crash] + steps.length[crash]):
        if local_packets.items[item] == -packet:
            return True
    return False


@inlined
def transmit(row, step, system, packets, steps, local_packets, missing):
    """Put the packets of a local step in transit, and return the change of the state's hash. If the state vector is too
    short, set `missing.length` to the required length."""
    change = np.uint64(0)
    for item in range(steps.first[step], steps.first[step] + steps.length[step]):
        packet = local_packets.items[item]
        change += hash_item(system.head, packet)
        mark_reached(packets.reached, packet)
        if not insert_packet(row, system.head, system.queued, packets.channel, packet):
            missing.length[0] = max(missing.length[0], len(row) + steps.length[step])
    return change


@kernel
def apply_step(row, process, step, system, locals, packets, steps, local_packets, missing):
    """Apply a local step of `process` to the state vector; return the change of its hash."""
    change = hash_item(process, steps.next[step]) - hash_item(process, row[process])
    row[process] = steps.next[step]
    mark_reached(locals.reached, steps.next[step])
    return change + transmit(row, step, system, packets, steps, local_packets, missing)


@kernel
def faults_used(row, system, kind):
    """Return how many faults of this kind, such as LOSSES, have occurred."""
    return (row[system.processes] >> (FAULT_BITS * kind)) & ((1 << FAULT_BITS) - 1)


@kernel
def use_fault(row, system, kind):
    """Count one more fault; return the change of the state's hash."""
    before = row[system.processes]
    row[system.processes] = before + (1 << (FAULT_BITS * kind))
    return hash_item(system.processes, row[system.processes]) - hash_item(system.processes, before)


@inlined
def start_successor(row, successors):
    """Copy `row` into the next free entry of `successors`, and return that entry."""
    new = successors.row[successors.size[0]]
    new[:] = row
    return new


@inlined
def start_without_packet(row, index, successors):
    """Like `start_successor` and `remove_packet`. Reading the copy would have to wait until it is written."""
    new = start_successor(row, successors)
    new[index : len(row) - 1] = row[index + 1 :]
    new[len(row) - 1] = 0
    return new


@kernel
def is_repeated(row, system, packets, index):
    """Return whether an equal packet occurs earlier in the state vector."""
    packet = row[system.head + index]
    other = index - 1
    while other >= 0 and packets.channel[row[system.head + other]] == packets.channel[packet]:
        if row[system.head + other] == packet:
            return True
        other -= 1
    return index > 0 and row[system.head + index - 1] == packet
