"""Chooses the proof strategies to try for a model, in order, and defines the main ones.

A strategy pairs a theory with its sampling and its invariant search. A direct model has no buffers, relays or signals.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator, Sequence
from contextlib import suppress
from dataclasses import replace
from typing import Any

from precede.proofs.answering import signals_between_questions

from ...errors import UsageError
from ...properties import UserProperty
from ...question import Question
from ..lifting.algorithm import STATE, Algorithm, lift
from ..lifting.differences import Rebuilding
from ..lifting.evaluation import World
from ..lifting.looping import lift_with_loops
from ..lifting.protocol import Protocol, lift_protocol
from ..lifting.shape_types import has_groups
from ..lifting.values import Outside
from . import difference_facts, news, stated
from .approach import Approach
from .buffers import collections, message_axis
from .conditions import Conditions
from .event_clocks import ByEvents, counts_events
from .guesses import Fact
from .loop_samples import ObservedInTurns
from .moment_proof import moment_proof
from .network import basics
from .network_conditions import NetworkConditions
from .network_samples import every_state, sample_protocol
from .network_search import NetworkSearch
from .samples import Samples, sample
from .search import Search
from .weak_samples import WeakSamples, sample_weak
from .weak_search import WeakSearch
from .weak_stated import WithWeakPasts


def approaches(
    question: Question, hints: Sequence[UserProperty], tick: Callable[[str], None]
) -> Iterator[Approach[Any] | Outside]:
    """Yield the strategies that fit the model, best first; an Unsupported error for one whose translation fails.

    Raises UsageError for a channel that no theory covers.
    """
    is_weak = question.calls.model.semantic or "CausalOrder" not in question.properties
    if not is_weak and (moments := moment_proof(question, tick)):
        yield moments
    try:
        lifted = _lifted(question)
    except Outside as error:
        yield error
        return
    if isinstance(lifted, Algorithm) and question.bounds.channel == "rendezvous":
        raise UsageError("a proof covers --channel rendezvous only for a model that says direct = False")
    if not is_weak and all(isinstance(p, str) and p != "Minimality" for p in (*question.properties, *hints)):
        # These two strategies redefine states and pasts, so they cannot express the user's properties.
        if found := difference_facts.extended(question, lifted, tick):
            yield ByDifferences(*found, tick)
            if isinstance(lifted, Protocol):
                return
        if isinstance(lifted, Algorithm) and question.bounds.dests != "broadcast" and counts_events(lifted):
            yield ByEvents(question, lifted, tick)
    if isinstance(lifted, Protocol):
        yield ByNetwork(question, lifted, tick)
    else:
        yield (ByWeakPasts if is_weak else ByPasts)(question, lifted, tick)


def _lifted(question: Question) -> Algorithm | Protocol:
    model = question.calls.loaded.model
    with signals_between_questions():
        if model.direct:
            return lift(model)
        with suppress(Outside):
            return lift_protocol(model, question.bounds.dests)
        return lift_with_loops(model, question.bounds.dests)


class ByPasts(Approach[Algorithm]):
    """The strategy for a direct model that guarantees causal order."""

    def samples(self) -> Samples:
        """Sample random runs."""
        return sample(self.loaded, self.lifted, self.bounds, self.tick)

    def search(self, samples: Samples, hints: Sequence[Fact], effort: int, deadline: float | None) -> Search:
        """Create the search in the base theory of causal pasts."""
        hints = [*hints, *news.facts(self.lifted.state, self.lifted.control, samples.worlds)]
        return Search(Conditions(self.lifted, self.bounds), self.guesses(samples), hints, self.tick, effort, deadline)


class ByWeakPasts(Approach[Algorithm]):
    """The strategy for a direct model that guarantees an order weaker than causal order."""

    def samples(self) -> Samples:
        """Sample random runs, which may violate causal order."""
        return sample_weak(self.loaded, self.lifted, self.bounds, self.tick)

    def search(self, samples: Samples, hints: Sequence[Fact], effort: int, deadline: float | None) -> Search:
        """Create the search in the weak-order theory."""
        assert isinstance(samples, WeakSamples)
        self.weak = WeakSearch(self.question, self.lifted, samples, list(hints), self.tick, effort, deadline)
        self.notes, self.lemmas = self.weak.notes(), self.weak.lemmas()
        return self.weak

    def fact_of(self, wanted: UserProperty) -> Fact:
        """Translate a user's property into a conjunct of the weak-order theory."""
        return stated.fact_of(wanted, self.loaded.model, self.lifted, WithWeakPasts(self.loaded.model))

    def worlds(self, **about: Any) -> Sequence[World]:
        """Build the interpretations under the proof plan that the search has chosen."""
        return list(self.weak.worlds(**about))


class ByNetwork(Approach[Protocol]):
    """The strategy for a model with signals, buffers or relays."""

    explained: Sequence[str] = ()
    """The paths of further fields for which no candidates are generated."""

    def samples(self) -> Samples:
        """Sample random runs. If a loop iterates twice, switch to an encoding with one step per iteration."""
        protocol = self.lifted
        if has_groups(protocol.state, protocol.control, *protocol.signals):
            what = "a set of processes is the key of an entry, and the model is not direct"
            raise Outside(what, "use a process, or (sender, number), as the key").at(protocol.handlers[1].place)
        try:
            return sample_protocol(self.loaded, protocol, self.bounds, self.tick, observe=ObservedInTurns)
        except Outside:
            with signals_between_questions():
                if protocol.loops or not (protocol := lift_with_loops(self.loaded.model, self.bounds.dests)).loops:
                    raise
        self.lifted = protocol
        return self.samples()

    def search(self, samples: Samples, hints: Sequence[Fact], effort: int, deadline: float | None) -> Search:
        """Create the search in the network theory."""
        skipped = [path for path, shape in collections(self.lifted.state) if message_axis(shape) is not None]
        skipped += self.explained
        with signals_between_questions():
            conditions = NetworkConditions(self.lifted, self.bounds)
        return NetworkSearch(
            conditions, samples.systems, lambda: self.guesses(samples, skipped), hints, self.tick, effort, deadline
        )

    def judged(self, facts: Sequence[Fact], sends: int) -> Iterator[bool]:
        """Evaluate the global conjuncts in all reachable states, in breadth-first order."""
        formulas = [*basics(self.lifted).values(), *(fact.formula for fact in facts if not self.is_local(fact))]
        bounds = replace(self.bounds, sends=sends, sends_per_process=None)
        for level in every_state(ObservedInTurns(self.loaded, self.lifted, bounds), self.tick):
            yield from [all(map(level.holds, formulas))] * len(level.tables)


class ByDifferences(ByNetwork):
    """The strategy for a model that transmits differences. Its problem is about the `DecodingModel` wrapper."""

    def __init__(self, question: Question, lifted: Protocol, samples: Samples, tick: Callable[[str], None]) -> None:
        super().__init__(question, lifted, tick)
        self._samples, self.notes, self.lemmas = samples, {"rebuilt": difference_facts.NOTE}, [difference_facts.LEMMA]

    def samples(self) -> Samples:
        """Return the samples that were taken to decide that this strategy applies."""
        return self._samples

    def search(self, samples: Samples, hints: Sequence[Fact], effort: int, deadline: float | None) -> Search:
        """Create the search, with additional candidates about the decoded values."""
        model = self.loaded.model
        assert isinstance(model, Rebuilding)
        more, self.explained = difference_facts.facts_and_fields(model, self.lifted, samples.worlds[STATE])
        return super().search(samples, [*hints, *more], effort, deadline)
