"""`precede study`: simulate algorithms under load, to measure what their control information costs at scale.

The studies of the papers run on Spark. `simulate`, `throughput` and `compare` run without it.
"""

from __future__ import annotations

import sys
import time
from collections.abc import Callable
from pathlib import Path
from typing import TYPE_CHECKING, Any, get_args

import click

from precede.checker.api.jobs import SparkOptions
from precede.checker.api.simulation import (
    Load,
    SimulateOptions,
    run_simulation,
)
from precede.checker.spark.storage import StoragePath, parse_storage_path
from precede.checker.support.errors import ModelError, UsageError
from precede.checker.support.progress import ProgressLine
from . import completion
from .declared_options import apply_options, declared_options
from .options import STDOUT, json_option, model_argument, probe_targets, write_json
from .programs import program_options
from .result_output import report

if TYPE_CHECKING:
    from precede.checker.simulation.study.studies import StudySettings

STUDIES = {
    "jang": "Repeat the study of Jang et al., Section 6.2: RST, PRS and Jang, Figures 2 and 3, and its claims.",
    "prs": "Check the claims of Jang et al. for every reconstructed form of PRS (readings PRS-2 to PRS-4).",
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


BASE_ONLY = click.option("--base-only", is_flag=True, help="Simulate only the paper's loads, without our variations.")
JANG_FULL_HELP = "Use the paper's size: scale 1, five seeds. Our variations run at scale 0.05 with three seeds."
OTHER_FULL_HELP = "As large as this study gets: scale 0.05, five seeds."


def _build_study_command(name: str) -> click.Command:
    """Build the subcommand that runs the study `name`."""

    def run(
        out: str, full: bool, scale: float | None, seeds: int | None, master: str | None, memory: int,
        base_only: bool = False,
    ) -> int:  # fmt: skip
        from precede.checker.simulation.study.studies import DEFAULT_SCALE, StudySettings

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
        declared_options(SparkOptions),
        *([BASE_ONLY] if name == "jang" else []),
    )
    return click.command(name, help=STUDIES[name])(apply_options(*options)(run))


for _name in STUDIES:
    study.add_command(_build_study_command(_name))


def _run_study(out: StoragePath, settings: StudySettings, master: str | None, memory: int) -> int:
    """Run the missing points of a study, then print its results and draw its figures."""
    from precede.checker.simulation.study.job import run_points
    from precede.checker.simulation.study.report import StudyReport
    from precede.checker.simulation.study.study_folder import open_study
    from precede.checker.spark.session import check_options

    check_options(master, memory)
    points = open_study(out, settings)
    for limit in settings.limits():
        click.echo(limit)
    with LoggedProgress() as progress:
        progress.update(f"{len(points)} points; starting Spark")

        def show_progress(done: int, all_points: int, seconds: float) -> None:
            progress.update(f"{done} of {all_points} points finished, {seconds:.0f} s")

        ran = run_points(points, out, master, memory, show_progress)
    click.echo(f"{len(points)} points, {ran} of them run now, {len(points) - ran} kept from before: {out}/points")
    results = StudyReport(out, settings.base_only)
    report(results, None, None)
    if len(results.rows):
        with ProgressLine() as progress:
            progress.update("drawing the figures")
            files = results.draw_figures(variations=False)
        click.echo(f"{len(files) // 3} figures (SVG, PNG, CSV): {out}/figures")
    return results.exit_code


@study.command()
@click.argument("directory", metavar="DIR")
@json_option
def claims(directory: str, json_target: str | None) -> int:
    """Print the results of the study in DIR: its tables, and the paper's claims with the figures that decide them.

    Exit code 3: points are missing.
    """
    from precede.checker.simulation.study.report import StudyReport

    probe_targets(json_target)
    return report(StudyReport(parse_storage_path(directory, "DIR")), None, json_target)


@study.command()
@click.argument("directories", metavar="DIR...", nargs=-1, required=True)
def plots(directories: tuple[str, ...]) -> int:
    """Draw all figures of the study in each DIR again; for the study of Jang et al., also for every variation."""
    from precede.checker.simulation.study.report import StudyReport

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
    from precede.checker.render.report import format_table, make_console
    from precede.checker.simulation.study.tables import COLUMNS

    for line in format_table([[name, str(kind), text] for name, (kind, text) in COLUMNS.items()]):
        make_console().print(line)


@study.command()
@click.option("--processes", default="10,20,30,40,50", show_default=True, metavar="N,N...", help="Process counts.")
@click.option("--deliveries", type=click.IntRange(min=100), default=20_000, show_default=True, metavar="D",
              help="The approximate number of deliveries in each run.")  # fmt: skip
@click.option("--algorithms", metavar="NAME,NAME...", help="The algorithms.  [default: all compiled ones]")
@json_option
def throughput(processes: str, deliveries: int, algorithms: str | None, json_target: str | None) -> None:
    """Measure the compiled algorithms: deliveries in a second of CPU time, by algorithm, load and size."""
    from precede.checker.render.report import format_table, make_console
    from precede.checker.simulation.compiled.kernels import KERNELS
    from precede.checker.simulation.compiled.throughput import measure_throughput, table_rows
    from precede.checker.support.formats import THROUGHPUT

    probe_targets(json_target)
    try:
        sizes = [int(n) for n in processes.split(",")]
    except ValueError:
        raise UsageError(f"--processes {processes}: write numbers such as 10,50") from None
    names = algorithms.split(",") if algorithms is not None else list(KERNELS)
    if set(names) - set(KERNELS):
        raise UsageError(f"--algorithms {algorithms}: only {', '.join(KERNELS)} are compiled")
    with ProgressLine() as progress:
        measured = measure_throughput(names, sizes, deliveries, progress.update)
    if json_target != "-":
        out = make_console()
        out.print("deliveries in a second of CPU time, each with its share of the sends; delays and intervals 0.1 s")
        for line in format_table(table_rows(measured), right=range(2, 2 + len(sizes))):
            out.print(line)
    write_json(json_target, THROUGHPUT.document(measured=[each._asdict() for each in measured]))


