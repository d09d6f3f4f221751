"""The one owner of this process's signal handlers and timers. All other code passes callbacks to these functions.

- An *interrupt* is Ctrl-C or SIGTERM. It goes to the callback of the innermost `on_interrupt`.
- A *deadline* calls its callback at a moment of real time. Deadlines form a stack, and the innermost one has the timer.
- `every_cpu_seconds` polls by processor time.
- `cancel_on_signal` cancels a native call, during which Python runs no handler.

Each is a context manager. In this block, Ctrl-C calls `stop`, and so does the timer after a minute:

    with on_interrupt(stop), deadline(stop) as limit:
        limit.set(60)
        search()

Python runs handlers only in the main thread, so in other threads these contexts do nothing. The same holds for timers
in a browser: a time limit takes effect there only where the code looks at the clock. A callback runs between any two
instructions of the main thread, and what it raises is raised there. On Windows, a thread stands in for each timer.

A process that hangs in native code is beyond all of this; `cli/supervisor.py` ends it from outside.
"""

import _thread
import signal
import threading
import time
from collections.abc import Callable, Iterable, Iterator
from contextlib import AbstractContextManager, contextmanager
from functools import cache
from types import FrameType
from typing import Any

from .errors import Interrupted
from .portable import IN_BROWSER

Callback = Callable[[FrameType | None], None]
"""Receives the frame that was running when the signal arrived."""
_Handler = Callable[[int, FrameType | None], Any]

INTERRUPTS = (signal.SIGINT, signal.SIGTERM)
RESUME_SECONDS = 10.0
"""The least time that a deadline has left when an inner one ends, so that the result of the inner block can be used."""
CANCEL_INTERVAL = 0.05
"""Seconds between two attempts to cancel a native call."""
TICK_SECONDS = 0.01
"""Seconds between two looks of a `_TimerThread` at its clock."""


def available_signals(*names: str) -> tuple[signal.Signals, ...]:
    """Return those of the named signals, such as "SIGHUP", that this system has."""
    return tuple(getattr(signal, name) for name in names if hasattr(signal, name))


def _can_handle_signals() -> bool:
    return not IN_BROWSER and threading.current_thread() is threading.main_thread()


@contextmanager
def _restore_handlers(numbers: Iterable[signal.Signals]) -> Iterator[dict[int, Any]]:
    """Provide the present handlers of those signals whose handler may be replaced, and put them back afterwards.

    That excludes handlers of native code, such as a profiler's: Python could not put them back.
    """
    present = {number: signal.getsignal(number) for number in numbers} if _can_handle_signals() else {}
    handlers: dict[int, Any] = {number: handler for number, handler in present.items() if handler is not None}
    try:
        yield handlers
    finally:
        for number, handler in handlers.items():
            signal.signal(number, handler)


@contextmanager
def _handle(numbers: Iterable[signal.Signals], handler: _Handler) -> Iterator[dict[int, Any]]:
    """Handle these signals with `handler`. Provides the handlers that it replaces."""
    with _restore_handlers(numbers) as replaced:
        for number in replaced:
            signal.signal(number, handler)
        yield replaced


# Interrupts

_forwarded: list[list[int]] = []
"""For each active `forward_signals`, innermost last: the interrupts that have arrived."""


def raise_on_termination() -> None:
    """From now on, raise `Interrupted` on Ctrl-C, SIGTERM and SIGHUP, so that a command cleans up before it ends."""

    def interrupt(number: int, frame: FrameType | None) -> None:
        raise Interrupted

    for number in available_signals("SIGINT", "SIGTERM", "SIGHUP"):
        if signal.getsignal(number) in (signal.SIG_DFL, signal.default_int_handler):
            signal.signal(number, interrupt)


@contextmanager
def on_interrupt(callback: Callback, *, even_if_ignored: bool = False) -> Iterator[None]:
    """Call `callback` on Ctrl-C and SIGTERM, in place of the enclosing callback or handler.

    A signal that the process ignores, as a shell's background job does with Ctrl-C, stays ignored unless
    `even_if_ignored`. Inside `forward_signals` it always stays ignored.
    """

    def handler(number: int, frame: FrameType | None) -> None:
        record_signal(number)
        callback(frame)

    takes_all = even_if_ignored and not _forwarded
    numbers = [number for number in INTERRUPTS if takes_all or signal.getsignal(number) != signal.SIG_IGN]
    with _handle(numbers, handler):
        yield


