"""Records only the lines of a call, and of a long one only both ends. No values are followed, which is far cheaper.

The call is made twice: first to count its lines, and then to record those at its ends. In between, a probe only counts.
"""

import sys
from collections.abc import Callable, Iterable, Iterator, Sequence
from typing import Any, Self

from ..loading.model_frames import calls_model
from . import line_notes
from .evaluations import Evaluation, Log, TooManyEvaluations
from .line_probe import LineProbe
from .line_record import MAX_MOMENTS, LineRecord
from .probed_calls import ProbedModel
from .probes import Site

MAX_COUNTED_EVALUATIONS = 1_500_000
"""A call that evaluates more expressions is stopped."""
MAX_LINE_EVALUATIONS = 1000
"""Of one execution of a line, such as one with a long comprehension, so many expressions are recorded."""


@calls_model
def record_lines(
    model: ProbedModel,
    method: str,
    arguments: Sequence[Any],
    step: int,
    process: int,
    is_wanted: Callable[[Any], bool] = lambda _: False,
    max_counted: int = MAX_COUNTED_EVALUATIONS,
    max_depth: int = sys.maxsize,
) -> tuple[Log, bool]:
    """Return the log of a call, and whether it has ended with a result that `is_wanted`. The call may raise.

    It is stopped after `max_counted` evaluations, beyond `max_depth` nested calls, or by the answer limit. The log then
    has only its beginning.
    """
    half = MAX_MOMENTS // 2
    log = _AbridgedLog(step, process, max_counted, max_depth, range(half, sys.maxsize))
    outcomes = model.call(method, arguments, log, is_wanted, _AbridgedProbe)
    if log.lines.count > half and not log.lines.is_stopped:
        log = _AbridgedLog(step, process, max_counted, max_depth, range(half, log.lines.count - half))
        outcomes = model.call(method, arguments, log, is_wanted, _AbridgedProbe)
    return log, bool(outcomes and is_wanted(outcomes[-1].result))


class _NoObserver:
    """Follows no values."""

    def begin(self, *_: object) -> None:
        return None

    leave = store = begin


class _AbridgedLog(Log):
    """A log without the lines whose numbers are in `cut`."""

    def __init__(self, step: int, process: int, max_counted: int, max_depth: int, cut: range) -> None:
        super().__init__(_NoObserver(), step, process)
        self.lines, self.counted = LineRecord(cut), 0
        self.max_evaluations = max_counted
        self.max_depth = max_depth


class _AbridgedProbe(LineProbe):
    """For an expression that it does not record, `enter` returns the site instead of an evaluation."""

    log: _AbridgedLog
    _in_line = 0
    """How many expressions of the present line have begun."""

    def __enter__(self) -> Self:
        del self.log.calls[MAX_MOMENTS:]  # else it would keep the frames of all calls
        if self.frame.call.depth > self.log.max_depth:
            raise TooManyEvaluations
        return self

    def enter(self, index: int) -> Any:
        if self._count():
            return super().enter(index)
        self.latest.pop(self.sites[index].node, None)
        return self.sites[index]

    def leave(self, evaluation: Any, value: Any) -> Any:
        if not isinstance(evaluation, Site):
            return super().leave(evaluation, value)
        if evaluation.role == "result":
            self.returned = value
        return value

    def iterate(self, evaluation: Any, iterable: Iterable[Any]) -> Iterator[Any]:
        if not isinstance(evaluation, Site):
            return super().iterate(evaluation, iterable)
        return self._record_items(evaluation, None, iter(iterable))

    def store(self, index: int, updated: Any = None) -> None:
        self._note(line_notes.describe_store(self.sites[index], self.frame.python, self.latest, self.log.state))

    def catch(self, index: int) -> None:
        if not self.log.lines.is_cutting:
            super().catch(index)

    def _begin_line(self, line: int) -> None:
        self._in_line = 0
        super()._begin_line(line)

    def _add_item(self, iterable: Evaluation, index: int, value: Any) -> None:
        if self._count():
            super()._add_item(iterable, index, value)

    def _count(self) -> bool:
        """Count an expression, and return whether to record it."""
        self.log.counted += 1
        if self.log.counted > self.log.max_evaluations:
            raise TooManyEvaluations
        if self.log.lines.is_cutting:
            return False
        self._in_line += 1
        if self._in_line == MAX_LINE_EVALUATIONS:
            self._note(["further tests of this line are left out"])
        return self._in_line < MAX_LINE_EVALUATIONS
