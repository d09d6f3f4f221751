"""Runs the two halves of a search step on two threads."""

from __future__ import annotations

from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor

MIN_PARALLEL_STATES = 256
"""With fewer states than this, a second thread costs more than it saves."""


class ThreadPair:
    """This thread and one more, which starts when it is first needed and lives until `close`."""

    def __init__(self, is_second_processor_busy: Callable[[], bool]) -> None:
        self._is_busy = is_second_processor_busy
        self._pool: ThreadPoolExecutor | None = None

    def run_both(self, task: Callable[[int], None], states: int) -> None:
        """Call `task(0)` and `task(1)`, in parallel if `states` is large enough and a second processor is free."""
        if states < MIN_PARALLEL_STATES or self._is_busy():
            task(0)
            task(1)
            return
        self._pool = self._pool or ThreadPoolExecutor(1)
        second = self._pool.submit(task, 1)
        task(0)
        second.result()

    def close(self) -> None:
        """Wait for the second thread and end it, so that the process can fork. `run_both` starts it again."""
        if self._pool is not None:
            self._pool.shutdown()
            self._pool = None
