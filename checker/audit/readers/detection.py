"""Detect the format of a log: choose the one that parses most of its first lines as events.

`detect_format` first tests for formats with a sure sign, such as Parquet, spans or a JSON document. Any other log is
parsed on trial in each line format. The format with the most events wins, and a tie between formats that explain
different lines is an error.
"""

import re
from collections import Counter
from collections.abc import Iterable, Iterator, Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass, field, replace
from functools import partial
from itertools import islice
from pathlib import Path
from typing import Any, NamedTuple

from precede.checker.spark.remote_files import LogPath
from precede.checker.support.decoding import decode_text, has_kept_bytes
from precede.checker.support.errors import EnvironmentProblem, UsageError
from ..tables import MAX_TEXT_LENGTH, format_option, shorten
from . import (
    clock_lines,
    csv_tables,
    encodings,
    json_documents,
    line_formats,
    parquet_logs,
    precede_traces,
    shiviz,
    text_lines,
)
from .console_records import parse_console_line
from .encodings import Line
from .failure_fields import ALARM
from .fields import LINE, STANDARD_LAYOUT, STATEMENT_KIND, TEMPLATE, TIMESTAMP, FieldLayout, Record, to_string
from .message_fields import MIN_COUNTER_VALUES
from .nested_lists import infer_nested_layout, open_lists, read_item
from .node_console import NODE_MARKER
from .record_shape import learn_shape
from .records import Entry, Skipped
from .sentences import parse_sentence_line
from .sequence_fields import has_record_mark, to_group_name
from .shiviz import KNOWN_PARSERS, resolve_parser
from .span_files import find_separator, has_span_rows
from .span_formats import SPANS_MARKER
from .span_rows import find_span_columns
from .text_fields import INNER
from .vocabulary import Vocabulary

NDJSON, JSON, CSV, PAIRS, SENTENCES, CLOCKS = "NDJSON", "JSON", "CSV", "logfmt", "sentences", "clocks"
SPANS, PARQUET, SHIVIZ, TRACE, CONSOLE = "OpenTelemetry", "Parquet", "ShiViz", "trace", "console consumer"
TEXT = "text"
LINE_READERS: dict[str, line_formats.LineReader] = {
    NDJSON: line_formats.parse_json_line,
    CONSOLE: partial(line_formats.parse_unless_json, parse_console_line),
    PAIRS: partial(line_formats.parse_unless_json, line_formats.parse_key_values),
    SENTENCES: parse_sentence_line,
}
"""The parser of each format with one event on a line. A new row here is detected and read everywhere: in one process,
on Spark and with --follow. Of two that explain the same lines, the earlier one wins."""
SAMPLE_LINES = 2000
MAX_SAMPLE_LINE_LENGTH = 100_000
TAIL_BYTES = 2**16
MAX_SAMPLE_SIZE = 2**20
"""The limit on the total number of characters in the sampled lines."""
EMBEDDED_PARSER_LINES = 2
"""A log for ShiViz may begin with its own expression and delimiter."""
TLC_CLOCK_MARKER = '\n/\\ Clock = "'
"""A variable in the traces that TLC, the model checker of TLA+, writes for ShiViz."""
PRINTED_OBJECT = re.compile(r"\s*+\{\s++\w++: ")
"""Matches the start of an object as Node prints it. Unlike in JSON, its names have no quotes."""
JEPSEN_MARKER = re.compile(
    r"^\[? ?(?:#jepsen[\w.]*+)?\{(?=.*:process )(?=.*:f ).*:type :(?:invoke|ok|info)\b", re.MULTILINE
)
JEPSEN_ADVICE = (
    "a Jepsen history, which records the operations of clients and not messages between processes; check it with Elle "
    "(transactions), Knossos (linearizability) or, for queues, jepsen.tests.kafka"
)


class NoRecordsError(EnvironmentProblem):
    """A file is plain text without any sign of a record. It may be no log at all."""


