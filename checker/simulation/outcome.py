"""The raw outcome of one simulated run, and the metrics computed from it.

The Python simulator and the compiled algorithms both return an `Outcome`. `compute_run_metrics` averages it over the
part of the run after the warm-up. An unmeasured metric is None, never 0.
"""

from collections.abc import Mapping
from dataclasses import dataclass
from typing import Any

import numpy as np
from numpy.typing import NDArray

from precede.checker.support.errors import STUCK, VIOLATED
from precede.checker.support.verdicts import Verdict, require_evidence
from .workload import Schedule

COUNTS = ("causal_order_violations", "duplicates", "never_delivered")
"""The fields of `recorder.Violations`; a kernel does not count them."""
NEVER = -1.0
"""The time of an event that has not happened."""

PER_SEND_METRICS = (
    "copies_per_send",
    "bytes_per_send",
    "signals_per_send",
    "signal_units_per_send",
    "signal_bytes_per_send",
)
"""Metrics over the sends in the time window in which every process is measured."""

FALSE_WAIT_METRICS = ("falsely_buffered", "false_wait")
"""Metrics that need a ground-truth order to decide which waits are false."""

COMPONENT_METRICS = {
    "filled": ("ks", "jang"),  # the entries that list a destination
    "ids": ("ks", "jang"),  # the destinations in all entries
    "constraints": ("jang",),  # the pairs that the receiver must wait for
    "senders": ("ks", "jang"),  # the senders that have an entry
}
"""The counts of what a copy carries, for algorithms that keep an entry per message, and the kernels that give each."""


def list_failure_codes(counts: Mapping[str, int | None]) -> list[int]:
    """Return the exit code for each of the `COUNTS` that is above 0."""
    return [code for name, code in zip(COUNTS, (VIOLATED, VIOLATED, STUCK), strict=True) if counts[name]]


@dataclass(frozen=True)
class Outcome:
    """The raw results of a run, for each copy c and signal g. `simulation` defines a false wait."""

    delivered: NDArray[np.float64]  # [c]: the time of delivery, or `NEVER`
    buffered: NDArray[np.bool_]  # [c]: whether it had to wait
    free_since: NDArray[np.float64]  # [c]: when its wait became false; `NEVER` also if not checked
    units: NDArray[np.int32]  # [c]: its control information in the unit of the algorithm's paper; -1: unknown
    bytes: NDArray[np.int32]  # [c]: the same in bytes
    digest: NDArray[np.uint64]  # [c]: a hash of its control information, to compare a kernel with its model
    order: NDArray[np.int64]  # the copies in order of delivery
    parts: NDArray[np.int64]  # the `COMPONENT_METRICS`, summed over the measured copies
    signals: NDArray[np.int32]  # [g]: (sender, destination)
    signal_times: NDArray[np.float64]  # [g]: (sent, received or `NEVER`)
    signal_sizes: NDArray[np.int64]  # [g]: (units, bytes)
    seconds: float  # CPU time
    numbers: NDArray[np.int32] | None = None  # [c]: from the kernels of KS and Jang, the numbers on it


HEADERS_NOTE = "Bytes leave out packet headers."


def explain_missing_evidence(evaluated: int | None, dependence: float | None) -> str:
    """Return why runs without an early delivery say nothing about order; "" if they do, or order was not checked.

    `evaluated` counts the deliveries that could have been too early. `dependence` is that of a semantic model's load.
    """
    if evaluated is None:
        return ""
    remedy = "give a larger --measured" if dependence is None else "give a larger --measured or --dependence"
    return require_evidence(Verdict.HOLDS, evaluated, reason="no message had to follow another", remedy=remedy).note


