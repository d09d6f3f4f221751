"""Tells Python's own library from the program, for `precede_state`. Installed packages count as the program."""

from __future__ import annotations

import sys
from functools import lru_cache

import precede_virtual as virtual
from precede_bytecode import Opaque

PURE_MODULES = {
    "__future__", "_bisect", "_collections", "_collections_abc", "_functools", "_heapq", "_json", "_math_integer",
    "_operator", "abc", "bisect", "builtins", "collections", "copy", "dataclasses", "enum", "functools", "heapq",
    "itertools", "json", "math", "operator", "re", "reprlib", "string", "types", "typing",
}  # fmt: skip
"""The modules that are trusted to keep no state that shows in their results."""
IMMUTABLE_TYPE = 1 << 8
"""Py_TPFLAGS_IMMUTABLETYPE, which marks the types that are written in C."""
_LIBRARY_MODULES = getattr(sys, "stdlib_module_names", ())
_OWN_MODULES = "precede_sources", "precede_state", "precede_streams", "precede_virtual"


def find_library(namespace: dict) -> str | None:
    """Return the package of the library, or of precede, to which a module's variables belong; else None."""
    return _classify_module(namespace.get("__name__"), namespace.get("__file__"))


@lru_cache(maxsize=None)  # noqa: UP033 (Python 3.8)
def _classify_module(name: str | None, path: str | None) -> str | None:
    package = str(name).partition(".")[0]
    is_standard = package in _LIBRARY_MODULES and (not path or virtual.is_library_file(path))
    return package if is_standard or package in _OWN_MODULES else None


def find_library_of_class(cls: type) -> str | None:
    """Like `find_library`. A class that the library makes for the program, like a named tuple, is the program's."""
    module = sys.modules.get(cls.__module__)
    if cls.__flags__ & IMMUTABLE_TYPE:
        return (module and find_library(vars(module))) or f"native {cls.__module__}"
    return find_library(vars(module)) if module and vars(module).get(cls.__name__) is cls else None


def require_pure(package: str, name: str) -> None:
    """Raise Opaque unless the package, from which the program uses `name`, is one of the `PURE_MODULES`."""
    if package not in PURE_MODULES:
        raise Opaque(f"uses {name}" if package.startswith("precede") else f"uses {name} of the module {package}")
