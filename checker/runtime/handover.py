"""Lets the survivors of a change agree on the messages of those who leave, as the flush protocol of ISIS does.

When all models are frozen, each survivor passes on the messages of the leavers that it has and another survivor may
lack. When the epoch ends, each delivers what it has and its model has not delivered, in the order of the stamps. The
model takes no part in that: its control information is made for one destination, and its coordinator may be gone.
`total_order` sorts these messages anew for a model that keeps one order.

A message is delivered only if none for this process can be missing from its past. A *skip* `(last, number)` says that a
sender sent nothing for this process after its message `last`, up to `number`. For each sender, the skips and the stamps
of the messages at hand must join up without a gap.

`PARTIAL`, the stamp baselines and `is_upgraded` let a group go on from the stores of 0.9 or earlier, without a new
epoch. Those releases stamped no messages and did not record what had arrived. Without these three, a hand-over in the
epoch of the upgrade could deliver a message twice, or before a cause from that time. `stamps.py` defines them.
"""

from collections import defaultdict, deque
from collections.abc import Collection, Iterator, Mapping
from math import inf

from .contents import MessageId
from .errors import FrameError
from .journal import Journal, list_records
from .packets import Content, Handed, OrderReport, PacketCodec, Skips, encode_handover
from .retention import Retention
from .stamps import PARTIAL, UNKNOWN, Stamp, VectorClock, read_stamp


class Handover:
    """What process `me` gives and gets at the end of an epoch. All processes are ranks."""

    def __init__(
        self, me: int, processes: int, clock: VectorClock, retention: Retention, journal: Journal | None
    ) -> None:
        self._me, self._processes, self._clock, self._retention = me, processes, clock, retention
        self._journal = journal
        self._handed: dict[MessageId, Content] = {}
        """The messages for this process that it has got from others than their senders."""
        self._skips: defaultdict[int, set[tuple[int, int]]] = defaultdict(set)
        self.reports: dict[tuple[int, tuple[int, ...]], OrderReport] = {}
        """By member and survivors, the first report. A repeated one may differ, and not reach all in time."""
        self._records = 0

    def build_packets(
        self, to: int, leavers: Collection[int], undelivered: list[Content], sends: int
    ) -> Iterator[bytes]:
        """Yield the packets for one survivor. They include what was handed to this process, whose source may die."""
        if sends > self._clock.previous[to]:  # or else the last stamp says the same
            yield encode_handover(Skips(self._me, ((self._clock.previous[to], sends),)))
        at_hand = {content.message[:2]: content for content in (*self._handed.values(), *undelivered)}
        for sender in leavers:
            last, stable = self._retention.find_stable(sender, to)
            skips = {last: stable} if stable > last else {}
            waiting = [content for (origin, _), content in at_hand.items() if origin == sender]
            for content in (*self._retention.list_kept(sender), *waiting):
                _, number, dests = content.message
                if number <= stable or not (stamp := read_stamp(content, self._processes)):
                    continue
                if to in dests:
                    yield encode_handover(content)
                else:
                    skips[stamp.previous[to]] = max(number, skips.get(stamp.previous[to], 0))
            if skips:
                yield encode_handover(Skips(sender, tuple(skips.items())))

    def list_open(self, leavers: Collection[int], undelivered: list[Content]) -> list[Content]:
        """Return the messages that this process may yet deliver, or may pass on."""
        kept = (content for sender in leavers for content in self._retention.list_kept(sender))
        return [*self._handed.values(), *undelivered, *kept]

    def take(self, item: Handed) -> None:
        """Keep what a survivor has handed over, unless it is here already. Raises FrameError."""
        if isinstance(item, OrderReport):
            if self.reports.setdefault((item.member, item.survivors), item) is not item:
                return
        elif isinstance(item, Skips):
            if self._skips[item.sender].issuperset(item.pairs):
                return
            self._skips[item.sender].update(item.pairs)
        elif self._me not in item.message.dests:
            raise FrameError("a message is handed to a process that is not its destination")
        elif self._handed.setdefault(item.message[:2], item) is not item:
            return
        self._records += 1
        if self._journal:
            self._journal.add(f"handed:{self._records}", encode_handover(item))

    def divide(self, undelivered: list[Content]) -> tuple[list[Content], list[Content]]:
        """Return the messages to deliver, in causal order, and those that may depend on one that is lost."""
        at_hand = {id: content for id, content in self._handed.items() if self._is_missing(*id)}
        at_hand |= {content.message[:2]: content for content in undelivered}
        waiting: defaultdict[int, deque[int]] = defaultdict(deque)  # the numbers, by sender
        stamps: dict[MessageId, Stamp] = {}
        for id in sorted(at_hand):
            waiting[id[0]].append(id[1])
            if stamp := read_stamp(at_hand[id], self._processes):
                stamps[id] = stamp._replace(vector=self._clock.complete(stamp.vector))
        gaps = {each: self._find_gap(each, stamps) for each in range(1, self._processes + 1) if each != self._me}

        def is_settled(sender: int, number: int) -> bool:
            """Return whether all messages for this process up to that one are delivered."""
            return number < min(gaps.get(sender, inf), waiting[sender][0] if waiting[sender] else inf)

        deliverable = []
        for sender, number in sorted(stamps, key=lambda id: sum(stamps[id].vector)):  # a cause has a smaller sum
            vector = stamps[sender, number].vector
            causes = [(each, number - 1 if each == sender else vector[each]) for each in range(1, len(vector))]
            if not vector[PARTIAL] and all(is_settled(*cause) for cause in causes):
                waiting[sender].popleft()
                deliverable.append(at_hand.pop((sender, number)))
        return deliverable, list(at_hand.values())

    def sort_causally(self, contents: list[Content]) -> list[Content]:
        """Return the messages with each after its causes. Those of an earlier release have no stamp, and come first."""

        def count_past(content: Content) -> int:
            stamp = read_stamp(content, self._processes)
            return sum(self._clock.complete(stamp.vector)[1:]) if stamp else 0

        return sorted(contents, key=lambda content: (count_past(content), content.message[:2]))

    def _find_arrived(self, sender: int) -> int:
        """Return up to which number the messages of a sender for this process have arrived without a hand-over.

        After an upgrade only the sender knows that, since an earlier release did not record it.
        """
        if not self._clock.is_upgraded:
            return self._clock.delivered[sender]
        _, stable = self._retention.find_stable(sender, self._me)
        return max(self._clock.delivered[sender], min(stable, self._clock.baselines[sender]))

    def knows_arrivals(self, sender: int) -> bool:
        """Return whether `_find_arrived` covers all that this process has delivered under an earlier release."""
        return not self._clock.is_upgraded or UNKNOWN < self._clock.baselines[sender] <= self._find_arrived(sender)

    def _is_missing(self, sender: int, number: int) -> bool:
        return number > self._find_arrived(sender) and self.knows_arrivals(sender)

    def _find_gap(self, sender: int, stamps: Mapping[MessageId, Stamp]) -> int:
        """Return the lowest number that a lost message of a sender for this process may have."""
        known = self._find_arrived(sender)
        at_hand = [(stamp.previous[self._me], number) for (each, number), stamp in stamps.items() if each == sender]
        for last, number in sorted([self._retention.find_stable(sender, self._me), *self._skips[sender], *at_hand]):
            if last <= known:
                known = max(known, number)
        return known + 1

    def restore(self, stored: Mapping[str, bytes], packets: PacketCodec) -> None:
        """Go on from the stored records."""
        for _, data in list_records(stored, "handed"):
            self.take(packets.decode_handover(data))