@program_options()
@study.command()
@model_argument
@declared_options(SimulateOptions, without=("program", "answer_limit"))
@json_option
def simulate(json_target: str | None, **values: Any) -> int:
    """Simulate MODEL, built-in or path.py:Class, or a program under a workload.

    Counts violations of causal order, duplicates and messages that never came, and measures sizes and waits. The exit
    code is 75 if a message was never delivered; early and repeated deliveries leave it at 0.
    """
    options = SimulateOptions(**values)
    probe_targets(json_target)
    with ProgressLine() as progress:
        result = run_simulation(options, progress)
    report(result, None, json_target)
    if missing := result.figures["never_delivered"]:
        copies = "1 copy of a message was" if missing == 1 else f"{missing:,} copies of messages were"
        raise ModelError(f"{result.model.name}: {copies} never delivered")
    return result.exit_code


MAX_VALUES = 12
"""The most values in a list option of `study compare`."""
MAX_PAUSE = 30
"""Seconds between two lines of progress in a file or pipe. The first lines come more often."""


class LoggedProgress(ProgressLine):
    """A progress line that also writes to a file or pipe, at growing intervals."""

    due, pause = 0.0, 1.0

    def update(self, text: str) -> None:
        """Show the text, unless another one was shown a moment ago."""
        if self._enabled:
            super().update(text)
        elif time.monotonic() >= self.due:
            print(text, file=sys.stderr, flush=True)
            self.due, self.pause = time.monotonic() + self.pause, min(2 * self.pause, MAX_PAUSE)


@study.command()
@click.argument("names", metavar="MODEL...", nargs=-1, required=True, shell_complete=completion.models)
@click.option("--processes", default="5,10,20", show_default=True, metavar="N,N...", help="Numbers of processes.")
@click.option("--delay", default="0.1", show_default=True, metavar="S,S...", help="Mean delays, in seconds.")
@click.option("--seeds", type=click.IntRange(1, 100), default=3, show_default=True, metavar="N",
              help="Runs of each model under each load.")  # fmt: skip
@click.option("--out", default="comparison", show_default=True, metavar="DIR", help="Where figure and table go.")
@click.option("--header", type=click.IntRange(0, 2**16), default=0, show_default=True, metavar="BYTES",
              help="Added for every packet; IPv4 and UDP take 28.")  # fmt: skip
@click.option("--load", type=click.Choice(get_args(Load)), help="[default: unicast, or broadcast if a model needs it]")
@click.option("--channel", type=click.Choice(["unordered", "fifo"]), help="[default: fifo only if a model needs it]")
@click.option("--warmup", type=int, metavar="C",
              help="Copies per process before the measurement.  [default: 30, and those of 15 delays]")  # fmt: skip
@click.option("--measured", type=int, metavar="C", help="Measured copies per process.  [default: 3,000 or more in all]")
@declared_options(SimulateOptions, "interval", "interval_shape", "delay_shape", "destinations", "dependence")
@click.option("--engine", type=click.Choice(["auto", "model"]), default="auto", show_default=True,
              help="model: run the Python model even where a compiled form exists.")  # fmt: skip
@click.option("--verbose", is_flag=True, help="Also print the 99th percentile of latency, and processor time per copy.")
@json_option
def compare(
    names: tuple[str, ...], processes: str, delay: str, out: str, json_target: str | None, **options: Any
) -> int:
    """Compare the bytes, latency and memory of models, also your own.

    A MODEL is built-in or path.py:Class. Readings and parameters follow it after plus signs, as in sa+K=20 or
    ks+KS-10b. Every model gets the same sends and delays. Prints a table, and writes it with a figure into --out.

    Exit code 12: a model delivered too early or twice; 11: it never delivered a message; 3: the comparison was stopped.
    """
    from precede.checker.simulation.compare.report import LoadComparison, prepare_folder

    sizes = _parse_numbers("--processes", processes, int, "10,50")
    delays = _parse_numbers("--delay", delay, float, "0.1,1")
    comparison = LoadComparison(names, sizes, delays, **options)
    folder = parse_storage_path(out, "--out")
    if not isinstance(folder, Path):
        raise UsageError(f"--out {out}: `study compare` runs without Spark; name a local folder")
    prepare_folder(folder)
    probe_targets(json_target)
    with LoggedProgress() as progress:
        comparison.run(folder, progress.update)
    try:
        return report(comparison, None, json_target)
    finally:
        click.echo(f"written: {', '.join(map(str, comparison.write_files(folder)))}", err=json_target == STDOUT)


def _parse_numbers(option: str, text: str, parse: Callable[[str], Any], example: str) -> list[Any]:
    try:
        values = sorted({parse(word) for word in text.split(",")})
    except ValueError:
        raise UsageError(f"{option} {text!r}: write numbers with commas between them, such as {example}") from None
    if len(values) > MAX_VALUES:
        raise UsageError(f"{option}: give at most {MAX_VALUES} values")
    return values
