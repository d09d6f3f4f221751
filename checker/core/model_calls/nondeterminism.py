"""Says why one call of a model gives two results: which part differs, at which line, and what to do about it.

The call is repeated under a tracer that notes the variables after each line of the user's code. The first note in which
two repetitions differ has the line. A profile function notices if that line draws a random value or reads the clock.
"""

import sys
from collections.abc import Callable
from contextlib import suppress
from types import FrameType
from typing import Any

from precede.checker.support.errors import ModelError
from precede.models import Model, Step
from ..code.reach import is_user_module
from ..identity import is_identical
from ..trace.value_changes import diff_values
from ..trace.values import encode

MAX_REPETITIONS, MAX_LINES = 20, 2_000
"""Two random results may agree by chance. Of each repetition, only so many lines are compared."""
MESSAGE_ID = "make an id from message.sender and message.number"
RANDOM = "draws a random value", f"{MESSAGE_ID}, and for a choice yield one Step for each alternative"
CLOCK = "reads the clock", f"keep a counter in the state instead, or {MESSAGE_ID}"
SOURCES = {
    **dict.fromkeys(("urandom", "generate_time_safe", "Random.random", "Random.getrandbits"), RANDOM),
    **dict.fromkeys(("time", "monotonic", "perf_counter", "datetime.now", "datetime.utcnow"), CLOCK),
}
"""By the name of a built-in function, without "_ns": what it does, and the remedy."""
UNKNOWN = (
    "gives another value each time",
    f"in place of a random value, the clock, id() or a global counter, keep a counter in the state, or {MESSAGE_ID}",
)

Place = tuple[str, int]


class _Repetition:
    """One traced call: its `result`, the variables after its `lines`, and the `sources` that these lines have used."""

    def __init__(self, model: Model, repeat: Callable[[], Any]) -> None:
        self.lines: list[tuple[Place, str]] = []
        self.sources: dict[Place, tuple[str, str]] = {}
        self.result = None
        self._model = model
        self._running_line: dict[FrameType, int] = {}
        tracer, profiler = sys.gettrace(), sys.getprofile()
        sys.settrace(self._note_line)
        sys.setprofile(self._note_source)
        try:
            with suppress(ModelError):
                self.result = repeat()
        finally:
            sys.setprofile(profiler if callable(profiler) else None)
            sys.settrace(tracer)

    def _note_line(self, frame: FrameType, event: str, value: Any) -> Any:
        code = frame.f_code
        is_generated = code.co_filename.startswith("<") and code.co_name.startswith("__")
        is_users = is_user_module(str(frame.f_globals.get("__name__")), self._model)
        if is_generated or not is_users or len(self.lines) >= MAX_LINES:
            return None
        # The arguments of a call were computed by the caller's line.
        if place := self._find_place(frame):
            values = [*frame.f_locals.values(), value if event == "return" else None]
            self.lines.append((place, repr([encode(one) for one in values if one is not self._model])))
        self._running_line[frame] = frame.f_lineno
        return self._note_line

    def _note_source(self, frame: FrameType, event: str, function: Any) -> None:
        if event == "c_call" and frame.f_globals.get("__name__") != "logging":  # its time stamps do no harm
            source = SOURCES.get(function.__qualname__.removesuffix("_ns"))
            if source and (place := self._find_place(frame)):
                self.sources.setdefault(place, source)  # the first, like the part that is named

    def _find_place(self, frame: FrameType | None) -> Place | None:
        """Return the innermost line of the user's code that is running."""
        while frame and frame not in self._running_line:
            frame = frame.f_back
        return (frame.f_code.co_filename, self._running_line[frame]) if frame else None


def explain_nondeterminism(model: Model, result: Any, repeat: Callable[[], Any]) -> str | None:
    """Return a clause on why `repeat` does not always give `result`; None if no line is found."""
    first = _Repetition(model, repeat)
    for _ in range(MAX_REPETITIONS):
        other = _Repetition(model, repeat)
        if not is_identical(first.result, other.result):
            break
    differing = (place for (place, text), (_, again) in zip(first.lines, other.lines, strict=False) if text != again)
    place = next(differing, None)
    if place not in first.sources:  # a test of a random value changes no variable, and a coarse clock seldom does
        place = next(iter(first.sources), place)
    if place is None:
        return None
    deed, remedy = first.sources.get(place, UNKNOWN)
    part = _name_difference(result, first.result) or _name_difference(result, other.result) or "the result"
    return f"{part} differs, and {place[0]}, line {place[1]} {deed}; {remedy}"


def _name_difference(first: Any, second: Any) -> str | None:
    """Name the first part in which two results differ. Each is a state, or a tuple of alternative steps."""
    for (name, one), (_, other) in zip(_list_parts(first), _list_parts(second), strict=False):
        if not is_identical(one, other):
            changes = diff_values({name: encode(one)}, {name: encode(other)}, first_index=0)
            return changes[0][0] if changes else name
    return None


def _list_parts(result: Any) -> list[tuple[str, Any]]:
    if type(result) is not tuple or not all(isinstance(step, Step) for step in result):
        return [] if result is None else [("state", result)]
    states = [("state", step.state) for step in result]
    return states + [("packet.control", packet.control) for step in result for packet in step.packets]
