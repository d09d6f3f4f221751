"""One node of the causal ordering layer, without any input or output of its own.

Payloads, frames and clock ticks go in; frames, deliveries and changes of the stored state come out. Given the same
inputs and `instance`, a core gives the same outputs, which is what lets `precede check --program` explore it.

The core has these parts:

    Epoch        runs the model over reliable links, between two changes of the members
    Succession   replaces the epoch at such a change
    Inbox        the deliveries that the application has not confirmed
    RecordList   the outbox, with accepted messages that the model cannot send yet; and the undeliverable messages
    Journal      the changes to store, for a restart

Most methods only pass a question on to one of these. A transport needs four: it calls `send`, `receive` and `tick` as
things happen, and after each `take_output`, whose changes it stores, and whose frames it then transmits.
"""

from collections import Counter
from collections.abc import Callable, Collection, Container, Iterable, Iterator, Mapping
from enum import Enum
from typing import Any, NamedTuple

from .algorithms import AnyModel, Identity, find_code, load_model
from .codec import Codec
from .epoch import Epoch, Setup
from .errors import AlgorithmError, SetupError, StateLost
from .events import Delivery, NewEpoch, Sent, Undeliverable, Waiting
from .frames import MAX_PAYLOAD_BYTES
from .inbox import Inbox
from .journal import Changes, Journal, RecordList
from .node_record import adopt_record, pack_node_record, report_damage, unpack_node_record
from .roster import MAX_PROCESSES, Change, Roster, join_numbers, require_epoch, require_members, require_numbers
from .step_records import StepRecord, describe_start
from .succession import Succession

DEFAULT_LIMIT = 10_000
MAX_POSITION = 2**62
_REFUSED_BY_MODEL = "the algorithm does not let this process send now"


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


class Outgoing(NamedTuple):
    """A message for the outbox. `to` is None for all others, and `event` None unless it names what it depends on."""

    payload: bytes
    to: frozenset[int] | None
    event: int | None


class _Asker(NamedTuple):
    """The sender and the epoch of a delivery that a reply answers."""

    member: int
    epoch: int


