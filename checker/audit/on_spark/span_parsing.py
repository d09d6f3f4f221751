"""The executors' first step on OpenTelemetry's spans: parse each into a row, with the ids by which others may refer to
it.

A *span* is a timed operation in a trace. `span_groups` joins these rows on their ids, to bring each send into one task
with its deliveries. The span itself travels as a JSON string, and is decoded only there. Each batch of spans also gets
one row with its *survey*: the attribute names and processes that occur in it, which the driver merges.
"""

from __future__ import annotations

import json
from collections.abc import Iterable, Iterator, Mapping
from dataclasses import dataclass, fields
from operator import attrgetter
from typing import Any

import pyarrow as pa

from ..readers import json_documents, parquet_logs, span_files
from ..readers.encodings import Line
from ..readers.records import Skipped
from ..readers.sources import Log
from ..readers.span_conventions import ATTRIBUTES, Attributes, clean_text
from ..readers.span_formats import Span
from ..readers.span_graph import SpanGraph, shorten_trace_id
from ..readers.span_messages import counts_within_topic
from ..readers.span_rows import find_span_columns
from ..readers.span_survey import SpanFacts, SpanSurvey
from .splits import take_batches

SPAN_ROWS = pa.schema(
    [
        ("file", pa.int32()),
        ("line", pa.int64()),  # of the log
        ("index", pa.int64()),  # rises among the spans of one line
        ("start", pa.int64()),
        ("trace", pa.string()),  # the part of its id that all tracers keep
        ("identity", pa.string()),  # equal for spans that are the same in another file
        ("references", pa.list_(pa.string())),  # its id, those of its parent and links, and its messages' ids
        ("counters", pa.list_(pa.string())),  # its message ids that count within a topic, as "ID TOPIC"
        ("span", pa.string()),  # as JSON
        ("broken", pa.string()),  # in place of a span: why the line cannot be read
        ("survey", pa.string()),  # in place of a span: the `SpanSurvey` of some spans from this line on, as JSON
    ]
)
_list_fields = attrgetter(*(field.name for field in fields(Span)))
_encode = json.JSONEncoder(separators=(",", ":"), default=str, check_circular=False).encode


def decode_span(text: str, line: int) -> Span:
    """Return the span of the column `span`. `line` is its rank by start among the spans of its file."""
    span = Span(*json.loads(text))
    span.line = line
    return span


def decode_survey(text: str, overrides: Mapping[str, str]) -> SpanSurvey:
    """Return the survey of the column `survey`."""
    names, messaging_names, origins = json.loads(text)
    pairs = {tuple((name, value) for name, value in origin) for origin in origins}
    return SpanSurvey(overrides, dict.fromkeys(names), dict.fromkeys(messaging_names), pairs)


@dataclass(frozen=True)
class SpanParser:
    """Turns parts of logs into `SPAN_ROWS`. Its methods are those of `reading.Parser`.

    `overrides` maps a meaning such as "key" to the attribute that the user named for it.
    """

    overrides: Mapping[str, str]
    schema = SPAN_ROWS

    def has_lines(self, log: Log) -> bool:
        """Return whether each line of a log is a whole JSON value, so that its parts can be parsed apart."""
        return span_files.has_span_lines(log.path)

    def list_columns(self, log: Log, stored: list[str]) -> list[str]:
        """Return the columns of a table that hold the parts of a span."""
        return list(find_span_columns(stored).values())

    def parse_text(self, log: Log, blocks: Iterable[Line]) -> Iterator[pa.Table]:
        """Parse blocks of whole lines, each with the number of its first line."""
        return self._parse(log, (value for block in blocks for value in json_documents.scan_block(log.path, *block)))

    def parse_rows(self, log: Log, rows: pa.Table, lines: Any) -> Iterator[pa.Table]:
        """Parse the rows of a table, which the array `lines` numbers."""
        batches = rows.to_batches(parquet_logs.SPAN_BATCH_ROWS)
        records = (record for batch in batches for record in parquet_logs.convert_span_batch(batch))
        return self._parse(log, zip(lines.tolist(), records, strict=True))

    def parse_whole(self, log: Log) -> Iterator[pa.Table]:
        """Read and parse a whole log."""
        return self._parse(log, span_files.read_span_values(log.path))

    def _parse(self, log: Log, values: Iterable[tuple[int, Any]]) -> Iterator[pa.Table]:
        """Yield tables of `SPAN_ROWS`, given JSON values or rows with their line numbers."""
        usual = {meaning: list(names) for meaning, names in ATTRIBUTES.items()}
        named = {meaning: [name] if name else [] for meaning, name in self.overrides.items()}
        graph = SpanGraph([], SpanFacts(usual | named, {}, False, []))  # only to read ids and topics
        for batch in take_batches(enumerate(_list_spans(values))):
            survey, rows = SpanSurvey(self.overrides), []
            survey.add(span for _, (_, span) in batch if isinstance(span, Span))
            for index, (line, span) in batch:
                place = {"file": log.number, "line": line, "index": index}
                if isinstance(span, Skipped):
                    rows.append(place | {"broken": clean_text(span.reason or "")})
                else:
                    span.file = log.number
                    rows.append(place | _describe(span_files.drop_unused_attributes(span, self.overrides), graph))
            summary = _encode([list(survey.names), list(survey.messaging_names), sorted(survey.origins)])
            rows.append({name: rows[0][name] for name in ("file", "line", "index")} | {"survey": summary})
            yield pa.Table.from_pylist(rows, SPAN_ROWS)


def _list_spans(values: Iterable[tuple[int, Any]]) -> Iterator[tuple[int, Span | Skipped]]:
    for line, value in values:
        parsed = value if isinstance(value, Skipped) else span_files.parse_or_skip(value)
        yield from [(line, parsed)] if isinstance(parsed, Skipped) else ((line, span) for span in parsed)


def _describe(span: Span, graph: SpanGraph) -> dict[str, Any]:
    """Return the columns of a span. Too many references do no harm: they only make the groups of spans larger."""
    references, counters = {span.id, span.parent}, set()
    # A message id may be in the span's attributes, in those of a link, or spread over both.
    holders: list[tuple[Attributes, ...]] = [(span.attributes,)]
    for _, target, link in span.links:
        references.add(target)
        holders += [(link,), (link, span.attributes)] if link else []
    for some in holders:
        if (id := graph.message_id(*some)) is None:
            continue
        if counts_within_topic(id):
            is_named = graph.value("channel", *some, span.attributes)
            counters.add(f"{id} {graph.topic(*some, span.attributes) if is_named else ''}")
        else:
            references.add(f"message {id}")
    return {
        "start": span.start,
        "trace": clean_text(shorten_trace_id(span.trace)),
        "identity": clean_text(f"{span.trace} {span.id} {span.kind}"),
        "references": [clean_text(reference) for reference in references if reference],
        "counters": list(counters),
        "span": _encode(_list_fields(span)),
    }
