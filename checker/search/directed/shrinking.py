"""Shrinks a violating run by delta debugging: removes parts of its script as long as the same property is violated.

Each of the `REDUCTIONS` yields *candidates*: the script with one change, such as a message or a process less.
`Shrinker` replays each, and goes on with the first that still violates the property and is smaller (`RunSize`). The
result is locally minimal: no single reduction makes it smaller. `minimization` explores whether any smaller run exists.
"""

from collections.abc import Callable
from contextlib import suppress
from dataclasses import dataclass, replace
from functools import cache, partial
from itertools import islice
from math import inf
from typing import NamedTuple

from precede.checker.core.bounds import Bounds
from precede.checker.core.loading import LoadedModel
from precede.checker.core.model_calls import ModelCalls
from precede.checker.core.properties import UserProperty, property_name
from precede.checker.core.property_records import SEND_PROGRESS
from precede.checker.core.result import FaultEvent, Schedule, SendEvent
from precede.checker.core.semantics import Run
from precede.checker.support.errors import ConfigurationError, ModelError, PrecedeError, PropertyError
from .call_cache import CachedCalls
from .intents import Script, ViolatingRun, build_script, normalise_script, replay_script
from .quick_run import QuickRun, allows_quick_runs
from .reductions import REDUCTIONS, Reduction, renumber_processes

PATIENCE = (16, inf)
"""Under a limit on steps: how many candidates in a row may fail before the next reduction is tried, in each pass."""
NORMALISING_SHARE = 0.1
"""What it costs to recognise a candidate as an earlier one, relative to its replay."""


class RunSize(NamedTuple):
    """The size of a run. Sizes are compared field by field, so the most important one comes first."""

    processes: int
    sends: int
    steps: int
    destinations: int  # of all sends together
    alternatives: int  # the sum of the numbers of the alternatives taken


class NoViolation(ConfigurationError):
    """The run to be shrunk does not violate the property with the current model."""


