"""Kernels that take from a new state of the reduced search the packets that can no longer have an effect.

For example, P sends a message again, and Q will ignore it whenever it arrives. The full search has states with and
without that packet in transit, for every later state of the others. Here the successor of P's step already lacks it.

A `step` is negative if the packet must wait or the reaction is not computed yet. A receipt is UNSTABLE if an earlier
round has shown that the packet would have an effect if it came later. The process `rules.watched` absorbs nothing.
"""

# mypy: disable-error-code="no-any-return"

from precede.checker.support.native.arrays import Int32s
from precede.checker.support.native.kernels import inlined, kernel
from ..states.enabled_actions import UNKNOWN_STEP, blocks_queue, look_up_receive
from ..states.state_vectors import CRASHES, RESTARTS, faults_used, insert_packet, remove_packet
from ..storage.tables import CRASHED_ID, SpaceTables
from .reduced_tables import ABSORBED, UNSTABLE, ReducedTables, StepUses

MAX_CHAIN = 4096
"""After this many receipts in one absorption, idle receipts are taken to answer each other for ever."""


@inlined
def record_use(uses: StepUses, step: int, how: int, local: int, packet: int) -> None:
    """Record that a step from the state `local`, which receives `packet` (0: none), was TAKEN or ABSORBED."""
    uses.how[step] |= how
    uses.local[step] = local
    uses.packet[step] = packet


@inlined
def add_step_packets(space: SpaceTables, row: Int32s, step: int) -> None:
    """Put the packets of a local step in transit. The state vector must have room for them."""
    for item in range(space.steps.first[step], space.steps.first[step] + space.steps.length[step]):
        packet = space.local_packets.items[item]
        space.packets.reached[packet] = 1
        insert_packet(space, row, packet)


@inlined
def may_crash(space: SpaceTables, row: Int32s) -> bool:
    """Return whether the bound allows another crash."""
    return space.system.crashes > 0 and faults_used(row, space.system, CRASHES) < space.system.crashes


@inlined
def is_down_for_good(space: SpaceTables, row: Int32s, process: int) -> bool:
    """Return whether a process has crashed, and the bound allows no more restarts."""
    if space.system.crashes == 0 or space.locals.model[row[process]] != CRASHED_ID:
        return False
    return faults_used(row, space.system, RESTARTS) >= space.system.restarts


@inlined
def is_absorbable(space: SpaceTables, search: ReducedTables, local: int, step: int, max_replies: int) -> bool:
    """Return whether a receipt in the state `local` is idle, violates nothing, and is not known to be unstable."""
    steps = space.steps
    return (
        search.uses.after[step] == local
        and steps.alternative[step] < 0
        and steps.length[step] <= max_replies
        and steps.flags[step] & search.rules.bits == 0
        and search.uses.how[step] & UNSTABLE == 0
    )


@kernel
def is_reply_void(space: SpaceTables, search: ReducedTables, row: Int32s, step: int) -> tuple[bool, bool]:
    """Return whether the reply of an idle receipt would be dead, or absorbed without a reply; and whether it is known.

    It then makes no difference if a crash prevents the reply.
    """
    reply = space.local_packets.items[space.steps.first[step]]
    process = space.packets.to[reply]
    if is_down_for_good(space, row, process):
        return True, True
    receipt = look_up_receive(row[process], reply, space.known_steps, search.missing)
    if receipt < 0 or process == search.rules.watched:
        return False, receipt != UNKNOWN_STEP
    return is_absorbable(space, search, row[process], receipt, 0), True


@kernel
def absorb(space: SpaceTables, search: ReducedTables, row: Int32s) -> bool:
    """Drop the dead packets of `row`, and take idle receipts until none is enabled. Return False if one is missing."""
    system, packets, rules = space.system, space.packets, search.rules
    # `blocked_channel` is the FIFO channel whose further packets wait behind one that stays in transit.
    index, blocked_channel, replies, all_computed = system.head, -1, 0, True
    while index < len(row) and row[index] != 0:
        packet = row[index]
        process = packets.to[packet]
        if is_down_for_good(space, row, process):
            remove_packet(row, index)
            continue
        if packets.channel[packet] == blocked_channel:
            index += 1
            continue
        local = row[process]
        step = look_up_receive(local, packet, space.known_steps, search.missing)
        all_computed = all_computed and step != UNKNOWN_STEP
        is_idle = (
            step >= 0 and process != rules.watched and is_absorbable(space, search, local, step, rules.max_replies)
        )
        if is_idle and space.steps.length[step] > 0 and may_crash(space, row):
            # A crash could come before this receipt and prevent its reply.
            is_idle, is_known = is_reply_void(space, search, row, step)
            all_computed = all_computed and is_known
        if not is_idle:
            if blocks_queue(step, system):
                blocked_channel = packets.channel[packet]
            index += 1
            continue
        record_use(search.uses, step, ABSORBED, local, packet)
        remove_packet(row, index)
        if space.steps.length[step] > 0:
            add_step_packets(space, row, step)
            index, replies = system.head, replies + 1  # the reply may be anywhere in the vector, and idle too
            if replies > MAX_CHAIN:
                rules.is_endless[0] = 1
                return False
    return all_computed
