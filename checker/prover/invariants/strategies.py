"""Chooses the proof strategies to try for a model, in order, and defines the main ones.

A strategy pairs a theory with its sampling and its invariant search. A direct model has no buffers, relays or signals.
A theory is a set of axioms and verification conditions; an encoding is the model translated into formulas. Signals are
control messages. A candidate is a guessed conjunct of the invariant; a hint is a candidate from the user.

The strategies that apply are tried in this order:

- `GhostCounterStrategy`, if signals wait, carry vectors or pass a token;
- `DeltaStrategy`, if copies carry only differences from the previous copy of their FIFO channel;
- `EventClockStrategy`, if a clock also advances at deliveries;
- the general one: `NetworkStrategy` for a model that is not direct, else `WeakOrderStrategy` or
  `CausalPastStrategy`.

All but `WeakOrderStrategy` assume causal order. If the problem lacks that property, they prove it as a lemma; a direct
model gets `WeakOrderStrategy` before them, and any other `OrderFreeStrategy` after them.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator, Sequence
from contextlib import suppress
from dataclasses import replace
from functools import partial
from typing import Any

from precede.checker.core.problem import Problem
from precede.checker.core.properties import UserProperty
from precede.checker.support.errors import UsageError
from precede.proofs.framework.solver import defer_signals
from ..trusted.smt.evaluation import Interpretation
from ..trusted.symexec.algorithm import STATE, SymbolicAlgorithm, translate_direct
from ..trusted.symexec.batches import BatchInterpreter
from ..trusted.symexec.buffer_loops import translate_with_loops
from ..trusted.symexec.delta_encoding import DecodingModel
from ..trusted.symexec.loop_variables import has_message
from ..trusted.symexec.protocol import SymbolicProtocol, translate_protocol
from ..trusted.symexec.rewrite_advice import BUFFER_LOOP
from ..trusted.symexec.shapes import has_groups, walk_shapes
from ..trusted.symexec.values import Unsupported
from .base import incremental_templates, user_properties
from .base.candidates import Conjunct
from .base.conditions import DirectConditions
from .base.event_clocks import EventClockStrategy, counts_events
from .base.houdini import InvariantSearch
from .base.order_free import OrderFreeConditions, find_order_free_candidates, is_order_free
from .base.sampling import Samples, sample_direct
from .base.strategy import Strategy
from .ghost_counters.strategy import create_ghost_strategy
from .network import delta_templates
from .network.axioms import basic_invariants
from .network.conditions import NetworkConditions
from .network.houdini import NetworkSearch
from .network.link_templates import find_batch_conjuncts
from .network.redundant_fields import find_buffer_axis, find_collections, find_id_axis
from .network.sampling import RELAY_RUNS, RUNS, IteratingObserver, explore_batches, observe_traffic, sample_protocol
from .weak_order.houdini import WeakSearch, needs_causal_order
from .weak_order.sampling import WeakSamples, sample_weak
from .weak_order.user_properties import WeakPropertyInterpreter


def choose_strategies(
    problem: Problem, hints: Sequence[UserProperty], on_progress: Callable[[str], None],
    may_keep_causal_order: Callable[[], bool] = lambda: True,
) -> Iterator[Strategy[Any] | Unsupported]:  # fmt: skip
    """Yield the strategies that fit the model, best first; an Unsupported error for one whose translation fails.

    `may_keep_causal_order` is asked before CausalOrder is tried as a lemma. If it says no, there may be no strategy.
    Raises UsageError for a channel that no theory covers.
    """
    model, properties = problem.calls.model, problem.properties
    if "CausalOrder" in properties or not needs_causal_order(problem):
        yield from _choose_by_model(problem, hints, on_progress)
    if "CausalOrder" in properties or (model.direct and model.semantic):
        return
    if may_keep_causal_order():
        yield from _choose_by_model(replace(problem, properties=("CausalOrder", *properties)), hints, on_progress)
    if not model.direct and not all(isinstance(item, str) for item in properties):
        try:
            encoding = _translate_model(problem)
        except Unsupported as error:
            yield error
            return
        if isinstance(encoding, SymbolicProtocol) and is_order_free(encoding):
            yield OrderFreeStrategy(problem, encoding, on_progress)


def _choose_by_model(
    problem: Problem, hints: Sequence[UserProperty], on_progress: Callable[[str], None]
) -> Iterator[Strategy[Any] | Unsupported]:
    """Yield the strategies for a problem that has CausalOrder among its properties, or a direct model."""
    weak_order = problem.calls.model.semantic or "CausalOrder" not in problem.properties
    if not weak_order and (ghost_strategy := create_ghost_strategy(problem, on_progress)):
        yield ghost_strategy
    try:
        encoding = _translate_model(problem)
    except Unsupported as error:
        yield error
        return
    if isinstance(encoding, SymbolicAlgorithm) and problem.bounds.channel == "rendezvous":
        raise UsageError("a proof covers --channel rendezvous only for a model that says direct = False")
    if not weak_order and all(isinstance(p, str) and p != "Minimality" for p in (*problem.properties, *hints)):
        # These two strategies redefine states and pasts, so they cannot express the user's properties.
        if found := delta_templates.extend_problem(problem, encoding, on_progress):
            yield DeltaStrategy(*found, on_progress)
            if isinstance(encoding, SymbolicProtocol):
                return
        if isinstance(encoding, SymbolicAlgorithm) and problem.bounds.dests != "broadcast" and counts_events(encoding):
            yield EventClockStrategy(problem, encoding, on_progress)
    if isinstance(encoding, SymbolicProtocol):
        yield NetworkStrategy(problem, encoding, on_progress)
    else:
        yield (WeakOrderStrategy if weak_order else CausalPastStrategy)(problem, encoding, on_progress)


def _translate_model(problem: Problem) -> SymbolicAlgorithm | SymbolicProtocol:
    model = problem.calls.loaded.model
    if model.direct:
        with defer_signals():
            return translate_direct(model)
    traffic = observe_traffic(problem.calls.loaded, problem.bounds)
    with defer_signals():
        if traffic.batches:
            return translate_protocol(model, problem.bounds.dests, BatchInterpreter, traffic)
        with suppress(Unsupported):
            return translate_protocol(model, problem.bounds.dests, traffic=traffic)
        return translate_with_loops(model, problem.bounds.dests, traffic=traffic)


class CausalPastStrategy(Strategy[SymbolicAlgorithm]):
    """The strategy for a direct model that guarantees causal order."""

    def sample_runs(self) -> Samples:
        """Sample random runs."""
        return sample_direct(self.loaded, self.encoding, self.bounds, self.on_progress)

    def create_search(
        self, samples: Samples, hints: Sequence[Conjunct], effort: int, deadline: float | None
    ) -> InvariantSearch:
        """Create the search in the base theory of causal pasts."""
        incremental = incremental_templates.find_candidates(
            self.encoding.state, self.encoding.control, samples.interpretations
        )
        conditions, generators = DirectConditions(self.encoding, self.bounds), self.create_generators(samples)
        return InvariantSearch(conditions, generators, [*hints, *incremental], self.on_progress, effort, deadline)


class WeakOrderStrategy(Strategy[SymbolicAlgorithm]):
    """The strategy for a direct model that guarantees an order weaker than causal order."""

    assumes_causal_order = False

    def sample_runs(self) -> Samples:
        """Sample random runs, which may violate causal order."""
        return sample_weak(self.loaded, self.encoding, self.bounds, self.on_progress)

    def create_search(
        self, samples: Samples, hints: Sequence[Conjunct], effort: int, deadline: float | None
    ) -> InvariantSearch:
        """Create the search in the weak-order theory."""
        assert isinstance(samples, WeakSamples)
        self.weak_search = WeakSearch(self.problem, self.encoding, samples, hints, self.on_progress, effort, deadline)
        self.notes, self.lemmas = self.weak_search.notes(), self.weak_search.lemmas()
        return self.weak_search

    def translate_property(self, user_property: UserProperty) -> Conjunct:
        """Translate a user's property into a conjunct of the weak-order theory."""
        interpreter = WeakPropertyInterpreter(self.loaded.model)
        return user_properties.translate_property(user_property, self.loaded.model, self.encoding, interpreter)

    def build_interpretations(self, **subject: Any) -> Sequence[Interpretation]:
        """Build the interpretations under the proof plan that the search has chosen."""
        return list(self.weak_search.build_interpretations(**subject))


