"""Kernels that edit a state vector (`row`): they insert and remove packets, update its hash and store a successor.

A state vector holds the n local states, the fault counts in one number (only if faults are allowed), from index `head`
on the packets in transit, and then zeros. On unordered channels the packets are sorted by number. Otherwise they are
sorted by channel, and within a channel by the order of transmission.

For example, [4, 9, 2, 5, 0, 0] says that two processes are in the local states 4 and 9, and that the packets 2 and 5
are in transit. Sorting gives equal states equal vectors. The hash is a sum with one term for each item, so a kernel
that edits a vector returns the change of the hash, and the caller adds it to the hash of the parent.
"""

# mypy: disable-error-code="no-any-return"

from typing import NamedTuple

import numpy as np

from precede.checker.support.native.arrays import Bools, Bytes, Int32s, Int64s, Word, Words
from precede.checker.support.native.kernels import inlined, kernel
from ..checks.local_checks import ALL_BITS, NEEDLESS_DELAY, PROPERTY_BITS
from ..storage.hashing import mix
from ..storage.settings import SystemConfig
from ..storage.step_tables import MissingSteps
from ..storage.tables import CRASHED_ID, LocalSteps, Packets, Pool, SpaceTables

NEGATIVE_INDICES = False

FAULT_BITS = 7
"""The number of bits for each fault counter: duplicates, losses, crashes, restarts."""
DUPLICATES, LOSSES, CRASHES, RESTARTS = range(4)
NO_FAULT = -1
NO_ACTION = -1
"""In place of the action that violates a property, if the state itself does."""


class FirstViolations(NamedTuple):
    """The first violation of each property bit, in the order of expansion.

    `mask` has the bits found. `row` and `action` give the number of the state, and the transition or NO_ACTION.
    """

    mask: Int64s  # (1)
    row: Int64s  # (PROPERTY_BITS), like `action`
    action: Int64s


class Scratch(NamedTuple):
    """Scratch space, one entry per packet in transit: its receive step, and whether it may be received now."""

    status: Int64s
    allowed: Bools


class Successors(NamedTuple):
    """Successor state vectors, duplicates included, each with its hash, parent and action."""

    row: Int32s
    hash: Words
    parent: Int32s
    action: Int32s
    size: Int64s


class ThreadBuffers(NamedTuple):
    """The arrays that one thread writes while it expands states."""

    missing: MissingSteps  # the local steps that Python must compute
    found: FirstViolations
    scratch: Scratch
    successors: Successors


@kernel
def hash_item(position: int, value: int) -> Word:
    """Return one item's term in a state's hash. The hash is a sum, so it can be updated incrementally."""
    return mix(np.uint64(position) + np.uint64(0x51ED270B), value)


@kernel
def hash_state(row: Int32s, head: int) -> Word:
    """Return the hash of a whole state vector; it does not depend on the order of the packets."""
    total = np.uint64(0)
    for index in range(len(row)):
        if index >= head and row[index] == 0:
            break
        total += hash_item(min(index, head), row[index])  # all packets count as being at position `head`
    return total


@inlined
def count_packets(row: Int32s, head: int) -> int:
    """Return the number of packets in transit."""
    count = 0
    while head + count < len(row) and row[head + count] != 0:
        count += 1
    return count


@inlined
def is_crash_notice(space: SpaceTables, packet: int) -> bool:
    """Return whether a packet tells of a crash. It has a channel above those of processes, and suffers no faults."""
    return space.packets.channel[packet] >= space.system.processes * space.system.processes


@kernel
def record_bits(found: FirstViolations, bits: int, number: int, action: int) -> None:
    """Record the first violation of each property in `bits`: by `action`, or NO_ACTION, in the state `number`.

    A needless delay counts in states only. Found on a step, it could hide a shorter run to another state of the level.
    """
    new = bits & ALL_BITS & ~found.mask[0] & ~(NEEDLESS_DELAY if action != NO_ACTION else 0)
    if new != 0:
        found.mask[0] |= new
        for bit in range(PROPERTY_BITS):
            if (new >> bit) & 1:
                found.row[bit] = number
                found.action[bit] = action


@kernel
def mark_reached(reached: Bytes, number: int) -> None:
    """Mark a local state or packet as reached. A needless write would take the cache line from the other threads."""
    if reached[number] == 0:
        reached[number] = 1


@kernel
def add_successor(successors: Successors, hash: Word, parent: int, action: int) -> None:
    """Commit the state vector that was written at index `size` as a successor."""
    new = successors.size[0]
    successors.hash[new] = mix(np.uint64(0), hash)
    successors.parent[new] = parent
    successors.action[new] = action
    successors.size[0] = new + 1


@kernel
def insert_packet(space: SpaceTables, row: Int32s, packet: int) -> bool:
    """Insert a packet in sorted position; return False if the state vector is full."""
    head, channels = space.system.head, space.packets.channel
    end = head
    while end < len(row) and row[end] != 0:
        end += 1
    if end == len(row):
        return False
    place = end
    if not space.system.queued:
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
def remove_packet(row: Int32s, index: int) -> None:
    """Remove the packet at this index from the state vector."""
    row[index : len(row) - 1] = row[index + 1 :]
    row[len(row) - 1] = 0


