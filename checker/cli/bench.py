"""`precede bench`: time precede, TLC and SPIN on the same problem.

With a range of sends it runs the hidden command `growth`, which measures states and time as the bound grows.
"""

from __future__ import annotations

import re
from typing import TYPE_CHECKING

import click

from precede.checker.core.bounds import CHANNELS, DESTS, Bounds
from precede.checker.support.errors import HOLDS, EnvironmentProblem, UsageError
from precede.checker.support.progress import ProgressLine
from . import completion
from .modes import forward_to, reject_options
from .options import Seconds, console_for, json_option, probe_targets, write_json

if TYPE_CHECKING:
    from precede.checker.analyses.benchmark import Measurement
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
    from precede.checker.core.report import describe_bounds, format_table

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


RANGE_OPTIONS = ("rounds", "channel", "readings", "engines", "time_limit")


@click.command(params=[option for option in growth.params if option.name in RANGE_OPTIONS])
@click.argument("models", nargs=-1, metavar="[MODEL]...", shell_complete=completion.models)
@click.option("--processes", type=int, default=3, show_default=True, metavar="N", help="Number of processes.")
@click.option("--sends", "sends_text", default="5", show_default=True, metavar="T|FROM..TO",
              help="The most sends in a run, or a range such as 1..5 to see how the time grows.")  # fmt: skip
@click.option("--dests", type=click.Choice(DESTS), help="Whom a message may address.  [default: the widest in common]")
@click.option("--workers", type=click.IntRange(min=1), default=2, show_default=True, metavar="N", help="TLC's threads.")
@click.option("--against", type=click.Choice(["tlc", "spin"], case_sensitive=False), multiple=True,
              help="Compare only with this tool.  [default: TLC, and SPIN where it is installed]")  # fmt: skip
@json_option
def bench(
    models: tuple[str, ...], processes: int, sends_text: str, dests: str | None, workers: int, json_target: str | None,
    against: tuple[str, ...], **range_options: object,
) -> int:  # fmt: skip
    """Time precede, TLC and SPIN on the same problem, or the engines on growing bounds.

    MODEL is one or several built-in names; ks when none is given. At the default bound TLC takes many minutes for each.
    SPIN needs gcc, and is measured for ks and rst.

    With a range of sends, each engine explores one model at each bound, until it exceeds the time limit. The options
    --rounds, --channel, --reading, --engine and --time-limit need a range.
    """
    if ends := re.fullmatch(r"([1-9][0-9]{0,8})(?:\.\.|-|:)([0-9]{1,9})", sends_text):
        first, last = int(ends[1]), int(ends[2])
        if len(models) > 1 or first > last:
            raise UsageError(f"--sends {sends_text}: a range goes from fewer sends to more, and takes one model")
        model = models[0] if models else "ks"
        return forward_to(growth, "a range of sends", ("models", "sends_text"), model=model, first=first, sends=last)
    reject_options("a range of sends, such as --sends 1..5", *range_options)
    try:
        sends = int(sends_text)
    except ValueError:
        raise UsageError(f"--sends {sends_text}: write a number such as 5, or a range such as 1..5") from None
    probe_targets(json_target)
    from precede.checker.analyses import spin
    from precede.checker.analyses.benchmark import measure_precede, measure_tlc
    from precede.checker.analyses.comparison import common_channel, common_load
    from precede.checker.core.loading import load_model
    from precede.checker.tlc import require_expressible, require_specification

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
    try:
        with ProgressLine() as progress:
            for model in models:
                progress.update(f"precede check {model}")
                measurement = measure_precede(model, bounds)
                measurements.append(measurement)
                if with_tlc:
                    measurements.append(measure_tlc(model, bounds, workers, progress))
                if model in with_spin:
                    progress.update(f"SPIN on {model}")
                    measurements.append(spin.measure_spin(measurement, bounds))
    finally:  # what was measured before an interrupt or a failure is not lost
        if measurements:
            _print_measurements(measurements, bounds, json_target, notes)
    return 0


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


def _print_measurements(
    measurements: list[Measurement], bounds: Bounds, json_target: str | None, notes: list[str]
) -> None:
    """Print the table, unless JSON goes to standard output, and write the JSON."""
    from precede.checker.analyses.benchmark import as_json, describe_machine, table_rows
    from precede.checker.core.report import describe_bounds, format_table

    out = console_for(json_target)
    try:
        machine = ", ".join(f"{key} {value}" for key, value in describe_machine().items())
        out.print(f"{describe_bounds(bounds)}; {machine}\n")
        for line in format_table(table_rows(measurements), right=range(2, 9)):
            out.print(line)
        out.print(
            "  seconds: wall clock of the whole process; bytes/state: peak memory above that of 2 processes, 1 send"
        )
        for m in measurements:
            if m.compile_seconds is not None:
                out.print(f"  SPIN uses one core, and took another {m.compile_seconds:.1f} s to compile {m.model}")
        for note in notes:
            out.print(f"  {note}")
    finally:
        write_json(json_target, as_json(measurements, bounds))
