"""`precede bench --audit CASE`: measure audits on Spark, on generated logs with planted violations."""

from __future__ import annotations

import re

import click

from precede.checker.support.errors import HOLDS, EnvironmentProblem, UsageError
from precede.checker.support.progress import ProgressLine
from ..common.options import console_for

DEFAULT_SIZES = {"spans": ("50M", "500M"), "sequence": ("5M",), "frequent-key": ("5M",)}
FACTORS = {"": 1, "K": 10**3, "M": 10**6, "G": 10**9}


@click.command(hidden=True)
@click.option("--audit", "audit_case", type=click.Choice(list(DEFAULT_SIZES)),
              help="Measure an audit on Spark: of spans, or with --sequence against a window query.")  # fmt: skip
@click.option("--size", "sizes", multiple=True, metavar="N",
              help="With --audit: the bytes of spans or the number of rows, such as 500M or 5G; may be repeated.  "
              "[default: 50M and 500M of spans, or 5M rows]")  # fmt: skip
@click.option("--master", metavar="URL",
              help="With --audit: where Spark runs.  [default: a standalone master with two workers]")  # fmt: skip
def bench_audit(audit_case: str, sizes: tuple[str, ...], master: str | None) -> int:
    """Measure an audit on Spark at each size."""
    from precede.checker.analyses.audit_benchmark import STANDALONE_MASTER, measure_audits, table_rows
    from precede.checker.render.report import format_table

    numbers = [_parse_size(text) for text in sizes or DEFAULT_SIZES[audit_case]]
    with ProgressLine() as progress:
        timings = measure_audits(audit_case, numbers, master or STANDALONE_MASTER, progress.update)
    out = console_for(None)
    for line in format_table(table_rows(timings), right=range(1, 8)):
        out.print(line)
    out.print("  seconds: wall clock, with Spark started; ratio: to the window query, or else to the first size")
    out.print("  longest task: its share of the seconds; driver: the peak memory of Python and Java together")
    if not all(timing.is_exact for timing in timings):
        raise EnvironmentProblem("the findings differ from the planted violations, so these times mean nothing")
    return HOLDS


def _parse_size(text: str) -> int:
    if found := re.fullmatch(r"([1-9][0-9]{0,11})([KMG]?)B?", text.upper()):
        return int(found[1]) * FACTORS[found[2]]
    raise UsageError(f"--size {text}: write a number such as 500K, 50M or 5G")
