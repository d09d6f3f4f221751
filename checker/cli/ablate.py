"""`precede ablate`: remove each labelled step of a model in turn, and report what breaks."""

from __future__ import annotations

from pathlib import Path
from typing import Any

import click

from precede.checker.api.limit_options import LimitOptions
from precede.checker.support.options import Section
from .declared_options import declared_option, option_in
from .options import build_problem, json_option, probe_folder, probe_targets, problem_options
from .result_output import report

DEFAULT_SENDS = 3
MAX_STATES = 500_000
MAX_SECONDS = 120.0


@click.command()
@problem_options
@declared_option(
    LimitOptions, "max_states", default=MAX_STATES, show_default=True, help="Stop each search after N distinct states."
)
@declared_option(
    LimitOptions, "time_limit", default=MAX_SECONDS, show_default=True, help="Stop each search after this many seconds."
)
@option_in(
    Section.OUTPUT,
    "--trace-dir",
    type=click.Path(path_type=Path),
    metavar="FOLDER",
    help="Write every shortest counterexample as a trace into this folder.",
)
@json_option
def ablate(
    max_states: int, time_limit: float, trace_dir: Path | None, json_target: str | None, sends: int | None,
    **options: Any,
) -> int:  # fmt: skip
    """Remove each labelled step of MODEL in turn, and report what breaks without it.

    A removed wait never waits; other removed statements are skipped. Every run within a bound is explored, so a step
    that seems unnecessary may still be needed in longer runs. Exit code 3 means that some search did not finish.
    """  # fmt: skip
    probe_targets(json_target)
    probe_folder(trace_dir, "--trace-dir", "trace.json")
    problem = build_problem(sends=sends, **options)
    if sends is None and problem.bounds.sends > DEFAULT_SENDS:  # TotalOrder has a smaller default of its own
        problem = build_problem(sends=DEFAULT_SENDS, **options)
    from precede.checker.analyses.ablation import AblationReport
    from precede.checker.search.explicit import Limits
    from precede.checker.support.progress import STARTING, ProgressLine

    with ProgressLine() as progress:
        progress.update(STARTING)
        limits = Limits(max_states, time_limit)
        result = AblationReport(problem, bool(options["properties"]), limits, trace_dir, progress.update)
    return report(result, None, json_target)


for option in ablate.params:
    if option.name == "sends" and isinstance(option, click.Option):
        option.help = f"The most sends in a run.  [default: {DEFAULT_SENDS}]"
