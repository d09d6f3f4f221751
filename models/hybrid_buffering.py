"""Hybrid buffering: P. S. Almeida, "Space-Optimal, Computation-Optimal, Topology-Agnostic, Throughput-Scalable Causal
Delivery through Hybrid Buffering", arXiv 2601.11487, 2026; the basic algorithm.

*Reconstructed* from the abstract and a public description. The labels are those of models/pseudocode.md, which also
explains how a finite number of repetitions stands for the endless ones of steps c1 and c2.
"""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import dataclass, replace
from typing import NamedTuple

from precede.models.interface import Message, Packet, Signal, Step, Steps, parameter, reading
from precede.models.permits import ACK, PERMIT, Notice, PermitModel, with_entry

ACK_AGAIN, PERMIT_AGAIN = "ack again", "permit again"
"""Receivers treat these like ACK and PERMIT. The names only show the reader of a trace that a signal is repeated."""


class Header(NamedTuple):
    """predecessor: the number of the sender's previous message to this receiver; needs: a permit will follow."""

    predecessor: int
    needs: bool


class Queued(NamedTuple):
    """An entry of SB. predecessors: pairs (destination, number); after: the next index of P at the send."""

    msg: Message
    predecessors: frozenset[tuple[int, int]]
    after: int


class Unacknowledged(NamedTuple):
    """An entry of U. waiting: the destinations that have not acknowledged; repeated: how often c1 has run for it."""

    msg: Message
    predecessors: frozenset[tuple[int, int]]
    needs: bool
    waiting: frozenset[int]
    repeated: int = 0


class Missing(NamedTuple):
    """An entry of P: the permit for message `t` of process `s`, its running index, and how often c2 has run for it."""

    s: int
    t: int
    place: int
    repeated: int = 0


class Arrived(NamedTuple):
    """An entry of RB."""

    msg: Message
    predecessor: int
    needs: bool


class HBState(NamedTuple):
    """Process `i`. ls, ld: the last number sent to, and delivered from, each process; SB, RB: the send and receive
    buffers; U: transmitted messages; P: missing permits, and `next_index` the index for the next one; early: permits
    (s, t) that came before their message (HB-2b)."""

    i: int
    ls: tuple[int, ...]
    ld: tuple[int, ...]
    SB: tuple[Queued, ...] = ()
    U: tuple[Unacknowledged, ...] = ()
    P: frozenset[Missing] = frozenset()
    next_index: int = 0
    RB: frozenset[Arrived] = frozenset()
    early: frozenset[tuple[int, int]] = frozenset()


