"""`precede tlc`: cross-check a model with TLC, or with --all every run of tla/manifest.toml."""

from __future__ import annotations

from collections.abc import Sequence
from pathlib import Path
from typing import TYPE_CHECKING, Any

import click

from precede.checker.api.tlc_check import DEFAULT_DEPTH, TlcOptions, run_cross_check
from precede.checker.support.errors import UsageError
from precede.checker.support.progress import ProgressLine
from .options import (
    Size,
    apply_options,
    console_for,
    json_option,
    probe_targets,
    problem_options,
    time_limit_option,
    trace_option,
    write_json,
)
from .result_output import run_and_report

if TYPE_CHECKING:
    from precede.checker.tlc.manifest_runs import EntryResult

tlc_options = apply_options(
    problem_options,
    click.option("--generate", is_flag=True,
                 help="Generate the module from the Python model, as for every model that has none in tla/."),
    click.option("--spec", type=click.Path(path_type=Path), metavar="FILE", help="Use this TLA+ module of your own."),
    click.option("--write-spec", type=click.Path(path_type=Path), metavar="FOLDER",
                 help="Only write the generated module, its configuration and the modules it extends."),
    click.option("--all", is_flag=True, expose_value=False,
                 help="No MODEL, but all runs of tla/manifest.toml, or those named: see `precede tlc --all --help`."),
    click.option("--scenario", type=click.Path(path_type=Path), hidden=True),
    click.option("--workers", default=TlcOptions.workers, show_default=True, metavar="N",
                 help="TLC's worker threads; with one its counterexample is a shortest one. The bundled TLC checks "
                      "temporal properties with one."),
    click.option("--states", is_flag=True, help="Compare the two sets of states, one by one (small bounds)."),
    click.option("--temporal", is_flag=True,
                 help="Let TLC check the refinement of CausalMulticast, and liveness under fairness, as well."),
    click.option("--symmetry", is_flag=True,
                 help="Let TLC count states as one if they differ only by a renaming of processes."),
    click.option("--coverage", is_flag=True, help="Let TLC count how often each action is taken."),
    click.option("--simulate", type=int, metavar="N",
                 help="Let TLC take N random walks instead of exploring everything; nothing is compared."),
    click.option("--depth", type=int, metavar="D",
                 help=f"Steps of a random walk, at most.  [default: {DEFAULT_DEPTH}]"),
    click.option("--seed", type=int, metavar="S", help="Seed of --simulate.  [default: 0]"),
    time_limit_option,
    click.option("--memory-limit", type=Size(), metavar="SIZE", help="Java's heap, such as 2G."),
    trace_option,
    json_option,
)  # fmt: skip


class TlcCommand(click.Command):
    """The command `tlc`, which hands its arguments to `tlc_all` if they include --all."""

    def make_context(
        self, info_name: str | None, args: list[str], parent: click.Context | None = None, **extra: Any
    ) -> click.Context:
        """Parse the arguments for the command that they select."""
        if "--all" in args:
            rest = [argument for argument in args if argument != "--all"]
            return tlc_all.make_context(info_name, rest, parent, **extra)
        return super().make_context(info_name, args, parent, **extra)


@click.command(cls=TlcCommand)
@tlc_options
def tlc(trace_target: str | None, json_target: str | None, **values: Any) -> int:
    """Explore MODEL, let TLC check its TLA+ specification, and compare: verdict, states, transitions, depth.

    For a model of your own, path/to/file.py:Class, the specification is generated from its code. Then, and with --spec,
    the states are compared one by one, and --sends is 3 unless you give it.

    The exit code is that of `precede check`; 1 when the two disagree. Random walks (--simulate) are compared with
    nothing; a violation that one finds is executed by the Python model.
    """
    options = TlcOptions(trace=trace_target, **values)
    if options.write_spec is not None and json_target:
        raise UsageError("--write-spec runs nothing, so there is no result for --json")
    return run_and_report(run_cross_check, options, trace_target, json_target)


@click.command(name="tlc")
@click.argument("wanted", nargs=-1, metavar="[RUN|MODEL|SIZE]...")
@time_limit_option
@json_option
def tlc_all(wanted: tuple[str, ...], time_limit: float | None, json_target: str | None) -> int:
    """Let TLC do the runs of tla/manifest.toml, and compare verdict, states, transitions, depth and the length of
    counterexamples with the manifest and with precede.

    Arguments select runs by name, by model, or by size: small, large, fails. The time limit applies to each single
    run. Each run is shown as soon as it is decided; Ctrl-C ends at once. The exit code is 0 when all is as
    expected, 1 when something is not, 3 when a run is incomplete or missing.
    """
    probe_targets(json_target)
    from precede.checker.core.report import format_table
    from precede.checker.support.java import find_jar, find_java
    from precede.checker.tlc import manifest_runs
    from precede.checker.tlc.manifest import read_manifest

    runs = manifest_runs.select_runs(read_manifest(), wanted)
    find_java(), find_jar()
    outcomes: list[EntryResult] = []
    interrupted = ""
    out = console_for(json_target)
    columns = manifest_runs.compute_column_widths(runs)

    def print_row(cells: Sequence[str]) -> None:
        out.print(format_table([cells], right=manifest_runs.NUMERIC_COLUMNS, widths=columns)[0])
        out.file.flush()  # into a pipe or a file as well

    print_row(manifest_runs.COLUMN_TITLES)
    try:
        for number, run in enumerate(runs, 1):
            with ProgressLine() as progress:
                progress.update(f"{number} of {len(runs)}: {run.name}")
                outcomes.append(manifest_runs.run_entry(run, time_limit))
            print_row(manifest_runs.format_row(outcomes[-1]))
    except KeyboardInterrupt:
        interrupted = f"; interrupted in {run.name}"
    finally:  # report the finished runs in any case
        unexpected = sum(bool(outcome.differences) for outcome in outcomes)
        done = f"{len(outcomes)} of {len(runs)} runs done, {len(outcomes) - unexpected} as expected"
        out.print(f"\n{done}{interrupted}")
        write_json(json_target, manifest_runs.runs_json(outcomes))
    return manifest_runs.exit_code(outcomes, len(runs))
