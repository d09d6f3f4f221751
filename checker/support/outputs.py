"""Writes the files that a user asks for, and replaces none that precede did not write.

A job calls `require_outputs` before it starts, and `write_output` applies the same rule again. A file may be replaced
if it is empty, or precede's own output of that kind. Three things show that:

- its signature, unless people edit files of that kind;
- a record of its hash in the user's cache, made when precede wrote it;
- the same content as the new output, which then loses nothing.
"""

import hashlib
import os
import re
import sys
import tempfile
from collections.abc import Iterable, Mapping
from contextlib import suppress
from pathlib import Path
from typing import NamedTuple

from .errors import EnvironmentProblem, UsageError
from .files import normalize_line_ends, write_bytes
from .output_kinds import Kind
from .portable import find_cache_folder

STDOUT = "-"
SAMPLE_BYTES = 2**14
"""How much of a file's start, and of its end, a signature sees. A PDF names its creator at the end."""
_DESCRIPTOR = re.compile(r"/dev/stdout|/dev/(?P<stderr>stderr)|/(dev|proc/self)/fd/(?P<number>\d+)")
_OF_THE_RELEASE = re.compile(
    rb"(?<=precede )\d+\.\d+\.\d+|from precede\.(scripting|checker[\w.]*) import (\([^)]*\)|.*)\n"
)
"""What differs between two releases' exports of one run: the version, and the imports of a script."""
new_folders: list[Path] = []
"""The folders that `require_folder` has made, each after its parent. A command that is refused removes them again."""


class Output(NamedTuple):
    """A file to write, with the option that asks for it. `content` is None as long as it is not known."""

    flag: str
    path: Path
    kind: Kind
    content: bytes | None = None


def require_outputs(outputs: Iterable[Output], inputs: Iterable[str | Path] = ()) -> None:
    """Check, without changing a file, that a job which reads `inputs` may write these outputs.

    Raises UsageError for an input, a file of the user's, or one file for two outputs. Raises EnvironmentProblem for a
    file that cannot be written.
    """
    files = [output for output in outputs if not is_stream(output.path)]
    read = {_identify(path) for path in inputs} if files else set()
    flags: dict[str, str] = {}  # by file
    for output in files:
        flag, path = output.flag, output.path
        if os.fspath(path) == STDOUT:
            raise UsageError(f"{flag} -: {output.kind.noun} needs a file")
        if os.path.isdir(path):
            raise UsageError(f"{flag} {path}: this is a folder; name a file")
        if os.path.exists(path) and _identify(path) in read:
            raise UsageError(f"{flag} would overwrite the input {path}; choose another name")
        _require_replaceable(output)
        if (other := flags.setdefault(os.path.realpath(path), flag)) != flag:
            raise UsageError(f"{other} and {flag} name the same file, {path}")
    for output in files:
        _require_writable(output)


def require_folder(folder: Path, flag: str, kinds: Mapping[str, Kind]) -> None:
    """Create the folder that `flag` names, and apply `require_outputs` to the files with these names in it."""
    new_folders.extend(path for path in (*reversed(folder.parents), folder) if not os.path.lexists(path))
    try:
        folder.mkdir(parents=True, exist_ok=True)
    except FileExistsError:
        raise UsageError(f"{flag} {folder}: this is a file; name a folder") from None
    except OSError as error:
        raise EnvironmentProblem(f"{flag} {folder}: cannot be written: {error.strerror}") from None
    require_outputs(Output(flag, folder / name, kind) for name, kind in kinds.items())


def write_output(path: str | Path, content: str | bytes, kind: Kind, flag: str = "precede") -> None:
    """Write one file as `write_outputs` does. A string is written in UTF-8."""
    write_outputs([Output(flag, Path(path), kind, content.encode() if isinstance(content, str) else content)])


def write_outputs(outputs: Iterable[Output]) -> None:
    """Write each file atomically, or none if one is the user's. Raises UsageError or EnvironmentProblem."""
    outputs = list(outputs)
    for output in outputs:
        if not is_stream(output.path):
            _require_replaceable(output)
    for _, path, kind, content in outputs:
        assert content is not None
        if is_stream(path):
            _write_stream(path, content)
        else:
            write_bytes(path, content)
            record_output(path, kind)


