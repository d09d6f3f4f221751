"""A pool of forked worker processes that execute the registry's tasks in parallel."""

from __future__ import annotations

import gc
import os
import select
import signal
import time
from collections.abc import Callable, Sequence
from contextlib import suppress
from dataclasses import dataclass
from typing import TYPE_CHECKING, TextIO

from ..engine import second_process
from ..portable import can_fork, processors, reuse_freed_memory
from .outcomes import Ran, as_text, ran_of

if TYPE_CHECKING:
    from ..trace import Trace

MOST = 8
"""The maximum number of worker processes, since each needs the memory of a whole search."""
TICK = 0.5
"""Seconds between two progress updates."""
PATIENCE = 5.0
"""The time that a worker gets to terminate its own subprocesses, such as Java."""


@dataclass(frozen=True)
class Job:
    """One task for a worker: `text` describes it, `execute` runs it, and `trace_of` recomputes a trace.

    Jobs of one `group` go to the same worker, so that they can share its caches.
    """

    text: str
    carry_out: Callable[[], Ran]
    trace_of: Callable[[str], Trace]
    group: str | None = None


def processes_for(jobs: int) -> int:
    """Return the number of processes to use for `jobs` jobs; 1 means no workers."""
    if not can_fork():
        return 1
    return max(1, min(MOST, processors(), jobs // 5))


class Workers:
    """Forked processes that execute jobs. Use it as a context manager, which terminates them."""

    def __init__(
        self, jobs: Sequence[Job], count: int, on_text: Callable[[str], None], on_found: Callable[[int, Ran], None]
    ) -> None:
        """Start `count` workers. `on_result` receives each result as soon as it arrives."""
        self._jobs = jobs
        self._on_text = on_text
        self._on_found = on_found
        self._waiting = list(range(len(jobs)))
        self._found: dict[int, Ran] = {}
        self._lost: set[int] = set()
        self._groups: dict[str, _Worker] = {}
        self._workers: list[_Worker] = []
        gc.freeze()  # a collection would copy all memory
        for _ in range(count):
            self._workers.append(_Worker(jobs, self._workers))
        for worker in self._workers:
            self._give(worker)

    def __enter__(self) -> Workers:
        return self

    def __exit__(self, *raised: object) -> None:
        gc.unfreeze()
        for worker in self._workers:
            worker.ask_to_end()
        for worker in self._workers:
            worker.end()

    def ran(self, job: int) -> Ran:
        """Wait for a job's result. If its worker died, run the job in this process, so that the error is reported."""
        while job not in self._found:
            if job in self._lost or not self._workers:
                self._enter(job, self._jobs[job].carry_out())
                break
            self._listen()
        return self._found[job]

    def _listen(self) -> None:
        ready, _, _ = select.select([worker.hearing for worker in self._workers], [], [], TICK)
        for worker in [worker for worker in self._workers if worker.hearing in ready]:
            job, line = worker.job, worker.hearing.readline()
            if not line.endswith("\n"):  # it died
                self._lost.update(() if job is None else {job})
                self._workers.remove(worker)
                self._groups = {group: one for group, one in self._groups.items() if one is not worker}
                worker.end()
                for idle in [w for w in self._workers if w.job is None]:
                    self._give(idle)
                continue
            assert job is not None
            self._give(worker)
            self._enter(job, ran_of(line, self._jobs[job].trace_of))
        now = time.monotonic()
        busy = [f"{self._jobs[w.job].text} ({now - w.since:.0f} s)" for w in self._workers if w.job is not None]
        self._on_text(f"{len(self._found)} of {len(self._jobs)} runs done; now {'; '.join(busy)}")

    def _enter(self, job: int, ran: Ran) -> None:
        self._found[job] = ran
        self._on_found(job, ran)

    def _give(self, worker: _Worker) -> None:
        """Give a worker the first waiting job whose group does not belong to another worker."""
        for job in self._waiting:
            group = self._jobs[job].group
            if group is None or self._groups.setdefault(group, worker) is worker:
                self._waiting.remove(job)
                worker.give(job)
                return
        worker.job = None


class _Worker:
    """A handle on one worker process."""

    def __init__(self, jobs: Sequence[Job], others: Sequence[_Worker]) -> None:
        self.job: int | None = None
        self.since = 0.0
        asked, asking = os.pipe()
        hearing, telling = os.pipe()
        self._process = os.fork()
        if not self._process:
            for end in (asking, hearing, *(e.fileno() for other in others for e in (other._asking, other.hearing))):
                os.close(end)
            _serve(jobs, asked, telling)
        os.close(asked)
        os.close(telling)
        self._asking: TextIO = os.fdopen(asking, "w", encoding="utf-8")
        self.hearing: TextIO = os.fdopen(hearing, encoding="utf-8")

    def give(self, job: int) -> None:
        """Send a job to the worker. If it has died, `WorkerPool` notices when it waits for the result."""
        self.job, self.since = job, time.monotonic()
        with suppress(BrokenPipeError):
            self._asking.write(f"{job}\n")
            self._asking.flush()

    def ask_to_end(self) -> None:
        """Ask the worker to stop, together with the processes that it started."""
        with suppress(BrokenPipeError):
            self._asking.close()
        with suppress(ProcessLookupError):
            os.kill(self._process, signal.SIGTERM)

    def end(self) -> None:
        """Wait for the worker to exit, and kill it after `SHUTDOWN_SECONDS`."""
        patient_until = time.monotonic() + PATIENCE
        with suppress(BrokenPipeError):
            self._asking.close()
        self.hearing.close()
        while not os.waitpid(self._process, os.WNOHANG)[0]:
            if time.monotonic() > patient_until:
                os.kill(self._process, signal.SIGKILL)
            time.sleep(0.01)


def _serve(jobs: Sequence[Job], asked: int, telling: int) -> None:
    """Execute the jobs whose numbers arrive on the job pipe, until it is closed. Never returns."""
    try:
        os.setsid()  # only the main process handles Ctrl-C
        for number in (signal.SIGTERM, signal.SIGHUP):
            signal.signal(number, signal.SIG_DFL)
        second_process.alone = True
        reuse_freed_memory()
        with os.fdopen(asked, encoding="utf-8") as numbers, os.fdopen(telling, "w", encoding="utf-8") as answers:
            for line in numbers:
                answers.write(as_text(jobs[int(line)].carry_out()) + "\n")
                answers.flush()
    except BaseException:  # the main process sees the closed pipe and runs the job itself
        pass
    finally:
        os._exit(0)
