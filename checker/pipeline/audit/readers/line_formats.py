"""Parsers for formats with one event per line: JSON, key=value pairs, sentences and CSV. All run in linear time."""

from __future__ import annotations

import csv
import json
import re
from collections.abc import Callable, Iterable, Iterator, Sequence
from typing import NamedTuple

from ..tables import SEND
from .encodings import TOO_LONG, Line, split_prefix
from .fields import CONTAINER, MEANINGS, STAMP, Record, plain
from .records import Entry, Skipped, flattened, skipped
from .words import Words

LEAD = re.compile(
    r"\s*+(?:\[?(?P<time>(?:\d{1,4}[-/.]\d\d?[-/.]\d{1,4}[T\s])?\d\d?:\d\d:\d\d(?:[.,]\d{1,9})?(?:Z|[+-]\d\d:?\d\d)?"
    r"|\d{10,19}|\d{1,10}\.\d{1,9})\]?:?\s++|\[?(?:TRACE|DEBUG|INFO|WARN|WARNING|ERROR) ?\]?"
    r"(?::(?:root|__main__):|:?\s++|:(?=[\w.-]{1,60}:))|[-\u2013\u2014]\s){0,4}"
)
"""Matches the timestamp and log level that logging libraries put at the start of a line."""
_PAIR = re.compile(r'(?<!\S)([\w.@-]++)=(?:"((?:[^"\\]|\\.)*+)"|(\[[^\[\]]*+\]|\{[^{}]*+\}|\S*+))')
_LABELLED = re.compile(r"(?:^|(?<=[,;|] ))([\w.-]++): ++(\[[^\[\]]*+\]|\S++)(?:(?<=[,;])|(?=[,;]| \||$))")
_REWRITINGS = (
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
FILLERS = ("message", "msg", "packet", "id", "process", "node", "-", "\u2013", "\u2014", "info", "debug")
MARKERS = {"to": "destinations", "->": "destinations", "from": "sender", "<-": "sender", "on": "channel", "at": "at"}
LONGEST_SENTENCE = 2000
SEPARATORS = ",\t;| "
MOST_TITLES = 30

LineReader = Callable[[str, Words], Record | Skipped | None]


def entries(read: LineReader, lines: Iterable[Line], words: Words) -> Iterator[Entry]:
    """Parse each line with `read`, after removing any container name, timestamp and log level."""
    for number, line in lines:
        before, rest = ({}, line) if line[0] == "{" else split_lead(line)
        found = None if line == TOO_LONG else read(rest, words)
        if isinstance(found, dict):
            yield number, before | found if before else found
        else:
            yield number, skipped(line, words) if found is None else found


def split_lead(line: str) -> tuple[Record, str]:
    """Return a line's leading container name and timestamp as fields, and the rest of the line."""
    container, rest = split_prefix(line)
    lead = LEAD.match(rest)
    assert lead is not None
    return {CONTAINER: container, STAMP: lead["time"]}, rest[lead.end() :]


def json_record(line: str, words: Words) -> Record | Skipped | None:
    """Parse a line as a JSON object or a printed Python dict. Return None if it does not start with a brace."""
    if not line.startswith("{"):
        return None
    if line.startswith("{'") and "\\" not in line:
        line = _PYTHON_WORD.sub(_as_json, line)
    try:
        return flattened(json.loads(line.rstrip(", \t\xa0")))
    except json.JSONDecodeError as error:
        return Skipped(f"not JSON: {error.msg} (column {error.colno})")
    except (ValueError, RecursionError):
        return Skipped("not JSON that can be read: too deeply nested, or too long a number")


def _as_json(word: re.Match[str]) -> str:
    """Convert a string or constant from a printed Python dict to JSON."""
    return _CONSTANTS.get(word[0], word[0]) if word[1] is None else json.dumps(word[1])


def pairs_record(line: str, words: Words) -> Record | None:
    """Parse `node=a event=send id=17` (logfmt) or `node: a, event: send, id: 17` into a record."""
    found = {name: quoted or bare.rstrip(",;") for name, quoted, bare in _PAIR.findall(line)}
    if not found and not _LABELLED.sub("", line).strip(",;| "):
        found = {name: value.rstrip(",;") for name, value in _LABELLED.findall(line)}
    return found if len(found) >= 2 else None


def sentence_record(line: str, words: Words) -> Record | None:
    """Parse "P1 sends m1 to P2, P3" or "[P2] delivered message m1 from P1", also if wrapped in a JSON object."""
    if len(line) > LONGEST_SENTENCE:
        return None
    outer = json_record(line, words)
    if not isinstance(outer, dict):
        return _sentence(line, words)
    if outer.get("stream") in ("stdout", "stderr"):  # Docker's field, which names no channel
        del outer["stream"]
    name = next((name for name in ("log", "msg", "message") if isinstance(outer.get(name), str)), None)
    inner = _sentence(split_lead(outer.pop(name).strip())[1], words) if name else None
    return outer | {meaning: value for meaning, value in inner.items() if value} if inner else None


def _sentence(line: str, words: Words) -> Record | None:
    for spelling, replacement in _REWRITINGS:
        line = spelling.sub(replacement, line)
    line = _CALL.sub(lambda call: f"{call[1]} {call[2]}" if words.kind(call[1]) else call[0], line)
    if (passive := _PASSIVE.match(line)) and words.kind(passive[2]):
        line = passive.expand(r"\3 \2 \1") + line[passive.end() :]
    tokens = [token.strip("[]:\"'") for token in _TOKEN.findall(line.rstrip(". "))]
    numbers = [token.removeprefix("seq=") for token in tokens if token.startswith("seq=")]
    tokens = [token for token in tokens if token and token.lower() not in FILLERS and "=" not in token]
    verb = next((i for i in (1, 0) if i + (not numbers) < len(tokens) and words.kind(tokens[i]) is not None), None)
    if verb is None:  # an unknown verb is still reported as one, if the rest has the form
        if len(tokens) < 3 or not tokens[1].isalpha() or tokens[1] in MARKERS or not re.search(r"\d", tokens[2]):
            return None
        verb = 1
    parts: dict[str, list[str]] = {"message": []}
    part = parts["message"]
    for token in tokens[verb + 1 :]:
        if token.lower() in MARKERS:
            part = parts.setdefault(MARKERS[token.lower()], [])
        elif token != "and":
            part.append(token)
    parts["message"] = parts["message"] or numbers
    if not 1 <= len(parts["message"]) <= 2:
        return None
    record: Record = {name: ("," if name == "destinations" else " ").join(part) for name, part in parts.items()}
    if words.kind(tokens[verb]) != SEND:
        record.pop("destinations", None)
    return record | {"process": tokens[0] if verb else None, "kind": tokens[verb]}


class Header(NamedTuple):
    """The row of a CSV file that names the columns."""

    line: int
    separator: str
    names: list[str]


def find_header(lines: Sequence[Line], given: Iterable[str], words: Words) -> Header | None:
    """Return the first leading row with the most known field names, or None if the lines are not a table."""
    known = {*(name for names in MEANINGS.values() for name in names), *map(plain, given)} - {""}
    best, most = None, 0
    for number, line in lines[:MOST_TITLES]:
        for separator in SEPARATORS if len(line) < 20_000 and "{" not in line else "":
            row = _tidied(line, separator)
            names = [name.strip() for name in next(csv.reader([row], delimiter=separator, skipinitialspace=True))]
            count = len(known.intersection(map(plain, names)))
            if separator == " " and not 2 < count == len(names):  # prose has such words too
                continue
            if count > most and (count > 1 or len(names) > 2) and not any(words.kind(name) for name in names[:2]):
                unique = [f"{name} {i + 1}" if name in names[:i] else name for i, name in enumerate(names)]
                best, most = Header(number, separator, unique), count
    return best


def _tidied(line: str, separator: str) -> str:
    """Strip trailing spaces from a row. If spaces separate the cells, collapse each run of white space to one."""
    return " ".join(line.split()) if separator == " " else line.rstrip(" ")


def csv_entries(header: Header, lines: Iterable[Line], words: Words) -> Iterator[Entry]:
    """Yield the rows below the header, ignoring titles above it, empty rows and repeated headers."""
    taken: list[Line] = []

    def texts() -> Iterator[str]:
        for line in lines:
            if line[0] > header.line:
                taken.append(line)
                yield _tidied(line[1], header.separator) + "\n"

    rows = csv.reader(texts(), delimiter=header.separator, skipinitialspace=True)
    width = len(header.names)
    while True:
        taken.clear()
        try:
            cells = next(rows)
        except StopIteration:
            return
        except csv.Error as error:
            yield taken[0][0], Skipped(f"not CSV: {error}")
            continue
        number, filled = taken[0][0], len(cells) - cells.count("")
        if any(text.count(header.separator) >= width - 1 and words.verb_in(text) for _, text in taken[1:]):
            yield number, Skipped(f"a quotation mark is not closed, so the row runs on to line {taken[-1][0]:,}")
        elif any(cells[width:]):
            yield number, Skipped(f"{len(cells)} cells below {width} names; quote a cell that holds the separator")
        elif filled == 1 or taken[0][1].startswith("# "):
            yield number, skipped(taken[0][1], words)
        elif filled and cells != header.names:
            yield number, dict(zip(header.names, cells, strict=False))