def null_unmeasured(row: dict[str, Any], algorithm: str | None, truth: str) -> dict[str, Any]:
    """Return the row of a run with None for each metric that the run did not measure.

    `algorithm` is the simulated algorithm (None: unknown). `truth` is the order that decided which waits were false.
    """
    missing: list[str] = []
    if algorithm is not None:
        missing += [name for name, kernels in COMPONENT_METRICS.items() if algorithm not in kernels]
    if not row["sends"]:
        missing += PER_SEND_METRICS
    if truth == "none":
        missing += FALSE_WAIT_METRICS
    # A negative size means that the model reports none.
    if row["units"] is not None and row["units"] < 0:
        missing += "units", "units_most"
    if row["bytes"] is None or row["bytes"] < 0:
        missing += "bytes", "bytes_most", "bytes_per_send"
    return row | {name: None for name in missing if name in row}


def compute_run_metrics(
    schedule: Schedule, outcome: Outcome, truth: str = "causal", algorithm: str | None = None
) -> dict[str, Any]:
    """Return the metrics of one run by name. `tables.COLUMNS` describes each.

    For `truth` and `algorithm`, see `null_unmeasured`.
    """
    # Metrics per copy cover the measured copies. Metrics per send cover the window in which all processes are measured.
    copies = int(schedule.measured.sum())
    units, size = (sizes[schedule.measured & (sizes >= 0)] for sizes in (outcome.units, outcome.bytes))
    send_in_window = _is_in_window(schedule, schedule.sent)
    copy_in_window = send_in_window[schedule.message]
    sends = int(send_in_window.sum())
    metrics = {
        "copies": copies,
        "sends": sends,
        "deliveries": int((outcome.delivered != NEVER).sum()),
        "copies_per_send": _per_send(copy_in_window, sends),
        "units": _mean(units),
        "units_most": _largest(units),
        "bytes": _mean(size),
        "bytes_most": _largest(size),
        "bytes_per_send": _per_send(outcome.bytes[copy_in_window].clip(0), sends),
        **{name: float(total) / copies for name, total in zip(COMPONENT_METRICS, outcome.parts, strict=True)},
        **_wait_metrics(schedule, outcome),
        **_signal_metrics(schedule, outcome, sends),
        "kernel_seconds": outcome.seconds,
    }
    return null_unmeasured(metrics, algorithm, truth)


def _wait_metrics(schedule: Schedule, outcome: Outcome) -> dict[str, float | None]:
    delivered, free_since = outcome.delivered[schedule.measured], outcome.free_since[schedule.measured]
    is_delivered, was_free = delivered != NEVER, free_since != NEVER
    wait = (delivered - schedule.arrived[schedule.measured])[is_delivered]
    false_wait = np.where(was_free, delivered - free_since, 0.0)
    # A copy that is delivered at the very moment when it may be has not waited falsely.
    waits_falsely = was_free & ((false_wait > 0) | ~is_delivered)
    return {
        "buffered": _mean(outcome.buffered[schedule.measured]),
        "wait": _mean(wait),
        "wait_most": _largest(wait),
        "falsely_buffered": _mean(waits_falsely),
        "false_wait": _mean(false_wait[is_delivered]),
    }


def _signal_metrics(schedule: Schedule, outcome: Outcome, sends: int) -> dict[str, float | None]:
    sent, _ = outcome.signal_times.T
    in_window = _is_in_window(schedule, sent)
    units, size = outcome.signal_sizes[in_window].T
    return {
        "signals_per_send": _per_send(in_window, sends),
        "signal_units_per_send": _per_send(units, sends),
        "signal_bytes_per_send": _per_send(size, sends),
    }


def _is_in_window(schedule: Schedule, times: NDArray[np.float64]) -> NDArray[np.bool_]:
    start, stop = schedule.window
    return (times >= start) & (times <= stop)


def _mean(values: NDArray[Any]) -> float | None:
    return float(values.mean(dtype=np.float64)) if len(values) else None


def _largest(values: NDArray[Any]) -> float | None:
    return values.max().item() if len(values) else None


def _per_send(amounts: NDArray[Any], sends: int) -> float | None:
    """Return the sum divided by the number of sends, or None if some amount is unknown (negative)."""
    return None if (amounts < 0).any() else float(amounts.sum(dtype=np.float64)) / max(1, sends)
