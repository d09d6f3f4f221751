"""Kernels that find a global state's enabled actions, and list the local steps still to compute.

The `look_up_*` kernels find the cached steps that a state needs. If Q has never been offered the packet x in its
present local state, that pair goes into `missing`; Python then calls the model, and the search tries the state again. A
FIFO channel (a queue) offers a packet only if all packets ahead of it wait; under FIFO_DELIVERY, only if there are
none.

Only the receipts that the channel offers are listed as missing, so the model gets no call that no run makes. Whether a
packet further back in a queue would be refused is listed as a model query: a pair with a special code in place of the
packet, which asks for a call of the model but for no step (`missing_steps`).
"""

# mypy: disable-error-code="no-any-return"

import numpy as np

from precede.checker.support.native.arrays import Int32s, Int64s
from precede.checker.support.native.kernels import inlined, kernel, prefetch
from ..steps.causal_pasts import bit_in_word, bit_of
from ..steps.local_steps import WAITS
from ..steps.protocol_tables import OPTIONAL
from ..storage.hashing import IntMap, find_slot, mix, pair_key, prefetch_key
from ..storage.interning import find_joint
from ..storage.settings import SystemConfig
from ..storage.step_tables import MissingSteps
from ..storage.tables import CRASHED_ID, UNKNOWN, SpaceTables
from .missing_steps import RECOVERY_QUERY, delay_query
from .state_vectors import CRASHES, RESTARTS, Scratch, faults_used

NEGATIVE_INDICES = False

UNORDERED = 0
FIFO = 1
FIFO_DELIVERY = 2
RENDEZVOUS = 3
"""The channel rules."""

UNKNOWN_STEP = -9
"""In place of the step of a receipt that is not computed yet; it differs from all other codes for steps."""


@inlined
def look_up_receive(local: int, packet: int, known_steps: IntMap, missing: MissingSteps) -> int:
    """Return the step that receives `packet`, or WAITS or WAITS_NEEDLESSLY.

    If it is not computed yet, return UNKNOWN_STEP, and list it in `missing` unless that is full.
    """
    slot = find_slot(known_steps.keys, pair_key(local, packet))
    if known_steps.keys[slot] != np.uint64(0):
        return known_steps.values[slot]
    if missing.pair_count[0] < len(missing.pairs):
        missing.pairs[missing.pair_count[0], 0] = local
        missing.pairs[missing.pair_count[0], 1] = packet
        missing.pair_count[0] += 1
    return UNKNOWN_STEP


@inlined
def blocks_queue(step: int, system: SystemConfig) -> bool:
    """Return whether a packet whose receipt is `step` keeps the packets behind it from being offered, or may do so."""
    return system.queued and (step >= 0 or step == UNKNOWN_STEP or system.channel == FIFO_DELIVERY)


@kernel
def look_up_receives(space: SpaceTables, missing: MissingSteps, row: Int32s, count: int, status: Int64s) -> bool:
    """Write each packet's receive step into `status`, or list it in `missing`. Return whether all are known.

    A packet that its queue holds back has no step: it WAITS, or with `system.checks_queued` perhaps WAITS_NEEDLESSLY.
    """
    system, packets, known_steps = space.system, space.packets, space.known_steps
    complete = True
    # The packets of one queue are adjacent, the oldest first. So it is enough to remember the last blocked channel.
    blocked_channel = -1
    for index in range(count):
        packet = row[system.head + index]
        local = row[packets.to[packet]]
        step = WAITS
        if not system.queued or packets.channel[packet] != blocked_channel:
            step = look_up_receive(local, packet, known_steps, missing)
            if blocks_queue(step, system):
                blocked_channel = packets.channel[packet]
        elif system.checks_queued and packets.event[packet] > 0:
            step = look_up_receive(local, delay_query(packet), known_steps, missing)
        status[index] = step
        if step == UNKNOWN_STEP:
            complete = False
    return complete


@kernel
def report_recoveries(space: SpaceTables, missing: MissingSteps, row: Int32s) -> bool:
    """For coverage, query `recover` in the local states that may crash and restart. Return whether all were cached."""
    system, locals, known_steps = space.system, space.locals, space.known_steps
    if faults_used(row, system, CRASHES) >= system.crashes or faults_used(row, system, RESTARTS) >= system.restarts:
        return True
    complete = True
    for process in range(system.processes):
        local = row[process]
        is_live = locals.model[local] != CRASHED_ID
        if is_live and look_up_receive(local, RECOVERY_QUERY, known_steps, missing) == UNKNOWN_STEP:
            complete = False
    return complete


@inlined
def prefetch_look_ups(space: SpaceTables, row: Int32s) -> None:
    """Start loading the entries that `look_up_sends` and `look_up_receives` will read for this state."""
    system, to, known_steps = space.system, space.packets.to, space.known_steps
    for process in range(system.processes):
        prefetch(space.locals.sent, row[process])
    for index in range(system.head, len(row)):
        packet = row[index]
        if packet == 0:
            break
        prefetch_key(known_steps, pair_key(row[to[packet]], packet))


@inlined
def prefetch_steps(space: SpaceTables, row: Int32s) -> None:
    """Start loading the steps that probably receive the packets of this state. Call `prefetch_look_ups` earlier."""
    system, to, known_steps, steps = space.system, space.packets.to, space.known_steps, space.steps
    mask = np.uint64(len(known_steps.keys) - 1)
    for index in range(system.head, len(row)):
        packet = row[index]
        if packet == 0:
            break
        step = known_steps.values[mix(np.uint64(0), pair_key(row[to[packet]], packet)) & mask]
        prefetch(steps.next, step)
        prefetch(steps.length, step)
        prefetch(steps.flags, step)
        prefetch(steps.alternative, step)


