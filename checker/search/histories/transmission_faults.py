"""Kernels that apply channel order and faults when nodes are paired with parcels.

Each fault is charged to one process: a crash or restart to its process, a duplicate or loss to the packet's receiver. A
transmission records the faults of its process so far, so the faults in a past can be added up like its sends. The four
counts are packed into one integer, so that `2 * LOSS + CRASH` means two losses and a crash.

A loss is no step of its own here. If P has transmitted x and then y on a FIFO channel, Q may receive y at once, and is
charged for losing x (`lose_parcels_ahead`).
"""

# mypy: disable-error-code="no-any-return"

from precede.checker.support.native.arrays import Int32s, Int64s
from precede.checker.support.native.kernels import inlined, kernel
from ..explicit.states.enabled_actions import FIFO_DELIVERY, UNORDERED
from ..explicit.steps.local_steps import WAITS
from ..explicit.storage.hashing import IntMap, find_slot, pair_key
from ..explicit.storage.tables import CRASHED_ID, SpaceTables
from .channel_order import BLOCKED
from .transmission_steps import copy_knowledge, has_received, insert_received, intern_knowledge, newest_known, take_step
from .transmission_tables import COUNT_BITS, CRASH, DUPLICATE, LOSS, RESTART, TransmissionTables
from .violations import ViolationLog

NOT_ALLOWED = -1
BORROW_BITS = (DUPLICATE + LOSS + CRASH + RESTART) << (COUNT_BITS - 1)
"""The highest bit of each count. A subtraction sets one of them if a count becomes negative."""


@kernel
def faults_allowed(faults: int, max_faults: int) -> bool:
    """Return whether each of the four counts in `faults` is at most that in `max_faults`."""
    return (max_faults - faults) & BORROW_BITS == 0


@kernel
def count_faults(net: TransmissionTables, known: int, parcel: int) -> int:
    """Return the packed fault counts that the knowledge `known` and the parcel (0: none) know of together."""
    knowledge = net.knowledge
    total = knowledge.faults[known]
    for process in range(knowledge.newest.shape[1]):
        event = newest_known(net, known, parcel, process)
        if event > 0 and process != knowledge.owner[known]:
            total += knowledge.faults[net.events.before[event]]
    return total


@kernel
def drop_excess_faults(net: TransmissionTables, pairs: Int32s) -> int:
    """Remove the (node, parcel) pairs that meet only after more faults than allowed; return how many are left."""
    kept = 0
    for place in range(len(pairs)):
        node, parcel = pairs[place, 0], pairs[place, 1]
        known = net.nodes.knowledge[node]
        duplicate_fault = DUPLICATE if has_received(net.received, net.knowledge.received[known], parcel) else 0
        if faults_allowed(count_faults(net, known, parcel) + duplicate_fault, net.most_faults):
            pairs[kept, 0], pairs[kept, 1] = node, parcel
            kept += 1
    return kept


@inlined
def find_receive_step(net: TransmissionTables, node: int, parcel: int, known_steps: IntMap) -> int:
    """Return the first local step in which a node receives a parcel; negative if it waits or is not computed."""
    slot = find_slot(known_steps.keys, pair_key(net.nodes.state[node], net.parcels.packet[parcel]))
    return known_steps.values[slot] if known_steps.keys[slot] != 0 else WAITS


@kernel
def newest_unreceived(net: TransmissionTables, known: int, event: int, end: int) -> int:
    """Return the newest parcel in transit to the owner of `known` from `event` or its process's earlier ones.

    Only parcels with numbers below `end` count; on one channel, older parcels have lower numbers. 0 if there is none.
    """
    parcels, knowledge = net.parcels, net.knowledge
    found = 0
    while event > 0 and found == 0:
        parcel = net.events.first[event]
        # The parcels of one transmission are consecutive, so the last match is the newest.
        while parcel > 0 and parcel < end and parcels.transmission[parcel] == event:
            is_addressed = parcels.to[parcel] == knowledge.owner[known]
            if is_addressed and not has_received(net.received, knowledge.received[known], parcel):
                found = parcel
            parcel += 1
        event = net.events.previous[event]
    return found


