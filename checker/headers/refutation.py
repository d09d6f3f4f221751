"""The tests that a reduced model must pass, and the search for the shortest run of a model that fails one.

Each test is a method of `Tester` that takes a model, and returns a `Failure` or None. From the cheapest:
`screen`, `run_randomly`, `explore`, `check_default_bound` and `run_long`.
"""

import time
from collections.abc import Callable, Iterator, Sequence
from contextlib import closing, suppress
from dataclasses import dataclass, replace
from functools import cached_property

from precede.checker.core.bounds import Bounds
from precede.checker.core.external import NO_FAILURE
from precede.checker.core.limits import Limits
from precede.checker.core.loading import LoadedModel
from precede.checker.core.model_calls import ModelCalls
from precede.checker.core.problem import AUTO_SEARCH, STATE_SEARCH, Problem, SearchOptions
from precede.checker.core.properties import UserProperty
from precede.checker.core.property_records import NO_NEEDLESS_DELAY, SEND_PROGRESS
from precede.checker.core.result import Result, Schedule
from precede.checker.core.semantics import Run
from precede.checker.core.semantics.event_text import describe
from precede.checker.render.report import describe_bounds
from precede.checker.search.beyond.result import Samples
from precede.checker.search.beyond.sample import STALLED
from precede.checker.search.beyond.sampling import Sampling
from precede.checker.search.default_check import check_briefly, find_default_bounds
from precede.checker.search.directed.minimization import record_found_run
from precede.checker.search.directed.shrinking import Shrinker
from precede.checker.search.dispatch import model_check
from precede.checker.search.failures import FailingRun
from precede.checker.support.errors import CallDoesNotReturn, ImpureModel, ModelError, PrecedeError
from precede.checker.support.progress import format_progress
from precede.checker.support.stop_reason import StopReason, raise_if_interrupted
from .random_runs import SIZES, RandomRun, choose_sizes, take_random_runs
from .reduction import is_raised_by_reduction

PROMPTNESS = NO_NEEDLESS_DELAY.name
"""A model that violates only this property is still correct, so any other failure counts as worse."""
SCREENING_RUNS, ALL_RUNS = 30, 500
"""The numbers of random runs for each candidate, and for the final set of parts."""
MAX_STATES = 300_000
"""The limit of a search whose bound the user has not chosen. It takes a few seconds."""
MAX_SHORTENING_STATES = 60_000
MAX_CALL_SECONDS = 5
"""The processor time after which a call of the model counts as an endless loop."""


@dataclass(frozen=True)
class Failure:
    """A run that violates a property; NoFailure if the model raises an error in the step after it.

    `steps` describes the events of `schedule`, and is filled in by `Tester.shorten`. `is_shortest` says that no run
    within `bounds` violates the property sooner. Unless it `is_conclusive`, it may be an artefact of the removal.
    """

    property: str
    explanation: str
    bounds: Bounds
    schedule: Schedule = ()
    steps: tuple[str, ...] = ()
    is_shortest: bool = False
    is_conclusive: bool = True
    error: ModelError | None = None


def describe_steps(loaded: LoadedModel, bounds: Bounds, schedule: Schedule) -> tuple[str, ...]:
    """Execute a schedule, and return a description of each step, such as "send 1.2 to 3"."""
    steps = map(Run(ModelCalls(loaded, bounds), bounds).take, schedule)
    return tuple(describe(step.event, step.message, step.called) for step in steps)


def find_failure(result: Result, names: Sequence[str]) -> Failure | None:
    """Return the shortest counterexample of a search to one of these properties. A needless wait counts last."""
    failures = (
        Failure(p.name, p.witness.explanation, result.bounds, p.witness.schedule, is_shortest=result.shortest)
        for p in result.properties
        if p.witness and p.name in names
    )
    return min(failures, key=lambda failure: (failure.property == PROMPTNESS, len(failure.schedule)), default=None)


def convert_error(error: ModelError, bounds: Bounds, schedule: Schedule = ()) -> Failure:
    """Return an error of the model as a failure, with the error's own run if it has one."""
    explanation = str(error)
    if isinstance(error.report, FailingRun):
        trace = error.report.bare_trace
        bounds, schedule = (bounds, ()) if trace.plan else (trace.bounds, trace.schedule)
        explanation = f"{trace.failing_step.label}: {error}" if trace.failing_step else explanation
    is_conclusive = not isinstance(error, ImpureModel) and not is_raised_by_reduction(error)
    return Failure(NO_FAILURE, explanation, bounds, schedule, is_conclusive=is_conclusive, error=error)


