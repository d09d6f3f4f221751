"""The whitelist of classes and class members whose behaviour the symbolic executor knows: plain Enums, and *records*
(named tuples and frozen dataclasses that only hold their fields)."""

from __future__ import annotations

import collections
import dataclasses
import inspect
from enum import Enum, EnumType
from functools import cache
from types import FunctionType, MemberDescriptorType
from typing import Any

from .values import Unsupported

CACHED_FUNCTION = type(cache(len))
"""The type of a function under `functools.cache` or `lru_cache`."""
FORMATTERS = ("__repr__", "__str__")
"""The only special methods that a record or an Enum may define. They are executed when a value is formatted."""
_METADATA = {
    "__module__", "__qualname__", "__doc__", "__slots__", "__dict__", "__weakref__", "__annotations__", "__annotate__",
    "__annotate_func__", "__annotations_cache__", "__orig_bases__", "__match_args__", "__firstlineno__",
    "__static_attributes__", "__dataclass_fields__", "__dataclass_params__", "__slotnames__", "__classdictcell__",
}  # fmt: skip
_TUPLE = collections.namedtuple("_TUPLE", "field")
_PLAIN = "use a plain NamedTuple, and functions"


def is_generated(kind: type, name: str) -> bool:
    """Return whether `namedtuple` or `dataclass` wrote the method `name`, and for the class that has it."""
    owner = next(base for base in kind.__mro__ if name in vars(base))
    member = vars(owner)[name]
    function = member.__func__ if type(member) in (staticmethod, classmethod) else member
    if not isinstance(function, FunctionType) or function.__qualname__.split(".")[-2:-1] not in ([], [owner.__name__]):
        return False
    code = (inspect.unwrap(function) if name == "__repr__" else function).__code__
    if name == "__new__":
        return function.__globals__.get("_tuple_new") is tuple.__new__ and code.co_filename == "<string>"
    if any(function.__globals__ is vars(module) for module in (collections, dataclasses)):
        return code.co_name.endswith(name) or code.co_name.endswith(name.strip("_"))
    return code.co_qualname == f"__create_fn__.<locals>.{name}"


def _is_special(name: str) -> bool:
    return name.startswith("__") and name.endswith("__") and name not in _METADATA and name not in FORMATTERS


def is_descriptor(member: Any) -> bool:
    """Return whether reading or setting this class member runs code of its type."""
    return any(hasattr(type(member), name) for name in ("__get__", "__set__", "__delete__"))


def is_record(kind: Any) -> bool:
    """Return whether this is a named tuple or a dataclass. Raises Unsupported if it does more than hold its fields."""
    if not isinstance(kind, type):
        return False
    if dataclasses.is_dataclass(kind):
        _check_dataclass(kind)
    elif issubclass(kind, tuple) and hasattr(kind, "_fields"):
        _check_named_tuple(kind)
    else:
        return False
    if type(kind) is not type:
        raise Unsupported(f"{kind.__name__} has a metaclass", _PLAIN)
    for base in (base for base in kind.__mro__ if base not in (tuple, object)):
        for name in vars(base):
            if (_is_special(name) or name in ("_replace", "_make")) and not is_generated(base, name):
                raise Unsupported(f"{kind.__name__} defines {name}", _PLAIN)
    return True


def _check_dataclass(kind: Any) -> None:
    options, fields = vars(kind).get("__dataclass_params__"), dataclasses.fields(kind)
    plain = options and options.frozen and options.eq and options.init and not issubclass(kind, tuple)
    stored = {f.name for f in fields if f.init and f.compare}
    if not plain or len(stored) != len(fields) or stored != inspect.signature(kind).parameters.keys():
        raise Unsupported(f"{kind.__name__} is no plain frozen dataclass", "use a NamedTuple")
    for field in fields:
        member = inspect.getattr_static(kind, field.name, None)
        if is_descriptor(member) and not (type(member) is MemberDescriptorType and member.__name__ == field.name):
            raise Unsupported(f"the field {field.name} of {kind.__name__} is a descriptor", _PLAIN)


def _check_named_tuple(kind: Any) -> None:
    if tuple(inspect.signature(kind).parameters) != kind._fields:
        raise Unsupported(f"{kind.__name__} is no plain named tuple", _PLAIN)
    for index, name in enumerate(kind._fields):
        member: Any = inspect.getattr_static(kind, name, None)
        if type(member) is not type(vars(_TUPLE)["field"]) or member.__reduce__()[1][0] != index:
            raise Unsupported(f"{kind.__name__} hides its field {name}", _PLAIN)


def is_plain_enum(kind: Any) -> bool:
    """Return whether this is an Enum whose members are only names: not numbers or strings, and without operators."""
    if type(kind) is not EnumType or kind.__bases__ != (Enum,):
        return False
    return all(name in ("__new__", "__new_member__", "__init__") for name in filter(_is_special, vars(kind)))
