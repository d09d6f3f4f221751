"""Runs user code: executes instrumented modules, and words the errors of models and properties.

An exception in a model or a property must become one line for the user, while Ctrl-C must pass through.
"""

import signal
import sys
import traceback
from collections.abc import Callable, Sequence
from importlib.machinery import ModuleSpec, SourceFileLoader
from itertools import count
from types import CodeType, FrameType, ModuleType
from typing import Any

from precede.checker.support.environment import hide_environment
from precede.checker.support.errors import Stop
from .labels import ModuleLabels
from .prints import redirect_stdout_to_stderr

_user_code_callers: set[CodeType] = set()
"""The code objects of the functions that are decorated with `calls_user_code`."""


def execute_module(
    code: CodeType, labels: ModuleLabels, name: str, file: str | None, package: str | None
) -> ModuleType:
    """Run instrumented code as a new module called `name`, with a number appended if that name is taken.

    Earlier modules are never replaced, because pickle finds their classes by module name.
    """
    with redirect_stdout_to_stderr():
        names = (name if number == 1 else f"{name}_{number}" for number in count(1))
        module = ModuleType(next(free for free in names if free not in sys.modules))
        module.__file__ = file
        module.__package__ = package  # deprecated, but the user's code and cloudpickle may still read it
        # Since Python 3.15, formatting a traceback warns of a module without a loader in its spec. The spec has no
        # location, because the module cannot be imported by this name.
        spec_name = module.__name__
        if package:  # a relative import warns unless the spec lies in the package, also for a copy of its __init__.py
            spec_name = f"{package}.{spec_name.rpartition('.')[2]}"
        loader = SourceFileLoader(spec_name, file or "")
        module.__spec__ = ModuleSpec(spec_name, loader)
        module.__dict__.update(labels.namespace(), __loader__=loader)
        sys.modules[module.__name__] = module
        try:
            exec(code, module.__dict__)
        except BaseException:
            del sys.modules[module.__name__]
            raise
    return module


def calls_user_code[Function: Callable[..., Any]](function: Function) -> Function:
    """Mark a function as an entry point into user code, so that `find_user_call_frame` finds its frames."""
    _user_code_callers.add(function.__code__)
    return function


def find_user_call_frame(frame: FrameType | None) -> FrameType | None:
    """Return the frame of the call into user code that encloses `frame`, or None. The frame identifies the call."""
    while frame is not None and frame.f_code not in _user_code_callers:
        frame = frame.f_back
    return frame


def raise_if_stop(error: BaseException) -> None:
    """Re-raise `error` if it is a request to stop, such as Ctrl-C, that arrived while user code ran.

    A plain KeyboardInterrupt counts only if Python's default SIGINT handler is active; else the user code raised it.
    """
    has_default_handler = signal.getsignal(signal.SIGINT) is signal.default_int_handler
    if isinstance(error, Stop) or (has_default_handler and isinstance(error, KeyboardInterrupt)):
        raise error


def format_names(names: Sequence[str], limit: int = 12) -> str:
    """Join the first `limit` names with commas, for a one-line error message."""
    return ", ".join(names[:limit]) + (f" and {len(names) - limit} more" if len(names) > limit else "") or "none"


def error_line(error: BaseException, filename: str) -> int | None:
    """Return the innermost line of `filename` in the traceback of `error`; None if the file does not occur."""
    frames = traceback.extract_tb(error.__traceback__)
    return next((frame.lineno for frame in reversed(frames) if frame.filename == filename), None)


def format_exception(error: BaseException) -> str:
    """Format the type and the message of an exception in one line."""
    text = " ".join(hide_environment(str(error.msg if isinstance(error, SyntaxError) else error)).split())
    return f"{type(error).__name__}: {text}" if text else type(error).__name__
