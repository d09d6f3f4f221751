"""Options that several commands share, and helpers for their output files."""

from __future__ import annotations

import json
import os
import re
from collections.abc import Callable, Sequence
from pathlib import Path
from typing import TYPE_CHECKING, Any, TypeVar

import click

from precede.checker.core.bounds import CHANNELS, DESTS, SELF_ADDRESSING_MODES
from precede.checker.core.problem import DEFAULT_PROCESSES, DEFAULT_SENDS, Problem, build_problem
from precede.checker.support.errors import EnvironmentProblem, UsageError
from precede.checker.support.files import require_writable, write_text
from . import completion

if TYPE_CHECKING:
    from rich.console import Console

__all__ = ["DEFAULT_PROCESSES", "DEFAULT_SENDS", "Problem", "build_problem"]

STDOUT = "-"
OPEN = "--open"

Command = TypeVar("Command", bound=Callable[..., Any])


class Size(click.ParamType[int]):
    """A number of bytes such as 500M or 2G (binary units K, M, G, T)."""

    name = "size"

    def convert(self, value: Any, param: click.Parameter | None, ctx: click.Context | None) -> int:
        """Return the number of bytes."""
        match = re.fullmatch(r"(\d+(?:\.\d+)?)([KMGT]?)(?:i?B)?", str(value), re.IGNORECASE | re.ASCII)
        size = int(float(match[1]) * 1024 ** " KMGT".index(match[2].upper() or " ")) if match else 0
        if size <= 0:
            self.fail(f"{value!r} is not a size; write for example 500M or 2G", param, ctx)
        return size


class Seconds(click.ParamType[float]):
    """A positive number of seconds."""

    name = "seconds"

    def convert(self, value: Any, param: click.Parameter | None, ctx: click.Context | None) -> float:
        """Return the number of seconds."""
        if not re.fullmatch(r"\d+(\.\d+)?", str(value), re.ASCII) or float(value) <= 0:
            self.fail(f"{value!r} is not a positive number of seconds", param, ctx)
        return float(value)


def apply_options(*options: Callable[[Command], Command]) -> Callable[[Command], Command]:
    """Combine several decorators into one, in the order in which `--help` lists them."""

    def decorate(command: Command) -> Command:
        for option in reversed(options):
            command = option(command)
        return command

    return decorate


json_option = click.option(
    "--json", "json_target", metavar="FILE", help="Write the result as JSON; with -, print only the JSON."
)


def _remember_open(ctx: click.Context, param: click.Parameter, is_given: bool) -> None:
    ctx.meta[OPEN] = is_given


def _select_ascii(ctx: click.Context, param: click.Parameter, is_given: bool) -> None:
    if is_given and not os.environ.get("PRECEDE_ASCII", "").strip("0"):
        os.environ["PRECEDE_ASCII"] = "1"
        ctx.call_on_close(lambda: os.environ.pop("PRECEDE_ASCII"))


ascii_option = click.option("--ascii", is_flag=True, expose_value=False, callback=_select_ascii,
                            help="Draw the diagram with ASCII characters only, as PRECEDE_ASCII=1 does.")  # fmt: skip
trace_option = click.option(
    "--trace", "trace_target", metavar="FILE", help="Write the shortest counterexample, if there is one."
)
run_options = apply_options(
    trace_option,
    click.option(OPEN, is_flag=True, expose_value=False, callback=_remember_open,
                 help="Open the counterexample in the browser, as a page to step through."),
    ascii_option,
)  # fmt: skip
"""The options of a command whose result may have a run. `result_output.report` acts on them."""
time_limit_option = click.option("--time-limit", type=Seconds(), metavar="SECONDS", help="Stop after this time.")
limit_options = apply_options(
    click.option("--max-states", type=click.IntRange(min=1), metavar="N", help="Stop after N distinct states."),
    time_limit_option,
    click.option("--memory-limit", type=Size(), metavar="SIZE", help="Stop at this much memory, such as 2G."),
)

trace_file = click.argument("file", type=click.Path(path_type=Path))
model_option = click.option("--model", metavar="FILE:CLASS", help="Your own model, if the trace was made with one.")
message_options = apply_options(
    click.option("--messages", metavar="VARIABLE",
                 help="In a TLA+ run: the variables that hold the messages, with commas, or none.  [default: a guess]"),
    click.option("--sender", metavar="FIELD",
                 help="The field or tuple position of a message's sender; or index1 or index2 of its queue."),
    click.option("--receiver", metavar="FIELD", help="The same for its receiver."),
)  # fmt: skip

