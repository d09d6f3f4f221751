"""What Jupyter and pytest show of an error in place of its traceback, most of whose frames are precede's own."""

import linecache
import traceback
from contextlib import suppress
from types import FrameType

from precede.checker.core.trace.failure import Frame, format_frames
from precede.checker.core.trace.failure_frames import describe_failure
from precede.checker.support.errors import PrecedeError
from precede.checker.support.notebook_cells import name_source

HIDDEN_PACKAGES = ("precede", "contextlib", "IPython", "_pytest", "pluggy")


def is_callers_frame(frame: FrameType) -> bool:
    """Return whether a frame belongs neither to precede nor to the tool that runs the user's code."""
    return str(frame.f_globals.get("__name__")).partition(".")[0] not in HIDDEN_PACKAGES


def format_cause(error: PrecedeError) -> list[str]:
    """Return the frames of the model or property that has raised, and the run to that, as far as they are known."""
    if error.report is not None:
        with suppress(Exception):  # the report calls the model again, and a second error must not hide the first
            return list(map(str, error.report.lines()))
    return format_frames(describe_failure(error).frames)


def format_error(error: PrecedeError) -> list[str]:
    """Return the user's call of precede, the cause of the error, and its message."""
    calls = []
    for frame, line in traceback.walk_tb(error.__traceback__):
        if is_callers_frame(frame):
            file, function = frame.f_code.co_filename, frame.f_code.co_name
            calls.append(Frame(name_source(file), line, function, linecache.getline(file, line).strip(), ()))
    return [*format_frames(calls), *format_cause(error), "", f"{type(error).__name__}: {error}"]
