"""The proof strategy for a direct model whose clock advances at deliveries as well as at sends.

The proof pretends that each delivery is followed by the send of a message to nobody. A message's number then equals the
clock at its send, so the base axioms and templates apply unchanged. The model must not read `message.number`.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Sequence
from functools import lru_cache
from typing import Any

from precede.models import Message, Packet
from precede.proofs.answering import signals_between_questions

from ...history import Past, Sent
from ..lifting import terms as f
from ..lifting.algorithm import CONTROL, DEST, ME, NUMBER, SENDER, STATE, Algorithm
from ..lifting.evaluation import World
from ..lifting.solver import valid
from . import clocks
from .approach import Approach
from .clocks import CLOCK, d, k
from .conditions import Conditions
from .guesses import Fact
from .samples import Samples, sample, world_of
from .search import Search

NOTE = "each delivery counts as one more message of its process, to nobody: so a count of messages is one of events"
_DELIVERED = clocks.AFTER["receive"]
_TICK = f.shifted(_DELIVERED.known(ME), 1)


def counts_events(algorithm: Algorithm) -> bool:
    """Return whether a counter of the state grows in every step, and message numbers serve only as identifiers."""
    for action, sender in ((algorithm.send, ME), (algorithm.receive, SENDER)):
        any_dests = {DEST: f.Symbol("goes to", (f.PROCESS,), f.BOOL)(DEST.axes[2])}
        for term in (action.guard, *(x.value for x in action.cells), *(x.formula for x in action.obligations)):
            others = any(read.args[:2] != (sender, NUMBER) for read in f.applications(term, [DEST]))
            if others or NUMBER in f.expand(term, any_dests).free:
                return False
    with signals_between_questions():
        at_send, at_receipt = (
            {
                x.symbol for x in action.cells if x.symbol.sort == f.INT and x.symbol.takes in ((), (f.PROCESS,))
                if valid(f.substitute(f.lt(x.symbol(*x.symbol.axes), x.value), dict.fromkeys(x.symbol.axes, ME)))
            }
            for action in (algorithm.send, algorithm.receive)
        )  # fmt: skip
    return bool(at_send & at_receipt)


class EventConditions(Conditions):
    """Verification conditions in which a receipt is the delivery followed by the send to nobody."""

    pasts = clocks.AFTER | {"receive": _DELIVERED.after_send(ME, _TICK)}
    at_delivery = (
        clocks.DUE,
        f.forall([d], f.not_(DEST(ME, _TICK, d))),
        f.forall([k], f.eq(CLOCK(ME, _TICK, k), _DELIVERED.known(k))),
    )


def _by_events(message: Message, before: Past) -> Message:
    return message._replace(number=message.number + len(before.delivered_at(message.sender)))


@lru_cache(maxsize=4096)
def _with_ticks(past: Past) -> Past:
    """Number the sends of a past as events, and add the sends to nobody, whose own pasts stay empty."""
    found = [Sent(_by_events(one.message, one.past), _with_ticks(one.past)) for one in past.sent]
    events, sends = Counter([*(one.id[0] for one in found), *(p for _, p in past.delivered)]), {x.id for x in found}
    ticks = {(p, t) for p, count in events.items() for t in range(1, count + 1)} - sends
    return Past(frozenset([*found, *(Sent(Message(p, t, frozenset()), Past()) for p, t in ticks)]))


def world_by_events(
    algorithm: Algorithm, processes: int, state: tuple[int, Any, Past] | None = None,
    copy: tuple[Packet, Past] | None = None,
) -> World:  # fmt: skip
    """Like `build_interpretation` for one state or one copy, but with messages numbered as events."""
    if state is not None:
        holder, owner, world = STATE, state[0], world_of(algorithm, processes, (*state[:2], _with_ticks(state[2])))
    else:
        assert copy is not None
        packet = copy[0]._replace(message=_by_events(copy[0].message, copy[1]))
        holder, owner, world = (
            CONTROL,
            packet.sender,
            world_of(algorithm, processes, copy=(packet, _with_ticks(copy[1]))),
        )
    known, *_, followed = clocks.symbols_of(holder)  # the owner's last event is a send, which follows all others
    world.tables[followed] = {at: count - (at == (owner,)) for at, count in world.tables[known].items()}
    return world


class ByEvents(Approach[Algorithm]):
    """The strategy for a direct model that counts events."""

    def samples(self) -> Samples:
        """Sample random runs."""
        return sample(self.loaded, self.lifted, self.bounds, self.tick, world_by_events)

    def search(self, samples: Samples, hints: Sequence[Fact], effort: int, deadline: float | None) -> Search:
        """Create the search in the base theory of causal pasts."""
        self.notes, conditions = {"message": NOTE}, EventConditions(self.lifted, self.bounds)
        return Search(conditions, self.guesses(samples), hints, self.tick, effort, deadline)

    def worlds(self, **about: Any) -> Sequence[World]:
        """Build the interpretation of a state or a copy, with messages numbered as events."""
        return [world_by_events(self.lifted, self.bounds.processes, **about)]
