"""Pair each delivery of a recorded run with its send, and sort the events so that sends precede their deliveries.

A log may have both the arrival of a copy (a receive event) and its delivery to the application. If a process logs only
arrivals, these count as its deliveries. `e` is an event, `m` a message, `c` a copy and `p` a process.
"""

# mypy: disable-error-code="no-any-return"

from typing import Any, NamedTuple

import numpy as np

from precede.checker.support.native.arrays import Bools, Bytes, Int8s, Int32s, Int64s, Integers
from precede.checker.support.native.kernels import kernel
from ..execution import Array, Execution
from ..tables import DELIVER, OTHER, RECEIVE, SEND

SENT_TWICE, NEVER_SENT, DELIVERED_TWICE, NOT_ADDRESSED, RECEIVED_TWICE = range(1, 6)
"""The *pairing faults*: why an event cannot be paired, and is ignored."""
ARRIVAL = RECEIVE
"""The role of a receive event if the same process also logs a deliver event for the message."""

MAX_LINEAR_SEARCH = 8
"""Among at most this many destinations, a linear search is faster than a binary one."""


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


class _LoggedEvents(NamedTuple):
    """The columns of an `Execution` that pairing reads, in a form that kernels take."""

    kind: Int8s
    process: Int32s
    message: Int32s
    known: Bytes  # whether the log names the destinations of a send
    dest_start: Int64s  # send e goes to dest[dest_start[e]:dest_start[e + 1]]
    dest: Int32s  # ascending within each send


def pair_messages(execution: Execution) -> Pairing:
    """Match every delivery with its send."""
    events, messages = execution.events, len(execution.messages)
    log = _LoggedEvents(
        kind=execution.kind,
        process=execution.process,
        message=execution.message,
        known=execution.known,
        dest_start=execution.dest_start,
        dest=_sort_destinations(execution.dest_start, execution.dest),
    )
    position = np.zeros(events, np.int32)
    _number_events(log.process, np.zeros(len(execution.processes), np.int32), position)
    role, fault = np.zeros(events, np.int8), np.zeros(events, np.int8)
    # Each message gets room for as many copies as it may have. Some of that room may stay unused.
    send, capacity = np.full(messages, -1), np.zeros(messages, np.int64)
    _find_sends(log, role, fault, send, capacity)
    copy_start, copies = np.cumsum(capacity) - capacity, int(capacity.sum())
    paired = Pairing(
        role=role,
        copy=np.full(events, -1),
        fault=fault,
        position=position,
        send=send,
        copy_start=copy_start,
        copy_end=copy_start.copy(),
        deliveries=np.zeros(messages, np.int32),
        to=np.zeros(copies, np.int32),
        delivered=np.full(copies, -1),
        arrived=np.full(copies, -1),
        message_of=np.zeros(copies, np.int32),
    )
    _match_deliveries(log, paired)
    _mark_arrivals_only(execution, paired)
    return paired


def find_arrival_loggers(execution: Execution, paired: Pairing) -> Array:
    """Return for each process whether it logs both the arrival and the delivery of some message."""
    loggers = execution.process[paired.role == ARRIVAL]
    return execution.scope.mark_processes("logs arrivals", loggers, len(execution.processes))


def _mark_arrivals_only(execution: Execution, paired: Pairing) -> None:
    """At a process that logs both arrivals and deliveries, treat a receipt without a delivery as a mere arrival."""
    held = np.flatnonzero((execution.kind == RECEIVE) & (paired.role == DELIVER))
    held = held[find_arrival_loggers(execution, paired)[execution.process[held]]]
    paired.role[held] = ARRIVAL
    paired.arrived[paired.copy[held]], paired.delivered[paired.copy[held]] = held, -1
    np.subtract.at(paired.deliveries, execution.message[held], 1)


def _sort_destinations(dest_start: Array, dest: Array) -> Array:
    if _are_ascending(dest_start, dest):
        return dest
    event = np.repeat(np.arange(len(dest_start) - 1), np.diff(dest_start))
    return dest[np.lexsort((dest, event))]


@kernel
def _are_ascending(dest_start: Int64s, dest: Int32s) -> bool:
    for e in range(len(dest_start) - 1):
        for i in range(dest_start[e] + 1, dest_start[e + 1]):
            if dest[i] < dest[i - 1]:
                return False
    return True


