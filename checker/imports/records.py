"""Remembers what is known of each module that a job has used: its source, and how old its import is at most."""

import os
import sys
import traceback
from collections.abc import Callable
from contextlib import suppress
from functools import cache
from importlib import reload
from importlib.machinery import ModuleSpec
from pathlib import Path
from types import ModuleType
from weakref import WeakKeyDictionary

from .namespaces import get_home_name, look_up
from .places import get_origin, get_place
from .process import Moment, find_start, is_new, is_read, read_change_time
from .syntax import Source

RECORDS: WeakKeyDictionary[ModuleType, Record] = WeakKeyDictionary()
on_use: list[Callable[[Record], None]] = []
"""Called for each module that a job executes or takes as it is."""
_last_seen: dict[Path, Moment] = {}
"""When a job last used each file. An import of the caller that the job has not found is younger."""


class Record:
    """One import of a module, which happened after the moment `since`."""

    def __init__(self, module: ModuleType, since: Moment) -> None:
        self.file, self.since = Path(get_place(module)).resolve(), since
        self.spec = look_up(module, "__spec__")
        """`importlib.reload` replaces it."""
        self.package = getattr(self.spec, "parent", None)
        self.is_reloaded = self.spec is not None and not hasattr(self.spec, "_initializing")
        """Only an ordinary import leaves that attribute. Nothing tells when the reload took place."""
        self.has_failed = self.is_reloaded and _has_raised(self.spec)
        """Whether that reload is known to have ended with an exception, which leaves old values in the module."""
        self.checked: Moment | None = None
        """The last moment at which the import had ended, and was taken as current."""
        self.syntax = Source(read_source(self.file), self.package)
        self.is_source_known: bool | None = None
        """Whether the module is taken to be made from `source`; None until that is examined."""
        self.data: set[Path] = set()
        """The data files that the caller's import is known to have read."""

    @property
    def source(self) -> bytes:
        """The text of the file."""
        return self.syntax.text

    @property
    def imports(self) -> list[str]:
        """The absolute names that the source imports anywhere, with their packages."""
        return self.syntax.imports

    def seems_to_have_read(self, file: Path) -> bool:
        """Return whether a file that has changed since the moment `since` seems to have done so before the import."""
        return _is_read_by_others(file, read_change_time(file)) and (self.is_reloaded or is_new(file))

    def mark_seen(self, now: Moment) -> None:
        """Note that a job has looked for the caller's import of the file."""
        _last_seen[self.file] = now._replace(inputs={**now.inputs, self.file: read_change_time(self.file)})

    def announce_use(self) -> None:
        """Call the functions in `on_use`."""
        for callback in on_use:
            callback(self)


def find_record(module: ModuleType) -> Record:
    """Return the record of a module of the user. It is made when a job first sees that import."""
    if module not in RECORDS or RECORDS[module].spec is not look_up(module, "__spec__"):
        RECORDS[module] = Record(module, _last_seen.get(Path(get_place(module)).resolve()) or find_start())
    return RECORDS[module]


def _has_raised(spec: ModuleSpec) -> bool:
    """Return whether the last exception that a notebook or a prompt has shown came from the reload with this spec."""
    frames = (frame for frame, _ in traceback.walk_tb(getattr(sys, "last_traceback", None)))
    return any(frame.f_code is reload.__code__ and frame.f_locals.get("spec") is spec for frame in frames)


@cache
def _is_read_by_others(file: Path, change_time: float) -> bool:
    return is_read(file)


def read_source(file: Path) -> bytes:
    """Return the text of a Python file; nothing if it is gone, or is the folder of a package."""
    _is_read_by_others(file, read_change_time(file))  # reading destroys the evidence, so it is taken now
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
