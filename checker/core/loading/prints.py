"""Keeps what user code prints away from standard output, which is reserved for the result.

A file that is loaded, or a property, prints to standard error. A search calls a model thousands of times, and in no
order that a run has, so what those calls print is held back. So are their log records and their warnings.
"""

import logging
import sys
import warnings
from collections.abc import Iterator
from contextlib import AbstractContextManager, contextmanager
from contextvars import ContextVar
from io import StringIO
from threading import get_ident
from typing import Any

from precede.checker.imports.scope import user_code_lock

DEBUGGER_MODULES = ("pdb", "cmd", "bdb")
"""Their output is never held back, so that `breakpoint()` works in a model."""
_shows_all_prints = ContextVar("shows_all_prints", default=False)
_collected_prints: ContextVar[dict[str, StringIO] | None] = ContextVar("collected_prints", default=None)
"""Within `collect_prints`: the output of the first call of each method, by its name."""


class _ThreadStdout:
    """Stands in for `sys.stdout`: it is standard error in the `thread` that runs user code, and `stream` in others."""

    thread: int | None = None
    stream: Any = None
    held: StringIO | None = None
    """If given, it gets the text of `thread` in place of standard error."""

    def __getattr__(self, name: str) -> Any:
        stream = sys.stderr if get_ident() == self.thread else self.stream
        is_held = self.held is not None and name == "write" and get_ident() == self.thread
        if is_held and sys._getframe(1).f_globals.get("__name__") not in DEBUGGER_MODULES:
            stream = self.held
        return getattr(StringIO() if stream is None else stream, name)


_stdout = _ThreadStdout()
"""The only instance. It is never freed, since `print` in another thread may still be using it."""


def _find_held_output() -> StringIO | None:
    """Return the buffer for the output of this thread; None if its output is not held back."""
    return _stdout.held if get_ident() == _stdout.thread else None


class _HeldNotices:
    """Sends log records and warnings to the held output, while any thread has one.

    A handler of `logging` keeps the stream that it was created with, so replacing `sys.stderr` would not reach it.
    """

    def __init__(self) -> None:
        self._depth = 0
        self._last_record: logging.LogRecord | None = None

    def begin(self) -> None:
        """Replace the two functions that write a record and a warning. Calls may be nested."""
        self._depth += 1
        if logging.Handler.handle is not _handle_record:  # a stop may have kept `end` from restoring it
            self.handle_before = logging.Handler.handle
            self._show_before = warnings.showwarning
            logging.Handler.handle = _handle_record  # type: ignore[method-assign,assignment]
            warnings.showwarning = self._show_warning

    def end(self) -> None:
        """Undo the matching `begin`."""
        self._depth -= 1
        if self._depth == 0:
            logging.Handler.handle = self.handle_before  # type: ignore[method-assign]
            warnings.showwarning = self._show_before
            self._last_record = None

    def hold_record(self, handler: logging.Handler, record: logging.LogRecord, held: StringIO) -> None:
        """Write a record as the first handler that accepts it would."""
        if record is self._last_record or not handler.filter(record):
            return
        self._last_record = record
        try:
            held.write(f"{handler.format(record)}\n")
        except Exception as error:  # `logging` does not pass such an error on to its caller either
            held.write(f"logging error in line {record.lineno}: {error}\n")

    def _show_warning(self, message: Warning | str, category: type[Warning], *place: Any, **options: Any) -> None:
        held = _find_held_output()
        if held is None:
            self._show_before(message, category, *place, **options)
        else:
            held.write(f"{category.__name__}: {message}\n")


_notices = _HeldNotices()


def _handle_record(handler: logging.Handler, record: logging.LogRecord) -> object:
    """Stand in for `logging.Handler.handle`."""
    held = _find_held_output()
    if held is None:
        return _notices.handle_before(handler, record)
    _notices.hold_record(handler, record, held)
    return True


class _StdoutRedirect:
    """Redirects this thread's standard output to standard error. It is minimal: it surrounds millions of calls."""

    def __init__(self, held: StringIO | None = None) -> None:
        self._held = held

    def __enter__(self) -> None:
        user_code_lock.acquire()
        # Blocks may be nested. Only the outermost one has found the real standard output.
        self._before, self._thread = sys.stdout, _stdout.thread
        if self._thread is None and self._before is not _stdout:  # type: ignore[comparison-overlap]
            _stdout.stream = self._before
        _stdout.thread, sys.stdout = get_ident(), _stdout
        self._held_before, _stdout.held = _stdout.held, self._held
        if self._held is not None:
            _notices.begin()

    def __exit__(self, *raised: object) -> None:
        if self._held is not None:
            _notices.end()
        _stdout.thread, _stdout.held, sys.stdout = self._thread, self._held_before, self._before
        user_code_lock.release()


def redirect_stdout_to_stderr() -> AbstractContextManager[None]:
    """Return a context in which user code prints to standard error: standard output is reserved for the result."""
    return _StdoutRedirect()


def discard_prints() -> AbstractContextManager[None]:
    """Return a context for calls that are only repeated for an explanation. What they print is never shown."""
    return _StdoutRedirect(StringIO())


def hold_back_prints(method: str) -> AbstractContextManager[None]:
    """Return a context for a call of a model's `method`. Only `show_all_prints` and `collect_prints` get its output."""
    held = None if _shows_all_prints.get() else StringIO()
    if held is not None and (collected := _collected_prints.get()) is not None:
        collected.setdefault(method, held)  # further calls are the repetitions that test for determinism
    return _StdoutRedirect(held)


@contextmanager
def show_all_prints(is_wanted: bool = True) -> Iterator[None]:
    """Let every call of a model print to standard error."""
    token = _shows_all_prints.set(is_wanted)
    try:
        yield
    finally:
        _shows_all_prints.reset(token)


@contextmanager
def collect_prints(lines: list[str]) -> Iterator[None]:
    """Add to `lines` what the first call of each method of a model prints, even if the block raises."""
    collected: dict[str, StringIO] = {}
    token = _collected_prints.set(collected)
    try:
        with user_code_lock, warnings.catch_warnings():  # so that Python forgets which warnings it has shown before
            yield
    finally:
        _collected_prints.reset(token)
        lines += (line for held in collected.values() for line in held.getvalue().splitlines())
