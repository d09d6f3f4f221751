"""Read the lines that --parser does not match as if they were records, for `sequences.unselected`.

Such a line is read like an application's own log. The first matches show which of its fields each group stands for.
"""

from __future__ import annotations

import re
from collections import defaultdict
from collections.abc import Mapping, Sequence

from ..tables import OTHER, SEND
from .failure_fields import Outcome, is_error_field, is_level_field, read_outcome
from .fields import to_string
from .regex_process import WHOLE_LINE, Match
from .sequence_fields import to_group_name
from .text_fields import Scan, build_label, scan_line
from .text_lines import is_step
from .text_templates import read_statement
from .vocabulary import Vocabulary

HEAD_LINES = 2000
"""The number of lines at the start of a log from which `UnmatchedReader` learns."""
SCANNED_MATCHES = 100


class UnmatchedReader:
    """Finds the values that the groups would have in a line without a match. `head` is the start of the log."""

    def __init__(self, head: Sequence[Match], words: Vocabulary) -> None:
        self._words, self._position = words, to_group_name(words.sought[0])
        matches = [one.content for one in head if not isinstance(one.content, str)]
        scanned = [(groups, scan_line((0, groups[WHOLE_LINE]), words)) for groups in matches[:SCANNED_MATCHES]]
        self._values: dict[str, set[str]] = defaultdict(set)
        for groups in matches:
            for group in groups.keys() - {WHOLE_LINE, "kind", "time"}:
                self._values[group].add(groups[group])
        self._labels = {group: _find_label(group, scanned) for group in self._values}
        label = self._labels.get(self._position) or words.sought[0]
        self._labels[self._position] = label
        self._mention = re.compile(build_label(label.rpartition(".")[2]), re.IGNORECASE)
        # An expression without a group for the partition or the topic may select one on purpose.
        ungrouped = [name for name in ("partition", "topic") if name not in self._labels.values()]
        self._streams = {name: {scan.get(name) for _, scan in scanned} for name in ungrouped}
        positions = defaultdict(set)
        for one in head:
            if isinstance(one.content, str) and (scan := self._scan(one.content)):
                positions[read_statement(scan, words).wording].add(scan.get(label) or "")
        self._steps = {wording for wording, own in positions.items() if is_step(own, self._values[self._position])}

    def find_groups(self, line: str) -> dict[str, str | None] | None:
        """Return the groups of a line that may be a record; None if it has no position, or its words explain it."""
        if not (scan := self._scan(line)) or _reports_failure(scan):
            return None
        statement = read_statement(scan, self._words)
        is_explained = statement.verb and statement.kind in (None, SEND, OTHER)  # None: a confirmation
        if is_explained or statement.wording in self._steps:
            return None
        if any((value := scan.get(name)) and value not in known for name, known in self._streams.items()):
            return None
        return {group: self._find_value(group, scan, line) for group in self._labels}

    def _find_value(self, group: str, scan: Scan, line: str) -> str | None:
        """Return a group's value in a line. Without a label, as for `host`, it is one that a match has had."""
        if label := self._labels[group]:
            return scan.get(label)
        names = re.findall(r"[A-Za-z][\w.-]*", line)
        return next((name for name in names if name in self._values[group]), None)

    def _scan(self, line: str) -> Scan | None:
        """Return the fields of a line if it has a position."""
        if not self._mention.search(line):
            return None
        scan = scan_line((0, line), self._words)
        return scan if re.match(r"(?!-)\D*+\d", scan.get(self._labels[self._position] or "") or "") else None


def _find_label(group: str, scanned: Sequence[tuple[Mapping[str, str], Scan]]) -> str | None:
    """Return the field that has the value of a group in all these matches, preferably the one with its name."""
    having = [(groups[group], scan) for groups, scan in scanned if group in groups]
    if not having:
        return None
    _, first_scan = having[0]
    for name in (group, *first_scan.fields):
        if all(scan.get(name) == value for value, scan in having):
            return name
    return None


def _reports_failure(scan: Scan) -> bool:
    outcomes = (name for name in scan.fields if is_level_field(name) or is_error_field(name))
    return any(read_outcome(name, to_string(scan.fields[name])) == Outcome.FAILURE for name in outcomes)
