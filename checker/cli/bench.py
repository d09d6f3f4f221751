"""`precede bench`: time precede, TLC and SPIN on the same problem."""

from __future__ import annotations

import re
from typing import TYPE_CHECKING

import click

from precede.checker.core.bounds import DESTS, Bounds
from precede.checker.support.errors import EnvironmentProblem, UsageError
from . import completion
from .growth import growth
from .modes import forward_to, refuse_outside
from .options import console_for, json_option, probe_targets, write_json

if TYPE_CHECKING:
    from precede.checker.analyses.benchmark import Measurement


RANGE_OPTIONS = ("rounds", "channel", "readings", "engines", "time_limit")


@click.command(params=[option for option in growth.params if option.name in RANGE_OPTIONS])
@click.argument("models", nargs=-1, metavar="[MODEL]...", shell_complete=completion.models)
@click.option("--processes", type=int, default=3, show_default=True, metavar="N", help="Number of processes.")
@click.option("--sends", "sends_text", default="5", show_default=True, metavar="T|FROM..TO",
              help="The most sends in a run, or a range such as 1..5 to see how the time grows.")  # fmt: skip
@click.option(
    "--dests",
    type=click.Choice(DESTS),
    help="Whom a message may address.  [default: the widest that all the models support]",
)
@click.option(
    "--workers", type=click.IntRange(min=1), default=2, show_default=True, metavar="N", help="TLC's worker threads."
)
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
    refuse_outside("a range of sends, such as --sends 1..5", *range_options)
    try:
        sends = int(sends_text)
    except ValueError:
        raise UsageError(f"--sends {sends_text}: write a number such as 5, or a range such as 1..5") from None
    probe_targets(json_target)
    from precede.checker.analyses import spin
    from precede.checker.analyses.benchmark import measure_precede, measure_tlc
    from precede.checker.analyses.comparison import common_channel, common_load
    from precede.checker.core.loading import load_model
    from precede.checker.support.progress import ProgressLine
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
        out.print(
            f"{describe_bounds(bounds)}; {', '.join(f'{key} {value}' for key, value in describe_machine().items())}\n"
        )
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
