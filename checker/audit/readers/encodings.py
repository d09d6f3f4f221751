"""Decode a log into lines, however it was saved: compressed, with a byte-order mark, with any line ends."""

import io
import re
from collections.abc import Iterable, Iterator
from contextlib import contextmanager
from itertools import islice
from typing import Any

from precede.checker.spark.remote_files import LogPath
from precede.checker.support.decoding import KEEP_BYTES, KEPT_BYTE, choose_encoding
from precede.checker.support.errors import EnvironmentProblem, PrecedeError
from .container_lines import HEAD_LENGTH, PartJoiner, has_container_lines

BLOCK_SIZE = 8 * 2**20
MAX_LINE_LENGTH = 16 * 2**20
TOO_LONG = "{(too long)"
"""The placeholder for a line of more than `MAX_LINE_LENGTH` characters."""
NAME_ENCODING = "if the log is not in UTF-8, name its encoding, as in --encoding cp1252"
WRONG_ENCODING = "UTF-8 was read as UTF-16, or the reverse; name the right one with --encoding"
UNDECODED = f"a field has bytes that do not decode; {NAME_ENCODING}; else mend them"
"""The reason for a line in which that is true of a field that the audit uses. It rules out every verdict."""
UNDECODED_LINE = "{(not decoded)"
OTHER_ENCODING = "{(in another encoding)"
LONG_MESSAGE = "{(a message that is null)"
SEVERAL_MESSAGES = "{(several messages)"
DAMAGE = {
    UNDECODED_LINE: UNDECODED,
    TOO_LONG: f"a line of more than {MAX_LINE_LENGTH // 2**20} MiB",
    OTHER_ENCODING: "the file has parts in both UTF-8 and UTF-16; convert them to one encoding",
    LONG_MESSAGE: "`MESSAGE` is null, because it is long; export the log again with `journalctl --all`",
    SEVERAL_MESSAGES: "`MESSAGE` has several values; put each into an entry of its own",
}
"""The placeholders for lines that cannot be read, with the reasons."""
_UTF16_AS_UTF8 = re.compile(r"(?:[ -~]\0){4}")
_ASCII_TEXT = re.compile(rb"[\t\r\n -~]{16,}")
MAX_TEXT_SIZE = 512 * 2**20
"""The most characters in a log that must be held in memory as one string."""
MAX_GZIP_RATIO = 300
"""The largest compression ratio accepted for a file, beyond its first block."""
MAX_READ_AHEAD = 8 * 2**10
GZIP_MAGIC = b"\x1f\x8b"
UNREAD_SUFFIXES = (".lz4", ".snappy", ".deflate")
"""Hadoop's other compressions, which have no first bytes of their own."""
COMPRESSION_SUFFIXES = (".gz", ".gzip", ".bz2", ".xz", ".zst", ".zstd", *UNREAD_SUFFIXES)
ARCHIVE = re.compile(rb"PK\x03\x04|7z\xbc\xaf|Rar!\x1a|.{257}ustar(?:\0|  \0)", re.DOTALL)
"""Matches the first bytes of zip, 7z, RAR and tar."""
STATUS_LINE = re.compile(
    r"% (?:Reached (?:end of|stop timestamp for) topic |Waiting for group rebalance|Auto-selecting Consumer mode"
    r"|Group \S+ rebalanced)[^{]*|%[0-7]\|[0-9.]+\|[A-Z0-9]+\|[^{]*"
    r"|(?:\^C)?Processed a total of [0-9]+ messages|----- got message -----"
)
"""Matches the status lines of kcat and its library librdkafka, of kafka-console-consumer and of pulsar-client.

kcat's `% ERROR` is none, since it may stand for a record. The expression means the same in Java, for Spark.
"""
ANSI_COLOUR = re.compile(r"\x1b\[[0-9;]{0,20}[mK]")
CONTAINER_PREFIX = re.compile(r"([A-Za-z0-9][\w.-]{0,200}+) ++\|(?: |$)|\[pod/([\w.-]{1,253}+)/[\w.-]{1,63}+\] ?")
"""Matches the prefix that `docker compose logs` and `kubectl logs --prefix` add to each line."""

Line = tuple[int, str]
"""A line number (from 1) and the line's text."""


