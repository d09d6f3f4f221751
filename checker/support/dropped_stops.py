"""Raises an exception that stops a call once more, if the code in which it was raised has dropped it.

A signal handler stops a call by raising an exception between two instructions. Python drops that exception if a
finalizer such as `__del__` is running, and a bare `except:` does so too. Another signal would most likely arrive at the
same place. So the exception is raised by a trace function instead, at the next line outside that place.
"""

import sys
from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from types import FrameType
from typing import Any


def raise_at_next_line(error: BaseException, frames: Sequence[FrameType]) -> None:
    """Raise `error` in the first of these running frames that begins a line. They are given outermost first."""
    trace_before = sys.gettrace()

    def trace(frame: FrameType, event: str, argument: object) -> Any:
        if event == "line":
            for traced in frames:
                traced.f_trace = None
            raise error  # with that, Python also ends the tracing
        if event == "return" and frame is frames[0]:
            sys.settrace(trace_before)
        return trace

    for frame in frames:
        frame.f_trace = trace
    if frames:
        sys.settrace(lambda *_: None)  # Python calls the function of a frame only while there is a global one


@contextmanager
def raise_after_finalizers(*kinds: type[BaseException]) -> Iterator[None]:
    """If a finalizer ends with an exception of these `kinds`, raise it in the code that the finalizer interrupted."""
    hook_before = sys.unraisablehook

    def hook(dropped: sys.UnraisableHookArgs) -> None:
        if not isinstance(dropped.exc_value, kinds):
            hook_before(dropped)
            return
        frames = []
        frame = sys._getframe().f_back
        while frame is not None:
            frames.append(frame)
            frame = frame.f_back
        raise_at_next_line(dropped.exc_value, frames[::-1])

    sys.unraisablehook = hook
    try:
        yield
    finally:
        sys.unraisablehook = hook_before
