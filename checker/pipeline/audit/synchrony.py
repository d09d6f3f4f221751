"""Compiled: is an execution realisable with synchronous communication, where a message is one instant?

The theorem of Charron-Bost, Mattern and Tel (Synchronous, asynchronous, and causally ordered communication, Distributed
Computing 9, 1996): it is, exactly if it has no crown, that is, if the relation "some event of M comes before some event
of M' at the same process" has no cycle on messages. Here a multicast is one instant for its send and all its
deliveries, and a message that is never delivered is left out. Instants are taken one by one, each as soon as all its
events are next at their processes; what is left when none can be taken are the messages on cycles or behind them.
"""

from __future__ import annotations

import numpy as np

from ...engine.compiled import kernel
from .execution import Array, Execution
from .pairing import EventOrder, Pairing, group_by_process
from .tables import DELIVER, SEND


def remove_synchronous_messages(execution: Execution, paired: Pairing, order: EventOrder) -> tuple[Array, Array]:
    """Run the removal test. Return the event at which each process is stuck (or -1), and a mask of removed messages."""
    n, messages = len(execution.processes), len(paired.send)
    start, lines = group_by_process(execution.process, n)
    stuck_at, removed = np.full(n, -1), np.zeros(messages, np.uint8)
    needed, present, ready = (np.zeros(messages, np.int32) for _ in range(3))
    _remove_ready_messages(
        execution.process, execution.message, paired.role, order.rank, paired.send, paired.delivered,
        paired.copy_start, paired.copy_end, start, lines, start[:n].copy(), needed, present, ready, removed, stuck_at,
    )  # fmt: skip
    return stuck_at, removed


@kernel
def _remove_ready_messages(  # type: ignore[no-untyped-def]
    process, message, role, rank, send, delivered, copy_start, copy_end, start, lines, head, needed, present, ready,
    removed, stuck_at,
):  # fmt: skip
    n = len(stuck_at)
    for m in range(len(send)):
        if send[m] >= 0 and rank[send[m]] >= 0:
            needed[m] = 1
            for c in range(copy_start[m], copy_end[m]):
                if delivered[c] >= 0 and rank[delivered[c]] >= 0:
                    needed[m] += 1
    top = 0
    for p in range(n):
        top = _advance_to_message(p, head, start, lines, message, role, rank, present, needed, ready, top)
    while top > 0:
        top -= 1
        m = ready[top]
        removed[m] = 1
        p = process[send[m]]
        top = _skip_message(p, m, head, start, lines, message, role, rank, present, needed, ready, top)
        for c in range(copy_start[m], copy_end[m]):
            if delivered[c] >= 0 and rank[delivered[c]] >= 0:
                p = process[delivered[c]]
                top = _skip_message(p, m, head, start, lines, message, role, rank, present, needed, ready, top)
    for p in range(n):
        if head[p] < start[p + 1]:
            stuck_at[p] = lines[head[p]]


@kernel
def _skip_message(p, m, head, start, lines, message, role, rank, present, needed, ready, top):  # type: ignore[no-untyped-def]
    """Move process `p` past the events of the removed message `m`, if it is still at them."""
    if head[p] == start[p + 1] or message[lines[head[p]]] != m:
        return top
    while head[p] < start[p + 1]:
        e = lines[head[p]]
        if rank[e] >= 0 and (role[e] == SEND or role[e] == DELIVER) and needed[message[e]] > 1 and message[e] != m:
            break
        head[p] += 1
    return _advance_to_message(p, head, start, lines, message, role, rank, present, needed, ready, top)


@kernel
def _advance_to_message(p, head, start, lines, message, role, rank, present, needed, ready, top):  # type: ignore[no-untyped-def]
    """Move `p` to its next message, count its consecutive events there, and push it on `ready` once all are present."""
    current = -1
    i = head[p]
    while i < start[p + 1]:
        e = lines[i]
        if rank[e] >= 0 and (role[e] == SEND or role[e] == DELIVER) and needed[message[e]] > 1:
            if current < 0:
                current = message[e]
                head[p] = i
            if message[e] != current:
                break
            present[current] += 1
        i += 1
    if current < 0:
        head[p] = start[p + 1]
        return top
    if present[current] == needed[current]:
        ready[top] = current
        top += 1
    return top
