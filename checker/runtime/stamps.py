"""The vector timestamps by which the runtime orders the messages that are handed over, whatever the model.

A member that has run a release up to 0.9 in this epoch has not tracked its causal past. A stamp whose past includes
such a time is *partial*. A member publishes the number of sends with which it has started after that as its
*stamp baseline*. All that a partial stamp leaves out was sent before that, so the baselines of all members complete it.

Lists are indexed by member rank.
"""

from collections.abc import Sequence
from typing import Any, NamedTuple

import msgpack

from .codec import require_shallow, unpack
from .errors import FrameError
from .packets import Content

PARTIAL = 0
"""No process has this index. In a vector it holds 1 if the stamp is partial, which a merge then passes on."""
UNKNOWN = -1


class Stamp(NamedTuple):
    """What a message says of its past."""

    vector: list[int]
    """The highest number of each sender in it, the message itself included."""
    previous: Sequence[int]
    """The number of the sender's previous message to each process; 0 for none."""


def read_stamp(content: Content, processes: int) -> Stamp | None:
    """Return the stamp of a message; None if it has none that can be read."""
    try:
        require_shallow(content.stamp)
        vector, previous = unpack(content.stamp)
        if not len(vector) == len(previous) == processes + 1 or set(map(type, (*vector, *previous))) != {int}:
            return None
    except FrameError, TypeError, ValueError:
        return None
    stamp = Stamp(list(vector), previous)
    stamp.vector[content.message.sender] = content.message.number
    return stamp


class VectorClock:
    """The causal past of one of `processes`. The stamps of its deliveries are decoded only when that is needed."""

    def __init__(self, processes: int) -> None:
        self._processes, self._pack = processes, msgpack.Packer(buf_size=1024).pack
        self._vector = [0] * (processes + 1)
        self.previous = [0] * (processes + 1)
        """The number of this process's last message to each process."""
        self._unmerged: dict[int, Content] = {}
        """The latest message of each sender that is delivered, and not yet in `_vector`."""
        self.delivered = [0] * (processes + 1)
        """The highest number of each sender that is delivered here."""
        self.baselines = [0] + [UNKNOWN] * processes
        self.is_upgraded = False
        """Whether this process has sent or delivered under an earlier release, in this epoch."""

    def build_stamp(self) -> bytes:
        """Return the stamp of the next message."""
        if self._unmerged or self._vector[PARTIAL]:
            self._merge()
        stamp: bytes = self._pack((self._vector, self.previous))
        return stamp

    def note_send(self, number: int, dests: frozenset[int]) -> None:
        """Note that this process has sent a message."""
        for to in dests:
            self.previous[to] = number

    def note_delivery(self, content: Content) -> None:
        """Note that this process has delivered a message."""
        sender, number, _ = content.message
        if number > self.delivered[sender]:
            self.delivered[sender], self._unmerged[sender] = number, content

    def _merge(self) -> None:
        for content in self._unmerged.values():
            if stamp := read_stamp(content, self._processes):
                self._vector = list(map(max, self._vector, stamp.vector))
            else:
                self._vector[PARTIAL] = 1
        self._unmerged.clear()
        self._vector = self.complete(self._vector)

    def list_last_sends(self) -> list[int]:
        """Return `previous`, with 0 in place of what `upgrade` has only assumed."""
        assumed = self.previous[0]  # no send changes it
        if not assumed:
            return self.previous
        return [number if number > assumed else 0 for number in self.previous]

    @property
    def is_partial(self) -> bool:
        """Whether the next stamp would be partial."""
        self._merge()
        return bool(self._vector[PARTIAL])

    def complete(self, vector: list[int]) -> list[int]:
        """Return a vector that covers the whole past of a partial one, if all baselines are known; else the same."""
        if not vector[PARTIAL] or UNKNOWN in self.baselines:
            return vector
        return [0, *map(max, vector[1:], self.baselines[1:])]

    def read_record(self) -> tuple[Any, ...]:
        """Return what `restore` needs."""
        self._merge()
        return self._vector, self.previous, self.delivered, self.baselines, self.is_upgraded

    def restore(self, record: Sequence[Any]) -> None:
        """Go on from the decoded result of `read_record`."""
        *lists, self.is_upgraded = record
        self._vector, self.previous, self.delivered, self.baselines = map(list, lists)

    def upgrade(self, sends: int, delivered: Sequence[int]) -> None:
        """Go on from the state of an earlier release. Any of its `sends` may have gone to any process."""
        self._vector[PARTIAL], self.previous = 1, [sends] * (self._processes + 1)
        self.delivered, self.is_upgraded = list(delivered), True
