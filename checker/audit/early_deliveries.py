"""Find the deliveries that came too early for causal or FIFO order, and the delivery that each should have waited for.

A *copy* is a message on its way to one destination d. Its *position* is the index of its delivery among the events of
d, which the log tells in advance. Example: p sends a and then b to d, and d delivers b at position 3 and a at position
5. When p sends b, its past has a copy with position 5 > 3, so b is early and should have waited for position 5.

So causal pasts need not be stored. Each process keeps a vector with, for each d, the largest position of a copy to d in
its past. Messages carry the vector, and deliveries merge it, as with vector clocks.
"""

from __future__ import annotations

from typing import NamedTuple

import numpy as np

from precede.checker.support.native.kernels import kernel
from .execution import Array, Execution
from .message_pairs import EventOrder, Pairing
from .tables import DELIVER, SEND

NEVER = 2**31 - 1
MAX_BYTES = 2 * 2**30
"""The memory limit for the vectors of messages in transit."""


class HoldBack(NamedTuple):
    """For each copy, the position at its destination of the last delivery that should have preceded it, or -1 if it was
    not early. `causal` considers all messages; `fifo` only those with the same sender and destination."""

    causal: Array
    fifo: Array


def find_early_deliveries(
    execution: Execution, paired: Pairing, order: EventOrder, undelivered: bool = False
) -> HoldBack | None:
    """Check every delivered copy. With `undelivered`, find those that overtook an undelivered copy (`NEVER`) instead.

    Return None if the vectors of the messages in transit would need more than `MAX_BYTES`.
    """
    p, n = paired, len(execution.processes)
    max_slots = max(64, MAX_BYTES // (4 * n))
    latest, channel = np.full((n, n), -1, np.int32), np.full((n, n), -1, np.int32)
    held = HoldBack(np.full(len(p.to), -1, np.int32), np.full(len(p.to), -1, np.int32))
    slot, left = np.full(len(p.copy_start), -1, np.int32), p.deliveries.copy()
    carried, free, top = np.zeros((64, n), np.int32), np.arange(64, dtype=np.int32), np.array([64])
    begin = 0
    while True:
        begin = _scan_events(
            begin, order.events, order.rank, execution.process, execution.message, p.role, p.position, p.copy_start,
            p.copy_end, p.to, p.delivered, undelivered, latest, channel, held, slot, left, carried, free, top,
        )  # fmt: skip
        if begin == len(order.events):
            return held
        size = len(carried)
        if size >= max_slots:
            return None
        carried = np.concatenate([carried, np.zeros_like(carried)])
        free, top = np.arange(size, 3 * size, dtype=np.int32), np.array([size])


@kernel
def _scan_events(  # type: ignore[no-untyped-def]
    begin, order, rank, process, message, role, position, copy_start, copy_end, to, delivered, undelivered, latest,
    channel, held, slot, left, carried, free, top,
):  # fmt: skip
    """Process events from index `begin` until the end, or until no row of `carried` is free; return the index reached.

    `latest[p]` is p's vector, and `channel[p]` the same for p's own messages. Message m carries `carried[slot[m]]`
    until its `left[m]` remaining deliveries are done. `free[:top[0]]` is the stack of unused rows.
    """
    n = len(latest)
    for i in range(begin, len(order)):
        e = order[i]
        p, m = process[e], message[e]
        if role[e] == SEND:
            if left[m] > 0 and top[0] == 0:
                return i
            for c in range(copy_start[m], copy_end[m]):
                if delivered[c] >= 0 and rank[delivered[c]] >= 0:
                    d, here = to[c], position[delivered[c]]
                    if latest[p, d] > here:
                        held.causal[c] = latest[p, d]
                    if channel[p, d] > here:
                        held.fifo[c] = channel[p, d]
            for c in range(copy_start[m], copy_end[m]):
                d = to[c]
                is_delivered = delivered[c] >= 0
                if (is_delivered and undelivered) or (not is_delivered and not undelivered):
                    continue
                after = position[delivered[c]] if is_delivered else NEVER
                latest[p, d] = max(latest[p, d], after)
                channel[p, d] = max(channel[p, d], after)
            if left[m] == 0:
                continue
            top[0] -= 1
            slot[m] = free[top[0]]
            for d in range(n):
                carried[slot[m], d] = latest[p, d]
        elif role[e] == DELIVER:
            s = slot[m]
            for d in range(n):
                if carried[s, d] > latest[p, d]:
                    latest[p, d] = carried[s, d]
            left[m] -= 1
            if left[m] == 0:
                free[top[0]] = s
                top[0] += 1
    return len(order)
