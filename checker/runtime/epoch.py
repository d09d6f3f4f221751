"""One node's run of the model among fixed members. A `Core` begins a new one at each change of the members.

An epoch connects these parts, which know each member by its member rank:

    Link             a reliable FIFO channel with one peer
    Backlog          the packets that the model makes wait
    Process          the model's state
    Scheduler        chooses the model's steps, and carries them out
    ContentTable     the payloads that a model which is not direct may still need
    RetainedCopies   this node's messages that such a model has not transmitted straight to their destinations
    VectorClock      the stamps of this node's messages
    Retention        the delivered messages of others that a third member may lack
    Handover         passes those on and delivers them, if their sender leaves
    DeliveryLog      the order of the latest deliveries, which such a hand-over continues if the model keeps one order
"""

from collections.abc import Callable, Container, Mapping
from typing import Any, NamedTuple

from precede.models import Model, Packet
from .algorithms import Identity, has_claim, keeps_total_order
from .backlog import Backlog
from .codec import Codec, unpack
from .contents import ContentTable, RetainedCopies
from .destinations import Destinations
from .errors import AlgorithmError, FrameError, PeerRefused
from .events import Sent, make_tuple
from .frames import MAX_PACKET_BYTES, Frame, Report, encode_frame
from .handover import Handover
from .inbox import Inbox
from .journal import Journal, list_records
from .link import Counters, Link
from .membership import Membership
from .packets import HANDOVER, Content, PacketCodec, encode_handover
from .process import Process
from .retention import Retention
from .roster import Change, Roster, join_numbers
from .scheduler import Scheduler
from .stamps import UNKNOWN, VectorClock
from .total_order import DeliveryLog, sort_totally

MAX_UNSENT = 64
"""The most messages that a model may keep before it transmits them. Such a buffer is part of the model's state, which
is copied and stored as a whole, so it must stay short."""
REPLY_WINDOWS = 8
"""A link's *window* is the weight that it may carry: normally the limit. While a node's inbox is full, its replies get
this many windows. Two nodes that answer each other would otherwise each wait for the other to read. Each has at most
two windows of requests to answer."""


class Setup(NamedTuple):
    """What the epochs of a core share. `Core` explains the settings."""

    model: Model
    codec: Codec
    identity: Identity
    me: int
    limit: int
    resend_after: float | None
    self_addressed: bool
    inbox: Inbox
    journal: Journal | None
    is_overdue: Callable[[], bool] | None = None


class Activity(NamedTuple):
    """Counts that show whether a model has done anything."""

    packets: int  # transmitted
    events: int  # sends and deliveries
    unsent: int  # its own messages that it holds
    buffered: int  # the messages to it that it holds


