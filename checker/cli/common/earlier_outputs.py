"""Keeps the output files of an earlier command from passing for the answer of this one.

This reads the words of the command line before click does, so that it also covers a command that cannot be parsed.
"""

from __future__ import annotations

import os
import re
import sys
from collections.abc import Sequence
from contextlib import suppress
from pathlib import Path

from precede.checker.support.earlier_files import EarlierFiles
from precede.checker.support.output_kinds import RESULT
from precede.checker.support.outputs import STDOUT, has_signature

KEPT_OUTPUTS = ("--trace", "--html", "--csv", "--parquet", "--trace-dir", "--traces", "--witnesses")
PROTECTED_FOLDERS = (Path("/dev"), Path("/proc"), Path(__file__).parents[2])
"""/dev/stdout may lead to a file with results, and precede's own table of assumptions is a result."""
_deleted: dict[Path, tuple[bytes, os.stat_result]] = {}
"""The content and the status of the result that this command has deleted."""


def prepare_outputs(words: Sequence[str]) -> EarlierFiles:
    """Delete an earlier result in the file of --json, and return the other earlier outputs, which are kept.

    The result goes before the job starts, since a process that is killed could not delete it afterwards.
    """
    _deleted.clear()
    if "--help" in words:
        return EarlierFiles()
    target, others = _take_option(words, "--json")
    if target is not None and _is_earlier_result(target) and not _is_named(target, others):
        with suppress(OSError):  # `require_command_outputs` reports a file that cannot be replaced
            file = target.resolve()  # a link stays
            _deleted[file] = file.read_bytes(), file.stat()
            file.unlink()
    return EarlierFiles(*(_take_option(words, flag)[0] for flag in KEPT_OUTPUTS))


def restore_result() -> None:
    """Put the deleted result back, for a command that is refused because it would lose a file."""
    restore_permissions()
    for file, (content, status) in _deleted.items():
        file.write_bytes(content)
        os.utime(file, ns=(status.st_atime_ns, status.st_mtime_ns))


def restore_permissions() -> None:
    """Create an empty file with the permissions of the deleted result, which the new result then takes over."""
    for file, (_, status) in _deleted.items():
        file.touch(0o600)
        file.chmod(status.st_mode)


def print_kept_files(earlier: EarlierFiles) -> None:
    """Name on standard error the earlier outputs that the command has not replaced."""
    if (notice := earlier.describe_kept()) and sys.stderr is not None:
        with suppress(OSError):
            print(notice, file=sys.stderr)


def _take_option(words: Sequence[str], flag: str) -> tuple[Path | None, list[str]]:
    """Return the file that the last `flag` names, if any, and all other words."""
    value, others, remaining = STDOUT, list[str](), map(str, words)
    for word in remaining:
        if word == "--":
            others += remaining
        elif word == flag:
            value = next(remaining, STDOUT)
        elif word.startswith(f"{flag}="):
            value = word.partition("=")[2]
        else:
            others.append(word)
    return None if value == STDOUT else Path(value), others


def _is_earlier_result(file: Path) -> bool:
    if not has_signature(file, RESULT):
        return False
    return os.access(file, os.W_OK) and not any(map(Path(os.path.abspath(file)).is_relative_to, PROTECTED_FOLDERS))


def _is_named(file: Path, words: Sequence[str]) -> bool:
    """Return whether the file may be an input: a word names it, or a part of one, as in a program's command or SQL."""
    names = {name for word in words for name in (word, word.partition("=")[2], *re.split(r"""[\s='"]""", word))}
    return any(os.path.exists(name) and file.samefile(name) for name in names)
