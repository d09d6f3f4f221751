"""Finds the lines of a model that no long test run executes, with `sys.settrace`.

The long runs cross-check a proof. The report lists these lines, so that the user sees which code they did not test.
"""

from __future__ import annotations

import sys
from collections import defaultdict
from collections.abc import Callable, Iterable, Iterator
from contextlib import contextmanager
from types import CodeType, FrameType
from typing import Any, NamedTuple


class _Definition(NamedTuple):
    """Where a function is defined. This identifies it even after a search has recompiled it to instrument it."""

    file: str
    first_line: int
    name: str


def _definition_of(code: CodeType) -> _Definition:
    return _Definition(code.co_filename, code.co_firstlineno, code.co_name)


class LineCoverage:
    """Records which lines of some functions run. A function is traced only until all its lines have run."""

    def __init__(self, functions: Iterable[CodeType]) -> None:
        self._unreached: dict[_Definition, set[int]] = {}
        """For each function with lines that have not run yet, their numbers."""
        for code in functions:
            if lines := _body_lines(code):
                self._unreached[_definition_of(code)] = lines

    def has_unreached_lines(self, code: CodeType) -> bool:
        """Return whether this is one of the functions, and some line of it has not run yet."""
        # This runs in every call of every function, so it looks up a plain tuple, which equals the named one.
        return (code.co_filename, code.co_firstlineno, code.co_name) in self._unreached

    def mark_reached(self, frame: FrameType) -> None:
        """Record that the current line of the frame has run."""
        definition = _definition_of(frame.f_code)
        lines = self._unreached.get(definition, set())
        lines.discard(frame.f_lineno)
        if not lines:
            self._unreached.pop(definition, None)

    def on_call(self, frame: FrameType, event: str, argument: object) -> Any:
        """Return the local trace function of a frame, as `sys.settrace` expects."""
        if not self._unreached:
            sys.settrace(None)
        return self._on_line if self.has_unreached_lines(frame.f_code) else None

    def _on_line(self, frame: FrameType, event: str, argument: object) -> Any:
        self.mark_reached(frame)
        return self._on_line

    @contextmanager
    def record(self) -> Iterator[None]:
        """Trace the current thread inside the block."""
        with trace_with(self.on_call if self._unreached else None):
            yield

    def missed_lines(self) -> dict[str, list[int]]:
        """Return the sorted numbers of the lines that never ran, by file."""
        files = defaultdict[str, set[int]](set)
        for definition, lines in self._unreached.items():
            files[definition.file] |= lines
        return {file: sorted(lines) for file, lines in sorted(files.items())}


@contextmanager
def trace_with(tracer: Callable[..., Any] | None) -> Iterator[None]:
    """Replace the thread's trace function inside the block."""
    before = sys.gettrace()
    sys.settrace(tracer)
    try:
        yield
    finally:
        sys.settrace(before)


def _body_lines(code: CodeType) -> set[int]:
    """Return the lines of a function that have bytecode. Its first line counts only if there is no other."""
    lines = {line for _, _, line in code.co_lines() if line}
    return {line for line in lines if line > code.co_firstlineno} or lines
