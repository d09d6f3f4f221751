"""Tell from their times and topics whether files follow each other, or were written side by side."""

from collections.abc import Collection, Iterable, Mapping, Sequence
from itertools import pairwise
from typing import Any

import numpy as np

from .readers.rotation import differ_in_words
from .readers.sources import Log

MAX_OVERLAP = 0.05
"""The share of their time by which rotated files may overlap, since threads and machines log a little out of turn."""
Period = tuple[float, float]
"""The earliest and the latest of some times; NaN if there are none."""


def measure_periods(extents: Iterable[Mapping[str, Any]]) -> dict[int, Period]:
    """Return the period of each file, given rows of `FileRelations.extents`."""
    periods: dict[int, Period] = {}
    for extent in extents:
        start, end = periods.get(extent["file"], (np.nan, np.nan))
        periods[extent["file"]] = np.fmin(start, extent["earliest"]), np.fmax(end, extent["latest"])
    return periods


def precedes(first: Period, second: Period, tolerance: float) -> bool:
    """Return whether one period ends when the next begins, give or take a share of the shorter one."""
    (start, end), (next_start, next_end) = first, second
    return start < next_start and end - next_start <= tolerance * min(end - start, next_end - next_start)


def follow_each_other(periods: Sequence[Period], logs: Sequence[Log]) -> bool:
    """Return whether each of the periods of these logs has ended when the next begins."""
    tolerance = 0 if differ_in_words(logs) else MAX_OVERLAP
    return all(one[1] <= other[0] or precedes(one, other, tolerance) for one, other in pairwise(periods))


def are_topics(topics: Mapping[int, int], files: Collection[int]) -> bool:
    """Return whether each file has one of `FileRelations.find_topics`, and not all the same."""
    own = {topics.get(file) for file in files}
    return len(own) > 1 and None not in own
