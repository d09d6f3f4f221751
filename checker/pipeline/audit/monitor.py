"""An online monitor of causal order: it checks one event at a time and remembers a bounded number of messages.

Each process keeps a vector clock that counts the sends in its causal past. If a send names its destinations, the
monitor detects a violation when the early message is delivered; otherwise, when the overtaken message is delivered.
"""

from __future__ import annotations

from array import array
from collections import OrderedDict, deque
from collections.abc import Iterator
from dataclasses import dataclass, field
from itertools import takewhile
from typing import NamedTuple

from ...errors import EnvironmentProblem
from .identities import EVERYBODY, meant_by
from .tables import SEND, short

MOST_PROCESSES = 256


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
        return short(f"{self.channel} {self.message}" if self.channel else name)


class Finding(NamedTuple):
    """A violation, or a problem that prevents the monitor from checking an event."""

    is_violation: bool
    line: int
    text: str


@dataclass(eq=False, slots=True)
class _Sent:
    event: Event
    number: int
    past: array[int]
    dests: list[str] = field(default_factory=list)
    delivered: list[str] = field(default_factory=list)


@dataclass
class _Process:
    index: int
    past: array[int]
    addressed_as: set[str]
    waiting: deque[Event] = field(default_factory=deque)
    """The process's unchecked events, starting at a delivery whose send has not been read yet."""
    newest: dict[int, tuple[_Sent, int]] = field(default_factory=dict)
    """For each sender, the delivered message whose past has most of that sender's sends, and the delivery's line."""


