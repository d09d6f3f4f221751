"""The series of small searches: one problem checked with 1, 2, ... sends, each search run once and kept.

The choice of an engine (`dispatch`), the estimate of a long search (`estimate`), and the largest completed bound and
`--sends auto` (`deepening`) all need them, and share one series.
"""

import gc
import itertools
from collections.abc import Callable, Iterator, Sequence
from contextlib import contextmanager
from dataclasses import dataclass, replace
from math import inf

from precede.checker.core.bounds import Bounds
from precede.checker.core.limits import Limits
from precede.checker.core.model_calls import ModelCalls
from precede.checker.core.result import Result
from precede.checker.support.clock import search_time
from precede.checker.support.errors import PrecedeError
from precede.checker.support.portable import release_memory
from precede.checker.support.progress import Progress
from precede.checker.support.stop_reason import StopReason
from .outcome import CheckOutcome

OnProgress = Callable[[Progress], None] | None
NO_PROGRESS = Progress(states=0, transitions=0, frontier=0, depth=0, seconds=0.0, memory_bytes=0)
UNREPEATABLE_STOPS = (StopReason.TIME_LIMIT, StopReason.MEMORY, StopReason.INTERRUPT)
"""After these, the same search may get further another time."""
TIME_SHARE = 0.03
"""A small search is made only if it should take at most this share of the estimated time."""
REPEAT_FACTOR = 3
"""A long search pauses for small searches whenever its running time has grown by this factor."""
MAX_COUNT = 1e40
"""Counts stop growing here, so that 2,000 sends do not overflow."""
RETRY_FACTOR = 2
"""A search that ran out of time is started again only with this many times the time."""


@dataclass(frozen=True)
class SmallSearch:
    """One search of the series. `engine` and `max_states` are what was asked for.

    `peaks` has the final counts of each engine that took part, by `Progress.engine`.
    """

    sends: int
    engine: str
    max_states: int | None
    outcome: CheckOutcome
    peaks: dict[str, Progress]

    @property
    def result(self) -> Result:
        """The verdicts and counts."""
        return self.outcome.result

    @property
    def is_finished(self) -> bool:
        """Whether every run within its bound was covered."""
        result = self.result
        return result.complete or (result.exhaustive and result.stop_reason in (None, StopReason.OTHER))


