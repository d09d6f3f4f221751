"""Stops a search at its limits on states, time and memory, or on Ctrl-C and SIGTERM.

A search polls its `LimitMonitor`, and ends cleanly with a partial result. It cannot poll while a call of the model does
not return. So a timer fires `GRACE_SECONDS` after the time limit or the signal, and raises `Aborted` inside that call.

Work that does not count as search time, such as compiling, pauses the clock; `paused_for()` then names that work.

Other jobs, such as the prover, check limits of their own between calls of the model. For them, `poll_stuck_calls`
inspects the stack by a timer: a call of user code that it finds twice in a row is stuck, and their `poll` may raise.
"""

import sys
from collections.abc import Callable, Iterator
from contextlib import ExitStack, contextmanager
from contextvars import ContextVar
from dataclasses import dataclass
from types import FrameType
from typing import TYPE_CHECKING, NoReturn

from precede.checker.support.clock import paused_for, search_time
from precede.checker.support.dropped_stops import raise_at_next_line
from precede.checker.support.errors import Stop
from precede.checker.support.hooks import notify
from precede.checker.support.notebook_cells import name_source
from precede.checker.support.portable import current_memory, processor_seconds, worker_count
from precede.checker.support.progress import Progress, counted
from precede.checker.support.signals import Deadline, deadline, every_cpu_seconds, on_interrupt
from precede.checker.support.stop_reason import (
    INTERRUPTED,
    OUT_OF_MEMORY,
    Stopped,
    StopReason,
    is_interrupt,
    time_is_up,
)
from .loading.model_frames import find_model_frames, list_user_frames
from .loading.user_code import find_user_call_frame

if TYPE_CHECKING:
    from precede.checker.support.process_pool import ProcessPool
    from .result import Schedule


class ProcessorBudget:
    """So many `seconds` of processor time from now on, with that of workers. A busy machine gets as far with them."""

    def __init__(self, seconds: float) -> None:
        self.seconds = seconds
        self._ends_at, self._next_look = processor_seconds() + seconds, 0.0

    def is_spent(self) -> bool:
        """Return whether the time is used up. Measuring is slow, so the answer may be `POLL_SECONDS` late."""
        if search_time() < self._next_look:
            return False
        if processor_seconds() >= self._ends_at:
            return True
        self._next_look = search_time() + POLL_SECONDS
        return False


@dataclass(frozen=True)
class Limits:
    """Limits of one search; None means unlimited. `memory_bytes` counts this process and its workers."""

    states: int | None = None
    seconds: float | None = None
    memory_bytes: int | None = None
    spent: float = 0.0
    """The part of `seconds` that earlier searches for the same problem have used."""
    is_nested: bool = False
    """Whether this search runs inside another one, which keeps handling the signals and stops it too."""
    workers: int | None = None
    """How many processors the search may keep busy. None: as many as the enclosing check, by default all."""
    budget: ProcessorBudget | None = None
    """A limit on processor time, which all searches with these limits share."""

    @property
    def worker_count(self) -> int:
        """The number of processes or threads that may work at once, the calling thread included."""
        return self.workers or worker_count()


GRACE_SECONDS = 2.0
"""Seconds after the time limit before a model call that does not return is aborted."""
POLL_SECONDS = 0.5
"""Processor time between two looks of `poll_stuck_calls` at the running call."""

_innermost: ContextVar[LimitMonitor | None] = ContextVar("innermost monitor", default=None)


class Aborted(Stop):
    """Aborts a model call that outlasts the time limit or Ctrl-C. A second Ctrl-C raises it anywhere."""

    def __init__(self, is_in_call: bool = False) -> None:
        super().__init__(f"{paused_for() or 'the last call of the model'} was broken off")
        self._is_in_call = is_in_call

    def __str__(self) -> str:
        """Add the file and line that the user's code had reached, once the exception has passed through it."""
        places = list_user_frames(self) if self._is_in_call else []
        if not places:
            return super().__str__()
        frame, line = places[-1]
        return f"{super().__str__()} ({name_source(frame.f_code.co_filename)}, line {line})"


def active_monitor() -> LimitMonitor | None:
    """Return the monitor of the search that this thread is running, if any."""
    return _innermost.get()


