"""Records what each module of the user was made from, since Python forgets it: its source, data files and values."""

from __future__ import annotations

import linecache
import os
import re
import sys
import time
from collections.abc import Callable, Iterator
from contextlib import suppress
from functools import cache, cached_property
from importlib.machinery import EXTENSION_SUFFIXES
from importlib.util import source_from_cache
from pathlib import Path
from types import CodeType, FrameType, ModuleType
from typing import Any
from weakref import WeakKeyDictionary

from . import syntax
from .fingerprints import Fingerprints, take_fingerprints

PRECEDE_FOLDERS = [Path(__file__).resolve().parents[2] / name for name in ("checker", "models", "proofs")]
STANDARD_LIBRARY = os.path.dirname(linecache.__file__)
MAX_COMPARED_BYTES = 2**24
"""A larger data file is compared by the time of its last change."""
READS_NO_FILE = re.compile(
    r"(precede|__future__|abc|bisect|collections|copy|dataclasses|enum|functools|heapq|itertools|math|operator|typing)\b"
)

RECORDS: WeakKeyDictionary[ModuleType, Record] = WeakKeyDictionary()
LATEST: dict[str, Record] = {}
"""The record of the caller's last import of each name, even if it has since been removed from `sys.modules`."""
on_use: list[Callable[[Record], None]] = []
"""Called for each module that a job executes or takes as it is."""
_running: dict[int, Record] = {}
"""The records of the modules that are being executed, by the address of their globals."""


class Record:
    """One import of a module. Unless `is_observed`, it came before precede's, and this is the state found later."""

    is_needed_later = True
    """False in a command, which has only one job."""

    def __init__(self, module: ModuleType, is_observed: bool) -> None:
        self.file, self.package = Path(module.__file__ or "").resolve(), module.__package__
        self.source = read_file(self.file)
        self.is_observed = is_observed
        self.is_source_certain = is_observed or getattr(module.__spec__, "_initializing", False)
        self.has_fresh_bytecode = False
        with suppress(OSError, AttributeError, TypeError):
            cached = os.stat(vars(module)["__spec__"].cached)
            self.has_fresh_bytecode = cached.st_mtime > self.file.stat().st_ctime
        self.data: dict[Path, bytes | None] = {}
        self.values: Fingerprints = {}
        self.finished = time.monotonic_ns()
        self.environment = hash(frozenset(os.environ.items()))
        self.reloaded = 0
        """When the module last got new contents in place, as from `importlib.reload`; like `finished` in ns."""

    @cached_property
    def imports(self) -> list[str]:
        """The absolute names that the source imports anywhere."""
        return [name for _, name in syntax.list_imports(syntax.parse(self.source), self.package)]

    def execute(self, code: CodeType, module: ModuleType) -> None:
        """Run the module's code, and record the files that it opens."""
        linecache.cache.pop(code.co_filename, None)  # explanations and proofs read the lines from there
        if self.is_needed_later and not _watch_files.cache_info().currsize and self._may_read_files():
            _watch_files()
        _running[id(vars(module))] = self
        try:
            exec(code, vars(module))
        finally:
            _running.pop(id(vars(module)), None)
        self.finish(module)

    def finish(self, module: ModuleType) -> None:
        """Note the present values and data files as those with which the import has ended."""
        if self.is_needed_later:
            self.data = {file: read_file(file) for file in (*self.data, *self._list_named_files())}
            self.values = take_fingerprints(module)
        self.finished = time.monotonic_ns()

    def announce_use(self) -> None:
        """Call the functions in `on_use`."""
        for callback in on_use:
            callback(self)

    def find_edit(self) -> Path | None:
        """Return a file that has changed since this record was made, if any."""
        files = {self.file: self.source} | self.data
        return next((file for file, contents in files.items() if read_file(file) != contents), None)

    def _may_read_files(self) -> bool:
        names = (name for name in self.imports if not READS_NO_FILE.match(name))
        is_beside = (self.file.with_name(f"{name.partition('.')[0]}.py").is_file() for name in names)
        return b"open" in (self.source or b"") or not all(is_beside)

    def _list_named_files(self) -> Iterator[Path]:
        """Yield the files that the source names, if it reads any. The hook misses native code and earlier imports."""
        may_read = re.search(rf"\b({syntax.READING_CALL.pattern})\(".encode(), self.source or b"")
        for name in syntax.list_file_names(syntax.parse(self.source)) if may_read else ():
            for folder in (self.file.parent, self.file.parent.parent, Path.cwd()):
                yield folder / name
            if not self.is_observed:
                yield from self.file.parent.glob(f"*/{Path(name).name}")
                yield from self.file.parent.glob(f"*{Path(name).name}")


