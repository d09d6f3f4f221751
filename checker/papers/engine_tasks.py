"""The tasks of `precede claims` that search one model: one class for each mode of `precede check`.

Engines are imported when they are first needed. The other tasks are in the other modules `*_tasks`.
"""

from collections.abc import Sequence
from dataclasses import dataclass, replace
from functools import partial
from math import inf

from precede.checker.api.check_options import CheckOptions, Mode
from precede.checker.core.bounds import Bounds
from precede.checker.core.limits import Limits
from precede.checker.core.model_calls import ModelCalls
from precede.checker.core.problem import Problem
from precede.checker.core.properties import select_properties
from precede.checker.core.result import Counterexample, Result
from precede.checker.core.trace import Trace, record_trace
from precede.checker.render.report import describe_bounds
from precede.checker.search.dispatch import model_check
from precede.checker.search.explicit.checks.property_monitors import MAX_PYTHON_PROPERTIES
from precede.checker.support.errors import UsageError
from precede.checker.support.stop_reason import is_interrupt
from precede.checker.support.verdicts import Verdict
from .tasks import Outcome, ProblemTask, Task, TaskContext, TaskResult


def check_task(options: CheckOptions) -> Task:
    """Return the task for the mode of the options. Unlike `run_check`, a task checks the properties that rows name."""
    problem = options.build_problem()
    if options.silence is not None:
        if options.sends is None:
            raise UsageError("with --silence, give --sends too")
        return StarvationTask(problem, options.silence)
    match options.mode:
        case Mode.SIZES:
            return SizesTask(problem, problem.limits or Limits())
        case Mode.Z3:
            return BmcTask(problem.calls, problem.bounds, options.max_steps, options.fixed_sends, options.time_limit)
        case Mode.DIRECTED:
            return DirectedSearchTask(problem, options.max_runs, options.seed, options.time_limit)
    return CheckTask(problem)


@dataclass(frozen=True)
class CheckTask(ProblemTask):
    """`precede check`: model-checks properties within a bound."""

    @property
    def bound(self) -> str:
        scenario, search = self.problem.scenario, self.problem.search
        walks = f"{search.walks:,} random walks, seed {search.seed}, of " if search.order == "random" else ""
        return walks + describe_bounds(self.problem.bounds, scenario.name if scenario else None)

    def run(self, names: Sequence[str], context: TaskContext) -> TaskResult:
        """Check the named properties, in as few searches as the engine allows. Raises the errors of `model_check`."""
        batches = (names[i : i + MAX_PYTHON_PROPERTIES] for i in range(0, len(names), MAX_PYTHON_PROPERTIES))
        results = [self._explore(batch, context) for batch in batches]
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
        # Random walks never complete the bound, so for them only an interruption counts as an early end.
        stopped = result.stopped if interrupted or (not is_random and not result.complete) else None
        return TaskResult(engine, self._outcomes(result), self.bound, result.seconds, stopped=stopped)

    def _outcomes(self, result: Result) -> dict[str, Outcome]:
        outcomes = {}
        for checked in result.properties:
            explanation = checked.note
            record_trace_later = None
            if checked.witness:
                explanation = checked.witness.explanation
                record_trace_later = partial(self._record_trace, checked.name, checked.witness)
            outcomes[checked.name] = Outcome(
                checked.verdict,
                checked.trace_length,
                explanation=explanation,
                shortest=result.shortest,
                trace=record_trace_later,
            )
        return outcomes

    def _record_trace(self, name: str, found: Counterexample) -> Trace:
        calls, bounds, scenario = self.problem.calls, self.problem.bounds, self.problem.scenario
        return record_trace(calls, bounds, found.schedule, property=name, witness=found, scenario=scenario)


@dataclass(frozen=True)
class DirectedSearchTask(ProblemTask):
    """`precede check --search directed`: a guided random search, which cannot show that a property holds."""

    runs: int
    seed: int
    time_limit: float | None

    @property
    def bound(self) -> str:
        return f"{self.runs:,} directed runs, seed {self.seed}, of {describe_bounds(self.problem.bounds)}"

    def run(self, names: Sequence[str], context: TaskContext) -> TaskResult:
        """Search for violations of the named properties. The reported lengths are those after shrinking."""
        from precede.checker.search.directed.driver import find_violations

        loaded = self.problem.calls.loaded
        properties = select_properties(names, loaded.model, loaded.name)
        result = find_violations(loaded, self.problem.bounds, properties, runs=self.runs, seed=self.seed,
                                 seconds=self.time_limit, on_text=context.show_text)  # fmt: skip
        outcomes = {name: Outcome(Verdict.INCOMPLETE) for name in names}
        outcomes |= {name: _describe_violation(found.trace) for name, found in result.violations.items()}
        stopped = result.statistics.stopped if is_interrupt(result.statistics.stopped) else None
        return TaskResult("seek", outcomes, self.bound, result.statistics.seconds, stopped=stopped)


