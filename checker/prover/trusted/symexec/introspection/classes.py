"""Decides which classes of a user's model the prover can execute symbolically.

It accepts structs: named tuples, dataclasses, and plain classes whose `__init__` sets their fields.
The evaluator treats a struct as the tuple of its fields, and reads `state.clock` as one of them. A class can make that
wrong in many ways: by `__getattr__`, a descriptor, a metaclass, or a changed constructor. So `is_struct` has a list of
the special methods that are translated, and raises Unsupported for a class with any other.
"""

import ast
import copy
import copyreg
import dataclasses
import inspect
from abc import ABCMeta
from collections.abc import Iterable, Mapping, Sequence
from enum import Enum, EnumType, IntEnum, StrEnum
from functools import cache
from itertools import product
from types import FunctionType, GetSetDescriptorType, MemberDescriptorType, SimpleNamespace
from typing import Any, Protocol

from precede.checker.core.code.classes import (
    INTERFACE_BASES,
    is_descriptor,
    is_generated,
    is_slot_for,
    is_user_class,
    list_declared_fields,
    list_fields,
    user_method,
)
from precede.checker.core.code.declared_fields import ATTRS_METADATA, declares_fields, is_attrs_class, is_frozen
from ..errors import Unsupported
from ..values import KeyedStruct, SymTuple, Value
from .declared_classes import COMPARISONS, check_attrs_class, check_dataclass, check_named_tuple
from .definitions import find_definition

FORMATTERS = ("__repr__", "__str__")
"""The special methods that any struct or Enum may define. Both are executed when a value is formatted."""
OPERATORS: dict[Any, str] = {ast.Add: "__add__", ast.Sub: "__sub__", ast.BitOr: "__or__", ast.BitAnd: "__and__"}
"""The special method of each binary operator, by its class in `ast`."""
IN_PLACE_OPERATORS = {op: f"__i{name.removeprefix('__')}" for op, name in OPERATORS.items()}
_METHODS_OF_OBJECTS = {
    *OPERATORS.values(),
    *IN_PLACE_OPERATORS.values(),
    *(COMPARISONS[op] for op in (ast.Lt, ast.LtE, ast.Gt, ast.GtE)),
    "__bool__",
    "__attrs_post_init__",
    "__getitem__",
    "__iter__",
    "__len__",
    "__contains__",
    "__post_init__",
}
"""The special methods that a struct may also define unless it is a tuple."""
_METHODS_OF_MUTABLE_OBJECTS = {"__init__", "__setitem__", "__eq__", "__hash__"}
"""The further ones that it may define unless it is frozen."""
_LAZY_DOCSTRING = getattr(dataclasses, "_auto_docstring", None)
"""Since Python 3.15, the `__doc__` of a dataclass without a docstring is this descriptor, until it is first read."""
_METADATA = {
    "__module__", "__qualname__", "__doc__", "__slots__", "__dict__", "__weakref__", "__annotations__", "__annotate__",
    "__annotate_func__", "__annotations_cache__", "__orig_bases__", "__match_args__", "__firstlineno__",
    "__static_attributes__", "__dataclass_fields__", "__dataclass_params__", "__slotnames__", "__classdictcell__",
    "__abstractmethods__", "__parameters__", "__type_params__", "__protocol_attrs__", "__non_callable_proto_members__",
    "__callable_proto_members_only__", *ATTRS_METADATA,
}  # fmt: skip
"""Entries that Python puts into a class, and that do not count as special methods."""


