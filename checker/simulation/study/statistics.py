"""Statistics over the result rows of a study: means over seeds with confidence intervals, fits, and derived metrics.

A derived metric combines several columns of one row, and is None if one was not measured. The baseline for sizes is the
algorithm RST, which attaches n^2 counters of 4 bytes, for n processes.
"""

from collections.abc import Callable, Iterable, Sequence
from itertools import pairwise
from typing import Any, NamedTuple

import numpy as np
from scipy.special import stdtrit  # the quantiles of Student's t; scipy.stats takes a second to import

CONFIDENCE_LEVEL = 0.95

Row = dict[str, Any]

Metric = str | Callable[[Row], float | None]
"""A column name, or a function of a row that returns None if the value was not measured."""


class NothingMeasured(ValueError):
    """No seed has a value for the metric."""


class Estimate(NamedTuple):
    """A mean over seeds and its 95 % confidence interval (Student's t). A single seed has no interval."""

    mean: float
    low: float
    high: float
    seeds: int

    def format(self, digits: int = 2) -> str:
        """Format the mean ± half the interval, or only the mean for a single seed."""
        half = (self.high - self.low) / 2
        return f"{self.mean:,.{digits}f} ± {half:,.{digits}f}" if self.seeds > 1 else f"{self.mean:,.{digits}f}"


def estimate_mean(values: Iterable[float]) -> Estimate:
    """Return the mean and confidence interval of one value per seed. Raises NothingMeasured if there are none."""
    x = np.array(list(values), dtype=np.float64)
    if not len(x):
        raise NothingMeasured("no seed has all figures that are needed")
    mean = float(x.mean())
    if len(x) < 2:
        return Estimate(mean, mean, mean, len(x))
    half = float(stdtrit(len(x) - 1, (1 + CONFIDENCE_LEVEL) / 2) * x.std(ddof=1) / np.sqrt(len(x)))
    return Estimate(mean, mean - half, mean + half, len(x))


class ResultRows:
    """The result rows of a study, with filters by column. Metrics are taken per seed, so comparisons can be paired."""

    def __init__(self, rows: Sequence[Row]) -> None:
        self.rows = list(rows)

    def where(self, **wanted: Any) -> ResultRows:
        """Return the rows whose columns have the given values."""
        rows = list(self.rows)
        for name, value in wanted.items():
            rows = [row for row in rows if row[name] == value]
        return ResultRows(rows)

    def values(self, column: str) -> list[Any]:
        """Return the distinct values of a column, sorted."""
        return sorted({r[column] for r in self.rows})

    def by_seed(self, metric: Metric) -> dict[int, float]:
        """Return the value of `metric` for each seed that measured it."""
        found = {r["seed"]: r[metric] if isinstance(metric, str) else metric(r) for r in self.rows}
        return {seed: float(value) for seed, value in found.items() if value is not None}

    def mean(self, metric: Metric) -> Estimate:
        """Estimate the mean of `metric` over the seeds. Raises NothingMeasured."""
        found = self.by_seed(metric)
        if self.rows and not found:
            raise NothingMeasured("nothing was measured: no run has this figure at this --scale")
        return estimate_mean(found.values())

    def __len__(self) -> int:
        return len(self.rows)


def estimate_paired(
    one: ResultRows, other: ResultRows, metric: str, combine: Callable[[float, float], float | None]
) -> Estimate:
    """Estimate the mean of `combine` over the two values of `metric` at each common seed. Raises NothingMeasured."""
    left, right = one.by_seed(metric), other.by_seed(metric)
    found = (combine(left[seed], right[seed]) for seed in sorted(left.keys() & right.keys()))
    return estimate_mean(value for value in found if value is not None)


def estimate_wait_ratio(one: ResultRows, other: ResultRows) -> Estimate:
    """Estimate the ratio of the waits, seed by seed. Raises NothingMeasured if nothing waits in `other`."""
    return estimate_paired(one, other, "wait", lambda x, y: x / y if y else None)


def fit_exponent(sizes: Sequence[int], means: Sequence[float]) -> float:
    """Fit a * n^b by least squares on the logarithms and return b; NaN if there are fewer than two sizes."""
    if len(set(sizes)) < 2:
        return float("nan")
    return float(np.polyfit(np.log(sizes), np.log(means), 1)[0])


def find_crossing(sizes: Sequence[int], ratios: Sequence[float]) -> float | None:
    """Return the size at which the ratio first rises through 1, by linear interpolation; None if it never does."""
    for (size, ratio), (next_size, next_ratio) in pairwise(zip(sizes, ratios, strict=True)):
        if ratio < 1 <= next_ratio:
            return size + (next_size - size) * (1 - ratio) / (next_ratio - ratio)
    return None


MS_PER_SECOND = 1000


def _scale(value: float | None, factor: float) -> float | None:
    return None if value is None else float(value) * factor


def bytes_with_signals(row: Row) -> float | None:
    """Return the control bytes per send, summed over its copies and the extra messages (signals) that it causes."""
    copies, extras = row["bytes_per_send"], row["signal_bytes_per_send"]
    return None if copies is None or extras is None else float(copies + extras)


HEADER_BYTES = 28
"""The headers of IPv4 and UDP."""


def bytes_with_headers(row: Row) -> float | None:
    """Return `bytes_with_signals` plus a header for each extra message. Every algorithm needs those of the copies."""
    size, extras = bytes_with_signals(row), row["signals_per_send"]
    return None if size is None or extras is None else size + HEADER_BYTES * float(extras)


def false_wait_ms(row: Row) -> float | None:
    """Return the mean time that a copy waits although all messages that must precede it are delivered."""
    return _scale(row["false_wait"], MS_PER_SECOND)


def wait_ms(row: Row) -> float:
    """Return the mean time that a copy waits for delivery."""
    return float(row["wait"]) * MS_PER_SECOND


def units_fraction(row: Row) -> float | None:
    """Return a copy's units of control information as a fraction of RST's n^2."""
    return _scale(row["units"], 1 / int(row["processes"]) ** 2)


def bytes_fraction(row: Row) -> float | None:
    """Return a copy's bytes of control information as a fraction of RST's 4 n^2."""
    return _scale(row["bytes"], 1 / (4 * int(row["processes"]) ** 2))


def cpu_us_per_delivery(row: Row) -> float:
    """Return the CPU time per delivery in microseconds."""
    return float(row["kernel_seconds"]) / int(row["deliveries"]) * 1e6