@contextmanager
def relay_signals(callback: Callable[[int], None]) -> Iterator[None]:
    """Call `callback` with the number of each signal that would end this process, so that a child gets it instead."""
    numbers = available_signals("SIGINT", "SIGTERM", "SIGHUP", "SIGQUIT")
    heeded = [number for number in numbers if signal.getsignal(number) != signal.SIG_IGN]
    with _handle(heeded, lambda number, frame: callback(number)):
        yield


@contextmanager
def forward_signals() -> Iterator[None]:
    """Treat interrupts as a library must: they stop the job, and then reach the caller's own handler.

    The signal is raised again when the context ends, so child processes and temporary files are gone by then.
    """
    if not _can_handle_signals():
        yield
        return
    _forwarded.append([])
    try:
        yield
    finally:
        for number in dict.fromkeys(_forwarded.pop()):
            signal.raise_signal(number)


def record_signal(number: int) -> None:
    """Remember a signal that has stopped a job, so that `forward_signals` raises it again."""
    if _forwarded:
        _forwarded[-1].append(number)


def keep_interrupt_handlers() -> AbstractContextManager[object]:
    """Undo the changes that a library makes to the handlers of interrupts during this block."""
    return _restore_handlers(INTERRUPTS)


class DeferredSignals:
    """Interrupts that have arrived, and the `handlers` that have yet to run for them."""

    def __init__(self, handlers: dict[int, _Handler]) -> None:
        self.handlers = handlers
        self._arrived: list[int] = []

    def defer(self, number: int, frame: FrameType | None) -> None:
        """Record a signal, as its temporary handler. A second signal runs the real handlers at once."""
        self._arrived.append(number)
        if len(self._arrived) > 1:
            self.run_handlers()

    def run_handlers(self) -> None:
        """Run the real handlers of the recorded signals."""
        arrived, self._arrived = self._arrived, []
        for number in arrived:
            self.handlers[number](number, None)


_deferred: list[DeferredSignals] = []
"""One element during the outermost `defer_interrupts`, and none outside it."""


@contextmanager
def defer_interrupts() -> Iterator[None]:
    """Hold an interrupt back until `deliver_interrupts` or the end of the block. A second one is handled at once."""
    if _deferred or not _can_handle_signals():
        yield
        return
    handlers = {number: signal.getsignal(number) for number in INTERRUPTS}
    # SIG_DFL and SIG_IGN are no functions that could be called later, so such a signal is left as it is.
    deferred = DeferredSignals({number: handler for number, handler in handlers.items() if callable(handler)})
    _deferred.append(deferred)
    try:
        with _handle(map(signal.Signals, deferred.handlers), deferred.defer):
            yield
    finally:
        _deferred.clear()
    deferred.run_handlers()


def deliver_interrupts() -> None:
    """Handle the interrupt that `defer_interrupts` has held back, if there is one."""
    if _deferred and _can_handle_signals():
        _deferred[0].run_handlers()


# Timers


class _TimerThread:
    """An interval timer as `signal.setitimer` has them: a thread that makes Python run the handler of signal `number`.

    No real signal is sent, so a call that waits, such as `time.sleep`, is not woken up.
    """

    def __init__(self, number: signal.Signals, clock: Callable[[], float]) -> None:
        self._number, self._clock = number, clock
        self._lock = threading.RLock()
        self._due_at: float | None = None
        self._interval = 0.0
        self._is_running = False

    def set(self, seconds: float, interval: float = 0.0) -> tuple[float, float]:
        """Ring after `seconds` (0: never), and then after every `interval`. Return these two as they were."""
        with self._lock:
            now = self._clock()
            previous = 0.0 if self._due_at is None else max(self._due_at - now, 1e-6), self._interval
            self._due_at, self._interval = now + seconds if seconds else None, interval
            if seconds and not self._is_running:
                threading.Thread(target=self._watch, name="precede-timer", daemon=True).start()
                self._is_running = True
        return previous

    def _watch(self) -> None:
        while True:
            time.sleep(TICK_SECONDS)
            with self._lock:
                if self._due_at is None:
                    self._is_running = False
                    return
                if self._clock() >= self._due_at:
                    self.set(self._interval, self._interval)
                    _thread.interrupt_main(self._number)


