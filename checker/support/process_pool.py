"""A pool of worker processes, forked or spawned, that answer requests in bytes.

A search uses it to spread the calls of a Python model over several cores, and `precede claims` to run whole jobs. The
caller `submit`s tasks, and later `wait`s for each. The workers' own code is in `pool_worker`.

Each worker has a thread in the main process that passes it one request after another, so the main thread is free to run
the compiled loops of the search (kernels). The last worker, the *reserve*, gets requests only while the main thread
waits: together they keep N processors busy.
"""

import os
import pickle
import signal
import sys
import threading
import time
import warnings
from collections import deque
from collections.abc import Callable, Iterator, Sequence
from contextlib import contextmanager, suppress
from dataclasses import dataclass, field
from select import select
from typing import IO

from .pool_worker import BOOTSTRAP, Handler, read_message, serve, write_message
from .portable import can_fork, die_with_parent, own_memory, worker_count
from .signals import block_signals, stop_listener
from .subprocesses import DEVNULL, PIPE, ManagedProcess

PIPE_BYTES = 1 << 19
MEMORY_INTERVAL = 0.2
"""The least number of seconds between two measurements of the workers' memory."""
SHUTDOWN_SECONDS = 5.0
"""The time that a worker with a long task gets to clean up, for example to remove the files of TLC."""
MAX_GENERATED = 500
"""The most messages of a `ForkedWorker`. Their requests must fit into a pipe."""
JOBS_PER_WORKER = 20
"""Fewer jobs of `run_jobs` do not repay a fork."""


@dataclass(eq=False)
class Task:
    """A request. When it is `done`, `reply` is empty if the worker has died or the pool was stopped."""

    request: bytes
    group: str | None = None
    """The tasks of one group go to the same worker, so that they can share its caches."""
    started_at: float | None = None
    """The `time.monotonic()` at which a worker got the request."""
    reply: bytes = b""
    done: threading.Event = field(default_factory=threading.Event)


class _Worker:
    """The main process's handle on a worker: `writer` takes requests, and `reader` gives replies.

    `child` is the spawned process, and None for a forked one.
    """

    def __init__(self, pid: int, writer: IO[bytes], reader: IO[bytes], child: ManagedProcess | None) -> None:
        self.pid, self.writer, self.reader, self.child = pid, writer, reader, child
        self.task: Task | None = None
        """The task that it has got last."""
        if sys.platform == "linux":
            # A message that fits into the pipe is passed without waking the other process several times.
            with suppress(ImportError, OSError):
                import fcntl

                for pipe in (writer, reader):
                    fcntl.fcntl(pipe, fcntl.F_SETPIPE_SZ, PIPE_BYTES)

    def exchange(self, request: bytes) -> bytes:
        """Send a request and wait for the reply, which is empty if the worker has died."""
        try:
            write_message(self.writer, request)
            return read_message(self.reader)
        except OSError, MemoryError:
            return b""

    def kill(self) -> None:
        if self.child:
            self.child.stop()
        else:
            with suppress(OSError):
                os.kill(self.pid, signal.SIGKILL)

    def release(self) -> None:
        if not self.child:
            with suppress(OSError):
                os.waitpid(self.pid, 0)
        for pipe in (self.writer, self.reader):
            with suppress(OSError):  # closing flushes unsent data
                pipe.close()


def _fork_worker(
    prepare: Callable[[], Handler], reset_signals: Callable[[], None], others: Sequence[_Worker], has_long_tasks: bool
) -> _Worker:
    parent = os.getpid()
    pipes: list[int] = []
    try:
        pipes += os.pipe()
        pipes += os.pipe()
        # Python also warns of native threads, such as pytest's watchdog, which `can_fork` allows.
        with warnings.catch_warnings(action="ignore", category=DeprecationWarning):
            pid = os.fork()
    except OSError:
        for pipe in pipes:
            os.close(pipe)
        raise
    read_requests, write_requests, read_replies, write_replies = pipes
    if not pid:  # in the worker
        try:
            of_others = [end.fileno() for other in others for end in (other.writer, other.reader)]
            for pipe in (write_requests, read_replies, *of_others):
                os.close(pipe)
            die_with_parent(parent)
            if has_long_tasks:
                os.setsid()  # a search would handle the terminal's Ctrl-C, and the worker would take the next task
            reset_signals()
            serve(os.fdopen(read_requests, "rb"), os.fdopen(write_replies, "wb"), prepare, has_long_tasks)
        finally:
            os._exit(0)
    os.close(read_requests)
    os.close(write_replies)
    return _Worker(pid, os.fdopen(write_requests, "wb"), os.fdopen(read_replies, "rb"), child=None)


