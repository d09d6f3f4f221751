"""The sends that an object of a closure knows, as a script that the state engine can follow."""

from __future__ import annotations

from ..engine.space import StateSpace
from .closure import Closure
from .protocol import ProtocolClosure
from .protocol_steps import newest_with
from .tables import Script
from .violations import newest_together


def script_of(closure: Closure | ProtocolClosure, bit: int, place: int) -> Script:
    """Return the sends known to the local state and packet of candidate `rank` for property bit number `bit`."""
    noted = closure.noted
    local, packet, after = (int(column[bit, place]) for column in (noted.local, noted.packet, noted.after))
    if isinstance(closure, ProtocolClosure):
        return _script_of_part(closure, local, max(0, packet))
    return script_with(closure.space, after if packet < 0 else local, packet)


def script_with(space: StateSpace, local: int, packet: int) -> Script:
    """Return the sends that a local state and a packet (0 or less for none) of a direct model know."""
    past = int(space.locals.past[local])
    return tuple(
        _sends_up_to(space, int(newest_together(space.pasts, space.sends, space.packets, past, packet, process)))
        for process in range(space.processes)
    )


def _script_of_part(closure: ProtocolClosure, part: int, parcel: int) -> Script:
    space, net = closure.space, closure.net
    chains = []
    for process in range(space.processes):
        event = int(newest_with(net, int(net.parts.knowledge[part]), parcel, process))
        past = space.locals.past[space.steps.next[net.events.step[event]]]
        chains.append(_sends_up_to(space, int(space.pasts.newest[past, process])) if event else ())
    return tuple(chains)


def _sends_up_to(space: StateSpace, event: int) -> tuple[frozenset[int], ...]:
    """Return the destinations of a send event and of its process's earlier ones, the oldest first."""
    dests = []
    while event:
        dests.append(space.sets[int(space.sends.dests[event])])
        event = int(space.pasts.newest[space.sends.past[event], space.sends.sender[event]])
    return tuple(reversed(dests))
