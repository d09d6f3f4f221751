"""Runs one program instance as a subprocess, with non-blocking pipes and a timeout for replies."""

import os
import re
import signal
import time
import weakref
from collections.abc import Collection, Iterator, Sequence
from contextlib import suppress

from precede.checker.core.external import excerpt
from precede.checker.support import portable
from precede.checker.support.errors import SpecificationError
from precede.checker.support.subprocesses import PIPE, ManagedProcess, TimeoutExpired
from .control import BULK_VARIABLE, CLOCK, MAX_REMARKS, NOTE, REMARK_PREFIX, WARNING, build_environment
from .protocol import ProtocolViolation, require_short

STDERR_TAIL_BYTES = 8192
"""The number of bytes kept from the end of standard error."""
READ_BYTES = 1 << 16
POLL_SECONDS = 0.05
MAX_STARTUP_RENEWALS = 5
"""How often the timeout for the first reply is renewed while the program is busy, perhaps compiling itself."""
_ERROR_LINE = re.compile(rb"(?i)(?!\s).*(error|exception|panic)")
"""An unindented line that names an error. In the stack traces of most languages, the last of these is the cause."""
_CLOCK_REMARK = REMARK_PREFIX + CLOCK.encode()


class ProgramExited(ProtocolViolation):
    """The program exited, or closed its output, before it had replied."""

    quotes_stderr = False
    """Whether `advice` quotes what the program last wrote to standard error."""


class ReplyTimeout(ProtocolViolation):
    """The program did not reply in time."""


class ClockLine(bytes):
    """A reply for which the program has read the clock."""

    __slots__ = ()


