"""Audit the first records of some logs again, with other options, so that `advice` can test a command before it is
printed. The sample is the same in one process, with --follow and on Spark, and so is the advice.
"""

from collections.abc import Sequence
from dataclasses import replace
from itertools import islice
from typing import NamedTuple

from ..readers import encodings, json_documents, parquet_logs
from ..readers.detection import JSON, PARQUET, SHIVIZ, SPANS, TRACE, LogFormat, ReadOptions, detect_line_format
from ..readers.encodings import Line
from ..readers.fields import Record
from ..readers.nested_lists import infer_nested_layout, open_lists
from ..readers.records import Entry, build_events_table
from ..readers.sources import Log
from .outcome import SequenceOutcome
from .rules import SequenceRules
from .runner import check_logs

MAX_ENTRIES = 1000
"""The most lines, rows or items of a sample. Each trial parses them in Python."""
MAX_CHARACTERS = 2**20
MAX_LOGS = 20


class LogHead(NamedTuple):
    """The beginning of one log. `lines` is None for a JSON document, a Parquet file, or a part file of rows."""

    log: Log
    entries: list[Entry]
    lines: list[Line] | None
    is_whole: bool

    @classmethod
    def of_lines(cls, log: Log, lines: Sequence[Line], limit: int) -> LogHead:
        """Return the head of a log that begins with these lines. Unless they are all, give more than `limit`."""
        taken, size = [], 0
        for number, line in lines[:limit]:
            if size > MAX_CHARACTERS:
                break
            taken.append((number, line))
            size += len(line)
        entries = list(islice(log.form.read_entries(taken), limit + 1))  # a line may have a list of records
        return cls(log, entries[:limit], taken, is_whole=len(taken) == len(lines) and len(entries) <= limit)

    def read_as(self, reading: ReadOptions) -> tuple[LogFormat, list[Entry]]:
        """Return the format and the entries that other options give."""
        if self.lines is None:
            records = [record for _, record in self.entries if isinstance(record, dict)]
            layout = infer_nested_layout(records, reading.fields, reading.words)
            layout = replace(layout, folders=self.log.form.layout.folders)
            return replace(self.log.form, layout=layout), self.entries
        form = detect_line_format(self.lines, reading, self.log.path.name) or self.log.form
        return form, list(islice(form.read_entries(self.lines), MAX_ENTRIES))


class Sample(NamedTuple):
    """The heads of the first logs. `is_whole` says that they have all that was audited."""

    heads: list[LogHead]
    is_whole: bool

    @classmethod
    def of_lines(cls, log: Log, lines: Sequence[Line]) -> Sample:
        """Return the sample of one log that begins with these lines. Unless they are all, give over `MAX_ENTRIES`."""
        head = LogHead.of_lines(log, lines, MAX_ENTRIES)
        return cls([head], head.is_whole)

    def list_records(self) -> list[tuple[int, int, Record]]:
        """Return the records that have a position, each after the index of its head and its line."""
        records = []
        for index, head in enumerate(self.heads):
            positions = head.log.form.layout.sampled_fields("sequence")
            for line, record in head.entries:
                if isinstance(record, dict) and any(name in record for name in positions):
                    records.append((index, line, record))
        return records

    def audit(self, reading: ReadOptions, rules: SequenceRules, *, detects_fields: bool = True) -> SequenceOutcome:
        """Return the outcome for these records alone. Raises a PrecedeError if the options do not suit them.

        Without `detects_fields`, the fields keep the meanings that they had in the audit of the whole logs.
        """
        logs = []
        for index, head in enumerate(self.heads):
            form, entries = head.read_as(reading) if detects_fields else (head.log.form, head.entries)
            layout = replace(form.layout, date_order=head.log.form.layout.date_order)
            events = build_events_table(entries, layout, index, head.log.default)
            logs.append(replace(head.log, number=index, form=form, events=events, inside=False))
        return check_logs(logs, reading, rules, progress=lambda text: None, cluster=None)


def can_regroup(log: Log) -> bool:
    """Return whether the meanings of a log's fields were guessed. Spans, traces and --parser state them."""
    return log.format not in (SPANS, SHIVIZ, TRACE)


def is_tried_whole(outcome: SequenceOutcome) -> bool:
    """Return whether a sample has all the records of this audit, so that no untested advice is needed."""
    entries = sum(log["events"] + log["passed_over"]["count"] for log in outcome.logs)
    return entries < MAX_ENTRIES and len(outcome.sources) <= MAX_LOGS and all(map(can_regroup, outcome.sources))


def read_sample(logs: Sequence[Log]) -> Sample:
    """Return the first `MAX_ENTRIES` entries of these logs together. Raises EnvironmentProblem or OSError."""
    heads: list[LogHead] = []
    room = MAX_ENTRIES
    for log in logs[:MAX_LOGS]:
        heads.append(_add_folder_fields(_read_head(log, room)))
        room -= len(heads[-1].entries)
        if not (heads[-1].is_whole and room):
            break
    return Sample(heads, is_whole=len(heads) == len(logs) and heads[-1].is_whole)


def _add_folder_fields(head: LogHead) -> LogHead:
    if not head.log.shares_layout:
        return head
    [fields] = head.log.form.layout.folders.values
    entries = [(line, {**one, **fields} if isinstance(one, dict) else one) for line, one in head.entries]
    return head._replace(entries=entries, lines=None)


def _read_head(log: Log, limit: int) -> LogHead:
    layout = log.form.layout
    if log.format == JSON:
        values = list(islice(json_documents.read_json_values(log.path, log.encoding), limit + 1))
        entries = json_documents.list_entries(log.path, values, layout)
    elif log.format == PARQUET:
        rows = parquet_logs.unwrap_rows(parquet_logs.read_first_rows(log.path, limit + 1), layout.words)
        entries = list(open_lists(enumerate(rows, 1), layout))
    else:
        lines = encodings.read_lines(log.path, log.encoding)
        return LogHead.of_lines(log, list(islice(lines, limit + 1)), limit)
    return LogHead(log, entries[:limit], None, is_whole=len(entries) <= limit)
