"""`precede trace export` and `import`: convert traces to and from the formats of other tools."""

from __future__ import annotations

from pathlib import Path
from typing import Any

import click

from precede.checker.support.errors import UsageError
from precede.checker.support.files import require_writable, write_text
from . import completion
from .options import STDOUT, Problem, system_options, trace_file
from .options import build_problem as ask

FORMATS = ("itf", "shiviz", "mermaid", "dot", "svg", "python", "tla")


@click.command()
@trace_file
@click.option("--to", "format", type=click.Choice(FORMATS), required=True, help="The format.")
@click.option("-o", "--output", required=True, metavar="FILE", help="The file to write; - is standard output.")
@click.option("--model", metavar="FILE:CLASS", help="With --to python: your own model, if the trace has one.")
def export(file: Path, format: str, output: str, model: str | None) -> None:
    """Write a trace in the format of another tool.

    \b
    itf      Informal Trace Format, for ITF viewers; `precede trace import` reads it back
    shiviz   a log with vector clocks, for ShiViz with its default expression
    mermaid  a sequence diagram
    dot      a graph, for Graphviz
    svg      the space-time diagram of `precede trace draw`
    python   a program that replays the run
    tla      a module that TLC follows, and beside it its configuration
    """
    if output != STDOUT:
        require_writable(Path(output), "-o")
    from precede.checker.core.trace import read_trace
    from precede.checker.output.interchange import export

    name = "Trace" if output == STDOUT else Path(output).stem
    files = export(read_trace(file), format, name, model)
    (main, text), *others = files.items()
    if output == STDOUT:
        click.echo(text, nl=False)
        return
    if format == "tla" and Path(output).suffix != main:
        raise UsageError(f"-o {output}: the name of a TLA+ file ends in .tla")
    write_text(Path(output), text)
    for suffix, more in others:
        write_text(Path(output).with_suffix(suffix), more)


@click.command("import")
@trace_file
@click.option("-o", "--output", required=True, metavar="x.json", help="The trace to write.")
@click.option("--model", metavar="NAME", help="The model that the file's states belong to: built in, or your own.")
@click.option("--reading", "readings", multiple=True, shell_complete=completion.readings, metavar="ID",
              help="A reading of that model; may be repeated.")  # fmt: skip
@click.option("--set", "settings", multiple=True, metavar="NAME=VALUE",
              help="A parameter of that model; may be repeated.")  # fmt: skip
@system_options
def import_(file: Path, output: str, model: str | None, **values: Any) -> None:
    """Make a trace out of an ITF file, or of what TLC printed (saved in a file) or wrote with -dumpTrace json.

    An ITF file of `precede trace export` needs nothing more. States of one of our specifications (from TLC, Apalache or
    Quint) need --model and the bounds of the run. In both cases the Python model replays the run, and must
    reach the states in the file.
    """
    require_writable(Path(output), "-o")
    from precede.checker.core.trace import write_trace
    from precede.checker.output.interchange.trace_import import import_trace

    def build_problem() -> Problem:
        if model is None:
            raise UsageError(
                f"{file}: give --model to say which model these states belong to, and the bounds of the run"
            )
        return ask(model, **values)

    trace = import_trace(file, model, build_problem)
    write_trace(trace, Path(output))
    click.echo(f"{len(trace.steps)} steps of {trace.model}, written to {output}")
