"""Parsers for formats with one event per line: JSON, key=value pairs, sentences and CSV. All run in linear time.

A *record* is the dict of one line's fields. An *entry* is a line number with its record, or with `Skipped` if the line
is no event. `words` holds the verbs that mean send, receive and deliver.
"""

from __future__ import annotations

import csv
import json
import re
from collections.abc import Callable, Iterable, Iterator, Sequence
from contextlib import suppress
from typing import NamedTuple

from ..tables import SEND
from .encodings import TOO_LONG, Line, split_container_prefix
from .fields import CONTAINER, ENVELOPE, FIELD_NAMES, TIMESTAMP, Record, normalise_name
from .records import Entry, Skipped, flatten_record, skip_line
from .vocabulary import Vocabulary

LOGGER_PREFIX = re.compile(
    r"\s*+(?:\[?(?P<time>(?:\d{1,4}[-/.]\d\d?[-/.]\d{1,4}[T\s])?\d\d?:\d\d:\d\d(?:[.,]\d{1,9})?(?:Z|[+-]\d\d:?\d\d)?"
    r"|\d{10,19}|\d{1,10}\.\d{1,9})\]?:?\s++|\[?(?:TRACE|DEBUG|INFO|WARN|WARNING|ERROR) ?\]?"
    r"(?::(?:root|__main__):|:?\s++|:(?=[\w.-]{1,60}:))|[-\u2013\u2014]\s|std(?:out|err) F ){0,5}"
)
"""Matches the timestamp and log level that logging libraries and Kubernetes put at the start of a line."""
_LOKI_LABELS = re.compile(r'\{((?>\w++="(?>[^"\\]|\\.)*+"(?:, )?)*+)\} ++(?=\S)')
_LOG_STREAM = re.compile(r'([\w.$\[\]-]++(?>/[\w.$\[\]-]++)++) (?=\{")')
DOCKER_PART_LENGTH = 2**14
_PAIR = re.compile(r'(?<!\S)([\w.@-]++)=(?:"((?>[^"\\]|\\.)*+)"|(\[[^\[\]]*+\]|\{[^{}]*+\}|\S*+))')
_LABELLED = re.compile(r"(?:^|(?<=[,;|] ))([\w.-]++): ++(\[[^\[\]]*+\]|\S++)(?:(?<=[,;])|(?=[,;]| \||$))")
_REWRITES = (
    (re.compile(r"^[A-Z][a-z]{2} ++\d\d? \d\d:\d\d:\d\d (\S++) ([\w.-]++)(?:\[\d++\])?:"), r"\2@\1"),  # syslog
    (re.compile(r"^([\w.-]++):(?=[A-Za-z]++[ (])"), r"\1 "),  # the name of a Python logger
    (re.compile(r"\b(id|msg|message|to|from)="), r"\1 "),
)
"""(pattern, replacement) rules that turn common log styles into plain sentences."""
_CALL = re.compile(r"(?<!\S)([A-Za-z]++)\(([\w.#-]++)\)")
_PASSIVE = re.compile(
    r"(?i:message |msg )?(\S++) (?:was |is )?([A-Za-z]++) (?:by|at) ((?i:process |node )?\w[\w.-]*+)(?!:)"
)
_PYTHON_WORD = re.compile(r"""'([^']*+)'|"[^"]*+"|None|True|False""")
_CONSTANTS = {"None": "null", "True": "true", "False": "false"}
_TOKEN = re.compile(r""""[^"]*+"|'[^']*+'|\S++""")
FILLER_WORDS = ("message", "msg", "packet", "id", "process", "node", "-", "\u2013", "\u2014", "info", "debug")
PREPOSITIONS = {
    "to": "destinations",
    "->": "destinations",
    "from": "sender",
    "<-": "sender",
    "on": "channel",
    "at": "at",
}
MAX_SENTENCE_LENGTH = 2000
CSV_SEPARATORS = ",\t;| "
MAX_TITLE_LINES = 30
ENVELOPE_FIELDS = ("log", "message", "line", "msg", "textpayload", "body", "raw")
"""The fields in which Docker, CloudWatch, Loki and similar tools store the line that an application wrote."""
_JSON_IN_TEXT = re.compile(r'[^{]{0,200}+(?=\{\s*+")')

