"""Estimates the time and memory of a running search once it turns out to be long (docs/guides/checking.md).

The search pauses for small searches. Their sizes are extrapolated to the full bound, scaled by the measured speed, and
rounded so that the report claims no false precision. All times are processor time, so that other programs on the
computer do not change an estimate. Start at `Forecast`.
"""

from collections.abc import Callable, Sequence
from itertools import pairwise
from math import ceil
from typing import NamedTuple

from precede.checker.core.bounds import Bounds
from precede.checker.core.limits import Limits
from precede.checker.core.model_calls import ModelCalls
from precede.checker.core.problem import Problem
from precede.checker.core.property_records import DELIVERY
from precede.checker.support.portable import free_memory, use_workers
from precede.checker.support.progress import Progress, counted, format_bytes
from .dispatch import build_series, copy_program
from .histories.applicability import count_choices
from .series import REPEAT_FACTOR, TIME_SHARE, SearchSeries, extrapolate_count
from .speed_meter import SpeedMeter

FIRST_DELAY = 5.0
"""Seconds of measured searching before the first estimate. A shorter search pays nothing."""
HUGE_BOUND_DELAY = 2.0
"""The same for a bound that `is_huge`."""
MIN_INTERVALS = 3
"""The speed is not judged from fewer intervals: work is counted when a batch ends, so a single one can mislead."""
MIN_REPORTED_SECONDS = 15.0
"""Estimates of fewer seconds are not reported, nor is the lack of an estimate before this time."""
MAX_PAUSE = 1.5
"""The most seconds for a small search, unless `TIME_SHARE` of the time so far is more."""
PAUSE_MARGIN = 2
"""Small searches are broken off after this multiple of their allowance, since their own times are only estimates."""

USER_CALL_FACTOR = 4
"""How much slower the calls of a user's model are if each is made twice, to check that it is deterministic."""
BUFFER_BYTES = 30 * 2**20
"""The bytes of working arrays, which do not grow with the search."""
CYCLES_TIME, CYCLES_BYTES = 1.7, 30
"""The time factor, and the bytes per transition, of a search for fair cycles. Fitted to the model cykas."""
BASE_ERROR = 2.0
"""The factor by which an estimate may be off even if the counts are right."""
MIN_SMALL_SEARCHES = 2
"""One small search shows no growth: extrapolations from it were off by a factor of up to 6 for each send."""
ERROR_PER_SEND = (1.8, 1.5, 1.2, 1.1)
"""The further factor for each extrapolated send, after two, three, four and more small searches.

These cover the worst errors in 18 series of searches, of nine models with both engines.
"""
MAX_ERROR = 7.0
"""Sizes are extrapolated only as far as they are right within this factor. Beyond, the estimate is a lower bound."""
MAX_MISS = 1.8
"""Growth is irregular if the last small search differs by more than this factor from what the earlier ones predict."""

NO_ESTIMATE = "no estimate of this search's time and memory, since too few searches with fewer sends ended quickly"
IRREGULAR_GROWTH = "no estimate of this search's time and memory, since its size grows irregularly with the sends"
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
    """Processor seconds and peak bytes of a whole search. Either may be off by the factor `error`.

    `known_sends` is the largest number of sends that was explored in full. If `is_lower_bound`, the search needs at
    least this much: the error is already taken off.
    """

    seconds: float
    memory_bytes: float
    error: float
    known_sends: int
    is_lower_bound: bool = False


def extrapolate_size(sizes: Sequence[SearchSize], sends: int) -> SearchSize:
    """Extrapolate the size of the search with `sends` sends from the `sizes` for 1, 2, ... sends."""
    return SearchSize(*(extrapolate_count(counts, sends) for counts in zip(*sizes, strict=True)))


def error_factor(known_sends: int, sends: int) -> float:
    """Return the factor by which an estimate for `sends` sends may be off, given `MIN_SMALL_SEARCHES` or more."""
    per_send = ERROR_PER_SEND[min(known_sends - MIN_SMALL_SEARCHES, len(ERROR_PER_SEND) - 1)]
    return BASE_ERROR * per_send ** (sends - known_sends)


def count_supported_sends(known_sends: int, sends: int) -> int:
    """Return the most sends, up to `sends`, to which sizes can be extrapolated within `MAX_ERROR`."""
    supported = known_sends
    while supported < sends and error_factor(known_sends, supported + 1) <= MAX_ERROR:
        supported += 1
    return supported


def grows_regularly(sizes: Sequence[SearchSize], costs: CostModel) -> bool:
    """Return whether each small search is larger than the one before, and the last is as the earlier ones predict."""
    work = [costs.time_cost(size) for size in sizes]
    if any(later <= earlier for earlier, later in pairwise(work)):
        return False
    if len(sizes) <= MIN_SMALL_SEARCHES:
        return True
    predicted = costs.time_cost(extrapolate_size(sizes[:-1], len(sizes)))
    return 1 / MAX_MISS <= predicted / work[-1] <= MAX_MISS