def record_output(path: Path, kind: Kind) -> None:
    """Remember that precede has written this file, unless its signature shows that. Without a cache, do nothing."""
    with suppress(OSError):
        if (kind.is_editable or not has_signature(path, kind)) and (records := _locate_records(path)):
            records.mkdir(mode=0o700, parents=True, exist_ok=True)
            (records / _hash_file(path, kind)).touch()


def has_signature(path: Path, kind: Kind) -> bool:
    """Return whether the path is a regular file that starts like an output of this kind."""
    with suppress(OSError, ValueError):
        if path.is_file():  # reading a pipe would block
            with path.open("rb") as file:
                start = file.read(SAMPLE_BYTES)
                file.seek(max(len(start), path.stat().st_size - SAMPLE_BYTES))
                sample = start + file.read(SAMPLE_BYTES)
            return re.match(kind.signature, normalize_line_ends(sample), re.DOTALL) is not None
    return False


def _require_replaceable(output: Output) -> None:
    flag, path, kind, _ = output
    try:
        is_free = not os.path.isfile(path) or path.stat().st_size == 0 or _is_own(output)
    except OSError as error:
        raise EnvironmentProblem(f"{flag} {path}: cannot be read: {error.strerror}") from None
    if not is_free:
        reason = "is not known as an unedited output" if kind.is_editable else f"is not {kind.noun} of precede"
        raise UsageError(f"{flag} would overwrite {path}, which {reason}; choose another name, or move that file")


def _is_own(output: Output) -> bool:
    _, path, kind, content = output
    if has_signature(path, kind):
        if not kind.is_editable or content is None:  # without the content, `write_outputs` decides later
            return True
        could_be_equal = path.stat().st_size <= 2 * len(content) + SAMPLE_BYTES
        if could_be_equal and _normalize(path.read_bytes()) == _normalize(content):
            return True
    records = _locate_records(path)
    return records is not None and os.path.isdir(records) and (records / _hash_file(path, kind)).exists()


def _normalize(content: bytes) -> bytes:
    return _OF_THE_RELEASE.sub(b"", normalize_line_ends(content))


def _locate_records(path: Path) -> Path | None:
    """Return the folder of the records for files of this size. So a large foreign file need not be read."""
    folder = find_cache_folder("outputs")
    return folder and folder / str(path.stat().st_size)


def _hash_file(path: Path, kind: Kind) -> str:
    with path.open("rb") as file:
        return hashlib.file_digest(file, lambda: hashlib.sha256(kind.noun.encode())).hexdigest()


def _identify(path: str | Path) -> tuple[int, int] | None:
    """Return what is equal for all names of a file, links too; None if there is no such file."""
    with suppress(OSError, ValueError):
        status = os.stat(path)
        return status.st_dev, status.st_ino
    return None


def _require_writable(output: Output) -> None:
    path = Path(os.path.realpath(output.path))
    try:
        if path.exists():
            path.open("ab").close()
        tempfile.TemporaryFile(dir=path.parent).close()
    except OSError as error:
        raise EnvironmentProblem(f"{output.flag} {output.path}: cannot be written: {error.strerror}") from None


def is_stream(path: Path) -> bool:
    """Return whether the path is a pipe, a device or an open descriptor, such as /dev/stdout, whatever is behind it."""
    is_special = os.path.exists(path) and not os.path.isfile(path) and not os.path.isdir(path)
    return is_special or _find_descriptor(path) is not None


def _find_descriptor(path: Path) -> int | None:
    found = _DESCRIPTOR.fullmatch(os.path.abspath(path))
    return None if found is None else int(found["number"] or (2 if found["stderr"] else 1))


def _write_stream(path: Path, content: bytes) -> None:
    # Opening /dev/stdout anew would empty a file to which the shell has redirected it.
    descriptor = _find_descriptor(path)
    try:
        if descriptor is not None and sys.stdout is not None:
            sys.stdout.flush()
        with open(path if descriptor is None else descriptor, "wb", closefd=descriptor is None) as stream:
            stream.write(content)
    except OSError as error:
        raise EnvironmentProblem(f"{path}: cannot be written: {error.strerror}") from None
