"""Causal pasts: ghost state that the checker attaches to every process state and packet. Models never see it.

A past consists of the messages sent in it, each with the past of its own send, and the deliveries made in it. It omits
the order of deliveries, so equivalent interleavings reach the same state. Under *semantic order*, where a model says
on which earlier event each of its events depends, it also lists the events of its own process.

A delivery violates causal order if the past of the message's send has another message to the same process that is not
delivered there yet.
"""

from typing import NamedTuple

from precede.models import Message

MessageId = tuple[int, int]
"""(sender, number)."""


def id_of(message: Message) -> MessageId:
    """Return what identifies a message: its sender and its number."""
    return message.sender, message.number


def format_message_id(message: MessageId) -> str:
    """Format a message id: "1.2" is the second message of process 1."""
    sender, number = message
    return f"{sender}.{number}"


class Sent(NamedTuple):
    """A sent message, with the causal past of its sender just before the send.

    `depends_on`, under semantic order only, is the number of the sender's event on which the send depends, or 0.
    """

    message: Message
    past: Past
    depends_on: int | None = None
    earlier: int = 0
    """The number of messages that the sender sent before its last restart. Models number messages from there."""

    @property
    def shown(self) -> Message:
        """The message as the model sees it, numbered since its sender's last restart."""
        return self.message._replace(number=self.message.number - self.earlier) if self.earlier else self.message

    @property
    def id(self) -> MessageId:
        """(sender, number)."""
        return self.message[:2]

    def must_precede(self) -> frozenset[MessageId]:
        """Return the messages that must be delivered before this one, where they have a destination in common.

        These are the messages sent in its causal past or, under semantic order, those on whose sends it depends.
        """
        if self.depends_on is None:
            return frozenset(s.id for s in self.past.sent)
        return self.past.behind(self.depends_on)


class LocalEvent(NamedTuple):
    """A send, delivery or internal event of the process itself. Recorded under semantic order only."""

    kind: str
    """send | delivery | internal."""
    sent: Sent | None
    depends_on: int
    """The number of the event of the same process on which this one depends; 0 for none."""

    def __hash__(self) -> int:
        # Tuples cache no hash, so that of the send's own events, and of theirs, would take exponential time.
        return hash((self.sent and self.sent.message, self.depends_on))


class Past(NamedTuple):
    """The causal past of a process state or of a send: all sends and deliveries that happened before it.

    `sent` holds the sends, and `delivered` the deliveries as (message id, process) pairs. `events` lists the process's
    own events in order, under semantic order only.
    """

    sent: frozenset[Sent] = frozenset()
    delivered: frozenset[tuple[MessageId, int]] = frozenset()
    events: tuple[LocalEvent, ...] = ()

    def after_send(self, message: Message, depends_on: int | None = None, earlier: int = 0) -> Past:
        """Return the past just after this process has sent `message`. The other arguments are as in `Sent`."""
        sent = Sent(message, self, depends_on, earlier)
        return Past(self.sent | {sent}, self.delivered, self._events_after("send", sent, depends_on))

    def after_delivery(self, sent: Sent, at: int, depends_on: int | None = None) -> Past:
        """Return the past of process `at` just after it has delivered the message `sent`."""
        return Past(
            self.sent | sent.past.sent | {sent},
            self.delivered | sent.past.delivered | {(sent.id, at)},
            self._events_after("delivery", sent, depends_on),
        )

    def after_internal(self, depends_on: int | None) -> Past:
        """Return the past just after an internal event."""
        return self._replace(events=self._events_after("internal", None, depends_on))

    def _events_after(self, kind: str, sent: Sent | None, depends_on: int | None) -> tuple[LocalEvent, ...]:
        return self.events if depends_on is None else (*self.events, LocalEvent(kind, sent, depends_on))

    def behind(self, number: int) -> frozenset[MessageId]:
        """Return the messages on whose sends local event `number` depends, including its own; empty for 0."""
        messages: set[MessageId] = set()
        pending = [(self, number)]
        while pending:
            past, number = pending.pop()
            if number == 0:
                continue
            kind, sent, depends_on = past.events[number - 1]
            if kind != "send":  # the dependency of a send is followed below
                pending.append((past, depends_on))
            if sent is not None and sent.id not in messages:
                messages.add(sent.id)
                pending.append((sent.past, sent.depends_on or 0))
        return frozenset(messages)

    def to(self, destination: int) -> frozenset[MessageId]:
        """Return the ids of the messages in this past that are addressed to `destination`."""
        return frozenset(s.id for s in self.sent if destination in s.message.dests)

    def count_from(self, sender: int, destination: int | None = None, /) -> int:
        """Return the number of messages of `sender` in this past; with a `destination`, of those addressed to it."""
        messages = (send.message for send in self.sent if send.message.sender == sender)
        return sum(destination is None or destination in message.dests for message in messages)

    def delivered_at(self, destination: int) -> frozenset[MessageId]:
        """Return the ids of the messages whose delivery at `destination` lies in this past."""
        return frozenset(m for m, d in self.delivered if d == destination)

    def required(self) -> frozenset[tuple[MessageId, int]]:
        """Return the facts (m, d), "d must still get m", that an optimal algorithm must hold with this past.

        These are the Propagation Constraints of Kshemkalyani and Singhal (Section 3): m is sent, not known to be
        delivered at d, and not followed by a later message to d, for which causal order would make d get m first.
        """
        uncovered = {s.message: s.message.dests for s in self.sent}
        for later in self.sent:
            dests = later.message.dests
            for s in later.past.sent:
                if uncovered.get(s.message):
                    uncovered[s.message] -= dests
        return frozenset((message[:2], d) for message, dests in uncovered.items() for d in dests) - self.delivered


def required_on_copy(sent: Sent, destination: int) -> frozenset[tuple[MessageId, int]]:
    """Return the facts that the copy of `sent` (its packet) to `destination` must carry: those required just before the
    send, except about its other destinations. The message's own fact follows from the packet's header."""
    others = sent.message.dests - {destination}
    return frozenset(fact for fact in sent.past.required() if fact[1] not in others)
