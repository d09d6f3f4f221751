"""The violation bits of the built-in properties, and kernels that check Minimality and NoNeedlessDelay.

Minimality compares the "facts" (message M must still reach destination d) that a model state or packet asserts with
those that its causal past requires: M is `known`, is not known to be delivered at d (`own`), and precedes no other
known message to d (`cover`). These are bit masks (see `tables`); `strange` flags a fact outside the bounds.
NoNeedlessDelay forbids holding back a message whose predecessors are all delivered.
"""

# mypy: disable-error-code="no-untyped-def"

from __future__ import annotations

import numpy as np

from precede.checker.core.incarnations import NAME_ONLY
from precede.checker.support.native.kernels import inlined, kernel
from .causal_pasts import is_deliverable, past_of_deliveries
from .message_lookup import matches_id
from .tables import DELIVERY_COUNT, FIRST_DELIVERY, MORE

NEGATIVE_INDICES = False

CAUSAL_ORDER = 1
NEEDLESS_DELAY = 2
DEADLOCK = 4
STATE_MISSING = 8
STATE_REDUNDANT = 16
PACKET_MISSING = 32
PACKET_REDUNDANT = 64
INTEGRITY = 128
FIRST_USER_BIT = 256
"""The first bit for a user's own properties."""
FAILURE = 1 << 31
"""The bit that a search records when it takes a step in which the model or a property has raised an exception."""
FAILED = -FAILURE
"""The same bit in the columns `flags`, which are signed 32-bit numbers."""
PROPERTY_BITS = 32
ALL_BITS = (1 << PROPERTY_BITS) - 1

FACTS_FAILED = 2
"""In `FactMasks.strange`: the model raised an exception when it was asked for these facts."""


@inlined
def check_state_facts(pasts, sends, facts, local, locals):
    """Return the Minimality bits of a local state: its asserted facts against those that its past requires."""
    past = locals.past[local]
    model = locals.model[local]
    if facts.strange[model] == FACTS_FAILED:
        return FAILED
    missing = False
    redundant = facts.strange[model] != 0
    for destination in range(pasts.newest.shape[1]):
        there = past_of_deliveries(pasts, sends, past, destination)
        for word in range(pasts.own.shape[1]):
            settled = pasts.cover[past, destination, word] | pasts.own[there, word]
            required = pasts.known[past, destination, word] & ~settled
            asserted = facts.asserted[model, destination, word]
            missing = missing or required & ~asserted != np.uint64(0)
            redundant = redundant or asserted & ~required != np.uint64(0)
    return (STATE_MISSING if missing else 0) | (STATE_REDUNDANT if redundant else 0)


@kernel
def check_packet_facts(pasts, sends, dest_bits, facts, packet, packets):
    """Return the Minimality bits of a packet. Facts about its message's other destinations are not required."""
    event = packets.event[packet]
    past = sends.past[event]
    copy = packets.copy[packet]
    if facts.strange[copy] == FACTS_FAILED:
        return FAILED
    bits = dest_bits[sends.dests[event]]
    missing = False
    redundant = facts.strange[copy] != 0
    for destination in range(pasts.newest.shape[1]):
        addressed = (bits >> np.uint64(destination)) & np.uint64(1) != np.uint64(0)
        there = past_of_deliveries(pasts, sends, past, destination)
        for word in range(pasts.own.shape[1]):
            settled = pasts.cover[past, destination, word] | pasts.own[there, word]
            required = pasts.known[past, destination, word] & ~settled
            if addressed and destination != packets.to[packet]:
                required = np.uint64(0)
            asserted = facts.asserted[copy, destination, word]
            missing = missing or required & ~asserted != np.uint64(0)
            redundant = redundant or asserted & ~required != np.uint64(0)
    return (PACKET_MISSING if missing else 0) | (PACKET_REDUNDANT if redundant else 0)


@inlined
def delays_needlessly(pasts, sends, held, locals, local, answers, answer, delivered, messages):
    """Return whether the process holds a deliverable message that none of its internal steps delivers.

    `answer` is the first alternative of the internal steps, or -1.
    """
    past = locals.past[local]
    item = locals.held[local]
    while item > 0:
        event = held.event[item]
        if is_deliverable(pasts, sends, past, event):
            ready = False
            alternative = answer
            while alternative >= 0:
                first = answers.rows[alternative, FIRST_DELIVERY]
                for place in range(first, first + answers.rows[alternative, DELIVERY_COUNT]):
                    message = delivered.items[place]
                    if matches_id(sends, event, messages, message) and (
                        messages.tag[message] == NAME_ONLY or messages.dests[message] == sends.dests[event]
                    ):
                        ready = True
                alternative = alternative + 1 if answers.rows[alternative, MORE] != 0 else -1
            if not ready:
                return True
        item = held.rest[item]
    return False
