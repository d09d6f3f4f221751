"""The tasks of Spark's workers (survey a level, expand it, find predecessors), and the merging of their surveys.

A *survey* reports a level's missing local steps, violations and newly reached local objects. A worker process caches
its replica of the local objects (`replication`) between tasks; a new process first applies all updates. A task has no
effect besides its output rows, so Spark may safely repeat it.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator
from typing import Any, NamedTuple

import numpy as np
import pyarrow as pa

from ...engine.arrays import Array
from ...engine.enabled_actions import Missing
from ...engine.rows import Found, Scratch, Successors
from ...engine.search import BITS, BLOCK, Worker
from ...engine.successors import expand_rows
from .names import names_of_rows
from .rows import lay_out
from .shipping import Addition, Known, Setting

PAIR, SENDS, OTHERS, JOINT, LENGTH, TRANSITIONS, REACHED_LOCAL, REACHED_PACKET, BIT = range(9)
"""The kinds of row in a survey, which has the columns kind, first, second, third and more.

PAIR, SENDS, OTHERS and JOINT report missing local steps. LENGTH is the state vector length needed, TRANSITIONS a count.
REACHED_LOCAL and REACHED_PACKET report new objects, and BIT + b a violation of property bit b.
"""

ROWS = -1
"""The kind of survey row that counts the states read."""

Batches = Iterator[pa.RecordBatch]


class Room(NamedTuple):
    """Buffer sizes per state: packets in transit, successors, and (local state, packet) pairs with missing steps."""

    packets: int
    successors: int
    missing: int


class Level:
    """A task's access to the local objects: the broadcast `setting` and `updates` of the search `run`, and sizes."""

    _known: tuple[str, Known] | None = None

    def __init__(self, run: str, setting: Any, additions: list[Any], room: Room) -> None:
        self.run = run
        self._setting = setting
        self._additions = additions
        self.room = room

    def open(self) -> Known:
        """Return this process's replica of the local objects, with all updates applied."""
        setting: Setting = self._setting.value
        if Level._known is None or Level._known[0] != self.run:
            Level._known = self.run, Known(setting)
        known = Level._known[1]
        for broadcast in self._additions[known.applied :]:
            addition: Addition = broadcast.value
            known.apply(addition)
            vars(broadcast).pop("_value", None)  # PySpark's copy would double the memory; it can read it again
        return known


class Block(NamedTuple):
    """A block of expanded states: their fingerprints, and in `worker` the results of the expansion."""

    names: Array
    worker: Worker
    known: Known

    @property
    def new(self) -> Array:
        """The state vectors of the successors."""
        rows: Array = self.worker.successors.row[: self.worker.successors.size[0]]
        return rows

    @property
    def new_names(self) -> Array:
        """The fingerprints of the successors."""
        return names_of_rows(self.new, self.known, self.known.local_names, self.known.packet_names)


def new_worker(processes: int, room: Room, rows: int, width: int) -> Worker:
    """Allocate the buffers to expand `rows` states at a time."""
    n, each = processes, room

    def count() -> Array:
        return np.zeros(1, np.int64)

    missing = Missing(
        np.zeros((rows * each.missing, 2), np.int32), count(), np.zeros(rows * n, np.int32), count(),
        np.zeros(rows * n, np.int32), count(), np.zeros((rows, n), np.int32), count(), np.zeros(rows, np.int32),
        count(), count(),
    )  # fmt: skip
    capacity = rows * each.successors
    return Worker(
        missing,
        Found(count(), np.zeros(BITS, np.int64), np.zeros(BITS, np.int64)),
        Scratch(np.zeros(each.packets, np.int64), np.zeros(each.packets, np.bool_)),
        Successors(
            np.zeros((capacity, width), np.int32), np.zeros(capacity, np.uint64), np.zeros(capacity, np.int32),
            np.zeros(capacity, np.int32), count(),
        ),
    )  # fmt: skip


