"""The sampler: takes independent random runs (`walks`), and records the first violation of each property."""

from collections import Counter
from collections.abc import Callable, Iterator
from dataclasses import dataclass, field, replace
from math import inf
from random import Random
from typing import Any

from precede.checker.core.bounds import Bounds
from precede.checker.core.limits import LimitMonitor, record_early_stop
from precede.checker.core.loading import LoadedModel
from precede.checker.core.properties import UserProperty, property_name
from precede.checker.core.property_records import IMPLIED_SEND_PROGRESS, list_sought, violation_exit_code
from precede.checker.core.result import Counterexample, EventCounts, Schedule, SendEvent
from precede.checker.core.scenario import Scenario
from precede.checker.core.semantics import Run
from precede.checker.core.semantics.explanations import replay_and_explain
from precede.checker.core.semantics.monitor import Monitor
from precede.checker.core.vacuity import REQUIRED_EVENTS
from precede.checker.support.errors import VIOLATED, ImpureModel, ModelError, PropertyError
from ..failures import replay_failure
from .call_cache import CachedCalls, SharingRun
from .quick_run import QuickRun, UnknownMessage, allows_quick_runs
from .walks import OnStep, Walk, draw_biases, list_own_steps

SMALL_SENDS = 2
"""A violation is *deep* if it needs more sends. Others, like a lost packet, are often what the user expects."""
STEPS_AFTER_VIOLATION = 1_500
"""A search that ends early takes this many more steps, under half a second: one bug often violates two properties."""
STEPS_AFTER_MISSING_DELIVERY = 20_000
"""Or this many, with faults: one that loses a message can often cause a wrong delivery, which decides the exit code."""
MAX_FULLY_SHRUNK_STEPS, LONG_SHRINKING_STEPS = 200, 20_000
"""To try all reductions takes cubic time. So all replays of a longer run together get only so many steps."""
ENDED_EARLY = "a violation was found; --property searches for one that is left open"


@dataclass(frozen=True)
class Discovery:
    """When a violation was found, and the schedule that leads to it.

    `run` counts from 1. `seconds` count from the start of the whole search.
    """

    run: int
    seconds: float
    schedule: Schedule


@dataclass
class SearchStatistics:
    """The counters of a search, and the first discovery of each violated property."""

    runs: int = 0
    steps: int = 0
    depth: int = 0  # the steps of the longest run
    most_sends: int = 0  # of one run
    sends: int = 0
    deliveries: int = 0
    refuses_sends: bool = False
    seconds: float = 0.0
    stopped: str = ""  # why the search ended; empty if every property is violated
    found: dict[str, Discovery] = field(default_factory=dict)
    evaluated: Counter[str] = field(default_factory=Counter)
    """For each property, its instances in the runs up to its first violation. Repeated ones count each time."""


