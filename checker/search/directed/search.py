"""Guided random search, in the style of a fuzzer: biased random runs, and mutations of runs that did something rare.

Each run (a `Walk`) is summarised by its *features*:

- which labelled statements of the model it executed;
- how many messages each process knows of, how many are undelivered, and how far later ones have overtaken those;
- how many facts each process stores.

A run with a rare feature joins the *corpus*. A later run follows a mutated script from there, then goes on at random.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable, Hashable, Iterator
from dataclasses import dataclass, field
from math import inf
from random import Random
from typing import Any, NamedTuple

from precede.checker.core.bounds import Bounds
from precede.checker.core.limits import LimitMonitor, Limits
from precede.checker.core.loading import LoadedModel
from precede.checker.core.properties import UserProperty, property_name
from precede.checker.core.property_records import INTEGRITY, list_sought
from precede.checker.core.result import EventCounts, ReceiveEvent, Schedule, SendEvent
from precede.checker.core.scenario import Scenario
from precede.checker.core.semantics import Run
from precede.checker.core.semantics.explanations import replay_and_explain
from precede.checker.core.semantics.monitor import Monitor
from precede.checker.core.vacuity import REQUIRED_EVENTS
from precede.checker.support.errors import ImpureModel, ModelError, PropertyError
from ..failures import replay_failure
from .call_cache import CachedCalls, SharingRun
from .intents import Intent, Script, build_script
from .walks import Biases, Walk, draw_biases, draw_destinations, measure_overtaking

Mutation = Callable[[Script, Bounds, Biases, Random], Script]

MAX_MUTATIONS = 3
MUTATION_RATE = 0.5
"""The share of runs that are mutations of corpus runs, once the corpus is not empty."""
RARITY_THRESHOLD = 3
"""A run joins the corpus if it has a feature that at most this many runs have had."""
MAX_CORPUS_SIZE = 256
TOURNAMENT_SIZE = 4
"""The next run to mutate is the best of this many corpus runs, drawn at random."""
STEPS_AFTER_VIOLATION = 1_500
"""A search that ends early takes this many more steps, under half a second: one bug often violates two properties."""
ENDED_EARLY = "a violation was found; --property searches for one that is left open"


@dataclass(frozen=True)
class Discovery:
    """When a violation was found, and the schedule that leads to it.

    `run` counts from 1. `steps` and `seconds` count from the start of the whole search.
    """

    run: int
    steps: int
    seconds: float
    schedule: Schedule


@dataclass
class SearchStatistics:
    """The counters of a search, and the first discovery of each violated property."""

    runs: int = 0
    steps: int = 0
    depth: int = 0  # the steps of the longest run
    sends: int = 0
    deliveries: int = 0
    corpus_size: int = 0
    seconds: float = 0.0
    stopped: str = ""  # why the search ended; empty if every property is violated
    found: dict[str, Discovery] = field(default_factory=dict)
    repeated_delivery: str | None = None  # as in `Result`
    evaluated: Counter[str] = field(default_factory=Counter)
    """For each property, its instances in the runs up to its first violation. Repeated ones count each time."""
    skipped: Counter[str] = field(default_factory=Counter)
    """For each property of packets, the signals in those runs to which it could not be applied."""


class CorpusRun(NamedTuple):
    """A run that is kept to be mutated, with the feature for which it was kept."""

    script: Script
    rarest_feature: Hashable


class GuidedSearch:
    """One guided random search. For a given seed, the i-th run is always the same, whatever the limits.

    Unless it `mutates`, it keeps no corpus, and its runs are independent. Only such a search can follow a `scenario`.
    """

    def __init__(
        self,
        loaded: LoadedModel,
        bounds: Bounds,
        properties: tuple[str | UserProperty, ...],
        seed: int = 0,
        scenario: Scenario | None = None,
        mutates: bool = True,
    ) -> None:
        self.bounds, self._scenario, self._mutates = bounds, scenario, mutates
        self.calls = CachedCalls(loaded, bounds)
        self.seed = seed
        self.statistics = SearchStatistics()
        self._undecided = {property_name(p): p for p in properties}  # the properties that are not violated yet
        self._sought = list_sought(self._undecided)
        self._checks_integrity = INTEGRITY.name in properties
        self._feature_counts: Counter[Hashable] = Counter()  # how many runs have had each
        self._corpus: list[CorpusRun] = []
        self._shared_steps: dict[Any, Any] = {}

    @property
    def is_decided(self) -> bool:
        """Whether every property is violated for which the search would go on."""
        return self._undecided.keys().isdisjoint(self._sought)

    def run(
        self,
        runs: int,
        seconds: float | None = None,
        on_text: Callable[[str], None] = lambda text: None,
        ends_early: bool = False,
    ) -> SearchStatistics:
        """Search until every property is violated, `runs` runs are done, time is up or the user presses Ctrl-C.

        With `ends_early`, the search also ends soon after its first violation.
        """
        stats = self.statistics
        with LimitMonitor(Limits(seconds=seconds), None) as watch:
            for _ in self.take_runs(runs, watch, ends_early):
                rate = stats.runs / watch.seconds if watch.seconds else 0
                on_text(f"{stats.runs:,} runs, {stats.steps:,} steps, {stats.corpus_size} kept, {rate:,.0f} runs/s")
            stats.seconds = watch.seconds
        ending = ENDED_EARLY if stats.runs < runs else f"all {stats.runs:,} runs are done"
        stats.stopped = watch.reason or ("" if self.is_decided else ending)
        return stats

    def take_runs(self, runs: int, watch: LimitMonitor, ends_early: bool) -> Iterator[Walk]:
        """Take the runs of `run` under the caller's monitor, and yield each once it is counted."""
        stats, last_step = self.statistics, inf
        while not self.is_decided and stats.runs < runs and stats.steps < last_step and not watch.is_interrupted():
            yield self._run_once(watch)
            if ends_early and stats.found:
                last_step = min(last_step, stats.steps + STEPS_AFTER_VIOLATION)

    def _run_once(self, watch: LimitMonitor) -> Walk:
        """Execute one random or mutated run, record its violations, and keep it if it has a rare feature."""
        stats = self.statistics
        rng = Random(f"{self.seed} {stats.runs}")
        stats.runs += 1
        biases = draw_biases(self.bounds, rng)
        self.calls.covered.clear()
        properties = tuple(self._undecided.values())
        monitor = Monitor(properties)
        run = None if self._mutates else SharingRun(self.calls, self.bounds, self._scenario, self._shared_steps)
        walk = Walk(self.calls, self.bounds, monitor, biases, rng, run)
        script: Script = ()
        if self._corpus and rng.random() < MUTATION_RATE:
            script = mutate(self._select_from_corpus(rng), self.bounds, biases, rng)
        try:
            # Mutations need many short runs, but an independent run should be able to use up its bound.
            walk.execute(script, 0 if self._mutates else self.bounds.sends * self.bounds.processes)
        except ImpureModel:
            raise
        except (ModelError, PropertyError) as error:
            schedule = tuple(walk.schedule)
            raise replay_failure(self.calls, self.bounds, self._scenario, properties, schedule, error) from None
        for name, steps in walk.violations.items():
            if self._undecided.pop(name, None) is not None:
                schedule = tuple(walk.schedule[:steps])
                stats.found[name] = Discovery(stats.runs, stats.steps + steps, watch.seconds, schedule)
        if walk.repeats_after and not (self._checks_integrity or stats.repeated_delivery):
            replay, schedule = Run(self.calls, self.bounds, self._scenario), tuple(walk.schedule[: walk.repeats_after])
            stats.repeated_delivery = replay_and_explain(replay, INTEGRITY.name, schedule).explanation
        self._count_events(walk, monitor)
        if self._mutates:
            self._keep_if_rare(walk, rng)
        stats.corpus_size = len(self._corpus)
        return walk

    def _count_events(self, walk: Walk, monitor: Monitor) -> None:
        """Add a run's events to the statistics, and the instances of the properties that it has checked."""
        stats = self.statistics
        sends = [event for event in walk.schedule if isinstance(event, SendEvent)]
        events = EventCounts(len(sends), walk.deliveries, len(walk.schedule))
        stats.sends += events.sends
        stats.deliveries += events.deliveries
        stats.steps += events.steps
        stats.depth = max(stats.depth, events.steps)
        stats.evaluated += monitor.evaluated
        stats.skipped += monitor.skipped
        for name in monitor.names & REQUIRED_EVENTS.keys():
            stats.evaluated[name] += getattr(events, REQUIRED_EVENTS[name])

    def _select_from_corpus(self, rng: Random) -> Script:
        """Draw a few corpus runs and return the one with the rarest feature."""
        sample = rng.sample(self._corpus, min(len(self._corpus), TOURNAMENT_SIZE))
        return min(sample, key=lambda run: self._feature_counts[run.rarest_feature]).script

    def _keep_if_rare(self, walk: Walk, rng: Random) -> None:
        """Count the run's features. If one is rare, add the run to the corpus, where it may replace a random one."""
        features = extract_features(walk, self.calls)
        self._feature_counts.update(features)
        rare = [feature for feature in features if self._feature_counts[feature] <= RARITY_THRESHOLD]
        if not rare:
            return
        rarest = min(rare, key=lambda feature: (self._feature_counts[feature], repr(feature)))
        entry = CorpusRun(build_script(self.calls, self.bounds, tuple(walk.schedule)), rarest)
        if len(self._corpus) < MAX_CORPUS_SIZE:
            self._corpus.append(entry)
        else:
            self._corpus[rng.randrange(MAX_CORPUS_SIZE)] = entry


