"""Kernels that apply the order of FIFO channels to the closure of a direct model.

The packets *ahead* of a packet are those that its sender sent to the same process before, and that are not delivered
there. The packet's past lists the sends, and the receiver's past the deliveries, so no global state is needed.
"""

# mypy: disable-error-code="no-untyped-def"

from __future__ import annotations

from ..engine.arrays import find_slot, pair_key
from ..engine.compiled import inlined, kernel
from ..engine.enabled_actions import FIFO_DELIVERY
from ..engine.pasts import is_delivered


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
