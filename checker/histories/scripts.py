"""The sends that an object of a closure knows, as a script that the state engine can follow."""

from __future__ import annotations

from ..engine.space import StateSpace
from .closure import Closure
from .protocol import TransmissionClosure
from .protocol_steps import newest_known
from .tables import SendScript
from .violations import newest_known_send


def extract_script(closure: Closure | TransmissionClosure, bit: int, rank: int) -> SendScript:
    """Return the sends known to the local state and packet of candidate `rank` for property bit number `bit`."""
    violations = closure.violations
    local, packet, after = (
        int(column[bit, rank]) for column in (violations.local, violations.packet, violations.after)
    )
    if isinstance(closure, TransmissionClosure):
        return _extract_node_script(closure, local, max(0, packet))
    return extract_pair_script(closure.space, after if packet < 0 else local, packet)


def extract_pair_script(space: StateSpace, local: int, packet: int) -> SendScript:
    """Return the sends that a local state and a packet (0 or less for none) of a direct model know."""
    past = int(space.locals.past[local])
    return tuple(
        _destinations_up_to(
            space, int(newest_known_send(space.pasts, space.sends, space.packets, past, packet, process))
        )
        for process in range(space.processes)
    )


def _extract_node_script(closure: TransmissionClosure, node: int, parcel: int) -> SendScript:
    space, net = closure.space, closure.net
    chains = []
    for process in range(space.processes):
        event = int(newest_known(net, int(net.parts.knowledge[node]), parcel, process))
        past = space.locals.past[space.steps.next[net.events.step[event]]]
        chains.append(_destinations_up_to(space, int(space.pasts.newest[past, process])) if event else ())
    return tuple(chains)


def _destinations_up_to(space: StateSpace, event: int) -> tuple[frozenset[int], ...]:
    """Return the destinations of a send event and of its process's earlier ones, the oldest first."""
    dests = []
    while event:
        dests.append(space.sets[int(space.sends.dests[event])])
        event = int(space.pasts.newest[space.sends.past[event], space.sends.sender[event]])
    return tuple(reversed(dests))
