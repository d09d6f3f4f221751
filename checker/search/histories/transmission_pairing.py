"""Kernels that index nodes and parcels by frontier, and list once each pair of them that can meet in a run.

A node of Q can meet a parcel of P in two ways. Either it has heard of the parcel's transmission and not yet received
the parcel (`pair_with_known`). Or it has not heard of it, and its frontier can coexist with the one that P had just
before transmitting. So each frontier lists its nodes, the parcels sent from it, and the frontiers that can coexist.

Each closure round indexes what is new (`index_*`). It then pairs the new nodes with all parcels (`pair_nodes`), and the
new parcels with the older nodes (`pair_parcels`). A parcel is indexed no later than any node that knows of its
transmission, so the older nodes can meet it only in the second way.
"""

# mypy: disable-error-code="no-any-return"

from precede.checker.support.native.kernels import kernel
from .compatibility import count_joint_sends
from .index import add_frontier, find_frontier, find_frontier_with, link_coexisting
from .pairing import add_pair, pair_with_older, withdraw_overflow
from .tables import PairBuffer, add_member
from .transmission_faults import faults_allowed
from .transmission_steps import has_received
from .transmission_tables import DUPLICATE, TransmissionTables

NO_ROOM = -1


@kernel
def frontier_after(net: TransmissionTables, event: int) -> int:
    """Return the frontier of a process just after a transmission."""
    events = net.events
    newest = net.knowledge.newest[events.before[event]]
    return find_frontier_with(net.frontiers, events.sender[event], newest, event)


@kernel
def intern_frontier(net: TransmissionTables, known: int, origin: int, received: int, max_sends: int) -> int:
    """Return the frontier of the knowledge `known`, indexing it if it is new; NO_ROOM if cells may run out.

    It was reached by a step from the frontier `origin`, which received the transmission `received` (0: none). These two
    only shorten the search for coexisting frontiers; see `link_coexisting`.
    """
    frontiers, events = net.frontiers, net.events
    owner, newest = net.knowledge.owner[known], net.knowledge.newest[known]
    frontier, hash = find_frontier(frontiers, owner, newest)
    if frontier > 0:
        return frontier
    # At worst it is linked both ways with every older frontier, and listed under each transmission that it knows.
    needed = 2 * frontiers.size[0]
    for event in newest:
        needed += events.number[event]
    if net.cells.size[0] + needed > len(net.cells.item):
        return NO_ROOM
    sender = frontier_after(net, received) if received > 0 else 0
    frontier = add_frontier(frontiers, owner, newest, events.sent, hash)
    if frontiers.total[frontier] <= max_sends:
        link_coexisting(net, events.number, events.sent, frontier, origin, received, sender, max_sends)
    return frontier


@kernel
def index_transmissions(net: TransmissionTables, begin: int, end: int, max_frontiers: int, max_sends: int) -> int:
    """Index the frontiers just before the transmissions `begin` to `end - 1`.

    Stops early if cells may run out or there are `max_frontiers` frontiers. Returns the first unprocessed transmission.
    Coexisting frontiers know at most `max_sends` sends together.
    """
    events = net.events
    for event in range(begin, end):
        if net.frontiers.size[0] >= max_frontiers:
            return event
        frontier = intern_frontier(net, events.before[event], events.origin[event], events.received[event], max_sends)
        if frontier == NO_ROOM:
            return event
        events.frontier[event] = frontier
    return end


@kernel
def index_nodes(net: TransmissionTables, begin: int, end: int, max_frontiers: int, max_sends: int) -> int:
    """Index the nodes `begin` to `end - 1` by frontier. Stop and return as `index_transmissions` does."""
    nodes = net.nodes
    for node in range(begin, end):
        if net.frontiers.size[0] >= max_frontiers:
            return node
        frontier = intern_frontier(net, nodes.knowledge[node], nodes.origin[node], nodes.received[node], max_sends)
        if frontier == NO_ROOM:
            return node
        nodes.frontier[node] = frontier
        add_member(net.frontiers, nodes.rest, frontier, node)
    return end


