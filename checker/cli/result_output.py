"""Writes the result of a command: its text, and the files of --trace and --json."""

from __future__ import annotations

from contextlib import ExitStack

from precede.checker.api.results import Report, save_trace
from .options import console_for, write_json


def report(result: Report, trace_target: str | None, json_target: str | None) -> int:
    """Print a result unless JSON goes to standard output, write the requested files, and return the exit code.

    If one output fails, such as a file or a pipe, the others are still written.
    """
    out = console_for(json_target)

    def write_trace() -> None:
        if save_trace(result.trace, trace_target):
            out.print(f"\ntrace written to {trace_target}: `precede trace draw {trace_target} -o x.svg` draws it")
        else:
            out.print(f"\nno counterexample or other run to record, so nothing was written to {trace_target}")

    with ExitStack() as remaining:  # runs the callbacks in reverse order
        if json_target is not None:
            remaining.callback(lambda: write_json(json_target, result.as_json()))
        if trace_target is not None:
            remaining.callback(write_trace)
        for line in result.lines():
            out.print(line)
    return result.exit_code
