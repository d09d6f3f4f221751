"""Pair each delivery of an execution with its send, and sort the events topologically (as native code).

A *copy* is a message on its way to one destination. A log may record both the arrival of a copy (a receive event) and
its delivery to the application. The kernels' array arguments are mostly fields of `Execution` and `Pairing`.
"""

from __future__ import annotations

from typing import Any, NamedTuple

import numpy as np

from precede.checker.support.native.kernels import kernel
from .execution import Array, Execution
from .tables import DELIVER, OTHER, RECEIVE, SEND

SENT_TWICE, NEVER_SENT, DELIVERED_TWICE, NOT_ADDRESSED, RECEIVED_TWICE = range(1, 6)
ARRIVAL = RECEIVE
"""The role of a receive event if the same process also logs a deliver event for the message."""


class Pairing(NamedTuple):
    """Links between events e, messages m and copies c. A send to two processes is one message with two copies."""

    role: Array  # [e]: how the audit counts the event: OTHER, SEND, DELIVER or ARRIVAL
    copy: Array  # [e]: the copy that is delivered or arrives, or -1
    fault: Array  # [e]: why the event is ignored, such as SENT_TWICE, or 0
    position: Array  # [e]: its index among the events of its process
    send: Array  # [m]: its send event, or -1
    copy_start: Array  # [m]: its copies are range(copy_start[m], copy_end[m])
    copy_end: Array
    deliveries: Array  # [m]: how many of its copies are delivered
    to: Array  # [c]: its destination
    delivered: Array  # [c]: its delivery event, or -1
    arrived: Array  # [c]: its arrival event, if logged apart from the delivery, or -1
    message_of: Array  # [c]: its message

    def copies(self, m: int) -> range:
        """Return the copies of message `m`."""
        return range(self.copy_start[m], self.copy_end[m])

    def destinations(self, m: int) -> list[int]:
        """Return the processes to which message `m` is addressed."""
        return list(map(int, self.to[self.copy_start[m] : self.copy_end[m]]))


def pair_messages(execution: Execution) -> Pairing:
    """Match every delivery with its send."""
    e, events, messages = execution, execution.events, len(execution.messages)
    role, fault, position = np.zeros(events, np.int8), np.zeros(events, np.int8), np.zeros(events, np.int32)
    send, capacity = np.full(messages, -1), np.zeros(messages + 1, np.int64)
    count = np.zeros(len(e.processes), np.int32)
    _find_sends(e.kind, e.process, e.message, e.known, e.dest_start, role, fault, position, send, capacity, count)
    start = np.cumsum(capacity)
    end, copies = start[:messages].copy(), int(start[messages])
    to, message_of, deliveries = np.zeros(copies, np.int32), np.zeros(copies, np.int32), np.zeros(messages, np.int32)
    copy, delivered, arrived = np.full(events, -1), np.full(copies, -1), np.full(copies, -1)
    _match_deliveries(
        e.kind, e.process, e.message, e.known, e.dest_start, _sort_destinations(e.dest_start, e.dest), role, copy,
        fault, send, start, end, deliveries, to, delivered, arrived, message_of,
    )  # fmt: skip
    start = start[:messages]
    paired = Pairing(role, copy, fault, position, send, start, end, deliveries, to, delivered, arrived, message_of)
    _mark_arrivals_only(execution, paired)
    return paired


def _mark_arrivals_only(execution: Execution, paired: Pairing) -> None:
    """At a process that logs both arrivals and deliveries, treat a receipt without a delivery as a mere arrival."""
    held = np.flatnonzero((execution.kind == RECEIVE) & (paired.role == DELIVER))
    held = held[np.isin(execution.process[held], execution.process[paired.role == ARRIVAL])]
    paired.role[held] = ARRIVAL
    paired.arrived[paired.copy[held]], paired.delivered[paired.copy[held]] = held, -1
    np.subtract.at(paired.deliveries, execution.message[held], 1)


