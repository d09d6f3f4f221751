"""Kernels that say which obligation of weak fairness a transition fulfils. Obligations are compared as integers:

- the receipt of a packet is the packet's number, which is positive;
- the internal steps of one process, the joint steps of all, and the sends that a scenario (`script`) prescribes to one
  process are negative, and derived from their place (`states.actions`);
- faults, optional steps and other sends are NO_DUTY: a fair run need never take them.
"""

# mypy: disable-error-code="no-any-return"

import numpy as np

from precede.checker.support.native.arrays import Bools, Int32s
from precede.checker.support.native.kernels import inlined, kernel
from ..states.actions import MAX_ALTERNATIVES, PLACES_PER_PACKET, RECEIPT
from ..steps.protocol_tables import OPTIONAL
from ..storage.hashing import find_slot, pair_key
from ..storage.tables import SpaceTables

NO_DUTY = 0


@inlined
def duty_at(place: int) -> int:
    """Return the fairness obligation to take some alternative at the place of an internal or joint step."""
    return -1 - place


@inlined
def scripted_send_duty(process: int, width: int) -> int:
    """Return the obligation of a process to make its next send. It is the same for all its destination sets."""
    return duty_at(process * width)


@kernel
def obligation_of(space: SpaceTables, row: Int32s, action: int) -> int:
    """Return the fairness obligation that an action of the state `row` fulfils."""
    system, places = space.system, space.system.places
    place, alternative = action // MAX_ALTERNATIVES, action % MAX_ALTERNATIVES
    if place < places.internal:
        is_scripted = len(space.script.on) > 0
        return scripted_send_duty(place // system.width, system.width) if is_scripted else NO_DUTY
    if place < places.joint:
        step = space.locals.internal[row[place - places.internal]] + alternative
        return NO_DUTY if space.steps.flags[step] & OPTIONAL else duty_at(place)
    if place == places.joint:
        return duty_at(place)
    if place >= places.packet and (place - places.packet) % PLACES_PER_PACKET == RECEIPT:
        return row[system.head + (place - places.packet) // PLACES_PER_PACKET]
    return NO_DUTY


@kernel
def list_obligations(space: SpaceTables, rows: Int32s, sources: Int32s, actions: Int32s, duties: Int32s) -> None:
    """Write into `duties` the obligation of each action, whose state is the one of `rows` that `sources` gives."""
    for index in range(len(actions)):
        duties[index] = obligation_of(space, rows[sources[index]], actions[index])


@kernel
def mark_pending_receipts(space: SpaceTables, rows: Int32s, is_pending: Bools) -> None:
    """Mark the states in which a receipt that changes something is known to be enabled.

    It looks at the head of a queue only. A receipt that transmits just its own packet again may change nothing.
    """
    system, packets, known_steps, steps = space.system, space.packets, space.known_steps, space.steps
    for number in range(len(is_pending)):
        row, channel = rows[number], -1
        for index in range(system.head, len(row)):
            packet = row[index]
            if packet == 0 or is_pending[number]:
                break
            if not system.queued or packets.channel[packet] != channel:
                slot = find_slot(known_steps.keys, pair_key(row[packets.to[packet]], packet))
                if known_steps.keys[slot] != np.uint64(0) and known_steps.values[slot] >= 0:
                    step = known_steps.values[slot]
                    is_pending[number] = (
                        steps.length[step] != 1 or space.local_packets.items[steps.first[step]] != packet
                    )
            channel = packets.channel[packet]
