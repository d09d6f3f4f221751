"""The error with which a run ends, and the frames of the user's code at that moment, as a trace stores them."""

from collections.abc import Sequence
from typing import NamedTuple

from precede.checker.support.progress import counted
from .fields import JsonFields
from .phrase import LineTarget, Phrase, Piece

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

    @property
    def is_recursion(self) -> bool:
        """Whether Python has ended a recursion that was too deep."""
        return RecursionError.__name__ in self.exception


def format_frames(frames: Sequence[Frame]) -> list[str]:
    """Return the frames as Python prints them, each with the values that no frame further in has too."""
    distinct, lines = _fold_frames(frames), []
    for index, frame in enumerate(distinct):
        if frame.omitted:
            lines.append(f"  [{counted(frame.omitted, 'more call')}]")
        place = Piece("line", f'File "{frame.file}", line {frame.line}', LineTarget(frame.file, frame.line))
        lines.append(Phrase("  ", place, f", in {frame.function}"))
        is_quoted = index > 0 and (distinct[index - 1].file, distinct[index - 1].line) == (frame.file, frame.line)
        if frame.text and (frame.omitted or not is_quoted):  # a comprehension has the line of its function
            lines.append(f"    {frame.text}")
        inner_values = {value for inner in distinct[index + 1 :] for value in inner.values}
        lines += [f"      {name} = {value}" for name, value in frame.values if (name, value) not in inner_values]
    return list(map(Phrase, lines))


def _fold_frames(frames: Sequence[Frame]) -> list[Frame]:
    """Count a frame as omitted if a recursion has been at its line before. The innermost one always stays."""
    distinct: list[Frame] = []
    omitted = 0
    for count, frame in enumerate(frames, 1):
        omitted += frame.omitted
        is_repeated = any(_locate(frame) == _locate(outer) for outer in distinct)
        if is_repeated and count < len(frames):
            omitted += 1
        else:
            distinct.append(frame._replace(omitted=omitted))
            omitted = 0
    return distinct


def _locate(frame: Frame) -> tuple[str, int, str]:
    return frame.file, frame.line, frame.function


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