def read_file(file: Path) -> bytes | None:
    """Return bytes that change with the contents of a file or the names in a folder; None if there is neither."""
    with suppress(OSError):
        if file.is_dir():
            return repr(sorted(set(os.listdir(file)) - {"__pycache__"})).encode()
        if file.is_file():  # reading a pipe would take its data away
            is_large = file.suffix != ".py" and file.stat().st_size > MAX_COMPARED_BYTES
            return b"%d" % file.stat().st_mtime_ns if is_large else file.read_bytes()
    return None


@cache
def _watch_files() -> None:
    sys.addaudithook(_note_file)  # Python cannot remove it again, and it slows `id` down


def _note_file(event: str, arguments: tuple[Any, ...]) -> None:
    if not _running or event not in ("open", "os.listdir", "os.scandir") or isinstance(arguments[0], int):
        return
    if event == "open" and arguments[2] & (os.O_WRONLY | os.O_TRUNC | os.O_APPEND):
        return
    file = Path(os.path.abspath(os.fsdecode(arguments[0] or ".")))
    frame: FrameType | None = sys._getframe(1)
    with suppress(ValueError):  # a file that is run by its path may be read as cached bytecode
        file = Path(source_from_cache(file))
    while frame and frame.f_code.co_name != "_find_and_load":  # what another import reads belongs to that
        if frame.f_globals.get("__name__") in ("importlib.metadata", __name__):
            return
        if (record := _running.get(id(frame.f_globals))) and not str(file).startswith(("/proc/", "/sys/")):
            record.data[file] = None
        frame = frame.f_back


def store_record(module: ModuleType, record: Record) -> None:
    """Make this the record of the module. If it differs from an earlier one, the module's importers are outdated."""
    if (earlier := LATEST.get(module.__name__)) and earlier.file == record.file:
        is_changed = earlier.find_edit() or any(other.reloaded > earlier.finished for other in RECORDS.values())
        # A reload also serves to read the environment again.
        has_new_values = any(old.data != record.values.get(name, old).data for name, old in earlier.values.items())
        has_new_input = has_new_values and earlier.environment != record.environment
        record.reloaded = record.finished if is_changed or has_new_input else earlier.reloaded
    RECORDS[module] = LATEST[module.__name__] = record


def list_user_modules() -> dict[str, ModuleType]:
    """Return the user's modules in `sys.modules`. Each that has a file gets a record, if it has none yet."""
    modules = {}
    for name, module in sys.modules.copy().items():
        if type(module) is not ModuleType or name.partition(".")[0] == "precede":
            continue
        if vars(module).get("__file__") and not getattr(module.__spec__, "has_location", True):
            continue  # it is a variant of a file, as of `precede ablate`
        if module in RECORDS or is_user_place(name, get_place(module)):
            modules[name] = module
            if module not in RECORDS and vars(module).get("__file__"):
                RECORDS[module] = LATEST[name] = Record(module, is_observed=False)
                if name != "__main__":
                    RECORDS[module].finish(module)
    return modules


def get_place(module: ModuleType) -> str:
    """Return the file of a module, or the first folder of a package without one; else ""."""
    namespace = getattr(module, "__dict__", {})
    with suppress(KeyError):  # such a package has lost its parent
        return namespace.get("__file__") or next(iter(namespace.get("__path__", ())), "")
    return ""


def is_user_place(name: str, place: str) -> bool:
    """Return whether the module `name` in this file or folder is the user's, and is written in Python."""
    if not place or place.startswith(STANDARD_LIBRARY) or "site-packages" in place or "dist-packages" in place:
        return False
    top = Path(place.removesuffix("__init__.py")).absolute()
    for _ in range(name.count(".")):
        top = top.parent
    return (place.endswith(".py") or os.path.isdir(place)) and not _is_library(top)


@cache
def _is_library(top: Path) -> bool:
    """Return whether a top-level module has compiled parts, which load only once, or is from `pip install --target`."""
    if (top / "__init__.py").is_file() and any(top.rglob(f"*{EXTENSION_SUFFIXES[0]}")):
        return True
    entry = re.compile(rb"^%s[/,]" % re.escape(os.fsencode(top.name)), re.MULTILINE)
    return any(entry.search(record.read_bytes()) for record in top.parent.glob("*.dist-info/RECORD"))


def find_home(cls: type) -> ModuleType | None:
    """Return the module that defines a class, even if `sys.modules` has another of that name now."""
    named = (module for module in list(RECORDS) if vars(module).get("__name__") == cls.__module__)
    homes = (module for module in named if look_up(module, cls.__qualname__) is cls)
    return next(homes, sys.modules.get(cls.__module__))


def look_up(owner: Any, dotted_name: str) -> Any:
    """Return a member such as "Mine.Kind" of a module, or None."""
    for name in dotted_name.split("."):
        owner = getattr(owner, "__dict__", {}).get(name)
    return owner
