"""`precede audit --follow`: monitor a growing log file, or standard input, and check each line as it arrives.

A *doubt* is a reason why the verdict cannot be "holds". A monitor remembers the last `window` messages.
"""

from __future__ import annotations

import codecs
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

from precede.checker.support.errors import HOLDS, INCOMPLETE, VIOLATED, EnvironmentProblem, UsageError
from precede.checker.support.files import CP1252_FALLBACK, detect_encoding
from precede.checker.support.progress import counted
from .monitor import Event, Finding, Monitor
from .read_stats import ONE_PROCESS_HINT, ReadStats
from .readers.detection import SAMPLE_LINES, SHIVIZ, LogFormat, ReadOptions, detect_line_format
from .readers.encodings import GZIP_MAGIC, Line, LineBuffer, split_block
from .readers.fields import STANDARD_LAYOUT
from .readers.parquet_logs import PARQUET_MAGIC
from .readers.records import Entry, build_events_table, skip_line
from .readers.shiviz import groups_to_record
from .sources import Log
from .tables import BROKEN, DELIVER, RECEIVE, SEND, UNCLEAR, shorten

CHUNK_BYTES = 2**16
POLL_SECONDS = 0.1
SEND_TIMEOUT = 10.0
"""The seconds that a delivery waits for the line of its send."""
MAX_EXECUTIONS = 16
MAX_PROBLEMS_SHOWN = 20
MAX_MATCHED_LENGTH = 10_000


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


def follow(chunks: Iterable[bytes], name: str, options: ReadOptions, window: int, emit: Callable[[str], None]) -> int:
    """Monitor a log until it ends or the user interrupts, and return the exit code. `emit` receives each output line.

    Raises UsageError for a log without message ids, and EnvironmentProblem for an unknown format.
    """
    follower = _Follower(name, options, window, emit)
    try:
        for lines in _decode_lines(chunks, name):
            follower.feed(lines)
    except KeyboardInterrupt:
        return follower.report_verdict([f"stopped after line {follower.line:,}"])
    follower.finish()
    return follower.report_verdict([])


def _decode_lines(chunks: Iterable[bytes], name: str) -> Iterator[list[Line]]:
    buffer, decoder, head = LineBuffer(), None, b""
    for chunk in chunks:
        if decoder is None:
            head = chunk = head + chunk
            if len(head) < 4:
                continue
            if head.startswith((GZIP_MAGIC, PARQUET_MAGIC)):
                raise UsageError(f"{name}: --follow reads lines of text; audit gzip and Parquet files without it")
            characters = codecs.getincrementaldecoder(detect_encoding(head))(CP1252_FALLBACK)
            decoder = io.IncrementalNewlineDecoder(characters, translate=True)
        yield list(split_block(*buffer.add(decoder.decode(chunk))))
    yield list(split_block(*buffer.add("\n")))


