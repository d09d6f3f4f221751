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
from ..question import Problem
from .extrapolation import BASE_ERROR, CostModel, Estimate, SearchSize, error_factor, extrapolate_size
from .small_searches import measure_progress, run_small_search
from .wording import NO_ESTIMATE, format_estimate

FIRST_DELAY = 5.0
"""Seconds of searching before the first estimate. A shorter search pays nothing."""
HUGE_BOUND_DELAY = 2.0
"""The same for a bound that `is_huge`."""
REPEAT_FACTOR = 3
"""The estimate is renewed whenever the running time has grown by this factor."""
MIN_REPORTED_SECONDS = 15.0
"""Estimates of fewer seconds are not reported."""
MAX_PAUSE = 1.5
"""The most seconds for the small searches of one estimate, unless `TIME_SHARE` of the time so far is more."""
TIME_SHARE = 0.03
"""A small search is made only if it should take at most this share of the estimated time."""

COSTS = {"states": CostModel(35, 4), "histories": CostModel(10, 1)}
"""The cost model of each engine, fitted to searches of the models rst, ks and gk."""
USER_CALL_FACTOR = 4
"""The slowdown of a call of a user's model, which is made twice and checked."""
BUFFER_BYTES = 30 * 2**20
"""The bytes of working arrays, which do not grow with the search."""
CYCLES_TIME, CYCLES_BYTES = 1.7, 30
"""The time factor, and the bytes per transition, of a search for fair cycles. Fitted to the model cykas."""


def searches_cycles(problem: Problem) -> bool:
    """Return whether the explicit-state engine looks for fair cycles after it has found all states."""
    may_return = not problem.calls.model.direct or any(problem.bounds.faults)
    return may_return and "Delivery" in problem.properties and problem.search.keep == "rows"


def is_huge(bounds: Bounds) -> bool:
    """Return whether there are over 10^9 ways to choose each message's sender, destinations and deliveries."""
    ways: int = bounds.processes * sum(2 ** len(dests) for dests in bounds.destination_sets(1))
    return bool(ways**bounds.sends > 10**9)


class Forecast:
    """A progress callback for the searches of one problem; it passes the lines of each estimate to `say`.

    Searches that follow a scenario, walk at random or stop at a number of states get no estimate.
    """

    def __init__(self, question: Problem, say: Callable[[str], None]) -> None:
        self.said: Estimate | None = None
        """The estimate that was last reported for the running search."""
        self._problem = question
        self._say = say
        self._sends = min(question.bounds.sends, question.bounds.processes * question.bounds.per_process)
        self._last: Progress | None = None
        self._lines: list[str] = []
        self._sizes: list[SearchSize] = []
        self._base_memory = self._available_memory = 0
        self._start_time = self._next_estimate_time = 0.0

    def __call__(self, progress: Progress) -> None:
        """Record the progress, and make an estimate if one is due."""
        if not progress.engine or not progress.states or self._problem.scenario is not None:
            return
        if self._last is None or self._last.engine != progress.engine:
            self._base_memory = progress.memory_bytes
            self._sizes, self._lines, self.said = [], [], None
            self._restart_clock(progress)
        elif progress.transitions < self._last.transitions:  # the engine starts again, with more detailed pasts
            self._restart_clock(progress)
        self._last = progress
        seconds = progress.seconds - self._start_time
        if seconds >= self._next_estimate_time:
            paused = time.monotonic()
            self._report(self._estimate(progress, seconds), progress)
            self._start_time += time.monotonic() - paused
            self._next_estimate_time = seconds * REPEAT_FACTOR

    def _restart_clock(self, progress: Progress) -> None:
        self._start_time = progress.seconds
        self._next_estimate_time = HUGE_BOUND_DELAY if is_huge(self._problem.bounds) else FIRST_DELAY

    def _estimate(self, progress: Progress, seconds: float) -> Estimate | None:
        """Scale the `seconds` and the memory used so far to the extrapolated size; None without a small search."""
        costs, sizes = COSTS[progress.engine], self._sizes
        if not self._problem.calls.loaded.built_in:
            costs = costs._replace(steps_per_call=costs.steps_per_call * USER_CALL_FACTOR)
        done = measure_progress(progress, self._problem.calls)

        def seconds_for(sends: int) -> float:
            return seconds * costs.time_cost(extrapolate_size(sizes, sends)) / costs.time_cost(done)

        end = time.monotonic() + max(MAX_PAUSE, TIME_SHARE * seconds)
        while (sends := len(sizes) + 1) < self._sends and (left := end - time.monotonic()) > 0:
            if sends > 2 and seconds_for(sends) > min(left, TIME_SHARE * seconds_for(self._sends)):
                break
            size = run_small_search(self._problem, progress.engine, sends, left)
            if size is None:
                break
            sizes.append(size)
        if not sizes:
            return None
        grown = max(0, progress.memory_bytes - self._base_memory)
        per_state = max(grown - BUFFER_BYTES, grown / 2) / costs.memory_cost(done)
        whole = extrapolate_size(sizes, self._sends)
        memory = progress.memory_bytes + per_state * max(0.0, costs.memory_cost(whole) - costs.memory_cost(done))
        total = max(seconds, seconds_for(self._sends))
        if progress.engine == "states" and searches_cycles(self._problem):
            total, memory = total * CYCLES_TIME, memory + whole.steps * CYCLES_BYTES
        return Estimate(total, memory, error_factor(len(sizes), self._sends), len(sizes))

    def _report(self, estimate: Estimate | None, progress: Progress) -> None:
        """Report the first estimate of a long search, and a later one if it differs much."""
        if estimate is None:
            lines = [NO_ESTIMATE]
        elif _differs_much(estimate, self.said) if self.said else estimate.seconds >= MIN_REPORTED_SECONDS:
            self._available_memory = self._available_memory or progress.memory_bytes + free_memory()
            lines = format_estimate(estimate, self._problem, progress.engine, self._available_memory)
            self.said = estimate
        else:
            return
        for line in lines:
            if line not in self._lines:
                self._say(line)
        self._lines = lines


def _differs_much(new: Estimate, old: Estimate) -> bool:
    ratios = new.seconds / old.seconds, new.memory_bytes / max(1, old.memory_bytes)
    return not all(1 / BASE_ERROR < ratio < BASE_ERROR for ratio in ratios)
