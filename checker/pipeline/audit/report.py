"""Format the result of an audit as JSON and as text for the terminal. A *document* is one execution's JSON object."""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from typing import Any

from rich.text import Text

from ...errors import INCOMPLETE, VIOLATED
from ...formats.audit import AUDIT
from ...progress import counted
from ...report import aligned
from ...trace.values import printable
from .accounts import Lines, listed
from .auditing import Audited
from .conformance import FOLLOWS, UNDECIDED
from .describing import violation_sentence
from .tables import short

WORST_FIRST = ("none", "fifo", "incomplete", "causal", "synchronous")
WORDS = {
    "synchronous": "realisable with synchronous communication",
    "causal": "causally ordered",
    "fifo": "FIFO, not causally ordered",
    "none": "neither causally ordered nor FIFO",
    "incomplete": "incomplete",
}
STYLES = {"synchronous": "green", "causal": "green", "fifo": "bold red", "none": "bold red", "incomplete": "yellow"}
COLUMNS = ("execution", "processes", "events", "messages", "early", "problems", "verdict")
FORMATS = {
    "ShiViz": "matches of an expression",
    "clocks": "lines with vector clocks",
    "OpenTelemetry": "spans, numbered by start time",
}
UNCLEAR_CLOCKS = {
    "events that took nothing over": "events whose clock learns nothing from others",
    "one event sent to several": "events read as a send to several processes",
    "several messages received in one event": "events read as several receipts",
    "out of order in the log": "processes whose lines were sorted by their clocks",
    "first events missing": "processes whose first events are missing",
    "known before the log begins": "clock entries learnt before the log begins",
}
"""Readable labels for those keys of the JSON field `not_told` that do not explain themselves."""
SHOWN = 20
PROBLEMS = 5

Document = dict[str, Any]


def document_of(audited: Audited) -> Document:
    """Return the whole audit in the precede-audit JSON format."""
    worst = next((v for v in WORST_FIRST if audited.verdicts[v]), "incomplete")
    return AUDIT.document(
        verdict="incomplete" if audited.exit_code == INCOMPLETE else worst,
        exit_code=audited.exit_code,
        answer=headline(audited),
        doubts=audited.doubts,
        engine=audited.engine,
        verdicts=audited.verdicts,
        executions_total=audited.executions,
        events_total=audited.events,
        problems_total=audited.problems,
        taken_from_out=audited.kept,
        notes=audited.notes,
        logs=audited.logs,
        executions=audited.documents,
    )


def ranked(audited: Audited) -> list[Document]:
    """Return the executions' documents, those with violations and problems first."""
    return sorted(audited.documents, key=lambda d: (WORST_FIRST.index(d["verdict"]), d["well_formed"], d["execution"]))


def headline(audited: Audited) -> str:
    """Return the result of the audit in one sentence."""
    if audited.deviation:
        return printable(f"violated: {_model(audited.deviation)}")
    if audited.exit_code == VIOLATED:
        return f"violated: {violation_sentence(ranked(audited)[0]['causal_pair'])}"
    if audited.exit_code == INCOMPLETE:
        return printable(f"incomplete: {audited.doubts[0]}")
    deliveries = counted(audited.deliveries, "delivery", "deliveries")
    if any(document["messages_from"] != "ids" for document in audited.documents):
        return (
            f"no violation in the {deliveries} that the clocks show; an overtaken message shows only with message ids"
        )
    return f"holds: causal order, for the {deliveries} of the log"


def further_doubts(audited: Audited) -> list[str]:
    """Return the reasons for incompleteness that the headline does not mention."""
    return audited.doubts[audited.exit_code == INCOMPLETE :]


def row_of(document: Document) -> list[str]:
    """Return an execution's cells for the `COLUMNS` of the summary table."""
    figures = [f"{document[name]:,}" for name in ("processes", "events", "messages", "early_deliveries")]
    is_inferred = document["messages_from"] != "ids" and document["verdict"] != "incomplete"
    verdict = WORDS[document["verdict"]] + " (as far as clocks show)" * is_inferred
    return [_path(document["execution"]), *figures, f"{sum(document['problem_counts'].values()):,}", verdict]


