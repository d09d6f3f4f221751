"""`precede claims`: decide the papers' claims and readings from the evidence in the registry.

`readings` and `findings` are hidden names for two of its modes. A *row* of the registry (checker/papers/registry/) is a
claim of a paper or a reading. Its evidence is a list of commands with expected outcomes.
"""

from __future__ import annotations

from collections.abc import Sequence
from pathlib import Path
from typing import TYPE_CHECKING, Any

import click

from precede.checker.support.errors import HOLDS, INCOMPLETE, VIOLATED, UsageError
from precede.checker.support.files import write_text
from .declared_options import apply_options
from .modes import forward_to, given_parameters, reject_options, reject_other_options
from .options import console_for, json_option, probe_folder, probe_targets, write_json

if TYPE_CHECKING:
    from rich.console import Console

    from precede.checker.papers import DecidedRow, RegistryRow, Session
    from precede.checker.papers.report import Difference

verdict_options = apply_options(
    click.argument("ids", nargs=-1, metavar="[ID]..."),
    click.option("--check", is_flag=True, help="Compare with the registry; exit code 12 on any difference."),
    click.option("--quick", is_flag=True, help="Run only the quick searches and proofs."),
    click.option("--list", "only_list", is_flag=True, help="List the registered verdicts, and decide nothing."),
    click.option("--witnesses", "folder", type=click.Path(path_type=Path), metavar="FOLDER",
                 help="Write the counterexample to each refuted row into this folder: ID.json, ID.txt, ID.svg."),
    click.option("--keep", type=click.Path(path_type=Path), metavar="FILE",
                 help="Cache results in this file and reuse those in it, for example to resume after Ctrl-C."),
    json_option,
)  # fmt: skip


@click.command()
@verdict_options
@click.option("--readings", "only_readings", is_flag=True,
              help="Decide the readings of ambiguous steps instead of the claims.")  # fmt: skip
@click.option("--all", "both", is_flag=True, help="Decide claims and readings; a run that both need is made once.")
@click.option("--findings", "as_page", is_flag=True,
              help="Print all registered verdicts as one Markdown page, and decide nothing.")  # fmt: skip
@click.option("-o", "--output", type=click.Path(path_type=Path), metavar="FILE",
              help="With --findings: write the page into this file.")  # fmt: skip
@click.option("--pages", type=click.Path(path_type=Path), metavar="FOLDER",
              help="Write an overview and a page for each paper, in Markdown, and decide nothing.")  # fmt: skip
def claims(
    ids: tuple[str, ...], only_readings: bool, both: bool, as_page: bool, output: Path | None, pages: Path | None,
    **options: Any,
) -> int:  # fmt: skip
    """Decide the papers' claims, and the readings of their ambiguous steps.

    ID names a claim (C-KS-T4) or a reading (KS-2a), or is the beginning of several ids. Without one, all claims are
    decided, by exploration, Z3, TLC or simulation. A verdict is proved (for any number of processes), holds up to (a
    bound), refuted, no effect (of a reading, up to a bound), or open. The exit code is 0; with --check it is 12 where
    the registry expects something else; after Ctrl-C it is 3.
    """
    if pages is not None:
        return _write_pages(pages)
    if as_page:
        return forward_to(findings, "--findings", ("as_page",))
    reject_options("--findings", "output")
    kinds = {"claims" if id.upper().partition("-")[0] in ("C", "") else "readings" for id in ids}
    if only_readings:
        kinds.add("readings")
    return _decide("all" if both or len(kinds) == 2 else next(iter(kinds), "claims"), ids, **options)


@click.command(hidden=True)
@verdict_options
def readings(**options: Any) -> int:
    """Run `precede claims --readings`."""
    return _decide("readings", **options)


@click.command(hidden=True)
@click.option("-o", "--output", type=click.Path(path_type=Path), metavar="FILE",
              help="Write the page into this file.  [default: standard output]")  # fmt: skip
def findings(output: Path | None) -> int:
    """Print the verdicts on all claims and readings, and the main findings, as one Markdown page.

    The page shows the registered verdicts. `precede claims --all --check` decides them again.
    """
    from precede.checker.papers.findings import render_findings_page
    from .evidence import build_task

    if output is None:
        click.echo(render_findings_page(build_task), nl=False)
    else:
        write_text(output, render_findings_page(build_task))
    return HOLDS


