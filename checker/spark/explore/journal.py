"""The journal makes `precede explore` resumable: it lists the calls of the model in the order in which they were made.

A stored state is a row of numbers, which stand for *local states* (those of single processes) and packets. These
numbers are given in order of discovery. Repeating the calls therefore restores the same numbers, without loading any
Python object from disk. An entry such as (7, 3) under "pairs" says that the model was asked what local state 7 does
with packet 3.

A *batch* holds the entries of one round of calls. The batches of each *level* (depth) of the search are stored in the
table `asked`. This module converts them to and from that table, and checks them against the `StateSpace`, which has the
numbered objects, since a folder may be damaged.
"""

from __future__ import annotations

from typing import Any

import numpy as np
import pyarrow as pa
import pyarrow.parquet as pq

from precede.checker.search.explicit.state_space import StateSpace
from precede.checker.search.explicit.states.enabled_actions import QUERY
from precede.checker.search.explicit.storage.step_tables import MissingSteps
from precede.checker.search.explicit.storage.tables import Array
from precede.checker.support.errors import EnvironmentProblem
from ..storage import arrow_source
from .folder import ExplorationFolder
from .tables import arrow_schema

ENTRY_KINDS = {0: "pairs", 1: "locals", 2: "others", 3: "joints", 6: "local", 7: "packet"}
"""The name of each `kind` code (see `worker`). The model was asked for: "pairs", a receipt (local state, packet);
"locals", the sends of a local state; "others", its other steps; "joints", a step of all processes together.
"local" and "packet" are no calls: they list the local states and packets reached for the first time."""

STEP_KINDS = ("pairs", "locals", "others", "joints")
DAMAGED_MESSAGE = "damaged, or of another version of the model; explore into a new folder"

JournalBatch = dict[str, Array]
"""One batch of entries, keyed by the names in `ENTRY_KINDS`. For k entries and n processes, "pairs" has the shape
(k, 2), "joints" has (k, n), and the rest have (k,)."""


class Journal:
    """The journal entries since the last level, batch by batch."""

    def __init__(self) -> None:
        self.batches: list[JournalBatch] = []

    def concatenate(self, name: str, width: int) -> Array:
        """Return all entries of one kind, with shape (k, width), or (k,) if `width` is 0."""
        parts = [part[name] for part in self.batches if name in part]
        return np.concatenate(parts) if parts else np.zeros((0, width) if width else 0, np.int32)


def journal_columns(journal: Journal, processes: int) -> list[Any]:
    """Convert the journal to the columns of the table `asked`.

    An entry becomes the row (round, kind, first, second, more), where the round is the number of its batch. A pair
    fills `first` and `second`, a joint step fills the list `more` with one local state per process, and every other
    entry fills only `first`.
    """
    number_columns: list[Array] = [np.zeros((4, 0), np.int32)]
    no_entries = np.zeros(0, np.int32)
    more_items: list[Array] = [no_entries]
    more_lengths: list[Array] = [np.zeros(1, np.int32)]  # Arrow's offsets of a list column start with a 0
    for number, batch in enumerate(journal.batches):
        for kind, name in ENTRY_KINDS.items():
            entries = batch.get(name, no_entries)
            zeros = np.zeros(len(entries), np.int32)
            first, second = (entries[:, 0], entries[:, 1]) if name == "pairs" else (entries, zeros)
            if name == "joints" or not len(entries):
                first = second = zeros
            number_columns.append(np.array([zeros + number, zeros + kind, first, second], np.int32).reshape(4, -1))
            more_items.append(entries.reshape(-1) if name == "joints" else no_entries)
            more_lengths.append(zeros + (processes if name == "joints" else 0))
    offsets = np.cumsum(np.concatenate(more_lengths)).astype(np.int32)
    return [
        *np.concatenate(number_columns, axis=1),
        pa.ListArray.from_arrays(offsets, np.concatenate(more_items).astype(np.int32)),
    ]


