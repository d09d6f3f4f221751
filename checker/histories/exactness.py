"""Checks on a finished closure: does it cover every run, and does everything in it occur in a run?"""

from __future__ import annotations

import numpy as np

from ..engine.enabled_actions import FIFO
from ..engine.past_detail import FULL
from ..engine.space import StateSpace
from .closure import Closure
from .protocol import TransmissionClosure


def is_exact_closure(closure: Closure | TransmissionClosure) -> bool:
    """Return whether everything in the closure occurs in some run.

    A `Closure` needs full pasts, one state for each past, and one copy of a message for each destination. A
    `TransmissionClosure` is exact except with duplicates on ordered channels.
    """
    space = closure.space
    if isinstance(closure, TransmissionClosure):
        return not (space.system.queued and space.system.duplicates)
    is_full = space.sends.weight[0] == FULL
    return bool(is_full and count_distinct_pasts(space) == space.locals.size[0] and _has_single_copies(space))


def may_miss_runs(closure: Closure) -> bool:
    """Return whether a FIFO channel may have blocked a packet because of a copy that belongs to another run."""
    return closure.has_blocked and closure.space.system.channel == FIFO and not _has_single_copies(closure.space)


def count_distinct_pasts(space: StateSpace) -> int:
    """Return the number of causal pasts that belong to local states."""
    seen = np.zeros(int(space.pasts.size[0]), bool)
    seen[space.locals.past[: int(space.locals.size[0])]] = True
    return int(np.count_nonzero(seen))


def _has_single_copies(space: StateSpace) -> bool:
    size = int(space.packets.size[0])
    seen = np.zeros((int(space.sends.size[0]), space.processes), bool)
    seen[space.packets.event[1:size], space.packets.to[1:size]] = True
    return int(np.count_nonzero(seen)) == size - 1
