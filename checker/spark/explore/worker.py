"""Expands the stored states of a level, as every task of `precede explore` does.

Workers never call the model: they look its steps up in a replica of the driver's local objects. Expanding has no effect
outside the task, so Spark may safely repeat one.
"""

from collections.abc import Iterable, Iterator
from typing import Any, NamedTuple

import numpy as np
import pyarrow as pa

from precede.checker.search.explicit.searches.search import BLOCK_SIZE, new_thread_buffers
from precede.checker.search.explicit.states.missing_steps import clear_missing_steps, new_missing_steps
from precede.checker.search.explicit.states.state_vectors import ThreadBuffers
from precede.checker.search.explicit.states.successors import expand_states
from precede.checker.search.explicit.storage.tables import Array
from ..internals import drop_cached_value
from .fingerprints import fingerprint_states
from .folder import Transition
from .replication import Replica
from .state_vectors import batch_to_vectors

Batches = Iterable[pa.RecordBatch]
MAX_BLOCK_SUCCESSORS = 200_000
"""Limits the buffers: a block has fewer states if each may have many successors."""

_replicas: dict[str, Replica] = {}
"""This process's replica, under the id of its search. It outlives a task, so that updates are applied only once."""


class Capacity(NamedTuple):
    """Buffer sizes per state: packets in transit, successors, and (local state, packet) pairs with missing steps."""

    packets: int
    successors: int
    missing: int


class WorkerContext(NamedTuple):
    """What a task needs to build its replica of the local objects (local states, packets and steps)."""

    search_id: str
    setting: Any  # a Spark broadcast of a `Setting`
    updates: list[Any]  # broadcasts of all `Update`s so far
    capacity: Capacity

    def open(self) -> Replica:
        """Return this process's replica, with all updates applied."""
        if self.search_id not in _replicas:
            _replicas.clear()
            _replicas[self.search_id] = Replica(self.setting.value)
        replica = _replicas[self.search_id]
        for broadcast in self.updates[replica.applied :]:
            replica.apply(broadcast.value)
            drop_cached_value(broadcast)  # PySpark's copy would double the memory
        return replica


class ExpandedBlock(NamedTuple):
    """A block of expanded states."""

    fingerprints: Array  # of these states, as rows (high, low)
    buffers: ThreadBuffers  # the results: the `successors`, the `missing` steps, and the violations `found`
    objects: Replica

    def get_transition(self, state_number: int, action: int) -> Transition:
        """Return a transition of the state that the kernel has reported by this number (see `_expand_block`)."""
        high, low = self.fingerprints[state_number // 2].view(np.int64).tolist()
        return Transition((high, low), action)

    @property
    def successor_vectors(self) -> Array:
        """The state vectors of the successors."""
        rows: Array = self.buffers.successors.row[: self.buffers.successors.size[0]]
        return rows

    @property
    def successor_fingerprints(self) -> Array:
        """The fingerprints of the successors."""
        local, packet = self.objects.local_fingerprints, self.objects.packet_fingerprints
        return fingerprint_states(self.successor_vectors, self.objects, local, packet)


def expand_batches(objects: Replica, capacity: Capacity, batches: Iterable[pa.RecordBatch]) -> Iterator[ExpandedBlock]:
    """Expand all states, block by block. A block attributes a violation to the smallest fingerprint that has it."""
    width = objects.system.head + capacity.packets
    block_rows = max(1, min(BLOCK_SIZE, MAX_BLOCK_SUCCESSORS // capacity.successors))
    missing = new_missing_steps(objects.processes, block_rows, capacity.missing)
    successors = block_rows * capacity.successors
    buffers = new_thread_buffers(missing, successors=successors, length=width, packets=capacity.packets)
    objects.locals.reached[:] = 0
    objects.packets.reached[:] = 0
    for batch in batches:
        all_rows = batch_to_vectors(batch, objects, width)
        all_hashes = np.stack([batch.column(half).to_numpy().view(np.uint64) for half in ("high", "low")], axis=1)
        for begin in range(0, batch.num_rows, block_rows):
            rows, hashes = all_rows[begin : begin + block_rows], all_hashes[begin : begin + block_rows]
            _expand_block(rows, np.arange(len(rows)), objects, buffers)
            # The kernel keeps the first violation that it meets, so expand again in order of fingerprints. The
            # counterexample then does not depend on the order of the rows in the files.
            if buffers.found.mask[0]:
                high, low = hashes.T
                _expand_block(rows, np.lexsort((low, high)), objects, buffers)
            yield ExpandedBlock(hashes, buffers, objects)


def _expand_block(rows: Array, order: Array, objects: Replica, buffers: ThreadBuffers) -> None:
    """Empty the buffers `buffers`, and fill them by expanding the state vectors `rows` in the given order."""
    clear_missing_steps(buffers.missing)
    buffers.successors.size[0] = buffers.found.mask[0] = 0
    # The kernel takes two arrays of states, with even and odd numbers. Here row i is state 2 i, so the state numbers
    # that it reports must be halved.
    expand_states(objects.kernel_tables, buffers, rows, rows, (2 * order).astype(np.int32))
