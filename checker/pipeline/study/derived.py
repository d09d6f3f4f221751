"""Figures that are made of several columns of a point's row (`tables.COLUMNS`); None where one was not measured."""

from __future__ import annotations

from .statistics import Row

MS_PER_SECOND = 1000


def _scale(value: float | None, factor: float) -> float | None:
    return None if value is None else float(value) * factor


def bytes_with_signals(row: Row) -> float | None:
    """Return the control bytes per send, summed over its copies and the extra messages (signals) that it causes."""
    copies, extras = row["bytes_per_send"], row["signal_bytes_per_send"]
    return None if copies is None or extras is None else float(copies + extras)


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
