"""Kernels that index local states and packets by frontier, so that `pairing` need not try every pair of them.

Two frontiers are *partners* if they can coexist, and know at most `max_sends` sends together. The index consists of the
linked lists that `tables` describes; `events.told[e]`, for example, lists the frontiers that know the event e.

The parameter `numbers` gives the position of each event among those of its process, and `sent` the number of sends up
to it. They differ only in `transmission_pairing`, where every transmission is an event.
"""

# mypy: disable-error-code="no-any-return"

import numpy as np

from precede.checker.support.native.arrays import Int32s, Word
from precede.checker.support.native.kernels import kernel
from ..explicit.steps.abstraction_levels import previous_send
from ..explicit.storage.allocation import commit_entry
from ..explicit.storage.hashing import find_free_slot, mix
from ..explicit.storage.tables import Pasts, Sends, SpaceTables
from .compatibility import can_coexist
from .past_sizes import count_known_sends
from .symmetry import Symmetry, count_represented, is_in_sample
from .tables import CHECK_ONLY, SATURATED, Cells, Frontiers, Index, add_member
from .transmission_tables import TransmissionTables

type AnyIndex = Index | TransmissionTables
"""The index for models without or with control packets and faults. Both have `frontiers`, `cells` and `events`."""


@kernel
def add_cell(cells: Cells, heads: Int32s, place: int, item: int) -> None:
    """Prepend an item to the linked list whose head is `heads[place]`."""
    new = cells.size[0]
    cells.item[new] = item
    cells.rest[new] = heads[place]
    heads[place] = new
    cells.size[0] = new + 1


@kernel
def find_frontier(frontiers: Frontiers, owner: int, newest: Int32s) -> tuple[int, Word]:
    """Return the number of the frontier with this owner and these newest events (0 if absent), and its hash."""
    hash = mix(np.uint64(9), owner)
    for event in newest:
        hash = mix(hash, event)
    mask = np.uint64(len(frontiers.table) - 1)
    slot = hash & mask
    while frontiers.table[slot] != 0:  # an open-addressing hash table of the frontiers' numbers + 1
        old = frontiers.table[slot] - 1
        if frontiers.hash[old] == hash and frontiers.owner[old] == owner:
            same = True
            for process in range(len(newest)):
                same = same and frontiers.newest[old, process] == newest[process]
            if same:
                return old, hash
        slot = (slot + np.uint64(1)) & mask
    return 0, hash


@kernel
def add_frontier(frontiers: Frontiers, owner: int, newest: Int32s, sent: Int32s, hash: Word) -> int:
    """Add a frontier and return its number; `sent` counts the sends up to each event."""
    new = frontiers.size[0]
    frontiers.owner[new] = owner
    frontiers.total[new] = 0
    for process in range(len(newest)):
        frontiers.newest[new, process] = newest[process]
        frontiers.sent[new, process] = 0
        frontiers.total[new] += sent[newest[process]]
    frontiers.locals[new] = frontiers.coexisting[new] = frontiers.length[new] = 0
    return commit_entry(frontiers, find_free_slot(frontiers.table, hash), hash)


@kernel
def link_if_coexisting(index: AnyIndex, numbers: Int32s, sent: Int32s, new: int, other: int, max_sends: int) -> None:
    """Link two frontiers with each other if they can coexist."""
    frontiers = index.frontiers
    if can_coexist(frontiers, index.events.previous, numbers, sent, new, other, max_sends):
        add_cell(index.cells, frontiers.coexisting, new, other)
        add_cell(index.cells, frontiers.coexisting, other, new)
        frontiers.length[new] += 1
        frontiers.length[other] += 1


@kernel
def link_from_list(
    index: AnyIndex, numbers: Int32s, sent: Int32s, new: int, cell: int, process: int, number: int, max_sends: int
) -> None:
    """Link `new` with the frontiers in the list `cell` that can coexist with it.

    Only frontiers that know fewer than `number` events of `process` are tried.
    """
    while cell > 0:
        other = index.cells.item[cell]
        if numbers[index.frontiers.newest[other, process]] < number:
            link_if_coexisting(index, numbers, sent, new, other, max_sends)
        cell = index.cells.rest[cell]


@kernel
def link_from_event(index: AnyIndex, numbers: Int32s, sent: Int32s, new: int, event: int, max_sends: int) -> None:
    """Link `new` with the frontiers that know `event` and can coexist with it."""
    cell = index.events.told[event]
    while cell > 0:
        link_if_coexisting(index, numbers, sent, new, index.cells.item[cell], max_sends)
        cell = index.cells.rest[cell]


@kernel
def link_coexisting(
    index: AnyIndex, numbers: Int32s, sent: Int32s, new: int, origin: int, received: int, sender: int, max_sends: int
) -> None:
    """Link the frontier `new` with all older frontiers that can coexist with it.

    `new` was first reached by a step from the frontier `origin` (0: none). If that step received the event `received`
    (0: none), `sender` is the sender's frontier just after that event.

    Knowledge only grows, so either of two lists contains all partners; the shorter one is searched. The first has the
    partners of `origin` and, if the step was a send, the frontiers that know this send. The second has the partners of
    `sender` and the frontiers that know `received`.
    """
    frontiers, events = index.frontiers, index.events
    owner = frontiers.owner[new]
    if origin == 0:
        for other in range(1, new):
            link_if_coexisting(index, numbers, sent, new, other, max_sends)
    elif received > 0 and frontiers.length[sender] + events.length[received] < frontiers.length[origin]:
        partners, process = frontiers.coexisting[sender], frontiers.owner[sender]
        link_from_list(index, numbers, sent, new, partners, process, numbers[received], max_sends)
        link_from_event(index, numbers, sent, new, received, max_sends)
    else:
        newest = frontiers.newest[new, owner]
        link_from_list(index, numbers, sent, new, frontiers.coexisting[origin], owner, numbers[newest] + 1, max_sends)
        if newest != frontiers.newest[origin, owner]:
            link_from_event(index, numbers, sent, new, newest, max_sends)
    for event in frontiers.newest[new]:  # list it under every event that it knows, for later frontiers to find
        while event > 0:
            add_cell(index.cells, events.told, event, new)
            events.length[event] += 1
            event = events.previous[event]


