"""The probe that the rewritten code of a model calls. Besides the expressions, it records each line with its notes.

Only the code that `probes` generates calls the public methods here. `probed_calls` puts that code, and a `FunctionLog`,
into the model's functions for one call. For example:

    def receive(self, state, packet):    with function_log.begin(line, {...}) as probe:
        for entry in buffer:                 probe.reach(line)
                                             for entry in probe.iterate(probe.enter(0), buffer):
                                                 probe.begin_iteration(line), probe.bind("entry")
            yield entry                          yield probe.suspend(probe.leave(probe.enter(1), entry))
            await task                           await probe.wait(task)
"""

import ast
import sys
from collections.abc import AsyncIterable, AsyncIterator, Awaitable, Callable, Generator, Iterable, Iterator, Sequence
from types import FrameType, coroutine
from typing import Any, NamedTuple, Self
from weakref import ref

from precede.checker.support.answer_limit import CallStopped
from . import line_notes
from .evaluations import Evaluation, Log, Probe, TooManyEvaluations
from .probes import Site
from .value_text import format_object


class FunctionLog(NamedTuple):
    """The object that the probed code of one function calls at its start."""

    log: ref[Log]
    """Weak, because the log holds frames of that code, and Python never collects a cycle through a code object."""
    sites: tuple[Site, ...]
    probe_class: type[LineProbe]

    def begin(self, line: int, parameters: dict[str, Any]) -> LineProbe | IdleProbe:
        """Return the probe for a new call of the function that is defined in `line`."""
        if (log := self.log()) is None or log.is_paused:
            return IdleProbe()
        return self.probe_class(log, self.sites, sys._getframe(1), line, parameters)


class IdleProbe:
    """Stands in for a `Probe` while the log is paused, and records nothing."""

    def __enter__(self) -> Self:
        return self

    def enter(self, *_: object) -> Any:
        """Do nothing."""
        return None

    def leave(self, evaluation: None, value: Any = None) -> Any:
        """Pass a value on."""
        return value

    __exit__ = begin_iteration = bind = catch = reach = repeat = skip_line = enter
    iterate = iterate_async = store = leave

    def suspend(self, value: Any) -> Any:
        """Pass a value on."""
        return value

    wait = suspend

    def runs(self, index: int) -> bool:
        """Let a statement run."""
        return True


async def _await(awaitable: Awaitable[Any]) -> Any:
    """Wrap any awaitable in a coroutine, which has `send`, `throw` and `close`."""
    return await awaitable


class LineProbe(Probe):
    """Records a call of the function that is defined in `line`, and whose frame is `python`.

    The body of the function runs in the context of its probe.
    """

    def __init__(
        self, log: Log, sites: Sequence[Site], python: FrameType, line: int, parameters: dict[str, Any]
    ) -> None:
        super().__init__(log, sites, python, parameters)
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
        if self.caller is not None:  # a generator that its `for` or `with` has begun meanwhile has the same caller
            self.caller.callee = self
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

    @coroutine
    def wait(self, awaitable: Awaitable[Any]) -> Generator[Any, Any, Any]:
        """Await a value. While other tasks run, the unfinished evaluations of this call are off the log's stack.

        A plain `await` does not tell when it suspends and resumes. So this passes each request to the event loop, and
        each answer back, by itself, as the expansion of `yield from` in PEP 380 does.
        """
        steps, stack = _await(awaitable), self.log.stack
        resume: Callable[[Any], Any] = steps.send
        received: Any = None
        while True:
            try:
                request = resume(received)
            except StopIteration as end:
                return end.value
            line, unfinished = self.frame.latest.line, [one for one in stack if one.probe is self]
            stack[:] = [one for one in stack if one.probe is not self]
            with self.log.pause():
                self.log.lines.suspend(self.frame, ["waits"])
            try:
                resume, received = steps.send, (yield request)
            except GeneratorExit:
                steps.close()
                raise
            except BaseException as error:  # such as the cancellation of its task
                resume, received = steps.throw, error
            stack += unfinished
            self._begin_line(line)

    def skip_line(self) -> None:
        """Record that the expressions of the present line have no expression probes."""
        with self.log.pause():
            self.log.add_unrecorded(f"the use of `yield` ({self.frame.latest.file}:{self.frame.latest.line})")

    def runs(self, index: int) -> bool:
        """Let the statement run that begins with a site. Only an experiment skips one."""
        return True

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

    def _finish(self, evaluation: Evaluation, value: Any) -> None:
        """Record the value of a site, and note what it has changed or how its test has ended."""
        super()._finish(evaluation, value)
        if evaluation.site.role == "result":
            self.returned = value
        if self.log.lines.has_values and line_notes.may_be_changed(evaluation):
            evaluation.old_text = format_object(value)
        self._note(line_notes.describe_evaluation(evaluation))

    def iterate(self, evaluation: Evaluation, iterable: Iterable[Any]) -> Iterator[Any]:
        """Record an iterable, and return an iterator that records each item."""
        return self._record_items(evaluation.site, evaluation, iter(self.leave(evaluation, iterable)))

    def iterate_async(self, evaluation: Evaluation | Site, iterable: AsyncIterable[Any]) -> AsyncIterator[Any]:
        """Do as `iterate` does, for `async for`. A subclass gives the site if it does not record the iterable."""
        if isinstance(evaluation, Site):
            return self._record_async_items(evaluation, None, aiter(iterable))
        return self._record_async_items(evaluation.site, evaluation, aiter(self.leave(evaluation, iterable)))

    def store(self, index: int, updated: Any = None) -> None:
        """Note the new values of the targets of a site."""
        self._note(line_notes.describe_store(self.sites[index], self.frame.python, self.latest, self.log.state))
        super().store(index, updated)

    def _add(self, site: Site) -> Evaluation:
        evaluation = super()._add(site)
        evaluation.line = self.frame.latest
        return evaluation

    def _begin_line(self, line: int) -> None:
        with self.log.pause():
            self.log.lines.reach(self.frame, line)

    def _record_items(self, site: Site, iterable: Evaluation | None, items: Iterator[Any]) -> Iterator[Any]:
        count = 0
        for value in items:
            if iterable:
                self._add_item(iterable, count, value)
            count += 1
            yield value
            self._end_iteration(site)
        self._end_loop(site, iterable, count)

    async def _record_async_items(
        self, site: Site, iterable: Evaluation | None, items: AsyncIterator[Any]
    ) -> AsyncIterator[Any]:
        count, end = 0, object()
        while (value := await self.wait(anext(items, end))) is not end:
            if iterable:
                self._add_item(iterable, count, value)
            count += 1
            yield value
            self._end_iteration(site)
        self._end_loop(site, iterable, count)

    def _end_iteration(self, site: Site) -> None:
        if site.is_statement and site.statement:  # else it is a comprehension
            self.repeat(site.statement.lineno)

    def _end_loop(self, site: Site, iterable: Evaluation | None, count: int) -> None:
        if not count and iterable:
            self._note([line_notes.describe_empty(iterable)])
        elif site.is_statement and site.statement:
            self._note(["the loop ends"])

    def _note(self, notes: Iterable[str]) -> None:
        if self.log.lines.is_cutting or not self.log.lines.has_values:
            return
        with self.log.pause():
            if texts := list(notes):
                self.log.lines.note(self.frame, texts)
