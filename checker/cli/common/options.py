"""The options that several commands share, their output files, and the refusal of options that a mode would ignore."""

import json
import os
from collections.abc import Sequence
from pathlib import Path
from typing import TYPE_CHECKING, Any

import click
from click.core import ParameterSource

from precede.checker.api.job_outputs import WATCHED_OUTPUTS, require_job_outputs
from precede.checker.api.jobs import LimitOptions
from precede.checker.core.problem_options import ProblemOptions
from precede.checker.support.earlier_files import EarlierFiles
from precede.checker.support.errors import UsageError
from precede.checker.support.options import Section
from precede.checker.support.output_kinds import RESULT, Kind
from precede.checker.support.outputs import STDOUT, Output, write_output
from . import completion
from .declared_options import apply_options, declared_option, declared_options, option_in

if TYPE_CHECKING:
    from rich.console import Console

OPEN = "--open"

json_option = option_in(
    Section.OUTPUT,
    "--json",
    "json_target",
    metavar="FILE",
    help="Write the result as JSON; with -, print only the JSON.",
)


def _remember_open(ctx: click.Context, param: click.Parameter, is_given: bool) -> None:
    """Record --open in the context, where the code that prints the result finds it."""
    ctx.meta[OPEN] = is_given


def _select_ascii(ctx: click.Context, param: click.Parameter, is_given: bool) -> None:
    """Set the variable that the drawing code reads, until the command ends."""
    if is_given and not os.environ.get("PRECEDE_ASCII", "").strip("0"):
        os.environ["PRECEDE_ASCII"] = "1"
        ctx.call_on_close(lambda: os.environ.pop("PRECEDE_ASCII"))


ascii_option = option_in(
    Section.OUTPUT,
    "--ascii",
    is_flag=True,
    expose_value=False,
    callback=_select_ascii,
    help="Draw the diagram with ASCII characters only, as PRECEDE_ASCII=1 does.",
)
trace_option = option_in(
    Section.OUTPUT,
    "--trace",
    "trace_target",
    metavar="FILE",
    help="Write the counterexample that is shown, if there is one.",
)
run_options = apply_options(
    trace_option,
    option_in(
        Section.OUTPUT,
        OPEN,
        is_flag=True,
        expose_value=False,
        callback=_remember_open,
        help="Open the counterexample in the browser, or an example run if a model's check holds.",
    ),
    ascii_option,
)
"""The options of a command whose result may have a run. `result_output.report` acts on them."""
time_limit_option = declared_option(LimitOptions, "time_limit")

trace_file = click.argument("file", type=click.Path(path_type=Path))
model_option = click.option("--model", metavar="FILE:CLASS", help="Your own model, if the trace was made with one.")
model_argument = click.argument("model", shell_complete=completion.models)
system_options = declared_options(
    ProblemOptions, "processes", "sends", "sends_per_process", "dests", "groups", "channel", "self_addressed"
)
"""The size of the system, and its network."""
variant_options = declared_options(ProblemOptions, "settings", "readings")
"""The model's parameters, and the interpretations of ambiguous steps in its paper."""
model_options = apply_options(model_argument, declared_options(ProblemOptions, without=("properties", "scenario")))


def parse_values(command: click.Command, words: Sequence[str]) -> dict[str, Any]:
    """Return the values of the command's parameters, without those that name its output files."""
    values = command.make_context(command.name, list(words)).params
    return {name: value for name, value in values.items() if not name.endswith("_target")}


def require_command_outputs(*further: Output) -> None:
    """Apply `require_job_outputs` to the arguments of the running command. Call this before the job starts."""
    context = click.get_current_context()
    arguments = {name.removesuffix("_target"): value for name, value in context.params.items()}
    for name in ("json", "csv"):
        if arguments.get(name) == STDOUT:
            del arguments[name]
    require_job_outputs(arguments, *further)
    earlier = context.ensure_object(EarlierFiles)
    earlier.add(*map(arguments.get, WATCHED_OUTPUTS))
    earlier.result = Path(arguments["json"]) if arguments.get("json") else None


def require_output_option(output: str | Path | None, kind: Kind) -> None:
    """Do `require_command_outputs` for a command whose option -o names a file of this kind, or standard output."""
    is_file = output is not None and str(output) != STDOUT
    require_command_outputs(*[Output("-o", Path(str(output)), kind)] if is_file else [])


def write_json(json_target: str | None, value: Any) -> None:
    """Write `value` to the output target of --json, if that option was given."""
    if json_target is not None:
        write_or_print(json_target, json.dumps(value, indent=2) + "\n", RESULT, "--json")


def write_or_print(target: str | Path | None, content: str | bytes, kind: Kind, flag: str = "-o") -> None:
    """Write `content` to the file `target`, or to standard output if that is "-" or None."""
    if target is None or str(target) == STDOUT:
        click.echo(content, nl=False)
    else:
        write_output(target, content, kind, flag)


def console_for(json_target: str | None) -> Console:
    """Return the console for a command's text. It prints nothing if the JSON goes to standard output."""
    from precede.checker.render.report import make_console

    out = make_console()
    out.quiet = json_target == STDOUT
    return out


def given_parameters() -> dict[str, click.Parameter]:
    """Return the parameters that the user has typed, even with their default values, by their Python names."""
    context = click.get_current_context()
    named = {str(parameter.name): parameter for parameter in context.command.params}
    return {name: p for name, p in named.items() if context.get_parameter_source(name) is ParameterSource.COMMANDLINE}


def reject_options(mode: str, *names: str) -> None:
    """Raise UsageError if the user has given one of the parameters `names`, which need `mode`, such as "--findings"."""
    for name, parameter in given_parameters().items():
        if name in names:
            raise UsageError(f"{parameter.opts[-1]} needs {mode}")


def reject_other_options(mode: str, *used: str) -> None:
    """Raise UsageError if the user has given any parameter but the `used` ones, which are all that `mode` takes."""
    for name, parameter in given_parameters().items():
        if name not in used:
            given = parameter.opts[-1] if isinstance(parameter, click.Option) else parameter.human_readable_name
            raise UsageError(f"{given} cannot be used with {mode}")
