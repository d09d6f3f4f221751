"""A reliable FIFO channel in each direction between a node and one peer.

Frames may be lost, repeated and reordered, so it has sequence numbers, cumulative acknowledgements and resending. A
window gives back-pressure.

Packets are numbered from 1. A frame carries some packets, and its sender's *status*. That says up to which number the
sender has received, how much it has *released*, and whether it is *busy* (it wants no new messages). A packet is
released when it no longer waits at its receiver. The window counts the *weight* (`weigh`) of the packets that are sent
and not yet released.

A link does no input or output itself. Its owner gives each frame from the peer to `read_status` and `put_in_order`,
adds packets with `enqueue`, calls `tick` regularly, and transmits what `take_frames` returns. A node that must survive
a restart has a `Journal`, a key-value store for the unacknowledged packets, and saves the `Counters` before it
transmits.
"""

from collections import deque
from collections.abc import Iterator, Mapping
from typing import NamedTuple

from .errors import StateLost
from .frames import BATCH_BYTES, Frame, Header, Report
from .journal import Journal, list_records

UNIT_BYTES = 4096
CONGESTED_PACKETS = 16
"""A full link counts as congested from this many unacknowledged packets on."""
PROBE_SECONDS = 0.5
"""The time after which a busy peer is first asked for its status, if there is no `resend_after`."""
MAX_BACKOFF = 16
"""The time between resends doubles up to this multiple while a peer stays silent."""
DELIVERIES_PER_REPORT = 64
"""Only a frame without packets can report `last_delivered`. While packets flow, one is added per so many messages."""


def weigh(data: bytes) -> int:
    """Return how much a packet or payload counts against the limit: 1, and 1 more for each full 4 KiB."""
    return 1 + len(data) // UNIT_BYTES


class Counters(NamedTuple):
    """The durable part of a link, besides its unacknowledged packets. The fields are the attributes of `Link`."""

    acknowledged: int
    sent_weight: int
    peer_released: int
    received: int
    received_weight: int
    released: int
    transmitted: int


