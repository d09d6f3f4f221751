"""Gives the files of a job their modules, by Python's own import and under their ordinary names.

A `Scope` is a set of changes to `sys.modules` and `sys.path`: the modules that the job imports are added, in place
of others of their names. At most one scope is current, which means that its changes are applied. So the caller gets its
own modules back after a job, and two models can each have a `config.py`. Only while a scope is current does precede
have a finder in `sys.meta_path`.
"""

import linecache
import os
import sys
from collections.abc import Callable, Iterable, Mapping, Sequence
from contextlib import AbstractContextManager, nullcontext
from contextvars import ContextVar
from importlib.machinery import ModuleSpec, PathFinder, SourceFileLoader
from operator import delitem, setitem
from pathlib import Path
from threading import RLock, active_count
from types import CodeType, ModuleType
from typing import Any, ClassVar, cast

from .namespaces import get_home_name, is_module, look_up, read_namespace
from .places import get_origin, get_place, is_user_place
from .process import take_moment
from .records import RECORDS, Record, is_same_place

user_code_lock = RLock()
"""Held while user code runs, because the current scope, the coverage marks and `sys.stdout` are shared by threads."""
if hasattr(os, "register_at_fork"):  # no child may inherit the lock from a thread that it lacks
    os.register_at_fork(
        before=user_code_lock.acquire, after_in_parent=user_code_lock.release, after_in_child=user_code_lock.release
    )
job_scopes: ContextVar[list[Scope] | None] = ContextVar("job_scopes", default=None)
"""The scopes of the job that this thread runs."""

Compiler = Callable[[bytes, ModuleType], CodeType]
Table = dict[str, Any] | type
_ABSENT: Any = object()


class OutdatedModule(Exception):
    """A module or an object of the caller is older than a change. The message says what to reload."""