@dataclass
class ReadOptions:
    """The options for reading logs, and what the readers have noted about files that they left out."""

    parser: shiviz.Parser | None = None
    seconds: float = 60.0
    """The time limit for matching `parser` against a log."""
    together: str | None = None
    """The name of the one execution that all logs form (--together), or None."""
    notes: list[str] = field(default_factory=list)
    """Remarks on files that were left out, and seem to be no logs."""
    doubts: list[str] = field(default_factory=list)
    """The same for files that may be logs. These make the audit incomplete."""
    fields: Mapping[str, str] = field(default_factory=dict)
    """The field that the user named for a meaning, with --field, --key or --sequence; "" for no field."""
    words: Vocabulary = field(default_factory=Vocabulary)  # the verbs for send, receive and deliver
    format: str | None = None  # that of --format; None: detect it
    piped: set[LogPath] = field(default_factory=set)
    """Temporary copies, in the folder `scratch`: of standard input, of pipes, and of the `originals`."""
    scratch: Path | None = None
    originals: dict[LogPath, LogPath] = field(default_factory=dict)  # by their copies; see `rotated_copies`
    left_out: set[LogPath] = field(default_factory=set)
    """The files that `notes` and `doubts` mention."""
    unread: list[str] = field(default_factory=list)
    """Why each file of `notes` was not read."""
    separate: bool = False
    """Whether the user has said that the logs are separate runs (--separate)."""
    naming: str | None = None
    """How paths name processes, such as "path 2" for --field 'process=(path 2)' (see `process_names`)."""
    processes: Mapping[str, str] = field(default_factory=dict)
    """The process that the user has stated for each pattern of files (--process)."""
    unreadable: list[LogPath] = field(default_factory=list)
    """The files of `doubts` that could not be read."""
    without_records: set[LogPath] = field(default_factory=set)  # those of them with a `NoRecordsError`

    @property
    def encoding(self) -> str:
        """The codec of the logs that have no byte-order mark."""
        return self.words.encoding

    def name(self, path: LogPath) -> str:
        """Return the name of a log in the report."""
        return escape_name(str(self.originals.get(path) or (path.name if path in self.piped else path)))


def escape_name(name: str) -> str:
    """Return a file name with escapes for the bytes that are not UTF-8, which tables and JSON cannot hold."""
    return name.encode(errors="backslashreplace").decode()


class FirstRecord(NamedTuple):
    """How the first record of a text was understood: its line, its value for each meaning, and a --parser for it."""

    line: int
    values: dict[str, str]
    parser: str | None


@dataclass(frozen=True)
class LogFormat:
    """A log's format and everything that its reader needs. The first `skip` lines hold the log's own ShiViz parser."""

    format: str
    layout: FieldLayout = STANDARD_LAYOUT
    header: csv_tables.CsvHeader | None = None  # for CSV
    clock_layout: clock_lines.ClockLayout | None = None  # for text with vector clocks
    parser: shiviz.Parser | None = None
    skip: int = 0
    first_record: FirstRecord | None = None  # for text
    text: text_lines.TextReader | None = None
    statements: Sequence[tuple[int, Record]] = ()  # the first records of text, with their lines

    @property
    def lines_per_event(self) -> int:
        """How many lines of the log describe one event."""
        if self.parser:
            expression, _ = self.parser
            return 1 + expression.count(r"\n")
        return self.clock_layout.lines if self.clock_layout else 1

    def read_entries(self, lines: Iterable[Line], default: str = "") -> Iterator[Entry]:
        """Parse the lines into entries, for the formats that are read line by line. `default` names the log's run."""
        return open_lists(self.parse_lines(lines, default), self.layout)

    def parse_lines(self, lines: Iterable[Line], default: str = "") -> Iterator[Entry]:
        """Like `read_entries`, but a line with a list of records stays one entry."""
        if self.header:
            return csv_tables.read_csv_entries(self.header, lines, self.layout.words)
        if self.clock_layout:
            body = [(number, line) for number, line in lines if number > self.skip]
            return clock_lines.read_entries(self.clock_layout, body, self.layout.words, default)
        if self.text:
            return self.text.read_entries(lines)
        return line_formats.read_entries(LINE_READERS[self.format], lines, self.layout.words)


