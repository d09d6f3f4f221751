"""The proof strategy for a model whose signals wait, carry vectors or pass a token.

The numbers of such a model often count packets, or all the messages of the system, which no causal past records. So its
theory adds ghost counters. It applies only to a prompt model, in which copies leave in their send and are delivered
on receipt. `create_ghost_strategy` decides whether it is worth trying before the general strategy for models with
signals. A signal waits if its receiver may refuse it for a while.
"""

from collections.abc import Callable, Iterator, Sequence
from dataclasses import replace
from itertools import chain

from precede.checker.core.bounds import Bounds
from precede.checker.core.loading import LoadedModel
from precede.checker.core.problem import Problem
from precede.checker.core.result import SendEvent
from precede.models import Model
from precede.proofs.framework.solver import defer_signals
from ...trusted.smt.solver import is_valid
from ...trusted.smt.terms import INT
from ...trusted.symexec.errors import Unsupported
from ...trusted.symexec.translation.handlers import SymbolicProtocol
from ...trusted.symexec.translation.model_interface import CONTROL, SIGNAL, overrides
from ...trusted.symexec.translation.prompt_protocol import translate_prompt
from ...trusted.theories.components import find_components
from ...trusted.theories.ghost_counters.conditions import (
    ITERATION_STEPS,
    GhostConditions,
    covers_model,
    covers_protocol,
)
from ...trusted.theories.theory import Conjunct
from ..base.houdini import Budget, InvariantSearch
from ..base.sampling import Samples, sized_bounds
from ..base.strategy import Strategy
from ..network.exploration import explore_levels
from ..network.observer import Observer
from ..network.sampling import COMPARED_RUNS, random_events
from .component_templates import PACKET
from .sampling import GhostObserver, sample_with_counters
from .templates import GhostCandidateGenerator

NOTES = {PACKET: f'a "{PACKET}" has a message or a signal; its past is that of its sender, with its own message'}
"""The footnote to a printed invariant that has the word "packet"."""


class GhostCounterStrategy(Strategy[SymbolicProtocol]):
    """Samples runs, searches for an invariant, and checks it again, in the ghost-counter theory."""

    def __init__(self, problem: Problem, conditions: GhostConditions, on_progress: Callable[[str], None]) -> None:
        super().__init__(problem, conditions.protocol, on_progress)
        self.conditions, self.notes = conditions, NOTES

    def is_local(self, conjunct: Conjunct) -> bool:
        """Return whether the model checker can test the conjunct on one state or copy.

        It never can, as it has no ghost counters. So `check_global_states` tests every conjunct.
        """
        return False

    def sample_runs(self) -> Samples:
        """Sample random runs. Raises Unsupported if the formulas disagree with the Python model."""
        return sample_with_counters(self.loaded, self.conditions, self.bounds, self.on_progress)

    def _translate_again(self, model: Model) -> SymbolicProtocol:
        return translate_prompt(model, self.bounds.dests, self.problem.size)

    def create_search(self, samples: Samples, hints: Sequence[Conjunct], budget: Budget) -> InvariantSearch:
        """Create the search among the templates that hold in the samples."""
        generator = GhostCandidateGenerator(self.conditions, samples.interpretations, self.on_progress)
        return InvariantSearch(self.conditions, [generator], hints, budget)

    def find_known_limit(self) -> str | None:
        """Return the known limit, if `receive` tests a collection of a packet that is keyed by numbers."""
        protocol = self.encoding
        tested = protocol.handler("receive").enabled.symbols
        for component in find_components(protocol.control, CONTROL, CONTROL):
            if INT in component.symbol.takes and component.symbol in tested and _may_refuse_signals(protocol):
                return (
                    f"`receive` tests {component.collection or component.text}, a collection that is keyed by numbers. "
                    "If signals wait, precede guesses only counters, vectors and matrices in a packet"
                )
        return None

    def check_global_states(self, conjuncts: Sequence[Conjunct], sends: int) -> Iterator[bool]:
        """Yield whether the conjuncts hold after a shortest run to each global state within `sends` sends."""
        start = GhostObserver(self.loaded, self.conditions, replace(self.bounds, sends=sends, sends_per_process=None))
        for observer in chain.from_iterable(explore_levels(start, self.on_progress)):
            self.on_progress("checking the invariant")
            # Only the packets of the latest step are new; older ones were checked as they left.
            samples = observer.interpret_all(observer.run.processes, observer.transmitted)
            yield all(
                sample.evaluate(conjunct.formula)
                for holder, sample in samples
                for conjunct in conjuncts
                if conjunct.holder == holder
            )


def create_ghost_strategy(
    problem: Problem, on_progress: Callable[[str], None]
) -> GhostCounterStrategy | Unsupported | None:
    """Return the strategy; None if it does not apply or adds nothing; an Unsupported if translation fails."""
    loaded, model, bounds = problem.calls.loaded, problem.calls.model, problem.bounds
    # The model must have a method for signals, which a `direct` one never has, and the theory must cover the problem.
    if model.direct or not covers_model(problem) or not overrides(model, SIGNAL):
        return None
    if not _seems_prompt(loaded, bounds):
        return None
    with defer_signals():  # those of the operating system: Ctrl-C must not strike in the middle of a call of Z3
        try:
            protocol = translate_prompt(model, bounds.dests, problem.size)
        except Unsupported as error:
            return error
        if not covers_protocol(protocol):
            return None
        conditions = GhostConditions(protocol, bounds)
        return GhostCounterStrategy(problem, conditions, on_progress) if _needs_counters(conditions) else None


def _needs_counters(conditions: GhostConditions) -> bool:
    """Return whether ghost counters can help. Any other model is left to the general strategy."""
    protocol = conditions.protocol
    payload = [component for shape in protocol.signals for component in find_components(shape, SIGNAL, SIGNAL)]
    signals_wait = _may_refuse_signals(protocol)
    has_loops = any(handler.name in ITERATION_STEPS for handler in protocol.handlers)  # or recursion
    carries_collections = any(component.symbol.takes for component in payload)
    return has_loops or carries_collections or bool(payload and (signals_wait or conditions.token))


def _may_refuse_signals(protocol: SymbolicProtocol) -> bool:
    return any(handler.name == SIGNAL and not is_valid(handler.enabled) for handler in protocol.handlers)


def _seems_prompt(loaded: LoadedModel, bounds: Bounds) -> bool:
    """Test on a few random runs whether all copies leave in their send and are delivered on receipt."""
    for seed, larger in enumerate(sized_bounds(loaded, bounds, COMPARED_RUNS[:4])):
        observer = Observer(loaded, SymbolicProtocol(), larger)  # only its run is used, so it needs no formulas
        for event in random_events(observer, seed):
            step = observer.run.take(event)
            receivers = [transit.packet.to for transit in step.transmitted if transit.sent]  # of copies, not of signals
            expected_receivers = sorted(event.dests) if isinstance(event, SendEvent) else []
            receives_copy = step.taken and step.message  # it has taken a packet, and that packet has a message
            expected_deliveries = (step.message,) if receives_copy else ()
            if receivers != expected_receivers or step.delivered != expected_deliveries:
                return False
    return True
