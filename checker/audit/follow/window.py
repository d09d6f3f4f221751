"""Check a growing log (--follow) with all rules of a whole audit, by analysing its latest lines again and again.

This serves the logs that the incremental `monitor` cannot check. The window holds one to two times --window messages.
When it is full, its older half is dropped.

The newest lines can mislead: a delivery without a send may only be waiting for the line of that send. So the problems
in a line are counted only once enough later lines have come. Such a line is a *settled line*. A violation is reported
at once, and *withdrawn* if it is gone when its line is settled.
"""

import time
from collections import Counter
from collections.abc import Callable, Iterator, Mapping
from dataclasses import replace
from itertools import count
from typing import NamedTuple

import numpy as np
import pyarrow as pa
import pyarrow.compute as pc

from precede.checker.support.errors import UsageError
from ..handlers.findings import describe_finding, format_finding
from ..handlers.handler_order import OrderCheck, OrderRules
from ..matching.message_pairs import NEVER_SENT
from ..order.analysis import Analysis
from ..order.evidence import Evidence
from ..order.execution_analysis import analyse_execution
from ..problem_codes import PROBLEM_CODES
from ..readers.span_formats import Span
from ..readers.span_survey import SpanSurvey
from ..readers.spans import SpanEvents
from ..readers.vocabulary import Vocabulary
from ..runner import group_by_execution
from ..tables import EVENTS, IGNORED
from .monitor import Finding

IDLE_FACTOR = 4
"""The pause after an analysis, as a multiple of its duration."""


class _Delivery(NamedTuple):
    """Identifies a violation from one analysis to the next."""

    execution: str
    process: str
    message: str


class WindowLines:
    """The latest lines of the log `name`, as tables of events or as spans. `fields` are those that the user named."""

    def __init__(self, name: str, fields: Mapping[str, str]) -> None:
        self.name, self.fields = name, fields
        self.tables: list[pa.Table] = []
        self.spans: list[Span] = []
        self.field_error: UsageError | None = None  # set while no span has had one of the `fields`
        self.lacks_resources = False  # whether that was true of the spans of any window; see `SpanFacts`
        self._serials = count(1)  # numbers the spans, since one line may have many

    @property
    def size(self) -> int:
        """The number of spans or events."""
        return len(self.spans) or sum(table.num_rows for table in self.tables)

    def add_spans(self, line: int, spans: list[Span]) -> None:
        """Add the spans of a line."""
        self.spans += [replace(span, line=line, serial=next(self._serials)) for span in spans]

    def list_numbers(self) -> list[int]:
        """Return the line of each span or event, in ascending order."""
        return sorted([span.line for span in self.spans] or self.read_events()["line"].to_pylist())

    def read_events(self) -> pa.Table:
        """Return the `EVENTS` of all lines."""
        if not self.spans:
            return pa.concat_tables([EVENTS.empty_table(), *self.tables])
        try:
            facts, self.field_error = SpanSurvey(self.fields).add(self.spans).conclude(), None
        except UsageError as error:  # a later span may have the attribute
            self.field_error = error
            return EVENTS.empty_table()
        self.lacks_resources |= facts.lacks_resources
        return SpanEvents(self.spans, facts).build_table(self.name)

    def drop(self, last_line: int) -> None:
        """Forget the lines up to this one."""
        self.spans = [span for span in self.spans if span.line > last_line]
        filtered = (table.filter(pc.greater(table["line"], last_line)) for table in self.tables)
        self.tables = [table for table in filtered if table.num_rows]


