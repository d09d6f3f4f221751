"""The violation bits of the built-in properties, and kernels that check Minimality and NoNeedlessDelay.

`local_steps` calls them once for each new packet and local state, and stores the bits in their `flags`.

For Minimality, a causal past requires the fact "M must still reach d" if it knows of M (`known`), does not know that d
has delivered M (`own`), and knows no later message to d whose delivery would imply that of M (`cover`). The required
facts must be exactly those that the model has `asserted`.
"""

# mypy: disable-error-code="no-any-return"

import numpy as np

from precede.checker.core.incarnations import NAME_ONLY
from precede.checker.support.native.arrays import Word
from precede.checker.support.native.kernels import inlined, kernel
from ..steps.causal_pasts import is_deliverable, past_of_deliveries
from ..steps.message_lookup import matches_id
from ..storage.step_tables import ModelTables
from ..storage.tables import DELIVERY_COUNT, FIRST_DELIVERY, MORE, FactMasks, Sends, SpaceTables

NEGATIVE_INDICES = False
"""Tells the compiler of kernels that no index in this file is negative, which gives faster code."""

CAUSAL_ORDER = 1 << 0  # a message is delivered before one that must precede it
NEEDLESS_DELAY = 1 << 1  # a message is held back although it could be delivered
DEADLOCK = 1 << 2  # nothing more must happen, and a message is undelivered
STATE_MISSING = 1 << 3  # Minimality: a model state lacks a required fact
STATE_REDUNDANT = 1 << 4  # Minimality: it asserts a fact that is not required
PACKET_MISSING = 1 << 5  # the same two for a packet
PACKET_REDUNDANT = 1 << 6
INTEGRITY = 1 << 7  # a message is delivered twice, or at a process to which it is not addressed
FIRST_USER_BIT = 1 << 8
"""The first bit for a user's own properties."""
FIFO_ORDER = 1 << 30
"""A message is delivered before an earlier one of its sender. Unless that is checked, this is the last user bit."""
FAILURE = 1 << 31
"""The bit that a search records when it takes a step in which the model or a property has raised an exception."""
FAILED = -FAILURE
"""The same bit in the columns `flags`, which are signed 32-bit numbers."""
PROPERTY_BITS = 32
ALL_BITS = (1 << PROPERTY_BITS) - 1

FACTS_FAILED = 2
"""In `FactMasks.strange`: the model raised an exception when it was asked for these facts."""


@inlined
def compare_facts(space: SpaceTables, facts: FactMasks, value: int, past: int, excused: Word, missing_bit: int) -> int:
    """Compare the facts of a model state or copy with those that `past` requires, except for `excused` destinations.

    Return `missing_bit` for a missing fact, and the bit after it for a redundant one.
    """
    pasts = space.pasts
    if facts.strange[value] == FACTS_FAILED:
        return FAILED
    missing = False
    redundant = facts.strange[value] != 0
    for destination in range(pasts.newest.shape[1]):
        is_excused = (excused >> np.uint64(destination)) & np.uint64(1) != np.uint64(0)
        past_at_destination = past_of_deliveries(pasts, space.sends, past, destination)
        for word in range(pasts.own.shape[1]):
            settled = pasts.cover[past, destination, word] | pasts.own[past_at_destination, word]
            required = np.uint64(0) if is_excused else pasts.known[past, destination, word] & ~settled
            asserted = facts.asserted[value, destination, word]
            missing = missing or required & ~asserted != np.uint64(0)
            redundant = redundant or asserted & ~required != np.uint64(0)
    return (missing_bit if missing else 0) | (missing_bit << 1 if redundant else 0)


@inlined
def check_state_facts(space: SpaceTables, facts: FactMasks, local: int) -> int:
    """Return the Minimality bits of a local state."""
    return compare_facts(space, facts, space.locals.model[local], space.locals.past[local], np.uint64(0), STATE_MISSING)


@kernel
def check_packet_facts(space: SpaceTables, facts: FactMasks, packet: int) -> int:
    """Return the Minimality bits of a packet. Facts about its message's other destinations are not required."""
    packets, event = space.packets, space.packets.event[packet]
    others = space.rules.dest_bits[space.sends.dests[event]] & ~(np.uint64(1) << np.uint64(packets.to[packet]))
    return compare_facts(space, facts, packets.copy[packet], space.sends.past[event], others, PACKET_MISSING)


@inlined
def may_deliver(sends: Sends, model: ModelTables, answer: int, event: int) -> bool:
    """Return whether the model's step `answer` (-1: none), or a later alternative to it, delivers the send `event`.

    An external program gives only the id of a message (NAME_ONLY), so its destinations are not compared.
    """
    answers, messages = model.answers, model.messages
    while answer >= 0:
        first = answers.rows[answer, FIRST_DELIVERY]
        for place in range(first, first + answers.rows[answer, DELIVERY_COUNT]):
            message = model.delivered.items[place]
            if matches_id(sends, event, messages, message) and (
                messages.tag[message] == NAME_ONLY or messages.dests[message] == sends.dests[event]
            ):
                return True
        answer = answer + 1 if answers.rows[answer, MORE] != 0 else -1
    return False


@inlined
def delays_needlessly(space: SpaceTables, model: ModelTables, local: int, answer: int) -> bool:
    """Return whether the process holds a deliverable message that none of its internal steps delivers.

    `answer` is the first alternative of the internal steps, or -1.
    """
    # `item` walks the linked list of the messages that the process has received and not delivered.
    past, item = space.locals.past[local], space.locals.held[local]
    while item > 0:
        event = space.held.event[item]
        if is_deliverable(space.pasts, space.sends, past, event) and not may_deliver(space.sends, model, answer, event):
            return True
        item = space.held.rest[item]
    return False
