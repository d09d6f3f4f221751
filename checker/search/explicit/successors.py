"""Computes the successors of a global state in compiled code, without calling the model. Start at `expand_state`.

A state (`row`) lists the local state of each process, then the packets in transit. A successor applies one cached
*local step*, the reaction of one process: if Q in local state b receives packet x, goes to c and transmits y, then [a,
b, x] becomes [a, c, y]. Where the model may react in several ways, each way is an *alternative*.

A transition is recorded as an *action*: index * MAX_ALTERNATIVES + alternative. With n processes that each choose among
at most `width` destination sets, the indices are, in order: n * width sends, n internal steps, one joint step of all
processes, n crashes, n restarts, and three for each packet in transit (receive, duplicate, lose). The alternative of a
crash is the mask of the packets that it cuts off.

Kernels cannot share an object, so each takes the tables that it needs as arguments:
- the state: `row`, its `number` in the search, its `count` of packets, and its hash `base`;
- the problem: `system` (bounds and channel rule) and `script` (the scenario, if any);
- what numbers stand for: `locals`, `packets`, causal `pasts`, `sends`, `held` (undelivered) messages, `joints`;
- the cached steps: `steps`, found through `known_steps` (receipts) and `send_steps`, with their packets in
  `local_packets`; and `joint_steps`;
- the output: `successors`, the violations `found`, and the steps `missing` from the cache, which Python then computes.
"""

# mypy: disable-error-code="no-untyped-def"

from __future__ import annotations

import numpy as np

from precede.checker.support.native.kernels import inlined, kernel, prefetch
from .causal_pasts import is_subset
from .enabled_actions import (
    RENDEZVOUS,
    UNKNOWN_STEP,
    has_spontaneous_step,
    has_undelivered,
    look_up_others,
    look_up_receive,
    look_up_receives,
    look_up_sends,
    prefetch_look_ups,
    prefetch_steps,
    report_recoveries,
    scenario_allows,
    select_receives,
)
from .interning import find_joint
from .local_checks import DEADLOCK, FAILED, NEEDLESS_DELAY, PACKET_MISSING, PACKET_REDUNDANT
from .local_steps import WAITS_NEEDLESSLY
from .protocol_tables import OPTIONAL
from .state_vectors import (
    add_successor,
    apply_step,
    cut_packets,
    faults_used,
    hash_item,
    hash_state,
    insert_packet,
    is_repeated,
    mark_reached,
    may_be_cut,
    record_bits,
    remove_packet,
    start_successor,
    start_without_packet,
    transmit,
    use_fault,
)
from .tables import CRASHED_ID

NEGATIVE_INDICES = False

MAX_ALTERNATIVES = 1024

CACHED_SLOTS = 1 << 14
"""Up to this size, the map of receipts stays in the processor's cache, and prefetching would only cost time."""

TOO_MANY_ALTERNATIVES = 1 << 30
"""In `MissingSteps.length`: a rendezvous has more than `MAX_ALTERNATIVES` combinations."""


@inlined
def add_receives(
    row, number, count, base, system, script, pasts, sends, held, locals, packets, steps, local_packets, missing, found,
    scratch, successors,
):  # fmt: skip
    """Add the successors by the receipts that the channel allows. `base` is the hash of `row`."""
    first = first_packet_action(system)
    for index in range(count):
        if not scratch.allowed[index]:
            continue
        if len(script.on) > 0 and not scenario_allows(
            row, count, system.head, index, script, pasts, sends, held, locals, packets, scratch.allowed
        ):
            continue
        packet = row[system.head + index]
        step = scratch.status[index]
        alternative = 0
        while step >= 0:
            action = (first + 3 * index) * MAX_ALTERNATIVES + alternative
            new = start_without_packet(row, system.head + index, successors)
            process = packets.to[packet]
            after = steps.next[step]
            new[process] = after
            mark_reached(locals.reached, after)
            hash = base - hash_item(system.head, packet) - hash_item(process, row[process]) + hash_item(process, after)
            if steps.length[step] > 0:
                hash += transmit(new, step, system, packets, steps, local_packets, missing)
            record_bits(found, steps.flags[step], number, action)
            add_successor(successors, hash, number, action)
            alternative += 1
            step = steps.alternative[step]


@inlined
def count_alternatives(steps, first):
    """Return the number of alternatives of a local step. They have consecutive numbers from `first` on."""
    count = 1
    while steps.alternative[first + count - 1] >= 0:
        count += 1
    return count


