"""The subcommands of `precede trace` that convert a run: `draw`, `scenario`, `export` and `import`.

The run is a `Trace` of a model, a program or replicas, or a `TlaTrace` of any TLA+ specification. `hints` are the
options that say where the latter has its messages. Imports are late, so that the command line starts quickly.
"""

from functools import cache
from pathlib import Path
from typing import TYPE_CHECKING, Any

import click

from precede.checker.api.results import save_trace
from precede.checker.core.problem_options import build_problem
from precede.checker.core.trace import Trace, read_trace
from precede.checker.core.trace.values import printable
from precede.checker.support import output_kinds as kinds
from precede.checker.support.errors import UsageError
from precede.checker.support.outputs import STDOUT, Output, write_outputs
from precede.checker.support.progress import counted
from ..common.options import (
    model_option,
    reject_options,
    require_command_outputs,
    require_output_option,
    system_options,
    trace_file,
    variant_options,
    write_or_print,
)
from ..common.trace_input import apply_hints, message_options, read_with_hints

if TYPE_CHECKING:
    from precede.checker.tlc.traces.tla_trace import TlaTrace


FIGURE_ENDINGS = {".svg": "svg", ".pdf": "pdf", ".png": "png", ".tex": "tikz", ".tikz": "tikz"}
"""The format of a drawing, by the ending of its file. `EXPORT_ENDINGS` is the same for `trace export`."""
EXPORT_ENDINGS = {
    **{".json": "itf", ".itf": "itf", ".log": "shiviz", ".mmd": "mermaid", ".mermaid": "mermaid"},
    **{".dot": "dot", ".gv": "dot", **FIGURE_ENDINGS, ".py": "python", ".tla": "tla"},
    **dict.fromkeys((".js", ".cjs", ".mjs"), "javascript"),
}
FORMATS = ("itf", "shiviz", "mermaid", "dot", "svg", "pdf", "png", "tikz", "python", "javascript", "tla")


@click.command()
@trace_file
@click.option("-o", "--output", required=True, metavar="FILE", help="The file to write: .svg, .pdf, .png, or .tex or "
              ".tikz for TikZ; - is SVG on standard output.")  # fmt: skip
@click.option("--no-heading", is_flag=True, help="Leave out the title, the bounds and the sentence, as for a paper.")
@message_options
def draw(file: Path, output: str, no_heading: bool, **hints: str | None) -> None:
    """Draw a trace as a space-time diagram: one line per process, messages as arrows, waits as bars."""
    ending = Path(output).suffix.lower() or ".svg"
    if ending not in FIGURE_ENDINGS:
        raise UsageError(f"-o {output}: name a file that ends in one of {', '.join(FIGURE_ENDINGS)}")
    require_output_option(output, _choose_kind(FIGURE_ENDINGS[ending]))
    _write_figure(read_with_hints(file, hints), FIGURE_ENDINGS[ending], output, heading=not no_heading)
    if output == STDOUT:
        click.echo()


def _choose_kind(format: str | None) -> kinds.Kind:
    if format in ("svg", "pdf", "png"):
        return kinds.DRAWING
    return kinds.ITF if format == "itf" else kinds.SOURCE


def _write_figure(trace: Trace | TlaTrace, format: str, output: str, heading: bool = True) -> None:
    """Draw the space-time diagram of a trace into `output`, which may be standard output."""
    from precede.checker.output.interchange.tla_traces import to_message_trace
    from precede.checker.render.figures import draw_figure

    content = draw_figure(trace if isinstance(trace, Trace) else to_message_trace(trace), format, heading)
    write_or_print(output, content, _choose_kind(format))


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
    require_output_option(output, kinds.SCENARIO)
    from precede.checker.search.directed.scenario_export import format_scenario, require_reproduced

    trace = read_trace(file)
    if trace.is_of_replicas:
        raise UsageError("replicas have no scenarios; `precede trace export` writes a script for this run")
    text = format_scenario(trace, "FILE" if output == STDOUT else output)
    require_reproduced(trace, text, model)
    write_or_print(output, text, kinds.SCENARIO)


@click.command()
@trace_file
@click.option("--to", "format", type=click.Choice(FORMATS), help="The format.  [default: by the ending of -o]")
@click.option("-o", "--output", required=True, metavar="FILE", help="The file to write; - is standard output.")
@click.option("--model", metavar="FILE:CLASS", help="For a program or a test: your own model or replica class.")
@click.option("--property", metavar="FILE:FUNCTION", help="For a test: your violated property, if it is not in the "
              "model's file.")  # fmt: skip