def detect_format(path: LogPath, options: ReadOptions) -> LogFormat:
    """Detect the format of a file. Raises EnvironmentProblem if no format fits, or if two fit equally well."""
    if parquet_logs.is_parquet(path):
        if find_span_columns(parquet_logs.read_schema(path).names):
            return LogFormat(SPANS)
        records = parquet_logs.unwrap_rows(parquet_logs.read_first_records(path, SAMPLE_LINES), options.words)
        return LogFormat(PARQUET, infer_nested_layout(records, options.fields, options.words))
    if precede_traces.is_trace(path):
        return LogFormat(TRACE)
    head = encodings.read_head(path, options.encoding)
    if not head.strip():
        raise EnvironmentProblem(f"{path}: {'begins with nothing but blank lines' if head else 'an empty file'}")
    skip = EMBEDDED_PARSER_LINES if shiviz.has_embedded_parser(head) else 0
    if options.parser:
        return parser_format(options.parser, options, skip)
    if skip and not _has_standard_parser(head):
        return parser_format(shiviz.read_embedded_parser(head, path), options, skip)
    if options.format is None and TLC_CLOCK_MARKER in head:
        return parser_format(resolve_parser("ewd998", None), options)
    if options.format is None and JEPSEN_MARKER.search(head, 0, 2**12):
        raise EnvironmentProblem(f"{path}: {JEPSEN_ADVICE}")
    if has_spans(head, options):
        return _detect_otlp_logs(path, head, options) or LogFormat(SPANS)
    if options.format == JSON or (options.format is None and _is_json_document(head, options)):
        return _document_format(path, options)
    form = _detect_from_lines(path, options, skip, blocks=4)
    if form is None and "{" in head:  # JSON or clocks may follow a preamble that is longer than the sample
        form = _detect_from_lines(path, options, skip, blocks=1, marker="{")
    if form is None:
        if cause := _explain_unknown_format(path, head, options):
            raise EnvironmentProblem(cause)
        raise NoRecordsError(_describe_plain_text(path, head, options))
    return form


def _is_json_document(head: str, options: ReadOptions) -> bool:
    """For --sequence, a line may hold a whole batch, and an object as Node prints it is text."""
    has_lines = "sequence" in options.fields and (json_documents.has_object_lines(head) or PRINTED_OBJECT.match(head))
    return not has_lines and json_documents.is_document(head)


def _has_standard_parser(head: str) -> bool:
    """Return whether a log embeds one of ShiViz's two usual expressions; the faster reader of clocks handles those."""
    usual = [KNOWN_PARSERS[name] for name in ("chord", "simpledb")]
    return head.split("\n", 2)[:2] in ([expression, ""] for expression, _ in usual)


def _detect_otlp_logs(path: LogPath, head: str, options: ReadOptions) -> LogFormat | None:
    """Return the format of an OpenTelemetry file that has no spans, but log records with events; else None."""
    may_be_logs = options.format is None and '"logRecords"' in head
    if may_be_logs and not any('Spans"' in chunk for chunk in encodings.read_chunks(path, options.encoding)):
        with suppress(EnvironmentProblem):
            form = _document_format(path, options)
            return None if form.layout.missing else form
    return None


def _detect_from_lines(
    path: LogPath, options: ReadOptions, skip: int, blocks: int, marker: str = ""
) -> LogFormat | None:
    """Detect a line format from those lines in a file's first `blocks` that contain `marker`."""
    first_blocks = islice(encodings.read_blocks(path, options.encoding), blocks)
    lines = (line for block in first_blocks for line in encodings.split_block(*block))
    sample = _sample_lines((number, line) for number, line in lines if number > skip and marker in line)
    form = detect_line_format(sample, options, str(path))
    return _add_last_records(replace(form, skip=skip), sample, path, options) if form else None


