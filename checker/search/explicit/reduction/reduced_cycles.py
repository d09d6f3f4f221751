"""The cycle condition of partial-order reduction: it rules out fair cycles on which a message stays undelivered.

The reduced search omits steps, so it cannot build such a cycle itself. But a run of the full system that goes round one
stays, in the end, within one strongly connected component of the reduced graph. So there are two necessary conditions:
the cheap `may_have_cycle` looks only at the steps of single processes, and `has_fair_component` at the graph. If
neither rules the cycle out, the full search decides the property Delivery.

A cycle is fair if it takes every fairness obligation (`duty`) that stays enabled on it: the receipt of a packet, or an
internal step that is not optional.
"""

import numpy as np

from ..searches.fair_cycles import find_fair_components, find_strong_components
from ..searches.obligations import NO_DUTY
from ..state_space import StateSpace
from ..steps.protocol_tables import OPTIONAL
from .reduced_tables import ABSORBED, NO_STEP, TAKEN, StepEdges, StepUses

MAX_ROUNDS = 200
"""`may_have_cycle` gives up after this many rounds. Each removes the ends of all chains of steps."""


def may_have_cycle(space: StateSpace, uses: StepUses) -> bool:
    """Return whether some of the used local steps could be repeated for ever.

    On a cycle each process returns to its local state, and each packet that is received is also transmitted.
    """
    table, steps = space.steps, np.flatnonzero(uses.how & (TAKEN | ABSORBED))
    for _ in range(MAX_ROUNDS):
        if not len(steps):
            return False
        before, after, lengths = uses.local[steps], uses.after[steps], table.length[steps]
        moves = before != after
        # The indices in `local_packets` of the packets of all these steps.
        items = np.repeat(table.first[steps] - np.cumsum(lengths) + lengths, lengths) + np.arange(lengths.sum())
        # Keep a step if a kept step transmits its packet, and kept steps lead to its start and on from its end.
        has_packet = (uses.packet[steps] == 0) | np.isin(uses.packet[steps], space.local_packets.items[items])
        is_kept = has_packet & (~moves | (np.isin(before, after[moves]) & np.isin(after, before[moves])))
        if is_kept.all():
            return True
        steps = steps[is_kept]
    return True


def is_acyclic(space: StateSpace) -> bool:
    """Return whether the computed local steps show that the state graph has no cycle. False means that it may."""
    if space.system.has_joint:
        return False
    size, known = int(space.steps.size[0]), space.known_steps
    uses = StepUses._make((*np.zeros((3, size), np.int32), space.steps.next[:size], space.steps.size))
    # Fill `uses` as if every computed receipt and internal step had been taken. Sends lie on no cycle.
    receipts = (known.keys != 0) & (known.values >= 0)
    keys, internal = known.keys[receipts].astype(np.int64), space.locals.internal[: space.locals.size[0]]
    movers = np.flatnonzero(internal >= 0)
    steps = np.concatenate([known.values[receipts], internal[movers]])
    before = np.concatenate([(keys >> 32) - 1, movers])  # see `pair_key`
    packets = np.concatenate([keys & 0xFFFFFFFF, np.zeros_like(movers)])
    while len(steps):  # the first alternative of each call, then the second, and so on
        uses.how[steps], uses.local[steps], uses.packet[steps] = TAKEN, before, packets
        more = space.steps.alternative[steps] >= 0
        steps, before, packets = steps[more] + 1, before[more], packets[more]
    return not may_have_cycle(space, uses)


def has_fair_component(space: StateSpace, uses: StepUses, edges: StepEdges, states: int) -> bool:
    """Return whether the `edges` among so many states have a cycle that is fair once some packets are lost."""
    source, target, step = (column[: int(edges.size[0])] for column in edges[:-1])
    if not len(source):
        return False
    component = find_strong_components(states, source, target)
    local, packet = uses.local[step], uses.packet[step]
    first = space.locals.internal[local]
    # A step is internal if it belongs to the same call as `first`, the first internal step of its local state. The
    # alternatives of a call have consecutive numbers, so both then come before the same entry of `last`.
    last = np.flatnonzero(space.steps.alternative[: int(space.steps.size[0])] < 0)
    is_internal = (first >= 0) & (np.searchsorted(last, first) == np.searchsorted(last, step))
    is_forced = is_internal & (space.steps.flags[step] & OPTIONAL == 0)
    # As in `obligations`, the duty of an internal step is negative, and there is one for each process.
    internal_duty = -1 - space.pasts.owner[space.locals.past[local]]
    duty = np.where(step == NO_STEP, NO_DUTY, np.where(is_forced, internal_duty, packet))  # a send has the packet 0
    losses = space.system.losses
    return bool(find_fair_components(component, source, component[source] == component[target], duty, losses))
