"""Remove the false order between the events of concurrent requests in one process, for logs of OpenTelemetry's spans.

Example: a web server handles two requests at once, and each sends a message. The log lists one send first, but neither
caused the other, so it is no violation if they are delivered in reverse. A third request that starts after both have
ended does follow them.

`split_threads` takes a `CausalFlow`, and returns one that expresses just this. It splits each process into *threads*
and one *hub*, which count as processes of their own:

- A *request* is a span without a parent in its process, with all spans below it. It runs on a thread that is free, so
  its own events stay in order.
- An event is *settled* once it is over: a send when its span or its request ends, any other event at once. The hub then
  learns of it, through an added delivery.
- A request that starts first gets an added message from the hub, and so follows all that has settled.

A *thread step* is any of these things that happen at a process. `list_steps` says when each is due, and `run_steps`
turns the sorted steps into the new flow. Spark calls the two for each range of time (`distributed.threads`). Times are
exact integers, ticks (see `audit.tables`).
"""

from typing import Literal, NamedTuple

import numpy as np
import pyarrow as pa
import pyarrow.compute as pc

from precede.checker.support.native.arrays import Int8s, Int32s, Int64s
from precede.checker.support.native.kernels import kernel
from ..arrays import find_firsts, starts_run
from ..execution import Array
from .ordered_pairs import CausalFlow

MAX_THREADS = 256
"""The time of a check grows with the number of threads. Further requests share the thread `OVERFLOW`: in the possible
order they follow each other, and in the certain order their sends have no order at all. So they cause neither a false
violation nor a false "holds"."""
OVERFLOW, HUB, NUMBERS_PER_PROCESS = range(2 * MAX_THREADS, 2 * MAX_THREADS + 3)
"""Each process owns consecutive numbers: for its threads, for as many more that Spark gives to the requests in several
ranges of time, for the overflow, and for its hub."""
KINDS_OF_STEPS = 4
STARTS, HAPPENS, SETTLES, ENDS = range(KINDS_OF_STEPS)
"""The kinds of steps: a request starts, an event happens, the event settles, and the request ends."""
BEFORE_EVENTS, WITH_EVENTS, AFTER_EVENTS = (phase << 60 for phase in range(3))
"""When within its tick a step is due. A step's `turn` is this phase, plus its event's rank and its kind."""
Order = Literal["possible", "certain"]
"""How much order concurrent requests keep: all that they may have, or only what they must have. See `split_threads`."""


class RequestEvents(NamedTuple):
    """Sends and deliveries, each process's in order. `tick` is when each happens, `request_start` when its request
    started, and `settled` when it is over. `rank` grows from event to event."""

    is_send: Array
    request: Array
    tick: Array
    request_start: Array
    settled: Array
    rank: Array


class Steps(NamedTuple):
    """Steps, each with the index of its `event`. They are due in the order of `tick`, and then of `turn`."""

    kind: Array
    event: Array
    tick: Array
    turn: Array


class ThreadRows(NamedTuple):
    """The events of the new flow. Each has the message of its `step`, or else a new one from the hub."""

    step: Array
    process: Array  # a thread or a hub
    is_send: Array
    is_from_hub: Array


def split_threads(flow: CausalFlow, table: pa.Table, order: Order) -> CausalFlow:
    """Return the flow with the order between requests weakened. `table` has the `EVENTS` rows.

    In the "possible" order, an event follows all that has settled before it. In the "certain" order, it follows what
    has settled before its request started, and sends with equal times have no order.
    """
    events = _select_events(flow, table)
    kind, event = _sort_causally(list_steps(events, order), flow.process)
    thread = assign_threads(kind, flow.process[event], events.request[event])
    rows = run_steps(kind, thread, flow.is_send[event], order)
    # The message from a hub gets the number of its step, after those of the log.
    message = np.where(rows.is_from_hub, len(flow.sender) + rows.step, flow.message[event[rows.step]])
    sender, number = (np.append(column, np.ones(len(kind), np.int32)) for column in (flow.sender, flow.number))
    sender[message[rows.is_send]] = rows.process[rows.is_send]
    if order == "certain":
        sends = np.flatnonzero(flow.is_send)
        sent = flow.message[sends]
        number[sent] = tie_simultaneous_sends(sender[sent], events.tick[sends], number[sent])
    columns = (column.astype(np.int32) for column in (rows.process, message, rows.is_send, sender, number))
    return CausalFlow(flow.event[:0], *columns)


def _select_events(flow: CausalFlow, table: pa.Table) -> RequestEvents:
    """Return the events of a flow. Those that come from lines, not from spans, form one request for each process.

    That request runs from the start, and its ticks follow those of all spans, in the order of the rows.
    """

    def select(name: str, of_lines: Array | int) -> Array:
        values = pc.fill_null(table[name], -1).to_numpy()[flow.event]
        return np.where(values < 0, of_lines, values)

    last_span_tick = min(pc.max(table["settled"]).as_py() or 0, 2**62)  # leaves room to count on
    tick = select("tick", last_span_tick + 1 + flow.event)
    _raise_to_earlier_ticks(flow.process, tick, np.zeros(flow.process.max(initial=0) + 1, np.int64))
    request, rank = select("request", -1 - flow.process), np.arange(len(tick))
    return RequestEvents(flow.is_send > 0, request, tick, select("request_start", 0), select("settled", tick), rank)


