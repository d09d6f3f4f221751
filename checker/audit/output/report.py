"""Present the result of an audit as text and as JSON. `AuditResult` is what `precede.audit` returns.

The text has a *headline* with the verdict, a diagram of one violation, a table of the executions, the details of each,
and how the logs were read.
"""

import json
from collections.abc import Iterable, Iterator, Mapping
from typing import Any

from rich.text import Text

from precede.checker.core.job_result import JobResult
from precede.checker.core.trace import Trace
from precede.checker.core.trace.parser import parse_trace
from precede.checker.core.trace.values import printable
from precede.checker.render.report import fit_lines, format_table, output_width
from precede.checker.render.text import draw_text
from precede.checker.render.trace_chart import chart_of
from precede.checker.support.formats.audit import AUDIT, FOLLOWED_AUDIT
from precede.checker.support.progress import counted
from precede.checker.support.shell import format_command
from precede.checker.support.verdicts import Verdict, append_restrictions, verdict_exit_code
from ..execution_audit import AuditOutcome
from ..handlers.findings import format_finding
from ..handlers.handler_order import OrderRules
from ..order.evidence import Evidence
from ..readers.detection import CLOCKS, SHIVIZ, SPANS
from ..readers.fields import STATEMENT, STATEMENT_KIND
from ..readers.read_stats import LineTally, format_word_lines
from ..readings import format_readings
from ..replay.findings import FOLLOWS, UNDECIDED
from ..tables import format_option, list_some, shorten
from .document_types import ExecutionDocument, Json, Location
from .documents import FROM_CLOCKS, format_violation

