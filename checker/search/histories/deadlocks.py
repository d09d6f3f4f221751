"""Kernels that search for ways in which a message stays undelivered.

A *deadlock* is one knowledge node for each process such that all can coexist, none has an internal step, none can
receive a parcel that the others have transmitted, and a message is undelivered at a process that has not crashed.

`has_deadlock` tries to assemble one. Say that Q waits for an acknowledgement before it delivers P's message. The search
starts from that node of Q, adds a node of P that knows of the message, and then one node for each other process. It
backtracks when two chosen nodes cannot coexist, or one can receive a parcel of another. On a FIFO_DELIVERY channel only
the oldest packet can be received. The candidates come from the linked lists of `Frontiers`.
"""

# mypy: disable-error-code="no-any-return"

from typing import NamedTuple

from precede.checker.support.native.arrays import Bytes, Int64s
from precede.checker.support.native.kernels import kernel
from ..explicit.states.enabled_actions import FIFO_DELIVERY
from ..explicit.steps.causal_pasts import is_deliverable, is_subset
from ..explicit.storage.hashing import IntMap
from ..explicit.storage.tables import CRASHED_ID, HeldLists, LocalStates, LocalSteps, Pasts, Sends, SpaceTables
from .compatibility import can_coexist
from .past_sizes import count_deliveries
from .tables import END, first_member, next_member
from .transmission_faults import faults_allowed, find_receive_step, newest_unreceived
from .transmission_tables import TransmissionTables


class DeadlockSearch(NamedTuple):
    """The arrays of the search for a deadlock. It chooses one node for each process, at the levels 0 to n - 1."""

    quiescent: Bytes  # for each node: set by `mark_quiescent`
    chosen: Int64s  # for each level: its node
    cells: Int64s  # for each level: where to go on in a list of coexisting frontiers if that node leads nowhere


@kernel
def may_stay_buffered(pasts: Pasts, sends: Sends, held: HeldLists, locals: LocalStates, steps: LocalSteps) -> bool:
    """Return whether a process that holds a deliverable message has an internal step that delivers nothing."""
    for local in range(locals.size[0]):
        past = locals.past[local]
        holds_deliverable = False
        item = locals.held[local]
        while item > 0:
            holds_deliverable = holds_deliverable or is_deliverable(pasts, sends, past, held.event[item])
            item = held.rest[item]
        step = locals.internal[local] if holds_deliverable else -1
        while step >= 0:
            after = locals.past[steps.next[step]]
            if count_deliveries(pasts, after) == count_deliveries(pasts, past):
                return True
            step = steps.alternative[step]
    return False


@kernel
def has_idle_cycle(locals: LocalStates, steps: LocalSteps, ends: Bytes) -> bool:
    """Return whether internal steps that transmit nothing form a cycle.

    `ends` starts as zeros, and marks the local states from which all such steps end. Any left unmarked reach a cycle.
    """
    unmarked, unmarked_before = len(ends), -1
    while unmarked != unmarked_before:
        unmarked_before = unmarked
        for local in range(len(ends) - 1, -1, -1):  # steps mostly lead to newer states, so few passes are needed
            step = locals.internal[local]
            # Skip the alternatives that transmit, or that lead to a marked state. If none is left, mark this one.
            while step >= 0 and (steps.length[step] > 0 or ends[steps.next[step]] != 0):
                step = steps.alternative[step]
            if step < 0 and ends[local] == 0:
                ends[local] = 1
                unmarked -= 1
    return unmarked > 0


@kernel
def can_receive(net: TransmissionTables, node: int, event: int, known_steps: IntMap) -> bool:
    """Return whether a node can receive a parcel of this transmission or of its process's earlier ones."""
    known = net.nodes.knowledge[node]
    parcel = newest_unreceived(net, known, event, net.parcels.size[0])
    is_accepted = False
    while parcel > 0:
        is_accepted = find_receive_step(net, node, parcel, known_steps) >= 0
        if is_accepted and net.channel != FIFO_DELIVERY:
            return True
        parcel = newest_unreceived(net, known, net.parcels.transmission[parcel], parcel)
    return is_accepted  # under FIFO_DELIVERY only the oldest parcel counts, which was tried last


@kernel
def mark_quiescent(net: TransmissionTables, known_steps: IntMap, locals: LocalStates, quiescent: Bytes) -> None:
    """Mark the nodes that have no internal step and can receive none of the parcels that they know of."""
    for node in range(len(quiescent)):
        can_move = locals.internal[net.nodes.state[node]] >= 0
        for event in net.knowledge.newest[net.nodes.knowledge[node]]:
            can_move = can_move or can_receive(net, node, event, known_steps)
        quiescent[node] = not can_move


