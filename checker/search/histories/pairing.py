"""Kernels that list each compatible (local state, packet) pair once, in time proportional to the number of pairs.

Suppose that P has sent m to Q and R. A local state of R can meet the packet of m in two ways:
- It *knows* of m, say from a later message of Q, and has not delivered it. The packet is then found through the send
  event in R's own past (`pair_with_known`).
- It does not know of m. Then its frontier must be able to coexist with P's frontier just before the send. `index` has
  linked such frontiers, and lists the packets sent from each (`pair_with_unknown`).

Each closure round pairs only what is new: `pair_locals` the new local states with all packets, and `pair_packets` the
new packets with older local states. Those usually cannot know of a new packet's message. With light pasts, or several
states for one past, they can: the packet is then late, and `pair_late` finds these pairs. With symmetry reduction,
some pairs are *pruned*, since a renaming of them is kept.

On FIFO channels, `count_unknown_ahead` finds the packets ahead (`channel_order`). The packet's past lists the sends,
and the receiver's past the deliveries, so this needs no global state.
"""

# mypy: disable-error-code="no-any-return"

from precede.checker.support.native.arrays import Int32s, Int64s
from precede.checker.support.native.kernels import inlined, kernel
from ..explicit.states.enabled_actions import FIFO_DELIVERY
from ..explicit.steps.abstraction_levels import FULL
from ..explicit.steps.causal_pasts import is_addressed, is_delivered, is_subset
from ..explicit.storage.hashing import IntMap, find_slot, pair_key
from ..explicit.storage.tables import SpaceTables
from .channel_order import BLOCKED
from .compatibility import is_known_to
from .index import find_frontier
from .symmetry import Symmetry, is_pruned
from .tables import DROPPED, END, Frontiers, Index, PairBuffer, first_member, next_member


@kernel
def add_pair(buffer: PairBuffer, local: int, packet: int) -> None:
    """Append a pair to the buffer; if the buffer is full, only count the pair."""
    size = buffer.size[0]
    if size < len(buffer.pairs):
        buffer.pairs[size, 0] = local
        buffer.pairs[size, 1] = packet
    buffer.size[0] = size + 1


@inlined
def withdraw_overflow(buffer: PairBuffer, size_before: int) -> bool:
    """If the pairs since `size_before` did not all fit, withdraw them for the next batch, and return True."""
    if buffer.size[0] <= len(buffer.pairs):
        return False
    buffer.size[0] = size_before
    return True


@inlined
def pair_with_event(index: Index, space: SpaceTables, buffer: PairBuffer, local: int, representative: int) -> None:
    """Pair a local state with the packets that go to its process, of each send that `representative` stands for."""
    pasts, sends, events = space.pasts, space.sends, index.events
    past = space.locals.past[local]
    owner = pasts.owner[past]
    event = events.alike[representative]
    while event > 0:
        # With light pasts, the state may have met any of these events whose own past it knows.
        if sends.level[0] == FULL or is_known_to(events.previous, sends.number, pasts.newest, sends.past[event], past):
            packet = events.packets[event]
            while packet > 0:
                if space.packets.to[packet] == owner:
                    add_pair(buffer, local, packet)
                packet = index.packets.rest_event[packet]
        event = events.rest_alike[event]


@inlined
def is_awaited(space: SpaceTables, local: int, event: int) -> bool:
    """Return whether the message of `event` is addressed to a local state, which neither has delivered nor holds it."""
    past, cell = space.locals.past[local], space.locals.held[local]
    if not is_addressed(space.rules, space.sends, event, space.pasts.owner[past]):
        return False
    while cell > 0 and space.held.event[cell] != event:
        cell = space.held.rest[cell]
    return cell == 0 and not is_delivered(space.pasts, space.sends, space.rules.per_process, past, event)


@kernel
def pair_with_known(index: Index, space: SpaceTables, buffer: PairBuffer, local: int) -> None:
    """Pair a local state with the packets of messages that it knows of and awaits."""
    past = space.locals.past[local]
    for representative in space.pasts.newest[past]:
        while representative > 0:
            if is_awaited(space, local, representative):
                pair_with_event(index, space, buffer, local, representative)
            representative = index.events.previous[representative]


@kernel
def pair_with_late(index: Index, space: SpaceTables, buffer: PairBuffer, local: int, first: int) -> None:
    """Like `pair_with_known`, but only for late packets with numbers from `first` on."""
    pasts, sends, packets = space.pasts, space.sends, space.packets
    past = space.locals.past[local]
    owner = pasts.owner[past]
    events = index.events
    for process in range(pasts.newest.shape[1]):
        representative = pasts.newest[past, process]
        while representative > 0:
            packet = events.late[representative, owner]
            while packet >= first and is_awaited(space, local, packets.event[packet]):  # the newest come first
                if is_known_to(events.previous, sends.number, pasts.newest, sends.past[packets.event[packet]], past):
                    add_pair(buffer, local, packet)
                packet = index.packets.rest_late[packet]
            representative = events.previous[representative]


@kernel
def pair_with_unknown(
    index: Index, space: SpaceTables, symmetry: Symmetry, buffer: PairBuffer, local: int, scratch: Int32s
) -> None:
    """Pair a local state with packets from coexisting frontiers whose messages it does not know of."""
    frontier = index.locals.frontier[local]
    owner = index.frontiers.owner[frontier]
    cell = index.frontiers.coexisting[frontier]  # a list of frontiers, whose links are in `index.cells`
    while cell > 0:
        other = index.cells.item[cell]
        packet = index.frontiers.sent[other, owner]
        while packet > 0:
            event = space.packets.event[packet]
            if not is_pruned(symmetry, index.frontiers, frontier, other, event, space.sends, scratch):
                add_pair(buffer, local, packet)
            packet = index.packets.rest_sent[packet]
        cell = index.cells.rest[cell]


