"""The compiled discrete-event loop: handle sends and arrivals in time order, and deliver as early as allowed.

If a packet arrives at j before an earlier message from k, the algorithm names k as its *blocker*. The packet is
buffered, and is tested again only after j accepts a packet from k.

A packet is a copy `c`, which arrives when the `Schedule` says, or a signal `g`, whose delay is drawn here. `truth`
tracks the real order: a wait is false once all messages that must precede the copy are delivered.
"""

# mypy: disable-error-code="no-any-return"

from typing import NamedTuple

import numpy as np

from precede.checker.support.native.arrays import Bools, Floats, Int16s, Int32s, Int64s, Words
from precede.checker.support.native.kernels import inlined, kernel
from ..outcome import NEVER
from ..random_streams import draw_extra_delay
from ..workload import Schedule
from .ground_truth import NONE, GroundTruth, is_deliverable, track_delivery, track_send
from .kernel_interface import (
    ANY,
    READY,
    AlgorithmState,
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
from .signal_heap import SignalHeap, heap_pop, heap_push

NEGATIVE_INDICES = False

NO_PACKET = -1
"""The end of a buffer's linked list."""
STALE = -2
"""The blocker of a buffered packet whose delivery condition must be tested again."""

DONE, UNDELIVERED, OUT_OF_CELLS, STATE_OVERFLOW, TOO_MANY_SIGNALS = range(5)
"""The exit codes of a run: all copies delivered; one never delivered; or an overflow of the message cells, of the
algorithm's own arrays, or of the signal arrays."""

SIZE_COMPONENTS = 4
FILLED_ENTRIES, IDS, CONSTRAINTS, SENDERS = range(SIZE_COMPONENTS)
"""The sums over measured copies in `RunOutput.parts`: non-empty entries, their ids, delivery constraints, and distinct
senders."""

SENDER, DESTINATION = range(2)
SENT, RECEIVED = range(2)
UNITS, BYTES = range(2)
"""The columns of `signal_ends`, `signal_times` and `signal_sizes` in `RunOutput`."""


class RunOutput(NamedTuple):
    """The arrays that a run fills. The first six have an entry for each copy."""

    delivered: Floats  # the time of its delivery, or `NEVER`
    buffered: Bools  # whether it had to wait
    free_since: Floats  # when its wait became false, or `NEVER`
    units: Int32s  # the size of its control information, in the unit of the algorithm's paper
    bytes: Int32s  # the same in bytes
    numbers: Int32s  # [c]: how many numbers the Python model attaches; only KS and Jang record it
    digest: Words  # a hash of its control information; empty unless wanted, like `order`
    order: Int64s  # the copies in the order of their delivery
    parts: Int64s  # see `SIZE_COMPONENTS`
    signal_ends: Int32s  # per signal: (sender, destination)
    signal_times: Floats  # per signal: (sent, received or `NEVER`)
    signal_sizes: Int64s  # per signal: (units, bytes)
    signals: Int64s  # one element: the number of signals sent


class Queues(NamedTuple):
    """The loop's working state. Copy c is packet c, and signal g is packet g + the number of copies."""

    cell_of: Int32s  # [m]: the pool cell of a message
    copies_left: Int32s  # [cell]: its undelivered copies
    free_cells: Int32s  # a stack of unused cells
    free_count: Int64s  # one element: the height of that stack
    delivered_count: Int64s  # one element: the copies delivered so far
    head: Int64s  # [j]: the oldest packet in j's buffer, a linked list; `NO_PACKET` if it is empty
    tail: Int64s  # [j]: the newest
    after: Int64s  # [packet]: the next in its buffer
    blocked_by: Int16s  # [packet]: its blocker, ANY or STALE
    signals_in_transit: SignalHeap
    signal_cell: Int32s  # [g]: the pool cell of a signal
    on_channel: Int64s  # [i * n + j]: the signals sent from i to j so far
    has_too_many_signals: Bools  # one element: the arrays for signals are full


@kernel
def run_event_loop(
    state: AlgorithmState, schedule: Schedule, truth: GroundTruth, out: RunOutput, queues: Queues
) -> int:
    """Run the schedule until every copy is delivered or none can be; return an exit code (see `DONE`)."""
    copies, events, heap = len(schedule.dest), schedule.events, queues.signals_in_transit
    position = 0  # of the next scheduled event
    while position < len(events) or (heap.length[0] > 0 and queues.delivered_count[0] < copies):
        is_send, subject, now = False, NO_PACKET, np.inf  # the subject is the sent message, or the arriving packet
        if position < len(events):
            is_send = events[position] >= 0
            subject = events[position] if is_send else ~events[position]  # the arrival of copy c is stored as ~c
            now = schedule.sent[subject] if is_send else schedule.arrived[subject]
        if heap.length[0] > 0 and heap.time[0] < now:  # a signal arrives before the next scheduled event
            is_send, now = False, heap.time[0]
            subject = copies + heap_pop(heap)
        else:
            position += 1
        if not is_send:
            handle_arrival(state, schedule, truth, out, queues, now, subject)
        elif queues.free_count[0] > 0:
            handle_send(state, schedule, truth, out, queues, now, subject)
        else:
            return OUT_OF_CELLS
        if failed(state):
            return STATE_OVERFLOW
        if queues.has_too_many_signals[0]:
            return TOO_MANY_SIGNALS
    return DONE if queues.delivered_count[0] == copies else UNDELIVERED


@inlined
def handle_send(
    state: AlgorithmState, schedule: Schedule, truth: GroundTruth, out: RunOutput, queues: Queues, now: float, m: int
) -> None:
    """Allocate a pool cell for message m, and let the algorithm send it."""
    i = schedule.sender[m]
    queues.free_count[0] -= 1
    cell = queues.free_cells[queues.free_count[0]]
    queues.cell_of[m] = cell
    queues.copies_left[cell] = schedule.first[m + 1] - schedule.first[m]
    if truth.kind != NONE:
        track_send(truth, schedule, i, m, cell)
    send(state, schedule, out, i, m, cell)
    if len(out.digest) > 0:
        for c in range(schedule.first[m], schedule.first[m + 1]):
            out.digest[c] = digest(state, schedule, i, schedule.dest[c], m, cell)
    if emitted(state) > 0:
        transmit_signals(state, schedule, out, queues, now, i)


@kernel
def transmit_signals(
    state: AlgorithmState, schedule: Schedule, out: RunOutput, queues: Queues, now: float, i: int
) -> None:
    """Put the signals that the last step of process i emitted into the network."""
    for e in range(emitted(state)):
        to, cell = emission(state, e)
        g = out.signals[0]
        if g == len(queues.signal_cell):
            queues.has_too_many_signals[0] = True
            return
        out.signals[0] += 1
        channel = i * schedule.processes + to
        delay = draw_extra_delay(schedule.seed, channel, queues.on_channel[channel], schedule.shape, schedule.mean)
        queues.on_channel[channel] += 1
        queues.signal_cell[g] = cell
        out.signal_ends[g, SENDER] = i
        out.signal_ends[g, DESTINATION] = to
        out.signal_times[g, SENT] = now
        out.signal_times[g, RECEIVED] = NEVER
        units, size = signal_size(state, cell)
        out.signal_sizes[g, UNITS] = units
        out.signal_sizes[g, BYTES] = size
        heap_push(queues.signals_in_transit, now + delay, g)


@inlined
def find_packet_blocker(state: AlgorithmState, schedule: Schedule, queues: Queues, j: int, packet: int) -> int:
    """Return the sender that blocks a packet at j (or ANY), or READY if j can accept it."""
    copies = len(schedule.dest)
    if packet >= copies:
        return signal_blocker(state, j, queues.signal_cell[packet - copies])
    m = schedule.message[packet]
    return blocker(state, schedule, j, schedule.sender[m], m, queues.cell_of[m])


@inlined
def handle_arrival(
    state: AlgorithmState,
    schedule: Schedule,
    truth: GroundTruth,
    out: RunOutput,
    queues: Queues,
    now: float,
    packet: int,
) -> None:
    """Accept an arriving packet together with those that waited for it, or else buffer it."""
    copies = len(schedule.dest)
    j = schedule.dest[packet] if packet < copies else out.signal_ends[packet - copies, DESTINATION]
    blocked_by = find_packet_blocker(state, schedule, queues, j, packet)
    if blocked_by == READY:
        accept_packet(state, schedule, truth, out, queues, now, j, packet)
        if queues.head[j] != NO_PACKET:
            drain_buffer(state, schedule, truth, out, queues, now, j)
        return
    queues.blocked_by[packet] = blocked_by
    append_to_buffer(queues, j, packet)
    if packet < copies:
        out.buffered[packet] = True
        if truth.kind != NONE:
            record_false_wait(schedule, truth, out, queues, now, packet)


@inlined
def accept_packet(
    state: AlgorithmState,
    schedule: Schedule,
    truth: GroundTruth,
    out: RunOutput,
    queues: Queues,
    now: float,
    j: int,
    packet: int,
) -> None:
    """Deliver a copy or receive a signal at j, and mark the packets that waited for its sender as `STALE`."""
    copies = len(schedule.dest)
    if packet < copies:
        m = schedule.message[packet]
        i, cell = schedule.sender[m], queues.cell_of[m]
        deliver(state, schedule, j, i, m, cell)
        out.delivered[packet] = now
        if len(out.order) > 0:
            out.order[queues.delivered_count[0]] = packet
        if truth.kind != NONE:
            track_delivery(truth, schedule, j, i, m, cell)
        queues.delivered_count[0] += 1
        queues.copies_left[cell] -= 1
        if queues.copies_left[cell] == 0:
            queues.free_cells[queues.free_count[0]] = cell
            queues.free_count[0] += 1
    else:
        g = packet - copies
        i = out.signal_ends[g, SENDER]
        signal_receive(state, j, i, queues.signal_cell[g])
        out.signal_times[g, RECEIVED] = now
    if emitted(state) > 0:
        transmit_signals(state, schedule, out, queues, now, j)
    waiting = queues.head[j]
    while waiting != NO_PACKET:
        if queues.blocked_by[waiting] == i or queues.blocked_by[waiting] == ANY:
            queues.blocked_by[waiting] = STALE
        waiting = queues.after[waiting]


@kernel
def drain_buffer(
    state: AlgorithmState, schedule: Schedule, truth: GroundTruth, out: RunOutput, queues: Queues, now: float, j: int
) -> None:
    """Accept every unblocked packet at j, oldest first, and record which waits have become false (needless)."""
    previous, waiting = NO_PACKET, queues.head[j]
    while waiting != NO_PACKET:
        if queues.blocked_by[waiting] == STALE:
            queues.blocked_by[waiting] = find_packet_blocker(state, schedule, queues, j, waiting)
        if queues.blocked_by[waiting] == READY:
            remove_from_buffer(queues, j, previous, waiting)
            accept_packet(state, schedule, truth, out, queues, now, j, waiting)
            previous, waiting = NO_PACKET, queues.head[j]  # that may have unblocked an older packet
        else:
            previous, waiting = waiting, queues.after[waiting]
    waiting = queues.head[j]
    while truth.kind != NONE and waiting != NO_PACKET:
        if waiting < len(schedule.dest) and out.free_since[waiting] == NEVER:
            record_false_wait(schedule, truth, out, queues, now, waiting)
        waiting = queues.after[waiting]


@inlined
def record_false_wait(
    schedule: Schedule, truth: GroundTruth, out: RunOutput, queues: Queues, now: float, c: int
) -> None:
    """If the real order allows the delivery of the buffered copy c, record that its wait is false from now on."""
    m = schedule.message[c]
    if is_deliverable(truth, schedule, out.delivered, schedule.dest[c], m, queues.cell_of[m]):
        out.free_since[c] = now


@inlined
def append_to_buffer(queues: Queues, j: int, packet: int) -> None:
    """Make a packet the newest in j's buffer."""
    queues.after[packet] = NO_PACKET
    if queues.head[j] == NO_PACKET:
        queues.head[j] = packet
    else:
        queues.after[queues.tail[j]] = packet
    queues.tail[j] = packet


@inlined
def remove_from_buffer(queues: Queues, j: int, previous: int, packet: int) -> None:
    """Unlink a packet from j's buffer, in which it follows `previous`."""
    if previous == NO_PACKET:
        queues.head[j] = queues.after[packet]
    else:
        queues.after[previous] = queues.after[packet]
    if queues.after[packet] == NO_PACKET:
        queues.tail[j] = previous