LineReader = Callable[[str, Vocabulary], Record | Skipped | None]


def read_entries(read: LineReader, lines: Iterable[Line], words: Vocabulary) -> Iterator[Entry]:
    """Parse each line with `read`, after removing any container name, timestamp and log level."""
    for number, line in _join_docker_parts(lines):
        before, rest = ({}, line) if line[0] == "{" else split_logger_prefix(line)
        found = None if line == TOO_LONG else read(rest, words)
        if isinstance(found, dict):
            yield number, before | found if before else found
        else:
            yield number, skip_line(line, words) if found is None else found


def _join_docker_parts(lines: Iterable[Line]) -> Iterator[Line]:
    """Join the records into which Docker cuts a line of more than 16 KiB: only the last ends in a line feed."""
    parts: dict[str, list[tuple[Line, str]]] = {}  # for stdout and stderr
    for line in lines:
        if (parts or len(line[1]) > DOCKER_PART_LENGTH) and line[1].startswith('{"log":'):
            with suppress(ValueError, RecursionError, KeyError, TypeError, AttributeError):
                record = json.loads(line[1])
                stream, text = record["stream"], record["log"]
                if not text.endswith("\n") and len(text.encode()) >= DOCKER_PART_LENGTH:
                    parts.setdefault(stream, []).append((line, text))
                    continue
                if earlier := parts.pop(stream, None):
                    line = line[0], json.dumps(record | {"log": "".join(part for _, part in earlier) + text})
        yield line
    yield from (line for unfinished in parts.values() for line, _ in unfinished)


def split_logger_prefix(line: str) -> tuple[Record, str]:
    """Return a line's leading container or log stream, timestamp and Loki labels as fields, and the rest of it."""
    container, rest = split_container_prefix(line)
    lead = LOGGER_PREFIX.match(rest)
    assert lead is not None
    fields, rest = {CONTAINER: container, TIMESTAMP: lead["time"]}, rest[lead.end() :]
    if lead["time"] and (labels := _LOKI_LABELS.match(rest)):
        pairs = (pair for pair in _PAIR.findall(labels[1]) if pair[1] not in ("stdout", "stderr"))
        return fields | {f"labels.{name}": value for name, value, _ in pairs}, rest[labels.end() :]
    if lead["time"] and (stream := _LOG_STREAM.match(rest)):  # from `aws logs tail`
        return fields | {CONTAINER: stream[1]}, rest[stream.end() :]
    return fields, rest


def parse_json_line(line: str, words: Vocabulary) -> Record | Skipped | None:
    """Parse a line as a JSON object or a printed Python dict. Other text may precede only an event."""
    if not line.startswith("{"):
        event = _parse_embedded(line, words, is_envelope=True) if _JSON_IN_TEXT.match(line) else None
        return event if event and _find_kind(event, words) and line.rstrip().endswith("}") else None
    if line.startswith("{'") and "\\" not in line:
        line = _PYTHON_WORD.sub(_python_token_to_json, line)
    try:
        return unwrap_record(flatten_record(json.loads(line.rstrip(", \t\xa0"))), words)
    except json.JSONDecodeError as error:
        return Skipped(f"not JSON: {error.msg} (column {error.colno})")
    except (ValueError, RecursionError):
        return Skipped("not JSON that can be read: too deeply nested, or too long a number")


def unwrap_record(record: Record, words: Vocabulary, depth: int = 2) -> Record | Skipped:
    """Return the record with the fields of JSON objects in its strings.

    An event inside an envelope replaces the string, and its fields take precedence. A payload gives "outer.inner".
    """
    for name in [name for name, value in record.items() if type(value) is str and ("{" in value or "=" in value)]:
        is_envelope = normalise_name(name) in ENVELOPE_FIELDS
        inner = _parse_embedded(record[name], words, is_envelope) if isinstance(record.get(name), str) else None
        if inner is None:
            if is_envelope and _is_cut_json(record.get(name)) and not _find_kind(record, words):
                return Skipped(f"the JSON in `{name[:50]}` is cut short")
            continue
        if _find_kind(record, words) or not (_find_kind(inner, words) or is_envelope):
            record = record | {f"{name[:200]}.{part}": value for part, value in inner.items()}
        else:
            outer = {n: v for n, v in record.items() if n not in (name, "eventId") and v not in ("stdout", "stderr")}
            event = unwrap_record(inner, words, depth - 1) if depth else inner
            if isinstance(event, Skipped):
                return event
            record = outer | event | {ENVELOPE: True}
    return record


