"""`precede study`: simulate algorithms under load, to measure what their control information costs at scale.

There is a subcommand for each of `STUDIES`, which repeats the experiments of a paper on Spark; `claims`, `plots` and
`columns` are about its stored results. `simulate`, `throughput` and `compare` need no Spark.
"""

from typing import Any

import click

from precede.checker.api.cost_comparison import CostOptions, plan_cost_comparison
from precede.checker.api.paper_study import StudyOptions, run_study, study_claims
from precede.checker.api.simulation import SimulateOptions, run_simulation
from precede.checker.api.throughput import ThroughputOptions, run_throughput
from precede.checker.spark.storage import parse_storage_path
from precede.checker.support.outputs import STDOUT
from precede.checker.support.progress import LoggedProgress, ProgressLine
from ..common import completion
from ..common.declared_options import declared_option, declared_options
from ..common.options import json_option, model_argument, require_command_outputs
from ..common.program_options import program_options
from ..common.result_output import report, run_and_report

STUDIES = {
    "jang": "Repeat the study of Jang et al., Section 6.2: RST, PRS and Jang, Figures 2 and 3, and its claims.",
    "prs": "Check the claims of Jang et al. for sixteen forms of PRS (readings PRS-2 to PRS-4, without PRS-2c).",
    "sa": "Answer the open questions of Sanchez and Alvarez: extra messages, bytes, thresholds, time lost.",
    "gk": "Measure what the semantic order of Gambhire and Kshemkalyani gains over causal order.",
    "ks": "Measure the overhead of Kshemkalyani and Singhal as a fraction of RST's, and for many processes.",
}
"""The help of each study. RST, PRS and KS are published algorithms, named by the initials of their authors."""


@click.group()
def study() -> None:
    """Simulate algorithms under load: the studies of the papers, their figures and claims.

    A study consists of points. A point is one algorithm with its parameters and a random workload. Spark runs the
    points and stores each finished one in DIR/points (Parquet; `precede study columns` lists the columns). After an
    interruption, the same command resumes the study.
    """


JANG_FULL_HELP = "Use the paper's size: scale 1, five seeds. Our variations run at scale 0.05 with three seeds."


def _build_study_command(name: str) -> click.Command:
    is_jang = name == "jang"  # only that study varies its paper's loads, so only it has --base-only

    @click.command(name, help=STUDIES[name])
    @declared_option(StudyOptions, "out")
    @declared_option(StudyOptions, "full", **{"help": JANG_FULL_HELP} if is_jang else {})
    @declared_options(StudyOptions, without=("out", "full") if is_jang else ("out", "full", "base_only"))
    def run(**values: Any) -> int:
        return _run_study(StudyOptions(name=name, **values))

    return run


for _name in STUDIES:
    study.add_command(_build_study_command(_name))


def _run_study(options: StudyOptions) -> int:
    """Run the missing points of a study, then print its results and draw its figures."""
    with LoggedProgress(quiet_seconds=0) as progress:
        results, points, ran = run_study(options, progress, click.echo)
    out = results.folder
    click.echo(f"{points} points, {ran} of them run now, {points - ran} kept from before: {out}/points")
    report(results)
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
    require_command_outputs()
    return report(study_claims(directory), json_target=json_target)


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
@declared_options(ThroughputOptions)
@json_option
def throughput(json_target: str | None, **values: Any) -> int:
    """Measure the compiled algorithms: deliveries in a second of CPU time, by algorithm, load and size."""
    return run_and_report(run_throughput, ThroughputOptions(**values), json_target=json_target, line=LoggedProgress)


@program_options()
@study.command()
@model_argument
@declared_options(SimulateOptions, without=("program", "answer_limit"))
@json_option
def simulate(json_target: str | None, **values: Any) -> int:
    """Simulate MODEL, built-in or path.py:Class, or a program under a workload.

    Counts violations of causal order, duplicates and messages that never came, and measures sizes and waits. The exit
    code is 12 after an early or repeated delivery, and 11 after a missing one.
    """
    options = SimulateOptions(**values)
    require_command_outputs()
    with LoggedProgress() as progress:
        result = run_simulation(options, progress)
    report(result, json_target=json_target)
    return result.exit_code


@study.command()
@click.argument("names", metavar="MODEL...", nargs=-1, required=True, shell_complete=completion.models)
@declared_options(CostOptions)
@json_option
def compare(json_target: str | None, **values: Any) -> int:
    """Compare the bytes, latency and memory of models, also your own.

    A MODEL is built-in or path.py:Class. Readings and parameters follow it after plus signs, as in sa+K=20 or
    ks+KS-10b. Every model gets the same sends and delays. Prints a table, and writes it with a figure into --out.

    Exit code 12: a model delivered too early or twice; 11: it never delivered a message; 3: the table is incomplete.
    """
    options = CostOptions(**values)
    comparison, folder = plan_cost_comparison(options), options.locate_folder()
    require_command_outputs()  # after the plan, which makes the folder
    with LoggedProgress(quiet_seconds=0) as progress:
        comparison.run(folder, progress.update, options.choose_runner())
    try:
        return report(comparison, json_target=json_target)
    finally:
        files = ", ".join(map(str, comparison.write_files(folder)))
        kept = f"nothing written: {folder} keeps the figure and the table of an earlier comparison"
        click.echo(f"written: {files}" if files else kept, err=json_target == STDOUT)
