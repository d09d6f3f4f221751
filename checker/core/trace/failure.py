"""The error with which a run ends, and the frames of the user's code at that moment, as a trace stores them."""

from __future__ import annotations

from typing import NamedTuple

from .fields import JsonFields
from .values import printable

MAX_FRAMES = 10
"""Of a deeper stack, such as that of an endless recursion, the frames in the middle are left out."""
MAX_FRAME_VALUES = 20
MAX_LINE_NUMBER = 2**31


class NamedValue(NamedTuple):
    """A variable or an expression such as `message.sender`, and its value as text."""

    name: str
    value: str


class Frame(NamedTuple):
    """A running function, with the `text` of its current line. `file` has no folder.

    `values` has first what that line reads, and then the other local variables. `omitted` counts the frames that are
    left out between the previous frame and this one.
    """

    file: str
    line: int
    function: str
    text: str
    values: tuple[NamedValue, ...]
    omitted: int = 0


class Failure(NamedTuple):
    """An error of a model or a property, such as "Mine.send raised KeyError: 3", and its frames, outermost first.

    There are no frames if the code has returned a wrong result. If it has not returned, `stopped_after` is the limit at
    which it was stopped, in seconds of processor time.
    """

    exception: str
    frames: tuple[Frame, ...] = ()
    stopped_after: float | None = None


def format_failure(failure: Failure) -> list[str]:
    """Return the exception, and then the frames as Python prints them, each with its values."""
    lines = [failure.exception]
    for frame in failure.frames:
        if frame.omitted:
            lines.append(f"  [{frame.omitted:,} more calls]")
        lines.append(f'  File "{frame.file}", line {frame.line}, in {frame.function}')
        if frame.text:
            lines.append(f"    {frame.text}")
        lines += [f"      {name} = {value}" for name, value in frame.values]
    return list(map(printable, lines))


def parse_failure(fields: JsonFields) -> Failure:
    """Read the field "failure" of an untrusted trace file. Raises `TraceFormatError`."""
    frames = tuple(map(_parse_frame, fields.objects("frames", MAX_FRAMES)))
    return Failure(fields.string("exception"), frames, fields.optional_seconds("stopped_after"))


def _parse_frame(fields: JsonFields) -> Frame:
    values = fields.objects("values", MAX_FRAME_VALUES)
    return Frame(
        file=fields.string("file"),
        line=fields.integer("line", 0, MAX_LINE_NUMBER),
        function=fields.string("function"),
        text=fields.string("text"),
        values=tuple(NamedValue(value.string("name"), value.string("value")) for value in values),
        omitted=fields.integer("omitted", 0, MAX_LINE_NUMBER),
    )