def _sort_destinations(dest_start: Array, dest: Array) -> Array:
    """Return `dest` with each event's destinations in ascending order."""
    if _are_ascending(dest_start, dest):
        return dest
    event = np.repeat(np.arange(len(dest_start) - 1), np.diff(dest_start))
    return dest[np.lexsort((dest, event))]


@kernel
def _are_ascending(dest_start, dest):  # type: ignore[no-untyped-def]
    for e in range(len(dest_start) - 1):
        for i in range(dest_start[e] + 1, dest_start[e + 1]):
            if dest[i] < dest[i - 1]:
                return False
    return True


@kernel
def _find_sends(  # type: ignore[no-untyped-def]
    kind, process, message, known, dest_start, role, fault, position, send, capacity, count
):
    """Find the send of each message m, and store an upper bound on its number of copies in `capacity[m + 1]`."""
    for e in range(len(kind)):
        p, m = process[e], message[e]
        position[e] = count[p]
        count[p] += 1
        if m < 0 or kind[e] == OTHER:
            continue
        if kind[e] != SEND:
            capacity[m + 1] += 1
        elif send[m] < 0:
            send[m] = e
            role[e] = SEND
        else:
            fault[e] = SENT_TWICE
    for m in range(len(send)):
        if send[m] < 0:
            capacity[m + 1] = 0
        elif known[send[m]]:
            capacity[m + 1] = dest_start[send[m] + 1] - dest_start[send[m]]


@kernel
def _match_deliveries(  # type: ignore[no-untyped-def]
    kind, process, message, known, dest_start, dest, role, copy, fault, send, start, end, deliveries, to, delivered,
    arrived, message_of,
):  # fmt: skip
    """Create each message's copies, and match deliver events and then receive events with them. Record the faults."""
    for m in range(len(send)):
        if send[m] >= 0 and known[send[m]]:
            last = -1
            for i in range(dest_start[send[m]], dest_start[send[m] + 1]):
                if dest[i] != last:
                    to[end[m]] = dest[i]
                    message_of[end[m]] = m
                    end[m] += 1
                    last = dest[i]
    for wanted in (DELIVER, RECEIVE):
        for e in range(len(kind)):
            m = message[e]
            if kind[e] != wanted or m < 0:
                continue
            if send[m] < 0:
                fault[e] = NEVER_SENT
                continue
            c = _find_copy(to, start[m], end[m], process[e], known[send[m]])
            if c < 0 and known[send[m]]:
                fault[e] = NOT_ADDRESSED
                continue
            if c < 0:
                c = end[m]
                to[c] = process[e]
                message_of[c] = m
                end[m] += 1
            if delivered[c] < 0:
                delivered[c] = e
                copy[e] = c
                role[e] = DELIVER
            elif wanted == DELIVER or kind[delivered[c]] == RECEIVE:
                fault[e] = DELIVERED_TWICE
            elif arrived[c] >= 0:
                fault[e] = RECEIVED_TWICE
            else:
                arrived[c] = e
                copy[e] = c
                role[e] = ARRIVAL
    for c in range(len(to)):
        if delivered[c] >= 0:
            deliveries[message_of[c]] += 1


@kernel
def _find_copy(to, low, high, process, is_sorted):  # type: ignore[no-untyped-def]
    """Return the index of `process` in `to`, searching from `low` to `high`, or -1."""
    if is_sorted and high - low > 8:
        end = high
        while low < high:
            middle = (low + high) // 2
            if to[middle] < process:
                low = middle + 1
            else:
                high = middle
        return low if low < end and to[low] == process else -1
    for c in range(low, high):
        if to[c] == process:
            return c
    return -1