@kernel
def look_up_sends(space: SpaceTables, missing: MissingSteps, row: Int32s) -> tuple[bool, bool]:
    """Return whether all needed send steps are computed, and whether the bound allows another send.

    Local states whose send steps are not computed yet are listed in `missing`.
    """
    system, locals = space.system, space.locals
    total = 0
    for process in range(system.processes):
        total += locals.sent[row[process]]
    if total >= system.most_sends:
        return True, False
    complete = True
    for process in range(system.processes):
        local = row[process]
        if locals.sent[local] < system.most_sends_each and locals.sends[local] < 0:
            missing.locals[missing.local_count[0]] = local
            missing.local_count[0] += 1
            complete = False
    return complete, True


@kernel
def look_up_others(space: SpaceTables, missing: MissingSteps, row: Int32s) -> bool:
    """Return whether the internal, joint and fault steps are computed; list the others in `missing`."""
    system, locals, joints = space.system, space.locals, space.joints
    complete = True
    if system.has_internal or system.crashes > 0:
        for process in range(system.processes):
            if locals.internal[row[process]] == UNKNOWN:
                missing.others[missing.other_count[0]] = row[process]
                missing.other_count[0] += 1
                complete = False
    if system.has_joint:
        joint = find_joint(joints, row, system.processes)
        if joint < 0 or joints.first[joint] == UNKNOWN:
            for process in range(system.processes):
                missing.joints[missing.joint_count[0], process] = row[process]
            missing.joint_count[0] += 1
            complete = False
    return complete


@kernel
def select_receives(space: SpaceTables, scratch: Scratch, row: Int32s, count: int) -> int:
    """Mark in `scratch.allowed` the packets that can be received now, and return their number.

    `look_up_receives` must have filled `scratch.status`, which has no step for a packet that its queue holds back. On
    unordered channels only the first of several equal packets is marked.
    """
    head, total = space.system.head, 0
    for index in range(count):
        is_repetition = not space.system.queued and index > 0 and row[head + index - 1] == row[head + index]
        is_allowed = scratch.status[index] >= 0 and not is_repetition
        scratch.allowed[index] = is_allowed
        total += 1 if is_allowed else 0
    return total


@kernel
def has_undelivered(space: SpaceTables, row: Int32s) -> bool:
    """Return whether some message is undelivered at a destination that has not crashed."""
    system, pasts, locals = space.system, space.pasts, space.locals
    for process in range(system.processes):
        # With --partial-sends, a message that only crashed processes know need not be delivered.
        if system.partial_sends and locals.model[row[process]] == CRASHED_ID:
            continue
        past = locals.past[row[process]]
        for destination in range(system.processes):
            local = row[destination]
            if locals.model[local] == CRASHED_ID:
                continue
            destination_past = locals.past[local]
            for word in range(pasts.own.shape[1]):
                # The messages to `destination` that `process` knows of, minus those delivered there.
                if pasts.known[past, destination, word] & ~pasts.own[destination_past, word] != np.uint64(0):
                    return True
    return False


@kernel
def has_disagreement(space: SpaceTables, row: Int32s) -> bool:
    """Return whether some process has delivered a message that is undelivered at a destination that has not crashed."""
    pasts, locals = space.pasts, space.locals
    for destination in range(space.system.processes):
        if locals.model[row[destination]] == CRASHED_ID:
            continue
        destination_past = locals.past[row[destination]]
        for process in range(space.system.processes):
            past = locals.past[row[process]]
            for word in range(pasts.own.shape[1]):
                owed = pasts.own[past, word] & pasts.known[past, destination, word]
                if owed & ~pasts.own[destination_past, word] != np.uint64(0):
                    return True
    return False


@kernel
def has_spontaneous_step(space: SpaceTables, row: Int32s) -> bool:
    """Return whether a joint step or a forced internal step is enabled."""
    system, joints = space.system, space.joints
    if system.has_internal:
        for process in range(system.processes):
            step = space.locals.internal[row[process]]
            if step >= 0 and space.steps.flags[step] & OPTIONAL == 0:  # optional steps come last
                return True
    return system.has_joint and joints.first[find_joint(joints, row, system.processes)] >= 0


@kernel
def scenario_allows(space: SpaceTables, scratch: Scratch, row: Int32s, count: int, packet: int) -> bool:
    """Return whether a scenario, a script that may prescribe an order of arrivals, lets this packet be received now.

    All messages that it puts before the packet must have arrived: they are delivered, held by the process, or in
    transit and refused. `count` is the number of packets in transit.
    """
    packets, held = space.packets, space.held
    if packets.bit[packet] < 0:
        return True
    to = packets.to[packet]
    required = space.script.arrived[to, packets.bit[packet]]
    for word in range(len(required)):
        waiting = receivable = np.uint64(0)
        for index in range(count):
            other = row[space.system.head + index]
            if packets.to[other] == to and scratch.allowed[index]:
                receivable |= bit_in_word(packets.bit[other], word)
            elif packets.to[other] == to:
                waiting |= bit_in_word(packets.bit[other], word)
        arrived = waiting & ~receivable  # a message with several packets waits only if all of them do
        arrived |= space.pasts.own[space.locals.past[row[to]], word]
        item = space.locals.held[row[to]]
        while item > 0:
            arrived |= bit_in_word(bit_of(space.sends, space.rules.per_process, held.event[item]), word)
            item = held.rest[item]
        if required[word] & ~arrived != np.uint64(0):
            return False
    return True
