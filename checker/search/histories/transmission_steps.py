"""Kernels that apply local steps to knowledge nodes: they update knowledge, and create nodes and parcels.

`take_step` is the centre. Say that a node of Q receives a parcel of P, and answers with an acknowledgement. Q learns
all transmissions that P knew (`learn_receipt`). Its answer is a new transmission with one parcel
(`intern_transmission`). Q's next local state, with the knowledge of both, is the next node (`intern_node`).

`record_violation` gets a step as (node, parcel or 0, next node or NO_STATE), with the number of sends that lead to it,
so that the shortest can be tried first.
"""

# mypy: disable-error-code="no-any-return"

import numpy as np

from precede.checker.support.native.arrays import Int32s
from precede.checker.support.native.kernels import inlined, kernel
from ..explicit.checks.local_checks import NEEDLESS_DELAY
from ..explicit.steps.causal_pasts import is_subset
from ..explicit.steps.local_steps import WAITS_NEEDLESSLY
from ..explicit.storage.allocation import commit_entry
from ..explicit.storage.hashing import mix
from ..explicit.storage.interning import intern_held
from ..explicit.storage.tables import HeldLists, SpaceTables
from .transmission_tables import DUPLICATE, Knowledge, Nodes, TransmissionTables
from .violations import NO_STATE, ViolationLog, record_violation


@kernel
def copy_knowledge(knowledge: Knowledge, known: int) -> int:
    """Write a copy of the entry `known` at index `size`, to be changed and interned."""
    new = knowledge.size[0]
    knowledge.owner[new] = knowledge.owner[known]
    knowledge.received[new] = knowledge.received[known]
    knowledge.faults[new] = knowledge.faults[known]
    for process in range(knowledge.newest.shape[1]):
        knowledge.newest[new, process] = knowledge.newest[known, process]
    return new


@kernel
def intern_knowledge(knowledge: Knowledge) -> int:
    """Intern the knowledge that was written at index `size`, and return its number."""
    new = knowledge.size[0]
    hash = mix(mix(mix(np.uint64(31), knowledge.owner[new]), knowledge.received[new]), knowledge.faults[new])
    for process in range(knowledge.newest.shape[1]):
        hash = mix(hash, knowledge.newest[new, process])
    mask = np.uint64(len(knowledge.table) - 1)
    slot = hash & mask
    while knowledge.table[slot] != 0:
        old = knowledge.table[slot] - 1
        same = knowledge.owner[old] == knowledge.owner[new] and knowledge.received[old] == knowledge.received[new]
        same = same and knowledge.faults[old] == knowledge.faults[new]
        for process in range(knowledge.newest.shape[1]):
            same = same and knowledge.newest[old, process] == knowledge.newest[new, process]
        if same:
            return old
        slot = (slot + np.uint64(1)) & mask
    return commit_entry(knowledge, slot, hash)


@kernel
def insert_received(received: HeldLists, items: int, parcel: int) -> int:
    """Return the descending list `items` with `parcel` inserted.

    A list is the number of its first cell, or 0 if it is empty; a cell has a parcel (`event`) and the `rest`. Lists are
    immutable, so the larger items are put back in front of `parcel` one by one, the smallest first.
    """
    rest = items
    while rest > 0 and received.event[rest] > parcel:
        rest = received.rest[rest]
    result = intern_held(received, parcel, rest)
    front = parcel
    while True:
        next_larger = 0
        item = items
        while item > 0 and received.event[item] > front:
            next_larger = received.event[item]
            item = received.rest[item]
        if next_larger == 0:
            return result
        result = intern_held(received, next_larger, result)
        front = next_larger


@kernel
def has_received(received: HeldLists, items: int, parcel: int) -> bool:
    """Return whether a parcel is in the descending list `items`."""
    while items > 0 and received.event[items] > parcel:
        items = received.rest[items]
    return items > 0 and received.event[items] == parcel


@inlined
def newest_known(net: TransmissionTables, known: int, parcel: int, process: int) -> int:
    """Return the newest transmission of a process that `known` or the parcel (0: none) knows of."""
    knowledge, events = net.knowledge, net.events
    mine = knowledge.newest[known, process]
    if parcel == 0:
        return mine
    event = net.parcels.transmission[parcel]
    theirs = event if process == events.sender[event] else knowledge.newest[events.before[event], process]
    return theirs if events.number[theirs] > events.number[mine] else mine


