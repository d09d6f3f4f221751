"""Every packet and signal that is in transit in some run, as the model knows it."""

from __future__ import annotations

from collections.abc import Callable
from typing import NamedTuple

import numpy as np

from precede.models import Packet, Signal

from ..bounds import Bounds
from ..calls import ModelCalls
from ..errors import ModelError
from ..progress import Progress
from ..stop_reason import INTERRUPTED, OUT_OF_MEMORY
from .breadth_first import BreadthFirstSearch
from .decoding import Decoder
from .limits import Aborted, LimitMonitor, Limits
from .property_bits import PropertyMonitor
from .space import StateSpace


class PacketCounts(NamedTuple):
    """The packets and signals that a search found in transit.

    `counts` says for each of them with how many different causal pasts it occurs. `stopped` is the reason for an early
    end, or None if the whole bound was explored.
    """

    counts: list[tuple[Packet | Signal, int]]
    states: int
    stopped: str | None
    seconds: float


def collect_packets(
    calls: ModelCalls, bounds: Bounds, limits: Limits, on_progress: Callable[[Progress], None] | None = None
) -> PacketCounts:
    """Explore every run within the bounds and collect all packets in transit. Raises ModelError if the model fails."""
    with LimitMonitor(limits, on_progress) as watch:
        try:
            space = StateSpace(calls, bounds, None, judge_facts=False)
            decoder = Decoder(space)
            search = BreadthFirstSearch(space, decoder, PropertyMonitor(decoder, ()), watch, [])
        except Aborted:
            raise ModelError(f"{calls.loaded.name}: start does not return") from None
        try:
            search.run()
        except MemoryError:
            watch.reason = OUT_OF_MEMORY
        except Aborted as broken:
            watch.record(broken)
        watch.finished = True
        packets = space.packets
        reached = np.flatnonzero(packets.reached[: packets.size[0]])
        copies, numbers = np.unique(packets.copy[reached], return_counts=True)
        pairs = zip(copies.tolist(), numbers.tolist(), strict=True)
        counts = [(space.model.copies[copy], number) for copy, number in pairs]
        stopped = None if search.complete else watch.reason or INTERRUPTED
        return PacketCounts(counts, search.states, stopped, watch.seconds)
