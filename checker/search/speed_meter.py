"""Measures the processor time that a running search needs for a unit of its work, whatever else loads the computer.

The unit is the caller's. An interval does not count if the search has paused in it, to compile code or for small
searches.
"""

from typing import NamedTuple

from precede.checker.support.clock import paused_seconds
from precede.checker.support.portable import processor_seconds

SAMPLE_SECONDS = 0.5
"""The wall-clock time between two samples. A sample lists the system's processes, which takes milliseconds."""
WARM_UP_SECONDS = 1.0
"""No sample is taken earlier: the start of a search is not typical of it, and a short search should pay nothing."""


class Sample(NamedTuple):
    """The counters of a search at one moment. The times are in seconds."""

    wall_time: float
    processor_time: float
    foreign_time: float  # wall-clock time in other activities: compiling kernels, and small searches
    work: float


class SpeedMeter:
    """Adds up the intervals between samples in which the search did nothing but search.

    `start` is the wall-clock time at which the search began, on the clock of later calls of `observe`.
    """

    def __init__(self, start: float) -> None:
        self.intervals = 0  # how many have counted
        self.wall_time = self.processor_time = self.work = 0.0  # their totals; the times in seconds
        self._last: Sample | None = None
        self._next_sample_time = start + WARM_UP_SECONDS

    def is_due(self, wall_time: float) -> bool:
        """Return whether it is time for `observe`."""
        return wall_time >= self._next_sample_time

    def observe(self, wall_time: float, work: float, small_search_time: float) -> None:
        """Take a sample, given the work done so far and the wall-clock time spent in small searches."""
        now = Sample(wall_time, processor_seconds(), paused_seconds() + small_search_time, work)
        before, self._last = self._last, now
        self._next_sample_time = wall_time + SAMPLE_SECONDS
        if before is None or now.foreign_time != before.foreign_time:
            return
        if now.processor_time < before.processor_time:  # some systems forget the time of a child that has ended
            return
        self.intervals += 1
        self.wall_time += now.wall_time - before.wall_time
        self.processor_time += now.processor_time - before.processor_time
        self.work += now.work - before.work

    def seconds_for(self, work: float) -> float:
        """Return the processor time for this much work. Some work must have been measured."""
        return work * self.processor_time / self.work

    @property
    def slowdown(self) -> float:
        """The wall-clock seconds for a second of processor time; at least 1. Some time must have been measured."""
        return max(1.0, self.wall_time / self.processor_time)
