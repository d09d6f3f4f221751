"""Applies the time limit of a check to its report.

A report runs the user's code again: to explain a counterexample, to list a failing call, and to show values and prints.
That happens after the search, whose `LimitMonitor` has ended. The verdict and its run do not depend on these parts, so
each is broken off `REPORT_SECONDS` after the time limit, and the report says so.
"""

from collections.abc import Iterator
from contextlib import contextmanager
from contextvars import ContextVar
from types import FrameType

from precede.checker.support.clock import search_time
from precede.checker.support.errors import Stop
from precede.checker.support.signals import deadline

REPORT_SECONDS = 5.0
"""How long the report may take after the time limit."""
MIN_PART_SECONDS = 1.0
"""How long a part of it may take that begins even later."""

_report_ends_at: ContextVar[float | None] = ContextVar("end of the report", default=None)
"""A value of `search_time()`; None without a time limit."""


class ReportTimeIsUp(Exception):
    """A part of a report was broken off at the time limit."""


class _PartStopped(Stop):
    """Passes through the user's code and ours, which both may handle an `Exception`."""


@contextmanager
def limit_report(time_limit: float | None) -> Iterator[None]:
    """Enclose a job and its report. `time_limit` is in seconds from now; None means unlimited."""
    token = _report_ends_at.set(None if time_limit is None else search_time() + time_limit + REPORT_SECONDS)
    try:
        yield
    finally:
        _report_ends_at.reset(token)


@contextmanager
def optional_report_part() -> Iterator[None]:
    """Enclose a part that the report can do without. Raises ReportTimeIsUp if it outlasts `limit_report`."""
    ends_at = _report_ends_at.get()
    if ends_at is None:
        yield
        return

    def stop(frame: FrameType | None) -> None:
        timer.set(MIN_PART_SECONDS)  # the user's code may catch the exception
        raise _PartStopped

    try:
        with deadline(stop) as timer:
            timer.set(max(ends_at - search_time(), MIN_PART_SECONDS))
            yield
    except _PartStopped:
        raise ReportTimeIsUp("it was broken off at the time limit") from None
