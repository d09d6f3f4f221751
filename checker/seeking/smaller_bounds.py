"""Explores smaller bounds to find out whether a violating run is the smallest."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass, replace

from ..bounds import Bounds
from ..calls import ModelCalls
from ..engine import Limits, Progress
from ..errors import PrecedeError
from ..exploration import examine
from ..loading import LoadedModel
from ..properties import UserProperty
from ..question import Question, Search
from ..result import Witness
from .intents import Followed

MOST_STATES = 3_000_000
"""The most global states in one exploration."""


@dataclass(frozen=True)
class Answer:
    """Whether a smaller run violates the property.

    `holds`: none does. `witness`: a smaller counterexample, within `bounds`. Otherwise `why` says why it is unknown.
    """

    holds: bool = False
    witness: Witness | None = None
    bounds: Bounds | None = None
    why: str = ""


@dataclass
class Exhausting:
    """Explores smaller bounds exhaustively, for at most `seconds` each."""

    loaded: LoadedModel
    item: str | UserProperty
    seconds: float
    on_progress: Callable[[Progress], None] | None = None

    def fewer_processes(self, found: Followed) -> Answer:
        """Search for a violation with fewer processes and no more sends.

        Every smaller number is explored, because a broadcast among two processes is not a broadcast among three.
        """
        bounds = found.bounds
        if bounds.groups:
            return Answer(why="the groups name the processes")
        known = Answer(holds=True)
        for processes in range(2, bounds.processes):
            answer = self._ask(replace(bounds, processes=processes))
            if answer.witness is not None:
                return answer
            known = known if answer.holds else answer
        return known

    def fewer_sends(self, found: Followed) -> Answer:
        """Search for a violation with the same processes and fewer sends."""
        sends = found.bounds.sends - 1
        return self._ask(replace(found.bounds, sends=sends)) if sends else Answer(holds=True)

    def fewer_steps(self, found: Followed) -> Answer:
        """Search for a shorter violating run within the same bounds."""
        if found.loop is not None:
            return Answer(why="precede does not look for the shortest among runs that go on for ever")
        answer = self._ask(found.bounds, engine="states")
        if answer.witness is not None and len(answer.witness.schedule) >= len(found.schedule):
            return Answer(holds=True)
        return answer

    def _ask(self, bounds: Bounds, engine: str = "auto") -> Answer:
        try:
            calls = ModelCalls(self.loaded, bounds)
            limits = Limits(MOST_STATES if engine == "states" else None, self.seconds)
            question = Question(calls, bounds, (self.item,), search=Search(engine), limits=limits)
            result = examine(question, self.on_progress)
        except PrecedeError as error:
            return Answer(why=str(error))
        (answer,) = result.properties
        if answer.witness is not None:
            return Answer(witness=answer.witness, bounds=bounds)
        if answer.verdict == "holds" or answer.empty:  # where nothing happens, nothing is violated
            return Answer(holds=True)
        return Answer(why=result.stopped or f"the answer is {answer.verdict}")
