"""`precede bench`: run the benchmark suite, or time precede, TLC and SPIN on the same problem.

With a range of sends it runs the hidden command `growth`, which measures states and time as the bound grows.
"""

from __future__ import annotations

import re
import shlex
import shutil
from contextlib import suppress
from pathlib import Path
from typing import TYPE_CHECKING

import click

from precede.checker.core.bounds import CHANNELS, DESTS, Bounds
from precede.checker.support.errors import HOLDS, EnvironmentProblem, UsageError
from precede.checker.support.progress import ProgressLine
from ..common import completion
from ..common.declared_options import Seconds
from ..common.modes import forward_to, given_parameters, reject_options
from ..common.options import console_for, json_option, probe_targets, write_json
from .bench_audit import bench_audit

if TYPE_CHECKING:
    from precede.checker.analyses.benchmark import Measurement, Timing
    from precede.checker.analyses.growth import GrowthRow


@click.command(hidden=True)
@click.argument("model", shell_complete=completion.models)
@click.option("--processes", type=int, default=3, show_default=True, metavar="N", help="Number of processes.")
@click.option("--sends", type=int, default=4, show_default=True, metavar="T", help="The largest bound on sends.")
@click.option("--from", "first", type=click.IntRange(min=1), default=1, show_default=True, metavar="T",
              help="The smallest bound on sends.")  # fmt: skip
@click.option("--rounds", type=click.IntRange(min=1), default=1, show_default=True, metavar="R",
              help="Measure R times, alternating the engines, and report the median time.")  # fmt: skip
@click.option("--dests", type=click.Choice(DESTS),
              help="Whom a message may address.  [default: the widest that the model supports]")  # fmt: skip
@click.option("--channel", type=click.Choice(CHANNELS),
              help="What the channels promise.  [default: the weakest that the model is made for]")  # fmt: skip
@click.option("--reading", "readings", multiple=True, shell_complete=completion.readings, metavar="ID",
              help="A reading of the model; may be repeated.")  # fmt: skip
@click.option("--engine", "engines", multiple=True,
              type=click.Choice(["histories", "histories by symmetry", "states", "tlc"]),
              help="An engine to be measured; may be repeated.  [default: all but tlc]")  # fmt: skip
@click.option("--time-limit", type=Seconds(), default=60.0, show_default=True, metavar="SECONDS",
              help="The time limit for one engine at one bound.")  # fmt: skip
@json_option
def growth(
    model: str,
    processes: int,
    sends: int,
    first: int,
    rounds: int,
    dests: str | None,
    channel: str | None,
    readings: tuple[str, ...],
    engines: tuple[str, ...],
    time_limit: float,
    json_target: str | None,
) -> int:
    """Measure the engines on MODEL with more and more sends, each in a process of its own.

    An engine that does not finish a bound within the time limit is skipped for larger ones. One that does not apply to
    the model says so in its row. Kernels are compiled before a run is measured.
    """
    probe_targets(json_target)
    if first > sends:
        raise UsageError(f"--from {first}: --sends {sends} leaves nothing to measure")
    from precede.checker.analyses.benchmark import ChildFailed
    from precede.checker.analyses.growth import ENGINES, measure_growth
    from precede.checker.core.loading import load_model

    loaded = load_model(model, readings).model
    bounds = Bounds(processes=processes, sends=sends, dests=dests or loaded.load, channel=channel or loaded.channel)
    rows: list[GrowthRow] = []
    try:
        with ProgressLine() as progress:
            selected = engines or ENGINES[:-1]
            for row in measure_growth(model, readings, bounds, selected, time_limit, progress.update, first, rounds):
                rows.append(row)
    finally:  # what was measured before an interrupt is not lost
        if any(row.exit_code == HOLDS for row in rows):
            _print_rows(model, readings, bounds, rows, rounds, json_target)
    failed = next((row for row in rows if row.verdict == "failed"), None)
    if all(row.exit_code != HOLDS for row in rows):  # there is no table
        worst = failed or rows[0]
        raise ChildFailed(str(worst.note), worst.exit_code)
    return failed.exit_code if failed else HOLDS


