"""Parse the trace formats into one span model: OTLP JSON, the SDKs' console output, Jaeger and Zipkin v2.

OTLP is OpenTelemetry's own format. A span's *resource* describes the process that recorded it. Times are taken modulo a
power of two, so that a nonsensical one stays a bounded, non-negative integer.
"""

import re
from base64 import b64decode, urlsafe_b64decode
from collections import ChainMap
from collections.abc import Iterator, Mapping
from contextlib import suppress
from dataclasses import dataclass
from datetime import datetime
from typing import Any, NamedTuple

from precede.checker.support.decoding import decode_text
from .fields import Record
from .records import Skipped

SPANS_MARKER = re.compile(
    r'"(?:resource_?(?:Spans|spans|Metrics|Logs)|scopeSpans|instrumentationLibrarySpans|localEndpoint)"\s*+:'
    r'|"kind":\s*+"SpanKind\.|"operationName"\s*+:(?=[^\0]{0,2000}?"(?:references|processID|process)")'
)
INTERNAL, SERVER, CLIENT, PRODUCER, CONSUMER = KINDS = ("INTERNAL", "SERVER", "CLIENT", "PRODUCER", "CONSUMER")
"""The span kinds. OTLP numbers them from 1."""
OTHER_SIGNALS = ("resourceMetrics", "resourceLogs", "resourceProfiles", "resource_metrics", "resource_logs", "body")
LINE_BITS = 40
"""In the number of a span, so many bits have its line, and those above its file."""
PARSE_ERRORS = (KeyError, TypeError, AttributeError, ValueError, OverflowError, IndexError, RecursionError)


class Link(NamedTuple):
    """A reference to another span, such as the send of a message that a span consumes."""

    trace: str
    id: str
    attributes: Record


@dataclass(eq=False, slots=True)
class Span:
    """The parts of a span that the audit needs. Times are in nanoseconds, and ids in lower case."""

    trace: str
    id: str
    parent: str
    kind: str
    name: str
    start: int
    end: int
    attributes: Mapping[str, Any]
    """Its own attributes, followed by those of its resource."""
    links: list[Link]
    failed: bool = False
    dropped_links: int = 0
    is_zipkin: bool = False
    file: int = 0
    line: int = 0
    scope: str = ""
    """The instrumentation that recorded it, if the format says."""
    serial: int = 0
    """Its number, where several spans have the same `line`."""

    @property
    def number(self) -> int:
        """A number that no other span of the audit has."""
        return self.serial or self.file << LINE_BITS | self.line


def parse_spans(value: Any) -> list[Span]:
    """Return the spans of a JSON value: none for metrics, logs and empty requests. Raises one of `PARSE_ERRORS`."""
    if isinstance(value, list):
        return [span for part in value for span in parse_spans(part)]
    if "context" in value:
        return [_parse_console_span(value)]
    if "traceId" in value and "attributes" in value and "id" in value:
        return [_parse_node_span(value)]
    if "traceId" in value and "id" in value:
        return [_parse_zipkin_span(value)]
    if "spanID" in value:
        return [_parse_jaeger_span(value, value["process"])]
    if "spans" in value:
        return [_parse_jaeger_span(s, s.get("process") or value["processes"][s["processID"]]) for s in value["spans"]]
    for wrapper in ("data", "result", "trace"):  # the query APIs of Jaeger and Tempo
        if wrapper in value:
            return parse_spans(value[wrapper] or [])
    if not value or any(signal in value for signal in OTHER_SIGNALS):
        return list(_parse_otlp(value.get("resourceSpans")))
    return list(_parse_otlp(value[next((n for n in ("batches", "resource_spans") if n in value), "resourceSpans")]))


def normalise_id(value: Any) -> str:
    """Return an id as lower-case hex without leading zeros, which Jaeger omits. Protobuf's own JSON has base64."""
    text = str(value or "")
    if text.endswith("="):
        with suppress(ValueError):
            text = b64decode(text, validate=True).hex()
    return text.lower().removeprefix("0x").lstrip("0")


def parse_trace_id(value: Any) -> str:
    """Return a trace id as the tracing tools show it: in hex, with its leading zeros."""
    text = str(value or "")
    return normalise_id(text).zfill(32) if text.endswith("=") else text.lower().removeprefix("0x")


