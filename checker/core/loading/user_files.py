"""Record the user's files that a job reads, so that its unfinished work is resumed only with the same files.

The loader reports its modules, and an audit hook the files that the user's code opens through Python. Neither can
see the environment, or what native code reads. So a record never justifies the reuse of a finished result.
"""

import hashlib
import os
import sys
from collections.abc import Iterable, Iterator
from contextlib import contextmanager, suppress
from dataclasses import dataclass, field, fields
from functools import cache
from pathlib import Path
from types import FrameType
from typing import Any

from precede import checker, models
from precede.checker.imports.records import Record, on_use
from precede.checker.support.foreign_files import hash_files
from precede.models import Model
from precede.models.references import split_file_reference
from ..code.reach import is_checker_module
from ..trace.values import printable
from .user_code import format_names

SYSTEM_FOLDERS = tuple(
    os.path.join(os.path.realpath(folder), "") for folder in (*checker.__path__, *models.__path__, "/proc", "/sys")
)


@dataclass(eq=False)
class UserFiles:
    """The user's code in a job. Paths are relative to the working folder, so that a copied project can resume."""

    named: list[str] = field(default_factory=list)  # the models and properties given as file.py:Name
    objects: list[str] = field(default_factory=list)  # the names of those given as classes, instances or functions
    hashes: dict[str, str | None] = field(default_factory=dict)  # by path, when first opened; None if unreadable

    @property
    def has_code(self) -> bool:
        """Whether a model or a property of the job is the user's."""
        return bool(self.named or self.objects)

    def as_json(self) -> dict[str, Any] | None:
        """Return the record to store with the job's work; None if all its code is built in."""
        return {"named": self.named, "objects": self.objects, "files": dict(self.hashes)} if self.has_code else None

    def explain_change(self, stored: Any) -> str | None:
        """Return why work with the `stored` record cannot be resumed, or None. Call it after the code is loaded."""
        if not self.has_code and stored is None:
            return None
        if self.objects:
            return f"precede cannot see whether {self.objects[0]} has changed, since it is not given as file.py:Name"
        if not isinstance(stored, dict) or not isinstance(files := stored.get("files"), dict):
            return "the folder has no record of your files"
        if stored.get("named") != self.named or stored.get("objects"):
            return "another model or property is named"
        now = hash_files(files.keys() - self.hashes.keys()) | self.hashes
        changed = sorted(printable(path) for path in now if now[path] != files.get(path))
        return f"{format_names(changed)} changed" if changed else None

    def inherit(self, stored: Any) -> None:
        """Add the files of the work that is resumed, which the remaining calls may not open again."""
        if stored is not None:
            self.hashes = stored["files"] | self.hashes


_active: list[UserFiles] = []


@contextmanager
def record_user_files(given: Iterable[object]) -> Iterator[UserFiles]:
    """Record the files that are read while the block loads and calls the `given` models and properties."""
    record = UserFiles()
    for item in given:
        if isinstance(item, str | Path):
            if split_file_reference(str(item)):
                record.named.append(str(item))
        elif not _is_built_in(item):
            record.objects.append(getattr(item, "__name__", type(item).__name__))
    if record.named:
        _install_hook()
    _active.append(record)
    try:
        yield record
    finally:
        _active.remove(record)


def _note_module(module: Record) -> None:
    for record in _active.copy():
        for file in (module.file, *module.data) if record.named else ():
            path = _make_relative(str(file))
            if path not in record.hashes and not str(file).startswith(SYSTEM_FOLDERS) and file.is_file():
                record.hashes[path] = _hash_file(path)


on_use.append(_note_module)


def _is_built_in(item: object) -> bool:
    parts = [getattr(item, each.name, None) for each in fields(item)] if isinstance(item, Model) else []
    is_ours = str(getattr(item, "__module__", "")).startswith("precede.models.")
    return is_ours and all(_is_built_in(part) for part in parts if isinstance(part, Model))


@cache
def _install_hook() -> None:
    sys.addaudithook(_note_open)  # Python cannot remove it again


def _note_open(event: str, arguments: tuple[Any, ...]) -> None:
    if event != "open" or not _active:
        return
    file, _mode, flags = arguments
    if isinstance(file, int) or flags & (os.O_WRONLY | os.O_TRUNC):
        return
    for record in _active.copy():
        if record.named and _is_read_for_user(sys._getframe().f_back, record):
            path = _make_relative(os.fsdecode(file))
            if path not in record.hashes and not os.path.realpath(path).startswith(SYSTEM_FOLDERS):
                record.hashes[path] = _hash_file(path)


def _is_read_for_user(frame: FrameType | None, record: UserFiles) -> bool:
    """Return whether the innermost caller outside the libraries is a recorded source."""
    while frame is not None:
        module, file = str(frame.f_globals.get("__name__")), frame.f_code.co_filename
        if is_checker_module(module):
            return False
        if file.startswith("<frozen importlib"):  # a library is imported, since the loader reads the user's modules
            return False
        if any(_make_relative(name) in record.hashes for name in (file, os.path.realpath(file))):
            return True
        frame = frame.f_back
    return False


def _make_relative(path: str) -> str:
    with suppress(ValueError, OSError):  # it is on another drive, or the working folder is gone
        return os.path.relpath(path)
    return path


def _hash_file(path: str) -> str | None:
    if not os.path.isfile(path):  # reading a pipe would take its data away
        return None
    if not path.endswith(".py"):
        return hash_files([path])[path]
    with suppress(OSError), open(path, "rb") as file:
        return hashlib.file_digest(file, "sha256").hexdigest()
    return None
