"""Read text logs with a regular expression that has named groups, as the ShiViz visualiser does.

Expressions are translated from JavaScript's syntax to Python's. Those of ShiViz's public example logs are built in.
"""

from __future__ import annotations

import re
from collections.abc import Iterator, Mapping
from pathlib import Path

from ....errors import EnvironmentProblem, UsageError
from .expressions import GROUP_FIELDS, REQUIRED_GROUPS, resolve_parser
from .fields import Record
from .matching import run_regex
from .records import Entry, Skipped, skip_line
from .words import Vocabulary

Parser = tuple[str, str | None]
"""The regular expression for an event, and the one for the line between two executions (or None)."""


def has_embedded_parser(head: str) -> bool:
    """Return whether a log starts with its own expression and delimiter, as ShiViz's file upload expects."""
    return "\n" in head and all(f"(?<{group}>" in head.partition("\n")[0] for group in REQUIRED_GROUPS)


def read_embedded_parser(head: str, path: Path) -> Parser:
    """Return the expression and delimiter from the first two lines. Raises EnvironmentProblem if they are unusable."""
    expression, delimiter = head.split("\n", 2)[:2]
    try:
        return resolve_parser(expression, delimiter.strip() or None)
    except UsageError as error:
        raise EnvironmentProblem(f"{path}: the expression in its first line: {error}") from None


def read_entries(
    path: Path, parser: Parser, seconds: float, skip: int, words: Vocabulary, default: str
) -> Iterator[Entry]:
    """Yield an entry for each match after the first `skip` lines of a log, and for each unmatched line."""
    has_ids = "(?P<kind>" in parser[0]
    for run, line, found in run_regex(path, *parser, seconds, skip):
        if isinstance(found, str):
            yield line, skip_line(found, words) if has_ids else Skipped()
        else:
            yield line, {"execution": f"{default}: {run}" if run else default} | groups_to_record(found)


def groups_to_record(groups: Mapping[str, str | None]) -> Record:
    """Convert the named groups of a match to a record. Groups that are not standard fields are added to its text."""
    record: Record = {
        GROUP_FIELDS[name]: value for name, value in groups.items() if name in GROUP_FIELDS and value is not None
    }
    others = [f"{name}={value}" for name, value in groups.items() if name not in GROUP_FIELDS and value]
    record["text"] = " ".join([record.get("text", "").strip(), *others])
    if "destinations" in record:
        record["destinations"] = re.sub(r"\s", ",", record["destinations"])
    return record
