"""The semantic order of Gambhire and Kshemkalyani on the logs of Kshemkalyani and Singhal.

Section 3.2 of Gambhire, Kshemkalyani (HiPC 2000) suggests this combination and does not work it out. The construction
and its labels g1 to g9 are ours (models/pseudocode.md).
"""

from __future__ import annotations

from dataclasses import dataclass
from typing import NamedTuple

from precede.models.interface import Message, Model, Packet, Step, Steps, parameter
from precede.models.ks import Entries, FrozenEntries

Log = FrozenEntries
"""Entries ((s, t), Dests), as in KS. The newest entry of s tells which messages of s the log knows. An older message
without an entry is outstanding nowhere."""


class GKKSState(NamedTuple):
    """Process `i`. ECV: the number of its events; MCV: its latest event at which g1 was true; SR[k-1]: the last message
    of k delivered here. LOG is about the whole causal past, PREV about the part of it that messages wait for."""

    i: int
    MCV: int
    ECV: int
    SR: tuple[int, ...]
    PREV: Log
    LOG: Log


class Logs(NamedTuple):
    """What a copy carries: both logs of its sender after the send."""

    PREV: Log
    LOG: Log


def newest(L: Log) -> dict[int, int]:
    """The number of the newest message that L knows of each sender."""
    return dict(sorted(st for st, _ in L))


def purged(L: Entries) -> Log:
    """L without empty entries, except the newest of each sender."""
    TS = dict(sorted(L))
    return frozenset(((s, t), D) for (s, t), D in L.items() if D or t == TS[s])


def struck(L: Log, Dests: frozenset[int], upto: dict[int, int]) -> Entries:
    """L without Dests in the entries of the first upto[s] messages of each sender s."""
    return {(s, t): D - Dests if t <= upto.get(s, 0) else D for (s, t), D in L}


def merged(A: Log, B: Log) -> Log:
    """RCV(4) of KS: a destination stays if every log that knows the message still has it."""
    L: Entries = {}
    for one, other in ((A, B), (B, A)):
        theirs, TS = dict(other), newest(other)
        L |= {(s, t): D if t > TS.get(s, 0) else D & theirs.get((s, t), frozenset()) for (s, t), D in one}
    return purged(L)


@dataclass(frozen=True)
class GKKS(Model):
    """A copy waits for the same messages as under GK, but carries two logs of KS in place of two matrices."""

    title = "Semantic order of Gambhire-Kshemkalyani on the logs of Kshemkalyani-Singhal"
    source = "our construction, suggested by P. Gambhire, A. Kshemkalyani, HiPC 2000, Section 3.2"
    status = "worked out by this project"
    assumes = "reliable, asynchronous FIFO channels; for each send, its latest local dependency"
    size = "two logs of 0 to n^2 destinations each"
    channel = "fifo"
    semantic = True

    strike_all: int = parameter(0, "1: g3 strikes Dests from every entry of LOG, as SND(3) of KS does")

    @property
    def self_addressed(self) -> bool:
        """No process sends to itself."""
        return False

    def start(self, me: int, processes: int) -> GKKSState:
        """No event yet."""
        return GKKSState(me, 0, 0, (0,) * processes, frozenset(), frozenset())

    def send(self, state: GKKSState, message: Message) -> Steps:
        """One alternative for each event p on which the send may depend; 0 stands for none."""
        steps = {moves: self.emission(state, message, moves) for moves in {False, state.ECV > state.MCV}}
        return [steps[p > state.MCV]._replace(depends_on=p) for p in range(state.ECV + 1)]  # g1

    def emission(self, state: GKKSState, message: Message, depends_after_MCV: bool) -> Step:
        """The send of `message`. It stands in only for messages that its destinations deliver before it."""
        i, MCV, ECV, SR, PREV, LOG = state
        _, t, Dests = message
        if depends_after_MCV:
            PREV, MCV = LOG, ECV + 1  # g2
        earlier = newest(LOG if self.strike_all else PREV) | {i: t}
        LOG = purged(struck(LOG, Dests, earlier))  # g3
        LOG = purged({**dict(LOG), (i, t): Dests})  # g4
        packets = tuple(Packet(i, d, message, Logs(PREV, LOG)) for d in sorted(Dests))  # g5
        return Step(GKKSState(i, MCV, ECV + 1, SR, PREV, LOG), packets)

    def receive(self, state: GKKSState, packet: Packet) -> Steps:
        """Reception at j."""
        j, MCV, ECV, SR, PREV, LOG = state
        k, tk, _ = packet.message
        if any(j in D and t > SR[s - 1] for (s, t), D in packet.control.PREV):  # g6
            return None
        SR = (*SR[: k - 1], tk, *SR[k:])  # g7
        PREV = merged(PREV, packet.control.PREV)  # g8 PREV
        LOG = merged(LOG, packet.control.LOG)  # g8 LOG
        PREV, LOG = (purged(struck(L, frozenset({j}), dict(enumerate(SR, 1)))) for L in (PREV, LOG))  # g9
        return Step(GKKSState(j, MCV, ECV + 1, SR, PREV, LOG), (), (packet.message,), depends_on=0)

    def control_units(self, packet: Packet) -> int:
        """The destinations in both logs; an entry that is the same in both counts once."""
        return sum(len(D) for _, D in packet.control.PREV | packet.control.LOG)

    def control_bytes(self, packet: Packet) -> int:
        """For each different entry the bytes of KS, and one more that tells which of the logs have it."""
        return sum(1 + 2 + 4 + 2 * len(D) for _, D in packet.control.PREV | packet.control.LOG)
