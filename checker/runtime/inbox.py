"""The deliveries that the application has not confirmed yet.

A node keeps each delivered message until the application says that it has finished with it. The `journal` stores these,
so that they are delivered again after a crash. They also count against a `limit`, by which a slow application holds
back the senders.

Deliveries have *inbox positions* from 1. Between them lie the beginnings of epochs.
"""

from collections import deque
from collections.abc import Iterable

import msgpack

from .codec import unpack
from .errors import SetupError
from .events import Delivery, NewEpoch
from .journal import Journal
from .link import UNIT_BYTES, weigh


class Inbox:
    """Unconfirmed deliveries, oldest first. `count` is the position of the last delivery, confirmed or not."""

    def __init__(self, limit: int, journal: Journal | None) -> None:
        self._limit, self._journal = limit, journal
        self._pack = msgpack.Packer(default=sorted, buf_size=1024).pack
        self.count = 0
        self._weights: deque[int] = deque()
        """The weight of each unconfirmed delivery. `weight` is their sum."""
        self.weight = 0
        self._new: list[Delivery] = []
        """The deliveries that `take_new` has not returned yet."""
        self.new_epochs: deque[NewEpoch] = deque()
        """The beginnings of epochs that are not confirmed, by themselves or with a later delivery. Oldest first."""

    @property
    def is_full(self) -> bool:
        """Whether the unconfirmed deliveries have reached the limit."""
        return self.weight >= self._limit

    @property
    def confirmed(self) -> int:
        """The position of the last confirmed delivery."""
        return self.count - len(self._weights)

    def add(self, delivery: Delivery) -> None:
        """Add the delivery at position `count + 1`."""
        self.count += 1
        weight = 1 if len(payload := delivery.payload) < UNIT_BYTES else weigh(payload)  # this saves a call
        self._weights.append(weight)
        self.weight += weight
        self._new.append(delivery)
        if self._journal:
            self._journal.add(f"delivery:{self.count}", self._pack(delivery))

    def take_new(self) -> list[Delivery]:
        """Return the deliveries that have not been returned since the node started."""
        new, self._new = self._new, []
        return new

    def confirm(self, position: int) -> None:
        """Forget the deliveries up to `position`. Raises SetupError if that one has not been returned."""
        if position > self.count - len(self._new):
            raise SetupError(f"delivery {position} cannot be confirmed: the application has not got it yet")
        confirmed = self.confirmed
        while confirmed < position:
            confirmed += 1
            self.weight -= self._weights.popleft()
            if self._journal:
                self._journal.remove(f"delivery:{confirmed}")
        while self.new_epochs and self.new_epochs[0].position < position:
            self.new_epochs.popleft()

    def confirm_epoch(self, new_epoch: NewEpoch) -> None:
        """Forget the beginning of an epoch, and all before it."""
        self.confirm(new_epoch.position)
        while self.new_epochs and self.new_epochs[0].epoch <= new_epoch.epoch:
            self.new_epochs.popleft()

    def skip(self, position: int) -> None:
        """Confirm the deliveries up to `position`, even those that have not been returned."""
        self._new = [delivery for delivery in self._new if delivery.position > position]
        self.confirm(position)

    def restore(self, count: int, records: list[bytes]) -> None:
        """Go on after `count` deliveries, of which the stored ones are repeated."""
        deliveries = (Delivery(*unpack(record)) for record in records)
        self._new = [delivery._replace(to=frozenset(delivery.to)) for delivery in deliveries]
        self._weights = deque(weigh(delivery.payload) for delivery in self._new)
        self.weight = sum(self._weights)
        self.count = count

    def restore_epochs(self, epoch: int, new_epochs: Iterable[NewEpoch]) -> None:
        """After `restore` in `epoch`: go on with these unconfirmed beginnings, and give each delivery its epoch."""
        self.new_epochs = deque(new_epochs)
        if epoch > 1:
            for delivery in self._new:
                later_epochs = [new.epoch for new in self.new_epochs if delivery.position <= new.position]
                delivery.epoch = min(later_epochs) - 1 if later_epochs else epoch

    def find_position(self, event: int) -> int:
        """After `restore`: return the position of the last unconfirmed delivery up to this event; 0 for none."""
        return max((delivery.position for delivery in self._new if delivery.event <= event), default=0)
