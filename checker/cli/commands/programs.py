"""`precede node`, which prints a program to start from, and `precede trace inputs`, which prints what one has read."""

from importlib.resources import files
from pathlib import Path

import click

from precede.checker import programs
from precede.checker.core.trace import read_trace
from precede.checker.core.trace.values import printable
from precede.checker.replicas.scripts import WRAPPERS, build_wrapper
from precede.checker.support.errors import UsageError
from precede.checker.support.output_kinds import SOURCE
from ..common.options import require_output_option, trace_file, write_or_print

EXAMPLES = {
    "python": "node.py",
    "javascript": "node.js",
    "go": "node.go",
    "java": "Node.java",
    "resending": "resending.py",
    "maelstrom": "maelstrom.py",
    "runtime": "runtime_node.py",
}
"""The file in programs/examples/ for each argument of `precede node`. `WRAPPERS` names those for replicas."""


@click.command()
@click.argument("example", type=click.Choice([*EXAMPLES, *WRAPPERS], case_sensitive=False), metavar="EXAMPLE")
@click.option("-o", "--output", type=click.Path(path_type=Path), metavar="FILE", help="Write it to this file.")
def node(example: str, output: Path | None) -> None:
    """Print a program to start from, for `precede check --program`.

    \b
    yjs, automerge, automerge-sync, loro   a replica of that library, for Node
    pycrdt                                 the same, for Python
    python-replica, javascript-replica     a replica class for any library
    python, javascript, go, java           causal broadcast in that language
    resending, maelstrom, runtime          programs for special cases

    A replica lists its operations and reports a view; precede checks that the views converge. Install its library in
    the current folder.

    The four languages have causal broadcast by vector clocks. `resending` also survives lost and duplicated packets;
    `maelstrom` runs a node that was written for Maelstrom; `runtime` is the core of precede.runtime. A program reads
    (>) and answers (<) lines such as these:

    \b
      > {"type":"init","me":1,"processes":3}       forget everything and start anew
      < {}
      > {"type":"send","message":"1.1","to":[2,3]}
      < {"packets":[{"to":2,"body":...},{"to":3,"body":...}]}
      > {"type":"receive","from":2,"body":...}
      < {"delivered":["2.1"]}

    Bodies are the program's own. It must flush each answer, and write its logs to standard error.
    """
    if example in WRAPPERS:
        source = build_wrapper(example, output.suffix if output else "")
    else:
        source = (files(programs) / "examples" / EXAMPLES[example]).read_text("utf-8")
    require_output_option(output, SOURCE)
    write_or_print(output, source, SOURCE)


@click.command()
@trace_file
@click.option("--process", type=int, metavar="P", help="Whose inputs.  [default: where the violation shows]")
def inputs(file: Path, process: int | None) -> None:
    """Print what one process of a program read in a trace, to pipe it into the program under a debugger."""
    trace = read_trace(file)
    if trace.program is None:
        raise UsageError(f"{file} is no trace of a program, so it has no inputs; `precede trace show` prints it")
    if process is None and trace.violation:
        process = trace.violation.process
    if process not in range(1, trace.bounds.processes + 1):
        raise UsageError(f"--process: give one of the processes 1 to {trace.bounds.processes}")
    for exchange in trace.program.exchanges:
        if exchange.process == process:
            click.echo(printable(exchange.input))
