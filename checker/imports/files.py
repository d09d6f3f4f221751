"""Imports a file that the user has named: finds its package, and decides which modules it can take as they are."""

from __future__ import annotations

import re
import sys
from collections.abc import Iterator
from contextlib import contextmanager
from importlib import import_module
from importlib.machinery import PathFinder
from importlib.util import module_from_spec, spec_from_file_location
from pathlib import Path
from types import ModuleType

from . import syntax
from .edits import confirm_current, find_outdated, list_closure
from .notes import note_missed_settings, note_unknown_data
from .records import PRECEDE_FOLDERS, RECORDS, Record, list_user_modules, read_file
from .reuse import fill_cache, take_from_cache
from .scope import (
    OutdatedModule,
    RecordingLoader,
    Scope,
    find_free_name,
    is_library,
    is_same_place,
    observe_imports,
    user_code_lock,
)
from .side_effects import confine_changes

_permanent: set[ModuleType] = set()


def import_file(path: Path, scope: Scope, follows_edits: bool = True) -> ModuleType:
    """Return the module of a file in this scope. Raises OutdatedModule, and whatever the user's code raises.

    Without `follows_edits`, the caller's modules are taken even if they are outdated, except that of the file itself,
    and keep what the file assigns in them.
    """
    observe_imports()
    file = path.resolve()
    depth, confirmed = _count_packages(file), set()
    while True:
        try:
            return _import_once(file, depth, scope, follows_edits)
        except OutdatedModule as refusal:
            cause = next((cause for old, cause in scope.outdated.values() if old is refusal.module), None)
            with Scope():  # the caller's own modules
                if cause is None or cause in confirmed or cause not in RECORDS or not confirm_current(cause):
                    raise
            confirmed.add(cause)
        except Exception as error:
            has_package = file.with_name("__init__.py") in scope.modules
            if not depth or _find_import_level(file) or (has_package and not isinstance(error, ImportError)):
                raise
            depth = 0  # it is a script that merely lies in a package


def import_for_good(path: Path) -> ModuleType:
    """Import a file for code that runs outside any job. Its modules stay imported where their names are free."""
    with user_code_lock:
        module = import_file(path, scope := Scope(), follows_edits=False)
        with scope:
            modules = list_user_modules()
            used = list_closure(module, modules)
            names = {name for other in used if other in RECORDS for name in RECORDS[other].imports}
            is_unfinished = any(name.partition(".")[0] not in sys.modules for name in names)
        with Scope():
            callers = set(list_user_modules().values()) - _permanent
            _permanent.update(set(used) - callers)
            for name, other in sorted(modules.items()):
                package, _, child = name.rpartition(".")
                is_free = sys.modules.get(name, other) in _permanent and sys.modules.get(package) is modules.get(
                    package
                )
                if other in used and is_free:
                    sys.modules[name] = other
                    if package:
                        vars(sys.modules[package]).setdefault(child, other)
            sys.path += [folder for folder in scope.folders if is_unfinished and folder not in sys.path]
    return module


def _find_import_level(file: Path) -> int:
    """Return the most dots in the relative imports at the top of a file."""
    return max(map(len, re.findall(rb"^from (\.+)", read_file(file) or b"", re.MULTILINE)), default=0)


def _count_packages(file: Path) -> int:
    """Return how many of the folders around a file are its packages. A file that imports as a script has none."""
    if not file.stem.isidentifier() or file.suffix != ".py" or any(map(file.is_relative_to, PRECEDE_FOLDERS)):
        return 0
    level, depth = _find_import_level(file), 0
    for folder in file.parents:
        if not folder.name or "." in folder.name or (depth >= level and not (folder / "__init__.py").is_file()):
            break
        depth += 1
    package = file.parents[depth - 1].name
    if not depth or package in sys.stdlib_module_names:
        return 0
    imports = [name.split(".") for _, name in syntax.list_imports(syntax.parse(read_file(file)), package)]
    members = {entry.stem for entry in file.parent.iterdir()}
    # If a neighbour has the name of the package, only the import of a submodule shows which of them is meant.
    uses_package = any(top == package and (top not in members or members & set(rest)) for top, *rest in imports)
    uses_neighbour = any(
        top != file.stem and file.with_name(f"{top}.py").is_file() and not is_library(top) for top, *_ in imports
    )
    return 0 if uses_neighbour and not level and not uses_package else depth


