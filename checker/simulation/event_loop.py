"""The compiled discrete-event loop: handle sends and arrivals in time order, and deliver as early as allowed.

A *packet* is a *copy* (a message on its way to one destination) or a *signal* (a control message). If a packet arrives
at j before an earlier message from k, the algorithm names k as its *blocker*. The packet is buffered, and is tested
again only after j accepts a packet from k. Its wait is *false* (needless) once all that must precede it is delivered.

Kernels cannot allocate, so a message in transit borrows a *slot*: a row of the arrays of control information. `a` is
the algorithm's state (`kernel_interface`), `truth` a `GroundTruth`, `m` a message, `i` a sender and `j` a receiver.
"""

from __future__ import annotations

from typing import Any, NamedTuple

import numpy as np
from numpy.typing import NDArray

from precede.checker.support.native.kernels import inlined, kernel
from .ground_truth import is_deliverable, track_delivery, track_send
from .kernel_interface import (
    ANY,
    READY,
    blocker,
    deliver,
    digest,
    emission,
    emitted,
    failed,
    send,
    signal_blocker,
    signal_receive,
    signal_size,
)
from .numba_helpers import kernel_helper
from .random_streams import draw_extra_delay

STALE = -2
"""The blocker of a buffered packet whose delivery condition must be tested again."""

DONE, UNDELIVERED, OUT_OF_SLOTS, STATE_OVERFLOW, TOO_MANY_SIGNALS = range(5)
"""The exit codes of a run: all copies delivered; one never delivered; or an overflow of the message slots, of the
algorithm's own arrays, or of the signal arrays."""

SIZE_COMPONENTS = 4
"""The number of sums over measured copies: non-empty entries, their ids, delivery constraints, distinct senders."""


class RunOutput(NamedTuple):
    """The arrays that a run fills. `outcome.Outcome` describes those without a comment."""

    delivered: NDArray[np.float64]
    buffered: NDArray[np.bool_]
    free_since: NDArray[np.float64]
    units: NDArray[np.int32]
    bytes: NDArray[np.int32]
    digest: NDArray[np.uint64]
    order: NDArray[np.int64]
    parts: NDArray[np.int64]
    signal_ends: NDArray[np.int32]  # per signal: (sender, destination)
    signal_times: NDArray[np.float64]
    signal_sizes: NDArray[np.int64]
    signals: NDArray[np.int64]  # one element: the number of signals sent


class Queues(NamedTuple):
    """The loop's working state (argument `q`). Copy c is packet c, and signal g is packet g + the number of copies."""

    slot_of: NDArray[np.int32]  # [m]: the slot of a message
    left: NDArray[np.int32]  # [slot]: its undelivered copies
    free: NDArray[np.int32]  # a stack of unused slots
    size: NDArray[np.int64]  # four counters: free slots, heap length, 1 if signals overflowed, copies delivered
    head: NDArray[np.int64]  # [j]: the oldest packet in j's buffer, a linked list; -1: empty
    tail: NDArray[np.int64]  # [j]: the newest
    after: NDArray[np.int64]  # [packet]: the next in its buffer, or -1
    blocked: NDArray[np.int16]  # [packet]: its blocker, ANY or STALE
    heap_time: NDArray[np.float64]  # a min-heap of the arrival times of the signals in transit
    heap_what: NDArray[np.int64]  # the signal of each heap entry
    signal_slot: NDArray[np.int32]  # [g]: the slot of a signal
    on_channel: NDArray[np.int64]  # [i * n + j]: the signals sent from i to j so far