class EventOrder(NamedTuple):
    """An event order in which each delivery follows its send: the log's own if it qualifies, else a topological sort.

    `rank` gives each event's index in `events`, or -1 if a causal cycle blocks it. `blocked` gives, for each process,
    the delivery at which it is stuck for ever, or -1.
    """

    events: Array
    rank: Array
    blocked: Array


def order_events(execution: Execution, paired: Pairing) -> EventOrder:
    """Sort the events so that sends precede their deliveries, omitting the events that a causal cycle blocks."""
    processes, messages = len(execution.processes), len(execution.messages)
    if _sends_precede_deliveries(paired.role, execution.message, np.zeros(messages, np.uint8)):
        events = np.arange(execution.events, dtype=np.int64)
        return EventOrder(events, events, np.full(processes, -1, np.int64))
    start, lines = group_by_process(execution.process, processes)
    order, rank, blocked = np.zeros(execution.events, np.int64), np.full(execution.events, -1), np.full(processes, -1)
    done = _sort_topologically(
        execution.process, execution.message, paired.role, start, lines, start[:processes].copy(), order, rank,
        blocked, np.zeros(messages, np.uint8), np.full(messages, -1, np.int32), np.full(processes, -1, np.int32),
        np.arange(processes)[::-1].copy(),
    )  # fmt: skip
    return EventOrder(order[:done], rank, blocked)


@kernel
def _sends_precede_deliveries(role, message, sent):  # type: ignore[no-untyped-def]
    for e in range(len(role)):
        if role[e] == SEND:
            sent[message[e]] = 1
        elif role[e] == DELIVER and not sent[message[e]]:
            return False
    return True


def group_by_process(process: Array, processes: int) -> tuple[Array, Array]:
    """Return (start, events), where `events[start[p]:start[p + 1]]` are the events of process p in order."""
    start, events = np.zeros(processes + 1, np.int64), np.zeros(len(process), np.int64)
    np.cumsum(np.bincount(process, minlength=processes), out=start[1:])
    _list_events(process, start[:processes].copy(), events)
    return start, events


@kernel
def _list_events(process, next, events):  # type: ignore[no-untyped-def]
    for e in range(len(process)):
        events[next[process[e]]] = e
        next[process[e]] += 1


@kernel
def _sort_topologically(  # type: ignore[no-untyped-def]
    process, message, role, start, lines, head, order, rank, blocked, sent, first_waiting, next_waiting, ready
):
    """Run each process until it must wait for a send, and resume it then. Return the number of events put in `order`.

    `lines[head[p]]` is the next event of process p, and `ready` the stack of runnable processes. The processes that
    wait for message m form a linked list: it starts at `first_waiting[m]`, and continues through `next_waiting`.
    """
    processes = len(head)
    top, done = processes, 0
    while top > 0:
        top -= 1
        p = ready[top]
        while head[p] < start[p + 1]:
            e = lines[head[p]]
            m = message[e]
            if role[e] == DELIVER and not sent[m]:
                next_waiting[p] = first_waiting[m]
                first_waiting[m] = p
                break
            order[done] = e
            rank[e] = done
            done += 1
            head[p] += 1
            if role[e] == SEND:
                sent[m] = 1
                q = first_waiting[m]
                while q >= 0:
                    ready[top] = q
                    top += 1
                    q = next_waiting[q]
                first_waiting[m] = -1
    for p in range(processes):
        if head[p] < start[p + 1]:
            blocked[p] = lines[head[p]]
    return done


def find_causal_cycle(execution: Execution, paired: Pairing, order: EventOrder) -> list[int]:
    """Return a cycle of deliveries, each of which blocks the send that the previous one awaits; [] if none."""
    blocked: list[Any] = order.blocked.tolist()
    waiting = next((e for e in blocked if e >= 0), None)
    seen: list[int] = []
    while waiting is not None and waiting not in seen:
        seen.append(waiting)
        waiting = blocked[execution.process[paired.send[execution.message[waiting]]]]
    return seen[seen.index(waiting) :] if waiting is not None else []
