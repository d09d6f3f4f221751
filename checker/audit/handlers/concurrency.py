"""Remove the false order between the events of concurrent requests in one process, for logs of OpenTelemetry's spans.

A *span* is a timed operation in a distributed trace. Example: a web server handles two requests at once, and each sends
a message. The log lists one send first, but neither caused the other, so it is no violation if they are delivered in
reverse. A third request that starts after both have ended does follow them.

`split_threads` takes a `CausalFlow` (the sends and deliveries, in an order that respects causality), and returns one
that expresses just this. It splits each process into *threads* and one *hub*, which count as processes of their own:

- A *request* is a span without a parent in its process, with all spans below it. It runs on a thread that is free, so
  its own events stay in order.
- An event is *settled* once it is over: a send when its span or its request ends, any other event at once. The hub then
  learns of it, through an added delivery.
- A request that starts first gets an added message from the hub, and so follows all that has settled.

Times are *ticks*: ranks among all times of the log. Functions marked `@kernel` are compiled, and get their working
memory as arguments.
"""

from __future__ import annotations

from typing import Literal, NamedTuple

import numpy as np
import pyarrow as pa
import pyarrow.compute as pc

from precede.checker.support.native.arrays import Int32s, Int64s
from precede.checker.support.native.kernels import kernel
from ..execution import Array
from .ordered_pairs import CausalFlow

MAX_THREADS = 64
"""Further requests share threads, so they count as ordered. The time of a check grows with the number of threads."""
NUMBERS_PER_PROCESS = MAX_THREADS + 1
"""Each process owns this many consecutive numbers: for its threads, and the last one for its hub."""
SETTLES, STARTS = 0, 1
"""What may be due at a process: an event settles, or the request of an event starts."""
EVENT_BITS = 30
"""What is due is encoded as one integer, which sorts by time, then by `SETTLES` or `STARTS`, then by event. The time is
in half-ticks, so that 2 t + 1 can mean "just after tick t"."""
Order = Literal["possible", "certain"]


class _Events(NamedTuple):
    """The sends and deliveries. `tick` is when each happens, `request_start` when its request started, and `settled`
    when it is over."""

    process: Int32s
    message: Int32s
    is_send: Int32s
    request: Int32s  # numbered from 0
    tick: Int32s
    request_start: Int32s
    settled: Int32s


class _Schedule(NamedTuple):
    """The state of the scheduler. The *agenda* of a process is a binary heap of what settles or starts there."""

    agendas: Int64s  # the heaps of all processes, one after the other
    agenda_start: Int64s  # by process: where its heap begins
    agenda_size: Int64s  # by process
    unsettled: Int32s  # by request: its events that have not settled
    thread: Int32s  # by request; -1 before it starts
    load: Int32s  # by thread: its running requests
    last_send: Int32s  # by thread: the first send at the latest tick, or -1


class _NewFlow(NamedTuple):
    """The arrays of the new `CausalFlow`, with room to grow. `size` is (rows used, messages used).

    Each row is an event, with its `process` (a thread or hub), `message` and `is_send`. Each message has its `sender`,
    and a `number` that grows with that sender's sends.
    """

    process: Int32s
    message: Int32s
    is_send: Int32s
    sender: Int32s
    number: Int32s
    size: Int64s


def split_threads(flow: CausalFlow, table: pa.Table, order: Order) -> CausalFlow:
    """Return the flow with the order between requests weakened. `table` has the `EVENTS` rows.

    In the "possible" order, an event follows all that has settled before it. In the "certain" order, it follows what
    has settled before its request started, and sends with equal times have no order.
    """
    events = _select_events(flow, table)
    request = events.request
    counts, requests = np.bincount(flow.process), int(request.max(initial=-1)) + 1
    schedule = _Schedule(
        agendas=np.zeros(2 * len(request), np.int64),
        agenda_start=2 * (np.cumsum(counts) - counts),
        agenda_size=np.zeros(len(counts), np.int64),
        unsettled=np.zeros(requests, np.int32),
        thread=np.full(requests, -1, np.int32),
        load=np.zeros(len(counts) * NUMBERS_PER_PROCESS, np.int32),
        last_send=np.full(len(counts) * NUMBERS_PER_PROCESS, -1, np.int32),
    )
    # Each event has a row on its thread and one on the hub, and each message from a hub has two.
    from_hubs = requests + (len(request) if order == "possible" else 0)
    rows = (np.zeros(2 * (len(request) + from_hubs), np.int32) for _ in range(3))
    messages = (np.concatenate([column, np.zeros(from_hubs, np.int32)]) for column in (flow.sender, flow.number))
    new = _NewFlow._make([*rows, *messages, np.array([0, len(flow.sender)], np.int64)])
    _schedule_events(events, schedule, new, order == "certain")
    used = new.size[0]
    return CausalFlow(
        flow.event[:0], new.process[:used], new.message[:used], new.is_send[:used], new.sender, new.number
    )


def _select_events(flow: CausalFlow, table: pa.Table) -> _Events:
    """Return the events of a flow. Those that come from lines, not from spans, form one request for each process.

    That request runs from the start, and its ticks follow those of all spans, in the order of the rows.
    """

    def select(name: str, of_lines: Array | int) -> Array:
        values = pc.fill_null(table[name], -1).to_numpy()[flow.event]
        return np.where(values < 0, of_lines, values)

    request = np.unique(select("request", -1 - flow.process), return_inverse=True)[1]
    tick = select("tick", (pc.max(table["settled"]).as_py() or 0) + 1 + flow.event)
    columns = (request, tick, select("request_start", 0), select("settled", tick))
    return _Events(flow.process, flow.message, flow.is_send, *(column.astype(np.int32) for column in columns))


