"""The same as `costs` for long logs, by the compiled algorithms of the study, which are verified against the models.

The log becomes a schedule of the study: a send happens, and a copy arrives, at its place in the order of events. Copies
that the log never delivers arrive after everything else, and are not counted as held.
"""

from __future__ import annotations

from concurrent.futures import ThreadPoolExecutor
from typing import Any

import numpy as np

from ...errors import PrecedeError
from .execution import Execution
from .pairing import EventOrder, Pairing

MAX_KERNEL_PROCESSES = 256
MAX_KERNEL_WORK = 5_000_000_000
"""The limit on copies times processes squared, which determines the running time of the kernels."""
THREADS = 2
"""Threads run in parallel here, because the kernels release the GIL."""
MAX_KERNEL_CELLS = 100_000_000
"""The limit on messages in transit times processes squared, which determines the kernels' memory."""


def compute_costs_compiled(
    execution: Execution, paired: Pairing, order: EventOrder, algorithms: tuple[str, ...]
) -> dict[str, Any] | None:
    """Like `compute_costs`, with the compiled algorithms. Return None if the execution is too large even for them."""
    n = len(execution.processes)
    if n > MAX_KERNEL_PROCESSES:
        return None
    from ..study.kernels import most_in_transit

    schedule, is_delivered = _build_schedule(execution, paired, order)
    if len(schedule.dest) * n * n > MAX_KERNEL_WORK or most_in_transit(schedule) * n * n > MAX_KERNEL_CELLS:
        return None
    with ThreadPoolExecutor(THREADS) as threads:
        found = threads.map(lambda name: _kernel_cost(name, schedule, is_delivered), algorithms)
        return dict(zip(algorithms, found, strict=True))


def _kernel_cost(name: str, schedule: Any, is_delivered: Any) -> dict[str, Any] | None:
    """Return the costs of one compiled algorithm, or None if its simulation fails."""
    from ..study.kernels import simulate

    try:
        outcome = simulate(name, schedule)
    except (PrecedeError, MemoryError):
        return None
    units, sizes = outcome.units.astype(np.int64), outcome.bytes.astype(np.int64)
    return {
        "copies": len(units),
        "units_total": int(units.sum()),
        "units_mean": float(units.mean()) if len(units) else 0.0,
        "units_most": int(units.max(initial=0)),
        "bytes_total": int(sizes.sum()),
        "bytes_mean": float(sizes.mean()) if len(sizes) else 0.0,
        "bytes_most": int(sizes.max(initial=0)),
        "held": int(outcome.buffered[is_delivered].sum()),
    }


def _build_schedule(execution: Execution, paired: Pairing, order: EventOrder) -> tuple[Any, Any]:
    """Return the log as a simulation schedule, with event ranks as times, and a mask of the copies it delivers."""
    from ..study.workload import Schedule

    n = len(execution.processes)
    p, rank = paired, order.rank
    sent = np.where(p.send >= 0, rank[np.maximum(p.send, 0)], -1)
    sender = execution.process[np.maximum(p.send, 0)]
    used = np.arange(len(p.to)) < p.copy_end[p.message_of]
    copies = np.nonzero(used & (sent[p.message_of] >= 0) & (p.to != sender[p.message_of]))[0]
    copies = copies[np.lexsort((p.to[copies], sent[p.message_of[copies]]))]
    messages, first = np.unique(sent[p.message_of[copies]], return_index=True)
    events = order.events[messages]
    senders = execution.process[events].astype(np.int32)
    numbers = np.empty(len(events), np.int32)
    by_sender = np.argsort(senders, kind="stable")
    starts = np.searchsorted(senders[by_sender], np.arange(n))
    numbers[by_sender] = np.arange(len(events)) - starts[senders[by_sender]] + 1
    first = np.append(first, len(copies)).astype(np.int64)
    message = np.repeat(np.arange(len(messages)), np.diff(first)).astype(np.int32)
    dest = p.to[copies].astype(np.int32)
    delivered = p.delivered[copies]
    arrival = np.where(delivered >= 0, rank[np.maximum(delivered, 0)], -1)
    is_delivered = arrival >= 0
    arrived = np.where(is_delivered, arrival, execution.events + np.arange(len(copies))).astype(np.float64)
    mask = np.zeros((len(messages), (n + 63) // 64), np.uint64)
    np.bitwise_or.at(mask, (message, dest >> 6), np.uint64(1) << (dest & 63).astype(np.uint64))
    what = np.concatenate([np.arange(len(messages)), ~np.arange(len(copies))])
    times = np.concatenate([messages.astype(np.float64), arrived])
    schedule = Schedule(
        sender=senders,
        number=numbers,
        sent=messages.astype(np.float64),
        first=first,
        mask=mask,
        dest=dest,
        message=message,
        delay=arrived - messages[message],
        arrived=arrived,
        measured=np.ones(len(copies), np.bool_),
        events=what[np.argsort(times, kind="stable")].astype(np.int64),
        dependent=np.zeros(0, np.bool_),
        window=(0.0, float(execution.events)),
        seed=0,
        shape=0,
        mean=1.0,
        processes=n,
    )
    return schedule, is_delivered