class LimitMonitor:
    """Decides when a search must stop, and records why in `reason`.

    As a context manager it turns the first Ctrl-C or SIGTERM into an orderly stop. A second one, or a model call that
    continues past the time limit or the first signal, raises `Aborted`.
    """

    def __init__(self, limits: Limits, on_progress: Callable[[Progress], None] | None, engine: str = "") -> None:
        self.engine = engine
        """The name under which progress is reported."""
        self.limits = limits
        self.on_progress = on_progress
        self._started = search_time()
        self.reason: Stopped | None = None
        self.violated: tuple[str, ...] = ()
        """Set by the search, for `Progress`."""
        self.find_schedule: Callable[[str], Schedule] | None = None
        """Set by a search that can return the run to one of these violations while it reports its progress."""
        self.finished = False
        """Set by the search once it only builds its result, which must not be aborted."""
        self._cleanup = ExitStack()
        self._enclosing = _innermost.get()
        """The monitor of the search inside which this one runs. If the limits are nested, both stop together."""
        self._pool: ProcessPool | None = None
        """The worker processes of the search. Their memory counts, and they end with it."""

    def __enter__(self) -> LimitMonitor:
        with ExitStack() as cleanup:
            if self.limits.is_nested:
                cleanup.callback(self._stop_pool)
            else:
                watchdog = _Watchdog(self)
                cleanup.enter_context(on_interrupt(watchdog.on_interrupt, even_if_ignored=True))
                cleanup.callback(self._stop_pool)  # after the deadline has ended, and while Ctrl-C is still handled
                watchdog.timer = cleanup.enter_context(deadline(watchdog.on_timer))
                if self.limits.seconds is not None or self.limits.budget:
                    watchdog.look_at_limit()
            cleanup.callback(_innermost.reset, _innermost.set(self))
            self._cleanup = cleanup.pop_all()
        return self

    def __exit__(self, *raised: object) -> None:
        self.find_schedule = None  # it would keep the search's memory until the next garbage collection
        self._cleanup.close()

    def replace_pool(self, pool: ProcessPool | None) -> None:
        """Stop the workers of this search and of the enclosing ones; `pool` takes their place until the end."""
        if self._enclosing:
            self._enclosing.replace_pool(None)
        self._stop_pool()
        self._pool = pool

    def _stop_pool(self) -> None:
        if self._pool:
            self._pool.stop()

    def _memory(self) -> int:
        return current_memory() + (self._pool.memory() if self._pool else 0)

    def record(self, aborted: Aborted) -> None:
        """Add to the reason which activity was aborted. The search that has raised `aborted` gets that reason too."""
        if self.limits.is_nested and self._enclosing and self._enclosing.is_interrupted():
            self._enclosing.record(aborted)
            self.reason = self._enclosing.reason
        else:
            self.reason = (self.reason or INTERRUPTED) + f"; {aborted}"
            self.reason.is_aborted = True

    @property
    def seconds(self) -> float:
        """Seconds since the start, without those of `pause_time_limit`."""
        return search_time() - self._started

    def seconds_left(self) -> float:
        """Return the time until the limit; negative after it, or without one."""
        return (self.limits.seconds or 0.0) - self.limits.spent - self.seconds

    def is_interrupted(self) -> bool:
        """Return whether a signal or the time limit demands a stop; cheap enough to call for every model call."""
        if self.reason is None and self.limits.seconds is not None and self.seconds_left() < 0:
            self.reason = time_is_up(self.limits.seconds)
        if self.reason is None and self.limits.budget and self.limits.budget.is_spent():
            self.reason = time_is_up(self.limits.budget.seconds)
        if self.reason is None and self.limits.is_nested and self._enclosing and self._enclosing.is_interrupted():
            self.reason = self._enclosing.reason
        return self.reason is not None

    def must_stop(self, states: int, transitions: int, frontier: int, depth: int, engine: str = "") -> bool:
        """Report progress (under the name `engine`, or else `self.engine`); return whether to stop.

        The counts are those so far: states found, transitions taken, states still to expand, and the depth reached.
        """
        if self.on_progress is not None:
            engine = (engine or self.engine) if self.limits.states is None else ""
            counts = states, transitions, frontier, depth
            self.on_progress(Progress(*counts, self.seconds, current_memory(), engine, self.violated))
        if self.is_interrupted():
            return True
        if self.limits.states is not None and states >= self.limits.states:
            limit = counted(self.limits.states, "state")
            self.reason = Stopped(f"the limit of {limit} was reached", StopReason.STATE_LIMIT)
        elif (memory := self.limits.memory_bytes) is not None and self._memory() > memory:
            self.reason = Stopped(f"the memory limit of {memory:,} bytes was reached", StopReason.MEMORY)
        return self.reason is not None


