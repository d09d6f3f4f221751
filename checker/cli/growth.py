"""`precede growth`, the hidden command behind `bench --sends FROM..TO`: states and time as the bound grows."""

from __future__ import annotations

from typing import TYPE_CHECKING

import click

from precede.checker.core.bounds import CHANNELS, DESTS, Bounds
from precede.checker.support.errors import HOLDS, UsageError
from . import completion
from .options import Seconds, console_for, json_option, probe_targets, write_json

if TYPE_CHECKING:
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
              help="Seconds for one bound.")  # fmt: skip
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

    An engine that does not finish a bound within the time limit is not asked about larger ones. One that does not apply
    to the model says so in its row. Kernels are compiled before a run is measured.
    """
    probe_targets(json_target)
    if first > sends:
        raise UsageError(f"--from {first}: --sends {sends} leaves nothing to measure")
    from precede.checker.analyses.benchmark import ChildFailed
    from precede.checker.analyses.growth import ENGINES, measure_growth
    from precede.checker.core.loading import load_model
    from precede.checker.support.progress import ProgressLine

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
        time = "of the whole process" if rounds == 1 else f"of the whole process, the median of {rounds} in turns"
        out.print(f"  objects: local states of histories, global states of the others; time: {time}")
        if any(row.engine == "states" for row in rows):
            out.print("  factor: how many times as fast as the state engine")
    finally:
        write_json(json_target, as_json(model, readings, bounds, rows, rounds))
