"""SA: Sanchez, Alvarez, "A lightweight asynchronous algorithm for causal delivery using extra message insertion",
short paper, DISC 2000; the algorithm of Section 3.

The source has no numbered steps; the labels u1 to x3 are those of models/pseudocode.md. An extra message goes out
in the same step as the send or the delivery that exceeds the threshold.

`SAAlgorithm` is the algorithm. `SA`, below it, adds the other readings of its ambiguous steps.
"""

from __future__ import annotations

from collections.abc import Iterator, Set
from dataclasses import dataclass
from typing import Any, NamedTuple

from precede.models.interface import Message, Model, Packet, Signal, Step, Steps, parameter, reading
from precede.models.rst import incremented, maximum
from precede.models.sa_matrix import Matrix, Vector, column, counted, entries, nonzero, reset, satisfied, without_column

Outcome = tuple[Matrix, tuple[Packet | Signal, ...]]
"""M after a part of a step, and what that part transmits."""


class SAState(NamedTuple):
    """Process `i`. M[a-1][b-1]: b must have delivered so many messages of a, extra ones included; DELIV[a-1]: the
    messages of a delivered here, extra ones included."""

    i: int
    M: Matrix
    DELIV: Vector


@dataclass(frozen=True)
class SAAlgorithm(Model):
    """A copy carries the matrix of constraints; extra messages replace a column of it by one entry when it fills up."""

    title = "Sanchez-Alvarez: extra messages keep the matrix small"
    source = "C. Sanchez, A. Alvarez, short paper, DISC 2000, Section 3"
    status = "read in full"
    assumes = "reliable, asynchronous channels, FIFO or not; unicast in the source (SA-9); no self-addressed messages"
    size = "the non-zero entries of the matrix: about K, n < K <= n^2; an extra message carries at most n"
    direct = False

    K: int = parameter(0, "the threshold; the paper has n < K <= n^2, but any K >= 1 is accepted, and 0 means n + 1")

    @property
    def self_addressed(self) -> bool:
        """No process sends to itself."""
        return False

    def threshold(self, i: int, n: int) -> int:
        """K of process i of n, which is the same for all."""
        return self.K or n + 1

    def start(self, me: int, processes: int) -> SAState:
        """All counts are 0. Raises ValueError for a negative K."""
        if self.K < 0:
            raise ValueError(f"K = {self.K}: give a threshold of 1 or more, or 0 for n + 1")
        zeros = (0,) * processes
        return SAState(me, (zeros,) * processes, zeros)

    def send(self, state: SAState, message: Message) -> Steps:
        """Send a user message."""
        i, M, DELIV = state
        return [Step(SAState(i, after, DELIV), packets) for after, packets in self.sent(i, M, message, message.dests)]

    def sent(self, i: int, M: Matrix, message: Message, Dests: Set[int]) -> Iterator[Outcome]:
        """Attach M. Afterwards, waiting for this message replaces the other constraints on its destinations."""
        Mm = M
        for j in Dests:
            M = reset(M, i, j)  # u2 reset
        M = incremented(M, i, Dests)  # u2 count
        return self.transmissions(i, M, Mm, message, Dests)

    def transmissions(self, i: int, M: Matrix, Mm: Matrix, message: Message, Dests: Set[int]) -> Iterator[Outcome]:
        """The copies, which carry Mm, and after them the extra messages that M now needs."""
        copies = tuple(Packet(i, j, message, Mm) for j in sorted(Dests))  # u1
        for after, extras in self.cleared(i, M, "send"):
            yield after, (*copies, *extras)

    def receive(self, state: SAState, packet: Packet) -> Steps:
        """Wait for what the column of j asks for; then take over the other constraints."""
        j, _, DELIV = state
        i, Mm = packet.sender, packet.control
        if not satisfied(column(Mm, j), DELIV):
            return None  # d1
        delivered = (packet.message,)  # d2
        Mm = self.with_all_copies(Mm, i, packet.message.dests)
        _, M, DELIV = self.after_delivery(state, i, Mm)
        return [Step(SAState(j, after, DELIV), extras, delivered) for after, extras in self.cleared(j, M, "delivery")]

    def with_all_copies(self, Mm: Matrix, i: int, Dests: Set[int]) -> Matrix:
        """The receiver repeats u2 on Mm, and so learns of the other copies of a multicast."""
        for d in Dests:
            Mm = reset(Mm, i, d)  # d2 reset
        Mm = incremented(Mm, i, Dests)  # d2 copies
        return Mm

    def after_delivery(self, state: SAState, i: int, Mm: Matrix) -> SAState:
        """The state after the delivery of a user message of i. The constraints on j itself are now met."""
        j, M, DELIV = state
        M = maximum(M, Mm)  # d2 merge
        M = without_column(M, j)  # d2 zero
        DELIV = counted(DELIV, i)  # d2 count
        return SAState(j, M, DELIV)

    def signal(self, state: SAState, signal: Signal) -> Steps:
        """An extra message waits like a user message."""
        if not satisfied(self.awaited_column(signal), state.DELIV):
            return None  # x3
        return self.extra_delivery(state, signal)

    def awaited_column(self, signal: Signal) -> Any:
        """An extra message carries nothing but the column of its destination."""
        return signal.control

    def extra_delivery(self, state: SAState, signal: Signal) -> Steps:
        """The step that counts an extra message. Nothing is delivered to the application."""
        j, M, DELIV = state
        DELIV = counted(DELIV, signal.sender)  # x3 count
        return Step(SAState(j, M, DELIV))

    def cleared(self, i: int, M: Matrix, moment: str) -> Iterator[Outcome]:
        """Enforce the threshold: yield the new M with the extra messages that this takes."""
        victims = self.victims(i, M) if self.checks_threshold(moment) else []  # x1
        if not victims:
            yield M, ()
        for j in victims:
            after, extra = self.replaced(i, M, j)
            if self.checks_again(M, after):
                yield from ((last, (extra, *more)) for last, more in self.cleared(i, after, moment))
            else:
                yield after, (extra,)

    def checks_threshold(self, moment: str) -> bool:
        """The threshold is checked after each delivery and each send."""
        return moment in ("delivery", "send")

    def checks_again(self, M: Matrix, after: Matrix) -> bool:
        """And again after an extra message, unless that has left as many entries: it would never end (SA-5)."""
        return entries(after) < entries(M)

    def over(self, i: int, M: Matrix) -> bool:
        """Whether process i finds too many entries in M."""
        return entries(M) > self.threshold(i, len(M))

    def victims(self, i: int, M: Matrix) -> list[int]:
        """x1: the column that an extra message replaces, if there are too many entries. It is the fullest."""
        if not self.over(i, M):
            return []
        allowed = self.replaceable_columns(i, len(M))
        counts = {j: nonzero(column(M, j)) for j in allowed}
        most = max(counts.values())
        if not self.is_worth_replacing(most):
            return []
        return self.break_tie([j for j in allowed if counts[j] == most])

    def replaceable_columns(self, i: int, n: int) -> list[int]:
        """Extra messages go to the other processes."""
        return [j for j in range(1, n + 1) if j != i]

    def is_worth_replacing(self, count: int) -> bool:
        """An extra message leaves one entry in its column, so that must have had more."""
        return count >= 2

    def break_tie(self, fullest: list[int]) -> list[int]:
        """Of equally full columns, the one of the lowest process id."""
        return fullest[:1]

    def replaced(self, i: int, M: Matrix, j: int) -> tuple[Matrix, Signal]:
        """M after an extra message to j, and that message."""
        extra = Signal(i, j, self.extra_control(M, j))  # x2
        M = reset(M, i, j)  # x2 reset
        return self.with_extra_message(M, i, j), extra

    def extra_control(self, M: Matrix, j: int) -> Vector | Matrix:
        """An extra message to j carries column j."""
        return column(M, j)

    def with_extra_message(self, M: Matrix, i: int, j: int) -> Matrix:
        """Later messages to j wait for the extra message."""
        M = incremented(M, i, {j})  # x2 count
        return M

    def control_units(self, packet: Packet) -> int:
        """Non-zero entries of the matrix."""
        return entries(packet.control)

    def control_bytes(self, packet: Packet) -> int:
        """8 bytes a triple (a, b, count)."""
        return 8 * self.control_units(packet)

    def signal_units(self, signal: Signal) -> int:
        """Non-zero entries of the column."""
        return nonzero(signal.control)

    def signal_bytes(self, signal: Signal) -> int:
        """6 bytes a pair (a, count)."""
        return 6 * self.signal_units(signal)


