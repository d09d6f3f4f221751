"""SA with phases: one round of extra messages empties the matrices of all processes.

Section 5 of Sanchez, Alvarez (DISC 2000) expects fewer extra messages from a scheme like that of Mostefaoui and Theel
(IRISA report 1062, 1996). We have not read that report. The abstract of their ICPADS 1998 paper says that they divide
a run into phases with small timestamps. Only that idea is theirs; the steps p1 to p9 are ours (models/pseudocode.md).
"""

from __future__ import annotations

from dataclasses import dataclass
from typing import NamedTuple

from precede.models.interface import Message, Model, Packet, Signal, Step, Steps, parameter
from precede.models.sa_matrix import Vector, counted

Constraints = frozenset[tuple[tuple[int, int], int]]
"""The non-zero entries ((a, b), count) of SA's matrix: b must have delivered so many messages of a."""


class PhasesState(NamedTuple):
    """Process `i`. M: the constraints of its current phase. SENT[b-1], DELIV[a-1]: user messages sent to b and
    delivered from a. DONE[a-1]: all messages that a sent here before this phase are delivered."""

    i: int
    phase: int
    M: Constraints
    SENT: Vector
    DELIV: Vector
    DONE: Vector


@dataclass(frozen=True)
class SAPhases(Model):
    """A message waits for all messages of earlier phases, so it carries only the constraints of its own phase."""

    title = "Sanchez-Alvarez with phases, which save extra messages"
    source = "our construction, suggested by C. Sanchez, A. Alvarez, DISC 2000, Section 5"
    status = "worked out by this project"
    assumes = "reliable, asynchronous channels, FIFO or not; every process takes part in every change of phase"
    size = "a phase and at most K entries; an extra message carries a phase and a count"
    load = "unicast"
    direct = False

    K: int = parameter(0, "a process begins a new phase when it has more entries; 0 stands for n + 1")

    @property
    def self_addressed(self) -> bool:
        """No process sends to itself."""
        return False

    def start(self, me: int, processes: int) -> PhasesState:
        """Phase 0. Raises ValueError for a negative K."""
        if self.K < 0:
            raise ValueError(f"K = {self.K}: give a threshold of 1 or more, or 0 for n + 1")
        zeros = (0,) * processes
        return PhasesState(me, 0, frozenset(), zeros, zeros, zeros)

    def send(self, state: PhasesState, message: Message) -> Steps:
        """Attach the phase and M; from then on the message stands for the constraints of its destination."""
        i, phase, M, SENT, *_ = state
        copies = tuple(Packet(i, j, message, (phase, M)) for j in sorted(message.dests))  # p1
        for j in message.dests:
            SENT = counted(SENT, j)  # p2 count
            M = frozenset(((a, b), x) for (a, b), x in M if b != j) | {((i, j), SENT[j - 1])}  # p2 replace
        after, extras = self.checked(state._replace(M=M, SENT=SENT))
        return Step(after, (*copies, *extras))

    def receive(self, state: PhasesState, packet: Packet) -> Steps:
        """Wait for the earlier phases and for the constraints; then take over those of the current phase."""
        j, phase, M, _, DELIV, DONE = state
        sent_in, Mm = packet.control
        if min(DONE[: j - 1] + DONE[j:]) < sent_in:
            return None  # p3
        if any(b == j and x > DELIV[a - 1] for (a, b), x in Mm):
            return None  # p4
        DELIV = counted(DELIV, packet.sender)  # p5 count
        if sent_in == phase:
            M = frozenset({(a, b): x for (a, b), x in sorted(M | Mm) if b != j}.items())  # p5 merge
        return Step(*self.checked(state._replace(M=M, DELIV=DELIV)), (packet.message,))

    def signal(self, state: PhasesState, signal: Signal) -> Steps:
        """Process a has begun a phase, after it had sent `count` messages here."""
        a, (phase, count), DONE = signal.sender, signal.control, state.DONE
        if state.DELIV[a - 1] < count:
            return None  # p8
        state = state._replace(DONE=(*DONE[: a - 1], max(DONE[a - 1], phase), *DONE[a:]))  # p9
        return Step(*self.begun(state, phase)) if phase > state.phase else Step(state)

    def checked(self, state: PhasesState) -> tuple[PhasesState, tuple[Signal, ...]]:
        """The state after the check of the threshold, and the extra messages."""
        if len(state.M) > (self.K or len(state.SENT) + 1):
            return self.begun(state, state.phase + 1)  # p6
        return state, ()

    def begun(self, state: PhasesState, phase: int) -> tuple[PhasesState, tuple[Signal, ...]]:
        """The state at the beginning of a phase, and the extra messages that announce it."""
        extras = tuple(Signal(state.i, j, (phase, x)) for j, x in enumerate(state.SENT, 1) if j != state.i)  # p7
        return state._replace(phase=phase, M=frozenset()), extras

    def control_units(self, packet: Packet) -> int:
        """Non-zero entries of the matrix."""
        return len(packet.control[1])

    def control_bytes(self, packet: Packet) -> int:
        """4 bytes for the phase, and 8 for each triple (a, b, count)."""
        return 4 + 8 * self.control_units(packet)

    def signal_units(self, signal: Signal) -> int:
        """One count."""
        return 1

    def signal_bytes(self, signal: Signal) -> int:
        """A phase and a count."""
        return 8
