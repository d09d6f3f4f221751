"""Kernels that turn the model's reaction to an event into a checked local step, which all global states then reuse.

The model knows nothing of causality. It says, for example, "on this packet I go to state s and deliver m". `build_step`
adds the process's causal past: it sets the bit CAUSAL_ORDER in `flags` if a message that must precede m is undelivered,
extends the past by the delivery, and stores the new local state and the transmitted packets.

In the arguments, `local` is the local state before the step, and `past` its past as far as the step has extended it.
`current` is the send event of the message being sent or received, and `incoming` lists those that its packet carries.
Whatever depends on `protocol` serves features that few models use (`protocol_tables`).

A local state's held messages are a linked list of send events (`items`). With those features, the list ends not in 0
but in the negated number of a second list, its tail. That has the packets of the last step, negated, which a crash
may cut off, and then the stored messages. So 7, 4, -9 holds the events 7 and 4, and has list 9 as its tail.
"""

# mypy: disable-error-code="no-any-return"

from precede.checker.support.native.arrays import Int32s, Int64s
from precede.checker.support.native.kernels import inlined, kernel
from ..checks.local_checks import (
    CAUSAL_ORDER,
    FAILED,
    FIFO_ORDER,
    INTEGRITY,
    NEEDLESS_DELAY,
    check_packet_facts,
    check_state_facts,
    delays_needlessly,
)
from ..storage.interning import intern_events, intern_local, intern_packet, update_held
from ..storage.settings import StepRules
from ..storage.step_tables import NO_ANSWER, ModelTables, ProtocolTables, StepBatch
from ..storage.tables import (
    COPY_COUNT,
    CRASHED_ID,
    DELIVERY_COUNT,
    DEPENDS,
    FIRST_COPY,
    FIRST_DELIVERY,
    MORE,
    NONE,
    STATE,
    FactMasks,
    Pool,
    SpaceTables,
)
from .causal_pasts import (
    has_happened,
    intern_past,
    intern_send,
    is_addressed,
    is_deliverable,
    is_delivered,
    is_next_of_sender,
    past_after_delivery,
    past_after_internal,
    past_after_receipt,
    past_after_send,
)
from .message_lookup import find_event, matches_id
from .protocol_tables import (
    ATOMIC,
    OPTIONAL,
    RAISES,
    find_stored,
    prepend_packets,
    replace_tail,
    store_events,
    stored_of,
    tail_of,
)
from .step_prefetching import prefetch_entries

NEGATIVE_INDICES = False

WAITS = -1
WAITS_NEEDLESSLY = -2
"""In place of a step number when the model makes a packet wait; needlessly if causal order allows its delivery."""

IN_ORDER = -2
"""In the column DEPENDS: the order is causal, and the step's deliveries are added to the process's timeline."""

SIMULTANEOUS = 1
"""In `Timelines.depends` of such a delivery: it is made atomically with the one before it."""

SENDING = 0
RECEIVING = 1
INTERNAL = 2
"""The kinds of local steps."""

UNKNOWN_MESSAGE = 1
UNKNOWN_EVENT = 2
OTHER_DESTINATIONS = 3
NOT_ADDRESSED = 4
"""Codes of `StepRules.error`."""

NO_EVENT = EMPTY_LIST = 0
NOT_DELIVERING = IS_LAST = False
"""For the parameters `delivers` of `find_event` and `has_more` of `commit_step`; kernels take no keywords."""


@inlined
def report_error(rules: StepRules, code: int, process: int) -> None:
    """Record that the model has broken its contract at a process. Python raises the error after the kernel."""
    rules.error[0] = code
    rules.error[1] = process


@inlined
def report_unknown_message(rules: StepRules, result: int, process: int) -> None:
    """Record that `find_event` has failed: with the `result` 0 for an unknown message, else for wrong destinations."""
    report_error(rules, UNKNOWN_MESSAGE if result == 0 else OTHER_DESTINATIONS, process)


@inlined
def kind_bits(protocol: ProtocolTables, answer: int) -> int:
    """Return the bits of an alternative: ATOMIC (it delivers a set at once), OPTIONAL (it need never be taken) and
    RAISES (the call has raised an exception)."""
    return protocol.kinds[answer] if answer < len(protocol.kinds) else 0


@kernel
def find_stored_by(space: SpaceTables, model: ModelTables, message: int, local: int, incoming: int) -> int:
    """Return the send that `message` means among those that `local` has stored or the list `incoming` has; else 0."""
    stored, owner = stored_of(space.held, space.locals.held[local]), space.pasts.owner[space.locals.past[local]]
    return find_stored(space, model.messages, message, stored, incoming, owner)