def _print_rows(
    model: str, readings: tuple[str, ...], bounds: Bounds, rows: list[GrowthRow], rounds: int, json_target: str | None
) -> None:
    """Print the table, unless JSON goes to standard output, and write the JSON."""
    from precede.checker.analyses.growth import as_json, table_rows
    from precede.checker.core.limits import counted
    from precede.checker.render.report import describe_bounds, format_table

    out = console_for(json_target)
    try:
        out.print(f"{model}: {describe_bounds(bounds)}\n")
        for line in format_table(table_rows(rows), right=(0, 3, 4, 5, 6, 7, 8)):
            out.print(line)
        for row in rows:
            if row.note is not None:
                out.print(f"  {row.engine}, {row.verdict} with {counted(row.sends, 'send')}: {row.note}", markup=False)
        time = "of the whole process" if rounds == 1 else f"of the whole process, the median of {rounds} rounds"
        out.print(f"  objects: local states of histories, global states of the others; time: {time}")
        if any(row.engine == "states" for row in rows):
            out.print("  factor: how many times as fast as the state engine")
    finally:
        write_json(json_target, as_json(model, readings, bounds, rows, rounds))


RANGE_OPTIONS = ("channel", "readings", "engines")
PROBLEM_OPTIONS = ("models", "processes", "sends_text", "dests", "against")
"""Giving one of these asks for one comparison, and not for the suite."""


@click.command(params=[*(option for option in growth.params if option.name in RANGE_OPTIONS), *bench_audit.params])
@click.argument("models", nargs=-1, metavar="[MODEL]...", shell_complete=completion.models)
@click.option("--processes", type=int, default=3, show_default=True, metavar="N", help="Number of processes.")
@click.option("--sends", "sends_text", default="5", show_default=True, metavar="T|FROM..TO",
              help="The most sends in a run, or a range such as 1..5 to see how the time grows.")  # fmt: skip
@click.option("--dests", type=click.Choice(DESTS), help="Whom a message may address.  [default: the widest in common]")
@click.option("--workers", type=click.IntRange(min=1), default=2, show_default=True, metavar="N",
              help="The cores for TLC, and for precede where it is compared with TLC or SPIN.")  # fmt: skip
@click.option("--against", type=click.Choice(["tlc", "spin"], case_sensitive=False), multiple=True,
              help="Compare only with this tool.  [default: TLC, and SPIN where it is installed]")  # fmt: skip
@click.option("--case", "cases", multiple=True, metavar="NAME",
              help="Run only this case of the suite; may be repeated.")  # fmt: skip
@click.option("--baseline", metavar="COMMAND",
              help="Pair the suite's cases with another installation, such as old/.venv/bin/precede.")  # fmt: skip
@click.option("--runtime", is_flag=True, help="Measure precede.runtime instead: deliveries per CPU second, and bytes.")
@click.option("--rounds", type=click.IntRange(min=1), default=1, show_default=True, metavar="R",
              help="Measure R times, alternating the tools, and report the median time.")  # fmt: skip
@click.option("--time-limit", type=Seconds(), default=60.0, show_default=True, metavar="SECONDS",
              help="The time limit for one run of precede or TLC.")  # fmt: skip
