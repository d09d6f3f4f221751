"""Read multi-line JSON logs: an array of events, an object that holds such an array, or a sequence of objects.

Such files come from pretty-printers, and from the query APIs of CloudWatch, Loki and Kinesis.
"""

import json
import re
from collections.abc import Iterator
from itertools import pairwise
from operator import itemgetter
from typing import Any

from precede.checker.spark.remote_files import LogPath
from precede.checker.support.decoding import has_kept_bytes
from precede.checker.support.errors import EnvironmentProblem
from .encodings import BLOCK_SIZE, MAX_TEXT_SIZE, UNDECODED, read_chunks, read_whole_text
from .fields import FieldLayout, Record
from .nested_lists import open_lists, read_item
from .records import Entry, Skipped, flatten_record
from .span_formats import PARSE_ERRORS, parse_log_records

DOCUMENT_START = re.compile(r"\s*+(?>\{\}\s*+)*+(?:\[[\s\[]*+\{|\{[ \t]*+\n)")
"""Matches the start of an array of objects, or a brace that stands alone on its line."""
_ARRAY = re.compile(r'"\s*+:\s*+\[[\s\[]*+\{')
"""Matches a field that holds an array of objects."""
_AWS_PAGE = re.compile(r'\s*+\{\s*+"Records"\s*+:\s*+\[')
"""Matches the start of an answer of Kinesis, or of a batch that Lambda gets. A log may have many, one after another."""
MAX_BROKEN_LINES = 200
NEAR_ERROR = 80
"""Within so many characters before a syntax error, bytes that do not decode are its likely cause."""
_SEPARATOR = re.compile(r"[\s,\[\]\x1a]*+")
_COMMENT = re.compile(r"^[ \t]*+(?://|#|```).*+", re.MULTILINE)


def is_document(head: str) -> bool:
    """Return whether a log that starts with `head` is multi-line JSON, rather than one object per line."""
    head = _COMMENT.sub("", head)
    first, _, rest = head.strip().partition("\n")
    is_wrapper = first.startswith("{") and (first.rstrip().endswith(("[", "{")) or (not rest and _ARRAY.search(first)))
    return bool(is_wrapper or DOCUMENT_START.match(head) or _AWS_PAGE.match(head))


def has_object_lines(head: str) -> bool:
    """Return whether a text has several lines, of which the first ones each look like one whole object."""
    lines = [line.strip() for line in head.strip().split("\n", 3)[:3]]
    return len(lines) > 1 and all(line[:1] == "{" and line[-1:] == "}" and "}{" not in line for line in lines)


def read_json_values(path: LogPath, encoding: str) -> Iterator[tuple[int, Any]]:
    """Yield the outermost non-array values with their line numbers. Raises EnvironmentProblem with line and cause."""
    return _scan_values(path, _COMMENT.sub("", read_whole_text(path, encoding)), 1, skip_broken_lines=False)


def cut_between_values(path: LogPath, encoding: str) -> Iterator[str]:
    """Yield the text of a file in pieces of whole values, so that only a single value has a limit on its size."""
    if not _is_value_sequence(next(read_chunks(path, encoding), "")):
        yield read_whole_text(path, encoding)
        return
    rest: list[str] = []
    for chunk in read_chunks(path, encoding):
        if cut := max(chunk.rfind("\n{"), chunk.rfind("\n[{")) + 1:
            yield "".join([*rest, chunk[:cut]])
            rest = []
        rest.append(chunk[cut:])
        if len(rest) * BLOCK_SIZE > MAX_TEXT_SIZE:
            raise EnvironmentProblem(f"{path}: one JSON value of more than {MAX_TEXT_SIZE // 2**20} MiB")
    yield "".join(rest).rstrip("\n")  # a last line that was cut gets one explanation, with or without a line end


def scan_piece(path: LogPath, first_line: int, text: str) -> Iterator[tuple[int, Any]]:
    """Like `read_json_values`, for a part of a file. A broken value is `Skipped`, up to a line that begins "{"."""
    return _scan_values(path, _COMMENT.sub("", text), first_line, skip_broken_lines=True)


def has_value_lines(head: str) -> bool:
    """Return whether a text that starts with `head` seems to have each of its values on one line."""
    return _is_value_sequence(head) and head.lstrip().partition("\n")[0].rstrip() != "{"


def _is_value_sequence(head: str) -> bool:
    """Return whether each line of a text that begins with a bracket begins a value, as the first lines suggest."""
    lines = [line.rstrip() for line in head.lstrip().split("\n", 3)[:3]]
    if lines[0] == "{":  # an indented object, as the console exporters print them
        return len(lines) > 1 and lines[1].startswith(" ")
    # The first line may be the rest of one that was cut, and may be longer than `head`.
    return len(lines) == 1 or (lines[0].endswith(("}", "]")) and not any(line.endswith(",") for line in lines[:2]))


