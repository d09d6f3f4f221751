"""RST: Raynal, Schiper, Toueg, "The causal ordering abstraction and a simple way to implement it", IPL 39, 1991.

`RSTAlgorithm` is the algorithm for multicasts, with the labels s1 to d5 of models/pseudocode.md. `RST`, below it, adds
the other readings of its ambiguous steps.
"""

from __future__ import annotations

from collections.abc import Set
from dataclasses import dataclass
from typing import Any, NamedTuple

from precede.models.interface import Message, Model, Packet, Step, Steps, reading

Matrix = tuple[tuple[int, ...], ...]


class RSTState(NamedTuple):
    """Process `j`. SENT[k-1][l-1]: messages from k to l known to be sent; DELIV[k-1]: messages of k delivered here,
    their number or, under X-5b, the set of their numbers in the channel from k."""

    j: int
    SENT: Matrix
    DELIV: tuple[Any, ...]


@dataclass(frozen=True)
class RSTAlgorithm(Model):
    """Every copy carries the sender's matrix SENT, and waits for what the matrix says was sent to its destination."""

    title = "Raynal-Schiper-Toueg: matrix counters"
    source = "M. Raynal, A. Schiper, S. Toueg, Information Processing Letters 39:343-350, 1991"
    status = "found"
    assumes = "reliable, asynchronous channels, FIFO or not; no self-addressed messages (RST-3)"
    size = "n^2 counters"
    claims = ("CausalOrder", "Delivery", "NoNeedlessDelay")

    @property
    def self_addressed(self) -> bool:
        """No process sends to itself."""
        return False

    def start(self, me: int, processes: int) -> RSTState:
        """All counters are 0."""
        zeros = (0,) * processes
        return RSTState(me, (zeros,) * processes, zeros)

    def send(self, state: RSTState, message: Message) -> Steps:
        """Attach SENT as it was before the message is counted."""
        i, SENT, DELIV = state
        # With a value to start from, `precede ablate` can take s1 out.
        packets: tuple[Packet, ...] = ()
        packets = tuple(Packet(i, d, message, SENT) for d in sorted(message.dests))  # s1
        SENT = incremented(SENT, i, self.cells(i, message.dests))  # s2
        return Step(RSTState(i, SENT, DELIV), packets)

    def receive(self, state: RSTState, packet: Packet) -> Steps:
        """Wait until everything that ST says was sent to j is delivered here; then record what is now known."""
        j, SENT, DELIV = state
        i, ST = packet.sender, packet.control
        if not self.has_delivered_column(state, ST):  # d1
            return None
        delivered = (packet.message,)  # d2
        DELIV = self.with_delivery(DELIV, packet)  # d3
        SENT = self.merged_matrix(SENT, ST, i, j, packet.message.dests)
        return Step(RSTState(j, SENT, DELIV), delivered=delivered)

    def has_delivered_column(self, state: RSTState, ST: Matrix) -> bool:
        """d1: ST[k][j] <= DELIV[k] for all k."""
        return all(row[state.j - 1] <= delivered for row, delivered in zip(ST, state.DELIV, strict=True))

    def with_delivery(self, DELIV: tuple[Any, ...], packet: Packet) -> tuple[Any, ...]:
        """d3: one more message of the sender is delivered."""
        return tuple(x + 1 if k == packet.sender else x for k, x in enumerate(DELIV, 1))

    def merged_matrix(self, SENT: Matrix, ST: Matrix, i: int, j: int, Dests: Set[int]) -> Matrix:
        """SENT at j after it has learnt of the copies of i's message to Dests, and of all that ST counts."""
        ST = incremented(ST, i, Dests)  # d4
        SENT = maximum(SENT, self.part(ST, i, j))  # d5
        return SENT

    def cells(self, i: int, dests: Set[int]) -> Set[int]:
        """The destinations of a message of i that have a cell in its row: all of them."""
        return dests

    def part(self, ST: Matrix, i: int, j: int) -> Matrix:
        """The part of ST that d5 takes into account: all of it."""
        return ST

    def control_units(self, packet: Packet) -> int:
        """n^2 counters."""
        return len(packet.control) ** 2

    def control_bytes(self, packet: Packet) -> int:
        """4 bytes a counter."""
        return 4 * self.control_units(packet)


def incremented(matrix: Matrix, i: int, dests: Set[int]) -> Matrix:
    """`matrix` with one message more from i to each of `dests`."""
    row = tuple(x + 1 if d in dests else x for d, x in enumerate(matrix[i - 1], 1))
    return (*matrix[: i - 1], row, *matrix[i:])


def maximum(left: Matrix, right: Any) -> Matrix:
    """The componentwise maximum of two matrices."""
    return tuple(tuple(map(max, a, b)) for a, b in zip(left, right, strict=True))