@kernel
def list_carried(
    space: SpaceTables, model: ModelTables, copy: int, local: int, past: int, current: int, incoming: int
) -> int:
    """Return the list of the send events that a copy carries. A message that the process does not have is left out."""
    protocol, count = model.protocol, 0
    for place in range(protocol.first_named[copy], protocol.first_named[copy + 1]):
        message = protocol.named[place]
        event = find_event(space, model.messages, message, past, space.locals.held[local], current, NOT_DELIVERING)
        protocol.events[count] = event if event > 0 else find_stored_by(space, model, message, local, incoming)
        count += 1
    return intern_events(space.held, protocol.events, count)


@inlined
def delivery_dependency(depends: int, kind: int, is_simultaneous: bool) -> int:
    """Return the entry of `Timelines.depends` for a delivery; -1 if the delivery is not added to the timeline.

    Under semantic order that is `depends`, the event on which the step depends. With IN_ORDER it only says whether the
    delivery is simultaneous with the previous delivery.
    """
    if depends == IN_ORDER:
        return SIMULTANEOUS if is_simultaneous else 0
    return -1 if kind == SENDING else depends  # the dependency of a sending step belongs to its send


@inlined
def check_order(space: SpaceTables, past: int, event: int) -> int:
    """Return the properties of order that the owner of `past` violates if it delivers the message of `event`."""
    flags = 0 if is_deliverable(space.pasts, space.sends, past, event) else CAUSAL_ORDER
    if space.rules.checks_fifo and not is_next_of_sender(
        space.pasts, space.sends, space.rules.per_process, past, event
    ):
        flags |= FIFO_ORDER
    return flags


@inlined
def apply_deliveries(
    space: SpaceTables,
    model: ModelTables,
    local: int,
    past: int,
    current: int,
    incoming: int,
    kind: int,
    answer: int,
    depends: int,
) -> tuple[int, int]:
    """Check the deliveries of a step, and add them to `past`. Return the new past and the violated properties."""
    pasts, sends, rules, protocol = space.pasts, space.sends, space.rules, model.protocol
    owner, flags = pasts.owner[past], 0
    is_atomic = kind_bits(protocol, answer) & ATOMIC != 0
    unchecked = 0  # the deliveries of an atomic step are checked when all are made
    first = model.answers.rows[answer, FIRST_DELIVERY]
    for place in range(first, first + model.answers.rows[answer, DELIVERY_COUNT]):
        message = model.delivered.items[place]
        event = find_event(space, model.messages, message, past, space.locals.held[local], current, kind != SENDING)
        if event <= 0 and protocol.forwards:
            event = find_stored_by(space, model, message, local, incoming) or event
            protocol.delivers_stored[0] = 1
        if event <= 0:
            report_unknown_message(rules, event, owner)
            continue
        is_stray = not is_addressed(rules, sends, event, owner)
        if is_stray and sends.number[event] > space.locals.earlier[local]:  # else a restart may have confused it
            report_error(rules, NOT_ADDRESSED, owner)
        if is_stray or is_delivered(pasts, sends, rules.per_process, past, event):
            flags |= INTEGRITY
        elif is_atomic:
            protocol.events[unchecked] = event
            unchecked += 1
        else:
            flags |= check_order(space, past, event)
        past = past_after_delivery(space, past, event, delivery_dependency(depends, kind, is_atomic and place > first))
    for index in range(unchecked):
        flags |= check_order(space, past, protocol.events[index])
    return past, flags


@inlined
def append_packet(local_packets: Pool, packet: int) -> None:
    """Add a packet to those of the step that is being built."""
    local_packets.items[local_packets.size[0]] = packet
    local_packets.size[0] += 1


@inlined
def add_packets(
    space: SpaceTables, model: ModelTables, local: int, past: int, current: int, incoming: int, answer: int
) -> int:
    """Intern and append the packets that a step transmits. Return the properties that they violate."""
    packets, copies, protocol, flags = space.packets, model.copies, model.protocol, 0
    first = model.answers.rows[answer, FIRST_COPY]
    for place in range(first, first + model.answers.rows[answer, COPY_COUNT]):
        copy = model.copied.items[place]
        message, event = copies.message[copy], 0
        if message >= 0:
            event = find_event(space, model.messages, message, past, space.locals.held[local], current, NOT_DELIVERING)
            if event <= 0 and protocol.forwards:
                event = find_stored_by(space, model, message, local, incoming) or event
            if event <= 0:
                report_unknown_message(space.rules, event, space.pasts.owner[past])
                event = 0
        carried = list_carried(space, model, copy, local, past, current, incoming) if protocol.forwards else 0
        first_new = packets.size[0]
        packet = intern_packet(space, event, copy, copies.sender[copy], copies.to[copy], protocol.carried, carried)
        if space.rules.judge_facts and packet >= first_new and event > 0:
            packets.flags[packet] = check_packet_facts(space, model.packet_facts, packet)
        flags |= packets.flags[packet]
        append_packet(space.local_packets, packet)
    return flags


