"""Read-only files in an object store or on HDFS, with the methods of `pathlib.Path` that the log readers use.

A file is read in ranges, so nothing is copied and no lock is needed. Every failed operation raises OSError.
"""

import errno
import io
import os
import re
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import dataclass, field
from functools import cache
from pathlib import Path, PurePosixPath
from typing import Any, Literal, NamedTuple
from urllib.parse import urlencode, urlsplit

from precede.checker.support.errors import EnvironmentProblem, UsageError
from .hdfs import HdfsPath
from .storage import URI, parse_storage_path

ARROW_SCHEMES = {"s3": "s3", "s3a": "s3", "s3n": "s3", "gs": "gs", "gcs": "gs", "abfs": "abfs", "abfss": "abfss"}
"""For each scheme of an object store, the one under which `pyarrow.fs` knows it."""
BUCKET = re.compile(r"[\w.-]+")
AZURE_CONTAINER = re.compile(r"[\w.-]+@[\w.-]+")
BUFFER_BYTES = 2**16
"""The least that one request fetches."""


class FileStatus(NamedTuple):
    """The size of a file in bytes, and the time of its last change in nanoseconds, named as in `os.stat`."""

    st_size: int
    st_mtime_ns: int


@dataclass(frozen=True, order=True)
class RemoteFile:
    """A file at `scheme://server/path`. `status` is from when it was listed. It can be pickled and sent to workers."""

    scheme: str
    server: str
    path: PurePosixPath
    status: FileStatus = field(compare=False)

    def __str__(self) -> str:
        return f"{self.scheme}://{self.server}{self.path}"

    @property
    def name(self) -> str:
        """The last part of the path."""
        return self.path.name

    def absolute(self) -> RemoteFile:
        """Return the file itself, whose path is always absolute."""
        return self

    def is_file(self) -> bool:
        """Return True: only files are listed."""
        return True

    def stat(self) -> FileStatus:
        """Return the size and the time of the last change."""
        return self.status

    def open(self, mode: Literal["rb"] = "rb") -> io.BufferedReader:
        """Open the file for reading bytes."""
        with _one_line_errors(str(self)):
            if self.scheme == "hdfs":
                source = HdfsPath(self.server, self.path).reader()
            else:
                store, root = _connect(self.scheme, self.server)
                source = store.open_input_file(f"{root}{self.path}")
        return io.BufferedReader(_RangeReader(source, self), BUFFER_BYTES)


type LogPath = Path | RemoteFile


class RemoteFolder(NamedTuple):
    """A folder at a URL, with all files in it and below it that are not empty."""

    url: str
    files: tuple[RemoteFile, ...]

    def __str__(self) -> str:
        return self.url


def to_pure_path(path: LogPath) -> Path | PurePosixPath:
    """Return a path without its scheme and server, to take its name apart."""
    return path.path if isinstance(path, RemoteFile) else path


def locate(text: str) -> LogPath | RemoteFolder:
    """Return the local path, remote file or remote folder that a text names. Raises UsageError, EnvironmentProblem."""
    uri = URI.fullmatch(text)
    if uri is None or uri["scheme"].lower() in ("file", "hdfs"):
        location = parse_storage_path(text, "LOG")
        if isinstance(location, Path):
            return location
        scheme, server, path = "hdfs", location.server, location.path
    else:
        scheme, server, path = uri["scheme"].lower(), uri["server"] or "", PurePosixPath("/", uri["path"].lstrip("/"))
        _require_bucket(scheme, server)
    url = f"{scheme}://{server}{path}"
    try:
        with _one_line_errors(url):
            files = sorted(
                _list_hdfs(HdfsPath(server, path)) if scheme == "hdfs" else _list_bucket(scheme, server, path)
            )
    except FileNotFoundError:
        hint = "; name a folder in place of a pattern" if "*" in text else ""
        raise EnvironmentProblem(f"{url}: no such log{hint}") from None
    except OSError as error:
        raise EnvironmentProblem(f"{url}: cannot be read: {error.strerror}") from None
    if [file.path for file in files] == [path]:
        return files[0]
    return RemoteFolder(url, tuple(file for file in files if file.status.st_size))


