"""File operations for the Spark jobs that work alike on local paths and on HDFS."""

import os
import re
import shutil
import stat
import sys
import uuid
from collections.abc import Collection, Iterable, Iterator, Mapping
from contextlib import contextmanager, suppress
from pathlib import Path, PurePosixPath
from typing import Any

from precede.checker.support import files
from precede.checker.support.errors import EnvironmentProblem, UsageError
from precede.checker.support.files import temporary_folder
from precede.checker.support.output_kinds import NEW_FILE, Kind
from precede.checker.support.outputs import Output, require_outputs
from .hdfs import HdfsPath

type StoragePath = Path | HdfsPath

URI = re.compile(r"(?P<scheme>[A-Za-z][A-Za-z0-9+.-]+):(?=/)(?://(?P<server>[^/]*))?(?P<path>.*)", re.DOTALL)
SERVER = re.compile(r"([\w.-]+(:\d{1,5})?)?")
SHARED_FOLDER_HINT = (
    "every worker needs to see this folder, on a file system that all share, and must be allowed to write there"
)


def parse_storage_path(text: str, option: str) -> StoragePath:
    """Parse a local path, a file: URI or an hdfs: URI. Raises UsageError, naming `option`, for other URIs."""
    uri = URI.fullmatch(text)
    if uri is None:
        return Path(text)
    scheme, server, path = uri["scheme"].lower(), uri["server"] or "", PurePosixPath("/", uri["path"].lstrip("/"))
    if scheme == "file":
        return Path("/", "" if server == "localhost" else server, *path.parts[1:])
    if scheme != "hdfs":
        raise UsageError(
            f"{option} {text}: name a local or mounted path, or an hdfs: URI; precede needs locks and atomic renames, "
            "which object stores lack"
        )
    if not SERVER.fullmatch(server) or ".." in path.parts or ":" in str(path):
        raise UsageError(f"{option} {text}: write hdfs://HOST:PORT/PATH, with neither .. nor : in PATH")
    return HdfsPath(server, path)


def list_entries(folder: StoragePath, pattern: str) -> list[StoragePath]:
    """Return a folder's entries that match a shell pattern, sorted by name; none if the folder does not exist."""
    found: list[StoragePath] = [*folder.glob(pattern)]
    return sorted(found, key=lambda entry: entry.name)


def remove(path: StoragePath) -> None:
    """Delete a file, or a folder recursively, if it exists. Raises OSError."""
    if isinstance(path, HdfsPath):
        path.remove()
    elif path.is_dir() and not path.is_symlink():
        shutil.rmtree(path)
    else:
        path.unlink(missing_ok=True)


def copy_access(folder: StoragePath, inside: StoragePath) -> None:
    """Give a local file or folder the owners and permissions of a `folder` above it, as far as this user may.

    Workers often run as another user, whom the driver's umask would lock out of what the driver creates.
    """
    if not (isinstance(folder, Path) and isinstance(inside, Path)) or sys.platform == "win32":
        return
    status = folder.stat()
    for owner, group in ((-1, status.st_gid), (status.st_uid, -1)):  # only root may do the second
        with suppress(OSError):
            os.chown(inside, owner, group, follow_symlinks=False)
    with suppress(OSError):
        if not inside.is_symlink():
            inside.chmod(stat.S_IMODE(status.st_mode) if inside.is_dir() else status.st_mode & 0o666)


def arrow_source(file: StoragePath) -> Any:
    """Return a file in a form that PyArrow's readers accept. Raises OSError."""
    return file.reader() if isinstance(file, HdfsPath) else file.absolute()  # PyArrow takes a:b for a URI


@contextmanager
def atomic_write(target: StoragePath) -> Iterator[Path]:
    """Provide a local temporary path, which replaces `target` if the block ends without an error. Raises OSError."""
    if isinstance(target, HdfsPath):
        with temporary_folder() as folder:
            yield Path(folder, target.name)
            with Path(folder, target.name).open("rb") as written:
                target.write_from(written)
        return
    unfinished = target.absolute().with_name(f".{uuid.uuid4().hex}.unfinished")
    try:
        yield unfinished
        os.replace(unfinished, target)
    finally:
        with suppress(OSError):
            unfinished.unlink()


def require_own_files(folder: StoragePath, kinds: Mapping[str, Kind]) -> None:
    """Apply `require_outputs` to the files with these names in the folder of --out, if that is local and exists."""
    if isinstance(folder, Path) and folder.is_dir():
        require_outputs(Output("--out", folder / name, kind) for name, kind in kinds.items())


def require_own_tables(folder: StoragePath, names: Iterable[str], first_columns: Collection[str]) -> None:
    """Like `require_own_files`, for Parquet files. Ours begin with such a column, and come from Arrow alone."""
    from pyarrow import ArrowException, parquet

    def is_own(file: Path) -> bool:
        with suppress(OSError, ArrowException), parquet.ParquetFile(arrow_source(file)) as table:
            schema, writer = table.schema_arrow, table.metadata.created_by
            is_first_known = any(name in first_columns for name in schema.names[:1])
            return is_first_known and schema.pandas_metadata is None and "arrow" in writer
        return False

    if isinstance(folder, Path):
        tables = (name for name in names if (folder / name).is_file())
        require_own_files(folder, {name: NEW_FILE for name in tables if not is_own(folder / name)})


def write_table(table: Any, target: StoragePath, **options: Any) -> None:
    """Atomically write an Arrow table as Parquet, passing `options` to PyArrow. Raises OSError."""
    from pyarrow import parquet

    with atomic_write(target) as local, local.open("wb") as file:
        parquet.write_table(table, file, **options)


def write_text(target: StoragePath, text: str) -> None:
    """Atomically write a string in UTF-8. Raises EnvironmentProblem."""
    try:
        with atomic_write(target) as local:
            local.write_bytes(text.encode("utf-8"))
    except OSError as error:
        raise EnvironmentProblem(f"{target}: cannot be written: {error.strerror}") from None


def read_bytes(file: StoragePath, what: str, max_bytes: int) -> bytes:
    """Read a file of at most `max_bytes`; `what` names its type in errors. Raises EnvironmentProblem or OSError."""
    if isinstance(file, Path):
        return files.read_bytes(file, what, max_bytes)
    if not file.is_file():
        raise EnvironmentProblem(f"{file}: no such {what} file")
    if file.status().length > max_bytes:
        raise EnvironmentProblem(f"{file}: larger than {max_bytes:,} bytes, the limit for a {what}")
    return bytes(file.reader().read())