class ForkedWorker:
    """A forked worker that sends the messages of a generator. It needs no thread, so this process can fork again.

    A message is `PRINTED` if the worker has written anything while it made it.
    """

    def __init__(self, generate: Callable[[], Iterator[bytes]]) -> None:
        def prepare() -> Handler:
            messages = generate()
            return lambda request: next(messages)  # its end, like any exception, ends the worker

        self._unread = bytearray()
        self._worker: _Worker | None = None
        with suppress(OSError), block_signals() as reset_signals:
            self._worker = _fork_worker(prepare, reset_signals, (), has_long_tasks=False)
            for _ in range(MAX_GENERATED):
                write_message(self._worker.writer, b"next")

    @property
    def is_alive(self) -> bool:
        """Whether further messages may come."""
        return self._worker is not None

    def read(self, seconds: float) -> Iterator[bytes]:
        """Yield the messages that have arrived, after waiting at most so many seconds for the first."""
        while self._worker and select([self._worker.reader], [], [], seconds)[0]:
            if not (data := os.read(self._worker.reader.fileno(), PIPE_BYTES)):
                self.stop()
            self._unread, seconds = self._unread + data, 0
        while len(self._unread) >= (end := 8 + int.from_bytes(self._unread[:8])):
            message, self._unread = bytes(self._unread[8:end]), self._unread[end:]
            yield message

    def stop(self) -> None:
        """Kill the worker."""
        if worker := self._worker:
            self._worker = None
            worker.kill()
            worker.release()


