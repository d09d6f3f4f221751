"""The interface of a proof strategy: the operations that each theory supplies to `theorem.prove_model`."""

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
    """Samples runs, searches for an invariant, and checks that invariant again without Z3.

    `notes` explain the special terms in its conjuncts, and `lemmas` are the arguments that are not mechanised.
    """

    def __init__(self, question: Question, lifted: Lifted, tick: Callable[[str], None]) -> None:
        self.question, self.loaded, self.bounds, self.tick = question, question.calls.loaded, question.bounds, tick
        self.lifted: Lifted = lifted
        self.notes, self.lemmas = dict[str, str](), list[str]()

    @abstractmethod
    def samples(self) -> Samples:
        """Sample random runs. Raises Unsupported if the formulas disagree with the Python model."""

    @abstractmethod
    def search(self, samples: Samples, hints: Sequence[Fact], effort: int, deadline: float | None) -> Search:
        """Create the invariant search over the hints and the templates that hold in the samples."""

    def guesses(self, samples: Samples, skipped: Sequence[str] = ()) -> list[Guesses]:
        """Create a candidate generator for each slot of the state and of a copy, except under the `skipped` paths."""
        return [
            Guesses(slot, samples.worlds[holder], self.bounds.dests, self.tick)
            for holder, shape in ((STATE, self.lifted.state), (CONTROL, self.lifted.control))
            for slot in slots(shape, holder, holder)
            if not any(f"{slot.symbol.name}.".startswith(f"{path}.") for path in skipped)
        ]

    def fact_of(self, wanted: UserProperty) -> Fact:
        """Translate a user's property into a conjunct. Raises Unsupported."""
        return stated.fact_of(wanted, self.loaded.model, self.lifted)

    def judged(self, facts: Sequence[Fact], sends: int) -> Iterator[bool]:
        """Yield, for each global state reachable with `sends` sends, whether the non-local conjuncts hold."""
        yield from ()

    def is_local(self, fact: Fact) -> bool:
        """Return whether `check` can evaluate the conjunct as a property of one state or one copy."""
        return fact.holder != SYSTEM

    def worlds(self, **about: Any) -> Sequence[World]:
        """Build the interpretations in which local conjuncts must hold, for the keyword `state` or `copy`."""
        return [world_of(self.lifted, self.bounds.processes, **about)]
