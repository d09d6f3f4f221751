"""Detect the format of a log: choose the one that parses most of its first lines as events."""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field, replace
from itertools import islice
from pathlib import Path

from ....errors import EnvironmentProblem
from ...hdfs import HdfsPath
from ..tables import short
from . import clock_lines, columns, encodings, json_documents, line_formats, own_traces, shiviz, spans
from .encodings import Line
from .expressions import KNOWN, checked_parser
from .fields import STANDARD, Layout, layout_of
from .records import Entry
from .words import Words

NDJSON, JSON, CSV, PAIRS, SENTENCES, CLOCKS = "NDJSON", "JSON", "CSV", "logfmt", "sentences", "clocks"
SPANS, PARQUET, SHIVIZ, TRACE = "OpenTelemetry", "Parquet", "ShiViz", "trace"
LINE_READERS: dict[str, line_formats.LineReader] = {
    NDJSON: line_formats.json_record,
    PAIRS: line_formats.pairs_record,
    SENTENCES: line_formats.sentence_record,
}
SAMPLED = 2000
LONGEST_SAMPLED = 100_000
MOST_SAMPLED = 2**20
"""The limit on the total number of characters in the sampled lines."""


@dataclass
class Reading:
    """The user's options for reading logs. Skipped files are recorded in `notes` if harmless, else in `doubts`."""

    parser: shiviz.Parser | None = None
    seconds: float = 60.0
    together: str | None = None
    notes: list[str] = field(default_factory=list)
    doubts: list[str] = field(default_factory=list)
    fields: Mapping[str, str] = field(default_factory=dict)
    words: Words = field(default_factory=Words)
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
class Form:
    """A log's format and everything that its reader needs. The first `skip` lines hold the log's own ShiViz parser."""

    format: str
    layout: Layout = STANDARD
    header: line_formats.Header | None = None
    shape: clock_lines.Shape | None = None
    parser: shiviz.Parser | None = None
    skip: int = 0

    def entries(self, lines: Iterable[Line], default: str = "") -> Iterator[Entry]:
        """Parse the lines into entries, for the formats that are read line by line."""
        if self.header:
            return line_formats.csv_entries(self.header, lines, self.layout.words)
        if self.shape:
            return clock_lines.entries(self.shape, [x for x in lines if x[0] > self.skip], self.layout.words, default)
        return line_formats.entries(LINE_READERS[self.format], lines, self.layout.words)


def form_of(path: Path, reading: Reading) -> Form:
    """Detect the format of a file. Raises EnvironmentProblem if no format fits, or if two fit equally well."""
    standard = replace(STANDARD, words=reading.words)
    if columns.is_parquet(path):
        return Form(PARQUET, layout_of(columns.first_records(path, SAMPLED), reading.fields, reading.words))
    if own_traces.is_trace(path):
        return Form(TRACE)
    head = encodings.beginning(path)
    if not head.strip():
        raise EnvironmentProblem(f"{path}: {'begins with nothing but blank lines' if head else 'an empty file'}")
    skip = 2 * shiviz.has_own_parser(head)
    if reading.parser:
        return Form(SHIVIZ, standard, parser=reading.parser, skip=skip)
    if skip and head.split("\n", 2)[:2] not in ([KNOWN[name][0], ""] for name in ("chord", "simpledb")):
        return Form(SHIVIZ, standard, parser=shiviz.own_parser(head, path), skip=skip)
    if reading.format is None and '\n/\\ Clock = "' in head:
        return Form(SHIVIZ, standard, parser=checked_parser("ewd998", None))
    is_json = head.lstrip()[:1] in ("{", "[")
    if reading.format == SPANS or (reading.format is None and is_json and spans.SIGN.search(head, 0, 2**16)):
        return Form(SPANS)
    if reading.format == JSON or (reading.format is None and json_documents.is_document(head)):
        return Form(JSON, _layout(json_documents.entries(path)[:SAMPLED], reading))
    for sign in ("", "{"):  # the second look goes past a long preamble
        lines = (x for block in islice(encodings.blocks(path), 1 if sign else 4) for x in encodings.numbered(*block))
        if sign in head and (
            form := form_of_lines(_sample(x for x in lines if x[0] > skip and sign in x[1]), reading, str(path))
        ):
            return replace(form, skip=skip)
    raise EnvironmentProblem(_refusal(path, head, reading))


