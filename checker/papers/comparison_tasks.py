"""Tasks that produce evidence by comparing two algorithms (`compare`, `behaviour`) or measuring packets (`sizes`)."""

from __future__ import annotations

import time
from collections.abc import Callable, Sequence
from dataclasses import dataclass
from functools import partial
from typing import TYPE_CHECKING

import numpy as np

from precede.checker.core.causal_past import Past
from precede.checker.core.limits import LimitMonitor, Limits
from precede.checker.core.loading import LoadedModel
from precede.checker.core.report import describe_bounds
from precede.checker.core.result import Schedule
from precede.checker.search.explicit.breadth_first import BreadthFirstSearch
from precede.checker.search.explicit.decoding import Decoder
from precede.checker.search.explicit.property_monitors import PropertyMonitor
from precede.checker.search.explicit.state_space import StateSpace
from precede.checker.support.errors import UsageError
from precede.checker.support.progress import Progress
from precede.checker.support.stop_reason import INTERRUPTED
from precede.models.catalog import CATALOG
from .search_tasks import problem_key
from .tasks import Outcome, TaskContext, TaskResult

if TYPE_CHECKING:
    from precede.checker.analyses.comparison import Comparison
    from precede.checker.core.problem import Problem
    from precede.checker.core.trace.data import Trace


@dataclass(frozen=True)
class Behaviours:
    """The behaviours of an algorithm: all vectors of causal pasts, one for each process, in its global states.

    Model states and signals are ignored. `stopped` is the reason if the search ended early.
    """

    vectors: frozenset[tuple[Past, ...]]
    stopped: str | None


def collect_behaviours(problem: Problem, on_progress: Callable[[Progress], None] | None = None) -> Behaviours:
    """Explore all global states of the problem and collect their behaviours. Raises ModelError if the model fails."""
    numbers: set[tuple[int, ...]] = set()
    with LimitMonitor(Limits(), on_progress) as watch:
        space = StateSpace(problem.calls, problem.bounds, problem.scenario, judge_facts=False)
        decoder = Decoder(space)
        search = BreadthFirstSearch(space, decoder, PropertyMonitor(decoder, ()), watch, [])
        for level in search.levels():
            for rows in level:
                pasts = space.locals.past[np.asarray(rows)[:, : space.processes]]
                numbers.update(map(tuple, np.unique(pasts, axis=0).tolist()))
        watch.finished = True
        vectors = frozenset(tuple(decoder.decode_past(number) for number in vector) for vector in numbers)
        return Behaviours(vectors, None if search.complete else watch.reason or INTERRUPTED)


@dataclass(frozen=True)
class BehaviourTask:
    """Checks whether two algorithms reach the same causal pasts. Unlike `CompareTask`, it accepts any model."""

    problem: Problem
    against: Problem

    @property
    def key(self) -> object:
        """The identity of the task: both problems."""
        return "behaviour", problem_key(self.problem), problem_key(self.against)

    @property
    def bound(self) -> str:
        """A description of the bounds, which both problems share."""
        return describe_bounds(self.problem.bounds)

    def run(self, names: Sequence[str], context: TaskContext) -> TaskResult:
        """Explore both problems and compare their sets of behaviours."""
        started = time.perf_counter()
        mine, other = (collect_behaviours(problem, context.show_progress) for problem in (self.problem, self.against))
        more, less = len(mine.vectors - other.vectors), len(other.vectors - mine.vectors)
        text = f"{len(mine.vectors):,} vectors of pasts, {more:,} of them not there; {less:,} there only"
        stopped = mine.stopped or other.stopped
        words = comparison_verdicts(self.problem.calls.loaded, self.against.calls.loaded)
        verdict = "incomplete" if stopped else words[1] if more or less else words[0]
        outcome = Outcome(verdict, explanation=text)
        return TaskResult(
            "behaviour", {"behaviour": outcome}, self.bound, time.perf_counter() - started, stopped=stopped
        )


