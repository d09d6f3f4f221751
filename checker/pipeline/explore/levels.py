"""Check that each breadth-first level is complete, by comparing Spark's counts with the files that the driver finds.

A worker may see another folder of the same name, write there, and still report success. Older versions did not check
this, so their folders may have incomplete levels. Such levels are detected and computed again.
"""

from __future__ import annotations

from dataclasses import replace

import pyarrow as pa
import pyarrow.compute as pc
import pyarrow.parquet as pq

from ...errors import EnvironmentProblem
from ..places import SHARED, Place, source_of
from .folder import Folder, LevelMark
from .shuffle import Written
from .state_files import files_of

ROWS_A_PART = 400_000
"""The number of successors that version 0.1 gathered into one file."""


def arrived(path: Place) -> int:
    """Count the states in the files of a level, as the driver sees them; 0 if there are no files."""
    try:
        return sum(int(pq.read_metadata(source_of(file)).num_rows) for file in files_of(path))
    except (pa.ArrowException, OSError, ValueError) as error:
        raise EnvironmentProblem(f"{path}: {str(error).splitlines()[0]}") from None


def check_written(folder: Folder, written: Written, count: int, transitions: int | None) -> None:
    """Raise EnvironmentProblem unless the driver found all written states, and they account for all transitions."""
    if written.rows != count:
        raise EnvironmentProblem(
            f"{folder.path}: of the {written.rows:,} states that Spark's workers wrote, {count:,} are there: {SHARED}"
        )
    if transitions is not None and written.ways != transitions:
        raise EnvironmentProblem(
            f"{folder.path}: {transitions:,} steps lead to the next states, and Spark's workers wrote the results of "
            f"{written.ways:,}; the level does not count, so run the command again"
        )


def check_read(folder: Folder, level: int, size: int, read: int) -> None:
    """Raise EnvironmentProblem unless all `size` states of a level were read."""
    if read != size:
        raise EnvironmentProblem(
            f"{folder.part('states', level)}: {read:,} of {size:,} states were read; either the folder was changed, "
            "or a worker sees another one of this name"
        )


def complete_levels(folder: Folder, marks: list[LevelMark], graded: bool) -> list[LevelMark]:
    """Return the levels before the first one that lost states when it was written, and delete the rest.

    `graded` says that every transition leads to a state of the next level. Raises EnvironmentProblem if a level has
    changed since it was written.
    """
    for place, mark in enumerate(marks):
        part = folder.part("states", mark.level)
        count = arrived(part)
        if mark.written is None and has_lost(part, mark, graded):
            return folder.cut(marks, place)
        if count != mark.states:
            raise EnvironmentProblem(
                f"{part}: {count:,} of {mark.states:,} states are there: this folder was changed or damaged; explore "
                "into a new one"
            )
        if mark.written is None:
            marks[place] = replace(mark, written=count)
            folder.put(marks[place])
    return marks


def has_lost(part: Place, mark: LevelMark, graded: bool | None) -> bool:
    """Return whether a level written by an older version has lost states.

    In a graded search, the column `ways` (incoming transitions) must add up to the number of transitions. Otherwise, or
    if `graded` is None (unknown), only a missing file shows a loss: Spark writes one for each task with states, and
    always one for the first task.
    """
    if not mark.transitions:
        return False
    files = files_of(part)
    if graded:
        return sum(ways_in(file) for file in files) != mark.transitions
    return len(files) < (1 if graded is None else -(-mark.transitions // ROWS_A_PART))


def ways_in(file: Place) -> int:
    """Sum the column `ways` of a file of states."""
    try:
        batches = pq.ParquetFile(source_of(file)).iter_batches(columns=["ways"])
        return sum(pc.sum(batch.column(0)).as_py() or 0 for batch in batches)
    except (pa.ArrowException, OSError, ValueError) as error:
        raise EnvironmentProblem(f"{file}: {str(error).splitlines()[0]}") from None