class Link:
    """The two channels with `peer`. `limit` is the size of the window, in the unit of `weigh`.

    Unacknowledged packets are resent after `resend_after` seconds; if that is None, only when the owner calls `resend`.
    """

    def __init__(self, peer: int, limit: int, resend_after: float | None, journal: Journal | None) -> None:
        self.peer, self._limit, self._resend_after, self._journal = peer, limit, resend_after, journal

        # To the peer
        self._in_flight: deque[bytes] = deque()
        """The packets that are transmitted and not acknowledged; those in `_queued` follow them."""
        self._queued: deque[bytes] = deque()
        """The packets that `take_frames` has yet to transmit, or to transmit again."""
        self._acknowledged = 0
        """The number of the last packet that the peer has acknowledged."""
        self._transmitted = 0
        """The highest number that the peer can have seen."""
        self._sent_weight = 0
        """The weight of all packets ever enqueued. The peer has released `_peer_released` of it."""
        self._peer_released = 0
        self.is_peer_busy = False
        self.awaits_delivery = False
        """Whether the owner waits for the peer's `last_delivered`."""
        self._may_transmit = True
        """False after `hold_until_heard`, until a frame of the peer has come."""

        # From the peer
        self.received = 0
        """The number of the last packet that has arrived in sequence."""
        self.stored_received = 0
        """The value of `received` that the owner has last saved; it keeps this up to date."""
        self._received_weight = 0
        """The weight of all packets up to `received`. This node has released `_released` of it."""
        self._released = 0
        self._early: dict[int, bytes] = {}
        """Packets that have overtaken others, by number. They are not acknowledged, so they need not be stored."""
        self._early_weight = 0

        # Telling and asking for the status
        self.last_delivered = self._reported_delivered = 0
        """The number of the peer's last message that is delivered here; the owner keeps it up to date, if at all."""
        self.report: Report | tuple[()] = ()
        """What each frame repeats for a later hand-over; the owner keeps it up to date."""
        self.peer_delivered = self._peer_delivered_at_frame = 0
        """The highest number of this node's messages that the peer has delivered, now and when it last got a frame."""
        self._reported = (0, 0, False)
        """The status that the peer was last told: (received, released, is busy)."""
        self.owes_status = False
        """Whether the peer expects a frame with the status."""
        self._wants_status = False
        """Whether the next frame asks for the peer's status."""
        self._deadline: float | None = None
        """When to ask or resend if the peer stays silent. `_backoff` multiplies the interval until then."""
        self._backoff = 1
        self._is_silent = False
        """Whether no frame has come since a large backlog was resent."""

    @property
    def enqueued(self) -> int:
        """The number of the last packet for the peer."""
        return self._acknowledged + self.unacknowledged

    def has_acknowledged(self, number: int) -> bool:
        """Return whether the peer has acknowledged the packets up to this one."""
        return self._acknowledged >= number

    @property
    def outgoing_weight(self) -> int:
        """The weight of the packets that are on their way to the peer, or wait there."""
        return self._sent_weight - self._peer_released

    @property
    def incoming_weight(self) -> int:
        """The weight of the peer's packets that are not released."""
        return self._received_weight - self._released

    @property
    def unacknowledged(self) -> int:
        """The number of packets that the peer has not acknowledged."""
        return len(self._in_flight) + len(self._queued)

    def list_unacknowledged(self) -> list[bytes]:
        """Return those packets."""
        return [*self._in_flight, *self._queued]

    @property
    def backlog(self) -> int:
        """The unacknowledged packets; or, once it has reached half of the limit, the `outgoing_weight`."""
        return self.outgoing_weight if 2 * self.outgoing_weight >= self._limit else self.unacknowledged

    @property
    def has_large_packets(self) -> bool:
        """Whether the oldest unacknowledged packet weighs more than 1."""
        return bool(self.unacknowledged) and weigh((self._in_flight or self._queued)[0]) > 1

    @property
    def is_full(self) -> bool:
        """Whether the packets that are on their way to the peer, or wait there, have reached the limit."""
        return self.outgoing_weight >= self._limit

    @property
    def is_congested(self) -> bool:
        """Whether the link is full of unacknowledged packets. If they only wait at the peer, sending more may help."""
        return self.is_full and self.unacknowledged >= min(self._limit, CONGESTED_PACKETS)

    @property
    def awaits_status(self) -> bool:
        """Whether a frame of the peer is needed to go on, so that its loss must be repaired."""
        if self.is_peer_busy:  # even without losses: the frame that said so may have been overtaken
            return True
        return self._resend_after is not None and (bool(self.unacknowledged) or self.is_full or self.awaits_delivery)

    def enqueue(self, packet: bytes) -> None:
        """Add a packet for the peer."""
        self._queued.append(packet)
        self._sent_weight += 1 if len(packet) < UNIT_BYTES else weigh(packet)  # this saves a call
        if self._journal:
            self._journal.add(f"out:{self.peer}:{self.enqueued}", packet)

    def read_status(self, frame: Frame) -> None:
        """Take the acknowledgement and the window of a frame. Raises StateLost."""
        if frame.received > self._transmitted or frame.acknowledged > self.received:
            raise StateLost(
                f"process {self.peer} remembers packets that the stored state of this node does not have: that state "
                "is an older copy. Start the node with its latest state, or let the others replace it with "
                "change_members"
            )
        self._may_transmit, self._is_silent = True, False
        self.is_peer_busy = frame.is_busy
        if frame.report:
            self.peer_delivered = max(self.peer_delivered, frame.report.delivered)
        self._peer_released = max(self._peer_released, min(frame.released, self._sent_weight))
        self.owes_status |= frame.wants_status or bool(frame.packets)
        if frame.received > self._acknowledged:
            self._deadline, self._backoff = None, 1
            for number in range(self._acknowledged + 1, frame.received + 1):
                (self._in_flight or self._queued).popleft()
                if self._journal:
                    self._journal.remove(f"out:{self.peer}:{number}")
            self._acknowledged = frame.received

    def put_in_order(self, frame: Frame) -> Iterator[bytes]:
        """Yield the packets that are next in sequence. Each counts as received only when the next is asked for, so one
        that the caller rejects with an exception can come again."""
        for number, packet in enumerate(frame.packets, frame.first):
            if number == self.received + 1:
                yield packet
                self._count_received(packet)
            elif number > self.received and number not in self._early and self._early_weight < self._limit:
                self._early[number] = packet
                self._early_weight += weigh(packet)
        while self.received + 1 in self._early:
            packet = self._early.pop(self.received + 1)
            self._early_weight -= weigh(packet)
            yield packet
            self._count_received(packet)

    def _count_received(self, packet: bytes) -> None:
        self.received += 1
        self._received_weight += 1 if len(packet) < UNIT_BYTES else weigh(packet)  # this saves a call
        if self._early and self.received in self._early:
            self._early_weight -= weigh(self._early.pop(self.received))

    def release(self, held_weight: int) -> None:
        """Open the peer's window for all packets from it except those that still wait here, of `held_weight`."""
        self._released = self._received_weight - held_weight

    def resend(self) -> None:
        """Transmit all unacknowledged packets again, and ask for the peer's status."""
        self._in_flight.extend(self._queued)
        self._queued, self._in_flight = self._in_flight, deque()
        self._wants_status = True

    def hold_until_heard(self) -> None:
        """Ask for the peer's status, and transmit no packet until it has answered."""
        self._may_transmit, self._wants_status = False, True

    def tick(self, now: float) -> None:
        """Resend if the peer has not answered in time. The time counts from the first tick that finds it waiting.

        A peer that has not even answered the last attempt gets its packets again only if they fit into a small frame.
        """
        interval = self._resend_after or PROBE_SECONDS
        if not self.awaits_status:
            self._deadline, self._backoff = None, 1
        elif self._deadline is None:
            self._deadline = now + interval
        elif now >= self._deadline:
            self._wants_status = True
            if self._resend_after is not None:
                self.resend()
                if not self._is_backlog_small():
                    if self._is_silent:
                        self.hold_until_heard()
                    self._is_silent = True
            self._backoff = min(2 * self._backoff, MAX_BACKOFF)
            self._deadline = now + interval * self._backoff

    def _is_backlog_small(self) -> bool:
        return len(self._queued) <= CONGESTED_PACKETS and sum(map(len, self._queued)) < UNIT_BYTES

    def take_frames(self, header: Header, is_busy: bool) -> list[Frame]:
        """Return the frames that are due."""
        frames = []
        while self._queued and self._may_transmit:
            first = self._acknowledged + len(self._in_flight) + 1
            frames.append(self._build_frame(header, is_busy, first, self._take_batch()))
            self._transmitted = max(self._transmitted, self._acknowledged + len(self._in_flight))
        status = (self.received, self._released, is_busy)
        is_status_due = not frames and (self.owes_status or self._wants_status or status != self._reported)
        unreported = self.last_delivered - self._reported_delivered
        is_delivery_report_due = unreported >= (DELIVERIES_PER_REPORT if frames else 1)
        # A peer that gets this node's messages through a relay may get no other frame, and would keep them all.
        is_status_due |= not frames and self.peer_delivered - self._peer_delivered_at_frame >= DELIVERIES_PER_REPORT
        if is_status_due or is_delivery_report_due:
            frames.append(self._build_frame(header, is_busy, self.last_delivered + 1))
            self._reported_delivered = self.last_delivered
        if frames:
            self._peer_delivered_at_frame = self.peer_delivered
        self._reported, self.owes_status, self._wants_status = status, False, False
        return frames

    def build_greeting(self, header: Header) -> Frame:
        """Return a frame without packets to open a connection. It reports only what the owner has already saved."""
        _, released, is_busy = self._reported
        return Frame(
            *header, self.stored_received, released, is_busy, wants_status=False, acknowledged=self._acknowledged,
            first=1, packets=(), report=self.report,
        )  # fmt: skip

    def _build_frame(self, header: Header, is_busy: bool, first: int, packets: tuple[bytes, ...] = ()) -> Frame:
        wants_status = self._wants_status and not packets  # packets are acknowledged anyway
        return Frame(
            *header, self.received, self._released, is_busy, wants_status, self._acknowledged, first, packets,
            report=self.report,
        )  # fmt: skip

    def _take_batch(self) -> tuple[bytes, ...]:
        queued = self._queued
        batch = [queued.popleft()]
        size = len(batch[0])
        while queued and (size := size + len(queued[0]) + 3) <= BATCH_BYTES:  # 3: the header of bytes
            batch.append(queued.popleft())
        self._in_flight.extend(batch)
        return tuple(batch)

    def read_counters(self) -> Counters:
        """Return what `restore` needs."""
        sending = self._acknowledged, self._sent_weight, self._peer_released
        return Counters(*sending, self.received, self._received_weight, self._released, self._transmitted)

    def restore(self, counters: Counters, stored: Mapping[str, bytes]) -> None:
        """Go on from stored counters and the records of unacknowledged packets.

        Raises KeyError if a record is missing. That cannot be seen of the last ones, if they were never transmitted.
        """
        numbers = [number for (_, number), _ in list_records(stored, f"out:{self.peer}")]
        last = max([counters.transmitted, *numbers])
        self._queued = deque(stored[f"out:{self.peer}:{n}"] for n in range(counters.acknowledged + 1, last + 1))
        self._acknowledged, self._transmitted = counters.acknowledged, counters.transmitted
        self._sent_weight, self._peer_released = counters.sent_weight, counters.peer_released
        self.received = self.stored_received = counters.received
        self._received_weight, self._released = counters.received_weight, counters.released
        self._reported = (self.received, self._released, False)
        self.hold_until_heard()  # its counters show whether the stored state is an old copy
