"""A patch that makes even small searches share their model calls with worker processes, on any machine."""

import os
import sys
import threading
import time
from dataclasses import dataclass, field

import pytest

from precede.checker.core.model_calls import portability
from precede.checker.search.explicit.calls import parallel_calls
from precede.checker.search.explicit.calls.call_results import ResultStore
from precede.checker.support import portable
from precede.checker.support.process_pool import ProcessPool


@dataclass
class WorkerLog:
    """The workers' process ids, the number of their blocks that were merged, and whether a search went on alone."""

    pids: list[int] = field(default_factory=list)
    merged: int = 0
    has_given_up: bool = False

    def survivors(self):
        """Return the workers that still exist, if only as zombies."""
        return [pid for pid in self.pids if os.path.exists(f"/proc/{pid}")]


def force_workers(monkeypatch, start="fork", block_size=8, processors=2):
    """Report `processors`, share every batch, and start workers by "fork" or "spawn". Return a `WorkerLog`."""
    if start == "fork" and sys.platform != "linux":
        pytest.skip("precede forks workers only on Linux")
    log, existing_threads = WorkerLog(), set(threading.enumerate())  # Spark or a browser may have left idle threads
    monkeypatch.setattr(threading, "active_count", lambda: 1 + len(set(threading.enumerate()) - existing_threads))
    for module in (portable, parallel_calls):
        monkeypatch.setattr(module, "cpu_count", lambda: processors)
    for name in ("FORK_SECONDS", "SPAWN_SECONDS", "MIN_SHARED_SECONDS", "CALLS_BEFORE_WORKERS"):
        monkeypatch.setattr(parallel_calls, name, 0)
    for name in ("FIRST_BLOCK_SIZE", "MAX_BLOCK_SIZE"):
        monkeypatch.setattr(parallel_calls, name, block_size)
    monkeypatch.setattr(parallel_calls, "MAX_FORK_BYTES", 1 << 62)  # earlier tests may have made this process large
    if start == "spawn":
        monkeypatch.setattr(parallel_calls, "can_fork", lambda: False)
        monkeypatch.setattr(parallel_calls, "MAX_SPAWNS", 8)
        libraries = portability.SPAWNABLE_LIBRARIES | {"io", "os", "time"}  # with these, models tell where they run
        monkeypatch.setattr(portability, "SPAWNABLE_LIBRARIES", libraries)
    launch, merge, stop = (
        getattr(ProcessPool, start),
        ResultStore.merge_block,
        parallel_calls.ParallelCaller._stop_workers,
    )

    def launch_and_wait(pool, *arguments):
        launch(pool, *arguments)
        log.pids += [worker.pid for worker in pool._workers]
        while not pool.is_ready and not pool.has_failed:
            time.sleep(0.01)

    def count_merge(*arguments):
        log.merged += 1
        return merge(*arguments)

    def record_stop(caller, is_final):
        log.has_given_up |= is_final
        stop(caller, is_final)

    monkeypatch.setattr(ProcessPool, start, launch_and_wait)
    monkeypatch.setattr(ResultStore, "merge_block", count_merge)
    monkeypatch.setattr(parallel_calls.ParallelCaller, "_stop_workers", record_stop)
    return log
