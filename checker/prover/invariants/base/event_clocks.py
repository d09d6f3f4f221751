"""The proof strategy for a direct model whose clock advances at deliveries as well as at sends.

Its theory (trusted/theories/base/event_clocks.py) pretends that each delivery is followed by the send of a message to
nobody, so that the clock again counts messages. This module renumbers the sampled runs in the same way: if a process
sends, delivers and sends again, its messages 1 and 2 become 1 and 3, with a message 2 to nobody. The usual templates
then apply unchanged.

Terms:

- A *direct* model has no buffers, relays or control messages: it delivers each packet as it receives it.
- A *copy* is a message on its way to one destination.
- An *interpretation* is a sampled state as tables of values, on which formulas can be evaluated.
- A `Sent` is a message with the causal past of its send.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Sequence
from functools import lru_cache
from typing import Any

from precede.checker.core.causal_past import Past, Sent
from precede.models import Message, Packet
from precede.proofs.framework.solver import defer_signals
from ...trusted.smt import terms as smt
from ...trusted.smt.evaluation import Interpretation
from ...trusted.smt.solver import is_valid
from ...trusted.symexec.translation.algorithm import Action, SymbolicAlgorithm
from ...trusted.symexec.translation.model_interface import CONTROL, ME, STATE
from ...trusted.theories.base import axioms
from ...trusted.theories.base.event_clocks import EventConditions, ignores_message_numbers
from ...trusted.theories.theory import Conjunct
from .houdini import InvariantSearch
from .interpretations import build_interpretation
from .sampling import Samples, sample_direct
from .strategy import Strategy

NOTE = "each delivery counts as one more message of its process, to nobody: so a count of messages is one of events"


def _renumber_message(message: Message, before: Past) -> Message:
    """Number a message by its position among all sends and deliveries of its sender."""
    return message._replace(number=message.number + len(before.delivered_at(message.sender)))


@lru_cache(maxsize=4096)
def _renumber_past(past: Past) -> Past:
    """Number the sends of a past as events, and add the sends to nobody, whose own pasts stay empty."""
    renumbered = [Sent(_renumber_message(send.message, send.past), _renumber_past(send.past)) for send in past.sent]
    events = Counter([*(one.message.sender for one in renumbered), *(p for _, p in past.delivered)])
    sends = {x.id for x in renumbered}
    deliveries = {(p, t) for p, count in events.items() for t in range(1, count + 1)} - sends
    return Past(frozenset([*renumbered, *(Sent(Message(p, t, frozenset()), Past()) for p, t in deliveries)]))


def interpret_with_events(
    algorithm: SymbolicAlgorithm,
    processes: int,
    state: tuple[int, Any, Past] | None = None,
    copy: tuple[Packet, Past] | None = None,
) -> Interpretation:
    """Like `build_interpretation` for one state or one copy, but with messages numbered as events."""
    if state is not None:
        holder = STATE
        owner, value, past = state
        result = build_interpretation(algorithm, processes, (owner, value, _renumber_past(past)))
    else:
        assert copy is not None
        packet, past = copy
        holder, owner = CONTROL, packet.sender
        packet = packet._replace(message=_renumber_message(packet.message, past))
        result = build_interpretation(algorithm, processes, copy=(packet, _renumber_past(past)))
    known, *_, followed = axioms.past_symbols(holder)  # the owner's last event is a send, which follows all others
    counts = result.tables[known].items()
    result.tables[followed] = {(p,): count - 1 if p == owner else count for (p,), count in counts}
    return result


class EventClockStrategy(Strategy[SymbolicAlgorithm]):
    """The strategy for a direct model that counts events."""

    def sample_runs(self) -> Samples:
        """Sample random runs."""
        return sample_direct(self.loaded, self.encoding, self.bounds, self.on_progress, interpret_with_events)

    def create_search(
        self, samples: Samples, hints: Sequence[Conjunct], effort: int, deadline: float | None
    ) -> InvariantSearch:
        """Create the search in the base theory of causal pasts."""
        self.notes = {"message": NOTE}
        conditions = EventConditions(self.encoding, self.bounds)
        return InvariantSearch(conditions, self.create_generators(samples), hints, self.on_progress, effort, deadline)

    def build_interpretations(self, **subject: Any) -> Sequence[Interpretation]:
        """Build the interpretation of a state or a copy, with messages numbered as events."""
        return [interpret_with_events(self.encoding, self.bounds.processes, **subject)]


def counts_events(algorithm: SymbolicAlgorithm) -> bool:
    """Return whether the model does not read message numbers, and a counter of its state grows in every step."""
    if not ignores_message_numbers(algorithm):
        return False
    with defer_signals():
        return not _growing_counters(algorithm.send).isdisjoint(_growing_counters(algorithm.receive))


def _growing_counters(action: Action) -> set[smt.Symbol]:
    """Return the counters that the step provably increases. For a vector, the process's own item counts."""
    found = set()
    for cell in action.cells:
        counter = cell.symbol
        if counter.sort == smt.INT and counter.takes in ((), (smt.PROCESS,)):
            grows = smt.lt(counter(*counter.axes), cell.value)
            if is_valid(smt.substitute(grows, dict.fromkeys(counter.axes, ME))):
                found.add(counter)
    return found