def _scan_values(path: LogPath, text: str, first_line: int, skip_broken_lines: bool) -> Iterator[tuple[int, Any]]:
    decoder = json.JSONDecoder()
    # `line` is the line at the index `start`, and `end` is the end of the last value. The brackets of outer arrays
    # are skipped like commas, so that each item is decoded alone and gets its own line; `depth` counts the open ones.
    line, start, end, depth, broken = first_line, 0, 0, 0, 0
    while gap := _SEPARATOR.match(text, end):
        depth += gap[0].count("[") - gap[0].count("]")
        line += text.count("\n", start, gap.end())
        start = gap.end()
        if start == len(text):
            break
        try:
            value, end = decoder.raw_decode(text, start)
        except json.JSONDecodeError as error:
            cause, broken = f"not JSON: {error.msg} (column {error.colno})", broken + 1
            if has_kept_bytes(text[max(start, error.pos - NEAR_ERROR) : error.pos + 1]):
                cause = UNDECODED
            if not skip_broken_lines or broken > MAX_BROKEN_LINES:
                raise EnvironmentProblem(f"{path}:{first_line + error.lineno - 1}: {cause}") from None
            next_object = text.find("\n{", start) + 1
            value, end, depth = Skipped(cause), next_object or len(text), 0
        except ValueError, RecursionError:
            why = "JSON that is nested too deeply or has too long a number"
            raise EnvironmentProblem(f"{path}:{line}: {why}") from None
        yield line, value
    if depth and skip_broken_lines:
        yield line, Skipped("the JSON array is not closed; is the file truncated?")
    elif depth:
        raise EnvironmentProblem(f"{path}:{line}: the JSON array is not closed; is the file truncated?")


def read_entries(path: LogPath, layout: FieldLayout) -> list[Entry]:
    """Return the records of a file. If several share a line, number them from 1 in place of line numbers."""
    return list_entries(path, list(read_json_values(path, layout.words.encoding)), layout)


def list_entries(path: LogPath, values: list[tuple[int, Any]], layout: FieldLayout) -> list[Entry]:
    """Like `read_entries`, for some of the outermost values of a file."""
    events = values if layout.sought_in_lists else list_events(path, values, layout.words.encoding)
    entries = list(open_lists(((line, read_item(event, layout.words)) for line, event in events), layout))
    if len({line for line, _ in entries}) < len(entries):
        return [(number, record) for number, (_, record) in enumerate(entries, 1)]
    return entries


def list_events(path: LogPath, values: list[tuple[int, Any]], encoding: str) -> list[tuple[int, Any]]:
    """Return the events among the outermost values of a file, each with its line. Raises EnvironmentProblem."""
    if any(isinstance(value, dict) and "resourceLogs" in value for _, value in values):
        try:
            values = [(line, record) for line, value in values for record in parse_log_records(value, encoding)]
        except PARSE_ERRORS:
            raise EnvironmentProblem(f"{path}: not logs of OpenTelemetry: a field is malformed") from None
    elif len(values) > 1 and all(isinstance(one, dict) and isinstance(one.get("Records"), list) for _, one in values):
        values = [(line, record) for line, page in values for record in page["Records"]]
    elif len(values) == 1:
        [(_, document)] = values
        values = [(1, record) for record in _find_listed_records(document)] or values
    return values


def _find_listed_records(document: Any) -> list[Any]:
    """Return the records in the lists of an object such as `{"events": [...]}`; [] if it has none."""
    if not isinstance(document, dict):
        return []
    records = []
    for name, items in flatten_record(document).items():
        if isinstance(items, list) and items and not name.endswith("schema.fields"):  # of one record of Kafka Connect
            records += _read_query_result(items) or (items if isinstance(items[0], dict) else [])
    return records


def _read_query_result(rows: list[Any]) -> list[Any]:
    """Return the records of Loki's streams or of CloudWatch Logs Insights, oldest first; [] for other lists."""
    try:
        # CloudWatch: each row is a list of {"field", "value"}. Loki: each has labels, and a list of [time, line].
        if isinstance(rows[0], list):
            records = [_read_cloudwatch_row(row) for row in rows]
            return _sort_oldest_first([records], "@timestamp") if "@timestamp" in records[0] else records
        streams = [
            [{"labels": row["stream"], "line": line, "timestamp": int(time)} for time, line, *_ in row["values"]]
            for row in rows
        ]
        return _sort_oldest_first(streams, "timestamp")
    except KeyError, TypeError, ValueError, IndexError, OverflowError:
        return []


def _read_cloudwatch_row(cells: list[Any]) -> Record:
    """Return the record of a row of Logs Insights, without CloudWatch's own pointer to the log event."""
    return {cell["field"]: cell["value"] for cell in cells if cell["field"] != "@ptr"}


def _sort_oldest_first(streams: list[list[Record]], time: str) -> list[Record]:
    """Merge streams by their field `time`. They list the newest first, also at equal times, unless a time rises."""
    is_forward = any(earlier[time] < later[time] for stream in streams for earlier, later in pairwise(stream))
    # The sort is stable, so records with equal times keep the order that they have here.
    records: list[Record] = []
    for stream in streams:
        records += stream if is_forward else stream[::-1]
    return sorted(records, key=itemgetter(time))
