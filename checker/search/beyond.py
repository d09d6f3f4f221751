"""Samples runs beyond a bound within which nothing is violated: with more sends, and with other numbers of processes.

A counter that wraps, or a buffer that overflows, needs more sends than an exhaustive search can have. A dependency that
is not passed on needs more processes. Each of the `SIZES` first gets runs of one round, whose counterexamples are
short, and later a run of many (`directed.rounds`). All limits are counts and the seed is fixed, so the answer repeats.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator
from dataclasses import dataclass, field, replace
from functools import cache, partial
from math import inf
from typing import TYPE_CHECKING, NamedTuple

from precede.checker.core.bounds import MAX_SENDS, Bounds
from precede.checker.core.external import ProgramError
from precede.checker.core.limits import LimitMonitor, Limits
from precede.checker.core.model_calls import ModelCalls
from precede.checker.core.problem import Problem
from precede.checker.core.problem_options import read_declarations
from precede.checker.core.properties import depends_on_quiescence, property_name
from precede.checker.core.property_records import IMPLIED_SEND_PROGRESS, MINIMALITY, SEND_PROGRESS
from precede.checker.core.result import Event, SendEvent
from precede.checker.core.semantics import Run
from precede.checker.support.errors import (
    ConfigurationError,
    ImpureModel,
    ModelError,
    ModelTooLarge,
    PrecedeError,
    PropertyError,
    UsageError,
)
from precede.checker.support.stop_reason import Stopped
from .directed.call_cache import CachedCalls
from .directed.rounds import RoundPlan, RoundSearch
from .directed.walks import MAX_STEPS
from .directed.work import MeteredCalls
from .explicit.searches.search import record_early_stop
from .failures import FailingRun

if TYPE_CHECKING:
    from precede.checker.core.trace import Trace


class Size(NamedTuple):
    """Rounds of so many `processes` and at most so many `sends`, and the work for their run of many rounds."""

    processes: int
    sends: int
    long_work: int


SIZES = (Size(3, 32, 4_000), Size(4, 8, 4_000), Size(6, 12, 5_000), Size(2, 128, 8_000), Size(12, 16, 12_000))
SHORT_WORK = 3_000
"""The work for the runs of one round, at each size."""
SHRINKING_WORK = 400_000
SHORT_RUNS_PER_LONG_RUN = 30
"""The proportion in which a given number of runs is shared out."""
PROCESSES = range(2, 1 + max(size.processes for size in SIZES))


@dataclass
class Sample:
    """The `runs` taken with so many `processes`, and the most `sends` of one. `stopped` is a limit that they met."""

    processes: int
    sends: int = 0
    runs: int = 0
    stopped: str | None = None


@dataclass
class Samples:
    """What the samples have shown. They end at the first `violation`, or `error` of the model or a property."""

    taken: list[Sample] = field(default_factory=list)
    violation: Trace | None = None
    error: PrecedeError | None = None
    stopped: Stopped | None = None
    """The limit or the signal that has left some untaken."""
    refused_processes: int | None = None
    """The smallest number of processes above the bound's with which the model raises even in the simplest run."""
    seconds: float = 0.0

    @property
    def restrictions(self) -> list[str]:
        """The clause of the verdict for a model that is made for its size."""
        return [f"the model does not run with {self.refused_processes} processes"] if self.refused_processes else []


def sample_beyond(
    problem: Problem,
    on_text: Callable[[str], None],
    processes: Iterable[int] = PROCESSES,
    seed: int = 0,
    runs: int | None = None,
) -> Samples:
    """Sample runs of the problem's model within the problem's limits. Its errors are recorded, and not raised.

    The runs have one of these numbers of `processes`, or the problem's, and exceed nothing that the model declares.
    With `runs`, so many are taken, whatever their work.
    """
    left_out = {SEND_PROGRESS.name} | (set() if problem.calls.has_facts() else {MINIMALITY.name})
    properties = tuple(item for item in problem.properties if property_name(item) not in left_out)
    is_named = SEND_PROGRESS.name in problem.properties
    if is_named or problem.checks_senders:
        properties += (IMPLIED_SEND_PROGRESS,)
    if not properties:
        return Samples()
    with LimitMonitor(problem.limits or Limits(), None) as watch:
        sampler = _Sampler(replace(problem, properties=properties), processes, seed, watch, on_text)
        if not is_named:  # a model with a log of a fixed size may refuse the sends that exceed the bound
            sampler.owed_sends = problem.bounds.sends
        with record_early_stop(watch):
            sampler.take_samples(runs)
    return replace(sampler.samples, stopped=watch.reason, seconds=watch.seconds)


