"""The cycle condition of the reduced search: it rules out fair cycles on which a message stays undelivered.

Such a run of the full system stays, in the end, within one strongly connected component of the reduced graph. Both
tests here are necessary conditions for it. If neither rules it out, the full search decides Delivery.
"""

from __future__ import annotations

import numpy as np

from .fair_cycles import find_fair_components, find_strong_components
from .protocol_tables import OPTIONAL
from .reduced_successors import ABSORBED, TAKEN, StepEdges, StepUses
from .state_space import StateSpace


def may_have_cycle(space: StateSpace, uses: StepUses) -> bool:
    """Return whether some of the used local steps could be repeated for ever.

    On a cycle each process returns to its local state, and each packet that is received is also transmitted.
    """
    table, steps = space.steps, np.flatnonzero(uses.how & (TAKEN | ABSORBED))
    while len(steps):
        before, after, lengths = uses.local[steps], table.next[steps], table.length[steps]
        moves = before != after
        items = np.repeat(table.first[steps] - np.cumsum(lengths) + lengths, lengths) + np.arange(lengths.sum())
        is_fed = (uses.packet[steps] == 0) | np.isin(uses.packet[steps], space.local_packets.items[items])
        is_kept = is_fed & (~moves | (np.isin(before, after[moves]) & np.isin(after, before[moves])))
        if is_kept.all():
            return True
        steps = steps[is_kept]
    return False


def has_fair_component(space: StateSpace, uses: StepUses, edges: StepEdges, states: int) -> bool:
    """Return whether the `edges` among so many states have a cycle that is fair once some packets are lost."""
    source, target, step = (column[: int(edges.size[0])] for column in edges[:-1])
    if not len(source):
        return False
    _, component = find_strong_components(states, source, target)
    local, packet = uses.local[step], uses.packet[step]
    first = space.locals.internal[local]
    # the alternatives of a call have consecutive numbers
    last = np.flatnonzero(space.steps.alternative[: int(space.steps.size[0])] < 0)
    is_internal = (first >= 0) & (np.searchsorted(last, first) == np.searchsorted(last, step))
    is_forced = is_internal & (space.steps.flags[step] & OPTIONAL == 0)
    duty = np.where(step < 0, 0, np.where(is_forced, -1 - space.pasts.owner[space.locals.past[local]], packet))
    losses = 0 if space.system.queued else space.system.losses
    return bool(find_fair_components(component, source, component[source] == component[target], duty, losses))
