"""Where the jobs keep their files: a place is a path on this machine, or one on HDFS."""

from __future__ import annotations

import os
import re
import shutil
import tempfile
import uuid
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from pathlib import Path, PurePosixPath
from typing import Any, TypeAlias

from .. import files
from ..errors import EnvironmentProblem, UsageError
from .hdfs import HdfsPath

Place: TypeAlias = Path | HdfsPath

URI = re.compile(r"(?P<scheme>[A-Za-z][A-Za-z0-9+.-]+):(?=/)(?://(?P<server>[^/]*))?(?P<path>.*)", re.DOTALL)
SERVER = re.compile(r"([\w.-]+(:\d{1,5})?)?")
SHARED = "every worker needs to see this folder, on a file system that all share, and must be allowed to write there"


def place_of(text: str, what: str) -> Place:
    """The place that a path, a file: URI or an hdfs: URI names. Raises UsageError, naming `what`, for other URIs."""
    uri = URI.fullmatch(text)
    if uri is None:
        return Path(text)
    scheme, server, path = uri["scheme"].lower(), uri["server"] or "", PurePosixPath("/", uri["path"].lstrip("/"))
    if scheme == "file":
        return Path("/", "" if server == "localhost" else server, *path.parts[1:])
    if scheme != "hdfs":
        raise UsageError(
            f"{what} {text}: name a local or mounted path, or an hdfs: URI; precede needs locks and atomic renames, "
            "which object stores lack"
        )
    if not SERVER.fullmatch(server) or ".." in path.parts or ":" in str(path):
        raise UsageError(f"{what} {text}: write hdfs://HOST:PORT/PATH, with neither .. nor : in PATH")
    return HdfsPath(server, path)


def entries(folder: Place, pattern: str) -> list[Place]:
    """The entries of a folder whose names match a shell pattern, sorted by name; none if there is no such folder."""
    found: list[Place] = [*folder.glob(pattern)]
    return sorted(found, key=lambda entry: entry.name)


def remove(place: Place) -> None:
    """Delete a file, or a folder with all that is in it, if it exists. Raises OSError."""
    if isinstance(place, HdfsPath):
        place.remove()
    elif place.is_dir() and not place.is_symlink():
        shutil.rmtree(place)
    else:
        place.unlink(missing_ok=True)


def move(source: Place, target: Any) -> None:
    """Rename a file or folder atomically, to a place on the same file system. Raises OSError."""
    source.replace(target)


def source_of(file: Place) -> Any:
    """A file in a form that the readers of PyArrow take. Raises OSError."""
    return file.reader() if isinstance(file, HdfsPath) else file.absolute()  # PyArrow takes a:b for a URI


@contextmanager
def whole_file(target: Place) -> Iterator[Path]:
    """A local file to write, which becomes `target` when the block ends without an error. Raises OSError."""
    if isinstance(target, HdfsPath):
        with tempfile.TemporaryDirectory(prefix="precede-") as folder:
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


def write_table(table: Any, target: Place, **options: Any) -> None:
    """Write an Arrow table as Parquet, whole or not at all, with the `options` of PyArrow. Raises OSError."""
    from pyarrow import parquet

    with whole_file(target) as local, local.open("wb") as file:
        parquet.write_table(table, file, **options)


def write_text(target: Place, text: str) -> None:
    """Write a text in UTF-8, whole or not at all. Raises EnvironmentProblem."""
    try:
        with whole_file(target) as local:
            local.write_bytes(text.encode("utf-8"))
    except OSError as error:
        raise EnvironmentProblem(f"{target}: cannot be written: {error.strerror}") from None


def read_bytes(file: Place, what: str, largest: int) -> bytes:
    """The content of a file of at most `largest` bytes that should be a `what`. Raises EnvironmentProblem, OSError."""
    if isinstance(file, Path):
        return files.read_bytes(file, what, largest)
    if not file.is_file():
        raise EnvironmentProblem(f"{file}: no such {what} file")
    if file.status().length > largest:
        raise EnvironmentProblem(f"{file}: larger than {largest:,} bytes, the limit for a {what}")
    return bytes(file.reader().read())
