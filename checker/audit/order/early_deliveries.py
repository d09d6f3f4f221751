"""Find the deliveries that came too early for causal or FIFO order, and the delivery that each should have waited for.

The *delivery position* of a copy to d is the index of its delivery among the events of d, which the log tells in
advance. Example: p sends a and then b to d, and d delivers b at position 3 and a at position 5. When p sends b, its
past has a copy with position 5 > 3, so b is early and should have waited for position 5.

So causal pasts need not be stored. Each process keeps a vector with, for each d, the largest position of a copy to d in
its past. Messages carry the vector, and deliveries merge it, as with vector clocks.

Kernels cannot allocate, so the vectors in transit live in the cells of a pool.
"""

from typing import NamedTuple

import numpy as np

from precede.checker.support.native.arrays import Int32s, Int64s
from precede.checker.support.native.kernels import kernel
from ..execution import Array, Execution
from ..matching.message_pairs import EventOrder, Pairing
from ..tables import DELIVER, SEND

NEVER = 2**31 - 1
"""The position of a copy that is never delivered: later than any other."""
MAX_BYTES = 2 * 2**30
"""The memory limit for the vectors of messages in transit."""

INITIAL_CELLS = 64
"""For how many messages in transit there is space at first. The number doubles when they are used up."""


class HoldBack(NamedTuple):
    """For each copy, the position at its destination of the last delivery that should have preceded it, or -1 if it was
    not early. `causal` considers all messages; `fifo` only those with the same sender and destination."""

    causal: Array
    fifo: Array


class _Vectors(NamedTuple):
    """The vectors of the processes p and of the messages m in transit. Each has a position for each destination d."""

    of_process: Int32s  # [p, d]
    of_channel: Int32s  # [p, d]: the same, but only for the messages that p itself has sent
    of_cell: Int32s  # [cell, d]: what a message carries
    cell: Int32s  # [m]: the cell that m uses until its last delivery
    deliveries_left: Int32s  # [m]
    free_cells: Int32s  # a stack
    free_count: Int64s  # one element: the height of that stack


def find_early_deliveries(
    execution: Execution, paired: Pairing, order: EventOrder, undelivered: bool = False
) -> HoldBack | None:
    """Check every delivered copy. With `undelivered`, find those that overtook an undelivered copy (`NEVER`) instead.

    Return None if the vectors of the messages in transit would need more than `MAX_BYTES`.
    """
    processes, copies = len(execution.processes), len(paired.to)
    max_cells = max(INITIAL_CELLS, MAX_BYTES // (4 * processes))
    held = HoldBack(causal=np.full(copies, -1, np.int32), fifo=np.full(copies, -1, np.int32))
    vectors = _Vectors(
        of_process=np.full((processes, processes), -1, np.int32),
        of_channel=np.full((processes, processes), -1, np.int32),
        of_cell=np.zeros((INITIAL_CELLS, processes), np.int32),
        cell=np.full(len(paired.send), -1, np.int32),
        deliveries_left=paired.deliveries.copy(),
        free_cells=np.arange(INITIAL_CELLS, dtype=np.int32),
        free_count=np.array([INITIAL_CELLS]),
    )
    reached = 0
    while True:
        reached = _scan_events(execution.process, execution.message, paired, order, reached, undelivered, vectors, held)
        if reached == len(order.events):
            return held
        if len(vectors.of_cell) >= max_cells:
            return None
        vectors = _double_cells(vectors)


def _double_cells(vectors: _Vectors) -> _Vectors:
    """Return vectors with twice as many cells. All old cells must be in use."""
    cells = len(vectors.of_cell)
    free_cells = np.zeros(2 * cells, np.int32)
    free_cells[:cells] = np.arange(cells, 2 * cells)
    of_cell = np.concatenate([vectors.of_cell, np.zeros_like(vectors.of_cell)])
    return vectors._replace(of_cell=of_cell, free_cells=free_cells, free_count=np.array([cells]))


@kernel
def _scan_events(
    process: Int32s,
    message: Int32s,
    paired: Pairing,
    order: EventOrder,
    begin: int,
    undelivered: bool,
    vectors: _Vectors,
    held: HoldBack,
) -> int:
    """Process events from rank `begin` until the end, or until a send finds no free cell; return the rank reached."""
    for rank in range(begin, len(order.events)):
        e = order.events[rank]
        p, m = process[e], message[e]
        if paired.role[e] == SEND:
            needs_cell = vectors.deliveries_left[m] > 0
            if needs_cell and vectors.free_count[0] == 0:
                return rank
            _check_copies(paired, order, vectors, p, m, held)
            _add_copies_to_past(paired, vectors, p, m, undelivered)
            if needs_cell:
                _attach_vector(vectors, p, m)
        elif paired.role[e] == DELIVER:
            _merge_vector(vectors, p, m)
    return len(order.events)


@kernel
def _check_copies(paired: Pairing, order: EventOrder, vectors: _Vectors, sender: int, m: int, held: HoldBack) -> None:
    """Record the copies of m that are delivered before some copy in the past of its send."""
    for c in range(paired.copy_start[m], paired.copy_end[m]):
        delivery = paired.delivered[c]
        if delivery >= 0 and order.rank[delivery] >= 0:
            d, position = paired.to[c], paired.position[delivery]
            if vectors.of_process[sender, d] > position:
                held.causal[c] = vectors.of_process[sender, d]
            if vectors.of_channel[sender, d] > position:
                held.fifo[c] = vectors.of_channel[sender, d]


@kernel
def _add_copies_to_past(paired: Pairing, vectors: _Vectors, sender: int, m: int, undelivered: bool) -> None:
    """Enter the delivered copies of m into its sender's vectors, or with `undelivered` the other copies."""
    for c in range(paired.copy_start[m], paired.copy_end[m]):
        is_undelivered = paired.delivered[c] < 0
        if is_undelivered == undelivered:
            d = paired.to[c]
            position = NEVER if is_undelivered else paired.position[paired.delivered[c]]
            vectors.of_process[sender, d] = max(vectors.of_process[sender, d], position)
            vectors.of_channel[sender, d] = max(vectors.of_channel[sender, d], position)


@kernel
def _attach_vector(vectors: _Vectors, sender: int, m: int) -> None:
    """Copy the sender's vector into a free cell for m."""
    vectors.free_count[0] -= 1
    cell = vectors.free_cells[vectors.free_count[0]]
    vectors.cell[m] = cell
    for d in range(len(vectors.of_process)):
        vectors.of_cell[cell, d] = vectors.of_process[sender, d]


@kernel
def _merge_vector(vectors: _Vectors, receiver: int, m: int) -> None:
    """Merge the vector of m into the receiver's, and free its cell after the last delivery."""
    cell = vectors.cell[m]
    for d in range(len(vectors.of_process)):
        vectors.of_process[receiver, d] = max(vectors.of_process[receiver, d], vectors.of_cell[cell, d])
    vectors.deliveries_left[m] -= 1
    if vectors.deliveries_left[m] == 0:
        vectors.free_cells[vectors.free_count[0]] = cell
        vectors.free_count[0] += 1
