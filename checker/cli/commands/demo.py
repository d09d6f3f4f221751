"""`precede demo`: a tour of precede on correct algorithms and a broken one."""

from __future__ import annotations

from pathlib import Path

import click

from precede.checker.api.output_files import probe_folder
from ..common.options import console_for, json_option, probe_targets, write_json


@click.command()
@click.option("--into", type=click.Path(path_type=Path), default=".", metavar="FOLDER",
              help="Where the trace, the drawing and the page go.  [default: here]")  # fmt: skip
@json_option
def demo(into: Path, json_target: str | None) -> int:
    """Check three algorithms, show a bug in a broken one, and confirm a result with TLC if Java is installed."""
    probe_targets(json_target)
    from precede.checker.output.demo import DRAWING_FILE, PAGE_FILE, TRACE_FILE, run_demo
    from precede.checker.support.progress import STARTING, ProgressLine

    probe_folder(into, "--into", TRACE_FILE, DRAWING_FILE, PAGE_FILE)
    out = console_for(json_target)
    with ProgressLine() as progress:
        progress.update(STARTING)
        code, document = run_demo(into, out.print, progress)
    out.print(f"\nTo step through the run that went wrong, open this page in a browser: {into / PAGE_FILE}")
    write_json(json_target, document)
    return code
