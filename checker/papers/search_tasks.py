"""Tasks that produce evidence by exhaustive search, by guided random search, or by measuring sender starvation."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass, replace
from functools import partial
from math import inf
from typing import TYPE_CHECKING

from precede.checker.core.problem import Problem
from precede.checker.core.properties import select_properties
from precede.checker.core.report import describe_bounds
from precede.checker.core.result import Counterexample, Result
from precede.checker.search.dispatch import model_check
from precede.checker.search.explicit.property_monitors import MAX_PYTHON_PROPERTIES
from precede.checker.support.stop_reason import is_interrupt
from .tasks import Outcome, TaskContext, TaskResult

if TYPE_CHECKING:
    from precede.checker.core.problem import Problem
    from precede.checker.core.trace.data import Trace


def problem_key(problem: Problem) -> tuple[object, ...]:
    """Return a key that identifies a problem, apart from its properties."""
    loaded, scenario = problem.calls.loaded, problem.scenario
    settings = tuple(sorted((name, repr(value)) for name, value in loaded.settings.items()))
    text = scenario and (scenario.name, scenario.text)
    return loaded.name, tuple(sorted(loaded.readings.items())), settings, problem.bounds, text


@dataclass(frozen=True)
class CheckTask:
    """`precede check`: model-checks properties within a bound."""

    problem: Problem

    @property
    def key(self) -> object:
        """The identity of the task: the problem, the search options and the limits."""
        return "check", problem_key(self.problem), self.problem.search, self.problem.limits

    @property
    def bound(self) -> str:
        """A description of the explored runs."""
        scenario, search = self.problem.scenario, self.problem.search
        walks = f"{search.walks:,} random walks, seed {search.seed}, of " if search.order == "random" else ""
        return walks + describe_bounds(self.problem.bounds, scenario.name if scenario else None)

    def run(self, names: Sequence[str], context: TaskContext) -> TaskResult:
        """Check the named properties, in as few searches as the engine allows. Raises the errors of `model_check`."""
        results = [
            self._explore(names[i : i + MAX_PYTHON_PROPERTIES], context)
            for i in range(0, len(names), MAX_PYTHON_PROPERTIES)
        ]
        outcomes = {name: outcome for result in results for name, outcome in result.outcomes.items()}
        stopped = next((result.stopped for result in results if result.stopped is not None), None)
        seconds = sum(result.seconds for result in results)
        return TaskResult(results[0].engine, outcomes, self.bound, seconds, stopped=stopped)

    def _explore(self, names: Sequence[str], context: TaskContext) -> TaskResult:
        calls, is_random = self.problem.calls, self.problem.search.order == "random"
        properties = select_properties(names, calls.model, calls.loaded.name)
        result = model_check(replace(self.problem, properties=properties), context.show_progress)
        engine = "walks" if is_random else result.engine
        interrupted = is_interrupt(result.stopped)
        stopped = result.stopped if interrupted or (not is_random and not result.complete) else None
        return TaskResult(engine, self._outcomes(result), self.bound, result.seconds, stopped=stopped)

    def _outcomes(self, result: Result) -> dict[str, Outcome]:
        return {
            p.name: Outcome(
                p.verdict,
                p.trace_length,
                explanation=p.witness.explanation if p.witness else p.note,
                shortest=result.shortest,
                trace=partial(self._record_trace, p.name, p.witness) if p.witness else None,
            )
            for p in result.properties
        }

    def _record_trace(self, name: str, counterexample: Counterexample) -> Trace:
        from precede.checker.core.trace.recorder import record_trace

        q = self.problem
        return record_trace(
            q.calls, q.bounds, counterexample.schedule, property=name, witness=counterexample, scenario=q.scenario
        )


@dataclass(frozen=True)
class DirectedSearchTask:
    """`precede seek`: a guided random search. It can find violations, but cannot show that a property holds."""

    problem: Problem
    runs: int
    seed: int
    time_limit: float | None

    @property
    def key(self) -> object:
        """The identity of the task: the problem, the number of runs, the seed and the time limit."""
        return "seek", problem_key(self.problem), self.runs, self.seed, self.time_limit

    @property
    def bound(self) -> str:
        """A description of the sampled runs."""
        return f"{self.runs:,} directed runs, seed {self.seed}, of {describe_bounds(self.problem.bounds)}"

    def run(self, names: Sequence[str], context: TaskContext) -> TaskResult:
        """Search for violations of the named properties. The reported lengths are those after shrinking."""
        from precede.checker.search.directed.driver import find_violations

        loaded = self.problem.calls.loaded
        properties = select_properties(names, loaded.model, loaded.name)
        result = find_violations(loaded, self.problem.bounds, properties, runs=self.runs, seed=self.seed,
                      seconds=self.time_limit, on_text=context.show_text)  # fmt: skip
        outcomes = {name: Outcome("incomplete") for name in names}
        for name, found in result.violations.items():
            trace = found.trace
            explanation = trace.violation.explanation if trace.violation else ""
            outcomes[name] = Outcome(
                "violated", len(trace.steps), explanation=explanation, trace=partial(_identity, trace)
            )
        stopped = result.statistics.stopped if is_interrupt(result.statistics.stopped) else None
        return TaskResult("seek", outcomes, self.bound, result.statistics.seconds, stopped=stopped)


def _identity(trace: Trace) -> Trace:
    return trace


@dataclass(frozen=True)
class StarvationTask:
    """`precede check --silence`: measures how long a sender can starve while the others send up to `later` messages."""

    problem: Problem
    later: int

    @property
    def key(self) -> object:
        """The identity of the task: the problem and the number of later sends."""
        return "silence", problem_key(self.problem), self.later

    @property
    def bound(self) -> str:
        """A description of the measured runs."""
        return f"{describe_bounds(self.problem.bounds)}; then up to {self.later} sends during the silence"

    def run(self, names: Sequence[str], context: TaskContext) -> TaskResult:
        """Measure. The outcomes are "silence ends", "others cannot prolong it" and "rounds with K sends" for each K."""
        from precede.checker.analyses.starvation import measure_starvation

        found = measure_starvation(self.problem.calls, self.later, on_progress=context.show_progress)
        outcomes = {
            "silence ends": Outcome("violated" if found.is_endless else "holds"),
            "others cannot prolong it": Outcome("violated" if found.grows else "holds"),
        }
        for sends, rounds in enumerate(found.rounds):
            measured = Outcome("violated") if rounds == inf else Outcome("measured", figure=int(rounds))
            outcomes[f"rounds with {sends} sends"] = measured
        if found.stopped:
            outcomes = dict.fromkeys(outcomes, Outcome("incomplete"))
        return TaskResult("silence", outcomes, self.bound, found.seconds, stopped=found.stopped)