if hasattr(signal, "setitimer") or IN_BROWSER:
    ALARM_SIGNAL, POLL_SIGNAL = signal.SIGALRM, signal.SIGVTALRM

    def _set_alarm_timer(seconds: float, interval: float = 0.0) -> tuple[float, float]:
        return signal.setitimer(signal.ITIMER_REAL, seconds, interval)

    def _set_poll_timer(seconds: float, interval: float = 0.0) -> tuple[float, float]:
        return signal.setitimer(signal.ITIMER_VIRTUAL, seconds, interval)

else:
    # Of the few signals that Windows has, Python has no other use for these two. A real `abort` still ends the process.
    ALARM_SIGNAL, POLL_SIGNAL = signal.SIGFPE, signal.SIGABRT
    _set_alarm_timer = _TimerThread(ALARM_SIGNAL, time.monotonic).set
    _set_poll_timer = _TimerThread(POLL_SIGNAL, time.process_time).set


# Deadlines


class Deadline:
    """A callback that `deadline` has put on the stack. It is called once for each `set`."""

    def __init__(self, callback: Callback) -> None:
        self.callback = callback
        self.due_at: float | None = None
        """A value of `time.monotonic()`; None while the deadline is not set."""

    def set(self, seconds: float) -> None:
        """Call the callback after `seconds`, instead of at the time that was set before."""
        self.due_at = time.monotonic() + seconds
        if _deadlines and _deadlines[-1] is self:
            set_alarm(max(seconds, 1e-6))  # 0 would cancel the alarm


_deadlines: list[Deadline] = []
"""The active deadlines, innermost last."""


@contextmanager
def deadline(callback: Callback) -> Iterator[Deadline]:
    """Provide a deadline that is not set yet. The enclosing deadlines wait until the block has ended.

    If other code has set the alarm, as pytest-timeout does, that alarm must ring, and the callback is never called.
    """
    entry = Deadline(callback)
    is_foreign_alarm = not _deadlines and is_alarm_set()
    with _handle(() if is_foreign_alarm else (ALARM_SIGNAL,), _on_alarm) as replaced:
        if not replaced:  # another thread, a browser, or a foreign alarm
            yield entry
            return
        set_alarm(0)
        _deadlines.append(entry)
        try:
            yield entry
        finally:
            _deadlines.remove(entry)
            set_alarm(0)
            if _deadlines and (due_at := _deadlines[-1].due_at) is not None:
                _deadlines[-1].set(max(RESUME_SECONDS, due_at - time.monotonic()))


def suspend_deadlines() -> AbstractContextManager[object]:
    """Let no deadline ring during a block that must not be broken off, and that watches the time itself."""
    return deadline(lambda frame: None)


def _on_alarm(number: int, frame: FrameType | None) -> None:
    if _deadlines:
        innermost = _deadlines[-1]
        innermost.due_at = None
        innermost.callback(frame)


def set_alarm(seconds: float) -> float:
    """Schedule SIGALRM after `seconds` (0 cancels it), and return the seconds that were left. Use `deadline`."""
    return 0.0 if IN_BROWSER else _set_alarm_timer(seconds)[0]


def is_alarm_set() -> bool:
    """Return whether a SIGALRM is scheduled."""
    return hasattr(signal, "getitimer") and signal.getitimer(signal.ITIMER_REAL)[0] > 0


# Polling by processor time


