"""Tells the frames of a model's code from those of the checker, and applies the answer limit to the model's calls."""

import sys
import traceback
from collections.abc import Callable
from contextlib import AbstractContextManager
from pathlib import Path
from types import CodeType, FrameType
from typing import Any

from precede.checker.support.answer_limit import DEFAULT_ANSWER_LIMIT, CallStopped, get_answer_limit, limit_calls
from ..code.reach import is_checker_module
from .user_code import calls_user_code

UNCOUNTED_MODULES = ("importlib._bootstrap", "bdb", "pydevd", "_pydevd_bundle", "debugpy")
"""While one of these modules or packages runs, the time is that of an import or a debugger, and not the model's."""
LIBRARY_FOLDERS = {"site-packages", "dist-packages"}

_model_callers: set[CodeType] = set()


def calls_model[Function: Callable[..., Any]](function: Function) -> Function:
    """Mark a function that calls a model, and that handles `CallStopped`. Only such calls are limited."""
    _model_callers.add(function.__code__)
    return calls_user_code(function)


def limit_model_calls(seconds: float | None = None) -> AbstractContextManager[None]:
    """Return a context with this answer limit; by default with that of the enclosing context, or the usual one."""
    return limit_calls(seconds or get_answer_limit() or DEFAULT_ANSWER_LIMIT, find_model_frames)


def list_user_frames(exception: BaseException) -> list[tuple[FrameType, int]]:
    """Return the user's own frames in a traceback, outermost first, each with its line.

    Those of an installed package count only if the outermost frame is in that package too. Of a call that was stopped,
    the frames end with the one that loops: it is chance which function that one was calling.
    """
    places = [(frame, line or 0) for frame, line in traceback.walk_tb(exception.__traceback__) if _is_user_frame(frame)]
    if isinstance(exception, CallStopped):
        places = [(frame, line) for frame, line in places if frame in exception.frames]
    own_packages = (None, _find_library(places[0][0])) if places else ()
    return [(frame, line) for frame, line in places if _find_library(frame) in own_packages]


def _find_library(frame: FrameType) -> str | None:
    """Return the installed package whose code a frame runs; None for other code."""
    is_installed = not LIBRARY_FOLDERS.isdisjoint(Path(frame.f_code.co_filename).parts)
    return _get_module(frame).partition(".")[0] if is_installed else None


def _is_user_frame(frame: FrameType) -> bool:
    """Return whether a frame runs neither the checker nor Python's standard library."""
    module = _get_module(frame)
    return not is_checker_module(module) and module.partition(".")[0] not in sys.stdlib_module_names


def _get_module(frame: FrameType) -> str:
    return str(frame.f_globals.get("__name__"))


def find_model_frames(frame: FrameType | None) -> list[FrameType]:
    """Return the model's frames in the call that encloses `frame`, outermost first; none if its time does not count."""
    frames = []
    while frame is not None and frame.f_code not in _model_callers:
        module = _get_module(frame)
        if module in UNCOUNTED_MODULES or module.partition(".")[0] in UNCOUNTED_MODULES:
            return []
        if _is_user_frame(frame):
            frames.append(frame)
        frame = frame.f_back
    return [] if frame is None else frames[::-1]
