"""Weaken the order of a process's events where its spans show that requests ran at the same time.

A *request* is a span without a parent in its process, with all spans below it; its events are in order. An event is
*settled* once it is over: a send when its span or its request ends, any other event at once. Each request runs on one
of its process's *threads*, which learn of each other's settled events through messages from a *hub*. The result is a
`CausalFlow` in which threads and hubs are the processes.
"""

from __future__ import annotations

from collections import Counter, defaultdict
from heapq import heappop, heappush
from typing import Literal

import numpy as np
import pyarrow as pa

from .ordered_pairs import CausalFlow

MAX_THREADS = 64
"""Further requests share threads, so they count as ordered. The time of a check grows with the number of threads."""
SETTLES, STARTS = range(2)
Order = Literal["possible", "certain"]


def split_threads(flow: CausalFlow, table: pa.Table, order: Order) -> CausalFlow:
    """Return the flow with the order between requests weakened. `table` has the `EVENTS` rows, which come from spans.

    In the "possible" order, an event follows all that has settled before it. In the "certain" order, it follows what
    has settled before its request started, and sends with equal times have no order.
    """
    columns = (table[name].to_numpy()[flow.event].tolist() for name in ("tick", "request", "request_start", "settled"))
    events = list(zip(flow.process.tolist(), flow.message.tolist(), flow.is_send.tolist(), *columns, strict=True))
    agendas: dict[int, list[tuple[float, int, int]]] = defaultdict(list)  # by process: time, what happens, event
    unsettled: Counter[int] = Counter()
    for i, (process, _, _, time, request, start, _) in enumerate(events):
        if not unsettled[request]:
            heappush(agendas[process], (min(start, time), STARTS, i))
        unsettled[request] += 1
    loads: dict[int, list[int]] = defaultdict(lambda: [0] * MAX_THREADS)  # by process: the requests on each thread
    threads: dict[int, int] = {}  # by request
    last_sends: dict[int, tuple[int, int]] = {}  # by thread: time and number
    rows: list[tuple[int, int, bool]] = []
    sender, number = flow.sender.tolist(), flow.number.tolist()

    def synchronise(hub: int, thread: int) -> None:
        rows.extend([(hub, len(sender), True), (thread, len(sender), False)])
        sender.append(hub)
        number.append(1)

    for i, (process, message, is_send, time, request, _, settled) in enumerate(events):
        agenda, load, first = agendas[process], loads[process], process * (MAX_THREADS + 1)
        hub = first + MAX_THREADS
        while request not in threads or (agenda and agenda[0][:2] <= (time, SETTLES)):
            _, what, j = heappop(agenda)
            other = events[j][4]
            if what == STARTS:
                threads[other] = first + load.index(min(load))
                load[threads[other] - first] += 1
                synchronise(hub, threads[other])
            else:
                rows.append((hub, events[j][1], False))
                unsettled[other] -= 1
                load[threads[other] - first] -= not unsettled[other]
        thread = threads[request]
        if order == "possible":
            synchronise(hub, thread)
        elif is_send:
            if last_sends.get(thread, (None,))[0] != time:
                last_sends[thread] = time, number[message]
            number[message], settled = last_sends[thread][1], max(settled, time + 0.5)
        if is_send:
            sender[message] = thread
        rows.append((thread, message, is_send))
        heappush(agenda, (settled, SETTLES, i))
    parts = (*zip(*rows, strict=True), sender, number)
    return CausalFlow(flow.event[:0], *(np.array(part, np.int32) for part in parts))
