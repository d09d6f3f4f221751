"""Summarise a comparison: the means over its seeds as a table and as CSV, with a caption and warnings.

The input is one `Row` for each simulation of `precede study compare`: a dict with the model, the workload, the metrics
of `COLUMNS`, and counts of wrong deliveries. A run is `cut_off` if the model sent packets without end, and its `growth`
is the factor by which its costs rose from its first half to its second.
"""

import csv
import io
from collections import Counter
from collections.abc import Collection, Iterator, Sequence
from typing import NamedTuple

from precede.checker.core.loading import LoadedModel
from precede.checker.core.packet_sizes import SIZE_RULE
from precede.checker.support.files import escape_csv_formula
from ..outcome import COUNTS, explain_missing_evidence
from ..study.plotting import SENDER_BYTES_NOTE, format_estimate
from ..study.statistics import Estimate, Row, estimate_mean
from ..workload import Workload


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
ESTIMATED_COLUMNS = {
    "estimated_bytes": Column("estimated bytes"),
    "estimated_memory": Column("estimated memory, bytes"),
}
"""If a model declares no sizes, these replace "bytes" and "memory" for all models, so that a table has one measure."""
ALL_COLUMNS = COLUMNS | ESTIMATED_COLUMNS
ESTIMATE_NOTE = "The bytes of all models are estimated from the Python values in their packets, keys of dicts included."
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
    def lacks_sizes(self) -> bool:
        """Whether the model has declared no size for some packet."""
        return any(run["bytes_estimated"] for run in self.runs)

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
        sizes = {
            name: row[name] + header * row["packets"]
            for name in ("bytes", "estimated_bytes")
            if row.get(name) is not None
        }
        key = row["delay"], row["processes"], models.index(row["model"])
        grouped.setdefault(key, []).append(row | sizes)
    columns = ALL_COLUMNS if any(row["bytes_estimated"] for row in rows) else COLUMNS
    points = []
    for (delay, processes, index), runs in sorted(grouped.items()):
        means = {}
        for name, column in columns.items():
            values = [run.get(name) for run in runs]
            if None not in values:  # a metric has a mean only if every run has measured it
                means[name] = estimate_mean(run[name] * column.factor for run in runs)
        points.append(Point(models[index], processes, delay, runs, means))
    return points


def choose_measure(points: Sequence[Point], metric: str) -> str:
    """Return the name of the metric by which all points can be compared: `metric` itself, or its estimate."""
    estimate = f"estimated_{metric}"
    return estimate if estimate in ESTIMATED_COLUMNS and any(point.lacks_sizes for point in points) else metric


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
    columns = [choose_measure(points, name) for name in columns]
    cells = [["delay, s", "n", "model", *(ALL_COLUMNS[name].heading for name in columns), ""]]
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
            lines.append(f"{model} lacks control_bytes or signal_bytes, so in all packets {SIZE_RULE}.")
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
    """Return CSV with one row per metric and point. `low` and `high` bound the interval (empty for one seed).

    If a model declares no sizes, all models get rows with estimates, and the column `measure` tells them apart.
    """
    text = io.StringIO()
    writer = csv.writer(text, lineterminator="\n")
    has_estimates = any(point.lacks_sizes for point in points)
    headings = ["delay", "processes", "model", "figure", "mean", "low", "high", "seeds", "growing", "violated"]
    writer.writerow([*headings, "measure"] if has_estimates else headings)
    for point in points:
        model = escape_csv_formula(point.model)
        for name, mean in point.means.items():
            bounds = [f"{x:.6g}" if mean.seeds > 1 else "" for x in (max(mean.low, 0), mean.high)]  # no cost is < 0
            where = [f"{point.delay:g}", point.processes, model, ALL_COLUMNS[name].heading]
            flags = int(point.is_growing), int(point.has_violations)
            measure = [_name_measure(point, name)] if has_estimates else []
            writer.writerow([*where, f"{mean.mean:.6g}", *bounds, mean.seeds, *flags, *measure])
    return text.getvalue()


def _name_measure(point: Point, metric: str) -> str:
    if metric in ("bytes", "memory"):
        return "estimated" if point.lacks_sizes else "declared"
    return "estimated" if metric in ESTIMATED_COLUMNS else ""
