"""Parse lines of OTLP JSON with Arrow, straight into a table of spans (`span_tables`).

This is several times as fast as `span_formats`, but reads only what collectors and SDKs usually write. For any other
text it gives up, and leaves the text and the explanation of its errors to that module.
"""

import re
from collections.abc import Callable, Mapping
from typing import Any

import numpy as np
import pyarrow as pa
import pyarrow.compute as pc
from pyarrow import json as arrow_json

from ..arrays import is_valid
from ..execution import Array, dictionary_encode
from . import span_tables
from .span_formats import KINDS, is_error_code, normalise_id, parse_kind, parse_trace_id
from .span_survey import SpanSurvey
from .span_tables import ATTRIBUTE_PREFIX, NO_OPERATION, build_lists, clean_texts, flatten_lists, may_be_key

_REQUEST_START = re.compile(r'\{ ?"resource(?:Spans|Metrics|Logs)"')
_NULL = re.compile(r"null\s*+[,}\]]")
"""Arrow cannot tell a null from a missing field."""
_HEAD_LENGTH = 100_000
"""The types are first guessed from so many characters, since the search for a field that never occurs is slow."""


class _IrregularText(Exception):
    """The text needs the general parser."""


def parse_otlp_lines(text: str, overrides: Mapping[str, str]) -> tuple[pa.Table, SpanSurvey] | None:
    """Return the spans of a text with one request on each line, and their survey; None if the text is irregular.

    `overrides` has the attributes that --field names. The columns `file` and `line` are 0.
    """
    lines = _count_requests(text)
    if not lines or ("null" in text and _NULL.search(text)):
        return None
    try:
        requests = _read_requests(text)
        if "\\" in text:  # an escape may spell half of a surrogate pair
            requests.validate(full=True)
        return _convert_requests(requests, overrides) if requests.num_rows == lines else None
    except pa.ArrowException, UnicodeError, _IrregularText:
        return None


def _count_requests(text: str) -> int:
    """Return the number of lines that are not empty, or 0 if one of them does not begin like a request."""
    count = start = 0
    while start < len(text):
        if _REQUEST_START.match(text, start):
            count += 1
        elif text[start] != "\n":
            return 0
        start = text.find("\n", start) + 1 or len(text)
    return count


def _read_requests(text: str) -> pa.Table:
    """Parse the JSON. Raises ArrowException or UnicodeError."""
    data = text.encode()

    def read(schema: pa.Schema) -> pa.Table:
        reading = arrow_json.ReadOptions(use_threads=False, block_size=len(data) + 1)
        parsing = arrow_json.ParseOptions(explicit_schema=schema, unexpected_field_behavior="ignore")
        return arrow_json.read_json(pa.BufferReader(data), reading, parsing)

    guess = _choose_schema(text[:_HEAD_LENGTH])
    try:
        return read(guess)
    except pa.ArrowInvalid:
        if (schema := _choose_schema(text)) == guess:
            raise
        return read(schema)


def _choose_schema(text: str) -> pa.Schema:
    """Return the fields to read. Those of other dialects have the type null, so that Arrow rejects any value."""

    def number(name: str) -> dict[str, pa.DataType]:  # an exporter writes it either always or never in quotes
        start = text.find(f'"{name}":') + len(name) + 3
        return {name: pa.string() if text[start : start + 2].lstrip().startswith('"') else pa.int64()}

    def reject(*names: str) -> dict[str, pa.DataType]:
        return dict.fromkeys(names, pa.null())

    def list_of(fields: dict[str, pa.DataType]) -> pa.DataType:
        return pa.list_(pa.struct(fields))

    value = pa.struct({"stringValue": pa.string(), "boolValue": pa.bool_()} | number("intValue"))
    attributes = {"attributes": list_of({"key": pa.string(), "value": value})}
    link = {"traceId": pa.string(), "spanId": pa.string()} | attributes | reject("trace_id", "span_id")
    span = link | {"parentSpanId": pa.string(), "name": pa.string(), "droppedLinksCount": pa.int64()}
    span |= number("kind") | number("startTimeUnixNano") | number("endTimeUnixNano")
    span |= {"links": list_of(link), "status": pa.struct(number("code"))}
    span |= reject("parent_span_id", "end_time_unix_nano", "dropped_links_count")
    scope = {"scope": pa.struct({"name": pa.string()}), "spans": list_of(span)}
    scope |= reject("instrumentationLibrary", "instrumentation_library")
    resource = {"resource": pa.struct(attributes), "scopeSpans": list_of(scope)}
    resource |= reject("scope_spans", "instrumentationLibrarySpans", "instrumentation_library_spans")
    others = reject("context", "traceId", "spanID", "spans", "data", "result", "trace", "batches", "resource_spans")
    return pa.schema({"resourceSpans": list_of(resource)} | others)


