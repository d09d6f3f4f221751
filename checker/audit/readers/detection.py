"""Detect the format of a log: choose the one that parses most of its first lines as events.

A *record* is the dict of one line's fields. An *entry* is a line number with its record, or with a mark that the line
was skipped. A *layout* maps field names to their meanings. A *doubt* is a reason why the audit is incomplete.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass, field, replace
from itertools import islice
from pathlib import Path

from precede.checker.spark.hdfs import HdfsPath
from precede.checker.support.errors import EnvironmentProblem
from ..tables import shorten
from . import clock_lines, encodings, json_documents, line_formats, parquet_logs, precede_traces, shiviz
from .encodings import Line
from .fields import LINE, STANDARD_LAYOUT, FieldLayout, infer_layout
from .records import Entry
from .shiviz import KNOWN_PARSERS, resolve_parser
from .span_formats import SPANS_MARKER
from .vocabulary import Vocabulary

NDJSON, JSON, CSV, PAIRS, SENTENCES, CLOCKS = "NDJSON", "JSON", "CSV", "logfmt", "sentences", "clocks"
SPANS, PARQUET, SHIVIZ, TRACE = "OpenTelemetry", "Parquet", "ShiViz", "trace"
LINE_READERS: dict[str, line_formats.LineReader] = {
    NDJSON: line_formats.parse_json_line,
    PAIRS: line_formats.parse_key_values,
    SENTENCES: line_formats.parse_sentence_line,
}
SAMPLE_LINES = 2000
MAX_SAMPLE_LINE_LENGTH = 100_000
TAIL_BYTES = 2**16
MAX_SAMPLE_SIZE = 2**20
"""The limit on the total number of characters in the sampled lines."""


@dataclass
class ReadOptions:
    """The user's options for reading logs. Skipped files are recorded in `notes` if harmless, else in `doubts`."""

    parser: shiviz.Parser | None = None
    seconds: float = 60.0
    """The time limit for matching `parser` against a log."""
    together: str | None = None
    """The name of the one execution that all logs form (--together), or None."""
    notes: list[str] = field(default_factory=list)
    doubts: list[str] = field(default_factory=list)
    fields: Mapping[str, str] = field(default_factory=dict)
    words: Vocabulary = field(default_factory=Vocabulary)
    format: str | None = None
    piped: set[Path] = field(default_factory=set)
    """Temporary copies of standard input and of pipes."""
    fetched: dict[Path, HdfsPath] = field(default_factory=dict)
    """Maps each temporary copy of an HDFS log to its original."""
    left_out: set[Path] = field(default_factory=set)
    """The files that `notes` and `doubts` mention."""

    def name(self, path: Path) -> str:
        """Return the name of a log in the report."""
        return escape_name(path.name if path in self.piped else str(self.fetched.get(path, path)))


def escape_name(name: str) -> str:
    """Return a file name with escapes for the bytes that are not UTF-8, which tables and JSON cannot hold."""
    return name.encode(errors="backslashreplace").decode()


@dataclass(frozen=True)
class LogFormat:
    """A log's format and everything that its reader needs. The first `skip` lines hold the log's own ShiViz parser."""

    format: str
    layout: FieldLayout = STANDARD_LAYOUT
    header: line_formats.CsvHeader | None = None
    clock_layout: clock_lines.ClockLayout | None = None
    parser: shiviz.Parser | None = None
    skip: int = 0

    def read_entries(self, lines: Iterable[Line], default: str = "") -> Iterator[Entry]:
        """Parse the lines into entries, for the formats that are read line by line."""
        if self.header:
            return line_formats.read_csv_entries(self.header, lines, self.layout.words)
        if self.clock_layout:
            body = [line for line in lines if line[0] > self.skip]
            return clock_lines.read_entries(self.clock_layout, body, self.layout.words, default)
        return line_formats.read_entries(LINE_READERS[self.format], lines, self.layout.words)


