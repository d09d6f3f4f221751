"""Stops a call that has not returned after the *answer limit*, a number of seconds of processor time.

The calls themselves do nothing for this, so it costs a search no time. A timer looks at the stack a few times a second,
and adds up the time between those looks that find one and the same call running.

`signals.every_cpu_seconds` is all that this needs of the system. Where that does nothing, there is no limit.
"""

from collections.abc import Callable, Iterator
from contextlib import contextmanager
from contextvars import ContextVar
from types import FrameType

from .clock import paused_for
from .dropped_stops import raise_after_finalizers, raise_at_next_line
from .errors import Stop
from .portable import thread_seconds
from .signals import every_cpu_seconds

DEFAULT_ANSWER_LIMIT = 5.0
LOOKS_PER_LIMIT = 10
MIN_INTERVAL, MAX_INTERVAL = 0.001, 0.25
"""The seconds of processor time between two looks."""

FrameFinder = Callable[[FrameType | None], list[FrameType]]
"""Given the running frame, returns the frames of the call that is limited, outermost first; none outside of a call."""


class CallStopped(BaseException):
    """Raised inside a call that has run for `seconds`. It is no `Exception`, so that the call does not handle it.

    `frames` were running at every look, outermost first. So the last of them has the loop.
    """

    def __init__(self, seconds: float, frames: list[FrameType]) -> None:
        super().__init__(f"stopped after {seconds:g} s")
        self.seconds, self.frames = seconds, frames


class _CallWatcher:
    """Measures for how long the present call has run."""

    def __init__(self, limit: float, find_frames: FrameFinder) -> None:
        self.limit = limit
        self.interval = min(max(limit / LOOKS_PER_LIMIT, MIN_INTERVAL), MAX_INTERVAL)
        self._find_frames = find_frames
        self._frames: list[FrameType] = []
        self._seconds = self._last_look = 0.0

    def look(self, frame: FrameType | None) -> None:
        """Raise `CallStopped` if the running call has used up its time."""
        if _innermost.get() is not self:
            return
        now, frames = thread_seconds(), self._find_frames(frame)
        elapsed, self._last_look = now - self._last_look, now
        if not frames or paused_for():
            return
        lasting = [new for new, old in zip(frames, self._frames, strict=False) if new is old]
        if not lasting:
            self._frames, self._seconds = frames, 0.0
            return
        # A look comes late after a long pause in native code, such as a garbage collection of all the search's objects.
        # The call may be innocent of that, so only a part of it counts.
        was_stopped = self._seconds >= self.limit
        self._seconds += min(elapsed, self.limit / LOOKS_PER_LIMIT * 2)
        self._frames = lasting
        if self._seconds >= self.limit:
            stopped = CallStopped(self.limit, lasting)
            if was_stopped:  # the call has caught the first exception, and would catch this one too
                raise_at_next_line(stopped, lasting)
            raise stopped


_innermost: ContextVar[_CallWatcher | None] = ContextVar("innermost call watcher", default=None)


def get_answer_limit() -> float | None:
    """Return the seconds of the innermost `limit_calls`; None outside of one."""
    watcher = _innermost.get()
    return watcher.limit if watcher else None


@contextmanager
def limit_calls(seconds: float, find_frames: FrameFinder) -> Iterator[None]:
    """Raise `CallStopped` in each call that runs for `seconds`. This limit replaces that of an enclosing block."""
    watcher = _CallWatcher(seconds, find_frames)
    token = _innermost.set(watcher)
    try:
        with raise_after_finalizers(CallStopped, Stop), every_cpu_seconds(watcher.interval, watcher.look):
            yield
    finally:
        _innermost.reset(token)