def expanded(known: Known, room: Room, batches: Iterable[pa.RecordBatch]) -> Iterator[Block]:
    """Expand all states, block by block. A block attributes a violation to the smallest fingerprint that has it."""
    width = known.system.head + room.packets
    size = max(1, min(BLOCK, 200_000 // room.successors))
    worker = new_worker(known.processes, room, size, width)
    known.locals.reached[:] = 0
    known.packets.reached[:] = 0
    for batch in batches:
        all_rows = lay_out(batch, known, width)
        all_names = np.stack([batch.column(c).to_numpy().view(np.uint64) for c in (0, 1)], axis=1)
        for begin in range(0, batch.num_rows, size):
            rows, names = all_rows[begin : begin + size], all_names[begin : begin + size]
            _expand(rows, np.arange(len(rows)), known, worker)
            if worker.found.mask[0]:
                _expand(rows, np.lexsort((names[:, 1], names[:, 0])), known, worker)
            yield Block(names, worker, known)


def _expand(rows: Array, order: Array, known: Known, worker: Worker) -> None:
    for count in (c for field, c in worker.missing._asdict().items() if field.endswith(("count", "length"))):
        count[0] = 0
    worker.successors.size[0] = worker.found.mask[0] = 0
    expand_rows(rows, rows, (2 * order).astype(np.int32), 0, len(order), *known.tables(worker))


def survey(level: Level) -> Callable[[Batches], Batches]:
    """Return a task that reports a level's missing steps, violations and newly reached objects."""

    def survey_part(batches: Batches) -> Batches:
        found, known = Findings(), level.open()
        for block in expanded(known, level.room, batches):
            found.add(block)
        yield found.rows(known)

    return survey_part


class Findings:
    """Accumulates the survey of one task: counts, missing local steps and violations."""

    def __init__(self) -> None:
        self.transitions = self.length = self.states = 0
        self.missing: dict[str, list[Array]] = {"pairs": [], "locals": [], "others": [], "joints": []}
        self.violations: dict[int, tuple[int, int, int]] = {}

    def add(self, block: Block) -> None:
        """Add the results of a block. For each property bit, keep the violation with the smallest fingerprint."""
        missing, found = block.worker.missing, block.worker.found
        self.states += len(block.names)
        self.transitions += int(block.worker.successors.size[0])
        self.length = max(self.length, int(missing.length[0]))
        for name, count in (
            ("pairs", missing.pair_count), ("locals", missing.local_count), ("others", missing.other_count),
            ("joints", missing.joint_count),
        ):  # fmt: skip
            if count[0]:
                self.missing[name].append(getattr(missing, name)[: count[0]].copy())
        for bit in range(BITS):
            if int(found.mask[0]) >> bit & 1:
                high, low = block.names[int(found.row[bit]) >> 1].tolist()
                here = high, low, int(found.action[bit])
                self.violations[bit] = min(self.violations.get(bit, here), here)

    def rows(self, known: Known) -> pa.RecordBatch:
        """Return the survey as one Arrow batch."""
        kinds: list[Array] = []
        firsts: list[Array] = []
        seconds: list[Array] = []
        thirds: list[Array] = []

        def say(kind: int, first: Any, second: Any = 0, third: Any = 0) -> None:
            columns = np.broadcast_arrays(np.atleast_1d(first), second, third)
            kinds.append(np.full(len(columns[0]), kind, np.int32))
            for target, column in zip((firsts, seconds, thirds), columns, strict=True):
                target.append(column.astype(np.int64))

        joints = distinct(self.missing["joints"], known.processes)
        pairs = distinct(self.missing["pairs"], 2)
        say(JOINT, np.zeros(len(joints), np.int64))
        say(PAIR, pairs[:, 0], pairs[:, 1])
        say(SENDS, distinct(self.missing["locals"], 0))
        say(OTHERS, distinct(self.missing["others"], 0))
        say(TRANSITIONS, self.transitions)
        say(ROWS, self.states)
        if self.length:
            say(LENGTH, self.length)
        for kind, bundle, before in (
            (REACHED_LOCAL, known.locals, known.reached[0]), (REACHED_PACKET, known.packets, known.reached[1])
        ):  # fmt: skip
            size = int(bundle.size[0])  # type: ignore[attr-defined]
            say(kind, np.flatnonzero(bundle.reached[:size] > before[:size]))  # type: ignore[attr-defined]
        for bit, (high, low, action) in sorted(self.violations.items()):
            lanes = np.array([high, low], np.uint64).view(np.int64)
            say(BIT + bit, lanes[0], lanes[1], action)
        total = sum(map(len, kinds))
        offsets = np.minimum(np.arange(total + 1), len(joints)) * known.processes
        more = pa.ListArray.from_arrays(offsets.astype(np.int32), joints.reshape(-1).astype(np.int32))
        columns = [np.concatenate(c) for c in (kinds, firsts, seconds, thirds)]
        arrays = [*map(pa.array, (*columns[:3], columns[3].astype(np.int32))), more]
        return pa.RecordBatch.from_arrays(arrays, names=["kind", "first", "second", "third", "more"])


def distinct(found: list[Array], width: int) -> Array:
    """Return the distinct entries of arrays (k, width) of natural numbers, sorted; the shape is (k,) for width 0."""
    if not found:
        return np.zeros((0, width) if width else 0, np.int32)
    entries = np.concatenate(found).astype(np.int32, copy=False)
    if width not in (0, 2):
        return np.unique(entries, axis=0)
    keys = np.sort(entries[:, 0].astype(np.int64) << 32 | entries[:, 1] if width else entries)  # np.unique is slower
    keys = keys[np.diff(keys, prepend=-1) != 0]
    return np.stack([keys >> 32, keys & 0xFFFFFFFF], axis=1).astype(np.int32) if width else keys


def predecessors(level: Level, targets: Array) -> Callable[[Batches], Batches]:
    """Return a task that finds the predecessors of the fingerprints `targets` (k, 2), each with target and action."""

    def search_part(batches: Batches) -> Batches:
        for block in expanded(level.open(), level.room, batches):
            successors, names = block.worker.successors, block.new_names
            for target, wanted in enumerate(targets):
                places = np.flatnonzero((names == wanted).all(axis=1))
                before = block.names[successors.parent[places] >> 1].view(np.int64)
                columns = [
                    np.full(len(places), target, np.int32), before[:, 0], before[:, 1],
                    successors.action[places],
                ]  # fmt: skip
                yield pa.RecordBatch.from_arrays(
                    [pa.array(c) for c in columns], names=["target", "high", "low", "action"]
                )

    return search_part