class _Watchdog:
    """Handles the signals of the outermost search, and aborts a model call that keeps it from stopping."""

    def __init__(self, monitor: LimitMonitor) -> None:
        self.monitor = monitor
        self.timer: Deadline | None = None
        self._running_call: FrameType | None = None
        """The call of user code that was running at the last signal or timer, to see whether it is stuck."""
        self._has_aborted = False

    def look_again(self, seconds: float = 0.0) -> None:
        """Set the timer to these seconds plus the grace period."""
        if self.timer:
            self.timer.set(max(0.0, seconds) + GRACE_SECONDS)

    def look_at_limit(self) -> None:
        """Set the timer for the time limit. The clock cannot tell when a budget ends, so that needs regular looks."""
        limits = self.monitor.limits
        self.look_again(self.monitor.seconds_left() if limits.seconds and not limits.budget else 0.0)

    def on_interrupt(self, frame: FrameType | None) -> None:
        """Ask the search to stop; abort it if it was asked before."""
        if self.monitor.reason is not None:
            self._abort(frame)
        self.monitor.reason = INTERRUPTED
        self._running_call = find_user_call_frame(frame)
        self.look_again()
        if sys.stderr is not None and sys.stderr.isatty():
            notify("\nstopping after the call that is running; Ctrl-C again aborts it")

    def on_timer(self, frame: FrameType | None) -> None:
        """Abort a search that has ignored a request to stop; otherwise set the timer again."""
        monitor = self.monitor
        if monitor.finished:
            return
        call = find_user_call_frame(frame)
        is_same_call = call is not None and call is self._running_call
        self._running_call = call
        if paused_for():
            self.look_again()
        elif not monitor.is_interrupted():  # earlier pauses have moved the time limit
            self.look_at_limit()
        elif self._may_go_on(is_same_call):
            self.look_again()
        else:
            self._abort(frame)

    def _abort(self, frame: FrameType | None) -> NoReturn:
        """Raise `Aborted`, and look again later: the model may catch it, or the search may meet another stuck call."""
        call = find_user_call_frame(frame)
        aborted = Aborted(is_in_call=call is not None)
        if self._has_aborted and call is self._running_call:
            raise_at_next_line(aborted, find_model_frames(frame))
        self._has_aborted = True
        self._running_call = call
        self.look_again()
        raise aborted

    def _may_go_on(self, is_same_call: bool) -> bool:
        """Return whether a search that should have stopped gets another grace period."""
        if (active_monitor() or self.monitor).finished:  # a nested search is building its result
            return True
        # After Ctrl-C or an abort, the search may take its time to end, unless one call of the model keeps running.
        return (self._has_aborted or is_interrupt(self.monitor.reason)) and not is_same_call


class _PollFailed(Stop):
    """Carries the exception of `poll` through the user's code, which must not be blamed for it or catch it."""

    def __init__(self, error: Exception) -> None:
        self.error = error


@contextmanager
def poll_stuck_calls(poll: Callable[[float], object]) -> Iterator[None]:
    """Call `poll(seconds)` regularly while one call of user code keeps running, with the processor time that it took.

    What `poll` raises ends the call and the block. It runs in a signal handler, so it must not print. An enclosing
    block keeps polling. A search inside the block ends its own calls, with its `LimitMonitor`. Outside the main thread,
    this does nothing.
    """
    running_call: FrameType | None = None
    seconds = 0.0

    def on_timer(frame: FrameType | None) -> None:
        nonlocal running_call, seconds
        previous_call, running_call = running_call, find_user_call_frame(frame)
        seconds = seconds + POLL_SECONDS if running_call is not None and running_call is previous_call else 0.0
        if seconds and not active_monitor():
            try:
                poll(seconds)
            except Exception as error:
                raise _PollFailed(error) from None

    try:
        with every_cpu_seconds(POLL_SECONDS, on_timer):
            yield
    except _PollFailed as failure:
        raise failure.error from None


@contextmanager
def record_early_stop(watch: LimitMonitor) -> Iterator[None]:
    """Turn lack of memory, or an aborted model call, into the reason why the search has stopped."""
    try:
        yield
    except MemoryError:
        watch.reason = OUT_OF_MEMORY
    except Aborted as aborted:
        watch.record(aborted)
