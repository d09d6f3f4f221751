"""Decides when a user's file must use a module of the calling program, and not a new copy of it.

A job may get a model as a file and a property as a function, or the other way round. If both use a class `Kind` of
kinds.py, they need the same class: with a copy, `packet.control is Kind.ACK` would always be false. The caller's module
is then shared, but only if its file still has the same contents.
"""

from __future__ import annotations

import re
import sys
import warnings
from collections.abc import Iterable, Mapping, Sequence
from importlib import import_module
from pathlib import Path
from types import FunctionType, ModuleType
from typing import Any

from precede.checker.support.errors import UsageError
from precede.models.user_imports import ImportScope, hide_scope_names
from ..code.reach import WRAPPERS, NamedCode, get_package, is_user_module, list_defaults, list_wrapped


class OutdatedModule(UsageError):
    """A module that a file must share with the calling program no longer matches its source."""


def must_share(file: Path, objects: Sequence[object], module: ModuleType) -> bool:
    """Return whether `file` must use the caller's `module`, since the job has these `objects` of the caller too.

    Raises OutdatedModule if it must, but the module differs from what its source gives now.
    """
    package = {name: one for name, one in sys.modules.copy().items() if get_package(name) == module.__name__}
    members = (value for one in package.values() for value in vars(one).values())
    if _find_identities(objects).isdisjoint(map(id, (*package.values(), *members))):
        return False
    scope = ImportScope(file)
    for name, old in package.items():
        new = import_module(scope.resolve(name))
        if not _Comparison().is_same(new, old):
            raise OutdatedModule(
                f"{file} shares {old.__file__} with a class or function that you passed, but that module "
                'differs from its file now: give both the model and the property as "file.py:name"'
            )
    return True


def warn_of_other_values(scope: ImportScope) -> None:
    """Warn if a constant has another value in the caller's import. The caller may have set it for the job, in vain."""
    for name, new in scope.list_modules().items():
        old = getattr(sys.modules.get(name), "__dict__", {})
        if old.get("__file__") != vars(new).get("__file__"):
            continue
        for key, value in vars(new).items():
            is_constant = isinstance(value, bool | int | float | str | None) and not key.startswith("_")
            if is_constant and repr(old.get(key, value)) != repr(value):
                message = f"precede uses {name}.{key} = {value!r:.40} from the file; your import has {old[key]!r:.40}"
                warnings.warn(message, stacklevel=1)


def _find_identities(objects: Sequence[object]) -> set[int]:
    """Return the ids of the modules, classes and sentinels that the objects or the modules of their classes use."""
    code = NamedCode(objects)
    imported_inside = [sys.modules[name] for name in code.names if name in sys.modules and _is_own(name)]
    values = [value for value in NamedCode([*objects, *imported_inside]).values if _has_identity(value)]
    # A shared module brings its own imports along, so the file must share those too.
    visited = {"__main__"}
    for value in values:  # the list grows
        name = value.__name__ if isinstance(value, ModuleType) else getattr(value, "__module__", "__main__")
        if name not in visited and name in sys.modules and _is_own(name):
            visited.add(name)
            members = vars(sys.modules[name]).values()
            values += [one for one in members if _has_identity(one) or isinstance(one, FunctionType)]
    return {id(value) for value in values if _has_identity(value)}


def _has_identity(value: object) -> bool:
    """Return whether a value is a sentinel, or a module or class of the user, for which a copy cannot stand."""
    if isinstance(value, ModuleType):
        return _is_own(value.__name__)
    return type(value) is object or (isinstance(value, type) and _is_own(value.__module__))


def _is_own(module: str) -> bool:
    return module != "builtins" and is_user_module(module, None)


class _Comparison:
    """Compares the code and the values of a module that was just executed with those of an earlier import."""

    def __init__(self) -> None:
        self._visited: dict[tuple[int, int], tuple[Any, Any]] = {}

    def is_same(self, new: Any, old: Any) -> bool:
        if new is old or (id(new), id(old)) in self._visited:
            return True
        self._visited[id(new), id(old)] = new, old  # holding them keeps their ids in use
        if type(new).__name__ != type(old).__name__:
            return False
        if isinstance(new, FunctionType):
            return new.__code__ == old.__code__ and self._is_same_environment(new, old)
        if type(new) in WRAPPERS:
            return self._are_same(list_wrapped(new), list_wrapped(old))
        if isinstance(new, dict):
            return len(new) == len(old) and self._are_same(new.items(), old.items())
        if isinstance(new, list | tuple):
            return len(new) == len(old) and self._are_same(new, old)
        if isinstance(new, type) and not self.is_same(new.__bases__, old.__bases__):
            return False
        if hasattr(new, "__dict__"):
            return self._has_same_members(vars(new), vars(old))
        return _describe(new) == _describe(old)

    def _is_same_environment(self, new: FunctionType, old: FunctionType) -> bool:
        used = {name: new.__globals__[name] for name in new.__code__.co_names if name in new.__globals__}
        has_same_globals = self._has_same_members(used | vars(new), old.__globals__ | vars(old))
        return has_same_globals and self.is_same(list_defaults(new), list_defaults(old))

    def _are_same(self, new: Iterable[Any], old: Iterable[Any]) -> bool:
        return all(map(self.is_same, new, old))

    def _has_same_members(self, new: Mapping[str, Any], old: Mapping[str, Any]) -> bool:
        # Python's own entries, such as `__module__`, differ between any two copies.
        names = [name for name, value in new.items() if not name.startswith("__") or isinstance(value, FunctionType)]
        is_class = "__module__" in new
        if is_class and any(name not in new and not name.startswith("__") for name in old):  # a deleted method
            return False
        return all(name in old and self.is_same(new[name], old[name]) for name in names)


def _describe(value: Any) -> str:
    return re.sub(r" at 0x\w+", "", hide_scope_names(repr(value)))