@dataclass
class Shrinker:
    """Shrinks runs of one model that violate the property `item`, until `should_stop` returns true."""

    loaded: LoadedModel
    item: str | UserProperty
    should_stop: Callable[[], bool] = lambda: False
    on_text: Callable[[str], None] = lambda text: None
    fixed_calls: ModelCalls | None = None  # if given, all candidates use these, and so keep their processes
    reductions: tuple[Reduction, ...] = REDUCTIONS
    max_steps: float = inf  # of all replays together
    fewest_processes: int = 2

    def __post_init__(self) -> None:
        self.property = property_name(self.item)
        self.tried = 0  # the number of candidates replayed
        self.steps = 0  # the sum of their lengths
        self._replays, self._replayed_steps = 0, 0.0  # the same, without the candidates that repeat an earlier one
        self._harmless: set[int] = set()  # the hashes of the normalised candidates that have violated nothing
        self._calls_for = cache(partial(CachedCalls, self.loaded))

    def replay(self, bounds: Bounds, schedule: Schedule, loop: int | None = None) -> ViolatingRun:
        """Replay a run up to its first violation. Raises NoViolation, or ImpossibleStep if an event cannot happen."""
        script = build_script(Run(self.fixed_calls or self._calls_for(bounds), bounds), schedule, loop)
        current = self._replay_script(bounds, script, lasso=loop is not None)
        if current is None:
            raise NoViolation(f"{self.property} is not violated in this run")
        return current

    def shrink(self, current: ViolatingRun) -> ViolatingRun:
        """Return the smallest run that the reductions reach, with processes numbered by their first events."""
        # With few steps to spend, one reduction must not use them up before the others have had their easy gains.
        for patience in (inf,) if self.max_steps == inf else PATIENCE:
            current = self._apply_reductions(current, patience)
        bounds, script = renumber_processes(current.bounds, current.script)
        renumbered = self._replay_candidate(bounds, script, lasso=current.loop is not None)
        if renumbered is not None and measure_run(renumbered) <= measure_run(current):
            current = renumbered
        return self._tighten(current)

    def _tighten(self, current: ViolatingRun) -> ViolatingRun:
        # for SendProgress, the bound must allow the refused send
        return tighten_bounds(current, spare_sends=1 if self.property == SEND_PROGRESS.name else 0)

    def _must_stop(self) -> bool:
        return self._replayed_steps >= self.max_steps or self.should_stop()

    def _apply_reductions(self, current: ViolatingRun, patience: float) -> ViolatingRun:
        """Apply the reductions in turn, until none gives a smaller run."""
        previous_size = None
        while previous_size != measure_run(current) and not self._must_stop():
            previous_size = measure_run(current)
            for reduction in self.reductions:
                current = self._apply_reduction(current, reduction, patience)
        return current

    def _apply_reduction(self, current: ViolatingRun, reduction: Reduction, patience: float) -> ViolatingRun:
        """Apply one reduction repeatedly, until it has no candidate left, or `patience` of them in a row fail."""
        candidates, failures, last_replay = reduction(current.bounds, current.script), 0, self._replays + patience
        while self._replays < last_replay and not self._must_stop() and (candidate := next(candidates, None)):
            if smaller := self._try_candidate(current, *candidate):
                current, last_replay = smaller, self._replays + patience
                # Go on at the same position among the new candidates: those before it have just failed.
                candidates = islice(reduction(current.bounds, current.script), failures, None)
            else:
                failures += 1
        return current

    def _try_candidate(self, current: ViolatingRun, bounds: Bounds, script: Script) -> ViolatingRun | None:
        """Return the candidate's run if it violates the property and is smaller than `current`."""
        fewest = current.bounds.processes if self.fixed_calls or self.loaded.size else self.fewest_processes
        if bounds.processes < fewest:
            return None
        self.tried += 1
        self.steps += len(script)
        processes, sends, steps, *_ = measure_run(current)
        self.on_text(f"{self.tried:,} smaller runs tried: {processes} processes, {sends} sends, {steps} steps are left")
        # Removing any one of many similar messages gives the same run.
        if (key := hash((bounds, normalise_script(script)))) in self._harmless:
            self._replayed_steps += NORMALISING_SHARE * len(script)
            return None
        self._replays += 1
        self._replayed_steps += len(script)
        if (run := self._replay_candidate(bounds, script, lasso=current.loop is not None)) is None:
            self._harmless.add(key)
        return run if run is not None and measure_run(run) < measure_run(current) else None

    def _replay_candidate(self, bounds: Bounds, script: Script, lasso: bool) -> ViolatingRun | None:
        try:
            return self._replay_script(bounds, script, lasso)
        except PropertyError:  # the property may name a process that the candidate lacks
            return None

    def _replay_script(self, bounds: Bounds, script: Script, lasso: bool) -> ViolatingRun | None:
        try:
            calls = self.fixed_calls or self._calls_for(bounds)
        except PrecedeError:  # the model may refuse this number of processes
            return None
        with suppress(ModelError, ConfigurationError):
            # Most candidates violate nothing, which a quick run shows sooner.
            is_quick = not lasso and allows_quick_runs(calls, [self.item])
            if not is_quick or replay_script(QuickRun(calls, bounds), script, self.item):
                return replay_script(Run(calls, bounds), script, self.item, lasso)
        return None


def measure_run(current: ViolatingRun) -> RunSize:
    """Return the size of a run."""
    sends = [event for event in current.schedule if isinstance(event, SendEvent)]
    alternatives = sum(event.alternative for event in current.schedule if not isinstance(event, FaultEvent))
    dests = sum(len(event.dests) for event in sends)
    return RunSize(current.bounds.processes, len(sends), len(current.schedule), dests, alternatives)


def tighten_bounds(current: ViolatingRun, spare_sends: int = 0) -> ViolatingRun:
    """Return the run with bounds that allow no more sends and faults than it has, plus `spare_sends`."""
    kinds = [event.kind for event in current.schedule if isinstance(event, FaultEvent)]
    sends = max(1, spare_sends + sum(isinstance(event, SendEvent) for event in current.schedule))
    bounds = replace(current.bounds, sends=sends, sends_per_process=None, duplicates=kinds.count("duplicate"))
    bounds = replace(bounds, losses=kinds.count("lose"), crashes=kinds.count("crash"), restarts=kinds.count("restart"))
    return current._replace(bounds=bounds)
