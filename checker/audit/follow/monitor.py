"""An online monitor of causal order: it checks one event at a time and remembers a bounded number of messages.

Each process keeps a vector clock that counts the sends in its causal past. Suppose that p sends a and then b to q, and
q delivers b first. If the send of a names q, the monitor reports the violation at once: a is in `Monitor.undelivered`
and in the past of b. Otherwise it reports it when q delivers a, which is in the past of b in `_Process.newest`.

Events of different processes may be read in any order, so a delivery whose send is still unknown waits, together with
the later events of its process.

The module `window` is no substitute for this monitor: with a full window of the default size, it reports a violation up
to several seconds late, and once the window has moved it cannot count the pairs that it has compared.
"""

from array import array
from bisect import bisect_right
from collections import OrderedDict, deque
from collections.abc import Iterator
from dataclasses import dataclass, field
from itertools import takewhile
from typing import NamedTuple

from precede.checker.support.errors import EnvironmentProblem
from ..matching.message_ids import BROADCAST_NAMES, resolve_process_name
from ..tables import SEND, shorten

MAX_PROCESSES = 256


class Event(NamedTuple):
    """A send or a delivery. The fields are the `EVENTS` columns of the same names."""

    line: int
    process: str
    kind: int
    message: str
    destinations: list[str] | None = None
    sender: str | None = None
    channel: str | None = None

    @property
    def name(self) -> str:
        """The message id for display: with its topic, or with its sender if the id is a bare number."""
        sender = self.process if self.kind == SEND else self.sender
        name = f"{sender}#{self.message}" if sender and self.message.isdigit() else self.message
        return shorten(f"{self.channel} {self.message}" if self.channel else name)


class Finding(NamedTuple):
    """A violation, or a problem that prevents the monitor from checking an event."""

    is_violation: bool
    line: int
    text: str


@dataclass(eq=False, slots=True)
class _SentMessage:
    """A remembered send: its `number` at the sender, the sender's clock before it (`past`), and who delivered it."""

    event: Event
    number: int
    past: array[int]
    dests: list[str] = field(default_factory=list)  # as the log names them; empty if it does not
    delivered: list[str] = field(default_factory=list)


class _Delivery(NamedTuple):
    """A delivered message, the line of its delivery, and whether that has been reported as early."""

    sent: _SentMessage
    line: int
    is_reported: bool


@dataclass
class _Process:
    """A monitored process. `past` is its vector clock, and `addressed_as` has the names that sends use for it."""

    index: int  # its entry in every vector clock
    past: array[int]
    addressed_as: set[str]
    waiting: deque[Event] = field(default_factory=deque)
    """The process's unchecked events, starting at a delivery whose send has not been read yet."""
    newest: dict[int, _Delivery] = field(default_factory=dict)
    """For each sender, the delivery of the message whose past has most of that sender's sends."""
    numbers: dict[int, deque[int]] = field(default_factory=dict)
    """For each sender, the numbers of the remembered messages that the process has delivered."""


