"""Kernels for the successors by a rendezvous: a send and the receipts of its packets, taken as one step.

The arguments are named as in `successors`.
"""

# mypy: disable-error-code="no-any-return"

from precede.checker.support.native.arrays import Int32s
from precede.checker.support.native.kernels import inlined, kernel
from ..checks.local_checks import FAILED, PACKET_MISSING, PACKET_REDUNDANT
from ..storage.tables import LocalSteps, SpaceTables
from .actions import MAX_ALTERNATIVES
from .enabled_actions import UNKNOWN_STEP, look_up_receive
from .state_vectors import (
    NO_ACTION,
    ThreadBuffers,
    add_successor,
    hash_state,
    mark_reached,
    record_bits,
    remove_packet,
    start_successor,
    transmit,
)

NEGATIVE_INDICES = False

TOO_MANY_ALTERNATIVES = 1 << 30
"""In `MissingSteps.length`: a rendezvous has more than `MAX_ALTERNATIVES` combinations."""

ENABLED, DISABLED, UNDECIDED = range(3)
"""The outcomes of one combination of a rendezvous. It is UNDECIDED until Python has dealt with `MissingSteps`."""


@inlined
def count_alternatives(steps: LocalSteps, first: int) -> int:
    """Return the number of alternatives of a local step. They have consecutive numbers from `first` on."""
    count = 1
    while steps.alternative[first + count - 1] >= 0:
        count += 1
    return count


@kernel
def try_rendezvous(
    space: SpaceTables,
    buffers: ThreadBuffers,
    row: Int32s,
    number: int,
    sender: int,
    first: int,
    alternative: int,
    transmits: bool,
) -> tuple[int, int, int]:
    """Write the state after one combination of a rendezvous into the next free entry of the successors.

    `alternative` is a number in mixed radix: its lowest digit chooses among the alternatives of the send `first`, and
    the next ones among those of each receipt. Packets are put in transit only if `transmits`. Returns the outcome, the
    properties that the steps violate, and the product of the radices met.
    """
    system, steps, locals, packets, missing = space.system, space.steps, space.locals, space.packets, buffers.missing
    combinations = count_alternatives(steps, first)
    send, rest = first + alternative % combinations, alternative // combinations
    new = start_successor(row, buffers.successors)
    new[sender] = steps.next[send]
    if transmits:
        transmit(space, missing, new, send)
    if missing.length[0] != 0:
        return UNDECIDED, 0, combinations
    flags = steps.flags[send] & ~locals.flags[new[sender]]  # only the states after the whole step count
    flags &= ~(PACKET_MISSING | PACKET_REDUNDANT)  # these packets are never in transit
    for process in range(system.processes):
        for item in range(steps.first[send], steps.first[send] + steps.length[send]):
            packet = space.local_packets.items[item]
            if packets.event[packet] == 0 or packets.to[packet] != process:  # signals stay in transit
                continue
            receipt = look_up_receive(new[process], packet, space.known_steps, missing)
            if receipt < 0:
                return UNDECIDED if receipt == UNKNOWN_STEP else DISABLED, 0, combinations
            if steps.flags[receipt] & FAILED != 0 and steps.next[receipt] == new[process]:
                record_bits(
                    buffers.found, FAILED, number, NO_ACTION
                )  # `receive` has raised, before a later one could refuse
            ways = count_alternatives(steps, receipt)
            receipt, rest, combinations = receipt + rest % ways, rest // ways, combinations * ways
            if combinations > MAX_ALTERNATIVES:
                missing.length[0] = TOO_MANY_ALTERNATIVES
                return UNDECIDED, 0, combinations
            new[process] = steps.next[receipt]
            flags |= steps.flags[receipt] & ~locals.flags[new[process]]
            if transmits:
                index = system.head
                while new[index] != packet:
                    index += 1
                remove_packet(new, index)
                transmit(space, missing, new, receipt)
    return ENABLED if rest == 0 else DISABLED, flags, combinations


@kernel
def add_rendezvous(
    space: SpaceTables, buffers: ThreadBuffers, row: Int32s, number: int, place: int, first: int
) -> bool:
    """Add the successors by all combinations of a rendezvous.

    `first` is the send's first alternative, and `place` its place. A send with 2 alternatives and a receipt with 3 give
    6 successors, numbered as in `core.semantics`. Returns False if a receipt is not computed yet.
    """
    system, locals, successors = space.system, space.locals, buffers.successors
    sender, complete = place // system.width, True
    alternative, end = 0, 1  # the number of combinations shows only as they are tried
    while alternative < end and buffers.missing.length[0] == 0:
        # A combination is first tried without transmitting, so that a disabled one marks no packet as reached.
        outcome, flags, combinations = try_rendezvous(space, buffers, row, number, sender, first, alternative, False)
        if outcome == ENABLED:
            outcome, flags, _ = try_rendezvous(space, buffers, row, number, sender, first, alternative, True)
        if outcome == UNDECIDED:
            complete = False
        elif outcome == ENABLED:
            new = successors.row[successors.size[0]]
            for process in range(system.processes):
                if new[process] != row[process]:
                    mark_reached(locals.reached, new[process])
                    flags |= locals.flags[new[process]]
            action = place * MAX_ALTERNATIVES + alternative
            record_bits(buffers.found, flags, number, action)
            add_successor(successors, hash_state(new, system.head), number, action)
        alternative, end = alternative + 1, max(end, combinations)
    return complete
