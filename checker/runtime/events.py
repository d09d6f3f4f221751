"""What the runtime hands to the application."""

from typing import Any, NamedTuple, Self

make_tuple = tuple.__new__
"""`make_tuple(cls, fields)` is `cls(*fields)` in half the time, for the code that runs for every message."""


class Sent(NamedTuple):
    """A message that the node has accepted. It is message `number` of `sender`, counted from 1.

    `event` counts the sends and deliveries of this node, from 1.
    """

    sender: int
    number: int
    to: frozenset[int]
    payload: bytes
    event: int


class _DeliveryFields(NamedTuple):
    sender: int
    number: int
    to: frozenset[int]
    payload: bytes
    event: int
    position: int
    has_more: bool = False


class Delivery(_DeliveryFields):
    """A message for the application: a named tuple whose first five fields are as in `Sent`.

    `position` counts the deliveries of this node, from 1. A delivery that is repeated after a restart has the same
    position. If the model delivers a set of messages atomically, they come in causal order, and all but the last have
    `has_more`. The attribute `epoch` is that in which the message was sent and delivered; it is no part of the tuple.
    """

    epoch: int = 1

    def _replace(self, /, **fields: Any) -> Self:
        changed = super()._replace(**fields)
        changed.epoch = self.epoch
        return changed

    def __repr__(self) -> str:
        return f"{super().__repr__()[:-1]}, epoch={self.epoch})"


class NewEpoch(NamedTuple):
    """The point among a node's deliveries at which `epoch` begins: after the one at `position`.

    `joined` has the members that are new in it, those that replace another included.
    """

    epoch: int
    position: int
    joined: frozenset[int]


class Waiting(NamedTuple):
    """Message `number` of `sender`, which has arrived and is not delivered.

    `where` is "refused" if the model's `receive` makes its packet wait, "queued" if the packet is behind another one of
    the same link, and "buffered" if the model has taken it into a buffer of its own.
    """

    sender: int
    number: int
    to: frozenset[int]
    where: str


class Undeliverable(NamedTuple):
    """A message of `epoch` that will never be delivered, with the `reason`. The first four fields are as in `Sent`.

    Either it is to this node, and may depend on a message that was lost with a member. Or it is from a transaction of
    this node, and could not be sent; then its `number` is 0.
    """

    sender: int
    number: int
    to: frozenset[int]
    payload: bytes
    epoch: int
    reason: str


class PeerStatus(NamedTuple):
    """What a node knows of one peer.

    `state` is "connected", "connecting", "unreachable" (for half the node's `timeout`) or "refused". `backlog` is the
    number of packets that the peer has not acknowledged. Once half of `limit` is in use, it is all that counts against
    that: also the size of the packets, and those that wait at the peer. `last_contact` is when it was last heard, as by
    `time.time()`, or None if it has not been since the node started. `problem` says why there is no connection.
    """

    state: str
    backlog: int
    last_contact: float | None
    problem: str | None


class _StatusFields(NamedTuple):
    epoch: int
    peers: dict[int, PeerStatus]
    held_back: int
    unconfirmed: int
    undeliverable: int
    change: str | None
    failure: str | None


class Status(_StatusFields):
    """What to watch of a node: its `epoch`, its `peers` by number, and how many messages wait in each place.

    `held_back` have arrived and wait for others, `unconfirmed` are delivered and wait for the application, and
    `undeliverable` wait for `dismiss`. `change` says what a change of the members waits for, `failure` why the node has
    stopped, and `blocked` what its sends wait for; each is None otherwise. `retained` counts the messages of others
    that are kept in case their sender dies, and `no_handover` says why the survivors might then differ, if they might.
    The fields up to `failure` form a named tuple.
    """

    blocked: str | None = None
    retained: int = 0
    no_handover: str | None = None

    def __repr__(self) -> str:
        further = f"blocked={self.blocked!r}, retained={self.retained}, no_handover={self.no_handover!r}"
        return f"{super().__repr__()[:-1]}, {further})"
