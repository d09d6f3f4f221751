"""One node of the causal ordering layer, without any input or output of its own.

Payloads, frames and clock ticks go in; frames, deliveries and changes of the stored state come out. Given the same
inputs and `instance`, a core gives the same outputs, which is what lets `precede check --program` explore it.

The *model* is the ordering algorithm. It exchanges *packets*, and a *frame* carries some of those and the
acknowledgements between two nodes. A *direct* model sends one packet to each destination and delivers it on receipt;
any other may buffer and relay messages. The core only connects its parts:

    Link           a reliable FIFO channel with one peer
    Backlog        the packets that the model makes wait
    Process        the model's state
    Scheduler      chooses the model's steps, and carries them out
    ContentTable   the payloads that a model which is not direct may still need
    Inbox          the deliveries that the application has not confirmed
    Journal        the changes to store, for a restart
"""

from __future__ import annotations

from collections.abc import Container, Iterable, Mapping
from enum import Enum
from typing import Any, NamedTuple

import msgpack

from precede.models import Packet
from .algorithms import AnyModel, Destinations, describe_algorithm, find_code, load_model
from .backlog import Backlog
from .codec import Codec, unpack
from .contents import ContentTable
from .errors import AlgorithmError, FrameError, PeerRefused, SetupError, StorageError
from .events import Delivery, Sent, Waiting
from .frames import MAX_PAYLOAD_BYTES, decode_frame, encode_frame
from .inbox import Inbox
from .journal import STORED_VERSION, Changes, Journal, list_records
from .link import Counters, Link
from .membership import Membership
from .packets import PacketCodec
from .process import Process
from .scheduler import Scheduler
from .step_records import StepRecord, describe_start

DEFAULT_LIMIT = 10_000
MAX_PROCESSES = 1000
MAX_UNSENT = 64
"""The most messages that a model may keep before it transmits them. Such a buffer is part of the model's state, which
every step copies, so it must stay short."""


class Previous(Enum):
    """The type of `PREVIOUS`."""

    PREVIOUS = "the previous event"


PREVIOUS = Previous.PREVIOUS
Dependency = Sent | Delivery | Previous | None


class Output(NamedTuple):
    """What a core has produced. Store `changes` in one transaction **before** you act on the rest.

    `frames` are pairs of a peer and the bytes for it. `history` has the sends and deliveries in their order, for a log.
    """

    changes: Changes
    frames: list[tuple[int, bytes]]
    deliveries: list[Delivery]
    history: list[Sent | Delivery]


class Statistics(NamedTuple):
    """The sends and deliveries of a node, and the packets to peers since it started, with their size in bytes."""

    sends: int
    deliveries: int
    packets: int
    packet_bytes: int


