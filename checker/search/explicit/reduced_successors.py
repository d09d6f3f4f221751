"""Kernels of the reduced search: they expand a state, and take the idle receipts of each successor at once.

A receipt is *idle* if it leaves its process unchanged, and transmits at most one packet. To *absorb* a packet is to
take its idle receipt without storing the state before it. Faults are *deferred*: a packet is lost only to unblock
its queue or to make a state stuck, and on an unordered channel it is duplicated only as it is received.
docs/internals/reduction.md has the argument.

For example, P sends a message again, and Q will ignore it whenever it arrives. The full search has states with and
without that packet in transit, for every later state of the others. Here the successor of P's step already lacks it.
`expand_reduced` is the entry point: it lists a state's enabled actions (`list_moves`), and takes them (`take_moves`).

State vectors (`row`), actions and tables are those of `successors`, with one difference: the action that duplicates a
packet of an unordered channel also receives it.
"""

# mypy: disable-error-code="no-any-return"

from __future__ import annotations

from typing import NamedTuple

import numpy as np

from precede.checker.support.native.arrays import Bytes, Int32s, Int64s, Words
from precede.checker.support.native.kernels import inlined, kernel
from .actions import DUPLICATION, LOSS, MAX_ALTERNATIVES, PLACES_PER_PACKET, RECEIPT
from .enabled_actions import (
    FIFO_DELIVERY,
    UNKNOWN_STEP,
    blocks_queue,
    has_spontaneous_step,
    has_undelivered,
    look_up_others,
    look_up_receive,
    look_up_receives,
    look_up_sends,
    report_recoveries,
    select_receives,
)
from .local_checks import DEADLOCK
from .protocol_tables import OPTIONAL
from .state_vectors import (
    CRASHES,
    DUPLICATES,
    LOSSES,
    NO_FAULT,
    FirstViolations,
    Scratch,
    count_packets,
    faults_used,
    insert_packet,
    is_crash_notice,
    is_repeated,
    next_fault_of,
    record_bits,
    remove_packet,
    use_fault,
)
from .step_tables import MissingSteps
from .successors import NO_PACKET, record_needless_delays
from .tables import (
    SpaceTables,
    mix,
)
from .visited import are_equal

TAKEN, ABSORBED, UNSTABLE = 1, 2, 4
"""The bits of `StepUses.how`. An UNSTABLE step is idle, but its packet may have an effect in a later local state."""
NO_EDGES, UNDELIVERED_EDGES, ALL_EDGES = range(3)
NO_STEP = -1
MAX_CHAIN = 4096
"""After this many receipts in one absorption, idle receipts are taken to answer each other for ever."""


class ReducedStates(NamedTuple):
    """The stored states, each with the parent and the action that first reached it."""

    row: Int32s
    parent: Int32s
    action: Int32s
    hash: Words
    table: Int32s
    size: Int64s


class StepUses(NamedTuple):
    """How the search has used each local step, and for a used step its local state and received packet (or 0)."""

    how: Bytes
    local: Int32s
    packet: Int32s
    size: Int64s


class StepEdges(NamedTuple):
    """Transitions between stored states, each with its local step; NO_STEP for the loss or duplicate of a packet."""

    source: Int32s
    target: Int32s
    step: Int32s
    size: Int64s


class ReductionRules(NamedTuple):
    """What is absorbed and recorded."""

    max_replies: int  # the most packets that an absorbed receipt transmits; -1: nothing is absorbed
    watched: int  # a process that absorbs nothing, or -1
    bits: int  # a step that violates one of these properties is not absorbed
    edges: int  # which transitions are recorded: NO_EDGES, UNDELIVERED_EDGES (from such states) or ALL_EDGES
    transitions: Int64s  # (1): their number
    is_endless: Int64s  # (1): set if an absorption has reached MAX_CHAIN


class Moves(NamedTuple):
    """The enabled actions of one state. A *move* stands for all alternatives at one place."""

    place: Int64s  # see `actions`
    step: Int64s  # its first local step, or NO_STEP
    process: Int64s  # the process that takes this step
    packet_index: Int64s  # the index of its packet among those in transit, or NO_PACKET
    fault: Int64s  # the kind of fault that it uses, or NO_FAULT
    size: Int64s


