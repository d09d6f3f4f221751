"""`precede audit --follow`: check a growing log file, or standard input, for causal order as its lines arrive.

The format is detected from the first lines. The events are then checked in one of two ways:

- Plain sends and deliveries go to `Monitors`, which check each event at once with vector clocks.
- Logs with --key, replicas, failed attempts or spans go to a `Window`, which repeats the ordinary audit on the latest
  lines.

Both remember only about the last `window` messages, so the memory is bounded.
"""

import io
import os
import re
import sys
import time
from collections import deque
from collections.abc import Callable, Iterable, Iterator
from contextlib import suppress
from dataclasses import replace
from pathlib import Path
from queue import Empty, Queue
from threading import Thread
from typing import NamedTuple

import pyarrow as pa

from precede.checker.support.decoding import create_decoder
from precede.checker.support.errors import EnvironmentProblem, UsageError
from precede.checker.support.progress import counted
from precede.checker.support.verdicts import Verdict, append_restrictions
from ..execution import has_values
from ..handlers.handler_order import OrderRules
from ..order.evidence import Evidence
from ..output.report import (
    NOT_COMPARED_LABELS,
    RESOURCES_CAVEAT,
    SPANS_CAVEAT,
    describe_unread_lines,
    format_coverage,
    format_pair_count,
    list_coverage_limits,
)
from ..process_readings import join_processes
from ..readers import detection
from ..readers.detection import SAMPLE_LINES, SHIVIZ, SPANS, LogFormat, ReadOptions
from ..readers.encodings import UNDECODED, Line, LineBuffer, is_compressed, split_block
from ..readers.exclusions import list_unread_options
from ..readers.fields import STANDARD_LAYOUT, unknown_field_error
from ..readers.journal_entries import restore_message
from ..readers.parquet_logs import PARQUET_MAGIC
from ..readers.read_stats import ONE_PROCESS_HINT, LineTally, LogSurvey, ReadStats, mixes_zones, suggest_sequence
from ..readers.records import Entry, Skipped, build_events_table, pass_over, skip_line
from ..readers.regex_process import mark_undecoded, read_groups
from ..readers.shiviz import groups_to_record
from ..readers.sources import Log
from ..readers.span_files import has_undecoded_fields, parse_span_line
from ..readers.span_tables import list_column_attributes
from ..readings import ONE_CLOCK, Choice, Restate, format_readings
from ..tables import shorten
from .monitor import Finding
from .monitors import Monitors
from .rivals import RecentEvents
from .window import Window, WindowLines

CHUNK_BYTES = 2**16
POLL_SECONDS = 0.1
SEND_TIMEOUT = 10.0
"""The seconds that a delivery waits for the line of its send."""
UNDETECTED = SHIVIZ
"""The format of a log until a better one is known. Detection from lines never gives this one."""
MAX_PROBLEMS_SHOWN = 20
MAX_MATCHED_LENGTH = 10_000  # of a line that is matched against --parser, or sampled to detect the format


def stream_stdin() -> Iterator[bytes]:
    """Yield chunks of standard input until it ends, and an empty chunk whenever the input is briefly idle."""
    chunks: Queue[bytes | None] = Queue(4)

    def read() -> None:
        with suppress(OSError, AttributeError):
            while chunk := os.read(sys.stdin.fileno(), CHUNK_BYTES):
                chunks.put(chunk)
        chunks.put(None)

    Thread(target=read, daemon=True).start()
    while True:
        try:
            chunk = chunks.get(timeout=POLL_SECONDS)
        except Empty:
            chunk = b""
        if chunk is None:
            return
        yield chunk


def stream_file(path: Path) -> Iterator[bytes]:
    """Yield a file in chunks as it grows, even across rotation and truncation. Read a pipe until it ends."""
    while True:
        with path.open("rb", buffering=0) as file:
            while (chunk := file.read(CHUNK_BYTES)) or (file.seekable() and not _is_replaced(path, file)):
                yield chunk
                if not chunk:
                    time.sleep(POLL_SECONDS)
            if not file.seekable():
                return
            yield file.read()


def _is_replaced(path: Path, file: io.FileIO) -> bool:
    try:
        now = path.stat()
    except FileNotFoundError:
        return False
    return not os.path.samestat(now, os.fstat(file.fileno())) or now.st_size < file.tell()


