"""Decides which classes of a model the symbolic executor can translate, and finds their fields.

It accepts plain Enums, and *records*: named tuples, dataclasses, and plain classes whose `__init__` sets their fields.
The executor treats a record as the tuple of its fields, and reads `state.clock` as one of them. A class can make that
wrong in many ways: by `__getattr__`, a descriptor, a metaclass, or a changed constructor. So `is_record` has a list of
the special methods that are translated, and raises Unsupported for a class with any other. A `kind` is a class.
"""

from __future__ import annotations

import ast
import collections
import dataclasses
import inspect
import sys
from enum import Enum, EnumType
from functools import cache
from types import FunctionType, MemberDescriptorType, SimpleNamespace
from typing import Any, cast

from precede.models import Model
from .sources import find_definition
from .values import KeyedRecord, Unsupported

CACHED_FUNCTION = type(cache(len))
"""The type of a function under `functools.cache` or `lru_cache`."""
FORMATTERS = ("__repr__", "__str__")
"""The special methods that any record or Enum may define. They are executed when a value is formatted."""
COMPARISONS: dict[Any, str] = {
    ast.Lt: "__lt__",
    ast.LtE: "__le__",
    ast.Gt: "__gt__",
    ast.GtE: "__ge__",
    ast.Eq: "__eq__",
}
_OF_OBJECTS = {
    "__lt__",
    "__le__",
    "__gt__",
    "__ge__",
    "__getitem__",
    "__iter__",
    "__len__",
    "__contains__",
    "__post_init__",
}
"""The special methods that a record may also define unless it is a tuple."""
_OF_MUTABLE_OBJECTS = {"__init__", "__setitem__", "__eq__", "__hash__"}
"""The further ones that it may define unless it is frozen."""
_METADATA = {
    "__module__", "__qualname__", "__doc__", "__slots__", "__dict__", "__weakref__", "__annotations__", "__annotate__",
    "__annotate_func__", "__annotations_cache__", "__orig_bases__", "__match_args__", "__firstlineno__",
    "__static_attributes__", "__dataclass_fields__", "__dataclass_params__", "__slotnames__", "__classdictcell__",
}  # fmt: skip
"""Entries that Python puts into a class, and that do not count as special methods."""
_TUPLE = collections.namedtuple("_TUPLE", "field")
"""A sample that shows the type of a genuine field of a named tuple."""
_PLAIN = "use a plain class or dataclass, and methods with ordinary names"


def is_generated(kind: type, name: str) -> bool:
    """Return whether `namedtuple` or `dataclass` wrote the method `name`, and for the class that has it."""
    owner = next(base for base in kind.__mro__ if name in vars(base))
    member = vars(owner)[name]
    function = member.__func__ if type(member) in (staticmethod, classmethod) else member
    # No flag marks such a method, so it is recognised by its names and globals. One that was copied from another class
    # has that class in its qualified name.
    if not isinstance(function, FunctionType) or function.__qualname__.split(".")[-2:-1] not in ([], [owner.__name__]):
        return False
    code = (inspect.unwrap(function) if name == "__repr__" else function).__code__
    if name == "__new__":  # `namedtuple` compiles it from a string
        return function.__globals__.get("_tuple_new") is tuple.__new__ and code.co_filename == "<string>"
    # Other methods are defined in one of these two modules, or compiled by `dataclass` in `__create_fn__`.
    if any(function.__globals__ is vars(module) for module in (collections, dataclasses)):
        return code.co_name.endswith(name) or code.co_name.endswith(name.strip("_"))
    return code.co_qualname == f"__create_fn__.<locals>.{name}"


def _is_special(name: str) -> bool:
    return name.startswith("__") and name.endswith("__") and name not in _METADATA and name not in FORMATTERS


def is_descriptor(member: Any) -> bool:
    """Return whether reading or setting this class member runs code of its type."""
    return any(hasattr(type(member), name) for name in ("__get__", "__set__", "__delete__"))


def field_names(kind: Any) -> tuple[str, ...]:
    """Return the field names of a record; none for a plain tuple or list."""
    if not isinstance(kind, type) or issubclass(kind, tuple | list | KeyedRecord) or not _is_user_class(kind):
        return _declared_fields(kind)
    return _assigned_fields(cast(Any, kind))


def _declared_fields(kind: Any) -> tuple[str, ...]:
    is_dataclass = dataclasses.is_dataclass(kind)
    return tuple(f.name for f in dataclasses.fields(kind)) if is_dataclass else getattr(kind, "_fields", ())


@cache
def _assigned_fields(kind: type) -> tuple[str, ...]:
    """Return the declared fields, and then the attributes that the constructors of the class and its bases assign."""
    names = list(_declared_fields(kind) if dataclasses.is_dataclass(kind) else ())
    for base in reversed(kind.__mro__[:-1]):
        for method in filter(None, (user_method(base, name) for name in ("__init__", "__post_init__"))):
            names += _assigned_attributes(kind, method, set())
    return tuple(dict.fromkeys(names))


def _assigned_attributes(kind: type, method: FunctionType, seen: set[str]) -> list[str]:
    """Return the attributes of `self` that a method assigns, also through the other methods that it names."""
    names = []
    for node in ast.walk(find_definition(method)):
        # The first variable of the code is the method's `self`, whatever it is called.
        if isinstance(node, ast.Attribute) and (ast.unparse(node.value),) == method.__code__.co_varnames[:1]:
            if isinstance(node.ctx, ast.Store):
                names.append(node.attr)
            elif node.attr not in seen and (other := user_method(kind, node.attr)):
                names += _assigned_attributes(kind, other, seen | {node.attr})
    return names