class ReducedTables(NamedTuple):
    """All that the kernels of the reduced search need beside the state space."""

    rules: ReductionRules
    states: ReducedStates
    edges: StepEdges
    uses: StepUses
    missing: MissingSteps
    found: FirstViolations
    scratch: Scratch
    moves: Moves  # scratch space


@inlined
def is_absorbable(space: SpaceTables, search: ReducedTables, local: int, step: int, max_replies: int) -> bool:
    """Return whether a receipt in the state `local` is idle, violates nothing, and is not known to be unstable."""
    steps = space.steps
    return (
        steps.next[step] == local
        and steps.alternative[step] < 0
        and steps.length[step] <= max_replies
        and steps.flags[step] & search.rules.bits == 0
        and search.uses.how[step] & UNSTABLE == 0
    )


@inlined
def record_use(uses: StepUses, step: int, how: int, local: int, packet: int) -> None:
    """Record that a step from the state `local`, which receives `packet` (0: none), was TAKEN or ABSORBED."""
    uses.how[step] |= how
    uses.local[step] = local
    uses.packet[step] = packet


@inlined
def add_step_packets(space: SpaceTables, row: Int32s, step: int) -> None:
    """Put the packets of a local step in transit. The state vector must have room for them."""
    for item in range(space.steps.first[step], space.steps.first[step] + space.steps.length[step]):
        packet = space.local_packets.items[item]
        space.packets.reached[packet] = 1
        insert_packet(space, row, packet)


@inlined
def absorb(space: SpaceTables, search: ReducedTables, row: Int32s) -> bool:
    """Take idle receipts in `row` until none is enabled. Return False if a receipt is not computed yet."""
    system, packets, rules = space.system, space.packets, search.rules
    index, blocked_channel, replies, all_computed = system.head, -1, 0, True
    max_replies = rules.max_replies
    if system.crashes > 0 and faults_used(row, system, CRASHES) < system.crashes:  # which could prevent the reply
        max_replies = min(max_replies, 0)
    while index < len(row) and row[index] != 0:
        packet = row[index]
        process = packets.to[packet]
        if packets.channel[packet] == blocked_channel:
            index += 1
            continue
        step = look_up_receive(row[process], packet, space.known_steps, search.missing)
        all_computed = all_computed and step != UNKNOWN_STEP
        if step < 0 or process == rules.watched or not is_absorbable(space, search, row[process], step, max_replies):
            if blocks_queue(step, system):
                blocked_channel = packets.channel[packet]
            index += 1
            continue
        record_use(search.uses, step, ABSORBED, row[process], packet)
        remove_packet(row, index)
        if space.steps.length[step] > 0:
            add_step_packets(space, row, step)
            index, replies = system.head, replies + 1  # the reply may be anywhere in the vector, and idle too
            if replies > MAX_CHAIN:
                rules.is_endless[0] = 1
                return False
    return all_computed


@inlined
def intern_state(states: ReducedStates, parent: int, action: int) -> int:
    """Intern the state vector that was written at index `size`, and return its number."""
    new = states.size[0]
    hash = np.uint64(0)
    for place in range(states.row.shape[1]):
        if states.row[new, place] != 0:  # so that longer state vectors keep their hashes
            hash += mix(np.uint64(place) << np.uint64(32), states.row[new, place])
    mask = np.uint64(len(states.table) - 1)
    slot = hash & mask
    while states.table[slot] != 0:
        old = states.table[slot] - 1
        if states.hash[old] == hash and are_equal(states.row[old], states.row[new]):
            return old
        slot = (slot + np.uint64(1)) & mask
    states.table[slot] = new + 1
    states.hash[new] = hash
    states.parent[new] = parent
    states.action[new] = action
    states.size[0] = new + 1
    return new


@inlined
def list_move(moves: Moves, place: int, step: int, process: int, index: int, fault: int) -> None:
    """Append a move; see `Moves`."""
    new = moves.size[0]
    moves.place[new] = place
    moves.step[new] = step
    moves.process[new] = process
    moves.packet_index[new] = index
    moves.fault[new] = fault
    moves.size[0] = new + 1