def measure_progress(progress: Progress, calls: ModelCalls) -> SearchSize:
    """Return the size of a running search. The counts in `calls.marks` add up to the number of the model's calls."""
    return SearchSize(progress.states, progress.transitions, sum(calls.marks.values()))


def format_estimate(estimate: Estimate, problem: Problem, engine: str, available: int) -> list[str]:
    """Format the estimate, and a warning for each limit that the search may reach. `available` is in bytes."""
    seconds, memory, error, known, is_lower_bound = estimate
    source = f"extrapolated from {counted(known, 'send')}"
    if seconds > 100 * YEAR:
        advice = _suggest_smaller_search(problem, "")
        return [f"estimate: more than 100 years for the whole search ({source}); {advice}"]
    amounts = f"{format_rough_time(seconds)} of processor time and {format_rough_size(memory)} for the whole search"
    if is_lower_bound:
        lines = [f"estimate: at least {amounts}, and perhaps far more ({source})"]
    else:
        lines = [f"estimate: about {amounts} ({source}; may be off by a factor of {ceil(error)})"]
    limits = problem.limits or Limits()
    max_bytes, limit = available, f"{format_bytes(available)} are available"
    if limits.memory_bytes is not None and limits.memory_bytes < available:
        max_bytes, limit = limits.memory_bytes, f"--memory-limit allows {format_bytes(limits.memory_bytes)}"
    if memory * BASE_ERROR > max_bytes:  # the whole `error` would warn of memory that is several times enough
        number, _, unit = _round_size(memory)  # the warning must agree with the printed size
        chance = "will probably not" if min(memory, number * unit) > max_bytes else "may not"
        lines.append(f"memory {chance} be enough, since {limit}; {_suggest_smaller_search(problem, engine)}")
    if limits.seconds is not None and seconds > limits.seconds:
        chance = "will probably" if seconds > limits.seconds * limits.worker_count else "may"  # workers share the time
        lines.append(f"the time limit of {limits.seconds:g} s {chance} stop the search before it is complete")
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
    # A run can return to a state only with faults, or if the model has steps of its own (is not `direct`).
    # Cycles are sought only if whole states ("rows") are kept, and not just their fingerprints.
    may_return = not problem.calls.model.direct or any(problem.bounds.faults)
    return may_return and DELIVERY.name in problem.properties and problem.search.keep == "rows"


def is_huge(bounds: Bounds) -> bool:
    """Return whether there are over 10^9 ways to choose each message's sender, destinations and deliveries."""
    return count_choices(bounds) > 10**9