@dataclass(frozen=True)
class CompareTask:
    """`precede compare`: runs two algorithms on the same schedules. For two readings of one algorithm the outcomes are
    "same" or "differs"; for two algorithms "holds" (they agree) or "violated"."""

    problem: Problem
    models: tuple[LoadedModel, LoadedModel]
    limits: Limits

    @property
    def key(self) -> object:
        """The identity of the task: the models, their readings, the bounds and the limits."""
        sides = tuple((m.name, tuple(sorted(m.readings.items())), repr(m.settings)) for m in self.models)
        return "compare", sides, self.problem.bounds, self.limits

    @property
    def bound(self) -> str:
        """A description of the bounds."""
        return describe_bounds(self.problem.bounds)

    def run(self, names: Sequence[str], context: TaskContext) -> TaskResult:
        """Compare the deliveries, the facts and the sizes."""
        from precede.checker.analyses.comparison import compare_models

        a, b = self.models
        found = compare_models(a, b, self.problem.bounds, limits=self.limits, on_progress=context.show_progress)
        words = comparison_verdicts(a, b)
        outcomes = {what: self._outcome_for(found, what, words) for what in ("deliveries", *found.measures)}
        stopped = None if found.complete else found.stopped
        return TaskResult("compare", outcomes, self.bound, found.seconds, stopped=stopped)

    def _outcome_for(self, comparison: Comparison, quantity: str, words: tuple[str, str]) -> Outcome:
        if quantity in comparison.measures and comparison.measures[quantity] is None:
            return Outcome("not applicable")
        differences = [d for name, _, d in comparison.differences() if name == quantity]
        if not differences:
            return Outcome(words[0] if comparison.complete else "incomplete")
        shortest = min(differences, key=lambda d: len(d.schedule or ()))
        schedule = shortest.schedule or ()
        trace = partial(self._record_trace, comparison, schedule)
        return Outcome(words[1], len(schedule), explanation=shortest.explanation, shortest=True, trace=trace)

    def _record_trace(self, comparison: Comparison, schedule: Schedule) -> Trace:
        from precede.checker.core.trace.recorder import record_trace

        return record_trace(comparison.calls, self.problem.bounds, schedule, source="precede compare")


def comparison_verdicts(a: LoadedModel, b: LoadedModel) -> tuple[str, str]:
    """Return ("same", "differs") for two readings of one algorithm, and ("holds", "violated") for two algorithms."""
    return ("same", "differs") if _strip_wrapper(a.name) == _strip_wrapper(b.name) else ("holds", "violated")


def _strip_wrapper(name: str) -> str:
    """Return a built-in model's name without its "@wrapper" suffix."""
    return name.partition("@")[0] if name.partition("@")[0] in CATALOG else name


@dataclass(frozen=True)
class SizesTask:
    """`precede sizes`: measures the largest packets and signals, in units and bytes."""

    problem: Problem
    limits: Limits

    @property
    def key(self) -> object:
        """The identity of the task: the problem and the limits."""
        return "sizes", problem_key(self.problem), self.limits

    @property
    def bound(self) -> str:
        """A description of the bounds."""
        return describe_bounds(self.problem.bounds)

    def run(self, names: Sequence[str], context: TaskContext) -> TaskResult:
        """Measure all sizes. The outcomes are named "units", "bytes", "signal units" and "signal bytes"."""
        from precede.checker.analyses.sizes import measure_sizes

        q = self.problem
        found = measure_sizes(q.calls, q.bounds, limits=self.limits, on_progress=context.show_progress)
        outcomes = {}
        for name in ("units", "bytes", "signal units", "signal bytes"):
            measured = found.signals if name.startswith("signal") else found.packets
            spread = measured.units if name.endswith("units") else measured.bytes
            if spread is None:
                outcomes[name] = Outcome("not applicable")
                continue
            largest = found.largest if found.largest and found.largest.measure == name else None
            outcomes[name] = Outcome(
                "measured" if found.complete else "incomplete",
                figure=spread.largest if found.complete else None,
                explanation=f"{spread.count:,} distinct ones, {spread.mean:.2f} on average",
                shortest=True,
                trace=partial(self._record_trace, largest.schedule) if largest else None,
            )
        return TaskResult("sizes", outcomes, self.bound, found.seconds, stopped=found.stopped)

    def _record_trace(self, schedule: Schedule) -> Trace:
        from precede.checker.core.trace.recorder import record_trace

        return record_trace(self.problem.calls, self.problem.bounds, schedule, source="precede sizes")


def require_comparable(problem: Problem, against: Problem) -> None:
    """Raise UsageError if the two problems are identical or have different bounds."""
    if problem_key(problem) == problem_key(against):
        raise UsageError("behaviour: the two sides are the same; `against` names another")
    if problem.bounds != against.bounds:
        raise UsageError("behaviour: the two sides have different bounds")
