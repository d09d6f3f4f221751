"""Keeps the delivered messages of other members until they are *stable*: until all their destinations have them.

If a sender dies before that, the survivors hand these messages over (`handover`). A sender knows from acknowledgements
how far each destination has its messages, and repeats that in every frame.

A kept message also shows that its sender's messages since the previous one to some process were not for that process,
which must then not wait for them. So a message that is only for this process is kept too, without a large payload.
"""

from collections import defaultdict, deque
from collections.abc import Callable, Iterator, Mapping
from dataclasses import replace
from math import inf
from operator import attrgetter
from typing import Any, NamedTuple

import msgpack

from .codec import unpack
from .contents import find_capacity
from .frames import Report
from .journal import Journal, list_records
from .link import UNIT_BYTES
from .packets import Content
from .stamps import read_stamp

_get_number, _get_payload = attrgetter("message.number"), attrgetter("payload")
_get_fields = attrgetter("message", "clock", "payload", "stamp")


class _Batch(NamedTuple):
    """The messages of one sender that were delivered between two outputs. They share the record `kept:serial`."""

    serial: int
    contents: list[Content]
    highest: int  # none has a higher number
    weight: int


def _weigh_all(contents: list[Content]) -> int:
    return len(contents) + sum(map(len, map(_get_payload, contents))) // UNIT_BYTES