class Monitor:
    """Monitors one *execution*, a run of a system. `observe` takes each event, and `finish` ends the log.

    It remembers the last `window` messages, and lets as many events wait for their sends. `verb` is the word for a
    delivery in its findings. A receipt is the arrival of a message, which may be logged apart from its delivery.
    """

    def __init__(self, window: int, verb: str = "delivered") -> None:
        self.window, self.verb = window, verb
        self.deliveries = 0  # those that were checked
        self.waiting = 0  # the events in `_Process.waiting`, of all processes
        self.pairs = 0
        """How many pairs of deliveries at one process had to be in order. It is exact if there is no violation."""
        self.processes: dict[str, _Process] = {}
        self.recent: deque[_SentMessage] = deque()  # the remembered sends, oldest first
        self.by_id: dict[str, list[_SentMessage]] = {}  # the same by id; senders and topics may share an id
        self.undelivered: dict[str, dict[int, OrderedDict[_SentMessage, None]]] = {}
        """The undelivered messages by destination and sender, oldest first."""
        self.receipts: dict[str, dict[str, Event]] = {}
        """The receipts that no delivery has followed yet, by message id and process."""

    @property
    def size(self) -> int:
        """The number of remembered sends and waiting events."""
        return len(self.recent) + self.waiting

    def observe(self, event: Event) -> Iterator[Finding]:
        """Check the next event of its process and yield findings. Raises EnvironmentProblem beyond `MAX_PROCESSES`."""
        if event.process not in self.processes:
            if len(self.processes) == MAX_PROCESSES:
                raise EnvironmentProblem(f"line {event.line:,}: --follow checks at most {MAX_PROCESSES} processes")
            for other in self.processes.values():
                other.past.append(0)
            count = len(self.processes)
            self.processes[event.process] = _Process(count, array("q", [0] * (count + 1)), {event.process})
        self.processes[event.process].waiting.append(event)
        self.waiting += 1
        yield from self._check_waiting_events([self.processes[event.process]])
        if self.waiting > self.window:
            yield from self.stop_waiting(min(p.waiting[0].line for p in self.processes.values() if p.waiting))

    def expect_delivery(self, receipt: Event) -> None:
        """Remember that a message has arrived, which makes the process a destination even if the send names none."""
        if receipt.message in self.by_id or len(self.receipts) < self.window:
            self.receipts.setdefault(receipt.message, {})[receipt.process] = receipt

    def finish(self) -> Iterator[Finding]:
        """Report the deliveries that overtook a message which arrived, but was never delivered."""
        for sent in self.recent:
            yield from self._check_receipts(sent)

    def _check_receipts(self, sent: _SentMessage) -> Iterator[Finding]:
        if sent.dests:  # then `undelivered` has shown the violation at once
            return
        for name, receipt in self.receipts.get(sent.event.message, {}).items():
            if name in self.processes and name not in sent.delivered and self._matching_sends(receipt) == [sent]:
                yield from self._report_overtaker(name, sent)

    def stop_waiting(self, line: int) -> Iterator[Finding]:
        """Report and drop the deliveries up to `line` that still wait for their sends."""
        while self.waiting:
            process = min((p for p in self.processes.values() if p.waiting), key=lambda p: p.waiting[0].line)
            if process.waiting[0].line > line:
                return
            event = process.waiting.popleft()
            self.waiting -= 1
            yield _problem(event, f"is {self.verb}, but its send is missing or beyond --window")
            yield from self._check_waiting_events([process])

    def _check_waiting_events(self, processes: list[_Process]) -> Iterator[Finding]:
        """Check each process's queued events up to a delivery without a send. A send may unblock other processes."""
        while processes:
            process = processes.pop()
            while process.waiting and (process.waiting[0].kind == SEND or self._matching_sends(process.waiting[0])):
                event = process.waiting.popleft()
                self.waiting -= 1
                yield from self._send(process, event) if event.kind == SEND else self._deliver(process, event)
                if event.kind == SEND and self.waiting:
                    blocked = (p for p in self.processes.values() if p.waiting)
                    processes += [p for p in blocked if p.waiting[0].message == event.message]

    def _matching_sends(self, event: Event) -> list[_SentMessage]:
        """Return the sends that a delivery may belong to."""
        sends = self.by_id.get(event.message, [])
        # Topic and sender narrow the choice only if the id is ambiguous, or is a bare number and so may be reused.
        if event.channel and (len(sends) > 1 or event.message.isdigit()):
            sends = [sent for sent in sends if sent.event.channel in (event.channel, None)]
        if event.sender and (len(sends) > 1 or event.message.isdigit()):
            senders = resolve_process_name(event.sender, self.processes)
            sends = [sent for sent in sends if [sent.event.process] == senders]
        return [sent for sent in sends if not sent.dests or self._destination_name(sent, event.process)]

    def _destination_name(self, sent: _SentMessage, process: str) -> str | None:
        """Return the name by which a send addresses `process`; None if it does not."""
        if process in sent.dests:
            return process
        return next((name for name in sent.dests if resolve_process_name(name, self.processes) == [process]), None)

    def _send(self, process: _Process, event: Event) -> Iterator[Finding]:
        """Record a send, or add destinations to an earlier send of the same id. Forget a message beyond the window."""
        dests = [name for name in dict.fromkeys(event.destinations or ()) if name.lower() not in BROADCAST_NAMES]
        origin = event.process, event.channel
        repeats = [s for s in self.by_id.get(event.message, ()) if (s.event.process, s.event.channel) == origin]
        for earlier in repeats:
            dests = [name for name in dests if name not in earlier.dests]
        if repeats and not dests:
            yield _problem(event, f"is sent again (first in line {repeats[0].event.line:,})")
            return
        # The same id with new destinations continues a multicast. But a bare number after other sends is a new message,
        # since the sender may count for each destination.
        if repeats and (repeats[-1].number == process.past[process.index] or not event.message.isdigit()):
            sent = repeats[-1]  # a further line of the same send
        else:
            sent = _SentMessage(event, process.past[process.index] + 1, process.past[:])
            process.past[process.index] += 1
            self.by_id.setdefault(event.message, []).append(sent)
            self.recent.append(sent)
        sent.dests += dests
        for name in dests:
            _insert_in_order(self.undelivered.setdefault(name, {}).setdefault(process.index, OrderedDict()), sent)
        if len(self.recent) > self.window:
            yield from self._forget(self.recent.popleft())

    def _forget(self, sent: _SentMessage) -> Iterator[Finding]:
        """Drop a message that has left the window, and report it if a destination has not delivered it."""
        yield from self._check_receipts(sent)
        self.by_id[sent.event.message].remove(sent)
        if not self.by_id[sent.event.message]:
            del self.by_id[sent.event.message]
            self.receipts.pop(sent.event.message, None)
        for name in sent.delivered:
            self.processes[name].numbers[self.processes[sent.event.process].index].popleft()
        unreached = []
        for name in sent.dests:
            if self._remove_undelivered(sent, name):
                unreached.append(name)
        if unreached:
            yield _problem(sent.event, f"has not reached {shorten(unreached[0])} within --window")

    def _remove_undelivered(self, sent: _SentMessage, name: str) -> bool:
        """Remove a message from the undelivered messages of destination `name`; return whether it was among them."""
        sender, queues = self.processes[sent.event.process].index, self.undelivered.get(name, {})
        if sent not in queues.get(sender, ()):
            return False
        del queues[sender][sent]
        if not queues[sender]:
            del queues[sender]
        if not queues:
            del self.undelivered[name]
        return True

    def _deliver(self, process: _Process, event: Event) -> Iterator[Finding]:
        """Record a delivery and merge the clocks. Report it if it overtakes a message, or was itself overtaken."""
        candidates = [sent for sent in self._matching_sends(event) if event.process not in sent.delivered]
        if not candidates and self._is_harmless(process, self._matching_sends(event)):
            return
        if len(candidates) != 1:
            why = "was sent by several processes; give --field sender=NAME" if candidates else f"is {self.verb} again"
            yield _problem(event, why)
            return
        sent = candidates[0]
        sender = self.processes[sent.event.process].index
        sent.delivered.append(event.process)
        self.receipts.get(event.message, {}).pop(event.process, None)
        self.deliveries += 1
        self.pairs += _count_predecessors(process, sent)
        process.numbers.setdefault(sender, deque()).append(sent.number)
        if address := self._destination_name(sent, event.process):
            process.addressed_as.add(address)
            self._remove_undelivered(sent, address)
        overtaken = self._find_overtaken(process, sent)
        if overtaken:
            yield self._describe_violation(sent, overtaken, event.process, event.line)
        yield from self._report_overtaker(event.process, sent)
        _merge_clocks(process, _Delivery(sent, event.line, is_reported=overtaken is not None))
        process.past[sender] = max(process.past[sender], sent.number)

    def _report_overtaker(self, at: str, sent: _SentMessage) -> Iterator[Finding]:
        """Report, once, a message that the process `at` has delivered although `sent` is in its past."""
        process, sender = self.processes[at], self.processes[sent.event.process].index
        overtaker = process.newest.get(sender)
        if overtaker and not overtaker.is_reported and overtaker.sent.past[sender] >= sent.number:
            yield self._describe_violation(overtaker.sent, sent, at, overtaker.line)
            for other_sender, delivery in process.newest.items():
                if delivery.sent is overtaker.sent:
                    process.newest[other_sender] = delivery._replace(is_reported=True)

    def _find_overtaken(self, process: _Process, sent: _SentMessage) -> _SentMessage | None:
        """Return an undelivered message to the process in the past of `sent`. Each sender's oldest one decides."""
        for name in process.addressed_as:
            for sender, queue in self.undelivered.get(name, {}).items():
                oldest = next(iter(queue))
                if sender < len(sent.past) and oldest.number <= sent.past[sender]:
                    return oldest
        return None

    def _is_harmless(self, process: _Process, repeated: list[_SentMessage]) -> bool:
        """Return whether a message is delivered again before any of its successors is."""
        sender = self.processes[repeated[0].event.process].index
        newest = process.newest.get(sender)
        return len(repeated) == 1 and (newest is None or newest.sent.past[sender] < repeated[0].number)

    def _describe_violation(self, early: _SentMessage, late: _SentMessage, at: str, line: int) -> Finding:
        first, second = late.event, early.event
        why = f"which {shorten(first.process)} had sent first"
        if first.process != second.process:
            why = f"which was in the causal past of {shorten(second.process)} when it sent {second.name}"
        text = f"{second.name} was {self.verb} at {shorten(at)} before {first.name}, {why}"
        return Finding(is_violation=True, line=line, text=f"{text} (sent in lines {first.line:,} and {second.line:,})")


