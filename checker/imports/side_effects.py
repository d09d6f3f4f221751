"""Confines the side effects of an import to its scope, so that one model does not change the next."""

import builtins
import os
import sys
from collections.abc import Iterator
from contextlib import contextmanager
from functools import cache, partial
from threading import active_count
from types import ModuleType, SimpleNamespace
from typing import Any

from .namespaces import MISSING, get_home_name, is_class, read_namespace
from .reach import list_reaches
from .scope import Scope, pop_package, read_table
from .settings import LAZY_IMPORT

Saved = dict[int, tuple[Any, Any, str | None]]
"""By address: containers, each with a copy of its items and its variable; None for the attributes of an object."""


@contextmanager
def confine_changes(scope: Scope) -> Iterator[None]:
    """Keep within the scope what a file adds to `sys.path`; for a job, also what it sets in the caller's variables."""
    path = list(sys.path)
    saved: Saved = {}
    if scope.is_for_job:
        # If the environment kept what `load_dotenv` puts there, the next edit of its file would not count.
        saved[id(os.environ)] = os.environ, dict(os.environ), None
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
        _confine_items(scope, saved)
        scope.folders += [os.path.abspath(entry) for entry in sys.path if entry not in path]
        sys.path[:] = path
        scope.first_entry = scope.shadowed = scope.on_take = None


def _confine_items(scope: Scope, saved: Saved) -> None:
    """Let the scope own the changes of the saved containers that the job's files seem to have made."""
    reaches = cache(lambda: list_reaches(module for module in scope.modules.values() if module in scope.own))

    def claim(container: object, name: object) -> bool:
        if active_count() > 1 and not any(reach.may_change(container, name) for reach in reaches()):
            return False  # another thread has made it
        scope.assigned.add(name)
        return True

    for container, before, variable in saved.values():
        if type(container) in (list, set):
            if list(map(id, container)) != list(map(id, before)) and claim(container, variable):
                scope.on_switch.append(partial(_exchange_items, container, before))
            continue
        for key, value in list(read_table(container).items()):
            if container is os.environ:
                # A library that sets a variable when it is imported stays imported, and so needs it after the job.
                is_changed = before.get(key) != value and any(reach.writes_environment for reach in reaches())
            else:
                is_changed = before.get(key, MISSING) is not value and claim(container, variable or key)
            # The first use of a lazy import assigns too, and would tie the caller to a module of this job.
            if is_changed or type(value) is LAZY_IMPORT:
                scope.own_entry(container, key, before)


def _save_containers(saved: Saved, scope: Scope, modules: list[ModuleType]) -> None:
    """Save the globals of these modules of the caller, and the containers and classes in them."""
    homes = {get_home_name(module) for module in scope.taken}
    values: list[tuple[Any, Any]] = [(read_namespace(one), None) for one in modules if get_home_name(one) != "__main__"]
    for value, variable in values:  # the list grows
        kind = type(value)
        if id(value) in saved or value is sys.modules or value is sys.path or value is vars(builtins):
            continue
        if kind in (list, set):
            saved[id(value)] = value, list(value), variable
        elif kind is dict or (is_class(value) and get_home_name(value) in homes):
            items, variable = dict(read_table(value)), variable if kind is dict else None
            saved[id(value)] = value, items, variable
            values += [(item, variable or key) for key, item in items.items()]
        elif kind is SimpleNamespace or get_home_name(kind) in homes:
            values.append((read_namespace(value), None))


def _exchange_items(container: list[Any] | set[Any], items: list[Any]) -> None:
    present = list(container)
    container.clear()
    (container.extend if isinstance(container, list) else container.update)(items)
    items[:] = present
