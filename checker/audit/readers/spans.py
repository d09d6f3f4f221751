"""Read OpenTelemetry spans, as OTLP JSON or as printed by the console exporter of the Python SDK.

A producer span is a send. A consumer span delivers the spans that it links to, or otherwise its parent. Spans are
sorted by start time, and their position in that order serves as the line number.
"""

from __future__ import annotations

import re
from collections import Counter
from collections.abc import Iterator
from datetime import datetime
from pathlib import Path
from typing import Any, NamedTuple

from precede.checker.support.errors import EnvironmentProblem
from .fields import Record
from .json_documents import read_json_values
from .records import Entry, Skipped

SPANS_MARKER = re.compile(r'"(?:resourceSpans|scopeSpans)"\s*+:|"kind":\s*+"SpanKind\.')


class Span(NamedTuple):
    """The parts of a span that the audit needs. `start` is in nanoseconds."""

    start: int
    id: str
    parent: str
    links: list[str]
    kind: str
    name: str
    attributes: Record

    @property
    def service(self) -> tuple[str, str]:
        """The name and the instance id of the span's service."""
        return str(self.attributes.get("service.name") or ""), str(self.attributes.get("service.instance.id") or "")

    @property
    def operation(self) -> str:
        """The messaging operation (create, publish, receive, process or settle), or an empty string."""
        return str(self.attributes.get("messaging.operation.type") or self.attributes.get("messaging.operation") or "")


def read_entries(path: Path) -> Iterator[Entry]:
    """Yield the events that the spans in a file represent. Raises EnvironmentProblem."""
    spans: dict[tuple[str, int], Span] = {}  # an exporter that retries writes a span twice
    for line, value in read_json_values(path):
        try:
            spans |= {(span.id, span.start): span for span in _parse_spans(value)}
        except (KeyError, TypeError, AttributeError, ValueError, OverflowError) as error:
            cause = f"the field {error} is missing" if isinstance(error, KeyError) else "a field has the wrong type"
            raise EnvironmentProblem(f"{path}:{line}: not spans of OpenTelemetry: {cause}") from None
    by_id = {span.id: span for span in spans.values()}
    instances = Counter(name for name, _ in {span.service for span in spans.values()})
    sources = {key: _consumed_span_ids(span, by_id) for key, span in spans.items()}
    consumed = {id for ids in sources.values() for id in ids}
    for position, span in enumerate(sorted(spans.values(), key=lambda span: span.start), 1):
        process = "/".join(span.service) if instances[span.service[0]] > 1 else span.service[0]
        receipt_kind = "receive" if span.operation == "receive" else "deliver"
        events: list[Record] = [{"kind": receipt_kind, "message": id} for id in sources[span.id, span.start]]
        if span.kind.endswith(("4", "PRODUCER")) or span.id in consumed:
            events.append({"kind": "send", "message": span.id, "name": _message_name(span)})
        if not events and _is_consumer(span) and not span.parent and receipt_kind == "deliver":
            yield position, Skipped("a consumer span with neither a link nor a parent")
            continue
        for event in events or [{"kind": "other"}]:
            yield position, {"process": process, "time": span.start / 1e9, "text": span.name, **event}


def _is_consumer(span: Span) -> bool:
    """Return whether a span receives messages. OTLP numbers the span kinds: 4 is PRODUCER and 5 is CONSUMER."""
    by_kind = span.kind.endswith(("5", "CONSUMER")) and span.operation != "settle"
    return by_kind or span.operation in ("receive", "process", "deliver")


def _consumed_span_ids(span: Span, by_id: dict[str, Span]) -> list[str]:
    """Return the ids of the spans whose messages this span receives."""

    def is_message(id: str) -> bool:
        return id not in by_id or by_id[id].service != span.service or by_id[id].kind.endswith(("4", "PRODUCER"))

    if _is_consumer(span):
        return list(filter(is_message, span.links)) or [id for id in [span.parent] if id and is_message(id)]
    foreign = [id for id in span.links if id not in by_id or by_id[id].service != span.service]
    return [] if span.operation == "settle" else foreign


def _message_name(span: Span) -> str:
    topic = span.attributes.get("messaging.destination.name") or span.attributes.get("messaging.destination")
    id = span.attributes.get("messaging.message.id") or span.attributes.get("messaging.message_id")
    return f"{topic or ''} {id}" if id else f"{topic or span.name} {span.id[-8:]}"


def _parse_spans(value: Any) -> Iterator[Span]:
    """Yield the spans of a JSON value: one span of the console exporter, or all spans of an OTLP document."""
    if "context" in value:
        yield Span(
            round(datetime.fromisoformat(value["start_time"]).timestamp() * 1e6) * 1000,
            str(value["context"]["span_id"]), str(value.get("parent_id") or ""),
            [str(link["context"]["span_id"]) for link in value.get("links") or ()], str(value["kind"]),
            str(value["name"]), {**value["resource"]["attributes"], **(value.get("attributes") or {})},
        )  # fmt: skip
        return
    for resource in value.get("batches") or value["resourceSpans"]:
        attributes = _parse_attributes(resource["resource"])
        service = {key: attributes[key] for key in ("service.name", "service.instance.id") if key in attributes}
        for scope in resource.get("scopeSpans") or resource.get("instrumentationLibrarySpans") or ():
            for span in scope.get("spans") or ():
                yield Span(
                    int(span["startTimeUnixNano"]) % 2**64, str(span["spanId"]), str(span.get("parentSpanId") or ""),
                    [str(link["spanId"]) for link in span.get("links") or ()], str(span.get("kind")),
                    str(span.get("name", "")), _parse_attributes(span) | service,
                )  # fmt: skip


def _parse_attributes(holder: Any) -> Record:
    return {a["key"]: next(iter(a.get("value", {}).values()), None) for a in holder.get("attributes") or ()}
