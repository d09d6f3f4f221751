"""Fingerprints of the values in a module, which show a setting. No code of the user runs to compute them."""

from __future__ import annotations

import marshal
import re
import types
import zlib
from contextlib import suppress
from gc import get_referents
from io import IOBase
from pathlib import PurePath
from types import CodeType, FunctionType, ModuleType
from typing import Any, NamedTuple

ATOMS: frozenset[type] = frozenset({bool, bytes, complex, float, int, str, type(None)})
LAZY_IMPORT = getattr(types, "LazyImportType", object())
MAX_PARTS = 200_000
MAX_ARRAY_BYTES = 2**24


class Fingerprint(NamedTuple):
    """`data` knows functions and classes by name. `code` adds bytecode, and the identity of other modules' classes."""

    data: object
    code: object


Fingerprints = dict[str, Fingerprint]


def take_fingerprints(module: ModuleType) -> Fingerprints:
    """Return a fingerprint for each global, and for each member of the module's classes, such as "Mine.send"."""
    members, home = list(_select_members(vars(module)).items()), module.__name__
    fingerprints = {}
    for name, value in members:  # the list grows
        is_own_class = issubclass(type(value), type) and value.__module__ == home
        if is_own_class and ("." not in name or value.__qualname__ == name):
            members += [(f"{name}.{key}", member) for key, member in _select_members(vars(value)).items()]
        if type(value) is not ModuleType or value.__name__ != f"{home}.{name}":  # any import may bind a submodule
            try:
                fingerprints[name] = _take_fingerprint(value, home)
            except Exception:  # a value that is too large or cannot be read always counts as changed
                fingerprints[name] = Fingerprint(object(), object())
    return fingerprints


def _select_members(namespace: Any) -> dict[str, Any]:
    """Leave out the bookkeeping of Python and of enums."""
    members = [(name, value) for name, value in list(namespace.items()) if not str(name).startswith("__annotate_")]
    return {
        name: value for name, value in members if type(value) is FunctionType or not re.fullmatch("_.+_", str(name))
    }


def _take_fingerprint(root: Any, home: str) -> Fingerprint:
    if type(root) is LAZY_IMPORT:
        return Fingerprint(LAZY_IMPORT, repr(root))
    data: list[Any] = []
    code: list[Any] = []
    seen: dict[int, int] = {}
    parts = [root]
    for value in parts:  # the list grows
        kind = type(value)
        if len(parts) > MAX_PARTS:
            raise OverflowError
        if kind in ATOMS:
            data.append(value if kind in (str, bytes) else marshal.dumps(value, 2))
            continue
        data.append((kind.__name__, seen.get(id(value))))
        if id(value) in seen or issubclass(kind, IOBase) or kind.__module__ == "logging":
            continue
        seen[id(value)] = len(seen)
        if issubclass(kind, type):
            data.append((value.__module__, value.__qualname__))
            code.append([base.__name__ for base in value.__mro__] if value.__module__ == home else id(value))
        elif kind is FunctionType:
            data.append((value.__globals__.get("__name__"), value.__code__.co_name))
            (data if value.__name__ == "<lambda>" else code).append(str(_describe_code(value.__code__)))
            parts += (value.__defaults__, value.__kwdefaults__, value.__closure__)
        elif issubclass(kind, ModuleType):
            data.append(object.__getattribute__(value, "__name__"))
        elif issubclass(kind, PurePath) or kind.__module__ in ("datetime", "decimal", "re") or kind is range:
            data.append(repr(value))
        elif kind.__name__ == "_lru_cache_wrapper":  # a filled cache is no setting
            code.append(value.cache_info().currsize)
            parts.append(value.__wrapped__)
        elif issubclass(kind, dict):
            parts += (list(dict.keys(value)), list(dict.values(value)))
        elif kind in (list, tuple, set, frozenset) and ATOMS.issuperset(map(type, value)):
            data.append(hash(marshal.dumps(value, 2)))  # it sorts a set
        elif kind.__module__ != "_abc":
            with suppress(AttributeError):  # once that dict exists, it stands for the attributes among the referents
                object.__getattribute__(value, "__dict__")
            parts += get_referents(value)
            with suppress(TypeError, ValueError), memoryview(value) as array:
                if array.nbytes > MAX_ARRAY_BYTES:
                    raise OverflowError
                data.append(zlib.crc32(array if array.c_contiguous else array.tobytes()))
    return Fingerprint(hash(tuple(data)), hash(str(code)))


def _describe_code(code: CodeType) -> tuple[Any, ...]:
    """Describe code without its line numbers, which `%autoreload` does not always keep."""
    constants = [_describe_code(value) if type(value) is CodeType else value for value in code.co_consts]
    return code.co_code, code.co_names, code.co_varnames, constants
