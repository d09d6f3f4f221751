"""The first step of reading OpenTelemetry's traces: parse a line, a row or a whole file into `Span` records.

A *span* is a timed operation in a trace. Spans may be stored as JSON exports, as console output, or as the rows of a
table in CSV, JSON or Parquet. This module recognises the container, and leaves each value to `span_formats` or
`span_rows`. No span depends on another here, so Spark can parse the parts of a file apart. What cannot be parsed
becomes `Skipped`, with the reason.

`head` is the start of a file's text. `overrides` maps a meaning such as "key" to the attribute that the user named for
it. A *survey* lists the attribute names and the processes that occur in some spans.
"""

from __future__ import annotations

import csv
import json
import re
from collections.abc import Iterable, Iterator, Mapping
from functools import lru_cache
from sys import intern
from typing import Any, NamedTuple

from precede.checker.spark.remote_files import LogPath
from precede.checker.support.errors import EnvironmentProblem
from ..tables import shorten
from . import encodings, parquet_logs
from .csv_tables import MAX_HEADER_LENGTH, MAX_TITLE_LINES
from .fields import guess_key_field
from .json_documents import has_value_lines, read_json_values
from .node_console import NODE_MARKER, read_console_objects
from .records import Skipped
from .span_conventions import ATTRIBUTES, PEERS
from .span_formats import PARSE_ERRORS, Span, parse_spans
from .span_rows import UnusableTime, find_span_columns, parse_span_row
from .span_survey import SpanSurvey

NO_SPANS = "no spans, only metrics or logs"
_USUAL_ATTRIBUTES = {"error.type", *(name for names in ATTRIBUTES.values() for name in names)}
_JSON_NAME = re.compile(r'"name": ?"([\w.]{1,40}+)",\s*+"type"|"([\w.]{1,40}+)"\s*+:')
"""Matches the name of a field, or of a column in the header of ClickHouse's JSON."""


class NoSpansError(EnvironmentProblem):
    """A well-formed file of OpenTelemetry has no spans. An audit loses nothing by leaving it out."""

    @classmethod
    def for_file(cls, path: LogPath) -> NoSpansError:
        """Return the error for a file."""
        return cls(f"{path}: {NO_SPANS}")


class BrokenLine(NamedTuple):
    """A line of a span file that could not be read, and why."""

    file: int
    line: int
    cause: str


class SpanFile(NamedTuple):
    """The spans of a log, numbered by start time, its unreadable lines, and its survey."""

    spans: list[Span]
    broken: list[BrokenLine]
    survey: SpanSurvey


def parse_span_line(line: str) -> list[Span] | Skipped:
    """Return the spans of a line that is a whole JSON value, or why it has none."""
    try:
        return parse_or_skip(json.loads(line))
    except (ValueError, RecursionError):
        return Skipped("not a whole JSON value")


def parse_or_skip(value: Any) -> list[Span] | Skipped:
    """Return the spans of a JSON value or of a table's row, or why it has none."""
    try:
        return _parse_rows(value) or parse_spans(value)
    except UnusableTime as error:
        return Skipped(f"`{shorten(str(error))}` is no time of a span; write it as 2026-01-31 12:00:00.123456789")
    except PARSE_ERRORS as error:
        cause = f"the field {shorten(str(error))} is missing" if isinstance(error, KeyError) else "a field is malformed"
        return Skipped(f"not spans of OpenTelemetry, Jaeger or Zipkin: {cause}")


def _parse_rows(value: Any) -> list[Span]:
    """Return the spans of a row, or of ClickHouse's formats JSON and JSONCompact, which list rows; else nothing."""
    if not isinstance(value, dict):
        return []
    rows = [value]
    if "meta" in value and isinstance(value.get("data"), list):
        names = [column["name"] for column in value["meta"]]
        rows = [dict(zip(names, row, strict=True)) if isinstance(row, list) else row for row in value["data"]]
    columns = find_span_columns(rows[0]) if rows else {}
    return [parse_span_row(row, columns) for row in rows] if columns else []


def has_span_rows(head: str) -> bool:
    """Return whether a text that starts with `head` has spans as rows in JSON."""
    names = (column or name for column, name in _JSON_NAME.findall(head, 0, 2**16))
    return bool(find_span_columns(dict.fromkeys(names)))


