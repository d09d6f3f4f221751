"""Kernels that turn the model's reaction to an event into a checked *local step*, which all global states then reuse.

The model knows nothing of causality. It says, for example, "on this packet I go to state s and deliver m". `build_step`
adds the process's causal past: it sets the bit CAUSAL_ORDER in `flags` if a message that must precede m is undelivered,
extends the past by the delivery, and stores the new local state and the transmitted packets.

The arguments are tables (see `tables`). The model's side: `answers` has one entry for each *alternative* (possible
reaction), which points into `delivered` for its `messages` and into `copied` for its packets (`copies`). The engine's
side: `steps`, `locals`, `packets`, `pasts`, `sends`, and `held`, the messages received but not delivered. A *signal* is
a packet without an application message. `protocol` has the side tables of `protocol_tables`.
"""

# mypy: disable-error-code="no-untyped-def"

from __future__ import annotations

from typing import NamedTuple

import numpy as np

from precede.checker.support.native.kernels import inlined, kernel
from .causal_pasts import (
    has_happened,
    intern_past,
    intern_send,
    is_deliverable,
    is_delivered,
    past_after_delivery,
    past_after_internal,
    past_after_send,
)
from .interning import intern_local, intern_packet, update_held
from .local_checks import (
    CAUSAL_ORDER,
    FAILED,
    INTEGRITY,
    NEEDLESS_DELAY,
    check_packet_facts,
    check_state_facts,
    delays_needlessly,
)
from .message_lookup import find_event, matches_id
from .protocol_tables import (
    ATOMIC,
    OPTIONAL,
    RAISES,
    find_stored,
    intern_events,
    prepend_packets,
    replace_tail,
    store_events,
    stored_of,
    tail_of,
)
from .step_prefetching import prefetch_entries
from .tables import COPY_COUNT, CRASHED_ID, DELIVERY_COUNT, DEPENDS, FIRST_COPY, FIRST_DELIVERY, MORE, STATE, Array

NEGATIVE_INDICES = False

WAITS = -1
WAITS_NEEDLESSLY = -2
"""Stored in place of a step number when the model makes a packet wait."""

UNKNOWN = -1
REQUESTED = -2
NONE = -3
"""Values of `LocalStates.sends`, `internal` and `fault` that are not step numbers."""

IN_ORDER = -2
"""In the column DEPENDS: the order is causal, and the step's deliveries are added to the process's timeline."""

SIMULTANEOUS = 1
"""In `Timelines.depends` of such a delivery: it is made atomically with the one before it."""

SENDING = 0
RECEIVING = 1
INTERNAL = 2

UNKNOWN_MESSAGE = 1
UNKNOWN_EVENT = 2
OTHER_DESTINATIONS = 3
NOT_ADDRESSED = 4
"""Codes of `StepRules.error`."""


class StepRules(NamedTuple):
    """The settings needed to build a local step."""

    dest_bits: Array  # each destination set as a bit mask
    per_process: int  # the most messages of one sender
    judge_facts: bool  # whether to check Minimality
    has_internal: bool
    takes_own: bool  # a sender receives its own copy within the send
    error: Array  # the code and the process of a model error; code 0 for none


class Copies(NamedTuple):
    """The packets that the model transmits: sender, receiver and message (-1 for a signal)."""

    sender: Array
    to: Array
    message: Array
    size: Array


@kernel
def is_addressed(rules, sends, event, process):
    """Return whether the message of `event` is addressed to this process."""
    return (rules.dest_bits[sends.dests[event]] >> np.uint64(process)) & np.uint64(1) != np.uint64(0)


class StepBatch(NamedTuple):
    """A batch of local steps to build, one entry for each call of the model."""

    local: Array  # the local state before the step
    hand: Array  # the send event of the received message, or 0
    kind: Array  # SENDING, RECEIVING or INTERNAL
    dests: Array  # the destination set of a send
    answer: Array  # the call's first alternative in `CallResults`, or -1
    past_slot: Array  # scratch of `step_prefetching`: where the step's new past is predicted to be in the hash index
    local_slot: Array  # the same for its new local state
    result: Array  # output: the first step built, WAITS or WAITS_NEEDLESSLY


@kernel
def resolve_batch(copy, pasts, sends, held, items, past, current, stored, incoming, messages, rules, protocol):
    """Return the list of the send events in a copy's control information. Unknown messages are mere names."""
    count = 0
    for place in range(protocol.first_named[copy], protocol.first_named[copy + 1]):
        message = protocol.named[place]
        event = find_event(pasts, sends, held, items, past, current, messages, message, rules, np.bool_(False))
        if event <= 0:
            event = find_stored(sends, held, stored, incoming, messages, message, rules.dest_bits, pasts.owner[past])
        protocol.events[count] = event
        count += 1
    return intern_events(held, protocol.events, count)


