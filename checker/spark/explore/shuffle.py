"""Write the next level of `precede explore`: compute all successors on Spark, and store each new state once.

Map tasks expand the states and partition the successors by a hash, and one reduce task per partition removes the
duplicates. A map task also sends its `Survey`. State vectors travel as blocks of bytes (`packed_states`).

States that share their *newest* local state (the one with the highest number) share much of their history. They are
stored side by side, so that the next expansion finds their steps in the processor's cache.
"""

from collections.abc import Iterable, Iterator
from dataclasses import dataclass
from typing import Any, NamedTuple

import numpy as np
import pyarrow as pa

from precede.checker.search.explicit.storage.tables import Array
from ..storage import StoragePath
from .fingerprints import fingerprint_states
from .packed_states import EARLIER, NEW, find_distinct_states, pack_by_partition, unpack_entries
from .replication import Replica
from .state_vectors import batch_to_vectors, vectors_to_batch
from .survey import Survey
from .tables import BATCH_ROWS, read_state_batches, write_states
from .worker import expand_batches

BYTES_AT_ONCE = 8 * 2**20
"""A task passes its blocks to Spark when their total size reaches this many bytes."""


class WriteCounts(NamedTuple):
    """The totals that writing tasks report: the states written, and their incoming transitions (column `ways`)."""

    rows: int
    ways: int


class TaskFiles(NamedTuple):
    """The input of one task: `files` of the level to expand, and `earlier` files of states already visited."""

    files: list[StoragePath]
    earlier: list[StoragePath]


@dataclass(frozen=True)
class Expansion:
    """The map (`scatter`) and reduce (`gather`) tasks that write a level's successors to at most `parts` files.

    `name` is part of each file name, so that a late task of an abandoned job cannot overwrite a file. With `by_newest`,
    the newest local state selects the partition; this spreads states evenly only if there are many local states.
    """

    context: Any  # its `open()` gives the `objects`: this process's copy (`Replica`) of the local states and steps
    parts: int
    folder: StoragePath
    name: str
    by_newest: bool = False

    def scatter(self, share: TaskFiles) -> Iterator[tuple[int, Any]]:
        """Yield (partition, block of entries) pairs, and finally the survey of the input, addressed to partition 0."""
        objects, survey = self.context.open(), Survey()
        blocks = [bytearray() for _ in range(self.parts)]
        for rows, sign in self._vectors_to_send(share, objects, survey):
            packed = pack_by_partition(rows, sign, objects.system, self.parts, self.by_newest)
            for block, entries in zip(blocks, packed, strict=True):
                block.extend(entries.data)
            if sum(map(len, blocks)) >= BYTES_AT_ONCE:
                yield from enumerate(blocks)
                blocks = [bytearray() for _ in range(self.parts)]
        yield from enumerate(blocks)
        yield 0, survey.finish(objects)

    def _vectors_to_send(self, share: TaskFiles, objects: Replica, survey: Survey) -> Iterator[tuple[Array, int]]:
        """Yield the successors as NEW, then the visited states as EARLIER, and fill `survey`.

        Once a step of the model is missing, only the survey goes on, since the level will be redone.
        """
        is_complete = True
        for block in expand_batches(objects, self.context.capacity, read_state_batches(share.files)):
            survey.add_block(block)
            is_complete = is_complete and not block.buffers.missing.row_count[0]
            if is_complete:
                yield block.successor_vectors, NEW
        for batch in read_state_batches(share.earlier if is_complete else []):
            yield batch_to_vectors(batch, objects, objects.system.head + self.context.capacity.packets), EARLIER

    def gather(self, part: int, sent: Iterable[tuple[int, Any]]) -> Iterator[WriteCounts | Survey]:
        """Write the new states of one partition and yield their counts. Pass surveys through unchanged."""
        data = bytearray()
        for _, item in sent:
            if isinstance(item, Survey):
                yield item
            else:
                data += item
        entries = np.frombuffer(data, np.int32)
        starts, ways = find_distinct_states(entries)
        objects, batches = self.context.open(), []
        order = _order_by_newest(entries, starts, objects.processes)
        starts, ways = starts[order], ways[order]
        for begin in range(0, max(1, len(starts)), BATCH_ROWS):  # at least one batch, which has the schema
            batch_starts = starts[begin : begin + BATCH_ROWS]
            rows = np.zeros((len(batch_starts), entries[batch_starts].max(initial=objects.system.head)), np.int32)
            unpack_entries(entries, batch_starts, rows)
            hashes = fingerprint_states(rows, objects, objects.local_fingerprints, objects.packet_fingerprints)
            batches.append(vectors_to_batch(rows, hashes, objects))
        states = pa.Table.from_batches(batches).append_column("ways", pa.array(ways))
        write_states(states, self.folder / f"part-{part:05}-{self.name}.parquet")
        yield WriteCounts(len(states), int(ways.sum()))


def _order_by_newest(entries: Array, starts: Array, processes: int) -> Array:
    """Return the order in which the states that begin at `starts` are sorted by their newest local state."""
    newest = np.maximum.reduce([entries[starts + 1 + process] for process in range(processes)])
    # A fast stable argsort: sort 64-bit numbers with the key in the upper half, and the index in the lower.
    order: Array = np.sort(newest.astype(np.int64) << 32 | np.arange(len(starts))) & 0xFFFFFFFF
    return order
