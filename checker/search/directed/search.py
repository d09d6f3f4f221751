"""Guided random search, in the style of a fuzzer: biased random runs, and mutations of runs that did something rare.

Each run is summarised by its *features*: the labelled statements that it executed, the number of undelivered messages
in its causal pasts, and the number of facts that its processes store. A run with a rare feature joins the *corpus* and
is later mutated. Finding no violation proves nothing.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable, Hashable
from dataclasses import dataclass, field
from random import Random

from precede.checker.core.bounds import Bounds
from precede.checker.core.limits import LimitMonitor
from precede.checker.core.loading import LoadedModel
from precede.checker.core.properties import UserProperty, property_name
from precede.checker.core.result import Schedule, SendEvent
from precede.checker.core.semantics.monitor import Monitor
from ..explicit import Limits
from .biases import draw_biases
from .call_cache import CachedCalls
from .intents import Script, build_script
from .mutations import mutate
from .walks import Walk

MUTATION_RATE = 0.5
"""The share of runs that are mutations of corpus runs, once the corpus is not empty."""

RARITY_THRESHOLD = 3
"""A run joins the corpus if it has a feature that at most this many runs have had."""

MAX_CORPUS_SIZE = 256

TOURNAMENT_SIZE = 4
"""The next run to mutate is the best of this many corpus runs, drawn at random."""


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
    sends: int = 0
    deliveries: int = 0
    corpus_size: int = 0
    seconds: float = 0.0
    stopped: str = ""
    found: dict[str, Discovery] = field(default_factory=dict)


class GuidedSearch:
    """One guided random search. For a given seed, the i-th run is always the same, whatever the limits."""

    def __init__(
        self, loaded: LoadedModel, bounds: Bounds, properties: tuple[str | UserProperty, ...], seed: int = 0
    ) -> None:
        self.bounds = bounds
        self.calls = CachedCalls(loaded, bounds)
        self.seed = seed
        self.statistics = SearchStatistics()
        self._undecided = {property_name(p): p for p in properties}
        self._feature_counts: Counter[Hashable] = Counter()
        self._corpus: list[tuple[Script, Hashable]] = []

    def run(
        self, runs: int, seconds: float | None = None, on_text: Callable[[str], None] = lambda text: None
    ) -> SearchStatistics:
        """Search until every property is violated, `runs` runs are done, time is up or the user presses Ctrl-C."""
        stats = self.statistics
        with LimitMonitor(Limits(seconds=seconds), None) as watch:
            while self._undecided and stats.runs < runs and not watch.is_interrupted():
                self._run_once(watch)
                on_text(self._format_progress(watch.seconds))
            stats.seconds = watch.seconds
        stats.corpus_size = len(self._corpus)
        stats.stopped = watch.reason or (f"all {stats.runs:,} runs are done" if self._undecided else "")
        return stats

    def _run_once(self, watch: LimitMonitor) -> None:
        stats = self.statistics
        rng = Random(f"{self.seed} {stats.runs}")
        stats.runs += 1
        biases = draw_biases(self.bounds, rng)
        self.calls.covered.clear()
        walk = Walk(self.calls, self.bounds, Monitor(tuple(self._undecided.values())), biases, rng)
        script: Script = ()
        if self._corpus and rng.random() < MUTATION_RATE:
            script = mutate(self._select_from_corpus(rng), self.bounds, biases, rng)
        walk.execute(script)
        for name, steps in walk.violations.items():
            if self._undecided.pop(name, None) is not None:
                schedule = tuple(walk.schedule[:steps])
                stats.found[name] = Discovery(stats.runs, stats.steps + steps, watch.seconds, schedule)
        stats.steps += len(walk.schedule)
        stats.sends += sum(isinstance(event, SendEvent) for event in walk.schedule)
        stats.deliveries += walk.deliveries
        features = extract_features(walk, self.calls)
        self._feature_counts.update(features)
        rare = [feature for feature in features if self._feature_counts[feature] <= RARITY_THRESHOLD]
        if rare:
            self._add_to_corpus(
                walk, min(rare, key=lambda feature: (self._feature_counts[feature], repr(feature))), rng
            )

    def _select_from_corpus(self, rng: Random) -> Script:
        """Draw a few corpus runs and return the one with the rarest feature."""
        some = rng.sample(self._corpus, min(len(self._corpus), TOURNAMENT_SIZE))
        script, _ = min(some, key=lambda kept: self._feature_counts[kept[1]])
        return script

    def _add_to_corpus(self, walk: Walk, rarest: Hashable, rng: Random) -> None:
        kept = build_script(self.calls, self.bounds, tuple(walk.schedule)), rarest
        if len(self._corpus) < MAX_CORPUS_SIZE:
            self._corpus.append(kept)
        else:
            self._corpus[rng.randrange(MAX_CORPUS_SIZE)] = kept

    def _format_progress(self, seconds: float) -> str:
        stats = self.statistics
        rate = stats.runs / seconds if seconds else 0
        return f"{stats.runs:,} runs, {stats.steps:,} steps, {len(self._corpus)} kept, {rate:,.0f} runs/s"


def extract_features(walk: Walk, calls: CachedCalls) -> set[Hashable]:
    """Return coarse features of a run, by which the search recognises rare behaviour."""
    features: set[Hashable] = set(calls.covered)
    for local in walk.run.locals.values():
        if not local.down:
            asserted = calls.facts_of_state(local.state)
            features.add(("facts", None if asserted is None else len(asserted)))
            features.add(("known", len(local.past.sent), len(local.past.required())))
    features.add(("waits", walk.waits))
    features.update(("overtaken", *far) for far in walk.overtaking)
    return features
