"""Carries the values that the caller has set in a model's module over to a variant of that module."""

import re
from contextlib import suppress
from enum import Enum
from gc import get_referents
from io import IOBase
from pathlib import PurePath
from types import FunctionType, ModuleType
from typing import Any

from precede.checker.imports.namespaces import ATOMS, get_home_name, is_class, is_module, look_up, read_namespace

MAX_PARTS = 200_000


def list_settings(module: ModuleType, fresh: ModuleType) -> list[str]:
    """Return the names, such as "TABLE" or "Mine.send", whose values differ from those in a new run of the source."""
    homes = {get_home_name(module), get_home_name(fresh)}
    first = _list_members(fresh)
    return [
        name
        for name, value in _list_members(module).items()
        if name in first and value is not first[name] and _describe(value, homes) != _describe(first[name], homes)
    ]


def copy_settings(module: ModuleType, names: list[str], variant: ModuleType) -> None:
    """Give the variant of a module the constants of that module, and its values of these names."""
    constants = [name for name, value in vars(module).items() if type(value) in ATOMS and not name.startswith("__")]
    for name in (*constants, *names):
        owner, _, member = name.rpartition(".")
        value = look_up(module, name)
        if issubclass(type(value), Enum) and value.__module__ == module.__name__:  # the variant has its own enums
            value = look_up(variant, type(value).__qualname__)(value.value)
        setattr(look_up(variant, owner) if owner else variant, member, value)


def _list_members(owner: Any, prefix: str = "") -> dict[str, Any]:
    """Return the globals and the members of a module's classes, without the bookkeeping of Python and of enums."""
    members = {}
    for key, value in read_namespace(owner).items():
        if key.startswith("__annotate_") or (re.fullmatch("_.+_", key) and type(value) is not FunctionType):
            continue
        members[prefix + key] = value
        if is_class(value) and get_home_name(value) == get_home_name(owner) and value.__qualname__ == prefix + key:
            members |= _list_members(value, f"{prefix}{key}.")
    return members


def _describe(root: Any, homes: set[str]) -> list[Any]:
    """Describe a value. Functions and classes count by name, and the modules `homes` as one."""
    description: list[Any] = []
    seen: set[int] = set()
    parts = [root]
    for value in parts:  # the list grows
        kind, home = type(value), get_home_name(value)
        if len(description) > MAX_PARTS:
            break
        if kind in ATOMS or issubclass(kind, PurePath) or kind is range:
            description.append(value)
        elif id(value) in seen or issubclass(kind, IOBase) or home in ("logging", "_abc"):
            description.append(None)
        elif is_module(value) or is_class(value):
            description.append((home in homes or home, is_class(value) and value.__qualname__))
        elif kind is FunctionType:
            description.append((home in homes or home, value.__code__.co_qualname, value.__code__.co_firstlineno))
            parts += (value.__defaults__, value.__kwdefaults__)
        elif look_up(value, "__wrapped__") is not None:  # a filled cache is no setting
            parts.append(look_up(value, "__wrapped__"))
        else:
            seen.add(id(value))
            read_namespace(value)  # once that dict exists, it stands for the attributes among the referents
            parts += dict.items(value) if issubclass(kind, dict) else get_referents(value)
            with suppress(TypeError, ValueError), memoryview(value) as array:
                description.append(array.tobytes())
    return description