system_options = apply_options(
    click.option("--processes", type=int, metavar="N",
                 help=f"Number of processes.  [default: {DEFAULT_PROCESSES}; for TotalOrder without --self 4]"),
    click.option("--sends", type=int, metavar="T",
                 help=f"Sends in the whole run, at most.  [default: {DEFAULT_SENDS}; for TotalOrder 2]"),
    click.option("--sends-per-process", type=int, metavar="S", help="Sends of each process, at most."),
    click.option("--dests", type=click.Choice(DESTS),
                 help="Whom a message may address.  [default: the widest that the model supports]"),
    click.option("--groups", metavar="SETS", help="The groups for --dests groups, such as '1,2;2,3'."),
    click.option("--channel", type=click.Choice([*CHANNELS, "causal"]),
                 help="What the channels promise; causal is for replicas.  [default: the weakest that the model is "
                 "made for]"),
    click.option("--self", "self_addressed", type=click.Choice(SELF_ADDRESSING_MODES), default="forbidden",
                 help="Messages to oneself: forbidden, sent through the network, or delivered within the send.",
                 show_default=True),
)  # fmt: skip

variant_options = apply_options(
    click.option("--set", "settings", multiple=True, metavar="NAME=VALUE",
                 help="A parameter of the model, such as K=5 (see `precede list MODEL`); may be repeated."),
    click.option("--reading", "readings", multiple=True, shell_complete=completion.readings, metavar="ID",
                 help="A reading of an ambiguous step, such as KS-2b (see `precede list MODEL`); repeatable."),
)  # fmt: skip

model_options = apply_options(
    click.argument("model", shell_complete=completion.models),
    system_options,
    click.option("--duplicate", "duplicates", type=int, default=0, metavar="N", help="Duplicate up to N packets."),
    click.option("--lose", "losses", type=int, default=0, metavar="N", help="Lose up to N packets."),
    click.option("--crash", "crashes", type=int, default=0, metavar="N", help="Allow up to N crashes."),
    click.option("--restart", "restarts", type=int, default=0, metavar="N",
                 help="Allow up to N restarts of crashed processes, in their initial state or as `recover` says."),
    click.option("--partial-sends", is_flag=True, help="Let a crash cut a multicast short."),
    variant_options,
)  # fmt: skip

problem_options = apply_options(
    model_options,
    click.option("--property", "properties", multiple=True, shell_complete=completion.properties, metavar="NAME",
                 help="A property, or path.py:name for your own; may be repeated.  [default: what the source claims, "
                 "and with faults Delivery and Integrity]"),
)  # fmt: skip


def parse_values(command: click.Command, words: Sequence[str]) -> dict[str, Any]:
    """Return the values of the command's parameters, without those that name its output files."""
    values = command.make_context(command.name, list(words)).params
    return {name: value for name, value in values.items() if not name.endswith("_target")}


def probe_targets(json_target: str | None, trace_target: str | None = None) -> None:
    """Raise a PrecedeError before a long run if the files of --json and --trace cannot be written."""
    if trace_target == STDOUT:
        raise UsageError("--trace -: a trace needs a file; `precede trace show FILE` prints it")
    if trace_target is not None:
        require_writable(Path(trace_target), "--trace")
    if json_target is not None and json_target != STDOUT:
        require_writable(Path(json_target), "--json")
        if trace_target is not None and Path(json_target).absolute() == Path(trace_target).absolute():
            raise UsageError(f"--json and --trace name the same file, {json_target}")


def write_json(json_target: str | None, value: Any) -> None:
    """Write `value` to the target of --json, if that option was given."""
    if json_target is not None:
        write_output(json_target, json.dumps(value, indent=2) + "\n")


def write_output(target: str, text: str) -> None:
    """Write `text` to the file `target`, or to standard output if that is "-"."""
    if target == STDOUT:
        click.echo(text, nl=False)
    else:
        write_text(Path(target), text)


def probe_folder(folder: Path | None, flag: str, *names: str) -> None:
    """Raise EnvironmentProblem unless files with these names can be written in the `folder` of an option, if given."""
    if folder is not None:
        if not folder.is_dir():
            raise EnvironmentProblem(f"{flag} {folder}: there is no such folder")
        for name in names:
            require_writable(folder / name, flag)


def console_for(json_target: str | None) -> Console:
    """Return the console for a command's text. It prints nothing if the JSON goes to standard output."""
    from precede.checker.render.report import make_console

    out = make_console()
    out.quiet = json_target == STDOUT
    return out
