"""Lets code that checks its limits between calls of a model also check them during a call that does not return.

A user's model may loop for ever, and the prover, for one, would then never look at its time limit again. Inside
`poll_stuck_calls`, a timer inspects the stack. If it finds the same frame of a call into user code twice in a row, that
call counts as stuck, and the caller's `poll` gets the chance to raise.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator
from contextlib import contextmanager
from types import FrameType

from precede.checker.support.errors import Stop
from precede.checker.support.signals import every_cpu_seconds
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
    block keeps polling. A search inside the block ends its own calls, with its `LimitMonitor`. On Windows and outside
    the main thread, this does nothing.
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
