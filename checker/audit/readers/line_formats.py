"""Parse logs with one event per line: the prefixes of loggers, JSON, and key=value pairs.

The expressions use possessive quantifiers (`*+`, `++`), so that no line makes them backtrack.
"""

import json
import re
from collections.abc import Callable, Iterable, Iterator
from contextlib import suppress

from precede.checker.support.decoding import has_kept_bytes
from . import journal_entries
from .container_lines import CUT_SHORT
from .encodings import ANSI_COLOUR, DAMAGE, UNDECODED, Line, split_container_prefix
from .failure_fields import LEVEL
from .fields import CONTAINER, ENVELOPE, FIELD_NAMES, TIMESTAMP, Record, normalise_inner_name, normalise_name
from .records import Entry, Skipped, flatten_record, skip_line
from .vocabulary import Vocabulary

_DATE = r"\d{1,4}[-/.]\d\d?[-/.]\d{1,4}"
_TIME_OF_DAY = r"\d\d?:\d\d:\d\d(?:[.,]\d{1,9})?(?:Z|[+-]\d\d:?\d\d)?"
_NUMERIC_TIME = r"\d{10,19}|\d{1,10}\.\d{1,9}"  # since 1970, or in seconds since the start; a short integer is no time
_TIME_PREFIX = rf"\[?(?P<time>(?:{_DATE}[T\s])?{_TIME_OF_DAY}|{_NUMERIC_TIME})\]?:?\s++"
# A level is followed by a space, or in Python's default format by the logger's name: "INFO:root:", "INFO:shop:".
_LEVEL_PREFIX = r"\[?(?:TRACE|DEBUG|INFO|WARN|WARNING|ERROR) ?\]?(?::(?:root|__main__):|:?\s++|:(?=[\w.-]{1,60}:))"
_DASH_PREFIX = r"[-\u2013\u2014]\s"
_KUBERNETES_PREFIX = r"std(?:out|err) F "
LOGGER_PREFIX = re.compile(rf"\s*+(?:{_TIME_PREFIX}|{_LEVEL_PREFIX}|{_DASH_PREFIX}|{_KUBERNETES_PREFIX}){{0,5}}")
"""Matches the timestamp and log level that logging libraries and Kubernetes put at the start of a line."""
_ALARMING_LEVEL = re.compile(r"\b(?:WARN|WARNING|ERROR)\b")
_LOKI_LABELS = re.compile(r'\{((?>\w++="(?>[^"\\]|\\.)*+"(?:, )?)*+)\} ++(?=\S)')
"""Matches what Loki's `logcli` prints after the time: `{app="shop", pod="shop-1"} `."""
_LOG_STREAM = re.compile(r'([\w.$\[\]-]++(?>/[\w.$\[\]-]++)++) (?=\{")')
"""Matches what `aws logs tail` prints between the time and a JSON object: `ecs/shop/4f2a `."""
_PAIR = re.compile(r'(?<!\S)([\w.@-]++)=(?:"((?>[^"\\]|\\.)*+)"|(\[[^\[\]]*+\]|\{[^{}]*+\}|\S*+))')
"""Matches `a="x y"`, `a=[x, y]`, `a={x: 1}` or `a=x`. The groups are the name, a quoted value, and any other value."""
_JOINED_PAIR = re.compile(r"(?<![^\s|;\x01])([\w.@-]++)=([^|;\x01=]*+)(?![^|;\x01])")
"""Matches `a=x` in `a=x|b=y`, `a=x;b=y`, or with the character SOH between the pairs, as in FIX."""
_LABELLED = re.compile(r"(?:^|(?<=[,;|] ))([\w.-]++): ++(\[[^\[\]]*+\]|\S++)(?:(?<=[,;])|(?=[,;]| \||$))")
"""Matches `a: x` or `a: [x, y]` between commas, semicolons or bars. The groups are the name and the value."""
_PYTHON_TOKEN = re.compile(r"""'([^']*+)'|"[^"]*+"|None|True|False""")
_JSON_CONSTANTS = {"None": "null", "True": "true", "False": "false"}
_TEXT_BEFORE_JSON = re.compile(r'[^{]{0,200}+(?=\{\s*+")')

STANDARD_STREAMS = ("stdout", "stderr")
"""What collectors store under `stream`. That field would otherwise be read as the name of a topic."""
ENVELOPE_FIELDS = ("log", "message", "line", "msg", "textpayload", "body", "raw")
"""The fields in which Docker, CloudWatch, Loki and similar tools store the line that an application wrote."""