class Retention:
    """The messages of others that process `me` keeps. A `journal` records them for a restart."""

    def __init__(self, me: int, processes: int, limit: int, journal: Journal | None) -> None:
        self._me, self._processes, self._capacity, self._journal = me, processes, find_capacity(limit), journal
        self.new: defaultdict[int, list[Content]] = defaultdict(list)
        """By sender, the deliveries since the last `keep_new`. The scheduler appends to it."""
        self._batches: defaultdict[int, deque[_Batch]] = defaultdict(deque)
        self._serial = 0
        self._stable: dict[int, list[int]] = {}
        """`_stable[sender][to]`: process `to` has all messages for it up to this number."""
        self._last: dict[int, list[int]] = {}
        """The highest number among those. A process that is restored from a backup may have forgotten them."""
        self._unstored: set[int] = set()
        """The senders whose rows of these have changed since `write_records`."""
        self._weights: defaultdict[int, int] = defaultdict(int)
        self.dropped: dict[int, int] = {}
        """The highest number of each sender that has had to make room."""
        self._unswept: set[int] = set()
        """The senders of which a sweep might free something."""

    @property
    def count(self) -> int:
        """The number of kept messages."""
        return sum(len(batch.contents) for batches in self._batches.values() for batch in batches)

    def list_kept(self, sender: int) -> Iterator[Content]:
        """Yield the kept messages of one sender."""
        for batch in self._batches.get(sender, ()):
            yield from batch.contents
        yield from self.new.get(sender, ())

    def find_stable(self, sender: int, to: int) -> tuple[int, int]:
        """Return the last message of `sender` that `to` is known to have got, and up to which number it lacks none."""
        return (self._last[sender][to], self._stable[sender][to]) if sender in self._stable else (0, 0)

    def hear(self, sender: int, report: Report, highest: int, is_heartbeat: bool) -> None:
        """Take a sender's report on its messages up to the number `highest`, and free what that allows."""
        before = self._stable.get(sender) or [0] * len(report.stable)
        row = [old if old >= new else min(new, highest) for old, new in zip(before, report.stable, strict=True)]
        if row != before:
            self._stable[sender] = row
            self._last[sender] = list(map(max, self._last.get(sender, before), map(min, report.last, row)))
            self._unstored.add(sender)
            self._unswept.add(sender)
            batches, everywhere = self._batches[sender], self._find_stable_everywhere(sender)
            while batches and batches[0].highest <= everywhere:
                self._forget(sender, batches.popleft())
        if is_heartbeat and sender in self._unswept:
            self._sweep(sender)

    def keep_new(self) -> None:
        """Keep the `new` messages, unless they are stable already."""
        for sender, contents in self.new.items():
            highest = max(map(_get_number, contents))
            if sender != self._me and highest > self._find_stable_everywhere(sender) and contents[-1].stamp:
                self._serial += 1
                self._add(sender, self._serial, contents, highest)
                self._unswept.add(sender)
        full = [sender for sender in self.new if self._weights[sender] > self._capacity]
        self.new.clear()
        for sender in full:
            self._sweep(sender)
            while self._weights[sender] > self._capacity * 3 // 4:  # or else each delivery would cause a sweep
                self._forget(sender, batch := self._batches[sender].popleft())
                self.dropped[sender] = batch.highest

    def list_overflowed(self) -> list[int]:
        """Return the senders of which a message has had to make room that is still not known to be stable."""
        return [sender for sender, number in self.dropped.items() if number > self._find_stable_everywhere(sender)]

    def _list_others(self, sender: int) -> list[int]:
        return [to for to in range(1, self._processes + 1) if to != sender and to != self._me]

    def _find_stable_everywhere(self, sender: int) -> float:
        row = self._stable.get(sender) or [0] * (self._processes + 1)
        return min(map(row.__getitem__, self._list_others(sender)), default=inf)

    def _sweep(self, sender: int) -> None:
        """Free the messages behind one that is not stable, as when a member is absent.

        A message is needed if a process may lack one from it up to just before the next message that is here.
        """
        stable = {to: self.find_stable(sender, to)[1] for to in self._list_others(sender)}
        needed: set[int] = set()
        following = None  # the stamp of the next message
        for content in sorted(self.list_kept(sender), key=_get_number, reverse=True):
            number = content.message.number
            if any(number > stable[to] and (not following or following.previous[to] >= number) for to in stable):
                needed.add(number)
            following = read_stamp(content, self._processes)
        for batch in self._batches.pop(sender, ()):
            contents = [each for each in batch.contents if each.message.number in needed]
            if len(contents) == len(batch.contents):
                self._batches[sender].append(batch)
            else:
                self._forget(sender, batch)
                self._add(sender, batch.serial, contents, batch.highest)
        self._unswept.discard(sender)

    def _add(self, sender: int, serial: int, contents: list[Content], highest: int) -> None:
        if not contents:
            return
        if (weight := _weigh_all(contents)) > 2 * len(contents):  # small payloads are not worth the time
            contents = [each if len(each.message.dests) > 1 else replace(each, payload=b"") for each in contents]
            weight = _weigh_all(contents)
        self._batches[sender].append(_Batch(serial, contents, highest, weight))
        self._weights[sender] += weight
        if self._journal:
            record = msgpack.packb(list(map(_get_fields, contents)), default=sorted, buf_size=1024)
            self._journal.add(f"kept:{serial}", record)

    def _forget(self, sender: int, batch: _Batch) -> None:
        self._weights[sender] -= batch.weight
        if self._journal:
            self._journal.remove(f"kept:{batch.serial}")

    def write_records(self, journal: Journal) -> None:
        """Record what has become stable. It is the only evidence of the messages that have been freed."""
        for sender in sorted(self._unstored):
            journal.add(f"stable:{sender}", msgpack.packb((self._stable[sender], self._last[sender]), buf_size=1024))
        self._unstored.clear()

    def restore(self, stored: Mapping[str, bytes], read_content: Callable[[Any], Content]) -> None:
        """Go on from the stored records."""
        for (sender,), data in list_records(stored, "stable"):
            self._stable[sender], self._last[sender] = map(list, unpack(data))
        for (self._serial,), data in list_records(stored, "kept"):
            contents = list(map(read_content, unpack(data)))
            self._add(contents[0].message.sender, self._serial, contents, max(map(_get_number, contents)))
        self._unswept = set(self._batches)