@kernel
def _number_events(process: Int32s, count: Int32s, position: Int32s) -> None:
    """Give each event its `position` among the events of its process. `count` starts with a zero for each process."""
    for e in range(len(process)):
        position[e] = count[process[e]]
        count[process[e]] += 1


@kernel
def _find_sends(log: _LoggedEvents, role: Int8s, fault: Int8s, send: Int64s, capacity: Int64s) -> None:
    """Find the send of each message m, and store an upper bound on its number of copies in `capacity[m]`."""
    for e in range(len(log.kind)):
        m = log.message[e]
        if m < 0 or log.kind[e] == OTHER:
            continue
        if log.kind[e] != SEND:
            capacity[m] += 1  # if the send names no destinations, each receipt may reveal one
        elif send[m] < 0:
            send[m] = e
            role[e] = SEND
        else:
            fault[e] = SENT_TWICE
    for m in range(len(send)):
        if send[m] < 0:
            capacity[m] = 0
        elif log.known[send[m]]:
            capacity[m] = log.dest_start[send[m] + 1] - log.dest_start[send[m]]


@kernel
def _match_deliveries(log: _LoggedEvents, paired: Pairing) -> None:
    """Create each message's copies, and match events with them. Record the faults."""
    for m in range(len(paired.send)):
        send = paired.send[m]
        if send >= 0 and log.known[send]:
            for i in range(log.dest_start[send], log.dest_start[send + 1]):
                is_repeated = i > log.dest_start[send] and log.dest[i] == log.dest[i - 1]
                if not is_repeated:
                    _add_copy(paired, m, log.dest[i])
    # Deliver events go first: a receive event counts as the delivery only where the log has no deliver event.
    for kind in (DELIVER, RECEIVE):
        for e in range(len(log.kind)):
            if log.kind[e] == kind and log.message[e] >= 0:
                paired.fault[e] = _match_event(log, paired, e)
    for c in range(len(paired.to)):
        if paired.delivered[c] >= 0:
            paired.deliveries[paired.message_of[c]] += 1


@kernel
def _match_event(log: _LoggedEvents, paired: Pairing, e: int) -> int:
    """Make a deliver or receive event the delivery or the arrival of its copy. Return its fault, or 0."""
    m = log.message[e]
    if paired.send[m] < 0:
        return NEVER_SENT
    has_destinations = log.known[paired.send[m]] != 0
    c = _find_copy(paired.to, paired.copy_start[m], paired.copy_end[m], log.process[e], has_destinations)
    if c < 0:
        if has_destinations:
            return NOT_ADDRESSED
        c = _add_copy(paired, m, log.process[e])
    if paired.delivered[c] < 0:
        paired.delivered[c] = e
        paired.role[e] = DELIVER
    elif log.kind[e] == DELIVER or log.kind[paired.delivered[c]] == RECEIVE:
        return DELIVERED_TWICE
    elif paired.arrived[c] >= 0:
        return RECEIVED_TWICE
    else:
        paired.arrived[c] = e
        paired.role[e] = ARRIVAL
    paired.copy[e] = c
    return 0


@kernel
def _add_copy(paired: Pairing, m: int, destination: int) -> int:
    """Give message m one more copy, and return it."""
    c = paired.copy_end[m]
    paired.to[c] = destination
    paired.message_of[c] = m
    paired.copy_end[m] += 1
    return c


@kernel
def _find_copy(to: Int32s, low: int, high: int, process: int, is_sorted: bool) -> int:
    """Return the index of `process` in `to`, searching from `low` to `high`, or -1."""
    if is_sorted and high - low > MAX_LINEAR_SEARCH:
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


class ProcessCursors(NamedTuple):
    """The events of each process in order, and how far a replay of them has come."""

    events: Int64s  # all events, grouped by process
    next: Int64s  # [p]: the index in `events` of p's next event
    end: Int64s  # [p]: the index after p's last event

    def list_next_events(self) -> Int64s:
        """Return the next event of each process, or -1 for a process that has finished."""
        next_event = np.full(len(self.next), -1, np.int64)
        is_unfinished = self.next < self.end
        next_event[is_unfinished] = self.events[self.next[is_unfinished]]
        return next_event


def start_replay(execution: Execution) -> ProcessCursors:
    """Return cursors that stand at the first event of each process."""
    start, events = group_by_process(execution.process, len(execution.processes))
    return ProcessCursors(events, next=start[:-1].copy(), end=start[1:])


