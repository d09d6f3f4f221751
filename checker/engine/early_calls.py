"""Lets the second process call the model for the next rows of a level while this process expands the rows before them.

Only the time of the calls changes. Local steps are still entered block by block, so states, their order and
counterexamples are the same as without early calls.
"""

from __future__ import annotations

from collections.abc import Callable

import numpy as np

from .arrays import Array, StateStore, reserve_map
from .enabled_actions import RENDEZVOUS
from .missing_calls import list_new_receives_in_level
from .search import Search

PREFETCH_BATCH_SIZE = 2500
"""The most model calls in one batch. No state can be expanded during a level's first batch, so it must be small."""


def should_prefetch_calls(search: Search, rows: int) -> bool:
    """Return whether to prefetch the model calls for a level with `rows` states.

    Only built-in models get a worker process. A rendezvous receives packets that are in no state vector, and could so
    read a result that is still being computed.
    """
    space = search.space
    return rows > search.block and space.calls.loaded.built_in and space.system.channel != RENDEZVOUS


class CallPrefetcher:
    """Scans the states `numbers` of a level once, and calls the model for the receipts that they will need."""

    def __init__(self, search: Search, level: list[StateStore], numbers: Array) -> None:
        self._search = search
        self._level = level
        self._numbers = numbers
        self._ready = 0

    def fetch_next_batch(self, expand: Callable[[int], bool]) -> bool:
        """Make the next batch of calls, and meanwhile call `expand` with the number of states whose calls are done.

        Returns False if `expand` does, or if the search was interrupted.
        """
        space = self._search.space
        even, odd = (half.row for half in self._level)
        wanted = np.zeros((PREFETCH_BATCH_SIZE + even.shape[1], 2), np.int32)
        space.receive_cache = reserve_map(space.receive_cache, len(wanted))
        found, read = list_new_receives_in_level(
            even, odd, self._numbers[self._ready :], space.system.head, space.locals, space.packets,
            space.receive_cache, wanted,
        )  # fmt: skip
        del even, odd  # `expand` may replace them by longer state vectors
        goes_on: list[bool] = []
        is_done = space.call_receives_by_copy(
            wanted[:found], self._search.watch.is_interrupted, lambda: goes_on.append(expand(self._ready))
        )
        self._ready += read
        return is_done and all(goes_on)