@inlined
def build_step(
    local, current, incoming, kind, answer, pasts, sends, timelines, held, locals, packets, answers, delivered,
    messages, copied, copies, steps, local_packets, rules, state_facts, packet_facts, protocol,
):  # fmt: skip
    """Build the step from `local` for the alternative `answer` of a model call; return whether another follows.

    `current` is the send event of the message sent or received, or 0; `incoming` lists the other messages in the
    received packet. The function extends the causal past by the step's event, checks and applies each delivery, interns
    the packets, updates the held messages, then interns the new local state.
    """
    per_process = rules.per_process
    past = locals.past[local]
    owner = pasts.owner[past]
    depends = answers.rows[answer, DEPENDS]
    marks = protocol.kinds[answer] if answer < len(protocol.kinds) else 0
    flags = marks & OPTIONAL
    if depends > 0 and not has_happened(depends, timelines.length[pasts.timeline[past]]):
        rules.error[0] = UNKNOWN_EVENT
        rules.error[1] = owner
        depends = 0
    if kind == SENDING:
        past = past_after_send(pasts, sends, timelines, rules.dest_bits, per_process, past, current)
    elif kind == INTERNAL and depends >= 0:
        past = past_after_internal(pasts, timelines, sends, per_process, past, depends)
    items = locals.held[local]
    stored = stored_of(held, items) if protocol.forwards else 0
    first = answers.rows[answer, FIRST_DELIVERY]
    unchecked = 0  # the deliveries of an atomic step are checked when all are made
    for place in range(first, first + answers.rows[answer, DELIVERY_COUNT]):
        message = delivered.items[place]
        event = find_event(pasts, sends, held, items, past, current, messages, message, rules, kind != SENDING)
        if event <= 0 and protocol.forwards:
            event = find_stored(sends, held, stored, incoming, messages, message, rules.dest_bits, owner) or event
            protocol.delivers_stored[0] = 1
        if event <= 0:
            rules.error[0] = UNKNOWN_MESSAGE if event == 0 else OTHER_DESTINATIONS
            rules.error[1] = owner
            continue
        is_stray = (rules.dest_bits[sends.dests[event]] >> np.uint64(owner)) & np.uint64(1) == np.uint64(0)
        if is_stray and sends.number[event] > locals.earlier[local]:
            rules.error[0] = NOT_ADDRESSED
            rules.error[1] = owner
        if is_stray or is_delivered(pasts, sends, per_process, past, event):
            flags |= INTEGRITY
        elif marks & ATOMIC:
            protocol.events[unchecked] = event
            unchecked += 1
        elif not is_deliverable(pasts, sends, past, event):
            flags |= CAUSAL_ORDER
        own = 0 if depends == IN_ORDER else -1 if kind == SENDING else depends
        if depends == IN_ORDER and marks & ATOMIC and place > first:
            own = SIMULTANEOUS
        past = past_after_delivery(pasts, sends, timelines, rules.dest_bits, per_process, past, event, own)
    for index in range(unchecked):
        if not is_deliverable(pasts, sends, past, protocol.events[index]):
            flags |= CAUSAL_ORDER
    step = steps.size[0]
    steps.first[step] = local_packets.size[0]
    first_copy, copy_count = answers.rows[answer, FIRST_COPY], answers.rows[answer, COPY_COUNT]
    steps.length[step] = copy_count
    for place in range(first_copy, first_copy + copy_count):
        copy = copied.items[place]
        message = copies.message[copy]
        event = 0
        if message >= 0:
            event = find_event(
                pasts, sends, held, locals.held[local], past, current, messages, message, rules, np.bool_(False)
            )
            if event <= 0 and protocol.forwards:
                event = find_stored(sends, held, stored, incoming, messages, message, rules.dest_bits, owner) or event
            if event <= 0:
                rules.error[0] = UNKNOWN_MESSAGE if event == 0 else OTHER_DESTINATIONS
                rules.error[1] = owner
                event = 0
        batch = 0
        if protocol.forwards:
            batch = resolve_batch(
                copy, pasts, sends, held, locals.held[local], past, current, stored, incoming, messages, rules, protocol
            )
        size = packets.size[0]
        packet = intern_packet(
            packets, sends, per_process, pasts.newest.shape[1], event, copy, copies.sender[copy], copies.to[copy],
            protocol.carried, batch,
        )  # fmt: skip
        if rules.judge_facts and packets.size[0] > size and event > 0:
            packets.flags[packet] = check_packet_facts(pasts, sends, rules.dest_bits, packet_facts, packet, packets)
        flags |= packets.flags[packet]
        local_packets.items[local_packets.size[0]] = packet
        local_packets.size[0] += 1
    added = 0
    arrives = kind == RECEIVING or (kind == SENDING and rules.takes_own)
    if arrives and kind == SENDING:
        for place in range(first_copy, first_copy + copy_count):
            copy = copied.items[place]
            message = copies.message[copy]
            if copies.to[copy] == owner and message >= 0 and matches_id(sends, current, messages, message):
                arrives = False  # the own copy stays in transit
    if arrives and current > 0 and is_addressed(rules, sends, current, owner):
        added = current
    if items != 0 or (added > 0 and not is_delivered(pasts, sends, per_process, past, added)):
        items = update_held(held, pasts, sends, per_process, items, past, added)
    if protocol.forwards or protocol.partial_sends:
        tail = 0
        if protocol.forwards:
            relayed = current if current != added else 0
            tail = store_events(held, pasts, sends, past, stored, incoming, relayed, protocol.events)
        if protocol.partial_sends:
            tail = prepend_packets(
                held, packets, local_packets.items, steps.first[step], local_packets.size[0], pasts.newest.shape[1],
                tail,
            )  # fmt: skip
        items = replace_tail(held, items, tail, protocol.events)
    size = locals.size[0]
    new = intern_local(locals, pasts, sends, answers.rows[answer, STATE], past, items, locals.earlier[local])
    if locals.size[0] > size:
        if rules.judge_facts:
            locals.flags[new] = check_state_facts(pasts, sends, state_facts, new, locals)
        if not rules.has_internal and delays_needlessly(
            pasts, sends, held, locals, new, answers, -1, delivered, messages
        ):
            locals.flags[new] |= NEEDLESS_DELAY
    flags |= locals.flags[new]
    more = answers.rows[answer, MORE] != 0
    steps.next[step] = new
    steps.flags[step] = flags
    steps.alternative[step] = step + 1 if more else -1
    steps.size[0] = step + 1
    return more


