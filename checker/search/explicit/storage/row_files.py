"""Temporary files of state vectors, for a search that keeps only their fingerprints in memory."""

import tempfile
import threading
from typing import NamedTuple

import numpy as np

from precede.checker.support.errors import EnvironmentProblem
from .tables import Array

INT32_BYTES = 4


class FileSegment(NamedTuple):
    """Consecutive rows of equal width: the number of the first, its byte offset in the file, and the width."""

    first: int
    offset: int
    width: int


class RowFile:
    """An append-only temporary file of int32 rows, deleted with this object. Later rows may be wider."""

    def __init__(self) -> None:
        try:
            self._file = tempfile.TemporaryFile()  # noqa: SIM115 - it lives as long as the search
        except OSError as error:
            raise _disk_error(error) from None
        self._lock = threading.Lock()
        self._segments: list[FileSegment] = []
        self._bytes = 0
        self.size = 0

    def append(self, rows: Array) -> None:
        """Append rows of shape (count, width). Raises EnvironmentProblem if the disk is full."""
        width = rows.shape[1]
        if not self._segments or self._segments[-1].width != width:
            self._segments.append(FileSegment(self.size, self._bytes, width))
        if not len(rows):
            return
        try:
            with self._lock:
                self._file.seek(self._bytes)
                self._file.write(rows.astype(np.int32, copy=False).tobytes())
                self._file.flush()
        except OSError as error:
            raise _disk_error(error) from None
        self._bytes += INT32_BYTES * rows.size
        self.size += len(rows)

    def read(self, begin: int, end: int, width: int) -> Array:
        """Read the rows `begin` to `end - 1`, padded with zeros to `width`."""
        rows = np.zeros((max(0, end - begin), width), np.int32)
        ends = [part.first for part in self._segments[1:]]
        for part, last in zip(self._segments, (*ends, self.size), strict=False):
            first, stop = max(begin, part.first), min(end, last)
            if first < stop:
                row_bytes = INT32_BYTES * part.width
                length, offset = row_bytes * (stop - first), part.offset + row_bytes * (first - part.first)
                with self._lock:
                    self._file.seek(offset)
                    found = np.frombuffer(self._file.read(length), np.int32)
                rows[first - begin : stop - begin, : part.width] = found.reshape(-1, part.width)
        return rows


def _disk_error(error: OSError) -> EnvironmentProblem:
    hint = "the search keeps states in this folder (set TMPDIR to use another one)"
    return EnvironmentProblem(f"{tempfile.gettempdir()}: {error.strerror}; {hint}")