class _AttributeLists:
    """The attributes of some resources, spans or links (`holders`), with an entry for each attribute of each."""

    def __init__(self, lists: pa.Array) -> None:
        self.count = len(lists)
        self.holder, self.entries = flatten_lists(lists)
        names, self.code = dictionary_encode(_require(self.entries["key"]))  # `code`: each entry's index in `names`
        self.names: list[str] = names.to_pylist()

    def build_column(self, name: str) -> pa.Array:
        """Return each holder's value for an attribute, or null."""
        if name not in self.names:
            return pa.nulls(self.count, pa.string())
        rows = np.flatnonzero(self.code == self.names.index(name))
        return span_tables.spread_values(self.holder[rows], self._read_values(rows), self.count)

    def build_entries(self, is_wanted: Callable[[str], bool]) -> pa.Array:
        """Return the `span_tables.ENTRIES` of each holder."""
        rows = np.flatnonzero(np.array(list(map(is_wanted, self.names)), bool)[self.code])
        items = pa.StructArray.from_arrays([self.entries["key"].take(rows), self._read_values(rows)], ["key", "value"])
        return build_lists(self.holder[rows], items, self.count)

    def _read_values(self, rows: Array) -> pa.Array:
        forms = self.entries["value"].take(rows).flatten()
        if (np.sum([is_valid(form) for form in forms], axis=0) != 1).any():  # such as an array or a float
            raise _IrregularText
        typed = np.unique(self.code[rows[~is_valid(forms[0])]])
        if any(not span_tables.format_value(self.names[code], 0) for code in typed):  # the type of the value matters
            raise _IrregularText
        return clean_texts(pc.coalesce(*(form.cast(pa.string()) for form in forms)))

    def list_first_uses(self, span: Array) -> list[tuple[int, str]]:
        """Return the first span with each name, in order. `span` has that of each holder, or -1 to pass it over."""
        rows = np.flatnonzero(span[self.holder] >= 0)
        first = np.full(len(self.names), len(self.code))
        np.minimum.at(first, self.code[rows], rows)
        first = np.sort(first[first < len(self.code)])
        return [(int(span[self.holder[row]]), self.names[self.code[row]]) for row in first]