class SearchSeries:
    """The small searches of a problem with these `bounds` and `limits`, for which the user has chosen `engine`.

    `run` checks the problem with other sends, another engine and other limits.
    """

    def __init__(
        self, run: Callable[[int, str, Limits, OnProgress], CheckOutcome], bounds: Bounds, limits: Limits, engine: str
    ) -> None:
        self.max_sends = min(bounds.sends, bounds.processes * bounds.per_process)
        """The most sends of a run of the problem itself."""
        self.limits = limits
        self.engine = engine
        self.searches: list[SmallSearch] = []
        self.failed_sends: int | None = None
        """The bound at which `extend` has met an error of the model, the program or a property."""
        self.extension_seconds = 0.0
        """The time for which the check was paused: in `extend`, and `sampling_seconds`."""
        self.sampling_seconds = 0.0
        self.running_sends = 0
        """The bound of the small search that is running; 0 if there is none."""
        self.running_calls: ModelCalls | None = None
        """Its calls of the model, if `run` says so."""
        self._run = run
        self._retry_seconds: dict[tuple[int, str], float] = {}
        """For the sends and engine of a search that `extend` has tried: it needs more time than this to try again."""

    def find(self, sends: int, engine: str, max_states: int | None) -> SmallSearch | None:
        """Return an earlier search that makes this one needless; None if there is none."""
        for known in self.searches:
            is_same = (known.engine, known.max_states) == (engine, max_states)
            is_final = is_same and known.result.stop_reason not in UNREPEATABLE_STOPS
            if known.sends == sends and (is_final or (known.is_finished and known.result.engine == engine)):
                return known
        return None

    def search(self, sends: int, engine: str, limits: Limits, on_progress: OnProgress) -> SmallSearch:
        """Return the search with `sends` sends by `engine`, and run it unless it is known. Raises a PrecedeError."""
        if (known := self.find(sends, engine, limits.states)) is not None:
            return known
        peaks: dict[str, Progress] = {}

        def record(progress: Progress) -> None:
            if self.running_sends == sends and progress.transitions >= peaks.get(progress.engine, progress).transitions:
                peaks[progress.engine] = progress
            if on_progress is not None:
                on_progress(progress)

        outer, self.running_sends = (self.running_sends, self.running_calls), sends
        try:
            outcome = self._run(sends, engine, limits, record)
        finally:
            self.running_sends, self.running_calls = outer
        unnamed = peaks.pop("", NO_PROGRESS)  # under a limit on states, progress names no engine
        peaks.setdefault(outcome.result.engine, unnamed)
        self.searches.append(SmallSearch(sends, engine, limits.states, outcome, peaks))
        return self.searches[-1]

    def list_finished(self, engine: str = "") -> list[SmallSearch]:
        """Return the finished searches with 1, 2, ... sends in which `engine`, or any engine, took part."""
        found = {s.sends: s for s in self.searches if s.is_finished and (not engine or engine in s.peaks)}
        return [found[sends] for sends in itertools.takewhile(found.__contains__, itertools.count(1))]

    def extend(
        self, seconds: float, engine: str, is_worth: Callable[[int, float], bool], on_progress: OnProgress = None
    ) -> None:
        """Add to `list_finished(engine)` for at most `seconds`, while `is_worth(sends, seconds left)` is true.

        Call it inside a `LimitMonitor`, which handles the signals.
        """
        started = search_time()
        try:
            while (sends := len(self.list_finished(engine)) + 1) < self.max_sends:
                option, left = self._select_engine(sends, engine), started + seconds - search_time()
                if left <= self._retry_seconds.get((sends, option), 0) or not is_worth(sends, left):
                    break
                self._retry_seconds[sends, option] = inf
                limits = replace(self.limits, seconds=None if left == inf else left, spent=0.0, is_nested=True)
                try:
                    with _collect_garbage():
                        small = self.search(sends, option, limits, on_progress)
                except PrecedeError:
                    if option != "histories":  # which may try calls that no run makes
                        self.failed_sends = sends
                    break
                if small.result.stop_reason in UNREPEATABLE_STOPS:
                    self._retry_seconds[sends, option] = RETRY_FACTOR * left
        finally:
            self.extension_seconds += search_time() - started

    def _select_engine(self, sends: int, wanted: str) -> str:
        """Return the value of --engine that makes the engine `wanted` search this bound; the user's choice wins."""
        is_done_by_other_engine = any(small.sends == sends and small.is_finished for small in self.searches)
        is_forced = wanted in ("histories", "reduced") or (wanted == "states" and is_done_by_other_engine)
        return wanted if self.engine == "auto" and is_forced else self.engine


@contextmanager
def _collect_garbage() -> Iterator[None]:
    """Free what the block leaves behind, without visiting the many objects of a paused search."""
    is_frozen_by_caller = gc.get_freeze_count() > 0
    if not is_frozen_by_caller:
        gc.freeze()
    try:
        yield
    finally:
        if not is_frozen_by_caller:
            gc.collect()
            gc.unfreeze()
        release_memory()


def extrapolate_count(counts: Sequence[float], sends: int) -> float:
    """Extrapolate the count for `sends` sends from the `counts` for 1, 2, ... sends.

    If counts grow like a^k k^b, the ratio of count k to count k - 1 is nearly linear in 1 / k. So the line through the
    last two ratios gives the later ones. The first ratios fall faster than that, and have rules of their own.
    """
    known = len(counts)
    series = [1.0, *(max(1.0, count) for count in counts)]
    count, ratio = series[-1], series[-1] / series[-2]
    # The model is ratio(k) = ratio + slope * (k^-power - known^-power). With fewer than three counts the slope cannot
    # be measured, and is assumed. A ratio never falls below 1.
    power = 2 if known == 3 else 1
    if known >= 3:
        slope = (series[-2] / series[-3] - ratio) / ((known - 1) ** -power - known**-power)
    else:
        slope = ratio * known**2 / 4
    for k in range(known + 1, sends + 1):
        count = min(MAX_COUNT, count * max(1.0, ratio + slope * (k**-power - known**-power)))
    return count
