"""A pool of worker processes, forked or spawned, that answer requests in bytes.

Each worker has a thread in the main process that passes it one request after another, so the main thread is free to run
kernels. The last worker gets requests only while the main thread waits: together they keep N processors busy.
"""

from __future__ import annotations

import gc
import os
import pickle
import signal
import subprocess
import sys
import threading
import time
from collections import deque
from collections.abc import Callable, Sequence
from contextlib import suppress
from dataclasses import dataclass, field
from tempfile import TemporaryFile
from typing import IO, Any, NoReturn

from .portable import available_signals, die_with_parent, own_memory

Handler = Callable[[bytes], bytes]
"""Answers one request in a worker."""

PRINTED = b"printed"
"""Replaces the reply to a request during which the worker wrote to standard output or standard error."""
PIPE_BYTES = 1 << 19
GARBAGE_BLOCKS = 500_000
"""A worker looks for cyclic garbage when it has allocated this many more objects."""
MEMORY_INTERVAL = 0.2
"""The least number of seconds between two measurements of the workers' memory."""

_BOOTSTRAP = (
    "import pickle, sys; sys.path[:] = pickle.load(sys.stdin.buffer); "
    f"from {__name__} import _run_spawned; _run_spawned()"
)


@dataclass(eq=False)
class Task:
    """A request. When it is `done`, `reply` is empty if the worker has died or the pool was stopped."""

    request: bytes
    reply: bytes = b""
    done: threading.Event = field(default_factory=threading.Event)


class _Worker:
    """The main process's handle on a worker. `child` is None for a forked one."""

    def __init__(self, pid: int, writer: IO[bytes], reader: IO[bytes], child: subprocess.Popen[bytes] | None) -> None:
        self.pid, self.writer, self.reader, self.child = pid, writer, reader, child
        if sys.platform == "linux":
            import fcntl

            with suppress(OSError):  # a message that fits is passed without waking the other process several times
                for pipe in (writer, reader):
                    fcntl.fcntl(pipe, fcntl.F_SETPIPE_SZ, PIPE_BYTES)

    def exchange(self, request: bytes) -> bytes:
        try:
            _write_message(self.writer, request)
            return _read_message(self.reader)
        except (OSError, MemoryError):
            return b""

    def kill(self) -> None:
        with suppress(OSError):
            self.child.kill() if self.child else os.kill(self.pid, signal.SIGKILL)

    def release(self) -> None:
        with suppress(OSError):
            self.child.wait() if self.child else os.waitpid(self.pid, 0)
        for pipe in (self.writer, self.reader):
            with suppress(OSError):  # closing flushes unsent data
                pipe.close()


