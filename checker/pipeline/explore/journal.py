"""The journal of an exploration (the table `asked`) records which local steps were computed, and in which order.

A resumed exploration repeats these model calls. This gives every local state and packet its old number, without
trusting the other tables in the folder.
"""

from __future__ import annotations

from typing import Any

import numpy as np
import pyarrow as pa
import pyarrow.parquet as pq

from ...engine.arrays import Array
from ...engine.enabled_actions import Missing
from ...engine.space import StateSpace
from ...errors import EnvironmentProblem
from ..places import source_of
from .folder import Folder
from .tables import schema_of

KINDS = {0: "pairs", 1: "locals", 2: "others", 3: "joints", 6: "local", 7: "packet"}
"""Maps the `kind` codes of the table `asked` (defined in `worker`) to names: the receive steps of (local state, packet)
pairs, the sends and other steps of local states, joint steps, and newly reached local states and packets."""

ASKING = ("pairs", "locals", "others", "joints")
DAMAGED = "damaged, or of another version of the model; explore into a new folder"

Round = dict[str, Array]
"""One batch of entries, keyed by the names in `ENTRY_KINDS`. Shapes: pairs (k, 2), joints (k, n), others (k,)."""


class Asked:
    """The journal entries since the last level, batch by batch."""

    def __init__(self) -> None:
        self.rounds: list[Round] = []

    def together(self, name: str, width: int) -> Array:
        """Return all entries of one kind, with shape (k, width), or (k,) if `width` is 0."""
        parts = [part[name] for part in self.rounds if name in part]
        return np.concatenate(parts) if parts else np.zeros((0, width) if width else 0, np.int32)


def asked_columns(asked: Asked, processes: int) -> list[Any]:
    """Convert the journal to the columns of the table `asked`."""
    numbers: list[Array] = [np.zeros((4, 0), np.int32)]
    lists: list[Array] = [np.zeros(0, np.int32)]
    lengths: list[Array] = [np.zeros(1, np.int32)]
    for number, part in enumerate(asked.rounds):
        for kind, name in KINDS.items():
            found = part.get(name, lists[0])
            column = np.zeros(len(found), np.int32)
            first, second = (found[:, 0], found[:, 1]) if name == "pairs" else (found, column)
            if name == "joints" or not len(found):
                first = second = column
            numbers.append(np.array([column + number, column + kind, first, second], np.int32).reshape(4, -1))
            lists.append(found.reshape(-1) if name == "joints" else lists[0])
            lengths.append(column + (processes if name == "joints" else 0))
    offsets = np.cumsum(np.concatenate(lengths)).astype(np.int32)
    return [*np.concatenate(numbers, axis=1), pa.ListArray.from_arrays(offsets, np.concatenate(lists).astype(np.int32))]


def read_asked(folder: Folder, level: int, processes: int) -> list[Round]:
    """Read the journal of one level's expansion. Raises EnvironmentProblem if it is damaged."""
    path = folder.part("asked", level) / "part-0.parquet"
    if not path.exists():
        return []
    try:
        table = pq.ParquetFile(source_of(path)).read(use_threads=False).cast(schema_of("asked"))
        number, kind, first, second = (table.column(c).to_numpy() for c in range(4))
        more = table.column("more").combine_chunks()
        lists = more.flatten().to_numpy().astype(np.int32)
    except (pa.ArrowException, OSError, ValueError) as error:
        raise EnvironmentProblem(f"{path}: {str(error).splitlines()[0]}") from None
    rounds: list[Round] = []
    for place in range(int(number.max(initial=-1)) + 1 if len(number) <= 2**31 else 0):
        here = number == place
        if not here.any():
            raise EnvironmentProblem(f"{path}: {DAMAGED}")
        part: Round = {}
        for code, name in KINDS.items():
            chosen = np.flatnonzero(here & (kind == code))
            if name == "pairs":
                part[name] = np.stack([first[chosen], second[chosen]], axis=1).astype(np.int32)
            elif name == "joints":
                if len(chosen) * processes > len(lists):
                    raise EnvironmentProblem(f"{path}: {DAMAGED}")
                part[name] = lists[: len(chosen) * processes].reshape(-1, processes)
                lists = lists[len(chosen) * processes :]
            else:
                part[name] = first[chosen].astype(np.int32)
        rounds.append(part)
    return rounds


def check_round(part: Round, space: StateSpace, where: str) -> None:
    """Raise EnvironmentProblem unless the batch refers only to existing local states and packets."""
    locals_, packets = int(space.locals.size[0]), int(space.packets.size[0])
    owner = space.pasts.owner[space.locals.past[:locals_]]
    pairs, joints = part["pairs"], part["joints"]
    mentioned = np.concatenate([pairs[:, 0], part["locals"], part["others"], joints.reshape(-1)])
    taken = pairs[:, 1]
    fits = bool(
        ((mentioned >= 0) & (mentioned < locals_)).all()
        and ((taken > 0) & (taken < packets)).all()
        and (space.packets.to[taken] == owner[pairs[:, 0]]).all()
        and (owner[joints] == np.arange(space.processes)).all()
    )
    if not fits:
        raise EnvironmentProblem(f"{where}: {DAMAGED}")


def check_reached(part: Round, space: StateSpace, where: str) -> None:
    """Raise EnvironmentProblem unless all local states and packets marked as reached exist."""
    for name, size in (("local", space.locals.size[0]), ("packet", space.packets.size[0])):
        if len(part[name]) and not (part[name].min() >= 0 and part[name].max() < size):
            raise EnvironmentProblem(f"{where}: {DAMAGED}")


def missing_of(part: Round, processes: int) -> Missing:
    """Convert a batch to the request for missing steps that `StateSpace.complete` takes."""

    def counted(name: str, shape: tuple[int, ...]) -> tuple[Array, Array]:
        found = part.get(name, np.zeros((0, *shape), np.int32))
        return np.ascontiguousarray(found, np.int32), np.array([len(found)], np.int64)

    return Missing(
        *counted("pairs", (2,)), *counted("locals", ()), *counted("others", ()), *counted("joints", (processes,)),
        np.zeros(0, np.int32), np.zeros(1, np.int64), np.array([0], np.int64),
    )  # fmt: skip
