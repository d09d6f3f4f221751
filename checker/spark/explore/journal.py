"""The journal makes `precede explore` resumable: it lists the calls of the model in the order in which they were made.

Local states and packets are numbered in order of discovery. Repeating the calls therefore restores the same numbers,
without loading any Python object from disk. This module converts the batches of a level to and from the table `asked`,
and checks them against the `StateSpace`, since a folder may be damaged.
"""

from collections.abc import Iterable
from typing import Any, NamedTuple

import numpy as np
import pyarrow as pa
import pyarrow.parquet as pq

from precede.checker.search.explicit.state_space import StateSpace
from precede.checker.search.explicit.states.missing_steps import extract_queries, list_missing_steps, without_queries
from precede.checker.search.explicit.storage.step_tables import MissingSteps
from precede.checker.search.explicit.storage.tables import Array
from precede.checker.support.errors import EnvironmentProblem
from ..storage import arrow_source
from .folder import ExplorationFolder
from .tables import arrow_schema, report_file_errors

DAMAGED_MESSAGE = "damaged, or of another version of the model; explore into a new folder"


class JournalBatch(NamedTuple):
    """The steps that one round of calls has computed, or the objects that a level has reached for the first time."""

    pairs: Array  # rows (local state, packet) of receipts; also queries of properties, encoded as in `MissingSteps`
    senders: Array  # local states whose sends were computed
    others: Array  # local states whose internal steps and faults were computed
    joints: Array  # (k, n): combinations of local states whose joint steps were computed
    reached_locals: Array
    reached_packets: Array

    @classmethod
    def empty(cls, processes: int) -> JournalBatch:
        """Return a batch without entries."""
        none = np.zeros(0, np.int32)
        return cls(
            pairs=none.reshape(0, 2), senders=none, others=none, joints=none.reshape(0, processes),
            reached_locals=none, reached_packets=none,
        )  # fmt: skip

    @property
    def has_steps(self) -> bool:
        """Whether the batch lists steps to compute."""
        return any(len(entries) for entries in (self.pairs, self.senders, self.others, self.joints))

    def without_reached(self) -> JournalBatch:
        """Return only the steps."""
        return self._replace(reached_locals=self.reached_locals[:0], reached_packets=self.reached_packets[:0])

    def without_steps(self) -> JournalBatch:
        """Return only the reached objects."""
        empty = JournalBatch.empty(self.joints.shape[1])
        return empty._replace(reached_locals=self.reached_locals, reached_packets=self.reached_packets)

    def to_missing_steps(self) -> MissingSteps:
        """Return the steps as a request to `StateSpace.compute_missing`."""
        return list_missing_steps(pairs=self.pairs, senders=self.senders, others=self.others, joints=self.joints)


PAIR, SENDER, OTHER, JOINT, REACHED_LOCAL, REACHED_PACKET = KINDS = 0, 1, 2, 3, 6, 7
"""The values of the stored column `kind`, one for each field of `JournalBatch`."""


def concatenate_batches(batches: Iterable[JournalBatch], processes: int) -> JournalBatch:
    """Return the entries of several batches as one, in their order."""
    return JournalBatch._make(map(np.concatenate, zip(JournalBatch.empty(processes), *batches, strict=True)))


def journal_columns(batches: list[JournalBatch], processes: int) -> dict[str, Any]:
    """Convert batches to the columns of the table `asked`.

    An entry becomes the row (round, kind, first, second, more), where the round is the number of its batch. A pair
    fills `first` and `second`, a joint step fills the list `more`, and every other entry fills only `first`.
    """
    parts = [np.zeros((4, 0), np.int32)]
    for number, batch in enumerate(batches):
        for kind, entries in zip(KINDS, batch, strict=True):
            parts.append(np.zeros((4, len(entries)), np.int32))
            rounds, kinds, first, second = parts[-1]
            rounds[:], kinds[:] = number, kind
            if kind == PAIR:
                first[:], second[:] = entries.T
            elif kind != JOINT:
                first[:] = entries
    rounds, kinds, first, second = np.concatenate(parts, axis=1)
    offsets = np.append([0], np.cumsum(kinds == JOINT) * processes)  # where each row's list begins among all items
    items = concatenate_batches(batches, processes).joints.reshape(-1)
    more = pa.ListArray.from_arrays(offsets.astype(np.int32), items)
    return {"round": rounds, "kind": kinds, "first": first, "second": second, "more": more}


def read_journal(folder: ExplorationFolder, level: int, processes: int) -> list[JournalBatch]:
    """Read the journal of one level's expansion. Raises EnvironmentProblem if it is damaged."""
    path = folder.level_path("asked", level) / "part-0.parquet"
    if not path.exists():
        return []
    with report_file_errors(path):
        table = pq.ParquetFile(arrow_source(path)).read(use_threads=False).cast(arrow_schema("asked"))
        rounds, kinds, first, second = (table[name].to_numpy() for name in ("round", "kind", "first", "second"))
        joint_items = table.column("more").combine_chunks().flatten().to_numpy().astype(np.int32)
    batches = []
    for number in range(int(rounds.max(initial=-1)) + 1):
        in_round = rounds == number
        rows = {kind: np.flatnonzero(in_round & (kinds == kind)) for kind in KINDS}
        joint_length = len(rows[JOINT]) * processes
        if not in_round.any() or joint_length > len(joint_items):
            raise EnvironmentProblem(f"{path}: {DAMAGED_MESSAGE}")
        joints, joint_items = joint_items[:joint_length], joint_items[joint_length:]
        batch = JournalBatch(
            pairs=np.column_stack([first[rows[PAIR]], second[rows[PAIR]]]),
            senders=first[rows[SENDER]],
            others=first[rows[OTHER]],
            joints=joints.reshape(-1, processes),
            reached_locals=first[rows[REACHED_LOCAL]],
            reached_packets=first[rows[REACHED_PACKET]],
        )
        batches.append(JournalBatch._make(entries.astype(np.int32) for entries in batch))
    return batches


def check_batch(batch: JournalBatch, space: StateSpace, where: str) -> None:
    """Raise EnvironmentProblem unless the steps of a batch refer only to existing local states and packets."""
    local_count, packet_count = int(space.locals.size[0]), int(space.packets.size[0])
    owner = space.pasts.owner[space.locals.past[:local_count]]
    locals_ = np.concatenate([batch.pairs[:, 0], batch.senders, batch.others, batch.joints.reshape(-1)])
    receivers, packets = np.concatenate([without_queries(batch.pairs), extract_queries(batch.pairs).queued]).T
    is_valid = (
        _all_within(locals_, 0, local_count)
        and _all_within(packets, 1, packet_count)
        and (space.packets.to[packets] == owner[receivers]).all()
        and (owner[batch.joints] == np.arange(space.processes)).all()  # one local state of each process, in order
    )
    if not is_valid:
        raise EnvironmentProblem(f"{where}: {DAMAGED_MESSAGE}")


def check_reached(batch: JournalBatch, space: StateSpace, where: str) -> None:
    """Raise EnvironmentProblem unless all local states and packets marked as reached exist."""
    has_locals = _all_within(batch.reached_locals, 0, int(space.locals.size[0]))
    if not has_locals or not _all_within(batch.reached_packets, 0, int(space.packets.size[0])):
        raise EnvironmentProblem(f"{where}: {DAMAGED_MESSAGE}")


def _all_within(numbers: Array, begin: int, end: int) -> bool:
    return bool(((numbers >= begin) & (numbers < end)).all())
