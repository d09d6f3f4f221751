"""Chooses the proof strategies to try for a model, best first. theorem.py tries them until one succeeds.

A strategy pairs a theory with a way to guess its invariants. Those that apply come in this order:

- `GhostCounterStrategy`, if signals wait, carry vectors or pass a token;
- `DeltaStrategy`, if copies carry only differences from the previous copy of their FIFO channel;
- `EventClockStrategy`, if a clock also advances at deliveries;
- the general one: `NetworkStrategy` for a model that is not direct, else `WeakOrderStrategy` or `CausalPastStrategy`.

With self-addressed messages, the strategies of self_messages.py take the place of all these.

All of these but `WeakOrderStrategy` assume causal order. If the user has not asked for that property, they prove it as
an auxiliary lemma. A direct model then gets `WeakOrderStrategy` before them, and any other `OrderFreeStrategy` after
them. The large strategies, which a direct model rarely needs, are imported on demand.
"""

from collections.abc import Callable, Iterator, Sequence
from dataclasses import replace
from typing import Any

from precede.checker.core.problem import Problem
from precede.checker.core.properties import UserProperty
from precede.checker.core.property_records import CAUSAL_ORDER
from precede.checker.support.errors import UsageError
from precede.proofs.framework.solver import defer_signals
from ..trusted.symexec.errors import Unsupported
from ..trusted.symexec.translation.algorithm import SymbolicAlgorithm, translate_direct
from ..trusted.symexec.translation.handlers import SymbolicProtocol
from ..trusted.theories.order_free import is_order_free
from ..trusted.theories.theory import has_only_built_in_goals
from .base.event_clocks import EventClockStrategy, counts_events
from .base.strategy import CausalPastStrategy, Strategy, translate_indirect
from .network import delta_templates
from .network.sampling import observe_traffic
from .order_free import OrderFreeStrategy
from .weak_order.strategy import WeakOrderStrategy, needs_causal_order


def choose_strategies(
    problem: Problem,
    hints: Sequence[UserProperty],
    on_progress: Callable[[str], None],
    may_keep_causal_order: Callable[[], bool] = lambda: True,
) -> Iterator[Strategy[Any] | Unsupported]:
    """Yield the strategies that fit the model, best first; an Unsupported error for one whose translation fails.

    `may_keep_causal_order` is asked before CausalOrder is tried as an auxiliary lemma. If it says no, there may be no
    strategy. Raises UsageError for a channel that no theory covers.
    """
    model, properties = problem.calls.model, problem.properties
    # 1. The problem as it is asked, unless its proof needs CausalOrder and that is not among its properties.
    needs_lemma = needs_causal_order(problem) or problem.bounds.self_addressed != "forbidden"
    if CAUSAL_ORDER.name in properties or not needs_lemma:
        yield from _choose_by_model(problem, hints, on_progress)
    if CAUSAL_ORDER.name in properties or (model.direct and model.semantic):
        return  # the auxiliary lemma would add nothing, or the model does not aim at causal order
    # 2. The same problem with CausalOrder as a lemma.
    if may_keep_causal_order():
        yield from _choose_by_model(replace(problem, properties=(CAUSAL_ORDER.name, *properties)), hints, on_progress)
    # 3. The user's own properties, without any assumption about the order of deliveries.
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
    weak_order = problem.calls.model.semantic or CAUSAL_ORDER.name not in problem.properties
    has_own_copies = problem.bounds.self_addressed != "forbidden"
    if not weak_order and not has_own_copies and not problem.calls.model.direct:
        from .ghost_counters.strategy import create_ghost_strategy

        if ghost_strategy := create_ghost_strategy(problem, on_progress):
            yield ghost_strategy
    try:
        encoding = _translate_model(problem)
    except Unsupported as error:
        yield error
        return
    if has_own_copies:
        from .self_messages import create_self_strategy

        yield create_self_strategy(problem, encoding, on_progress)
        return
    if isinstance(encoding, SymbolicAlgorithm) and problem.bounds.channel == "rendezvous":
        raise UsageError("a proof covers --channel rendezvous only for a model that says direct = False")
    if not weak_order and has_only_built_in_goals((*problem.properties, *hints)):
        # These two strategies redefine states and pasts, so they cannot express the user's properties.
        # `decoded` is the problem, encoding and samples of a variant of the model whose copies carry the full values.
        if decoded := delta_templates.extend_problem(problem, encoding, on_progress):
            from .network.strategy import DeltaStrategy

            yield DeltaStrategy(*decoded, on_progress)
            if isinstance(encoding, SymbolicProtocol):  # for a protocol, it takes the place of NetworkStrategy
                return
        if isinstance(encoding, SymbolicAlgorithm) and problem.bounds.dests != "broadcast" and counts_events(encoding):
            yield EventClockStrategy(problem, encoding, on_progress)
    if isinstance(encoding, SymbolicProtocol):
        from .network.strategy import NetworkStrategy

        yield NetworkStrategy(problem, encoding, on_progress)
    else:
        yield (WeakOrderStrategy if weak_order else CausalPastStrategy)(problem, encoding, on_progress)


def _translate_model(problem: Problem) -> SymbolicAlgorithm | SymbolicProtocol:
    """Translate the model into formulas, in the simplest way that fits it. Raises Unsupported."""
    model = problem.calls.loaded.model
    if model.direct:
        with defer_signals():  # these are the operating system's: Ctrl-C must not get lost while formulas are built
            return translate_direct(model, problem.size)
    # Random runs tell whether a message reaches a process in several packets, or inside that of another (`batches`).
    traffic = observe_traffic(problem.calls.loaded, problem.bounds)
    with defer_signals():
        return translate_indirect(model, problem.bounds.dests, traffic, problem.size)
