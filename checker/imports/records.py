"""Remembers what is known of each module that a job has used: its source, and how old its import is at most."""

from __future__ import annotations

import ast
import os
import sys
from collections.abc import Callable
from contextlib import suppress
from functools import cached_property
from importlib.machinery import ModuleSpec
from pathlib import Path
from types import CodeType, ModuleType
from weakref import WeakKeyDictionary

from . import syntax
from .findings import Doubt
from .namespaces import get_home_name, look_up
from .places import get_origin, get_place
from .process import Moment, find_start, is_new_and_read, read_change_time, take_moment

RECORDS: WeakKeyDictionary[ModuleType, Record] = WeakKeyDictionary()
on_use: list[Callable[[Record], None]] = []
"""Called for each module that a job executes or takes as it is."""
_last_seen: dict[Path, tuple[Moment, bytes]] = {}
"""When a job last used each file, and its text then. An import of the caller that the job has not found is younger."""
_read_by_others: dict[Path, tuple[float, bool]] = {}
"""For each file that precede has read: the time of its last change, and whether it was new and read before that."""


class Record:
    """One import of a module, which happened after the moment `since`."""

    def __init__(self, module: ModuleType, since: Moment, is_source_known: bool) -> None:
        self.file, self.package = Path(get_place(module)).resolve(), look_up(module, "__package__")
        self.is_own = False
        """Whether precede has run the module, and so knows the environment before and after."""
        self.spec = look_up(module, "__spec__")
        """`importlib.reload` replaces it."""
        self.since = since
        self.finished = take_moment()
        """A moment at which the import had ended."""
        self.patched = 0.0
        """When a job found that the module had got edited constants in place, in seconds since the epoch."""
        self.is_before: dict[str, bool] = {}
        """For some other modules: whether this import ended before theirs."""
        self.source = read_source(self.file)
        """The file's text when the record was made."""
        self.is_source_known = is_source_known
        """Whether the module is taken to be made from `source`."""
        self.source_doubt: Doubt | None = None
        """The doubt that remains about that."""
        self.is_edited = False
        """Whether the module is known to be older than `source`."""
        self.earlier_code: CodeType | None = None
        """In that case, the bytecode that its import has left on disk."""
        self.earlier_source = _last_seen[self.file][1] if self.file in _last_seen else None
        """The text that an earlier job has seen."""
        self.data: set[Path] = set()
        """The data files that the caller's import is known to have read."""

    @cached_property
    def tree(self) -> ast.Module:
        """The syntax tree of the source."""
        return syntax.parse(self.source)

    @cached_property
    def imports(self) -> list[str]:
        """The absolute names that the source imports anywhere, with their packages."""
        return syntax.list_imported_names(self.tree, self.package)

    @cached_property
    def statements(self) -> list[syntax.Statement]:
        """The statements whose results the module keeps."""
        return list(syntax.list_statements(self.tree, self.package))

    def mark_seen(self) -> None:
        """Note that a job has looked for the caller's import of the file."""
        _last_seen[self.file] = take_moment(), self.source

    def announce_use(self) -> None:
        """Call the functions in `on_use`."""
        for callback in on_use:
            callback(self)


def find_record(module: ModuleType) -> Record:
    """Return the record of a module of the user. It is made when a job first sees that import."""
    if module not in RECORDS or RECORDS[module].spec is not look_up(module, "__spec__"):
        file = Path(get_place(module)).resolve()
        since = _last_seen[file][0] if file in _last_seen else find_start()
        RECORDS[module] = Record(module, since, is_source_known=False)
    return RECORDS[module]


def seems_imported_as_created(file: Path) -> bool:
    """Return whether a file was never edited, and something other than precede has read it."""
    changed = read_change_time(file)
    if file not in _read_by_others or _read_by_others[file][0] != changed:
        _read_by_others[file] = changed, is_new_and_read(file)
    return _read_by_others[file][1]


def read_source(file: Path) -> bytes:
    """Return the text of a Python file; nothing if it is gone, or is the folder of a package."""
    seems_imported_as_created(file)  # reading destroys the evidence, so it is taken now
    with suppress(OSError):
        if os.path.isfile(file):  # reading a pipe would take its data away
            return file.read_bytes()
    return b""


def is_same_place(spec: ModuleSpec, module: ModuleType) -> bool:
    """Return whether a module was imported from the place that was found."""
    place = RECORDS[module].file if module in RECORDS else Path(get_place(module)).resolve()
    return Path(get_origin(spec)).resolve() == place


def find_home(cls: type) -> ModuleType | None:
    """Return the module that defines a class, even if `sys.modules` has another of that name now."""
    named = (module for module in list(RECORDS) if get_home_name(module) == cls.__module__)
    homes = (module for module in named if look_up(module, cls.__qualname__) is cls)
    return next(homes, sys.modules.get(cls.__module__))