LineReader = Callable[[str, Vocabulary], Record | Skipped | None]
"""Parses a line. It returns None if the line is not of its format, and `Skipped` if it is, but is broken."""


def read_entries(read: LineReader, lines: Iterable[Line], words: Vocabulary) -> Iterator[Entry]:
    """Parse each line with `read`, after removing any container name, timestamp and log level."""
    for number, line in lines:
        prefix_fields, rest = ({}, line) if line.startswith("{") else split_logger_prefix(line)
        if words.ignores_payloads and (level := _ALARMING_LEVEL.search(line, 0, len(line) - len(rest))):
            prefix_fields[LEVEL] = level[0]  # for --sequence, it may mark a failed attempt
        record = None if line in DAMAGE or line == CUT_SHORT else read(rest, words)
        if record is None:
            yield number, skip_line(line, words)
        elif isinstance(record, Skipped) and has_kept_bytes(line):  # in Shift JIS, a second byte may be a backslash
            yield number, Skipped(UNDECODED)
        elif isinstance(record, dict) and prefix_fields:
            yield number, prefix_fields | record
        else:
            yield number, record


def split_logger_prefix(line: str) -> tuple[Record, str]:
    """Return a line's leading container or log stream, timestamp and Loki labels as fields, and the rest of it."""
    container, rest = split_container_prefix(line)
    prefix = LOGGER_PREFIX.match(rest)
    assert prefix is not None  # it matches the empty string
    fields, rest = {CONTAINER: container, TIMESTAMP: prefix["time"]}, rest[prefix.end() :]
    if prefix["time"] and (labels := _LOKI_LABELS.match(rest)):
        pairs = _PAIR.findall(labels[1])
        fields |= {f"labels.{name}": value for name, value, _ in pairs if value not in STANDARD_STREAMS}
        return fields, rest[labels.end() :]
    if prefix["time"] and (stream := _LOG_STREAM.match(rest)):
        return fields | {CONTAINER: stream[1]}, rest[stream.end() :]
    return fields, rest


def is_json_object(text: str) -> bool:
    """Return whether a text is one valid JSON object."""
    with suppress(ValueError, RecursionError):
        return text.startswith("{") and isinstance(json.loads(text), dict)
    return False


def parse_unless_json(read: LineReader, line: str, words: Vocabulary) -> Record | Skipped | None:
    """Parse a line with `read`, or as JSON if it is that. Other readers would take its quotes for parts of values."""
    return parse_json_line(line, words) if is_json_object(line) else read(line, words)


def parse_json_line(line: str, words: Vocabulary) -> Record | Skipped | None:
    """Parse a line as a JSON object or a printed Python dict. Other text may precede only an event."""
    if not line.startswith("{"):
        event = _parse_embedded(line, words, is_envelope=True) if _TEXT_BEFORE_JSON.match(line) else None
        return event if event and _find_kind(event, words) and line.rstrip().endswith("}") else None
    if line.startswith("{'") and "\\" not in line:  # escapes differ between Python and JSON
        line = _PYTHON_TOKEN.sub(_python_token_to_json, line)
    try:
        record = json.loads(line.rstrip(", \t\xa0"))  # a line copied from a JSON array ends in a comma
        return unwrap_record(flatten_record(record), words)
    except json.JSONDecodeError as error:
        return Skipped(f"not JSON: {error.msg} (column {error.colno})")
    except ValueError, RecursionError:
        return Skipped("not JSON that can be read: too deeply nested, or too long a number")


def _python_token_to_json(token: re.Match[str]) -> str:
    text, single_quoted = token[0], token[1]
    return _JSON_CONSTANTS.get(text, text) if single_quoted is None else json.dumps(single_quoted)


