"""The progress line, and the formatting of counts and sizes for messages."""

import os
import re
import shutil
import sys
import time
from collections.abc import Callable, Sequence
from contextlib import suppress
from dataclasses import dataclass
from typing import TextIO

REFRESH_SECONDS = 0.1
QUIET_SECONDS = 3.0
"""A job that ends sooner writes no progress into a file or pipe."""
MAX_PAUSE = 30.0
"""The most seconds between two lines of progress there."""
CLEAR = "\r\x1b[K"
STARTING = "starting"


@dataclass(frozen=True)
class Progress:
    """The current statistics of a search, by precede or by TLC.

    `frontier` counts the states that await expansion; `memory_bytes` is the resident size of the searching process, or
    0 if unknown. `engine` is "states" or "histories" if that engine is exploring the whole bound, and empty for any
    other search. `violated` names the properties for which the state engine has found a violation so far.
    """

    states: int
    transitions: int
    frontier: int
    depth: int
    seconds: float
    memory_bytes: int
    engine: str = ""
    violated: tuple[str, ...] = ()


def format_progress(progress: Progress) -> str:
    """Format states, transitions, frontier, depth, rate and memory in one line. Random walks count no states."""
    count, unit = (progress.states, "") if progress.states else (progress.transitions, " transitions")
    rate = count / progress.seconds if progress.seconds > 0 else 0
    return (
        f"{progress.states:,} states, {progress.transitions:,} transitions, frontier {progress.frontier:,}, "
        f"depth {progress.depth}, {rate:,.0f}{unit}/s, {format_bytes(progress.memory_bytes)}"
    )


def counted(count: int, noun: str, plural: str = "") -> str:
    """Format a count with its noun: "1 event", "1,200 events"."""
    return f"{count:,} {noun}" if count == 1 else f"{count:,} {plural or noun + 's'}"


def join_with_and(names: Sequence[str]) -> str:
    """Join at least one name as in a sentence: "a, b and c"."""
    *others, last = names
    return f"{', '.join(others)} and {last}" if others else last


def format_bytes(size: int) -> str:
    """Format a number of bytes in KiB, MiB or GiB."""
    if size < 2**20:
        return f"{size / 2**10:.0f} KiB"
    return f"{size / 2**20:,.0f} MiB" if size < 2**30 else f"{size / 2**30:.2f} GiB"


def find_terminal_width(stream: TextIO) -> int:
    """Return the columns of the terminal of `stream`, also when standard output is a pipe."""
    columns = 0
    with suppress(OSError, ValueError):
        columns = os.get_terminal_size(stream.fileno()).columns
    return shutil.get_terminal_size((columns or 80, 24)).columns


def wrap_for_terminal(line: str, stream: TextIO | None) -> str:
    """Break a line between words if `stream` is a terminal. A command in backticks stays whole, to be pasted."""
    if stream is None or not stream.isatty() or "\n" in line:  # several lines are laid out already, as a diagram is
        return line
    width, lines = find_terminal_width(stream), [""]
    for word in re.findall(r" *(?:`[^`]*`|[^ ])+", line):
        if lines[-1] and len(lines[-1] + word) > width:
            lines.append(f"  {word.lstrip()}")
        else:
            lines[-1] += word
    return "\n".join(lines)


def _cut_at_field(text: str, width: int) -> str:
    """Return as many of the fields between commas or semicolons as fit; if none does, as many words."""
    if len(text) <= width:
        return text
    fitting = re.match(rf"(.{{1,{width}}})[,;] ", text) or re.match(rf"(.{{1,{width}}}) ", text)
    return fitting[1] if fitting else text[:width]


class ProgressLine:
    """A context manager that shows its latest text on one line of a terminal, and wipes the line at the end."""

    def __init__(self, stream: TextIO | None = None) -> None:
        self._stream = stream or sys.stderr
        self._enabled = self._stream.isatty() and os.environ.get("TERM") != "dumb"
        self._last = 0.0

    def __enter__(self) -> ProgressLine:
        return self

    def __exit__(self, *raised: object) -> None:
        if self._enabled and self._last:
            self._stream.write(CLEAR)
            self._stream.flush()

    def __call__(self, progress: Progress) -> None:
        """Show the statistics of a search."""
        self.update(format_progress(progress))

    def log(self, text: str) -> None:
        """Print a permanent line, also in pipes and files. Write errors are ignored, so that the search continues."""
        with suppress(OSError):
            line = wrap_for_terminal(f"precede: {text}", self._stream)
            self._stream.write(f"{CLEAR if self._enabled else ''}{line}\n")
            self._stream.flush()

    def log_finding(self, summary: str, report: Callable[[], str]) -> bool:
        """Log a part of the result early, and return whether the result may now leave it out.

        That is so if the result goes to the same terminal, pipe or file. Otherwise only the `summary` is logged.
        """
        is_shared = False
        with suppress(OSError, ValueError, AttributeError):
            mine, output = os.fstat(self._stream.fileno()), os.fstat(sys.stdout.fileno())
            # On Windows, pipes and consoles all have the inode 0.
            is_shared = os.path.samestat(mine, output) if mine.st_ino else self._stream.isatty() and sys.stdout.isatty()
        self.log(report() if is_shared else summary)
        return is_shared

    def update(self, text: str) -> None:
        """Replace the progress line by `text`, at most ten times a second."""
        if time.monotonic() - self._last >= REFRESH_SECONDS:
            self.show(text)

    def show(self, text: str) -> None:
        """Replace the progress line by `text` at once."""
        if not self._enabled:
            return
        self._last = time.monotonic()
        width = max(find_terminal_width(self._stream) - 1, 1)
        self._stream.write(CLEAR + _cut_at_field(text, width))
        self._stream.flush()


class LoggedProgress(ProgressLine):
    """A progress line that also writes to a file or pipe: first after `quiet_seconds`, then at growing intervals."""

    def __init__(self, quiet_seconds: float | None = None) -> None:
        super().__init__()
        self._due = time.monotonic() + (QUIET_SECONDS if quiet_seconds is None else quiet_seconds)
        self._pause = 2.0

    def update(self, text: str) -> None:
        """Show the text, unless another one was shown a moment ago. Write errors are ignored, as by `log`."""
        if self._enabled:
            super().update(text)
        elif time.monotonic() >= self._due:
            with suppress(OSError):
                self._stream.write(f"{text}\n")
                self._stream.flush()
            self._due, self._pause = time.monotonic() + self._pause, min(2 * self._pause, MAX_PAUSE)


def text_callback(line: ProgressLine | None) -> Callable[[str], None]:
    """Return the function that shows a string on `line`; without a line, one that does nothing."""
    return (lambda text: None) if line is None else line.update