def is_splittable(path: LogPath, encoding: str) -> bool:
    """Return whether a file is uncompressed and has line feeds, at which Spark's workers can cut it into parts."""
    with path.open("rb") as file:
        head = file.read(2**16)
    has_line_feeds = b"\n" in head or b"\r" not in head  # one export of spans may be longer than the head
    return not is_compressed(head) and has_separate_lines(head, encoding) and has_line_feeds


def is_container_log(path: LogPath, encoding: str) -> bool:
    """Return whether a file may have lines in several parts (see `container_lines`). Raises EnvironmentProblem."""
    return has_container_lines(next(read_chunks(path, encoding, size=HEAD_LENGTH), ""))


def has_separate_lines(head: bytes, encoding: str) -> bool:
    """Return whether a text with these first bytes can be cut at each byte 10, and each part decoded by `encoding`."""
    is_overruled = choose_encoding(head, encoding).removesuffix("-sig") != encoding
    has_state = encoding.startswith("iso2022")
    return not (is_overruled or has_state) and b"\n".decode(encoding, KEEP_BYTES) == "\n"


def is_compressed(head: bytes) -> bool:
    """Return whether a file with these first bytes has a compression that `unpack` reads."""
    file = io.BytesIO(head)
    return _decompress(file) is not file


def _decompress(file: Any) -> Any:
    """Return a reader of the uncompressed bytes, or `file` itself if it is not compressed."""
    from xopen import xopen  # Spark's workers import this module, and need not have the library

    return xopen(file, "rb", threads=0)


class _ShortReads(io.RawIOBase):
    """Keeps a decompressor from reading far ahead, so that the file's position tells the ratio.

    It has no name, which `xopen` would trust more than the content.
    """

    def __init__(self, file: io.BufferedReader) -> None:
        self._file = file
        self.peek = file.peek

    def readable(self) -> bool:
        return True

    def readinto(self, buffer: Any) -> int:
        return self._file.readinto(memoryview(buffer)[:MAX_READ_AHEAD])


@contextmanager
def unpack(file: io.BufferedReader, path: LogPath) -> Iterator[Any]:
    """Provide the uncompressed bytes of an open file. Raises EnvironmentProblem, also while they are read."""
    head = file.peek(16)
    if not is_compressed(head):
        if path.name.endswith(UNREAD_SUFFIXES) and re.search(rb"[\0-\x08]|^x\x9c", head):
            raise EnvironmentProblem(f"{path}: a compression that Python cannot read; unpack a copy, and audit that")
        yield file
        return
    try:
        yield _decompress(_ShortReads(file))
    except Exception as error:  # each decompressor has a class of its own
        if isinstance(error, PrecedeError | MemoryError) or getattr(error, "errno", None):
            raise
        raise EnvironmentProblem(f"{path}: a damaged or truncated compressed file: {error}") from None


def read_chunks(path: LogPath, encoding: str, max_stored: int | None = None, size: int | None = None) -> Iterator[str]:
    """Yield a log's text in chunks of `size` or `BLOCK_SIZE` characters, with normalised line ends.

    With `max_stored`, stop after the chunk that passes so many bytes of the file. Raises EnvironmentProblem.
    """
    with path.open("rb") as file, unpack(file, path) as source:
        if ARCHIVE.match(source.peek(512)):
            raise EnvironmentProblem(f"{path}: an archive; unpack it, or if it is a spreadsheet, save it as CSV")
        text = io.TextIOWrapper(source, choose_encoding(source.peek(4), encoding), KEEP_BYTES)
        length = 0
        while piece := text.read(size or BLOCK_SIZE):
            length += len(piece)
            if length > BLOCK_SIZE + MAX_GZIP_RATIO * file.tell():
                raise EnvironmentProblem(f"{path}: unpacks to over {MAX_GZIP_RATIO} times its size; unpack it first")
            yield piece
            if max_stored is not None and file.tell() > max_stored:
                return


def read_head(path: LogPath, encoding: str) -> str:
    """Return the first chunk of a log. Of a compressed one read a few more, to reject a decompression bomb early."""
    with path.open("rb") as file:
        is_packed = is_compressed(file.read(16))
    count = 10 if is_packed else 1
    harmless = count * BLOCK_SIZE // MAX_GZIP_RATIO  # from so many stored bytes on, these chunks cannot be too many
    chunks = list(islice(read_chunks(path, encoding, harmless), count))
    return chunks[0] if chunks else ""