def _import_once(file: Path, depth: int, scope: Scope, follows_edits: bool) -> ModuleType:
    root = file.parents[depth]
    name = ".".join(file.relative_to(root).with_suffix("").parts).removesuffix(".__init__")
    with _searching(scope, [str(root), str(file.parent)]):
        callers = _choose_modules(file, scope, follows_edits)
        with scope, confine_changes(scope, callers if follows_edits else {}):
            if file not in scope.modules and depth:
                scope.shadow([name.partition(".")[0]], root)
                import_module(name.rpartition(".")[0] or name)
            if file not in scope.modules:
                _run_file(file, name if depth else find_free_name(name.replace(".", "_")), scope)
            if scope.refusal:
                raise scope.refusal
            module = scope.modules[file]
            used = [other for other in list_closure(module, list_user_modules()) if other in RECORDS]
            scope.require_current_classes(used)
            for other in used:
                RECORDS[other].announce_use()
                note_missed_settings(other)
                note_unknown_data(other)
            if Record.is_needed_later:
                fill_cache(scope, callers)
    return module


def _run_file(file: Path, name: str, scope: Scope) -> None:
    spec = spec_from_file_location(name, file, loader=RecordingLoader(name, str(file)))
    assert spec is not None
    scope.bind(name, module := module_from_spec(spec))
    try:
        scope.execute(module)
    except BaseException:
        scope.bind(name, None)
        raise


@contextmanager
def _searching(scope: Scope, folders: list[str]) -> Iterator[None]:
    """Search these folders first within the block. Afterwards, those of the scope's first file lead again."""
    earlier, scope.folders = scope.folders, [*folders, *scope.folders]
    try:
        yield
    except BaseException:
        scope.folders = []
        raise
    finally:
        scope.folders = list(dict.fromkeys((*earlier, *scope.folders)))


def _choose_modules(file: Path, scope: Scope, follows_edits: bool) -> dict[str, ModuleType]:
    """Give the scope the current modules of the caller and the last job, and hide the rest. Return the caller's."""
    with Scope():
        callers = list_user_modules()
        files = {module: RECORDS[module].file for module in callers.values() if module in RECORDS}
        if not scope.modules and not scope.passed and file not in files.values():
            scope.replaced = _list_replaced(scope, callers)
        causes = find_outdated(callers, scope.replaced)
    if not follows_edits:
        renewable = {*scope.replaced, *_permanent, *(module for module in files if files[module] == file)}
        causes = {module: cause for module, cause in causes.items() if cause in renewable}
    with scope:
        for name, module in sorted(callers.items()):
            place = files.get(module)
            if module in causes and (place is None or scope.modules.get(place) is not module):
                if sys.modules.get(name) is module:
                    scope.bind(name, None)
                if place:
                    scope.outdated[place] = module, causes[module]
            elif place and place not in scope.modules and not (name == "__main__" and RECORDS[module].find_edit()):
                scope.modules[place] = module
                if scope.outdated.pop(place, None):
                    scope.bind(name, module)
        take_from_cache(scope)
    return callers


def _list_replaced(scope: Scope, callers: dict[str, ModuleType]) -> list[ModuleType]:
    """Return the caller's modules whose top-level names mean other files in the folder of the scope."""
    tops = set()
    for name, module in callers.items():
        neighbour = None if "." in name or name == "__main__" else PathFinder.find_spec(name, scope.folders[:1])
        if neighbour and not is_same_place(neighbour, module):
            spec = scope.locate(name)
            if spec and not is_same_place(spec, module):
                tops.add(name)
    return [module for name, module in callers.items() if name.partition(".")[0] in tops]
