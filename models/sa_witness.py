"""The algorithm SA (Sanchez and Alvarez), with a record of its history that only the checker reads.

In SA, each process keeps a matrix M, and each packet carries a copy Mm of it. Entry [k - 1][d - 1] = x says that d must
deliver x messages of k first. When M has too many non-zero entries, SA sends an *extra message* (a `Signal`, in
contrast to a *user message*), which takes over a column of M and waits at its destination for what that column asks.

Counts alone cannot answer three questions about SA, which have these ids in `precede claims`:

- SA-10: which message does a count stand for? That turns M into *facts*, "d must still get this message".
- SA-12b: is delivery in causal order even if extra messages count for happens-before? The paper does not count them.
- SA-18: how long are the chains of extra messages that wait for each other?

So here every state, packet and extra message also has the record that answers them. SA's steps do not change.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from dataclasses import dataclass
from typing import Any, NamedTuple

from precede.models.buffered import listed
from precede.models.interface import Fact, Message, Packet, Signal, Step, Steps
from precede.models.sa import SA, SAState
from precede.models.sa_matrix import Matrix, Vector, column

Messages = frozenset[Message]
Count = tuple[int, int, int, tuple[int, int] | int]
"""(k, d, x, id): the x-th message from k to d. An extra message has no id; in its place stands the length of the
longest chain of extra messages to d that starts with it, in which each waits for the next."""


class Recorded(NamedTuple):
    """The state of one process. "Before" is happens-before over user and extra messages.

    - `sa`: its state in SA.
    - `counted`: the messages that the counts in its matrix may stand for.
    - `known`: the user messages that were sent before now.
    - `delivered`: the user messages delivered here.
    - `overtaken`: the pairs (first, second) of messages to it where first was sent before second, but second was
      delivered while first was still missing.
    """

    sa: SAState
    counted: frozenset[Count] = frozenset()
    known: Messages = frozenset()
    delivered: Messages = frozenset()
    overtaken: frozenset[tuple[Message, Message]] = frozenset()


class Carried(NamedTuple):
    """What a packet or an extra message carries: SA's own `control`, and the sender's `counted` and `known`."""

    control: Any
    counted: frozenset[Count]
    known: Messages


@dataclass(frozen=True)
class SAWitness(SA):
    """SA, with what its matrix asserts, and with happens-before from an extra message to its delivery."""

    title = "Sanchez-Alvarez, with a record of what was sent before"
    claims = ("CausalOrder", "Delivery")

    def start(self, me: int, processes: int) -> Any:
        """Nothing has happened."""
        return Recorded(super().start(me, processes))  # type: ignore[arg-type]

    def send(self, state: Any, message: Message) -> Steps:
        """The send of SA."""
        return [self.transmitting(step, state, message) for step in listed(super().send(state.sa, message))]

    def receive(self, state: Any, packet: Packet) -> Steps:
        """The delivery of a user message."""
        message, (Mm, counted, known) = packet.message, packet.control
        steps = super().receive(state.sa, packet._replace(control=Mm))
        wrong = {(first, message) for first in known - state.delivered if packet.to in first.dests}
        after = Recorded(
            state.sa,
            state.counted | counted | set(copies(packet.sender, message, Mm)),
            state.known | known | {message},
            state.delivered | {message},
            state.overtaken | wrong,
        )
        return [self.transmitting(step, after) for step in listed(steps)]

    def signal(self, state: Any, signal: Signal) -> Steps:
        """The delivery of an extra message."""
        steps = super().signal(state.sa, signal._replace(control=signal.control.control))
        after = state._replace(known=state.known | signal.control.known)
        return [self.transmitting(step, after) for step in listed(steps)]

    def transmitting(self, step: Step, state: Recorded, message: Message | None = None) -> Step:
        """A step of SA, which may send `message`, with the record updated for the packets of that step."""
        counted, known, sent = state.counted, state.known, []
        for t in step.packets:
            sent.append(t._replace(control=Carried(t.control, counted, known)))
            if isinstance(t, Signal):
                asked = carried_column(t.control, t.to)
                counted |= {(t.sender, t.to, asked[t.sender - 1] + 1, 1 + longest_chain(asked, t.to, counted))}
            elif t.to == max(t.message.dests):
                counted, known = counted | set(copies(t.sender, t.message, t.control)), known | {t.message}
        sa: Any = step.state
        return step._replace(state=state._replace(sa=sa, counted=counted, known=known), packets=tuple(sent))

    def state_facts(self, state: Any) -> frozenset[Fact]:
        """The newest user message that each entry of M counts; extra messages give no facts."""
        return facts(state.sa.M, state.counted)

    def packet_facts(self, packet: Packet) -> frozenset[Fact]:
        """The same for the matrix Mm of the packet."""
        Mm, counted, _ = packet.control
        return facts(Mm, counted)

    def control_units(self, packet: Packet) -> int:
        """The size that SA gives."""
        return super().control_units(packet._replace(control=packet.control.control))

    def signal_units(self, signal: Signal) -> int:
        """The size that SA gives."""
        return super().signal_units(signal._replace(control=signal.control.control))


def copies(i: int, message: Message, Mm: Matrix) -> Iterator[Count]:
    """The record entries for the copies of a user message."""
    return ((i, d, Mm[i - 1][d - 1] + 1, message[:2]) for d in message.dests)


def carried_column(control: Any, d: int) -> Vector:
    """The column of d that a message of SA carries, alone or in a matrix."""
    return control if isinstance(control[0], int) else column(control, d)


def longest_chain(asked: Vector, d: int, counted: Iterable[Count]) -> int:
    """The longest chain of extra messages to d whose first one is among those that a column asks for."""
    lengths = (id for k, to, x, id in counted if to == d and x <= asked[k - 1] and isinstance(id, int))
    return max(lengths, default=0)


def facts(M: Matrix, counted: Iterable[Count]) -> frozenset[Fact]:
    """What the entries of M assert."""
    ids = {(k, d, x): id for k, d, x, id in counted if not isinstance(id, int)}
    cells = [(k, d, x) for k, row in enumerate(M, 1) for d, x in enumerate(row, 1) if x]
    return frozenset((ids[cell], cell[1]) for cell in cells if cell in ids)