@kernel
def is_quiescent_with(
    net: TransmissionTables, chosen: Int64s, count: int, node: int, known_steps: IntMap, max_sends: int
) -> bool:
    """Return whether a node can coexist with the first `count` chosen ones, with no receipt between them."""
    frontiers, events = net.frontiers, net.events
    frontier = net.nodes.frontier[node]
    newest = frontiers.newest[frontier, frontiers.owner[frontier]]
    # Each node adds the sends and the faults of its own process. Their totals must stay within the bound.
    sent, faults = events.sent[newest], net.knowledge.faults[net.nodes.knowledge[node]]
    for other in chosen[:count]:
        other_frontier = net.nodes.frontier[other]
        other_newest = frontiers.newest[other_frontier, frontiers.owner[other_frontier]]
        sent += events.sent[other_newest]
        faults += net.knowledge.faults[net.nodes.knowledge[other]]
        if not can_coexist(frontiers, events.previous, events.number, events.sent, frontier, other_frontier, max_sends):
            return False
        if can_receive(net, node, other_newest, known_steps) or can_receive(net, other, newest, known_steps):
            return False
    return sent <= max_sends and faults_allowed(faults, net.most_faults)


@kernel
def lowest_unchosen(net: TransmissionTables, chosen: Int64s, count: int) -> int:
    """Return the lowest process to which none of the first `count` chosen nodes belongs."""
    owners = process = 0
    for node in chosen[:count]:
        owners |= 1 << net.frontiers.owner[net.nodes.frontier[node]]
    while (owners >> process) & 1:
        process += 1
    return process


@kernel
def extends_to_deadlock(net: TransmissionTables, search: DeadlockSearch, known_steps: IntMap, max_sends: int) -> bool:
    """Return whether the two nodes in `chosen[:2]` can be completed to a deadlock, with one node for each process.

    Backtracks over the other processes. Their candidates must coexist with both nodes, so the shorter of the two lists
    of coexisting frontiers is searched.
    """
    frontiers, nodes, chosen, cells = net.frontiers, net.nodes, search.chosen, search.cells
    one, other = nodes.frontier[chosen[0]], nodes.frontier[chosen[1]]
    first_cell = frontiers.coexisting[one if frontiers.length[one] < frontiers.length[other] else other]
    level, is_new = 2, True  # `is_new`: the level is entered from below, and not by backtracking
    while 2 <= level < len(chosen):
        process = lowest_unchosen(net, chosen, level)
        # Start at the head of the list, or after backtracking go on behind the node that led nowhere.
        cell = first_cell if is_new else cells[level]
        node = END if is_new else next_member(nodes.rest, chosen[level])
        while node != END or cell > 0:
            if node == END:  # the nodes of one frontier are used up
                frontier = net.cells.item[cell]
                node = first_member(frontiers, frontier) if frontiers.owner[frontier] == process else END
                cell = net.cells.rest[cell]
            elif search.quiescent[node] and is_quiescent_with(net, chosen, level, node, known_steps, max_sends):
                break
            else:
                node = next_member(nodes.rest, node)
        chosen[level], cells[level], is_new = node, cell, node != END
        level += 1 if is_new else -1
    return level == len(chosen)


@kernel
def has_deadlock(net: TransmissionTables, space: SpaceTables, search: DeadlockSearch, begin: int, end: int) -> bool:
    """Return whether one of the nodes `begin` to `end - 1` lacks a message in a deadlock.

    The second node to be chosen is one that knows of that message. If the first knows of it itself, any will do.
    """
    nodes, pasts, locals, known_steps = net.nodes, space.pasts, space.locals, space.known_steps
    quiescent, chosen, max_sends = search.quiescent, search.chosen, space.system.most_sends
    for node in range(begin, end):
        if not quiescent[node] or locals.model[nodes.state[node]] == CRASHED_ID:
            continue
        chosen[0] = node
        past = locals.past[nodes.state[node]]
        owner, delivered = pasts.owner[past], pasts.own[past]
        # A node knows of a missing message if its past has one for `owner` that is not among those `delivered`.
        knows_itself = not is_subset(pasts.known[past, owner], delivered)
        cell = net.frontiers.coexisting[nodes.frontier[node]]
        while cell > 0:
            other = first_member(net.frontiers, net.cells.item[cell])
            while other != END:
                chosen[1] = other
                sent_to_owner = pasts.known[locals.past[nodes.state[other]], owner]
                if (
                    quiescent[other]
                    and (knows_itself or not is_subset(sent_to_owner, delivered))
                    and is_quiescent_with(net, chosen, 1, other, known_steps, max_sends)
                    and extends_to_deadlock(net, search, known_steps, max_sends)
                ):
                    return True
                other = next_member(nodes.rest, other)
            cell = net.cells.rest[cell]
    return False
