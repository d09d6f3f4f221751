"""The interface of a *task*, which executes one evidence command of the registry, with its results and context.

A task takes the names of properties, and gives an `Outcome` for each. The modules `*_tasks` have a class for each
command, and `session` runs them for `precede claims`. Results are serialised for worker processes and for the cache.
"""

import json
import os
from abc import ABC, abstractmethod
from collections.abc import Callable, Iterator, Sequence
from contextlib import contextmanager
from dataclasses import dataclass, field
from functools import partial
from typing import Any

from precede.checker.core.loading import LoadedModel
from precede.checker.core.model_calls import ModelCalls
from precede.checker.core.problem import Problem
from precede.checker.core.trace import Trace
from precede.checker.render.report import describe_bounds
from precede.checker.support.progress import Progress, format_progress
from precede.checker.support.stop_reason import Stopped, StopReason, reason_of
from .rows import Evidence, ExpectedOutcome, RegistryRow


@dataclass(frozen=True)
class Outcome:
    """The outcome of a task for one property.

    `verdict` is holds, violated, incomplete or not applicable (a search); proved, refuted or open (Z3); same or differs
    (a comparison); or measured, with a `figure`. `steps` is the length of the counterexample or differing run,
    `shortest` says that the bound allows no shorter one, and `trace` records it.
    """

    verdict: str
    steps: int | None = None
    figure: int | None = None
    explanation: str = ""
    shortest: bool = False
    trace: Callable[[], Trace] | None = None

    def matches(self, expected: ExpectedOutcome) -> bool:
        """Return whether this is the expected outcome. The length is compared only if the registry states one."""
        if (self.verdict, self.figure) != (expected.verdict, expected.figure):
            return False
        return expected.steps is None or self.steps == expected.steps

    @property
    def text(self) -> str:
        """The outcome in the registry's notation, such as "violated 6"."""
        return ExpectedOutcome(self.verdict, self.steps, self.figure).text


@dataclass(frozen=True)
class TaskResult:
    """The result of one task: its outcomes by property name, with their bound and assumptions.

    `bound` is None if they hold for any number of processes; `stopped` is the reason if the task ended early.
    `is_cached` says that an earlier command computed the result, in `seconds`.
    """

    engine: str
    outcomes: dict[str, Outcome]
    bound: str | None
    seconds: float
    assumptions: tuple[str, ...] = ()
    stopped: str | None = None
    is_cached: bool = False


def serialize_result(result: TaskResult) -> str:
    """Serialise a result as one line of JSON. For a trace it records only whether there is one."""
    outcomes = {
        name: [o.verdict, o.steps, o.figure, o.explanation, o.shortest, o.trace is not None]
        for name, o in result.outcomes.items()
    }
    reason = reason_of(result.stopped) or StopReason.OTHER
    values = [result.engine, outcomes, result.bound, result.seconds, result.assumptions, result.stopped, reason.value]
    return json.dumps(values, default=lambda number: number.item())  # for NumPy scalars


def deserialize_result(text: str, trace_of: Callable[[str], Trace]) -> TaskResult:
    """Invert `serialize_result`. `trace_of` recomputes a trace when it is needed."""
    engine, found, bound, seconds, assumptions, stopped, reason = json.loads(text)
    outcomes = {
        name: Outcome(verdict, steps, figure, explanation, shortest, partial(trace_of, name) if has_trace else None)
        for name, (verdict, steps, figure, explanation, shortest, has_trace) in found.items()
    }
    stopped = stopped and Stopped(stopped, StopReason(reason))
    return TaskResult(engine, outcomes, bound, seconds, tuple(assumptions), stopped)


DEFAULT_Z3_SEEDS = 3
"""The number of Z3 seeds that must agree, as in `precede prove`."""


@dataclass
class TaskContext:
    """State shared by all tasks of a session: `on_text` shows a progress line, and `caches` serves the engines."""

    on_text: Callable[[str], None] = lambda text: None
    seeds: int = DEFAULT_Z3_SEEDS  # the number of Z3 seeds that must agree
    current_task: str = ""  # the beginning of each progress line
    caches: dict[str, Any] = field(default_factory=dict)

    def show_progress(self, progress: Progress) -> None:
        """Show the progress of an exploration."""
        self.show_text(format_progress(progress))

    def show_text(self, text: str) -> None:
        """Show a line of progress."""
        self.on_text(f"{self.current_task}: {text}")


class Task(ABC):
    """One execution of an engine. Each subclass is a frozen dataclass of the engine's arguments."""

    @property
    def key(self) -> object:
        """Its identity. Tasks with equal keys are executed once, for the union of their property names."""
        return type(self).__name__, *map(_identify, vars(self).values())

    @property
    @abstractmethod
    def bound(self) -> str | None:
        """A description of the runs that its outcomes cover; None for any number of processes and messages."""

    @abstractmethod
    def run(self, names: Sequence[str], context: TaskContext) -> TaskResult:
        """Execute the task, and return an outcome for each of the property `names`."""


@dataclass(frozen=True)
class ProblemTask(Task):
    """A task that covers the runs within the bounds of one problem."""

    problem: Problem

    @property
    def bound(self) -> str:
        """The bounds in words."""
        return describe_bounds(self.problem.bounds)


def problem_key(problem: Problem) -> object:
    """Return a key that identifies the runs of a problem, whatever its properties and its search."""
    return _identify(problem.calls), problem.bounds, problem.scenario and (problem.scenario.name, problem.scenario.text)


def _identify(value: object) -> object:
    """Return a key for an argument of a task. Its `repr` is the same in every process, as the cache needs."""
    match value:
        case Problem():
            return problem_key(value), value.search, value.limits
        case ModelCalls():
            return _identify(value.loaded)
        case LoadedModel():
            return value.name, repr(sorted(value.readings.items())), repr(sorted(value.settings.items()))
    return tuple(map(_identify, value)) if isinstance(value, tuple) else value


TaskParser = Callable[[RegistryRow, Evidence], Task]
"""Turns the command line of a piece of evidence into a task. The commands own the parsers (`cli.evidence`)."""


@contextmanager
def fast_java_startup() -> Iterator[None]:
    """Start Java with its quick JIT compiler only, unless the user has set options. This halves a short TLC run."""
    name = "JDK_JAVA_OPTIONS"
    is_ours = name not in os.environ
    os.environ.setdefault(name, "-XX:TieredStopAtLevel=1")
    try:
        yield
    finally:
        if is_ours:
            del os.environ[name]
