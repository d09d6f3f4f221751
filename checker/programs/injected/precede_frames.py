"""Finds the frames of a Python program that waits for input, and their value stacks, for `precede_state`.

Native code has no frame, so its state cannot be read. It may lie between two frames only if it keeps nothing, as in
`for event in map(json.loads, sys.stdin)`. Any other way of waiting raises Opaque.
"""

from __future__ import annotations

import sys
import types

import precede_memory as memory
from precede_bytecode import Opaque, Position, analyse
from precede_contents import CallableIterator
from precede_library import find_library

_CALLS = {"PRECALL": 2, "CALL": 2, "CALL_KW": 3}
"""For each instruction that calls: the number of its operands that are no arguments."""
_LOOP_ITERATOR = -2 if sys.version_info >= (3, 15) else -1
"""Where a `for` loop has its iterator on the stack. Since 3.15, an entry for an index lies above it."""
_CO_OPTIMIZED = 1
"""The flag of the code of a function."""

standard_streams: dict[int, tuple[str, object]] = {}
"""The standard streams as they were before the program began, by their id, each with a name."""


def list_waiting_entries(frame: types.FrameType, position: Position, inner: types.FrameType | None) -> list[int]:
    """Return the entries of a frame that waits for the frame `inner`, or for input if that is None.

    Raises Opaque if native code lies between the two that could keep something, as `functools.reduce` does.
    """
    entries = memory.read_entries(frame, len(analyse(frame.f_code).variables) + position.depth)
    instruction = position.instruction
    if instruction.opname == "FOR_ITER" and _waits_in_iterator(memory.object_at(entries[_LOOP_ITERATOR]), inner):
        return entries
    if instruction.opname in _CALLS:
        first = len(entries) - instruction.arg - _CALLS[instruction.opname]
        called, *arguments = filter(None, entries[first:])
        if inner is not None and called == memory.read_function(inner):
            return entries[:first]  # the operands now belong to `inner`, which may have freed them
        if inner is None or called == id(next):
            function, *values = map(memory.object_at, (called, *arguments))
            if _waits_in_iterator(values[0], inner) if function is next else _reads_line(function, values):
                return [*entries[:first], called, *arguments]
    raise Opaque(f"waits for input in a way that precede cannot follow, in line {frame.f_lineno}")


def _reads_line(function: object, arguments: list) -> bool:
    """Return whether a call reads one whole line of the standard input."""
    if type(function) is types.BuiltinFunctionType and function is not input:
        arguments = [function.__self__, *arguments]
    elif type(function) is not types.MethodDescriptorType:
        return function is input and not arguments and id(sys.stdin) in standard_streams
    return function.__name__ == "readline" and len(arguments) == 1 and id(arguments[0]) in standard_streams


def _waits_in_iterator(iterator, inner: types.FrameType | None) -> bool:
    """Return whether an iterator has passed the request for its next item straight on to `inner`, or to the input."""
    cls = type(iterator)
    if cls is types.GeneratorType:
        return inner is not None and iterator.gi_frame is inner
    if cls not in (enumerate, filter, map, CallableIterator):
        return inner is None and id(iterator) in standard_streams
    arguments = iterator.__reduce__()[1]
    if cls is CallableIterator:
        return inner is None and _reads_line(arguments[0], [])
    return len(arguments) == 2 and _waits_in_iterator(arguments[0 if cls is enumerate else 1], inner)


def _is_started_by_runpy(frame: types.FrameType | None) -> bool:
    """Return whether a frame and all its callers are those of `python -m`, and none is the program's."""
    return frame is None or (find_library(frame.f_globals) == "runpy" and _is_started_by_runpy(frame.f_back))


def list_frames(frame: types.FrameType | None) -> list[types.FrameType]:
    """Return the program's frames, from the innermost on. Raises Opaque."""
    frames = []
    while frame is not None:
        package = find_library(frame.f_globals)
        if package == "runpy" and _is_started_by_runpy(frame):
            break
        if package is not None:
            raise Opaque(f"waits for input in the module {package}")
        is_function = frame.f_code.co_flags & _CO_OPTIMIZED
        if not is_function and frame.f_back is not None and find_library(frame.f_back.f_globals) != "runpy":
            raise Opaque("waits for input in an import, a class body or exec")
        frames.append(frame)
        frame = frame.f_back
    return frames