@kernel
def list_senders(space: SpaceTables, begin: int, end: int, senders: Int32s) -> int:
    """Write into `senders` the local states from `begin` to `end - 1` that may still send, and return their number."""
    locals, system = space.locals, space.system
    count = 0
    for local in range(begin, end):
        known = count_known_sends(space.sends.number, space.pasts.newest[locals.past[local]])
        if known < system.most_sends and locals.sent[local] < system.most_sends_each:
            senders[count] = local
            count += 1
    return count


@kernel
def find_frontier_with(frontiers: Frontiers, owner: int, newest: Int32s, event: int) -> int:
    """Return the frontier `newest` with the owner's entry replaced by `event`; 0 if it is not in the index.

    The entry after the last frontier serves as scratch space and must exist.
    """
    changed = frontiers.newest[frontiers.size[0]]
    for process in range(len(newest)):
        changed[process] = newest[process]
    changed[owner] = event
    frontier, _ = find_frontier(frontiers, owner, changed)
    return frontier


@kernel
def frontier_after(frontiers: Frontiers, pasts: Pasts, sends: Sends, event: int) -> int:
    """Return the frontier of the sender just after a send."""
    return find_frontier_with(frontiers, sends.sender[event], pasts.newest[sends.past[event]], sends.known_as[event])


@kernel
def index_locals(index: Index, space: SpaceTables, symmetry: Symmetry, begin: int, end: int, max_frontiers: int) -> int:
    """Index the local states `begin` to `end - 1` by frontier, except those that symmetry reduction drops.

    Stops early if cells may run out or there are `max_frontiers` frontiers. Returns the first unprocessed local state.
    """
    frontiers, cells, entries = index.frontiers, index.cells, index.locals
    pasts, sends = space.pasts, space.sends
    for local in range(begin, end):
        past = space.locals.past[local]
        owner, newest = pasts.owner[past], pasts.newest[past]
        if count_known_sends(sends.number, newest) == symmetry.most_sends:
            if count_represented(symmetry, sends, owner, newest) > 0:
                entries.frontier[local] = SATURATED
            elif is_in_sample(symmetry, owner, newest):
                entries.frontier[local] = CHECK_ONLY
            continue
        frontier, hash = find_frontier(frontiers, owner, newest)
        if frontier == 0:
            # At worst it is linked both ways with every older frontier, and listed under each send that it knows.
            needed = 2 * frontiers.size[0] + symmetry.most_sends
            if cells.size[0] + needed > len(cells.item) or frontiers.size[0] >= max_frontiers:
                return local
            # The step that first led to this local state began at the frontier `origin`, and received this event.
            received = entries.received[local]
            sender = frontier_after(frontiers, pasts, sends, received) if received > 0 else 0
            frontier = add_frontier(frontiers, owner, newest, sends.number, hash)
            origin, event = entries.origin[local], sends.known_as[received] if sender > 0 else 0
            max_sends = symmetry.most_sends - 1  # the packet that one partner sends to the other adds a send
            link_coexisting(index, sends.number, sends.number, frontier, origin, event, sender, max_sends)
        entries.frontier[local] = frontier
        add_member(frontiers, entries.rest, frontier, local)
    return end


@kernel
def index_events(index: Index, pasts: Pasts, sends: Sends, begin: int, end: int) -> None:
    """Index send events under their representatives."""
    events = index.events
    for event in range(begin, end):
        events.previous[event] = previous_send(pasts, sends, event)
        representative = sends.known_as[event]
        events.rest_alike[event] = events.alike[representative]
        events.alike[representative] = event


@kernel
def index_packets(index: Index, space: SpaceTables, begin: int, end: int, first_event: int) -> int:
    """Index the packets `begin` to `end - 1` by send event and by the sender's frontier.

    Returns the number of late packets: those whose representative is older than `first_event`, the first event of
    this round of the search. They are also listed under that representative, by destination.
    """
    frontiers, entries, events = index.frontiers, index.packets, index.events
    pasts, sends, packets = space.pasts, space.sends, space.packets
    late = 0
    for packet in range(begin, end):
        event = packets.event[packet]
        past = sends.past[event]
        frontier, _ = find_frontier(frontiers, pasts.owner[past], pasts.newest[past])
        to = packets.to[packet]
        entries.rest_sent[packet] = frontiers.sent[frontier, to]
        frontiers.sent[frontier, to] = packet
        entries.rest_event[packet] = events.packets[event]
        events.packets[event] = packet
        representative = sends.known_as[event]
        if representative < first_event:
            entries.rest_late[packet] = events.late[representative, to]
            events.late[representative, to] = packet
            late += 1
    return late
