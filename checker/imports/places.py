"""Tells the user's modules from those of Python, of libraries and of precede, by where their files lie."""

import os
import re
import sys
from contextlib import suppress
from functools import cache
from importlib.machinery import EXTENSION_SUFFIXES, ModuleSpec
from pathlib import Path
from types import ModuleType
from typing import TypeGuard

from .namespaces import get_home_name, is_module, look_up, read_namespace

PRECEDE_FOLDERS = [Path(__file__).resolve().parents[2] / name for name in ("checker", "models", "proofs")]
STANDARD_LIBRARY = os.path.dirname(os.path.dirname(re.__file__))


def get_place(module: ModuleType) -> str:
    """Return the file of a module, or the first folder of a package without one; else ""."""
    namespace = read_namespace(module)
    with suppress(KeyError):  # such a package has lost its parent
        return str(namespace.get("__file__") or next(iter(namespace.get("__path__", ())), ""))
    return ""


def get_origin(spec: ModuleSpec) -> str:
    """Return the file of a module that was found, or the first folder of a package without one."""
    return spec.origin or next(iter(spec.submodule_search_locations or ()), "")


def belongs_to_user(value: object) -> TypeGuard[ModuleType]:
    """Return whether a value is a module of the user. A variant of a file, as of `precede ablate`, is none."""
    if not is_module(value) or (name := get_home_name(value)).partition(".")[0] == "precede":
        return False
    is_variant = look_up(value, "__file__") and not getattr(look_up(value, "__spec__"), "has_location", True)
    return not is_variant and is_user_place(name, get_place(value))


def list_modules_of(file: Path) -> list[ModuleType]:
    """Return the user's modules in `sys.modules` that come from a file, under whatever name."""
    modules = (module for module in sys.modules.copy().values() if type(module) is ModuleType)
    alike = (module for module in modules if str(vars(module).get("__file__")).endswith(file.name))
    return [module for module in alike if belongs_to_user(module) and Path(get_place(module)).resolve() == file]


def is_user_place(name: str, place: str) -> bool:
    """Return whether the module `name` in this file or folder is the user's, and is written in Python."""
    if not place or place.startswith(STANDARD_LIBRARY) or "site-packages" in place or "dist-packages" in place:
        return False
    top = Path(place.removesuffix("__init__.py")).absolute()
    for _ in range(name.count(".")):
        top = top.parent
    return (place.endswith(".py") or os.path.isdir(place)) and not _is_library(top)


@cache
def _is_library(top: Path) -> bool:
    """Return whether a top-level module has compiled parts, which load only once, or is from `pip install --target`."""
    if (top / "__init__.py").is_file() and any(top.rglob(f"*{EXTENSION_SUFFIXES[0]}")):
        return True
    entry = re.compile(rb"^%s[/,]" % re.escape(os.fsencode(top.name)), re.MULTILINE)
    return any(entry.search(record.read_bytes()) for record in top.parent.glob("*.dist-info/RECORD"))
