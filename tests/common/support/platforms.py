"""Marks for the tests that need more than every system has, and a pytest plugin that skips such tests elsewhere."""

import io
import locale
import os
import shlex
import signal
import sys
from collections.abc import Generator
from pathlib import Path

import pytest

needs_linux = pytest.mark.skipif(sys.platform != "linux", reason="needs Linux")
needs_posix = pytest.mark.skipif(os.name != "posix", reason="needs POSIX signals, files or a POSIX shell")

TESTS = Path(__file__).parents[2]
SIGHUP, SIGKILL = (getattr(signal, name, None) for name in ("SIGHUP", "SIGKILL"))
"""For the parameters of a test that `needs_posix`: its file is imported on Windows too."""
PLATFORM_MODULES = ("fcntl", "llvmlite", "numba", "pty", "pwd", "resource", "termios", "uvloop")
"""Modules that Windows or an Intel Mac may lack."""
LINUX_PATHS = ("/proc/", "/sys/", "/dev/full")
NO_PRIVILEGE = 1314
"""The error of Windows for a symbolic link outside developer mode."""


def use_utf_8() -> None:
    """Let files and pipes without a stated encoding be UTF-8, here and in child processes, as on other systems."""
    os.environ["PYTHONUTF8"] = "1"
    io.text_encoding = lambda encoding, stacklevel=2: encoding or "utf-8"
    locale.getencoding = lambda: "utf-8"


def refuse_symbolic_links() -> None:
    """Behave like Windows outside developer mode. Wine only pretends to make a link."""

    def refuse(*_: object, **__: object) -> None:
        raise OSError(None, "no privilege for a symbolic link", None, NO_PRIVILEGE)

    os.symlink = refuse


def split_command(line: str) -> list[str]:
    """Split a command that precede has printed. On Windows, a backslash is a part of a path."""
    return shlex.split(line.replace("\\", "\\\\") if os.name == "nt" else line)


def write_shell_script(file: Path, commands: str) -> None:
    """Write a program that stands in for another. Skips the test where there is no POSIX shell."""
    if os.name != "posix":
        pytest.skip("needs a POSIX shell")
    file.write_text(f"#!/bin/sh\n{commands}\n")
    file.chmod(0o755)


def find_missing_facility(raised: pytest.ExceptionInfo[BaseException]) -> str | None:
    """Return what a test has asked of the system in vain. What precede itself asks for does not count, except Spark."""
    error = raised.value
    if "run precede in WSL" in str(error):
        return "Spark"
    paths = (Path(entry.path) for entry in reversed(raised.traceback))
    ours = (path for path in paths if TESTS.parent in path.parents and "site-packages" not in path.parts)
    if (innermost := next(ours, None)) and TESTS not in innermost.parents:
        return None
    if isinstance(error, AttributeError) and any(error.obj is module for module in (os, signal)):
        return f"{error.obj.__name__}.{error.name}"
    if isinstance(error, ModuleNotFoundError) and error.name in PLATFORM_MODULES:
        return error.name
    if isinstance(error, FileNotFoundError) and str(error.filename).replace("\\", "/").startswith(LINUX_PATHS):
        return str(error.filename)
    return "symbolic links" if getattr(error, "winerror", None) == NO_PRIVILEGE else None


@pytest.hookimpl(wrapper=True)
def pytest_runtest_makereport(
    item: pytest.Item, call: pytest.CallInfo[None]
) -> Generator[None, pytest.TestReport, pytest.TestReport]:
    """On other systems than Linux, skip a test that has failed for want of a facility."""
    report = yield
    if sys.platform != "linux" and report.failed and call.excinfo and (need := find_missing_facility(call.excinfo)):
        report.outcome = "skipped"
        report.longrepr = str(item.path), (item.location[1] or 0) + 1, f"Skipped: needs {need}, which this system lacks"
    return report