@dataclass(frozen=True)
class RST(RSTAlgorithm):
    """The algorithm with its other readings. Each reading is a field, followed by the steps that it overrides. With
    the default letters, every override passes the call on to `RSTAlgorithm`."""

    recorded: str = reading(
        "RST-1",
        "which copies of a multicast does the receiver record (d4)?",
        default="a",
        a="the copies to all destinations",
        b="its own copy only",
        c="none: the maximum only",
    )
    order: str = reading(
        "RST-2",
        "on which matrix does the receiver count the copies, and before or after taking the maximum?",
        default="a",
        a="increments on the message's ST, then maximum",
        b="increments on the local SENT, then maximum",
        c="maximum, then increments on the local SENT",
    )
    own_copy: str = reading(
        "RST-3",
        "what does d4 do with a self-addressed message?",
        default="a",
        a="self-addressed messages are forbidden",
        b="the same as with any other message",
        c="increments on the local SENT, although the send has counted the copies",
        d="nothing",
    )

    @property
    def self_addressed(self) -> bool:
        """Reading RST-3a forbids self-addressed messages."""
        return self.own_copy != "a"

    def merged_matrix(self, SENT: Matrix, ST: Matrix, i: int, j: int, Dests: Set[int]) -> Matrix:
        """RST-1 and RST-3 change which copies d4 counts. RST-2b and RST-2c count them on the local SENT."""
        counted, order = self._record(i, j, Dests)
        if order == "b":
            SENT = incremented(SENT, i, counted)  # d4
            SENT = maximum(SENT, self.part(ST, i, j))  # d5
        elif order == "c":
            SENT = maximum(SENT, self.part(ST, i, j))  # d5
            SENT = incremented(SENT, i, counted)  # d4
        else:
            SENT = RSTAlgorithm.merged_matrix(self, SENT, ST, i, j, counted)
        return SENT

    def _record(self, i: int, j: int, Dests: Set[int]) -> tuple[Set[int], str]:
        """The destinations that d4 counts, and the variant of RST-2 by which it counts them."""
        if self.recorded == "b":
            Dests = {j}
        elif self.recorded == "c":
            Dests = frozenset[int]()
        counted = self.cells(i, Dests)
        if self.own_copy == "c" and i == j:
            return counted, "b"
        if self.own_copy == "d" and i == j:
            return frozenset(), self.order
        return counted, self.order

    diagonal: str = reading(
        "RST-4",
        "does the matrix have a diagonal: the messages of each process to itself?",
        default="a",
        a="yes",
        b="no: they are not counted",
    )

    def cells(self, i: int, dests: Set[int]) -> Set[int]:
        """RST-4b: row i has no cell for i."""
        return dests - {i} if self.diagonal == "b" else RSTAlgorithm.cells(self, i, dests)

    def control_units(self, packet: Packet) -> int:
        """RST-4b: n(n-1) counters."""
        n = len(packet.control)
        return n * (n - 1) if self.diagonal == "b" else RSTAlgorithm.control_units(self, packet)

    copies: str = reading(
        "RST-5",
        "which matrix is on the copies of one multicast?",
        default="a",
        a="all copies carry the matrix from before the increments",
        b="each copy's matrix counts the earlier copies, in ascending order of destinations",
    )

    def send(self, state: RSTState, message: Message) -> Steps:
        """RST-5b: s1 and s2 for one destination after the other."""
        if self.copies == "a":
            return RSTAlgorithm.send(self, state, message)
        i, SENT, DELIV = state
        packets: tuple[Packet, ...] = ()
        for d in sorted(message.dests):
            packets += (Packet(i, d, message, SENT),)  # s1
            SENT = incremented(SENT, i, self.cells(i, {d}))  # s2
        return Step(RSTState(i, SENT, DELIV), packets)

    maxima: str = reading(
        "RST-6",
        "of which cells does d5 take the maximum?",
        default="a",
        a="of all",
        b="only of cell (i,j), as Gambhire and Kshemkalyani restate it in their Section 1",
    )

    def part(self, ST: Matrix, i: int, j: int) -> Matrix:
        """RST-6b: only the cell (i,j)."""
        if self.maxima == "a":
            return RSTAlgorithm.part(self, ST, i, j)
        return tuple(tuple(x if (k, d) == (i, j) else 0 for d, x in enumerate(row, 1)) for k, row in enumerate(ST, 1))

    tested: str = reading(
        "GK-19",
        "which matrix does d1 test?",
        default="b",
        a="the local SENT, as the restatement of Gambhire and Kshemkalyani, Section 1, prints it",
        b="the message's ST",
    )
    compared: str = reading(
        "X-5",
        "what does d1 compare?",
        default="a",
        a="counts: as many messages of k are delivered as were sent",
        b="identities: the first, second, ... message in the channel from k",
    )

    def has_delivered_column(self, state: RSTState, ST: Matrix) -> bool:
        """GK-19a tests the local SENT. X-5b asks for each of the first messages of a channel."""
        sent = state.SENT if self.tested == "a" else ST
        if self.compared == "b":
            return all(has_first(numbers, row[state.j - 1]) for row, numbers in zip(sent, state.DELIV, strict=True))
        return RSTAlgorithm.has_delivered_column(self, state, sent)

    def start(self, me: int, processes: int) -> RSTState:
        """X-5b: DELIV holds sets of numbers."""
        state = RSTAlgorithm.start(self, me, processes)
        return state._replace(DELIV=(frozenset[int](),) * processes) if self.compared == "b" else state

    def with_delivery(self, DELIV: tuple[Any, ...], packet: Packet) -> tuple[Any, ...]:
        """X-5b: d3 records the number that the message has in its channel."""
        if self.compared == "a":
            return RSTAlgorithm.with_delivery(self, DELIV, packet)
        i, j, ST = packet.sender, packet.to, packet.control
        number = ST[i - 1][j - 1] + 1
        return tuple(with_next(x, number) if k == i else x for k, x in enumerate(DELIV, 1))


def has_first(delivered: int | frozenset[int], x: int) -> bool:
    """Whether the first x messages of a channel are among those delivered: by their number, or one by one."""
    return x <= delivered if isinstance(delivered, int) else delivered.issuperset(range(1, x + 1))


def with_next(delivered: int | frozenset[int], number: int) -> int | frozenset[int]:
    """The messages delivered and one more, message `number` of its channel."""
    return delivered + 1 if isinstance(delivered, int) else delivered | {number}
