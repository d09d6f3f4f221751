"""Parse spans that are stored as the rows of a table, as in `otel_traces` of OpenTelemetry's exporter for ClickHouse.

A row comes from JSON, CSV, Parquet or a DataFrame. The case and punctuation of column names do not matter, so that
`SpanId` and `span_id` are the same. A map is an object, a list of pairs, or a string in JSON or ClickHouse's syntax.
Times are taken modulo 2**63, so that a nonsensical one still fits into a column.
"""

import ast
import json
import re
import warnings
from collections.abc import Iterable, Mapping
from datetime import UTC, datetime, timedelta
from decimal import Decimal, InvalidOperation
from functools import lru_cache
from typing import Any

from precede.checker.support.decoding import KEEP_BYTES
from .fields import Record, normalise_name
from .span_conventions import NO_RESOURCE
from .span_formats import Link, Span, is_error_code, normalise_id, parse_kind, parse_trace_id
from .times import units_per_second

COLUMNS = {
    "trace": ("traceid",),
    "id": ("spanid",),
    "parent": ("parentspanid", "parentid"),
    "kind": ("spankind", "kind"),
    "name": ("spanname", "name"),
    "start": ("timestamp", "starttime", "starttimeunixnano"),
    "end": ("endtime", "endtimeunixnano"),
    "duration": ("duration", "durationns", "durationnano"),
    "service": ("servicename",),
    "attributes": ("spanattributes", "attributes"),
    "resource": ("resourceattributes",),
    "scope": ("scopename", "instrumentationlibraryname"),
    "status": ("statuscode",),
    "links": ("links",),
    "link traces": ("linkstraceid",),
    "link ids": ("linksspanid",),
    "link attributes": ("linksattributes",),
}
"""The normalised column names for each part of a span. A duration is in nanoseconds."""
MAX_LITERAL_LENGTH = 2**20
_FRACTION = re.compile(r"(?<=:\d\d)[.,](\d+)")
_EPOCH = datetime(1970, 1, 1, tzinfo=UTC)


class UnusableTime(ValueError):
    """A start or end that is neither a number nor an ISO date. The argument is its text."""


@lru_cache(64)
def _map_columns(names: tuple[str, ...]) -> dict[str, str]:
    stored = {normalise_name(name): name for name in names}
    return {part: stored[name] for part, usual in COLUMNS.items() for name in reversed(usual) if name in stored}


def find_span_columns(names: Iterable[str]) -> dict[str, str]:
    """Return the column for each part of a span; nothing if the rows are no spans, but perhaps logs with span ids."""
    columns = _map_columns(tuple(names))
    has_end = "end" in columns or "duration" in columns
    is_labelled = any(normalise_name(columns.get(part, "")).startswith("span") for part in ("kind", "attributes"))
    is_span = is_labelled or {"parent", "kind", "attributes"} <= columns.keys()
    return columns if {"trace", "id", "start"} <= columns.keys() and has_end and is_span else {}


def parse_span_row(row: Mapping[str, Any], columns: Mapping[str, str]) -> Span:
    """Return the span of a row, given the result of `find_span_columns`. Raises one of `PARSE_ERRORS`."""
    cells: dict[str, Any] = {}
    for part, name in columns.items():
        value = row.get(name)
        if value is not None:
            cells[part] = value
    start = _to_nanoseconds(cells["start"])
    end = _to_nanoseconds(cells["end"]) if "end" in cells else start + int(float(cells["duration"]))
    service = {"service.name": cells["service"]} if cells.get("service") else {}
    resource = _to_attributes(cells.get("resource")) if "resource" in columns else {NO_RESOURCE: ""}
    return Span(
        trace=parse_trace_id(_to_hex(cells["trace"])),
        id=normalise_id(_to_hex(cells["id"])),
        parent=normalise_id(_to_hex(cells.get("parent"))),
        kind=parse_kind(cells.get("kind")),
        name=str(cells.get("name", "")),
        start=start,
        end=max(start, end % 2**63),
        attributes=service | resource | _to_attributes(cells.get("attributes")),
        links=_parse_links(cells),
        failed=is_error_code(cells.get("status")),
        scope=str(cells.get("scope", "")),
    )


def _parse_links(cells: Record) -> list[Link]:
    """ClickHouse stores a nested column as parallel arrays, and exports it so or as an array of objects."""
    ids = _decode(cells.get("link ids")) or []
    traces, attributes = (_decode(cells.get(part)) or [None] * len(ids) for part in ("link traces", "link attributes"))
    links = list(zip(traces, ids, attributes, strict=True))
    for link in _decode(cells.get("links")) or ():
        if isinstance(link, dict):
            parts = {normalise_name(name): value for name, value in link.items()}
            links.append((parts.get("traceid"), parts["spanid"], parts.get("attributes")))
        else:  # a tuple of the trace id, the span id, the trace state and the attributes
            links.append((link[0], link[1], link[-1]))
    return [
        Link(parse_trace_id(_to_hex(trace)), normalise_id(_to_hex(id)), _to_attributes(own)) for trace, id, own in links
    ]


def _to_hex(value: Any) -> Any:
    """Return an id as text. In a binary column, it is either its 8 or 16 bytes, or its digits."""
    if not isinstance(value, bytes):
        return value
    return value.decode() if re.fullmatch(rb"[0-9a-fA-F]*", value) else value.hex()


def _to_text(value: Any) -> Any:
    return value.decode(errors=KEEP_BYTES) if isinstance(value, bytes) else value


def _decode(value: Any) -> Any:
    """Return the map or array that a string spells, or any other value as it is."""
    value = _to_text(value)
    if not isinstance(value, str):
        return value
    try:
        return json.loads(value or "null")
    except ValueError:
        if len(value) > MAX_LITERAL_LENGTH:
            raise
    try:
        with warnings.catch_warnings(action="ignore"):  # about escapes that only ClickHouse has
            return ast.literal_eval(value)
    except SyntaxError, MemoryError:
        raise ValueError(value) from None


def _to_attributes(value: Any, prefix: str = "") -> Record:
    """Return a map as attributes. ClickHouse's type JSON nests `messaging.system` in an object `messaging`."""
    attributes: Record = {}
    for name, part in dict(_decode(value) or ()).items():
        if isinstance(part, dict):
            attributes |= _to_attributes(part, f"{prefix}{name}.")
        elif part is not None:
            attributes[f"{prefix}{_to_text(name)}"] = _to_text(part)
    return attributes


def _to_nanoseconds(value: Any) -> int:
    """Convert a time since 1970 in any unit, or a date and time, which is in UTC unless it has a zone."""
    text = str(_to_text(value)).strip()
    if ":" not in text:
        try:
            number = Decimal(text)
        except InvalidOperation:
            raise UnusableTime(text) from None
        if not number.is_finite() or number.adjusted() > 20:
            raise UnusableTime(text)
        return int(number * int(1e9 / units_per_second(float(number)))) % 2**63
    fraction = _FRACTION.search(text)
    try:
        time = datetime.fromisoformat(_FRACTION.sub("", text).removesuffix(" UTC"))
    except ValueError:
        raise UnusableTime(text) from None
    seconds = (time.replace(tzinfo=time.tzinfo or UTC) - _EPOCH) // timedelta(seconds=1)
    return (seconds * 10**9 + (int(fraction[1][:9].ljust(9, "0")) if fraction else 0)) % 2**63
