"""Finds out whether the labelled steps that a model inherits from another file ever run.

Only the model's own file is instrumented: base classes come from ordinary imports, and other models share them. So
their steps are watched with `sys.settrace`, and only until each has run once.
"""

import linecache
import sys
from collections.abc import Iterable, Iterator
from types import FrameType, FunctionType
from typing import Any, NamedTuple

from precede.checker.imports.records import find_home
from precede.models import Model
from precede.models.attribute_uses import nested_code
from precede.models.validation import METHODS
from ..code.bytecode import get_code
from ..code.reach import NamedCode, look_up_each
from ..result import InheritedLabelCount
from .labels import ModuleLabels, instrument

SourceLine = tuple[str, int]
"""(file, line number)."""


class InheritedStep(NamedTuple):
    """A label, such as "s2" from the comment `# s2`, with the lines of the statements that bear it."""

    label: str
    lines: frozenset[SourceLine]


def find_inherited_steps(model: Model, labels: ModuleLabels | None = None) -> tuple[InheritedStep, ...]:
    """Return the labelled steps in those files of a model's classes that `labels` do not cover."""
    # A step counts only if its lines are in code that this model can run, and not in an overridden method.
    bases = (base for base in type(model).__mro__ if base not in Model.__mro__)
    namespaces = (getattr(find_home(base), "__dict__", {}) for base in bases)
    files = [names.get("__file__") for names in namespaces if not labels or names.get("__marks__") is not labels.marks]
    if not files:
        return ()
    reachable_lines = {
        (code.co_filename, line) for code in _StepCode(model).list_code() for _, _, line in code.co_lines()
    }
    steps: dict[str, set[SourceLine]] = {}
    for file in dict.fromkeys(filter(None, files)):
        if not any(name == file for name, _ in reachable_lines):
            continue
        linecache.checkcache(file)
        try:
            statements = instrument("".join(linecache.getlines(file)), file)[1].statements
        except SyntaxError:  # it was edited since its import
            continue
        for statement in sorted(statements, key=lambda statement: statement.line):
            if lines := {(file, line) for line in statement.header} & reachable_lines:
                steps.setdefault(statement.label, set()).update(lines)
    return tuple(InheritedStep(label, frozenset(lines)) for label, lines in steps.items())


class _StepCode(NamedCode):
    """The code that the methods of the interface lead to. A function counts only for callers in its own module."""

    def __init__(self, model: Model) -> None:
        self._bases = type(model).__mro__
        super().__init__([type(model)], METHODS)

    def read_function(self, function: FunctionType) -> Iterator[Any]:
        for value in super().read_function(function):
            if isinstance(value, type) and value in self._bases:  # `Base.send(self)` does not call `Base.receive`
                names = {name for code in nested_code(get_code(function)) for name in code.co_names}
                yield from look_up_each(names, value.__mro__)
            elif callable(value) and getattr(value, "__module__", None) == function.__module__:
                yield value

    def list_members(self, owner: Any) -> Iterator[Any]:
        is_helper_class = isinstance(owner, type) and owner not in self._bases
        return iter(vars(owner).values()) if is_helper_class else super().list_members(owner)


class StepTracer:
    """Records which inherited steps a call of the model runs, in its coverage marks: a byte for each, 1 if it ran.

    The caller appends these to the `offset` marks of the model's own file, and keeps `mark_counts`, the number of calls
    for each string of marks. It asks `is_needed` before each call, since tracing is slow.
    """

    def __init__(self, steps: tuple[InheritedStep, ...], offset: int) -> None:
        self._steps, self._offset = steps, offset
        self._marks = bytearray(len(steps))
        self._last_counts: dict[bytes, int] | None = None
        self._last_length = 0
        """The last argument of `is_needed` and its length then. `_pending` stays valid until either changes."""
        self._pending: dict[SourceLine, int] = {}
        """For each (file, line) of the steps that have not run yet, the index of the step."""
        self._has_pending: dict[tuple[str, int, str], bool] = {}
        """A cache: whether a function, given by its file, first line and name, has such a line."""

    def is_needed(self, mark_counts: dict[bytes, int]) -> bool:
        """Return whether some step has not run yet, and choose those steps for `call`."""
        if mark_counts is not self._last_counts or len(mark_counts) != self._last_length:
            self._last_counts, self._last_length = mark_counts, len(mark_counts)
            executed = self._find_executed(mark_counts)
            pending = {
                line: index for index, step in enumerate(self._steps) if index not in executed for line in step.lines
            }
            if pending != self._pending:
                self._pending, self._has_pending = pending, {}
        return bool(self._pending)

    def call(self, function: Any, *arguments: Any) -> tuple[Any, bytes]:
        """Return the result of a call, and its coverage marks."""
        self._marks = bytearray(len(self._steps))
        before = sys.gettrace()
        sys.settrace(self._enter)
        try:
            result = function(*arguments)
        finally:
            sys.settrace(before)
        return result, bytes(self._marks)

    def count(self, mark_counts: dict[bytes, int], is_model_file_labelled: bool) -> tuple[InheritedLabelCount, ...]:
        """Return for each step whether it ran."""
        executed = self._find_executed(mark_counts)
        return tuple(
            InheritedLabelCount(step.label, int(index in executed), is_model_file_labelled=is_model_file_labelled)
            for index, step in enumerate(self._steps)
        )

    def _find_executed(self, mark_counts: Iterable[bytes]) -> set[int]:
        inherited = {marks[self._offset :] for marks in mark_counts}
        return {index for marks in inherited for index, mark in enumerate(marks) if mark}

    def _enter(self, frame: FrameType, event: str, argument: Any) -> Any:
        """The global trace function: trace the lines of a function only if it has a step that has not run."""
        code = frame.f_code
        key = code.co_filename, code.co_firstlineno, code.co_name
        if (has_pending := self._has_pending.get(key)) is None:
            has_pending = any((code.co_filename, line) in self._pending for _, _, line in code.co_lines())
            self._has_pending[key] = has_pending
        return self._note_line if has_pending else None

    def _note_line(self, frame: FrameType, event: str, argument: Any) -> Any:
        if event == "line" and (index := self._pending.get((frame.f_code.co_filename, frame.f_lineno))) is not None:
            self._marks[index] = 1
        return self._note_line
