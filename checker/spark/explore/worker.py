"""The tasks that Spark's workers run on a *level*, the states at one depth of `precede explore`'s search.

Workers never call the model: they look its steps up in a replica of the driver's *local objects* (process states,
packets and steps of single processes). A task reports back in a *survey*: the steps that the replica lacks, violations,
counts, and the local objects reached for the first time. For example, the survey row (PAIR, 7, 3) asks the driver what
local state 7 does when it receives packet 3. A *fingerprint* is a state's 128-bit hash (high, low).

To *expand* a state is to compute its successors. A compiled function does that on *state vectors*: rows with the number
of each process's state, and from index `head` on those of the packets in transit. An *action* is the number of a
transition out of a state. Counters are arrays of one element, so that compiled code can change them.

These tasks have no effect besides their output rows, so Spark may safely repeat them.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator
from typing import Any, NamedTuple

import numpy as np
import pyarrow as pa
import pyarrow.compute as pc

from precede.checker.search.explicit.checks.local_checks import PROPERTY_BITS
from precede.checker.search.explicit.searches.search import BLOCK_SIZE
from precede.checker.search.explicit.states.state_vectors import FirstViolations, Scratch, Successors
from precede.checker.search.explicit.states.successors import ThreadBuffers, expand_states
from precede.checker.search.explicit.storage.step_tables import MissingSteps
from precede.checker.search.explicit.storage.tables import Array
from .fingerprints import fingerprint_states
from .folder import ExplorationFolder
from .replication import Replica, Setting, Update
from .state_vectors import batch_to_vectors
from .tables import list_parquet_files, read_state_batches

PAIR, SENDS, OTHERS, JOINT, LENGTH, TRANSITIONS, REACHED_LOCAL, REACHED_PACKET, BIT = range(9)
"""The kinds of row in a survey, whose columns are `kind`, `first`, `second`, `third` and `more`.

- PAIR: the receipt of packet `second` in local state `first` is missing.
- SENDS, OTHERS: the sends, or the internal steps and faults, of local state `first` are missing.
- JOINT: the step that all processes take together from the local states `more` is missing.
- LENGTH, TRANSITIONS: `first` is the state vector length needed, or the number of transitions.
- REACHED_LOCAL, REACHED_PACKET: local state or packet `first` was reached for the first time.
- BIT + b: the state with fingerprint (`first`, `second`) violates property bit b, by action `third` (-1: by itself).
"""

STATES_READ = -1
"""The kind of survey row that counts the states read."""

Batches = Iterator[pa.RecordBatch]


class Capacity(NamedTuple):
    """Buffer sizes per state: packets in transit, successors, and (local state, packet) pairs with missing steps."""

    packets: int
    successors: int
    missing: int


class WorkerContext:
    """A task's access to the local objects: the broadcast `setting` and `updates` of the search `run`, and sizes."""

    _cached: tuple[str, Replica] | None = None  # (run, replica): it outlives a task, so updates are applied once

    def __init__(self, run: str, setting: Any, updates: list[Any], capacity: Capacity) -> None:
        self.run = run
        self._setting = setting
        self._updates = updates
        self.capacity = capacity

    def open(self) -> Replica:
        """Return this process's replica of the local objects, with all updates applied."""
        setting: Setting = self._setting.value
        if WorkerContext._cached is None or WorkerContext._cached[0] != self.run:
            WorkerContext._cached = self.run, Replica(setting)
        replica = WorkerContext._cached[1]
        for broadcast in self._updates[replica.applied :]:
            update: Update = broadcast.value
            replica.apply(update)
            vars(broadcast).pop("_value", None)  # PySpark's copy would double the memory; it can read it again
        return replica


