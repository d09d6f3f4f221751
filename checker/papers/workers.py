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
from typing import TextIO

from precede.checker.core.trace import Trace
from precede.checker.support.portable import can_fork, cpu_count, reuse_freed_memory, use_workers
from .tasks import TaskResult, deserialize_result, serialize_result

MAX_WORKERS = 8
"""The maximum number of worker processes, since each needs the memory of a whole search."""
PROGRESS_SECONDS = 0.5
"""Seconds between two progress updates."""
SHUTDOWN_SECONDS = 5.0
"""The time that a worker gets to terminate its own subprocesses, such as Java."""


@dataclass(frozen=True)
class Job:
    """One task for a worker: `text` describes it, `execute` runs it, and `trace_of` recomputes a trace.

    Jobs of one `group` go to the same worker, so that they can share its caches.
    """

    text: str
    execute: Callable[[], TaskResult]
    trace_of: Callable[[str], Trace]
    group: str | None = None


def worker_count(jobs: int) -> int:
    """Return the number of processes to use for `jobs` jobs; 1 means no workers."""
    if not can_fork():
        return 1
    return max(1, min(MAX_WORKERS, cpu_count(), jobs // 5))


class WorkerPool:
    """Forked processes that execute jobs. Use it as a context manager, which terminates them."""

    def __init__(
        self,
        jobs: Sequence[Job],
        count: int,
        on_text: Callable[[str], None],
        on_result: Callable[[int, TaskResult], None],
    ) -> None:
        """Start `count` workers. `on_result` receives each result as soon as it arrives."""
        self._jobs = jobs
        self._on_text = on_text
        self._on_result = on_result
        self._waiting = list(range(len(jobs)))
        self._results: dict[int, TaskResult] = {}
        self._lost: set[int] = set()
        self._groups: dict[str, _Worker] = {}
        self._workers: list[_Worker] = []
        gc.freeze()  # a collection would copy all memory
        for _ in range(count):
            self._workers.append(_Worker(jobs, self._workers))
        for worker in self._workers:
            self._assign_job(worker)

    def __enter__(self) -> WorkerPool:
        return self

    def __exit__(self, *raised: object) -> None:
        gc.unfreeze()
        for worker in self._workers:
            worker.terminate()
        for worker in self._workers:
            worker.join()

    def wait_for(self, job: int) -> TaskResult:
        """Wait for a job's result. If its worker died, run the job in this process, so that the error is reported."""
        while job not in self._results:
            if job in self._lost or not self._workers:
                self._record_result(job, self._jobs[job].execute())
                break
            self._poll()
        return self._results[job]

    def _poll(self) -> None:
        ready, _, _ = select.select([worker.result_pipe for worker in self._workers], [], [], PROGRESS_SECONDS)
        for worker in [worker for worker in self._workers if worker.result_pipe in ready]:
            job, line = worker.job, worker.result_pipe.readline()
            if not line.endswith("\n"):  # it died
                self._lost.update(() if job is None else {job})
                self._workers.remove(worker)
                self._groups = {group: one for group, one in self._groups.items() if one is not worker}
                worker.join()
                for idle in [w for w in self._workers if w.job is None]:
                    self._assign_job(idle)
                continue
            assert job is not None
            self._assign_job(worker)
            self._record_result(job, deserialize_result(line, self._jobs[job].trace_of))
        now = time.monotonic()
        busy = [f"{self._jobs[w.job].text} ({now - w.started_at:.0f} s)" for w in self._workers if w.job is not None]
        self._on_text(f"{len(self._results)} of {len(self._jobs)} runs done; now {'; '.join(busy)}")

    def _record_result(self, job: int, result: TaskResult) -> None:
        self._results[job] = result
        self._on_result(job, result)

    def _assign_job(self, worker: _Worker) -> None:
        """Give a worker the first waiting job whose group does not belong to another worker."""
        for job in self._waiting:
            group = self._jobs[job].group
            if group is None or self._groups.setdefault(group, worker) is worker:
                self._waiting.remove(job)
                worker.submit(job)
                return
        worker.job = None


class _Worker:
    """A handle on one worker process."""

    def __init__(self, jobs: Sequence[Job], others: Sequence[_Worker]) -> None:
        self.job: int | None = None
        self.started_at = 0.0
        job_reader, job_writer = os.pipe()
        result_reader, result_writer = os.pipe()
        self._process = os.fork()
        if not self._process:
            inherited = [pipe.fileno() for other in others for pipe in (other._job_pipe, other.result_pipe)]
            for end in (job_writer, result_reader, *inherited):
                os.close(end)
            _serve(jobs, job_reader, result_writer)
        os.close(job_reader)
        os.close(result_writer)
        self._job_pipe: TextIO = os.fdopen(job_writer, "w", encoding="utf-8")
        self.result_pipe: TextIO = os.fdopen(result_reader, encoding="utf-8")

    def submit(self, job: int) -> None:
        """Send a job to the worker. If it has died, `WorkerPool` notices when it waits for the result."""
        self.job, self.started_at = job, time.monotonic()
        with suppress(BrokenPipeError):
            self._job_pipe.write(f"{job}\n")
            self._job_pipe.flush()

    def terminate(self) -> None:
        """Ask the worker to stop, together with the processes that it started."""
        with suppress(BrokenPipeError):
            self._job_pipe.close()
        with suppress(ProcessLookupError):
            os.kill(self._process, signal.SIGTERM)

    def join(self) -> None:
        """Wait for the worker to exit, and kill it after `SHUTDOWN_SECONDS`."""
        deadline = time.monotonic() + SHUTDOWN_SECONDS
        with suppress(BrokenPipeError):
            self._job_pipe.close()
        self.result_pipe.close()
        while not os.waitpid(self._process, os.WNOHANG)[0]:
            if time.monotonic() > deadline:
                os.kill(self._process, signal.SIGKILL)
            time.sleep(0.01)


def _serve(jobs: Sequence[Job], job_reader: int, result_writer: int) -> None:
    """Execute the jobs whose numbers arrive on the job pipe, until it is closed. Never returns."""
    try:
        os.setsid()  # only the main process handles Ctrl-C
        for number in (signal.SIGTERM, signal.SIGHUP):
            signal.signal(number, signal.SIG_DFL)
        reuse_freed_memory()
        with (
            use_workers(1),
            os.fdopen(job_reader, encoding="utf-8") as numbers,
            os.fdopen(result_writer, "w", encoding="utf-8") as results,
        ):
            for line in numbers:
                results.write(serialize_result(jobs[int(line)].execute()) + "\n")
                results.flush()
    except BaseException:  # the main process sees the closed pipe and runs the job itself
        pass
    finally:
        os._exit(0)
