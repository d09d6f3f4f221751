"""The proof strategy with ghost counters, for models whose signals wait, carry vectors or pass a token.

Signals are control messages. Ghost counters exist only in the proof, and count packets and messages globally.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator, Sequence
from dataclasses import replace

from precede.proofs.answering import signals_between_questions

from ...bounds import Bounds
from ...loading import LoadedModel
from ...question import Question
from ...result import SendEvent
from ..lifting.algorithm import defines
from ..lifting.prompt import lift_prompt
from ..lifting.protocol import SIGNAL, Protocol
from ..lifting.shape_types import has_groups
from ..lifting.solver import valid
from ..lifting.values import Outside
from .approach import Approach
from .guesses import Fact
from .meanings import slots
from .moment_conditions import TURNS, MomentConditions
from .moment_guesses import MomentGuesses
from .moment_samples import Counted, sample_moments
from .network_samples import COMPARED, Observed, levels, random_events
from .samples import Samples, sized_bounds
from .search import Search

RETURNS = "the model's recursion or `while` loop ends in every call"
NOTES = {"packet": 'a "packet" is a copy or a signal; its past is that of its sender, with its own message'}


class _Search(Search):
    templates: MomentGuesses

    def candidates(self) -> list[Fact]:
        return [*self.templates.strongest({fact.formula for fact in self.lost}), *super().candidates()]


class MomentProof(Approach[Protocol]):
    """Samples runs, searches for an invariant, and checks it again, in the ghost-counter theory."""

    def __init__(self, question: Question, conditions: MomentConditions, tick: Callable[[str], None]) -> None:
        super().__init__(question, conditions.protocol, tick)
        self.conditions, self.notes = conditions, NOTES
        self.lemmas = [RETURNS] * any(handler.name in TURNS for handler in self.lifted.handlers)

    def is_local(self, fact: Fact) -> bool:
        """Return False: the causal pasts that `check` computes do not count signals."""
        return False

    def samples(self) -> Samples:
        """Sample random runs. Raises Unsupported if the formulas disagree with the Python model."""
        return sample_moments(self.loaded, self.conditions, self.bounds, self.tick)

    def search(self, samples: Samples, hints: Sequence[Fact], effort: int, deadline: float | None) -> Search:
        """Create the search among the templates that hold in the samples."""
        guesses = MomentGuesses(self.conditions, samples.worlds, self.tick)
        search = _Search(self.conditions, [], hints, self.tick, effort, deadline)
        search.templates = guesses
        return search

    def judged(self, facts: Sequence[Fact], sends: int) -> Iterator[bool]:
        """Yield whether the conjuncts hold after a shortest run to each global state within `sends` sends."""
        start = Counted(self.loaded, self.conditions, replace(self.bounds, sends=sends, sends_per_process=None))
        for one in (one for level in levels(start, self.tick) for one in level):
            self.tick("judging the invariant")
            worlds = one.samples(one.run.processes, one.transmitted)  # older packets were checked when they left
            yield all(world.value(fact.formula) for holder, world in worlds for fact in facts if fact.holder == holder)


def moment_proof(question: Question, tick: Callable[[str], None]) -> MomentProof | Outside | None:
    """Return the strategy; None if it does not apply or adds nothing; an Unsupported if translation fails."""
    loaded, model, bounds = question.calls.loaded, question.calls.model, question.bounds
    if model.direct or defines(model, "joint") or bounds.channel == "rendezvous" or not defines(model, SIGNAL):
        return None
    if not _seems_prompt(loaded, bounds):
        return None
    with signals_between_questions():
        try:
            protocol = lift_prompt(model, bounds.dests)
        except Outside as error:
            return error
        if protocol.relays or has_groups(protocol.state, protocol.control, *protocol.signals):
            return None
        conditions = MomentConditions(protocol, bounds)
        carried = [slot.symbol for shape in protocol.signals for slot in slots(shape, SIGNAL, SIGNAL)]
        waits = any(handler.name == SIGNAL and not valid(handler.enabled) for handler in protocol.handlers)
    proof = MomentProof(question, conditions, tick)
    return proof if proof.lemmas or any(symbol.takes or waits or conditions.token for symbol in carried) else None


def _seems_prompt(loaded: LoadedModel, bounds: Bounds) -> bool:
    """Test on a few random runs whether all copies leave in their send and are delivered on receipt."""
    for seed, larger in enumerate(sized_bounds(bounds, COMPARED[:4])):
        observed = Observed(loaded, Protocol(), larger)
        for event in random_events(observed, seed):
            taken = observed.run.take(event)
            dests = sorted(event.dests) if isinstance(event, SendEvent) else []
            delivered = (taken.message,) if taken.taken and taken.message else ()
            if ([one.packet.to for one in taken.transmitted if one.sent], taken.delivered) != (dests, delivered):
                return False
    return True
