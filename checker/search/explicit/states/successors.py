"""Computes the successors of a global state in compiled code, without calling the model. Start at `expand_state`.

A successor applies one cached local step: if Q in local state b receives packet x, goes to c and transmits y, then [a,
b, x] becomes [a, c, y]. The functions get a state as `row`, with its `number` in the search and its hash `row_hash`.
They write into `buffers`.
"""

# mypy: disable-error-code="no-any-return"

from precede.checker.support.native.arrays import Int32s, Word
from precede.checker.support.native.kernels import inlined, kernel, prefetch
from ..checks.local_checks import DEADLOCK, NEEDLESS_DELAY
from ..steps.causal_pasts import is_subset
from ..steps.local_steps import WAITS_NEEDLESSLY
from ..steps.protocol_tables import OPTIONAL
from ..storage.interning import find_joint
from ..storage.tables import SpaceTables
from .actions import DUPLICATION, LOSS, MAX_ALTERNATIVES, PLACES_PER_PACKET, RECEIPT
from .enabled_actions import (
    RENDEZVOUS,
    has_spontaneous_step,
    has_undelivered,
    look_up_others,
    look_up_receives,
    look_up_sends,
    prefetch_look_ups,
    prefetch_steps,
    report_recoveries,
    scenario_allows,
    select_receives,
)
from .rendezvous import add_rendezvous
from .state_vectors import (
    CRASHES,
    DUPLICATES,
    LOSSES,
    NO_ACTION,
    NO_FAULT,
    FirstViolations,
    Scratch,
    ThreadBuffers,
    add_successor,
    apply_step,
    count_packets,
    cut_packets,
    faults_used,
    hash_item,
    hash_state,
    is_crash_notice,
    is_repeated,
    mark_reached,
    may_be_cut,
    next_fault_of,
    put_in_transit,
    record_bits,
    set_local,
    start_successor,
    start_without_packet,
    use_fault,
)

NEGATIVE_INDICES = False

CACHED_SLOTS = 1 << 14
"""Up to this size, the map of receipts stays in the processor's cache, and prefetching would only cost time."""

ROWS_AHEAD, LOOK_UPS_AHEAD, STEPS_AHEAD = 16, 8, 3
"""How many states ahead each stage of prefetching runs. A stage reads what the one before it has loaded."""

NO_PACKET = -1
"""In place of the index of a received packet."""


@inlined
def add_alternatives(
    space: SpaceTables,
    buffers: ThreadBuffers,
    row: Int32s,
    number: int,
    row_hash: Word,
    place: int,
    process: int,
    step: int,
    received: int,
) -> None:
    """Add the successors by a local step of `process` and its alternatives. A negative `step` adds none.

    `received` is the index in `row` of the packet that the step takes out of transit, or NO_PACKET.
    """
    steps, successors = space.steps, buffers.successors
    action = place * MAX_ALTERNATIVES
    while step >= 0:
        if received == NO_PACKET:
            new, hash = start_successor(row, successors), row_hash
        else:
            new = start_without_packet(row, received, successors)
            hash = row_hash - hash_item(space.system.head, row[received])
        hash += apply_step(space, buffers.missing, new, process, row[process], step)
        record_bits(buffers.found, steps.flags[step] & ~OPTIONAL, number, action)
        add_successor(successors, hash, number, action)
        action += 1
        step = steps.alternative[step]


@inlined
def add_receives(
    space: SpaceTables, buffers: ThreadBuffers, row: Int32s, number: int, count: int, row_hash: Word
) -> None:
    """Add the successors by the receipts that the channel and the scenario allow.

    For each packet, `scratch.status` has the step that receives it, and `scratch.allowed` whether that is enabled.
    """
    system, scratch = space.system, buffers.scratch
    for index in range(count):
        if not scratch.allowed[index]:
            continue
        packet = row[system.head + index]
        if len(space.script.on) > 0 and not scenario_allows(space, scratch, row, count, packet):
            continue
        place, process = system.places.packet + PLACES_PER_PACKET * index + RECEIPT, space.packets.to[packet]
        add_alternatives(
            space, buffers, row, number, row_hash, place, process, scratch.status[index], system.head + index
        )


