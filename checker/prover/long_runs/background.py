"""Makes the long runs of a model in a forked process, while the main process searches for the invariant.

The runs need nothing from the proof but the list of proved properties, so the worker assumes that all will be proved.
Its result is used only if that was right, and if it has found nothing. After a violation, an exception, printed output
or the worker's death, the main process makes the runs itself. So it does on one processor, and where it cannot fork.
"""

from __future__ import annotations

import gc
import pickle
from collections.abc import Callable, Sequence

from precede.checker.core.problem import Problem
from precede.checker.core.properties import UserProperty
from precede.checker.search.directed.blocked_senders import find_blocked_sender
from precede.checker.support.pool_worker import PRINTED
from precede.checker.support.portable import can_fork, limit_memory, worker_count
from precede.checker.support.process_pool import ProcessPool, Task
from . import run_long
from .result import LongRuns

MAX_WORKER_BYTES = 4 * 2**30
"""The address space of a worker. It runs a model that may yet be refuted, and whose states may grow without bound."""
POLL_SECONDS = 0.1
_FOUND, _NOT_BLOCKED, _UNANSWERED = b"found", b"not blocked", b""
"""The replies of the worker, beside the pickled `LongRuns` without a violation."""


class BackgroundRuns:
    """Runs `run_long` and `find_blocked_sender` ahead of time. `on_progress` may raise to end a wait for them."""

    def __init__(self, on_progress: Callable[[str], None]) -> None:
        self._on_progress = on_progress
        self._pool = ProcessPool()
        self._long_runs, self._blocked_sender = Task(b"long runs"), Task(b"blocked sender")
        self._properties: Sequence[str | UserProperty] = ()

    def start(self, problem: Problem, effort: int) -> None:
        """Start the worker, if possible. Call it before the first query to Z3, whose signal thread rules out a fork."""

        def answer(request: bytes) -> bytes:
            limit_memory(MAX_WORKER_BYTES)
            gc.enable()  # the pool collects only between requests, and these are long
            if request == self._blocked_sender.request:
                return _FOUND if find_blocked_sender(problem.calls, lambda text: None) else _NOT_BLOCKED
            runs = run_long(problem.calls, problem.properties, effort, records_failure=False)  # the parent repeats it
            return _FOUND if runs.violations else pickle.dumps(runs)

        if worker_count() > 1 and can_fork():
            self._properties = problem.properties
            self._pool.fork(2, lambda: answer)  # the second is the pool's reserve, which works only while we wait
            self._pool.submit([self._long_runs, self._blocked_sender])

    def wait_for_clean_runs(self, properties: Sequence[str | UserProperty]) -> LongRuns | None:
        """Return the worker's long runs if they have checked just these properties and found nothing; else None."""
        if list(properties) != list(self._properties):
            return None
        reply = self._wait(self._long_runs)
        return None if reply in (_UNANSWERED, PRINTED, _FOUND) else pickle.loads(reply)

    def has_found_no_blocked_sender(self) -> bool:
        """Wait for the worker, and return whether it has completed the search for a blocked sender in vain."""
        return self._wait(self._blocked_sender) == _NOT_BLOCKED

    def _wait(self, task: Task) -> bytes:
        """Return the reply to a task, or `_UNANSWERED` if there is no worker."""
        while self._pool.is_ready:
            self._on_progress("waiting for the long runs")
            if self._pool.wait(task, POLL_SECONDS):
                break
        return task.reply

    def close(self) -> None:
        """End the workers."""
        self._pool.stop()
