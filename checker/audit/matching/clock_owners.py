"""Find the process (host) that owns each entry of array clocks such as [1, 0, 2].

The choice needs only a `Growth` for each host, and those of consecutive parts of a log can be joined.
"""

import re
from collections import Counter
from collections.abc import Mapping, Sequence
from typing import NamedTuple

import numpy as np
import pyarrow as pa
import pyarrow.compute as pc

from ..execution import Array, dictionary_encode
from ..readers.clock_columns import MALFORMED, ParsedClocks

TICK_WEIGHT, LEADER_WEIGHT, NAME_WEIGHT = 4.0, 2.0, 0.1
"""The weights of the signs that a host owns a clock entry. Each outweighs those after it together."""
CANDIDATES_PER_ENTRY = 2
"""Only the first hosts by name are considered, which keeps the assignment problem small."""


class Growth(NamedTuple):
    """How the entries change over consecutive clocks of one host. Each array has a value for each entry."""

    clocks: int
    first: Array
    last: Array
    largest: Array
    rises: Array  # how often the entry grows from one clock to the next
    ticks: Array  # how often it grows by exactly 1

    def join(self, later: Growth) -> Growth:
        """Return the growth over these clocks and those that follow them."""
        step, largest = later.first - self.last, np.maximum(self.largest, later.largest)
        rises, ticks = self.rises + (step > 0) + later.rises, self.ticks + (step == 1) + later.ticks
        return Growth(self.clocks + later.clocks, self.first, later.last, largest, rises, ticks)


def measure_growth(clocks: Array) -> Growth:
    """Summarise a matrix with a row for each clock."""
    steps = np.diff(clocks, axis=0)
    return Growth(len(clocks), clocks[0], clocks[-1], clocks.max(axis=0), (steps > 0).sum(0), (steps == 1).sum(0))


def count_widths(parsed: ParsedClocks) -> Counter[int]:
    """Count the clocks of each length, in order of first occurrence. A map counts as 0."""
    counts = pc.value_counts(np.maximum(parsed.form[parsed.form != MALFORMED], 0))
    return Counter({one["values"]: one["counts"] for one in counts.to_pylist()})


def choose_width(widths: Counter[int]) -> int:
    """Return the commonest width; arrays of other lengths are unusable."""
    return max(widths, key=widths.__getitem__, default=0)


def group_arrays(parsed: ParsedClocks, process: pa.ChunkedArray, width: int) -> dict[str, Array]:
    """Return a matrix of the clocks of this width for each host that may own an entry."""
    rows = np.flatnonzero(parsed.form == width)
    names, host = dictionary_encode(process.take(rows))
    keys = [_natural_order(name) for name in names.to_pylist()]
    last_key = sorted(keys)[: CANDIDATES_PER_ENTRY * width][-1]
    starts = np.split(parsed.entries.start[rows[np.argsort(host, kind="stable")]], np.cumsum(np.bincount(host))[:-1])
    return {
        name: parsed.entries.value[start[:, None] + np.arange(width)]
        for name, key, start in zip(names.to_pylist(), keys, starts, strict=True)
        if key <= last_key
    }


def infer_entry_owners(clocks: Mapping[str, Sequence[list[int]] | Array], width: int) -> list[str]:
    """Return the host that owns each entry, given each host's clocks in order."""
    return choose_owners({host: measure_growth(np.asarray(some)) for host, some in clocks.items()}, width)


def choose_owners(growths: Mapping[str, Growth], width: int) -> list[str]:
    """Return the host that owns each entry, given the growth of each host's clock over the whole log.

    A host's own entry grows at each of its events, and no other host has a larger value there. Names break ties.
    """
    from scipy.optimize import linear_sum_assignment

    hosts = sorted(growths, key=_natural_order)[: CANDIDATES_PER_ENTRY * width]
    zero = measure_growth(np.zeros((1, width), np.int64))
    from_zero = [zero.join(growths[host]) for host in hosts]
    # Each array below has a row for each host, and a column for each entry.
    largest = np.array([growth.largest for growth in from_zero])
    is_leader = largest == largest.max(axis=0)
    score = np.where(is_leader, LEADER_WEIGHT, 0.0) + NAME_WEIGHT * np.eye(len(hosts), width)
    always_grows = np.array([growth.rises == growth.clocks - 1 for growth in from_zero])
    if always_grows.any(axis=1).all():  # the clocks of causal broadcast do not tick at a delivery
        share_of_unit_steps = np.array([growth.ticks / (growth.clocks - 1) for growth in from_zero])
        score += np.where(always_grows, TICK_WEIGHT * (1 + share_of_unit_steps), 0.0)
    names = [f"entry {i + 1}" for i in range(width)]
    for host, entry in zip(*linear_sum_assignment(score, maximize=True), strict=True):
        names[entry] = hosts[host]
    return names


def _natural_order(name: str) -> str:
    """Return a key by which P2 sorts before P10."""
    return re.sub(r"\d+", lambda digits: digits[0].zfill(20), name)