@json_option
def bench(
    models: tuple[str, ...], processes: int, sends_text: str, dests: str | None, workers: int, json_target: str | None,
    against: tuple[str, ...], cases: tuple[str, ...], baseline: str | None, rounds: int, time_limit: float,
    audit_case: str | None, sizes: tuple[str, ...], master: str | None, runtime: bool, **range_options: object,
) -> int:  # fmt: skip
    """Run the benchmark suite, time precede, TLC and SPIN on one problem, or time the engines on growing bounds.

    Without a model or a bound, it runs the suite, and then compares the tools on ks. The suite's cases are own-model,
    four-processes, rst, ks, six-sends, losses, acknowledgements, program, crashes, echo, echo-loop, echo-acks,
    echo-both, echo-merged and first-check.

    MODEL is one or several built-in names. At the default bound TLC takes many minutes for each. SPIN needs gcc, and is
    measured for ks and rst.

    With a range of sends, each engine explores one model at each bound, until it exceeds the time limit. The options
    --channel, --reading and --engine need a range; --rounds and --time-limit need a range or the suite.

    With --audit, it writes a log with planted violations into the temporary folder, and audits it on Spark.
    """
    if audit_case:
        return forward_to(bench_audit, "--audit", ())
    reject_options("--audit", "sizes", "master")
    if runtime:
        from .runtime_bench import bench_runtime

        others = ("processes", "sends_text", "dests", "workers", "against", "cases", "baseline", "time_limit")
        reject_options("the checker's benchmarks, without --runtime", *others, *range_options)
        probe_targets(json_target)
        return bench_runtime(models, rounds, json_target)
    if ends := re.fullmatch(r"([1-9][0-9]{0,8})(?:\.\.|-|:)([0-9]{1,9})", sends_text):
        first, last = int(ends[1]), int(ends[2])
        if len(models) > 1 or first > last:
            raise UsageError(f"--sends {sends_text}: a range goes from fewer sends to more, and takes one model")
        model = models[0] if models else "ks"
        return forward_to(growth, "a range of sends", ("models", "sends_text"), model=model, first=first, sends=last)
    reject_options("a range of sends, such as --sends 1..5", *range_options)
    if is_one_problem := any(name in given_parameters() for name in PROBLEM_OPTIONS):
        reject_options("the suite, which takes no model or bound", "cases", "baseline")
        reject_options("a range of sends, such as --sends 1..5, or the suite", "rounds", "time_limit")
    try:
        sends = int(sends_text)
    except ValueError:
        raise UsageError(f"--sends {sends_text}: write a number such as 5, or a range such as 1..5") from None
    probe_targets(json_target)
    from precede.checker.analyses import spin
    from precede.checker.analyses.benchmark import as_json, measure_default_engine, measure_precede, measure_tlc
    from precede.checker.analyses.benchmark_suite import CASES, Suite
    from precede.checker.analyses.comparison import common_channel, common_load
    from precede.checker.core.loading import load_model
    from precede.checker.tlc import require_expressible, require_specification

    for name in set(cases) - CASES.keys():
        raise UsageError(f"--case {name}: the cases are {', '.join(CASES)}")
    suite = Suite(rounds, time_limit, workers, _parse_baseline(baseline))
    models = models or ("ks",)
    loaded_models = [load_model(model) for model in models]
    channel = common_channel(*loaded_models)
    bounds = Bounds(processes=processes, sends=sends, dests=dests or common_load(*loaded_models), channel=channel)
    with_tlc = not against or "tlc" in against
    for loaded in loaded_models if with_tlc else ():
        require_specification(loaded.name, ())
        require_expressible(loaded.name, loaded.readings, bounds)
    with_spin, notes = _select_spin_models(models, bounds, against)
    measurements: list[Measurement] = []
    timings: list[Timing] = []
    defaults: list[Timing] = []
    try:
        with ProgressLine() as progress:
            suite.on_text = progress.update
            for name in () if is_one_problem else dict.fromkeys(cases or CASES):
                timings += suite.measure(name)
            for model in () if cases else models:
                progress.update(f"precede check {model}")
                measurement = measure_precede(model, bounds, workers)
                measurements.append(measurement)
                defaults.append(measure_default_engine(model, bounds, workers))
                if with_tlc:
                    measurements.append(measure_tlc(model, bounds, workers, progress))
                if model in with_spin:
                    progress.update(f"SPIN on {model}")
                    measurements.append(spin.measure_spin(measurement, bounds))
    finally:  # what was measured before an interrupt or a failure is not lost
        if measurements or timings:
            try:
                _print_suite(timings, rounds, json_target)
                _print_measurements(measurements, defaults, bounds, json_target, notes)
            finally:
                write_json(json_target, as_json(measurements, bounds, timings + defaults))
    return 0