def _is_cut_json(value: object) -> bool:
    return isinstance(value, str) and value.startswith('{"') and value.count("{") > value.count("}")


def _parse_embedded(text: str, words: Vocabulary, is_envelope: bool) -> Record | None:
    """Parse a string that is a JSON object. In an envelope, it may follow a prefix, or be an event in logfmt.

    After a verb, as in `received {"event": "sent"}`, an object with another verb is a payload and not the event.
    """
    if (prefix := _JSON_IN_TEXT.match(text)) and (is_envelope or not prefix[0]):
        with suppress(ValueError, RecursionError):
            found = flatten_record(json.loads(text[prefix.end() :]))
            verb = words.find_verb(prefix[0])
            return None if verb and _find_kind(found, words) not in (None, words.kind(verb)) else found
    pairs = parse_key_values(text, words) if is_envelope else None
    return pairs if pairs and _find_kind(pairs, words) else None


def _find_kind(record: Record, words: Vocabulary) -> int | None:
    """Return the kind (send, receipt or delivery) that a field of the record names; None if none does."""
    kinds = (value for name, value in record.items() if normalise_name(name.rpartition(".")[2]) in FIELD_NAMES["kind"])
    return next((kind for value in kinds if isinstance(value, str) and (kind := words.kind(value))), None)


def _python_token_to_json(word: re.Match[str]) -> str:
    """Convert a string or constant from a printed Python dict to JSON."""
    return _CONSTANTS.get(word[0], word[0]) if word[1] is None else json.dumps(word[1])


def parse_key_values(line: str, words: Vocabulary) -> Record | None:
    """Parse `node=a event=send id=17` (logfmt) or `node: a, event: send, id: 17` into a record."""
    found = {name: quoted or bare.rstrip(",;") for name, quoted, bare in _PAIR.findall(line)}
    if not found and not _LABELLED.sub("", line).strip(",;| "):
        found = {name: value.rstrip(",;") for name, value in _LABELLED.findall(line)}
    return found if len(found) >= 2 else None


def parse_sentence_line(line: str, words: Vocabulary) -> Record | None:
    """Parse "P1 sends m1 to P2, P3" or "[P2] delivered message m1 from P1", also if wrapped in a JSON object."""
    if len(line) > MAX_SENTENCE_LENGTH:
        return None
    outer = parse_json_line(line, words)
    if not isinstance(outer, dict):
        return _parse_sentence(line, words)
    if outer.get("stream") in ("stdout", "stderr"):  # Docker's field, which names no channel
        del outer["stream"]
    name = next((name for name in ("log", "msg", "message") if isinstance(outer.get(name), str)), None)
    inner = _parse_sentence(split_logger_prefix(outer.pop(name).strip())[1], words) if name else None
    return outer | {meaning: value for meaning, value in inner.items() if value} if inner else None


