"""Estimates the time and memory of a running search once it turns out to be long (docs/guides/estimates.md).

The search pauses while the `series` of *small searches* solves the problem with 1, 2, ... sends. Their sizes are
extrapolated to the full bound, scaled by the measured speed, and rounded so that the report claims no false precision.
"""

from __future__ import annotations

from collections.abc import Callable, Sequence
from typing import NamedTuple

from precede.checker.core.bounds import Bounds
from precede.checker.core.limits import Limits
from precede.checker.core.model_calls import ModelCalls
from precede.checker.core.problem import Problem
from precede.checker.support.portable import free_memory, use_workers
from precede.checker.support.progress import Progress, counted, format_bytes
from .dispatch import Series, build_series, copy_program
from .series import REPEAT_FACTOR, TIME_SHARE, extrapolate_count

__all__ = ["Forecast"]

FIRST_DELAY = 5.0
"""Seconds of searching before the first estimate. A shorter search pays nothing."""
HUGE_BOUND_DELAY = 2.0
"""The same for a bound that `is_huge`."""
MIN_REPORTED_SECONDS = 15.0
"""Estimates of fewer seconds are not reported."""
MAX_PAUSE = 1.5
"""The most seconds for the small searches of one estimate, unless `TIME_SHARE` of the time so far is more."""

USER_CALL_FACTOR = 4
"""The slowdown of a call that is made twice and checked."""
BUFFER_BYTES = 30 * 2**20
"""The bytes of working arrays, which do not grow with the search."""
CYCLES_TIME, CYCLES_BYTES = 1.7, 30
"""The time factor, and the bytes per transition, of a search for fair cycles. Fitted to the model cykas."""
BASE_ERROR = 2.0
"""The factor by which an estimate may be off even if the counts are right."""
ERROR_PER_SEND = (1.8, 1.4, 1.2, 1.1)
"""The further factor for each extrapolated send, after one, two, three and more small searches."""


NO_ESTIMATE = "no estimate of this search's time and memory, since no search with fewer sends was completed quickly"
YEAR = 365 * 86_400
TIME_UNITS = (("year", YEAR), ("day", 86_400), ("hour", 3600), ("minute", 60))
SIZE_UNITS = (("PiB", 2**50), ("TiB", 2**40), ("GiB", 2**30))


class SearchSize(NamedTuple):
    """The states that a search stores, its transitions (pairs, for histories), and its calls of the model."""

    states: float
    steps: float
    calls: float


class CostModel(NamedTuple):
    """The cost of a model call: the time of `steps_per_call` steps, and the memory of `states_per_call` states."""

    steps_per_call: float
    states_per_call: float

    def time_cost(self, size: SearchSize) -> float:
        """Return the time of a search, in steps."""
        return max(1.0, size.steps + self.steps_per_call * size.calls)

    def memory_cost(self, size: SearchSize) -> float:
        """Return the memory of a search, in states."""
        return max(1.0, size.states + self.states_per_call * size.calls)


COSTS = {"states": CostModel(35, 4), "reduced": CostModel(35, 4), "histories": CostModel(10, 1)}
"""The cost model of each engine, fitted to searches of the models rst, ks and gk."""


class Estimate(NamedTuple):
    """Seconds and peak bytes of a whole search. Either may be off by the factor `error`.

    `known_sends` is the largest number of sends that was explored in full.
    """

    seconds: float
    memory_bytes: float
    error: float
    known_sends: int


def extrapolate_size(sizes: Sequence[SearchSize], sends: int) -> SearchSize:
    """Extrapolate the size of the search with `sends` sends from the `sizes` for 1, 2, ... sends."""
    return SearchSize(*(extrapolate_count(counts, sends) for counts in zip(*sizes, strict=True)))


def error_factor(known_sends: int, sends: int) -> float:
    """Return the factor by which an estimate for `sends` sends may be off."""
    return BASE_ERROR * ERROR_PER_SEND[min(known_sends, len(ERROR_PER_SEND)) - 1] ** min(sends - known_sends, 40)


def measure_progress(progress: Progress, calls: ModelCalls) -> SearchSize:
    """Return the size of a running search."""
    return SearchSize(progress.states, progress.transitions, sum(calls.marks.values()))


def format_estimate(estimate: Estimate, problem: Problem, engine: str, available: int) -> list[str]:
    """Format the estimate, and a warning for each limit that the search may reach. `available` is in bytes."""
    seconds, memory, error, known = estimate
    source = f"extrapolated from {counted(known, 'send')}"
    if seconds > 100 * YEAR:
        advice = _suggest_smaller_search(problem, "")
        return [f"estimate: more than 100 years for the whole search ({source}); {advice}"]
    lines = [
        f"estimate: about {format_rough_time(seconds)} and {format_rough_size(memory)} for the whole search "
        f"({source}; may be off by a factor of {_round_roughly(error + 0.49):,})"
    ]
    limits = problem.limits or Limits()
    max_bytes, limit = available, f"{format_bytes(available)} are available"
    if limits.memory_bytes is not None and limits.memory_bytes < available:
        max_bytes, limit = limits.memory_bytes, f"--memory-limit allows {format_bytes(limits.memory_bytes)}"
    if memory * error > max_bytes:
        number, _, unit = _round_size(memory)  # the warning must agree with the printed size
        chance = "will probably not" if min(memory, number * unit) > max_bytes else "may not"
        lines.append(f"memory {chance} be enough, since {limit}; {_suggest_smaller_search(problem, engine)}")
    if limits.seconds is not None and seconds > limits.seconds:
        lines.append(f"the time limit of {limits.seconds:g} s will probably stop the search before it is complete")
    return lines


