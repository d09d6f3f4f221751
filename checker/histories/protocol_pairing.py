"""Kernels that index nodes and parcels by frontier, and list each compatible pair once.

A *node* is a local state with its knowledge, and a *parcel* a packet with its transmission (`transmission_tables`). A
parcel is indexed no later than any node that knows of its transmission. So a new parcel needs pairing only with older
nodes that do not know of it.
"""

# mypy: disable-error-code="no-untyped-def"

from __future__ import annotations

from ..engine.compiled import kernel
from .compatible import sends_together
from .index import add_frontier, find_coexisting, find_frontier, frontier_with
from .pairing import add_pair
from .protocol_network import is_allowed
from .protocol_steps import has_received
from .protocol_tables import DUPLICATE


@kernel
def frontier_after(net, event):
    """Return the frontier of a process just after a transmission."""
    events = net.events
    newest = net.knowledge.newest[events.before[event]]
    return frontier_with(net.frontiers, events.sender[event], newest, event)


@kernel
def frontier_of(net, known, origin, received, most_sends):
    """Return the frontier of the knowledge `known`, indexing it if it is new; -1 if cells may run out."""
    frontiers, events = net.frontiers, net.events
    owner, newest = net.knowledge.owner[known], net.knowledge.newest[known]
    frontier, hash = find_frontier(frontiers, owner, newest)
    if frontier > 0:
        return frontier
    needed = 2 * frontiers.size[0]
    for event in newest:
        needed += events.number[event]
    if net.cells.size[0] + needed > len(net.cells.item):
        return -1
    sender = frontier_after(net, received) if received > 0 else 0
    frontier = add_frontier(frontiers, owner, newest, events.sent, hash)
    if frontiers.total[frontier] <= most_sends:
        find_coexisting(net, events.number, events.sent, frontier, origin, received, sender, most_sends)
    return frontier


@kernel
def file_transmissions(net, begin, end, most_frontiers, most_sends):
    """Index the frontiers just before the transmissions `begin` to `end - 1`.

    Stops early if cells may run out or there are `max_frontiers` frontiers. Returns the first unprocessed transmission.
    Coexisting frontiers know at most `max_sends` sends together.
    """
    events = net.events
    for event in range(begin, end):
        if net.frontiers.size[0] >= most_frontiers:
            return event
        frontier = frontier_of(net, events.before[event], events.origin[event], events.received[event], most_sends)
        if frontier < 0:
            return event
        events.frontier[event] = frontier
    return end


@kernel
def file_parts(net, begin, end, most_frontiers, most_sends):
    """Index the nodes `begin` to `end - 1` by frontier. Stop and return as `index_transmissions` does."""
    parts = net.parts
    for part in range(begin, end):
        if net.frontiers.size[0] >= most_frontiers:
            return part
        frontier = frontier_of(net, parts.knowledge[part], parts.origin[part], parts.received[part], most_sends)
        if frontier < 0:
            return part
        parts.frontier[part] = frontier
        parts.rest[part] = net.frontiers.locals[frontier]
        net.frontiers.locals[frontier] = part + 1
    return end


@kernel
def file_parcels(net, begin, end):
    """Index the parcels `begin` to `end - 1` by the frontiers before their transmissions."""
    parcels = net.parcels
    for parcel in range(begin, end):
        frontier = net.events.frontier[parcels.transmission[parcel]]
        to = parcels.to[parcel]
        parcels.rest_sent[parcel] = net.frontiers.sent[frontier, to]
        net.frontiers.sent[frontier, to] = parcel


@kernel
def leaves_room(net, frontier, event, most_sends):
    """Return whether a frontier plus a transmission that it does not know of stays within the bound on sends."""
    if net.events.is_send[event] == 0:
        return True
    frontiers = net.frontiers
    before = net.events.frontier[event]
    return sends_together(frontiers.newest, net.events.sent, frontier, before) < most_sends


@kernel
def add_known(net, buffer, part):
    """Pair a node with the parcels to its process that it knows of and has not received.

    If duplicates are allowed, offer the received ones again.
    """
    knowledge, parcels = net.knowledge, net.parcels
    known = net.parts.knowledge[part]
    again = is_allowed(knowledge.faults[known] + DUPLICATE, net.most_faults)
    for process in range(knowledge.newest.shape[1]):
        event = knowledge.newest[known, process]
        while event > 0:
            parcel = net.events.first[event]
            while parcel > 0 and parcel < parcels.size[0] and parcels.transmission[parcel] == event:
                if parcels.to[parcel] == knowledge.owner[known] and (
                    again or not has_received(net.received, knowledge.received[known], parcel)
                ):
                    add_pair(buffer, part, parcel)
                parcel += 1
            event = net.events.previous[event]


@kernel
def pair_parts(net, buffer, begin, end, most_sends):
    """Pair the nodes `begin` to `end - 1` with all indexed parcels.

    Returns the first node whose pairs did not fit into the buffer, or `end`.
    """
    for part in range(begin, end):
        size = buffer.size[0]
        add_known(net, buffer, part)
        frontier = net.parts.frontier[part]
        owner = net.frontiers.owner[frontier]
        cell = net.frontiers.coexisting[frontier]
        while cell > 0:
            parcel = net.frontiers.sent[net.cells.item[cell], owner]
            while parcel > 0:
                if leaves_room(net, frontier, net.parcels.transmission[parcel], most_sends):
                    add_pair(buffer, part, parcel)
                parcel = net.parcels.rest_sent[parcel]
            cell = net.cells.rest[cell]
        if buffer.size[0] > len(buffer.pairs):
            buffer.size[0] = size
            return part
    return end


@kernel
def pair_parcels(net, buffer, begin, end, before, most_sends):
    """Pair the parcels `begin` to `end - 1` with the nodes below `before`. Return as `pair_nodes` does."""
    frontiers = net.frontiers
    for parcel in range(begin, end):
        size = buffer.size[0]
        event = net.parcels.transmission[parcel]
        cell = frontiers.coexisting[net.events.frontier[event]]
        while cell > 0:
            frontier = net.cells.item[cell]
            if frontiers.owner[frontier] == net.parcels.to[parcel] and leaves_room(net, frontier, event, most_sends):
                part = frontiers.locals[frontier]
                while part > 0:
                    if part - 1 < before:
                        add_pair(buffer, part - 1, parcel)
                    part = net.parts.rest[part - 1]
            cell = net.cells.rest[cell]
        if buffer.size[0] > len(buffer.pairs):
            buffer.size[0] = size
            return parcel
    return end