class ExpandedBlock(NamedTuple):
    """A block of expanded states.

    `fingerprints` (k, 2) are theirs. `worker` has the results: the `successors`, the `missing` steps, and the
    violations `found`. `objects` is the replica that was used.
    """

    fingerprints: Array
    worker: ThreadBuffers
    objects: Replica

    @property
    def successor_vectors(self) -> Array:
        """The state vectors of the successors."""
        rows: Array = self.worker.successors.row[: self.worker.successors.size[0]]
        return rows

    @property
    def successor_fingerprints(self) -> Array:
        """The fingerprints of the successors."""
        local, packet = self.objects.local_fingerprints, self.objects.packet_fingerprints
        return fingerprint_states(self.successor_vectors, self.objects, local, packet)


def allocate_buffers(n: int, sizes: Capacity, rows: int, width: int) -> ThreadBuffers:
    """Allocate the buffers to expand `rows` states of `n` processes at a time."""

    def count() -> Array:
        return np.zeros(1, np.int64)

    # Each list is followed by its count: receipts, sends, other steps, joint steps, and the states to expand again. The
    # last counter is the vector length needed.
    missing = MissingSteps(
        np.zeros((rows * sizes.missing, 2), np.int32), count(), np.zeros(rows * n, np.int32), count(),
        np.zeros(rows * n, np.int32), count(), np.zeros((rows, n), np.int32), count(), np.zeros(rows, np.int32),
        count(), count(),
    )  # fmt: skip
    capacity = rows * sizes.successors
    return ThreadBuffers(
        missing,
        FirstViolations(count(), np.zeros(PROPERTY_BITS, np.int64), np.zeros(PROPERTY_BITS, np.int64)),
        Scratch(np.zeros(sizes.packets, np.int64), np.zeros(sizes.packets, np.bool_)),
        Successors(
            np.zeros((capacity, width), np.int32), np.zeros(capacity, np.uint64), np.zeros(capacity, np.int32),
            np.zeros(capacity, np.int32), count(),
        ),
    )  # fmt: skip


