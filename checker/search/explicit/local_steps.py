"""Kernels that turn the model's reaction to an event into a checked *local step*, which all global states then reuse.

The model knows nothing of causality. It says, for example, "on this packet I go to state s and deliver m". `build_step`
adds the process's causal past: it sets the bit CAUSAL_ORDER in `flags` if a message that must precede m is undelivered,
extends the past by the delivery, and stores the new local state and the transmitted packets.

The arguments are tables (see `tables`). The model's side: `answers` has one entry for each *alternative* (possible
reaction), which points into `delivered` for its `messages` and into `copied` for its packets (`copies`). The engine's
side: `steps`, `locals`, `packets`, `pasts`, `sends`, and `held`, the messages received but not delivered. A *signal* is
a packet without an application message.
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
    INTEGRITY,
    NEEDLESS_DELAY,
    check_packet_facts,
    check_state_facts,
    delays_needlessly,
)
from .message_lookup import find_event, matches_id
from .tables import CRASHED_ID, Array

WAITS = -1
WAITS_NEEDLESSLY = -2
"""Stored in place of a step number when the model makes a packet wait."""

UNKNOWN = -1
REQUESTED = -2
NONE = -3
"""Values of `LocalStates.sends`, `internal` and `fault` that are not step numbers."""

IN_ORDER = -2
"""In `CallResults.depends`: the order is causal, and the step's deliveries are added to the process's timeline."""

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
    result: Array  # output: the first step built, WAITS or WAITS_NEEDLESSLY


@inlined
def build_step(
    local, current, kind, answer, pasts, sends, timelines, held, locals, packets, answers, delivered, messages, copied,
    copies, steps, local_packets, rules, state_facts, packet_facts,
):  # fmt: skip
    """Build the step from `local` for the alternative `answer` of a model call; return whether another follows.

    `current` is the send event of the message sent or received, or 0. The function extends the causal past by the
    step's event, checks and applies each delivery, updates the held messages, then interns the new local state and
    packets.
    """
    per_process = rules.per_process
    past = locals.past[local]
    owner = pasts.owner[past]
    depends = answers.depends[answer]
    flags = 0
    if depends > 0 and not has_happened(depends, timelines.length[pasts.timeline[past]]):
        rules.error[0] = UNKNOWN_EVENT
        rules.error[1] = owner
        depends = 0
    if kind == SENDING:
        past = past_after_send(pasts, sends, timelines, rules.dest_bits, per_process, past, current)
    elif kind == INTERNAL and depends >= 0:
        past = past_after_internal(pasts, timelines, sends, per_process, past, depends)
    items = locals.held[local]
    first = answers.first_delivered[answer]
    for place in range(first, first + answers.delivered[answer]):
        message = delivered.items[place]
        event = find_event(pasts, sends, held, items, past, current, messages, message, rules, kind != SENDING)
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
        elif not is_deliverable(pasts, sends, past, event):
            flags |= CAUSAL_ORDER
        own = 0 if depends == IN_ORDER else -1 if kind == SENDING else depends
        past = past_after_delivery(pasts, sends, timelines, rules.dest_bits, per_process, past, event, own)
    added = 0
    arrives = kind == RECEIVING or (kind == SENDING and rules.takes_own)
    if arrives and kind == SENDING:
        for place in range(answers.first[answer], answers.first[answer] + answers.length[answer]):
            copy = copied.items[place]
            message = copies.message[copy]
            if copies.to[copy] == owner and message >= 0 and matches_id(sends, current, messages, message):
                arrives = False  # the own copy stays in transit
    if arrives and current > 0 and is_addressed(rules, sends, current, owner):
        added = current
    if items > 0 or added > 0:
        items = update_held(held, pasts, sends, per_process, items, past, added)
    size = locals.size[0]
    new = intern_local(locals, pasts, sends, answers.state[answer], past, items, locals.earlier[local])
    if locals.size[0] > size:
        if rules.judge_facts:
            locals.flags[new] = check_state_facts(pasts, sends, state_facts, new, locals)
        if not rules.has_internal and delays_needlessly(
            pasts, sends, held, locals, new, answers, -1, delivered, messages
        ):
            locals.flags[new] |= NEEDLESS_DELAY
    flags |= locals.flags[new]
    step = steps.size[0]
    steps.first[step] = local_packets.size[0]
    steps.length[step] = answers.length[answer]
    for place in range(answers.first[answer], answers.first[answer] + answers.length[answer]):
        copy = copied.items[place]
        message = copies.message[copy]
        event = 0
        if message >= 0:
            event = find_event(
                pasts, sends, held, locals.held[local], past, current, messages, message, rules, np.bool_(False)
            )
            if event <= 0:
                rules.error[0] = UNKNOWN_MESSAGE if event == 0 else OTHER_DESTINATIONS
                rules.error[1] = owner
                event = 0
        size = packets.size[0]
        packet = intern_packet(
            packets, sends, per_process, pasts.newest.shape[1], event, copy, copies.sender[copy], copies.to[copy]
        )
        if rules.judge_facts and packets.size[0] > size and event > 0:
            packets.flags[packet] = check_packet_facts(pasts, sends, rules.dest_bits, packet_facts, packet, packets)
        flags |= packets.flags[packet]
        local_packets.items[local_packets.size[0]] = packet
        local_packets.size[0] += 1
    more = answers.more[answer] != 0
    steps.next[step] = new
    steps.flags[step] = flags
    steps.alternative[step] = step + 1 if more else -1
    steps.size[0] = step + 1
    return more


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
    work, begin, end, pasts, sends, timelines, held, locals, packets, answers, delivered, messages, copied, copies,
    steps, local_packets, rules, state_facts, packet_facts,
):  # fmt: skip
    """Build the steps of the entries `begin` to `end - 1` of `work`, with all their alternatives."""
    for index in range(begin, end):
        answer = work.answer[index]
        if answer < 0:
            continue
        local = work.local[index]
        work.result[index] = steps.size[0]
        more = True
        while more:
            current = work.hand[index]
            if work.kind[index] == SENDING:
                current = np.int64(
                    intern_send(
                        pasts, sends, timelines, locals.past[local], work.dests[index],
                        answers.depends[answer], locals.earlier[local],
                    )
                )  # fmt: skip
            more = build_step(
                local, current, work.kind[index], answer, pasts, sends, timelines, held, locals, packets, answers,
                delivered, messages, copied, copies, steps, local_packets, rules, state_facts, packet_facts,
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
def build_fault_steps(wanted, starts, pasts, sends, locals, steps, rules, state_facts):
    """Build the step in which each local state crashes, or restarts in its model state from `starts`."""
    for index in range(len(wanted)):
        local = wanted[index]
        past = locals.past[local]
        if locals.model[local] == CRASHED_ID:
            start = starts[pasts.owner[past]]
            new = intern_local(locals, pasts, sends, start, past, 0, locals.sent[local])
            if rules.judge_facts:
                locals.flags[new] = check_state_facts(pasts, sends, state_facts, new, locals)
        else:
            new = intern_local(locals, pasts, sends, np.int32(CRASHED_ID), past, 0, locals.earlier[local])
        step = steps.size[0]
        steps.next[step] = new
        steps.flags[step] = locals.flags[new]
        steps.alternative[step] = -1
        steps.first[step] = steps.length[step] = 0
        steps.size[0] = step + 1
        locals.fault[local] = step


@kernel
def build_joint_steps(wanted, answers, joints, joint_steps, states, more, pasts, sends, locals, rules, state_facts):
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
                size = locals.size[0]
                new = intern_local(
                    locals, pasts, sends, states[answer, process], locals.past[local], locals.held[local],
                    locals.earlier[local],
                )  # fmt: skip
                if locals.size[0] > size and rules.judge_facts:
                    locals.flags[new] = check_state_facts(pasts, sends, state_facts, new, locals)
                joint_steps.next[step, process] = new
                joint_steps.flags[step] |= locals.flags[new]
            joint_steps.more[step] = more[answer]
            joint_steps.size[0] = step + 1
            answer = answer + 1 if more[answer] != 0 else -1