def find_separator(head: str) -> str | None:
    """Return the separator of a CSV file whose header names the columns of spans; None for other files."""
    headers = (line for line in head[:MAX_HEADER_LENGTH].split("\n")[:MAX_TITLE_LINES] if "{" not in line)
    return next((one for line in headers for one in ",\t;" if find_span_columns(line.split(one))), None)


def read_span_values(path: LogPath) -> Iterator[tuple[int, Any]]:
    """Yield each export or row of a file, or `Skipped`, with its line. Raises EnvironmentProblem."""
    if parquet_logs.is_parquet(path):
        return enumerate(parquet_logs.read_span_rows(path), 1)
    head = next(encodings.read_chunks(path), "")
    lines = (line for block in encodings.read_blocks(path) for line in encodings.split_block(*block))
    if separator := find_separator(head):
        return _read_csv_rows(lines, separator)
    if NODE_MARKER.search(encodings.ANSI_COLOUR.sub("", head[: 2**16])):
        return read_console_objects(lines)
    return read_json_values(path, skip_broken_lines=True)


def has_span_lines(path: LogPath) -> bool:
    """Return whether a text of spans has a JSON value on each line, so that its parts can be read on their own."""
    head = next(encodings.read_chunks(path), "")
    is_other = find_separator(head) or NODE_MARKER.search(encodings.ANSI_COLOUR.sub("", head[: 2**16]))
    return not is_other and has_value_lines(head)


def _read_csv_rows(lines: Iterable[encodings.Line], separator: str) -> Iterator[tuple[int, Any]]:
    """Yield the rows below the header. ClickHouse escapes the line ends in maps, so each row is one line."""
    names: list[str] = []
    for number, line in lines:
        try:
            cells = next(csv.reader([line], delimiter=separator, skipinitialspace=True))
        except csv.Error as error:
            yield number, Skipped(f"not CSV: {error}")
            continue
        if not names:  # a title may precede the header
            names = cells if find_span_columns(cells) else []
        elif len(cells) != len(names):
            yield number, Skipped(f"{len(cells)} cells below {len(names)} names")
        elif cells != names and any(cells):
            yield number, dict(zip(names, cells, strict=True))


def read_span_file(path: LogPath, file: int, overrides: Mapping[str, str] | None = None) -> SpanFile:
    """Read a file of spans. A broken line costs only itself. Raises EnvironmentProblem if nothing can be read.

    The spans keep only the attributes that the audit may need, given the `overrides` of --field.
    """
    found = SpanFile([], [], SpanSurvey(overrides or {}))
    for line, value in read_span_values(path):
        parsed = value if isinstance(value, Skipped) else parse_or_skip(value)
        if isinstance(parsed, Skipped):
            found.broken.append(BrokenLine(file, line, parsed.reason or ""))
        else:
            found.survey.add(parsed)
            found.spans.extend(drop_unused_attributes(span, found.survey.overrides) for span in parsed)
    if found.broken and not found.spans:
        raise EnvironmentProblem(f"{path}:{found.broken[0].line}: {found.broken[0].cause}")
    if not found.spans:
        raise NoSpansError.for_file(path)
    # One line may hold thousands of spans, so reports locate a span by its rank in time instead.
    found.spans.sort(key=lambda span: span.start)
    for number, span in enumerate(found.spans, 1):
        span.file, span.line = file, number
    return found


def drop_unused_attributes(span: Span, overrides: Mapping[str, str]) -> Span:
    """Make a span as small as possible, and return it. Real spans are mostly attributes that no rule reads."""
    named = overrides.values()
    span.attributes = {
        intern(name): intern(value) if type(value) is str else value
        for name, value in span.attributes.items()
        if type(name) is str and (_may_be_used(name) or name in named)
    }
    span.name, span.scope = intern(span.name), intern(span.scope)
    return span


@lru_cache(4096)
def _may_be_used(name: str) -> bool:
    is_usual = name in _USUAL_ATTRIBUTES or name in PEERS or name.startswith(("messaging.", "otel."))
    return is_usual or bool(guess_key_field([name]))
