"""`precede study NAME` and `precede.study`: repeats the simulation study of a paper, such as jang for Jang et al.

A study consists of points: one simulation of one algorithm under one workload. Spark runs the points and stores each
in the folder `out`, so an interrupted study can be resumed. The report then compares the results with the paper's
claims. The *variations* of jang are further workloads that the paper does not have.
"""

from collections.abc import Callable
from dataclasses import MISSING, dataclass
from pathlib import Path
from typing import TYPE_CHECKING, Literal, NamedTuple, get_args

from precede.checker.support.arguments import explain_arguments
from precede.checker.support.errors import UsageError
from precede.checker.support.options import (
    Integer,
    Number,
    build_options,
    option,
    option_like,
    refuse_options,
    validate,
)
from precede.checker.support.progress import ProgressLine, text_callback
from .jobs import SparkOptions, library_call

if TYPE_CHECKING:
    from precede.checker.simulation.study.report import StudyReport
    from precede.checker.simulation.study.studies import StudySettings

StudyName = Literal["jang", "prs", "sa", "gk", "ks"]


@dataclass(frozen=True, kw_only=True)
class StudyOptions:
    """The options of `precede study NAME`. Raises UsageError for an unknown study, or for options that conflict."""

    name: str
    out: str | Path = option(MISSING, "The folder for the results: a path or an hdfs: URI.", metavar="DIR")
    full: bool = option(False, "As large as this study gets: scale 0.05, five seeds.")
    scale: float | None = option(None, "The share of the paper's size.  [default: 0.02]", Number(), "F")
    seeds: int | None = option(None, "Runs of each point.  [default: 3, with --full 5]", Integer(), "N")
    master: str | None = option_like(SparkOptions, "master")
    memory: int = option_like(SparkOptions, "memory")
    base_only: bool = option(False, "Simulate only the paper's loads, without our variations.")

    def __post_init__(self) -> None:
        validate(self)
        if self.name not in get_args(StudyName):
            raise UsageError(f"no study is called {self.name}; choose one of {', '.join(get_args(StudyName))}")
        if self.full and self.scale is not None:
            raise UsageError("--full and --scale exclude each other: full is scale 1")
        if self.name != "jang":
            refuse_options(self, ["base_only"], "is for the study jang, the only one with variations")

    def build_settings(self) -> StudySettings:
        """Return the name and the size of the study."""
        from precede.checker.simulation.study.studies import DEFAULT_SCALE, StudySettings

        default_scale, default_seeds = (1.0, 5) if self.full else (DEFAULT_SCALE, 3)
        scale = default_scale if self.scale is None else self.scale
        return StudySettings(self.name, scale, default_seeds if self.seeds is None else self.seeds, self.base_only)


class StudyRun(NamedTuple):
    """The results of a study, the number of its points, and how many of them were not in the folder yet."""

    report: StudyReport
    points: int
    new_points: int


def run_study(
    options: StudyOptions, progress: ProgressLine | None = None, on_limit: Callable[[str], None] = lambda line: None
) -> StudyRun:
    """Run the missing points. Before that, `on_limit` is told if the study is reduced or computed again."""
    from precede.checker.simulation.study.job import run_points
    from precede.checker.simulation.study.report import StudyReport
    from precede.checker.simulation.study.study_folder import SETTINGS_FILE, choose_working_folder, open_study
    from precede.checker.spark.masters import check_options
    from precede.checker.spark.replacement import replace_result
    from precede.checker.spark.storage import parse_storage_path

    out = parse_storage_path(str(options.out), "--out")
    settings, show = options.build_settings(), text_callback(progress)
    check_options(options.master, options.memory)
    working = choose_working_folder(out)
    points = open_study(out, settings, working)
    if working != out:
        on_limit(f"another version of precede wrote {out}: its points stay until all are computed again")
    for limit in settings.limits():
        on_limit(limit)
    show(f"{len(points)} points; starting Spark")

    def show_points(done: int, all_points: int, seconds: float) -> None:
        show(f"{done} of {all_points} points finished, {seconds:.0f} s")

    new_points = run_points(points, working, options.master, options.memory, show_points)
    if working != out:
        replace_result(out, ["figures", "points"], SETTINGS_FILE)
    return StudyRun(StudyReport(out, settings.base_only), len(points), new_points)


@explain_arguments
def study(
    name: StudyName,
    *,
    out: str | Path,
    full: bool = False,
    scale: float | None = None,
    seeds: int | None = None,
    master: str | None = None,
    memory: int = SparkOptions.memory,
    base_only: bool = False,
) -> StudyReport:
    """Repeat the simulation study of a paper on Spark, and write its points and figures into the folder `out`.

    The options are those of `precede study NAME`, with `memory` in bytes. An unfinished study in `out` is resumed. The
    result has the `tables`, and the verdicts on the paper's `claims`. A mistake raises a `PrecedeError`.
    """
    options = build_options(StudyOptions, locals())
    with library_call():
        report = run_study(options).report
        report.draw_figures(variations=False)
    return report


@explain_arguments
def study_claims(directory: str | Path) -> StudyReport:
    """Read the results of the study in a folder, as `precede study claims` does. Raises a `PrecedeError`."""
    from precede.checker.simulation.study.report import StudyReport
    from precede.checker.spark.storage import parse_storage_path

    with library_call():
        return StudyReport(parse_storage_path(str(directory), "DIR"))
