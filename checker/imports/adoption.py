"""Gives a scope the caller's modules that its files import, and hides those whose names mean other files there."""

import sys
from collections.abc import Iterable
from importlib.machinery import PathFinder
from pathlib import Path
from types import ModuleType

from .dependencies import list_closure, list_imported
from .namespaces import get_home_name
from .outdated import find_change, require_current
from .places import list_modules_of
from .records import RECORDS, is_same_place
from .scope import Scope

node_modules: set[ModuleType] = set()
"""The modules that precede has imported for nodes, and left in `sys.modules`."""


def adopt(scope: Scope, names: Iterable[str], file: Path | None = None) -> None:
    """Take the caller's modules that have these names or this file, and all that those import.

    Raises OutdatedModule. For a node, only the module of the file itself is refused.
    """
    named = [*list_imported(names), *(list_modules_of(file) if file else ())]
    roots = [module for module in named if module not in scope.taken and not scope.has_imported(module)]
    if not roots:
        return
    with Scope():  # the caller's own modules
        hidden = [module for module in list_closure(roots) if _is_hidden(scope, module)]
        needed = list_closure(module for module in roots if module not in hidden)
        new = [module for module in needed if module not in scope.taken]
        require_current([module for module in new if scope.is_for_job or RECORDS[module].file == file])
    for module in hidden:
        if sys.modules.get(top := get_home_name(module)) is module:
            for name in [name for name in sys.modules.copy() if f"{name}.".startswith(f"{top}.")]:
                scope.bind(name, None)
    for module in new:
        scope.modules.setdefault(RECORDS[module].file, module)
    scope.taken += new
    if scope.on_take:
        scope.on_take(new)


def _is_hidden(scope: Scope, module: ModuleType) -> bool:
    """Return whether a module's name means another file in the scope, or an earlier node has left it, now outdated."""
    if module in node_modules and any(map(find_change, node_modules.intersection(list_closure([module])))):
        return True
    top = get_home_name(module).partition(".")[0]
    if scope.preferred_folder is None or top == "__main__" or top not in sys.modules:
        return False
    neighbour = PathFinder.find_spec(top, [scope.preferred_folder])
    if not neighbour or is_same_place(neighbour, sys.modules[top]):
        return False
    spec = scope.locate(top)
    return spec is not None and not is_same_place(spec, sys.modules[top])
