"""The special modes of `precede check`: --silence, --sizes, --engine z3 and --search directed.

Each imports its engine only when it runs, so that no mode waits for the others to load.
"""

from collections.abc import Iterator
from dataclasses import dataclass
from typing import Any

from precede.checker.core.job_result import JobResult, ResultReport
from precede.checker.core.problem import Problem
from precede.checker.core.property_records import IMPLIED_SEND_PROGRESS, SEND_PROGRESS
from precede.checker.support.portable import peak_memory
from precede.checker.support.progress import ProgressLine, format_bytes, text_callback
from .check_options import CheckOptions, Mode


def run_special_mode(options: CheckOptions, problem: Problem, progress: ProgressLine | None) -> JobResult:
    """Run the mode that the options select, which is not `Mode.EXPLORE`."""
    report = _RUNNERS[options.mode](options, problem, progress)
    return VerboseReport(report, problem) if options.verbose else report


def _measure_starvation(options: CheckOptions, problem: Problem, progress: ProgressLine | None) -> JobResult:
    from precede.checker.analyses.starvation import measure_starvation
    from precede.checker.analyses.starvation_report import SilenceReport

    assert options.silence is not None
    show = text_callback(progress)
    result = measure_starvation(problem.calls, options.silence, problem.limits, lambda n: show(f"{n.states:,} states"))
    return SilenceReport(problem, result)


def _measure_sizes(options: CheckOptions, problem: Problem, progress: ProgressLine | None) -> JobResult:
    from precede.checker.analyses.sizes import measure_sizes
    from precede.checker.analyses.sizes_report import SizesReport, record_largest_trace

    result = measure_sizes(problem.calls, problem.bounds, limits=problem.limits, on_progress=progress)
    return SizesReport(problem, result, record_largest_trace(problem, result))


def _search_with_z3(options: CheckOptions, problem: Problem, progress: ProgressLine | None) -> JobResult:
    from precede.checker.prover.bmc import BoundedReport, check_bounded
    from precede.checker.prover.solver_lock import exclusive_solver

    sends = options.fixed_sends
    with exclusive_solver():
        result = check_bounded(problem, options.max_steps, sends, options.time_limit, text_callback(progress))
    return BoundedReport(result)


def _search_directed(options: CheckOptions, problem: Problem, progress: ProgressLine | None) -> JobResult:
    from precede.checker.search.directed.driver import find_violations

    seconds = options.time_limit and options.time_limit - (problem.limits.spent if problem.limits else 0.0)
    implied = [IMPLIED_SEND_PROGRESS] if problem.checks_senders and SEND_PROGRESS.name not in problem.properties else []
    return find_violations(
        problem.calls.loaded, problem.bounds, (*problem.properties, *implied), runs=options.max_runs, seed=options.seed,
        seconds=seconds, on_text=text_callback(progress), ends_early=options.may_end_sampling_early,
    )  # fmt: skip


_RUNNERS = {
    Mode.SILENCE: _measure_starvation,
    Mode.SIZES: _measure_sizes,
    Mode.Z3: _search_with_z3,
    Mode.DIRECTED: _search_directed,
}


@dataclass(frozen=True, repr=False)
class VerboseReport(ResultReport):
    """A report with --verbose: it is followed by the whole states of its run, all readings, and the peak memory."""

    report: JobResult
    problem: Problem

    @property
    def result(self) -> Any:
        """The engine's own result."""
        return getattr(self.report, "result", self.report)

    @property
    def trace(self) -> Any:
        """The run of the report."""
        return self.report.trace

    @property
    def presented(self) -> JobResult:
        """The report."""
        return self.report

    def lines(self) -> Iterator[object]:
        """Yield the text of the report, and the details."""
        from rich.text import Text

        from precede.checker.core.trace.text import run_lines

        yield from self.report.lines()
        yield ""
        if self.trace is not None:
            yield from map(Text, ["the run with whole states", "", *run_lines(self.trace), ""])
        if readings := self.problem.calls.loaded.readings:
            yield Text(f"readings {' '.join(f'{id}{letter}' for id, letter in readings.items())}")
        yield f"{format_bytes(peak_memory())} peak memory of the whole process"
