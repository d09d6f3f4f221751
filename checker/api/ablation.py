"""`precede ablate` and `precede.ablate`: what each labelled step of an algorithm is for, by checking it without."""

from collections.abc import Iterable, Mapping
from dataclasses import dataclass
from pathlib import Path
from typing import TYPE_CHECKING, Any

from precede.checker.core.bounds import Channel, Dests, SelfAddressed
from precede.checker.core.problem_options import AnyModel, ProblemOptions, Property
from precede.checker.support.arguments import explain_arguments
from precede.checker.support.options import FilePath, Section, build_options, option, option_like, validate
from precede.checker.support.output_kinds import TRACE
from precede.checker.support.portable import use_workers
from precede.checker.support.progress import STARTING, ProgressLine, text_callback
from .check_options import CheckOptions
from .job_outputs import guard_outputs
from .jobs import LimitOptions, library_call, probe_folder

if TYPE_CHECKING:
    from precede.checker.analyses.ablation_report import AblationReport

DEFAULT_SENDS = 3
"""Fewer than for a check, since there is a search for each step. The two limits below apply to each search."""
MAX_STATES = 500_000
MAX_SECONDS = 120.0


@dataclass(frozen=True, kw_only=True)
class AblateOptions(ProblemOptions):
    """The options of `precede ablate`. Raises UsageError for a value out of range."""

    sends: int | None = option_like(
        ProblemOptions, "sends", help=f"The most sends in a run.  [default: {DEFAULT_SENDS}]"
    )
    max_states: int = option_like(
        LimitOptions, "max_states", MAX_STATES, help="Stop each search after N distinct states."
    )
    time_limit: float = option_like(
        LimitOptions, "time_limit", MAX_SECONDS, help="Stop each search after this many seconds."
    )
    workers: int | None = option_like(CheckOptions, "workers", help="Use at most N processors.  [default: all]")
    trace_dir: str | Path | None = option(
        None,
        "Write every shortest counterexample as a trace into this folder.",
        FilePath(),
        "FOLDER",
        section=Section.OUTPUT,
    )

    def __post_init__(self) -> None:
        validate(self)


def run_ablation(options: AblateOptions, progress: ProgressLine | None = None) -> AblationReport:
    """Search the model without each of its labelled steps in turn. Raises a PrecedeError for a mistake."""
    if options.trace_dir is not None:
        earlier = [file.name for file in Path(options.trace_dir).glob("*-without-*.json")]
        probe_folder(options.trace_dir, "--trace-dir", dict.fromkeys(["model-without-step.json", *earlier], TRACE))
    problem = options.build_problem()
    if options.sends is None and problem.bounds.sends > DEFAULT_SENDS:  # TotalOrder has a smaller default of its own
        problem = options.build_problem(sends=DEFAULT_SENDS)
    from precede.checker.analyses.ablation_report import AblationReport
    from precede.checker.core.limits import Limits

    show = text_callback(progress)
    show(STARTING)
    folder = None if options.trace_dir is None else Path(options.trace_dir)
    limits = Limits(options.max_states, options.time_limit)
    with use_workers(options.workers):
        return AblationReport(problem, bool(options.properties), limits, folder, show, options.processes is not None)


@explain_arguments
def ablate(
    model: AnyModel,
    *,
    processes: int | None = None,
    sends: int | None = None,
    sends_per_process: int | None = None,
    dests: Dests | None = None,
    groups: str | None = None,
    channel: Channel | None = None,
    self: SelfAddressed | None = None,
    duplicate: int = 0,
    lose: int = 0,
    crash: int = 0,
    restart: int = 0,
    partial_sends: bool | None = None,
    set: Mapping[str, Any] | Iterable[str] | str = (),
    reading: Iterable[str] | str = (),
    property: Iterable[Property] | Property = (),
    max_states: int = MAX_STATES,
    time_limit: float = MAX_SECONDS,
    trace_dir: str | Path | None = None,
    workers: int | None = None,
) -> AblationReport:
    """Remove each labelled step of a model in turn, and report what breaks without it.

    The options are those of `precede ablate`. `max_states` and `time_limit`, in seconds, apply to each search. The
    verdict is `violated` if the model is wrong with all its steps, and `incomplete` if the purpose of a step is
    undecided. A mistake raises a `PrecedeError`.
    """
    options = build_options(AblateOptions, locals())
    with guard_outputs(locals()), library_call():
        return run_ablation(options)