@inlined
def arrives_in_step(space: SpaceTables, model: ModelTables, owner: int, current: int, kind: int, answer: int) -> bool:
    """Return whether the message `current` reaches `owner` in a step: by its receipt, or as the sender's own copy."""
    if current == 0 or not is_addressed(space.rules, space.sends, current, owner):
        return False
    if kind != SENDING or not space.rules.takes_own:
        return kind == RECEIVING
    first = model.answers.rows[answer, FIRST_COPY]
    for place in range(first, first + model.answers.rows[answer, COPY_COUNT]):
        copy = model.copied.items[place]
        to, message = model.copies.to[copy], model.copies.message[copy]
        if to == owner and message >= 0 and matches_id(space.sends, current, model.messages, message):
            return False  # the own copy stays in transit
    return True


@inlined
def held_after_step(
    space: SpaceTables,
    model: ModelTables,
    local: int,
    past: int,
    current: int,
    incoming: int,
    arrived: int,
    first_packet: int,
) -> int:
    """Return the linked list of the messages that have arrived but are undelivered after a step.

    The list's tail (see the top of this file) is updated too. `arrived` is the message that reaches the process, or 0.
    The step's packets begin at `first_packet`.
    """
    protocol, items, per_process = model.protocol, space.locals.held[local], space.rules.per_process
    if items != 0 or (arrived > 0 and not is_delivered(space.pasts, space.sends, per_process, past, arrived)):
        items = update_held(space, items, past, arrived, protocol.events)
    if not protocol.forwards and not protocol.partial_sends:
        return items
    tail = 0
    if protocol.forwards:
        stored = stored_of(space.held, space.locals.held[local])
        relayed = current if current != arrived else 0
        tail = store_events(space, past, stored, incoming, relayed, protocol.events)
    if protocol.partial_sends:
        tail = prepend_packets(space, first_packet, space.local_packets.size[0], tail)
    return replace_tail(space.held, items, tail, protocol.events)


@inlined
def commit_step(space: SpaceTables, after: int, flags: int, first_packet: int, has_more: bool) -> None:
    """Store a step to the local state `after`. Its packets are those appended since `first_packet`."""
    steps = space.steps
    step = steps.size[0]
    steps.next[step] = after
    steps.flags[step] = flags
    steps.alternative[step] = step + 1 if has_more else -1
    steps.first[step] = first_packet
    steps.length[step] = space.local_packets.size[0] - first_packet
    steps.size[0] = step + 1


@inlined
def build_step(
    space: SpaceTables, model: ModelTables, local: int, current: int, incoming: int, kind: int, answer: int
) -> bool:
    """Build the step from `local` for the alternative `answer` of a model call; return whether another follows.

    `current` is the send event of the message sent or received, or 0; `incoming` lists the other messages in the
    received packet.
    """
    pasts, locals, rules, answers = space.pasts, space.locals, space.rules, model.answers
    past = locals.past[local]
    owner = pasts.owner[past]
    depends = answers.rows[answer, DEPENDS]
    if depends > 0 and not has_happened(depends, space.timelines.length[pasts.timeline[past]]):
        report_error(rules, UNKNOWN_EVENT, owner)
        depends = 0  # a kernel cannot raise, so it goes on with a valid value
    if kind == SENDING:
        past = past_after_send(space, past, current)
    elif kind == INTERNAL and depends >= 0:
        past = past_after_internal(space, past, depends)
    elif kind == RECEIVING and rules.learns_on_receipt:
        past = past_after_receipt(space, past, current)
    # The step's effects: its deliveries, its packets, and the messages that the process holds afterwards.
    past, flags = apply_deliveries(space, model, local, past, current, incoming, kind, answer, depends)
    first_packet = space.local_packets.size[0]
    flags |= add_packets(space, model, local, past, current, incoming, answer)
    arrived = current if arrives_in_step(space, model, owner, current, kind, answer) else 0
    items = held_after_step(space, model, local, past, current, incoming, arrived, first_packet)
    first_new = locals.size[0]
    # The properties of the resulting local state are checked only if it is new.
    new = intern_local(space, answers.rows[answer, STATE], past, items, locals.earlier[local])
    if new >= first_new:
        if rules.judge_facts:
            locals.flags[new] = check_state_facts(space, model.state_facts, new)
        if not rules.has_internal and delays_needlessly(space, model, new, NO_ANSWER):  # else: `flag_needless_delays`
            locals.flags[new] |= NEEDLESS_DELAY
    # A search finds a wrong state by the step that leads to it, so the step repeats that state's flags.
    flags |= locals.flags[new] | (kind_bits(model.protocol, answer) & OPTIONAL)
    has_more = answers.rows[answer, MORE] != 0
    commit_step(space, new, flags, first_packet, has_more)
    return has_more