class _Follower:
    """Parses lines as they arrive, and feeds their events to monitors.

    A log may record receipts, deliveries or both, which is not known in advance. So each execution has a monitor for
    either kind. Receipts are checked until the log's first delivery, and only deliveries from then on.
    """

    def __init__(self, name: str, options: ReadOptions, window: int, emit: Callable[[str], None]) -> None:
        self.name, self.options, self.window, self.emit = name, options, window, emit
        self.form = LogFormat(SHIVIZ, replace(STANDARD_LAYOUT, words=options.words), parser=options.parser)
        if (parser := options.parser) and (r"\n" in parser[0] or "(?P<message>" not in parser[0] or parser[1]):
            groups = "(?<kind>...) and (?<message>...)"
            raise UsageError(f"--follow needs a --parser for one line, with {groups}, and no --delimiter")
        self.stats = ReadStats(Log(Path(name), 0, self.form, name))
        self.sample: list[Line] = []  # the first lines, from which the format is detected
        self.pending: list[Line] = []  # lines not parsed yet
        self.monitors: dict[str, dict[int, Monitor]] = {}  # by execution, then RECEIVE or DELIVER
        self.checked_kind = RECEIVE
        self.processes_by_kind: dict[int, set[str]] = {RECEIVE: set(), DELIVER: set()}
        self.line = self.violations = self.problems = self.deliveries = 0
        self.read_at: deque[tuple[float, int]] = deque()  # (time, last line) of recent reads, for SEND_TIMEOUT

    def feed(self, lines: list[Line]) -> None:
        """Check new lines. With none, the input is idle: give up on deliveries that have waited `SEND_TIMEOUT`."""
        self.pending += lines
        if lines:
            self.line = lines[-1][0]
            self.read_at.append((time.monotonic(), self.line))
            if self.options.parser or self._update_format(lines):
                self._check_pending()
        while not lines and self.read_at and self.read_at[0][0] < time.monotonic() - SEND_TIMEOUT:
            self._stop_waiting(self.read_at.popleft()[1])
        if len(self.read_at) > SAMPLE_LINES:
            self.read_at.popleft()

    def _update_format(self, lines: list[Line]) -> bool:
        """Detect the format and fields again while the sample is small; return whether messages can be parsed yet."""
        is_known = self.form.format != SHIVIZ and not self.form.layout.missing and not self.form.clock_layout
        if is_known and len(self.sample) >= (SAMPLE_LINES // 10 if self.deliveries else SAMPLE_LINES):
            return True
        self.sample += [(number, line[:MAX_MATCHED_LENGTH]) for number, line in lines]
        options = replace(self.options, format=self.form.format) if is_known and self.deliveries else self.options
        self.form = detect_line_format(self.sample, options, self.name) or self.form
        self.stats.log = replace(self.stats.log, form=self.form)
        if (self.form.clock_layout or self.form.layout.sampled_fields("clock")) and len(self.sample) > 2:
            advice = "name them with --parser or --field"
            raise UsageError(f"{self.name}: --follow needs message ids, and clocks have none; {advice}")
        is_known = self.form.format != SHIVIZ and not self.form.layout.missing and not self.form.clock_layout
        if not is_known and len(self.sample) >= SAMPLE_LINES:
            raise EnvironmentProblem(f"{self.name}: no message in {self.line:,} lines; give --field or --parser")
        return is_known

    def _match_pending(self, expression: str) -> Iterator[Entry]:
        for number, line in self.pending:
            found = re.search(expression, line, re.ASCII) if len(line) <= MAX_MATCHED_LENGTH else None
            yield number, groups_to_record(found.groupdict()) if found else skip_line(line, self.options.words)

    def _check_pending(self) -> None:
        """Parse and check the buffered lines. At the log's first delivery, discard the violations among receipts."""
        entries = self._match_pending(self.form.parser[0]) if self.form.parser else self.form.read_entries(self.pending)
        table = build_events_table(entries, self.form.layout, 0, self.name)
        self.pending = []
        self.stats.add(table)
        self.stats.executions.clear()
        if self.checked_kind == RECEIVE and DELIVER in table["kind"].to_pylist():
            if self.violations:
                self.emit(f"{self.name}: the log has deliveries too, so the receipts above violate nothing")
            self.checked_kind, self.violations, self.deliveries = DELIVER, 0, 0
        columns = (table[name].to_pylist() for name in ("execution", "text", *Event._fields))
        for execution, text, *fields in zip(*columns, strict=True):
            event = Event(*fields)
            if event.kind == BROKEN:
                self._report([Finding(False, event.line, text)])
            elif event.kind in (SEND, DELIVER, RECEIVE):
                self._check_event(execution, event)
            elif event.kind == UNCLEAR and event.message in self._get_monitors(execution)[DELIVER].by_id:
                self._report([Finding(False, event.line, f"no known word says what happens to {event.name}")])

    def _get_monitors(self, execution: str) -> dict[int, Monitor]:
        found = self.monitors.pop(execution, None)  # inserted again below, as the most recently used
        found = found or {DELIVER: Monitor(self.window), RECEIVE: Monitor(self.window, "received")}
        self.monitors[execution] = found
        if len(self.monitors) > MAX_EXECUTIONS:
            oldest = self.monitors.pop(next(iter(self.monitors)))[self.checked_kind]
            self._report(oldest.stop_waiting(self.line))
            if oldest.undelivered:
                self._report([Finding(False, self.line, f"over {MAX_EXECUTIONS} executions at once; one is forgotten")])
        return found

    def _check_event(self, execution: str, event: Event) -> None:
        """Pass an event to the monitors for receipts and for deliveries; report only those of `checked_kind`."""
        if event.kind != SEND and len(self.processes_by_kind[event.kind]) < self.window:
            self.processes_by_kind[event.kind].add(event.process)
        for kind, monitor in self._get_monitors(execution).items():
            if event.kind in (SEND, kind) and kind in (DELIVER, self.checked_kind):
                before, findings = monitor.deliveries, list(monitor.observe(event))
                if kind == self.checked_kind:
                    self.deliveries += monitor.deliveries - before
                    self._report(findings)

    def _stop_waiting(self, line: int) -> None:
        for monitors in self.monitors.values():
            self._report(monitors[self.checked_kind].stop_waiting(line))

    def _report(self, findings: Iterable[Finding]) -> None:
        for is_violation, line, text in findings:
            self.violations += is_violation
            self.problems += not is_violation
            if is_violation or self.problems <= MAX_PROBLEMS_SHOWN:
                self.emit(f"{self.name}:{line}: {'violation' if is_violation else 'not checked'}: {text}")

    def finish(self) -> None:
        if self.pending and self.form.format != SHIVIZ:
            self._check_pending()
        self._stop_waiting(self.line)

    def report_verdict(self, doubts: list[str]) -> int:
        """Emit the final line, with all doubts, and return the exit code."""
        doubts += self.stats.doubts()
        if self.problems:
            doubts.append(f"{counted(self.problems, 'line')} could not be checked")
        silent = self.processes_by_kind[RECEIVE] - self.processes_by_kind[DELIVER]
        if self.checked_kind == DELIVER and silent:
            doubts.append(f"{shorten(min(silent))} logs only receipts; if they are its deliveries, give --deliver WORD")
        if not self.deliveries:
            doubts.append("no message with both its send and a delivery was found; give --field or --parser")
        elif len(self.stats.processes) < 2:
            doubts.append(ONE_PROCESS_HINT)
        deliveries = counted(self.deliveries, "delivery", "deliveries")
        if self.violations:
            self.emit("; ".join([f"violated: {self.violations:,} of {deliveries} came too early", *doubts]))
            return VIOLATED
        self.emit("; ".join([f"{'incomplete' if doubts else 'holds'}: no violation in {deliveries}", *doubts]))
        return INCOMPLETE if doubts else HOLDS