def expand_batches(objects: Replica, capacity: Capacity, batches: Iterable[pa.RecordBatch]) -> Iterator[ExpandedBlock]:
    """Expand all states, block by block. A block attributes a violation to the smallest fingerprint that has it."""
    width = objects.system.head + capacity.packets
    # Fewer states per block if each may have many successors, to limit the size of the buffers.
    block_rows = max(1, min(BLOCK_SIZE, 200_000 // capacity.successors))
    buffers = allocate_buffers(objects.processes, capacity, block_rows, width)
    objects.locals.reached[:] = 0
    objects.packets.reached[:] = 0
    for batch in batches:
        all_rows = batch_to_vectors(batch, objects, width)
        all_hashes = np.stack([batch.column(c).to_numpy().view(np.uint64) for c in (0, 1)], axis=1)
        for begin in range(0, batch.num_rows, block_rows):
            rows, hashes = all_rows[begin : begin + block_rows], all_hashes[begin : begin + block_rows]
            _expand_block(rows, np.arange(len(rows)), objects, buffers)
            # The kernel keeps the first violation that it meets, so expand again in order of fingerprints. The
            # counterexample then does not depend on the order of the rows in the files.
            if buffers.found.mask[0]:
                _expand_block(rows, np.lexsort((hashes[:, 1], hashes[:, 0])), objects, buffers)
            yield ExpandedBlock(hashes, buffers, objects)


def _expand_block(rows: Array, order: Array, objects: Replica, worker: ThreadBuffers) -> None:
    """Empty the buffers `worker`, and fill them by expanding the state vectors `rows` in the given order."""
    for count in (c for field, c in worker.missing._asdict().items() if field.endswith(("count", "length"))):
        count[0] = 0
    worker.successors.size[0] = worker.found.mask[0] = 0
    # The kernel takes two arrays of states, with even and odd numbers. Here row i is state 2 i, so the state numbers
    # that it reports must be halved (`>> 1`).
    expand_states(objects.kernel_tables, worker, rows, rows, (2 * order).astype(np.int32))


def make_survey_task(context: WorkerContext) -> Callable[[Batches], Batches]:
    """Return a task that reports a level's missing steps, violations and newly reached objects."""

    def survey_part(batches: Batches) -> Batches:
        survey, objects = Survey(), context.open()
        for block in expand_batches(objects, context.capacity, batches):
            survey.add(block)
        yield survey.to_batch(objects)

    return survey_part


class Survey:
    """Accumulates the survey of one task: counts, missing local steps and violations."""

    def __init__(self) -> None:
        self.transitions = self.states = 0
        self.length = 0  # the vector length that a successor needed and did not get; 0 if all fitted
        # The missing steps, in the order of PAIR, SENDS, OTHERS and JOINT above.
        self.missing: dict[str, list[Array]] = {"pairs": [], "locals": [], "others": [], "joints": []}
        self.violations: dict[int, tuple[int, int, int]] = {}  # property bit -> (high, low, action)

    def add(self, block: ExpandedBlock) -> None:
        """Add the results of a block. For each property bit, keep the violation with the smallest fingerprint."""
        missing, found = block.worker.missing, block.worker.found
        self.states += len(block.fingerprints)
        self.transitions += int(block.worker.successors.size[0])
        self.length = max(self.length, int(missing.length[0]))
        for name, count in (
            ("pairs", missing.pair_count), ("locals", missing.local_count), ("others", missing.other_count),
            ("joints", missing.joint_count),
        ):  # fmt: skip
            if count[0]:
                self.missing[name].append(getattr(missing, name)[: count[0]].copy())
        for bit in range(PROPERTY_BITS):
            if int(found.mask[0]) >> bit & 1:
                high, low = block.fingerprints[int(found.row[bit]) >> 1].tolist()
                here = high, low, int(found.action[bit])
                self.violations[bit] = min(self.violations.get(bit, here), here)

    def to_batch(self, objects: Replica) -> pa.RecordBatch:
        """Return the survey as one Arrow batch."""
        blocks: list[list[Array]] = []

        def add_rows(kind: int, first: Any, second: Any = 0, third: Any = 0) -> None:
            """Add one row for each item of `first`; a scalar column is repeated."""
            blocks.append([c.astype(np.int64) for c in np.broadcast_arrays(kind, np.atleast_1d(first), second, third)])

        joints = sorted_unique(self.missing["joints"], objects.processes)
        pairs = sorted_unique(self.missing["pairs"], 2)
        add_rows(JOINT, np.zeros(len(joints), np.int64))
        add_rows(PAIR, pairs[:, 0], pairs[:, 1])
        add_rows(SENDS, sorted_unique(self.missing["locals"], 0))
        add_rows(OTHERS, sorted_unique(self.missing["others"], 0))
        add_rows(TRANSITIONS, self.transitions)
        add_rows(STATES_READ, self.states)
        if self.length:
            add_rows(LENGTH, self.length)
        known_locals, known_packets = objects.reached  # what the driver already knows to be reached
        for kind, table, before in (
            (REACHED_LOCAL, objects.locals, known_locals), (REACHED_PACKET, objects.packets, known_packets)
        ):  # fmt: skip
            size = int(table.size[0])  # type: ignore[attr-defined]
            add_rows(kind, np.flatnonzero(table.reached[:size] > before[:size]))  # type: ignore[attr-defined]
        for bit, (high, low, action) in sorted(self.violations.items()):
            lanes = np.array([high, low], np.uint64).view(np.int64)
            add_rows(BIT + bit, lanes[0], lanes[1], action)
        kinds, firsts, seconds, thirds = map(np.concatenate, zip(*blocks, strict=True))
        # The JOINT rows come first, and each has one local state per process in `more`. All later lists are empty.
        offsets = np.minimum(np.arange(len(kinds) + 1), len(joints)) * objects.processes
        more = pa.ListArray.from_arrays(offsets.astype(np.int32), joints.reshape(-1).astype(np.int32))
        arrays = [*map(pa.array, (kinds.astype(np.int32), firsts, seconds, thirds.astype(np.int32))), more]
        return pa.RecordBatch.from_arrays(arrays, names=["kind", "first", "second", "third", "more"])


def sorted_unique(found: list[Array], width: int) -> Array:
    """Return the distinct entries of arrays (k, width) of natural numbers, sorted; the shape is (k,) for width 0."""
    if not found:
        return np.zeros((0, width) if width else 0, np.int32)
    entries = np.concatenate(found).astype(np.int32, copy=False)
    if width not in (0, 2):
        return np.unique(entries, axis=0)
    # Pack each pair into one 64-bit key, sort, and keep the keys that differ from their predecessor.
    keys = np.sort(entries[:, 0].astype(np.int64) << 32 | entries[:, 1] if width else entries)  # np.unique is slower
    keys = keys[np.diff(keys, prepend=-1) != 0]
    return np.stack([keys >> 32, keys & 0xFFFFFFFF], axis=1).astype(np.int32) if width else keys


def make_predecessor_task(context: WorkerContext, targets: Array) -> Callable[[Batches], Batches]:
    """Return a task that finds the predecessors of the fingerprints `targets` (k, 2), each with target and action."""

    def search_part(batches: Batches) -> Batches:
        for block in expand_batches(context.open(), context.capacity, batches):
            successors, hashes = block.worker.successors, block.successor_fingerprints
            for target, fingerprint in enumerate(targets):
                indices = np.flatnonzero((hashes == fingerprint).all(axis=1))
                before = block.fingerprints[successors.parent[indices] >> 1].view(np.int64)
                columns = np.full(len(indices), target, np.int32), *before.T, successors.action[indices]
                yield pa.RecordBatch.from_arrays([*map(pa.array, columns)], names=["target", "high", "low", "action"])

    return search_part


def read_states(folder: ExplorationFolder, number: int) -> list[pa.RecordBatch]:
    """Read the states of level `number`. Raises EnvironmentProblem if the files are damaged."""
    return list(read_state_batches(list_parquet_files(folder.level_path("states", number))))


def select_survey_rows(survey: pa.Table, kind: int) -> dict[str, Array]:
    """Return the columns first, second and third of the survey rows of one kind."""
    chosen = survey.drop_columns("more").filter(pc.equal(survey.column("kind"), kind))
    return {name: chosen.column(name).to_numpy() for name in ("first", "second", "third")}


def merge_surveys(survey: pa.Table, processes: int) -> dict[str, Array]:
    """Return the missing local steps and the newly reached local states and packets, sorted and without duplicates."""
    pairs = select_survey_rows(survey, PAIR)
    joints = survey.filter(pc.equal(survey.column("kind"), JOINT)).column("more").combine_chunks()

    def numbers(kind: int) -> Array:
        return sorted_unique([select_survey_rows(survey, kind)["first"]], 0)

    return {
        "pairs": sorted_unique([np.stack([pairs["first"], pairs["second"]], axis=1)], 2),
        "locals": numbers(SENDS),
        "others": numbers(OTHERS),
        "joints": np.unique(joints.flatten().to_numpy().reshape(-1, processes), axis=0).astype(np.int32),
        "local": numbers(REACHED_LOCAL),
        "packet": numbers(REACHED_PACKET),
    }


def extract_violations(survey: pa.Table) -> dict[int, tuple[int, int, int]]:
    """Return (high, low, action) for each violated property bit, from the state with the smallest fingerprint."""
    found: dict[int, tuple[int, int, int]] = {}
    for kind in sorted(survey.column("kind").unique().to_pylist()):
        if kind >= BIT:
            rows = select_survey_rows(survey, kind)
            high, low = (rows[name].astype(np.int64).view(np.uint64) for name in ("first", "second"))
            order = np.lexsort((rows["third"], low, high))  # the last key is the primary one
            found[kind - BIT] = tuple(int(rows[name][order[0]]) for name in ("first", "second", "third"))  # type: ignore[assignment]
    return found