def follow(
    chunks: Iterable[bytes],
    name: str,
    options: ReadOptions,
    window: int,
    emit: Callable[[str], None],
    rules: OrderRules | None = None,
    on_fields: Callable[..., None] = lambda **fields: None,
    restate: Restate = lambda **changes: "precede audit ...",
) -> Verdict:
    """Monitor a log until it ends or the user interrupts, and return the verdict. `emit` receives each output line.

    `on_fields` receives the JSON fields `restrictions` and `readings` as keywords.

    Raises UsageError for a log without message ids, and EnvironmentProblem for an unknown format.
    """
    follower = _Follower(name, options, window, emit, rules or OrderRules())
    try:
        for lines in decode_lines(chunks, name, options.encoding):
            follower.feed(lines)
    except KeyboardInterrupt:
        follower.analyse_window(follower.line)
        on_fields(restrictions=follower.list_assumptions())
        return follower.report_verdict([f"stopped after line {follower.line:,}"])
    follower.finish()
    readings = [*follower.list_readings(restate), *list_unread_readings(follower.stats, options, restate)]
    readings = [] if follower.output.violations else readings
    for line in format_readings(readings):
        emit(line)
    verdict = follower.report_verdict([])
    restrictions = follower.list_restrictions() if verdict == Verdict.HOLDS else follower.list_assumptions()
    on_fields(restrictions=restrictions, readings=readings)
    return verdict


def decode_lines(chunks: Iterable[bytes], name: str, encoding: str) -> Iterator[list[Line]]:
    """Yield the lines that each chunk completes. The first four bytes may be a byte-order mark."""
    buffer, decoder, head = LineBuffer(), None, b""
    for chunk in chunks:
        if decoder is None:
            head = chunk = head + chunk
            if len(head) < 4:
                continue
            if is_compressed(head) or head.startswith(PARQUET_MAGIC):
                raise UsageError(f"{name}: --follow reads lines of text; audit compressed and Parquet files without it")
            decoder = create_decoder(head, encoding)
        yield list(split_block(*buffer.add(decoder.decode(chunk))))
    rest = decoder.decode(b"", final=True) if decoder else ""
    yield [line for block in (buffer.add(rest), *buffer.finish()) for line in split_block(*block)]


def parse_lines(form: LogFormat, lines: Iterable[Line]) -> Iterator[Entry]:
    """Parse the new lines of a growing log. The expression of --parser is matched against each line alone."""
    if not form.parser:
        yield from form.read_entries(lines)
        return
    expression, _ = form.parser
    # `skip_line` reports an unmatched line with a verb as a problem; `pass_over` does not.
    skip = pass_over if form.layout.has_sequence and "(?P<kind>" not in expression else skip_line
    for number, written in lines:
        line = restore_message(written, form.layout.words.encoding)
        match = re.search(expression, line, re.ASCII) if len(line) <= MAX_MATCHED_LENGTH else None
        context = line if form.layout.has_sequence else ""
        if match:
            yield number, groups_to_record(read_groups(match), context)
        else:
            yield number, skip(mark_undecoded(line[:MAX_MATCHED_LENGTH], expression), form.layout.words)


