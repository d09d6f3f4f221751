"""`precede study simulate` and `precede study throughput`: simulate one algorithm at a time, without Spark."""

from __future__ import annotations

from typing import Any, get_args

import click

from precede.checker.api.simulation import (
    DestinationCount,
    Load,
    Shape,
    SimulatedChannel,
    SimulateOptions,
    SimulationEngine,
    run_simulation,
)
from precede.checker.support.errors import ModelError, UsageError
from precede.checker.support.progress import ProgressLine
from . import completion
from .options import apply_options, json_option, probe_targets, write_json
from .programs import program_options
from .result_output import report

workload_options = apply_options(
    click.option("--interval", default=SimulateOptions.interval, show_default=True,
                 help="Mean time between sends, in seconds."),
    *(click.option(flag, type=click.Choice(get_args(Shape)), default=SimulateOptions.delay_shape, show_default=True)
      for flag in ("--interval-shape", "--delay-shape")),
    click.option("--destinations", type=click.Choice(get_args(DestinationCount)), default=SimulateOptions.destinations,
                 show_default=True, help="The distribution of the number of destinations of a multicast."),
    click.option("--dependence", type=float, metavar="SHARE",
                 help="Share of sends that depend on the latest event of their process (semantic order)."),
)  # fmt: skip


@click.command()
@click.option("--processes", default="10,20,30,40,50", show_default=True, metavar="N,N...", help="Process counts.")
@click.option("--deliveries", type=click.IntRange(min=100), default=20_000, show_default=True, metavar="D",
              help="The approximate number of deliveries in each run.")  # fmt: skip
@click.option("--algorithms", metavar="NAME,NAME...", help="The algorithms.  [default: all compiled ones]")
@json_option
def throughput(processes: str, deliveries: int, algorithms: str | None, json_target: str | None) -> None:
    """Measure the compiled algorithms: deliveries in a second of CPU time, by algorithm, load and size."""
    from precede.checker.core.report import format_table, make_console
    from precede.checker.simulation.kernels import KERNELS
    from precede.checker.simulation.throughput import measure_throughput, table_rows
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


simulate_options = apply_options(
    click.argument("model", shell_complete=completion.models),
    click.option("--engine", type=click.Choice(get_args(SimulationEngine)), default=SimulateOptions.engine,
                 show_default=True, help="The Python model, or its compiled kernel where it has one."),
    click.option("--processes", default=SimulateOptions.processes, show_default=True, metavar="N"),
    click.option("--load", type=click.Choice(get_args(Load)),
                 help="Whom messages address.  [default: multicast; for a program broadcast]"),
    click.option("--seed", default=SimulateOptions.seed, show_default=True, metavar="S"),
    click.option("--runs", default=SimulateOptions.runs, show_default=True, metavar="N",
                 help="Runs, with the seeds from --seed on."),
    click.option("--warmup", default=SimulateOptions.warmup, show_default=True, metavar="C",
                 help="Copies that each process receives before it is measured."),
    click.option("--measured", default=SimulateOptions.measured, show_default=True, metavar="C",
                 help="Copies that are measured."),
    click.option("--delay", default=SimulateOptions.delay, show_default=True, help="Mean delay, in seconds."),
    workload_options,
    click.option("--channel", type=click.Choice(get_args(SimulatedChannel)), default=SimulateOptions.channel,
                 show_default=True),
    click.option("--reading", "readings", multiple=True, shell_complete=completion.readings, metavar="ID",
                 help="A reading of the model; may be repeated."),
    click.option("--set", "settings", multiple=True, metavar="NAME=VALUE", help="A parameter, such as K=5."),
    json_option,
)  # fmt: skip


@program_options()
@click.command()
@simulate_options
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
