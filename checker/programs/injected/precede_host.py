"""Hosts a Maelstrom node in Python for the adapter (../examples/maelstrom.py, which defines the commands).

A node of the test bench Maelstrom is an ordinary program with threads, sleeps and timeouts. precede needs it to give
the same output for the same inputs, and at once. So this module is loaded into the node's process, and replaces its
threads, locks, `sleep` and `select` by versions that run on the virtual clock of `precede_virtual`.

Only one thread runs at a time: it has the *turn*. Where it would block, it registers a `_Waiter` and passes the turn to
a thread that can go on. When none can, `_drive` sends the node's output to the adapter, which answers with a line for
the node or lets time pass. Time then jumps to the next deadline, so `sleep(5)` takes no real time.

Each run needs a new *instance* of the node. For that, the process forks before the node's first line (`install`).
"""

from __future__ import annotations

import _thread
import gc
import json
import os
import select
import sys
import threading
import time
from collections.abc import Callable

import precede_virtual as virtual

SILENCE_NS = 10 * 10**9
"""How long a silent node is given to transmit: as long as Maelstrom waits before its final reads."""
TOGETHER_NS = 50_000_000
"""Timers that are due within this time after one that transmits fire with it."""
MAX_FIRINGS = 1100
"""The most timers that fire in one command, so that a fast, silent timer cannot keep the adapter waiting."""
POLL_SECONDS = 0.05
"""How long a loop that polls its input and watches the clock is put to sleep."""
MAX_EMPTY_POLLS, MAX_LOOP_POLLS = 2, 500
"""After so many empty polls in a row a thread must block. An event loop needs more: it polls between its callbacks."""
THREADS = "warning the node's threads took turns in one fixed order; races between them were not explored"
NAPS = "paused the node polls and reads no clock, so it was paused between inputs; counting its sleeps tells no time"
ALARMS = "incomplete the node sets a timer of the operating system, which could not be controlled"

# The real functions, saved before they are patched.
_allocate, _select, _read, _write = _thread.allocate_lock, select.select, os.read, os.write
_loads, _dumps = json.loads, json.dumps


class _Waiter:
    """A blocked thread, which goes on when `is_ready()`, or at the virtual time `deadline`."""

    def __init__(self, is_ready: Callable[[], object], timeout: float | None = None) -> None:
        self.is_ready = is_ready
        self.deadline = None if timeout is None else virtual.now + int(timeout * 1e9) + (1000 if timeout > 0 else 0)
        # A real lock, on which the thread sleeps until `_pass_turn` releases it.
        self.turn = _allocate()
        self.turn.acquire()


_waiters: list[_Waiter] = []
_line_lengths: list[int] = []
"""For each line in the node's input pipe: how many of its bytes are unread."""
_empty_polls = 0
"""The number of polls in a row that found nothing."""
_polled_at = 0
"""The virtual time of the last poll."""
_last_exception: str | None = None
"""The class and the message of the last exception that a thread or task of the node did not catch."""
_driver = iter(())
"""Advancing it makes something happen when all threads are blocked."""


def _pass_turn() -> None:
    """Wake the longest-blocked thread that can go on."""
    while True:
        for waiter in _waiters:
            if (waiter.deadline is not None and waiter.deadline <= virtual.now) or waiter.is_ready():
                _waiters.remove(waiter)
                waiter.turn.release()
                return
        next(_driver)


def _block(is_ready: Callable[[], object], timeout: float | None = None) -> bool:
    """Let the other threads run until `is_ready()` or the timeout; return whether it is ready."""
    if is_ready():
        return True
    waiter = _Waiter(is_ready, timeout)
    _waiters.append(waiter)
    _pass_turn()
    waiter.turn.acquire()
    return bool(is_ready())


