"""Estimates the time and memory of a running search once it turns out to be long.

The search pauses while *small searches* solve the same problem with 1, 2, ... sends. Their sizes are extrapolated to
the full bound, scaled by the measured speed, and rounded so that the report claims no false precision.
"""

from __future__ import annotations

import time
from collections.abc import Callable

from ..bounds import Bounds
from ..portable import free_memory
from ..progress import Progress
from ..question import Question
from .extrapolation import ERROR, Costs, Estimate, Size, error_for, size_for
from .small_searches import size_of, small_search
from .wording import NO_ESTIMATE, estimate_lines

FIRST_AFTER = 5.0
"""Seconds of searching before the first estimate. A shorter search pays nothing."""
HUGE_AFTER = 2.0
"""The same for a bound that `is_huge`."""
AGAIN = 3
"""The estimate is renewed whenever the running time has grown by this factor."""
LONG = 15.0
"""Estimates of fewer seconds are not reported."""
PAUSE = 1.5
"""The most seconds for the small searches of one estimate, unless `TIME_SHARE` of the time so far is more."""
SHARE = 0.03
"""A small search is made only if it should take at most this share of the estimated time."""

COSTS = {"states": Costs(35, 4), "histories": Costs(10, 1)}
"""The cost model of each engine, fitted to searches of the models rst, ks and gk."""
CHECKED_CALL = 4
"""The slowdown of a call of a user's model, which is made twice and checked."""
BUFFERS = 30 * 2**20
"""The bytes of working arrays, which do not grow with the search."""
CYCLES_TIME, CYCLES_BYTES = 1.7, 30
"""The time factor, and the bytes per transition, of a search for fair cycles. Fitted to the model cykas."""


def seeks_cycles(question: Question) -> bool:
    """Return whether the explicit-state engine looks for fair cycles after it has found all states."""
    may_return = not question.calls.model.direct or any(question.bounds.faults)
    return may_return and "Delivery" in question.properties and question.search.keep == "rows"


def is_huge(bounds: Bounds) -> bool:
    """Return whether there are over 10^9 ways to choose each message's sender, destinations and deliveries."""
    ways: int = bounds.processes * sum(2 ** len(dests) for dests in bounds.destination_sets(1))
    return bool(ways**bounds.sends > 10**9)


class Forecast:
    """A progress callback for the searches of one problem; it passes the lines of each estimate to `say`.

    Searches that follow a scenario, walk at random or stop at a number of states get no estimate.
    """

    def __init__(self, question: Question, say: Callable[[str], None]) -> None:
        self.said: Estimate | None = None
        """The estimate that was last reported for the running search."""
        self._question = question
        self._say = say
        self._sends = min(question.bounds.sends, question.bounds.processes * question.bounds.per_process)
        self._last: Progress | None = None
        self._lines: list[str] = []
        self._sizes: list[Size] = []
        self._base_memory = self._room = 0
        self._begun = self._due = 0.0

    def __call__(self, progress: Progress) -> None:
        """Record the progress, and make an estimate if one is due."""
        if not progress.engine or not progress.states or self._question.scenario is not None:
            return
        if self._last is None or self._last.engine != progress.engine:
            self._base_memory = progress.memory_bytes
            self._sizes, self._lines, self.said = [], [], None
            self._begin(progress)
        elif progress.transitions < self._last.transitions:  # the engine starts again, with more detailed pasts
            self._begin(progress)
        self._last = progress
        seconds = progress.seconds - self._begun
        if seconds >= self._due:
            paused = time.monotonic()
            self._tell(self._estimate(progress, seconds), progress)
            self._begun += time.monotonic() - paused
            self._due = seconds * AGAIN

    def _begin(self, progress: Progress) -> None:
        self._begun = progress.seconds
        self._due = HUGE_AFTER if is_huge(self._question.bounds) else FIRST_AFTER

    def _estimate(self, progress: Progress, seconds: float) -> Estimate | None:
        """Scale the `seconds` and the memory used so far to the extrapolated size; None without a small search."""
        costs, sizes = COSTS[progress.engine], self._sizes
        if not self._question.calls.loaded.built_in:
            costs = costs._replace(steps_per_call=costs.steps_per_call * CHECKED_CALL)
        done = size_of(progress, self._question.calls)

        def seconds_for(sends: int) -> float:
            return seconds * costs.work(size_for(sizes, sends)) / costs.work(done)

        end = time.monotonic() + max(PAUSE, SHARE * seconds)
        while (sends := len(sizes) + 1) < self._sends and (left := end - time.monotonic()) > 0:
            if sends > 2 and seconds_for(sends) > min(left, SHARE * seconds_for(self._sends)):
                break
            size = small_search(self._question, progress.engine, sends, left)
            if size is None:
                break
            sizes.append(size)
        if not sizes:
            return None
        grown = max(0, progress.memory_bytes - self._base_memory)
        per_state = max(grown - BUFFERS, grown / 2) / costs.room(done)
        whole = size_for(sizes, self._sends)
        memory = progress.memory_bytes + per_state * max(0.0, costs.room(whole) - costs.room(done))
        total = max(seconds, seconds_for(self._sends))
        if progress.engine == "states" and seeks_cycles(self._question):
            total, memory = total * CYCLES_TIME, memory + whole.steps * CYCLES_BYTES
        return Estimate(total, memory, error_for(len(sizes), self._sends), len(sizes))

    def _tell(self, estimate: Estimate | None, progress: Progress) -> None:
        """Report the first estimate of a long search, and a later one if it differs much."""
        if estimate is None:
            lines = [NO_ESTIMATE]
        elif _differs(estimate, self.said) if self.said else estimate.seconds >= LONG:
            self._room = self._room or progress.memory_bytes + free_memory()
            lines = estimate_lines(estimate, self._question, progress.engine, self._room)
            self.said = estimate
        else:
            return
        for line in lines:
            if line not in self._lines:
                self._say(line)
        self._lines = lines


def _differs(new: Estimate, old: Estimate) -> bool:
    ratios = new.seconds / old.seconds, new.memory_bytes / max(1, old.memory_bytes)
    return not all(1 / ERROR < ratio < ERROR for ratio in ratios)