class Tester:
    """Tests variants of one model. Its methods raise TimeoutError at the time limit, and KeyboardInterrupt."""

    def __init__(self, problem: Problem, seconds: float | None, on_text: Callable[[str], None]) -> None:
        self.original, self.bounds = problem.calls.loaded, problem.bounds
        self.sizes = choose_sizes(self.original, self.bounds)
        # Settings, which the caller adjusts.
        self.properties: tuple[str, ...] = ()  # those that each test checks
        self.max_states: int | None = None  # for `explore`: only the reduced model may have infinitely many states
        self.activity = "the whole header"  # names the tested model in the progress line
        # Observations of the tests, for the report.
        self.evidence: dict[str, str] = {}  # by kind of test, a phrase for its runs: "500 random runs of ..."
        self.refuses_sends = False  # whether the original model has refused a send in a random run
        self.has_completed_default_bound = False  # whether the last `check_default_bound` has covered all its runs
        self._deadline = None if seconds is None else time.monotonic() + seconds
        self._limits, self._on_text = problem.limits or Limits(), on_text
        self._refuting_seeds: list[int] = []

    def seconds_left(self) -> float | None:
        """Return the seconds until the time limit, or None without one. Raises TimeoutError if it has passed."""
        left = None if self._deadline is None else self._deadline - time.monotonic()
        if left is not None and left <= 0:
            raise TimeoutError
        return left

    @property
    def accepts_any_size(self) -> bool:
        """Whether the model runs with all numbers of processes that were tried, and without groups or self-sends."""
        return len(self.sizes) == len(SIZES) and not self.bounds.groups and self.bounds.self_addressed == "forbidden"

    def show(self, text: str) -> None:
        """Show progress."""
        self._on_text(f"{self.activity}: {text}")

    def report(self, text: str) -> None:
        """Show progress, and enforce the time limit."""
        self.show(text)
        self.seconds_left()

    def poll_call(self, seconds: float) -> None:
        """Break off a call of the model at the time limit, or if it seems to loop."""
        self.seconds_left()
        if seconds > MAX_CALL_SECONDS:
            raise CallDoesNotReturn(f"a call of {self.original.name} does not return")

    def search(
        self,
        loaded: LoadedModel,
        bounds: Bounds,
        properties: Sequence[str | UserProperty],
        max_states: int | None,
        options: SearchOptions = AUTO_SEARCH,
    ) -> Result:
        """Model-check all runs within the bounds. Raises ModelError."""
        limits = replace(self._limits, states=max_states, seconds=self.seconds_left())
        problem = Problem(ModelCalls(loaded, bounds), bounds, tuple(properties), search=options, limits=limits)
        result = model_check(problem, lambda counts: self.show(format_progress(counts)))
        raise_if_interrupted(result.stopped)
        if result.stop_reason is StopReason.TIME_LIMIT:
            raise TimeoutError
        return result

    def sample(
        self, loaded: LoadedModel, seeds: Sequence[int], properties: tuple[str, ...] = ()
    ) -> Iterator[RandomRun]:
        """Yield a random run for each seed."""
        for number, run in enumerate(take_random_runs(loaded, self.sizes, properties, seeds), 1):
            self.report(f"{number} of {len(seeds)} random runs")
            self.refuses_sends |= run.refuses_sends and loaded is self.original
            yield run

    def screen(self, loaded: LoadedModel) -> Failure | None:
        """Take a few random runs, first those that have refuted other candidates."""
        return self._try_seeds(loaded, list(dict.fromkeys((*self._refuting_seeds, *range(SCREENING_RUNS)))))

    def run_randomly(self, loaded: LoadedModel) -> Failure | None:
        """Take all the random runs."""
        processes, sends = max(size.processes for size in self.sizes), max(size.sends for size in self.sizes)
        self.evidence["random"] = f"{ALL_RUNS} random runs of up to {processes} processes and {sends} sends"
        return self._try_seeds(loaded, range(ALL_RUNS))

    def _try_seeds(self, loaded: LoadedModel, seeds: Sequence[int]) -> Failure | None:
        for seed, run in zip(seeds, self.sample(loaded, seeds, self.properties), strict=True):
            name = next((name for name in self.properties if name in run.violations), None)
            if name:
                self._refuting_seeds.insert(0, seed)
                return Failure(name, "in a random run", run.bounds, run.violations[name])
            if run.error:
                return convert_error(run.error, run.bounds, run.schedule)
        return None

    def explore(self, loaded: LoadedModel) -> Failure | None:
        """Search all runs within the bounds."""
        try:
            result = self.search(loaded, self.bounds, self.properties, self.max_states)
        except ModelError as error:
            return convert_error(error, self.bounds)
        if (failure := find_failure(result, self.properties)) or result.complete:
            return failure
        return Failure(NO_FAILURE, f"the search is incomplete: {result.stopped}", self.bounds, is_conclusive=False)

    def check_default_bound(self, loaded: LoadedModel) -> Failure | None:
        """Search the runs that a plain `precede check` does, as far as a brief search gets."""
        properties = tuple(name for name in self.properties if name != PROMPTNESS)
        problem = Problem(ModelCalls(loaded, self.bounds), self.bounds, properties)
        bounds, limits = find_default_bounds(problem), replace(self._limits, seconds=self.seconds_left())
        try:
            result = check_briefly(problem, bounds, limits, lambda counts: self.show(format_progress(counts))).result
        except ModelError as error:
            return convert_error(error, bounds)
        raise_if_interrupted(result.stopped)
        if failure := find_failure(result, properties):
            return failure
        self.seconds_left()  # raises TimeoutError if the time limit has ended the search
        self.has_completed_default_bound = result.complete
        self.evidence["default"] = f"{'all' if result.complete else 'some'} runs of {describe_bounds(bounds)}"
        return None

    def run_long(self, loaded: LoadedModel) -> Failure | None:
        """Take the samples of `precede check` beyond the bound."""
        problem = Problem(ModelCalls(loaded, self.bounds), self.bounds, self.properties)
        problem = replace(problem, checks_senders=SEND_PROGRESS.name not in self.original.model.waives)
        with closing(Sampling(problem)) as sampling:
            sampling.start_worker()
            samples = sampling.take(replace(self._limits, seconds=self.seconds_left()), self.report)
        if isinstance(samples.error, ModelError):
            return convert_error(samples.error, self.bounds)
        if (trace := samples.violation) and (found := trace.violation):
            if trace.plan or trace.loop is not None:  # it is reported by its size only
                return Failure(
                    found.property, f"{found.explanation}, in a run with {trace.describe_size()}", self.bounds
                )
            return Failure(found.property, found.explanation, trace.bounds, trace.schedule)
        if samples.stopped:
            raise_if_interrupted(samples.stopped)
            raise TimeoutError
        if loaded is self.original:
            self.refuses_sends |= any(sample.refuses_sends for sample in samples.taken)
        elif samples.refused_processes and samples.refused_processes != self._original_samples.refused_processes:
            return Failure(NO_FAILURE, samples.restrictions[0], self.bounds)
        elif samples.has_stalled and not self._original_samples.has_stalled:
            return Failure(NO_FAILURE, STALLED, self.bounds, is_conclusive=False)
        self.evidence["long"] = f"{samples.describe_runs()}, beyond the bound"
        return None

    @cached_property
    def _original_samples(self) -> Samples:
        problem = Problem(ModelCalls(self.original, self.bounds), self.bounds, self.properties)
        return Sampling(problem).take(replace(self._limits, seconds=self.seconds_left()), self.report)

    def shorten(self, loaded: LoadedModel, failure: Failure) -> Failure:
        """Shrink the run of a failure, search breadth-first for a shorter one, and describe its steps."""
        if not failure.schedule or not failure.is_conclusive:
            return failure
        if not failure.is_shortest:
            failure = self._search_shorter(loaded, self._shrink(loaded, failure))
        steps = describe_steps(loaded, failure.bounds, failure.schedule)
        return replace(failure, steps=steps)

    def _shrink(self, loaded: LoadedModel, failure: Failure) -> Failure:
        if failure.error is None:
            with suppress(PrecedeError):  # a run that ends in a loop does not replay as a finite one
                shrinker = Shrinker(loaded, failure.property, lambda: False, self.report)
                small = shrinker.shrink(shrinker.replay(failure.bounds, failure.schedule))
                violation = record_found_run(loaded, small, failure.property, "precede minimal").violation
                assert violation is not None
                return Failure(failure.property, violation.explanation, small.bounds, small.schedule)
        return failure

    def _search_shorter(self, loaded: LoadedModel, failure: Failure) -> Failure:
        bounds = self.bounds
        if failure.error is None:
            processes, sends = max(bounds.processes, failure.bounds.processes), max(bounds.sends, failure.bounds.sends)
            bounds = replace(bounds, processes=processes, sends=sends, sends_per_process=None)
        # A search for one property ends at its first violation. After a mere wait, look for something worse.
        is_new_wait = failure.property == PROMPTNESS and loaded is not self.original
        names = self.properties if failure.error or is_new_wait else (failure.property,)
        try:
            result = self.search(loaded, bounds, names, MAX_SHORTENING_STATES, STATE_SEARCH)
        except ModelError as error:
            return convert_error(error, bounds) if failure.error else failure
        return find_failure(result, names) or failure
