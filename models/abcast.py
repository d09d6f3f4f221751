"""ABCAST: K. Birman, T. Joseph, "Reliable communication in the presence of failures", ACM TOCS 5(1):47-76, 1987.

Total order by agreed priorities, without the recovery from failures. The step labels are those of models/pseudocode.md.
*Found*: the original was not read, the form is that of public descriptions of the ISIS algorithm.
"""

from __future__ import annotations

from dataclasses import dataclass
from typing import NamedTuple

from precede.models.interface import Message, Model, Packet, Signal, Step, Steps

PROPOSED, AGREED = "proposed", "agreed"
Priority = tuple[int, int]
"""A number, and the process that proposed it, which breaks ties."""


class Entry(NamedTuple):
    """A message that has arrived and is not delivered. `final`: whether its priority is the agreed one."""

    priority: Priority
    final: bool
    message: Message


class Vote(NamedTuple):
    """A message of this process, the destinations that have yet to propose a priority, and the highest one so far."""

    message: Message
    missing: frozenset[int]
    highest: Priority


class ABCASTState(NamedTuple):
    """Process `j`. P: the highest number proposed here or known as agreed; Q: entries, the lowest priority first."""

    j: int
    P: int = 0
    Q: tuple[Entry, ...] = ()
    votes: frozenset[Vote] = frozenset()


@dataclass(frozen=True)
class ABCAST(Model):
    """Every destination proposes a priority, the sender announces the highest, and all deliver by priority."""

    title = "Birman-Joseph: total order by agreed priorities (ABCAST)"
    source = "K. Birman, T. Joseph, ACM TOCS 5(1):47-76, 1987"
    status = "found"
    assumes = "reliable, asynchronous channels; no process fails"
    size = "nothing; two more packets with a priority for each destination"
    claims = ("TotalOrder", "Agreement", "Delivery")
    direct = False

    def start(self, me: int, processes: int) -> ABCASTState:
        """Nothing is proposed, and the queue is empty."""
        return ABCASTState(me)

    def send(self, state: ABCASTState, message: Message) -> Steps:
        """Send the message, and expect a proposal from every destination."""
        i, P, Q, votes = state
        packets = tuple(Packet(i, d, message, None) for d in sorted(message.dests))  # s1
        return Step(ABCASTState(i, P, Q, votes | {Vote(message, message.dests, (0, 0))}), packets)

    def receive(self, state: ABCASTState, packet: Packet) -> Steps:
        """Queue the message with a priority above all that are known here, and propose that priority."""
        j, P, Q, votes = state
        P = P + 1  # a1
        Q = (*Q, Entry((P, j), False, packet.message))  # a2
        proposal = Signal(j, packet.sender, (PROPOSED, packet.message.number, (P, j)))  # a3
        return Step(ABCASTState(j, P, Q, votes), (proposal,))

    def signal(self, state: ABCASTState, signal: Signal) -> Steps:
        """A proposal reaches the sender, or the agreed priority a destination."""
        kind, number, priority = signal.control
        return (self.proposed if kind == PROPOSED else self.agreed)(state, signal.sender, number, priority)

    def proposed(self, state: ABCASTState, d: int, number: int, priority: Priority) -> Step:
        """Note the proposal of d; after the last one, announce the highest."""
        i, P, Q, votes = state
        old = next((vote for vote in votes if vote.message.number == number), None)
        if old is None:
            return Step(state)
        vote = Vote(old.message, old.missing - {d}, max(old.highest, priority))  # p1
        if vote.missing:
            return Step(ABCASTState(i, P, Q, votes - {old} | {vote}))
        announced = tuple(Signal(i, k, (AGREED, number, vote.highest)) for k in sorted(vote.message.dests))  # p2
        return Step(ABCASTState(i, P, Q, votes - {old}), announced)

    def agreed(self, state: ABCASTState, i: int, number: int, priority: Priority) -> Step:
        """Move the message to its final place, and deliver from the head of the queue what is final."""
        j, P, Q, votes = state
        P = max(P, priority[0])  # d1
        Q = tuple(Entry(priority, True, e.message) if e.message[:2] == (i, number) else e for e in Q)  # d2
        Q = tuple(sorted(Q, key=lambda e: e.priority))  # d3
        ready = next((place for place, e in enumerate(Q) if not e.final), len(Q))
        delivered = tuple(e.message for e in Q[:ready])  # d4
        return Step(ABCASTState(j, P, Q[ready:], votes), delivered=delivered)

    def control_units(self, packet: Packet) -> int:
        """Nothing."""
        return 0

    def control_bytes(self, packet: Packet) -> int:
        """Nothing."""
        return 0

    def signal_units(self, signal: Signal) -> int:
        """One priority."""
        return 1

    def signal_bytes(self, signal: Signal) -> int:
        """The number of the message, and a priority of a counter and a process."""
        return 10