@kernel
def _raise_to_earlier_ticks(process: Int32s, tick: Int64s, latest: Int64s) -> None:
    """Keep the ticks of each process from falling, as they do where --order time puts lines between spans."""
    for e in range(len(process)):
        latest[process[e]] = max(latest[process[e]], tick[e])
        tick[e] = latest[process[e]]


def list_steps(events: RequestEvents, order: Order) -> Steps:
    """Return the steps of some events and of their requests, in no particular order."""
    settled, turn = np.maximum(events.settled, events.tick), KINDS_OF_STEPS * events.rank
    # In the certain order, a request that starts at the very tick of a send does not follow it.
    phase = np.where(events.is_send & (order == "certain"), AFTER_EVENTS, WITH_EVENTS)
    phase[settled > events.tick] = BEFORE_EVENTS
    # A request starts with its `first` event, and ends when the `last` one settles.
    first, each = find_firsts(events.request), np.arange(len(turn))
    by_end = np.lexsort((phase, settled, events.request))
    last = by_end[np.diff(events.request[by_end], append=np.iinfo(np.int64).min) != 0]

    def build(kind: int, some: Array, tick: Array, phase: Array | int) -> Steps:
        return Steps(np.full(len(some), kind, np.int8), some, tick[some], (turn + phase)[some] + kind)

    parts = [
        build(STARTS, first, np.minimum(events.request_start, events.tick), WITH_EVENTS),
        build(HAPPENS, each, events.tick, WITH_EVENTS),
        build(SETTLES, each, settled, phase),
        build(ENDS, last, settled, phase),
    ]
    return Steps(*map(np.concatenate, zip(*parts, strict=True)))


def _sort_causally(steps: Steps, process: Array) -> tuple[Array, Array]:
    """Return the kind and the event of each step, placed just before the next event of its process.

    The steps after the last event of a process are left out.
    """
    order = np.lexsort((steps.turn, steps.tick, process[steps.event]))
    kind, event = steps.kind[order], steps.event[order]
    happenings = np.flatnonzero(kind == HAPPENS)
    next_event = np.repeat(event[happenings], np.diff(happenings, prepend=-1))
    kept = np.flatnonzero(process[next_event] == process[event[: len(next_event)]])
    kept = kept[np.argsort(next_event[kept], kind="stable")]
    return kind[kept], event[kept]


def assign_threads(kind: Array, process: Array, request: Array, lowest: int = 0) -> Array:
    """Return the thread of each of some sorted steps. A request that starts takes a free one, from the `lowest` on."""
    requests, request = np.unique(request, return_inverse=True)
    thread = np.zeros(len(requests), np.int32)
    load = np.zeros((process.max(initial=0) + 1) * NUMBERS_PER_PROCESS, np.int32)
    _take_free_threads(kind.astype(np.int8), process.astype(np.int32), request.astype(np.int32), lowest, thread, load)
    return thread[request]


@kernel
def _take_free_threads(
    kind: Int8s, process: Int32s, request: Int32s, lowest: int, thread: Int32s, load: Int32s
) -> None:
    """Fill in the `thread` of each request. `load` counts the requests that run on each thread."""
    for step in range(len(kind)):
        if kind[step] == STARTS:
            first = process[step] * NUMBERS_PER_PROCESS
            taken = first + OVERFLOW
            for other in range(first + lowest, first + lowest + MAX_THREADS):
                if load[other] == 0:
                    taken = other
                    break
            thread[request[step]] = taken
            load[taken] += 1
        elif kind[step] == ENDS:
            load[thread[request[step]]] -= 1


def run_steps(kind: Array, thread: Array, is_send: Array, order: Order) -> ThreadRows:
    """Return the events of sorted steps. `is_send` says whether the event of each step is a send.

    A step has up to three: the hub sends all that it knows, the thread delivers that, and then either the event happens
    on the thread, or the hub learns of it by delivering its message.
    """
    hears_hub = kind == (HAPPENS if order == "possible" else STARTS)
    hub_sends, _thread_delivers, own_event = range(3)
    step, part = np.nonzero(np.stack([hears_hub, hears_hub, (kind == HAPPENS) | (kind == SETTLES)], axis=1))
    kind, thread = kind[step], thread[step]
    is_send_of_hub, is_from_hub = part == hub_sends, part != own_event
    hub = thread - thread % NUMBERS_PER_PROCESS + HUB
    process = np.where(is_send_of_hub | (kind == SETTLES), hub, thread)
    sends = np.where(is_from_hub, is_send_of_hub, (kind == HAPPENS) & (is_send[step] > 0))
    is_kept = sends | (process % NUMBERS_PER_PROCESS != OVERFLOW) | (order == "possible")
    return ThreadRows(step[is_kept], process[is_kept], sends[is_kept], is_from_hub[is_kept])


def tie_simultaneous_sends(thread: Array, tick: Array, number: Array) -> Array:
    """Give a thread's sends at one tick the number of the first, so that they have no order.

    Those of the overflow get 0, which precedes nothing.
    """
    order, tied = np.argsort(thread, kind="stable"), number.copy()
    is_first = starts_run(thread[order]) | starts_run(tick[order])
    tied[order] = number[order[is_first]][np.cumsum(is_first) - 1]
    return np.where(thread % NUMBERS_PER_PROCESS == OVERFLOW, 0, tied)
