"""What the operating system knows of this process and of files. It stands in for a record of the caller's past."""

import os
import struct
import sys
import time
from collections.abc import Mapping
from contextlib import suppress
from functools import cache
from pathlib import Path
from typing import NamedTuple

CLOCK_TICK = 0.02
"""The precision of the start time of a process, in seconds."""
MAX_WRITING_SECONDS = 0.1
AT_FDCWD, STATX_BTIME = -100, 0x800


class Moment(NamedTuple):
    """A time, in seconds since the epoch, with the environment variables and the working folder of that time."""

    time: float
    environment: Mapping[str, str]
    folder: str
    inputs: Mapping[object, object] = {}
    """The change times of some files, and the fingerprints of some variables."""

    def has_changed(self, file: Path) -> bool:
        """Return whether a file was changed after this moment. The clock of files is coarser than `time`."""
        changed = read_change_time(file)
        return changed != self.inputs[file] if file in self.inputs else changed > self.time


def take_moment() -> Moment:
    """Return the present moment."""
    return Moment(time.time(), dict(os.environ), _find_folder())


def _find_folder() -> str:
    with suppress(OSError):  # it was removed
        return os.getcwd()
    return ""


@cache
def find_start() -> Moment:
    """Return the moment at which Python started, which in a forked process is the start of its parent."""
    with suppress(Exception):  # a browser has no psutil
        import psutil

        process = psutil.Process()
        with suppress(psutil.Error):
            while (parent := process.parent()) and parent.cmdline() == process.cmdline():
                process = parent
        started = process.create_time()
        if sys.platform == "linux":  # there psutil counts from a boot time in whole seconds
            started += time.time() - time.clock_gettime(time.CLOCK_BOOTTIME) - psutil.boot_time()
        environment = process.environ()
        return Moment(started + CLOCK_TICK, environment, os.path.realpath(environment.get("PWD", os.sep)))
    return take_moment()._replace(time=0)


def read_change_time(file: Path) -> float:
    """Return when a file was last changed, even if its time of modification was set back; 0 if it is missing."""
    with suppress(OSError):
        status = file.stat()
        return max(status.st_ctime, status.st_mtime) if sys.platform == "win32" else status.st_ctime
    return 0


def is_read(file: Path) -> bool:
    """Return whether a file may have been read since its last change. Ask before precede itself reads it."""
    with suppress(OSError):
        seconds = file.stat().st_atime - read_change_time(file)
        return seconds > 0 or (seconds == 0 and not is_new(file))  # creating a file sets both times
    return False


def is_new(file: Path) -> bool:
    """Return whether a file has not been changed since it was created. An editor that replaces it creates it too."""
    return read_change_time(file) - _read_birth_time(file) < MAX_WRITING_SECONDS


def is_generated(file: Path) -> bool:
    """Return whether a file is new, in a folder that was made since Python started, as by a test."""
    return is_new(file) and _read_birth_time(file.parent) > find_start().time


def _read_birth_time(file: Path) -> float:
    """Return when a file was created; 0 if that is not known. On Linux, only the C library's `statx` tells."""
    if sys.platform != "linux":
        return float(getattr(file.stat(), "st_birthtime", 0))
    with suppress(ImportError, AttributeError, OSError):
        import ctypes

        record = ctypes.create_string_buffer(256)
        if ctypes.CDLL(None).statx(AT_FDCWD, os.fsencode(file), 0, STATX_BTIME, record) == 0:
            mask, seconds, nanoseconds = struct.unpack_from("I76xqI", record)
            return float(seconds + nanoseconds / 1e9) if mask & STATX_BTIME else 0
    return 0