def add_parser_shape(form: LogFormat, sample: list[Line], lines: list[Line], options: ReadOptions) -> LogFormat:
    """Add new lines to a `sample` that is still small, and return the format of --parser with its records' shape."""
    if len(sample) >= SAMPLE_LINES // 10 and form.layout.shape:
        return form
    sample[SAMPLE_LINES // 10 :] = lines[:SAMPLE_LINES]
    return replace(form, layout=detection.add_shape(form.layout, parse_lines(form, sample), options))


def list_unread_readings(stats: ReadStats, options: ReadOptions, restate: Restate) -> list[dict[str, str]]:
    """Return the commands for the lines that could be records."""
    return Choice("", list_unread_options(LogSurvey([], options, [stats]))).list_readings(restate)


class _Read(NamedTuple):
    """When some lines arrived, and the number of the last."""

    time: float
    last_line: int


class _Output:
    """Prints and counts the findings in the log `name`. A problem is a line that was not checked."""

    def __init__(self, name: str, emit: Callable[[str], None]) -> None:
        self.name, self.emit = name, emit
        self.violations = self.problems = 0
        self.has_certain_violation = False  # whether one was found before any time went backwards

    def add_violation(self, line: int, text: str, is_certain: bool) -> None:
        self.violations += 1
        self.has_certain_violation |= is_certain
        self.emit(f"{self.name}:{line}: violation: {text}")

    def add_problem(self, line: int, text: str) -> None:
        self.problems += 1
        if self.problems <= MAX_PROBLEMS_SHOWN:
            self.emit(f"{self.name}:{line}: not checked: {text}")

    def withdraw(self, line: int) -> None:
        self.violations -= 1
        self.emit(f"{self.name}:{line}: withdrawn: later lines overturn this violation")

    def withdraw_receipts(self) -> None:
        if self.violations:
            self.emit(f"{self.name}: the log has deliveries too, so the receipts above violate nothing")
        self.violations, self.has_certain_violation = 0, False


def _choose_first_format(options: ReadOptions) -> LogFormat:
    """Return the format of --parser, or else `UNDETECTED`. Raises UsageError."""
    if not options.parser:
        return LogFormat(UNDETECTED, replace(STANDARD_LAYOUT, words=options.words))
    form, (expression, delimiter) = detection.parser_format(options.parser, options), options.parser
    if form.lines_per_event > 1 or "(?P<message>" not in expression or delimiter:
        groups = "(?<kind>...) and (?<message>...)"
        raise UsageError(f"--follow needs a --parser for one line, with {groups}, and no --delimiter")
    return form


class _Follower:
    """Parses lines as they arrive, and feeds their events to the `monitors`, or to a `window` once they need one."""

    def __init__(
        self, name: str, options: ReadOptions, window: int, emit: Callable[[str], None], rules: OrderRules
    ) -> None:
        self.name, self.options, self.emit, self.rules = name, options, emit, rules
        self.output = _Output(name, emit)
        # Reading.
        self.form = _choose_first_format(options)
        self.stats = ReadStats(Log(Path(name), 0, self.form, name))  # how much was understood
        self.sample: list[Line] = []  # the first lines, from which the format is detected
        self.pending: list[Line] = []  # lines not parsed yet
        self.line = 0  # the number of the last line read
        self.reads: deque[_Read] = deque()  # the recent ones, for SEND_TIMEOUT
        # Checking.
        self.window_size = window  # in messages
        self.monitors = Monitors(window, self._report)
        self.latest = WindowLines(name, options.fields)
        self.window: Window | None = None  # over the `latest` lines
        self.recent = RecentEvents(name, options.words, rules, window)
        self.analysed_line = 0  # the last line that the window has analysed

    @property
    def deliveries(self) -> int:
        """How many have been checked."""
        return self.window.totals["deliveries"] if self.window else self.monitors.deliveries

    def feed(self, lines: list[Line]) -> None:
        """Check new lines. With none, the input is idle: give up on deliveries that have waited `SEND_TIMEOUT`."""
        self.pending += lines
        if lines:
            self.line, _ = lines[-1]
            self.reads.append(_Read(time.monotonic(), self.line))
            if self.form.format == SPANS or (not self.stats.events and self._begins_with_spans()):
                self._read_spans()
            elif self.options.parser:
                self.form = add_parser_shape(self.form, self.sample, lines, self.options)
                self._check_pending()
            elif self._update_format(lines):
                self._check_pending()
        self._analyse_window_if_due()
        while not lines and self.reads and self.reads[0].time < time.monotonic() - SEND_TIMEOUT:
            self.monitors.stop_waiting(self.reads.popleft().last_line)
        if len(self.reads) > SAMPLE_LINES:
            self.reads.popleft()

    def _analyse_window_if_due(self) -> None:
        # A message has about two events, so the window is full at twice --window messages. Then the older three
        # quarters are counted for good (`settle`), and the older half is dropped (`drop`). The newest quarter stays
        # open, since later lines may complete its messages.
        if self.window and self.latest.size > 4 * self.window_size:
            numbers = self.latest.list_numbers()
            self.analyse_window(settle=numbers[-self.window_size], drop=numbers[-2 * self.window_size])
        elif self.window and self.analysed_line < self.line and self.window.is_due:
            self.analyse_window()

    def _begins_with_spans(self) -> bool:
        head = "\n".join(line for _, line in self.pending[:20])
        return not self.options.parser and detection.has_spans(head, self.options)

    def _read_spans(self) -> None:
        """Add the spans of the pending lines, each of which must be a whole JSON value."""
        self.form = LogFormat(SPANS)
        self.stats.log = replace(self.stats.log, form=self.form)
        self._open_window()
        used = list_column_attributes(self.options.fields)
        for number, line in self.pending:
            spans = parse_span_line(line)
            if isinstance(spans, Skipped):
                self.output.add_problem(number, f"{spans.reason}; --follow needs one export on each line")
            elif any(has_undecoded_fields(span, used) for span in spans):
                self.stats.damage.setdefault(UNDECODED, LineTally()).add([number])
            else:
                self.latest.add_spans(number, spans)
        self.pending = []

    def _open_window(self) -> None:
        self.window = self.window or Window(self.latest, self.output.withdraw, self.options.words, self.rules)

    def analyse_window(self, settle: int = 0, drop: int = 0) -> None:
        """Report what is new in the window, if there is one; see `Window.analyse`."""
        if self.window:
            if settle and self.latest.spans and not self.output.violations:
                self.recent.compare(self.latest.read_events())
            self.window.rules = self.rules._replace(mixes_zones=mixes_zones([self.stats]))
            self._report(self.window.analyse(settle, drop))
            self.analysed_line = self.line

    def _needs_window(self, table: pa.Table) -> bool:
        """Return whether the rules, the log's fields or its new events need more than the monitors know."""
        # These fields tell of replicas, failures or the time that handling takes. After the first checked delivery it
        # is too late to change over.
        meanings = ("instance", "namespace", "status", "end", "duration")
        has_handlers = any(map(self.form.layout.fields.get, meanings)) or has_values(table, "failed")
        return bool(self.window or self.rules != OrderRules() or (has_handlers and not self.deliveries))

    def _update_format(self, lines: list[Line]) -> bool:
        """Detect the format and fields again while the sample is small; return whether messages can be parsed yet."""
        is_known = self._knows_format
        # Deliveries may have fields that sends lack, so the sample grows for longer while it has none.
        if is_known and len(self.sample) >= (SAMPLE_LINES // 10 if self.deliveries else SAMPLE_LINES):
            return True
        self.sample += [(number, line[:MAX_MATCHED_LENGTH]) for number, line in lines]
        options = replace(self.options, format=self.form.format) if is_known and self.deliveries else self.options
        self.form = detection.detect_line_format(self.sample, options, self.name) or self.form
        self.stats.log = replace(self.stats.log, form=self.form)
        if (self.form.clock_layout or self.form.layout.sampled_fields("clock")) and len(self.sample) > 2:
            raise UsageError(f"{self.name}: --follow needs message ids, and clocks have none; leave out --follow")
        if not self._knows_format and len(self.sample) >= SAMPLE_LINES:
            reasons = f"{self.name}: no message in {self.line:,} lines", suggest_sequence([self.stats])
            raise EnvironmentProblem("; ".join(filter(None, reasons)))
        return self._knows_format

    @property
    def _knows_format(self) -> bool:
        """Whether detection has found a format with all needed fields. Until then, `form` is a placeholder."""
        return self.form.format != UNDETECTED and not self.form.layout.missing and not self.form.clock_layout

    def _check_pending(self) -> None:
        execution = self.options.together or self.name
        table = build_events_table(parse_lines(self.form, self.pending), self.form.layout, 0, execution)
        self.pending = []
        if self.options.processes:
            table = join_processes(self.options.processes, table)
        self.stats.add(table)
        self.stats.executions.clear()
        needs_window = self._needs_window(table)
        self.recent.is_audited = needs_window or not (self.stats.keys or self.monitors.times.backward_line)
        self.recent.add(table)
        if needs_window or (len(self.sample) < SAMPLE_LINES and not self.deliveries):
            self.latest.tables.append(table)  # a field that needs the window may come with the first delivery
        if needs_window:  # which analyses its events later
            self._open_window()
            self.monitors.clear()
            return
        if self.monitors.switch_to_deliveries(table):
            self.output.withdraw_receipts()
        self.monitors.feed(table, self.line)

    def _report(self, findings: Iterable[Finding]) -> None:
        for is_violation, line, text in findings:
            if is_violation:
                is_certain = bool(self.window) or not self.monitors.times.backward_line
                self.output.add_violation(line, text, is_certain)
            else:
                self.output.add_problem(line, text)

    def finish(self) -> None:
        """Check what is left at the end of the log. Raises UsageError for a field that no event has had."""
        if self.pending and self.form.format != UNDETECTED:
            self._check_pending()
        self.analyse_window(self.line)
        if self.latest.field_error:
            raise self.latest.field_error
        if self.rules.key and self.stats.events and not self.stats.keys:
            raise unknown_field_error("key", self.rules.key, self.form.layout.examples)
        self.monitors.finish(self.line)
        self.recent.is_audited &= bool(self.window) or not self.monitors.times.backward_line
        if not self.output.violations:
            self.recent.finish()

    def list_readings(self, restate: Restate) -> list[dict[str, str]]:
        """Return the commands for the readings that disagree."""
        is_too_close = self.window and "within-skew" in self.window.incomplete_reasons and self.rules.skew
        choices = [*self.recent.choices.values(), Choice("", ONE_CLOCK if is_too_close else {})]
        return [reading for choice in choices for reading in choice.list_readings(restate)]

    def _find_incomplete_reasons(self) -> Iterator[str]:
        if not self.deliveries and (advice := suggest_sequence([self.stats])):
            yield advice
        yield from self.stats.list_incomplete_reasons()
        if self.output.problems:
            yield f"{counted(self.output.problems, 'line')} could not be checked"
        if self.window:
            yield from self.window.incomplete_reasons.values()
        if unchecked := self.monitors.list_unchecked_processes():
            yield f"{shorten(min(unchecked))} logs only receipts; if they are its deliveries, give --deliver WORD"
        if not self.deliveries:
            yield "no message with both its send and a delivery was found"
        elif max(len(self.stats.processes), self.window.processes if self.window else 0) < 2:
            yield ONE_PROCESS_HINT

    def _describe_coverage(self, evidence: Evidence) -> list[str]:
        """Return what a "holds" has covered. A window that has moved counts some pairs twice, so it gives no count."""
        if not self.window:
            return [format_pair_count(evidence)]
        return [] if self.window.has_dropped else [format_coverage(evidence, self.window.totals, self.rules)]

    def list_restrictions(self) -> list[str]:
        """Return the clauses of a "holds" on what was left out or assumed."""
        clauses = self._list_further_restrictions()
        if self.window and not self.window.has_dropped:
            return list_coverage_limits(self.window.evidence, self.window.totals, self.rules) + clauses
        return clauses

    def _list_further_restrictions(self) -> list[str]:
        """Return the restrictions that `_describe_coverage` does not state."""
        clauses = []
        if self.window and self.window.has_dropped and self.window.totals["unordered"]:
            _, label = NOT_COMPARED_LABELS["unordered"]
            clauses.append(f"not compared: {label.format('pairs')}")
        if self.form.format == SPANS:
            clauses.append(SPANS_CAVEAT)
        return clauses + self.list_assumptions() + describe_unread_lines([self.stats.as_json(self.name)])

    def list_assumptions(self) -> list[str]:
        """Return the clauses that restrict every verdict."""
        return [RESOURCES_CAVEAT] if self.latest.lacks_resources else []

    def report_verdict(self, reasons: list[str]) -> Verdict:
        """Emit the final line, with these reasons for incomplete and all others, and return the verdict."""
        if self.stats.has_undecoded_fields:
            self.emit(f"incomplete: {next(self.stats.list_incomplete_reasons())}")
            return Verdict.INCOMPLETE
        reasons = [*reasons, *self._find_incomplete_reasons()]
        assumed = self.list_assumptions()
        deliveries = counted(self.deliveries, "delivery", "deliveries")
        violations, backward_line = self.output.violations, self.monitors.times.backward_line
        if violations and not self.output.has_certain_violation:
            self.emit(
                f"incomplete: {violations:,} of {deliveries} came too early by the lines, but the times go "
                f"backwards in line {backward_line:,}; leave out --follow, or ignore them with --field time="
            )
            return Verdict.INCOMPLETE
        if violations:
            how = "came too early or raced" if self.rules.key else "came too early"
            self.emit("; ".join([f"violated: {violations:,} of {deliveries} {how}", *reasons, *assumed]))
            return Verdict.VIOLATED
        if not reasons:
            evidence = self.window.evidence if self.window else self.monitors.collect_evidence(self.options.words)
            checked = evidence.check()
            if checked.verdict == Verdict.HOLDS and not self.recent.choices:
                clauses = self._describe_coverage(evidence)
                if not evidence.excuse:  # else the first clause says that there was nothing to compare
                    clauses.insert(0, f"no violation in {deliveries}")
                self.emit(append_restrictions(f"holds: {'; '.join(clauses)}", self._list_further_restrictions()))
                return Verdict.HOLDS
            reasons = list(self.recent.choices) if checked.verdict == Verdict.HOLDS else [checked.note]
        self.emit("; ".join([f"incomplete: no violation in {deliveries}", *reasons, *assumed]))
        return Verdict.INCOMPLETE
