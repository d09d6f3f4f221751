"""Kernels of the reduced search: they expand a state, and take the idle receipts of each successor at once.

A receipt is *idle* if it leaves its process unchanged, and transmits at most one packet. To *absorb* a packet is to
take its idle receipt without storing the state before it. Faults are *deferred*: a packet is lost only to unblock
its queue or to make a state stuck, and on an unordered channel it is duplicated only as it is received.
docs/internals/reduction.md has the argument.

State vectors (`row`), actions and tables are those of `successors`, with one difference: the action that duplicates a
packet of an unordered channel also receives it.
"""

# mypy: disable-error-code="no-untyped-def"

from __future__ import annotations

from typing import NamedTuple

import numpy as np

from precede.checker.support.native.kernels import inlined, kernel
from .enabled_actions import (
    FIFO_DELIVERY,
    UNKNOWN_STEP,
    blocks_queue,
    has_undelivered,
    look_up_receive,
    look_up_receives,
    report_recoveries,
    select_receives,
)
from .local_checks import DEADLOCK, NEEDLESS_DELAY
from .local_steps import UNKNOWN, WAITS_NEEDLESSLY
from .protocol_tables import OPTIONAL
from .state_vectors import (
    CRASHES,
    DUPLICATES,
    FAULT_BITS,
    LOSSES,
    RESTARTS,
    faults_used,
    insert_packet,
    is_repeated,
    record_bits,
    remove_packet,
)
from .successors import MAX_ALTERNATIVES
from .tables import CRASHED_ID, Array, mix

TAKEN, ABSORBED, UNSTABLE = 1, 2, 4
"""The bits of `StepUses.how`. An UNSTABLE step is idle, but its packet may have an effect in a later local state."""
NO_EDGES, UNDELIVERED_EDGES, ALL_EDGES = range(3)
MAX_CHAIN = 4096
"""After this many receipts in one absorption, idle receipts are taken to answer each other for ever."""


class ReducedStates(NamedTuple):
    """The stored states, each with the parent and the action that first reached it."""

    row: Array
    parent: Array
    action: Array
    hash: Array
    table: Array
    size: Array


class StepUses(NamedTuple):
    """How the search has used each local step, and for a used step its local state and received packet (or 0)."""

    how: Array
    local: Array
    packet: Array
    size: Array


class StepEdges(NamedTuple):
    """Transitions between stored states, each with its local step; -1 for the loss or duplicate of a packet."""

    source: Array
    target: Array
    step: Array
    size: Array


class ReductionRules(NamedTuple):
    """What is absorbed and recorded."""

    max_replies: int  # the most packets that an absorbed receipt transmits; -1: nothing is absorbed
    watched: int  # a process that absorbs nothing, or -1
    bits: int  # a step that violates one of these properties is not absorbed
    edges: int  # which transitions are recorded: NO_EDGES, UNDELIVERED_EDGES (from such states) or ALL_EDGES
    transitions: Array  # (1): their number
    is_endless: Array  # (1): set if an absorption has reached MAX_CHAIN


@inlined
def absorb(row, system, rules, uses, packets, steps, known_steps, local_packets, missing):
    """Take idle receipts in `row` until none is enabled. Return False if a receipt is not computed yet."""
    index, blocked, chain, is_known = system.head, -1, 0, True
    max_replies = rules.max_replies
    if system.crashes > 0 and faults_used(row, system, CRASHES) < system.crashes:  # which could prevent the reply
        max_replies = min(max_replies, 0)
    while index < len(row) and row[index] != 0:
        packet = row[index]
        process = packets.to[packet]
        if packets.channel[packet] == blocked:
            index += 1
            continue
        step = look_up_receive(row[process], packet, known_steps, missing)
        is_known = is_known and step != UNKNOWN_STEP
        if (
            step >= 0
            and steps.next[step] == row[process]
            and steps.alternative[step] < 0
            and steps.length[step] <= max_replies
            and steps.flags[step] & rules.bits == 0
            and uses.how[step] & UNSTABLE == 0
            and process != rules.watched
        ):
            uses.how[step] |= ABSORBED
            uses.local[step] = row[process]
            uses.packet[step] = packet
            remove_packet(row, index)
            if steps.length[step] > 0:
                reply = local_packets.items[steps.first[step]]
                packets.reached[reply] = 1
                insert_packet(row, system.head, system.queued, packets.channel, reply)
                index, chain = system.head, chain + 1
                if chain > MAX_CHAIN:
                    rules.is_endless[0] = 1
                    return False
            continue
        if blocks_queue(step, system):
            blocked = packets.channel[packet]
        index += 1
    return is_known