class Scope:
    """The modules of the named files of one folder, and of their properties. `with scope:` makes it current."""

    current: ClassVar[Scope | None] = None
    _enclosing: ClassVar[list[Scope | None]] = []

    def __init__(self, folders: Sequence[str] = ()) -> None:
        self.folders = list(folders)
        """Where modules are looked for before `sys.path`."""
        self.modules: dict[Path, ModuleType] = {}
        """The one module of each file."""
        self.own: set[ModuleType] = set()
        """The modules that precede has run."""
        self.taken: list[ModuleType] = []
        """The caller's modules that the job uses as they are."""
        self.assigned: set[object] = set()
        """The names of the caller's variables that the job's files have changed."""
        self.adopt: Callable[[Scope, Iterable[str], Path | None], None] = lambda scope, names, file: None
        """Takes or hides the caller's modules with these names or this file. A worker process has no caller."""
        self.on_take: Callable[[list[ModuleType]], None] | None = None
        self.preferred_folder: str | None = None
        """A folder whose files replace the caller's modules of the same names."""
        self.is_for_job = True
        """False for a node, which shares the caller's modules."""
        self.failure: tuple[BaseException, Path] | None = None
        """The last exception of an import, with the innermost file whose import it has ended."""
        self.has_companions = False
        """Whether the caller has passed objects that use its own modules, which therefore cannot be replaced."""
        self.compilers: dict[Path, tuple[str, Compiler]] = {}
        """For each named file, its path as it was typed, and the function that instruments it."""
        self.on_switch: list[Callable[[], None]] = []
        self.refusal: OutdatedModule | None = None
        """The last refusal, which a `try` around an import may have swallowed."""
        self.shadowed: dict[str, dict[str, ModuleType]] | None = None
        """While a script is loaded: by top-level name, the modules that give way to its neighbours."""
        self.first_entry: str | None = None
        """While a file is loaded, the former start of `sys.path`. What the file inserts before it comes first."""
        self._entries: dict[tuple[int, str], tuple[Table, Any]] = {}
        """For each changed entry of a table, that table and the value which the next switch puts there."""
        self._portions: dict[str, list[str]] = {}
        self._appended: list[str] = []

    def __reduce__(self) -> tuple[Any, ...]:
        return Scope, (self.folders,)  # the modules travel with the model

    def __enter__(self) -> None:
        user_code_lock.acquire()
        Scope._enclosing.append(Scope.current)
        switch_scope(self)

    def __exit__(self, *exception: object) -> None:
        try:
            switch_scope(Scope._enclosing.pop())
        finally:
            user_code_lock.release()

    def _swap(self) -> None:
        for (address, key), (table, value) in self._entries.items():
            self._entries[address, key] = table, read_table(table).get(key, _ABSENT)
            _put(table, key, value)
        if Scope.current is self:  # libraries and child processes must not find a neighbour first
            self._appended = [folder for folder in self.folders if folder not in sys.path]
            sys.path += self._appended
        else:
            sys.path[:] = [folder for folder in sys.path if folder not in self._appended]
        for callback in self.on_switch:
            callback()

    def own_entry(self, table: Table, key: str, before: Mapping[str, Any] | None = None) -> None:
        """Confine changes of `table[key]` to this scope, which is current. `before` is an earlier copy of the table."""
        self._entries.setdefault(
            (id(table), key), (table, (read_table(table) if before is None else before).get(key, _ABSENT))
        )

    def bind(self, name: str, module: ModuleType | None) -> None:
        """Let `import name` give this module within the scope; for None, let it look for the file."""
        package, _, child = name.rpartition(".")
        tables: list[tuple[dict[str, Any], str]] = [(sys.modules, name)]
        if package in sys.modules and is_module(look_up(sys.modules[package], child, sys)):
            tables.append((vars(sys.modules[package]), child))
        for table, key in tables:
            self.own_entry(table, key)
            _put(table, key, module or _ABSENT)

    def list_own_modules(self) -> dict[str, ModuleType]:
        """Return the modules that this scope, which is current, has imported, in the order of `sys.modules`."""
        bound = {name: one for name, one in sys.modules.copy().items() if (id(sys.modules), name) in self._entries}
        own = {id(module) for module in self.own}
        return {name: module for name, module in bound.items() if id(module) in own or name in self._portions}

    def has_imported(self, module: ModuleType) -> bool:
        """Return whether a module is one that this scope has run, or a package without a file that it has found."""
        return module in self.own or get_home_name(module) in self._portions

    def locate(self, name: str, path: Sequence[str] | None = None) -> ModuleSpec | None:
        """Find a module of the user: in the `folders`, on Python's path, and last in the working folder.

        Notebooks have the working folder first, and the command not at all. Here both find the same modules.
        """
        if path is None:
            ahead = sys.path[: sys.path.index(self.first_entry)] if self.first_entry in sys.path else []
            others = [entry for entry in sys.path if entry not in ("", os.getcwd())]
            path = [*map(os.path.abspath, (*ahead, *self.folders, *others, ""))]
        for folder in path:
            # A finder lists its folder again only if the folder's time has changed, and that time may be coarse.
            if is_user_place("", folder):
                sys.path_importer_cache.pop(folder, None)
        spec = PathFinder.find_spec(name, path)
        if spec is None or spec.origin is None:  # an editable installation has a finder of its own
            installed = find_ordinarily(name, path if "." in name else None)
            spec = installed if installed and installed.origin else spec
        return spec if spec and is_user_place(name, get_origin(spec)) else None

    def find_spec(self, name: str, path: Sequence[str] | None) -> ModuleSpec | None:
        """Find a module for an import within this scope; None for a library, which Python imports as usual."""
        package = name.rpartition(".")[0]
        if package and not is_user_place(package, get_place(sys.modules[package])):
            return None
        if not package and name not in (self.shadowed or ()) and is_library(name):
            return None
        spec = self.locate(name, self._portions.get(package, path))
        if spec and name not in sys.modules:  # else it is reloaded
            self.bind(name, None)
        if spec and spec.origin is None:  # Python would search for these folders again, in the order of `sys.path`
            self._portions[name] = list(spec.submodule_search_locations or ())
        return spec

    def execute(self, module: ModuleType) -> None:
        """Run a module from its source, unless its file has a module already. Raises OutdatedModule."""
        record, name = Record(module, take_moment()), module.__name__
        record.is_source_known = True
        self.own.add(module)
        self.adopt(self, (), record.file)
        if self.modules.setdefault(record.file, module) is not module:
            sys.modules[name] = self.modules[record.file]  # Python's import returns this one
            return
        try:
            RECORDS[module] = record
            if name in (self.shadowed or ()) and not hasattr(module, "__path__"):
                # The analyses find a module by its name, and trust those of libraries.
                module.__name__ = find_free_name(name)
                self.bind(module.__name__, module)
            module.__file__, compiler = self.compilers.get(record.file, (module.__file__, compile_source))
            code = compiler(record.source or record.file.read_bytes(), module)
            self.adopt(self, record.imports, None)
            self.shadow({name.partition(".")[0] for name in record.imports}, record.file)
            record.mark_seen(record.since)
            record.announce_use()
            linecache.cache.pop(code.co_filename, None)  # explanations and proofs read the lines from there
            run_module_code(code, module)
            record.checked = take_moment()
        except BaseException as error:
            del self.modules[record.file]
            self.refusal = error if isinstance(error, OutdatedModule) else self.refusal
            self.failure = self.failure if self.failure and self.failure[0] is error else (error, record.file)
            raise

    def shadow(self, names: Iterable[str], importer: Path) -> None:
        """Let the neighbours of a script take these top-level names from other modules, until the script is loaded."""
        for name in names:
            if self.shadowed is None or name in self.shadowed or name in ("precede", *sys.builtin_module_names):
                continue
            neighbour = PathFinder.find_spec(name, self.folders[:1])
            if not neighbour or not neighbour.origin or not is_user_place(name, neighbour.origin):
                continue
            holder = sys.modules.get(name)
            is_taken = not is_same_place(neighbour, holder) if holder else is_library(name)
            if is_taken and Path(neighbour.origin).resolve() != importer:  # a model queue.py may import Python's queue
                self.shadowed[name] = pop_package(name)
                for key in self.shadowed[name]:
                    self.own_entry(sys.modules, key, self.shadowed[name])