@kernel
def learn_receipt(net: TransmissionTables, known: int, parcel: int) -> int:
    """Return the receiver's knowledge after a receipt: it gains the parcel and the sender's known transmissions.

    A parcel that it has received before counts as a duplicate.
    """
    knowledge = net.knowledge
    new = copy_knowledge(knowledge, known)
    for process in range(knowledge.newest.shape[1]):
        knowledge.newest[new, process] = newest_known(net, known, parcel, process)
    if has_received(net.received, knowledge.received[known], parcel):
        knowledge.faults[new] += DUPLICATE
    else:
        knowledge.received[new] = insert_received(net.received, knowledge.received[known], parcel)
    return intern_knowledge(knowledge)


@kernel
def learn_transmission(net: TransmissionTables, known: int, event: int) -> int:
    """Return the knowledge of a process just after its own transmission."""
    new = copy_knowledge(net.knowledge, known)
    net.knowledge.newest[new, net.knowledge.owner[known]] = event
    return intern_knowledge(net.knowledge)


@kernel
def intern_transmission(
    net: TransmissionTables, space: SpaceTables, known: int, step: int, is_send: bool, origin: int, received: int
) -> int:
    """Return the number of the transmission by `step` with knowledge `known`; create its parcels if it is new.

    `origin` is the frontier before the step, and `received` the transmission that it receives (0: none).
    """
    events, parcels, steps, packets = net.events, net.parcels, space.steps, space.packets
    hash = mix(mix(np.uint64(32), known), step)
    mask = np.uint64(len(events.table) - 1)
    slot = hash & mask
    while events.table[slot] != 0:
        old = events.table[slot] - 1
        if events.before[old] == known and events.step[old] == step:
            return old
        slot = (slot + np.uint64(1)) & mask
    new = events.size[0]
    sender = net.knowledge.owner[known]
    previous = net.knowledge.newest[known, sender]
    events.before[new] = known
    events.step[new] = step
    events.sender[new] = sender
    events.number[new] = events.number[previous] + 1
    events.sent[new] = events.sent[previous] + 1 if is_send else events.sent[previous]
    events.is_send[new] = is_send
    events.previous[new] = previous
    events.origin[new] = origin
    events.received[new] = received
    events.frontier[new] = events.told[new] = events.length[new] = 0  # filled in when it is indexed
    events.first[new] = parcels.size[0] if steps.length[step] > 0 else 0
    commit_entry(events, slot, hash)
    # A process that repeats a transmitting step more often than faults explain may do so for ever. The search then
    # stops, since every repetition would be a new transmission.
    repeats = 0
    while previous > 0:
        if events.step[previous] == step:
            repeats += 1
        previous = events.previous[previous]
    if repeats > net.most_repeats:
        net.endless[0] = 1
    # One parcel for each packet of the step.
    for item in range(steps.first[step], steps.first[step] + steps.length[step]):
        packet = space.local_packets.items[item]
        parcel = parcels.size[0]
        parcels.packet[parcel] = packet
        parcels.transmission[parcel] = new
        parcels.to[parcel] = packets.to[packet]
        parcels.rest_sent[parcel] = 0
        parcels.size[0] = parcel + 1
        packets.reached[packet] = 1
    return new


@kernel
def intern_node(nodes: Nodes, state: int, known: int, origin: int, received: int) -> int:
    """Return the number of a node, adding it if it is new.

    `origin` is the frontier before the step that leads to it, and `received` the transmission received in that step.
    """
    hash = mix(mix(np.uint64(33), state), known)
    mask = np.uint64(len(nodes.table) - 1)
    slot = hash & mask
    while nodes.table[slot] != 0:
        old = nodes.table[slot] - 1
        if nodes.state[old] == state and nodes.knowledge[old] == known:
            return old
        slot = (slot + np.uint64(1)) & mask
    new = nodes.size[0]
    nodes.state[new] = state
    nodes.knowledge[new] = known
    nodes.origin[new] = origin
    nodes.received[new] = received
    nodes.frontier[new] = nodes.rest[new] = 0
    return commit_entry(nodes, slot, hash)


@kernel
def count_sends(net: TransmissionTables, known: int, parcel: int) -> int:
    """Return the number of sends that `known` and the parcel (0: none) know of together."""
    total = 0
    for process in range(net.knowledge.newest.shape[1]):
        total += net.events.sent[newest_known(net, known, parcel, process)]
    return total


