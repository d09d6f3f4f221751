"""`precede audit --follow`: monitor a growing log file, or standard input, and check each line as it arrives."""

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

from ...errors import HOLDS, INCOMPLETE, VIOLATED, EnvironmentProblem, UsageError
from ...files import WINDOWS_BYTES, encoding_of
from ...progress import counted
from .accounts import ONE_PROCESS, Account
from .monitor import Event, Finding, Monitor
from .readers.columns import MAGIC
from .readers.detection import SAMPLED, SHIVIZ, Form, Reading, form_of_lines
from .readers.encodings import GZIP, Line, LineBuffer, numbered
from .readers.fields import STANDARD
from .readers.records import Entry, skipped, table_of
from .readers.shiviz import record_of
from .sources import Log
from .tables import BROKEN, DELIVER, RECEIVE, SEND, UNCLEAR, short

CHUNK = 2**16
POLL = 0.1
PATIENCE = 10.0
"""The seconds that a delivery waits for the line of its send."""
MOST_EXECUTIONS = 16
MOST_PROBLEMS_SHOWN = 20
LONGEST_MATCHED = 10_000


def chunks_of_input() -> Iterator[bytes]:
    """Yield chunks of standard input until it ends, and an empty chunk whenever the input is briefly idle."""
    chunks: Queue[bytes | None] = Queue(4)

    def read() -> None:
        with suppress(OSError, AttributeError):
            while chunk := os.read(sys.stdin.fileno(), CHUNK):
                chunks.put(chunk)
        chunks.put(None)

    Thread(target=read, daemon=True).start()
    while True:
        try:
            chunk = chunks.get(timeout=POLL)
        except Empty:
            chunk = b""
        if chunk is None:
            return
        yield chunk


def chunks_of_file(path: Path) -> Iterator[bytes]:
    """Yield a file in chunks as it grows, even across rotation and truncation. Read a pipe until it ends."""
    while True:
        with path.open("rb", buffering=0) as file:
            while (chunk := file.read(CHUNK)) or (file.seekable() and not _is_replaced(path, file)):
                yield chunk
                if not chunk:
                    time.sleep(POLL)
            if not file.seekable():
                return
            yield file.read()


def _is_replaced(path: Path, file: io.FileIO) -> bool:
    try:
        now = path.stat()
    except FileNotFoundError:
        return False
    return not os.path.samestat(now, os.fstat(file.fileno())) or now.st_size < file.tell()


def follow(chunks: Iterable[bytes], name: str, reading: Reading, window: int, say: Callable[[str], None]) -> int:
    """Monitor a log until it ends or the user interrupts, and return the exit code. `emit` receives each output line.

    Raises UsageError for a log without message ids, and EnvironmentProblem for an unknown format.
    """
    follower = _Follower(name, reading, window, say)
    try:
        for lines in _lines(chunks, name):
            follower.take(lines)
    except KeyboardInterrupt:
        return follower.verdict([f"stopped after line {follower.line:,}"])
    follower.finish()
    return follower.verdict([])


def _lines(chunks: Iterable[bytes], name: str) -> Iterator[list[Line]]:
    buffer, decoder, head = LineBuffer(), None, b""
    for chunk in chunks:
        if decoder is None:
            head = chunk = head + chunk
            if len(head) < 4:
                continue
            if head.startswith((GZIP, MAGIC)):
                raise UsageError(f"{name}: --follow reads lines of text; audit gzip and Parquet files without it")
            decoder = io.IncrementalNewlineDecoder(codecs.getincrementaldecoder(encoding_of(head))(WINDOWS_BYTES), True)
        yield list(numbered(*buffer.add(decoder.decode(chunk))))
    yield list(numbered(*buffer.add("\n")))


