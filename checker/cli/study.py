"""`precede study`: simulate algorithms under load, to measure what their control information costs at scale."""

from __future__ import annotations

from typing import TYPE_CHECKING

import click

from precede.checker.spark.storage import StoragePath, parse_storage_path
from precede.checker.support.errors import UsageError
from .options import Size, json_option, probe_targets
from .result_output import report
from .study_compare import compare
from .study_single import simulate, throughput

if TYPE_CHECKING:
    from precede.checker.simulation.studies import StudySettings

STUDIES = {
    "jang": "Repeat the study of Jang et al., Section 6.2: RST, PRS and Jang, Figures 2 and 3, and its claims.",
    "prs": "Judge the claims of Jang et al. for every reconstructed form of PRS (readings PRS-2 to PRS-4).",
    "sa": "Answer the open questions of Sanchez and Alvarez: extra messages, bytes, thresholds, time lost.",
    "gk": "Measure what the semantic order of Gambhire and Kshemkalyani gains over causal order.",
    "ks": "Measure the overhead of Kshemkalyani and Singhal as a fraction of RST's, and for many processes.",
}


@click.group()
def study() -> None:
    """Simulate algorithms under load: the studies of the papers, their figures and claims.

    A study consists of points. A point is one algorithm with its parameters and a random workload. Spark runs the
    points and stores each finished one in DIR/points (Parquet; `precede study columns` lists the columns). After an
    interruption, the same command resumes the study.
    """


BASE_ONLY = (
    click.option("--base-only", is_flag=True, help="Simulate only the paper's loads, without our variations."),
)


JANG_FULL_HELP = "Use the paper's size: scale 1, five seeds. Our variations run at scale 0.05 with three seeds."
OTHER_FULL_HELP = "As large as this study gets: scale 0.05, five seeds."


def _build_study_command(name: str) -> click.Command:
    """Build the subcommand that runs the study `name`."""

    def run(
        out: str, full: bool, scale: float | None, seeds: int | None, master: str | None, memory: int,
        base_only: bool = False,
    ) -> int:  # fmt: skip
        from precede.checker.simulation.studies import DEFAULT_SCALE, StudySettings

        if full and scale is not None:
            raise UsageError("--full and --scale exclude each other: full is scale 1")
        size = 1.0 if full else DEFAULT_SCALE if scale is None else scale
        runs = (5 if full else 3) if seeds is None else seeds
        return _run_study(parse_storage_path(out, "--out"), StudySettings(name, size, runs, base_only), master, memory)

    options = (
        click.option("--out", required=True, metavar="DIR", help="The folder for the results: a path or an hdfs: URI."),
        click.option("--full", is_flag=True, help=JANG_FULL_HELP if name == "jang" else OTHER_FULL_HELP),
        click.option("--scale", type=float, metavar="F", help="The share of the paper's size.  [default: 0.02]"),
        click.option("--seeds", type=int, metavar="N", help="Runs of each point.  [default: 3, with --full 5]"),
        click.option("--master", metavar="URL", help="Where Spark runs.  [default: as spark-submit says, or local[*]]"),
        click.option(
            "--memory", type=Size(), default="2G", show_default=True, metavar="SIZE", help="Memory for Spark."
        ),
    )
    for option in reversed([*options, *(BASE_ONLY if name == "jang" else ())]):
        run = option(run)
    return click.command(name, help=STUDIES[name])(run)


for _name in STUDIES:
    study.add_command(_build_study_command(_name))
study.add_command(compare)
study.add_command(simulate)
study.add_command(throughput)


def _run_study(out: StoragePath, settings: StudySettings, master: str | None, memory: int) -> int:
    """Run the missing points of a study, then print its results and draw its figures."""
    from precede.checker.simulation.job import run_points
    from precede.checker.simulation.report import StudyReport
    from precede.checker.simulation.study_folder import open_study
    from precede.checker.spark.session import check_options
    from precede.checker.support.progress import ProgressLine

    check_options(master, memory)
    points = open_study(out, settings)
    for limit in settings.limits():
        click.echo(limit)
    with ProgressLine() as progress:
        progress.update(f"{len(points)} points; starting Spark")

        def show_progress(done: int, all_points: int, seconds: float) -> None:
            progress.update(f"{done} of {all_points} points finished, {seconds:.0f} s")

        ran = run_points(points, out, master, memory, show_progress)
    click.echo(f"{len(points)} points, {ran} of them run now, {len(points) - ran} kept from before: {out}/points")
    results = StudyReport(out, settings.base_only)
    report(results, None, None)
    if len(results.rows):
        click.echo(f"{len(results.draw_figures(variations=False)) // 3} figures (SVG, PNG, CSV): {out}/figures")
    return results.exit_code


@study.command()
@click.argument("directory", metavar="DIR")
@json_option
def claims(directory: str, json_target: str | None) -> int:
    """Print the results of the study in DIR: its tables, and the paper's claims with the figures that decide them.

    Exit code 3: points are missing.
    """
    from precede.checker.simulation.report import StudyReport

    probe_targets(json_target)
    return report(StudyReport(parse_storage_path(directory, "DIR")), None, json_target)


@study.command()
@click.argument("directories", metavar="DIR...", nargs=-1, required=True)
def plots(directories: tuple[str, ...]) -> int:
    """Draw all figures of the study in each DIR again; for the study of Jang et al., also for every variation."""
    from precede.checker.simulation.report import StudyReport

    code = 0
    for out in [parse_storage_path(directory, "DIR") for directory in directories]:
        results = StudyReport(out)
        for path in results.draw_figures(variations=True):
            click.echo(path)
        if results.missing:
            click.echo(f"incomplete: {out}: {results.missing} points are missing", err=True)
        code = results.exit_code or code
    return code


@study.command()
def columns() -> None:
    """List the columns of the Parquet table of points, DIR/points."""
    from precede.checker.core.report import format_table, make_console
    from precede.checker.simulation.tables import COLUMNS

    for line in format_table([[name, str(kind), text] for name, (kind, text) in COLUMNS.items()]):
        make_console().print(line)