@kernel
def run_event_loop(a: Any, schedule: Any, truth: Any, out: Any, q: Any) -> int:
    """Run the schedule until every copy is delivered or none can be; return an exit code (see `DONE`)."""
    copies = len(schedule.dest)
    at, events = 0, schedule.events
    while at < len(events) or (q.size[1] > 0 and q.size[3] < copies):
        now = np.inf
        if at < len(events):
            now = schedule.sent[events[at]] if events[at] >= 0 else schedule.arrived[~events[at]]
        if q.size[1] > 0 and q.heap_time[0] < now:
            now = q.heap_time[0]
            packet = copies + heap_pop(q)
        else:
            packet = ~events[at]
            at += 1
        if packet < 0:
            if q.size[0] == 0:
                return OUT_OF_SLOTS
            handle_send(a, schedule, truth, out, q, now, ~packet)
        else:
            handle_arrival(a, schedule, truth, out, q, now, packet)
        if failed(a):
            return STATE_OVERFLOW
        if q.size[2] > 0:
            return TOO_MANY_SIGNALS
    return DONE if q.size[3] == copies else UNDELIVERED


@inlined
def handle_send(a: Any, schedule: Any, truth: Any, out: Any, q: Any, now: float, m: int) -> None:
    """Allocate a slot for message m, and let the algorithm send it."""
    i = schedule.sender[m]
    q.size[0] -= 1
    slot = q.free[q.size[0]]
    q.slot_of[m] = slot
    q.left[slot] = schedule.first[m + 1] - schedule.first[m]
    if truth.kind > 0:
        track_send(truth, schedule, i, m, slot)
    send(a, schedule, out, i, m, slot)
    if len(out.digest) > 0:
        for c in range(schedule.first[m], schedule.first[m + 1]):
            out.digest[c] = digest(a, schedule, i, schedule.dest[c], m, slot)
    if emitted(a) > 0:
        transmit_signals(a, schedule, out, q, now, i)


@kernel_helper
def transmit_signals(a: Any, schedule: Any, out: Any, q: Any, now: float, i: int) -> None:
    """Put the signals that the last step of process i emitted into the network."""
    for e in range(emitted(a)):
        to, slot = emission(a, e)
        g = out.signals[0]
        if g == len(q.signal_slot):
            q.size[2] = 1
            return
        out.signals[0] += 1
        channel = i * schedule.processes + to
        delay = draw_extra_delay(schedule.seed, channel, q.on_channel[channel], schedule.shape, schedule.mean)
        q.on_channel[channel] += 1
        q.signal_slot[g] = slot
        out.signal_ends[g, 0] = i
        out.signal_ends[g, 1] = to
        out.signal_times[g, 0] = now
        out.signal_times[g, 1] = -1
        units, size = signal_size(a, slot)
        out.signal_sizes[g, 0] = units
        out.signal_sizes[g, 1] = size
        heap_push(q, now + delay, g)


@kernel_helper
def heap_push(q: Any, time: float, signal: int) -> None:
    """Add a signal to the heap, keyed by its arrival time."""
    at = q.size[1]
    q.size[1] += 1
    while at > 0:
        parent = (at - 1) // 2
        if q.heap_time[parent] <= time:
            break
        q.heap_time[at] = q.heap_time[parent]
        q.heap_what[at] = q.heap_what[parent]
        at = parent
    q.heap_time[at] = time
    q.heap_what[at] = signal


@kernel_helper
def heap_pop(q: Any) -> int:
    """Remove the earliest signal from the heap and return it."""
    first = q.heap_what[0]
    q.size[1] -= 1
    last = q.size[1]
    time, signal = q.heap_time[last], q.heap_what[last]
    at = 0
    while True:
        child = 2 * at + 1
        if child >= last:
            break
        if child + 1 < last and q.heap_time[child + 1] < q.heap_time[child]:
            child += 1
        if time <= q.heap_time[child]:
            break
        q.heap_time[at] = q.heap_time[child]
        q.heap_what[at] = q.heap_what[child]
        at = child
    q.heap_time[at] = time
    q.heap_what[at] = signal
    return first


