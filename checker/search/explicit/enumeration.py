"""Lists all reachable states, transitions or packets of a model as Python values, for comparisons and analyses."""

from collections.abc import Callable, Iterator
from typing import NamedTuple

import numpy as np

from precede.checker.core.bounds import Bounds
from precede.checker.core.limits import Aborted, LimitMonitor, Limits, record_early_stop
from precede.checker.core.model_calls import ModelCalls
from precede.checker.support.errors import CallDoesNotReturn
from precede.checker.support.progress import Progress
from precede.checker.support.stop_reason import INTERRUPTED
from precede.models import Packet, Signal
from .decoding import FullState
from .path_decoding import PathDecoder
from .searches.breadth_first import BreadthFirstSearch
from .searches.search import Search
from .state_space import StateSpace
from .steps.step_errors import retry_with_forwarding
from .storage.tables import Array


def iter_full_states(calls: ModelCalls, bounds: Bounds) -> Iterator[FullState]:
    """Yield every reachable global state once, as Python values, in breadth-first order."""
    return (search.decoder.decode_full_state(row) for search, row in _all_rows(calls, bounds))


def iter_transitions(calls: ModelCalls, bounds: Bounds) -> Iterator[tuple[FullState, str, FullState]]:
    """Yield every transition once: the state before, the action's name (`PathDecoder.classify`), the state after."""
    for search, row in _all_rows(calls, bounds):
        paths = PathDecoder(search.decoder, search.successor)
        before = search.decoder.decode_full_state(row)
        for action, after in search.successors(row):
            yield before, paths.classify(row, action), search.decoder.decode_full_state(after)


def _all_rows(calls: ModelCalls, bounds: Bounds) -> Iterator[tuple[Search, Array]]:
    """Yield each reachable row with its search. Raises KeyboardInterrupt if Ctrl-C stops the search."""
    with LimitMonitor(Limits(), None) as watch:
        search = BreadthFirstSearch.over(StateSpace(calls, bounds, None, judge_facts=False), watch)
        yield from ((search, row) for level in search.levels() for rows in level for row in rows)
        if watch.reason is not None:
            raise KeyboardInterrupt


class PacketCounts(NamedTuple):
    """The packets and signals that a search found in transit.

    `counts` says for each of them with how many different causal pasts it occurs. `states` is the number of global
    states visited. `stopped` is the reason for an early end, or None if the whole bound was explored.
    """

    counts: list[tuple[Packet | Signal, int]]
    states: int
    stopped: str | None
    seconds: float


@retry_with_forwarding
def collect_packets(
    calls: ModelCalls, bounds: Bounds, limits: Limits, on_progress: Callable[[Progress], None] | None = None
) -> PacketCounts:
    """Explore every run within the bounds and collect all packets in transit. Raises ModelError if the model fails."""
    with LimitMonitor(limits, on_progress) as watch:
        try:
            space = StateSpace(calls, bounds, None, judge_facts=False)
            search = BreadthFirstSearch.over(space, watch)
        except Aborted:
            raise CallDoesNotReturn(f"{calls.loaded.name}: start does not return") from None
        with record_early_stop(watch):
            search.run()
        watch.finished = True
        packets = space.packets
        reached = np.flatnonzero(packets.reached[: packets.size[0]])
        copies, numbers = np.unique(packets.copy[reached], return_counts=True)
        pairs = zip(copies.tolist(), numbers.tolist(), strict=True)
        counts = [(space.model.copies[copy], number) for copy, number in pairs]
        stopped = None if search.complete else watch.reason or INTERRUPTED
        return PacketCounts(counts, search.states, stopped, watch.seconds)
