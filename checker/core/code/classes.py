"""Tells which fields the objects of a class have, and who wrote its methods. It runs no code of the user."""

import ast
from abc import ABC
from collections.abc import Callable, Iterable
from enum import Enum
from functools import cache
from types import FunctionType, MemberDescriptorType
from typing import Any, Generic, Protocol, cast

from precede.checker.support.job_caches import per_job
from precede.models import Model, Step
from .declared_fields import declared_fields, declares_fields
from .provenance import find_module, is_attrs_method, is_dataclass_method, is_tuple_method, is_written_by_attrs
from .reach import is_library_module

MISSING: Any = object()
"""Stands for a member that a class does not have."""
INTERFACE_BASES: tuple[Any, ...] = (ABC, Generic, Protocol)
"""Base classes of the standard library that give their instances no behaviour."""
_INITIALIZERS = ("__init__", "__post_init__", "__attrs_post_init__")
_TUPLE_FIELD = type(vars(Step)["state"])
"""The type of the descriptors for the fields of any named tuple."""

ReadFunction = Callable[[FunctionType], ast.AST]


def is_user_class(cls: type) -> bool:
    """Return whether the class is no model, and the user has written it and all its bases except `object`."""
    modules = [base.__module__ for base in cls.__mro__[:-1] if base not in INTERFACE_BASES]
    is_foreign = any(is_library_module(module) or module.startswith("precede.checker.") for module in modules)
    return bool(modules) and not is_foreign and not issubclass(cls, Model)


def list_declared_fields(cls: Any) -> tuple[str, ...]:
    """Return the field names of a named tuple, a dataclass or an attrs class; none for another class."""
    return tuple(field.name for field in declared_fields(cls)) if declares_fields(cls) else getattr(cls, "_fields", ())


def list_fields(cls: Any, read: ReadFunction) -> tuple[str, ...]:
    """Return the declared fields, and then the attributes that the constructors of a user's class may assign.

    `read` returns the syntax tree of a method, and raises the caller's own error if it has none.
    """
    if not isinstance(cls, type) or issubclass(cls, tuple | list) or not is_user_class(cls):
        return list_declared_fields(cls)
    return _list_user_fields(cast(Any, cls), read)


@per_job
@cache
def _list_user_fields(cls: type, read: ReadFunction) -> tuple[str, ...]:
    names = [field.name for field in declared_fields(cls)]
    for base in reversed(cls.__mro__[:-1]):
        for method in filter(None, (user_method(base, name) for name in _INITIALIZERS)):
            names += _list_assigned_attributes(cls, method, read, set())
    return tuple(dict.fromkeys(names))


def _list_assigned_attributes(cls: type, method: FunctionType, read: ReadFunction, seen: set[str]) -> list[str]:
    """Return the attributes of `self` that a method assigns, also through the other methods that it names."""
    names, self_name = [], next(iter(method.__code__.co_varnames), None)
    for node in ast.walk(read(method)):
        if isinstance(node, ast.Attribute) and ast.unparse(node.value) == self_name:
            if isinstance(node.ctx, ast.Store):
                names.append(node.attr)
            elif node.attr not in seen and (other := user_method(cls, node.attr)):
                names += _list_assigned_attributes(cls, other, read, seen | {node.attr})
    return names


def slots_of(cls: type) -> dict[str, Any]:
    """Return the descriptors of the `__slots__` of a class and its bases, by name."""
    members = (item for base in reversed(cls.__mro__) if "__slots__" in vars(base) for item in vars(base).items())
    return {name: member for name, member in members if isinstance(member, MemberDescriptorType)}


def is_slot_for(member: Any, name: str) -> bool:
    """Return whether a class member is the entry of `__slots__` that stores the attribute `name`."""
    return type(member) is MemberDescriptorType and member.__name__ == name


def is_tuple_field(member: Any, index: int) -> bool:
    """Return whether a class member is a genuine field of a named tuple, and reads this position."""
    if type(member) is not _TUPLE_FIELD:
        return False
    _, (position, _docstring) = member.__reduce__()  # only its pickled form shows the position
    return bool(position == index)


def is_descriptor(member: Any) -> bool:
    """Return whether reading or setting this class member runs code of its type."""
    return any(hasattr(type(member), name) for name in ("__get__", "__set__", "__delete__"))


def is_bookkeeping(cls: type, name: str) -> bool:
    """Return whether a class attribute belongs to the implementation of enums or named tuples."""
    if issubclass(cls, Enum):
        return name.startswith("_") and name.endswith("_")
    return name in ("_fields", "_field_defaults")


def find_member(classes: Iterable[type], name: str) -> Any:
    """Return the member of the first of these classes that has it, without running any code; else MISSING."""
    return next((vars(cls)[name] for cls in classes if name in vars(cls)), MISSING)


def is_generated(cls: type, name: str) -> bool:
    """Return whether `namedtuple`, `dataclass`, attrs or `Protocol` wrote this method for the class that has it."""
    owner = next(base for base in cls.__mro__ if name in vars(base))
    member = vars(owner)[name]
    function = member.__func__ if type(member) in (staticmethod, classmethod) else member
    if is_written_by_attrs(function):
        return is_attrs_method(owner, name)
    # `Protocol` gives its subclasses an `__init__` and a `__subclasshook__`.
    is_of_protocol = function is object.__init__ or find_module(function) == "typing"
    if is_of_protocol and name in ("__init__", "__subclasshook__") and hasattr(owner, "_is_protocol"):
        return True
    return is_tuple_method(owner, name) or is_dataclass_method(owner, name)


def user_method(cls: Any, name: str) -> FunctionType | None:
    """Return the method of this name if the class or a base defines it with `def`."""
    for base in getattr(cls, "__mro__", ()):
        if name in vars(base) and not _is_protocol_stand_in(member := vars(base)[name]):
            return member if isinstance(member, FunctionType) and not is_generated(base, name) else None
    return None


def _is_protocol_stand_in(member: Any) -> bool:
    """Return whether this is the `__init__` that `Protocol` inserts, which only calls the next one."""
    is_of_typing = isinstance(member, FunctionType) and find_module(member) == "typing"
    return is_of_typing and member.__name__.startswith("_no_init")
