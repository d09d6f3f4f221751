"""Says where the model or a property has failed, for the terminal and the HTML viewer."""

import ast

from ..trace.data import Trace
from ..trace.failure import Frame, format_frames
from ..trace.phrase import Phrase, name_line, quote_code


def failure_place_lines(trace: Trace) -> list[str]:
    """Return the frames of the trace's error under a title; nothing if it has none.

    The line at which a call was stopped is a matter of chance, so the `while` loops around it follow.
    """
    failure = trace.failure
    if failure is None or not failure.frames:
        return []
    lines = ["Where it fails, the innermost call last:", *format_frames(failure.frames)]
    if failure.stopped_after is not None:
        loops = dict.fromkeys(loop for frame in failure.frames for loop in _quote_enclosing_loops(trace, frame))
        lines += ["It was stopped within:", *loops] if loops else []
    return lines


def _quote_enclosing_loops(trace: Trace, frame: Frame) -> list[str]:
    source = dict(trace.listing.files if trace.listing else ()).get(frame.file, "")
    try:
        nodes = ast.walk(ast.parse(source))
    except SyntaxError, ValueError, RecursionError, MemoryError:  # a trace may hold any text
        return []
    loops = (node for node in nodes if isinstance(node, ast.While))
    starts = [loop.lineno for loop in loops if loop.lineno <= frame.line <= (loop.end_lineno or 0)]
    texts = source.encode().splitlines()  # unlike a string, bytes are split where the parser splits them
    quotes = {line: quote_code(texts[line - 1].decode().strip()) for line in starts}
    return [Phrase("  ", name_line(frame.file, line), ": ", quote) for line, quote in quotes.items()]