def _parse_sentence(line: str, words: Vocabulary) -> Record | None:
    """Parse "[process] verb message", followed by phrases that begin with `PREPOSITIONS`; None for other text."""
    for spelling, replacement in _REWRITES:
        line = spelling.sub(replacement, line)
    line = _CALL.sub(lambda call: f"{call[1]} {call[2]}" if words.kind(call[1]) else call[0], line)
    if (passive := _PASSIVE.match(line)) and words.kind(passive[2]):
        line = passive.expand(r"\3 \2 \1") + line[passive.end() :]
    tokens = [token.strip("[]:\"'") for token in _TOKEN.findall(line.rstrip(". "))]
    numbers = [token.removeprefix("seq=") for token in tokens if token.startswith("seq=")]
    pairs = {name: value for name, _, value in (token.partition("=") for token in tokens) if value and _is_extra(name)}
    tokens = [token for token in tokens if token and token.lower() not in FILLER_WORDS and "=" not in token]
    verb = next((i for i in (1, 0) if i + (not numbers) < len(tokens) and words.kind(tokens[i]) is not None), None)
    if verb is None:  # accept an unknown verb, to report it later, if the rest looks like an event
        if len(tokens) < 3 or not tokens[1].isalpha() or tokens[1] in PREPOSITIONS or not re.search(r"\d", tokens[2]):
            return None
        verb = 1
    parts: dict[str, list[str]] = {"message": []}
    part = parts["message"]
    for token in tokens[verb + 1 :]:
        if token.lower() in PREPOSITIONS:
            part = parts.setdefault(PREPOSITIONS[token.lower()], [])
        elif token != "and":
            part.append(token)
    parts["message"] = parts["message"] or numbers
    if not 1 <= len(parts["message"]) <= 2:
        return None
    record: Record = {name: ("," if name == "destinations" else " ").join(part) for name, part in parts.items()}
    if words.kind(tokens[verb]) != SEND:
        record.pop("destinations", None)
    return pairs | record | {"process": tokens[0] if verb else None, "kind": tokens[verb]}


def _is_extra(name: str) -> bool:
    """Return whether `name=value` in a sentence adds something, such as a key, that its words do not say."""
    return not any(normalise_name(name) in FIELD_NAMES[meaning] for meaning in ("kind", "process", "message", "clock"))


class CsvHeader(NamedTuple):
    """The row of a CSV file that names the columns."""

    line: int
    separator: str
    names: list[str]


def find_header(lines: Sequence[Line], user_fields: Iterable[str], words: Vocabulary) -> CsvHeader | None:
    """Return the first leading row with the most known field names, or None if the lines are not a table."""
    known = {*(n for names in FIELD_NAMES.values() for n in names), "key", *map(normalise_name, user_fields)} - {""}
    best, most = None, 0
    for number, line in lines[:MAX_TITLE_LINES]:
        for separator in CSV_SEPARATORS if len(line) < 20_000 and "{" not in line else "":
            row = _normalise_spaces(line, separator)
            names = [name.strip() for name in next(csv.reader([row], delimiter=separator, skipinitialspace=True))]
            count = len(known.intersection(map(normalise_name, names)))
            if separator == " " and not 2 < count == len(names):  # prose has such words too
                continue
            if count > most and (count > 1 or len(names) > 2) and not any(words.kind(name) for name in names[:2]):
                unique = [f"{name} {i + 1}" if name in names[:i] else name for i, name in enumerate(names)]
                best, most = CsvHeader(number, separator, unique), count
    return best


def _normalise_spaces(line: str, separator: str) -> str:
    """Strip trailing spaces from a row. If spaces separate the cells, collapse each run of white space to one."""
    return " ".join(line.split()) if separator == " " else line.rstrip(" ")


def read_csv_entries(header: CsvHeader, lines: Iterable[Line], words: Vocabulary) -> Iterator[Entry]:
    """Yield the rows below the header, ignoring titles above it, empty rows and repeated headers."""
    row_lines: list[Line] = []

    def texts() -> Iterator[str]:
        for line in lines:
            if line[0] > header.line:
                row_lines.append(line)
                yield _normalise_spaces(line[1], header.separator) + "\n"

    rows = csv.reader(texts(), delimiter=header.separator, skipinitialspace=True)
    width = len(header.names)
    while True:
        row_lines.clear()
        try:
            cells = next(rows)
        except StopIteration:
            return
        except csv.Error as error:
            yield row_lines[0][0], Skipped(f"not CSV: {error}")
            continue
        number, filled = row_lines[0][0], len(cells) - cells.count("")
        if any(text.count(header.separator) >= width - 1 and words.find_verb(text) for _, text in row_lines[1:]):
            yield number, Skipped(f"a quotation mark is not closed, so the row runs on to line {row_lines[-1][0]:,}")
        elif any(cells[width:]):
            yield number, Skipped(f"{len(cells)} cells below {width} names; quote a cell that holds the separator")
        elif filled == 1 or row_lines[0][1].startswith("# "):
            yield number, skip_line(row_lines[0][1], words)
        elif filled and cells != header.names:
            yield number, unwrap_record(dict(zip(header.names, cells, strict=False)), words)