def run_module_code(code: CodeType, module: ModuleType) -> None:
    """Run the top level of a user's module."""
    exec(code, vars(module))


def read_table(table: Table) -> Mapping[str, Any]:
    """Return a dict itself, or the attributes of a class."""
    return read_namespace(table) if isinstance(table, type) else table


def _put(table: Table, key: str, value: Any) -> None:
    assign, delete = (setattr, delattr) if isinstance(table, type) else (setitem, delitem)
    if value is not _ABSENT:
        assign(cast(Any, table), key, value)
    elif key in read_table(table):
        delete(cast(Any, table), key)


def switch_scope(scope: Scope | None) -> None:
    """Make this scope current; None stands for the caller's own modules."""
    with user_code_lock:
        if scope is not Scope.current:
            previous, Scope.current = Scope.current, scope
            for changed in filter(None, (previous, scope)):
                changed._swap()
            if previous is None:
                _FINDER.install()
            elif scope is None:
                _FINDER.remove()


def enter_scope(scope: Scope | None) -> AbstractContextManager[object]:
    """Return the context in which to run a model's code directly. A model that is not from a file has no scope."""
    return scope or nullcontext()


def compile_source(source: bytes, module: ModuleType) -> CodeType:
    """Compile a module without cached bytecode, which misses an edit of equal size within a second."""
    return compile(source, module.__file__ or "", "exec", dont_inherit=True)


def pop_package(top: str) -> dict[str, ModuleType]:
    """Remove a top-level module and its submodules from `sys.modules`, and return them."""
    return {name: sys.modules.pop(name) for name in sys.modules.copy() if name.partition(".")[0] == top}


def is_library(name: str) -> bool:
    """Return whether a top-level name is that of a module of Python or of an installed library."""
    if name in sys.stdlib_module_names or name == "precede":
        return True
    spec = find_ordinarily(name, None)
    return spec is not None and not is_user_place(name, get_origin(spec))


def find_free_name(name: str) -> str:
    """Return the name, with underscores appended if another module has it."""
    while name in sys.modules or is_library(name):
        name += "_"
    return name


def find_ordinarily(name: str, path: Sequence[str] | None) -> ModuleSpec | None:
    """Find a module as Python does without precede."""
    finders = [finder for finder in sys.meta_path[sys.meta_path.index(PathFinder) :] if hasattr(finder, "find_spec")]
    return next(filter(None, (finder.find_spec(name, path) for finder in finders)), None)


def _get_importing_scope() -> Scope | None:
    """Return the current scope, unless a thread of the caller imports beside a job."""
    return Scope.current if Scope._enclosing or job_scopes.get() is not None or active_count() == 1 else None


class ScopeLoader(SourceFileLoader):
    """Runs a module of the user for the current scope."""

    def exec_module(self, module: ModuleType) -> None:
        """Run the module."""
        if scope := _get_importing_scope():
            scope.execute(module)
        else:
            super().exec_module(module)


class _Finder:
    """Lets the current scope import the user's modules.

    It is put into a copy of `sys.meta_path`. Another thread may be going through that list, and would skip a finder if
    an earlier one were removed from it.
    """

    def install(self) -> None:
        self._callers_finders = sys.meta_path
        position = sys.meta_path.index(PathFinder)
        sys.meta_path = [*sys.meta_path[:position], self, *sys.meta_path[position:]]

    def remove(self) -> None:
        self._callers_finders[:] = [finder for finder in sys.meta_path if finder is not self]
        sys.meta_path = self._callers_finders

    def find_spec(self, name: str, path: Sequence[str] | None = None, target: Any = None) -> ModuleSpec | None:
        scope = None if name.startswith("precede.") else _get_importing_scope()
        spec = scope.find_spec(name, path) if scope else None
        if spec and type(spec.loader) is SourceFileLoader:
            spec.loader = ScopeLoader(name, spec.loader.path)
        return spec


_FINDER = _Finder()
for _function in (ScopeLoader.exec_module, run_module_code):
    # `warnings` skips the frames of such files, so a module's warning is still blamed on its importer.
    _function.__code__ = _function.__code__.replace(co_filename="<precede's importlib._bootstrap>")
