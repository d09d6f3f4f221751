"""One simulation in a study: an algorithm, a workload and a seed.

A study lists its points, Spark runs each with `run_point`, and the resulting row of parameters and metrics is stored in
a file that is named by the point's `key`. Points travel to Spark's workers as dicts (`as_dict`, `point_from_dict`).
"""

import hashlib
import json
import time
from collections.abc import Iterable, Iterator
from dataclasses import dataclass, replace
from typing import Any

from precede.checker.support.errors import ConfigurationError
from ..outcome import compute_run_metrics
from ..workload import Workload, generate_schedule

SUBTRACTING_PRS = "prs-2c"
"""The name of PRS under the reading PRS-2c, where it is a series of its own beside the default reading."""
DELIVERY_COST = {"rst": 1.0, "prs": 1.5, "ses": 1.5, "gk": 3.0, "sa": 3.0, "jang": 2.0, "ks": 2.5}
"""The rough relative cost of a delivery under each algorithm, used to run expensive points first."""


@dataclass(frozen=True)
class Point:
    """One simulation."""

    study: str  # the name of its study
    group: str  # its part of that study: "base", or what is varied
    algorithm: str  # the name of a compiled algorithm, or `SUBTRACTING_PRS`
    workload: Workload
    truth: str = "none"  # the order against which waits count as needless: none, causal or semantic
    thresholds: tuple[int, ...] = ()  # for the algorithm sa: its limit on matrix entries, for all processes or for each
    readings: tuple[str, ...] = ()  # the interpretations of ambiguous steps that are not the default, such as PRS-2b

    @property
    def key(self) -> str:
        """An identifier that hashes all of the point's parameters and is safe as a file name."""
        text = json.dumps(self.as_dict(), sort_keys=True)
        digest = hashlib.sha256(text.encode()).hexdigest()[:16]
        return f"{self.algorithm}-n{self.workload.processes}-{self.workload.load}-{digest}"

    @property
    def kernel(self) -> str:
        """The name of the compiled algorithm."""
        return "prs" if self.algorithm == SUBTRACTING_PRS else self.algorithm

    @property
    def cost(self) -> float:
        """An estimate of the relative running time."""
        load = self.workload
        # Each delivery costs the drawing of the workload, and the algorithm's work on n^2 counters. Tracking causal
        # order adds matrices of its own.
        copies = load.processes * (load.warmup + load.measured)
        generation = 3.0 if load.load == "unicast" else 1.0
        matrices = 3.0 if self.truth == "causal" else 1.0
        return copies * (generation + DELIVERY_COST[self.kernel] * matrices * (load.processes / 30) ** 2)

    def as_dict(self) -> dict[str, Any]:
        """Return the point's parameters, keyed by column name."""
        return {
            "study": self.study,
            "group": self.group,
            "algorithm": self.algorithm,
            **self.workload.as_dict(),
            "truth": self.truth,
            "thresholds": list(self.thresholds),
            "readings": list(self.readings),
        }


def point_from_dict(columns: dict[str, Any]) -> Point:
    """Rebuild a point from the result of `Point.as_dict`. Raises ConfigurationError if the columns are invalid."""
    point_fields = ("study", "group", "algorithm", "truth", "thresholds", "readings")
    try:
        workload = Workload(**{name: value for name, value in columns.items() if name not in point_fields})
        study, group, algorithm, truth = (str(columns[name]) for name in point_fields[:4])
        thresholds, readings = tuple(map(int, columns["thresholds"])), tuple(map(str, columns["readings"]))
        return Point(study, group, algorithm, workload, truth, thresholds, readings)
    except (TypeError, KeyError, ValueError) as error:
        raise ConfigurationError(f"not a point of a study: {error}") from None


def run_point(point: Point) -> dict[str, Any]:
    """Simulate a point and return its row: its parameters, its metrics, and the CPU seconds used."""
    from ..compiled.kernels import simulate

    start_time = time.thread_time()
    schedule = generate_schedule(point.workload)
    drawing_seconds = time.thread_time() - start_time
    extra: dict[str, Any] = {"thresholds": point.thresholds} if point.algorithm == "sa" else {}
    if point.readings:
        extra["readings"] = point.readings
    outcome = simulate(point.kernel, schedule, point.truth, **extra)
    metrics = compute_run_metrics(schedule, outcome, point.truth, point.algorithm)
    return {"key": point.key, **point.as_dict(), **metrics, "drawing_seconds": drawing_seconds}


def with_seeds(points: Iterable[Point], seeds: int) -> Iterator[Point]:
    """Yield each point once for every seed from 1 to `seeds`."""
    for point in points:
        for seed in range(1, seeds + 1):
            yield replace(point, workload=replace(point.workload, seed=seed))