def is_struct(kind: Any) -> bool:
    """Return whether this is a named tuple, a dataclass, an attrs class or a plain class of the user.

    Raises Unsupported if it is one, but has special behaviour that is not translated.
    """
    if not isinstance(kind, type):
        return False
    is_named_tuple = False
    if dataclasses.is_dataclass(kind):
        check_dataclass(kind)
    elif is_attrs_class(kind):
        check_attrs_class(kind)
    elif issubclass(kind, tuple) and hasattr(kind, "_fields"):
        check_named_tuple(kind)
        is_named_tuple = True
    elif not is_user_class(kind):
        return False
    allowed = set() if is_named_tuple else _METHODS_OF_OBJECTS | _METHODS_OF_MUTABLE_OBJECTS  # its special methods
    if is_frozen(kind):
        allowed = _METHODS_OF_OBJECTS
    if type(kind) not in (type, ABCMeta, type(Protocol)):
        raise Unsupported(f"{kind.__name__} has a metaclass, {type(kind).__name__}")
    if issubclass(kind, Mapping | Sequence) and not issubclass(kind, tuple | list | dict):  # `match` would index it
        raise Unsupported(f"{kind.__name__} is registered as a Mapping or a Sequence")
    if kind in copyreg.dispatch_table:
        raise Unsupported(f"copyreg has a function that copies {kind.__name__}")
    _check_names(kind)
    _check_special_methods(kind, allowed)
    if allowed:  # it is no named tuple, whose fields `check_named_tuple` has checked
        _check_field_access(kind)
    return True


def is_special_name(name: str) -> bool:
    """Return whether this is the name of a special method, other than `__repr__` and `__str__`."""
    return name.startswith("__") and name.endswith("__") and name not in _METADATA and name not in FORMATTERS


def field_names(kind: Any) -> tuple[str, ...]:
    """Return the field names of a struct; none for a plain tuple or list."""
    return list_fields(kind, find_definition)


@cache
def keyed_struct(names: tuple[str, ...], real: type = dict) -> type:
    """Return the `kind` of a dict with these sorted keys, or of a SimpleNamespace. `real` is its class in Python."""
    return type(real.__name__, (KeyedStruct,), {"_fields": names, "real": real})


def is_dict_struct(kind: Any) -> bool:
    """Return whether this is the `kind` of a dict whose keys are fixed strings."""
    return isinstance(kind, type) and issubclass(kind, KeyedStruct) and vars(kind)["real"] is not SimpleNamespace


def has_fixed_keys(value: Value) -> bool:
    """Return whether the symbolic value is a dict whose keys are fixed strings, and so is represented as a struct."""
    return isinstance(value, SymTuple) and is_dict_struct(value.kind)


def own_method(value: Value, name: str) -> FunctionType | None:
    """Return the method of this name that the user has written for the class of a symbolic struct; else None."""
    return user_method(value.kind, name) if isinstance(value, SymTuple) else None


def _check_special_methods(kind: type, allowed: set[str]) -> None:
    """Raise Unsupported unless each special method is `allowed`, and so is executed, or a library has generated it.

    `allowed` is empty for a named tuple, whose `_replace` and `_make` count as special methods too.
    """
    for base in (base for base in kind.__mro__ if base not in (tuple, object, *INTERFACE_BASES)):
        for name, member in vars(base).items():
            is_allowed = name in allowed and (isinstance(member, FunctionType) or name == "__hash__")
            is_special = is_special_name(name) or (name in ("_replace", "_make") and not allowed)
            if is_special and not is_allowed and not is_generated(base, name):
                raise Unsupported(f"{kind.__name__} defines {name}")


def _check_field_access(kind: type) -> None:
    """Raise Unsupported unless each field is stored in `__dict__` or in its own slot, so that using it runs no code."""
    for name in field_names(kind):
        member = inspect.getattr_static(kind, name, None)
        if is_descriptor(member) and not is_slot_for(member, name):
            raise Unsupported(f"the field {name} of {kind.__name__} is a descriptor")
        # `__dictoffset__` is 0 if the objects have no `__dict__`.
        if member is None and not kind.__dictoffset__:
            raise Unsupported(f"{kind.__name__} has no slot for {name}")


def require_ordinary_fields(owner: str, names: Iterable[str]) -> None:
    """Raise Unsupported if a field has a name such as `__deepcopy__`, which `copy` would take for a method."""
    if name := next(filter(is_special_name, names), None):
        raise Unsupported(f"{owner} has a field {name}")


