"""Kernels that search a closure by transmissions for ways in which a message stays undelivered.

A *node* is a local state with its knowledge, and a *parcel* a packet with its transmission (`transmission_tables`). A
*deadlock* is one node for each process such that all can coexist, none has an internal step, none can receive a parcel
that the others have transmitted, and a message is undelivered at a process that has not crashed.
"""

# mypy: disable-error-code="no-untyped-def"

from __future__ import annotations

import numpy as np

from ..engine.arrays import DOWN
from ..engine.compiled import kernel
from ..engine.enabled_actions import FIFO_DELIVERY
from ..engine.pasts import is_due, is_subset
from .compatible import can_coexist
from .protocol_network import is_allowed, newest_unreceived, receipt_of
from .violations import own_deliveries


@kernel
def stays_held(pasts, sends, held, locals, steps):
    """Return whether a process that holds a deliverable message has an internal step that delivers nothing."""
    for local in range(locals.size[0]):
        past = locals.past[local]
        is_held = False
        item = locals.held[local]
        while item > 0:
            is_held = is_held or is_due(pasts, sends, past, held.event[item])
            item = held.rest[item]
        step = locals.internal[local] if is_held else -1
        while step >= 0:
            after = locals.past[steps.next[step]]
            if own_deliveries(pasts, after) == own_deliveries(pasts, past):
                return True
            step = steps.alternative[step]
    return False


@kernel
def may_idle_for_ever(locals, steps, ends):
    """Return whether internal steps that transmit nothing form a cycle. `ends` is zeroed scratch space."""
    left, before = len(ends), -1
    while left != before:
        before = left
        for local in range(len(ends) - 1, -1, -1):
            step = locals.internal[local]
            while step >= 0 and (steps.length[step] > 0 or ends[steps.next[step]] != 0):
                step = steps.alternative[step]
            if step < 0 and ends[local] == 0:
                ends[local] = 1
                left -= 1
    return left > 0


@kernel
def can_receive(net, part, event, known_steps):
    """Return whether a node can receive a parcel of this transmission or of its process's earlier ones."""
    known = net.parts.knowledge[part]
    parcel = newest_unreceived(net, known, event, net.parcels.size[0])
    is_accepted = False
    while parcel > 0:
        is_accepted = receipt_of(net, part, parcel, known_steps) >= 0
        if is_accepted and net.channel != FIFO_DELIVERY:
            return True
        parcel = newest_unreceived(net, known, net.parcels.transmission[parcel], parcel)
    return is_accepted


@kernel
def mark_resting(net, known_steps, locals, resting):
    """Mark the nodes that have no internal step and can receive none of the parcels that they know of."""
    for part in range(len(resting)):
        moves = locals.internal[net.parts.state[part]] >= 0
        for event in net.knowledge.newest[net.parts.knowledge[part]]:
            moves = moves or can_receive(net, part, event, known_steps)
        resting[part] = not moves


@kernel
def rests_with(net, chosen, count, part, known_steps, most_sends):
    """Return whether a node can coexist with the first `count` chosen ones, with no receipt between them."""
    frontiers, events = net.frontiers, net.events
    frontier = net.parts.frontier[part]
    newest = frontiers.newest[frontier, frontiers.owner[frontier]]
    sent, faults = events.sent[newest], net.knowledge.faults[net.parts.knowledge[part]]
    for other in chosen[:count]:
        there = net.parts.frontier[other]
        theirs = frontiers.newest[there, frontiers.owner[there]]
        sent += events.sent[theirs]
        faults += net.knowledge.faults[net.parts.knowledge[other]]
        if not can_coexist(
            frontiers.owner, frontiers.newest, events.previous, events.number, events.sent, frontier, there, most_sends
        ):
            return False
        if can_receive(net, part, theirs, known_steps) or can_receive(net, other, newest, known_steps):
            return False
    return sent <= most_sends and is_allowed(faults, net.most_faults)


@kernel
def lowest_unchosen(net, chosen, count):
    """Return the lowest process to which none of the first `count` chosen nodes belongs."""
    owners = process = 0
    for part in chosen[:count]:
        owners |= 1 << net.frontiers.owner[net.parts.frontier[part]]
    while (owners >> process) & 1:
        process += 1
    return process


@kernel
def extends_to_standstill(net, chosen, cells, resting, known_steps, most_sends):
    """Return whether quiescent nodes of all other processes complete the first two chosen ones, by backtracking.

    The candidates come from the shorter of the two lists of coexisting frontiers. `cells` has each level's cursor.
    """
    frontiers, parts = net.frontiers, net.parts
    one, other = parts.frontier[chosen[0]], parts.frontier[chosen[1]]
    first = frontiers.coexisting[one if frontiers.length[one] < frontiers.length[other] else other]
    level, is_new = 2, True
    while 2 <= level < len(chosen):
        process = lowest_unchosen(net, chosen, level)
        cell = first if is_new else cells[level]
        part = -1 if is_new else parts.rest[chosen[level]] - 1
        while part >= 0 or cell > 0:
            if part < 0:
                frontier = net.cells.item[cell]
                part = frontiers.locals[frontier] - 1 if frontiers.owner[frontier] == process else -1
                cell = net.cells.rest[cell]
            elif resting[part] and rests_with(net, chosen, level, part, known_steps, most_sends):
                break
            else:
                part = parts.rest[part] - 1
        chosen[level], cells[level], is_new = part, cell, part >= 0
        level += 1 if is_new else -1
    return level == len(chosen)


@kernel
def has_standstill(net, begin, end, chosen, cells, resting, known_steps, pasts, locals, most_sends):
    """Return whether one of the nodes `begin` to `end - 1` lacks a message in a deadlock.

    The second node to be chosen is one that knows of that message. `chosen` and `cells` are scratch space, one entry
    for each process.
    """
    parts = net.parts
    for part in range(begin, end):
        if not resting[part] or locals.model[parts.state[part]] == DOWN:
            continue
        chosen[0] = part
        past = locals.past[parts.state[part]]
        owner, delivered = pasts.owner[past], pasts.own[past]
        knows_itself = not is_subset(pasts.known[past, owner], delivered)
        cell = net.frontiers.coexisting[parts.frontier[part]]
        while cell > 0:
            other = net.frontiers.locals[net.cells.item[cell]] - 1
            while other >= 0:
                chosen[1] = other
                if (
                    resting[other]
                    and (knows_itself or not is_subset(pasts.known[locals.past[parts.state[other]], owner], delivered))
                    and rests_with(net, chosen, np.int64(1), other, known_steps, most_sends)
                    and extends_to_standstill(net, chosen, cells, resting, known_steps, most_sends)
                ):
                    return True
                other = parts.rest[other] - 1
            cell = net.cells.rest[cell]
    return False