def detect_format(path: Path, options: ReadOptions) -> LogFormat:
    """Detect the format of a file. Raises EnvironmentProblem if no format fits, or if two fit equally well."""
    if parquet_logs.is_parquet(path):
        records = parquet_logs.read_first_records(path, SAMPLE_LINES)
        return LogFormat(PARQUET, infer_layout(records, options.fields, options.words))
    if precede_traces.is_trace(path):
        return LogFormat(TRACE)
    head = encodings.read_head(path)
    if not head.strip():
        raise EnvironmentProblem(f"{path}: {'begins with nothing but blank lines' if head else 'an empty file'}")
    skip = 2 * shiviz.has_embedded_parser(head)
    if options.parser:
        return parser_format(options.parser, options, skip)
    if skip and head.split("\n", 2)[:2] not in ([KNOWN_PARSERS[name][0], ""] for name in ("chord", "simpledb")):
        return parser_format(shiviz.read_embedded_parser(head, path), options, skip)
    if options.format is None and '\n/\\ Clock = "' in head:
        return parser_format(resolve_parser("ewd998", None), options)
    if has_spans(head, options):
        if options.format is None and '"logRecords"' in head and 'Spans"' not in encodings.read_whole_text(path):
            with suppress(EnvironmentProblem):
                if not (logs := _document_format(path, options)).layout.missing:
                    return logs
        return LogFormat(SPANS)
    if options.format == JSON or (options.format is None and json_documents.is_document(head)):
        return _document_format(path, options)
    for marker in ("", "{") if "{" in head else ("",):  # the second attempt skips a long preamble
        blocks = islice(encodings.read_blocks(path), 1 if marker else 4)
        lines = (x for block in blocks for x in encodings.split_block(*block) if x[0] > skip and marker in x[1])
        if form := detect_line_format(sample := _sample_lines(lines), options, str(path)):
            return _add_last_records(replace(form, skip=skip), sample, path, options)
    raise EnvironmentProblem(_unknown_format_message(path, head, options))


