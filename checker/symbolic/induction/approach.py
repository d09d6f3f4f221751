"""What a theory has to supply for the proof of one model. `theorem` takes the same steps with each."""

from __future__ import annotations

from abc import ABC, abstractmethod
from collections.abc import Callable, Iterator, Sequence
from typing import Any, Generic, TypeVar

from ...properties import UserProperty
from ...question import Question
from ..lifting.algorithm import CONTROL, STATE, Algorithm
from ..lifting.evaluation import World
from ..lifting.protocol import Protocol
from . import stated
from .conditions import SYSTEM
from .guesses import Fact, Guesses
from .meanings import slots
from .samples import Samples, world_of
from .search import Search

Lifted = TypeVar("Lifted", Algorithm, Protocol)


class Approach(ABC, Generic[Lifted]):
    """Samples, a search for an invariant, and a second check of that invariant without Z3.

    `notes` explain the special words of its facts, and `lemmas` are what it leaves to paper.
    """

    def __init__(self, question: Question, lifted: Lifted, tick: Callable[[str], None]) -> None:
        self.question, self.loaded, self.bounds, self.tick = question, question.calls.loaded, question.bounds, tick
        self.lifted: Lifted = lifted
        self.notes, self.lemmas = dict[str, str](), list[str]()

    @abstractmethod
    def samples(self) -> Samples:
        """Take random runs. Raises Outside where the formulas differ from Python."""

    @abstractmethod
    def search(self, samples: Samples, hints: Sequence[Fact], effort: int, deadline: float | None) -> Search:
        """The search among the hints, and the templates that are true of the samples."""

    def guesses(self, samples: Samples, skipped: Sequence[str] = ()) -> list[Guesses]:
        """The usual templates for each part of the state and of a copy, but for those below the `skipped` paths."""
        return [
            Guesses(slot, samples.worlds[holder], self.bounds.dests, self.tick)
            for holder, shape in ((STATE, self.lifted.state), (CONTROL, self.lifted.control))
            for slot in slots(shape, holder, holder)
            if not any(f"{slot.symbol.name}.".startswith(f"{path}.") for path in skipped)
        ]

    def fact_of(self, wanted: UserProperty) -> Fact:
        """A property of the user as a formula. Raises Outside."""
        return stated.fact_of(wanted, self.loaded.model, self.lifted)

    def judged(self, facts: Sequence[Fact], sends: int) -> Iterator[bool]:
        """For each global state with so many sends, whether the facts that are not local hold there."""
        yield from ()

    def is_local(self, fact: Fact) -> bool:
        """Whether `check` can judge the fact, as a property of one state or one copy."""
        return fact.holder != SYSTEM

    def worlds(self, **about: Any) -> Sequence[World]:
        """The situations in which local facts must hold, for a `state` or a `copy` as `world_of` takes them."""
        return [world_of(self.lifted, self.bounds.processes, **about)]
