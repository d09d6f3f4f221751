"""Runs a user's code in a child process, so that this code cannot decide the exit code.

A model may call `os._exit(0)` or crash Python, and the same process could then not report that the check is unfinished.
So the command forks before it loads a user's file. The parent only waits and forwards signals. It exits with the code
that the child reports through a pipe; a child that reports none did not finish.

After Ctrl-C or the time limit, the parent pings the child. It kills a child that does not answer, because that child is
stuck in native code, such as `max(itertools.repeat(0))`. A *ping* is the signal SIGUSR1, whose handler in the child
writes to the pipe. The parent is the last resort when `support/signals.py` fails, so it handles its own signals.
"""

import os
import signal
import sys
import time
from collections.abc import Callable
from contextlib import suppress
from os import _exit  # the original, also after `_intercept_exits`
from pathlib import Path
from typing import Any, NoReturn

import click

from precede.checker.support.errors import ModelError
from precede.checker.support.portable import can_fork, die_with_parent
from precede.checker.support.progress import CLEAR
from precede.checker.support.signals import available_signals, keep_polling_after_fork

FORWARDED_SIGNALS = available_signals("SIGINT", "SIGTERM", "SIGHUP")
CRASH_SIGNALS = available_signals("SIGSEGV", "SIGABRT", "SIGBUS", "SIGFPE", "SIGILL", "SIGSYS", "SIGTRAP")
"""Signals that mean that a process has crashed."""

PING_TIMEOUT = 10.0
"""Seconds from Ctrl-C to the first ping, and from a ping to its deadline."""
PING_TIMEOUT_AFTER_LIMIT = 30.0
"""The same after the time limit. It is longer, because a child that compiles kernels cannot answer either."""
LONG_WAIT = 1e6
"""Seconds to wait while no ping is due: `sigtimedwait` needs a finite time."""
ALIVE, CODE = b"a", b"c"
"""The child's messages: the answer to a ping, and the prefix of its one-byte exit code."""

after_crash: list[Callable[[], None]] = []
"""Callbacks to run after the report of a child that did not finish."""

_status_pipes: dict[int, int] = {}
"""The pipe to the parent, under the process id of the child. Workers that the child forks inherit this entry."""


def fork_supervised(file: Path) -> None:
    """Fork before the user's `file` is run. Only the child returns.

    On systems without `fork` or `sigwaitinfo`, or if other threads are running, it can only `_intercept_exits`.
    """
    if not can_fork() or not hasattr(signal, "sigwaitinfo"):
        _intercept_exits(file)
        return
    for stream in (sys.stdout, sys.stderr):
        if stream is not None:
            stream.flush()
    parent = os.getpid()
    child_handler = signal.signal(signal.SIGCHLD, signal.SIG_DFL)  # if it were ignored, no end would be noticed
    mask = signal.pthread_sigmask(signal.SIG_BLOCK, (*FORWARDED_SIGNALS, signal.SIGCHLD))
    reader, writer = os.pipe()
    with keep_polling_after_fork():
        child = os.fork()
    if child:
        os.close(writer)
        _exit_like_child(Child(child, reader), file)
    os.close(reader)
    _status_pipes[os.getpid()] = writer
    die_with_parent(parent)
    signal.signal(signal.SIGCHLD, child_handler)
    signal.signal(signal.SIGUSR1, lambda *_: _send(ALIVE))
    signal.pthread_sigmask(signal.SIG_SETMASK, mask)


def _intercept_exits(file: Path) -> None:
    """Without a parent, report the calls of `os` that end Python at once. A crash keeps its exit code, never 0."""
    command = os.getpid()

    def intercept(name: str, describe: Callable[..., str]) -> None:
        original = getattr(os, name)

        def report(*arguments: Any, **options: Any) -> Any:
            if os.getpid() == command:
                _fail_unfinished(file, describe(*arguments, **options))
            return original(*arguments, **options)

        setattr(os, name, report)

    intercept("_exit", lambda status: f"exit status {status}")
    for name in ("execv", "execve"):  # the other functions of this family call these
        intercept(name, lambda *_, **__: "a call of os.exec")


def report_exit_code(code: int) -> None:
    """Tell the parent that the command has finished with this exit code."""
    _send(CODE + bytes([code]))