def _document_format(path: LogPath, options: ReadOptions) -> LogFormat:
    def infer(values: list[tuple[int, Any]]) -> FieldLayout:
        sample = [*values[:SAMPLE_LINES], *values[SAMPLE_LINES:][-SAMPLE_LINES // 4 :]]
        return _infer_entry_layout(((line, read_item(value, options.words)) for line, value in sample), options)

    values = list(json_documents.read_json_values(path, options.encoding))
    is_otlp = any(isinstance(value, dict) and "resourceLogs" in value for _, value in values)
    if "sequence" in options.fields and not is_otlp and (layout := infer(values)).sought_in_lists:
        return LogFormat(JSON, layout)
    events = json_documents.list_events(path, values, options.encoding)
    return LogFormat(JSON, replace(infer(events), sought_in_lists={}))


def has_spans(head: str, options: ReadOptions) -> bool:
    """Return whether a log that starts with `head` is read as spans."""
    is_json = any(line.lstrip()[:1] in ("{", "[") for line in head[: 2**16].lstrip().split("\n", 2)[:2])
    if options.format is not None:
        return options.format == SPANS
    if is_json and (SPANS_MARKER.search(head, 0, 2**16) or has_span_rows(head)):
        return True
    return bool(find_separator(head) or NODE_MARKER.search(encodings.ANSI_COLOUR.sub("", head[: 2**16])))


def parser_format(parser: shiviz.Parser, options: ReadOptions, skip: int = 0) -> LogFormat:
    """Return the format of a log that is read with a regular expression. Raises UsageError."""
    layout = shiviz.parser_layout(parser, options.fields.get("key"), options.words)
    if sequence := options.fields.get("sequence"):
        layout = shiviz.add_sequence_group(layout, sequence, bool(options.fields.get("key")), parser)
        if options.fields.get("status") == "":
            layout = replace(layout, fields={**layout.fields, "status": [], "possible_status": []})
    return LogFormat(SHIVIZ, layout, parser=parser, skip=skip)


def _add_last_records(form: LogFormat, sample: list[Line], path: LogPath, options: ReadOptions) -> LogFormat:
    """Infer the layout from the end of a long log too: only deliveries may have a group or a status."""
    is_whole = len(sample) < SAMPLE_LINES // 2 and path.stat().st_size < MAX_SAMPLE_SIZE
    if form.clock_layout or is_whole or not encodings.is_splittable(path, options.encoding):
        return form
    with path.open("rb") as file:
        file.seek(max(0, path.stat().st_size - TAIL_BYTES))
        tail = decode_text(file.read(TAIL_BYTES).partition(b"\n")[2], options.encoding)
    last_number, _ = sample[-1]
    lines = [*sample, *encodings.split_block(last_number + 1, encodings.join_container_lines(tail))]
    layout = _infer_entry_layout(form.parse_lines(lines), options)
    if form.format == TEXT:
        words, reasons = form.layout.words, form.layout.incomplete_reasons
        layout = replace(layout, words=words, has_other_output=True, incomplete_reasons=reasons)
    return replace(form, layout=layout)


def _sample_lines(lines: Iterable[Line]) -> list[Line]:
    sample, size = [], 0
    for number, line in islice(lines, SAMPLE_LINES):
        if len(line) <= MAX_SAMPLE_LINE_LENGTH or line.startswith('{"'):  # only JSON has events of any length
            sample.append((number, line))
            size += min(len(line), MAX_SAMPLE_LINE_LENGTH)
        if size > MAX_SAMPLE_SIZE:
            break
    return sample


def _explain_unknown_format(path: LogPath, head: str, options: ReadOptions) -> str | None:
    """Return why a file that may well have records fits no format; None if nothing suggests that it has any."""
    if "\0" in head[:4096]:
        advice = "save a spreadsheet as CSV, and for UTF-16 without a byte-order mark give --encoding utf-16-le"
        return f"{path}: a binary file, but not Parquet; unpack an archive, {advice}"
    number, line = next(encodings.read_lines(path, options.encoding), (1, ""))
    if line == encodings.TOO_LONG:
        return f"{path}:{number}: longer than the limit of {encodings.MAX_LINE_LENGTH // 2**20} MiB for a line"
    if line == encodings.OTHER_ENCODING:
        return f"{path}:{number}: {encodings.WRONG_ENCODING}"
    line = line[:MAX_SAMPLE_LINE_LENGTH]
    if has_kept_bytes(line):
        return f"{path}:{number}: bytes that do not decode, and no known format; {encodings.NAME_ENCODING}"
    if "\n" not in head.strip() and csv_tables.find_header([(number, line)], (), options.words):
        return f"{path}:{number}: a header without rows"
    if _lacks_header(head):
        return f"{path}: CSV without a header; put the names of the columns into its first line (in Spark: header=True)"
    if options.words.sought and not options.format:
        name = shorten(options.words.sought[0])
        if parser := _propose_parser(encodings.split_block(1, head[:MAX_SAMPLE_LINE_LENGTH]), options):
            advice = f"{_describe_parser(options)}, such as {parser}"
            return f"{path}: `{name}` occurs, but not in a notation or wording that precede knows; give {advice}"
        if "." in name and all(part in head for part in name.split(".")):
            return f"{path}: `{name}` is not in a notation that precede knows; give {_describe_parser(options)}"
    return None


def _describe_plain_text(path: LogPath, head: str, options: ReadOptions) -> str:
    number, line = next(encodings.read_lines(path, options.encoding), (1, ""))
    if options.words.sought and not options.format:
        name = shorten(options.words.sought[0])
        return (
            f"{path}:{number}: neither `{shorten(line.expandtabs(1))}` nor the lines after it report a record with "
            f"`{name}` and a number; give --sequence the word before the number, --deliver the verb of such a line, "
            f"or {_describe_parser(options)}"
        )
    tried = options.format or 'JSON, CSV with a header, key=value, a vector clock with its host, or "a sends m1 to b"'
    example = r"(?<host>\w+) (?<kind>\w+) (?<message>\w+)"
    return (
        f"{path}:{number}: `{shorten(line.expandtabs(1))}` and the lines after it are not {tried}; "
        f"{_suggest_sequence(head, options)}describe an event with --parser, such as '{example}'"
    )


def _lacks_header(head: str) -> bool:
    """Return whether the first lines are rows with equally many cells, of which the first has a number and no prose."""
    rows = [re.split("[,;\t]", line) for line in head[:MAX_SAMPLE_LINE_LENGTH].strip().split("\n")[:3]]
    has_number = any(re.fullmatch(r"\d[\d.:TZ+-]*", cell) for cell in rows[0])
    return has_number and " " not in "".join(rows[0]) and all(len(row) == len(rows[0]) > 1 for row in rows)


def _propose_parser(lines: Iterable[Line], options: ReadOptions) -> str | None:
    """Return a --parser for the first line that has each sought name once, with other marks than usual around it."""
    for _, line in islice(lines, SAMPLE_LINES):
        parts: dict[int, str] = {}
        rest = line_formats.split_logger_prefix(line)[1]
        for name in options.words.sought:
            label = r"\b.*?\b".join(map(re.escape, name.split(".")))
            value = r"\d+" if name == options.words.sought[0] else r"[\w-]+"
            matches = list(re.finditer(rf"\b{label}(\W{{1,5}}){value}(?![\w.:/-])", line[:MAX_TEXT_LENGTH]))
            if len(matches) == 1 and ("." in name or matches[0][1].strip(" :=") or parts):
                parts[matches[0].start()] = rf"\b{label}\W+(?<{to_group_name(name)}>{value})"
                rest = rest.replace(matches[0][0], "")
        if len(parts) == len(options.words.sought) and not re.search(r"\d", rest):  # it might be a partition
            return format_option("--parser", ".*?".join(parts[start] for start in sorted(parts)))
    return None


def _suggest_sequence(head: str, options: ReadOptions) -> str:
    """Return the advice to give --sequence, if that finds records by a word that stands before changing numbers."""
    text = head[: MAX_SAMPLE_LINE_LENGTH // 10]
    labels = Counter(word for word, _ in dict.fromkeys(re.findall(r"\b([A-Za-z]++)[ =:]{1,2}(\d++)\b", text)))
    for word, count in labels.most_common(1):
        trial = replace(options, fields={"sequence": word}, words=replace(options.words, sought=(word,)))
        with suppress(UsageError):
            if count > 1 and _detect_text(list(encodings.split_block(1, text)), trial, None, ""):
                return f"to check that `{shorten(word)}` rises, give {format_option('--sequence', word)}; or "
    return ""


def _describe_parser(options: ReadOptions) -> str:
    groups = " and ".join(f"(?<{to_group_name(shorten(name))}>...)" for name in options.words.sought)
    partition = "" if "partition" in options.words.sought else ", and (?<partition>...) if records have one"
    return f"a --parser with {groups}{partition}"


def add_shape(layout: FieldLayout, entries: Iterable[Entry], options: ReadOptions) -> FieldLayout:
    """Return the layout with the shape of the records among the first `entries` of a log."""
    return replace(layout, shape=learn_shape(open_lists(entries, layout), layout, options.fields.get("key")))


def _infer_entry_layout(entries: Iterable[Entry], options: ReadOptions) -> FieldLayout:
    entries = list(entries)
    parsed = [record for _, record in entries]
    records = [record for record in parsed if isinstance(record, dict)]
    layout = add_shape(infer_nested_layout(records, options.fields, options.words), entries, options)
    # Records without a kind may pass as unrelated output only if most lines could be parsed at all.
    return layout if 2 * len(records) > len(parsed) else replace(layout, has_other_output=False)


class _Fit(NamedTuple):
    """How well a format explains the sampled lines."""

    form: LogFormat
    records: int  # the lines that it parses
    events: set[int]  # the numbers of those that are about messages

    @property
    def score(self) -> tuple[bool, int]:
        """A format with events beats any without. Then the one wins that explains more lines."""
        return (True, len(self.events) * self.form.lines_per_event) if self.events else (False, self.records)


def detect_line_format(lines: Sequence[Line], options: ReadOptions, name: str) -> LogFormat | None:
    """Return the format that parses most of these lines, or None if none fits. Raises EnvironmentProblem on a tie."""
    fits = list(_find_fits(lines, options))
    best = max(fits, key=lambda fit: fit.score, default=None)
    if options.words.sought and not options.format and (text := _detect_text(lines, options, best, name)):
        return text
    if best is None or (options.words.sought and best.form.format == SENTENCES and not best.events):
        return None
    _refuse_ambiguity(best, fits, name)
    form = best.form
    if form.format == PAIRS and "kind" in form.layout.missing:
        # The verb may be in the text around the pairs. With an example of that, the report can suggest --parser.
        prose = next((text for _, text in lines if options.words.find_verb(text)), None)
        if prose:
            return replace(form, layout=replace(form.layout, examples={**form.layout.examples, LINE: prose}))
    return form


def _detect_text(lines: Sequence[Line], options: ReadOptions, rival: _Fit | None, file: str) -> LogFormat | None:
    """For --sequence: return the format for prose such as "Processed offset 7", unless the `rival` fits as well."""
    rival = rival if rival and rival.events else None
    if rival and _is_structured(rival, len(lines)):
        return None
    reader = text_lines.TextReader.learn(lines, options.words)
    entries = list(reader.read_entries(lines))
    records = {number: record for number, record in reversed(entries) if isinstance(record, dict)}
    unread = [(number, one.reason) for number, one in entries if isinstance(one, Skipped) and one.reason]
    has_repeated_field = any("twice" in reason for _, reason in unread)  # a line has two values for one field
    if rival and rival.form.format == PAIRS and has_repeated_field:
        rival = None  # it would take the last value without saying so
    if rival and not _explains_more(records, lines, rival):
        return None
    reasons = []
    for at, reason in [one for one in unread if one[1] not in encodings.DAMAGE.values()][:1]:
        remedy = f"mend or remove such lines, or give {_describe_parser(options)}"
        reasons.append(f"in line {at:,}, {reason}; {remedy}")
    if not records:
        if options.words.is_lenient:
            return None
        is_misread = any("not understood" in reason for _, reason in unread)
        lenient = replace(options, words=replace(options.words, is_lenient=True))
        form = None if rival and not is_misread else _detect_text(lines, lenient, rival=None, file=file)
        if not form and (has_repeated_field or is_misread):
            at, reason = unread[0]
            example = None if has_repeated_field else _propose_parser(lines, options)
            advice = _describe_parser(options) + (f", such as {example}" if example else "")
            raise UsageError(f"{file}: in line {at:,}, {reason}; give {advice}")
        return form
    inner = {record.get(INNER) for record in records.values()}
    if len(inner) > 1 or (any(inner) and len(records) < MIN_COUNTER_VALUES):  # only a constant is surely no position
        return None
    layout = _infer_entry_layout(entries, options)
    layout = replace(layout, has_other_output=True, incomplete_reasons=reasons)
    # The example is the first delivery, or else the first receipt or send.
    number = min(records, key=lambda n: (("deliver", "receive", "send").index(records[n][STATEMENT_KIND]), n))
    statements = [(at, one) for at, one in entries if isinstance(one, dict)]
    streams = {one[TEMPLATE] for _, one in statements if one[STATEMENT_KIND] == records[number][STATEMENT_KIND]}
    # A parser would pass over the lines that were not read, choose one of their values, or join streams.
    is_unsafe = unread or len(streams) > 1 or reader.hides_partitions or reader.spread or len(entries) > len(lines)
    is_unsafe = is_unsafe or bool(options.fields.keys() - {"sequence", "key"})  # it lacks the meanings of --field
    parser = None if is_unsafe else text_lines.build_parser(dict(lines)[number], records[number], options.words)
    values = _list_main_values(records[number], layout, options)
    if len({record[STATEMENT_KIND] for record in records.values()}) > 1:  # say which lines count
        values["wording"] = f"`{shorten(text_lines.spell_prose(records[number]))}`"
    if any(inner):
        values["sequence"] += f" (not the constant `{shorten(options.words.sought[0])}` inside an object)"
    first = FirstRecord(number, values, parser)
    return LogFormat(TEXT, layout, first_record=first, text=reader, statements=statements)


def _is_structured(fit: _Fit, lines: int) -> bool:
    """Return whether so many lines are surely a table, an export or a log of events, and not an application's prose."""
    form, layout = fit.form, fit.form.layout
    is_export = form.format == NDJSON and fit.records == lines and not text_lines.has_message(layout)
    has_structure = is_export or form.header or layout.sought_in_lists or layout.sampled_fields("kind")
    return form.format != SENTENCES and bool(has_structure)


def _list_main_values(record: Record, layout: FieldLayout, options: ReadOptions) -> dict[str, str]:
    meanings = ["sequence", *(["key"] if options.fields.get("key") else []), "channel", "partition", "time"]
    fields = ((meaning, name) for meaning in meanings for name in layout.fields.get(meaning, ()))
    return {meaning: shorten(to_string(record[name])) for meaning, name in fields if name in record}


def _explains_more(records: Mapping[int, Record], lines: Sequence[Line], rival: _Fit) -> bool:
    """Return whether reading lines as text, which gave `records`, is better than a format that has events too."""
    wordings = set(map(text_lines.spell_prose, records.values()))  # the texts around the values; "" for bare fields
    layout = rival.form.layout
    if rival.form.format == CONSOLE and "offset" not in layout.examples and TIMESTAMP in layout.sampled_fields("time"):
        return bool(records)  # a logger's text and its JSON, with tabs between them, only look like a key and a value
    others = (line for number, line in lines if number not in rival.events)
    marks = layout.words.record_marks
    if rival.form.format in (NDJSON, CONSOLE) and any(has_record_mark(one, marks) for one in others):
        return False  # a damaged record of that format must not pass for prose
    if rival.form.format == SENTENCES or not records.keys() <= rival.events:  # the rival misses a record
        return True
    if wordings <= {""}:  # without prose, only other output is a reason
        is_mostly_unread = rival.form.format == CONSOLE and 2 * rival.records <= len(lines)
        return bool(records) and (is_mostly_unread or (rival.form.format == PAIRS and rival.records < len(lines)))
    # The other formats know failed attempts, but neither several lines for one message, nor much other output.
    dropped = [line for number, line in lines if number in rival.events and number not in records]
    has_stages = len([one for one in wordings if not ALARM.search(one)]) > 1 or not all(map(ALARM.search, dropped))
    has_other_output = rival.records < len(lines) or 2 * len(rival.events) <= len(lines)
    is_prose = rival.form.format == PAIRS and not text_lines.has_message(layout)
    return has_stages or has_other_output or is_prose


def _find_fits(lines: Sequence[Line], options: ReadOptions) -> Iterator[_Fit]:
    """Yield the formats that are plausible for these lines, until one explains all."""
    for form in _candidate_formats(lines, options):
        if options.format not in (None, form.format):
            continue
        fit = _measure_fit(form, lines, options)
        # Without events, half of the lines must parse. Only JSON is so unmistakable that one line is enough.
        if fit.records and (fit.events or form.format == NDJSON or 2 * fit.records >= len(lines)):
            yield fit
        # One line may be a header. Pairs also occur in sentences and beside clocks, which may explain more of a line.
        if fit.events and fit.records >= len(lines) - 1 and form.format != PAIRS:
            return


def _measure_fit(form: LogFormat, lines: Sequence[Line], options: ReadOptions) -> _Fit:
    """Parse the lines in a format, and infer the meanings of its fields."""
    entries = list(form.parse_lines(lines))
    records = [(number, record) for number, record in entries if isinstance(record, dict)]
    if not form.clock_layout:
        form = replace(form, layout=_infer_entry_layout(entries, options)) if records else form
    elif key := options.fields.get("key"):
        form = replace(form, layout=replace(form.layout, fields={**form.layout.fields, "key": [key]}))
    if form.format in (CONSOLE, PAIRS):  # their readers take lines of JSON too, which speak only for NDJSON
        bodies = ((number, line_formats.split_logger_prefix(line)[1]) for number, line in lines if "{" in line)
        of_json = {number for number, body in bodies if line_formats.is_json_object(body)}
        records = [(number, record) for number, record in records if number not in of_json]
    items = open_lists(records, form.layout)
    return _Fit(form, len(records), {number for number, one in items if isinstance(one, dict) and _is_event(one, form)})


def _refuse_ambiguity(best: _Fit, fits: Sequence[_Fit], name: str) -> None:
    """Raise EnvironmentProblem if another format explains as many other lines, or two words fit as the host."""
    for rival in fits:
        if rival.score == best.score and best.events and best.events.isdisjoint(rival.events):
            raise EnvironmentProblem(
                f"{name}: two formats explain equally many lines, {best.form.format} (such as line "
                f"{min(best.events):,}) and {rival.form.format} (line {min(rival.events):,}); choose one with --format"
            )
    if best.form.clock_layout and best.form.clock_layout.ambiguity:
        advice = "say which with --parser and (?<host>...) (?<clock>...)"
        raise EnvironmentProblem(f"{name}: {best.form.clock_layout.ambiguity}; {advice}")


def _is_event(record: Mapping[str, object], form: LogFormat) -> bool:
    """Return whether a record carries information about messages."""
    layout = form.layout
    if layout.has_sequence:
        return any(name in record for name in layout.sampled_fields("sequence"))
    if any(record.get(name) for name in layout.fields.get("clock", ())):
        return bool(form.clock_layout) or form.format != PAIRS or not layout.missing
    has_verb = any(layout.words.kind(str(record.get(name))) for name in layout.fields["kind"])
    return has_verb and bool(layout.sampled_fields("message"))


def _candidate_formats(lines: Sequence[Line], options: ReadOptions) -> Iterator[LogFormat]:
    """Yield the formats to try. Of two that parse the same lines, the earlier one extracts more information."""
    standard = replace(STANDARD_LAYOUT, words=options.words)
    yield LogFormat(NDJSON, standard)
    if header := csv_tables.find_header(lines, options.fields.values(), options.words):
        yield LogFormat(CSV, standard, header=header)
    # Sentences come last, since their reader accepts almost any line with a verb.
    yield from (LogFormat(name, standard) for name in LINE_READERS if name not in (NDJSON, SENTENCES))
    if "sequence" not in options.fields and (clock_layout := clock_lines.infer_clock_layout(lines)):
        yield LogFormat(CLOCKS, standard, clock_layout=clock_layout)
    yield LogFormat(SENTENCES, standard)
