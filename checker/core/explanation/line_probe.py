"""The probe that the rewritten code of a model calls. Besides the expressions, it records each line with its notes."""

from __future__ import annotations

import ast
import sys
from collections.abc import Iterable, Iterator, Sequence
from types import FrameType
from typing import Any, NamedTuple, Self

from precede.checker.support.answer_limit import CallStopped
from . import line_notes
from .evaluations import Evaluation, Log, Probe, TooManyEvaluations
from .probes import Site
from .value_text import format_object


class FunctionLog(NamedTuple):
    """The object that the probed code of one function calls at its start."""

    log: Log
    sites: tuple[Site, ...]
    probe_class: type[LineProbe]

    def begin(self, line: int, parameters: dict[str, Any]) -> LineProbe | _IdleProbe:
        """Return the probe for a new call of the function that is defined in `line`."""
        if self.log.is_paused:
            return _IdleProbe()
        return self.probe_class(self.log, self.sites, sys._getframe(1), line, parameters)


class _IdleProbe:
    """Stands in for a `Probe` while the log is paused, and records nothing."""

    def __enter__(self) -> Self:
        return self

    def enter(self, *_: object) -> None:
        return None

    def leave(self, evaluation: None, value: Any = None) -> Any:
        return value

    __exit__ = begin_iteration = bind = catch = reach = repeat = enter
    iterate = store = suspend = leave


class LineProbe(Probe):
    """Records a call of the function that is defined in `line`, and whose frame is `python`.

    The body of the function runs in the context of its probe.
    """

    def __init__(
        self, log: Log, sites: Sequence[Site], python: FrameType, line: int, parameters: dict[str, Any]
    ) -> None:
        super().__init__(log, sites, parameters)
        self.returned: Any = None
        with log.pause():
            self.frame = log.lines.begin(python, line)

    def __enter__(self) -> Self:
        return self

    def __exit__(self, kind: object, error: BaseException | None, traceback: object) -> None:
        self.log.lines.is_stopped |= isinstance(error, TooManyEvaluations | CallStopped)
        if isinstance(error, GeneratorExit) or self.log.lines.is_stopped or self.log.is_paused:
            return
        self.has_raised = error is not None
        notes = (
            line_notes.describe_result("returns", self.returned) if error is None else line_notes.describe_error(error)
        )
        with self.log.pause():
            self.log.lines.end(self.frame, notes)

    def suspend(self, value: Any) -> Any:
        """Record that the function yields a value, and return that."""
        with self.log.pause():
            self.log.lines.suspend(self.frame, line_notes.describe_result("yields", value))
        return value

    def reach(self, line: int) -> None:
        """Record that a statement begins."""
        self.frame.iterations.pop(line, None)
        self._begin_line(line)

    def repeat(self, line: int) -> None:
        """Record that a loop is about to test its condition, or to ask for an item."""
        if self.frame.iterations[line]:
            self._begin_line(line)

    def begin_iteration(self, line: int) -> None:
        """Record that the body of a loop begins."""
        self.frame.iterations[line] += 1
        self.frame.latest.iteration = self.frame.iterations[line]

    def bind(self, *names: str) -> None:
        """Record that `for`, `with` or `case` has assigned variables."""
        targets = [ast.Name(name, ast.Store()) for name in names]
        self._note(line_notes.describe_targets(targets, self.frame.python, self.latest))

    def leave(self, evaluation: Evaluation, value: Any) -> Any:
        """Record the value of a site, and note what it has changed or how its test has ended."""
        result = super().leave(evaluation, value)
        if evaluation.site.role == "result":
            self.returned = value
        if line_notes.may_be_changed(evaluation):
            with self.log.pause():
                evaluation.old_text = format_object(value)
        self._note(line_notes.describe_evaluation(evaluation))
        return result

    def iterate(self, evaluation: Evaluation, iterable: Iterable[Any]) -> Iterator[Any]:
        """Record an iterable, and return an iterator that records each item."""
        return self._record_items(evaluation.site, evaluation, iter(self.leave(evaluation, iterable)))

    def store(self, index: int, updated: Any = None) -> None:
        """Note the new values of the targets of a site."""
        self._note(line_notes.describe_targets(self.sites[index].targets, self.frame.python, self.latest))
        super().store(index, updated)

    def _add(self, site: Site) -> Evaluation:
        evaluation = super()._add(site)
        evaluation.line = self.frame.latest
        return evaluation

    def _begin_line(self, line: int) -> None:
        with self.log.pause():
            self.log.lines.reach(self.frame, line)

    def _record_items(self, site: Site, iterable: Evaluation | None, items: Iterator[Any]) -> Iterator[Any]:
        is_empty = True
        loop = site.statement if site.is_statement else None  # else it is a comprehension
        for index, value in enumerate(items):
            is_empty = False
            if iterable:
                self._add_item(iterable, index, value)
            yield value
            if loop:
                self.repeat(loop.lineno)
        if is_empty and iterable:
            self._note([line_notes.describe_empty(iterable)])
        elif loop:
            self._note(["the loop ends"])

    def _note(self, notes: Iterable[str]) -> None:
        with self.log.pause():
            if texts := list(notes):
                self.log.lines.note(self.frame, texts)
