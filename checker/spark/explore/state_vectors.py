"""Convert global states between their stored form, Arrow batches of the table `states`, and state vectors.

A state vector has the numbers of the n local states, then the faults used (if `head` > n), and from index `head` on the
numbers of the packets in transit, padded with zeros.

Stored numbers are validated, since the compiled code does not check its indices.
"""

from typing import Protocol

import numpy as np
import pyarrow as pa

from precede.checker.search.explicit.storage.settings import SystemConfig
from precede.checker.search.explicit.storage.tables import Array, LocalStates, Packets, Pasts
from precede.checker.support.errors import EnvironmentProblem
from precede.checker.support.native.arrays import Int32s, Integers
from precede.checker.support.native.kernels import kernel


class LocalObjects(Protocol):
    """The tables of numbered objects, in Spark's driver or a worker. Each has its number of entries in `size[0]`."""

    processes: int
    system: SystemConfig  # has `head`
    pasts: Pasts  # causal pasts; `pasts.owner[locals.past[i]]` is the process of local state i
    locals: LocalStates
    packets: Packets


DANGLING_IDS_MESSAGE = "states that refer to nothing: this folder was changed or damaged; explore into a new one"


def batch_to_vectors(batch: pa.RecordBatch, objects: LocalObjects, width: int) -> Array:
    """Convert a batch of states to state vectors of length `width`. Raises EnvironmentProblem if it is damaged."""
    locals_, faults, packets = (batch.column(name) for name in ("locals", "faults", "packets"))
    n, head = objects.processes, objects.system.head
    lengths, fault_counts = np.diff(packets.offsets.to_numpy()), faults.to_numpy(zero_copy_only=False)
    local_ids, packet_ids = (
        column.flatten().to_numpy(zero_copy_only=False).astype(np.int32) for column in (locals_, packets)
    )
    is_misshapen = np.any(np.diff(locals_.offsets.to_numpy()) != n) or np.any(lengths > width - head)
    if is_misshapen or not are_ids_valid(local_ids, packet_ids, fault_counts.astype(np.int64), objects):
        raise EnvironmentProblem(DANGLING_IDS_MESSAGE)
    rows = np.zeros((batch.num_rows, width), np.int32)
    fill_vectors(rows, local_ids, fault_counts.astype(np.int32), packet_ids, lengths, n, head)
    return rows


def are_ids_valid(locals_: Array, packets: Array, faults: Array, objects: LocalObjects) -> bool:
    """Return whether all local states exist at the right process, all packets exist, and no fault count is negative."""
    local_count, packet_count = int(objects.locals.size[0]), int(objects.packets.size[0])
    if len(locals_) and not (locals_.min() >= 0 and locals_.max() < local_count):
        return False
    owners = objects.pasts.owner[objects.locals.past[locals_]].reshape(-1, objects.processes)
    if len(packets) and not (packets.min() > 0 and packets.max() < packet_count):
        return False
    return bool((owners == np.arange(objects.processes)).all() and (faults >= 0).all())


def vectors_to_batch(rows: Array, fingerprints: Array, objects: LocalObjects) -> pa.RecordBatch:
    """Build an Arrow batch of states from state vectors and their fingerprints (k, 2)."""
    n, head = objects.processes, objects.system.head
    count = len(rows)
    transit = rows[:, head:]
    is_packet = transit != 0
    offsets = np.zeros(count + 1, np.int32)
    np.cumsum(is_packet.sum(axis=1), out=offsets[1:])
    lanes = fingerprints.view(np.int64)
    faults = rows[:, n].copy() if head > n else np.zeros(count, np.int32)
    arrays = [
        pa.array(lanes[:, 0].copy()),
        pa.array(lanes[:, 1].copy()),
        pa.ListArray.from_arrays(np.arange(0, n * count + 1, n, dtype=np.int32), rows[:, :n].reshape(-1)),
        pa.array(faults),
        pa.ListArray.from_arrays(offsets, transit[is_packet]),
    ]
    return pa.RecordBatch.from_arrays(arrays, names=["high", "low", "locals", "faults", "packets"])


@kernel
def fill_vectors(
    rows: Int32s, locals_: Int32s, faults: Int32s, packets: Int32s, lengths: Integers, n: int, head: int
) -> None:
    """Write states of `n` processes into zero-initialised state vectors. State i has `lengths[i]` of the `packets`."""
    begin = 0
    for index in range(len(rows)):
        for process in range(n):
            rows[index, process] = locals_[index * n + process]
        if head > n:
            rows[index, n] = faults[index]
        for item in range(lengths[index]):
            rows[index, head + item] = packets[begin + item]
        begin += lengths[index]