@message_options
def export(
    file: Path, format: str | None, output: str, model: str | None, property: str | None, **hints: str | None
) -> None:
    """Write a trace in the format of another tool.

    \b
    itf      .json  Informal Trace Format; `precede trace import` reads it back
    shiviz   .log   a log with vector clocks, for ShiViz's default expression
    mermaid  .mmd   a sequence diagram
    dot      .dot   a graph, for Graphviz
    svg      .svg   as `precede trace draw`; also pdf, png and tikz (.tex)
    python   .py    a test that fails until the model or replica is repaired
    javascript .js  that test for a replica in JavaScript; also .cjs and .mjs
    tla      .tla   a module that TLC follows, and beside it all that TLC needs
    """
    format = format or EXPORT_ENDINGS.get(Path(output).suffix.lower())
    require_output_option(output, _choose_kind(format))
    trace = read_with_hints(file, hints)
    # A trace of replicas needs no format: it becomes a test in the language of the replica.
    is_code = format in (None, "python", "javascript")
    if not is_code:
        reject_options("--to python or --to javascript: the other formats hold only the recorded run", "model")
    if format != "python" or not isinstance(trace, Trace) or trace.is_of_replicas:
        reject_options("--to python and a run of a model", "property")
    if format == "itf":
        reject_options("a format that draws messages: ITF holds only the states", *hints)
    if is_code and isinstance(trace, Trace) and trace.is_of_replicas:
        _write_bug_test(trace, format, output, model)
    elif format is None:
        raise click.UsageError(f"Missing option '--to': -o {output} names no format. Choose from: {', '.join(FORMATS)}")
    elif format in FIGURE_ENDINGS.values():
        _write_figure(trace, format, output)
    else:
        _write_text_format(trace, format, output, model, property)


def _write_text_format(
    trace: Trace | TlaTrace, format: str, output: str, model: str | None, property: str | None
) -> None:
    from precede.checker.output import interchange
    from precede.checker.output.interchange.tla import read_needed_modules

    name = "Trace" if output == STDOUT else Path(output).stem
    # The texts by file ending. Only TLA+ has a second one, the configuration.
    files = interchange.export(trace, format, name, model, property)
    (main_suffix, text), *others = files.items()
    if output == STDOUT:
        click.echo(text, nl=False)
    elif format == "tla" and Path(output).suffix != main_suffix:
        raise UsageError(f"-o {output}: the name of a TLA+ file ends in .tla")
    else:
        texts = {Path(output): text} | {Path(output).with_suffix(suffix): other for suffix, other in others}
        if ".cfg" in files and isinstance(trace, Trace):  # TLC needs the modules that the run extends
            modules = read_needed_modules(trace.model)
            texts = {Path(output).with_name(file): module for file, module in modules.items()} | texts
        write_outputs(Output("-o", file, _choose_kind(format), each.encode()) for file, each in texts.items())
    if reason := interchange.explain_lost_violation(trace, files):
        click.echo(f"precede: this export does not check the violated property: {reason}", err=True)


def _write_bug_test(trace: Trace, language: str | None, output: str, model: str | None) -> None:
    """Write the test for a trace of replicas, and say whether it shows the bug."""
    from precede.checker.replicas.bug_report.verification import export_verified_test

    test = export_verified_test(trace, language, model, Path(output).parent, Path(output).name)
    write_or_print(output, test.text, kinds.SOURCE)
    click.echo(test.message, err=output == STDOUT)
    if test.exit_code:
        raise click.exceptions.Exit(test.exit_code)


@click.command("import")
@trace_file
@click.option("-o", "--output", required=True, metavar="x.json", help="The trace to write.")
@click.option("--model", metavar="NAME", help="Replay the states as a run of this model: built in, or your own.")
@message_options
@variant_options
@system_options
def import_(file: Path, output: str, model: str | None, **values: Any) -> None:
    """Make a trace out of an ITF file, or of what TLC printed (saved in a file) or wrote with -dumpTrace json.

    The run may be of any specification. If it is of one in tla/, --model and the bounds let the Python model replay it,
    which must then reach the states in the file. An ITF file of `precede trace export` names its model itself.
    """
    require_command_outputs(Output("-o", Path(output), kinds.TRACE))
    from precede.checker.output.interchange.trace_import import import_trace

    hints = {name: values.pop(name) for name in ("messages", "sender", "receiver")}
    # `import_trace` calls this only if the file does not describe its own model. `cache_info` tells whether it did.
    load_problem = cache(lambda: build_problem(model or "", **values))
    trace = apply_hints(import_trace(file, model, load_problem), hints)
    # Refuse bounds and readings that went unused.
    defaults = None, (), "forbidden"  # the last is that of --self
    if not isinstance(trace, Trace) and any(value not in defaults for value in values.values()):
        raise UsageError(f"{file}: bounds and readings describe a model; name it with --model, or leave them out")
    if isinstance(trace, Trace) and not load_problem.cache_info().misses:
        reject_options(f"the output of another tool: {file} has its own bounds, readings and parameters", *values)
    save_trace(trace, output)
    count, name = (len(trace.steps), trace.model) if isinstance(trace, Trace) else (len(trace.actions), trace.module)
    click.echo(f"{counted(count, 'step')} of {printable(name)}, written to {output}")