def unwrap_record(record: Record, words: Vocabulary, depth: int = 2) -> Record | Skipped:
    """Return the record with the fields of the objects in its strings, through at most `depth` further envelopes.

    A collector's record is an *envelope* around the application's line, as in `{"log": "op=send id=1"}`. The event
    replaces that string, and its fields take precedence. An event's own *payload* adds fields named "outer.inner".
    """
    if journal_entries.RECEIVED_AT in record:
        record = journal_entries.convert_entry(record, words.encoding) | {ENVELOPE: True}
        damage = journal_entries.find_damage(record.get(journal_entries.MESSAGE, ""))
        if damage and not _is_event(record, words):
            return Skipped(DAMAGE[damage])
    for name in [name for name, value in record.items() if type(value) is str and ("{" in value or "=" in value)]:
        text = record.get(name)
        if not isinstance(text, str):  # an earlier envelope has replaced it
            continue
        is_envelope = normalise_name(name) in ENVELOPE_FIELDS
        text = ANSI_COLOUR.sub("", text)
        inner = _parse_embedded(text, words, is_envelope)
        if inner is None:
            if is_envelope and _is_cut_json(text) and not _find_kind(record, words):
                return Skipped(f"the JSON in `{name[:50]}` is cut short")
        elif _is_payload(inner, record, words, is_envelope):
            record = record | {f"{name[:200]}.{part}": value for part, value in inner.items()}
        else:
            event = unwrap_record(inner, words, depth - 1) if depth else inner
            if isinstance(event, Skipped):
                return event
            record = _strip_envelope(record, name) | event | {ENVELOPE: True}
    return record


def _is_event(record: Record, words: Vocabulary) -> bool:
    """Return whether a record has a verb or a position among its own fields, and so needs no wrapped line."""
    has_position = any(normalise_name(name) in map(normalise_inner_name, record) for name in words.sought[:1])
    return has_position or bool(_find_kind(record, words))


def _is_payload(inner: Record, outer: Record, words: Vocabulary, is_envelope: bool) -> bool:
    """Return whether an object in a string only belongs to the `outer` record, and is not the event itself."""
    if _find_kind(outer, words):
        return True
    return not is_envelope and (words.ignores_payloads or not _find_kind(inner, words))


def _strip_envelope(record: Record, text_field: str) -> Record:
    """Return the collector's fields that help, such as the time. CloudWatch's `eventId` would pass for a message id."""
    unwanted = (text_field, "eventId")
    return {name: value for name, value in record.items() if name not in unwanted and value not in STANDARD_STREAMS}


def _is_cut_json(text: str) -> bool:
    return text.startswith('{"') and text.count("{") > text.count("}")


def _parse_embedded(text: str, words: Vocabulary, is_envelope: bool) -> Record | None:
    """Parse a string that is a JSON object. In an envelope, it may follow a prefix, or be an event in logfmt.

    After a verb, as in `received {"event": "sent"}`, an object with another verb is a payload and not the event.
    """
    before = _TEXT_BEFORE_JSON.match(text)
    if before and (is_envelope or before.end() == 0):
        with suppress(ValueError, RecursionError):
            record = flatten_record(json.loads(text[before.end() :]))
            verb = words.find_verb(before[0])
            is_payload = verb and _find_kind(record, words) not in (None, words.kind(verb))
            return None if is_payload else record
    pairs = parse_key_values(text, words) if is_envelope else None
    return pairs if pairs and _find_kind(pairs, words) else None


def _find_kind(record: Record, words: Vocabulary) -> int | None:
    """Return the kind (send, receipt or delivery) that a field of the record names; None if none does."""
    for name, value in record.items():
        is_kind_field = isinstance(value, str) and normalise_name(name.rpartition(".")[2]) in FIELD_NAMES["kind"]
        if is_kind_field and (kind := words.kind(value)):
            return kind
    return None


def parse_key_values(line: str, words: Vocabulary, least: int = 2) -> Record | None:
    """Parse `node=a event=send id=17` (logfmt), `node=a|id=17` or `node: a, id: 17`; None below `least` pairs."""
    before, brace, rest = line.partition("{")
    is_in_json = brace and "=" not in before and is_json_object(brace + rest)  # any pairs are then inside its strings
    pairs = {name: quoted or bare.rstrip(",;") for name, quoted, bare in _PAIR.findall("" if is_in_json else line)}
    if any(separator in line for separator in "|;\x01") and '"' not in line:
        joined = {name: value.strip() for name, value in _JOINED_PAIR.findall(line)}
        pairs |= joined if len(joined) > len(pairs) else {}
    # Colons are common in prose, so that form counts only if the line has nothing else.
    if not pairs and not _LABELLED.sub("", line).strip(",;| "):
        pairs = {name: value.rstrip(",;") for name, value in _LABELLED.findall(line)}
    return pairs if len(pairs) >= least else None
