"""From the sizes of searches with 1, 2, ... sends to the size, time and memory of a search with more."""

from __future__ import annotations

from collections.abc import Sequence
from typing import NamedTuple

MAX_COUNT = 1e40
"""Counts stop growing here, so that 2,000 sends do not overflow."""

BASE_ERROR = 2.0
"""The factor by which an estimate may be off even if the counts are right."""
ERROR_PER_SEND = (1.8, 1.4, 1.2, 1.1)
"""The further factor for each extrapolated send, after one, two, three and more small searches."""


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


class Estimate(NamedTuple):
    """Seconds and peak bytes of a whole search. Either may be off by the factor `error`.

    `known_sends` is the largest number of sends that was explored in full.
    """

    seconds: float
    memory_bytes: float
    error: float
    known_sends: int


def extrapolate_count(counts: Sequence[float], sends: int) -> float:
    """Extrapolate the count for `sends` sends from the `counts` for 1, 2, ... sends.

    If counts grow like a^k k^b, the ratio of count k to count k - 1 is nearly linear in 1 / k. So the line through the
    last two ratios gives the later ones. The first ratios fall faster than that, and have rules of their own.
    """
    known = len(counts)
    series = [1.0, *(max(1.0, count) for count in counts)]
    count, ratio = series[-1], series[-1] / series[-2]
    power = 2 if known == 3 else 1
    if known >= 3:
        slope = (series[-2] / series[-3] - ratio) / ((known - 1) ** -power - known**-power)
    else:
        slope = ratio * known**2 / 4
    for k in range(known + 1, sends + 1):
        count = min(MAX_COUNT, count * max(1.0, ratio + slope * (k**-power - known**-power)))
    return count


def extrapolate_size(sizes: Sequence[SearchSize], sends: int) -> SearchSize:
    """Extrapolate the size of the search with `sends` sends from the `sizes` for 1, 2, ... sends."""
    return SearchSize(*(extrapolate_count(counts, sends) for counts in zip(*sizes, strict=True)))


def error_factor(known_sends: int, sends: int) -> float:
    """Return the factor by which an estimate for `sends` sends may be off."""
    return BASE_ERROR * ERROR_PER_SEND[min(known_sends, len(ERROR_PER_SEND)) - 1] ** min(sends - known_sends, 40)
