"""Imports the modules of a user's file anew, from their source, and apart from those of the calling program.

Python imports a module once, under one name for the whole process. A model would then get the old text of an edited
file, or the `counts.py` of another folder. So each file that precede runs has an `ImportScope`, in which `import
counts` loads a private module such as `precede_user_3.counts`. Installed libraries are imported as usual.

The code of a scope has its own `__import__`, so this also holds for an import that a function executes later.
"""

from __future__ import annotations

import builtins
import importlib
import linecache
import os
import re
import sys
from collections import Counter
from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import contextmanager, suppress
from importlib.machinery import (
    EXTENSION_SUFFIXES,
    BuiltinImporter,
    FrozenImporter,
    ModuleSpec,
    PathFinder,
    SourceFileLoader,
)
from importlib.util import find_spec, spec_from_file_location
from itertools import count, takewhile
from pathlib import Path
from types import CodeType, ModuleType
from typing import Any

SCOPE_NAME = re.compile(r"precede_user_\d+")
"""The name of a scope, with which the names of all its modules begin."""
SCOPED_BUILTINS: dict[str, Any] = {}
"""The `__builtins__` of the modules of all scopes: those of Python, except for `__import__`."""

_scopes: dict[str, ImportScope] = {}
_scope_numbers = count(1)


class ImportScope:
    """The user's modules that one `file` imports, directly or not.

    The file of a property has the scope of its model as `parent`, and takes from there the modules that both find.
    `adopts` is asked if the calling program has imported the same file already. If it returns True for that module,
    the scope uses it, and loads no copy.
    """

    def __init__(
        self,
        file: Path,
        parent: ImportScope | None = None,
        adopts: Callable[[ModuleType], bool] | None = None,
    ) -> None:
        names = (f"precede_user_{number}" for number in _scope_numbers)
        self.name = next(name for name in names if name not in _scopes)  # a worker also has those of its parent process
        self.file, self.parent, self._adopts = file.resolve(), parent, adopts
        self.sources: dict[Path, bytes] = {}
        """The text of each file as it was loaded."""
        self.locations: dict[str, ModuleSpec] = {}
        """Where each top-level module of this scope was found."""
        self._resolved: dict[str, str] = {}
        self._working_folder = os.getcwd()
        self._original_path = list(sys.path)
        self._final_folders: list[str] | None = None
        self.is_running = False
        self._register()

    def __getstate__(self) -> dict[str, Any]:
        return vars(self) | {"_adopts": None}  # another process has not the modules of the calling program

    def __setstate__(self, state: dict[str, Any]) -> None:
        vars(self).update(state)
        self._register()

    def _register(self) -> None:
        _scopes[self.name] = self
        package = sys.modules[self.name] = ModuleType(self.name)
        package.__path__ = []
        _refresh_builtins()
        if _FINDER not in sys.meta_path:
            sys.meta_path.insert(0, _FINDER)

    def read_source(self, file: str | Path) -> bytes:
        """Return the text of a file, which is read only once. Raises OSError."""
        resolved = Path(file).resolve()
        if resolved not in self.sources:
            self.sources[resolved] = resolved.read_bytes()
            linecache.cache.pop(str(file), None)  # explanations and proofs read the lines from there
        return self.sources[resolved]

    @contextmanager
    def running_file(self) -> Iterator[None]:
        """Enclose the execution of the file. The folders of user code that it adds to `sys.path` stay its own.

        Meanwhile, libraries such as `pickle` and `importlib.resources` find its modules by their plain names too.
        """
        earlier_modules = set(sys.modules)
        sys.path.append(folder := str(self.file.parent))
        self.is_running = True
        try:
            yield
        except BaseException:
            for name in [name for name in sys.modules.copy() if name.partition(".")[0] == self.name]:
                del sys.modules[name]
            raise
        finally:
            self.is_running = False
            self._forget_plain_names(sys.modules.keys() - earlier_modules)
            _refresh_builtins()
            self._final_folders = self._list_folders()
            used = {Path(folder), *map(_find_top_folder, self.locations.values())}
            added = Counter(sys.path) - Counter(self._original_path)
            for entry in added.elements():
                if Path(os.path.abspath(entry)) in used:
                    del sys.path[-1 - sys.path[::-1].index(entry)]  # the last one, as the caller may have it too

    def _forget_plain_names(self, new_names: set[str]) -> None:
        own = set()
        for name in new_names:
            spec = getattr(sys.modules[name], "__spec__", None)
            is_beside = spec is not None and "." not in name and _find_top_folder(spec) == self.file.parent
            is_alias = find_scope(getattr(spec, "name", "")) is self
            is_shared = self._resolved.get(name) == name
            if (is_alias or is_beside) and not is_shared and not find_scope(name):
                own.add(name)
        for name in new_names:
            if name in own or name.partition(".")[0] in own:
                del sys.modules[name]

    def resolve(self, name: str) -> str:
        """Return the key in `sys.modules` of the module that `import name` means in this scope."""
        top, dot, rest = name.partition(".")
        if top not in self._resolved:
            resolved = self._resolve_top_level(top)
            if resolved is None:  # the file may extend `sys.path`, and try again
                return name
            self._resolved[top] = resolved
        return self._resolved[top] + dot + rest

    def has_resolved(self, name: str) -> bool:
        """Return whether this scope has found the top-level package of a module already."""
        return name.partition(".")[0] in self._resolved

    def list_modules(self) -> dict[str, ModuleType]:
        """Return the private modules that were imported so far, by the names that the user's code has for them."""
        prefix = f"{self.name}."
        return {name.removeprefix(prefix): one for name, one in sys.modules.copy().items() if name.startswith(prefix)}

    def _resolve_top_level(self, name: str) -> str | None:
        is_fixed = name in ("precede", "__main__") or BuiltinImporter.find_spec(name) or FrozenImporter.find_spec(name)
        if is_fixed or SCOPE_NAME.match(name):
            return name
        spec = self._locate(name)
        if spec is None:
            return None
        if not _is_user_source(spec, self.file.parent):
            self._expose_library(spec)
            return name
        if self.parent is not None and _is_same_place(spec, self.parent._locate(name)):
            return self.parent.resolve(name)
        imported = sys.modules.get(name)
        if imported and self._adopts and _is_same_place(spec, imported.__spec__) and self._adopts(imported):
            return name
        self.locations[name] = spec
        return f"{self.name}.{name}"

    def _expose_library(self, spec: ModuleSpec) -> None:
        """Let Python find a compiled module or a library that lies beside the file."""
        folder = self.file.parent
        if _find_top_folder(spec) == folder and str(folder) not in sys.path:
            sys.path.append(str(folder))

    def _locate(self, name: str) -> ModuleSpec | None:
        folders = self._list_folders()
        spec = _search_folders(name, folders)
        if spec is not None and spec.origin == str(self.file):  # as a model queue.py that imports Python's queue
            spec = _search_folders(name, [one for one in folders if Path(one) != self.file.parent]) or spec
        if spec is None or spec.origin is None:
            with suppress(ValueError, ImportError):  # an editable installation has a finder of its own
                other = find_spec(name)
                if other is not None and other.has_location:
                    return spec_from_file_location(name, other.origin)
        return spec

    def _list_folders(self) -> list[str]:
        """Return the search path: that of `python file.py`, then that of the parent, then the working folder.

        `python -m` and notebooks put the working folder first, and the command `precede` does not have it at all. Here
        all have it last, so that they find the same modules.
        """
        path = list(sys.path)
        added_first = list(takewhile(lambda entry: entry not in self._original_path[:1], path))
        others = path[len(added_first) :]
        if others[:1] == [self._working_folder]:
            del others[0]
        own = self._final_folders or [*added_first, str(self.file.parent)]
        inherited = self.parent._list_folders() if self.parent else []
        entries = (*own, *added_first, *filter(None, others), *inherited, self._working_folder)
        return list(dict.fromkeys(os.path.abspath(entry) for entry in entries))