@kernel
def cut_packets(space: SpaceTables, row: Int32s, first: int, count: int, cut: int) -> bool:
    """Take packets out of transit, since a crash within their sender's last step has kept them from leaving.

    The crash lists the `count` packets of that step, negated, in `local_packets` from `first` on. `cut` is a mask of
    them. Return False if one to be cut is not in transit, or if a later equal packet or one of its queue stays.
    """
    head, queued, channels = space.system.head, space.system.queued, space.packets.channel
    negated = space.local_packets.items
    for bit in range(count):
        if (cut >> bit) & 1 == 0:
            continue
        packet = -negated[first + bit]
        # Only the last packets of a queue, or the last of equal ones, can be cut off.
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
def may_be_cut(packet: int, crash: int, steps: LocalSteps, local_packets: Pool) -> bool:
    """Return whether the step `crash` of a live process may cut off this packet. It lists those negated."""
    for item in range(steps.first[crash], steps.first[crash] + steps.length[crash]):
        if local_packets.items[item] == -packet:
            return True
    return False


@inlined
def put_in_transit(space: SpaceTables, missing: MissingSteps, row: Int32s, packet: int, needed: int) -> None:
    """Insert a packet. If the state vector is full, ask in `missing.length` for one with `needed` more entries."""
    if not insert_packet(space, row, packet):
        missing.length[0] = max(missing.length[0], len(row) + needed)


@inlined
def transmit(space: SpaceTables, missing: MissingSteps, row: Int32s, step: int) -> Word:
    """Put the packets of a local step in transit, and return the change of the state's hash."""
    steps, change = space.steps, np.uint64(0)
    for item in range(steps.first[step], steps.first[step] + steps.length[step]):
        packet = space.local_packets.items[item]
        change += hash_item(space.system.head, packet)
        mark_reached(space.packets.reached, packet)
        put_in_transit(space, missing, row, packet, steps.length[step])
    return change


@inlined
def set_local(space: SpaceTables, row: Int32s, process: int, before: int, after: int) -> Word:
    """Move a process from the local state `before` to `after`; return the change of the state's hash.

    The caller passes `before`, since `row` has just been copied, and reading it back would stall the processor.
    """
    row[process] = after
    mark_reached(space.locals.reached, after)
    return hash_item(process, after) - hash_item(process, before)


@inlined
def apply_step(space: SpaceTables, missing: MissingSteps, row: Int32s, process: int, before: int, step: int) -> Word:
    """Apply a local step of `process`, which is in the local state `before`; return the change of the state's hash."""
    change = set_local(space, row, process, before, space.steps.next[step])
    if space.steps.length[step] > 0:
        change += transmit(space, missing, row, step)
    return change


@kernel
def faults_used(row: Int32s, system: SystemConfig, kind: int) -> int:
    """Return how many faults of this kind, such as LOSSES, have occurred."""
    return (row[system.processes] >> (FAULT_BITS * kind)) & ((1 << FAULT_BITS) - 1)


@inlined
def next_fault_of(space: SpaceTables, row: Int32s, process: int) -> int:
    """Return the fault that a process can suffer now: CRASHES or RESTARTS, or NO_FAULT if the bound allows none."""
    system = space.system
    if space.locals.model[row[process]] == CRASHED_ID:
        return RESTARTS if faults_used(row, system, RESTARTS) < system.restarts else NO_FAULT
    return CRASHES if faults_used(row, system, CRASHES) < system.crashes else NO_FAULT


@kernel
def use_fault(row: Int32s, system: SystemConfig, kind: int) -> Word:
    """Count one more fault; return the change of the state's hash."""
    before = row[system.processes]
    row[system.processes] = before + (1 << (FAULT_BITS * kind))
    return hash_item(system.processes, row[system.processes]) - hash_item(system.processes, before)


@inlined
def start_successor(row: Int32s, successors: Successors) -> Int32s:
    """Copy `row` into the next free entry of `successors`, and return that entry."""
    new = successors.row[successors.size[0]]
    new[:] = row
    return new


@inlined
def start_without_packet(row: Int32s, index: int, successors: Successors) -> Int32s:
    """Like `start_successor` and then `remove_packet`, but faster, since it never reads the fresh copy."""
    new = start_successor(row, successors)
    new[index : len(row) - 1] = row[index + 1 :]
    new[len(row) - 1] = 0
    return new


@kernel
def is_repeated(row: Int32s, system: SystemConfig, packets: Packets, index: int) -> bool:
    """Return whether an equal packet occurs earlier in the state vector."""
    packet = row[system.head + index]
    other = index - 1
    while other >= 0 and packets.channel[row[system.head + other]] == packets.channel[packet]:
        if row[system.head + other] == packet:
            return True
        other -= 1
    return index > 0 and row[system.head + index - 1] == packet