class _Follower:
    """Feeds the events of parsed lines to monitors. Until the log has a delivery, receipts count as deliveries."""

    def __init__(self, name: str, reading: Reading, window: int, say: Callable[[str], None]) -> None:
        self.name, self.reading, self.window, self.say = name, reading, window, say
        self.form = Form(SHIVIZ, replace(STANDARD, words=reading.words), parser=reading.parser)
        if reading.parser and (
            r"\n" in reading.parser[0] or "(?P<message>" not in reading.parser[0] or reading.parser[1]
        ):
            raise UsageError(
                "--follow needs a --parser for one line, with (?<kind>...) and (?<message>...), and no --delimiter"
            )
        self.account = Account(Log(Path(name), 0, self.form, name))
        self.sample: list[Line] = []
        self.unread: list[Line] = []
        self.monitors: dict[str, dict[int, Monitor]] = {}
        self.judged = RECEIVE
        self.takers: dict[int, set[str]] = {RECEIVE: set(), DELIVER: set()}
        self.line = self.violations = self.problems = self.deliveries = 0
        self.read_at: deque[tuple[float, int]] = deque()

    def take(self, lines: list[Line]) -> None:
        self.unread += lines
        if lines:
            self.line = lines[-1][0]
            self.read_at.append((time.monotonic(), self.line))
            if self.reading.parser or self._learn_form(lines):
                self._judge_unread()
        while not lines and self.read_at and self.read_at[0][0] < time.monotonic() - PATIENCE:
            self._give_up(self.read_at.popleft()[1])
        if len(self.read_at) > SAMPLED:
            self.read_at.popleft()

    def _learn_form(self, lines: list[Line]) -> bool:
        """Detect the format and fields again while the sample is small; return whether messages can be parsed yet."""
        is_known = self.form.format != SHIVIZ and not self.form.layout.missing and not self.form.shape
        if is_known and len(self.sample) >= (SAMPLED // 10 if self.deliveries else SAMPLED):
            return True
        self.sample += [(number, line[:LONGEST_MATCHED]) for number, line in lines]
        reading = replace(self.reading, format=self.form.format) if is_known and self.deliveries else self.reading
        self.form = form_of_lines(self.sample, reading, self.name) or self.form
        self.account.log = replace(self.account.log, form=self.form)
        if (self.form.shape or self.form.layout.seen("clock")) and len(self.sample) > 2:
            raise UsageError(
                f"{self.name}: --follow needs message ids, and clocks have none; name them with --parser or --field"
            )
        is_known = self.form.format != SHIVIZ and not self.form.layout.missing and not self.form.shape
        if not is_known and len(self.sample) >= SAMPLED:
            raise EnvironmentProblem(f"{self.name}: no message in {self.line:,} lines; give --field or --parser")
        return is_known

    def _matches(self, expression: str) -> Iterator[Entry]:
        for number, line in self.unread:
            found = re.search(expression, line, re.ASCII) if len(line) <= LONGEST_MATCHED else None
            yield number, record_of(found.groupdict()) if found else skipped(line, self.reading.words)

    def _judge_unread(self) -> None:
        entries = self._matches(self.form.parser[0]) if self.form.parser else self.form.entries(self.unread)
        table = table_of(entries, self.form.layout, 0, self.name)
        self.unread = []
        self.account.add(table)
        self.account.executions.clear()
        if self.judged == RECEIVE and DELIVER in table["kind"].to_pylist():
            if self.violations:
                self.say(f"{self.name}: the log has deliveries too, so the receipts above violate nothing")
            self.judged, self.violations, self.deliveries = DELIVER, 0, 0
        columns = (table[name].to_pylist() for name in ("execution", "text", *Event._fields))
        for execution, text, *fields in zip(*columns, strict=True):
            event = Event(*fields)
            if event.kind == BROKEN:
                self._tell([Finding(False, event.line, text)])
            elif event.kind in (SEND, DELIVER, RECEIVE):
                self._judge(execution, event)
            elif event.kind == UNCLEAR and event.message in self._monitors(execution)[DELIVER].by_id:
                self._tell([Finding(False, event.line, f"no known word says what happens to {event.name}")])

    def _monitors(self, execution: str) -> dict[int, Monitor]:
        found = self.monitors.pop(execution, None) or {
            DELIVER: Monitor(self.window),
            RECEIVE: Monitor(self.window, "received"),
        }
        self.monitors[execution] = found
        if len(self.monitors) > MOST_EXECUTIONS:
            oldest = self.monitors.pop(next(iter(self.monitors)))[self.judged]
            self._tell(oldest.give_up(self.line))
            if oldest.due:
                self._tell([Finding(False, self.line, f"over {MOST_EXECUTIONS} executions at once; one is forgotten")])
        return found

    def _judge(self, execution: str, event: Event) -> None:
        if event.kind != SEND and len(self.takers[event.kind]) < self.window:
            self.takers[event.kind].add(event.process)
        for kind, monitor in self._monitors(execution).items():
            if event.kind in (SEND, kind) and kind in (DELIVER, self.judged):
                before, findings = monitor.deliveries, list(monitor.take(event))
                if kind == self.judged:
                    self.deliveries += monitor.deliveries - before
                    self._tell(findings)

    def _give_up(self, line: int) -> None:
        for monitors in self.monitors.values():
            self._tell(monitors[self.judged].give_up(line))

    def _tell(self, findings: Iterable[Finding]) -> None:
        for is_violation, line, text in findings:
            self.violations += is_violation
            self.problems += not is_violation
            if is_violation or self.problems <= MOST_PROBLEMS_SHOWN:
                self.say(f"{self.name}:{line}: {'violation' if is_violation else 'not judged'}: {text}")

    def finish(self) -> None:
        if self.unread and self.form.format != SHIVIZ:
            self._judge_unread()
        self._give_up(self.line)

    def verdict(self, doubts: list[str]) -> int:
        doubts += self.account.doubts()
        if self.problems:
            doubts.append(f"{counted(self.problems, 'line')} could not be judged")
        if self.judged == DELIVER and (silent := self.takers[RECEIVE] - self.takers[DELIVER]):
            doubts.append(f"{short(min(silent))} logs only receipts; if they are its deliveries, give --deliver WORD")
        if not self.deliveries:
            doubts.append("no message with both its send and a delivery was found; give --field or --parser")
        elif len(self.account.processes) < 2:
            doubts.append(ONE_PROCESS)
        deliveries = counted(self.deliveries, "delivery", "deliveries")
        if self.violations:
            self.say("; ".join([f"violated: {self.violations:,} of {deliveries} came too early", *doubts]))
            return VIOLATED
        self.say("; ".join([f"{'incomplete' if doubts else 'holds'}: no violation in {deliveries}", *doubts]))
        return INCOMPLETE if doubts else HOLDS
