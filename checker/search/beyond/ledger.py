"""Judges the deliveries of a run at a cost that does not grow with it.

The causal past of a process is a vector with the number of messages of each sender. That is exact, since a message has
all earlier ones of its sender in its past.
"""

from collections import OrderedDict
from collections.abc import Collection, Iterator, Sequence
from copy import copy
from typing import Self

from precede.checker.core.causal_past import MessageId, format_message_id
from precede.checker.core.property_records import AGREEMENT, CAUSAL_ORDER, FIFO_ORDER, INTEGRITY, TOTAL_ORDER
from precede.checker.core.property_records.record import Finding
from precede.checker.core.protocols import AtomicDelivery
from precede.checker.support.errors import ModelError
from precede.models import Message
from .plan_run import Violated

Vector = tuple[int, ...]
"""A count for each process, after one for index 0."""


class Ledger:
    """Records sends and deliveries, and raises Violated if a delivery violates one of the properties `names`."""

    def __init__(self, processes: int, names: Collection[str]) -> None:
        everyone = range(1, processes + 1)
        self._names = names
        self.pasts: dict[int, Vector] = dict.fromkeys(everyone, (0,) * (processes + 1))
        self.owed: dict[int, dict[int, OrderedDict[int, Vector]]] = {p: {} for p in everyone}
        """By receiver and sender, the undelivered messages: their numbers with their pasts. No entry is empty."""
        self.owed_count = 0
        self._keeps_places = TOTAL_ORDER.name in names or AGREEMENT.name in names
        self._places: dict[MessageId, dict[int, int]] = {}
        """For each message, the processes that have delivered it, each with the place in its order."""
        self._last_place = 0
        self._latest_common: dict[tuple[int, int], tuple[int, MessageId]] = {}
        """For processes (p, q): of the messages that both have delivered, the last at q, with its place there."""

    def fork(self) -> Self:
        """Return an independent copy."""
        twin = copy(self)
        twin.pasts, twin._places, twin._latest_common = dict(self.pasts), dict(self._places), dict(self._latest_common)
        twin.owed = {p: {sender: queue.copy() for sender, queue in by.items()} for p, by in self.owed.items()}
        return twin

    def add_send(self, message: Message) -> int:
        """Record a send. Return the most messages of its sender that one destination now awaits."""
        sender, number, dests = message
        past, backlog = self.pasts[sender], 0
        self.pasts[sender] = past = (*past[:sender], number, *past[sender + 1 :])
        for process in dests:
            if (queue := self.owed[process].get(sender)) is None:
                queue = self.owed[process][sender] = OrderedDict()
            queue[number] = past
            if len(queue) > backlog:
                backlog = len(queue)
        self.owed_count += len(dests)
        return backlog

    def add_deliveries(self, process: int, messages: Collection[Message]) -> None:
        """Record and judge the deliveries of one step. Raises ModelError for a message that was never sent."""
        owed, settled = self.owed[process], []
        is_atomic = type(messages) is AtomicDelivery  # its members need no order among themselves
        for message in messages:
            sender, number = message.sender, message.number
            if (queue := owed.get(sender)) is None or (past := queue.pop(number, None)) is None:
                self._judge_surplus(process, (sender, number))
                continue
            if not queue:
                del owed[sender]
            self.owed_count -= 1
            self.pasts[process] = tuple([a if a > b else b for a, b in zip(self.pasts[process], past, strict=True)])
            if is_atomic:
                settled.append(((sender, number), past))
            elif owed or self._keeps_places:
                self._judge_order(process, [((sender, number), past)])
        if settled:
            self._judge_order(process, settled)

    def _judge_surplus(self, process: int, message: MessageId) -> None:
        (sender, number), name = message, format_message_id(message)
        if sender not in self.pasts or not 0 < number <= self.pasts[sender][sender]:
            raise ModelError(f"process {process} delivers {name}, which was never sent")
        if INTEGRITY.name in self._names:
            raise Violated(
                INTEGRITY.name, Finding(f"process {process} delivers {name} a second time", process, message)
            )

    def _judge_order(self, process: int, delivered: Sequence[tuple[MessageId, Vector]]) -> None:
        for message, past in delivered if self.owed[process] else ():
            for late in self._list_missing(process, past):
                if CAUSAL_ORDER.name in self._names:
                    relation = f"sent to it in the causal past of {format_message_id(message)}"
                    raise Violated(CAUSAL_ORDER.name, _describe_overtaking(process, message, late, relation))
                if FIFO_ORDER.name in self._names and late[0] == message[0]:
                    relation = "which the same sender sent to it first"
                    raise Violated(FIFO_ORDER.name, _describe_overtaking(process, message, late, relation))
        if self._keeps_places:
            self._add_places(process, [message for message, _ in delivered])

    def _list_missing(self, process: int, past: Vector) -> Iterator[MessageId]:
        """Yield for each sender its first message in `past` that the process awaits."""
        for sender, queue in self.owed[process].items():
            if (number := next(iter(queue))) <= past[sender]:
                yield sender, number

    def _add_places(self, p: int, messages: Sequence[MessageId]) -> None:
        """Give the messages one place in the order of a process, and judge TotalOrder."""
        self._last_place = place = self._last_place + 1
        common = [(message, q, at_q) for message in messages for q, at_q in self._places.get(message, {}).items()]
        for message, q, at_q in common if TOTAL_ORDER.name in self._names else ():
            latest_place, latest = self._latest_common.get((p, q), (0, message))
            if at_q < latest_place:
                a, b = format_message_id(message), format_message_id(latest)
                text = f"process {q} delivers {a} before {b}, but process {p} delivers {b} before {a}"
                raise Violated(TOTAL_ORDER.name, Finding(text, p, message))
        for message, q, at_q in common:
            self._latest_common[p, q] = max(self._latest_common.get((p, q), (0, message)), (at_q, message))
            self._latest_common[q, p] = place, message
        for message in messages:
            self._places[message] = self._places.get(message, {}) | {p: place}  # a fork shares the old dict

    def is_deliverable(self, process: int, message: MessageId) -> bool:
        """Return whether a process awaits a message, and none that must precede it."""
        sender, number = message
        past = self.owed[process].get(sender, OrderedDict()).get(number)
        return past is not None and all(missing == message for missing in self._list_missing(process, past))

    def list_undelivered(self, live: Collection[int], known: Vector | None) -> Iterator[tuple[MessageId, int]]:
        """Yield the messages that live processes await, with the process; if `known` is given, only those in it."""
        for process in live:
            for sender, queue in self.owed[process].items():
                for number in queue:
                    if known is not None and number > known[sender]:
                        break
                    yield (sender, number), process

    def find_deliverer(self, message: MessageId) -> int | None:
        """Return a process that has delivered the message. It is known only if Agreement is judged."""
        return min(self._places.get(message, ()), default=None)


def _describe_overtaking(process: int, early: MessageId, late: MessageId, relation: str) -> Finding:
    text = f"process {process} delivers {format_message_id(early)} before {format_message_id(late)}, {relation}"
    return Finding(text, process, early, late)
