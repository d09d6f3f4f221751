"""Keeps payloads for a model that is not direct: one that may deliver or transmit a message long after its arrival.

A model handles only a `Message`: sender, number and destinations. The application's payload stays here, in the
message's `Content`, until the model delivers or transmits that message.

The model does not say when it has finished with a message. A payload is kept while the model's state holds its
`Message`, and until the message is delivered here or, at its sender, transmitted. The rest is found by mark and sweep.

Such a model may also hold a message back, or route it through a broker. If the member on which it relies dies, the
message would vanish. So the sender keeps a copy of each message that it has not transmitted straight to the
destination, until that reports its delivery, and hands it over when the epoch ends (`RetainedCopies`).
"""

from collections import OrderedDict, defaultdict
from collections.abc import Callable, Iterable, Mapping

import msgpack

from precede.models import Message
from .journal import Journal, list_records
from .link import weigh
from .packets import Content, flatten_stamped

MessageId = tuple[int, int]
"""(sender, number)."""

MIN_SWEEP_WEIGHT = 64
MIN_CAPACITY, CAPACITY_PER_LIMIT = 100_000, 10


def find_capacity(limit: int) -> int:
    """Return the weight of the messages of one sender, or for one destination, beyond which the oldest copies go.

    A destination that has no connection with the sender reports nothing. Back-pressure stops all sends long before so
    many messages are undelivered.
    """
    return max(MIN_CAPACITY, CAPACITY_PER_LIMIT * limit)


class ContentTable:
    """The contents of the messages that process `me` may still need. A `journal` records them for a restart.

    `message[:2]` is the `MessageId` of a message.
    """

    def __init__(self, me: int, processes: int, journal: Journal | None) -> None:
        self._me, self._journal = me, journal
        self._contents: dict[MessageId, Content] = {}
        self._transmitted: set[MessageId] = set()
        """The messages among these that a packet of this process has carried."""
        self.undelivered: dict[MessageId, Message] = {}
        """The messages to this process that the model has taken into a buffer of its own."""
        self.unsent: set[MessageId] = set()
        """The messages of this process that the model has not yet transmitted or delivered."""
        self.last_delivered = [0] * (processes + 1)
        """By sender, the highest number that is delivered here. A later copy up to it is taken for a duplicate."""
        self._weight = 0
        """The total size of the payloads, in the unit of `weigh`. A sweep is due when it reaches `_sweep_weight`."""
        self._sweep_weight = MIN_SWEEP_WEIGHT
        self.may_hold_garbage = False
        """Whether a sweep has been put off."""

    def find(self, message: Message) -> Content | None:
        """Return the content of a message, if it is here."""
        return self._contents.get(message[:2])

    def list_undelivered(self) -> list[Content]:
        """Return the contents of the `undelivered` messages."""
        return [self._contents[id] for id in self.undelivered]

    def list_unsent(self) -> list[Content]:
        """Return the contents of the `unsent` messages, oldest first."""
        return [self._contents[id] for id in sorted(self.unsent)]

    def is_new_to_peers(self, message: Message) -> bool:
        """Return whether the content of a message is here, and no packet of this process has carried it yet."""
        return message[:2] in self._contents and message[:2] not in self._transmitted

    def add(self, content: Content, is_send: bool = False) -> None:
        """Keep a content that has arrived, or that the application sends."""
        message = content.message
        id = message[:2]
        if id in self._contents:
            return
        self._contents[id] = content
        self._weight += weigh(content.payload)
        if self._me in message.dests and message.number > self.last_delivered[message.sender]:
            self.undelivered[id] = message
        if is_send:
            self.unsent.add(id)
        if self._journal:
            self._journal.add(f"content:{message.sender}:{message.number}", msgpack.packb(flatten_stamped(content)))

    def mark_transmitted(self, messages: Iterable[Message]) -> None:
        """Note that a packet carries these messages."""
        ids = [message[:2] for message in messages if message[:2] in self._contents]
        self._transmitted.update(ids)
        self.unsent.difference_update(ids)

    def mark_delivered(self, message: Message) -> None:
        """Note a delivery."""
        self.undelivered.pop(message[:2], None)
        if message.dests == {self._me}:
            self.unsent.discard(message[:2])
        self.last_delivered[message.sender] = max(self.last_delivered[message.sender], message.number)

    def sweep(self, list_kept: Callable[[], list[Message]], is_idle: bool = False) -> None:
        """Free what is no longer needed; `list_kept` lists the messages in the model's state.

        That takes time in proportion to the state, so it waits until the table has doubled, or the node `is_idle`.
        """
        is_due = is_idle or self._weight >= self._sweep_weight
        self.may_hold_garbage = not is_due and bool(self._contents)
        if not is_due or not self._contents:
            return
        needed = {message[:2] for message in list_kept()} | self.undelivered.keys() | self.unsent
        for id in [id for id in self._contents if id not in needed]:
            self._weight -= weigh(self._contents.pop(id).payload)
            self._transmitted.discard(id)
            if self._journal:
                self._journal.remove(f"content:{id[0]}:{id[1]}")
        self._sweep_weight = max(MIN_SWEEP_WEIGHT, 2 * self._weight)

    def read_marks(self) -> tuple[list[int], list[MessageId], list[MessageId]]:
        """Return `last_delivered`, `undelivered` and `unsent`, for `restore`."""
        return self.last_delivered, list(self.undelivered), sorted(self.unsent)

    def restore(
        self, contents: list[Content], last_delivered: Iterable[int], undelivered: Iterable[MessageId],
        unsent: Iterable[MessageId],
    ) -> None:  # fmt: skip
        """Go on from stored contents and the result of `read_marks`."""
        self._contents = {content.message[:2]: content for content in contents}
        self._weight = sum(weigh(content.payload) for content in contents)
        self.last_delivered = list(last_delivered)
        self.undelivered = {id: self._contents[id].message for id in undelivered}
        self.unsent = set(unsent)
        self.may_hold_garbage = bool(contents)


