"""Kernels that list each compatible (local state, packet) pair once, in time proportional to the number of pairs.

A pair is *compatible* if both can occur in one run. A *frontier* is a process with the newest send that it knows of
each process. *Light* pasts replace similar sends by one *representative*. `tables` describes the arrays.

If the receiver already knows of the message, the packet is found through its send event. Usually that packet was
indexed no later than the local state. With light pasts, or several states for one past, it may be indexed later (a
*late* packet). If the receiver does not know of the message, its frontier must be able to coexist with the sender's
frontier just before the send.

On FIFO channels, `drop_blocked` then removes pairs with a packet *ahead*: an earlier, undelivered one of the same
channel. The packet's past lists the sends, and the receiver's past the deliveries, so this needs no global state.
"""

from __future__ import annotations

from precede.checker.support.native.kernels import inlined, kernel
from ..explicit.abstraction_levels import FULL
from ..explicit.causal_pasts import has_bit, is_delivered
from ..explicit.enabled_actions import FIFO_DELIVERY
from ..explicit.tables import find_slot, pair_key
from .compatibility import is_known_to
from .index import find_frontier
from .symmetry import is_pruned

# mypy: disable-error-code="no-untyped-def"


@kernel
def add_pair(buffer, local, packet):
    """Append a pair to the buffer; if the buffer is full, only count the pair."""
    size = buffer.size[0]
    if size < len(buffer.pairs):
        buffer.pairs[size, 0] = local
        buffer.pairs[size, 1] = packet
    buffer.size[0] = size + 1


@kernel
def pair_with_known(index, buffer, local, pasts, sends, locals, packets, dest_bits, per_process):
    """Pair a local state with the packets of messages that it knows of and has not delivered."""
    past = locals.past[local]
    owner = pasts.owner[past]
    events = index.events
    for process in range(pasts.newest.shape[1]):
        representative = pasts.newest[past, process]
        while representative > 0:
            addressed = (dest_bits[sends.dests[representative]] >> owner) & 1 != 0
            if addressed and not has_bit(pasts.own[past], process * per_process + sends.number[representative] - 1):
                event = events.alike[representative]
                while event > 0:
                    if sends.weight[0] == FULL or is_known_to(
                        events.previous, sends.number, pasts.newest, sends.past[event], past
                    ):
                        packet = events.packets[event]
                        while packet > 0:
                            if packets.to[packet] == owner:
                                add_pair(buffer, local, packet)
                            packet = index.packets.rest_event[packet]
                    event = events.rest_alike[event]
            representative = events.previous[representative]


@kernel
def pair_with_late(index, buffer, local, first, pasts, sends, locals, packets):
    """Like `pair_with_known`, but only for late packets with numbers from `first` on."""
    past = locals.past[local]
    owner = pasts.owner[past]
    events = index.events
    for process in range(pasts.newest.shape[1]):
        representative = pasts.newest[past, process]
        while representative > 0:
            packet = events.late[representative, owner]
            while packet >= first and not has_bit(pasts.own[past], packets.slot[packet]):
                if is_known_to(events.previous, sends.number, pasts.newest, sends.past[packets.event[packet]], past):
                    add_pair(buffer, local, packet)
                packet = index.packets.rest_late[packet]
            representative = events.previous[representative]


@kernel
def pair_with_unknown(index, buffer, local, owner, sends, packets, symmetry, scratch):
    """Pair a local state with packets from coexisting frontiers whose messages it does not know of."""
    frontier = index.locals.frontier[local]
    cell = index.frontiers.coexisting[frontier]
    while cell > 0:
        other = index.cells.item[cell]
        packet = index.frontiers.sent[other, owner]
        while packet > 0:
            if not is_pruned(symmetry, index.frontiers, frontier, other, packets.event[packet], sends, scratch):
                add_pair(buffer, local, packet)
            packet = index.packets.rest_sent[packet]
        cell = index.cells.rest[cell]


