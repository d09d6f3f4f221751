"""Combines the workers' surveys of a level (see `worker.make_survey_task`), and reads a level's states from disk."""

from __future__ import annotations

import numpy as np
import pyarrow as pa
import pyarrow.compute as pc

from ...engine.arrays import Array
from .folder import ExplorationFolder
from .state_files import list_parquet_files, read_state_batches
from .worker import BIT, JOINT, OTHERS, PAIR, REACHED_LOCAL, REACHED_PACKET, SENDS, sorted_unique


def read_states(folder: ExplorationFolder, number: int) -> list[pa.RecordBatch]:
    """Read the states of level `number`. Raises EnvironmentProblem if the files are damaged."""
    return list(read_state_batches(list_parquet_files(folder.level_path("states", number))))


def select_survey_rows(findings: pa.Table, kind: int) -> dict[str, Array]:
    """Return the columns first, second and third of the survey rows of one kind."""
    chosen = findings.drop_columns("more").filter(pc.equal(findings.column("kind"), kind))
    return {name: chosen.column(name).to_numpy() for name in ("first", "second", "third")}


def merge_surveys(findings: pa.Table, processes: int) -> dict[str, Array]:
    """Return the missing local steps and the newly reached local states and packets, sorted and without duplicates."""
    pairs = select_survey_rows(findings, PAIR)
    joints = findings.filter(pc.equal(findings.column("kind"), JOINT)).column("more").combine_chunks()

    def numbers(kind: int) -> Array:
        return sorted_unique([select_survey_rows(findings, kind)["first"]], 0)

    return {
        "pairs": sorted_unique([np.stack([pairs["first"], pairs["second"]], axis=1)], 2),
        "locals": numbers(SENDS),
        "others": numbers(OTHERS),
        "joints": np.unique(joints.flatten().to_numpy().reshape(-1, processes), axis=0).astype(np.int32),
        "local": numbers(REACHED_LOCAL),
        "packet": numbers(REACHED_PACKET),
    }


def extract_violations(findings: pa.Table) -> dict[int, tuple[int, int, int]]:
    """Return (high, low, action) for each violated property bit, from the state with the smallest fingerprint."""
    found: dict[int, tuple[int, int, int]] = {}
    for kind in sorted(findings.column("kind").unique().to_pylist()):
        if kind >= BIT:
            rows = select_survey_rows(findings, kind)
            lanes = (rows[name].astype(np.int64).view(np.uint64) for name in ("first", "second"))
            order = np.lexsort((rows["third"], *reversed(list(lanes))))
            found[kind - BIT] = tuple(int(rows[name][order[0]]) for name in ("first", "second", "third"))  # type: ignore[assignment]
    return found