def _sample(lines: Iterable[Line]) -> list[Line]:
    found, size = [], 0
    for line in islice(lines, SAMPLED):
        if len(line[1]) <= LONGEST_SAMPLED or line[1].startswith('{"'):
            found.append(line)
            size += min(len(line[1]), LONGEST_SAMPLED)
        if size > MOST_SAMPLED:
            break
    return found


def _refusal(path: Path, head: str, reading: Reading) -> str:
    if "\0" in head[:4096]:
        return f"{path}: a binary file, but neither Parquet nor gzip; unpack an archive, and save a spreadsheet as CSV"
    number, line = next(encodings.numbered(1, head[:LONGEST_SAMPLED]), (1, ""))
    if "\n" not in head.strip() and line_formats.find_header([(number, line)], (), reading.words):
        return f"{path}:{number}: a header without rows"
    tried = reading.format or 'JSON, CSV with a header, key=value, a vector clock with its host, or "a sends m1 to b"'
    return (
        f"{path}:{number}: `{short(line.expandtabs(1))}` and the lines after it are not {tried}; "
        r"describe an event with --parser, such as '(?<host>\w+) (?<kind>\w+) (?<message>\w+)'"
    )


def _layout(entries: Iterable[Entry], reading: Reading) -> Layout:
    return layout_of([record for _, record in entries if isinstance(record, dict)], reading.fields, reading.words)


def form_of_lines(lines: Sequence[Line], reading: Reading, name: str) -> Form | None:
    """Return the format that parses most of these lines, or None if none fits. Raises EnvironmentProblem on a tie."""
    found: list[tuple[tuple[bool, int], set[int], Form]] = []
    for form in _candidates(lines, reading):
        entries = [entry for entry in form.entries(lines) if isinstance(entry[1], dict)]
        if reading.format not in (None, form.format) or not entries:
            continue
        if not form.shape:
            form = replace(form, layout=_layout(entries, reading))
        events = {number for number, record in entries if isinstance(record, dict) and _is_event(record, form)}
        explained = len(events) * (form.shape.lines if form.shape else 1)
        if events or form.format == NDJSON or 2 * len(entries) >= len(lines):
            found.append(((bool(events), explained or len(entries)), events, form))
        if events and len(entries) >= len(lines) - 1 and form.format != PAIRS:
            break
    if not found:
        return None
    score, events, best = max(found, key=lambda one: one[0])
    for other_score, others, other in found:
        if other_score == score and events and events.isdisjoint(others):
            raise EnvironmentProblem(
                f"{name}: two formats explain equally many lines, {best.format} (such as line {min(events):,}) and "
                f"{other.format} (line {min(others):,}); choose one with --format"
            )
    if best.shape and best.shape.rival:
        raise EnvironmentProblem(f"{name}: {best.shape.rival}; say which with --parser and (?<host>...) (?<clock>...)")
    return best


def _is_event(record: Mapping[str, object], form: Form) -> bool:
    """Return whether a record carries information about messages."""
    layout = form.layout
    if any(record.get(name) for name in layout.fields.get("clock", ())):
        return bool(form.shape) or form.format != PAIRS or not layout.missing
    has_verb = any(layout.words.kind(str(record.get(name))) for name in layout.fields["kind"])
    return has_verb and bool(layout.seen("message"))


def _candidates(lines: Sequence[Line], reading: Reading) -> Iterator[Form]:
    """Yield the formats to try. Of two that parse the same lines, the earlier one extracts more information."""
    standard = replace(STANDARD, words=reading.words)
    yield Form(NDJSON, standard)
    if header := line_formats.find_header(lines, reading.fields.values(), reading.words):
        yield Form(CSV, standard, header=header)
    yield Form(PAIRS, standard)
    if shape := clock_lines.shape_of(lines):
        yield Form(CLOCKS, standard, shape=shape)
    yield Form(SENTENCES, standard)
