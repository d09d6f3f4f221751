"""Finds the code that a user's classes can run, and the attributes that it assigns."""

from __future__ import annotations

import dis
import inspect
import sys
from collections.abc import Iterable, Iterator
from types import CodeType, FunctionType, ModuleType
from typing import Any

CONSTRUCTORS = ("__init__", "__new__", "__post_init__")

original_code: dict[FunctionType, CodeType] = {}
"""The own code of the functions that now run with probes (`model_calls.code_analysis.single_calls`)."""


def nested_code(code: CodeType) -> Iterator[CodeType]:
    """Yield `code`, and that of all functions and comprehensions inside it."""
    yield code
    for constant in code.co_consts:
        if isinstance(constant, CodeType):
            yield from nested_code(constant)


def reachable_code(members: Iterable[Any], excluded: Any = None) -> Iterator[CodeType]:
    """Yield the code of functions, properties and classes, of their nested functions, and of the functions and classes
    of their own modules that they name. The function `excluded` is not entered."""
    stack, seen = list(members), {id(excluded)}
    while stack:
        member = stack.pop()
        if id(member) in seen:
            continue
        seen.add(id(member))
        if isinstance(member, type):
            stack += vars(member).values()
        elif not inspect.isfunction(member):
            if isinstance(member, property) or inspect.ismethoddescriptor(member):
                parts = (getattr(member, part, None) for part in ("fget", "fset", "func", "__wrapped__"))
                stack += filter(None, parts)
        else:
            stack += [member.__wrapped__] if hasattr(member, "__wrapped__") else []
            for code in nested_code(member.__code__):
                yield code
                named = filter(callable, map(member.__globals__.get, code.co_names))
                stack += [value for value in named if getattr(value, "__module__", "") == member.__module__]


def is_assigned_once(cls: type) -> bool:
    """Return whether only constructors assign attributes in the code that uses a class.

    It looks at the modules of the class and its bases, and at those that import the class or its module.
    """
    homes = [sys.modules.get(base.__module__) for base in cls.__mro__[:-1]]
    marks = {id(cls), id(homes[0] or cls)}
    members: list[Any] = [*cls.__mro__[:-1]]
    for name, module in list(sys.modules.items()):
        values = [*vars(module).values()] if type(module) is ModuleType else []
        if module in homes or not marks.isdisjoint(map(id, values)):
            defined = (value for value in values if isinstance(value, type) or inspect.isfunction(value))
            members += [value for value in defined if value.__module__ == name]
    return not any(code.co_name not in CONSTRUCTORS and _assigns_attribute(code) for code in reachable_code(members))


def _assigns_attribute(code: CodeType) -> bool:
    if not {"setattr", "delattr", "vars", "__dict__", "__setattr__"}.isdisjoint(code.co_names):
        return True
    return any(instruction.opname in ("STORE_ATTR", "DELETE_ATTR") for instruction in dis.get_instructions(code))