class _Lock:
    """Stands in for `threading.Lock`, on which conditions, events, semaphores and queues are built."""

    is_held = False

    def acquire(self, blocking: bool = True, timeout: float = -1) -> bool:
        if self.is_held and not (blocking and _block(lambda: not self.is_held, None if timeout < 0 else timeout)):
            return False
        self.is_held = True
        return True

    def release(self) -> None:
        if not self.is_held:
            raise RuntimeError("release unlocked lock")
        self.is_held = False

    def locked(self) -> bool:
        return self.is_held

    def _at_fork_reinit(self) -> None:
        self.is_held = False

    __enter__ = acquire

    def __exit__(self, *raised: object) -> None:
        self.release()


class _Started:
    """Stands in for the event with which a new thread, outside its turn, tells its parent that it exists."""

    def __init__(self) -> None:
        self._lock, self._is_set = _allocate(), False
        self._lock.acquire()
        self.wait = self._lock.acquire

    def set(self) -> None:
        self._is_set = True
        self._lock.release()

    def is_set(self) -> bool:
        return self._is_set


def _note_exception(error: BaseException) -> None:
    global _last_exception
    _last_exception = f"{type(error).__name__}: {error}".partition("\n")[0]
    virtual.remarks.add(f"warning the node raised {_last_exception}")


def _patch_threads() -> None:
    """Make new threads wait for their turn, and let `join`, locks and the end of the main thread pass it on."""
    running: set[threading.Thread] = set()

    def start(thread: threading.Thread) -> None:
        def run_in_turn() -> None:
            waiter.turn.acquire()
            try:
                run()
            except SystemExit:
                pass
            except BaseException as error:
                _note_exception(error)
                sys.__excepthook__(*sys.exc_info())
            running.discard(thread)
            _pass_turn()

        if thread._started.is_set():
            raise RuntimeError("threads can only be started once")
        waiter, run = _Waiter(lambda: True), thread.run
        thread.run, thread._started = run_in_turn, _Started()
        real_start(thread)
        running.add(thread)
        _waiters.append(waiter)
        virtual.remarks.add(THREADS)

    def start_function(function, arguments, keywords=None) -> None:
        threading.Thread(target=function, args=arguments, kwargs=keywords, daemon=True).start()

    def join(thread: threading.Thread, timeout: float | None = None) -> None:
        _block(lambda: thread not in running, timeout)

    def shut_down() -> None:
        if not hasattr(sys, "last_value"):  # the main thread did not raise
            _block(lambda: all(thread.daemon for thread in running))
        sys.stderr.flush()
        os._exit(1)

    real_start = virtual.patch(threading.Thread, "start", start)
    for name in ("start_new_thread", "start_new"):
        virtual.patch(_thread, name, start_function)
    threading.Thread.join, threading.Thread.is_alive = join, lambda thread: thread in running
    threading.Lock = threading._allocate_lock = _Lock
    threading._CRLock, threading._time, threading._shutdown = None, time.monotonic, shut_down
    virtual.after_import("queue", lambda queue: setattr(queue, "SimpleQueue", queue._PySimpleQueue))


def _descriptor(file) -> int:
    return file if isinstance(file, int) else file.fileno()


def _choose_pause(reading) -> float | None:
    """Return for how many seconds to block a loop that polls these files; None if only input can wake it."""
    if "clock" in virtual.remarks or 0 not in map(_descriptor, reading):
        return POLL_SECONDS
    if _timers() or any(waiter.is_ready() for waiter in _waiters):  # another thread may hand it some work
        return POLL_SECONDS
    if _polled_at < virtual.now:  # it sleeps between its polls
        virtual.remarks.add(NAPS)
    return None


