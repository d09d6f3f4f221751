"""Expands a block of states on all threads, for the searches that go level by level.

A block is cut into parts, each with buffers of its own. The cuts depend only on the size of the block, and the
parts are read in their order. So neither the number of threads nor their timing can change a result.

A state with a missing step waits to be expanded again. So a search calls `expand_parts`, then `store_and_compute`,
and repeats both for the states of `list_waiting`.
"""

import mmap
from collections.abc import Callable, Sequence
from functools import partial
from math import prod
from typing import Any

import numpy as np

from precede.checker.support.thread_pool import Phase, ThreadPool
from ..checks.local_checks import PROPERTY_BITS
from ..states.missing_steps import list_missing_steps
from ..states.state_vectors import FirstViolations, Scratch, Successors, ThreadBuffers
from ..states.successors import expand_states
from ..storage.step_tables import MissingSteps
from ..storage.tables import Array
from .search import Search

PART_SIZE = 4096
"""The most states in one part."""
MIN_PARALLEL_STATES = 2048
"""With fewer states than this, a second thread costs more than it saves."""
BLOCKS_PER_LEVEL = 8
"""A level with more blocks than this is *large*. Its blocks grow with it, to keep all threads busy."""
MAX_BLOCK_SIZE, MAX_BLOCK_SUCCESSORS = 1 << 16, 1 << 22
"""The most states in a block, and the most successors that they could have."""
COUNTERS = 8
"""A part has this many counters: `Successors.size`, `FirstViolations.mask`, and six of `MissingSteps`."""
SIZE_COUNTER, MASK_COUNTER = 0, 1
PADDING = 128
"""The bytes between arrays that different threads write, which keep them out of one cache line."""


