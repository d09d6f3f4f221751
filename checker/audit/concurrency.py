"""Weaken the order of a process's events where its spans show that requests ran at the same time.

A *request* is a span without a parent in its process, with all spans below it; its events are in order. An event is
*settled* once it is over: a send when its span or its request ends, any other event at once. Each request runs on one
of its process's *threads*, which learn of each other's settled events through messages from a *hub*. The result is a
`CausalFlow` in which threads and hubs are the processes.

A *span* is a timed operation in a distributed trace, as in OpenTelemetry. Example: a web server handles two requests at
once, and each sends a message. The log lists one send first, but neither caused the other, so it is no violation if
they are delivered in reverse. Putting the requests on two threads removes that false order. A third request that starts
after both have ended does follow them, because its thread first hears from the hub.
A *tick* is the rank of a time among all times of the log.
"""

from __future__ import annotations

from collections import Counter, defaultdict
from heapq import heappop, heappush
from typing import Literal, NamedTuple

import numpy as np
import pyarrow as pa

from .ordered_pairs import CausalFlow

MAX_THREADS = 64
"""Further requests share threads, so they count as ordered. The time of a check grows with the number of threads."""
SETTLES, STARTS = range(2)
Order = Literal["possible", "certain"]


class _Event(NamedTuple):
    """A send or delivery. The times are ticks; see the columns of the same names in `tables.EVENTS`."""

    process: int
    message: int
    is_send: bool
    tick: int
    request: int
    request_start: int
    settled: int


class _Due(NamedTuple):
    """An entry in the agenda of a process: at `tick`, an event `SETTLES`, or its request `STARTS`."""

    tick: float
    what: int
    event: int  # an index into the events


def split_threads(flow: CausalFlow, table: pa.Table, order: Order) -> CausalFlow:
    """Return the flow with the order between requests weakened. `table` has the `EVENTS` rows, which come from spans.

    In the "possible" order, an event follows all that has settled before it. In the "certain" order, it follows what
    has settled before its request started, and sends with equal times have no order.
    """
    columns = (table[name].to_numpy()[flow.event].tolist() for name in ("tick", "request", "request_start", "settled"))
    rows = zip(flow.process.tolist(), flow.message.tolist(), flow.is_send.tolist(), *columns, strict=True)
    scheduler = _Scheduler(flow, list(map(_Event._make, rows)), order)
    for index in range(len(scheduler.events)):
        scheduler.run_event(index)
    parts = (*zip(*scheduler.rows, strict=True), scheduler.sender, scheduler.number)
    return CausalFlow(flow.event[:0], *(np.array(part, np.int32) for part in parts))


def _first_thread(process: int) -> int:
    """Each process owns `MAX_THREADS` consecutive numbers for its threads, and the next one for its hub."""
    return process * (MAX_THREADS + 1)


def _hub(process: int) -> int:
    return _first_thread(process) + MAX_THREADS


class _Scheduler:
    """Assigns requests to threads, and writes the new flow as `rows` of a thread or hub, a message and `is_send`."""

    def __init__(self, flow: CausalFlow, events: list[_Event], order: Order) -> None:
        self.events, self.order = events, order
        self.rows: list[tuple[int, int, bool]] = []
        self.sender: list[int] = flow.sender.tolist()  # these two grow by the messages from the hubs
        self.number: list[int] = flow.number.tolist()
        self.agendas: dict[int, list[_Due]] = defaultdict(list)  # a heap for each process
        self.unsettled: Counter[int] = Counter()  # the events of each request
        for index, event in enumerate(events):
            if event.request not in self.unsettled:
                heappush(self.agendas[event.process], _Due(min(event.request_start, event.tick), STARTS, index))
            self.unsettled[event.request] += 1
        self.loads: dict[int, list[int]] = defaultdict(lambda: [0] * MAX_THREADS)  # by process: requests per thread
        self.threads: dict[int, int] = {}  # by request
        self.last_sends: dict[int, _Event] = {}  # by thread: the first send at the latest tick

    def run_event(self, index: int) -> None:
        """Put an event on the thread of its request, after all that is due before it."""
        event = self.events[index]
        agenda = self.agendas[event.process]
        while event.request not in self.threads or (agenda and _is_before(agenda[0], event)):
            due = heappop(agenda)
            if due.what == STARTS:
                self._start_request(self.events[due.event])
            else:
                self._settle(self.events[due.event])
        thread = self.threads[event.request]
        settled: float = event.settled
        if self.order == "possible":
            self._synchronise(event.process, thread)
        elif event.is_send:
            self._tie_simultaneous_sends(event, thread)
            settled = max(settled, event.tick + 0.5)  # a request that starts at this very tick does not follow it
        if event.is_send:
            self.sender[event.message] = thread
        self.rows.append((thread, event.message, event.is_send))
        heappush(agenda, _Due(settled, SETTLES, index))

    def _start_request(self, event: _Event) -> None:
        load = self.loads[event.process]
        idlest = load.index(min(load))
        load[idlest] += 1
        self.threads[event.request] = _first_thread(event.process) + idlest
        self._synchronise(event.process, self.threads[event.request])

    def _settle(self, event: _Event) -> None:
        """Let the hub learn of an event by delivering its message. A request's last event frees its thread."""
        self.rows.append((_hub(event.process), event.message, False))
        self.unsettled[event.request] -= 1
        if not self.unsettled[event.request]:
            self.loads[event.process][self.threads[event.request] - _first_thread(event.process)] -= 1

    def _synchronise(self, process: int, thread: int) -> None:
        """Let a thread learn all that its hub knows, through a new message."""
        message = len(self.sender)
        self.sender.append(_hub(process))
        self.number.append(1)
        self.rows += [(_hub(process), message, True), (thread, message, False)]

    def _tie_simultaneous_sends(self, send: _Event, thread: int) -> None:
        """Give a thread's sends at one tick the same number, so that they have no order."""
        last = self.last_sends.get(thread)
        if last is not None and last.tick == send.tick:
            self.number[send.message] = self.number[last.message]
        else:
            self.last_sends[thread] = send


def _is_before(due: _Due, event: _Event) -> bool:
    """At the event's own tick, what settles comes before it, and what starts comes after it."""
    return due.tick < event.tick or (due.tick == event.tick and due.what == SETTLES)
