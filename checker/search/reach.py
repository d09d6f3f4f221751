"""Tells from counts how long an exhaustive search is, and so how much work it leaves to directed runs (`WorkShare`).

A search is *long* if it takes more than a few seconds. It is *hopeless* if it is expected to exceed the memory, the
time limit or about ten minutes. `estimate` gives the user measured seconds, on which no decision may depend.
"""

from collections.abc import Callable
from contextlib import suppress
from math import inf
from typing import NamedTuple
from weakref import WeakKeyDictionary

from precede.checker.core.limits import Limits
from precede.checker.core.model_calls import ModelCalls
from precede.checker.core.problem import Problem
from precede.checker.support.errors import PrecedeError
from precede.checker.support.portable import current_memory, free_memory, use_workers
from precede.checker.support.progress import Progress
from .deepening import HOPELESS_FACTOR
from .dispatch import SHORT_SEARCH_STATES
from .estimate import (
    BASE_ERROR,
    COSTS,
    MIN_SMALL_SEARCHES,
    SearchSize,
    error_factor,
    extrapolate_size,
    grows_regularly,
    measure_progress,
)
from .histories.applicability import count_choices
from .series import TIME_SHARE, SearchSeries
from .work import WORK_PER_SECOND, measure_work, predict_work, weigh_counts

HEAD_START = 2_500
"""The work, a few tenths of a second, in which the exhaustive search may still end with shortest counterexamples."""
LONG_WORK = 60_000
"""The work of a check that takes a few seconds."""
LONG_CHOICES = 10**8
"""A check with this `count_choices` is taken to be long, even if no smaller search says so."""
HOPELESS_SECONDS = 600
SAMPLED_SHARE, HOPELESS_SHARE = 0.05, 9
"""The work of the directed runs for each unit of the search's work: usually, and while that search is hopeless."""
ADVANCE_WORK, MAX_ADVANCE_WORK = 16_000, 80_000
"""They get their share of the expected work in advance: at least about a second, and at most five."""
SMALL_SEARCH_WORK = 3_000
"""The most work of a small search for an estimate, unless `TIME_SHARE` of the check's work is more."""
STATE_BYTES, CALL_BYTES = 50, 500
"""Low values for the memory of a stored state, and of the result of a call."""


class Outlook(NamedTuple):
    """The least work of a whole search, or 0 if nobody can tell. If it is hopeless: why, and which bound is not."""

    work: float = 0.0
    obstacle: str | None = None


class WorkShare:
    """Counts the work of a problem's search, or with `is_auto` of those of its `series`."""

    def __init__(self, problem: Problem, series: SearchSeries, is_auto: bool) -> None:
        self._problem, self._series, self._is_auto = problem, series, is_auto
        self.is_long = self._has_run_trials = False
        self.may_be_near_end = False
        """Whether the check was expected to be short, and only its transitions have made it long so far."""
        self._work = self._earned_work = self._next_estimate_work = 0.0
        self._latest_work: WeakKeyDictionary[ModelCalls, float] = WeakKeyDictionary()
        """What each search has reported last. Its counts begin anew when it changes the engine."""
        self._outlook = Outlook()
        self._allowance: float = SMALL_SEARCH_WORK

    @property
    def budget(self) -> float:
        """The total work that a long check may have spent on directed runs by now, in the unit of `measure_work`.

        It is a share of the work of the exhaustive search. A part of that share is granted in advance.
        """
        return max(ADVANCE_WORK, min(MAX_ADVANCE_WORK, SAMPLED_SHARE * self._outlook.work), self._earned_work)

    def count(self, progress: Progress) -> None:
        """Count the work that the running search reports, and decide whether the check is long."""
        calls = self._series.running_calls or self._problem.calls
        work = measure_work(calls, progress.states, progress.transitions)
        added = max(0.0, work - self._latest_work.get(calls, 0.0))
        self._latest_work[calls] = work
        self._work += added
        self._earned_work += added * (HOPELESS_SHARE if self._outlook.obstacle else SAMPLED_SHARE)
        if not self.is_long:
            self.is_long = is_next_bound_long(self._series) if self._is_auto else self._has_become_long(progress.engine)
            self.may_be_near_end = self._work >= LONG_WORK and not self._is_auto
        self.may_be_near_end &= measure_work(calls, progress.states, 0) < LONG_WORK

    def renew_outlook(self, engine: str, sends: int, log: Callable[[str], None]) -> None:
        """Estimate the search by `engine` whenever its work has doubled. `log` is told if it has become hopeless.

        `sends` is the most that any directed run has had. A model with a quota never gets to the bound.
        """
        if not engine or self._is_auto or self._work < self._next_estimate_work:
            return
        self._next_estimate_work = 2 * self._work
        old = self._outlook
        # A further small search makes the estimate less cautious, which is of no use once the search is hopeless.
        affordable = 0 if old.obstacle else min(MAX_ADVANCE_WORK, TIME_SHARE * old.work)
        self._allowance = max(self._allowance, TIME_SHARE * self._work, affordable)
        self._outlook = estimate_outlook(self._problem, self._series, engine, sends, self._allowance)
        if self._outlook.obstacle and not old.obstacle:
            log(f"{self._outlook.obstacle}, so directed runs get nine tenths of the work; --search bfs gives them none")

    def _has_become_long(self, engine: str) -> bool:
        """Return whether the search has done `LONG_WORK`, or is predicted to.

        Nothing is predicted before it has done the work `HEAD_START`. A prediction may run searches with 1 and 2 sends.
        """
        if not HEAD_START <= self._work < LONG_WORK:
            return self._work >= LONG_WORK
        if count_choices(self._problem.bounds) >= LONG_CHOICES:
            return True
        series = self._series
        if engine != "histories" and series.max_sends > 2 and not self._has_run_trials:
            # The choice of the engine has made these trials, unless there was no choice, as with restarts.
            self._has_run_trials = True
            with use_workers(1), suppress(PrecedeError):  # the paused search will meet that error too
                for sends in (1, 2):
                    series.search(sends, "states", Limits(SHORT_SEARCH_STATES, is_nested=True), None)
        small = [series.find(sends, "states", SHORT_SEARCH_STATES) for sends in (1, 2)]
        trials = [trial for trial in small if trial is not None]
        if not all(trial.is_finished for trial in trials):
            return True
        return len(trials) == 2 and predict_work([trial.outcome for trial in trials], series.max_sends) >= LONG_WORK