@contextmanager
def every_cpu_seconds(interval: float, callback: Callback) -> Iterator[None]:
    """Call `callback` whenever the process has used another `interval` of processor time, after the enclosing ones."""
    enclosing = signal.getsignal(POLL_SIGNAL)

    def handler(number: int, frame: FrameType | None) -> None:
        if callable(enclosing):
            enclosing(number, frame)
        callback(frame)

    if IN_BROWSER:  # there is no timer to set: the playground raises the signal a few times a second
        signal.signal(POLL_SIGNAL, handler)
        try:
            yield
        finally:
            signal.signal(POLL_SIGNAL, enclosing)
        return
    with _handle((POLL_SIGNAL,), handler) as replaced:
        if not replaced:
            yield
            return
        left, enclosing_interval = _set_poll_timer(interval, interval)
        try:
            yield
        finally:
            # Linux adds a clock tick whenever this timer is set, so many short blocks would put it off for long.
            _set_poll_timer(min(left, enclosing_interval or left), enclosing_interval)


@contextmanager
def keep_polling_after_fork() -> Iterator[None]:
    """Let `every_cpu_seconds` go on in a child that this block forks. A child inherits no timer by itself."""
    timer = signal.getitimer(signal.ITIMER_VIRTUAL)
    yield
    signal.setitimer(signal.ITIMER_VIRTUAL, *timer)


# Native calls


class SignalListener:
    """A thread that calls `cancel` when a signal arrives. Python writes each signal's number to `wakeup_socket`."""

    def __init__(self) -> None:
        import socket  # only the prover needs it

        self.cancel: Callable[[], object] | None = None
        """What makes the running native call return; None outside `cancel_on_signal`."""
        self._reader, self.wakeup_socket = socket.socketpair()
        self.wakeup_socket.setblocking(False)
        self._thread = threading.Thread(target=self._listen, name="precede-signals", daemon=True)
        self._thread.start()

    def close(self) -> None:
        """End the thread."""
        import socket

        if self._thread.is_alive():  # a forked child has no such thread, and must not end that of its parent
            self.wakeup_socket.shutdown(socket.SHUT_RDWR)  # closing would not do: such a child holds the socket too
            self._thread.join()
        self.wakeup_socket.close()
        self._reader.close()

    def _listen(self) -> None:
        while received := self._reader.recv(1):
            # The signal of `every_cpu_seconds` arrives all the time: no long call could ever finish.
            cancel = None if received[0] == POLL_SIGNAL else self.cancel
            while cancel is not None and cancel is self.cancel:  # the call may not have started yet, so keep trying
                cancel()
                time.sleep(CANCEL_INTERVAL)


_get_listener = cache(SignalListener)


def stop_listener() -> None:
    """End the thread of `cancel_on_signal`, which rules out a fork, until its next block. Call this outside one."""
    if _can_handle_signals() and _get_listener.cache_info().currsize:
        _get_listener().close()
        _get_listener.cache_clear()


@contextmanager
def cancel_on_signal(cancel: Callable[[], object]) -> Iterator[None]:
    """Call `cancel` from another thread, until the block ends, once a signal waits for its handler.

    The block makes a native call that releases the interpreter lock, and `cancel` makes that call return. The handler
    then runs as usual. If it raises nothing, the caller should repeat the call.
    """
    if not _can_handle_signals():
        yield
        return
    listener = _get_listener()
    listener.cancel = cancel
    previous = signal.set_wakeup_fd(listener.wakeup_socket.fileno(), warn_on_full_buffer=False)
    try:
        yield
    finally:
        listener.cancel = None
        signal.set_wakeup_fd(previous)


# Forked workers


@contextmanager
def block_signals() -> Iterator[Callable[[], None]]:
    """Hold signals back while this process forks workers, which must not run its callbacks.

    Provides the function that each worker calls first. The worker then ignores Ctrl-C, since the main process ends its
    workers, and has no deadline.
    """
    mask = signal.pthread_sigmask(signal.SIG_BLOCK, available_signals("SIGINT", "SIGTERM", "SIGHUP", "SIGALRM"))

    def reset_in_worker() -> None:
        _deadlines.clear()
        _deferred.clear()
        signal.signal(signal.SIGINT, signal.SIG_IGN)
        signal.signal(signal.SIGTERM, signal.SIG_DFL)
        if callable(signal.getsignal(signal.SIGHUP)):
            signal.signal(signal.SIGHUP, signal.SIG_DFL)
        signal.pthread_sigmask(signal.SIG_SETMASK, mask)

    try:
        yield reset_in_worker
    finally:
        signal.pthread_sigmask(signal.SIG_SETMASK, mask)
