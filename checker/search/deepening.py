"""Answers from the series of small searches: the largest bound that a stopped check has completed, and `--sends auto`.

- `check_with_smaller_bounds`: if a check with 6 sends reaches its time limit, the user still learns that the properties
  hold with, say, 4. No time is left by then, so the check pauses now and then for the small searches (`_Schedule`).
- `check_deepest_bound`: checks 1, 2, ... sends until a limit stops it.

Both work for models and programs. A run with few sends is also a run within any larger bound, so a counterexample
from a small search is valid for the whole problem.
"""

import gc
from collections.abc import Callable
from contextlib import suppress
from dataclasses import replace
from math import inf
from typing import cast

from precede.checker.core.limits import Aborted, LimitMonitor, Limits
from precede.checker.core.problem import AUTO_SECONDS
from precede.checker.core.result import Result
from precede.checker.core.vacuity import downgrade_single_send
from precede.checker.support.clock import search_time
from precede.checker.support.errors import ConfigurationError, UsageError
from precede.checker.support.portable import current_memory, free_memory, release_memory, use_workers
from precede.checker.support.progress import Progress, ProgressLine, counted, format_progress
from precede.checker.support.stop_reason import Stopped, StopReason, is_interrupt
from precede.checker.support.verdicts import Verdict
from .outcome import CheckOutcome
from .series import NO_PROGRESS, REPEAT_FACTOR, TIME_SHARE, OnProgress, SearchSeries, SmallSearch, extrapolate_count

FIRST_PAUSE = 6.0
"""Seconds until a check first pauses for small searches, unless a quarter of its time limit is less."""
SECONDS_AFTER_STOP = 0.5
"""The most time for small searches after Ctrl-C, or after a time limit that left no moment for them."""
HOPELESS_FACTOR = 3
"""A search has no chance if it should need this many times the time or the states that a limit allows."""
AUTO_MEMORY_SHARE = 0.75
"""The share of the free memory that `--sends auto` may use without --memory-limit."""
LIMIT_STOPS = (StopReason.TIME_LIMIT, StopReason.STATE_LIMIT, StopReason.MEMORY, StopReason.INTERRUPT)


def check_with_smaller_bounds(
    check: Callable[[OnProgress], CheckOutcome], series: SearchSeries, on_progress: OnProgress = None
) -> CheckOutcome:
    """Run `check`. If a limit or Ctrl-C leaves it incomplete, add what the `series` of its problem has found."""
    schedule = _Schedule(series, on_progress)
    outcome = check(schedule)
    result = outcome.result
    if result.verdict != Verdict.INCOMPLETE or result.stop_reason not in LIMIT_STOPS:
        return outcome
    schedule.finish(cast(Stopped, result.stopped))
    result = replace(result, completed=_find_completed(series))
    if series.failed_sends is not None:
        note = f"the check with --sends {series.failed_sends} ends in an error; run it to see which"
        result = replace(result, notes=(*result.notes, note))
    # If small searches have found violations, report those of the search that violates the most properties.
    violated = [small for small in series.searches if small.result.verdict == Verdict.VIOLATED]
    if not violated:
        return replace(outcome, result=result)
    small = max(violated, key=lambda small: sum(p.verdict == Verdict.VIOLATED for p in small.result.properties))
    found = {p.name: p for p in small.result.properties if p.verdict == Verdict.VIOLATED}
    # The counts of a small search are those of another bound, so only its verdicts and runs are taken.
    properties = tuple(replace(found[p.name], counts=p.counts) if p.name in found else p for p in result.properties)
    note = f"the violation was found by a search with {counted(small.sends, 'send')}"
    # A run with more sends may have fewer steps. The small search's outcome has the problem on which the run is
    # replayed.
    result = replace(result, properties=properties, shortest=False, notes=(*result.notes, note))
    return replace(small.outcome, result=result)