class ProcessPool:
    """Workers and their queue of tasks. Start them with `fork` or `spawn`, and end them with `stop`."""

    def __init__(self) -> None:
        self.is_stopped = False
        self.is_ready = False
        """Whether a worker has started and takes tasks."""
        self.has_failed = False
        """Whether a worker could not start."""
        self._workers: list[_Worker] = []
        self._threads: list[threading.Thread] = []
        self._queue: deque[Task] = deque()
        self._lock = threading.Lock()
        self._has_tasks, self._main_waits = threading.Condition(self._lock), threading.Condition(self._lock)
        self._is_waiting = False
        self._memory, self._measured_at = 0, 0.0

    def fork(self, count: int, prepare: Callable[[], Handler]) -> None:
        """Fork `count` workers, each of which calls `prepare`. This process must have no other thread."""
        parent = os.getpid()
        mask = signal.pthread_sigmask(signal.SIG_BLOCK, available_signals("SIGINT", "SIGTERM", "SIGALRM"))
        try:
            for _ in range(count):
                self._fork_one(parent, prepare, mask)
            self._start_threads(b"")
            self.is_ready = True
        except (OSError, RuntimeError):
            self.has_failed = True
        finally:
            signal.pthread_sigmask(signal.SIG_SETMASK, mask)

    def _fork_one(self, parent: int, prepare: Callable[[], Handler], mask: set[Any]) -> None:
        pipes: list[int] = []
        try:
            pipes += os.pipe()
            pipes += os.pipe()
            pid = os.fork()
        except OSError:
            for pipe in pipes:
                os.close(pipe)
            raise
        requests, writer, reader, replies = pipes
        if not pid:
            try:
                for pipe in (writer, reader, *(end.fileno() for w in self._workers for end in (w.writer, w.reader))):
                    os.close(pipe)
                die_with_parent(parent)
                signal.signal(signal.SIGINT, signal.SIG_IGN)  # the main process ends its workers
                signal.signal(signal.SIGTERM, signal.SIG_DFL)
                signal.pthread_sigmask(signal.SIG_SETMASK, mask)
                _serve(requests, replies, lambda *_: prepare())
            finally:
                os._exit(0)
        os.close(requests)
        os.close(replies)
        self._workers.append(_Worker(pid, os.fdopen(writer, "wb"), os.fdopen(reader, "rb"), None))

    def spawn(self, count: int, prepare: Callable[[bytes], Handler], setup: bytes) -> None:
        """Start `count` new interpreters, each of which calls `prepare(setup)`. Returns before they are ready.

        They import the module of `prepare` and never the main script. They all hash strings alike.
        """
        options: dict[str, Any] = {"process_group": 0}  # a terminal's Ctrl-C must not reach them
        if sys.platform == "win32":
            options = {"creationflags": subprocess.CREATE_NEW_PROCESS_GROUP}
        seed = os.environ.get("PYTHONHASHSEED", "")
        variables = os.environ | {"PYTHONHASHSEED": seed if seed.isdigit() else "1", "OPENBLAS_NUM_THREADS": "1"}
        command = [sys.executable, "-P", *["-O"] * sys.flags.optimize, "-c", _BOOTSTRAP]
        pipe, nowhere = subprocess.PIPE, subprocess.DEVNULL
        try:
            if getattr(sys, "frozen", False) or not sys.executable:  # it would be the user's application
                raise OSError("there is no interpreter to start")
            for _ in range(count):
                child = subprocess.Popen(command, stdin=pipe, stdout=pipe, stderr=nowhere, env=variables, **options)
                assert child.stdin and child.stdout
                self._workers.append(_Worker(child.pid, child.stdin, child.stdout, child))
                pickle.dump([*map(str, sys.path)], child.stdin)
                child.stdin.flush()
            self._start_threads(pickle.dumps((os.getpid(), prepare, setup)))
        except (OSError, RuntimeError):
            self.has_failed = True

    def _start_threads(self, setup: bytes) -> None:
        for worker in self._workers:
            thread = threading.Thread(target=self._feed, args=(worker, setup), name="precede-pool", daemon=True)
            thread.start()
            self._threads.append(thread)

    def _feed(self, worker: _Worker, setup: bytes) -> None:
        """Pass tasks to one worker until the pool stops."""
        if setup and not worker.exchange(setup):
            self.has_failed = True
            return
        is_last = worker is self._workers[-1]
        self.is_ready |= not is_last
        while True:
            with self._lock:
                while not self.is_stopped and not (self._queue and (self._is_waiting or not is_last)):
                    (self._main_waits if is_last else self._has_tasks).wait()
                if self.is_stopped:
                    return
                task = self._queue.popleft()
            task.reply = worker.exchange(task.request)
            task.done.set()

    def submit(self, tasks: Sequence[Task], is_urgent: bool) -> None:
        """Queue tasks. Urgent ones come before all that are waiting."""
        with self._lock:
            self._queue.extendleft(reversed(tasks)) if is_urgent else self._queue.extend(tasks)
            self._has_tasks.notify(len(tasks))

    def wait(self, task: Task, seconds: float) -> bool:
        """Lend this thread's processor to the pool until `task` is done; return False after `seconds`."""
        if task.done.is_set():
            return True
        with self._lock:
            self._is_waiting = True
            self._main_waits.notify()
        try:
            return task.done.wait(seconds)
        finally:
            self._is_waiting = False

    def memory(self) -> int:
        """Return the bytes of memory that the workers use, as measured a moment ago."""
        if (started := time.monotonic()) >= self._measured_at:
            self._memory = sum(own_memory(worker.pid) for worker in self._workers)
            self._measured_at = started + max(MEMORY_INTERVAL, 50 * (time.monotonic() - started))
        return self._memory

    def stop(self) -> None:
        """Kill the workers, and wait until they and their threads have ended."""
        with self._lock:
            self.is_stopped = True
            self._has_tasks.notify_all()
            self._main_waits.notify_all()
            for task in self._queue:
                task.done.set()
            self._queue.clear()
        for worker in self._workers:
            worker.kill()
        while self._threads:
            self._threads.pop().join(5)  # a process that the model has started may keep a pipe open
        while self._workers:
            self._workers.pop().release()
        self._memory = 0


def _write_message(pipe: IO[bytes], message: bytes) -> None:
    pipe.write(len(message).to_bytes(8) + message)
    pipe.flush()


def _read_message(pipe: IO[bytes]) -> bytes:
    """Return the next message; an empty one if the other process has ended."""
    message = pipe.read(length := int.from_bytes(pipe.read(8)))
    return message if len(message) == length else b""


def _run_spawned() -> NoReturn:
    """Run a spawned worker, whose standard input and output lead to the main process."""

    def prepare(reader: IO[bytes], writer: IO[bytes]) -> Handler:
        parent, prepare_handler, setup = pickle.loads(_read_message(reader))
        die_with_parent(parent)
        handler: Handler = prepare_handler(setup)
        _write_message(writer, b"ready")
        return handler

    _serve(sys.stdin.buffer, os.dup(1), prepare)


def _serve(requests: int | IO[bytes], replies: int, prepare: Callable[[IO[bytes], IO[bytes]], Handler]) -> NoReturn:
    """Answer requests until the pipe is closed. The process ends silently on any error."""
    try:
        streams = sys.stdin, sys.stdout, sys.stderr  # kept: closing them would flush the main process's output again
        reader = os.fdopen(requests, "rb") if isinstance(requests, int) else requests
        with os.fdopen(replies, "wb") as writer, TemporaryFile("w", errors="replace") as output:
            os.dup2(output.fileno(), 1)
            os.dup2(output.fileno(), 2)
            sys.stdin, sys.stdout, sys.stderr = None, output, output
            handler = prepare(reader, writer)
            gc.freeze()  # a collection would copy all pages of a forked process
            gc.disable()  # it would traverse the caches again and again; cycles are rare
            collect_at = sys.getallocatedblocks() + GARBAGE_BLOCKS
            output.flush()
            printed = os.fstat(1).st_size
            while request := _read_message(reader):
                reply = handler(request)
                output.flush()
                _write_message(writer, PRINTED if os.fstat(1).st_size > printed else reply)
                if sys.getallocatedblocks() > collect_at:
                    gc.collect()
                    collect_at = sys.getallocatedblocks() + GARBAGE_BLOCKS
        del streams
    finally:
        os._exit(0)
