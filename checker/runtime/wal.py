"""Guards the write-ahead log (WAL) of a node's SQLite file: the file "...-wal", which has the latest transactions.

If the WAL is missing or damaged, SQLite silently goes back to an earlier transaction. A node would then have forgotten
messages that it has accepted. The formats of both files are in https://www.sqlite.org/fileformat2.html.

**A missing WAL.** Before a node writes any data to a new WAL, it puts the database's first page there, and then sets
the application ID to `NEEDS_WAL` in the main file alone. Whoever reads both files gets the page from the WAL, without
that mark. Any checkpoint, even by another program, completes the main file and overwrites the mark. The mark cannot be
set with SQL: a node killed between setting and clearing it would leave an intact store that looks incomplete.

**A short WAL.** After each write, a node puts a *header stamp* beside that mark, with the number of its writes. With
`fsync` it does so only once they are on the disk. A WAL with fewer writes has lost some.

**An unsynced WAL.** Without `fsync`, a power failure may undo the stamp too. So the first page in the WAL, which is
always synced, has the application ID `UNSYNCED` until the node has ended that WAL. Such a file is complete only if the
stamp shows that the same WAL file has been in the operating system's cache ever since, and that nobody has changed it.
So it is after `kill -9`, but not after a restart of the machine, nor in a copy.

**A damaged WAL** has complete transactions after a frame with a wrong checksum.

**A foreign WAL** is left over when a backup replaces the main file, and SQLite would mix the two. So a backup is not in
WAL mode until a node opens it.
"""

import errno
import os
import sqlite3
import struct
from contextlib import suppress
from io import FileIO
from pathlib import Path
from zlib import crc32

from .files import identify_boot, release_lock, sync_file, sync_folder, take_over_lock

APPLICATION_ID = int.from_bytes(b"prc2")
"""Marks an SQLite file as that of a node. The version of the records is in the record `node`."""
NEEDS_WAL = int.from_bytes(b"prcw")
UNSYNCED = int.from_bytes(b"prcu")
CHECKPOINT_BYTES = 4 << 20
"""The size of the WAL at which it is merged into the main file. Each such checkpoint waits for the disk."""

_locked_files: set[tuple[int, int]] = set()
"""The device and inode of the files that the nodes of this process use."""
_WRITE_VERSION_OFFSET, _ROLLBACK_JOURNAL_VERSION = 18, b"\x01"
_APPLICATION_ID_OFFSET, _STAMP_OFFSET, _STAMP_TIME_OFFSET = 68, 72, 84
_STAMP = struct.Struct(">QIQ")
"""In the 20 bytes that SQLite reserves: the number of writes, a checksum of the machine's boot and the WAL's inode, and
the WAL's `st_ctime_ns`. The time is 0 during a write, and the last two are 0 with `fsync`."""
_HEADER = struct.Struct(">8I")
"""Of a WAL: magic number, version, page size, checkpoint number, two salts, and a checksum of two words."""
_FRAME_HEADER = struct.Struct(">6I")
"""Before each page of a WAL: its number, the database's size if it ends a commit, two salts, and the checksum."""
_CHECKSUM_BYTES, _CHECKED_FRAME_HEADER_BYTES = 8, 8
_PAGE_SIZES = [1 << exponent for exponent in range(9, 17)]


def locate_wal(path: Path) -> Path:
    """Return the path of the WAL of a database."""
    return Path(f"{path}-wal")


def has_foreign_wal(path: Path) -> bool:
    """Return whether a database that is not in WAL mode has a WAL beside it. Raises OSError."""
    wal = locate_wal(path)
    if not wal.exists() or not wal.stat().st_size or _identify(path) in _locked_files:  # reading would end that lock
        return False
    with path.open("rb") as file:
        file.seek(_WRITE_VERSION_OFFSET)
        return file.read(1) == _ROLLBACK_JOURNAL_VERSION


def _identify(path: Path) -> tuple[int, int]:
    status = path.stat()
    return status.st_dev, status.st_ino


def _identify_cached(wal: os.stat_result) -> int:
    return crc32(b"%d %s" % (wal.st_ino, identify_boot()))


