"""Make sure that a worker reads the file that the driver meant, and not another one under the same path.

Each host may have its own `app.log`. So the driver takes a `FileDigest`, and every task compares it with the file that
it sees. A file that has only grown passes. So does one that differs only between the sampled parts.
"""

import hashlib
import io
import uuid
from collections.abc import Iterable, Iterator
from functools import lru_cache
from pathlib import Path
from typing import TYPE_CHECKING, BinaryIO, NamedTuple

from precede.checker.support.errors import EnvironmentProblem
from .remote_files import LogPath
from .shipping import has_remote_workers, ship

if TYPE_CHECKING:
    import pyarrow as pa
    from pyspark.sql import DataFrame

PARTS, PART_BYTES = 16, 2**14
"""The sample of a file: so many evenly spaced parts, the first and the last included. A shorter file is read whole."""
SAME_FILE_HINT = "every worker needs to see the {} under this name, on a shared file system or in an object store"


class FileDigest(NamedTuple):
    """What the driver has seen of a file."""

    path: LogPath  # absolute, since workers have another working directory
    size: int  # in bytes
    sample: bytes  # a hash
    kind: str  # what such files are called in a message, such as "logs"

    def require_same(self) -> None:
        """Raise EnvironmentProblem unless this process sees the same file."""
        advice = SAME_FILE_HINT.format(self.kind)
        try:
            with self.path.open("rb") as file:
                is_same = file.seek(0, io.SEEK_END) >= self.size and _hash_sample(file, self.size) == self.sample
        except OSError as error:
            raise EnvironmentProblem(f"a worker cannot read {self.path} ({error.strerror}): {advice}") from None
        if not is_same:
            raise EnvironmentProblem(f"a worker sees another file than the driver at {self.path}: {advice}")


def digest_file(path: LogPath, kind: str = "logs") -> FileDigest:
    """Return the digest of a file as it is now. Raises OSError."""
    with path.open("rb") as file:
        size = file.seek(0, io.SEEK_END)
        return FileDigest(path.absolute(), size, _hash_sample(file, size), kind)


def _hash_sample(file: BinaryIO, size: int) -> bytes:
    """Hash the sampled parts of the first `size` bytes."""
    if size <= PARTS * PART_BYTES:
        starts, length = [0], size
    else:
        starts, length = [part * (size - PART_BYTES) // (PARTS - 1) for part in range(PARTS)], PART_BYTES
    total = hashlib.sha256()
    for start in starts:
        file.seek(start)
        total.update(file.read(length))
    return total.digest()


def guard_scan(scan: DataFrame, paths: Iterable[object], kind: str = "logs") -> DataFrame:
    """Return the rows that Spark's own reader gets from `paths`, such that each task first checks the local ones.

    That reader has no hook, and a separate job need not reach every worker. But each task of a Cartesian product
    computes a partition of both sides. So the scan is multiplied by a single row, which Python yields after the check.
    The rows of the scan do not pass through Python. Raises OSError.
    """
    spark, local = scan.sparkSession, [path for path in paths if isinstance(path, Path)]
    if not (local and has_remote_workers(spark)):
        return scan
    digests, scan_id = tuple(digest_file(path, kind) for path in local), uuid.uuid4()

    def check(batches: Iterator[pa.RecordBatch]) -> Iterator[pa.RecordBatch]:
        _require_all_once(scan_id, digests)
        yield from batches

    checked = spark.range(0, 1, 1, 1).mapInArrow(ship(spark, check), "id long").select()  # type: ignore[arg-type]
    return scan.crossJoin(checked.hint("shuffle_replicate_nl"))


@lru_cache(8)
def _require_all_once(scan_id: uuid.UUID, digests: tuple[FileDigest, ...]) -> None:
    """A task does not know which of the files it will read. So a Python process checks all, but once for each scan."""
    for digest in digests:
        digest.require_same()