def _problem(event: Event, predicate: str) -> Finding:
    return Finding(is_violation=False, line=event.line, text=f"{event.name} {predicate}")


def _count_predecessors(process: _Process, sent: _SentMessage) -> int:
    """Return how many of the remembered messages that a process has delivered are in the past of `sent`."""
    count = 0
    for sender, numbers in process.numbers.items():
        if numbers and sender < len(sent.past):
            known = sent.past[sender]
            count += len(numbers) if numbers[-1] <= known else bisect_right(numbers, known)  # a deque bisects slowly
    return count


def _insert_in_order(queue: OrderedDict[_SentMessage, None], sent: _SentMessage) -> None:
    """Add a message to a queue that is sorted by number. It may be old, if a further line has added a destination."""
    newer = list(takewhile(lambda other: other.number > sent.number, reversed(queue)))
    queue[sent] = None
    for other in reversed(newer):
        queue.move_to_end(other)


def _merge_clocks(process: _Process, delivery: _Delivery) -> None:
    """Add the past of a delivered message to that of its process, and update `newest`."""
    for sender, count in enumerate(delivery.sent.past):
        if count > process.past[sender]:
            process.past[sender] = count
        if sender not in process.newest or count > process.newest[sender].sent.past[sender]:
            process.newest[sender] = delivery
