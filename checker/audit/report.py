"""The result of an audit (`AuditResult`), as JSON and as text. A *document* is one execution's JSON object.

An *execution* is one recorded run of a system. A *doubt* is a reason why the audit is incomplete. A *crown* is a cycle
of messages that rules out synchronous communication.
"""

from __future__ import annotations

import json
from collections.abc import Iterable, Iterator
from typing import Any

from rich.text import Text

from precede.checker.core.diagram import chart_of, draw_text
from precede.checker.core.report import format_table
from precede.checker.core.result import JobResult
from precede.checker.core.trace import Trace
from precede.checker.core.trace.parser import parse_trace
from precede.checker.core.trace.values import printable
from precede.checker.support.errors import HOLDS, INCOMPLETE, VIOLATED, UsageError
from precede.checker.support.formats.audit import AUDIT
from precede.checker.support.progress import counted
from .conformance import FOLLOWS, UNDECIDED
from .documents import format_violation
from .execution_audit import AuditOutcome
from .read_stats import LineTally, format_word_lines
from .tables import shorten

WORST_FIRST = ("none", "fifo", "incomplete", "causal", "synchronous")
VERDICT_LABELS = {
    "synchronous": "realisable with synchronous communication",
    "causal": "causally ordered",
    "fifo": "FIFO, not causally ordered",
    "none": "neither causally ordered nor FIFO",
    "incomplete": "incomplete",
}
VERDICT_STYLES = dict(synchronous="green", causal="green", fifo="bold red", none="bold red", incomplete="yellow")
COLUMNS = ("execution", "processes", "events", "messages", "early", "problems", "verdict")
FORMAT_LABELS = {
    "ShiViz": "matches of an expression",
    "clocks": "lines with vector clocks",
    "OpenTelemetry": "spans, numbered by start time",
}
AMBIGUITY_LABELS = {
    "events that took nothing over": "events whose clock learns nothing from others",
    "one event sent to several": "events read as a send to several processes",
    "several messages received in one event": "events read as several receipts",
    "out of order in the log": "processes whose lines were sorted by their clocks",
    "first events missing": "processes whose first events are missing",
    "known before the log begins": "clock entries learnt before the log begins",
}
"""Readable labels for those keys of the JSON field `not_told` that do not explain themselves."""
MAX_SHOWN = 20
MAX_SHOWN_PROBLEMS = 5

Document = dict[str, Any]


def build_json_report(result: AuditOutcome) -> Document:
    """Return the whole audit in the precede-audit JSON format."""
    worst = next((v for v in WORST_FIRST if result.verdicts[v]), "incomplete")
    return AUDIT.document(
        verdict="incomplete" if result.exit_code == INCOMPLETE else worst,
        exit_code=result.exit_code,
        answer=format_headline(result),
        doubts=result.doubts,
        engine=result.engine,
        verdicts=result.verdicts,
        executions_total=result.executions,
        events_total=result.events,
        problems_total=result.problems,
        taken_from_out=result.resumed,
        notes=result.notes,
        logs=result.logs,
        executions=result.documents,
    )


def sort_worst_first(result: AuditOutcome) -> list[Document]:
    """Return the executions' documents, those with violations and problems first."""
    return sorted(result.documents, key=severity)


def severity(document: Document) -> tuple[int, bool, str]:
    """Return the key by which the worst execution sorts first."""
    return WORST_FIRST.index(document["verdict"]), document["well_formed"], document["execution"]


def headline_trace(result: AuditOutcome) -> Trace | None:
    """Return the events around the violation that the headline names, or else around another; None without one."""
    texts = (text for document in sort_worst_first(result) for text in result.traces.get(document["execution"], ()))
    return next((parse_trace(json.loads(text)) for text in texts), None)


def format_headline(result: AuditOutcome) -> str:
    """Return the result of the audit in one sentence."""
    if result.deviation:
        return printable(f"violated: {_format_conformance(result.deviation)}")
    if result.exit_code == VIOLATED:
        return f"violated: {format_violation(sort_worst_first(result)[0]['causal_pair'])}"
    if result.exit_code == INCOMPLETE:
        return printable(f"incomplete: {result.doubts[0]}")
    deliveries = counted(result.deliveries, "delivery", "deliveries")
    if any(document["messages_from"] != "ids" for document in result.documents):
        caveat = "an overtaken message shows only with message ids"
        return f"no violation in the {deliveries} that the clocks show; {caveat}"
    return f"holds: causal order, for the {deliveries} of the log"


def further_doubts(result: AuditOutcome) -> list[str]:
    """Return the reasons for incompleteness that the headline does not mention."""
    return result.doubts[result.exit_code == INCOMPLETE :]


def format_summary_row(document: Document) -> list[str]:
    """Return an execution's cells for the `COLUMNS` of the summary table."""
    counts = [f"{document[name]:,}" for name in ("processes", "events", "messages", "early_deliveries")]
    is_inferred = document["messages_from"] != "ids" and document["verdict"] != "incomplete"
    verdict = VERDICT_LABELS[document["verdict"]] + " (as far as clocks show)" * is_inferred
    return [_shorten_path(document["execution"]), *counts, f"{sum(document['problem_counts'].values()):,}", verdict]


