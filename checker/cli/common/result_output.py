"""Runs the job of a command and writes its result: the text, the files of --trace and --json, and the page."""

from collections.abc import Callable
from contextlib import suppress
from pathlib import Path
from typing import TYPE_CHECKING

import click

from precede.checker.api.results import save_other_traces, save_trace
from precede.checker.core.job_result import JobResult
from precede.checker.core.report_limit import limit_report
from precede.checker.support.errors import (
    STUCK,
    UNFAIR_CYCLE,
    VIOLATED,
    Interrupted,
    ModelError,
    PrecedeError,
    PropertyError,
)
from precede.checker.support.progress import ProgressLine
from .options import OPEN, console_for, require_command_outputs, write_json
from .page_opening import listing_command, open_example, open_run, page_command

if TYPE_CHECKING:
    from rich.console import Console


def run_and_report[Options](
    dispatcher: Callable[[Options, ProgressLine], JobResult], options: Options, trace_target: str | None = None,
    json_target: str | None = None, line: type[ProgressLine] = ProgressLine,
) -> int:  # fmt: skip
    """Do `run_job`, and `report` its result."""
    with limit_report(getattr(options, "time_limit", None)):  # not every job has a time limit
        return report(run_job(dispatcher, options, trace_target, json_target, line), trace_target, json_target)


def run_job[Options, Outcome: JobResult](
    dispatcher: Callable[[Options, ProgressLine], Outcome], options: Options, trace_target: str | None = None,
    json_target: str | None = None, line: type[ProgressLine] = ProgressLine,
) -> Outcome:  # fmt: skip
    """Check that the output files may be written, and run a job with a progress line of the class `line`.

    If the job fails with an error that carries a run, such as the steps to a model's exception, report that run first.
    """
    require_command_outputs()  # before the job, so that a wrong path does not cost its result
    try:
        with line() as progress:
            return dispatcher(options, progress)
    except PrecedeError as error:
        with suppress(Interrupted):  # that ends the report, and the error's own line still follows
            if error.report is not None:
                report(error.report, trace_target, json_target)
            else:
                print_frames(error, json_target)
        raise


def print_frames(error: PrecedeError, json_target: str | None = None) -> None:
    """Print the error of a model or a property with the frames of its exception, if it has any."""
    if isinstance(error, ModelError | PropertyError) and error.__cause__ is not None:
        from precede.checker.core.trace.failure_frames import describe_failure
        from precede.checker.render.run_report import failure_lines

        failure = describe_failure(error)
        for line in failure_lines(failure) if failure.frames else ():
            console_for(json_target).print(line)


def report(result: JobResult, trace_target: str | None = None, json_target: str | None = None) -> int:
    """Print a result unless JSON goes to standard output, write the requested files, and return the exit code.

    If one output fails, such as a file or a pipe, the files are still written.
    """
    out = console_for(json_target)
    try:
        try:
            for line in result.lines():
                out.print(line)
        finally:
            if trace_target is not None:
                _write_traces(result, trace_target, out)
        _offer_page(result, trace_target, out)
    finally:
        if json_target is not None and hasattr(result, "as_json"):  # the run to an exception is no result
            write_json(json_target, result.as_json())
    return result.exit_code


def _write_traces(result: JobResult, target: str, out: Console) -> None:
    if not save_trace(result.trace, target):
        out.print(f"\nno counterexample or other run to record, so nothing was written to {target}")
        return
    out.print(f"\ntrace written to {target}")
    for path in save_other_traces(result, target):
        # Beside run.json, the other violations go to run-2.json and so on, and variants to run-1.2.json.
        *_, label = path.name.removesuffix(Path(target).suffix).split("-")
        out.print(f"trace of {'variant' if '.' in label else 'violation'} {label} written to {path}")


def _offer_page(result: JobResult, trace_target: str | None, out: Console) -> None:
    """With --open, open the page of the run or of an example. Otherwise print the commands that show the run."""
    context = click.get_current_context(silent=True)
    if context is not None and context.meta.get(OPEN):
        notice = open_example(result) if result.trace is None else open_run(result.trace)
        out.print(f"\n{notice}")
    elif (lines := page_command(trace_target)) and _has_run(result, trace_target):
        from precede.checker.core.trace import Trace

        if isinstance(result.trace, Trace):
            lines += listing_command(result.trace, trace_target)
        gap = "\n" if trace_target is None else ""  # `_write_traces` has begun the paragraph otherwise
        out.print(gap + "\n".join(lines))


def _has_run(result: JobResult, trace_target: str | None) -> bool:
    """Return whether there is a run worth offering as a page: a counterexample, an example, or that of --trace."""
    has_other_run = getattr(result, "failed_sample", None) is not None or hasattr(result, "answers")
    is_violated = result.exit_code in (VIOLATED, STUCK, UNFAIR_CYCLE)
    with suppress(PrecedeError):  # a run that cannot be recorded has no page
        return (is_violated or has_other_run or trace_target is not None) and result.trace is not None
    return False
