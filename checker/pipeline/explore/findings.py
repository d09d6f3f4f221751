"""Combines the workers' surveys of a level (see `worker.survey`), and reads a level's states from disk."""

from __future__ import annotations

import numpy as np
import pyarrow as pa
import pyarrow.compute as pc

from ...engine.arrays import Array
from .folder import Folder
from .state_files import batches_in, files_of
from .worker import BIT, JOINT, OTHERS, PAIR, REACHED_LOCAL, REACHED_PACKET, SENDS, distinct


def read_states(folder: Folder, number: int) -> list[pa.RecordBatch]:
    """Read the states of level `number`. Raises EnvironmentProblem if the files are damaged."""
    return list(batches_in(files_of(folder.part("states", number))))


def of_kind(findings: pa.Table, kind: int) -> dict[str, Array]:
    """Return the columns first, second and third of the survey rows of one kind."""
    chosen = findings.drop_columns("more").filter(pc.equal(findings.column("kind"), kind))
    return {name: chosen.column(name).to_numpy() for name in ("first", "second", "third")}


def asked_in(findings: pa.Table, processes: int) -> dict[str, Array]:
    """Return the missing local steps and the newly reached local states and packets, sorted and without duplicates."""
    pairs = of_kind(findings, PAIR)
    joints = findings.filter(pc.equal(findings.column("kind"), JOINT)).column("more").combine_chunks()

    def numbers(kind: int) -> Array:
        return distinct([of_kind(findings, kind)["first"]], 0)

    return {
        "pairs": distinct([np.stack([pairs["first"], pairs["second"]], axis=1)], 2),
        "locals": numbers(SENDS),
        "others": numbers(OTHERS),
        "joints": np.unique(joints.flatten().to_numpy().reshape(-1, processes), axis=0).astype(np.int32),
        "local": numbers(REACHED_LOCAL),
        "packet": numbers(REACHED_PACKET),
    }


def violations_in(findings: pa.Table) -> dict[int, tuple[int, int, int]]:
    """Return (high, low, action) for each violated property bit, from the state with the smallest fingerprint."""
    found: dict[int, tuple[int, int, int]] = {}
    for kind in sorted(findings.column("kind").unique().to_pylist()):
        if kind >= BIT:
            rows = of_kind(findings, kind)
            lanes = (rows[name].astype(np.int64).view(np.uint64) for name in ("first", "second"))
            order = np.lexsort((rows["third"], *reversed(list(lanes))))
            found[kind - BIT] = tuple(int(rows[name][order[0]]) for name in ("first", "second", "third"))  # type: ignore[assignment]
    return found
