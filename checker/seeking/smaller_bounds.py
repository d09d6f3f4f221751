"""Explores smaller bounds to find out whether a violating run is the smallest."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass, replace

from ..bounds import Bounds
from ..calls import ModelCalls
from ..engine import Limits, Progress
from ..errors import PrecedeError
from ..exploration import model_check
from ..loading import LoadedModel
from ..properties import UserProperty
from ..question import Problem, SearchOptions
from ..result import Counterexample
from .intents import ViolatingRun

MAX_STATES = 3_000_000
"""The most global states in one exploration."""


@dataclass(frozen=True)
class SmallerRunResult:
    """Whether a smaller run violates the property.

    `holds`: none does. `witness`: a smaller counterexample, within `bounds`. Otherwise `why` says why it is unknown.
    """

    holds: bool = False
    witness: Counterexample | None = None
    bounds: Bounds | None = None
    why: str = ""


@dataclass
class SmallerRunSearch:
    """Explores smaller bounds exhaustively, for at most `seconds` each."""

    loaded: LoadedModel
    item: str | UserProperty
    seconds: float
    on_progress: Callable[[Progress], None] | None = None

    def fewer_processes(self, found: ViolatingRun) -> SmallerRunResult:
        """Search for a violation with fewer processes and no more sends.

        Every smaller number is explored, because a broadcast among two processes is not a broadcast among three.
        """
        bounds = found.bounds
        if bounds.groups:
            return SmallerRunResult(why="the groups name the processes")
        known = SmallerRunResult(holds=True)
        for processes in range(2, bounds.processes):
            outcome = self._explore(replace(bounds, processes=processes))
            if outcome.witness is not None:
                return outcome
            known = known if outcome.holds else outcome
        return known

    def fewer_sends(self, found: ViolatingRun) -> SmallerRunResult:
        """Search for a violation with the same processes and fewer sends."""
        sends = found.bounds.sends - 1
        return self._explore(replace(found.bounds, sends=sends)) if sends else SmallerRunResult(holds=True)

    def fewer_steps(self, found: ViolatingRun) -> SmallerRunResult:
        """Search for a shorter violating run within the same bounds."""
        if found.loop is not None:
            return SmallerRunResult(why="precede does not look for the shortest among runs that go on for ever")
        outcome = self._explore(found.bounds, engine="states")
        if outcome.witness is not None and len(outcome.witness.schedule) >= len(found.schedule):
            return SmallerRunResult(holds=True)
        return outcome

    def _explore(self, bounds: Bounds, engine: str = "auto") -> SmallerRunResult:
        try:
            calls = ModelCalls(self.loaded, bounds)
            limits = Limits(MAX_STATES if engine == "states" else None, self.seconds)
            problem = Problem(calls, bounds, (self.item,), search=SearchOptions(engine), limits=limits)
            result = model_check(problem, self.on_progress)
        except PrecedeError as error:
            return SmallerRunResult(why=str(error))
        (outcome,) = result.properties
        if outcome.witness is not None:
            return SmallerRunResult(witness=outcome.witness, bounds=bounds)
        if outcome.verdict == "holds" or outcome.empty:  # where nothing happens, nothing is violated
            return SmallerRunResult(holds=True)
        return SmallerRunResult(why=result.stopped or f"the answer is {outcome.verdict}")