@kernel
def is_followed(space: SpaceTables, row: Int32s, count: int, index: int) -> bool:
    """Return whether the packet at `index`, of `count` in transit, has another behind it in its channel."""
    place, channels = space.system.head + index, space.packets.channel
    return index + 1 < count and channels[row[place + 1]] == channels[row[place]]


@inlined
def list_process_moves(space: SpaceTables, moves: Moves, row: Int32s, process: int, may_send: bool) -> None:
    """List the sends, the internal steps, and the crash or restart of a process."""
    system, locals, local = space.system, space.locals, row[process]
    if may_send and locals.sent[local] < system.most_sends_each:
        for choice in range(system.width):
            step = space.send_steps.items[locals.sends[local] + choice]
            if step >= 0:
                list_move(moves, process * system.width + choice, step, process, NO_PACKET, NO_FAULT)
    if system.has_internal and locals.internal[local] >= 0:
        list_move(moves, system.places.internal + process, locals.internal[local], process, NO_PACKET, NO_FAULT)
    kind = next_fault_of(space, row, process) if system.head > system.processes else NO_FAULT
    if kind != NO_FAULT:
        first_place = system.places.crash if kind == CRASHES else system.places.restart
        list_move(moves, first_place + process, locals.fault[local], process, NO_PACKET, kind)


@inlined
def blocks_another(space: SpaceTables, scratch: Scratch, row: Int32s, count: int, index: int) -> bool:
    """Return whether the packet at `index` of a queue keeps a packet behind it from being received."""
    if not is_followed(space, row, count, index):
        return False
    is_first = index == 0 or not is_followed(space, row, count, index - 1)
    return scratch.allowed[index] or (is_first and space.system.channel == FIFO_DELIVERY)


@inlined
def list_packet_moves(space: SpaceTables, search: ReducedTables, row: Int32s, count: int, index: int) -> None:
    """List the receipt of the packet at `index`, and those of its faults that cannot be deferred."""
    system, scratch, moves = space.system, search.scratch, search.moves
    packet, place = row[system.head + index], system.places.packet + PLACES_PER_PACKET * index
    step, process = scratch.status[index], space.packets.to[packet]
    if scratch.allowed[index]:
        list_move(moves, place + RECEIPT, step, process, index, NO_FAULT)
    if is_crash_notice(space, packet) or (index > 0 and row[system.head + index - 1] == packet):
        return  # of equal neighbours, the faults of the first are enough
    if system.duplicates > 0 and faults_used(row, system, DUPLICATES) < system.duplicates:
        if not system.queued and scratch.allowed[index]:
            list_move(moves, place + DUPLICATION, step, process, index, DUPLICATES)
        if system.queued and not is_repeated(row, system, space.packets, index):
            list_move(moves, place + DUPLICATION, NO_STEP, process, index, DUPLICATES)
    may_lose = system.queued and system.losses > 0 and faults_used(row, system, LOSSES) < system.losses
    if may_lose and blocks_another(space, scratch, row, count, index):
        list_move(moves, place + LOSS, NO_STEP, process, index, LOSSES)


@kernel
def list_moves(space: SpaceTables, search: ReducedTables, row: Int32s, count: int) -> bool:
    """Write the enabled actions of a state into `search.moves`. Return False if local steps are missing."""
    missing = search.missing
    has_receives = look_up_receives(space, missing, row, count, search.scratch.status)
    has_recoveries = not space.system.reports_recoveries or report_recoveries(space, missing, row)
    if not (has_receives and has_recoveries):
        return False
    has_sends, may_send = look_up_sends(space, missing, row)
    has_others = look_up_others(space, missing, row)
    if not (has_sends and has_others):
        return False
    select_receives(space, search.scratch, row, count)
    search.moves.size[0] = 0
    for process in range(space.system.processes):
        list_process_moves(space, search.moves, row, process, may_send)
    for index in range(count):
        list_packet_moves(space, search, row, count, index)
    return True


