"""Paths on HDFS, with the methods of `pathlib.Path` that the jobs use. Every failed file operation raises OSError."""

import errno
import re
import uuid
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from dataclasses import dataclass, replace
from fnmatch import fnmatchcase
from functools import cache
from pathlib import PurePosixPath
from typing import Any

from precede.checker.support.errors import EnvironmentProblem
from .timeouts import call_with_timeout

CONNECT_TIMEOUT = 20.0
"""Seconds to wait for a name node's first reply. The client itself would retry for minutes."""
COPY_CHUNK_BYTES = 8 * 2**20
"""The number of bytes to copy at a time."""


@cache
def get_client(server: str) -> Any:
    """Return the client for HOST:PORT, a name service, or "" (the default file system). Raises EnvironmentProblem."""
    try:
        from hdfs_native import Client  # pyright: ignore[reportMissingImports]
    except ImportError:
        raise EnvironmentProblem("hdfs: needs `pip install hdfs-native`, for this command and on all workers") from None

    def connect() -> Any:
        client = Client(f"hdfs://{server}" if server else None)
        client.get_file_info("/")
        return client

    try:
        return call_with_timeout(connect, CONNECT_TIMEOUT)
    except TimeoutError:
        why = f"no name node answered within {CONNECT_TIMEOUT:g} s"
    except Exception as error:
        why, _, _ = str(error).partition("\n")
    raise EnvironmentProblem(f"hdfs://{server}: {why}; check HOST:PORT, or the settings in HADOOP_CONF_DIR")


@dataclass(frozen=True, order=True)
class HdfsPath:
    """An absolute `path` on the file system of `server` (see `get_client`). It can be pickled and sent to workers."""

    server: str
    path: PurePosixPath

    def __str__(self) -> str:
        return f"hdfs://{self.server}{self.path}"

    def __truediv__(self, name: str) -> HdfsPath:
        return replace(self, path=self.path / name)

    @property
    def name(self) -> str:
        """The last part of the path."""
        return self.path.name

    @property
    def stem(self) -> str:
        """The name without its suffix."""
        return self.path.stem

    @property
    def parent(self) -> HdfsPath:
        """The parent folder."""
        return replace(self, path=self.path.parent)

    def absolute(self) -> HdfsPath:
        """Return the path itself, which is always absolute."""
        return self

    @contextmanager
    def _client(self) -> Iterator[Any]:
        """Provide the client, and convert its errors to OSError without the server's stack trace."""
        try:
            yield get_client(self.server)
        except FileNotFoundError:
            raise OSError(errno.ENOENT, "No such file or directory", str(self)) from None
        except (OSError, RuntimeError) as error:
            number = errno.EEXIST if isinstance(error, FileExistsError) else errno.EIO
            message = re.sub(r'^RPCError\("[\w.]+", "', "", str(error)).replace("\\n", "\n").replace('\\"', '"')
            raise OSError(number, message.partition("\n")[0][:300], str(self)) from None

    def status(self) -> Any:
        """Return an object with `isdir`, `length` (bytes) and `modification_time` (ms); None if the path is missing."""
        with suppress(FileNotFoundError), self._client() as client:
            return client.get_file_info(str(self.path))
        return None

    def exists(self) -> bool:
        """Return whether this file or folder exists."""
        return self.status() is not None

    def is_dir(self) -> bool:
        """Return whether this is a folder."""
        return bool((status := self.status()) and status.isdir)

    def is_file(self) -> bool:
        """Return whether this is a file."""
        return bool((status := self.status()) and not status.isdir)

    def iterdir(self) -> list[HdfsPath]:
        """Return the entries of this folder."""
        with self._client() as client:
            return [self / PurePosixPath(status.path).name for status in client.list_status(str(self.path))]

    def glob(self, pattern: str) -> list[HdfsPath]:
        """Return the entries whose names match `pattern`; none if this is not a folder."""
        if not self.is_dir():
            return []
        return [entry for entry in self.iterdir() if fnmatchcase(entry.name, pattern)]

    def mkdir(self, parents: bool = False, exist_ok: bool = True) -> None:
        """Create this folder. HDFS never reports an error if it already exists."""
        with self._client() as client:
            client.mkdirs(str(self.path), 0o755, parents)

    def replace(self, target: Any) -> None:
        """Rename this file or folder atomically."""
        with self._client() as client:
            client.rename(str(self.path), str(target.path), True)

    def remove(self) -> None:
        """Delete this file, or this folder recursively, if it exists."""
        with self._client() as client:
            client.delete(str(self.path), True)

    def reader(self) -> Any:
        """Open the file for reading bytes."""
        with self._client() as client:
            return client.read(str(self.path))

    def write_from(self, source: Any) -> None:
        """Atomically write the bytes of the open file `source` to this path. The folder must exist."""
        unfinished = self.parent / f".{uuid.uuid4().hex}.unfinished"
        try:
            with self._client() as client:
                from hdfs_native import WriteOptions  # pyright: ignore[reportMissingImports]

                with client.create(str(unfinished.path), WriteOptions(create_parent=False)) as file:
                    while piece := source.read(COPY_CHUNK_BYTES):
                        file.write(piece)
            unfinished.replace(self)
        except BaseException:
            with suppress(OSError):
                unfinished.remove()
            raise

    def acquire_lease(self) -> Any:
        """Open the file for writing, as a lock: HDFS allows one writer at a time. Raises BlockingIOError if it is held.

        The lease of a dead process expires after a minute.
        """
        exists = self.exists()
        try:
            with self._client() as client:
                return (client.append if exists else client.create)(str(self.path))
        except FileExistsError:
            raise BlockingIOError from None
