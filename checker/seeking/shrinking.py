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
from ..run.judge import Judge
from .call_cache import RememberedCalls
from .intents import Followed, Script, follow, intents_of
from .reductions import REDUCTIONS, Reduction, Smaller, renumbered

Measure = tuple[int, int, int, int, int]
"""Processes, sends, steps, destinations of all sends together, and the sum of the numbers of alternatives."""


class NoViolation(ConfigurationError):
    """The run to be shrunk does not violate the property with the current model."""


@dataclass
class Shrinking:
    """Shrinks runs of one model for one property, until `should_stop` returns true."""

    loaded: LoadedModel
    item: str | UserProperty
    is_over: Callable[[], bool] = lambda: False
    on_text: Callable[[str], None] = lambda text: None

    def __post_init__(self) -> None:
        self.property = self.item if isinstance(self.item, str) else self.item.name
        self.judge = Judge((self.item,))
        self.tried = 0
        self._calls: dict[Bounds, RememberedCalls] = {}

    def start(self, bounds: Bounds, schedule: Schedule, loop: int | None = None) -> Followed:
        """Replay a run up to its first violation. Raises NoViolation, or ImpossibleStep if an event cannot happen."""
        script = intents_of(self._calls_for(bounds), bounds, schedule, loop)
        found = self._follow(bounds, script, loop is not None)
        if found is None:
            raise NoViolation(f"{self.property} is not violated in this run")
        return found

    def shrink(self, found: Followed) -> Followed:
        """Return the smallest run that the reductions reach, with processes numbered by their first events."""
        before = None
        while before != measure(found) and not self.is_over():
            before = measure(found)
            for reduction in REDUCTIONS:
                found = self._reduced(found, reduction)
        bounds, script = renumbered(found.bounds, found.script)
        same = self._follow(bounds, script, found.loop is not None)
        best = same if same is not None and measure(same) <= measure(found) else found
        return fitted(best, spare_sends=int(self.property == "SendProgress"))  # the bound must allow the refused send

    def _reduced(self, found: Followed, reduction: Reduction) -> Followed:
        """Apply one reduction repeatedly, as long as it gives a smaller violating run."""
        place = 0
        while not self.is_over():
            for number, smaller in enumerate(islice(reduction(found.bounds, found.script), place, None), place):
                better = self._better(found, smaller)
                if better is not None or self.is_over():
                    place = number
                    break
            else:
                return found
            found = better or found
        return found

    def _better(self, found: Followed, smaller: Smaller) -> Followed | None:
        self.tried += 1
        processes, sends, steps, *_ = measure(found)
        self.on_text(f"{self.tried:,} smaller runs tried: {processes} processes, {sends} sends, {steps} steps are left")
        candidate = self._follow(*smaller, found.loop is not None)
        return candidate if candidate is not None and measure(candidate) < measure(found) else None

    def _follow(self, bounds: Bounds, script: Script, lasso: bool) -> Followed | None:
        try:
            calls = self._calls_for(bounds)
        except PrecedeError:  # the model may refuse this number of processes
            return None
        return follow(calls, bounds, script, self.judge, self.property, lasso)

    def _calls_for(self, bounds: Bounds) -> RememberedCalls:
        if bounds not in self._calls:
            self._calls[bounds] = RememberedCalls(self.loaded, bounds)
        return self._calls[bounds]


def measure(found: Followed) -> Measure:
    """Return the size of a run, as a tuple with the most important component first."""
    sends = [event for event in found.schedule if isinstance(event, SendEvent)]
    alternatives = sum(event.alternative for event in found.schedule if not isinstance(event, FaultEvent))
    dests = sum(len(event.dests) for event in sends)
    return found.bounds.processes, len(sends), len(found.schedule), dests, alternatives


def fitted(found: Followed, spare_sends: int = 0) -> Followed:
    """Return the run with bounds that allow no more sends and faults than it has, plus `spare_sends`."""
    kinds = [event.kind for event in found.schedule if isinstance(event, FaultEvent)]
    sends = max(1, spare_sends + sum(isinstance(event, SendEvent) for event in found.schedule))
    bounds = replace(
        found.bounds,
        sends=sends,
        sends_per_process=None,
        duplicates=kinds.count("duplicate"),
        losses=kinds.count("lose"),
        crashes=kinds.count("crash"),
        restarts=kinds.count("restart"),
    )
    return found._replace(bounds=bounds)