class _Scheduler(NamedTuple):
    """Which processes can run in a topological sort, and which wait for a send."""

    runnable: Int64s  # a stack of processes
    is_sent: Bools  # [m]
    first_waiting: Int32s  # [m]: the head of a linked list of the processes that wait for m; -1: none
    next_waiting: Int32s  # [p]: the process after p in its list, or -1


def order_events(execution: Execution, paired: Pairing) -> EventOrder:
    """Sort the events so that sends precede their deliveries, omitting the events that a causal cycle blocks."""
    return order_by_roles(execution, paired.role)


def order_by_roles(execution: Execution, role: Array) -> EventOrder:
    """Like `order_events`, given only whether each event counts as a SEND, as a DELIVER, or as neither."""
    processes, messages = len(execution.processes), len(execution.messages)
    if _sends_precede_deliveries(role, execution.message, np.zeros(messages, np.bool_)):
        events = np.arange(execution.events, dtype=np.int64)
        return EventOrder(events, events, np.full(processes, -1, np.int64))
    cursors = start_replay(execution)
    scheduler = _Scheduler(
        runnable=np.arange(processes)[::-1].copy(),
        is_sent=np.zeros(messages, np.bool_),
        first_waiting=np.full(messages, -1, np.int32),
        next_waiting=np.full(processes, -1, np.int32),
    )
    order, rank = np.zeros(execution.events, np.int64), np.full(execution.events, -1)
    count = _sort_topologically(execution.message, role, cursors, scheduler, order, rank)
    return EventOrder(order[:count], rank, blocked=cursors.list_next_events())


@kernel
def _sends_precede_deliveries(role: Int8s, message: Int32s, is_sent: Bools) -> bool:
    for e in range(len(role)):
        if role[e] == SEND:
            is_sent[message[e]] = True
        elif role[e] == DELIVER and not is_sent[message[e]]:
            return False
    return True


def group_by_process(process: Array, processes: int) -> tuple[Array, Array]:
    """Return (start, events), where `events[start[p]:start[p + 1]]` are the events of process p in order."""
    start, events = np.zeros(processes + 1, np.int64), np.zeros(len(process), np.int64)
    np.cumsum(np.bincount(process, minlength=processes), out=start[1:])
    _list_events(process, start[:processes].copy(), events)
    return start, events


@kernel
def _list_events(process: Integers, next_index: Int64s, events: Int64s) -> None:
    for e in range(len(process)):
        events[next_index[process[e]]] = e
        next_index[process[e]] += 1


@kernel
def _sort_topologically(
    message: Int32s, role: Int8s, cursors: ProcessCursors, scheduler: _Scheduler, order: Int64s, rank: Int64s
) -> int:
    """Run each process until it must wait for a send, and resume it then. Return how many events `order` gets."""
    runnable_count, count = len(scheduler.runnable), 0
    while runnable_count > 0:
        runnable_count -= 1
        p = scheduler.runnable[runnable_count]
        while cursors.next[p] < cursors.end[p]:
            e = cursors.events[cursors.next[p]]
            m = message[e]
            if role[e] == DELIVER and not scheduler.is_sent[m]:
                scheduler.next_waiting[p] = scheduler.first_waiting[m]
                scheduler.first_waiting[m] = p
                break
            order[count] = e
            rank[e] = count
            count += 1
            cursors.next[p] += 1
            if role[e] == SEND:
                scheduler.is_sent[m] = True
                waiting = scheduler.first_waiting[m]
                while waiting >= 0:
                    scheduler.runnable[runnable_count] = waiting
                    runnable_count += 1
                    waiting = scheduler.next_waiting[waiting]
    return count


def find_causal_cycle(execution: Execution, paired: Pairing, order: EventOrder) -> list[int]:
    """Return a cycle of deliveries, each of which blocks the send that the previous one awaits; [] if none."""
    blocked: list[Any] = order.blocked.tolist()
    waiting = next((e for e in blocked if e >= 0), None)
    seen: list[int] = []
    while waiting is not None and waiting not in seen:
        seen.append(waiting)
        waiting = blocked[execution.process[paired.send[execution.message[waiting]]]]
    return seen[seen.index(waiting) :] if waiting is not None else []