class Monitor:
    """Monitors one execution. It remembers the last `window` messages, and lets as many events wait for their sends."""

    def __init__(self, window: int, verb: str = "delivered") -> None:
        self.window, self.verb = window, verb
        self.deliveries = self.waiting = 0
        self.processes: dict[str, _Process] = {}
        self.recent: deque[_Sent] = deque()
        self.by_id: dict[str, list[_Sent]] = {}
        self.due: dict[str, dict[int, OrderedDict[_Sent, None]]] = {}
        """The undelivered messages by destination and sender, oldest first."""

    def take(self, event: Event) -> Iterator[Finding]:
        """Check the next event of its process and yield findings. Raises EnvironmentProblem beyond `MAX_PROCESSES`."""
        if event.process not in self.processes:
            if len(self.processes) == MOST_PROCESSES:
                raise EnvironmentProblem(f"line {event.line:,}: --follow judges at most {MOST_PROCESSES} processes")
            for other in self.processes.values():
                other.past.append(0)
            count = len(self.processes)
            self.processes[event.process] = _Process(count, array("q", [0] * (count + 1)), {event.process})
        self.processes[event.process].waiting.append(event)
        self.waiting += 1
        yield from self._advance([self.processes[event.process]])
        if self.waiting > self.window:
            yield from self.give_up(min(p.waiting[0].line for p in self.processes.values() if p.waiting))

    def give_up(self, line: int) -> Iterator[Finding]:
        """Report and drop the deliveries up to `line` that still wait for their sends."""
        while self.waiting:
            process = min((p for p in self.processes.values() if p.waiting), key=lambda p: p.waiting[0].line)
            if process.waiting[0].line > line:
                return
            event = process.waiting.popleft()
            self.waiting -= 1
            yield Finding(False, event.line, f"{event.name} is {self.verb}, but its send is missing or beyond --window")
            yield from self._advance([process])

    def _advance(self, processes: list[_Process]) -> Iterator[Finding]:
        while processes:
            process = processes.pop()
            while process.waiting and (process.waiting[0].kind == SEND or self._sends_of(process.waiting[0])):
                event = process.waiting.popleft()
                self.waiting -= 1
                yield from self._send(process, event) if event.kind == SEND else self._deliver(process, event)
                if event.kind == SEND and self.waiting:
                    processes += [
                        p for p in self.processes.values() if p.waiting and p.waiting[0].message == event.message
                    ]

    def _sends_of(self, event: Event) -> list[_Sent]:
        """Return the sends that a delivery may belong to."""
        found = self.by_id.get(event.message, [])
        if event.channel and (len(found) > 1 or event.message.isdigit()):
            found = [sent for sent in found if sent.event.channel in (event.channel, None)]
        if event.sender and (len(found) > 1 or event.message.isdigit()):
            found = [sent for sent in found if [sent.event.process] == meant_by(event.sender, self.processes)]
        return [sent for sent in found if not sent.dests or self._address(sent, event.process)]

    def _address(self, sent: _Sent, process: str) -> str | None:
        if process in sent.dests:
            return process
        return next((name for name in sent.dests if meant_by(name, self.processes) == [process]), None)

    def _send(self, process: _Process, event: Event) -> Iterator[Finding]:
        dests = [name for name in dict.fromkeys(event.destinations or ()) if name.lower() not in EVERYBODY]
        same = [
            s
            for s in self.by_id.get(event.message, ())
            if (s.event.process, s.event.channel) == (event.process, event.channel)
        ]
        dests = [name for name in dests if not any(name in sent.dests for sent in same)]
        if same and not dests:
            yield Finding(False, event.line, f"{event.name} is sent again (first in line {same[0].event.line:,})")
            return
        if same and (same[-1].number == process.past[process.index] or not event.message.isdigit()):
            sent = same[-1]  # a further line of the same send
        else:
            sent = _Sent(event, process.past[process.index] + 1, process.past[:])
            process.past[process.index] += 1
            self.by_id.setdefault(event.message, []).append(sent)
            self.recent.append(sent)
        sent.dests += dests
        for name in dests:
            due = self.due.setdefault(name, {}).setdefault(process.index, OrderedDict())
            newer = list(takewhile(lambda other: other.number > sent.number, reversed(due)))
            due[sent] = None
            for other in reversed(newer):
                due.move_to_end(other)
        if len(self.recent) > self.window:
            yield from self._forget(self.recent.popleft())

    def _forget(self, sent: _Sent) -> Iterator[Finding]:
        self.by_id[sent.event.message].remove(sent)
        if not self.by_id[sent.event.message]:
            del self.by_id[sent.event.message]
        if left := [name for name in sent.dests if self._settle(sent, name)]:
            yield Finding(False, sent.event.line, f"{sent.event.name} has not reached {short(left[0])} within --window")

    def _settle(self, sent: _Sent, name: str) -> bool:
        """Remove a message from the undelivered messages of destination `name`; return whether it was among them."""
        sender, lists = self.processes[sent.event.process].index, self.due.get(name, {})
        if sent not in lists.get(sender, ()):
            return False
        del lists[sender][sent]
        if not lists[sender]:
            del lists[sender]
        if not lists:
            del self.due[name]
        return True

    def _deliver(self, process: _Process, event: Event) -> Iterator[Finding]:
        found = [sent for sent in self._sends_of(event) if event.process not in sent.delivered]
        if len(found) != 1:
            why = "was sent by several processes; name the sender's field" if found else f"is {self.verb} again"
            yield Finding(False, event.line, f"{event.name} {why}")
            return
        sent = found[0]
        sender = self.processes[sent.event.process].index
        sent.delivered.append(event.process)
        self.deliveries += 1
        if address := self._address(sent, event.process):
            process.addressed_as.add(address)
            self._settle(sent, address)
        oldest = ((q, next(iter(due))) for name in process.addressed_as for q, due in self.due.get(name, {}).items())
        late = next((old for q, old in oldest if q < len(sent.past) and old.number <= sent.past[q]), None)
        if late:
            yield self._violation(sent, late, event.process, event.line)
        early, line = process.newest.get(sender, (None, 0))
        if early and line and early.past[sender] >= sent.number:
            yield self._violation(early, sent, event.process, line)
            process.newest = {q: (one, 0 if one is early else at) for q, (one, at) in process.newest.items()}
        for q, count in enumerate(sent.past):
            if count > process.past[q]:
                process.past[q] = count
            if q not in process.newest or count > process.newest[q][0].past[q]:
                process.newest[q] = sent, 0 if late else event.line  # 0: this delivery has been reported
        process.past[sender] = max(process.past[sender], sent.number)

    def _violation(self, early: _Sent, late: _Sent, at: str, line: int) -> Finding:
        first, second = late.event, early.event
        why = f"which {short(first.process)} had sent first"
        if first.process != second.process:
            why = f"which was in the causal past of {short(second.process)} when it sent {second.name}"
        text = f"{second.name} was {self.verb} at {short(at)} before {first.name}, {why}"
        return Finding(True, line, f"{text} (sent in lines {first.line:,} and {second.line:,})")