class Core:
    """Process `me` of the members 1 to `processes`, which all run `model`.

    `group` names the group. Frames and records with another name are refused, so choose a new one whenever all members
    start anew. A member that is added later gives the `epoch` that it joins, and the members' numbers as `processes`.
    `addresses` is any text about the members that the transport wants stored with them.

    `limit` bounds the packets on their way to each peer or waiting there, and the unconfirmed deliveries; each counts
    once more for every full 4 KiB. Unacknowledged packets are resent after `resend_after` seconds. Give None for a
    transport that loses frames only when a connection breaks, and then call `resend`.

    With `stored`, the node is durable. Keep a key-value store of records, and apply each `Output.changes` to it: that
    maps a key to its new bytes, or to None to delete it. Pass the store's contents as `stored`, so {} at first.
    With `confirms`, which is the default for a durable node, a delivery counts against the limit until `confirm`.
    `self_addressed` lets messages go to their own sender; by default the model's `self_messages` decides. A new node
    draws a random number, by which its peers notice if it loses its state; `instance` fixes it, for repeatable tests.
    A new node counts the inbox positions of its deliveries on from `last_position`; a stored one must have reached
    that. With `records_steps`, the core keeps a record of each step of the model until `take_step_records`.
    While `is_overdue` returns True, a call leaves the model's further steps to the next tick.

    Raises SetupError, AlgorithmError, StateLost, or StorageError for records that are damaged or of another node.
    """

    def __init__(
        self,
        model: AnyModel,
        *,
        me: int,
        processes: int | Collection[int],
        limit: int = DEFAULT_LIMIT,
        resend_after: float | None = 0.2,
        stored: Mapping[str, bytes] | None = None,
        confirms: bool | None = None,
        self_addressed: bool | None = None,
        instance: int | None = None,
        group: str | None = None,
        epoch: int = 1,
        addresses: str = "",
        last_position: int = 0,
        records_steps: bool = False,
        is_overdue: Callable[[], bool] | None = None,
    ) -> None:
        roster = given = _build_roster(me, processes, epoch, is_new=not stored)  # stored members may replace the given
        _require_valid_numbers(limit, resend_after, last_position)
        self.model, self.me = load_model(model), me
        if self_addressed is None:
            self_addressed = self.model.self_messages != "forbidden"
        if self_addressed and self.model.self_messages == "at-send":
            raise SetupError('self_messages = "at-send": an own copy travels like any other; use "network"')
        code = find_code(self.model)
        self._identity = identity = Identity(self.model, code, self_addressed, group)
        self._confirms = stored is not None if confirms is None else confirms
        self._journal = journal = None if stored is None else Journal()
        self._inbox = Inbox(limit, journal)
        self._inbox.count = self._first_position = last_position
        self._outbox = RecordList("outbox", Outgoing, journal)
        self._askers: dict[int, _Asker] = {}
        """Whom each reply in the outbox answers, by the reply's index there."""
        self._undeliverable = RecordList("undeliverable", Undeliverable, journal)
        self._node_record = b""
        """The last stored bytes of the record with the key "node", which has the identity, members and counters."""

        record = None
        if stored and journal:
            with report_damage():
                journal.restore(stored)
                record = unpack_node_record(stored, journal.checksum)
                roster = adopt_record(record, identity, given, me)
        setup = Setup(
            model=self.model, codec=Codec(code), identity=identity, me=me, limit=limit, resend_after=resend_after,
            self_addressed=self_addressed, inbox=self._inbox, journal=journal, is_overdue=is_overdue,
        )  # fmt: skip
        self._succession = Succession(setup, roster, addresses, instance)
        self._epoch = self._succession.epoch
        if stored and record:
            with report_damage():
                self._restore(record, stored, given)
        if self._inbox.count < last_position:
            raise StateLost(
                f"the application has handled delivery {last_position}, but the stored state of the node ends at "
                f"{self._inbox.count}: it is an older copy, or that of an earlier life of the group"
            )
        if records_steps:
            self._epoch.scheduler.step_records = [] if stored else [self._describe_start()]
        self._epoch.settle()

    # The group

    @property
    def epoch(self) -> int:
        """1, and 1 more for each change of the members."""
        return self._epoch.roster.epoch

    @property
    def members(self) -> tuple[int, ...]:
        """The numbers of the present members, in rising order."""
        return self._epoch.roster.members

    @property
    def processes(self) -> int:
        """The number of the present members."""
        return len(self.members)

    @property
    def everybody(self) -> frozenset[int]:
        """The members to which a message goes by default."""
        return self._epoch.destinations.everybody

    @property
    def addresses(self) -> str:
        """The transport's text about the present members."""
        return self._succession.addresses

    @property
    def ignored_addresses(self) -> str | None:
        """The `addresses` that were given, if those of the stored state count instead."""
        return self._succession.ignored_addresses

    def move(self, addresses: str) -> None:
        """Store other `addresses` for the present members."""
        self._succession.addresses, self._succession.ignored_addresses = addresses, None

    @property
    def description(self) -> str:
        """The algorithm, the members and the group's name, which must be the same at all nodes."""
        return self._epoch.membership.description

    # Inputs

    def send(
        self,
        payload: bytes,
        to: int | Iterable[int] | None = None,
        depends_on: Dependency = PREVIOUS,
        is_reply: bool = False,
    ) -> Sent | None:
        """Send `payload` to one process, several, or by default all others. Return None if that is not possible now:
        `explain_wait` says why, and a later frame, tick or confirmation may change it.

        For a semantic model such as gk, `depends_on` is the latest send or delivery of this node on which the message
        depends, or None; by default it is the previous one. `is_reply` says that the application confirms nothing
        until this is sent; while its inbox is full, such a message may exceed the limit.

        Raises SetupError or AlgorithmError, and sends nothing.
        """
        if type(payload) is not bytes or len(payload) > MAX_PAYLOAD_BYTES:
            payload = _require_payload(payload)
        dests = self._epoch.destinations.require(to)
        if self._outbox.items:
            self._drain_outbox()
        event = self._find_event(depends_on) if self.model.semantic or depends_on is not PREVIOUS else None
        is_changing_members = self._succession.transition.own
        if is_changing_members or self._outbox.items or self._epoch.explain_limit(dests, is_reply):
            return None
        return self._epoch.send(payload, dests, event)

    def prepare(
        self, payload: bytes, to: int | Iterable[int] | None = None, depends_on: Dependency = PREVIOUS
    ) -> Outgoing:
        """Check the arguments of a send, and return them for `enqueue`. `to` may name members that have been removed,
        as in a reply to one of their last messages. Raises SetupError."""
        dests = None if to is None else frozenset(require_numbers(to, "to"))
        if not dests or dests.isdisjoint(self._succession.former_members):
            self.require_destinations(dests)
        elif present := dests - self._succession.former_members:
            self.require_destinations(present)
        return Outgoing(
            _require_payload(payload), dests, None if depends_on is PREVIOUS else self._find_event(depends_on)
        )

    def enqueue(self, message: Outgoing, reply_to: Delivery | None = None) -> None:
        """Accept a message whatever the limits, so that it is stored with the next output, as a confirmation is.

        It is sent before any later one, to those of its destinations that are members then. If there is none, or if the
        model fails on it, it becomes `undeliverable`. If it names the sender of `reply_to` as a destination, it never
        goes to a new node that has replaced that member.
        """
        index = self._outbox.append(message)
        if reply_to and message.to and reply_to.sender in message.to:
            self._askers[index] = _Asker(reply_to.sender, reply_to.epoch)
        self._drain_outbox()

    def _drain_outbox(self) -> None:
        """Send the messages of the outbox in their order, until one has to wait."""
        while self._outbox.items and not self._succession.transition.own and not self._epoch.has_too_many_unsent:
            index, (payload, to, event) = next(iter(self._outbox.items.items()))
            if self.model.semantic and event is None:
                event = self._find_event(PREVIOUS)
            try:
                dests = self.require_destinations(to and self._find_remaining(to, self._askers.get(index)))
                if not self._epoch.send(payload, dests, event):
                    return
            except (SetupError, AlgorithmError) as error:
                to = to or self.everybody
                self._undeliverable.append(Undeliverable(self.me, 0, to, payload, self.epoch, f"not sent: {error}"))
            self._outbox.remove(index)
            self._askers.pop(index, None)

    def _find_remaining(self, to: frozenset[int], asker: _Asker | None) -> frozenset[int]:
        """Return those of `to` that are still members, except one that has replaced the `asker`. Raises SetupError."""
        remaining = to.intersection(self.members)
        if asker and asker.member in remaining and self._succession.has_left(asker.member, asker.epoch):
            if len(remaining) == 1:
                raise SetupError(f"it answers process {asker.member} of epoch {asker.epoch}, which has been replaced")
            return remaining - {asker.member}
        return remaining or to  # if all have left, the caller's check names them

    def require_destinations(self, to: int | Iterable[int] | None) -> frozenset[int]:
        """Return the argument `to` of `send` as a set. Raises SetupError if the model is not made for it."""
        return self._epoch.destinations.require(to)

    def receive(self, data: bytes, sender: int | None = None) -> None:
        """Take a frame of a peer, which must be `sender` if that is given. Repeated and overtaken frames are fine.

        Raises FrameError (or its subclass PeerRefused) for one that is refused; the node can go on. After StateLost or
        AlgorithmError it cannot.
        """
        self._succession.receive(bytes(data), sender)

    def tick(self, now: float) -> None:
        """Let time pass; `now` is in seconds, from any clock that never goes back. While `needs_tick`, call this every
        few milliseconds: it resends, and paces the model's internal steps."""
        self._epoch.tick(now)
        self._succession.transition.tick(now)

    @property
    def needs_tick(self) -> bool:
        """Whether a tick could have an effect, now or later."""
        return self._epoch.needs_tick or bool(self._succession.transition.own or self._outbox.items)

    def resend(self, peer: int) -> None:
        """Transmit again all that `peer` has not acknowledged, as is necessary on a new connection."""
        self._succession.resend(peer)

    def confirm(self, delivery: Delivery | NewEpoch) -> None:
        """Say that the application has finished with this and all before it. Raises SetupError."""
        if isinstance(delivery, NewEpoch):
            self._inbox.confirm_epoch(delivery)
        else:
            self._inbox.confirm(delivery.position)

    @property
    def new_epochs(self) -> Collection[NewEpoch]:
        """The beginnings of epochs that are not confirmed, by themselves or with a later delivery. Oldest first."""
        return self._inbox.new_epochs

    def has_left(self, delivery: Delivery) -> bool:
        """Return whether the sender of a delivery has been removed or replaced since."""
        return self._succession.has_left(delivery.sender, delivery.epoch)

    def skip(self, position: int) -> None:
        """After a restart: do not repeat the deliveries up to `position`, which were handled. Raises SetupError."""
        self._inbox.skip(position)

    @property
    def unconfirmed(self) -> range:
        """The inbox positions of the deliveries that are not confirmed."""
        return range(self._inbox.confirmed + 1, self._inbox.count + 1)

    # Changing the members

    def change_members(
        self, members: Iterable[int], *, epoch: int, replace: int | Iterable[int] = (), addresses: str = ""
    ) -> None:
        """Ask to begin the next `epoch` with these members, of which those in `replace` come with a new state.

        Each remaining member must ask for the same. Nothing can be sent until `take_output` has begun that epoch;
        `explain_change` says what it waits for. The request is stored. Repeating the latest one does nothing.

        Raises SetupError, AlgorithmError if the model cannot start with these members, or ChangeConflict if it is too
        late for this change; nothing has changed then.
        """
        require_epoch(epoch)
        if not isinstance(addresses, str) or not addresses.isprintable():
            raise SetupError(f"addresses={addresses!r:.100}: give one line of text")
        self._succession.request(
            Change(epoch, require_members(members), require_numbers(replace, "replace"), addresses)
        )

    @property
    def requested_change(self) -> Change | None:
        """The unfinished change for which this node has asked."""
        own = self._succession.transition.own
        return own.change if own else None

    @property
    def last_change(self) -> Change | None:
        """The change that has led this node into its epoch."""
        return self._succession.beginning

    def explain_change(self) -> str | None:
        """Return what a change of the members waits for; None if neither this node nor a peer has asked for one."""
        return self._succession.transition.explain()

    def explain_conflict(self) -> str | None:
        """Return which remaining member asks for another change than this node, if any."""
        return self._succession.transition.explain_conflict()

    @property
    def retained(self) -> int:
        """How many delivered messages of other members are kept, since a third member may lack them."""
        return self._epoch.retention.count

    def explain_no_handover(self) -> str | None:
        """Return why the survivors might differ if a member died now; None if no reason is known."""
        return self._epoch.explain_no_handover()

    @property
    def undeliverable(self) -> Collection[Undeliverable]:
        """The messages that will never be delivered, by epoch and in causal order. They are stored until `dismiss`."""
        return self._undeliverable.items.values()

    def dismiss(self, messages: Iterable[Undeliverable]) -> None:
        """Forget these undeliverable messages, since the application has dealt with them."""
        wanted = Counter(messages)
        for index, message in list(self._undeliverable.items.items()):
            if wanted[message]:
                wanted[message] -= 1
                self._undeliverable.remove(index)

    # Outputs

    def take_output(self, reachable: Container[int] | None = None) -> Output:
        """Return what the inputs since the last call have produced. Frames for peers that are not `reachable` are kept
        for a later call. Raises AlgorithmError if the model has failed in a step that no call had asked for, or
        StateLost if the last messages of an epoch cannot be put into the model's total order."""
        self._drain_outbox()
        if self._epoch.failure:
            raise self._epoch.failure
        scheduler = self._epoch.scheduler
        # An epoch begins only here, so that no greeting reveals it before it is stored.
        if ended := self._succession.advance():
            self._begin_epoch(ended)
        history, scheduler.history = scheduler.history, []
        deliveries = self._inbox.take_new()
        if not self._confirms:
            self._inbox.confirm(self._inbox.count)
            self._inbox.new_epochs.clear()
        frames = self._succession.take_frames(reachable)
        return Output(self._take_changes(), frames, deliveries, history)

    def _begin_epoch(self, ended: Epoch) -> None:
        reason = "the epoch ended before all that it depends on was known to be delivered here"
        for content in ended.undeliverable:
            fields = ended.roster.translate(content.message, content.payload)
            self._undeliverable.append(Undeliverable(*fields, ended.roster.epoch, reason))
        self._epoch = self._succession.epoch
        before, now = ended.scheduler, self._epoch.scheduler
        now.transmitted_packets, now.transmitted_bytes = before.transmitted_packets, before.transmitted_bytes
        if before.step_records is not None:
            now.step_records = [*before.step_records, self._describe_start()]
        self._epoch.settle()

    def _describe_start(self) -> StepRecord:
        return describe_start(self._epoch.roster.ranks[self.me], self.processes, self.description)

    def take_step_records(self) -> list[StepRecord]:
        """Return the records of the model's steps since the last call, for `precede audit --model`."""
        records = self._epoch.scheduler.step_records
        if not records:
            return []
        self._epoch.scheduler.step_records = []
        return records

    # Questions of the transport and the application

    @property
    def knows_a_peer(self) -> bool:
        """Whether this node has taken a frame of any peer, before or after a restart."""
        return self._epoch.membership.knows_a_peer or self.last_change is not None

    def knows(self, peer: int) -> bool:
        """Return whether this node has heard of the peer's state, and so would refuse another node in its place."""
        return self._epoch.membership.knows(peer)

    def count_received(self, peer: int) -> int:
        """Return how many packets of a peer have arrived in this epoch."""
        return self._epoch.find_link(peer).received if peer in self._epoch.roster.ranks else 0

    def has_unstored_packets(self, peer: int) -> bool:
        """Return whether packets of a peer have arrived since the last `take_output`. A greeting leaves those out."""
        is_peer = peer != self.me and peer in self._epoch.roster.ranks
        return is_peer and self.count_received(peer) > self._epoch.find_link(peer).stored_received

    def build_greeting(self, peer: int, wants_answer: bool = False) -> bytes:
        """Return a frame without packets. A transport can exchange these first, to refuse a peer before it is used.
        With `wants_answer`, it serves as a heartbeat, by which an idle core frees its `retained` messages."""
        return self._succession.build_greeting(peer, wants_answer)

    def waiting(self) -> list[Waiting]:
        """Return the messages that have arrived here and are held back, in the order of their senders and numbers."""
        waiting = []
        for content, where in self._epoch.list_undelivered():
            sender, number, to, _ = self._epoch.roster.translate(content.message, content.payload)
            waiting.append(Waiting(sender, number, to, where))
        return waiting

    def unacknowledged(self) -> dict[int, int]:
        """Return, for each peer that has not acknowledged everything, the number of such packets."""
        return {link.peer: link.unacknowledged for link in self._epoch.links.values() if link.unacknowledged}

    def read_backlog(self, peer: int) -> int:
        """Return how many packets are on their way to a peer, for a status report; see `Link.backlog`."""
        return self._epoch.find_link(peer).backlog if peer in self._epoch.roster.ranks else 0

    @property
    def has_outbox(self) -> bool:
        """Whether a message that was accepted with `enqueue` has to wait."""
        return bool(self._outbox.items)

    @property
    def is_flushed(self) -> bool:
        """Whether the model has transmitted all messages of this node, and the peers have acknowledged every packet."""
        return not (self._outbox.items or self._epoch.has_unsent or self.unacknowledged())

    def explain_unflushed(self, departed: Container[int]) -> str | None:
        """Return what the peers lack of this node, if anything. Signals for `departed` peers do not count."""
        lacking = [peer for peer in self.unacknowledged() if peer not in departed or self._epoch.has_messages_for(peer)]
        if lacking:
            return f"process {join_numbers(lacking)} may never get some of its packets"
        return "some of its messages were never transmitted" if self._outbox.items or self._epoch.has_unsent else None

    def watch_flush(self) -> Callable[[], bool]:
        """Return a function that tells the same as `is_flushed`, but disregards the messages that are sent from now on.

        Call it after each `take_output`, until it returns True.
        """
        waits = self._wait_for_earlier_sends()
        next(waits, None)  # this notes what has been sent so far
        return lambda: next(waits, True)

    def _wait_for_earlier_sends(self) -> Iterator[bool]:
        """Yield False while a message is in the outbox, then while the model holds it, and then while it travels."""
        if self._outbox.items:
            index, last = next(reversed(self._outbox.items.items()))
            while self._outbox.items.get(index) is last:
                yield False
        epoch, sends = self._epoch, self._epoch.scheduler.sends  # an epoch ends only when its survivors have everything
        while epoch is self._epoch and epoch.has_unsent_up_to(sends):
            yield False
        # The second round is for what the model transmits in reply, as `abcast` does with a message's final timestamp.
        for _ in range(1 if self.model.direct else 2):
            packets = [(link, link.enqueued) for link in epoch.links.values()]
            while epoch is self._epoch and not all(link.has_acknowledged(number) for link, number in packets):
                yield False

    @property
    def statistics(self) -> Statistics:
        """Counts of this node."""
        scheduler = self._epoch.scheduler
        sends = self._epoch.roster.earlier_sends + scheduler.sends + len(self._outbox.items)
        deliveries = self._inbox.count - self._first_position
        return Statistics(sends, deliveries, scheduler.transmitted_packets, scheduler.transmitted_bytes)

    def explain_wait(self, to: int | Iterable[int] | None = None) -> str:
        """Return why `send` has just returned None for these destinations."""
        return self.explain_limit(self.require_destinations(to)) or _REFUSED_BY_MODEL

    def explain_limit(self, dests: frozenset[int], is_reply: bool = False) -> str | None:
        """Return what keeps a message to these members from being offered to the model, if anything."""
        if self.requested_change:
            return self.explain_change()
        return self._epoch.explain_limit(dests, is_reply) or (_REFUSED_BY_MODEL if self._outbox.items else None)

    def list_deadlocked(self, dests: frozenset[int]) -> list[int]:
        """Return the members that have no room for a reply to `dests`, and that wait for this node to confirm."""
        return [] if self.requested_change else self._epoch.list_deadlocked(dests)

    def _find_event(self, depends_on: Dependency) -> int:
        """Return the number of the send or delivery of this node on which a new message depends; 0 for none."""
        if not self.model.semantic:
            raise SetupError(f"depends_on is for semantic models such as gk; {type(self.model).__name__} orders all")
        events = self._epoch.roster.earlier_events + self._epoch.scheduler.events
        if depends_on is PREVIOUS:
            return events
        if depends_on is None:
            return 0
        if isinstance(depends_on, Delivery):
            is_own = self.me in depends_on.to
        else:
            is_own = isinstance(depends_on, Sent) and depends_on.sender == self.me
        if not is_own or depends_on.event > events:
            raise SetupError("depends_on must be a delivery of this node, what its `send` has returned, or None")
        return depends_on.event

    # The stored state

    def _take_changes(self) -> Changes:
        if self._journal is None:
            return {}
        fields = self._epoch.write_records(self._journal) | self._succession.read_record()
        fields["first_position"] = self._first_position
        if self._askers:
            fields["askers"] = self._askers
        changes = self._journal.take()
        record = pack_node_record(self._identity, self._epoch.roster, self.me, fields, self._journal.checksum)
        if record != self._node_record:
            changes["node"] = self._node_record = record
        return changes

    def _restore(self, record: dict[str, Any], stored: Mapping[str, bytes], given: Roster) -> None:
        assert self._journal is not None
        self._epoch.restore(record, stored)
        self._outbox.restore(stored)
        self._undeliverable.restore(stored)
        self._first_position = record.get("first_position", 0)
        self._askers = {index: _Asker(*asker) for index, asker in dict(record.get("askers", ())).items()}
        self._journal.forget_changes()
        if record["version"] == 1:  # an old store, without retained copies and without changes of the members
            self._epoch.retain_own_messages(stored)
        else:
            self._succession.restore(record, given)


