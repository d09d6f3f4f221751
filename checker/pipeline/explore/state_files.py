"""The Parquet files of global states, which the driver and the workers read and write themselves."""

from __future__ import annotations

import errno
from collections.abc import Iterable, Iterator

import pyarrow as pa
import pyarrow.parquet as pq

from ...errors import EnvironmentProblem
from ..places import SHARED_FOLDER_HINT, StoragePath, arrow_source, list_entries, write_table
from .tables import arrow_schema

BATCH_ROWS = 65_536
STATE_READ_SCHEMA = pa.schema([field for field in arrow_schema("states") if field.name != "ways"])


def list_parquet_files(part: StoragePath) -> list[StoragePath]:
    """Return the Parquet files of one level of a table."""
    return list_entries(part, "[!._]*.parquet")


def read_state_batches(files: Iterable[StoragePath]) -> Iterator[pa.RecordBatch]:
    """Yield the states in `files`, without the column `ways`. Raises EnvironmentProblem if a file is unreadable."""
    for file in files:
        try:
            with pq.ParquetFile(arrow_source(file), page_checksum_verification=True) as opened:
                for batch in opened.iter_batches(BATCH_ROWS, columns=STATE_READ_SCHEMA.names, use_threads=False):
                    yield batch.cast(STATE_READ_SCHEMA)
        except (FileNotFoundError, PermissionError):
            raise EnvironmentProblem(
                f"a worker cannot read {file.parent.parent.parent}: {SHARED_FOLDER_HINT}"
            ) from None
        except (pa.ArrowException, OSError, ValueError) as error:
            raise EnvironmentProblem(f"{file}: {str(error).splitlines()[0]}") from None


def write_states(states: pa.Table, file: StoragePath) -> None:
    """Write states to a file in a folder that the driver has created. Raises EnvironmentProblem."""
    compressed = ("locals.list.element", "packets.list.element", "faults", "ways")  # fingerprints do not compress
    try:
        write_table(
            states, file, compression=dict.fromkeys(compressed, "zstd"), use_dictionary=["faults", "ways"],
            write_statistics=False, write_page_checksum=True,
        )  # fmt: skip
    except OSError as error:
        why = (
            SHARED_FOLDER_HINT if error.errno in (errno.ENOENT, errno.EACCES, errno.EROFS) else error.strerror or error
        )
        raise EnvironmentProblem(f"a worker cannot write {file.parent.parent.parent}: {why}") from None
