"""Decide whether an execution could have run with synchronous messages, and if not, find a smallest crown as evidence.

If p sends a to q, q sends b to p, and only then both deliver, a and b cross: they cannot both be instantaneous. A
*crown* generalises this: a cycle of messages in which each send causally precedes a delivery of the next. An execution
is realisable with synchronous communication exactly if it has no crown (Charron-Bost, Mattern and Tel: Synchronous,
asynchronous, and causally ordered communication, Distributed Computing 9, 1996). Here a multicast and all its
deliveries form one instant, and undelivered messages are ignored.

1. `remove_synchronous_messages` decides whether there is a crown. Only then do the searches below run.
2. `_find_crown_of_two` looks for the smallest possible size.
3. `_find_longer_crown` looks for a shortest cycle among a limited number of messages.
4. `_find_any_crown` always finds one, which may not be the smallest.

The kernels' array arguments are mostly the fields of `Execution`, `Pairing` and `EventOrder` with the same names.
"""

from __future__ import annotations

from typing import NamedTuple

import numpy as np

from precede.checker.support.native.kernels import kernel
from .causal_chains import find_chain
from .execution import Array, Execution
from .message_pairs import EventOrder, Pairing, group_by_process
from .tables import DELIVER, SEND


def remove_synchronous_messages(execution: Execution, paired: Pairing, order: EventOrder) -> tuple[Array, Array]:
    """Replay the execution synchronously: remove a message once its send and deliveries are all next at their
    processes. Return the event at which each process is stuck (all -1: no crown), and a mask of removed messages."""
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
    """Remove each message m once `present[m]`, its events that are next at their processes, reaches `needed[m]`.

    `lines[start[p]:start[p + 1]]` are the events of process p, and `head[p]` is the index of its next one.
    `ready[:top]` is the stack of removable messages.
    """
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


MAX_WINDOW_CELLS = 16_000_000
MAX_WINDOW = 200_000
MAX_SEARCHED = 1500
"""The most messages to search for a crown of three or more."""


class Crown(NamedTuple):
    """A crown. `messages` is the cycle. `chains[i]` is a causal chain from the send of message i to event `reached[i]`,
    a delivery of the next message; it is empty if both are at one process. `exact`: no crown has fewer messages."""

    messages: tuple[int, ...]
    chains: tuple[tuple[int, ...], ...]
    reached: tuple[int, ...]
    exact: bool


def find_smallest_crown(execution: Execution, paired: Pairing, order: EventOrder) -> Crown | None:
    """Return a smallest crown, or None exactly if the execution is realisable with synchronous communication."""
    stuck_at, removed = remove_synchronous_messages(execution, paired, order)
    if (stuck_at < 0).all():
        return None
    messages, is_exact = _find_crown_of_two(execution, paired, order), True
    if not messages:
        messages, is_exact = _find_longer_crown(execution, paired, order, removed)
    if not messages:
        messages, is_exact = _find_any_crown(execution, paired, order, stuck_at, removed), False
    following = (*messages[1:], messages[0])
    links = [_chain_to_delivery(execution, paired, order, *pair) for pair in zip(messages, following, strict=True)]
    return Crown(messages, tuple(found for found, _ in links), tuple(event for _, event in links), is_exact)


def _chain_to_delivery(
    execution: Execution, paired: Pairing, order: EventOrder, one: int, other: int
) -> tuple[tuple[int, ...], int]:
    """Return a shortest chain from the send of message `one` to a delivery of `other`, and that delivery."""
    best: tuple[tuple[int, ...], int] = ((), -1)
    for c in paired.copies(other):
        event = int(paired.delivered[c])
        found = find_chain(execution, order, paired.role, int(paired.send[one]), event) if event >= 0 else None
        if found is not None and (best[1] < 0 or len(found) < len(best[0])):
            best = found, event
    return best