CHECKED = {"a": ("delivery", "send"), "b": ("delivery",), "c": ("send",), "d": ("before a send",)}
"""The moments at which the threshold is checked, by the letter of SA-4."""


@dataclass(frozen=True)
class SA(SAAlgorithm):
    """The algorithm with its other readings. Each reading is a field, followed by the steps that it overrides. With
    the default letters, every override passes the call on to `SAAlgorithm`."""

    attached: str = reading(
        "SA-1",
        "which matrix is attached to a user message?",
        default="a",
        a="M before any change",
        b="M after the reset of the column, before the increment",
        c="M after both",
    )

    def transmissions(self, i: int, M: Matrix, Mm: Matrix, message: Message, Dests: Set[int]) -> Iterator[Outcome]:
        """SA-1b and SA-1c attach M after a part of u2, or all of it. SA-8c ends u2 by zeroing the own column."""
        if self.own_column == "c":
            M = without_column(M, i)
        if self.attached == "b":
            for j in Dests:
                Mm = reset(Mm, i, j)  # u2 reset
        elif self.attached == "c":
            Mm = M
        return SAAlgorithm.transmissions(self, i, M, Mm, message, Dests)

    exceeded: str = reading(
        "SA-2", "how many non-zero entries are too many?", default="a", a="more than K", b="K or more"
    )

    def over(self, i: int, M: Matrix) -> bool:
        """SA-2b: K entries are already too many."""
        if self.exceeded == "b":
            return entries(M) >= self.threshold(i, len(M))
        return SAAlgorithm.over(self, i, M)

    repeated: str = reading(
        "SA-3",
        "how many extra messages does a process send when it finds too many entries?",
        default="b",
        a="one",
        b="as many as it takes to meet the limit",
    )

    def checks_again(self, M: Matrix, after: Matrix) -> bool:
        """SA-3a: one extra message at most."""
        return False if self.repeated == "a" else SAAlgorithm.checks_again(self, M, after)

    checked: str = reading(
        "SA-4",
        "after which events is the threshold checked?",
        default="a",
        a="deliveries and sends",
        b="deliveries",
        c="sends",
        d="none: before each user send, in the step of that send",
    )

    def checks_threshold(self, moment: str) -> bool:
        """SA-4b to SA-4d: at other moments."""
        return SAAlgorithm.checks_threshold(self, moment) if self.checked == "a" else moment in CHECKED[self.checked]

    def sent(self, i: int, M: Matrix, message: Message, Dests: Set[int]) -> Iterator[Outcome]:
        """SA-4d: extra messages go out before the copies."""
        for before, extras in self.cleared(i, M, "before a send"):
            for after, packets in SAAlgorithm.sent(self, i, before, message, Dests):
                yield after, (*extras, *packets)

    extras_counted: str = reading(
        "SA-6", "where do extra messages count?", default="a", a="in DELIV and M", b="nowhere", c="in M", d="in DELIV"
    )
    extras_merged: str = reading(
        "SA-7",
        "what does the delivery of an extra message do to M?",
        default="a",
        a="nothing",
        b="the same as that of a user message: merge, and check of the threshold",
    )

    def with_extra_message(self, M: Matrix, i: int, j: int) -> Matrix:
        """SA-6b and SA-6d: M does not count extra messages."""
        return M if self.extras_counted in ("b", "d") else SAAlgorithm.with_extra_message(self, M, i, j)

    def extra_delivery(self, state: SAState, signal: Signal) -> Steps:
        """SA-6b and SA-6c: DELIV does not count extra messages. SA-7b goes on as after a user message."""
        step = Step(state) if self.extras_counted in ("b", "c") else SAAlgorithm.extra_delivery(self, state, signal)
        if self.extras_merged == "a" or not isinstance(step, Step):
            return step
        j, M, DELIV = step.state
        if self.carried == "b":
            M = without_column(maximum(M, signal.control), j)
        return [Step(SAState(j, after, DELIV), extras) for after, extras in self.cleared(j, M, "delivery")]

    own_column: str = reading(
        "SA-8",
        "what becomes of the own column when a process sends to itself?",
        default="a",
        a="self-addressed messages are forbidden",
        b="it is zeroed at deliveries only",
        c="it is zeroed at once",
    )

    @property
    def self_addressed(self) -> bool:
        """Reading SA-8a forbids self-addressed messages. For SA-8c, see `transmissions`."""
        return self.own_column != "a"

    multicast: str = reading(
        "SA-9",
        "the source has unicasts only: what is a multicast?",
        default="a",
        a="one matrix to all; sender and receivers reset the columns of Dests and count the message in them",
        b="one matrix to all; the receivers do not know Dests",
        c="unicasts, one after the other, in ascending order, in one step",
    )

    def send(self, state: SAState, message: Message) -> Steps:
        """SA-9c: a send for each destination, each from the M that the one before has left."""
        if self.multicast != "c":
            return SAAlgorithm.send(self, state, message)
        i, M, DELIV = state
        outcomes: list[Outcome] = [(M, ())]
        for Dests in [{j} for j in sorted(message.dests)]:
            outcomes = [
                (after, (*packets, *more)) for M, packets in outcomes for after, more in self.sent(i, M, message, Dests)
            ]
        return [Step(SAState(i, M, DELIV), packets) for M, packets in outcomes]

    def with_all_copies(self, Mm: Matrix, i: int, Dests: Set[int]) -> Matrix:
        """SA-9b and SA-9c: the receiver does not know Dests."""
        return SAAlgorithm.with_all_copies(self, Mm, i, Dests) if self.multicast == "a" else Mm

    victim: str = reading(
        "SA-11",
        "which column does an extra message replace, of those with the most non-zero entries?",
        default="a",
        a="the one of the lowest process id",
        b="the one of the highest",
        c="any",
    )

    def break_tie(self, fullest: list[int]) -> list[int]:
        """SA-11b takes the highest process id. Under SA-11c each column is an alternative."""
        if self.victim == "b":
            return fullest[-1:]
        return fullest if self.victim == "c" else SAAlgorithm.break_tie(self, fullest)

    single: str = reading("SA-11single", "may it be a column with one non-zero entry?", default="a", a="no", b="yes")

    def is_worth_replacing(self, count: int) -> bool:
        """SA-11singleb: any column that is not empty."""
        return count >= 1 if self.single == "b" else SAAlgorithm.is_worth_replacing(self, count)

    own_victim: str = reading("SA-11own", "may it be the own column?", default="a", a="no", b="yes")

    def replaceable_columns(self, i: int, n: int) -> list[int]:
        """SA-11ownb: the own column too."""
        return [j for j in range(1, n + 1)] if self.own_victim == "b" else SAAlgorithm.replaceable_columns(self, i, n)

    carried: str = reading("SA-13", "what does an extra message carry?", default="a", a="the column", b="all of M")

    def extra_control(self, M: Matrix, j: int) -> Vector | Matrix:
        """SA-13b: all of M."""
        return M if self.carried == "b" else SAAlgorithm.extra_control(self, M, j)

    def awaited_column(self, signal: Signal) -> Any:
        """SA-13b: the receiver takes its column from the matrix."""
        return column(signal.control, signal.to) if self.carried == "b" else SAAlgorithm.awaited_column(self, signal)

    def signal_units(self, signal: Signal) -> int:
        """SA-13b: non-zero entries of the matrix."""
        return entries(signal.control) if self.carried == "b" else SAAlgorithm.signal_units(self, signal)

    def signal_bytes(self, signal: Signal) -> int:
        """SA-13b: 8 bytes a triple (a, b, count)."""
        return 8 * self.signal_units(signal) if self.carried == "b" else SAAlgorithm.signal_bytes(self, signal)
