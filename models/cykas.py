"""Cykas: Y. Tong, N. Liittschwager, L. Kuper, "Can you keep a secret? A new protocol for sender-side enforcement of
causal message delivery", arXiv 2603.14690, 2026.

*Reconstructed* from the abstract and public descriptions. The labels are those of models/pseudocode.md. The signal that
ends a secret is called a permit here. Multicasts are our extension, by the rule of reading HB-4b.
"""

from __future__ import annotations

from dataclasses import dataclass
from typing import NamedTuple

from precede.models.interface import Message, Packet, Signal, Step, Steps, reading
from precede.models.permits import ACK, PERMIT, Notice, PermitModel, with_entry


class Header(NamedTuple):
    """predecessor: the number of the sender's previous message to this receiver (CY-1b; otherwise 0); eager: the
    receiver must keep this message secret."""

    predecessor: int
    eager: bool


class CykasState(NamedTuple):
    """Process `i`. ls, ld: the last number sent to, and delivered from, each process (CY-1b); SB: messages that wait
    to be transmitted (CY-4b); U: unacknowledged copies (number, destination); E: eager messages whose permits are not
    sent; secrets: eager messages (sender, number) delivered here and not yet permitted; early: permits that came before
    their message."""

    i: int
    ls: tuple[int, ...]
    ld: tuple[int, ...]
    SB: tuple[Message, ...] = ()
    U: frozenset[tuple[int, int]] = frozenset()
    E: tuple[Message, ...] = ()
    secrets: frozenset[tuple[int, int]] = frozenset()
    early: frozenset[tuple[int, int]] = frozenset()


@dataclass(frozen=True)
class Cykas(PermitModel):
    """A message may go before earlier ones are acknowledged; its receiver then transmits no message until they are."""

    title = "Cykas: eager messages that the receiver keeps secret"
    source = "Y. Tong, N. Liittschwager, L. Kuper, arXiv 2603.14690, 2026"
    assumes = "reliable, asynchronous channels; unicast"
    size = "a flag, and a number under CY-1b; an acknowledgement for each message, and a permit for each eager one"

    fifo: str = reading(
        "CY-1",
        "what keeps the messages from one process to another in order?",
        default="b",
        a="the channel",
        b="sequence numbers",
        c="the sender waits until its last message to that process is acknowledged",
    )
    released: str = reading(
        "CY-2",
        "which acknowledgements end the secret of an eager message?",
        default="b",
        a="that of the one message before it",
        b="those of all messages before it",
        c="those of all messages before it, and its own",
    )
    early_permit: str = reading(
        "CY-3",
        "what happens when the end of a secret overtakes its message?",
        default="b",
        a="it is forgotten",
        b="it is remembered for that message",
        c="secrets are only counted: the process may send while it has at least as many permits as eager messages",
    )
    waits: str = reading(
        "CY-4",
        "what waits during a secret, and so what does 'every message sent is delivered' promise?",
        default="a",
        a="the application: a message counts as sent only when it is transmitted",
        b="the message, in a queue: it counts as sent as soon as the application wants to send it",
    )

    def start(self, me: int, processes: int) -> CykasState:
        """The process keeps no secret."""
        return CykasState(me, (0,) * processes, (0,) * processes)

    def may_transmit(self, state: CykasState, message: Message) -> bool:
        """Whether the process keeps no secret and, under CY-1c, the destinations have acknowledged everything."""
        free = self.fifo != "c" or not any(d in message.dests for _, d in state.U)
        free &= len(state.secrets) <= (len(state.early) if self.early_permit == "c" else 0)  # e1
        return free

    def send(self, state: CykasState, message: Message) -> Steps:
        """Transmit the message, unless the process keeps a secret."""
        if self.waits == "a" and not self.may_transmit(state, message):
            return None
        return self.flush(state._replace(SB=(*state.SB, message)))

    def flush(self, state: CykasState) -> Step:
        """Transmit messages from the head of SB as far as allowed, then send the permits that are due."""
        packets: tuple[Packet | Signal, ...] = ()
        while state.SB and self.may_transmit(state, M := state.SB[0]):
            eager, ls = len(M.dests) > 1, state.ls
            eager |= bool(state.U)  # e2
            for d in sorted(M.dests):
                packets += (Packet(state.i, d, M, Header(ls[d - 1], eager)),)
                if self.fifo == "b":
                    ls = with_entry(ls, d, M.number)
            U = state.U | {(M.number, d) for d in M.dests}
            state = state._replace(ls=ls, SB=state.SB[1:], U=U, E=(*state.E, M) if eager else state.E)
        over = [M for M in state.E if not any(self.awaits(M, t) for t, _ in state.U)]
        for M in over:
            packets += tuple(Signal(state.i, d, Notice(PERMIT, M.number)) for d in sorted(M.dests))  # e4
        return Step(state._replace(E=tuple(M for M in state.E if M not in over)), packets)

    def awaits(self, eager: Message, t: int) -> bool:
        """Whether the permit for an eager message waits for the acknowledgements of the sender's message t."""
        if t == eager.number:
            return self.released == "c" or len(eager.dests) > 1
        return t == eager.number - 1 if self.released == "a" else t < eager.number

    def receive(self, state: CykasState, packet: Packet) -> Steps:
        """Deliver and acknowledge; an eager message becomes a secret."""
        s, t, (predecessor, eager) = packet.sender, packet.message.number, packet.control
        ld, secrets = state.ld, state.secrets
        if predecessor != ld[s - 1]:  # e5
            return None
        if self.fifo == "b":
            ld = with_entry(ld, s, t)
        if eager and (s, t) not in state.early:
            secrets = secrets | {(s, t)}  # e3
        state = state._replace(ld=ld, secrets=secrets, early=state.early - {(s, t)})
        return Step(state, (Signal(state.i, s, Notice(ACK, t)),), (packet.message,))

    def signal(self, state: CykasState, signal: Signal) -> Steps:
        """Take an acknowledgement or a permit."""
        s, (kind, t) = signal.sender, signal.control
        U, secrets, early = state.U, state.secrets, state.early
        if kind == ACK:
            U = U - {(t, s)}
        elif (s, t) in secrets:
            secrets = secrets - {(s, t)}  # e6
        elif self.early_permit != "a":
            early = early | {(s, t)}
        return self.flush(state._replace(U=U, secrets=secrets, early=early))

    def control_units(self, packet: Packet) -> int:
        """Fields: the flag, and under CY-1b the predecessor."""
        return 2 if self.fifo == "b" else 1

    def control_bytes(self, packet: Packet) -> int:
        """1 byte for the flag, and under CY-1b 4 for the predecessor."""
        return 5 if self.fifo == "b" else 1
