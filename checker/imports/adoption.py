"""Gives a scope the caller's modules that its files import, and hides those that are outdated or mean other files."""

from __future__ import annotations

import sys
from collections.abc import Iterable
from importlib.machinery import PathFinder
from pathlib import Path
from types import ModuleType

from .dependencies import list_closure, list_imported
from .namespaces import get_home_name
from .outdated import Examination
from .places import list_modules_of
from .records import RECORDS, is_same_place
from .scope import Scope


def adopt(scope: Scope, names: Iterable[str], file: Path | None = None) -> None:
    """Take or hide the caller's modules that have these names or this file, and all that those import."""
    named = [*list_imported(names), *(list_modules_of(file) if file else ())]
    roots = [module for module in named if module not in scope.examined and not scope.has_imported(module)]
    if not roots:
        return
    with Scope():  # the caller's own modules
        closure = list_closure(roots)
        replaced = [module for module in closure if _is_replaced(scope, get_home_name(module).partition(".")[0])]
        homes = {sys.modules.get(get_home_name(value)) for value in scope.passed}
        examination = Examination(closure, pinned=[module for module in closure if module in homes])
        order = {name: position for position, name in enumerate(list(sys.modules))}
        new = sorted(set(closure) - scope.examined, key=lambda module: order.get(get_home_name(module), 0))
        outdated = filter(examination.is_outdated, filter(scope.renewable, new))
        causes = dict(scope.outdated.values())
        causes |= {module: f"{get_home_name(module)} means another file here" for module in replaced}
        causes |= {module: examination.explain(module) for module in outdated}
    reasons = {one: reason for cause, reason in causes.items() for one in examination.list_affected(cause)}
    scope.examined.update(new)
    for module in new:
        examination.warn_of_differences(module, is_taken=module not in reasons)
        if module in reasons:
            _hide(scope, module, reasons[module], with_submodules=module in replaced)
        else:
            examination.note_assumptions(module)
            scope.modules.setdefault(RECORDS[module].file, module)
            scope.taken.append(module)
        RECORDS[module].mark_seen()
    if scope.on_take:
        scope.on_take([module for module in new if module not in reasons])


def _is_replaced(scope: Scope, top: str) -> bool:
    """Return whether a top-level name of a module of the caller means another file in the scope."""
    if scope.preferred_folder is None or top == "__main__" or top not in sys.modules:
        return False
    neighbour = PathFinder.find_spec(top, [scope.preferred_folder])
    if not neighbour or is_same_place(neighbour, sys.modules[top]):
        return False
    spec = scope.locate(top)
    return spec is not None and not is_same_place(spec, sys.modules[top])


def _hide(scope: Scope, module: ModuleType, reason: str, with_submodules: bool) -> None:
    name = get_home_name(module)
    scope.outdated[RECORDS[module].file] = module, reason
    if sys.modules.get(name) is module and name != "__main__":
        scope.bind(name, None)
    for child in [child for child in sys.modules.copy() if with_submodules and child.startswith(f"{name}.")]:
        scope.bind(child, None)