@kernel
def pair_locals(
    index: Index, space: SpaceTables, symmetry: Symmetry, buffer: PairBuffer, begin: int, end: int, scratch: Int32s
) -> int:
    """Pair the local states `begin` to `end - 1` with all indexed packets. `scratch` is for `is_pruned`.

    Returns the first local state whose pairs did not fit into the buffer, or `end`.
    """
    for local in range(begin, end):
        frontier = index.locals.frontier[local]
        if frontier == DROPPED:
            continue
        size = buffer.size[0]
        pair_with_known(index, space, buffer, local)
        if frontier > 0:  # else it knows of as many sends as the bound allows, so no message is unknown to it
            pair_with_unknown(index, space, symmetry, buffer, local, scratch)
        if withdraw_overflow(buffer, size):
            return local
    return end


@kernel
def pair_late(index: Index, space: SpaceTables, buffer: PairBuffer, begin: int, end: int, first: int) -> int:
    """Pair the local states `begin` to `end - 1` with the late packets from `first` on.

    Returns the same as `pair_locals`.
    """
    for local in range(begin, end):
        if index.locals.frontier[local] == DROPPED:
            continue
        size = buffer.size[0]
        pair_with_late(index, space, buffer, local, first)
        if withdraw_overflow(buffer, size):
            return local
    return end


@inlined
def pair_with_older(
    frontiers: Frontiers, rest: Int32s, buffer: PairBuffer, frontier: int, before: int, packet: int
) -> None:
    """Pair a packet with the members of a frontier whose numbers are below `before`. Their links are in `rest`."""
    local = first_member(frontiers, frontier)
    while local != END:
        if local < before:
            add_pair(buffer, local, packet)
        local = next_member(rest, local)


@kernel
def pair_packets(
    index: Index,
    space: SpaceTables,
    symmetry: Symmetry,
    buffer: PairBuffer,
    begin: int,
    end: int,
    before: int,
    scratch: Int32s,
) -> int:
    """Pair the packets `begin` to `end - 1` with local states below `before` that do not know of their messages.

    Returns the first packet whose pairs did not fit into the buffer, or `end`.
    """
    frontiers, pasts, sends, packets = index.frontiers, space.pasts, space.sends, space.packets
    for packet in range(begin, end):
        size = buffer.size[0]
        event = packets.event[packet]
        to = packets.to[packet]
        if sends.sender[event] == to:  # the sender knows of its own message
            continue
        past = sends.past[event]
        sender_frontier, _ = find_frontier(frontiers, pasts.owner[past], pasts.newest[past])
        cell = frontiers.coexisting[sender_frontier]
        while cell > 0:
            frontier = index.cells.item[cell]
            is_receiver = frontiers.owner[frontier] == to
            if is_receiver and not is_pruned(symmetry, frontiers, frontier, sender_frontier, event, sends, scratch):
                pair_with_older(frontiers, index.locals.rest, buffer, frontier, before, packet)
            cell = index.cells.rest[cell]
        if withdraw_overflow(buffer, size):
            return packet
    return end


@inlined
def count_unknown_copies(index: Index, space: SpaceTables, answered: IntMap, local: int, packet: int) -> int:
    """Return for how many packets ahead of this one it is still unknown whether the local state would accept them.

    Returns BLOCKED if one must be received first: any under FIFO_DELIVERY, else one that the model accepts. `answered`
    is a hash map from (the model's state, the model's packet) to its answer; the key 0 marks a free slot.
    """
    locals, packets = space.locals, space.packets
    to = packets.to[packet]
    unknown = 0
    event = index.events.previous[packets.event[packet]]
    while event > 0:
        if is_awaited(space, local, event):
            if space.system.channel == FIFO_DELIVERY:
                return BLOCKED
            ahead = index.events.packets[event]
            while ahead > 0:
                if packets.to[ahead] == to:
                    slot = find_slot(answered.keys, pair_key(locals.model[local], packets.copy[ahead]))
                    if answered.keys[slot] == 0:
                        unknown += 1
                    elif answered.values[slot] >= 0:  # the model accepts it
                        return BLOCKED
                ahead = index.packets.rest_event[ahead]
        event = index.events.previous[event]
    return unknown


@kernel
def count_unknown_ahead(index: Index, space: SpaceTables, answered: IntMap, pairs: Int32s, counts: Int64s) -> None:
    """Write `count_unknown_copies` of each (local state, packet) pair into `counts`."""
    for place in range(len(pairs)):
        counts[place] = count_unknown_copies(index, space, answered, pairs[place, 0], pairs[place, 1])


@kernel
def any_unjustified_wait(space: SpaceTables, pairs: Int32s, results: Int64s) -> bool:
    """Return whether a packet waits although its receiver has delivered all its causal predecessors."""
    pasts = space.pasts
    for index in range(len(results)):
        if results[index] < 0:
            local, packet = pairs[index, 0], pairs[index, 1]
            past, before = space.locals.past[local], space.sends.past[space.packets.event[packet]]
            # `known[before, p]` has the messages to p in the past of the send, and `own` the deliveries.
            if is_subset(pasts.known[before, pasts.owner[past]], pasts.own[past]):
                return True
    return False
