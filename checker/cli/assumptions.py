"""`precede assumptions`: the table of the channels and faults that each algorithm tolerates."""

from __future__ import annotations

from collections.abc import Sequence
from contextlib import nullcontext
from pathlib import Path
from typing import TYPE_CHECKING, Any

import click

from precede.checker.api.model_check import CheckOptions
from precede.checker.support.errors import HOLDS, INCOMPLETE, VIOLATED, UsageError
from precede.checker.support.files import require_writable, write_text
from . import completion
from .declared_options import apply_options, declared_options
from .modes import reject_options
from .options import STDOUT, console_for, json_option, probe_targets, write_json
from .result_output import run_and_report

if TYPE_CHECKING:
    from precede.checker.analyses.assumptions import Table

assumptions_options = apply_options(
    click.argument("models", nargs=-1, metavar="[MODEL]...", shell_complete=completion.models),
    click.option("--sends", type=int, metavar="N",
                 help="Compute every cell with at most N sends.  [default: as in the stored table]"),
    click.option("--check", is_flag=True, help="Compute the cells and compare them with the stored table."),
    click.option("--write", "target", type=click.Path(path_type=Path), metavar="FILE",
                 help="Compute the cells and update them in the table in FILE."),
    declared_options(CheckOptions, "program", "answer_limit", "replica", "operations", "writers"),
    click.option("--processes", type=int, metavar="N", help="The number of replicas.  [default: 3]"),
    click.option("--property", "properties", multiple=True, metavar="NAME",
                 help="For replicas: Convergence, or path.py:name for your own; may be repeated."),
    json_option,
)  # fmt: skip


@click.command()
@assumptions_options
def assumptions(
    models: tuple[str, ...],
    sends: int | None,
    check: bool,
    target: Path | None,
    json_target: str | None,
    **replica: Any,
) -> int:
    """Show which algorithms tolerate which channels, messages to oneself and faults.

    Without MODEL, all built-in models are shown. Their table is stored, so it appears at once. --check, --write and
    --sends compute it again, which takes minutes. Your own model (path/to/file.py:Class) is always computed. For a
    larger table, with 3 sends in every column, run `precede assumptions --sends 3`.

    For a replica (--program or --replica) it answers whether the library needs causal order, FIFO, or nothing.
    """
    if replica["program"] is not None or replica["replica"] is not None:
        if models or check or target:
            raise UsageError("--program and --replica cannot be used with a MODEL, --check or --write")
        return _report_on_replica(CheckOptions(sends=sends, **replica), json_target)
    reject_options("--program or --replica", *replica)
    if check and sends is not None:
        raise UsageError("--check and --sends exclude each other: --check uses the bounds of the stored table")
    probe_targets(json_target)
    if target is not None:
        require_writable(target, "--write")
        if json_target not in (None, STDOUT) and Path(str(json_target)).absolute() == target.absolute():
            raise UsageError(f"--json and --write name the same file, {target}")
    from precede.checker.analyses.assumptions import STORED_TABLE, Table, read_table

    stored = read_table(STORED_TABLE)
    written = read_table(target) if target is not None and target.exists() else Table()
    recompute = check or target is not None or sends is not None
    shown, interrupted = _collect_cells(models, Table() if recompute else stored, sends)
    differences = shown.differences(stored) if check else None
    try:
        _print_table(shown, differences, interrupted, json_target, shown.find_unlisted_models(stored))
    finally:
        write_json(json_target, shown.as_json(differences))
        if target is not None:
            written.update(shown.cells.values())
            written.tool = shown.tool
            write_text(target, written.as_text())
    return VIOLATED if differences else INCOMPLETE if interrupted else HOLDS


def _report_on_replica(options: CheckOptions, json_target: str | None) -> int:
    from precede.checker.api.replica_check import run_replica_assumptions

    with options.program_model or nullcontext():
        selected = options.select_replica()
    if selected is None:
        raise UsageError("--program: the program lists no operations, so it is no replica; use `precede check`")
    return run_and_report(run_replica_assumptions, selected, None, json_target)


def _collect_cells(models: Sequence[str], stored: Table, sends: int | None) -> tuple[Table, bool]:
    """Return the models' cells, computed where `stored` lacks them, and whether Ctrl-C interrupted the work."""
    from precede.checker.analyses.assumptions import Table, compute_cells
    from precede.checker.core.loading import load_model
    from precede.checker.support.progress import STARTING, Progress, ProgressLine, format_progress
    from precede.models.catalog import CATALOG

    for name in models:
        load_model(name)
    table = Table()
    with ProgressLine() as line:

        def show(where: str, progress: Progress) -> None:
            line.update(f"{where}: {format_progress(progress)}")

        line.update(STARTING)
        try:
            for name in models or CATALOG:
                table.update(stored.get_row(name).values())
                if not stored.get_row(name):
                    for cell in compute_cells(name, sends, show):
                        table.update([cell])
        except KeyboardInterrupt:
            return table, True
    return table, False


def _print_table(
    table: Table, differences: list[str] | None, interrupted: bool, json_target: str | None, uncompared: Sequence[str]
) -> None:
    """Print the table and its differences from the stored one. That table lacks the `uncompared` models."""
    from precede.checker.analyses.assumptions import format_assumptions

    out = console_for(json_target)
    for line in format_assumptions(table):
        out.print(line)
    if differences is not None:
        compared = sum(model not in uncompared for model, _ in table.cells)
        counted = f"{len(differences)} of {compared} computed cells differ from the stored table"
        out.print(f"\n{': '.join(filter(None, (counted, ', '.join(differences))))}" if compared else "")
        for model in uncompared:
            out.print(f"{model} is not compared: the stored table has only built-in models", markup=False)
    if interrupted:
        out.print("\nincomplete: interrupted; empty and missing cells were not computed")