@kernel
def pair_locals(index, buffer, begin, end, pasts, sends, locals, packets, dest_bits, per_process, symmetry, scratch):
    """Pair the local states `begin` to `end - 1` with all indexed packets.

    Returns the first local state whose pairs did not fit into the buffer, or `end`.
    """
    for local in range(begin, end):
        frontier = index.locals.frontier[local]
        if frontier == 0:
            continue
        size = buffer.size[0]
        pair_with_known(index, buffer, local, pasts, sends, locals, packets, dest_bits, per_process)
        if frontier > 0:
            pair_with_unknown(index, buffer, local, pasts.owner[locals.past[local]], sends, packets, symmetry, scratch)
        if buffer.size[0] > len(buffer.pairs):
            buffer.size[0] = size
            return local
    return end


@kernel
def pair_late(index, buffer, begin, end, first, pasts, sends, locals, packets):
    """Pair the local states `begin` to `end - 1` with the late packets from `first` on. Return the same as
    `pair_locals`."""
    for local in range(begin, end):
        if index.locals.frontier[local] == 0:
            continue
        size = buffer.size[0]
        pair_with_late(index, buffer, local, first, pasts, sends, locals, packets)
        if buffer.size[0] > len(buffer.pairs):
            buffer.size[0] = size
            return local
    return end


@kernel
def pair_with_older(index, buffer, frontier, before, packet):
    """Pair a packet with the local states of a frontier that are older than `before`."""
    local = index.frontiers.locals[frontier]
    while local > 0:
        if local - 1 < before:
            add_pair(buffer, local - 1, packet)
        local = index.locals.rest[local - 1]


@kernel
def pair_packets(index, buffer, begin, end, before, pasts, sends, packets, symmetry, scratch):
    """Pair the packets `begin` to `end - 1` with local states below `before` that do not know of their messages.

    Returns the first packet whose pairs did not fit into the buffer, or `end`.
    """
    frontiers = index.frontiers
    for packet in range(begin, end):
        size = buffer.size[0]
        event = packets.event[packet]
        to = packets.to[packet]
        if sends.sender[event] == to:
            continue
        past = sends.past[event]
        from_here, _ = find_frontier(frontiers, pasts.owner[past], pasts.newest[past])
        cell = frontiers.coexisting[from_here]
        while cell > 0:
            frontier = index.cells.item[cell]
            if frontiers.owner[frontier] == to and not is_pruned(
                symmetry, frontiers, frontier, from_here, event, sends, scratch
            ):
                pair_with_older(index, buffer, frontier, before, packet)
            cell = index.cells.rest[cell]
        if buffer.size[0] > len(buffer.pairs):
            buffer.size[0] = size
            return packet
    return end


@inlined
def is_accepted(answered, model, copy):
    """Return whether a cached model call shows that this model state accepts this copy."""
    place = find_slot(answered.keys, pair_key(model, copy))
    return answered.keys[place] != 0 and answered.values[place] >= 0


@inlined
def is_blocked(index, local, packet, channel, answered, pasts, sends, locals, packets, rules):
    """Return whether a packet ahead must be received first: any under FIFO_DELIVERY, else an accepted one."""
    past, to = locals.past[local], packets.to[packet]
    event = index.events.previous[packets.event[packet]]
    while event > 0:
        is_addressed = (rules.dest_bits[sends.dests[event]] >> to) & 1 != 0
        if is_addressed and not is_delivered(pasts, sends, rules.per_process, past, event):
            if channel == FIFO_DELIVERY:
                return True
            ahead = index.events.packets[event]
            while ahead > 0:
                if packets.to[ahead] == to and is_accepted(answered, locals.model[local], packets.copy[ahead]):
                    return True
                ahead = index.packets.rest_event[ahead]
        event = index.events.previous[event]
    return False


@kernel
def drop_blocked(index, pairs, channel, answered, pasts, sends, locals, packets, rules):
    """Remove the pairs whose receipt the model accepts and the channel forbids; return how many pairs are left.

    A pair in which the model makes the packet wait stays, because NoNeedlessDelay concerns all packets in transit.
    """
    kept = 0
    for place in range(len(pairs)):
        local, packet = pairs[place, 0], pairs[place, 1]
        blocked = is_blocked(index, local, packet, channel, answered, pasts, sends, locals, packets, rules)
        if not (blocked and is_accepted(answered, locals.model[local], packets.copy[packet])):
            pairs[kept, 0], pairs[kept, 1] = local, packet
            kept += 1
    return kept