@kernel
def add_rendezvous(
    row, number, place, first, system, locals, packets, steps, known_steps, local_packets, missing, found, successors
):  # fmt: skip
    """Add the successors by a rendezvous: a send and the receipts of its packets, taken as one step.

    `first` is the send's first alternative, and `place` its action index. A send with 2 alternatives and a receipt with
    3 give 6 successors, numbered as in `core.semantics`. Returns False if a receipt is not computed yet.
    """
    complete = True
    ways = count_alternatives(steps, first)
    alternative, end = 0, ways
    is_enabled = False  # a combination is first tried without transmitting, so that a disabled one reaches nothing
    while alternative < end and missing.length[0] == 0:
        step, rest, product = first + alternative % ways, alternative // ways, ways
        new = start_successor(row, successors)
        new[place // system.width] = steps.next[step]
        if is_enabled:
            transmit(new, step, system, packets, steps, local_packets, missing)
        flags = steps.flags[step] & ~locals.flags[steps.next[step]]  # only the states after the whole step count
        flags &= ~(PACKET_MISSING | PACKET_REDUNDANT)  # these packets are never in transit
        possible = missing.length[0] == 0
        for process in range(system.processes):
            for item in range(steps.first[step], steps.first[step] + steps.length[step]):
                packet = local_packets.items[item]
                if not possible or packets.event[packet] == 0 or packets.to[packet] != process:
                    continue
                receipt = np.int64(look_up_receive(new[process], packet, known_steps, missing))
                if receipt < 0:
                    complete = complete and receipt != UNKNOWN_STEP
                    possible = False
                    continue
                if steps.flags[receipt] & FAILED != 0 and steps.next[receipt] == new[process]:
                    record_bits(found, FAILED, number, -1)  # `receive` has raised, before a later receiver could refuse
                count = count_alternatives(steps, receipt)
                receipt, rest, product = receipt + rest % count, rest // count, product * count
                if product > MAX_ALTERNATIVES:
                    missing.length[0] = TOO_MANY_ALTERNATIVES
                    return False
                new[process] = steps.next[receipt]
                flags |= steps.flags[receipt] & ~locals.flags[new[process]]
                if is_enabled:
                    index = system.head
                    while new[index] != packet:
                        index += 1
                    remove_packet(new, index)
                    transmit(new, receipt, system, packets, steps, local_packets, missing)
        if possible and rest == 0:
            is_enabled = not is_enabled
            if is_enabled:
                continue
            for process in range(system.processes):
                if new[process] != row[process]:
                    mark_reached(locals.reached, new[process])
                    flags |= locals.flags[new[process]]
            action = place * MAX_ALTERNATIVES + alternative
            record_bits(found, flags, number, action)
            add_successor(successors, hash_state(new, system.head), number, action)
        alternative, end = alternative + 1, max(end, product)
    return complete


@inlined
def add_sends(
    row, number, base, system, script, pasts, locals, packets, steps, known_steps, send_steps, local_packets, missing,
    found, successors,
):  # fmt: skip
    """Add the successors by sends. Return False if a rendezvous needs a receipt that is not computed yet."""
    scripted = len(script.on) > 0
    complete = True
    for process in range(system.processes):
        local = row[process]
        sent = locals.sent[local]
        if sent >= system.most_sends_each:
            continue
        if scripted and not is_subset(script.after[process, sent], pasts.own[locals.past[local]]):
            continue
        for choice in range(system.width):
            if scripted and script.choice[process, sent] != choice:
                continue
            step = send_steps.items[locals.sends[local] + choice]
            if system.channel == RENDEZVOUS and step >= 0:
                complete &= add_rendezvous(
                    row, number, process * system.width + choice, step, system, locals, packets, steps, known_steps,
                    local_packets, missing, found, successors,
                )  # fmt: skip
                continue
            alternative = 0
            while step >= 0:
                action = (process * system.width + choice) * MAX_ALTERNATIVES + alternative
                new = start_successor(row, successors)
                after = steps.next[step]
                new[process] = after
                mark_reached(locals.reached, after)
                hash = base - hash_item(process, local) + hash_item(process, after)
                if steps.length[step] > 0:
                    hash += transmit(new, step, system, packets, steps, local_packets, missing)
                record_bits(found, steps.flags[step], number, action)
                add_successor(successors, hash, number, action)
                alternative += 1
                step = steps.alternative[step]
    return complete


@kernel
def add_others(
    row, number, count, base, system, locals, packets, steps, local_packets, joints, joint_steps, missing, found,
    successors,
):  # fmt: skip
    """Add the successors by internal steps, joint steps and faults."""
    n = system.processes
    internal = n * system.width
    for process in range(n):
        step = locals.internal[row[process]] if system.has_internal else -1
        alternative = 0
        while step >= 0:
            action = (internal + process) * MAX_ALTERNATIVES + alternative
            new = start_successor(row, successors)
            hash = base + apply_step(new, process, step, system, locals, packets, steps, local_packets, missing)
            record_bits(found, steps.flags[step] & ~OPTIONAL, number, action)
            add_successor(successors, hash, number, action)
            alternative += 1
            step = steps.alternative[step]
    if system.has_joint:
        step = joints.first[find_joint(joints, row, n)]
        alternative = 0
        while step >= 0:
            action = (internal + n) * MAX_ALTERNATIVES + alternative
            new = start_successor(row, successors)
            for process in range(n):
                new[process] = joint_steps.next[step, process]
                mark_reached(locals.reached, new[process])
            record_bits(found, joint_steps.flags[step], number, action)
            add_successor(successors, hash_state(new, system.head), number, action)
            alternative += 1
            step = step + 1 if joint_steps.more[step] != 0 else -1
    if system.head == n:
        return
    for process in range(n):
        kind = 3 if locals.model[row[process]] == CRASHED_ID else 2
        if faults_used(row, system, kind) >= (system.restarts if kind == 3 else system.crashes):
            continue
        action = (internal + n + 1 + (n if kind == 3 else 0) + process) * MAX_ALTERNATIVES
        step = locals.fault[row[process]]
        first, end, last = steps.first[step], steps.first[step] + steps.length[step], 0
        while first + last < end and local_packets.items[first + last] < 0:  # see `build_fault_steps`
            last += 1
        for cut in range(1 << last):
            new = start_successor(row, successors)
            if not cut_packets(new, system.head, system.queued, packets.channel, local_packets.items, first, last, cut):
                continue
            for item in range(first + last, end):
                packets.reached[local_packets.items[item]] = 1
                if not insert_packet(new, system.head, system.queued, packets.channel, local_packets.items[item]):
                    missing.length[0] = max(missing.length[0], len(row) + n)
            hash = base if first == end else hash_state(new, system.head)
            new[process] = steps.next[step]
            mark_reached(locals.reached, new[process])
            hash += hash_item(process, new[process]) - hash_item(process, row[process]) + use_fault(new, system, kind)
            record_bits(found, steps.flags[step], number, action + cut)
            add_successor(successors, hash, number, action + cut)
    for index in range(count):
        packet = row[system.head + index]
        is_crash_notice = packets.channel[packet] >= n * n
        if is_crash_notice or (index > 0 and row[system.head + index - 1] == packet):
            continue
        place = first_packet_action(system) + 3 * index
        if faults_used(row, system, 0) < system.duplicates and not is_repeated(row, system, packets, index):
            new = start_successor(row, successors)
            if not insert_packet(new, system.head, system.queued, packets.channel, packet):
                missing.length[0] = max(missing.length[0], len(row) + 1)
            hash = base + hash_item(system.head, packet) + use_fault(new, system, 0)
            sender = packets.channel[packet] // n
            crash = locals.fault[row[sender]]
            if system.partial_sends and may_be_cut(packet, crash, steps, local_packets):
                new[sender] = steps.next[crash + 1]  # the packet has left, so its step can no longer be cut short
                mark_reached(locals.reached, new[sender])
                hash += hash_item(sender, new[sender]) - hash_item(sender, row[sender])
            add_successor(successors, hash, number, (place + 1) * MAX_ALTERNATIVES)
        if faults_used(row, system, 1) < system.losses:
            new = start_without_packet(row, system.head + index, successors)
            hash = base - hash_item(system.head, packet) + use_fault(new, system, 1)
            add_successor(successors, hash, number, (place + 2) * MAX_ALTERNATIVES)


@kernel
def first_packet_action(system):
    """Return the action index of the first packet's receipt."""
    return system.processes * system.width + 3 * system.processes + 1


@inlined
def expand_state(
    row, number, pasts, sends, held, locals, packets, steps, known_steps, send_steps, local_packets, joints,
    joint_steps, system, script, missing, found, scratch, successors,
):  # fmt: skip
    """Add all successors of the state `row`, whose number is `number`, to `successors`. If local steps are missing or
    the state vector is too short, add nothing and return False."""
    count = 0
    while system.head + count < len(row) and row[system.head + count] != 0:
        count += 1
    complete = look_up_receives(row, count, system, packets, known_steps, missing, scratch.status)
    sends_complete, may_send = look_up_sends(row, system, locals, missing)
    others_complete = True
    if not system.direct or system.has_internal:
        others_complete = look_up_others(row, system, locals, joints, missing)
    if system.reports_recoveries and not report_recoveries(row, system, locals, known_steps, missing):
        return False
    if not (complete and sends_complete and others_complete):
        return False
    first = successors.size[0]
    for index in range(count):
        prefetch(locals.reached, steps.next[max(scratch.status[index], 0)])
        if scratch.status[index] == WAITS_NEEDLESSLY:
            record_bits(found, NEEDLESS_DELAY, number, -1)
    if not system.direct:
        for process in range(system.processes):
            record_bits(found, locals.flags[row[process]] & NEEDLESS_DELAY, number, -1)
    receivable = select_receives(row, count, system, packets, scratch.status, scratch.allowed)
    is_stuck = receivable == 0 and (count > 0 or not system.direct)
    is_stuck = is_stuck and not has_spontaneous_step(row, system, locals, steps.flags, joints)
    is_stuck = is_stuck and has_undelivered(row, system, pasts, locals)
    base = hash_state(row, system.head)
    add_receives(
        row, number, count, base, system, script, pasts, sends, held, locals, packets, steps, local_packets, missing,
        found, scratch, successors,
    )  # fmt: skip
    received = successors.size[0]
    if may_send and not add_sends(
        row, number, base, system, script, pasts, locals, packets, steps, known_steps, send_steps, local_packets,
        missing, found, successors,
    ):  # fmt: skip
        successors.size[0] = first
        return False
    will_send = len(script.on) > 0 and successors.size[0] > received  # a scripted send is sure to happen
    if is_stuck and not will_send:
        record_bits(found, DEADLOCK, number, -1)
    if not system.direct or system.head > system.processes or system.has_internal:
        add_others(
            row, number, count, base, system, locals, packets, steps, local_packets, joints, joint_steps, missing,
            found, successors,
        )  # fmt: skip
    if missing.length[0] > 0:
        successors.size[0] = first
        return False
    return True


@kernel
def expand_states(
    even, odd, numbers, begin, end, pasts, sends, held, locals, packets, steps, known_steps, send_steps, local_packets,
    joints, joint_steps, system, script, missing, found, scratch, successors,
):  # fmt: skip
    """Expand the states `numbers[begin:end]`; list in `missing.rows` those that need steps not computed yet.

    The states lie in two arrays, the halves of a level: state 2 i is even[i], and 2 i + 1 is odd[i].
    """
    is_cached = len(known_steps.keys) <= CACHED_SLOTS
    for place in range(begin, end):
        later = numbers[min(place + 16, end - 1)]
        prefetch(even if later & 1 == 0 else odd, later >> 1)
        if not is_cached:
            soon = numbers[min(place + 8, end - 1)]
            prefetch_look_ups((even if soon & 1 == 0 else odd)[soon >> 1], system, locals, packets.to, known_steps)
            soon = numbers[min(place + 3, end - 1)]
            prefetch_steps((even if soon & 1 == 0 else odd)[soon >> 1], system, packets.to, known_steps, steps)
        number = numbers[place]
        row = even[number >> 1] if number & 1 == 0 else odd[number >> 1]
        if not expand_state(
            row, number, pasts, sends, held, locals, packets, steps, known_steps, send_steps, local_packets, joints,
            joint_steps, system, script, missing, found, scratch, successors,
        ):  # fmt: skip
            missing.rows[missing.row_count[0]] = number
            missing.row_count[0] += 1


@kernel
def walk_at_random(
    row, path, length, random, pasts, sends, held, locals, packets, steps, known_steps, send_steps, local_packets,
    joints, joint_steps, system, script, missing, found, scratch, successors, budget,
):  # fmt: skip
    """Take uniformly random steps, updating `row` and appending the actions to `path`; return whether the walk ended.

    Stops at a state without successors, a missing local step or a new violation, or after `budget` steps. `random` is
    the state of a 64-bit xorshift generator, never 0.
    """
    known = found.mask[0]
    for _ in range(budget):
        successors.size[0] = 0
        if not expand_state(
            row, 0, pasts, sends, held, locals, packets, steps, known_steps, send_steps, local_packets, joints,
            joint_steps, system, script, missing, found, scratch, successors,
        ):  # fmt: skip
            missing.row_count[0] = 1
            return False
        if found.mask[0] != known:
            return False
        if successors.size[0] == 0 or length[0] == len(path):
            return True
        random[0] ^= random[0] << np.uint64(13)
        random[0] ^= random[0] >> np.uint64(7)
        random[0] ^= random[0] << np.uint64(17)
        chosen = np.int64(random[0] % np.uint64(successors.size[0]))
        for place in range(len(row)):
            row[place] = successors.row[chosen, place]
        path[length[0]] = successors.action[chosen]
        length[0] += 1
    return False
