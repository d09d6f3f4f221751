"""Finds the code that a user's classes can run, and the attributes that it assigns."""

from __future__ import annotations

import dis
import inspect
import sys
from types import CodeType, FunctionType, ModuleType
from typing import Any

from precede.models.attribute_uses import nested_code as nested_code
from precede.models.attribute_uses import reachable_code

CONSTRUCTORS = ("__init__", "__new__", "__post_init__")

original_code: dict[FunctionType, CodeType] = {}
"""The own code of the functions that now run with probes (`model_calls.code_analysis.single_calls`)."""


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