def _find_crown_of_two(execution: Execution, paired: Pairing, order: EventOrder) -> tuple[int, ...]:
    """Return two messages that form a crown, or (). Searches overlapping windows of events, to bound the memory."""
    n = len(execution.processes)
    window = int(max(64, min(MAX_WINDOW, MAX_WINDOW_CELLS // n)))
    length = len(order.events)
    for begin in range(0, max(1, length), window):
        end = min(length, begin + 2 * window)
        reach = _compute_precedence(execution, paired, order.events[begin:end])
        start, sent = group_by_process(reach.sender, n)
        best, which = np.zeros(reach.known.shape, np.int32), np.zeros(reach.known.shape, np.int32)
        one, other = _search_crown_of_two(reach, start, sent, best, which)
        if one >= 0:
            return one, other
        if end == length:
            break
    return ()


class SendPrecedence(NamedTuple):
    """Which sends precede which deliveries. j may follow i in a crown if `known[j, sender[i]] >= number[i]`."""

    ids: Array  # [i]: the number in the execution of the i-th message considered
    sender: Array
    number: Array  # [i]: its number among the sends of its sender, from 1
    known: Array  # [i, q]: how many sends of process q causally precede some delivery of i


def _compute_precedence(execution: Execution, paired: Pairing, events: Array) -> SendPrecedence:
    """Compute the `SendPrecedence` of the messages that `events` send."""
    n, messages = len(execution.processes), execution.message[events[paired.role[events] == SEND]].astype(np.int64)
    local = np.full(len(execution.messages), -1, np.int32)
    local[messages] = np.arange(len(messages))
    sender, number = np.zeros(len(messages), np.int32), np.zeros(len(messages), np.int32)
    reach = SendPrecedence(messages, sender, number, np.zeros((len(messages), n), np.int32))
    carried, clocks = np.zeros_like(reach.known), np.zeros((n, n), np.int32)
    _propagate_clocks(events, execution.process, execution.message, paired.role, local, reach, carried, clocks)
    return reach


@kernel
def _propagate_clocks(events, process, message, role, local, reach, carried, clock):  # type: ignore[no-untyped-def]
    """Fill `reach` by running vector clocks that count sends. `carried[i]` is the clock that message i carries."""
    for k in range(len(events)):
        e = events[k]
        i = local[message[e]] if message[e] >= 0 else -1
        if i < 0:
            continue
        p = process[e]
        if role[e] == SEND:
            clock[p, p] += 1
            reach.sender[i], reach.number[i] = p, clock[p, p]
            for q in range(len(clock)):
                carried[i, q] = clock[p, q]
        elif role[e] == DELIVER:
            for q in range(len(clock)):
                clock[p, q] = max(clock[p, q], carried[i, q])
                reach.known[i, q] = max(reach.known[i, q], clock[p, q])


@kernel
def _search_crown_of_two(reach, start, sent, best, which):  # type: ignore[no-untyped-def]
    """Return two messages whose sends each precede a delivery of the other, or (-1, -1). `best[i, q]` is the maximum of
    `known[:, q]` over the messages of i's sender up to i, and `which[i, q]` the message that attains it."""
    ids, sender, number, known = reach
    count, n = known.shape
    for p in range(n):
        for k in range(start[p], start[p + 1]):
            i = sent[k]
            for q in range(n):
                best[i, q], which[i, q] = known[i, q], i
                if k > start[p] and best[sent[k - 1], q] >= known[i, q]:
                    best[i, q], which[i, q] = best[sent[k - 1], q], which[sent[k - 1], q]
    for j in range(count):
        if known[j, sender[j]] == 0:
            continue
        for p in range(n):
            most = number[j] - 1 if p == sender[j] else known[j, p]
            if most > 0:
                i = sent[start[p] + most - 1]
                if best[i, sender[j]] >= number[j]:
                    return ids[which[i, sender[j]]], ids[j]
    return -1, -1


def _find_longer_crown(
    execution: Execution, paired: Pairing, order: EventOrder, removed: Array
) -> tuple[tuple[int, ...], bool]:
    """Return a shortest cycle among the first remaining messages, and whether the search covered them all."""
    left = np.nonzero((removed == 0) & (paired.send >= 0))[0]
    left = left[order.rank[paired.send[left]] >= 0]
    left = left[np.argsort(order.rank[paired.send[left]], kind="stable")]
    searched = left[:MAX_SEARCHED]
    among = np.zeros(len(execution.messages), np.uint8)
    among[searched] = 1
    mine = (execution.message >= 0) & (among[execution.message] == 1)
    events = order.events[mine[order.events]]
    is_whole = len(searched) == len(left)
    if not len(events):
        return (), False
    reach = _compute_precedence(execution, paired, events)
    parent, depth, queue = (np.zeros(len(reach.ids), np.int32) for _ in range(3))
    found = np.zeros(len(reach.ids), np.int64)
    length = _shortest_cycle(reach, parent, depth, queue, found)
    return tuple(found[:length].tolist()), is_whole


@kernel
def _shortest_cycle(reach, parent, depth, queue, shortest):  # type: ignore[no-untyped-def]
    """Write a shortest cycle into `shortest`, by breadth-first search from each message; return its length or 0."""
    ids, sender, number, known = reach
    count, length = len(ids), 0
    for root in range(count):
        for i in range(count):
            parent[i] = depth[i] = -1
        queue[0], depth[root] = root, 0
        first, last, is_closed = 0, 1, False
        while first < last and not is_closed:
            i = queue[first]
            first += 1
            if length > 0 and depth[i] + 1 >= length:
                break
            for j in range(count):
                if j == i or known[j, sender[i]] < number[i]:
                    continue
                if j == root:
                    length = depth[i] + 1
                    while i >= 0:
                        shortest[depth[i]] = ids[i]
                        i = parent[i]
                    is_closed = True
                    break
                if depth[j] < 0:
                    depth[j], parent[j] = depth[i] + 1, i
                    queue[last] = j
                    last += 1
    return length


def _find_any_crown(
    execution: Execution, paired: Pairing, order: EventOrder, stuck_at: Array, removed: Array
) -> tuple[int, ...]:
    """Return some crown: go from each remaining message to one that blocks it at a process, until one repeats."""
    current = int(execution.message[int(stuck_at[stuck_at >= 0][0])])
    path: list[int] = []
    while current not in path:
        path.append(current)
        deliveries = (int(paired.delivered[c]) for c in paired.copies(current))
        events = [int(paired.send[current]), *(e for e in deliveries if e >= 0 and order.rank[e] >= 0)]
        before = [int(stuck_at[execution.process[e]]) for e in events]
        others = [int(execution.message[b]) for b in before if b >= 0 and execution.message[b] != current]
        if not others:
            return _self_message_crown(execution, paired, order, current)
        current = others[0]
    return tuple(reversed(path[path.index(current) :]))


def _self_message_crown(execution: Execution, paired: Pairing, order: EventOrder, message: int) -> tuple[int, int]:
    """Return a message to its own sender, and another message with an event between its send and its delivery."""
    process = execution.process[paired.send[message]]
    for e in range(int(paired.send[message]) + 1, execution.events):
        other = int(execution.message[e])
        is_here = execution.process[e] == process and paired.role[e] in (SEND, DELIVER) and order.rank[e] >= 0
        if is_here and other != message and paired.deliveries[other]:
            return message, other
    raise AssertionError("no message stands in the way")
