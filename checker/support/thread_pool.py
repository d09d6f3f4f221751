"""A pool of threads for tasks that release the interpreter lock, such as the compiled loops (kernels) of a search.

The work comes as a list of phases: the tasks of one phase run at the same time, and a phase begins only when the one
before has ended. Unlike with a plain executor, the calling thread takes tasks too, and the threads go from phase to
phase without returning to the caller.
"""

import threading
from collections import deque
from collections.abc import Callable, Sequence
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from concurrent.futures import Future, ThreadPoolExecutor

Phase = Sequence[Callable[[], object]]
"""Tasks that may run in any order, and at the same time."""


class _Schedule:
    """The tasks that are left of some phases. A phase begins when all tasks of the one before have ended."""

    def __init__(self, phases: Sequence[Phase]) -> None:
        self._phases = deque(phases)
        self._ready: deque[Callable[[], object]] = deque()
        """The tasks of the current phase that no thread has taken yet."""
        self._running = 0
        """The number of tasks that have been taken and have not ended."""
        self._changed = threading.Condition()
        self.has_begun = threading.Event()
        """Set once a thread has started to work."""

    def work(self) -> None:
        """Run tasks until all have been started. An error cancels the rest."""
        try:
            self.has_begun.set()
            while task := self._take():
                task()
                with self._changed:
                    self._running -= 1
        finally:
            self.cancel()

    def _take(self) -> Callable[[], object] | None:
        """Return the next task, waiting for the end of the current phase if need be; None if no task is left."""
        with self._changed:
            while not self._ready:
                if not self._phases:
                    return None
                if self._running:
                    self._changed.wait()
                else:
                    self._ready.extend(self._phases.popleft())
                    self._changed.notify_all()
            self._running += 1
            return self._ready.popleft()

    def cancel(self) -> None:
        """Drop the tasks that have not been started."""
        with self._changed:
            self._phases.clear()
            self._ready.clear()
            self._changed.notify_all()


class ThreadPool:
    """Up to `count` threads, the calling one included. They start when first needed, and live until `close`."""

    def __init__(self, count: int) -> None:
        self.count = count
        self._executor: ThreadPoolExecutor | None = None

    def run(self, phases: Sequence[Phase], threads: int, meanwhile: Callable[[], object] | None = None) -> None:
        """Run the phases in order on at most `threads` threads. This thread calls `meanwhile`, then takes tasks too.

        If a task or `meanwhile` raises, the error is passed on when the running tasks have ended.
        """
        schedule = _Schedule(phases)
        helpers: list[Future[None]] = []
        try:
            try:
                for _ in range(min(threads, self.count) - 1):
                    helpers.append(self._start().submit(schedule.work))
            except RuntimeError:  # the system allows no more threads
                self.close()
                self.count = 1
            if meanwhile is not None:
                if helpers:
                    schedule.has_begun.wait(1)  # else `meanwhile` keeps the interpreter lock, and the tasks start late
                meanwhile()
            schedule.work()
        finally:
            schedule.cancel()
            errors = []
            for helper in helpers:
                # A helper that has begun cannot be cancelled; `exception` then waits for its end.
                error = None if helper.cancel() else helper.exception()
                if error:
                    errors.append(error)
        if errors:
            raise errors[0]

    def _start(self) -> ThreadPoolExecutor:
        from concurrent.futures import ThreadPoolExecutor  # small checks need not wait for this import

        self._executor = self._executor or ThreadPoolExecutor(self.count - 1, "precede-kernels")
        return self._executor

    def close(self) -> None:
        """Let the other threads finish and end them, so that the process can fork. `run` starts them again."""
        if self._executor is not None:
            self._executor.shutdown()
            self._executor = None