def _parse_baseline(text: str | None) -> list[str]:
    """Return the command with an absolute path, as cases run in other folders. Raises UsageError if it is not found."""
    if text is None:
        return []
    with suppress(ValueError):  # unbalanced quotes, or no word at all
        program, *arguments = [text] if shutil.which(text) else shlex.split(text)
        if path := shutil.which(program):
            return [str(Path(path).absolute()), *arguments]
    raise UsageError(f"--baseline {text}: there is no such command")


def _select_spin_models(
    models: tuple[str, ...], bounds: Bounds, against: tuple[str, ...]
) -> tuple[list[str], list[str]]:
    """Return the models that SPIN can be measured on, and a note on each other model.

    With `--against spin`, such another model raises UsageError or EnvironmentProblem.
    """
    from precede.checker.analyses import spin

    measured, notes = [], []
    for model in models if not against or "spin" in against else ():
        unsupported = spin.explain_unsupported(model, bounds)
        reason = unsupported or spin.find_missing_program()
        if reason is None:
            measured.append(model)
        elif against:
            raise (UsageError if unsupported else EnvironmentProblem)(f"--against spin: {reason}")
        else:
            notes.append(f"SPIN was not measured for {model}: {reason}")
    return measured, notes


def _describe_machine() -> str:
    from precede.checker.analyses.benchmark import describe_machine

    return ", ".join(f"{key} {value}" for key, value in describe_machine().items() if value != "unused")


def _print_suite(timings: list[Timing], rounds: int, json_target: str | None) -> None:
    """Print the suite's table, if it has rows and JSON does not go to standard output."""
    from precede.checker.analyses.benchmark_suite import CASES, table_rows
    from precede.checker.render.report import format_table

    if not timings:
        return
    out = console_for(json_target)
    out.print(f"{_describe_machine()}\n")
    for line in format_table(table_rows(timings), right=range(3, 7)):
        out.print(line)
    out.print(f"\n  seconds: wall clock of the whole process{f', the median of {rounds} rounds' if rounds > 1 else ''}")
    out.print("  ratio: a tool's time divided by that of precede; peak memory: of the largest process")
    for t in timings:
        if t.tool == "precede":
            first_use = ", without compiled kernels" if CASES[t.case].first_use else ""
            out.print(f"  {t.case}: precede check {CASES[t.case].arguments}{first_use}", markup=False)
        if t.note:
            out.print(f"    {t.tool}: {t.note}", markup=False)
    out.print()


def _print_measurements(
    measurements: list[Measurement], defaults: list[Timing], bounds: Bounds, json_target: str | None, notes: list[str]
) -> None:
    """Print the comparison's table, if it has rows and JSON does not go to standard output."""
    from precede.checker.analyses.benchmark import table_rows
    from precede.checker.render.report import describe_bounds, format_table

    if not measurements:
        return
    out = console_for(json_target)
    out.print(f"{describe_bounds(bounds)}; {_describe_machine()}\n")
    for line in format_table(table_rows(measurements, defaults), right=range(2, 9)):
        out.print(line)
    out.print("  precede: --engine states; the default engine answers the same question, often from fewer states")
    out.print("  seconds: wall clock of the whole process; bytes/state: peak memory above that of 2 processes, 1 send")
    for m in measurements:
        if m.compile_seconds is not None:
            out.print(f"  SPIN uses one core, and took another {m.compile_seconds:.1f} s to compile {m.model}")
    for note in notes:
        out.print(f"  {note}")
