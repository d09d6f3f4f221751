"""Isolated buffers: Patel, Kshemkalyani, "Byzantine-Tolerant Causal Unicast with Constant Message Space Overhead",
arXiv 2610.07368, 2026, Algorithm 2.

Here senders wait, and receivers deliver and acknowledge at once, so a message carries only a flag. The flag is set if
earlier messages of the sender to other destinations are not yet acknowledged. When they all are, the sender follows the
message with a *permit*. Until that arrives, the receiver holds back its own later messages to third processes, because
they could overtake those earlier ones. To *flush* is to transmit what need no longer be held back.

For each destination d, a sender has a queue U[d] of unacknowledged messages, and a queue Q[d] of messages whose permit
it still owes. If a queue is full, its oldest entry is *evicted*: it is sent or permitted without waiting. This is meant
to keep a faulty process from blocking the others, at the price of causal order. The model keeps all U[d] in one
sequence U, oldest first, and all Q[d] in one sequence Q.

It is reconstructed from a public program and a public summary. The comments i1 to i11 label the steps of the
pseudo-code in models/pseudocode.md. The *readings* IB-1 to IB-3 are variants that the user can select.
"""

from __future__ import annotations

from dataclasses import dataclass
from typing import NamedTuple, cast

from precede.models.interface import Message, Packet, Signal, Step, Steps, reading
from precede.models.permits import ACK, PERMIT, Notice, PermitModel, with_entry

FAULTY = 1
"""The process that misbehaves under readings IB-3b and IB-3c."""
CAPACITY = {"a": None, "b": 1, "c": 2}
"""The most entries of each U[d] and Q[d], by reading IB-2."""


class Header(NamedTuple):
    """needs: a permit will follow this message."""

    needs: bool


class Entry(NamedTuple):
    """A message `msg` to process `d`, in U or Q.

    - `needs`: a permit will follow it.
    - `dv`: the sender's `ld` at the send. It is held back until these messages are permitted, except those from d.
    - `lm`: the sender's `ls` at the send. Its permit waits until these messages have left U, except those to d.
    - `gone`: it has been transmitted.
    """

    msg: Message
    d: int
    needs: bool
    dv: tuple[int, ...]
    lm: tuple[int, ...]
    gone: bool = False


class IBState(NamedTuple):
    """The state of process `i`. In the three vectors, position p - 1 is about process p.

    - `ls`: the number of the last message sent to p.
    - `ld`: the number of the last message delivered from p.
    - `lp`: the number of the last message from p that has got its permit, or needs none.
    - `U`: the messages that are not acknowledged, whether transmitted or not.
    - `Q`: the messages that have left U, and whose permit is not sent.
    - `withheld`: the messages that the faulty process has acknowledged but not delivered (reading IB-3c).
    """

    i: int
    ls: tuple[int, ...]
    ld: tuple[int, ...]
    lp: tuple[int, ...]
    U: tuple[Entry, ...] = ()
    Q: tuple[Entry, ...] = ()
    withheld: tuple[Message, ...] = ()


