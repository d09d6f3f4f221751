"""The signals in transit in a compiled simulation: a binary min-heap by arrival time, since kernels lack `heapq`."""

# mypy: disable-error-code="no-any-return"

from typing import NamedTuple

from precede.checker.support.native.arrays import Floats, Int64s
from precede.checker.support.native.kernels import kernel


class SignalHeap(NamedTuple):
    """The entries of the heap, as parallel arrays."""

    time: Floats
    signal: Int64s
    length: Int64s  # one element: the number of entries


@kernel
def heap_push(heap: SignalHeap, time: float, signal: int) -> None:
    """Add a signal to the heap, keyed by its arrival time."""
    at = heap.length[0]
    heap.length[0] += 1
    while at > 0:
        parent = (at - 1) // 2
        if heap.time[parent] <= time:
            break
        heap.time[at] = heap.time[parent]
        heap.signal[at] = heap.signal[parent]
        at = parent
    heap.time[at] = time
    heap.signal[at] = signal


@kernel
def heap_pop(heap: SignalHeap) -> int:
    """Remove the earliest signal from the heap and return it."""
    first = heap.signal[0]
    heap.length[0] -= 1
    last = heap.length[0]
    time, signal = heap.time[last], heap.signal[last]
    at = 0
    while True:
        child = 2 * at + 1
        if child >= last:
            break
        if child + 1 < last and heap.time[child + 1] < heap.time[child]:
            child += 1
        if time <= heap.time[child]:
            break
        heap.time[at] = heap.time[child]
        heap.signal[at] = heap.signal[child]
        at = child
    heap.time[at] = time
    heap.signal[at] = signal
    return first