class Checkpointer:
    """Makes all checkpoints of a database that this process has locked. Methods raise OSError or sqlite3.Error."""

    def __init__(self, database: sqlite3.Connection, path: Path, fsync: bool) -> None:
        self._database, self._path, self._wal, self._fsync = database, path, locate_wal(path), fsync
        self._is_marked = False
        database.execute("PRAGMA synchronous = NORMAL")  # `sync` does the rest, and may run in another thread
        database.execute("PRAGMA wal_autocheckpoint = 0")
        database.execute(f"PRAGMA journal_size_limit = {CHECKPOINT_BYTES}")  # so only a full WAL is any larger
        self._main_file, self._wal_file = FileIO(path, "r+"), FileIO(self._wal, "r+")
        take_over_lock(self._main_file.fileno())
        sync_folder(path.parent)
        self._cache_checksum = 0 if fsync else _identify_cached(os.fstat(self._wal_file.fileno()))
        self._identity = _identify(path)
        _locked_files.add(self._identity)

    def may_lack_writes(self, writes: int, wal: os.stat_result | None) -> bool:
        """Return whether more than `writes` may have been made. `wal` is the WAL's status before SQLite opened it."""
        self._main_file.seek(_STAMP_OFFSET)
        stamped_writes, cache_checksum, changed_ns = _STAMP.unpack(self._main_file.read(_STAMP.size))
        is_untouched = wal and cache_checksum == _identify_cached(wal) and changed_ns in (0, wal.st_ctime_ns)
        return writes < stamped_writes or (read_application_id(self._database) == UNSYNCED and not is_untouched)

    def record_doubt(self) -> None:
        """Make `may_lack_writes` true at every start, until the next write."""
        self._set_application_id(UNSYNCED)
        self.sync()
        self._write_header(_STAMP_OFFSET, bytes(_STAMP.size))

    def record_complete(self) -> None:
        """Say that no write will follow in this WAL. Whoever finds this page also finds all before it."""
        if read_application_id(self._database) == UNSYNCED:
            self._write_header(_STAMP_TIME_OFFSET, bytes(8))  # this is a write too, which a kill may interrupt
            self._set_application_id(APPLICATION_ID)

    def prepare_write(self, writes: int) -> None:
        """Start a new WAL if this is the first write, or the WAL is full. No transaction may be open."""
        if _identify(self._path) != self._identity:  # a restart would not find what is written from now on
            raise OSError(errno.ENOENT, "it was replaced while the node was running")
        if self._is_marked and self._wal.stat().st_size <= CHECKPOINT_BYTES:
            return
        self._is_marked = False
        self.record_complete()
        self._database.execute("PRAGMA wal_checkpoint(RESTART)").fetchall()
        self.stamp(writes, is_writing=True)
        self._set_application_id(APPLICATION_ID if self._fsync else UNSYNCED)
        self.sync()  # the page that hides the mark must reach the disk before the mark
        self._write_header(_APPLICATION_ID_OFFSET, NEEDS_WAL.to_bytes(4))
        self._is_marked = True

    def stamp(self, writes: int, is_writing: bool = False) -> None:
        """Write the header stamp. Without `fsync`, do so before and after each write."""
        changed_ns = 0 if is_writing or self._fsync else os.fstat(self._wal_file.fileno()).st_ctime_ns
        self._write_header(_STAMP_OFFSET, _STAMP.pack(writes, self._cache_checksum, changed_ns))

    def sync(self) -> None:
        """Wait until all commits so far are on the disk. Any thread may call this."""
        sync_file(self._wal_file.fileno())

    def _set_application_id(self, application_id: int) -> None:
        self._database.execute(f"PRAGMA application_id = {application_id}")

    def _write_header(self, offset: int, data: bytes) -> None:
        self._main_file.seek(offset)
        self._main_file.write(data)

    def close(self) -> None:
        """Close the database, which merges the WAL into the main file, and release the lock."""
        if self._main_file.closed:
            return
        if self._is_marked:
            with suppress(sqlite3.Error):  # the next start then waits for the peers
                self._database.rollback()
                self.record_complete()
        self._wal_file.close()  # Windows cannot delete an open file
        self._database.close()
        release_lock(self._main_file.fileno())
        self._main_file.close()  # last, since closing any descriptor of a file releases the process's locks on it
        _locked_files.discard(self._identity)

    def abandon(self) -> None:
        """In a forked child: give up its share in the lock, which then ends with the parent."""
        self._main_file.close()
        self._wal_file.close()


def read_application_id(database: sqlite3.Connection) -> int:
    """Return the application ID of a database, as its WAL has it."""
    return int(database.execute("PRAGMA application_id").fetchone()[0])


def is_damaged(wal: Path) -> bool:
    """Return whether SQLite would drop more than the last transaction, which a crash may have left incomplete."""
    try:
        data = memoryview(wal.read_bytes())
    except FileNotFoundError:
        return False
    if len(data) < _HEADER.size:
        return False
    magic, _, page_size, _, salt_1, salt_2, *stored_checksum = _HEADER.unpack_from(data)
    byte_order = ">" if magic & 1 else "<"
    if page_size not in _PAGE_SIZES:  # SQLite ignores this file, so `NEEDS_WAL` shows if it had any data
        return False
    checksum = _extend_checksum((0, 0), data[: _HEADER.size - _CHECKSUM_BYTES], byte_order)
    is_valid = checksum == tuple(stored_checksum)
    dropped_commits = 0
    frame_size = _FRAME_HEADER.size + page_size
    for start in range(_HEADER.size, len(data) - frame_size + 1, frame_size):
        frame = data[start : start + frame_size]
        _, size_after_commit, frame_salt_1, frame_salt_2, *stored_checksum = _FRAME_HEADER.unpack_from(frame)
        salts_match = frame_salt_1 == salt_1, frame_salt_2 == salt_2
        if is_valid:
            checksum = _extend_checksum(checksum, frame[:_CHECKED_FRAME_HEADER_BYTES], byte_order)
            checksum = _extend_checksum(checksum, frame[_FRAME_HEADER.size :], byte_order)
            is_valid = all(salts_match) and checksum == tuple(stored_checksum)
        # Frames from before the last checkpoint differ in both salts. If only one differs, that is the damage.
        if not is_valid and size_after_commit and any(salts_match):
            dropped_commits += 1
    return dropped_commits > 1


def _extend_checksum(checksum: tuple[int, int], data: memoryview, byte_order: str) -> tuple[int, int]:
    first, second = checksum
    for even, odd in struct.iter_unpack(f"{byte_order}II", data):
        first = (first + even + second) & 0xFFFFFFFF
        second = (second + odd + first) & 0xFFFFFFFF
    return first, second
