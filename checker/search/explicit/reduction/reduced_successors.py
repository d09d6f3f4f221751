"""Kernels that compute the successors of a state under partial-order reduction.

`expand_reduced` lists a state's enabled actions (`list_moves`), and takes them (`take_moves`); a search move is all
alternatives of one event. Beside absorbing packets, it defers faults:

- A packet is lost only to unblock its FIFO queue or to make a state stuck.
- On an unordered channel a packet is duplicated only as it is received: the action that duplicates it also receives it.
- A crash that cuts off packets of a step follows that step in the same transition. So a stored local state need not
  remember the packets of its last step, and `search.uses.after[step]` is the next local state without them.

A step that is not cached is listed in `search.missing`, and the state is expanded again after Python has called the
model. For the k-th packet, `scratch.status[k]` is the step that receives it, and `scratch.allowed[k]` whether that is
enabled.
"""

# mypy: disable-error-code="no-any-return"

import numpy as np

from precede.checker.support.native.arrays import Int32s
from precede.checker.support.native.kernels import inlined, kernel
from ..checks.local_checks import DEADLOCK
from ..states.actions import DUPLICATION, LOSS, MAX_ALTERNATIVES, PLACES_PER_PACKET, RECEIPT
from ..states.enabled_actions import (
    FIFO_DELIVERY,
    has_disagreement,
    has_spontaneous_step,
    has_undelivered,
    look_up_others,
    look_up_receives,
    look_up_sends,
    report_recoveries,
    select_receives,
)
from ..states.state_vectors import (
    CRASHES,
    DUPLICATES,
    LOSSES,
    NO_ACTION,
    NO_FAULT,
    Scratch,
    count_packets,
    cut_packets,
    faults_used,
    insert_packet,
    is_crash_notice,
    is_repeated,
    next_fault_of,
    put_in_transit,
    record_bits,
    remove_packet,
    use_fault,
)
from ..states.successors import NO_PACKET, record_needless_delays
from ..states.visited import are_equal
from ..steps.protocol_tables import OPTIONAL
from ..storage.allocation import commit_entry
from ..storage.hashing import mix
from ..storage.tables import SpaceTables
from .absorption import absorb, add_step_packets, may_crash, record_use
from .reduced_tables import ALL_EDGES, NO_STEP, TAKEN, UNDELIVERED_EDGES, Moves, ReducedStates, ReducedTables

POSTPONED = -1
"""In place of a number of transitions: a local step is missing, or there is no room, so the state is expanded again."""


@inlined
def intern_state(states: ReducedStates, parent: int, action: int, cut: int) -> int:
    """Return the number of the state vector that was written at index `size`. Keep it there only if it is new."""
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
    states.parent[new] = parent
    states.action[new] = action
    states.cut[new] = cut
    return commit_entry(states, slot, hash)


@inlined
def list_move(moves: Moves, place: int, step: int, process: int, index: int, fault: int) -> None:
    """Append a search move, in which `process` takes `step` on the packet at `index`, and which uses up a `fault`.

    NO_STEP, NO_PACKET and NO_FAULT stand for none.
    """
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
            if system.queued and is_followed(space, row, count, index):  # `list_packet_moves` explores this loss
                return False
    return True


