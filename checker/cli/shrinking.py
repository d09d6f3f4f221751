"""`precede trace shrink` and `precede trace scenario`: a violating run made smaller, or written as a script."""

from __future__ import annotations

from pathlib import Path

import click

from ..files import probe, write_text
from ..programs import Program
from .answer_output import report
from .options import (
    STDOUT,
    Seconds,
    json_option,
    model_option,
    probe_targets,
    time_limit_option,
    trace_file,
)
from .programs import takes_program

EXPLORE_SECONDS = 20.0


@takes_program()
@click.command()
@trace_file
@click.option("-o", "--output", required=True, metavar="OUT", help="The trace file to write.")
@model_option
@click.option("--property", "property", metavar="NAME",
              help="The property to keep violated, or path.py:name for your own.  "
                   "[default: that of the trace]")  # fmt: skip
@click.option("--explore-limit", type=Seconds(), default=EXPLORE_SECONDS, show_default=True, metavar="SECONDS",
              help="The time limit for each exploration of a smaller bound.")  # fmt: skip
@click.option("--local", is_flag=True, help="Only shrink this run; do not explore smaller bounds.")
@time_limit_option
@json_option
def shrink(
    file: Path,
    output: str,
    model: str | Program | None,
    property: str | None,
    explore_limit: float,
    local: bool,
    time_limit: float | None,
    json_target: str | None,
) -> int:
    """Make a violating run smaller, and keep it violating the same property.

    First, processes, sends, destinations and other events are removed or merged as long as the violation remains. Then
    all smaller runs are explored. The answer is "proved smallest" if none of them violates the property, and "locally
    minimal" if that search did not finish. Fewer processes count first, then fewer sends, then fewer steps; so the
    result may have more steps than the original.
    """
    probe_targets(json_target, output)
    from ..progress import ProgressLine
    from ..seeking.smallest import select_violated_property, shrink_trace
    from ..trace import read_trace
    from ..trace.replay import reload

    trace = read_trace(file)
    loaded = reload(trace, model)
    item = select_violated_property(trace, loaded, property)
    with ProgressLine() as progress:
        result = shrink_trace(loaded, trace, item, explore_seconds=None if local else explore_limit, seconds=time_limit,
                              on_text=progress.text, on_progress=progress)  # fmt: skip
    return report(result, output, json_target)


@click.command()
@trace_file
@click.option("-o", "--output", default=STDOUT, metavar="x.txt", help="The file to write.  [default: standard output]")
@model_option
def scenario(file: Path, output: str, model: str | None) -> None:
    """Write a trace as a scenario: its sends, and the order of its receipts.

    The scenario starts with a command that explores all its runs and shows the violation again. precede replays the run
    to make sure of that; if it fails, precede says why and writes nothing. For a trace of your own model, this check
    needs --model.
    """
    if output != STDOUT:
        probe(Path(output), "-o")
    from ..seeking.scenario_check import require_shown
    from ..seeking.scenario_text import scenario_of
    from ..trace import read_trace

    trace = read_trace(file)
    text = scenario_of(trace, "FILE" if output == STDOUT else output)
    require_shown(trace, text, model)
    if output == STDOUT:
        click.echo(text, nl=False)
    else:
        write_text(Path(output), text)