class BlockBuffers:
    """The buffers of `count` parts with up to `rows` states each.

    The successors of part i lie in the common `successors`, from index `starts[i]` on. A state has at most `fanout`
    successors, each a vector of `width` integers. `claims` is scratch space for the set of visited states: the slot of
    its hash index that each successor has taken.
    """

    def __init__(self, search: Search, count: int, rows: int) -> None:
        space, n, width = search.space, search.space.processes, len(search.initial)
        self.count, self.rows, self.fanout, self.width = count, rows, search.max_successors, width
        # Each array has one slice for each part. `self.successors` views the same memory as a single table.
        capacity, pairs = rows * self.fanout, rows * space.max_missing_pairs(self.fanout)
        self.starts = capacity * np.arange(count, dtype=np.int64)
        vectors, hashes = _sparse_zeros((count, capacity, width)), _sparse_zeros((count, capacity), np.uint64)
        parents, actions = _sparse_zeros((2, count, capacity))
        columns = (array.reshape(-1, *array.shape[2:]) for array in (vectors, hashes, parents, actions))
        self.successors = Successors._make((*columns, np.zeros(1, np.int64)))
        self.claims = _sparse_zeros((2, count * capacity))
        missing_pairs, joints = _sparse_zeros((count, pairs, 2)), _sparse_zeros((count, rows, n))
        senders, others = _sparse_zeros((2, count, rows * n))
        waiting = _sparse_zeros((count, rows))
        self._counters = np.zeros((count, COUNTERS + PADDING // 8), np.int64)
        self.parts: list[ThreadBuffers] = []
        for part in range(count):
            # Each counter is a view of one element.
            counters = self._counters[part, :COUNTERS, None]
            size, mask, length, pair_count, local_count, other_count, joint_count, row_count = counters
            missing = MissingSteps(
                pairs=missing_pairs[part], pair_count=pair_count, locals=senders[part], local_count=local_count,
                others=others[part], other_count=other_count, joints=joints[part], joint_count=joint_count,
                rows=waiting[part], row_count=row_count, length=length,
            )  # fmt: skip
            padded = space.max_packets + PADDING
            buffers = ThreadBuffers(
                missing=missing,
                found=FirstViolations(mask, *np.zeros((2, PROPERTY_BITS), np.int64)),
                scratch=Scratch(status=np.zeros(padded, np.int64), allowed=np.zeros(padded, np.bool_)),
                successors=Successors(vectors[part], hashes[part], parents[part], actions[part], size),
            )
            self.parts.append(buffers)

    def clear(self, violated: int) -> None:
        """Empty all parts. They will record no violation of the property bits `violated`."""
        self._counters[:, :COUNTERS] = 0
        self._counters[:, MASK_COUNTER] = violated

    @property
    def sizes(self) -> Array:
        """The number of successors in each part."""
        return self._counters[:, SIZE_COUNTER].copy()


def split_number(number: int) -> tuple[int, int]:
    """Return the half h that holds state number 2 i + h, and its index i there."""
    return number & 1, number >> 1


def split_numbers(numbers: Array) -> list[Array]:
    """Return for each half the indices of those of the numbered states that it holds."""
    return [numbers[numbers & 1 == half] >> 1 for half in (0, 1)]


def join_numbers(indices: Sequence[Array]) -> Array:
    """Return the numbers of the states with these indices in each half, those of half 0 first."""
    return np.concatenate([2 * indices[half] + half for half in (0, 1)])


class BlockSearch(Search):
    """A search that expands blocks of states on `threads`. Two can fill the halves, `even` and `odd`, at once."""

    def __init__(self, *arguments: Any) -> None:
        super().__init__(*arguments)
        self.threads = ThreadPool(self.watch.limits.worker_count)
        self._is_parallel = False  # whether the current block is large enough for several threads
        self.buffers = BlockBuffers(self, 2, 32)

    def is_large(self, level: int) -> bool:
        """Return whether a level with this many states is large. Python checks global properties in small blocks."""
        return level > BLOCKS_PER_LEVEL * self.block and not self.monitor.global_monitor.items

    def block_size(self, stored: int, level: int = 0) -> int:
        """Return how many states of a level with `level` states to expand at once."""
        if not self.is_large(level):
            return super().block_size(stored)
        size = min(level // BLOCKS_PER_LEVEL, MAX_BLOCK_SIZE, MAX_BLOCK_SUCCESSORS // self.max_successors)
        if self.watch.limits.states is not None:
            size = min(size, (self.watch.limits.states - stored) // self.max_successors)
        return max(size, super().block_size(stored))

    def expand_parts(self, even: Array, odd: Array, numbers: Array) -> list[ThreadBuffers]:
        """Expand the states with these numbers, except those with missing local steps; return the parts."""
        count = max(2, -(-len(numbers) // PART_SIZE))  # -(-a // b) divides and rounds up
        rows, old = -(-len(numbers) // count), self.buffers
        if old.count < count or old.rows < rows or old.fanout < self.max_successors or old.width != len(self.initial):
            self.buffers = BlockBuffers(self, max(count, old.count), min(2 * rows, PART_SIZE))
        self.space.caller.before_fork = self.threads.close
        self.buffers.clear(sum(self.violations))  # the keys are single bits, so their sum is their union
        parts = self.buffers.parts[:count]
        cuts = [len(numbers) * part // count for part in range(count + 1)]
        tasks = [partial(self.expand_part, even, odd, numbers[cuts[i] : cuts[i + 1]], i) for i in range(count)]
        self._is_parallel = len(numbers) >= MIN_PARALLEL_STATES
        self.threads.run([tasks], count if self._is_parallel else 1)
        return parts

    def expand_part(self, even: Array, odd: Array, numbers: Array, part: int) -> None:
        """Expand states into the buffers of one part. This runs on any thread."""
        expand_states(self.space.kernel_tables, self.buffers.parts[part], even, odd, numbers)

    def store_and_compute(
        self, phases: Sequence[Phase], compute: Callable[[], bool], lists: list[MissingSteps]
    ) -> bool:
        """Store the block's successors while `compute` computes the missing steps, and return its result.

        Each of the `phases` is a list of tasks that store successors in parallel. They must not read the state space,
        since `compute` changes it. `lists` has the missing steps of each part.
        """
        threads, results = 1, []
        if self._is_parallel:
            tasks = max(map(len, phases))
            threads = tasks + 1 if lists else tasks  # the main thread is then busy with `compute`
        if any(missing.length[0] for missing in lists):  # longer state vectors will replace the stores
            self.threads.run(phases, threads)
            return compute()
        self.threads.run(phases, threads, lambda: results.append(compute()))
        return results[0]

    def compute_all(self, lists: list[MissingSteps]) -> bool:
        """Compute the missing steps of a block's parts; return False if interrupted."""
        return all(map(self.compute_missing, [concatenate_missing(lists)] if len(lists) > 2 else lists))


def list_waiting(parts: list[ThreadBuffers]) -> Array:
    """Return the numbers of the states that were not expanded, because they need missing local steps."""
    return np.concatenate([part.missing.rows[: part.missing.row_count[0]] for part in parts])


def concatenate_missing(lists: list[MissingSteps]) -> MissingSteps:
    """Return the missing local steps of several parts as one batch."""
    rows = np.concatenate([part.rows[: part.row_count[0]] for part in lists])
    missing = list_missing_steps(
        pairs=np.concatenate([part.pairs[: part.pair_count[0]] for part in lists]),
        senders=np.concatenate([part.locals[: part.local_count[0]] for part in lists]),
        others=np.concatenate([part.others[: part.other_count[0]] for part in lists]),
        joints=np.concatenate([part.joints[: part.joint_count[0]] for part in lists]),
    )
    missing.row_count[0] = len(rows)
    missing.length[0] = max(part.length[0] for part in lists)  # the longest state vector that any successor needs
    return missing._replace(rows=rows)


def _sparse_zeros(shape: tuple[int, ...], dtype: Any = np.int32) -> Array:
    """Return zeros of which only the written pages take memory. NumPy would ask for huge pages."""
    size = prod(shape) * np.dtype(dtype).itemsize
    if size < 1 << 16:
        return np.zeros(shape, dtype)
    try:
        return np.frombuffer(mmap.mmap(-1, size, access=mmap.ACCESS_COPY), dtype).reshape(shape)
    except OSError:
        raise MemoryError from None
