"""Kernels that record the violating steps of the closure, and the step that first led to each local state.

Each violation has a *cost*, and the cheapest ones are stored for each property bit. With full pasts the cost is the
number of sends and deliveries in the causal past. That is the length of the shortest run to the violation, unless the
model has internal events or a sender takes its own copy within the send. With abstracted pasts the cost is the number
of sends.
"""

# mypy: disable-error-code="no-untyped-def"

from __future__ import annotations

from typing import NamedTuple

import numpy as np

from ..engine.arrays import Array
from ..engine.compiled import inlined, kernel
from ..engine.local_steps import WAITS_NEEDLESSLY
from ..engine.local_verdicts import NEEDLESS_DELAY
from ..engine.past_detail import FULL
from ..engine.pasts import is_subset

BITS = 31
KEPT = 64
"""The number of violating steps stored for each property bit."""

SENT = -1
BY_ITSELF = -2
"""Stored instead of the packet when the violating step is a send or an internal step."""


class Noted(NamedTuple):
    """For each property bit: the number of violating steps (`met`) and the `kept` cheapest ones, with their cost, local
    state, packet (or SEND_STEP, INTERNAL_STEP) and resulting local state (-1: the packet waits)."""

    met: Array
    kept: Array
    cost: Array  # (MAX_CANDIDATES)
    local: Array
    packet: Array
    after: Array


def new_noted() -> Noted:
    """Return an empty record of violations."""

    def ints() -> Array:
        return np.zeros((BITS, KEPT), np.int32)

    return Noted(np.zeros(BITS, np.int64), np.zeros(BITS, np.int64), ints(), ints(), ints(), ints())


@kernel
def ones(word):
    """Count the set bits of a word."""
    count = 0
    while word != np.uint64(0):
        word &= word - np.uint64(1)
        count += 1
    return count


@kernel
def own_deliveries(pasts, past):
    """Count the messages delivered at the owner of a past."""
    count = 0
    for word in range(pasts.own.shape[1]):
        count += ones(pasts.own[past, word])
    return count


@kernel
def newest_together(pasts, sends, packets, past, packet, process):
    """Return the newest send of a process that a past or a packet (0 for none) knows."""
    mine = pasts.newest[past, process]
    if packet <= 0:
        return mine
    event = packets.event[packet]
    theirs = event if sends.sender[event] == process else pasts.newest[sends.past[event], process]
    return theirs if sends.number[theirs] > sends.number[mine] else mine


@kernel
def events_in(pasts, sends, packets, past, packet):
    """Count the sends, and with full pasts the deliveries, in a past and that of a packet (0 for none)."""
    owner = pasts.owner[past]
    total = 0
    for process in range(pasts.newest.shape[1]):
        newest = newest_together(pasts, sends, packets, past, packet, process)
        total += sends.number[newest]
        if sends.weight[0] == FULL:
            if process == owner:
                total += own_deliveries(pasts, past)
            elif newest > 0:
                total += own_deliveries(pasts, sends.past[newest])
    return total


@kernel
def note_violation(noted, bits, cost, local, packet, after):
    """Record a violating step for each property in `bits`, if it is among the cheapest."""
    for bit in range(BITS):
        if (bits >> bit) & 1 == 0:
            continue
        noted.met[bit] += 1
        place = noted.kept[bit]
        if place == KEPT:
            if cost >= noted.cost[bit, KEPT - 1]:
                continue
            place = KEPT - 1
        else:
            noted.kept[bit] += 1
        while place > 0 and noted.cost[bit, place - 1] > cost:
            noted.cost[bit, place] = noted.cost[bit, place - 1]
            noted.local[bit, place] = noted.local[bit, place - 1]
            noted.packet[bit, place] = noted.packet[bit, place - 1]
            noted.after[bit, place] = noted.after[bit, place - 1]
            place -= 1
        noted.cost[bit, place] = cost
        noted.local[bit, place] = local
        noted.packet[bit, place] = packet
        noted.after[bit, place] = after


@kernel
def note_initial(noted, locals, processes):
    """Record the violations in the initial local states."""
    for local in range(processes):
        note_violation(noted, locals.flags[local], 0, local, BY_ITSELF, local)


@inlined
def note_steps(step, local, packet, known_packet, first_new, places, noted, steps, pasts, sends, packets, locals):
    """Record the violations of a step and its alternatives, and the origin of local states from `first_new` on.

    `known_packet` is the received packet, or 0.
    """
    while step >= 0:
        after = steps.next[step]
        if after >= first_new:
            if places.origin[after] == 0:
                places.origin[after] = places.frontier[local]
                places.received[after] = packets.event[known_packet]
            locals.reached[after] = 1
        if steps.flags[step] != 0:
            if known_packet > 0:
                cost = events_in(pasts, sends, packets, locals.past[local], known_packet)
                if sends.weight[0] == FULL:
                    cost += 1
            else:
                cost = events_in(pasts, sends, packets, locals.past[after], 0)
            note_violation(noted, steps.flags[step], cost, local, packet, after)
        step = steps.alternative[step]


@kernel
def note_receives(pairs, results, first_new, places, noted, steps, pasts, sends, packets, locals):
    """Record the receipts of pairs. `results` has each pair's first step, WAITS or WAITS_NEEDLESSLY."""
    for index in range(len(results)):
        local, packet = pairs[index, 0], pairs[index, 1]
        step = results[index]
        if step == WAITS_NEEDLESSLY:
            cost = events_in(pasts, sends, packets, locals.past[local], packet)
            note_violation(noted, NEEDLESS_DELAY, cost, local, packet, -1)
        note_steps(step, local, packet, packet, first_new, places, noted, steps, pasts, sends, packets, locals)


@kernel
def note_sends(
    wanted, width, send_steps, first_new, places, noted, steps, pasts, sends, packets, local_packets, locals
):
    """Record the send steps of local states, and mark the packets that they transmit as reached."""
    for local in wanted:
        for choice in range(width):
            step = send_steps.items[locals.sends[local] + choice]
            note_steps(step, local, SENT, 0, first_new, places, noted, steps, pasts, sends, packets, locals)
            while step >= 0:
                for item in range(steps.first[step], steps.first[step] + steps.length[step]):
                    packets.reached[local_packets.items[item]] = 1
                step = steps.alternative[step]


@kernel
def note_internals(wanted, first_new, places, noted, steps, pasts, sends, packets, locals):
    """Record the internal steps of local states."""
    for local in wanted:
        note_steps(
            locals.internal[local], local, BY_ITSELF, 0, first_new, places, noted, steps, pasts, sends, packets, locals
        )


@kernel
def holds_back_first(pairs, results, pasts, sends, packets, locals):
    """Return whether a packet waits although its receiver has delivered all its causal predecessors."""
    for index in range(len(results)):
        if results[index] < 0:
            past, before = locals.past[pairs[index, 0]], sends.past[packets.event[pairs[index, 1]]]
            if is_subset(pasts.known[before, pasts.owner[past]], pasts.own[past]):
                return True
    return False
