"""File input with size limits, and atomic file output."""

import os
import shutil
import tempfile
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from pathlib import Path

from .decoding import decode_text
from .errors import EnvironmentProblem
from .progress import format_bytes


def read_bytes(path: Path, description: str, max_bytes: int) -> bytes:
    """Read a file of at most `max_bytes` bytes. `description`, such as "trace", names the file in errors.

    Raises EnvironmentProblem if the file is missing, unreadable or too large.
    """
    try:
        if not path.exists():
            raise EnvironmentProblem(f"{path}: no such {description} file")
        if not path.is_file():
            raise EnvironmentProblem(f"{path}: not a regular file; name a {description} file")
        with path.open("rb") as file:
            data = file.read(max_bytes + 1)
    except OSError as error:
        raise EnvironmentProblem(f"{path}: cannot be read: {error.strerror}") from None
    except ValueError:
        raise EnvironmentProblem(f"{str(path)!r}: not a file name") from None
    if len(data) > max_bytes:
        raise EnvironmentProblem(f"{path}: larger than {format_bytes(max_bytes)}, the limit for a {description}")
    return data


def read_text(path: Path, description: str, max_bytes: int) -> str:
    """Read a file like `read_bytes`, and return its text (see `decoding`)."""
    return decode_text(read_bytes(path, description, max_bytes))


def normalize_line_ends(text: bytes) -> bytes:
    """Replace the line ends of Windows by those of other systems."""
    return text.replace(b"\r\n", b"\n")


@contextmanager
def temporary_folder(prefix: str = "precede-", parent: Path | None = None) -> Iterator[str]:
    """Provide the path of a new folder, and delete it afterwards if possible: Windows deletes no open file."""
    with tempfile.TemporaryDirectory(prefix=prefix, dir=parent, ignore_cleanup_errors=True) as folder:
        yield folder


def escape_csv_formula(text: str) -> str:
    """Prefix a CSV cell with an apostrophe if a spreadsheet would interpret it as a formula."""
    return f"'{text}" if text.lstrip().startswith(("=", "+", "-", "@")) or text.startswith(("\t", "\r")) else text


def write_text(path: Path, text: str) -> None:
    """Write `text` to `path` atomically, in UTF-8."""
    write_bytes(path, text.encode("utf-8"))


def write_bytes(path: Path, content: bytes) -> None:
    """Write `content` to `path` through a temporary file beside it, so that no half-written file is ever left.

    A symbolic link stays, and so do the permissions of an earlier file. Raises EnvironmentProblem. For a file that the
    user asks for, call `outputs.write_output`.
    """
    try:
        target = Path(os.path.realpath(path))
        temporary = target.with_name(f".{target.name}.{os.urandom(4).hex()}")
        file = temporary.open("xb")
        try:
            with file:
                with suppress(OSError):  # there is no earlier file, or the file system has no permissions
                    shutil.copymode(target, temporary)
                file.write(content)
            os.replace(temporary, target)
        except BaseException:
            os.unlink(temporary)
            raise
    except OSError as error:
        raise EnvironmentProblem(f"{path}: cannot be written: {error.strerror}") from None