def _suggest_smaller_search(problem: Problem, engine: str) -> str:
    smaller = "try fewer --sends or --processes"
    if problem.bounds.dests == "multicast":
        smaller += ", or --dests unicast"
    options = problem.search
    if engine == "states" and options.keep == "rows" and options.order == "bfs" and not options.symmetry:
        smaller += ", or --fingerprints"
    return smaller


def format_rough_time(seconds: float) -> str:
    """Format a duration roughly, such as "40 seconds" or "4 minutes"."""
    name, unit = next(((name, unit) for name, unit in TIME_UNITS if seconds >= 1.5 * unit), ("second", 1))
    return counted(_round_roughly(seconds / unit), name)


def format_rough_size(size: float) -> str:
    """Format a number of bytes roughly, such as "700 MiB" or "6 GiB"."""
    number, name, _ = _round_size(size)
    return f"{number:,} {name}"


def _round_size(size: float) -> tuple[int, str, int]:
    """Return a size in bytes as a rough number of units, with the unit's name and bytes."""
    name, unit = next(((name, unit) for name, unit in SIZE_UNITS if size >= 0.9 * unit), ("MiB", 2**20))
    return _round_roughly(size / unit), name, unit


def _round_roughly(number: float) -> int:
    """Round to one significant digit, or to two if the first is a 1."""
    digits = str(round(number))
    return max(1, int(round(number, (2 if digits[0] == "1" and number >= 10 else 1) - len(digits))))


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

    Searches that follow a scenario, walk at random or stop at a number of states get no estimate. `series` is the
    problem's series of small searches, if others use it too.
    """

    def __init__(self, question: Problem, say: Callable[[str], None], series: Series | None = None) -> None:
        self.reported: Estimate | None = None
        """The estimate that was last reported for the running search."""
        self._problem = question
        self._say = say
        self._series = series or build_series(copy_program(question))
        self._last: Progress | None = None
        self._lines: list[str] = []
        self._base_memory = self._available_memory = 0
        self._start_time = self._earlier_pauses = self._next_estimate_time = 0.0

    def __call__(self, progress: Progress) -> None:
        """Record the progress, and make an estimate if one is due."""
        if (
            not progress.engine
            or not progress.states
            or self._problem.scenario is not None
            or self._series.running_sends
        ):
            return
        if self._last is None or self._last.engine != progress.engine:
            self._base_memory = progress.memory_bytes
            self._lines, self.reported = [], None
            self._restart_clock(progress)
        elif progress.transitions < self._last.transitions:  # the engine starts again, with more detailed pasts
            self._restart_clock(progress)
        self._last = progress
        seconds = progress.seconds - self._start_time
        if seconds >= self._next_estimate_time:
            paused = self._series.extension_seconds - self._earlier_pauses
            self._report(self._estimate(progress, seconds - paused), progress)
            self._next_estimate_time = seconds * REPEAT_FACTOR

    def _restart_clock(self, progress: Progress) -> None:
        self._start_time, self._earlier_pauses = progress.seconds, self._series.extension_seconds
        self._next_estimate_time = HUGE_BOUND_DELAY if is_huge(self._problem.bounds) else FIRST_DELAY

    def _estimate(self, progress: Progress, seconds: float) -> Estimate | None:
        """Scale the `seconds` and the memory used so far to the extrapolated size; None without a small search."""
        engine, series = progress.engine, self._series
        costs, max_sends = COSTS[engine], series.max_sends
        if self._problem.calls.repeats_all_calls:
            costs = costs._replace(steps_per_call=costs.steps_per_call * USER_CALL_FACTOR)
        done = measure_progress(progress, self._problem.calls)

        def list_sizes() -> list[SearchSize]:
            return [measure_progress(s.peaks[engine], s.outcome.problem.calls) for s in series.list_finished(engine)]

        def seconds_for(sends: int) -> float:
            return seconds * costs.time_cost(extrapolate_size(list_sizes(), sends)) / costs.time_cost(done)

        def is_worth(sends: int, left: float) -> bool:
            return sends <= 2 or seconds_for(sends) <= min(left, TIME_SHARE * seconds_for(max_sends))

        with use_workers(1):  # the workers belong to the paused search
            series.extend(max(MAX_PAUSE, TIME_SHARE * seconds), engine, is_worth)
        if not (sizes := list_sizes()):
            return None
        growth = max(0, progress.memory_bytes - self._base_memory)
        per_state = max(growth - BUFFER_BYTES, growth / 2) / costs.memory_cost(done)
        total_size = extrapolate_size(sizes, max_sends)
        memory = progress.memory_bytes + per_state * max(0.0, costs.memory_cost(total_size) - costs.memory_cost(done))
        total = max(seconds, seconds_for(max_sends))
        if engine == "states" and searches_cycles(self._problem):
            total, memory = total * CYCLES_TIME, memory + total_size.steps * CYCLES_BYTES
        return Estimate(total, memory, error_factor(len(sizes), max_sends), len(sizes))

    def _report(self, estimate: Estimate | None, progress: Progress) -> None:
        """Report the first estimate of a long search, and a later one if it differs much."""
        if estimate is None:
            lines = [NO_ESTIMATE]
        elif _differs_much(estimate, self.reported) if self.reported else estimate.seconds >= MIN_REPORTED_SECONDS:
            self._available_memory = self._available_memory or progress.memory_bytes + free_memory()
            lines = format_estimate(estimate, self._problem, progress.engine, self._available_memory)
            self.reported = estimate
        else:
            return
        for line in lines:
            if line not in self._lines:
                self._say(line)
        self._lines = lines


def _differs_much(new: Estimate, old: Estimate) -> bool:
    ratios = new.seconds / old.seconds, new.memory_bytes / max(1, old.memory_bytes)
    return not all(1 / BASE_ERROR < ratio < BASE_ERROR for ratio in ratios)
