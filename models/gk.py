"""GK: Gambhire, Kshemkalyani, "Reducing false causality in causal message ordering", HiPC 2000; Figure 3, with the
vector MCV of Definition 5, in the multicast form of models/pseudocode.md.

The application says on which earlier event of the same process an event depends: that is a choice, so every send has
one alternative for each event before it, and one for none. Figure 3 has no steps for MCV and ECV; they are maintained
as Definition 5 has it, as far as reading GK-5 provides for it.

`GKAlgorithm` is the algorithm, with the paper's labels. `GK`, below it, adds the other readings of its ambiguous steps,
and internal events.
"""

from __future__ import annotations

from collections.abc import Iterable
from dataclasses import dataclass
from typing import NamedTuple

from precede.models.gk_vectors import (
    Cell,
    Cells,
    Matrix,
    Vector,
    added,
    is_within,
    latest,
    less,
    maximum,
    plus,
    size,
    ticked,
    with_copies,
    zeros,
)
from precede.models.interface import Message, Model, Packet, Step, Steps, parameter, reading

Matrices = tuple[Matrix, Matrix, Matrix]
"""SP and SC of a copy, and CONC of its receiver, as R3 leaves them."""


class GKState(NamedTuple):
    """Process `i`. MCV, ECV: numbers of events by process (ECV[i-1] is the event counter of i); DELIV[k-1]: messages of
    k delivered here; PREV, CONC: messages sent up to MCV and after it, [k-1][l-1] from k to l.

    internal: internal events so far; pending: the latest event that internal events depend on, until the next send.
    """

    i: int
    MCV: Vector
    ECV: Vector
    DELIV: Cells
    PREV: Matrix
    CONC: Matrix
    internal: int = 0
    pending: int = 0


class GKControl(NamedTuple):
    """What a copy carries: the matrices, and the vectors of the send as GK-5 says (else empty)."""

    SP: Matrix
    SC: Matrix
    MCV: Vector = ()
    ECV: Vector = ()


