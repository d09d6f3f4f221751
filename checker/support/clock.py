"""The clock on which --time-limit is measured. It stands still while precede does something other than searching.

The main case is the compilation of a kernel at its first use: otherwise the same check would run out of time on its
first run, and finish on its second.
"""

import time
from collections.abc import Iterator
from contextlib import contextmanager

_active_pauses: list[str] = []
"""Descriptions of the running `pause_time_limit` activities, innermost last."""

_paused_seconds = [0.0]
"""Seconds that this process has spent inside `pause_time_limit`."""


@contextmanager
def pause_time_limit(activity: str) -> Iterator[None]:
    """Pause the time limit during an activity outside the search. `activity` describes it for the user."""
    _active_pauses.append(activity)
    start = time.monotonic()
    try:
        yield
    finally:
        _active_pauses.pop()
        if not _active_pauses:
            _paused_seconds[0] += time.monotonic() - start


def discount_time(seconds: float) -> None:
    """Treat the last `seconds` as a pause."""
    _paused_seconds[0] += seconds


def paused_for() -> str | None:
    """Return the innermost activity that pauses the time limit, or None if the clock is running."""
    return _active_pauses[-1] if _active_pauses else None


def paused_seconds() -> float:
    """Return the seconds of all finished pauses."""
    return _paused_seconds[0]


def search_time() -> float:
    """Return `time.monotonic()` without the seconds of all finished pauses."""
    return time.monotonic() - _paused_seconds[0]