@kernel
def add_fault(net: TransmissionTables, known: int, fault: int, lost: int) -> int:
    """Return the knowledge with one more fault; `lost` is the parcel that the fault loses, or 0."""
    new = copy_knowledge(net.knowledge, known)
    net.knowledge.faults[new] += fault
    if lost > 0:
        net.knowledge.received[new] = insert_received(net.received, net.knowledge.received[known], lost)
    return intern_knowledge(net.knowledge)


@kernel
def count_unknown_parcels(net: TransmissionTables, pairs: Int32s, known_steps: IntMap, counts: Int64s) -> None:
    """Write into `counts` how many parcels ahead of each (node, parcel) pair have no computed receipt yet.

    The count is BLOCKED if more of them must be received first than may be lost; see `channel_order`.
    """
    for index in range(len(pairs)):
        node, parcel = pairs[index, 0], pairs[index, 1]
        known = net.nodes.knowledge[node]
        counts[index] = 0
        if has_received(net.received, net.knowledge.received[known], parcel):  # a duplicate has no fixed position
            continue
        faults = count_faults(net, known, parcel)
        ahead = newest_unreceived(net, known, net.parcels.transmission[parcel], parcel)
        while ahead > 0 and counts[index] != BLOCKED:
            slot = find_slot(known_steps.keys, pair_key(net.nodes.state[node], net.parcels.packet[ahead]))
            # A parcel ahead must be lost under FIFO_DELIVERY, or if the model is known to accept that parcel.
            if net.channel == FIFO_DELIVERY or (known_steps.keys[slot] != 0 and known_steps.values[slot] >= 0):
                faults += LOSS
                if not faults_allowed(faults, net.most_faults):
                    counts[index] = BLOCKED
            elif known_steps.keys[slot] == 0:
                counts[index] += 1
            ahead = newest_unreceived(net, known, net.parcels.transmission[ahead], ahead)


@kernel
def lose_parcels_ahead(net: TransmissionTables, node: int, parcel: int, known_steps: IntMap) -> int:
    """Return a node's knowledge after the loss of all parcels that a FIFO channel would hand over before `parcel`.

    Returns NOT_ALLOWED if these losses exceed the bound. A duplicate has no fixed position, so nothing precedes it.
    """
    known = net.nodes.knowledge[node]
    if has_received(net.received, net.knowledge.received[known], parcel):
        return known
    ahead = newest_unreceived(net, known, net.parcels.transmission[parcel], parcel)
    while ahead > 0:
        if net.channel == FIFO_DELIVERY or find_receive_step(net, node, ahead, known_steps) >= 0:
            if not faults_allowed(count_faults(net, known, parcel) + LOSS, net.most_faults):
                return NOT_ALLOWED
            known = add_fault(net, known, LOSS, ahead)
        ahead = newest_unreceived(net, known, net.parcels.transmission[ahead], ahead)
    return known


@kernel
def take_receipts(net: TransmissionTables, space: SpaceTables, violations: ViolationLog, pairs: Int32s) -> None:
    """Take the receive steps of those (node, parcel) pairs that the channels allow."""
    for index in range(len(pairs)):
        node, parcel = pairs[index, 0], pairs[index, 1]
        step = find_receive_step(net, node, parcel, space.known_steps)
        known = net.nodes.knowledge[node]
        if step >= 0 and net.channel != UNORDERED:
            known = lose_parcels_ahead(net, node, parcel, space.known_steps)
        if known != NOT_ALLOWED:
            take_step(net, space, violations, node, known, parcel, step, False)


@kernel
def take_crashes(net: TransmissionTables, space: SpaceTables, violations: ViolationLog, wanted: Int32s) -> None:
    """Let the nodes `wanted` crash, or restart if they have crashed, as far as the bound allows."""
    for node in wanted:
        state, known = net.nodes.state[node], net.nodes.knowledge[node]
        fault = RESTART if space.locals.model[state] == CRASHED_ID else CRASH
        if faults_allowed(count_faults(net, known, 0) + fault, net.most_faults):
            after = add_fault(net, known, fault, 0)
            take_step(net, space, violations, node, after, 0, space.locals.fault[state], False)
