"""What a node needs of the file system beyond SQLite: a lasting lock, syncing, and temporary files."""

import os
import re
import struct
import sys
import tempfile
import time
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from pathlib import Path

with suppress(ImportError):  # Windows lacks it
    import fcntl

SQLITE_SUFFIXES = ("-wal", "-shm", "-journal")
_LOCK_START, _LOCK_BYTES = 1 << 30, 512
"""The bytes on which SQLite sets its locks: https://www.sqlite.org/fileformat2.html#the_lock_byte_page."""


def take_over_lock(descriptor: int) -> None:
    """Replace SQLite's exclusive lock on a file by one that lasts until `release_lock`. Raises OSError.

    A POSIX lock ends when the process closes any descriptor of the file, as after reading it for a checksum. Linux also
    has locks that belong to one open file (OFD). Both kinds exclude each other, so the exchange uses shared locks.
    """
    if sys.platform == "linux":
        _set_lock(descriptor, fcntl.F_SETLK, fcntl.F_RDLCK)
        try:
            _set_lock(descriptor, fcntl.F_OFD_SETLK, fcntl.F_RDLCK)
        except OSError:  # this kernel or file system has only POSIX locks
            _set_lock(descriptor, fcntl.F_SETLK, fcntl.F_WRLCK)
        else:
            _set_lock(descriptor, fcntl.F_SETLK, fcntl.F_UNLCK)
            _set_lock(descriptor, fcntl.F_OFD_SETLK, fcntl.F_WRLCK)


def release_lock(descriptor: int) -> None:
    """End the lock of `take_over_lock`, even if a forked child still has the descriptor."""
    if sys.platform == "linux":
        with suppress(OSError):
            _set_lock(descriptor, fcntl.F_OFD_SETLK, fcntl.F_UNLCK)


def _set_lock(descriptor: int, command: int, kind: int) -> None:
    flock = struct.pack("hhqqi0q", kind, os.SEEK_SET, _LOCK_START, _LOCK_BYTES, 0)  # `struct flock` of fcntl(2)
    fcntl.fcntl(descriptor, command, flock)


def sync_file(descriptor: int) -> None:
    """Wait until the contents of a file are on the disk. Raises OSError."""
    if sys.platform == "darwin":  # its fsync leaves the data in the drive's cache
        with suppress(OSError):
            fcntl.fcntl(descriptor, fcntl.F_FULLFSYNC)
            return
    if sys.platform == "linux":
        os.fdatasync(descriptor)
    else:
        os.fsync(descriptor)


def sync_folder(folder: Path) -> None:
    """Wait until the names in a folder are on the disk, if the system can do that."""
    with suppress(OSError):
        descriptor = os.open(folder, os.O_RDONLY)
        try:
            sync_file(descriptor)
        finally:
            os.close(descriptor)


def identify_boot() -> bytes:
    """Return a value that changes when the machine restarts. Except on Linux, so it may if it sleeps."""
    with suppress(OSError):
        return Path("/proc/sys/kernel/random/boot_id").read_bytes()
    return b"%d" % ((time.time() - time.monotonic()) // 10)  # the time of the boot, without the jitter of the clocks


@contextmanager
def create_temporary(path: Path, owner: int = 0) -> Iterator[Path]:
    """Yield an empty file that the block moves to `path`. Only this user can read it, since it will hold payloads.

    `owner` is a number of 32 bits, by which `remove_temporaries` finds the file if the process is killed.
    """
    descriptor, name = tempfile.mkstemp(dir=path.parent, prefix=f".{path.name}.{owner:08x}.", suffix=".tmp")
    os.close(descriptor)
    try:
        yield Path(name)
    finally:
        for suffix in ("", *SQLITE_SUFFIXES):
            Path(name + suffix).unlink(missing_ok=True)
    sync_folder(path.parent)


def remove_temporaries(path: Path, owner: int) -> None:
    """Remove the temporary files beside `path` that were to become that file, or that are of this `owner`."""
    # A name is ".TARGET.OWNER.RANDOM.tmp", in which the owner may be missing. SQLite may append a suffix.
    for_this_path = rf"{re.escape(path.name)}(\.[0-9a-f]{{8}})?"
    of_this_owner = rf".+\.{owner:08x}"
    pattern = re.compile(rf"\.({for_this_path}|{of_this_owner})\.\w{{8}}\.tmp({'|'.join(SQLITE_SUFFIXES)})?")
    with suppress(OSError):
        for name in filter(pattern.fullmatch, os.listdir(path.parent)):
            path.with_name(name).unlink(missing_ok=True)
