"""Runs TLC as a shell would: in the current folder, with our standard input and error, and with our signals.

Only its standard output passes through precede, byte for byte and at once. A copy of it is parsed.
"""

import os
import sys
import threading
import time
from collections.abc import Iterator, Sequence
from contextlib import ExitStack, suppress

from precede.checker.support.java_choice import choose_locale
from precede.checker.support.signals import relay_signals
from precede.checker.support.stop_reason import INTERRUPTED
from precede.checker.support.subprocesses import PIPE, ManagedProcess
from .output import MESSAGE_START
from .plain_output import PlainReader
from .process import POLL_SECONDS, ExitStatus, TlcProcess

CHUNK_BYTES = 2**16
SIGNAL_OFFSET = 128
"""A shell reports a program that a signal has killed with this exit code plus the signal's number."""


class RelayedTlc:
    """Starts Java with `command`. `wait` must be called. Raises OSError if Java cannot be started."""

    def __init__(self, command: Sequence[str]) -> None:
        self._process = TlcProcess(None, None)
        self._process.output.max_printed = 0
        self._java = ManagedProcess(command, env=os.environ | choose_locale(), stdin=None, stdout=PIPE, bufsize=0)
        self._while_running = ExitStack()
        self._while_running.enter_context(self._java)
        self._while_running.enter_context(relay_signals(self._pass_signal))
        self._reader = threading.Thread(target=self._parse_output, daemon=True)
        self._reader.start()
        self._has_ended = False

    def wait(self) -> TlcProcess:
        """Return the run once it has ended. Its exit code is the one that a shell would report."""
        if self._has_ended:
            return self._process
        with self._while_running:
            while self._reader.is_alive():
                self._reader.join(POLL_SECONDS)
            code = self._java.wait()
            self._process.exit_status = ExitStatus(code if code >= 0 else SIGNAL_OFFSET - code, "")
            self._process.seconds, self._has_ended = time.monotonic() - self._process.started, True
        return self._process

    def _pass_signal(self, number: int) -> None:
        self._process.stopped = INTERRUPTED
        self._java.signal_group(number)

    def _parse_output(self) -> None:
        output = self._process.output
        plain, has_markers = PlainReader(output), False
        for line in self._relay_lines():
            try:
                has_markers = has_markers or bool(MESSAGE_START.match(line))
                if has_markers:
                    output.feed(f"{line}\n")
                else:
                    plain.feed(line)
            except Exception as error:  # the rest must still be passed on
                output.unreadable = output.unreadable or f"{type(error).__name__}: {error}"

    def _relay_lines(self) -> Iterator[str]:
        """Copy Java's output to ours, and yield its lines. The last is empty, which ends any message."""
        assert self._java.stdout is not None
        unfinished = bytearray()
        while chunk := self._java.stdout.read(CHUNK_BYTES):
            _write_output(chunk)
            unfinished += chunk
            if b"\n" in chunk:
                *lines, unfinished = unfinished.split(b"\n")
                yield from (line.decode(errors="replace").removesuffix("\r") for line in lines)
        yield from (unfinished.decode(errors="replace"), "")


def _write_output(chunk: bytes) -> None:
    """Like Java, go on if standard output is closed or full. No buffer keeps the bytes, to fail again at the exit."""
    with suppress(OSError):
        while chunk and sys.__stdout__:
            chunk = chunk[os.write(sys.__stdout__.fileno(), chunk) :]