def format_report(result: AuditOutcome) -> Iterable[Text]:
    """Yield the lines of the report: the headline, the summary table, each execution's details, and the input read."""
    style = {VIOLATED: "bold red", INCOMPLETE: "yellow"}.get(result.exit_code, "green")
    yield Text(format_headline(result), style=style)
    yield from (Text(printable(f"incomplete: {doubt}"), style="yellow") for doubt in further_doubts(result)[:MAX_SHOWN])
    if unread := [note.removeprefix("left out: ") for note in result.notes if note.startswith("left out: ")]:
        more = f" (and {counted(len(unread) - 1, 'more file')}, see the notes)" if unread[1:] else ""
        yield Text(printable(f"not read: {unread[0][:300]}{more}"), style="yellow")
    if trace := headline_trace(result):
        yield from (Text(), *draw_text(chart_of(trace)))
    documents = sort_worst_first(result)[:MAX_SHOWN]
    rows: list[list[Any]] = [format_summary_row(document) for document in documents]
    for row, document in zip(rows, documents, strict=True):
        row[-1] = Text(row[-1], style=VERDICT_STYLES[document["verdict"]])
    if rows:
        yield Text()
        yield from format_table([COLUMNS, *rows], right=[1, 2, 3, 4, 5])
    if result.executions > MAX_SHOWN:
        counts = (f"{count:,} {VERDICT_LABELS[verdict]}" for verdict, count in result.verdicts.items() if count)
        yield Text(f"  ... in all {', '.join(counts)}")
    for document in documents:
        lines = [*format_findings(document), *_format_other_violations(document)]
        lines += [*format_remarks(document, MAX_SHOWN_PROBLEMS), *_format_costs(document)]
        if lines:
            yield Text()
            yield Text(_shorten_path(document["execution"]), style="bold")
            yield from (Text(printable(f"  {line}")) for line in lines)
    yield Text()
    yield from (Text(printable(line)) for line in format_read_stats(result, MAX_SHOWN))


def format_read_stats(result: AuditOutcome, limit: int) -> Iterator[str]:
    """Yield lines on at most `limit` logs: their format, their fields, and everything that was ignored."""
    for log in result.logs[:limit]:
        meanings = log["fields"].items()
        renamed = [f"`{shorten(n)}` as {meaning}" for meaning, names in meanings for n in names if n != meaning]
        fields = f", with {', '.join(renamed)}" if renamed else ""
        format = FORMAT_LABELS.get(log["format"], log["format"])
        yield f"read {_shorten_path(log['file'])} as {format}: {counted(log['events'], 'event')}{fields}"
        if log["ignored_fields"]:
            yield f"  fields not used: {', '.join(map(shorten, log['ignored_fields'][:MAX_SHOWN]))}"
        if log["passed_over"]["count"]:
            yield f"  passed over: {LineTally(**log['passed_over'])}"
        if log["without_kind"]["count"]:
            yield f"  without a kind, so taken as local events: {LineTally(**log['without_kind'])}"
        if log["other_words"]:
            words = {word: LineTally(**lines) for word, lines in log["other_words"].items()}
            yield f"  taken as neither send, receipt nor delivery: {format_word_lines(words)}"
        for name, lines in log["unusable_fields"].items():
            yield f"  unusable {name}, so the event counts without: {LineTally(**lines)}"
    if len(result.logs) > limit:
        yield f"... and {counted(len(result.logs) - limit, 'more log')}; --json has all"
    if result.engine != "one process":
        yield f"audited by {result.engine}"
    if result.resumed:
        yield f"{counted(result.resumed, 'execution')} taken from --out"
    yield from (f"note: {note[:300]}" for note in result.notes[:limit])


def format_findings(document: Document) -> Iterator[str]:
    """Yield the model's conformance verdict, and the smallest counterexample to each ordering that fails."""
    crown, causal, fifo = document["crown"], document["causal_pair"], document["fifo_pair"]
    if document.get("model"):
        yield _format_conformance(document["model"])
    if causal:
        yield "not causal; the smallest example:"
        yield from (f"  {line}" for line in _format_counterexample(causal))
    if fifo and any(fifo[part] != causal[part] for part in ("early", "late", "process")):
        yield f"not FIFO: {format_violation(fifo)} ({format_location(fifo['early_delivered'])})"
    if crown:
        names = [f"{shorten(link['message'])} ({format_location(link['sent'])})" for link in crown["messages"][:4]]
        names += ["..."] * (crown["size"] > 4)
        yield f"not synchronous: {crown['size']} messages cross each other: {', '.join(names)}"
    if causal:
        delays, lost = document["delays"], document["early_before_undelivered"]
        only = f", {lost:,} of them before a message that is never delivered" if lost else ""
        time = f", {delays['time_total']:g} in the log's time" if delays["time_total"] is not None else ""
        cost = f"; holding back would have cost {counted(delays['events_total'], 'event')} of delay{time}"
        early = counted(document["early_deliveries"], "delivery", "deliveries")
        yield f"{early} too early{only}{cost * bool(delays['held'])}"


