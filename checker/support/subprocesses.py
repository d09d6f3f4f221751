"""The one way to start another program: with a deadline, and so that it never outlives precede.

A child gets a process group of its own, so a terminal's Ctrl-C does not reach it, and it is killed with all that it has
started: `java` may be a script that starts Java.

A precede that is killed with SIGKILL cannot clean up. So each child has a *guard process*: a shell that waits for the
end of a pipe from this process, and then kills the group. Linux's PR_SET_PDEATHSIG would not do: it reaches no
grandchild, and fires as soon as the thread that started the child ends. A system without `/bin/sh`, such as Windows,
has no guards.
"""

import os
import signal
import subprocess
import sys
import time
from collections.abc import Sequence
from contextlib import suppress
from subprocess import DEVNULL, PIPE, CompletedProcess, TimeoutExpired
from typing import Any, NamedTuple

from .portable import current_memory, max_rss_to_bytes, refuse_in_browser

__all__ = [
    "DEVNULL",
    "PIPE",
    "CompletedProcess",
    "ManagedProcess",
    "TimeoutExpired",
    "Usage",
    "kill_process_group",
    "run_measured",
    "run_process",
    "wait_measuring_memory",
]

GUARD_COMMAND = ("/bin/sh", "-c", 'read group || exit; read nothing; kill -s KILL -- "-$group"')
"""Reads the number of a process group, and kills that group when its input ends."""
MEMORY_SAMPLE_SECONDS = 0.02


class _Guard:
    """A shell that kills a process group when this process ends. Raises OSError if it cannot be started."""

    def __init__(self) -> None:
        self._shell = subprocess.Popen(
            GUARD_COMMAND, bufsize=0, stdin=PIPE, stdout=DEVNULL, stderr=DEVNULL, env={}, start_new_session=True
        )
        assert self._shell.stdin is not None
        self.pipe = self._shell.stdin
        _guards.add(self)

    def watch(self, group: int) -> None:
        with suppress(OSError):  # somebody has killed the shell
            self.pipe.write(b"%d\n" % group)

    def dismiss(self) -> None:
        self._shell.kill()
        self._shell.wait()
        self.pipe.close()
        _guards.discard(self)


_guards: set[_Guard] = set()


def _close_inherited_pipes() -> None:
    """In a forked copy of this process: close the guards' pipes, which would else stay open as long as the copy."""
    for guard in _guards:
        guard.pipe.close()


if hasattr(os, "register_at_fork"):
    os.register_at_fork(after_in_child=_close_inherited_pipes)


class ManagedProcess(subprocess.Popen[Any]):
    """A `Popen` that is killed, with its descendants, by `close`, at the end of a `with` block, or with this process.

    `options` are those of Popen; standard input is empty by default. Raises OSError if the command cannot be started.
    """

    def __init__(self, command: Sequence[str], **options: Any) -> None:
        refuse_in_browser("other processes")
        options.setdefault("stdin", DEVNULL)
        if sys.platform == "win32":
            options["creationflags"] = subprocess.CREATE_NEW_PROCESS_GROUP
        else:
            options["start_new_session"] = True
        self._owner = os.getpid()
        self._is_stopped = False
        self._guard: _Guard | None = None
        with suppress(OSError):  # it starts first, so that the child is unguarded only for a moment
            self._guard = _Guard() if hasattr(os, "killpg") else None
        try:
            super().__init__(command, **options)
        except BaseException:
            self._dismiss_guard()
            raise
        if self._guard:
            self._guard.watch(self.pid)

    def __exit__(self, *raised: object) -> None:
        self.close()

    def signal_group(self, number: int) -> None:
        """Send a signal to the process and its descendants; without process groups, end the process."""
        with suppress(OSError):
            if hasattr(os, "killpg"):
                os.killpg(self.pid, number)
            else:
                self.terminate()

    def stop(self) -> None:
        """Kill the process and its descendants, and wait for it. What it has written can still be read."""
        if self._is_stopped or os.getpid() != self._owner:  # a forked copy of precede leaves it to the original
            return
        kill_process_group(self)
        self.wait()
        self._dismiss_guard()
        self._is_stopped = True

    def close(self) -> None:
        """`stop` the process, and close the pipes to it."""
        self.stop()
        for pipe in (self.stdin, self.stdout, self.stderr):
            if pipe is not None:
                with suppress(OSError):  # closing flushes unsent data
                    pipe.close()

    def _dismiss_guard(self) -> None:
        if self._guard:
            self._guard.dismiss()


def kill_process_group(child: subprocess.Popen[Any]) -> None:
    """Kill a child that is a session leader, with its descendants; without process groups, only the child."""
    with suppress(ProcessLookupError, PermissionError):
        if hasattr(os, "killpg"):
            os.killpg(child.pid, signal.SIGKILL)
        else:
            child.kill()


def run_process(
    command: Sequence[str], seconds: float | None, input: str | bytes | None = None, **options: Any
) -> CompletedProcess[Any]:
    """Run a command to its end, and return its exit code and what it has printed.

    `options` are those of Popen; `stdout` and `stderr` are captured by default. Raises TimeoutExpired after `seconds`,
    and OSError if the command cannot be started. However the call ends, the command and its descendants are gone.
    """
    defaults = {"stdin": DEVNULL if input is None else PIPE, "stdout": PIPE, "stderr": PIPE}
    with ManagedProcess(command, **defaults | options) as process:
        output, errors = process.communicate(input, seconds)
    return CompletedProcess(command, process.returncode, output, errors)


class Usage(NamedTuple):
    """How a child process ended, its wall-clock seconds and its largest resident size in bytes."""

    exit_code: int
    seconds: float
    peak_memory_bytes: int


def run_measured(command: Sequence[str], **options: Any) -> Usage:
    """Run a command with the `options` of Popen, and measure it. It is killed if the wait is interrupted."""
    started = time.perf_counter()
    with ManagedProcess(command, **options) as process:
        peak = wait_measuring_memory(process)
        return Usage(process.returncode, time.perf_counter() - started, peak)


def wait_measuring_memory(child: subprocess.Popen[Any]) -> int:
    """Wait until a child ends, and return its largest resident size in bytes; without `wait4` it is sampled."""
    if hasattr(os, "wait4"):
        _, status, usage = os.wait4(child.pid, 0)
        child.returncode = os.waitstatus_to_exitcode(status)
        return max_rss_to_bytes(usage.ru_maxrss)
    peak = 0
    while child.returncode is None:
        peak = max(peak, current_memory(child.pid))
        with suppress(TimeoutExpired):
            child.wait(MEMORY_SAMPLE_SECONDS)
    return peak