def _require_bucket(scheme: str, server: str) -> None:
    """Raise UsageError unless these name a bucket. The message does not repeat the server, which may hold a secret."""
    if scheme not in ARROW_SCHEMES:
        raise UsageError(f"LOG {scheme}://...: name a path, or a URL with s3:, s3a:, gs:, abfs:, abfss: or hdfs:")
    is_azure = scheme.startswith("abfs")
    if not (AZURE_CONTAINER if is_azure else BUCKET).fullmatch(server):
        form = "CONTAINER@ACCOUNT.dfs.core.windows.net" if is_azure else "BUCKET"
        raise UsageError(f"LOG: write {scheme}://{form}/PATH, and give any credentials in the environment")


def _list_bucket(scheme: str, server: str, path: PurePosixPath) -> Iterator[RemoteFile]:
    """Yield the object at `path`, or else those below it."""
    from pyarrow import fs

    store, root = _connect(scheme, server)
    top = store.get_file_info(f"{root}{path}".rstrip("/"))
    if top.type == fs.FileType.NotFound:
        raise FileNotFoundError
    entries = [top] if top.is_file else store.get_file_info(fs.FileSelector(top.path, recursive=True))
    for entry in (entry for entry in entries if entry.is_file):
        status = FileStatus(entry.size, entry.mtime_ns or 0)
        yield RemoteFile(scheme, server, PurePosixPath(entry.path.removeprefix(root)), status)


def _list_hdfs(location: HdfsPath) -> Iterator[RemoteFile]:
    """Yield the file at `location`, or else those below it."""
    status = location.status()
    if status is None:
        raise FileNotFoundError
    if status.isdir:
        for entry in location.iterdir():
            yield from _list_hdfs(entry)
    else:
        yield RemoteFile(
            "hdfs", location.server, location.path, FileStatus(status.length, status.modification_time * 10**6)
        )


def _connect(scheme: str, server: str) -> tuple[Any, str]:
    """Return Arrow's file system for a bucket, and the bucket's path in it."""
    options = _read_s3_options() if ARROW_SCHEMES[scheme] == "s3" else {}
    uri = f"{ARROW_SCHEMES[scheme]}://{server}/{'?' if options else ''}{urlencode(options)}"
    return _open_store(uri, os.getpid())


def _read_s3_options() -> dict[str, str]:
    """Return the region and endpoint in AWS's usual variables. Without either, Arrow asks AWS for the region."""
    options = {}
    if region := os.environ.get("AWS_REGION") or os.environ.get("AWS_DEFAULT_REGION"):
        options["region"] = region
    if endpoint := os.environ.get("AWS_ENDPOINT_URL_S3") or os.environ.get("AWS_ENDPOINT_URL"):
        parts = urlsplit(endpoint if "//" in endpoint else f"https://{endpoint}")
        options |= {"endpoint_override": parts.netloc + parts.path.rstrip("/"), "scheme": parts.scheme}
    return options


@cache
def _open_store(uri: str, process: int) -> tuple[Any, str]:
    """Return the file system of a URI, and the path in it. A forked `process` must not share its connections."""
    from pyarrow import fs

    store, root = fs.FileSystem.from_uri(uri)
    return store, root.rstrip("/")


@contextmanager
def _one_line_errors(url: str) -> Iterator[None]:
    """Convert the errors of Arrow and of the stores' clients to OSError with a `strerror` of one line."""
    import pyarrow as pa

    try:
        yield
    except FileNotFoundError:
        raise OSError(errno.ENOENT, "No such file or directory", url) from None
    except (OSError, pa.ArrowException) as error:
        message = " ".join((getattr(error, "strerror", None) or str(error)).split())
        raise OSError(errno.EIO, message[:300], url) from None


class _RangeReader(io.RawIOBase):
    """Reads a file of Arrow or of the HDFS client, up to the size with which it was listed."""

    def __init__(self, source: Any, file: RemoteFile) -> None:
        self.source, self.file, self.position = source, file, 0

    def readable(self) -> bool:
        return True

    def seekable(self) -> bool:
        return True

    def seek(self, offset: int, whence: int = io.SEEK_SET) -> int:
        origins = {io.SEEK_SET: 0, io.SEEK_CUR: self.position, io.SEEK_END: self.file.status.st_size}
        self.position = max(0, origins[whence] + offset)
        return self.position

    def readinto(self, buffer: Any) -> int:
        wanted = min(len(buffer), self.file.status.st_size - self.position)
        if wanted <= 0:
            return 0
        with _one_line_errors(str(self.file)):
            self.source.seek(self.position)
            data = self.source.read(wanted)
        if not data:
            raise OSError(errno.EIO, "the file became shorter while it was read", str(self.file))
        buffer[: len(data)] = data
        self.position += len(data)
        return len(data)