@kernel
def add_silent_step(steps, local_packets, after, flags):
    """Store a step without alternatives that leads to the local state `after` and transmits nothing."""
    step = steps.size[0]
    steps.next[step] = after
    steps.flags[step] = flags
    steps.alternative[step] = -1
    steps.first[step] = local_packets.size[0]
    steps.length[step] = 0
    steps.size[0] = step + 1


@kernel
def intern_start(model, process, pasts, sends, locals, rules, state_facts):
    """Intern the initial local state of a process. Initial states must be interned before all others."""
    new = pasts.size[0]
    pasts.owner[new] = process
    pasts.timeline[new] = 0
    pasts.newest[new] = 0
    pasts.own[new] = 0
    pasts.known[new] = 0
    pasts.cover[new] = 0
    past = intern_past(pasts)
    local = intern_local(locals, pasts, sends, model, past, 0, 0)
    if rules.judge_facts:
        locals.flags[local] = check_state_facts(pasts, sends, state_facts, local, locals)
    locals.reached[local] = 1
    return local


@kernel
def build_steps(
    work, incoming, begin, end, pasts, sends, timelines, held, locals, packets, answers, delivered, messages, copied,
    copies, steps, local_packets, rules, state_facts, packet_facts, protocol,
):  # fmt: skip
    """Build the steps of the entries `begin` to `end - 1` of `work`, with all their alternatives.

    `incoming` is empty, or has for each entry the list of the messages that the received packet carries.
    """
    for index in range(begin, end):
        prefetch_entries(
            work, index, end, pasts, sends, locals, packets, answers, delivered, copied, state_facts, rules.per_process
        )
        answer = work.answer[index]
        if answer < 0:
            continue
        local = work.local[index]
        work.result[index] = steps.size[0]
        if answer < len(protocol.kinds) and protocol.kinds[answer] & RAISES != 0:
            add_silent_step(steps, local_packets, local, FAILED)
            continue
        more = True
        while more:
            current = work.hand[index]
            if work.kind[index] == SENDING:
                current = np.int64(
                    intern_send(
                        pasts, sends, timelines, locals.past[local], work.dests[index],
                        answers.rows[answer, DEPENDS], locals.earlier[local],
                    )
                )  # fmt: skip
            more = build_step(
                local, current, incoming[index] if len(incoming) > 0 else 0, work.kind[index], answer, pasts, sends,
                timelines, held, locals, packets, answers, delivered, messages, copied, copies, steps, local_packets,
                rules, state_facts, packet_facts, protocol,
            )  # fmt: skip
            answer += 1