WORST_FIRST = ("none", "fifo", "race", "incomplete", "causal", "synchronous")
"""The verdicts on an execution. `VERDICT_LABELS` says what they mean."""
VERDICT_LABELS = {
    "synchronous": "realisable with synchronous communication",
    "causal": "causally ordered",
    "fifo": "FIFO, not causally ordered",
    "none": "neither causally ordered nor FIFO",
    "race": "handlers of one key overlap",
    "incomplete": "incomplete",
}
HEADLINE_STYLES = {Verdict.HOLDS: "green", Verdict.INCOMPLETE: "yellow", Verdict.VIOLATED: "bold red"}
VERDICT_STYLES = dict(synchronous="green", causal="green", incomplete="yellow")
NOT_COMPARED_LABELS = {
    "batches": ("pair", "{} within a batch"),
    "concurrent": ("pair", "{} that concurrent requests sent at once"),
    "unordered": ("pair", "{} of one key whose sends have no causal order"),
    "overlaps": ("handler", "the ends of {} that overlap"),
    "failed": ("message", "{} whose every attempt failed"),
    "unmatched": ("consumer span", "{} without a producer"),
    "unhandled": ("receive span", "{} whose message is never handled"),
    "keyless": ("message", "{} without the key"),
    "unconsumed": ("send", "{} that no consumer matches"),
}
"""For each cause why something was not compared: the noun that is counted, and the phrase around that count."""
KEY_FINDING_LABELS = {
    "findings": "early or racing across replicas or handlers",
    "undecided": "undecided between replicas",
    "reversed": "against the order of the send times",
}
"""What an audit without --key may notice about the field that looks like a key, worst first."""
GROUP_NOUNS = {
    "early": ("early delivery", "early deliveries"),
    "race": ("race", "races"),
    "undecided": ("undecided", "undecided"),
}
"""The singular and plural for each kind of finding."""
COLUMNS = ("execution", "processes", "events", "messages", "early", "problems", "verdict")
FORMAT_LABELS = {
    SHIVIZ: "matches of an expression",
    CLOCKS: "lines with vector clocks",
    SPANS: "spans, numbered by start time",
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
UNUSABLE_EFFECTS = {
    "time": "the event counts without",
    "destinations": "the event counts without",
    "status": "no attempt counts as failed (a warning, an unknown word, a contradiction, or no position)",
}
"""What follows if a line's value for an optional field cannot be used."""
SPANS_CAVEAT = "work outside the spans, as in a thread pool, is not seen"
RESOURCES_CAVEAT = "assuming one replica of each service, since the spans lack `ResourceAttributes`"
MAX_SHOWN = 20
MAX_SHOWN_PROBLEMS = 5


def build_json_report(result: AuditOutcome) -> Json:
    """Return the whole audit in the precede-audit JSON format."""
    worst = next((v for v in WORST_FIRST if result.verdicts.get(v)), "incomplete")
    return AUDIT.document(
        verdict="incomplete" if result.verdict == Verdict.INCOMPLETE else worst,
        outcome=result.verdict,
        exit_code=verdict_exit_code(result.verdict),
        answer=format_headline(result),
        restrictions=list_restrictions(result),
        doubts=result.doubts,
        readings=result.readings,
        engine=result.engine,
        verdicts=result.verdicts,
        executions_total=result.executions,
        events_total=result.events,
        problems_total=result.problems,
        ordered_pairs_total=result.totals["ordered_pairs"],
        evaluated=result.totals["ordered_pairs"],
        key=result.rules.key,
        attempt=result.rules.attempt,
        skew=result.rules.skew,
        key_command=format_key_command(result) if result.key_field else None,
        taken_from_out=result.resumed,
        notes=result.notes,
        logs=result.logs,
        executions=[{**each, "outcome": _find_execution_outcome(each, result)} for each in result.documents],
    )


def _find_execution_outcome(document: ExecutionDocument, result: AuditOutcome) -> Verdict:
    """Return the verdict on one execution. A doubt about the logs may concern any of them, so then none holds."""
    if result.is_contested:
        return Verdict.INCOMPLETE
    replay = document["model"] or {"verdict": FOLLOWS}
    if document["verdict"] in ("none", "fifo", "race") or replay["verdict"] not in (FOLLOWS, UNDECIDED):
        return Verdict.VIOLATED
    is_decided = document["verdict"] != "incomplete" and replay["verdict"] == FOLLOWS
    return Verdict.HOLDS if is_decided and not result.doubts else Verdict.INCOMPLETE


def sort_worst_first(result: AuditOutcome) -> list[ExecutionDocument]:
    """Return the executions' documents, those with violations and problems first."""
    return sorted(result.documents, key=severity)


def severity(document: ExecutionDocument) -> tuple[int, bool, str]:
    """Return the key by which the worst execution sorts first."""
    return WORST_FIRST.index(document["verdict"]), document["well_formed"], document["execution"]


def headline_trace(result: AuditOutcome) -> Trace | None:
    """Return the events around the violation that the headline names, or else around another; None without one."""
    texts = (text for document in sort_worst_first(result) for text in result.traces.get(document["execution"], ()))
    return next((parse_trace(json.loads(text)) for text in texts), None)


def describe_unread_lines(logs: Iterable[Json]) -> list[str]:
    """Return a clause that counts the lines which were passed over or have no kind of event, if there are any."""
    count = sum(log["passed_over"]["count"] + log["without_kind"]["count"] for log in logs)
    return [f"{counted(count, 'line was', 'lines were')} not read"] if count else []


def describe_missing_resources(logs: Iterable[Json]) -> list[str]:
    """Return a clause if some log has spans whose replicas cannot be told apart."""
    return [RESOURCES_CAVEAT] if any(log.get("lacks_resources") for log in logs) else []


def list_restrictions(result: AuditOutcome) -> list[str]:
    """Return the clauses of the headline on what the audit has left out or assumed."""
    clauses = _list_log_restrictions(result)
    if result.verdict != Verdict.HOLDS:
        return clauses
    return list_coverage_limits(result.evidence, result.totals, result.rules) + clauses


def _list_log_restrictions(result: AuditOutcome) -> list[str]:
    """Return the restrictions that end the headline. Those on the compared pairs stand beside the count of pairs."""
    assumed = describe_missing_resources(result.logs)
    if result.verdict != Verdict.HOLDS:
        return assumed
    return ([SPANS_CAVEAT] if has_spans(result) else []) + assumed + describe_unread_lines(result.logs)


def format_headline(result: AuditOutcome) -> str:
    """Return the result of the audit in one sentence."""
    return append_restrictions(_state_verdict(result), _list_log_restrictions(result))


def _state_verdict(result: AuditOutcome) -> str:
    if result.deviation:
        return printable(f"violated: {_format_conformance(result.deviation)}")
    if result.verdict == Verdict.VIOLATED:
        worst = sort_worst_first(result)[0]
        if not worst["causal_pair"]:
            return f"violated: race: {format_finding('race', worst['groups'][0]['example'])}"
        text = f"violated: {format_violation(worst['causal_pair'])}{_format_share_within_key(result)}"
        if worst["problem_counts"].get("time-order") and result.rules.order is None:
            text += "; that is by the lines, and the times accuse other deliveries (--order time)"
        return text
    if result.verdict == Verdict.INCOMPLETE:
        return printable(f"incomplete: {result.doubts[0]}")
    deliveries = counted(result.deliveries, "delivery", "deliveries")
    scope = f" within each `{shorten(result.rules.key)}`" if result.rules.key else ""
    coverage = format_coverage(result.evidence, result.totals, result.rules)
    if result.evidence.excuse:  # to name the property and the deliveries would suggest that they were tested
        return f"holds: {coverage}"
    order = "semantic" if result.is_semantic else "causal"
    return f"holds: {order} order{scope}, for the {deliveries} of the log; {coverage}"


def format_pair_count(evidence: Evidence) -> str:
    """Return how many ordered pairs a "holds" rests on, and why it needs none if there are none."""
    pairs = counted(evidence.pairs, "ordered pair")
    return f"nothing to compare ({pairs}), because {evidence.excuse}" if evidence.excuse else f"{pairs} compared"


def format_coverage(evidence: Evidence, totals: Mapping[str, int], rules: OrderRules) -> str:
    """Return the end of a "holds": how many ordered pairs were compared, on what assumption, and what was not."""
    text = ", ".join([format_pair_count(evidence), *_describe_skew(totals, rules)])
    return append_restrictions(text, _describe_uncompared(evidence, totals))


def _describe_skew(totals: Mapping[str, int], rules: OrderRules) -> list[str]:
    clause = f"assuming that the replicas' clocks agree within {rules.skew:g} s (--skew)"
    return [clause] if totals.get("clocks") else []


def list_coverage_limits(evidence: Evidence, totals: Mapping[str, int], rules: OrderRules) -> list[str]:
    """Return the clauses on what the comparison of pairs has assumed, and on what it has left out."""
    return _describe_skew(totals, rules) + _describe_uncompared(evidence, totals)


def _describe_uncompared(evidence: Evidence, totals: Mapping[str, int]) -> list[str]:
    labels = NOT_COMPARED_LABELS.items()
    left_out = [label.format(counted(totals[cause], noun)) for cause, (noun, label) in labels if totals.get(cause)]
    if evidence.pairs and evidence.executions_without_pairs:
        left_out.append(f"{counted(evidence.executions_without_pairs, 'execution')} without an ordered pair")
    return [f"not compared: {', '.join(left_out)}"] if left_out else []


def format_key_command(result: AuditOutcome) -> str:
    """Return the command that repeats the audit for the field that seems to hold keys."""
    return f"{printable(result.command or '')} {format_option('--key', result.key_field or '')}"


def _find_key_finding(result: AuditOutcome) -> str | None:
    """Return the worst of the `KEY_FINDING_LABELS` that an audit with the likeliest --key would have; None if none."""
    return next((kind for kind in KEY_FINDING_LABELS if result.totals[kind]), None)


def format_key_reason(result: AuditOutcome) -> str | None:
    """Return why an audit without --key does not hold although each process is in order; None if there is no reason."""
    if (kind := _find_key_finding(result)) is None:
        return None
    what = f"{counted(result.totals[kind], 'delivery', 'deliveries')} of one `{shorten(result.key_field or '')}`"
    how = KEY_FINDING_LABELS[kind]
    return f"each process is in order, but not each key ({what} {how}); run {format_key_command(result)}"


def _format_share_within_key(result: AuditOutcome) -> str:
    """Return how many early deliveries would remain with the likeliest --key; "" if no field looks like a key."""
    if not result.key_field:
        return ""
    early = counted(result.totals["early_deliveries"], "early delivery", "early deliveries")
    return f"; {result.totals['early']:,} of {early} within one `{shorten(result.key_field)}`"


def list_further_reasons(result: AuditOutcome) -> list[str]:
    """Return the reasons for incompleteness that the headline does not mention."""
    return result.doubts[1:] if result.verdict == Verdict.INCOMPLETE else result.doubts


def format_summary_row(document: ExecutionDocument) -> list[str]:
    """Return an execution's cells for the `COLUMNS` of the summary table."""
    counts = [f"{document[name]:,}" for name in ("processes", "events", "messages", "early_deliveries")]
    verdict = VERDICT_LABELS[document["verdict"]]
    if document["messages_from"] == FROM_CLOCKS and document["verdict"] != "incomplete":
        verdict += " (as far as clocks show)"
    return [_shorten_path(document["execution"]), *counts, f"{sum(document['problem_counts'].values()):,}", verdict]


def format_report(result: AuditOutcome, verbose: bool = False) -> Iterable[Text]:
    """Return the report: the headline, the diagram, the summary table, each execution's details, and the input read.

    The lines of a violation are wrapped to the width of the output.
    """
    lines = _report_lines(result, verbose)
    return fit_lines(lines) if result.verdict == Verdict.VIOLATED else lines


def _report_lines(result: AuditOutcome, verbose: bool) -> Iterator[Text]:
    yield Text(format_headline(result), style=HEADLINE_STYLES[result.verdict])
    if trace := headline_trace(result):
        yield from (Text(), *draw_text(chart_of(trace)))
    label = "also" if result.verdict == Verdict.INCOMPLETE else "not fully checked"  # only the headline has a verdict
    for reason in list_further_reasons(result)[:MAX_SHOWN]:
        yield Text(printable(f"{label}: {reason}"), style="yellow")
    yield from map(Text, format_readings(result.readings, format_headline(result)))
    headline_has_command = result.verdict != Verdict.VIOLATED and _find_key_finding(result) is not None
    if result.key_field and not headline_has_command:
        yield Text(f"if only messages with the same key must be in order: {format_key_command(result)}")
    if unread := result.unread:
        more = f" (and {counted(len(unread) - 1, 'more file')}, see the notes)" if unread[1:] else ""
        yield Text(printable(f"not read: {unread[0][:300]}{more}"), style="yellow")
    documents = sort_worst_first(result)[:MAX_SHOWN]
    if documents:
        yield Text()
        yield from _format_summary_table(documents, must_fit=result.verdict == Verdict.VIOLATED)
    if result.executions > MAX_SHOWN:
        counts = (f"{count:,} {VERDICT_LABELS[verdict]}" for verdict, count in result.verdicts.items() if count)
        yield Text(f"  ... in all {', '.join(counts)}")
    is_spans = has_only_spans(result)
    for document in documents:
        lines = [*format_findings(document, verbose, is_spans), *format_remarks(document, MAX_SHOWN_PROBLEMS)]
        lines += _format_costs(document) if verbose else ()
        if lines:
            yield Text()
            yield Text(_shorten_path(document["execution"]), style="bold")
            yield from (Text(printable(f"  {line}")) for line in lines)
    yield Text()
    yield from (Text(printable(line)) for line in format_read_stats(result, MAX_SHOWN))


def _format_summary_table(documents: list[ExecutionDocument], must_fit: bool) -> list[Text]:
    """Return a row for each execution. With `must_fit`, a table that is too wide has its verdicts on separate lines."""
    counts: list[list[Any]] = []
    verdicts = []
    for document in documents:
        *cells, verdict = format_summary_row(document)
        counts.append(cells)
        verdicts.append(Text(verdict, style=VERDICT_STYLES.get(document["verdict"], "bold red")))
    numeric = range(1, len(COLUMNS) - 1)
    rows = ([*cells, verdict] for cells, verdict in zip(counts, verdicts, strict=True))
    table = format_table([COLUMNS, *rows], right=numeric)
    if not must_fit or max(line.cell_len for line in table) <= output_width():
        return table
    heading, *count_lines = format_table([COLUMNS[:-1], *counts], right=numeric)
    table = [heading]
    for line, styled in zip(count_lines, verdicts, strict=True):
        table += [line, Text.assemble("    ", styled)]
    return table


def format_read_stats(result: AuditOutcome, limit: int) -> Iterator[str]:
    """Yield lines on at most `limit` logs, on the engine, and the notes."""
    yield from format_logs_read(result.logs, limit)
    if has_spans(result) and result.verdict != Verdict.HOLDS:  # else the headline says it
        yield SPANS_CAVEAT
    if result.uses_spark:
        divided = f"{result.divided:,} of {counted(result.executions, 'execution')} divided among several tasks"
        yield f"audited by {result.engine}; {divided if result.divided else 'each execution was checked in one task'}"
    if result.resumed:
        yield f"{counted(result.resumed, 'execution')} taken from --out"
    yield from (f"note: {note[:300]}" for note in result.notes[:limit])


def format_logs_read(logs: list[Json], limit: int) -> Iterator[str]:
    """Yield lines on at most `limit` logs: their format, their fields, and everything that was ignored."""
    for log in logs[:limit]:
        format, events = FORMAT_LABELS.get(log["format"], log["format"]), counted(log["events"], "event")
        yield f"read {_shorten_path(log['file'])} as {format}: {events}{_format_field_meanings(log['fields'])}"
        if (first := log.get("first_record")) and log is logs[0]:
            values = ", ".join(f"{meaning} {value}" for meaning, value in first["values"].items())
            yield f"  line {first['line']:,} has {values}"
            if first["parser"]:
                yield f"  to read only such lines: {format_command('--parser', first['parser'])}"
        yield from (f"  {line}" for line in _format_ignored(log))
    if len(logs) > limit:
        yield f"... and {counted(len(logs) - limit, 'more log')}; --json has all"


def _format_field_meanings(fields: Mapping[str, list[str]]) -> str:
    """Return a clause on the fields that are not named after their meanings, such as ", with `svc` as process"."""
    renamed = []
    for meaning, names in fields.items():
        if meaning not in ("content", "details", "disposition"):  # these may be many, and seldom matter
            shown = [name for name in names if name not in (meaning, STATEMENT, STATEMENT_KIND)]
            renamed += [f"`{shorten(name)}` as {meaning.replace('_', ' ')}" for name in shown]
    return f", with {', '.join(renamed)}" if renamed else ""


def _format_ignored(log: Json) -> Iterator[str]:
    if log["ignored_fields"]:
        yield f"other fields: {', '.join(map(shorten, log['ignored_fields'][:MAX_SHOWN]))}"
    if log["passed_over"]["count"]:
        yield f"passed over: {LineTally(**log['passed_over'])}"
    if log["without_kind"]["count"]:
        yield f"without a kind, so taken as local events: {LineTally(**log['without_kind'])}"
    if log["other_words"]:
        words = {word: LineTally(**lines) for word, lines in log["other_words"].items()}
        yield f"taken as neither send, receipt nor delivery: {format_word_lines(words)}"
    for name, lines in log["unusable_fields"].items():
        yield f"unusable {name}, so {UNUSABLE_EFFECTS.get(name, 'the record is not compared')}: {LineTally(**lines)}"


def has_spans(result: AuditOutcome) -> bool:
    """Return whether some log consists of spans."""
    return any(log["format"] == SPANS for log in result.logs)


def has_only_spans(result: AuditOutcome) -> bool:
    """Return whether every log consists of spans, whose times are in seconds and whose locations are not lines."""
    return {log["format"] for log in result.logs} == {SPANS}


def format_log_duration(duration: float, is_spans: bool) -> str:
    """Return a difference of two times of a log, with its unit where the format defines one."""
    return f"{duration:g} s" if is_spans else f"{duration:g} in the log's time"


def format_findings(document: ExecutionDocument, verbose: bool = True, is_spans: bool = False) -> Iterator[str]:
    """Yield the model's conformance verdict, the counterexamples, and the findings by consumer and topic."""
    crown, causal, fifo = document["crown"], document["causal_pair"], document["fifo_pair"]
    if document["model"]:
        yield _format_conformance(document["model"])
    if causal:
        legend = " (FILE:N is the Nth span by start time)" if is_spans else ""
        example = "the smallest example" if causal["smallest"] else "an example"
        yield f"not causal; {example}{legend}:"
        yield from (f"  {line}" for line in _format_counterexample(causal))
    if fifo and causal and any(fifo[part] != causal[part] for part in ("early", "late", "process")):
        yield f"not FIFO: {format_violation(fifo)} ({format_location(fifo['early_delivered'])})"
    if crown and verbose:
        names = [f"{shorten(link['message'])} ({format_location(link['sent'])})" for link in crown["messages"]]
        yield f"not synchronous: {crown['size']} messages cross each other: {list_some(names, 4)}"
    if causal:
        yield _format_early_deliveries(document, is_spans)
    yield from _format_groups(document)


def _format_early_deliveries(document: ExecutionDocument, is_spans: bool) -> str:
    """Return how many deliveries were early, and what it would have cost to hold them back."""
    text = f"{counted(document['early_deliveries'], 'delivery', 'deliveries')} too early"
    if lost := document["early_before_undelivered"]:
        text += f", {lost:,} of them before a message that is never delivered"
    delays = document["delays"]
    if delays["events_total"]:
        text += f"; holding back would have cost {counted(delays['events_total'], 'event')} of delay"
        if delays["time_total"] is not None:
            text += f", {format_log_duration(delays['time_total'], is_spans)}"
    return text


def _format_counterexample(pair: Json) -> Iterator[str]:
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


def _format_groups(document: ExecutionDocument) -> Iterator[str]:
    """Yield the count and one example for each consumer and topic, and then the keys."""
    for group in document["groups"][:MAX_SHOWN]:
        topic = f", topic {shorten(group['topic'])}" if group["topic"] else ""
        yield f"{shorten(group['consumer'])}{topic}: {counted(group['count'], *GROUP_NOUNS[group['kind']])}"
        yield f"  {format_location(group['example'])}: {format_finding(group['kind'], group['example'])}"
    if len(document["groups"]) > MAX_SHOWN:
        yield "... --json has more groups"
    for kind, keys in (document["keys"] or {}).items():
        if keys:
            label = {"early": "violated", "race": "racing"}.get(kind, kind)
            names = list_some([shorten(key) for key in keys], MAX_SHOWN, "... (--json has all)")
            yield f"{counted(len(keys), 'key')} {label}: {names}"


def _format_conformance(model: Json) -> str:
    if model["verdict"] == FOLLOWS:
        return f"the log follows {model['name']}: {model['explanation']}"
    where = f" ({format_location(model)})" if model["file"] else ""
    if model["verdict"] == UNDECIDED:
        return f"the log was not compared with {model['name']}: {model['explanation']}{where}"
    return f"the log does not follow {model['name']}: {model['verdict']}: {model['explanation']}{where}"


def format_location(event: Location | Json) -> str:
    """Return an event's source location, such as "shop.log:17"."""
    return f"{_shorten_path(event['file'])}:{event['line']}"


def _shorten_path(path: str) -> str:
    return printable(path if len(path) <= 80 else f"...{path[-77:]}")


def format_remarks(document: ExecutionDocument, limit: int) -> Iterator[str]:
    """Yield at most `limit` problems of an execution, followed by its notes."""
    for problem in document["problems"][:limit]:
        yield f"{format_location(problem)}: {problem['code']}: {problem['text'][:300]}"
    if left := sum(document["problem_counts"].values()) - min(limit, len(document["problems"])):
        yield f"... and {counted(left, 'more problem')}"
    if document["undelivered"]:
        yield f"not delivered when the log ends: {document['undelivered']:,} of {document['copies']:,} copies"
    if unordered := document["not_compared"].get("unordered"):
        noun, label = NOT_COMPARED_LABELS["unordered"]
        yield f"not compared: {label.format(counted(unordered, noun))}"
    if pairs := document["not_compared"].get("replicas"):
        yield f"{counted(pairs, 'pair')} at different replicas, which need no order while they run side by side"
    if document["not_told"]:
        parts = (f"{AMBIGUITY_LABELS.get(name, name)}: {count:,}" for name, count in document["not_told"].items())
        yield f"where the clocks leave messages unclear: {'; '.join(parts)}"
    yield from (f"note: {note}" for note in document["notes"])


def _format_costs(document: ExecutionDocument) -> Iterator[str]:
    costs = {name: cost for name, cost in document["control_information"].items() if cost and cost["copies"]}
    if costs:
        parts = (f"{name} {cost['bytes_mean']:.1f} (largest {cost['bytes_most']:,})" for name, cost in costs.items())
        yield f"bytes that an algorithm would add to a packet, on average: {', '.join(parts)}"


class AuditResult(JobResult):
    """The verdict on some logs; true if it `holds`. `details` is None after `follow`, which has only lines of text."""

    def __init__(
        self, verdict: Verdict, details: AuditOutcome | None, followed: Iterable[str] = (), verbose: bool = False,
        templates: dict[str, Any] | None = None, grouping: list[str] | None = None,
        alternative: dict[str, Any] | None = None, restrictions: Iterable[str] = (),
        readings: Iterable[dict[str, str]] = (),
    ) -> None:  # fmt: skip
        self._verdict, self.details, self._followed = verdict, details, list(followed)
        self._verbose, self._templates = verbose, templates
        self._restrictions, self._readings = list(restrictions), list(readings)
        self._groupings = {"grouping": grouping, "alternative": alternative}

    @property
    def verdict(self) -> Verdict:
        """`holds`, `violated` or `incomplete`. In the JSON this is the field `outcome`."""
        return self._verdict

    @property
    def holds(self) -> bool:
        """Whether every log was understood, and no violation was found."""
        return self.verdict == Verdict.HOLDS

    @property
    def keys(self) -> dict[str, list[str]]:
        """With `key`: the keys with an "early" delivery, with a "race", and with an "undecided" order."""
        documents = self.details.documents if self.details else []
        by_execution = [document["keys"] for document in documents if document["keys"]]
        by_kind = {}
        for kind in GROUP_NOUNS:
            listed = (key for keys in by_execution for key in keys[kind])
            by_kind[kind] = list(dict.fromkeys(listed))  # several executions may have the same key
        return by_kind

    @property
    def trace(self) -> Trace | None:
        """The events around one violation of causal order, as a run; None without one, and after `follow`."""
        return headline_trace(self.details) if self.details else None

    def lines(self) -> Iterable[Text | str]:
        """Return the verdict, a table of the executions, the details of each, and how the logs were read."""
        return format_report(self.details, self._verbose) if self.details else self._followed

    def as_json(self) -> dict[str, Any]:
        """Return the JSON object of `precede audit`; after `follow`, a short one with the verdict and the lines."""
        if self.details is None:
            verdict, lines = str(self.verdict), list(self._followed)
            answer = lines[-1] if lines else ""
            return FOLLOWED_AUDIT.document(
                verdict=verdict, outcome=verdict, exit_code=self.exit_code, answer=answer, lines=lines,
                templates=self._templates, restrictions=self._restrictions, readings=self._readings,
                **self._groupings,
            )  # fmt: skip
        return build_json_report(self.details)