class ProcessPool:
    """Workers and their queue of tasks. Start them with `fork` or `spawn`, and end them with `stop`.

    By default the workers are tuned for many short tasks. With `has_long_tasks`, which is for forked workers, each task
    is a whole job: there is no reserve, the workers print and collect garbage as usual, and `stop` lets them clean up.
    """

    def __init__(self, has_long_tasks: bool = False) -> None:
        self._has_long_tasks = has_long_tasks
        self.is_stopped = False
        self.is_ready = False
        """Whether a worker has started and takes tasks."""
        self.has_failed = False
        """Whether a worker could not start."""
        self._workers: list[_Worker] = []
        self._threads: list[threading.Thread] = []
        self._queue: deque[Task] = deque()
        self._group_owners: dict[str, _Worker] = {}
        """For each group of tasks, the worker that took its first one."""
        self._dead_workers = 0
        self._lock = threading.Lock()
        self._wake_workers = threading.Condition(self._lock)
        self._wake_reserve = threading.Condition(self._lock)
        self._main_is_waiting = False
        self._memory, self._next_measurement = 0, 0.0
        """The latest result of `memory`, and the time from which it is measured again."""

    def fork(self, count: int, prepare: Callable[[], Handler]) -> None:
        """Fork `count` workers, each of which gets its handler from `prepare`. This process must have one thread."""
        try:
            with block_signals() as reset_signals:
                for _ in range(count):
                    self._workers.append(_fork_worker(prepare, reset_signals, self._workers, self._has_long_tasks))
                self._start_threads()
            self.is_ready = True
        except OSError, RuntimeError:
            self.has_failed = True

    def spawn(self, count: int, prepare: Callable[[bytes], Handler], setup: bytes) -> None:
        """Start `count` new interpreters, each of which calls `prepare(setup)`. Returns before they are ready.

        They import the module of `prepare` and never the main script. They all hash strings alike.
        """
        seed = os.environ.get("PYTHONHASHSEED", "")
        variables = os.environ | {"PYTHONHASHSEED": seed if seed.isdigit() else "1", "OPENBLAS_NUM_THREADS": "1"}
        optimisation = [f"-{'O' * sys.flags.optimize}"] if sys.flags.optimize else []
        command = [sys.executable, "-P", *optimisation, "-c", BOOTSTRAP]
        try:
            if getattr(sys, "frozen", False) or not sys.executable:  # it would be the user's application
                raise OSError("there is no interpreter to start")
            for _ in range(count):
                child = ManagedProcess(command, stdin=PIPE, stdout=PIPE, stderr=DEVNULL, env=variables)
                assert child.stdin and child.stdout
                self._workers.append(_Worker(child.pid, child.stdin, child.stdout, child))
                pickle.dump([*map(str, sys.path)], child.stdin)
                child.stdin.flush()
            self._start_threads(pickle.dumps((os.getpid(), prepare, setup)))
        except OSError, RuntimeError:
            self.has_failed = True

    def _start_threads(self, setup: bytes | None = None) -> None:
        """Start a thread for each worker. `setup` is the first message for a spawned one."""
        for worker in self._workers:
            thread = threading.Thread(target=self._feed, args=(worker, setup), name="precede-pool", daemon=True)
            thread.start()
            self._threads.append(thread)

    def _feed(self, worker: _Worker, setup: bytes | None) -> None:
        """Pass tasks to one worker until the pool stops."""
        if setup and not worker.exchange(setup):
            self.has_failed = True
            return
        is_reserve = worker is self._workers[-1] and not self._has_long_tasks
        if not is_reserve:
            self.is_ready = True
        while task := self._wait_for_task(worker, is_reserve):
            task.reply = worker.exchange(task.request)
            task.done.set()
            if not task.reply:
                self._retire(worker)
                return

    def _wait_for_task(self, worker: _Worker, is_reserve: bool) -> Task | None:
        """Take the next task of a worker from the queue; return None when the pool has stopped."""
        with self._lock:
            while not self.is_stopped:
                may_work = self._main_is_waiting or not is_reserve
                if may_work and (task := self._take_task(worker)):
                    return task
                (self._wake_reserve if is_reserve else self._wake_workers).wait()
        return None

    def _take_task(self, worker: _Worker) -> Task | None:
        """Take the first task whose group belongs to no other worker. The caller holds the lock."""
        for task in self._queue:
            if task.group is None or self._group_owners.setdefault(task.group, worker) is worker:
                self._queue.remove(task)
                worker.task, task.started_at = task, time.monotonic()
                return task
        return None

    def _retire(self, worker: _Worker) -> None:
        """Leave the groups of a worker that has died to the others. If it was the last one, give up all tasks."""
        with self._lock:
            self._dead_workers += 1
            self._group_owners = {group: owner for group, owner in self._group_owners.items() if owner is not worker}
            if self._dead_workers >= len(self._workers):
                self._give_up_tasks()
            self._wake_workers.notify_all()

    def _give_up_tasks(self) -> None:
        """Mark all queued tasks as done, with an empty reply. The caller holds the lock."""
        while self._queue:
            self._queue.pop().done.set()

    def submit(self, tasks: Sequence[Task], is_urgent: bool = False) -> None:
        """Queue tasks. Urgent ones come before all that are waiting."""
        with self._lock:
            if is_urgent:
                self._queue.extendleft(reversed(tasks))
            else:
                self._queue.extend(tasks)
            if self.has_failed or self._dead_workers >= len(self._workers):
                self._give_up_tasks()
            self._wake_workers.notify_all()

    def wait(self, task: Task, seconds: float) -> bool:
        """Lend this thread's processor to the pool until `task` is done; return False after `seconds`."""
        if task.done.is_set():
            return True
        with self._lock:
            self._main_is_waiting = True
            self._wake_reserve.notify()
        try:
            return task.done.wait(seconds)
        finally:
            self._main_is_waiting = False

    def memory(self) -> int:
        """Return the bytes of memory that the workers use, as measured a moment ago."""
        if (started := time.monotonic()) >= self._next_measurement:
            self._memory = sum(own_memory(worker.pid) for worker in self._workers)
            # Reading the sizes of large workers is slow: spend at most a fiftieth of the time on it.
            self._next_measurement = started + max(MEMORY_INTERVAL, 50 * (time.monotonic() - started))
        return self._memory

    def stop(self) -> None:
        """Kill the workers, and wait until they and their threads have ended."""
        with self._lock:
            self.is_stopped = True
            self._wake_workers.notify_all()
            self._wake_reserve.notify_all()
            self._give_up_tasks()
        try:
            if self._has_long_tasks:
                self._let_workers_clean_up()
        finally:
            for worker in self._workers:
                worker.kill()
        while self._threads:
            self._threads.pop().join(5)  # a process that the model has started may keep a pipe open
        while self._workers:
            self._workers.pop().release()
        self._memory = 0

    def _let_workers_clean_up(self) -> None:
        for worker in self._workers:
            with suppress(OSError):
                os.kill(worker.pid, signal.SIGTERM)
        give_up_at = time.monotonic() + SHUTDOWN_SECONDS
        for worker in self._workers:
            if worker.task:
                worker.task.done.wait(max(0.0, give_up_at - time.monotonic()))


@contextmanager
def run_jobs[Answer](jobs: Sequence[Callable[[], Answer]]) -> Iterator[Iterator[Answer]]:
    """Provide the answers of independent jobs in their order, computed by forked workers if that is possible.

    A job that raises ends its worker, and is repeated in this process, where its exception reaches the caller.
    """
    count = min(worker_count(), len(jobs) // JOBS_PER_WORKER)
    stop_listener()
    if count < 2 or not can_fork():
        yield (job() for job in jobs)
        return
    pool, tasks = ProcessPool(has_long_tasks=True), [Task(str(number).encode()) for number in range(len(jobs))]

    def collect() -> Iterator[Answer]:
        for job, task in zip(jobs, tasks, strict=True):
            task.done.wait()
            yield pickle.loads(task.reply) if task.reply else job()

    try:
        pool.fork(count, lambda: lambda number: pickle.dumps(jobs[int(number)]()))
        pool.submit(tasks)
        yield collect()
    finally:
        pool.stop()
