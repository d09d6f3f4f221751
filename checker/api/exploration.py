"""`precede explore` and `precede.explore`: the whole state space of a model, stored as tables.

It is the breadth-first search of `precede check`, but the states at each depth (a level) are written to Parquet
files, and large levels are computed on Spark. So the search can be resumed, and `precede query` can run SQL on it.
"""

from collections.abc import Iterable, Mapping
from dataclasses import MISSING, dataclass, replace
from functools import partial
from pathlib import Path
from typing import TYPE_CHECKING, Any

from precede.checker.core.bounds import Channel, Dests, SelfAddressed
from precede.checker.core.job_result import JobResult
from precede.checker.core.limits import Limits
from precede.checker.core.problem import Problem
from precede.checker.core.problem_options import (
    PROBLEM_FIELDS,
    AnyModel,
    ProblemOptions,
    Property,
    add_implied_properties,
)
from precede.checker.core.result import Result
from precede.checker.support.arguments import explain_arguments
from precede.checker.support.options import Section, build_options, option, option_like
from precede.checker.support.output_kinds import EXPLORATION
from precede.checker.support.progress import ProgressLine, text_callback
from .job_outputs import guard_outputs
from .jobs import LimitOptions, SparkOptions, library_call
from .results import Checked, save_trace

if TYPE_CHECKING:
    from pyspark.sql import SparkSession

    from precede.checker.core.loading.user_files import UserFiles
    from precede.checker.spark.storage import StoragePath


@dataclass(frozen=True, kw_only=True)
class ExploreOptions(ProblemOptions, SparkOptions):
    """The options of `precede explore`. Raises UsageError for a value out of range."""

    out: str | Path = option(
        MISSING,
        "The folder for the tables: a path or an hdfs: URI. An unfinished exploration in it is resumed.",
        metavar="DIR",
        section=Section.OUTPUT,
    )
    to_the_end: bool = option(False, "Explore all states, even after every property is decided.")
    max_states: int | None = option_like(LimitOptions, "max_states", help="Stop after the level with the N-th state.")
    time_limit: float | None = option_like(LimitOptions, "time_limit")

    @property
    def takes_default_settings(self) -> bool:
        """True: like `precede check`, choose parameters with which even short runs execute all steps of a model."""
        return True


def run_exploration(options: ExploreOptions, progress: ProgressLine | None = None) -> JobResult:
    """Explore a model into the folder `out`, or resume the search there. Raises a PrecedeError for a mistake."""
    from precede.checker.core.loading.user_files import record_user_files

    with record_user_files([options.model, *options.properties]) as user_files:
        return _explore(options, user_files, progress)


def _explore(options: ExploreOptions, user_files: UserFiles, progress: ProgressLine | None) -> JobResult:
    problem = options.build_problem()
    from precede.checker.search.outcome import CheckOutcome
    from precede.checker.spark.explore.folder import PROBLEM_FILE
    from precede.checker.spark.explore.old_levels import lacks_default_settings, with_stored_properties
    from precede.checker.spark.session import to_spark_uri
    from precede.checker.spark.storage import parse_storage_path, require_own_files

    out = parse_storage_path(str(options.out), "--out")
    require_own_files(out, {PROBLEM_FILE: EXPLORATION})
    to_spark_uri(out)  # raises now if Spark could not use this path
    # A search that is resumed must be about the same problem as its folder: an earlier release may have begun it with
    # the model's own parameters, and unless the user names properties, those of the folder count.
    if lacks_default_settings(problem, out):
        problem = ProblemOptions(**{name: getattr(options, name) for name in PROBLEM_FIELDS}).build_problem()
    notes: tuple[str, ...] = ()
    if not options.properties:
        problem, notes = with_stored_properties(add_implied_properties(problem), out, user_files)
    result = _search(problem, out, options, user_files, progress)
    problem = replace(problem, limits=Limits(seconds=options.time_limit))
    result = _rule_out_vacuity(problem, result, progress)
    return CheckOutcome(problem, replace(result, notes=(*result.notes, *problem.notes, *notes)))


def _search(
    problem: Problem, out: StoragePath, options: ExploreOptions, user_files: UserFiles, progress: ProgressLine | None
) -> Result:
    from precede.checker.spark.explore.exploration import explore_on_spark
    from precede.checker.spark.explore.jobs import SPARK_SETTINGS
    from precede.checker.spark.session import spark_session

    show, has_waited = text_callback(progress), False

    def report_waiting(text: str) -> None:
        """Say that the job waits for the cluster: the first time in a line that stays, then as progress."""
        nonlocal has_waited
        if progress is not None and not has_waited:
            progress.log(text)
        has_waited = True
        show(text)

    show("exploring")
    start = partial(spark_session, "explore", settings=SPARK_SETTINGS, spark=options.spark) if options.spark else None
    return explore_on_spark(
        problem.calls, problem.bounds, problem.properties, out.absolute(), master=options.master, memory=options.memory,
        limits=Limits(options.max_states, options.time_limit), scenario=problem.scenario, to_the_end=options.to_the_end,
        start=start, on_progress=show, on_waiting=report_waiting, user_files=user_files,
    )  # fmt: skip


def _rule_out_vacuity(problem: Problem, result: Result, progress: ProgressLine | None) -> Result:
    """As after a check, qualify "holds" if the scenario never ends, senders block, or no run could break the order."""
    from precede.checker.core.vacuity import qualify_unbreakable_order
    from precede.checker.search.vacuity_checks import add_sending_report, downgrade_unfinished_scenario

    result = downgrade_unfinished_scenario(problem, result, progress)
    return qualify_unbreakable_order(add_sending_report(problem, result, progress))


@explain_arguments
def explore(
    model: AnyModel,
    *,
    out: str | Path,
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
    scenario: str | Path | None = None,
    to_the_end: bool = False,
    max_states: int | None = None,
    time_limit: float | None = None,
    trace: str | Path | None = None,
    master: str | None = None,
    memory: int = SparkOptions.memory,
    spark: SparkSession | None = None,
) -> Checked:
    """Explore every run of a model within a bound, as `check` does, into Parquet tables for `query`.

    `out` is a folder or an hdfs: URI; an unfinished exploration in it is resumed. The options are those of `precede
    explore`, with `memory` in bytes. With `spark`, that session computes every level, and stays running and unchanged;
    without it, Spark starts only for large levels or a cluster. Errors and signals are treated as in `check`.
    """
    options = build_options(ExploreOptions, locals())
    with guard_outputs(locals()), library_call():
        result = Checked.from_report(run_exploration(options))
        save_trace(result.trace, trace)
    return result
