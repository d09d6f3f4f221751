"""The progress of a list of runs, with an estimate of the remaining time."""

from __future__ import annotations

import time
from collections import Counter
from collections.abc import Callable, Sequence
from typing import NamedTuple

from ....progress import REFRESH_SECONDS


class RunSize(NamedTuple):
    """The parameters that determine the duration of a run."""

    model: str
    processes: int
    delay: float
    copies: int


def estimate_seconds(size: RunSize, known: dict[RunSize, float]) -> float:
    """Scale the duration of the most similar finished run, assuming time proportional to copies times processes."""
    like = min(known, key=lambda k: (k.model != size.model, abs(k.processes - size.processes), k.delay != size.delay))
    return known[like] * size.copies * size.processes / (like.copies * like.processes)


def format_duration(seconds: float) -> str:
    """Format a duration roughly, in seconds, minutes or hours."""
    if seconds < 90:
        return f"{max(1, round(seconds))} s"
    return f"{seconds / 60:.0f} min" if seconds < 5400 else f"{seconds / 3600:.1f} h"


class ProgressEstimator:
    """Reports to `on_text` which of the runs `sizes` is in progress, and the estimated time left for all of them."""

    def __init__(
        self, sizes: Sequence[RunSize], on_text: Callable[[str], None], clock: Callable[[], float] = time.monotonic
    ) -> None:
        self.sizes, self.later = iter(sizes), Counter(sizes)
        self.on_text, self.clock = on_text, clock
        self.known: dict[RunSize, float] = {}
        self.last_report = -REFRESH_SECONDS

    def begin(self, count: str, what: str) -> None:
        """Record the start of the next run."""
        self.count, self.what, self.size, self.begun = count, what, next(self.sizes), self.clock()
        self.later[self.size] -= 1
        self.update(0.0)

    def finish(self) -> None:
        """Record the duration of the run that has just ended."""
        self.known[self.size] = self.clock() - self.begun

    def update(self, share: float) -> None:
        """Report that the fraction `share` of the current run is done, at most once per refresh interval."""
        now = self.clock()
        if now - self.last_report < REFRESH_SECONDS:
            return
        known = self.known | ({self.size: (now - self.begun) / share} if share > 0.05 else {})
        left = ""
        if known:
            runs = [(self.size, 1 - share), *self.later.items()]
            left = f", about {format_duration(sum(count * estimate_seconds(size, known) for size, count in runs))} left"
        self.on_text(f"{self.count}{left} ({self.what})")
        self.last_report = self.clock()
