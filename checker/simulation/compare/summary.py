"""Summarise a comparison: the means over its seeds as a table and as CSV, with a caption and warnings.

The input is one `Row` for each simulation of `precede study compare`: a dict with the model, the workload, the metrics
of `COLUMNS`, and counts of wrong deliveries. A run is `cut_off` if the model sent packets without end, and its `growth`
is the factor by which its costs rose from its first half to its second.
"""

from __future__ import annotations

import csv
import io
from collections import Counter
from collections.abc import Collection, Iterator, Sequence
from typing import NamedTuple

from precede.checker.core.loading import LoadedModel
from precede.checker.support.files import escape_csv_formula
from ..outcome import COUNTS, explain_missing_evidence
from ..study.plotting import SENDER_BYTES_NOTE, format_estimate
from ..study.statistics import Estimate, Row, estimate_mean
from ..workload import Workload
from .value_sizes import SIZE_RULE


class Column(NamedTuple):
    """The heading of a metric, and the factor that converts it to the unit of the heading."""

    heading: str
    factor: float = 1


COLUMNS = {
    "bytes": Column("bytes"),
    "packets": Column("packets"),
    "latency": Column("latency, ms", 1e3),
    "latency_99": Column("99th percentile, ms", 1e3),
    "memory": Column("memory, bytes"),
    "processor_seconds": Column("processor, us", 1e6),
}
MAIN_COLUMNS = ("bytes", "packets", "latency", "memory")
GROWTH_THRESHOLD = 1.1
"""A point is not in a steady state if, with every seed, bytes or latency grew by this factor while measured."""
VIOLATION_LABELS = dict(zip(COUNTS, ("delivered too early", "delivered again", "never delivered"), strict=True))


class Point(NamedTuple):
    """One model under one workload: its runs (one per seed), and the mean of each metric that all runs measured."""

    model: str
    processes: int
    delay: float
    runs: list[Row]
    means: dict[str, Estimate]

    @property
    def is_growing(self) -> bool:
        """Whether the metrics were still rising, so that a longer run would give larger values."""
        return all((run["growth"] or 0) > GROWTH_THRESHOLD for run in self.runs)

    @property
    def has_violations(self) -> bool:
        """Whether any run delivered a copy too early, twice or never."""
        return any(count_violations(self.runs, name) for name in COUNTS)


def count_violations(runs: Sequence[Row], name: str) -> int:
    """Sum one of the violation `COUNTS` over the runs. Undelivered copies of a run that was cut off do not count."""
    return sum(run[name] or 0 for run in runs if not (name == "never_delivered" and run["cut_off"]))


def aggregate_points(rows: Sequence[Row], models: Sequence[str], header: int) -> list[Point]:
    """Group the rows by delay, processes and model, in the units of `COLUMNS`. Add `header` bytes to each packet."""
    grouped: dict[tuple[float, int, int], list[Row]] = {}
    for row in rows:
        size = None if row["bytes"] is None else row["bytes"] + header * row["packets"]
        key = row["delay"], row["processes"], models.index(row["model"])
        grouped.setdefault(key, []).append(row | {"bytes": size})
    points = []
    for (delay, processes, index), runs in sorted(grouped.items()):
        means = {}
        for name, column in COLUMNS.items():
            values = [run[name] for run in runs]
            if None not in values:  # a metric has a mean only if every run has measured it
                means[name] = estimate_mean(value * column.factor for value in values)
        points.append(Point(models[index], processes, delay, runs, means))
    return points


def format_caption(load: Workload, seeds: int, header: int, models: Collection[LoadedModel] = ()) -> list[str]:
    """Return lines that describe the simulated workload and explain the metrics."""
    share = "" if load.dependence is None else f"; a share of {load.dependence:g} depends on the event before"
    headers = f"and {header} bytes of header for each packet" if header else "but without packet headers (--header)"
    means = f"Means of {seeds} seeds ± half the 95 % confidence interval" if seeds > 1 else "One seed, so no intervals"
    return [
        f"{load.load.capitalize()}s on {load.channel} channels with {load.delay_shape} delays; "
        f"each process sends every {load.interval:g} s on average{share}.",
        f"{means}.",
        f"Bytes and packets are per copy of a message, with acknowledgements and the like, {headers}.",
        "Latency runs from the application's send to the delivery. Memory is per process.",
        *_describe_models(models),
    ]