class _Schedule:
    """A progress callback that pauses a long check for small searches, so that they are done when it is stopped.

    They get `TIME_SHARE` of the time that the check should need. If it should not finish within its time limit, they
    get up to half of that limit. One pause comes halfway to the memory limit, since a program's replies stay cached.
    """

    def __init__(self, series: SearchSeries, on_progress: OnProgress) -> None:
        self._series = series
        self._on_progress = on_progress
        self._time_limit = series.limits.seconds or inf
        self._started = search_time()
        self._next_pause = min(FIRST_PAUSE, self._time_limit / 4)  # in seconds since the start
        memory_limit = series.limits.memory_bytes
        self._pause_memory = inf if memory_limit is None else (current_memory() + memory_limit) / 2  # in bytes
        self._progress = NO_PROGRESS  # the check's latest report
        self._own_seconds = 0.0
        """The time of the check itself, without its pauses, when it reported `_progress`."""

    def __call__(self, progress: Progress) -> None:
        """Pass on a report of progress, and pause for small searches if it is time."""
        if self._on_progress is not None:
            self._on_progress(progress)
        series, elapsed = self._series, self._elapsed()
        # Pause only the main search: not a small one, nor a later one (as for blocked senders), which names no engine.
        if series.running_sends or (self._progress.engine and not progress.engine):
            return
        self._progress = progress
        self._own_seconds = elapsed - series.extension_seconds
        if progress.memory_bytes > self._pause_memory:
            self._pause_memory = inf  # memory causes only this one pause
        elif elapsed < self._next_pause:
            return
        left = self._time_limit - elapsed
        if left == inf:  # a pause may last about as long as the check has run
            seconds = max(FIRST_PAUSE, self._own_seconds)
        else:  # all pauses for small searches together get half of the time limit
            used = series.extension_seconds - series.sampling_seconds
            seconds = min(left, self._time_limit / 2 - used)
        with use_workers(1):  # the workers belong to the paused search
            series.extend(seconds, progress.engine, self._is_worth_a_pause, self._on_progress)
        elapsed = self._elapsed()
        # The intervals grow geometrically, but the next pause comes at the latest halfway to the time limit.
        self._next_pause = min(max(self._next_pause, elapsed * REPEAT_FACTOR), (elapsed + self._time_limit) / 2)

    def finish(self, stopped: Stopped) -> None:
        """Run the small searches for which there is room after the check has stopped."""
        series = self._series
        if stopped.is_aborted:  # a call hangs, or the user has pressed Ctrl-C twice
            return
        # Choose their time, their engine ("" for no preference), and the test of whether a bound is worth trying.
        if stopped.reason is StopReason.INTERRUPT:
            seconds, engine, is_worth_trying = SECONDS_AFTER_STOP, self._progress.engine, self._fits_in_time
        elif stopped.reason is StopReason.TIME_LIMIT:
            # The limit is overrun only if the answer would otherwise have no completed bound at all.
            seconds = 0 if series.list_finished() else min(SECONDS_AFTER_STOP, self._time_limit / 10)
            engine, is_worth_trying = self._progress.engine, self._fits_in_time
        else:  # the limit was one on states or memory, so the rest of the time is free
            seconds, engine, is_worth_trying = self._time_limit - self._elapsed(), "", self._fits_in_memory
        if stopped.reason is StopReason.MEMORY:
            gc.collect()
            release_memory()
        with suppress(Aborted), LimitMonitor(Limits(seconds=None if seconds == inf else seconds), None):
            series.extend(seconds, engine, is_worth_trying, self._on_progress)

    def _elapsed(self) -> float:
        return search_time() - self._started

    def _predict_growth(self, sends: int, count: Callable[[Progress], int]) -> float:
        """Return the `count` of the search with `sends` sends, as a multiple of that of the check so far."""
        engine = self._progress.engine
        finished = self._series.list_finished(engine) or self._series.list_finished()
        # `peaks` has the final counts of a small search, for each engine that took part.
        counts = [count(small.peaks.get(engine) or small.peaks[small.result.engine]) for small in finished]
        return extrapolate_count(counts[:sends], sends) / max(1, count(self._progress))

    def _predict_seconds(self, sends: int) -> float:
        """Predict the time of the search with `sends` sends, at the speed that the check has had so far."""
        return self._own_seconds * self._predict_growth(sends, lambda counts: counts.states + counts.transitions)

    def _fits_in_time(self, sends: int, seconds: float) -> bool:
        """Return whether the search with `sends` sends should end within `seconds`."""
        return sends <= 2 or self._predict_seconds(sends) <= seconds  # one search predicts too little

    def _fits_in_memory(self, sends: int, seconds: float) -> bool:
        """Return whether the search with `sends` sends has a chance, if the check itself has run out of room."""
        return sends <= 2 or self._predict_growth(sends, lambda counts: counts.states) <= HOPELESS_FACTOR

    def _is_worth_a_pause(self, sends: int, seconds: float) -> bool:
        """Return whether to run the small search with `sends` sends now, if the pause has `seconds` left."""
        if sends <= 2:
            return True
        needed, total = self._predict_seconds(sends), self._predict_seconds(self._series.max_sends)
        if total > HOPELESS_FACTOR * self._time_limit:  # the check has no better use for the time
            return needed <= HOPELESS_FACTOR * seconds
        return needed <= seconds and (needed <= TIME_SHARE * total or total > self._time_limit)


