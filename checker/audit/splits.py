"""Splits: the parts of NDJSON and Parquet logs that Spark's workers read independently.

Workers use the readers of a local audit. Spark's own readers skip, expand or decompress files according to their names,
and reject some Parquet types.
"""

from __future__ import annotations

import codecs
import io
from collections.abc import Iterable, Iterator
from itertools import pairwise
from pathlib import Path
from typing import NamedTuple

import pyarrow as pa

from precede.checker.spark.storage import StoragePath
from precede.checker.support.errors import EnvironmentProblem
from precede.checker.support.files import CP1252_FALLBACK
from .readers import encodings, ndjson, parquet_logs
from .readers.detection import NDJSON, PARQUET
from .sources import Log

SPLIT_BYTES = 32 * 2**20


class Split(NamedTuple):
    """A part of a log. `extent` counts bytes of NDJSON, or row groups of Parquet; `size` is in bytes."""

    log: Log
    source: StoragePath
    """The absolute location, since workers have another working directory."""
    extent: range
    size: int
    first_line: int = 1


def split_log(log: Log) -> list[Split]:
    """Return the splits of a log; none if it can only be read as a whole. Raises EnvironmentProblem, OSError."""
    source = log.place.absolute()
    if log.format == PARQUET:
        sizes = parquet_logs.row_group_sizes(log.path)
        return [Split(log, source, groups, sum(sizes[group] for group in groups)) for groups in group_by_size(sizes)]
    if log.format == NDJSON and encodings.is_splittable(log.path):
        return [Split(log, source, range(start, end), end - start) for start, end in pairwise(_split_offsets(log.path))]
    return []


def group_by_size(sizes: list[int]) -> Iterator[range]:
    """Group consecutive indices until their sizes add up to `SPLIT_BYTES`."""
    start = total = 0
    for end, size in enumerate(sizes, 1):
        total += size
        if total >= SPLIT_BYTES or end == len(sizes):
            yield range(start, end)
            start, total = end, 0


def _split_offsets(path: Path) -> Iterator[int]:
    """Yield offsets of line starts that are about `SPLIT_BYTES` apart, and then the size of the file."""
    size = path.stat().st_size
    with path.open("rb") as file:
        while file.tell() < size:
            yield file.tell()
            file.seek(SPLIT_BYTES, io.SEEK_CUR)
            while file.readline(encodings.BLOCK_SIZE)[-1:] not in (b"", b"\n"):
                pass
    yield size


def count_lines(split: Split) -> int:
    """Return the number of line ends in a split; 0 for Parquet, whose reader numbers the rows itself."""
    return 0 if split.log.format == PARQUET else sum(piece.count("\n") for piece in _decode(split))


def number_lines(splits: Iterable[Split], counts: Iterable[int]) -> Iterator[Split]:
    """Set `first_line` of consecutive splits from the results of `count_lines`."""
    line = 1
    for split, count in zip(splits, counts, strict=True):
        line = line if split.extent.start else 1
        yield split._replace(first_line=line)
        line += count


def read_split(split: Split) -> Iterator[pa.Table]:
    """Yield the EVENTS of a split. Raises EnvironmentProblem, OSError."""
    log = split.log
    if log.format == PARQUET:
        yield from parquet_logs.read_row_groups(split.source, split.extent, log.form.layout, log.number, log.default)
    else:
        for first, block in encodings.cut_into_blocks(_decode(split), split.first_line):
            yield ndjson.parse_block(block, first, log.form.layout, log.number, log.default)


def _decode(split: Split) -> Iterator[str]:
    """Yield the text of a split in pieces, with line feeds as line ends."""
    decoder = io.IncrementalNewlineDecoder(codecs.getincrementaldecoder("utf-8-sig")(CP1252_FALLBACK), translate=True)
    with split.source.open("rb") if isinstance(split.source, Path) else split.source.reader() as file:
        file.seek(split.extent.start)
        left = split.size
        while left:
            data = bytes(file.read(min(left, encodings.BLOCK_SIZE)))
            if not data:
                raise EnvironmentProblem(f"{split.source}: the log became shorter while it was read")
            left -= len(data)
            yield decoder.decode(data, final=not left)