class Core:
    """Process `me` of the fixed members 1 to `processes`, which all run `model`.

    `limit` bounds the packets on their way to each peer or waiting there, and the unconfirmed deliveries; each counts
    once more for every full 4 KiB. Unacknowledged packets are resent after `resend_after` seconds. Give None for a
    transport that loses frames only when a connection breaks, and then call `resend`.

    With `stored`, the node is durable. Keep a key-value store of records, and apply each `Output.changes` to it: that
    maps a key to its new bytes, or to None to delete it. Pass the store's contents as `stored`, so {} at first.
    With `confirms`, which is the default for a durable node, a delivery counts against the limit until `confirm`.
    `self_addressed` lets messages go to their own sender. A new node draws a random number, by which its peers notice
    if it loses its state; `instance` fixes that number, for tests that must be repeatable.
    With `records_steps`, the core keeps a record of each step of the model until `take_step_records`.

    Raises SetupError, AlgorithmError, or StorageError for records of another node or version.
    """

    def __init__(
        self,
        model: AnyModel,
        *,
        me: int,
        processes: int,
        limit: int = DEFAULT_LIMIT,
        resend_after: float | None = 0.2,
        stored: Mapping[str, bytes] | None = None,
        confirms: bool | None = None,
        self_addressed: bool = False,
        instance: int | None = None,
        records_steps: bool = False,
    ) -> None:
        _require_valid_numbers(me, processes, limit, resend_after)
        self.model = load_model(model)
        self.me, self.processes, self._limit = me, processes, limit
        code = find_code(self.model)
        own_copies = ", with self-addressed messages" if self_addressed else ""
        self.description = f"{describe_algorithm(self.model, code)} for {processes} processes{own_copies}"
        """The algorithm and the number of processes, which must be the same at all nodes."""
        self._confirms = stored is not None if confirms is None else confirms
        self._destinations = Destinations(self.model, me, processes, self_addressed)
        self._membership = Membership(self.description, me, processes, instance)
        self._journal = journal = None if stored is None else Journal()

        codec = Codec(code)
        channel, is_direct = self.model.channel, self.model.direct
        may_overtake = channel != "fifo-delivery" and (channel != "fifo-arrival" or is_direct)
        self._process = Process(self.model, codec, me, processes)
        self._packets = PacketCodec(codec, me, processes, is_direct)
        self._links = {p: Link(p, limit, resend_after, journal) for p in range(1, processes + 1) if p != me}
        self._backlog = Backlog(processes, may_overtake, journal)
        self._contents = ContentTable(me, processes, journal)
        self._inbox = Inbox(limit, journal)
        self._scheduler = Scheduler(
            me, self._process, self._packets, self._links, self._backlog, self._contents, self._inbox
        )
        if records_steps:
            self._scheduler.step_records = [] if stored else [describe_start(me, processes, self.description)]
        self._stored_steps = -1
        """The number of steps at which the model's state was last stored."""
        self._suspect: bytes | None = None
        """The last packet on which the model has failed."""
        self._failure: AlgorithmError | None = None
        if stored:
            self._restore(stored)
        self._settle()

    def send(
        self, payload: bytes, to: int | Iterable[int] | None = None, depends_on: Dependency = PREVIOUS
    ) -> Sent | None:
        """Send `payload` to one process, several, or by default all others. Return None if that is not possible now:
        `explain_wait` says why, and a later frame, tick or confirmation may change it.

        For a semantic model such as gk, `depends_on` is the latest send or delivery of this node on which the message
        depends, or None; by default it is the previous one. Raises SetupError or AlgorithmError, and sends nothing.
        """
        if type(payload) is not bytes:
            payload = _as_bytes(payload)
        if len(payload) > MAX_PAYLOAD_BYTES:
            raise SetupError(f"a payload has at most {MAX_PAYLOAD_BYTES:,} bytes, not {len(payload):,}")
        dests = self._destinations.require(to)
        event = self._find_event(depends_on) if self.model.semantic or depends_on is not PREVIOUS else None
        if self._explain_limit(dests):
            return None
        sent = self._scheduler.send(payload, dests, event)
        if sent and (self._backlog.size or not self.model.direct):
            self._settle()
        return sent

    def require_destinations(self, to: int | Iterable[int] | None) -> frozenset[int]:
        """Return the argument `to` of `send` as a set. Raises SetupError if the model is not made for it."""
        return self._destinations.require(to)

    def receive(self, data: bytes, sender: int | None = None) -> None:
        """Take a frame of a peer, which must be `sender` if that is given. Repeated and overtaken frames are fine.

        Raises FrameError (or its subclass PeerRefused) for one that is refused; the node can go on. After StateLost or
        AlgorithmError it cannot.
        """
        frame = decode_frame(bytes(data))
        self._membership.require_member(frame)
        if sender is not None and frame.sender != sender:
            raise FrameError(f"process {sender} passes on a frame of process {frame.sender}")
        link = self._links[frame.sender]
        try:
            self._membership.merge(frame)
        except PeerRefused:
            link.owes_status |= frame.wants_status or bool(frame.packets)  # the answer tells the peer what it has lost
            raise
        link.read_status(frame)
        try:
            for packet in link.put_in_order(frame):
                self._admit(link, packet)
        finally:
            self._settle()
        if self._failure:
            raise self._failure

    def tick(self, now: float) -> None:
        """Let time pass; `now` is in seconds, from any clock that never goes back. While `needs_tick`, call this every
        few milliseconds: it resends, and paces the model's internal steps."""
        for link in self._links.values():
            link.tick(now)
        try:
            self._scheduler.tick()
        except AlgorithmError as error:
            self._failure = error

    @property
    def needs_tick(self) -> bool:
        """Whether a tick could have an effect, now or later."""
        return self._scheduler.needs_tick or any(link.awaits_status for link in self._links.values())

    def resend(self, peer: int) -> None:
        """Transmit again all that `peer` has not acknowledged, as is necessary on a new connection."""
        self._links[peer].resend()

    def confirm(self, delivery: Delivery) -> None:
        """Say that the application has finished with this delivery and all before it. Raises SetupError."""
        self._inbox.confirm(delivery.position)

    def take_output(self, reachable: Container[int] | None = None) -> Output:
        """Return what the inputs since the last call have produced. Frames for peers that are not `reachable` are kept
        for a later call. Raises AlgorithmError if the model has failed in a step that no call had asked for."""
        if self._failure:
            raise self._failure
        deliveries = self._inbox.take_new()
        if not self._confirms:
            self._inbox.confirm(self._inbox.count)
        is_busy, may_release = self._is_busy(), not self._inbox.is_full
        frames = []
        for peer, link in self._links.items():
            link.stored_received = link.received
            if may_release:
                link.release(self._backlog.queues[peer].weight)
            if reachable is None or peer in reachable:
                for frame in link.take_frames(self._membership.build_header(peer), is_busy):
                    frames.append((peer, encode_frame(frame)))
        history, self._scheduler.history = self._scheduler.history, []
        return Output(self._take_changes(), frames, deliveries, history)

    def take_step_records(self) -> list[StepRecord]:
        """Return the records of the model's steps since the last call, for `precede audit --model`."""
        records = self._scheduler.step_records
        if not records:
            return []
        self._scheduler.step_records = []
        return records

    @property
    def knows_a_peer(self) -> bool:
        """Whether this node has taken a frame of any peer, before or after a restart."""
        return self._membership.knows_a_peer

    def build_greeting(self, peer: int) -> bytes:
        """Return a frame without packets. A transport can exchange these first, to refuse a peer before it is used."""
        link = self._links[peer]
        return encode_frame(link.build_greeting(self._membership.build_header(peer)))

    def waiting(self) -> list[Waiting]:
        """Return the messages that have arrived here and are held back, in the order of their senders and numbers."""
        found = {id: Waiting(*message, "buffered") for id, message in self._contents.undelivered.items()}
        for queue in self._backlog.queues.values():
            for index, arrival in enumerate((*queue.refused, *queue.untried)):
                where = "refused" if index < len(queue.refused) else "queued"
                messages = [content.message for content in arrival.contents]
                if isinstance(arrival.packet, Packet):
                    messages = [arrival.packet.message]
                for message in messages:
                    if self.me in message.dests:
                        found.setdefault(message[:2], Waiting(*message, where))
        return [found[id] for id in sorted(found)]

    def unacknowledged(self) -> dict[int, int]:
        """Return, for each peer that has not acknowledged everything, the number of such packets."""
        return {peer: link.unacknowledged for peer, link in self._links.items() if link.unacknowledged}

    @property
    def is_flushed(self) -> bool:
        """Whether the model has transmitted all messages of this node, and the peers have acknowledged every packet."""
        return not self._contents.unsent and not self.unacknowledged()

    @property
    def statistics(self) -> Statistics:
        """Counts of this node."""
        scheduler = self._scheduler
        return Statistics(
            scheduler.sends, self._inbox.count, scheduler.transmitted_packets, scheduler.transmitted_bytes
        )

    def explain_wait(self, to: int | Iterable[int] | None = None) -> str:
        """Return why `send` has just returned None for these destinations."""
        return self._explain_limit(self._destinations.require(to)) or "the algorithm does not let this process send now"

    def _explain_limit(self, dests: frozenset[int]) -> str | None:
        """Return which limit keeps a message to `dests` back, if any.

        Limits hold back only the application's sends, never the protocol's own packets, which could deadlock it. A
        model that is not direct may route a message through any process, so the limits of all count.
        """
        for peer in dests if self.model.direct else range(1, self.processes + 1):
            link = self._links.get(peer)
            if link is None:
                if self._inbox.is_full and peer in dests:
                    return f"{self._limit:,} deliveries of this node are not read or not confirmed"
            elif link.is_full:
                return f"process {peer} is absent or slow: {self._limit:,} packets are on their way to it or wait there"
            elif link.is_peer_busy:
                return f"process {peer} has reached a limit, and asks for no new messages"
        if self._contents.unsent and len(self._contents.unsent) >= min(self._limit, MAX_UNSENT):
            return f"the algorithm has not yet transmitted the last {len(self._contents.unsent)} messages"
        return None

    def _is_busy(self) -> bool:
        """Return whether the peers must stop sending. With a direct model the window of each link is enough."""
        if self.model.direct:
            return False
        if self._inbox.is_full or len(self._contents.undelivered) >= self._limit:
            return True
        return any(link.is_full for link in self._links.values())

    def _find_event(self, depends_on: Dependency) -> int:
        """Return the number of the send or delivery of this node on which a new message depends; 0 for none."""
        if not self.model.semantic:
            raise SetupError(f"depends_on is for semantic models such as gk; {type(self.model).__name__} orders all")
        if depends_on is PREVIOUS:
            return self._scheduler.events
        if depends_on is None:
            return 0
        if isinstance(depends_on, Delivery):
            is_own = self.me in depends_on.to
        else:
            is_own = isinstance(depends_on, Sent) and depends_on.sender == self.me
        if not is_own or depends_on.event > self._scheduler.events:
            raise SetupError("depends_on must be a delivery of this node, what its `send` has returned, or None")
        return depends_on.event

    def _admit(self, link: Link, packet: bytes) -> None:
        """Pass the next packet of a link to the model.

        If the model fails on it, either the packet is malformed or the model has a bug. It is rejected, which makes the
        peer send it again. Only a second failure on the same bytes is blamed on the model.
        """
        arrival = self._packets.decode(link.peer, link.received + 1, packet)
        try:
            self._scheduler.admit(arrival)
        except AlgorithmError as error:
            if packet == self._suspect:
                self._failure = error
                raise
            self._suspect = packet
            raise FrameError(f"the model fails on a packet of process {link.peer}: {error}") from error

    def _settle(self) -> None:
        """Take all steps that are possible now. A failure of the model is kept, for `take_output` to raise."""
        try:
            self._scheduler.settle()
        except AlgorithmError as error:
            self._failure = error

    def _take_changes(self) -> Changes:
        if self._journal is None:
            return {}
        scheduler = self._scheduler
        if self._stored_steps != scheduler.steps:
            self._journal.replace("state", self._process.pack_state())
            self._stored_steps = scheduler.steps
        record = {
            "version": STORED_VERSION,
            "description": self.description,
            "me": self.me,
            "instances": self._membership.instances,
            "counters": (scheduler.sends, scheduler.events, scheduler.clock, scheduler.own_packets, self._inbox.count),
            "links": [link.read_counters() for link in self._links.values()],
            "marks": self._contents.read_marks(),
        }
        self._journal.replace("node", msgpack.packb(record, buf_size=1024))
        return self._journal.take()

    def _restore(self, stored: Mapping[str, bytes]) -> None:
        try:
            record = unpack(stored["node"])
            if record["version"] != STORED_VERSION:
                raise StorageError(
                    f"the stored state has version {record['version']}, and this precede reads version {STORED_VERSION}"
                )
            if (record["description"], record["me"]) != (self.description, self.me):
                raise StorageError(
                    f"the stored state is that of process {record['me']} of {record['description']}, but this is "
                    f"process {self.me} of {self.description}"
                )
            self._restore_parts(record, stored)
        except (FrameError, LookupError, TypeError, ValueError) as error:
            raise StorageError(f"the stored state is damaged ({type(error).__name__}: {error})") from error

    def _restore_parts(self, record: dict[str, Any], stored: Mapping[str, bytes]) -> None:
        scheduler = self._scheduler
        self._membership.instances = record["instances"]
        scheduler.sends, scheduler.events, scheduler.clock, scheduler.own_packets, deliveries = record["counters"]
        self._process.restore_state(stored["state"])
        for link, counters in zip(self._links.values(), record["links"], strict=True):
            link.restore(Counters(*counters), stored)
        for (sender, number), packet in list_records(stored, "held"):
            self._backlog.add(self._packets.decode(sender, number, packet))
        contents = [self._packets.read_content(unpack(data)) for _, data in list_records(stored, "content")]
        self._contents.restore(contents, *record["marks"])
        self._inbox.restore(deliveries, [data for _, data in list_records(stored, "delivery")])
        assert self._journal is not None
        self._journal.take()  # these records are stored already


def _as_bytes(payload: Any) -> bytes:
    if not isinstance(payload, bytes | bytearray | memoryview):
        raise SetupError(f"a payload is bytes, not {type(payload).__name__}: encode it, as with text.encode()")
    return bytes(payload)


def _require_valid_numbers(me: int, processes: int, limit: int, resend_after: float | None) -> None:
    if type(processes) is not int or not 2 <= processes <= MAX_PROCESSES:
        raise SetupError(f"a group has 2 to {MAX_PROCESSES} processes, not {processes!r}")
    if type(me) is not int or not 1 <= me <= processes:
        raise SetupError(f"me={me!r}: give one of the processes 1 to {processes}")
    if type(limit) is not int or limit < 1:
        raise SetupError(f"limit={limit!r}: give a whole number, at least 1")
    if resend_after is not None and not (isinstance(resend_after, int | float) and resend_after > 0):
        raise SetupError(f"resend_after={resend_after!r}: give a positive number of seconds, or None")