def check_deepest_bound(series: SearchSeries, on_progress: OnProgress = None) -> CheckOutcome:
    """Check 1, 2, ... sends until a violation or a limit, and return the outcome for the last finished bound.

    After Ctrl-C, or if no bound was finished, it is the incomplete outcome of the bound that was being searched. Raises
    the errors of a check.
    """
    limits = series.limits
    if (limits.states, limits.seconds, limits.memory_bytes) == (None, None, None):
        limits = replace(limits, seconds=AUTO_SECONDS)
    memory = limits.memory_bytes or current_memory() + int(AUTO_MEMORY_SHARE * free_memory())
    # One monitor holds the time limit for the whole series. A nested search stops when that does.
    nested = replace(limits, seconds=None, memory_bytes=memory, is_nested=True)
    last: SmallSearch | None = None
    reason = "no larger bound is possible"
    with LimitMonitor(limits, None) as watch:
        try:
            for sends in range(1, series.max_sends + 1):
                small = series.search(sends, series.engine, nested, on_progress)
                result = small.result
                if result.verdict == Verdict.VIOLATED:
                    return replace(small.outcome, result=replace(result, auto_stopped="a violation was found"))
                if not small.is_finished and (last is None or is_interrupt(result.stopped)):
                    result = replace(result, completed=_find_completed(series), auto_stopped=result.stopped)
                    return replace(small.outcome, result=result)
                if not small.is_finished:
                    reason = f"with {counted(sends, 'send')}, {result.stopped or 'the search was left open'}"
                    break
                last = small
                # The model refuses further sends: no run has as many as this bound allows.
                sending = result.sending
                if sending is not None and sending.reached is not None and sending.reached < sends:
                    reason = "a larger bound has no further runs"
                    break
                gc.collect()
        except (Aborted, ConfigurationError, UsageError) as error:
            # A larger bound may be refused or hang where a smaller one was fine. The answer for that one stands.
            if last is None or is_interrupt(watch.reason):
                raise
            reason = f"with {counted(last.sends + 1, 'send')}, {watch.reason or error}"
        watch.finished = True
    assert last is not None
    result = replace(downgrade_single_send(last.result), auto_stopped=reason)
    if result.verdict == Verdict.INCOMPLETE:
        # Name the largest bound at which everything holds. The search with a single send is left out.
        holding = (
            small.result for small in reversed(series.list_finished()[1:]) if small.result.verdict == Verdict.HOLDS
        )
        result = replace(result, completed=next(holding, None))
    return replace(last.outcome, result=result)


def show_progress(series: SearchSeries, line: ProgressLine | None) -> OnProgress:
    """Return a callback that shows progress on `line`, and names the bound while a small search runs."""
    if line is None:
        return None

    def show(progress: Progress) -> None:
        bound = f"--sends {series.running_sends}: " if series.running_sends else ""
        line.update(bound + format_progress(progress))

    return show


def _find_completed(series: SearchSeries) -> Result | None:
    """Return the result for the largest finished bound; of several, the one that leaves the least open."""

    def rank(result: Result) -> tuple[int, int]:
        return result.bounds.sends, sum(p.verdict != Verdict.INCOMPLETE for p in result.properties)

    best = max((small.result for small in series.searches if small.is_finished), key=rank, default=None)
    return best and downgrade_single_send(best)