class Window:
    """Reports each finding in the latest `lines` once. `withdraw(n)` takes back the violation in line n."""

    def __init__(
        self, lines: WindowLines, withdraw: Callable[[int], None], words: Vocabulary, rules: OrderRules
    ) -> None:
        self.lines, self.withdraw, self.words, self.rules = lines, withdraw, words, rules
        self.reported: dict[_Delivery, int] = {}  # each violation's line
        self.confirmed: set[_Delivery] = set()  # violations that stand, since their causes may be dropped
        self.settled = 0  # the last line whose problems and deliveries are counted
        self.next_analysis = 0.0  # on the monotonic clock
        self.totals: Counter[str] = Counter()  # the deliveries, and what was not compared, by cause
        self.evidence = Evidence(rules.key)  # the pairs of deliveries that were compared
        self.incomplete_reasons: dict[str, str] = {}  # by problem code
        self.processes = 0  # the most that one analysis has seen
        self.has_dropped = False  # whether any line has left the window

    @property
    def is_due(self) -> bool:
        """Whether enough time has passed since the last analysis."""
        return time.monotonic() >= self.next_analysis

    def analyse(self, settle: int = 0, drop: int = 0) -> Iterator[Finding]:
        """Yield the new findings. Count the lines up to `settle` for good, and then drop the lines up to `drop`."""
        started, table = time.monotonic(), self.lines.read_events()
        table = table.filter(pc.not_equal(table["kind"], IGNORED))
        table = table.sort_by("line")
        violations: set[_Delivery] = set()  # the violations that this analysis sees
        for name, select_rows in group_by_execution(table):
            analysis = analyse_execution(name, select_rows(table), self.words, self.rules)
            yield from self._find_violations(analysis, settle, violations)
            if settle:
                yield from self._settle(analysis, settle, drop)
        for identity, line in list(self.reported.items()):
            if self.settled < line <= settle and identity not in violations and identity not in self.confirmed:
                del self.reported[identity]
                self.withdraw(line)
        self.settled = max(self.settled, settle)
        if drop:
            self.lines.drop(drop)
            self.has_dropped = self.evidence.is_partial = True
            self.confirmed = (self.confirmed & self.reported.keys()) | violations
            self.reported = {identity: line for identity, line in self.reported.items() if line > drop}
        self.next_analysis = time.monotonic() + IDLE_FACTOR * (time.monotonic() - started)

    def _find_violations(self, analysis: Analysis, settle: int, violations: set[_Delivery]) -> Iterator[Finding]:
        """Yield the violations that are not reported yet, and add the identities of all to `violations`."""
        if (handlers := analysis.handlers) is None:
            return
        execution = handlers.execution
        for kind, pairs in (("early", analysis.check.early), ("race", analysis.check.races)):
            lines = execution.line[pairs.event]
            has_overtaken_delivery = pairs.other >= 0  # otherwise that may yet come
            for index in np.flatnonzero(has_overtaken_delivery | (lines <= settle)):
                finding = describe_finding(handlers, pairs, int(index), files=[""])
                identity = _Delivery(analysis.name, finding["process"], finding["message"])
                violations.add(identity)
                if identity not in self.reported:
                    self.reported[identity] = finding["line"]
                    text = ("race: " if kind == "race" else "") + format_finding(kind, finding)
                    yield Finding(is_violation=True, line=finding["line"], text=text)

    def _settle(self, analysis: Analysis, settle: int, drop: int) -> Iterator[Finding]:
        """Count the deliveries and report the problems of the lines that are new up to `settle`."""
        for problem in analysis.problems:
            if self.settled < problem.line <= settle:
                self.incomplete_reasons.setdefault(problem.code, PROBLEM_CODES[problem.code])
                yield Finding(is_violation=False, line=problem.line, text=problem.text)
        for code, total in analysis.problem_counts.items():
            lines = [problem.line for problem in analysis.problems if problem.code == code]
            # Only the first problems of each code are listed, so the others have no line to be settled by.
            if total > len(lines) and code not in ("never-sent", "unmatched-span"):  # those also come from dropping
                self.incomplete_reasons.setdefault(code, PROBLEM_CODES[code])
        if (handlers := analysis.handlers) is None:  # no event was usable
            return
        # Count the newly settled deliveries, and notice the messages that the edge of the window cuts in two.
        execution, paired = handlers.execution, handlers.paired
        is_new = (execution.line > self.settled) & (execution.line <= settle)
        self.totals["deliveries"] += int(is_new[handlers.attempts].sum())
        self.processes = max(self.processes, len(execution.processes))
        lacks_send = (paired.fault == NEVER_SENT) & is_new
        undelivered_sends = paired.send[(paired.send >= 0) & (paired.deliveries == 0)]
        if lacks_send.any() or (drop and (execution.line[undelivered_sends] <= drop).any()):
            self.incomplete_reasons.setdefault("window", "a message's send and delivery are not both within --window")
        if analysis.key_check:
            self._note_likely_key(analysis.key_check)
        self.totals.update(analysis.check.not_compared, clocks=analysis.check.uses_clocks)
        self.evidence.add(analysis.name, analysis.check.pairs, analysis.why_no_pairs)

    def _note_likely_key(self, check: OrderCheck) -> None:
        """Without --key, a finding for the field that looks like a key is no violation, but leaves the answer open."""
        self.totals["unordered"] += check.not_compared["unordered"]
        if any(len(pairs.event) for pairs in (check.early, check.races, check.undecided)):
            reason = "messages of one key may be out of order across replicas"
        elif len(check.reversed.event):
            reason = "messages of one key come against the order of their sends"
        else:
            return
        self.incomplete_reasons.setdefault("key", f"{reason}; give --key FIELD")
