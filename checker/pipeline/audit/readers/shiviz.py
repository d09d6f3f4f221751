"""Read text logs with a regular expression that has named groups, as the ShiViz visualiser does.

Expressions are translated from JavaScript's syntax to Python's. Those of ShiViz's public example logs are built in.
"""

from __future__ import annotations

import re
from collections.abc import Iterator, Mapping
from pathlib import Path

from ....errors import EnvironmentProblem, UsageError
from .expressions import GROUPS, NEEDED, checked_parser
from .fields import Record
from .matching import matches
from .records import Entry, Skipped, skipped
from .words import Words

Parser = tuple[str, str | None]
"""The regular expression for an event, and the one for the line between two executions (or None)."""


def has_own_parser(head: str) -> bool:
    """Return whether a log starts with its own expression and delimiter, as ShiViz's file upload expects."""
    return "\n" in head and all(f"(?<{group}>" in head.partition("\n")[0] for group in NEEDED)


def own_parser(head: str, path: Path) -> Parser:
    """Return the expression and delimiter from the first two lines. Raises EnvironmentProblem if they are unusable."""
    expression, delimiter = head.split("\n", 2)[:2]
    try:
        return checked_parser(expression, delimiter.strip() or None)
    except UsageError as error:
        raise EnvironmentProblem(f"{path}: the expression in its first line: {error}") from None


def entries(path: Path, parser: Parser, seconds: float, skip: int, words: Words, default: str) -> Iterator[Entry]:
    """Yield an entry for each match after the first `skip` lines of a log, and for each unmatched line."""
    has_ids = "(?P<kind>" in parser[0]
    for run, line, found in matches(path, *parser, seconds, skip):
        if isinstance(found, str):
            yield line, skipped(found, words) if has_ids else Skipped()
        else:
            yield line, {"execution": f"{default}: {run}" if run else default} | record_of(found)


def record_of(groups: Mapping[str, str | None]) -> Record:
    """Convert the named groups of a match to a record. Groups that are not standard fields are added to its text."""
    record: Record = {GROUPS[name]: value for name, value in groups.items() if name in GROUPS and value is not None}
    others = [f"{name}={value}" for name, value in groups.items() if name not in GROUPS and value]
    record["text"] = " ".join([record.get("text", "").strip(), *others])
    if "destinations" in record:
        record["destinations"] = re.sub(r"\s", ",", record["destinations"])
    return record