@dataclass(frozen=True)
class GKAlgorithm(Model):
    """A copy waits only for the messages up to MCV. Its send does not depend on later ones, so it may overtake them."""

    title = "Gambhire-Kshemkalyani: semantic causality, two matrices of counters"
    source = "P. Gambhire, A. Kshemkalyani, HiPC 2000, LNCS 1970, Section 3"
    status = "read in full"
    assumes = "reliable, asynchronous FIFO channels; each event names the latest local event on which it depends"
    size = "2n^2 counters; with GK-5b or GK-5c one or two vectors of n"
    channel = "fifo"
    semantic = True

    @property
    def self_addressed(self) -> bool:
        """No process sends to itself."""
        return False

    def start(self, me: int, processes: int) -> GKState:
        """No event yet."""
        nothing = zeros(processes, self.zero)
        return GKState(me, (0,) * processes, (0,) * processes, nothing[0], nothing, nothing)

    def send(self, state: GKState, message: Message) -> Steps:
        """The paper's "emission", with one alternative for each event p on which the send may depend."""
        return [self.emission(state, message, p) for p in self.dependencies(state)]

    def dependencies(self, state: GKState) -> Iterable[int]:
        """The events on which the next event may depend: any earlier one of this process, or 0 for none."""
        return range(state.ECV[state.i - 1] + 1)

    def emission(self, state: GKState, message: Message, p: int) -> Step:
        """Emission of `message` at i as an event that depends on event p of i."""
        i, PREV, CONC, Dests = state.i, state.PREV, state.CONC, message.dests
        precedes = self.should_semantically_precede(state, p)
        MCV, ECV = self.vectors_after_send(state, precedes)
        packets: tuple[Packet, ...] = ()
        if precedes:  # E1
            PREV = added(PREV, CONC)  # E4
            CONC = zeros(len(CONC), self.zero)  # E5
        control = GKControl(PREV, CONC, *self.carried(MCV, ECV))
        for d in sorted(Dests):
            packets += (Packet(i, d, message, control),)  # E6
        PREV, CONC = self.counted(PREV, CONC, message, Dests, precedes)
        after = state._replace(MCV=MCV, ECV=ECV, PREV=PREV, CONC=CONC, pending=0)
        return Step(after, packets, depends_on=p)

    def should_semantically_precede(self, state: GKState, p: int) -> bool:
        """Definition 5.2: the event depends on one of i after MCV[i]; `p` is the latest that it depends on."""
        return p > state.MCV[state.i - 1]

    def vectors_after_send(self, state: GKState, precedes: bool) -> tuple[Vector, Vector]:
        """Definition 5: ECV counts the send event, and MCV moves up to it if E1 is true."""
        ECV = ticked(state.ECV, state.i)
        if precedes:
            return latest(state.MCV, ECV), ECV
        return state.MCV, ECV

    def carried(self, MCV: Vector, ECV: Vector) -> tuple[Vector, Vector]:
        """E6 sends neither vector."""
        return (), ()

    def counted(
        self, PREV: Matrix, CONC: Matrix, message: Message, copies: frozenset[int], precedes: bool
    ) -> tuple[Matrix, Matrix]:
        """PREV and CONC after counting `message` for the destinations `copies`."""
        CONC = with_copies(CONC, message.sender, copies, self.one(message))  # E7
        return PREV, CONC

    def receive(self, state: GKState, packet: Packet) -> Steps:
        """Reception at j of a message from i."""
        i, message, SP, SC = packet.sender, packet.message, packet.control.SP, packet.control.SC
        DELIV, PREV, CONC = state.DELIV, state.PREV, state.CONC
        if not self.deliverable(packet, DELIV, PREV):  # R1
            return None
        delivered = (message,)  # R2
        SP, SC, CONC = self.counted_at_receiver((SP, SC, CONC), packet, message.dests)  # R3
        DELIV = tuple(plus(x, self.one(message)) if k == i else x for k, x in enumerate(DELIV, 1))  # R4
        return self.merging_steps(state, packet, DELIV, (SP, SC, CONC), delivered)

    def deliverable(self, packet: Packet, DELIV: Cells, PREV: Matrix) -> bool:
        """R1: SP[k][j] <= DELIV[k] for all k."""
        j, SP = packet.to, packet.control.SP
        return all(is_within(row[j - 1], delivered) for row, delivered in zip(SP, DELIV, strict=True))

    def counted_at_receiver(self, matrices: Matrices, packet: Packet, copies: frozenset[int]) -> Matrices:
        """R3 counts the message in SC, for the destinations `copies`."""
        SP, SC, CONC = matrices
        return SP, with_copies(SC, packet.sender, copies, self.one(packet.message)), CONC

    def merging_steps(
        self, state: GKState, packet: Packet, DELIV: Cells, matrices: Matrices, delivered: tuple[Message, ...]
    ) -> Steps:
        """The end of the reception: the matrices are merged, and ECV counts the delivery event."""
        j, PREV, (SP, SC, CONC) = state.i, state.PREV, matrices
        CONC = self.merged_concurrent(PREV, CONC, SP, SC)  # R7
        PREV = maximum(PREV, SP)  # R8
        ECV = ticked(state.ECV, j)
        after = state._replace(ECV=ECV, DELIV=DELIV, PREV=PREV, CONC=CONC)
        return [Step(after, (), delivered, p) for p in self.delivery_dependencies(ECV[j - 1])]

    def merged_concurrent(self, PREV: Matrix, CONC: Matrix, SP: Matrix, SC: Matrix) -> Matrix:
        """R7: max(CONC + PREV, SP + SC) - max(PREV, SP)."""
        return less(maximum(added(CONC, PREV), added(SP, SC)), maximum(PREV, SP))

    def delivery_dependencies(self, k: int) -> Iterable[int]:
        """The events on which a delivery, event k, may depend besides its send: only 0, for none."""
        return range(1)

    @property
    def zero(self) -> Cell:
        """A cell without messages."""
        return 0

    def one(self, message: Message) -> Cell:
        """A cell with one message."""
        return 1

    def control_units(self, packet: Packet) -> int:
        """Counters, and the numbers of the vectors."""
        SP, _, MCV, ECV = packet.control
        return 2 * len(SP) ** 2 + len(MCV) + len(ECV)

    def control_bytes(self, packet: Packet) -> int:
        """4 bytes a counter, identity or number."""
        return 4 * self.control_units(packet)