@inlined
def intern_state(states, parent, action):
    """Intern the state vector that was written at index `size`, and return its number."""
    new = states.size[0]
    hash = np.uint64(0)
    for place in range(states.row.shape[1]):
        if states.row[new, place] != 0:
            hash += mix(np.uint64(place) << np.uint64(32), states.row[new, place])
    mask = np.uint64(len(states.table) - 1)
    slot = hash & mask
    while states.table[slot] != 0:
        old = np.int64(states.table[slot] - 1)
        is_same = states.hash[old] == hash
        for place in range(states.row.shape[1] if is_same else 0):
            is_same = is_same and states.row[old, place] == states.row[new, place]
        if is_same:
            return old
        slot = (slot + np.uint64(1)) & mask
    states.table[slot] = new + 1
    states.hash[new] = hash
    states.parent[new] = parent
    states.action[new] = action
    states.size[0] = new + 1
    return new


@inlined
def list_move(moves, count, place, step, process, index, fault):
    """Append an action: its place, its first local step (or -1), its process, its packet's index and its fault."""
    moves[count, 0] = place
    moves[count, 1] = step
    moves[count, 2] = process
    moves[count, 3] = index
    moves[count, 4] = fault
    return count + 1


@kernel
def is_followed(row, count, index, system, packets):
    """Return whether the packet at `index`, of `count` in transit, has another behind it in its channel."""
    place = system.head + index
    return index + 1 < count and packets.channel[row[place + 1]] == packets.channel[row[place]]


@kernel
def list_moves(row, count, system, locals, packets, send_steps, missing, scratch, moves):
    """Write the enabled actions of a state into `moves`, and return their number; -1 if local steps are missing."""
    n, total, sent, is_known = system.processes, 0, 0, True
    has_faults = system.head > n
    for process in range(n):
        sent += locals.sent[row[process]]
    for process in range(n):
        local = row[process]
        if sent < system.most_sends and locals.sent[local] < system.most_sends_each:
            if locals.sends[local] < 0:
                missing.locals[missing.local_count[0]] = local
                missing.local_count[0] += 1
                is_known = False
            for choice in range(system.width if is_known else 0):
                step = send_steps.items[locals.sends[local] + choice]
                if step >= 0:
                    total = list_move(moves, total, process * system.width + choice, step, process, -1, -1)
        if (system.has_internal or system.crashes > 0) and locals.internal[local] == UNKNOWN:
            missing.others[missing.other_count[0]] = local
            missing.other_count[0] += 1
            is_known = False
        if system.has_internal and locals.internal[local] >= 0:
            total = list_move(moves, total, n * system.width + process, locals.internal[local], process, -1, -1)
        kind = RESTARTS if locals.model[local] == CRASHED_ID else CRASHES
        if has_faults and faults_used(row, system, kind) < (system.restarts if kind == RESTARTS else system.crashes):
            place = n * system.width + (kind - 1) * n + 1 + process
            total = list_move(moves, total, place, locals.fault[local], process, -1, kind)
    may_duplicate = has_faults and faults_used(row, system, DUPLICATES) < system.duplicates
    may_lose = has_faults and system.queued and faults_used(row, system, LOSSES) < system.losses
    for index in range(count):
        packet = row[system.head + index]
        place, step, process = n * system.width + 3 * (n + index) + 1, scratch.status[index], packets.to[packet]
        if scratch.allowed[index]:
            total = list_move(moves, total, place, step, process, index, -1)
        if packets.channel[packet] >= n * n or (index > 0 and row[system.head + index - 1] == packet):
            continue  # crash notices suffer no faults
        if may_duplicate and not system.queued and scratch.allowed[index]:
            total = list_move(moves, total, place + 1, step, process, index, DUPLICATES)
        if may_duplicate and system.queued and not is_repeated(row, system, packets, index):
            total = list_move(moves, total, place + 1, -1, process, index, DUPLICATES)
        if may_lose and is_followed(row, count, index, system, packets):
            is_first = index == 0 or not is_followed(row, count, index - 1, system, packets)
            if scratch.allowed[index] or (is_first and system.channel == FIFO_DELIVERY):
                total = list_move(moves, total, place + 2, -1, process, index, LOSSES)
    return total if is_known else -1


