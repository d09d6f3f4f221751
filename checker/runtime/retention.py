"""Keeps a sender's copy of each message that its model has not transmitted straight to the destination.

A model may hold a message back, or route it through a broker. If the member on which it relies dies, the message would
vanish. So the sender keeps it until the destination reports its delivery, and hands it over when the epoch ends.
"""

from __future__ import annotations

from collections import OrderedDict, defaultdict
from collections.abc import Mapping

import msgpack

from .journal import Journal, list_records
from .link import weigh
from .packets import Content, flatten_content

MIN_CAPACITY, CAPACITY_PER_LIMIT = 100_000, 10
"""A destination that has no connection with the sender reports nothing, so beyond this weight the oldest copies go.
Back-pressure stops all sends long before so many messages are undelivered."""


class RetainedCopies:
    """Encoded contents of this process's messages, by destination and number. A `journal` records them."""

    def __init__(self, limit: int, journal: Journal | None) -> None:
        self._capacity, self._journal = max(MIN_CAPACITY, CAPACITY_PER_LIMIT * limit), journal
        self._copies: dict[int, OrderedDict[int, bytes]] = defaultdict(OrderedDict)
        self._weights: dict[int, int] = defaultdict(int)

    def has_any(self, to: int) -> bool:
        """Return whether a copy for this destination is kept."""
        return bool(self._copies.get(to))

    def add(self, to: int, content: Content) -> None:
        """Keep the copy of a new message for one destination."""
        self._keep(to, content.message.number, msgpack.packb(flatten_content(content), buf_size=1024))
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