def _describe_models(models: Collection[LoadedModel]) -> Iterator[str]:
    """Yield what a reader must know to compare these models fairly."""
    if {"ks", "jang"} <= {loaded.name for loaded in models}:
        yield SENDER_BYTES_NOTE
    # CY-1 and CY-2 name ambiguous steps of the algorithm Cykas, and the letter says how each is read.
    if any(loaded.readings.get("CY-1") == "b" for loaded in models):
        yield "In cykas+CY-1c+CY-2c only senders wait, as the authors describe it; in the default, receivers wait too."


def table_rows(points: Sequence[Point], columns: Sequence[str]) -> list[list[str]]:
    """Return the cells of the summary table. The first row holds the headings."""
    cells = [["delay, s", "n", "model", *(COLUMNS[name].heading for name in columns), ""]]
    for point in points:
        values = [format_estimate(point.means[name]) if name in point.means else "not measured" for name in columns]
        applies = {
            "violated": point.has_violations,
            "growing": point.is_growing,
            "compiled": "processor_seconds" in columns and point.runs[0]["engine"] == "kernel",
        }
        marks = [mark for mark in applies if applies[mark]]
        cells.append([f"{point.delay:g}", str(point.processes), point.model, *values, ", ".join(marks)])
    return cells


def format_remarks(points: Sequence[Point]) -> list[str]:
    """Return lines on the models' violations, and on why any metrics are missing or provisional."""
    lines = []
    for model in dict.fromkeys(point.model for point in points):
        runs = [run for point in points if point.model == model for run in point.runs]
        counts = {label: count_violations(runs, name) for name, label in VIOLATION_LABELS.items()}
        wrong = [f"{count:,} were {label}" for label, count in counts.items() if count]
        if wrong:
            copies = sum(run["copies"] for run in runs)
            lines.append(f"violated: {model}: of {copies:,} copies, {' and '.join(wrong)}. Try `precede check` on it.")
        if any(run["cut_off"] for run in runs):
            lines.append(f"incomplete: {model} sent so many packets that a run was cut off.")
        if any(run["bytes_estimated"] for run in runs):
            lines.append(f"{model} lacks control_bytes or signal_bytes, so in its packets {SIZE_RULE}.")
        if any(run["engine"] == "model" and run["causal_order_violations"] is None for run in runs):
            lines.append(f"{model}: a run was too long for its order of deliveries to be checked.")
    if any(point.is_growing for point in points):
        lines.append(
            "growing: bytes or latency rose by over a tenth during the measurement. If a longer --warmup raises them "
            "again, the algorithm cannot keep up with this load."
        )
    return lines


def find_unchecked_models(rows: Sequence[Row], dependence: float | None) -> list[str]:
    """Return a line for each model whose order was checked, but in no delivery that could have been too early."""
    if dependence == 0:  # this load asks for costs without any order
        return []
    evaluated: Counter[str] = Counter()
    for row in rows:
        if row.get("evaluated") is not None and not row["never_delivered"]:
            evaluated[row["model"]] += row["evaluated"]
    notes = {model: explain_missing_evidence(count, dependence) for model, count in evaluated.items()}
    return [f"incomplete: {model}: {note}." for model, note in notes.items() if note]


def format_csv(points: Sequence[Point]) -> str:
    """Return CSV with one row per metric and point. `low` and `high` bound the interval (empty for one seed)."""
    text = io.StringIO()
    writer = csv.writer(text, lineterminator="\n")
    writer.writerow(["delay", "processes", "model", "figure", "mean", "low", "high", "seeds", "growing", "violated"])
    for point in points:
        model = escape_csv_formula(point.model)
        for name, mean in point.means.items():
            bounds = [f"{x:.6g}" if mean.seeds > 1 else "" for x in (mean.low, mean.high)]
            where = [f"{point.delay:g}", point.processes, model, COLUMNS[name].heading]
            flags = int(point.is_growing), int(point.has_violations)
            writer.writerow([*where, f"{mean.mean:.6g}", *bounds, mean.seeds, *flags])
    return text.getvalue()