@kernel
def add_silent_step(space: SpaceTables, after: int, flags: int) -> None:
    """Store a step without alternatives that leads to the local state `after` and transmits nothing."""
    commit_step(space, after, flags, space.local_packets.size[0], IS_LAST)


@kernel
def intern_start(space: SpaceTables, state_facts: FactMasks, start: int, process: int) -> int:
    """Intern the initial local state of a process, with the model state `start`.

    Initial states must be interned before all others.
    """
    pasts, locals = space.pasts, space.locals
    new = pasts.size[0]
    pasts.owner[new] = process
    pasts.timeline[new] = 0
    pasts.newest[new] = 0
    pasts.own[new] = 0
    pasts.known[new] = 0
    pasts.cover[new] = 0
    past = intern_past(pasts)
    local = intern_local(space, start, past, EMPTY_LIST, 0)  # 0: no sends before a restart
    if space.rules.judge_facts:
        locals.flags[local] = check_state_facts(space, state_facts, local)
    locals.reached[local] = 1
    return local


@kernel
def build_steps(
    space: SpaceTables, model: ModelTables, work: StepBatch, incoming: Int32s, begin: int, end: int
) -> None:
    """Build the steps of the entries `begin` to `end - 1` of `work`, with all their alternatives.

    `incoming` is empty, or has for each entry the list of the messages that the received packet carries.
    """
    for index in range(begin, end):
        prefetch_entries(space, model, work, index, end)
        answer = work.answer[index]
        if answer < 0:
            continue
        local, kind = work.local[index], work.kind[index]
        work.result[index] = space.steps.size[0]
        if kind_bits(model.protocol, answer) & RAISES != 0:
            add_silent_step(space, local, FAILED)
            continue
        carried = incoming[index] if len(incoming) > 0 else 0
        has_more = True
        while has_more:
            current = work.event[index]
            if kind == SENDING:  # the alternatives may differ in what the send depends on
                past, earlier = space.locals.past[local], space.locals.earlier[local]
                current = intern_send(space, past, work.dests[index], model.answers.rows[answer, DEPENDS], earlier)
            has_more = build_step(space, model, local, current, carried, kind, answer)
            answer += 1


@kernel
def flag_needless_delays(space: SpaceTables, model: ModelTables, wanted: Int32s, internal_answers: Int32s) -> None:
    """Flag the local states that hold back a message needlessly, now that their internal steps are known."""
    for index in range(len(wanted)):
        local = wanted[index]
        if delays_needlessly(space, model, local, internal_answers[index]):
            space.locals.flags[local] |= NEEDLESS_DELAY


@inlined
def without_last_packets(space: SpaceTables, protocol: ProtocolTables, local: int) -> int:
    """Return the list of held messages of a local state, once the packets of its last step can no longer be cut off."""
    items = space.locals.held[local]
    return replace_tail(space.held, items, stored_of(space.held, items), protocol.events)


@kernel
def settle_locals(space: SpaceTables, protocol: ProtocolTables, wanted: Int32s) -> None:
    """Replace each local state by the one in which the packets of its last step can no longer be cut off."""
    locals = space.locals
    for index in range(len(wanted)):
        local = wanted[index]
        items = without_last_packets(space, protocol, local)
        if items != locals.held[local]:
            wanted[index] = intern_local(space, locals.model[local], locals.past[local], items, locals.earlier[local])
            locals.flags[wanted[index]] |= locals.flags[local]


