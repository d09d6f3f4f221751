"""Lets a job go on if a module can be imported only once in a process, as one that calls `set_start_method`.

Each job runs the modules that the caller has not imported, so that they read today's inputs. Only if that fails does
it take the module from an earlier job, and only if no change of its file or its inputs is known.
"""

import os
import sys
from collections.abc import Iterable, Mapping
from pathlib import Path
from types import ModuleType
from typing import cast

from .adoption import adopt
from .dependencies import list_closure
from .outdated import find_change
from .reach import list_reaches
from .records import RECORDS
from .scope import Scope, Table
from .settings import has_differences

_earlier: dict[Path, tuple[dict[str, ModuleType], set[object]]] = {}
"""For each file: the modules of the last job that ran it, and the names of the caller's variables that they changed."""
_unrepeatable: set[Path] = set()


def remember_modules(scope: Scope) -> None:
    """Keep the modules that the current scope has run, and forget those of other folders."""
    for file in _earlier.keys() - _unrepeatable:
        if not any(map(file.is_relative_to, scope.folders)):
            del _earlier[file]
    modules = scope.list_own_modules()
    for module in modules.values():
        if module in RECORDS and RECORDS[module].file not in _unrepeatable:
            _earlier[RECORDS[module].file] = modules, scope.assigned


def take_earlier_import(scope: Scope, file: Path, fixed: Mapping[Path, ModuleType]) -> bool:
    """Give a scope the earlier import of a file whose import has now failed; return whether that was possible.

    `fixed` are the modules whose classes the job already uses.
    """
    earlier, assigned = _earlier.get(file, ({}, set()))
    roots = [module for module in earlier.values() if module in RECORDS and RECORDS[module].file == file]
    needed = list_closure(roots, earlier)
    if not needed or any(fixed.get(RECORDS[module].file, module) is not module for module in needed):
        return False
    kept = {name: module for name, module in earlier.items() if module in needed}
    if any(reach.mentions(name) for reach in list_reaches(needed) for name in assigned):
        return False  # what they have assigned has ended with their job
    if not _is_unchanged(kept):
        return False
    with scope:
        for name, module in scope.list_own_modules().items():
            if module in RECORDS and RECORDS[module].file not in fixed:
                scope.bind(name, None)
                scope.modules.pop(RECORDS[module].file, None)
        scope.own.update(needed)
        _set_environment(scope, needed)
        for name, module in kept.items():
            scope.bind(name, module)
            scope.modules[RECORDS[module].file] = module
        adopt(scope, [name for module in needed for name in RECORDS[module].imports])
    _unrepeatable.add(file)
    return True


def _set_environment(scope: Scope, modules: Iterable[ModuleType]) -> None:
    """Set within the current scope the variables that these imports have set, unless the caller has changed them."""
    for record in (RECORDS[module] for module in modules):
        for name, value in (record.checked or record.since).environment.items() - record.since.environment.items():
            if os.environ.get(name) == record.since.environment.get(name):
                scope.own_entry(cast(Table, os.environ), name)
                os.environ[name] = value


def _is_unchanged(kept: dict[str, ModuleType]) -> bool:
    """Return whether nothing is known against these modules, and against those of the caller that they import."""
    with (trial := Scope()):
        if not sys.modules.keys().isdisjoint(kept):  # the caller has imported one since
            return False
        for name, module in kept.items():
            trial.bind(name, module)
        _set_environment(trial, kept.values())
        return not any(map(find_change, list_closure(kept.values()))) and not any(map(has_differences, kept.values()))
