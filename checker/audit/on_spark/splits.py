"""Cut logs into parts (*splits*) that Python on an executor reads on its own, with the readers of a local audit.

This serves wherever Spark's own readers do not: they skip, expand or decompress files according to their names, know
only UTF-8, reject some Parquet types, and reach an object store only with its Java libraries.
"""

import io
import re
from collections.abc import Iterable, Iterator
from itertools import pairwise
from typing import NamedTuple

import numpy as np

from precede.checker.spark.remote_files import LogPath
from precede.checker.spark.same_files import FileDigest, digest_file
from precede.checker.support.decoding import UTF8, create_decoder
from precede.checker.support.errors import EnvironmentProblem
from ..readers import encodings, parquet_logs
from ..readers.detection import CLOCKS, CSV
from ..readers.encodings import Line
from ..readers.sources import Log

SPLIT_BYTES = 32 * 2**20
BATCH_ITEMS = 20_000
LINES, ROWS, DOCUMENT = "lines", "rows", "document"
OPEN_CELL = r'(?m)(?:^|[,;|\s])"(?>[^"\n]|"")*+$'
"""Matches, in Python and in Java, every line of CSV that ends inside a quoted cell, and a few others."""


class Split(NamedTuple):
    """A part of a log. `extent` counts bytes of text or row groups of Parquet; None stands for the whole file."""

    log: Log
    digest: FileDigest
    """A task compares the file that it sees with this. A difference fails the job, and is no reason to skip the log."""
    content: str
    """`LINES` of text, `ROWS` of Parquet, or a `DOCUMENT` that can only be parsed as a whole."""
    extent: range | None
    size: int
    """In bytes."""
    first_line: int = 1

    @property
    def source(self) -> LogPath:
        """The absolute location, since executors have another working directory."""
        return self.digest.path


class LineCount(NamedTuple):
    """The number of line ends in a split. `has_open_cell`: a row of CSV or a container's line may go on after it."""

    lines: int
    has_open_cell: bool = False


def split_table(log: Log) -> list[Split]:
    """Return the splits of a Parquet file. Raises EnvironmentProblem or OSError."""
    sizes, digest = parquet_logs.row_group_sizes(log.path), digest_file(log.path)
    return [Split(log, digest, ROWS, groups, sum(sizes[group] for group in groups)) for groups in group_by_size(sizes)]


def split_text(log: Log) -> list[Split]:
    """Return the splits of a log of lines. Raises OSError."""
    if not encodings.is_splittable(log.path, log.encoding) or _joins_lines(log):
        return [take_whole(log, LINES)]
    extents = [range(start, end) for start, end in pairwise(_split_offsets(log.path))]
    digest = digest_file(log.path)
    return [Split(log, digest, LINES, extent, len(extent)) for extent in extents]


def can_cut_at_lines(log: Log) -> bool:
    """Return whether the lines of a text log can be parsed apart. Those with vector clocks need `clock_splits`."""
    return log.format != CLOCKS and not _joins_lines(log)


def _joins_lines(log: Log) -> bool:
    return bool(log.form.text and log.form.text.joins_lines)


def take_whole(log: Log, content: str) -> Split:
    """Return one split for a whole text. Raises OSError."""
    digest = digest_file(log.path)
    return Split(log, digest, content, None, digest.size)


def group_by_size(sizes: list[int]) -> Iterator[range]:
    """Group consecutive indices until their sizes add up to `SPLIT_BYTES`."""
    start = total = 0
    for end, size in enumerate(sizes, 1):
        total += size
        if total >= SPLIT_BYTES or end == len(sizes):
            yield range(start, end)
            start, total = end, 0


def _split_offsets(path: LogPath) -> Iterator[int]:
    """Yield offsets of line starts that are about `SPLIT_BYTES` apart, and then the size of the file."""
    size = path.stat().st_size
    with path.open("rb") as file:
        while file.tell() < size:
            yield file.tell()
            file.seek(SPLIT_BYTES, io.SEEK_CUR)
            while file.readline(encodings.BLOCK_SIZE)[-1:] not in (b"", b"\n"):
                pass
    yield size


def count_lines(split: Split) -> LineCount:
    """Read a split of text through. Raises EnvironmentProblem or OSError."""
    split.digest.require_same()
    lines, has_quotes, last = 0, False, b""
    for data in _read_bytes(split):
        lines += int(np.count_nonzero(np.frombuffer(data, np.uint8) == ord("\n")))
        if b"\r" in data:
            lines += data.count(b"\r") - data.count(b"\r\n")
        lines -= last + data[:1] == b"\r\n"  # one line end in two pieces
        has_quotes, last = has_quotes or b'"' in data, data[-1:]
    if encodings.is_container_log(split.source, split.log.encoding):
        return LineCount(lines, _ends_within_a_line(split))
    has_quoted_cells = split.log.format == CSV and has_quotes
    return LineCount(lines, has_quoted_cells and any(re.search(OPEN_CELL, block) for _, block in read_blocks(split)))


def _ends_within_a_line(split: Split) -> bool:
    """Return whether a split lacks the last part of a container's long line."""
    buffer = encodings.LineBuffer()
    for text in _decode(split):
        buffer.add(text)
    return bool(buffer.list_unfinished())


def number_lines(splits: list[Split], counts: Iterable[LineCount]) -> list[Split]:
    """Set `first_line` in the splits of one text log. Return the log as a whole if a row may cross their borders."""
    numbered, line = [], 1
    for split, count in zip(splits, counts, strict=True):
        if count.has_open_cell:
            return [take_whole(split.log, LINES)]
        numbered.append(split._replace(first_line=line))
        line += count.lines
    return numbered


def read_blocks(split: Split) -> Iterator[Line]:
    """Yield a split of text in blocks of whole lines, each with the number of its first line."""
    if split.extent is None:
        return encodings.read_blocks(split.source, split.log.encoding)
    return encodings.cut_into_blocks(_decode(split), split.first_line)


def _decode(split: Split) -> Iterator[str]:
    """Yield the text of a split in pieces, with line feeds as line ends."""
    decoder = create_decoder(b"", "utf-8-sig" if split.log.encoding == UTF8 else split.log.encoding)
    yield from map(decoder.decode, _read_bytes(split))
    if rest := decoder.decode(b"", final=True):
        yield rest


def _read_bytes(split: Split) -> Iterator[bytes]:
    """Yield the bytes of a split of uncompressed text, in pieces."""
    with split.source.open("rb") as file:
        file.seek(split.extent.start if split.extent else 0)
        left = split.size
        while left:
            data = file.read(min(left, encodings.BLOCK_SIZE))
            if not data:
                raise EnvironmentProblem(f"{split.source}: the log became shorter while it was read")
            left -= len(data)
            yield data