def _plan_samples(runs: int | None) -> Iterator[tuple[RoundPlan, float]]:
    """Yield the plan of each sample with its share of the `runs`, which is infinite if only work limits them."""
    short = [RoundPlan(size.processes, size.sends, 1, SHORT_WORK) for size in SIZES]
    long = [RoundPlan(size.processes, size.sends, inf, size.long_work) for size in SIZES]
    if runs is None:
        yield from ((plan, inf) for plan in (*short, *long))
        return
    long_runs = runs // SHORT_RUNS_PER_LONG_RUN
    for plans, total in ((short, runs - long_runs), (long, long_runs)):
        for index, plan in enumerate(plans):
            if share := len(range(index, total, len(plans))):
                yield plan, share


class _Sampler:
    """Fills in `samples`."""

    def __init__(
        self, problem: Problem, processes: Iterable[int], seed: int, watch: LimitMonitor, on_text: Callable[[str], None]
    ) -> None:
        self._problem, self._seed, self._watch, self._on_text = problem, seed, watch, on_text
        self._loaded, bounds = replace(problem.calls.loaded, inherited_steps=()), problem.bounds
        self._declared = read_declarations(self._loaded.model)
        if "processes" in self._declared:
            processes = [count for count in processes if bounds.processes < count <= self._declared["processes"]]
        # A default setting is chosen for one number of processes.
        if bounds.groups or self._loaded.check_defaults or self._loaded.size:
            processes = []
        self._processes = sorted({bounds.processes, *processes})
        self._calls_for = cache(lambda count: MeteredCalls(self._loaded, self._bounds_for(count)))
        self._search: RoundSearch | None = None
        self.owed_sends = inf
        self.samples = Samples()

    def _bounds_for(self, processes: int) -> Bounds:
        bounds = self._problem.bounds
        sends = min(MAX_SENDS, self._declared.get("sends", MAX_SENDS))
        return replace(bounds, processes=processes, sends=max(sends, bounds.sends))

    def take_samples(self, runs: int | None) -> None:
        """Take one sample after the other, until a run fails or a limit is reached."""
        for plan, share in _plan_samples(runs):
            while not self._try_sample(plan, share):
                self.samples.taken = [sample for sample in self.samples.taken if sample.processes in self._processes]
            if self.samples.violation or self.samples.error or self._watch.reason:
                return

    def _try_sample(self, plan: RoundPlan, runs: float) -> bool:
        """Add a sample, and record its failure. Return False if the model turns out not to be made for its size."""
        processes = min(self._processes, key=lambda count: abs(count - plan.senders))
        self.samples.taken.append(sample := Sample(processes))
        program, take_runs = self._problem.calls.program, partial(self._take_runs, sample, plan, runs)
        try:
            # A program's replies may reveal that precede has misunderstood it; the sample then starts again.
            search = program.retry(take_runs) if program else take_runs()
        except (ModelTooLarge, UsageError, ConfigurationError) as limit:  # precede cannot go so far with this model
            sample.stopped = str(limit)
        except (ModelError, PropertyError, ProgramError) as error:
            if self._exclude_refused(processes):
                _discard(error)
                return False
            sample.runs += 1
            self._record_error(error)
        else:
            sample.stopped = self._watch.reason or sample.stopped
            if search.statistics.found and self._exclude_refused(processes):
                return False
            self._record_violation(search)
        return True

    def _take_runs(self, sample: Sample, plan: RoundPlan, runs: float) -> RoundSearch:
        """Count the runs in `sample`. Raises the errors of the model and the properties."""
        calls, seed = self._calls_for(sample.processes), f"{self._seed} {plan.senders} {plan.rounds}"
        self._search = search = RoundSearch(calls, self._problem.properties, seed, plan)
        search.owed_sends = self.owed_sends
        if runs < inf:
            search.last_work = inf
        stats = search.statistics
        for _ in search.take_runs(runs, self._watch, ends_early=False):
            sample.runs, sample.sends = stats.runs, stats.most_sends
            sample.stopped = sample.stopped or (search.latest.limit if search.latest else None)
            self._on_text(f"beyond the bound: {stats.runs:,} runs of {sample.processes} processes")
            if stats.found or calls.work >= search.last_work:
                break
        return search

    def _exclude_refused(self, processes: int) -> bool:
        """Return whether the model is not made for so many processes. If so, no later sample has them, or more."""
        own = self._problem.bounds.processes
        if processes == own or self._can_run(processes):
            return False
        if processes < own:
            self._processes = [count for count in self._processes if count > processes]
            return True
        refused = next((count for count in range(own + 1, processes) if not self._can_run(count)), processes)
        self._processes = [count for count in self._processes if count < refused]
        self.samples.refused_processes = refused
        return True

    def _can_run(self, processes: int) -> bool:
        return can_run(self._calls_for(processes))

    def _limit_shrinking(self) -> float:
        """Return the steps that shrinking may take. Each costs about as much as one of the run that has failed."""
        walk = self._search and self._search.latest
        return SHRINKING_WORK / (walk.work_per_step if walk else 1)

    def _fix_processes(self, bounds: Bounds) -> CachedCalls | None:
        """Return the `fixed_calls` of a shrinker, if it must not remove a process."""
        is_smallest = bounds.processes == self._problem.bounds.processes
        is_fixed = "processes" in self._declared or self._loaded.check_defaults
        return CachedCalls(self._loaded, bounds) if is_smallest and is_fixed else None

    def _record_error(self, error: ModelError | PropertyError | ProgramError) -> None:
        """Record an error with the shrunk run to it, if it has one."""
        from precede.checker.core.trace.data import BEYOND_SOURCE
        from .directed.failure_shrinking import shrink_failure

        self.samples.error = error
        if isinstance(error, ProgramError) or not isinstance(error.report, FailingRun):
            return
        calls, properties = self._fix_processes(error.report.start.bounds), self._problem.properties
        shrunk = shrink_failure(error, properties, self._watch.is_interrupted, calls, self._limit_shrinking())
        if isinstance(shrunk.report, FailingRun):
            shrunk.report = replace(shrunk.report, bare_trace=replace(shrunk.report.bare_trace, source=BEYOND_SOURCE))
        self.samples.error = shrunk

    def _record_violation(self, search: RoundSearch) -> None:
        """Shrink and record the violation of a search, if it has one."""
        found, program, own = search.statistics.found, self._problem.calls.program, self._problem.bounds
        items = [item for item in self._problem.properties if property_name(item) in found]
        if program and program.list_timing_doubts():  # it might still act in a run that seems to be stuck
            items = [item for item in items if not depends_on_quiescence(item)]
        if not items:
            return
        from precede.checker.core.trace.data import BEYOND_SOURCE
        from .directed.minimization import record_found_run
        from .directed.reductions import LONG_RUN_REDUCTIONS
        from .directed.shrinking import Shrinker, measure_run

        item, calls = items[0], self._fix_processes(search.bounds)
        shrinker = Shrinker(
            self._loaded, item, self._watch.is_interrupted, self._on_text, calls, LONG_RUN_REDUCTIONS,
            self._limit_shrinking(),
        )  # fmt: skip
        whole = shrinker.replay(search.bounds, found[property_name(item)].schedule)
        size = measure_run(run := shrinker.shrink(whole))
        # With all processes, so few sends are known to be right. This run fails only for lack of a process.
        if size.processes < own.processes <= search.bounds.processes and size.sends <= own.sends:
            run = replace(shrinker, fixed_calls=CachedCalls(self._loaded, search.bounds)).shrink(whole)
        self.samples.violation = record_found_run(self._loaded, run, item, BEYOND_SOURCE)


def can_run(calls: ModelCalls) -> bool:
    """Return whether the model is made for the processes of its bounds: it raises no error in the simplest run."""
    try:
        _take_simplest_run(Run(calls, calls.bounds))
    except ImpureModel:
        return True
    except (ModelError, ProgramError) as error:
        _discard(error)
        return False
    return True


def _take_simplest_run(run: Run) -> None:
    """Let each process send once, to all others or else to the next, and let all its packets arrive before the next."""
    for sender in run.processes:
        dests = frozenset(run.processes) - ({sender} if run.bounds.self_addressed == "forbidden" else set())
        if run.bounds.dests == "unicast":
            dests = frozenset({sender % len(run.processes) + 1})
        if not run.why_not_send(sender, dests) and (alternatives := run.send_alternatives(sender, dests)):
            run.take(SendEvent(sender, dests, alternatives[0]))
        for _ in range(MAX_STEPS):  # a token may circle for ever
            events: list[Event] = [*run.enabled_receives(), *run.forced_internals(), *run.enabled_joints()]
            if not events:
                break
            run.take(events[0])


def _discard(error: PrecedeError) -> None:
    if isinstance(error, ProgramError):
        error.discard_inputs()