class GuidedSearch:
    """One random search. For a given seed, the i-th run is always the same, whatever the limits.

    If `on_step` is given, it sees every step, and so all runs have the reference semantics.
    """

    def __init__(
        self,
        loaded: LoadedModel,
        bounds: Bounds,
        properties: tuple[str | UserProperty, ...],
        seed: int | str = 0,
        scenario: Scenario | None = None,
        on_step: OnStep | None = None,
    ) -> None:
        self.bounds, self._scenario, self._on_step = bounds, scenario, on_step
        self.calls = CachedCalls(loaded, bounds)
        self.seed = seed
        self.statistics = SearchStatistics()
        self.shrunk: dict[str, Schedule] = {}
        """The results of `shrink` so far, by property."""
        self._properties = {property_name(p): p for p in properties}
        self._undecided = dict(self._properties)  # the properties that are not violated yet
        self._sought = list_sought(self._undecided)
        self._shared_steps: dict[Any, Any] = {}
        self.last_step = inf  # at which the search may end; see `end_soon`

    @property
    def is_decided(self) -> bool:
        """Whether every property is violated for which the search would go on."""
        return self._undecided.keys().isdisjoint(self._sought)

    @property
    def awaits_wrong_delivery(self) -> bool:
        """Whether `STEPS_AFTER_MISSING_DELIVERY` applies to the violations so far."""
        exit_codes = map(violation_exit_code, self.statistics.found)
        return any(self.bounds.faults) and not self.is_decided and VIOLATED not in exit_codes

    @property
    def takes_quick_runs(self) -> bool:
        """Whether the next run is a `QuickRun`, whose steps cost about half as much."""
        is_plain = self._scenario is None and self._on_step is None
        return is_plain and allows_quick_runs(self.calls, self._list_monitored())

    def _list_monitored(self) -> tuple[str | UserProperty, ...]:
        """Return the properties to evaluate after each step."""
        return tuple(item for item in self._undecided.values() if item is not IMPLIED_SEND_PROGRESS)

    def run(
        self, runs: int, watch: LimitMonitor, on_run: Callable[[], None], ends_early: bool, fewest_processes: int = 2
    ) -> None:
        """Search until every property is violated, `runs` runs are done, or `watch` ends it. `on_run` follows each.

        This drives `--search random` and `--search directed`. With `ends_early`, the search also ends soon after a
        violation, unless that is a shallow one of Delivery. Raises the error of the model or a property, with a run
        that is shrunk to no fewer than `fewest_processes`.
        """
        from .failure_shrinking import shrink_failure

        stats = self.statistics
        try:
            with record_early_stop(watch):
                for _ in self.take_runs(runs, watch, ends_early):
                    on_run()
        except (ModelError, PropertyError) as error:
            if self._scenario is not None:  # a smaller run would not follow it
                raise
            failure = shrink_failure(error, tuple(self._properties.values()), watch.is_interrupted, fewest_processes)
            raise failure from failure.__cause__
        ending = ENDED_EARLY if stats.runs < runs else f"all {stats.runs:,} runs are done"
        stats.seconds, stats.stopped = watch.seconds, watch.reason or ("" if self.is_decided else ending)

    def take_runs(self, runs: float, watch: LimitMonitor, ends_early: bool) -> Iterator[Walk]:
        """Take the runs of `run` under the caller's monitor, and yield each once it is counted.

        A violation may end them if it is deep, or has the exit code that no other violation would change.
        """
        while not self.is_decided and self.statistics.runs < runs and not watch.is_interrupted():
            walk = self._run_once(watch)
            for name in sorted(walk.violations) if ends_early else ():
                if violation_exit_code(name) == VIOLATED or self.is_deep(name, watch):
                    self.end_soon()
            yield walk
            if ends_early and self.statistics.steps >= self.last_step:
                return

    def end_soon(self) -> None:
        """Lower `last_step`, after a violation with which the search may end."""
        further = STEPS_AFTER_MISSING_DELIVERY if self.awaits_wrong_delivery else STEPS_AFTER_VIOLATION
        self.last_step = min(self.last_step, self.statistics.steps + further)

    def is_deep(self, name: str, watch: LimitMonitor) -> bool:
        """Return whether the violation of a property has more than `SMALL_SENDS` sends, even after shrinking."""
        return sum(isinstance(event, SendEvent) for event in self.shrink(name, watch)) > SMALL_SENDS

    def shrink(self, name: str, watch: LimitMonitor) -> Schedule:
        """Return the run that violates a property, shrunk within the bounds, as far as `watch` allows."""
        from .reductions import LONG_RUN_REDUCTIONS
        from .shrinking import Shrinker

        if name not in self.shrunk:
            self.shrunk[name] = schedule = self.statistics.found[name].schedule
            if self._scenario is None:  # a smaller run would not follow it
                item = self._properties[name]
                shrinker = Shrinker(self.calls.loaded, item, watch.is_interrupted, fixed_calls=self.calls)
                if len(schedule) > MAX_FULLY_SHRUNK_STEPS:
                    shrinker = replace(shrinker, reductions=LONG_RUN_REDUCTIONS, max_steps=LONG_SHRINKING_STEPS)
                with self.calls.marks_apart():
                    self.shrunk[name] = shrinker.shrink(shrinker.replay(self.bounds, schedule)).schedule
        return self.shrunk[name]

    def adopt(self, item: str | UserProperty, schedule: Schedule) -> None:
        """Record a violation that another search has found. Its property need not be one of this search."""
        name, stats = property_name(item), self.statistics
        self._properties[name] = self._undecided.pop(name, item)
        stats.found[name] = Discovery(stats.runs, 0.0, schedule)

    def explain(self, name: str) -> Counterexample:
        """Return the counterexample of a property for which `shrink` has been called."""
        run = Run(self.calls, self.bounds, self._scenario)
        return replay_and_explain(run, self._properties[name], self.shrunk[name])

    def free_caches(self) -> None:
        """Free the memory that only saves calls of the model."""
        self.calls.clear()
        self._shared_steps.clear()

    def _run_once(self, watch: LimitMonitor) -> Walk:
        """Take the next run, and record its violations."""
        stats = self.statistics
        walk = self._walk_quickly()
        if walk is None:
            walk = self._walk(SharingRun(self.calls, self.bounds, self._scenario, self._shared_steps))
        stats.runs += 1  # not before: a run that is broken off does not count
        for name, steps in sorted(walk.violations.items()):
            del self._undecided[name]
            stats.found[name] = Discovery(stats.runs, watch.seconds, tuple(walk.schedule[:steps]))
        self._count_events(walk)
        return walk

    def _walk_quickly(self) -> Walk | None:
        """Take the next run as a `QuickRun`. Return None if it cannot be one, or has anything to report."""
        if not self.takes_quick_runs:
            return None
        try:
            walk = self._walk(QuickRun(self.calls, self.bounds))
        except UnknownMessage:
            return None
        return None if walk.violations else walk

    def _walk(self, run: Run) -> Walk:
        """Take the steps that the seed has for the next run. Raises the failure of the model or a property."""
        number = self.statistics.runs + 1
        properties = self._list_monitored()
        rng = Random(f"{self.seed} {number}")
        biases = draw_biases(self.bounds, rng, list_own_steps(self.calls), number)
        walk = Walk(run, Monitor(properties), biases, rng, self._on_step)
        try:
            walk.execute()
        except ImpureModel, UnknownMessage:
            raise
        except (ModelError, PropertyError) as error:
            schedule = tuple(walk.schedule)
            failure = replay_failure(self.calls, self.bounds, self._scenario, properties, schedule, error)
            raise failure from failure.__cause__
        if walk.blocked_after is not None and IMPLIED_SEND_PROGRESS in self._undecided:
            walk.violations.setdefault(IMPLIED_SEND_PROGRESS, walk.blocked_after)
        return walk

    def _count_events(self, walk: Walk) -> None:
        """Add a run's events to the statistics, and the instances of the properties that it has checked."""
        stats, monitor = self.statistics, walk.monitor
        events = EventCounts(walk.sends, walk.deliveries, len(walk.schedule))
        stats.refuses_sends |= walk.has_refused_send
        stats.sends += events.sends
        stats.deliveries += events.deliveries
        stats.steps += events.steps
        stats.depth = max(stats.depth, events.steps)
        stats.most_sends = max(stats.most_sends, events.sends)
        stats.evaluated += monitor.evaluated
        for name in monitor.names & REQUIRED_EVENTS.keys():
            stats.evaluated[name] += getattr(events, REQUIRED_EVENTS[name])