def extract_features(walk: Walk, calls: CachedCalls) -> set[Hashable]:
    """Return coarse features of a run, by which the search recognises rare behaviour."""
    features: set[Hashable] = set(calls.covered)
    for local in walk.run.locals.values():
        if not local.down:
            asserted = calls.facts_of_state(local.state)
            features.add(("facts", None if asserted is None else len(asserted)))
            features.add(("known", len(local.past.sent), len(local.past.required())))
    features.add(("waits", len(walk.refused_packets)))
    features.update(("overtaken", *measure) for measure in map(measure_overtaking, walk.pasts))
    return features


def mutate(script: Script, bounds: Bounds, biases: Biases, rng: Random) -> Script:
    """Return the script after one to `MAX_MUTATIONS` random mutations."""
    for _ in range(rng.randint(1, MAX_MUTATIONS)):
        if script:
            script = rng.choice(MUTATIONS)(script, bounds, biases, rng)
    return script


def _truncate(script: Script, bounds: Bounds, biases: Biases, rng: Random) -> Script:
    return script[: rng.randrange(len(script))]


def _drop_event(script: Script, bounds: Bounds, biases: Biases, rng: Random) -> Script:
    index = rng.randrange(len(script))
    return (*script[:index], *script[index + 1 :])


def _delay_receipt(script: Script, bounds: Bounds, biases: Biases, rng: Random) -> Script:
    receipts = [index for index, intent in enumerate(script) if isinstance(intent.event, ReceiveEvent)]
    if not receipts:
        return script
    index = rng.choice(receipts)
    rest = (*script[:index], *script[index + 1 :])
    later = rng.randint(index, len(rest))
    return (*rest[:later], script[index], *rest[later:])


def _readdress(script: Script, bounds: Bounds, biases: Biases, rng: Random) -> Script:
    sends = [(index, intent.event) for index, intent in enumerate(script) if isinstance(intent.event, SendEvent)]
    if not sends:
        return script
    index, event = rng.choice(sends)
    dests = draw_destinations(bounds, event.process, biases, rng) or event.dests
    return (*script[:index], script[index]._replace(event=event._replace(dests=dests)), *script[index + 1 :])


def _insert_send(script: Script, bounds: Bounds, biases: Biases, rng: Random) -> Script:
    """Insert a send. Its packets are received after the script has ended."""
    sender = rng.choice(biases.members)
    dests = draw_destinations(bounds, sender, biases, rng)
    index = rng.randint(0, len(script))
    # The send needs an id that no other has: theirs count from 0, so take a random negative one.
    new = Intent(SendEvent(sender, dests), send_id=-1 - rng.randrange(2**32))
    return (*script[:index], new, *script[index:]) if dests else script


MUTATIONS: tuple[Mutation, ...] = (_truncate, _drop_event, _delay_receipt, _delay_receipt, _readdress, _insert_send)
"""One is drawn uniformly, so `_delay_receipt` is twice as likely as the others."""