def _format_counterexample(pair: Document) -> Iterator[str]:
    """Yield the events from the send of the overtaken message to its delivery."""
    steps = [(pair["late_sent"], "sends", pair["late"])]
    for link in pair["chain"]:
        if link["sent"] != pair["late_sent"]:
            steps.append((link["sent"], "sends", link["message"]))
        steps.append((link["delivered"], "delivers", link["message"]))
    steps += [(pair["early_sent"], "sends", pair["early"]), (pair["early_delivered"], "delivers", pair["early"])]
    steps.append((pair["late_delivered"], "only now delivers", pair["late"]))
    for event, verb, name in steps:
        if event:
            yield f"{format_location(event)}: {shorten(event['process'])} {verb} {shorten(name)}"
    if not pair["late_delivered"]:
        yield f"the log has no delivery of {shorten(pair['late'])} at {shorten(pair['process'])}"


def _format_other_violations(document: Document) -> Iterator[str]:
    for row in document["violations"][:MAX_SHOWN_PROBLEMS] if document["early_deliveries"] > 1 else ():
        late = shorten(row["late"]) if row["late"] else "a message that it never delivers"
        where = f"{_shorten_path(row['early_file'])}:{row['early_line']}"
        yield f"  {where}: {shorten(row['process'])} delivers {shorten(row['early'])} before {late}"
    if document["early_deliveries"] > MAX_SHOWN_PROBLEMS:
        yield "  ... --html and --out have the others"


def _format_conformance(model: Document) -> str:
    if model["verdict"] == FOLLOWS:
        return f"the log follows {model['name']}: {model['explanation']}"
    where = f" ({format_location(model)})" if model["file"] else ""
    if model["verdict"] == UNDECIDED:
        return f"the log was not compared with {model['name']}: {model['explanation']}{where}"
    return f"the log does not follow {model['name']}: {model['verdict']}: {model['explanation']}{where}"


def format_location(event: Document) -> str:
    """Return an event's source location, such as "shop.log:17"."""
    return f"{_shorten_path(event['file'])}:{event['line']}"


def _shorten_path(path: str) -> str:
    return printable(path if len(path) <= 80 else f"...{path[-77:]}")


def format_remarks(document: Document, limit: int) -> Iterator[str]:
    """Yield at most `limit` problems of an execution, followed by its notes."""
    for problem in document["problems"][:limit]:
        yield f"{format_location(problem)}: {problem['code']}: {problem['text'][:300]}"
    if left := sum(document["problem_counts"].values()) - min(limit, len(document["problems"])):
        yield f"... and {counted(left, 'more problem')}"
    if document["undelivered"]:
        yield f"not delivered when the log ends: {document['undelivered']:,} of {document['copies']:,} copies"
    if document["not_told"]:
        parts = (f"{AMBIGUITY_LABELS.get(name, name)}: {count:,}" for name, count in document["not_told"].items())
        yield f"where the clocks leave messages unclear: {'; '.join(parts)}"
    yield from (f"note: {note}" for note in document["notes"])


def _format_costs(document: Document) -> Iterator[str]:
    costs = {name: cost for name, cost in document["control_information"].items() if cost and cost["copies"]}
    if costs:
        parts = (f"{name} {cost['bytes_mean']:.1f} (largest {cost['bytes_most']:,})" for name, cost in costs.items())
        yield f"bytes that an algorithm would add to a packet, on average: {', '.join(parts)}"


class AuditResult(JobResult):
    """The verdict on some logs; true if it `holds`. `details` is None after `follow`, which has only lines of text."""

    def __init__(self, exit_code: int, details: AuditOutcome | None, followed: Iterable[str] = ()) -> None:
        self._exit_code, self.details, self._followed = exit_code, details, list(followed)

    @property
    def exit_code(self) -> int:
        """12 if causal order or the model is violated, 3 if not everything could be checked, else 0."""
        return self._exit_code

    @property
    def holds(self) -> bool:
        """Whether every log was understood, and no violation was found."""
        return self.exit_code == HOLDS

    def __bool__(self) -> bool:
        return self.holds

    @property
    def trace(self) -> Trace | None:
        """The events around one violation of causal order, as a run; None without one, and after `follow`."""
        return headline_trace(self.details) if self.details else None

    def lines(self) -> Iterable[Text | str]:
        """Return the verdict, a table of the executions, the details of each, and how the logs were read."""
        return format_report(self.details) if self.details else self._followed

    def as_json(self) -> dict[str, Any]:
        """Return the JSON object of `precede audit`. Raises UsageError after `follow`."""
        if self.details is None:
            raise UsageError("an audit with follow has no JSON, since that needs the whole log")
        return build_json_report(self.details)
