"""`precede claims`: run the evidence of the registry (`papers/`), or print what is registered."""

from pathlib import Path
from typing import Any

import click

from precede.checker.api.claim_options import ClaimsOptions
from precede.checker.support.errors import HOLDS, UsageError
from precede.checker.support.output_kinds import FINDINGS
from precede.checker.support.progress import LoggedProgress
from ..common.declared_options import declared_options
from ..common.options import (
    console_for,
    given_parameters,
    json_option,
    reject_options,
    reject_other_options,
    require_output_option,
    write_or_print,
)
from ..common.result_output import run_and_report


@click.command()
@click.argument("ids", nargs=-1, metavar="[ID]...")
@declared_options(ClaimsOptions, "check", "quick")
@click.option("--list", "only_list", is_flag=True, help="List the recorded verdicts, and decide nothing.")
@declared_options(ClaimsOptions, "witnesses", "keep")
@json_option
@declared_options(ClaimsOptions, "only_readings", "both")
@click.option("--findings", "as_page", is_flag=True,
              help="Print all registered verdicts as one Markdown page, and decide nothing.")  # fmt: skip
@click.option("-o", "--output", type=click.Path(path_type=Path), metavar="FILE",
              help="With --findings: write the page into this file.")  # fmt: skip
@click.option("--pages", type=click.Path(path_type=Path), metavar="FOLDER",
              help="Write an overview and a page for each paper, in Markdown, and decide nothing.")  # fmt: skip
def claims(as_page: bool, output: Path | None, pages: Path | None, **values: Any) -> int:
    """Decide the papers' claims, and the readings of their ambiguous steps.

    ID names a claim (C-KS-T4) or a reading (KS-2a), or is the beginning of several ids. Without one, all claims are
    decided, by exploration, Z3, TLC or simulation. A verdict is proved (for any number of processes), holds up to (a
    bound), refuted, no effect (of a reading, up to a bound), or open. The exit code is 12 if one is refuted, and else
    3 if one is undecided. With --check it is 12 only where the registry expects something else.
    """
    if pages is not None:
        return _write_pages(pages)
    if as_page:
        reject_other_options("--findings", "as_page", "output")
        return _write_findings(output)
    reject_options("--findings", "output")  # --output needs --findings
    return _decide(**values)


def _write_findings(output: Path | None) -> int:
    from precede.checker.papers.findings import render_findings_page
    from ..evidence import build_task

    require_output_option(output, FINDINGS)
    write_or_print(output, render_findings_page(build_task), FINDINGS)
    return HOLDS


def _write_pages(folder: Path) -> int:
    from precede.checker.papers.loader import load_registry
    from precede.checker.papers.paper_pages import write_pages
    from ..evidence import build_task

    if set(given_parameters()) != {"pages"}:
        raise UsageError("--pages writes all pages; it takes no ID and no other option")
    written = write_pages(folder, load_registry(), build_task)
    click.echo(f"{len(written)} pages written; start with {written[0]}")
    return HOLDS


def _decide(only_list: bool, json_target: str | None, **values: Any) -> int:
    """Decide the named rows of the registry, or only list their expected verdicts. Return the exit code."""
    from precede.checker.papers.claim_check import find_listed_rows, run_claims
    from precede.checker.papers.listing import listing_lines

    options = ClaimsOptions(**values)
    if not only_list:
        return run_and_report(run_claims, options, json_target=json_target, line=LoggedProgress)
    reject_other_options("--list, which decides nothing", "only_list", "ids", "only_readings", "both")
    out = console_for(None)
    for line in listing_lines(find_listed_rows(options)):
        out.print(line)
    return HOLDS