class Epoch:
    """The model at one member of `roster`. Methods take and return the members' numbers, not their ranks.

    Raises SetupError or AlgorithmError if the model cannot run with these members.
    """

    def __init__(self, setup: Setup, roster: Roster, instance: int | None = None) -> None:
        model, me, limit, inbox, journal = setup.model, setup.me, setup.limit, setup.inbox, setup.journal
        self.roster, self.peers = roster, [member for member in roster.members if member != me]
        self._is_direct, self._limit, self._inbox = model.direct, limit, inbox
        self._rank, processes = roster.ranks[me], len(roster.members)
        self.destinations = Destinations(model, me, roster.members, setup.self_addressed)
        self.membership = Membership(setup.identity, roster, me, instance)

        needs_fifo_offers = model.channel == "fifo-delivery" or (model.channel == "fifo-arrival" and not model.direct)
        self._process = Process(model, setup.codec, self._rank, processes)
        self._packets = PacketCodec(setup.codec, self._rank, processes, model.direct)
        self.links = {roster.ranks[peer]: Link(peer, limit, setup.resend_after, journal) for peer in self.peers}
        self._backlog = Backlog(processes, may_overtake=not needs_fifo_offers, journal=journal)
        self._contents = ContentTable(self._rank, processes, journal)
        self._copies = RetainedCopies(limit, journal)
        self._clock = VectorClock(processes)
        self.retention = Retention(self._rank, processes, limit, journal)
        self._handover = Handover(self._rank, processes, self._clock, self.retention, journal)
        self.scheduler = Scheduler(
            self._rank, roster, self._process, self._packets, self.links, self._backlog, self._contents, self._copies,
            self._clock, self.retention, inbox, setup.is_overdue,
        )  # fmt: skip
        self._log = DeliveryLog(processes, limit, journal) if keeps_total_order(model) else None
        self.scheduler.delivered = self._log.new if self._log else None
        if roster.epoch > 1:  # a peer that is still in the epoch before would drop the packets
            for link in self.links.values():
                link.hold_until_heard()
        self._stored_steps: int | None = None
        """The number of steps at which the model's state was last stored, if it has been."""
        self._suspect: bytes | None = None
        """The last packet on which the model has failed."""
        self.failure: AlgorithmError | None = None
        """The failure of the model in a step that no call had asked for."""
        self.undeliverable: list[Content] = []
        """After `finish`: the messages for this node that are here and will never be delivered, in causal order."""

    def find_link(self, peer: int) -> Link:
        """Return the link with a peer."""
        return self.links[self.roster.ranks[peer]]

    def send(self, payload: bytes, dests: frozenset[int], event: int | None) -> Sent | None:
        """Let the model send, whatever the limits; None if it has no such step now. Raises AlgorithmError.

        `event` is the node's event on which the message of a semantic model depends.
        """
        roster = self.roster
        if roster.epoch > 1:  # the application's numbers differ from the model's
            payload = roster.wrap_payload(payload, self.scheduler.sends + 1)
            dests = frozenset(sorted(roster.ranks[member] for member in dests))
            event = event and max(0, event - roster.earlier_events)  # all of an earlier epoch comes first anyway
        sent = self.scheduler.send(payload, dests, event)
        if sent and (self._backlog.size or not self._is_direct):
            self.settle()
        return sent

    def receive(self, frame: Frame, takes_packets: bool) -> None:
        """Take a frame that `membership.require_member` has accepted. Raises what `Core.receive` does."""
        link = self.links[frame.sender]
        try:
            self.membership.merge(frame)
        except PeerRefused:
            link.owes_status |= frame.wants_status or bool(frame.packets)  # the answer tells the peer what it has lost
            raise
        link.read_status(frame)
        if not frame.packets:  # then `first` is the number of our first message that the peer has not delivered
            self._copies.discard_up_to(frame.sender, frame.first - 1)
            link.peer_delivered = max(link.peer_delivered, frame.first - 1)
        try:
            for packet in link.put_in_order(frame) if takes_packets else ():
                self._admit(frame.sender, link, packet)
        finally:
            self.settle()
        if frame.report:
            self._read_report(frame.sender, frame.report, is_heartbeat=frame.wants_status)
        if self.failure:
            raise self.failure

    def _read_report(self, rank: int, report: Report, is_heartbeat: bool) -> None:
        baselines = self._clock.baselines
        baselines[rank] = max(baselines[rank], report.baseline)
        # A sender that is restored from a backup may use the numbers again that no peer has got.
        highest = max(self._clock.delivered[rank], baselines[rank])
        self.retention.hear(rank, report, highest, is_heartbeat)

    def _admit(self, rank: int, link: Link, packet: bytes) -> None:
        """Pass the next packet of a link to the model.

        If the model fails on it, either the packet is malformed or the model has a bug. It is rejected, which makes the
        peer send it again. Only a second failure on the same bytes is blamed on the model.
        """
        if packet[:1] == HANDOVER:  # not for the model
            item = self._packets.decode_handover(packet)
            if not self._is_direct and isinstance(item, Content) and item.message.sender == rank:  # from `freeze`
                return self._contents.add(item)
            return self._handover.take(item)
        arrival = self._packets.decode(rank, link.received + 1, packet)
        try:
            self.scheduler.admit(arrival)
        except AlgorithmError as error:
            if packet == self._suspect:
                self.failure = error
                raise
            self._suspect = packet
            raise FrameError(f"the model fails on a packet of process {link.peer}: {error}") from error

    def settle(self) -> None:
        """Take all steps that are possible now."""
        try:
            self.scheduler.settle()
        except AlgorithmError as error:
            self.failure = error

    def tick(self, now: float) -> None:
        """Resend, and take the steps of the model that wait for a tick."""
        for link in self.links.values():
            link.tick(now)
        try:
            self.scheduler.tick()
        except AlgorithmError as error:
            self.failure = error

    @property
    def needs_tick(self) -> bool:
        """Whether a tick could have an effect, now or later."""
        return self.scheduler.needs_tick or any(link.awaits_status for link in self.links.values())

    def read_activity(self) -> Activity:
        """Return the present counts."""
        unsent, buffered = len(self._contents.unsent), len(self._contents.undelivered)
        return Activity(self.scheduler.transmitted_packets, self.scheduler.events, unsent, buffered)

    def freeze(self) -> None:
        """Stop the model for good, and hand each peer the messages for it that it may not have."""
        self.scheduler.is_frozen = True
        for rank, link in self.links.items():
            for data in self._copies.take(rank):
                link.enqueue(encode_handover(self._packets.read_content(unpack(data))))

    def hand_over(self, change: Change) -> None:
        """Pass on the messages of those who leave to each survivor that may lack them."""
        leavers = [rank for rank, link in self.links.items() if not change.keeps(link.peer)]
        undelivered = [content for content, _ in self.list_undelivered()]
        for rank, link in self.links.items():
            if rank not in leavers:
                for packet in self._handover.build_packets(rank, leavers, undelivered, self.scheduler.sends):
                    link.enqueue(packet)
        if self._log:
            self._report_order(self._log, self._list_survivors(change), self._handover.list_open(leavers, undelivered))

    def _list_survivors(self, change: Change) -> tuple[int, ...]:
        return tuple(self.roster.ranks[member] for member in self.roster.members if change.keeps(member))

    def _report_order(self, log: DeliveryLog, survivors: tuple[int, ...], open_messages: list[Content]) -> None:
        log.keep_new(self._clock.delivered)
        report = log.build_report(self._rank, survivors, open_messages)
        if len(packet := encode_handover(report)) <= MAX_PACKET_BYTES:  # or else `finish` misses it, everywhere
            self._handover.take(report)
            for rank in survivors:
                if rank != self._rank:
                    self.links[rank].enqueue(packet)

    def finish(self, change: Change) -> None:
        """Deliver what can be delivered without the model, and put the rest into `undeliverable`. Raises OrderLost."""
        deliverable, rest = self._handover.divide([content for content, _ in self.list_undelivered()])
        if self._log and deliverable and len(survivors := self._list_survivors(change)) > 1:
            reports = [self._handover.reports.get((rank, survivors)) for rank in survivors]
            deliverable = sort_totally(deliverable, reports, has_claim(self._process.model, "CausalOrder"))
        self.scheduler.deliver_handed(deliverable)
        self.undeliverable = self._handover.sort_causally(rest)

    def explain_no_handover(self) -> str | None:
        """Return why the survivors might differ if a member died now; None if no reason is known."""
        if len(self.links) < 2:
            return None
        if self._clock.is_partial or not all(map(self._handover.knows_arrivals, self.links)):
            return "the group has been upgraded, and this node does not know yet that all members have met since"
        if senders := join_numbers(map(self.roster.find_member, self.retention.list_overflowed())):
            return f"the messages of process {senders} that others may lack have been more than this node can keep"
        return None

    def take_frames(self, reachable: Container[int] | None) -> list[tuple[int, bytes]]:
        """Return the frames that are due, each with its peer. The state must be stored before they leave."""
        is_busy, may_release = self._is_busy(), not self._inbox.is_full
        self.retention.keep_new()
        if self._log:
            self._log.keep_new(self._clock.delivered)
        baseline, stable = self._publish_baseline(), self._list_stable()
        last = tuple(map(min, self._clock.list_last_sends(), stable))
        frames = []
        for rank, link in self.links.items():
            link.report = make_tuple(Report, (self._clock.delivered[rank], baseline, stable, last))
            link.stored_received, link.last_delivered = link.received, self._contents.last_delivered[rank]
            link.awaits_delivery = self._copies.has_any(rank)
            if may_release:
                link.release(self._backlog.queues[rank].weight)
            if reachable is None or link.peer in reachable:
                for frame in link.take_frames(self.membership.build_header(rank), is_busy):
                    frames.append((link.peer, encode_frame(frame)))
        return frames

    def _publish_baseline(self) -> int:
        baselines = self._clock.baselines
        if baselines[self._rank] == UNKNOWN:
            baselines[self._rank] = self.scheduler.sends
        return baselines[self._rank]

    def _list_stable(self) -> tuple[int, ...]:
        """Return, by rank, up to which number each peer has the messages of this node that are for it."""
        stable = [0] * (len(self.links) + 2)
        for rank, link in self.links.items():
            may_lack_some = link.unacknowledged or self._copies.has_any(rank)
            stable[rank] = link.peer_delivered if may_lack_some else self.scheduler.sends
        return tuple(stable)

    def build_greeting(self, peer: int, wants_answer: bool = False) -> bytes:
        """Return a frame without packets, which reports only what is stored."""
        frame = self.find_link(peer).build_greeting(self.membership.build_header(self.roster.ranks[peer]))
        return encode_frame(frame._replace(wants_status=wants_answer))

    def list_undelivered(self) -> list[tuple[Content, str]]:
        """Return the undelivered messages to this node, each with where it waits: "buffered" in the model's state,
        "refused" by the model, or "queued" and not yet offered to it."""
        contents = self._contents
        found = {content.message[:2]: (content, "buffered") for content in contents.list_undelivered()}
        for queue in self._backlog.queues.values():
            for index, arrival in enumerate((*queue.refused, *queue.untried)):
                for content in arrival.contents:
                    sender, number, dests = content.message
                    if self._rank in dests and number > contents.last_delivered[sender]:
                        where = "refused" if index < len(queue.refused) else "queued"
                        found.setdefault((sender, number), (content, where))
        return [found[id] for id in sorted(found)]

    @property
    def has_unsent(self) -> bool:
        """Whether the model holds messages of this node that it has not transmitted."""
        return bool(self._contents.unsent)

    def has_messages_for(self, peer: int) -> bool:
        """Return whether a peer may lack a message, and not just signals, of the packets that are unacknowledged."""
        packets = self.find_link(peer).list_unacknowledged()
        if self._is_direct or self._copies.has_any(self.roster.ranks[peer]):
            return bool(packets)
        decode = self._packets.decode
        return any(data[:1] == HANDOVER or isinstance(decode(self._rank, 0, data).packet, Packet) for data in packets)

    def has_unsent_up_to(self, number: int) -> bool:
        """Return whether one of those has this number or a lower one."""
        return any(unsent <= number for _, unsent in self._contents.unsent)

    @property
    def has_too_many_unsent(self) -> bool:
        """Whether those have reached their limit."""
        return len(self._contents.unsent) >= min(self._limit, MAX_UNSENT)

    def explain_limit(self, dests: frozenset[int], is_reply: bool) -> str | None:
        """Return which limit keeps a message to `dests` back, if any.

        Limits hold back only the application's sends, never the protocol's own packets, which could deadlock it. A
        model that is not direct may route a message through any process, so the limits of all count.
        """
        is_urgent = is_reply and self._inbox.is_full
        window, ranks = self._limit * (REPLY_WINDOWS if is_urgent else 1), self.roster.ranks
        for peer in dests if self._is_direct else self.roster.members:
            link = self.links.get(ranks[peer])
            if link is None:  # this node itself
                if self._inbox.weight >= window and peer in dests:
                    return f"{window:,} deliveries of this node are not read or not confirmed"
            elif link.outgoing_weight >= window:
                text = f"process {peer} is absent or slow: {window:,} packets are on their way to it or wait there"
                return text + (" (each full 4 KiB counts as a packet)" if link.has_large_packets else "")
            elif link.is_peer_busy and not is_urgent:
                return f"process {peer} has reached a limit, and asks for no new messages"
        if self._contents.unsent and self.has_too_many_unsent:
            return f"the algorithm has not yet transmitted the last {len(self._contents.unsent)} messages"
        return None

    def list_deadlocked(self, dests: frozenset[int]) -> list[int]:
        """Return the members that have no room for a reply to `dests`, and that wait for this node to read."""
        if not self._inbox.is_full:
            return []
        window, me = self._limit * REPLY_WINDOWS, self.roster.find_member(self._rank)
        links = [link for link in self.links.values() if link.peer in dests or not self._is_direct]
        # Only a peer that replies with a full inbox of its own goes so far beyond its window.
        full = [link for link in links if link.outgoing_weight >= window]
        stuck = [link.peer for link in full if link.incoming_weight > 2 * self._limit]
        return [me, *stuck] if me in dests and self._inbox.weight >= window else stuck

    def _is_busy(self) -> bool:
        """Return whether the peers must stop sending. With a direct model the window of each link is enough."""
        if self._is_direct:
            return False
        if self._inbox.is_full or len(self._contents.undelivered) >= self._limit:
            return True
        return any(link.is_full for link in self.links.values())

    def write_records(self, journal: Journal) -> dict[str, Any]:
        """Record the model's state, and return the epoch's fields of the record `node`."""
        scheduler = self.scheduler
        if self._stored_steps != scheduler.steps:
            journal.replace("state", self._process.pack_state())
            self._stored_steps = scheduler.steps
        self.retention.write_records(journal)
        return {
            "clock": self._clock.read_record(),
            "dropped": list(self.retention.dropped.items()),
            "instances": self.membership.instances,
            "counters": (scheduler.sends, scheduler.events, scheduler.clock, scheduler.own_packets, self._inbox.count),
            "links": [link.read_counters() for link in self.links.values()],
            "marks": self._contents.read_marks(),
        }

    def restore(self, record: dict[str, Any], stored: Mapping[str, bytes]) -> None:
        """Go on from the decoded record `node`, and the other records."""
        scheduler = self.scheduler
        self.membership.instances = record["instances"]
        scheduler.sends, scheduler.events, scheduler.clock, scheduler.own_packets, deliveries = record["counters"]
        self._process.restore_state(stored["state"])
        for link, counters in zip(self.links.values(), record["links"], strict=True):
            link.restore(Counters(*counters), stored)
        for (sender, number), packet in list_records(stored, "held"):
            self._backlog.add(self._packets.decode(sender, number, packet))
        contents = [self._packets.read_content(unpack(data)) for _, data in list_records(stored, "content")]
        self._contents.restore(contents, *record["marks"])
        self._copies.restore(stored)
        if "clock" in record:
            self._clock.restore(record["clock"])
            self.retention.dropped = dict(record["dropped"])
        elif scheduler.events:
            self._clock.upgrade(scheduler.sends, self._contents.last_delivered)
        self.retention.restore(stored, self._packets.read_content)
        self._handover.restore(stored, self._packets)
        if self._log:
            self._log.restore(stored, self._clock.delivered)
        self._inbox.restore(deliveries, [data for _, data in list_records(stored, "delivery")])

    def retain_own_messages(self, stored: Mapping[str, bytes]) -> None:
        """Make the copies that a store of version 1 lacks, of the messages that are unsent or unacknowledged."""
        if self._is_direct:
            return
        packets = (self._packets.decode(self._rank, number, data) for (_, number), data in list_records(stored, "out"))
        contents = [*self._contents.list_unsent(), *(content for packet in packets for content in packet.contents)]
        own = {content.message.number: content for content in contents if content.message.sender == self._rank}
        for number in sorted(own):
            for rank in own[number].message.dests - {self._rank}:
                self._copies.add(rank, own[number])
