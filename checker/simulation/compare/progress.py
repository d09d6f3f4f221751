"""The progress line of a comparison, with the time left as estimated from the runs so far."""

import time
from collections import Counter
from collections.abc import Callable, Sequence
from typing import NamedTuple

from precede.checker.support.progress import REFRESH_SECONDS


class RunSize(NamedTuple):
    """The parameters that determine the duration of a run."""

    model: str
    processes: int
    delay: float
    copies: int


class ProgressEstimator:
    """Reports to `on_text` which of the runs `sizes` is in progress, and the estimated time left for all of them."""

    def __init__(
        self, sizes: Sequence[RunSize], on_text: Callable[[str], None], clock: Callable[[], float] = time.monotonic
    ) -> None:
        self.sizes = iter(sizes)
        self.not_begun = Counter(sizes)
        self.on_text, self.clock = on_text, clock
        self.durations: dict[RunSize, float] = {}  # the seconds of finished runs
        self.last_report = -REFRESH_SECONDS

    def begin(self, count: str, description: str) -> None:
        """Record the start of the next run. `count` is a text such as "run 2 of 8"."""
        self.count, self.description = count, description
        self.size, self.begun = next(self.sizes), self.clock()
        self.not_begun[self.size] -= 1
        self.update(0.0)

    def finish(self) -> None:
        """Record the duration of the run that has just ended."""
        self.durations[self.size] = self.clock() - self.begun

    def update(self, share: float) -> None:
        """Report that the fraction `share` of the current run is done, at most once per refresh interval."""
        now = self.clock()
        if now - self.last_report < REFRESH_SECONDS:
            return
        # The current run counts as evidence too, once enough of it is done to extrapolate.
        durations = self.durations | ({self.size: (now - self.begun) / share} if share > 0.05 else {})
        left = ""
        if durations:
            remaining_runs = [(self.size, 1 - share), *self.not_begun.items()]
            seconds = sum(runs * estimate_seconds(size, durations) for size, runs in remaining_runs)
            left = f", about {format_duration(seconds)} left"
        self.on_text(f"{self.count}{left} ({self.description})")
        self.last_report = self.clock()


def estimate_seconds(size: RunSize, durations: dict[RunSize, float]) -> float:
    """Scale the duration of the most similar finished run, assuming time proportional to copies times processes."""

    def distance(other: RunSize) -> tuple[bool, int, bool]:
        return other.model != size.model, abs(other.processes - size.processes), other.delay != size.delay

    nearest = min(durations, key=distance)
    return durations[nearest] * size.copies * size.processes / (nearest.copies * nearest.processes)


def format_duration(seconds: float) -> str:
    """Format a duration roughly, in seconds, minutes or hours."""
    if seconds < 90:
        return f"{max(1, round(seconds))} s"
    return f"{seconds / 60:.0f} min" if seconds < 5400 else f"{seconds / 3600:.1f} h"
