"""Confines the side effects of an import to its scope, so that one model does not change the next."""

from __future__ import annotations

import builtins
import os
import sys
from collections.abc import Iterator
from contextlib import contextmanager
from functools import partial
from types import ModuleType, SimpleNamespace
from typing import Any

from .namespaces import MISSING, get_home_name, is_class, read_namespace
from .scope import Scope, pop_package, read_table
from .settings import LAZY_IMPORT

Saved = dict[int, tuple[Any, Any]]
"""By address: containers and classes, each with a copy of its items."""


@contextmanager
def confine_changes(scope: Scope) -> Iterator[None]:
    """Keep within the scope what a file adds to `sys.path`; for a job, also what it sets in the caller's variables."""
    path = list(sys.path)
    saved: Saved = {}
    if scope.is_for_job:
        saved[id(os.environ)] = os.environ, dict(os.environ)  # else `load_dotenv` would hide the next edit of its file
        _save_containers(saved, scope, scope.taken)
        scope.on_take = partial(_save_containers, saved, scope)
    scope.first_entry, scope.shadowed, scope.refusal = path[0], {}, None
    try:
        yield
    finally:
        for name, modules in scope.shadowed.items():
            if modules or name in sys.stdlib_module_names:
                pop_package(name)
                sys.modules.update(modules)
        for container, before in saved.values():
            if type(container) in (list, set):
                if list(map(id, container)) != list(map(id, before)):
                    scope.on_switch.append(partial(_exchange_items, container, before))
                continue
            for key, value in list(read_table(container).items()):
                old = before.get(key, MISSING)
                is_changed = old != value if container is os.environ else old is not value
                # The first use of a lazy import assigns too, and would tie the caller to a module of this job.
                if is_changed or type(value) is LAZY_IMPORT:
                    scope.own_entry(container, key, before)
        scope.folders += [os.path.abspath(entry) for entry in sys.path if entry not in path]
        sys.path[:] = path
        scope.first_entry = scope.shadowed = scope.on_take = None


def _save_containers(saved: Saved, scope: Scope, modules: list[ModuleType]) -> None:
    """Save the globals of these modules of the caller, and the containers and classes in them."""
    homes = {get_home_name(module) for module in scope.taken}
    values: list[Any] = [read_namespace(module) for module in modules if get_home_name(module) != "__main__"]
    for value in values:  # the list grows
        kind = type(value)
        if id(value) in saved or value is sys.modules or value is sys.path or value is vars(builtins):
            continue
        if kind in (list, set):
            saved[id(value)] = value, list(value)
        elif kind is dict or (is_class(value) and get_home_name(value) in homes):
            saved[id(value)] = value, dict(read_table(value))
            values += read_table(value).values()
        elif kind is SimpleNamespace or get_home_name(kind) in homes:
            values.append(read_namespace(value))


def _exchange_items(container: list[Any] | set[Any], items: list[Any]) -> None:
    present = list(container)
    container.clear()
    (container.extend if isinstance(container, list) else container.update)(items)
    items[:] = present