@inlined
def apply_move(space: SpaceTables, search: ReducedTables, row: Int32s, count: int, move: int, step: int) -> bool:
    """Write the state after a search move, with its alternative `step`, into the next free entry of `search.states`.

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
        new[process] = search.uses.after[step]
        space.locals.reached[new[process]] = 1
        record_use(search.uses, step, TAKEN, row[process], packet)
        add_step_packets(space, new, step)
    elif fault == DUPLICATES:
        insert_packet(space, new, packet)
    return True


@inlined
def count_cuts(space: SpaceTables, search: ReducedTables, row: Int32s, move: int, step: int) -> int:
    """Return the number of subsets of a step's packets that a crash may cut off, the empty one included.

    Return 0 if that crash is not computed yet, and list it as missing.
    """
    is_own_step = step != NO_STEP and (search.moves.fault[move] == NO_FAULT or search.moves.fault[move] == DUPLICATES)
    if not (space.system.partial_sends and is_own_step and space.steps.length[step] > 0 and may_crash(space, row)):
        return 1
    local, missing = space.steps.next[step], search.missing
    if space.locals.fault[local] >= 0:
        return 1 << space.steps.length[step]
    # Leave room for what `look_up_others` lists: the processes of the states that are still to be expanded.
    if missing.other_count[0] < search.spare_others:
        missing.others[missing.other_count[0]] = local
        missing.other_count[0] += 1
    return 0


@kernel
def crash_within(space: SpaceTables, search: ReducedTables, row: Int32s, process: int, step: int, cut: int) -> bool:
    """Let a process crash in `row`, just after its `step`, and cut off the packets in the mask `cut`.

    Return False if these packets cannot be cut off. If the state vector is too short, `search.missing` says so.
    """
    steps, cuttable = space.steps, space.steps.length[step]
    crash = space.locals.fault[steps.next[step]]
    if not cut_packets(space, row, steps.first[crash], cuttable, cut):
        return False
    for item in range(steps.first[crash] + cuttable, steps.first[crash] + steps.length[crash]):  # the crash notices
        space.packets.reached[space.local_packets.items[item]] = 1
        put_in_transit(space, search.missing, row, space.local_packets.items[item], space.system.processes)
    row[process] = steps.next[crash]
    space.locals.reached[row[process]] = 1
    use_fault(row, space.system, CRASHES)
    return True


@inlined
def take_step(
    space: SpaceTables, search: ReducedTables, number: int, count: int, move: int, step: int, action: int,
    is_recorded: bool,
) -> int:  # fmt: skip
    """Store the successors of a state by one alternative of a search move: the whole step, and each crash within it.

    Return the number of these transitions, or POSTPONED. With `is_recorded`, they are also added to `search.edges`.
    """
    states, edges = search.states, search.edges
    row = states.row[number]
    cuts = count_cuts(space, search, row, move, step)
    transitions, is_complete = 0, cuts > 0
    for cut in range(max(cuts, 1)):
        if not apply_move(space, search, row, count, move, step):
            return POSTPONED
        if step != NO_STEP:
            record_bits(search.found, space.steps.flags[step] & ~OPTIONAL, number, action)
        new = states.row[states.size[0]]
        if cut > 0 and not crash_within(space, search, new, search.moves.process[move], step, cut):
            continue
        if (cut > 0 and search.missing.length[0] > 0) or not absorb(space, search, new):
            is_complete = False  # the other successors are still tried, to find all missing receipts at once
            continue
        target = intern_state(states, number, action, cut)
        transitions += 1
        if is_recorded:
            edge = edges.size[0]
            edges.source[edge], edges.target[edge], edges.step[edge] = number, target, step
            edges.size[0] = edge + 1
    return transitions if is_complete else POSTPONED


@kernel
def find_unmet_liveness(space: SpaceTables, search: ReducedTables, row: Int32s) -> int:
    """Return the bits of the liveness properties that are violated if a run stays among states like `row`."""
    # DEADLOCK is the bit of Delivery. `rules.agreement` is that of Agreement, or 0 if that is not checked.
    bits = DEADLOCK if has_undelivered(space, row) else 0
    if search.rules.agreement != 0 and has_disagreement(space, row):
        bits |= search.rules.agreement
    return bits


@inlined
def take_moves(space: SpaceTables, search: ReducedTables, number: int, count: int) -> int:
    """Store the successors of a state by all its listed moves. The result is as in `take_step`."""
    moves, recorded, row = search.moves, search.rules.edges, search.states.row[number]
    transitions, is_complete = 0, True
    # The graph of transitions is kept in full, only where a liveness property is still unmet, or not at all.
    is_recorded = recorded == ALL_EDGES or (
        recorded == UNDELIVERED_EDGES and find_unmet_liveness(space, search, row) != 0
    )
    for move in range(moves.size[0]):
        action, step = moves.place[move] * MAX_ALTERNATIVES, moves.step[move]
        while True:
            taken = take_step(space, search, number, count, move, step, action, is_recorded)
            transitions, is_complete = transitions + taken, is_complete and taken != POSTPONED
            if step == NO_STEP or space.steps.alternative[step] < 0:
                break
            step, action = step + 1, action + 1
    return transitions if is_complete else POSTPONED


@kernel
def expand_reduced(space: SpaceTables, search: ReducedTables, numbers: Int32s) -> None:
    """Store the successors of the states `numbers`, and list in `missing.rows` those that must be expanded again."""
    missing, rules = search.missing, search.rules
    for number in numbers:
        row = search.states.row[number]
        count = count_packets(row, space.system.head)
        first_edge, transitions = search.edges.size[0], POSTPONED
        # The tables must have room for all successors and edges of one more state.
        has_room = search.states.size[0] <= search.last_start and first_edge <= search.last_edge
        if has_room and list_moves(space, search, row, count):
            record_needless_delays(space, search.found, search.scratch, row, number, count)
            if can_get_stuck(space, search.scratch, row, count):
                record_bits(search.found, find_unmet_liveness(space, search, row), number, NO_ACTION)
            transitions = take_moves(space, search, number, count)
        if rules.is_endless[0]:  # each absorbed packet brought on another
            return
        if transitions != POSTPONED:
            rules.transitions[0] += transitions
        else:
            search.edges.size[0] = first_edge
            missing.rows[missing.row_count[0]] = number
            missing.row_count[0] += 1
