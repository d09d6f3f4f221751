"""The tasks of `precede claims` that compare two algorithms, or two readings of one.

`CompareTask` runs both in lockstep, which only direct models allow: those without buffers, relays or signals.
`BehaviourTask` explores each by itself, and compares the causal pasts that they can reach.
"""

import time
from collections.abc import Callable, Sequence
from dataclasses import dataclass
from functools import partial
from typing import TYPE_CHECKING, NamedTuple

import numpy as np

from precede.checker.analyses.comparison import record_comparison
from precede.checker.core.causal_past import Past
from precede.checker.core.limits import LimitMonitor, Limits
from precede.checker.core.loading import LoadedModel
from precede.checker.core.problem import Problem
from precede.checker.search.explicit.checks.property_monitors import PropertyMonitor
from precede.checker.search.explicit.decoding import Decoder
from precede.checker.search.explicit.searches.breadth_first import BreadthFirstSearch
from precede.checker.search.explicit.state_space import StateSpace
from precede.checker.support.errors import UsageError
from precede.checker.support.progress import Progress
from precede.checker.support.stop_reason import INTERRUPTED
from precede.checker.support.verdicts import Verdict
from precede.models.catalog import CATALOG
from .tasks import Outcome, ProblemTask, TaskContext, TaskResult, problem_key

if TYPE_CHECKING:
    from precede.checker.analyses.comparison import Comparison


@dataclass(frozen=True)
class BehaviourTask(ProblemTask):
    """Checks whether two algorithms reach the same causal pasts. Unlike `CompareTask`, it accepts any model."""

    against: Problem

    def run(self, names: Sequence[str], context: TaskContext) -> TaskResult:
        """Explore both problems and compare their sets of behaviours."""
        started = time.perf_counter()
        mine, other = (collect_behaviours(problem, context.show_progress) for problem in (self.problem, self.against))
        more, less = len(mine.vectors - other.vectors), len(other.vectors - mine.vectors)
        text = f"{len(mine.vectors):,} vectors of pasts, {more:,} of them not there; {less:,} there only"
        stopped = mine.stopped or other.stopped
        verdicts = comparison_verdicts(self.problem.calls.loaded, self.against.calls.loaded)
        verdict = verdicts.if_equal if mine.vectors == other.vectors else verdicts.if_different
        outcomes = {"behaviour": Outcome(Verdict.INCOMPLETE if stopped else verdict, explanation=text)}
        return TaskResult("behaviour", outcomes, self.bound, time.perf_counter() - started, stopped=stopped)


@dataclass(frozen=True)
class Behaviours:
    """The behaviours of an algorithm: all vectors of causal pasts, one for each process, in its global states.

    Model states and signals are ignored. `stopped` is the reason if the search ended early.
    """

    vectors: frozenset[tuple[Past, ...]]
    stopped: str | None


def collect_behaviours(problem: Problem, on_progress: Callable[[Progress], None] | None = None) -> Behaviours:
    """Explore all global states of the problem and collect their behaviours. Raises ModelError if the model fails."""
    numbers: set[tuple[int, ...]] = set()  # per behaviour: the engine's number for the past of each process
    with LimitMonitor(Limits(), on_progress) as monitor:
        space = StateSpace(problem.calls, problem.bounds, problem.scenario, judge_facts=False)
        decoder = Decoder(space)
        search = BreadthFirstSearch(space, decoder, PropertyMonitor(decoder, ()), monitor, [])
        for level in search.levels():
            for rows in level:
                # A level has batches of state vectors. A vector starts with the number of each process's local state,
                # and a local state has the number of its causal past.
                pasts = space.locals.past[np.asarray(rows)[:, : space.processes]]
                numbers.update(map(tuple, np.unique(pasts, axis=0).tolist()))
        monitor.finished = True
        vectors = frozenset(tuple(decoder.decode_past(number) for number in vector) for vector in numbers)
        return Behaviours(vectors, None if search.complete else monitor.reason or INTERRUPTED)


def require_comparable(problem: Problem, against: Problem) -> None:
    """Raise UsageError if the two problems are identical or have different bounds."""
    if problem_key(problem) == problem_key(against):
        raise UsageError("behaviour: the two sides are the same; `against` names another")
    if problem.bounds != against.bounds:
        raise UsageError("behaviour: the two sides have different bounds")


@dataclass(frozen=True)
class CompareTask(ProblemTask):
    """`precede compare`: runs two algorithms on the same schedules. For two readings of one algorithm the outcomes are
    "same" or "differs"; for two algorithms "holds" (they agree) or "violated"."""

    models: tuple[LoadedModel, LoadedModel]
    limits: Limits

    def run(self, names: Sequence[str], context: TaskContext) -> TaskResult:
        """Compare the deliveries, the facts and the sizes."""
        from precede.checker.analyses.comparison import compare_models

        a, b = self.models
        found = compare_models(a, b, self.problem.bounds, limits=self.limits, on_progress=context.show_progress)
        verdicts = comparison_verdicts(a, b)
        outcomes = {name: self._outcome_for(found, name, verdicts) for name in ("deliveries", *found.measures)}
        stopped = None if found.complete else found.stopped
        return TaskResult("compare", outcomes, self.bound, found.seconds, stopped=stopped)

    def _outcome_for(self, comparison: Comparison, quantity: str, verdicts: ComparisonVerdicts) -> Outcome:
        if quantity in comparison.measures and comparison.measures[quantity] is None:
            return Outcome(Verdict.NOT_APPLICABLE)
        differences = [d for name, _, d in comparison.differences() if name == quantity]
        if not differences:
            return Outcome(verdicts.if_equal if comparison.complete else Verdict.INCOMPLETE)
        shortest = min(differences, key=lambda d: len(d.schedule or ()))
        schedule = shortest.schedule or ()
        trace = partial(record_comparison, comparison, self.models, self.problem.bounds, schedule)
        return Outcome(
            verdicts.if_different, len(schedule), explanation=shortest.explanation, shortest=True, trace=trace
        )


class ComparisonVerdicts(NamedTuple):
    """The words for the two outcomes of a comparison."""

    if_equal: str
    if_different: str


def comparison_verdicts(a: LoadedModel, b: LoadedModel) -> ComparisonVerdicts:
    """Return ("same", "differs") for two readings of one algorithm, and ("holds", "violated") for two algorithms."""
    # A name such as ks@oldest is the model ks inside a wrapper.
    base_a, base_b = (model.name.partition("@")[0] for model in (a, b))
    if a.name == b.name or (base_a == base_b and base_a in CATALOG):
        return ComparisonVerdicts("same", "differs")
    return ComparisonVerdicts(Verdict.HOLDS, Verdict.VIOLATED)