@inlined
def build_restart(space: SpaceTables, model: ModelTables, local: int, start: int) -> None:
    """Build the step in which a crashed local state restarts: in the model state `start`, unless the model recovers."""
    locals = space.locals
    earlier = locals.sent[local]
    if model.protocol.recovers:
        # Such a model keeps its message numbers, so `earlier` need not count its sends before a restart. While it is
        # crashed, that field has the model state that has survived instead.
        start, earlier = locals.earlier[local], 0
        if start == CRASHED_ID:  # `recover` has raised
            add_silent_step(space, local, FAILED)
            return
    new = intern_local(space, start, locals.past[local], locals.held[local], earlier)
    if space.rules.judge_facts:
        locals.flags[new] = check_state_facts(space, model.state_facts, new)
    add_silent_step(space, new, locals.flags[new])


@inlined
def build_crash(space: SpaceTables, protocol: ProtocolTables, local: int, survivor: int) -> None:
    """Build the step in which a local state crashes. If the model recovers, `survivor` is its model state afterwards.

    The packets of the step are those that it may cut off, negated, and then the crash notices. If it may cut off any,
    and packets may be duplicated, a second step follows it: to the live local state with nothing left to cut off.
    """
    locals, held, local_packets = space.locals, space.held, space.local_packets
    past, items, earlier = locals.past[local], locals.held[local], locals.earlier[local]
    owner, first_packet = space.pasts.owner[past], local_packets.size[0]
    # The tail begins with the negated packets of the last step. After the loop, `item` lists the stored messages.
    item = tail_of(held, items)
    while item > 0 and held.event[item] < 0:
        append_packet(local_packets, held.event[item])
        item = held.rest[item]
    may_cut = local_packets.size[0] > first_packet
    for to in range(protocol.notices.shape[1]):
        if to != owner:
            sender = space.system.processes + owner  # which gives the notice a channel of its own
            notice = protocol.notices[owner, to]
            packet = intern_packet(space, NO_EVENT, notice, sender, to, protocol.carried, EMPTY_LIST)
            append_packet(local_packets, packet)
    # A process that recovers keeps its held messages too, as stored ones. `-stored` is a list with only a tail.
    stored = store_events(space, past, items, item, NO_EVENT, protocol.events) if protocol.recovers else EMPTY_LIST
    crashed = intern_local(space, CRASHED_ID, past, -stored, survivor if protocol.recovers else earlier)
    commit_step(space, crashed, locals.flags[crashed], first_packet, IS_LAST)
    if may_cut and space.system.duplicates > 0:
        settled = intern_local(space, locals.model[local], past, without_last_packets(space, protocol, local), earlier)
        locals.flags[settled] |= locals.flags[local]
        add_silent_step(space, settled, 0)


@kernel
def build_fault_steps(
    space: SpaceTables, model: ModelTables, wanted: Int32s, starts: Int32s, survivors: Int32s
) -> None:
    """Build the step in which each local state crashes, or restarts in its model state from `starts`.

    If the model recovers, `survivors` has the model state that survives the crash of each local state; CRASHED_ID if
    `recover` raises, which makes the restart fail.
    """
    locals = space.locals
    for index in range(len(wanted)):
        local = wanted[index]
        locals.fault[local] = space.steps.size[0]
        if locals.model[local] == CRASHED_ID:
            build_restart(space, model, local, starts[space.pasts.owner[locals.past[local]]])
        else:
            build_crash(space, model.protocol, local, survivors[index] if model.protocol.recovers else CRASHED_ID)


@kernel
def build_joint_steps(
    space: SpaceTables, model: ModelTables, wanted: Int64s, answers: Int64s, states: Int32s, more: Int32s
) -> None:
    """Build the joint steps of the joint states `wanted`.

    An alternative is a row of `states`, with the new model state of each process; `more` says whether another follows.
    `answers` has the first alternative of each joint state, or -1.
    """
    locals, joints, joint_steps = space.locals, space.joints, space.joint_steps
    for index in range(len(wanted)):
        joint = wanted[index]
        answer = answers[index]
        joints.first[joint] = joint_steps.size[0] if answer >= 0 else NONE
        while answer >= 0:
            step = joint_steps.size[0]
            joint_steps.flags[step] = 0
            for process in range(states.shape[1]):
                local = joints.locals[joint, process]
                items = locals.held[local]
                if model.protocol.partial_sends:
                    items = without_last_packets(space, model.protocol, local)
                first_new = locals.size[0]
                new = intern_local(space, states[answer, process], locals.past[local], items, locals.earlier[local])
                if new >= first_new and space.rules.judge_facts:
                    locals.flags[new] = check_state_facts(space, model.state_facts, new)
                joint_steps.next[step, process] = new
                joint_steps.flags[step] |= locals.flags[new]
            joint_steps.more[step] = more[answer]
            joint_steps.size[0] = step + 1
            answer = answer + 1 if more[answer] != 0 else -1
