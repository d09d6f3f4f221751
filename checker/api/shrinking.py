"""`precede trace shrink` and `precede.shrink`: a smaller counterexample.

Processes, sends and steps are removed from a trace as long as the violation remains. Unless `local` is set, all smaller
runs are then explored, to see whether the result is the smallest.
"""

from collections.abc import Sequence
from dataclasses import dataclass
from pathlib import Path
from typing import TYPE_CHECKING

from precede.checker.programs import Program
from precede.checker.support.arguments import explain_arguments
from precede.checker.support.options import Duration, build_options, option, option_like, refuse_options, validate
from precede.checker.support.output_kinds import TRACE
from precede.checker.support.outputs import Output
from precede.checker.support.progress import ProgressLine, text_callback
from precede.checker.support.stop_reason import raise_if_interrupted
from .job_outputs import guard_outputs
from .jobs import LimitOptions, library_call
from .results import save_trace
from .trace_replay import load_trace, open_subject

if TYPE_CHECKING:
    from precede.checker.core.trace import Trace
    from precede.checker.search.directed.minimization import ShrinkResult
    from precede.models import Model


@dataclass(frozen=True, kw_only=True)
class ShrinkOptions:
    """The options of `precede trace shrink`, with limits in seconds. Raises UsageError for a value out of range."""

    file: str | Path | Trace
    model: str | Program | None = None
    """What executes the steps: a model or a running program; None for the built-in model that the trace names."""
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


def run_shrink(options: ShrinkOptions, progress: ProgressLine | None = None) -> ShrinkResult:
    """Find a smaller run that violates the same property as the trace. Raises a PrecedeError for a mistake."""
    from precede.checker.core.trace.replay import load_trace_model
    from precede.checker.search.directed.minimization import select_violated_property, shrink_trace

    trace = load_trace(options.file)
    if trace.is_of_replicas:
        from precede.checker.replicas.trace_shrinking import shrink_replica_trace

        refuse_options(options, ["explore_limit"], "is not for replicas, whose smaller bounds are not explored")
        return shrink_replica_trace(trace, options.model, options.property, options.time_limit)
    trace.require_all_steps()
    loaded = load_trace_model(trace, options.model)
    return shrink_trace(
        loaded, trace, select_violated_property(trace, loaded, options.property),
        explore_seconds=None if options.local else options.explore_limit, seconds=options.time_limit,
        on_text=text_callback(progress), on_progress=progress,
    )  # fmt: skip


@explain_arguments
def shrink(
    file: str | Path | Trace,
    *,
    output: str | Path | None = None,
    model: str | type[Model] | Model | None = None,
    program: str | Path | Sequence[str | Path] | None = None,
    answer_limit: float | None = None,
    property: str | None = None,
    explore_limit: float = ShrinkOptions.explore_limit,
    local: bool = False,
    time_limit: float | None = None,
) -> ShrinkResult:
    """Make a violating run smaller, and keep it violating the same property. The result's `trace` is the smaller run.

    `file` is a trace or its file; `model` and `program` are as in `replay`. The options are those of `precede trace
    shrink`, with the limits in seconds. A mistake raises a `PrecedeError`.
    """
    arguments = dict(locals())
    outputs = [] if output is None else [Output("-o", Path(output), TRACE)]
    with (
        guard_outputs(arguments, *outputs),
        library_call(),
        open_subject(model, program=program, answer_limit=answer_limit) as subject,
    ):
        result = run_shrink(build_options(ShrinkOptions, arguments | {"model": subject}))
        save_trace(result.trace, output)
    raise_if_interrupted(result.stopped)
    return result