class OrderFreeStrategy(Strategy[SymbolicProtocol]):
    """The strategy for the user's properties of a model that is not direct, and may violate causal order."""

    assumes_causal_order = False

    def sample_runs(self) -> Samples:
        """Sample random runs, each up to its first violation of causal order."""
        return sample_protocol(self.loaded, self.encoding, self.bounds, self.on_progress, RELAY_RUNS, IteratingObserver)

    def create_search(
        self, samples: Samples, hints: Sequence[Conjunct], effort: int, deadline: float | None
    ) -> InvariantSearch:
        """Create a search without the usual templates, which all speak of causal pasts."""
        names = [item.name for item in self.problem.properties if not isinstance(item, str)]
        conditions = OrderFreeConditions(self.encoding, self.bounds, names)
        candidates = [*hints, *find_order_free_candidates(self.encoding, samples)]
        return InvariantSearch(conditions, [], candidates, self.on_progress, effort, deadline)


class NetworkStrategy(Strategy[SymbolicProtocol]):
    """The strategy for a model with signals, buffers or relays."""

    skipped_paths: Sequence[str] = ()
    """Further fields of the state, by their dotted names, for which no candidates are generated."""

    def sample_runs(self) -> Samples:
        """Sample random runs. If a loop iterates twice, switch to an encoding with one step per iteration."""
        protocol = self.encoding
        if has_groups(protocol.state, protocol.control, *protocol.signals):
            what = "a set of processes is the key of an entry, and the model is not direct"
            raise Unsupported(what, "use a process, or (sender, number), as the key").at(
                protocol.handler("send").location
            )
        runs = RELAY_RUNS if protocol.traffic.second_copies else RUNS
        try:
            return sample_protocol(self.loaded, protocol, self.bounds, self.on_progress, runs, IteratingObserver)
        except Unsupported:
            if protocol.loops or protocol.traffic.batches:
                raise
            with defer_signals():
                protocol = translate_with_loops(self.loaded.model, self.bounds.dests, traffic=protocol.traffic)
            if not protocol.loops:
                raise
        self.encoding = protocol
        return self.sample_runs()

    def create_search(
        self, samples: Samples, hints: Sequence[Conjunct], effort: int, deadline: float | None
    ) -> InvariantSearch:
        """Create the search in the network theory."""
        protocol = self.encoding
        with defer_signals():
            conditions = NetworkConditions(protocol, self.bounds)
        skipped = list(self.skipped_paths)
        if protocol.traffic.batches:
            hints = [*hints, *find_batch_conjuncts(protocol, samples.interpretations)]
        else:  # the causal past does not determine a buffer; clauses about the whole system describe it
            find_axis = find_id_axis if protocol.traffic.second_copies else partial(find_buffer_axis, protocol)
            skipped += [at for at, shape in find_collections(protocol.state) if find_axis(shape) is not None]
        if protocol.traffic.second_copies:
            for symbol, definition in conditions.redundant_fields.items():
                # A field that is defined as itself, such as the entries of a clock in a dict, still needs a meaning.
                is_eliminated = protocol.traffic.batches or definition is not symbol(*symbol.axes)
                skipped += [symbol.name] if is_eliminated and ".entry" in symbol.name else []
        generators = partial(self.create_generators, samples, skipped)
        return NetworkSearch(conditions, samples.global_states, generators, hints, self.on_progress, effort, deadline)

    def suggest_rewrite(self) -> str | None:
        """Return advice if messages wait in a collection whose entries no guess can relate to them."""
        protocol = self.encoding
        for path, shape in find_collections(protocol.state) if protocol.loops else ():
            holds_messages = any(map(has_message, walk_shapes(shape))) and not protocol.traffic.second_copies
            if holds_messages and find_buffer_axis(protocol, shape) is None:
                return f"the keys of {path} do not name its messages, so no guess describes it; {BUFFER_LOOP}"
        return None

    def check_global_states(self, conjuncts: Sequence[Conjunct], sends: int) -> Iterator[bool]:
        """Evaluate the global conjuncts in all reachable states, in breadth-first order."""
        formulas = [*basic_invariants(self.encoding).values(), *(c.formula for c in conjuncts if not self.is_local(c))]
        bounds = replace(self.bounds, sends=sends, sends_per_process=None)
        for level in explore_batches(IteratingObserver(self.loaded, self.encoding, bounds), self.on_progress):
            yield from [all(map(level.holds, formulas))] * len(level.tables)


class DeltaStrategy(NetworkStrategy):
    """The strategy for a model that transmits differences. It proves a wrapper that also rebuilds the full values."""

    def __init__(
        self, problem: Problem, encoding: SymbolicProtocol, samples: Samples, on_progress: Callable[[str], None]
    ) -> None:
        super().__init__(problem, encoding, on_progress)
        self._samples, self.notes, self.lemmas = samples, {"rebuilt": delta_templates.NOTE}, [delta_templates.LEMMA]

    def sample_runs(self) -> Samples:
        """Return the samples that were taken to decide that this strategy applies."""
        return self._samples

    def create_search(
        self, samples: Samples, hints: Sequence[Conjunct], effort: int, deadline: float | None
    ) -> InvariantSearch:
        """Create the search, with additional candidates about the decoded values."""
        model = self.loaded.model
        assert isinstance(model, DecodingModel)
        more, self.skipped_paths = delta_templates.find_candidates(model, self.encoding, samples.interpretations[STATE])
        return super().create_search(samples, [*hints, *more], effort, deadline)
