"""The proof strategy for a direct model whose clock advances at deliveries as well as at sends.

The proof pretends that each delivery is followed by the send of a message to nobody. A message's number then equals the
clock at its send, so the base axioms and templates apply unchanged. The model must not read `message.number`. A direct
model has no buffers, relays or control messages. ME takes the step; a copy is a message to one destination.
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
from ...trusted.symexec.algorithm import CONTROL, DEST, ME, NUMBER, SENDER, STATE, SymbolicAlgorithm
from . import axioms
from .axioms import CLOCK, d, k
from .candidates import Conjunct
from .conditions import DirectConditions
from .houdini import InvariantSearch
from .sampling import Samples, build_interpretation, sample_direct
from .strategy import Strategy

NOTE = "each delivery counts as one more message of its process, to nobody: so a count of messages is one of events"
_PAST_AFTER_DELIVERY = axioms.PAST_AFTER["receive"]
_NEXT_NUMBER = smt.plus(_PAST_AFTER_DELIVERY.known(ME), 1)


def counts_events(algorithm: SymbolicAlgorithm) -> bool:
    """Return whether a counter of the state grows in every step, and message numbers serve only as identifiers."""
    for action, sender in ((algorithm.send, ME), (algorithm.receive, SENDER)):
        # NUMBER may occur only to ask where this message goes. Replacing those questions must make it disappear.
        *_, destination = DEST.axes
        any_dests = {DEST: smt.Symbol("goes to", (smt.PROCESS,), smt.BOOL)(destination)}
        for term in (action.guard, *(x.value for x in action.cells), *(x.formula for x in action.obligations)):
            reads_other_message = any(read.args[:2] != (sender, NUMBER) for read in smt.find_applications(term, [DEST]))
            if reads_other_message or NUMBER in smt.expand(term, any_dests).free:
                return False
    with defer_signals():
        # The counters, or own items of vectors, that the step provably increases.
        grown_by_send, grown_by_receipt = (
            {
                x.symbol for x in action.cells if x.symbol.sort == smt.INT and x.symbol.takes in ((), (smt.PROCESS,))
                if is_valid(smt.substitute(smt.lt(x.symbol(*x.symbol.axes), x.value), dict.fromkeys(x.symbol.axes, ME)))
            }
            for action in (algorithm.send, algorithm.receive)
        )  # fmt: skip
    return bool(grown_by_send & grown_by_receipt)


class EventConditions(DirectConditions):
    """Verification conditions in which a receipt is the delivery followed by the send to nobody."""

    pasts = axioms.PAST_AFTER | {"receive": _PAST_AFTER_DELIVERY.after_send(ME, _NEXT_NUMBER)}
    at_delivery = (
        axioms.DELIVERABLE,
        smt.forall([d], smt.not_(DEST(ME, _NEXT_NUMBER, d))),
        smt.forall([k], smt.eq(CLOCK(ME, _NEXT_NUMBER, k), _PAST_AFTER_DELIVERY.known(k))),
    )


def _renumber_message(message: Message, before: Past) -> Message:
    """Number a message by its position among all sends and deliveries of its sender."""
    return message._replace(number=message.number + len(before.delivered_at(message.sender)))


@lru_cache(maxsize=4096)
def _renumber_past(past: Past) -> Past:
    """Number the sends of a past as events, and add the sends to nobody, whose own pasts stay empty."""
    renumbered = [Sent(_renumber_message(one.message, one.past), _renumber_past(one.past)) for one in past.sent]
    events = Counter([*(one.message.sender for one in renumbered), *(p for _, p in past.delivered)])
    sends = {x.id for x in renumbered}
    deliveries = {(p, t) for p, count in events.items() for t in range(1, count + 1)} - sends
    return Past(frozenset([*renumbered, *(Sent(Message(p, t, frozenset()), Past()) for p, t in deliveries)]))


def interpret_with_events(
    algorithm: SymbolicAlgorithm, processes: int, state: tuple[int, Any, Past] | None = None,
    copy: tuple[Packet, Past] | None = None,
) -> Interpretation:  # fmt: skip
    """Like `build_interpretation` for one state or one copy, but with messages numbered as events."""
    if state is not None:
        holder, (owner, value, past) = STATE, state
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
        self.notes, conditions = {"message": NOTE}, EventConditions(self.encoding, self.bounds)
        return InvariantSearch(conditions, self.create_generators(samples), hints, self.on_progress, effort, deadline)

    def build_interpretations(self, **subject: Any) -> Sequence[Interpretation]:
        """Build the interpretation of a state or a copy, with messages numbered as events."""
        return [interpret_with_events(self.encoding, self.bounds.processes, **subject)]
