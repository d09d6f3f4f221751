"""Read multi-line JSON logs: an array of events, an object that holds such an array, or a sequence of objects."""

from __future__ import annotations

import json
import re
from collections.abc import Iterator
from pathlib import Path
from typing import Any

from precede.checker.support.errors import EnvironmentProblem
from .encodings import read_whole_text
from .records import Entry, Skipped, flatten_record

DOCUMENT_START = re.compile(r"\s*+(?:\[\s*+\{|\{[ \t]*+\n)")
_ARRAY = re.compile(r'"\s*+:\s*+\[\s*+\{')
_SEPARATOR = re.compile(r"[\s,\[\]\x1a]*+")
_COMMENT = re.compile(r"^[ \t]*+(?://|#|```).*+", re.MULTILINE)


def is_document(head: str) -> bool:
    """Return whether a log that starts with `head` is multi-line JSON, rather than one object per line."""
    head = _COMMENT.sub("", head)
    first, _, rest = head.strip().partition("\n")
    is_wrapper = first.startswith("{") and (first.rstrip().endswith(("[", "{")) or (not rest and _ARRAY.search(first)))
    return bool(is_wrapper or DOCUMENT_START.match(head))


def read_json_values(path: Path) -> Iterator[tuple[int, Any]]:
    """Yield the outermost non-array values with their line numbers. Raises EnvironmentProblem with line and cause."""
    text, decoder = _COMMENT.sub("", read_whole_text(path)), json.JSONDecoder()
    line, counted, offset, depth = 1, 0, 0, 0
    while gap := _SEPARATOR.match(text, offset):
        depth += gap[0].count("[") - gap[0].count("]")
        line += text.count("\n", counted, gap.end())
        counted = gap.end()
        if counted == len(text):
            break
        try:
            value, offset = decoder.raw_decode(text, counted)
        except json.JSONDecodeError as error:
            raise EnvironmentProblem(f"{path}:{error.lineno}: not JSON: {error.msg} (column {error.colno})") from None
        except (ValueError, RecursionError):
            why = "JSON that is nested too deeply or has too long a number"
            raise EnvironmentProblem(f"{path}:{line}: {why}") from None
        yield line, value
    if depth:
        raise EnvironmentProblem(f"{path}:{line}: the JSON array is not closed; is the file truncated?")


def read_entries(path: Path) -> list[Entry]:
    """Return the records of a file. If several share a line, number them from 1 in place of line numbers."""
    found = list(read_json_values(path))
    if len(found) == 1 and isinstance(found[0][1], dict):
        lists = (v for v in flatten_record(found[0][1]).values() if isinstance(v, list) and v)
        found = [(1, record) for records in lists if isinstance(records[0], dict) for record in records] or found
    if len({line for line, _ in found}) < len(found):
        found = [(number, value) for number, (_, value) in enumerate(found, 1)]
    return [(line, flatten_record(v) if isinstance(v, dict) else Skipped("not a JSON object")) for line, v in found]
