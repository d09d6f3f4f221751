"""`precede trace`: the group of subcommands for recorded runs, and those that show, replay, validate or shrink one.

The others are in `trace_formats` and `trace_pages`. A file holds a `Trace`, the run of a model, a program or replicas;
or a `TlaTrace`, the run of any TLA+ specification. Imports are late, so that the command line starts quickly.
"""

from pathlib import Path
from typing import TYPE_CHECKING, Any

import click

from precede.checker.api.shrinking import ShrinkOptions, run_shrink
from precede.checker.api.trace_replay import load_trace, run_regression_test, run_replay, run_validation
from precede.checker.core.trace import Trace
from precede.checker.programs import Program
from precede.checker.support.errors import ModelError, UsageError
from precede.checker.support.hooks import before_first_file
from precede.checker.support.output_kinds import TRACE
from precede.checker.support.outputs import Output
from precede.checker.support.progress import LoggedProgress, ProgressLine
from ..common.declared_options import declared_options
from ..common.options import (
    ascii_option,
    console_for,
    json_option,
    model_option,
    reject_options,
    require_command_outputs,
    time_limit_option,
    trace_file,
)
from ..common.program_options import takes_program
from ..common.result_output import print_frames, report, run_and_report
from ..common.trace_input import message_options, read_with_hints
from ..help.guesses import GuessingGroup
from .programs import inputs
from .trace_formats import draw, export, import_, scenario
from .trace_pages import examples, gallery, html

if TYPE_CHECKING:
    from rich.text import Text


@click.group(cls=GuessingGroup)
def trace() -> None:
    """Show, draw, replay, validate or shrink a trace that `precede check` or `precede tlc` wrote with --trace."""


@trace.command()
@trace_file
@click.option("-v", "--verbose", is_flag=True, help="Show whole states, the initial ones too, and default readings.")
@click.option("--differences", is_flag=True, help="With --verbose: still show only what each step changed.")
@click.option("--process", metavar="P", help="Only the steps and states of one process.")
@click.option("--step", type=int, metavar="N", help="List the lines that the model ran in this step; 0 is the start.")
@click.option("--model", metavar="FILE:CLASS", help="With --step: your own model, if the trace lacks its lines.")
@message_options
@ascii_option
def show(
    file: Path,
    verbose: bool,
    differences: bool,
    process: str | None,
    step: int | None,
    model: str | None,
    **hints: str | None,
) -> None:
    """Print a trace: its diagram, and what each step changed.

    With --step, list one step as it ran: each line of the model, with what it assigned and how its tests ended.
    For a TLA+ specification, these are the step's conditions and assignments.
    """
    from precede.checker.render.run_report import trace_lines
    from precede.checker.tlc.traces import trace_text

    trace, out = read_with_hints(file, hints), console_for(None)
    if step is None:
        reject_options("--step", "model")
    elif verbose or differences:
        raise UsageError("--step lists all lines of one step, and goes with neither --verbose nor --differences")
    if isinstance(trace, Trace):
        try:
            number = None if process is None else int(process)
        except ValueError:
            raise UsageError(f"--process {process}: give the number of a process") from None
        lines = (
            trace_lines(trace, verbose, differences, number) if step is None else _list_step(trace, step, number, model)
        )
    elif step is None:
        lines = trace_text.trace_lines(trace, verbose, differences, process, str(file))
    elif process is not None or model is not None:
        raise UsageError("for a TLA+ specification, --step goes with neither --process nor --model")
    else:
        lines = trace_text.step_lines(trace, step)
    for line in lines:
        out.print(line)


def _list_step(trace: Trace, step: int, process: int | None, model: str | None) -> list[Text]:
    from precede.checker.core.explanation.step_listing import list_step
    from precede.checker.render.step_listing import step_lines

    return step_lines(trace, step, list_step(trace, step, model, process))


@takes_program()
@trace.command()
@trace_file
@model_option
@click.option(
    "--expect-fixed",
    is_flag=True,
    help="For CI: exit with 12 while the violation recurs, with 0 once it is gone, and with 3 if the run cannot tell.",
)
@click.option(
    "--pdb",
    is_flag=True,
    help="Stop in Python's debugger, or that of PYTHONBREAKPOINT, at the model's first line in the last step.",
)
@click.option("--step", type=int, metavar="N", help="With --pdb: stop in this step; 0 is the start.")
@json_option
def replay(
    file: Path, model: str | Program | None, expect_fixed: bool, pdb: bool, step: int | None, json_target: str | None
) -> int:
    """Execute a trace again and say whether the model still does the same: 0 it does, 12 it does not.

    Code named in a trace file is never run by itself: a trace of your own model needs --model, and that of a
    program --program.
    """
    if pdb:
        if expect_fixed or json_target is not None or isinstance(model, Program):
            raise UsageError("--pdb stops in a Python model, and goes with none of --program, --expect-fixed, --json")
        return _debug(file, model, step)
    if step is not None:
        raise UsageError("--step says where --pdb stops: give both, or see the step with `precede trace show`")
    require_command_outputs()
    result = run_regression_test(file, model) if expect_fixed else run_replay(file, model)
    return report(result, json_target=json_target)


def _debug(file: Path, model: str | None, step: int | None) -> int:
    from precede.checker.core.trace.debugging import debug_step

    before_first_file.clear()  # no supervisor: the model must run in the process to which a debugger is attached
    try:
        click.echo(debug_step(load_trace(file), model, step))
    except ModelError as error:
        print_frames(error)
        raise
    return 0


@trace.command()
@trace_file
@time_limit_option
@json_option
def validate(file: Path, time_limit: float | None, json_target: str | None) -> int:
    """Let TLC check that the TLA+ specification allows a trace, state by state: 0 it does, 1 it does not.

    The trace is executed again; if the current model behaves differently, precede reports that and does not start TLC.
    """
    require_command_outputs()
    with ProgressLine() as progress:
        result = run_validation(file, time_limit, progress)
    return report(result, json_target=json_target)


@takes_program()
@trace.command()
@trace_file
@click.option("-o", "--output", required=True, metavar="OUT", help="The trace file to write.")
@model_option
@declared_options(ShrinkOptions)
@json_option
def shrink(output: str, json_target: str | None, **values: Any) -> int:
    """Make a violating run smaller, and keep it violating the same property.

    First, processes, sends, destinations and other events are removed or merged as long as the violation remains. Then
    all smaller runs are explored. The result is "proved smallest" if none of them violates the property, and "locally
    minimal" if that search did not finish. Fewer processes count first, then fewer sends, then fewer steps; so the
    result may have more steps than the original. A run of replicas is only shrunk, and needs --program or --model.
    """
    require_command_outputs(Output("-o", Path(output), TRACE))
    return run_and_report(run_shrink, ShrinkOptions(**values), output, json_target, line=LoggedProgress)


for command in (draw, scenario, export, import_, html, gallery, examples, inputs):
    trace.add_command(command)
for command in trace.commands.values():  # click would cut each summary off at the end of the line
    command.short_help = command.get_short_help_str(limit=200)