def is_next_bound_long(series: SearchSeries) -> bool:
    """Return whether the bound that `--sends auto` has begun is expected to take seconds.

    A third of `LONG_WORK` is enough, since all larger bounds follow.
    """
    finished = [small.outcome for small in series.list_finished()]
    return bool(finished) and predict_work(finished, len(finished) + 1) >= LONG_WORK / 3


def estimate_outlook(problem: Problem, series: SearchSeries, engine: str, sends: int, allowance: float) -> Outlook:
    """Estimate the search by `engine` of all runs with so many `sends`, from smaller searches.

    Each may take the work `allowance`. A wrong "hopeless" would make a check ten times slower, so the estimate must be
    too large even at the low end of its error.
    """
    sizes = _measure_small_searches(problem, series, engine, allowance)
    if not MIN_SMALL_SEARCHES <= len(sizes) < sends or not grows_regularly(sizes, COSTS[engine]):
        return Outlook()
    error = error_factor(len(sizes), sends) / BASE_ERROR
    least = SearchSize(*(count / error for count in extrapolate_size(sizes, sends)))
    least_work = weigh_counts(problem.calls, *least)
    if (limit := _find_exceeded_limit(problem, series, least, HOPELESS_FACTOR)) is None:
        return Outlook(least_work)
    larger = range(len(sizes) + 1, sends)
    fitting = (bound for bound in larger if not _find_exceeded_limit(problem, series, extrapolate_size(sizes, bound)))
    advice = f"--sends {max(fitting, default=len(sizes))} is within reach"
    return Outlook(least_work, f"the search is not expected to end within {limit} ({advice})")


def _measure_small_searches(problem: Problem, series: SearchSeries, engine: str, allowance: float) -> list[SearchSize]:
    """Search with 1, 2, ... sends, and return the sizes. Stop before a search whose work should exceed `allowance`.

    Larger searches that the series already has are ignored, because elapsed time decided whether they ran.
    """
    sizes: list[SearchSize] = []
    trial = series.find(2, "states", SHORT_SEARCH_STATES) if engine != "histories" else None
    cheap_sends = 2 if trial and trial.is_finished else 1  # one send alone predicts too much for two
    for sends in range(1, series.max_sends):
        if sends > cheap_sends and weigh_counts(problem.calls, *extrapolate_size(sizes, sends)) > allowance:
            break
        with use_workers(1):  # the workers belong to the paused search
            series.extend(inf, engine, lambda next_sends, _: next_sends <= len(sizes) + 1)
        finished = series.list_finished(engine)
        if len(finished) < sends:
            break
        small = finished[sends - 1]
        sizes.append(measure_progress(small.peaks[engine], small.outcome.problem.calls))
    return sizes


def _find_exceeded_limit(problem: Problem, series: SearchSeries, size: SearchSize, speed_up: float = 1) -> str | None:
    """Name a limit that a search of this size exceeds. `speed_up` allows for a faster computer under a time limit."""
    limits, seconds = series.limits, weigh_counts(problem.calls, *size) / WORK_PER_SECOND
    if seconds > speed_up * (limits.seconds or inf):
        return "the time limit"
    if seconds > HOPELESS_SECONDS:
        return "ten minutes"
    memory = min(limits.memory_bytes or inf, current_memory() + free_memory())
    return "the memory" if STATE_BYTES * size.states + CALL_BYTES * size.calls > memory else None
