"""Tells the symmetry analysis which classes are *plain*: their objects only hold fields, and run no hidden code.

The analysis interprets a model's source, and would overlook a user's `__eq__`, a metaclass, or a property that stands
in for a field. The entry points, `list_plain_fields` and `require_plain_model`, raise NotEstablished for such a class.
"""

import ast
from abc import ABCMeta
from collections.abc import Iterable
from dataclasses import fields, is_dataclass
from types import FunctionType, GetSetDescriptorType

from precede.checker.core.code.classes import (
    MISSING,
    find_member,
    is_descriptor,
    is_slot_for,
    is_tuple_field,
    list_declared_fields,
)
from precede.checker.core.code.provenance import is_dataclass_method, is_tuple_method
from .frames import find_plain_definition
from .patterns import flatten_tuples
from .sorts import NotEstablished

_HARMLESS_MEMBERS = (
    "__abstractmethods__", "__annotate__", "__annotate_func__", "__annotations__", "__annotations_cache__",
    "__class_getitem__", "__classdictcell__", "__dataclass_fields__", "__dataclass_params__", "__doc__",
    "__firstlineno__", "__init_subclass__", "__match_args__", "__module__", "__orig_bases__", "__parameters__",
    "__repr__", "__slotnames__", "__slots__", "__static_attributes__", "__str__", "__type_params__", "__weakref__",
)  # fmt: skip
"""Special members that no analysed operation calls."""
_GENERATED_METHODS = (
    "__delattr__", "__eq__", "__ge__", "__getnewargs__", "__getstate__", "__gt__", "__hash__", "__init__", "__le__",
    "__lt__", "__new__", "__replace__", "__setattr__", "__setstate__", "_make", "_replace",
)  # fmt: skip
"""The interpreter knows what these do if `dataclass` or `namedtuple` has written them."""


def list_plain_fields(cls: type) -> tuple[str, ...]:
    """Return the fields of a plain named tuple, dataclass or other class."""
    _require_plain_class(cls)
    constructor, is_tuple = find_member(cls.__mro__, "__init__"), issubclass(cls, tuple)
    if is_tuple and isinstance(cls.__new__, FunctionType):
        names = cls.__new__.__code__.co_varnames[1:]  # the parameters after `cls`
    elif not is_tuple and is_dataclass(cls):
        names = list_declared_fields(cls)
    elif not is_tuple and isinstance(constructor, FunctionType):
        names = _list_attributes(find_plain_definition(constructor))
    else:
        raise NotEstablished(f"the class {cls.__name__} is not analysed")
    _require_plain_fields(cls, names)
    return names


def require_plain_model(cls: type) -> None:
    """Raise NotEstablished if a model has special members of its own, apart from those that have constructed it."""
    _require_known_members(cls, allowed=("__init__", "__post_init__", "_make", "_replace"))


def _require_known_members(cls: type, allowed: tuple[str, ...]) -> None:
    """Raise NotEstablished for a metaclass, and for any special member that is neither known nor `allowed`."""
    if type(cls) not in (type, ABCMeta):
        raise NotEstablished(f"the class {cls.__name__} is not analysed, since it has a metaclass")
    for base in cls.__mro__:
        for name in vars(base) if base not in (object, tuple) else ():
            if name not in allowed and not _is_known_member(cls, base, name):
                raise NotEstablished(f"the class {cls.__name__} is not analysed, since it defines {name}")


def _is_known_member(cls: type, owner: type, name: str) -> bool:
    """Return whether the interpreter knows what a member does that `cls` has from its base `owner`."""
    member = vars(owner)[name]
    if name == "__hash__" and member is None:  # as in a mutable dataclass. Of all structs, only tuples may be hashed
        return not issubclass(cls, tuple)
    if name == "__dict__":
        return type(member) is GetSetDescriptorType
    if name in _GENERATED_METHODS:
        return is_tuple_method(owner, name) if issubclass(cls, tuple) else is_dataclass_method(owner, name)
    return not name.startswith("__") or name in _HARMLESS_MEMBERS


def _require_plain_class(cls: type) -> None:
    """Raise NotEstablished if a class has special members of its own, apart from the constructor of a plain object."""
    is_declared = issubclass(cls, tuple) or is_dataclass(cls)
    _require_known_members(cls, allowed=() if is_declared else ("__init__",))
    if is_dataclass(cls):
        constructor = find_member(cls.__mro__, "__init__")
        # The constructor of another class would use the default factories of that class.
        declaring = next(base for base in cls.__mro__ if "__dataclass_fields__" in vars(base))
        is_own = constructor is vars(declaring).get("__init__")
        if not is_own or constructor.__qualname__ != f"{declaring.__qualname__}.__init__":
            raise NotEstablished(f"the constructor of {cls.__name__} was not generated from its own fields")
        names = tuple(field.name for field in fields(cls))
        code = getattr(constructor, "__code__", None)
        if code is None or code.co_varnames[1 : code.co_argcount + code.co_kwonlyargcount] != names:
            raise NotEstablished(f"the constructor of {cls.__name__} does not take exactly its fields")


def _require_plain_fields(cls: type, names: Iterable[str]) -> None:
    """Raise NotEstablished if a property or another member of the class may stand in for one of these attributes."""
    for position, name in enumerate(names):
        member = find_member(cls.__mro__, name)
        if issubclass(cls, tuple):
            *own_bases, _tuple, _object = cls.__mro__
            is_plain = is_tuple_field(member, position) and sum(name in vars(base) for base in own_bases) == 1
        else:
            is_default = is_dataclass(cls) and not is_descriptor(member)
            is_plain = member is MISSING or is_default or is_slot_for(member, name)
        if not is_plain:
            raise NotEstablished(f"{name} is an attribute both of the class {cls.__name__} and of its objects")


def _list_attributes(constructor: ast.FunctionDef) -> tuple[str, ...]:
    """Return the attributes that `__init__` always sets, before any code could find them missing.

    These are the `self.x = ...` of its first statements, up to one that reads an unset attribute or passes `self` on.
    """
    parameters = [argument.arg for argument in (*constructor.args.posonlyargs, *constructor.args.args)]
    self_name = parameters[0] if parameters else None
    for node in ast.walk(constructor):
        rebinds_self = isinstance(node, ast.Name) and node.id == self_name and not isinstance(node.ctx, ast.Load)
        if rebinds_self or isinstance(node, ast.Return | ast.Yield):
            return ()
    names: list[str] = []
    for statement in constructor.body:
        nodes = list(ast.walk(statement))
        uses_of_self = [node for node in nodes if isinstance(node, ast.Name) and node.id in (self_name, "super")]
        attributes = [node for node in nodes if isinstance(node, ast.Attribute) and node.value in uses_of_self]
        unset = [node for node in attributes if node.attr not in names]
        passes_self_on = len(uses_of_self) > len(attributes)
        if passes_self_on or not set(unset) <= set(_list_targets(statement)):
            break
        names += [node.attr for node in unset if ast.unparse(node.value) == self_name]
    return tuple(dict.fromkeys(names))


def _list_targets(statement: ast.stmt) -> list[ast.expr]:
    match statement:
        case ast.Assign(targets):
            return flatten_tuples(*targets)
        case ast.AnnAssign(target, value=ast.expr()):
            return [target]
    return []