def find_scope(module_name: str) -> ImportScope | None:
    """Return the scope to which a module belongs, if any."""
    match = SCOPE_NAME.match(module_name)
    return _scopes.get(match[0]) if match else None


def resolve_import(namespace: Mapping[str, Any], name: str) -> str:
    """Return the key in `sys.modules` of the module that `import name` means for code with these globals."""
    scope = find_scope(str(namespace.get("__name__")))
    return scope.resolve(name) if scope and name else name


def find_imported(namespace: Mapping[str, Any], names: Sequence[str]) -> dict[str, ModuleType]:
    """Return those of the named modules that code with these globals has at hand, without looking for any file."""
    scope = find_scope(str(namespace.get("__name__")))
    keys = {name: scope.resolve(name) if scope and scope.has_resolved(name) else name for name in names}
    return {name: sys.modules[key] for name, key in keys.items() if key in sys.modules}


def hide_scope_names(text: str) -> str:
    """Return a message in which private modules have the names that the user knows."""
    return re.sub(rf"{SCOPE_NAME.pattern}[._]", "", text)


def _search_folders(name: str, folders: Sequence[str]) -> ModuleSpec | None:
    for folder in folders:
        # A finder lists its folder again only if the folder's time has changed, and that time may be coarse.
        if not _is_library_folder(Path(folder)) and os.path.isdir(folder):
            sys.path_importer_cache.pop(folder, None)
    spec = PathFinder.find_spec(name, folders)
    if spec is not None and spec.submodule_search_locations is not None:
        spec.submodule_search_locations = list(spec.submodule_search_locations)  # else it follows `sys.path`
    return spec


