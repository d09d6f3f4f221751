"""Tells which of a model's classes are plain records, whose objects do nothing behind the interpreter's back."""

from __future__ import annotations

import ast
from collections.abc import Iterable
from dataclasses import fields, is_dataclass
from types import FunctionType, MemberDescriptorType
from typing import Any

from precede.models import Step
from .sorts import NotEstablished

MISSING: Any = object()
_TUPLE_FIELD = type(vars(Step)["state"])
_HARMLESS_MEMBERS = ("__repr__", "__str__", "__dict__", "__weakref__", "__annotate__", "__annotate_func__")


def find_member(classes: Iterable[type], name: str) -> Any:
    """Return the member of the first of these classes that has it, without running any code; else MISSING."""
    return next((vars(cls)[name] for cls in classes if name in vars(cls)), MISSING)


def is_generated(member: Any) -> bool:
    """Return whether `dataclass` or `namedtuple` has written a method."""
    function = member.__func__ if isinstance(member, staticmethod) else member
    if not isinstance(function, FunctionType):
        return False
    module = str(function.__globals__.get("__name__"))
    is_library = module in ("collections", "dataclasses") or module.startswith("namedtuple_")
    return is_library or function.__code__.co_qualname.startswith("__create_fn__")


def require_plain_class(cls: type) -> None:
    """Raise NotEstablished if a class has special methods of its own, apart from the constructor of a plain object."""
    is_declared = issubclass(cls, tuple) or is_dataclass(cls)
    for base in cls.__mro__:
        for name, member in vars(base).items() if base not in (object, tuple) else ():
            is_special = name.startswith("__") or name in ("_make", "_replace")
            is_code = callable(member) or hasattr(member, "__get__")
            is_allowed = name in _HARMLESS_MEMBERS or (name == "__init__" and not is_declared)
            function = member.__func__ if isinstance(member, classmethod) else member
            if is_special and is_code and not is_allowed and not is_generated(function):
                raise NotEstablished(f"the class {cls.__name__} is not analysed, since it defines {name}")
    if is_dataclass(cls):
        constructor = find_member(cls.__mro__, "__init__")
        names = tuple(field.name for field in fields(cls))
        code = getattr(constructor, "__code__", None)
        if code is None or code.co_varnames[1 : code.co_argcount + code.co_kwonlyargcount] != names:
            raise NotEstablished(f"the constructor of {cls.__name__} does not take exactly its fields")


def require_plain_fields(cls: type, names: Iterable[str]) -> None:
    """Raise NotEstablished if a property or another member of the class may stand in for one of these attributes."""
    for name in names:
        member = find_member(cls.__mro__, name)
        if issubclass(cls, tuple):
            is_plain = type(member) is _TUPLE_FIELD and sum(name in vars(base) for base in cls.__mro__[:-2]) == 1
        else:
            is_default = is_dataclass(cls) and not hasattr(member, "__get__")
            is_plain = member is MISSING or is_default or type(member) is MemberDescriptorType
        if not is_plain:
            raise NotEstablished(f"{name} is an attribute both of the class {cls.__name__} and of its objects")


def list_attributes(constructor: ast.FunctionDef) -> tuple[str, ...]:
    """Return the attributes that every completed call of `__init__` has set."""
    own = [argument.arg for argument in (*constructor.args.posonlyargs, *constructor.args.args)][:1]
    for node in ast.walk(constructor):
        is_rebound = isinstance(node, ast.Name) and node.id in own and not isinstance(node.ctx, ast.Load)
        if is_rebound or isinstance(node, ast.Return | ast.Yield):
            return ()
    names = []
    for statement in constructor.body:
        is_assignment = isinstance(statement, ast.Assign | ast.AnnAssign) and statement.value is not None
        for node in ast.walk(statement) if is_assignment else ():
            match node:
                case ast.Attribute(ast.Name(owner), name, ast.Store()) if owner in own:
                    names.append(name)
    return tuple(dict.fromkeys(names))