def user_method(kind: Any, name: str) -> FunctionType | None:
    """Return the method of this name if the class or a base defines it with `def`."""
    method = next((vars(base)[name] for base in getattr(kind, "__mro__", ()) if name in vars(base)), None)
    return method if isinstance(method, FunctionType) and not is_generated(kind, name) else None


@cache
def keyed_record(names: tuple[str, ...], real: type = dict) -> type:
    """Return the `kind` of a dict with these sorted keys, or of a SimpleNamespace. `real` is its class in Python."""
    return type(real.__name__, (KeyedRecord,), {"_fields": names, "real": real})


def is_dict_record(kind: Any) -> bool:
    """Return whether this is the `kind` of a dict whose keys are fixed strings."""
    return isinstance(kind, type) and issubclass(kind, KeyedRecord) and vars(kind)["real"] is not SimpleNamespace


def _is_user_class(kind: type) -> bool:
    """Return whether the class and all its bases, except `object`, are written by the user."""
    modules = [base.__module__ for base in kind.__mro__[:-1]]
    is_foreign = any(
        x.partition(".")[0] in sys.stdlib_module_names or x.startswith("precede.checker.") for x in modules
    )
    return bool(modules) and not is_foreign and not issubclass(kind, Model)


def is_record(kind: Any) -> bool:
    """Return whether this is a named tuple, a dataclass or a plain class. Raises Unsupported if it has special
    behaviour that is not translated."""
    if not isinstance(kind, type):
        return False
    allowed = _OF_OBJECTS | _OF_MUTABLE_OBJECTS
    if dataclasses.is_dataclass(kind):
        _check_dataclass(kind)
        allowed = _OF_OBJECTS if vars(kind)["__dataclass_params__"].frozen else allowed
    elif issubclass(kind, tuple) and hasattr(kind, "_fields"):
        _check_named_tuple(kind)
        allowed = set()
    elif not _is_user_class(kind):
        return False
    if type(kind) is not type:
        raise Unsupported(f"{kind.__name__} has a metaclass", _PLAIN)
    for base in (base for base in kind.__mro__ if base not in (tuple, object)):
        for name, member in vars(base).items():
            is_allowed = name in allowed and (isinstance(member, FunctionType) or name == "__hash__")
            is_special = _is_special(name) or (name in ("_replace", "_make") and not allowed)
            if is_special and not is_allowed and not is_generated(base, name):
                raise Unsupported(f"{kind.__name__} defines {name}", _PLAIN)
    for name in field_names(kind) if allowed else ():  # those of a named tuple have been checked above
        member = inspect.getattr_static(kind, name, None)
        if is_descriptor(member) and not (type(member) is MemberDescriptorType and member.__name__ == name):
            raise Unsupported(f"the field {name} of {kind.__name__} is a descriptor", _PLAIN)
        if member is None and not kind.__dictoffset__:
            raise Unsupported(f"{kind.__name__} has no slot for {name}", "add it to __slots__")
    return True


def _check_dataclass(kind: Any) -> None:
    """Raise Unsupported unless the generated constructor and comparisons work field by field, as by default."""
    options, fields = vars(kind).get("__dataclass_params__"), dataclasses.fields(kind)
    plain = options and (options.eq or not options.frozen) and options.init and not issubclass(kind, tuple)
    given = {f.name for f in fields if f.init}
    plain = plain and all(f.compare for f in fields) and (len(given) == len(fields) or not options.frozen)
    has_two_orders = plain and options.order and any(user_method(kind, name) for name in COMPARISONS.values())
    if (
        not plain
        or has_two_orders
        or user_method(kind, "__init__")
        or given != inspect.signature(kind).parameters.keys()
    ):
        raise Unsupported(f"{kind.__name__} is no plain dataclass", "leave out the options of @dataclass and of field")
    if hasattr(kind, "__post_init__") != ("__post_init__" in kind.__init__.__code__.co_names):
        raise Unsupported(f"{kind.__name__} got __post_init__ after its definition", _PLAIN)


def _check_named_tuple(kind: Any) -> None:
    """Raise Unsupported unless the constructor takes exactly the fields, and each field reads its own position."""
    if tuple(inspect.signature(kind).parameters) != kind._fields:
        raise Unsupported(f"{kind.__name__} is no plain named tuple", _PLAIN)
    for index, name in enumerate(kind._fields):
        member: Any = inspect.getattr_static(kind, name, None)
        if type(member) is not type(vars(_TUPLE)["field"]) or _index_of_getter(member) != index:
            raise Unsupported(f"{kind.__name__} hides its field {name}", _PLAIN)


def _index_of_getter(member: Any) -> int:
    """Return the position that a field of a named tuple reads. Only its pickled form shows it."""
    _, (index, _docstring) = member.__reduce__()
    return int(index)


def is_plain_enum(kind: Any) -> bool:
    """Return whether this is an Enum whose members are only names: not numbers or strings, and without operators."""
    if type(kind) is not EnumType or kind.__bases__ != (Enum,):
        return False
    return all(name in ("__new__", "__new_member__", "__init__") for name in filter(_is_special, vars(kind)))
