"""`precede audit`: check the message logs of a real system for violations of causal order.

The flags are the fields of `AuditOptions`, and `run_audit` does the work. `EPILOG` ends the help page. KS, RST and SES
are published algorithms.
"""

import re
from typing import Any

import click

from precede.checker.api.log_audit import LOG_FORMATS, AuditOptions, run_audit
from precede.checker.support.outputs import STDOUT
from precede.checker.support.portable import reuse_freed_memory
from precede.checker.support.progress import LoggedProgress
from ..common.declared_options import declared_option, declared_options
from ..common.options import ascii_option, console_for, json_option, require_command_outputs, write_json
from ..common.result_output import report

EPILOG = """\b
Logs: NDJSON, JSON arrays, CSV and TSV, Parquet, key=value lines, sentences ("a sends m1 to b"), lines with
vector clocks (ShiViz, GoVector), spans (OpenTelemetry, Jaeger, Zipkin, ClickHouse), traces of precede; also gzip,
and exports of Docker, kubectl, journalctl, CloudWatch and Loki.
A LOG is a file, a folder, an hdfs: URI, or - for standard input.
The manual, with the codes of problems in a report: docs/guides/auditing.md.

\b
Exit codes:
  0        every log was understood, and every execution is causally ordered
  12       causal order or --sequence is violated, handlers of one key race, or the log does not follow --model
  3        something was not understood or nothing compared, or the answer rests on a guess; it says what to do
  2        wrong options, or a regular expression that exceeds --parse-limit
  153      a log that cannot be read or is of no known format; --out that cannot be written
"""
SECONDS_PER_UNIT = {"": 1.0, "s": 1.0, "ms": 1e-3, "us": 1e-6, "ns": 1e-9}


def _parse_skew(context: click.Context, parameter: click.Parameter, value: str | None) -> float | None:
    if value is None:
        return None
    found = re.fullmatch(r"(\d*\.?\d+(?:e-?\d\d?)?) ?([mun]?s|)", value, re.ASCII)
    if not found:
        raise click.BadParameter(f"{value!r} is not a duration such as 50ms or 0.05")
    return float(found[1]) * SECONDS_PER_UNIT[found[2]]


@click.command(epilog=EPILOG)
@click.argument("logs", nargs=-1, metavar="LOG...")
@declared_options(AuditOptions, without=("skew", "format"))
@declared_option(AuditOptions, "skew", type=str, callback=_parse_skew)
@declared_option(AuditOptions, "format", type=click.Choice(LOG_FORMATS, case_sensitive=False))
@ascii_option
@json_option
def audit(json_target: str | None, **values: Any) -> int:
    """Check whether the logs or traces of a real system delivered messages in causal order, or in order per key.

    The report has a small violation with its causal chain, and counts by consumer and topic. With -v: also whether
    the run is synchronous, and the control information that KS, RST, SES and Jang et al. would have carried.
    """
    options = AuditOptions(**values)
    require_command_outputs()
    if options.follow:
        result = run_audit(options, on_line=None if json_target == STDOUT else click.echo)
        write_json(json_target, result.as_json())
        return result.exit_code
    reuse_freed_memory()
    with LoggedProgress() as progress:
        result = run_audit(options, progress, needs_json=bool(json_target))
    report(result, json_target=json_target)
    for written, message in ((options.out, "kept in"), (options.html, "page written to")):
        if written:
            console_for(json_target).print(f"\n{message} {written}")
    return result.exit_code