@kernel
def flag_needless_delays(wanted, internal_answers, pasts, sends, held, locals, answers, delivered, messages):
    """Flag the local states that hold back a message needlessly, now that their internal steps are known."""
    for index in range(len(wanted)):
        local = wanted[index]
        answer = internal_answers[index]
        if delays_needlessly(pasts, sends, held, locals, local, answers, answer, delivered, messages):
            locals.flags[local] |= NEEDLESS_DELAY


@kernel
def build_fault_steps(
    wanted, starts, survivors, may_duplicate, pasts, sends, held, locals, packets, steps, local_packets, rules,
    state_facts, protocol,
):  # fmt: skip
    """Build the step in which each local state crashes, or restarts in its model state from `starts`.

    If the model recovers, `survivors` has the model state that survives the crash of each local state; CRASHED_ID if
    `recover` raises, which makes the restart fail. The packets of a crash are those that it may cut off, negated, and
    then the crash notices. If it may cut off any, and packets may be duplicated (`may_duplicate`), the next step leads
    to the same local state with nothing left to cut off.
    """
    n = pasts.newest.shape[1]
    for index in range(len(wanted)):
        local = wanted[index]
        past, items, earlier = locals.past[local], np.int64(locals.held[local]), np.int64(locals.earlier[local])
        owner = pasts.owner[past]
        step = steps.size[0]
        locals.fault[local] = step
        steps.first[step] = local_packets.size[0]
        if locals.model[local] == CRASHED_ID and protocol.recovers and earlier == CRASHED_ID:
            add_silent_step(steps, local_packets, local, FAILED)
            continue
        if locals.model[local] == CRASHED_ID:
            start = earlier if protocol.recovers else starts[owner]
            new = intern_local(locals, pasts, sends, start, past, items, 0 if protocol.recovers else locals.sent[local])
            if rules.judge_facts:
                locals.flags[new] = check_state_facts(pasts, sends, state_facts, new, locals)
        else:
            item = tail_of(held, items)
            while item > 0 and held.event[item] < 0:
                local_packets.items[local_packets.size[0]] = held.event[item]
                local_packets.size[0] += 1
                item = held.rest[item]
            for to in range(protocol.notices.shape[1]):
                if to != owner:  # the sender n + owner gives the notice a channel of its own
                    local_packets.items[local_packets.size[0]] = intern_packet(
                        packets, sends, rules.per_process, n, 0, protocol.notices[owner, to], n + owner, to,
                        protocol.carried, 0,
                    )  # fmt: skip
                    local_packets.size[0] += 1
            stored = 0
            if protocol.recovers:
                stored = store_events(held, pasts, sends, past, items, item, 0, protocol.events)
                earlier = survivors[index]
            new = intern_local(locals, pasts, sends, np.int32(CRASHED_ID), past, -stored, earlier)
        steps.next[step] = new
        steps.flags[step] = locals.flags[new]
        steps.alternative[step] = -1
        steps.length[step] = local_packets.size[0] - steps.first[step]
        steps.size[0] = step + 1
        if may_duplicate and steps.length[step] > 0 and local_packets.items[steps.first[step]] < 0:
            settled = replace_tail(held, items, stored_of(held, items), protocol.events)
            new = intern_local(locals, pasts, sends, locals.model[local], past, settled, locals.earlier[local])
            locals.flags[new] |= locals.flags[local]
            add_silent_step(steps, local_packets, new, 0)


@kernel
def build_joint_steps(
    wanted, answers, joints, joint_steps, states, more, pasts, sends, held, locals, rules, state_facts, protocol
):  # fmt: skip
    """Build the joint steps of the joint states `wanted`. `answers` has their first indices in `states`, or -1."""
    for index in range(len(wanted)):
        joint = wanted[index]
        answer = answers[index]
        joints.first[joint] = joint_steps.size[0] if answer >= 0 else NONE
        while answer >= 0:
            step = joint_steps.size[0]
            joint_steps.flags[step] = 0
            for process in range(states.shape[1]):
                local = joints.locals[joint, process]
                items = np.int64(locals.held[local])
                if protocol.partial_sends:  # the packets of the step before can no longer be cut off
                    items = replace_tail(held, items, stored_of(held, items), protocol.events)
                size = locals.size[0]
                new = intern_local(
                    locals, pasts, sends, states[answer, process], locals.past[local], items, locals.earlier[local]
                )
                if locals.size[0] > size and rules.judge_facts:
                    locals.flags[new] = check_state_facts(pasts, sends, state_facts, new, locals)
                joint_steps.next[step, process] = new
                joint_steps.flags[step] |= locals.flags[new]
            joint_steps.more[step] = more[answer]
            joint_steps.size[0] = step + 1
            answer = answer + 1 if more[answer] != 0 else -1