def lines_of(audited: Audited) -> Iterable[Text]:
    """Yield the lines of the report: the headline, the summary table, each execution's details, and the input read."""
    yield Text(headline(audited), style={VIOLATED: "bold red", INCOMPLETE: "yellow"}.get(audited.exit_code, "green"))
    yield from (Text(printable(f"incomplete: {doubt}"), style="yellow") for doubt in further_doubts(audited)[:SHOWN])
    if unread := [note.removeprefix("left out: ") for note in audited.notes if note.startswith("left out: ")]:
        more = f" (and {counted(len(unread) - 1, 'more file')}, see the notes)" if unread[1:] else ""
        yield Text(printable(f"not read: {unread[0][:300]}{more}"), style="yellow")
    documents = ranked(audited)[:SHOWN]
    rows: list[list[Any]] = [[*row_of(d)[:-1], Text(row_of(d)[-1], style=STYLES[d["verdict"]])] for d in documents]
    if rows:
        yield Text()
        yield from aligned([COLUMNS, *rows], right=[1, 2, 3, 4, 5])
    if audited.executions > SHOWN:
        counts = ", ".join(f"{count:,} {WORDS[verdict]}" for verdict, count in audited.verdicts.items() if count)
        yield Text(f"  ... in all {counts}")
    for document in documents:
        if lines := [*findings(document), *_others(document), *remarks(document, PROBLEMS), *_costs(document)]:
            yield Text()
            yield Text(_path(document["execution"]), style="bold")
            yield from (Text(printable(f"  {line}")) for line in lines)
    yield Text()
    yield from (Text(printable(line)) for line in what_was_read(audited, SHOWN))


def what_was_read(audited: Audited, most: int) -> Iterator[str]:
    """Yield lines on at most `limit` logs: their format, their fields, and everything that was ignored."""
    for log in audited.logs[:most]:
        renamed = [
            f"`{short(n)}` as {meaning}" for meaning, names in log["fields"].items() for n in names if n != meaning
        ]
        fields = f", with {', '.join(renamed)}" if renamed else ""
        format = FORMATS.get(log["format"], log["format"])
        yield f"read {_path(log['file'])} as {format}: {counted(log['events'], 'event')}{fields}"
        if log["ignored_fields"]:
            yield f"  fields not used: {', '.join(map(short, log['ignored_fields'][:SHOWN]))}"
        if log["passed_over"]["count"]:
            yield f"  passed over: {Lines(**log['passed_over'])}"
        if log["without_kind"]["count"]:
            yield f"  without a kind, so taken as local events: {Lines(**log['without_kind'])}"
        if log["other_words"]:
            words = {word: Lines(**lines) for word, lines in log["other_words"].items()}
            yield f"  taken as neither send, receipt nor delivery: {listed(words)}"
        for name, lines in log["unusable_fields"].items():
            yield f"  unusable {name}, so the event counts without: {Lines(**lines)}"
    if len(audited.logs) > most:
        yield f"... and {counted(len(audited.logs) - most, 'more log')}; --json has all"
    if audited.engine != "one process":
        yield f"audited by {audited.engine}"
    if audited.kept:
        yield f"{counted(audited.kept, 'execution')} taken from --out"
    yield from (f"note: {note[:300]}" for note in audited.notes[:most])


