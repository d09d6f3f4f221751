"""Reads the attributes of the user's objects without running a property, a proxy or a `__getattr__`."""

from collections.abc import Mapping
from functools import cache
from types import FunctionType, GetSetDescriptorType, MemberDescriptorType, ModuleType, SimpleNamespace
from typing import Any, TypeGuard

ATOMS: frozenset[type] = frozenset({bool, bytes, complex, float, int, str, type(None)})
MISSING: Any = object()
_NATIVE_WITH_DICT = (type, ModuleType, FunctionType, SimpleNamespace, staticmethod, classmethod, type(cache(len)))
"""The `__dict__` of any other native class may be that of a proxy."""
_IS_NATIVE = 1 << 8  # Py_TPFLAGS_IMMUTABLETYPE


def is_module(value: object) -> TypeGuard[ModuleType]:
    """Like `isinstance`, which would ask a proxy for its class."""
    return issubclass(type(value), ModuleType)


def is_class(value: object) -> TypeGuard[type]:
    """Like `isinstance`, which would ask a proxy for its class."""
    return issubclass(type(value), type)


def read_class_field(cls: type, name: str) -> Any:
    """Return a field that every class has, such as `__mro__`, whatever its metaclass does."""
    return vars(type)[name].__get__(cls)


def read_namespace(value: object) -> Mapping[str, Any]:
    """Return the attributes that are stored in a module, a class or an instance."""
    for base in read_class_field(type(value), "__mro__"):
        descriptor = read_class_field(base, "__dict__").get("__dict__")
        is_trusted = base in _NATIVE_WITH_DICT or not read_class_field(base, "__flags__") & _IS_NATIVE
        if is_trusted and type(descriptor) in (GetSetDescriptorType, MemberDescriptorType):
            namespace: Mapping[str, Any] = descriptor.__get__(value)
            return namespace
    return {}


def look_up(owner: Any, dotted_name: str, default: Any = None) -> Any:
    """Return a member such as "Mine.Kind" of a module, or the default."""
    for name in dotted_name.split("."):
        owner = read_namespace(owner).get(name, MISSING)
    return default if owner is MISSING else owner


def get_home_name(value: object) -> str:
    """Return the name of a module, or of the module that defines a function, a class, or the class of an instance."""
    if is_module(value):
        return str(look_up(value, "__name__"))
    if type(value) is FunctionType:
        return str(value.__globals__.get("__name__"))
    try:
        return str(read_class_field(value if is_class(value) else type(value), "__module__"))
    except AttributeError:  # it was made by code without a module
        return "builtins"
