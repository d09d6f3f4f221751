"""Writes the sends and deliveries of one node as lines of JSON.

`precede audit` reads the logs of all nodes, and checks that the deliveries were in causal order. With `--model` it also
reads the steps of the model, which are in a second file beside each log (`step_records`).
"""

import json
import os
import shutil
import time
from collections.abc import Callable, Iterator, Mapping
from contextlib import contextmanager, suppress
from itertools import count
from pathlib import Path
from typing import Any

import msgpack

from .codec import unpack
from .errors import SetupError, StorageError, log
from .events import Delivery, Sent
from .files import sync_file, sync_folder
from .step_records import STEPS_FORMAT, StepRecord, locate_steps

LogFields = Callable[[bytes], Mapping[str, Any]]
"""Returns further fields of a line from the payload, such as {"topic": "order", "key": 17}."""

RECORD_KEY, STEPS_KEY = "log", "steps"
"""The keys under which a node's storage has the inode and the length of its log, and of its file of steps."""
STEPS_ENDED_KEY = "steps ended"
"""Marks that steps were left out. The file of steps then takes no more, since a replay could not cross the gap."""
DEFAULT_STEP_BYTES = 4 << 20
EARLIER_FOLDER = ".earlier"

_STEPS_START = b'{"format": "%s"' % STEPS_FORMAT.encode()
_encode_json = json.JSONEncoder(default=str).encode


class EventLog:
    """The log of process `me`. All methods raise StorageError. Opening raises SetupError for another's file.

    A node with storage writes lines before it commits their events, and commits the length of the file with them. A
    restart cuts off what lies beyond that length, so the log has each event exactly once. `stored` is what the storage
    holds, by key. If that is nothing, the node is new, and begins a new file: an audit cannot tell two runs apart.
    No line is destroyed. What has to go is set aside in a hidden folder beside the log, which an audit skips.

    The file of steps ends when it has `max_step_bytes`. It is of use only with the whole log, so it is set aside if the
    log has been rotated. With `fsync`, the lines reach the disk before their commit does.
    """

    def __init__(
        self, path: str | os.PathLike[str], me: int, fields: LogFields | None, stored: Mapping[str, bytes] | None,
        max_step_bytes: float = DEFAULT_STEP_BYTES, fsync: bool = False,
    ) -> None:  # fmt: skip
        self._me, self._fields, self._max_step_bytes = me, fields, max_step_bytes
        path = Path(path)
        self._aside = _choose_folder_aside(path)
        self._events = _LineFile(path, RECORD_KEY, stored, fsync, b'{"process": "%d", "kind": "' % me, self._aside)
        self._steps: _LineFile | None = None
        # There is no place beside a log such as /dev/stdout.
        if _is_own_file(path) and not path.is_symlink() and os.access(path.parent, os.W_OK):
            try:
                self._open_steps(locate_steps(path), stored or {}, fsync)
            except SetupError, StorageError:
                self.close()
                raise

    def _open_steps(self, path: Path, stored: Mapping[str, bytes], fsync: bool) -> None:
        if self._events.has_lost_lines or not self._max_step_bytes:
            with _translate_errors(path):
                _set_aside(path, self._aside)
        elif not stored or (path.exists() and STEPS_ENDED_KEY not in stored):
            self._steps = _LineFile(path, STEPS_KEY, stored, fsync, _STEPS_START, self._aside)

    def write(self, history: list[Sent | Delivery], steps: list[StepRecord], epoch: int = 1) -> dict[str, bytes]:
        """Add a line for each event and each step, and return the records to commit, by key."""
        now = round(time.time(), 6)
        records = {RECORD_KEY: self._events.append([self._describe(event, now, epoch) for event in history])}
        if self._steps:
            records[STEPS_KEY] = self._steps.append(steps)
            if self._steps.length >= self._max_step_bytes:
                log.warning(
                    "process %d: the steps of its model have reached log_steps=%d bytes. The log goes on, but "
                    "`precede audit --model` can replay it only up to here", self._me, self._max_step_bytes,
                )  # fmt: skip
                self._steps.close()
                self._steps, records[STEPS_ENDED_KEY] = None, b"1"
        return records

    def _describe(self, event: Sent | Delivery, now: float, epoch: int) -> dict[str, Any]:
        line: dict[str, Any] = {
            "process": str(self._me),
            "kind": "send" if isinstance(event, Sent) else "deliver",
            "message": f"{event.sender}.{event.number}",
            "time": now,
        }
        if epoch > 1:  # no message waits for one of an earlier epoch, so each is audited by itself
            line["execution"] = f"epoch {epoch}"
        if isinstance(event, Sent):
            line["destinations"] = [str(process) for process in sorted(event.to)]
        if self._fields:
            line |= {name: value for name, value in self._fields(event.payload).items() if name not in line}
        return line

    def close(self) -> None:
        """Close the files."""
        for file in filter(None, (self._events, self._steps)):
            file.close()