def findings(document: Document) -> Iterator[str]:
    """Yield the model's conformance verdict, and the smallest counterexample to each ordering that fails."""
    crown, causal, fifo = document["crown"], document["causal_pair"], document["fifo_pair"]
    if document.get("model"):
        yield _model(document["model"])
    if causal:
        yield "not causal; the smallest example:"
        yield from (f"  {line}" for line in _story(causal))
    if fifo and any(fifo[part] != causal[part] for part in ("early", "late", "process")):
        yield f"not FIFO: {violation_sentence(fifo)} ({at(fifo['early_delivered'])})"
    if crown:
        names = [f"{short(link['message'])} ({at(link['sent'])})" for link in crown["messages"][:4]]
        names += ["..."] * (crown["size"] > 4)
        yield f"not synchronous: {crown['size']} messages cross each other: {', '.join(names)}"
    if causal:
        delays, lost = document["delays"], document["early_before_undelivered"]
        only = f", {lost:,} of them before a message that is never delivered" if lost else ""
        time = f", {delays['time_total']:g} in the log's time" if delays["time_total"] is not None else ""
        cost = f"; holding back would have cost {counted(delays['events_total'], 'event')} of delay{time}"
        early = counted(document["early_deliveries"], "delivery", "deliveries")
        yield f"{early} too early{only}{cost * bool(delays['held'])}"


def _story(pair: Document) -> Iterator[str]:
    """Yield the events from the send of the overtaken message to its delivery."""
    steps = [(pair["late_sent"], "sends", pair["late"])]
    for link in pair["chain"]:
        if link["sent"] != pair["late_sent"]:
            steps.append((link["sent"], "sends", link["message"]))
        steps.append((link["delivered"], "delivers", link["message"]))
    steps += [(pair["early_sent"], "sends", pair["early"]), (pair["early_delivered"], "delivers", pair["early"])]
    steps.append((pair["late_delivered"], "only now delivers", pair["late"]))
    yield from (f"{at(event)}: {short(event['process'])} {verb} {short(name)}" for event, verb, name in steps if event)
    if not pair["late_delivered"]:
        yield f"the log has no delivery of {short(pair['late'])} at {short(pair['process'])}"


def _others(document: Document) -> Iterator[str]:
    for one in document["violations"][:PROBLEMS] if document["early_deliveries"] > 1 else ():
        late = short(one["late"]) if one["late"] else "a message that it never delivers"
        where = f"{_path(one['early_file'])}:{one['early_line']}"
        yield f"  {where}: {short(one['process'])} delivers {short(one['early'])} before {late}"
    if document["early_deliveries"] > PROBLEMS:
        yield "  ... --html and --out have the others"


def _model(model: Document) -> str:
    if model["verdict"] == FOLLOWS:
        return f"the log follows {model['name']}: {model['explanation']}"
    where = f" ({at(model)})" if model["file"] else ""
    if model["verdict"] == UNDECIDED:
        return f"the log was not compared with {model['name']}: {model['explanation']}{where}"
    return f"the log does not follow {model['name']}: {model['verdict']}: {model['explanation']}{where}"


def at(event: Document) -> str:
    """Return an event's source location, such as "shop.log:17"."""
    return f"{_path(event['file'])}:{event['line']}"


def _path(path: str) -> str:
    return printable(path if len(path) <= 80 else f"...{path[-77:]}")


def remarks(document: Document, most: int) -> Iterator[str]:
    """Yield at most `limit` problems of an execution, followed by its notes."""
    for problem in document["problems"][:most]:
        yield f"{at(problem)}: {problem['code']}: {problem['text'][:300]}"
    if left := sum(document["problem_counts"].values()) - min(most, len(document["problems"])):
        yield f"... and {counted(left, 'more problem')}"
    if document["undelivered"]:
        yield f"not delivered when the log ends: {document['undelivered']:,} of {document['copies']:,} copies"
    if document["not_told"]:
        told = (f"{UNCLEAR_CLOCKS.get(name, name)}: {count:,}" for name, count in document["not_told"].items())
        yield f"where the clocks leave messages unclear: {'; '.join(told)}"
    yield from (f"note: {note}" for note in document["notes"])


def _costs(document: Document) -> Iterator[str]:
    costs = {name: cost for name, cost in document["control_information"].items() if cost and cost["copies"]}
    if costs:
        told = (f"{name} {cost['bytes_mean']:.1f} (largest {cost['bytes_most']:,})" for name, cost in costs.items())
        yield f"bytes that an algorithm would add to a packet, on average: {', '.join(told)}"
