"""The first step of reading OpenTelemetry's traces: parse a line, a row or a whole file into spans.

Spans may be stored as JSON exports, as console output, or as the rows of a table in CSV, JSON or Parquet. This module
recognises the container, and leaves each value to `span_formats` or `span_rows`. No span depends on another here, so
Spark can parse the parts of a file apart.
"""

import csv
import json
import re
from collections.abc import Container, Iterable, Iterator, Mapping
from typing import Any, NamedTuple

import numpy as np
import pyarrow as pa

from precede.checker.spark.remote_files import LogPath
from precede.checker.support.decoding import UTF8, has_kept_bytes
from precede.checker.support.errors import EnvironmentProblem
from ..arrays import take_batches
from ..distributed.datasets import concatenate, set_columns
from ..tables import shorten
from . import encodings, parquet_logs
from .csv_tables import MAX_HEADER_LENGTH, MAX_TITLE_LINES
from .json_documents import cut_between_values, has_value_lines, scan_piece
from .node_console import NODE_MARKER, read_console_objects
from .records import Skipped
from .span_conventions import list_attribute_maps
from .span_formats import PARSE_ERRORS, Span, parse_spans
from .span_otlp_columns import parse_otlp_lines
from .span_rows import UnusableTime, find_span_columns, parse_span_row
from .span_survey import SpanSurvey
from .span_tables import list_column_attributes, list_spans, tabulate_spans

NO_SPANS = "no spans, only metrics or logs"
BATCH_SPANS = 20_000
"""The most spans that are kept as objects before they become a table."""
MIN_COLUMN_TEXT = 50_000
"""Arrow's parser does not pay for fewer characters."""
_JSON_NAME = re.compile(r'"name": ?"([\w.]{1,40}+)",\s*+"type"|"([\w.]{1,40}+)"\s*+:')
"""Matches the name of a field, or of a column in the header of ClickHouse's JSON."""


class NoSpansError(EnvironmentProblem):
    """A well-formed file of OpenTelemetry has no spans. An audit loses nothing by leaving it out."""


class BrokenLine(NamedTuple):
    """A line of a span file that could not be read, and why."""

    file: int
    line: int
    cause: str


class SpanFile(NamedTuple):
    """The spans of a log or of a part of it (see `span_tables`), its unreadable lines, and its survey."""

    table: pa.Table
    broken: list[BrokenLine]
    survey: SpanSurvey

    @property
    def spans(self) -> list[Span]:
        """The spans as objects."""
        return list_spans(self.table)


def parse_span_line(line: str) -> list[Span] | Skipped:
    """Return the spans of a line that is a whole JSON value, or why it has none."""
    try:
        return parse_or_skip(json.loads(line))
    except ValueError, RecursionError:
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


def has_undecoded_fields(span: Span, used: Container[str]) -> bool:
    """Return whether an id of a span, or one of the `used` attributes, has bytes that do not decode."""
    values = (value for own in list_attribute_maps(span) for name, value in own.items() if name in used)
    ids = (span.trace, span.id, span.parent, *(link.id for link in span.links))
    return any(isinstance(text, str) and has_kept_bytes(text) for text in (*ids, *values))


def parse_values(values: Iterable[tuple[int, Any]], file: int, overrides: Mapping[str, str]) -> Iterator[SpanFile]:
    """Parse exports, rows or `Skipped`, each with its line, in batches. The spans lack their `file` and `line`."""

    def list_items() -> Iterator[Span | BrokenLine]:
        used = list_column_attributes(overrides)
        for line, value in values:
            parsed = value if isinstance(value, Skipped) else parse_or_skip(value)
            if isinstance(parsed, Skipped):
                yield BrokenLine(file, line, parsed.reason or "")
                continue
            yield from parsed
            if any(has_undecoded_fields(span, used) for span in parsed):
                yield BrokenLine(file, line, encodings.UNDECODED)

    for batch in take_batches(list_items(), BATCH_SPANS):
        spans = [item for item in batch if isinstance(item, Span)]
        broken = [item for item in batch if isinstance(item, BrokenLine)]
        yield SpanFile(tabulate_spans(spans, overrides), broken, SpanSurvey(overrides).add(spans))


def parse_json(path: LogPath, piece: encodings.Line, file: int, overrides: Mapping[str, str]) -> Iterable[SpanFile]:
    """Like `parse_values`, for a text of whole JSON values with the number of its first line."""
    first_line, text = piece
    if len(text) >= MIN_COLUMN_TEXT and not has_kept_bytes(text) and (parsed := parse_otlp_lines(text, overrides)):
        table, survey = parsed
        return [SpanFile(table, [], survey)]
    return parse_values(scan_piece(path, first_line, text), file, overrides)


def parse_file(path: LogPath, encoding: str, file: int, overrides: Mapping[str, str]) -> Iterator[SpanFile]:
    """Like `parse_values`, for a whole file. Raises EnvironmentProblem."""
    if parquet_logs.is_parquet(path):
        yield from parse_values(enumerate(parquet_logs.read_span_rows(path), 1), file, overrides)
        return
    head = next(encodings.read_chunks(path, encoding), "")
    lines = encodings.read_lines(path, encoding)
    if separator := find_separator(head):
        yield from parse_values(_read_csv_rows(lines, separator), file, overrides)
    elif NODE_MARKER.search(encodings.ANSI_COLOUR.sub("", head[: 2**16])):
        yield from parse_values(read_console_objects(lines), file, overrides)
    else:
        first_line = 1
        for text in cut_between_values(path, encoding):
            yield from parse_json(path, (first_line, text), file, overrides)
            first_line += text.count("\n")


def has_span_lines(path: LogPath, encoding: str) -> bool:
    """Return whether a text of spans has a JSON value on each line, so that its parts can be read on their own."""
    head = next(encodings.read_chunks(path, encoding), "")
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


def read_span_file(
    path: LogPath, file: int, overrides: Mapping[str, str] | None = None, encoding: str = UTF8
) -> SpanFile:
    """Read a file of spans. A broken line costs only itself. Raises EnvironmentProblem if nothing can be read.

    The spans keep only the attributes that the audit may need, given the `overrides` of --field.
    """
    tables, broken, survey = [], [], SpanSurvey(overrides or {})
    for part in parse_file(path, encoding, file, survey.overrides):
        tables.append(part.table)
        broken += part.broken
        survey.merge(part.survey)
    if not (count := sum(map(len, tables))):
        raise explain_missing_spans(path, broken)
    # One line may hold thousands of spans, so reports locate a span by its rank in time instead.
    table = concatenate(tables).sort_by("start")
    return SpanFile(set_columns(table, file=np.full(count, file, np.int32), line=np.arange(count) + 1), broken, survey)


def explain_missing_spans(path: LogPath, broken: list[BrokenLine]) -> EnvironmentProblem:
    """Return the error for a file without spans, given its first unreadable lines."""
    if broken:
        return EnvironmentProblem(f"{path}:{broken[0].line}: {broken[0].cause}")
    return NoSpansError(f"{path}: {NO_SPANS}")