def _check_names(kind: Any) -> None:
    """Raise Unsupported unless generated methods and `copy` find exactly the fields, and the class can be printed."""
    names = field_names(kind)
    require_ordinary_fields(kind.__name__, names)
    # Python itself reads these entries, as `copy` reads `__dict__`. It does not call `__annotate__` in a step.
    for base, name in product(kind.__mro__, sorted(_METADATA - {"__annotate__", "__annotate_func__"})):
        member = vars(base).get(name)
        is_standard = type(member) is GetSetDescriptorType or (name == "__doc__" and member is _LAZY_DOCSTRING)
        if is_descriptor(member) and not is_standard:
            raise Unsupported(f"{kind.__name__} computes its {name}")
    # A method that was generated for a base class reads the fields of that class.
    declared = [name for base in kind.__mro__ for name in list_declared_fields(base)]
    hidden = [name for name in declared if name not in names]
    if hidden:
        raise Unsupported(f"{kind.__name__} hides the field {hidden[0]} of a base class")
    # `copy` asks `copyreg._slotnames` which slots to copy. These must be the slots that the class really has.
    members = (one for base in kind.__mro__ for one in vars(base).values())
    slots = {one.__name__ for one in members if type(one) is MemberDescriptorType}
    copied = vars(copyreg)["_slotnames"](kind)
    if type(copied) is not list or set(copied) != slots:
        raise Unsupported(f"a copy of {kind.__name__} would not get its slots")
    if not f"{kind.__module__}.{kind.__qualname__}".isprintable():
        raise Unsupported(f"the name of the class {kind.__name__} cannot be printed")


def survives_copying(kind: Any) -> bool:
    """Return whether a shallow and a deep copy of an object of this class both get all its fields.

    A frozen dataclass with `__slots__` written by hand cannot be copied at all, and a copy of an attrs class with slots
    lacks the attributes that are no declared fields. That depends on the versions of Python and attrs, so a sample is
    copied. The class is built in, or `is_struct` has accepted it, so no code of the user runs here.
    """
    names = field_names(kind)
    if issubclass(kind, KeyedStruct) or not (names or declares_fields(kind)):
        return True
    values = [[name] for name in names]
    try:
        sample = build_struct(kind, values)
        shallow, deep = copy.copy(sample), copy.deepcopy(sample)
        return type(shallow) is type(deep) is kind and all(
            getattr(shallow, name) is value and getattr(deep, name) == value and getattr(deep, name) is not value
            for name, value in zip(names, values, strict=True)
        )
    except Exception:
        return False


def build_struct(kind: Any, parts: Sequence[Any]) -> Any:
    """Return a real object with these fields, without calling its constructor."""
    if issubclass(kind, tuple):
        return tuple.__new__(kind, parts)
    struct = object.__new__(kind)
    for name, part in zip(field_names(kind), parts, strict=True):
        object.__setattr__(struct, name, part)
    return struct


def is_plain_enum(kind: Any) -> bool:
    """Return whether the members of this Enum are mere labels: no operator, name, value or `repr` is redefined."""
    if type(kind) is not EnumType or kind.__bases__ not in ((Enum,), (IntEnum,), (StrEnum,), (str, Enum)):
        return False
    # The class must not redefine the attributes by which a member gives its name and its value, or how that is printed.
    own = [name for name, member in vars(kind).items() if not _is_copied_by_enum(kind, name, member)]
    if any(name in own and name not in kind.__members__ for name in ("name", "value", "_name_", "_value_")):
        return False
    # `enum` shows a value by this function: the `__repr__` of int or str if that is a base class, and else None.
    standard_repr = next((base.__repr__ for base in (int, str) if issubclass(kind, base)), None)
    if vars(kind).get("_value_repr_") is not standard_repr:
        return False
    if not kind.__name__.isprintable() or not all(map(_is_plain_enum_member, kind.__members__.values())):
        return False
    # These special methods run only while the members are created.
    return all(name in ("__new__", "__new_member__", "__init__") for name in filter(is_special_name, own))


def _is_plain_enum_member(member: Any) -> bool:
    """Return whether a member of an Enum has a printable name, no special method, and no content but its value."""
    name, value = member._name_, member._value_
    has_special_method = any(map(is_special_name, vars(member).keys() - {"__objclass__"}))
    if type(name) is not str or not name.isprintable() or has_special_method:
        return False
    return all(type(value) is base and value == member for base in (int, str) if isinstance(member, base))


def _is_copied_by_enum(kind: type, name: str, member: Any) -> bool:
    """Return whether `enum` has copied this member from a base class, as it does with `__format__`."""
    return any(name in vars(base) and vars(base)[name] is member for base in kind.__mro__[1:])
