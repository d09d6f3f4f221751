"""`precede compare` and `precede.compare`: two models A and B on the same schedules.

The result says where one delivers a message that the other holds back, where one has a fact ("process d must still
get message m") that the other lacks, and whose packets are larger.
"""

from collections.abc import Iterable, Mapping
from dataclasses import dataclass, replace
from pathlib import Path
from typing import TYPE_CHECKING, Any

from precede.checker.core.bounds import Channel, Dests, SelfAddressed
from precede.checker.core.limits import Limits
from precede.checker.core.loading import LoadedModel, load_model
from precede.checker.core.problem import Problem
from precede.checker.core.problem_options import PROBLEM_FIELDS, AnyModel, ProblemOptions
from precede.checker.support.arguments import explain_arguments
from precede.checker.support.hooks import page_renderers
from precede.checker.support.options import Section, build_options, option, option_like, validate
from precede.checker.support.output_kinds import PAGE
from precede.checker.support.outputs import write_output
from precede.checker.support.progress import STARTING, ProgressLine, text_callback
from .job_outputs import guard_outputs
from .jobs import LimitOptions, library_call, require_page_name
from .results import save_trace

if TYPE_CHECKING:
    from precede.checker.analyses.comparison_report import ComparisonReport


def _declare_for_side(name: str, keyword: str, subject: str) -> Any:
    """Declare the option `name` of a check for one of the two models."""
    return option_like(ProblemOptions, name, help=f"{subject}; may be repeated.", keyword=keyword)


@dataclass(frozen=True, kw_only=True)
class CompareOptions:
    """The options of `precede compare`. Raises UsageError for a value out of range."""

    a: AnyModel
    b: AnyModel
    processes: int | None = option_like(ProblemOptions, "processes")
    sends: int | None = option_like(ProblemOptions, "sends")
    sends_per_process: int | None = option_like(ProblemOptions, "sends_per_process")
    dests: Dests | None = option_like(ProblemOptions, "dests")
    groups: str | None = option_like(ProblemOptions, "groups")
    channel: Channel | None = option_like(ProblemOptions, "channel")
    self_addressed: SelfAddressed | None = option_like(ProblemOptions, "self_addressed")
    readings_a: tuple[str, ...] = _declare_for_side("readings", "reading_a", "A reading of A")
    readings_b: tuple[str, ...] = _declare_for_side("readings", "reading_b", "A reading of B")
    settings_a: tuple[str, ...] = _declare_for_side("settings", "set_a", "A parameter of A")
    settings_b: tuple[str, ...] = _declare_for_side("settings", "set_b", "A parameter of B")
    max_states: int | None = option_like(LimitOptions, "max_states")
    time_limit: float | None = option_like(LimitOptions, "time_limit")
    memory_limit: int | None = option_like(LimitOptions, "memory_limit")
    trace: str | Path | None = option(
        None,
        "Write the shortest run to a difference: in deliveries, else facts, else sizes.",
        metavar="FILE",
        section=Section.OUTPUT,
    )
    html: str | Path | None = option(
        None, "Write that run as a page, with both side by side.", metavar="x.html", section=Section.OUTPUT
    )

    def __post_init__(self) -> None:
        validate(self)

    def build_problem(self) -> tuple[Problem, tuple[LoadedModel, LoadedModel], Limits]:
        """Return the problem of model A, both models, and the limits. Raises a PrecedeError for a mistake."""
        a, b = self.build_problems()
        return a, (a.calls.loaded, b.calls.loaded), a.limits or Limits()

    def build_problems(self) -> tuple[Problem, Problem]:
        """Return the problem of each model, with the common bounds. Raises a PrecedeError for a mistake."""
        from precede.checker.analyses.comparison import common_channel, common_load

        sides = (self.a, self.readings_a, self.settings_a), (self.b, self.readings_b, self.settings_b)
        models = [load_model(*side) for side in sides]
        bounds = {name: value for name, value in vars(self).items() if name in PROBLEM_FIELDS}
        bounds["dests"] = self.dests or (None if self.groups else common_load(*models))
        bounds["channel"] = self.channel or common_channel(*models)
        a, b = (
            ProblemOptions(model=model, readings=readings, settings=settings, **bounds).build_problem()
            for model, readings, settings in sides
        )
        limits = Limits(self.max_states, self.time_limit, self.memory_limit)
        return replace(a, limits=limits), replace(b, limits=limits)


def run_comparison(options: CompareOptions, progress: ProgressLine | None = None) -> ComparisonReport:
    """Run both models in every schedule that both allow. Raises a PrecedeError for a mistake."""
    if options.html is not None:
        require_page_name(options.html, "--html")
    from precede.checker.analyses.comparison import compare_models
    from precede.checker.analyses.comparison_report import ComparisonReport

    problem, other = options.build_problems()
    models, limits = (problem.calls.loaded, other.calls.loaded), problem.limits or Limits()
    text_callback(progress)(STARTING)
    found = compare_models(*models, problem.bounds, limits=limits, on_progress=progress)
    report = ComparisonReport(problem, models, found)
    problems = [replace(each, limits=replace(limits, spent=found.seconds)) for each in (problem, other)]
    report.add_samples(problems, options.processes is not None, text_callback(progress))
    return report


def save_difference(report: ComparisonReport, options: CompareOptions) -> None:
    """Write the run to the first difference, if there is one, into the files `trace` and `html` of the options."""
    save_trace(report.trace, options.trace)
    if options.html is not None and report.trace is not None:
        page = page_renderers[-1](report)  # the viewer, a higher layer, is a callback
        write_output(options.html, page, PAGE, "--html")


@explain_arguments
def compare(
    a: AnyModel,
    b: AnyModel,
    *,
    processes: int | None = None,
    sends: int | None = None,
    sends_per_process: int | None = None,
    dests: Dests | None = None,
    groups: str | None = None,
    channel: Channel | None = None,
    self: SelfAddressed | None = None,
    reading_a: Iterable[str] | str = (),
    reading_b: Iterable[str] | str = (),
    set_a: Mapping[str, Any] | Iterable[str] | str = (),
    set_b: Mapping[str, Any] | Iterable[str] | str = (),
    max_states: int | None = None,
    time_limit: float | None = None,
    memory_limit: int | None = None,
    trace: str | Path | None = None,
    html: str | Path | None = None,
) -> ComparisonReport:
    """Run two models on the same schedules within a bound, and compare their deliveries, facts and sizes.

    The options are those of `precede compare`, with `time_limit` in seconds and `memory_limit` in bytes. The result's
    `trace` is the shortest run to a difference, or None. A mistake raises a `PrecedeError`.
    """
    options = build_options(CompareOptions, locals())
    with guard_outputs(locals()), library_call():
        report = run_comparison(options)
        save_difference(report, options)
    return report
