"""Models with deep bugs for tests of the directed search. Each bug needs four or more sends in a certain order."""

from __future__ import annotations

from dataclasses import dataclass
from typing import Any

from precede.models import Message, Packet
from precede.models.oracle import History, Oracle, OracleState
from precede.models.rst import RST

Predecessors = dict[Any, frozenset[Any]]
"""Maps the id of each message in a causal past to the messages that precede it."""


@dataclass(frozen=True)
class Capped(RST):
    """Counts at most three messages of a channel as sent: the fourth may be overtaken."""

    def send(self, state: Any, message: Message) -> Any:
        step: Any = super().send(state, message)
        capped = tuple(tuple(min(x, 3) for x in row) for row in step.state.SENT)
        return step._replace(state=step.state._replace(SENT=capped))


class Careless(Oracle):
    """Base class: waits only for the messages that `looked_at` selects."""

    def looked_at(self, to_me: list[Any], sender: int, sent: Predecessors) -> list[Any]:
        """Return the messages to wait for, among those addressed here that precede the one of `sender`."""
        return to_me

    def receive(self, state: Any, packet: Packet) -> Any:
        j, past = state
        sent = {m[:2]: before for m, before in packet.control.sent}
        to_me = sorted(m[:2] for m, _ in packet.control.sent if j in m.dests)
        if any((id, j) not in past.delivered for id in self.looked_at(to_me, packet.sender, sent)):
            return None
        overlooked = History(delivered=frozenset((id, j) for id in to_me))
        return super().receive(OracleState(j, past.joined(overlooked)), packet)


class Hasty(Careless):
    """Waits only for the three messages with the smallest ids."""

    def looked_at(self, to_me: list[Any], sender: int, sent: Predecessors) -> list[Any]:
        return to_me[:3]


class Tired(Careless):
    """Does not wait for a message if news of it may have passed through three or more other processes."""

    def looked_at(self, to_me: list[Any], sender: int, sent: Predecessors) -> list[Any]:
        return [id for id in to_me if count_hops(id, frozenset({id[0]}), sender, sent) < 4]


def count_hops(id: Any, senders: frozenset[int], last: int, sent: Predecessors) -> int:
    """Return the largest number of distinct senders on a causal chain from `id` to a message of `last`."""
    later = [other for other, before in sent.items() if id in before and other[0] not in senders]
    return max((count_hops(other, senders | {other[0]}, last, sent) for other in later), default=len(senders | {last}))