@dataclass(frozen=True)
class GK(GKAlgorithm):
    """The algorithm with its other readings. Each reading is a field, followed by the steps that it overrides. With
    the default letters, every override passes the call on to `GKAlgorithm`."""

    own_message: str = reading(
        "GK-1",
        "event k is a send whose E1 is true: what is MCV[i] then, and where does E7 count the message?",
        default="a",
        a="k; in CONC",
        b="k - 1; in CONC",
        c="k; in PREV",
        d="as c, and R3 counts it in SP, as the vectors on the copy tell (GK-5c; as c without them)",
    )

    def vectors_after_send(self, state: GKState, precedes: bool) -> tuple[Vector, Vector]:
        """GK-1b: MCV moves up to the event before the send."""
        if self.own_message == "b" and precedes:
            return latest(state.MCV, state.ECV), ticked(state.ECV, state.i)
        return GKAlgorithm.vectors_after_send(self, state, precedes)

    def counted(
        self, PREV: Matrix, CONC: Matrix, message: Message, copies: frozenset[int], precedes: bool
    ) -> tuple[Matrix, Matrix]:
        """GK-1c and GK-1d: a message that moves MCV counts in PREV. GK-13d leaves out the own copy."""
        copies = self.recorded(message, copies)
        if self.own_message in ("c", "d") and precedes:
            PREV = with_copies(PREV, message.sender, copies, self.one(message))  # E7
            return PREV, CONC
        return GKAlgorithm.counted(self, PREV, CONC, message, copies, precedes)

    tested: str = reading(
        "GK-2",
        "what does R1 compare?",
        default="a",
        a="counts of messages",
        b="counts; and messages of one sender are delivered in the order they were sent",
        c="sets of identities",
    )

    @property
    def zero(self) -> Cell:
        """GK-2c: a cell is a set of message numbers."""
        return frozenset() if self.tested == "c" else super().zero

    def one(self, message: Message) -> Cell:
        """GK-2c: the set of this message's number."""
        return frozenset({message.number}) if self.tested == "c" else GKAlgorithm.one(self, message)

    def control_units(self, packet: Packet) -> int:
        """GK-2c: identities in place of counters. For GK-2b, see `deliverable`."""
        if self.tested != "c":
            return GKAlgorithm.control_units(self, packet)
        SP, SC, MCV, ECV = packet.control
        return sum(size(cell) for row in (*SP, *SC) for cell in row) + len(MCV) + len(ECV)

    multicast: str = reading(
        "GK-3",
        "for which destinations of a multicast do E7 and R3 count the message?",
        default="b",
        a="E7 for all, R3 for the receiver only",
        b="both for all",
        c="each copy is a send of its own, in ascending order of destinations",
    )
    decision: str = reading(
        "GK-4",
        "how often is E1 decided?",
        default="a",
        a="once for a send event",
        b="before each copy; this differs from a only with GK-3c",
    )

    def emissions(self, Dests: frozenset[int]) -> Iterable[frozenset[int]]:
        """The destinations for which E1 to E7 are carried out together."""
        return [frozenset({d}) for d in sorted(Dests)] if self.multicast == "c" else [Dests]

    def emission(self, state: GKState, message: Message, p: int) -> Step:
        """GK-3c repeats E1 to E7 for each copy, and GK-4b then decides E1 each time. GK-8c has E7 before E6."""
        emissions = list(self.emissions(message.dests))
        if len(emissions) == 1 and self.order != "c":
            return GKAlgorithm.emission(self, state, message, p)
        i, PREV, CONC = state.i, state.PREV, state.CONC
        precedes = self.should_semantically_precede(state, p)
        MCV, ECV = self.vectors_after_send(state, precedes)
        packets: tuple[Packet, ...] = ()
        for copies in emissions:
            if precedes and (self.decision == "b" or not packets):  # E1
                PREV = added(PREV, CONC)  # E4
                CONC = zeros(len(CONC), self.zero)  # E5
            if self.order == "c":
                PREV, CONC = self.counted(PREV, CONC, message, copies, precedes)
            control = GKControl(PREV, CONC, *self.carried(MCV, ECV))
            packets += tuple(Packet(i, d, message, control) for d in sorted(copies))  # E6
            if self.order != "c":
                PREV, CONC = self.counted(PREV, CONC, message, copies, precedes)
        after = state._replace(MCV=MCV, ECV=ECV, PREV=PREV, CONC=CONC, pending=0)
        return Step(after, packets, depends_on=p)

    def counted_at_receiver(self, matrices: Matrices, packet: Packet, copies: frozenset[int]) -> Matrices:
        """GK-3a and GK-3c count only the receiver's copy. GK-8d counts in CONC, and GK-1d in SP if E1 was true."""
        i, message, (SP, SC, CONC) = packet.sender, packet.message, matrices
        _, _, sent_MCV, sent_ECV = packet.control
        copies = self.recorded(message, copies if self.multicast == "b" else frozenset({packet.to}))
        if self.order == "d":
            return SP, SC, with_copies(CONC, i, copies, self.one(message))
        if self.own_message == "d" and sent_ECV and sent_ECV[i - 1] == sent_MCV[i - 1]:
            return with_copies(SP, i, copies, self.one(message)), SC, CONC
        return GKAlgorithm.counted_at_receiver(self, matrices, packet, copies)

    vectors: str = reading(
        "GK-5",
        "which vectors do messages carry?",
        default="a",
        a="none: each process knows its own components only",
        b="MCV",
        c="MCV and ECV",
    )

    def carried(self, MCV: Vector, ECV: Vector) -> tuple[Vector, Vector]:
        """GK-5b sends MCV, and GK-5c both vectors. For their receiver, see `merging_steps`."""
        if self.vectors == "b":
            return MCV, ()
        return (MCV, ECV) if self.vectors == "c" else GKAlgorithm.carried(self, MCV, ECV)

    internal_step: str = reading(
        "GK-7",
        "what does an internal event do?",
        default="a",
        a="nothing",
        b="the same test and E2-E5; MCV := ECV",
        c="its dependency is remembered and tested at the next send",
        d="MCV := ECV by Definition 5, but PREV and CONC stay: Figure 3 has no step for it",
    )

    def after_internal_event(self, state: GKState, p: int) -> GKState:
        """GK-7: the state after an internal event that depends on event p. Figure 3 has no such events."""
        _, MCV, _, _, PREV, CONC, internal, pending = state
        ECV = ticked(state.ECV, state.i)
        precedes = self.should_semantically_precede(state, p)
        if self.internal_step == "b" and precedes:
            PREV, CONC = added(PREV, CONC), zeros(len(CONC), self.zero)
        if self.internal_step in ("b", "d") and precedes:
            MCV = latest(MCV, ECV)
        if self.internal_step == "c":
            pending = max(pending, p)
        return state._replace(MCV=MCV, ECV=ECV, PREV=PREV, CONC=CONC, internal=internal + 1, pending=pending)

    order: str = reading(
        "GK-8",
        "in which order do the steps run?",
        default="a",
        a="as printed",
        b="R8 before R7",
        c="E7 before E6",
        d="as printed, but R3 counts on the local CONC",
    )

    def merged_concurrent(self, PREV: Matrix, CONC: Matrix, SP: Matrix, SC: Matrix) -> Matrix:
        """GK-8b: R7 sees PREV as R8 leaves it. For GK-8c and GK-8d, see `emission` and `counted_at_receiver`."""
        known = maximum(PREV, SP) if self.order == "b" else PREV
        return GKAlgorithm.merged_concurrent(self, known, CONC, SP, SC)

    deliveries: str = reading(
        "GK-9",
        "do deliveries depend on earlier events of their process?",
        default="a",
        a="no: on their send only",
        b="on any",
        c="on the previous event, and so on all its dependencies",
    )

    def delivery_dependencies(self, k: int) -> Iterable[int]:
        """GK-9b: any earlier event, or none. GK-9c: the previous event."""
        if self.deliveries == "b":
            return range(k)
        return range(k - 1, k) if self.deliveries == "c" else GKAlgorithm.delivery_dependencies(self, k)

    precedence: str = reading("GK-12", "when is E1 true?", default="a", a="by Definition 5", b="at every send")

    def should_semantically_precede(self, state: GKState, p: int) -> bool:
        """GK-12b: always. GK-7c: the dependency that internal events have left pending counts too."""
        return self.precedence == "b" or GKAlgorithm.should_semantically_precede(self, state, max(p, state.pending))

    own_copy: str = reading(
        "GK-13",
        "self-addressed messages",
        default="a",
        a="forbidden",
        b="received through the network like any other",
        c="delivered at the send (--self at-send), which is one event; only DELIV is updated",
        d="as c, and E7 and R3 do not count it",
    )

    @property
    def self_addressed(self) -> bool:
        """Reading GK-13a forbids self-addressed messages."""
        return self.own_copy != "a"

    @property
    def own_copy_modes(self) -> tuple[str, ...]:
        """Only under GK-13b is the delivery of an own copy a separate event, which ECV counts."""
        return {"a": (), "b": ("network",)}.get(self.own_copy, ("at-send",))

    def recorded(self, message: Message, copies: frozenset[int]) -> frozenset[int]:
        """The copies that E7 and R3 count: under GK-13d not the sender's own."""
        return copies - {message.sender} if self.own_copy == "d" else copies

    def merging_steps(
        self, state: GKState, packet: Packet, DELIV: Cells, matrices: Matrices, delivered: tuple[Message, ...]
    ) -> Steps:
        """GK-13c and GK-13d: the own copy changes only DELIV. The vectors that GK-5 puts on a copy are merged too."""
        if self.own_copy in ("c", "d") and packet.sender == state.i:
            return Step(state._replace(DELIV=DELIV), (), delivered, depends_on=0)
        _, _, sent_MCV, sent_ECV = packet.control
        if sent_MCV or sent_ECV:
            state = state._replace(MCV=latest(state.MCV, sent_MCV), ECV=latest(state.ECV, sent_ECV))
        return GKAlgorithm.merging_steps(self, state, packet, DELIV, matrices, delivered)

    matrix: str = reading(
        "GK-19",
        "which matrix is compared with DELIV? (Section 1 restates RST with the local one)",
        default="b",
        a="the receiver's PREV",
        b="the message's SP, as R1 says",
    )

    def deliverable(self, packet: Packet, DELIV: Cells, PREV: Matrix) -> bool:
        """GK-19a tests the receiver's PREV in place of SP. GK-2b also waits for all earlier messages of the sender."""
        if self.matrix == "b" and self.tested != "b":
            return GKAlgorithm.deliverable(self, packet, DELIV, PREV)
        i, (SP, SC, *_) = packet.sender, packet.control
        tested = PREV if self.matrix == "a" else SP
        if self.tested == "b":
            tested = (*tested[: i - 1], added(SP, SC)[i - 1], *tested[i:])
        return GKAlgorithm.deliverable(self, packet._replace(control=GKControl(tested, SC)), DELIV, PREV)

    # The parameters describe the application, not the algorithm.

    internal_events: int = parameter(0, "internal events of each process, at most")

    def internal(self, state: GKState) -> Steps:
        """An internal event, for each event p on which it may depend."""
        if state.internal >= self.internal_events:
            return None
        k = state.ECV[state.i - 1] + 1
        return [
            Step(self.after_internal_event(state, p), depends_on=p, name=f"internal event {k}, which depends on {p}")
            for p in self.dependencies(state)
        ]

    chained: int = parameter(
        0, "1: each send and internal event depends on the previous event; 0: on any earlier one, or none"
    )

    def dependencies(self, state: GKState) -> Iterable[int]:
        """With `chained`, only the previous event."""
        last = state.ECV[state.i - 1]
        return range(last, last + 1) if self.chained else GKAlgorithm.dependencies(self, state)
