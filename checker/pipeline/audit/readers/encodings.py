"""The lines of a log, however it was saved: gzip, byte-order marks, UTF-16, Windows-1252, any line ends."""

from __future__ import annotations

import gzip
import io
import re
import zlib
from collections.abc import Iterable, Iterator
from itertools import islice
from pathlib import Path

from ....errors import EnvironmentProblem
from ....files import WINDOWS_BYTES, encoding_of

BLOCK = 8 * 2**20
LONGEST_LINE = 16 * 2**20
TOO_LONG = "{(too long)"
"""Stands for a line of more than `LONGEST_LINE` characters."""
LARGEST_WHOLE = 512 * 2**20
"""Characters of a log that has to be in memory as one text."""
MOST_UNPACKED = 300
"""How many times its own size a gzip file may hold, beyond the first block."""
GZIP = b"\x1f\x8b"
COLOUR = re.compile(r"\x1b\[[0-9;]{0,20}[mK]")
PREFIX = re.compile(r"([A-Za-z0-9][\w.-]{0,200}+) ++\|(?: |$)|\[pod/([\w.-]{1,253}+)/[\w.-]{1,63}+\] ?")
"""What `docker compose logs` and `kubectl logs --prefix` put before a line."""

Line = tuple[int, str]
"""The number of a line, from 1, and its text."""


def is_plain(path: Path) -> bool:
    """Whether a file is uncompressed UTF-8 whose lines end with a line feed, so that Spark can split it."""
    with path.open("rb") as file:
        head = file.read(2**16)
    return not head.startswith(GZIP) and encoding_of(head) == "utf-8-sig" and b"\n" in head


def pieces(path: Path) -> Iterator[str]:
    """The text of a log in pieces of `BLOCK` characters, with line feeds as line ends. Raises EnvironmentProblem."""
    try:
        with path.open("rb") as file:
            is_packed = file.peek(2).startswith(GZIP)
            source = gzip.GzipFile(fileobj=file) if is_packed else file
            text = io.TextIOWrapper(source, encoding_of(source.peek(64)), WINDOWS_BYTES)
            while piece := text.read(BLOCK):
                if is_packed and source.tell() > BLOCK + MOST_UNPACKED * file.tell():
                    raise EnvironmentProblem(f"{path}: unpacks to over {MOST_UNPACKED} times its size; unpack it first")
                yield piece
    except (EOFError, zlib.error, gzip.BadGzipFile) as error:
        raise EnvironmentProblem(f"{path}: a damaged or truncated gzip file: {error}") from None


def beginning(path: Path) -> str:
    """The first piece of a log. A few more are read, so that a gzip file that unpacks without end is refused early."""
    return next(iter(list(islice(pieces(path), 10))), "")


def whole_text(path: Path) -> str:
    """All the text of a log. Raises EnvironmentProblem beyond `LARGEST_WHOLE`."""
    found = []
    for piece in pieces(path):
        found.append(piece)
        if max(len(found) * BLOCK, path.stat().st_size) > LARGEST_WHOLE:
            raise EnvironmentProblem(
                f"{path}: larger than {LARGEST_WHOLE // 2**20} MiB; write such a log as NDJSON, CSV or Parquet"
            )
    return "".join(found)


class LineBuffer:
    """Cuts pieces of text at line ends, and never keeps more than `LONGEST_LINE` characters."""

    def __init__(self) -> None:
        self.line = 1
        self._rest: list[str] = []
        self._length = 0

    def add(self, piece: str) -> Line:
        """The lines that this piece completes, as one text, with the number of the first."""
        first, cut, number, text = piece.find("\n"), piece.rfind("\n") + 1, self.line, ""
        if cut:
            is_long = self._length + first > LONGEST_LINE
            text = TOO_LONG + piece[first:cut] if is_long else "".join([*self._rest, piece[:cut]])
            self.line += text.count("\n")
            self._rest, self._length = [], 0
        self._length += len(piece) - cut
        if self._length <= LONGEST_LINE:
            self._rest.append(piece[cut:])
        return number, text


def blocks(path: Path) -> Iterator[Line]:
    """Whole lines of a log in blocks, each block with the number of its first line."""
    return cut_into_blocks(pieces(path))


def cut_into_blocks(texts: Iterable[str], first_line: int = 1) -> Iterator[Line]:
    """Regroup consecutive pieces of text into blocks of whole lines, each with the number of its first line."""
    buffer = LineBuffer()
    buffer.line = first_line
    yield from map(buffer.add, texts)
    yield buffer.add("\n")


def numbered(first: int, block: str) -> Iterator[Line]:
    """The lines of a block that are not blank, without the colours of a terminal."""
    for number, line in enumerate(COLOUR.sub("", block).split("\n"), first):
        if (text := line.strip("\ufeff\r\x1a")) and not text.isspace():
            yield number, text


def split_prefix(line: str) -> tuple[str | None, str]:
    """The container or pod that is named before a line (None without one), and the rest of the line."""
    found = PREFIX.match(line)
    return (found[1] or found[2], line[found.end() :]) if found else (None, line)
