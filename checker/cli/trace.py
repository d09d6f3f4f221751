"""`precede trace`: show, draw, replay, validate or shrink a recorded run, or write it as a scenario."""

from __future__ import annotations

from pathlib import Path

import click

from precede.checker.core.programs import Program
from precede.checker.support.errors import UsageError
from precede.checker.support.files import require_writable, write_text
from .options import (
    STDOUT,
    Seconds,
    json_option,
    model_option,
    probe_targets,
    time_limit_option,
    trace_file,
    write_json,
)
from .programs import inputs, takes_program
from .result_output import report
from .trace_files import export, import_
from .trace_pages import gallery, html

EXPLORE_SECONDS = 20.0


@click.group()
def trace() -> None:
    """Show, draw, replay, validate or shrink a trace that `precede check --trace FILE` wrote."""


@trace.command()
@trace_file
@click.option("--differences", is_flag=True, help="Show only the variables that each step changed.")
@click.option("--process", type=int, metavar="P", help="Only the steps and states of one process.")
def show(file: Path, differences: bool, process: int | None) -> None:
    """Print a trace as text."""
    from precede.checker.core.trace import read_trace
    from precede.checker.core.trace.text import format_trace

    click.echo(format_trace(read_trace(file), differences=differences, process=process))


@trace.command()
@trace_file
@click.option("-o", "--output", required=True, metavar="x.svg", help="The SVG file to write; - is standard output.")
def draw(file: Path, output: str) -> None:
    """Draw a trace as a space-time diagram: one line per process, messages as arrows, waits as bars."""
    if output != STDOUT:
        if Path(output).suffix.lower() not in ("", ".svg"):
            raise UsageError(f"-o {output}: the diagram is SVG; name a file that ends in .svg")
        require_writable(Path(output), "-o")
    from precede.checker.core.diagram import draw_diagram
    from precede.checker.core.trace import read_trace

    svg = draw_diagram(read_trace(file))
    if output == STDOUT:
        click.echo(svg)
    else:
        write_text(Path(output), svg)


@takes_program()
@trace.command()
@trace_file
@model_option
@json_option
def replay(file: Path, model: str | Program | None, json_target: str | None) -> int:
    """Execute a trace again and say whether the model still does the same: 0 it does, 12 it does not.

    Code named in a trace file is never run by itself: a trace of your own model needs --model, and that of a
    program --program.
    """
    probe_targets(json_target)
    from precede.checker.core.trace import read_trace
    from precede.checker.core.trace.replay import replay

    outcome = replay(read_trace(file), model)
    write_json(json_target, outcome.as_json())
    if json_target != STDOUT:
        click.echo(outcome.explanation)
    return outcome.exit_code


@trace.command()
@trace_file
@time_limit_option
@json_option
def validate(file: Path, time_limit: float | None, json_target: str | None) -> int:
    """Let TLC check that the TLA+ specification allows a trace, state by state: 0 it does, 1 it does not.

    The trace is executed again; if the current model behaves differently, precede reports that and does not start TLC.
    """
    probe_targets(json_target)
    from precede.checker.core.model_calls import ModelCalls
    from precede.checker.core.trace import read_trace
    from precede.checker.core.trace.replay import load_trace_model, replay
    from precede.checker.support.progress import ProgressLine
    from precede.checker.tlc import require_specification
    from precede.checker.tlc.trace_validation import validate_trace

    trace = read_trace(file)
    require_specification(trace.model, (), trace.scenario)
    outcome = replay(trace)
    if not outcome.same:
        raise UsageError(f"{file} is not a run of the current model: {outcome.explanation}")
    with ProgressLine() as progress:
        found = validate_trace(
            ModelCalls(load_trace_model(trace), trace.bounds), trace.bounds, trace.schedule,
            time_limit=time_limit, on_progress=progress,
        )  # fmt: skip
    write_json(json_target, found.as_json())
    if json_target != STDOUT:
        click.echo(found.explanation)
    return found.exit_code


@takes_program()
@trace.command()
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
    from precede.checker.core.trace import read_trace
    from precede.checker.core.trace.replay import load_trace_model
    from precede.checker.search.directed.minimization import select_violated_property, shrink_trace
    from precede.checker.support.progress import ProgressLine

    trace = read_trace(file)
    loaded = load_trace_model(trace, model)
    item = select_violated_property(trace, loaded, property)
    with ProgressLine() as progress:
        result = shrink_trace(loaded, trace, item, explore_seconds=None if local else explore_limit, seconds=time_limit,
                              on_text=progress.update, on_progress=progress)  # fmt: skip
    return report(result, output, json_target)


@trace.command()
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
        require_writable(Path(output), "-o")
    from precede.checker.core.trace import read_trace
    from precede.checker.search.directed.scenario_check import require_reproduced
    from precede.checker.search.directed.scenario_export import format_scenario

    trace = read_trace(file)
    text = format_scenario(trace, "FILE" if output == STDOUT else output)
    require_reproduced(trace, text, model)
    if output == STDOUT:
        click.echo(text, nl=False)
    else:
        write_text(Path(output), text)


for command in (html, gallery, export, import_, inputs):
    trace.add_command(command)

for command in trace.commands.values():  # click would cut each summary off at the end of the line
    command.short_help = command.get_short_help_str(limit=200)
