"""Figures that are made of several columns of a point's row (`tables.COLUMNS`); None where one was not measured."""

from __future__ import annotations

from .statistics import Row

MILLISECONDS = 1000


def _times(value: float | None, factor: float) -> float | None:
    return None if value is None else float(value) * factor


def bytes_with_extras(row: Row) -> float | None:
    """Return the control bytes per send, summed over its copies and the extra messages (signals) that it causes."""
    copies, extras = row["bytes_per_send"], row["signal_bytes_per_send"]
    return None if copies is None or extras is None else float(copies + extras)


def milliseconds_lost(row: Row) -> float | None:
    """Return the mean time that a copy waits although all messages that must precede it are delivered."""
    return _times(row["false_wait"], MILLISECONDS)


def milliseconds_waited(row: Row) -> float:
    """Return the mean time that a copy waits for delivery."""
    return float(row["wait"]) * MILLISECONDS


def units_fraction(row: Row) -> float | None:
    """Return a copy's units of control information as a fraction of RST's n^2."""
    return _times(row["units"], 1 / int(row["processes"]) ** 2)


def bytes_fraction(row: Row) -> float | None:
    """Return a copy's bytes of control information as a fraction of RST's 4 n^2."""
    return _times(row["bytes"], 1 / (4 * int(row["processes"]) ** 2))


def microseconds(row: Row) -> float:
    """Return the CPU time per delivery in microseconds."""
    return float(row["kernel_seconds"]) / int(row["deliveries"]) * 1e6