def _require_payload(payload: Any) -> bytes:
    if not isinstance(payload, bytes | bytearray | memoryview):
        raise SetupError(f"a payload is bytes, not {type(payload).__name__}: encode it, as with text.encode()")
    if len(data := bytes(payload)) > MAX_PAYLOAD_BYTES:
        raise SetupError(f"a payload has at most {MAX_PAYLOAD_BYTES:,} bytes, not {len(data):,}")
    return data


def _build_roster(me: int, processes: int | Collection[int], epoch: int, is_new: bool) -> Roster:
    require_epoch(epoch)
    if type(processes) is int and 2 <= processes <= MAX_PROCESSES:
        processes = range(1, processes + 1)
    if not isinstance(processes, Collection) or isinstance(processes, str | bytes):
        raise SetupError(f"a group has 2 to {MAX_PROCESSES} processes, not {processes!r}")
    roster = Roster(epoch, require_members(processes))
    has_gaps = roster.members[-1] != len(roster.members)
    if has_gaps and epoch == 1 and is_new:
        raise SetupError(f"a group begins with the processes 1, 2, ..., not {roster}; a new member needs epoch=")
    if type(me) is not int or me not in roster.ranks:
        raise SetupError(f"me={me!r}: give one of the processes {roster if has_gaps else f'1 to {roster.members[-1]}'}")
    return roster


def _require_valid_numbers(limit: int, resend_after: float | None, last_position: int) -> None:
    if type(limit) is not int or limit < 1:
        raise SetupError(f"limit={limit!r}: give a whole number, at least 1")
    if resend_after is not None and not (isinstance(resend_after, int | float) and resend_after > 0):
        raise SetupError(f"resend_after={resend_after!r}: give a positive number of seconds, or None")
    if type(last_position) is not int or not 0 <= last_position <= MAX_POSITION:
        raise SetupError(f"last_position={last_position!r}: give the position of a delivery, or 0")