def _send(message: bytes) -> None:
    """Write to the parent, but only in the supervised child itself."""
    if os.getpid() in _status_pipes:
        os.write(_status_pipes[os.getpid()], message)


class Child:
    """The parent's handle on the child process."""

    def __init__(self, process: int, reader: int) -> None:
        """`process` is the id of the child, and `reader` the pipe on which it sends `ALIVE` and `CODE`."""
        self.process = process
        self.is_stuck = False
        """Whether the child was killed because it did not answer a ping."""
        self._reader = reader
        self._received = b""
        self._received_at_ping: int | None = None  # how many bytes the child had sent before the last ping
        os.set_blocking(reader, False)  # a process that the child has left behind may keep the pipe open

    def receive(self) -> bytes:
        """Return all bytes that the child has sent so far."""
        with suppress(BlockingIOError):
            while more := os.read(self._reader, 4096):
                self._received += more
        return self._received

    def wait(self) -> int:
        """Forward signals until the child ends, and return its wait status."""
        limit = _get_time_limit()
        timeout = PING_TIMEOUT_AFTER_LIMIT
        ping_at = None if limit is None else time.monotonic() + limit + timeout
        while True:
            left = LONG_WAIT if ping_at is None else max(0.0, ping_at - time.monotonic())
            arrived = signal.sigtimedwait((*FORWARDED_SIGNALS, signal.SIGCHLD), left)
            if arrived is None:
                self._ping_or_kill()
                ping_at = time.monotonic() + timeout
            elif arrived.si_signo == signal.SIGCHLD:
                process, status = os.waitpid(self.process, os.WNOHANG)
                if process:
                    return status
            else:
                if arrived.si_code <= 0:  # sent by `kill`, to us alone; a terminal's Ctrl-C reaches the child too
                    os.kill(self.process, arrived.si_signo)
                timeout = PING_TIMEOUT
                ping_at = time.monotonic() + timeout

    def _ping_or_kill(self) -> None:
        """Ping the child, or kill it if it has not answered the last ping."""
        received = len(self.receive())
        self.is_stuck = received == self._received_at_ping
        self._received_at_ping = received
        os.kill(self.process, signal.SIGKILL if self.is_stuck else signal.SIGUSR1)


def _get_time_limit() -> float | None:
    context = click.get_current_context(silent=True)
    limit = context.params.get("time_limit") if context else None
    return limit if isinstance(limit, float) else None


def _exit_like_child(child: Child, file: Path) -> NoReturn:
    """Wait for the child, and exit with its code or signal; report a child that did not finish."""
    status = child.wait()
    _, has_finished, reported = child.receive().partition(CODE)
    if has_finished:
        os._exit(reported[0])
    if child.is_stuck:
        _fail(f"{file}: a call of native code did not return, and could only be ended together with the command")
    if os.WIFSIGNALED(status) and os.WTERMSIG(status) not in CRASH_SIGNALS:
        _clean_up()
        _die_by_signal(os.WTERMSIG(status))
    code = os.waitstatus_to_exitcode(status)  # negative for a signal
    how = f"signal {signal.Signals(-code).name}" if code < 0 else f"exit status {code}"
    _fail_unfinished(file, how)


def _fail_unfinished(file: Path, how: str) -> NoReturn:
    _fail(
        f"{file}: Python ended with {how} before the command was done; a model or a property must neither exit nor "
        "crash Python"
    )


def _fail(line: str) -> NoReturn:
    with suppress(OSError, AttributeError):  # standard error may be closed
        sys.stderr.write(f"{CLEAR if sys.stderr.isatty() else ''}precede: {line}\n")
        sys.stderr.flush()
    _clean_up()
    _exit(ModelError.exit_code)


def _clean_up() -> None:
    for callback in after_crash:
        callback()


def _die_by_signal(number: int) -> NoReturn:
    """End by the signal that ended the child."""
    with suppress(OSError):  # the action of SIGKILL cannot be set, and needs not be
        signal.signal(number, signal.SIG_DFL)
    signal.pthread_sigmask(signal.SIG_UNBLOCK, (number,))
    os.kill(os.getpid(), number)
    os._exit(128 + number)
