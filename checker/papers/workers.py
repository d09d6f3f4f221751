"""Executes the registry's tasks in parallel, in the forked workers of a `ProcessPool`.

The workers are forked after all jobs exist, so a request is only the job's number, and the reply its serialised result.
A trace is not sent back; it is recomputed if it is needed.
"""

import gc
import time
from collections.abc import Callable, Generator, Sequence
from dataclasses import dataclass

from precede.checker.core.trace import Trace
from precede.checker.support.pool_worker import Handler
from precede.checker.support.portable import can_fork, cpu_count, reuse_freed_memory, use_workers
from precede.checker.support.process_pool import ProcessPool, Task
from .tasks import TaskResult, deserialize_result, serialize_result

MAX_WORKERS = 8
"""The maximum number of worker processes, since each needs the memory of a whole search."""
PROGRESS_SECONDS = 0.5
"""Seconds between two progress updates."""
JOBS_PER_WORKER = 5
"""Fewer jobs do not repay a worker, which starts with empty caches."""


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
    return max(1, min(MAX_WORKERS, cpu_count(), jobs // JOBS_PER_WORKER))


def map_in_workers(execute: Callable[[int], bytes], jobs: int) -> Generator[bytes]:
    """Yield the result for each number below `jobs`. This process repeats a job that fails, and raises its error."""
    if (count := worker_count(jobs)) == 1:
        yield from map(execute, range(jobs))
        return
    tasks, pool = [Task(str(number).encode()) for number in range(jobs)], ProcessPool(has_long_tasks=True)
    try:
        pool.fork(count, lambda: lambda request: execute(int(request)))
        pool.submit(tasks)
        for number, task in enumerate(tasks):
            while not pool.wait(task, PROGRESS_SECONDS):
                pass
            yield task.reply or execute(number)
            task.reply = b""
    finally:
        pool.stop()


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
        self._results: dict[int, TaskResult] = {}  # by the number of the job
        # The pool's request for each job.
        self._tasks = [Task(str(number).encode(), job.group) for number, job in enumerate(jobs)]
        self._pool = ProcessPool(has_long_tasks=True)
        gc.freeze()  # a collection would copy all memory
        self._pool.fork(count, self._prepare_worker)
        self._pool.submit(self._tasks)

    def __enter__(self) -> WorkerPool:
        return self

    def __exit__(self, *raised: object) -> None:
        gc.unfreeze()
        self._pool.stop()

    def wait_for(self, job: int) -> TaskResult:
        """Wait for a job's result. If its worker died, run the job in this process, so that the error is reported."""
        while job not in self._results:
            is_done = self._pool.wait(self._tasks[job], PROGRESS_SECONDS)
            self._collect_results()
            if is_done and job not in self._results:
                self._record_result(job, self._jobs[job].execute())
            self._report_progress()
        return self._results[job]

    def _prepare_worker(self) -> Handler:
        """Return the function with which a worker executes the job of a number. An exception ends the worker."""
        reuse_freed_memory()

        def execute(number: bytes) -> bytes:
            with use_workers(1):
                return serialize_result(self._jobs[int(number)].execute()).encode()

        return execute

    def _collect_results(self) -> None:
        for number, task in enumerate(self._tasks):
            if task.reply and number not in self._results:
                self._record_result(number, deserialize_result(task.reply.decode(), self._jobs[number].trace_of))

    def _record_result(self, job: int, result: TaskResult) -> None:
        self._results[job] = result
        self._on_result(job, result)

    def _report_progress(self) -> None:
        now = time.monotonic()
        running = [
            f"{job.text} ({now - task.started_at:.0f} s)"
            for job, task in zip(self._jobs, self._tasks, strict=True)
            if task.started_at is not None and not task.done.is_set()
        ]
        self._on_text(f"{len(self._results)} of {len(self._jobs)} runs done; now {'; '.join(running)}")