@kernel
def take_step(
    net: TransmissionTables,
    space: SpaceTables,
    violations: ViolationLog,
    node: int,
    known: int,
    parcel: int,
    step: int,
    is_send: bool,
) -> None:
    """Apply a local step and its alternatives to a node and a parcel (0: none), and record any violations.

    `known` is the node's knowledge, with the losses, crash or restart that the step needs.
    """
    steps, origin = space.steps, net.nodes.frontier[node]
    if step == WAITS_NEEDLESSLY:
        record_violation(violations, NEEDLESS_DELAY, count_sends(net, known, parcel), node, parcel, NO_STATE)
    if step < 0:  # the model has no such step, or makes the packet wait
        return
    received = net.parcels.transmission[parcel]
    if parcel > 0:
        known = learn_receipt(net, known, parcel)
    while step >= 0:
        after = known
        if is_send or steps.length[step] > 0:  # `length` counts the packets of the step
            event = intern_transmission(net, space, known, step, is_send, origin, received)
            after = learn_transmission(net, known, event)
            if not is_send:
                net.has_others[0] = 1  # not only sends transmit, so the caller must pair more frontiers
        new = intern_node(net.nodes, steps.next[step], after, origin, received)
        space.locals.reached[steps.next[step]] = 1
        if steps.flags[step] != 0:
            record_violation(violations, steps.flags[step], count_sends(net, after, 0), new, 0, new)
        step = steps.alternative[step]


@kernel
def reaches_all(space: SpaceTables, step: int) -> bool:
    """Return whether a send transmits to every destination, except a sender that takes its copy at once."""
    steps, packets, pasts, rules = space.steps, space.packets, space.pasts, space.rules
    past = space.locals.past[steps.next[step]]
    owner = pasts.owner[past]
    event = pasts.newest[past, owner]
    # Start with one bit for each destination, and clear those that get the message.
    missed = rules.dest_bits[space.sends.dests[event]]
    if rules.takes_own:
        missed &= ~(np.uint64(1) << np.uint64(owner))
    for item in range(steps.first[step], steps.first[step] + steps.length[step]):
        packet = space.local_packets.items[item]
        if packets.event[packet] == event:
            missed &= ~(np.uint64(1) << np.uint64(packets.to[packet]))
    return missed == np.uint64(0)


@kernel
def take_sends(net: TransmissionTables, space: SpaceTables, violations: ViolationLog, wanted: Int32s) -> None:
    """Take the sends of the nodes `wanted` that the scenario allows. The local steps must be computed already."""
    pasts, locals, script = space.pasts, space.locals, space.script
    is_scripted = len(script.on) > 0
    for node in wanted:
        state = net.nodes.state[node]
        past, sent = locals.past[state], locals.sent[state]
        owner = pasts.owner[past]
        # The scenario says which messages must be delivered before this send, and to which destinations it goes.
        if is_scripted and not is_subset(script.after[owner, sent], pasts.own[past]):
            continue
        for choice in range(space.system.width):  # each set of destinations
            if is_scripted and script.choice[owner, sent] != choice:
                continue
            step = space.send_steps.items[locals.sends[state] + choice]
            take_step(net, space, violations, node, net.nodes.knowledge[node], 0, step, True)
            while step >= 0:
                if not reaches_all(space, step):
                    net.passes_on[0] = 1  # this model relies on other processes to relay a message
                step = space.steps.alternative[step]


@kernel
def record_needless_delays(net: TransmissionTables, violations: ViolationLog, pairs: Int32s) -> None:
    """Record a violation of NoNeedlessDelay for each (node, parcel) pair."""
    for pair in pairs:
        node, parcel = pair[0], pair[1]
        cost = count_sends(net, net.nodes.knowledge[node], parcel)
        record_violation(violations, NEEDLESS_DELAY, cost, node, parcel, NO_STATE)


@kernel
def take_internals(net: TransmissionTables, space: SpaceTables, violations: ViolationLog, wanted: Int32s) -> None:
    """Take the internal steps of the nodes `wanted`, and record messages that they hold back needlessly."""
    for node in wanted:
        state, known = net.nodes.state[node], net.nodes.knowledge[node]
        if space.locals.flags[state] & NEEDLESS_DELAY != 0:
            record_violation(violations, NEEDLESS_DELAY, count_sends(net, known, 0), node, 0, node)
        take_step(net, space, violations, node, known, 0, space.locals.internal[state], False)
