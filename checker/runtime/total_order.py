"""Gives the survivors of a change one order for the last messages of an epoch, if the model keeps a total order.

The model has delivered some of these messages at some survivors. It cannot finish, since that needs those who leave. So
each survivor sends the others an `OrderReport` when it hands over, with its latest deliveries and the *open* messages:
those that it passes on, or that still wait for it. From the same reports, all compute the same sequence, in which

- each survivor's deliveries keep their order, and precede the open messages that it has yet to deliver;
- a message follows its causes, if the model keeps causal order.

Such a sequence exists, since the model would have gone on to one if the leavers had only been slow.
"""

from bisect import bisect_right
from collections import defaultdict, deque
from collections.abc import Collection, Iterator, Mapping, Sequence
from graphlib import CycleError, TopologicalSorter
from heapq import heappop, heappush
from itertools import pairwise
from typing import NamedTuple

import msgpack

from precede.models import Message
from .codec import unpack
from .contents import MessageId
from .errors import OrderLost
from .journal import Journal, list_records
from .packets import Content, OrderReport
from .stamps import read_stamp

MIN_LOGGED, MAX_LOGGED, LOGGED_PER_LIMIT = 1000, 200_000, 4
"""How many deliveries a node remembers. Senders wait long before one member is that far ahead of another."""


class _Batch(NamedTuple):
    """The deliveries between two outputs, which share the record `order:serial`."""

    serial: int
    earlier: tuple[int, ...]
    """By sender, the highest number that was delivered before."""
    ids: tuple[MessageId, ...]


class DeliveryLog:
    """The order of the latest deliveries of one of `processes`. A `journal` records it for a restart."""

    def __init__(self, processes: int, limit: int, journal: Journal | None) -> None:
        self._capacity, self._journal = min(max(MIN_LOGGED, LOGGED_PER_LIMIT * limit), MAX_LOGGED), journal
        self.new: list[Message] = []
        """The deliveries since the last `keep_new`. The scheduler appends to it."""
        self._batches: deque[_Batch] = deque()
        self._count = 0
        self._highest = (0,) * (processes + 1)
        """`earlier` for the next batch."""

    def keep_new(self, highest: Sequence[int]) -> None:
        """Keep the `new` deliveries, after which each sender's `highest` number is delivered, and forget the oldest."""
        if not self.new:
            return
        batches = self._batches
        while batches and self._count - len(batches[0].ids) >= self._capacity:
            self._count -= len((oldest := batches.popleft()).ids)
            if self._journal:
                self._journal.remove(f"order:{oldest.serial}")
        batch = _Batch(batches[-1].serial + 1 if batches else 1, self._highest, tuple([each[:2] for each in self.new]))
        batches.append(batch)
        self._count, self._highest = self._count + len(batch.ids), tuple(highest)
        self.new.clear()
        if self._journal:
            self._journal.add(f"order:{batch.serial}", msgpack.packb(batch, buf_size=1024))

    def build_report(self, me: int, survivors: tuple[int, ...], open_messages: Collection[Content]) -> OrderReport:
        """Return the report of this process, after `keep_new`."""
        forgotten = self._batches[0].earlier if self._batches else self._highest
        delivered = tuple(id for batch in self._batches for id in batch.ids)
        headers = tuple(Content(each.message, each.clock, b"", each.stamp) for each in open_messages)
        return OrderReport(me, survivors, forgotten, delivered, headers)

    def restore(self, stored: Mapping[str, bytes], highest: Sequence[int]) -> None:
        """Go on from the stored records. Without any, all deliveries up to `highest` count as forgotten."""
        self._batches = deque(_Batch(*unpack(data)) for _, data in list_records(stored, "order"))
        self._count, self._highest = sum(len(batch.ids) for batch in self._batches), tuple(highest)


def sort_totally(contents: list[Content], reports: list[OrderReport | None], is_causal: bool) -> list[Content]:
    """Return the messages that a survivor has yet to deliver in the common order, given the report of each survivor.

    Raises OrderLost if that order is not certain.
    """
    known = [report for report in reports if report]
    if len(known) < len(reports):
        raise OrderLost("a remaining member has not reported its order; it may run a release before precede 0.17")
    messages = {each.message[:2]: each for report in known for each in report.open_messages}
    stamps = ((id, read_stamp(content, len(known[0].forgotten) - 1)) for id, content in messages.items())
    vectors = {id: stamp.vector for id, stamp in stamps if stamp}
    graph = TopologicalSorter[MessageId](dict.fromkeys(vectors, ()))
    unknown: set[MessageId] = set()  # some survivor may have delivered these, and does not remember when
    for report in known:
        delivered = [id for id in report.delivered if id in vectors]
        for earlier, later in pairwise(delivered):
            graph.add(later, earlier)
        for id in vectors.keys() - delivered:
            if report.member not in messages[id].message.dests:
                continue
            if id[1] <= report.forgotten[id[0]]:
                unknown.add(id)
            else:
                graph.add(id, *delivered[-1:])
    for cause, effect in _list_causes(vectors) if is_causal else ():
        graph.add(effect, cause)
    positions = {id: position for position, id in enumerate(_walk(graph, vectors)) if id not in unknown}
    if not all(content.message[:2] in positions for content in contents):
        raise OrderLost("a remaining member does not remember when it has delivered one of them")
    return sorted(contents, key=lambda content: positions[content.message[:2]])


def _list_causes(vectors: Mapping[MessageId, list[int]]) -> Iterator[tuple[MessageId, MessageId]]:
    """Yield (cause, effect) for each message and the latest one of each sender in its past."""
    numbers: defaultdict[int, list[int]] = defaultdict(list)
    for sender, number in sorted(vectors):
        numbers[sender].append(number)
    for id, vector in vectors.items():
        for sender, sent in numbers.items():
            if count := bisect_right(sent, vector[sender] - (sender == id[0])):
                yield (sender, sent[count - 1]), id


def _walk(graph: TopologicalSorter[MessageId], vectors: Mapping[MessageId, list[int]]) -> Iterator[MessageId]:
    """Yield the messages in an order that depends only on the graph. Where that is free, a cause comes first."""
    try:
        graph.prepare()
    except CycleError:
        raise OrderLost("the model has not kept the total order that it claims") from None
    ready: list[tuple[int, MessageId]] = []
    while graph.is_active():
        for id in graph.get_ready():
            heappush(ready, (sum(vectors[id]), id))
        _, id = heappop(ready)
        graph.done(id)
        yield id
