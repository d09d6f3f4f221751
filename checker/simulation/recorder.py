"""Records a simulated run: the sizes of its packets, how long copies wait, and which deliveries are wrong.

`Simulation` reports each event to a `RunRecorder`, which never influences the run. Its `PastTracker` follows the true
order of messages beside the model. A delivery is too early if a message that must precede it is still missing, and a
wait is false once none is.

`p` is a process (from 1). `m` is a message and `c` a copy, both as indices into the `Schedule`.
"""

from typing import NamedTuple

import numpy as np

from precede.models import Packet, Signal
from .outcome import COMPONENT_METRICS, NEVER, Outcome
from .workload import Schedule

UNKNOWN_SIZE = -1


class PacketSize(NamedTuple):
    """The size of a packet's control information; `UNKNOWN_SIZE` where the model does not report it."""

    units: int  # in the unit of the algorithm's paper
    bytes: int


class SentSignal(NamedTuple):
    """A signal, or a message that is relayed or repeated."""

    ends: tuple[int, int]  # its sender and its destination, from 0
    size: PacketSize
    sent: float
    accepted: float = NEVER


class Violations(NamedTuple):
    """The violations in a whole run, including the warm-up."""

    causal_order_violations: int  # copies delivered before one that must precede them
    duplicates: int  # deliveries of a copy after its first
    never_delivered: int


class RunRecorder:
    """Collects the `Outcome` of one run. `truth` is the order to check: causal, semantic, or none."""

    def __init__(self, schedule: Schedule, truth: str) -> None:
        self.schedule = schedule
        self.pasts = None if truth == "none" else PastTracker(schedule, is_causal=truth == "causal")
        copies = len(schedule.dest)
        # For each copy, as in `Outcome`:
        self.transmitted, self.delivered, self.free_since = np.full((3, copies), NEVER)
        self.units, self.bytes = np.full((2, copies), UNKNOWN_SIZE, np.int32)
        self.buffered = np.zeros(copies, np.bool_)
        self.digest = np.zeros(copies, np.uint64)
        self.order: list[int] = []  # the copies in the order of their delivery
        self.signals: list[SentSignal] = []
        self.too_early = self.duplicates = 0
        self.evaluated = 0  # the deliveries that could have been too early
        # For each process, the copies that have arrived but are not yet delivered.
        self._held: dict[int, set[int]] = {p: set() for p in range(1, schedule.processes + 1)}

    @property
    def violations(self) -> Violations:
        """The violations so far. A copy that is not delivered yet counts as never delivered."""
        return Violations(self.too_early, self.duplicates, self.undelivered)

    @property
    def undelivered(self) -> int:
        """The number of copies of the schedule that are not delivered yet."""
        return len(self.delivered) - len(self.order)

    def record_send(self, p: int, m: int) -> None:
        """Record that p sends message m. The model may transmit its copies later."""
        if self.pasts:
            self.pasts.record_send(p, m)

    def record_copy(self, now: float, c: int, size: PacketSize, digest: int) -> None:
        """Record that copy c leaves its sender."""
        self.transmitted[c] = now
        self.units[c], self.bytes[c] = size
        self.digest[c] = np.uint64(digest)

    def record_signal(self, now: float, packet: Packet | Signal, size: PacketSize) -> int:
        """Record that a packet other than a copy of the schedule leaves, and return its index in `signals`."""
        self.signals.append(SentSignal((packet.sender - 1, packet.to - 1), size, sent=now))
        return len(self.signals) - 1

    def record_accepted_signal(self, now: float, index: int) -> None:
        """Record that the destination of a signal has accepted it."""
        self.signals[index] = self.signals[index]._replace(accepted=now)

    def record_arrival(self, p: int, c: int) -> None:
        """Record that p has reacted to the arrival of copy c. Unless it has delivered c by now, c is buffered."""
        if self.delivered[c] == NEVER:
            self.buffered[c] = True
            self._held[p].add(c)

    def record_false_waits(self, now: float, p: int) -> None:
        """Record the copies that still wait at p although all messages that must precede them are delivered."""
        if self.pasts:
            for c in self._held[p]:
                if self.free_since[c] == NEVER and self.pasts.is_deliverable(p, int(self.schedule.message[c])):
                    self.free_since[c] = now

    def record_delivery(self, now: float, p: int, c: int) -> None:
        """Record that p delivers copy c, and count the delivery if it is too early or a duplicate."""
        if self.delivered[c] != NEVER:
            self.duplicates += 1
            return
        self.delivered[c] = now
        self._held[p].discard(c)
        self.order.append(c)
        if self.pasts:
            m = int(self.schedule.message[c])
            if self.pasts.has_predecessor(p, m):
                self.evaluated += 1
                self.too_early += not self.pasts.is_deliverable(p, m)
            self.pasts.record_delivery(p, m)

    def build_outcome(self, seconds: float) -> Outcome:
        """Return the outcome of the run. Its `parts` stay zero, because only the kernels count them."""
        return Outcome(
            delivered=self.delivered,
            buffered=self.buffered,
            free_since=self.free_since,
            units=self.units,
            bytes=self.bytes,
            digest=self.digest,
            order=np.array(self.order, np.int64),
            parts=np.zeros(len(COMPONENT_METRICS), np.int64),
            signals=np.array([signal.ends for signal in self.signals], np.int32).reshape(-1, 2),
            signal_times=np.array([(signal.sent, signal.accepted) for signal in self.signals]).reshape(-1, 2),
            signal_sizes=np.array([signal.size for signal in self.signals], np.int64).reshape(-1, 2),
            seconds=seconds,
        )


MessageSet = int
"""A set of messages as a bit mask: message m is `1 << m`."""


class PastTracker:
    """Tracks which messages must precede each message, in causal order or else in semantic order.

    In semantic order, a send depends on the latest event of its process if the schedule says so, and else on nothing.
    """

    def __init__(self, schedule: Schedule, is_causal: bool) -> None:
        self.schedule, self.is_causal = schedule, is_causal
        self.predecessors: dict[int, MessageSet] = {}  # by message
        processes = range(1, schedule.processes + 1)
        self.past: dict[int, MessageSet] = dict.fromkeys(processes, 0)  # of the process's latest event
        self.addressed: dict[int, MessageSet] = dict.fromkeys(processes, 0)  # all messages sent to the process
        self.undelivered: dict[int, MessageSet] = dict.fromkeys(processes, 0)  # those that it has not delivered

    def record_send(self, p: int, m: int) -> None:
        """Record that p sends message m."""
        self.predecessors[m] = self.past[p] if self.is_causal or self.schedule.dependent[m] else 0
        self.past[p] = self.predecessors[m] | 1 << m
        for dest in self.schedule.copies_by_destination(m):
            self.addressed[dest] |= 1 << m
            self.undelivered[dest] |= 1 << m

    def record_delivery(self, p: int, m: int) -> None:
        """Record that p delivers message m."""
        self.undelivered[p] &= ~(1 << m)
        own_past = self.past[p] if self.is_causal else 0
        self.past[p] = own_past | self.predecessors[m] | 1 << m

    def has_predecessor(self, p: int, m: int) -> bool:
        """Return whether some message to p must precede m, so that p could deliver m too early."""
        return bool(self.predecessors[m] & self.addressed[p])

    def is_deliverable(self, p: int, m: int) -> bool:
        """Return whether p has delivered every message to it that must precede m."""
        return not self.predecessors[m] & self.undelivered[p]
