"""Shrinks a violating run: removes parts as long as the rest violates the same property.

This is delta debugging over a *script*, the run as a sequence of intents (see `intents`). The result is locally
minimal: no single reduction makes it smaller. `minimization` explores whether any smaller run exists.
"""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass, replace
from itertools import islice

from ..bounds import Bounds
from ..errors import ConfigurationError, PrecedeError
from ..loading import LoadedModel
from ..properties import UserProperty
from ..result import FaultEvent, Schedule, SendEvent
from ..run.judge import Monitor
from .call_cache import CachedCalls
from .intents import Script, ViolatingRun, build_script, replay_script
from .reductions import REDUCTIONS, Candidate, Reduction, renumber_processes

RunSize = tuple[int, int, int, int, int]
"""Processes, sends, steps, destinations of all sends together, and the sum of the numbers of alternatives."""


class NoViolation(ConfigurationError):
    """The run to be shrunk does not violate the property with the current model."""


@dataclass
class Shrinker:
    """Shrinks runs of one model for one property, until `should_stop` returns true."""

    loaded: LoadedModel
    item: str | UserProperty
    should_stop: Callable[[], bool] = lambda: False
    on_text: Callable[[str], None] = lambda text: None

    def __post_init__(self) -> None:
        self.property = self.item if isinstance(self.item, str) else self.item.name
        self.monitor = Monitor((self.item,))
        self.tried = 0
        self._calls: dict[Bounds, CachedCalls] = {}

    def replay(self, bounds: Bounds, schedule: Schedule, loop: int | None = None) -> ViolatingRun:
        """Replay a run up to its first violation. Raises NoViolation, or ImpossibleStep if an event cannot happen."""
        script = build_script(self._calls_for(bounds), bounds, schedule, loop)
        current = self._replay_script(bounds, script, loop is not None)
        if current is None:
            raise NoViolation(f"{self.property} is not violated in this run")
        return current

    def shrink(self, current: ViolatingRun) -> ViolatingRun:
        """Return the smallest run that the reductions reach, with processes numbered by their first events."""
        before = None
        while before != measure_run(current) and not self.should_stop():
            before = measure_run(current)
            for reduction in REDUCTIONS:
                current = self._apply_reduction(current, reduction)
        bounds, script = renumber_processes(current.bounds, current.script)
        same = self._replay_script(bounds, script, current.loop is not None)
        best = same if same is not None and measure_run(same) <= measure_run(current) else current
        return tighten_bounds(
            best, spare_sends=int(self.property == "SendProgress")
        )  # the bound must allow the refused send

    def _apply_reduction(self, current: ViolatingRun, reduction: Reduction) -> ViolatingRun:
        """Apply one reduction repeatedly, as long as it gives a smaller violating run."""
        start = 0
        while not self.should_stop():
            for number, smaller in enumerate(islice(reduction(current.bounds, current.script), start, None), start):
                better = self._try_candidate(current, smaller)
                if better is not None or self.should_stop():
                    start = number
                    break
            else:
                return current
            current = better or current
        return current

    def _try_candidate(self, current: ViolatingRun, smaller: Candidate) -> ViolatingRun | None:
        self.tried += 1
        processes, sends, steps, *_ = measure_run(current)
        self.on_text(f"{self.tried:,} smaller runs tried: {processes} processes, {sends} sends, {steps} steps are left")
        candidate = self._replay_script(*smaller, current.loop is not None)
        return candidate if candidate is not None and measure_run(candidate) < measure_run(current) else None

    def _replay_script(self, bounds: Bounds, script: Script, lasso: bool) -> ViolatingRun | None:
        try:
            calls = self._calls_for(bounds)
        except PrecedeError:  # the model may refuse this number of processes
            return None
        return replay_script(calls, bounds, script, self.monitor, self.property, lasso)

    def _calls_for(self, bounds: Bounds) -> CachedCalls:
        if bounds not in self._calls:
            self._calls[bounds] = CachedCalls(self.loaded, bounds)
        return self._calls[bounds]


def measure_run(current: ViolatingRun) -> RunSize:
    """Return the size of a run, as a tuple with the most important component first."""
    sends = [event for event in current.schedule if isinstance(event, SendEvent)]
    alternatives = sum(event.alternative for event in current.schedule if not isinstance(event, FaultEvent))
    dests = sum(len(event.dests) for event in sends)
    return current.bounds.processes, len(sends), len(current.schedule), dests, alternatives


def tighten_bounds(current: ViolatingRun, spare_sends: int = 0) -> ViolatingRun:
    """Return the run with bounds that allow no more sends and faults than it has, plus `spare_sends`."""
    kinds = [event.kind for event in current.schedule if isinstance(event, FaultEvent)]
    sends = max(1, spare_sends + sum(isinstance(event, SendEvent) for event in current.schedule))
    bounds = replace(
        current.bounds,
        sends=sends,
        sends_per_process=None,
        duplicates=kinds.count("duplicate"),
        losses=kinds.count("lose"),
        crashes=kinds.count("crash"),
        restarts=kinds.count("restart"),
    )
    return current._replace(bounds=bounds)