@kernel
def index_parcels(net: TransmissionTables, begin: int, end: int) -> None:
    """Index the parcels `begin` to `end - 1` by the frontiers before their transmissions."""
    parcels = net.parcels
    for parcel in range(begin, end):
        frontier = net.events.frontier[parcels.transmission[parcel]]
        to = parcels.to[parcel]
        parcels.rest_sent[parcel] = net.frontiers.sent[frontier, to]
        net.frontiers.sent[frontier, to] = parcel


@kernel
def within_send_bound(net: TransmissionTables, frontier: int, event: int, max_sends: int) -> bool:
    """Return whether a frontier plus a transmission that it does not know of stays within the bound on sends."""
    if net.events.is_send[event] == 0:
        return True
    frontiers = net.frontiers
    before = net.events.frontier[event]
    return count_joint_sends(frontiers.newest, net.events.sent, frontier, before) < max_sends


@kernel
def pair_with_known(net: TransmissionTables, buffer: PairBuffer, node: int) -> None:
    """Pair a node with the parcels to its process that it knows of and has not received.

    If duplicates are allowed, offer the received ones again.
    """
    knowledge, parcels = net.knowledge, net.parcels
    known = net.nodes.knowledge[node]
    may_duplicate = faults_allowed(knowledge.faults[known] + DUPLICATE, net.most_faults)
    for process in range(knowledge.newest.shape[1]):
        event = knowledge.newest[known, process]
        while event > 0:
            parcel = net.events.first[event]
            while parcel > 0 and parcel < parcels.size[0] and parcels.transmission[parcel] == event:
                is_ours = parcels.to[parcel] == knowledge.owner[known]
                if is_ours and (may_duplicate or not has_received(net.received, knowledge.received[known], parcel)):
                    add_pair(buffer, node, parcel)
                parcel += 1
            event = net.events.previous[event]


@kernel
def pair_nodes(net: TransmissionTables, buffer: PairBuffer, begin: int, end: int, max_sends: int) -> int:
    """Pair the nodes `begin` to `end - 1` with all indexed parcels.

    Returns the first node whose pairs did not fit into the buffer, or `end`.
    """
    for node in range(begin, end):
        size = buffer.size[0]
        pair_with_known(net, buffer, node)
        frontier = net.nodes.frontier[node]
        owner = net.frontiers.owner[frontier]
        cell = net.frontiers.coexisting[frontier]
        while cell > 0:
            parcel = net.frontiers.sent[net.cells.item[cell], owner]
            while parcel > 0:
                if within_send_bound(net, frontier, net.parcels.transmission[parcel], max_sends):
                    add_pair(buffer, node, parcel)
                parcel = net.parcels.rest_sent[parcel]
            cell = net.cells.rest[cell]
        if withdraw_overflow(buffer, size):
            return node
    return end


@kernel
def pair_parcels(net: TransmissionTables, buffer: PairBuffer, begin: int, end: int, before: int, max_sends: int) -> int:
    """Pair the parcels `begin` to `end - 1` with the nodes below `before`. Return as `pair_nodes` does."""
    frontiers = net.frontiers
    for parcel in range(begin, end):
        size = buffer.size[0]
        event = net.parcels.transmission[parcel]
        cell = frontiers.coexisting[net.events.frontier[event]]
        while cell > 0:
            frontier = net.cells.item[cell]
            is_receiver = frontiers.owner[frontier] == net.parcels.to[parcel]
            if is_receiver and within_send_bound(net, frontier, event, max_sends):
                pair_with_older(frontiers, net.nodes.rest, buffer, frontier, before, parcel)
            cell = net.cells.rest[cell]
        if withdraw_overflow(buffer, size):
            return parcel
    return end
