"""`precede trace replay` and `validate`, and their functions: checks of a trace.

A replay executes the steps again, and says whether the model or program (`subject`) still does the same. A
validation asks TLC whether the algorithm's TLA+ specification allows each step.
"""

from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from pathlib import Path
from typing import TYPE_CHECKING, Any

from precede.checker.support.arguments import explain_arguments
from precede.checker.support.errors import UsageError
from precede.checker.support.options import Duration, require_allowed
from precede.checker.support.progress import ProgressLine
from .jobs import library_call

if TYPE_CHECKING:
    from precede.checker.core.trace import Trace
    from precede.checker.core.trace.replay import ReplayResult
    from precede.checker.programs import Program
    from precede.checker.tlc.cross_check.trace_validation import ValidationResult
    from precede.models import Model


def load_trace(source: str | Path | Trace) -> Trace:
    """Return a trace, read from its file if necessary. Raises a PrecedeError if there is none."""
    from precede.checker.core.trace import Trace, read_trace

    if not isinstance(source, str | Path | Trace):
        raise UsageError(f"give the trace of a model, or its file, and not {type(source).__name__}")
    return source if isinstance(source, Trace) else read_trace(source)


@contextmanager
def open_subject(model: Any, answer_limit: float | None = None, **program_options: Any) -> Iterator[Any]:
    """Provide what takes the steps of a single run: the `Program` of these options, running, or else the model."""
    from precede.checker.core.external import BATCH_RULES
    from precede.checker.core.loading.model_frames import limit_model_calls
    from precede.checker.programs.model import build_program

    if answer_limit is not None:
        require_allowed("answer_limit", answer_limit, Duration())
    program = build_program(**program_options, answer_limit=answer_limit if program_options["program"] else None)
    if program is None:
        with limit_model_calls(answer_limit):
            yield model
        return
    if model is not None:
        raise UsageError("give either a model or a program")
    # A packet may carry several messages. A search finds that out and starts again with a wider rule for what packets
    # carry; a single run cannot, so it takes the widest rule at once.
    program.answers.batches = BATCH_RULES[-1]
    with program:
        yield program


def run_replay(file: str | Path | Trace, subject: str | Program | None) -> ReplayResult:
    """Execute a trace again with `subject`, or with its built-in model. Raises a PrecedeError for a mistake."""
    from precede.checker.core.trace.replay import replay

    trace = load_trace(file)
    if trace.is_of_replicas:
        from precede.checker.replicas.trace_replay import replay_replica_trace

        return replay_replica_trace(trace, subject)
    if trace.is_excerpt:
        from precede.checker.search.beyond.replay import replay_excerpt

        return replay_excerpt(trace, subject)
    return replay(trace, subject)


def run_regression_test(file: str | Path | Trace, subject: str | Program | None) -> ReplayResult:
    """Like `run_replay`, with a result that fails while the trace's violation recurs."""
    from precede.checker.core.trace.replay import RegressionResult, judge_repair

    trace = load_trace(file)
    if trace.violation is None:
        raise UsageError("--expect-fixed needs a counterexample, but this trace has no violation")
    if trace.is_of_replicas:
        return RegressionResult.from_replay(run_replay(trace, subject))
    if trace.is_excerpt:
        from precede.checker.search.beyond.replay import judge_repair_on_excerpt

        return judge_repair_on_excerpt(trace, subject)
    return judge_repair(trace, subject)


def run_validation(
    file: str | Path | Trace, time_limit: float | None, progress: ProgressLine | None = None
) -> ValidationResult:
    """Let TLC check a trace. Raises a PrecedeError for a mistake, or if the model no longer has this run."""
    from precede.checker.core.model_calls import ModelCalls
    from precede.checker.core.trace.replay import load_trace_model, replay
    from precede.checker.tlc.cross_check.configuration import require_specification
    from precede.checker.tlc.cross_check.trace_validation import validate_trace

    trace = load_trace(file)
    require_specification(trace.model, (), trace.scenario)
    outcome = replay(trace)
    if not outcome.same:
        name = "the trace" if file is trace else file
        raise UsageError(f"{name} is not a run of the current model: {outcome.explanation}")
    calls = ModelCalls(load_trace_model(trace), trace.bounds)
    return validate_trace(calls, trace.bounds, trace.schedule, time_limit=time_limit, on_progress=progress)


@explain_arguments
def replay(
    file: str | Path | Trace,
    *,
    model: str | type[Model] | Model | None = None,
    program: str | Path | Sequence[str | Path] | None = None,
    answer_limit: float | None = None,
    expect_fixed: bool = False,
) -> ReplayResult:
    """Execute a trace, or the one in a file, again. The verdict is `agree` if the model still does the same.

    The options are those of `precede trace replay`. Code is never run because a trace names it: a trace of your own
    model needs `model`, and that of a program needs `program`. A mistake raises a `PrecedeError`.

    With `expect_fixed`, the verdict is `violated` while the trace's violation recurs, `holds` once this run is free of
    it and can go on to deliver each message once and in order, and `incomplete` if the run cannot tell.
    """
    with library_call(), open_subject(model, program=program, answer_limit=answer_limit) as subject:
        return (run_regression_test if expect_fixed else run_replay)(file, subject)


@explain_arguments
def validate(file: str | Path | Trace, *, time_limit: float | None = None) -> ValidationResult:
    """Let TLC check a trace of a built-in model. The verdict is `agree` if the TLA+ specification allows every step.

    This is `precede trace validate`, with `time_limit` in seconds. It needs Java. A mistake raises a `PrecedeError`.
    """
    if time_limit is not None:
        require_allowed("time_limit", time_limit, Duration())
    with library_call():
        return run_validation(file, time_limit)