@inlined
def find_packet_blocker(a: Any, schedule: Any, q: Any, j: int, packet: int) -> int:
    """Return the sender that blocks a packet at j (or ANY), or READY if j can accept it."""
    copies = len(schedule.dest)
    if packet >= copies:
        return signal_blocker(a, j, q.signal_slot[packet - copies])
    m = schedule.message[packet]
    return blocker(a, schedule, j, schedule.sender[m], m, q.slot_of[m])


@inlined
def handle_arrival(a: Any, schedule: Any, truth: Any, out: Any, q: Any, now: float, packet: int) -> None:
    """Accept an arriving packet together with those that waited for it, or else buffer it."""
    copies = len(schedule.dest)
    j = schedule.dest[packet] if packet < copies else out.signal_ends[packet - copies, 1]
    blocked_by = find_packet_blocker(a, schedule, q, j, packet)
    if blocked_by == READY:
        accept_packet(a, schedule, truth, out, q, now, j, packet)
        if q.head[j] >= 0:
            drain_buffer(a, schedule, truth, out, q, now, j)
        return
    q.blocked[packet] = blocked_by
    q.after[packet] = -1
    if q.head[j] < 0:
        q.head[j] = packet
    else:
        q.after[q.tail[j]] = packet
    q.tail[j] = packet
    if packet < copies:
        out.buffered[packet] = True
        m = schedule.message[packet]
        if truth.kind > 0 and is_deliverable(truth, schedule, out.delivered, j, m, q.slot_of[m]):
            out.free_since[packet] = now


@inlined
def accept_packet(a: Any, schedule: Any, truth: Any, out: Any, q: Any, now: float, j: int, packet: int) -> None:
    """Deliver a copy or receive a signal at j, and mark the packets that waited for its sender as `STALE`."""
    copies = len(schedule.dest)
    if packet < copies:
        m = schedule.message[packet]
        i, slot = schedule.sender[m], q.slot_of[m]
        deliver(a, schedule, j, i, m, slot)
        out.delivered[packet] = now
        if len(out.order) > 0:
            out.order[q.size[3]] = packet
        if truth.kind > 0:
            track_delivery(truth, schedule, j, i, m, slot)
        q.size[3] += 1
        q.left[slot] -= 1
        if q.left[slot] == 0:
            q.free[q.size[0]] = slot
            q.size[0] += 1
    else:
        g = packet - copies
        i = out.signal_ends[g, 0]
        signal_receive(a, j, i, q.signal_slot[g])
        out.signal_times[g, 1] = now
    if emitted(a) > 0:
        transmit_signals(a, schedule, out, q, now, j)
    waiting = q.head[j]
    while waiting >= 0:
        if q.blocked[waiting] == i or q.blocked[waiting] == ANY:
            q.blocked[waiting] = STALE
        waiting = q.after[waiting]


@kernel_helper
def drain_buffer(a: Any, schedule: Any, truth: Any, out: Any, q: Any, now: float, j: int) -> None:
    """Accept every unblocked packet at j, oldest first, and record which waits have become false (needless)."""
    copies = len(schedule.dest)
    before, waiting = -1, q.head[j]
    while waiting >= 0:
        following = q.after[waiting]
        if q.blocked[waiting] == STALE:
            blocked_by = find_packet_blocker(a, schedule, q, j, waiting)
            if blocked_by == READY:
                if before < 0:
                    q.head[j] = following
                else:
                    q.after[before] = following
                if following < 0:
                    q.tail[j] = before
                accept_packet(a, schedule, truth, out, q, now, j, waiting)
                before, waiting = -1, q.head[j]
                continue
            q.blocked[waiting] = blocked_by
        before, waiting = waiting, following
    waiting = q.head[j]
    while truth.kind > 0 and waiting >= 0:
        if waiting < copies and out.free_since[waiting] < 0:
            m = schedule.message[waiting]
            if is_deliverable(truth, schedule, out.delivered, j, m, q.slot_of[m]):
                out.free_since[waiting] = now
        waiting = q.after[waiting]