def read_journal(folder: ExplorationFolder, level: int, processes: int) -> list[JournalBatch]:
    """Read the journal of one level's expansion. Raises EnvironmentProblem if it is damaged."""
    path = folder.level_path("asked", level) / "part-0.parquet"
    if not path.exists():
        return []
    try:
        table = pq.ParquetFile(arrow_source(path)).read(use_threads=False).cast(arrow_schema("asked"))
        rounds, kind, first, second = (table.column(c).to_numpy() for c in range(4))
        more = table.column("more").combine_chunks()
        more_items = more.flatten().to_numpy().astype(np.int32)
    except (pa.ArrowException, OSError, ValueError) as error:
        raise EnvironmentProblem(f"{path}: {str(error).splitlines()[0]}") from None
    batches: list[JournalBatch] = []
    for index in range(int(rounds.max(initial=-1)) + 1 if len(rounds) <= 2**31 else 0):
        in_round = rounds == index
        if not in_round.any():
            raise EnvironmentProblem(f"{path}: {DAMAGED_MESSAGE}")
        batch: JournalBatch = {}
        for code, name in ENTRY_KINDS.items():
            chosen = np.flatnonzero(in_round & (kind == code))
            if name == "pairs":
                batch[name] = np.stack([first[chosen], second[chosen]], axis=1).astype(np.int32)
            elif name == "joints":
                if len(chosen) * processes > len(more_items):
                    raise EnvironmentProblem(f"{path}: {DAMAGED_MESSAGE}")
                batch[name] = more_items[: len(chosen) * processes].reshape(-1, processes)
                more_items = more_items[len(chosen) * processes :]
            else:
                batch[name] = first[chosen].astype(np.int32)
        batches.append(batch)
    return batches


def check_batch(batch: JournalBatch, space: StateSpace, where: str) -> None:
    """Raise EnvironmentProblem unless the batch refers only to existing local states and packets."""
    locals_, packets = int(space.locals.size[0]), int(space.packets.size[0])
    owner = space.pasts.owner[space.locals.past[:locals_]]  # the process of each local state
    pairs, joints = batch["pairs"], batch["joints"]
    local_ids = np.concatenate([pairs[:, 0], batch["locals"], batch["others"], joints.reshape(-1)])
    # The second number of a pair is usually a packet to receive. QUERY + a packet asks instead whether that packet,
    # which its channel holds back, would wait without need. QUERY alone says that a run crashes in this local state.
    pairs = pairs[pairs[:, 1] != QUERY]
    packet_ids = np.where(pairs[:, 1] > QUERY, pairs[:, 1] - QUERY, pairs[:, 1])
    is_valid = bool(
        ((local_ids >= 0) & (local_ids < locals_)).all()
        and ((packet_ids > 0) & (packet_ids < packets)).all()
        and (space.packets.to[packet_ids] == owner[pairs[:, 0]]).all()  # a packet goes to the receiving process
        and (owner[joints] == np.arange(space.processes)).all()  # one local state of each process, in order
    )
    if not is_valid:
        raise EnvironmentProblem(f"{where}: {DAMAGED_MESSAGE}")


def check_reached(batch: JournalBatch, space: StateSpace, where: str) -> None:
    """Raise EnvironmentProblem unless all local states and packets marked as reached exist."""
    for name, size in (("local", space.locals.size[0]), ("packet", space.packets.size[0])):
        if len(batch[name]) and not (batch[name].min() >= 0 and batch[name].max() < size):
            raise EnvironmentProblem(f"{where}: {DAMAGED_MESSAGE}")


def to_missing_steps(batch: JournalBatch, processes: int) -> MissingSteps:
    """Convert a batch to the request for missing steps that `StateSpace.compute_missing` takes."""

    def with_count(name: str, *shape: int) -> tuple[Array, Array]:
        """Return the entries of one kind, and their number as an array of one element."""
        found = batch.get(name, np.zeros((0, *shape), np.int32))
        return np.array(found, np.int32, order="C"), np.array([len(found)], np.int64)

    # The last three fields (rows to expand again, their count, the vector length needed) are not journaled.
    return MissingSteps(
        *with_count("pairs", 2), *with_count("locals"), *with_count("others"), *with_count("joints", processes),
        np.zeros(0, np.int32), np.zeros(1, np.int64), np.array([0], np.int64),
    )  # fmt: skip