@dataclass(frozen=True)
class IsolatedBuffers(PermitModel):
    """Permits with separate queues for each destination; a full queue gives up order instead of waiting."""

    title = "Patel-Kshemkalyani: isolated buffers"
    source = "Patel, Kshemkalyani, arXiv 2610.07368, 2026"
    assumes = "reliable FIFO channels; unicast"
    channel = "fifo"
    size = "a flag; an acknowledgement for each message, and a permit for some"

    flushes: str = reading(
        "IB-1", "does a process also flush after it receives a message (i6)?", default="b", a="no", b="yes"
    )
    capacity: str = reading(
        "IB-2", "how many entries fit into each U[d] and Q[d]?", default="a", a="any number", b="one", c="two"
    )
    fault: str = reading(
        "IB-3",
        "does process 1 misbehave?",
        default="a",
        a="no",
        b="it never acknowledges",
        c="it acknowledges messages that it has not delivered, and delivers them when it likes",
    )

    def start(self, me: int, processes: int) -> IBState:
        """All queues are empty."""
        zeros = (0,) * processes
        return IBState(me, zeros, zeros, zeros)

    def send(self, state: IBState, message: Message) -> Steps:
        """Put a unicast into U; the application never waits. Multicasts are not defined, and are not sent."""
        if len(message.dests) > 1:
            return None
        (d,) = message.dests
        step, needs = Step(state), False
        if oldest := self.oldest_if_full(state.U, d):
            step = self.evict(state, oldest)  # i1
        state = cast(IBState, step.state)
        U, ls = state.U, state.ls
        needs |= any(entry.d != d for entry in U)  # i2
        U, ls = (*U, Entry(message, d, needs, state.ld, ls)), with_entry(ls, d, message.number)  # i3
        step = step._replace(state=state._replace(U=U, ls=ls))
        step = self.flush(step)  # i4
        return self.send_permits(step)

    def flush(self, step: Step) -> Step:
        """Continue `step`: transmit each queue U[d] up to the first message that misses a permit."""
        state, packets = cast(IBState, step.state), step.packets
        U: list[Entry] = []
        blocked: set[int] = set()
        for entry in state.U:
            if not entry.gone and entry.d not in blocked:
                if any(t > state.lp[j - 1] for j, t in enumerate(entry.dv, 1) if j != entry.d):
                    blocked |= {entry.d}  # i5
                if entry.d not in blocked:
                    packets, entry = (*packets, packet_of(entry)), entry._replace(gone=True)
            U.append(entry)
        return Step(state._replace(U=tuple(U)), packets, step.delivered)

    def receive(self, state: IBState, packet: Packet) -> Steps:
        """Deliver and acknowledge at once."""
        s, M = packet.sender, packet.message
        ld, lp, t = state.ld, state.lp, M.number
        if t <= ld[s - 1]:  # i11
            return Step(state)
        ld, lp = with_entry(ld, s, t), lp if packet.control.needs else with_entry(lp, s, t)  # i6
        state = state._replace(ld=ld, lp=lp)
        step = Step(state, (Signal(state.i, s, Notice(ACK, t)),), (M,))
        if state.i == FAULTY and self.fault == "b":
            step = step._replace(packets=())
        if state.i == FAULTY and self.fault == "c":
            step = Step(state._replace(withheld=(*state.withheld, M)), step.packets)
        return self.flush(step) if self.flushes == "b" else step

    def internal(self, state: IBState) -> Steps:
        """IB-3c: the faulty process delivers the oldest message that it has withheld."""
        rest = state._replace(withheld=state.withheld[1:])
        return [Step(rest, (), (M,), name=f"deliver {M.sender}.{M.number} late") for M in state.withheld[:1]]

    def signal(self, state: IBState, signal: Signal) -> Steps:
        """Take an acknowledgement or a permit."""
        s, (kind, t) = signal.sender, signal.control
        step = Step(state)
        if kind == ACK:
            for entry in state.U:
                if entry.d == s and entry.msg.number <= t:
                    step = self.move_to_Q(step, entry)  # i7
            return self.send_permits(step)
        if state.lp[s - 1] < t <= state.ld[s - 1]:
            step = self.flush(Step(state._replace(lp=with_entry(state.lp, s, t))))  # i9
        return step

    def send_permits(self, step: Step) -> Step:
        """Continue `step`: permit each message of Q whose predecessors to other destinations have all left U.

        `lm` only grows along Q[d], so these messages are at the front of their queues.
        """
        state, packets = cast(IBState, step.state), step.packets
        due = [q for q in state.Q if all(u.msg.number > q.lm[u.d - 1] for u in state.U if u.d != q.d)]
        packets += tuple(map(permit_of, due))  # i8
        return Step(state._replace(Q=tuple(q for q in state.Q if q not in due)), packets)

    def oldest_if_full(self, queues: tuple[Entry, ...], d: int) -> Entry | None:
        """The oldest entry for destination d, if its queue is full."""
        queue = [entry for entry in queues if entry.d == d]
        return queue[0] if len(queue) == CAPACITY[self.capacity] else None

    def evict(self, state: IBState, entry: Entry) -> Step:
        """Take an entry out of U without its acknowledgement, and transmit it without its permits."""
        packets: tuple[Packet, ...] = ()
        if not entry.gone:
            packets += (packet_of(entry),)  # i10
        return self.move_to_Q(Step(state, packets), entry)

    def move_to_Q(self, step: Step, entry: Entry) -> Step:
        """Continue `step`: the entry leaves U, and joins Q if it needs a permit."""
        state, packets = cast(IBState, step.state), step.packets
        Q = state.Q
        if entry.needs:
            if oldest := self.oldest_if_full(Q, entry.d):
                packets += (permit_of(oldest),)  # i10
            Q = (*(q for q in Q if q != oldest), entry._replace(gone=True))
        return Step(state._replace(U=tuple(u for u in state.U if u != entry), Q=Q), packets)

    def control_units(self, packet: Packet) -> int:
        """One field: the flag."""
        return 1

    def control_bytes(self, packet: Packet) -> int:
        """1 byte for the flag."""
        return 1


def packet_of(entry: Entry) -> Packet:
    """The packet that carries the entry's message."""
    return Packet(entry.msg.sender, entry.d, entry.msg, Header(entry.needs))


def permit_of(entry: Entry) -> Signal:
    """The permit for the entry's message."""
    return Signal(entry.msg.sender, entry.d, Notice(PERMIT, entry.msg.number))
