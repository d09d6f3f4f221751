"""The job of `precede trace shrink`: `ShrinkOptions` and the dispatcher `run_shrink`."""

from __future__ import annotations

from dataclasses import dataclass
from pathlib import Path

from precede.checker.core.job_result import JobResult
from precede.checker.programs import Program
from precede.checker.support.options import (
    Duration,
    option,
    option_like,
    refuse_options,
    validate,
)
from precede.checker.support.progress import ProgressLine, text_callback
from .limit_options import LimitOptions


@dataclass(frozen=True, kw_only=True)
class ShrinkOptions:
    """The options of `precede trace shrink`, with limits in seconds. Raises UsageError for a value out of range."""

    file: Path
    model: str | Program | None = None
    property: str | None = option(
        None,
        "The property to keep violated, or path.py:name for your own.  [default: that of the trace]",
        metavar="NAME",
    )
    explore_limit: float = option(
        20.0, "The time limit for each exploration of a smaller bound.", Duration(), "SECONDS"
    )
    local: bool = option(False, "Only shrink this run; do not explore smaller bounds.")
    time_limit: float | None = option_like(LimitOptions, "time_limit")

    def __post_init__(self) -> None:
        validate(self)
        if self.local:
            refuse_options(self, ["explore_limit"], "is for the exploration of smaller bounds, which --local omits")


def run_shrink(options: ShrinkOptions, progress: ProgressLine | None = None) -> JobResult:
    """Find a smaller run that violates the same property as the trace. Raises a PrecedeError for a mistake."""
    from precede.checker.core.trace import read_trace
    from precede.checker.core.trace.replay import load_trace_model
    from precede.checker.search.directed.minimization import select_violated_property, shrink_trace

    trace = read_trace(options.file)
    loaded = load_trace_model(trace, options.model)
    return shrink_trace(
        loaded, trace, select_violated_property(trace, loaded, options.property),
        explore_seconds=None if options.local else options.explore_limit, seconds=options.time_limit,
        on_text=text_callback(progress), on_progress=progress,
    )  # fmt: skip