class Forecast:
    """A progress callback for the searches of one problem; it passes the lines of each estimate to `say`.

    Searches that follow a scenario, walk at random or stop at a number of states get no estimate. `series` is the
    problem's series of small searches, if others use it too.
    """

    def __init__(self, question: Problem, say: Callable[[str], None], series: SearchSeries | None = None) -> None:
        self.reported: Estimate | None = None
        """The estimate that was last reported for the running search."""
        self._problem = question
        self._say = say
        self._series = series or build_series(copy_program(question))
        self._last: Progress | None = None  # the latest report of the running search
        self.is_long = False
        """Whether anything was reported. Within `BASE_ERROR`, the search may then take over half a minute."""
        self._lines: list[str] = []  # what was last said, so as not to repeat it
        # Bytes: in use when the search began, and the most that it can get.
        self._base_memory = self._available_memory = 0
        self._meter = SpeedMeter(0.0)
        self._next_estimate_time = 0.0  # in processor seconds

    def __call__(self, progress: Progress) -> None:
        """Record the progress, and make an estimate if one is due."""
        # Ignore the progress of the small searches themselves (`running_sends`), and of searches without an estimate.
        is_whole_bound = progress.engine and self._problem.scenario is None and not self._series.running_sends
        if not is_whole_bound or not progress.states:
            return
        if self._last is None or self._last.engine != progress.engine:
            self._base_memory = progress.memory_bytes
            self._lines, self.reported = [], None
            self._restart_meter(progress)
        elif progress.transitions < self._last.transitions:  # the engine starts again, with more detailed pasts
            self._restart_meter(progress)
        self._last, meter = progress, self._meter
        if not meter.is_due(progress.seconds):
            return
        done = measure_progress(progress, self._problem.calls)
        meter.observe(progress.seconds, self._costs(progress.engine).time_cost(done), self._series.extension_seconds)
        if meter.processor_time >= self._next_estimate_time and meter.intervals >= MIN_INTERVALS and meter.work > 0:
            self._run_small_searches(progress.engine)
            self._report(self._estimate(progress, done), progress)
            self._next_estimate_time = meter.processor_time * REPEAT_FACTOR

    def _restart_meter(self, progress: Progress) -> None:
        self._meter = SpeedMeter(progress.seconds)
        self._next_estimate_time = HUGE_BOUND_DELAY if is_huge(self._problem.bounds) else FIRST_DELAY

    def _costs(self, engine: str) -> CostModel:
        costs = COSTS[engine]
        if self._problem.calls.repeats_all_calls:
            return costs._replace(steps_per_call=costs.steps_per_call * USER_CALL_FACTOR)
        return costs

    def _list_sizes(self, engine: str) -> list[SearchSize]:
        """Return the sizes of the finished small searches with 1, 2, ... sends."""
        finished = self._series.list_finished(engine)
        return [measure_progress(small.peaks[engine], small.outcome.problem.calls) for small in finished]

    def _predict_seconds(self, engine: str, sends: int) -> float:
        size = extrapolate_size(self._list_sizes(engine), sends)
        return self._meter.seconds_for(self._costs(engine).time_cost(size))

    def _run_small_searches(self, engine: str) -> None:
        """Run the small searches that are cheap enough. Their predicted processor time decides, not the clock."""
        allowance, max_sends = max(MAX_PAUSE, TIME_SHARE * self._meter.processor_time), self._series.max_sends

        def is_worth(sends: int, _: float) -> bool:
            if sends <= MIN_SMALL_SEARCHES:
                return True
            seconds = self._predict_seconds(engine, sends)
            # A search is run if it is quick, and either needed for a full estimate or negligible beside the check.
            is_needed = count_supported_sends(sends - 1, max_sends) < max_sends
            is_minor = seconds <= TIME_SHARE * self._predict_seconds(engine, max_sends)
            return seconds <= allowance and (is_needed or is_minor)

        with use_workers(1):  # the workers belong to the paused search
            self._series.extend(PAUSE_MARGIN * allowance * self._meter.slowdown, engine, is_worth)

    def _estimate(self, progress: Progress, done: SearchSize) -> Estimate | str:
        """Scale the time and memory used for `done` to the extrapolated size, or return why that cannot be done."""
        engine, max_sends = progress.engine, self._series.max_sends
        sizes, costs = self._list_sizes(engine), self._costs(engine)
        if len(sizes) < MIN_SMALL_SEARCHES:
            return NO_ESTIMATE
        if not grows_regularly(sizes, costs):
            return IRREGULAR_GROWTH
        sends = count_supported_sends(len(sizes), max_sends)
        total, error = extrapolate_size(sizes, sends), error_factor(len(sizes), sends)
        is_lower_bound = sends < max_sends
        if is_lower_bound:  # a search with more sends is no smaller
            total = SearchSize(*(count / error for count in total))
            if costs.time_cost(total) < costs.time_cost(done):
                return NO_ESTIMATE
        elif costs.time_cost(done) > costs.time_cost(total) * error / BASE_ERROR:  # the search has refuted the counts
            return IRREGULAR_GROWTH
        seconds = self._meter.seconds_for(max(costs.time_cost(total), costs.time_cost(done)))
        growth = max(0, progress.memory_bytes - self._base_memory)
        # Early in a search the buffers are only partly touched, so they are taken for half of the growth at most.
        per_state = max(growth - BUFFER_BYTES, growth / 2) / costs.memory_cost(done)
        memory = progress.memory_bytes + per_state * max(0.0, costs.memory_cost(total) - costs.memory_cost(done))
        if engine == "states" and searches_cycles(self._problem):
            seconds, memory = seconds * CYCLES_TIME, memory + total.steps * CYCLES_BYTES
        return Estimate(seconds, memory, error, len(sizes), is_lower_bound)

    def _report(self, estimate: Estimate | str, progress: Progress) -> None:
        """Report the first estimate of a long search, a later one if it differs much, or why there is none."""
        if isinstance(estimate, str):
            # A lower bound that was reported stays true, and need not be withdrawn.
            has_lower_bound = self.reported is not None and self.reported.is_lower_bound
            if self._meter.processor_time < MIN_REPORTED_SECONDS or has_lower_bound:
                return
            lines, self.reported = [estimate], None
        # A first estimate is reported if the search is long enough, and a later one if it differs much from the last.
        elif _differs_much(estimate, self.reported) if self.reported else estimate.seconds >= MIN_REPORTED_SECONDS:
            self._available_memory = self._available_memory or progress.memory_bytes + free_memory()
            lines = format_estimate(estimate, self._problem, progress.engine, self._available_memory)
            self.reported = estimate
        else:
            return
        for line in lines:
            if line not in self._lines:
                self._say(line)
        self._lines, self.is_long = lines, True


def _differs_much(new: Estimate, old: Estimate) -> bool:
    ratios = new.seconds / old.seconds, new.memory_bytes / max(1, old.memory_bytes)
    is_close = all(1 / BASE_ERROR < ratio < BASE_ERROR for ratio in ratios)
    return not is_close or new.is_lower_bound != old.is_lower_bound