def _document_format(path: Path, options: ReadOptions) -> LogFormat:
    entries = json_documents.read_entries(path, options.words)
    sample = [*entries[:SAMPLE_LINES], *entries[SAMPLE_LINES:][-SAMPLE_LINES // 4 :]]
    return LogFormat(JSON, _infer_entry_layout(sample, options))


def has_spans(head: str, options: ReadOptions) -> bool:
    """Return whether a log that starts with `head` is read as spans."""
    is_json = any(line.lstrip()[:1] in ("{", "[") for line in head[: 2**16].lstrip().split("\n", 2)[:2])
    return options.format == SPANS or (options.format is None and is_json and bool(SPANS_MARKER.search(head, 0, 2**16)))


def parser_format(parser: shiviz.Parser, options: ReadOptions, skip: int = 0) -> LogFormat:
    """Return the format of a log that is read with a regular expression. Raises UsageError."""
    layout = shiviz.parser_layout(parser, options.fields.get("key"), options.words)
    return LogFormat(SHIVIZ, layout, parser=parser, skip=skip)


def _add_last_records(form: LogFormat, sample: list[Line], path: Path, options: ReadOptions) -> LogFormat:
    """Infer the layout from the end of a long log too: only deliveries may have a group or a status."""
    is_whole = len(sample) < SAMPLE_LINES // 2 and path.stat().st_size < MAX_SAMPLE_SIZE
    if form.clock_layout or is_whole or not encodings.is_splittable(path):
        return form
    with path.open("rb") as file:
        file.seek(max(0, path.stat().st_size - TAIL_BYTES))
        tail = file.read(TAIL_BYTES).decode(errors="replace").partition("\n")[2].replace("\r", "")
    lines = [*sample, *encodings.split_block(sample[-1][0] + 1, tail)]
    return replace(form, layout=_infer_entry_layout(form.read_entries(lines), options))


def _sample_lines(lines: Iterable[Line]) -> list[Line]:
    found, size = [], 0
    for line in islice(lines, SAMPLE_LINES):
        if len(line[1]) <= MAX_SAMPLE_LINE_LENGTH or line[1].startswith('{"'):
            found.append(line)
            size += min(len(line[1]), MAX_SAMPLE_LINE_LENGTH)
        if size > MAX_SAMPLE_SIZE:
            break
    return found


def _unknown_format_message(path: Path, head: str, options: ReadOptions) -> str:
    if "\0" in head[:4096]:
        return f"{path}: a binary file, but neither Parquet nor gzip; unpack an archive, and save a spreadsheet as CSV"
    number, line = next(encodings.split_block(1, head[:MAX_SAMPLE_LINE_LENGTH]), (1, ""))
    if "\n" not in head.strip() and line_formats.find_header([(number, line)], (), options.words):
        return f"{path}:{number}: a header without rows"
    tried = options.format or 'JSON, CSV with a header, key=value, a vector clock with its host, or "a sends m1 to b"'
    return (
        f"{path}:{number}: `{shorten(line.expandtabs(1))}` and the lines after it are not {tried}; "
        r"describe an event with --parser, such as '(?<host>\w+) (?<kind>\w+) (?<message>\w+)'"
    )


def _infer_entry_layout(entries: Iterable[Entry], options: ReadOptions) -> FieldLayout:
    found = [record for _, record in entries]
    records = [record for record in found if isinstance(record, dict)]
    layout = infer_layout(records, options.fields, options.words)
    return layout if 2 * len(records) > len(found) else replace(layout, has_other_output=False)


def detect_line_format(lines: Sequence[Line], options: ReadOptions, name: str) -> LogFormat | None:
    """Return the format that parses most of these lines, or None if none fits. Raises EnvironmentProblem on a tie."""
    matches: list[tuple[tuple[bool, int], set[int], LogFormat]] = []
    for form in _candidate_formats(lines, options):
        parsed = list(form.read_entries(lines))
        entries = [entry for entry in parsed if isinstance(entry[1], dict)]
        if options.format not in (None, form.format) or not entries:
            continue
        if not form.clock_layout:
            form = replace(form, layout=_infer_entry_layout(parsed, options))
        elif key := options.fields.get("key"):
            form = replace(form, layout=replace(form.layout, fields={**form.layout.fields, "key": [key]}))
        events = {number for number, record in entries if isinstance(record, dict) and _is_event(record, form)}
        explained = len(events) * (form.clock_layout.lines if form.clock_layout else 1)
        if events or form.format == NDJSON or 2 * len(entries) >= len(lines):
            matches.append(((bool(events), explained or len(entries)), events, form))
        if events and len(entries) >= len(lines) - 1 and form.format != PAIRS:
            break
    if not matches:
        return None
    score, events, best = max(matches, key=lambda one: one[0])
    for other_score, others, other in matches:
        if other_score == score and events and events.isdisjoint(others):
            raise EnvironmentProblem(
                f"{name}: two formats explain equally many lines, {best.format} (such as line {min(events):,}) and "
                f"{other.format} (line {min(others):,}); choose one with --format"
            )
    if best.clock_layout and best.clock_layout.ambiguity:
        advice = "say which with --parser and (?<host>...) (?<clock>...)"
        raise EnvironmentProblem(f"{name}: {best.clock_layout.ambiguity}; {advice}")
    prose = next((text for _, text in lines if options.words.find_verb(text)), None) if best.format == PAIRS else None
    if "kind" in best.layout.missing and prose:  # the verb is in the text around the pairs
        best = replace(best, layout=replace(best.layout, examples={**best.layout.examples, LINE: prose}))
    return best


def _is_event(record: Mapping[str, object], form: LogFormat) -> bool:
    """Return whether a record carries information about messages."""
    layout = form.layout
    if any(record.get(name) for name in layout.fields.get("clock", ())):
        return bool(form.clock_layout) or form.format != PAIRS or not layout.missing
    has_verb = any(layout.words.kind(str(record.get(name))) for name in layout.fields["kind"])
    return has_verb and bool(layout.sampled_fields("message"))


def _candidate_formats(lines: Sequence[Line], options: ReadOptions) -> Iterator[LogFormat]:
    """Yield the formats to try. Of two that parse the same lines, the earlier one extracts more information."""
    standard = replace(STANDARD_LAYOUT, words=options.words)
    yield LogFormat(NDJSON, standard)
    if header := line_formats.find_header(lines, options.fields.values(), options.words):
        yield LogFormat(CSV, standard, header=header)
    yield LogFormat(PAIRS, standard)
    if shape := clock_lines.infer_clock_layout(lines):
        yield LogFormat(CLOCKS, standard, clock_layout=shape)
    yield LogFormat(SENTENCES, standard)
