"""Repeat one call of a model, and note the lines that change its state or its variables, as a watchpoint does."""

import sys
from collections.abc import Callable
from contextlib import suppress
from types import FrameType
from typing import Any, NamedTuple

from precede.checker.imports.scope import enter_scope, user_code_lock
from precede.models import Model, Step
from ..code.reach import CHECKER_FOLDER
from ..loading.named_files import find_scope
from ..loading.prints import discard_prints
from ..model_calls.hidden_state import isolate_caches
from ..model_calls.values import copy_value

MAX_LINES = 5000
"""A call that executes more lines is not watched to its end: it `is_cut`."""
STATE = ""
"""In place of the name of a variable: a whole state."""
RESULT = "return"
"""In place of the name of a variable: a value that a function returns."""


class Change(NamedTuple):
    """A line has given a variable a value with another description. `old` is None if it had none."""

    file: str
    line: int
    variable: str
    old: Any
    new: Any


class VariableWatch:
    """Watches the state, and the local variables for whose name and value `is_watched` is true.

    Values are compared by what `describe` returns for them and their depth: 0 for a state, and 1 for a variable.
    After `repeat`, `alternatives` is the number of steps that the call gave. The `changes` are those of all of them.
    """

    def __init__(
        self,
        is_watched: Callable[[str, object], bool],
        describe: Callable[[Any, int], Any],
        watches_results: bool = False,
    ) -> None:
        self.changes: list[Change] = []
        self.alternatives = 0
        self.is_cut = False
        self._is_watched, self._describe, self._watches_results = is_watched, describe, watches_results
        self._frames: dict[FrameType, tuple[int, dict[str, Any]]] = {}  # the running line, and the values before it
        self._lines = 0

    def repeat(self, model: Model, method: str, arguments: tuple[Any, ...]) -> None:
        """Call the method with copies of its arguments, of which the first is the state."""
        self._state, *inputs = map(copy_value, arguments)
        self._described_state = self._describe(self._state, 0)
        self._is_mutable = self._state is not arguments[0]
        other_tracer = sys.gettrace()
        # A variable may hold anything, also what cannot be described. Then no line is known.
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
        self.is_cut = self._lines > MAX_LINES
        if not self.alternatives:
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
            self.changes.append(Change(file, line, STATE, None, self._describe(result.state, 0)))
        elif event == "return" and self._watches_results and self._is_watched(RESULT, result):
            is_state = type(result) is type(self._state) and type(result).__module__ != "builtins"
            old_state = self._described_state if is_state else None
            self.changes.append(Change(file, line, RESULT, old_state, self._describe(result, 1)))
        self._frames[frame] = frame.f_lineno, new
        return self._on_line

    def _compare_state(self, frame: FrameType) -> None:
        if self._is_mutable and (new := self._describe(self._state, 0)) != self._described_state:
            line, _ = self._frames[frame]
            self.changes.append(Change(frame.f_code.co_filename, line, STATE, self._described_state, new))
            self._described_state = new

    def _read_variables(self, frame: FrameType) -> dict[str, Any]:
        variables = frame.f_locals.items()
        return {name: self._describe(value, 1) for name, value in variables if self._is_watched(name, value)}
