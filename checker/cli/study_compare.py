"""`precede study compare`: simulate several models under the same workloads, and compare their costs."""

from __future__ import annotations

import sys
import time
from collections.abc import Callable
from pathlib import Path
from typing import Any, get_args

import click

from precede.checker.api.simulation import Load
from precede.checker.spark.storage import parse_storage_path
from precede.checker.support.errors import UsageError
from precede.checker.support.progress import ProgressLine
from . import completion
from .options import STDOUT, json_option, probe_targets
from .result_output import report
from .study_single import workload_options

MAX_VALUES = 12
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


@click.command()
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
@workload_options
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

    \b
    precede study compare mine.py:Mine ks --processes 10,50 --delay 0.1,1 --seeds 5

    Exit code 12: a model delivered too early or twice; 11: it never delivered a message; 3: the comparison was stopped.
    """
    from precede.checker.simulation.compare.report import LoadComparison, prepare_folder

    sizes, delays = (
        _parse_numbers("--processes", processes, int, "10,50"),
        _parse_numbers("--delay", delay, float, "0.1,1"),
    )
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