@inlined
def can_get_stuck(space: SpaceTables, scratch: Scratch, row: Int32s, count: int) -> bool:
    """Return whether no receipt and no forced internal step is enabled once the remaining losses have happened."""
    system = space.system
    if has_spontaneous_step(space, row):
        return False
    spare_losses = system.losses - faults_used(row, system, LOSSES) if system.losses > 0 else 0
    for index in range(count):
        if scratch.status[index] >= 0:
            spare_losses -= 1
            if spare_losses < 0 or is_crash_notice(space, row[system.head + index]):
                return False
            if system.queued and is_followed(space, row, count, index):  # its loss is a transition
                return False
    return True


@inlined
def apply_move(space: SpaceTables, search: ReducedTables, row: Int32s, count: int, move: int, step: int) -> bool:
    """Write the state after a move, with its alternative `step`, into the next free entry of `search.states`.

    Return False if the state vector is too short.
    """
    system, moves, states = space.system, search.moves, search.states
    process, index, fault = moves.process[move], moves.packet_index[move], moves.fault[move]
    packet = row[system.head + index] if index != NO_PACKET else 0
    length = system.head + count
    if step != NO_STEP:
        length += space.steps.length[step]
    if fault == DUPLICATES:
        length += 1
    if length > len(row):
        search.missing.length[0] = max(search.missing.length[0], length)
        return False
    new = states.row[states.size[0]]
    new[:] = row
    if fault != NO_FAULT:
        use_fault(new, system, fault)
    if index != NO_PACKET and fault != DUPLICATES:
        remove_packet(new, system.head + index)
    if step != NO_STEP:
        new[process] = space.steps.next[step]
        space.locals.reached[new[process]] = 1
        record_use(search.uses, step, TAKEN, row[process], packet)
        add_step_packets(space, new, step)
    elif fault == DUPLICATES:
        insert_packet(space, new, packet)
    return True


@inlined
def take_moves(space: SpaceTables, search: ReducedTables, number: int, count: int) -> int:
    """Store the successors of a state by its listed moves. Return how many transitions they are; -1 if any lacks."""
    states, edges, moves, recorded = search.states, search.edges, search.moves, search.rules.edges
    row, transitions, is_complete = states.row[number], 0, True
    is_recorded = recorded == ALL_EDGES or (recorded == UNDELIVERED_EDGES and has_undelivered(space, row))
    for move in range(moves.size[0]):
        action, step = moves.place[move] * MAX_ALTERNATIVES, moves.step[move]
        while True:
            if not apply_move(space, search, row, count, move, step):
                is_complete = False
                break
            if step != NO_STEP:
                record_bits(search.found, space.steps.flags[step] & ~OPTIONAL, number, action)
            if absorb(space, search, states.row[states.size[0]]):
                target = intern_state(states, number, action)
                transitions += 1
                if is_recorded:
                    edge = edges.size[0]
                    edges.source[edge], edges.target[edge], edges.step[edge] = number, target, step
                    edges.size[0] = edge + 1
            else:
                is_complete = False  # the other moves are still tried, to find all missing receipts at once
            if step == NO_STEP or space.steps.alternative[step] < 0:
                break
            step, action = step + 1, action + 1
    return transitions if is_complete else -1


@kernel
def expand_reduced(space: SpaceTables, search: ReducedTables, numbers: Int32s) -> None:
    """Store the successors of the states `numbers`, and list in `missing.rows` those that must be expanded again.

    `search.states` and `search.edges` must have capacity for all successors.
    """
    missing, rules = search.missing, search.rules
    for number in numbers:
        row = search.states.row[number]
        count = count_packets(row, space.system.head)
        first_edge, transitions = search.edges.size[0], -1
        if list_moves(space, search, row, count):
            record_needless_delays(space, search.found, search.scratch, row, number, count)
            if can_get_stuck(space, search.scratch, row, count) and has_undelivered(space, row):
                record_bits(search.found, DEADLOCK, number, -1)
            transitions = take_moves(space, search, number, count)
        if rules.is_endless[0]:
            return
        if transitions >= 0:
            rules.transitions[0] += transitions
        else:
            search.edges.size[0] = first_edge
            missing.rows[missing.row_count[0]] = number
            missing.row_count[0] += 1