def _select_in_turn(reading, writing, exceptional, timeout: float | None = None):
    """Stand in for `select.select`, and let other threads run while it waits.

    A loop that polls with a timeout of 0 would keep the turn for ever. After some empty polls it is made to block.
    """
    global _empty_polls, _polled_at
    if timeout is not None and timeout <= 0:
        _empty_polls += 1
        is_event_loop = virtual.caller() == "selectors"
        if _empty_polls > (MAX_LOOP_POLLS if is_event_loop else MAX_EMPTY_POLLS):
            _empty_polls, timeout = 0, POLL_SECONDS if is_event_loop else _choose_pause(reading)
        _polled_at = virtual.now
    if timeout is None or timeout > 0:
        _block(lambda: any(_select(reading, writing, exceptional, 0)), timeout)
    ready = _select(reading, writing, exceptional, 0)
    if any(ready):
        _empty_polls = 0
    return ready


class _Poll:
    """Stands in for the object that `select.poll` returns, and waits as `_select_in_turn` does."""

    def __init__(self, *hints: int, **named_hints: int) -> None:
        self._masks: dict[int, int] = {}

    def register(self, file, eventmask: int = select.POLLIN | select.POLLPRI | select.POLLOUT) -> None:
        self._masks[_descriptor(file)] = eventmask

    modify = register

    def unregister(self, file) -> None:
        del self._masks[_descriptor(file)]

    def poll(self, timeout: float | None = None) -> list[tuple[int, int]]:
        return self._wait(None if timeout is None or timeout < 0 else timeout / 1000)

    def _wait(self, seconds: float | None) -> list[tuple[int, int]]:
        kinds = select.POLLIN, select.POLLOUT
        reading, writing = ([file for file, mask in self._masks.items() if mask & kind] for kind in kinds)
        events: dict[int, int] = {}
        for kind, files in zip(kinds, _select_in_turn(reading, writing, [], seconds)):  # noqa: B905 (older Pythons)
            events.update({file: events.get(file, 0) | kind for file in files})
        return list(events.items())


class _Epoll(_Poll):
    """Stands in for `select.epoll`, whose flags have the same values and whose timeout is in seconds."""

    def poll(self, timeout: float | None = None, maxevents: int = -1) -> list[tuple[int, int]]:
        return self._wait(None if timeout is None or timeout < 0 else timeout)

    def close(self, *raised: object) -> None:
        self._masks.clear()

    def __enter__(self):
        return self

    __exit__ = close


def _patch_selectors(selectors) -> None:
    selectors.SelectSelector._select = staticmethod(_select_in_turn)
    selectors.DefaultSelector = selectors.PollSelector = selectors.EpollSelector = selectors.SelectSelector


def _patch_asyncio(asyncio) -> None:
    def handle(loop, context: dict) -> None:
        if "exception" in context:
            _note_exception(context["exception"])
        real(loop, context)

    real = virtual.patch(asyncio.BaseEventLoop, "call_exception_handler", handle)


def _has_data(descriptor: int) -> bool:
    readable, _, _ = _select([descriptor], [], [], 0)
    return bool(readable)


def _read_in_turn(size: int) -> bytes:
    """Read at most one line, as if it had arrived alone. A second would hide from `select` in a buffer."""
    _block(lambda: _has_data(0))
    data = _read(0, min(size, _line_lengths[0]) if _line_lengths else size)
    if _line_lengths:
        _line_lengths[0] -= len(data)
        if not _line_lengths[0]:
            del _line_lengths[0]
    return data


def _sleep_in_turn(seconds: float) -> None:
    _block(lambda: False, max(seconds, 0.001))


def _drive(commands, answers: int, node_input: int, node_output: int, imports: int, preloaded: set[str]):
    """Answer the adapter and carry out its commands. Yields whenever the node may be able to go on.

    At the end it writes to the pipe `imports` which modules of the library the node has needed.
    """
    is_idle = False
    while True:
        virtual.note_random_use()
        output = b""
        while _has_data(node_output) and (data := _read(node_output, 1 << 16)):
            output += data
        answer = {
            "output": output.decode(errors="replace"),
            "timer": not is_idle and (bool(_timers()) or "clock" in virtual.remarks),
            "remarks": sorted(virtual.remarks - {"clock"}),
            "exception": _last_exception,
        }
        _write(answers, _dumps(answer).encode() + b"\n")
        command = _loads(commands.readline() or '{"end": true}')
        is_idle, virtual.reads = False, 0
        if "end" in command:
            new = [name for name in sys.modules if name not in preloaded]
            library = [name for name in new if virtual.is_library_file(getattr(sys.modules[name], "__file__", None))]
            _write(imports, " ".join(library).encode()[:60_000])
            os._exit(0)
        elif "line" in command:
            virtual.now += 1_000_000  # an input takes a millisecond
            _line_lengths.append(_write(node_input, command["line"].encode() + b"\n"))
            yield
        else:
            is_idle = yield from _pass_time(lambda: _has_data(node_output))