def parse_kind(value: Any) -> str:
    """Return one of `KINDS` for its number or its name in any spelling."""
    if str(value) in ("1", "2", "3", "4", "5"):
        return KINDS[int(value) - 1]
    return next((kind for kind in KINDS if str(value).upper().endswith(kind)), INTERNAL)


def is_error_code(value: Any) -> bool:
    """Return whether a status code, as a number or as a name in any spelling, reports a failure."""
    return str(value).upper().endswith(("2", "ERROR"))


def _get(holder: Any, name: str) -> Any:
    """Return a field of OTLP by its name in lowerCamelCase, or by the original name that some exporters write."""
    return holder[name] if name in holder else holder.get(_SNAKE_CASE[name])


_SNAKE_CASE = {
    name: re.sub("[A-Z]", lambda capital: f"_{capital[0].lower()}", name)
    for name in (
        "scopeSpans", "instrumentationLibrarySpans", "traceId", "spanId", "parentSpanId", "startTimeUnixNano",
        "endTimeUnixNano", "droppedLinksCount", "instrumentationLibrary",
    )
}  # fmt: skip


def _parse_otlp(resources: Any) -> Iterator[Span]:
    for resource in resources or ():
        shared = _parse_attributes(resource.get("resource") or {})
        for scope in _get(resource, "scopeSpans") or _get(resource, "instrumentationLibrarySpans") or ():
            library = scope.get("scope") or _get(scope, "instrumentationLibrary") or {}
            for span in scope.get("spans") or ():
                yield _parse_otlp_span(span, shared, str(library.get("name", "")))


def _parse_otlp_span(span: Any, resource: Record, scope: str) -> Span:
    # For a required field, the second look-up raises the KeyError that names it.
    start = int(_get(span, "startTimeUnixNano") or span["startTimeUnixNano"]) % 2**63
    links = [
        Link(parse_trace_id(_get(link, "traceId")), normalise_id(_get(link, "spanId")), _parse_attributes(link))
        for link in span.get("links") or ()
    ]
    return Span(
        trace=parse_trace_id(_get(span, "traceId")),
        id=normalise_id(_get(span, "spanId") or span["spanId"]),
        parent=normalise_id(_get(span, "parentSpanId")),
        kind=parse_kind(span.get("kind")),
        name=str(span.get("name", "")),
        start=start,
        end=max(start, int(_get(span, "endTimeUnixNano") or 0) % 2**63),
        attributes=_merge(_parse_attributes(span), resource),
        links=links,
        failed=is_error_code((span.get("status") or {}).get("code")),
        dropped_links=int(_get(span, "droppedLinksCount") or 0),
        scope=scope,
    )


def parse_log_records(request: Any, encoding: str) -> Iterator[Record | Skipped]:
    """Yield OTLP's log records with their attributes and those of their resource. Raises one of `PARSE_ERRORS`."""
    for resource in request.get("resourceLogs") or ():
        shared = _parse_attributes(resource.get("resource") or {})
        for record in (record for scope in resource.get("scopeLogs") or () for record in scope.get("logRecords") or ()):
            body = record.get("body") or {}
            fields = _parse_attributes({"attributes": body.get("kvlistValue", {}).get("values")})
            time = int(record.get("timeUnixNano") or 0) or record.get("observedTimeUnixNano")
            text = body.get("stringValue")
            if "bytesValue" in body:
                text = decode_text(urlsafe_b64decode(body["bytesValue"] + "=="), encoding)  # its padding is optional
            own = {"time": time, "trace": record.get("traceId"), "body": text}
            if "arrayValue" in body:
                yield Skipped("the body of a log record is an array")
            else:
                yield shared | own | _parse_attributes(record) | fields


def _merge(own: Record, resource: Record) -> Mapping[str, Any]:
    """Join the attributes of a span and of its resource, without copying a large resource for every span."""
    return resource | own if len(resource) < 50 else ChainMap(own, resource)


def _parse_attributes(holder: Any) -> Record:
    """Convert OTLP's attributes, such as `[{"key": "a", "value": {"intValue": 1}}]`, to a dict."""
    return {a["key"]: next(iter((a.get("value") or {}).values()), None) for a in holder.get("attributes") or ()}