@inlined
def can_get_stuck(row, count, system, locals, packets, steps, scratch):
    """Return whether no receipt and no forced internal step is enabled once the remaining losses have happened."""
    n = system.processes
    for process in range(n if system.has_internal else 0):
        step = locals.internal[row[process]]
        if step >= 0 and steps.flags[step] & OPTIONAL == 0:  # optional steps come last
            return False
    spare = system.losses - (faults_used(row, system, LOSSES) if system.losses > 0 else 0)
    for index in range(count):
        if scratch.allowed[index] or (not system.queued and scratch.status[index] >= 0):
            spare -= 1
            if spare < 0 or packets.channel[row[system.head + index]] >= n * n:
                return False
            if system.queued and is_followed(row, count, index, system, packets):  # its loss is a transition
                return False
    return True


@kernel
def expand_reduced(
    numbers, states, edges, uses, rules, moves, pasts, locals, packets, steps, known_steps, send_steps, local_packets,
    system, missing, found, scratch,
):  # fmt: skip
    """Store the successors of the states `numbers`, and list in `missing.rows` those that must be expanded again.

    `states` and `edges` must have capacity for all successors.
    """
    head, width = system.head, states.row.shape[1]
    for number in numbers:
        row = states.row[number]
        count = 0
        while head + count < width and row[head + count] != 0:
            count += 1
        is_known = look_up_receives(row, count, system, packets, known_steps, missing, scratch.status)
        if system.reports_recoveries and not report_recoveries(row, system, locals, known_steps, missing):
            is_known = False
        select_receives(row, count, system, packets, scratch.status, scratch.allowed)
        total = list_moves(row, count, system, locals, packets, send_steps, missing, scratch, moves) if is_known else -1
        is_complete, transitions, first_edge = total >= 0, 0, edges.size[0]
        if is_complete:
            for index in range(count):
                if scratch.status[index] == WAITS_NEEDLESSLY:
                    record_bits(found, NEEDLESS_DELAY, number, -1)
            for process in range(system.processes):
                record_bits(found, locals.flags[row[process]] & NEEDLESS_DELAY, number, -1)
            is_stuck = can_get_stuck(row, count, system, locals, packets, steps, scratch)
            if is_stuck and has_undelivered(row, system, pasts, locals):
                record_bits(found, DEADLOCK, number, -1)
        is_recorded = rules.edges == ALL_EDGES or (
            rules.edges == UNDELIVERED_EDGES and has_undelivered(row, system, pasts, locals)
        )
        for move in range(total):
            action, step = moves[move, 0] * MAX_ALTERNATIVES, np.int64(moves[move, 1])
            process, index, fault = moves[move, 2], moves[move, 3], moves[move, 4]
            while True:
                length = head + count + (steps.length[step] if step >= 0 else 0) + (fault == DUPLICATES)
                if length > width:
                    missing.length[0] = max(missing.length[0], length)
                    is_complete = False
                    break
                new = states.row[states.size[0]]
                for place in range(width):
                    new[place] = row[place]
                if fault >= 0:
                    new[system.processes] += 1 << (FAULT_BITS * fault)
                if index >= 0 and fault != DUPLICATES:
                    remove_packet(new, head + index)
                if step >= 0:
                    new[process] = steps.next[step]
                    locals.reached[new[process]] = 1
                    uses.how[step] |= TAKEN
                    uses.local[step] = row[process]
                    uses.packet[step] = row[head + index] if index >= 0 else 0
                    record_bits(found, steps.flags[step] & ~OPTIONAL, number, action)
                    for item in range(steps.first[step], steps.first[step] + steps.length[step]):
                        packets.reached[local_packets.items[item]] = 1
                        insert_packet(new, head, system.queued, packets.channel, local_packets.items[item])
                elif fault == DUPLICATES:
                    insert_packet(new, head, system.queued, packets.channel, row[head + index])
                if absorb(new, system, rules, uses, packets, steps, known_steps, local_packets, missing):
                    target = intern_state(states, number, action)
                    transitions += 1
                    if is_recorded:
                        edge = edges.size[0]
                        edges.source[edge], edges.target[edge], edges.step[edge] = number, target, step
                        edges.size[0] = edge + 1
                else:
                    is_complete = False
                if step < 0 or steps.alternative[step] < 0:
                    break
                step, action = step + 1, action + 1
        if rules.is_endless[0]:
            return
        if is_complete:
            rules.transitions[0] += transitions
        else:
            edges.size[0] = first_edge
            missing.rows[missing.row_count[0]] = number
            missing.row_count[0] += 1