@kernel
def _schedule_events(events: _Events, schedule: _Schedule, new: _NewFlow, is_certain: bool) -> None:
    """Put each event on the thread of its request, after all that is due before it."""
    for e in range(len(events.process)):
        if schedule.unsettled[events.request[e]] == 0:
            _push(schedule, events.process[e], _encode(2 * min(events.request_start[e], events.tick[e]), STARTS, e))
        schedule.unsettled[events.request[e]] += 1
    for e in range(len(events.process)):
        _run_agenda(events, schedule, new, e)
        thread, settled = schedule.thread[events.request[e]], 2 * events.settled[e]
        if not is_certain:
            _synchronise(new, events.process[e], thread)
        elif events.is_send[e]:
            _tie_simultaneous_sends(events, schedule, new, e)
            settled = max(settled, 2 * events.tick[e] + 1)  # a request that starts at this very tick does not follow it
        if events.is_send[e]:
            new.sender[events.message[e]] = thread
        _add_row(new, thread, events.message[e], events.is_send[e])
        _push(schedule, events.process[e], _encode(settled, SETTLES, e))


@kernel
def _run_agenda(events: _Events, schedule: _Schedule, new: _NewFlow, e: int) -> None:
    """Do what is due before event `e`. At its own tick, what settles comes before it, and what starts after it."""
    p, limit = events.process[e], _encode(2 * events.tick[e], STARTS, 0)
    while schedule.thread[events.request[e]] < 0 or (
        schedule.agenda_size[p] > 0 and schedule.agendas[schedule.agenda_start[p]] < limit
    ):
        entry = _pop(schedule, p)
        due = entry & ((1 << EVENT_BITS) - 1)
        request = events.request[due]
        if (entry >> EVENT_BITS) & 1 == STARTS:
            schedule.thread[request] = _take_idlest_thread(schedule, p)
            _synchronise(new, p, schedule.thread[request])
        else:  # the hub learns of the event by delivering its message; a request's last event frees its thread
            _add_row(new, p * NUMBERS_PER_PROCESS + MAX_THREADS, events.message[due], 0)
            schedule.unsettled[request] -= 1
            if schedule.unsettled[request] == 0:
                schedule.load[schedule.thread[request]] -= 1


@kernel
def _take_idlest_thread(schedule: _Schedule, process: int) -> int:
    """Give a new request to the thread of the process that has the fewest, and return that thread."""
    idlest = process * NUMBERS_PER_PROCESS
    for thread in range(process * NUMBERS_PER_PROCESS, process * NUMBERS_PER_PROCESS + MAX_THREADS):
        if schedule.load[thread] < schedule.load[idlest]:
            idlest = thread
    schedule.load[idlest] += 1
    return idlest


@kernel
def _synchronise(new: _NewFlow, process: int, thread: int) -> None:
    """Let a thread learn all that its hub knows, through a new message."""
    message, hub = new.size[1], process * NUMBERS_PER_PROCESS + MAX_THREADS
    new.size[1] += 1
    new.sender[message], new.number[message] = hub, 1
    _add_row(new, hub, message, 1)
    _add_row(new, thread, message, 0)


@kernel
def _tie_simultaneous_sends(events: _Events, schedule: _Schedule, new: _NewFlow, send: int) -> None:
    """Give a thread's sends at one tick the same number, so that they have no order."""
    thread = schedule.thread[events.request[send]]
    last = schedule.last_send[thread]
    if last >= 0 and events.tick[last] == events.tick[send]:
        new.number[events.message[send]] = new.number[events.message[last]]
    else:
        schedule.last_send[thread] = send


@kernel
def _add_row(new: _NewFlow, thread: int, message: int, is_send: int) -> None:
    row = new.size[0]
    new.process[row], new.message[row], new.is_send[row] = thread, message, is_send
    new.size[0] += 1


@kernel
def _encode(half_tick: int, what: int, event: int) -> int:
    return int((2 * np.int64(half_tick) + what) << EVENT_BITS | event)


@kernel
def _push(schedule: _Schedule, process: int, entry: int) -> None:
    heap, hole = schedule.agendas[schedule.agenda_start[process] :], schedule.agenda_size[process]
    schedule.agenda_size[process] += 1
    while hole > 0 and heap[(hole - 1) // 2] > entry:
        heap[hole] = heap[(hole - 1) // 2]
        hole = (hole - 1) // 2
    heap[hole] = entry


@kernel
def _pop(schedule: _Schedule, process: int) -> int:
    schedule.agenda_size[process] -= 1
    heap, size = schedule.agendas[schedule.agenda_start[process] :], schedule.agenda_size[process]
    first, entry, hole = heap[0], heap[size], 0
    while 2 * hole + 1 < size:
        child = 2 * hole + 1
        if child + 1 < size and heap[child + 1] < heap[child]:
            child += 1
        if heap[child] >= entry:
            break
        heap[hole], hole = heap[child], child
    heap[hole] = entry
    return int(first)