def _parse_console_span(span: Any) -> Span:
    def nanoseconds(text: str) -> int:
        return round(datetime.fromisoformat(text).timestamp() * 1e6) * 1000

    def ids(holder: Any) -> tuple[str, str]:
        return parse_trace_id(holder["context"].get("trace_id")), normalise_id(holder["context"]["span_id"])

    start = nanoseconds(span["start_time"])
    return Span(
        *ids(span),
        parent=normalise_id(span.get("parent_id")),
        kind=parse_kind(span["kind"]),
        name=str(span["name"]),
        start=start,
        end=max(start, nanoseconds(span.get("end_time") or span["start_time"])),
        attributes=_merge(dict(span.get("attributes") or {}), dict(span["resource"]["attributes"])),
        links=[Link(*ids(link), dict(link.get("attributes") or {})) for link in span.get("links") or ()],
        failed=(span.get("status") or {}).get("status_code") == "ERROR",
        scope=str((span.get("instrumentation_scope") or {}).get("name", "")),
    )


def _parse_node_span(span: Any) -> Span:
    """The JavaScript SDK's console exporter has times in microseconds, and numbers the kinds from 0."""
    start = round(span["timestamp"] * 1000) % 2**63
    links = ((link["context"], link.get("attributes") or {}) for link in span.get("links") or ())
    return Span(
        trace=parse_trace_id(span["traceId"]),
        id=normalise_id(span["id"]),
        parent=normalise_id(span.get("parentId") or (span.get("parentSpanContext") or {}).get("spanId")),
        kind=KINDS[span["kind"]],
        name=str(span["name"]),
        start=start,
        end=start + round(span["duration"] * 1000) % 2**62,
        attributes=_merge(dict(span["attributes"]), dict((span.get("resource") or {}).get("attributes") or {})),
        links=[Link(parse_trace_id(ids["traceId"]), normalise_id(ids["spanId"]), dict(own)) for ids, own in links],
        failed=(span.get("status") or {}).get("code") == 2,
        scope=str((span.get("instrumentationScope") or {}).get("name", "")),
    )


def _scope_in_tags(tags: Record) -> str:
    return str(tags.get("otel.scope.name") or tags.get("otel.library.name") or "")


def _parse_jaeger_span(span: Any, process: Any) -> Span:
    """Jaeger stores the parent as the first CHILD_OF reference within the trace, and links as the other references."""
    own, resource = ({tag["key"]: tag.get("value") for tag in one.get("tags") or ()} for one in (span, process))
    trace, parent, links = parse_trace_id(span.get("traceID")), normalise_id(span.get("parentSpanID")), []
    for reference in span.get("references") or ():
        other, id = parse_trace_id(reference.get("traceID")), normalise_id(reference["spanID"])
        if parent in ("", id) and reference.get("refType", "CHILD_OF") == "CHILD_OF" and other in (trace, ""):
            parent = id
        else:
            links.append(Link(other, id, {}))
    start = int(span["startTime"]) * 1000 % 2**63
    return Span(
        trace=trace,
        id=normalise_id(span["spanID"]),
        parent=parent,
        kind=parse_kind(own.get("span.kind")),
        name=str(span.get("operationName", "")),
        start=start,
        end=start + int(span.get("duration") or 0) * 1000 % 2**62,
        attributes=_merge(own, resource | {"service.name": process["serviceName"]}),
        links=links,
        failed=str(own.get("error")).lower() == "true" or own.get("otel.status_code") == "ERROR",
        dropped_links=int(own.get("otel.dropped_links_count") or 0),
        scope=_scope_in_tags(own),
    )


def _parse_zipkin_span(span: Any) -> Span:
    """Zipkin has no links. Any tag `error`, even an empty one, marks a failure. A fragment has no timestamp."""
    tags, endpoint = dict(span.get("tags") or {}), span.get("localEndpoint") or {}
    resource = {"service.name": endpoint.get("serviceName"), "ip": endpoint.get("ipv4") or endpoint.get("ipv6")}
    start = int(span.get("timestamp") or 0) * 1000 % 2**63
    return Span(
        trace=parse_trace_id(span["traceId"]),
        id=normalise_id(span["id"]),
        parent=normalise_id(span.get("parentId")),
        kind=parse_kind(span.get("kind")),
        name=str(span.get("name", "")),
        start=start,
        end=start + int(span.get("duration") or 0) * 1000 % 2**62,
        attributes=tags | resource,
        links=[],
        failed=tags.get("error", "false") != "false" or tags.get("otel.status_code") == "ERROR",
        dropped_links=int(tags.get("otel.dropped_links_count") or 0),
        is_zipkin=True,
        scope=_scope_in_tags(tags),
    )