def _describe_violation(trace: Trace) -> Outcome:
    explanation = trace.violation.explanation if trace.violation else ""
    return Outcome(Verdict.VIOLATED, len(trace.steps), explanation=explanation, trace=lambda: trace)


@dataclass(frozen=True)
class StarvationTask(ProblemTask):
    """`precede check --silence`: measures how long a sender can starve while the others send up to `later` messages."""

    later: int

    @property
    def bound(self) -> str:
        return f"{describe_bounds(self.problem.bounds)}; then up to {self.later} sends during the silence"

    def run(self, names: Sequence[str], context: TaskContext) -> TaskResult:
        """Measure. The outcomes are "silence ends", "others cannot prolong it" and "rounds with K sends" for each K."""
        from precede.checker.analyses.starvation import measure_starvation

        found = measure_starvation(self.problem.calls, self.later, on_progress=context.show_progress)
        outcomes = {
            "silence ends": Outcome(Verdict.VIOLATED if found.is_endless else Verdict.HOLDS),
            "others cannot prolong it": Outcome(Verdict.VIOLATED if found.grows else Verdict.HOLDS),
        }
        for sends, rounds in enumerate(found.rounds):
            measured = Outcome(Verdict.VIOLATED) if rounds == inf else Outcome("measured", figure=int(rounds))
            outcomes[f"rounds with {sends} sends"] = measured
        if found.stopped:
            outcomes = dict.fromkeys(outcomes, Outcome(Verdict.INCOMPLETE))
        return TaskResult("silence", outcomes, self.bound, found.seconds, stopped=found.stopped)


@dataclass(frozen=True)
class SizesTask(ProblemTask):
    """`precede check --sizes`: measures the largest packets and signals, in units and bytes."""

    limits: Limits

    def run(self, names: Sequence[str], context: TaskContext) -> TaskResult:
        """Measure all sizes. The outcomes are named "units", "bytes", "signal units" and "signal bytes"."""
        from precede.checker.analyses.sizes import measure_sizes

        calls, bounds = self.problem.calls, self.problem.bounds
        found = measure_sizes(calls, bounds, limits=self.limits, on_progress=context.show_progress)
        statistics = {
            "units": found.packets.units,
            "bytes": found.packets.bytes,
            "signal units": found.signals.units,
            "signal bytes": found.signals.bytes,
        }
        outcomes = dict.fromkeys(statistics, Outcome(Verdict.NOT_APPLICABLE))
        for name, sizes in statistics.items():
            if sizes is None:
                continue
            trace = None
            if found.largest and found.largest.measure == name:
                trace = partial(record_trace, calls, bounds, found.largest.schedule, source="precede check --sizes")
            outcomes[name] = Outcome(
                "measured" if found.complete else Verdict.INCOMPLETE,
                figure=sizes.largest if found.complete else None,
                explanation=f"{sizes.count:,} distinct ones, {sizes.mean:.2f} on average",
                shortest=True,
                trace=trace,
            )
        return TaskResult("sizes", outcomes, self.bound, found.seconds, stopped=found.stopped)


@dataclass(frozen=True)
class BmcTask(Task):
    """`precede check --engine z3`: bounded model checking, which finds a shortest violation within `steps` steps."""

    calls: ModelCalls
    bounds: Bounds
    steps: int
    sends: int | None  # the most sends in a run; None for any number
    time_limit: float | None

    @property
    def bound(self) -> str:
        return f"runs of at most {self.steps} steps of {describe_bounds(self.bounds)}"

    def run(self, names: Sequence[str], context: TaskContext) -> TaskResult:
        """Search for violations of the named properties, at increasing depth."""
        from precede.checker.prover.bmc import check_bounded, record_schedule

        problem = Problem(self.calls, self.bounds, tuple(names))
        result = check_bounded(problem, self.steps, self.sends, self.time_limit, context.show_text)
        outcomes = {}
        for finding in result.findings:
            witness = result.witnesses.get(finding.name)
            outcomes[finding.name] = Outcome(
                result.verdict_on(finding),
                finding.steps if finding.is_violated else None,
                explanation=witness.explanation if witness else "",
                shortest=True,
                trace=partial(record_schedule, self.calls, self.bounds, finding.name, witness) if witness else None,
            )
        return TaskResult("Z3", outcomes, self.bound, result.seconds, stopped=result.stopped)