class ChildProcess:
    """A running instance of the program. `lines` are its output lines that have not been consumed yet.

    Its clock and random numbers are controlled where that is possible, and `remarks` says how far (see `control`).
    It is killed, with its descendants, by `close`, when this object is garbage-collected, or when precede ends.
    """

    def __init__(
        self, words: Sequence[str], answer_limit: float, remarks: set[str] | None = None, bulk: str = "off"
    ) -> None:
        """Start the command `words`, without a shell. Raises SpecificationError if it cannot be started.

        Unless `bulk` is "off", the injected code may hold output back until the program has answered all it has read.
        """
        (its_input, self._input), (self._output, its_output) = os.pipe(), os.pipe()
        # By these inodes, the injected code tells the program from other processes that inherit its environment.
        environment = build_environment(f"{os.fstat(its_input).st_ino} {os.fstat(its_output).st_ino}")
        environment[BULK_VARIABLE] = bulk
        try:
            process = ManagedProcess(words, bufsize=0, stdin=its_input, stdout=its_output, stderr=PIPE, env=environment)
        except (OSError, ValueError) as error:
            _close_all(self._input, self._output)
            raise SpecificationError(
                f"--program: cannot start {words[0]!r}: {getattr(error, 'strerror', error)}; give the whole command, "
                'such as "python3 node.py" or "./node" (no shell reads it)'
            ) from None
        finally:
            _close_all(its_input, its_output)
        assert process.stderr
        self._process, self._errors, self._timeout = process, process.stderr.fileno(), answer_limit
        self.close = weakref.finalize(self, _kill, process, self._input, self._output)
        for descriptor in (self._input, self._output, self._errors):
            os.set_blocking(descriptor, False)
        self.readable = [self._output, self._errors]  # as long as they are open
        self._unwritten = bytearray()
        # What the program has printed.
        self.lines: list[bytes] = []
        self.remarks = set() if remarks is None else remarks
        self._unfinished_line = self._stderr_tail = b""
        self._has_read_clock = False  # for the reply that comes next
        # The timeout.
        self._silent_since: float | None = None  # when a due reply was first found missing
        self._renewals = MAX_STARTUP_RENEWALS

    @property
    def writable(self) -> list[int]:
        """The descriptor of the input pipe if data is queued for it, as a list for polling."""
        return [self._input] if self._unwritten else []

    def write(self, data: bytes) -> None:
        """Queue `data`, and write as much of the queue as the pipe takes now. `write(b"")` does only the latter."""
        self._unwritten += data
        if self._unwritten:
            try:
                del self._unwritten[: os.write(self._input, self._unwritten)]
            except BlockingIOError:
                pass
            except OSError:  # the program no longer reads; `require_alive` reports it
                self._unwritten.clear()

    def read(self) -> bool:
        """Add what the program has printed to `lines`, without empty lines. Returns whether there is a new line."""
        self._read_stderr()
        data = self._unfinished_line + self._read(self._output).replace(b"\r", b"")
        *lines, self._unfinished_line = data.split(b"\n")
        count = len(self.lines)
        has_remarks = self._has_read_clock or REMARK_PREFIX in data
        self.lines += self._take_remarks(lines) if has_remarks else filter(None, lines)
        if len(self.lines) > count:
            self._silent_since, self._renewals = None, 0
        return len(self.lines) > count

    def require_alive(self) -> None:
        """Raise `ProtocolViolation` if no reply can be expected any more. Call this when `read` misses a due reply."""
        require_short(self._unfinished_line)
        now = time.monotonic()
        self._silent_since = self._silent_since or now
        is_late = now - self._silent_since > self._timeout
        if self._output not in self.readable or (is_late and self._process.poll() is not None):
            raise self._explain_exit()
        if is_late and self._renewals and (self._is_computing() or self._has_output()):
            self._silent_since, self._renewals = None, self._renewals - 1
        elif is_late:
            advice = "answer every input with one line and flush it, or allow more time with --answer-limit"
            if self._unfinished_line:
                advice = f"it printed '{excerpt(self._unfinished_line)}' without ending the line"
            raise ReplyTimeout(f"gave no answer in {self._timeout:g} s", advice)

    def request(self, line: bytes) -> bytes:
        """Write one input line and wait for the reply. Raises `ProtocolViolation`."""
        self.write(line + b"\n")
        while not self.lines:
            portable.wait_for_pipes(self.readable, self.writable, POLL_SECONDS)
            self.write(b"")
            if not self.read():
                self.require_alive()
        return self.lines.pop(0)

    def _take_remarks(self, lines: list[bytes]) -> Iterator[bytes]:
        """Note the remarks among `lines`, and yield the replies."""
        for line in filter(None, lines):
            if line.startswith(REMARK_PREFIX):
                remark = CLOCK if line == _CLOCK_REMARK else excerpt(line[len(REMARK_PREFIX) :], 300)
                self._has_read_clock |= remark == CLOCK
                if len(self.remarks) < MAX_REMARKS or not remark.startswith((NOTE, WARNING)):
                    self.remarks.add(remark)
            else:
                yield ClockLine(line) if self._has_read_clock else line
                self._has_read_clock = False

    def _is_computing(self) -> bool:
        """Return whether the program, or a process that it started, uses the processor during a fifth of a second."""
        import psutil

        try:
            root = psutil.Process(self._process.pid)
            family = [root, *root.children(recursive=True)]
            before = [each.cpu_times() for each in family]
            time.sleep(0.2)
            return before != [each.cpu_times() for each in family] or root.status() == psutil.STATUS_RUNNING
        except psutil.Error:  # one of them has just ended
            return True

    def _has_output(self) -> bool:
        self._unfinished_line += (data := self._read(self._output).replace(b"\r", b""))
        return bool(data)

    def _read(self, descriptor: int) -> bytes:
        if descriptor not in self.readable:
            return b""
        try:
            data = os.read(descriptor, READ_BYTES)
        except BlockingIOError:
            return b""
        if not data:
            self.readable.remove(descriptor)
        return data

    def _read_stderr(self) -> None:
        if data := self._read(self._errors):
            self._stderr_tail = (self._stderr_tail + data)[-STDERR_TAIL_BYTES:]

    def _explain_exit(self) -> ProgramExited:
        advice = "it must go on answering until its input ends"
        try:
            code = self._process.wait(self._timeout)
        except TimeoutExpired:
            return ProgramExited("closed its standard output", advice)
        how = f"exit code {code}"
        with suppress(ValueError):
            how = f"signal {signal.Signals(-code).name}"
        self._read_stderr()
        lines = [line for line in self._stderr_tail.splitlines() if line.strip()]
        causes = list(filter(_ERROR_LINE.match, lines)) or lines
        if causes:
            advice = f"its standard error says '{excerpt(causes[-1], 200)}'"
        exited = ProgramExited(f"ended ({how})", advice)
        exited.quotes_stderr = bool(causes)
        return exited


def wait_for_any(children: Collection[ChildProcess]) -> None:
    """Wait briefly until one of these instances has output, or room for its queued input."""
    readable = [pipe for child in children for pipe in child.readable]
    portable.wait_for_pipes(readable, [pipe for child in children for pipe in child.writable], POLL_SECONDS)


def _kill(process: ManagedProcess, *pipes: int) -> None:
    process.close()
    _close_all(*pipes)


def _close_all(*descriptors: int) -> None:
    for descriptor in descriptors:
        os.close(descriptor)
