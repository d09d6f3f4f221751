"""The Parquet files of global states, which the driver and the workers read and write themselves."""

from __future__ import annotations

import errno
from collections.abc import Iterable, Iterator

import pyarrow as pa
import pyarrow.parquet as pq

from ...errors import EnvironmentProblem
from ..places import SHARED, Place, entries, source_of, write_table
from .tables import schema_of

ROWS_A_BATCH = 65_536
READ = pa.schema([field for field in schema_of("states") if field.name != "ways"])


def files_of(part: Place) -> list[Place]:
    """Return the Parquet files of one level of a table."""
    return entries(part, "[!._]*.parquet")


def batches_in(files: Iterable[Place]) -> Iterator[pa.RecordBatch]:
    """Yield the states in `files`, without the column `ways`. Raises EnvironmentProblem if a file is unreadable."""
    for file in files:
        try:
            with pq.ParquetFile(source_of(file), page_checksum_verification=True) as opened:
                for batch in opened.iter_batches(ROWS_A_BATCH, columns=READ.names, use_threads=False):
                    yield batch.cast(READ)
        except (FileNotFoundError, PermissionError):
            raise EnvironmentProblem(f"a worker cannot read {file.parent.parent.parent}: {SHARED}") from None
        except (pa.ArrowException, OSError, ValueError) as error:
            raise EnvironmentProblem(f"{file}: {str(error).splitlines()[0]}") from None


def write_states(states: pa.Table, file: Place) -> None:
    """Write states to a file in a folder that the driver has created. Raises EnvironmentProblem."""
    compressed = ("locals.list.element", "packets.list.element", "faults", "ways")  # fingerprints do not compress
    try:
        write_table(
            states, file, compression=dict.fromkeys(compressed, "zstd"), use_dictionary=["faults", "ways"],
            write_statistics=False, write_page_checksum=True,
        )  # fmt: skip
    except OSError as error:
        why = SHARED if error.errno in (errno.ENOENT, errno.EACCES, errno.EROFS) else error.strerror or error
        raise EnvironmentProblem(f"a worker cannot write {file.parent.parent.parent}: {why}") from None