def read_whole_text(path: LogPath, encoding: str) -> str:
    """Return the whole text of a log. Raises EnvironmentProblem beyond `MAX_TEXT_SIZE`."""
    pieces = []
    for piece in read_chunks(path, encoding):
        pieces.append(piece)
        if max(len(pieces) * BLOCK_SIZE, path.stat().st_size) > MAX_TEXT_SIZE:
            limit = f"{MAX_TEXT_SIZE // 2**20} MiB, the limit for a log that is read whole"
            raise EnvironmentProblem(f"{path}: larger than {limit}")
    return "".join(pieces)


def join_container_lines(text: str) -> str:
    """Return a whole text with the long lines of a container joined. All lines keep their numbers."""
    if not has_container_lines(text):
        return text
    buffer = LineBuffer()
    lines = buffer.add(text.removesuffix("\n") + "\n")[1].split("\n")
    for number, line in buffer.list_unfinished():
        lines[number - 1] = line.removesuffix("\n")
    return "\n".join(lines)


class LineBuffer:
    """Cuts chunks of text at line ends, and joins the parts of containers' long lines.

    It never buffers more than `MAX_LINE_LENGTH` characters of a line.
    """

    def __init__(self, first_line: int = 1) -> None:
        self.line = first_line
        self._rest: list[str] = []
        self._length = 0
        self._parts = PartJoiner(MAX_LINE_LENGTH, TOO_LONG)

    def add(self, piece: str) -> Line:
        """Add a chunk. Return the number of the first line that it completes, and all such lines as one string."""
        number, text = self.line, ""
        first_end, cut = piece.find("\n"), piece.rfind("\n") + 1  # from `cut` on, a line is unfinished
        if cut:
            is_long = self._length + first_end > MAX_LINE_LENGTH
            text = TOO_LONG + piece[first_end:cut] if is_long else "".join([*self._rest, piece[:cut]])
            self.line += text.count("\n")
            self._rest, self._length = [], 0
        self._length += len(piece) - cut
        if self._length <= MAX_LINE_LENGTH:
            self._rest.append(piece[cut:])
        return number, self._parts.join(number, text)

    def list_unfinished(self) -> list[Line]:
        """Return a block for each long line of a container whose last part has not come."""
        return [(number, f"{line}\n") for number, line in self._parts.list_unfinished()]

    def finish(self) -> list[Line]:
        """Return the blocks that remain at the end of the text."""
        return [self.add("\n"), *self.list_unfinished()]


def read_blocks(path: LogPath, encoding: str) -> Iterator[Line]:
    """Yield a log in blocks of whole lines, each with the number of its first line."""
    return cut_into_blocks(read_chunks(path, encoding))


def read_lines(path: LogPath, encoding: str) -> Iterator[Line]:
    """Yield the lines of a log, as `split_block` does."""
    return (line for block in read_blocks(path, encoding) for line in split_block(*block))


def cut_into_blocks(texts: Iterable[str], first_line: int = 1) -> Iterator[Line]:
    """Regroup consecutive pieces of text into blocks of whole lines, each with the number of its first line."""
    buffer = LineBuffer(first_line)
    yield from map(buffer.add, texts)
    yield from buffer.finish()


def split_block(first: int, block: str) -> Iterator[Line]:
    """Yield the lines of a block with their numbers and without ANSI colour codes, except blank and status lines."""
    for number, line in enumerate(ANSI_COLOUR.sub("", block).split("\n"), first):
        if (text := line.strip("\ufeff\r\x1a\x1e\0")) and not text.isspace() and not is_status_line(text):
            yield number, OTHER_ENCODING if _has_other_encoding(line) else text


def _has_other_encoding(line: str) -> bool:
    """Return whether a line is UTF-16 read as UTF-8, or the reverse. PowerShell's appends mix them."""
    if "\0" in line:
        return bool(_UTF16_AS_UTF8.search(line))
    return not line.isascii() and bool(_ASCII_TEXT.fullmatch(KEPT_BYTE.sub("", line).encode("utf-16-le", "replace")))


def is_status_line(text: str) -> bool:
    """Return whether a line is one that a console consumer prints about itself, between the records."""
    return text[:1] in "%^P-" and bool(STATUS_LINE.fullmatch(text))


def split_container_prefix(line: str) -> tuple[str | None, str]:
    """Return the container or pod name that prefixes a line (None if there is none), and the rest of the line."""
    match = CONTAINER_PREFIX.match(line)
    return (match[1] or match[2], line[match.end() :]) if match else (None, line)
