"""Estimate how much memory one process needs to audit some logs, from their sizes and their first lines.

The factors for NDJSON and for spans in JSON are peaks that were measured on generated logs, rounded up. The others
are cautious guesses. All only choose between one process and Spark.
"""

from __future__ import annotations

import gzip
import zlib
from collections.abc import Sequence
from contextlib import suppress

from precede.checker.spark.remote_files import LogPath
from precede.checker.support.errors import EnvironmentProblem
from . import parquet_logs
from .detection import CLOCKS, JSON, SHIVIZ, SPANS, TRACE
from .encodings import GZIP_MAGIC
from .sources import Log

SAMPLE_BYTES = 2**22
BYTES_PER_ROW = 450
"""For the columns and arrays that every event has, however short its line."""
BYTES_PER_SPAN = 5000
TEXT_COPIES = 2
OBJECT_FACTORS = {SPANS: 4, JSON: 12, TRACE: 12, SHIVIZ: 12, CLOCKS: 12}
"""The bytes of memory for each byte of text, in the formats whose lines do not tell the number of events.

Spans need about 1.5 in OTLP, and 3.6 in Zipkin's shorter format."""
LIST_FACTOR = 8
"""The same for lines with lists of records, whose number is not known."""


def estimate_memory(logs: Sequence[Log]) -> int:
    """Return the peak in bytes. A file that cannot be read counts as empty, since its reader will report it."""
    total = 0
    for log in logs:
        with suppress(OSError, EOFError, zlib.error, EnvironmentProblem):
            total += _estimate_log(log)
    return total


def _estimate_log(log: Log) -> int:
    factor = LIST_FACTOR if log.form.layout.sought_in_lists else TEXT_COPIES
    if parquet_logs.is_parquet(log.path):
        size, rows = sum(parquet_logs.row_group_sizes(log.path)), parquet_logs.count_rows(log.path)
        return factor * size + rows * (BYTES_PER_SPAN if log.format == SPANS else BYTES_PER_ROW)
    size, lines = _extrapolate_text(log.path)
    return OBJECT_FACTORS[log.format] * size if log.format in OBJECT_FACTORS else factor * size + lines * BYTES_PER_ROW


def _extrapolate_text(path: LogPath) -> tuple[int, int]:
    """Return about how many bytes and lines a text has when it is unpacked."""
    with path.open("rb") as file:
        source = gzip.GzipFile(fileobj=file) if file.peek(2).startswith(GZIP_MAGIC) else file
        head = source.read(SAMPLE_BYTES)
        scale = path.stat().st_size / max(file.tell(), 1)
    return int(scale * len(head)), int(scale * (head.count(b"\n") or head.count(b"\r")))