def _list_places(spec: ModuleSpec) -> list[Path]:
    """Return the folders of a package, or the file of a module."""
    return [Path(place) for place in spec.submodule_search_locations or [spec.origin or ""]]


def _find_top_folder(spec: ModuleSpec) -> Path:
    return _list_places(spec)[0].parent


def _is_same_place(spec: ModuleSpec, other: ModuleSpec | None) -> bool:
    return other is not None and _list_places(spec)[0].resolve() == _list_places(other)[0].resolve()


def _is_library_folder(folder: Path) -> bool:
    is_standard = folder.is_relative_to(Path(linecache.__file__).parent)
    return is_standard or not {"site-packages", "dist-packages"}.isdisjoint(folder.parts)


def _is_user_source(spec: ModuleSpec, beside: Path) -> bool:
    """Return whether a top-level module is the user's, and is written in Python. Compiled code loads only once."""
    if spec.origin is not None and not isinstance(spec.loader, SourceFileLoader):
        return False
    for place in _list_places(spec):
        if (place.parent != beside and _is_library_folder(place.parent)) or _was_installed(place):
            return False
        # Any folder can be imported, so only a real package is searched.
        if spec.origin and place.is_dir() and any(place.rglob(f"*{EXTENSION_SUFFIXES[0]}")):
            return False
    return True


def _was_installed(place: Path) -> bool:
    """Return whether an installer has put a module or a package there, as `pip install --target` does."""
    entry = re.compile(rb"^%s[/,]" % re.escape(os.fsencode(place.name)), re.MULTILINE)
    return any(entry.search(record.read_bytes()) for record in place.parent.glob("*.dist-info/RECORD"))


class ScopedLoader(SourceFileLoader):
    """Runs a module of a scope. It ignores cached bytecode, which misses an edit of equal size within a second."""

    def get_code(self, fullname: str) -> CodeType:
        """Compile the source."""
        scope = find_scope(fullname)
        assert scope is not None
        return compile(scope.read_source(self.path), self.path, "exec", dont_inherit=True)

    def exec_module(self, module: ModuleType) -> None:
        """Run the module, with the imports of its scope."""
        vars(module)["__builtins__"] = SCOPED_BUILTINS
        super().exec_module(module)


class _ScopeFinder:
    """Finds the private modules of scopes, and no others."""

    def find_spec(self, fullname: str, path: Sequence[str] | None, target: Any = None) -> ModuleSpec | None:
        package, _, name = fullname.partition(".")
        if package not in _scopes:
            return None
        found = _search_folders(fullname, path) if path else _scopes[package].locations.get(name)
        if found is None:
            return None
        if found.origin is None:  # a folder without __init__.py
            spec = ModuleSpec(fullname, None)
            spec.submodule_search_locations = found.submodule_search_locations
            return spec
        if not isinstance(found.loader, SourceFileLoader):
            return found
        return spec_from_file_location(fullname, found.origin, loader=ScopedLoader(fullname, found.origin))


_FINDER = _ScopeFinder()


def _refresh_builtins() -> None:
    SCOPED_BUILTINS.update(vars(builtins) | {"__import__": _import_in_scope})


def _import_in_scope(
    name: str, globals: Any = None, locals: Any = None, fromlist: Sequence[str] = (), level: int = 0
) -> ModuleType:
    """Do what `__import__` does, for the code of a scope."""
    if level:  # a relative import stays within its private package
        return builtins.__import__(name, globals, locals, fromlist, level)
    namespace = globals or sys._getframe(1).f_globals
    resolved = resolve_import(namespace, name)
    module = builtins.__import__(resolved, globals, locals, fromlist)
    scope = find_scope(resolved)
    if scope and scope.is_running and name not in sys.stdlib_module_names:
        sys.modules.setdefault(name, sys.modules[resolved])
    if resolved != name and not fromlist:  # `import a.b` binds `a`, and not the package of the scope
        return sys.modules[resolve_import(namespace, name.partition(".")[0])]
    return _SCOPED_IMPORTLIB if module is importlib else module


def _import_by_name(name: str, package: str | None = None) -> ModuleType:
    """Do what `importlib.import_module` does, for the code of a scope. The original bypasses `__import__`."""
    namespace = sys._getframe(1).f_globals
    if name.startswith("."):
        return importlib.import_module(name, resolve_import(namespace, package or ""))
    return importlib.import_module(resolve_import(namespace, name))


_SCOPED_IMPORTLIB = ModuleType("importlib")
vars(_SCOPED_IMPORTLIB).update(import_module=_import_by_name, __getattr__=importlib.__getattribute__)