@dataclass(frozen=True)
class HybridBuffering(PermitModel):
    """The receiver restores FIFO order; the sender waits for the permits of all that it delivered before the send."""

    title = "Almeida: hybrid buffering"
    source = "P. S. Almeida, arXiv 2601.11487, 2026"
    assumes = "asynchronous channels that may reorder, lose and duplicate packets; unicast"
    size = "a number and a flag; an acknowledgement for each message, and a permit for some"
    claims = ("CausalOrder", "Delivery", "Integrity")

    timer: str = reading(
        "HB-1",
        "does the retransmission timer (c1, c2) run, even where channels are reliable?",
        default="a",
        a="yes",
        b="no: the same as --set retransmission=0",
    )
    early_permit: str = reading(
        "HB-2",
        "what happens to a permit that arrives before its message is delivered?",
        default="a",
        a="it is forgotten",
        b="it is remembered",
    )
    first_number: str = reading(
        "HB-3", "which number has the first message, where 0 stands for 'none yet'?", default="a", a="1", b="0"
    )
    multicast: str = reading(
        "HB-4",
        "when does a multicast get its permit?",
        default="b",
        a="like a unicast: when all destinations have acknowledged all earlier messages",
        b="it always needs one, and gets it when all destinations have also acknowledged the multicast itself",
    )
    retransmission: int = parameter(
        1, "how often c2 repeats an acknowledgement; c1 repeats a message once less; --lose N adds N; 0: no timer"
    )

    def for_losses(self, losses: int) -> HybridBuffering:
        """One more repetition for each packet that may be lost."""
        return replace(self, retransmission=self.retransmission + losses) if self.retransmission > 0 else self

    def start(self, me: int, processes: int) -> HBState:
        """All buffers are empty."""
        return HBState(me, (0,) * processes, (0,) * processes)

    def number(self, message: Message) -> int:
        """The value of the sender's counter ck when it sent the message."""
        return message.number if self.first_number == "a" else message.number - 1

    def awaits_itself(self, message: Message) -> bool:
        """Whether the permit for the message also waits for the message's own acknowledgements."""
        return self.multicast == "b" and len(message.dests) > 1

    def send(self, state: HBState, message: Message) -> Steps:
        """Put the message into SB; the application never waits."""
        SB, ls = state.SB, state.ls
        SB = (*SB, Queued(message, frozenset((d, ls[d - 1]) for d in message.dests), state.next_index))  # h1
        for d in message.dests:
            ls = with_entry(ls, d, self.number(message))  # h1
        step = Step(state := state._replace(SB=SB, ls=ls))
        step = self.flush(state)  # h2
        return step

    def flush(self, state: HBState) -> Step:
        """Transmit messages from the head of SB, up to the first one that misses a permit."""
        SB, U = state.SB, state.U
        packets: tuple[Packet, ...] = ()
        for message, predecessors, after in state.SB:
            blocked = False
            blocked = any(missing.place < after for missing in state.P)  # h3
            if blocked:
                break
            entry = Unacknowledged(message, predecessors, bool(U) or self.awaits_itself(message), message.dests)
            packets += copies(entry)  # h4
            SB, U = SB[1:], (*U, entry)
        return Step(state._replace(SB=SB, U=U), packets)

    def receive(self, state: HBState, packet: Packet) -> Steps:
        """Deliver the sender's messages in their order, and acknowledge each."""
        i, ls, ld, SB, U, P, next_index, RB, early = state
        s, t = packet.sender, self.number(packet.message)
        if t <= ld[s - 1]:  # r1
            return Step(state, (Signal(i, s, Notice(ACK_AGAIN, t)),))
        RB = RB | {Arrived(packet.message, *packet.control)}  # r2
        delivered: tuple[Message, ...] = ()
        while due := [entry for entry in RB if entry.msg.sender == s and entry.predecessor == ld[s - 1]]:
            entry = min(due)
            RB, t = RB - {entry}, self.number(entry.msg)
            ld = with_entry(ld, s, t)  # r3
            if entry.needs and (s, t) not in early:
                P, next_index = P | {Missing(s, t, next_index)}, next_index + 1  # r3
            early, delivered = early - {(s, t)}, (*delivered, entry.msg)
        acks = tuple(Signal(i, s, Notice(ACK, self.number(message))) for message in delivered)
        return Step(HBState(i, ls, ld, SB, U, P, next_index, RB, early), acks, delivered)

    def signal(self, state: HBState, signal: Signal) -> Steps:
        """Take an acknowledgement or a permit."""
        kind, t = signal.control
        take = self.take_ack if kind in (ACK, ACK_AGAIN) else self.take_permit
        return take(state, signal.sender, t)

    def take_ack(self, state: HBState, d: int, t: int) -> Step | None:
        """Process d has delivered message t: send the permits that are now due."""
        U = state.U
        permits: tuple[Signal, ...] = ()
        entry = next((u for u in U if self.number(u.msg) == t), None)
        if entry is None:
            permits += (Signal(state.i, d, Notice(PERMIT_AGAIN, t)),)  # a1
            return Step(state, permits)
        if d not in entry.waiting:
            # A repetition has no effect yet. It stays in transit, in place of all later repetitions.
            return None
        U = tuple(u._replace(waiting=u.waiting - {d}) if u == entry else u for u in U)  # a2
        while U and not U[0].waiting:
            oldest, U = U[0], U[1:]
            due = [oldest.msg] if self.awaits_itself(oldest.msg) else []
            due += [u.msg for u in U[:1] if u.needs and not self.awaits_itself(u.msg)]
            for M in due:
                permits += tuple(Signal(state.i, j, Notice(PERMIT, self.number(M))) for j in sorted(M.dests))  # a3
        return Step(state._replace(U=U), permits)

    def take_permit(self, state: HBState, s: int, t: int) -> Step:
        """Messages that depend on message t of s may now be transmitted."""
        P, early = state.P, state.early
        P = frozenset(missing for missing in P if (missing.s, missing.t) != (s, t))  # p1
        if self.early_permit == "b" and t > state.ld[s - 1]:
            early = early | {(s, t)}
        step = Step(state := state._replace(P=P, early=early))
        step = self.flush(state)  # p2
        return step

    def internal(self, state: HBState) -> Iterator[Step]:
        """The timer repeats the unacknowledged messages, or the acknowledgements for the missing permits."""
        repeats = self.retransmission if self.timer == "a" else 0
        if due := [u for u in state.U if u.waiting and u.repeated < repeats - 1]:
            U = tuple(u._replace(repeated=u.repeated + 1) if u in due else u for u in state.U)
            packets = tuple(packet for u in due for packet in copies(u))
            yield Step(state._replace(U=U), packets, name="transmit unacknowledged messages again")  # c1
        if asked := sorted(missing for missing in state.P if missing.repeated < repeats):
            P = state.P.difference(asked) | {missing._replace(repeated=missing.repeated + 1) for missing in asked}
            acks = tuple(Signal(state.i, missing.s, Notice(ACK_AGAIN, missing.t)) for missing in asked)
            yield Step(state._replace(P=P), acks, name="ask for missing permits again")  # c2

    def control_units(self, packet: Packet) -> int:
        """Two fields: the predecessor and the flag."""
        return 2

    def control_bytes(self, packet: Packet) -> int:
        """4 bytes for the predecessor and 1 for the flag."""
        return 5


def copies(entry: Unacknowledged) -> tuple[Packet, ...]:
    """The packets of a message for the destinations that have not acknowledged it."""
    return tuple(
        Packet(entry.msg.sender, d, entry.msg, Header(predecessor, entry.needs))
        for d, predecessor in sorted(entry.predecessors)
        if d in entry.waiting
    )