def _timers() -> list[_Waiter]:
    return sorted((waiter for waiter in _waiters if waiter.deadline is not None), key=lambda waiter: waiter.deadline)


def _pass_time(has_output: Callable[[], object]):
    """Fire timers until the node writes something. Returns whether it has stayed silent for long."""
    pending = _timers()
    end = max([virtual.now + SILENCE_NS, *(timer.deadline for timer in pending)])
    for _ in range(MAX_FIRINGS):
        timers = _timers()
        if not timers or timers[0].deadline > end:
            virtual.now = max(virtual.now, end)
            return True
        virtual.now, virtual.reads = max(virtual.now, timers[0].deadline), 0
        yield
        if has_output():
            # Let the timers that are due very soon fire in the same step.
            near = [timer.deadline for timer in pending if timer.deadline <= virtual.now + TOGETHER_NS]
            virtual.now = max([virtual.now, *near])
            yield
            break
    return False


def _preload_modules(imports: int) -> None:
    """Import the modules that an instance has named on this pipe, so that later instances inherit them."""
    for name in _read(imports, 1 << 16).decode().split() if _has_data(imports) else ():
        try:  # noqa: SIM105 (contextlib may be the name of one of the node's modules)
            __import__(name)
        except ImportError:
            pass


def install() -> None:
    """Serve the adapter. Returns only in a new instance, which then runs the node."""
    global _driver
    os.environ["PRECEDE_CONTROL"] = "off"
    commands, answers = open(os.dup(0), "rb"), os.dup(1)  # noqa: SIM115 (open for the life of the process)
    _write(answers, b'{"host": "python"}\n')
    imports_reader, imports_writer = os.pipe()
    virtual.subprocess_severity = "incomplete"
    virtual.install()
    virtual.replace_input(_read_in_turn)
    _patch_threads()
    select.select, time.sleep = _select_in_turn, virtual.Function(_sleep_in_turn)
    select.poll = _Poll
    if hasattr(select, "epoll"):
        select.epoll = _Epoll
    virtual.after_import("selectors", _patch_selectors)
    virtual.after_import("asyncio", _patch_asyncio)
    virtual.after_import("signal", lambda signal: virtual.report_alarms(signal, ALARMS))
    virtual.watch_uvloop(lambda is_pending: virtual.remarks.add(ALARMS))
    while line := commands.readline():
        gc.freeze()  # else a collection in the child copies all pages
        child = os.fork()
        if child == 0:
            # The node's standard input and output become pipes whose other ends `_drive` holds.
            (reading, node_input), (node_output, writing) = os.pipe(), os.pipe()
            os.dup2(reading, 0)
            os.dup2(writing, 1)
            virtual.remarks.clear()
            virtual.now = virtual.EPOCH_NS
            virtual.reseed(_loads(line)["new"])  # the command {"new": seed} asks for an instance
            _driver = _drive(commands, answers, node_input, node_output, imports_writer, set(sys.modules))
            return
        # The parent waits for the instance to end, imports what that needed, and reports the end.
        _, status = os.waitpid(child, 0)
        _preload_modules(imports_reader)
        signal = f" (signal {os.WTERMSIG(status)})" if os.WIFSIGNALED(status) else ""
        _write(answers, _dumps({"ended": signal}).encode() + b"\n")
    os._exit(0)
