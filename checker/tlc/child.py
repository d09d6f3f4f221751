"""TLC as a child process: started, listened to, and ended with us."""

from __future__ import annotations

import signal
import subprocess
import threading
import time
from collections.abc import Callable, Iterable, Iterator
from contextlib import contextmanager
from dataclasses import dataclass
from pathlib import Path
from types import FrameType

from ..engine.limits import record_signal
from ..portable import current_memory, kill_group
from ..progress import Progress
from ..stop_reason import INTERRUPTED, time_is_up
from .output import TlcOutput

OnProgress = Callable[[Progress], None]
TICK_SECONDS = 0.1
SUCCESS = 0
VIOLATIONS = (11, 12, 13)
"""TLC's exit codes after a violation."""


@dataclass(frozen=True)
class End:
    """How Java ended: its exit code (negative: the signal that killed it) and what it wrote on standard error."""

    code: int
    error_text: str


class Child:
    """Java running TLC: `run` listens to it until it ends, a time limit is reached, or the user interrupts.

    Afterwards: `output` is what it said, `end` how it ended, `stopped` why we ended it (None: we did not), `seconds`
    the wall-clock time from start to exit.
    """

    def __init__(self, time_limit: float | None, on_progress: OnProgress | None) -> None:
        self.output = TlcOutput()
        self.end = End(0, "")
        self.stopped: str | None = None
        self.seconds = 0.0
        self.time_limit = time_limit
        self.on_progress = on_progress
        self.started = time.monotonic()

    def run(self, command: list[str], folder: Path) -> None:
        """Run `command` in `folder`, where its standard error is kept."""
        with _terminated_like_interrupted(), (folder / "stderr.txt").open("w+", errors="replace") as errors:
            code = self._listen(command, folder, errors.fileno())
            errors.seek(0)
            self.end = End(code, errors.read())
        self.seconds = time.monotonic() - self.started

    @property
    def finished(self) -> bool:
        """Whether TLC said all it has to say: the whole bound explored or all random walks taken, or a violation with
        its states; and ended with the exit code that belongs to it."""
        output = self.output
        if self.stopped or output.unreadable or not (output.ended if output.simulates else output.totals):
            return False
        if output.kind is not None:
            return bool(output.trace) and self.end.code in VIOLATIONS
        if self.end.code != SUCCESS or output.errors:
            return False
        return output.simulates or (output.finished and output.distinct is not None and output.queue == 0)

    def _listen(self, command: list[str], folder: Path, errors: int) -> int:
        process = subprocess.Popen(
            command, cwd=folder, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=errors,
            encoding="utf-8", errors="replace", start_new_session=True,
        )  # fmt: skip
        reader = threading.Thread(target=self._read, args=(process.stdout,), daemon=True)
        try:
            reader.start()
            while (reader.is_alive() or process.poll() is None) and not self.stopped:
                if reader.is_alive():
                    reader.join(TICK_SECONDS)
                else:  # it has said all, and must still end
                    time.sleep(TICK_SECONDS / 10)
                self._report(process.pid)
                if self.time_limit is not None and time.monotonic() - self.started > self.time_limit:
                    self.stopped = time_is_up(self.time_limit)
        except KeyboardInterrupt:
            self.stopped = INTERRUPTED
        finally:
            kill_group(process)  # `java` may be a script that starts Java
            process.wait()
            reader.join()
            assert process.stdout is not None
            process.stdout.close()
        return process.returncode

    def _read(self, lines: Iterable[str]) -> None:
        for line in lines:
            try:
                self.output.feed(line)
            except Exception as error:  # go on reading all the same: TLC would wait for us for ever
                self.output.unreadable = self.output.unreadable or f"{type(error).__name__}: {error}"

    def _report(self, pid: int) -> None:
        """TLC tells its figures once a minute; the time and the memory go on between."""
        output = self.output
        if self.on_progress is not None:
            self.on_progress(Progress(
                states=output.distinct or 0,
                transitions=max(0, (output.generated or 0) - 1),
                frontier=output.queue or 0,
                depth=max(0, (output.depth or 0) - 1),
                seconds=time.monotonic() - self.started,
                memory_bytes=current_memory(pid),
            ))  # fmt: skip


@contextmanager
def _terminated_like_interrupted() -> Iterator[None]:
    """A request to terminate ends the run as Ctrl-C does, so that Java does not outlive us."""

    def interrupt(number: int, frame: FrameType | None) -> None:
        record_signal(number)
        raise KeyboardInterrupt

    if threading.current_thread() is not threading.main_thread():
        yield
        return
    handled = [n for n in (signal.SIGINT, signal.SIGTERM) if signal.getsignal(n) not in (signal.SIG_IGN, None)]
    before = {number: signal.signal(number, interrupt) for number in handled}
    try:
        yield
    finally:
        for number, handler in before.items():
            signal.signal(number, handler)