class RetainedCopies:
    """Encoded contents of this process's messages, by destination and number. A `journal` records them."""

    def __init__(self, limit: int, journal: Journal | None) -> None:
        self._capacity, self._journal = find_capacity(limit), journal
        self._copies: dict[int, OrderedDict[int, bytes]] = defaultdict(OrderedDict)
        self._weights: dict[int, int] = defaultdict(int)

    def has_any(self, to: int) -> bool:
        """Return whether a copy for this destination is kept."""
        return bool(self._copies.get(to))

    def add(self, to: int, content: Content) -> None:
        """Keep the copy of a new message for one destination."""
        self._keep(to, content.message.number, msgpack.packb(flatten_stamped(content), buf_size=1024))
        while self._weights[to] > self._capacity:
            self.discard(to, next(iter(self._copies[to])))

    def _keep(self, to: int, number: int, data: bytes) -> None:
        self._copies[to][number] = data
        self._weights[to] += weigh(data)
        if self._journal:
            self._journal.add(f"copy:{to}:{number}", data)

    def discard(self, to: int, number: int) -> None:
        """Forget a copy, if it is here."""
        if (data := self._copies[to].pop(number, None)) is not None:
            self._weights[to] -= weigh(data)
            if self._journal:
                self._journal.remove(f"copy:{to}:{number}")

    def discard_up_to(self, to: int, number: int) -> None:
        """Forget the copies up to the one that `to` has delivered last."""
        copies = self._copies[to]
        while copies and (oldest := next(iter(copies))) <= number:
            self.discard(to, oldest)

    def take(self, to: int) -> list[bytes]:
        """Return the copies for one destination, and forget them."""
        copies = dict(self._copies[to])
        self.discard_up_to(to, max(copies, default=0))
        return list(copies.values())

    def restore(self, stored: Mapping[str, bytes]) -> None:
        """Go on from the stored records."""
        for (to, number), data in list_records(stored, "copy"):
            self._keep(to, number, data)
