"""Repeat one call of a model, and note the lines that change its state or its variables, as a watchpoint does."""

from __future__ import annotations

import sys
from collections.abc import Callable
from contextlib import suppress
from types import FrameType
from typing import Any, NamedTuple

from precede.checker.core.code.reach import CHECKER_FOLDER
from precede.checker.core.loading.named_files import find_scope
from precede.checker.core.loading.prints import discard_prints, user_code_lock
from precede.checker.core.model_calls.hidden_state import isolate_caches
from precede.checker.core.model_calls.values import copy_value
from precede.checker.core.trace.values import Value, encode
from precede.checker.imports.scope import enter_scope
from precede.models import Model, Step

MAX_LINES = 5000
"""A call that executes more lines is not watched to its end, and so gives no changes."""
STATE = ""
"""In place of the name of a variable: a whole state."""


class Change(NamedTuple):
    """A line has given a variable another encoded value. `old` is None if it had none."""

    file: str
    line: int
    variable: str
    old: Value
    new: Value


class VariableWatch:
    """Watches the state, and the local variables for whose name and value `is_watched` is true.

    After `repeat`, `alternatives` is the number of steps that the call gave. The `changes` are those of all of them.
    """

    def __init__(self, is_watched: Callable[[str, object], bool], classes: frozenset[str]) -> None:
        self.changes: list[Change] = []
        self.alternatives = 0
        self._is_watched, self._classes = is_watched, classes
        self._frames: dict[FrameType, tuple[int, dict[str, Value]]] = {}  # the running line, and the values before it
        self._lines = 0

    def repeat(self, model: Model, method: str, arguments: tuple[Any, ...]) -> None:
        """Call the method with copies of its arguments, of which the first is the state."""
        self._state, *inputs = map(copy_value, arguments)
        self._encoded_state = encode(self._state, classes=self._classes)
        self._is_mutable = self._state is not arguments[0]
        other_tracer = sys.gettrace()
        # A variable may hold anything, also what cannot be encoded. Then no line is known.
        with (
            user_code_lock,
            enter_scope(find_scope(model)),
            discard_prints(),
            isolate_caches(model),
            suppress(Exception),
        ):
            sys.settrace(self._on_call)
            try:
                steps = getattr(model, method)(self._state, *inputs)
                self.alternatives = 1 if isinstance(steps, Step) else len(list(steps))
            finally:
                sys.settrace(other_tracer)
        if not self.alternatives or self._lines > MAX_LINES:
            self.changes.clear()

    def _on_call(self, frame: FrameType, event: str, argument: object) -> Any:
        code, package = frame.f_code, frame.f_globals.get("__name__", "").partition(".")[0]
        is_foreign = code.co_filename.startswith((CHECKER_FOLDER, "<")) or package in sys.stdlib_module_names
        if is_foreign or code.co_name.startswith("<") or self._lines > MAX_LINES:
            return None
        if frame.f_back in self._frames:  # in `deliver(buffer.pop())`, the caller has made the change
            self._compare_state(frame.f_back)
        self._frames[frame] = frame.f_lineno, self._read_variables(frame)
        return self._on_line

    def _on_line(self, frame: FrameType, event: str, result: object) -> Any:
        line, old = self._frames[frame]
        if (event == "line" and frame.f_lineno == line) or self._lines > MAX_LINES:
            return self._on_line
        self._lines += 1
        self._compare_state(frame)
        file, new = frame.f_code.co_filename, self._read_variables(frame)
        self.changes += [
            Change(file, line, name, old.get(name), new[name]) for name in new if new[name] != old.get(name)
        ]
        if isinstance(result, Step):
            self.changes.append(Change(file, line, STATE, None, encode(result.state, classes=self._classes)))
        self._frames[frame] = frame.f_lineno, new
        return self._on_line

    def _compare_state(self, frame: FrameType) -> None:
        if self._is_mutable and (new := encode(self._state, classes=self._classes)) != self._encoded_state:
            line, _ = self._frames[frame]
            self.changes.append(Change(frame.f_code.co_filename, line, STATE, self._encoded_state, new))
            self._encoded_state = new

    def _read_variables(self, frame: FrameType) -> dict[str, Value]:
        variables = frame.f_locals.items()
        return {name: encode(value, 1, self._classes) for name, value in variables if self._is_watched(name, value)}
