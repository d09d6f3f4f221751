"""Check that no state was lost while `precede explore` wrote a level.

Spark's workers write the files, and the driver reads them. Without a shared file system, a worker may see another
folder of the same name, write there, and still report success. The search would then miss states, and could wrongly say
"holds". So the driver compares the counts that the workers report with the files that it finds.
"""

import pyarrow.parquet as pq

from precede.checker.support.errors import EnvironmentProblem
from ..storage import SHARED_FOLDER_HINT, StoragePath, arrow_source
from .folder import ExplorationFolder, LevelRecord
from .shuffle import WriteCounts
from .tables import list_parquet_files, report_file_errors


def count_stored_states(path: StoragePath) -> int:
    """Count the states in the files of a level, as the driver sees them; 0 if there are no files."""
    with report_file_errors(path):
        return sum(int(pq.read_metadata(arrow_source(file)).num_rows) for file in list_parquet_files(path))


def check_written(folder: ExplorationFolder, written: WriteCounts, count: int, transitions: int | None) -> None:
    """Raise EnvironmentProblem unless the `count` states that the driver found are all that were `written`.

    If `transitions` is given, each must lead to one of these states. It is None if some may lead to earlier levels.
    """
    if count > written.rows:
        cause = "a late task of an earlier attempt has left a file; the level does not count, so run the command again"
        raise EnvironmentProblem(f"{folder.path}: {count:,} states are there, of {written.rows:,} written: {cause}")
    if count < written.rows:
        loss = f"of the {written.rows:,} states that Spark's workers wrote, {count:,} are there"
        raise EnvironmentProblem(f"{folder.path}: {loss}: {SHARED_FOLDER_HINT}")
    if transitions is not None and written.ways != transitions:
        raise EnvironmentProblem(
            f"{folder.path}: {transitions:,} steps lead to the next states, and Spark's workers wrote the results of "
            f"{written.ways:,}; the level does not count, so run the command again"
        )


def check_read(folder: ExplorationFolder, level: int, size: int, read: int) -> None:
    """Raise EnvironmentProblem unless all `size` states of a level were read."""
    if read != size:
        why = "either the folder was changed, or a worker sees another one of this name"
        raise EnvironmentProblem(f"{folder.level_path('states', level)}: {read:,} of {size:,} states were read; {why}")


def check_unchanged(folder: ExplorationFolder, records: list[LevelRecord]) -> None:
    """Raise EnvironmentProblem if a level has another number of states than when it was written."""
    for record in records:
        part = folder.level_path("states", record.level)
        count = count_stored_states(part)
        if count != record.states:
            raise EnvironmentProblem(
                f"{part}: {count:,} of {record.states:,} states are there: this folder was changed or damaged; explore "
                "into a new one"
            )
