"""Shows how far a check with TLC has come: TLC's counts, and its answer once that is known."""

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
MIN_ESTIMATE_SECONDS = 5
"""The rate of a search is measured for at least so long, from its first states, before it gives an estimate."""


class SpecProgress:
    """Updates the progress line of a terminal, and elsewhere logs it at growing intervals.

    `print_line` gets the verdict of a violation, so that a pipe too has it before the explanation is computed.
    """

    def __init__(self, line: ProgressLine, print_line: Callable[[Text], None] | None = None) -> None:
        self._print_line = print_line
        self._printed: str | None = None
        self._line, self._heading = line, "TLC"
        self._started = time.monotonic()
        self._next_log: float = FIRST_LOG_SECONDS
        self._phase, self._advice = "TLC", ""
        self._total: int | None = None
        self._first: Progress | None = None
        """The first counts of the phase with any states. The time before them is Java's start."""

    def begin(self, phase: str, total: int | None = None, advice: str = "") -> None:
        """Name the search whose counts follow. It has `total` states, if known; `advice` says how to end sooner."""
        self._phase, self._total, self._advice, self._first = phase, total, advice, None
        self.announce(phase)

    def log(self, text: str) -> None:
        """Print a line for good, also into a pipe."""
        self._line.log(text)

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
        """Show the time of the whole check, and those counts of the current search that are known."""
        seconds = time.monotonic() - self._started
        figures = [f"{seconds:.0f} s", *self._list_counts(progress)]
        figures += [self._advice] if self._advice else []
        self._line.update(f"{self._heading}: {', '.join(figures)}")
        if seconds >= self._next_log and not sys.stderr.isatty():
            self._next_log = seconds + min(seconds, MAX_LOG_INTERVAL)
            self.log(f"{self._phase}: {', '.join(figures)}")

    def _list_counts(self, progress: Progress) -> list[str]:
        total, states = self._total, progress.states
        if total and states <= total:
            figures = [f"{states:,} of {total:,} states" if states else f"{total:,} states to go"]
            first = self._first = self._first or (progress if states else None)
            if first and first.states < states < total and progress.seconds - first.seconds >= MIN_ESTIMATE_SECONDS:
                left = (progress.seconds - first.seconds) * (total - states) / (states - first.states)
                figures.append(f"about {left / 60:.0f} min left" if left > 100 else f"about {max(left, 1):.0f} s left")
            return figures
        figures = [format_bytes(progress.memory_bytes)] if progress.memory_bytes else []
        if states:
            figures.append(f"{states:,} states")
        if progress.transitions:
            figures.append(f"{progress.transitions:,} transitions")
        if progress.frontier:
            figures += [f"{progress.frontier:,} queued", f"depth {progress.depth + 1}"]
        return figures
