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

from .fingerprints import LAZY_IMPORT
from .scope import (
    Scope,
    pop_package,
    read_table,
)


@contextmanager
def confine_changes(scope: Scope, callers: dict[str, ModuleType]) -> Iterator[None]:
    """Keep within the scope what a file adds to `sys.path`, and what it assigns in the caller's modules."""
    path, saved = list(sys.path), _save_containers(callers)
    scope.first_entry, scope.shadowed, scope.refusal = path[0], {}, None
    try:
        yield
    finally:
        for name, modules in scope.shadowed.items():
            if modules or name in sys.stdlib_module_names:
                pop_package(name)
                sys.modules.update(modules)
        for container, before in saved:
            if isinstance(container, list | set):
                if list(map(id, container)) != list(map(id, before)):
                    scope.on_switch.append(partial(_exchange_items, container, before))
                continue
            for key, value in list(read_table(container).items()):
                # The first use of a lazy import assigns too, and would tie the caller to a module of this job.
                if key not in before or before[key] is not value or type(value) is LAZY_IMPORT:
                    scope.own_entry(container, key, before)
        scope.folders += [os.path.abspath(entry) for entry in sys.path if entry not in path]
        sys.path[:] = path
        scope.first_entry = scope.shadowed = None


def _save_containers(modules: dict[str, ModuleType]) -> list[tuple[Any, Any]]:
    """Return the globals of these modules and the containers and classes in them, each with a copy of its items."""
    saved: dict[int, tuple[Any, Any]] = {}
    values: list[Any] = [vars(module) for name, module in modules.items() if name != "__main__"]
    for value in values:  # the list grows
        kind = type(value)
        if id(value) in saved or value is sys.modules or value is sys.path or value is vars(builtins):
            continue
        if kind in (list, set):
            saved[id(value)] = value, list(value)
        elif kind is dict or (issubclass(kind, type) and value.__module__ in modules):
            saved[id(value)] = value, dict(read_table(value))
            values += read_table(value).values()
        elif kind is SimpleNamespace or kind.__module__ in modules:
            values.append(getattr(value, "__dict__", None))
    return list(saved.values())


def _exchange_items(container: list[Any] | set[Any], items: list[Any]) -> None:
    present = list(container)
    container.clear()
    (container.extend if isinstance(container, list) else container.update)(items)
    items[:] = present