@inlined
def add_sends(space: SpaceTables, buffers: ThreadBuffers, row: Int32s, number: int, row_hash: Word) -> bool:
    """Add the successors by sends. Return False if a rendezvous needs a receipt that is not computed yet."""
    system, script, locals = space.system, space.script, space.locals
    is_scripted = len(script.on) > 0
    complete = True
    for process in range(system.processes):
        local = row[process]
        sent = locals.sent[local]
        if sent >= system.most_sends_each:
            continue
        if is_scripted and not is_subset(script.after[process, sent], space.pasts.own[locals.past[local]]):
            continue
        for choice in range(system.width):
            if is_scripted and script.choice[process, sent] != choice:
                continue
            place, step = process * system.width + choice, space.send_steps.items[locals.sends[local] + choice]
            if system.channel != RENDEZVOUS:
                add_alternatives(space, buffers, row, number, row_hash, place, process, step, NO_PACKET)
            elif step >= 0 and not add_rendezvous(space, buffers, row, number, place, step):
                complete = False
    return complete


@inlined
def add_joint_steps(space: SpaceTables, buffers: ThreadBuffers, row: Int32s, number: int) -> None:
    """Add the successors by the steps that all processes take together."""
    system, joint_steps = space.system, space.joint_steps
    step = space.joints.first[find_joint(space.joints, row, system.processes)]
    action = system.places.joint * MAX_ALTERNATIVES
    while step >= 0:
        new = start_successor(row, buffers.successors)
        for process in range(system.processes):
            new[process] = joint_steps.next[step, process]
            mark_reached(space.locals.reached, new[process])
        record_bits(buffers.found, joint_steps.flags[step], number, action)
        add_successor(buffers.successors, hash_state(new, system.head), number, action)
        action += 1
        step = step + 1 if joint_steps.more[step] != 0 else -1


@inlined
def add_process_fault(
    space: SpaceTables, buffers: ThreadBuffers, row: Int32s, number: int, row_hash: Word, process: int, kind: int
) -> None:
    """Add the successors by the crash or the restart (`kind`) of a process.

    A crash may *cut off* packets of the process's last step, so that they never leave: each subset gives a successor.
    The crash step lists these packets first, negated, and then the *notices* that tell the other processes of it.
    """
    system, steps, items = space.system, space.steps, space.local_packets.items
    place = (system.places.crash if kind == CRASHES else system.places.restart) + process
    step = space.locals.fault[row[process]]
    first, end = steps.first[step], steps.first[step] + steps.length[step]
    cuttable = 0
    while first + cuttable < end and items[first + cuttable] < 0:
        cuttable += 1
    for cut in range(1 << cuttable):
        new = start_successor(row, buffers.successors)
        if not cut_packets(space, new, first, cuttable, cut):
            continue
        for item in range(first + cuttable, end):  # the crash notices
            space.packets.reached[items[item]] = 1
            put_in_transit(space, buffers.missing, new, items[item], system.processes)
        hash = row_hash if first == end else hash_state(new, system.head)
        hash += set_local(space, new, process, row[process], steps.next[step]) + use_fault(new, system, kind)
        action = place * MAX_ALTERNATIVES + cut
        record_bits(buffers.found, steps.flags[step], number, action)
        add_successor(buffers.successors, hash, number, action)


@inlined
def add_packet_faults(
    space: SpaceTables, buffers: ThreadBuffers, row: Int32s, number: int, row_hash: Word, index: int
) -> None:
    """Add the successors by the duplication and the loss of the packet in transit with this index."""
    system, successors = space.system, buffers.successors
    packet = row[system.head + index]
    if is_crash_notice(space, packet) or (index > 0 and row[system.head + index - 1] == packet):
        return  # of equal neighbours, the faults of the first are enough
    place = system.places.packet + PLACES_PER_PACKET * index
    if faults_used(row, system, DUPLICATES) < system.duplicates and not is_repeated(row, system, space.packets, index):
        new = start_successor(row, successors)
        put_in_transit(space, buffers.missing, new, packet, 1)
        hash = row_hash + hash_item(system.head, packet) + use_fault(new, system, DUPLICATES)
        sender = space.packets.channel[packet] // system.processes
        crash = space.locals.fault[row[sender]]
        if system.partial_sends and may_be_cut(packet, crash, space.steps, space.local_packets):
            # The packet has left, so a crash can no longer cut it off. The step stored after the crash leads to the
            # sender's local state without its list of such packets.
            hash += set_local(space, new, sender, row[sender], space.steps.next[crash + 1])
        add_successor(successors, hash, number, (place + DUPLICATION) * MAX_ALTERNATIVES)
    if faults_used(row, system, LOSSES) < system.losses:
        new = start_without_packet(row, system.head + index, successors)
        hash = row_hash - hash_item(system.head, packet) + use_fault(new, system, LOSSES)
        add_successor(successors, hash, number, (place + LOSS) * MAX_ALTERNATIVES)