def _write_pages(folder: Path) -> int:
    from precede.checker.papers import load_registry
    from precede.checker.papers.paper_pages import write_pages
    from .evidence import build_task

    if set(given_parameters()) != {"pages"}:
        raise UsageError("--pages writes all pages; it takes no ID and no other option")
    written = write_pages(folder, load_registry(), build_task)
    click.echo(f"{len(written)} pages written; start with {written[0]}")
    return HOLDS


def _decide(
    kind: str, ids: tuple[str, ...], check: bool, quick: bool, only_list: bool, folder: Path | None, keep: Path | None,
    json_target: str | None,
) -> int:  # fmt: skip
    """Decide the named rows of the registry, print the verdicts, and return the exit code."""
    from precede.checker.papers import Session, load_registry, select_rows
    from precede.checker.papers.result_cache import ResultCache
    from .evidence import build_task

    if only_list:
        reject_other_options("--list, which decides nothing", "only_list", "ids", "only_readings", "both")
    probe_targets(json_target)
    probe_folder(folder, "--witnesses", "witness.json")
    registry = load_registry()
    rows = select_rows([row for row in registry if kind in ("all", "claims" if row.is_claim else "readings")], ids)
    out = console_for(json_target)
    if only_list:
        _print_registry(rows, out)
        return HOLDS
    cache = ResultCache(keep) if keep is not None else None
    session = Session(rows, quick=quick, kept=cache, also=() if ids or cache is None else registry,
                      side_by_side=folder is None, task_of=build_task)  # fmt: skip
    found, interrupted = _run_session(session)
    differences = [(f.row.id, *d) for f in found for d in f.differences()] if check else None
    code = VIOLATED if differences else INCOMPLETE if interrupted else HOLDS
    paths: dict[str, str] = {}
    try:
        _print_verdicts(found, len(rows), differences, interrupted, in_full=bool(ids) and len(rows) <= 30, out=out)
        if session.taken_over:
            out.print(f"{session.taken_over:,} of {session.runs:,} runs were taken from {keep}", soft_wrap=True)
        if folder is not None:
            paths = _write_counterexamples(found, folder, out)
    finally:
        from precede.checker.papers.report import verdicts_to_json

        document = verdicts_to_json(kind, found, differences, quick=quick, complete=not interrupted, code=code,
                                    trace_paths=paths)  # fmt: skip
        write_json(json_target, document)
    return code


def _run_session(session: Session) -> tuple[list[DecidedRow], bool]:
    """Return the decided rows, and whether Ctrl-C ended the session early."""
    from precede.checker.papers.tasks import DEFAULT_Z3_SEEDS, TaskContext
    from precede.checker.support.progress import STARTING, ProgressLine

    found: list[DecidedRow] = []
    with ProgressLine() as progress:
        progress.update(STARTING)
        session.tools = TaskContext(progress.update, seeds=1 if session.quick else DEFAULT_Z3_SEEDS)
        try:
            for one in session.decide():
                found.append(one)
        except KeyboardInterrupt:
            return found, True
    return found, False


def _print_registry(rows: Sequence[RegistryRow], out: Console) -> None:
    """Print the expected verdict of each row, by paper, with totals."""
    from precede.checker.papers.listing import listing_lines

    for line in listing_lines(rows):
        out.print(line)


def _print_verdicts(
    found: Sequence[DecidedRow], total: int, differences: Sequence[Difference] | None, interrupted: bool, *,
    in_full: bool, out: Console,
) -> None:  # fmt: skip
    """Print the verdict on each row, and the differences from the registry."""
    from precede.checker.core.limits import counted
    from precede.checker.papers.report import detail_lines, summary_table
    from precede.checker.render.report import format_table

    if in_full:
        for one in found:
            for text in detail_lines(one):
                out.print(text, markup=False)
            out.print()
    for line in format_table(summary_table(found), right=(3, 5)):
        out.print(line)
    if differences is not None:
        rows, differing = counted(len(found), "row"), counted(len(differences), "difference")
        out.print(f"\n{rows}, {differing} from the registry")
        for id, field, expected, text in differences:
            out.print(f"  {id}, {field}: expected {expected}, found {text}", markup=False)
    if interrupted:
        out.print(f"\nincomplete: interrupted; {len(found)} of {total} rows were decided")


def _write_counterexamples(found: Sequence[DecidedRow], folder: Path, out: Console) -> dict[str, str]:
    """Write the counterexample to each refuted row, and return the paths by the row's id."""
    from precede.checker.papers.counterexample_files import write_counterexample

    written = {one.row.id: str(file) for one in found if (file := write_counterexample(one, folder)) is not None}
    out.print(f"\n{len(written)} refuting runs written to {folder}")
    return written