def _convert_requests(requests: pa.Table, overrides: Mapping[str, str]) -> tuple[pa.Table, SpanSurvey]:
    """Flatten the nesting of resources, scopes, spans and links. `scope` and `resource` give those of each span."""
    _, resources = flatten_lists(requests["resourceSpans"])
    scope_resource, scopes = flatten_lists(resources["scopeSpans"])
    scope, spans = flatten_lists(scopes["spans"])
    link_span, links = flatten_lists(spans["links"])
    resource, count, used = scope_resource[scope], len(scope), span_tables.list_column_attributes(overrides)
    of_resources = _AttributeLists(pc.struct_field(resources["resource"], "attributes"))
    of_spans, of_links = _AttributeLists(spans["attributes"]), _AttributeLists(links["attributes"])
    if not count or any(may_be_key(name) and name not in used for name in of_resources.names):
        raise _IrregularText
    link_parts = [_read_trace_ids(links["traceId"]), _read_span_ids(links["spanId"])]
    link_parts.append(of_links.build_entries(lambda name: name in used or may_be_key(name)))
    start = _read_times(_require(spans["startTimeUnixNano"]))
    columns = {
        "trace": _read_trace_ids(spans["traceId"]),
        "id": _read_span_ids(_require(spans["spanId"])),
        "parent": _read_span_ids(spans["parentSpanId"]),
        "name": spans["name"].fill_null(""),
        "scope": pc.struct_field(scopes["scope"], "name").fill_null("").take(scope),
        "start": start,
        "end": np.maximum(start, _read_times(spans["endTimeUnixNano"])),
        "dropped_links": spans["droppedLinksCount"].fill_null(0),
        "line": np.zeros(count, np.int64),
        "failed": _map_values(pc.struct_field(spans["status"], "code"), is_error_code),
        "is_zipkin": np.zeros(count, bool),
        "file": np.zeros(count, np.int32),
        "kind": _map_values(spans["kind"], lambda kind: KINDS.index(parse_kind(kind))).cast(pa.int8()),
        "links": build_lists(link_span, pa.StructArray.from_arrays(link_parts, ["trace", "id", "attributes"]), count),
        "keys": of_spans.build_entries(lambda name: name not in used and may_be_key(name)),
    }
    for name in sorted(used.intersection([*of_resources.names, *of_spans.names])):
        columns[ATTRIBUTE_PREFIX + name] = pc.coalesce(
            of_spans.build_column(name), of_resources.build_column(name).take(resource)
        )
    table = pa.table(columns)

    def list_names(is_chosen: Array) -> dict[str, None]:
        """Return the attribute names of the chosen spans, with their resources and links, in the order of first use."""
        span, first_span = np.where(is_chosen, np.arange(count), -1), np.full(of_resources.count, -1)
        present, first = np.unique(resource[is_chosen], return_index=True)
        first_span[present] = span[is_chosen][first]
        uses = (
            of_resources.list_first_uses(first_span)
            + of_spans.list_first_uses(span)
            + of_links.list_first_uses(span[link_span])
        )
        return dict.fromkeys(name for _, name in sorted(uses, key=lambda use: use[0]))

    survey = SpanSurvey(overrides)
    examples, _ = span_tables.list_examples(table, (), survey.list_naming_attributes())
    names = list_names(np.ones(count, bool))
    messaging_names = list_names(span_tables.find_operations(table) != NO_OPERATION)
    return table, SpanSurvey(overrides, names, messaging_names, survey.add(examples).origins)


def _require(column: pa.Array) -> pa.Array:
    if column.null_count:
        raise _IrregularText
    return column


def _map_values(column: pa.Array, function: Callable[[Any], Any]) -> pa.Array:
    """Apply a function once to each distinct value, and to None."""
    values, codes = dictionary_encode(column)
    return pa.array(map(function, [None, *values.to_pylist()])).take(codes + 1)


def _read_times(column: pa.Array) -> Array:
    if column.type == pa.string() and not pc.all(pc.ascii_is_decimal(column), min_count=0).as_py():
        raise _IrregularText
    return np.asarray(np.asarray(column.cast(pa.int64()).fill_null(0)) & (2**63 - 1))


def _is_lower_hex(ids: pa.Array) -> bool:
    return not pc.max(pc.binary_length(pc.ascii_ltrim(ids, "0123456789abcdef"))).as_py()


def _read_trace_ids(ids: pa.Array) -> pa.Array:
    return ids.fill_null("") if _is_lower_hex(ids) else _map_values(ids, parse_trace_id)


def _read_span_ids(ids: pa.Array) -> pa.Array:
    return pc.ascii_ltrim(ids.fill_null(""), "0") if _is_lower_hex(ids) else _map_values(ids, normalise_id)
