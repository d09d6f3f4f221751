"""Keeps the module paths and names of the releases up to 0.9 working. `aliases.json` is the one table of them.

The table maps an old module to `[new module, {old name: new name}]`, all below `precede`. A name that went to yet
another module is written `module:name`. Only a failed look-up reads the table.

For example, the row `"checker.question": ["checker.core.problem", {"Question": "Problem"}]` lets `from
precede.checker.question import Question` give the class `Problem`, with a DeprecationWarning. An `AliasFinder` serves
each folder of the checker and the proofs, and so sees no import of the program around precede. For a module that has
moved, it makes a `ModuleAlias`; to a module that still exists, it adds a `__getattr__` that knows the old names.
"""

from __future__ import annotations

import os
import sys
import warnings
from collections.abc import Iterator
from functools import cache, partial
from importlib import import_module
from importlib.machinery import SOURCE_SUFFIXES, FileFinder, ModuleSpec, SourceFileLoader
from operator import attrgetter
from types import CodeType, ModuleType
from typing import Any, NamedTuple

PREFIX = "precede."
_TABLE_FILE = os.path.join(os.path.dirname(__file__), "aliases.json")
SILENT = frozenset(
    f"precede.checker.{name}"
    for name in (
        "bounds", "calls", "errors", "event_text", "loading", "properties", "result", "run", "run.judge", "scenario",
        "seeking", "seeking.judging", "trace",
    )
)  # fmt: skip
"""Old modules that give no DeprecationWarning, because released manuals and exported programs import them."""


class Alias(NamedTuple):
    """A row of the table: the full name of the module that replaces an old one, and the names that have changed."""

    module: str
    names: dict[str, str]

    def locate(self, old_name: str) -> tuple[str, str]:
        """Return the module in which an object is now, and its name there."""
        other_module, _, name = self.names.get(old_name, old_name).rpartition(":")
        return PREFIX + other_module if other_module else self.module, name


@cache
def read_aliases() -> dict[str, Alias]:
    """Return the table, by the full names of the old modules."""
    import json

    with open(_TABLE_FILE, encoding="utf-8") as file:
        return {PREFIX + old: Alias(PREFIX + new, names) for old, (new, names) in json.load(file).items()}


def resolve_name(module: str, fallback: Any, name: str) -> Any:
    """Look up an attribute that `module` no longer has: a renamed object, a moved submodule, or else `fallback(name)`.

    `fallback` is the module's own `__getattr__`, or None. Raises AttributeError if nothing is found.
    """
    if not name.startswith("_"):
        alias = read_aliases().get(module, Alias(module, {}))
        if name in alias.names:
            home, new_name = alias.locate(name)
            if alias.module == module:  # a moved module has warned when it was imported
                warnings.warn(f"{module}.{name} is now {home}.{new_name}", DeprecationWarning, stacklevel=2)
            return attrgetter(new_name)(import_module(home))
        child = f"{module}.{name}"
        is_moved = child in read_aliases() and read_aliases()[child].module != child
        # If the package has a function with the name of the moved submodule, the function is meant.
        if is_moved and not callable(vars(import_module(alias.module)).get(name)):
            return import_module(child)
    if fallback is None:
        raise AttributeError(f"module {module!r} has no attribute {name!r}")
    return fallback(name)


class ModuleAlias(ModuleType):
    """A moved module under its old path. Reads and assignments go to the new module.

    So a test that patches a name under the old path changes the real object. The attribute `__replaced__` keeps the
    value that each patched name had before, for `__delattr__`.
    """

    def __getattr__(self, name: str) -> Any:
        if name == "__path__":  # with the new package's folder, Python would load its modules a second time
            raise AttributeError(name)
        alias = read_aliases()[self.__name__]
        module = import_module(alias.module)
        if name == "__all__":
            public = [key for key in vars(module) if not key.startswith("_")]
            return [*alias.names, *getattr(module, "__all__", public)]
        return resolve_name(self.__name__, partial(getattr, module), name)

    def __setattr__(self, name: str, value: Any) -> None:
        if name.startswith("__"):
            super().__setattr__(name, value)
        elif not isinstance(value, ModuleAlias):  # `__getattr__` finds submodules
            originals = vars(self).setdefault("__replaced__", {})
            originals.setdefault(name, getattr(self, name, None))
            self._assign(name, value)

    def __delattr__(self, name: str) -> None:
        """Undo assignments: that is how `mock.patch` and pytest restore an attribute that is not in `vars(module)`."""
        if name not in vars(self).get("__replaced__", ()):
            raise AttributeError(name)
        self._assign(name, vars(self)["__replaced__"].pop(name))

    def _assign(self, old_name: str, value: Any) -> None:
        module, name = read_aliases()[self.__name__].locate(old_name)
        setattr(import_module(module), name, value)

    def __dir__(self) -> list[str]:
        return sorted(self.__all__)


def serve_aliases(package: ModuleType) -> None:
    """Let the old paths and names below a package of precede be found."""
    package.__path__ = _PackagePath(package.__path__)


class _PackagePath(list[str]):
    """The folders of a package. They register their finder whenever Python searches them, as anyone may drop it."""

    def __iter__(self) -> Iterator[str]:
        for folder in super().__iter__():
            if not isinstance(sys.path_importer_cache.get(folder), AliasFinder):
                loader: Any = _RenamingLoader
                sys.path_importer_cache[folder] = AliasFinder(folder, (loader, SOURCE_SUFFIXES))
            yield folder


class _RenamingLoader:
    """Loads a module as usual, and lets it answer to the old names of its members.

    It is no subclass of `SourceFileLoader`, because pytest replaces such a loader in the package of a plugin.
    """

    def __init__(self, name: str, path: str) -> None:
        self._loader = SourceFileLoader(name, path)

    def __getattr__(self, name: str) -> Any:
        return getattr(object.__getattribute__(self, "_loader"), name)

    def exec_module(self, module: ModuleType) -> None:
        if hasattr(module, "__path__"):
            serve_aliases(module)
        self._loader.exec_module(module)
        vars(module)["__getattr__"] = partial(resolve_name, module.__name__, vars(module).get("__getattr__"))


class AliasFinder(FileFinder):
    """Finds the modules in one folder, and those that the table has there. The other methods load moved modules."""

    def find_spec(self, name: str, target: ModuleType | None = None) -> ModuleSpec | None:
        """Return how to load a module; None if neither the folder nor the table has it."""
        spec = super().find_spec(name, target)
        if spec is not None and spec.origin is not None:  # without an origin it is a folder that an upgrade left behind
            return spec
        # No such file exists, so only the table can know the name.
        if name not in read_aliases():
            return spec
        spec = ModuleSpec(name, self)  # type: ignore[arg-type]
        if any(other.startswith(f"{name}.") for other in read_aliases()):
            spec.submodule_search_locations = _PackagePath([_TABLE_FILE])  # no folder, so it has only aliases
        return spec

    def create_module(self, spec: ModuleSpec) -> ModuleType:
        """Return the alias of a moved module."""
        return ModuleAlias(spec.name)

    def exec_module(self, module: ModuleType) -> None:
        """Warn that the module has moved, and import it from its new place."""
        old, new = module.__name__, read_aliases()[module.__name__].module
        if old not in SILENT:
            warnings.warn(f"{old} has moved to {new}", DeprecationWarning, stacklevel=2)
        import_module(new)

    def get_code(self, name: str) -> CodeType:
        """Return the code that `python -m OLD_NAME` runs."""
        call = f"runpy.run_module({read_aliases()[name].module!r}, run_name='__main__', alter_sys=True)"
        return compile(f"import runpy; {call}", name, "exec")
