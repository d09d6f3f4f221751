"""Lets code that checks its limits between calls of a model also check them during a call that does not return."""

from __future__ import annotations

import signal
import threading
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from types import FrameType

from precede.checker.support.errors import Stop
from precede.checker.support.portable import available_signals
from .limits import active_monitor
from .loading.user_code import find_user_call_frame

POLL_SECONDS = 0.5
"""Processor time between two looks at the running call."""


class _PollFailed(Stop):
    """Carries the exception of `poll` through the user's code, which must not be blamed for it or catch it."""

    def __init__(self, error: Exception) -> None:
        self.error = error


@contextmanager
def poll_stuck_calls(poll: Callable[[float], object]) -> Iterator[None]:
    """Call `poll(seconds)` regularly while one call of user code keeps running, with the processor time that it took.

    What `poll` raises ends the call and the block. It runs in a signal handler, so it must not print. An enclosing
    block keeps polling. The timer counts processor time, because searches inside the block use the real-time alarm;
    their `LimitMonitor` ends their own calls. Without such timers (Windows), outside the main thread, and if native
    code such as a profiler handles the timer's signal, this does nothing.
    """
    running_call: FrameType | None = None
    seconds = 0.0

    def on_timer(number: int, frame: FrameType | None) -> None:
        nonlocal running_call, seconds
        if callable(old_handler):
            old_handler(number, frame)
        previous_call, running_call = running_call, find_user_call_frame(frame)
        seconds = seconds + POLL_SECONDS if running_call is not None and running_call is previous_call else 0.0
        if seconds and not active_monitor():
            try:
                poll(seconds)
            except Exception as error:
                raise _PollFailed(error) from None

    is_main_thread = threading.current_thread() is threading.main_thread()
    if not is_main_thread or not available_signals("SIGVTALRM") or signal.getsignal(signal.SIGVTALRM) is None:
        yield
        return
    old_handler = signal.getsignal(signal.SIGVTALRM)
    signal.signal(signal.SIGVTALRM, on_timer)
    old_timer = signal.setitimer(signal.ITIMER_VIRTUAL, POLL_SECONDS, POLL_SECONDS)
    try:
        yield
    except _PollFailed as failure:
        raise failure.error from None
    finally:
        signal.setitimer(signal.ITIMER_VIRTUAL, *old_timer)
        signal.signal(signal.SIGVTALRM, old_handler)