class _LineFile:
    """A file of JSON lines that begins with `start`, and whose committed length is in `stored` under `key`."""

    def __init__(
        self, path: Path, key: str, stored: Mapping[str, bytes] | None, fsync: bool, start: bytes, aside: Path
    ) -> None:
        self._path = path
        with _translate_errors(path):
            path.parent.mkdir(parents=True, exist_ok=True)
            if _is_own_file(path):
                if not _continues_with(path, 0, start):
                    raise SetupError(f"{path} exists, and is no log of this process: give another log=, or move it")
                if not stored:
                    _set_aside(path, aside)
            self._file = open(path, "ab")  # noqa: SIM115
            status = os.fstat(self._file.fileno())
            self._inode, self.length = status.st_ino, status.st_size
            inode, committed = unpack(stored[key]) if stored and key in stored else (None, 0)
            self.has_lost_lines = self.length < committed
            has_uncommitted = inode == self._inode and committed < self.length and _is_own_file(path)
            if has_uncommitted and _continues_with(path, committed, start, b'{"step": '):
                _set_aside(path, aside, committed)
                self.length = committed
            self._syncs = fsync and path.is_file()
            if self._syncs:
                sync_folder(path.parent)

    def append(self, lines: list[dict[str, Any]]) -> bytes:
        """Write the lines, and return the record to commit."""
        if data := "".join([_encode_json(line) + "\n" for line in lines]).encode():
            with _translate_errors(self._path):
                self._file.write(data)
                self._file.flush()
                if self._syncs:
                    sync_file(self._file.fileno())
        self.length += len(data)
        record: bytes = msgpack.packb((self._inode, self.length), buf_size=64)
        return record

    def close(self) -> None:
        with suppress(OSError):  # `append` has reported it
            self._file.close()


def _is_own_file(path: Path) -> bool:
    """Return whether this is a regular file, other than one to which the program's output is redirected."""
    if not path.is_file():
        return False
    for descriptor in (1, 2):
        with suppress(OSError):
            if os.path.samestat(path.stat(), os.fstat(descriptor)):
                return False
    return True


def _continues_with(path: Path, offset: int, *starts: bytes) -> bool:
    """Return whether a file has one of `starts` at `offset`, or as much of it as a crash may have left."""
    with path.open("rb") as file:
        file.seek(offset)
        data = file.read(max(map(len, starts))).rstrip(b"\0")
    return any(start.startswith(data[: len(start)]) for start in starts)


def _choose_folder_aside(path: Path) -> Path:
    """Return the first of `.earlier/1`, `.earlier/2` and so on beside a log that has neither its lines nor steps."""
    path = Path(os.path.realpath(path))
    targets = (path.parent / EARLIER_FOLDER / str(number) / path.name for number in count(1))
    return next(target.parent for target in targets if not any(map(os.path.lexists, (target, locate_steps(target)))))


def _set_aside(path: Path, folder: Path, offset: int = 0) -> None:
    """Move the bytes of a file from `offset` on, if it has any, to a file of the same name in `folder`."""
    if not path.is_file() or path.stat().st_size <= offset:
        return
    path = path.resolve()
    folder.mkdir(parents=True, exist_ok=True)
    target = folder / path.name
    if offset:
        with path.open("r+b") as file, target.open("xb") as copy:
            shutil.copymode(path, target)
            file.seek(offset)
            shutil.copyfileobj(file, copy)
            file.truncate(offset)
    else:
        path.rename(target)
    log.warning("the lines that an earlier run has left in %s are now in %s", path, folder)


@contextmanager
def _translate_errors(path: Path) -> Iterator[None]:
    try:
        yield
    except OSError as error:
        raise StorageError(f"{path}: {error.strerror}") from error
