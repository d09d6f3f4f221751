"""`precede audit`: check the message logs of a real system for violations of causal order."""

from __future__ import annotations

import re
from pathlib import Path
from typing import Any, get_args

import click

from precede.checker.api.log_audit import Attempt, AuditOptions, EventOrder, LogFormat, run_audit
from precede.checker.support.files import write_text
from precede.checker.support.progress import ProgressLine
from .options import Seconds, Size, ascii_option, console_for, json_option, probe_targets
from .result_output import report

EPILOG = """\b
Logs: NDJSON, JSON arrays, CSV and TSV, Parquet, key=value lines, sentences ("a sends m1 to b"), lines with
vector clocks (ShiViz, GoVector), spans (OpenTelemetry, Jaeger, Zipkin), traces of precede; also gzip, UTF-16,
and exports of Docker, kubectl, CloudWatch and Loki. A LOG is a file, a folder, an hdfs: URI, or - for standard input.
The manual: docs/guides/auditing.md.

\b
Exit codes:
  0        every log was understood, and every execution is causally ordered
  12       causal order is violated, handlers of one key race, or the log does not follow --model
  3        no violation was found, but not everything was understood; the first line says what to do
  2        wrong options, or a regular expression that exceeds --parse-limit
  153      a log that cannot be read or is of no known format; --out that cannot be written

\b
Problems, by code:
  broken-line      no event                         gap              the log lacks events
  sent-twice       an id is sent again              no-own-component no entry for the own process
  never-sent       delivered, its send is missing   bad-clock        no map or array of whole numbers
  delivered-twice  again, after a successor         clock-decreases  a process knows less than before
  received-twice   arrived again                    ahead-of-owner   knows what has not happened
  not-addressed    delivered at no destination      clocks-disagree  knows an event, not its past
  cycle            delivered before it is sent      too-large        too large to check
  no-kind          neither send nor delivery said   unknown-process  in clocks, but without events
  time-order       lines and times disagree         nothing-new      a receipt that may be overtaken
  two-spellings    names that differ only in case   unmatched-span   a consumer without a send
  never-handled    an earlier message is skipped    dropped-links    a span lacks some links
  no-times         replicas, but no times           overlap          handlers end out of order
  clock-skew       clocks contradict --skew         within-skew      too close to tell
  concurrent       sends that may have no order     none-compared    all failed or lack the key
"""
FORMATS = get_args(LogFormat)
SECONDS_PER_UNIT = {"": 1.0, "s": 1.0, "ms": 1e-3, "us": 1e-6, "ns": 1e-9}


def _parse_skew(context: click.Context, parameter: click.Parameter, value: str) -> float:
    found = re.fullmatch(r"(\d*\.?\d+(?:e-?\d\d?)?) ?([mun]?s|)", value, re.ASCII)
    if not found:
        raise click.BadParameter(f"{value!r} is not a duration such as 50ms or 0.05")
    return float(found[1]) * SECONDS_PER_UNIT[found[2]]


@click.command(epilog=EPILOG)
@click.argument("logs", nargs=-1, metavar="LOG...")
@click.option("--key", metavar="FIELD", help="Only messages with the same value of this field must be in order, across "
              "all replicas of a consumer group.")  # fmt: skip
@click.option("--attempt", type=click.Choice(get_args(Attempt)), default=AuditOptions.attempt, show_default=True,
              help="Which delivery of a message counts.")  # fmt: skip
@click.option("--skew", default="0", show_default=True, metavar="TIME", callback=_parse_skew,
              help="How far the clocks of two replicas may differ: 50ms, or seconds.")  # fmt: skip
@click.option("-v", "--verbose", is_flag=True, help="Also print crowns, and the bytes that algorithms would add.")
@click.option("--html", metavar="FILE", help="Write one page with the verdict and the violations to step through.")
@click.option("--follow", is_flag=True, help="Check the log while it is written, and print each violation at once.")
@click.option("--window", default=AuditOptions.window, show_default=True, metavar="N",
              help="How many messages --follow remembers.")  # fmt: skip
@click.option("--model", metavar="NAME", help="Replay the log through this model, such as ks or file.py:Class.")
@click.option("--reading", "readings", multiple=True, metavar="ID", help="A reading of that model; may be repeated.")
@click.option("--set", "settings", multiple=True, metavar="NAME=VALUE", help="A parameter of it; may be repeated.")
@click.option("--send", multiple=True, metavar="WORD,...", help="The log's words for a send.")
@click.option("--receive", multiple=True, metavar="WORD,...", help="Its words for the arrival of a message.")
@click.option("--deliver", multiple=True, metavar="WORD,...", help="Its words for the delivery to the application.")
@click.option("--other", multiple=True, metavar="WORD,...", help="Its words for events that are none of these.")
@click.option("--field", "fields", multiple=True, metavar="MEANING=NAME", help="The log's field for process, kind, "
              "message, destinations, sender, channel, partition, clock, time, end, duration, status, instance, "
              "namespace, service, group, trace, execution or text.")  # fmt: skip
@click.option("--format", type=click.Choice(FORMATS, case_sensitive=False), metavar="NAME",
              help=f"{', '.join(FORMATS)}.  [default: the one that explains most lines]")  # fmt: skip
@click.option("--order", type=click.Choice(get_args(EventOrder)),
              help="The order of a process's events.  [default: lines]")  # fmt: skip
@click.option("--out", metavar="DIR", help="Store tables, diagrams and ShiViz logs here; a second run resumes.")
@click.option("--parser", metavar="REGEX", help="A pattern for one event, with the groups host and clock, or "
              "kind and message (also host, to, sender, channel, time, event); or the name of a "
              "known one: chord, broadcast, simpledb, facebook, ewd998.")  # fmt: skip
@click.option("--delimiter", metavar="REGEX", help="The separator between the executions of a ShiViz log.")
@click.option("--parse-limit", type=Seconds(), default=AuditOptions.parse_limit, show_default=True, metavar="SECONDS",
              help="The time limit for one regular expression on one log.")  # fmt: skip
@click.option("--together", metavar="NAME", help="The execution for all events, of any log, that name none.")
@click.option("--diagrams", default=AuditOptions.diagrams, show_default=True, metavar="N",
              help="Diagrams of an execution in --out, at most (0 to 100).")  # fmt: skip
@click.option("--master", metavar="URL", help="Let Spark read and distribute: local[*], spark://HOST:PORT, "
              "...  [default: local[*] from 1 GiB of logs on, else one process]")  # fmt: skip
@click.option("--memory", type=Size(), default="2G", show_default=True, metavar="SIZE", help="Memory of each executor.")
@ascii_option
@json_option
def audit(json_target: str | None, **values: Any) -> int:
    """Check whether the logs or traces of a real system delivered messages in causal order, or in order per key.

    The report has the smallest violation with its causal chain, and counts by consumer and topic. With -v: also whether
    the run is synchronous, and the control information that KS, RST, SES and Jang et al. would have carried.
    """
    options = AuditOptions(json=json_target, **values)
    if options.follow:
        return run_audit(options, on_line=click.echo).exit_code
    probe_targets(json_target)
    with ProgressLine() as progress:
        result = run_audit(options, progress)
    if options.html and result.details:
        from precede.checker.output.viewer.audit_report import render_audit_page

        write_text(Path(options.html), render_audit_page(result.details))
    report(result, None, json_target)
    for written, message in ((options.out, "kept in"), (options.html, "page written to")):
        if written:
            console_for(json_target).print(f"\n{message} {written}")
    return result.exit_code
