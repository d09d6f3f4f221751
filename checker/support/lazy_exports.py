"""Lets a package offer names of its modules, and import those modules only when one of the names is first used."""

from __future__ import annotations

from collections.abc import Callable, Collection, Iterable
from types import ModuleType
from typing import Any


def export_lazily(
    package: str, names: Collection[str], import_modules: Callable[[], Iterable[ModuleType]]
) -> Callable[[str], Any]:
    """Return the `__getattr__` of a package. It looks the `names` up in the modules that `import_modules` gives.

    That is a function with import statements, and no list of module names, because the cache of `precede claims` finds
    the files that a task depends on by reading such statements.
    """

    def find_export(name: str) -> Any:
        if name in names:
            for module in import_modules():
                if hasattr(module, name):
                    return getattr(module, name)
        raise AttributeError(f"module {package!r} has no attribute {name!r}")

    return find_export
