"""Shows how far a check of a specification has come: TLC's counts, and its answer once that is known."""

from __future__ import annotations

import sys
import time
from collections.abc import Callable
from contextlib import suppress
from dataclasses import replace

from rich.text import Text

from precede.checker.support.progress import Progress, ProgressLine, format_bytes
from precede.checker.support.verdicts import Verdict
from .spec_result import SpecResult, format_verdict

FIRST_LOG_SECONDS = 15
MAX_LOG_INTERVAL = 60


class SpecProgress:
    """Updates the progress line of a terminal, and elsewhere logs it at growing intervals.

    `print_line` gets the verdict of a violation, so that a pipe too has it before the explanation is computed.
    """

    def __init__(self, line: ProgressLine, print_line: Callable[[Text], None] | None = None) -> None:
        self._print_line = print_line
        self._printed: str | None = None
        self._line, self._heading = line, "TLC"
        self._started, self._next_log = time.monotonic(), FIRST_LOG_SECONDS

    def announce(self, answer: str) -> None:
        """Show the answer at once, and keep it in front of the counts of later searches."""
        self._heading = answer
        self._line.show(answer)

    def print_violation(self, summary: str) -> None:
        """Print the verdict for good."""
        if self._print_line is None:
            return
        self._line.show("")
        with suppress(OSError):  # the files of --json and --trace are still to be written
            for line in format_verdict(Verdict.VIOLATED, summary):
                self._print_line(line)
            self._printed = summary
        self.announce("explaining, which Ctrl-C skips")

    def omit_printed(self, result: SpecResult) -> SpecResult:
        """Return the result, whose text does not repeat the verdict."""
        return replace(result, announced=self._printed) if self._printed else result

    def show_counts(self, progress: Progress) -> None:
        """Show the time of the whole check, and the counts of the current search."""
        seconds = time.monotonic() - self._started
        figures = [f"{seconds:.0f} s", format_bytes(progress.memory_bytes)]
        if progress.states:
            figures.append(f"{progress.states:,} states")
        if progress.transitions:
            figures.append(f"{progress.transitions:,} transitions")
        if progress.frontier:
            figures += [f"{progress.frontier:,} queued", f"depth {progress.depth + 1}"]
        self._line.update(f"{self._heading}: {', '.join(figures)}")
        if seconds >= self._next_log and not sys.stderr.isatty():
            self._next_log += min(self._next_log, MAX_LOG_INTERVAL)
            self._line.log(f"TLC: {', '.join(figures)}")