@kernel
def add_others(
    space: SpaceTables, buffers: ThreadBuffers, row: Int32s, number: int, count: int, row_hash: Word
) -> None:
    """Add the successors by internal steps, joint steps and faults."""
    system = space.system
    if system.has_internal:
        for process in range(system.processes):
            place, step = system.places.internal + process, space.locals.internal[row[process]]
            add_alternatives(space, buffers, row, number, row_hash, place, process, step, NO_PACKET)
    if system.has_joint:
        add_joint_steps(space, buffers, row, number)
    if system.head == system.processes:  # the state vector has no fault counts
        return
    for process in range(system.processes):
        kind = next_fault_of(space, row, process)
        if kind != NO_FAULT:
            add_process_fault(space, buffers, row, number, row_hash, process, kind)
    for index in range(count):
        add_packet_faults(space, buffers, row, number, row_hash, index)


@inlined
def record_needless_delays(
    space: SpaceTables, found: FirstViolations, scratch: Scratch, row: Int32s, number: int, count: int
) -> None:
    """Record it if a message waits, in transit or at its process, although causal order allows its delivery."""
    for index in range(count):
        if scratch.status[index] == WAITS_NEEDLESSLY:
            record_bits(found, NEEDLESS_DELAY, number, NO_ACTION)
    if not space.system.direct:  # a direct model has no buffers
        for process in range(space.system.processes):
            record_bits(found, space.locals.flags[row[process]] & NEEDLESS_DELAY, number, NO_ACTION)


@inlined
def expand_state(space: SpaceTables, buffers: ThreadBuffers, row: Int32s, number: int) -> bool:
    """Add all successors of the state `row`, whose number is `number`.

    If local steps are missing or the state vector is too short, add nothing and return False.
    """
    system, missing, scratch, successors = space.system, buffers.missing, buffers.scratch, buffers.successors
    count = count_packets(row, system.head)
    has_others = not system.direct or system.has_internal
    # All look-ups run, even after one has failed, so that Python can compute the missing steps in one batch.
    has_receives = look_up_receives(space, missing, row, count, scratch.status)
    has_sends, may_send = look_up_sends(space, missing, row)
    has_other_steps = not has_others or look_up_others(space, missing, row)
    has_recoveries = not system.reports_recoveries or report_recoveries(space, missing, row)
    if not (has_receives and has_sends and has_other_steps and has_recoveries):
        return False
    for index in range(count):
        prefetch(space.locals.reached, space.steps.next[max(scratch.status[index], 0)])
    record_needless_delays(space, buffers.found, scratch, row, number, count)
    receivable = select_receives(space, scratch, row, count)
    # A deadlock: a message is undelivered, and no receipt, forced internal step or joint step is enabled.
    may_be_stuck = receivable == 0 and (count > 0 or not system.direct)
    is_stuck = may_be_stuck and not has_spontaneous_step(space, row) and has_undelivered(space, row)
    first, row_hash = successors.size[0], hash_state(row, system.head)
    add_receives(space, buffers, row, number, count, row_hash)
    first_send = successors.size[0]
    if may_send and not add_sends(space, buffers, row, number, row_hash):
        successors.size[0] = first
        return False
    will_send = len(space.script.on) > 0 and successors.size[0] > first_send  # a scripted send is sure to happen
    if is_stuck and not will_send:
        record_bits(buffers.found, DEADLOCK, number, NO_ACTION)
    if has_others:
        add_others(space, buffers, row, number, count, row_hash)
    if missing.length[0] > 0:
        successors.size[0] = first
        return False
    return True


@inlined
def select_row(even: Int32s, odd: Int32s, number: int) -> Int32s:
    """Return the vector of the state with this number; see `expand_states`."""
    return (even if number & 1 == 0 else odd)[number >> 1]


@kernel
def expand_states(space: SpaceTables, buffers: ThreadBuffers, even: Int32s, odd: Int32s, numbers: Int32s) -> None:
    """Expand the states `numbers`; list in `buffers.missing.rows` those that need steps not computed yet.

    The states of one depth of the search lie in two arrays: state 2 i is even[i], and 2 i + 1 is odd[i].
    """
    missing, last = buffers.missing, len(numbers) - 1
    is_cached = len(space.known_steps.keys) <= CACHED_SLOTS
    for index in range(len(numbers)):
        prefetch(select_row(even, odd, numbers[min(index + ROWS_AHEAD, last)]), 0)
        if not is_cached:
            prefetch_look_ups(space, select_row(even, odd, numbers[min(index + LOOK_UPS_AHEAD, last)]))
            prefetch_steps(space, select_row(even, odd, numbers[min(index + STEPS_AHEAD, last)]))
        number = numbers[index]
        if not expand_state(space, buffers, select_row(even, odd, number), number):
            missing.rows[missing.row_count[0]] = number
            missing.row_count[0] += 1
